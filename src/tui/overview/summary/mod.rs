//! A summary of the run since the newest fault, computed once per frame: the fault, its detection,
//! the failover and the effect on clients.

mod equivocation;
pub(crate) mod error_and_failure_types;
pub mod quorum_counts;
pub(crate) mod service_levels;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use equivocation::Equivocation;
use error_and_failure_types::corrupts_state;
use service_levels::Levels;

use super::headline::violation_headlines;
#[doc(hidden)]
pub use crate::compat::types::tui_overview_summary::*;
use crate::lab::session::outage_or_gray_failure;
use crate::lab::session::track_service_calls::Phase;
use crate::lab::text::fault_descriptions;
use crate::lab::trace_queries::service_traffic::Flow;
use crate::lab::{Fault, FaultStatus, Incident, MilestoneEvent};
use crate::oracles::finding::format_count;
use crate::oracles::{Finding, Operation, Severity, Signal, Subject};
use crate::sim::{Address, Instant, NodeSnapshot, ProcessState, Role, Span};
use crate::tui::views::phase;
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::event_glyphs::{format_exact, gave_up_label, instant};

/// Maximum number of milestones (notable events, such as elections and faults) scanned per frame.
pub(super) const MILESTONES_MAX: usize = 20_000;
/// Length of the recent time window that the overview reports on until the first fault is injected.
const RECENT_WINDOW: Span = Span::secs(5);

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
    /// The first suspicion or failed health check since the fault, as (time, observer, suspected
    /// node).
    pub noticed: Option<(Instant, Address, Address)>,
    /// The first leader election since the fault, as (time, new leader).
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
    /// The service levels, if the scenario is a service graph.
    pub(crate) levels: Option<Levels>,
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
        let fault = newest_fault(run);
        let unhealed = run.faults.iter().filter(|(_, stage)| *stage != FaultStatus::Healed).count();
        let reported = fault.as_ref().is_some_and(|broken| broken.stage != FaultStatus::Healed);
        let stories =
            fault.as_ref().and_then(|broken| Equivocation::find_first(run.session, broken));
        let mut summary = RunSummary {
            fault,
            others: unhealed.saturating_sub(usize::from(reported)),
            noticed: None,
            leads: None,
            gap: None,
            broken: None,
            error: None,
            calls: Calls::default(),
            flow: Flow::of(run.session),
            levels: Levels::from_session(run.session),
            stories,
            moment: run,
        };
        let since = summary.fault.as_ref().map(|broken| broken.at);
        summary.scan_milestones(since);
        summary.select_findings();
        summary.calls = count_requests(run, summary.since());
        summary
    }

    /// Scans the run's milestones back to `since` to find when the fault was first detected, when a
    /// new leader was first elected, and when the fault was healed.
    fn scan_milestones(&mut self, since: Option<Instant>) {
        let run = self.moment;
        let next = run.session.next_record();
        let so_far = run.session.milestones().rev().skip_while(|m| m.record >= next);
        let since = since.unwrap_or(Instant::ZERO);
        for milestone in so_far.take(MILESTONES_MAX).take_while(|m| m.at >= since) {
            match &milestone.what {
                MilestoneEvent::Suspects(who, target) => {
                    self.noticed = Some((milestone.at, *who, *target));
                }
                MilestoneEvent::Judged { monitor, node, healthy: false, .. } => {
                    self.noticed = Some((milestone.at, *monitor, *node));
                }
                MilestoneEvent::Leads { who, .. } => self.leads = Some((milestone.at, *who)),
                MilestoneEvent::Healed(id) => {
                    let reported = self.fault.as_mut().filter(|broken| broken.fault.id == *id);
                    if let Some(broken) = reported {
                        broken.healed = Some(milestone.at);
                    }
                }
                _ => {}
            }
        }
    }

    /// Sets `broken` and `error` to the most important failure and error among the oracles'
    /// findings.
    fn select_findings(&mut self) {
        let session = self.moment.session;
        let (since, violations_since) = (self.since(), self.violations_since());
        let mut errors: BTreeMap<(&str, Subject), (&Finding, Option<Instant>)> = BTreeMap::new();
        for signal in session.signals() {
            match signal {
                Signal::Raised(finding) if finding.grade == Severity::Failure => {
                    let is_recent = finding.at >= violations_since
                        || violation_headlines::PERMANENT.contains(&finding.property)
                        || self.is_rate_violated(finding);
                    let is_more_serious = self
                        .broken
                        .is_none_or(|current| violation_rank(finding) <= violation_rank(current));
                    if finding.violates_guarantee() && is_recent && is_more_serious {
                        self.broken = Some(finding);
                    }
                }
                Signal::Raised(finding) => {
                    if finding.property == "no leader" {
                        self.gap = Some((finding.at, None));
                    }
                    errors.insert((finding.property, finding.subject), (finding, None));
                }
                Signal::Cleared { property, subject, at, .. } => {
                    if let (Some((_, until)), "no leader") = (&mut self.gap, *property) {
                        *until = Some(*at);
                    }
                    if *at < since {
                        errors.remove(&(*property, *subject));
                    } else if let Some((_, until)) = errors.get_mut(&(*property, *subject)) {
                        *until = Some(*at);
                    }
                }
            }
        }
        // Safety violations never end, so filter out old ones: those before `violations_since`. If
        // there is a client-visible violation (`broken`), keep them all, as any may be its cause.
        let from = self.broken.map_or(violations_since, |_| Instant::ZERO);
        let errors = errors.into_values().filter(|(finding, _)| match finding.grade {
            Severity::Breach => finding.at >= from,
            _ => !outage_or_gray_failure::was_plain_outage(
                session,
                finding.property,
                finding.subject,
                finding.at,
            ),
        });
        self.error = errors.max_by_key(|(finding, until)| {
            let is_pressing = until.is_none() && is_serious(finding);
            // Prefer a serious error that is still ongoing, then the most important error. Break
            // ties by whether it is ongoing, then by its kind of violation, then by earliest time.
            (
                is_pressing,
                error_importance(finding),
                until.is_none(),
                Reverse((violation_rank(finding), finding.at)),
            )
        });
    }

    /// Returns the newest fault that corrupted state before `violation` occurred, or `None` if the
    /// overview already shows that fault. Corruption is a likelier cause of a violation than a more
    /// recent crash or partition.
    pub(super) fn corrupting_fault(&self, violation: Option<&Finding>) -> Option<ShownFault<'a>> {
        let violation =
            violation.filter(|it| !violation_headlines::RATE_PROPERTIES.contains(&it.property))?;
        let (session, faults) = (self.moment.session, self.moment.faults.iter());
        let has_acted =
            |fault: &Fault| session.activation_of(fault.id).is_some_and(|at| at <= violation.event);
        let corrupting =
            faults.filter(|(fault, _)| corrupts_state(&fault.spec) && has_acted(fault));
        let (fault, stage) = corrupting.max_by_key(|(fault, _)| (fault.at, fault.id))?;
        let is_other = self.fault.as_ref().is_some_and(|newest| newest.fault.id != fault.id);
        let did = fault_descriptions::describe_with_status(session, fault, *stage);
        is_other.then_some(ShownFault { fault, stage: *stage, at: fault.at, healed: None, did })
    }

    /// Returns whether a finding violates a rate-based property, such as the success rate, and is
    /// still active.
    fn is_rate_violated(&self, finding: &Finding) -> bool {
        violation_headlines::RATE_PROPERTIES.contains(&finding.property)
            && self.moment.standing.iter().any(|active| active.same(finding))
    }

    /// Returns the start of the period that the overview reports on: the newest fault, or else the
    /// last few seconds.
    pub(super) fn since(&self) -> Instant {
        let recent = Instant(self.moment.scene.now.0.saturating_sub(RECENT_WINDOW.0));
        self.fault.as_ref().map_or(recent, |broken| broken.at)
    }

    /// Returns a label for the time window that the overview reports on, such as "since F1" or
    /// "last 5 s".
    pub(super) fn period_label(&self) -> String {
        match &self.fault {
            Some(broken) => format!("since {}", broken.fault.id),
            None => format!("last {}", format_exact(RECENT_WINDOW)),
        }
    }

    /// Returns the start of the period whose safety violations the overview reports. This is the
    /// injection time of the oldest unhealed fault or, if all are healed, of the newest fault.
    pub(super) fn violations_since(&self) -> Instant {
        let active = self.moment.faults.iter().filter(|(_, stage)| *stage != FaultStatus::Healed);
        let newest = self.fault.as_ref().map(|broken| broken.at);
        active.map(|(fault, _)| fault.at).chain(newest).min().unwrap_or(Instant::ZERO)
    }

    /// Returns the nodes that have not crashed and consider themselves leader, highest epoch first.
    pub fn leaders(&self) -> Vec<&'a NodeSnapshot> {
        let leads =
            |node: &&NodeSnapshot| node.glance.role.leads() && node.life != ProcessState::Down;
        let mut leaders: Vec<&NodeSnapshot> =
            self.moment.scene.nodes.iter().filter(leads).collect();
        leaders.sort_by_key(|node| Reverse(node.glance.epoch));
        leaders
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
        self.moment.session.panel().truth().history().waiting()
    }

    /// Returns whether the logs have diverged: two nodes hold different entries at the same log
    /// index.
    pub fn is_forked(&self) -> bool {
        self.moment
            .standing
            .iter()
            .any(|finding| violation_headlines::LOG_DIVERGENCE.contains(&finding.property))
    }

    /// Returns the number of nodes that have not crashed, and are not on standby or starting.
    pub fn up(&self) -> usize {
        let nodes = self.moment.scene.nodes.iter().filter(|node| node.life != ProcessState::Down);
        nodes.filter(|node| phase(self.moment, node) == Phase::Running).count()
    }

    /// Returns the number of nodes that are not on standby.
    pub(crate) fn desired_nodes(&self) -> usize {
        let nodes = self.moment.scene.nodes.iter();
        nodes.filter(|node| phase(self.moment, node) != Phase::Standby).count()
    }

    /// Returns the label for a request that got no response: "failed" in a service graph, otherwise
    /// "timed out".
    pub(crate) fn timeout_label(&self) -> &'static str {
        gave_up_label(self.moment.words())
    }

    /// Describes how many disk writes are pending on the nodes that the current fault targets.
    pub fn unwritten(&self) -> String {
        let targets = self.fault.as_ref().and_then(|b| self.moment.session.targets_of(b.fault.id));
        let nodes = self.moment.scene.nodes.iter();
        let hit = nodes.filter(|node| targets.unwrap_or_default().contains(&node.address));
        match hit.map(|node| node.unsynced as usize).sum() {
            0 => "none pending now".to_owned(),
            pending => format!("{} pending", format_count(pending, "write")),
        }
    }

    /// Formats a simulated time. A replay of a real incident uses the time of day, such as `16:30
    /// UTC`.
    pub fn when(&self, at: Instant) -> String {
        let incident = Incident::of(self.moment.session.scenario());
        incident.map_or_else(|| instant(at), |incident| format!("{} UTC", incident.clock(at)))
    }

    /// Returns the simulated time elapsed since `at`.
    pub fn ago(&self, at: Instant) -> Span {
        self.moment.scene.now.since(at)
    }
}

