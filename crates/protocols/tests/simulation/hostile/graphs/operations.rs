//! Adds admin commands, faulty updates, and operators who respond to an outage.

use super::Dice;
use super::case::{GraphCase, Place};
use super::shape::{DB, REPLICA, Shape};
use super::storm::{Planned, START, WINDOW};

const OPERATORS: &str = "ops";
const MONITORING: &str = "health_check: (interval: \"500ms\", timeout: \"300ms\")";
/// The longest time for which a command stops instances, in milliseconds.
const STOP_MAX: u64 = 6_000;

pub fn add(case: &mut GraphCase, shape: &Shape, dice: &mut Dice) {
    if dice.percent(25) {
        add_command(case, shape, dice);
    }
    match dice.between(1, 10) {
        1 => add_repairs(case, shape),
        2..=4 => add_actions(case, shape, dice),
        _ => {}
    }
}

fn any_service(shape: &Shape, dice: &mut Dice) -> &'static str {
    shape.services[dice.between(0, shape.services.len() as u64 - 1) as usize].name
}

/// Adds a command that nobody confirms, so that it is rolled back.
fn add_command(case: &mut GraphCase, shape: &Shape, dice: &mut Dice) {
    let fields = [
        format!("at: \"{}ms\"", START + dice.between(0, WINDOW)),
        format!("stops: \"{}\"", any_service(shape, dice)),
        format!("replicas: {}", dice.pick(&[0, 0, 1])),
        format!("confirm: \"{}ms\"", dice.magnitude(100, STOP_MAX)),
        format!("disconnects: {}", dice.percent(25)),
    ];
    case.require(Place::Service("tool"), "replicas: 1");
    case.vary(Place::Service("tool"), format!("command: ({})", fields.join(", ")));
    if dice.percent(30) {
        case.require(Place::Call("tool", "audit"), "timeout: \"1s\"");
        case.require(Place::Service("audit"), format!("guards: [\"{DB}\"]"));
    }
    // A paused instance starts its timer late.
    case.calm += STOP_MAX;
}

/// Adds operators whose tools depend on the service that they watch.
fn add_repairs(case: &mut GraphCase, shape: &Shape) {
    let repairs = "repairs: (after: \"1s\", by_hand: \"2s..4s\")";
    case.require(Place::Service(OPERATORS), format!("{MONITORING}, {repairs}"));
    case.require(Place::Call(OPERATORS, shape.services[0].name), "timeout: \"2s\"");
}

/// Adds operators with a script. An action can be lost, so each one that ends an outage is due
/// after the storm.
fn add_actions(case: &mut GraphCase, shape: &Shape, dice: &mut Dice) {
    let paused = any_service(shape, dice);
    let mut actions = vec![(START + dice.between(0, WINDOW), paused, "Pause")];
    let after = case.calm + 500;
    actions.push((after, paused, "Resume"));
    actions.push((after, any_service(shape, dice), "Workers(300)"));
    if dice.percent(60) {
        let subscriber = add_faulty_update(case, shape, dice);
        actions.push((after, "cloud", "Withdraw"));
        actions.push((after + 500, subscriber, "Restore(\"300ms\")"));
    }
    if shape.has(REPLICA) {
        actions.push((after + 6_000, DB, "Restore(\"300ms\")"));
        actions.push((after + 6_000, DB, "Promote"));
    }
    let mut texts = Vec::new();
    for (number, (at, on, does)) in (1..).zip(actions) {
        texts.push(format!("(id: \"a{number}\", at: \"{at}ms\", on: \"{on}\", does: {does})"));
        case.calm = case.calm.max(at + 100);
    }
    let repairs = format!("repairs: (actions: [{}])", texts.join(", "));
    case.require(Place::Service(OPERATORS), format!("{MONITORING}, {repairs}"));
    // The script starts only once they have noticed an outage.
    case.require(Place::Call(OPERATORS, "status"), "timeout: \"1s\"");
    case.require(Place::Service("status"), "replicas: 1");
    let text = "Kill(node: Node(\"status\"))".to_owned();
    case.faults.insert(0, Planned { at: 1, until: START, text, is_needed: true });
}

/// Adds an update that crashes one service, and returns that service.
fn add_faulty_update(case: &mut GraphCase, shape: &Shape, dice: &mut Dice) -> &'static str {
    let subscriber = any_service(shape, dice);
    let at = START + dice.between(0, WINDOW);
    let stages = dice.pick(&["[]", "[0.5]"]);
    case.require(Place::Service("cloud"), format!("release: (at: \"{at}ms\", stages: {stages})"));
    case.vary(Place::Service(subscriber), "updates: (from: \"cloud\", interval: \"500ms\")");
    let text = format!("SoftwareBug(nodes: Node(\"{subscriber}\"))");
    case.faults.insert(0, Planned { at: 1, until: case.calm, text, is_needed: false });
    subscriber
}
