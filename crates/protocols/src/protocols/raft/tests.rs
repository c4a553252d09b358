//! Single-node tests of rules that cluster runs rarely exercise. Cluster tests are in
//! `tests/transcripts`.

use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::{CallId, Effect, Instant, Op, Outcome, WriteId};

use super::cluster_configuration::Members;
use super::log::{Entries, Entry, Log};
use super::message::{Check, LogEnd};
use super::*;

/// Test harness for one node. Records its last disk write ID and the effects, such as sent
/// messages, of the last event that it handled.
struct Node {
    raft: Raft,
    state: State,
    now: Instant,
    written: WriteId,
    effects: Vec<Effect<Raft>>,
}

impl Node {
    /// Boots `n1` from `disk` in a cluster of `nodes` nodes.
    fn start(nodes: u16, spec: RaftSpec, disk: &Stable) -> Node {
        let raft = Raft::new(nodes, spec);
        let mut out =
            Outbox::new(Address::Node(1), Instant::ZERO, KeyedRng::new(1), Identity(0), WriteId(0));
        let state = raft.boot(Address::Node(1), Some(disk), &mut out);
        let effects = out.drain().collect();
        Node { raft, state, now: Instant::ZERO, written: WriteId(0), effects }
    }

    /// Boots `n1` and elects it leader with the other nodes' votes.
    fn leading(nodes: u16, spec: RaftSpec, disk: &Stable) -> Node {
        let mut node = Node::start(nodes, spec, disk);
        node.step(Event::Timeout(Timer::Election));
        node.sync();
        let term = node.state.term;
        for voter in 2..=nodes {
            node.deliver(voter, Message::Vote { term, granted: true });
        }
        assert_eq!(node.state.role, Role::Leader);
        node
    }

    fn step(&mut self, event: Event<Raft>) {
        let mut out =
            Outbox::new(Address::Node(1), self.now, KeyedRng::new(1), Identity(0), self.written);
        self.raft.step(&mut self.state, event, &mut out);
        self.effects = out.drain().collect();
        let saves = self.effects.iter().filter(|effect| matches!(effect, Effect::Save(_)));
        self.written.0 += saves.count() as u64;
    }

    fn deliver(&mut self, from: u16, msg: Message) {
        self.step(Event::Deliver { from: Address::Node(from), msg });
    }

    fn sync(&mut self) {
        self.step(Event::Saved(self.written));
    }

    fn request(&mut self, serial: u32, op: Op) {
        let call = CallId { client: Address::Client(1), serial, attempt: 1 };
        self.step(Event::Request { call, op });
    }

    fn sent_to(&self, node: u16) -> Vec<&Message> {
        let to_node = |effect| match effect {
            &Effect::Send { to: Address::Node(to), ref msg } if to == node => Some(msg),
            _ => None,
        };
        self.effects.iter().filter_map(to_node).collect()
    }

    fn notes<'a>(&'a self) -> Vec<&'a ProtocolEvent> {
        let note = |effect: &'a Effect<Raft>| match effect {
            Effect::Note(note) => Some(note),
            _ => None,
        };
        self.effects.iter().filter_map(note).collect()
    }

    fn armed(&self, timer: Timer) -> bool {
        self.effects.iter().any(|effect| matches!(effect, Effect::Arm(of, _) if *of == timer))
    }
}

fn write(value: u64) -> Op {
    Op::Write { key: 1, value }
}

fn append(term: u64, at: (u64, u64), terms: &[u64], commit: u64) -> Message {
    Message::AppendEntries {
        term,
        previous_index: at.0,
        previous_term: at.1,
        entries: terms.iter().map(|of| Entry::no_op(*of)).collect(),
        commit,
        round: 1,
    }
}

fn matched(term: u64, index: u64, round: u64) -> Message {
    Message::AppendReply { term, round, check: Check::Matched { index } }
}

