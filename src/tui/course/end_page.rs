//! The last page of a lesson: the score, what it taught, and what to do next.
//!
//! The page is a list of labelled paragraphs, which `paragraphs` puts in order. A learner who
//! misses the pass mark is offered a *retry*: more questions, which give them another chance to
//! pass.

use faultlab_assets::MOMENTS;
use faultlab_course::lessons;
use faultlab_course::lessons::course::player::{MissedQuestion, Player};
use faultlab_course::lessons::course::{Lesson, markup, retry};
use faultlab_course::lessons::short_path::Stop;
use faultlab_lab::incidents;
use faultlab_lab::scenario::builtin;
use faultlab_lessons::LESSONS;
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::LessonScreen;
use super::page::{draw_footer, title};
use crate::tui::input::command::Command;
use crate::tui::page::{self, ending};
use crate::tui::screen::Context;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::scroll;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

const SOURCES: &str = "Sources";

struct Paragraph {
    label: &'static str,
    text: String,
}

impl Paragraph {
    fn new(label: &'static str, text: impl Into<String>) -> Paragraph {
        Paragraph { label, text: text.into() }
    }

    fn unless_empty(label: &'static str, text: String) -> Option<Paragraph> {
        if text.is_empty() { None } else { Some(Paragraph { label, text }) }
    }

    /// Wraps the text, without the label.
    fn rows(&self, width: u16) -> Vec<Spans> {
        let style = if self.label == SOURCES { StyleRole::Muted } else { StyleRole::Text };
        let lines = self.text.lines().flat_map(|line| wrapped(line, width.into()));
        lines.map(|line| vec![(style, line)]).collect()
    }
}

/// Says whether the learner passed, with their score.
fn verdict(player: &Player) -> Paragraph {
    let goal = &player.lesson.goal;
    let score = player.score();
    if score.asked == 0 {
        return Paragraph::new("Done", goal);
    }

    let result = format!(
        "{} of {} questions right, not counting predictions and tasks.",
        score.right, score.asked
    );
    let answers_short = player.shortfall();
    if answers_short == 0 {
        return Paragraph::new("Passed", format!("{result} {goal}"));
    }
    if player.passes() {
        return Paragraph::new("Passed", format!("You passed the retry. {goal}"));
    }
    if answers_short == 1 {
        let text = format!("One more question to pass. You got {result}");
        return Paragraph::new("Almost there", text);
    }
    let pass_mark = player.lesson.pass_mark();
    Paragraph::new("Not passed", format!("{result} You need {pass_mark}."))
}

fn missed_line(question: &MissedQuestion<'_>) -> String {
    let text = markup::plain(&question.beat.text());
    let choices = question.beat.choices();
    match question.choice.and_then(|index| choices.get(index)) {
        Some(choice) => format!("✗ {text} You chose: {}.", choice.label),
        None => format!("✗ {text} You skipped it."),
    }
}

/// Lists the missed questions, each with the answer that was given, unless the lesson is passed.
fn missed_questions(player: &Player) -> Option<Paragraph> {
    if player.passes() {
        return None;
    }
    let lines: Vec<String> = player.missed().iter().map(missed_line).collect();
    Some(Paragraph::new("Missed", lines.join("\n")))
}

