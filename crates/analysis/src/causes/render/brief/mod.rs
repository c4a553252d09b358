//! The short explanation: at most six sentences, without timestamps or request ids. Its only
//! numbers are durations, rates and the number of harmed requests.
//!
//! It opens with the faults and closes with the failure. The errors in between get the sentences
//! that are left.
//!
//! ```text
//! Why did requests fail?
//!   FAULT        n1, n2 and n3 crash (F1).
//!   ERROR      ► No node can reach a quorum, because n1, n2 and n3 are down.
//!                The cluster has no leader.
//!   FAILURE      386 requests fail.
//! ```
//!
//! The caller passes each *step* (a group of abnormal conditions of one kind) to
//! `BriefWriter::add`, and then calls `finish`. The `candidates` module chooses which steps get a
//! sentence.
//!
//! At most one line is marked as *deciding* (`►`): the step at which the system stopped tolerating
//! the fault. If a protocol rule that is off let the failure happen, a line about that rule is
//! marked instead.

mod aftermath;
mod disabled_rule;

use std::collections::BTreeSet;

use aftermath::aftermath_line;
use disabled_rule::BrokenRule;
use faultlab_lab::assessment::Assessment;
use faultlab_lab::session::request_log::Status;
use faultlab_lab::session::scenario_variant::as_written;
use faultlab_lab::text::fault_sequence::{self, FaultSequence};
use faultlab_lab::text::findings::{self, FailureText};
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::text::{fault_descriptions, statements};
use faultlab_lab::trace_queries::excerpt::is_message;
use faultlab_lab::{Names, Session};
use faultlab_protocols::oracles::client_harm::{Harm, Period};
use faultlab_protocols::oracles::{Finding, Severity, Subject, finding_facts};
use faultlab_protocols::protocols::common::quorum_and_timeout_summary::QuorumRule;
use faultlab_sim::{EventId, FaultId, Instant, Span};

use super::candidates::{Candidate, Candidates, Selection};
use super::conditions::{Narrator, is_reaction};
use super::exhibit::Exhibit;
use super::sharing::Sharing;
use super::{missing_defence, outage};
use crate::causes::conditions::ConditionDetector;
use crate::causes::conditions::aftermath::Aftermath;
use crate::causes::conditions::condition_kind::{ConditionKind as K, Importance};
use crate::causes::conditions::exposure::HarmedRequest;
use crate::causes::conditions::request_fates::AttemptOutcome;
use crate::causes::conditions::step::Step;
use crate::causes::conditions::throughput::Throughput;
use crate::causes::{Chain, Reruns};

const SENTENCES_MAX: usize = 6;

/// The ranks that come before and after those of all other errors of the same importance.
const FIRST_RANK: usize = 0;
const LAST_RANK: usize = usize::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    Fault,
    Error,
    Failure,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    pub stage: Stage,
    pub text: String,
    pub at: Instant,
    /// What to draw as the evidence for the text.
    pub exhibit: Exhibit,
    /// Whether this is the step at which the system stopped tolerating the fault.
    pub is_deciding: bool,
    /// Whether the line is among the errors, but describes the protocol working as designed.
    pub is_reaction: bool,
}

impl Line {
    pub(super) fn new(stage: Stage, text: String, at: Instant, exhibit: Exhibit) -> Line {
        Line { stage, text, at, exhibit, is_deciding: false, is_reaction: false }
    }
}

#[derive(Clone, Debug)]
pub struct Brief {
    /// The question that the explanation answers.
    pub question: String,
    /// In causal order.
    pub lines: Vec<Line>,
    /// The records that prove a single violation. Empty for an outage.
    pub witnesses: Vec<EventId>,
    pub values: ValueNames,
    /// A sentence on whether reruns confirmed the faults as causes.
    pub confirmation: String,
    pub reruns: Option<Reruns>,
}

/// How many requests an outage harmed, and how.
#[derive(Clone, Copy)]
pub(crate) struct OutageSize {
    pub harm: Harm,
    pub requests: u64,
}

/// How strongly an error claims a sentence.
struct Priority {
    importance: Importance,
    /// Orders errors of equal importance, lowest first.
    rank: usize,
}

impl Priority {
    /// Returns the step's own priority, adjusted for the short explanation. `reason` says why the
    /// step is harmful.
    fn of(step: &Step<'_>, reason: Option<&str>) -> Priority {
        let kind = step.kind();
        // A step that gives no cause comes last. The others leave `FIRST_RANK` free for a clock.
        let rank =
            if is_attempts_without_cause(kind) { LAST_RANK } else { FIRST_RANK + 1 + step.rank };
        match kind {
            // Without a reason, these only repeat the failure.
            K::Attempts(_) | K::BadRead { .. } if reason.is_none() => {
                Priority { importance: Importance::Supporting, rank }
            }
            // The reason says that the protocol relies on this clock.
            K::ClockJump(_) | K::ClockDrift(_) if reason.is_some() && step.is_essential => {
                Priority { importance: Importance::Deciding, rank: FIRST_RANK }
            }
            _ => Priority { importance: step.importance, rank },
        }
    }
}

