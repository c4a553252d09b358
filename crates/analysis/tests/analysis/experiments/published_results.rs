//! Compares the results of experiments with published figures and formulas.
//!
//! The tests use a fixed seed and fewer trials than the command's default, so the results are
//! deterministic. The tolerances allow for changes that only alter the random sequence.

use faultlab_analysis::experiments::{EXPERIMENTS, Outcome, Row, find};
use faultlab_support::share;

fn run(name: &str, trials: u64, seed: u64, settings: &[&str]) -> Outcome {
    let settings: Vec<String> = settings.iter().map(|text| (*text).to_owned()).collect();
    let experiment = find(name).expect("it is in the catalogue");
    experiment.run(&settings, Some(trials), seed, 2).expect("good settings")
}

fn number(row: &Row, column: &str) -> f64 {
    row.number(column).unwrap_or_else(|| panic!("no number in `{column}` of {row:?}"))
}

#[track_caller]
fn assert_within(share: f64, found: f64, expected: f64, what: &str) {
    let off = (found / expected - 1.0).abs();
    assert!(off <= share, "{what}: {found} is {:.1}% off {expected}", off * 100.0);
}

/// Compares with figure 16 of the Raft paper: medians and means are within 15%, the 99th percentile
/// is within 40%, and no election takes less than half the shortest timeout.
#[test]
#[ignore = "slow"]
fn election_times_match_published_results() {
    let ranges = "timeout_ms=150..155;150..175;150..200;150..300;12..24";
    let outcome = run("raft-election", 1_000, 1, &[ranges]);
    let published = outcome.published.expect("the figure has all five");
    assert_eq!((outcome.rows.len(), published.rows.len()), (5, 5));
    assert!(published.source.contains("figure 16"));
    for (row, line) in outcome.rows.iter().zip(&published.rows) {
        let range = row.get("timeout_ms").expect("it says which").to_string();
        assert_eq!(line.get("timeout_ms"), row.get("timeout_ms"));
        for (column, share) in [("median_ms", 0.15), ("mean_ms", 0.15), ("p99_ms", 0.4)] {
            let what = format!("{column} of {range}");
            assert_within(share, number(row, column), number(line, column), &what);
        }
        let shortest: f64 = range.split("..").next().expect("a range").parse().expect("a number");
        assert!(number(row, "min_ms") >= shortest / 2.0, "{range}");
        assert!(number(row, "undecided") < 0.5, "{range}");
    }
}

/// A narrower timeout range causes more split votes. Without randomisation, votes split
/// indefinitely.
#[test]
#[ignore = "slow"]
fn the_narrower_the_timeouts_the_longer_the_election() {
    let ranges = "timeout_ms=150..151;150..155;150..175;150..200";
    let rows = run("raft-election", 300, 2, &[ranges]).rows;
    let tails: Vec<f64> = rows.iter().map(|row| number(row, "p99_ms")).collect();
    assert!(tails.is_sorted_by(|a, b| a > b), "{tails:?}");
    assert!(number(&rows[0], "median_ms") >= 2.5 * number(&rows[1], "median_ms"), "{rows:?}");
    let equal = run("raft-election", 100, 2, &["timeout_ms=150..150", "cap_s=10"]);
    assert!(number(&equal.rows[0], "undecided") >= 95.0, "{:?}", equal.rows[0]);
    assert_eq!(equal.rows[0].number("median_ms"), None);
}

/// Nine servers elect a leader about as fast as five (Raft paper, §9.3). If latency is as long as
/// the timeouts, no leader is elected for a long time.
#[test]
#[ignore = "slow"]
fn elections_follow_their_parameters() {
    let median = |settings: &[&str]| {
        let outcome = run("raft-election", 300, 3, settings);
        assert_eq!(outcome.published, None, "the figure is of its own set-up alone");
        outcome.rows[0].number("median_ms")
    };
    let nine = median(&["servers=9", "electable=4"]).expect("it elects");
    assert_within(0.2, nine, 171.0, "nine servers");
    let slow = median(&["latency_ms=10"]).expect("it elects");
    assert!(slow > nine + 20.0, "{slow}");
    assert_eq!(median(&["latency_ms=140", "cap_s=5"]), None);
    let usual = median(&["jitter=0.31"]).expect("it elects");
    let all = median(&["electable=4"]).expect("it elects");
    assert!(all + 10.0 < usual, "whoever stands first can win: {all} {usual}");
    let apart = median(&["heartbeat=10"]).expect("it elects");
    assert!(apart > usual + 10.0, "a crash soon after a heartbeat is noticed later: {apart}");
}

