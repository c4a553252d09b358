//! The assessment of a run at one moment: its overall state, each fault with the errors and
//! failures that followed, who noticed, and the request counts.
//!
//! Every screen and report draws this, and derives no verdict of its own.
//!
//! Non-goals: English, and causes. An error or failure is listed under the faults during which it
//! occurred. Only a rerun shows that a fault caused it (see `causes`).

mod abort;
mod cluster;
mod effect;
mod errors;
mod evidence;
mod failures;
mod faults;
mod findings;
#[cfg(any(test, feature = "terminal"))]
mod grade;
mod lanes;
mod occasion;
pub(crate) mod properties;
mod requests;
mod service_levels;
mod state;

pub(crate) use crate::lab::session::backlogs::BACKLOG_MIN;
pub(crate) use cluster::{Cluster, Voting, leaders};
pub(crate) use effect::{FaultEffect, corrupts_state};
pub(crate) use errors::{Error, ErrorKind, Outage};
pub(crate) use evidence::Evidence;
pub(crate) use failures::{Failure, FailureKind};
pub(crate) use faults::AssessedFault;
use findings::Findings;
#[cfg(any(test, feature = "terminal"))]
pub(crate) use grade::{Grade, Unobserved};
pub(crate) use lanes::{Bar, Lane};
pub(crate) use occasion::Occasion;
pub(crate) use requests::{Requests, WAITING_MIN};
pub(crate) use service_levels::Levels;
pub(crate) use state::{State, Symptom, TOLERATED_AFTER};

pub(crate) use crate::lab::session::fault_log::Noticed;
use crate::lab::session::request_log::Counts;
use crate::lab::trace_queries::service_traffic::Flow;
use crate::lab::{FaultStatus, Session};
use crate::oracles::errors::gray_failure;
use crate::oracles::progress::convergence;
use crate::oracles::{Finding, Severity, Subject};
pub(crate) use crate::protocols::facts::{Leadership, Sign};
use crate::sim::{Instant, Span, WorldSnapshot};

/// The length of the period that is assessed until the first fault is injected.
pub(crate) const RECENT_WINDOW: Span = Span::secs(5);

/// What is true of a run at its current position.
#[derive(Debug)]
pub(crate) struct Assessment<'a> {
    pub session: &'a Session,
    pub now: Instant,
    pub state: State<'a>,
    /// The faults injected so far, oldest first.
    pub faults: Vec<AssessedFault>,
    /// The latest injection or repair, if the run is one that gets verdicts.
    pub occasion: Option<Occasion>,
    /// What has happened since [`Assessment::fault`] was injected, or lately if there is none.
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
pub(crate) struct Period<'a> {
    pub requests: Requests,
    /// The errors, most important first. If there is a failure, there is at least one.
    pub errors: Vec<Error<'a>>,
    /// The failures. Those that are still going on come first, and then the most serious.
    pub failures: Vec<Failure<'a>>,
}

/// The start of a [`Period`], and the fault with which it begins.
#[derive(Clone, Copy, Debug)]
struct Scope<'f> {
    fault: Option<&'f AssessedFault>,
    since: Instant,
}

