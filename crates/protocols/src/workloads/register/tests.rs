//! Unit tests for the register client.

use std::collections::BTreeSet;

use faultlab_sim::Instant;
use faultlab_sim::client::ClientEffect;
use faultlab_sim::rng::{Identity, KeyedRng};

use super::*;
use crate::mechanisms::retry::RetrySpec;

/// A client under test, with the effects of its last step.
struct Harness {
    client: RegisterClient,
    steps: u64,
    effects: Vec<ClientEffect>,
}

impl Harness {
    fn new(spec: &RegisterSpec, retries: bool) -> Harness {
        let client = RegisterClient::new(2, spec, 3, With { retry: retries, ..With::default() });
        let mut harness = Harness { client, steps: 0, effects: Vec::new() };
        harness.act(Client::boot);
        harness
    }

    fn act(&mut self, command: impl FnOnce(&mut RegisterClient, &mut ClientOutbox)) {
        self.steps += 1;
        let identity = Identity(self.steps);
        let mut out = ClientOutbox::new(Instant::ZERO, KeyedRng::new(1), identity);
        command(&mut self.client, &mut out);
        self.effects = out.drain().collect();
    }

    fn fire(&mut self, timer: ClientTimer) {
        self.act(|client, out| client.step(ClientEvent::Timeout(timer), out));
    }

    fn answer(&mut self, from: u16, call: CallId, outcome: Outcome) {
        let event = ClientEvent::Answer { from: Address::Node(from), call, outcome };
        self.act(|client, out| client.step(event, out));
    }

    /// Starts a request and returns its target, ID and operation.
    fn call(&mut self) -> (Address, CallId, Op) {
        self.fire(ClientTimer::Next);
        self.sent().expect("a beat calls")
    }

    fn sent(&self) -> Option<(Address, CallId, Op)> {
        self.effects.iter().find_map(|effect| match effect {
            ClientEffect::Call { to, call, op } => Some((*to, *call, *op)),
            _ => None,
        })
    }

    fn notes(&self) -> Vec<ClientReport> {
        let notes = self.effects.iter().filter_map(|effect| match effect {
            ClientEffect::Note(note) => Some(*note),
            _ => None,
        });
        notes.collect()
    }

    fn armed(&self, timer: ClientTimer) -> Option<RangeInclusive<Span>> {
        self.effects.iter().find_map(|effect| match effect {
            ClientEffect::Arm(armed, wait) if *armed == timer => Some(wait.clone()),
            _ => None,
        })
    }
}

fn writer() -> RegisterSpec {
    RegisterSpec { reads_percent: 0, ..RegisterSpec::default() }
}

fn node(number: u16) -> Address {
    Address::Node(number)
}

#[test]
fn values_are_unique_and_identify_the_client() {
    assert_eq!(value(2, 17), 2_000_017);
    let mut seen = BTreeSet::new();
    for client in [1, 2, 100] {
        for serial in [1, 17, 999_999, 1_000_000, 1_000_001, 2_000_000, u32::MAX] {
            assert!(seen.insert(value(client, serial)), "c{client} call {serial}");
        }
    }
}

#[test]
fn next_request_goes_to_the_node_that_responded() {
    let mut harness = Harness::new(&writer(), true);
    let (_, call, op) = harness.call();
    assert_eq!(harness.notes(), [ClientReport::Called { call, op }]);
    assert!(harness.armed(ClientTimer::AttemptTimeout { serial: 1 }).is_some());
    harness.answer(3, call, Outcome::Written);
    let returned = ClientReport::Returned { call, op, outcome: Outcome::Written };
    assert_eq!(harness.notes(), [returned]);
    assert_eq!(harness.client.open(), 0);
    assert_eq!(harness.call().0, node(3));
    harness.answer(3, call, Outcome::Written);
    assert!(harness.effects.is_empty(), "an answer that comes twice is heard once");
}

#[test]
fn redirects_are_followed_immediately_up_to_the_hop_limit() {
    let mut harness = Harness::new(&RegisterSpec { retry: RetrySpec::Never, ..writer() }, true);
    let (_, first, op) = harness.call();
    let mut call = first;
    for hop in 0..u16::from(HOPS_MAX) {
        let to = node(hop % 3 + 1);
        harness.answer(1, call, Outcome::Redirect(Some(to)));
        let (asked, again, _) = harness.sent().expect("it follows");
        assert_eq!((asked, again.serial, again.attempt), (to, 1, call.attempt + 1));
        assert_eq!(harness.notes(), [ClientReport::Retried { call: again, to }]);
        call = again;
    }
    harness.answer(1, call, Outcome::Redirect(Some(node(2))));
    assert_eq!(harness.notes(), [ClientReport::Abandoned { call, op }]);
}

#[test]
fn redirect_for_an_abandoned_attempt_is_ignored() {
    let mut harness = Harness::new(&writer(), true);
    let (_, call, _) = harness.call();
    harness.fire(ClientTimer::AttemptTimeout { serial: 1 });
    harness.answer(1, call, Outcome::Redirect(Some(node(2))));
    assert!(harness.effects.is_empty(), "it waits to try again and looks at no old redirect");
    harness.fire(ClientTimer::Retry { serial: 1 });
    harness.answer(1, call, Outcome::Redirect(Some(node(2))));
    assert!(harness.effects.is_empty(), "it waits for the answer to its newest attempt");
}

