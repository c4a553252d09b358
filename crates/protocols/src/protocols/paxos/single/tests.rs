//! Single-node tests of rules that cluster runs rarely exercise. Cluster tests are in
//! `tests/transcripts`.

use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::{CallId, Effect, Instant, LieKind, Op, Outcome, WriteId};

use super::message::{Proposal, Value};
use super::*;
use crate::protocols::paxos::Ballot;
use crate::protocols::paxos::ballot::BALLOT_MAX;

/// Test harness for node `n1`. Records its last disk write ID and the effects, such as sent
/// messages, of the last event that it handled.
struct Node {
    paxos: Paxos,
    state: State,
    written: WriteId,
    effects: Vec<Effect<Paxos>>,
}

impl Node {
    fn start(nodes: u16, spec: PaxosSpec) -> Node {
        let paxos = Paxos::new(nodes, spec);
        let mut out = outbox(WriteId(0));
        let state = paxos.boot(Address::Node(1), None, &mut out);
        Node { paxos, state, written: WriteId(0), effects: Vec::new() }
    }

    fn step(&mut self, event: Event<Paxos>) {
        let mut out = outbox(self.written);
        self.paxos.step(&mut self.state, event, &mut out);
        self.effects = out.drain().collect();
        let saves = self.effects.iter().filter(|effect| matches!(effect, Effect::Save(_)));
        self.written.0 += saves.count() as u64;
    }

    fn deliver(&mut self, from: u16, msg: Message) {
        self.step(Event::Deliver { from: Address::Node(from), msg });
    }

    fn request(&mut self, serial: u32, op: Op) {
        self.step(Event::Request { call: call(1, serial), op });
    }

    fn sent(&self) -> Vec<(Address, Message)> {
        let sent = self.effects.iter().filter_map(|effect| match effect {
            Effect::Send { to, msg } => Some((*to, *msg)),
            _ => None,
        });
        sent.collect()
    }

    /// Lists the disk writes and the promises of the last event, in order.
    fn saves_and_promises(&self) -> Vec<&'static str> {
        let steps = self.effects.iter().filter_map(|effect| match effect {
            Effect::Save(_) => Some("save"),
            Effect::Send { msg: Message::Promise { .. }, .. } => Some("promise"),
            _ => None,
        });
        steps.collect()
    }

    fn armed(&self, timer: Timer) -> Option<std::ops::RangeInclusive<Span>> {
        self.effects.iter().find_map(|effect| match effect {
            Effect::Arm(of, range) if *of == timer => Some(range.clone()),
            _ => None,
        })
    }

    fn answers(&self) -> Vec<(CallId, Outcome)> {
        let answers = self.effects.iter().filter_map(|effect| match effect {
            Effect::Answer { call, outcome } => Some((*call, *outcome)),
            _ => None,
        });
        answers.collect()
    }
}

fn outbox(written: WriteId) -> Outbox<Paxos> {
    Outbox::new(Address::Node(1), Instant::ZERO, KeyedRng::new(1), Identity(0), written)
}

fn call(client: u16, serial: u32) -> CallId {
    CallId { client: Address::Client(client), serial, attempt: 1 }
}

fn proposal(ballot: u64, client: u16) -> Proposal {
    let value = Value { call: call(client, 1), key: 1, value: u64::from(client) * 10 };
    Proposal { ballot: Ballot(ballot), value }
}

fn prepare(ballot: u64) -> Message {
    Message::Prepare { ballot: Ballot(ballot) }
}

const WRITE: Op = Op::Write { key: 1, value: 7 };

