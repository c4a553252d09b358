//! The bottom rows of the home screen, the reference screens and the detail panes: a message, and
//! the footer.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};

use super::footer::Footer;
use super::{Context, Offer};
use crate::tui::views::pane_layout::HEIGHT_MIN;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::drawing::{clear_area, put};
use crate::tui::widgets::paragraphs::{split_bottom, wrapped};
use crate::tui::widgets::styled_row::clip;
use crate::tui::widgets::theme::StyleRole;

pub(crate) const FOOTER_ROWS: u16 = 1;
/// On a narrower screen, the status message gets two rows instead of one.
const ONE_ROW_MESSAGE_WIDTH_MIN: u16 = 110;
/// Minimum screen height for giving the status message that second row.
const TWO_ROW_MESSAGE_HEIGHT_MIN: u16 = 20;
/// How many of a page's own offers get room in the footer before the keys that all screens share.
const PRIORITY_OFFERS_MAX: usize = 2;

pub(crate) struct StatusRows<'a> {
    pub height: u16,
    /// The message to show while there is no toast.
    pub status: Option<(&'a str, StyleRole)>,
    offers: Vec<Offer>,
    /// How many of the offers get room before the common keys.
    needed_count: usize,
}

impl<'a> StatusRows<'a> {
    /// Lays out the rows for a screen that keeps `HEIGHT_MIN` rows for itself.
    pub(crate) fn new(context: &Context<'_>, offers: Vec<Offer>, area: Rect) -> StatusRows<'a> {
        let whole = StatusRows::whole(context, offers, area);
        StatusRows {
            height: whole.height.min(area.height.saturating_sub(HEIGHT_MIN)),
            needed_count: whole.needed_count.min(PRIORITY_OFFERS_MAX),
            ..whole
        }
    }

    /// Lays out the rows for a screen that has room at any height, and needs all its keys.
    pub(crate) fn whole(
        context: &Context<'_>,
        mut offers: Vec<Offer>,
        area: Rect,
    ) -> StatusRows<'a> {
        let has_two_row_message =
            area.width < ONE_ROW_MESSAGE_WIDTH_MIN && area.height >= TWO_ROW_MESSAGE_HEIGHT_MIN;
        let message_rows = if has_two_row_message { 2 } else { 1 };
        offers.retain(|offer| context.refusal(offer.commands[0]).is_none());
        let height = message_rows + FOOTER_ROWS;
        StatusRows { height, status: None, needed_count: offers.len(), offers }
    }

    /// Returns `area` without the footer. A message is drawn over the last rows of the rest.
    pub(crate) fn above_footer(&self, area: Rect) -> Rect {
        Rect { height: area.height - self.height.min(FOOTER_ROWS), ..area }
    }

    /// Draws the message and the footer at the bottom of `area`, with `gap` rows between them.
    pub(crate) fn draw(
        &self,
        context: &Context<'_>,
        gap: u16,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) {
        let (_, bottom) = split_bottom(area, self.height.max(1));
        self.draw_message(context, Rect { y: bottom.y - gap, ..bottom }, buf);
        if bottom.height > 1 {
            let (needed, optional) = self.offers.split_at(self.needed_count);
            let footer =
                Footer::new(context, context.key_hints(needed), context.key_hints(optional));
            footer.draw(context, bottom.inner(Margin::new(1, 0)), buf, drawn);
        }
    }

    /// Draws the toast or the status. Leaves the last row to the footer if the area has more than
    /// one.
    fn draw_message(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer) {
        let theme = context.theme;
        let width = usize::from(area.width);
        let rows = area.height.saturating_sub(1).max(1);
        let toast = context.toast.map(|toast| (toast, StyleRole::Accent));
        let Some((text, style)) = toast.or(self.status) else { return };

        // The events pane repeats the run's status, so that can be left out instead of being cut.
        let mut lines = wrapped(&theme.substitute_names(text), width);
        if lines.len() > usize::from(rows) && toast.is_none() {
            return;
        }

        // The last row gets all the remaining text, clipped.
        let last_row = lines.len().min(usize::from(rows) - 1);
        let remainder = lines.split_off(last_row).join(" ");
        lines.push(clip(&remainder, width).into_owned());

        clear_area(theme, area, buf);
        for (row, line) in (0..rows).zip(&lines) {
            put(buf, area, row, line, theme.style(style));
        }
    }
}
