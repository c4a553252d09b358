//! Scenarios whose explanations the tests check.

use faultlab_lab::{Session, read_scenario};
use faultlab_sim::{FaultId, Instant};

use crate::causes::{CauseAnalysis, episodes};

/// A scenario: its settings, and the fields of each fault except its id.
#[derive(Clone, Copy)]
pub struct Case(pub(in crate::causes) &'static str, pub(in crate::causes) &'static [&'static str]);

pub(in crate::causes) const LOSSY_LINK: Case = Case(
    r#"protocol: Raft(first_leader: "n1"), nodes: 3, until: "6s""#,
    &[
        r#"at: "1s", fault: CrashStop(node: Node("n3"))"#,
        r#"at: "2s", fault: ChannelOmission(from: Node("n1"), to: Node("n2"), rate: 0.9)"#,
    ],
);
const SLOW_DISK: Case = Case(
    r#"protocol: Raft(first_leader: "n1"), nodes: 3, until: "5s""#,
    &[
        r#"at: "1s", fault: CrashStop(node: Node("n2"))"#,
        r#"at: "2s", fault: SlowDisk(node: Node("n3"), by: "400ms")"#,
    ],
);
pub(in crate::causes) const BLACKOUT: Case = Case(
    r#"protocol: Raft(), nodes: 3, topology: Spread(zones: ["a"]), until: "5s""#,
    &[
        r#"at: "1s", fault: Config(change: NoSync)"#,
        r#"at: "2s", until: "3s", fault: Correlated(domain: Zone, name: "a", effect: PowerLoss)"#,
    ],
);
const WIPED_MAJORITY: Case = Case(
    r#"protocol: MultiPaxos(), nodes: 3, until: "7s""#,
    &[
        r#"at: "2s", fault: Partition(kind: Complete, isolate: Node("n3"))"#,
        r#"at: "4s", fault: CrashRecovery(node: Nodes(["n1", "n2"]), disk: Wiped, down: "1s")"#,
    ],
);
const SLOW_PRIMARY: Case = Case(
    r#"protocol: Pbft(), nodes: 4, until: "4s""#,
    &[r#"at: "1s", fault: SlowLink(from: Node("n1"), to: All, by: "300ms")"#],
);
pub(in crate::causes) const SLOW_ZONE: Case = Case(
    r#"protocol: MultiPaxos(), nodes: 5, topology: Packed(zones: ["a", "b"]), until: "8s""#,
    &[r#"at: "3s", until: "6s", fault: Correlated(domain: Zone, name: "a", effect: Slow("40ms"))"#],
);
const WITHHOLDING: Case = Case(
    r#"protocol: Tendermint(), nodes: 4, until: "4s""#,
    &[r#"at: "1s", fault: Withhold(nodes: Nodes(["n3", "n4"]), from: Nodes(["n1", "n2"]))"#],
);
pub(in crate::causes) const SURGE: Case = Case(
    r#"protocol: Raft(), nodes: 3, service: (time: "10ms", queue: 200), until: "9s",
       workload: Register(clients: 10, rate_per_second: 60, retry: Fixed(wait: "10ms", attempts: 6))"#,
    &[r#"at: "2s", until: "4s", fault: Surge(factor: 5)"#],
);
pub(in crate::causes) const ONE_OF_TWO: Case = Case(
    r#"until: "14s", protocol: Mesh({
        "users": (rate: "120/s", depends_on: {"api": (timeout: "1s")}),
        "api": (replicas: 2, workers: 4, service_time: "50ms", health_check: (interval: "500ms"))})"#,
    &[r#"at: "3s", fault: Kill(node: Node("api.2"))"#],
);
pub(in crate::causes) const ONLY_DEPENDENCY: Case = Case(
    r#"until: "8s", protocol: Mesh({
        "users": (rate: "30/s", depends_on: {"shop": (timeout: "2s")}),
        "shop": (depends_on: {"stock": (timeout: "300ms")}), "stock": ()})"#,
    &[r#"at: "2s", until: "6s", fault: Partition(kind: Complete, isolate: Node("stock"))"#],
);

pub(in crate::causes) const SILENT_COMMANDER: Case = Case(
    r#"protocol: Generals(), nodes: 4, until: "8s",
       workload: Register(clients: 2, rate_per_second: 8)"#,
    &[r#"at: "2s", until: "6s", fault: SendOmission(node: Node("n1"), rate: 0.7)"#],
);
const SLOW_TIMERS: Case = Case(
    r#"protocol: PhiAccrual(heartbeat: "200ms..200ms", acceptable_pause: "300ms"), nodes: 4,
       workload: Silent, until: "15s""#,
    &[r#"at: "4s", fault: Config(change: SlowTimers(100), nodes: Node("n3"))"#],
);
pub(in crate::causes) const UNFINISHED_WRITE: Case = Case(
    r#"protocol: QuorumStore(read: 2, write: 4), nodes: 5, until: "9s",
       topology: Packed(zones: ["a", "b"], per_zone: 3)"#,
    &[r#"at: "3s", until: "7s", fault: Correlated(domain: Zone, name: "a", effect: PowerLoss)"#],
);

const DEAF_AND_DOWN: Case = Case(
    r#"protocol: HotStuff(), nodes: 4, until: "5s""#,
    &[
        r#"at: "1s", fault: CrashStop(node: Node("n2"))"#,
        r#"at: "2s", fault: Partition(kind: CannotReceive, isolate: Node("n3"))"#,
    ],
);
pub(in crate::causes) const LATE_ORDER: Case = Case(
    r#"protocol: Generals(), nodes: 4, until: "5s""#,
    &[
        r#"at: "1s", fault: Lie(nodes: Node("n4"), kind: Opposite)"#,
        r#"at: "2s", fault: SlowLink(from: Node("n1"), to: Node("n2"), by: "80ms")"#,
    ],
);
pub(in crate::causes) const RETRY_STORM: Case = Case(
    r#"protocol: PrimaryBackup(), nodes: 4, service: (time: "10ms", queue: 300), until: "10s",
       workload: Register(clients: 10, rate_per_second: 70, timeout: "200ms",
                          retry: Fixed(wait: "20ms", attempts: 6))"#,
    &[r#"at: "3s", fault: Burst(calls: 200)"#],
);

pub const fn cases() -> [Case; 16] {
    [
        LOSSY_LINK,
        SLOW_DISK,
        BLACKOUT,
        WIPED_MAJORITY,
        SLOW_PRIMARY,
        SLOW_ZONE,
        WITHHOLDING,
        SURGE,
        ONE_OF_TWO,
        ONLY_DEPENDENCY,
        SILENT_COMMANDER,
        SLOW_TIMERS,
        UNFINISHED_WRITE,
        DEAF_AND_DOWN,
        LATE_ORDER,
        RETRY_STORM,
    ]
}

impl Case {
    pub(in crate::causes) fn run(self, seed: u64, omitted: Option<FaultId>) -> Session {
        let faults = (1..).zip(self.1).filter(|(id, _)| omitted != Some(FaultId(*id)));
        let faults: Vec<_> = faults.map(|(id, it)| format!("(id: \"f{id}\", {it})")).collect();
        let text = format!("Scenario(title: \"t\", {}, faults: [{}])", self.0, faults.join(", "));
        let scenario = read_scenario("t", &text).unwrap_or_else(|report| panic!("{report}"));
        let until = Instant(scenario.until.0);
        let mut session = Session::new(scenario, seed);
        session.advance_to(until, u64::MAX);
        session
    }

    /// Runs the scenario, and analyses its violation or else its largest failure.
    pub fn explain(self, seed: u64) -> (Session, CauseAnalysis) {
        let session = self.run(seed, None);
        let all = episodes(&session).into_iter().rev();
        let worst = all.max_by_key(|it| (it.finding.is_safety(), it.also.len())).expect("it fails");
        let mut analysis = CauseAnalysis::of_episode(&session, &worst.finding, &worst.also);
        analysis.finish();
        (session, analysis)
    }
}
