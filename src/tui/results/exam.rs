//! The page that ends the course: the exam's score, followed by a page for each missed question.
//!
//! The exam has two halves, and each must pass. In an *on-call case*, the learner names the failure
//! class behind a dashboard. A *design decision* is a multiple-choice question.
//!
//! The screen starts on the score. From there the learner pages through the missed questions, each
//! of which is redrawn with its dashboard or diagram, and returns to the score after the last.

use faultlab_course::lessons::format::ExerciseStep;
use faultlab_course::lessons::progress::Answer;
use faultlab_course::lessons::tutor::marked_exam::MarkedExam;
use faultlab_course::lessons::tutor::spaced_review::built_in;
use faultlab_course::lessons::tutor::{Halves, Score};
use faultlab_course::lessons::{self, LessonProgress};
use faultlab_course::oncall::Class;
use faultlab_course::oncall::case::number::CaseNumber;
use faultlab_course::oncall::course::exam_case;
use faultlab_lessons::{COURSE as LESSON_COUNT, EXAM, LESSONS};
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::missed_case::MissedCase;
use super::missed_decision::MissedDecision;
use super::{Section, draw_frame, draw_sections, read_aloud};
use crate::tui::input::command::{Command, LEFT_RIGHT, Scope};
use crate::tui::page;
use crate::tui::screen::startup_options::StartupOptions;
use crate::tui::screen::{Activity, Context, Host, Layer, Offer, Request, Screen, Wheel, say};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::scroll::PAGE_ROWS;

const NAME: &str = "the exam's result";

/// What is needed to build the page of a missed question.
#[derive(Debug)]
enum Mistake {
    /// An on-call case, and the class that the learner named.
    Case(CaseNumber, Class),
    /// A design decision.
    Decision(Box<ExerciseStep>),
}

#[derive(Debug)]
struct MissedQuestion {
    /// Its name in the exam, such as `case 3`.
    name: String,
    mistake: Mistake,
}

impl MissedQuestion {
    /// Returns the name of the lesson to revisit.
    fn lesson(&self) -> Option<&str> {
        match &self.mistake {
            Mistake::Case(number, _) => Some(number.class().lesson()),
            Mistake::Decision(step) => step.recommended_lesson(),
        }
    }
}

/// The missed question that is on screen.
#[derive(Debug)]
struct ShownQuestion {
    /// Its index in `ExamResult::missed`.
    index: usize,
    question_page: QuestionPage,
}

/// The page that redraws a missed question with the right answer.
#[derive(Debug)]
enum QuestionPage {
    Case(MissedCase),
    Decision(MissedDecision),
}

/// The screen that shows the result of the latest finished attempt at the exam.
#[derive(Debug)]
pub(crate) struct ExamResult {
    exam: MarkedExam,
    missed: Vec<MissedQuestion>,
    /// Whether this attempt or an earlier one has passed.
    is_complete: bool,
    /// Whether the learner has started another attempt since.
    has_open_attempt: bool,
    /// The number of the course's lessons that the learner has not passed.
    unpassed_lessons: usize,
    /// The missed question that is shown instead of the score, if any.
    shown: Option<ShownQuestion>,
    scroll: usize,
}

impl ExamResult {
    /// Returns the result of the latest finished attempt, if there is one.
    pub(crate) fn of(saved: &LessonProgress, options: &StartupOptions) -> Option<ExamResult> {
        let exam = MarkedExam::latest(built_in(EXAM)?, saved)?;
        let lessons = LESSONS[..LESSON_COUNT].iter();
        let resume_point = &saved.resume_point;
        Some(ExamResult {
            unpassed_lessons: lessons.filter(|(name, _)| !options.saved(name).is_passed()).count(),
            missed: missed_questions(&exam),
            exam,
            is_complete: saved.is_passed(),
            has_open_attempt: resume_point.is_some(),
            shown: None,
            scroll: 0,
        })
    }

    fn title(&self) -> String {
        let Some(ShownQuestion { index, .. }) = &self.shown else {
            return "Final exam: your result".to_owned();
        };
        let name = &self.missed[*index].name;
        format!("Final exam, {name} (missed: {} of {})", index + 1, self.missed.len())
    }

    fn verdict(&self) -> Section {
        let (label, text) = if self.exam.passes() {
            ("Passed", format!("The course is complete. {}", self.exam.exam().goal))
        } else if self.is_complete {
            let text = "This attempt did not pass, but an earlier one did: the course is complete.";
            ("Complete", text.to_owned())
        } else {
            let text = "Each half must pass. The next attempt has other questions.";
            ("Not passed", text.to_owned())
        };
        let mut paragraphs = vec![text];
        if self.is_complete && self.unpassed_lessons > 0 {
            paragraphs
                .push(format!("You have not passed {} of its lessons.", self.unpassed_lessons));
        }
        Section { label, paragraphs }
    }

