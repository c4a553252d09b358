//! Unforgeable signatures, and the signer that Byzantine nodes use.
//!
//! A signature is modelled as a type with private fields: only the signer's outbox, or the
//! Byzantine node that controls the signer, can create one. The papers assume nothing more of
//! cryptography (Castro and Liskov 1999, section 2).

use serde::{Deserialize, Serialize};

use crate::address::Address;

/// A value with its author's signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Signed<T> {
    signer: Address,
    value: T,
}

impl<T> Signed<T> {
    /// Signs a value. Only outboxes and Byzantine signers may call this.
    pub(super) const fn sign_as(signer: Address, value: T) -> Signed<T> {
        Signed { signer, value }
    }

    /// Returns the signer.
    pub const fn signer(&self) -> Address {
        self.signer
    }

    /// Returns the signed value.
    pub const fn value(&self) -> &T {
        &self.value
    }
}

/// How a Byzantine node falsifies messages. Each protocol's `forge` defines what this means for its
/// own messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum LieKind {
    /// Equivocation: some peers receive the opposite of what the others do, such as commit instead
    /// of abort, or a different value.
    #[serde(alias = "Contrary")]
    Opposite,
    /// Every peer receives a false value.
    Value,
    /// The node misreports its own history. For example, it casts a vote that it may not cast,
    /// acknowledges data that it did not store, or denies having a log entry or a Paxos promise.
    Denial,
}

impl LieKind {
    /// Returns a verb phrase for this behavior, such as `send fabricated values`.
    pub const fn phrase(self) -> &'static str {
        match self {
            LieKind::Opposite => "send inverted replies",
            LieKind::Value => "send fabricated values",
            LieKind::Denial => "misreport past actions",
        }
    }
}

/// The signing authority of a Byzantine node, covering itself and the nodes that collude with it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ByzantineSigner {
    me: Address,
    lie_kind: LieKind,
    colluders: Vec<Address>,
}

impl ByzantineSigner {
    /// Creates a signer for the Byzantine node `me` and the nodes in `colluders`.
    pub fn new(me: Address, lie_kind: LieKind, colluders: Vec<Address>) -> ByzantineSigner {
        ByzantineSigner { me, lie_kind, colluders }
    }

    /// Returns the address of the Byzantine node.
    pub const fn me(&self) -> Address {
        self.me
    }

    /// Returns how the node falsifies messages.
    pub const fn lie_kind(&self) -> LieKind {
        self.lie_kind
    }

    /// Returns whether this signer can sign for `node`: the Byzantine node itself, or one that
    /// colludes with it.
    pub fn controls(&self, node: Address) -> bool {
        node == self.me || self.colluders.contains(&node)
    }

    /// Signs a value as `signer`. Returns `None` if this signer does not control that node.
    pub fn sign<T>(&self, signer: Address, value: T) -> Option<Signed<T>> {
        self.controls(signer).then(|| Signed::sign_as(signer, value))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byzantine_node_signs_only_for_itself_and_colluders() {
        let n = Address::Node;
        let byzantine = ByzantineSigner::new(n(1), LieKind::Value, vec![n(2)]);
        assert_eq!(byzantine.sign(n(1), 7).map(|signed| signed.signer()), Some(n(1)));
        assert_eq!(byzantine.sign(n(2), 7).map(|signed| *signed.value()), Some(7));
        assert_eq!(byzantine.sign(n(3), 7), None);
    }
}
