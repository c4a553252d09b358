//! What happened in a run, according to its raw trace.
//!
//! This uses no oracle, no log of the session and no fact that a protocol declares, so that it can
//! catch their mistakes. It is written to be obviously right, not fast.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Session;
use faultlab_lab::assessment::FaultChange;
use faultlab_sim::{
    Address, CallId, ClientReport, EventId, EventKind, FaultId, FaultPrimitive, Instant, Op,
    Outcome, ProcessState, ProtocolEvent, Record, Role, Slot, Span,
};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    pub id: CallId,
    pub op: Op,
    pub began: Instant,
    pub end: Option<End>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct End {
    pub record: EventId,
    pub at: Instant,
    /// `None` if the client gave up.
    pub outcome: Option<Outcome>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Good,
    Slow,
    Failed,
}

#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "these facts are independent")]
pub struct Fault {
    pub injected: Instant,
    pub healed: Option<Instant>,
    pub targets: BTreeSet<Address>,
    pub has_acted: bool,
    is_cited: bool,
    /// Whether a node that was not faulty blamed a target while this fault was active.
    pub is_blamed: bool,
    pub has_alert: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Witness {
    pub protocol: &'static str,
    pub nodes: u16,
    pub slo: Span,
    pub now: Instant,
    next: u32,
    pub requests: Vec<Request>,
    open: BTreeMap<u64, usize>,
    pub attempt_timeouts: Vec<Instant>,
    pub faults: BTreeMap<FaultId, Fault>,
    /// The fault that was last injected or repaired.
    latest: Option<FaultId>,
    primitives: BTreeMap<EventId, FaultId>,
    pub stopped: BTreeMap<Address, ProcessState>,
    /// The nodes that last said that they lead, and have not crashed since.
    pub leaders: BTreeSet<Address>,
    pub byzantine: BTreeSet<Address>,
    /// The nodes that have suffered bit flips.
    pub corrupting: BTreeSet<Address>,
    decisions: BTreeMap<u64, Slot>,
    transactions: BTreeMap<CallId, bool>,
    /// Whether two correct nodes decided differently about one log slot or transaction.
    pub has_disagreement: bool,
    /// For each request, by its key, the nodes that decided it.
    pub deciders: BTreeMap<u64, BTreeSet<Address>>,
}

impl Witness {
    pub(crate) fn new(session: &Session) -> Witness {
        let scenario = session.scenario();
        let (protocol, slo) = (scenario.protocol.entry().name, scenario.bounds.on_time);
        Witness { protocol, slo, nodes: scenario.nodes, ..Witness::default() }
    }

    /// Reads the records that are new since the last call.
    pub(crate) fn catch_up(&mut self, session: &Session) {
        for id in self.next..session.next_record().0 {
            self.observe(session.record(EventId(id)).expect("the session keeps each record"));
        }
        // One trace cannot show whether a fault has acted. `activation_tests` compares two.
        for (id, fault) in &mut self.faults {
            fault.has_acted = session.fault_history(*id).activated.is_some();
            fault.is_blamed &= fault.has_acted;
            fault.has_alert &= fault.has_acted;
        }
        self.latest = FaultChange::latest(session).map(|occasion| occasion.fault.id);
        (self.next, self.now) = (session.next_record().0, session.clock());
    }

    fn observe(&mut self, record: &Record) {
        match (&record.what, record.who) {
            (EventKind::Injected(id), _) => {
                self.faults.insert(*id, Fault { injected: record.at, ..Fault::default() });
                return;
            }
            (EventKind::Healed(id), _) => {
                self.fault(*id).healed.get_or_insert(record.at);
                return;
            }
            (EventKind::PrimitiveApplied { fault, primitive }, _) => {
                let nodes =
                    primitive.targets().unwrap_or_default().iter().filter(|it| it.is_node());
                if matches!(**primitive, FaultPrimitive::Lie { .. }) {
                    self.byzantine.extend(nodes.clone());
                }
                if matches!(**primitive, FaultPrimitive::Corrupt { .. }) {
                    self.corrupting.extend(nodes.clone());
                }
                self.fault(*fault).targets.extend(nodes);
                self.primitives.insert(record.id, *fault);
                return;
            }
            _ => {}
        }
        for cause in &record.because {
            if let Some(fault) = self.primitives.get(&cause.id()).copied() {
                self.fault(fault).is_cited = true;
            }
        }
        match (&record.what, record.who) {
            (EventKind::StateChanged(ProcessState::Up), Some(node)) => {
                self.stopped.remove(&node);
            }
            (EventKind::StateChanged(state), Some(node)) => {
                self.stopped.insert(node, *state);
                self.leaders.retain(|it| *it != node || *state != ProcessState::Down);
            }
            (EventKind::Fired { timer: "attempt timeout" }, Some(Address::Client(_))) => {
                self.attempt_timeouts.push(record.at);
            }
            (EventKind::Client(ClientReport::HealthChanged { node, healthy: false, .. }), _) => {
                self.acting_on(*node).for_each(|fault| fault.has_alert = true);
            }
            (EventKind::Client(report), Some(Address::Client(_))) => self.on_report(record, report),
            (EventKind::Noted(event), Some(node)) => self.on_event(node, event),
            _ => {}
        }
    }

    fn fault(&mut self, id: FaultId) -> &mut Fault {
        self.faults.get_mut(&id).expect("a fault is injected first")
    }

    fn acting_on(&mut self, node: Address) -> impl Iterator<Item = &mut Fault> {
        let faults = self.faults.values_mut();
        faults.filter(move |fault| {
            fault.is_cited && fault.healed.is_none() && fault.targets.contains(&node)
        })
    }

