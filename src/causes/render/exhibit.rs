//! Chooses the evidence for a sentence of the short explanation.

use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::{Bottleneck, ConditionKind};
use crate::causes::conditions::condition_log::Condition;
use crate::causes::conditions::exposure::Harmed;
use crate::causes::conditions::fault_links::troubled_nodes;
use crate::causes::conditions::step::Step;
use crate::causes::conditions::throughput::{Rates, Throughput, most_overloaded};
use crate::lab::Session;
use crate::oracles::finding_facts::Request;
use crate::sim::{Address, ClientReport, EventId, EventKind, Instant};

/// Maximum number of harmed requests in which an example is sought.
const EXAMPLES_MAX: usize = 8;
/// Maximum number of nodes at which the same event is drawn.
const NODES_MAX: usize = 5;

/// What to draw as the evidence for a sentence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Exhibit {
    Lanes,
    /// The clients' requests, retries and successes over time.
    Load,
    /// What one node was sent and what it handled, in each second of the run.
    Throughput(Address, Vec<Rates>),
    /// The messages around a record, and the records of the same event at other nodes.
    Event(EventId, Vec<EventId>),
    /// Like `Event`, but it may be about another request than a violation is, so it is drawn alone.
    Sample(EventId),
    /// The messages around a record, with their timestamps.
    Timestamps(EventId),
    /// The first of some requests that has a message lost or delayed at one of the nodes.
    Trouble {
        /// Each with its start.
        requests: Vec<(Request, Instant)>,
        nodes: Vec<Address>,
        /// Whether the sentence is about slowness, of which a lost message is no example.
        is_delay: bool,
        /// The start of a state that needs all of `nodes`. If no request meets them all, their first
        /// losses from then on are drawn instead.
        together_since: Option<EventId>,
    },
    /// The first message that each of these nodes misses or fails to deliver, from this record on.
    Losses(EventId, Vec<Address>),
    /// The messages around a record, if it involves one of the nodes.
    Onset(EventId, Vec<Address>),
}

fn is_about_slowness(kind: &ConditionKind) -> bool {
    let is_slow =
        |it| matches!(it, Impairment::Slow | Impairment::SlowDisk | Impairment::SlowLinks);
    match kind {
        ConditionKind::ImpairedQuorum { impaired, .. } => impaired.iter().all(|it| is_slow(it.0)),
        ConditionKind::WeakLink { is_lossy, .. } => !is_lossy,
        ConditionKind::RoleImpaired { impairment, .. }
        | ConditionKind::InRotation(impairment, _) => is_slow(*impairment),
        _ => false,
    }
}

impl Exhibit {
    /// Chooses the evidence for a lasting state in which `nodes` are in trouble.
    fn of_state(state: &Condition, nodes: Vec<Address>, harmed: &[Harmed]) -> Exhibit {
        use ConditionKind as K;
        let (kind, since) = (&state.fact.kind, state.first().event);
        if harmed.is_empty() {
            let is_cut_off =
                matches!(kind, K::Minority { .. } | K::QuorumLost { .. }) && !nodes.is_empty();
            return if is_cut_off {
                Exhibit::Losses(since, nodes)
            } else {
                Exhibit::Onset(since, nodes)
            };
        }
        let during = harmed.iter().filter(|it| it.period.0 >= state.began());
        let examples = during.chain(harmed.last()).take(EXAMPLES_MAX);
        let requests = examples.map(|it| (it.request, it.period.0)).collect();
        let is_joint = matches!(kind, K::QuorumLost { .. }) && nodes.len() > 1;
        let together_since = is_joint.then_some(since);
        Exhibit::Trouble { requests, nodes, is_delay: is_about_slowness(kind), together_since }
    }

