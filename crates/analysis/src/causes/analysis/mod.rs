//! Root-cause analysis of one finding, in three phases. First, reruns that omit faults determine
//! which faults are causes. Second, comparison with a rerun without those causes identifies the
//! intermediate errors. Third, reruns with a fault-tolerance mechanism disabled confirm that it
//! contained an error.
//!
//! The work is incremental so that the UI stays responsive. The choice and order of reruns depend
//! only on earlier results, so the resulting chain does not depend on how the work is divided.
//!
//! Create a [`CauseAnalysis`], call `work` until its progress is complete, and then read `chain`. A
//! session discards old trace records, so `work` may first have to replay the original run.

pub(crate) mod blame_faults;
mod build_chain;
mod choose_reruns;
pub(crate) mod collect_evidence;
mod credit_mechanisms;
mod reported_causes;
mod same_failure_criteria;
mod unexplained_failures;

use std::collections::BTreeSet;

use blame_faults::Omission;
use collect_evidence::{Measurements, OriginalRun};
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::{CustomProtocol, Scenario, Session, Trial};
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{EventId, FaultId, Instant, TimedInput, TraceLevel};
use same_failure_criteria::FailureWindow;

use super::chain::Chain;
use super::conditions::Focus;
use super::containment::LOOK_AHEAD;
use super::counterfactual::incremental_run::{Advance, IncrementalRun};
use super::counterfactual::necessary_faults::Causes;
use super::counterfactual::rerun::{Answer, FindingCriteria, Question, Retrial};
use super::episodes::Episode;
use super::trace::index::{Memory, RegeneratedTrace, evidence};

/// Number of runs that an analysis expects besides one per candidate fault: the original run, and
/// the reruns with all faults, with no faults, and without the confirmed causes.
const FIXED_RUNS: u32 = 4;

/// Progress of an analysis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// Number of completed runs.
    pub done: u32,
    /// Estimated total number of simulation runs that the analysis needs.
    pub of: u32,
}

impl Progress {
    /// Returns whether the analysis has finished.
    pub const fn is_complete(self) -> bool {
        self.done == self.of
    }
}

/// What the reruns without the blamed faults measured.
#[derive(Clone, Debug)]
pub struct Reruns {
    pub harm: Harm,
    /// The period in which the harm was counted.
    #[cfg(any(test, feature = "testing"))]
    pub(crate) period: faultlab_protocols::oracles::client_harm::Period,
    /// The faults that the reruns included. Any others began too late to be causes.
    #[cfg(any(test, feature = "testing"))]
    pub(crate) included: BTreeSet<FaultId>,
    /// The amount of the harm in the rerun without each fault.
    pub(crate) without: SmallMap<FaultId, u64>,
    /// Whether the reruns could neither blame a fault nor rule all of them out.
    pub is_inconclusive: bool,
}

/// The purpose of a rerun, which also identifies its cached result.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum RerunPurpose {
    /// A rerun that omits some faults, to learn whether they are causes.
    Blame(Omission),
    /// A rerun that omits the faults found to be causes, to learn which abnormal conditions occur
    /// even without them.
    Baseline,
    /// A rerun that disables a mechanism, to learn whether it prevented failures.
    Containment(Question),
}

/// A rerun in progress.
#[derive(Debug)]
struct ActiveRerun {
    purpose: RerunPurpose,
    rerun: Retrial,
    measurements: Measurements,
}

/// What a finished rerun showed.
#[derive(Debug)]
struct RerunResult {
    answer: Answer,
    measurements: Measurements,
}

/// The conclusion so far about which faults caused the finding.
#[derive(Debug)]
enum Verdict {
    Undecided,
    /// Causes cannot be tested: an unchanged rerun does not reproduce the finding, or the rerun
    /// without faults has a far larger failure of its own.
    Untestable,
    Causes(Causes),
}

/// A replay in progress that regenerates the trace records that the session has discarded.
#[derive(Debug)]
struct TraceReplay {
    run: IncrementalRun,
    records: RegeneratedTrace,
    /// The harm and abnormal conditions measured during the second pass of the replay. `None`
    /// during the first pass, which determines the requests and nodes to measure.
    measurements: Option<Measurements>,
}