/// Collects the steps of an explanation, and then writes a [`Brief`].
pub(crate) struct BriefWriter<'a> {
    session: &'a Session,
    narrator: Narrator,
    values: ValueNames,
    throughput: Option<&'a Throughput>,
    /// The requests that the failure consists of. Empty unless it is an outage.
    harmed: Vec<HarmedRequest>,
    errors: Candidates,
}

impl<'a> BriefWriter<'a> {
    pub(crate) fn new(
        session: &'a Session,
        detector: Option<&'a ConditionDetector>,
        harmed: Vec<HarmedRequest>,
    ) -> Self {
        let is_custom = session.custom_protocol().is_some();
        let mut values = ValueNames::of_run(session);
        if let Some(detector) = detector {
            values = values.with_writes_of(&detector.values);
        }
        let narrator = Narrator::new(&as_written(session), is_custom, values.clone());
        let throughput = detector.map(|detector| &detector.throughput);
        BriefWriter { session, narrator, values, throughput, harmed, errors: Candidates::default() }
    }

    /// Offers a step for the explanation. `error` is its form in the full report.
    pub(crate) fn add(&mut self, step: &Step<'_>, error: &Finding) {
        // Nothing shows that an aside led to the failure.
        if step.is_aside {
            return;
        }
        let condition = step.main();
        // A further sentence on why the step is harmful, such as "Retries are off".
        let reason = self
            .narrator
            .protocol_rule(&condition.fact)
            .or_else(|| missing_defence::sentence(self.session, condition));
        if self.adds_nothing(step, reason.as_deref()) {
            return;
        }

        let Priority { importance, rank } = Priority::of(step, reason.as_deref());
        // Always show failed attempts that come with a reason, such as "Retries are off". The user
        // would otherwise expect a retry to save the request.
        let explains_no_retry = matches!(step.kind(), K::Attempts(_)) && reason.is_some();
        let line = self.error_line(step, error);
        self.errors.push(Candidate {
            line,
            fact: condition.fact.clone(),
            importance,
            rank,
            rule: reason,
            faults: step.faults.clone(),
            is_on_path: step.is_on_path,
            is_essential: step.is_essential || explains_no_retry,
        });
    }

    /// Returns whether a step only repeats the fault or the failure. `reason` says why the step is
    /// harmful.
    fn adds_nothing(&self, step: &Step<'_>, reason: Option<&str>) -> bool {
        let fact = &step.main().fact;
        match fact.kind {
            K::FailedWriteRead => true,
            // The bare name of a protocol's event, such as a state transfer, explains nothing.
            K::OtherEvent(numbers) => {
                self.session.scenario().services().is_none()
                    && fault_descriptions::remark("", fact.label, numbers).is_none()
            }
            K::ClockJump(_) | K::ClockDrift(_) => reason.is_none() && !step.is_essential,
            _ => false,
        }
    }

    fn error_line(&self, step: &Step<'_>, error: &Finding) -> Line {
        let condition = step.main();
        let text = match condition.finding() {
            Some(finding) => {
                let statement =
                    findings::failure_text(self.session, finding, &self.values).statement;
                self.narrator.extend_to_all(step, statement)
            }
            None => self.narrator.sentence(step),
        };
        let exhibit = Exhibit::of_retry(self.session, condition)
            .unwrap_or_else(|| Exhibit::of(step, &self.harmed, self.throughput));
        Line { is_reaction: is_reaction(error), ..Line::new(Stage::Error, text, error.at, exhibit) }
    }

