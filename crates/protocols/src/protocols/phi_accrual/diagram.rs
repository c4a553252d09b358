//! Charts the suspicion level phi against the time without a heartbeat.
//!
//! The curve is the one that a single node, the *observer*, computes for a node that it monitors,
//! the *subject*. Phi grows with the *silence*, the time since the subject's last heartbeat. The
//! observer suspects the subject once phi reaches a threshold.

use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::kernel::node_states::NodeStates;
use faultlab_sim::{Address, ProcessState, Span};

use super::{Detector, Peer, PhiAccrual, PhiSpec};
use crate::protocols::common::diagram::{
    Body, Cell, Curve, Detection, Diagram, Fact, POINTS, nodes_that,
};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;

/// The subjects to try, in order, if neither the screen nor a fault suggests one.
const DEFAULT_SUBJECTS: [u16; 2] = [2, 1];

type States<'a> = NodeStates<'a, PhiAccrual>;

/// One observer's present view of one subject.
struct Observation<'a> {
    spec: &'a PhiSpec,
    observer: u16,
    subject: u16,
    /// The observer's detector state for the subject.
    peer: &'a Peer,
    /// Time since the last heartbeat, by the observer's clock.
    silence: Span,
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<PhiAccrual>()?;
    let observation = choose_observation(moment, &states)?;
    let Observation { spec, observer, subject, peer, silence } = observation;
    // The silence at which phi reaches the threshold.
    let timeout = spec.judge().effective_timeout(&peer.window);

    let caption = format!(
        "Phi is {} after {} of silence; it expects {}. {}",
        observation.phi_text(),
        format_duration(silence),
        observation.describe_expected_interval(),
        describe_suspicions(moment, &states, &observation),
    );
    Some(Diagram {
        frontier: None,
        topic: Some(Topic::Member(subject)),
        title: format!("Phi of n{subject}, as n{observer} computes it"),
        body: Body::Curve(observation.curve(timeout)),
        caption,
        cards: moment.cards(|node| card(moment, &states, node, subject)),
        rule: format!(
            "Phi reaches {} after {}.",
            observation.threshold(),
            format_duration(timeout)
        ),
    })
}

/// Shows the curve of the first suspected node, by treating it as the fault's target. This is for
/// manual mode, in which the user chooses each next event.
pub(super) fn detailed_diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<PhiAccrual>()?;
    let is_suspected = |subject: &u16| {
        moment
            .correct_nodes()
            .any(|node| states.state(node).peer(*subject).is_some_and(|peer| peer.suspected))
    };
    diagram(&Moment { fault_target: moment.node_numbers().find(is_suspected), ..*moment })
}

/// Chooses the subject and the observer. The subject is the node whose heartbeats the screen is
/// showing, or else the target of the latest fault, or else a default. A subject that no running
/// node monitors is skipped. The observer is the first running node that monitors it.
fn choose_observation<'a>(moment: &Moment<'_>, states: &States<'a>) -> Option<Observation<'a>> {
    let followed_node = moment.followed_member();
    let fault_target = moment.fault_target;
    let mut subjects = [followed_node, fault_target].into_iter().flatten().chain(DEFAULT_SUBJECTS);
    subjects.find_map(|subject| {
        running_nodes(moment)
            .find_map(|observer| Observation::of(moment, states, observer, subject))
    })
}

fn running_nodes(moment: &Moment<'_>) -> impl Iterator<Item = u16> {
    moment.correct_nodes().filter(|node| moment.process_state(*node) == ProcessState::Up)
}

