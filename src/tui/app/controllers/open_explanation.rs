//! Opens the panel that explains why an error or failure happened, and acts on its suggestions.
//!
//! The panel (`Overlay::Why`) has pages, listed in `lab.why.questions`. Opening a page starts a
//! cause analysis (`lab.inquiry`), which reruns the simulation. Its result is a `Chain` from fault
//! to failure, cached in `lab.chains` with the one shown first. The search for a fix (`lab.helps`)
//! starts after that.
//!
//! - A *finding* is an error or a failure that a checker has reported.
//! - A *walkthrough* is the key events that follow a fault.
//! - The *subject* is the walkthrough and the finding that the lab is currently explaining.
//! - The *turning point* is the time at which the failure's probability rose most steeply.

use super::{drive_lesson, navigate_talk, what_if};
use crate::causes::{Brief, CauseAnalysis, Chain, Episode, explain_pending_request};
use crate::lab::Seek;
use crate::lab::assessment::Assessment;
use crate::lessons::Input;
use crate::narration::subject::Subject;
use crate::oracles::{self, Finding, Severity};
use crate::sim::Instant;
use crate::tui::app::scrolling::{DIAGRAM_ROWS, scroll_diagram};
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::action::{Action, Arrow};
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::explained::{Explained, Jump, WhyCursor};
use crate::tui::lab::questions::{Question, Questions};
use crate::tui::lab::remedy_search::NO_FIX;

pub(super) fn is_open(state: &State) -> bool {
    matches!(state.overlay(), Some(Overlay::Why))
}

/// Opens the explanation of the selected error or failure, or else of the subject.
pub(crate) fn open(state: &mut State) {
    let was_open = is_open(state);
    let Some(lab) = state.shown_lab() else { return };
    if !was_open {
        lab.finish_playing_attempt();
        lab.why.resumes = lab.running;
    }

    // Skip ahead until a fault that was just injected has had its effect. Do not if there is a
    // stale leader to explain, because it may have stepped down by then.
    let has_stale_leader =
        Assessment::with_scene(lab.session(), &lab.scene).stale_leader_finding().is_some();
    if !has_stale_leader {
        lab.play_out_injection();
    }

    let subject = lab.subject();
    // The panel covers the cluster, so the run must not go on behind it. A lesson keeps control.
    lab.running &= lab.is_in_exercise();
    lab.why.is_waiting = lab.is_subject_pending();

    // If the run is still skipping ahead, open an empty panel. `refresh` fills it afterwards.
    if lab.jump.is_some() {
        lab.why.questions = Questions::default();
        forget_causes(lab);
    } else {
        let has_explanation = prepare_pages(lab, &subject);
        if !has_explanation {
            lab.running |= lab.why.resumes;
            return state.say("nothing has gone wrong yet");
        }
    }
    state.set_overlay(Overlay::Why);
}

