//! Two-phase commit, three-phase commit and primary-backup.

use crate::hostile::cluster::{Cluster, Section, Service};
use crate::hostile::dice::Dice;
use crate::hostile::faults::Kind;

/// Gives a fixed role to n1, or sometimes to the last node. Returns that node.
fn assign_role(cluster: &mut Cluster, setting: &str, dice: &mut Dice) -> u64 {
    let node = dice.pick(&[1, 1, 1, cluster.nodes]);
    cluster.require(Section::Protocol, format!("{setting}: \"n{node}\""));
    node
}

fn all_but(cluster: &Cluster, node: u64) -> Vec<u64> {
    cluster.all().into_iter().filter(|other| *other != node).collect()
}

/// Sometimes turns deduplication off. A retried write may then take effect twice (Ongaro 2014,
/// §6.3), and so overwrite a later one. Everything else must hold.
fn vary_idempotency(cluster: &mut Cluster, dice: &mut Dice) {
    if dice.percent(15) {
        cluster.require(Section::Protocol, "idempotency: false");
        cluster.unclaimed.extend(["linearizable", "repeated work", "durable"]);
    }
}

pub fn primary_backup(dice: &mut Dice) -> Cluster {
    let mut cluster = Cluster::new("PrimaryBackup", dice.pick(&[2, 3, 4, 4, 4, 5, 6]), dice);
    cluster.has_leader = true;
    cluster.triggers.extend(["Leads", "Leads"]);
    cluster.add_clients(&[1, 1, 2, 3], dice);
    cluster.vary_duplicates_and_disk(dice);
    let has_short_timers = dice.percent(50);
    if has_short_timers {
        let timers = "lease: \"150ms\", renew: \"40ms\", margin: \"10ms\", poll: \"30ms..60ms\"";
        cluster.vary(Section::Protocol, timers);
        cluster.vary(Section::Network, "latency: Uniform(\"2ms..25ms\")");
    } else if dice.percent(50) {
        cluster.vary(Section::Network, "latency: Uniform(\"10ms..60ms\")");
    } else {
        cluster.vary_latency(dice);
    }
    // A pause is the fault that leases and fencing exist for.
    cluster.kinds.extend([Kind::Pause; 8]);
    if dice.percent(30) {
        // A lease is only as good as the clocks (Gray and Cheriton 1989, §5).
        cluster.vary(Section::Protocol, "lease_reads: true");
        cluster.exclude(&Kind::CLOCKS);
    } else {
        cluster.switches.push("check_lease");
        cluster.vary_some(&["check_lease: false"], dice);
    }
    vary_idempotency(&mut cluster, dice);
    if dice.percent(10) {
        // Asynchronous replication loses the newest writes in a failover, but must keep serving.
        let semi_sync = cluster.nodes > 2 && dice.percent(50);
        cluster.require(Section::Protocol, format!("copy_first: false, semi_sync: {semi_sync}"));
        cluster.unclaimed.extend(["linearizable", "no lost write"]);
    }
    // The lock server must be up.
    let lock = assign_role(&mut cluster, "lock", dice);
    cluster.lose(&all_but(&cluster, lock), (cluster.nodes - 2) / 2, dice);
    cluster.vary_routing(dice);
    cluster.recovery = 2_000;
    cluster
}

/// Returns a cluster and its coordinator. A commit needs every node's vote, so no node is lost.
fn transactions(protocol: &'static str, keys: &[u64], dice: &mut Dice) -> (Cluster, u64) {
    let mut cluster = Cluster::new(protocol, dice.pick(&[2, 2, 3, 3, 3, 4, 5]), dice);
    cluster.has_leader = true;
    cluster.triggers.extend(["Votes", "Proposes", "Commits", "Suspects"]);
    if dice.percent(3) {
        add_busy_client(&mut cluster);
    } else {
        cluster.add_clients(keys, dice);
    }
    cluster.service = Service::MayAbort;
    cluster.recovery = 2_000;
    cluster.vary_routing(dice);
    cluster.vary_some(&["acks: false"], dice);
    cluster.switches.push("acks");
    vary_idempotency(&mut cluster, dice);
    let coordinator = assign_role(&mut cluster, "coordinator", dice);
    (cluster, coordinator)
}

