//! The message chart of manual mode, with the messages that wait for the user.

use ratatui::layout::Rect;

use super::keys::FIRST_MESSAGE;
use crate::lab::trace_queries::exchanges::{self};
use crate::sim::{Address, ProcessState};
use crate::tui::lab::Lab;
use crate::tui::views::message_chart::Columns;
use crate::tui::views::view_inputs::{Drawn, Hit, Pane, Selection};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

pub(super) fn draw(lab: &Lab, area: Rect, canvas: &mut Canvas<'_>, drawn: &mut Drawn) {
    let canvas = &mut Canvas { buf: canvas.buf, theme: canvas.theme, area };
    let rows = exchanges::read(lab.session());
    let past = rows.len() - lab.session().waiting().len();
    let selected = lab
        .selected_message()
        .filter(|_| !super::follows_script(lab))
        .map(|(index, ..)| past + index);
    let room = usize::from(area.height.saturating_sub(2));
    let first = rows.len().saturating_sub(room).min(selected.unwrap_or(usize::MAX));
    let shown = &rows[first..rows.len().min(first + room)];
    let involved = selected
        .map(|it| &rows[it])
        .into_iter()
        .chain(shown.iter().rev())
        .chain(&rows)
        .flat_map(|row| row.ends.iter().map(|end| end.0).chain([row.who]));
    let others = lab
        .scene
        .nodes
        .iter()
        .map(|it| it.address)
        .chain((lab.scene.clients > 0).then_some(Address::Client(1)));
    let columns =
        Columns::new([super::member(lab)].into_iter().chain(involved).chain(others), area);
    for (who, x) in columns.members.iter().filter_map(|who| Some((*who, columns.x(*who)?))) {
        draw_name(lab, (who, x), &columns, canvas, drawn);
        let mut is_down = who.is_node() && lab.scene.nodes[who.index()].life == ProcessState::Down;
        for index in (0..room).rev() {
            if !is_down {
                canvas.glyph(x, area.y + 1 + index as u16, '│', StyleRole::Border);
            }
            if let Some(life) =
                shown.get(index).filter(|row| row.who == who).and_then(|row| row.life)
            {
                is_down = life == ProcessState::Up;
            }
        }
    }
    for ((index, row), y) in (first..).zip(shown).zip(area.y + 1..) {
        let style = match index {
            _ if Some(index) == selected => StyleRole::Selection,
            _ if index + 1 >= past => StyleRole::Text,
            _ => StyleRole::Muted,
        };
        columns.draw_row(row, y, style, canvas);
        drawn.rows.extend(
            index.checked_sub(past).map(|it| (Rect { y, height: 1, ..area }, FIRST_MESSAGE + it)),
        );
    }
    let hidden = rows.len() - first - shown.len() + first.saturating_sub(past);
    if hidden > 0 {
        canvas.put(
            area.x,
            area.bottom().saturating_sub(1),
            &format!("{hidden} more waiting"),
            StyleRole::Muted,
        );
    }
}

fn draw_name(
    lab: &Lab,
    (who, x): (Address, u16),
    columns: &Columns,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let area = columns.area;
    let style = if who == super::member(lab) { StyleRole::Selection } else { StyleRole::Title };
    let end = canvas.put(x - 1, area.y, &who.to_string(), style) + 1;
    if lab.leader() == Some(who) {
        let role = lab
            .session()
            .scenario()
            .protocol
            .entry()
            .words
            .role(lab.scene.nodes[who.index()].glance.role);
        let room = (x + columns.pitch).saturating_sub(2).min(area.right()).saturating_sub(end);
        canvas.put_first_fit(
            Rect::new(end, area.y, room, 1),
            &[role.to_owned()],
            StyleRole::Leader,
        );
    }
    drawn.hits.push(Hit {
        area: Rect::new(x - 1, area.y, 4, 1),
        pane: Pane::Grid,
        target: Selection::Member(who),
    });
}
