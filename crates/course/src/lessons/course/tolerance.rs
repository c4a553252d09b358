//! Shows a part of the measured tolerance table (`faultlab tolerance`) in a lesson's picture.
//!
//! Each protocol is a row, which the picture holds as an `Actor`. Each failure class is a column,
//! which is a `Line` of that actor with a verdict such as `unsafe`.

use std::collections::BTreeMap;

use faultlab_analysis::experiments::tolerance::{Strength, Verdict, classes, protocols, row};
use faultlab_protocols::protocols::common::diagram::{Cell, Tone};

use super::picture::{Actor, ERROR_STAGE, FAILURE_STAGE, Line};
use super::values::Values;

/// The word for each verdict, which is all that a lesson can claim about a cell.
const WORDS: [&str; Verdict::ALL.len()] = {
    let mut words = [""; Verdict::ALL.len()];
    let mut index = 0;
    while index < words.len() {
        words[index] = Verdict::ALL[index].word();
        index += 1;
    }
    words
};

/// Makes the row of a protocol, with a verdict against each of the failure classes.
///
/// `assumes` is the lesson's note on the protocol's failure model, and may be empty. `is_beyond`
/// chooses the results for one fault more than the protocol's bound. `names` renames columns.
pub(super) fn actor(
    protocol: &str,
    assumes: &str,
    against: &[String],
    is_beyond: bool,
    names: &BTreeMap<String, String>,
) -> Option<Actor> {
    let mut lines = Vec::new();
    if !assumes.is_empty() {
        let line = Line::new("assumes", "assumes", Cell::plain(assumes), 0);
        lines.push(Line { values: Values::Fixed, ..line });
    }
    let strength = if is_beyond { Strength::BeyondBound } else { Strength::OneFault };
    for class_name in against {
        lines.extend(verdict_line(protocol, class_name, strength, names));
    }

    let entry = protocols().find(|entry| entry.name == protocol)?;
    Some(Actor { name: entry.display_name.to_owned(), ..Actor::new(protocol, lines) })
}

/// Makes the cell with a protocol's verdict against one failure class.
fn verdict_line(
    protocol: &str,
    class_name: &str,
    strength: Strength,
    names: &BTreeMap<String, String>,
) -> Option<Line> {
    let class = classes().find(|class| class.name == class_name)?;
    let verdict = row(protocol, strength).find(|cell| cell.class == class_name)?.verdict;
    // Colour a loss of availability as the lessons colour an error, and a loss of safety as they
    // colour a failure.
    let (tone, stage) = match verdict {
        Verdict::Tolerated => (Tone::Good, None),
        Verdict::Degraded => (Tone::Plain, None),
        Verdict::ReadOnly | Verdict::Blocks => (Tone::Plain, Some(ERROR_STAGE)),
        Verdict::Unsafe => (Tone::Plain, Some(FAILURE_STAGE)),
        Verdict::NotApplicable | Verdict::NoBound => (Tone::Muted, None),
    };

    let heading = names.get(class_name).map_or(class.title(), String::as_str);
    let line = Line::new(class_name, heading, Cell::of(tone, verdict.word()), 0);
    Some(Line { values: Values::OneOf(&WORDS), stage, ..line })
}
