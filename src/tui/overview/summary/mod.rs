//! The overview's input for one frame: the run's assessment, and details for the pictures.

mod equivocation;
pub mod quorum_counts;

use equivocation::Equivocation;

use super::cluster::playback::Playback;
use super::focus::{Focus, Narration};
use super::footer::next_step_hint::TourStep;
use crate::causes::attribution::Blames;
#[doc(hidden)]
pub use crate::compat::types::tui_overview_summary::*;
use crate::english;
use crate::faults::Target;
use crate::lab::assessment::{self, AssessedFault, Assessment, ErrorKind, WAITING_MIN, properties};
use crate::lab::session::diagram::Diagram;
use crate::lab::session::track_service_calls::Phase;
use crate::lab::text::fault_descriptions;
use crate::lab::trace_queries::service_traffic::Flow;
use crate::lab::{Fault, FaultStatus};
use crate::narration::shots::Topic;
use crate::narration::subject::Subject;
use crate::narration::walkthrough::Citation;
use crate::oracles::Finding;
use crate::sim::{Address, FaultId, Instant, NodeSnapshot, ProcessState, Role, Span};
use crate::tui::views::phase;
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::assessment_text as text;

/// Everything that the overview reports about the run so far.
#[derive(Debug)]
pub struct RunSummary<'a> {
    /// The view of the run that this summary was computed from.
    pub moment: &'a RunView<'a>,
    /// The fault that the overview reports on: the newest unhealed one, or else the newest healed
    /// one.
    pub fault: Option<ShownFault<'a>>,
    /// Number of unhealed faults other than the one in `fault`.
    pub others: usize,
    /// The first time that a correct node or a monitor blamed a target of the fault, as (time,
    /// observer, blamed node).
    pub noticed: Option<(Instant, Address, Address)>,
    /// The first change of leader since the fault, as (time, new leader).
    pub leads: Option<(Instant, Address)>,
    /// Start and end of the latest period without a leader. The end is `None` if there is still no
    /// leader.
    pub gap: Option<(Instant, Option<Instant>)>,
    /// The most serious client-visible violation of a guarantee. Ties go to the newest.
    pub broken: Option<&'a Finding>,
    /// The most significant internal error that an oracle found, with its end time if it has ended.
    pub error: Option<(&'a Finding, Option<Instant>)>,
    /// Client request statistics.
    pub calls: Calls,
    /// Traffic between services, if the scenario is a service graph.
    pub flow: Option<Flow>,
    /// The conflicting values that a Byzantine node sent, if `fault` is an equivocation.
    pub stories: Option<Equivocation>,
    /// What the overview draws. The public fields above repeat parts of it.
    pub(crate) assessment: Assessment<'a>,
    /// The protocol's own state, if it has a diagram for that.
    pub(crate) diagram: Option<Diagram>,
    /// What reruns have shown about the faults.
    pub(crate) blames: Blames,
    /// The faults that the key for healing would heal.
    pub(crate) selected_faults: Vec<FaultId>,
    /// When the latest moments were on the screen, if the run is the one that plays.
    pub(crate) playback: Option<&'a Playback>,
    /// What the lab follows, if the run is its own.
    pub(crate) focus: Option<&'a Focus>,
    pub(crate) narration: Option<&'a Narration>,
    pub(crate) subject: Subject,
    /// What the steps so far cite, if the headline cites anything. Its own comes last.
    pub(crate) citations: Vec<Citation>,
    /// The time from which the lanes and the totals count, which in a comparison is that of its fault.
    pub(crate) since: Instant,
    /// Whether the monitor is drawn even if it agrees with the clients.
    pub(crate) shows_monitor: bool,
    /// Whether this is one of two compared runs, and the lab has a verdict on the first.
    pub(crate) is_judged: bool,
    pub(crate) tour_step: Option<TourStep>,
    /// What a gray fault would hit, if the run is the lab's own.
    pub(crate) gray_target: Option<Target>,
    /// The failure classes that the user has tried before restarting.
    pub(crate) tried_classes: &'a [&'static str],
    /// The request that its client's line shows in the picture of an earlier step.
    pub(crate) request: Option<(Address, u32)>,
    /// The topic to which the arrows are limited.
    pub(crate) topic: Option<Topic>,
    /// Whether that run is playing, so that the headline leaves out numbers that keep changing.
    pub(crate) is_playing: bool,
}

