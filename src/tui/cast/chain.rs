//! The chain from a fault to an error and a failure, as far as it has got.

use ratatui::layout::Rect;

use super::{Painter, STAGE_INKS, width};
use crate::lessons::course::picture::{STAGES, Scene};
use crate::tui::widgets::theme::StyleRole;

const PENDING: &str = "none yet";
/// The link to a stage that has occurred, and to one that has not.
const LINKS: [&str; 2] = [" ━━► ", " ──► "];
/// Where the names begin, if each has a row of its own.
const COLUMN: u16 = "FAILURE ".len() as u16;

/// Returns the rows that a scene's chain takes, with the blank one above it.
pub(in crate::tui) fn height(scene: &Scene, room: u16) -> u16 {
    let Some(chain) = &scene.chain else { return 0 };
    let entry = |(name, stage): (&Option<String>, &str)| {
        width(stage) + 1 + width(name.as_deref().unwrap_or(PENDING))
    };
    let whole = chain.iter().zip(STAGES).map(entry).sum::<u16>() + 2 * width(LINKS[0]);
    if whole <= room { 2 } else { 4 }
}

pub(super) fn draw(painter: &mut Painter<'_, '_>, is_one_row: bool, area: Rect) {
    let (mut x, mut y) = (area.x, area.y + 1);
    for (index, name) in painter.scene.chain.iter().flatten().enumerate() {
        let ink = if name.is_some() { STAGE_INKS[index] } else { StyleRole::Muted };
        if index > 0 && is_one_row {
            x = painter.put((x, y), LINKS[usize::from(name.is_none())], StyleRole::Border).right();
        }
        let title = painter.put((x, y), &STAGES[index].to_uppercase(), ink);
        let left = if is_one_row { title.right() + 1 } else { x + COLUMN };
        let at = painter.put((left, y), name.as_deref().unwrap_or(PENDING), ink);
        painter.anchors.add(painter.index, STAGES[index].to_owned(), title);
        (x, y) = if is_one_row { (at.right(), y) } else { (x, y + 1) };
    }
}
