//! The assessment of a run at one moment: its overall state, each fault with the errors and
//! failures that followed, which nodes noticed, and the request counts.
//!
//! A *fault* is what was injected, such as a crash. It is *latent* until it changes the run. An
//! *error* is an incorrect internal state, such as a lagging replica. A *failure* is incorrect
//! service, such as a stale read. A *finding* is an oracle's report that a property is violated,
//! and can be about an error or a failure. Its `grade` is one of four severities: a tolerated error
//! (`Deviation`), a violated invariant (`Breach`), a lack of progress (`Stall`) or a `Failure`.
//!
//! Three methods pick one of several faults:
//!
//! - [`Assessment::fault`] is the one that the assessment is about. It may be healed.
//! - [`Assessment::active_fault`] is one that is not healed yet.
//! - [`Assessment::suspect`] is the one to show beside the current error and failure.
//!
//! Every screen and report draws the assessment, and derives no verdict of its own.
//!
//! Non-goals: English, and causes. An error or failure is listed under the faults during which it
//! occurred. Only a rerun shows that a fault caused it (see `faultlab-analysis`).

mod abort;
mod cluster;
mod effect;
mod error_lanes;
mod error_priority;
mod errors;
mod evidence;
mod failure_lanes;
mod failures;
mod fault_change;
mod faults;
mod findings;
mod grade;
mod lanes;
mod outages;
pub mod properties;
mod requests;
mod service_levels;
mod state;

pub use cluster::{Cluster, Voting, leaders};
pub use effect::{FaultEffect, corrupts_state};
pub use errors::{Error, ErrorKind};
pub use evidence::Evidence;
pub use failures::{Failure, FailureKind};
pub use fault_change::FaultChange;
pub use faults::AssessedFault;
use findings::Findings;
pub use grade::{Grade, Unobserved};
pub use lanes::{Bar, Lane};
pub use outages::Outage;
pub use requests::{Requests, WAITING_MIN};
pub use service_levels::Levels;
pub use state::{State, Symptom, TOLERATED_AFTER};

use faultlab_protocols::oracles::errors::{gray_failure, stale_leader};
use faultlab_protocols::oracles::progress::convergence;
use faultlab_protocols::oracles::{Finding, Severity, Subject};
use faultlab_sim::{Instant, Span, WorldSnapshot};

use crate::session::request_log::Counts;
use crate::trace_queries::service_traffic::Flow;
use crate::{FaultStatus, Session};

/// The length of the period that is assessed until the first fault is injected.
pub(crate) const RECENT_WINDOW: Span = Span::secs(5);

/// What is true of a run at its current position.
#[derive(Debug)]
pub struct Assessment<'a> {
    pub session: &'a Session,
    pub now: Instant,
    pub state: State<'a>,
    /// The faults injected so far, oldest first.
    pub faults: Vec<AssessedFault>,
    /// The latest injection or repair. [`FaultChange::latest`] says which runs have none.
    pub latest_change: Option<FaultChange>,
    /// The period since [`Assessment::fault`] was injected, or else the last `RECENT_WINDOW`.
    pub current: Period<'a>,
    pub cluster: Cluster,
    /// The service levels, if the scenario is a service graph.
    pub levels: Option<Levels>,
    /// The traffic between services, if the scenario is a service graph.
    pub flow: Option<Flow>,
    findings: Findings<'a>,
}

/// The requests, errors and failures of one period of a run.
#[derive(Clone, Debug, Default)]
pub struct Period<'a> {
    pub requests: Requests,
    /// The errors, most important first. If there is a failure, there is at least one.
    pub errors: Vec<Error<'a>>,
    /// The failures. Those that are still going on come first, and then the most serious.
    pub failures: Vec<Failure<'a>>,
}

/// The start of a [`Period`], and the fault that starts it.
#[derive(Clone, Copy, Debug)]
struct Scope<'f> {
    fault: Option<&'f AssessedFault>,
    since: Instant,
}

