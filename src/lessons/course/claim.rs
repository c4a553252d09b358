//! The claims that a lesson makes about a picture, such as `n1.role = leader`.
//!
//! A claim is about what the learner sees, so it is compared with a value as it is shown.

use std::cmp::Ordering;
use std::fmt;

use super::picture::{Picture, STATES, Scene};
use crate::sim::Span;

/// Something in a picture, such as `n1.disk` or `'write A'`, and perhaps what it must show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Claim {
    pub target: String,
    test: Option<(Sign, String)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sign {
    Equal,
    Unequal,
    Above,
    Below,
    AtLeast,
    AtMost,
}

/// Each spelling of a sign. The first is the usual one.
const SIGNS: [(&str, Sign); 11] = [
    ("=", Sign::Equal),
    ("!=", Sign::Unequal),
    (">", Sign::Above),
    ("<", Sign::Below),
    (">=", Sign::AtLeast),
    ("<=", Sign::AtMost),
    ("==", Sign::Equal),
    ("≠", Sign::Unequal),
    ("<>", Sign::Unequal),
    ("≥", Sign::AtLeast),
    ("≤", Sign::AtMost),
];

impl Sign {
    pub const fn is_order(self) -> bool {
        !matches!(self, Sign::Equal | Sign::Unequal)
    }
}

/// Reads the number that a value starts with. A duration is in milliseconds.
pub(super) fn number(value: &str) -> Option<f64> {
    let digits = value.split([' ', '%', '×', 'x', '/']).next()?.replace(',', "");
    let spaced = digits.parse::<f64>().ok().map(|it| match value.rsplit_once(' ') {
        Some((_, "s")) => it * 1e3,
        Some((_, "us")) => it / 1e3,
        _ => it,
    });
    spaced.or_else(|| Some(Span::parse(value).ok()?.0 as f64 / 1e3)).filter(|it| it.is_finite())
}

/// Splits a claim at its sign. One with spaces around it comes first, since a name may contain one.
fn split_at_sign(text: &str) -> Option<(&str, Sign, &str)> {
    let spaced = SIGNS.into_iter().find_map(|(written, sign)| {
        let (target, value) = text.split_once(&format!(" {written} "))?;
        Some((target, sign, value))
    });
    spaced.or_else(|| {
        let start = text.find('/').unwrap_or(0);
        let at = start + text[start..].find(['=', '!', '<', '>', '≠', '≥', '≤'])?;
        let signs = SIGNS.into_iter().filter(|it| text[at..].starts_with(it.0));
        let (written, sign) = signs.max_by_key(|it| it.0.len())?;
        Some((&text[..at], sign, &text[at + written.len()..]))
    })
}

impl Claim {
    /// Reads claims such as `n1.role = leader; clients.failed > 0`.
    pub fn all(text: &str) -> Vec<Claim> {
        let one = |text: &str| match split_at_sign(text) {
            Some((target, sign, value)) if !text.ends_with('\'') && !text.contains("://") => {
                Claim {
                    target: target.trim().to_owned(),
                    test: Some((sign, value.trim().to_owned())),
                }
            }
            _ => Claim { target: text.to_owned(), test: None },
        };
        text.split(';').map(str::trim).map(one).collect()
    }

    pub(super) fn test(&self) -> Option<(Sign, &str)> {
        self.test.as_ref().map(|(sign, value)| (*sign, &**value))
    }

    /// Returns whether it claims that a node is crashed or paused.
    pub fn is_about_stopped_node(&self) -> bool {
        let is_stopped =
            |(sign, value): (Sign, &str)| sign == Sign::Equal && STATES[1..].contains(&value);
        self.target.rsplit('.').next() == Some("state") && self.test().is_some_and(is_stopped)
    }

    pub const fn has_test(&self) -> bool {
        self.test.is_some()
    }

    /// Returns whether the value exists and passes the test, if there is one.
    pub fn accepts(&self, value: Option<&str>) -> bool {
        let (Some(value), Some((sign, wanted))) = (value, &self.test) else {
            return value.is_some();
        };
        let order = || number(value)?.partial_cmp(&number(wanted)?);
        match sign {
            Sign::Equal => value == wanted,
            Sign::Unequal => value != wanted,
            Sign::Above => order().is_some_and(Ordering::is_gt),
            Sign::Below => order().is_some_and(Ordering::is_lt),
            Sign::AtLeast => order().is_some_and(Ordering::is_ge),
            Sign::AtMost => order().is_some_and(Ordering::is_le),
        }
    }

    /// Returns whether the claim holds with today's names, and whether with those of 0.4.0.
    pub fn readings(&self, picture: &Picture) -> [bool; 2] {
        [Scene::value, Scene::former_value].map(|value| {
            let values =
                picture.scenes.iter().filter_map(|it| Some(value(it, it.own(&self.target)?)));
            let mut values = values.peekable();
            values.peek().is_some() && values.all(|it| self.accepts(it.as_deref()))
        })
    }

    pub fn holds(&self, picture: &Picture) -> bool {
        self.readings(picture).contains(&true)
    }

    pub(super) fn holds_in(&self, scene: &Scene) -> bool {
        let values = [scene.value(&self.target), scene.former_value(&self.target)];
        values.iter().any(|it| self.accepts(it.as_deref()))
    }
}

impl fmt::Display for Claim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.target)?;
        let Some((sign, value)) = &self.test else { return Ok(()) };
        write!(f, " {} {value}", SIGNS.iter().find(|it| it.1 == *sign).map_or("", |it| it.0))
    }
}