#[test]
fn acceptor_honors_its_promise_and_reports_its_accepted_proposal() {
    let mut node = Node::start(3, PaxosSpec::default());
    node.deliver(2, Message::Accept(proposal(2, 2)));
    node.deliver(3, prepare(6));
    let last = Some(proposal(2, 2));
    let promise = Message::Promise { ballot: Ballot(6), accepted: last };
    assert_eq!(node.sent(), [(Address::Node(3), promise)]);
    node.deliver(2, Message::Accept(proposal(5, 2)));
    let refusal = Message::Refusal { ballot: Ballot(5), promised: Ballot(6) };
    assert_eq!(node.sent(), [(Address::Node(2), refusal)]);
    assert_eq!((node.state.promised, node.state.accepted), (Ballot(6), last));
    // An acceptor refuses only ballots below the one that it promised. It promised ballot 6, so it
    // must still process an `Accept` or `Prepare` for ballot 6.
    node.deliver(3, Message::Accept(proposal(6, 3)));
    assert_eq!(node.state.accepted, Some(proposal(6, 3)));
    node.deliver(3, prepare(6));
    assert_eq!(node.sent().len(), 1);
}

#[test]
fn promise_is_persisted_before_sending_and_a_repeat_needs_no_write() {
    let mut node = Node::start(3, PaxosSpec::default());
    node.deliver(2, prepare(2));
    assert_eq!(node.saves_and_promises(), ["save", "promise"]);

    node.deliver(2, prepare(2));
    assert_eq!(node.saves_and_promises(), ["promise"]);

    let mut hasty =
        Node::start(3, PaxosSpec { fsync_before_acknowledging: false, ..PaxosSpec::default() });
    hasty.deliver(2, prepare(2));
    assert_eq!(hasty.saves_and_promises(), ["promise", "save"]);
}

#[test]
fn foreign_ballots_and_two_values_per_ballot_are_rejected() {
    let mut node = Node::start(3, PaxosSpec::default());
    for msg in [prepare(3), prepare(0), prepare(u64::MAX), Message::Accept(proposal(3, 2))] {
        node.deliver(2, msg);
        assert!(node.sent().is_empty(), "{msg:?}");
    }
    node.deliver(2, Message::Accept(proposal(2, 2)));
    node.deliver(2, Message::Accept(proposal(2, 3)));
    assert!(node.sent().is_empty());
    assert_eq!(node.state.accepted, Some(proposal(2, 2)));
}

#[test]
fn a_proposer_adopts_the_highest_value_and_counts_each_acceptor_once() {
    let mut node = Node::start(5, PaxosSpec::default());
    node.request(1, WRITE);
    let promise = |accepted| Message::Promise { ballot: Ballot(1), accepted };
    node.deliver(2, promise(Some(proposal(2, 2))));
    node.deliver(2, promise(Some(proposal(2, 2))));
    assert!(node.sent().is_empty(), "two of three");
    node.deliver(3, promise(None));
    let adopted = Proposal { ballot: Ballot(1), value: proposal(2, 2).value };
    assert_eq!(node.sent().len(), 4);
    assert!(node.sent().iter().all(|(_, msg)| *msg == Message::Accept(adopted)));
    // A duplicated `Accepted` from `n2` counts once. With the node's own acceptance, that makes two
    // of the three needed, so nothing is decided until `n4` accepts.
    node.deliver(2, Message::Accepted(adopted));
    node.deliver(2, Message::Accepted(adopted));
    node.step(Event::Saved(node.written));
    assert_eq!(node.state.decided, None);
    node.deliver(4, Message::Accepted(adopted));
    assert_eq!(node.state.decided, Some(adopted));
    assert_eq!(node.answers(), [(call(1, 1), Outcome::Refused)]);
}

#[test]
fn back_off_grows_and_ends_and_can_be_switched_off() {
    let mut node = Node::start(3, PaxosSpec::default());
    node.request(1, WRITE);
    let mut longest = Vec::new();
    for k in 0..10 {
        let round = node.state.round.as_ref().expect("it proposes").ballot;
        node.deliver(2, prepare(round.next(2, 3).expect("far from the end").0));
        let range = node.armed(Timer::BackOff).expect("it waits");
        longest.push(range.end().0);
        assert!(node.state.round.is_none(), "{k}");
        node.step(Event::Timeout(Timer::BackOff));
    }
    assert!(longest.is_sorted());
    assert_eq!(longest[0], 40_000);
    assert_eq!(longest[9], 40_000 << DOUBLINGS_MAX);
    node.paxos.spec.proposer_backoff = false;
    node.deliver(3, prepare(999));
    assert_eq!(node.state.round.as_ref().map(|round| round.ballot), Some(Ballot(1000)));
}

