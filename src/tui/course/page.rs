//! Lays out one *beat* of a lesson: a page with a statement, a question or a task.
//!
//! ```text
//! header
//! puzzle         on the lesson's first beat only
//! introduction
//! picture
//! question
//! choices
//! reply          the lesson's response to a choice
//! footer
//! ```
//!
//! The beats of one *step* share a picture. To keep it in place, the page reserves the most rows
//! that any of those beats needs above and beneath it, and the picture may use the rest.
//!
//! A short page has no room for both the question and the reply. Once answered, its question moves
//! up to the end of the introduction.

use faultlab_course::lessons::course::format::{Beat, Place};
use faultlab_course::lessons::course::markup::{BeatText, Phrase, Piece};
use faultlab_course::lessons::course::picture::Picture;
use faultlab_lessons::{COURSE, LESSONS};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::figure::{Figure, FigureReport, rows};
use super::{LessonScreen, choices};
use crate::tui::page::{self, draw_last_rows, notice_rows};
use crate::tui::screen::Context;
use crate::tui::screen::footer::Footer;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::{self, Spans, draw_rows};
use crate::tui::widgets::theme::StyleRole;

/// The height from which an answered question stays beneath the picture.
const TALL_PAGE_ROWS_MIN: u16 = 34;
/// From this height of a picture, tables and charts have blank rows.
const ROOMY_PICTURE_ROWS_MIN: u16 = 20;
/// The fewest rows that are reserved for the text above the picture.
const INTRO_ROWS_MIN: u16 = 2;
const HEADER_ROWS: u16 = 1;
const BLANK_ROWS_ABOVE_PICTURE: u16 = 1;
const BLANK_ROWS_BENEATH_PICTURE: u16 = 1;
/// The most rows that `Layout::gap` leaves between the choices and the reply.
const REPLY_GAP_MAX: u16 = 1;

pub(super) fn title(screen: &LessonScreen) -> String {
    let index = LESSONS[..COURSE].iter().position(|(name, _)| *name == screen.name);
    let number = index.map_or_default(|index| format!("{}  ", index + 1));
    let suffix = if screen.is_in_retry() { ": retry" } else { "" };
    format!("{number}{}{suffix}", screen.player.lesson.title)
}

/// Returns the most urgent message for the footer, if there is any.
fn notice(screen: &LessonScreen, context: &Context<'_>) -> Option<String> {
    if let Some(toast) = context.toast {
        return Some(toast.to_owned());
    }
    if let Some(error) = &screen.file_error {
        return Some(format!("The file has an error, so this is its last valid version. {error}"));
    }
    let problem = screen.player.turn().problem.as_ref()?;
    Some(format!("This lesson has a mistake here: {}.", problem.message))
}

/// Draws the key hints in the last row, and a notice or a blank row above them. Returns the area
/// that is left above both.
pub(super) fn draw_footer(
    screen: &LessonScreen,
    context: &Context<'_>,
    page: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) -> Rect {
    let above_keys = Footer::of(context).draw(context, page, canvas.buf, drawn);
    let mut rows = notice_rows(notice(screen, context).as_deref(), page.width);
    if rows.is_empty() {
        rows.push(Spans::new());
    }
    draw_last_rows(&rows, above_keys, canvas)
}

/// Marks every piece as a term, because `rows` draws terms in the bold style of a title.
fn styled_as_terms(pieces: &[Piece]) -> Vec<Piece> {
    pieces.iter().map(|piece| Piece { is_term: true, ..piece.clone() }).collect()
}

/// The numbers of rows for text above the picture and beneath it.
struct TextRows {
    above: u16,
    beneath: u16,
}

/// Wraps the texts of a lesson for one page.
struct Layout<'a> {
    screen: &'a LessonScreen,
    page: Rect,
}

