//! Root-cause analysis of one finding, in three phases. First, reruns that omit faults determine
//! which faults are causes. Second, comparison with a rerun without those causes identifies the
//! intermediate errors. Third, reruns with a fault-tolerance mechanism disabled confirm that it
//! contained an error.
//!
//! The work is incremental so that the UI stays responsive. The choice and order of reruns depend
//! only on earlier results, so the resulting chain does not depend on how the work is divided.

pub(crate) mod blame_faults;
mod build_chain;
pub(crate) mod collect_evidence;
mod credit_mechanisms;
mod same_failure_criteria;

use std::collections::BTreeSet;

use blame_faults::{Omission, SHIFT_MAX};
use collect_evidence::{Measurements, OriginalRun};
use same_failure_criteria::FailureWindow;

use super::chain::Chain;
use super::conditions::Focus;
use super::containment::LOOK_AHEAD;
use super::counterfactual::incremental_run::IncrementalRun;
use super::counterfactual::leader_swap::LeaderSwap;
use super::counterfactual::necessary_faults::{self, Causes, Suspect, Unknown};
use super::counterfactual::pin_fault_targets;
use super::counterfactual::rerun::{Answer, FindingCriteria, Question, Retrial, Shows};
use super::episodes::Episode;
use super::trace::backward_slice::Strength;
use super::trace::index::{Memory, RegeneratedTrace, evidence};
use crate::lab::text::values::ValueNames;
use crate::lab::{CustomProtocol, Scenario, Session, Trial};
use crate::oracles::client_harm::Harm;
use crate::oracles::{Finding, Severity};
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::{EventId, FaultId, Instant, TimedInput, TraceLevel};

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
pub(crate) struct Reruns {
    pub harm: Harm,
    /// The period in which the harm was counted.
    #[cfg(test)]
    pub period: (Instant, Instant),
    /// The faults that the reruns included. Any others began too late to be causes.
    #[cfg(test)]
    pub included: BTreeSet<FaultId>,
    /// The amount of the harm in the rerun without each fault.
    pub without: SmallMap<FaultId, u64>,
    /// Whether the reruns could neither blame a fault nor rule all of them out.
    pub is_inconclusive: bool,
}

/// The purpose of a rerun, which also identifies its cached result.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum RerunPurpose {
    Blame(Omission),
    /// A rerun that omits the faults found to be causes, to learn which abnormal conditions occur
    /// even without them.
    Baseline,
    Containment(Question),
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
    values: ValueNames,
    seed: u64,
    inputs: Vec<TimedInput>,
    end: Instant,
    finding: Finding,
    failures: Vec<Finding>,
    failure_window: FailureWindow,
    focus: Focus,
    criteria: FindingCriteria,
    /// The faults that this analysis should focus on. If at least one of them proves to be a cause,
    /// the explanation omits all causes outside this set.
    preferred_faults: BTreeSet<FaultId>,
    /// Whether this is a follow-up analysis of failures that an earlier analysis left unexplained.
    /// A follow-up ignores failed requests when it measures slow or partial responses, because the
    /// earlier analysis explained those requests.
    is_follow_up: bool,
    trace_replay: Option<Box<TraceReplay>>,
    original: Option<OriginalRun>,
    results: SmallMap<RerunPurpose, (Answer, Measurements)>,
    running: Option<Box<(RerunPurpose, Retrial, Measurements)>>,
    verdict: Verdict,
    complete: bool,
}

impl CauseAnalysis {
    /// Starts an analysis of one finding.
    pub fn new(session: &Session, finding: &Finding) -> CauseAnalysis {
        CauseAnalysis::of_episode(session, finding, &[])
    }

    /// Starts an analysis of a fault whose effects a mechanism contained. Other faults that were
    /// active at the time are left out of the explanation.
    pub fn of_contained(session: &Session, held: &Episode) -> CauseAnalysis {
        CauseAnalysis {
            preferred_faults: held.faults.clone(),
            ..CauseAnalysis::new(session, &held.finding)
        }
    }

    /// Starts an analysis of the failures that an earlier analysis left unexplained, as returned by
    /// `CauseAnalysis::rest`.
    pub fn of_rest(session: &Session, rest: &Episode) -> CauseAnalysis {
        let mut analysis = CauseAnalysis::of_episode(session, &rest.finding, &rest.also);
        analysis.is_follow_up = true;
        analysis
    }

