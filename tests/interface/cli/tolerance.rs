//! Holds the stored tolerance table to the literature, and checks that it is current.

use std::fs;
use std::path::Path;

use faultlab_protocols::protocols::PROTOCOLS;
use serde_json::Value;

use super::commands::{ends, json, refused, unwrapped};
use super::output_width::fitting;

const CLASSES: &str =
    "crash-stop crash-recovery omission timing gray byzantine correlated partition overload";

/// What the literature leads us to expect, as (protocols, expectations, sources). The expectations
/// are model-labelled, and in the order of `CLASSES`:
///
/// - `masks`: the protocol stays safe and keeps serving.
/// - `lives`: it stays safe and makes progress, but requests may suffer.
/// - `safe`: it stays safe, and nothing is claimed about progress.
/// - `blocks`: it stays safe, and makes no progress or never detects the fault.
/// - `unsafe`: a safety property can be violated.
/// - `-`: the sources do not say.
const ONE_FAULT: &[(&str, &str, &str)] = &[
    (
        "raft multi-paxos paxos",
        "masks masks masks masks lives unsafe masks masks safe",
        "Lamport 2001; Ongaro and Ousterhout 2014: a connected majority suffices, safety does not \
         depend on timing, and nodes do not lie",
    ),
    (
        "primary-backup",
        "masks masks masks masks lives unsafe masks masks safe",
        "Budhiraja et al. 1993; Gray and Cheriton 1989; Burrows 2006: a backup takes over when the \
         lease expires, and the old primary is fenced",
    ),
    (
        "quorum-store",
        "masks masks masks masks lives unsafe masks masks safe",
        "Gifford 1979; Attiya, Bar-Noy and Dolev 1995: any majority suffices. Malkhi and Reiter \
         1998: masking a Byzantine replica takes larger quorums",
    ),
    (
        "pbft tendermint hotstuff",
        "masks masks masks masks masks masks masks masks safe",
        "Castro and Liskov 1999; Buchman et al. 2018; Yin et al. 2019: f of 3f + 1 replicas may \
         fail in any way, and safety does not depend on timing",
    ),
    (
        "generals",
        "blocks lives lives lives lives masks blocks lives unsafe",
        "Lamport, Shostak and Pease 1982: m of 3m + 1 generals may fail in any way, but messages \
         between the loyal ones must arrive within a known time. Only the commander gives orders",
    ),
    (
        "two-phase-commit",
        "blocks lives lives lives lives unsafe blocks blocks safe",
        "Skeen 1981; Bernstein, Hadzilacos and Goodman 1987: a participant that voted yes waits \
         for as long as the coordinator is unreachable",
    ),
    (
        "three-phase-commit",
        "lives lives unsafe unsafe lives unsafe lives unsafe unsafe",
        "Skeen 1981; Bernstein, Hadzilacos and Goodman 1987: the survivors decide, provided that a \
         timeout always means a crash",
    ),
    (
        "gossip",
        "masks masks masks masks lives unsafe masks lives safe",
        "Demers et al. 1987: updates eventually reach every connected site, and sites are honest",
    ),
    (
        "swim",
        "masks masks masks lives blocks lives masks lives -",
        "Das, Gupta and Motivala 2002: a member that is silent for the suspicion timeout is \
         declared dead, and accuracy is only probabilistic. Huang et al. 2017: pings miss a gray failure",
    ),
    (
        "phi-accrual",
        "masks masks lives lives blocks blocks masks lives -",
        "Hayashibara et al. 2004: suspicion grows with silence, whatever its cause. Huang et al. \
         2017: heartbeats miss a gray failure",
    ),
];

/// The same for one fault more than the bound.
const BEYOND_BOUND: &[(&str, &str, &str)] = &[
    (
        "raft multi-paxos paxos primary-backup quorum-store pbft tendermint hotstuff",
        "blocks lives blocks lives - unsafe blocks blocks -",
        "Dwork, Lynch and Stockmeyer 1988: without a quorum, progress stops until one returns, but \
         only Byzantine nodes can violate safety",
    ),
    (
        "generals",
        "unsafe unsafe unsafe unsafe - unsafe unsafe unsafe -",
        "Lamport, Shostak and Pease 1982: a missing message counts as an order to retreat, so more \
         than m silent generals outvote the commander",
    ),
];

