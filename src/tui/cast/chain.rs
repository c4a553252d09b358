//! Draws the chain from a fault to an error and a failure, as far as it has got:
//!
//! ```text
//! FAULT crash ━━► ERROR no leader ──► FAILURE none yet
//! ```
//!
//! If that is too wide, each of the three stages gets a row of its own.
//!
//! `Scene::chain` has the name of each stage that has occurred, such as `crash`, and `None` for the
//! others.

use faultlab_course::lessons::course::picture::{STAGES, Scene};
use ratatui::layout::Rect;

use super::{CHAIN_STYLES, Painter, width};
use crate::tui::widgets::theme::StyleRole;

const PENDING: &str = "none yet";
const LINK_TO_OCCURRED: &str = " ━━► ";
const LINK_TO_PENDING: &str = " ──► ";
/// Where the names begin, if each has a row of its own.
const NAME_COLUMN: u16 = "FAILURE ".len() as u16;
/// The heights of the two layouts, with the blank row above the chain.
const ONE_ROW_HEIGHT: u16 = 2;
const STACKED_HEIGHT: u16 = 4;

/// Returns the rows that a scene's chain takes if it has `room` columns.
pub(in crate::tui) fn height(scene: &Scene, room: u16) -> u16 {
    let Some(chain) = &scene.chain else { return 0 };
    // One row holds two links, and the title of each stage with a space and its name.
    let mut row_width = 2 * width(LINK_TO_OCCURRED);
    for (name, stage) in chain.iter().zip(STAGES) {
        row_width += width(stage) + 1 + width(name.as_deref().unwrap_or(PENDING));
    }
    if row_width <= room { ONE_ROW_HEIGHT } else { STACKED_HEIGHT }
}

pub(super) fn draw(painter: &mut Painter<'_, '_>, area: Rect) {
    let Some(chain) = &painter.scene.chain else { return };
    let is_one_row = painter.chain_rows == ONE_ROW_HEIGHT;
    let mut x = area.x;
    let mut y = area.y + 1;
    for (stage, name) in chain.iter().enumerate() {
        if is_one_row && stage > 0 {
            let link = if name.is_some() { LINK_TO_OCCURRED } else { LINK_TO_PENDING };
            x = painter.put((x, y), link, StyleRole::Border).right();
        }

        let style = if name.is_some() { CHAIN_STYLES[stage] } else { StyleRole::Muted };
        let title = painter.put((x, y), &STAGES[stage].to_uppercase(), style);
        painter.add_anchor(STAGES[stage].to_owned(), title);

        let name = name.as_deref().unwrap_or(PENDING);
        if is_one_row {
            x = painter.put((title.right() + 1, y), name, style).right();
        } else {
            painter.put((x + NAME_COLUMN, y), name, style);
            y += 1;
        }
    }
}
