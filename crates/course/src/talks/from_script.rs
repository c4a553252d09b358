//! Converts a scenario's script into slides.
//!
//! A *script* drives a run by hand, with lines that deliver a message, fire a timer or crash a
//! node. The run is divided into *segments*, one for each such action, and each segment becomes a
//! slide. If the run violates a guarantee, a last slide says so.

use faultlab_lab::assessment::Assessment;
use faultlab_lab::{Names, Scenario, Session};
use faultlab_protocols::oracles::display_names;
use faultlab_sim::Span;
use faultlab_sim::script::{Interception, Pattern, Sentence};

use super::cast::{CastFigure, CastSource, ChainStage};
use super::{Figure, Slide, Talk};
use crate::lessons::course::script::{ScriptRun, Segment, Subject};

const SLIDE_TIME: Span = Span::secs(30);

/// Makes a talk of a scenario's script. It has no slides if the script does nothing.
pub fn of_script(scenario: Scenario, seed: u64) -> Talk {
    let protocol = scenario.protocol.entry().display_name;
    let goal = format!("A run of {protocol}, one message at a time.");
    let mut talk = Talk::new(scenario.title.clone(), goal);

    let names = Names::of(&scenario);
    let (mut segments, final_session) = ScriptRun::new(&scenario, seed).segments();
    for (index, segment) in segments.iter().enumerate() {
        let (headline, default_caption) = describe(segment);
        let caption = if segment.caption.is_empty() {
            // Replace addresses with names: `n4` may become `db`.
            names.substitute_names(&default_caption)
        } else {
            segment.caption.clone()
        };
        let stage = is_fault(&segment.subject).then_some(ChainStage::Fault);
        talk.slides.push(slide(index, headline, &caption, stage));
    }

    // If a guarantee was violated, add a slide that stays on the end of the last segment.
    if let Some(ending) = segments.last().map(Segment::end)
        && let Some(caption) = describe_violation(&final_session)
    {
        talk.slides.push(slide(segments.len(), "VIOLATED", &caption, Some(ChainStage::Failure)));
        segments.push(ending);
    }

    // An opening line that has only a caption cites the script's source.
    if let Some(line) = scenario.script_lines().next()
        && line.text.is_empty()
    {
        talk.sources.push(line.caption.to_owned());
    }
    let casts =
        CastSource::Script { scenario: Box::new(scenario), seed, segments: segments.into() };
    Talk { casts: Some(casts), ..talk }
}

fn slide(index: usize, headline: &str, caption: &str, stage: Option<ChainStage>) -> Slide {
    let figure = CastFigure { index, caption: caption.to_owned(), stage, ..CastFigure::default() };
    Slide {
        headline: headline.to_owned(),
        duration: SLIDE_TIME,
        ..Slide::new(&format!("slide {}", index + 1), caption, Figure::Cast(figure))
    }
}

fn describe_violation(session: &Session) -> Option<String> {
    let property = Assessment::of(session).violation()?.property;
    let names = display_names::for_property(property);
    Some(format!("The run has violated {}: {}.", names.guarantee, names.violation))
}

/// Returns a headline for a segment, and a caption in case the script has none. The segment's
/// `subject` is its action: a parsed script line (`Sentence`), a fault or a switch change.
fn describe(segment: &Segment) -> (&'static str, String) {
    let effect = &segment.effect;
    let sentence = match &segment.subject {
        Subject::Line(sentence) => sentence,
        Subject::Fault(_) => return ("FAULT", format!("A fault is injected: {effect}.")),
        Subject::Switch(name, on) => {
            let state = if *on { "on" } else { "off" };
            return ("SWITCH", format!("The switch {name} is turned {state}."));
        }
    };
    match sentence {
        Sentence::Request { client, writes: true, node, .. } => {
            ("WRITE", format!("{client} sends a write to {node}."))
        }
        Sentence::Request { client, node, .. } => {
            ("READ", format!("{client} sends a read to {node}."))
        }
        Sentence::Fire { owner: node, timer: Some(timer) } => {
            ("TIMER", format!("The {timer} timer of {node} fires."))
        }
        Sentence::Fire { owner: node, .. } => ("TIMEOUT", format!("{node} times out.")),
        Sentence::Crash(node) => ("CRASH", format!("{node} crashes.")),
        Sentence::CrashAfter { node, name, .. } => {
            ("CRASH", format!("{node} crashes just after it receives {name}."))
        }
        Sentence::Restart(node) => ("RESTART", format!("{node} restarts.")),
        Sentence::Heal(_) => ("HEALED", format!("This fault is healed: {effect}.")),
        Sentence::Wait(span) => ("WAIT", format!("The timers run for {span}.")),
        Sentence::Deliver(pattern) => {
            ("ARRIVES", format!("{} arrives.", describe_messages(pattern)))
        }
        Sentence::Intercept(Interception::Drop, pattern) => {
            ("LOST", format!("{} is lost.", describe_messages(pattern)))
        }
        Sentence::Intercept(Interception::Hold, pattern) => {
            ("DELAYED", format!("{} is delayed.", describe_messages(pattern)))
        }
        Sentence::Intercept(Interception::Duplicate, pattern) => {
            ("COPIED", format!("{} is duplicated.", describe_messages(pattern)))
        }
        Sentence::Start { .. } => ("START", "The nodes start with these logs.".to_owned()),
        Sentence::Settle | Sentence::StopClock | Sentence::StartClock => {
            ("RUNNING", "The timers run.".to_owned())
        }
    }
}

/// Names the messages that match a pattern: `The ack message from n1 to n2`.
fn describe_messages(pattern: &Pattern) -> String {
    let name = if pattern.name == "*" {
        "Every message".to_owned()
    } else {
        format!("The {} message", pattern.name)
    };
    let from = pattern.from.map_or_default(|sender| format!(" from {sender}"));
    let to = pattern.to.map_or_default(|receiver| format!(" to {receiver}"));
    format!("{name}{from}{to}")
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
