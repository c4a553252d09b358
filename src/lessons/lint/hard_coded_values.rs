//! Checks the literal node names and numbers in a lesson's text against its runs.
//!
//! Placeholders are always right, because the run fills them. A literal can be wrong from the
//! start, or become wrong when the seed or a setting changes.

use std::collections::BTreeSet;
use std::iter::once;

use super::visit_pages;
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::{Problem, Session, write_ron};
use crate::lessons::format::extract_text::{address, texts, words};
use crate::lessons::format::{Choice, Lesson, LessonStep};
use crate::lessons::tutor::Tutor;
use crate::lessons::tutor::diagrams_and_metrics::MetricValue;
use crate::sim::{Address, ProcessState};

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
const LEADING_ROLES: [&str; 4] = ["leader", "primary", "coordinator", "commander"];

/// A number from a lesson's text or from its run, tagged with its unit: none, milliseconds or
/// nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Quantity {
    Plain(f64),
    Millis(f64),
    Nodes(f64),
}

/// The facts observed during one lesson step, such as which nodes were leaders or crashed,
/// collected over all its runs. The node names and numbers in the step's text are checked against
/// them.
#[derive(Clone, Debug, Default)]
struct Facts {
    shows_run: bool,
    members: BTreeSet<Address>,
    node_count: usize,
    leaders: BTreeSet<Address>,
    crashed: BTreeSet<Address>,
    paused: BTreeSet<Address>,
    selected: BTreeSet<Address>,
    epochs: BTreeSet<u64>,
    measured: Vec<Quantity>,
}

impl Facts {
    fn observe(&mut self, tutor: &Tutor, session: &Session) {
        self.shows_run = tutor.current_diagram().shows_run();
        self.selected.extend(tutor.selects(session));
        let others = tutor.compared_runs.iter().flat_map(|beside| &beside.others);
        for session in once(session).chain(others.map(|twin| &twin.session)) {
            let scene = session.scene();
            self.node_count = self.node_count.max(scene.nodes.len());
            self.members.extend((1..=scene.clients).map(Address::Client));
            self.members.extend((1..=scene.monitors).map(Address::Monitor));
            for node in &scene.nodes {
                self.members.insert(node.address);
                self.epochs.insert(node.glance.epoch);
                self.leaders.extend(node.glance.role.leads().then_some(node.address));
                self.crashed.extend((node.life == ProcessState::Down).then_some(node.address));
                self.paused.extend((node.life == ProcessState::Paused).then_some(node.address));
            }
            let values = tutor.metric_readings(session).into_iter();
            self.measured.extend(values.filter_map(|reading| match reading.value {
                MetricValue::Count(count) => Some(Quantity::Plain(count as f64)),
                MetricValue::Duration(span) => Some(Quantity::Millis((span.0 / 1_000) as f64)),
                MetricValue::Pending => None,
            }));
        }
    }

    fn merge(mut self, other: &Facts) -> Facts {
        self.node_count = self.node_count.max(other.node_count);
        self.members.extend(&other.members);
        self.leaders.extend(&other.leaders);
        self.crashed.extend(&other.crashed);
        self.paused.extend(&other.paused);
        self.epochs.extend(&other.epochs);
        self.measured.extend(&other.measured);
        self
    }
}

/// Lists the hard-coded node names and numbers in the lesson's texts that its runs contradict.
pub(crate) fn check(lesson: &Lesson) -> Vec<Problem> {
    let mut facts = vec![Facts::default(); lesson.beats.len()];
    visit_pages::visit_all_pages(lesson, &mut |tutor, session| {
        facts[tutor.step_index].observe(tutor, session);
    });
    let mut problems = Vec::new();
    for (path, text) in texts(lesson) {
        let [Field("beats"), Item(at), rest @ ..] = &path[..] else { continue };
        // Skip lessons about an incident: their numbers are checked separately, against the
        // incident's sources.
        let is_incident = lesson.scenario.incident().is_some();
        if !facts[*at].shows_run || is_incident || is_wrong_option(&lesson.beats[*at], rest) {
            continue;
        }
        // A `Predict` step's text describes events that happen in later steps. Check it against
        // what is observed from this step up to the `Explain` step that reveals the outcome.
        let last = lesson.explain_step_index(*at).unwrap_or(*at);
        let facts = facts[*at..=last].iter().fold(facts[*at].clone(), Facts::merge);
        let known = [quotable_numbers(lesson, &lesson.beats[*at]), facts.measured.clone()].concat();
        let words = words(text);
        for index in 0..words.len() {
            let found = check_address(&words, index, &facts)
                .or_else(|| check_number(&words, index, &facts, &known));
            problems.extend(found.map(|(message, expected)| Problem::at(&path, message, expected)));
        }
    }
    problems
}

fn is_wrong_option(step: &LessonStep, path: &[Step]) -> bool {
    let [Field("options"), Item(index), Field("text")] = path else { return false };
    step.asked().is_some_and(|asked| matches!(asked.options[*index], Choice::Wrong { .. }))
}

type Finding = (String, String);

