//! Checks the form of a short explanation, and that it uses no other protocol's terms.

use faultlab_analysis::causes::testing::{Trace, Verdicts};
use faultlab_analysis::causes::{Brief, Chain};

/// Terms, each with the protocols that have it.
const TERMS: [(&str, &[&str]); 14] = [
    ("term", &["raft"]),
    ("checkquorum", &["raft"]),
    ("ballot", &["paxos", "multi-paxos"]),
    ("promise", &["paxos", "multi-paxos"]),
    ("duelling", &["paxos", "multi-paxos"]),
    ("proposer", &["paxos", "multi-paxos", "tendermint", "hotstuff"]),
    ("view", &["pbft", "hotstuff"]),
    ("primary", &["pbft", "primary-backup", "mesh"]),
    ("lease", &["primary-backup", "mesh"]),
    ("transaction", &["two-phase-commit", "three-phase-commit"]),
    ("sloppy", &["quorum-store"]),
    ("phi", &["phi-accrual"]),
    ("rumour", &["gossip"]),
    ("retreat", &["generals"]),
];

fn words(text: &str) -> impl Iterator<Item = String> {
    text.split(|c: char| !c.is_alphanumeric()).map(str::to_lowercase)
}

pub(super) fn check(verdicts: &mut Verdicts, trace: &Trace, chain: &Chain, brief: &Brief) {
    let short = brief.lines.iter().map(|it| it.text.as_str()).collect::<Vec<_>>().join(" ");
    let example = || format!("{} {short}", brief.question);
    verdicts.judge("at most six sentences", short.split(". ").count() <= 6, example);
    // A number before one of these words is a count, unless it is a rate. A time has three
    // decimals.
    let counted = ["times", "messages", "attempts", "calls", "writes", "retries", "waiting"];
    let all: Vec<String> = words(&short).collect();
    let has_count = all.windows(3).any(|it| {
        it[0].parse::<u64>().is_ok()
            && counted.contains(&&*it[1])
            && !["as", "too", "a"].contains(&&*it[2])
    });
    let is_time = |word: &str| {
        word.split_once('.')
            .is_some_and(|it| it.1.len() > 3 && it.1.as_bytes()[..3].iter().all(u8::is_ascii_digit))
    };
    let is_plain = !has_count
        && !short.contains('#')
        && !short.contains("until")
        && !short.split(' ').any(is_time);
    verdicts.judge("no count, time or request id", is_plain, example);
    let deciding = brief.lines.iter().filter(|it| it.is_deciding).count();
    let has_gap = short.contains("cannot tell");
    verdicts.judge(
        "at most one deciding step, and none with a gap",
        deciding <= usize::from(!has_gap),
        example,
    );
    verdicts.judge("stages are in order", brief.lines.is_sorted_by_key(|it| it.stage), example);
    let full = chain
        .steps()
        .iter()
        .map(faultlab_analysis::causes::Step::line)
        .collect::<Vec<_>>()
        .join(" ");
    let (text, protocol) = (format!("{short} {full}"), trace.scenario.protocol.entry().name);
    for (term, owners) in TERMS {
        let is_used = words(&text).any(|word| word == term || word.strip_suffix('s') == Some(term));
        verdicts.judge("only its own terms", !is_used || owners.contains(&protocol), || {
            format!("{term} in {protocol}: {text}")
        });
    }
}