/// The cells that differ from the expectation, as (protocol, class, verdict, reason).
const DIFFERENCES: &[(&str, &str, &str, &str)] = &[
    ("raft", "omission", "blocks", NO_FAILOVER),
    ("multi-paxos", "omission", "blocks", NO_FAILOVER),
    ("primary-backup", "omission", "blocks", NO_FAILOVER),
    ("raft", "timing", "degraded", "without PreVote, a delayed node keeps forcing elections"),
    ("quorum-store", "timing", "unsafe", "the papers' writers do not retry at another coordinator"),
    ("generals", "omission", "blocks", "a commander that receives no request gives no order"),
    ("gossip", "omission", "degraded", NOT_CONNECTED),
    ("swim", "omission", "degraded", NOT_CONNECTED),
    ("swim", "gray", "not_applicable", NO_CLAIM),
    ("phi-accrual", "gray", "not_applicable", NO_CLAIM),
    ("phi-accrual", "byzantine", "not_applicable", NO_CLAIM),
];
const NO_FAILOVER: &str = "a leader that receives nothing can still send, so it is never replaced";
const NOT_CONNECTED: &str = "a node that receives nothing is as good as partitioned";
const NO_CLAIM: &str = "the fault goes undetected, but a crash detector does not claim to see it";

fn stored() -> Vec<Value> {
    json(&["tolerance", "--json"])["cells"].as_array().expect("a list").clone()
}

fn cell<'a>(cells: &'a [Value], strength: &str, protocol: &str, class: &str) -> &'a Value {
    let is_wanted = |cell: &&Value| {
        cell["strength"] == strength && cell["protocol"] == protocol && cell["class"] == class
    };
    cells.iter().find(is_wanted).unwrap_or_else(|| panic!("no cell for {protocol}, {class}"))
}

fn agrees(expected: &str, verdict: &str) -> bool {
    match expected {
        "masks" => verdict == "tolerated",
        "lives" => ["tolerated", "degraded"].contains(&verdict),
        "safe" => ["tolerated", "degraded", "blocks"].contains(&verdict),
        "-" => true,
        _ => verdict == expected,
    }
}