#[test]
fn refusal_with_an_invalid_ballot_is_ignored() {
    let mut node = Node::start(3, PaxosSpec::default());
    node.request(1, WRITE);
    let refusal = |promised| Message::Refusal { ballot: Ballot(1), promised: Ballot(promised) };
    node.deliver(2, refusal(u64::MAX));
    assert!(node.state.round.is_some());
    node.deliver(2, refusal(BALLOT_MAX));
    assert!(node.state.round.is_none());
    node.step(Event::Timeout(Timer::BackOff));
    assert!(node.state.round.is_none(), "the numbers are used up, and nothing breaks");
}

#[test]
fn retried_request_is_queued_once_and_the_queue_is_bounded() {
    let mut node = Node::start(3, PaxosSpec::default());
    node.request(1, WRITE);
    let again = CallId { attempt: 2, ..call(1, 1) };
    node.step(Event::Request { call: again, op: WRITE });
    assert_eq!(node.state.waiting.len(), 1);
    (2..2 + WAITING_MAX as u32).for_each(|serial| node.request(serial, WRITE));
    assert_eq!(node.state.waiting.len(), WAITING_MAX);
    node.deliver(2, Message::Learn(proposal(5, 2)));
    let answers = node.answers();
    assert_eq!((answers.len(), answers[0]), (WAITING_MAX, (again, Outcome::Refused)));
    // A later, conflicting `Learn` does not change the decision.
    node.deliver(3, Message::Learn(proposal(6, 3)));
    assert_eq!(node.state.decided, Some(proposal(5, 2)));
}

#[test]
fn each_lie_kind_forges_a_message() {
    let bound = Message::Promise { ballot: Ballot(4), accepted: Some(proposal(2, 2)) };
    let free = Message::Promise { ballot: Ballot(4), accepted: None };
    let refusal = Message::Refusal { ballot: Ballot(4), promised: Ballot(5) };
    assert_eq!(byzantine::forge(&bound, LieKind::Denial), Some(free));
    assert_eq!(byzantine::forge(&refusal, LieKind::Denial), Some(free));
    assert_eq!(byzantine::forge(&free, LieKind::Denial), None);
    let accepted = Message::Accepted(proposal(2, 2));
    for lie_kind in [LieKind::Value, LieKind::Opposite] {
        let Some(Message::Accepted(lied)) = byzantine::forge(&accepted, lie_kind) else {
            panic!("a lie")
        };
        assert_eq!(lied.ballot, Ballot(2));
        assert!(lied.value.value != 20 && lied.value.call != call(2, 1));
        assert_eq!(byzantine::forge(&prepare(1), lie_kind), None);
    }
}

#[test]
fn bit_flip_changes_a_value_if_there_is_one() {
    let mut node = Node::start(3, PaxosSpec::default());
    assert!(!Paxos::flip(Flip::State(&mut node.state), 5));
    let mut msg = prepare(1);
    assert!(!Paxos::flip(Flip::Msg(&mut msg), 5));
    node.deliver(2, Message::Accept(proposal(2, 2)));
    node.deliver(2, Message::Learn(proposal(2, 2)));
    for bit in 0..100 {
        let mut flipped = node.state.clone();
        assert!(Paxos::flip(Flip::State(&mut flipped), bit));
        assert_ne!(flipped, node.state);
    }
    let mut stable = Stable { promised: Ballot(2), accepted: Some(proposal(2, 2)) };
    assert!(Paxos::flip(Flip::Stable(&mut stable), 3));
    assert_eq!(stable.accepted.map(|last| last.value.value), Some(28));
}
