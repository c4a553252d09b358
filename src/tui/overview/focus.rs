//! What the lab follows, and how that narrows the summary of a run to one topic.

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

/// The most records that are searched for a topic.
const SEARCH_MAX: usize = 200;

#[derive(Clone, Debug, Default)]
pub(crate) struct Focus {
    /// The shot that is playing, or else the last one. There is none after a jump in time.
    pub shot: Option<Shot>,
    /// The number of its reports that the headline has come to.
    pub told: usize,
    /// Whether the last of those has been read, and has stopped being true.
    pub is_withdrawn: bool,
    /// Its latest diagram, for when the nodes have forgotten the topic.
    pub last_diagram: Option<(Instant, Diagram)>,
    /// The headline that is being read.
    pub headline: Option<Headline>,
    /// The finding that it names.
    pub named: Option<Finding>,
    /// Whether the clock is on its way to a verdict or a scheduled fault.
    pub is_hurrying: bool,
}

/// A walkthrough, and how much of it has been told.
#[derive(Debug)]
pub(crate) struct Narration {
    pub walkthrough: Walkthrough,
    pub stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// There are no events to tell, so the lab follows its usual topics until the verdict is due.
    Waiting,
    /// This many events have been told.
    Events(usize),
    Verdict,
    /// The verdict stays, but the picture has gone on to other topics.
    Past,
}

impl Narration {
    pub const fn has_verdict(&self) -> bool {
        matches!(self.stage, Stage::Verdict | Stage::Past)
    }

    /// Returns whether the stage shows the walkthrough, and not a topic of the follower's choice.
    pub const fn has_stage(&self) -> bool {
        matches!(self.stage, Stage::Events(_) | Stage::Verdict)
    }

    /// Lists the violations with which the steps so far end.
    pub fn violations(&self) -> Vec<&Finding> {
        let told = match self.stage {
            Stage::Events(count) => &self.walkthrough.events[..count],
            Stage::Verdict => &self.walkthrough.events[..],
            Stage::Waiting | Stage::Past => &[],
        };
        let mut violations = Vec::new();
        for step in told {
            match &step.fact {
                Fact::Violates(finding) => violations.push(&**finding),
                _ => violations.clear(),
            }
        }
        violations
    }
}

impl Focus {
    pub fn report(&self) -> Option<&Report> {
        self.shot.as_ref()?.reports.get(self.told.checked_sub(1)?)
    }
}

/// Returns the latest request about which one node has sent another a message.
fn latest_request(session: &Session) -> Option<Topic> {
    let sends = session.newest_records().take(SEARCH_MAX).filter(|it| {
        matches!(
            (it.who, &it.what),
            (Some(Address::Node(_)), EventKind::Sent { to: Address::Node(_), .. })
        )
    });
    sends.map(|it| topics::of(session, it.id)).find(|it| matches!(it, Topic::Request(..)))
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
        summary.diagram = match summary.shot() {
            Some(shot) => summary.followed_diagram(shot, focus),
            None => summary.unplanned_diagram(event),
        };
        let shown = summary.diagram.as_ref().and_then(|it| it.topic);
        let is_of_event =
            |topic: &Topic| event.is_none_or(|id| topics::of(run.session, id) == *topic);
        summary.topic = summary.shot().map(Shot::topic).or(shown.filter(is_of_event));
        summary
    }

    /// Adds what the headline cites. Without a shot, the cards then show the key that it is about.
    pub(crate) fn cite(&mut self, citations: Vec<Citation>) {
        if let Some(topic) = citations.last().and_then(|last| last.topic(self.moment.session)) {
            self.show_without_shot(topic);
        }
        self.citations = citations;
    }

    /// Draws the diagram of `topic`, unless a shot has chosen another.
    pub(crate) fn show_without_shot(&mut self, topic: Topic) {
        let run = self.moment;
        if self.shot().is_none() {
            self.diagram = run.session.diagram_of(run.scene, self.hit_node(), &topic.into());
        }
    }

    fn followed_diagram(&self, shot: &Shot, focus: &Focus) -> Option<Diagram> {
        let run = self.moment;
        let live = run.session.diagram_of(run.scene, self.hit_node(), &shot.followed)?;
        Some(match &focus.last_diagram {
            Some((at, last)) if last.topic == Some(shot.topic()) && live.topic != last.topic => {
                let caption = format!("As of {}. {}", instant(*at), last.caption);
                Diagram { caption, frontier: live.frontier, ..last.clone() }
            }
            _ => live,
        })
    }

    /// Returns the diagram of the selected event, or else the one that the protocol chooses.
    fn unplanned_diagram(&self, event: Option<EventId>) -> Option<Diagram> {
        let (run, hit) = (self.moment, self.hit_node());
        let of = |topic: Topic| {
            run.session
                .diagram_of(run.scene, hit, &topic.into())
                .filter(|it| it.topic == Some(topic))
        };
        let selected = event.map(|id| topics::of(run.session, id));
        let selected = selected.filter(|it| it.is_passing());
        let election = (self.assessment.state == State::NoLeader).then_some(Topic::Election);
        // Of several transactions in doubt, the headline and the explanation can name only this one.
        let blocked = self.assessment.state_finding().filter(|finding| {
            run.session.facts().runs_transactions
                && !finding.is_safety()
                && matches!(finding.subject, Subject::Node(_))
        });
        let blocked = blocked.map(|finding| topic_of(run.session, finding));
        selected.into_iter().chain(election).chain(blocked).find_map(of).or_else(|| {
            match run.session.diagram(run.scene, hit)? {
                own if own.topic.is_some() || self.is_playing => Some(own),
                own => latest_request(run.session).and_then(of).or(Some(own)),
            }
        })
    }

    /// Returns the shot on the screen. A pause in fast-forward shows the present instead.
    pub(crate) fn shot(&self) -> Option<&'a Shot> {
        self.focus.filter(|it| self.is_playing || !it.is_hurrying)?.shot.as_ref()
    }

    /// Returns the timeout that the shot is waiting for.
    pub(crate) fn wait(&self) -> Option<&'a Timeout> {
        self.shot()?.wait(self.moment.scene.now)
    }

    /// Returns a node's timer if the node has been waiting for the same thing, and in an election
    /// about as long: the followers of a live leader have that timer too.
    pub(crate) fn waiting_timer(&self, node: Address) -> Option<RunningTimer> {
        let (wait, run) = (self.wait()?, self.moment);
        let is_alone = matches!(self.topic, Some(Topic::Member(_)));
        let is_up = run.scene.nodes.get(node.index())?.life == ProcessState::Up;
        (is_up && (node == wait.node || !is_alone)).then_some(())?;
        let distance = |it: &RunningTimer| Span(it.started.0.abs_diff(wait.started.0));
        let timers = run.session.timers(node).into_iter().filter(|it| it.name == wait.timer);
        timers
            .min_by_key(distance)
            .filter(|it| self.topic != Some(Topic::Election) || distance(it) <= run.session.hop())
    }
}
