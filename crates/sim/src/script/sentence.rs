//! Parses and prints the commands of a script, which are called *sentences*.
//!
//! Most sentences are *actions*, such as `n1 times out`. A *rule*, such as
//! `drop RequestVote n1 -> n2`, applies to the messages that follow from the action before it.
//!
//! While a script runs, the *clock is stopped*: messages are still delivered, but no timer fires
//! unless a sentence fires it.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::spelling::{self, ARROW};
use crate::{Address, FaultId, MessageKind, MessageSummary, Span};

/// An example of each sentence, for error messages.
pub const FORMS: [&str; 17] = [
    "c1 writes k1 at n1",
    "c1 reads k1 at n1",
    "n1 times out",
    "n1 fires TIMER",
    "crash n1",
    "crash n1 after 2 MESSAGE",
    "restart n1",
    "wait 1s",
    "drop MESSAGE n1 -> n2",
    "hold MESSAGE n1 -> n2",
    "duplicate MESSAGE n1 -> n2",
    "deliver MESSAGE n1 -> n2",
    "n1 starts in term 2 with log 1 2",
    "heal F1",
    "settle",
    "stop the clock",
    "start the clock",
];

/// One command of a script. `FORMS` shows how each is written.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Sentence {
    Request {
        client: Address,
        writes: bool,
        key: u64,
        node: Address,
    },
    /// Fires the named timer, or else the one timeout that is running.
    Fire {
        owner: Address,
        timer: Option<String>,
    },
    Crash(Address),
    Restart(Address),
    Heal(FaultId),
    Wait(Span),
    Deliver(Pattern),
    /// Drops, holds back or duplicates the matching messages.
    Intercept(Interception, Pattern),
    /// Crashes a node once it has received `count` messages of a kind.
    CrashAfter {
        node: Address,
        count: u32,
        name: String,
    },
    /// Sets the state in which a node starts. `log` has the term of each entry.
    Start {
        node: Address,
        term: u64,
        log: Vec<u64>,
    },
    /// Ends the rules before it, as any action does, and has no other effect.
    Settle,
    /// Stops the clock.
    StopClock,
    /// Starts the clock again.
    StartClock,
}

/// What happens to an intercepted message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Interception {
    Drop,
    Hold,
    Duplicate,
}

/// Selects messages, as in `#2 RequestVote n1 -> *`. A sender or receiver of `None` matches any,
/// and so does the name `*`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Pattern {
    /// Selects only this match, counting from 1.
    pub rank: Option<u32>,
    pub name: String,
    pub from: Option<Address>,
    pub to: Option<Address>,
}

/// Returns whether a name as written in a script matches `name`. Ignores case, and `*` matches any.
pub fn is_same_name(written: &str, name: &str) -> bool {
    written == "*" || written.eq_ignore_ascii_case(name)
}

/// Decides which messages a name in a script means. A script may use the name of a message's kind,
/// such as `RequestVote`, or the label that the UI shows for the message.
#[derive(Clone, Copy, Debug)]
pub struct Naming {
    /// The protocol's kinds of message. The name of one means that kind, and nothing else.
    pub kinds: &'static [&'static MessageKind],
    /// Returns whether any screen has shown a message under this name.
    pub is_shown_as: fn(&MessageSummary, &str) -> bool,
}

impl Naming {
    /// Knows each message only by the name of its kind.
    pub(crate) const KINDS_ONLY: Naming = Naming { kinds: &[], is_shown_as: |_, _| false };

    /// Returns whether a name as written in a script refers to this message.
    pub fn refers_to(&self, written: &str, message: &MessageSummary) -> bool {
        if is_same_name(written, message.kind.name) {
            return true;
        }
        let names_another_kind = self.kinds.iter().any(|kind| is_same_name(written, kind.name));
        !names_another_kind && (self.is_shown_as)(message, written)
    }
}

impl Pattern {
    pub fn matches(
        &self,
        from: Address,
        to: Address,
        message: &MessageSummary,
        naming: Naming,
    ) -> bool {
        self.from.is_none_or(|sender| sender == from)
            && self.to.is_none_or(|receiver| receiver == to)
            && naming.refers_to(&self.name, message)
    }

    fn parse(words: &[&str]) -> Option<Pattern> {
        let (rank, words) = match words.first()?.strip_prefix('#') {
            Some(rank) => (Some(parse_positive(rank)?), &words[1..]),
            None => (None, words),
        };
        let [name @ .., from, ARROW, to] = words else { return None };
        if name.is_empty() {
            return None;
        }
        let from = parse_endpoint(from).ok()?;
        let to = parse_endpoint(to).ok()?;
        Some(Pattern { rank, name: name.join(" "), from, to })
    }
}

/// Parses the sender or receiver of a pattern. The wildcard `*` becomes `None`.
fn parse_endpoint(word: &str) -> Result<Option<Address>, String> {
    if word == "*" { Ok(None) } else { word.parse().map(Some) }
}

fn format_endpoint(endpoint: Option<Address>) -> String {
    endpoint.map_or_else(|| "*".to_owned(), |address| address.to_string())
}

fn parse_node(word: &str) -> Option<Address> {
    word.parse().ok().filter(|address: &Address| address.is_node())
}

fn parse_client(word: &str) -> Option<Address> {
    word.parse().ok().filter(|address| matches!(address, Address::Client(_)))
}

fn parse_positive(word: &str) -> Option<u32> {
    word.parse().ok().filter(|number| *number > 0)
}

