//! The output of oracles, which check properties of a run by reading its trace records.
//!
//! A *finding* describes one violation of a property. A *signal* reports that a violation has
//! started or ended. A *verdict* sums up one property over the run so far. The functions at the end
//! format durations and log entries for the text of a finding.

use std::fmt;

use faultlab_sim::rng::short;
use faultlab_sim::{Address, CallId, EventId, Instant, Slot, Span};

use super::failures::windowed_slos::{SERVED, WHOLE};

/// The severity of a finding. It distinguishes errors, which are incorrect internal state, from
/// failures, which clients can observe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// A tolerated error, such as a false suspicion or a lagging replica. Correct protocols recover
    /// from these routinely.
    Deviation,
    /// A violation of one of the protocol's safety invariants.
    Breach,
    /// A failure that is visible to clients.
    Failure,
    /// A liveness violation: the state is consistent, but the system makes no progress.
    Stall,
}

impl Severity {
    /// Returns the severity's name in lowercase.
    pub const fn name(self) -> &'static str {
        match self {
            Severity::Deviation => "deviation",
            Severity::Breach => "breach",
            Severity::Failure => "failure",
            Severity::Stall => "stall",
        }
    }
}

/// The node, request or other entity that a finding is about. Findings from different runs match if
/// their property and subject are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Subject {
    /// The cluster as a whole.
    World,
    /// A term, ballot or view.
    Epoch(u64),
    /// A log index, starting at 1.
    Slot(u64),
    /// The finding concerns a single node.
    Node(Address),
    /// Two nodes. The lower address comes first, unless the property is directional.
    Pair(Address, Address),
    /// A request, identified by its client and serial number.
    Call(Address, u32),
    /// A key of the store.
    Key(u64),
}

impl Subject {
    /// Creates an unordered pair of nodes.
    pub(crate) fn pair(a: Address, b: Address) -> Subject {
        Subject::Pair(a.min(b), a.max(b))
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Subject::World => f.pad("the cluster"),
            Subject::Epoch(epoch) => f.pad(&format!("term {epoch}")),
            Subject::Slot(slot) => f.pad(&format!("slot {slot}")),
            Subject::Node(node) => f.pad(&node.to_string()),
            Subject::Pair(a, b) => f.pad(&format!("{a} and {b}")),
            Subject::Call(client, serial) => f.pad(&format!("{client}#{serial}")),
            Subject::Key(key) => f.pad(&format!("k{key}")),
        }
    }
}

/// A property violation, with minimal evidence.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Finding {
    /// The id of the violated property, such as `"durable"`.
    pub property: &'static str,
    /// The severity of the violation.
    pub grade: Severity,
    /// The node, request or other entity that the violation concerns.
    pub subject: Subject,
    /// Time at which the violation was detected.
    pub at: Instant,
    /// The record that triggered the finding.
    pub event: EventId,
    /// A minimal set of records that demonstrate the violation, oldest first.
    pub evidence: Vec<EventId>,
    /// A one-sentence description for the user.
    pub text: String,
}

impl Finding {
    /// Returns whether two findings, possibly from different runs, have the same property and
    /// subject.
    pub fn same(&self, other: &Finding) -> bool {
        self.property == other.property && self.subject == other.subject
    }

    /// Returns whether this finding came from an oracle. Root-cause analysis also creates findings,
    /// for errors that no oracle checks.
    pub fn is_from_oracle(&self) -> bool {
        let kind = super::find(self.property);
        match self.grade {
            // The property may belong to a custom oracle, which the catalogue does not list.
            Severity::Breach => true,
            // If a mechanism stopped an error from spreading, root-cause analysis names the finding
            // after that mechanism. An invariant can have the same name, so the severity must match
            // too.
            Severity::Deviation => kind.is_some_and(|kind| kind.grade == Severity::Deviation),
            Severity::Failure | Severity::Stall => kind.is_some(),
        }
    }

