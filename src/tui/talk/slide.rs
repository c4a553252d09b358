//! Draws a slide of a talk.
//!
//! ```text
//! talk's title                          3 of 12
//! HEADLINE    one sentence (the caption)          the heading
//!
//!             picture of the run
//!
//! question for the audience                       the poll
//!  A  answer    B  answer
//! key hints
//! ```
//!
//! The *headline* is a word or two, such as "Fault". The `Presenter` holds the talk and the current
//! position in it (`stop`): a slide, and whether that slide is at its start or its end.
//!
//! Words of the sentence or the question can *point* at an item of the picture, such as a node, and
//! then share its colour. Drawing the picture decides the colours, so it is drawn before the text.
//! It returns a `FigureReport`: the colours, the picture's size, and what did not fit.

use faultlab_course::lessons::course::format::View;
use faultlab_course::lessons::course::markup::Phrase;
use faultlab_course::talks::Answer;
use faultlab_course::talks::audience_votes::answer_letter;
use faultlab_course::talks::cast::{ChainStage, RenderedCast};
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use unicode_width::UnicodeWidthStr;

use super::presenter::{Presenter, TalkMode};
use crate::tui::cast::{FAULT_STYLE, motion};
use crate::tui::course::figure::{self, Figure, FigureReport};
use crate::tui::screen::Context;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_bottom, split_top, wrapped};
use crate::tui::widgets::spans::{self, Spans, draw_rows, reflow};
use crate::tui::widgets::theme::StyleRole;

/// The largest size of a slide. A larger screen centres it.
const PAGE_WIDTH_MAX: u16 = 140;
const PAGE_HEIGHT_MAX: u16 = 44;
/// The headline is in block letters only if that leaves the sentence this many columns.
const SENTENCE_COLUMNS_MIN: u16 = 34;
/// The columns between the headline and the sentence.
const GAP: u16 = 4;
/// The height below the title from which the block letters are tall.
const TALL_LETTERS_FROM: u16 = 27;
/// The height from which a slide without a poll has a blank row below its picture.
const BOTTOM_MARGIN_FROM: u16 = 30;
/// The rows that a slide reserves for the next slide's poll, so that the picture does not move when
/// the question appears.
const POLL_ROWS: u16 = 3;

/// Returns the slide that is on the screen, if there is one.
pub(crate) fn shown<'a>(context: &Context<'a>) -> Option<(&'a Presenter, &'a RenderedCast)> {
    let presenter = context.screen.downcast::<Presenter>()?;
    let is_title_slide = presenter.stop.is_title();
    if is_title_slide || presenter.mode != TalkMode::Slide {
        return None;
    }
    Some((presenter, presenter.cast.as_ref()?))
}

/// Draws the slide. Returns the picture's report, extended to the whole slide, which a rehearsal of
/// the talk uses to warn the author of anything that does not fit.
pub(crate) fn draw(
    context: &Context<'_>,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> FigureReport {
    let Some((presenter, slide)) = shown(context) else { return FigureReport::default() };
    let Some(lab) = context.lab() else { return FigureReport::default() };

    let page = page_area(area);
    let mut canvas = Canvas { buf, theme: context.theme, area: page };
    draw_title(presenter, &mut canvas);
    // A toast, which is a message to the presenter, takes the place of the key hints.
    if context.toast.is_none() {
        presenter.footer(context, lab).draw(context, page, canvas.buf, drawn);
    }

    let (above_footer, _) = split_bottom(page, 1);
    let (_, body) = split_top(above_footer, 1);
    let heading = Heading::new(slide, context.theme.ascii, body);
    let (_, below_heading) = split_top(body, heading.area.height + 1);
    let (picture, bottom) = split_bottom(below_heading, bottom_height(presenter, slide, page));

    let mut picture_canvas = Canvas { buf: canvas.buf, theme: context.theme, area: picture };
    let is_at_top = false;
    let report = draw_picture(context, presenter, slide, is_at_top, &mut picture_canvas);

    // The picture highlights the items of only one text: the question if that points at any, and
    // otherwise the sentence. Give the items' colours to that text, and leave the other plain.
    let pointer_styles = report.pointer_colours.as_slice();
    let is_question_pointing = pointing_question(presenter, slide).is_some();
    let sentence_styles = if is_question_pointing { &[] } else { pointer_styles };
    let question_styles = if is_question_pointing { pointer_styles } else { &[] };
    heading.draw(presenter, sentence_styles, &mut canvas);

    let rows = bottom_rows(presenter, slide, question_styles, page.width);
    let (_, below_gap) = split_top(bottom, 1);
    draw_rows(&rows, below_gap, &mut canvas);
    if let Some(toast) = context.toast {
        draw_toast(toast, page, &mut canvas);
    }

    let is_text_cut = rows.iter().any(|row| trimmed_width(row) > page.width.into());
    let overflows = report.overflows || is_text_cut;

    // A rehearsal checks the text that is drawn in the reported area. Report all the rows between
    // the title and the poll, so that it reads the heading as well as the picture.
    let below_title = page.y + 1;
    let heading_and_picture =
        Rect { y: below_title, height: picture.bottom() - below_title, ..page };
    FigureReport { picture: heading_and_picture, overflows, ..report }
}