/// An incremental root-cause analysis of one finding.
#[derive(Debug)]
pub struct CauseAnalysis {
    scenario: Scenario,
    custom_protocol: Option<CustomProtocol>,
    /// The display names of the values that clients wrote.
    values: ValueNames,
    seed: u64,
    /// The run's timed commands, such as fault injections.
    inputs: Vec<TimedInput>,
    end: Instant,
    finding: Finding,
    /// The episode's failures and stalls, oldest first.
    failures: Vec<Finding>,
    /// The kind of harm, and the period, by which reruns are compared.
    failure_window: FailureWindow,
    /// The requests and nodes that the finding involves.
    focus: Focus,
    /// How to recognise the finding itself in a rerun.
    criteria: FindingCriteria,
    /// The faults that this analysis should focus on. If at least one of them proves to be a cause,
    /// the explanation omits all causes outside this set.
    preferred_faults: BTreeSet<FaultId>,
    /// Whether this is a follow-up analysis of failures that an earlier analysis left unexplained.
    /// A follow-up ignores failed requests when it measures slow or partial responses, because the
    /// earlier analysis explained those requests.
    is_follow_up: bool,
    trace_replay: Option<Box<TraceReplay>>,
    /// `None` until `trace_replay` has finished.
    original: Option<OriginalRun>,
    results: SmallMap<RerunPurpose, RerunResult>,
    running: Option<Box<ActiveRerun>>,
    verdict: Verdict,
    is_complete: bool,
}

impl CauseAnalysis {
    /// Starts an analysis of one finding.
    pub fn new(session: &Session, finding: &Finding) -> CauseAnalysis {
        CauseAnalysis::of_episode(session, finding, &[])
    }

    /// Starts an analysis of a fault whose effects a mechanism contained. Other faults that were
    /// active at the time are left out of the explanation.
    pub fn of_contained(session: &Session, episode: &Episode) -> CauseAnalysis {
        CauseAnalysis {
            preferred_faults: episode.faults.clone(),
            ..CauseAnalysis::new(session, &episode.finding)
        }
    }

    /// Starts an analysis of the failures that an earlier analysis left unexplained, as returned by
    /// `CauseAnalysis::rest`.
    pub fn of_rest(session: &Session, unexplained: &Episode) -> CauseAnalysis {
        let mut analysis =
            CauseAnalysis::of_episode(session, &unexplained.finding, &unexplained.also);
        analysis.is_follow_up = true;
        analysis
    }

    /// Starts an analysis of an episode (a group of related findings). `finding` represents the
    /// episode, and `also` holds its other findings.
    pub fn of_episode(session: &Session, finding: &Finding, also: &[Finding]) -> CauseAnalysis {
        let mut failures: Vec<Finding> = std::iter::once(finding)
            .chain(also)
            .filter(|finding| matches!(finding.grade, Severity::Failure | Severity::Stall))
            .cloned()
            .collect();
        failures.sort_by_key(|failure| failure.event);
        failures.dedup();

        let end = session.clock().max(finding.at);
        let failure_window = FailureWindow::new(session, finding, also, end);
        let mut analysis = CauseAnalysis {
            scenario: session.scenario().clone(),
            custom_protocol: session.custom_protocol().cloned(),
            values: ValueNames::of_run(session),
            seed: session.seed(),
            inputs: session.journal().to_vec(),
            end,
            finding: finding.clone(),
            failures,
            criteria: FindingCriteria::new(finding, session.signals()),
            failure_window,
            focus: Focus::of(&session.evidence(finding)),
            preferred_faults: BTreeSet::new(),
            is_follow_up: false,
            trace_replay: None,
            original: None,
            results: SmallMap::new(),
            running: None,
            verdict: Verdict::Undecided,
            is_complete: false,
        };

        // Read the session's trace if it is complete. Otherwise `work` regenerates it by a replay.
        let has_whole_trace = session.memory_begins() == EventId(0);
        if has_whole_trace {
            let measurements = Measurements::of_session(session, analysis.focus.clone());
            analysis.read_original(session, measurements);
        } else {
            let run = IncrementalRun::new(analysis.replay(), end.min(finding.at + LOOK_AHEAD));
            let records = RegeneratedTrace::default();
            analysis.trace_replay =
                Some(Box::new(TraceReplay { run, records, measurements: None }));
        }
        analysis
    }

    /// Simulates about `events_max` more events and returns the progress.
    pub fn work(&mut self, events_max: u64) -> Progress {
        let mut budget = events_max;
        while budget > 0 && !self.is_complete {
            let simulated = match self.trace_replay.take() {
                Some(replay) => self.advance_replay(replay, budget),
                None => self.advance_rerun(budget),
            };
            budget = budget.saturating_sub(simulated.max(1));
        }
        self.progress()
    }

    /// Runs the analysis to completion and returns the fault → error → failure chain.
    pub fn finish(&mut self) -> Chain {
        while !self.work(u64::MAX).is_complete() {}
        self.chain()
    }

    pub fn progress(&self) -> Progress {
        let reruns = self.results.len() as u32;
        // Reading the original run counts as one run.
        let done = if self.original.is_some() { reruns + 1 } else { reruns };
        if self.is_complete {
            return Progress { done, of: done };
        }
        let candidates =
            self.original.as_ref().map_or(1, |original| original.slice.proposals.len() as u32);
        Progress { done, of: (FIXED_RUNS + candidates).max(done + 1) }
    }

