//! Lays out the rows above the overview's picture: the header, the headline and, during a talk,
//! the slide's caption.
//!
//! The *headline* is a word for the state of the run, such as NO LEADER, with sentences that
//! explain it. On a large screen or in a talk, the word is drawn in block letters.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::headline::layout::ExtraText;
use super::headline::{Headline, drawing, topic, walkthrough};
use super::summary::RunSummary;
use super::talk_slides::caption;
use super::{Controls, RowAllocator, header, inside_margins, is_at_least};
use crate::tui::views::cluster_title;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::big_text::Size;
use crate::tui::widgets::canvas::Canvas;

/// Minimum screen size, as (columns, rows), for drawing the headline in block letters.
const LETTERS_MIN_SIZE: (u16, u16) = (100, 28);
/// The same for `Size::Tall` letters. On a lower screen, the cluster needs their extra row.
const TALL_MIN_SIZE: (u16, u16) = (100, 40);
/// The same for the largest block letters. A long headline still uses smaller letters, to leave
/// room for its explanation.
const HUGE_MIN_SIZE: (u16, u16) = (150, 50);
const PLAIN_HEADLINE_ROWS: u16 = 2;

/// The texts above the picture.
pub(super) struct Heading {
    pub title: String,
    pub headline: Headline,
    /// The sentences that are shown around the headline's own if there is room.
    pub extra_text: ExtraText,
}

impl Heading {
    pub(crate) fn of(summary: &RunSummary<'_>) -> Heading {
        let extra_text = ExtraText {
            topic: topic::sentence(summary).unwrap_or_default(),
            earlier_steps: walkthrough::earlier_steps(summary),
        };
        let title = cluster_title(summary.view);
        Heading { title, headline: Headline::shown(summary), extra_text }
    }

    /// Draws at the top of the screen, and returns the rows that are left.
    pub(crate) fn draw(
        &self,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        controls: &Controls<'_>,
        screen: Rect,
        buf: &mut Buffer,
    ) -> RowAllocator {
        let mut rows = RowAllocator { remaining: inside_margins(screen) };
        let mut canvas = Canvas { buf, theme: options.theme, area: rows.top(1) };
        header::draw_with_title(&self.title, summary, controls, &mut canvas);

        let is_large_screen = is_at_least(screen, LETTERS_MIN_SIZE);
        // Hide the headline while a question is open, because it could give away the answer.
        if !options.has_open_question {
            if is_large_screen || controls.is_in_talk() {
                let size = letter_size(screen);
                canvas.area = rows.top(size.rows());
                drawing::draw_large(&self.headline, &self.extra_text, size, &mut canvas);
            } else {
                canvas.area = rows.top(PLAIN_HEADLINE_ROWS);
                drawing::draw_plain(&self.headline, &self.extra_text, &mut canvas);
            }
        }

        if let Some(card) = &controls.card {
            caption::draw(card, options, &mut rows, buf);
        }
        if is_large_screen {
            // Leave a blank row above the picture.
            rows.skip_top_row();
        }
        rows
    }
}

/// Returns the largest block letter size for the headline that a screen allows.
pub(super) const fn letter_size(screen: Rect) -> Size {
    if is_at_least(screen, HUGE_MIN_SIZE) {
        Size::Huge
    } else if is_at_least(screen, TALL_MIN_SIZE) {
        Size::Tall
    } else {
        Size::Small
    }
}
