//! Checks the literal node names and numbers in an exercise's text against its runs.
//!
//! Placeholders are always right, because the run fills them. A literal can be wrong from the
//! start, or become wrong when the seed or a setting changes.
//!
//! [`check`] plays the exercise and collects the [`Facts`] of each step. It then scans each text
//! word by word. For example, "n2 is the leader" is reported unless `n2` led during that step, and
//! "150 ms" unless that duration is a setting, a measurement or one of the exercise's `figures`.

use std::collections::BTreeSet;

use faultlab_lab::parse::source_map::Step::{self, Field, Item};
use faultlab_lab::{Problem, Session, write_ron};
use faultlab_sim::Address;
use itertools::Itertools;

use super::cluster_claims::{NODE_WORDS, Sizes};
use super::visit_pages;
use crate::lessons::format::extract_text::{address, texts, words};
use crate::lessons::format::{Choice, Exercise, ExerciseStep};
use crate::lessons::tutor::Tutor;
use crate::lessons::tutor::diagrams_and_metrics::MetricValue;

const NUMBER_WORDS: [&str; 21] = [
    "zero",
    "one",
    "two",
    "three",
    "four",
    "five",
    "six",
    "seven",
    "eight",
    "nine",
    "ten",
    "eleven",
    "twelve",
    "thirteen",
    "fourteen",
    "fifteen",
    "sixteen",
    "seventeen",
    "eighteen",
    "nineteen",
    "twenty",
];
/// Numbers that differ by less than this are equal, despite floating-point rounding.
const ROUNDING_TOLERANCE: f64 = 1e-6;
/// The words by which a text may call a node the leader.
const LEADING_ROLES: [&str; 4] = ["leader", "primary", "coordinator", "commander"];

/// A number from an exercise's text or from its run, tagged with its unit: none, milliseconds or
/// nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Quantity {
    Plain(f64),
    Millis(f64),
    Nodes(f64),
}

/// The facts observed during one exercise step, such as which nodes were leaders or crashed,
/// collected over all its runs. The node names and numbers in the step's text are checked against
/// them.
#[derive(Clone, Debug, Default)]
struct Facts {
    /// Whether the step's diagram shows a run. If not, its text is not checked.
    shows_run: bool,
    /// The nodes, clients and monitors that exist.
    members: BTreeSet<Address>,
    node_count: usize,
    sizes: Sizes,
    leaders: BTreeSet<Address>,
    crashed: BTreeSet<Address>,
    paused: BTreeSet<Address>,
    selected: BTreeSet<Address>,
    epochs: BTreeSet<u64>,
    /// The values of the metrics that the step displays.
    measured: Vec<Quantity>,
}

impl Facts {
    /// Adds the facts of the page that the tutor now shows.
    fn observe(&mut self, tutor: &Tutor, session: &Session) {
        self.shows_run = tutor.current_diagram().shows_run();
        if let Some(node) = tutor.selects(session) {
            self.selected.insert(node);
        }
        self.observe_run(tutor, session);
        if let Some(comparison) = &tutor.compared_runs {
            for run in &comparison.others {
                self.observe_run(tutor, &run.session);
            }
        }
    }

    fn observe_run(&mut self, tutor: &Tutor, session: &Session) {
        let snapshot = session.snapshot();
        self.node_count = self.node_count.max(snapshot.nodes.len());
        self.sizes.observe(session.scenario());
        self.members.extend((1..=snapshot.clients).map(Address::Client));
        self.members.extend((1..=snapshot.monitors).map(Address::Monitor));

        for node in &snapshot.nodes {
            let status = node.status;
            self.members.insert(node.address);
            self.epochs.insert(status.epoch);
            if status.role.is_leading() {
                self.leaders.insert(node.address);
            }
            if node.is_crashed() {
                self.crashed.insert(node.address);
            } else if node.is_paused() {
                self.paused.insert(node.address);
            }
        }

        for reading in tutor.metric_readings(session) {
            self.measured.push(match reading.value {
                MetricValue::Count(count) => Quantity::Plain(count as f64),
                MetricValue::Duration(span) => Quantity::Millis((span.0 / 1_000) as f64),
                MetricValue::Pending => continue,
            });
        }
    }

    fn merge(mut self, other: &Facts) -> Facts {
        self.node_count = self.node_count.max(other.node_count);
        self.sizes.extend(&other.sizes);
        self.members.extend(&other.members);
        self.leaders.extend(&other.leaders);
        self.crashed.extend(&other.crashed);
        self.paused.extend(&other.paused);
        self.epochs.extend(&other.epochs);
        self.measured.extend(&other.measured);
        self
    }
}

