//! What each member believes about one member.

use std::cmp::Reverse;

use super::Swim;
use super::message::Health;
use super::message::PING_REQUEST;
use super::message::{ACK, PING};
use super::state::Probe;
use crate::protocols::common::diagram::names;
use crate::protocols::common::diagram::{Body, Cell, Column, Diagram, Fact, Mark, Moment, Tone};
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::is;
use crate::sim::collections::SmallMap;
use crate::sim::event_and_timer_text::format_duration;
use crate::sim::{Address, EventKind};
use crate::sim::{ProcessState, Span};

/// The largest group that is shown as a table.
const TABLE_MAX: usize = 9;
/// The largest group in which all beliefs fit side by side.
const MATRIX_MAX: usize = 4;
/// The most members whose lists of the dead are read.
const OBSERVERS_MAX: usize = 32;

pub(super) const fn mark(health: Health) -> (&'static str, Mark) {
    match health {
        Health::Alive => ("alive", Mark { tone: Tone::Good, glyph: '●', means: "trusting it" }),
        Health::Suspect => {
            ("suspect", Mark { tone: Tone::Bad, glyph: '◐', means: "suspecting it" })
        }
        Health::Dead => ("dead", Mark { tone: Tone::Bad, glyph: '○', means: "counting it dead" }),
    }
}

/// Returns one member and its current probe: of `subject` if there is one, and an unanswered one first.
fn current_probe(moment: &Moment<'_>, subject: u16) -> Option<(u16, Probe)> {
    let states = moment.states::<Swim>()?;
    let running = moment.correct().filter(|node| moment.life(*node) == ProcessState::Up);
    let probes = running.filter_map(|node| Some((node, states.state(node).probe?)));
    let is_followed = |(node, probe): &(u16, Probe)| {
        moment
            .followed
            .is_none_or(|it| probe.target == subject && it.initiator == Some(Address::Node(*node)))
    };
    probes.filter(is_followed).min_by_key(|(_, it)| (it.target != subject, it.answered))
}

fn probe(moment: &Moment<'_>, subject: u16) -> Option<String> {
    let (node, probe) = current_probe(moment, subject)?;
    let ping = format!("n{node} ─ping─► n{}", probe.target);
    if probe.answered {
        let own = moment.recent().filter(|record| record.who == Some(Address::Node(node)));
        let mut acks = own.filter_map(|record| match &record.what {
            EventKind::Delivered { from, detail } if is(detail, &ACK) => {
                Some((*from, detail.values))
            }
            _ => None,
        });
        let ack = acks.find(|(_, values)| values[..2] == [probe.target, node].map(u64::from));
        return Some(
            match ack.map(|it| it.0).filter(|from| *from != Address::Node(probe.target)) {
                Some(helper) => {
                    format!("n{node} got the ack of n{} through {helper}.", probe.target)
                }
                None => format!("{ping} ─ack─► n{node}"),
            },
        );
    }
    // Requests from before the member's latest ping of the target belong to an earlier probe.
    let own = moment.recent().filter(|record| record.who == Some(Address::Node(node)));
    let sent = own.filter_map(|record| match &record.what {
        EventKind::Sent { to, detail } => Some((to.node()?, detail)),
        _ => None,
    });
    let since = sent.take_while(|(to, detail)| *to != probe.target || !is(detail, &PING));
    let mut helpers: Vec<u16> =
        since.filter(|(_, it)| is(it, &PING_REQUEST)).map(|(to, _)| to).collect();
    helpers.sort_unstable();
    Some(match helpers[..] {
        [] if moment.followed.is_some() => format!("{ping}: no ack has arrived yet."),
        [] => format!("{ping}: no ack yet."),
        _ => format!("{ping}: no ack, so it asks {} to try.", names(&helpers)),
    })
}

/// Returns the member that is wrongly dead, or else suspected, or else the target of the fault.
fn most_doubted(moment: &Moment<'_>) -> Option<u16> {
    let states = moment.states::<Swim>()?;
    let observers = || moment.correct().map(|node| states.state(node));
    let commonest = |nodes: &mut dyn Iterator<Item = u16>| {
        let mut counts: SmallMap<u16, usize> = SmallMap::new();
        nodes.for_each(|node| *counts.entry(node).or_default() += 1);
        let rank =
            |(node, count): &(u16, usize)| (*count, Some(*node) == moment.subject, Reverse(*node));
        counts.into_iter().max_by_key(rank).map(|it| it.0)
    };
    let suspected = || commonest(&mut observers().filter_map(|it| Some(it.suspects.get_min()?.1)));
    // A lesson's text is about the node that it has hit.
    if moment.is_in_lesson {
        return moment.subject.or_else(suspected);
    }
    let dead = observers().take(OBSERVERS_MAX).flat_map(|it| it.dead.iter().copied());
    commonest(&mut dead.filter(|node| moment.life(*node) != ProcessState::Down))
        .or_else(suspected)
        .or(moment.subject)
}

