//! The conditions under which commands work, each with the reason that the user is given.

use super::Text;
use crate::sim::kernel::director::Waiting;
use crate::talks::Phase;
use crate::tui::lab::Lab;
use crate::tui::lab::lesson_controller::LessonController;
use crate::tui::lab::remedy_search::NO_FIX;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::manual_offers::NO_MESSAGE;
use crate::tui::screen_context::{Context, OpenScreen};
use crate::tui::views::view_inputs::{Pane, Selection};

pub(super) type Requirement = fn(&Context<'_>) -> Result<(), Text>;

const PAUSED: Text = "The run is paused at this step. The keys at the bottom go on.";

pub(super) fn require(holds: bool, otherwise: Text) -> Result<(), Text> {
    holds.then_some(()).ok_or(otherwise)
}

pub(super) fn is_home(context: &Context<'_>) -> bool {
    context.open_screen == OpenScreen::Home
}

/// Returns the run that commands act on.
pub(super) fn run<'a>(context: &Context<'a>) -> Result<&'a Lab, Text> {
    require(!is_home(context), "This works only in the lab. Open the lab first.")?;
    context.lab.ok_or("No run is open.")
}

pub(super) fn lesson<'a>(context: &Context<'a>) -> Option<&'a LessonController> {
    run(context).ok()?.guide.as_deref()
}

pub(super) fn in_lab(context: &Context<'_>) -> Result<(), Text> {
    run(context).map(drop)
}

pub(super) fn in_talk(context: &Context<'_>) -> Result<(), Text> {
    require(context.presenter.is_some(), "No talk is in progress.")
}

pub(super) fn has_moments(context: &Context<'_>) -> Result<(), Text> {
    let has_services = run(context)?.session().scenario().services().is_some();
    require(!has_services, "A service graph has no textbook moment.")
}

pub(super) fn may_stop_clock(context: &Context<'_>) -> Result<(), Text> {
    let is_story = matches!(context.front, Front::Incident(_));
    require(!is_story, "Manual mode is part of the lab. Open the lab first.")?;
    require(!run(context)?.is_in_talk(), "This does not work in a talk.")
}

pub(super) fn expects_no_start_key(context: &Context<'_>) -> Result<(), Text> {
    let reason = "The clock is running already. Press the key again to stop it.";
    require(!run(context)?.expects_start_key(), reason)
}

pub(super) fn outside_lessons(context: &Context<'_>) -> Result<(), Text> {
    let is_exam = lesson(context).is_some_and(|lesson| lesson.tutor().withholds_feedback());
    require(!is_exam, "This does not work in the exam.")?;
    let reason = "This does not work in a lesson. Press Backspace to go back a step.";
    require(!run(context)?.is_in_exercise(), reason)
}

pub(super) fn unlocked(context: &Context<'_>) -> Result<(), Text> {
    let locked = lesson(context).and_then(LessonController::locked);
    // A command would have to wait for the other run, and the screen with it.
    locked.or(run(context)?.comparison_delay()).map_or(Ok(()), Err)
}

pub(super) fn may_go_on_in_other_run(context: &Context<'_>) -> Result<(), Text> {
    let lab = run(context)?;
    require(lab.leading_lesson().is_none(), "This does not work in a task. Open the lab first.")?;
    lab.continuation_refusal().map_or(Ok(()), Err)
}

pub(super) fn has_dial(context: &Context<'_>) -> Result<(), Text> {
    require(run(context)?.dial().is_some(), "No number is being compared. Open a comparison first.")
}

pub(super) fn answered(context: &Context<'_>) -> Result<(), Text> {
    in_lab(context)?;
    require(lesson(context).is_none_or(|it| !it.asks_question()), "Answer the question first.")
}

pub(super) fn has_one_run(context: &Context<'_>) -> Result<(), Text> {
    let compares = lesson(context).is_some_and(|it| it.beside().is_some());
    require(!compares, "This step already compares runs.")
}

pub(super) fn may_run(context: &Context<'_>) -> Result<(), Text> {
    let lab = run(context)?;
    require(!lab.held_by_lesson(), PAUSED)?;
    require(!lab.is_over(), "A run ends after one hour of simulated time. Press r to restart.")
}

pub(super) fn may_step(context: &Context<'_>) -> Result<(), Text> {
    require(!run(context)?.held_by_lesson() || run(context)?.session().in_past(), PAUSED)
}

pub(super) fn may_skip_ahead(context: &Context<'_>) -> Result<(), Text> {
    let in_past = run(context)?.session().in_past();
    require(in_past || lesson(context).is_none(), "In a lesson, press Space to run.")
}

