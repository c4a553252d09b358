//! Validates the lines of a script, and describes those that did nothing in a run.
//!
//! A *sentence* is the command on a line. It is an *action*, such as `crash n1`, or a *rule*, such
//! as `drop AppendEntries n1 -> n2`, which applies to the messages that follow from the action
//! before it. The `Director` is the part of the kernel that runs a script.
//!
//! The checks of a single line return problems with an empty path, and `check_script` adds the
//! line's index.

use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_sim::event_and_timer_text::timer_title;
use faultlab_sim::kernel::director::{Director, Miss};
use faultlab_sim::script::{Pattern, Sentence, is_same_name};
use faultlab_sim::{Address, Sim, Span};

use super::suggestion::not_a_sentence;
use super::{Line, message_names};
use crate::parse::Problem;
use crate::parse::source_map::Step::{Field, Item};
use crate::parse::translate_ron_errors::one_of;
use crate::scenario::Scenario;
use crate::scenario::validate::{
    Checked, KEYS_MAX, RUN_MAX, check_count, check_number, require, unknown_name,
};

pub(crate) const LINES_MAX: usize = 1_000;
const LINE_CHARS_MAX: usize = 300;
const CLIENT_TIMERS: &[&str] = &["attempt timeout", "retry", "deadline"];

/// The lines before the one that is being checked.
#[derive(Default)]
struct EarlierLines {
    /// The time of the last of them.
    latest: Span,
    sentences: Vec<Sentence>,
}

pub(crate) fn check_script(scenario: &Scenario) -> Checked {
    check_count(&[Field("script")], scenario.script.len(), LINES_MAX, "lines")?;
    let mut earlier = EarlierLines::default();
    for (index, line) in scenario.script_lines().enumerate() {
        check_line(scenario, line, &mut earlier)
            .map_err(|problem| problem.under(&[Field("script"), Item(index)]))?;
    }
    Ok(())
}

/// Checks a line, and adds it to `earlier`.
fn check_line(scenario: &Scenario, line: Line<'_>, earlier: &mut EarlierLines) -> Checked {
    let chars = || line.text.chars().chain(line.caption.chars());
    let is_one_line = chars().count() <= LINE_CHARS_MAX && !chars().any(char::is_control);
    let expected = format!("one line of at most {LINE_CHARS_MAX} characters");
    require(is_one_line, &[], "this isn't a valid line", expected)?;
    if line.text.is_empty() {
        return Ok(());
    }

    let is_custom_protocol = false;
    let sentence = read(scenario, line.text, is_custom_protocol)?;
    let message = "this line is earlier than the one before it";
    require(line.at >= earlier.latest, &[], message, format!("`at {}:` or later", earlier.latest))?;
    check_placement(&sentence, line.is_timed(), &earlier.sentences)?;

    earlier.latest = line.at;
    earlier.sentences.push(sentence);
    Ok(())
}

/// Checks that a sentence may follow the `earlier` ones, and has a time if it needs one.
fn check_placement(sentence: &Sentence, is_timed: bool, earlier: &[Sentence]) -> Checked {
    match sentence {
        Sentence::Start { node, .. } => {
            let starts_other_node = |previous: &Sentence| match previous {
                Sentence::Start { node: started, .. } => started != node,
                _ => false,
            };
            // A line that sets the initial state of a node may follow only such lines for other
            // nodes.
            let is_at_start = !is_timed && earlier.iter().all(starts_other_node);
            let expected = "one such line for each node, before all other lines";
            require(is_at_start, &[], format!("{node} has already started"), expected)
        }
        Sentence::StopClock | Sentence::StartClock => {
            require(is_timed, &[], "this line needs a time", format!("`at 1s: {sentence}`"))
        }
        _ if sentence.is_rule() => {
            let follows_action =
                earlier.iter().any(|previous| !matches!(previous, Sentence::Start { .. }));
            let expected = "the action that sends the message first, and then the rule";
            require(is_timed || follows_action, &[], "this rule follows no action", expected)
        }
        _ => Ok(()),
    }
}

/// Parses a sentence and checks the names in it. If `is_custom` is set, a custom protocol runs,
/// whose message and timer names are unknown and are not checked.
pub(crate) fn read(scenario: &Scenario, text: &str, is_custom: bool) -> Result<Sentence, Problem> {
    let sentence = Sentence::parse(text).ok_or_else(|| not_a_sentence(text))?;
    match &sentence {
        Sentence::Request { client, key, node, .. } => {
            check_member(scenario, *client)?;
            check_member(scenario, *node)?;
            check_number(&[], *key, 1, KEYS_MAX - 1)?;
        }
        Sentence::Fire { owner, timer } => {
            check_member(scenario, *owner)?;
            if !is_custom && let Some(timer) = timer {
                check_timer_name(scenario, *owner, timer)?;
            }
        }
        Sentence::Crash(node) | Sentence::Restart(node) => check_member(scenario, *node)?,
        Sentence::CrashAfter { node, name, .. } => {
            check_member(scenario, *node)?;
            check_message_name(scenario, name, is_custom)?;
        }
        Sentence::Deliver(pattern) | Sentence::Intercept(_, pattern) => {
            check_pattern(scenario, pattern, is_custom)?;
        }
        Sentence::Wait(span) => {
            let message = format!("`{span}` is too long");
            require(*span <= RUN_MAX, &[], message, format!("at most {RUN_MAX}"))?;
        }
        Sentence::Start { node, term, log } => check_initial_state(scenario, *node, *term, log)?,
        Sentence::Heal(_) | Sentence::Settle | Sentence::StopClock | Sentence::StartClock => {}
    }
    Ok(sentence)
}

