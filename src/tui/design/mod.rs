//! The design screen: a list of briefs, and for each a question, a form and the results of a test.

mod defeat;
mod form;
mod keys;
mod pages;
mod results;
#[cfg(test)]
mod tests;
pub(crate) mod text;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use self::text::Report;
use super::input::command::Command;
use super::screen_context::Context;
use super::screen_context::frame::Frame;
use super::screen_context::screen::{Request, Screen};
use super::views::view_inputs::Drawn;
use crate::design::attempt::Attempt;
use crate::design::{self, Brief, Design, records};
use crate::lab::Session;
use crate::lessons::LessonProgress;
use crate::oncall::Class;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Page {
    /// The learner says which failure classes the brief implies.
    Question,
    Answer,
    Form,
    /// The attacks. A wide screen shows them beside the form, on both pages.
    Results,
}

/// The learner's work on one brief.
#[derive(Debug)]
struct Challenge {
    brief: &'static Brief,
    page: Page,
    classes: Vec<Class>,
    design: Design,
    /// The option under the cursor.
    option: usize,
    attempts: usize,
    hints_shown: usize,
    /// Whether any attempt of this sitting has passed.
    has_passed: bool,
    attempt: Option<Attempt>,
    /// The latest attempt in words, once it is decided.
    report: Option<Report>,
}

impl Challenge {
    fn new(brief: &'static Brief) -> Challenge {
        Challenge {
            brief,
            page: Page::Question,
            classes: Vec::new(),
            design: brief.first_design(),
            option: 0,
            attempts: 0,
            hints_shown: 0,
            has_passed: false,
            attempt: None,
            report: None,
        }
    }

    /// Returns whether the form shows the design of the latest attempt.
    fn is_tested(&self) -> bool {
        self.attempt.as_ref().is_some_and(|attempt| attempt.evaluation.design == self.design)
    }

    /// Returns the label of the key that leaves this brief, once a design has passed.
    fn next_label(&self) -> Option<&'static str> {
        let is_last = self.brief.number() + 1 == design::all().len();
        self.has_passed.then_some(if is_last { "all briefs" } else { "next brief" })
    }
}

#[derive(Debug)]
pub(crate) struct Designer {
    challenges: Vec<Challenge>,
    /// The brief that is open, or under the cursor of the list.
    selected: usize,
    is_open: bool,
    progress: LessonProgress,
    scroll: usize,
}

impl Designer {
    /// Opens `brief`, or else the list at the first brief that `progress` has no result for.
    pub fn new(brief: Option<&Brief>, progress: LessonProgress) -> Designer {
        let next = design::all().iter().find(|it| records::best_cost(&progress, it).is_none());
        Designer {
            challenges: design::all().iter().map(Challenge::new).collect(),
            selected: brief.or(next).map_or(0, Brief::number),
            is_open: brief.is_some(),
            progress,
            scroll: 0,
        }
    }

    pub fn show(&mut self, brief: &Brief) {
        (self.selected, self.is_open, self.scroll) = (brief.number(), true, 0);
    }

    fn open(&self) -> Option<&Challenge> {
        self.challenges.get(self.selected).filter(|_| self.is_open)
    }

    /// Tests the design until that is done or the frame must be drawn. Returns the progress to
    /// save, if the design has just passed.
    fn test_design(&mut self, out_of_time: &mut dyn FnMut() -> bool) -> Option<LessonProgress> {
        if !self.is_busy() {
            return None;
        }
        let challenge = &mut self.challenges[self.selected];
        let attempt = challenge.attempt.as_mut()?;
        let was_decided = attempt.is_decided();
        attempt.step();
        while !attempt.is_complete() && !out_of_time() {
            attempt.step();
        }
        challenge.report = attempt.is_decided().then(|| Report::of(attempt));
        let is_new_pass = !was_decided && attempt.is_decided() && attempt.evaluation.passes();
        let result =
            is_new_pass.then(|| records::passed(challenge.brief, attempt.evaluation.cost()))?;
        challenge.has_passed = true;
        self.progress.go_on(result.clone());
        Some(result)
    }

    /// Returns the run that defeated the latest attempt, and a name for it.
    fn defeating_run(&self) -> Option<(&Session, String)> {
        let challenge = self.open()?;
        let session = challenge.attempt.as_ref()?.defeating_run()?;
        Some((session, format!("design {}", challenge.brief.name)))
    }
}

impl Screen for Designer {
    fn name(&self) -> &'static str {
        "design briefs"
    }

    fn unsaved_work(&self) -> Option<&'static str> {
        // Of a brief that is passed, the result is saved.
        let is_begun = |it: &Challenge| it.attempts > 0 || it.design != it.brief.first_design();
        let has_work = self.challenges.iter().any(|it| is_begun(it) && !it.has_passed);
        has_work.then_some("Your design hasn't passed yet, and will be lost.")
    }

    fn handle(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        let place = |it: &Designer| (it.is_open, it.selected, it.challenges[it.selected].page);
        let before = place(self);
        let requests = self.perform(command, context);
        if place(self) != before {
            self.scroll = 0;
        }
        requests
    }

    fn scroll_by(&mut self, rows: isize, context: &Context<'_>) {
        self.scroll = self.scrolled(self.scroll, rows, context);
    }

    fn is_busy(&self) -> bool {
        self.open().and_then(|it| it.attempt.as_ref()).is_some_and(|it| !it.is_complete())
    }

    fn work(
        &mut self,
        context: &Context<'_>,
        out_of_time: &mut dyn FnMut() -> bool,
    ) -> Vec<Request> {
        let save = |result| (context.options.keep)(records::PROGRESS_NAME, &result).err();
        let Some(result) = self.test_design(out_of_time) else { return Vec::new() };
        save(result).map(Request::Say).into_iter().chain([Request::Saved]).collect()
    }

    fn aloud(&self) -> String {
        let Some(it) = self.open() else {
            return self.challenges[self.selected].brief.title.clone();
        };
        match (it.page, &it.report) {
            (Page::Question | Page::Answer, _) => it.brief.description.clone(),
            (Page::Results, Some(report)) => report.summary.join(" "),
            (Page::Results, None) => "Please wait.".to_owned(),
            (Page::Form, _) => it.brief.settings(&it.design).swap_remove(it.option),
        }
    }

    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let mut frame = Frame::new("Design", context, area, buf);
        let parts = match self.open() {
            None => pages::list(&frame, self),
            Some(it) if matches!(it.page, Page::Question | Page::Answer) => {
                pages::question(&frame, it)
            }
            Some(it) => {
                pages::workbench(&mut frame, it, records::best_cost(&self.progress, it.brief))
            }
        };
        let hidden = frame.draw_scrolled((parts.0, &parts.1, parts.2), self.scroll);
        context.add_buttons(frame.buttons, drawn);
        hidden
    }
}