/// Centres the page on the screen, with a margin of at least one column on each side.
fn page_area(screen: Rect) -> Rect {
    let horizontal = (screen.width.saturating_sub(PAGE_WIDTH_MAX) / 2).max(1);
    let vertical = screen.height.saturating_sub(PAGE_HEIGHT_MAX) / 2;
    screen.inner(Margin::new(horizontal, vertical))
}

/// Returns the width of a row without the spaces at the end of each span.
fn trimmed_width(row: &Spans) -> usize {
    row.iter().map(|(_, text)| text.trim_end().width()).sum()
}

/// Draws the talk's title and the slide's number in the first row.
fn draw_title(presenter: &Presenter, canvas: &mut Canvas<'_>) {
    let page = canvas.area;
    let counter = format!("{} of {}", presenter.stop.slide + 1, presenter.talk.slides.len());
    let counter_x = page.right().saturating_sub(counter.len() as u16);

    let mut row = Rect { width: counter_x.saturating_sub(page.x + 2), height: 1, ..page };
    if let Some(slide) = &presenter.cast
        && let Some(run_title) = &slide.new_run
    {
        let used = draw_new_run(run_title, row, canvas);
        row.width = row.width.saturating_sub(used);
    }
    canvas.line(row, &[(StyleRole::Muted, presenter.talk.title.clone())]);
    canvas.put(counter_x, page.y, &counter, StyleRole::Muted);
}

/// Announces a new run at the right of a row, with its title if that fits. Returns the columns
/// used, including a gap of two before the announcement.
fn draw_new_run(title: &str, row: Rect, canvas: &mut Canvas<'_>) -> u16 {
    let mut label = vec![(StyleRole::Selection, " NEW RUN ".to_owned())];
    let title_fits = spans::width(&label) + 1 + title.width() <= usize::from(row.width / 2);
    if !title.is_empty() && title_fits {
        label.push((StyleRole::Text, format!(" {title}")));
    }

    let width = (spans::width(&label) as u16).min(row.width);
    canvas.line(Rect { x: row.right() - width, width, ..row }, &label);
    width + 2
}

/// Draws a message to the presenter over the last rows of the page.
fn draw_toast(toast: &str, page: Rect, canvas: &mut Canvas<'_>) {
    let width = usize::from(page.width);
    let lines = wrapped(toast, width);
    for (line, y) in lines.iter().rev().zip((page.y..page.bottom()).rev()) {
        canvas.put(page.x, y, &format!("{line:width$}"), StyleRole::Accent);
    }
}

/// The headline, and the sentence beside it.
struct Heading<'a> {
    slide: &'a RenderedCast,
    /// The headline: several rows of block letters, or one of plain text.
    headline_rows: Vec<String>,
    /// The columns to the left of the sentence.
    sentence_indent: u16,
    area: Rect,
}

