//! Opens the panel that explains why an error or failure happened, and acts on its suggestions.

use crate::causes::{Brief, CauseAnalysis, Chain, Episode, explain_pending_request};
use crate::lab::Seek;
use crate::lab::assessment::Assessment;
use crate::lessons::Input;
use crate::oracles::{Finding, Severity, Subject};
use crate::tui::app::scrolling::{DIAGRAM_ROWS, scroll_diagram};
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::action::{Action, Arrow};
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::explained::{Explained, WhyCursor};
use crate::tui::lab::questions::{Question, Questions};
use crate::tui::lab::remedy_search::{NO_FIX, RemedySearch};

/// Opens the explanation of the selected error or failure, or else of the subject.
pub(crate) fn open(state: &mut State) {
    let is_open = matches!(state.overlay(), Some(Overlay::Why));
    let Some(lab) = state.shown_lab() else { return };
    if !is_open {
        lab.finish_playing_attempt();
        lab.why.resumes = lab.running;
    }
    // The overview has asked why a leader is stale, and that may soon be over.
    let is_prompted =
        Assessment::with_scene(lab.session(), &lab.scene).stale_leader_finding().is_some();
    if !is_prompted {
        lab.play_out_injection();
    }
    let subject = lab.subject();
    // The panel covers the cluster, so the run must not go on behind it. A lesson keeps control.
    lab.running &= lab.is_in_exercise();
    lab.why.is_waiting = lab.is_subject_pending();
    if lab.jump.is_some() {
        // `refresh` opens the explanation when the run has got there.
        lab.why.questions = Questions::default();
        forget_causes(lab);
    } else {
        lab.forget_outdated_explanations();
        let run = Assessment::with_scene(lab.session(), &lab.scene);
        // Beside another fault, a request may be waiting because of that.
        let may_stray = subject.walkthrough.is_some() && run.other_fault().is_some();
        lab.why.questions = Questions::about(&run, &subject, lab.selected_finding());
        let may_be_pending = subject.finding.is_none() && subject.steps().is_empty() && !may_stray;
        if !(may_be_pending && open_pending_request(lab)) {
            if lab.why.questions.count() == 0 && lab.faults.is_empty() {
                lab.running |= lab.why.resumes;
                return state.say("nothing has gone wrong yet");
            }
            answer(lab);
        }
    }
    state.set_overlay(Overlay::Why);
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
    let asked = lab.why.questions.open_question().map(|question| &question.asked);
    let Some((chain, brief)) =
        explain_pending_request(lab, asked.filter(|finding| finding.is_from_oracle()))
    else {
        return false;
    };
    lab.why.questions = Questions::default();
    lab.why.cursor = WhyCursor::default();
    lab.chains.retain(|chain| !explain_pending_request::is_of_one(chain));
    lab.why.briefs.retain(|known| lab.chains.iter().any(|chain| chain.finding == known.finding));
    lab.why.briefs.push(Explained::new(lab.session(), chain.finding.clone(), brief));
    lab.inquiry = None;
    lab.helps = None;
    lab.chains.insert(0, chain);
    true
}

/// Goes on to the next page, and from the last one to the first.
fn turn_page(lab: &mut Lab) {
    let questions = &mut lab.why.questions;
    let before = questions.open_question().map(|question| question.asked.clone());
    questions.page = (questions.page + 1) % questions.count();
    if questions.open_question().map(|question| &question.asked) == before.as_ref() {
        lab.why.cursor = WhyCursor::default();
    } else {
        forget_causes(lab);
        answer(lab);
    }
}

/// Starts the cause analysis for the open page.
fn answer(lab: &mut Lab) {
    lab.why.cursor = WhyCursor::default();
    let Some(Question { asked, episode }) = lab.why.questions.open_question().cloned() else {
        return forget_causes(lab);
    };
    let Episode { finding, also, .. } = episode;
    // Reuse an explanation of this same moment, if there is one. Prefer one that covers the failure
    // that the user asked about. Otherwise accept one for the group of related failures.
    let covers_failure = |chain: &Chain| chain.failures.iter().any(|failure| failure.same(&asked));
    let cached = lab.chains.iter().position(covers_failure);
    let cached = cached.or_else(|| lab.chains.iter().position(|c| c.finding.same(&finding)));
    match cached {
        Some(place) if lab.inquiry.is_none() => {
            let chain = lab.chains.remove(place);
            let finding = chain.finding.clone();
            lab.chains.insert(0, chain);
            let is_known =
                |search: &&mut RemedySearch| search.finding.same(&finding) && search.is_known();
            match lab.remedy_search_mut().filter(is_known) {
                Some(search) => search.pause(false),
                None => lab.search_for_fix(&finding),
            }
        }
        _ => lab.inquiry = Some(CauseAnalysis::of_episode(lab.session(), &finding, &also)),
    }
}