impl<'a> Assessment<'a> {
    pub fn of(session: &'a Session) -> Assessment<'a> {
        Assessment::with_scene(session, &session.snapshot())
    }

    /// Assesses a run whose current `scene` the caller already has.
    pub fn with_scene(session: &'a Session, scene: &WorldSnapshot) -> Assessment<'a> {
        let mut run = Assessment {
            session,
            now: session.clock(),
            state: State::Healthy,
            faults: AssessedFault::all(session),
            latest_change: FaultChange::latest(session),
            current: Period::default(),
            cluster: Cluster::of(session, scene),
            levels: Levels::of(session),
            flow: Flow::of(session),
            findings: Findings::of(session),
        };
        // `current` and `state` are placeholders so far, because they are computed from the other
        // fields. The state depends on the current period, so it comes last.
        let recent = Instant(run.now.0.saturating_sub(RECENT_WINDOW.0));
        let since = run.fault().map_or(recent, |fault| fault.fault.at);
        run.current = run.period(Scope { fault: run.fault(), since });
        run.state = State::of(&run);
        run
    }

    fn period(&self, scope: Scope<'_>) -> Period<'a> {
        let requests = Requests::of(self, scope);
        let failures = failures::list(self, scope, &requests);
        let errors = errors::list(self, scope, &failures);
        Period { requests, errors, failures }
    }

    /// Returns whether the scenario is a graph of services that call each other, and not a cluster.
    const fn is_service_graph(&self) -> bool {
        self.flow.is_some()
    }

    /// Returns the fault that is being assessed: the one that was last injected or repaired. If the
    /// run has no [`FaultChange`], it is the newest unhealed fault, or else the newest.
    pub fn fault(&self) -> Option<&AssessedFault> {
        if let Some(change) = &self.latest_change {
            return self.faults.iter().find(|fault| fault.fault.id == change.fault.id);
        }
        self.active_fault().or(self.faults.last())
    }

    /// Returns whether a fault hit the leader when it was injected, or targets the current one.
    pub fn is_on_leader(&self, fault: &AssessedFault) -> bool {
        let leader = self.cluster.leaders.first();
        fault.has_hit_leader || leader.is_some_and(|(node, _)| fault.targets.contains(node))
    }

    /// Returns the newest fault besides the assessed one that has acted, and is not healed.
    pub fn other_fault(&self) -> Option<&AssessedFault> {
        let assessed = self.fault()?.fault.id;
        self.faults
            .iter()
            .rfind(|other| other.status == FaultStatus::Active && other.fault.id != assessed)
    }

    /// Returns whether another fault has been active since this one began. Only a rerun can then
    /// tell which of them has done harm.
    pub fn has_concurrent_fault(&self, fault: &AssessedFault) -> bool {
        self.faults.iter().any(|other| {
            other.fault.id != fault.fault.id
                && other.activated.is_some()
                && other.healed.is_none_or(|healed| healed > fault.onset)
        })
    }

    /// Returns the newest unhealed fault, but prefers one that has had an effect. For example, if
    /// n1 crashes and a later bit flip stays latent, this returns the crash. A lesson always gets
    /// the newest, because its text is about the fault that it has just injected.
    pub fn active_fault(&self) -> Option<&AssessedFault> {
        let newest = self.unhealed_faults().next_back()?;
        if self.session.is_in_lesson() {
            return Some(newest);
        }
        self.unhealed_faults().rfind(|fault| !self.has_stayed_latent(fault)).or(Some(newest))
    }

    fn unhealed_faults(&self) -> impl DoubleEndedIterator<Item = &AssessedFault> {
        self.faults.iter().filter(|fault| fault.status != FaultStatus::Healed)
    }

    fn has_stayed_latent(&self, fault: &AssessedFault) -> bool {
        fault.activated.is_none() && !fault.is_armed && self.ago(fault.fault.at) > TOLERATED_AFTER
    }

    /// Returns whether faults were injected, and every one of them has been healed.
    fn are_all_faults_healed(&self) -> bool {
        !self.faults.is_empty() && self.active_fault().is_none()
    }

    /// Returns the fault to show beside the current error and failure. For a safety violation, that
    /// is the newest fault that corrupted state before it, which is a likelier cause than a more
    /// recent crash or partition.
    pub fn suspect(&self) -> Option<&AssessedFault> {
        let corrupting = self.violation().and_then(|violation| self.corrupting_fault(violation));
        corrupting.or(self.fault())
    }

    /// Returns the newest fault that corrupts state and was activated before `violation`.
    fn corrupting_fault(&self, violation: &Finding) -> Option<&AssessedFault> {
        self.faults.iter().rfind(|fault| {
            effect::corrupts_state(&fault.fault.spec)
                && fault.activated.is_some_and(|activation| activation.record <= violation.event)
        })
    }

    /// Returns whether a finding is about the system's state, and not about its service.
    pub fn is_error(&self, finding: &Finding) -> bool {
        if properties::is(finding, &[&gray_failure::KIND]) {
            return self.is_gray_failure_plausible(finding);
        }
        match finding.grade {
            Severity::Deviation | Severity::Breach => true,
            Severity::Stall => self.is_masked_divergence(finding),
            Severity::Failure => false,
        }
    }

    /// Returns whether a reported gray failure fits the injected faults, if there are any. Clients
    /// that wait for a crashed or slow leader see failures at healthy nodes too.
    fn is_gray_failure_plausible(&self, finding: &Finding) -> bool {
        if self.faults.is_empty() {
            return true;
        }
        let mut gray_faults = self.faults.iter().filter(|fault| fault.is_gray());
        // In a cluster, the gray fault must be on the reported node.
        if let Subject::Node(node) = finding.subject
            && !self.is_service_graph()
        {
            return gray_faults.any(|fault| fault.targets.contains(&node));
        }
        // Otherwise any gray fault will do.
        gray_faults.next().is_some()
    }

    /// Returns whether a finding only says that replicas differ, which quorums hide from clients.
    fn is_masked_divergence(&self, finding: &Finding) -> bool {
        properties::is(finding, &[&convergence::KIND]) && self.cluster.voting.is_some()
    }

    /// Returns the most important error of the current period.
    pub fn error(&self) -> Option<&Error<'a>> {
        self.current.errors.first()
    }

    /// Returns the most important failure of the current period.
    pub fn failure(&self) -> Option<&Failure<'a>> {
        self.current.failures.first()
    }

    /// Returns the safety violation behind the current failure, or else behind the current error.
    pub fn violation(&self) -> Option<&'a Finding> {
        let of_failure = self.failure().and_then(Failure::violation);
        let of_error = self.error().and_then(Error::finding);
        [of_failure, of_error].into_iter().flatten().find(|finding| finding.is_safety())
    }

