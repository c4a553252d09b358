//! Lays out the text of an exercise's step in two parts, one above its figure and one beneath it.

use faultlab_course::lessons::page_content::{Block, OptionState};
use ratatui::layout::Rect;

use super::ExerciseScreen;
use super::blocks::{Sheet, Style};
use crate::tui::page;
use crate::tui::screen::Context;
use crate::tui::widgets::spans::{Spans, reflow};
use crate::tui::widgets::theme::StyleRole;

/// Preferred minimum height of the figure, in rows. If the figure would be shorter, the
/// blank lines between the text's paragraphs are dropped.
const FIGURE_ROWS_PREFERRED: u16 = 11;
/// The blank rows around one part of the text: one above it and one below it.
const BLANK_ROWS_PER_PART: u16 = 2;

/// A step's text, laid out in two parts that have the figure between them.
pub(super) struct StepText {
    pub above: Vec<Spans>,
    pub beneath: Sheet,
    /// The number of blank rows around each part: 1 or 0.
    pub gap: u16,
}

impl StepText {
    /// Lays out the text with blank rows if that leaves room for the figure, and otherwise without.
    /// `figure_height_min` is `None` if the step has no figure.
    pub(crate) fn fit(
        context: &Context<'_>,
        exercise: &ExerciseScreen,
        page_area: Rect,
        body_height: u16,
        figure_height_min: Option<u16>,
    ) -> StepText {
        let mut blocks = exercise.page.blocks.clone();
        let is_short_page = page::gap(page_area) == 0;
        if is_short_page {
            // Drop the choices that were neither chosen nor right, to make room for the figure.
            blocks.retain(|block| !matches!(block, Block::Choice { mark: OptionState::Other, .. }));
        }

        let style = Style {
            theme: context.theme,
            width: page::text_width(page_area),
            is_spaced: true,
            selected: exercise.selected,
        };
        let spaced = StepText::lay_out(exercise, &blocks, style);
        // A figure divides the text into two parts. Without a figure, the text is one part.
        let needed = match figure_height_min {
            Some(rows) => rows.max(FIGURE_ROWS_PREFERRED) + 2 * BLANK_ROWS_PER_PART,
            None => BLANK_ROWS_PER_PART,
        };
        if spaced.leaves(needed, body_height) {
            return spaced;
        }
        StepText::lay_out(exercise, &blocks, Style { is_spaced: false, ..style })
    }

    fn lay_out(exercise: &ExerciseScreen, blocks: &[Block], style: Style<'_>) -> StepText {
        let SplitPage { above: blocks_above, beneath: blocks_beneath } =
            split_around_figure(blocks, style.is_spaced);

        let mut above = Vec::new();
        let is_first_step = exercise.page.step_number == 1;
        if is_first_step
            && style.is_spaced
            && let Some(subtitle) = exercise.subtitle()
        {
            above = reflow(&[(StyleRole::Accent, subtitle.to_owned())], 0, style.width);
        }
        above.extend(style.lay_out(&blocks_above).rows);
        StepText { above, beneath: style.lay_out(&blocks_beneath), gap: style.is_spaced.into() }
    }

    /// Returns whether the text leaves at least `rows` of `height` free.
    pub(crate) fn leaves(&self, rows: u16, height: u16) -> bool {
        self.above.len() + self.beneath.rows.len() + usize::from(rows) <= usize::from(height)
    }
}

/// A page's blocks, on either side of its figure.
struct SplitPage {
    above: Vec<Block>,
    beneath: Vec<Block>,
}

/// Splits a page into the blocks above its figure and those beneath it, which begin with the
/// question or the task.
///
/// The paragraphs that lead up to a task go above. If `is_spaced`, so do the sentences that lead up
/// to a question.
fn split_around_figure(blocks: &[Block], is_spaced: bool) -> SplitPage {
    let prompt_index = blocks
        .iter()
        .position(|block| matches!(block, Block::Question(_) | Block::Task { .. }))
        .unwrap_or(blocks.len());
    let mut above = blocks[..prompt_index].to_vec();
    let mut beneath = blocks[prompt_index..].to_vec();

    match beneath.first_mut() {
        Some(Block::Question(text)) if is_spaced => {
            // Split off the last sentence. The capital rules out an abbreviation such as "e.g.". Do
            // not split after Markdown, in case that separates a pair of delimiters.
            if let Some((intro, question)) = text.rsplit_once(". ")
                && question.starts_with(char::is_uppercase)
                && !intro.contains(['*', '`'])
            {
                above.push(Block::Text(format!("{intro}.")));
                *text = question.to_string();
            }
        }
        Some(Block::Task { text, done }) => {
            // The last paragraph is the goal. Once the task is done, only the goal is shown.
            if let Some((intro, goal)) = text.rsplit_once("\n\n") {
                if !*done {
                    above.push(Block::Text(intro.to_owned()));
                }
                *text = goal.to_string();
            }
        }
        _ => {}
    }
    SplitPage { above, beneath }
}
