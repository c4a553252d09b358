//! The short explanation: at most six sentences, without timestamps or request ids. Its only numbers
//! are durations, rates and the number of harmed requests.

use std::collections::BTreeSet;

use super::conditions::{Narrator, is_reaction};
use super::exhibit::Exhibit;
use super::sharing::Sharing;
use crate::causes::conditions::ConditionDetector;
use crate::causes::conditions::aftermath::Aftermath;
use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::{ConditionKind, Importance};
use crate::causes::conditions::condition_log::Fact;
use crate::causes::conditions::exposure::Harmed;
use crate::causes::conditions::request_fates::Fate;
use crate::causes::conditions::step::Step;
use crate::causes::conditions::throughput::Throughput;
use crate::causes::counterfactual::broken_rule;
use crate::causes::{Chain, Reruns, explain_pending_request};
use crate::english;
use crate::lab::assessment::Assessment;
use crate::lab::scenario::QuorumRule;
use crate::lab::session::request_log::Status;
use crate::lab::session::scenario_variant::as_written;
use crate::lab::text::values::ValueNames;
use crate::lab::text::{decisions, fault_descriptions, statements};
use crate::lab::trace_queries::excerpt::is_message;
use crate::lab::{Names, Session};
use crate::mechanisms::rules;
use crate::oracles::client_harm::Harm;
use crate::oracles::progress::metastable;
use crate::oracles::{Finding, Severity, Signal, Subject, finding_facts};
use crate::sim::collections::Sort;
use crate::sim::{CorruptionSite, EventId, FaultId, Instant, Record, Span};

const SENTENCES_MAX: usize = 6;
/// Errors that are not key steps are added until there are this many.
const ERRORS_MIN: usize = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    Fault,
    Error,
    Failure,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Line {
    pub stage: Stage,
    pub text: String,
    pub at: Instant,
    pub exhibit: Exhibit,
    pub is_deciding: bool,
    /// Whether the line is among the errors, but tells of the protocol working as designed.
    pub is_reaction: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Brief {
    pub question: String,
    /// In causal order.
    pub lines: Vec<Line>,
    /// The records that prove a single violation. Empty for an outage.
    pub witnesses: Vec<EventId>,
    pub values: ValueNames,
    pub confirmation: String,
    pub reruns: Option<Reruns>,
}

struct Candidate {
    line: Line,
    importance: Importance,
    fact: Fact,
    rank: usize,
    rule: Option<String>,
    faults: BTreeSet<FaultId>,
    is_on_path: bool,
    is_essential: bool,
}

pub(crate) struct BriefWriter<'a> {
    session: &'a Session,
    narrator: Narrator,
    values: ValueNames,
    throughput: Option<&'a Throughput>,
    harmed: Vec<Harmed>,
    errors: Vec<Candidate>,
}

impl Line {
    fn new(stage: Stage, text: String, at: Instant, exhibit: Exhibit) -> Line {
        Line { stage, text, at, exhibit, is_deciding: false, is_reaction: false }
    }
}

fn aftermath_line(
    session: &Session,
    Aftermath { fault, ended, lasts, is_over }: Aftermath,
    chain: &Chain,
) -> Line {
    let seconds = (lasts.0 + 500_000) / 1_000_000;
    let mut findings = session.signals().filter_map(Signal::raised);
    let is_metastable = chain.has_feedback()
        && findings.any(|it| it.property == metastable::KIND.property && it.at > ended);
    let text = match (is_over, is_metastable) {
        (true, _) => format!("{fault} ends, but the failure outlasts it by about {seconds} s"),
        (false, false) => {
            format!("{fault} ends, but {seconds} s later the system has not recovered")
        }
        (false, true) => format!(
            "{fault} ends, but {seconds} s later the system has not recovered (a metastable failure)"
        ),
    };
    let exhibit = if chain.has_feedback() { Exhibit::Load } else { Exhibit::Lanes };
    Line::new(Stage::Error, text, ended, exhibit)
}