impl<'a> Observation<'a> {
    /// Returns `None` if the observer does not monitor the subject.
    fn of(
        moment: &Moment<'_>,
        states: &States<'a>,
        observer: u16,
        subject: u16,
    ) -> Option<Observation<'a>> {
        let spec = &states.protocol().spec;
        let peer = states.state(observer).peer(subject)?;
        let clocks = states.clocks(observer, moment.now);
        let silence = if spec.monotonic_clock {
            clocks.monotonic.since(peer.last_heartbeat_at.monotonic)
        } else {
            clocks.wall.since(peer.last_heartbeat_at.wall)
        };
        Some(Observation { spec, observer, subject, peer, silence })
    }

    fn phi_after(&self, silence: Span) -> f64 {
        self.spec.judge().exact(silence, &self.peer.window)
    }

    fn phi(&self) -> f64 {
        self.phi_after(self.silence)
    }

    fn phi_text(&self) -> String {
        format_phi(self.phi(), "100 or more")
    }

    fn threshold(&self) -> f64 {
        f64::from(self.spec.threshold.as_thousandths()) / 1e3
    }

    /// Plots phi against the silence, in `POINTS` equal steps. `timeout` is the silence at which
    /// phi reaches the threshold. The plot extends 25% beyond the timeout, or to the present if
    /// that is later, and 50% above the threshold. `reached` is the number of points that are in
    /// the past.
    fn curve(&self, timeout: Span) -> Curve {
        let end = Span((timeout.0 * 5 / 4).max(self.silence.0).max(POINTS));
        Curve {
            values: (1..=POINTS)
                .map(|point| self.phi_after(Span(end.0 * point / POINTS)))
                .collect(),
            reached: (self.silence.0 * POINTS / end.0) as usize,
            top: self.threshold() * 1.5,
            threshold: Some(self.threshold()),
            axis: "time without a heartbeat",
            end,
            marks: Vec::new(),
            detector: Some(Detection {
                observer: Address::Node(self.observer),
                subject: Address::Node(self.subject),
                timeout,
                phi: self.phi_text(),
                silence: self.silence,
                levels: [1.0, 2.0, 3.0].map(|level| self.silence_at(level)),
            }),
            false_value: None,
        }
    }

    /// Finds by bisection the silence at which phi reaches a level, to the millisecond and up to an
    /// hour.
    fn silence_at(&self, level: f64) -> Span {
        let mut below = Span::ZERO;
        let mut above = Span::secs(3_600);
        while above - below > Span::millis(1) {
            let middle = Span(below.0.midpoint(above.0));
            if self.phi_after(middle) < level {
                below = middle;
            } else {
                above = middle;
            }
        }
        above
    }

    /// Describes the gap between heartbeats that the detector allows for.
    fn describe_expected_interval(&self) -> String {
        let mean = format_duration(Span(self.peer.window.mean_us() as u64));
        let pause = self.spec.acceptable_pause;
        let adds_pause = matches!(self.spec.detector, Detector::Normal | Detector::Akka);
        if adds_pause && pause != Span::ZERO {
            format!("{mean} plus a {} pause", format_duration(pause))
        } else {
            mean
        }
    }
}

/// Says which running nodes suspect the subject, or that the observer is about to.
fn describe_suspicions(
    moment: &Moment<'_>,
    states: &States<'_>,
    observation: &Observation<'_>,
) -> String {
    // The diagram computes phi for the present moment, but the observer acts only when it next
    // evaluates phi. Explain why it does not suspect the subject yet.
    if observation.phi() >= observation.threshold() && !observation.peer.suspected {
        return format!("n{} has not checked it yet.", observation.observer);
    }
    let subject = observation.subject;
    let suspecting: Vec<u16> = running_nodes(moment)
        .filter(|node| states.state(*node).peer(subject).is_some_and(|peer| peer.suspected))
        .collect();
    if suspecting.is_empty() {
        format!("No running node suspects n{subject}.")
    } else {
        format!("{} n{subject}.", nodes_that(&suspecting, ["suspects", "suspect"]))
    }
}

/// Lists the facts in a node's box on the screen: its suspects, and its own phi for the subject.
fn card(moment: &Moment<'_>, states: &States<'_>, node: u16, subject: u16) -> Vec<Fact> {
    let suspects: Vec<Address> = states.state(node).suspects().collect();
    let phi = match Observation::of(moment, states, node, subject) {
        Some(observation) => Cell::plain(format_phi(observation.phi(), "100+")),
        None => Cell::none(),
    };
    vec![
        Fact::or_none("suspects", abbreviate(&suspects)),
        Fact::new(format!("phi of n{subject}"), phi),
    ]
}

/// Abbreviates a list of nodes to the first and the number of others, as in `n2+1`.
fn abbreviate(nodes: &[Address]) -> Option<String> {
    let (first, others) = nodes.split_first()?;
    Some(if others.is_empty() { first.to_string() } else { format!("{first}+{}", others.len()) })
}

/// Formats a phi below 100, and returns `overflow_text` for any other. Rounds down, so that a value
/// just below the threshold is not shown as equal to it.
fn format_phi(phi: f64, overflow_text: &str) -> String {
    // `abs` turns a negative zero, which would print as `-0.0`, into zero.
    let rounded = libm::floor(phi.max(0.0).abs() * 10.0) / 10.0;
    if rounded < 100.0 { format!("{rounded:.1}") } else { overflow_text.to_owned() }
}
