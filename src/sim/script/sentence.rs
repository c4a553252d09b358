//! One sentence of a script, and its written form.

use std::fmt;

use super::spelling::{self, ARROW};
use crate::sim::{Address, FaultId, MessageKind, MessageSummary, Span};

/// An example of each sentence, for error messages.
pub(crate) const FORMS: [&str; 17] = [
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

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Sentence {
    Request {
        client: Address,
        writes: bool,
        key: u64,
        node: Address,
    },
    /// Fires the named timer, or else the one timeout that is running.
    Fire {
        who: Address,
        timer: Option<String>,
    },
    Crash(Address),
    Restart(Address),
    Heal(FaultId),
    Wait(Span),
    Deliver(Pattern),
    Intercept(Fate, Pattern),
    /// Crashes a node once it has received `count` messages of a kind.
    CrashAfter {
        node: Address,
        count: u32,
        name: String,
    },
    Start {
        node: Address,
        term: u64,
        log: Vec<u64>,
    },
    /// Does nothing but end the rules before it.
    Settle,
    Stop,
    Resume,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Drop,
    Hold,
    Duplicate,
}

/// Selects messages. A missing end, or the name `*`, matches any.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pattern {
    /// Selects only this match, counting from 1.
    pub rank: Option<u32>,
    pub name: String,
    pub from: Option<Address>,
    pub to: Option<Address>,
}

pub(crate) fn is_same_name(written: &str, name: &str) -> bool {
    written == "*" || written.eq_ignore_ascii_case(name)
}

/// Decides which messages a written name means.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Naming {
    /// The protocol's kinds of message. The name of one means that kind, and nothing else.
    pub kinds: &'static [&'static MessageKind],
    /// Returns whether any screen has shown a message under this name.
    pub is_shown_as: fn(&MessageSummary, &str) -> bool,
}

impl Naming {
    /// Knows each message only by the name of its kind.
    pub const KINDS_ONLY: Naming = Naming { kinds: &[], is_shown_as: |_, _| false };

    pub fn means(&self, written: &str, message: &MessageSummary) -> bool {
        let is_kind = || self.kinds.iter().any(|kind| is_same_name(written, kind.name));
        is_same_name(written, message.kind.name)
            || !is_kind() && (self.is_shown_as)(message, written)
    }
}

impl Pattern {
    pub fn matches(
        &self,
        (from, to, message): (Address, Address, &MessageSummary),
        naming: Naming,
    ) -> bool {
        self.from.is_none_or(|it| it == from)
            && self.to.is_none_or(|it| it == to)
            && naming.means(&self.name, message)
    }

    fn parse(words: &[&str]) -> Option<Pattern> {
        let (rank, words) = match words.first()?.strip_prefix('#') {
            Some(rank) => (Some(positive(rank)?), &words[1..]),
            None => (None, words),
        };
        let [name @ .., from, ARROW, to] = words else { return None };
        let end = |word: &str| if word == "*" { Some(None) } else { word.parse().ok().map(Some) };
        Some(Pattern { rank, name: name.join(" "), from: end(from)?, to: end(to)? })
            .filter(|_| !name.is_empty())
    }
}

fn positive(word: &str) -> Option<u32> {
    word.parse().ok().filter(|number| *number > 0)
}

impl Sentence {
    pub const fn only_moves_clock(&self) -> bool {
        matches!(self, Sentence::Stop | Sentence::Resume | Sentence::Wait(_))
    }

