//! Groups the abnormal conditions that one sentence can describe.
//!
//! For example, the drops on the link from n1 to n2 and on that from n1 to n3 are two conditions,
//! but share a sentence. Two elections each get their own.

use std::collections::BTreeMap;

use faultlab_sim::Address;

use super::ServiceOf;
use super::condition_kind::ConditionKind;
use super::condition_log::Condition;

/// What conditions must have in common to share a sentence. A field is `None` if it may differ.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SentenceKey<'a> {
    kind: Option<&'a ConditionKind>,
    label: Option<&'static str>,
    node_service: Option<usize>,
    peer_service: Option<usize>,
    node_and_peer: Option<NodeAndPeer>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct NodeAndPeer {
    node: Option<Address>,
    peer: Option<Address>,
}

impl<'a> SentenceKey<'a> {
    fn of(condition: &'a Condition, service_of: ServiceOf<'_>) -> SentenceKey<'a> {
        use ConditionKind as K;
        let fact = &condition.fact;
        let names_one_node = condition.state().is_none() && !fact.kind.merges_nodes();
        let usual = SentenceKey {
            kind: Some(&fact.kind),
            label: None,
            node_service: fact.node.and_then(service_of),
            peer_service: fact.peer.and_then(service_of),
            node_and_peer: names_one_node
                .then_some(NodeAndPeer { node: fact.node, peer: fact.peer }),
        };
        match fact.kind {
            // If three of five nodes crash and later a fourth, the log has two `QuorumLost` states
            // that list different nodes. They are one error, so ignore their details.
            K::QuorumLost { .. } => SentenceKey { kind: None, ..usual },
            // If a node sends a write to two peers and both messages are lost, name both peers in
            // one sentence. Naming only one would imply that the other received it.
            K::RequestMessageLost { .. } => SentenceKey {
                label: Some(fact.label),
                node_and_peer: names_one_node
                    .then_some(NodeAndPeer { node: fact.node, peer: None }),
                ..usual
            },
            // The label says which error or event this is.
            K::Reported(..) | K::OtherEvent(_) => SentenceKey { label: Some(fact.label), ..usual },
            _ => usual,
        }
    }
}

pub(super) fn group_by_sentence<'a>(
    conditions: Vec<&'a Condition>,
    service_of: ServiceOf<'_>,
) -> Vec<Vec<&'a Condition>> {
    let mut groups: BTreeMap<SentenceKey<'a>, Vec<&Condition>> = BTreeMap::new();
    for condition in conditions {
        groups.entry(SentenceKey::of(condition, service_of)).or_default().push(condition);
    }
    groups.into_values().collect()
}
