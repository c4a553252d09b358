//! Says why healthy instances looked faulty.

use crate::english;
use crate::oncall::bystander::{Bystander, Bystanders, DB_CAPACITY, Reason, Symptom};
use crate::oncall::{Node, System};

/// Returns a long form, and a short one about the first instance.
pub(super) fn of_faults(system: System, all: &[Bystander]) -> Option<[String; 2]> {
    let (first, others) = all.split_first()?;
    let others = others.iter().map(|it| briefly(system, it));
    let long: Vec<_> = [fully(system, first)].into_iter().chain(others).collect();
    Some([long.join(" "), briefly(system, first)])
}

fn service(system: System, instance: Node) -> &'static str {
    let name = system.name(instance);
    name.split_once('.').map_or(name, |it| it.0)
}

fn fully(system: System, bystander: &Bystander) -> String {
    let [node, peer] = bystander.nodes.map(|it| system.name(it));
    let (symptom, worse) = match bystander.symptom {
        Symptom::Errors => ("had errors", "had more errors"),
        Symptom::Latency => ("was slow", "was slower"),
    };
    let why = match bystander.reason {
        Reason::Routed(source, [own, other]) => {
            let source = system.name(source);
            format!(
                "{worse} than {peer} because round robin sent {own}% of its traffic to {source}, and {other}% of {peer}'s"
            )
        }
        Reason::Overloaded([own, other]) if other >= DB_CAPACITY && own * 4 < other * 5 => {
            format!(
                "{worse} than {peer}, but both were overloaded. When calls wait about as long as their timeout, a slightly longer queue fails many more"
            )
        }
        Reason::Overloaded([own, other]) => {
            format!(
                "{symptom} because it was overloaded: it got {own} calls/s, and {peer} got {other}"
            )
        }
        Reason::Unreachable(caller) => {
            format!(
                "{symptom} because messages between it and its caller {} were lost",
                system.name(caller)
            )
        }
        Reason::Depends(source) => {
            format!("{symptom} because its requests needed {}", system.name(source))
        }
        Reason::LacksService(of) => {
            format!("{symptom} because {} had no instance in rotation", service(system, of))
        }
    };
    format!("{node} was healthy. It {why}.")
}

fn briefly(system: System, bystander: &Bystander) -> String {
    let what = match bystander.reason {
        Reason::Routed(source, [own, _]) => {
            format!("sent {own}% of its traffic to {}", system.name(source))
        }
        Reason::Overloaded([own, _]) => format!("was overloaded by {own} calls/s"),
        Reason::Unreachable(caller) => {
            format!("had errors because messages to or from {} were lost", system.name(caller))
        }
        Reason::Depends(source) => format!("depended on {}", system.name(source)),
        Reason::LacksService(of) => {
            format!("needed {}, which had no instance in rotation", service(system, of))
        }
    };
    format!("Healthy {} {what}.", system.name(bystander.nodes[0]))
}

pub(super) fn of_packet_loss(system: System, bystanders: &Bystanders) -> Option<String> {
    let nodes = english::list(bystanders.of_packet_loss.iter().map(|it| system.name(*it)), "and");
    (!nodes.is_empty()).then(|| {
        format!("Ordinary packet loss raised the p99 of {nodes}: with so few calls, one timeout is enough.")
    })
}
