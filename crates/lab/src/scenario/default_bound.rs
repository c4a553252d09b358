//! The default liveness bound: how long a stable system may take to make progress again, if the
//! scenario does not say. It depends on the protocol's timers and on the size of the cluster.

use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::gossip::{ExchangeDirection, GossipSpec, LINES_MAX};
use faultlab_protocols::protocols::pbft::{DOUBLINGS_MAX, PbftSpec};
use faultlab_protocols::protocols::quorum_store::{DIGEST_MAX, QuorumSpec};
use faultlab_protocols::protocols::swim::Swim;
use faultlab_protocols::protocols::three_phase_commit::ThreePhaseCommitSpec;
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_sim::{Span, SpanRange};

use super::validate::RUN_MAX;
use super::{BoundsSpec, Scenario};

/// Number of elections, or ballots, that may be needed, because the first ones can split the vote.
const ELECTIONS: u64 = 3;
/// Number of round trips for a change of leader and the first request after it.
const ROUND_TRIPS: u64 = 5;

/// Number of protocol periods that SWIM is allowed, per doubling of the group, to probe a crashed
/// member and to spread the result.
const SWIM_GOSSIP_PERIODS: u64 = 4;
/// Number of passes through the group within which a SWIM member probes each peer. Round robin
/// guarantees two (Das et al. 2002, §4.3). Random targets guarantee nothing, so they get more.
const SWIM_ROUND_ROBIN_PASSES: u64 = 2;
const SWIM_RANDOM_PASSES: u64 = 4;

/// Number of push-pull exchanges that a small cluster is allowed, to deliver what rumours missed.
const BACKUP_EXCHANGES: u64 = 4;
/// Rumours arrive before anti-entropy if a node sends this many in one exchange period.
const RUMOURS_PER_EXCHANGE: u64 = 5;
/// If updates are only pushed or only pulled, a given node is contacted in just 1 - 1/e of the
/// rounds. After this many rounds, the chance that it never was is below 1 in 100,000.
const UNLUCKY_ROUNDS: u64 = 12;
/// The number of stored keys is estimated for a run of at least this length, because a user can
/// run past `until`.
const SHORTEST_RUN: Span = Span::secs(60);

/// Returns the default for `bounds.progress_within`, in whole seconds. A failure detector waits on
/// purpose before it reports a crash, so that wait is added to the usual bound. Other protocols get
/// longer if their rounds do not fit into the usual bound.
pub(super) fn progress_within(scenario: &Scenario) -> Span {
    let usual = BoundsSpec::default().progress_within;
    let nodes = scenario.nodes.max(1);
    let bound = match &scenario.protocol {
        ProtocolSpec::PhiAccrual(spec) => usual + spec.initial_wait().min(RUN_MAX),
        ProtocolSpec::Swim(spec) => usual + swim_wait(&Swim::new(nodes, spec.clone())),
        ProtocolSpec::Gossip(spec) => usual.max(gossip_time(spec, nodes, stored_keys(scenario))),
        ProtocolSpec::Mesh(_) => usual,
        _ => usual.max(recovery_time(scenario, nodes)),
    };
    Span::secs(bound.0.div_ceil(Span::secs(1).0)).min(RUN_MAX)
}

/// Returns how long a protocol that serves requests may need to do so again, after it has lost as
/// many nodes as it tolerates.
fn recovery_time(scenario: &Scenario, nodes: u16) -> Span {
    let down = u64::from(scenario.bound().crashed);
    let attempt = attempt_timeout(scenario);
    // A client tries one node after another, and each crashed one costs it a timeout.
    let search = periods(down + 1, attempt);
    let longest = |range: &SpanRange| *range.0.end();
    let timers = match &scenario.protocol {
        ProtocolSpec::Raft(spec) => periods(ELECTIONS, longest(&spec.election_timeout)) + search,
        ProtocolSpec::MultiPaxos(spec) => {
            periods(ELECTIONS, longest(&spec.election_timeout)) + search
        }
        ProtocolSpec::Paxos(spec) => {
            periods(ELECTIONS, longest(&spec.timeout) + longest(&spec.wait)) + search
        }
        // The backups hear of a request only when its client retries.
        ProtocolSpec::Pbft(spec) => attempt + pbft_view_changes(spec, down),
        // Each crashed proposer costs a round, which has up to three timeouts.
        ProtocolSpec::Tendermint(spec) => {
            let increases = periods(down * (down + 1) / 2, spec.delta);
            periods(3, periods(down + 1, spec.timeout) + increases)
        }
        // Allow twice as long for each view, because the timeout may have doubled.
        ProtocolSpec::HotStuff(spec) => periods(2 * (down + 1), spec.timeout),
        // One lease may have to expire at the lock server, and another at a replica.
        ProtocolSpec::PrimaryBackup(spec) => {
            let takeover = longest(&spec.poll) + longest(&spec.resend);
            periods(2, spec.lease + spec.margin) + takeover + attempt
        }
        ProtocolSpec::TwoPhaseCommit(spec) => {
            let inquiry = longest(&spec.decision_timeout) + longest(&spec.ack_timeout);
            longest(&spec.vote_timeout) + inquiry + attempt
        }
        ProtocolSpec::ThreePhaseCommit(spec) => termination_time(spec, nodes),
        // A request may wait for the rounds of an earlier order, and then for its own.
        ProtocolSpec::Generals(spec) => {
            periods(2 * (u64::from(spec.depth_for(nodes)) + 1), longest(&spec.round)) + attempt
        }
        ProtocolSpec::QuorumStore(spec) if spec.reconciliation => {
            return anti_entropy_time(spec, nodes, stored_keys(scenario)).max(search);
        }
        _ => search,
    };
    let round_trip = periods(2, scenario.network.longest_latency()) + scenario.disk.longest_sync();
    timers + periods(ROUND_TRIPS, round_trip)
}

