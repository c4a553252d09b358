//! Classifies and ranks the oracles' findings by the property that they are about.
//!
//! An *oracle* checks one property, which its `Kind` describes, and reports a violation as a
//! *finding*. A *headline* is the word that the screen shows for that, such as `STALE READ`.

use faultlab_protocols::oracles::display_names::Headline;
use faultlab_protocols::oracles::errors::atomic_commit::{in_doubt, outcomes};
use faultlab_protocols::oracles::errors::{
    agreement, false_alarm, false_suspicion, generals_ic1, gray_failure, impaired_service,
    log_matching, no_leader, operators_locked_out, overloaded, stale_leader, state_machine_safety,
    two_leaders, unique_prepared_certificate,
};
use faultlab_protocols::oracles::failures::{linearizable, regular_register, windowed_slos};
use faultlab_protocols::oracles::progress::{consensus_progress, convergence, eventual_delivery};
use faultlab_protocols::oracles::{CATALOGUE, Finding, Kind, Severity};

/// Returns whether `finding` is about one of `kinds`.
pub fn is(finding: &Finding, kinds: &[&Kind]) -> bool {
    kinds.iter().any(|kind| kind.property == finding.property)
}

/// Returns the headline that the finding's oracle declares. A custom oracle has none.
pub fn headline(finding: &Finding) -> Option<Headline> {
    headline_of(finding.property)
}

pub fn headline_of(property: &str) -> Option<Headline> {
    CATALOGUE.iter().find(|entry| entry.kind.property == property)?.headline
}

/// Returns a sort key that puts the most serious finding first. Rates come after all other
/// properties. Within each of the two, the headline's rank decides, and a finding without a
/// headline is last.
pub(super) fn rank(finding: &Finding) -> impl Ord + use<> {
    (is_rate(finding), headline(finding).map_or(u8::MAX, |headline| headline.rank))
}

/// Returns whether the property is a rate over a service's recent responses. Its oracle reports
/// when a violation ends.
pub fn is_rate(finding: &Finding) -> bool {
    use windowed_slos::{FRESH, SERVED, SLOWDOWN_KIND, WHOLE};
    is(finding, &[&SERVED, &WHOLE, &FRESH, &SLOWDOWN_KIND])
}

/// Returns whether the finding reports that something has taken too long, such as a decision or a
/// delivery. The first record of its evidence is then the start of the wait.
pub(super) fn is_wait(finding: &Finding) -> bool {
    is(
        finding,
        &[
            &consensus_progress::KIND,
            &convergence::KIND,
            &eventual_delivery::KIND,
            &in_doubt::AC5,
            &in_doubt::NON_BLOCKING,
            &in_doubt::IN_DOUBT,
        ],
    )
}

/// Returns whether the finding is a read that returned the wrong value.
pub fn is_bad_read(finding: &Finding) -> bool {
    is(finding, &[&linearizable::KIND, &regular_register::KIND])
}

/// Returns whether healing the fault cannot undo the damage, as with a lost write.
pub(super) fn is_permanent(finding: &Finding) -> bool {
    if finding.grade == Severity::Failure {
        // Later reads can be correct again, and a rate can recover.
        let can_pass = is_bad_read(finding) || is_rate(finding);
        return finding.is_safety() && !can_pass;
    }
    // Conflicting decisions are final. `AC1` says that all participants of a transaction reach the
    // same decision.
    is(finding, &[&agreement::KIND, &state_machine_safety::KIND, outcomes::AC1_PROPERTY.kind])
}

/// Returns whether nodes hold different entries at the same log index.
pub fn is_divergence(finding: &Finding) -> bool {
    let kinds = [
        &agreement::KIND,
        &state_machine_safety::KIND,
        &unique_prepared_certificate::KIND,
        &generals_ic1::KIND,
        &log_matching::KIND,
    ];
    is(finding, &kinds)
}

pub fn is_no_leader(finding: &Finding) -> bool {
    is(finding, &[&no_leader::KIND])
}

/// How much an error reveals about the run, least first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Importance {
    Other,
    /// A false suspicion or a false alarm.
    DetectorMistake,
    GrayFailure,
    /// A node is overloaded, impaired, or in doubt about a transaction.
    BlockedNode,
    /// There is no leader or there are two, or the operators are locked out.
    LostControl,
    StaleLeaderOrRepeatedWork,
    ViolatedInvariant,
}

/// Returns whether an error matters more than the immediate effect of the fault.
pub(super) fn is_serious(finding: &Finding) -> bool {
    importance(finding) >= Importance::BlockedNode
}

pub(super) fn importance(finding: &Finding) -> Importance {
    let lost_control = [&no_leader::KIND, &two_leaders::KIND, &operators_locked_out::KIND];
    let blocked = [&overloaded::KIND, in_doubt::IN_DOUBT_PROPERTY.kind, &impaired_service::KIND];
    if finding.grade == Severity::Breach {
        Importance::ViolatedInvariant
    } else if is(finding, &[&stale_leader::KIND]) || finding.is_repeated_work() {
        Importance::StaleLeaderOrRepeatedWork
    } else if is(finding, &lost_control) {
        Importance::LostControl
    } else if is(finding, &blocked) {
        Importance::BlockedNode
    } else if is(finding, &[&gray_failure::KIND]) {
        Importance::GrayFailure
    } else if is(finding, &[&false_suspicion::KIND, &false_alarm::KIND]) {
        Importance::DetectorMistake
    } else {
        Importance::Other
    }
}
