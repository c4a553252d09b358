//! The check for each kind of condition.

use std::ops::Range;

use faultlab_sim::{Address, EventId, EventKind, ProtocolEvent, Record};

use super::{Trace, Verdicts};
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{Condition, Support};

/// Maximum number of events of one series that are checked, evenly spaced.
const EVENTS_MAX: usize = 24;

/// One state, or one event of a series.
pub(super) struct Claim<'a> {
    pub trace: &'a Trace,
    /// The event, or the record at which the state begins.
    pub record: &'a Record,
    /// The records of a state. Empty for an event.
    pub period: Range<EventId>,
    pub node: Address,
    pub peer: Address,
    pub label: &'static str,
    pub size: u64,
}

impl Claim<'_> {
    /// Returns the protocol event of the record, if `who` reported it.
    pub(crate) fn note_by(&self, who: Address) -> Option<&ProtocolEvent> {
        let EventKind::Noted(note) = &self.record.what else { return None };
        (self.record.who == Some(who)).then_some(note)
    }

    pub(crate) fn cause(&self) -> Option<&EventKind> {
        self.trace.cause(self.record).map(|cause| &cause.what)
    }

    pub(crate) fn is_at(&self, who: Address) -> bool {
        self.record.who == Some(who)
    }

    /// Returns the first and the last record of a state, or twice that of an event.
    pub(crate) fn ends(&self) -> [EventId; 2] {
        [self.record.id, EventId(self.period.end.0.saturating_sub(1)).max(self.record.id)]
    }

    /// Returns false if the trace contradicts the sentence for `kind`, or does not support it.
    /// Every field is named, so that none can reach a sentence unchecked by accident.
    #[rustfmt::skip]
    #[expect(clippy::too_many_lines, reason = "one row for each kind")]
    fn holds(&self, kind: &ConditionKind) -> bool {
        use ConditionKind as K;
        let it = self;
        match kind.clone() {
            K::Reported(property, _) => it.lasts_as_reported(property),
            K::QuorumLost { reachable, total, needed, unavailable } =>
                (needed..=it.trace.nodes().count()).contains(&total)
                    && it.quorum_is_lost(reachable.len(), needed, &unavailable),
            K::ImpairedQuorum { impaired, unavailable, needed } =>
                it.quorum_needs(&impaired, needed) && it.all_stay(&unavailable),
            K::WeakLink { from, to, is_lossy, unavailable, needed } =>
                it.quorum_needs_link((&from, &to), is_lossy, needed) && it.all_stay(&unavailable),
            K::Minority { role, reachable, needed } => it.is_in_minority(role, reachable, needed),
            K::TooManyFaulty { faulty, total, tolerated } =>
                total == it.trace.nodes().count() && it.are_too_many(&faulty, tolerated),
            K::DisjointConfigurations { own, other } => it.majorities_can_miss(&own, &other),
            K::RemovedCandidate => it.campaigns_although_removed(),
            K::RoleImpaired { role, impairment } => it.role_is_impaired(role, impairment),
            K::AwaitingDetection { .. } | K::LateCrash => it.crashes(),
            K::HeartbeatsArrive { is_temporary } => it.is_heard_and_kept(is_temporary),
            K::UnreadMessage => it.has_timed_out_meanwhile(),
            K::HeartbeatNotDue => it.has_no_heartbeat_under_way(),
            K::Elected { role, epoch, voters } => it.is_elected(role, epoch, &voters),
            K::DeposedLeader { role, epoch, successor_epoch } =>
                it.serves_when_deposed((role, epoch), successor_epoch),
            K::Decided { kind, concerns_failure: _, has_request: _ } =>
                it.record.decision().is_some_and(|(who, it)| (who, it.kind) == (self.node, kind)),
            K::LateWrite { epoch, is_after_pause } => it.is_late_write(epoch, is_after_pause),
            K::Dropped(reason) => it.is_dropped(reason),
            K::Delayed { normal } => it.is_delayed(normal),
            K::RequestMessageLost { request, reason } => it.is_lost_for(request, reason),
            K::Falsified(lie) => it.is_falsified(lie),
            K::Equivocation { position, recipients } => it.equivocates(&position, recipients),
            K::BitFlip(site) => it.bit_flips(site),
            K::Attempts(fates) => it.attempt_has(&fates[it.size as usize]),
            K::FailedWriteRead => it.reads_failed_write(),
            K::OverCapacity { bottleneck, unavailable } =>
                it.falls_behind(bottleneck) && unavailable.iter().all(|(how, node)| {
                    it.is_impaired(*node, *how, EventId(it.record.id.0 - 1))
                }),
            K::QueueFull => it.ends().iter().all(|at| it.trace.is_overloaded(it.node, *at)),
            K::Timeouts { impairment, is_partitioned: is_cut, timeout } => it.times_out(timeout, impairment, is_cut),
            K::SlowResponses { impairment, normal } => it.responds_slowly(normal, impairment),
            K::StillWaiting { caller_timeout, callee_timeout } =>
                it.is_still_waiting(caller_timeout, callee_timeout),
            K::WastedWork => it.responds_too_late(),
            K::WorkersBlocked { workers } => it.workers_wait(workers),
            K::CallsFail { reason, is_origin: _ } => it.call_fails(reason),
            K::Queueing => it.has_more_requests_than_workers(),
            K::AttractsTraffic => it.gets_its_share(),
            K::DependencySkipped { has_fallback } => it.skips_dependency(has_fallback),
            K::InstanceChange(event) => it.instance_changes(event),
            K::LoadRise { normal } => it.load_rises(normal),
            K::Retries => it.is_retry(),
            K::BreakerOpens => it.breaker_opens(),
            K::PoolWait { connections } => it.waits_for_pool(connections),
            K::InRotation(impairment, stay) =>
                it.is(Some(impairment)) && it.is_in_rotation() && it.stays_in_rotation(impairment, stay),
            K::ReportedInRotation => it.is_reported_by_monitor() && it.is_in_rotation(),
            K::OutOfRotation(why) => it.is_out_of_rotation(why),
            K::DiskLoss => it.loses_writes(),
            K::DiskFull => it.crashes_on_full_disk(),
            K::VoteAfterDiskLoss { epoch } => it.votes_after_disk_loss(epoch),
            K::ClockJump(step) => it.clock_jumps(step),
            K::ClockDrift(drift) => it.clock_drifts(drift),
            K::LeaseOverrun => it.overruns_lease(),
            K::BadRead { read, key, value, write } => it.answers_read(read, key, value, write),
            K::UnfinishedWrite { write, read } => it.reads_unfinished(write, read),
            K::TimestampsReversed { newer, older } => it.timestamps_are_reversed(newer, older),
            K::AppliedTwice { write, is_restamped } => it.arrives_twice(write, is_restamped),
            K::TransactionOutcome { transaction: id, commit } => it.ends_transaction(id, commit),
            K::AbortsUnvoted(id) => it.ends_transaction(id, false),
            K::OtherEvent(numbers) => it.notes(&ProtocolEvent::Other(it.label, numbers)),
        }
    }

    fn notes(&self, event: &ProtocolEvent) -> bool {
        self.note_by(self.node) == Some(event)
    }

    /// Checks the times of an oracle's finding. `findings` checks its sentence.
    fn lasts_as_reported(&self, property: &str) -> bool {
        let is_at =
            |id| self.trace.signals.iter().any(|it| it.event() == id && it.property() == property);
        is_at(self.record.id)
            && (self.period.end.0 as usize == self.trace.records.len() || is_at(self.period.end))
    }
}

