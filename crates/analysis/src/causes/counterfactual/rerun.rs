//! Counterfactual reruns: the same seed and inputs with one change, checked for a given finding.
//!
//! Runs are chaotic: delaying one message by a microsecond can elect a different leader and make
//! different requests fail. A finding is therefore matched in two ways. *Exactly* means the same
//! property and subject. *Alike* means the same property for any subject at about the same time.
//!
//! A finding is a problem that an oracle (a property checker) has reported. Its *subject* is what
//! it is about, such as a node or a request. A [`Retrial`] is one rerun. It takes a [`Question`],
//! which says what to change, and the [`FindingCriteria`] to look for, and produces an [`Answer`].

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::{CustomProtocol, Scenario, Trial};
use faultlab_protocols::oracles::{self, Finding, Severity, Signal, Subject};
use faultlab_sim::{
    Address, ClientReport, EventKind, FaultId, Input, Instant, ProtocolEvent, Record, Span,
    TimedInput, TraceLevel,
};

use super::incremental_run::{Advance, IncrementalRun};
use super::pin_fault_targets;
use crate::causes::containment::QUORUM;
use crate::causes::trace::index::cites_interference;

/// A finding in a rerun can match the original finding if it occurs at most this much earlier or
/// later.
pub const GRACE: Span = Span::millis(500);

/// The counterfactual question that a rerun answers, which determines how its inputs differ from
/// the original run's.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Question {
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
pub(crate) enum Reproduction {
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
pub(crate) struct Answer {
    /// How closely the finding was reproduced.
    pub reproduction: Reproduction,
    /// Property and subject of each failure, violation and stall.
    pub failures: BTreeSet<(&'static str, Subject)>,
    /// The subject (such as a request) and start time of each failure. A request's failure starts
    /// when it exceeds its latency bound.
    pub failed_at: Vec<(Subject, Instant)>,
    /// Property and subject of each internal error since the faults began to act.
    pub errors: BTreeSet<(&'static str, Subject)>,
    /// Number of times each mechanism contained an error.
    pub containment_counts: BTreeMap<&'static str, u32>,
}

impl Answer {
    /// Returns whether the rerun has the original finding, or a similar one.
    pub(crate) fn reproduces_finding(&self) -> bool {
        self.reproduction != Reproduction::Nothing
    }
}

/// The criteria for recognising a finding in a rerun.
#[derive(Clone, Debug)]
pub(crate) struct FindingCriteria {
    property: &'static str,
    /// Whether `property` names a mechanism that contained an error, as opposed to a property that
    /// an oracle checks. The name alone is ambiguous, because some mechanisms are named after the
    /// property that they protect.
    is_mechanism: bool,
    subject: Subject,
    /// Whether the rerun must trace every message.
    with_messages: bool,
    /// Start time of the request, if the finding is about one. A request that starts much earlier
    /// in a rerun does not match, since it is waiting for a different reason.
    requested_at: Option<Instant>,
    /// Earliest time at which a finding in the rerun counts as a match. It excludes any earlier
    /// violation that the original run had for the same property and subject.
    since: Instant,
    /// Time of the original finding.
    at: Instant,
    /// Latest time at which a finding in the rerun counts as a match.
    until: Instant,
}

impl FindingCriteria {
    /// Creates the criteria for recognising `finding` in a rerun. `signals` are the oracle signals
    /// of the original run.
    pub(crate) fn new<'a>(
        finding: &Finding,
        signals: impl Iterator<Item = &'a Signal>,
    ) -> FindingCriteria {
        let Finding { property, subject, at, .. } = *finding;
        // Start no earlier than the end of the previous violation with this property and subject.
        let mut since = at.saturating_sub(GRACE);
        for signal in signals.take_while(|signal| signal.event() < finding.event) {
            if let Signal::Cleared { at: cleared_at, .. } = signal
                && signal.property() == property
                && signal.subject() == subject
            {
                since = since.max(*cleared_at);
            }
        }
        // A finding about a contained error is synthetic, and its `property` is the mechanism's
        // name. It can be recognised by its grade: `Deviation`, although no oracle with that name
        // reports deviations.
        let is_mechanism = finding.grade == Severity::Deviation
            && oracles::find(property).is_none_or(|kind| kind.grade != Severity::Deviation);
        FindingCriteria {
            property,
            is_mechanism,
            subject,
            with_messages: false,
            requested_at: None,
            since,
            at,
            until: at + GRACE,
        }
    }

    /// Makes the rerun trace every message, if `wanted`.
    #[must_use]
    pub(crate) fn with_messages(self, wanted: bool) -> FindingCriteria {
        FindingCriteria { with_messages: wanted, ..self }
    }

    /// Sets the latest time at which a finding in the rerun counts as a match.
    #[must_use]
    pub(crate) fn until(self, until: Instant) -> FindingCriteria {
        FindingCriteria { until, ..self }
    }

    /// Returns the trace level that a rerun needs to detect the finding.
    fn trace_level(&self) -> TraceLevel {
        // A quorum's masking shows only in dropped messages, so it needs the full trace.
        if self.with_messages || self.property == QUORUM {
            TraceLevel::Everything
        } else {
            TraceLevel::Milestones
        }
    }

    /// Returns how closely a rerun's finding about the subject `other` matches the original
    /// finding. Epoch and log slot numbers are ignored, because they differ between runs.
    fn match_quality(&self, other: Subject) -> Reproduction {
        match (self.subject, other) {
            (Subject::Epoch(_), Subject::Epoch(_)) | (Subject::Slot(_), Subject::Slot(_)) => {
                Reproduction::Exactly
            }
            _ if self.subject == other => Reproduction::Exactly,
            _ => Reproduction::Alike,
        }
    }
}

/// The run that a rerun repeats, and the finding that it looks for.
pub(crate) struct RerunSetup<'a> {
    pub scenario: &'a Scenario,
    /// If given, this runs instead of the scenario's protocol.
    pub custom_protocol: Option<&'a CustomProtocol>,
    pub seed: u64,
    pub inputs: &'a [TimedInput],
    pub criteria: &'a FindingCriteria,
    /// Time at which the first fault was applied in the original run.
    pub first_fault_at: Instant,
    /// The end of the original run.
    pub end: Instant,
}

impl RerunSetup<'_> {
    /// Returns the inputs of the rerun that answers `question`.
    fn inputs_for(&self, question: &Question) -> Vec<TimedInput> {
        match question {
            Question::Without(omitted) | Question::Rest(omitted) => {
                pin_fault_targets::without(self.inputs, |fault| omitted.contains(&fault))
            }
            Question::AsWritten(omitted) => {
                pin_fault_targets::without(self.inputs, |fault| fault == *omitted)
            }
            Question::SwitchedOff(switch) => with_switch_off(self.inputs, switch),
            Question::Majority(fault) => {
                pin_fault_targets::widened(self.inputs, *fault, self.scenario.nodes)
            }
        }
    }
}

