//! `faultlab glossary`, its data file, and the page generated from it.

use std::collections::BTreeSet;
use std::process::{Command, Output};

use faultlab_lab::parse::translate_ron_errors::same_name;
use faultlab_lab::scenario::builtin;
use faultlab_lessons::LESSONS;
use serde_json::Value;

/// The technical terms from the article on which faultlab's lessons are based.
const ARTICLE: &str = "fault, error, failure, latent fault, propagation chain, dependability, \
    fault prevention, fault removal, fault tolerance, formal verification, redundancy, error \
    detection, recovery, failure model, failure taxonomy, partial failure, slow node, \
    crash-stop, crash-recovery, omission failure, send omission, receive omission, channel \
    omission, timing failure, gray failure, Byzantine failure, correlated failure, network \
    partition, heartbeat, timeout, quorum, consensus, replica, OOM killer, Kubernetes, kubelet, \
    ZooKeeper, etcd, coordination service, congestion, retransmission, failure detection, \
    latency, SLA, synchronous, asynchronous, partially synchronous, false suspicion, leader \
    election, cascading failover, GC pause, health check, connection pool, stale data, cache, \
    application-level health check, synthetic transaction monitoring, anomaly detection, \
    readiness probe, Byzantine Generals Problem, silent data corruption, bit flip, blockchain \
    validator, multi-party computation, adversarial environment, BFT, PBFT, Tendermint, \
    HotStuff, Raft, Paxos, 3f+1, 2f+1, independence assumption, rack, availability zone, region, \
    staggered rollout, anti-affinity, failure domain, CAP theorem, consistency, availability, \
    state divergence, reconciliation, BGP, route flapping, gossip protocol, two-phase commit, \
    coordinator, blocking, stable storage, phi accrual detector, clock skew, configuration \
    fault, backbone, DNS, service mesh, retry storm, circuit breaker, cascade, epoch, fencing \
    token, idempotency, retry, split-brain, chaos engineering, bulkhead, observability, \
    self-healing, high availability";

fn glossary(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_faultlab"));
    command.arg("glossary").args(arguments).output().expect("the program runs")
}

fn printed(arguments: &[&str]) -> String {
    let output = glossary(arguments);
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).expect("the output is text")
}

fn terms() -> Vec<Value> {
    let all: Value = serde_json::from_str(&printed(&["--json"])).expect("the output is JSON");
    all["terms"].as_array().expect("a list of terms").clone()
}

fn names(term: &Value) -> impl Iterator<Item = &str> {
    let aliases = term["aliases"].as_array().expect("a list of aliases");
    aliases.iter().chain([&term["name"]]).filter_map(Value::as_str)
}

#[test]
fn every_term_has_a_short_definition_and_a_lesson_or_scenario_that_exists() {
    let terms = terms();
    assert!(terms.len() >= 80);
    for term in &terms {
        let definition = term["definition"].as_str().expect("a definition");
        assert!(definition.ends_with('.') && definition.matches(". ").count() <= 1, "{term}");
        let is_lesson = LESSONS.iter().any(|(name, _)| term["lesson"] == *name);
        let is_scenario = term["scenario"].as_str().and_then(builtin::find).is_some();
        assert!(is_lesson || is_scenario, "{term}");
    }
}

#[test]
fn each_name_has_one_meaning_and_the_terms_of_the_article_are_covered() {
    let terms = terms();
    let all: Vec<&str> = terms.iter().flat_map(names).collect();
    let mut seen = BTreeSet::new();
    for name in &all {
        let letters = name.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
        assert!(seen.insert(letters), "`{name}` is listed twice");
    }
    for term in ARTICLE.split(", ") {
        assert!(all.iter().any(|name| same_name(name, term)), "`{term}` is missing");
    }
}

#[test]
fn a_term_is_found_as_people_type_it() {
    for typed in [&["Gray", "failure"][..], &["grey-failure"], &["gray failures"]] {
        let text = printed(typed);
        assert!(text.starts_with("gray failure\n") && text.contains("faultlab learn all-green"));
    }
    assert!(printed(&[]).lines().all(|line| line.chars().count() <= 100));
}

#[test]
fn an_unknown_term_is_an_error_with_suggestions() {
    for (typed, help) in
        [("quorom", "`quorum`"), ("token", "`fencing token`"), ("zzz", "lists all terms")]
    {
        let output = glossary(&[typed]);
        assert_eq!((output.status.code(), output.stdout.len()), (Some(2), 0));
        assert!(String::from_utf8_lossy(&output.stderr).contains(help), "{output:?}");
    }
}

#[test]
fn the_page_in_docs_is_up_to_date() {
    let page = include_str!("../../../docs/glossary.md");
    assert!(
        page == printed(&["--markdown"]),
        "run `faultlab glossary --markdown > docs/glossary.md`"
    );
}