impl Verdicts {
    pub(in crate::causes) fn check_condition(
        &mut self,
        trace: &Trace,
        Condition { fact, support }: &Condition,
    ) {
        let claim = |id: EventId, end: EventId, size| Claim {
            trace,
            record: trace.get(id),
            period: id..end,
            node: fact.node.unwrap_or(Address::Node(0)),
            peer: fact.peer.unwrap_or(Address::Node(0)),
            label: fact.label,
            size,
        };
        let claims: Vec<Claim> = match support {
            // A state that ends at once is never shown.
            Support::State(state) if state.to.is_some_and(|to| to.at == state.from.at) => return,
            Support::State(state) => {
                let end = state.to.map_or(EventId(trace.records.len() as u32), |to| to.event);
                vec![claim(state.from.event, end, 0)]
            }
            Support::Series(series) => {
                let spaced = series.events.iter().step_by(series.events.len().div_ceil(EVENTS_MAX));
                spaced.map(|it| claim(it.record.event, it.record.event, it.detail)).collect()
            }
        };
        let debug = format!("{:?}", fact.kind);
        let name = debug.split(|c: char| !c.is_alphabetic()).next().unwrap_or_default();
        for claim in claims {
            let example = || format!("{fact:?} at {} {:?}", claim.record.at, claim.record.what);
            self.judge(name, claim.holds(&fact.kind), example);
        }
    }
}