    /// Returns the text of the score page. `key` names the key that shows the missed questions.
    fn sections(&self, key: &str) -> Vec<Section> {
        let Halves { cases, questions: decisions } = self.exam.halves();
        let scores =
            vec![score_line(cases, "on-call cases"), score_line(decisions, "design decisions")];
        let mut sections = vec![self.verdict(), Section { label: "Score", paragraphs: scores }];

        if !self.missed.is_empty() {
            let questions = english::count(self.missed.len(), "question");
            let text =
                format!("{questions}. {key} shows each with its picture and the right answer.");
            sections.push(Section::single("Missed", text));
        }
        let accepted = accepted_diagnoses(&self.exam);
        if !accepted.is_empty() {
            sections.push(Section { label: "Also right", paragraphs: accepted });
        }
        if self.is_complete {
            let text = "Practice has more on-call cases, and systems to design.";
            sections.push(Section::single("Next", text.to_owned()));
        }

        let names = lessons::in_course_order(self.missed.iter().filter_map(MissedQuestion::lesson));
        if !names.is_empty() {
            let labels = names.into_iter().map(|name| english::capitalised(&lessons::label(name)));
            sections.push(Section { label: "To revisit", paragraphs: labels.collect() });
        }
        // The exam is a lesson whose last step may have a closing message. Repeat that message
        // here.
        if let Some(ExerciseStep::End(end)) = self.exam.exam().steps().last()
            && let Some(takeaway) = &end.takeaway
        {
            sections.push(Section::single("Remember", takeaway.clone()));
        }
        sections
    }

    fn show_score(&mut self) {
        self.shown = None;
    }

    /// Shows the missed question with this index, or the score if the index is past the last one.
    fn show_question(&mut self, index: usize) {
        let Some(missed) = self.missed.get(index) else {
            self.show_score();
            return;
        };
        let question_page = match &missed.mistake {
            Mistake::Case(number, diagnosis) => {
                QuestionPage::Case(MissedCase::new(*number, *diagnosis))
            }
            Mistake::Decision(step) => {
                QuestionPage::Decision(MissedDecision::new(self.exam.reopen(step)))
            }
        };
        self.shown = Some(ShownQuestion { index, question_page });
    }

    /// Handles a command on the page of the missed question with this index. Moving past the first
    /// or the last question returns to the score.
    fn handle_on_question(&mut self, command: Command, index: usize) -> Option<Vec<Request>> {
        match command {
            Command::Open | Command::RIGHT => self.show_question(index + 1),
            Command::LEFT | Command::StepBack => match index.checked_sub(1) {
                Some(previous) => self.show_question(previous),
                None => self.show_score(),
            },
            Command::Back => self.show_score(),
            _ => return None,
        }
        Some(Vec::new())
    }

    fn handle_on_score(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        match command {
            Command::Back | Command::StepBack => return Some(vec![Request::Close]),
            // Once the course is complete, Enter leads on to practice, and only the right arrow
            // opens the missed questions.
            Command::Open if self.is_complete => {
                return Some(vec![Request::Close, Request::PracticeList]);
            }
            Command::RIGHT if self.missed.is_empty() => {
                return Some(say("You missed no question."));
            }
            Command::Open | Command::RIGHT => self.show_question(0),
            Command::RestartStep => return Some(vec![Request::Close, Request::SitExam]),
            Command::UP => self.scroll_by(-1, context),
            Command::DOWN => self.scroll_by(1, context),
            Command::PAGE_UP => self.scroll_by(-PAGE_ROWS, context),
            Command::PAGE_DOWN => self.scroll_by(PAGE_ROWS, context),
            _ => return None,
        }
        Some(Vec::new())
    }

    fn question_page(&self) -> Option<&QuestionPage> {
        self.shown.as_ref().map(|shown| &shown.question_page)
    }

    fn scroll_by(&mut self, rows: isize, context: &Context<'_>) {
        self.scroll = self.scrolled(self.scroll, rows, context);
    }
}

impl Screen for ExamResult {
    fn layer(&self) -> Layer {
        Layer::Page
    }

    fn name(&self) -> Option<&str> {
        Some(NAME)
    }