impl<'a> Assessment<'a> {
    pub(crate) fn of(session: &'a Session) -> Assessment<'a> {
        Assessment::with_scene(session, &session.scene())
    }

    /// Assesses a run whose current `scene` the caller already has.
    pub(crate) fn with_scene(session: &'a Session, scene: &WorldSnapshot) -> Assessment<'a> {
        let mut run = Assessment {
            session,
            now: session.clock(),
            state: State::Healthy,
            faults: AssessedFault::all(session),
            occasion: Occasion::latest(session),
            current: Period::default(),
            cluster: Cluster::of(session, scene),
            levels: Levels::of(session),
            flow: Flow::of(session),
            findings: Findings::of(session),
        };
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

    /// Returns the fault that is being assessed: that of the occasion. Without one, it is the
    /// newest unhealed fault, or else the newest.
    pub(crate) fn fault(&self) -> Option<&AssessedFault> {
        if let Some(occasion) = &self.occasion {
            return self.faults.iter().find(|fault| fault.fault.id == occasion.fault.id);
        }
        self.active_fault().or(self.faults.last())
    }

    /// Returns whether a fault hit the leader when it was injected, or targets the current one.
    pub(crate) fn is_on_leader(&self, fault: &AssessedFault) -> bool {
        let leader = self.cluster.leaders.first();
        fault.has_hit_leader || leader.is_some_and(|(node, _)| fault.targets.contains(node))
    }

    /// Returns the newest fault besides the assessed one that has acted, and is not healed.
    pub(crate) fn other_fault(&self) -> Option<&AssessedFault> {
        let own = self.fault()?.fault.id;
        self.faults
            .iter()
            .rfind(|other| other.stage == FaultStatus::Active && other.fault.id != own)
    }

    /// Returns whether another fault has been active since this one began. Only a rerun can then
    /// tell which of them has done harm.
    pub(crate) fn has_rival(&self, fault: &AssessedFault) -> bool {
        self.faults.iter().any(|other| {
            other.fault.id != fault.fault.id
                && other.activated.is_some()
                && other.healed.is_none_or(|healed| healed > fault.onset)
        })
    }

    /// Returns the newest unhealed fault. One that stays latent gives way to one that acts, except in
    /// a lesson, whose text is about the fault that it has just injected.
    pub(crate) fn active_fault(&self) -> Option<&AssessedFault> {
        let unhealed = || self.faults.iter().filter(|fault| fault.stage != FaultStatus::Healed);
        let is_idle = |it: &AssessedFault| {
            it.activated.is_none() && !it.is_armed && self.ago(it.fault.at) > state::TOLERATED_AFTER
        };
        unhealed()
            .rfind(|it| self.session.is_in_lesson() || !is_idle(it))
            .or_else(|| unhealed().next_back())
    }

    /// Returns the fault to show beside the current error and failure. For a safety violation, that
    /// is the newest fault that corrupted state before it, which is a likelier cause than a more
    /// recent crash or partition.
    pub(crate) fn suspect(&self) -> Option<&AssessedFault> {
        let corrupting = self.violation().and_then(|violation| self.corrupting_fault(violation));
        corrupting.or(self.fault())
    }

    fn corrupting_fault(&self, violation: &Finding) -> Option<&AssessedFault> {
        self.faults.iter().rfind(|fault| {
            effect::corrupts_state(&fault.fault.spec)
                && fault.activated.is_some_and(|(record, _)| record <= violation.event)
        })
    }

    /// Returns whether a finding is about the system's state, and not about its service.
    pub(crate) fn is_error(&self, finding: &Finding) -> bool {
        match finding.grade {
            // Clients that wait for a crashed or slow leader see failures at healthy nodes too.
            _ if properties::is(finding, &[&gray_failure::KIND]) => {
                let is_its_own = |fault: &AssessedFault| match finding.subject {
                    Subject::Node(node) if self.flow.is_none() => fault.targets.contains(&node),
                    _ => true,
                };
                self.faults.is_empty()
                    || self.faults.iter().any(|fault| fault.is_gray() && is_its_own(fault))
            }
            Severity::Deviation | Severity::Breach => true,
            Severity::Stall => self.is_masked_divergence(finding),
            Severity::Failure => false,
        }
    }

    /// Returns whether a finding only says that replicas differ, which quorums hide from clients.
    fn is_masked_divergence(&self, finding: &Finding) -> bool {
        properties::is(finding, &[&convergence::KIND]) && self.cluster.voting.is_some()
    }

    pub(crate) fn error(&self) -> Option<&Error<'a>> {
        self.current.errors.first()
    }

    pub(crate) fn failure(&self) -> Option<&Failure<'a>> {
        self.current.failures.first()
    }

    /// Returns the safety violation that the current failure or, failing that, error consists of.
    pub(crate) fn violation(&self) -> Option<&'a Finding> {
        let findings =
            [self.failure().and_then(Failure::violation), self.error().and_then(Error::finding)];
        findings.into_iter().flatten().find(|finding| finding.is_safety())
    }

