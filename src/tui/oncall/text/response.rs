//! The mark for the response in words.

use super::marks::{Grade, Verdict};
use super::{action, names, truth};
use crate::english;
use crate::oncall::case::fault::Kind;
use crate::oncall::damage::Damage;
use crate::oncall::debrief::Debrief;
use crate::oncall::mitigation::{Action, Leftover, includes};
use crate::oncall::observe::ledger::Stall;
use crate::oncall::response::Flaw;
use crate::oncall::runbook::Purpose;
use crate::oncall::scoring::Outcome;
use crate::oncall::{Node, System};

pub(super) fn verdict(debrief: &Debrief) -> Option<Verdict> {
    let (own, flaws) = debrief.comparison.own.zip(debrief.comparison.own_flaws())?;
    let (word, grade) = match flaws.first() {
        Some(Flaw::Destructive | Flaw::Harmful) => ("HARMFUL", Grade::Bad),
        Some(Flaw::Unfinished) => ("UNFINISHED", Grade::Bad),
        Some(Flaw::Premature(_)) => ("OUT OF ORDER", Grade::Mixed),
        Some(Flaw::Needless(_)) => ("OVERDONE", Grade::Mixed),
        Some(Flaw::Unreported(_)) => ("NOT ESCALATED", Grade::Mixed),
        Some(Flaw::Slow) => ("SLOW", Grade::Mixed),
        Some(Flaw::Unlucky) => ("UNLUCKY", Grade::Mixed),
        None => ("GOOD", Grade::Good),
    };
    let sentences =
        if flaws.is_empty() { praise(debrief, own) } else { criticism(debrief, own, flaws) };
    Some(Verdict { word, grade, reasons: vec![sentences.join(" ")] })
}

fn against(own: &Outcome, other: &Outcome, what: &str) -> String {
    let bad = english::count(own.during, "bad request");
    format!("Clients had {bad}, against {} {what}.", english::thousands(other.during))
}

fn praise(debrief: &Debrief, index: usize) -> Vec<String> {
    let (situation, all) = (&debrief.case.situation, &debrief.comparison);
    let [own, wait, best] = [index, 0, all.best].map(|it| &all.outcomes[it]);
    let mut sentences = vec![if situation.faults.iter().all(|it| !it.needs_repair()) {
        match (own.plan.is_empty(), best.plan.is_empty()) {
            (true, _) => "The service needed no repair, so it was right to leave it alone.",
            (false, true) => "The service needed no repair, and asking for help did no harm.",
            (false, false) => "You left the service alone, and had the monitoring repaired.",
        }
        .to_owned()
    } else if wait.harms_more(own) {
        format!("You restored service. {}", against(own, wait, "if nobody had acted"))
    } else {
        "Clients hardly noticed the repair, but it keeps the next fault from becoming an outage."
            .to_owned()
    }];
    let skipped = all.recommended.iter().filter(|it| it.purpose == Purpose::StopHarm);
    let skipped = skipped.filter(|it| !includes(&own.plan, it.action) && own.harms_more(best));
    let first = english::list(skipped.map(|it| action(situation.system, it.action)), "and");
    sentences.extend(
        (!first.is_empty()).then(|| {
            format!("Next time, {first} first: the recommended steps cost {}.", best.during)
        }),
    );
    sentences
}

