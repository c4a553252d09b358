//! The curve of phi, as one node computes it for another.

use super::{Detector, Peer, PhiAccrual, PhiSpec};
use crate::protocols::common::diagram::{
    Body, Cell, Curve, Detection, Diagram, Fact, Moment, POINTS, nodes_that,
};
use crate::protocols::common::topic::Topic;
use crate::sim::event_and_timer_text::format_duration;
use crate::sim::{Address, ProcessState, Span};

/// Formats a phi below 100. Rounds down, so that a value just below the threshold is not shown as
/// equal to it.
fn rounded(phi: f64) -> Option<String> {
    let level = libm::floor(phi.max(0.0).abs() * 10.0) / 10.0;
    (level < 100.0).then(|| format!("{level:.1}"))
}

/// Finds the silence at which `phi` reaches a level, to the millisecond and up to an hour.
fn silence_at(level: f64, phi: impl Fn(Span) -> f64) -> Span {
    let (mut below, mut above) = (Span::ZERO, Span::secs(3_600));
    while above - below > Span::millis(1) {
        let middle = Span(below.0.midpoint(above.0));
        if phi(middle) < level {
            below = middle;
        } else {
            above = middle;
        }
    }
    above
}

/// Abbreviates a list of nodes, as in `n2+1`.
fn first_and_count(nodes: &[Address]) -> Option<String> {
    nodes.split_first().map(|(first, others)| match others.len() {
        0 => first.to_string(),
        more => format!("{first}+{more}"),
    })
}

/// Describes the gap between heartbeats that the detector allows for.
fn allowance(peer: &Peer, spec: &PhiSpec) -> String {
    let mean = format_duration(Span(peer.window.mean_us() as u64));
    match (spec.detector, spec.acceptable_pause) {
        (Detector::Cassandra | Detector::Fixed(_), _) | (_, Span::ZERO) => mean,
        (_, pause) => format!("{mean} plus a {} pause", format_duration(pause)),
    }
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<PhiAccrual>()?;
    let spec = &states.protocol().spec;
    let observers = |subject: u16| {
        let running = moment.correct().filter(|node| moment.life(*node) == ProcessState::Up);
        let states = &states;
        running.filter_map(move |node| Some((node, states.state(node).peer(subject)?)))
    };
    let mut subjects = moment.member().into_iter().chain(moment.subject).chain([2, 1]);
    let (subject, (observer, peer)) = subjects.find_map(|it| Some((it, observers(it).next()?)))?;
    let silence_of = |node: u16, peer: &Peer| {
        let ((wall, monotonic), last) = (states.clocks(node, moment.now), peer.last_heartbeat_at);
        if spec.monotonic_clock { monotonic.since(last.monotonic) } else { wall.since(last.wall) }
    };
    let silence = silence_of(observer, peer);
    let judge = spec.judge();
    let (patience, threshold) = (judge.patience(&peer.window), spec.threshold.as_thousandths());
    let threshold = f64::from(threshold) / 1e3;
    let end = Span((patience.0 * 5 / 4).max(silence.0).max(POINTS));
    let phi = |silence: Span| judge.exact(silence, &peer.window);
    let level = rounded(phi(silence)).unwrap_or_else(|| "100 or more".to_owned());
    let curve = Curve {
        values: (1..=POINTS).map(|point| phi(Span(end.0 * point / POINTS))).collect(),
        reached: (silence.0 * POINTS / end.0) as usize,
        top: threshold * 1.5,
        threshold: Some(threshold),
        axis: "time without a heartbeat",
        end,
        marks: Vec::new(),
        detector: Some(Detection {
            observer: Address::Node(observer),
            subject: Address::Node(subject),
            timeout: patience,
            phi: level.clone(),
            silence,
            levels: [1.0, 2.0, 3.0].map(|level| silence_at(level, phi)),
        }),
        false_value: None,
    };

    let suspecting: Vec<u16> =
        observers(subject).filter(|(_, peer)| peer.suspected).map(|(node, _)| node).collect();
    let verdict = match &suspecting[..] {
        _ if phi(silence) >= threshold && !peer.suspected => {
            format!("n{observer} has not checked it yet.")
        }
        [] => format!("No running node suspects n{subject}."),
        nodes => format!("{} n{subject}.", nodes_that(nodes, ["suspects", "suspect"])),
    };
    let expected = allowance(peer, spec);
    let facts = |node: u16| {
        let suspects = first_and_count(&states.state(node).suspects().collect::<Vec<_>>());
        let phi = states.state(node).peer(subject).map(|peer| {
            let phi = rounded(judge.exact(silence_of(node, peer), &peer.window));
            Cell::plain(phi.unwrap_or_else(|| "100+".to_owned()))
        });
        let phi = Fact::new(format!("phi of n{subject}"), phi.unwrap_or_else(Cell::none));
        vec![Fact::or_none("suspects", suspects), phi]
    };
    Some(Diagram {
        frontier: None,
        topic: Some(Topic::Member(subject)),
        title: format!("Phi of n{subject}, as n{observer} computes it"),
        body: Body::Curve(curve),
        caption: format!(
            "Phi is {level} after {} of silence; it expects {expected}. {verdict}",
            format_duration(silence)
        ),
        cards: moment.cards(facts),
        rule: format!("Phi reaches {threshold} after {}.", format_duration(patience)),
    })
}

/// Shows the curve of a node that is suspected, whichever node has just acted.
pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<PhiAccrual>()?;
    let is_suspected = |subject: &u16| {
        moment
            .correct()
            .any(|node| states.state(node).peer(*subject).is_some_and(|it| it.suspected))
    };
    diagram(&Moment { subject: moment.all().find(is_suspected), ..*moment })
}