/// Lists the hard-coded node names and numbers in the exercise's texts that its runs contradict.
pub(crate) fn check(exercise: &Exercise) -> Vec<Problem> {
    let mut facts_by_step = vec![Facts::default(); exercise.steps().len()];
    visit_pages::visit_all_pages(exercise, &mut |tutor, session| {
        facts_by_step[tutor.step_index].observe(tutor, session);
    });
    // Skip exercises about an incident: their numbers are checked separately, against the
    // incident's sources.
    if exercise.scenario.incident().is_some() {
        return Vec::new();
    }

    let mut problems = Vec::new();
    for (path, text) in texts(exercise) {
        // A text outside the steps, such as the exercise's goal, has no run to check against.
        let &[Field("steps"), Item(step_index), ref path_in_step @ ..] = &path[..] else {
            continue;
        };
        let step = &exercise.steps()[step_index];
        let step_facts = &facts_by_step[step_index];
        if !step_facts.shows_run || is_wrong_option(step, path_in_step) {
            continue;
        }

        // A `Predict` step's text describes events that happen in later steps. Check it against
        // what is observed from this step up to the `Explain` step that reveals the outcome.
        let last = exercise.explain_step_index(step_index).unwrap_or(step_index);
        let facts = facts_by_step[step_index..=last].iter().fold(step_facts.clone(), Facts::merge);
        let mut known = quotable_numbers(exercise, step);
        known.extend(&facts.measured);

        let words = words(text);
        for index in 0..words.len() {
            let mismatch = check_address(&words, index, &facts)
                .or_else(|| check_number(&words, index, &facts, &known))
                .or_else(|| check_cluster_claim(&words, index, &facts.sizes, &known));
            if let Some(Mismatch { message, expected }) = mismatch {
                problems.push(Problem::at(&path, message, expected));
            }
        }
    }
    problems
}

/// Returns whether `path` leads to the text of a wrong option, which is meant to be false.
fn is_wrong_option(step: &ExerciseStep, path: &[Step]) -> bool {
    let [Field("options"), Item(index), Field("text")] = path else {
        return false;
    };
    step.question().is_some_and(|asked| matches!(asked.options[*index], Choice::Wrong { .. }))
}

/// A word of the text that the run contradicts.
struct Mismatch {
    message: String,
    expected: String,
}

/// If `words[index]` names a node, client or monitor, checks that it exists and that claims about
/// it, such as "n1 is the leader", are true in the run.
fn check_address(words: &[String], index: usize, facts: &Facts) -> Option<Mismatch> {
    let node = address(&words[index])?;
    if !facts.members.contains(&node) {
        let message = format!("there is no `{node}` in this step's run");
        return Some(Mismatch { message, expected: list_addresses(&facts.members) });
    }

    let following: Vec<&str> = words[index + 1..].iter().map(String::as_str).collect();
    let follows_role = index > 0 && LEADING_ROLES.contains(&words[index - 1].as_str());
    // Recognise a claim about the node, and look up the nodes of which that claim is true.
    let (claim, true_of) = match following[..] {
        ["is", "the", "new", role, ..] | ["is" | "became", "the", role, ..] | ["the", role, ..]
            if LEADING_ROLES.contains(&role) =>
        {
            ("the leader", &facts.leaders)
        }
        ["leads", ..] => ("the leader", &facts.leaders),
        ["has", "crashed", ..] | ["is", "down", ..] => ("crashed", &facts.crashed),
        ["is", "paused", ..] => ("paused", &facts.paused),
        ["is", "selected", ..] => ("selected", &facts.selected),
        _ if follows_role => ("the leader", &facts.leaders),
        _ => return None,
    };
    if true_of.contains(&node) {
        return None;
    }
    Some(Mismatch {
        message: format!("`{node}` is not {claim} in this step's run"),
        expected: format!("a node that is {claim} here: {}", list_addresses(true_of)),
    })
}

fn list_addresses(addresses: &BTreeSet<Address>) -> String {
    if addresses.is_empty() { "none".to_owned() } else { addresses.iter().join(", ") }
}

/// Parses a number such as `three`, `0.5` or `1,500`.
fn parse_number(word: &str) -> Option<f64> {
    if let Some(number) = NUMBER_WORDS.iter().position(|spelled| *spelled == word) {
        return Some(number as f64);
    }
    if !word.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    word.replace(',', "").parse().ok()
}

fn in_millis(value: f64, unit: &str) -> Option<Quantity> {
    match unit {
        "us" => Some(Quantity::Millis(value / 1_000.0)),
        "ms" | "millisecond" | "milliseconds" => Some(Quantity::Millis(value)),
        "s" | "second" | "seconds" => Some(Quantity::Millis(value * 1_000.0)),
        _ => None,
    }
}

