//! Shows what each SWIM member believes about one member, the *subject*: alive, suspect or dead.
//!
//! A small group is shown as a table. In a large group, each member gets a `Mark`, a symbol for its
//! belief. The caption describes a *probe* in progress: one member pings another, and asks helpers
//! to ping it too if no ack arrives.

use std::cmp::Reverse;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::kernel::node_states::NodeStates;
use faultlab_sim::{Address, EventKind, ProcessState, Record, Span};

use super::Swim;
use super::message::{ACK, Health, PING, PING_REQUEST};
use super::state::{Probe, State};
use crate::protocols::common::diagram::{Body, Cell, Column, Diagram, Fact, Mark, Tone, names};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::has_kind;

/// The largest group that is shown as a table.
const TABLE_MAX: usize = 9;
/// The largest group in which all beliefs fit side by side.
const MATRIX_MAX: usize = 4;
/// Maximum number of members whose lists of dead members are read to choose the subject.
const OBSERVERS_MAX: usize = 32;
/// The subject if nothing suggests another.
const DEFAULT_SUBJECT: u16 = 1;

type States<'a> = NodeStates<'a, Swim>;

/// A probe, with the member that started it.
#[derive(Clone, Copy)]
struct ShownProbe {
    prober: u16,
    target: u16,
    is_acked: bool,
}

/// Shows the beliefs about the member whose probes the screen is showing, or else about the one
/// that `choose_subject` picks.
pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Swim>()?;
    let subject = moment.followed_member().or_else(|| choose_subject(moment, &states));
    Some(beliefs_diagram(moment, &states, subject.unwrap_or(DEFAULT_SUBJECT)))
}

/// Shows the beliefs about the member that is being probed or, in a small group, about every
/// member. This is for manual mode, in which the user chooses each next event.
pub(super) fn detailed_diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Swim>()?;
    let probed = probed_member(moment, &states);
    // In manual mode, `fault_target` is the member that has just acted. Replace it, so that
    // `choose_subject` does not favour that member.
    let about_probed = Moment { fault_target: probed, ..*moment };
    let subject = probed.or_else(|| choose_subject(&about_probed, &states));
    let mut diagram = beliefs_diagram(&about_probed, &states, subject.unwrap_or(DEFAULT_SUBJECT));

    if moment.nodes.len() <= MATRIX_MAX
        && let Body::Table(table) = &mut diagram.body
    {
        // Replace the subject's column with one for each member.
        table
            .columns
            .splice(..1, moment.node_numbers().map(|node| Column::new(format!("n{node} is"), 7)));
        for (address, cells) in &mut table.rows {
            let observer = address.node()?;
            let state = states.state(observer);
            let cell_about = |node: u16| {
                if node == observer { Cell::BLANK } else { health_cell(state.health(node)) }
            };
            cells.splice(..1, moment.node_numbers().map(cell_about));
        }
        "What each member believes".clone_into(&mut diagram.title);
    }
    Some(diagram)
}

/// Returns the member that is being probed, for manual mode. If the member in `fault_target` is
/// probing another, that probe is preferred.
fn probed_member(moment: &Moment<'_>, states: &States<'_>) -> Option<u16> {
    if let Some(probe) = moment.fault_target.and_then(|node| states.state(node).probe) {
        return Some(probe.target);
    }
    // Any other probe might not match the messages that the screen is following.
    if moment.is_following() {
        return None;
    }
    // `false` sorts first, so a probe without an ack is preferred.
    let probe = current_probes(moment, states).min_by_key(|probe| probe.is_acked)?;
    Some(probe.target)
}

/// Returns a member that is wrongly declared dead, or else a suspected one, or else the target of
/// the latest fault.
fn choose_subject(moment: &Moment<'_>, states: &States<'_>) -> Option<u16> {
    let fault_target = moment.fault_target;
    // In a lesson, prefer the fault's target, because the lesson's text is about that member.
    if moment.is_in_lesson {
        return fault_target.or_else(|| most_suspected(moment, states));
    }
    let observers = moment.correct_nodes().take(OBSERVERS_MAX);
    let declared_dead = observers.flat_map(|node| states.state(node).dead.iter().copied());
    let mut wrongly_dead =
        declared_dead.filter(|node| moment.process_state(*node) != ProcessState::Down);
    most_frequent(moment, &mut wrongly_dead)
        .or_else(|| most_suspected(moment, states))
        .or(fault_target)
}

/// Takes from each member the suspect whose timeout expires first, and returns the most frequent.
fn most_suspected(moment: &Moment<'_>, states: &States<'_>) -> Option<u16> {
    let next_expiries =
        moment.correct_nodes().filter_map(|node| states.state(node).suspects.get_min());
    most_frequent(moment, &mut next_expiries.map(|(_, suspect)| *suspect))
}

