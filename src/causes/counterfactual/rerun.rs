//! Counterfactual reruns: the same seed and inputs with one change, checked for a given finding.
//!
//! Runs are chaotic: delaying one message by a microsecond can elect a different leader and make
//! different requests fail. A finding is therefore matched in two ways. *Exactly* means the same
//! property and subject. *Alike* means the same property for any subject at about the same time.

use std::collections::{BTreeMap, BTreeSet};

use super::incremental_run::IncrementalRun;
use super::pin_fault_targets;
use crate::causes::containment::QUORUM;
#[doc(hidden)]
pub use crate::compat::types::causes_counterfactual_rerun::*;
use crate::lab::{CustomProtocol, Scenario, Trial};
use crate::oracles;
use crate::oracles::{Finding, Severity, Signal, Subject};
use crate::sim::{
    Address, ClientReport, EventKind, FaultId, Input, Instant, ProtocolEvent, Record, Span,
    TimedInput, TraceLevel,
};

/// A finding in a rerun can match the original finding if it occurs at most this much earlier or
/// later.
pub const GRACE: Span = Span::millis(500);

/// The counterfactual question that a rerun answers, which determines how its inputs differ from
/// the original run's.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Question {
    /// Does the finding occur without these faults?
    Without(BTreeSet<FaultId>),
    /// Does a similar finding occur without this fault? In this rerun, the other faults resolve
    /// targets such as "the leader" again instead of reusing their original nodes.
    AsWritten(FaultId),
    /// The rerun omits these faults and continues to the end of the run, to find which failures
    /// remain.
    Rest(BTreeSet<FaultId>),
    /// What fails with this mechanism disabled from the start?
    SwitchedOff(&'static str),
    /// What fails if this fault affects a majority of the nodes, as it would if they all shared one
    /// zone or software version?
    Majority(FaultId),
}

/// How closely a rerun reproduces a finding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Shows {
    /// No similar finding occurs.
    #[default]
    Nothing,
    /// The same property is violated for another subject at about the same time.
    Alike,
    /// The rerun violates the same property for the same subject, such as the same node or request.
    Exactly,
}

/// The result of a rerun.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Answer {
    /// How closely the finding was reproduced.
    pub shows: Shows,
    /// Property and subject of each failure, violation and stall.
    pub failures: BTreeSet<(&'static str, Subject)>,
    /// The subject (such as a request) and start time of each failure. A request's failure starts
    /// when it exceeds its latency bound.
    pub failed_at: Vec<(Subject, Instant)>,
    /// Property and subject of each internal error since the faults began to act.
    pub errors: BTreeSet<(&'static str, Subject)>,
    /// Number of times each mechanism contained an error.
    pub ruled: BTreeMap<&'static str, u32>,
}

/// The criteria for recognising a finding in a rerun.
#[derive(Clone, Debug)]
pub struct FindingCriteria {
    property: &'static str,
    /// Whether `property` names a mechanism that contained an error, as opposed to a property that
    /// an oracle checks. The name alone is ambiguous, because some mechanisms are named after the
    /// property that they protect.
    is_mechanism: bool,
    subject: Subject,
    with_messages: bool,
    /// Start time of the request, if the finding is about one. A request that starts much earlier
    /// in a rerun does not match, since it is waiting for a different reason.
    requested_at: Option<Instant>,
    /// Earliest time at which a finding in the rerun counts as a match. It excludes any earlier
    /// violation that the original run had for the same property and subject.
    since: Instant,
    at: Instant,
    /// Latest time at which a finding in the rerun counts as a match.
    until: Instant,
}

impl FindingCriteria {
    /// Creates the criteria for recognising `finding` in a rerun. `signals` are the oracle signals
    /// of the original run.
    pub fn new<'a>(
        finding: &Finding,
        signals: impl Iterator<Item = &'a Signal>,
    ) -> FindingCriteria {
        let (property, subject) = (finding.property, finding.subject);
        let mut since = Instant(finding.at.0.saturating_sub(GRACE.0));
        for signal in signals.take_while(|signal| signal.event() < finding.event) {
            if let Signal::Cleared { at, .. } = signal
                && signal.property() == property
                && signal.subject() == subject
            {
                since = since.max(*at);
            }
        }
        let is_mechanism = finding.grade == Severity::Deviation
            && oracles::find(property).is_none_or(|kind| kind.grade != Severity::Deviation);
        let (at, until) = (finding.at, finding.at + GRACE);
        FindingCriteria {
            property,
            is_mechanism,
            subject,
            with_messages: false,
            requested_at: None,
            since,
            at,
            until,
        }
    }

    /// Makes the rerun trace every message, if `wanted`.
    #[must_use]
    pub(crate) fn with_messages(self, wanted: bool) -> FindingCriteria {
        FindingCriteria { with_messages: wanted, ..self }
    }

    /// Sets the start time of the request that the original finding is about. A request that starts
    /// much earlier in the rerun then does not match.
    #[must_use]
    pub fn requested_at(self, requested_at: Option<Instant>) -> FindingCriteria {
        FindingCriteria { requested_at, ..self }
    }

    /// Sets the latest time at which a finding in the rerun counts as a match.
    #[must_use]
    pub fn until(self, until: Instant) -> FindingCriteria {
        FindingCriteria { until, ..self }
    }

    /// Returns the trace level that a rerun needs to detect the finding.
    fn trace_level(&self) -> TraceLevel {
        if self.with_messages || self.property == QUORUM {
            TraceLevel::Everything
        } else {
            TraceLevel::Milestones
        }
    }

    /// Returns how closely a rerun's finding about the subject `other` matches the original
    /// finding. Epoch and log slot numbers are ignored, because they differ between runs.
    fn match_quality(&self, other: Subject) -> Shows {
        let same = match (self.subject, other) {
            (Subject::Epoch(_), Subject::Epoch(_)) | (Subject::Slot(_), Subject::Slot(_)) => true,
            (one, other) => one == other,
        };
        if same { Shows::Exactly } else { Shows::Alike }
    }
}

