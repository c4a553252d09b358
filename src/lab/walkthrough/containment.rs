//! What has kept a fault from doing more harm: a mechanism that the steps show at work, or else the
//! reserve that the cluster has had for it.

use super::{Assumption, Fact, KeyEvent};
use crate::faults::FaultSpec;
use crate::lab::assessment::{AssessedFault, Assessment, FaultEffect, Leadership, State};
use crate::lab::tour::Tour;
use crate::sim::{Address, DecisionKind as D, EventKind, ProtocolEvent};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Containment {
    Failover,
    Fencing,
    /// `others` voters are free of faults.
    Quorum {
        others: usize,
        needed: usize,
    },
    Overlap,
    MatchingVotes {
        needed: usize,
    },
    MajorityOfOrders,
    /// A liar has been unable to forge what it passes on.
    Signatures,
    /// A receiver has rejected a message, by this mechanism of the catalogue.
    Check(&'static str),
    StoredValue,
    ChosenValue,
    LoggedVote,
    Termination,
    Deduplication,
    Retry,
    /// A retry has been served without the faulty nodes.
    OtherReplica,
    /// The generals decide at the end of a round, whatever is missing then.
    RoundDeadline,
    /// A failure detector has not taken the silence for a crash.
    Patience,
    CatchUp,
    RandomPeers,
    Refutation,
    SpareCapacity,
    SpareTime,
    /// The error has done no harm, but the trace shows no mechanism that has stopped it.
    Unseen,
}

impl Containment {
    /// Returns `None` if the run's current fault has not acted, or has not been contained.
    pub fn of(run: &Assessment<'_>, steps: &[KeyEvent]) -> Option<Containment> {
        let fault = run.fault().filter(|fault| fault.activated.is_some())?;
        let is_unsafe = run
            .all_findings()
            .any(|finding| finding.is_safety() && finding.event >= fault.injected);
        let has_failed = steps.iter().any(|step| {
            matches!(
                step.fact,
                Fact::GivesUp { .. } | Fact::Rejected | Fact::Decision(D::AppliesAgain)
            )
        });
        // What a failure detector owes is to notice the crash.
        if is_unsafe || has_failed || run.state == State::Detected {
            return None;
        }
        let shown = steps.iter().rev().find_map(|step| shown_by(run, step));
        let requests = &run.current.requests;
        let is_harmed = requests.counts.failed() + requests.counts.wrong_reads > 0
            || run.current.failures.iter().any(|failure| failure.finding().is_some())
            || requests.overdue > 0 && requests.last_served < Some(fault.onset + run.session.hop());
        if shown.is_some() || is_harmed {
            return shown;
        }
        let unseen = if run.failure().is_none() { Some(Containment::Unseen) } else { None };
        retried(steps).or(reserve(run, Tour::of(run.session)?, fault)).or(unseen)
    }
}

fn shown_by(run: &Assessment<'_>, step: &KeyEvent) -> Option<Containment> {
    use Fact as F;
    Some(match step.fact {
        F::Elected { .. }
        | F::RecoversLog { .. }
        | F::StartsView { .. }
        | F::GetsLease { .. }
        | F::TakesTurn => Containment::Failover,
        F::Fences { .. } => Containment::Fencing,
        F::Reads { .. } => Containment::Overlap,
        F::CountsQuorum { .. } | F::Certifies { .. } => {
            Containment::MatchingVotes { needed: run.cluster.voting.as_ref()?.needed }
        }
        F::CountsOrders { .. } => Containment::MajorityOfOrders,
        F::SeesThrough { .. } => match run.session.record(step.record)?.what {
            EventKind::Noted(ProtocolEvent::Contained { by, .. }) => Containment::Check(by),
            _ => return None,
        },
        F::Chooses { .. } => Containment::StoredValue,
        F::LearnsOutcome { .. } => Containment::LoggedVote,
        F::Unlock { .. } => Containment::Termination,
        F::RecognisesDuplicate => Containment::Deduplication,
        F::MakesUp { .. } => Containment::CatchUp,
        F::ReachesAll { .. } => Containment::RandomPeers,
        F::Cleared { .. } => Containment::Refutation,
        _ => return None,
    })
}

fn retried(steps: &[KeyEvent]) -> Option<Containment> {
    let Fact::Served { without, .. } = &steps.last()?.fact else { return None };
    if steps.iter().all(|step| step.fact != Fact::Retries) {
        return None;
    }
    Some(if without.is_empty() { Containment::Retry } else { Containment::OtherReplica })
}

/// Finds what the cluster had in reserve, given that no request has failed.
fn reserve(run: &Assessment<'_>, tour: &Tour, fault: &AssessedFault) -> Option<Containment> {
    use FaultEffect as E;
    let has_retried = run.current.requests.attempt_timeouts > 0;
    let retry = has_retried.then_some(Containment::Retry);
    if fault.has_hit_leader && run.cluster.leadership == Leadership::Stable {
        return Some(Containment::Failover);
    }
    if fault.is_thwarted {
        return Some(Containment::Signatures);
    }
    let outvotes_lies =
        tour.assumes.iter().any(|bound| bound.that == Assumption::FewLies && !bound.is_broken(run));
    match fault.effect {
        E::ConflictingMessages | E::FalseMessages | E::ReplayedMessages | E::CorruptData => {
            if !outvotes_lies {
                return None;
            }
            Some(match &run.cluster.voting {
                Some(voting) => Containment::MatchingVotes { needed: voting.needed },
                None => Containment::MajorityOfOrders,
            })
        }
        E::NodesDown | E::Paused | E::LostOutbound | E::LostInbound | E::LostBothWays => {
            let has_rounds = outvotes_lies && run.cluster.voting.is_none();
            let is_patient = run.cluster.only_detects
                && fault.effect != E::NodesDown
                && fault.noticed_by_node().is_none();
            redundancy(run)
                .or(retry)
                .or(has_rounds.then_some(Containment::RoundDeadline))
                .or(is_patient.then_some(Containment::Patience))
        }
        E::DelayedMessages | E::PendingWrites => {
            redundancy(run).or(retry).or(Some(Containment::SpareTime))
        }
        E::DelayedRequests => retry.or(Some(Containment::SpareTime)),
        E::DroppedRequests => retry,
        E::ExtraLoad => retry.or(Some(Containment::SpareCapacity)),
        E::WrongClock | E::UnsyncedWrites | E::StaleData | E::WrongSettings => None,
    }
}

/// Says why the cluster does not need its faulty nodes, if it does not.
fn redundancy(run: &Assessment<'_>) -> Option<Containment> {
    let cluster = &run.cluster;
    if cluster.newest_update.is_some() {
        return Some(Containment::RandomPeers);
    }
    if run.session.facts().decides_once && run.current.requests.counts.declined > 0 {
        return Some(Containment::ChosenValue);
    }
    let active = run.faults.iter().filter(|fault| fault.healed.is_none()).chain(run.fault());
    let faulty: Vec<_> = active.flat_map(|fault| impaired(run, fault)).collect();
    let voting = cluster.voting.as_ref()?;
    let others = voting.voters.iter().filter(|voter| !faulty.contains(voter)).count();
    let needs_faulty_leader = cluster.leadership == Leadership::Stable
        && cluster.leaders.first().is_none_or(|(leader, _)| faulty.contains(leader));
    if needs_faulty_leader || others < voting.needed {
        return None;
    }
    Some(Containment::Quorum { others, needed: voting.needed })
}

/// Lists the nodes that a quorum must do without. Of a faulty link, it can keep one end: the leader's.
fn impaired(run: &Assessment<'_>, fault: &AssessedFault) -> Vec<Address> {
    let is_of_links = matches!(
        fault.fault.spec.inner(),
        FaultSpec::ChannelOmission { .. } | FaultSpec::SlowLink { .. }
    );
    let leader = run.cluster.leaders.first().map(|(leader, _)| *leader);
    let mut links = run.session.scene().links;
    links.retain(|link| link.fault == fault.fault.id);
    if !is_of_links || links.is_empty() {
        return fault.targets.clone();
    }
    links.iter().map(|link| if Some(link.from) == leader { link.to } else { link.from }).collect()
}