pub(super) fn has_begun(context: &Context<'_>) -> Result<(), Text> {
    require(run(context)?.session().position().moves > 0, "This is the start of the run.")
}

pub(super) fn has_target(context: &Context<'_>) -> Result<(), Text> {
    let is_client = matches!(run(context)?.selection(), Selection::Member(who) if !who.is_node());
    require(!is_client, "Faults apply to nodes, not clients. Select a node.")
}

pub(super) fn has_fault(context: &Context<'_>) -> Result<(), Text> {
    let lab = run(context)?;
    require(lab.has_fault() || lab.heals_by_repair(), "There is no fault to heal.")
}

pub(super) fn has_findings(context: &Context<'_>) -> Result<(), Text> {
    let lab = run(context)?;
    let is_empty = lab.session().signals().next().is_none() && lab.faults.is_empty();
    require(!is_empty, "There is no fault, error or failure to explain yet.")
}

pub(super) fn has_fix(context: &Context<'_>) -> Result<(), Text> {
    let lab = run(context)?;
    Err(match lab.remedy_search() {
        Some(search) if search.best.is_some() || !search.is_known() => return Ok(()),
        _ if lab.suggested_defence().is_some() => return Ok(()),
        Some(search) if search.said.is_empty() => NO_FIX,
        Some(_) => "No safe fix was confirmed.",
        None if !lab.awaits_fix() && lab.has_nothing_to_fix() => {
            "No fault has caused a failure to fix."
        }
        None => return Ok(()),
    })
}

pub(super) fn has_branches(context: &Context<'_>) -> Result<(), Text> {
    let reason = "There is only one branch. Step back and inject a fault to create another.";
    require(!run(context)?.session().branches().is_empty(), reason)
}

pub(super) fn has_service_levels(context: &Context<'_>) -> Result<(), Text> {
    let has_services = run(context)?.session().scenario().services().is_some();
    require(has_services, "Only a service graph has service levels.")?;
    require(run(context)?.can_show_service_levels(), "This view has no service levels.")
}

pub(super) fn is_built_in(context: &Context<'_>) -> Result<(), Text> {
    let is_custom = run(context)?.session().custom_protocol().is_some();
    require(!is_custom, "A run of a custom protocol cannot be saved or shared.")
}

pub(super) fn has_selection(context: &Context<'_>) -> Result<(), Text> {
    let Ok(lab) = run(context) else { return Ok(()) };
    // A lesson takes this key unless its step is incomplete, so say what that still needs.
    if let Some(lesson) = lab.leading_lesson().filter(|_| !lab.details) {
        return Err(lesson.first());
    }
    let is_identical = lab.comparison().is_some_and(|it| it.twin.shared.parting.is_none());
    require(!is_identical || lab.details, "The runs have not diverged yet.")?;
    let picks_events = matches!(lab.focus, Pane::Events | Pane::Chain | Pane::Timeline);
    require(!picks_events || lab.event.is_some(), "Select an event with the arrow keys first.")
}

pub(super) fn at_question(context: &Context<'_>) -> Result<(), Text> {
    require(
        context.presenter.is_some_and(|it| it.stop.phase == Phase::Begins),
        "No question is open.",
    )
}

fn manual_run<'a>(context: &Context<'a>) -> Result<&'a Lab, Text> {
    if let Front::Manual(lab) = context.front { Ok(lab) } else { Err(super::NOT_HERE) }
}

pub(super) fn has_receiver(context: &Context<'_>) -> Result<(), Text> {
    require(manual_run(context)?.scene.clients > 0, "This run has no clients.")?;
    require(run(context)?.selected_member().is_node(), "Select the node that gets the request.")
}

pub(super) fn has_timer(context: &Context<'_>) -> Result<(), Text> {
    let lab = manual_run(context)?;
    require(!lab.session().timers(lab.selected_member()).is_empty(), "No timer is running there.")
}

pub(super) fn message(context: &Context<'_>) -> Result<Waiting, Text> {
    Ok(manual_run(context)?.selected_message().ok_or(NO_MESSAGE)?.1)
}

pub(super) fn is_in_flight(context: &Context<'_>) -> Result<(), Text> {
    require(!message(context)?.is_held, "This message is held already.")
}

pub(super) fn can_crash_receiver(context: &Context<'_>) -> Result<(), Text> {
    let receiver = message(context)?.to;
    require(receiver.is_node(), "Only a node can crash.")?;
    require(!run(context)?.is_down(receiver), "The receiver has crashed already.")
}
