//! The conditions under which commands work, each with the reason that the user is given.
//!
//! Each condition is a `Requirement`: it returns `Ok` if the command may run, and otherwise the
//! message to show. The tables in `lab` and `screens` list them for each command, and the first
//! that fails is reported.

use faultlab_sim::kernel::director::Waiting;

use super::{Text, fix};
use crate::tui::exercise::ExerciseScreen;
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::lab::explanation::remedy_search::NO_FIX;
use crate::tui::lab::manual::offers::NO_MESSAGE;
use crate::tui::lab::manual::screen::ManualScreen;
use crate::tui::lab::{Lab, NO_TOUR};
use crate::tui::screen::{Context, Layer, NOT_HERE};
use crate::tui::talk::presenter::Presenter;
use crate::tui::talk::votes::is_vote_prompt_open;
use crate::tui::views::view_inputs::{Pane, Selection};

pub(super) type Requirement = fn(&Context<'_>) -> Result<(), Text>;

const PAUSED: Text = "The run is paused at this step. The keys at the bottom go on.";

fn require(holds: bool, otherwise: Text) -> Result<(), Text> {
    if holds { Ok(()) } else { Err(otherwise) }
}

fn is_home(context: &Context<'_>) -> bool {
    context.stack.is_home()
}

/// Returns the run that commands act on.
fn current_run<'a>(context: &Context<'a>) -> Result<&'a Lab, Text> {
    require(!is_home(context), "This works only in the lab. Open the lab first.")?;
    context.lab().ok_or("No run is open.")
}

/// Returns the lesson that runs in the lab, if there is one.
pub(super) fn exercise<'a>(context: &Context<'a>) -> Option<&'a ExerciseScreen> {
    if is_home(context) { None } else { context.get() }
}

pub(super) fn in_lab(context: &Context<'_>) -> Result<(), Text> {
    current_run(context).map(drop)
}

pub(super) fn outside_home(context: &Context<'_>) -> Result<(), Text> {
    require(context.screen.layer() != Layer::Home, "This is the home screen.")
}

pub(super) fn in_talk(context: &Context<'_>) -> Result<(), Text> {
    require(context.is_presenting(), "No talk is in progress.")
}

/// Only a cluster has textbook moments, which are built-in scripts for its protocol.
pub(super) fn has_moments(context: &Context<'_>) -> Result<(), Text> {
    let has_services = current_run(context)?.session().scenario().services().is_some();
    require(!has_services, "A service graph has no textbook moment.")
}

/// Requires a run that can enter manual mode, in which the user delivers each message.
pub(super) fn may_stop_clock(context: &Context<'_>) -> Result<(), Text> {
    let is_incident = context.screen.is::<IncidentPlayer>();
    require(!is_incident, "Manual mode is part of the lab. Open the lab first.")?;
    require(!current_run(context)?.is_excerpt(), "This does not work in a talk.")
}

/// Leaving a slide can start the clock. Refuse the key of manual mode just afterwards, because a
/// speaker who presses it to start the clock would stop it instead.
pub(super) fn expects_no_start_key(context: &Context<'_>) -> Result<(), Text> {
    let reason = "The clock is running already. Press the key again to stop it.";
    require(!current_run(context)?.expects_start_key(), reason)
}

pub(super) fn outside_exercise(context: &Context<'_>) -> Result<(), Text> {
    let is_exam = exercise(context).is_some_and(|exercise| exercise.tutor().withholds_feedback());
    require(!is_exam, "This does not work in the exam.")?;
    let reason = "This does not work in a lesson. Press Backspace to go back a step.";
    require(!current_run(context)?.is_tutored(), reason)
}

/// Requires that the user may change the run now, for example by injecting a fault.
pub(super) fn unlocked(context: &Context<'_>) -> Result<(), Text> {
    let lab = current_run(context)?;
    if let Some(reason) = exercise(context).and_then(ExerciseScreen::locked) {
        return Err(reason);
    }
    // While a comparison's other run is catching up, a command would block the screen until it has.
    lab.comparison_delay().map_or(Ok(()), Err)
}

pub(super) fn has_lab_experiments(context: &Context<'_>) -> Result<(), Text> {
    require(current_run(context)?.tour().is_some(), NO_TOUR)
}

pub(super) fn can_begin_lab_experiment(context: &Context<'_>) -> Result<(), Text> {
    current_run(context)?.next_lab_experiment()?;
    Ok(())
}