    /// Writes the explanation of `chain`.
    pub(crate) fn finish(
        mut self,
        chain: &Chain,
        outage_size: Option<OutageSize>,
        reruns: Option<Reruns>,
    ) -> Brief {
        let session = self.session;
        let finding = &chain.finding;
        let are_aborted = self.are_all_aborted();
        let failure_text = match outage_size {
            Some(size) if size.requests > 0 => outage::describe(session, size, are_aborted),
            _ if chain.explains_pending_request() => statements::of_pending(finding),
            _ => findings::failure_text(session, finding, &self.values),
        };
        let broken_rule = self.broken_rule(finding);
        let aftermath = self.aftermath(chain, reruns.as_ref());

        self.remove_covered_errors(broken_rule.as_ref(), are_aborted);
        self.adjust_errors(chain, outage_size, aftermath.is_some());

        let mut lines = Vec::new();
        if let Some(rule) = &broken_rule {
            lines.push(rule.setting.clone());
        }
        lines.extend(self.fault_line(chain));
        let closing = self.closing_lines(chain, aftermath, &failure_text);
        let sentences_max = sentences_for_errors(&lines, &closing, broken_rule.as_ref());
        lines.extend(self.error_lines(chain, sentences_max, broken_rule));
        lines.extend(closing);

        // Turn each clause into a sentence. One that begins with a node's name keeps its case.
        let names = Names::of(session.scenario());
        for line in &mut lines {
            line.text = names.sentence(&line.text);
        }

        // A second count of requests would compete with the failure's own. So quote the reruns'
        // counts only if they are all zero, as in "Without F1, no request fails in this period".
        let harmless_reruns =
            reruns.as_ref().filter(|reruns| reruns.without.values().all(|count| *count == 0));
        Brief {
            question: failure_text.question,
            lines,
            witnesses: if self.is_outage() { Vec::new() } else { finding.evidence.clone() },
            values: self.values,
            confirmation: chain.confirmation_sentence(session, harmless_reruns),
            reruns,
        }
    }

    fn is_outage(&self) -> bool {
        !self.harmed.is_empty()
    }

    /// Returns whether every harmed request is a write whose transaction was aborted.
    fn are_all_aborted(&self) -> bool {
        let quorum_rule = self.session.scenario().built_in_characteristics().quorum_rule;
        if !matches!(quorum_rule, QuorumRule::Unanimous) || !self.is_outage() {
            return false;
        }
        let log = self.session.requests();
        let aborted_periods: BTreeSet<_> = log
            .newest(self.session.next_record())
            .filter(|request| request.status == Status::Rejected && request.is_write)
            .map(|request| Period { start: request.began(), end: request.at })
            .collect();
        self.harmed.iter().all(|request| aborted_periods.contains(&request.period))
    }

    /// Describes all of the blamed faults in one line.
    fn fault_line(&self, chain: &Chain) -> Option<Line> {
        let session = self.session;
        let first = chain.faults.first()?;
        let failure_end = self.failure_end(&chain.finding);
        let FaultSequence { start: at, text } =
            fault_sequence::sequence(session, &blamed_faults(chain), failure_end)?;

        let activation = session.activation_of(first.fault).unwrap_or(first.first_effect);
        let exhibit = if self.is_outage() {
            Exhibit::FailureChart
        } else if session.record(activation).is_some_and(is_message) {
            Exhibit::Sample(activation)
        } else {
            Exhibit::event(activation)
        };
        Some(Line::new(Stage::Fault, text, at, exhibit))
    }

    /// Returns when the failure ended. A fault's duration is stated only if it ended before then.
    fn failure_end(&self, finding: &Finding) -> Instant {
        // Add a second, because an outage that ends with its fault can harm its last request a
        // little before the fault ends.
        if let Some(last_request) = self.harmed.last() {
            return last_request.period.end + Span::secs(1);
        }
        let is_active = || self.session.oracles().is_active(finding.property, finding.subject);
        let is_still_stalled = finding.grade == Severity::Stall && is_active();
        if is_still_stalled { self.session.clock() } else { finding.at }
    }

    /// Writes the lines after the errors. They say whether the explanation has a *gap* (no known
    /// error leads from the faults to the failure), whether the failure outlasts its faults, and
    /// what the failure is.
    fn closing_lines(
        &self,
        chain: &Chain,
        aftermath: Option<Aftermath>,
        failure_text: &FailureText,
    ) -> Vec<Line> {
        let session = self.session;
        let finding = &chain.finding;
        let mut lines = Vec::new();
        if chain.has_gap(session) {
            let text = "the analysis cannot tell how this leads to the failure".to_owned();
            lines.push(Line::new(Stage::Error, text, finding.at, Exhibit::FailureChart));
        }
        if let Some(aftermath) = aftermath {
            lines.push(aftermath_line(session, aftermath, chain));
        }

        let exhibit = if self.is_outage() {
            Exhibit::FailureChart
        } else {
            Exhibit::event(proving_record(session, finding))
        };
        let is_failure = matches!(finding.grade, Severity::Failure | Severity::Stall)
            && !Assessment::of(session).is_error(finding);
        let stage = if is_failure { Stage::Failure } else { Stage::Error };
        lines.push(Line::new(stage, failure_text.statement.clone(), finding.at, exhibit.clone()));

        if let Some(sequel) = &failure_text.sequel {
            let stage = if sequel.is_seen_by_clients { Stage::Failure } else { Stage::Error };
            lines.push(Line::new(stage, sequel.text.clone(), finding.at, exhibit));
        }
        lines
    }

