//! Finds out what each choice of a surviving design achieved, by testing the design without it.

use std::collections::VecDeque;

use super::evaluation::Evaluation;
use super::{Brief, Design};
use crate::sim::collections::Sort;

/// What one of the learner's choices achieved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Credit {
    pub option: usize,
    /// The attacks that defeat the design if this option has its first value instead.
    pub stops: Vec<usize>,
    /// The cheapest other value with which the design survives too, if it costs less.
    pub cheaper: Option<usize>,
    /// The dearest of the cheaper values that fail, other than the first, and its first defeat.
    pub nearest: Option<(usize, usize)>,
}

#[derive(Clone, Debug)]
pub(crate) struct Credits {
    design: Design,
    /// One for each option that does not have its first value.
    pub found: Vec<Credit>,
    /// The tests that are left, each with the index of its credit.
    pending: VecDeque<(usize, Evaluation)>,
    total: usize,
}

impl Credits {
    pub fn new(brief: &'static Brief, design: &Design) -> Credits {
        let (mut credits, mut pending) = (Vec::new(), VecDeque::new());
        for option in (0..design.0.len()).filter(|option| design.0[*option] != 0) {
            let others = (1..brief.options[option].values.len()).map(|it| design.with(option, it));
            let mut cheaper: Vec<Design> =
                others.filter(|it| brief.cost(it) < brief.cost(design)).collect();
            cheaper.order_by_key(|other| brief.cost(other));
            pending.push_back((credits.len(), Evaluation::new(brief, design.with(option, 0))));
            pending.extend(
                cheaper.into_iter().map(|it| (credits.len(), Evaluation::quick(brief, it))),
            );
            credits.push(Credit { option, stops: Vec::new(), cheaper: None, nearest: None });
        }
        Credits { design: design.clone(), found: credits, total: pending.len(), pending }
    }

    pub fn is_complete(&self) -> bool {
        self.pending.is_empty()
    }

    /// Returns the number of tests done, and of all tests.
    pub fn progress(&self) -> (usize, usize) {
        (self.total - self.pending.len(), self.total)
    }

    pub fn step(&mut self) {
        self.pending.front_mut().into_iter().for_each(|(_, test)| test.step());
        let done = self.pending.pop_front_if(|(_, test)| test.current_attack().is_none());
        let Some((index, test)) = done else { return };
        let credit = &mut self.found[index];
        let value = test.design.0[credit.option];
        if value == 0 {
            let defeated = test.results.iter().enumerate().filter(|(_, it)| it.defeat.is_some());
            credit.stops = defeated.map(|(attack, _)| attack).collect();
        } else if let Some((attack, _)) = test.worst_defeat() {
            credit.nearest = Some((value, attack));
        }
        if test.worst_defeat().is_none() && test.cost() < test.brief.cost(&self.design) {
            credit.cheaper = Some(value);
            self.pending.retain(|(other, _)| *other != index);
        }
    }
}
