//! A single address type for nodes, clients and monitors, so that all share the same links, timers
//! and clocks.

use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// Identifies a node, client or monitor. Numbering starts at 1, as on screen: `n1`, `c1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Address {
    /// A member of the cluster, which runs the protocol.
    Node(u16),
    /// A client, which sends requests to the cluster.
    Client(u16),
    /// A monitor, which checks the health of the nodes from outside the cluster.
    Monitor(u16),
}

impl Address {
    /// The largest number that an address may have.
    pub(crate) const LARGEST: u16 = 10_000;

    /// Returns whether this is a member of the cluster.
    pub const fn is_node(self) -> bool {
        matches!(self, Address::Node(_))
    }

    /// Returns the zero-based index among addresses of the same kind.
    pub const fn index(self) -> usize {
        match self {
            Address::Node(number) | Address::Client(number) | Address::Monitor(number) => {
                number as usize - 1
            }
        }
    }

    /// Returns an integer sort key that orders nodes before clients, and clients before monitors.
    pub(super) const fn sort_key(self) -> u32 {
        match self {
            Address::Node(number) => number as u32,
            Address::Client(number) => 1 << 16 | number as u32,
            Address::Monitor(number) => 2 << 16 | number as u32,
        }
    }

    /// Returns the node number, or `None` for a client or monitor.
    pub const fn node(self) -> Option<u16> {
        match self {
            Address::Node(number) => Some(number),
            Address::Client(_) | Address::Monitor(_) => None,
        }
    }
}

/// Orders nodes, then clients, then monitors. Equivalent to the derived order, but uses a single
/// comparison because addresses are common map keys.
impl Ord for Address {
    #[inline]
    fn cmp(&self, other: &Address) -> Ordering {
        self.sort_key().cmp(&other.sort_key())
    }
}

impl PartialOrd for Address {
    #[inline]
    fn partial_cmp(&self, other: &Address) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Address::Node(number) => f.pad(&format!("n{number}")),
            Address::Client(number) => f.pad(&format!("c{number}")),
            Address::Monitor(number) => f.pad(&format!("m{number}")),
        }
    }
}

impl FromStr for Address {
    type Err = String;

    /// Parses an address such as `n1` or `node 1`. A bare number is a node.
    fn from_str(text: &str) -> Result<Address, String> {
        let invalid = || {
            format!(
                "`{text}` isn't an address; expected a node such as \"n1\" or a client such as \
                 \"c1\""
            )
        };
        let name = text.trim().to_lowercase();
        let number_start = name.find(|c: char| c.is_ascii_digit()).ok_or_else(invalid)?;
        let (kind, number) = name.split_at(number_start);
        let number: u16 = number.parse().map_err(|_| invalid())?;
        if !(1..=Address::LARGEST).contains(&number) {
            return Err(invalid());
        }
        let kind = if kind.is_empty() { "node" } else { kind };
        match kind.trim_end_matches(|c: char| c.is_whitespace() || matches!(c, '-' | '_')) {
            "n" | "node" => Ok(Address::Node(number)),
            "c" | "client" => Ok(Address::Client(number)),
            "m" | "monitor" => Ok(Address::Monitor(number)),
            _ => Err(invalid()),
        }
    }
}

impl Serialize for Address {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Address {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Address, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_nodes_then_clients_then_monitors() {
        let kinds = [Address::Node, Address::Client, Address::Monitor];
        let all = kinds.map(|kind| [1, 2, 256, u16::MAX].map(kind)).concat();
        assert!(all.is_sorted_by(|a, b| a < b), "{all:?}");
    }

    #[test]
    fn parses_common_spellings() {
        for text in ["n12", "N12", "node 12", "Node-12", "node_12", " 12 "] {
            assert_eq!(text.parse(), Ok(Address::Node(12)), "{text}");
        }
        assert_eq!("client 3".parse(), Ok(Address::Client(3)));
        assert_eq!("monitor1".parse(), Ok(Address::Monitor(1)));
        for wrong in ["", "n", "n0", "n10001", "x1", "five", "n1 n2", "-1", "1.5"] {
            assert!(wrong.parse::<Address>().is_err(), "{wrong}");
        }
    }
}
