//! Checks a lesson's text against the data of its picture, whether or not that data is drawn.
//!
//! The text `[the leader](n1.role = leader)` points at `n1.role`, its *target*, and makes a `Claim`
//! about it. Three functions check such a text:
//!
//! - `unfounded` finds a reference to something that cannot exist, such as `n1.role = banana`. It
//!   lets a false claim pass, as a wrong answer in a poll needs.
//! - `untrue` also finds a false claim, such as `n1.role = leader` about a follower. `all_untrue`
//!   lists every such error.
//! - `doubtful` lists what only deserves a warning, such as `n1.role != banana`, which cannot fail.

use faultlab_lab::Problem;
use faultlab_lab::incidents::scenario_reference::unknown_name_error;
use faultlab_lab::parse::source_map::Step as PathStep;
use faultlab_lab::parse::translate_ron_errors::did_you_mean;
use faultlab_sim::{Address, ProcessState};
use faultlab_support::english;
use itertools::Itertools;

use super::broken_pointers::broken_pointers;
use super::claim::{Claim, Sign};
use super::markup::Phrase;
use super::picture::{Picture, STAGES, Scene};
use super::values::Range;

/// Returns whether a target is a text to look for, or the address of a link.
fn is_text(id: &str) -> bool {
    let is_quoted = id.starts_with('\'') && id.ends_with('\'');
    is_quoted || id.contains("://")
}

fn unknown_target(target: &str, picture: &Picture) -> Problem {
    let Some((scene, id)) = picture.scenes_about(target).next() else {
        return unknown_run(target, picture);
    };

    // If the picture has the actor, suggest only that actor's parts.
    let targets = scene.targets();
    let mut suggestions: Vec<&str> = targets.iter().map(String::as_str).collect();
    if let Some((owner, _)) = id.rsplit_once('.') {
        let prefix = format!("{owner}.");
        if suggestions.iter().any(|known| known.starts_with(&prefix)) {
            suggestions.retain(|known| known.starts_with(&prefix));
        }
    }

    let problem = unknown_name_error(&[], id, "something in the step's cast", suggestions);
    Problem { message: format!("the picture has no `{id}`"), ..problem }
}

fn unknown_run(target: &str, picture: &Picture) -> Problem {
    let run = target.split('/').next().unwrap_or(target);
    let titles = picture.scenes.iter().map(|scene| &*scene.title).filter(|title| !title.is_empty());
    unknown_name_error(&[], run, "the name of one of the step's `runs`", titles)
}

/// Finds a run, a target or a value in a claim that cannot exist, whatever happens in the run. It
/// is enough for the claim to make sense in one of the runs.
pub(super) fn meaningless(claim: &Claim, picture: &Picture) -> Option<Problem> {
    // `n1.role = leader` needs a value that the target can have. A bare `n1.role` needs only a
    // target that exists. A picture has one scene for each run.
    let mut problem = None;
    for (scene, id) in picture.scenes_about(&claim.target) {
        if let Some(values) = scene.possible_values(id)
            && let Some((sign, wanted)) = claim.test()
        {
            let shown = scene.value(id).filter(|value| !value.is_empty());
            let range = Range { values, vocabulary: &scene.vocabulary, shown: shown.as_deref() };
            let is_possible = if sign.is_order() {
                range.is_comparable_with(wanted)
            } else {
                range.contains(wanted)
            };
            if is_possible {
                return None;
            }
            problem = Some(impossible_value(id, sign, wanted, range));
        } else if is_text(id) || may_exist(claim, scene, id) {
            return None;
        }
    }

    // No run has the target. This is not an error if the target is a text, because only the drawing
    // contains texts.
    if problem.is_none() && !is_text(&claim.target) {
        return Some(unknown_target(&claim.target, picture));
    }
    problem
}

/// Returns whether the scene has a claim's target, or may have lost it when its node crashed.
fn may_exist(claim: &Claim, scene: &Scene, id: &str) -> bool {
    if scene.has_target(id) {
        return true;
    }
    let Some((owner, _)) = id.rsplit_once('.') else { return false };
    let is_owner_down =
        scene.actors.iter().any(|actor| actor.id == owner && actor.state == ProcessState::Down);
    is_owner_down && claim.has_test()
}

fn impossible_value(id: &str, sign: Sign, wanted: &str, range: Range<'_>) -> Problem {
    let relation = if sign.is_order() { "cannot be compared with" } else { "can never be" };
    let message = format!("`{id}` {relation} `{wanted}`");
    // A form such as `n#` is not a value that the author could write.
    let help = did_you_mean(wanted, &range.names()).filter(|help| !help.contains(['#', '@', '$']));
    Problem { help, ..Problem::at(&[], message, range.describe()) }
}

pub(super) fn false_claim(claim: &Claim, picture: &Picture) -> Option<Problem> {
    let message = if claim.has_test() {
        failed_test(claim, picture)?
    } else {
        absent_target(claim, picture)?
    };
    Some(Problem::at(&[], message, "what the run shows"))
}

/// Says what the picture shows instead, if a claim's test fails.
fn failed_test(claim: &Claim, picture: &Picture) -> Option<String> {
    if claim.holds(picture) {
        return None;
    }
    let values = picture.values(&claim.target).map(|value| match value {
        Some(value) => format!("`{value}`"),
        None => "nothing".to_owned(),
    });
    Some(format!("`{claim}` is not true: the picture has {}", english::list(values, "and")))
}