    /// Starts an analysis of an episode (a group of related findings). `finding` represents the
    /// episode, and `also` holds its other findings.
    pub fn of_episode(session: &Session, finding: &Finding, also: &[Finding]) -> CauseAnalysis {
        let all = || std::iter::once(finding).chain(also);
        let is_failure = |f: &&Finding| matches!(f.grade, Severity::Failure | Severity::Stall);
        let mut failures: Vec<Finding> = all().filter(is_failure).cloned().collect();
        failures.order_by_key(|failure| failure.event);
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
            complete: false,
        };
        if session.memory_begins() == EventId(0) {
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

    fn read_original(&mut self, memory: &dyn Memory, measurements: Measurements) {
        self.failure_window.narrow_to_harmed(&measurements.harm, self.end);
        if self.scenario.services().is_some() {
            let first_fault = memory.pulled().first().map(|it| it.at);
            self.failure_window.include_first_fault(&measurements.harm, first_fault);
        }
        let run = (&self.scenario, &self.inputs[..]);
        self.original = Some(OriginalRun::read(memory, run, &self.finding, measurements));
    }

    fn replay(&self) -> Trial {
        let (custom, keep) = (self.custom_protocol.as_ref(), TraceLevel::Everything);
        Trial::with_protocol(&self.scenario, custom, self.seed, self.inputs.clone(), keep)
    }

    fn new_measurements(&self, with_conditions: bool) -> Measurements {
        let focus = with_conditions.then(|| self.focus.clone());
        Measurements::new(&self.scenario, self.custom_protocol.is_some(), focus)
    }

    /// Simulates about `events_max` more events and returns the progress.
    pub fn work(&mut self, events_max: u64) -> Progress {
        let mut left = events_max;
        while left > 0 && !self.complete {
            let spent = match self.trace_replay.take() {
                Some(recall) => self.advance_replay(recall, left),
                None => self.advance_rerun(left),
            };
            left = left.saturating_sub(spent.max(1));
        }
        self.progress()
    }

    /// Runs the analysis to completion and returns the fault → error → failure chain.
    pub fn finish(&mut self) -> Chain {
        while !self.work(u64::MAX).is_complete() {}
        self.chain()
    }

    pub fn progress(&self) -> Progress {
        let done = self.results.len() as u32 + u32::from(self.original.is_some());
        // Estimate the total number of runs: the original run, one rerun per candidate fault, and
        // three more reruns (with all faults, with no faults, and without the confirmed causes).
        let planned =
            self.original.as_ref().map_or(5, |original| 4 + original.slice.proposals.len() as u32);
        Progress { done, of: if self.complete { done } else { planned.max(done + 1) } }
    }

    /// Returns how closely an unchanged rerun reproduces the finding, or `None` if that rerun has
    /// not finished.
    pub fn shows_again(&self) -> Option<Shows> {
        let unchanged = RerunPurpose::Blame(Omission::Faults(BTreeSet::new()));
        self.results.get(&unchanged).map(|(answer, _)| answer.shows)
    }

    /// Returns what the reruns so far have measured, or `None` if the finding harms no client.
    pub(crate) fn reruns(&self) -> Option<Reruns> {
        let (original, FailureWindow { harm, window, .. }) =
            (self.original.as_ref()?, self.failure_window);
        let harm = harm?;
        let without = self.blamed_faults(original).into_iter().filter_map(|named| {
            let rerun = RerunPurpose::Blame(Omission::Faults([named.fault].into()));
            Some((named.fault, self.results.get(&rerun)?.1.harm.amount(harm, window)))
        });
        Some(Reruns {
            harm,
            #[cfg(test)]
            period: window,
            #[cfg(test)]
            included: original.faults_until(self.failure_window.cutoff),
            without: without.collect(),
            is_inconclusive: !matches!(self.verdict, Verdict::Causes(_)),
        })
    }

    /// Advances the replay that regenerates discarded trace records, and returns the number of
    /// events simulated. The replay runs twice: first to collect the records around the finding,
    /// then to measure the harm to clients and the abnormal conditions.
    fn advance_replay(&mut self, mut recall: Box<TraceReplay>, events_max: u64) -> u64 {
        let TraceReplay { run, records, measurements } = &mut *recall;
        let (spent, is_done) =
            run.advance(events_max, self.end, |record, signals| match measurements {
                Some(measurements) => measurements.observe(record, signals),
                None => records.push(record),
            });
        match recall.measurements.take_if(|_| is_done) {
            Some(mut measurements) => {
                measurements
                    .harm
                    .finalize(self.end, &recall.run.trial.oracles().verdicts(self.end));
                self.read_original(&recall.records, measurements);
                return spent;
            }
            None if is_done => {
                self.focus = Focus::of(&evidence(&recall.records, &self.finding));
                recall.measurements = Some(self.new_measurements(true));
                recall.run = IncrementalRun::new(self.replay(), self.end);
            }
            None => {}
        }
        self.trace_replay = Some(recall);
        spent
    }

    /// Advances the current rerun, starts the next one, or completes the analysis.
    fn advance_rerun(&mut self, events_max: u64) -> u64 {
        let running = self.running.take().or_else(|| {
            let rerun = self.next_rerun()?;
            let (retrial, measurements) =
                (self.start_rerun(&rerun)?, self.new_measurements(rerun == RerunPurpose::Baseline));
            Some(Box::new((rerun, retrial, measurements)))
        });
        let Some(mut running) = running else {
            self.complete = true;
            return 1;
        };
        let (_, retrial, measurements) = &mut *running;
        let (spent, answer) =
            retrial.work_with_observer(events_max, |it, signals| measurements.observe(it, signals));
        if let Some(answer) = answer {
            let (rerun, Retrial { run, .. }, mut measurements) = *running;
            measurements.harm.finalize(run.until, &run.trial.oracles().verdicts(run.until));
            self.results.insert(rerun, (answer, measurements));
        } else {
            self.running = Some(running);
        }
        spent
    }

    fn start_rerun(&self, rerun: &RerunPurpose) -> Option<Retrial> {
        let original = self.original.as_ref()?;
        // Omit faults that began after the failure: they cannot have caused it, but could cause a
        // similar failure in the rerun.
        let in_time = original.faults_until(self.failure_window.cutoff);
        let timely =
            |journal| pin_fault_targets::without(journal, |fault| !in_time.contains(&fault));
        let (journal, question) = match rerun {
            RerunPurpose::Blame(Omission::Faults(omitted)) => {
                (timely(&original.pinned_inputs), Question::Without(omitted.clone()))
            }
            RerunPurpose::Blame(Omission::Retargeted(omitted)) => {
                (timely(&self.inputs), Question::AsWritten(*omitted))
            }
            RerunPurpose::Blame(Omission::Reseeded(omitted, _)) => {
                (timely(&original.pinned_inputs), Question::Without([*omitted].into()))
            }
            RerunPurpose::Blame(Omission::Swapped(omitted, swap)) => {
                (swap.apply(timely(&original.pinned_inputs)), Question::Without([*omitted].into()))
            }
            RerunPurpose::Baseline => {
                let causes = self.blamed_faults(original).into_iter().map(|named| named.fault);
                (timely(&original.pinned_inputs), Question::Without(causes.collect()))
            }
            RerunPurpose::Containment(question) => {
                (original.pinned_inputs.clone(), question.clone())
            }
        };
        let begun = original.onsets.values().map(|(at, _)| *at).min().unwrap_or_default();
        let run = (&self.scenario, self.custom_protocol.as_ref(), self.seed);
        let sought = self
            .criteria
            .clone()
            .until(self.failure_window.until)
            .with_messages(*rerun == RerunPurpose::Baseline);
        let mut retrial =
            Retrial::with_protocol(run, &journal, (&sought, begun, self.end), &question);
        if let RerunPurpose::Blame(Omission::Reseeded(omitted, seed)) = rerun {
            retrial.run.reseed = original.onsets.get(omitted).map(|(at, _)| (*at, *seed));
        }
        if let RerunPurpose::Blame(Omission::Swapped(_, swap)) = rerun {
            retrial.run.reseed = swap.reseed();
        }
        if let RerunPurpose::Blame(omission) = rerun {
            retrial.run.until = retrial.run.until.max(self.window_of(omission).1);
        }
        Some(retrial)
    }

    /// Returns the period in which a rerun's harm counts. The reruns that check for a coincidence look
    /// beyond a violation that has only just happened, because a short delay is no cure.
    fn window_of(&self, omission: &Omission) -> (Instant, Instant) {
        let FailureWindow { harm, window: (since, until), cutoff, .. } = self.failure_window;
        let looks_ahead =
            harm.is_some_and(Harm::is_unsafe) && !matches!(omission, Omission::Faults(_));
        (since, if looks_ahead { until.max(cutoff + SHIFT_MAX) } else { until })
    }

    /// Lists the reruns without `fault` in which the other faults hit the same roles as in the run.
    fn retargeted(&self, original: &OriginalRun, fault: FaultId) -> Vec<Omission> {
        let rerun = self.results.get(&RerunPurpose::Blame(Omission::Faults([fault].into())));
        let in_time = original.faults_until(self.failure_window.cutoff);
        let journal =
            pin_fault_targets::without(&original.pinned_inputs, |it| !in_time.contains(&it));
        let swaps = rerun.into_iter().flat_map(|(_, rerun)| {
            let leaders = [&original.measurements.leaders, &rerun.leaders];
            LeaderSwap::all(&journal, fault, leaders, self.failure_window.until)
        });
        swaps.map(|it| Omission::Swapped(fault, it)).chain([Omission::Retargeted(fault)]).collect()
    }

    /// Returns the next rerun needed, or `None` if there are no more.
    fn next_rerun(&mut self) -> Option<RerunPurpose> {
        if matches!(self.verdict, Verdict::Undecided) {
            self.verdict = match self.decide_causes(self.original.as_ref()?) {
                Ok(causes) => causes.map_or(Verdict::Untestable, Verdict::Causes),
                Err(omission) => return Some(RerunPurpose::Blame(omission)),
            };
        }
        let original = self.original.as_ref()?;
        let baseline = (!self.blamed_faults(original).is_empty()).then_some(RerunPurpose::Baseline);
        let tests = self
            .credited_mechanisms(original)
            .into_iter()
            .filter_map(|stopped| stopped.confirming_rerun());
        let mut wanted = baseline.into_iter().chain(tests.map(RerunPurpose::Containment));
        wanted.find(|rerun| !self.results.contains_key(rerun))
    }

    fn decide_causes(&self, original: &OriginalRun) -> Result<Option<Causes>, Omission> {
        let result = |omission: &Omission| self.results.get(&RerunPurpose::Blame(omission.clone()));
        let all = original.faults_until(self.failure_window.cutoff);
        let proposals = original.slice.proposals.iter().filter(|it| all.contains(&it.fault));
        if let Some(harm) = self.failure_window.harm {
            let size = |it: &Omission| {
                let (log, window) = (&result(it)?.1.harm, self.window_of(it));
                let run = &original.measurements.harm;
                let (own, slow) = (run.amount(harm, window), run.amount(Harm::Slow, window));
                let is_failed = matches!(harm, Harm::Failed | Harm::Unanswered);
                if is_failed
                    && matches!(it, Omission::Swapped(..))
                    && blame_faults::is_tail(own, slow)
                {
                    return Some(
                        log.amount(harm, window)
                            .max((own * log.amount(Harm::Slow, window) + slow / 2) / slow.max(1)),
                    );
                }
                let is_lesser = self.is_follow_up && matches!(harm, Harm::Partial | Harm::Slow);
                Some(
                    log.amount(harm, window)
                        - if is_lesser { log.amount(Harm::Failed, window) } else { 0 },
                )
            };
            return blame_faults::find_causes(
                &proposals.map(|it| it.fault).collect::<Vec<_>>(),
                &all,
                &size,
                &|fault| self.retargeted(original, fault),
            );
        }
        let proposed: Vec<Suspect> = proposals.rev().map(|it| (it.fault, it.strength)).collect();
        self.decide_causes_of_error(original, &proposed, &all)
    }

    /// An internal error has no client-visible harm to compare, so this checks whether each rerun
    /// reproduces it.
    fn decide_causes_of_error(
        &self,
        original: &OriginalRun,
        proposed: &[Suspect],
        all: &BTreeSet<FaultId>,
    ) -> Result<Option<Causes>, Omission> {
        let result = |omission: &Omission| self.results.get(&RerunPurpose::Blame(omission.clone()));
        let shows = |omitted: &BTreeSet<FaultId>| {
            let answer = result(&Omission::Faults(omitted.clone()));
            answer.map(|(answer, _)| answer.shows).ok_or_else(|| Unknown(omitted.clone()))
        };
        let decide = |suspects: &[Suspect]| {
            necessary_faults::decide(suspects, shows).map_err(|it| Omission::Faults(it.0))
        };
        let decided = match decide(proposed)? {
            // Reruns ruled out every fault that the trace points to, so test the most recent faults
            // instead. The trace can miss a cause: if two partitions cut the same link, it may
            // blame only one of them.
            Some(causes) if causes.is_empty() && all.len() > proposed.len() => {
                let recent = all.iter().rev().take(blame_faults::SUSPECTS_MAX);
                decide(&recent.map(|fault| (*fault, Strength::Strong)).collect::<Vec<_>>())?
            }
            decided => decided,
        };
        let Some(mut causes) = decided else { return Ok(None) };
        // An error that comes back once the other faults follow the leader does not need this one.
        for fault in causes.clone().into_keys() {
            for omission in self.retargeted(original, fault) {
                if causes.len() > 1
                    && shows(&[fault].into()) == Ok(Shows::Nothing)
                    && result(&omission).ok_or(omission)?.0.shows != Shows::Nothing
                {
                    causes.remove(&fault);
                }
            }
        }
        Ok(Some(causes))
    }
}