/// The split vote formula in Ongaro's dissertation (§9.2) is exact for this setup, so results are
/// within 3.5 standard errors at every cluster size.
#[test]
#[ignore = "slow"]
fn split_vote_rate_matches_the_formula() {
    for (servers, failed, latency) in [
        (1, 0, "0.5"),
        (2, 0, "0.3"),
        (3, 0, "0.01"),
        (3, 0, "0.5"),
        (3, 1, "0.2"),
        (4, 0, "0.4"),
        (5, 0, "0.1"),
        (5, 1, "0.1"),
        (5, 1, "0.2"),
        (5, 2, "0.1"),
        (5, 2, "0.2"),
        (5, 3, "0.1"),
        (6, 1, "0.7"),
        (7, 2, "0.3"),
        (9, 0, "0.9"),
        (9, 4, "0.15"),
    ] {
        let settings = [
            format!("servers={servers}"),
            format!("failed={failed}"),
            format!("latency={latency}"),
        ];
        let settings: Vec<&str> = settings.iter().map(String::as_str).collect();
        let row = &run("split-vote", 10_000, 5, &settings).rows[0];
        let (found, formula) = (number(row, "p_split"), number(row, "p_split_formula"));
        let error = libm::sqrt(formula * (1.0 - formula) / 10_000.0);
        assert!((found - formula).abs() <= 3.5 * error + 1e-9, "{settings:?}: {found} {formula}");
        let (first, expected) =
            (number(row, "first_timeout"), number(row, "expected_first_timeout"));
        assert!((first - expected).abs() < 0.02, "{settings:?}: {first} {expected}");
    }
}

/// Compares with the split vote rates in Ongaro's dissertation: about 16% if one of five servers
/// has failed, and 40% if two have. Latency varies from 0.1 to 0.2 of the timeout range, a case for
/// which there is no formula.
#[test]
#[ignore = "slow"]
fn split_vote_rate_matches_published_results() {
    for (failed, expected) in [("failed=1", 0.16), ("failed=2", 0.40)] {
        let outcome = run("split-vote", 10_000, 5, &["latency=0.1..0.2", failed]);
        let row = &outcome.rows[0];
        assert_eq!(row.number("p_split_formula"), None);
        assert!((number(row, "p_split") - expected).abs() < 0.03, "{row:?}");
        let published = outcome.published.expect("the text states it");
        assert_eq!(published.rows[0].number("p_split"), Some(expected));
    }
}

/// PBFT with n replicas needs 2n(n − 1) messages plus the request and n replies, in five message
/// delays (Castro and Liskov 1999, §4.2). Without faults or a due checkpoint, nothing else is sent.
#[test]
fn pbft_message_complexity() {
    for n in [1_u16, 4, 5, 6, 7, 10, 13] {
        let nodes = format!("nodes={n}");
        let rows = run("messages", 3, 1, &["protocol=pbft", &nodes]).rows;
        assert_eq!(rows.len(), 1, "luck changes nothing: {rows:?}");
        let n = f64::from(n);
        let found = ["messages", "calls", "answers"].map(|column| number(&rows[0], column));
        assert_eq!(found, [2.0 * n * (n - 1.0), 1.0, n]);
        let delays = if n > 1.0 { 5.0 } else { 2.0 };
        assert_eq!(number(&rows[0], "delays"), delays);
    }
}

/// Checks the message counts in Lamport 2001. Phases 1 and 2 each take 2(n − 1) messages and two
/// message delays, and n − 1 more messages announce the chosen value. Multi-Paxos skips phase 1.
/// The client's request and the response add one delay each.
#[test]
fn paxos_message_complexity() {
    for n in [2, 3, 4, 5, 7] {
        let nodes = format!("nodes={n}");
        for (protocol, each, delays) in [("paxos", 5, 6), ("multi-paxos", 3, 4)] {
            let outcome = run("messages", 5, 1, &[&format!("protocol={protocol}"), &nodes]);
            let [row] = outcome.rows.as_slice() else {
                panic!("luck changes nothing: {outcome:?}")
            };
            assert_eq!(row.number("messages"), Some(f64::from(each * (n - 1))), "{row:?}");
            assert_eq!(row.number("delays"), Some(f64::from(delays)), "{row:?}");
        }
    }
}