    /// Returns what the reruns so far have measured, or `None` if the finding harms no client.
    pub fn reruns(&self) -> Option<Reruns> {
        let original = self.original.as_ref()?;
        let harm = self.failure_window.harm?;
        let period = self.failure_window.period;

        let mut without = SmallMap::new();
        for cause in self.blamed_faults(original) {
            if let Some(result) = self.result_without([cause.fault].into()) {
                without.insert(cause.fault, result.measurements.harm.amount(harm, period));
            }
        }
        Some(Reruns {
            harm,
            #[cfg(any(test, feature = "testing"))]
            period,
            #[cfg(any(test, feature = "testing"))]
            included: original.faults_until(self.failure_window.cutoff),
            without,
            is_inconclusive: !matches!(self.verdict, Verdict::Causes(_)),
        })
    }

    /// Returns the result of the rerun that only omits `faults`, if it has finished.
    fn result_without(&self, faults: BTreeSet<FaultId>) -> Option<&RerunResult> {
        self.results.get(&RerunPurpose::Blame(Omission::Faults(faults)))
    }

    /// Advances the replay that regenerates discarded trace records, and returns the number of
    /// events simulated. The replay runs twice: first to collect the records around the finding,
    /// then to measure the harm to clients and the abnormal conditions.
    fn advance_replay(&mut self, mut replay: Box<TraceReplay>, events_max: u64) -> u64 {
        let TraceReplay { run, records, measurements } = &mut *replay;
        let Advance { simulated, is_done } =
            run.advance(events_max, self.end, |record, signals| match measurements {
                Some(measurements) => measurements.observe(record, signals),
                None => records.push(record),
            });

        // Continue this pass later, finish after the second pass, or go on from the first.
        if !is_done {
            self.trace_replay = Some(replay);
        } else if let Some(mut measurements) = replay.measurements.take() {
            let verdicts = replay.run.trial.oracles().verdicts(self.end);
            measurements.harm.finalize(self.end, &verdicts);
            self.read_original(&replay.records, measurements);
        } else {
            // Start the second pass.
            self.focus = Focus::of(&evidence(&replay.records, &self.finding));
            replay.measurements = Some(self.new_measurements(Some(self.focus.clone())));
            replay.run = IncrementalRun::new(self.replay(), self.end);
            self.trace_replay = Some(replay);
        }
        simulated
    }

    /// Starts the original run again, with a full trace.
    fn replay(&self) -> Trial {
        Trial::with_protocol(
            &self.scenario,
            self.custom_protocol.as_ref(),
            self.seed,
            self.inputs.clone(),
            TraceLevel::Everything,
        )
    }

    /// Collects the evidence from the original run, and fits the failure window to it.
    fn read_original(&mut self, trace: &dyn Memory, measurements: Measurements) {
        self.failure_window.narrow_to_harmed(&measurements.harm, self.end);
        // In a service graph, a few stray failures can begin the episode before its real cause.
        if self.scenario.services().is_some()
            && let Some(first_fault) = trace.applied_primitives().first()
        {
            self.failure_window.include_first_fault(&measurements.harm, first_fault.at);
        }
        let original =
            OriginalRun::read(trace, &self.scenario, &self.inputs, &self.finding, measurements);
        self.original = Some(original);
    }

    /// Advances the current rerun, starts the next one, or completes the analysis. Returns the
    /// number of events simulated.
    fn advance_rerun(&mut self, events_max: u64) -> u64 {
        if self.running.is_none() {
            self.running = self.start_next_rerun();
        }
        let Some(mut running) = self.running.take() else {
            self.is_complete = true;
            return 1;
        };

        let ActiveRerun { rerun, measurements, .. } = &mut *running;
        let (simulated, answer) = rerun.work_with_observer(events_max, |record, signals| {
            measurements.observe(record, signals);
        });
        let Some(answer) = answer else {
            self.running = Some(running);
            return simulated;
        };

        let ActiveRerun { purpose, rerun, mut measurements } = *running;
        let end = rerun.run.until;
        measurements.harm.finalize(end, &rerun.run.trial.oracles().verdicts(end));
        self.results.insert(purpose, RerunResult { answer, measurements });
        simulated
    }

    fn start_next_rerun(&mut self) -> Option<Box<ActiveRerun>> {
        let purpose = self.next_rerun()?;
        let rerun = self.prepare_rerun(self.original.as_ref()?, &purpose);
        // Only the baseline is searched for abnormal conditions.
        let focus = (purpose == RerunPurpose::Baseline).then(|| self.focus.clone());
        let measurements = self.new_measurements(focus);
        Some(Box::new(ActiveRerun { purpose, rerun, measurements }))
    }

    fn new_measurements(&self, focus: Option<Focus>) -> Measurements {
        Measurements::new(&self.scenario, self.custom_protocol.is_some(), focus)
    }
}
