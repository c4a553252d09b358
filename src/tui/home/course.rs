//! The list of the course: its lessons, and beside the selected one its question and its exercises.

use ratatui::layout::Rect;

use super::entries::{Entry, PATH_LEADS_ON, Page, Target};
use super::list::{Line, draw_lines, name_span};
use super::on_page;
use crate::lessons::{self, COURSE, EXAM, LESSONS};
use crate::tui::screen_context::builtin_content::LessonStatus;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

/// The width of the lessons' column, and the least and the greatest of the one beside it.
const LESSONS_WIDTH: u16 = 41;
const DETAILS_WIDTH: (u16, u16) = (36, 64);
/// The width of a column for the lessons' questions, on a screen that has room for it.
const QUESTIONS_WIDTH: u16 = 41;
/// The rows of the details on a screen that is too narrow for two columns.
const DETAILS_ROWS: u16 = 10;

fn line(index: usize, entry: &Entry<'_>, is_selected: bool, ink: StyleRole) -> Line {
    let mark = match entry.status {
        Some(LessonStatus::Done) => (StyleRole::Contained, "✓"),
        Some(LessonStatus::Failed) => (StyleRole::Failure, "✗"),
        Some(LessonStatus::Started) => (StyleRole::Accent, "●"),
        _ => (StyleRole::Text, ""),
    };
    (Some(index), vec![name_span(&entry.name, is_selected, ink), (mark.0, mark.1.to_owned())])
}

/// Returns the question and the minutes of one of the course's lessons.
fn heading(entry: &Entry<'_>) -> Option<(&'static str, u32)> {
    lessons::heading(LESSONS[entry.lesson?].1)
}

/// Returns what a wide screen shows beside the entry's name.
fn subtitle(entry: &Entry<'_>) -> Option<&'static str> {
    if entry.target == Target::ShortPath {
        return Some("Lesson 1, the nine classes, Facebook");
    }
    heading(entry).map(|(question, _)| question)
}

/// Lays out what a lesson is about, and its exercises.
fn details(
    entries: &[Entry<'_>],
    (lesson, selected): (usize, usize),
    shows_question: bool,
    width: u16,
) -> Vec<Line> {
    let text = |ink: StyleRole, text: &str| {
        let rows = wrapped(text, usize::from(width).saturating_sub(2).max(1)).into_iter();
        rows.map(move |row| (None, vec![(ink, format!("  {row}"))]))
    };
    let (entry, blank) = (&entries[lesson], (None, Spans::new()));
    let about = match heading(entry) {
        Some((_, minutes)) if !shows_question => format!("{minutes} minutes"),
        None if !shows_question && entry.target == Target::ShortPath => PATH_LEADS_ON.to_owned(),
        _ => entry.about.clone(),
    };
    let mut lines: Vec<Line> = text(StyleRole::Text, &about).collect();
    let has_result = matches!(entry.status, Some(LessonStatus::Done | LessonStatus::Failed));
    if entry.lesson_name() == Some(EXAM) && has_result {
        lines.extend(text(StyleRole::Muted, "Keeps your score, and what you missed."));
    }
    let exercises = entry.lesson.into_iter().flat_map(|it| on_page(entries, Page::Exercises(it)));
    let mut last_heading = "";
    for (index, exercise) in exercises {
        let heading = if exercise.is_task() { "The lesson's task" } else { "Optional exercises" };
        if heading != last_heading {
            lines.push(blank.clone());
            lines.extend(text(StyleRole::Accent, heading));
            last_heading = heading;
        }
        lines.push(line(index, exercise, index == selected, StyleRole::Text));
    }
    if selected != lesson {
        lines.push(blank);
        lines.extend(text(StyleRole::Muted, &entries[selected].about));
    }
    lines
}

pub(super) fn draw(
    entries: &[Entry<'_>],
    selected: usize,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let lesson = match entries[selected].page {
        Page::Exercises(of) => entries.iter().position(|it| it.lesson == Some(of)),
        _ => None,
    };
    let (area, lesson) = (canvas.area, lesson.unwrap_or(selected));
    let (mut lines, is_wide) =
        (Vec::new(), area.width >= LESSONS_WIDTH + QUESTIONS_WIDTH + DETAILS_WIDTH.0);
    // A spaced list has a blank row before each lesson, and one after the last.
    let is_spaced = usize::from(area.height) > on_page(entries, Page::Course).count() + COURSE;
    let mut follows_lesson = false;
    for (index, entry) in on_page(entries, Page::Course) {
        let is_lesson = entry.lesson.is_some();
        if is_lesson != follows_lesson || is_lesson && is_spaced {
            lines.push((None, Spans::new()));
        }
        follows_lesson = is_lesson;
        let ink = if index == lesson { StyleRole::Title } else { StyleRole::Text };
        let mut row = line(index, entry, index == selected, ink);
        if is_wide && let Some(question) = subtitle(entry) {
            let gap = " ".repeat(usize::from(LESSONS_WIDTH).saturating_sub(spans::width(&row.1)));
            row.1.push((
                if index == lesson { StyleRole::Text } else { StyleRole::Muted },
                gap + question,
            ));
        }
        lines.push(row);
    }
    if area.width < LESSONS_WIDTH + DETAILS_WIDTH.0 {
        let rows = area.height.saturating_sub(DETAILS_ROWS.min(area.height / 2));
        let (above, beneath) = split_top(area, rows.min(lines.len() as u16));
        draw_lines(&lines, lesson, above, canvas, drawn);
        let details = details(entries, (lesson, selected), true, area.width);
        return draw_lines(&details, selected, split_top(beneath, 1).1, canvas, drawn);
    }
    let left = LESSONS_WIDTH + if is_wide { QUESTIONS_WIDTH } else { 0 };
    draw_lines(&lines, lesson, Rect { width: left, ..area }, canvas, drawn);
    let width = (area.width - left).min(DETAILS_WIDTH.1);
    let details = details(entries, (lesson, selected), !is_wide, width);
    // The details begin level with their lesson, or as near as they can.
    let level =
        drawn.rows.iter().find(|(_, index)| *index == lesson).map_or(0, |it| it.0.y - area.y);
    let top = level.min(area.height.saturating_sub(details.len() as u16));
    let beside = split_top(Rect { x: area.x + left, width, ..area }, top).1;
    draw_lines(&details, selected, beside, canvas, drawn);
}