/// Fischer, Lynch and Paterson 1985: an adversarial scheduler that inspects messages can prevent
/// Paxos and Raft from deciding indefinitely, although it delivers every message. A random
/// scheduler does not. Neither violates agreement.
#[test]
fn adversarial_scheduler_prevents_a_decision() {
    for protocol in ["protocol=paxos", "protocol=raft"] {
        for (nodes, steps) in [("nodes=3", 10_000), ("nodes=3", 777), ("nodes=5", 3_000)] {
            let outcome = run("flp", 100, 1, &[protocol, nodes, &format!("steps={steps}")]);
            let [hostile, random] = outcome.rows.as_slice() else { panic!("two schedules") };
            assert_eq!(number(hostile, "decided"), 0.0, "{hostile:?}");
            assert!(number(hostile, "longest_wait") < 100.0, "it is fair: {hostile:?}");
            assert_eq!(number(random, "decided"), number(random, "runs"), "{random:?}");
            assert!(number(random, "median_step") < 500.0, "{random:?}");
            for row in [hostile, random] {
                assert_eq!(number(row, "disagreements"), 0.0, "{row:?}");
            }
        }
    }
}

/// If messages are delivered in random order, Paxos and Raft must reach a decision even with 25
/// nodes, where each round needs many more deliveries.
#[test]
#[ignore = "slow"]
fn random_scheduler_decides_in_large_clusters() {
    for protocol in ["protocol=paxos", "protocol=raft"] {
        let rows = run("flp", 20, 1, &[protocol, "nodes=25", "steps=20000"]).rows;
        assert_eq!(number(&rows[1], "decided"), 20.0, "{:?}", rows[1]);
    }
}

/// For every experiment, one seed gives the same output on one thread and on three, and another
/// seed gives different output.
#[test]
#[ignore = "slow"]
fn an_outcome_is_the_same_on_any_number_of_threads() {
    for experiment in share(EXPERIMENTS) {
        let json = |seed, threads| {
            let outcome = experiment.run(&[], Some(20), seed, threads).expect("defaults are good");
            serde_json::to_string(&outcome).expect("plain data")
        };
        assert_eq!(json(7, 1), json(7, 3), "{}", experiment.name);
        assert_ne!(json(7, 1), json(8, 1), "{}", experiment.name);
    }
}

/// If an experiment is given incompatible parameters, the error must name them and say what was
/// expected.
#[test]
fn incompatible_parameters_are_reported() {
    for (name, settings, expected) in [
        ("split-vote", "servers=3 failed=3", "expected less than the 3 servers"),
        ("raft-election", "servers=3 electable=3", "expected at most the 2 that survive"),
        ("raft-election", "heartbeat=150", "expected less than the shortest timeout, 150ms"),
        ("raft-election", "timeout_ms=150..300;1..2 heartbeat=75", "shortest timeout, 1ms"),
    ] {
        let settings: Vec<String> = settings.split(' ').map(str::to_owned).collect();
        let experiment = find(name).expect("it is in the catalogue");
        let error = experiment.run(&settings, Some(1), 1, 1).expect_err(name);
        assert!(error.contains(expected), "{error}");
    }
    assert!(find("raft").expect_err("no such").contains("raft-election, split-vote"));
}

/// With n participants besides the coordinator, two-phase commit takes 3n or 4n messages and
/// three-phase commit 5n or 6n (Bernstein, Hadzilacos and Goodman 1987, chapter 7).
#[test]
fn atomic_commit_message_complexity() {
    for n in [1, 3, 7] {
        for (name, without, with, delays) in
            [("two-phase-commit", 3, 4, 4), ("three-phase-commit", 5, 6, 6)]
        {
            let settings = [format!("protocol={name}"), format!("nodes={n}")];
            let settings: Vec<&str> = settings.iter().map(String::as_str).collect();
            let rows = run("messages", 1, 1, &settings).rows;
            let counts: Vec<f64> = rows.iter().map(|row| number(row, "messages")).collect();
            assert_eq!(counts, [f64::from(without * n), f64::from(with * n)], "{name} of {n}");
            // A message delay is one network hop. The expected count, `delays`, includes one hop
            // for the client's request and one for the response.
            let all = rows.iter().all(|row| number(row, "delays") - f64::from(delays) == 0.0);
            assert!(all, "{name}: {rows:?}");
        }
    }
}

