//! Endpoint selection for clients: sticky or round robin, with ejection of unhealthy nodes.
//!
//! A client calls `choose` for each attempt. With sticky routing, it then reports what happened:
//! `prefer` for a result, `follow` for a redirect and `leave` for a failure. *Ejection* means
//! skipping the nodes that a monitor has reported as unhealthy.

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, HealthMessage, Instant};
use serde::{Deserialize, Serialize};

/// Name of the switch that makes clients avoid nodes that a monitor reports as unhealthy.
pub(crate) const EJECTION: &str = "ejection";

/// How a client selects the node for a request's first attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename = "Pick")]
pub enum EndpointPolicy {
    /// Sticky routing: keep using the node that last responded.
    #[default]
    #[serde(alias = "Favourite")]
    Sticky,
    /// Round robin.
    #[serde(alias = "InTurn")]
    RoundRobin,
}

/// Selects the node for a client's next attempt.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Rotation {
    node_count: u16,
    policy: EndpointPolicy,
    /// The node for the next attempt: with sticky routing the node currently in use, and otherwise
    /// the next node in round-robin order.
    next: Address,
    /// The node that the client last chose without being redirected to it. If the client's current
    /// node fails, the client tries the node numbered after `search_position`.
    search_position: Address,
    ejects_unhealthy: bool,
    /// Nodes reported as unhealthy, with the time at which each report expires.
    unhealthy: SmallMap<Address, Instant>,
}

impl Rotation {
    /// Creates a selector over `node_count` nodes. If `ejects_unhealthy` is set, it skips unhealthy
    /// nodes.
    pub(crate) fn new(node_count: u16, policy: EndpointPolicy, ejects_unhealthy: bool) -> Rotation {
        let first = Address::Node(1);
        Rotation {
            node_count,
            policy,
            next: first,
            search_position: first,
            ejects_unhealthy,
            unhealthy: SmallMap::new(),
        }
    }

    /// Makes `first` the node for the next attempt, and the starting point of any later search for
    /// a responsive node.
    pub(crate) fn begin(&mut self, first: Address) {
        self.next = first;
        self.search_position = first;
    }

    /// Returns the node for the next attempt. If the preferred node was skipped for being
    /// unhealthy, the second value names it.
    ///
    /// If more than half of the nodes are reported as unhealthy, none is skipped: the monitor is
    /// probably wrong, and the remaining nodes could not handle the load.
    pub(crate) fn choose(&mut self, now: Instant) -> (Address, Option<Address>) {
        let preferred = self.next;
        let chosen = self.skip_ejected(preferred, now);
        if !self.is_sticky() {
            self.next = next_node(chosen, self.node_count);
        }
        self.divert(preferred, chosen);
        let skipped = (chosen != preferred).then_some(preferred);
        (chosen, skipped)
    }

    /// Notes that an attempt goes to `chosen` because `skipped` is unhealthy or its circuit is
    /// open. With sticky routing, `chosen` is then the node in use, so that its failure moves the
    /// client on.
    pub(super) fn divert(&mut self, skipped: Address, chosen: Address) {
        if !self.is_sticky() || self.next != skipped {
            return;
        }
        self.next = chosen;
        // After a redirect, the search still continues from the node that sent it.
        if self.search_position == skipped {
            self.search_position = chosen;
        }
    }

    /// Returns the first node, starting at `node`, that is not ejected.
    fn skip_ejected(&mut self, mut node: Address, now: Instant) -> Address {
        if !self.ejects_unhealthy || self.unhealthy.is_empty() {
            return node;
        }
        self.unhealthy.retain(|_, expires_at| *expires_at > now);
        let are_most_unhealthy = self.unhealthy.len() * 2 > usize::from(self.node_count);
        if are_most_unhealthy {
            return node;
        }

        while self.unhealthy.contains_key(&node) {
            node = next_node(node, self.node_count);
        }
        node
    }

    fn is_sticky(&self) -> bool {
        self.policy == EndpointPolicy::Sticky
    }

    /// Makes `node`, which has just responded, the client's preferred node. Does nothing unless
    /// routing is sticky.
    pub(crate) fn prefer(&mut self, node: Address) {
        if self.is_sticky() {
            self.begin(node);
        }
    }

    /// Makes `node`, the target of a redirect, the client's preferred node. Does nothing unless
    /// routing is sticky.
    pub(crate) fn follow(&mut self, node: Address) {
        if self.is_sticky() {
            self.next = node;
        }
    }

    /// Makes the client move on from `node`, which failed to respond. Does nothing unless routing
    /// is sticky. If several requests fail at `node`, only the first failure moves the client on.
    ///
    /// The search continues after `search_position`, not after `node`. For example, if n2 redirects
    /// the client to n1, which fails, the client tries n3 next. Going back to n2 could repeat
    /// forever, because a partitioned n2 would keep redirecting to its old leader.
    pub(crate) fn leave(&mut self, node: Address) {
        if self.is_sticky() && self.next == node {
            self.begin(next_node(self.search_position, self.node_count));
        }
    }