/// Adds a client that fills the nodes' bounded tables during one long fault.
fn add_busy_client(cluster: &mut Cluster) {
    (cluster.clients, cluster.window, cluster.longest) = (1, 500, 8_000);
    let load = "clients: 1, deadline: \"5s\", keys: 200, rate_per_second: 600, reads_percent: 0";
    cluster.require(Section::Workload, load);
}

/// Adds latencies that vary so much that a copy of a message can arrive round trips after the
/// original, or after a restart.
fn add_wide_area_network(cluster: &mut Cluster, dice: &mut Dice) {
    let latencies = ["Uniform(\"1ms..90ms\")", "Exponential(min: \"1ms\", tail: \"25ms\")"];
    cluster.vary(Section::Network, format!("latency: {}", dice.pick(&latencies)));
    cluster.vary(Section::Network, format!("duplicate: {}", dice.pick(&[0.3, 0.9])));
}

pub fn two_phase_commit(dice: &mut Dice) -> Cluster {
    let is_wide_area = dice.percent(40);
    // Slow transactions hold their locks for long, so on few keys nearly all would abort.
    let keys: &[u64] = if is_wide_area { &[200, 1_000] } else { &[4, 30, 200] };
    let (mut cluster, _) = transactions("TwoPhaseCommit", keys, dice);
    if is_wide_area {
        add_wide_area_network(&mut cluster, dice);
    } else {
        cluster.vary_duplicates_and_disk(dice);
        cluster.vary_latency(dice);
        cluster.vary_some(&["vote_timeout: \"60ms..80ms\""], dice);
    }
    let settings = ["cooperative: false", "refuses: 10", "decision_timeout: \"30ms..50ms\""];
    cluster.vary_some(&settings, dice);
    cluster.switches.push("cooperative");
    // It blocks while its coordinator is down (Skeen 1981).
    cluster.unclaimed.push("non-blocking");
    cluster
}

pub fn three_phase_commit(dice: &mut Dice) -> Cluster {
    let (mut cluster, coordinator) = transactions("ThreePhaseCommit", &[4, 30, 200], dice);
    cluster.vary_duplicates_and_disk(dice);
    // It assumes that a node which is silent has crashed (Skeen 1981). So nothing may delay or drop
    // a message between running nodes, and a round trip is shorter than every timeout.
    cluster.kinds = Kind::RESTARTS.repeat(2);
    cluster.kinds.extend([Kind::FullDisk, Kind::ClockStep]);
    cluster.kinds.extend([Kind::SlowClientLink, Kind::Gray, Kind::Burst]);
    if dice.percent(50) {
        let latencies = ["latency: Uniform(\"1ms..30ms\")", "latency: Uniform(\"10ms..20ms\")"];
        cluster.vary(Section::Network, dice.pick(&latencies));
    }
    cluster.vary_some(&["turn: \"1ms\""], dice);
    if dice.percent(35) {
        lose_any_but_one(&mut cluster, coordinator, dice);
    }
    cluster
}

/// Crashes some nodes permanently. No write can commit then, but no participant may stay in doubt.
///
/// One node never crashes, because a total failure blocks every commit protocol until the last node
/// to fail is back (Bernstein, Hadzilacos and Goodman 1987, chapter 7).
fn lose_any_but_one(cluster: &mut Cluster, coordinator: u64, dice: &mut Dice) {
    let survivor = dice.pick(&cluster.all());
    cluster.victims = all_but(cluster, survivor);
    cluster.has_leader = survivor != coordinator;
    cluster.lost = dice.up_to(&cluster.victims, cluster.nodes - 1);
    cluster.service = Service::Unavailable;
    cluster.unclaimed.push("progress");
}