/// Measures how long the participants in an atomic commit hold their locks. In two-phase commit, a
/// coordinator crash can block them until the coordinator restarts. With cooperative termination,
/// they block only if all of them are in doubt. In three-phase commit, they never block.
#[test]
#[ignore = "slow"]
fn locks_are_held_until_coordinator_recovery_or_termination() {
    let rows = run("commit-blocking", 60, 3, &["loss=0.1"]).rows;
    let [alone, cooperative, three] = &rows[..] else { panic!("{rows:?}") };
    for row in &rows {
        // A participant holds its lock for at least one round trip, which takes 2 × 5 ms or more.
        assert!(number(row, "hold_min_ms") >= 10.0, "{row:?}");
        assert!(number(row, "struck") > 50.0, "{row:?}");
    }
    assert!(number(alone, "blocked") > number(alone, "helpless"), "{alone:?}");
    assert!(number(cooperative, "helpless") > 0.0, "{cooperative:?}");
    assert_eq!(number(cooperative, "blocked"), number(cooperative, "helpless"), "{cooperative:?}");
    assert_eq!(number(three, "blocked"), 0.0, "{three:?}");
    // After the coordinator restarts, blocked participants learn the decision the next time they
    // ask for it. They must therefore release their locks quickly.
    assert!(number(alone, "freed_median_ms") <= 250.0, "{alone:?}");
}

/// The service drains a burst of 350 requests, but a burst of 400 causes a permanent retry storm.
/// Without retries, it could handle either burst in twenty seconds. With cancellation or backoff,
/// it recovers from larger bursts too.
#[test]
#[ignore = "slow"]
fn burst_at_the_threshold_causes_a_permanent_retry_storm() {
    let outcome = run("retry-storm", 4, 1, &["burst=350;400"]);
    let column = |row: usize, name: &str| outcome.rows[row].number(name).expect("a number");
    assert_eq!((column(0, "recovered"), column(0, "all_out")), (4.0, 0.0), "350");
    assert_eq!((column(1, "recovered"), column(1, "all_out")), (0.0, 4.0), "400");
    assert_eq!(column(1, "surely_sticks_from"), 400.0);
    for policy in ["policy=cancel", "policy=backoff"] {
        let cured = run("retry-storm", 2, 1, &["burst=400;600;800", policy]);
        for row in &cured.rows {
            assert_eq!(row.number("recovered"), Some(2.0), "{policy}: {row:?}");
        }
    }
}

/// If a tenth of all failures have a common cause, five servers are hardly better than three.
#[test]
#[ignore = "slow"]
fn common_cause_failures_limit_the_benefit_of_replication() {
    let outcome = run("common-cause", 20_000, 1, &["beta=0;0.1"]);
    for row in &outcome.rows {
        let column = |name: &str| row.number(name).expect("a number");
        let (measured, formula) = (column("unavailability_ppm"), column("formula_ppm"));
        // Allow for sampling noise: the measured unavailability may differ from the formula by
        // three standard errors. Both values are in parts per million, and there are 20,000 trials.
        let stderr = (formula * 1e6 / 20_000.0).sqrt();
        assert!((measured - formula).abs() <= 3.0 * stderr + 1.0, "{row:?}");
    }
    assert_eq!(outcome.published.expect("the arithmetic was worked out").rows.len(), 4);
}

/// The oral messages algorithm OM(m) takes (n−1) + (n−1)(n−2) + … messages per order (Lamport,
/// Shostak and Pease 1982). The signed variant takes no more.
#[test]
fn generals_message_complexity() {
    for (nodes, messages) in [(4, 9.0), (7, 156.0), (10, 3_609.0)] {
        let setting = format!("nodes={nodes}");
        let rows = run("messages", 1, 1, &["protocol=generals", &setting]).rows;
        assert_eq!(rows.len(), 2, "{rows:?}");
        assert!((number(&rows[0], "messages") - messages).abs() < 0.5, "{nodes}: {:?}", rows[0]);
        assert!(number(&rows[1], "messages") <= messages, "{nodes}: {:?}", rows[1]);
    }
}

/// A quorum write takes one round trip to the other replicas, or two if it first queries their
/// versions. With the client's request and response, that makes four or six message delays.
#[test]
fn a_write_to_a_quorum_store_takes_a_round_trip_or_two() {
    let rows = run("messages", 1, 1, &["protocol=quorum-store", "nodes=5"]).rows;
    let found: Vec<_> =
        rows.iter().map(|row| (number(row, "messages"), number(row, "delays"))).collect();
    assert_eq!(found, [(8.0, 4.0), (16.0, 6.0)]);
}

/// Matches the trend in Hayashibara et al. (2004): a higher Φ threshold gives fewer false
/// suspicions and slower detection.
#[test]
#[ignore = "slow"]
fn phi_threshold_trades_false_suspicions_for_detection_time() {
    let outcome = run("phi", 10, 3, &["threshold=0.5;1;2;3;5;8;12", "watch_s=30"]);
    for form in outcome.rows.chunks(7) {
        let column = |name| form.iter().map(|row| number(row, name)).collect::<Vec<f64>>();
        let mistakes = column("mistakes");
        assert!(mistakes.is_sorted_by(|a, b| a >= b), "{form:?}");
        assert!(column("detection_median_ms").is_sorted(), "{form:?}");
        assert!(mistakes[0] >= 4.0 * mistakes[3].max(1.0), "{mistakes:?}");
        assert!(column("undetected").iter().all(|number| *number < 0.5), "{form:?}");
    }
    let forms: Vec<_> = outcome.rows.chunks(7).filter_map(|form| form[0].get("form")).collect();
    assert_eq!(forms.len(), 4, "the fixed timeout stands beside them: {forms:?}");
}