    /// Reads a sentence in any case. Names keep theirs, because replays store them as written.
    pub fn parse(text: &str) -> Option<Sentence> {
        let written = spelling::words(text);
        let written: Vec<&str> = written.iter().map(String::as_str).collect();
        let lower = written.join(" ").to_lowercase();
        let pattern = || Pattern::parse(&written[1..]);
        let node = |word: &str| word.parse().ok().filter(|it: &Address| it.is_node());
        Some(match lower.split_whitespace().collect::<Vec<_>>().as_slice() {
            [client, verb @ ("writes" | "reads"), key, "at", to] => Sentence::Request {
                client: client.parse().ok().filter(|it| matches!(it, Address::Client(_)))?,
                writes: *verb == "writes",
                key: positive(key.strip_prefix('k')?)?.into(),
                node: node(to)?,
            },
            [who, "times", "out"] => Sentence::Fire { who: who.parse().ok()?, timer: None },
            [who, "fires", ..] => {
                Sentence::Fire { who: who.parse().ok()?, timer: Some(written[2..].join(" ")) }
            }
            ["crash", who] => Sentence::Crash(node(who)?),
            ["crash", who, "after", count, _, ..] => Sentence::CrashAfter {
                node: node(who)?,
                count: positive(count)?,
                name: written[4..].join(" "),
            },
            ["restart", who] => Sentence::Restart(node(who)?),
            ["wait", span @ ..] => Sentence::Wait(Span::parse(&span.concat()).ok()?),
            ["deliver", ..] => Sentence::Deliver(pattern()?),
            ["drop", ..] => Sentence::Intercept(Fate::Drop, pattern()?),
            ["hold", ..] => Sentence::Intercept(Fate::Hold, pattern()?),
            ["duplicate", ..] => Sentence::Intercept(Fate::Duplicate, pattern()?),
            [who, "starts", "in", "term", term] => {
                Sentence::Start { node: node(who)?, term: positive(term)?.into(), log: Vec::new() }
            }
            [who, "starts", "in", "term", term, "with", "log", log @ ..] => Sentence::Start {
                node: node(who)?,
                term: positive(term)?.into(),
                log: log.iter().map(|term| positive(term).map(u64::from)).collect::<Option<_>>()?,
            },
            ["heal", id] => Sentence::Heal(FaultId(positive(id.strip_prefix('f')?)?)),
            ["settle"] => Sentence::Settle,
            ["stop", "the", "clock"] => Sentence::Stop,
            ["start", "the", "clock"] => Sentence::Resume,
            _ => return None,
        })
    }

    /// Returns whether this applies to the messages that follow from the action before it.
    pub const fn is_rule(&self) -> bool {
        matches!(self, Sentence::Intercept(..) | Sentence::CrashAfter { .. })
    }
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [from, to] =
            [self.from, self.to].map(|end| end.map_or("*".to_owned(), |it| it.to_string()));
        let rank = self.rank.map(|rank| format!("#{rank} ")).unwrap_or_default();
        write!(f, "{rank}{} {from} -> {to}", self.name)
    }
}

impl fmt::Display for Sentence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Sentence::Request { client, writes, key, node } => {
                write!(f, "{client} {} k{key} at {node}", if *writes { "writes" } else { "reads" })
            }
            Sentence::Fire { who, timer: None } => write!(f, "{who} times out"),
            Sentence::Fire { who, timer: Some(timer) } => write!(f, "{who} fires {timer}"),
            Sentence::Crash(node) => write!(f, "crash {node}"),
            Sentence::Restart(node) => write!(f, "restart {node}"),
            Sentence::Wait(span) => write!(f, "wait {span}"),
            Sentence::Deliver(pattern) => write!(f, "deliver {pattern}"),
            Sentence::Intercept(Fate::Drop, pattern) => write!(f, "drop {pattern}"),
            Sentence::Intercept(Fate::Hold, pattern) => write!(f, "hold {pattern}"),
            Sentence::Intercept(Fate::Duplicate, pattern) => write!(f, "duplicate {pattern}"),
            Sentence::CrashAfter { node, count, name } => {
                write!(f, "crash {node} after {count} {name}")
            }
            Sentence::Start { node, term, log } => {
                write!(f, "{node} starts in term {term} with log")?;
                log.iter().try_for_each(|term| write!(f, " {term}"))
            }
            Sentence::Heal(fault) => write!(f, "heal {fault}"),
            Sentence::Settle => f.write_str("settle"),
            Sentence::Stop => f.write_str("stop the clock"),
            Sentence::Resume => f.write_str("start the clock"),
        }
    }
}
