//! Unit tests that deliver messages manually, without the simulator. Traitors forge their outgoing
//! messages.

use std::collections::VecDeque;

use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::{Effect, Instant, Op, WriteId};

use super::*;

/// A Byzantine general, the way in which it forges messages, and the recipients of those messages.
struct Traitor {
    node: u16,
    lie_kind: LieKind,
    to: Vec<u16>,
}

fn traitor(node: u16, to: &[u16]) -> Traitor {
    Traitor { node, lie_kind: LieKind::Opposite, to: to.to_vec() }
}

/// The decisions, messages and final states after the generals have agreed on one order.
struct Outcome {
    /// The decisions of each general, indexed by node number minus one. There should be at most one
    /// each.
    decided: Vec<Vec<Option<Order>>>,
    /// Each message with its sender and recipient.
    delivered: Vec<(u16, u16, Message)>,
    states: Vec<State>,
}

const ATTACK: Order = Order { call: 1 << 32 | 1, key: 1, value: 7 };

fn generals(nodes: u16, depth: u16, signatures: bool) -> Generals {
    let spec = GeneralsSpec { depth: Some(depth), signatures, ..GeneralsSpec::default() };
    Generals::new(nodes, spec)
}

fn outbox(me: u16) -> Outbox<Generals> {
    Outbox::new(Address::Node(me), Instant::ZERO, KeyedRng::new(0), Identity(0), WriteId(0))
}

/// Returns the delivery of "attack" from the last general on `path`.
fn oral(slot: u64, path: &[u16]) -> Event<Generals> {
    let msg = Message::Oral { slot, order: Some(ATTACK), path: Path::from(path) };
    Event::Deliver { from: Address::Node(path[path.len() - 1]), msg }
}

/// Runs one order to completion: delivers all messages in round order, then fires the round timers.
fn run_order(generals: &Generals, traitors: &[Traitor]) -> Outcome {
    let boot = |me| generals.boot(Address::Node(me), None, &mut outbox(me));
    let states = (1..=generals.nodes).map(boot).collect();
    let no_decisions = vec![Vec::new(); usize::from(generals.nodes)];
    let mut run = Outcome { decided: no_decisions, delivered: Vec::new(), states };
    let mut in_flight = VecDeque::new();
    let call = CallId { client: Address::Client(1), serial: 1, attempt: 1 };
    let op = Op::Write { key: ATTACK.key, value: ATTACK.value };
    step(generals, traitors, &mut run, 1, Event::Request { call, op }, &mut in_flight);
    while let Some((from, to, msg)) = in_flight.pop_front() {
        run.delivered.push((from, to, msg.clone()));
        let event = Event::Deliver { from: Address::Node(from), msg };
        step(generals, traitors, &mut run, to, event, &mut in_flight);
    }
    for _ in 0..=generals.depth() {
        for me in 2..=generals.nodes {
            step(generals, traitors, &mut run, me, Event::Timeout(Timer::Round(1)), &mut in_flight);
        }
    }
    run
}

fn step(
    generals: &Generals,
    traitors: &[Traitor],
    run: &mut Outcome,
    me: u16,
    event: Event<Generals>,
    in_flight: &mut VecDeque<(u16, u16, Message)>,
) {
    let mut out = outbox(me);
    let state = &mut run.states[usize::from(me) - 1];
    generals.step(state, event, &mut out);
    let with: Vec<Address> = traitors.iter().map(|other| Address::Node(other.node)).collect();
    for effect in out.drain() {
        match effect {
            Effect::Send { to, mut msg } => {
                let to = to.node().expect("generals talk to generals");
                let lies = traitors.iter().find(|t| t.node == me && t.to.contains(&to));
                if let Some(lies) = lies {
                    let byzantine =
                        ByzantineSigner::new(Address::Node(me), lies.lie_kind, with.clone());
                    msg = generals.forge(state, &msg, Address::Node(to), &byzantine).unwrap_or(msg);
                }
                in_flight.push_back((me, to, msg));
            }
            Effect::Note(ProtocolEvent::Decided { entry, .. }) => {
                let order = (entry.value != 0).then_some(Order { call: entry.value, ..ATTACK });
                run.decided[usize::from(me) - 1].push(order);
            }
            _ => {}
        }
    }
}

/// Returns the decisions of the loyal lieutenants.
fn loyal(run: &Outcome, traitors: &[Traitor]) -> Vec<Option<Order>> {
    let lieutenants = (2..).zip(&run.decided[1..]);
    let loyal = lieutenants.filter(|(who, _)| traitors.iter().all(|t| t.node != *who));
    let one = |(who, orders): (u16, &Vec<Option<Order>>)| {
        assert_eq!(orders.len(), 1, "n{who} decides once");
        orders[0]
    };
    loyal.map(one).collect()
}

fn all_nodes(nodes: u16) -> Vec<u16> {
    (1..=nodes).collect()
}

