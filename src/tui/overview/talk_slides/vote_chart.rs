//! The audience's votes as a bar chart that can be read from the back of a hall.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::Row;
use super::caption::{Card, PREFIX_WIDTH, draw_row};
use crate::english;
use crate::talks::Votes;
use crate::talks::audience_votes::{answer_letter, scaled_share, total};
use crate::tui::overview::RowAllocator;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::big_text::Size;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;
use crate::tui::widgets::{big_text, spans};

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
    let least = u16::from(tally.get(answer).is_some_and(|count| *count > 0));
    let filled = scaled_share(tally, answer, width).max(least).min(width);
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
    for row in
        spans::paragraph(StyleRole::Title, &card.says, width.into()).iter().chain([&legend(votes)])
    {
        draw_row(row, options, rows.top(1), buf);
    }
    let answers = 0..card.answers.len();
    let titles: Vec<Vec<Row>> =
        answers.map(|answer| answer_rows(card, votes, answer, width)).collect();
    let text: usize = titles.iter().map(Vec::len).sum();
    let each = rows.remaining.height.saturating_sub(text as u16) / titles.len().max(1) as u16;
    let fits = |size: &Size| {
        size.rows() <= each && margins(*size).iter().sum::<u16>() + BAR_WIDTH_MIN <= width
    };
    let size = [Size::Huge, Size::Tall, Size::Small].into_iter().find(fits);
    let height = size.map_or(each.clamp(1, 2), Size::rows);
    for (answer, (title, line)) in titles.iter().zip(&card.answers).enumerate() {
        rows.top(u16::from(each > height));
        for row in title {
            draw_row(row, options, rows.top(1), buf);
        }
        let style = if line.right == Some(false) { StyleRole::Muted } else { StyleRole::Accent };
        let mut canvas = Canvas { buf, theme: options.theme, area: rows.top(height) };
        // Do not use block letters with an ASCII theme, because they need Unicode half-block
        // characters.
        draw_bars(votes, answer, size.filter(|_| !options.theme.ascii), style, &mut canvas);
    }
}

/// Returns the chart's legend: the number of votes, and which bars are from before and after the
/// discussion.
fn legend(votes: &Votes) -> Row {
    let [first, latest] =
        [&votes.first[..], votes.latest()].map(|t| english::count(total(t), "vote"));
    if !votes.are_both_in() {
        return vec![(StyleRole::Muted, latest)];
    }
    vec![
        (
            StyleRole::Muted,
            format!("{FIRST_VOTE_GLYPH}{FIRST_VOTE_GLYPH} before discussion: {first}   "),
        ),
        (
            StyleRole::Accent,
            format!("{LATEST_VOTE_GLYPH}{LATEST_VOTE_GLYPH} after discussion: {latest}"),
        ),
    ]
}

/// Lays out an answer's text, followed by its vote percentages and counts.
fn answer_rows(card: &Card, votes: &Votes, answer: usize, width: u16) -> Vec<Row> {
    let line = &card.answers[answer];
    let (_, mut margin) = line.prefix(answer);
    let counts = votes.of(answer).unwrap_or_default();
    let text = format!("{}: {} ({counts})", line.text, votes.format_percentages(answer));
    let mut rows =
        spans::paragraph(StyleRole::Title, &text, usize::from(width).saturating_sub(PREFIX_WIDTH));
    for row in &mut rows {
        row.insert(0, (StyleRole::Title, std::mem::replace(&mut margin, " ".repeat(PREFIX_WIDTH))));
    }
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
    let area: Rect = canvas.area;
    let [left, right] = size.map_or([PREFIX_WIDTH as u16, 0], margins);
    let width = area.width.saturating_sub(left + right);
    for (row, y) in (area.y..area.bottom()).enumerate() {
        if row == 0 && area.height > 1 && votes.are_both_in() {
            canvas.put(
                area.x + left,
                y,
                &bar(FIRST_VOTE_GLYPH, &votes.first, answer, width),
                StyleRole::Muted,
            );
        } else {
            canvas.put(
                area.x + left,
                y,
                &bar(LATEST_VOTE_GLYPH, votes.latest(), answer, width),
                style,
            );
        }
    }
    let Some(size) = size else { return };
    let percent = format!("{}%", scaled_share(votes.latest(), answer, 100));
    let at = area.right() - big_text::width(&percent, size);
    for (x, word) in [(area.x, answer_letter(answer).to_string()), (at, percent)] {
        for (y, row) in (area.y..).zip(big_text::big(&word, size)) {
            canvas.put(x, y, &row, style);
        }
    }
}
