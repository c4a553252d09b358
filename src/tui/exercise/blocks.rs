//! Lays out the text of an exercise, a review or the exam as rows.
//!
//! The text of a page is a list of `Block`s, such as a paragraph, a question or one of its choices.
//! A choice is *open* until the learner has answered.
//!
//! A *probe* is an experiment that the learner may run before answering. The text passes through
//! `Theme::substitute_names`, which replaces node IDs such as `n7` with names such as `db`.

use faultlab_course::lessons::page_content::{Block, OptionState, Reply, WHY, sureness};
use faultlab_lab::text::durations::instant;

use super::{markdown, run_timelines};
use crate::tui::page::choices::{Choice, Choices, Look};
use crate::tui::widgets::spans::{self, Spans, reflow};
use crate::tui::widgets::theme::{StyleRole, Theme};

const HOW_SURE: &str = "How sure are you?";
const PROBES_HEADING: &str = "Experiments, each from the same moment:";

/// How a page's blocks are laid out.
#[derive(Clone, Copy)]
pub(super) struct Style<'a> {
    pub theme: &'a Theme,
    pub width: u16,
    /// Whether blank rows separate the blocks.
    pub is_spaced: bool,
    /// The index of the choice that the arrow keys have selected.
    pub selected: Option<usize>,
}

/// Blocks that have been laid out.
#[derive(Default)]
pub(super) struct Sheet {
    pub rows: Vec<Spans>,
    pub open_choices: Option<OpenChoices>,
}

/// The choices on a sheet that can be clicked.
pub(super) struct OpenChoices {
    /// The index of their first row in the sheet.
    pub first_row: usize,
    pub choices: Choices,
}

impl Sheet {
    /// Inserts rows at the top.
    pub(crate) fn prepend(&mut self, rows: Vec<Spans>) {
        if let Some(open_choices) = &mut self.open_choices {
            open_choices.first_row += rows.len();
        }
        self.rows.splice(0..0, rows);
    }
}

/// Lists the texts of the open choices, which the digit keys select.
pub(crate) fn open_choices(blocks: &[Block]) -> Vec<String> {
    let mut texts = Vec::new();
    for block in blocks {
        match block {
            Block::Choice { text, mark: OptionState::Open, .. } => texts.push(text.clone()),
            Block::Options(options) => texts.extend_from_slice(options),
            // The learner rates their confidence from 1 to 3, and `sureness` words each level.
            Block::Confidence => texts.extend((1..=3).map(|level| sureness(level).to_owned())),
            _ => {}
        }
    }
    texts
}