pub(super) fn may_go_on_in_other_run(context: &Context<'_>) -> Result<(), Text> {
    let lab = current_run(context)?;
    require(!lab.is_led(), "This does not work in a task. Open the lab first.")?;
    lab.continuation_refusal().map_or(Ok(()), Err)
}

/// Requires a comparison that changes a number (its *dial*).
pub(super) fn has_dial(context: &Context<'_>) -> Result<(), Text> {
    let incident_has_dial = incident::shown(context).is_some_and(|player| player.dial.is_some());
    require(
        current_run(context)?.compared_number().is_some() || incident_has_dial,
        "No number is being compared. Open a comparison first.",
    )
}

pub(super) fn answered(context: &Context<'_>) -> Result<(), Text> {
    in_lab(context)?;
    let has_open_question = exercise(context).is_some_and(ExerciseScreen::asks_question);
    require(!has_open_question, "Answer the question first.")
}

pub(super) fn has_one_run(context: &Context<'_>) -> Result<(), Text> {
    let compares = exercise(context).is_some_and(|exercise| exercise.beside().is_some());
    require(!compares, "This step already compares runs.")
}

/// Returns whether an exercise has paused the run to wait for the learner.
fn is_paused_by_exercise(context: &Context<'_>) -> bool {
    exercise(context).is_some_and(|exercise| !exercise.lets_time_run())
}

pub(super) fn may_run(context: &Context<'_>) -> Result<(), Text> {
    let lab = current_run(context)?;
    require(!is_paused_by_exercise(context), PAUSED)?;
    require(!lab.run.is_over(), "A run ends after one hour of simulated time. Press r to restart.")
}

/// While a lesson has paused the run, the user may step only through events that have happened.
pub(super) fn may_step(context: &Context<'_>) -> Result<(), Text> {
    let lab = current_run(context)?;
    require(!is_paused_by_exercise(context) || lab.session().in_past(), PAUSED)
}

/// In a lesson, the user may skip ahead only after stepping back, over events that have happened.
pub(super) fn may_skip_ahead(context: &Context<'_>) -> Result<(), Text> {
    let lab = current_run(context)?;
    require(lab.session().in_past() || !lab.is_tutored(), "In a lesson, press Space to run.")
}

pub(super) fn has_begun(context: &Context<'_>) -> Result<(), Text> {
    require(current_run(context)?.session().position().steps > 0, "This is the start of the run.")
}

/// On the home screen, the key selects the first entry.
pub(super) fn can_go_to_start(context: &Context<'_>) -> Result<(), Text> {
    if is_home(context) { Ok(()) } else { has_begun(context) }
}

/// On the home screen, the key selects the last entry.
pub(super) fn can_go_to_end(context: &Context<'_>) -> Result<(), Text> {
    require(
        is_home(context) || current_run(context)?.session().in_past(),
        "This is the latest event.",
    )
}

pub(super) fn can_slow_down(context: &Context<'_>) -> Result<(), Text> {
    let mut trial_speed = current_run(context)?.run.speed;
    require(trial_speed.slower(), "This is the lowest speed.")
}

pub(super) fn can_speed_up(context: &Context<'_>) -> Result<(), Text> {
    let mut trial_speed = current_run(context)?.run.speed;
    require(trial_speed.faster(), "This is the highest speed.")
}

pub(super) fn has_manual_speed(context: &Context<'_>) -> Result<(), Text> {
    require(current_run(context)?.run.speed.is_fixed(), "The speed is already automatic.")
}

pub(super) fn has_target(context: &Context<'_>) -> Result<(), Text> {
    let selection = current_run(context)?.run.selection;
    let is_client = matches!(selection, Selection::Member(member) if !member.is_node());
    require(!is_client, "Faults apply to nodes, not clients. Select a node.")
}

pub(super) fn has_fault(context: &Context<'_>) -> Result<(), Text> {
    let lab = current_run(context)?;
    let repairs = context.get::<IncidentPlayer>().is_some_and(|player| player.heals_by_repair(lab));
    require(lab.run.has_fault() || repairs, "There is no fault to heal.")
}

pub(super) fn has_findings(context: &Context<'_>) -> Result<(), Text> {
    let lab = current_run(context)?;
    let is_empty = lab.session().signals().next().is_none() && lab.run.faults.is_empty();
    require(!is_empty, "This run has no fault, error or failure to explain yet.")
}