/// If `words[index]` is a number, checks that it matches a setting or measurement of the run.
fn check_number(
    words: &[String],
    index: usize,
    facts: &Facts,
    known: &[Quantity],
) -> Option<Mismatch> {
    let word_at = |index: usize| words.get(index).map_or("", String::as_str);
    let word = word_at(index);
    let numeral = word.trim_suffix('%');
    let number = parse_number(numeral)?;
    // Find the number's unit. In a range such as "150 to 300 ms", it follows the second number.
    let unit = if word_at(index + 1) == "to" { word_at(index + 3) } else { word_at(index + 1) };
    let before = index.checked_sub(1).map_or("", word_at);

    let is_known = |quantity: Quantity| known.iter().any(|other| is_same(*other, quantity));
    let (quoted, is_true) = if let Some(duration) = in_millis(number, unit) {
        (format!("{numeral} {unit}"), is_known(duration))
    } else if matches!(before, "term" | "epoch" | "view") && numeral.parse::<u64>().is_ok() {
        (format!("{before} {numeral}"), facts.epochs.contains(&(number as u64)))
    } else if NODE_WORDS.contains(&unit) {
        // The text may be about some of the nodes, so any count up to the cluster size is fine.
        let is_possible = number <= facts.node_count as f64;
        (format!("{numeral} {unit}"), is_possible || is_known(Quantity::Nodes(number)))
    } else if word.ends_with('%') {
        // A setting may give 30% as either 30 or 0.3.
        let shares = [number, number / 100.0].map(Quantity::Plain);
        (word.to_owned(), shares.into_iter().any(is_known))
    } else {
        // Do not check numbers below 10, which are usually keyboard keys or list numbers, or
        // numbers that look like years.
        let is_exempt = number < 10.0 || (1950.0..2100.0).contains(&number);
        (numeral.to_owned(), is_exempt || is_known(Quantity::Plain(number)))
    };
    if is_true {
        return None;
    }
    let expected = "the run's own value, a placeholder, or an entry in the lesson's `figures`";
    Some(Mismatch {
        message: format!("`{quoted}` is no setting or measurement of this step's run"),
        expected: expected.to_owned(),
    })
}

/// If `words[index]` gives the size of the cluster or of a quorum, checks it.
fn check_cluster_claim(
    words: &[String],
    index: usize,
    sizes: &Sizes,
    known: &[Quantity],
) -> Option<Mismatch> {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let number = parse_number(words[index])?;
    let correction = sizes.correction(&words, index, number as usize)?;

    let is_declared = known.iter().any(|figure| is_same(*figure, Quantity::Nodes(number)));
    let is_conditional = words.iter().any(|word| matches!(*word, "if" | "would"));
    let names_other_cluster = words.iter().enumerate().any(|(other, word)| {
        let count = parse_number(word).filter(|_| other != index);
        count.is_some_and(|count| sizes.is_other_cluster(&words, other, count as usize))
    });
    if is_declared || is_conditional || names_other_cluster {
        return None;
    }
    Some(Mismatch {
        message: format!("`{}` is wrong: in this step's run, {correction}", words[index]),
        expected: format!("that number, or \"{number} nodes\" in the lesson's `figures`"),
    })
}

fn is_same(one: Quantity, other: Quantity) -> bool {
    match (one, other) {
        (Quantity::Plain(a), Quantity::Plain(b))
        | (Quantity::Millis(a), Quantity::Millis(b))
        | (Quantity::Nodes(a), Quantity::Nodes(b)) => (a - b).abs() < ROUNDING_TOLERANCE,
        _ => false,
    }
}

/// Lists the numbers that a step's text may quote: those in its run's settings, faults and
/// durations, and those that the exercise declares in `figures`.
fn quotable_numbers(exercise: &Exercise, step: &ExerciseStep) -> Vec<Quantity> {
    let mut texts = settings_as_ron(exercise, step);
    // Write a figure such as `1,500 ms` as a setting would be written: `1500ms`.
    texts.extend(exercise.figures.iter().map(|figure| figure.replace([' ', ','], "")));

    // Split into tokens such as `0.5` and `150ms..300ms`, and then split the ranges.
    let tokens =
        texts.iter().flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && c != '.'));
    tokens.flat_map(|token| token.split("..")).filter_map(parse_quantity).collect()
}

/// Serialises everything that configures a step's run, so that its numbers can be read off the
/// text.
fn settings_as_ron(exercise: &Exercise, step: &ExerciseStep) -> Vec<String> {
    let mut texts = Vec::new();
    // A question's separate run is independent of the other steps.
    let steps_of_run = if let Some(scene) = step.scene() {
        texts.push(write_ron(scene.base_scenario(exercise)));
        texts.push(write_ron(&(&scene.faults, scene.at, scene.until)));
        std::slice::from_ref(step)
    } else {
        texts.push(write_ron(exercise.scenario()));
        exercise.steps()
    };

    for step in steps_of_run {
        texts.extend(step.probes().iter().map(|probe| write_ron(&(&probe.with, &probe.change))));
        texts.push(match step {
            ExerciseStep::Do(task) => write_ron(&(&task.keys, &task.goal, &task.solutions)),
            ExerciseStep::Watch(watch) => write_ron(&watch.until),
            ExerciseStep::Compare(compare) => write_ron(&(&compare.runs, &compare.until)),
            ExerciseStep::Explain(explain) => write_ron(&explain.events),
            _ => continue,
        });
    }
    texts.into_iter().filter_map(Result::ok).collect()
}

/// Parses a number with an optional unit, such as `150ms`, `0.5` or `7nodes`.
fn parse_quantity(token: &str) -> Option<Quantity> {
    let (number, unit) = token.split_at(token.find(char::is_alphabetic).unwrap_or(token.len()));
    let number = parse_number(number)?;
    match unit {
        "" => Some(Quantity::Plain(number)),
        "nodes" => Some(Quantity::Nodes(number)),
        unit => in_millis(number, unit),
    }
}
