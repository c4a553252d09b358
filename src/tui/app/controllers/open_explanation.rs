//! Opens the panel that explains why an error or failure happened, and handles its keys.
//!
//! The panel (`Overlay::Why`) has pages, listed in `lab.why.questions`. Most are about one
//! `Finding`, which is an error or a failure that a checker has reported. Opening a page starts a
//! cause analysis, which reruns the simulation. Its result is a `Chain` from fault to failure,
//! cached in `lab.explanations` with the one shown first. The search for a fix starts after that.

use faultlab_analysis::causes::{CauseAnalysis, Chain, Episode, explain_pending_request};
use faultlab_analysis::narration::subject::Subject;
use faultlab_course::lessons::Input;
use faultlab_protocols::oracles::{Finding, Severity};

use super::explanation_jumps::{handle_jump_key, jump_to_sentence};
use super::{drive_lesson, pending_request, try_fix};
use crate::tui::app::scrolling::{DIAGRAM_ROWS, scroll_diagram};
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::command::{Arrow, Command};
use crate::tui::lab::Lab;
use crate::tui::lab::explained::WhyCursor;
use crate::tui::lab::questions::{Question, Questions};

pub(super) fn is_open(state: &State) -> bool {
    matches!(state.overlay.as_ref(), Some(Overlay::Why))
}

/// Opens the explanation of the selected error or failure, or else of what the lab is showing.
pub(crate) fn open(state: &mut State) {
    let was_open = is_open(state);
    let Some(lab) = state.shown_lab() else { return };
    if !was_open {
        lab.finish_playing_attempt();
        lab.why.resumes = lab.run.running;
    }

    // Skip ahead until a fault that was just injected has had its effect. Do not if there is a
    // stale leader to explain, because it may have stepped down by then.
    let has_stale_leader = lab.run.assessment().stale_leader_finding().is_some();
    if !has_stale_leader {
        lab.play_out_injection();
    }

    let subject = lab.subject();
    // The panel covers the cluster, so pause the run, unless a lesson decides when it plays.
    if !lab.is_in_exercise() {
        lab.run.running = false;
    }
    lab.why.is_waiting = lab.is_subject_pending();

    // If the run is still skipping ahead, open an empty panel. `refresh` fills it afterwards.
    if lab.run.jump.is_some() {
        lab.why.questions = Questions::default();
        forget_causes(lab);
    } else {
        let has_explanation = prepare_pages(lab, &subject);
        if !has_explanation {
            lab.run.running |= lab.why.resumes;
            return state.show_toast("nothing has gone wrong yet");
        }
    }
    state.overlay = Some(Overlay::Why);
}

/// Chooses the panel's pages, and starts on the open one. Returns whether there is anything to
/// explain. `subject` is what the lab is showing: the events after the latest fault, and a finding.
fn prepare_pages(lab: &mut Lab, subject: &Subject) -> bool {
    lab.forget_outdated_explanations();
    let run = lab.run.assessment();
    // If the subject has nothing to show, explain a pending request instead. Do not if the run has
    // a second active fault, which may be what the request is waiting for.
    let has_other_fault = subject.walkthrough.is_some() && run.other_fault().is_some();
    lab.why.questions = Questions::about(&run, subject, lab.run.selected_finding());

    let is_subject_empty = subject.finding.is_none() && subject.steps().is_empty();
    if is_subject_empty && !has_other_fault {
        let has_pending_request = pending_request::open(lab);
        if has_pending_request {
            return true;
        }
    }

    if lab.why.questions.count() == 0 && lab.run.faults.is_empty() {
        return false;
    }
    analyse_open_page(lab);
    true
}

/// Opens the explanation at the end of a task, on the event that has met its goal.
pub(crate) fn open_on_goal(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    lab.return_to_result();
    lab.select_goal_finding();
    open(state);

    let Some(lab) = state.shown_lab() else { return };
    lab.run.event = None;
    lab.select_goal_step();
}

fn forget_causes(lab: &mut Lab) {
    lab.explanations.clear();
    lab.cancel_analysis();
}

/// Goes on to the next page, and from the last one to the first.
fn turn_page(lab: &mut Lab) {
    let questions = &mut lab.why.questions;
    let old_finding = questions.open_question().map(|question| question.finding.clone());
    questions.page = (questions.page + 1) % questions.count();
    let new_finding = questions.open_question().map(|question| &question.finding);

    if new_finding == old_finding.as_ref() {
        lab.why.cursor = WhyCursor::default();
    } else {
        forget_causes(lab);
        analyse_open_page(lab);
    }
}

/// Starts the cause analysis for the open page.
fn analyse_open_page(lab: &mut Lab) {
    lab.why.cursor = WhyCursor::default();
    let Some(Question { finding: asked, episode }) = lab.why.questions.open_question().cloned()
    else {
        return forget_causes(lab);
    };
    let Episode { finding, also: related, .. } = episode;

    // Reuse an explanation of this same moment, if there is one. Prefer one that covers the failure
    // that the user asked about. Otherwise accept one for the group of related failures.
    let covers_failure = |chain: &Chain| chain.failures.iter().any(|failure| failure.same(&asked));
    let cached_index = lab
        .explanations
        .iter()
        .position(covers_failure)
        .or_else(|| lab.explanations.iter().position(|chain| chain.finding.same(&finding)));
    match cached_index {
        Some(index) if lab.analysis.is_none() => reuse_chain(lab, index),
        _ => lab.analysis = Some(CauseAnalysis::of_episode(lab.session(), &finding, &related)),
    }
}

