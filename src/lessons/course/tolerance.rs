//! Rows and columns of the measured tolerance table as members of a cast.

use std::collections::BTreeMap;

use super::picture::{Actor, Line};
use super::values::Values;
use crate::experiments::tolerance::{Strength, Verdict, classes, protocols, row};
use crate::lab::session::diagram::{Cell, Tone};

const WORDS: [&str; Verdict::ALL.len()] = {
    let (mut words, mut index) = ([""; Verdict::ALL.len()], 0);
    while index < words.len() {
        words[index] = Verdict::ALL[index].word();
        index += 1;
    }
    words
};

/// Makes the row of a protocol, with a verdict against each of the failure classes.
pub(super) fn actor(
    (protocol, assumes): &(String, String),
    against: &[String],
    is_beyond: bool,
    names: &BTreeMap<String, String>,
) -> Option<Actor> {
    let strength = if is_beyond { Strength::BeyondBound } else { Strength::OneFault };
    let verdict = |name: &String| {
        let class = classes().find(|it| it.name == name)?;
        let verdict = row(protocol, strength).find(|it| it.class == *name)?.verdict;
        let (tone, stage) = match verdict {
            Verdict::Tolerated => (Tone::Good, None),
            Verdict::Degraded => (Tone::Plain, None),
            Verdict::ReadOnly | Verdict::Blocks => (Tone::Plain, Some(1)),
            Verdict::Unsafe => (Tone::Plain, Some(2)),
            Verdict::NotApplicable | Verdict::NoBound => (Tone::Muted, None),
        };
        let heading = names.get(name).map_or(class.title(), String::as_str);
        let line = Line::new(name, heading, Cell::of(tone, verdict.word()), 0);
        Some(Line { values: Values::OneOf(&WORDS), stage, ..line })
    };
    let note = Line::new("assumes", "assumes", Cell::plain(assumes), 0);
    let note = (!assumes.is_empty()).then_some(Line { values: Values::Fixed, ..note });
    let lines = note.into_iter().chain(against.iter().filter_map(verdict)).collect();
    let name = protocols().find(|it| it.name == protocol)?.display_name().to_owned();
    Some(Actor { name, ..Actor::new(protocol, lines) })
}
