//! Lays out the blocks of a page of lesson formats 1 and 2 as rows.

use super::{markdown, run_timelines};
use crate::lessons::page_content::{Block, OptionState, Reply, WHY, sureness};
use crate::tui::page::choices::{Choice, Choices, Look};
use crate::tui::widgets::event_glyphs::instant;
use crate::tui::widgets::spans::{Spans, reflow};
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

#[derive(Default)]
pub(super) struct Sheet {
    pub rows: Vec<Spans>,
    /// The choices that are open, and the index of their first row.
    pub choices: Option<(usize, Choices)>,
}

/// Lists the texts of the choices that a digit answers now.
pub(crate) fn open_choices(blocks: &[Block]) -> Vec<String> {
    let of = |block: &Block| match block {
        Block::Choice { text, mark: OptionState::Open, .. } => vec![text.clone()],
        Block::Options(options) => options.clone(),
        Block::Confidence => (1..=3).map(|it| sureness(it).to_owned()).collect(),
        _ => Vec::new(),
    };
    blocks.iter().flat_map(of).collect()
}

impl Style<'_> {
    /// Wraps `text` after a short `lead`.
    fn after(self, lead: (StyleRole, &str), text: &str, style: StyleRole) -> Vec<Spans> {
        let lead = vec![(lead.0, format!("{} ", lead.1))];
        reflow(&[lead, markdown::inline(&self.theme.tell(text), style)].concat(), 2, self.width)
    }

    fn markdown(self, text: &str, style: StyleRole) -> Vec<Spans> {
        markdown::rows(&self.theme.tell(text), style, self.width)
    }

    fn choice(self, number: usize, text: &str, look: Look) -> Choice {
        let spans = markdown::inline(&self.theme.tell(text), StyleRole::Text);
        Choice { number, text: spans.into_iter().map(|it| it.1).collect(), look }
    }

    /// Returns a choice that can no longer be made.
    fn marked(self, block: &Block) -> Option<Choice> {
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

    /// Lays out a section of the last page, whose label says what the blocks are.
    pub fn section(self, blocks: &[Block]) -> Vec<Spans> {
        let rows = |block: &Block| match block {
            Block::Source(text) => reflow(&[(StyleRole::Muted, text.clone())], 0, self.width),
            _ => self.rows(block),
        };
        blocks.iter().flat_map(rows).collect()
    }

    /// Lays out a block, except for its open choices.
    fn rows(self, block: &Block) -> Vec<Spans> {
        use StyleRole::{Accent, Muted, Text, Title};
        match block {
            Block::Text(text) => self.markdown(text, Text),
            Block::Question(text) => self.markdown(text, Title),
            Block::Confidence => self.markdown(HOW_SURE, Title),
            Block::Reason => self.markdown(WHY, Title),
            Block::Choice { .. } | Block::Options(_) => Vec::new(),
            Block::Probe { letter, tries, found } => {
                let text =
                    found.as_ref().map_or_else(|| tries.clone(), |it| format!("{tries} → {it}"));
                self.after((Accent, &letter.to_string()), &text, Text)
            }
            Block::Task { text, done: true } => self.after((Title, "✓ Done:"), text, Text),
            Block::Task { text, .. } => self.markdown(text, Title),
            Block::Event { at, text, .. } => {
                self.after((Muted, &format!("│ at {}:", instant(*at))), text, StyleRole::Message)
            }
            Block::Reply { to, text, .. } => {
                let style = if *to == Reply::Wrong { StyleRole::Failure } else { Title };
                self.after((style, to.word()), text, Text)
            }
            Block::Hint { number, of, text } => {
                self.after((Accent, &format!("Hint {number} of {of}:")), text, Text)
            }
            Block::Lanes(lanes) => run_timelines::rows(lanes, self.width.into()),
            Block::Sides { .. } | Block::Said { .. } => self.markdown(&block.plain(), Text),
            Block::Source(text) => self.after((Muted, "Source:"), text, Muted),
        }
    }

    pub fn lay_out(self, blocks: &[Block]) -> Sheet {
        let mut sheet = Sheet::default();
        for group in blocks.chunk_by(Block::goes_on) {
            sheet.rows.extend((!sheet.rows.is_empty()).then(Spans::new));
            if matches!(group[0], Block::Probe { .. }) {
                sheet.rows.extend(self.markdown(PROBES_HEADING, StyleRole::Muted));
            }
            sheet.rows.extend(group.iter().flat_map(|it| self.rows(it)));
            let marked: Vec<Choice> = group.iter().filter_map(|it| self.marked(it)).collect();
            sheet.rows.extend(Choices::new(&marked, self.width).rows);
            sheet.rows.retain(|it| self.is_spaced || !it.is_empty());
            let look =
                |index| if self.selected == Some(index) { Look::Selected } else { Look::Open };
            let open = open_choices(group).into_iter().enumerate();
            let open: Vec<_> =
                open.map(|(index, it)| self.choice(index + 1, &it, look(index))).collect();
            if !open.is_empty() {
                let (first, choices) = (sheet.rows.len(), Choices::new(&open, self.width));
                sheet.rows.extend(choices.rows.iter().cloned());
                sheet.choices = Some((first, choices));
            }
        }
        sheet
    }
}
