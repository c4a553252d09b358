//! What each member believes about one member.

use std::cmp::Reverse;

use super::Swim;
use super::message::Health;
use crate::protocols::common::diagram::{Body, Cell, Column, Diagram, Mark, Moment, Tone};
use crate::sim::collections::SmallMap;
use crate::sim::event_and_timer_text::{format_duration, join_with_and};
use crate::sim::{ProcessState, Span};

/// The largest group that is shown as a table.
const TABLE_MAX: usize = 9;

const fn mark(health: Health) -> (&'static str, Mark) {
    match health {
        Health::Alive => ("alive", Mark { tone: Tone::Good, glyph: '✓', means: "trusting it" }),
        Health::Suspect => {
            ("suspect", Mark { tone: Tone::Bad, glyph: '?', means: "suspecting it" })
        }
        Health::Dead => ("dead", Mark { tone: Tone::Bad, glyph: '✗', means: "counting it dead" }),
    }
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Swim>()?;
    let swim = states.protocol();
    let most_suspected = || {
        let mut counts: SmallMap<u16, usize> = SmallMap::new();
        let suspects = moment.correct().filter_map(|node| states.state(node).suspects.get_min());
        suspects.for_each(|(_, suspect)| *counts.entry(*suspect).or_default() += 1);
        counts.into_iter().max_by_key(|(node, count)| (*count, Reverse(*node))).map(|it| it.0)
    };
    let subject = moment.subject.or_else(most_suspected).unwrap_or(1);
    let belief = |node: u16| {
        let has_view = node != subject && moment.life(node) != ProcessState::Down;
        has_view.then(|| states.state(node).health(subject))
    };
    let cells = |node: u16| {
        let (state, says) = (states.state(node), belief(node).map(mark));
        let probe = state.probe.map(|probe| {
            let ack = if probe.answered { "acked" } else { "no ack yet" };
            Cell::plain(format!("n{}, {ack}", probe.target))
        });
        let says = says.map_or(Cell::BLANK, |(word, mark)| Cell::of(mark.tone, word));
        vec![says, probe.unwrap_or_else(Cell::none)]
    };
    let body = if moment.nodes.len() <= TABLE_MAX {
        let columns = vec![Column::new(format!("n{subject} is"), 7), Column::new("probes", 14)];
        moment.table(columns, cells)
    } else {
        Body::Marks(moment.all().map(|node| Some(mark(belief(node)?).1)).collect())
    };
    let opinions = [
        (Health::Alive, ["trusts it", "trust it"]),
        (Health::Suspect, ["suspects it", "suspect it"]),
        (Health::Dead, ["counts it dead", "count it dead"]),
    ];
    let opinions = opinions.into_iter().filter_map(|(health, [one, many])| {
        match moment.all().filter(|node| belief(*node) == Some(health)).count() {
            0 => None,
            1 => Some(format!("1 member {one}")),
            count => Some(format!("{count} members {many}")),
        }
    });
    let opinions = Some(join_with_and(&opinions.collect::<Vec<_>>(), "and"));
    let opinions = opinions.filter(|it| !it.is_empty()).map(|it| format!(" {it}."));
    let truth = match moment.life(subject) {
        ProcessState::Up => "is running",
        ProcessState::Paused => "is paused",
        ProcessState::Down => "has crashed",
    };
    let patience = format_duration(Span(swim.spec.period.0 * swim.patience()));
    let silent = if swim.spec.suspicion {
        format!("is suspected, and declared dead {patience} later unless it refutes")
    } else {
        "is declared dead".to_owned()
    };
    Some(Diagram {
        title: format!("What each member believes about n{subject}"),
        body,
        caption: format!("n{subject} {truth}.{}", opinions.unwrap_or_default()),
        rule: format!("A member that fails a probe {silent}. Probes carry the news."),
    })
}
