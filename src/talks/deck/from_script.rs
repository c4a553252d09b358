//! A textbook moment or a saved script as slides: one for each thing that it does.

use super::{Deck, Slide, Source};
use crate::lab::assessment::Assessment;
use crate::lab::{Names, Scenario};
use crate::lessons::course::script::{ScriptRun, Segment, Subject};
use crate::lessons::format::ScenarioRef;
use crate::oracles::display_names;
use crate::sim::Span;
use crate::sim::script::{Fate, Pattern, Sentence, directive};
use crate::talks::from_replay_or_lesson::{caption_step, empty_talk, single_run};
use crate::talks::{Run, Talk, TalkStep};

const SLIDE_TIME: Span = Span::secs(30);
/// Indices into the stages: fault, error and failure.
const FAULT: usize = 0;
const FAILURE: usize = 2;

fn message(pattern: &Pattern) -> String {
    let name = if pattern.name == "*" {
        "Every message".to_owned()
    } else {
        format!("The {} message", pattern.name)
    };
    let [from, to] = [("from", pattern.from), ("to", pattern.to)]
        .map(|(word, end)| end.map(|it| format!(" {word} {it}")).unwrap_or_default());
    format!("{name}{from}{to}")
}

/// Returns a headline for a segment, and a sentence in case the script has none.
fn describe(segment: &Segment) -> (&'static str, String) {
    let effect = &segment.effect;
    let sentence = match &segment.subject {
        Subject::Line(sentence) => sentence,
        Subject::Fault(_) => return ("FAULT", format!("A fault is injected: {effect}.")),
        Subject::Switch(name, on) => {
            return (
                "SWITCH",
                format!("The switch {name} is turned {}.", if *on { "on" } else { "off" }),
            );
        }
    };
    match sentence {
        Sentence::Request { client, writes: true, node, .. } => {
            ("WRITE", format!("{client} sends a write to {node}."))
        }
        Sentence::Request { client, node, .. } => {
            ("READ", format!("{client} sends a read to {node}."))
        }
        Sentence::Fire { who, timer: Some(timer) } => {
            ("TIMER", format!("The {timer} timer of {who} fires."))
        }
        Sentence::Fire { who, .. } => ("TIMEOUT", format!("{who} times out.")),
        Sentence::Crash(node) => ("CRASH", format!("{node} crashes.")),
        Sentence::CrashAfter { node, name, .. } => {
            ("CRASH", format!("{node} crashes just after it receives {name}."))
        }
        Sentence::Restart(node) => ("RESTART", format!("{node} restarts.")),
        Sentence::Heal(_) => ("HEALED", format!("This fault is healed: {effect}.")),
        Sentence::Wait(span) => ("WAIT", format!("The timers run for {span}.")),
        Sentence::Deliver(it) => ("ARRIVES", format!("{} arrives.", message(it))),
        Sentence::Intercept(Fate::Drop, it) => ("LOST", format!("{} is lost.", message(it))),
        Sentence::Intercept(Fate::Hold, it) => ("DELAYED", format!("{} is delayed.", message(it))),
        Sentence::Intercept(Fate::Duplicate, it) => {
            ("COPIED", format!("{} is duplicated.", message(it)))
        }
        Sentence::Start { .. } => ("START", "The nodes start with these logs.".to_owned()),
        Sentence::Settle | Sentence::Stop | Sentence::Resume => {
            ("RUNNING", "The timers run.".to_owned())
        }
    }
}

const fn is_fault(subject: &Subject) -> bool {
    matches!(
        subject,
        Subject::Fault(_)
            | Subject::Line(
                Sentence::Crash(_) | Sentence::CrashAfter { .. } | Sentence::Intercept(..)
            )
    )
}

pub(super) fn deck(scenario: &Scenario, seed: u64) -> Deck {
    let (run, names) = (Box::new(ScriptRun::new(scenario, seed)), Names::of(scenario));
    let (mut segments, end) = run.segments();
    let slide = |index: usize, headline: &str, caption| Slide {
        name: format!("slide {}", index + 1),
        headline: headline.to_owned(),
        caption,
        index,
        ..Slide::default()
    };
    let told = |(index, segment): (usize, &Segment)| {
        let (headline, sentence) = describe(segment);
        let caption = if segment.caption.is_empty() {
            names.tell(&sentence)
        } else {
            segment.caption.clone()
        };
        Slide {
            stage: is_fault(&segment.subject).then_some(FAULT),
            ..slide(index, headline, caption)
        }
    };
    let mut slides: Vec<_> = segments.iter().enumerate().map(told).collect();
    if let Some(last) = segments.last().map(Segment::end) {
        let violated = Assessment::with_scene(&end, &end.scene()).violation().map(|it| it.property);
        if let Some(names) = violated.map(display_names::for_property) {
            let caption = format!("The run has violated {}: {}.", names.guarantee, names.violation);
            slides
                .push(Slide { stage: Some(FAILURE), ..slide(segments.len(), "VIOLATED", caption) });
            segments.push(last);
        }
    }
    Deck {
        slides,
        source: Source::Script(run, segments),
        is_authored: false,
        solution: String::new(),
    }
}

/// Makes a talk of a scenario's script. It has no steps if the script does nothing.
pub(crate) fn of_script(scenario: Scenario, seed: u64) -> Talk {
    let step = |it: Slide| TalkStep {
        shows: it.headline,
        takes: SLIDE_TIME,
        ..caption_step(&it.name, Span::ZERO, &it.caption)
    };
    let beats = deck(&scenario, seed).slides.into_iter().map(step).collect();
    let source =
        scenario.script().next().filter(|it| it.text.is_empty()).map(|it| it.caption.to_owned());
    let goal =
        format!("A run of {}, one message at a time.", scenario.protocol.entry().display_name());
    let talk =
        Talk { beats, sources: Vec::from_iter(source), ..empty_talk(scenario.title.clone(), goal) };
    let run = single_run(ScenarioRef::Inline(Box::new(scenario)), seed);
    Talk { runs: vec![Run { with: Some(directive::wrap("")), ..run }], ..talk }
}
