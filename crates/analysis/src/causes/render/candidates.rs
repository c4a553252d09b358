//! Chooses which errors get a sentence in the short explanation.
//!
//! Each error of the chain is a [`Candidate`]. A few rules first demote those whose point another
//! one makes better. The most important are then chosen until no sentences are left. At most one is
//! marked as *deciding*: the step at which the system stopped tolerating the fault.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_sim::{CorruptionSite, FaultId, Instant};
use faultlab_support::english;

use super::brief::{Line, Stage};
use super::conditions::Narrator;
use super::exhibit::Exhibit;
use super::sharing::Sharing;
use crate::causes::conditions::condition_kind::{ConditionKind as K, Importance};
use crate::causes::conditions::condition_log::Fact;
use crate::causes::conditions::impairment::Impairment;

/// Errors that are not key steps are added until there are this many.
const ERRORS_MIN: usize = 2;

/// An error that the short explanation may include.
pub(super) struct Candidate {
    pub line: Line,
    pub fact: Fact,
    pub importance: Importance,
    /// Orders candidates of equal importance, most relevant first.
    pub rank: usize,
    /// A further sentence, on the protocol rule or setting that makes the error harmful.
    pub rule: Option<String>,
    /// The blamed faults whose effects the sentence shows.
    pub faults: BTreeSet<FaultId>,
    /// Whether the failure went through this error. Only such an error can be the deciding one.
    pub is_on_path: bool,
    /// Whether the path from the faults to the failure would be broken without this error.
    pub is_essential: bool,
}

impl Candidate {
    /// Returns whether the sentence shows an effect of a blamed fault.
    fn shows_fault(&self) -> bool {
        !self.faults.is_empty()
    }

    const fn names_exhausted_pool(&self) -> bool {
        self.is_essential && matches!(self.fact.kind, K::PoolWait { .. })
    }
}

/// The groups in which candidates claim their sentences, first to last.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    Essential,
    EssentialWithoutFault,
    Optional,
}

/// A candidate that gets a sentence.
struct Choice {
    /// Position among the candidates.
    index: usize,
    /// Whether the sentence on its rule fits too.
    includes_rule: bool,
}

/// The errors on offer, in causal order.
#[derive(Default)]
pub(super) struct Candidates {
    errors: Vec<Candidate>,
}

impl Candidates {
    pub(crate) fn push(&mut self, error: Candidate) {
        self.errors.push(error);
    }

    /// Returns whether an error on the path to the failure is due only to faults other than
    /// `ended`.
    pub(crate) fn has_error_of_other_faults(&self, ended: &[FaultId]) -> bool {
        self.errors.iter().any(|error| {
            let shows_ended_fault = ended.iter().any(|fault| error.faults.contains(fault));
            error.is_on_path && error.shows_fault() && !shows_ended_fault
        })
    }

    /// Removes the errors that would only repeat `line`.
    pub(crate) fn remove_copies_of(&mut self, line: &Line) {
        self.errors.retain(|error| error.line.text != line.text);
    }

    /// Removes the sentences on what became of the clients' attempts, unless they are essential.
    pub(crate) fn remove_attempts(&mut self) {
        self.errors
            .retain(|error| error.is_essential || !matches!(error.fact.kind, K::Attempts(_)));
    }

    /// Presents commits and aborts as the protocol working as designed.
    pub(crate) fn mark_outcomes_as_reactions(&mut self) {
        for error in &mut self.errors {
            if matches!(error.fact.kind, K::TransactionOutcome { .. }) {
                error.line.is_reaction = true;
            }
        }
    }

    /// Demotes the errors whose point another one makes better. `outlasts_fault` says whether the
    /// failure goes on after its faults have ended.
    pub(crate) fn demote_redundant(&mut self, narrator: &Narrator, outlasts_fault: bool) {
        self.remove_vague_overloads(narrator);
        self.promote_exhausted_pools();
        self.demote_bit_flips();

        let is_over_capacity = self
            .errors
            .iter()
            .any(|error| error.is_on_path && matches!(error.fact.kind, K::OverCapacity { .. }));
        if is_over_capacity {
            self.prefer_capacity(outlasts_fault);
        } else if !outlasts_fault {
            self.prefer_stopped_node();
        }
    }

    /// If an error names an exhausted connection pool, removes those that only say "overloaded". An
    /// essential one stays if it is about a different service.
    fn remove_vague_overloads(&mut self, narrator: &Narrator) {
        let service_of = |error: &Candidate| narrator.service(error.fact.node?);
        let pools = self.errors.iter().filter(|error| error.names_exhausted_pool());
        let services_with_pool: Vec<usize> = pools.filter_map(service_of).collect();
        if services_with_pool.is_empty() {
            return;
        }
        self.errors.retain(|error| {
            if !matches!(error.fact.kind, K::Reported("overloaded", _)) {
                return true;
            }
            let has_named_pool =
                service_of(error).is_some_and(|service| services_with_pool.contains(&service));
            error.is_essential && !has_named_pool
        });
    }

