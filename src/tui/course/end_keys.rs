//! What the keys do on the last page of a lesson.
//!
//! Two keys leave the page: `Command::Open` (Enter) and `Command::Skip`. `exits` decides where each
//! leads. The others open related material, such as an exercise or a real outage.

use faultlab_course::lessons::short_path::Stop;
use faultlab_course::lessons::{self, Practice};

use super::LessonScreen;
use super::keys::{back_offer, number_key_index};
use crate::tui::input::command::{CLASSES, Command};
use crate::tui::screen::startup_options::StartScreen;
use crate::tui::screen::{Context, Offer, Request, builtin_content};

/// Where the learner can go from the last page.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Destination {
    /// More questions, which let the learner still pass a failed lesson.
    Retry,
    /// The exercise of this name, in which the learner injects faults.
    Task(&'static str),
    /// The next lesson, or the next stop of the 30-minute path, a short route through the course.
    Next,
}

/// The destinations of the two keys that leave the last page.
struct Exits {
    on_open: Destination,
    on_skip: Destination,
}

/// Closes this lesson, and opens another lesson or an exercise.
fn switch_to(name: &str) -> Vec<Request> {
    vec![Request::Close, Request::Open(StartScreen::Lesson(name.to_owned()))]
}

fn open_or_report_error(start: Result<StartScreen, String>) -> Vec<Request> {
    vec![start.map_or_else(Request::Notify, Request::Open)]
}

impl LessonScreen {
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

    fn exits(&self) -> Exits {
        use Destination::{Next, Retry, Task};
        let has_passed = self.player.passes();
        match (has_passed, self.task()) {
            (false, Some(task)) => Exits { on_open: Retry, on_skip: Task(task) },
            (false, None) => Exits { on_open: Retry, on_skip: Next },
            (true, Some(task)) => Exits { on_open: Task(task), on_skip: Next },
            (true, None) => Exits { on_open: Next, on_skip: Next },
        }
    }

    pub(super) fn perform_at_end(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        let requests = match command {
            Command::Open => self.go_to(self.exits().on_open),
            Command::Skip => self.go_to(self.exits().on_skip),
            Command::RestartStep => {
                self.restart();
                Vec::new()
            }
            Command::Practise if self.offered_practice().is_some() => {
                vec![Request::Practise(self.name.clone())]
            }
            Command::OpenIncident => {
                let incident = self.player.lesson.incident.as_ref()?;
                open_or_report_error(builtin_content::open_incident(incident))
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

    fn go_to(&mut self, destination: Destination) -> Vec<Request> {
        match destination {
            Destination::Retry => {
                self.begin_retry();
                Vec::new()
            }
            Destination::Task(name) => switch_to(name),
            Destination::Next => self.open_next(),
        }
    }

    fn open_next(&self) -> Vec<Request> {
        if let Some(stop) = self.next_stop {
            return vec![Request::Close, Request::Path(stop)];
        }
        match self.next_lesson() {
            Some(name) => switch_to(name),
            None => vec![Request::Close],
        }
    }

    /// Opens an entry of the page's numbered list. The list has the lesson's exercises first, and
    /// then its textbook moments, which are famous runs from papers.
    fn open_numbered_offer(&self, index: usize) -> Option<Vec<Request>> {
        let lesson = &self.player.lesson;
        if let Some(exercise) = lesson.exercises.get(index) {
            return Some(switch_to(exercise));
        }
        let moment = lesson.moments.get(index - lesson.exercises.len())?;
        Some(open_or_report_error(builtin_content::named(moment)))
    }

    pub(super) fn end_page_offers(&self) -> Vec<Offer> {
        let lesson = &self.player.lesson;
        let Exits { on_open, on_skip } = self.exits();

        let mut offers = vec![self.exit_offer(Command::Open, on_open)];
        if on_skip != on_open {
            offers.push(self.exit_offer(Command::Skip, on_skip));
        }
        if !self.player.passes() {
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

    fn exit_offer(&self, command: Command, destination: Destination) -> Offer {
        let (label, description) = match destination {
            Destination::Retry => ("retry", "Asks only what you need to pass."),
            Destination::Task(_) => ("your turn", "Opens this lesson's task."),
            Destination::Next => (self.next_label(), "Leaves this lesson."),
        };
        Offer::new(&[command], label, description)
    }

    fn next_label(&self) -> &'static str {
        match self.next_stop {
            Some(Stop::Class(_)) => "next: the nine classes",
            None if self.next_lesson().is_none() => "finish",
            _ => "next lesson",
        }
    }
}
