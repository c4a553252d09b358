//! The simulator's oracles as part of a model's state.
//!
//! A verdict can depend on the order of events: a commit before a vote is a violation, but a vote
//! before a commit is not. The oracles therefore observe each event as it occurs, and their state
//! is part of the model state. Two paths to the same system state are merged only if the oracles'
//! states also match, so that all later verdicts are the same.

use std::fmt::Write;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use faultlab_protocols::oracles::{Bounds, OracleSet, State as Verdict, Subscriptions, find};
use faultlab_sim::trace::Causes;
use faultlab_sim::{
    Address, EventId, EventKind, FaultId, FaultPrimitive, Instant, Lie, LieKind, NodeSelector,
    ProtocolEvent, Record,
};

use crate::hashed_value::Digest;

/// An event and the node or client that emitted it.
pub type Said = (Option<Address>, EventKind);

/// The oracles (property checkers) of a model, with their state and the violations that they have
/// found so far.
#[derive(Clone, Debug)]
pub struct Judge {
    oracles: Arc<OracleSet>,
    /// Number of requests and responses so far.
    client_events: u32,
    /// Digest of the oracles' state.
    digest: u64,
    /// The violated properties.
    violated: Vec<&'static str>,
}

impl PartialEq for Judge {
    /// Compares digests, because oracles do not implement `PartialEq`.
    fn eq(&self, other: &Judge) -> bool {
        self.digest == other.digest
    }
}

impl Eq for Judge {}

impl Hash for Judge {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.digest.hash(state);
    }
}

impl Judge {
    /// Creates the oracles that check `properties`. They ignore events reported by the nodes in
    /// `byzantine_nodes`.
    pub fn new(nodes: u16, properties: &[&str], byzantine_nodes: Vec<Address>) -> Judge {
        for property in properties {
            assert!(find(property).is_some(), "`{property}` is no property");
        }
        let oracles = Arc::new(OracleSet::new(&Bounds::default(), nodes, properties));
        let mut judge = Judge { oracles, client_events: 0, digest: 0, violated: Vec::new() };
        if !byzantine_nodes.is_empty() {
            let lie = Lie::Forge { kind: LieKind::Opposite, to: None };
            let primitive =
                Arc::new(FaultPrimitive::Lie { node: NodeSelector::Only(byzantine_nodes), lie });
            judge.observe(&[(None, EventKind::PrimitiveApplied { fault: FaultId(1), primitive })]);
        }
        judge
    }

    /// Feeds events to the oracles in order. Every event gets time zero, because a model has no
    /// time. Only the clients' events get distinct IDs, because linearizability depends on their
    /// order. IDs for the others would keep equal states apart.
    pub fn observe(&mut self, events: &[Said]) {
        let oracles = Arc::make_mut(&mut self.oracles);
        for (who, what) in events {
            let is_client = matches!(what, EventKind::Client(_));
            self.client_events += u32::from(is_client);
            let (at, id) = (Instant::ZERO, EventId(if is_client { self.client_events } else { 0 }));
            let (who, what) = (*who, what.clone());
            let record = Record { at, id, who, because: Causes::new(), what };
            oracles.observe(&record, &mut Vec::new());
        }
        let verdicts = oracles.verdicts(Instant::ZERO);
        let broken = verdicts.iter().filter(|verdict| verdict.state == Verdict::Violated);
        self.violated = broken.map(|verdict| verdict.property).collect();
        let mut digest = Digest::default();
        write!(digest, "{oracles:?}").expect("a digest takes any text");
        self.digest = digest.finish();
    }

    /// Returns a digest of the oracles' state.
    pub const fn digest(&self) -> u64 {
        self.digest
    }

    /// Returns the violated properties.
    pub fn violated(&self) -> &[&'static str] {
        &self.violated
    }
}

/// Returns whether an event can affect one of `properties`. A role change always counts as
/// relevant. The model discards irrelevant events, because they would add states without changing
/// any verdict.
pub fn is_relevant(properties: &[&str], note: &ProtocolEvent) -> bool {
    let by = match note {
        ProtocolEvent::Role { .. } => return true,
        ProtocolEvent::Decided { .. } => Subscriptions::DECISIONS,
        ProtocolEvent::Appended { .. }
        | ProtocolEvent::Truncated { .. }
        | ProtocolEvent::Restored(_) => Subscriptions::LOGS,
        ProtocolEvent::Prepared { .. } => Subscriptions::VOTES,
        ProtocolEvent::TransactionBegan { .. }
        | ProtocolEvent::TransactionVoted { .. }
        | ProtocolEvent::TransactionEnded { .. } => Subscriptions::TRANSACTIONS,
        ProtocolEvent::Suspects(_) => Subscriptions::SUSPICIONS,
        ProtocolEvent::Accuses { .. } => Subscriptions::EVIDENCE,
        _ => return false,
    };
    properties.iter().any(|property| find(property).is_some_and(|kind| kind.hears.meets(by)))
}
