//! The values that a *part* of a lesson's picture, such as a node's role, can ever have.
//!
//! A claim such as `n1.role != banana` always holds, and so tests nothing. To catch this, each part
//! declares its `Values`, mostly as *forms*: patterns such as `n#, term #`, which fits
//! `n2, term 3`. `Range` combines that declaration with one run, and answers whether a value is
//! possible.

use faultlab_lab::Session;
use faultlab_lab::parse::translate_ron_errors::one_of;
use faultlab_lab::scenario::build_simulation::locations_and_versions;
use faultlab_protocols::protocols::common::diagram::NONE;
use faultlab_sim::{Address, Span};

use super::claim::number;

/// In a form, `#` is a whole number, `@` is a letter, and `$` is any name of a written value. Any
/// other character stands for itself.
type Forms = &'static [&'static str];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Values {
    OneOf(Forms),
    /// Several of these, with spaces between them.
    ListOf(Forms),
    Role,
    Zone,
    Version,
    Fault,
    /// A number, with the unit or the total that it has now.
    Measure,
    /// Only the value that it has now.
    Fixed,
}

/// The values that depend on the run.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Vocabulary {
    nodes: u16,
    roles: Vec<String>,
    zones: Vec<String>,
    versions: Vec<String>,
    faults: Vec<String>,
}

impl Vocabulary {
    pub(crate) fn new(session: &Session, faults: Vec<String>) -> Vocabulary {
        let scenario = session.scenario();
        let places = locations_and_versions(scenario);
        let words = &scenario.protocol.entry().terminology;
        Vocabulary {
            nodes: scenario.nodes,
            roles: session.facts().roles.iter().map(|role| words.role(*role).to_owned()).collect(),
            zones: places.iter().map(|place| place.zone.clone()).collect(),
            versions: places.into_iter().map(|place| place.version).collect(),
            faults,
        }
    }
}

/// Returns the rest of a text that starts in the given form.
fn strip_form<'a>(form: &str, mut text: &'a str) -> Option<&'a str> {
    for symbol in form.chars() {
        text = match symbol {
            '#' => strip_number(text)?,
            '@' => strip_letter(text)?,
            '$' => strip_value_name(text)?,
            literal => text.strip_prefix(literal)?,
        };
    }
    Some(text)
}

fn strip_number(text: &str) -> Option<&str> {
    // No other number starts with a zero.
    if let Some(after_zero) = text.strip_prefix('0') {
        return Some(after_zero);
    }
    let after_digits = text.trim_start_matches(|c: char| c.is_ascii_digit());
    (after_digits.len() < text.len()).then_some(after_digits)
}

fn strip_letter(text: &str) -> Option<&str> {
    text.strip_prefix(|c: char| c.is_ascii_uppercase() || c == '?')
}

/// Strips the name of a written value, as `docs/lab.md` lists them:
///
/// - a letter (`A`) or a request's number (`5b`),
/// - a load spike's write (`+5`), a monitor's (`test5`), or a corrupted value (`~zik0zj`),
/// - any of those with `*` or `^` after it, for a forgery,
/// - or the word `deleted`.
fn strip_value_name(text: &str) -> Option<&str> {
    let after_name = if let Some(after_letter) = strip_letter(text) {
        after_letter
    } else if text.starts_with(|c: char| c.is_ascii_digit() || "+~t".contains(c)) {
        text[1..].trim_start_matches(|c: char| c.is_ascii_alphanumeric())
    } else {
        return text.strip_prefix("deleted");
    };
    Some(after_name.trim_start_matches(['*', '^']))
}

/// Returns whether a text has one of the forms, or is the dash that any cell shows without a value.
fn fits(forms: Forms, text: &str) -> bool {
    text == NONE || forms.iter().any(|form| strip_form(form, text) == Some(""))
}

fn fits_list(forms: Forms, mut text: &str) -> bool {
    while !fits(forms, text) {
        let later_items = forms.iter().find_map(|form| strip_form(form, text)?.strip_prefix(' '));
        let Some(later_items) = later_items else { return false };
        text = later_items;
    }
    true
}

/// Returns the end of a measure that never changes: ` of 12` for `3 of 12`, or `%` for `40%`. Other
/// units change with the size of the number, so they are left out.
fn fixed_suffix(measure: &str) -> &str {
    measure.find(" of ").or_else(|| measure.find('%')).map_or("", |at| &measure[at..])
}

/// The values of one part in one run.
#[derive(Clone, Copy)]
pub(super) struct Range<'a> {
    pub values: Values,
    pub vocabulary: &'a Vocabulary,
    /// The value at the moment, if there is one.
    pub shown: Option<&'a str>,
}

