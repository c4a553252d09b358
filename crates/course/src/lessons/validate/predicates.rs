//! Validates the names in a predicate: properties, faults, mechanisms, nodes and events.
//!
//! `path` locates the predicate in the exercise file. `field_path` extends it to a named field, and
//! `index_path` to a positional argument: in `After("crash", p)`, index 0 is the name and 1 is `p`.

use std::collections::BTreeSet;

use faultlab_lab::Problem;
use faultlab_lab::parse::source_map::Step;
use faultlab_lab::parse::translate_ron_errors::{a as with_article, did_you_mean, one_of};
use faultlab_protocols::faults::{FAULTS, Variant};
use faultlab_protocols::mechanisms::{self, Mechanism};
use faultlab_protocols::oracles::ORACLES;
use faultlab_sim::Span;
use itertools::Itertools;

use super::{Validator, field_path, index_path};
use crate::lessons::conditions::predicate::{NodeRef, Predicate};

/// The names that are in scope at a point in an exercise.
#[derive(Default)]
pub(super) struct Scope {
    /// Number of nodes in the scenario.
    pub node_count: u16,
    /// Names of the events that earlier exercise steps recorded in the current run.
    pub events: BTreeSet<String>,
    /// Names of the events that earlier exercise steps recorded in any run. Text placeholders may
    /// refer to any of them.
    pub all_events: BTreeSet<String>,
    /// Names of the earlier exercise steps and comparison runs, which `from` and `In` may refer to.
    pub runs: BTreeSet<String>,
}

/// Maximum nesting depth of a predicate. Deeper ones would be unreadable.
const DEPTH_MAX: usize = 8;
/// Maximum number of operands of `All` or `Any`.
const OPERANDS_MAX: usize = 16;
/// What an error message says that an unknown event name should be.
const EARLIER_EVENT: &str = "event that an earlier step named";