/// Returns the most frequent node. A tie goes to the fault's target, and then to the lowest ID.
fn most_frequent(moment: &Moment<'_>, nodes: &mut dyn Iterator<Item = u16>) -> Option<u16> {
    let mut counts: SmallMap<u16, usize> = SmallMap::new();
    for node in nodes {
        *counts.entry(node).or_default() += 1;
    }
    let (node, _) = counts
        .into_iter()
        .max_by_key(|(node, count)| (*count, Some(*node) == moment.fault_target, Reverse(*node)))?;
    Some(node)
}

/// Builds the diagram about `subject`: a table and cards for a small group, or else marks.
fn beliefs_diagram(moment: &Moment<'_>, states: &States<'_>, subject: u16) -> Diagram {
    let probe = choose_probe(moment, states, subject);
    let caption = match probe {
        Some(probe) => describe_probe(moment, probe),
        None if moment.is_following() => describe_suspicions(moment, states, subject),
        None => String::new(),
    };

    let mut cards = Vec::new();
    let body = if moment.nodes.len() <= TABLE_MAX {
        cards = moment.cards(|node| card(moment, states.state(node), node, subject));
        table(moment, states, subject)
    } else {
        let marks = moment.node_numbers().map(|node| mark(moment, states, node, subject)).collect();
        Body::Marks(marks, probe.map(|probe| [probe.prober, probe.target].map(Address::Node)))
    };

    Diagram {
        frontier: None,
        topic: Some(Topic::Member(subject)),
        title: format!("What each member believes about n{subject}"),
        body,
        caption,
        cards,
        rule: rule(states.protocol()),
    }
}

/// Returns what `node` believes about the subject, or `None` if it is the subject or has crashed.
fn belief(moment: &Moment<'_>, states: &States<'_>, node: u16, subject: u16) -> Option<Health> {
    let is_observer = node != subject && moment.process_state(node) != ProcessState::Down;
    is_observer.then(|| states.state(node).health(subject))
}

fn table(moment: &Moment<'_>, states: &States<'_>, subject: u16) -> Body {
    let columns = vec![
        Column::new(format!("n{subject} is"), 7).showing(&["alive", "suspect", "dead"]),
        Column::new("probes", 14).showing(&["n#, acked", "n#, no ack yet"]),
    ];
    moment.table(columns, |node| {
        vec![
            belief(moment, states, node, subject).map_or(Cell::BLANK, health_cell),
            states.state(node).probe.map_or_else(Cell::none, probe_cell),
        ]
    })
}

fn health_cell(health: Health) -> Cell {
    let tone = if health == Health::Alive { Tone::Good } else { Tone::Bad };
    Cell::of(tone, health_name(health))
}

pub(super) const fn health_name(health: Health) -> &'static str {
    match health {
        Health::Alive => "alive",
        Health::Suspect => "suspect",
        Health::Dead => "dead",
    }
}

fn probe_cell(probe: Probe) -> Cell {
    let status = if probe.answered { "acked" } else { "no ack yet" };
    Cell::plain(format!("n{}, {status}", probe.target))
}

/// Lists the facts in a member's box on the screen: what it believes about the subject, how many
/// peers it trusts, and its probe target.
fn card(moment: &Moment<'_>, state: &State, node: u16, subject: u16) -> Vec<Fact> {
    let health = state.health(subject);
    let belief = if node == subject {
        Cell::of(Tone::Muted, "itself")
    } else if health == Health::Alive {
        health_cell(health)
    } else {
        Cell::plain(health_name(health))
    };
    let peer_count = moment.nodes.len() - 1;
    let trusted =
        moment.node_numbers().filter(|peer| *peer != node && state.health(*peer) == Health::Alive);
    vec![
        Fact::new(format!("n{subject} is"), belief),
        Fact::new("trusts", Cell::plain(format!("{} of {peer_count}", trusted.count()))),
        Fact::or_none("probes", state.probe.map(|probe| Address::Node(probe.target))),
    ]
}

fn mark(moment: &Moment<'_>, states: &States<'_>, node: u16, subject: u16) -> Option<Mark> {
    if node == subject {
        return Some(Mark { tone: Tone::Good, glyph: '■', legend: "being watched" });
    }
    Some(match belief(moment, states, node, subject)? {
        Health::Alive => Mark { tone: Tone::Good, glyph: '●', legend: "trusting it" },
        Health::Suspect => Mark { tone: Tone::Bad, glyph: '◐', legend: "suspecting it" },
        Health::Dead => Mark { tone: Tone::Bad, glyph: '○', legend: "counting it dead" },
    })
}

