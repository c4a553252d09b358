//! Draws the course's page of the home screen: a list of the lessons, and the *details* of the
//! selected one, which are its description and its exercises.
//!
//! The details are beside the list, or beneath it on a narrow screen. A wide screen has a column
//! between them with the question that each lesson answers. Lessons and exercises are identified by
//! their index in the home screen's `entries`.
//!
//! ```text
//! lessons (41)   questions (41, if wide)   details (36 to 64)
//! ```

use faultlab_course::lessons;
use faultlab_lessons::{COURSE as LESSON_COUNT, EXAM, LESSONS};
use ratatui::layout::Rect;

use super::entries::{Entry, Page, SHORT_PATH_INSTRUCTION, Target};
use super::list::{Line, draw_lines, name_span};
use super::on_page;
use crate::tui::screen::startup_options::LessonStatus;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::spans;
use crate::tui::widgets::theme::StyleRole;

const LESSONS_WIDTH: u16 = 41;
const QUESTIONS_WIDTH: u16 = 41;
const DETAILS_WIDTH_MIN: u16 = 36;
const DETAILS_WIDTH_MAX: u16 = 64;
/// The rows of the details on a screen that is too narrow for two columns.
const DETAILS_ROWS: u16 = 10;

/// The entries that the page highlights.
#[derive(Clone, Copy)]
struct Focus {
    /// The entry that the user has selected, in the list or among the exercises.
    selected: usize,
    /// The entry of the list whose details are shown. If an exercise is selected, this is its
    /// lesson.
    lesson: usize,
}

