//! The cluster in manual mode, in which the clock is stopped and the user delivers each message.
//!
//! That screen has two pictures: a diagram of what each node believes, and the cluster with the
//! messages that are waiting.

use faultlab_protocols::protocols::common::diagram::{Body, Diagram};
use faultlab_sim::Address;
use ratatui::buffer::Buffer;
use ratatui::layout::{Rect, Size};

use super::diagram::{Mode, curve, table};
use super::{Frame, dense_grid, draw_cards_or_grid, draw_list};
use crate::tui::overview::summary::RunSummary;
use crate::tui::views::view_inputs::{Hit, ViewOptions};

const CURVE_SIZE: Size = Size::new(46, 7);
/// The size of a grid of marks, and the most that a list of nodes takes.
const GRID_SIZE: Size = Size::new(40, 8);
const TABLE_ROWS_MAX: usize = 9;

/// The user's choice of a message.
#[derive(Clone, Copy, Debug)]
pub(in crate::tui) struct Choice {
    /// An index into `Session::waiting`.
    pub selected: Option<usize>,
}

/// The inputs of both pictures.
pub(in crate::tui) struct Cluster<'a> {
    pub summary: &'a RunSummary<'a>,
    pub options: &'a ViewOptions<'a>,
    /// The target of the user's next fault.
    pub target: Option<Address>,
}

/// The room that `Cluster::draw_state` needs.
pub(in crate::tui) struct StateSize {
    pub size: Size,
    /// The width at which it also shows the roles.
    pub width_with_roles: u16,
}

/// Returns the size for the diagram `state`, or for a list of the nodes if there is no diagram.
pub(in crate::tui) fn state_size(state: Option<&Diagram>, nodes: usize) -> StateSize {
    let size = match state.map(|diagram| &diagram.body) {
        Some(Body::Table(table)) => {
            // Allow one extra blank after each column, and one row for the headings.
            let width = table::full_width(table) + table.columns.len() as u16;
            let height = table.rows.len().min(TABLE_ROWS_MAX) as u16 + 1;
            return StateSize {
                size: Size::new(width, height),
                width_with_roles: width + table::ROLE_WIDTH as u16,
            };
        }
        Some(Body::Curve(_)) => CURVE_SIZE,
        Some(Body::Marks(..)) => GRID_SIZE,
        None => Size::new(GRID_SIZE.width, nodes.min(GRID_SIZE.height.into()) as u16),
    };
    StateSize { size, width_with_roles: size.width }
}

impl Cluster<'_> {
    /// Draws the diagram of the nodes' state, without its title and caption. If there is none,
    /// lists the nodes.
    pub(crate) fn draw_state(
        &self,
        state: Option<&Diagram>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        if area.is_empty() {
            return;
        }
        let frame = &mut Frame::new(self.summary, self.options, None, (area, buf), hits);
        let Some(diagram) = state else {
            if frame.scene().nodes.len() <= area.height.into() {
                draw_list(area, frame);
            }
            return;
        };

        match &diagram.body {
            Body::Table(table) => {
                // `Mode::Standalone` adds each node's role to the table. The cluster's picture
                // shows the roles too, so add them only if every column of the table still fits.
                let width_with_roles = state_size(state, table.rows.len()).width_with_roles;
                let has_roles = area.width >= width_with_roles;
                let mode = if has_roles { Mode::Standalone } else { Mode::WithCluster };
                table::draw(table, mode, area, frame);
            }
            Body::Curve(curve) => curve::draw(curve, area, &mut frame.canvas),
            Body::Marks(..) => {
                // A diagram of marks is one glyph for each node, which the grid draws.
                let untitled =
                    Diagram { title: String::new(), caption: String::new(), ..diagram.clone() };
                dense_grid::draw_with_diagram(Some(&untitled), area, frame);
            }
        }
    }

    /// Draws the cluster with its waiting messages. A click on a waiting message selects the trace
    /// record that sent it.
    pub(crate) fn draw_stage(
        &self,
        choice: Choice,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let frame = &mut Frame::new(self.summary, self.options, self.target, (area, buf), hits);
        frame.choice = Some(choice);
        draw_cards_or_grid(None, area, frame);
    }
}
