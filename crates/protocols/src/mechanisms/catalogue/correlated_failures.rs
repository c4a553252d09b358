//! Mechanisms against correlated failures: replica placement, version diversity and staged
//! rollouts.

use crate::mechanisms::Mechanism;

/// The mechanisms against correlated failures.
pub static PLACEMENT: [Mechanism; 3] = [
    Mechanism {
        name: "anti-affinity",
        contains: "The loss of a rack or a zone: replicas are spread so that no rack or zone has a \
                   majority of them.",
        does_not_contain: "Common causes other than location: the same software, the same configuration, the \
                 same operator.",
        costs: "Messages between zones, and at least three zones.",
        source: "B. Burns et al., Borg, Omega, and Kubernetes, ACM Queue 14(1), 2016",
        switch: None,
    },
    Mechanism {
        name: "staggered versions",
        contains: "An input that crashes one version: as long as that version doesn't run on a \
                   majority, the cluster stays available.",
        does_not_contain: "Bugs that both versions share, and damage that the new version does to the old \
                 one.",
        costs: "The two versions have to interoperate for the whole rollout.",
        source: "J. C. Knight and N. G. Leveson, An experimental evaluation of the assumption of \
                 independence in multiversion programming, IEEE TSE 12(1), 1986",
        switch: None,
    },
    Mechanism {
        name: "staged rollout",
        contains: "A bad change: it is applied to one node at a time, each node is monitored, and \
                   the first unhealthy node triggers a rollback.",
        does_not_contain: "Problems that don't show during monitoring: a setting that matters only in a \
                 power loss, or a node that gets no traffic.",
        costs: "Changes take longer in larger clusters, and two configurations run side by side.",
        source: "B. Beyer et al., Site Reliability Engineering, 2016, on release engineering",
        switch: Some("staged_rollout"),
    },
];