    /// Returns the finding behind the run's state, if any.
    pub fn state_finding(&self) -> Option<&Finding> {
        match self.state {
            State::Unsafe(finding) | State::Ongoing(finding) | State::Lagging(finding) => {
                Some(finding)
            }
            State::Stalled(index) => self.current.failures[index].finding(),
            _ => None,
        }
    }

    /// Returns the finding whose explanation best answers "why?". In order of preference: the
    /// violated guarantee, repeated work if little else is wrong, the current failure's evidence,
    /// the current error's evidence.
    pub fn main_finding(&self) -> Option<&Finding> {
        if let Some(violation) = self.violation() {
            return Some(violation);
        }
        // A write that was applied twice was retried, so it is often slow too. Explain the
        // repetition, and not the one slow request.
        if self.has_at_most_one_slow_request()
            && let Some(repeat) = self.error_findings().find(|finding| finding.is_repeated_work())
        {
            return Some(repeat);
        }
        self.failure_evidence().or_else(|| self.error_findings().next())
    }

    /// Returns whether the current period has no failure other than a single slow request.
    fn has_at_most_one_slow_request(&self) -> bool {
        let Period { requests, failures, .. } = &self.current;
        requests.counts.slow <= 1
            && failures.iter().all(|failure| matches!(failure.kind, FailureKind::Slow))
    }

    /// Iterates over the findings of the current period's errors, most important first.
    fn error_findings(&self) -> impl Iterator<Item = &'a Finding> {
        self.current.errors.iter().filter_map(Error::finding)
    }

    /// Returns the finding for the first failure that has one, unless it predates the current
    /// period.
    fn failure_evidence(&self) -> Option<&Finding> {
        let finding = self.current.failures.iter().find_map(|failure| match failure.kind {
            FailureKind::Failed => self.findings.last_failed,
            FailureKind::Slow => self.findings.last_slow,
            _ => failure.finding(),
        })?;
        if finding.at >= self.current.requests.since {
            return Some(finding);
        }

        // A stall that goes on is current, however long ago it began.
        let is_active = || self.session.oracles().is_active(finding.property, finding.subject);
        let is_ongoing_stall = finding.grade == Severity::Stall && is_active();
        is_ongoing_stall.then_some(finding)
    }

    /// Returns the newest finding of the whole run that is about a failure.
    pub fn last_failure(&self) -> Option<&'a Finding> {
        let of_properties = self
            .all_findings()
            .filter(|finding| !self.is_error(finding) && finding.grade != Severity::Deviation);
        let of_requests = [self.findings.last_failed, self.findings.last_slow];
        of_properties.chain(of_requests.into_iter().flatten()).max_by_key(|finding| finding.event)
    }

    /// Returns the finding that a replaced leader still acts as one, if that is the state of the
    /// run.
    pub fn stale_leader_finding(&self) -> Option<&'a Finding> {
        if !matches!(self.state, State::StaleLeader { .. } | State::SplitBrain(..)) {
            return None;
        }
        let latest = self.findings.episodes.iter().rfind(|episode| {
            episode.ended.is_none() && properties::is(episode.finding, &[&stale_leader::KIND])
        })?;
        Some(latest.finding)
    }

    /// Iterates over the findings of the whole run, oldest first. Those about a single slow or
    /// failed request are left out.
    pub fn all_findings(&self) -> impl Iterator<Item = &'a Finding> {
        self.findings.episodes.iter().map(|episode| episode.finding)
    }

    /// Returns the start and end of the latest period without a leader.
    pub fn leaderless_period(&self) -> Option<(Instant, Option<Instant>)> {
        let mut episodes = self.findings.episodes.iter();
        let latest = episodes.rfind(|episode| properties::is_no_leader(episode.finding))?;
        Some((latest.finding.at, latest.ended))
    }

    /// Counts the requests that finished from `since` until now.
    pub fn counts_since(&self, since: Instant) -> Counts {
        self.session.requests().counts(since, self.session.next_record())
    }

    /// Returns the simulated time since `at`.
    pub fn ago(&self, at: Instant) -> Span {
        self.now.since(at)
    }

    /// Returns the time from which safety violations still count as current: the injection of the
    /// oldest unhealed fault or of the period's own fault, whichever is earlier.
    fn violations_since(&self, scope: Scope<'_>) -> Instant {
        let candidates = [self.unhealed_faults().next(), scope.fault];
        let injections = candidates.into_iter().flatten().map(|fault| fault.fault.at);
        injections.min().unwrap_or(Instant::ZERO)
    }
}
