//! The sentence that compares the load on a node with its capacity, as in `n1 gets about 500
//! requests a second, but can handle only about 200`.

use std::collections::BTreeMap;

use faultlab_sim::Address;
use faultlab_support::english;

use super::leaders_and_quorums::while_unavailable;
use super::{Narrator, SentenceContext, SentenceWriter};
use crate::causes::conditions::condition_kind::{Bottleneck, ConditionKind};
use crate::causes::conditions::throughput::{Rates, most_overloaded};

pub(super) const SENTENCES: &[SentenceWriter] = &[capacity_sentence];

/// The measurements that the sentence describes.
struct Overload {
    /// The node that fell furthest behind. `None` if all nodes were overloaded about equally, in
    /// which case `seconds` pools their measurements.
    node: Option<Address>,
    /// The rates in each second of the overload.
    seconds: Vec<Rates>,
}

/// The range and mean of a rate over some seconds.
struct Spread {
    least: u64,
    most: u64,
    mean: u64,
}

impl Spread {
    fn of(seconds: &[Rates], rate: fn(&Rates) -> u32) -> Option<Spread> {
        let least = seconds.iter().map(rate).min()?.into();
        let most = seconds.iter().map(rate).max()?.into();
        Some(Spread { least, most, mean: total(seconds, rate) / seconds.len() as u64 })
    }
}

fn capacity_sentence(narrator: &Narrator, context: &SentenceContext<'_>) -> Option<String> {
    let ConditionKind::OverCapacity { bottleneck, unavailable } = &context.fact.kind else {
        return None;
    };
    let overloads = context.step.overloads();
    let Overload { node, seconds } = representative(&overloads)?;
    let arrived = Spread::of(&seconds, |rates| rates.arrived)?;
    let handled = Spread::of(&seconds, |rates| rates.handled)?;

    let meanwhile = while_unavailable(narrator, unavailable);
    let subject = if overloads.len() == 1 {
        context.all_nodes.clone()
    } else {
        name_one_or_each(narrator, context, node)
    };
    let load = describe_load(&arrived, handled.mean, *bottleneck);
    let unit = match bottleneck {
        Bottleneck::Messages | Bottleneck::Consumers => "messages",
        Bottleneck::Requests | Bottleneck::Dependency => "requests",
    };
    let capacity = describe_capacity(&seconds, handled.mean, *bottleneck)?;
    Some(format!("{meanwhile}{subject} gets {load} {unit} a second, but {capacity}"))
}

/// Names the subject of a sentence about several overloaded nodes: the `worst` if it stands out,
/// and otherwise each of them.
fn name_one_or_each(
    narrator: &Narrator,
    context: &SentenceContext<'_>,
    worst: Option<Address>,
) -> String {
    if let Some(node) = worst {
        return narrator.format_nodes([node]);
    }
    // Several nodes have a single name only if they are a whole service.
    let is_whole_service = context.node_count == 1;
    if is_whole_service {
        format!("each instance of {}", context.all_nodes)
    } else {
        format!("each of {}", context.all_nodes)
    }
}

/// Says how much work gets done in a second, as in `can handle only about 200`.
fn describe_capacity(seconds: &[Rates], mean: u64, bottleneck: Bottleneck) -> Option<String> {
    if mean == 0 {
        let is_queue = bottleneck == Bottleneck::Consumers;
        let verb = if is_queue { "its consumers finish" } else { "completes" };
        return Some(format!("{verb} hardly any"));
    }
    Some(match bottleneck {
        Bottleneck::Consumers => format!("its consumers finish only about {}", rounded(mean)),
        Bottleneck::Dependency => format!("completes only about {}", rounded(mean)),
        Bottleneck::Messages | Bottleneck::Requests => {
            format!("can handle only {}", describe_handled(seconds)?)
        }
    })
}

/// Chooses the measurements of all nodes if these were overloaded alike, and otherwise those of the
/// one that fell furthest behind.
fn representative(overloads: &BTreeMap<Address, Vec<Rates>>) -> Option<Overload> {
    let worst_node = most_overloaded(overloads)?;
    let worst = overloads.get(&worst_node)?;
    let worst_load = total(worst, |rates| rates.arrived);
    // Nodes are alike if their total loads, and the durations of their overloads, are within 20%.
    let are_alike = overloads.values().all(|seconds| {
        total(seconds, |rates| rates.arrived).abs_diff(worst_load) * 5 <= worst_load
            && seconds.len().abs_diff(worst.len()) * 5 <= worst.len()
    });
    Some(if are_alike {
        Overload { node: None, seconds: overloads.values().flatten().copied().collect() }
    } else {
        Overload { node: Some(worst_node), seconds: worst.clone() }
    })
}

/// Gives the mean rate of arrivals if that is steady, and otherwise its range.
fn describe_load(arrived: &Spread, mean_handled: u64, bottleneck: Bottleneck) -> String {
    let Spread { least, most, mean } = *arrived;
    // The rate is steady if its maximum is at most 1.5 times its minimum.
    let is_steady = most * 2 <= least * 3;
    // A queue absorbs random variation of up to three standard deviations (3√mean) on either side.
    // That is a range of 6√mean, which is compared here in squares.
    let is_absorbed = bottleneck == Bottleneck::Consumers && (most - least).pow(2) <= 36 * mean;
    if is_steady || is_absorbed {
        format!("about {}", rounded(mean))
    } else if least * 10 <= mean_handled * 11 {
        // The lowest load is at most 10% above the capacity. Leave it out, because it would seem to
        // contradict the claim that the node is overloaded.
        format!("up to {}", rounded(most))
    } else {
        format!("{} to {}", rounded(least), rounded(most))
    }
}

/// Gives the mean rate of handled requests. Gives the range instead if some second is over 15%
/// above the mean, because the chart below the sentence would contradict "only about" the mean.
fn describe_handled(seconds: &[Rates]) -> Option<String> {
    let Spread { least, most, mean } = Spread::of(seconds, |rates| rates.handled)?;
    Some(if most * 100 > mean * 115 {
        format!("{} to {}", rounded(least), rounded(most))
    } else {
        format!("about {}", rounded(mean))
    })
}

fn total(seconds: &[Rates], rate: fn(&Rates) -> u32) -> u64 {
    seconds.iter().map(|rates| u64::from(rate(rates))).sum()
}

/// Rounds a measured rate to two significant digits.
fn rounded(rate: u64) -> String {
    let unit = 10_u64.pow(rate.max(10).ilog10() - 1);
    english::thousands((rate + unit / 2) / unit * unit)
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
            representative(&nodes.take(2).collect()).expect("two nodes").node
        };
        assert_eq!(named([&[200, 210], &[190, 205]]), None);
        assert_eq!(named([&[130, 120], &[300, 350]]), Some(Address::Node(2)));
        assert_eq!(named([&[115, 115, 110, 110], &[225, 225]]), Some(Address::Node(2)));
    }
}
