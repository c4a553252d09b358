//! Tests of the phi accrual detector on a single observing node, without the simulator.

use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::{CallId, Effect, Op, Outcome, WriteId};

use super::*;

/// Test harness for one node that monitors its peers, with manually advanced clocks.
struct Watcher {
    phi: PhiAccrual,
    state: State,
    at: Instant,
}

impl Watcher {
    fn new(spec: PhiSpec) -> Watcher {
        let phi = PhiAccrual::new(3, spec);
        let mut out = outbox(Instant::ZERO);
        let state = phi.boot(Address::Node(1), None, &mut out);
        Watcher { phi, state, at: Instant::ZERO }
    }

    fn step(&mut self, event: Event<PhiAccrual>) -> Vec<Effect<PhiAccrual>> {
        let mut out = outbox(self.at);
        self.phi.step(&mut self.state, event, &mut out);
        out.drain().collect()
    }

    fn receive_heartbeat(&mut self, number: u64) -> Vec<Effect<PhiAccrual>> {
        self.receive_from_boot(0, number)
    }

    fn receive_from_boot(&mut self, incarnation: u64, number: u64) -> Vec<Effect<PhiAccrual>> {
        self.step(Event::Deliver { from: Address::Node(2), msg: Heartbeat { number, incarnation } })
    }

    fn window(&self) -> Window {
        self.state.peer(2).expect("it is monitored").window.clone()
    }

    /// Polls once a second for `seconds` seconds. Returns whether n2 is then suspected.
    fn poll(&mut self, seconds: u64) -> bool {
        for _ in 0..seconds {
            self.at += Span::secs(1);
            self.step(Event::Timeout(Timer::Poll));
        }
        self.state.suspects().any(|peer| peer == Address::Node(2))
    }

    /// Delivers one heartbeat per second for `seconds` seconds.
    fn settle(&mut self, seconds: u64) {
        for number in 1..=seconds {
            self.at += Span::secs(1);
            self.receive_heartbeat(number);
        }
    }
}

fn outbox(at: Instant) -> Outbox<PhiAccrual> {
    Outbox::new(Address::Node(1), at, KeyedRng::new(1), Identity(at.0), WriteId(0))
}

fn notes(effects: &[Effect<PhiAccrual>]) -> Vec<&ProtocolEvent> {
    let mut notes = Vec::new();
    for effect in effects {
        if let Effect::Note(note) = effect {
            notes.push(note);
        }
    }
    notes
}

fn suspicion_delay(effects: &[Effect<PhiAccrual>]) -> Option<Span> {
    effects.iter().find_map(|effect| match effect {
        Effect::Arm(Timer::Silence(2), wait) => Some(*wait.end()),
        _ => None,
    })
}

#[test]
fn peer_is_suspected_exactly_at_the_computed_timeout() {
    let mut watcher = Watcher::new(PhiSpec { window: 50, ..PhiSpec::default() });
    watcher.settle(60);
    watcher.at += Span::secs(1);
    let timeout = suspicion_delay(&watcher.receive_heartbeat(61)).expect("it waits for the next");
    assert_eq!(timeout.0 / 1_000, 4_522);
    watcher.at += Span(timeout.0 - 1);
    let early = watcher.step(Event::Timeout(Timer::Silence(2)));
    assert!(notes(&early).is_empty(), "a microsecond too early is too early");
    watcher.at += Span(1);
    let suspects = watcher.step(Event::Timeout(Timer::Silence(2)));
    assert_eq!(notes(&suspects), [&ProtocolEvent::Suspects(Address::Node(2))]);
    let trusts = watcher.receive_heartbeat(62);
    assert_eq!(notes(&trusts), [&ProtocolEvent::Trusts(Address::Node(2))]);
}

#[test]
fn duplicate_and_reordered_heartbeats_are_ignored() {
    let mut watcher = Watcher::new(PhiSpec::default());
    watcher.settle(5);
    let before = watcher.state.clone();
    watcher.at += Span::millis(500);
    assert!(watcher.receive_heartbeat(5).is_empty() && watcher.receive_heartbeat(3).is_empty());
    assert_eq!(watcher.state, before);
}

#[test]
fn downtime_is_not_sampled_as_an_interval() {
    let mut watcher = Watcher::new(PhiSpec::default());
    watcher.settle(5);
    let learnt = watcher.state.peer(2).map(|peer| peer.window.clone());
    watcher.at += Span::secs(100);
    let msg = Heartbeat { number: 1, incarnation: 77 };
    watcher.step(Event::Deliver { from: Address::Node(2), msg });
    assert_eq!(watcher.state.peer(2).map(|peer| peer.window.clone()), learnt);
}

#[test]
fn a_heartbeat_from_an_earlier_boot_is_ignored() {
    let mut watcher = Watcher::new(PhiSpec::default());
    watcher.receive_from_boot(77, 1);
    assert!(watcher.receive_from_boot(0, 9).is_empty());
    watcher.receive_from_boot(!77, 2);
    assert!(!watcher.receive_from_boot(77, 3).is_empty(), "a forged boot id is not a later one");
}

fn with_detector(detector: Detector) -> Watcher {
    Watcher::new(PhiSpec { detector, ..PhiSpec::default() })
}