impl Layout<'_> {
    fn width(&self) -> u16 {
        page::text_width(self.page)
    }

    /// Returns the blank rows after the header, the question and the choices: one or none.
    fn gap(&self) -> u16 {
        page::gap(self.page)
    }

    /// Returns whether the page gets the tall layout, in which an answered question stays beneath
    /// the picture. A retry always does.
    fn is_tall(&self) -> bool {
        self.page.height >= TALL_PAGE_ROWS_MIN || self.screen.is_in_retry()
    }

    /// Wraps the puzzle, which the lesson opens with.
    fn puzzle(&self) -> Vec<Spans> {
        let lesson = &self.screen.player.lesson;
        let puzzle = lesson.puzzle.as_ref().or(lesson.question.as_ref());
        // Prefix a label, so that the learner does not take the puzzle for the picture's caption.
        let text = puzzle.map_or_default(|puzzle| format!("Puzzle: {puzzle}"));
        let mut rows = spans::paragraph(StyleRole::Accent, &text, self.width().into());
        if self.is_tall() && !rows.is_empty() {
            rows.push(Spans::new());
        }
        rows
    }

    /// Wraps an introduction. Words that point at an item in the picture get that item's colour
    /// from `colours`, which may be empty if the text is only measured.
    fn intro(&self, pieces: &[Piece], colours: &[StyleRole]) -> Vec<Spans> {
        rows(pieces, Vec::new(), colours, self.width())
    }

    fn question(&self, pieces: &[Piece], colours: &[StyleRole]) -> Vec<Spans> {
        rows(&styled_as_terms(pieces), Vec::new(), colours, self.width())
    }

    /// Wraps an introduction and its question as one paragraph.
    fn intro_with_question(&self, text: &BeatText) -> Vec<Spans> {
        rows(
            &[text.intro(), &styled_as_terms(text.question())].concat(),
            Vec::new(),
            &[],
            self.width(),
        )
    }

    fn reply(&self, reply: &Phrase, is_right: bool, colours: &[StyleRole]) -> Vec<Spans> {
        let (style, mark) =
            if is_right { (StyleRole::Title, "✓ ") } else { (StyleRole::Failure, "✗ ") };
        rows(&reply.pieces, vec![(style, mark.to_owned())], colours, self.width())
    }

    /// Returns the rows of a beat's longest reply, or `None` if it has no choices.
    fn longest_reply(&self, beat: &Beat, picture: &Picture) -> Option<u16> {
        // Both marks have the same width.
        let is_right = true;
        let replies = beat.choices().into_iter().map(|choice| Phrase::of(choice.reply, picture));
        replies.map(|reply| self.reply(&reply, is_right, &[]).len() as u16).max()
    }

    /// Returns the rows that a beat needs, whatever is chosen.
    fn beat_rows(&self, beat: &Beat, place: Place) -> TextRows {
        // A text quotes values from a picture. All texts are measured with the latest values,
        // although `draw` fills in the introduction and the question from before any choice.
        let latest_picture = self.screen.player.turn().picture();
        let [intro, question] = beat.texts().map(|text| Phrase::of(text, latest_picture));
        let puzzle_rows = if place == Place::FIRST { self.puzzle().len() } else { 0 };
        let intro_rows = (puzzle_rows + self.intro(&intro.pieces, &[]).len()) as u16;
        let Some(reply_rows) = self.longest_reply(beat, latest_picture) else {
            return TextRows { above: intro_rows, beneath: 0 };
        };

        let question_rows = self.question(&question.pieces, &[]).len() as u16;
        let choice_rows = choices::height(beat, self.page.width);
        if self.is_tall() {
            let beneath = BLANK_ROWS_BENEATH_PICTURE
                + question_rows
                + self.gap()
                + choice_rows
                + REPLY_GAP_MAX
                + reply_rows;
            return TextRows { above: intro_rows, beneath };
        }

        let answered = self.intro_with_question(&BeatText::of(beat, latest_picture));
        // The answered question may use the blank row above the picture, so that the picture does
        // not lose a row.
        let answered_rows =
            (puzzle_rows + answered.len()).saturating_sub(BLANK_ROWS_ABOVE_PICTURE.into()) as u16;
        // The choices have either the question above them or the reply beneath them.
        let question_or_reply_rows = question_rows.max(reply_rows);
        TextRows {
            above: intro_rows.max(question_rows).max(answered_rows),
            beneath: BLANK_ROWS_BENEATH_PICTURE + choice_rows + self.gap() + question_or_reply_rows,
        }
    }

    /// Returns the rows that any beat of the step needs, so that the picture stays where it is.
    fn reserved_rows(&self) -> TextRows {
        let player = &self.screen.player;
        let mut reserved = TextRows { above: INTRO_ROWS_MIN, beneath: 0 };
        for (index, beat) in player.step().beats.iter().enumerate() {
            let needed = self.beat_rows(beat, Place { beat: index, ..player.turn().place });
            reserved.above = reserved.above.max(needed.above);
            reserved.beneath = reserved.beneath.max(needed.beneath);
        }
        reserved
    }

    /// Draws the puzzle and the introduction in `above`, and the question in `beneath` unless it
    /// has moved up. Returns what is left of `beneath`.
    fn draw_text(
        &self,
        text: &BeatText,
        colours: &[StyleRole],
        mut above: Rect,
        beneath: Rect,
        canvas: &mut Canvas<'_>,
    ) -> Rect {
        let turn = self.screen.player.turn();
        if turn.place == Place::FIRST {
            above = draw_rows(&self.puzzle(), above, canvas);
        }

        let is_answered = !turn.chosen.is_empty();
        if is_answered && !self.is_tall() {
            draw_rows(&self.intro_with_question(text), above, canvas);
            return beneath;
        }

        // After an answer, the picture highlights what the reply points at, so `colours` no longer
        // applies to these texts.
        let colours = if is_answered { &[] } else { colours };
        draw_rows(&self.intro(text.intro(), colours), above, canvas);
        let below_question = draw_rows(&self.question(text.question(), colours), beneath, canvas);
        let (_, below_gap) = split_top(below_question, self.gap());
        below_gap
    }
}