impl Validator<'_> {
    /// Checks that every property, fault, node or event that `predicate` names exists. `path` is
    /// its location in the exercise file.
    pub(super) fn check_predicate(&mut self, predicate: &Predicate, path: &[Step]) {
        self.check_nested(predicate, path, 0);
    }

    fn check_nested(&mut self, predicate: &Predicate, path: &[Step], depth: usize) {
        if depth > DEPTH_MAX {
            let expected = format!("at most {DEPTH_MAX}");
            self.problems.push(Problem::at(path, "this predicate is nested too deeply", expected));
            return;
        }
        match predicate {
            Predicate::All(parts) | Predicate::Any(parts) => {
                let list_path = index_path(path, 0);
                self.check_count(parts.len(), 1..=OPERANDS_MAX, "predicates", &list_path);
                for (index, part) in parts.iter().enumerate() {
                    self.check_nested(part, &index_path(&list_path, index), depth + 1);
                }
            }
            Predicate::Not(part) => self.check_nested(part, &index_path(path, 0), depth + 1),
            Predicate::After(name, part) => {
                self.check_event_in_this_run(name, &index_path(path, 0));
                self.check_nested(part, &index_path(path, 1), depth + 1);
            }
            Predicate::In(name, part) => {
                let kind = "run of a comparison or name of an earlier step";
                self.check_run_exists(name, kind, &index_path(path, 0));
                // The inner predicate is evaluated in another run, so it may refer to the named
                // events of any run, not just the current one.
                let all_events = self.scope.all_events.clone();
                let outer_events = std::mem::replace(&mut self.scope.events, all_events);
                self.check_nested(part, &index_path(path, 1), depth + 1);
                self.scope.events = outer_events;
            }
            _ => self.check_leaf(predicate, path),
        }
    }

    /// Validates a predicate that contains no other predicates.
    fn check_leaf(&mut self, predicate: &Predicate, path: &[Step]) {
        match predicate {
            Predicate::Event(name) => self.check_event_in_this_run(name, &index_path(path, 0)),
            Predicate::Found(name) | Predicate::Cleared(name) => {
                let properties = ORACLES.iter().map(|oracle| oracle.property).collect_vec();
                self.require_one_of(name, "property", &properties, &index_path(path, 0));
            }
            Predicate::Stage { fault: 0, .. } => {
                self.report(path, "fault", "there is no fault 0", "a number from 1");
            }
            Predicate::Fault { is: name, on, .. } => {
                self.check_fault_name(name, &field_path(path, "is"));
                self.check_node_selector(on, &field_path(path, "on"));
            }
            Predicate::Contained { by, at } => {
                self.check_mechanism_name(by, &field_path(path, "by"));
                self.check_node_selector(at, &field_path(path, "at"));
            }
            Predicate::HealthReported { node, .. } => {
                self.check_node_selector(node, &field_path(path, "node"));
            }
            Predicate::NodeState { who, .. } => {
                self.check_node_selector(who, &field_path(path, "who"));
            }
            Predicate::Leads(who)
            | Predicate::Returned(who)
            | Predicate::Forgot(who)
            | Predicate::Appended(who) => self.check_node_selector(who, &index_path(path, 0)),
            Predicate::Answered { times: 0, .. } => {
                self.report(path, "times", "`times: 0` is always true", "a number from 1");
            }
            Predicate::Passed(duration) if *duration == Span::ZERO => {
                let message = "a duration of 0 is always true";
                let expected = "a duration such as \"2s\"";
                self.problems.push(Problem::at(&index_path(path, 0), message, expected));
            }
            Predicate::Received { from, by } => {
                self.check_node_selector(from, &field_path(path, "from"));
                self.check_node_selector(by, &field_path(path, "by"));
            }
            Predicate::Diverged => {
                let expected = "an event; only the `until` of a Compare may be `Diverged`";
                self.problems.push(Problem::at(
                    path,
                    "`Diverged` needs two runs to compare",
                    expected,
                ));
            }
            _ => {}
        }
    }

    /// Checks that `name` is the name or the display title of a fault. Only titles are suggested.
    fn check_fault_name(&mut self, name: &str, path: &[Step]) {
        let variants = FAULTS.iter().flat_map(|class| class.variants);
        if !variants.clone().any(|variant| variant.name == name) {
            self.require_one_of(name, "fault", &variants.map(Variant::title).collect_vec(), path);
        }
    }

    fn check_mechanism_name(&mut self, name: &str, path: &[Step]) {
        if mechanisms::find(name).is_none() {
            let titles = mechanisms::all().map(Mechanism::title).collect_vec();
            self.require_one_of(name, "mechanism", &titles, path);
        }
    }

    /// Checks that the nodes or the event that a node selector refers to exist.
    pub(super) fn check_node_selector(&mut self, selector: &NodeRef, path: &[Step]) {
        let path = index_path(path, 0);
        let addresses = match selector {
            NodeRef::Node(node) => std::slice::from_ref(node),
            NodeRef::Nodes(nodes) => nodes.as_slice(),
            NodeRef::Same(event) => return self.check_event_in_this_run(event, &path),
            NodeRef::Anybody | NodeRef::Leader | NodeRef::Follower => return,
        };
        let node_count = self.scope.node_count;
        let unknown = addresses
            .iter()
            .find(|address| address.node().is_none_or(|number| number > node_count));
        if let Some(node) = unknown {
            let expected = format!("a node from n1 to n{node_count}");
            self.problems.push(Problem::at(&path, format!("there is no node `{node}`"), expected));
        }
    }

    /// Checks that an earlier exercise step recorded an event called `name` in the current run.
    pub(super) fn check_event_in_this_run(&mut self, name: &str, path: &[Step]) {
        if self.scope.events.contains(name) {
            return;
        }
        let mut problem = unknown_name(name, EARLIER_EVENT, &as_strs(&self.scope.events), path);
        if self.scope.all_events.contains(name) {
            problem.message = format!("`{name}` happened in a different run");
            problem.help = Some(format!("use In(\"{name}\", …) to refer to that run"));
        }
        self.problems.push(problem);
    }

    /// Checks that an earlier exercise step recorded an event called `name`, in any run.
    pub(super) fn check_event_in_any_run(&mut self, name: &str, path: &[Step]) {
        if !self.scope.all_events.contains(name) {
            self.problems.push(unknown_name(
                name,
                EARLIER_EVENT,
                &as_strs(&self.scope.all_events),
                path,
            ));
        }
    }

    /// Checks that `name` is an earlier step, or a run of an earlier comparison.
    pub(super) fn check_run_exists(&mut self, name: &str, kind: &str, path: &[Step]) {
        if !self.scope.runs.contains(name) {
            self.problems.push(unknown_name(name, kind, &as_strs(&self.scope.runs), path));
        }
    }

    /// Checks that `name` is one of the `known` names.
    pub(super) fn require_one_of(&mut self, name: &str, kind: &str, known: &[&str], path: &[Step]) {
        if !known.contains(&name) {
            self.problems.push(unknown_name(name, kind, known, path));
        }
    }
}

/// Says that `name` is not a `kind`, such as a property, and suggests a close match.
fn unknown_name(name: &str, kind: &str, known: &[&str], path: &[Step]) -> Problem {
    let message = format!("`{name}` isn't {}", with_article(kind));
    Problem { help: did_you_mean(name, known), ..Problem::at(path, message, one_of(known)) }
}

fn as_strs(names: &BTreeSet<String>) -> Vec<&str> {
    names.iter().map(String::as_str).collect()
}
