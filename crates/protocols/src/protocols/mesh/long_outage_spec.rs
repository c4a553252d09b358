//! Scenario file settings for the features that model long outages: leases, replication, update
//! rollouts and operator actions.

use faultlab_sim::{Rate, Span};
use serde::{Deserialize, Serialize};

use super::config_value_types::{ServiceTime, Times};

/// A lease that each instance renews in the background, and without which it serves no requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "Lease")]
pub struct LeaseSpec {
    /// The dependency that grants the lease. Renewals use its timeout and retry delay.
    pub(crate) from: String,
    /// How long a lease is valid.
    pub(crate) duration: Span,
    /// The age at which a lease is renewed.
    pub(crate) renew_after: Span,
}

/// Asynchronous replication from a primary.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename = "Replica")]
pub struct ReplicaSpec {
    /// The service whose writes are replicated.
    pub primary: String,
    /// Time between two fetches of the primary's log.
    pub(crate) interval: Span,
    /// Catch-up speed: seconds of the primary's log that a lagging replica applies per second.
    /// `Times` serves here as a plain decimal factor.
    pub(crate) catch_up: Times,
    /// The replication lag beyond which the replica's responses are marked as stale.
    pub(crate) max_lag: Span,
    /// Time without a response from the primary after which the replica is promoted. Never if
    /// `None`.
    pub(crate) promote_after: Option<Span>,
}

impl Default for ReplicaSpec {
    fn default() -> ReplicaSpec {
        ReplicaSpec {
            primary: String::new(),
            interval: Span::secs(1),
            catch_up: Times::whole(10),
            max_lag: Span::secs(10),
            promote_after: None,
        }
    }
}

/// A software or configuration update that a service publishes once, for other services to
/// download.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "Release")]
pub struct ReleaseSpec {
    /// The time at which the update is published.
    pub at: Span,
    /// The stages of the rollout. For example, `[0.1, 0.5]` first offers the update to 10% of the
    /// subscribers, and then to 50%. A stage begins once all subscribers in the previous one have
    /// loaded the update.
    #[serde(default)]
    pub(crate) stages: Vec<Rate>,
}

/// A subscription to another service's releases.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "Updates")]
pub struct UpdatesSpec {
    /// The name of the service that publishes the updates.
    pub from: String,
    /// Interval at which each subscribing instance polls for an update.
    pub(crate) interval: Span,
}

/// One step of the operators' response to an outage.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename = "Action")]
pub struct ActionSpec {
    /// The name by which settings and incident files refer to the action.
    pub id: String,
    /// The earliest time at which the operators perform the action. They must also have noticed an
    /// outage.
    pub at: Span,
    /// The name of the service whose instances the action applies to.
    pub on: String,
    /// What the action does to each instance of the target service.
    #[serde(rename = "does")]
    pub effect: Action,
}

/// What operators can do to the instances of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Action {
    /// Makes the instances stop renewing their leases and delivering queued messages. Leases that
    /// are currently valid stay valid.
    Pause,
    /// Undoes `Pause`.
    Resume,
    /// Sets the number of workers.
    Workers(u32),
    /// Repairs divergent data or a crash loop. Each instance samples the repair's duration from
    /// this distribution.
    Restore(ServiceTime),
    /// Makes a demoted primary the primary again, once it has caught up.
    Promote,
    /// Stops distributing the update that the service has published.
    Withdraw,
}