/// Counts the members that doubt the subject.
fn doubts(moment: &Moment<'_>, subject: u16) -> Option<String> {
    let states = moment.states::<Swim>()?;
    let others = moment.all().filter(|it| *it != subject && moment.life(*it) != ProcessState::Down);
    let count =
        |health| others.clone().filter(|it| states.state(*it).health(subject) == health).count();
    let all = others.clone().count();
    Some(match (count(Health::Suspect), count(Health::Dead)) {
        (0, 0) => format!("No member suspects n{subject}."),
        (suspect, 0) => format!(
            "n{subject} is suspected by {suspect} of {all} members. They wait for a refutation."
        ),
        (_, dead) => format!("n{subject} is declared dead by {dead} of {all} members."),
    })
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    beliefs(moment, moment.member().or_else(|| most_doubted(moment)).unwrap_or(1))
}

fn beliefs(moment: &Moment<'_>, subject: u16) -> Option<Diagram> {
    let states = moment.states::<Swim>()?;
    let swim = states.protocol();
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
    let facts = |node: u16| {
        let (state, others) = (states.state(node), moment.nodes.len() - 1);
        let belief = match mark(state.health(subject)) {
            _ if node == subject => Cell::of(Tone::Muted, "itself"),
            (word, Mark { tone: Tone::Good, .. }) => Cell::of(Tone::Good, word),
            (word, _) => Cell::plain(word),
        };
        let trusted = moment.all().filter(|it| *it != node && state.health(*it) == Health::Alive);
        vec![
            Fact::new(format!("n{subject} is"), belief),
            Fact::new("trusts", Cell::plain(format!("{} of {others}", trusted.count()))),
            Fact::or_none("probes", state.probe.map(|it| Address::Node(it.target))),
        ]
    };
    let body = if moment.nodes.len() <= TABLE_MAX {
        let columns = vec![
            Column::new(format!("n{subject} is"), 7).showing(&["alive", "suspect", "dead"]),
            Column::new("probes", 14).showing(&["n#, acked", "n#, no ack yet"]),
        ];
        moment.table(columns, cells)
    } else {
        let itself = |node| {
            (node == subject).then_some(Mark {
                tone: Tone::Good,
                glyph: '■',
                means: "being watched",
            })
        };
        Body::Marks(
            moment.all().map(|node| itself(node).or_else(|| Some(mark(belief(node)?).1))).collect(),
            current_probe(moment, subject).map(|(node, it)| [node, it.target].map(Address::Node)),
        )
    };
    let patience = format_duration(Span(swim.spec.period.0 * swim.patience()));
    let silent = if swim.spec.suspicion {
        format!("is suspected, and declared dead {patience} later unless it refutes")
    } else {
        "is declared dead".to_owned()
    };
    Some(Diagram {
        frontier: None,
        topic: Some(Topic::Member(subject)),
        title: format!("What each member believes about n{subject}"),
        body,
        caption: probe(moment, subject)
            .or_else(|| moment.followed.and_then(|_| doubts(moment, subject)))
            .unwrap_or_default(),
        cards: if moment.nodes.len() <= TABLE_MAX { moment.cards(facts) } else { Vec::new() },
        rule: format!("A member that fails a probe {silent}. Probes carry the news."),
    })
}

/// Shows the beliefs about the member that is being probed, or in a small group about all.
pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Swim>()?;
    let own = moment.subject.and_then(|node| states.state(node).probe);
    let probed = own.or_else(|| Some(current_probe(moment, 0)?.1)).map(|it| it.target);
    let subject = probed.or_else(|| most_doubted(&Moment { subject: None, ..*moment }));
    let mut diagram = beliefs(&Moment { subject: probed, ..*moment }, subject.unwrap_or(1))?;
    if let (Body::Table(table), ..=MATRIX_MAX) = (&mut diagram.body, moment.nodes.len()) {
        table.columns.splice(..1, moment.all().map(|it| Column::new(format!("n{it} is"), 7)));
        for (node, cells) in &mut table.rows {
            let (node, state) = (node.node()?, states.state(node.node()?));
            let belief = |other: u16| match mark(state.health(other)) {
                _ if other == node => Cell::BLANK,
                (word, mark) => Cell::of(mark.tone, word),
            };
            cells.splice(..1, moment.all().map(belief));
        }
        "What each member believes".clone_into(&mut diagram.title);
    }
    Some(diagram)
}
