//! Narrows the summary of a run to the one *topic* that the lab is showing, such as a request or an
//! election.
//!
//! The topic decides which messages get arrows, which timers are shown, and which `Diagram` of its
//! own state the protocol draws, such as a table of votes. During playback the topic comes from a
//! `Shot`, the lab's plan for showing it. After a jump in time there is no shot, and
//! `unplanned_diagram` chooses the topic.

use faultlab_analysis::narration::shots::{Shot, Timeout};
use faultlab_analysis::narration::subject::topic_of;
use faultlab_analysis::narration::walkthrough::Citation;
use faultlab_lab::Session;
use faultlab_lab::assessment::State;
use faultlab_lab::text::durations::instant;
use faultlab_lab::trace_queries::topics;
use faultlab_protocols::oracles::Subject;
use faultlab_protocols::protocols::common::diagram::Diagram;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, EventId, EventKind, RunningTimer, Span};

use super::focus::Focus;
use super::summary::RunSummary;
use crate::tui::views::view_inputs::RunView;

/// The most trace records that `latest_request` searches.
const SEARCH_MAX: usize = 200;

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
        self.session().diagram_of(self.snapshot(), self.faulty_node(), &topic.into())
    }

    /// Like `diagram_for`, but rejects a diagram about another topic.
    fn exact_diagram_for(&self, topic: Topic) -> Option<Diagram> {
        self.diagram_for(topic).filter(|diagram| diagram.topic == Some(topic))
    }

    /// Returns the diagram of a shot's topic. If the nodes have forgotten the topic, returns its
    /// last diagram, with the time in the caption.
    fn followed_diagram(&self, shot: &Shot, focus: &Focus) -> Option<Diagram> {
        let current =
            self.session().diagram_of(self.snapshot(), self.faulty_node(), &shot.followed)?;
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

        let default = session.diagram(self.snapshot(), self.faulty_node())?;
        let is_about_one_topic = default.topic.is_some();
        if is_about_one_topic || self.is_playing {
            return Some(default);
        }
        // In a paused run, prefer the latest request to a diagram of the whole cluster.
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
        self.shot()?.wait(self.snapshot().now)
    }

    /// Returns a node's own timer for the timeout that the shot is waiting for, if it has one.
    pub(crate) fn waiting_timer(&self, node: Address) -> Option<RunningTimer> {
        let timeout = self.awaited_timeout()?;
        if !self.snapshot().nodes.get(node.index())?.is_running() {
            return None;
        }
        // If the topic is whether some node is alive, only the node whose timer expires shows it.
        if matches!(self.topic, Some(Topic::Member(_))) && node != timeout.node {
            return None;
        }

        // Of the node's timers with that name, take the one that started closest to the shot's.
        let start_gap = |timer: &RunningTimer| Span(timer.started.0.abs_diff(timeout.started.0));
        let timers = self.session().timers(node).into_iter();
        let closest = timers.filter(|timer| timer.name == timeout.timer).min_by_key(start_gap)?;
        // The followers of a live leader have an election timer too. So a node counts only if its
        // timer started within one message delay of the shot's.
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