#[test]
fn late_disk_write_does_not_sync_truncated_entries() {
    let mut node = Node::start(3, RaftSpec::default(), &Stable::default());
    node.deliver(2, append(1, (0, 0), &[1, 1, 1, 1, 1], 0));
    let first = node.written;
    node.deliver(3, append(2, (2, 1), &[2], 0));
    assert_eq!((node.state.log.last_index(), node.state.synced), (3, 0));
    node.step(Event::Saved(first));
    assert_eq!(node.state.synced, 2, "only what both logs share");
    node.sync();
    assert_eq!(node.state.synced, 3);
}

#[test]
fn batch_size_and_in_flight_messages_are_bounded() {
    let mut node = Node::leading(3, RaftSpec::default(), &Raft::disk_with(1, 1_000));
    let conflict = Check::Conflict { at: 1_000, term: 0, first: 1 };
    node.deliver(2, Message::AppendReply { term: 2, round: 1, check: conflict });
    let sent = |node: &Node| -> Vec<u64> {
        let entries = |msg: &&Message| match msg {
            Message::AppendEntries { entries, .. } => entries.len(),
            other => panic!("{other:?}"),
        };
        node.sent_to(2).iter().map(entries).collect()
    };
    assert_eq!(sent(&node), [ENTRIES_MAX], "it looks for the place with one message");
    node.deliver(2, matched(2, ENTRIES_MAX, 1));
    let rest = (1_001 - ENTRIES_MAX).div_ceil(ENTRIES_MAX);
    assert_eq!(sent(&node).len() as u64, rest, "and then sends ahead");
    for serial in 1..=100 {
        node.request(serial, write(u64::from(serial)));
    }
    assert_eq!(node.state.peers[1].unanswered, UNANSWERED_MAX);
    assert!(sent(&node).is_empty(), "too much is unanswered");
    let next = node.state.peers[1].next;
    node.deliver(2, matched(2, next - 1, 1));
    assert_eq!(sent(&node).iter().sum::<u64>(), 1_101 + 1 - next, "the answer opens the way");
}

#[test]
fn first_since_finds_the_start_of_a_term() {
    let log = Stable::with_terms(0, [1, 1, 3, 3, 3, 6]).log;
    let firsts: Vec<u64> = (0..=7).map(|term| log.first_since(term)).collect();
    assert_eq!(firsts, [1, 1, 3, 3, 6, 6, 6, 7]);
    assert_eq!(Log::default().first_since(1), 1);
}

#[test]
fn slice_returns_a_range_of_the_log() {
    let log = Stable::with_terms(0, 1..=200).log;
    let terms = |first, most| -> Vec<u64> {
        log.slice(first, most).as_slice().iter().map(|entry| entry.term).collect()
    };
    assert_eq!(terms(1, 3), [1, 2, 3]);
    assert_eq!(terms(199, 64), [199, 200]);
    assert_eq!(terms(200, 64), [200]);
    assert_eq!(terms(63, 3), [63, 64, 65]);
    assert!(terms(201, 64).is_empty());
}

#[test]
fn duplicate_vote_counts_once() {
    let mut node = Node::start(5, RaftSpec::default(), &Stable::default());
    node.step(Event::Timeout(Timer::Election));
    node.sync();
    let vote = Message::Vote { term: 1, granted: true };
    node.deliver(2, vote.clone());
    node.deliver(2, vote.clone());
    assert_eq!(node.state.role, Role::Candidate);
    node.deliver(3, vote);
    assert_eq!(node.state.role, Role::Leader);
}

#[test]
fn election_timer_resets_only_for_a_granted_vote_or_the_leader() {
    let mut node = Node::start(3, RaftSpec::default(), &Raft::disk_with(1, 2));
    let ends = |term, index| LogEnd { term, index };
    node.deliver(2, Message::RequestVote { term: 2, log: ends(1, 1) });
    assert!(!node.armed(Timer::Election), "a refused vote");
    node.deliver(3, Message::RequestVote { term: 2, log: ends(1, 2) });
    assert!(node.armed(Timer::Election), "a granted vote");
    node.deliver(2, append(1, (2, 1), &[], 0));
    assert!(!node.armed(Timer::Election), "the leader of an old term");
    node.deliver(3, append(2, (9, 2), &[], 0));
    assert!(node.armed(Timer::Election), "the leader, though the logs do not match");
}