/// Closes the explanation, and resumes the run if that was playing.
pub(crate) fn close(state: &mut State) {
    state.clear_overlay();
    if let Some(lab) = state.shown_lab() {
        lab.running |= std::mem::take(&mut lab.why.resumes) && !lab.is_in_exercise();
    }
}

/// Keeps the open explanation panel up to date while the run continues. It switches to an error
/// when the first one occurs, and from an error to a failure when one occurs.
pub(crate) fn refresh(state: &mut State) {
    let Some(lab) = state.shown_lab().filter(|lab| !lab.is_subject_pending()) else {
        return;
    };
    let is_outdated = match lab.chains.first() {
        _ if lab.why.is_waiting => true,
        _ if lab.inquiry.is_some() || lab.is_explained_here() => false,
        None => lab.finding_in_question().is_some(),
        Some(chain) if explain_pending_request::is_of_one(chain) => {
            let mut open = lab.session().panel().truth().history().open();
            !open.any(|it| Subject::Call(it.call.0, it.call.1) == chain.finding.subject)
        }
        Some(chain) => {
            let is_error = |finding: &Finding| finding.grade == Severity::Deviation;
            is_error(&chain.finding) && lab.finding_in_question().is_some_and(|it| !is_error(&it))
        }
    };
    if is_outdated {
        open(state);
    }
}

/// Explains why the oldest pending request is still waiting. Returns `None` if there is a failure
/// to explain instead, if the wait is ordinary, or if it is within the SLO and no fault causes it.
fn explain_pending_request(lab: &Lab, finding: Option<&Finding>) -> Option<(Chain, Brief)> {
    let (waited, slo) = explain_pending_request::longest_wait(lab.session())?;
    let is_asked = match finding {
        None => explain_pending_request::is_unusual(waited, slo),
        Some(finding) => {
            let is_selected = Some(finding.event) == lab.event;
            finding.grade == Severity::Deviation && waited > slo && !is_selected
        }
    };
    let (chain, brief) = is_asked.then(|| explain_pending_request::explain(lab.session()))??;
    (waited > slo || !chain.faults.is_empty()).then_some((chain, brief))
}

/// Returns whether the explanation has dealt with the command. One that it has no use for closes it.
pub(crate) fn perform(state: &mut State, command: Command) -> bool {
    match command {
        Command::HELP | Command::PALETTE => return false,
        Command::Action(it) if select_step(state, it) || jump_to_steepest_rise(state, it) => {}
        Command::BACK | Command::Action(Action::Why) => close(state),
        Command::Action(Action::Remedy)
            if command.unavailable_reason(&state.context()).is_none() =>
        {
            rerun_with_fix(state);
        }
        Command::OPEN if state.lab.as_deref().is_some_and(Lab::has_reached_goal) => {
            super::drive_lesson::step(state, Input::Next);
        }
        _ => {
            state.clear_overlay();
            return command == Command::OPEN;
        }
    }
    true
}

/// Selects a page or a sentence, goes to its moment, or shows or scrolls the counts and times. Returns whether
/// the action was handled.
fn select_step(state: &mut State, action: Action) -> bool {
    let Some(lab) = state.shown_lab() else { return false };
    if action == Action::NextPane && lab.why.questions.count() > 0 {
        turn_page(lab);
        return true;
    }
    let Some(selected) = lab.selected_sentence() else {
        return lab.is_cause_withheld() && matches!(action, Action::Move(_) | Action::Details);
    };
    let sentences = lab.sentences();
    let at = sentences[selected].at;
    let last = sentences.len() - 1;
    let here = WhyCursor { scroll: 0, ..lab.why.cursor };
    match (action, here.shows_details) {
        (Action::Details, _) | (Action::Back, true) => {
            lab.why.cursor = WhyCursor { shows_details: !here.shows_details, ..here }
        }
        (Action::Page(Arrow::Up), _) => scroll_diagram(state, -DIAGRAM_ROWS),
        (Action::Page(_), _) => scroll_diagram(state, DIAGRAM_ROWS),
        (Action::Move(Arrow::Up), true) => scroll_diagram(state, -1),
        (Action::Move(Arrow::Down), true) => scroll_diagram(state, 1),
        (Action::Move(Arrow::Down), false) => {
            lab.why.cursor = WhyCursor { sentence: Some(last.min(selected + 1)), ..here }
        }
        (Action::Move(Arrow::Up), false) => {
            lab.why.cursor = WhyCursor { sentence: Some(selected.saturating_sub(1)), ..here }
        }
        (Action::Open, false) if !lab.is_in_exercise() => {
            let here = lab.session().position().moves;
            lab.seek(Seek::Time(at));
            (lab.running, lab.why.jump_origin) =
                (false, Some((lab.session().position().moves, here)));
            lab.refresh();
            let back = state.keymap.key(Action::PreviousMilestone);
            state.clear_overlay();
            state.say(format!("This is the run at {at}. Press {back} to go back."));
        }
        _ => return false,
    }
    true
}