    /// Returns whether the finding violates a safety property, or a service's success rate or
    /// completeness objective. Slow responses, single failed requests, stalls and deviations do not
    /// count. A service outage does, so `true` does not imply a safety violation.
    pub fn violates_guarantee(&self) -> bool {
        self.is_safety() || self.property == SERVED.property || self.property == WHOLE.property
    }

    /// Returns whether the finding violates a safety property. A custom oracle's violation does.
    pub fn is_safety(&self) -> bool {
        if !matches!(self.grade, Severity::Breach | Severity::Failure) {
            return false;
        }
        let built_in = super::CATALOGUE.iter().find(|entry| entry.kind.property == self.property);
        built_in.is_none_or(|entry| entry.is_safety)
    }

    pub fn is_repeated_work(&self) -> bool {
        self.property == super::errors::repeated_work::KIND.property
    }
}

/// The start or end of a property violation, reported by an oracle in response to one trace record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Signal {
    /// A violation has started.
    Raised(Finding),
    /// A violation has ended.
    Cleared {
        /// The id of the property, such as `"no leader"`.
        property: &'static str,
        /// The node, request or other entity that the ended violation concerned.
        subject: Subject,
        /// Time at which the violation ended.
        at: Instant,
        /// The record that ended the violation.
        event: EventId,
    },
}

impl Signal {
    /// Returns the property that the signal is about.
    pub const fn property(&self) -> &'static str {
        match self {
            Signal::Raised(finding) => finding.property,
            Signal::Cleared { property, .. } => property,
        }
    }

    /// Returns the finding, if this signal raises one.
    pub const fn raised(&self) -> Option<&Finding> {
        match self {
            Signal::Raised(finding) => Some(finding),
            Signal::Cleared { .. } => None,
        }
    }

    /// Returns the record that triggered the signal.
    pub const fn event(&self) -> EventId {
        match self {
            Signal::Raised(finding) => finding.event,
            Signal::Cleared { event, .. } => *event,
        }
    }

    /// Returns the node, request or other entity that the signal is about.
    pub const fn subject(&self) -> Subject {
        match self {
            Signal::Raised(finding) => finding.subject,
            Signal::Cleared { subject, .. } => *subject,
        }
    }
}

/// The result of checking a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum State {
    /// The property has held so far.
    Held,
    /// The property was violated at least once.
    Violated,
    /// The property is a liveness property, and the system is not making the required progress.
    Stalled,
}

impl State {
    /// Returns the state's name in lowercase.
    pub const fn word(self) -> &'static str {
        match self {
            State::Held => "held",
            State::Violated => "violated",
            State::Stalled => "stalled",
        }
    }
}

/// The result so far for one property.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Verdict {
    /// The id of the property, such as `"durable"`.
    pub property: &'static str,
    /// The severity of a violation.
    pub severity: Severity,
    /// Whether this property has held, was violated, or is stalled.
    pub state: State,
    /// Time of the first violation.
    pub at: Option<Instant>,
    /// The first violation that the oracle reported. If there was none, this holds any violation
    /// that arose only because time passed, such as an overdue request.
    pub first: Option<Finding>,
    /// Total number of findings.
    pub count: u64,
}

impl Verdict {
    /// Returns whether progress stalled beyond the bound while faults were active, and then
    /// resumed.
    pub fn is_interrupted(&self) -> bool {
        self.severity == Severity::Stall && self.state == State::Held && self.count > 0
    }

    /// Returns the name of the state, or `interrupted` for a stall that ended.
    pub fn name(&self) -> &'static str {
        if self.is_interrupted() { "interrupted" } else { self.state.word() }
    }
}

/// Formats a measured duration, rounded down to a few digits: `312 ms`, `2.1 s`.
pub fn format_rounded(span: Span) -> String {
    format_over_bound(span, Span::ZERO)
}

/// Formats a duration without rounding it: `250 ms`, `1.25 s`. Use this for limits, which must be
/// shown exactly.
pub fn format_exact(span: Span) -> String {
    let micros = span.0 as f64;
    if span < Span::secs(1) {
        format!("{} ms", micros / 1e3)
    } else {
        format!("{} s", micros / 1e6)
    }
}

