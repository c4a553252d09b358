//! The sequence diagram of manual mode, with the messages that wait for the user.

use ratatui::layout::Rect;

use crate::lab::trace_queries::exchanges::{self, Exchange};
use crate::lab::trace_queries::node_states::StateHistory;
use crate::sim::script::Sentence;
use crate::sim::{Address, EventId};
use crate::tui::lab::Lab;
use crate::tui::views::lifelines;
use crate::tui::views::message_chart::Chart;
use crate::tui::views::view_inputs::{Drawn, Hit, Pane, Selection};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::sequence::{Emphasis, Lifeline, Options, PITCH_NEAR, Spacing};
use crate::tui::widgets::theme::StyleRole;

/// Room is kept for this many rows from the start, so that the first ones do not move.
const ROWS_EXPECTED: usize = 8;
/// The room for notes and details on the right of the last lifeline.
const NOTES_WIDTH: u16 = 20;
/// The lifelines for which the layout makes room. Any others get what is left.
const LIFELINES_MAX: usize = 9;

pub(super) struct Messages {
    exchanges: Vec<Exchange>,
    /// The number of exchanges that are over. One follows for each waiting message.
    past: usize,
    /// Everyone who should have a lifeline, the most important first.
    wanted: Vec<Address>,
}

impl Messages {
    pub fn read(lab: &Lab) -> Messages {
        let (session, exchanges) = (lab.session(), exchanges::read(lab.session()));
        let past = exchanges.len() - session.waiting().len();
        let selected = super::selected(lab).map(|it| &exchanges[past + it]);
        let involved =
            selected.into_iter().chain(exchanges.iter().rev()).flat_map(Exchange::members);
        // The clients of a script have their lifelines from its start, so that nothing moves.
        let cues = session.director().into_iter().flat_map(|it| &it.cues);
        let clients = cues.filter_map(|cue| match cue.sentence {
            Sentence::Request { client, .. } => Some(client),
            _ => None,
        });
        let own = (!lab.follows_script() && lab.scene.clients > 0).then_some(Address::Client(1));
        let nodes = lab.scene.nodes.iter().map(|it| it.address);
        let all = [lab.selected_member()]
            .into_iter()
            .chain(involved)
            .chain(nodes)
            .chain(clients)
            .chain(own);
        let mut seen = std::collections::BTreeSet::new();
        let wanted = all.filter(|it| seen.insert(*it)).collect();
        Messages { exchanges, past, wanted }
    }

    /// Returns the width that the lifelines take, if those of nodes are `pitch` apart.
    pub fn width(&self, pitch: u16) -> u16 {
        let shown = || self.wanted.iter().take(LIFELINES_MAX);
        let (nodes, others) = (
            shown().filter(|it| it.is_node()).count() as u16,
            shown().filter(|it| !it.is_node()).count() as u16,
        );
        (nodes.max(3) * pitch + others.min(1) * pitch / 2) + others.saturating_sub(1) * PITCH_NEAR
    }

    /// Returns how an exchange looks. What the latest action led to stands out.
    fn look(
        &self,
        lab: &Lab,
        index: usize,
        (selected, since): (Option<usize>, EventId),
    ) -> (Emphasis, Spacing) {
        let at = self.exchanges[index].at;
        let emphasis = match index {
            _ if Some(index) == selected => Emphasis::Selected,
            _ if at >= since => Emphasis::New,
            _ => Emphasis::Past,
        };
        let before = index.checked_sub(1).map_or(at, |it| self.exchanges[it].at);
        let mut begun = lab.session().director().into_iter().flat_map(|it| &it.begun);
        let begins =
            begun.any(|(cue, first)| !cue.sentence.is_rule() && before < *first && *first <= at);
        (emphasis, if begins { Spacing::Apart } else { Spacing::Usual })
    }

    pub fn draw(
        &self,
        lab: &Lab,
        scroll_keys: [String; 2],
        area: Rect,
        canvas: &mut Canvas<'_>,
        drawn: &mut Drawn,
    ) {
        let (session, selected) = (lab.session(), super::selected(lab).map(|it| self.past + it));
        let lifeline = |who: Address| {
            let mut it =
                lifelines::headed(who.to_string(), session.standing_of(&lab.scene, who).as_ref());
            if who.is_node()
                && !session.panel().truth().knows(who)
                && it.role_ink != StyleRole::Active
            {
                (it.role, it.role_ink) = ("Byzantine".to_owned(), StyleRole::Active);
            }
            let is_in_control =
                !lab.follows_script() || matches!(lab.selection(), Selection::Member(_));
            Lifeline {
                ink: if is_in_control && who == lab.selected_member() {
                    StyleRole::Selection
                } else {
                    it.ink
                },
                ..it
            }
        };
        let (members, since) = (
            Chart::members(self.wanted.iter().copied(), area.width, canvas.theme),
            lab.action_start(),
        );
        let mut chart = Chart::new(members, &self.exchanges, lifeline, |it| {
            self.look(lab, it, (selected, since))
        });
        let now = session.next_record();
        let first = self.exchanges.iter().map(Exchange::first).min().unwrap_or(now);
        chart.sequence.scroll_keys = scroll_keys;
        let options = Options {
            focus: selected.and_then(|it| chart.row_of(it)),
            scroll: lab.manual.scroll,
            rows_expected: ROWS_EXPECTED,
            margins: [0, NOTES_WIDTH],
            ..Options::default()
        };
        let drawing =
            chart.draw(&StateHistory::between(session, first, now), options, area, canvas);
        for (who, name) in chart.members.iter().zip(drawing.names) {
            let at = Rect::new(name.x.saturating_sub(1), name.y, name.width + 2, 2);
            drawn.hits.push(Hit { area: at, pane: Pane::Grid, target: Selection::Member(*who) });
        }
        for (row, Rect { y, .. }) in drawing.rows {
            let waiting = chart.sources[row].first().and_then(|it| it.checked_sub(self.past));
            drawn.rows.extend(waiting.map(|it| (Rect { y, height: 1, ..area }, it)));
        }
    }
}
