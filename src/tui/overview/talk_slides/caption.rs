//! The caption of a talk: a statement, or a question with its answers and, later, the results.

use faultlab_course::talks::audience_votes::answer_letter;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::Page;
use crate::tui::overview::RowAllocator;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::spans::{self, Spans};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// Maximum caption height, which leaves room for the diagram on a 30-row screen.
pub(crate) const ROWS_MAX: usize = 6;
/// Number of blank cells between an answer's text, its votes and its explanation.
const GAP: usize = 3;
/// Width of the prefix before an answer option, such as `✓ B  `.
pub(super) const PREFIX_WIDTH: usize = 5;

/// The caption for one slide of a talk: a statement, or a question with its answer options.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Card {
    /// Title of the simulation run on screen. Empty unless the talk has several runs.
    pub run: String,
    /// The main statement or question.
    pub statement: String,
    /// The answers that the audience votes on.
    pub answers: Vec<AnswerOption>,
    /// The full-screen slide to show instead of the run's overview during this step, if any.
    pub page: Option<Page>,
}

/// One answer option of a multiple-choice question in a talk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AnswerOption {
    /// The answer text.
    pub text: String,
    /// The audience's votes for this answer, as text. Empty while the votes are hidden to avoid
    /// biasing the audience.
    pub votes: String,
    /// Whether the answer is correct, or `None` until the result is revealed.
    pub right: Option<bool>,
    /// Why the answer is correct, or the misconception behind it. Empty until the result is
    /// revealed.
    pub reason: String,
}

impl AnswerOption {
    const fn style(&self) -> StyleRole {
        match self.right {
            Some(true) => StyleRole::Leader,
            Some(false) => StyleRole::Muted,
            None => StyleRole::Text,
        }
    }

    /// Returns the prefix, such as `✓ B  `, for the answer option at `index`.
    pub(super) fn prefix(&self, index: usize) -> String {
        let mark = match self.right {
            Some(true) => '✓',
            Some(false) => '╳',
            None => ' ',
        };
        format!("{mark} {}  ", answer_letter(index))
    }

    /// Lays out the answer's text, votes and explanation. Tries four layouts, from the most
    /// compact, and returns the first that fits.
    fn rows(&self, columns: &AnswerColumns) -> Vec<Spans> {
        let AnswerOption { text, votes, reason: explanation, .. } = self;
        let style = self.style();
        let width = columns.total;
        let padded_text = (style, padded(text, columns.text));
        let inline_explanation = (StyleRole::Muted, explanation.clone());

        // All three in columns. Each width includes a gap that the last column does not need, hence
        // the `+ GAP`.
        if columns.text + columns.votes + columns.explanation <= width + GAP {
            let padded_votes = (StyleRole::Title, padded(votes, columns.votes));
            return vec![vec![padded_text, padded_votes, inline_explanation]];
        }

        // The text and votes in columns, with the explanation below.
        let explanation_rows = spans::paragraph(StyleRole::Muted, explanation, width);
        let has_votes = columns.votes > 0;
        if has_votes && columns.text + columns.votes <= width + GAP {
            let mut rows = vec![vec![padded_text, (StyleRole::Title, votes.clone())]];
            rows.extend(explanation_rows);
            return rows;
        }

        // "text: explanation" in one row.
        let fits_one_row = text.width() + ": ".len() + explanation.width() <= width;
        if !has_votes && !explanation.is_empty() && fits_one_row {
            return vec![vec![(style, format!("{text}: ")), inline_explanation]];
        }

        // Each in rows of its own.
        let text_rows = spans::paragraph(style, text, width);
        let vote_rows = spans::paragraph(StyleRole::Title, votes, width);
        [text_rows, vote_rows, explanation_rows].concat()
    }
}

impl Card {
    /// Wraps the caption into rows of `width` columns.
    pub(crate) fn rows(&self, width: usize) -> Vec<Vec<(StyleRole, String)>> {
        let run = spans::paragraph(StyleRole::Accent, &self.run, width);
        let caption = spans::paragraph(StyleRole::Title, &self.statement, width);
        [run, caption, self.answer_rows(width)].concat()
    }

    /// Lays out the answer options as rows. Their votes and explanations are aligned in columns if
    /// the width allows.
    pub(super) fn answer_rows(&self, width: usize) -> Vec<Spans> {
        let columns = AnswerColumns {
            total: width.saturating_sub(PREFIX_WIDTH),
            text: self.column_width(|answer| &answer.text),
            votes: self.column_width(|answer| &answer.votes),
            explanation: self.column_width(|answer| &answer.reason),
        };
        let mut all_rows = Vec::new();
        for (index, answer) in self.answers.iter().enumerate() {
            let mut rows = answer.rows(&columns);
            add_prefix(&mut rows, answer.style(), &answer.prefix(index));
            all_rows.extend(rows.into_iter().map(without_trailing_padding));
        }
        all_rows
    }

    /// Returns the width of a column with one field of each answer, or 0 if all are empty.
    fn column_width(&self, field: fn(&AnswerOption) -> &str) -> usize {
        let widest = self.answers.iter().map(|answer| field(answer).width()).max().unwrap_or(0);
        if widest == 0 { 0 } else { widest + GAP }
    }
}

/// The widths that a question's answers would need as a table. Each includes the gap after it.
struct AnswerColumns {
    text: usize,
    votes: usize,
    explanation: usize,
    /// The width that is available for all three.
    total: usize,
}

fn padded(text: &str, width: usize) -> String {
    format!("{text}{}", " ".repeat(width - text.width()))
}

/// Puts an answer's prefix before its first row, and indents the other rows to match.
pub(super) fn add_prefix(rows: &mut [Spans], style: StyleRole, prefix: &str) {
    for (index, row) in rows.iter_mut().enumerate() {
        let margin = if index == 0 { prefix.to_owned() } else { " ".repeat(PREFIX_WIDTH) };
        row.insert(0, (style, margin));
    }
}

/// Strips trailing padding, which would otherwise count towards the row's width.
fn without_trailing_padding(mut row: Spans) -> Spans {
    row.retain(|(_, text)| !text.is_empty());
    if let Some((_, last)) = row.last_mut() {
        last.truncate(last.trim_end().len());
    }
    row
}

/// Draws a talk's caption at the top of the remaining rows.
pub(crate) fn draw(
    card: &Card,
    options: &ViewOptions<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) {
    for row in card.rows(usize::from(rows.remaining.width)) {
        draw_row(&row, options, rows.top(1), buf);
    }
}

/// Draws one row of a caption. A row that is too long is cut at a word boundary.
pub(super) fn draw_row(
    pieces: &[(StyleRole, String)],
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut row = Row::new(options.theme);
    for (style, text) in pieces {
        row.add(*style, text.clone());
    }
    row.draw(area, buf);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_aligned_in_columns() {
        let line = |text: &str, hands: &str, right, behind: &str| AnswerOption {
            text: text.to_owned(),
            votes: hands.to_owned(),
            right: Some(right),
            reason: behind.to_owned(),
        };
        let answers = vec![line("At once", "12 → 3", false, "why"), line("Later", "3", true, "")];
        let card =
            Card { statement: "When do they notice?".to_owned(), answers, ..Card::default() };
        let rows = card.rows(26).into_iter().map(|row| {
            row.into_iter().map(|(_, text)| text).collect::<String>().trim_end().to_owned()
        });
        let expected =
            ["When do they notice?", "╳ A  At once   12 → 3", "     why", "✓ B  Later     3"];
        assert_eq!(rows.collect::<Vec<_>>(), expected);
    }
}