/// The fault that the overview shows, with its status and effect.
#[derive(Debug)]
pub struct ShownFault<'a> {
    pub fault: &'a Fault,
    /// Whether the fault is dormant, active or healed.
    pub stage: FaultStatus,
    /// When the fault was injected.
    pub at: Instant,
    /// When the fault was healed, if it has been.
    pub healed: Option<Instant>,
    /// A description of what the fault did, such as "n1 crashed".
    pub did: String,
}

/// Statistics on client requests.
#[derive(Debug, Default)]
pub struct Calls {
    /// Number of requests that finished since the fault, or in the last few seconds if there is no
    /// fault.
    pub ended: usize,
    /// Number of finished requests that timed out.
    pub unanswered: usize,
    /// Number of finished requests that missed the SLO.
    pub late: usize,
    /// The highest response latency.
    pub slowest: Span,
    /// The client with the oldest open request, and how long it has waited.
    pub waiting: Option<(Address, Span)>,
    /// Number of clients that have waited longer than [`SHORT`].
    pub waiters: usize,
    /// The latency SLO.
    pub promised: Span,
}

impl<'a> RunSummary<'a> {
    /// Computes the summary of a run.
    pub fn read(run: &'a RunView<'a>) -> RunSummary<'a> {
        let summary = RunSummary::without_diagram(run);
        RunSummary { diagram: run.session.diagram(run.scene, summary.hit_node()), ..summary }
    }

    /// Returns the first node that the shown fault has hit.
    pub(super) fn hit_node(&self) -> Option<Address> {
        self.moment.session.targets_of(self.assessment.fault()?.fault.id)?.first().copied()
    }

    pub(super) fn without_diagram(run: &'a RunView<'a>) -> RunSummary<'a> {
        let assessment = Assessment::with_scene(run.session, run.scene);
        let assessed = assessment.fault();
        let fault = assessed.and_then(|fault| ShownFault::of(run, fault));
        let unhealed = assessment.faults.iter().filter(|it| it.stage != FaultStatus::Healed);
        let mut notices = assessed.into_iter().flat_map(|fault| &fault.notices);
        let mut failures = assessment.current.failures.iter();
        RunSummary {
            blames: Blames::new(),
            selected_faults: Vec::from_iter(assessment.active_fault().map(|it| it.fault.id)),
            diagram: None,
            focus: None,
            narration: None,
            subject: Subject::default(),
            citations: Vec::new(),
            since: Instant::ZERO,
            shows_monitor: false,
            is_judged: false,
            tour_step: None,
            gray_target: None,
            tried_classes: &[],
            request: None,
            topic: None,
            is_playing: false,
            others: unhealed.count().saturating_sub(1),
            noticed: notices.find_map(|it| Some((it.at, it.by, it.of?))),
            leads: assessed.and_then(|fault| fault.failover),
            gap: assessment.leaderless_period(),
            broken: failures
                .find_map(|failure| failure.violation().filter(|it| it.violates_guarantee())),
            error: assessment.current.errors.iter().find_map(|error| match error.kind {
                ErrorKind::Found { finding, ended } => Some((finding, ended)),
                _ => None,
            }),
            calls: Calls::of(&assessment),
            flow: assessment.flow.clone(),
            stories: fault
                .as_ref()
                .and_then(|fault| Equivocation::find_first(run.session, fault.fault)),
            playback: None,
            fault,
            moment: run,
            assessment,
        }
    }

    /// Adds the results of reruns.
    pub(crate) fn with_blames(self, blames: Blames) -> RunSummary<'a> {
        RunSummary { blames, ..self }
    }

    /// Adds the different values that nodes hold for one entry, even if the fault is not shown.
    /// Anyone who compared their logs would see them.
    pub(crate) fn with_conflicting_values(self) -> RunSummary<'a> {
        let session = self.moment.session;
        let find = |(fault, _): (Fault, _)| Equivocation::find_first(session, &fault);
        let equivocation = self.stories.or_else(|| session.faults().into_iter().find_map(find));
        RunSummary { stories: equivocation, ..self }
    }

    /// Returns the conflicting values that a Byzantine node has sent.
    pub(crate) const fn equivocation(&self) -> Option<&Equivocation> {
        self.stories.as_ref()
    }

    /// Returns the nodes that have not crashed and consider themselves leader, highest epoch first.
    pub fn leaders(&self) -> Vec<&'a NodeSnapshot> {
        assessment::leaders(self.moment.scene)
    }

    /// Returns the leader of the highest epoch. Returns `None` if there is no leader, or if two
    /// nodes claim that epoch in a protocol that allows only one leader.
    pub fn rightful(&self) -> Option<&'a NodeSnapshot> {
        let leaders = self.leaders();
        let (first, second) = (leaders.first()?, leaders.get(1));
        let is_alone = second.is_none_or(|second| second.glance.epoch < first.glance.epoch);
        (is_alone || !first.glance.role.is_alone()).then_some(*first)
    }

    /// Returns the running candidate or pre-candidate with the highest epoch.
    pub fn candidate(&self) -> Option<&'a NodeSnapshot> {
        let is_candidate = |node: &&NodeSnapshot| {
            let role = node.glance.role;
            node.life == ProcessState::Up && matches!(role, Role::Candidate | Role::PreCandidate)
        };
        self.moment.scene.nodes.iter().filter(is_candidate).max_by_key(|node| node.glance.epoch)
    }

    /// Describes the share of client requests that failed lately. Returns `None` if all succeeded
    /// or the scenario is not a service graph.
    pub fn unserved(&self) -> Option<String> {
        let visits = self.flow.as_ref()?.visits.values();
        let (served, lost) = visits
            .fold((0.0, 0.0), |(served, lost), users| (served + users.served, lost + users.lost));
        Some(match () {
            () if lost <= 0.0 && served > 0.0 => return None,
            () if served <= 0.0 => "All requests fail.".to_owned(),
            () => format!(
                "{:.0}% of requests fail.",
                (lost * 100.0 / (served + lost)).clamp(1.0, 99.0)
            ),
        })
    }

    /// Returns the number of open requests.
    pub fn open(&self) -> usize {
        self.assessment.current.requests.open
    }

    /// Returns whether the logs have diverged: two nodes hold different entries at the same log
    /// index.
    pub fn is_forked(&self) -> bool {
        self.moment.standing.iter().any(|finding| properties::is_divergence(finding))
    }

    /// Returns the number of nodes that have not crashed, and are not on standby or starting.
    pub fn up(&self) -> usize {
        let nodes = self.moment.scene.nodes.iter().filter(|node| node.life != ProcessState::Down);
        nodes.filter(|node| phase(self.moment, node) == Phase::Running).count()
    }

    /// Describes how many disk writes are pending on the nodes that the current fault targets.
    pub fn unwritten(&self) -> String {
        let targets = self.fault.as_ref().and_then(|b| self.moment.session.targets_of(b.fault.id));
        let nodes = self.moment.scene.nodes.iter();
        let hit = nodes.filter(|node| targets.unwrap_or_default().contains(&node.address));
        match hit.map(|node| node.unsynced as usize).sum() {
            0 => "none pending now".to_owned(),
            pending => format!("{} pending", english::count(pending, "write")),
        }
    }

    /// Formats a simulated time. A replay of a real incident uses the time of day, such as `16:30
    /// UTC`.
    pub fn when(&self, at: Instant) -> String {
        text::when(&self.assessment, at)
    }

    /// Returns the simulated time elapsed since `at`.
    pub fn ago(&self, at: Instant) -> Span {
        self.moment.scene.now.since(at)
    }
}

