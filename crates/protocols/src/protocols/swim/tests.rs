//! Single-member tests of rules that are hard to show in a cluster run.

use std::collections::BTreeSet;

use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::{Effect, Instant, LieKind, ProtocolEvent, WriteId};
use smallvec::SmallVec;

use super::message::{Body, Claim, MembershipUpdate};
use super::state::Probe;
use super::*;

struct Harness {
    swim: Swim,
    state: State,
    steps: u64,
}

impl Harness {
    /// Creates member `n1` of a group.
    fn new(nodes: u16, spec: SwimSpec) -> Harness {
        let swim = Swim::new(nodes, spec);
        let mut harness = Harness { state: State::new(1), swim, steps: 0 };
        let mut out = harness.outbox();
        harness.state = harness.swim.boot(Address::Node(1), None, &mut out);
        harness
    }

    fn outbox(&mut self) -> Outbox<Swim> {
        self.steps += 1;
        let me = Address::Node(1);
        Outbox::new(me, Instant(0), KeyedRng::new(1), Identity(self.steps), WriteId(0))
    }

    fn step(&mut self, event: Event<Swim>) -> Vec<Effect<Swim>> {
        let mut out = self.outbox();
        self.swim.step(&mut self.state, event, &mut out);
        out.drain().collect()
    }

    fn receive_update(&mut self, of: u16, incarnation: u64, health: Health) -> Vec<ProtocolEvent> {
        let signature = None;
        let updates = std::iter::once(MembershipUpdate {
            of,
            claim: Claim { incarnation, health },
            signature,
        });
        let msg = Message { body: Body::Ping { by: 2, number: 1 }, updates: updates.collect() };
        let effects = self.step(Event::Deliver { from: Address::Node(2), msg });
        let notes = effects.into_iter().filter_map(|effect| match effect {
            Effect::Note(note) => Some(note),
            _ => None,
        });
        notes.collect()
    }
}

fn sends(effects: &[Effect<Swim>]) -> Vec<(u16, &Message)> {
    let sends = effects.iter().filter_map(|effect| match effect {
        Effect::Send { to, msg } => Some((to.node().expect("a member"), msg)),
        _ => None,
    });
    sends.collect()
}

/// Checks the precedence rules for membership updates from the SWIM paper.
#[test]
fn claims_are_ordered_by_incarnation_then_status() {
    use Health::{Alive, Dead, Suspect};
    let rows = [
        ((1, Alive), (1, Suspect), true),
        ((1, Alive), (0, Suspect), false),
        ((1, Alive), (1, Alive), false),
        ((1, Suspect), (1, Alive), false),
        ((1, Suspect), (2, Alive), true),
        ((1, Suspect), (1, Suspect), false),
        ((1, Suspect), (2, Suspect), true),
        ((1, Suspect), (1, Dead), true),
        ((2, Alive), (1, Dead), false),
        ((1, Dead), (1, Suspect), false),
        ((1, Dead), (1, Alive), false),
        // `Alive` with a higher incarnation overrides `Dead`. This departs from the SWIM paper, in
        // which death is final.
        ((1, Dead), (2, Alive), true),
    ];
    for ((old, was), (new, claimed), overrides) in rows {
        let mut harness = Harness::new(5, SwimSpec::default());
        harness.receive_update(3, old, was);
        harness.receive_update(3, new, claimed);
        let expected = if overrides { (new, claimed) } else { (old, was) };
        let found = harness.state.member(3).claim;
        assert_eq!((found.incarnation, found.health), expected, "{was:?} {claimed:?}");
        assert_eq!(harness.state.suspects.len(), usize::from(found.health == Suspect));
        assert_eq!(harness.state.dead.len(), usize::from(found.health == Dead));
    }
}