/// The start times of requests, and their latency bound.
#[derive(Clone, Debug)]
struct RequestTimes {
    pub started: BTreeMap<(Address, u32), Instant>,
    pub slo: Span,
}

impl RequestTimes {
    /// Returns the time at which a failure began. A slow or unanswered request fails when it
    /// exceeds the latency bound.
    pub fn failed_since(&self, failure: &Finding) -> Instant {
        let made = self.started_at(failure.subject);
        made.map_or(failure.at, |made| failure.at.min(made + self.slo))
    }

    /// If `subject` is a request, returns the time at which it started.
    fn started_at(&self, subject: Subject) -> Option<Instant> {
        match subject {
            Subject::Call(client, serial) => self.started.get(&(client, serial)).copied(),
            _ => None,
        }
    }
}

/// An incremental rerun that answers one [`Question`].
#[derive(Clone, Debug)]
pub struct Retrial {
    pub(crate) run: IncrementalRun,
    criteria: FindingCriteria,
    /// Time at which the first fault was applied in the original run.
    first_fault_at: Instant,
    active: BTreeSet<Subject>,
    request_times: RequestTimes,
    answer: Answer,
}

impl Retrial {
    /// Prepares the rerun that answers `question`.
    ///
    /// A rerun that only checks whether the finding recurs stops shortly after the finding's
    /// original time. Other reruns, such as one with a mechanism disabled, continue to the end of
    /// the original run, because new failures may appear late.
    pub fn new(
        (scenario, seed): (&Scenario, u64),
        journal: &[TimedInput],
        looked_for: (&FindingCriteria, Instant, Instant),
        question: &Question,
    ) -> Retrial {
        Retrial::with_protocol((scenario, None, seed), journal, looked_for, question)
    }

    /// Like [`Retrial::new`], but runs `custom` instead of the scenario's protocol if it is given.
    pub(crate) fn with_protocol(
        (scenario, custom, seed): (&Scenario, Option<&CustomProtocol>, u64),
        journal: &[TimedInput],
        (criteria, first_fault_at, end): (&FindingCriteria, Instant, Instant),
        question: &Question,
    ) -> Retrial {
        let (journal, until) = match question {
            Question::Without(gone) => {
                (pin_fault_targets::without(journal, |fault| gone.contains(&fault)), criteria.until)
            }
            Question::Rest(gone) => {
                (pin_fault_targets::without(journal, |fault| gone.contains(&fault)), end)
            }
            Question::AsWritten(gone) => {
                (pin_fault_targets::without(journal, |fault| fault == *gone), criteria.until)
            }
            Question::SwitchedOff(switch) => {
                let input = Input::Set { switch, on: false };
                let off = TimedInput { at: Instant::ZERO, input };
                // Remove every input that toggles `switch`, so that the mechanism stays disabled
                // for the whole rerun.
                let stays = |placed: &&TimedInput| match placed.input {
                    Input::Set { switch: other, .. } => other != *switch,
                    _ => true,
                };
                let rest = journal.iter().filter(stays).cloned();
                (std::iter::once(off).chain(rest).collect(), end)
            }
            Question::Majority(fault) => {
                (pin_fault_targets::widened(journal, *fault, scenario.nodes), end)
            }
        };
        Retrial {
            run: IncrementalRun::new(
                Trial::with_protocol(scenario, custom, seed, journal, criteria.trace_level()),
                until,
            ),
            criteria: criteria.clone(),
            first_fault_at,
            active: BTreeSet::new(),
            request_times: RequestTimes { started: BTreeMap::new(), slo: scenario.bounds.on_time },
            answer: Answer::default(),
        }
    }

    /// Simulates about `events_max` more events. Returns the number simulated, and the result if
    /// the rerun has finished.
    pub fn work(&mut self, events_max: u64) -> (u64, Option<Answer>) {
        self.work_with_observer(events_max, |_, _| {})
    }

    /// Like [`Retrial::work`], but also passes each record and its signals to `watch`.
    pub(crate) fn work_with_observer(
        &mut self,
        events_max: u64,
        watch: impl FnMut(&Record, &[Signal]),
    ) -> (u64, Option<Answer>) {
        let (spent, is_done) = self.advance(events_max, self.run.until, watch);
        (spent, is_done.then(|| self.conclude()))
    }