/// Draws the step's picture in the canvas's area, and highlights the items that `pointing` names.
fn draw_picture(
    screen: &LessonScreen,
    pointing: &Phrase,
    context: &Context<'_>,
    canvas: &mut Canvas<'_>,
) -> FigureReport {
    let figure = Figure {
        frames: &screen.player.turn().frames,
        cast: &screen.player.step().cast,
        dashboard: screen.on_call_case.as_ref().map(|case| &case.dashboard),
        played_us: screen.played_us,
        pointing,
        is_roomy: canvas.area.height >= ROOMY_PICTURE_ROWS_MIN,
        is_centred: false,
    };
    figure.draw(context, canvas)
}

/// Draws the page. Returns the picture's layout and what it could not show, for the lesson checker.
pub(super) fn draw(
    screen: &LessonScreen,
    context: &Context<'_>,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> FigureReport {
    let player = &screen.player;
    let page = page::area(area);
    let layout = Layout { screen, page };
    let mut canvas = Canvas { buf, theme: context.theme, area: page };

    page::draw_header(&title(screen), screen.progress_dots(), page, &mut canvas);
    let (_, below_header) = split_top(page, HEADER_ROWS + layout.gap());
    let body = draw_footer(screen, context, below_header, &mut canvas, drawn);

    // The introduction and the question describe the picture as it was before any choice.
    let picture_before_choice = &player.turn().subject;
    let text = BeatText::of(player.beat(), picture_before_choice);
    let reply = player.reply();
    let reserved = layout.reserved_rows();
    let (intro_area, below_intro) = split_top(body, reserved.above + BLANK_ROWS_ABOVE_PICTURE);

    // The picture is drawn first, because it decides the colours of the words that point at it.
    let mut report = FigureReport::default();
    let mut picture_rows = 0;
    let has_picture = !player.step().cast.is_empty();
    if has_picture {
        let height = below_intro.height.saturating_sub(reserved.beneath);
        canvas.area = Rect { height, ..below_intro };
        let pointing = reply.as_ref().map_or(&text.phrase, |reply| &reply.phrase);
        report = draw_picture(screen, pointing, context, &mut canvas);
        picture_rows = report.height.min(canvas.area.height) + BLANK_ROWS_BENEATH_PICTURE;
    }
    canvas.area = body;

    let (_, below_picture) = split_top(below_intro, picture_rows);
    let choices_area =
        layout.draw_text(&text, &report.pointer_colours, intro_area, below_picture, &mut canvas);
    let choices = choices::current(screen, page.width);
    drawn.rows.extend(choices.places(choices_area));
    let below_choices = draw_rows(&choices.rows, choices_area, &mut canvas);

    // Show the reply only once the animation is over.
    if let Some(reply) = reply
        && !screen.is_animating()
    {
        let (_, reply_area) = split_top(below_choices, layout.gap());
        let rows = layout.reply(&reply.phrase, reply.is_right, &report.pointer_colours);
        draw_rows(&rows, reply_area, &mut canvas);
    }
    report
}
