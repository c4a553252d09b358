//! The moves of a beat: the sentences of a script, and a few more.

use super::CourseLesson;
use super::claim::Claim;
use crate::incidents::scenario_reference::unknown_name_error;
use crate::lab::Problem;
use crate::lab::parse::translate_ron_errors::did_you_mean;
use crate::lab::scenario::script::suggestion::not_a_sentence;
use crate::sim::Span;
use crate::sim::script::Sentence;
use crate::sim::script::spelling::without_full_stop;

/// The longest that one move may let the clock run.
const SPAN_MAX: Span = Span::secs(600);
const VERBS: [&str; 7] = ["run", "inject", "heal", "switch", "count", "show", "until"];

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
    /// Clears the arrows. From then on, these words choose the messages, if there are any.
    Show(Vec<String>),
    /// Ends the move before it early.
    Until(Vec<Claim>),
}

impl Move {
    /// Reads a move, and the name of the only run that it applies to, as in `paused: wait 1s`.
    pub fn read<'a>(
        line: &'a str,
        lesson: &CourseLesson,
    ) -> Result<(Option<&'a str>, Move), Problem> {
        let is_until = |text: &str| text.to_lowercase().starts_with("until ");
        let named = line.split_once(": ").filter(|_| !is_until(line));
        let (run, text) = named.map_or((None, line), |(run, text)| (Some(run), text));
        let fault = |name: &str| {
            let known = lesson.faults.keys().map(String::as_str);
            let found = [name, without_full_stop(name)]
                .into_iter()
                .find(|it| lesson.faults.contains_key(*it));
            let wrong = || unknown_name_error(&[], name, "one of the file's `faults`", known);
            found.map(str::to_owned).ok_or_else(wrong)
        };
        let span = |text| Span::parse(without_full_stop(text)).ok();
        let (verb, rest) = text.trim_start().split_once(' ').unwrap_or((text, ""));
        let found = match (&*without_full_stop(verb).to_lowercase(), rest) {
            ("run", time) => span(time).map(Move::Run),
            ("inject", rest) => {
                Some(match rest.rsplit_once(" for ").map(|it| (it.0, span(it.1))) {
                    Some((name, lasts @ Some(_))) => Move::Inject(fault(name)?, lasts),
                    _ => Move::Inject(fault(rest)?, None),
                })
            }
            ("heal", name) => Some(Move::Heal(fault(name)?)),
            ("switch", rest) => {
                let rest = without_full_stop(rest).to_lowercase();
                let switch = rest.rsplit_once(' ').filter(|it| ["on", "off"].contains(&it.1));
                switch.map(|(name, to)| Move::Switch(name.to_owned(), to == "on"))
            }
            ("count", "") => Some(Move::Count),
            ("show", words) => {
                let words = without_full_stop(words).split(',').map(str::trim);
                Some(Move::Show(words.filter(|it| !it.is_empty()).map(str::to_owned).collect()))
            }
            ("until", claims) => Some(Move::Until(Claim::all(without_full_stop(claims)))),
            _ => Sentence::parse(text).map(Move::Say),
        };
        let expected = "a line of a script, `run 2s`, `inject FAULT`, `heal FAULT`, `switch NAME on`, \
                        `count`, `show` or `until CLAIM`";
        let wrong = || Problem {
            help: did_you_mean(verb, &VERBS)
                .filter(|_| !VERBS.contains(&verb))
                .or(not_a_sentence(text).help),
            ..Problem::at(&[], format!("`{text}` is not a move"), expected)
        };
        match found.ok_or_else(wrong)? {
            Move::Run(span) | Move::Say(Sentence::Wait(span)) if span > SPAN_MAX => {
                Err(Problem::at(&[], "this move is too long", format!("at most {SPAN_MAX}")))
            }
            found => Ok((run, found)),
        }
    }
}
