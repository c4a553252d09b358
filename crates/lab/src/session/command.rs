//! User commands, as stored in replays, and the origin and status of each fault in a run.

use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::protocols::raft::NEXT_MEMBERS;
use faultlab_sim::script::Sentence;
use faultlab_sim::{FaultId, Instant, Span};
use serde::{Deserialize, Serialize};

use crate::scenario::script::USER_FAULT_PREFIX;

/// A user command that changes a run.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum RunCommand {
    /// Injects a fault.
    Inject {
        /// The fault to inject.
        fault: FaultSpec,
        /// Delay until the fault heals automatically. `None` uses the default for this class of
        /// fault.
        #[serde(default)]
        heal_after: Option<Span>,
    },
    /// Heals a fault.
    Heal(FaultId),
    /// Turns a runtime feature toggle, such as `retry` or `pre_vote`, on or off.
    Set {
        /// Name of the switch.
        #[serde(deserialize_with = "faultlab_protocols::mechanisms::deserialize_switch")]
        switch: String,
        /// Whether to turn the toggle on.
        on: bool,
    },
    /// Carries out a line of the script language, such as `crash n1`, as manual mode does.
    Script(Sentence),
}

impl RunCommand {
    pub const fn sentence(&self) -> Option<&Sentence> {
        if let RunCommand::Script(sentence) = self { Some(sentence) } else { None }
    }
}

/// The source of a fault.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Origin {
    /// The scenario scheduled the fault, under this id.
    Scenario(String),
    /// The user injected the fault.
    User,
}

/// A scheduled or injected fault.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Fault {
    /// The fault's sequence number within the run.
    pub id: FaultId,
    /// The fault's class and parameters.
    pub spec: FaultSpec,
    /// Whether the fault was scheduled by the scenario or injected by the user.
    pub origin: Origin,
    /// Injection time.
    pub at: Instant,
}

impl Fault {
    /// Returns whether a user injected the fault. If a session has been converted to a scenario,
    /// the user's faults are scheduled ones, and are recognised by the prefix of their ids.
    pub fn is_users(&self) -> bool {
        match &self.origin {
            Origin::User => true,
            Origin::Scenario(id) => id.starts_with(USER_FAULT_PREFIX),
        }
    }
}

/// The stage of a fault's lifecycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FaultStatus {
    /// The fault is latent: it has been injected, but has had no effect yet.
    Latent,
    /// The fault has affected at least one event.
    Active,
    /// The fault has been removed, although its effects may persist.
    Healed,
}

impl FaultStatus {
    /// Returns the display name. [`FaultStatus::name`] is the name in JSON output.
    pub const fn title(self) -> &'static str {
        match self {
            FaultStatus::Latent => "latent",
            status => status.name(),
        }
    }

    /// Returns the name used in JSON output.
    pub const fn name(self) -> &'static str {
        match self {
            FaultStatus::Latent => "dormant",
            FaultStatus::Active => "active",
            FaultStatus::Healed => "healed",
        }
    }
}

/// Describes a change to the cluster membership toggle: "membership change requested" if `on`,
/// otherwise "membership change reverted". Returns `None` if `switch` names another toggle.
pub fn describe_membership_change(switch: &str, on: bool) -> Option<&'static str> {
    let description = if on { "membership change requested" } else { "membership change reverted" };
    (switch == NEXT_MEMBERS).then_some(description)
}
