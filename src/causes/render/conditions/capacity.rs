//! The sentence that compares the load on a node with its capacity.

use std::collections::BTreeMap;

use super::leaders_and_quorums::while_unavailable;
use super::{Narrator, SentenceContext, SentenceWriter};
use crate::causes::conditions::condition_kind::{Bottleneck, ConditionKind};
use crate::causes::conditions::throughput::{Rates, most_overloaded};
use crate::english;
use crate::sim::Address;

pub(super) const SENTENCES: &[SentenceWriter] = &[capacity_sentence];

/// Rounds a measured rate to two significant digits.
fn rounded(rate: u64) -> String {
    let unit = 10_u64.pow(rate.max(10).ilog10() - 1);
    english::thousands((rate + unit / 2) / unit * unit)
}

fn total(seconds: &[Rates], of: fn(&Rates) -> u32) -> u64 {
    seconds.iter().map(|it| u64::from(of(it))).sum()
}

/// Returns the seconds that the sentence describes. They are those of all nodes if these were
/// overloaded alike, and otherwise those of the one that fell furthest behind.
fn representative(nodes: &BTreeMap<Address, Vec<Rates>>) -> Option<(Option<Address>, Vec<Rates>)> {
    let arrived = |seconds: &[Rates]| total(seconds, |it| it.arrived);
    let node = most_overloaded(nodes)?;
    let worst = nodes.get(&node)?;
    let is_alike = |other: &Vec<Rates>| {
        arrived(other).abs_diff(arrived(worst)) * 5 <= arrived(worst)
            && other.len().abs_diff(worst.len()) * 5 <= worst.len()
    };
    Some(if nodes.values().all(is_alike) {
        (None, nodes.values().flatten().copied().collect())
    } else {
        (Some(node), worst.clone())
    })
}

/// Gives the mean, unless a second in the chart below the sentence would be well above it.
fn describe_handled(seconds: &[Rates]) -> Option<String> {
    let handled = seconds.iter().map(|rates| u64::from(rates.handled));
    let least = handled.clone().min()?;
    let most = handled.max()?;
    let mean = total(seconds, |rates| rates.handled) / seconds.len() as u64;
    Some(if most * 100 > mean * 115 {
        format!("{} to {}", rounded(least), rounded(most))
    } else {
        format!("about {}", rounded(mean))
    })
}

fn capacity_sentence(narrator: &Narrator, it: &SentenceContext<'_>) -> Option<String> {
    let ConditionKind::OverCapacity { bottleneck, unavailable } = &it.fact.kind else {
        return None;
    };
    let nodes = it.step.overloads();
    let (node, seconds) = representative(&nodes)?;
    let mean = |of: fn(&Rates) -> u32| total(&seconds, of) / seconds.len() as u64;
    let arrivals = seconds.iter().map(|it| u64::from(it.arrived));
    let (least, most) = (arrivals.clone().min()?, arrivals.max()?);
    // A queue absorbs the random variation of its arrivals, which is up to three standard deviations.
    let is_absorbed =
        *bottleneck == Bottleneck::Consumers && (most - least).pow(2) <= 36 * mean(|it| it.arrived);
    let load = match () {
        () if most * 2 <= least * 3 || is_absorbed => {
            format!("about {}", rounded(mean(|it| it.arrived)))
        }
        // A range that began at the mean capacity would seem to contradict the sentence.
        () if least * 10 <= mean(|it| it.handled) * 11 => format!("up to {}", rounded(most)),
        () => format!("{} to {}", rounded(least), rounded(most)),
    };
    let who = match node {
        _ if nodes.len() == 1 => it.all_nodes.clone(),
        Some(node) => narrator.format_nodes([node]),
        None if it.node_count == 1 => format!("each instance of {}", it.all_nodes),
        None => format!("each of {}", it.all_nodes),
    };
    let work = if matches!(bottleneck, Bottleneck::Messages | Bottleneck::Consumers) {
        "messages"
    } else {
        "requests"
    };
    let handled = describe_handled(&seconds)?;
    let capacity = match (mean(|it| it.handled), bottleneck) {
        (0, Bottleneck::Consumers) => "its consumers finish hardly any".to_owned(),
        (rate, Bottleneck::Consumers) => {
            format!("its consumers finish only about {}", rounded(rate))
        }
        (0, _) => "completes hardly any".to_owned(),
        (rate, Bottleneck::Dependency) => format!("completes only about {}", rounded(rate)),
        _ => format!("can handle only {handled}"),
    };
    let meanwhile = while_unavailable(narrator, unavailable);
    Some(format!("{meanwhile}{who} gets {load} {work} a second, but {capacity}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_capacity_that_varies_widely_is_a_range() {
        let told = |rates: [u32; 2]| {
            describe_handled(&rates.map(|handled| Rates { arrived: 500, handled }))
        };
        assert_eq!(told([52, 98]).as_deref(), Some("52 to 98"));
        assert_eq!(told([72, 100]).as_deref(), Some("72 to 100"));
        assert_eq!(told([76, 84]).as_deref(), Some("about 80"));
    }

    #[test]
    fn nodes_share_a_figure_only_if_it_fits_each_of_them() {
        let named = |loads: [&[u32]; 2]| {
            let seconds =
                |load: &[u32]| load.iter().map(|&arrived| Rates { arrived, handled: 96 }).collect();
            let nodes = (1..).map(Address::Node).zip(loads.map(seconds));
            representative(&nodes.take(2).collect()).expect("two nodes").0
        };
        assert_eq!(named([&[200, 210], &[190, 205]]), None);
        assert_eq!(named([&[130, 120], &[300, 350]]), Some(Address::Node(2)));
        assert_eq!(named([&[115, 115, 110, 110], &[225, 225]]), Some(Address::Node(2)));
    }
}
