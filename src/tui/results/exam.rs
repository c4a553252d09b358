//! The page that ends the course: the exam's score, and behind it a page for each missed question.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::missed_case::MissedCase;
use super::missed_decision::MissedDecision;
use super::{Section, draw_frame, draw_sections, read_aloud};
use crate::english;
use crate::lessons::format::LessonStep;
use crate::lessons::progress::Answer;
use crate::lessons::tutor::Score;
use crate::lessons::tutor::marked_exam::MarkedExam;
use crate::lessons::tutor::spaced_review::built_in;
use crate::lessons::{self, COURSE, EXAM, LESSONS, LessonProgress};
use crate::oncall::Class;
use crate::oncall::case::number::CaseNumber;
use crate::oncall::course::exam_case;
use crate::tui::input::command::{Command, LEFT_RIGHT, Scope};
use crate::tui::page;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::{Commands, Offer, Request, Screen, say};
use crate::tui::screen_context::startup_options::Options;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::scroll::PAGE_ROWS;

const NAME: &str = "the exam's result";

#[derive(Debug)]
enum Mistake {
    /// The learner named this class.
    Case(CaseNumber, Class),
    Decision(Box<LessonStep>),
}

#[derive(Debug)]
struct Missed {
    /// Its place in the exam, such as `case 3`.
    name: String,
    mistake: Mistake,
}

impl Missed {
    fn lesson(&self) -> Option<&str> {
        match &self.mistake {
            Mistake::Case(number, _) => Some(number.class().lesson()),
            Mistake::Decision(step) => step.recommended_lesson(),
        }
    }
}

#[derive(Debug)]
enum Picture {
    Case(MissedCase),
    Decision(MissedDecision),
}

#[derive(Debug)]
pub(crate) struct ExamResult {
    exam: MarkedExam,
    missed: Vec<Missed>,
    /// Whether this attempt or an earlier one has passed.
    is_complete: bool,
    has_open_attempt: bool,
    /// The number of the course's lessons that the learner has not passed.
    open_lessons: usize,
    /// The index of the missed question that is shown instead of the score, and its picture.
    shown: Option<(usize, Picture)>,
    scroll: usize,
}

fn named_class(answer: &Answer) -> Option<Class> {
    Class::ALL.into_iter().find(|class| Some(*class as usize) == answer.choice)
}

/// Describes the diagnoses that count as right, although another class was injected.
fn accepted_diagnoses(exam: &MarkedExam) -> Vec<String> {
    let mut lines = Vec::new();
    for (place, (step, answer)) in (1..).zip(exam.checks()) {
        if let Some(number) = exam_case(exam.sitting(), step.name())
            && let Some(given) = named_class(answer)
            && answer.right
            && given != number.class()
        {
            let truth = number.class().title();
            lines.push(format!("Case {place} was {truth}, but {} fits too.", given.title()));
        }
    }
    lines
}

fn missed(exam: &MarkedExam) -> Vec<Missed> {
    let mut all = Vec::new();
    let [mut cases, mut decisions] = [0; 2];
    for (step, answer) in exam.checks() {
        let missed = if let Some(number) = exam_case(exam.sitting(), step.name()) {
            cases += 1;
            let Some(given) = named_class(answer) else { continue };
            Missed { name: format!("case {cases}"), mistake: Mistake::Case(number, given) }
        } else {
            decisions += 1;
            let mistake = Mistake::Decision(Box::new(step.clone()));
            Missed { name: format!("decision {decisions}"), mistake }
        };
        if !answer.right {
            all.push(missed);
        }
    }
    all
}

fn score_line(score: Score, what: &str) -> String {
    let mark = if score.passes() { '✓' } else { '✗' };
    format!("{mark} {} of {} {what} (pass mark {})", score.right, score.asked, score.needed())
}

impl ExamResult {
    /// Returns the result of the latest finished attempt, if there is one.
    pub fn of(saved: &LessonProgress, options: &Options) -> Option<ExamResult> {
        let exam = MarkedExam::latest(built_in(EXAM)?, saved)?;
        let lessons = LESSONS[..COURSE].iter();
        Some(ExamResult {
            open_lessons: lessons.filter(|(name, _)| !options.saved(name).is_passed()).count(),
            missed: missed(&exam),
            exam,
            is_complete: saved.is_passed(),
            has_open_attempt: saved.place.is_some(),
            shown: None,
            scroll: 0,
        })
    }

    fn title(&self) -> String {
        let Some((index, _)) = &self.shown else { return "Final exam: your result".to_owned() };
        let name = &self.missed[*index].name;
        format!("Final exam, {name} (missed: {} of {})", index + 1, self.missed.len())
    }

    fn verdict(&self) -> Section {
        let (label, text) = match (self.is_complete, self.exam.passes()) {
            (_, true) => ("Passed", format!("The course is complete. {}", self.exam.paper().goal)),
            (true, false) => {
                let text =
                    "This attempt did not pass, but an earlier one did: the course is complete.";
                ("Complete", text.to_owned())
            }
            (false, false) => {
                let text = "Each half must pass. The next attempt has other questions.";
                ("Not passed", text.to_owned())
            }
        };
        let mut paragraphs = vec![text];
        if self.is_complete && self.open_lessons > 0 {
            paragraphs.push(format!("You have not passed {} of its lessons.", self.open_lessons));
        }
        (label, paragraphs)
    }