impl Style<'_> {
    /// Lays out blocks from top to bottom, and records where the open choices are, for clicks.
    pub(crate) fn lay_out(self, blocks: &[Block]) -> Sheet {
        let mut sheet = Sheet::default();
        // A group is a run of blocks with no blank row between them, such as a question's choices.
        for group in blocks.chunk_by(Block::goes_on) {
            if !sheet.rows.is_empty() {
                sheet.rows.push(Spans::new());
            }
            sheet.rows.extend(self.group_rows(group));
            // A compact page has no blank rows, not even between the paragraphs of a block.
            if !self.is_spaced {
                sheet.rows.retain(|row| !row.is_empty());
            }

            if let Some(choices) = self.lay_out_open_choices(group) {
                let first_row = sheet.rows.len();
                sheet.rows.extend_from_slice(&choices.rows);
                sheet.open_choices = Some(OpenChoices { first_row, choices });
            }
        }
        sheet
    }

    /// Lays out a section of the last page. Omits the prefix `Source:` from a citation, because the
    /// section already has a label beside it.
    pub(crate) fn section(self, blocks: &[Block]) -> Vec<Spans> {
        blocks
            .iter()
            .flat_map(|block| match block {
                Block::Source(text) => reflow(&[(StyleRole::Muted, text.clone())], 0, self.width),
                _ => self.block_rows(block),
            })
            .collect()
    }

    /// Lays out a group of blocks, except for its open choices.
    fn group_rows(self, group: &[Block]) -> Vec<Spans> {
        let mut rows = Vec::new();
        if matches!(group[0], Block::Probe { .. }) {
            rows.extend(self.markdown(PROBES_HEADING, StyleRole::Muted));
        }
        rows.extend(group.iter().flat_map(|block| self.block_rows(block)));

        let closed: Vec<Choice> =
            group.iter().filter_map(|block| self.closed_choice(block)).collect();
        rows.extend(Choices::new(&closed, self.width).rows);
        rows
    }

    /// Lays out a block, except for its choices.
    fn block_rows(self, block: &Block) -> Vec<Spans> {
        use StyleRole::{Accent, Failure, Message, Muted, Text, Title};
        match block {
            Block::Text(text) => self.markdown(text, Text),
            Block::Question(text) => self.markdown(text, Title),
            Block::Confidence => self.markdown(HOW_SURE, Title),
            Block::Reason => self.markdown(WHY, Title),
            Block::Choice { .. } | Block::Options(_) => Vec::new(),
            Block::Probe { letter, label: experiment, found } => {
                let text = match found {
                    Some(result) => format!("{experiment} → {result}"),
                    None => experiment.clone(),
                };
                self.labelled((Accent, &letter.to_string()), &text, Text)
            }
            Block::Task { text, done: true } => self.labelled((Title, "✓ Done:"), text, Text),
            Block::Task { text, .. } => self.markdown(text, Title),
            Block::Event { at, text, .. } => {
                self.labelled((Muted, &format!("│ at {}:", instant(*at))), text, Message)
            }
            Block::Reply { to: verdict, text, .. } => {
                let style = if *verdict == Reply::Wrong { Failure } else { Title };
                self.labelled((style, verdict.prefix()), text, Text)
            }
            Block::Hint { number, of, text } => {
                self.labelled((Accent, &format!("Hint {number} of {of}:")), text, Text)
            }
            Block::Lanes(lanes) => run_timelines::rows(lanes, self.width.into()),
            Block::Source(text) => self.labelled((Muted, "Source:"), text, Muted),
        }
    }

    /// Wraps `text` after a short label.
    fn labelled(
        self,
        (label_style, label): (StyleRole, &str),
        text: &str,
        text_style: StyleRole,
    ) -> Vec<Spans> {
        let mut spans = vec![(label_style, format!("{label} "))];
        spans.extend(markdown::inline(&self.theme.substitute_names(text), text_style));
        reflow(&spans, 2, self.width)
    }

    fn markdown(self, text: &str, style: StyleRole) -> Vec<Spans> {
        markdown::rows(&self.theme.substitute_names(text), style, self.width)
    }

    fn lay_out_open_choices(self, group: &[Block]) -> Option<Choices> {
        let mut choices = Vec::new();
        for (index, text) in open_choices(group).iter().enumerate() {
            let look = if self.selected == Some(index) { Look::Selected } else { Look::Open };
            choices.push(self.choice(index + 1, text, look));
        }
        (!choices.is_empty()).then(|| Choices::new(&choices, self.width))
    }

    /// Returns the block's choice, if it has one that can no longer be made.
    fn closed_choice(self, block: &Block) -> Option<Choice> {
        let Block::Choice { digit, text, mark } = block else { return None };
        let look = match mark {
            OptionState::Open => return None,
            OptionState::Chosen => Look::Selected,
            OptionState::Right => Look::Right,
            OptionState::Wrong => Look::Wrong,
            OptionState::Other => Look::Other,
        };
        Some(self.choice((*digit).into(), text, look))
    }

    /// Makes a choice from its text, without the Markdown.
    fn choice(self, number: usize, text: &str, look: Look) -> Choice {
        let styled = markdown::inline(&self.theme.substitute_names(text), StyleRole::Text);
        Choice { number, text: spans::plain(&styled), look }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_without_spaces_wraps() {
        let chinese = "三台服务器中的一台停止了，**其余两台**仍然构成多数派。".repeat(3);
        let url = format!("See (https://example.org/{}/a-b_c?d=1).", "x".repeat(70));
        let thai = "เซิร์ฟเวอร์หยุดทำงาน".repeat(5);
        let theme = Theme::default();
        for text in [chinese, url, thai, "e\u{301}".repeat(90)] {
            for width in 20..60 {
                let style = Style { theme: &theme, width, is_spaced: true, selected: None };
                let sheet = style.lay_out(&[Block::Text(text.clone())]);
                let rows: Vec<String> = sheet.rows.iter().map(|row| spans::plain(row)).collect();
                assert_eq!(rows.concat().replace(' ', ""), text.replace([' ', '*'], ""), "{width}");
                assert!(sheet.rows.iter().all(|row| spans::width(row) <= width.into()), "{rows:?}");
                assert!(!rows.iter().any(|row| row.starts_with(['，', '。'])), "{rows:?}");
            }
        }
    }
}