impl Range<'_> {
    /// Lists the values, or their forms.
    pub(crate) fn names(&self) -> Vec<&str> {
        let words = match self.values {
            Values::OneOf(forms) | Values::ListOf(forms) => return forms.to_vec(),
            Values::Measure | Values::Fixed => return Vec::from_iter(self.shown),
            Values::Role => &self.vocabulary.roles,
            Values::Zone => &self.vocabulary.zones,
            Values::Version => &self.vocabulary.versions,
            Values::Fault => &self.vocabulary.faults,
        };
        let mut names: Vec<&str> = words.iter().map(String::as_str).collect();
        names.sort_unstable();
        names.dedup();
        names
    }

    /// Returns whether the part can ever have this value.
    pub(crate) fn contains(&self, value: &str) -> bool {
        if self.shown == Some(value) {
            return true;
        }
        match self.values {
            Values::OneOf(forms) => fits(forms, value) && !self.names_absent_node(value),
            Values::ListOf(forms) => fits_list(forms, value) && !self.names_absent_node(value),
            Values::Measure => {
                value.starts_with(|c: char| c.is_ascii_digit())
                    && self.shown.is_none_or(|shown| fixed_suffix(shown) == fixed_suffix(value))
            }
            // It differs from the shown value, so it is possible only if none is shown yet.
            Values::Fixed => self.shown.is_none(),
            _ => self.names().contains(&value),
        }
    }

    /// Returns whether a value names a node that the run does not have, such as `n4` among three.
    fn names_absent_node(&self, value: &str) -> bool {
        value
            .split([' ', ','])
            .filter(|word| word.starts_with('n'))
            .filter_map(|word| word.parse().ok().and_then(Address::node))
            .any(|node| node > self.vocabulary.nodes)
    }

    /// Returns whether the part is a number that can be compared with `bound`.
    pub(crate) fn is_comparable_with(&self, bound: &str) -> bool {
        let Some(size) = number(bound).filter(|size| *size >= 0.0) else { return false };
        match self.values {
            Values::OneOf(forms) => {
                let is_bare_number = bound.replace(',', "").parse::<f64>().is_ok();
                // A bare number suits any numeric form. A bound with a unit must have the form's
                // unit, except that a duration may be in any unit of time.
                forms.iter().any(|form| match *form {
                    "#%" => size <= 100.0 && (is_bare_number || bound.ends_with('%')),
                    "# ms" => is_bare_number || Span::parse(bound).is_ok(),
                    _ => form.starts_with('#') && (is_bare_number || fits(forms, bound)),
                })
            }
            Values::Measure => true,
            _ => self.names().into_iter().any(|name| number(name).is_some()),
        }
    }

    /// Says what to write instead.
    pub(crate) fn describe(&self) -> String {
        let names = self.names();
        let examples: Vec<String> =
            names.iter().map(|form| form.replace('#', "2").replace(['@', '$'], "A")).collect();
        let listed = one_of(&examples.iter().map(String::as_str).collect::<Vec<_>>());

        // If no form had a placeholder, the examples are all the values that there are.
        let is_exhaustive = examples == names && self.values != Values::Measure;
        if is_exhaustive { listed } else { format!("a value such as {listed}") }
    }
}

#[cfg(test)]
mod tests {
    use faultlab_assets::{MOMENTS, SCENARIOS};
    use faultlab_lab::read_scenario;
    use faultlab_sim::Instant;

    use super::super::format::Part;
    use super::super::parts::Reader;
    use super::super::tally::Tally;
    use super::*;

    /// A value that its part does not declare would make `check` refuse an honest claim.
    #[test]
    #[ignore = "slow"]
    fn every_value_that_a_node_shows_is_declared() {
        use Part as P;
        let parts = [P::Role, P::Term, P::Log, P::Vote, P::Timer, P::Zone, P::Version, P::Columns];
        for (name, text) in SCENARIOS.iter().chain(MOMENTS) {
            let scenario = read_scenario(name, text).expect("it is valid");
            if scenario.nodes > 9 || scenario.services().is_some() {
                continue;
            }
            let (nodes, mut session) = (scenario.nodes, Session::new(scenario, 1).in_lesson());
            let (vocabulary, tally) = (Vocabulary::new(&session, Vec::new()), Tally::default());
            for step in 1..60 {
                session.advance_to(Instant(step * step * 2_003), u64::MAX);
                let reader = Reader::new(&session, &tally, &[]);
                for line in (1..=nodes).flat_map(|it| reader.lines(Some(Address::Node(it)), &parts))
                {
                    let range = Range { values: line.values, vocabulary: &vocabulary, shown: None };
                    let value = line.value();
                    assert!(value.is_empty() || range.contains(&value), "{name}: {line:?}");
                }
            }
        }
    }
}
