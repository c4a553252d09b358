//! Reads exchanges into a sequence diagram, for manual mode and explanations.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::lifelines;
use crate::lab::text::message_fields::ArrowLabel;
use crate::lab::trace_queries::exchanges::{self, Exchange, What};
use crate::lab::trace_queries::node_states::StateHistory;
use crate::lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use crate::sim::{Address, EventId};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::sequence::order::{Entry, Timing};
use crate::tui::widgets::sequence::{
    Drawing, Emphasis, End, Fate, Leg, Lifeline, Options, Row, Sequence, Shape, Spacing,
};
use crate::tui::widgets::stage::Loss;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The least room for a lifeline, with its name.
const PITCH_MIN: u16 = 7;

pub(crate) const fn loss(place: DropPoint) -> Loss {
    match place {
        DropPoint::Sender => Loss::AtSender,
        DropPoint::Link => Loss::OnTheWay,
        DropPoint::Receiver => Loss::AtReceiver,
    }
}

pub(crate) const fn timing(what: What) -> Timing {
    match what {
        What::Message(it) => Timing::Message { sent: it.sent.0, is_delayed: it.is_delayed },
        What::Life(_) => Timing::Life,
        What::Timeout => Timing::Timeout,
        What::Leads | What::Other => Timing::Other,
    }
}

/// Returns the shape of anything but a message.
pub(crate) const fn note(what: What) -> Shape {
    let (mark, ink) = match what {
        What::Life(state) => lifelines::mark(state),
        What::Timeout => (Some('◆'), StyleRole::Title),
        What::Leads => (Some('★'), StyleRole::Leader),
        What::Message(_) | What::Other => (None, StyleRole::Text),
    };
    Shape::Note(mark, ink)
}

pub(crate) fn labelled(row: Row, label: ArrowLabel) -> Row {
    Row { text: label.text, details: label.details, compact: Some(label.compact), ..row }
}

pub(crate) struct Chart {
    pub members: Vec<Address>,
    pub sequence: Sequence,
    /// The indices of the exchanges that each row shows.
    pub sources: Vec<Vec<usize>>,
}

impl Chart {
    /// Gives a lifeline to as many of `wanted` as fit in `width`, with the clients on the left.
    pub fn members(
        wanted: impl Iterator<Item = Address>,
        width: u16,
        theme: &Theme,
    ) -> Vec<Address> {
        let (mut seen, mut pitch) = (BTreeSet::new(), usize::from(PITCH_MIN));
        let first = wanted.filter(|it| seen.insert(*it)).zip(1..).map_while(|(who, count)| {
            pitch = pitch.max(theme.tell(who.to_string()).width() + 3);
            (count * pitch <= width.into()).then_some(who)
        });
        let mut members: Vec<_> = first.collect();
        members.sort_unstable_by_key(|it| (it.is_node(), *it));
        members
    }

    pub fn new(
        members: Vec<Address>,
        exchanges: &[Exchange],
        lifeline: impl Fn(Address) -> Lifeline,
        look: impl Fn(usize) -> (Emphasis, Spacing),
    ) -> Chart {
        let entry = |(index, it): (usize, &Exchange)| {
            let Entry { mut row, timing } = entry(&members, it);
            (row.emphasis, row.spacing) = look(index);
            Entry { row, timing }
        };
        let entries: Vec<Entry> = exchanges.iter().enumerate().map(entry).collect();
        let heading = |(index, who): (usize, &Address)| {
            let is_client = |it: &Address| matches!(it, Address::Client(_));
            let is_near_next = is_client(who) && members.get(index + 1).is_some_and(is_client);
            Lifeline { is_near_next, ..lifeline(*who) }
        };
        let lifelines = members.iter().enumerate().map(heading).collect();
        let words: BTreeSet<&str> =
            exchanges.iter().flat_map(|it| &it.label.lettered).copied().collect();
        let legend: Vec<String> =
            words.iter().map(|word| format!("{} = {word}", &word[..1])).collect();
        let mut sequence = Sequence { lifelines, legend: legend.join(", "), ..Sequence::default() };
        let sources = if members.is_empty() { Vec::new() } else { sequence.arrange(&entries) };
        Chart { members, sequence, sources }
    }

    pub fn row_of(&self, exchange: usize) -> Option<usize> {
        self.sources.iter().position(|it| it.contains(&exchange))
    }

    pub fn draw(
        &self,
        history: &StateHistory,
        options: Options,
        area: Rect,
        canvas: &mut Canvas<'_>,
    ) -> Drawing {
        let bars = |lifeline: usize, at: u32| {
            history.lasting(self.members[lifeline], EventId(at)).map(lifelines::bar)
        };
        self.sequence.draw(&bars, options, area, canvas)
    }
}

/// An exchange whose ends do not both have a lifeline is told in words.
fn entry(members: &[Address], it: &Exchange) -> Entry {
    let index = |who: Address| members.iter().position(|it| *it == who);
    let row = |from, shape, text| Row::new(it.at.0, from, shape, text);
    let Some(passage) = it.passage() else {
        let row = match index(it.who) {
            // A timer called `heartbeat` would be taken for the message.
            Some(from) if it.what == What::Timeout && !it.label.text.contains("time") => {
                row(from, note(it.what), format!("{} timer", it.label.text))
            }
            Some(from) => row(from, note(it.what), it.label.text.clone()),
            None => row(0, note(What::Other), format!("{}: {}", it.who, it.label.text)),
        };
        return Entry { row, timing: index(it.who).map_or(Timing::Other, |_| timing(it.what)) };
    };
    let fate = match passage.end {
        exchanges::End::Delivered => Fate::Arrives,
        exchanges::End::Lost(place) => Fate::Dies(loss(place)),
        exchanges::End::InFlight => Fate::InFlight,
        exchanges::End::Held => Fate::Held,
    };
    match (index(it.who), index(passage.to)) {
        (Some(from), Some(to)) if from != to => {
            let arrow = Shape::Arrow(vec![End { to, fate, leg: Leg::Whole }]);
            let row = labelled(row(from, arrow, String::new()), it.label.clone());
            Entry { row, timing: timing(it.what) }
        }
        (from, to) => {
            let state = match fate {
                Fate::Arrives => "",
                Fate::Dies(_) => ", lost",
                Fate::InFlight => ", in flight",
                Fate::Held => ", held",
            };
            let text = format!("{} {} → {}{state}", it.label.text, it.who, passage.to);
            Entry {
                row: row(from.or(to).unwrap_or(0), note(What::Other), text),
                timing: Timing::Other,
            }
        }
    }
}
