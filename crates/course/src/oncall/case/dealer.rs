//! *Deals* a case: draws random situations for a case number until one passes every check for
//! fairness. [`Rejection`] lists the ways in which a situation can be unfair.
//!
//! Each check is a simulation. [`Dealer::step`] does one at a time, so that a screen can show
//! progress.
//!
//! To *page* is to raise the first alert, which calls the learner. A *twin* is a different fault
//! that looks the same on the dashboard and in every probe.

use std::collections::VecDeque;

use faultlab_sim::Span;

use super::fault::{Fault, Kind};
use super::number::CaseNumber;
use super::situation::Situation;
use super::{Answer, Case, Twin, generator};
use crate::oncall::diagnosis::{self, Finding, Solution};
use crate::oncall::evidence::Examination;
use crate::oncall::investigation::STEPS;
use crate::oncall::observe::telemetry::WINDOW;
use crate::oncall::{Class, Node, System};

/// A fault must raise an alert within this time.
const PAGE_WITHIN: Span = Span::millis(3_500);
/// Most draws are fair, so this many rejections in a row can only come from a bug.
const DRAWS_MAX: usize = 100;

/// Why a draw was not dealt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rejection {
    /// A fault raised no alert by itself.
    NoPage,
    /// An alert fired without the faults too.
    PagesAnyway,
    /// The reference procedure in `diagnosis` did not find the faults in time.
    Unsolved,
    /// A fault that should look the same differed by chance. It would have been marked wrong.
    TwinDiffers,
    /// The evidence ruled out a class that is right.
    Misleading,
}

/// A check of a drawn situation. An index refers to one of its faults.
#[derive(Clone, Copy, Debug)]
enum Check {
    /// The reference procedure finds every fault.
    Solvable,
    /// No alert fires without the faults.
    QuietWithoutFaults,
    /// This fault raises an alert without the other one.
    PagesAlone(usize),
    /// The evidence about this fault rules out no right class.
    Evidence(usize),
    /// A fault that should look the same as a real one does.
    LooksTheSame(Twin),
}

#[derive(Clone, Debug)]
pub struct Dealer {
    pub(crate) number: CaseNumber,
    rejected: Vec<Rejection>,
    /// The latest draw. The checks fill in its solution and its answers.
    draft: Option<Case>,
    /// The probe results for each of the draft's faults.
    examinations: Vec<Examination>,
    pending_checks: VecDeque<Check>,
    steps: usize,
}

impl Dealer {
    pub fn new(number: CaseNumber) -> Dealer {
        Dealer {
            number,
            rejected: Vec::new(),
            draft: None,
            examinations: Vec::new(),
            pending_checks: VecDeque::new(),
            steps: 0,
        }
    }

    /// Deals a case without interruption.
    pub fn deal(number: CaseNumber) -> Case {
        let mut dealer = Dealer::new(number);
        loop {
            if let Some(case) = dealer.step() {
                return case;
            }
        }
    }

    /// Returns the number of steps done so far. How many remain is not known, and would say
    /// something about the fault.
    pub const fn steps(&self) -> usize {
        self.steps
    }

    /// Does the next step, and returns the case once it is complete.
    pub fn step(&mut self) -> Option<Case> {
        self.steps += 1;
        let result = match (self.pending_checks.pop_front(), &mut self.draft) {
            (Some(check), Some(case)) => run_check(check, case, &mut self.examinations),
            _ => self.draw(),
        };
        if let Err(rejection) = result {
            self.reject(rejection);
            return None;
        }
        if self.pending_checks.is_empty() { self.draft.take() } else { None }
    }

    fn reject(&mut self, rejection: Rejection) {
        self.rejected.push(rejection);
        self.pending_checks.clear();
        let is_hopeless = self.rejected.len() >= DRAWS_MAX;
        assert!(!is_hopeless, "case {} has no fair situation: {:?}", self.number, self.rejected);
    }

    /// Draws a situation, runs it until the learner arrives, and lists its checks.
    fn draw(&mut self) -> Result<(), Rejection> {
        let situation = generator::draw(self.number, self.rejected.len());
        // The prelude is the run before the faults begin. The learner arrives one window after the
        // first alert.
        let prelude = situation.prelude();
        let mut arrival = situation.branch(&prelude, &situation.faults);
        let paged_at =
            arrival.advance_to_page(situation.onset + PAGE_WITHIN).ok_or(Rejection::NoPage)?;
        require(paged_at > situation.onset, Rejection::PagesAnyway)?;
        arrival.advance(WINDOW);

        self.pending_checks = checks_for(&situation);
        self.examinations.clear();
        self.draft = Some(Case {
            number: self.number,
            situation,
            prelude,
            arrival,
            solution: Solution::default(),
            answers: Vec::new(),
            rejected: self.rejected.clone(),
        });
        Ok(())
    }
}

/// Lists the checks in order. The later ones use the results of the earlier ones.
fn checks_for(situation: &Situation) -> VecDeque<Check> {
    let fault_count = situation.faults.len();
    let mut checks = VecDeque::from([Check::Solvable, Check::QuietWithoutFaults]);
    if fault_count > 1 {
        checks.extend((0..fault_count).map(Check::PagesAlone));
    }
    checks.extend((0..fault_count).map(Check::Evidence));
    for (index, fault) in situation.faults.iter().enumerate() {
        for kind in fault.twin_kinds(situation.system) {
            checks.push_back(Check::LooksTheSame(Twin { fault: index, kind }));
        }
    }
    checks
}