/// Requires a fix that is known or may still be found, or else a standard defence to show.
pub(super) fn has_fix(context: &Context<'_>) -> Result<(), Text> {
    let lab = current_run(context)?;
    let search = lab.finished_search();
    let is_found = search.is_some_and(|search| search.best.is_some());
    if is_found || fix::is_awaited(context) || lab.suggested_defence().is_some() {
        return Ok(());
    }

    // A finished search has no best fix, though it may describe changes that helped. Without a
    // search, the command may start one, unless there is nothing to fix.
    match search {
        Some(search) if search.summary.is_empty() => Err(NO_FIX),
        Some(_) => Err("No safe fix was confirmed."),
        None => require(!lab.has_nothing_to_fix(), "No fault has caused a failure to fix."),
    }
}

pub(super) fn has_branches(context: &Context<'_>) -> Result<(), Text> {
    let reason = "There is only one branch. Step back and inject a fault to create another.";
    require(!current_run(context)?.session().branches().is_empty(), reason)
}

pub(super) fn has_service_levels(context: &Context<'_>) -> Result<(), Text> {
    let lab = current_run(context)?;
    let has_services = lab.session().scenario().services().is_some();
    require(has_services, "Only a service graph has service levels.")?;
    require(lab.can_show_service_levels(), "This view has no service levels.")
}

pub(super) fn is_built_in(context: &Context<'_>) -> Result<(), Text> {
    let is_custom = current_run(context)?.session().custom_protocol().is_some();
    require(!is_custom, "A run of a custom protocol cannot be saved or shared.")
}

/// Requires something for Enter to open.
pub(super) fn has_selection(context: &Context<'_>) -> Result<(), Text> {
    let Ok(lab) = current_run(context) else { return Ok(()) };

    if !lab.panes.are_shown {
        // An exercise handles Enter itself once its step is complete, so here it is incomplete.
        if let Some(exercise) = exercise(context).filter(|exercise| exercise.controls_run()) {
            return Err(exercise.pending_instruction());
        }
        let runs_are_identical =
            lab.comparison.as_deref().is_some_and(|comparison| !comparison.has_diverged());
        require(!runs_are_identical, "The runs have not diverged yet.")?;
    }

    let needs_event = matches!(lab.panes.focus, Pane::Events | Pane::Chain | Pane::Timeline);
    require(!needs_event || lab.run.event.is_some(), "Select an event with the arrow keys first.")
}

/// Requires a talk that is paused at the start of a step, where its question is asked.
pub(super) fn at_question(context: &Context<'_>) -> Result<(), Text> {
    let is_at_question =
        context.get().is_some_and(|presenter: &Presenter| presenter.stop.is_slide_start());
    require(is_at_question, "No question is open.")
}

pub(super) fn has_votes(context: &Context<'_>) -> Result<(), Text> {
    // The command submits the counts in an open prompt first.
    let is_counted = context.get().and_then(Presenter::votes).is_some();
    require(is_counted || is_vote_prompt_open(context.stack), "No votes are counted.")
}

fn manual_run<'a>(context: &Context<'a>) -> Result<&'a Lab, Text> {
    require(context.screen.is::<ManualScreen>(), NOT_HERE)?;
    context.lab().ok_or(NOT_HERE)
}

pub(super) fn has_receiver(context: &Context<'_>) -> Result<(), Text> {
    require(manual_run(context)?.run.snapshot.clients > 0, "This run has no clients.")?;
    require(
        current_run(context)?.selected_member().is_node(),
        "Select the node that gets the request.",
    )
}

pub(super) fn has_timer(context: &Context<'_>) -> Result<(), Text> {
    let lab = manual_run(context)?;
    require(!lab.session().timers(lab.selected_member()).is_empty(), "No timer is running there.")
}

fn selected_message(context: &Context<'_>) -> Result<Waiting, Text> {
    let selected = manual_run(context)?.selected_message().ok_or(NO_MESSAGE)?;
    Ok(selected.message)
}

pub(super) fn has_message(context: &Context<'_>) -> Result<(), Text> {
    selected_message(context)?;
    Ok(())
}

pub(super) fn is_in_flight(context: &Context<'_>) -> Result<(), Text> {
    require(!selected_message(context)?.is_held, "This message is held already.")
}

pub(super) fn can_crash_receiver(context: &Context<'_>) -> Result<(), Text> {
    let receiver = selected_message(context)?.to;
    require(receiver.is_node(), "Only a node can crash.")?;
    require(!current_run(context)?.run.is_down(receiver), "The receiver has crashed already.")
}
