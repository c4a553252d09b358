//! The overview's input for one frame.
//!
//! `RunSummary::read` fills in what follows from the run alone, above all the `Assessment`: the
//! lab's judgement of the run's state, faults, errors and failures. The lab then fills in the
//! fields that depend on what the user is doing, such as the request that the picture follows.

mod equivocation;
pub(crate) mod quorum_counts;

use equivocation::Equivocation;
use faultlab_analysis::causes::attribution::Blames;
use faultlab_analysis::narration::subject::Subject;
use faultlab_analysis::narration::walkthrough::Citation;
use faultlab_lab::assessment::{self, AssessedFault, Assessment, FaultChange, properties};
use faultlab_lab::trace_queries::service_traffic::Flow;
use faultlab_lab::{Fault, Session};
use faultlab_protocols::faults::Target;
use faultlab_protocols::oracles::{Finding, History};
use faultlab_protocols::protocols::common::diagram::Diagram;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, FaultId, Instant, NodeSnapshot, Role, Span, WorldSnapshot};

use super::cluster::playback::Playback;
use super::focus::{Focus, Narration};
use super::footer::next_step_hint::TourStep;
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::assessment_text as text;

/// Everything that the overview reports about the run so far.
#[derive(Debug)]
pub(crate) struct RunSummary<'a> {
    /// The view of the run that this summary was computed from.
    pub view: &'a RunView<'a>,
    /// The fault that the overview reports on: the newest unhealed one, or else the newest healed
    /// one.
    pub fault: Option<ShownFault<'a>>,
    /// The first change of leader since the fault, as (time, new leader).
    pub leader_change: Option<(Instant, Address)>,
    /// Start and end of the latest period without a leader. The end is `None` if there is still no
    /// leader.
    pub leaderless_period: Option<(Instant, Option<Instant>)>,
    /// The most serious client-visible violation of a guarantee. Ties go to the newest.
    pub worst_violation: Option<&'a Finding>,
    /// Client request statistics.
    pub calls: RequestSummary,
    /// Traffic between services, if the scenario is a service graph.
    pub flow: Option<Flow>,
    /// The conflicting values that a Byzantine node sent, if `fault` is an equivocation.
    pub equivocation: Option<Equivocation>,
    /// What the overview draws. The fields above repeat parts of it.
    pub(crate) assessment: Assessment<'a>,
    /// The protocol's own state, if it has a diagram for that.
    pub(crate) diagram: Option<Diagram>,
    /// What reruns without each fault have shown about its effect.
    pub(crate) blames: Blames,
    /// The faults that the key for healing would heal.
    pub(crate) selected_faults: Vec<FaultId>,
    /// The real times at which recent simulated times were on the screen, if this run is playing.
    pub(crate) playback: Option<&'a Playback>,
    /// The lab's progress in showing one request, election or the like. Only the lab's own run has
    /// this.
    pub(crate) focus: Option<&'a Focus>,
    /// The *walkthrough* of the latest fault or repair: its effects as numbered steps, and then a
    /// verdict.
    pub(crate) narration: Option<&'a Narration>,
    /// The latest repair, while the lab is still looking ahead for the steps of its walkthrough.
    pub(crate) pending_repair: Option<&'a FaultChange>,
    /// The violation or other oracle report that the headline and the lab's explanation are both
    /// about.
    pub(crate) subject: Subject,
    /// The evidence that a walkthrough's steps so far cite. That of the current step is last.
    pub(crate) citations: Vec<Citation>,
    /// The time from which the lane chart and the request totals count. It is zero except in a
    /// comparison, which counts from its fault.
    pub(crate) since: Instant,
    /// Whether the monitor is drawn even if it agrees with the clients.
    pub(crate) shows_monitor: bool,
    /// Whether this is one of two compared runs, and the lab has a verdict on the first.
    pub(crate) shows_due_verdict: bool,
    /// The user's next step in the protocol's series of experiments.
    pub(crate) tour_step: Option<TourStep>,
    /// The target that a gray failure would get, if this is the lab's own run.
    pub(crate) gray_target: Option<Target>,
    /// The failure classes that the user has tried before restarting.
    pub(crate) tried_classes: &'a [&'static str],
    /// In the picture of an earlier step, the request to show, as (client, serial number).
    pub(crate) request: Option<(Address, u32)>,
    /// The request, election or the like to which the arrows are limited.
    pub(crate) topic: Option<Topic>,
    /// Whether the run is playing, so that the headline leaves out numbers that keep changing.
    pub(crate) is_playing: bool,
}