impl<'a> Heading<'a> {
    /// Lays out the heading at the top of `body`.
    fn new(slide: &'a RenderedCast, is_ascii: bool, body: Rect) -> Heading<'a> {
        let headline = &slide.headline;
        let has_block_letters =
            !is_ascii && headline.chars().all(|c| c.is_ascii_alphanumeric() || c == ' ');
        let largest = if body.height >= TALL_LETTERS_FROM { Size::Tall } else { Size::Small };
        // Use the largest block letters that leave room for the sentence, or else plain text.
        let size = [largest, Size::Small].into_iter().find(|size| {
            has_block_letters
                && big_text::width(headline, *size) + GAP + SENTENCE_COLUMNS_MIN <= body.width
        });
        let headline_rows = match size {
            Some(size) => big_text::big(headline, size),
            None => vec![headline.clone()],
        };

        // The sentence keeps at least a third of the width, however long the headline is.
        let sentence_indent = if headline.is_empty() {
            0
        } else {
            (headline_rows[0].width() as u16 + GAP).min(body.width / 3 * 2)
        };
        let sentence_rows = bold_rows(&slide.caption, &[], body.width - sentence_indent);
        let (area, _) = split_top(body, largest.rows().max(sentence_rows.len() as u16));
        Heading { slide, headline_rows, sentence_indent, area }
    }

    /// `pointer_styles` are the colours of the items that the sentence points at. The headline
    /// takes the first, so that it shares a colour with the sentence and the picture.
    fn draw(&self, presenter: &Presenter, pointer_styles: &[StyleRole], canvas: &mut Canvas<'_>) {
        // Hide the headline while the animation plays, because it names what has yet to happen. If
        // the slide has a question, hide the sentence too, because it gives away the answer.
        if !is_moving(presenter, self.slide) {
            self.draw_headline(pointer_styles, canvas);
            self.draw_sentence(pointer_styles, canvas);
        } else if self.slide.question.is_none() {
            self.draw_sentence(&[], canvas);
        }
    }

    fn draw_headline(&self, pointer_styles: &[StyleRole], canvas: &mut Canvas<'_>) {
        let stage_style = self.slide.stage.map(|stage| match stage {
            ChainStage::Fault => FAULT_STYLE,
            ChainStage::Failure => StyleRole::Failure,
        });
        let style = pointer_styles.first().copied().or(stage_style).unwrap_or(StyleRole::Accent);
        let rows: Vec<Spans> =
            self.headline_rows.iter().map(|row| vec![(style, row.clone())]).collect();
        draw_rows(&rows, self.centred(rows.len()), canvas);
    }

    fn draw_sentence(&self, pointer_styles: &[StyleRole], canvas: &mut Canvas<'_>) {
        let x = self.area.x + self.sentence_indent;
        let width = self.area.width - self.sentence_indent;
        let rows = bold_rows(&self.slide.caption, pointer_styles, width);
        draw_rows(&rows, Rect { x, width, ..self.centred(rows.len()) }, canvas);
    }

    /// Returns the area at whose top `row_count` rows are centred vertically in the heading.
    fn centred(&self, row_count: usize) -> Rect {
        let margin = self.area.height.saturating_sub(row_count as u16).div_ceil(2);
        let (_, below_margin) = split_top(self.area, margin);
        below_margin
    }
}

/// Returns whether the slide's animation is still playing.
fn is_moving(presenter: &Presenter, slide: &RenderedCast) -> bool {
    presenter.played_us.is_some_and(|played_us| played_us < motion::end_us(&slide.frames))
}

/// Wraps a phrase in bold, except for the words that have a pointer's colour.
fn bold_rows(phrase: &Phrase, pointer_styles: &[StyleRole], width: u16) -> Vec<Spans> {
    let mut rows = figure::rows(&phrase.pieces, Vec::new(), pointer_styles, width);
    for (style, _) in rows.iter_mut().flatten() {
        if *style == StyleRole::Text {
            *style = StyleRole::Title;
        }
    }
    rows
}

/// Draws the current frame of the slide's animation. The picture is centred vertically if it has
/// rows to spare, unless `is_at_top`.
///
/// The layout is chosen by first drawing the *final* picture, at which the animation ends, off
/// screen. All frames thereby get the same spacing and position.
pub(crate) fn draw_picture(
    context: &Context<'_>,
    presenter: &Presenter,
    slide: &RenderedCast,
    is_at_top: bool,
    canvas: &mut Canvas<'_>,
) -> FigureReport {
    let area = canvas.area;
    let mut final_figure = Figure {
        frames: &slide.frames,
        cast: &slide.cast,
        dashboard: None,
        played_us: None, // the animation is over
        pointing: pointing_question(presenter, slide).unwrap_or(&slide.caption),
        is_roomy: true, // blank rows separate the picture's parts
        is_centred: true,
    };

    // Give up the blank rows if the picture does not fit with them.
    let mut final_report = draw_off_screen(&final_figure, context, canvas);
    let blank_rows_fit = !final_report.overflows && final_report.height <= area.height;
    if !blank_rows_fit {
        final_figure.is_roomy = false;
        final_report = draw_off_screen(&final_figure, context, canvas);
    }

    // A sequence diagram stays at the top, because each new message is added beneath the last.
    let grows_downwards = matches!(slide.picture().view, View::Sequence | View::SequenceAndTable);
    if blank_rows_fit && !grows_downwards && !is_at_top {
        let top_margin = (area.height - final_report.height) / 2;
        let (_, below_margin) = split_top(area, top_margin);
        canvas.area = below_margin;
    }

    let current_figure = Figure { played_us: presenter.played_us, ..final_figure };
    let current_report = current_figure.draw(context, canvas);

    // A figure reports no pointer colours while it is animated, but the headline may need its
    // colour by then: it is already shown while a request crosses a map of services. So report the
    // colours of the final picture.
    FigureReport { pointer_colours: final_report.pointer_colours, ..current_report }
}

/// Draws a figure into a scratch buffer of the canvas's size, to measure it.
fn draw_off_screen(
    figure: &Figure<'_>,
    context: &Context<'_>,
    canvas: &Canvas<'_>,
) -> FigureReport {
    let mut buf = Buffer::empty(canvas.area);
    figure.draw(context, &mut Canvas { buf: &mut buf, theme: canvas.theme, area: canvas.area })
}

/// Returns the question while it is open, if it points at the picture in place of the sentence.
fn pointing_question<'a>(presenter: &Presenter, slide: &'a RenderedCast) -> Option<&'a Phrase> {
    let question = slide.question.as_ref()?;
    let is_open = presenter.stop.is_slide_start();
    (is_open && !question.pointers.is_empty()).then_some(question)
}

