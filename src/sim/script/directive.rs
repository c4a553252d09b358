//! Carries new data, such as script lines, through public types of earlier releases. Adding a field
//! or a variant to those types would break their users' code.
//!
//! Each of those types has a string field that accepts any name, and no valid name contains a
//! colon. A *directive* is a string in such a field that starts with a reserved prefix, as in
//! `script:crash n1`. Only this module knows the encoding.
//!
//! | Released type | Field that carries a directive |
//! |---|---|
//! | `Scenario` | `PlannedSwitch::switch`, which `scenario::file_form` writes as a separate field |
//! | `RunCommand` | `Set::switch` |
//! | `Input` | The name in a plan's only `FaultPrimitive::OverrideSwitch` |
//! | `FaultSpec` | The far end of a link fault (`faults::scripted`) |
//! | `Lesson` | `figures`, for the source of a version 3 lesson |
//! | `Talk` | The first run's `with`, for the source of its slides |
//!
//! Readers of users' files call `check_not_reserved` on each field that can carry one.
//!
//! Unlike a wrapper type, a directive survives every clone, override and rerun. An older release
//! would skip it silently, so a replay with a new directive needs a new format version.

use super::Sentence;
use crate::sim::{FaultId, FaultPrimitive, Input, Instant, NodeSelector, Plan, StartCondition};

const PREFIX: &str = "script:";

/// The fault ID of a script line that is not a fault. Reruns that leave out faults to find the
/// cause of a failure never remove such a line.
pub(crate) const NO_FAULT: FaultId = FaultId(0);

/// Encodes text as a script directive.
pub(crate) fn encode(text: impl std::fmt::Display) -> String {
    format!("{PREFIX}{text}")
}

/// Returns the text of a script directive, or `None` if `name` is not one.
pub(crate) fn decode(name: &str) -> Option<&str> {
    name.strip_prefix(PREFIX)
}

/// Fails with a message if a user's text would be taken for a directive of any kind.
pub(crate) fn check_not_reserved(text: &str) -> Result<(), String> {
    let reserved = [Payload::Lesson.prefix(), Payload::Talk.prefix(), PREFIX];
    match reserved.into_iter().find(|prefix| text.starts_with(prefix)) {
        Some(prefix) => Err(format!("the prefix `{prefix}` is reserved for faultlab's own use")),
        None => Ok(()),
    }
}

/// The kinds of directive other than script lines. Each carries a whole text.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Payload {
    /// The source of a lesson of format version 3.
    Lesson,
    /// The source of a talk of format version 2.
    Talk,
}

impl Payload {
    const fn prefix(self) -> &'static str {
        match self {
            Payload::Lesson => "lesson:",
            Payload::Talk => "talk:",
        }
    }

    pub fn encode(self, text: &str) -> String {
        format!("{}{text}", self.prefix())
    }

    pub fn decode(self, carrier: &str) -> Option<&str> {
        carrier.strip_prefix(self.prefix())
    }
}

/// One line of a script, as the kernel receives it.
#[derive(Clone, Debug)]
pub(crate) struct ScriptLine {
    /// The index of the line. Sentences that the user types are numbered after those of the script.
    pub line: usize,
    /// The ID under which the line is injected, or `NO_FAULT`.
    pub fault: FaultId,
    pub sentence: Sentence,
}

impl ScriptLine {
    /// Encodes the line as an input for time `at`: a fault whose only primitive targets no node,
    /// and has a directive as the name of its switch. Line 3, `crash n1`, becomes `script:3 crash
    /// n1`.
    pub fn to_input(&self, at: Instant) -> Input {
        // A directive stops the clock, so that no timer fires by itself. A heal at a given time
        // needs no stopped clock, so it can be an ordinary input.
        let has_given_time = at > Instant::ZERO;
        if let Sentence::Heal(fault) = self.sentence
            && has_given_time
        {
            return Input::Heal(fault);
        }

        let directive = encode(format_args!("{} {}", self.line, self.sentence));
        let carrier = FaultPrimitive::OverrideSwitch {
            node: NodeSelector::Only(Vec::new()),
            switch: Some(directive),
            on: None,
        };
        let plan = Plan { steps: vec![(StartCondition::NOW, carrier)], ..Plan::default() };
        Input::Inject(self.fault, plan)
    }

    /// Decodes the script line that an input carries as a directive, if any.
    pub fn from_input(input: &Input) -> Option<ScriptLine> {
        let Input::Inject(fault, plan) = input else { return None };
        let [(_, FaultPrimitive::OverrideSwitch { switch: Some(name), .. })] = &plan.steps[..]
        else {
            return None;
        };
        let (line, text) = decode(name)?.split_once(' ')?;
        Some(ScriptLine {
            line: line.parse().ok()?,
            fault: *fault,
            sentence: Sentence::parse(text)?,
        })
    }
}