    /// Simulates up to `target`, with no event limit.
    pub fn play(&mut self, target: Instant) {
        self.advance(u64::MAX, target, |_, _| {});
    }

    fn advance(
        &mut self,
        events_max: u64,
        stop: Instant,
        mut watch: impl FnMut(&Record, &[Signal]),
    ) -> (u64, bool) {
        let Retrial { run, criteria, first_fault_at, active, request_times, answer } = self;
        run.advance(events_max, stop, |record, signals| {
            watch(record, signals);
            match_containment(criteria, record, answer);
            match record.what {
                EventKind::Noted(ProtocolEvent::Contained { by, .. }) => {
                    *answer.ruled.entry(by).or_default() += 1;
                }
                EventKind::Client(ClientReport::Called { call, .. }) => {
                    request_times.started.insert((call.client, call.serial), record.at);
                }
                _ => {}
            }
            if record.at >= *first_fault_at {
                collect_errors(signals, answer);
            }
            for signal in signals {
                if let Some(finding) = signal.raised() {
                    count_failure(finding, request_times, answer);
                }
                let made =
                    signal.raised().and_then(|finding| request_times.started_at(finding.subject));
                if made.zip(criteria.requested_at).is_none_or(|(made, asked)| made + GRACE >= asked)
                {
                    match_signal(criteria, signal, active, answer);
                }
            }
        })
    }

    /// Returns a copy of the current state that continues with the random seed `salt`.
    #[must_use]
    pub fn other_future(&self, salt: u64) -> Retrial {
        let mut other = self.clone();
        other.run.trial.reseed(salt);
        other
    }

    /// Builds the result of the finished rerun.
    ///
    /// The rerun reproduces the original finding if the same violation is active at that finding's
    /// time, however early it began. Overdue requests count as failed, even if no oracle has
    /// reported them yet.
    fn conclude(&mut self) -> Answer {
        let mut answer = std::mem::take(&mut self.answer);
        let open = self.run.trial.oracles().truth().history().open();
        let late = open.map(|call| (call.call, call.called_at + self.request_times.slo));
        let late = late.filter(|(_, since)| *since < self.run.until);
        answer.failed_at.extend(late.map(|((client, n), since)| (Subject::Call(client, n), since)));
        if self.active.contains(&self.criteria.subject) {
            answer.shows = Shows::Exactly;
        }
        answer
    }
}

/// Adds the internal errors and invariant violations raised in `signals` to the rerun's result.
fn collect_errors(signals: &[Signal], answer: &mut Answer) {
    let raised = signals.iter().filter_map(Signal::raised);
    let errors = raised.filter(|f| matches!(f.grade, Severity::Deviation | Severity::Breach));
    answer.errors.extend(errors.map(|finding| (finding.property, finding.subject)));
}

/// If the finding to reproduce is that a mechanism contained an error, checks whether `record`
/// reproduces it and updates `answer`.
fn match_containment(sought: &FindingCriteria, record: &Record, answer: &mut Answer) {
    let by = match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by, .. }) => by,
        // Treat a message lost to a fault or a stopped recipient as an error that the quorum
        // masked. `because` then lists that reason as well as the send, so it has several entries.
        EventKind::Withheld { .. } if record.because.len() > 1 => QUORUM,
        _ => return,
    };
    if let Some(who) = record.who
        && sought.is_mechanism
        && by == sought.property
        && (sought.since..=sought.until).contains(&record.at)
    {
        answer.shows = answer.shows.max(sought.match_quality(Subject::Node(who)));
    }
}

/// Adds `finding` to the rerun's result if it is a failure, a safety violation or a stall.
fn count_failure(finding: &Finding, calls: &RequestTimes, answer: &mut Answer) {
    if matches!(finding.grade, Severity::Failure | Severity::Breach | Severity::Stall) {
        answer.failures.insert((finding.property, finding.subject));
    }
    if finding.grade == Severity::Failure {
        answer.failed_at.push((finding.subject, calls.failed_since(finding)));
    }
}

/// Checks whether an oracle signal from the rerun reproduces the original finding, and updates
/// `answer`.
fn match_signal(
    sought: &FindingCriteria,
    signal: &Signal,
    active: &mut BTreeSet<Subject>,
    answer: &mut Answer,
) {
    match signal {
        Signal::Raised(finding) => {
            if finding.property != sought.property || finding.at > sought.until {
                return;
            }
            let found = sought.match_quality(finding.subject);
            if finding.at <= sought.at && found == Shows::Exactly {
                active.insert(finding.subject);
            }
            // Ignore a finding before `sought.since`, unless it is about the same request as the
            // original finding. That request may finish sooner in the rerun and still be too slow.
            let is_same =
                found == Shows::Exactly && sought.requested_at.is_some_and(|at| at < finding.at);
            if finding.at >= sought.since || is_same {
                answer.shows = answer.shows.max(found);
            }
        }
        Signal::Cleared { property, subject, at, .. } => {
            if *property == sought.property && *at <= sought.at {
                active.remove(subject);
            }
        }
    }
}