#[test]
fn response_to_an_earlier_attempt_completes_the_request() {
    let mut harness = Harness::new(&writer(), true);
    let (_, call, op) = harness.call();
    harness.fire(ClientTimer::AttemptTimeout { serial: 1 });
    harness.fire(ClientTimer::Retry { serial: 1 });
    assert_eq!(harness.sent().map(|(_, call, _)| call.attempt), Some(2));
    harness.answer(1, call, Outcome::Written);
    assert_eq!(harness.notes(), [ClientReport::Returned { call, op, outcome: Outcome::Written }]);
}

#[test]
fn timeout_retries_at_another_node_with_backoff() {
    let mut harness = Harness::new(&writer(), true);
    let (first, _, _) = harness.call();
    let mut asked = vec![first];
    for longest in [50, 100] {
        harness.fire(ClientTimer::AttemptTimeout { serial: 1 });
        assert_eq!(harness.sent(), None);
        let wait = harness.armed(ClientTimer::Retry { serial: 1 });
        assert_eq!(wait, Some(Span::ZERO..=Span::millis(longest)));
        harness.fire(ClientTimer::Retry { serial: 1 });
        asked.push(harness.sent().expect("it tries again").0);
    }
    asked.sort();
    assert_eq!(asked, [node(1), node(2), node(3)], "each in turn");
}

#[test]
fn concurrent_failures_advance_the_preferred_node_once() {
    let mut harness = Harness::new(&writer(), true);
    let (first, _, _) = harness.call();
    harness.call();
    harness.fire(ClientTimer::AttemptTimeout { serial: 1 });
    harness.fire(ClientTimer::AttemptTimeout { serial: 2 });
    let (next, _) = harness.client.rotation.choose(Instant::ZERO);
    assert_eq!(next, node(first.node().expect("a node") % 3 + 1));
}

#[test]
fn request_is_abandoned_after_the_last_attempt_or_the_deadline() {
    let retry = RetrySpec::Fixed { wait: Span::millis(5), attempts: 2 };
    let mut harness = Harness::new(&RegisterSpec { retry, ..writer() }, true);
    let (_, call, op) = harness.call();
    harness.fire(ClientTimer::AttemptTimeout { serial: 1 });
    harness.fire(ClientTimer::Retry { serial: 1 });
    harness.fire(ClientTimer::AttemptTimeout { serial: 1 });
    let second = CallId { attempt: 2, ..call };
    assert_eq!(harness.notes(), [ClientReport::Abandoned { call: second, op }]);
    let (_, call, op) = harness.call();
    harness.fire(ClientTimer::Deadline { serial: 2 });
    assert_eq!(harness.notes(), [ClientReport::Abandoned { call, op }]);
    assert_eq!(harness.client.open(), 0);
    harness.answer(1, call, Outcome::Written);
    assert!(harness.effects.is_empty(), "what comes after that is not heard");
}

#[test]
fn only_one_attempt_is_made_without_retries() {
    let mut harness = Harness::new(&writer(), true);
    assert!(harness.client.set(RETRY, false) && !harness.client.set("other", false));
    assert!(harness.client.switches().contains(&(RETRY, false)));
    let (_, call, op) = harness.call();
    harness.answer(1, call, Outcome::Redirect(Some(node(3))));
    let (to, again, _) = harness.sent().expect("a redirect is no failure");
    assert_eq!(to, node(3));
    harness.answer(3, again, Outcome::Redirect(None));
    assert_eq!(harness.notes(), [ClientReport::Abandoned { call: again, op }]);
}

#[test]
fn responses_do_not_affect_later_requests() {
    let ops = |answered: bool| {
        let mut harness = Harness::new(&RegisterSpec::default(), true);
        let mut seen = Vec::new();
        for tick in 0..(OPEN_CALLS_MAX as u64 + 20) {
            harness.steps = tick * 2 + 100;
            harness.fire(ClientTimer::Next);
            let first = harness.effects.first().cloned();
            assert!(matches!(first, Some(ClientEffect::Arm(ClientTimer::Next, _))), "{tick}");
            let Some((_, call, op)) = harness.sent() else { continue };
            seen.push((call.serial, op));
            if answered {
                harness.answer(1, call, Outcome::Redirect(Some(node(2))));
                let (_, again, _) = harness.sent().expect("it follows");
                harness.answer(2, again, Outcome::Written);
            }
        }
        seen
    };
    let (heard, unheard) = (ops(true), ops(false));
    assert_eq!(unheard.len(), OPEN_CALLS_MAX, "a client with too much open skips its beat");
    assert_eq!(heard[..OPEN_CALLS_MAX], unheard[..]);
}

#[test]
fn clients_share_the_rate() {
    let spec = RegisterSpec { clients: 5, rate_per_second: 100, ..RegisterSpec::default() };
    let mut harness = Harness::new(&spec, true);
    let gap = Span::millis(50);
    assert_eq!(harness.armed(ClientTimer::Next), Some(spec.start..=spec.start + gap));
    harness.fire(ClientTimer::Next);
    let wait = harness.armed(ClientTimer::Next);
    assert_eq!(wait, Some(Span::millis(25)..=Span::millis(75)));
}