fn run_check(
    check: Check,
    case: &mut Case,
    examinations: &mut Vec<Examination>,
) -> Result<(), Rejection> {
    match check {
        Check::Solvable => solve(case),
        Check::QuietWithoutFaults => require(!raises_alert(case, &[]), Rejection::PagesAnyway),
        Check::PagesAlone(index) => {
            require(raises_alert(case, &case.situation.faults[index..=index]), Rejection::NoPage)
        }
        Check::Evidence(index) => {
            let examination = Examination::of(case.answers[index].suspect, &case.arrival);
            add_evidence(case, index, &examination);
            examinations.push(examination);
            require(!is_misleading(&case.answers[index]), Rejection::Misleading)
        }
        Check::LooksTheSame(twin) => {
            require(looks_the_same(case, twin, &examinations[twin.fault]), Rejection::TwinDiffers)
        }
    }
}

fn require(holds: bool, otherwise: Rejection) -> Result<(), Rejection> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// Returns whether an alert fires in time if the case has `faults` in place of its own.
fn raises_alert(case: &Case, faults: &[Fault]) -> bool {
    let mut run = case.situation.branch(&case.prelude, faults);
    run.advance_to_page(case.situation.onset + PAGE_WITHIN).is_some()
}

/// Completes the answer for the fault at `index` with what the `examination` of its node shows.
fn add_evidence(case: &mut Case, index: usize, examination: &Examination) {
    let telemetry = case.arrival.telemetry();
    let answer = &mut case.answers[index];
    // Some faults meet a second definition. Dropping requests is also an omission, and a slow or
    // Byzantine node that passes its health checks is also gray.
    answer.overlap = match (case.situation.faults[index].kind, answer.class) {
        (Kind::DropsRequests, _) => Some(Class::Omission),
        (_, Class::Timing | Class::Byzantine) if examination.looks_healthy(&telemetry) => {
            Some(Class::Gray)
        }
        _ => None,
    };

    answer.exclusions = examination.exclusions(&answer.finding, &telemetry, &case.arrival);
    // That second class is a right answer, so do not present any evidence as ruling it out.
    for exclusion in &mut answer.exclusions {
        exclusion.classes.retain(|class| Some(*class) != answer.overlap);
    }
    answer.exclusions.retain(|exclusion| !exclusion.classes.is_empty());
}

fn is_misleading(answer: &Answer) -> bool {
    let accepted = answer.accepted();
    let mut ruled_out = answer.exclusions.iter().flat_map(|exclusion| &exclusion.classes);
    ruled_out.any(|class| accepted.contains(class))
}

/// Returns whether a rerun with `twin` gives the case's telemetry and the `real` probe results.
fn looks_the_same(case: &Case, twin: Twin, real: &Examination) -> bool {
    let faults = case.situation.with_twin(twin.fault, twin.kind).faults;
    let mut run = case.situation.branch(&case.prelude, &faults);
    run.advance_to(case.arrival.now);
    run.telemetry() == case.arrival.telemetry()
        && Examination::of(case.answers[twin.fault].suspect, &run) == *real
}

/// Runs the reference procedure, and requires that it finds every fault and nothing else.
fn solve(case: &mut Case) -> Result<(), Rejection> {
    let situation = &case.situation;
    let fault_count = situation.faults.len();
    let solution = diagnosis::solve(&case.arrival.telemetry(), &case.arrival, fault_count);
    let is_complete = solution.findings.len() == fault_count && solution.probes.len() < STEPS;
    require(is_complete, Rejection::Unsolved)?;

    for fault in &situation.faults {
        let answer =
            solution.findings.iter().find_map(|finding| answer_for(situation, fault, finding));
        case.answers.push(answer.ok_or(Rejection::Unsolved)?);
    }
    case.solution = solution;
    Ok(())
}

/// Returns the answer for `fault`, if `finding` is a right diagnosis of it.
fn answer_for(situation: &Situation, fault: &Fault, finding: &Finding) -> Option<Answer> {
    let found_node = finding.nodes[0];
    // Examine the node that the procedure found. If that is not one of the fault's nodes, as when
    // it named the other half of a partition, examine the first that is.
    let suspect = if fault.nodes.is_empty() || fault.nodes.contains(&found_node) {
        found_node
    } else {
        fault.nodes[0]
    };
    let answer = Answer {
        class: fault.kind.class(),
        nodes: nameable_nodes(situation.system, fault),
        twins: fault.twin_kinds(situation.system),
        overlap: None,
        suspect,
        finding: finding.clone(),
        exclusions: Vec::new(),
    };

    let has_right_nodes = finding.nodes.iter().all(|node| answer.nodes.contains(node));
    let has_right_class = answer.accepted().contains(&finding.class);
    (has_right_nodes && has_right_class).then_some(answer)
}

/// Lists the nodes that a right diagnosis may name. Any node will do for a fault without nodes,
/// such as an overload, or for a partition into two halves.
fn nameable_nodes(system: System, fault: &Fault) -> Vec<Node> {
    let is_half = fault.kind == Kind::Split && fault.nodes.len() * 2 == system.nodes().count();
    if is_half || fault.nodes.is_empty() { system.nodes().collect() } else { fault.nodes.clone() }
}