    /// Returns the finding that the state consists of, if any.
    pub(crate) fn state_finding(&self) -> Option<&Finding> {
        match self.state {
            State::Unsafe(finding) | State::Ongoing(finding) | State::Lagging(finding) => {
                Some(finding)
            }
            State::Stalled(place) => self.current.failures[place].finding(),
            _ => None,
        }
    }

    /// Returns the finding whose explanation best answers "why?": the violated guarantee, or else
    /// the evidence of the current failure, or else that of the current error.
    pub(crate) fn main_finding(&self) -> Option<&Finding> {
        let mut failures = self.current.failures.iter();
        let of_failure = failures.find_map(|failure| match failure.kind {
            FailureKind::Failed => self.findings.last_failed,
            FailureKind::Slow => self.findings.last_slow,
            _ => failure.finding(),
        });
        // A stall that goes on is current, however long ago it began.
        let goes_on = |it: &Finding| {
            it.grade == Severity::Stall && self.session.panel().stands(it.property, it.subject)
        };
        let of_failure =
            of_failure.filter(|it| it.at >= self.current.requests.since || goes_on(it));
        // The retry that repeats a write is often slow too, which matters less.
        let is_mild = self.current.requests.counts.slow <= 1
            && self.current.failures.iter().all(|it| matches!(it.kind, FailureKind::Slow));
        let mut errors = self.current.errors.iter().filter_map(Error::finding);
        self.violation()
            .or(errors.find(|it| is_mild && it.is_repeated_work()))
            .or(of_failure)
            .or_else(|| self.current.errors.iter().find_map(Error::finding))
    }

    /// Returns the newest finding of the whole run that is in a lane of failures.
    pub(crate) fn last_failure(&self) -> Option<&'a Finding> {
        let found =
            self.all_findings().filter(|it| !self.is_error(it) && it.grade != Severity::Deviation);
        let of_requests =
            [self.findings.last_failed, self.findings.last_slow].into_iter().flatten();
        found.chain(of_requests).max_by_key(|it| it.event)
    }

    /// Returns the finding that a replaced leader still acts as one, if that is the state of the run.
    pub(crate) fn stale_leader_finding(&self) -> Option<&'a Finding> {
        matches!(self.state, State::StaleLeader { .. } | State::SplitBrain(..)).then_some(())?;
        let open = self.findings.episodes.iter().filter(|it| it.ended.is_none());
        open.map(|it| it.finding)
            .rfind(|it| properties::is(it, &[&crate::oracles::errors::stale_leader::KIND]))
    }

    /// Iterates over the findings of the whole run, oldest first. Those about a single slow or
    /// failed request are left out.
    pub(crate) fn all_findings(&self) -> impl Iterator<Item = &'a Finding> {
        self.findings.episodes.iter().map(|episode| episode.finding)
    }

    /// Returns the start and end of the latest period without a leader.
    pub(crate) fn leaderless_period(&self) -> Option<(Instant, Option<Instant>)> {
        let mut episodes = self.findings.episodes.iter();
        let latest = episodes.rfind(|it| properties::is_no_leader(it.finding))?;
        Some((latest.finding.at, latest.ended))
    }

    /// Counts the requests that finished from `since` until now.
    pub(crate) fn counts_since(&self, since: Instant) -> Counts {
        self.session.requests().counts(since, self.session.next_record())
    }

    /// Returns the simulated time since `at`.
    pub(crate) fn ago(&self, at: Instant) -> Span {
        self.now.since(at)
    }

    /// Returns the start of the period whose safety violations still count as current: the
    /// injection of the oldest unhealed fault or, if all are healed, of the newest.
    fn violations_since(&self, scope: Scope<'_>) -> Instant {
        let unhealed = self.faults.iter().find(|fault| fault.stage != FaultStatus::Healed);
        let oldest = unhealed.into_iter().chain(scope.fault);
        oldest.map(|fault| fault.fault.at).min().unwrap_or(Instant::ZERO)
    }
}