/// Turns `switch` off at the start. Removes every other input that toggles it, so that the
/// mechanism stays disabled for the whole rerun.
fn with_switch_off(inputs: &[TimedInput], switch: &'static str) -> Vec<TimedInput> {
    let turn_off = TimedInput { at: Instant::ZERO, input: Input::Set { switch, on: false } };
    let others = inputs.iter().filter(
        |timed| !matches!(timed.input, Input::Set { switch: toggled, .. } if toggled == switch),
    );
    std::iter::once(turn_off).chain(others.cloned()).collect()
}

/// An incremental rerun that answers one [`Question`].
#[derive(Clone, Debug)]
pub(crate) struct Retrial {
    pub run: IncrementalRun,
    observer: Observer,
}

impl Retrial {
    /// Prepares the rerun that answers `question`.
    ///
    /// A rerun that only checks whether the finding recurs stops shortly after the finding's
    /// original time. Other reruns, such as one with a mechanism disabled, continue to the end of
    /// the original run, because new failures may appear late.
    pub(crate) fn from_setup(setup: &RerunSetup<'_>, question: &Question) -> Retrial {
        let until = match question {
            Question::Without(_) | Question::AsWritten(_) => setup.criteria.until,
            Question::Rest(_) | Question::SwitchedOff(_) | Question::Majority(_) => setup.end,
        };
        let trial = Trial::with_protocol(
            setup.scenario,
            setup.custom_protocol,
            setup.seed,
            setup.inputs_for(question),
            setup.criteria.trace_level(),
        );
        let observer = Observer {
            criteria: setup.criteria.clone(),
            first_fault_at: setup.first_fault_at,
            slo: setup.scenario.bounds.on_time,
            request_starts: BTreeMap::new(),
            active: BTreeSet::new(),
            answer: Answer::default(),
        };
        Retrial { run: IncrementalRun::new(trial, until), observer }
    }

    /// Simulates about `events_max` more events. Returns the number simulated, and the result if
    /// the rerun has finished.
    pub(crate) fn work(&mut self, events_max: u64) -> (u64, Option<Answer>) {
        self.work_with_observer(events_max, |_, _| {})
    }

    /// Like [`Retrial::work`], but also passes each record and its signals to `watch`.
    pub(crate) fn work_with_observer(
        &mut self,
        events_max: u64,
        watch: impl FnMut(&Record, &[Signal]),
    ) -> (u64, Option<Answer>) {
        let Advance { simulated, is_done } = self.advance(events_max, self.run.until, watch);
        (simulated, is_done.then(|| self.conclude()))
    }

    /// Simulates up to `target`, with no event limit.
    pub(crate) fn play(&mut self, target: Instant) {
        self.advance(u64::MAX, target, |_, _| {});
    }

    fn advance(
        &mut self,
        events_max: u64,
        stop: Instant,
        mut watch: impl FnMut(&Record, &[Signal]),
    ) -> Advance {
        self.run.advance(events_max, stop, |record, signals| {
            watch(record, signals);
            self.observer.observe(record, signals);
        })
    }

    /// Returns a copy of the current state that continues with another random seed.
    #[must_use]
    pub(crate) fn other_future(&self, seed: u64) -> Retrial {
        let mut other = self.clone();
        other.run.trial.reseed(seed);
        other
    }