    fn scope(&self) -> Scope {
        Scope::Course
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        if self.shown.is_some() {
            return vec![
                Offer::new(
                    &[Command::Open],
                    "next",
                    "Shows the next missed question, or the score.",
                ),
                Offer::new(&LEFT_RIGHT, "missed questions", "Shows another missed question."),
                Offer::new(&[Command::Back], "leave", "Returns to the score."),
            ];
        }
        let mut offers = Vec::new();
        if self.is_complete {
            // A brief is an exercise in which the learner designs a system.
            offers.push(Offer::new(
                &[Command::Open],
                "practice",
                "Lists the cases and the briefs.",
            ));
        }
        if !self.missed.is_empty() {
            let key = if self.is_complete { Command::RIGHT } else { Command::Open };
            offers.push(Offer::new(&[key], "missed questions", "Shows each with its picture."));
        }
        let again = if self.has_open_attempt { "resume your new attempt" } else { "new attempt" };
        let help = "Takes the exam again. This page stays until that attempt ends.";
        offers.push(Offer::new(&[Command::RestartStep], again, help));
        offers
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let context = &host.context();
        match self.shown.as_ref().map(|shown| shown.index) {
            Some(index) => self.handle_on_question(command, index),
            None => self.handle_on_score(command, context),
        }
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        self.scroll_by(wheel.rows, &host.context());
        Vec::new()
    }

    fn activity(&self, _: &Context<'_>) -> Activity {
        Activity::computing_if(
            matches!(self.question_page(), Some(QuestionPage::Case(case)) if case.is_simulating()),
        )
    }

    fn tick(
        &mut self,
        _: u64,
        out_of_time: &mut dyn FnMut() -> bool,
        _: &mut Host<'_>,
    ) -> Vec<Request> {
        if let Some(ShownQuestion { question_page: QuestionPage::Case(case), .. }) = &mut self.shown
        {
            case.work(out_of_time);
        }
        Vec::new()
    }

    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let mut canvas = Canvas { buf, theme: context.theme, area: page::area(area) };
        let body = draw_frame(&self.title(), context, &mut canvas, drawn);
        match self.question_page() {
            Some(QuestionPage::Case(case)) => case.draw(context, body, &mut canvas),
            Some(QuestionPage::Decision(decision)) => decision.draw(context, body, &mut canvas),
            None => {
                let sections = self.sections(&context.hints().name(Command::RIGHT));
                return draw_sections(&sections, self.scroll, context, body, &mut canvas);
            }
        }
        // Only the score page scrolls, so a missed question reports no hidden rows.
        0
    }

    fn screen_reader_text(&self, _: &Context<'_>) -> String {
        match self.question_page() {
            Some(QuestionPage::Case(case)) => case.aloud(),
            Some(QuestionPage::Decision(decision)) => decision.aloud(),
            None => read_aloud(&self.sections("The right arrow")),
        }
    }
}

/// Lists the questions that were answered wrongly. Cases and decisions are numbered separately.
fn missed_questions(exam: &MarkedExam) -> Vec<MissedQuestion> {
    let mut missed = Vec::new();
    let mut cases = 0;
    let mut decisions = 0;
    for (step, answer) in exam.scored_answers() {
        // `exam_case` returns the number that identifies an on-call case, or `None` for a decision.
        if let Some(number) = exam_case(exam.case_seed(), step.name()) {
            cases += 1;
            if !answer.right
                && let Some(diagnosis) = named_class(answer)
            {
                let mistake = Mistake::Case(number, diagnosis);
                missed.push(MissedQuestion { name: format!("case {cases}"), mistake });
            }
        } else {
            decisions += 1;
            if !answer.right {
                let mistake = Mistake::Decision(Box::new(step.clone()));
                missed.push(MissedQuestion { name: format!("decision {decisions}"), mistake });
            }
        }
    }
    missed
}

/// Describes the diagnoses that count as right although another class was injected, because the
/// evidence fits both classes.
fn accepted_diagnoses(exam: &MarkedExam) -> Vec<String> {
    let mut lines = Vec::new();
    for (case, (step, answer)) in (1..).zip(exam.scored_answers()) {
        if let Some(number) = exam_case(exam.case_seed(), step.name())
            && let Some(diagnosis) = named_class(answer)
            && answer.right
            && diagnosis != number.class()
        {
            let truth = number.class().title();
            lines.push(format!("Case {case} was {truth}, but {} fits too.", diagnosis.title()));
        }
    }
    lines
}

/// Returns the failure class that the learner chose in an on-call case.
fn named_class(answer: &Answer) -> Option<Class> {
    Class::ALL.into_iter().find(|class| Some(*class as usize) == answer.choice)
}

fn score_line(score: Score, half: &str) -> String {
    let mark = if score.passes() { '✓' } else { '✗' };
    format!("{mark} {} of {} {half} (pass mark {})", score.right, score.asked, score.needed())
}
