//! Says why *bystanders* looked faulty. These are healthy instances whose metrics were much worse
//! than those of their peer, the other instance of the same service.

use faultlab_course::oncall::bystander::{Bystander, Bystanders, DB_CAPACITY, Reason, Symptom};
use faultlab_course::oncall::{Node, System};
use faultlab_support::english;

use super::report::Wording;

/// Returns a long form about all bystanders, and a short one about the first.
pub(super) fn of_faults(system: System, bystanders: &[Bystander]) -> Option<Wording> {
    let (first, others) = bystanders.split_first()?;
    let mut sentences = vec![in_full(system, first)];
    sentences.extend(others.iter().map(|bystander| in_brief(system, bystander)));
    Some(Wording { long: sentences.join(" "), short: in_brief(system, first) })
}

pub(super) fn of_packet_loss(system: System, bystanders: &Bystanders) -> Option<String> {
    if bystanders.of_packet_loss.is_empty() {
        return None;
    }
    let names = bystanders.of_packet_loss.iter().map(|node| system.name(*node));
    Some(format!(
        "Ordinary packet loss raised the p99 of {}: with so few calls, one timeout is enough.",
        english::list(names, "and")
    ))
}

fn in_full(system: System, bystander: &Bystander) -> String {
    let peer = system.name(bystander.peer);
    let (symptom, worse) = match bystander.symptom {
        Symptom::Errors => ("had errors", "had more errors"),
        Symptom::Latency => ("was slow", "was slower"),
    };
    let explanation = match bystander.reason {
        Reason::Routed { to, percent, peer_percent } => format!(
            "{worse} than {peer} because round robin sent {percent}% of its traffic to {}, and \
             {peer_percent}% of {peer}'s",
            system.name(to)
        ),
        Reason::Overloaded { rate, peer_rate } if is_peer_as_overloaded(rate, peer_rate) => {
            format!(
                "{worse} than {peer}, but both were overloaded. When calls wait about as long as \
                 their timeout, a slightly longer queue fails many more"
            )
        }
        Reason::Overloaded { rate, peer_rate } => format!(
            "{symptom} because it was overloaded: it got {rate} calls/s, and {peer} got {peer_rate}"
        ),
        Reason::Unreachable(caller) => format!(
            "{symptom} because messages between it and its caller {} were lost",
            system.name(caller)
        ),
        Reason::Depends(dependency) => {
            format!("{symptom} because its requests needed {}", system.name(dependency))
        }
        Reason::LacksService(instance) => {
            format!("{symptom} because {} had no instance in rotation", service(system, instance))
        }
    };
    format!("{} was healthy. It {explanation}.", system.name(bystander.node))
}

/// Returns whether the peer is overloaded too, with more than four fifths of the bystander's
/// `rate`.
const fn is_peer_as_overloaded(rate: u32, peer_rate: u32) -> bool {
    peer_rate >= DB_CAPACITY && peer_rate * 5 > rate * 4
}

fn in_brief(system: System, bystander: &Bystander) -> String {
    let explanation = match bystander.reason {
        Reason::Routed { to, percent, .. } => {
            format!("sent {percent}% of its traffic to {}", system.name(to))
        }
        Reason::Overloaded { rate, .. } => format!("was overloaded by {rate} calls/s"),
        Reason::Unreachable(caller) => {
            format!("had errors because messages to or from {} were lost", system.name(caller))
        }
        Reason::Depends(dependency) => format!("depended on {}", system.name(dependency)),
        Reason::LacksService(instance) => {
            format!("needed {}, which had no instance in rotation", service(system, instance))
        }
    };
    format!("Healthy {} {explanation}.", system.name(bystander.node))
}

/// Returns the name of an instance's service: `db` for `db.2`.
fn service(system: System, instance: Node) -> &'static str {
    let name = system.name(instance);
    name.split_once('.').map_or(name, |(service, _)| service)
}
