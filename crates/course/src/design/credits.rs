//! Finds out what each choice of a design achieved, once the design has survived every attack.
//!
//! For each option that the learner changed, the design is tested again: first with the option's
//! first value, which means going without it, and then with each cheaper value until one survives.
//!
//! An *attack* is a set of faults, and *defeats* a design if a run breaks a requirement. The result
//! for one option is its *credit*. Options, values and attacks are all indices into the lists of
//! the `Brief`, which describes the challenge.

use std::collections::VecDeque;

use itertools::Itertools;

use super::evaluation::{Evaluation, Progress};
use super::{Brief, Design};

/// The index of the value that means going without an option.
pub const FIRST_VALUE: usize = 0;

/// What one of the learner's choices achieved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Credit {
    pub option: usize,
    /// The attacks that defeat the design if this option has its first value instead.
    pub stopped_attacks: Vec<usize>,
    /// The cheapest other value with which the design survives too, if it costs less.
    pub cheaper_value: Option<usize>,
    /// The most expensive of the cheaper values that fail, other than the first value.
    pub costliest_failing: Option<FailingValue>,
}

/// A value of an option, and the attack that defeats the design with it. Both are indices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailingValue {
    pub value: usize,
    pub attack: usize,
}

/// A test of the design with another value for one option.
#[derive(Clone, Debug)]
struct Test {
    /// The index in `Credits::found` of the option's credit.
    credit_index: usize,
    evaluation: Evaluation,
}

/// The search for the credits of a design, which proceeds in short steps.
#[derive(Clone, Debug)]
pub struct Credits {
    design: Design,
    /// One for each option that does not have its first value.
    pub found: Vec<Credit>,
    pending: VecDeque<Test>,
    total_tests: usize,
}

impl Credits {
    pub(crate) fn new(brief: &'static Brief, design: &Design) -> Credits {
        let mut credits = Vec::new();
        let mut pending = VecDeque::new();
        let changed_options =
            (0..brief.options.len()).filter(|&option| design.0[option] != FIRST_VALUE);
        for (credit_index, option) in changed_options.enumerate() {
            credits.push(Credit {
                option,
                stopped_attacks: Vec::new(),
                cheaper_value: None,
                costliest_failing: None,
            });

            // Run every attack without the option, to list all that it stops. For the cheaper
            // values, the first defeat is enough.
            let evaluation = Evaluation::new(brief, design.with(option, FIRST_VALUE));
            pending.push_back(Test { credit_index, evaluation });
            for cheaper in cheaper_designs(brief, design, option) {
                pending.push_back(Test {
                    credit_index,
                    evaluation: Evaluation::quick(brief, cheaper),
                });
            }
        }
        Credits { design: design.clone(), found: credits, total_tests: pending.len(), pending }
    }

    pub fn is_complete(&self) -> bool {
        self.pending.is_empty()
    }

    /// Returns the number of tests done, and of all tests.
    pub fn progress(&self) -> Progress {
        Progress { done: self.total_tests - self.pending.len(), total: self.total_tests }
    }

    /// Advances the first pending test, and records its result if it is complete.
    pub(crate) fn step(&mut self) {
        if let Some(test) = self.pending.front_mut() {
            test.evaluation.step();
        }
        if let Some(test) = self.pending.pop_front_if(|test| test.evaluation.is_complete()) {
            self.record(&test);
        }
    }

    /// Stores the result of a complete test in its option's credit.
    fn record(&mut self, test: &Test) {
        let evaluation = &test.evaluation;
        let credit = &mut self.found[test.credit_index];
        let value = evaluation.design.0[credit.option];
        let saves_cost = evaluation.cost() < evaluation.brief.cost(&self.design);
        match evaluation.worst_defeat() {
            Some(_) if value == FIRST_VALUE => {
                credit.stopped_attacks =
                    evaluation.results.iter().positions(|result| result.defeat.is_some()).collect();
            }
            // Values are tested cheapest first, so the last failure to be stored is the costliest.
            Some((attack, _)) => credit.costliest_failing = Some(FailingValue { value, attack }),
            // This value survives and costs less, so the option's remaining tests are not needed.
            None if saves_cost => {
                credit.cheaper_value = Some(value);
                self.pending.retain(|other| other.credit_index != test.credit_index);
            }
            // The design survives without the option, but that saves nothing.
            None => {}
        }
    }
}

/// Lists the designs that save cost with another value for `option`, cheapest first. The option's
/// first value is left out.
fn cheaper_designs(brief: &Brief, design: &Design, option: usize) -> Vec<Design> {
    let mut designs: Vec<Design> = (1..brief.options[option].values.len())
        .map(|value| design.with(option, value))
        .filter(|other| brief.cost(other) < brief.cost(design))
        .collect();
    designs.sort_by_key(|other| brief.cost(other));
    designs
}