    fn sections(&self, key: &str) -> Vec<Section> {
        let [cases, decisions] = self.exam.halves();
        let scores =
            vec![score_line(cases, "on-call cases"), score_line(decisions, "design decisions")];
        let mut sections = vec![self.verdict(), ("Score", scores)];
        if !self.missed.is_empty() {
            let questions = english::count(self.missed.len(), "question");
            let text =
                format!("{questions}. {key} shows each with its picture and the right answer.");
            sections.push(("Missed", vec![text]));
        }
        let accepted = accepted_diagnoses(&self.exam);
        if !accepted.is_empty() {
            sections.push(("Also right", accepted));
        }
        if self.is_complete {
            let text = "Practice has more on-call cases, and systems to design.";
            sections.push(("Next", vec![text.to_owned()]));
        }
        let names = lessons::in_course_order(self.missed.iter().filter_map(Missed::lesson));
        if !names.is_empty() {
            let labels = names.into_iter().map(|name| english::capitalised(&lessons::label(name)));
            sections.push(("To revisit", labels.collect()));
        }
        if let Some(LessonStep::End(end)) = self.exam.paper().beats.last() {
            sections.extend(end.takeaway.clone().map(|text| ("Remember", vec![text])));
        }
        sections
    }

    /// Shows the missed question with this index, or the score if there is none.
    fn show(&mut self, index: Option<usize>) {
        self.shown = None;
        let Some(index) = index else { return };
        let picture = match self.missed.get(index).map(|missed| &missed.mistake) {
            Some(Mistake::Case(number, given)) => Picture::Case(MissedCase::new(*number, *given)),
            Some(Mistake::Decision(step)) => {
                Picture::Decision(MissedDecision::new(self.exam.reopen(step)))
            }
            None => return,
        };
        self.shown = Some((index, picture));
    }
}

impl Screen for ExamResult {
    fn name(&self) -> &str {
        NAME
    }

    fn handle(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        let shown = self.shown.as_ref().map(|(index, _)| *index);
        match (command, shown) {
            (Command::OPEN | Command::RIGHT, Some(index)) => self.show(Some(index + 1)),
            (Command::LEFT | Command::StepBack, Some(index)) => self.show(index.checked_sub(1)),
            (Command::BACK, Some(_)) => self.show(None),
            (Command::BACK | Command::StepBack, None) => return Some(vec![Request::Close]),
            (Command::OPEN, None) if self.is_complete => {
                return Some(vec![Request::Close, Request::PracticeList]);
            }
            (Command::RIGHT, None) if self.missed.is_empty() => {
                return Some(say("You missed no question."));
            }
            (Command::OPEN | Command::RIGHT, None) => self.show(Some(0)),
            (Command::RestartStep, None) => return Some(vec![Request::Close, Request::SitExam]),
            (Command::UP, None) => self.scroll_by(-1, context),
            (Command::DOWN, None) => self.scroll_by(1, context),
            (Command::PAGE_UP, None) => self.scroll_by(-PAGE_ROWS, context),
            (Command::PAGE_DOWN, None) => self.scroll_by(PAGE_ROWS, context),
            _ => return None,
        }
        Some(Vec::new())
    }

    fn scroll_by(&mut self, rows: isize, context: &Context<'_>) {
        self.scroll = self.scrolled(self.scroll, rows, context);
    }

    fn is_busy(&self) -> bool {
        matches!(&self.shown, Some((_, Picture::Case(case))) if case.is_dealing())
    }

    fn work(&mut self, _: &Context<'_>, out_of_time: &mut dyn FnMut() -> bool) -> Vec<Request> {
        if let Some((_, Picture::Case(case))) = &mut self.shown {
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
        match &self.shown {
            Some((_, Picture::Case(case))) => case.draw(context, body, &mut canvas),
            Some((_, Picture::Decision(decision))) => decision.draw(context, body, &mut canvas),
            None => {
                let sections = self.sections(&context.hints().name(Command::RIGHT));
                return draw_sections(&sections, self.scroll, context, body, &mut canvas);
            }
        }
        0
    }

    fn aloud(&self) -> String {
        match &self.shown {
            Some((_, Picture::Case(case))) => case.aloud(),
            Some((_, Picture::Decision(decision))) => decision.aloud(),
            None => read_aloud(&self.sections("The right arrow")),
        }
    }
}

impl Commands for ExamResult {
    fn scope(&self) -> Scope {
        Scope::Course
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        if self.shown.is_some() {
            return vec![
                Offer::new(
                    &[Command::OPEN],
                    "next",
                    "Shows the next missed question, or the score.",
                ),
                Offer::new(&LEFT_RIGHT, "missed questions", "Shows another missed question."),
                Offer::new(&[Command::BACK], "leave", "Returns to the score."),
            ];
        }
        let mut offers = Vec::new();
        if self.is_complete {
            offers.push(Offer::new(
                &[Command::OPEN],
                "practice",
                "Lists the cases and the briefs.",
            ));
        }
        if !self.missed.is_empty() {
            let key = if self.is_complete { Command::RIGHT } else { Command::OPEN };
            offers.push(Offer::new(&[key], "missed questions", "Shows each with its picture."));
        }
        let again = if self.has_open_attempt { "resume your new attempt" } else { "new attempt" };
        let says = "Takes the exam again. This page stays until that attempt ends.";
        offers.push(Offer::new(&[Command::RestartStep], again, says));
        offers
    }
}
