//! Actors as boxes in a row, with the latest messages between neighbours.

use ratatui::layout::Rect;

use super::{INDENT, Painter, value_width, width};
use crate::lessons::story::picture::{Actor, Scene, state_word};
use crate::sim::ProcessState;
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::theme::StyleRole;

/// The two walls, the blank before a line, and the room for a pointer after it.
const FRAME: u16 = 5;
const ARROWS: std::ops::RangeInclusive<u16> = 12..=24;
const GAP: u16 = 3;

fn label_width(actor: &Actor) -> u16 {
    actor
        .lines
        .iter()
        .filter(|it| !it.label.is_empty())
        .map(|it| width(&it.label) + 1)
        .max()
        .unwrap_or(0)
}

fn column_width(column: &[Actor]) -> u16 {
    let own = |actor: &Actor| {
        let indent = |label: &str| if label.is_empty() { 0 } else { label_width(actor) };
        let lines = actor.lines.iter().map(|it| indent(&it.label) + value_width(it));
        lines.chain([width(&actor.name), width("paused")]).max().unwrap_or(0) + FRAME
    };
    column.iter().map(own).max().unwrap_or(0)
}

fn columns(scene: &Scene) -> impl Iterator<Item = &[Actor]> {
    scene.actors.chunk_by(|a, b| a.column == b.column)
}

pub(super) fn least_width(scene: &Scene) -> u16 {
    let gap = if scene.rows.is_some() { *ARROWS.start() } else { 1 };
    columns(scene).map(|it| column_width(it) + gap).sum::<u16>().saturating_sub(gap)
}

fn draw_box(painter: &mut Painter<'_, '_>, actor: &Actor, at: Rect) {
    let is_up = actor.state == ProcessState::Up;
    painter.anchors.overflows |= at.intersection(painter.canvas.area) != at;
    painter.canvas.draw_box(
        at,
        if is_up { BorderStyle::Round } else { BorderStyle::Dashed },
        StyleRole::Border,
    );
    let name = painter.put((at.x + 1, at.y), &format!(" {} ", actor.name), StyleRole::Title);
    painter.anchors.kept.push(name);
    painter.anchors.add(painter.index, actor.id.clone(), name, at.right());
    if !is_up {
        let state = format!(" {} ", state_word(actor.state));
        let state = painter.put((at.x + 1, at.bottom() - 1), &state, StyleRole::Down);
        painter.anchors.add(painter.index, format!("{}.state", actor.id), state, at.right());
    }
    for (line, y) in actor.lines.iter().zip(at.y + 1 + u16::from(painter.is_roomy)..) {
        // A crashed node has no such part, and a follower may have no lease.
        if !line.value().is_empty() {
            painter.put((at.x + 2, y), &line.label, StyleRole::Muted);
        }
        let indent = if line.label.is_empty() { 0 } else { label_width(actor) };
        painter.put_value((at.x + 2 + indent, y), &actor.id, line, at.right());
    }
}

fn draw_messages(painter: &mut Painter<'_, '_>, places: &[Rect]) {
    let scene = painter.scene;
    let rows: Vec<_> = scene.rows.iter().flatten().filter(|it| it.is_new).collect();
    let all = rows
        .iter()
        .enumerate()
        .flat_map(|(index, row)| row.to.iter().map(move |to| (index, row, *to)));
    let all: Vec<_> = all.collect();
    for (at, (index, row, (to, is_lost))) in all.iter().enumerate() {
        let (sender, receiver) = (places[row.from], places[*to]);
        if scene.actors[row.from].column.abs_diff(scene.actors[*to].column) != 1
            || sender.intersects(receiver)
        {
            painter.anchors.has_hidden_message = true;
            continue;
        }
        let is_same_pair = |it: &&(usize, &&crate::lessons::story::picture::Row, (usize, bool))| {
            [(row.from, *to), (*to, row.from)].contains(&(it.1.from, it.2.0))
        };
        let [earlier, later] =
            [&all[..at], &all[at + 1..]].map(|it| it.iter().filter(is_same_pair).count() as u16);
        let lane = if sender.height < receiver.height { sender } else { receiver };
        let room = lane.height - 2;
        // Only the latest messages fit beside a box.
        if later < room {
            let ends = if sender.x < receiver.x {
                (sender.right() + 1, receiver.x.saturating_sub(2))
            } else {
                (sender.x.saturating_sub(2), receiver.right() + 1)
            };
            let percent = if index + 1 == rows.len() { painter.percent } else { 100 };
            let top = lane.y + 1 + u16::from(painter.is_roomy && earlier + later < room - 1);
            painter.put_arrow(
                ends,
                top + earlier.min(room - 1 - later),
                Some(row),
                (*is_lost, percent),
            );
        }
    }
}

/// Returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, area: Rect) -> u16 {
    let (scene, padding) = (painter.scene, 2 * u16::from(painter.is_roomy));
    let has_messages = scene.rows.is_some();
    let height =
        |actor: &Actor| (actor.lines.len() as u16).max(1 + u16::from(has_messages)) + 2 + padding;
    let tallest = columns(scene).map(|it| it.iter().map(height).sum()).max().unwrap_or(0);
    let (total, gaps) =
        (columns(scene).map(column_width).sum::<u16>(), columns(scene).count().max(2) as u16 - 1);
    let spare = area.width.saturating_sub(total);
    let gap = if has_messages {
        (spare.saturating_sub(4) / gaps).clamp(*ARROWS.start(), *ARROWS.end())
    } else {
        (spare / gaps).clamp(1, GAP)
    };
    let free = spare.saturating_sub(gap * gaps + 4);
    let left = area.x + if painter.is_centred { free / 2 } else { free.min(INDENT) };
    let (mut x, mut top, mut places) = (left, area.y, Vec::new());
    for column in columns(scene) {
        let (wide, mut y) = (column_width(column), top);
        if x + wide > area.right() && x > left && !has_messages {
            (x, top, y) = (left, top + tallest, top + tallest);
        }
        if column[0].is_walled && x > left && !has_messages {
            for y in top..top + tallest {
                let at = painter.put((x - gap.div_ceil(2), y), "╳", StyleRole::Active);
                painter.anchors.kept.push(at);
            }
        }
        for actor in column {
            let at = Rect::new(x, y, wide, if column.len() == 1 { tallest } else { height(actor) });
            draw_box(painter, actor, at);
            places.push(at);
            y = at.bottom();
        }
        x += wide + gap;
    }
    draw_messages(painter, &places);
    top + tallest - area.y
}
