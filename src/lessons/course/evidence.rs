//! Tests what a text points at and claims against a picture's data, whatever is drawn of it.

use super::claim::Claim;
use super::markup::Phrase;
use super::picture::{Picture, STAGES, Scene};
use super::values::Range;
use crate::english;
use crate::incidents::scenario_reference::unknown_name_error;
use crate::lab::Problem;
use crate::lab::parse::source_map::{Step as PathStep, to_ascii};
use crate::lab::parse::translate_ron_errors::did_you_mean;
use crate::sim::script::spelling::without_full_stop;
use crate::sim::{Address, ProcessState};

/// Lists each run that a target is about, with the rest of the target.
fn scenes<'a>(picture: &'a Picture, target: &'a str) -> impl Iterator<Item = (&'a Scene, &'a str)> {
    picture.scenes.iter().filter_map(move |scene| Some((scene, scene.own(target)?)))
}

/// Returns whether a target is a text to look for, or the address of a link.
fn is_text(id: &str) -> bool {
    id.starts_with('\'') && id.ends_with('\'') || id.contains("://")
}

fn unknown_target(target: &str, picture: &Picture) -> Problem {
    let Some((scene, id)) = scenes(picture, target).next() else {
        let runs = picture.scenes.iter().map(|it| &*it.title).filter(|it| !it.is_empty());
        let run = target.split('/').next().unwrap_or(target);
        return unknown_name_error(&[], run, "the name of one of the step's `runs`", runs);
    };
    let all = scene.targets();
    let owner = id.rsplit_once('.').map(|it| format!("{}.", it.0)).unwrap_or_default();
    let has_owner = all.iter().any(|it| it.starts_with(&owner));
    let near = all.iter().map(String::as_str).filter(|it| !has_owner || it.starts_with(&owner));
    let problem = unknown_name_error(&[], id, "something in the step's cast", near);
    Problem { message: format!("the picture has no `{id}`"), ..problem }
}

/// Finds a run, a target or a value in a claim that cannot exist, whatever happens in the run.
pub(super) fn meaningless(claim: &Claim, picture: &Picture) -> Option<Problem> {
    let mut problem = None;
    for (scene, id) in scenes(picture, &claim.target) {
        let is_crashed = |owner: &str| {
            scene.actors.iter().any(|it| it.id == owner && it.state == ProcessState::Down)
        };
        let (Some(values), Some((sign, wanted))) = (scene.values(id), claim.test()) else {
            // A crashed node may have lost the part.
            let may_exist = scene.targets().iter().any(|it| it == id)
                || id.rsplit_once('.').is_some_and(|it| is_crashed(it.0) && claim.has_test());
            if may_exist || is_text(id) {
                return None;
            }
            continue;
        };
        let shown = scene.value(id).filter(|it| !it.is_empty());
        let range = Range { values, vocabulary: &scene.vocabulary, shown: shown.as_deref() };
        let (is_possible, relation) = if sign.is_order() {
            (range.has_bound(wanted), "cannot be compared with")
        } else {
            (range.contains(wanted), "can never be")
        };
        if is_possible {
            return None;
        }
        let message = format!("`{id}` {relation} `{wanted}`");
        let help = did_you_mean(wanted, &range.names()).filter(|it| !it.contains(['#', '@', '$']));
        problem = Some(Problem { help, ..Problem::at(&[], message, range.describe()) });
    }
    problem.or_else(|| (!is_text(&claim.target)).then(|| unknown_target(&claim.target, picture)))
}

fn false_claim(claim: &Claim, picture: &Picture) -> Option<Problem> {
    let message = if claim.has_test() {
        let shown = picture
            .values(&claim.target)
            .map(|it| it.map_or_else(|| "nothing".to_owned(), |it| format!("`{it}`")));
        let shown = english::list(shown, "and");
        (!claim.holds(picture)).then(|| format!("`{claim}` is not true: the picture has {shown}"))
    } else {
        let is_absent = |(scene, id): &(&Scene, &str)| {
            !is_text(id) && !scene.targets().iter().any(|it| it == id)
                || STAGES.contains(id) && scene.chain.is_some() && scene.value(id).is_none()
        };
        let (scene, id) = scenes(picture, &claim.target).find(is_absent)?;
        let run = if scene.title.is_empty() { "the picture" } else { &scene.title };
        Some(format!("{run} has no `{id}` at this point"))
    };
    Some(Problem::at(&[], message?, "what the run shows"))
}

/// Returns whether a text in brackets was meant as a target, and is not prose.
pub(super) fn is_target(target: &str, picture: &Picture) -> bool {
    let id = target.split_once('/').map_or(target, |it| it.1);
    let is_member =
        |id: &str| picture.scenes.iter().flat_map(|it| &it.actors).any(|it| it.id == id);
    if let Some((owner, part)) = id.rsplit_once('.') {
        let is_address = owner.starts_with(char::is_alphabetic) && owner.parse::<Address>().is_ok();
        let is_owner = is_address || ["store", "clients", "chart"].contains(&owner);
        return (is_owner || is_member(owner)) && part.starts_with(char::is_alphabetic);
    }
    let mut rows = picture.scenes.iter().flat_map(|it| it.rows.iter().flatten());
    is_member(id)
        || STAGES.contains(&id) && picture.scenes.iter().any(|it| it.chain.is_some())
        || is_text(id) && rows.any(|it| it.label.contains(id.trim_matches('\'')))
}