/// Chooses the probe that the caption describes.
fn choose_probe(moment: &Moment<'_>, states: &States<'_>, subject: u16) -> Option<ShownProbe> {
    let mut probes = current_probes(moment, states);
    // The caption must match the followed messages. If n1 began them by pinging the subject, only
    // n1's probe of the subject does.
    if let Some(followed) = moment.followed {
        return probes.find(|probe| {
            probe.target == subject && followed.initiator == Some(Address::Node(probe.prober))
        });
    }
    // `false` sorts first, so this prefers a probe of the subject, and then one without an ack.
    probes.min_by_key(|probe| (probe.target != subject, probe.is_acked))
}

/// Lists the probe of each correct, running member that has one.
fn current_probes(moment: &Moment<'_>, states: &States<'_>) -> impl Iterator<Item = ShownProbe> {
    let running =
        moment.correct_nodes().filter(|node| moment.process_state(*node) == ProcessState::Up);
    running.filter_map(|prober| {
        let Probe { target, answered } = states.state(prober).probe?;
        Some(ShownProbe { prober, target, is_acked: answered })
    })
}

/// Says how far a probe has got, as in `n1 ─ping─► n2 ─ack─► n1`.
fn describe_probe(moment: &Moment<'_>, probe: ShownProbe) -> String {
    let ShownProbe { prober, target, is_acked } = probe;
    let ping = format!("n{prober} ─ping─► n{target}");
    if is_acked {
        return match ack_sender(moment, probe) {
            Some(helper) if helper != Address::Node(target) => {
                format!("n{prober} got the ack of n{target} through {helper}.")
            }
            _ => format!("{ping} ─ack─► n{prober}"),
        };
    }

    let helpers = helpers_asked(moment, probe);
    if !helpers.is_empty() {
        format!("{ping}: no ack, so it asks {} to try.", names(&helpers))
    } else if moment.is_following() {
        format!("{ping}: no ack has arrived yet.")
    } else {
        format!("{ping}: no ack yet.")
    }
}

/// Returns the sender of the latest ack of a probe: its target, or a helper that forwarded the ack.
fn ack_sender(moment: &Moment<'_>, probe: ShownProbe) -> Option<Address> {
    for record in recent_records_at(moment, probe.prober) {
        if let EventKind::Delivered { from, detail } = &record.what
            && has_kind(detail, &ACK)
        {
            let [target, prober, ..] = detail.values;
            if target == u64::from(probe.target) && prober == u64::from(probe.prober) {
                return Some(*from);
            }
        }
    }
    None
}

/// Lists the members that the prober has asked to ping the target, in ascending order.
fn helpers_asked(moment: &Moment<'_>, probe: ShownProbe) -> Vec<u16> {
    let mut helpers = Vec::new();
    for record in recent_records_at(moment, probe.prober) {
        let EventKind::Sent { to, detail } = &record.what else { continue };
        let Some(receiver) = to.node() else { continue };
        // Requests from before the member's latest ping of the target belong to an earlier probe.
        if receiver == probe.target && has_kind(detail, &PING) {
            break;
        }
        if has_kind(detail, &PING_REQUEST) {
            helpers.push(receiver);
        }
    }
    helpers.sort_unstable();
    helpers
}

/// Lists a node's recent trace records, newest first.
fn recent_records_at<'a>(moment: &Moment<'a>, node: u16) -> impl Iterator<Item = &'a Record> {
    moment.recent_records().filter(move |record| record.who == Some(Address::Node(node)))
}

/// Says how many members have declared the subject dead, or else how many suspect it.
fn describe_suspicions(moment: &Moment<'_>, states: &States<'_>, subject: u16) -> String {
    let beliefs = moment.node_numbers().filter_map(|node| belief(moment, states, node, subject));
    let count = |health: Health| beliefs.clone().filter(|belief| *belief == health).count();
    let total = beliefs.clone().count();
    match (count(Health::Suspect), count(Health::Dead)) {
        (0, 0) => format!("No member suspects n{subject}."),
        (suspect, 0) => format!(
            "n{subject} is suspected by {suspect} of {total} members. They wait for a refutation."
        ),
        (_, dead) => format!("n{subject} is declared dead by {dead} of {total} members."),
    }
}

/// Says what happens to a member that fails a probe.
fn rule(swim: &Swim) -> String {
    let consequence = if swim.spec.suspicion {
        let suspicion_periods = swim.suspicion_timeout();
        let timeout = format_duration(Span(swim.spec.period.0 * suspicion_periods));
        format!("is suspected, and declared dead {timeout} later unless it refutes")
    } else {
        "is declared dead".to_owned()
    };
    format!("A member that fails a probe {consequence}. Probes carry the news.")
}
