//! The moves of a beat: the sentences of a script, and a few more.

use super::Story;
use super::picture::Claim;
use crate::lab::Problem;
use crate::lab::incidents::scenario_reference::unknown_name_error;
use crate::sim::Span;
use crate::sim::script::Sentence;

/// The longest that one move may let the clock run.
const SPAN_MAX: Span = Span::secs(600);

#[derive(Clone, Debug)]
pub(super) enum Move {
    Say(Sentence),
    /// Lets the timers run, and the clients send requests by themselves.
    Run(Span),
    Inject(String, Option<Span>),
    Heal(String),
    Switch(String, bool),
    /// Starts the counts and the chart again.
    Count,
    /// Ends the move before it early.
    Until(Vec<Claim>),
}

impl Move {
    /// Reads a move, and the name of the only run that it applies to, as in `paused: wait 1s`.
    pub fn read<'a>(line: &'a str, story: &Story) -> Result<(Option<&'a str>, Move), Problem> {
        let named = line.split_once(": ").filter(|_| !line.starts_with("until "));
        let (run, text) = named.map_or((None, line), |(run, text)| (Some(run), text));
        let fault = |name: &str| {
            let known = story.faults.keys().map(String::as_str);
            let wrong = || unknown_name_error(&[], name, "one of the file's `faults`", known);
            story.faults.contains_key(name).then(|| name.to_owned()).ok_or_else(wrong)
        };
        let span = |text| Span::parse(text).ok();
        let found = match text.split_once(' ').unwrap_or((text, "")) {
            ("run", time) => span(time).map(Move::Run),
            ("inject", rest) => {
                Some(match rest.rsplit_once(" for ").map(|it| (it.0, span(it.1))) {
                    Some((name, lasts @ Some(_))) => Move::Inject(fault(name)?, lasts),
                    _ => Move::Inject(fault(rest)?, None),
                })
            }
            ("heal", name) => Some(Move::Heal(fault(name)?)),
            ("switch", rest) => {
                let switch = rest.rsplit_once(' ').filter(|it| ["on", "off"].contains(&it.1));
                switch.map(|(name, to)| Move::Switch(name.to_owned(), to == "on"))
            }
            ("count", "") => Some(Move::Count),
            ("until", claims) => Some(Move::Until(Claim::all(claims))),
            _ => Sentence::parse(text).map(Move::Say),
        };
        let expected = "a line of a script, `run 2s`, `inject FAULT`, `heal FAULT`, `switch NAME on`, \
                        `count` or `until CLAIM`";
        match found.ok_or_else(|| Problem::at(&[], format!("`{text}` is not a move"), expected))? {
            Move::Run(span) | Move::Say(Sentence::Wait(span)) if span > SPAN_MAX => {
                Err(Problem::at(&[], "this move is too long", format!("at most {SPAN_MAX}")))
            }
            found => Ok((run, found)),
        }
    }
}
