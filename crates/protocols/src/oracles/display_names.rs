//! The standard names of the checked properties and of their violations.
//!
//! A property's id, such as `"on time"` or `"two leaders"`, is part of the file and JSON formats.
//! Some ids name the guarantee and others its violation, so user-facing text uses these names.
//!
//! Each oracle (the checker of one property) declares a [`Property`], and `CATALOGUE` lists them
//! all. Other code calls [`for_property`] with an id. For example, `"on time"` gives the guarantee
//! "latency SLO" and the violation "slow request".

use super::finding::Severity;
use super::{CATALOGUE, Kind};

/// The failure class that clients observe (Cristian 1991).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailureClass {
    /// The response is wrong: stale, fabricated, or an acknowledgement of a write that was then
    /// lost.
    Value,
    /// No response arrives, or it is incomplete.
    Omission,
    /// The response is correct but late.
    Timing,
}

impl FailureClass {
    pub const fn title(self) -> &'static str {
        match self {
            FailureClass::Value => "wrong value",
            FailureClass::Omission => "omission failure",
            FailureClass::Timing => "timing failure",
        }
    }
}

/// The category of a checked property, such as safety or liveness. Variants are ordered by how
/// serious a violation is, most serious first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Category {
    /// A safety property: nothing bad ever happens.
    Safety,
    /// A liveness property: something good happens, eventually or within a time bound.
    Liveness,
    /// An internal error that a correct protocol can recover from.
    Internal,
}

impl Category {
    pub const fn title(self) -> &'static str {
        match self {
            Category::Safety => "safety",
            Category::Liveness => "liveness",
            Category::Internal => "internal error",
        }
    }
}

/// An oracle together with the display names of its property. The catalogue lists these, so an
/// oracle cannot be added without names. The fields are described in [`PropertyNames`].
#[derive(Debug)]
pub struct Property {
    pub kind: &'static Kind,
    pub(crate) guarantee: &'static str,
    pub(crate) violation: &'static str,
    /// Whether this is a safety property. See [`Category`].
    pub(crate) is_safety: bool,
    pub(crate) class: Option<FailureClass>,
    /// The short status text that the UI shows for a violation, such as "STALE READ". `None` if the
    /// UI derives that text from the state of the run, or shows none.
    pub headline: Option<Headline>,
}

/// Determines when the UI shows a headline. A headline is the short status text for a violation,
/// such as "STALE READ".
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeadlineGroup {
    /// For safety violations: the status text, such as `STALE READ`, is shown once one has
    /// occurred.
    Safety,
    /// The headline is shown while a liveness violation or an internal error lasts.
    Ongoing,
    /// The headline reports a failure detector's mistake. It is shown while the mistake lasts, and
    /// only in protocols without a leader.
    Detector,
}

/// The status headline that the UI shows when a property is violated.
#[derive(Clone, Copy, Debug)]
pub struct Headline {
    pub group: HeadlineGroup,
    /// Priority of this headline if several in the same `group` apply at once. The one with the
    /// lowest rank is shown.
    pub rank: u8,
    /// The headline's text, in capitals and at most twelve characters long.
    pub text: &'static str,
    /// What the violation means for users of the system.
    pub explanation: &'static str,
}

#[expect(clippy::unnecessary_wraps, reason = "they initialise `Property::headline`")]
impl Headline {
    pub(crate) const fn safety(
        rank: u8,
        text: &'static str,
        explanation: &'static str,
    ) -> Option<Self> {
        Some(Headline { group: HeadlineGroup::Safety, rank, text, explanation })
    }

    pub(crate) const fn ongoing(
        rank: u8,
        text: &'static str,
        explanation: &'static str,
    ) -> Option<Self> {
        Some(Headline { group: HeadlineGroup::Ongoing, rank, text, explanation })
    }

    pub(crate) const fn detector(
        rank: u8,
        text: &'static str,
        explanation: &'static str,
    ) -> Option<Self> {
        Some(Headline { group: HeadlineGroup::Detector, rank, text, explanation })
    }
}

/// The ID and display names of a property that an oracle checks.
#[derive(Clone, Copy, Debug)]
pub struct PropertyNames {
    /// The property's id, as used in scenario files and JSON output.
    pub id: &'static str,
    /// The display name of the property when it holds, such as "linearizability" or "no stale
    /// leader".
    pub guarantee: &'static str,
    /// The display name of a violation of the property, such as "stale read" or "stale leader".
    pub violation: &'static str,
    /// How clients see a violation; `None` if they do not see it directly.
    pub class: Option<FailureClass>,
    is_safety: bool,
}

impl PropertyNames {
    pub fn category(&self) -> Category {
        if self.is_safety {
            return Category::Safety;
        }
        // A deviation is a tolerated error, such as a false suspicion. The remaining properties
        // require timely responses or progress.
        match super::find(self.id).map(|kind| kind.grade) {
            Some(Severity::Deviation) | None => Category::Internal,
            Some(_) => Category::Liveness,
        }
    }
}

/// Returns the display names of the property `id`. For an unknown property, the id serves as every
/// name.
pub fn for_property(id: &'static str) -> PropertyNames {
    let unknown = PropertyNames { id, guarantee: id, violation: id, class: None, is_safety: false };
    all().find(|names| names.id == id).unwrap_or(unknown)
}

/// Lists the names of all properties.
pub fn all() -> impl Iterator<Item = PropertyNames> {
    CATALOGUE.iter().map(|property| PropertyNames {
        id: property.kind.property,
        guarantee: property.guarantee,
        violation: property.violation,
        class: property.class,
        is_safety: property.is_safety,
    })
}

/// Returns the display name for a violation of the property `id`, for use in the "error" step of a
/// fault → error → failure explanation.
pub fn error_name(id: &'static str) -> &'static str {
    match id {
        // The ids "gray failure" and "overloaded" sound like client-visible failures. In the
        // "error" step, use names that describe the node's internal state instead.
        "gray failure" => "undetected errors",
        "overloaded" => "saturation",
        id => for_property(id).violation,
    }
}

// Names of errors that no oracle checks. They are shared so that the overview screen and the cause
// analysis use the same words.
pub const BACKLOG: &str = "long queue";
pub const BLOCKED_ON_DISK: &str = "blocked on disk";
pub const CLOCK_SKEW: &str = "clock skew";
pub const CONFLICTING_MESSAGES: &str = "conflicting messages";
pub const CORRUPTION: &str = "corrupt message or state";
pub const DELAYED_MESSAGE: &str = "delayed message";
pub const SLOW_PROCESSING: &str = "slow processing";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_the_failures_have_a_class() {
        for Property { kind, class, .. } in CATALOGUE {
            assert_eq!(class.is_some(), kind.grade == Severity::Failure, "{}", kind.property);
        }
    }
}