/// Returns the record that shows a finding. When a deadline passes, the oracle notices at whatever
/// happens next, which may belong to another request.
fn proof(session: &Session, finding: &Finding) -> EventId {
    let noticed_at = session.record(finding.event).and_then(finding_facts::request);
    let noticed_at = noticed_at.filter(|_| !finding.evidence.contains(&finding.event));
    match (finding.subject, noticed_at) {
        (Subject::Call(client, serial), Some(other)) if other != (client, serial) => {
            finding.evidence.iter().copied().max().unwrap_or(finding.event)
        }
        _ => finding.event,
    }
}

impl<'a> BriefWriter<'a> {
    pub fn new(
        session: &'a Session,
        detector: Option<&'a ConditionDetector>,
        harmed: Vec<Harmed>,
    ) -> Self {
        let is_custom = session.custom_protocol().is_some();
        let mut values = ValueNames::of_run(session);
        if let Some(detector) = detector {
            values = values.with_writes_of(&detector.values);
        }
        let narrator = Narrator::new(&as_written(session), is_custom, values.clone());
        let throughput = detector.map(|it| &it.throughput);
        BriefWriter { session, narrator, values, throughput, harmed, errors: Vec::new() }
    }

    /// Offers a step for the explanation. `error` is its form in the full report.
    pub fn add(&mut self, step: &Step<'_>, error: &Finding) {
        use ConditionKind as K;
        if step.is_aside {
            return;
        }
        let (main, mut importance, mut rank) = (step.main(), step.importance, 1 + step.rank);
        let rule = self.narrator.protocol_rule(&main.fact);
        let rule = rule.or_else(|| super::missing_defence::sentence(self.session, main));
        // These only repeat the fault or the failure, unless a rule says why they matter.
        match main.fact.kind {
            K::FailedWriteRead => return,
            // The bare name of a protocol's event, such as a state transfer, explains nothing.
            K::OtherEvent(numbers)
                if self.session.scenario().services().is_none()
                    && fault_descriptions::remark("", main.fact.label, numbers).is_none() =>
            {
                return;
            }
            K::Attempts(_) | K::BadRead { .. } if rule.is_none() => {
                importance = Importance::Supporting;
            }
            K::ClockJump(_) | K::ClockDrift(_) if rule.is_none() && !step.is_essential => return,
            // The rule says that the protocol relies on this clock.
            K::ClockJump(_) | K::ClockDrift(_) if rule.is_some() && step.is_essential => {
                (importance, rank) = (Importance::Deciding, 0);
            }

            _ => {}
        }
        let text = match main.finding() {
            Some(finding) => {
                let said = statements::of(self.session, finding, &self.values);
                self.narrator.extend_to_all(step, said.statement)
            }
            None => self.narrator.sentence(step),
        };
        let is_bare = matches!(&main.fact.kind, K::Attempts(fates)
            if !fates[0].0.has_reason() && !matches!(fates[0].0, Fate::Failed(_)));
        let exhibit = Exhibit::of_retry(self.session, main)
            .unwrap_or_else(|| Exhibit::of(step, &self.harmed, self.throughput));
        // Without this rule, a reader would expect a retry to save the request.
        let explains_no_retry = matches!(main.fact.kind, K::Attempts(_)) && rule.is_some();
        let line = Line::new(Stage::Error, text, error.at, exhibit);
        self.errors.push(Candidate {
            line: Line { is_reaction: is_reaction(error), ..line },
            importance,
            fact: main.fact.clone(),
            rank: if is_bare { usize::MAX } else { rank },
            rule,
            faults: step.faults.clone(),
            is_on_path: step.is_on_path,
            is_essential: step.is_essential || explains_no_retry,
        });
    }