impl<'a> ShownFault<'a> {
    fn of(run: &'a RunView<'_>, assessed: &AssessedFault) -> Option<ShownFault<'a>> {
        let (fault, _) = run.faults.iter().find(|(fault, _)| fault.id == assessed.fault.id)?;
        let AssessedFault { stage, healed, .. } = *assessed;
        let did = fault_descriptions::describe_with_status(run.session, fault, stage);
        Some(ShownFault { fault, stage, at: fault.at, healed, did })
    }
}

/// A client that has waited longer than this is shown as waiting, instead of with its last result.
pub const SHORT: Span = WAITING_MIN;

impl Calls {
    fn of(run: &Assessment<'_>) -> Calls {
        let (requests, history) = (&run.current.requests, run.session.panel().truth().history());
        let answered = history.recent().rev().filter_map(|call| Some((call.returned?.0, call)));
        let latencies = answered.take_while(|(at, _)| *at >= requests.since);
        Calls {
            ended: requests.counts.total() as usize,
            unanswered: requests.counts.unanswered() as usize,
            late: requests.counts.slow as usize,
            slowest: latencies.map(|(at, call)| at.since(call.called_at)).max().unwrap_or_default(),
            waiting: requests.longest_wait,
            waiters: requests.waiters,
            promised: run.session.scenario().bounds.on_time,
        }
    }
}
