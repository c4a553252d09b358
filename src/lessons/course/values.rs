//! The values that a part can ever have. A comparison with any other tests nothing.

use super::claim::number;
use crate::lab::Session;
use crate::lab::parse::translate_ron_errors::one_of;
use crate::lab::scenario::build_simulation::locations_and_versions;
use crate::lab::session::diagram::NONE;
use crate::sim::{Address, Span};

/// In a form, `#` is a whole number, `@` is a letter, and `$` is any name of a value.
type Forms = &'static [&'static str];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Values {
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
    pub fn new(session: &Session, faults: Vec<String>) -> Vocabulary {
        let (scenario, places) = (session.scenario(), locations_and_versions(session.scenario()));
        let words = &scenario.protocol.entry().words;
        Vocabulary {
            nodes: scenario.nodes,
            roles: session.facts().roles.iter().map(|it| words.role(*it).to_owned()).collect(),
            zones: places.iter().map(|it| it.zone.clone()).collect(),
            versions: places.into_iter().map(|it| it.version).collect(),
            faults,
        }
    }
}

/// Returns the rest of a text that starts in the given form.
fn strip<'a>(form: &str, text: &'a str) -> Option<&'a str> {
    form.chars().try_fold(text, |text, wanted| match wanted {
        '#' => text.strip_prefix('0').or_else(|| {
            let rest = text.trim_start_matches(|c: char| c.is_ascii_digit());
            (rest.len() < text.len()).then_some(rest)
        }),
        '@' => text.strip_prefix(|c: char| c.is_ascii_uppercase() || c == '?'),
        '$' => {
            let is_mark = |c: char| "*^".contains(c);
            let is_numbered = text.starts_with(|c: char| c.is_ascii_digit() || "+~t".contains(c));
            let numbered = || text[1..].trim_start_matches(|c: char| c.is_ascii_alphanumeric());
            let rest = strip("@", text).or_else(|| is_numbered.then(numbered));
            rest.map(|it| it.trim_start_matches(is_mark)).or_else(|| text.strip_prefix("deleted"))
        }
        other => text.strip_prefix(other),
    })
}

fn fits(forms: Forms, text: &str) -> bool {
    text == NONE || forms.iter().any(|form| strip(form, text) == Some(""))
}

fn fits_list(forms: Forms, mut text: &str) -> bool {
    while !fits(forms, text) {
        let rest = forms.iter().find_map(|form| strip(form, text)?.strip_prefix(' '));
        let Some(rest) = rest else { return false };
        text = rest;
    }
    true
}

/// Returns the total or the percent sign after a measure. Other units change with its size.
fn scale(measure: &str) -> &str {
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
    pub fn names(&self) -> Vec<&str> {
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

    pub fn contains(&self, value: &str) -> bool {
        let is_absent = |word: &str| {
            let node = word.parse().ok().and_then(Address::node).filter(|_| word.starts_with('n'));
            node.is_some_and(|it| it > self.vocabulary.nodes)
        };
        match self.values {
            _ if self.shown == Some(value) => true,
            Values::OneOf(_) | Values::ListOf(_) if value.split([' ', ',']).any(is_absent) => false,
            Values::OneOf(forms) => fits(forms, value),
            Values::ListOf(forms) => fits_list(forms, value),
            Values::Measure => {
                value.starts_with(|c: char| c.is_ascii_digit())
                    && self.shown.is_none_or(|it| scale(it) == scale(value))
            }
            Values::Fixed => self.shown.is_none(),
            _ => self.names().contains(&value),
        }
    }

    /// Returns whether the part is a number that can be compared with `bound`.
    pub fn has_bound(&self, bound: &str) -> bool {
        let Some(size) = number(bound).filter(|it| *it >= 0.0) else { return false };
        let names = self.names();
        match self.values {
            Values::OneOf(forms) => {
                let is_plain = bound.replace(',', "").parse::<f64>().is_ok();
                let suits = |form: &&str| match *form {
                    "#%" => size <= 100.0 && (is_plain || bound.ends_with('%')),
                    "# ms" => is_plain || Span::parse(bound).is_ok(),
                    _ => form.starts_with('#') && (is_plain || fits(forms, bound)),
                };
                forms.iter().any(suits)
            }
            Values::Measure => true,
            _ => names.into_iter().any(|it| number(it).is_some()),
        }
    }

    /// Says what to write instead.
    pub fn describe(&self) -> String {
        let example = |form: &&str| form.replace('#', "2").replace(['@', '$'], "A");
        let names = self.names();
        let examples: Vec<String> = names.iter().map(example).collect();
        let listed = one_of(&examples.iter().map(String::as_str).collect::<Vec<_>>());
        if examples == names && self.values != Values::Measure {
            listed
        } else {
            format!("a value such as {listed}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::format::Part;
    use super::super::parts::Reader;
    use super::super::tally::Tally;
    use super::*;
    use crate::lab::read_scenario;
    use crate::lab::scenario::builtin::SCENARIOS;
    use crate::lab::scenario::script::moments::MOMENTS;
    use crate::sim::Instant;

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