    /// Adds a sentence on the requests that suffer only because of what they share, if there are any.
    fn add_sharing(&mut self, faults: &[FaultId], harm: Option<Harm>) -> Option<()> {
        let verb = match harm? {
            Harm::Slow => "are slow",
            Harm::Partial => "are incomplete",
            _ => "fail",
        };
        let sharing = Sharing::of(self.session, &self.harmed, faults)?;
        let mut steps: Vec<_> = self
            .errors
            .iter()
            .filter(|it| it.is_on_path && it.importance <= Importance::Key)
            .collect();
        steps.order_by_key(|it| (it.importance, it.rank));
        let (step, text) =
            steps.into_iter().find_map(|it| Some((it, sharing.sentence(&it.fact, verb)?)))?;
        self.errors.push(Candidate {
            line: Line::new(Stage::Error, text, step.line.at, Exhibit::Lanes),
            importance: Importance::Key,
            fact: step.fact.clone(),
            rank: step.rank,
            rule: None,
            faults: BTreeSet::new(),
            is_on_path: false,
            is_essential: true,
        });
        Some(())
    }

    /// Returns whether every harmed request is a write whose transaction was aborted.
    fn are_aborted(&self) -> bool {
        let rule = self.session.scenario().characteristics(false).quorum_rule;
        let log = self.session.requests();
        let rejected = log
            .newest(self.session.next_record())
            .filter(|it| it.status == Status::Rejected && it.is_write);
        matches!(rule, QuorumRule::Unanimous) && !self.harmed.is_empty() && {
            let periods: BTreeSet<_> = rejected.map(|it| (it.began(), it.at)).collect();
            self.harmed.iter().all(|it| periods.contains(&it.period))
        }
    }

    /// Lowers the importance of the steps that a comparison of load and capacity, or a stopped node, says better.
    fn defer_to_capacity(&mut self, outlasts_fault: bool) {
        use ConditionKind as K;
        if !self
            .errors
            .iter()
            .any(|it| it.is_on_path && matches!(it.fact.kind, K::OverCapacity { .. }))
        {
            return self.defer_to_stopped_node(outlasts_fault);
        }
        for error in &mut self.errors {
            error.importance = error.importance.max(match error.fact.kind {
                K::Queueing => Importance::Supporting,
                // If no fault is a rise in the load, this says where the load comes from.
                K::LoadRise { .. } if !error.faults.is_empty() => Importance::Supporting,
                // Retries decide the outcome only if they keep the overload going.
                K::Retries if !outlasts_fault => Importance::Key,
                // Ejecting the instance sooner would only send its share to those that are too few.
                K::InRotation(Impairment::Down, _) => Importance::Key,
                _ => Importance::Deciding,
            });
        }
    }

    /// Lets the step that names an exhausted pool replace the one that does not. It is the deciding
    /// one, unless the calls would fail even with a connection.
    fn prefer_named_pool(&mut self) {
        use ConditionKind as K;
        let is_pool =
            |error: &Candidate| error.is_essential && matches!(error.fact.kind, K::PoolWait { .. });
        let pools = self.errors.iter().filter(|error| is_pool(error));
        let services: Vec<_> =
            pools.filter_map(|error| self.narrator.service(error.fact.node?)).collect();
        self.errors.retain(|error| {
            let service = error.fact.node.and_then(|node| self.narrator.service(node));
            let is_told = service.is_some_and(|service| services.contains(&service));
            let is_needed = services.is_empty() || error.is_essential && !is_told;
            is_needed || !matches!(error.fact.kind, K::Reported("overloaded", _))
        });
        let is_callee_broken = self.errors.iter().any(|error| match error.fact.kind {
            K::Timeouts { impairment, is_cut, .. } => {
                is_cut || impairment.is_some_and(|how| how != Impairment::Slow)
            }
            _ => false,
        });
        for error in &mut self.errors {
            if is_pool(error) && error.is_on_path && !is_callee_broken {
                error.importance = Importance::Deciding;
            }
        }
    }

    /// Demotes the steps whose point another step makes better.
    fn prefer_telling_steps(&mut self, outlasts_fault: bool) {
        self.prefer_named_pool();
        self.defer_flips();
        self.defer_to_capacity(outlasts_fault);
    }

    /// A commit or an abort is an error only if it contradicts another.
    fn excuse_outcomes(&mut self, finding: &Finding) {
        for error in &mut self.errors {
            let is_outcome = matches!(error.fact.kind, ConditionKind::TransactionOutcome { .. });
            error.line.is_reaction |= is_outcome && !finding.is_safety();
        }
    }