fn criticism(debrief: &Debrief, index: usize, flaws: &[Flaw]) -> Vec<String> {
    let (situation, all) = (&debrief.case.situation, &debrief.comparison);
    let [own, wait, best] = [index, 0, all.best].map(|it| &all.outcomes[it]);
    let (system, mut sentences) = (situation.system, Vec::new());
    // Beside real damage, lesser flaws would only distract.
    if flaws[0] == Flaw::Destructive {
        let erased: Vec<Node> =
            system.nodes().filter(|it| includes(&own.plan, Action::Replace(*it))).collect();
        if system == System::Store && !erased.is_empty() {
            sentences.push(format!("You erased {}.", names(system, &erased)));
        }
        sentences.extend(own.damage.iter().map(|it| damage(system, *it)));
        sentences.extend(own.harms_more(wait).then(|| against(own, wait, "if nobody had acted")));
        return sentences;
    }
    let needless: Vec<Action> = flaws
        .iter()
        .filter_map(|flaw| if let Flaw::Needless(it) = flaw { Some(*it) } else { None })
        .collect();
    for flaw in flaws {
        sentences.push(match *flaw {
            Flaw::Harmful => format!("You made it worse. {}", against(own, wait, "if nobody had acted")),
            // The debrief's last section says what is left.
            Flaw::Unfinished if flaws[0] == Flaw::Unfinished => unfinished(debrief, own),
            Flaw::Premature(node) => format!(
                "You began to rebuild {} on the bad release, with which it can forge values again. Roll back first.",
                system.name(node)
            ),
            Flaw::Needless(it) if it == needless[0] => overdone(debrief, &needless),
            Flaw::Unreported(fault) if !own.left[0].contains(&Leftover::Fault(fault)) => {
                format!("You did not escalate, although {}.", truth::reason_to_escalate(&situation.faults[fault]))
            }
            Flaw::Slow => against(own, best, "with the recommended steps, begun promptly"),
            Flaw::Unlucky => format!(
                "It was sound for what you knew, but not for this fault. {}",
                against(debrief.real(index), debrief.real(0), "if nobody had acted")
            ),
            _ => continue,
        });
    }
    sentences
}

fn damage(system: System, damage: Damage) -> String {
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
            "There was no quorum, so {} may have held writes that no reachable replica had. This rerun shows no loss.",
            system.name(node)
        ),
        Damage::ErasedDatabase => "You erased both instances of db at once. They hold no data in this model, but real ones would have lost all of it.".to_owned(),
Damage::LostService(node) => {
            format!("You stopped {}, the last healthy instance of its service.", system.name(node))
        }
    }
}

/// Says why the response fell short.
fn unfinished(debrief: &Debrief, own: &Outcome) -> String {
    let situation = &debrief.case.situation;
    let faults = own.left[0].iter().filter_map(|it| match it {
        Leftover::Fault(index) => Some(truth::cure(situation, &situation.faults[*index])),
        Leftover::Corrupt(_) => Some("A rollback repairs no data.".to_owned()),
        Leftover::OutOfService(_) => None,
    });
    match (faults.collect::<Vec<_>>().join(" "), own.left[0].is_empty()) {
        (_, true) => {
            "It worked, but you had not seen that, and it fails with faults that look the same."
                .into()
        }
        (text, _) if text.is_empty() => "A node that stays out of service costs redundancy.".into(),
        (text, _) => text,
    }
}

fn overdone(debrief: &Debrief, needless: &[Action]) -> String {
    let (situation, system) = (&debrief.case.situation, debrief.case.situation.system);
    let nodes = |verb: fn(Node) -> Action| -> Vec<Node> {
        system.nodes().filter(|node| needless.contains(&verb(*node))).collect()
    };
    let [restarted, removed, replaced] =
        [Action::Restart, Action::Remove, Action::Replace].map(nodes);
    let verbs = [("restart", &restarted), ("take out", &removed), ("replace", &replaced)];
    let aimed = verbs.into_iter().filter(|(_, nodes)| !nodes.is_empty());
    let aimed = aimed.map(|(verb, nodes)| format!("{verb} {}", names(system, nodes)));
    let others = needless.iter().filter(|it| it.node().is_none()).map(|it| action(system, *it));
    let is_partitioned =
        |node| situation.faults.iter().any(|it| it.kind == Kind::Split && it.nodes.contains(node));
    let why = match system {
        _ if replaced.iter().any(is_partitioned) => " The fault lay in the network.",
        _ if replaced.is_empty() => "",
        System::Store => " A replacement erases a good copy of the data, and cannot be undone.",
        System::Services => " A replacement is slow, and cannot be undone.",
    };
    format!("There was no need to {}.{why}", english::list(aimed.chain(others), "or"))
}
