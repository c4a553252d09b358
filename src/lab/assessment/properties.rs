//! How the violation of each checked property is weighed.

use crate::oracles::display_names::Headline;
use crate::oracles::errors::atomic_commit::{in_doubt, outcomes};
use crate::oracles::errors::{
    agreement, false_alarm, false_suspicion, generals_ic1, gray_failure, impaired_service,
    log_matching, no_leader, operators_locked_out, overloaded, stale_leader, state_machine_safety,
    two_leaders, unique_prepared_certificate,
};
use crate::oracles::failures::{linearizable, regular_register, windowed_slos};
use crate::oracles::progress::{consensus_progress, convergence, eventual_delivery};
use crate::oracles::{CATALOGUE, Finding, Kind, Severity};

/// Returns whether `finding` is about one of `kinds`.
pub(crate) fn is(finding: &Finding, kinds: &[&Kind]) -> bool {
    kinds.iter().any(|kind| kind.property == finding.property)
}

/// Returns the headline that the finding's oracle declares. A custom oracle has none.
pub(crate) fn headline(finding: &Finding) -> Option<Headline> {
    headline_of(finding.property)
}

pub(crate) fn headline_of(property: &str) -> Option<Headline> {
    CATALOGUE.iter().find(|it| it.kind.property == property)?.headline
}

/// Returns a finding's place among those of its headline group. Lower is more serious.
pub(super) fn rank(finding: &Finding) -> (bool, u8) {
    (is_rate(finding), headline(finding).map_or(u8::MAX, |headline| headline.rank))
}

/// Returns whether the property is a rate over a service's recent responses. Its oracle reports
/// when a violation ends.
pub(crate) fn is_rate(finding: &Finding) -> bool {
    use windowed_slos::{FRESH, SERVED, SLOWDOWN_KIND, WHOLE};
    is(finding, &[&SERVED, &WHOLE, &FRESH, &SLOWDOWN_KIND])
}

/// Returns whether the finding reports a wait, and cites first the record at which that began.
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
pub(crate) fn is_bad_read(finding: &Finding) -> bool {
    is(finding, &[&linearizable::KIND, &regular_register::KIND])
}

/// Returns whether healing the fault cannot undo the damage, as with a lost write.
pub(super) fn is_permanent(finding: &Finding) -> bool {
    let decisions = [&agreement::KIND, &state_machine_safety::KIND, outcomes::AC1_PROPERTY.kind];
    match finding.grade {
        Severity::Failure => finding.is_safety() && !is_bad_read(finding) && !is_rate(finding),
        _ => is(finding, &decisions),
    }
}

/// Returns whether nodes hold different entries at the same log index.
pub(crate) fn is_divergence(finding: &Finding) -> bool {
    let kinds = [
        &agreement::KIND,
        &state_machine_safety::KIND,
        &unique_prepared_certificate::KIND,
        &generals_ic1::KIND,
        &log_matching::KIND,
    ];
    is(finding, &kinds)
}

pub(crate) fn is_no_leader(finding: &Finding) -> bool {
    is(finding, &[&no_leader::KIND])
}

/// The importance from which an error says more than the immediate effect of the fault.
pub(super) const SERIOUS: u8 = 5;

/// Returns how much an error says about the run. Higher is more important.
pub(super) fn importance(finding: &Finding) -> u8 {
    let is = |kinds: &[&Kind]| is(finding, kinds);
    match finding.grade {
        Severity::Breach => 9,
        _ if is(&[&stale_leader::KIND]) || finding.is_repeated_work() => 8,
        _ if is(&[&no_leader::KIND, &two_leaders::KIND, &operators_locked_out::KIND]) => 7,
        _ if is(&[
            &overloaded::KIND,
            in_doubt::IN_DOUBT_PROPERTY.kind,
            &impaired_service::KIND,
        ]) =>
        {
            SERIOUS
        }
        _ if is(&[&gray_failure::KIND]) => 4,
        _ if is(&[&false_suspicion::KIND, &false_alarm::KIND]) => 3,
        _ => 2,
    }
}
