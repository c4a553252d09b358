//! Narrows the summary of a run to the one thing that the lab is following.
//!
//! A run has too many messages to watch, so the lab shows one *topic* at a time, such as a request
//! or an election. A *shot* is the plan for showing a topic: its messages, and the *reports* of its
//! progress that the headline gives. After a fault, a *walkthrough* chooses the topics instead. It
//! presents the deciding events as numbered steps, and ends with a verdict.
//!
//! The *picture* is the drawing of the cluster. It can include a *diagram*, which is the protocol's
//! own view of its state, such as a table of votes. This file holds the lab's position in the shot
//! (`Focus`) and in the walkthrough (`Narration`), and chooses the diagram that goes with them.

use super::headline::Headline;
use super::summary::RunSummary;
use crate::lab::Session;
use crate::lab::assessment::State;
use crate::lab::session::diagram::Diagram;
use crate::lab::trace_queries::topics;
use crate::narration::shots::{Report, Shot, Timeout, Topic};
use crate::narration::subject::topic_of;
use crate::narration::walkthrough::{Citation, Fact, Walkthrough};
use crate::oracles::{Finding, Subject};
use crate::sim::{Address, EventId, EventKind, Instant, ProcessState, RunningTimer, Span};
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::event_glyphs::instant;

/// The most trace records that `latest_request` searches.
const SEARCH_MAX: usize = 200;

/// The shot that the lab is showing, and how far the headline has got with it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Focus {
    /// The shot that is playing, or else the last one. There is none after a jump in time.
    pub shot: Option<Shot>,
    /// The number of the shot's reports that the headline has reached.
    pub reports_shown: usize,
    /// Whether the headline has dropped the latest report, because the report has been shown for
    /// long enough and is no longer true.
    pub is_withdrawn: bool,
    /// The shot's latest diagram and its time, for when the nodes have forgotten the topic.
    pub last_diagram: Option<(Instant, Diagram)>,
    /// The headline that is held on the screen until the user has had time to read it.
    pub headline: Option<Headline>,
    /// The finding that this headline names.
    pub headline_finding: Option<Finding>,
    /// Whether the clock is fast-forwarding to a verdict or a scheduled fault.
    pub is_fast_forwarding: bool,
}

/// A walkthrough, and how much of it has been shown.
#[derive(Debug)]
pub(crate) struct Narration {
    pub walkthrough: Walkthrough,
    pub stage: Progress,
}

/// The progress of a walkthrough.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// There are no steps to show, so the lab follows its usual topics until the verdict is due.
    Waiting,
    /// This many steps have been shown.
    Events(usize),
    Verdict,
    /// The verdict stays, but the picture has gone on to other topics.
    Past,
}

impl Narration {
    pub const fn has_verdict(&self) -> bool {
        matches!(self.stage, Progress::Verdict | Progress::Past)
    }

    /// Returns whether the picture shows the walkthrough, and not one of the usual topics.
    pub const fn controls_picture(&self) -> bool {
        matches!(self.stage, Progress::Events(_) | Progress::Verdict)
    }

    /// Lists the violations with which the steps shown so far end. For the steps "violation A,
    /// election, violation B, violation C", these are B and C.
    pub fn violations(&self) -> Vec<&Finding> {
        let steps = match self.stage {
            Progress::Events(count) => &self.walkthrough.events[..count],
            Progress::Verdict => &self.walkthrough.events[..],
            Progress::Waiting | Progress::Past => &[],
        };
        let mut violations = Vec::new();
        for step in steps {
            match &step.fact {
                Fact::Violates(finding) => violations.push(&**finding),
                _ => violations.clear(),
            }
        }
        violations
    }
}

impl Focus {
    /// Returns the latest report that the headline has reached.
    pub fn report(&self) -> Option<&Report> {
        let index = self.reports_shown.checked_sub(1)?;
        self.shot.as_ref()?.reports.get(index)
    }
}

