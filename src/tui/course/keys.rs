//! What the keys do in a lesson.
//!
//! `perform` carries out a command, and returns `Request`s for the application. `offers` lists the
//! keys to show as hints. A *beat* is one page of the lesson, and its *motion* is its animation.
//!
//! The last page can lead to a *retry* (more questions, after a failed lesson), to a *task* (an
//! exercise that follows the lesson), or onward: to the next lesson, or to the next stop of the
//! 30-minute path, a short route through the course. The first two that apply get a key:
//!
//! ```text
//!                    OPEN (Enter)   Skip
//! failed, has task   retry          task
//! failed             retry          onward
//! passed, has task   task           onward
//! passed             onward         onward
//! ```

use super::{LEAD_US, LessonScreen};
use crate::lessons::short_path::Stop;
use crate::lessons::{self, Practice};
use crate::tui::input::action::Action;
use crate::tui::input::command::{CLASSES, Command, Scope};
use crate::tui::lab::Lab;
use crate::tui::screen_context::screen::{Commands, Offer, Request, Screen, say};
use crate::tui::screen_context::startup_options::Start;
use crate::tui::screen_context::{Context, builtin_content};

const REPLAY: Command = Command::Action(Action::Run);

/// Returns the index that a number key stands for. These are the lab's keys for the failure classes.
fn number_key_index(command: Command) -> Option<usize> {
    CLASSES.iter().position(|&key| key == command)
}

/// Closes this lesson, and opens another lesson or an exercise.
fn switch_to(name: &str) -> Vec<Request> {
    vec![Request::Close, Request::Open(Start::Lesson(name.to_owned()))]
}

fn open_or_explain(start: Result<Start, String>) -> Vec<Request> {
    vec![start.map_or_else(Request::Notify, Request::Open)]
}

impl LessonScreen {
    fn save(&self, context: &Context<'_>) -> Vec<Request> {
        // The user interrupted a simulation, so the player is incomplete and will be discarded.
        if self.player.meter.has_stopped() {
            return Vec::new();
        }
        match context.options.save_progress(&self.name, &self.lesson().progress) {
            Ok(()) => vec![Request::Saved],
            Err(error) => vec![Request::Notify(error), Request::Saved],
        }
    }

    pub(super) fn choose(&mut self, index: usize, context: &Context<'_>) -> Vec<Request> {
        let count_before = self.player.turn().chosen.len();
        self.player.choose(index);
        // The player ignores a choice that is not available.
        if self.player.turn().chosen.len() == count_before {
            return say("There is no such choice here.");
        }
        self.show_and_save_answer(context)
    }

    fn show_and_save_answer(&mut self, context: &Context<'_>) -> Vec<Request> {
        self.note_retry_answer();
        // Skip the lead-in, which is the time to read the sentence before the animation.
        self.begin_motion(LEAD_US);
        self.save(context)
    }

    /// Returns the lesson that follows, unless the 30-minute path decides what does.
    pub(super) fn next_lesson(&self) -> Option<&str> {
        if self.next_stop.is_some() {
            return None;
        }
        lessons::next_in_course(&self.name).or(self.player.lesson.next.as_deref())
    }