#[test]
fn deposed_leader_arms_its_election_timer_and_redirects_reads() {
    let mut node = Node::leading(3, RaftSpec::default(), &Stable::default());
    node.request(1, Op::Read { key: 1 });
    node.request(2, write(7));
    node.deliver(2, append(2, (0, 0), &[2], 0));
    assert!(node.armed(Timer::Election));
    assert_eq!((node.state.role, node.state.leader), (Role::Follower, Some(2)));
    let answers: Vec<_> =
        node.effects.iter().filter(|e| matches!(e, Effect::Answer { .. })).collect();
    let to_n2 = Outcome::Redirect(Some(Address::Node(2)));
    let [Effect::Answer { call, outcome }] = answers[..] else { panic!("{answers:?}") };
    assert_eq!((call.serial, *outcome), (1, to_n2), "the write may yet come through");
}

#[test]
fn a_round_is_confirmed_even_if_answers_are_slower_than_heartbeats() {
    let mut node = Node::leading(5, RaftSpec::default(), &Stable::default());
    node.sync();
    node.deliver(2, matched(1, 1, 1));
    node.deliver(3, matched(1, 1, 1));
    assert_eq!(node.state.commit, 1);
    node.request(1, Op::Read { key: 1 });
    let asked = node.state.round;
    node.step(Event::Timeout(Timer::Heartbeat));
    node.step(Event::Timeout(Timer::Heartbeat));
    node.deliver(2, matched(1, 1, asked));
    assert_eq!(node.state.reads.len(), 1);
    node.deliver(3, matched(1, 1, asked));
    assert!(node.state.reads.is_empty(), "two and itself are three of five");
}

#[test]
fn a_second_leader_of_the_same_term_is_noted_and_breaks_nothing() {
    let mut node = Node::leading(3, RaftSpec::default(), &Stable::default());
    node.deliver(2, append(1, (0, 0), &[1, 1], 2));
    assert_eq!(node.notes(), [&ProtocolEvent::Other("another leader", [1, 2])]);
    assert_eq!((node.state.role, node.state.log.last_index()), (Role::Leader, 1));
}

#[test]
fn faulty_leader_can_overwrite_a_committed_entry() {
    // The leader of term 2 overwrites committed entries, which is possible only if disks lose data.
    // The follower must record the violation and carry on without panicking.
    let mut node = Node::start(3, RaftSpec::default(), &Stable::default());
    node.deliver(2, append(1, (0, 0), &[1, 1, 1], 3));
    node.deliver(3, append(2, (0, 0), &[2], 1));
    assert_eq!((node.state.log.last_index(), node.state.commit), (1, 3));
    assert!(node.notes().contains(&&ProtocolEvent::Other("committed entry overwritten", [1, 2])));
    node.deliver(3, append(2, (1, 2), &[2, 2, 2], 4));
    assert_eq!((node.state.log.last_index(), node.state.commit), (4, 4));
}

#[test]
fn messages_from_outside_the_cluster_are_ignored() {
    let mut node = Node::start(3, RaftSpec::default(), &Stable::default());
    node.deliver(4, append(9, (0, 0), &[9], 1));
    node.step(Event::Deliver { from: Address::Client(1), msg: append(9, (0, 0), &[9], 1) });
    assert_eq!((node.state.term, node.effects.len()), (0, 0));
}

#[test]
fn node_restarts_with_its_term_vote_and_log() {
    let disk = Stable { vote: Some(Address::Node(3)), ..Raft::disk_with(4, 3) };
    let node = Node::start(3, RaftSpec::default(), &disk);
    assert_eq!((node.state.term, node.state.vote, node.state.synced), (4, Some(3), 3));
    let slot = Entry::no_op(4).slot();
    let role = ProtocolEvent::Role { role: Role::Follower, epoch: 4 };
    assert_eq!(node.notes(), [&ProtocolEvent::Restored([slot; 3].into()), &role]);
}