/// If `words[index]` names a node, client or monitor, checks that it exists and that claims about
/// it, such as "n1 is the leader", are true in the run.
fn check_address(words: &[String], index: usize, facts: &Facts) -> Option<Finding> {
    let who = address(&words[index])?;
    let list = |members: &BTreeSet<Address>| {
        let names: Vec<String> = members.iter().map(Address::to_string).collect();
        if names.is_empty() { "none".to_owned() } else { names.join(", ") }
    };
    if !facts.members.contains(&who) {
        return Some((format!("there is no `{who}` in this step's run"), list(&facts.members)));
    }
    let after: Vec<&str> = words[index + 1..].iter().map(String::as_str).collect();
    let before = index.checked_sub(1).map(|before| words[before].as_str());
    let (claim, true_of) = match after[..] {
        ["is", "the", "new", role, ..] | ["is" | "became", "the", role, ..] | ["the", role, ..]
            if LEADING_ROLES.contains(&role) =>
        {
            ("the leader", &facts.leaders)
        }
        ["leads", ..] => ("the leader", &facts.leaders),
        ["has", "crashed", ..] | ["is", "down", ..] => ("crashed", &facts.crashed),
        ["is", "paused", ..] => ("paused", &facts.paused),
        ["is", "selected", ..] => ("selected", &facts.selected),
        _ if before.is_some_and(|role| LEADING_ROLES.contains(&role)) => {
            ("the leader", &facts.leaders)
        }
        _ => return None,
    };
    (!true_of.contains(&who)).then(|| {
        let expected = format!("a node that is {claim} here: {}", list(true_of));
        (format!("`{who}` is not {claim} in this step's run"), expected)
    })
}

fn parse_number(word: &str) -> Option<f64> {
    let spelled = NUMBER_WORDS.iter().position(|known| *known == word).map(|number| number as f64);
    let is_numeral = word.starts_with(|first: char| first.is_ascii_digit());
    spelled.or_else(|| word.replace(',', "").parse().ok().filter(|_| is_numeral))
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
) -> Option<Finding> {
    let word = |index: usize| words.get(index).map_or("", String::as_str);
    let (numeral, is_percent) =
        word(index).strip_suffix('%').map_or((word(index), false), |n| (n, true));
    let number = parse_number(numeral)?;
    // Find the number's unit. In a range such as "150 to 300 ms", it follows the second number.
    let unit = word(if word(index + 1) == "to" { index + 3 } else { index + 1 });
    let is_known = |quantity: Quantity| known.iter().any(|known| is_same(*known, quantity));
    let before = index.checked_sub(1).map_or("", word);
    let (quoted, is_true) = if let Some(duration) = in_millis(number, unit) {
        (format!("{numeral} {unit}"), is_known(duration))
    } else if matches!(before, "term" | "epoch" | "view") && numeral.parse::<u64>().is_ok() {
        (format!("{before} {numeral}"), facts.epochs.contains(&(number as u64)))
    } else if matches!(unit, "nodes" | "replicas" | "servers") {
        let is_possible = number <= facts.node_count as f64;
        (format!("{numeral} {unit}"), is_possible || is_known(Quantity::Nodes(number)))
    } else if is_percent {
        let shares = [number, number / 100.0].map(Quantity::Plain);
        (word(index).to_owned(), shares.into_iter().any(is_known))
    } else {
        // Do not check numbers below 10, which are usually keyboard keys or list numbers, or
        // numbers that look like years.
        let is_exempt = number < 10.0 || (1950.0..2100.0).contains(&number);
        (numeral.to_owned(), is_exempt || is_known(Quantity::Plain(number)))
    };
    (!is_true).then(|| {
        let expected = "the run's own value, a placeholder, or an entry in the lesson's `figures`";
        (format!("`{quoted}` is no setting or measurement of this step's run"), expected.to_owned())
    })
}

fn is_same(one: Quantity, other: Quantity) -> bool {
    match (one, other) {
        (Quantity::Plain(a), Quantity::Plain(b))
        | (Quantity::Millis(a), Quantity::Millis(b))
        | (Quantity::Nodes(a), Quantity::Nodes(b)) => (a - b).abs() < 1e-6,
        _ => false,
    }
}

/// Lists the numbers that a step's text may quote: those in its run's settings, faults and
/// durations, and those that the lesson declares in `figures`.
fn quotable_numbers(lesson: &Lesson, step: &LessonStep) -> Vec<Quantity> {
    let scene = step.scene();
    let world = scene.and_then(|scene| scene.scenario.as_ref()).unwrap_or(&lesson.scenario);
    let mut sources = vec![write_ron(world.scenario())];
    if let Some(scene) = scene {
        sources.push(write_ron(&(&scene.faults, scene.at, scene.until)));
    }
    for step in scene.map_or(&lesson.beats[..], |_| std::slice::from_ref(step)) {
        sources.extend(step.probes().iter().map(|probe| write_ron(&(&probe.with, &probe.change))));
        sources.push(match step {
            LessonStep::Do(task) => write_ron(&(&task.keys, &task.goal, &task.solutions)),
            LessonStep::Watch(watch) => write_ron(&watch.until),
            LessonStep::Compare(compare) => write_ron(&(&compare.runs, &compare.until)),
            LessonStep::Explain(explain) => write_ron(&explain.events),
            _ => continue,
        });
    }
    let declared = lesson.figures.iter().map(|figure| figure.replace([' ', ','], ""));
    let texts: Vec<String> = sources.into_iter().flatten().chain(declared).collect();
    let tokens =
        texts.iter().flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && c != '.'));
    tokens.flat_map(|token| token.split("..")).filter_map(parse_quantity).collect()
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