#[test]
fn suspect_refutes_with_a_higher_incarnation() {
    let mut harness = Harness::new(5, SwimSpec::default());
    harness.receive_update(1, 0, Health::Suspect);
    assert_eq!(harness.state.incarnation, 1);
    harness.receive_update(1, 0, Health::Suspect);
    assert_eq!(harness.state.incarnation, 1, "that is an old suspicion");
    harness.receive_update(1, 7, Health::Dead);
    assert_eq!(harness.state.incarnation, 8);
    harness.receive_update(1, u64::MAX, Health::Dead);
    assert_eq!(harness.state.incarnation, 8, "that cannot be outbid");
}

#[test]
fn a_refutation_is_repeated_for_a_peer_that_missed_it() {
    for health in [Health::Suspect, Health::Dead] {
        let mut harness = Harness::new(5, SwimSpec::default());
        let doubt =
            MembershipUpdate { of: 1, claim: Claim { incarnation: 0, health }, signature: None };
        for _ in 0..2 * harness.swim.tellings() {
            let msg = Message { body: Body::Ping { by: 2, number: 0 }, updates: [doubt].into() };
            let effects = harness.step(Event::Deliver { from: Address::Node(2), msg });
            let claim = sends(&effects)[0].1.updates.first().map(|it| it.claim);
            assert_eq!(claim, Some(Claim { incarnation: 1, health: Health::Alive }));
        }
    }
}

#[test]
fn unrefuted_suspect_is_declared_dead_after_the_timeout() {
    let mut harness = Harness::new(5, SwimSpec { helpers: 0, ..SwimSpec::default() });
    assert_eq!(
        harness.receive_update(3, 0, Health::Suspect),
        [ProtocolEvent::Suspects(Address::Node(3))]
    );
    let timeout = harness.swim.suspicion_timeout();
    assert_eq!(timeout, 9);
    for _ in 1..timeout {
        harness.step(Event::Timeout(Timer::Period));
        // Check only `n3`. No ping is answered in this test, so other members become suspects too.
        assert_eq!(harness.state.health(3), Health::Suspect);
    }
    let last = harness.step(Event::Timeout(Timer::Period));
    assert!(
        last.iter()
            .any(|e| matches!(e, Effect::Note(ProtocolEvent::DeclaredDead(Address::Node(3)))))
    );
}

#[test]
fn expiring_suspect_is_pinged_with_its_suspicion() {
    let mut harness = Harness::new(50, SwimSpec::default());
    harness.receive_update(3, 0, Health::Suspect);
    let gossiped = |effects: &[Effect<Swim>]| {
        let about = |msg: &Message| msg.updates.iter().any(|updates| updates.of == 3);
        sends(effects).iter().any(|(to, msg)| *to == 3 && about(msg))
    };
    let asked: Vec<bool> = (1..harness.swim.suspicion_timeout())
        .map(|_| gossiped(&harness.step(Event::Timeout(Timer::Period))))
        .collect();
    let (before, last) = asked.split_at(asked.len() - LAST_PERIODS as usize);
    assert!(last.iter().all(|asked| *asked), "{asked:?}");
    assert!(before.iter().filter(|asked| **asked).count() <= 1, "its turn in the list: {asked:?}");
}

#[test]
fn round_robin_probes_each_peer_once_per_pass_and_reshuffles() {
    let mut harness = Harness::new(20, SwimSpec::default());
    let mut round = || -> Vec<u16> {
        let probed = (0..19).map(|_| {
            harness.step(Event::Timeout(Timer::Period));
            let probe = harness.state.probe.as_mut().expect("a probe is in progress");
            probe.answered = true;
            probe.target
        });
        probed.collect()
    };
    let (first, second) = (round(), round());
    let all: BTreeSet<u16> = (2..=20).collect();
    assert_eq!(first.iter().copied().collect::<BTreeSet<u16>>(), all);
    assert_eq!(second.iter().copied().collect::<BTreeSet<u16>>(), all);
    assert_ne!(first, second);
}