impl<'a> RunSummary<'a> {
    /// Summarises the lab's own run. `event` is the record that the user has stepped to.
    pub(crate) fn focused(
        run: &'a RunView<'a>,
        focus: &'a Focus,
        event: Option<EventId>,
        is_playing: bool,
    ) -> RunSummary<'a> {
        let mut summary =
            RunSummary { focus: Some(focus), is_playing, ..RunSummary::without_diagram(run) };
        if let Some(shot) = summary.shot() {
            summary.diagram = summary.followed_diagram(shot, focus);
            summary.topic = Some(shot.topic());
        } else {
            summary.diagram = summary.unplanned_diagram(event);
            // Limit the message arrows to the diagram's topic, unless the user has stepped to an
            // event of another topic.
            let diagram_topic = summary.diagram.as_ref().and_then(|diagram| diagram.topic);
            summary.topic = diagram_topic
                .filter(|topic| event.is_none_or(|id| topics::of(run.session, id) == *topic));
        }
        summary
    }

    /// Adds the events that the headline cites. Without a shot, the nodes then show the state that
    /// the last citation is about.
    pub(crate) fn cite(&mut self, citations: Vec<Citation>) {
        if let Some(topic) = citations.last().and_then(|last| last.topic(self.session())) {
            self.show_without_shot(topic);
        }
        self.citations = citations;
    }

    /// Selects the diagram of `topic`, unless a shot has chosen another.
    pub(crate) fn show_without_shot(&mut self, topic: Topic) {
        if self.shot().is_none() {
            self.diagram = self.diagram_for(topic);
        }
    }

    /// Asks the protocol for its diagram of `topic`. If the nodes have forgotten that topic, the
    /// diagram may be about another.
    pub(super) fn diagram_for(&self, topic: Topic) -> Option<Diagram> {
        self.session().diagram_of(self.scene(), self.faulty_node(), &topic.into())
    }

    /// Like `diagram_for`, but rejects a diagram about another topic.
    fn exact_diagram_for(&self, topic: Topic) -> Option<Diagram> {
        self.diagram_for(topic).filter(|diagram| diagram.topic == Some(topic))
    }

    /// Returns the diagram of a shot's topic. If the nodes have forgotten the topic, returns its
    /// last diagram, with the time in the caption.
    fn followed_diagram(&self, shot: &Shot, focus: &Focus) -> Option<Diagram> {
        let current =
            self.session().diagram_of(self.scene(), self.faulty_node(), &shot.followed)?;
        if let Some((at, last)) = &focus.last_diagram
            && last.topic == Some(shot.topic())
            && current.topic != last.topic
        {
            let caption = format!("As of {}. {}", instant(*at), last.caption);
            // Only `frontier`, which says how far each node lags, is taken from the present.
            return Some(Diagram { caption, frontier: current.frontier, ..last.clone() });
        }
        Some(current)
    }

    /// Chooses a diagram if there is no shot. It is about the selected event, the election, a
    /// blocked transaction, or else whatever the protocol chooses.
    fn unplanned_diagram(&self, event: Option<EventId>) -> Option<Diagram> {
        let session = self.session();
        let selected =
            event.map(|id| topics::of(session, id)).filter(|topic| topic.is_short_lived());
        let election = (self.assessment.state == State::NoLeader).then_some(Topic::Election);
        for topic in [selected, election, self.blocked_transaction()].into_iter().flatten() {
            if let Some(diagram) = self.exact_diagram_for(topic) {
                return Some(diagram);
            }
        }

        // If the protocol's choice is about the whole cluster and the run is paused, prefer the
        // diagram of the latest request.
        let default = session.diagram(self.scene(), self.faulty_node())?;
        if default.topic.is_some() || self.is_playing {
            return Some(default);
        }
        let of_request = latest_request(session).and_then(|topic| self.exact_diagram_for(topic));
        Some(of_request.unwrap_or(default))
    }

    /// Returns the transaction that blocks a node, if the run's state is due to a finding of that
    /// kind. Several transactions may be in doubt, but the headline names only this one.
    fn blocked_transaction(&self) -> Option<Topic> {
        let finding = self.assessment.state_finding()?;
        let is_blocked = self.session().facts().runs_transactions
            && !finding.is_safety()
            && matches!(finding.subject, Subject::Node(_));
        is_blocked.then(|| topic_of(self.session(), finding))
    }

    /// Returns the shot on the screen. If the user has paused during fast-forward, there is none,
    /// because the picture then shows the present state.
    pub(crate) fn shot(&self) -> Option<&'a Shot> {
        let focus = self.focus?;
        if focus.is_fast_forwarding && !self.is_playing {
            return None;
        }
        focus.shot.as_ref()
    }

    /// Returns the timeout that the shot is waiting for.
    pub(crate) fn awaited_timeout(&self) -> Option<&'a Timeout> {
        self.shot()?.wait(self.scene().now)
    }

    /// Returns a node's own timer for the timeout that the shot is waiting for, if it has one.
    pub(crate) fn waiting_timer(&self, node: Address) -> Option<RunningTimer> {
        let timeout = self.awaited_timeout()?;
        if self.scene().nodes.get(node.index())?.life != ProcessState::Up {
            return None;
        }
        // If the topic is whether some node is alive, only the shot's own timeout is shown.
        if matches!(self.topic, Some(Topic::Member(_))) && node != timeout.node {
            return None;
        }

        // Of the node's timers with that name, take the one that started closest to the shot's.
        let start_gap = |timer: &RunningTimer| Span(timer.started.0.abs_diff(timeout.started.0));
        let timers = self.session().timers(node).into_iter();
        let closest = timers.filter(|timer| timer.name == timeout.timer).min_by_key(start_gap)?;
        // The followers of a live leader have an election timer too, so a node counts only if it
        // has been waiting about as long: to within one message delay.
        if self.topic == Some(Topic::Election)
            && start_gap(&closest) > self.session().usual_message_delay()
        {
            return None;
        }
        Some(closest)
    }
}

/// Returns the latest request about which one node has sent another a message.
fn latest_request(session: &Session) -> Option<Topic> {
    let sends_between_nodes = session.newest_records().take(SEARCH_MAX).filter(|record| {
        matches!(record.who, Some(Address::Node(_)))
            && matches!(record.what, EventKind::Sent { to: Address::Node(_), .. })
    });
    sends_between_nodes
        .map(|record| topics::of(session, record.id))
        .find(|topic| matches!(topic, Topic::Request(..)))
}