    /// Points at the retry of a write that is committed twice, and adds its first arrival and the commit.
    pub(super) fn of_retry(session: &Session, step: &Condition) -> Option<Exhibit> {
        let ConditionKind::AppliedTwice { write: (client, serial), is_restamped: false } =
            step.fact.kind
        else {
            return None;
        };
        let commit = step.first().event;
        let (mut arrivals, mut answered) = (Vec::new(), Vec::new());
        for record in (0..commit.0).rev().map_while(|id| session.record(EventId(id))) {
            match record.what {
                EventKind::Client(ClientReport::Called { call, .. })
                    if (call.client, call.serial) == (client, serial) =>
                {
                    break;
                }
                // An attempt that is answered on arrival was only redirected.
                EventKind::Sent { to, .. } if to == client => {
                    answered.extend(record.because.first().map(|it| it.id()));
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
        let [.., second, first] = arrivals[..] else { return None };
        Some(Exhibit::Event(second, vec![first, commit]))
    }

    pub(super) const fn event(id: EventId) -> Exhibit {
        Exhibit::Event(id, Vec::new())
    }

    pub(super) fn of(step: &Step<'_>, harmed: &[Harmed], meters: Option<&Throughput>) -> Exhibit {
        use ConditionKind as K;
        let (main, first) = (step.main(), step.first());
        let throughput = |bottleneck| {
            let node = if step.is_capacity() {
                most_overloaded(&step.overloads())
            } else {
                main.fact.node
            }?;
            Some(Exhibit::Throughput(node, meters?.rates(node, bottleneck)?.to_vec()))
        };
        let nodes = match &main.fact.kind {
            // The nodes that are unavailable meanwhile are not what these sentences are about.
            K::ImpairedQuorum { impaired, .. } => impaired.iter().map(|it| it.1).collect(),
            K::WeakLink { to, .. } => to.clone(),
            _ => troubled_nodes(&main.fact).into_iter().map(|it| it.1).collect::<Vec<_>>(),
        };
        let is_lasting = main.state().is_some()
            || matches!(main.fact.kind, K::WorkersBlocked { .. } | K::StillWaiting { .. });
        match &main.fact.kind {
            K::LoadRise { .. } | K::Retries if !main.fact.node.is_some_and(Address::is_node) => {
                Exhibit::Load
            }
            K::OverCapacity { bottleneck, .. } => throughput(*bottleneck).unwrap_or(Exhibit::Lanes),
            K::QueueFull
            | K::Queueing
            | K::LoadRise { .. }
            | K::WastedWork
            | K::AttractsTraffic
            | K::Reported("overloaded", _) => {
                throughput(Bottleneck::Requests).unwrap_or(Exhibit::Lanes)
            }
            // No message shows these.
            K::Retries
            | K::SlowResponses { .. }
            | K::InstanceChange(_)
            | K::OutOfRotation(_)
            | K::ClockJump(_)
            | K::ClockDrift(_)
            | K::HeartbeatNotDue
            | K::Reported("locked out" | "impaired" | "no leader", _) => Exhibit::Lanes,
            K::TimestampsReversed { .. } | K::AppliedTwice { is_restamped: true, .. } => {
                Exhibit::Timestamps(first.first().event)
            }
            K::Reported(..) if nodes.is_empty() => Exhibit::event(main.first().event),
            K::Reported(..) => Exhibit::Onset(
                main.first().event,
                nodes.into_iter().chain(main.fact.peer).collect(),
            ),
            _ if is_lasting => Exhibit::of_state(main, nodes, harmed),
            kind if kind.concerns_one_request() => {
                step.link.map_or(Exhibit::Sample(first.first().event), Exhibit::event)
            }
            K::RequestMessageLost { .. } => {
                let copies = step.conditions.iter().take(NODES_MAX).map(|it| it.first().event);
                Exhibit::Event(first.first().event, copies.collect())
            }
            _ => {
                let is_local = main.fact.peer.is_none() && main.fact.kind.is_direct_effect();
                let others = step.conditions.iter().filter(|_| is_local).take(NODES_MAX);
                Exhibit::Event(
                    step.link.unwrap_or(first.first().event),
                    others.map(|it| it.first().event).collect(),
                )
            }
        }
    }
}
