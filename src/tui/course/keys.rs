//! What the keys do in a lesson.

use super::{LEAD_US, LessonScreen};
use crate::lessons::course::format::Beat;
use crate::lessons::short_path::Stop;
use crate::lessons::{self, Exercise};
use crate::tui::input::action::Action;
use crate::tui::input::command::{CLASSES, Command, Scope};
use crate::tui::lab::Lab;
use crate::tui::screen_context::screen::{Commands, Offer, Request, say};
use crate::tui::screen_context::startup_options::Start;
use crate::tui::screen_context::{Context, builtin_content};

const REPLAY: Command = Command::Action(Action::Run);

impl LessonScreen {
    fn save(&self, context: &Context<'_>) -> Vec<Request> {
        if self.player.meter.has_stopped() {
            return Vec::new();
        }
        let wrong = (context.options.keep)(&self.name, &self.lesson().progress).err();
        wrong.map(Request::Say).into_iter().chain([Request::Saved]).collect()
    }

    pub(super) fn choose(&mut self, index: usize, context: &Context<'_>) -> Vec<Request> {
        let before = self.player.turn().chosen.len();
        self.player.choose(index);
        if self.player.turn().chosen.len() == before {
            return say("There is no such choice here.");
        }
        self.note_retry_answer();
        self.begin_motion(LEAD_US);
        self.save(context)
    }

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

    pub(super) fn exercise(&self) -> Option<Exercise> {
        lessons::exercise_after(&self.name)
    }

    /// Returns the command that opens the task from the last page. A retry comes before the task, so
    /// skipping the retry leads there.
    fn task_command(&self) -> Command {
        if self.player.passes() { Command::OPEN } else { Command::Skip }
    }

    fn perform_at_end(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        let open = |name: &str| vec![Request::Close, Request::Open(Start::Lesson(name.to_owned()))];
        Some(match command {
            Command::OPEN if !self.player.passes() => {
                self.begin_retry();
                Vec::new()
            }
            _ if command == self.task_command()
                && let Some(task) = self.task() =>
            {
                open(task)
            }
            Command::OPEN | Command::Skip if let Some(stop) = self.next_stop => {
                vec![Request::Close, Request::Path(stop)]
            }
            Command::OPEN | Command::Skip => {
                self.next_lesson().map_or_else(|| vec![Request::Close], open)
            }
            Command::RestartStep => {
                self.restart();
                Vec::new()
            }
            Command::Practise => {
                vec![Request::Practise(self.exercise().map(|_| self.name.clone())?)]
            }
            Command::OpenIncident => {
                let start = builtin_content::open_incident(self.player.lesson.incident.as_ref()?);
                vec![start.map_or_else(Request::Say, Request::Open)]
            }
            Command::UP | Command::DOWN => {
                crate::tui::screen_context::screen::Screen::scroll_by(
                    self,
                    if command == Command::UP { -1 } else { 1 },
                    context,
                );
                Vec::new()
            }
            _ => {
                let index = CLASSES.iter().position(|it| *it == command)?;
                let lesson = &self.player.lesson;
                if let Some(name) = lesson.exercises.get(index) {
                    return Some(open(name));
                }
                let start =
                    builtin_content::named(lesson.moments.get(index - lesson.exercises.len())?);
                vec![start.map_or_else(Request::Say, Request::Open)]
            }
        })
    }