#[test]
fn an_ack_from_before_a_restart_answers_no_later_probe() {
    let mut harness = Harness::new(2, SwimSpec::default());
    let effects = harness.step(Event::Timeout(Timer::Period));
    let Body::Ping { by, number } = sends(&effects)[0].1.body else { panic!("{effects:?}") };
    let me = Address::Node(1);
    let mut out = Outbox::new(me, Instant(1_000), KeyedRng::new(1), Identity(9), WriteId(0));
    harness.state = harness.swim.boot(me, None, &mut out);
    harness.step(Event::Timeout(Timer::Period));
    let msg = Message { body: Body::Ack { target: 2, by, number }, updates: SmallVec::new() };
    harness.step(Event::Deliver { from: Address::Node(2), msg });
    assert_eq!(harness.state.probe, Some(Probe { target: 2, answered: false }));
}

#[test]
fn indirect_probes_use_distinct_live_peers() {
    for nodes in [2, 3, 5, 30] {
        let mut harness = Harness::new(nodes, SwimSpec::default());
        if nodes > 3 {
            harness.receive_update(nodes, 0, Health::Dead);
        }
        harness.step(Event::Timeout(Timer::Period));
        let target = harness.state.probe.expect("a probe is in progress").target;
        let effects = harness.step(Event::Timeout(Timer::Ack));
        let asked: Vec<u16> = sends(&effects).iter().map(|(to, _)| *to).collect();
        let fit = nodes - 2 - u16::from(nodes > 3);
        assert_eq!(asked.len() as u16, fit.min(3), "{nodes}");
        assert_eq!(asked.iter().collect::<BTreeSet<_>>().len(), asked.len());
        assert!(asked.iter().all(|of| *of != 1 && *of != target && (nodes <= 3 || *of != nodes)));
    }
}

#[test]
fn gossip_is_limited_and_a_suspect_always_gets_its_own_status() {
    let mut harness = Harness::new(5, SwimSpec::default());
    harness.receive_update(3, 0, Health::Suspect);
    harness.state.gossip_queue.clear();
    harness.state.members.get_mut(&3).expect("it was heard of").gossip_count = None;
    harness.receive_update(4, 3, Health::Alive);
    let enough = harness.swim.tellings();
    assert_eq!(enough, 9);
    let mut gossiped = 1; // on the ack of the ping that brought it
    for _ in 0..20 {
        let msg = Message { body: Body::Ping { by: 2, number: 1 }, updates: SmallVec::new() };
        let effects = harness.step(Event::Deliver { from: Address::Node(2), msg });
        gossiped += sends(&effects)[0].1.updates.iter().filter(|updates| updates.of == 4).count();
    }
    assert_eq!(gossiped, usize::from(enough));
    let msg = Message { body: Body::Ping { by: 3, number: 1 }, updates: SmallVec::new() };
    let effects = harness.step(Event::Deliver { from: Address::Node(3), msg });
    assert_eq!(sends(&effects)[0].1.updates[0].of, 3, "the suspect is told, however old the news");
}

#[test]
fn signatures_reject_forged_incarnations_and_second_hand_deaths() {
    let spec = SwimSpec { incarnation_signatures: true, ..SwimSpec::default() };
    let mut harness = Harness::new(5, spec);
    let byzantine = ByzantineSigner::new(Address::Node(2), LieKind::Value, Vec::new());
    let msg = Message { body: Body::Ping { by: 2, number: 1 }, updates: SmallVec::new() };
    let lie =
        harness.swim.forge(&harness.state, &msg, Address::Node(1), &byzantine).expect("a lie");
    assert_eq!((lie.updates[0].of, lie.updates[0].claim.health), (3, Health::Dead));
    let effects = harness.step(Event::Deliver { from: Address::Node(2), msg: lie });
    let by = "incarnation signature";
    assert!(
        effects
            .iter()
            .any(|e| matches!(e, Effect::Note(ProtocolEvent::Contained { by: b, .. }) if *b == by))
    );
    assert_eq!(harness.state.health(3), Health::Alive);
    assert_eq!(
        harness.receive_update(3, 0, Health::Dead),
        [ProtocolEvent::Suspects(Address::Node(3))]
    );
}