fn check_timer_name(scenario: &Scenario, owner: Address, timer: &str) -> Checked {
    let names = if owner.is_node() { scenario.protocol.facts().timer_names } else { CLIENT_TIMERS };
    // The list is empty if the protocol's timers are unknown.
    if names.is_empty() || names.iter().any(|name| is_same_name(timer, name)) {
        return Ok(());
    }
    let titles: Vec<&str> = names.iter().map(|name| timer_title(name)).collect();
    check_name(timer_title(timer), "timer", &titles)
}

fn check_message_name(scenario: &Scenario, name: &str, is_custom: bool) -> Checked {
    if is_custom || message_names::is_known(scenario, name) {
        return Ok(());
    }
    check_name(name, "message", &message_names::current(scenario))
}

/// Checks the part of a sentence that selects messages, such as `#2 AppendEntries n1 -> n2`.
fn check_pattern(scenario: &Scenario, pattern: &Pattern, is_custom: bool) -> Checked {
    for endpoint in [pattern.from, pattern.to].into_iter().flatten() {
        check_member(scenario, endpoint)?;
    }
    check_message_name(scenario, &pattern.name, is_custom)?;

    let is_numbered = pattern.rank.is_some();
    let has_both_ends = pattern.from.is_some() && pattern.to.is_some();
    let message = "a numbered message needs both of its ends";
    require(!is_numbered || has_both_ends, &[], message, "a sender and a receiver instead of `*`")
}

/// Checks a sentence that starts a Raft node in `term`. `log` holds the term of each entry.
fn check_initial_state(scenario: &Scenario, node: Address, term: u64, log: &[u64]) -> Checked {
    let is_raft = matches!(scenario.protocol, ProtocolSpec::Raft(_));
    require(is_raft, &[], "only Raft nodes can start with a log", "lines that lead to this state")?;
    check_member(scenario, node)?;

    let is_possible = log.iter().chain([&term]).is_sorted();
    let expected = format!("terms that never decrease, up to {term}");
    require(is_possible, &[], "no Raft node can have this log", expected)
}

fn check_name(found: &str, noun: &str, known: &[&str]) -> Checked {
    if known.iter().any(|name| is_same_name(found, name)) {
        return Ok(());
    }
    Err(unknown_name(&[], format!("there is no {noun} `{found}`"), found, known))
}

/// Checks that the scenario has the node, client or monitor at `address`.
pub fn check_member(scenario: &Scenario, address: Address) -> Checked {
    // `address_of` builds an address of the same kind from its number, for the error message.
    let (address_of, count): (fn(u16) -> Address, _) = match address {
        Address::Node(_) => (Address::Node, scenario.nodes),
        Address::Client(_) => (Address::Client, scenario.clients()),
        Address::Monitor(_) => (Address::Monitor, scenario.monitors.len() as u16),
    };
    let expected = match count {
        0 => "a scenario that has one".to_owned(),
        1 => address_of(1).to_string(),
        _ => format!("{} to {}", address_of(1), address_of(count)),
    };
    require(address.index() < count.into(), &[], format!("this run has no {address}"), expected)
}

/// Converts the reason why a line did nothing to an error message.
pub fn describe(miss: &Miss) -> Problem {
    let (message, expected) = match miss {
        Miss::NoMessage => (
            "this line matches no message",
            "a message that is sent before the next action, or one that is held".to_owned(),
        ),
        Miss::Timers(running) if running.is_empty() => (
            "no timer is running there",
            "a node or client that is waiting for something".to_owned(),
        ),
        Miss::Timers(running) => {
            ("this does not name one running timer", format!("`fires` and {}", one_of(running)))
        }
        Miss::NotRunning => ("this node is not running", "a running node".to_owned()),
        Miss::NotCrashed => ("this node has not crashed", "a crashed node".to_owned()),
        Miss::NoFault => ("this fault is not active", "an active fault".to_owned()),
        Miss::NotReached => ("the run ends before this line", "a later `until`".to_owned()),
    };
    Problem::at(&[], message, expected)
}

/// Returns the first line of the script that did nothing in a finished run.
pub(crate) fn idle_line(scenario: &Scenario, world: &dyn Sim) -> Option<Problem> {
    let director = Director::of(world);
    let mut idle_lines = Vec::new();
    if let Some(director) = director {
        idle_lines.extend(director.idle_lines());
    }
    // The director knows the lines that ran without effect. Add the first line that never ran: one
    // that is still queued, or else one that is scheduled after the end of the run.
    let first_pending =
        director.and_then(|director| director.pending_lines.front()).map(|cue| cue.index);
    let first_after_end = scenario.script_lines().position(|line| line.at > scenario.until);
    if let Some(index) = first_pending.or(first_after_end) {
        idle_lines.push((index, Miss::NotReached));
    }

    // Ignore the lines before the first timed line. That line interrupts them and ends their rules,
    // so they may have had no chance to act.
    let first_timed = scenario.script_lines().position(|line| line.is_timed()).unwrap_or(0);
    let (index, miss) = idle_lines
        .into_iter()
        .filter(|(index, _)| *index >= first_timed)
        .min_by_key(|(index, _)| *index)?;
    Some(describe(&miss).under(&[Field("script"), Item(index)]))
}