#[test]
fn each_detector_leaves_out_the_intervals_that_its_original_does() {
    for (detector, millis, is_recorded) in [
        (Detector::Normal, 60_000, true),
        (Detector::Akka, 4_522, true),
        (Detector::Akka, 4_523, false),
        (Detector::Cassandra, 2_000, true),
        (Detector::Cassandra, 2_001, false),
    ] {
        let mut watcher = with_detector(detector);
        watcher.settle(20);
        let before = watcher.window();
        watcher.at += Span::millis(millis);
        watcher.receive_heartbeat(21);
        assert_eq!(watcher.window() != before, is_recorded, "{detector:?}, {millis} ms");
    }
}

#[test]
fn cassandra_starts_with_twice_the_interval_and_again_after_a_noticed_restart() {
    let mut watcher = with_detector(Detector::Cassandra);
    let timeout = suspicion_delay(&watcher.receive_heartbeat(1)).expect("it waits for the next");
    assert_eq!(timeout.0 / 1_000, 36_841);
    let first = watcher.window();
    watcher.at += Span::secs(1);
    watcher.receive_from_boot(1, 1);
    assert_eq!(watcher.window().len(), 2, "the restart was not noticed");
    assert!(watcher.poll(30));
    watcher.receive_from_boot(2, 1);
    assert_eq!(watcher.window(), first);
}

#[test]
fn only_cassandra_suspects_nobody_right_after_its_own_pause() {
    for detector in [Detector::Akka, Detector::Cassandra] {
        let mut watcher = with_detector(detector);
        watcher.receive_heartbeat(1);
        watcher.at += Span::secs(60);
        let rest = suspicion_delay(&watcher.step(Event::Timeout(Timer::Silence(2))));
        let waits = detector == Detector::Cassandra;
        assert_eq!(rest, waits.then_some(Span::secs(5)));
        assert_eq!(watcher.poll(4), !waits);
        assert!(watcher.poll(1));
    }
}

#[test]
fn a_long_polling_interval_is_not_a_local_pause() {
    let poll_interval = Span::secs(40);
    let mut watcher = Watcher::new(PhiSpec {
        detector: Detector::Cassandra,
        poll_interval,
        ..PhiSpec::default()
    });
    watcher.at += poll_interval;
    assert!(!notes(&watcher.step(Event::Timeout(Timer::Poll))).is_empty());
}

#[test]
fn non_monitor_ignores_heartbeats() {
    let spec = PhiSpec { monitors: vec![Address::Node(3)], ..PhiSpec::default() };
    let mut node = Watcher::new(spec);
    node.settle(3);
    assert_eq!(node.state.peer(2), None);
    let sent = node.step(Event::Timeout(Timer::Heartbeat));
    let to: Vec<_> = sent
        .iter()
        .filter_map(|effect| if let Effect::Send { to, .. } = effect { Some(*to) } else { None })
        .collect();
    assert_eq!(to, [Address::Node(3)]);
}

#[test]
fn service_responds_independently_of_heartbeats() {
    let mut node = Watcher::new(PhiSpec::default());
    let call = CallId { client: Address::Client(1), serial: 1, attempt: 1 };
    node.step(Event::Request { call, op: Op::Write { key: 1, value: 9 } });
    let read = node.step(Event::Request { call, op: Op::Read { key: 1 } });
    assert!(matches!(read[..], [Effect::Answer { outcome: Outcome::Read(Some(9)), .. }]));
}

#[test]
fn invalid_settings_report_their_field() {
    let wrong = |spec: PhiSpec| spec.check(3).expect_err("it cannot be").field;
    let node = Address::Node;
    assert_eq!(wrong(PhiSpec { window: 0, ..PhiSpec::default() }), "window");
    let late = Span::secs(61);
    assert_eq!(wrong(PhiSpec { acceptable_pause: late, ..PhiSpec::default() }), "acceptable_pause");
    for monitors in [vec![node(4)], vec![node(1), node(1)], vec![Address::Client(1)]] {
        assert_eq!(wrong(PhiSpec { monitors, ..PhiSpec::default() }), "monitors");
    }
}

#[test]
fn timeout_is_exact_to_the_microsecond() {
    use faultlab_sim::rng::mix;
    for k in 0..6_000 {
        // `any` returns a pseudo-random number of up to `bits` bits. The numbers are roughly
        // log-uniform, so that the test covers durations from zero to hours.
        let any = |place: u64, bits: u64| mix(k << 8 | place) >> (63 - mix(!k ^ place) % bits);
        let judge = suspicion_level::DetectorSettings {
            detector: [Detector::Normal, Detector::Akka, Detector::Cassandra][(k % 3) as usize],
            threshold: Level::thousandths(1 + any(0, 20) as u32),
            deviation_min: Span(any(1, 22) / 2),
            pause: Span(any(2, 24) / 2),
        };
        let mut window = interval_window::Window::default();
        (0..k % 5).for_each(|place| window.push(Span(any(3 + place, 32)), 4));
        let timeout = judge.effective_timeout(&window);
        assert!(judge.suspects(timeout, &window), "{judge:?} {window:?}");
        let sooner = timeout.0.checked_sub(1).map(Span);
        assert!(
            sooner.is_none_or(|sooner| !judge.suspects(sooner, &window)),
            "{judge:?} {window:?}"
        );
    }
}
