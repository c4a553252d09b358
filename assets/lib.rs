//! The built-in scenarios, incidents, talks, themes and tables, as text. Other crates read them.
//!
//! The main lists are [`SCENARIOS`], [`INCIDENTS`] and [`TALKS`]. Start with
//! `scenarios/basics/steady.ron`.
//!
//! This folder is a crate so that its files are part of a package. Each item is a `static`, because
//! every crate that used a `const` would hold its own copy of the text.

mod scenarios;

pub use scenarios::{FORMER_SCENARIOS, SCENARIO_IDS, SCENARIOS};

macro_rules! moments {
    ($($name:literal,)*) => {
        &[$(($name, include_str!(concat!("moments/", $name, ".ron"))),)*]
    };
}

/// The name and text of each *moment*, a short script that shows one point of a paper.
pub static MOMENTS: &[(&str, &str)] = moments![
    "raft-figure-7",
    "raft-figure-8",
    "raft-figure-8e",
    "raft-applied-twice",
    "raft-split-vote",
    "raft-early-read",
    "paxos-adopts",
    "paxos-duel",
    "paxos-broken-promise",
    "paxos-forgotten-ballot",
    "multi-paxos-gap",
    "two-phase-commit-blocks",
    "three-phase-commit-splits",
    "primary-backup-fencing",
    "quorum-read-goes-back",
    "pbft-view-change",
    "pbft-one-reply",
    "tendermint-lock",
    "hotstuff-new-leader",
    "generals-lost-order",
    "gossip-anti-entropy",
    "swim-indirect-probe",
    "phi-late-heartbeats",
];

/// The name and the text of each built-in incident.
pub static INCIDENTS: [(&str, &str); 4] = [
    ("facebook-2021", include_str!("incidents/facebook-2021.ron")),
    ("github-2018", include_str!("incidents/github-2018.ron")),
    ("dynamodb-2015", include_str!("incidents/dynamodb-2015.ron")),
    ("crowdstrike-2024", include_str!("incidents/crowdstrike-2024.ron")),
];

/// The measurements of each incident and its what-ifs, for every simulated second.
pub static INCIDENT_SAMPLES: &str = include_str!("incidents/samples.snap");

/// The built-in talks, as (name, file contents) pairs.
pub static TALKS: &[(&str, &str)] = &[
    ("taxonomy", include_str!("talks/taxonomy.ron")),
    ("silence", include_str!("talks/silence.ron")),
    ("assumptions", include_str!("talks/assumptions.ron")),
    ("facebook-2021", include_str!("talks/facebook-2021.ron")),
    ("blocking", include_str!("talks/blocking.ron")),
];

/// The design briefs, in the order in which they are offered.
pub static BRIEFS: [&str; 9] = [
    include_str!("briefs/0-first-cluster.ron"),
    include_str!("briefs/1-zones.ron"),
    include_str!("briefs/2-restarts.ron"),
    include_str!("briefs/3-lossy-network.ron"),
    include_str!("briefs/4-gc-pauses.ron"),
    include_str!("briefs/5-sick-node.ron"),
    include_str!("briefs/6-consortium.ron"),
    include_str!("briefs/7-ticket-sale.ron"),
    include_str!("briefs/8-two-sites.ron"),
];

/// The built-in themes as (name, file contents). The first is the default.
pub static THEMES: [(&str, &str); 6] = [
    ("default", include_str!("themes/default.ron")),
    ("light", include_str!("themes/light.ron")),
    ("projector", include_str!("themes/projector.ron")),
    ("terminal", include_str!("themes/terminal.ron")),
    ("high-contrast", include_str!("themes/high-contrast.ron")),
    ("colour-blind-safe", include_str!("themes/colour-blind-safe.ron")),
];

/// The scenario of the on-call cases in a replicated store.
pub static ON_CALL_STORE: &str = include_str!("oncall/store.ron");
/// The scenario of the on-call cases in a service graph.
pub static ON_CALL_SERVICES: &str = include_str!("oncall/services.ron");

/// The terms of the glossary.
pub static GLOSSARY: &str = include_str!("glossary.ron");
/// The questions that review each lesson.
pub static REVIEW_QUESTIONS: &str = include_str!("review.ron");
/// The faults and defences that the lab suggests for each protocol.
pub static LAB_EXPERIMENTS: &str = include_str!("lab-experiments.ron");
/// The style sheet of printed handouts.
pub static HANDOUT_STYLE: &str = include_str!("handout.css");

/// The measured tolerance of each protocol, from `faultlab tolerance --store`.
pub static TOLERANCE_TABLE: &str = include_str!("tolerance.json");
/// The measured effect of each mechanism, from the same command.
pub static MECHANISM_EFFECTS: &str = include_str!("remedies.txt");

/// The commented service graph that `faultlab new` writes.
pub static SCENARIO_TEMPLATE: &str = include_str!("start/mesh.ron");
/// The commented file that `faultlab new lesson` writes.
pub static LESSON_TEMPLATE: &str = include_str!("start/lesson.ron");
/// The commented file that `faultlab new talk` writes.
pub static TALK_TEMPLATE: &str = include_str!("start/talk.ron");
/// The commented file that `faultlab new incident` writes.
pub static INCIDENT_TEMPLATE: &str = include_str!("start/incident.ron");