impl Sentence {
    /// Returns whether the sentence only stops, starts or advances the clock.
    pub const fn only_moves_clock(&self) -> bool {
        matches!(self, Sentence::StopClock | Sentence::StartClock | Sentence::Wait(_))
    }

    /// Parses a sentence, ignoring case. The names of messages and timers keep their case, because
    /// replays store them as written.
    pub fn parse(text: &str) -> Option<Sentence> {
        // Match keywords against `lowercase`, and copy names from the same positions in `written`.
        let words = spelling::words(text);
        let written: Vec<&str> = words.iter().map(String::as_str).collect();
        let lowercase_text = written.join(" ").to_lowercase();
        let lowercase: Vec<&str> = lowercase_text.split_whitespace().collect();

        let sentence = match lowercase.as_slice() {
            [client, verb @ ("writes" | "reads"), key, "at", node] => Sentence::Request {
                client: parse_client(client)?,
                writes: *verb == "writes",
                key: parse_positive(key.strip_prefix('k')?)?.into(),
                node: parse_node(node)?,
            },
            [owner, "times", "out"] => Sentence::Fire { owner: owner.parse().ok()?, timer: None },
            [owner, "fires", ..] => {
                Sentence::Fire { owner: owner.parse().ok()?, timer: Some(written[2..].join(" ")) }
            }
            ["crash", node] => Sentence::Crash(parse_node(node)?),
            ["crash", node, "after", count, _, ..] => Sentence::CrashAfter {
                node: parse_node(node)?,
                count: parse_positive(count)?,
                name: written[4..].join(" "),
            },
            ["restart", node] => Sentence::Restart(parse_node(node)?),
            ["wait", span @ ..] => Sentence::Wait(Span::parse(&span.concat()).ok()?),
            ["deliver", ..] => Sentence::Deliver(Pattern::parse(&written[1..])?),
            ["drop", ..] => Sentence::Intercept(Interception::Drop, Pattern::parse(&written[1..])?),
            ["hold", ..] => Sentence::Intercept(Interception::Hold, Pattern::parse(&written[1..])?),
            ["duplicate", ..] => {
                Sentence::Intercept(Interception::Duplicate, Pattern::parse(&written[1..])?)
            }
            [node, "starts", "in", "term", term] => Sentence::Start {
                node: parse_node(node)?,
                term: parse_positive(term)?.into(),
                log: Vec::new(),
            },
            [node, "starts", "in", "term", term, "with", "log", log @ ..] => Sentence::Start {
                node: parse_node(node)?,
                term: parse_positive(term)?.into(),
                log: log
                    .iter()
                    .map(|term| parse_positive(term).map(u64::from))
                    .collect::<Option<_>>()?,
            },
            ["heal", id] => Sentence::Heal(FaultId(parse_positive(id.strip_prefix('f')?)?)),
            ["settle"] => Sentence::Settle,
            ["stop", "the", "clock"] => Sentence::StopClock,
            ["start", "the", "clock"] => Sentence::StartClock,
            _ => return None,
        };
        Some(sentence)
    }

    /// Returns whether this applies to the messages that follow from the action before it.
    pub const fn is_rule(&self) -> bool {
        matches!(self, Sentence::Intercept(..) | Sentence::CrashAfter { .. })
    }
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = format_endpoint(self.from);
        let to = format_endpoint(self.to);
        let rank = self.rank.map_or_default(|rank| format!("#{rank} "));
        write!(f, "{rank}{} {from} -> {to}", self.name)
    }
}

impl Serialize for Sentence {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Sentence {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Sentence, D::Error> {
        Sentence::read(&String::deserialize(deserializer)?)
    }
}

impl Sentence {
    /// Parses a stored sentence, with an error for its file's reader.
    pub fn read<E: de::Error>(text: &str) -> Result<Sentence, E> {
        let message = "this isn't a line of a script; expected one such as `crash n1`";
        Sentence::parse(text).ok_or_else(|| E::custom(message))
    }
}

impl fmt::Display for Sentence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Sentence::Request { client, writes, key, node } => {
                let verb = if *writes { "writes" } else { "reads" };
                write!(f, "{client} {verb} k{key} at {node}")
            }
            Sentence::Fire { owner, timer: None } => write!(f, "{owner} times out"),
            Sentence::Fire { owner, timer: Some(timer) } => write!(f, "{owner} fires {timer}"),
            Sentence::Crash(node) => write!(f, "crash {node}"),
            Sentence::Restart(node) => write!(f, "restart {node}"),
            Sentence::Wait(span) => write!(f, "wait {span}"),
            Sentence::Deliver(pattern) => write!(f, "deliver {pattern}"),
            Sentence::Intercept(Interception::Drop, pattern) => write!(f, "drop {pattern}"),
            Sentence::Intercept(Interception::Hold, pattern) => write!(f, "hold {pattern}"),
            Sentence::Intercept(Interception::Duplicate, pattern) => {
                write!(f, "duplicate {pattern}")
            }
            Sentence::CrashAfter { node, count, name } => {
                write!(f, "crash {node} after {count} {name}")
            }
            Sentence::Start { node, term, log } => {
                write!(f, "{node} starts in term {term} with log")?;
                for entry_term in log {
                    write!(f, " {entry_term}")?;
                }
                Ok(())
            }
            Sentence::Heal(fault) => write!(f, "heal {fault}"),
            Sentence::Settle => f.write_str("settle"),
            Sentence::StopClock => f.write_str("stop the clock"),
            Sentence::StartClock => f.write_str("start the clock"),
        }
    }
}
