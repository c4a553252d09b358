//! The text of the mark for the learner's response: praise, or a sentence for each flaw.
//!
//! The *response* is the learner's list of repair actions. It is compared with two others, by
//! rerunning the incident: waiting, and the recommended steps. Its *cost* is the number of requests
//! that were slow, failed or returned wrong data.

use faultlab_course::oncall::case::fault::{Fault, Kind};
use faultlab_course::oncall::case::situation::Situation;
use faultlab_course::oncall::damage::Damage;
use faultlab_course::oncall::debrief::{Debrief, WAITING};
use faultlab_course::oncall::mitigation::{Action, Leftover, includes};
use faultlab_course::oncall::observe::ledger::Stall;
use faultlab_course::oncall::response::Flaw;
use faultlab_course::oncall::runbook::Purpose;
use faultlab_course::oncall::scoring::Outcome;
use faultlab_course::oncall::{Node, System};
use faultlab_support::english;

use super::marks::{Grade, Verdict};
use super::{action, names, truth};

/// Marks the response with one word, which its worst flaw decides, and explains the mark. Returns
/// `None` if nobody played the case.
pub(super) fn verdict(debrief: &Debrief) -> Option<Verdict> {
    let comparison = &debrief.comparison;
    let index = comparison.learner?;
    let review = Review {
        debrief,
        situation: &debrief.case.situation,
        index,
        flaws: &comparison.flaws[index],
        learner: &comparison.outcomes[index],
        waiting: &comparison.outcomes[WAITING],
        best: &comparison.outcomes[comparison.best],
    };

    let worst_flaw = review.flaws.first();
    let (word, grade) = match worst_flaw {
        Some(Flaw::Destructive | Flaw::Harmful) => ("HARMFUL", Grade::Bad),
        Some(Flaw::Unfinished) => ("UNFINISHED", Grade::Bad),
        Some(Flaw::Premature(_)) => ("OUT OF ORDER", Grade::Mixed),
        Some(Flaw::Needless(_)) => ("OVERDONE", Grade::Mixed),
        Some(Flaw::Unreported(_)) => ("NOT ESCALATED", Grade::Mixed),
        Some(Flaw::Slow) => ("SLOW", Grade::Mixed),
        Some(Flaw::Unlucky) => ("UNLUCKY", Grade::Mixed),
        None => ("GOOD", Grade::Good),
    };
    let sentences = match worst_flaw {
        None => review.praise(),
        // Beside real damage, lesser flaws would only distract.
        Some(Flaw::Destructive) => review.damage_report(),
        Some(_) => review.flaws.iter().filter_map(|flaw| review.criticism(*flaw)).collect(),
    };
    Some(Verdict { word, grade, reasons: vec![sentences.join(" ")] })
}

/// The learner's response, and the outcomes that it is compared with.
struct Review<'a> {
    debrief: &'a Debrief,
    situation: &'a Situation,
    /// The index of the learner's response in the debrief's comparison.
    index: usize,
    /// From the worst.
    flaws: &'a [Flaw],
    learner: &'a Outcome,
    waiting: &'a Outcome,
    best: &'a Outcome,
}

