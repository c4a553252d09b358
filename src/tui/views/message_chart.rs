//! One row for each message, between the lifelines of its sender and its receivers.

use std::collections::BTreeSet;

use ratatui::layout::Rect;

use crate::lab::trace_queries::exchanges::{End, Exchange};
use crate::sim::{Address, ProcessState};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

const PITCH: std::ops::RangeInclusive<u16> = 7..=24;

pub(crate) struct Columns {
    pub members: Vec<Address>,
    pub area: Rect,
    pub pitch: u16,
}

impl Columns {
    /// Takes as many of `wanted` as fit, and puts the clients on the left.
    pub fn new(wanted: impl Iterator<Item = Address>, area: Rect) -> Columns {
        let mut seen = BTreeSet::new();
        let mut members: Vec<_> = wanted
            .filter(|it| seen.insert(*it))
            .take((area.width / PITCH.start()).into())
            .collect();
        members.sort_unstable_by_key(|it| (it.is_node(), *it));
        let pitch = area.width.saturating_sub(7) / (members.len().max(2) as u16 - 1);
        Columns { members, area, pitch: pitch.min(*PITCH.end()) }
    }

    pub fn x(&self, who: Address) -> Option<u16> {
        Some(self.area.x + 1 + self.members.iter().position(|it| *it == who)? as u16 * self.pitch)
    }

    /// Writes text on the right of `span`, or else on its left.
    fn beside(
        &self,
        (left, right): (u16, u16),
        y: u16,
        text: &str,
        style: StyleRole,
        canvas: &mut Canvas<'_>,
    ) {
        let width = text.len() as u16 + 1;
        let x = if right + width < self.area.right() {
            Some(right + 2)
        } else {
            left.checked_sub(width)
        };
        x.inspect(|x| _ = canvas.put(*x, y, text, style));
    }

    pub fn draw_row(&self, row: &Exchange, y: u16, style: StyleRole, canvas: &mut Canvas<'_>) {
        let ends: Option<Vec<_>> =
            row.ends.iter().map(|(to, end)| Some((self.x(*to)?, *end))).collect();
        let (Some(from), Some(ends)) = (self.x(row.who), ends) else {
            let to = match row.ends[..] {
                [] => String::new(),
                [(to, _)] => format!(" to {to}"),
                _ => format!(" to {} nodes", row.ends.len()),
            };
            return canvas.line(
                Rect { y, height: 1, ..self.area },
                &[(style, format!("{}: {}{to} ", row.who, row.labels[0]))],
            );
        };
        let Some(&(nearest, end)) = ends.iter().min_by_key(|(x, _)| x.abs_diff(from)) else {
            let ink = if row.life.is_some() { StyleRole::Active } else { StyleRole::Accent };
            let style = if style == StyleRole::Selection { style } else { ink };
            canvas.glyph(
                from,
                y,
                if row.life == Some(ProcessState::Down) { '╳' } else { '●' },
                style,
            );
            return self.beside((from, from), y, &row.labels[0], style, canvas);
        };
        let span =
            ends.iter().fold((from, from), |(left, right), (x, _)| (left.min(*x), right.max(*x)));
        let state = match end {
            End::InFlight => " in flight",
            End::Held => " held",
            _ => "",
        };
        (span.0 + 1..span.1).for_each(|x| {
            _ = canvas.glyph(x, y, if state.is_empty() { '─' } else { '╌' }, StyleRole::Border);
        });
        canvas.glyph(from, y, '●', StyleRole::Border);
        for (x, end) in ends {
            let (x, head) = if x > from { (x - 1, '►') } else { (x + 1, '◄') };
            let (head, ink) = match end {
                End::Lost => ('╳', StyleRole::Active),
                End::Held => ('‖', StyleRole::Active),
                _ => (head, StyleRole::Text),
            };
            canvas.glyph(x, y, head, ink);
        }
        // The full label goes outside the arrow before a shorter one is tried.
        let outside =
            usize::from((span.0 - self.area.x).max(self.area.right().saturating_sub(span.1 + 1)));
        let is_inside = |label: &String| label.len() + 2 <= nearest.abs_diff(from).into();
        match row
            .labels
            .iter()
            .find(|it| is_inside(it) || it.len() + state.len() < outside)
            .or(row.labels.last())
        {
            Some(label) if is_inside(label) || label.len() + state.len() >= outside => {
                let pad = if label.len() + 4 <= nearest.abs_diff(from).into() { " " } else { "" };
                let label = format!("{pad}{label}{pad}");
                canvas.put(
                    if nearest > from { from + 1 } else { from.saturating_sub(label.len() as u16) },
                    y,
                    &label,
                    style,
                );
                self.beside(span, y, state.trim_start(), StyleRole::Muted, canvas);
            }
            Some(label) => self.beside(span, y, &format!("{label}{state}"), style, canvas),
            None => {}
        }
    }
}