#[test]
fn an_order_takes_as_many_messages_as_the_recursion_says() {
    for (nodes, depth, count) in [(4, 1, 9), (7, 2, 156), (10, 3, 3_609)] {
        assert_eq!(messages(nodes, depth), count);
        let run = run_order(&generals(nodes, depth, false), &[]);
        assert_eq!(run.delivered.len() as u64, count, "n = {nodes}");
        assert!(loyal(&run, &[]).iter().all(|order| *order == Some(ATTACK)));
        assert_eq!(GeneralsSpec::default().depth_for(nodes), depth);
    }
    assert_eq!(messages(13, 4), 108_384);
}

#[test]
fn one_traitor_defeats_three_generals_but_not_four() {
    let lieutenant = [traitor(3, &[2])];
    let run = run_order(&generals(3, 1, false), &lieutenant);
    assert_eq!(loyal(&run, &lieutenant), [None], "IC2 is broken");
    for nodes in [4, 5, 6] {
        for who in 2..=nodes {
            let lies = [traitor(who, &all_nodes(nodes))];
            let run = run_order(&generals(nodes, 1, false), &lies);
            assert!(loyal(&run, &lies).iter().all(|order| *order == Some(ATTACK)), "n{who} lies");
        }
        for subset in 1_u16..1 << (nodes - 1) {
            // Each bit of `subset` selects a lieutenant to which the traitorous commander sends the
            // opposite order.
            let to: Vec<u16> = (2..=nodes).filter(|who| subset >> (who - 2) & 1 == 1).collect();
            let lies = [traitor(1, &to)];
            let decided = loyal(&run_order(&generals(nodes, 1, false), &lies), &lies);
            assert!(decided.iter().all(|order| *order == decided[0]), "{to:?}: {decided:?}");
        }
    }
}

#[test]
fn seven_generals_tolerate_two_traitors_but_not_three() {
    let of = |who: &[u16]| who.iter().map(|w| traitor(*w, &all_nodes(7))).collect::<Vec<_>>();
    for a in 2..=7 {
        for b in a + 1..=7 {
            let lies = of(&[a, b]);
            let decided = loyal(&run_order(&generals(7, 2, false), &lies), &lies);
            assert!(decided.iter().all(|order| *order == Some(ATTACK)), "n{a} and n{b} lie");
        }
    }
    let lies = of(&[5, 6, 7]);
    let decided = loyal(&run_order(&generals(7, 2, false), &lies), &lies);
    assert_eq!(decided, [None; 3], "all obey alike, and not as they were told");
    // Seven generals tolerate only two traitors. With three, one of them the commander (`n1`), the
    // loyal lieutenants decide on different orders.
    let lies = [traitor(1, &[4, 5]), traitor(6, &[4, 5]), traitor(7, &[4, 5])];
    let decided = loyal(&run_order(&generals(7, 2, false), &lies), &lies);
    assert_eq!(decided, [Some(ATTACK), Some(ATTACK), None, None]);
}

#[test]
fn signatures_tolerate_any_number_of_traitors() {
    let lies = [traitor(3, &[2])];
    assert_eq!(loyal(&run_order(&generals(3, 1, true), &lies), &lies), [Some(ATTACK)]);
    // The commander (`n1`) signs two different orders. Both loyal lieutenants receive both orders,
    // detect the equivocation and retreat.
    let lies = [traitor(1, &[2]), traitor(4, &[2, 3])];
    assert_eq!(loyal(&run_order(&generals(4, 2, true), &lies), &lies), [None, None]);
}

#[test]
fn missing_report_counts_as_retreat_and_does_not_block() {
    // Lieutenant `n4` never relays the commander's order, so `n2` decides only when its last round
    // times out.
    let generals = generals(4, 1, false);
    let mut state = generals.boot(Address::Node(2), None, &mut outbox(2));
    let delivery = |from: u16, path: &[u16]| {
        let (order, path) = (Some(ATTACK), Path::from(path));
        Event::Deliver { from: Address::Node(from), msg: Message::Oral { slot: 1, order, path } }
    };
    let mut out = outbox(2);
    generals.step(&mut state, delivery(1, &[1]), &mut out);
    generals.step(&mut state, Event::Timeout(Timer::Round(1)), &mut out);
    generals.step(&mut state, delivery(3, &[1, 3]), &mut out);
    generals.step(&mut state, Event::Timeout(Timer::Round(1)), &mut out);
    let decided = out.drain().filter_map(|effect| match effect {
        Effect::Note(ProtocolEvent::Decided { entry, .. }) => Some(entry.value),
        _ => None,
    });
    assert_eq!(decided.collect::<Vec<_>>(), [ATTACK.call], "two of three say so");
}

