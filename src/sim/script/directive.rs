//! Carries new data through released types, which cannot get another field or variant.
//!
//! Each of those types has a free string, and no valid name contains a colon. A *directive* is such
//! a string that starts with a reserved prefix. Only this module knows the encoding.
//!
//! | Released type | Field that carries a directive |
//! |---|---|
//! | `Scenario` | `PlannedSwitch::switch`, which `scenario::file_form` writes as a separate field |
//! | `RunCommand` | `Set::switch` |
//! | `Input` | The name in a plan's only `FaultPrimitive::Turn` |
//! | `FaultSpec` | The far end of a link fault (`faults::scripted`) |
//! | `Lesson` | `figures`, for the source of a version 3 lesson |
//! | `Talk` | The first run's `with`, for the source of its slides |
//! | `Start` | `Lab::name`, for homework |
//!
//! Readers of users' files call `refuse` on each field that can carry one.
//!
//! Unlike a wrapper type, a directive survives every clone, override and rerun. An older release
//! would skip it silently, so a replay with a new directive needs a new format version.

use super::Sentence;
use crate::sim::{FaultId, FaultPrimitive, Input, Instant, NodeSelector, Plan, StartCondition};

const PREFIX: &str = "script:";

/// The id of a line that is not a fault. Every rerun keeps it.
pub(crate) const NO_FAULT: FaultId = FaultId(0);

pub(crate) fn wrap(text: impl std::fmt::Display) -> String {
    format!("{PREFIX}{text}")
}

pub(crate) fn unwrap(name: &str) -> Option<&str> {
    name.strip_prefix(PREFIX)
}

/// Fails with a message if a user's text would be taken for a directive of any kind.
pub(crate) fn refuse(text: &str) -> Result<(), String> {
    let payloads = [Payload::Lesson, Payload::Talk, Payload::Homework].map(Payload::prefix);
    match payloads.into_iter().chain([PREFIX]).find(|it| text.starts_with(it)) {
        Some(prefix) => Err(format!("the prefix `{prefix}` is reserved for faultlab's own use")),
        None => Ok(()),
    }
}

/// A whole text that travels as a directive.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Payload {
    /// The source of a lesson of format version 3.
    Lesson,
    /// The source of a talk of format version 2.
    Talk,
    /// The exercise that a run is meant to solve.
    Homework,
}

impl Payload {
    const fn prefix(self) -> &'static str {
        match self {
            Payload::Lesson => "lesson:",
            Payload::Talk => "talk:",
            Payload::Homework => "homework:",
        }
    }

    pub fn wrap(self, text: &str) -> String {
        format!("{}{text}", self.prefix())
    }

    pub fn unwrap(self, carrier: &str) -> Option<&str> {
        carrier.strip_prefix(self.prefix())
    }
}

/// A sentence as the kernel receives it.
#[derive(Clone, Debug)]
pub(crate) struct Cue {
    /// The index of its line. The user's sentences follow those of the script.
    pub line: usize,
    pub fault: FaultId,
    pub sentence: Sentence,
}

impl Cue {
    pub fn to_input(&self, at: Instant) -> Input {
        // Healing needs no stopped clock.
        if let (Sentence::Heal(fault), true) = (&self.sentence, at > Instant::ZERO) {
            return Input::Heal(*fault);
        }
        let switch = Some(wrap(format_args!("{} {}", self.line, self.sentence)));
        let carrier =
            FaultPrimitive::Turn { node: NodeSelector::Only(Vec::new()), switch, on: None };
        Input::Inject(
            self.fault,
            Plan { steps: vec![(StartCondition::NOW, carrier)], ..Plan::default() },
        )
    }

    pub fn of(input: &Input) -> Option<Cue> {
        let Input::Inject(fault, plan) = input else { return None };
        let [(_, FaultPrimitive::Turn { switch: Some(name), .. })] = &plan.steps[..] else {
            return None;
        };
        let (line, text) = unwrap(name)?.split_once(' ')?;
        Some(Cue { line: line.parse().ok()?, fault: *fault, sentence: Sentence::parse(text)? })
    }
}
