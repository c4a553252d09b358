//! Chooses the evidence that the UI draws beside a sentence of the short explanation: a chart, or a
//! sequence diagram of the messages around some trace records.
//!
//! A sentence describes a `Step`: a group of abnormal *conditions* of one kind (`K`). A condition
//! is either a lasting state, such as a lost quorum, or a series of events. In general, load gets a
//! chart, a state gets a request that it held up, and an event gets the messages around it.

use faultlab_lab::Session;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::{Address, ClientReport, EventId, EventKind, Instant};

use crate::causes::conditions::condition_kind::{Bottleneck, ConditionKind as K};
use crate::causes::conditions::condition_log::{Condition, Fact};
use crate::causes::conditions::exposure::HarmedRequest;
use crate::causes::conditions::fault_links::troubled_nodes;
use crate::causes::conditions::impairment::Impairment;
use crate::causes::conditions::step::Step;
use crate::causes::conditions::throughput::{Rates, Throughput, most_overloaded};

/// Maximum number of harmed requests in which an example is sought.
const EXAMPLES_MAX: usize = 8;
/// Maximum number of nodes at which the same event is drawn.
const NODES_MAX: usize = 5;

/// What to draw as the evidence for a sentence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Exhibit {
    /// The chart of faults, errors and failures over time, with one lane (row) for each.
    FailureChart,
    /// The clients' requests, retries and successes over time.
    Load,
    /// What one node was sent and what it handled, in each second of the run.
    Throughput(Address, Vec<Rates>),
    /// The messages around a record, and the records of the same event at other nodes.
    Event(EventId, Vec<EventId>),
    /// Like `Event`, but only an example. It may concern another request than the violation does,
    /// so it is drawn without the violation's records.
    Sample(EventId),
    /// The messages around a record, with their timestamps.
    Timestamps(EventId),
    /// The first of some requests that has a message lost or delayed at one of the nodes.
    AffectedRequest {
        /// The requests to search, each with its start time.
        requests: Vec<(Request, Instant)>,
        nodes: Vec<Address>,
        /// Whether the sentence is about slowness. A lost message does not illustrate slowness.
        is_delay: bool,
        /// The start of a state that needs all of `nodes`. If no request meets them all, their
        /// first losses from then on are drawn instead.
        together_since: Option<EventId>,
    },
    /// The first message that each of these nodes misses or fails to deliver, from this record on.
    Losses(EventId, Vec<Address>),
    /// The messages around a record, if it involves one of the nodes.
    Onset(EventId, Vec<Address>),
}

impl Exhibit {
    pub(super) const fn event(id: EventId) -> Exhibit {
        Exhibit::Event(id, Vec::new())
    }

    /// Chooses the evidence for `step`. `harmed` holds the requests that the failure consists of.
    pub(super) fn of(
        step: &Step<'_>,
        harmed: &[HarmedRequest],
        throughput: Option<&Throughput>,
    ) -> Exhibit {
        let condition = step.main();
        let fact = &condition.fact;
        let first_record = step.first_record().event;

        match &fact.kind {
            // The load comes from the clients, not from a node.
            K::LoadRise { .. } | K::Retries if !fact.node.is_some_and(Address::is_node) => {
                Exhibit::Load
            }
            K::OverCapacity { bottleneck, .. } => {
                let node = most_overloaded(&step.overloads());
                Exhibit::of_throughput(throughput, node, *bottleneck)
                    .unwrap_or(Exhibit::FailureChart)
            }
            K::QueueFull
            | K::Queueing
            | K::LoadRise { .. }
            | K::WastedWork
            | K::AttractsTraffic
            | K::Reported("overloaded", _) => {
                Exhibit::of_throughput(throughput, fact.node, Bottleneck::Requests)
                    .unwrap_or(Exhibit::FailureChart)
            }
            // No message shows these conditions, so fall back to the chart.
            K::Retries
            | K::SlowResponses { .. }
            | K::InstanceChange(_)
            | K::OutOfRotation(_)
            | K::ClockJump(_)
            | K::ClockDrift(_)
            | K::HeartbeatNotDue
            | K::Reported("locked out" | "impaired" | "no leader", _) => Exhibit::FailureChart,
            K::TimestampsReversed { .. } | K::AppliedTwice { is_restamped: true, .. } => {
                Exhibit::Timestamps(first_record)
            }
            K::Reported(..) => Exhibit::of_oracle_error(condition),
            // These are logged as events, but each stands for a wait.
            K::WorkersBlocked { .. } | K::StillWaiting { .. } => {
                Exhibit::of_state(condition, harmed)
            }
            _ if condition.state().is_some() => Exhibit::of_state(condition, harmed),
            _ => Exhibit::of_events(step),
        }
    }

    /// Chooses the evidence for a series of events, such as dropped messages.
    fn of_events(step: &Step<'_>) -> Exhibit {
        let fact = step.fact();
        let first_record = step.first_record().event;
        // Prefer the event that led to the violation to an arbitrary one.
        let leading_event = step.leading_event;
        if fact.kind.affects_single_messages() {
            return leading_event.map_or(Exhibit::Sample(first_record), Exhibit::event);
        }
        if matches!(fact.kind, K::RequestMessageLost { .. }) {
            return Exhibit::Event(first_record, first_records(step));
        }
        // If a fault hit each node directly, show the same event at the other nodes too.
        let is_local = fact.peer.is_none() && fact.kind.is_direct_effect();
        let at_other_nodes = if is_local { first_records(step) } else { Vec::new() };
        Exhibit::Event(leading_event.unwrap_or(first_record), at_other_nodes)
    }

