//! The audience's votes as a bar chart that can be read from the back of a hall.
//!
//! The audience may vote twice, before and after discussing the question. Each answer then gets a
//! thin bar for the first vote, above a thick bar for the second:
//!
//! ```text
//! ✓ B  the answer, its percentages and its counts
//!      ━━━━━·························
//!      ████████████████████████······
//! ```

use faultlab_course::talks::Votes;
use faultlab_course::talks::audience_votes::{answer_letter, scaled_share, total};
use faultlab_support::english;
use ratatui::buffer::Buffer;

use super::Row;
use super::caption::{Card, PREFIX_WIDTH, add_prefix, draw_row};
use crate::tui::overview::RowAllocator;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::spans;
use crate::tui::widgets::theme::StyleRole;

/// Width of the small vote bar drawn beside an answer in a talk's caption.
const INLINE_BAR_WIDTH: u16 = 10;
/// Minimum width of a vote bar. The answer's label and percentage are drawn in block letters only
/// if they leave this much room for the bar.
const BAR_WIDTH_MIN: u16 = 40;
/// Glyph for the bar that shows the audience's first vote, taken before they discuss the question.
const FIRST_VOTE_GLYPH: &str = "━";
const LATEST_VOTE_GLYPH: &str = "█";

/// Formats an answer's votes for a caption: `████████·· 14% → 80%`.
pub(crate) fn inline_bar(votes: &Votes, answer: usize) -> String {
    format!(
        "{} {}",
        bar(LATEST_VOTE_GLYPH, votes.latest(), answer, INLINE_BAR_WIDTH),
        votes.format_percentages(answer)
    )
}

/// Returns a bar of `width` cells, filled in proportion to the share of votes for `answer`. An
/// answer with any votes gets at least one filled cell.
fn bar(glyph: &str, tally: &[u32], answer: usize, width: u16) -> String {
    let has_votes = tally.get(answer).is_some_and(|count| *count > 0);
    let share = scaled_share(tally, answer, width);
    let visible_share = if has_votes { share.max(1) } else { share };
    let filled = visible_share.min(width);
    glyph.repeat(filled.into()) + &"·".repeat((width - filled).into())
}

/// Draws the question and a bar for each answer, with the largest letters that fit.
pub(super) fn draw(
    card: &Card,
    votes: &Votes,
    options: &ViewOptions<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) {
    let width = rows.remaining.width;
    for row in spans::paragraph(StyleRole::Title, &card.statement, width.into()) {
        draw_row(&row, options, rows.top(1), buf);
    }
    draw_row(&legend(votes), options, rows.top(1), buf);

    // The answers share the rows that their labels leave.
    let labels: Vec<Vec<Row>> =
        (0..card.answers.len()).map(|answer| answer_label(card, votes, answer, width)).collect();
    let label_rows: usize = labels.iter().map(Vec::len).sum();
    let free_rows = rows.remaining.height.saturating_sub(label_rows as u16);
    let rows_per_answer = free_rows / labels.len().max(1) as u16;
    let size = largest_letters(width, rows_per_answer);
    // A bar is as high as the block letters beside it. Without them, it gets one row, or two if
    // there is room, so that both votes can be shown.
    let bar_height = size.map_or(rows_per_answer.clamp(1, 2), Size::rows);
    // Do not use block letters with an ASCII theme, because they need Unicode half-block
    // characters.
    let letter_size = if options.theme.ascii { None } else { size };

    for (answer, label) in labels.iter().enumerate() {
        // Separate the answers with a blank row if one is spare.
        if rows_per_answer > bar_height {
            rows.skip_top_row();
        }
        for row in label {
            draw_row(row, options, rows.top(1), buf);
        }
        let is_wrong = card.answers[answer].right == Some(false);
        let style = if is_wrong { StyleRole::Muted } else { StyleRole::Accent };
        let mut canvas = Canvas { buf, theme: options.theme, area: rows.top(bar_height) };
        draw_bars(votes, answer, letter_size, style, &mut canvas);
    }
}

/// Returns the largest block letters that fit beside a bar, if any do.
fn largest_letters(width: u16, height: u16) -> Option<Size> {
    [Size::Huge, Size::Tall, Size::Small].into_iter().find(|&size| {
        let [left, right] = margins(size);
        size.rows() <= height && left + BAR_WIDTH_MIN + right <= width
    })
}

/// Returns the chart's legend: the number of votes, and which bars are from before and after the
/// discussion.
fn legend(votes: &Votes) -> Row {
    let latest_count = english::count(total(votes.latest()), "vote");
    if !votes.are_both_in() {
        return vec![(StyleRole::Muted, latest_count)];
    }
    let first_count = english::count(total(&votes.first), "vote");
    let before = format!("{} before discussion: {first_count}   ", FIRST_VOTE_GLYPH.repeat(2));
    let after = format!("{} after discussion: {latest_count}", LATEST_VOTE_GLYPH.repeat(2));
    vec![(StyleRole::Muted, before), (StyleRole::Accent, after)]
}

/// Lays out an answer's text, followed by its vote percentages and counts.
fn answer_label(card: &Card, votes: &Votes, answer: usize, width: u16) -> Vec<Row> {
    let option = &card.answers[answer];
    let counts = votes.of(answer).unwrap_or_default();
    let text = format!("{}: {} ({counts})", option.text, votes.format_percentages(answer));
    let text_width = usize::from(width).saturating_sub(PREFIX_WIDTH);
    let mut rows = spans::paragraph(StyleRole::Title, &text, text_width);
    add_prefix(&mut rows, StyleRole::Title, &option.prefix(answer));
    rows
}

/// Returns the widths to reserve left and right of a vote bar, for the answer's letter and its
/// percentage in block letters.
fn margins(size: Size) -> [u16; 2] {
    ["A", "100%"].map(|widest| big_text::width(widest, size) + 1)
}

/// Draws an answer's vote bars. If `size` is given, also draws its letter on the left and its
/// latest percentage on the right, in block letters.
fn draw_bars(
    votes: &Votes,
    answer: usize,
    size: Option<Size>,
    style: StyleRole,
    canvas: &mut Canvas<'_>,
) {
    let area = canvas.area;
    let [left, right] = size.map_or([PREFIX_WIDTH as u16, 0], margins);
    let bar_x = area.x + left;
    let width = area.width.saturating_sub(left + right);

    // If the audience has voted twice, the top row shows the first vote.
    let mut latest_top = area.y;
    if area.height > 1 && votes.are_both_in() {
        let first_bar = bar(FIRST_VOTE_GLYPH, &votes.first, answer, width);
        canvas.put(bar_x, area.y, &first_bar, StyleRole::Muted);
        latest_top += 1;
    }
    let latest_bar = bar(LATEST_VOTE_GLYPH, votes.latest(), answer, width);
    for y in latest_top..area.bottom() {
        canvas.put(bar_x, y, &latest_bar, style);
    }

    let Some(size) = size else { return };
    let letter = answer_letter(answer).to_string();
    let percent = format!("{}%", scaled_share(votes.latest(), answer, 100));
    let percent_x = area.right() - big_text::width(&percent, size);
    for (x, text) in [(area.x, letter), (percent_x, percent)] {
        for (y, row) in (area.y..).zip(big_text::big(&text, size)) {
            canvas.put(x, y, &row, style);
        }
    }
}
