//! Parses the *moves* of a lesson: the lines in `setup` and `play` that act on the run.
//!
//! A move is a sentence of the script language, such as `crash n1` or `wait 100ms`, or one of the
//! commands that only lessons have, such as `inject pause for 2s` or `until n2.role = leader`.

use faultlab_lab::Problem;
use faultlab_lab::incidents::scenario_reference::unknown_name_error;
use faultlab_lab::parse::translate_ron_errors::did_you_mean;
use faultlab_lab::scenario::script::suggestion::not_a_sentence;
use faultlab_sim::Span;
use faultlab_sim::script::Sentence;
use faultlab_sim::script::spelling::without_full_stop;

use super::Lesson;
use super::claim::Claim;

/// The longest that one move may let the clock run.
const SPAN_MAX: Span = Span::secs(600);
const VERBS: [&str; 7] = ["run", "inject", "heal", "switch", "count", "show", "until"];

#[derive(Clone, Debug)]
pub(super) enum Move {
    /// Carries out a sentence of the script language.
    Say(Sentence),
    /// Lets the timers run, and the clients send requests by themselves.
    Run(Span),
    /// Injects the named fault, and heals it after the given time, if any.
    Inject(String, Option<Span>),
    Heal(String),
    /// Turns the named mechanism on or off.
    Switch(String, bool),
    /// Starts the counts and the chart again.
    Count,
    /// Clears the arrows. If it lists words, only messages whose labels contain one are drawn from
    /// then on.
    Show(Vec<String>),
    /// Ends the move before it as soon as these claims hold.
    Until(Vec<Claim>),
}

impl Move {
    /// Reads a move, and the name of the only run that it applies to, as in `paused: wait 1s`.
    pub(crate) fn read<'a>(
        line: &'a str,
        lesson: &Lesson,
    ) -> Result<(Option<&'a str>, Move), Problem> {
        // In an `until`, a colon belongs to a claim and does not follow the name of a run.
        let (only_run, text) = match line.split_once(": ") {
            Some((run, text)) if !line.to_lowercase().starts_with("until ") => (Some(run), text),
            _ => (None, line),
        };

        let parsed = Move::parse(text, lesson)?;
        if parsed.duration() > SPAN_MAX {
            return Err(Problem::at(&[], "this move is too long", format!("at most {SPAN_MAX}")));
        }
        Ok((only_run, parsed))
    }

    fn parse(text: &str, lesson: &Lesson) -> Result<Move, Problem> {
        let (verb, arguments) = text.trim_start().split_once(' ').unwrap_or((text, ""));
        let parsed = match without_full_stop(verb).to_lowercase().as_str() {
            "run" => parse_span(arguments).map(Move::Run),
            "inject" => Some(parse_inject(arguments, lesson)?),
            "heal" => Some(Move::Heal(fault_name(arguments, lesson)?)),
            "switch" => parse_switch(arguments),
            "count" if arguments.is_empty() => Some(Move::Count),
            "show" => Some(parse_show(arguments)),
            "until" => Some(Move::Until(Claim::all(without_full_stop(arguments)))),
            _ => Sentence::parse(text).map(Move::Say),
        };
        parsed.ok_or_else(|| not_a_move(text, verb))
    }

    /// Returns the longest time for which the move lets the clock run.
    pub(crate) fn duration(&self) -> Span {
        match self {
            Move::Run(span) | Move::Say(Sentence::Wait(span)) => *span,
            _ => Span::ZERO,
        }
    }

    /// Returns whether it is a *rule*, which acts on the messages that the move before it causes,
    /// for example by dropping them.
    pub(crate) fn is_rule(&self) -> bool {
        matches!(self, Move::Say(sentence) if sentence.is_rule())
    }
}

fn parse_span(text: &str) -> Option<Span> {
    Span::parse(without_full_stop(text)).ok()
}

/// Parses `FAULT` or `FAULT for 2s`.
fn parse_inject(arguments: &str, lesson: &Lesson) -> Result<Move, Problem> {
    if let Some((name, duration)) = arguments.rsplit_once(" for ")
        && let Some(heal_after) = parse_span(duration)
    {
        return Ok(Move::Inject(fault_name(name, lesson)?, Some(heal_after)));
    }
    Ok(Move::Inject(fault_name(arguments, lesson)?, None))
}

/// Parses `NAME on` or `NAME off`.
fn parse_switch(arguments: &str) -> Option<Move> {
    let arguments = without_full_stop(arguments).to_lowercase();
    let (name, state) = arguments.rsplit_once(' ')?;
    let on = match state {
        "on" => true,
        "off" => false,
        _ => return None,
    };
    Some(Move::Switch(name.to_owned(), on))
}

/// Parses words that are separated by commas.
fn parse_show(arguments: &str) -> Move {
    let words = without_full_stop(arguments).split(',').map(str::trim);
    Move::Show(words.filter(|word| !word.is_empty()).map(str::to_owned).collect())
}

/// Finds a name among the lesson's `faults`, as it is written or else without its full stop.
fn fault_name(written: &str, lesson: &Lesson) -> Result<String, Problem> {
    for name in [written, without_full_stop(written)] {
        if lesson.faults.contains_key(name) {
            return Ok(name.to_owned());
        }
    }
    let known = lesson.faults.keys().map(String::as_str);
    Err(unknown_name_error(&[], written, "one of the file's `faults`", known))
}

fn not_a_move(text: &str, verb: &str) -> Problem {
    let expected = "a line of a script, `run 2s`, `inject FAULT`, `heal FAULT`, `switch NAME on`, \
                    `count`, `show` or `until CLAIM`";
    let verb_help = if VERBS.contains(&verb) { None } else { did_you_mean(verb, &VERBS) };
    Problem {
        help: verb_help.or(not_a_sentence(text).help),
        ..Problem::at(&[], format!("`{text}` is not a move"), expected)
    }
}
