//! The faults that scripts and manual mode inject.
//!
//! A `Sentence` is one line of a script, such as `drop Accept n1 -> n3`. A dropped message is an
//! omission. A held or duplicated message, or a timer that fires early, is a timing fault. A crash
//! is an ordinary `CrashStop`.

use faultlab_sim::Address;
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::event_and_timer_text::timer_title;
use faultlab_sim::script::{Interception, Pattern, Sentence};

use super::{FaultSpec, Target};

impl FaultSpec {
    /// Returns the fault that a line of a script injects, if any.
    pub fn from_script_step(sentence: &Sentence) -> Option<FaultSpec> {
        let node = match sentence {
            Sentence::Crash(node) | Sentence::CrashAfter { node, .. } => {
                return Some(FaultSpec::CrashStop { node: Target::Node(*node) });
            }
            Sentence::Intercept(_, pattern) => pattern.from.map_or(Target::All, Target::Node),
            Sentence::Fire { owner: node, .. } => Target::Node(*node),
            _ => return None,
        };
        Some(FaultSpec::Scripted { node, sentence: sentence.clone() })
    }

    /// Returns the line of a script that this fault is, if any.
    pub const fn script_step(&self) -> Option<&Sentence> {
        if let FaultSpec::Scripted { sentence, .. } = self { Some(sentence) } else { None }
    }

    /// Returns the display name of the fault's variant.
    pub fn title(&self) -> &'static str {
        match self.script_step() {
            None => super::variant(self).title(),
            Some(Sentence::Intercept(Interception::Drop, _)) => "lost message",
            Some(Sentence::Intercept(Interception::Hold, _)) => "late message",
            Some(Sentence::Intercept(Interception::Duplicate, _)) => "late duplicate",
            Some(_) => "early timeout",
        }
    }

    /// Says what a scripted fault did: `Accept from n1 to n3 was lost`.
    pub fn scripted_effect(&self) -> Option<String> {
        match self.script_step()? {
            Sentence::Intercept(action, pattern) => Some(describe_interception(*action, pattern)),
            Sentence::Fire { owner: node, timer } => {
                let timer = timer.as_deref().map_or("timeout", timer_title);
                Some(format!("{node}'s {timer} expired early"))
            }
            _ => None,
        }
    }
}

fn describe_interception(action: Interception, pattern: &Pattern) -> String {
    // A pattern with a rank selects only its nth match. The name `*` matches any message.
    let is_single_message = pattern.rank.is_some();
    let message = match pattern.name.as_str() {
        "*" if is_single_message => "a message",
        "*" => "traffic",
        // A script may use any of these names for a client's request, or for the response to it.
        name if [CALL.name, "request", "write", "read"].contains(&name) => "the request",
        name if [ANSWER.name, "response", "ok", "value"].contains(&name) => "the response",
        name => name,
    };
    let from = describe_end("from", pattern.from);
    let to = describe_end("to", pattern.to);
    let outcome = match action {
        Interception::Drop => "lost",
        Interception::Hold => "delayed",
        Interception::Duplicate => "duplicated",
    };
    format!("{message}{from}{to} was {outcome}")
}

/// Returns a phrase such as ` from n1`, or nothing if the pattern matches any address.
fn describe_end(preposition: &str, address: Option<Address>) -> String {
    address.map_or_default(|address| format!(" {preposition} {address}"))
}