/// If both sides of a partition accept writes, the number of divergent writes equals the write rate
/// times the partition's duration. If only one side does, there are none.
#[test]
#[ignore = "slow"]
fn divergence_is_rate_times_duration_or_nothing() {
    let rows = run("divergence", 10, 5, &["cut_s=1;4"]).rows;
    for row in &rows[..2] {
        let expected = number(row, "rate_times_duration");
        assert_within(0.2, number(row, "diverged"), expected, "available");
    }
    let many = run("divergence", 10, 5, &["cut_s=1", "writes_per_s=500"]).rows;
    for row in rows[2..].iter().chain(&many[1..]) {
        // In these runs only the majority side of the partition accepts writes, so none diverge.
        assert!(number(row, "majority_only") > 0.0, "{row:?}");
        assert_eq!(number(row, "diverged"), 0.0, "{row:?}");
    }
}

/// Tendermint sends one proposal to n − 1 nodes and two votes from each of n nodes to n − 1 others,
/// and decides in five message delays.
#[test]
fn tendermint_message_complexity() {
    for n in [4, 5, 6, 7, 10, 13] {
        let nodes = format!("nodes={n}");
        let rows = run("messages", 3, 1, &["protocol=tendermint", &nodes]).rows;
        assert_eq!(rows.len(), 1, "luck changes nothing: {rows:?}");
        let found = ["messages", "calls", "answers", "delays"].map(|c| number(&rows[0], c));
        let n = f64::from(n);
        assert_eq!(found, [(n - 1.0) + 2.0 * n * (n - 1.0), n, n, 5.0], "{rows:?}");
    }
}

/// `HotStuff` sends 8(n − 1) messages in nine message delays: prepare, pre-commit, commit and
/// decide, a vote for each of the first three, and a new-view message from each replica to the next
/// leader.
#[test]
fn hotstuff_message_complexity() {
    for n in [4, 5, 6, 7, 10, 13] {
        let nodes = format!("nodes={n}");
        let rows = run("messages", 3, 1, &["protocol=hotstuff", &nodes]).rows;
        assert_eq!(rows.len(), 1, "luck changes nothing: {rows:?}");
        let found = ["messages", "calls", "answers", "delays"].map(|c| number(&rows[0], c));
        let n = f64::from(n);
        assert_eq!(found, [8.0 * (n - 1.0), n, n, 9.0], "{rows:?}");
    }
}

/// Checks how the number of authenticators (signatures or certificates) received grows with the
/// cluster size n under a correct leader. It is quadratic for Tendermint and linear for `HotStuff`
/// (Yin et al. 2019, table 1). A certificate counts as one, and a node's messages to itself are
/// included.
#[test]
#[ignore = "slow"]
fn authenticator_complexity_matches_published_results() {
    for (protocol, expected) in [("protocol=tendermint", 2.0), ("protocol=hotstuff", 1.0)] {
        let points = [4, 7, 13, 25, 49].map(|n: u32| {
            let rows = run("messages", 1, 1, &[protocol, &format!("nodes={n}")]).rows;
            let sent = number(&rows[0], "messages");
            // The simulator does not count messages that a node sends to itself, but the paper
            // does. Scale each broadcast or round of votes from n − 1 messages to n.
            let received = sent * f64::from(n) / f64::from(n - 1);
            (libm::log(f64::from(n)), libm::log(received))
        });
        let slope = slope(&points);
        assert!((slope - expected).abs() <= 0.1, "{protocol}: {slope}");
    }
}

/// Returns the slope of the least-squares line.
fn slope(points: &[(f64, f64)]) -> f64 {
    let count = points.len() as f64;
    let mean_x = points.iter().map(|(x, _)| x).sum::<f64>() / count;
    let mean_y = points.iter().map(|(_, y)| y).sum::<f64>() / count;
    let both = points.iter().map(|(x, y)| (x - mean_x) * (y - mean_y)).sum::<f64>();
    both / points.iter().map(|(x, _)| (x - mean_x) * (x - mean_x)).sum::<f64>()
}