    fn of_throughput(
        throughput: Option<&Throughput>,
        node: Option<Address>,
        bottleneck: Bottleneck,
    ) -> Option<Exhibit> {
        let node = node?;
        Some(Exhibit::Throughput(node, throughput?.rates(node, bottleneck)?.to_vec()))
    }

    fn of_oracle_error(error: &Condition) -> Exhibit {
        let mut nodes = affected_nodes(&error.fact);
        if nodes.is_empty() {
            return Exhibit::event(error.first().event);
        }
        nodes.extend(error.fact.peer);
        Exhibit::Onset(error.first().event, nodes)
    }

    /// Chooses the evidence for a lasting state, such as a lost quorum.
    fn of_state(state: &Condition, harmed: &[HarmedRequest]) -> Exhibit {
        let kind = &state.fact.kind;
        let since = state.first().event;
        let nodes = affected_nodes(&state.fact);
        // With no harmed request to use as an example, show how the state began.
        let Some(last_harmed) = harmed.last() else {
            let is_partition = matches!(kind, K::Minority { .. } | K::QuorumLost { .. });
            return if is_partition && !nodes.is_empty() {
                Exhibit::Losses(since, nodes)
            } else {
                Exhibit::Onset(since, nodes)
            };
        };

        // Offer the requests that began during the state, and the last harmed one as a fallback.
        let requests = harmed
            .iter()
            .filter(|harmed| harmed.period.start >= state.began())
            .chain([last_harmed])
            .take(EXAMPLES_MAX)
            .map(|harmed| (harmed.request, harmed.period.start))
            .collect();
        let needs_all_nodes = matches!(kind, K::QuorumLost { .. }) && nodes.len() > 1;
        let together_since = needs_all_nodes.then_some(since);
        Exhibit::AffectedRequest {
            requests,
            nodes,
            is_delay: is_about_slowness(kind),
            together_since,
        }
    }

    /// Points at the retry of a write that is committed twice, and adds its first arrival and the
    /// commit. Returns `None` for any other condition.
    pub(super) fn of_retry(session: &Session, condition: &Condition) -> Option<Exhibit> {
        let K::AppliedTwice { write, is_restamped: false } = condition.fact.kind else {
            return None;
        };
        let commit = condition.first().event;
        let [.., retry, first_arrival] = arrivals_before(session, write, commit)[..] else {
            return None;
        };
        Some(Exhibit::Event(retry, vec![first_arrival, commit]))
    }
}

/// Lists the deliveries of a request's attempts before the record `end`, newest first. Skips an
/// attempt that is answered on arrival, because that one was only redirected.
fn arrivals_before(session: &Session, (client, serial): Request, end: EventId) -> Vec<EventId> {
    let mut arrivals = Vec::new();
    let mut answered = Vec::new();
    for record in (0..end.0).rev().map_while(|id| session.record(EventId(id))) {
        match record.what {
            EventKind::Client(ClientReport::Called { call, .. })
                if call.client == client && call.serial == serial =>
            {
                break;
            }
            // The search goes backwards, so it sees a response before the delivery that caused it.
            EventKind::Sent { to, .. } if to == client => {
                answered.extend(record.because.first().map(|cause| cause.id()));
            }
            EventKind::Delivered { from, detail }
                if from == client
                    && detail.values[0] == u64::from(serial)
                    && !answered.contains(&record.id) =>
            {
                arrivals.push(record.id);
            }
            _ => {}
        }
    }
    arrivals
}

/// Lists the nodes that the sentence about `fact` presents as being in trouble.
fn affected_nodes(fact: &Fact) -> Vec<Address> {
    match &fact.kind {
        // The nodes that are unavailable meanwhile are not what these sentences are about.
        K::ImpairedQuorum { impaired, .. } => impaired.iter().map(|(_, node)| *node).collect(),
        K::WeakLink { to, .. } => to.clone(),
        _ => troubled_nodes(fact).into_iter().map(|(_, node)| node).collect(),
    }
}

/// Lists the first record of each of the step's conditions, up to `NODES_MAX`.
fn first_records(step: &Step<'_>) -> Vec<EventId> {
    step.conditions.iter().take(NODES_MAX).map(|condition| condition.first().event).collect()
}

fn is_about_slowness(kind: &K) -> bool {
    match kind {
        K::ImpairedQuorum { impaired, .. } => {
            impaired.iter().all(|(impairment, _)| is_slowness(*impairment))
        }
        K::WeakLink { is_lossy, .. } => !is_lossy,
        K::RoleImpaired { impairment, .. } | K::InRotation(impairment, _) => {
            is_slowness(*impairment)
        }
        _ => false,
    }
}

const fn is_slowness(impairment: Impairment) -> bool {
    matches!(impairment, Impairment::Slow | Impairment::SlowDisk | Impairment::SlowLinks)
}