    /// Applies a monitor's health report.
    pub(crate) fn apply_health_report(&mut self, health_message: HealthMessage, now: Instant) {
        match health_message {
            // The node is unhealthy for the next `ttl`, unless the report is renewed.
            HealthMessage::Unhealthy(node @ Address::Node(number), ttl)
                if number <= self.node_count =>
            {
                self.unhealthy.insert(node, now + ttl);
            }
            HealthMessage::Healthy(node) => {
                self.unhealthy.remove(&node);
            }
            _ => {}
        }
    }

    /// Sets whether nodes that a monitor reports as unhealthy are skipped.
    pub(crate) fn set_ejects(&mut self, on: bool) {
        self.ejects_unhealthy = on;
    }

    /// Returns whether nodes that a monitor reports as unhealthy are skipped.
    pub(crate) const fn ejects_unhealthy(&self) -> bool {
        self.ejects_unhealthy
    }
}

/// Returns the next node, wrapping around after the last.
pub(super) fn next_node(node: Address, node_count: u16) -> Address {
    // Nodes are numbered from 1, so the last is followed by `0 + 1`.
    Address::Node(node.node().unwrap_or(0) % node_count.max(1) + 1)
}

#[cfg(test)]
mod tests {
    use faultlab_sim::Span;

    use super::*;

    const fn n(k: u16) -> Address {
        Address::Node(k)
    }

    #[test]
    fn sticky_routing_moves_on_failure_and_round_robin_cycles() {
        let mut sticky = Rotation::new(3, EndpointPolicy::Sticky, true);
        sticky.prefer(n(2));
        assert_eq!([0, 1].map(|k| sticky.choose(Instant(k)).0), [n(2), n(2)]);
        sticky.leave(n(2));
        sticky.leave(n(2));
        assert_eq!(sticky.choose(Instant(2)).0, n(3));
        let mut round_robin = Rotation::new(3, EndpointPolicy::RoundRobin, true);
        round_robin.prefer(n(2));
        assert_eq!(
            [0, 1, 2, 3].map(|k| round_robin.choose(Instant(k)).0),
            [n(1), n(2), n(3), n(1)]
        );
    }

    #[test]
    fn node_that_redirects_to_an_unresponsive_node_is_skipped() {
        let mut sticky = Rotation::new(5, EndpointPolicy::Sticky, false);
        let asked = [2, 3, 4].map(|next| {
            sticky.leave(n(1));
            let asked = sticky.choose(Instant(next)).0;
            sticky.follow(n(1));
            asked
        });
        assert_eq!(asked, [n(2), n(3), n(4)], "not n2 again and again");
        sticky.prefer(n(1));
        sticky.leave(n(1));
        assert_eq!(sticky.choose(Instant(5)).0, n(2), "an answer ends the search");
    }

    #[test]
    fn unhealthy_node_is_ejected_until_the_report_expires() {
        let mut round_robin = Rotation::new(3, EndpointPolicy::RoundRobin, true);
        round_robin.apply_health_report(HealthMessage::Unhealthy(n(1), Span(10)), Instant(0));
        assert_eq!(round_robin.choose(Instant(1)), (n(2), Some(n(1))));
        round_robin.begin(n(1));
        assert_eq!(round_robin.choose(Instant(11)), (n(1), None), "nobody said it again");
        round_robin.apply_health_report(HealthMessage::Unhealthy(n(2), Span(10)), Instant(12));
        round_robin.set_ejects(false);
        assert_eq!(round_robin.choose(Instant(13)), (n(2), None));
    }

    #[test]
    fn sticky_routing_leaves_the_node_that_replaced_an_ejected_one() {
        let mut sticky = Rotation::new(5, EndpointPolicy::Sticky, true);
        sticky.apply_health_report(HealthMessage::Unhealthy(n(1), Span(10)), Instant(0));
        assert_eq!(sticky.choose(Instant(1)), (n(2), Some(n(1))));
        sticky.leave(n(2));
        assert_eq!(sticky.choose(Instant(2)), (n(3), None));
    }

    #[test]
    fn no_node_is_ejected_if_most_are_unhealthy() {
        let mut round_robin = Rotation::new(3, EndpointPolicy::RoundRobin, true);
        round_robin.apply_health_report(HealthMessage::Unhealthy(n(1), Span(10)), Instant(0));
        round_robin.apply_health_report(HealthMessage::Unhealthy(n(2), Span(10)), Instant(0));
        round_robin.apply_health_report(HealthMessage::Unhealthy(n(9), Span(10)), Instant(0));
        assert_eq!(round_robin.choose(Instant(1)), (n(1), None));
    }
}
