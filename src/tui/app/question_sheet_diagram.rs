//! Draws the diagram on a talk's printed question sheet: the system at the start of the talk,
//! without any text that could give away an answer.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::talk_rehearsal;
use crate::talks::Talk;
use crate::tui::incident;
use crate::tui::overview::{Picture, side_by_side};
use crate::tui::screen_context::with_run_view;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::theme::StyleRole;

/// Size of the diagram, in terminal cells. Eighty columns of monospaced text fit on a printed page.
const AREA: Rect = Rect::new(0, 0, 80, 14);

/// Draws the system as it is at the start of `talk`, and trims blank rows from the top and bottom.
pub(crate) fn draw(talk: &Talk) -> Buffer {
    let state = talk_rehearsal::open(talk);
    let mut buf = Buffer::empty(AREA);
    buf.set_style(AREA, state.theme.ink(StyleRole::Text));
    match state.lab.as_deref() {
        Some(lab) if incident::is_shown(lab) => {
            incident::draw_system_diagram(lab, &state.theme, &mut buf);
        }
        Some(lab) => with_run_view(&state.context(), lab, |moment, options| {
            let options = ViewOptions { asks: true, ..options.clone() };
            side_by_side::alone(
                &moment,
                &options,
                Picture::Cluster,
                AREA,
                &mut buf,
                &mut Vec::new(),
            );
        }),
        None => {}
    }
    let is_used = |y: &u16| (0..AREA.width).any(|x| buf[(x, *y)].symbol() != " ");
    let top = (0..AREA.height).find(is_used).unwrap_or(0);
    let end = (0..AREA.height).rfind(is_used).map_or(0, |last| last + 1);
    let cells = usize::from(top * AREA.width)..usize::from(end * AREA.width);
    Buffer { area: Rect { height: end - top, ..AREA }, content: buf.content[cells].to_vec() }
}
