//! The design screen: a list of *briefs*, each of which describes a system to design.
//!
//! For a brief, the learner first says which failure classes it implies. They then choose a design
//! in a form, and test it against the brief's *attacks*, which are sets of faults. `faultlab_course::design`
//! does the simulation.

mod defeat;
mod form;
mod keys;
mod pages;
mod results;
#[cfg(test)]
mod tests;
pub(crate) mod text;

use faultlab_course::design::attempt::Attempt;
use faultlab_course::design::{self, Brief, Design, records};
use faultlab_course::lessons::LessonProgress;
use faultlab_course::oncall::Class;
use faultlab_lab::Session;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use self::pages::PageRows;
use self::text::Report;
use super::input::command::Command;
use super::screen::frame::Frame;
use super::screen::{Context, Request, Screen};
use super::views::view_inputs::Drawn;
use crate::tui::input::command::Scope;
use crate::tui::screen::{Activity, Host, Layer, Offer, Wheel};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Page {
    /// The learner says which failure classes the brief implies.
    Question,
    /// The same page, with the answer marked.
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
    /// The failure classes that the learner has chosen.
    classes: Vec<Class>,
    design: Design,
    /// The option under the cursor.
    option: usize,
    attempts: usize,
    hints_shown: usize,
    /// Whether any attempt has passed since the screen was opened.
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

    /// Returns whether the learner has changed the design since the latest attempt.
    fn is_changed_since_test(&self) -> bool {
        self.attempt.is_some() && !self.is_tested()
    }

    /// Returns the latest attempt, if its verdict is not known yet.
    fn undecided_attempt(&self) -> Option<&Attempt> {
        if self.report.is_some() { None } else { self.attempt.as_ref() }
    }

    /// Returns whether the learner has changed or tested the design.
    fn is_begun(&self) -> bool {
        self.attempts > 0 || self.design != self.brief.first_design()
    }

    /// Returns whether the page is the question or its answer, which come before the form.
    fn is_on_question(&self) -> bool {
        matches!(self.page, Page::Question | Page::Answer)
    }

    /// Returns the label of the key that leaves this brief, once a design has passed.
    fn next_label(&self) -> Option<&'static str> {
        let is_last = self.brief.number() + 1 == design::all().len();
        self.has_passed.then_some(if is_last { "all briefs" } else { "next brief" })
    }
}

/// What the screen shows. When this changes, it scrolls back to the top.
#[derive(PartialEq)]
struct Location {
    is_open: bool,
    brief: usize,
    page: Page,
}

/// The design screen, with the learner's work on every brief.
#[derive(Debug)]
pub(crate) struct Designer {
    challenges: Vec<Challenge>,
    /// The brief that is open, or under the cursor of the list.
    selected: usize,
    /// Whether the screen shows the selected brief rather than the list.
    is_open: bool,
    /// The saved best cost of each brief, stored in the format of a lesson's progress.
    progress: LessonProgress,
    scroll: usize,
}

impl Designer {
    /// Opens `brief`, or else the list at the first brief that `progress` has no result for.
    pub(crate) fn new(brief: Option<&Brief>, progress: LessonProgress) -> Designer {
        let first_unsolved =
            design::all().iter().find(|brief| records::best_cost(&progress, brief).is_none());
        Designer {
            challenges: design::all().iter().map(Challenge::new).collect(),
            selected: brief.or(first_unsolved).map_or(0, Brief::number),
            is_open: brief.is_some(),
            progress,
            scroll: 0,
        }
    }

    /// Opens a brief, and keeps any earlier work on it.
    pub(crate) fn show(&mut self, brief: &Brief) {
        self.selected = brief.number();
        self.is_open = true;
        self.scroll = 0;
    }

    fn open_challenge(&self) -> Option<&Challenge> {
        if self.is_open { self.challenges.get(self.selected) } else { None }
    }

    fn location(&self) -> Location {
        Location {
            is_open: self.is_open,
            brief: self.selected,
            page: self.challenges[self.selected].page,
        }
    }

    fn is_testing(&self) -> bool {
        let attempt = self.open_challenge().and_then(|challenge| challenge.attempt.as_ref());
        attempt.is_some_and(|attempt| !attempt.is_complete())
    }