/// Returns a violation's position in the headline priority order. Lower is more serious.
fn violation_rank(finding: &Finding) -> usize {
    let mut kinds = violation_headlines::BROKEN.iter();
    kinds.position(|kind| kind.property == finding.property).unwrap_or(usize::MAX)
}

/// Returns how important an error finding is to the user; higher is more important. Returns 0 for a
/// finding that is a failure rather than an error.
fn error_importance(finding: &Finding) -> u8 {
    match (finding.grade, finding.property) {
        (Severity::Failure, _) => 0,
        (Severity::Breach, _) => 9,
        (_, "non-blocking" | "AC5 termination" | "metastable") => 7,
        (Severity::Stall, _) => 6,
        (_, "stale leader") => 8,
        (_, "no leader" | "two leaders" | "locked out") => 7,
        (_, "overloaded" | "in doubt" | "impaired") => 5,
        (_, "gray failure") => 4,
        (_, "false suspicion" | "false alarm") => 3,
        _ => 2,
    }
}

/// Returns whether an oracle's finding is important enough to report instead of the fault's
/// immediate effect.
pub(super) fn is_serious(finding: &Finding) -> bool {
    error_importance(finding) >= 5
}

/// Returns the newest unhealed fault, or else the newest healed one.
fn newest_fault<'a>(run: &'a RunView<'_>) -> Option<ShownFault<'a>> {
    let unhealed = |(_, stage): &&(Fault, FaultStatus)| *stage != FaultStatus::Healed;
    let by_time = |(fault, _): &&(Fault, FaultStatus)| (fault.at, fault.id);
    let newest = run.faults.iter().filter(unhealed).max_by_key(by_time);
    let (fault, stage) = newest.or_else(|| run.faults.iter().max_by_key(by_time))?;
    let did = fault_descriptions::describe_with_status(run.session, fault, *stage);
    Some(ShownFault { fault, stage: *stage, at: fault.at, healed: None, did })
}