    /// Builds the result of the finished rerun.
    ///
    /// The rerun reproduces the original finding if the same violation is active at that finding's
    /// time, however early it began. Overdue requests count as failed, even if no oracle has
    /// reported them yet.
    fn conclude(&mut self) -> Answer {
        let mut answer = std::mem::take(&mut self.observer.answer);
        for pending in self.run.trial.oracles().truth().history().open() {
            let (client, serial) = pending.call;
            let deadline = pending.called_at + self.observer.slo;
            if deadline < self.run.until {
                answer.failed_at.push((Subject::Call(client, serial), deadline));
            }
        }
        if self.observer.active.contains(&self.observer.criteria.subject) {
            answer.reproduction = Reproduction::Exactly;
        }
        answer
    }
}

/// Builds the [`Answer`] from the records and oracle signals of a rerun.
#[derive(Clone, Debug)]
struct Observer {
    criteria: FindingCriteria,
    /// Time at which the first fault was applied in the original run.
    first_fault_at: Instant,
    /// The latency bound of a request.
    slo: Span,
    /// When each request started, keyed by (client, serial number).
    request_starts: BTreeMap<(Address, u32), Instant>,
    /// The subjects of the exact matches that are in effect at the time of the original finding.
    active: BTreeSet<Subject>,
    answer: Answer,
}

impl Observer {
    fn observe(&mut self, record: &Record, signals: &[Signal]) {
        match record.what {
            EventKind::Noted(ProtocolEvent::Contained { by: mechanism, .. }) => {
                *self.answer.containment_counts.entry(mechanism).or_default() += 1;
                self.match_containment(record, mechanism);
            }
            // Treat a message lost to a fault or a stopped recipient as an error that the quorum
            // masked.
            EventKind::Dropped { .. } if cites_interference(record) => {
                self.match_containment(record, QUORUM);
            }
            EventKind::Client(ClientReport::Called { call, .. }) => {
                self.request_starts.insert((call.client, call.serial), record.at);
            }
            _ => {}
        }

        for signal in signals {
            match signal {
                Signal::Raised(finding) => {
                    self.add_finding(finding, record.at);
                    self.match_finding(finding);
                }
                // A violation that ends by the time of the original finding is not active then.
                Signal::Cleared { property, subject, at, .. } => {
                    if *property == self.criteria.property && *at <= self.criteria.at {
                        self.active.remove(subject);
                    }
                }
            }
        }
    }

    /// If the original finding is that a mechanism contained an error, checks whether `mechanism`
    /// reproduces it at `record`.
    fn match_containment(&mut self, record: &Record, mechanism: &str) {
        let criteria = &self.criteria;
        if let Some(node) = record.who
            && criteria.is_mechanism
            && mechanism == criteria.property
            && (criteria.since..=criteria.until).contains(&record.at)
        {
            self.answer.reproduction =
                self.answer.reproduction.max(criteria.match_quality(Subject::Node(node)));
        }
    }

    /// Adds `finding`, which an oracle raised at `now`, to the errors and failures of the answer.
    fn add_finding(&mut self, finding: &Finding, now: Instant) {
        let Finding { property, subject, grade, at, .. } = *finding;
        if matches!(grade, Severity::Deviation | Severity::Breach) && now >= self.first_fault_at {
            self.answer.errors.insert((property, subject));
        }
        if matches!(grade, Severity::Failure | Severity::Breach | Severity::Stall) {
            self.answer.failures.insert((property, subject));
        }
        if grade == Severity::Failure {
            // A slow or unanswered request fails when it exceeds the latency bound.
            let since = self.request_start(subject).map_or(at, |start| at.min(start + self.slo));
            self.answer.failed_at.push((subject, since));
        }
    }

    /// Checks whether a finding of the rerun reproduces the original finding.
    fn match_finding(&mut self, finding: &Finding) {
        let criteria = &self.criteria;
        if finding.property != criteria.property || finding.at > criteria.until {
            return;
        }
        // A request that started much earlier than the original one waits for another reason.
        if let Some(original_start) = criteria.requested_at
            && let Some(start) = self.request_start(finding.subject)
            && start + GRACE < original_start
        {
            return;
        }

        let quality = criteria.match_quality(finding.subject);
        if finding.at <= criteria.at && quality == Reproduction::Exactly {
            self.active.insert(finding.subject);
        }
        // Ignore a finding before `criteria.since`, unless it is about the same request as the
        // original finding. That request may finish sooner in the rerun and still be too slow.
        let is_same_request = quality == Reproduction::Exactly
            && criteria.requested_at.is_some_and(|at| at < finding.at);
        if finding.at >= criteria.since || is_same_request {
            self.answer.reproduction = self.answer.reproduction.max(quality);
        }
    }

    /// If `subject` is a request, returns the time at which it started.
    fn request_start(&self, subject: Subject) -> Option<Instant> {
        let Subject::Call(client, serial) = subject else { return None };
        self.request_starts.get(&(client, serial)).copied()
    }
}