    /// Tests the design until that is done or the frame must be drawn. Returns the progress to
    /// save, if the design has just passed.
    fn test_design(&mut self, out_of_time: &mut dyn FnMut() -> bool) -> Option<LessonProgress> {
        if !self.is_testing() {
            return None;
        }
        let challenge = &mut self.challenges[self.selected];
        let attempt = challenge.attempt.as_mut()?;
        // An attempt is decided once its verdict is known, but may need more steps after that. Take
        // at least one step, so that it advances even if the frame has no time left.
        let was_decided = attempt.is_decided();
        attempt.step();
        while !attempt.is_complete() && !out_of_time() {
            attempt.step();
        }
        challenge.report = attempt.is_decided().then(|| Report::of(attempt));

        let is_new_pass = !was_decided && attempt.is_decided() && attempt.evaluation.passes();
        if !is_new_pass {
            return None;
        }
        let result = records::passed(challenge.brief, attempt.evaluation.cost());
        challenge.has_passed = true;
        // Merge the result into this screen's copy of the progress.
        self.progress.go_on(result.clone());
        Some(result)
    }

    /// Returns the run that defeated the latest attempt, and a name for it.
    fn defeating_run(&self) -> Option<(&Session, String)> {
        let challenge = self.open_challenge()?;
        let session = challenge.attempt.as_ref()?.defeating_run()?;
        Some((session, format!("design {}", challenge.brief.name)))
    }

    fn scroll_by(&mut self, rows: isize, context: &Context<'_>) {
        self.scroll = self.scrolled(self.scroll, rows, context);
    }
}

impl Screen for Designer {
    fn layer(&self) -> Layer {
        Layer::Page
    }

    fn name(&self) -> Option<&str> {
        Some("design briefs")
    }

    fn scope(&self) -> Scope {
        Scope::Design
    }

    fn offers(&self, context: &Context<'_>) -> Vec<Offer> {
        self.key_offers(context)
    }

    fn unsaved_work(&self) -> Option<&'static str> {
        // Once a design has passed, its result is saved.
        let has_work =
            self.challenges.iter().any(|challenge| challenge.is_begun() && !challenge.has_passed);
        has_work.then_some("Your design hasn't passed yet, and will be lost.")
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let context = &host.context();
        let before = self.location();
        let requests = self.perform(command, context);
        if self.location() != before {
            self.scroll = 0;
        }
        requests
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        self.scroll_by(wheel.rows, &host.context());
        Vec::new()
    }

    fn activity(&self, _: &Context<'_>) -> Activity {
        Activity::computing_if(self.is_testing())
    }

    fn tick(
        &mut self,
        _: u64,
        out_of_time: &mut dyn FnMut() -> bool,
        host: &mut Host<'_>,
    ) -> Vec<Request> {
        let Some(result) = self.test_design(out_of_time) else { return Vec::new() };
        let save_progress = &host.options().save_progress;
        // `Saved` makes the home screen rebuild its entries. It is sent even if saving fails.
        match save_progress(records::PROGRESS_NAME, &result) {
            Ok(()) => vec![Request::Saved],
            Err(message) => vec![Request::Notify(message), Request::Saved],
        }
    }

    fn screen_reader_text(&self, _: &Context<'_>) -> String {
        let Some(challenge) = self.open_challenge() else {
            return self.challenges[self.selected].brief.title.clone();
        };
        let brief = challenge.brief;
        match (challenge.page, &challenge.report) {
            (Page::Question | Page::Answer, _) => brief.description.clone(),
            (Page::Results, Some(report)) => report.summary.join(" "),
            (Page::Results, None) => "Please wait.".to_owned(),
            (Page::Form, _) => brief.settings(&challenge.design).swap_remove(challenge.option),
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
        let PageRows { header, body, footer } = match self.open_challenge() {
            None => pages::list(&frame, self),
            Some(challenge) if challenge.is_on_question() => pages::question(&frame, challenge),
            Some(challenge) => {
                let best_cost = records::best_cost(&self.progress, challenge.brief);
                pages::form_and_results(&mut frame, challenge, best_cost)
            }
        };
        let hidden_rows = frame.draw_scrolled(header, &body, footer, self.scroll);
        context.add_buttons(frame.buttons, drawn);
        hidden_rows
    }
}