    /// A flip in memory or on disk only repeats its fault. It gives way to a step that shows the
    /// damage, and is never the deciding one.
    fn defer_flips(&mut self) {
        use CorruptionSite::{Disk, Memory};
        let is_flip =
            |error: &Candidate| matches!(error.fact.kind, ConditionKind::BitFlip(Memory | Disk));
        while let Some(place) =
            self.errors.iter().position(|error| is_flip(error) && error.is_on_path)
        {
            self.errors[place].is_on_path = false;
            let faults = self.errors[place].faults.clone();
            let damage = self.errors.iter_mut().find(|error| {
                matches!(error.fact.kind, ConditionKind::BadRead { .. })
                    && !error.faults.is_disjoint(&faults)
            });
            if let Some(damage) = damage {
                damage.is_essential = true;
                self.errors.remove(place);
            }
        }
    }

    /// Calls to a node that has stopped fail at any load, so retries matter only once it is back.
    fn defer_to_stopped_node(&mut self, outlasts_fault: bool) {
        use ConditionKind as K;
        let is_stopped = |it: &Candidate| {
            it.is_on_path
                && matches!(it.fact.kind, K::Timeouts { impairment: Some(how), .. } if how.is_stopped())
        };

        if !outlasts_fault && self.errors.iter().any(is_stopped) {
            for error in &mut self.errors {
                error.is_on_path &= !matches!(error.fact.kind, K::Retries | K::LoadRise { .. });
            }
        }
    }

    /// Chooses the errors that fit into `room` sentences. Returns the index of each, in order, and
    /// whether its rule fits too.
    fn choose_errors(&self, mut room: usize) -> Vec<(usize, bool)> {
        let mut errors: Vec<_> = self.errors.iter().enumerate().collect();
        // If a fault's own step can be the deciding one, the other faults' steps precede a second.
        let has_deciding = self.errors.iter().any(|it| {
            it.is_essential
                && it.is_on_path
                && it.importance == Importance::Deciding
                && !it.faults.is_empty()
        });
        errors.order_by_key(|(_, it)| {
            let can_wait = it.is_essential && has_deciding && it.faults.is_empty();
            (!it.is_essential, can_wait, it.importance, it.rank)
        });
        let mut essential = errors.iter().filter(|it| it.1.is_essential).count();
        let (mut chosen, mut kinds) = (Vec::new(), Vec::new());
        for (place, error) in errors {
            let id = error.fact.kind.id();
            let is_new = !kinds.contains(&id) || id == "transaction outcome";
            let is_wanted = error.importance <= Importance::Key || chosen.len() < ERRORS_MIN;
            if room > 0 && (error.is_essential || is_wanted && is_new) {
                kinds.push(id);
                essential -= usize::from(error.is_essential);
                let has_rule = error.rule.is_some() && room > 1 + essential;
                room -= 1 + usize::from(has_rule);
                chosen.push((place, has_rule));
            }
        }
        chosen.sort_unstable();
        chosen
    }

    /// Writes at most `room` sentences on the errors. If `may_mark`, marks the most relevant of those
    /// on the path to the failure. Ends by naming those of `faults` that have no step.
    fn error_lines(
        &self,
        (room, may_mark): (usize, bool),
        faults: &[FaultId],
        at: Instant,
    ) -> Vec<Line> {
        let missing = |chosen: &[(usize, bool)]| {
            let has_step =
                |it| chosen.iter().any(|(place, _)| self.errors[*place].faults.contains(it));
            faults.iter().filter(|it| !has_step(*it)).copied().collect::<Vec<_>>()
        };
        let mut chosen = self.choose_errors(room);
        if !missing(&chosen).is_empty() {
            chosen = self.choose_errors(room.saturating_sub(1));
        }
        // Nothing measures what decided a violation, so it may be the step that is missing.
        let may_mark = may_mark && (!self.harmed.is_empty() || missing(&chosen).is_empty());
        let relevance = |place: &usize| (self.errors[*place].importance, self.errors[*place].rank);
        let places = chosen.iter().map(|it| it.0);
        let deciding =
            places.filter(|it| may_mark && self.errors[*it].is_on_path).min_by_key(relevance);
        let line = |&(place, has_rule): &(usize, bool)| {
            let Candidate { line, rule, .. } = &self.errors[place];
            let mut line = Line { is_deciding: deciding == Some(place), ..line.clone() };
            line.text.extend(rule.iter().filter(|_| has_rule).map(|rule| format!(". {rule}")));
            line
        };
        let gap = Some(missing(&chosen)).filter(|it| !it.is_empty() && room > 0).map(|faults| {
            let verb = english::agree(faults.len(), "contributes", "contribute");
            let text =
                format!("these steps do not show how {} {verb}", english::list(&faults, "and"));
            Line::new(Stage::Error, text, at, Exhibit::Lanes)
        });
        chosen.iter().map(line).chain(gap).collect()
    }