    /// Makes an exhausted pool the deciding error, unless the calls would fail even with a
    /// connection. They would if the callee is partitioned, or has any impairment but slowness.
    fn promote_exhausted_pools(&mut self) {
        let is_callee_broken = self.errors.iter().any(|error| match error.fact.kind {
            K::Timeouts { impairment, is_partitioned, .. } => {
                is_partitioned
                    || impairment.is_some_and(|impairment| impairment != Impairment::Slow)
            }
            _ => false,
        });
        if is_callee_broken {
            return;
        }
        for error in &mut self.errors {
            if error.names_exhausted_pool() && error.is_on_path {
                error.importance = Importance::Deciding;
            }
        }
    }

    /// "A bit flips in n2's memory" only repeats its fault, so it is never the deciding error. If a
    /// bad read shows the damage of the same fault, the read replaces it.
    fn demote_bit_flips(&mut self) {
        use CorruptionSite::{Disk, Memory};
        let is_flip_on_path = |error: &Candidate| {
            error.is_on_path && matches!(error.fact.kind, K::BitFlip(Memory | Disk))
        };
        while let Some(flip) = self.errors.iter().position(is_flip_on_path) {
            self.errors[flip].is_on_path = false;
            let bad_read = self.errors.iter().position(|error| {
                matches!(error.fact.kind, K::BadRead { .. })
                    && !error.faults.is_disjoint(&self.errors[flip].faults)
            });
            if let Some(bad_read) = bad_read {
                self.errors[bad_read].is_essential = true;
                self.errors.remove(flip);
            }
        }
    }

    /// Lowers the importance of the errors that a comparison of load and capacity explains better.
    fn prefer_capacity(&mut self, outlasts_fault: bool) {
        for error in &mut self.errors {
            let demoted = match error.fact.kind {
                K::Queueing => Importance::Supporting,
                // Demote a rise in load only if it repeats a fault. Otherwise it is needed to say
                // where the load comes from.
                K::LoadRise { .. } if error.shows_fault() => Importance::Supporting,
                // Retries decide the outcome only if they keep the overload going.
                K::Retries if !outlasts_fault => Importance::Key,
                // Removing a crashed instance from rotation sooner would not help, because the
                // remaining instances cannot take its load.
                K::InRotation(Impairment::Down, _) => Importance::Key,
                _ => continue,
            };
            error.importance = error.importance.demoted_to(demoted);
        }
    }

    /// Takes retries and rises in load off the path to the failure, if calls time out at a stopped
    /// node. Such calls fail at any load, so retries matter only once the node is back.
    fn prefer_stopped_node(&mut self) {
        let has_stopped_callee = self.errors.iter().any(|error| match error.fact.kind {
            K::Timeouts { impairment: Some(impairment), .. } => {
                error.is_on_path && impairment.is_stopped()
            }
            _ => false,
        });
        if !has_stopped_callee {
            return;
        }
        for error in &mut self.errors {
            if matches!(error.fact.kind, K::Retries | K::LoadRise { .. }) {
                error.is_on_path = false;
            }
        }
    }

    /// Adds a sentence on the requests that suffer `harm` only because of a resource that they
    /// share, if one of the key errors is about such a resource.
    pub(crate) fn add_sharing(&mut self, sharing: &Sharing, harm: Harm) {
        let mut key_errors: Vec<&Candidate> = self
            .errors
            .iter()
            .filter(|error| error.is_on_path && error.importance.is_deciding_or_key())
            .collect();
        key_errors.sort_by_key(|error| (error.importance, error.rank));

        let addition = key_errors.into_iter().find_map(|error| {
            let text = sharing.sentence(&error.fact, harm)?;
            Some(Candidate {
                line: Line::new(Stage::Error, text, error.line.at, Exhibit::FailureChart),
                fact: error.fact.clone(),
                importance: Importance::Key,
                rank: error.rank,
                rule: None,
                faults: BTreeSet::new(),
                is_on_path: false,
                is_essential: true,
            })
        });
        self.errors.extend(addition);
    }

