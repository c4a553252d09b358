//! The caption of a talk: a statement, or a question with its answers and, later, the results.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::Page;
#[doc(hidden)]
pub use crate::compat::types::tui_overview_slide_caption::*;
use crate::talks::audience_votes::answer_letter;
use crate::tui::overview::RowAllocator;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::spans;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// Maximum caption height, which leaves room for the diagram on a 30-row screen.
pub const ROWS_MAX: usize = 6;
/// Number of blank cells between an answer's text, its votes and its explanation.
const GAP: usize = 3;
/// Width of the prefix before an answer option, such as `✓ B  `.
pub(super) const PREFIX_WIDTH: usize = 5;

/// The caption for one step of a talk: a statement, or a question with its answer options.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Card {
    /// Title of the simulation run on screen. Empty unless the talk has several runs.
    pub run: String,
    /// The main statement or question.
    pub says: String,
    /// The answers that the audience votes on.
    pub answers: Vec<AnswerOption>,
    /// The full-screen slide to show instead of the run's overview during this step, if any.
    pub page: Option<Page>,
}

/// One answer option of a multiple-choice question in a talk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AnswerOption {
    /// The answer text.
    pub text: String,
    /// The audience's votes for this answer, as text. Empty while the votes are hidden to avoid
    /// biasing the audience.
    pub hands: String,
    /// Whether the answer is correct, or `None` until the result is revealed.
    pub right: Option<bool>,
    /// Why the answer is correct, or the misconception behind it. Empty until the result is
    /// revealed.
    pub behind: String,
}

impl AnswerOption {
    /// Returns the style and the prefix, such as `✓ B  `, for the answer option with index
    /// `answer`.
    pub(super) fn prefix(&self, answer: usize) -> (StyleRole, String) {
        let (mark, style) = match self.right {
            Some(true) => ('✓', StyleRole::Leader),
            Some(false) => ('╳', StyleRole::Muted),
            None => (' ', StyleRole::Text),
        };
        (style, format!("{mark} {}  ", answer_letter(answer)))
    }
}

impl Card {
    /// Wraps the caption into rows of `width` columns.
    pub fn rows(&self, width: usize) -> Vec<Vec<(StyleRole, String)>> {
        let run = spans::paragraph(StyleRole::Accent, &self.run, width);
        let caption = spans::paragraph(StyleRole::Title, &self.says, width);
        [run, caption, self.answer_rows(width)].concat()
    }

    /// Lays out the answer options as rows. Their votes and explanations are aligned in columns if
    /// the width allows.
    pub(super) fn answer_rows(&self, width: usize) -> Vec<super::Row> {
        let room = width.saturating_sub(PREFIX_WIDTH);
        let column = |of: fn(&AnswerOption) -> &str| {
            let widest = self.answers.iter().map(|line| of(line).width()).max().unwrap_or(0);
            if widest == 0 { 0 } else { widest + GAP }
        };
        let (texts, hands) = (column(|line| &line.text), column(|line| &line.hands));
        let is_table = texts + hands + column(|line| &line.behind) <= room + GAP;
        let pad = |text: &str, to: usize| format!("{text}{}", " ".repeat(to - text.width()));
        let mut all = Vec::new();
        for (answer, line) in self.answers.iter().enumerate() {
            let (style, mut margin) = line.prefix(answer);
            let (text, why) =
                ((style, pad(&line.text, texts)), (StyleRole::Muted, line.behind.clone()));
            let explanation = spans::paragraph(StyleRole::Muted, &line.behind, room);
            let rows = if is_table {
                vec![vec![text, (StyleRole::Title, pad(&line.hands, hands)), why]]
            } else if hands > 0 && texts + hands <= room + GAP {
                [vec![vec![text, (StyleRole::Title, line.hands.clone())]], explanation].concat()
            } else if hands == 0
                && !why.1.is_empty()
                && line.text.width() + 2 + why.1.width() <= room
            {
                vec![vec![(style, format!("{}: ", line.text)), why]]
            } else {
                let votes = spans::paragraph(StyleRole::Title, &line.hands, room);
                [spans::paragraph(style, &line.text, room), votes, explanation].concat()
            };
            for mut row in rows {
                row.insert(0, (style, std::mem::replace(&mut margin, " ".repeat(PREFIX_WIDTH))));
                // Strip trailing padding, which would otherwise count towards the row's width.
                row.retain(|(_, text)| !text.is_empty());
                if let Some((_, last)) = row.last_mut() {
                    last.truncate(last.trim_end().len());
                }
                all.push(row);
            }
        }
        all
    }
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
    let row = Row::new(options.theme);
    pieces.iter().fold(row, |row, (style, text)| row.say(*style, text.clone())).draw(area, buf);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_aligned_in_columns() {
        let line = |text: &str, hands: &str, right, behind: &str| AnswerOption {
            text: text.to_owned(),
            hands: hands.to_owned(),
            right: Some(right),
            behind: behind.to_owned(),
        };
        let answers = vec![line("At once", "12 → 3", false, "why"), line("Later", "3", true, "")];
        let card = Card { says: "When do they notice?".to_owned(), answers, ..Card::default() };
        let rows = card.rows(26).into_iter().map(|row| {
            row.into_iter().map(|(_, text)| text).collect::<String>().trim_end().to_owned()
        });
        let expected =
            ["When do they notice?", "╳ A  At once   12 → 3", "     why", "✓ B  Later     3"];
        assert_eq!(rows.collect::<Vec<_>>(), expected);
    }
}