/// The fault that the overview shows.
#[derive(Debug)]
pub(crate) struct ShownFault<'a> {
    pub fault: &'a Fault,
    /// When the fault was injected.
    pub at: Instant,
}

/// Statistics on client requests.
#[derive(Debug, Default)]
pub(crate) struct RequestSummary {
    /// Number of requests that finished since the fault, or in the last few seconds if there is no
    /// fault.
    pub ended: usize,
    /// Number of finished requests that missed the SLO.
    pub late: usize,
    /// The highest response latency.
    pub slowest: Span,
    /// The client with the oldest open request, and how long it has waited.
    pub waiting: Option<(Address, Span)>,
    /// The latency SLO.
    pub latency_slo: Span,
}

impl<'a> RunSummary<'a> {
    /// Computes the summary of a run.
    pub(crate) fn read(run: &'a RunView<'a>) -> RunSummary<'a> {
        let mut summary = RunSummary::without_diagram(run);
        summary.diagram = run.session.diagram(run.snapshot, summary.faulty_node());
        summary
    }

    /// Like `read`, for callers that choose the protocol's diagram themselves.
    pub(super) fn without_diagram(run: &'a RunView<'a>) -> RunSummary<'a> {
        let assessment = Assessment::with_scene(run.session, run.snapshot);
        let assessed = assessment.fault();
        let fault = assessed.and_then(|assessed| ShownFault::of(run, assessed));
        let equivocation =
            fault.as_ref().and_then(|shown| Equivocation::find_first(run.session, shown.fault));
        let active_fault = assessment.active_fault().map(|active| active.fault.id);

        RunSummary {
            view: run,
            fault,
            leader_change: assessed
                .and_then(|assessed| assessed.failover)
                .map(|failover| (failover.at, failover.new_leader)),
            leaderless_period: assessment.leaderless_period(),
            worst_violation: assessment.current.failures.iter().find_map(|failure| {
                failure.violation().filter(|finding| finding.violates_guarantee())
            }),
            calls: RequestSummary::of(&assessment),
            flow: assessment.flow.clone(),
            equivocation,
            selected_faults: Vec::from_iter(active_fault),
            assessment,

            // The caller fills in those of the remaining fields that it needs.
            diagram: None,
            blames: Blames::new(),
            playback: None,
            focus: None,
            narration: None,
            pending_repair: None,
            subject: Subject::default(),
            citations: Vec::new(),
            since: Instant::ZERO,
            shows_monitor: false,
            shows_due_verdict: false,
            tour_step: None,
            gray_target: None,
            tried_classes: &[],
            request: None,
            topic: None,
            is_playing: false,
        }
    }

    pub(crate) const fn session(&self) -> &'a Session {
        self.view.session
    }

    /// Returns the current state of the nodes and the network.
    pub(crate) const fn snapshot(&self) -> &'a WorldSnapshot {
        self.view.snapshot
    }

    /// Returns whether the overview draws a service graph rather than a protocol's cluster.
    pub(super) const fn has_service_graph(&self) -> bool {
        self.flow.is_some()
    }

    /// Returns whether playback shows one topic at a time, such as a request or an election. Only
    /// the lab's own run does.
    pub(super) const fn follows_topics(&self) -> bool {
        self.focus.is_some()
    }

    /// Returns whether the start of the run is left out, as it is in a comparison.
    pub(super) fn skips_start_of_run(&self) -> bool {
        self.since > Instant::ZERO
    }

    /// Returns the first target of the shown fault.
    pub(super) fn faulty_node(&self) -> Option<Address> {
        let fault = self.assessment.fault()?.fault.id;
        self.session().targets_of(fault)?.first().copied()
    }

    /// Adds the results of reruns.
    pub(crate) fn with_blames(self, blames: Blames) -> RunSummary<'a> {
        RunSummary { blames, ..self }
    }

    /// Adds the different values that nodes hold for one log entry, even if the view hides the
    /// fault behind them. That reveals nothing, since anyone who compared the logs would see them.
    pub(crate) fn with_conflicting_values(self) -> RunSummary<'a> {
        let session = self.session();
        let equivocation = self.equivocation.or_else(|| {
            session.faults().iter().find_map(|(fault, _)| Equivocation::find_first(session, fault))
        });
        RunSummary { equivocation, ..self }
    }

    /// Returns the conflicting values that a Byzantine node has sent.
    pub(crate) const fn equivocation(&self) -> Option<&Equivocation> {
        self.equivocation.as_ref()
    }

    /// Returns the nodes that have not crashed and consider themselves leader, highest epoch first.
    pub(crate) fn leaders(&self) -> Vec<&'a NodeSnapshot> {
        assessment::leaders(self.snapshot())
    }

    /// Returns the leader with the highest epoch, or `None` if a rival claims the same one.
    pub(crate) fn current_leader(&self) -> Option<&'a NodeSnapshot> {
        let leaders = self.leaders();
        let first = *leaders.first()?;
        let has_rival = leaders.get(1).is_some_and(|next| next.status.epoch >= first.status.epoch);
        let must_be_sole_leader = first.status.role.is_leader_or_primary();
        if has_rival && must_be_sole_leader { None } else { Some(first) }
    }

    /// Returns the running candidate or pre-candidate with the highest epoch.
    pub(crate) fn candidate(&self) -> Option<&'a NodeSnapshot> {
        let candidates = self.snapshot().nodes.iter().filter(|node| is_running_candidate(node));
        candidates.max_by_key(|node| node.status.epoch)
    }

    /// Describes the share of client requests that failed lately. Returns `None` if all succeeded
    /// or the scenario is not a service graph.
    pub(crate) fn unserved(&self) -> Option<String> {
        let mut served = 0.0;
        let mut failed = 0.0;
        for client_group in self.flow.as_ref()?.visits.values() {
            served += client_group.served;
            failed += client_group.lost;
        }

        if failed <= 0.0 && served > 0.0 {
            return None;
        }
        if served <= 0.0 {
            return Some("All requests fail.".to_owned());
        }
        // Some requests succeed and some fail, so never round to 0% or 100%.
        let percent = (failed * 100.0 / (served + failed)).clamp(1.0, 99.0);
        Some(format!("{percent:.0}% of requests fail."))
    }

    /// Returns whether the logs have diverged: two nodes hold different entries at the same log
    /// index.
    pub(crate) fn is_forked(&self) -> bool {
        self.view.active_findings.iter().any(|finding| properties::is_divergence(finding))
    }

    /// Formats a simulated time. A replay of a real incident uses the time of day, such as `16:30
    /// UTC`.
    pub(crate) fn when(&self, at: Instant) -> String {
        text::when(&self.assessment, at)
    }

    /// Returns the simulated time elapsed since `at`.
    pub(crate) fn ago(&self, at: Instant) -> Span {
        self.snapshot().now.since(at)
    }
}