/// Names the first run that lacks a claim's target.
fn absent_target(claim: &Claim, picture: &Picture) -> Option<String> {
    let (scene, id) =
        picture.scenes_about(&claim.target).find(|(scene, id)| is_absent(scene, id))?;
    let run = if scene.title.is_empty() { "the picture" } else { &scene.title };
    Some(format!("{run} has no `{id}` at this point"))
}

fn is_absent(scene: &Scene, id: &str) -> bool {
    let is_unknown = !is_text(id) && !scene.has_target(id);
    // A stage of the chain (fault, error or failure) is a known target from the start, but has no
    // value until it has occurred.
    let is_future_stage =
        STAGES.contains(&id) && scene.chain.is_some() && scene.value(id).is_none();
    is_unknown || is_future_stage
}

/// Returns whether a text in brackets was meant as a target, and is not prose.
pub(super) fn is_target(target: &str, picture: &Picture) -> bool {
    let id = target.split_once('/').map_or(target, |(_run, id)| id);
    let is_actor = |id: &str| picture.scenes.iter().any(|scene| scene.find_actor(id).is_some());

    if let Some((owner, part)) = id.rsplit_once('.') {
        let is_address = owner.starts_with(char::is_alphabetic) && owner.parse::<Address>().is_ok();
        let is_owner =
            is_address || ["store", "clients", "chart"].contains(&owner) || is_actor(owner);
        return is_owner && part.starts_with(char::is_alphabetic);
    }

    let is_stage = STAGES.contains(&id) && picture.scenes.iter().any(|scene| scene.chain.is_some());
    let mut rows = picture.scenes.iter().flat_map(|scene| scene.rows.iter().flatten());
    let is_label = is_text(id) && rows.any(|row| row.label.contains(id.trim_matches('\'')));
    is_actor(id) || is_stage || is_label
}

/// Returns whether a claim holds only because its value is impossible, as `n1.role != banana` does.
/// Such a claim gets only a warning.
///
/// `!= Leader` about a `leader` is an exception: it differs only in case, so it stays an error.
fn is_vacuous(claim: &Claim, picture: &Picture) -> bool {
    let Some((sign, wanted)) = claim.test() else { return false };
    if sign.is_order() || !claim.holds(picture) {
        return false;
    }
    let differs_beyond_case = picture
        .values(&claim.target)
        .all(|value| value.is_some_and(|value| !value.eq_ignore_ascii_case(wanted)));
    differs_beyond_case && meaningless(claim, picture).is_some()
}

/// Lists the broken pointer, if one claims something false, then the `{values}` that the picture
/// lacks, and then the claims that are meaningless or fail `test`.
fn problems(
    phrase: &Phrase,
    picture: &Picture,
    test: fn(&Claim, &Picture) -> Option<Problem>,
) -> Vec<Problem> {
    let mut problems = Vec::new();
    let broken = broken_pointers(phrase, picture);
    if let Some(pointer) = broken.into_iter().find(|pointer| pointer.is_false) {
        problems.push(pointer.problem);
    }
    for id in &phrase.missing {
        problems.push(unknown_target(id, picture));
    }
    for claim in phrase.pointers.iter().flatten() {
        if !is_vacuous(claim, picture) {
            problems.extend(meaningless(claim, picture).or_else(|| test(claim, picture)));
        }
    }
    problems
}

/// Finds the first part of a phrase that refers to nothing. Its claims may be false.
pub(crate) fn unfounded(phrase: &Phrase, picture: &Picture) -> Option<Problem> {
    problems(phrase, picture, |_, _| None).into_iter().next()
}

/// Lists the pointers, claims and values of a phrase that the picture does not bear out.
pub(super) fn all_untrue(phrase: &Phrase, picture: &Picture, path: &[PathStep]) -> Vec<Problem> {
    problems(phrase, picture, false_claim).into_iter().map(|problem| problem.under(path)).collect()
}

/// Lists the claims that hold only with the names of values from release 0.4.0, the brackets that
/// may be a mistyped pointer, and the claims that cannot fail.
pub(crate) fn doubtful(phrase: &Phrase, picture: &Picture) -> Vec<Problem> {
    let mut problems = Vec::new();
    for claim in phrase.pointers.iter().flatten() {
        problems.extend(former_name(claim, picture));
    }
    let broken = broken_pointers(phrase, picture);
    if let Some(pointer) = broken.into_iter().find(|pointer| !pointer.is_false) {
        problems.push(pointer.problem);
    }
    for claim in phrase.pointers.iter().flatten() {
        if is_vacuous(claim, picture) {
            problems.extend(meaningless(claim, picture));
        }
    }
    problems
}

/// Reports a claim that holds only with the names of 0.4.0.
fn former_name(claim: &Claim, picture: &Picture) -> Option<Problem> {
    if claim.holds_today(picture) || !claim.held_formerly(picture) {
        return None;
    }
    let shown = picture.values(&claim.target).flatten().join("` and `");
    let message = format!("`{claim}` uses a former name: the picture now has `{shown}`");
    Some(Problem::at(&[], message, "the name that the picture shows"))
}

/// Returns the first problem of `all_untrue`. `path` is where the phrase is written in its file.
pub fn untrue(phrase: &Phrase, picture: &Picture, path: &[PathStep]) -> Option<Problem> {
    all_untrue(phrase, picture, path).into_iter().next()
}