/// Returns the number of rows to reserve below the picture.
fn bottom_height(presenter: &Presenter, slide: &RenderedCast, page: Rect) -> u16 {
    let text_rows = bottom_rows(presenter, slide, &[], page.width).len() as u16;
    let is_poll_next = slide.stays_for_question;
    if text_rows == 0 && !is_poll_next {
        return u16::from(page.height >= BOTTOM_MARGIN_FROM);
    }
    // The text has a blank row above it and one below.
    1 + (text_rows + 1).max(POLL_ROWS)
}

/// Lays out the text below the picture: the poll, and then the homework.
fn bottom_rows(
    presenter: &Presenter,
    slide: &RenderedCast,
    pointer_styles: &[StyleRole],
    width: u16,
) -> Vec<Spans> {
    let mut rows = poll_rows(presenter, slide, pointer_styles, width);
    rows.extend(homework_rows(presenter, width));
    rows
}

/// Lays out the question and its answers, side by side if they fit.
fn poll_rows(
    presenter: &Presenter,
    slide: &RenderedCast,
    pointer_styles: &[StyleRole],
    width: u16,
) -> Vec<Spans> {
    let step = &presenter.talk.slides[presenter.stop.slide];
    let Some(question) = &slide.question else { return Vec::new() };
    let Some(poll) = &step.poll else { return Vec::new() };

    let is_at_end_of_step = presenter.stop.is_slide_end();
    let is_revealed = is_at_end_of_step && !is_moving(presenter, slide);
    let answers: Vec<Spans> = poll
        .answers
        .iter()
        .enumerate()
        .map(|(index, answer)| answer_spans(presenter, index, answer, is_revealed))
        .collect();

    let mut rows = bold_rows(question, pointer_styles, width);
    let side_by_side = answers.join(&(StyleRole::Text, "  ".to_owned()));
    if spans::width(&side_by_side) <= width.into() {
        rows.push(side_by_side);
    } else {
        rows.extend(answers);
    }
    rows
}

/// Formats an answer with its letter. Until the right answer is revealed, spaces take the place of
/// its mark and of the votes.
fn answer_spans(presenter: &Presenter, index: usize, answer: &Answer, is_revealed: bool) -> Spans {
    // Each wrong answer names the misconception behind it.
    let is_right = answer.misconception().is_none();
    let (letter_style, text_style, mark) = if !is_revealed {
        (StyleRole::Selection, StyleRole::Text, "  ")
    } else if is_right {
        (StyleRole::Selection, StyleRole::Leader, " ✓")
    } else {
        (StyleRole::Muted, StyleRole::Muted, "  ")
    };

    let mut percentages = match presenter.votes() {
        Some(votes) => format!(" {}", votes.format_percentages(index)),
        None => String::new(),
    };
    if !is_revealed {
        percentages = " ".repeat(percentages.width());
    }
    vec![
        (letter_style, format!(" {} ", answer_letter(index))),
        (text_style, format!(" {}{mark}{percentages}", answer.text())),
    ]
}

/// Lays out the homework, if this is the last slide of a talk that has one.
fn homework_rows(presenter: &Presenter, width: u16) -> Vec<Spans> {
    let Some(homework) = &presenter.talk.homework else { return Vec::new() };
    if presenter.talk.after(presenter.stop).is_some() {
        return Vec::new();
    }

    let spans = [
        (StyleRole::Accent, "Homework: ".to_owned()),
        (StyleRole::Text, format!("{} Start with ", homework.task)),
        (StyleRole::Title, presenter.homework_command()),
    ];
    reflow(&spans, 0, width)
}
