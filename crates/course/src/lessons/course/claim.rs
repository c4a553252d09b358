//! The claims that a lesson makes about a picture, such as `n1.role = leader`.
//!
//! A claim has a *target* (`n1.role`) and an optional *test* (`= leader`). A picture has one
//! *scene* for each run that it shows. A target is about all of them, unless it starts with the
//! name of a run, as `left/n1.role` does.
//!
//! A claim is about what the learner sees, so it is compared with a value as it is shown. Release
//! 0.4.0 showed some values under other names, and lessons that use those names still work.

use std::cmp::Ordering;
use std::fmt;

use faultlab_sim::{ProcessState, Span};

use super::picture::{Picture, Scene, state_word};

const STOPPED_STATES: [&str; 2] =
    [state_word(ProcessState::Paused), state_word(ProcessState::Down)];

/// Something in a picture, such as `n1.disk` or `'write A'`, and perhaps what it must show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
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
    /// Returns whether the sign compares numbers by size, as opposed to texts for equality.
    pub(crate) const fn is_order(self) -> bool {
        !matches!(self, Sign::Equal | Sign::Unequal)
    }

    fn spelling(self) -> &'static str {
        SIGNS.iter().find(|(_, sign)| *sign == self).map_or("", |(spelling, _)| spelling)
    }
}

/// Reads the number that a value starts with: 40 from `40%`, and 1200 from `1,200/s`. A duration is
/// converted to milliseconds, so `2 s` gives 2000.
pub(super) fn number(value: &str) -> Option<f64> {
    let digits = value.split([' ', '%', '×', 'x', '/']).next()?.replace(',', "");
    let number = match (digits.parse::<f64>(), value.rsplit_once(' ')) {
        (Ok(seconds), Some((_, "s"))) => seconds * 1e3,
        (Ok(microseconds), Some((_, "us"))) => microseconds / 1e3,
        (Ok(number), _) => number,
        // A duration may be written without a space, as in `250ms`.
        (Err(_), _) => Span::parse(value).ok()?.0 as f64 / 1e3,
    };
    number.is_finite().then_some(number)
}

/// The parts of a claim such as `clients.failed > 0`, before trimming.
struct ClaimParts<'a> {
    target: &'a str,
    sign: Sign,
    value: &'a str,
}

/// Splits a claim into its target, sign and value.
fn split_at_sign(text: &str) -> Option<ClaimParts<'_>> {
    // A name may contain a sign, so prefer one with spaces around it.
    for (spelling, sign) in SIGNS {
        if let Some((target, value)) = text.split_once(&format!(" {spelling} ")) {
            return Some(ClaimParts { target, sign, value });
        }
    }

    // Otherwise take the first sign after the name of the run, in its longest spelling.
    let run_end = text.find('/').unwrap_or(0);
    let sign_start = run_end + text[run_end..].find(['=', '!', '<', '>', '≠', '≥', '≤'])?;
    let (target, test) = text.split_at(sign_start);
    let (spelling, sign) = SIGNS
        .into_iter()
        .filter(|(spelling, _)| test.starts_with(spelling))
        .max_by_key(|(spelling, _)| spelling.len())?;
    Some(ClaimParts { target, sign, value: &test[spelling.len()..] })
}

impl Claim {
    /// Reads claims such as `n1.role = leader; clients.failed > 0`.
    pub(crate) fn all(text: &str) -> Vec<Claim> {
        text.split(';').map(str::trim).map(Claim::parse).collect()
    }

    fn parse(text: &str) -> Claim {
        // A sign within a quoted text or a URL is not a test.
        let is_literal = text.ends_with('\'') || text.contains("://");
        match split_at_sign(text) {
            Some(ClaimParts { target, sign, value }) if !is_literal => Claim {
                target: target.trim().to_owned(),
                test: Some((sign, value.trim().to_owned())),
            },
            _ => Claim { target: text.to_owned(), test: None },
        }
    }

    pub(super) fn test(&self) -> Option<(Sign, &str)> {
        self.test.as_ref().map(|(sign, value)| (*sign, &**value))
    }

    /// Returns whether it claims that a node is crashed or paused.
    pub fn is_about_stopped_node(&self) -> bool {
        let is_about_state = self.target.rsplit('.').next() == Some("state");
        let Some((Sign::Equal, wanted)) = self.test() else { return false };
        is_about_state && STOPPED_STATES.contains(&wanted)
    }

    pub(crate) const fn has_test(&self) -> bool {
        self.test.is_some()
    }

    /// Returns whether the value exists and passes the test, if there is one.
    pub(crate) fn accepts(&self, value: Option<&str>) -> bool {
        let Some(value) = value else { return false };
        let Some((sign, wanted)) = self.test() else { return true };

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

    /// Returns whether the claim holds with today's names.
    pub(crate) fn holds_today(&self, picture: &Picture) -> bool {
        self.holds_with(picture, Scene::value)
    }

    /// Returns whether the claim holds with the names of 0.4.0.
    pub(crate) fn held_formerly(&self, picture: &Picture) -> bool {
        self.holds_with(picture, Scene::former_value)
    }

    /// Returns whether the claim is about at least one run, and holds in each of them.
    fn holds_with(&self, picture: &Picture, value_of: fn(&Scene, &str) -> Option<String>) -> bool {
        let mut scenes = picture.scenes_about(&self.target).peekable();
        if scenes.peek().is_none() {
            return false;
        }
        scenes.all(|(scene, id)| self.accepts(value_of(scene, id).as_deref()))
    }

    /// Returns whether the claim holds with either today's names or those of 0.4.0.
    pub(crate) fn holds(&self, picture: &Picture) -> bool {
        self.holds_today(picture) || self.held_formerly(picture)
    }

    /// Like `holds`, but for a single scene. The target must not start with the name of a run.
    pub(super) fn holds_in(&self, scene: &Scene) -> bool {
        let values = [scene.value(&self.target), scene.former_value(&self.target)];
        values.iter().any(|value| self.accepts(value.as_deref()))
    }
}

impl fmt::Display for Claim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.target)?;
        let Some((sign, value)) = &self.test else { return Ok(()) };
        write!(f, " {} {value}", sign.spelling())
    }
}