    fn go_on(&mut self, context: &Context<'_>) -> Vec<Request> {
        match self.selected {
            _ if self.played_us.take().is_some() => Vec::new(),
            Some(index) => self.choose(index, context),
            None if !self.player.may_go_on() => {
                let hints = context.hints();
                let cost =
                    if self.player.beat().is_scored() { ", and counts as wrong" } else { "" };
                say(format!(
                    "Press the number of a choice. {} shows the answer{cost}.",
                    hints.name(Command::Skip)
                ))
            }
            None if self.failed.is_some() => {
                self.continue_retry();
                Vec::new()
            }
            None => {
                self.player.next();
                self.begin_motion(0);
                self.save(context)
            }
        }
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

    fn has_choices(&self) -> bool {
        !self.player.is_over
            && (self.player.is_open() || matches!(self.player.beat(), Beat::Try { .. }))
    }

    pub(super) fn perform(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        let count = self.player.beat().choices().len();
        match command {
            Command::BACK => return Some(vec![Request::Close]),
            Command::Glossary => return Some(vec![Request::Glossary(self.player.text().plain())]),
            Command::StepBack if self.failed.is_some() => self.leave_retry(),
            Command::StepBack if !self.player.back() => {
                return Some(say("This is the start of the lesson."));
            }
            Command::StepBack => {
                self.begin_motion(0);
                self.played_us = None;
            }
            _ if self.player.is_over && command != Command::OpenLab => {
                return self.perform_at_end(command, context);
            }
            Command::OPEN => return Some(self.go_on(context)),
            REPLAY => self.begin_motion(LEAD_US * 2 / 3),
            Command::OpenLab => {
                let mut lab =
                    Lab::new(self.lesson().session().clone(), self.player.lesson.title.clone());
                lab.running = false;
                if let Some(at) = self.lesson().turn().picture().sample() {
                    lab.show_sample(at);
                }
                let back =
                    format!("{} returns to the lesson.", context.hints().name(Command::BACK));
                return Some(vec![Request::Run(Box::new(lab)), Request::Say(back)]);
            }
            Command::Skip if self.player.is_open() => {
                self.player.skip();
                self.note_retry_answer();
                self.begin_motion(LEAD_US);
                return Some(self.save(context));
            }
            Command::UP | Command::LEFT if self.has_choices() => {
                self.selected = Some(self.selected.map_or(0, |it| it.saturating_sub(1)));
            }
            Command::DOWN | Command::RIGHT if self.has_choices() => {
                self.selected = Some(self.selected.map_or(0, |it| (it + 1).min(count - 1)));
            }
            _ => {
                let index =
                    CLASSES.iter().position(|it| *it == command).filter(|_| self.has_choices())?;
                return Some(self.choose(index, context));
            }
        }
        Some(Vec::new())
    }
}

impl Commands for LessonScreen {
    fn scope(&self) -> Scope {
        Scope::Course
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        let (player, count) = (&self.player, self.player.beat().choices().len());
        let back = Offer::new(&[Command::StepBack], "back", "Goes back one step.");
        let all = if player.is_over {
            let next = match self.next_stop {
                Some(Stop::Class(_)) => "next: the nine classes",
                None if self.next_lesson().is_none() => "finish",
                _ => "next lesson",
            };
            let (leave, has_failed) = ("Leaves this lesson.", !player.passes());
            let offers = player.lesson.exercises.len() + player.lesson.moments.len();
            let has_task = self.task().is_some();
            let retry = Offer::new(&[Command::OPEN], "retry", "Asks only what you need to pass.");
            let task = Offer::new(&[self.task_command()], "your turn", "Opens this lesson's task.");
            let onwards = if has_failed || has_task { Command::Skip } else { Command::OPEN };
            vec![
                has_failed.then_some(retry),
                has_task.then_some(task),
                (!has_failed || !has_task).then(|| Offer::new(&[onwards], next, leave)),
                has_failed.then(|| Offer::of(Command::RestartStep, "read again")),
                (offers > 0).then(|| {
                    Offer::new(
                        &CLASSES[..offers],
                        "try it",
                        "Opens an exercise or a textbook moment.",
                    )
                }),
                self.exercise().map(|_| Offer::of(Command::Practise, "practise")),
                player
                    .lesson
                    .incident
                    .as_ref()
                    .map(|_| Offer::of(Command::OpenIncident, "real outage")),
                Some(back),
            ]
        } else {
            let choose =
                Offer::new(&CLASSES[..count], "choose", "Answers, or plays an action out.");
            let replay = Offer::new(&[REPLAY], "replay", "Plays this step's motion again.");
            vec![
                player.may_go_on().then(|| {
                    let label = if self.selected.is_some() { "try it" } else { "next" };
                    Offer::new(&[Command::OPEN], label, "Finishes the motion, or goes on.")
                }),
                self.has_choices().then_some(choose),
                Some(back),
                (player.turn().frames.len() > 1).then_some(replay),
                Some(Offer::new(&[Command::OpenLab], "lab", "Opens this run in the lab.")),
                (!player.may_go_on()).then(|| self.skip_offer()),
            ]
        };
        let leave =
            Offer::new(&[Command::BACK], "leave", "Leaves the lesson. Your place is saved.");
        all.into_iter().flatten().chain([leave]).collect()
    }
}
