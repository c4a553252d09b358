//! A short sequence diagram, with a pointer at one of its rows.

use std::collections::BTreeMap;

use ratatui::layout::Rect;

use crate::lab::trace_queries::exchanges::Exchange;
use crate::lab::trace_queries::node_states::StateHistory;
use crate::lab::trace_queries::standing::Standing;
use crate::lab::{Seek, Session};
use crate::sim::{Address, EventId};
use crate::tui::views::lifelines;
use crate::tui::views::message_chart::Chart;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::sequence::{Emphasis, Options, Spacing};
use crate::tui::widgets::theme::StyleRole;

/// The columns on the left of the messages, in which the pointer stands.
const MARGIN: u16 = 5;
/// A narrower diagram needs those columns for its labels.
const POINTER_FROM: u16 = 50;
/// The room for notes on the right of the last lifeline.
const NOTES_WIDTH: u16 = 22;

#[derive(Clone, Debug)]
pub(crate) struct Diagram {
    pub entries: Vec<Exchange>,
    /// The entry that the sentence is about.
    pub pointed: usize,
    pub history: StateHistory,
    /// What each node was at the time of that entry.
    pub standings: BTreeMap<Address, Standing>,
}

impl Diagram {
    /// Returns `None` if `event` is not among the entries.
    pub fn new(session: &Session, all: &[(EventId, Exchange)], event: EventId) -> Option<Diagram> {
        let pointed = all.iter().position(|(record, _)| *record == event)?;
        let entries: Vec<Exchange> = all.iter().map(|(_, entry)| entry.clone()).collect();
        let first = entries.iter().map(Exchange::first).min()?;
        let last = all.iter().map(|(record, _)| *record).max()?;
        let history = StateHistory::between(session, first, last);
        let mut then = session.clone();
        then.seek(Seek::Record(event));
        let scene = then.scene();
        let members = entries.iter().flat_map(Exchange::members);
        let standings =
            members.filter_map(|who| Some((who, then.standing_of(&scene, who)?))).collect();
        Some(Diagram { entries, pointed, history, standings })
    }

    /// Fills the canvas. `keys` are those that scroll up and down.
    pub fn draw(&self, scroll: isize, keys: [String; 2], canvas: &mut Canvas<'_>) {
        let Diagram { entries, pointed, history, standings } = self;
        let area = canvas.area;
        let margin = if area.width < POINTER_FROM { 0 } else { MARGIN };
        let at = Rect { x: area.x + margin, width: area.width - margin, ..area };
        let wanted = [&entries[*pointed]].into_iter().chain(entries).flat_map(Exchange::members);
        let lifeline = |who: Address| lifelines::headed(who.to_string(), standings.get(&who));
        let look = |index: usize| {
            (if index == *pointed { Emphasis::Selected } else { Emphasis::Past }, Spacing::Usual)
        };
        let members = Chart::members(wanted, at.width, canvas.theme);
        let mut chart = Chart::new(members, entries, lifeline, look);
        chart.sequence.scroll_keys = keys;
        let focus = chart.row_of(*pointed);
        let options = Options { focus, scroll, margins: [0, NOTES_WIDTH], ..Options::default() };
        let drawing = chart.draw(history, options, at, canvas);
        if let Some((_, row)) = drawing.rows.iter().find(|(row, _)| Some(*row) == focus)
            && margin > 0
        {
            canvas.put(area.x + 1, row.y, "──►", StyleRole::Accent);
        }
    }
}