    /// Returns what follows the last of the blamed faults to end, if the outage goes on.
    fn aftermath(
        &self,
        blamed: &[FaultId],
        finding: &Finding,
        reruns: Option<&Reruns>,
    ) -> Option<Aftermath> {
        let faults = self.session.faults();
        let ends = faults
            .iter()
            .filter(|it| blamed.contains(&it.0.id))
            .filter_map(|(it, _)| Some((it.id, fault_descriptions::period(self.session, it)?.1)));
        let ends: Vec<_> = ends.collect();
        // It is no surprise that a failure goes on while a fault that is enough for it does.
        let is_sustained = |it: &Candidate| {
            it.is_on_path
                && !it.faults.is_empty()
                && ends.iter().all(|end| !it.faults.contains(&end.0))
        };
        let last =
            *ends.iter().max_by_key(|it| it.1).filter(|_| !self.errors.iter().any(is_sustained))?;
        let onsets = faults.iter().filter_map(|it| self.session.fault_history(it.0.id).applied);
        let next_fault = onsets.map(|it| it.1).filter(|at| *at > last.1).min();
        if self.harmed.is_empty() && finding.grade == Severity::Stall {
            let end = self.session.end_of(finding);
            return Aftermath::of_stall(last, end, next_fault, self.session.clock());
        }
        let background = reruns
            .filter(|it| it.harm.is_per_request() && blamed.len() == 1)
            .and_then(|it| it.without.get(&last.0));
        Aftermath::of(
            last,
            (&self.harmed, background.map_or(0, |it| *it as usize)),
            next_fault,
            self.session,
        )
    }

    /// Returns the line for a rule that is off and has let the violation happen, and the line for
    /// the step that broke it. The later of the two is the deciding one.
    fn broken_rule(&self, finding: &Finding) -> [Option<Line>; 2] {
        let session = self.session;
        let Some(rule) = broken_rule::of(session, finding) else { return [None, None] };
        let without = rules::describe(rule).map(|[_, it]| format!(", so {it}")).unwrap_or_default();
        let step = broken_rule::breach(session, finding, rule);
        let (at, exhibit) = step.map_or((finding.at, finding.event), |it| (it.at, it.id));
        let line = |stage, text, is_deciding| Line {
            is_deciding,
            ..Line::new(stage, text, at, Exhibit::event(exhibit))
        };
        let terms = &session.scenario().protocol.entry().words;
        let breach = step.and_then(Record::decision).map(|(who, it)| {
            line(Stage::Error, decisions::sentence(who, it.kind, terms, &self.values), true)
        });
        [
            Some(line(Stage::Fault, format!("the rule {rule} is off{without}"), breach.is_none())),
            breach,
        ]
    }