/// Returns how long a client waits for a node. A script sends its requests to nodes of its choice,
/// and sets long timeouts to prevent retries, so those do not count.
fn attempt_timeout(scenario: &Scenario) -> Span {
    match &scenario.workload {
        WorkloadSpec::Register(load) if !scenario.is_scripted() => load.timeout.min(load.deadline),
        _ => Span::ZERO,
    }
}

/// Returns the time to get past `down` crashed primaries, with one timeout to spare. The timeout
/// doubles with each view change after the first (Castro and Liskov 1999, §4.5.2).
fn pbft_view_changes(spec: &PbftSpec, down: u64) -> Span {
    let timeouts = (0..down).map(|view| 1 << view.saturating_sub(1).min(DOUBLINGS_MAX.into()));
    periods(timeouts.sum::<u64>() + 1, spec.view_timeout)
}

/// Returns the length of `count` periods, capped at the longest run.
fn periods(count: u64, period: Span) -> Span {
    Span(period.0.saturating_mul(count)).min(RUN_MAX)
}

/// Returns how long a SWIM member may take to learn of a crash. A member that misses the gossip
/// must detect the crash with its own probes.
fn swim_wait(swim: &Swim) -> Span {
    let passes = if swim.spec.round_robin { SWIM_ROUND_ROBIN_PASSES } else { SWIM_RANDOM_PASSES };
    let by_probes = passes * u64::from(swim.nodes - 1);
    let doublings = swim.log();
    let by_gossip = SWIM_GOSSIP_PERIODS * doublings;
    let suspicion_periods = swim.suspicion_timeout();
    periods(suspicion_periods + by_probes.max(by_gossip), swim.spec.period)
}

/// Returns how long the last participant may stay in doubt after the coordinator crashes. It waits
/// one turn for each earlier participant, and then leads two rounds as backup coordinator.
fn termination_time(spec: &ThreePhaseCommitSpec, nodes: u16) -> Span {
    // The earlier participants are all nodes except the coordinator and the last participant.
    let turns = periods(u64::from(nodes.saturating_sub(2)), spec.takeover_stagger);
    let takeover = *spec.vote_timeout.0.end() + *spec.decision_timeout.0.end() + turns;
    takeover + periods(2, *spec.reply_timeout.0.end())
}

/// Returns how long an update may take to reach every node. An epidemic takes a number of rounds
/// that is logarithmic in the cluster's size (Demers et al. 1987, §1.3).
fn gossip_time(spec: &GossipSpec, nodes: u16, keys: u64) -> Span {
    let doublings = u64::from(u32::from(nodes).next_power_of_two().ilog2());
    let one_way_rounds = 2 * doublings + UNLUCKY_ROUNDS;
    // Updates spread as rumours, which a node pushes to peers, and by anti-entropy, in which two
    // nodes compare their data. With rumours alone, they travel one way only.
    if !spec.anti_entropy {
        return periods(one_way_rounds, spec.period);
    }
    let has_fast_rumours =
        spec.rumours && periods(RUMOURS_PER_EXCHANGE, spec.period) <= spec.exchange_period;
    // Fast rumours do most of the spreading, so the exchanges need fewer rounds.
    let rounds = match spec.exchange {
        ExchangeDirection::PushPull if has_fast_rumours => BACKUP_EXCHANGES.max(doublings + 1),
        ExchangeDirection::PushPull => BACKUP_EXCHANGES + doublings,
        ExchangeDirection::Push | ExchangeDirection::Pull => one_way_rounds,
    };
    // One exchange compares only one range of at most `LINES_MAX` keys.
    let ranges = keys.div_ceil(LINES_MAX as u64).max(1);
    periods(rounds.saturating_mul(ranges), spec.exchange_period)
}

/// Returns how long a replica of the quorum store may wait for a write that it missed. A node
/// compares one range of keys with each peer in turn, and only then moves to the next range.
fn anti_entropy_time(spec: &QuorumSpec, nodes: u16, keys: u64) -> Span {
    // At worst, all other ranges of `DIGEST_MAX` keys come first, each with one round per peer. The
    // round after those delivers the write.
    let other_ranges = keys.div_ceil(DIGEST_MAX as u64).saturating_sub(1);
    let rounds = other_ranges.saturating_mul(u64::from(nodes - 1)).saturating_add(1);
    periods(rounds.max(BACKUP_EXCHANGES), *spec.anti_entropy.0.end())
}

/// Estimates how many keys the clients write.
fn stored_keys(scenario: &Scenario) -> u64 {
    let WorkloadSpec::Register(load) = &scenario.workload else { return 0 };
    let seconds = scenario.until.max(SHORTEST_RUN).0 / Span::secs(1).0;
    let requests = seconds.saturating_mul(u64::from(load.rate_per_second));
    let writes_percent = u64::from(100_u8.saturating_sub(load.reads_percent));
    load.keys.min(requests.saturating_mul(writes_percent) / 100)
}