/// Draws the page. `selected` is the index of a lesson, another entry of the list, or an exercise.
pub(super) fn draw(
    entries: &[Entry<'_>],
    selected: usize,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let lesson = match entries[selected].page {
        Page::Exercises(lesson) => entries.iter().position(|entry| entry.lesson == Some(lesson)),
        _ => None,
    };
    let focus = Focus { selected, lesson: lesson.unwrap_or(selected) };

    if canvas.area.width < LESSONS_WIDTH + DETAILS_WIDTH_MIN {
        draw_stacked(entries, focus, canvas, drawn);
    } else {
        draw_side_by_side(entries, focus, canvas, drawn);
    }
}

fn draw_stacked(entries: &[Entry<'_>], focus: Focus, canvas: &mut Canvas<'_>, drawn: &mut Drawn) {
    let area = canvas.area;
    let has_question_column = false;
    let lessons = lesson_lines(entries, focus, has_question_column, area.height);
    let list_height_max = area.height.saturating_sub(DETAILS_ROWS.min(area.height / 2));
    let (list_area, below_list) = split_top(area, list_height_max.min(lessons.len() as u16));
    draw_lines(&lessons, focus.lesson, list_area, canvas, drawn);

    let details = detail_lines(entries, focus, has_question_column, area.width);
    let (_, details_area) = split_top(below_list, 1);
    draw_lines(&details, focus.selected, details_area, canvas, drawn);
}

fn draw_side_by_side(
    entries: &[Entry<'_>],
    focus: Focus,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let area = canvas.area;
    let has_question_column = area.width >= LESSONS_WIDTH + QUESTIONS_WIDTH + DETAILS_WIDTH_MIN;
    let list_width = LESSONS_WIDTH + if has_question_column { QUESTIONS_WIDTH } else { 0 };
    let lessons = lesson_lines(entries, focus, has_question_column, area.height);
    draw_lines(&lessons, focus.lesson, Rect { width: list_width, ..area }, canvas, drawn);

    let width = (area.width - list_width).min(DETAILS_WIDTH_MAX);
    let column = Rect { x: area.x + list_width, width, ..area };
    let details = detail_lines(entries, focus, has_question_column, width);

    // The details begin level with their lesson, or higher if they would not fit below that.
    // `draw_lines` has just recorded the screen row of each entry in `drawn`.
    let lesson_row = drawn.rows.iter().find(|(_, index)| *index == focus.lesson);
    let lesson_offset = lesson_row.map_or(0, |(row, _)| row.y - area.y);
    let offset_max = area.height.saturating_sub(details.len() as u16);
    let (_, details_area) = split_top(column, lesson_offset.min(offset_max));
    draw_lines(&details, focus.selected, details_area, canvas, drawn);
}

/// Lays out the list: the lessons, and around them other entries such as the exam.
fn lesson_lines(
    entries: &[Entry<'_>],
    focus: Focus,
    has_question_column: bool,
    height: u16,
) -> Vec<Line> {
    // A spaced list has a blank row before each lesson, and one after the last.
    let is_spaced = usize::from(height) > on_page(entries, Page::Course).count() + LESSON_COUNT;

    let mut lines = Vec::new();
    let mut follows_lesson = false;
    for (index, entry) in on_page(entries, Page::Course) {
        let is_lesson = entry.lesson.is_some();
        // A blank row separates the lessons from the other entries before and after them.
        let starts_group = is_lesson != follows_lesson;
        if starts_group || (is_lesson && is_spaced) {
            lines.push(Line::default());
        }
        follows_lesson = is_lesson;

        let has_details = index == focus.lesson;
        let name_style = if has_details { StyleRole::Title } else { StyleRole::Text };
        let mut line = entry_line(index, entry, index == focus.selected, name_style);
        if has_question_column && let Some(subtitle) = subtitle(entry) {
            let style = if has_details { StyleRole::Text } else { StyleRole::Muted };
            let gap = usize::from(LESSONS_WIDTH).saturating_sub(spans::width(&line.spans));
            line.spans.push((style, " ".repeat(gap) + subtitle));
        }
        lines.push(line);
    }
    lines
}

/// Lays out what a lesson is about, and its exercises.
fn detail_lines(
    entries: &[Entry<'_>],
    focus: Focus,
    has_question_column: bool,
    width: u16,
) -> Vec<Line> {
    let entry = &entries[focus.lesson];
    let description = if has_question_column {
        description_without_subtitle(entry)
    } else {
        entry.description.clone()
    };
    let mut lines = paragraph(StyleRole::Text, &description, width);

    let has_result = matches!(entry.status, Some(LessonStatus::Done | LessonStatus::Failed));
    if entry.lesson_name() == Some(EXAM) && has_result {
        lines.extend(paragraph(StyleRole::Muted, "Keeps your score, and what you missed.", width));
    }
    if let Some(lesson) = entry.lesson {
        lines.extend(exercise_lines(entries, Page::Exercises(lesson), focus.selected, width));
    }

    let is_exercise_selected = focus.selected != focus.lesson;
    if is_exercise_selected {
        lines.push(Line::default());
        lines.extend(paragraph(StyleRole::Muted, &entries[focus.selected].description, width));
    }
    lines
}

fn exercise_lines(entries: &[Entry<'_>], page: Page, selected: usize, width: u16) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut last_heading = "";
    for (index, exercise) in on_page(entries, page) {
        let heading = if exercise.is_task() { "The lesson's task" } else { "Optional exercises" };
        if heading != last_heading {
            lines.push(Line::default());
            lines.extend(paragraph(StyleRole::Accent, heading, width));
            last_heading = heading;
        }
        lines.push(entry_line(index, exercise, index == selected, StyleRole::Text));
    }
    lines
}

/// Returns an entry's name, followed by a mark for the user's progress.
fn entry_line(index: usize, entry: &Entry<'_>, is_selected: bool, style: StyleRole) -> Line {
    let (mark_style, mark) = match entry.status {
        Some(LessonStatus::Done) => (StyleRole::Contained, "✓"),
        Some(LessonStatus::Failed) => (StyleRole::Failure, "✗"),
        Some(LessonStatus::Started) => (StyleRole::Accent, "●"),
        _ => (StyleRole::Text, ""),
    };
    let name = name_span(&entry.name, is_selected, style);
    Line::of_entry(index, vec![name, (mark_style, mark.to_owned())])
}

/// Wraps text with the same indent as the entries' names.
fn paragraph(style: StyleRole, text: &str, width: u16) -> Vec<Line> {
    let rows = wrapped(text, usize::from(width).saturating_sub(2).max(1));
    rows.into_iter().map(|row| Line::text(style, format!("  {row}"))).collect()
}

/// Returns what a wide screen shows beside the entry's name.
fn subtitle(entry: &Entry<'_>) -> Option<&'static str> {
    if entry.target == Target::ShortPath {
        return Some("Lesson 1, the nine classes, Facebook");
    }
    let (question, _) = question_and_minutes(entry)?;
    Some(question)
}

/// Returns the description for a wide screen, which already shows the subtitle beside the name.
fn description_without_subtitle(entry: &Entry<'_>) -> String {
    match question_and_minutes(entry) {
        Some((_, minutes)) => format!("{minutes} minutes"),
        None if entry.target == Target::ShortPath => SHORT_PATH_INSTRUCTION.to_owned(),
        None => entry.description.clone(),
    }
}

/// Returns the question and the length of the entry's lesson, if it is one of the course.
fn question_and_minutes(entry: &Entry<'_>) -> Option<(&'static str, u32)> {
    let (_, source) = LESSONS[entry.lesson?];
    lessons::heading(source)
}