/// Chooses the panel's pages, and starts on the open one. Returns whether there is anything to
/// explain.
fn prepare_pages(lab: &mut Lab, subject: &Subject) -> bool {
    lab.forget_outdated_explanations();
    let run = Assessment::with_scene(lab.session(), &lab.scene);
    // If the subject has nothing to show, explain a pending request instead. Do not if the run has
    // a fault besides the walkthrough's, because the request may be waiting for that one.
    let has_other_fault = subject.walkthrough.is_some() && run.other_fault().is_some();
    lab.why.questions = Questions::about(&run, subject, lab.selected_finding());

    let is_subject_empty = subject.finding.is_none() && subject.steps().is_empty();
    if is_subject_empty && !has_other_fault {
        let has_pending_request = open_pending_request(lab);
        if has_pending_request {
            return true;
        }
    }

    if lab.why.questions.count() == 0 && lab.faults.is_empty() {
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
    lab.event = None;
    lab.select_goal_step();
}

fn forget_causes(lab: &mut Lab) {
    lab.chains.clear();
    lab.inquiry = None;
    lab.helps = None;
}

/// Makes a request that is still waiting the only page. Returns whether there is one to explain.
fn open_pending_request(lab: &mut Lab) -> bool {
    let open_finding = lab.why.questions.open_question().map(|question| &question.asked);
    let oracle_finding = open_finding.filter(|finding| finding.is_from_oracle());
    let Some((chain, brief)) = explain_pending_request(lab, oracle_finding) else { return false };

    lab.why.questions = Questions::default();
    lab.why.cursor = WhyCursor::default();
    lab.inquiry = None;
    lab.helps = None;

    // This explanation replaces any earlier one of a pending request.
    lab.chains.retain(|cached| !explain_pending_request::is_of_one(cached));
    lab.why.briefs.retain(|known| lab.chains.iter().any(|cached| cached.finding == known.finding));
    lab.why.briefs.push(Explained::new(lab.session(), chain.finding.clone(), brief));
    lab.chains.insert(0, chain);
    true
}

/// Goes on to the next page, and from the last one to the first.
fn turn_page(lab: &mut Lab) {
    let questions = &mut lab.why.questions;
    let old_finding = questions.open_question().map(|question| question.asked.clone());
    questions.page = (questions.page + 1) % questions.count();
    let new_finding = questions.open_question().map(|question| &question.asked);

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
    let Some(Question { asked, episode }) = lab.why.questions.open_question().cloned() else {
        return forget_causes(lab);
    };
    let Episode { finding, also: related, .. } = episode;

    // Reuse an explanation of this same moment, if there is one. Prefer one that covers the failure
    // that the user asked about. Otherwise accept one for the group of related failures.
    let covers_failure = |chain: &Chain| chain.failures.iter().any(|failure| failure.same(&asked));
    let cached_index = lab
        .chains
        .iter()
        .position(covers_failure)
        .or_else(|| lab.chains.iter().position(|chain| chain.finding.same(&finding)));
    match cached_index {
        Some(index) if lab.inquiry.is_none() => reuse_chain(lab, index),
        _ => lab.inquiry = Some(CauseAnalysis::of_episode(lab.session(), &finding, &related)),
    }
}

/// Moves a cached explanation to the front, and resumes or starts the search for its fix.
fn reuse_chain(lab: &mut Lab, index: usize) {
    let chain = lab.chains.remove(index);
    let finding = chain.finding.clone();
    lab.chains.insert(0, chain);

    match lab.remedy_search_mut() {
        Some(search) if search.finding.same(&finding) && search.is_known() => search.pause(false),
        _ => lab.search_for_fix(&finding),
    }
}

/// Closes the explanation, and resumes the run if that was playing.
pub(crate) fn close(state: &mut State) {
    state.clear_overlay();
    if let Some(lab) = state.shown_lab() {
        let was_playing = std::mem::take(&mut lab.why.resumes);
        lab.running |= was_playing && !lab.is_in_exercise();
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
    if lab.inquiry.is_some() || lab.is_explained_here() {
        return false;
    }

    // The run has moved on. Switch if it has its first finding, if the explained pending request
    // has completed, or if a failure has followed the explained error.
    let Some(chain) = lab.chains.first() else { return lab.finding_in_question().is_some() };
    if explain_pending_request::is_of_one(chain) {
        return !is_request_pending(lab, &chain.finding);
    }
    is_error(&chain.finding) && lab.finding_in_question().is_some_and(|finding| !is_error(&finding))
}

/// Returns whether the request that a finding is about still has no response.
fn is_request_pending(lab: &Lab, finding: &Finding) -> bool {
    let mut pending_requests = lab.session().panel().truth().history().open();
    pending_requests.any(|request| {
        let (client, number) = request.call;
        oracles::Subject::Call(client, number) == finding.subject
    })
}

/// Returns whether a finding is an error, and not a failure.
fn is_error(finding: &Finding) -> bool {
    finding.grade == Severity::Deviation
}

/// Explains why the oldest pending request is still waiting. Returns `None` if there is a failure
/// to explain instead, if the wait is ordinary, or if it is within the SLO and no fault causes it.
fn explain_pending_request(lab: &Lab, finding: Option<&Finding>) -> Option<(Chain, Brief)> {
    let (waited, slo) = explain_pending_request::longest_wait(lab.session())?;
    let exceeds_slo = waited > slo;
    // Without a finding, any unusual wait is worth explaining. A wait displaces a finding only if
    // it exceeds the SLO, and the finding is a mere error that the user has not selected.
    let needs_explanation = match finding {
        None => explain_pending_request::is_unusual(waited, slo),
        Some(finding) => {
            let is_selected = Some(finding.event) == lab.event;
            is_error(finding) && exceeds_slo && !is_selected
        }
    };
    if !needs_explanation {
        return None;
    }

    let (chain, brief) = explain_pending_request::explain(lab.session())?;
    let is_caused_by_fault = !chain.faults.is_empty();
    (exceeds_slo || is_caused_by_fault).then_some((chain, brief))
}

/// Returns whether the explanation has dealt with the command. One that it has no use for closes it.
pub(crate) fn perform(state: &mut State, command: Command) -> bool {
    if matches!(command, Command::HELP | Command::PALETTE) {
        return false;
    }

    if let Command::Action(action) = command {
        let has_navigated = navigate(state, action);
        if has_navigated {
            return true;
        }
        let has_jumped = handle_jump_key(state, action);
        if has_jumped {
            return true;
        }
    }

    match command {
        Command::BACK | Command::Action(Action::Why) => close(state),
        Command::Action(Action::Remedy)
            if command.unavailable_reason(&state.context()).is_none() =>
        {
            rerun_with_fix(state);
        }
        Command::OPEN if state.lab.as_deref().is_some_and(Lab::has_reached_goal) => {
            drive_lesson::step(state, Input::Next);
        }
        _ => {
            state.clear_overlay();
            // Enter only closes the panel. Any other command also has its usual effect.
            return command == Command::OPEN;
        }
    }
    true
}

/// Selects a page or a sentence, goes to its moment, or shows or scrolls the counts and times.
/// Returns whether the action was handled.
fn navigate(state: &mut State, action: Action) -> bool {
    let Some(lab) = state.shown_lab() else { return false };
    if action == Action::NextPane && lab.why.questions.count() > 0 {
        turn_page(lab);
        return true;
    }

    let Some(selected) = lab.selected_sentence() else {
        // The page has no sentences yet. If it is waiting for its reruns, swallow the navigation
        // keys, which would otherwise close the panel.
        return lab.is_cause_withheld() && matches!(action, Action::Move(_) | Action::Details);
    };
    let sentences = lab.sentences();
    let selected_time = sentences[selected].at;
    let last = sentences.len() - 1;
    let cursor = WhyCursor { scroll: 0, ..lab.why.cursor };
    let shows_details = cursor.shows_details;

    match action {
        Action::Details => lab.why.cursor = WhyCursor { shows_details: !shows_details, ..cursor },
        Action::Back if shows_details => {
            lab.why.cursor = WhyCursor { shows_details: false, ..cursor }
        }
        Action::Page(Arrow::Up) => scroll_diagram(state, -DIAGRAM_ROWS),
        Action::Page(_) => scroll_diagram(state, DIAGRAM_ROWS),
        Action::Move(Arrow::Up) if shows_details => scroll_diagram(state, -1),
        Action::Move(Arrow::Down) if shows_details => scroll_diagram(state, 1),
        Action::Move(Arrow::Up) => {
            lab.why.cursor = WhyCursor { sentence: Some(selected.saturating_sub(1)), ..cursor };
        }
        Action::Move(Arrow::Down) => {
            lab.why.cursor = WhyCursor { sentence: Some(last.min(selected + 1)), ..cursor };
        }
        Action::Open if !shows_details && !lab.is_in_exercise() => {
            jump_to_sentence(state, selected_time);
        }
        _ => return false,
    }
    true
}

/// Closes the panel, and shows the run at the time of a sentence.
fn jump_to_sentence(state: &mut State, time: Instant) {
    let Some(lab) = state.shown_lab() else { return };
    let origin = lab.session().position().moves;
    lab.seek(Seek::Time(time));
    let destination = lab.session().position().moves;
    lab.running = false;
    lab.why.jump = Some(Jump { origin, destination });
    lab.refresh();

    let back = state.keymap.key(Action::PreviousMilestone);
    state.clear_overlay();
    state.say(format!("This is the run at {time}. Press {back} to go back."));
}

/// Handles the two keys that seek to the moment at which the explained failure's probability rose
/// most steeply, and back to the previous position. Returns whether the action was handled.
pub(crate) fn handle_jump_key(state: &mut State, action: Action) -> bool {
    match action {
        Action::NextMilestone if is_open(state) => jump_to_turning_point(state),
        Action::PreviousMilestone if !is_open(state) => jump_back(state),
        _ => false,
    }
}

/// Seeks to where the failure's probability rose most steeply. Returns whether that is known.
fn jump_to_turning_point(state: &mut State) -> bool {
    let Some(lab) = state.shown_lab() else { return false };
    let odds = lab.remedy_search().and_then(|search| search.odds.as_ref());
    let Some(&(_, Some(turning_point))) = odds else { return false };

    let origin = lab.session().position().moves;
    lab.seek(Seek::Time(turning_point));
    let destination = lab.session().position().moves;
    if let Some(search) = lab.remedy_search_mut() {
        search.jumped = Some((destination, origin));
    }
    lab.why.jump = None;
    lab.refresh();

    let back = state.keymap.key(Action::PreviousMilestone);
    state.clear_overlay();
    state.say(format!("This is the turning point. Press {back} to go back."));
    true
}

/// Undoes a jump from the explanation, if the run is still where that led. Returns whether it is.
pub(super) fn jump_back(state: &mut State) -> bool {
    let Some(lab) = state.shown_lab() else { return false };
    let turning_point_jump = lab
        .remedy_search()
        .and_then(|search| search.jumped)
        .map(|(destination, origin)| Jump { origin, destination });
    let Some(Jump { origin, destination }) = lab.why.jump.or(turning_point_jump) else {
        return false;
    };
    if lab.session().position().moves != destination {
        return false;
    }

    if let Some(search) = lab.remedy_search_mut() {
        search.jumped = None;
    }
    lab.why.jump = None;
    lab.seek(Seek::Moves(origin));
    lab.refresh();

    state.clear_overlay();
    state.say("back at the previous position");
    true
}

/// Plays the run with the most effective fix. If none has been looked for yet, does that first.
pub(crate) fn rerun_with_fix(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    if let Some((fixed_run, change)) = lab.with_best_fix() {
        let message = format!("This is the same run with {change}.");
        lab.why.wants_fix = false;
        return what_if::open_changed_run(state, fixed_run, &message);
    }

    // If there is nothing to fix, or the search for this moment has ended without a fix, show the
    // standard defence instead.
    let needs_no_search =
        lab.has_nothing_to_fix() || (lab.remedy_search().is_some() && lab.is_explained_here());
    if needs_no_search && !lab.awaits_fix() {
        return show_defence(state);
    }

    // The search runs only while the panel is open. `open_wanted_fix` takes over when it ends.
    if !is_open(state) {
        open(state);
    }
    if is_open(state)
        && let Some(lab) = &mut state.lab
    {
        lab.why.wants_fix = true;
    }
}

/// Shows the defence against the fault's class, for when no change prevents the failure.
fn show_defence(state: &mut State) {
    let reason = Command::from(Action::Remedy).unavailable_reason(&state.context());
    if is_open(state) {
        close(state);
    }

    let Some(lab) = state.shown_lab() else { return };
    if let Some(defence) = lab.suggested_defence() {
        lab.open_comparison(&defence);
    } else {
        let offer = navigate_talk::offer_of_next_run(state).unwrap_or_default();
        state.say(format!("{} {offer}", reason.unwrap_or(NO_FIX)).trim_end());
    }
}

/// Opens the fix that the user has asked for, or says that there is none, once the search is over.
pub(crate) fn open_wanted_fix(state: &mut State) {
    let is_panel_open = is_open(state);
    let Some(lab) = state.shown_lab() else { return };
    if !lab.why.wants_fix {
        return;
    }
    if !is_panel_open {
        lab.why.wants_fix = false;
        return;
    }
    if lab.awaits_fix() {
        return;
    }

    lab.why.wants_fix = false;
    if lab.remedy_search().is_some_and(|search| search.best.is_some()) {
        rerun_with_fix(state);
    } else {
        show_defence(state);
    }
}