#[test]
fn the_table_agrees_with_the_literature() {
    let cells = stored();
    let mut wrong = Vec::new();
    for (strength, table) in [("one_fault", ONE_FAULT), ("beyond_bound", BEYOND_BOUND)] {
        for (protocols, expectations, sources) in table {
            assert_eq!(expectations.split(' ').count(), 9, "{protocols}");
            for protocol in protocols.split(' ') {
                for (class, expected) in CLASSES.split(' ').zip(expectations.split(' ')) {
                    let verdict = cell(&cells, strength, protocol, class)["verdict"].as_str();
                    let verdict = verdict.expect("a word");
                    let listed = DIFFERENCES.iter().find(|it| (it.0, it.1) == (protocol, class));
                    let listed = listed.filter(|_| strength == "one_fault");
                    let place = format!("{protocol}, {class}, {strength}: {verdict}");
                    match listed {
                        Some((.., word, why)) if *word != verdict || agrees(expected, verdict) => {
                            wrong.push(format!("{place}, but listed as a difference ({why})"));
                        }
                        None if !agrees(expected, verdict) => {
                            wrong.push(format!("{place}, expected {expected} ({sources})"));
                        }
                        _ => {}
                    }
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_cell_has_runs_or_says_why_not() {
    let cells = stored();
    assert_eq!(cells.len(), 2 * 126);
    for entry in PROTOCOLS.iter().filter(|entry| entry.name != "mesh") {
        let is_expected = |row: &(&str, &str, &str)| row.0.split(' ').any(|it| it == entry.name);
        assert!(ONE_FAULT.iter().any(is_expected), "{} has no expectations", entry.name);
        for class in CLASSES.split(' ') {
            for strength in ["one_fault", "beyond_bound"] {
                let cell = cell(&cells, strength, entry.name, class);
                match cell["verdict"].as_str().expect("a word") {
                    "not_applicable" | "no_bound" => assert!(cell["note"].is_string(), "{cell}"),
                    word => assert!(cell["runs"][word].is_u64() && cell["worst"].is_object()),
                }
            }
        }
    }
}

#[test]
fn a_coordinator_crash_blocks_2pc_and_only_fails_new_transactions_in_3pc() {
    let cells = stored();
    let measured = |protocol| {
        cell(&cells, "one_fault", protocol, "crash-stop")["worst"]["measured"].to_string()
    };
    assert!(measured("two-phase-commit").contains("still in doubt"));
    let text = measured("three-phase-commit");
    assert!(text.contains("no new transaction committed") && !text.contains("in doubt"), "{text}");
    let is_read_only = |name| cell(&cells, "one_fault", name, "crash-stop")["read_only"] == true;
    assert!(is_read_only("three-phase-commit") && !is_read_only("two-phase-commit"));
}

#[test]
fn the_mild_omissions_stay_within_the_slo_of_raft() {
    let cells = stored();
    let raft = cell(&cells, "one_fault", "raft", "omission");
    assert_eq!(raft["runs"], serde_json::json!({"tolerated": 6, "blocks": 3}));
    assert!(raft["worst"]["injected"].to_string().contains("incoming"), "{raft}");
}

#[test]
#[ignore = "slow"]
fn the_commands_print_the_stored_table() {
    let text = fitting(&["tolerance", "--protocol", "2pc", "--verbose"]);
    assert!(text.contains("two-phase-commit against crash-stop: blocks"), "{text}");
    assert!(text.contains("the coordinator crashes") && !text.contains("raft"), "{text}");
    fitting(&["tolerance", "--verbose"]);
    assert!(fitting(&["tolerance", "--protocol", "mesh"]).contains("faultlab audit"));
    let text = unwrapped(&ends(&["protocols", "2pc"], 0));
    assert!(text.contains("blocks crash-stop, correlated, partition unsafe Byzantine"), "{text}");
    assert!(refused(&["tolerance", "--seeds", "3"]).contains("--seeds"));
    let elsewhere = env!("CARGO_TARGET_TMPDIR");
    assert!(refused(&["tolerance", "--store", elsewhere]).contains("not a checkout"));
}

#[test]
#[ignore = "slow"]
fn the_stored_tables_are_current() {
    let checkout = Path::new(env!("CARGO_MANIFEST_DIR"));
    let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join("tolerance");
    for folder in ["assets", "docs"] {
        fs::create_dir_all(copy.join(folder)).expect("a temporary folder");
    }
    let files = ["assets/tolerance.json", "docs/tolerance.md", "assets/remedies.txt"];
    let read = |folder: &Path, name| fs::read_to_string(folder.join(name)).expect("it is text");
    for name in files {
        // Spoil the copy, so that the test fails if the command does not rewrite it.
        let spoiled =
            read(checkout, name).replace("| Raft | tolerated", "|").replace("\"verdict\"", "");
        let spoiled = spoiled.replace(" 0 ", " ");
        fs::write(copy.join(name), spoiled).expect("the folder can be written to");
    }
    ends(&["tolerance", "--store", copy.to_str().expect("a plain name")], 0);
    for name in files {
        let (old, new) = (read(checkout, name), read(&copy, name));
        let changed = old.lines().zip(new.lines()).find(|(old, new)| old != new);
        assert!(
            old == new,
            "run `cargo run --release -- tolerance --store .`; {name}: {changed:#?}"
        );
    }
}

#[test]
fn a_cell_that_rests_on_rare_runs_is_marked() {
    let scratch = crate::scratch::Scratch::new();
    let listing = scratch.run(&["tolerance", "--json"]).out;
    let listing: Value = serde_json::from_str(&listing).expect("it is JSON");
    let mut rare = 0;
    for cell in listing["cells"].as_array().expect("it has cells") {
        let runs = cell["runs"].as_object().expect("it has runs");
        let total: u64 = runs.values().filter_map(Value::as_u64).sum();
        let own = runs.get(cell["verdict"].as_str().expect("a word")).and_then(Value::as_u64);
        let is_rare = own.is_some_and(|own| own * 20 < total);
        assert_eq!(cell["rare"], is_rare, "{cell}");
        rare += usize::from(is_rare);
    }
    let table = scratch.run(&["tolerance"]).out;
    let marked = table.split_whitespace().filter(|word| word.len() > 1 && word.ends_with('*'));
    assert!(rare > 0 && marked.count() == rare, "{table}");
}