    /// Removes the errors that the line on a rule's breach, or on aborted requests, already covers.
    fn remove_covered_errors(&mut self, broken_rule: Option<&BrokenRule>, are_all_aborted: bool) {
        if let Some(BrokenRule { breach: Some(breach), .. }) = broken_rule {
            self.errors.remove_copies_of(breach);
        }
        if are_all_aborted {
            self.errors.remove_attempts();
        }
    }

    /// Ranks the errors against each other, now that all of them are known.
    fn adjust_errors(
        &mut self,
        chain: &Chain,
        outage_size: Option<OutageSize>,
        outlasts_fault: bool,
    ) {
        self.errors.demote_redundant(&self.narrator, outlasts_fault);
        // A commit or an abort is an error only if it contradicts another.
        if !chain.finding.is_safety() {
            self.errors.mark_outcomes_as_reactions();
        }
        if let Some(size) = outage_size
            && let Some(sharing) = Sharing::of(self.session, &self.harmed, &blamed_faults(chain))
        {
            self.errors.add_sharing(&sharing, size.harm);
        }
    }

    /// Writes at most `sentences_max` sentences on the errors, and adds the step that broke a rule.
    fn error_lines(
        &self,
        chain: &Chain,
        sentences_max: usize,
        broken_rule: Option<BrokenRule>,
    ) -> Vec<Line> {
        let selection = self.errors.select(sentences_max, &self.faults_to_explain(chain));

        // If a rule is off, the line about that rule is the deciding one, so mark no other.
        let marks_deciding = broken_rule.is_none() && !self.may_lack_deciding(chain, &selection);
        let mut lines = selection.lines(marks_deciding);
        if sentences_max > 0 {
            lines.extend(selection.unexplained_line(chain.finding.at));
        }

        if let Some(breach) = broken_rule.and_then(|rule| rule.breach) {
            lines.insert(lines.partition_point(|line| line.at <= breach.at), breach);
        }
        lines
    }

    /// Returns the faults that the errors must account for. Each must either have its effect
    /// shown, or be named as unexplained.
    fn faults_to_explain(&self, chain: &Chain) -> Vec<FaultId> {
        // A gap has its own closing line, which says that the explanation is incomplete.
        if chain.has_gap(self.session) || chain.harm_done().is_none() {
            return Vec::new();
        }
        let mut faults = blamed_faults(chain);
        // The sentence of a scripted fault already says which message or node it acts on.
        faults.retain(|fault| !self.session.is_scripted(*fault));
        faults
    }

    /// Returns whether the deciding step may be missing from `selection`. That is so if the chain
    /// has a gap, or if a single violation has a fault that no line explains.
    fn may_lack_deciding(&self, chain: &Chain, selection: &Selection<'_>) -> bool {
        let is_unexplained_violation = !self.is_outage() && !selection.unexplained.is_empty();
        chain.has_gap(self.session) || is_unexplained_violation
    }
}

/// Returns how many sentences are left for the errors, once every other line has one.
fn sentences_for_errors(
    opening: &[Line],
    closing: &[Line],
    broken_rule: Option<&BrokenRule>,
) -> usize {
    let mut reserved = opening.len() + closing.len();
    if closing.iter().all(|line| line.stage != Stage::Failure) {
        // The screen adds a line on the clients if nothing has failed.
        reserved += 1;
    }
    if broken_rule.is_some_and(|rule| rule.breach.is_some()) {
        reserved += 1;
    }
    SENTENCES_MAX.saturating_sub(reserved)
}

fn blamed_faults(chain: &Chain) -> Vec<FaultId> {
    chain.faults.iter().map(|cause| cause.fault).collect()
}

/// Returns whether a condition says what became of the clients' attempts, but not why.
fn is_attempts_without_cause(kind: &K) -> bool {
    let K::Attempts(outcomes) = kind else { return false };
    let (first, _) = &outcomes[0];
    !first.has_reason() && !matches!(first, AttemptOutcome::Failed(_))
}

/// Returns the record that shows a finding. That is normally the record at which it was raised. But
/// an oracle notices a missed deadline only at the next record, which may be about another request.
/// In that case, returns the last record of the finding's evidence.
fn proving_record(session: &Session, finding: &Finding) -> EventId {
    let Subject::Call(client, serial) = finding.subject else { return finding.event };
    let request_of_record = session.record(finding.event).and_then(finding_facts::request);
    let is_of_other_request = request_of_record.is_some_and(|request| request != (client, serial));
    if is_of_other_request && !finding.evidence.contains(&finding.event) {
        return finding.evidence.iter().copied().max().unwrap_or(finding.event);
    }
    finding.event
}
