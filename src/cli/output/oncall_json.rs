//! The JSON form of an on-call case's answer, as docs/json.md describes it.
//!
//! A case is a generated outage for the user to diagnose. Its `Debrief` has the facts, and its
//! `Report` has the same facts in English.
//!
//! To *page* is to alert the on-call engineer. *Decoys* are unrelated events, a *bystander* is a
//! healthy instance that looked faulty, and *lookalikes* are faults with the same symptoms.

use faultlab_course::oncall::case::fault::Location;
use faultlab_course::oncall::debrief::Debrief;
use faultlab_course::oncall::mitigation::Action;
use faultlab_course::oncall::{Class, Node, System};
use faultlab_sim::Instant;
use serde_json::{Value, json};

use crate::tui::oncall::text::{self, Report};

/// Builds the whole answer. `token` is the replay token of the case's run.
pub(crate) fn answer(debrief: &Debrief, report: &Report, token: &str) -> Value {
    let case = &debrief.case;
    let telemetry = &debrief.telemetry;
    let traffic = telemetry.traffic_since(case.situation.onset);
    json!({
        "case": case.number.get(),
        "level": case.number.level() as u8,
        "system": if telemetry.system == System::Store { "store" } else { "services" },
        "onset_us": case.situation.onset.0,
        "page_us": telemetry.paged_at.0,
        "decision_us": telemetry.now.0,
        "page": text::alerts(telemetry.system, &telemetry.page),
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
        "bystander": report.bystander.as_ref().map(|bystander| &bystander.long),
        "lookalikes": report.lookalikes,
        "actions": actions(debrief, report),
        "recommendation": report.recommendation_sentence(),
        "follow_up": report.follow_up(),
        "lesson": report.lesson,
        "token": token,
        // The number of generated cases that were discarded as unfair.
        "rejected_draws": case.rejected.len(),
    })
}

/// Lists the case's faults, each with the answers that are accepted and the evidence for it.
fn faults(debrief: &Debrief, report: &Report) -> Vec<Value> {
    let case = &debrief.case;
    let system = case.situation.system;
    let mut faults = Vec::new();
    for (index, (fault, answer)) in case.situation.faults.iter().zip(&case.answers).enumerate() {
        // An exclusion is an observation that rules out some failure classes. The report has a line
        // of evidence for each, and then one more line, which rules out none.
        let ruled_out =
            answer.exclusions.iter().map(|exclusion| ids(&exclusion.classes)).chain([Vec::new()]);
        let mut evidence = Vec::new();
        for (line, classes) in report.evidence[index].iter().zip(ruled_out) {
            evidence.push(json!({
                "text": line.observation,
                "rules_out": classes,
                "decisive": line.is_decisive,
            }));
        }

        faults.push(json!({
            "class": answer.class.id(),
            "nodes": names(system, &fault.nodes),
            "accepted_classes": ids(&answer.accepted()),
            "accepted_nodes": names(system, &answer.nodes),
            "lives_in": match fault.location {
                Location::Process => "process",
                Location::Release => "release",
                Location::Machine => "machine",
                Location::Environment => "environment",
            },
            "text": report.faults[index],
            "evidence": evidence,
        }));
    }
    faults
}

fn ids(classes: &[Class]) -> Vec<&'static str> {
    classes.iter().map(|class| class.id()).collect()
}

fn names(system: System, nodes: &[Node]) -> Vec<&'static str> {
    nodes.iter().map(|node| system.name(*node)).collect()
}

/// Lists the mitigation plans that the debrief compares, each with its steps and its outcome.
fn actions(debrief: &Debrief, report: &Report) -> Vec<Value> {
    let system = debrief.telemetry.system;
    let mut plans = Vec::new();
    for line in &report.reruns {
        let outcome = &debrief.comparison.outcomes[line.index];
        let steps: Vec<Value> =
            outcome.plan.iter().map(|timed| step(system, timed.at, timed.action)).collect();
        plans.push(json!({
            "steps": steps,
            "bad_during": outcome.during,
            "bad_later": outcome.later,
            "best": debrief.comparison.best == line.index,
            "restores": line.restores,
        }));
    }
    plans
}

fn step(system: System, at: Instant, action: Action) -> Value {
    let (name, node) = match action {
        Action::Escalate => ("escalate", None),
        Action::Return(node) => ("put-back", Some(node)),
        Action::Replace(node) => ("replace", Some(node)),
        Action::RollBack => ("roll-back", None),
        Action::Shed => ("shed-load", None),
        Action::Restart(node) => ("restart", Some(node)),
        Action::Remove(node) => ("take-out", Some(node)),
    };
    json!({ "action": name, "node": node.map(|node| system.name(node)), "at_us": at.0 })
}
