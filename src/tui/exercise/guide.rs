//! How an exercise drives the lab's run, and follows what the learner does to it.

use faultlab_course::lessons::{Exercise, Input};
use faultlab_lab::{RunCommand, Session};
use faultlab_sim::Instant;
use faultlab_support::english;

use super::ExerciseScreen;
use super::attempt::Phase;
use crate::tui::dialogs::text_prompt::TextPrompt;
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::lab::Lab;
use crate::tui::lab::clock::Stride;
use crate::tui::lab::explanation::causes::Causes;
use crate::tui::lab::guidance::{Control, Guide};
use crate::tui::screen::{Host, Request, Screens, say};
use crate::tui::views::view_inputs::Selection;

impl ExerciseScreen {
    /// Returns the exercise over the lab that has its run, and over that run's incident.
    pub(crate) fn into_screens(mut self, mut lab: Lab) -> Screens {
        self.reset_view(&mut lab);
        let mut player = IncidentPlayer::over(&mut lab, None);
        if let Some(player) = &mut player {
            self.withhold_answers(player);
        }
        let mut screens = incident::screens(lab, player);
        screens.push(Box::new(self));
        screens
    }

    /// Tells the lab what the exercise leaves to it.
    pub(super) fn guide(&self, lab: &mut Lab) {
        lab.guidance.control = match self.attempt() {
            Some(attempt) => Control::Goal(attempt.goal()),
            None if self.controls_run() => Control::Steps,
            None => Control::FreePlay,
        };
        lab.guidance.preselected =
            self.tutor.selects(lab.session()).filter(|_| self.controls_run());
    }

    /// Refreshes the lab and the page, after the exercise has changed the run or itself.
    pub(crate) fn refresh_with(&mut self, lab: &mut Lab) {
        self.guide(lab);
        lab.refresh();
        self.keep_up(lab);
    }

    /// Rebuilds the page, if the lab has been refreshed since the last call.
    pub(super) fn keep_up(&mut self, lab: &mut Lab) {
        if lab.run.has_changed_since(&mut self.seen) {
            self.refresh(lab.session());
            self.guide(lab);
        }
    }

    /// Hides the steps of an incident that would give away the exercise's answers.
    pub(super) fn withhold_answers(&self, player: &mut IncidentPlayer) {
        let incident = player.incident;
        let ids = incident.steps().map(|step| step.id.as_str());
        player.withheld_steps = ids.map(|id| (id, self.tutor.visibility(id))).collect();
        player.is_replaced = self.tutor.beside().is_some();
    }

    /// Passes the learner's input to the tutor, which may change the run, and saves their progress.
    pub(crate) fn take_input(&mut self, input: Input, host: &mut Host<'_>) -> Vec<Request> {
        let message = host.get_mut().and_then(|lab| self.step_in(lab, input));
        let mut requests = self.save_progress(host);
        if self.tutor.is_over() {
            requests.push(Request::Saved);
        }
        requests.extend(message.map(Request::Notify));
        requests.extend(self.ask_for_a_reason());
        requests
    }

    /// Returns the tutor's reason if it refuses the input, or its notice.
    fn step_in(&mut self, lab: &mut Lab, input: Input) -> Option<String> {
        let phase = self.attempt().map(|attempt| attempt.phase);
        if phase == Some(Phase::Playing) && input == Input::Skip {
            self.skip_to_result(lab);
            return None;
        }
        let is_hint_in_attempt = phase.is_some() && input == Input::Hint;

        let refusal = self.step(&mut lab.run.session, input).err();
        self.tutor.confirm_quiz(&mut lab.run.session);
        let notice = self.tutor.take_notice();
        if is_hint_in_attempt {
            self.refresh_with(lab);
        } else {
            self.reset_view(lab);
        }

        let step_number = self.tutor.step_index() + 1;
        let step_count = self.tutor.exercise().steps().len();
        log::info!(target: "lesson", "{}: step {step_number} of {step_count}", self.name);
        refusal.or(notice).map(english::sentence)
    }