/// Moves a cached explanation to the front, and resumes or starts the search for its fix.
fn reuse_chain(lab: &mut Lab, index: usize) {
    let chain = lab.explanations.remove(index);
    let finding = chain.finding.clone();
    lab.explanations.insert(0, chain);

    match lab.remedy_search.as_mut() {
        Some(search) if search.finding.same(&finding) && search.has_tested_all_fixes() => {
            search.pause(false);
        }
        _ => lab.search_for_fix(&finding),
    }
}

/// Closes the explanation, and resumes the run if that was playing.
pub(crate) fn close(state: &mut State) {
    state.overlay = None;
    if let Some(lab) = state.shown_lab() {
        let was_playing = std::mem::take(&mut lab.why.resumes);
        lab.run.running |= was_playing && !lab.is_in_exercise();
    }
}

/// Keeps the open explanation panel up to date while the run continues. It switches to an error
/// when the first one occurs, and from an error to a failure when one occurs.
pub(crate) fn refresh(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    if !lab.is_subject_pending() && is_outdated(lab) {
        open(state);
    }
}

/// Returns whether the panel must be opened again, because there is something new to explain.
fn is_outdated(lab: &Lab) -> bool {
    if lab.why.is_waiting {
        return true;
    }
    // The analysis is still running, or the run has not moved since it was explained.
    if lab.analysis.is_some() || lab.is_explained_here() {
        return false;
    }

    // Nothing is explained yet, so switch to the run's first finding.
    let Some(chain) = lab.explanations.first() else { return lab.finding_in_question().is_some() };
    // A pending request is explained, so switch once it has completed.
    if explain_pending_request::is_of_one(chain) {
        return !pending_request::is_pending(lab, &chain.finding);
    }
    // If an error is explained, switch once a failure has followed it.
    is_error(&chain.finding) && lab.finding_in_question().is_some_and(|finding| !is_error(&finding))
}

/// Returns whether a finding is an error, and not a failure.
pub(super) fn is_error(finding: &Finding) -> bool {
    finding.grade == Severity::Deviation
}

/// Returns whether the explanation has dealt with the command. One that it has no use for closes
/// it.
pub(crate) fn perform(state: &mut State, command: Command) -> bool {
    if matches!(command, Command::Help | Command::Palette) {
        return false;
    }

    let has_navigated = navigate(state, command);
    if has_navigated {
        return true;
    }
    let has_jumped = handle_jump_key(state, command);
    if has_jumped {
        return true;
    }

    match command {
        Command::Back | Command::Why => close(state),
        Command::Remedy if command.unavailable_reason(&state.context()).is_none() => {
            try_fix::rerun_with_fix(state);
        }
        Command::Open if state.lab.as_deref().is_some_and(Lab::has_reached_goal) => {
            drive_lesson::step(state, Input::Next);
        }
        _ => {
            state.overlay = None;
            // Enter only closes the panel. Any other command also has its usual effect.
            return command == Command::Open;
        }
    }
    true
}

/// Selects a page or a sentence, goes to its moment, or shows or scrolls the counts and times.
/// Returns whether the action was handled.
fn navigate(state: &mut State, action: Command) -> bool {
    let Some(lab) = state.shown_lab() else { return false };
    if action == Command::NextPane && lab.why.questions.count() > 0 {
        turn_page(lab);
        return true;
    }

    let Some(selected) = lab.selected_sentence() else {
        // The page has no sentences yet. If it is waiting for its reruns, swallow the navigation
        // keys, which would otherwise close the panel.
        return lab.is_cause_withheld() && matches!(action, Command::Move(_) | Command::Details);
    };
    let sentences = lab.sentences();
    let selected_time = sentences[selected].at;
    let last = sentences.len() - 1;
    let cursor = WhyCursor { scroll: 0, ..lab.why.cursor };
    let shows_details = cursor.shows_details;

    match action {
        Command::Details => lab.why.cursor = WhyCursor { shows_details: !shows_details, ..cursor },
        Command::Back if shows_details => {
            lab.why.cursor = WhyCursor { shows_details: false, ..cursor }
        }
        Command::Page(Arrow::Up) => scroll_diagram(state, -DIAGRAM_ROWS),
        Command::Page(_) => scroll_diagram(state, DIAGRAM_ROWS),
        Command::Move(Arrow::Up) if shows_details => scroll_diagram(state, -1),
        Command::Move(Arrow::Down) if shows_details => scroll_diagram(state, 1),
        Command::Move(Arrow::Up) => {
            lab.why.cursor = WhyCursor { sentence: Some(selected.saturating_sub(1)), ..cursor };
        }
        Command::Move(Arrow::Down) => {
            lab.why.cursor = WhyCursor { sentence: Some(last.min(selected + 1)), ..cursor };
        }
        Command::Open if !shows_details && !lab.is_in_exercise() => {
            jump_to_sentence(state, selected_time);
        }
        _ => return false,
    }
    true
}
