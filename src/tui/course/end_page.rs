//! The last page of a lesson: the score, what it taught, and what to do next.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::LessonScreen;
use super::page::{draw_footer, title};
use crate::english;
use crate::incidents;
use crate::lab::scenario::builtin;
use crate::lab::scenario::script::moments::MOMENTS;
use crate::lessons::course::format::Beat;
use crate::lessons::course::{markup, retry};
use crate::lessons::short_path::Stop;
use crate::lessons::{self, LESSONS};
use crate::tui::input::command::Command;
use crate::tui::page::{self, ending};
use crate::tui::screen_context::Context;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::scroll;
use crate::tui::widgets::theme::StyleRole;

const SOURCES: &str = "Sources";

/// Lists the questions that were missed, each with the answer that was given.
fn missed(screen: &LessonScreen) -> String {
    let line = |(beat, choice): (&Beat, Option<usize>)| {
        let choices = beat.choices();
        let given = choice.and_then(|it| choices.get(it));
        let given =
            given.map_or("You skipped it.".to_owned(), |it| format!("You chose: {}.", it.0));
        format!("✗ {} {given}", markup::plain(&beat.text()))
    };
    screen.player.missed().into_iter().map(line).collect::<Vec<_>>().join("\n")
}

/// Lists the lesson's exercises and textbook moments, each after its key.
fn offers(screen: &LessonScreen) -> Vec<String> {
    let title = |all: &[(&str, &'static str)], name: &String| {
        all.iter()
            .find(|it| it.0 == name)
            .and_then(|it| builtin::field(it.1, "title"))
            .unwrap_or("")
    };
    let lesson = &screen.player.lesson;
    let exercises = lesson.exercises.iter().map(|it| title(LESSONS, it).to_owned());
    let moments =
        lesson.moments.iter().map(|it| format!("Textbook moment: {}", title(MOMENTS, it)));
    exercises.chain(moments).zip(1..).map(|(title, key)| format!("{key} {title}")).collect()
}

/// Says what it takes to pass, unless the lesson is passed.
fn retry_offer(screen: &LessonScreen) -> Option<(&'static str, String)> {
    let player = &screen.player;
    if player.passes() {
        return None;
    }
    let has_retried = player.retry_answers() > 0;
    let text = match player.shortfall() - player.streak() {
        _ if !retry::has_questions(&screen.name) => "Answer the missed questions again.".to_owned(),
        1 if !has_retried => "Answer a new question about what you missed.".to_owned(),
        1 => "To pass, get one other question right.".to_owned(),
        count => format!("To pass, get {count} other questions right in a row."),
    };
    let has_missed = has_retried && player.streak() == 0;
    Some(("Retry", if has_missed { format!("You missed the last one. {text}") } else { text }))
}

fn task_offer(screen: &LessonScreen) -> Option<(&'static str, String)> {
    let task = screen.task()?;
    let (_, source) = LESSONS.iter().find(|(name, _)| *name == task)?;
    let title = builtin::field(source, "title")?;
    Some(("Your turn", format!("{title}. You inject the fault yourself.")))
}

fn path_offer(screen: &LessonScreen) -> Option<(&'static str, String)> {
    let text = match screen.next_stop? {
        Stop::Rest(name) => {
            format!(
                "The 30-minute path ends here. The course goes on with {}",
                lessons::label(name)
            )
        }
        _ => "The 30-minute path goes on with the nine failure classes.".to_owned(),
    };
    Some(("Next", text))
}

/// Lists each label with its text.
pub(super) fn paragraphs(screen: &LessonScreen) -> Vec<(String, String)> {
    let (lesson, score) = (&screen.player.lesson, screen.player.score());
    let result = format!(
        "{} of {} questions right, not counting predictions and tasks.",
        score.right, score.asked
    );
    let verdict = match score.asked {
        0 => ("Done", lesson.goal.clone()),
        _ if screen.player.shortfall() == 0 => ("Passed", format!("{result} {}", lesson.goal)),
        _ if screen.player.passes() => ("Passed", format!("You passed the retry. {}", lesson.goal)),
        _ if screen.player.shortfall() == 1 => {
            ("Almost there", format!("One more question to pass. You got {result}"))
        }
        _ => ("Not passed", format!("{result} You need {}.", lesson.pass_mark())),
    };
    let missed = (!screen.player.passes()).then(|| ("Missed", missed(screen)));
    let offers = offers(screen).join("\n");
    let practice = screen.exercise().map(ending::practice);
    let incident = lesson.incident.as_deref().and_then(incidents::find);
    let all = [
        Some(verdict),
        retry_offer(screen),
        task_offer(screen),
        path_offer(screen),
        missed,
        lesson.takeaway.clone().map(|it| ("Remember", it)),
        Some(("Terms", lesson.terms().join(", "))).filter(|it| !it.1.is_empty()),
        Some(("Try it", offers)).filter(|it| !it.1.is_empty()),
        practice.map(|it| ("Practice", it)),
        incident.map(|it| ("Real outage", it.title.clone())),
        screen.next_lesson().map(|it| ("Next", english::capitalised(&lessons::label(it)))),
        Some((SOURCES, lesson.sources.join("\n"))),
    ];
    all.into_iter().flatten().map(|(label, text)| (label.to_owned(), text)).collect()
}

/// Returns the number of rows that do not fit.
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
    let body = draw_footer(screen, context, split_top(page, 2).1, &mut canvas, drawn);
    let paragraphs = paragraphs(screen);
    let rows = ending::rows(paragraphs.iter().map(|(label, text)| {
        let style = if label == SOURCES { StyleRole::Muted } else { StyleRole::Text };
        let lines = text.lines().flat_map(|it| wrapped(it, ending::text_width(page.width).into()));
        (label.as_str(), lines.map(|line| vec![(style, line)]).collect())
    }));
    let keys = context.hints().hint(&[Command::UP, Command::DOWN]);
    scroll::draw(&rows, (screen.scroll, &keys), body, &mut canvas)
}
