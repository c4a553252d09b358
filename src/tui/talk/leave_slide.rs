//! Turns the run of a slide into one like any other in the lab.
//!
//! A slide's run may be scripted and have its clock stopped. When the user leaves the slide for the
//! lab, the clock is started and a health monitor is added.

use faultlab_analysis::narration::lab_experiments::ProtocolExperiments;
use faultlab_lab::{RunCommand, Session};
use faultlab_sim::script::Sentence;
use faultlab_sim::{ProcessState, Role};

use crate::tui::lab::Lab;
use crate::tui::lab::guidance::Control;

/// Lets the run of a slide continue by itself, with a health monitor added.
pub(super) fn leave_slide(lab: &mut Lab) {
    lab.guidance.control = Control::User;
    // A service graph is kept as it is. It plays on, unless it is shown as an incident.
    if lab.session().scenario().services().is_some() {
        lab.run.running = !lab.is_retold();
        return lab.refresh();
    }

    let mut session = with_monitor(lab.session()).unwrap_or_else(|| lab.session().clone());
    session.name_as_in_lab();
    let was_stopped = session.is_directed();
    if was_stopped {
        session.apply(RunCommand::Script(Sentence::StartClock));
    }
    lab.start_over(session);
    lab.manual.was_just_started = was_stopped;
}

/// Repeats a run with the monitor of its protocol's default cluster. Returns `None` if it has a
/// monitor already, or if the pings have changed the state of a node.
fn with_monitor(slide: &Session) -> Option<Session> {
    let mut scenario = slide.scenario().clone();
    if !scenario.monitors.is_empty() || scenario.clients() == 0 {
        return None;
    }
    scenario.monitors =
        ProtocolExperiments::find(scenario.protocol.entry().name)?.monitors().to_vec();
    scenario.check().ok()?;

    let mut run = slide.repeated_in(scenario, slide.clock());
    run.advance_to(slide.clock(), u64::MAX);
    let is_unchanged = node_states(&run) == node_states(slide);
    is_unchanged.then_some(run)
}

fn node_states(run: &Session) -> Vec<(ProcessState, Role)> {
    run.snapshot().nodes.iter().map(|node| (node.process_state, node.status.role)).collect()
}