impl Review<'_> {
    /// Says what a flawless response achieved, and adds a tip if the recommended one cost less.
    fn praise(&self) -> Vec<String> {
        let mut sentences = vec![self.achievement()];

        // List the recommended steps that stop the harm before the repair, and that the learner
        // skipped.
        let mut skipped = Vec::new();
        for step in &self.debrief.comparison.recommended {
            if step.purpose == Purpose::StopHarm && !includes(&self.learner.plan, step.action) {
                skipped.push(action(self.situation.system, step.action));
            }
        }
        if !skipped.is_empty() && self.learner.harms_more(self.best) {
            sentences.push(format!(
                "Next time, {} first: the recommended steps cost {}.",
                english::list(skipped, "and"),
                self.best.during
            ));
        }
        sentences
    }

    /// Says why a flawless response was right. If nothing needed repair, the learner either waited,
    /// escalated without need, or escalated a fault of the monitoring.
    fn achievement(&self) -> String {
        let needed_repair = self.situation.faults.iter().any(Fault::needs_repair);
        if needed_repair && self.waiting.harms_more(self.learner) {
            return format!("You restored service. {}", self.cost_against_waiting());
        }
        let text = if needed_repair {
            "Clients hardly noticed the repair, but it keeps the next fault from becoming an outage."
        } else if self.learner.plan.is_empty() {
            "The service needed no repair, so it was right to leave it alone."
        } else if self.best.plan.is_empty() {
            "The service needed no repair, and asking for help did no harm."
        } else {
            "You left the service alone, and had the monitoring repaired."
        };
        text.to_owned()
    }

    fn damage_report(&self) -> Vec<String> {
        let system = self.situation.system;
        let mut sentences = Vec::new();
        let erased = targets(system, &self.learner.actions(), Action::Replace);
        if system == System::Store && !erased.is_empty() {
            sentences.push(format!("You erased {}.", names(system, &erased)));
        }
        sentences.extend(self.learner.damage.iter().map(|damage| damage_sentence(system, *damage)));
        if self.learner.harms_more(self.waiting) {
            sentences.push(self.cost_against_waiting());
        }
        sentences
    }

    /// Describes a flaw, unless other text covers it.
    fn criticism(&self, flaw: Flaw) -> Option<String> {
        match flaw {
            // `damage_report` describes this flaw.
            Flaw::Destructive => None,
            Flaw::Harmful => Some(format!("You made it worse. {}", self.cost_against_waiting())),
            // Explain this only if it is the worst flaw. The debrief's last section lists what is
            // left in any case.
            Flaw::Unfinished => (self.flaws[0] == Flaw::Unfinished).then(|| self.unfinished()),
            Flaw::Premature(node) => Some(format!(
                "You began to rebuild {} on the bad release, with which it can forge values again. \
                 Roll back first.",
                self.situation.system.name(node)
            )),
            // One sentence covers all needless actions, so write it only for the first.
            Flaw::Needless(action) => {
                let needless = self.needless_actions();
                (action == needless[0]).then(|| self.overdone(&needless))
            }
            Flaw::Unreported(fault) => self.unreported(fault),
            Flaw::Slow => {
                Some(cost(self.learner, self.best, "with the recommended steps, begun promptly"))
            }
            Flaw::Unlucky => {
                let learner = self.debrief.real_outcome(self.index);
                let waiting = self.debrief.real_outcome(WAITING);
                let cost = cost(learner, waiting, "if nobody had acted");
                Some(format!("It was sound for what you knew, but not for this fault. {cost}"))
            }
        }
    }

    /// Says why the response fell short.
    fn unfinished(&self) -> String {
        let leftovers = self.learner.real_leftovers();
        // The real fault is cured, so the flaw comes from a rerun with a fault that looks the same.
        if leftovers.is_empty() {
            return "It worked, but you had not seen that, and it fails with faults that look the \
                    same."
                .to_owned();
        }

        let mut sentences = Vec::new();
        for leftover in leftovers {
            match *leftover {
                Leftover::Fault(index) => {
                    sentences.push(truth::cure(self.situation, &self.situation.faults[index]));
                }
                Leftover::Corrupt(_) => sentences.push("A rollback repairs no data.".to_owned()),
                Leftover::OutOfService(_) => {}
            }
        }
        if sentences.is_empty() {
            return "A node that stays out of service costs redundancy.".to_owned();
        }
        sentences.join(" ")
    }

    /// Says why the fault at `index` had to be escalated, unless the response left it unrepaired.
    fn unreported(&self, index: usize) -> Option<String> {
        if self.learner.real_leftovers().contains(&Leftover::Fault(index)) {
            return None;
        }
        let reason = truth::reason_to_escalate(&self.situation.faults[index]);
        Some(format!("You did not escalate, although {reason}."))
    }

    fn needless_actions(&self) -> Vec<Action> {
        let mut actions = Vec::new();
        for flaw in self.flaws {
            if let Flaw::Needless(action) = flaw {
                actions.push(*action);
            }
        }
        actions
    }

    /// Lists the needless actions, grouped by verb: "restart n1 and n2 or roll back".
    fn overdone(&self, needless: &[Action]) -> String {
        let system = self.situation.system;
        let restarted = targets(system, needless, Action::Restart);
        let removed = targets(system, needless, Action::Remove);
        let replaced = targets(system, needless, Action::Replace);

        let mut phrases = Vec::new();
        for (verb, nodes) in
            [("restart", &restarted), ("take out", &removed), ("replace", &replaced)]
        {
            if !nodes.is_empty() {
                phrases.push(format!("{verb} {}", names(system, nodes)));
            }
        }
        for &other in needless.iter().filter(|other| other.node().is_none()) {
            phrases.push(action(system, other));
        }

        let sentence = format!("There was no need to {}.", english::list(phrases, "or"));
        if replaced.is_empty() {
            return sentence;
        }
        format!("{sentence} {}", self.reason_not_to_replace(&replaced))
    }

    fn reason_not_to_replace(&self, replaced: &[Node]) -> &'static str {
        let was_partitioned = self
            .situation
            .faults
            .iter()
            .filter(|fault| fault.kind == Kind::Split)
            .any(|fault| fault.nodes.iter().any(|node| replaced.contains(node)));
        if was_partitioned {
            return "The fault lay in the network.";
        }
        match self.situation.system {
            System::Store => "A replacement erases a good copy of the data, and cannot be undone.",
            System::Services => "A replacement is slow, and cannot be undone.",
        }
    }

    fn cost_against_waiting(&self) -> String {
        cost(self.learner, self.waiting, "if nobody had acted")
    }
}

/// Compares the bad requests of two outcomes. `condition` says how the `other` comes about.
fn cost(learner: &Outcome, other: &Outcome, condition: &str) -> String {
    let bad_requests = english::count(learner.during, "bad request");
    format!("Clients had {bad_requests}, against {} {condition}.", english::thousands(other.during))
}

/// Lists the nodes for which `actions` has an action of one `kind`, such as `Action::Restart`.
fn targets(system: System, actions: &[Action], kind: fn(Node) -> Action) -> Vec<Node> {
    system.nodes().filter(|node| actions.contains(&kind(*node))).collect()
}

fn damage_sentence(system: System, damage: Damage) -> String {
    match damage {
        Damage::LostWrites(lost) => {
            format!("The store lost {}.", english::count(lost, "acknowledged write"))
        }
        Damage::LostQuorum(node, stall) => {
            let time = match stall {
                Stall::For(span) => format!("for {:.1} s", span.0 as f64 / 1e6),
                Stall::ToTheEnd => "from then on".to_owned(),
            };
            format!(
                "Stopping {} cost the quorum, so nothing was committed {time}.",
                system.name(node)
            )
        }
        Damage::RiskedData(node) => format!(
            "There was no quorum, so {} may have held writes that no reachable replica had. This \
             rerun shows no loss.",
            system.name(node)
        ),
        Damage::ErasedDatabase => "You erased both instances of db at once. They hold no data in \
            this model, but real ones would have lost all of it."
            .to_owned(),
        Damage::LostService(node) => {
            format!("You stopped {}, the last healthy instance of its service.", system.name(node))
        }
    }
}