/// Formats a duration with enough digits to show that it exceeds `bound`, such as `250.4 ms` for a
/// bound of 250 ms.
pub fn format_over_bound(value: Span, bound: Span) -> String {
    // The units to round down to, in microseconds, coarsest first.
    let units: &[u64] = match value.0 {
        ..1_000_000 => &[1_000, 100, 10],
        1_000_000..10_000_000 => &[100_000, 10_000, 1_000, 100, 10],
        _ => &[1_000_000, 100_000, 10_000, 1_000, 100, 10],
    };
    // Take the coarsest unit at which a value above the bound still appears to be above it.
    for unit in units {
        let rounded = Span(value.0 / unit * unit);
        if value <= bound || rounded > bound {
            return format_exact(rounded);
        }
    }
    format_exact(value)
}

/// Formats a latency together with the SLO: `261 ms (SLO 250 ms)`.
pub fn format_with_slo(latency: Span, slo: Span) -> String {
    format!("{} (SLO {})", format_over_bound(latency, slo), format_exact(slo))
}

/// Real clients never reach this serial number, so a Byzantine node forged any request that does.
const FORGED_SERIAL_MIN: u32 = 1 << 31;

/// Describes a log entry: `c1#7`, `a no-op` or `a membership change`.
pub(super) fn describe_entry(entry: Slot) -> String {
    match request_for_key(entry.value) {
        Some((_, serial)) if serial >= FORGED_SERIAL_MIN => "a forged request".to_owned(),
        Some((client, serial)) => format!("{client}#{serial}"),
        // Of the entries without a request, only a membership change has any content.
        None if entry.content != 0 => "a membership change".to_owned(),
        None => "a no-op".to_owned(),
    }
}

/// Describes two log entries so that a reader can tell them apart. If they have the same request ID
/// but different contents, appends a short digest to each. A block's digest matches the one shown
/// in protocol messages.
pub(super) fn describe_distinctly(a: Slot, b: Slot, describe: fn(Slot) -> String) -> [String; 2] {
    let needs_digest = a.value == b.value && a.content != b.content;
    [a, b].map(|entry| {
        let name = describe(entry);
        if needs_digest { format!("{name} with digest #{}", short(entry.content)) } else { name }
    })
}

/// Returns the request with this `CallId::key`, or `None` for a no-op.
pub(super) const fn request_for_key(value: u64) -> Option<(Address, u32)> {
    CallId::of_key(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_recovered_from_its_key() {
        let call = CallId { client: Address::Client(3), serial: 70_000, attempt: 2 };
        assert_eq!(request_for_key(call.key()), Some((call.client, call.serial)));
        assert_eq!(
            describe_entry(Slot { epoch: 1, value: call.key(), content: 7 }),
            call.to_string()
        );
        assert_eq!(describe_entry(Slot::no_op(1)), "a no-op");
        assert_eq!(describe_entry(Slot { content: 7, ..Slot::no_op(1) }), "a membership change");
        let probe = CallId { client: Address::Monitor(3), ..call };
        assert_eq!(request_for_key(probe.key()), Some((probe.client, call.serial)));
    }

    #[test]
    fn a_pair_has_no_direction_unless_it_is_given_one() {
        let (a, b) = (Address::Node(1), Address::Node(3));
        assert_eq!(Subject::pair(b, a), Subject::Pair(a, b));
        assert_eq!(Subject::pair(b, a).to_string(), "n1 and n3");
    }

    #[test]
    fn a_latency_is_never_rounded_down_to_the_bound_that_it_exceeds() {
        let slo = Span::millis(250);
        assert_eq!(format_rounded(Span(312_045)), "312 ms");
        assert_eq!(format_with_slo(Span(250_400), slo), "250.4 ms (SLO 250 ms)");
        assert_eq!(format_with_slo(Span(250_001), slo), "250.001 ms (SLO 250 ms)");
        assert_eq!(format_over_bound(Span(2_030_000), Span::secs(2)), "2.03 s");
    }
}