fn is_running_candidate(node: &NodeSnapshot) -> bool {
    node.is_running() && matches!(node.status.role, Role::Candidate | Role::PreCandidate)
}

impl<'a> ShownFault<'a> {
    fn of(run: &'a RunView<'_>, assessed: &AssessedFault) -> Option<ShownFault<'a>> {
        let (fault, _) = run.faults.iter().find(|(fault, _)| fault.id == assessed.fault.id)?;
        Some(ShownFault { fault, at: fault.at })
    }
}

impl RequestSummary {
    fn of(assessment: &Assessment<'_>) -> RequestSummary {
        let requests = &assessment.current.requests;
        RequestSummary {
            ended: requests.counts.total() as usize,
            late: requests.counts.slow as usize,
            slowest: highest_latency_since(assessment.session, requests.since),
            waiting: requests.longest_wait.map(|wait| (wait.client, wait.waited)),
            latency_slo: assessment.session.scenario().bounds.on_time,
        }
    }
}

/// Returns the clients' open and recent requests, as the oracles have recorded them.
pub(super) fn request_history(session: &Session) -> &History {
    session.oracles().truth().history()
}

fn highest_latency_since(session: &Session, since: Instant) -> Span {
    let mut highest = Span::ZERO;
    for request in request_history(session).recent().rev() {
        let Some((returned_at, ..)) = request.response else { continue };
        if returned_at < since {
            break;
        }
        highest = highest.max(returned_at.since(request.called_at));
    }
    highest
}