/// A client that has waited longer than this is shown as waiting, instead of with its last result.
pub const SHORT: Span = Span::millis(15);

/// Counts the requests that finished since an instant, and those still open.
fn count_requests(run: &RunView<'_>, since: Instant) -> Calls {
    let history = run.session.panel().truth().history();
    let promised = run.session.scenario().bounds.on_time;
    let now = run.scene.now;
    let counts = run.session.requests().counts(since, run.session.next_record());
    let answered = history.recent().rev().filter_map(|call| Some((call.returned?.0, call)));
    let latencies = answered.take_while(|(at, _)| *at >= since);
    let mut calls = Calls {
        ended: counts.total() as usize,
        unanswered: counts.failed as usize,
        late: counts.slow as usize,
        slowest: latencies.map(|(at, call)| at.since(call.called_at)).max().unwrap_or_default(),
        promised,
        ..Calls::default()
    };
    let waits = |call: &Operation| (call.call.0, now.since(call.called_at));
    calls.waiting = history.open().map(waits).max_by_key(|(_, span)| *span);
    // Count a client as waiting only if its request has been open for longer than `SHORT`.
    let long = history.open().map(waits).filter(|(_, waited)| *waited > SHORT);
    let mut waiters: Vec<Address> = long.map(|(client, _)| client).collect();
    waiters.sort_unstable();
    waiters.dedup();
    calls.waiters = waiters.len();
    calls
}