    /// Returns the prompt in which the learner justifies an answer, if the page wants that now.
    pub(crate) fn ask_for_a_reason(&self) -> Option<Request> {
        self.page.offers.iter().find(|offer| matches!(offer.input, Input::Reason(_)))?;
        let question = "Why do you think so? Type one line, or press Enter to skip.";
        let mut prompt = TextPrompt::new(question, |reason, _| {
            Ok(vec![Request::Exercise(Input::Reason(reason.to_owned()))])
        });
        prompt.needs_answer = true;
        Some(Request::Push(Box::new(prompt)))
    }

    /// Saves the learner's progress, except in a review. The same error is not reported twice in a row.
    pub(super) fn save_progress(&mut self, host: &Host<'_>) -> Vec<Request> {
        if self.review.is_some() {
            return Vec::new();
        }
        let error = host.options().save_progress(&self.name, &self.tutor.progress()).err();
        let is_repeated = self.save_error == error;
        self.save_error.clone_from(&error);
        error.filter(|_| !is_repeated).map_or_default(say)
    }

    /// Switches to an edited version of the exercise, if there is one, and keeps the learner's place.
    pub(crate) fn reload(&mut self, edited: Option<Exercise>, host: &mut Host<'_>) -> Vec<Request> {
        let Some(lab) = host.get_mut::<Lab>() else { return Vec::new() };
        let Some(edited) = edited.filter(|edited| edited != self.tutor.exercise()) else {
            self.refresh_with(lab);
            return Vec::new();
        };
        self.tutor.revise(&mut lab.run.session, edited);
        self.attempt = None;
        self.reset_view(lab);
        self.save_progress(host)
    }

    /// Resets the selection, the scrolling and the lab's view, after the tutor has moved or replaced
    /// the run.
    pub(crate) fn reset_view(&mut self, lab: &mut Lab) {
        // Refresh the page first, because it says whether the learner has left for the lab.
        self.refresh(lab.session());
        self.guide(lab);
        self.sync_attempt(lab);
        self.scroll = 0;
        self.selected = None;

        lab.run.running = self.lets_time_run();
        if let Some(node) = self.tutor.selects(lab.session()) {
            lab.run.selection = Selection::Member(node);
        }
        lab.run.event = None;
        lab.panes.scroll = 0;
        lab.panes.are_shown = false;
        lab.comparison = None;
        lab.viewpoint = None;
        lab.picture = crate::tui::overview::Picture::Cluster;
        // The session may be of another scenario now, which its commands do not show.
        lab.causes = Causes::default();

        lab.mark_all_logged();
        self.refresh_with(lab);
    }
}

impl Guide for ExerciseScreen {
    /// During a task, playback stays paused until the learner's first command.
    fn apply(&mut self, lab: &mut Lab, command: RunCommand) {
        // Setting a switch before any fault only prepares the run, and starts no attempt at a task.
        let is_preparation = matches!(command, RunCommand::Set { .. }) && lab.run.faults.is_empty();
        let session = &mut lab.run.session;
        // Ignore the error if the exercise rejects the command, because the user was already told
        // why when they pressed the key.
        let _ = self.tutor.apply(session, command);
        if self.controls_run() && self.has_missed_goal(session) {
            // There may be no hint left.
            let _ = self.tutor.step(session, Input::Hint);
        }

        lab.run.running = self.lets_time_run();
        if !is_preparation {
            self.play_command(lab);
        }
    }

    /// The event may have completed the current step.
    fn stepped(&mut self, session: &Session) {
        self.tutor.judge(session);
    }

    fn pace(&mut self, lab: &mut Lab, real_us: u64) -> Option<Stride> {
        self.is_attempt_hurrying(lab).then(|| self.pace_by_attempt(lab, real_us))
    }

    /// Hurries at the automatic speed, and stops at the end of an attempt.
    fn target(&mut self, lab: &Lab, wanted: Instant, real_us: u64) -> Instant {
        let now = lab.session().clock();
        let target =
            if lab.run.speed.is_fixed() { wanted } else { self.hurry(now, wanted, real_us) };
        self.attempt_end(lab).map_or(target, |end| target.min(end.max(now)))
    }

    /// Stops early if the current step completes.
    fn advance(&mut self, session: &mut Session, target: Instant, steps_max: u64) -> bool {
        // The narration of an attempt may go on after the goal is reached.
        if self.attempt().is_some() && self.tutor.is_closed() {
            return session.advance_to(target, steps_max);
        }
        self.tutor.advance(session, target, steps_max)
    }
}