/// Returns the title of the built-in file with this name.
fn built_in_title(files: &[(&str, &'static str)], name: &str) -> Option<&'static str> {
    let (_, source) = files.iter().find(|(file_name, _)| *file_name == name)?;
    builtin::field(source, "title")
}

/// Lists the lesson's exercises and textbook moments, each after its key.
fn numbered_offers(lesson: &Lesson) -> Vec<String> {
    let mut titles = Vec::new();
    for name in &lesson.exercises {
        titles.push(built_in_title(LESSONS, name).unwrap_or("").to_owned());
    }
    for name in &lesson.moments {
        titles.push(format!("Textbook moment: {}", built_in_title(MOMENTS, name).unwrap_or("")));
    }
    titles.iter().zip(1..).map(|(title, key)| format!("{key} {title}")).collect()
}

/// Says what it takes to pass, unless the lesson is passed.
fn retry_offer(screen: &LessonScreen) -> Option<Paragraph> {
    let player = &screen.player;
    if player.passes() {
        return None;
    }

    let has_retried = player.retry_answers() > 0;
    // A learner who is two answers short of the pass mark needs two right answers in a row.
    let answers_needed = player.shortfall() - player.streak();
    let instruction = if !retry::has_questions(&screen.name) {
        "Answer the missed questions again.".to_owned()
    } else if answers_needed != 1 {
        format!("To pass, get {answers_needed} other questions right in a row.")
    } else if has_retried {
        "To pass, get one other question right.".to_owned()
    } else {
        "Answer a new question about what you missed.".to_owned()
    };

    let missed_last = has_retried && player.streak() == 0;
    let preface = if missed_last { "You missed the last one. " } else { "" };
    Some(Paragraph::new("Retry", format!("{preface}{instruction}")))
}

fn task_offer(screen: &LessonScreen) -> Option<Paragraph> {
    let title = built_in_title(LESSONS, screen.task()?)?;
    Some(Paragraph::new("Your turn", format!("{title}. You inject the fault yourself.")))
}

/// Says what comes next, if the learner is on the 30-minute path, a short route through the course.
fn path_offer(screen: &LessonScreen) -> Option<Paragraph> {
    let text = match screen.next_stop? {
        Stop::AfterPath(name) => {
            format!(
                "The 30-minute path ends here. The course goes on with {}",
                lessons::label(name)
            )
        }
        _ => "The 30-minute path goes on with the nine failure classes.".to_owned(),
    };
    Some(Paragraph::new("Next", text))
}

fn paragraphs(screen: &LessonScreen) -> Vec<Paragraph> {
    let lesson = &screen.player.lesson;
    let incident = lesson.incident.as_deref().and_then(incidents::find);
    let next_lesson = screen.next_lesson().map(lessons::label);
    let candidates = [
        Some(verdict(&screen.player)),
        retry_offer(screen),
        task_offer(screen),
        path_offer(screen),
        missed_questions(&screen.player),
        lesson.takeaway.as_ref().map(|takeaway| Paragraph::new("Remember", takeaway)),
        Paragraph::unless_empty("Terms", lesson.terms().join(", ")),
        Paragraph::unless_empty("Try it", numbered_offers(lesson).join("\n")),
        screen
            .offered_practice()
            .map(|exercise| Paragraph::new("Practice", ending::practice(exercise))),
        incident.map(|incident| Paragraph::new("Real outage", &incident.title)),
        next_lesson.map(|label| Paragraph::new("Next", english::capitalised(&label))),
        Some(Paragraph::new(SOURCES, lesson.sources.join("\n"))),
    ];
    candidates.into_iter().flatten().collect()
}

/// Returns the whole page as one text, for screen readers.
pub(super) fn aloud(screen: &LessonScreen) -> String {
    let texts: Vec<String> = paragraphs(screen)
        .iter()
        .map(|Paragraph { label, text }| format!("{label} {text}"))
        .collect();
    texts.join(" ")
}

/// Draws the page, and returns the number of rows that do not fit.
pub(super) fn draw(
    screen: &LessonScreen,
    context: &Context<'_>,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> usize {
    let page = page::area(area);
    let mut canvas = Canvas { buf, theme: context.theme, area: page };
    canvas.put(page.x, page.y, &title(screen), StyleRole::Title);
    let (_, below_title) = split_top(page, 2);
    let body = draw_footer(screen, context, below_title, &mut canvas, drawn);

    let width = ending::text_width(page.width);
    let paragraphs = paragraphs(screen);
    let rows =
        ending::rows(paragraphs.iter().map(|paragraph| (paragraph.label, paragraph.rows(width))));
    let keys = context.hints().hint(&[Command::UP, Command::DOWN]);
    scroll::draw(&rows, (screen.scroll, &keys), body, &mut canvas)
}