/// Handles the two keys that seek to the moment at which the explained failure's probability rose
/// most steeply, and back to the previous position. Returns whether the action was handled.
pub(crate) fn jump_to_steepest_rise(state: &mut State, action: Action) -> bool {
    let is_asked = matches!(state.overlay(), Some(Overlay::Why));
    let Some(lab) = state.shown_lab() else { return false };
    let here = lab.session().position().moves;
    let moment = lab.remedy_search().and_then(|search| search.odds.as_ref()?.1);
    let jumped = lab.remedy_search().and_then(|search| search.jumped);
    let message = match (action, moment, lab.why.jump_origin.or(jumped)) {
        (Action::NextMilestone, Some(at), _) if is_asked => {
            lab.seek(Seek::Time(at));
            let there = lab.session().position().moves;
            lab.helps.iter_mut().for_each(|search| search.jumped = Some((there, here)));
            lab.why.jump_origin = None;
            let back = state.keymap.key(Action::PreviousMilestone);
            format!("This is the turning point. Press {back} to go back.")
        }
        (Action::PreviousMilestone, _, Some((there, before))) if !is_asked && there == here => {
            lab.helps.iter_mut().for_each(|search| search.jumped = None);
            lab.why.jump_origin = None;
            lab.seek(Seek::Moves(before));
            "back at the previous position".to_owned()
        }
        _ => return false,
    };
    if let Some(lab) = state.shown_lab() {
        lab.refresh();
    }
    state.clear_overlay();
    state.say(message);
    true
}

/// Plays the run with the most effective fix. If none has been looked for yet, does that first.
pub(crate) fn rerun_with_fix(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    if let Some((fixed, change)) = lab.with_best_fix() {
        let message = format!("This is the same run with {change}.");
        lab.why.wants_fix = false;
        return super::what_if::open_changed_run(state, fixed, &message);
    }
    let is_known = lab.has_nothing_to_fix() || lab.helps.is_some() && lab.is_explained_here();
    if is_known && !lab.awaits_fix() {
        return show_defence(state);
    }
    if !matches!(state.overlay(), Some(Overlay::Why)) {
        open(state);
    }
    if let (Some(Overlay::Why), Some(lab)) = (&state.over, &mut state.lab) {
        lab.why.wants_fix = true;
    }
}

/// Where no change prevents the failure, shows the defence against the fault's class instead.
fn show_defence(state: &mut State) {
    let reason = Command::from(Action::Remedy).unavailable_reason(&state.context());
    if matches!(state.overlay(), Some(Overlay::Why)) {
        close(state);
    }
    let Some(lab) = state.shown_lab() else { return };
    if let Some(defence) = lab.suggested_defence() {
        lab.open_comparison(&defence);
    } else {
        let other = super::navigate_talk::offer_of_next_run(state).unwrap_or_default();
        state.say(format!("{} {other}", reason.unwrap_or(NO_FIX)).trim_end());
    }
}

/// Opens the fix that the user has asked for, or says that there is none, once the search is over.
pub(crate) fn open_wanted_fix(state: &mut State) {
    let is_open = matches!(state.overlay(), Some(Overlay::Why));
    let Some(lab) = state.shown_lab().filter(|lab| lab.why.wants_fix) else { return };
    lab.why.wants_fix = is_open && lab.awaits_fix();
    if !is_open || lab.why.wants_fix {
        return;
    }
    if lab.remedy_search().is_some_and(|search| search.best.is_some()) {
        rerun_with_fix(state);
    } else {
        show_defence(state);
    }
}