#[test]
fn one_of_three_generals_cannot_tell_who_is_the_traitor() {
    let generals = generals(3, 1, false);
    // In both runs, n2 hears "attack" from the commander and "retreat" from n3.
    let [false_report, false_order] =
        [traitor(3, &[2]), traitor(1, &[3])].map(|it| run_order(&generals, &[it]));
    let heard_by = |node, run: &Outcome| -> Vec<_> {
        run.delivered.iter().filter(|(_, to, _)| *to == node).cloned().collect()
    };
    assert_eq!(heard_by(2, &false_report), heard_by(2, &false_order));
    assert_ne!(heard_by(3, &false_report), heard_by(3, &false_order));
    // Retreating agrees with n3 after the false order, but disobeys the loyal commander.
    assert_eq!(false_order.decided[1..], [[None], [None]]);
    assert_eq!(false_report.decided[1], [None]);
}

#[test]
fn message_with_an_invalid_path_is_ignored() {
    let generals = generals(4, 1, false);
    let fresh = generals.boot(Address::Node(2), None, &mut outbox(2));
    for (from, path) in [
        (3, &[1][..]),
        (3, &[3]),
        (3, &[1, 2, 3]),
        (3, &[1, 4, 3]),
        (1, &[1, 1]),
        (3, &[]),
        (9, &[1, 9]),
    ] {
        let mut state = fresh.clone();
        let msg = Message::Oral { slot: 1, order: Some(ATTACK), path: Path::from(path) };
        let event = Event::Deliver { from: Address::Node(from), msg };
        generals.step(&mut state, event, &mut outbox(2));
        assert_eq!(state, fresh, "{path:?} from n{from}");
    }
}

#[test]
fn restarted_lieutenant_skips_orders_until_it_rejoins() {
    let generals = generals(4, 1, false);
    let mut state = generals.boot(Address::Node(2), Some(&Stable::default()), &mut outbox(2));
    let order = |slot| Event::Deliver {
        from: Address::Node(1),
        msg: Message::Oral { slot, order: Some(ATTACK), path: Path::from([1]) },
    };
    generals.step(&mut state, order(5), &mut outbox(2));
    assert!(state.hearing(5).is_none());
    generals.step(&mut state, Event::Timeout(Timer::Rejoin), &mut outbox(2));
    generals.step(&mut state, order(5), &mut outbox(2));
    generals.step(&mut state, order(6), &mut outbox(2));
    assert!(state.hearing(5).is_none() && state.hearing(6).is_some());
}

#[test]
fn restarted_lieutenant_obeys_new_orders_but_no_replayed_one() {
    let generals = generals(3, 1, false);
    let mut state = generals.boot(Address::Node(2), Some(&Stable::default()), &mut outbox(2));
    generals.step(&mut state, Event::Timeout(Timer::Rejoin), &mut outbox(2));
    let mut run = |slot, paths: &[&[u16]]| {
        for path in paths {
            generals.step(&mut state, oral(slot, path), &mut outbox(2));
        }
        for _ in 0..2 {
            generals.step(&mut state, Event::Timeout(Timer::Round(slot)), &mut outbox(2));
        }
        state.obeyed_count
    };
    assert_eq!(run(3, &[&[1, 3]]), 0);
    assert_eq!(run(7, &[&[1, 3], &[1]]), 1, "a report may overtake the commander's order");
    assert_eq!(run(4, &[&[1, 3]]), 1);
    assert_eq!(run(8, &[&[1, 3]]), 2);
}

#[test]
fn lieutenant_without_room_for_an_order_skips_all_of_it() {
    let generals = generals(3, 1, false);
    let mut state = generals.boot(Address::Node(2), None, &mut outbox(2));
    let extra = HEARD_MAX as u64 + 1;
    for event in (1..=extra).map(|slot| oral(slot, &[1])).chain([oral(1, &[1, 3])]) {
        generals.step(&mut state, event, &mut outbox(2));
    }
    generals.step(&mut state, oral(extra, &[1, 3]), &mut outbox(2));
    assert!(state.hearing(1).is_none() && state.hearing(extra).is_none());
}

#[test]
fn signed_orders_default_to_the_maximum_depth() {
    let signed = GeneralsSpec { signatures: true, ..GeneralsSpec::default() };
    for nodes in 2..=16 {
        assert_eq!(signed.depth_for(nodes), nodes - 2);
        assert_eq!(signed.check(nodes), Ok(()));
    }
    // The commander sends different orders to its two lieutenants.
    let lies = [traitor(1, &[2])];
    let decided = loyal(&run_order(&Generals::new(3, signed), &lies), &lies);
    assert_eq!(decided[0], decided[1]);
}

#[test]
fn depth_with_no_remaining_recipients_is_rejected() {
    for signatures in [false, true] {
        let check = |depth| {
            let spec = GeneralsSpec { depth: Some(depth), signatures, ..GeneralsSpec::default() };
            spec.check(3)
        };
        assert_eq!(check(1), Ok(()));
        assert_eq!(check(2).expect_err("two lieutenants tell each other once").field, "depth");
    }
}
