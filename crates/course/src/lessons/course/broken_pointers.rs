//! Finds a *pointer*, such as `[the leader](n1.role = leader)`, whose brackets are mistyped.
//!
//! With a space before its `(`, for example, it is shown as plain text, and its claim that n1 is
//! the leader would go unchecked.

use faultlab_lab::Problem;
use faultlab_sim::lookalikes::to_ascii;
use faultlab_sim::script::spelling::without_full_stop;

use super::claim::Claim;
use super::evidence::{false_claim, is_target, meaningless};
use super::markup::Phrase;
use super::picture::Picture;

/// Brackets that were not read as markup, but seem to be meant as a pointer.
pub(super) struct BrokenPointer {
    pub problem: Problem,
    /// Whether it claims anything false.
    pub is_false: bool,
}

/// Returns the text up to the bracket that closes an open one, if any does.
fn until_closed(text: &str) -> Option<&str> {
    let mut depth = 1;
    for (index, character) in text.char_indices() {
        match character {
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            return Some(&text[..index]);
        }
    }
    None
}

/// Looks through the brackets that were not read as markup, for a pointer with a typo in it or a
/// false claim.
pub(super) fn broken_pointers(phrase: &Phrase, picture: &Picture) -> Vec<BrokenPointer> {
    if !phrase.has_markup {
        return Vec::new();
    }
    let text: String = phrase.plain().chars().map(to_ascii).collect();
    text.match_indices(['(', '[', '{', ']'])
        .filter_map(|(index, bracket)| {
            broken_pointer(text[..index].trim_end(), bracket, &text[index + 1..], picture)
        })
        .collect()
}

/// Checks one bracket, given the text on either side of it.
fn broken_pointer(
    before: &str,
    bracket: &str,
    after: &str,
    picture: &Picture,
) -> Option<BrokenPointer> {
    let inside = until_closed(after);
    let is_closed = inside.is_some();
    let claims = Claim::all(inside.unwrap_or(after));
    let first = claims.first()?;
    let target = if is_closed || first.has_test() {
        &first.target
    } else {
        // Nothing marks the end of the target, so take one word.
        without_full_stop(first.target.split(' ').next()?)
    };

    let looks_like_pointer = match bracket {
        // `[words] (target)` or `[words(target)`
        "(" => before.ends_with(']') || before.rfind('[') > before.rfind(']'),
        // `[words][target]` or `(words)[target]`
        "[" => before.ends_with([']', ')']),
        // `[words]target = value)`
        "]" => is_closed && first.has_test(),
        // `{target`, or a `{target}` that was not filled in
        _ => true,
    };
    if looks_like_pointer && is_target(target, picture) {
        let message = format!("the pointer at `{target}` is broken, so it is shown as text");
        let expected = "`[words](target)` with nothing between `]` and `(`, or `{target}`";
        let is_false = claims.iter().any(|claim| claim.has_test() && !claim.holds(picture));
        return Some(BrokenPointer { problem: Problem::at(&[], message, expected), is_false });
    }

    // The brackets are ordinary prose, which may still contain a false claim, as in
    // `(n1.term = 3)`. Only an opening bracket can begin one.
    if bracket == "]" {
        return None;
    }
    let problem = claims.iter().find_map(|claim| false_claim_in_prose(claim, picture))?;
    Some(BrokenPointer { problem, is_false: true })
}

/// Like `false_claim`, but ignores anything except a meaningful test of a value in the picture.
fn false_claim_in_prose(claim: &Claim, picture: &Picture) -> Option<Problem> {
    let tests_shown_value =
        claim.has_test() && picture.values(&claim.target).any(|value| value.is_some());
    if !tests_shown_value || meaningless(claim, picture).is_some() {
        return None;
    }
    false_claim(claim, picture)
}