    /// Returns the task that follows the lesson. The 30-minute path has no time for it.
    pub(super) fn task(&self) -> Option<&'static str> {
        if self.next_stop.is_some() {
            return None;
        }
        lessons::task_after(&self.name)
    }

    pub(super) fn offered_practice(&self) -> Option<Practice> {
        lessons::practice_after(&self.name)
    }

    /// Returns the command that opens the task from the last page. A retry comes before the task, so
    /// skipping the retry leads there.
    fn task_command(&self) -> Command {
        if self.player.passes() { Command::OPEN } else { Command::Skip }
    }

    fn perform_at_end(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        let requests = match command {
            Command::OPEN if !self.player.passes() => {
                self.begin_retry();
                Vec::new()
            }
            Command::OPEN | Command::Skip => self.open_what_follows(command),
            Command::RestartStep => {
                self.restart();
                Vec::new()
            }
            Command::Practise if self.offered_practice().is_some() => {
                vec![Request::Practise(self.name.clone())]
            }
            Command::OpenIncident => {
                let incident = self.player.lesson.incident.as_ref()?;
                open_or_explain(builtin_content::open_incident(incident))
            }
            Command::UP => {
                self.scroll_by(-1, context);
                Vec::new()
            }
            Command::DOWN => {
                self.scroll_by(1, context);
                Vec::new()
            }
            _ => self.open_numbered_offer(number_key_index(command)?)?,
        };
        Some(requests)
    }

    /// Leaves the last page for the task, the next stop of the 30-minute path or the next lesson.
    fn open_what_follows(&self, command: Command) -> Vec<Request> {
        if command == self.task_command()
            && let Some(task) = self.task()
        {
            return switch_to(task);
        }
        if let Some(stop) = self.next_stop {
            return vec![Request::Close, Request::Path(stop)];
        }
        match self.next_lesson() {
            Some(name) => switch_to(name),
            None => vec![Request::Close],
        }
    }

    /// Opens one of the last page's exercises, or one of the textbook moments that follow them.
    fn open_numbered_offer(&self, index: usize) -> Option<Vec<Request>> {
        let lesson = &self.player.lesson;
        if let Some(exercise) = lesson.exercises.get(index) {
            return Some(switch_to(exercise));
        }
        let moment = lesson.moments.get(index - lesson.exercises.len())?;
        Some(open_or_explain(builtin_content::named(moment)))
    }

    /// Finishes the motion, confirms the selected choice, or goes to the next beat.
    fn go_on(&mut self, context: &Context<'_>) -> Vec<Request> {
        if self.played_us.is_some() {
            self.played_us = None;
            return Vec::new();
        }
        if let Some(index) = self.selected {
            return self.choose(index, context);
        }
        if !self.player.may_go_on() {
            let skip_key = context.hints().name(Command::Skip);
            let cost = if self.player.beat().is_scored() { ", and counts as wrong" } else { "" };
            return say(format!(
                "Press the number of a choice. {skip_key} shows the answer{cost}."
            ));
        }
        if self.is_in_retry() {
            self.continue_retry();
            return Vec::new();
        }

        self.player.next();
        self.begin_motion(0);
        self.save(context)
    }

    fn go_back(&mut self) -> Vec<Request> {
        if self.is_in_retry() {
            self.leave_retry();
            return Vec::new();
        }

        let has_gone_back = self.player.back();
        if !has_gone_back {
            return say("This is the start of the lesson.");
        }
        self.show_at_rest();
        Vec::new()
    }

    fn open_lab(&self, context: &Context<'_>) -> Vec<Request> {
        let mut lab = Lab::new(self.lesson().session().clone(), self.player.lesson.title.clone());
        lab.running = false;
        if let Some(sample) = self.lesson().turn().picture().sample() {
            lab.show_sample(sample);
        }
        let hint = format!("{} returns to the lesson.", context.hints().name(Command::BACK));
        vec![Request::Run(Box::new(lab)), Request::Notify(hint)]
    }

    fn skip_offer(&self) -> Offer {
        if self.player.beat().is_scored() {
            return Offer::new(
                &[Command::Skip],
                "give up",
                "Shows the answer, and counts as wrong.",
            );
        }
        Offer::of(Command::Skip, "show me")
    }

    /// Carries out a command. Returns `None` if it means nothing here.
    pub(super) fn perform(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        match command {
            Command::BACK => Some(vec![Request::Close]),
            Command::Glossary => Some(vec![Request::Glossary(self.player.text().plain())]),
            Command::StepBack => Some(self.go_back()),
            Command::OpenLab => Some(self.open_lab(context)),
            _ if self.player.is_over => self.perform_at_end(command, context),
            Command::OPEN => Some(self.go_on(context)),
            REPLAY => {
                // Replay with only the last third of the lead-in pause.
                self.begin_motion(LEAD_US * 2 / 3);
                Some(Vec::new())
            }
            Command::Skip if self.player.is_open() => {
                self.player.skip();
                Some(self.show_and_save_answer(context))
            }
            _ if self.player.accepts_choice() => self.perform_on_choices(command, context),
            _ => None,
        }
    }

    /// Moves the selection, or makes the choice whose number was pressed.
    fn perform_on_choices(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        let selected = match command {
            Command::UP | Command::LEFT => self.selected.map_or(0, |index| index.saturating_sub(1)),
            Command::DOWN | Command::RIGHT => {
                let count = self.player.beat().choices().len();
                self.selected.map_or(0, |index| (index + 1).min(count - 1))
            }
            _ => return Some(self.choose(number_key_index(command)?, context)),
        };
        self.selected = Some(selected);
        Some(Vec::new())
    }

    fn end_page_offers(&self) -> Vec<Offer> {
        let lesson = &self.player.lesson;
        let has_failed = !self.player.passes();
        let has_task = self.task().is_some();
        let mut offers = Vec::new();

        if has_failed {
            offers.push(Offer::new(&[Command::OPEN], "retry", "Asks only what you need to pass."));
        }
        if has_task {
            let commands = [self.task_command()];
            offers.push(Offer::new(&commands, "your turn", "Opens this lesson's task."));
        }
        // A retry and a task together take both of the keys that lead on.
        if !(has_failed && has_task) {
            let command = if has_failed || has_task { Command::Skip } else { Command::OPEN };
            offers.push(Offer::new(&[command], self.onward_label(), "Leaves this lesson."));
        }
        if has_failed {
            offers.push(Offer::of(Command::RestartStep, "read again"));
        }

        let number_keys = &CLASSES[..lesson.exercises.len() + lesson.moments.len()];
        if !number_keys.is_empty() {
            let description = "Opens an exercise or a textbook moment.";
            offers.push(Offer::new(number_keys, "try it", description));
        }
        if self.offered_practice().is_some() {
            offers.push(Offer::of(Command::Practise, "practise"));
        }
        if lesson.incident.is_some() {
            offers.push(Offer::of(Command::OpenIncident, "real outage"));
        }
        offers.push(back_offer());
        offers
    }

    fn onward_label(&self) -> &'static str {
        match self.next_stop {
            Some(Stop::Class(_)) => "next: the nine classes",
            None if self.next_lesson().is_none() => "finish",
            _ => "next lesson",
        }
    }

    fn beat_offers(&self) -> Vec<Offer> {
        let player = &self.player;
        let mut offers = Vec::new();
        if player.may_go_on() {
            let label = if self.selected.is_some() { "try it" } else { "next" };
            offers.push(Offer::new(&[Command::OPEN], label, "Finishes the motion, or goes on."));
        }
        if player.accepts_choice() {
            let number_keys = &CLASSES[..player.beat().choices().len()];
            offers.push(Offer::new(number_keys, "choose", "Answers, or plays an action out."));
        }
        offers.push(back_offer());
        if player.turn().frames.len() > 1 {
            offers.push(Offer::new(&[REPLAY], "replay", "Plays this step's motion again."));
        }
        offers.push(Offer::new(&[Command::OpenLab], "lab", "Opens this run in the lab."));
        if !player.may_go_on() {
            offers.push(self.skip_offer());
        }
        offers
    }
}

fn back_offer() -> Offer {
    Offer::new(&[Command::StepBack], "back", "Goes back one step.")
}

impl Commands for LessonScreen {
    fn scope(&self) -> Scope {
        Scope::Course
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        let mut offers =
            if self.player.is_over { self.end_page_offers() } else { self.beat_offers() };
        let description = "Leaves the lesson. Your place is saved.";
        offers.push(Offer::new(&[Command::BACK], "leave", description));
        offers
    }
}