/// Returns the text up to the bracket that closes an open one, if any does.
fn until_closed(text: &str) -> Option<&str> {
    let mut depth = 1;
    let end = text.find(|c| {
        depth += i32::from("([{".contains(c)) - i32::from(")]}".contains(c));
        depth == 0
    })?;
    Some(&text[..end])
}

/// Looks through the brackets that were not read as markup, for a pointer with a typo in it or a
/// false claim. Each comes with whether it claims anything false.
fn broken_pointers(phrase: &Phrase, picture: &Picture) -> Vec<(Problem, bool)> {
    let text: String = phrase.plain().chars().map(to_ascii).collect();
    let brackets = text.match_indices(['(', '[', '{', ']']).filter(|_| phrase.has_markup);
    let found = brackets.filter_map(|(at, bracket)| {
        let (before, after) = (text[..at].trim_end(), &text[at + 1..]);
        let inside = until_closed(after);
        let claims = Claim::all(inside.unwrap_or(after));
        let first = claims.first()?;
        let target = match inside {
            None if !first.has_test() => without_full_stop(first.target.split(' ').next()?),
            _ => &first.target,
        };
        let follows_words = match bracket {
            "(" => before.ends_with(']') || before.rfind('[') > before.rfind(']'),
            "[" => before.ends_with([']', ')']),
            "]" => inside.is_some() && first.has_test(),
            _ => true,
        };
        if follows_words && is_target(target, picture) {
            let message = format!("the pointer at `{target}` is broken, so it is shown as text");
            let expected = "`[words](target)` with nothing between `]` and `(`, or `{target}`";
            let is_false = claims.iter().any(|it| it.has_test() && !it.holds(picture));
            return Some((Problem::at(&[], message, expected), is_false));
        }
        let tested = claims.iter().filter(|it| it.has_test() && bracket != "]");
        let mut tested = tested.filter(|it| picture.values(&it.target).any(|it| it.is_some()));
        tested
            .find_map(|it| false_claim(it, picture).filter(|_| meaningless(it, picture).is_none()))
            .map(|it| (it, true))
    });
    found.collect()
}

/// Returns whether a claim holds only because its value is impossible. One that merely has the wrong
/// case, as `!= Leader` has for a leader, is false.
fn is_vacuous(claim: &Claim, picture: &Picture) -> bool {
    let Some((_, wanted)) = claim.test().filter(|it| !it.0.is_order()) else { return false };
    let differs =
        |shown: Option<_>| shown.is_some_and(|it: String| !it.eq_ignore_ascii_case(wanted));
    claim.holds(picture)
        && picture.values(&claim.target).all(differs)
        && meaningless(claim, picture).is_some()
}

/// Lists the parts of a phrase that refer to nothing, and the claims that fail `test`.
fn problems(
    phrase: &Phrase,
    picture: &Picture,
    test: fn(&Claim, &Picture) -> Option<Problem>,
) -> Vec<Problem> {
    let broken = broken_pointers(phrase, picture).into_iter().find(|it| it.1).map(|it| it.0);
    let missing = phrase.missing.iter().map(|id| unknown_target(id, picture));
    let claims = phrase.pointers.iter().flatten();
    let wrong = claims
        .filter(|it| !is_vacuous(it, picture))
        .filter_map(|it| meaningless(it, picture).or_else(|| test(it, picture)));
    broken.into_iter().chain(missing).chain(wrong).collect()
}

/// Finds the first part of a phrase that refers to nothing. Its claims may be false.
pub(crate) fn unfounded(phrase: &Phrase, picture: &Picture) -> Option<Problem> {
    problems(phrase, picture, |_, _| None).into_iter().next()
}

/// Lists the pointers, claims and values of a phrase that the picture does not bear out.
pub(super) fn all_untrue(phrase: &Phrase, picture: &Picture, path: &[PathStep]) -> Vec<Problem> {
    problems(phrase, picture, false_claim).into_iter().map(|it| it.under(path)).collect()
}

/// Lists the brackets that may be a broken pointer, the claims that cannot fail, and those that hold
/// only with the letters that tables had up to 0.4.0.
pub(crate) fn doubtful(phrase: &Phrase, picture: &Picture) -> Vec<Problem> {
    let claims =
        phrase.pointers.iter().flatten().filter(|it| it.readings(picture) == [false, true]);
    let problem = |claim: &Claim| {
        let shown = picture.values(&claim.target).flatten().collect::<Vec<_>>().join("` and `");
        let message = format!("`{claim}` uses a former name: the picture now has `{shown}`");
        Problem::at(&[], message, "the name that the picture shows")
    };
    let broken = broken_pointers(phrase, picture).into_iter().find(|it| !it.1);
    let vacuous = phrase.pointers.iter().flatten().filter(|it| is_vacuous(it, picture));
    claims
        .map(problem)
        .chain(broken.map(|it| it.0))
        .chain(vacuous.filter_map(|it| meaningless(it, picture)))
        .collect()
}

pub(crate) fn untrue(phrase: &Phrase, picture: &Picture, path: &[PathStep]) -> Option<Problem> {
    all_untrue(phrase, picture, path).into_iter().next()
}