    /// Writes the explanation of `chain`. `size` is the number of harmed requests, in an outage.
    pub fn finish(
        mut self,
        chain: &Chain,
        size: Option<(Harm, u64)>,
        reruns: Option<Reruns>,
    ) -> Brief {
        let (session, finding) = (self.session, &chain.finding);
        let is_outage = !self.harmed.is_empty();
        let own = |event| if is_outage { Exhibit::Lanes } else { Exhibit::event(event) };
        let is_of_aborts = self.are_aborted();
        let said = match size.filter(|it| it.1 > 0) {
            Some((harm, count)) => super::outage::said(session, harm, count, is_of_aborts),
            None if explain_pending_request::is_of_one(chain) => statements::of_pending(finding),
            None => statements::of(session, finding, &self.values),
        };
        let ids: Vec<_> = chain.faults.iter().map(|it| it.fault).collect();
        // An outage that ends with its fault can harm its last request a little earlier.
        let is_stalled = finding.grade == Severity::Stall
            && session.panel().stands(finding.property, finding.subject);
        let end = if is_stalled { session.clock() } else { finding.at };
        let end = self.harmed.last().map_or(end, |it| it.period.1 + Span::secs(1));
        let fault = fault_descriptions::sequence(session, &ids, end).zip(chain.faults.first());
        let mut lines = Vec::from_iter(fault.map(|((at, text), first)| {
            let exhibit = match own(session.activation_of(first.fault).unwrap_or(first.via)) {
                Exhibit::Event(id, _) if session.record(id).is_some_and(is_message) => {
                    Exhibit::Sample(id)
                }
                exhibit => exhibit,
            };
            Line::new(Stage::Fault, text, at, exhibit)
        }));
        let line = |stage, text| Line::new(stage, text, finding.at, own(proof(session, finding)));
        let [rule, breach] = self.broken_rule(finding);
        lines.splice(0..0, rule.clone());
        let is_failure = matches!(finding.grade, Severity::Failure | Severity::Stall)
            && !Assessment::of(session).is_error(finding);
        let has_gap = chain.has_gap(session);
        let gap =
            has_gap.then(|| "the analysis cannot tell how this leads to the failure".to_owned());
        let mut last = Vec::from_iter(
            gap.map(|text| Line { exhibit: Exhibit::Lanes, ..line(Stage::Error, text) }),
        );
        let aftermath = self.aftermath(&ids, finding, reruns.as_ref());
        last.extend(aftermath.map(|it| aftermath_line(session, it, chain)));
        last.push(line(if is_failure { Stage::Failure } else { Stage::Error }, said.statement));
        last.extend(said.sequel.map(|(is_seen, text)| {
            line(if is_seen { Stage::Failure } else { Stage::Error }, text)
        }));
        // The screen adds a line on the clients if nothing has failed.
        let closing = last.len() + usize::from(last.iter().all(|it| it.stage != Stage::Failure));
        let room =
            SENTENCES_MAX.saturating_sub(lines.len() + closing + usize::from(breach.is_some()));
        self.errors.retain(|it| breach.as_ref().is_none_or(|breach| breach.text != it.line.text));
        let is_attempts = |kind: &ConditionKind| matches!(kind, ConditionKind::Attempts(_));
        self.errors.retain(|it| !is_of_aborts || it.is_essential || !is_attempts(&it.fact.kind));
        self.prefer_telling_steps(aftermath.is_some());
        self.excuse_outcomes(finding);

        self.add_sharing(&ids, size.map(|it| it.0));
        // The sentence of a scripted fault already says which message or node it acts on.
        let needs_step = |id: &FaultId| !has_gap && !session.is_scripted(*id) && chain.is_harmful();
        let needed: Vec<_> = ids.iter().copied().filter(needs_step).collect();
        // If a rule is off, every other step is one that the protocol allows, and decides nothing.
        let may_mark = !has_gap && rule.is_none();
        let mut errors = self.error_lines((room, may_mark), &needed, finding.at);
        if let Some(breach) = breach {
            errors.insert(errors.partition_point(|it| it.at <= breach.at), breach);
        }
        lines.extend(errors);
        lines.extend(last);
        let names = Names::of(session.scenario());
        lines.iter_mut().for_each(|line| line.text = names.sentence(&line.text));
        let is_exact = |it: &&Reruns| it.without.values().all(|count| *count == 0);
        Brief {
            question: said.question,
            lines,
            witnesses: if is_outage { Vec::new() } else { finding.evidence.clone() },
            values: self.values,
            confirmation: chain.confirmation_sentence(session, reruns.as_ref().filter(is_exact)),
            reruns,
        }
    }
}