    /// Chooses errors for at most `sentences_max` sentences. If some of `faults` have no error
    /// among those, leaves one sentence free to say so.
    pub(crate) fn select(&self, sentences_max: usize, faults: &[FaultId]) -> Selection<'_> {
        let selection = self.select_within(sentences_max, faults);
        if selection.unexplained.is_empty() {
            return selection;
        }
        self.select_within(sentences_max.saturating_sub(1), faults)
    }

    fn select_within(&self, sentences_max: usize, faults: &[FaultId]) -> Selection<'_> {
        let choices = self.choose(sentences_max);
        let is_shown = |fault: &FaultId| {
            choices.iter().any(|choice| self.errors[choice.index].faults.contains(fault))
        };
        let unexplained = faults.iter().copied().filter(|fault| !is_shown(fault)).collect();
        Selection { errors: &self.errors, choices, unexplained }
    }

    /// Chooses the errors that fit into `sentences_max` sentences, and returns them in causal
    /// order.
    fn choose(&self, sentences_max: usize) -> Vec<Choice> {
        let mut sentences_left = sentences_max;
        let mut essential_left = self.errors.iter().filter(|error| error.is_essential).count();
        let mut chosen_kinds = Vec::new();
        let mut choices = Vec::new();

        for index in self.by_priority() {
            let error = &self.errors[index];
            let kind = error.fact.kind.id();
            // Give each kind of error one sentence. Transaction outcomes are exempt, because it
            // takes both a commit and an abort to show that they conflict.
            let is_new = !chosen_kinds.contains(&kind) || kind == "transaction outcome";
            let is_wanted = error.importance.is_deciding_or_key() || choices.len() < ERRORS_MIN;
            let deserves_sentence = error.is_essential || (is_wanted && is_new);
            if sentences_left == 0 || !deserves_sentence {
                continue;
            }

            sentences_left -= 1;
            if error.is_essential {
                essential_left -= 1;
            }
            // The rule must not take the place of an essential error.
            let includes_rule = error.rule.is_some() && sentences_left > essential_left;
            if includes_rule {
                sentences_left -= 1;
            }
            chosen_kinds.push(kind);
            choices.push(Choice { index, includes_rule });
        }
        choices.sort_unstable_by_key(|choice| choice.index);
        choices
    }

    /// Returns the indexes of the errors, in the order in which they may claim a sentence.
    fn by_priority(&self) -> Vec<usize> {
        // Essential errors come first, in order of importance, so that the deciding one gets a
        // sentence. But each fault should get a sentence too. So if the deciding error is itself
        // the effect of a fault, the essential errors that show no fault go after those that do.
        let has_deciding_fault = self.errors.iter().any(|error| {
            error.is_essential
                && error.is_on_path
                && error.importance == Importance::Deciding
                && error.shows_fault()
        });
        let mut indexes: Vec<usize> = (0..self.errors.len()).collect();
        indexes.sort_by_key(|index| {
            let error = &self.errors[*index];
            let turn = if !error.is_essential {
                Turn::Optional
            } else if has_deciding_fault && !error.shows_fault() {
                Turn::EssentialWithoutFault
            } else {
                Turn::Essential
            };
            (turn, error.importance, error.rank)
        });
        indexes
    }
}

/// The errors that were chosen for the short explanation.
pub(super) struct Selection<'a> {
    errors: &'a [Candidate],
    choices: Vec<Choice>,
    /// The faults whose effects none of the chosen errors shows.
    pub unexplained: Vec<FaultId>,
}

impl Selection<'_> {
    /// Writes a line for each error. If `marks_deciding`, marks the most relevant of those on the
    /// path to the failure.
    pub(crate) fn lines(&self, marks_deciding: bool) -> Vec<Line> {
        let most_relevant = self
            .choices
            .iter()
            .map(|choice| choice.index)
            .filter(|index| self.errors[*index].is_on_path)
            .min_by_key(|index| (self.errors[*index].importance, self.errors[*index].rank));

        let mut lines = Vec::new();
        for choice in &self.choices {
            let error = &self.errors[choice.index];
            let mut line = error.line.clone();
            line.is_deciding = marks_deciding && most_relevant == Some(choice.index);
            if choice.includes_rule
                && let Some(rule) = &error.rule
            {
                line.text = format!("{}. {rule}", line.text);
            }
            lines.push(line);
        }
        lines
    }

    /// Writes the line that names the unexplained faults, if there are any.
    pub(crate) fn unexplained_line(&self, at: Instant) -> Option<Line> {
        if self.unexplained.is_empty() {
            return None;
        }
        let faults = english::list(&self.unexplained, "and");
        let verb = english::agree(self.unexplained.len(), "contributes", "contribute");
        let text = format!("these steps do not show how {faults} {verb}");
        Some(Line::new(Stage::Error, text, at, Exhibit::FailureChart))
    }
}
