//! The JSON form of an on-call case's answer, as docs/json.md describes it.

use serde_json::{Value, json};

use crate::oncall::case::fault::Home;
use crate::oncall::debrief::Debrief;
use crate::oncall::mitigation::Action;
use crate::oncall::{Class, Node, System};
use crate::sim::Instant;
use crate::tui::oncall::text::{self, Report};

pub fn answer(debrief: &Debrief, report: &Report, token: &str) -> Value {
    let (case, seen) = (&debrief.case, &debrief.telemetry);
    let traffic = seen.traffic_since(case.situation.onset);
    json!({
        "case": case.number.get(),
        "level": case.number.level() as u8,
        "system": if seen.system == System::Store { "store" } else { "services" },
        "onset_us": case.situation.onset.0,
        "page_us": seen.paged_at.0,
        "decision_us": seen.now.0,
        "page": text::alerts(seen.system, &seen.page),
        "faults": faults(debrief, report),
        "errors": report.errors,
        "failure": {
            "text": report.failures.join(" "),
            "requests": traffic.ended(),
            "slow": traffic.slow,
            "failed": traffic.failed,
            "wrong": traffic.wrong,
        },
        "decoys": report.decoys,
        "bystander": report.bystander.as_ref().map(|[long, _]| long),
        "lookalikes": report.lookalikes,
        "actions": actions(debrief, report),
        "recommendation": report.steps(),
        "follow_up": report.follow_up(),
        "lesson": report.lesson,
        "token": token,
        "rejected_draws": case.rejected.len(),
    })
}

fn ids(classes: &[Class]) -> Vec<&'static str> {
    classes.iter().map(|class| class.id()).collect()
}

fn faults(debrief: &Debrief, report: &Report) -> Vec<Value> {
    let (case, mut faults) = (&debrief.case, Vec::new());
    let names = |nodes: &[Node]| -> Vec<&str> {
        nodes.iter().map(|node| case.situation.system.name(*node)).collect()
    };
    for (index, (fault, answer)) in case.situation.faults.iter().zip(&case.answers).enumerate() {
        let ruled_out = answer.exclusions.iter().map(|it| ids(&it.classes)).chain([Vec::new()]);
        let evidence = report.evidence[index].iter().zip(ruled_out).map(|(line, classes)| {
            json!({ "text": line.observation, "rules_out": classes, "decisive": line.is_decisive })
        });
        faults.push(json!({
            "class": answer.class.id(),
            "nodes": names(&fault.nodes),
            "accepted_classes": ids(&answer.accepted()),
            "accepted_nodes": names(&answer.nodes),
            "lives_in": match fault.home {
                Home::Process => "process",
                Home::Release => "release",
                Home::Machine => "machine",
                Home::Environment => "environment",
            },
            "text": report.faults[index],
            "evidence": evidence.collect::<Vec<_>>(),
        }));
    }
    faults
}

fn actions(debrief: &Debrief, report: &Report) -> Vec<Value> {
    let step = |&(at, action): &(Instant, Action)| {
        let (name, node) = match action {
            Action::Escalate => ("escalate", None),
            Action::Return(node) => ("put-back", Some(node)),
            Action::Replace(node) => ("replace", Some(node)),
            Action::RollBack => ("roll-back", None),
            Action::Shed => ("shed-load", None),
            Action::Restart(node) => ("restart", Some(node)),
            Action::Remove(node) => ("take-out", Some(node)),
        };
        json!({ "action": name, "node": node.map(|node| debrief.telemetry.system.name(node)), "at_us": at.0 })
    };
    let outcomes = report.actions.iter().map(|line| {
        let outcome = &debrief.comparison.outcomes[line.index];
        json!({
            "steps": outcome.plan.iter().map(step).collect::<Vec<_>>(),
            "bad_during": outcome.during,
            "bad_later": outcome.later,
            "best": debrief.comparison.best == line.index,
            "restores": line.restores,
        })
    });
    outcomes.collect()
}