#[test]
fn check_quorum_can_be_toggled_on_a_running_leader() {
    let mut node = Node::leading(3, RaftSpec::default(), &Stable::default());
    assert!(!node.state.is_check_quorum_armed);
    assert!(node.raft.set("check_quorum", true));
    node.step(Event::Timeout(Timer::Heartbeat));
    assert!(node.armed(Timer::CheckQuorum));
    assert!(node.raft.set("check_quorum", false));
    node.step(Event::Timeout(Timer::CheckQuorum));
    assert_eq!((node.state.role, node.state.is_check_quorum_armed), (Role::Leader, false));
    assert!(node.raft.set("check_quorum", true));
    node.step(Event::Timeout(Timer::Heartbeat));
    node.step(Event::Timeout(Timer::CheckQuorum));
    assert_eq!(node.state.role, Role::Follower, "nobody has answered");
    assert!(!node.raft.set("no such switch", true));
}

#[test]
fn spec_parses_with_defaults_for_missing_fields() {
    let spec: RaftSpec =
        ron::from_str(r#"(election_timeout: "12ms..24ms", pre_vote: true)"#).expect("a spec");
    let want = RaftSpec {
        election_timeout: SpanRange::millis(12, 24),
        pre_vote: true,
        ..RaftSpec::default()
    };
    assert_eq!(spec, want);
    assert!(ron::from_str::<RaftSpec>("(prevote: true)").is_err());
}

#[test]
fn every_listed_switch_can_be_set_by_name() {
    let mut raft = Raft::new(3, RaftSpec::default());
    let switch_values = |raft: &Raft| {
        let mut raft = raft.clone();
        let switches: Vec<_> = raft.switches().into_iter().map(|(name, on)| (name, *on)).collect();
        switches
    };
    for (name, on) in switch_values(&raft) {
        assert!(raft.set(name, !on), "{name}");
        assert!(switch_values(&raft).contains(&(name, !on)), "{name}");
    }
}

/// Builds settings that schedule the given cluster memberships one second apart.
fn lists(lists: &[&[u16]]) -> RaftSpec {
    let nodes = |list: &&[u16]| list.iter().map(|node| Address::Node(*node)).collect();
    let lists = (0..).map(Span::secs).zip(lists.iter().map(nodes));
    RaftSpec { members: MembershipSchedule::new(lists.collect()), ..RaftSpec::default() }
}

fn members(node: &Node) -> Vec<u16> {
    node.raft.members(&node.state).expect("there are lists").all().iter().collect()
}

/// Returns node `n1` as leader of a five-node cluster, after acks from `voters` have committed the
/// no-op entry that starts its term.
fn committed_leader(spec: RaftSpec, voters: &[u16]) -> Node {
    let mut node = Node::leading(5, spec, &Stable::default());
    node.sync();
    for voter in voters {
        node.deliver(*voter, matched(1, 1, 1));
    }
    assert_eq!(node.state.commit, 1);
    node
}

#[test]
fn new_node_catches_up_before_it_becomes_a_voter() {
    let mut node = committed_leader(lists(&[&[1, 2, 3], &[1, 2, 3, 4]]), &[2]);
    node.step(Event::Timeout(Timer::Heartbeat));
    assert!(node.sent_to(4).is_empty(), "nobody has asked for it yet");
    assert!(node.raft.set(NEXT_MEMBERS, true));
    node.step(Event::Timeout(Timer::Heartbeat));
    assert_eq!((node.sent_to(4).len(), members(&node)), (1, vec![1, 2, 3]));
    node.deliver(4, matched(1, 1, 3));
    node.step(Event::Timeout(Timer::Heartbeat));
    assert_eq!(members(&node), [1, 2, 3, 4], "the newest list counts, committed or not");
    node.sync();
    node.deliver(2, matched(1, 2, 4));
    assert_eq!(node.state.commit, 1, "two of four are no majority");
    node.deliver(4, matched(1, 2, 4));
    assert_eq!(node.state.commit, 2);
}

#[test]
fn leader_that_removes_itself_steps_down_after_the_commit() {
    let mut node = committed_leader(lists(&[&[1, 2, 3], &[2, 3]]), &[2]);
    node.raft.set(NEXT_MEMBERS, true);
    node.step(Event::Timeout(Timer::Heartbeat));
    node.sync();
    node.deliver(2, matched(1, 2, 2));
    assert_eq!((node.state.role, node.state.commit), (Role::Leader, 1), "it doesn't count itself");
    node.deliver(3, matched(1, 2, 2));
    assert_eq!((node.state.role, node.state.commit), (Role::Follower, 2));
    assert_eq!(node.raft.glance(&node.state).role, Role::Listener);
    node.step(Event::Timeout(Timer::Election));
    assert_eq!(node.state.role, Role::Follower, "it knows that it's out");
}

#[test]
fn a_change_waits_for_a_commit_of_the_leaders_own_term() {
    let mut spec = lists(&[&[1, 2, 3, 4], &[2, 3, 4]]);
    for waits in [true, false] {
        spec.commit_before_change = waits;
        let mut node = Node::leading(5, spec.clone(), &Stable::default());
        node.raft.set(NEXT_MEMBERS, true);
        node.step(Event::Timeout(Timer::Heartbeat));
        assert_eq!(members(&node).len(), if waits { 4 } else { 3 });
    }
}

#[test]
fn truncating_a_configuration_restores_the_previous_one() {
    let mut node = Node::start(5, lists(&[&[1, 2]]), &Stable::default());
    let all = Members::only((1..=3).collect());
    let entries = Entries::configuration(1, 1, all);
    let (term, commit, round) = (1, 0, 1);
    let msg = Message::AppendEntries {
        term,
        previous_index: 0,
        previous_term: 0,
        entries,
        commit,
        round,
    };
    node.deliver(2, msg);
    assert_eq!(members(&node), [1, 2, 3]);
    node.deliver(2, append(2, (0, 0), &[2], 0));
    assert_eq!(members(&node), [1, 2]);
}

#[test]
fn non_member_campaigns_only_without_waits_to_join() {
    for waits in [true, false] {
        let mut spec = lists(&[&[2, 3]]);
        spec.waits_to_join = waits;
        let mut node = Node::start(5, spec, &Stable::default());
        node.step(Event::Timeout(Timer::Election));
        node.sync();
        assert_eq!(node.state.role, if waits { Role::Follower } else { Role::Leader });
    }
}

#[test]
fn rejection_of_an_old_term_acknowledges_no_round() {
    let mut node = Node::start(3, RaftSpec::default(), &Raft::disk_with(3, 1));
    node.deliver(2, append(1, (0, 0), &[], 0));
    assert!(matches!(node.sent_to(2)[..], [Message::AppendReply { term: 3, round: 0, .. }]));
}

#[test]
fn learner_grants_votes_after_its_timeout_even_if_its_clock_steps_back() {
    let spec = RaftSpec { pre_vote: true, ..lists(&[&[2], &[1, 2]]) };
    let mut node = Node::start(2, spec, &Stable::default());
    let grants = |node: &mut Node| {
        node.deliver(2, Message::PreVote { term: 2, log: LogEnd { term: 1, index: 2 } });
        matches!(node.sent_to(2)[..], [Message::PreVoteReply { granted: true, .. }])
    };
    node.now = Instant::ZERO + Span::secs(3_600);
    node.deliver(2, append(1, (0, 0), &[1], 1));
    node.now = Instant::ZERO + Span::secs(1);
    assert!(!grants(&mut node), "the leader is alive");
    node.step(Event::Timeout(Timer::Election));
    assert!(grants(&mut node));
    node.deliver(2, append(1, (1, 1), &[], 1));
    assert!(!grants(&mut node), "the leader is back");
}