    fn on_report(&mut self, record: &Record, report: &ClientReport) {
        let (call, outcome) = match *report {
            ClientReport::Called { call, op } => {
                self.open.insert(call.key(), self.requests.len());
                return self.requests.push(Request { id: call, op, began: record.at, end: None });
            }
            ClientReport::Returned { call, outcome, .. } => (call, Some(outcome)),
            ClientReport::Abandoned { call, .. } => (call, None),
            _ => return,
        };
        let place = self.open.remove(&call.key()).expect("a request ends once");
        self.requests[place].end = Some(End { record: record.id, at: record.at, outcome });
    }

    fn on_event(&mut self, node: Address, event: &ProtocolEvent) {
        let is_faulty = |it: &Fault| it.healed.is_none() && it.targets.contains(&node);
        match *event {
            ProtocolEvent::Role { role: Role::Leader | Role::Primary, .. } => {
                self.leaders.insert(node);
            }
            ProtocolEvent::Role { .. } => drop(self.leaders.remove(&node)),
            ProtocolEvent::Suspects(of)
            | ProtocolEvent::DeclaredDead(of)
            | ProtocolEvent::Accuses { culprit: of, .. }
                if !self.faults.values().any(is_faulty) =>
            {
                self.acting_on(of).for_each(|fault| fault.is_blamed = true);
            }
            _ if self.byzantine.contains(&node) => {}
            ProtocolEvent::Decided { slot, entry } => {
                let first = *self.decisions.entry(slot).or_insert(entry);
                self.has_disagreement |=
                    (first.value, first.content) != (entry.value, entry.content);
                self.deciders.entry(entry.value).or_default().insert(node);
            }
            ProtocolEvent::TransactionEnded { transaction, commit } => {
                self.has_disagreement |=
                    *self.transactions.entry(transaction).or_insert(commit) != commit;
            }
            _ => {}
        }
    }

    /// Lists the requests that finished at or after `since`.
    pub(crate) fn finished(&self, since: Instant) -> impl Iterator<Item = (&Request, End, Fate)> {
        self.requests.iter().filter_map(move |request| {
            let end = request.end.filter(|end| end.at >= since)?;
            let fate = match end.outcome {
                None | Some(Outcome::Busy) => Fate::Failed,
                // A register that is written once rightly refuses later writes.
                Some(Outcome::Refused) if self.protocol != "paxos" => Fate::Failed,
                Some(_) if end.at.since(request.began) > self.slo => Fate::Slow,
                Some(_) => Fate::Good,
            };
            Some((request, end, fate))
        })
    }

    pub(crate) fn count(&self, since: Instant, fate: Fate) -> usize {
        self.finished(since).filter(|it| it.2 == fate).count()
    }

    pub(crate) fn overdue(&self) -> usize {
        let open = self.requests.iter().filter(|request| request.end.is_none());
        open.filter(|request| self.now.since(request.began) > self.slo).count()
    }

    /// Counts the reads since `since` that returned a value that nobody wrote, or one whose
    /// acknowledged write another acknowledged write had wholly followed.
    pub(crate) fn bad_reads(&self, since: Instant) -> usize {
        if ["gossip", "phi-accrual", "generals"].contains(&self.protocol) {
            return 0;
        }
        let mut writes: BTreeMap<u64, Vec<(u64, &Request)>> = BTreeMap::new();
        for request in &self.requests {
            if let Op::Write { key, value } = request.op {
                writes.entry(key).or_default().push((value, request));
            }
        }
        let acknowledged = |write: &Request| {
            write.end.filter(|end| end.outcome == Some(Outcome::Written)).map(|end| end.at)
        };
        let is_bad = |(read, end, _): &(&Request, End, Fate)| {
            let Some(Outcome::Read(found)) = end.outcome else { return false };
            let writes = writes.get(&read.op.key()).map_or(&[][..], Vec::as_slice);
            let written = match found.map(|found| writes.iter().find(|it| it.0 == found)) {
                None => Some(Instant::ZERO),
                Some(None) => return true,
                Some(Some((_, write))) => acknowledged(write),
            };
            writes.iter().any(|(_, later)| {
                written.is_some_and(|written| later.began > written)
                    && acknowledged(later).is_some_and(|at| at < read.began)
            })
        };
        self.finished(since).filter(is_bad).count()
    }

    /// Returns the number of voters that are running and the number that a write needs, according
    /// to the protocol's paper.
    pub(crate) fn quorum(&self) -> Option<(usize, usize)> {
        let all = usize::from(self.nodes);
        let faulty = (all - 1) / 3;
        let needed = match self.protocol {
            "raft" | "paxos" | "multi-paxos" | "quorum-store" => all / 2 + 1,
            "pbft" => (all + faulty + 1).div_ceil(2),
            "tendermint" => all * 2 / 3 + 1,
            "hotstuff" => all - faulty,
            _ => return None,
        };
        Some((all - self.stopped.len(), needed))
    }

    /// Returns the start of the period that is assessed: the injection of the latest fault, or else
    /// five seconds ago.
    pub(crate) fn since(&self) -> Instant {
        self.latest_fault()
            .map_or(Instant(self.now.0.saturating_sub(5_000_000)), |fault| fault.injected)
    }

    pub(crate) fn latest_fault(&self) -> Option<&Fault> {
        self.faults.get(&self.latest?)
    }

    /// Returns the newest unhealed fault. One that stays latent gives way to one that acts.
    pub(crate) fn active_fault(&self) -> Option<&Fault> {
        let unhealed = || self.faults.values().filter(|fault| fault.healed.is_none());
        let acting =
            unhealed().rfind(|it| it.has_acted || self.now.since(it.injected) <= Span::millis(500));
        acting.or(unhealed().next_back())
    }
}
