//! The failure-model hierarchy: which failure class can simulate which, with each claim tested by
//! simulation.
//!
//! The textbook chain (crash, omission, timing, Byzantine) is not really linear: node behaviour and
//! timing assumptions are separate axes, and amnesia lies outside the chain. Every claim is
//! therefore backed by runs:
//!
//! - *A can simulate B*: with the same seed, everything that the other nodes observe and do is
//!   identical, record for record.
//! - *A cannot simulate B*: B readily violates a property that many random schedules of A faults
//!   never violate.
//! - *A can violate the same property as B*: a weaker claim, which says nothing about how.
//!
//! `ARROWS` lists the claims, and `Arrow::prove` tests one. A claim names class A in its field
//! `simulator_class` and class B in `of`: the simulation *of* B *by* A.

use std::borrow::Cow;
use std::ops::ControlFlow;

use faultlab_lab::scenario::builtin;
use faultlab_lab::{Report, Scenario, Trial, read_scenario};
use faultlab_protocols::faults::random_schedule::FaultMix;
use faultlab_protocols::oracles::{State, display_names};
use faultlab_sim::{Address, EventKind, Instant, Record, Span, TraceLevel};
use faultlab_support::english;
use serde::Serialize;

use super::Trials;
use super::harness::scenarios::random_faults;
use super::matrix::token;

/// A failure class in the hierarchy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Model {
    /// A node halts permanently.
    Crash,
    /// Messages are lost.
    Omission,
    /// Links between groups of nodes drop all messages.
    Partition,
    /// Messages are delayed or a node is paused.
    Timing,
    /// A node restarts without its persistent state, such as its vote.
    Amnesia,
    /// A node behaves arbitrarily.
    Byzantine,
}

impl Model {
    /// Returns the failure class's display name, such as `crash-stop` or `Byzantine`.
    pub const fn title(self) -> &'static str {
        match self {
            Model::Crash => "crash-stop",
            Model::Amnesia => "crash-recovery with amnesia",
            Model::Byzantine => "Byzantine",
            _ => self.id(),
        }
    }

    /// Returns the failure class's lowercase identifier, such as `byzantine`.
    pub(crate) const fn id(self) -> &'static str {
        match self {
            Model::Crash => "crash",
            Model::Omission => "omission",
            Model::Partition => "partition",
            Model::Timing => "timing",
            Model::Amnesia => "amnesia",
            Model::Byzantine => "byzantine",
        }
    }
}

/// A relation between two failure classes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Claim {
    /// The first failure class can simulate the second: only the faulty node can tell them apart.
    Imitates,
    /// The first failure class can violate the same property as the second.
    Harms,
    /// The first failure class cannot simulate the second, because the second violates a property
    /// that the first never violates.
    CannotImitate,
}

impl Claim {
    /// Returns the phrase printed between the names of the two classes.
    pub const fn phrase(self) -> &'static str {
        match self {
            Claim::Imitates => "can simulate",
            Claim::Harms => "can violate the same property as",
            Claim::CannotImitate => "cannot simulate",
        }
    }
}

/// An edge of the hierarchy: a claim that one class can or cannot simulate another.
#[derive(Debug)]
pub struct Arrow {
    /// The first failure class of the claim: omission in "omission can simulate crash".
    pub simulator_class: Model,
    /// The second failure class of the claim: crash in "omission can simulate crash".
    pub of: Model,
    /// A one-sentence explanation of the claim.
    pub explanation: &'static str,
    /// Literature reference for the claim.
    pub source: &'static str,
    proof: Proof,
}

/// How a claim is tested.
#[derive(Debug)]
enum Proof {
    /// Shows that one failure class can simulate another, by injecting each with the same seeds.
    /// The runs must look identical to everyone except the faulty node.
    Indistinguishable {
        /// In a test of "A can simulate B", the faults of class B, in scenario file syntax.
        simulated_faults: &'static str,
        /// In a test of "A can simulate B", the faults of class A, in scenario file syntax.
        simulating_faults: &'static str,
        /// Whether the test scenario includes clients. Must be `false` if only one of the two
        /// compared faults affects client traffic, because a client could then tell them apart.
        has_clients: bool,
    },
    /// Shows that failure class A cannot simulate class B: a scenario with a B fault violates a
    /// property that random A faults never violate.
    Separation {
        /// In a test of "A cannot simulate B", the name of a built-in scenario with a B fault.
        scenario: &'static str,
        /// The property that `scenario` violates.
        property: &'static str,
        /// In a test of "A cannot simulate B", the name of class A. Random faults of this class
        /// must never violate `property`.
        random_class: &'static str,
    },
    /// Shows that class A can violate the same property as class B, with one scenario for each.
    SameViolation {
        /// Name of a built-in scenario in which a fault of class B (`of`) violates `property`.
        of_scenario: &'static str,
        /// Name of a built-in scenario in which a fault of class A (`simulator_class`) violates
        /// `property`.
        by_scenario: &'static str,
        /// The property that both scenarios violate.
        property: &'static str,
    },
}

/// The outcome of the runs that test a claim.
struct Evidence {
    holds: bool,
    description: String,
    runs: u64,
    /// Replay token of an example run.
    token: String,
}

const DWORK_LYNCH_STOCKMEYER: &str = "C. Dwork, N. Lynch and L. Stockmeyer, JACM 35(2), 1988";
const CRISTIAN: &str = "F. Cristian, CACM 34(2), 1991";

/// The node that the faults below target.
const FAULTY_NODE: Address = Address::Node(1);

// The faults that `Proof::Indistinguishable` compares, in scenario file syntax. Each starts at 2 s
// and never heals. A delay of 60 s outlasts the 6 s run, so a delayed message never arrives.
const CRASH_STOP: &str = "(id: \"f\", at: \"2s\", fault: CrashStop(node: Node(\"n1\")))";
const SEND_AND_RECEIVE_OMISSION: &str = "(id: \"f\", at: \"2s\", fault: SendOmission(node: \
    Node(\"n1\"), rate: 1.0)), (id: \"g\", at: \"2s\", fault: ReceiveOmission(node: Node(\"n1\"), \
    rate: 1.0))";
const SEND_OMISSION: &str =
    "(id: \"f\", at: \"2s\", fault: SendOmission(node: Node(\"n1\"), rate: 1.0))";
const PAUSE: &str = "(id: \"f\", at: \"2s\", fault: Pause(node: Node(\"n1\")))";
const PARTITION: &str =
    "(id: \"f\", at: \"2s\", fault: Partition(kind: Complete, isolate: Node(\"n1\")))";
const LOSSY_LINKS: &str = "(id: \"f\", at: \"2s\", fault: ChannelOmission(from: Node(\"n1\"), to: \
    Nodes([\"n2\", \"n3\", \"n4\", \"n5\"]), rate: 1.0)), (id: \"g\", at: \"2s\", fault: \
    ChannelOmission(from: Nodes([\"n2\", \"n3\", \"n4\", \"n5\"]), to: Node(\"n1\"), rate: 1.0))";
const SLOW_LINKS: &str = "(id: \"f\", at: \"2s\", fault: SlowLink(from: Node(\"n1\"), to: \
    Nodes([\"n2\", \"n3\", \"n4\", \"n5\"]), by: \"60s\")), (id: \"g\", at: \"2s\", fault: \
    SlowLink(from: Nodes([\"n2\", \"n3\", \"n4\", \"n5\"]), to: Node(\"n1\"), by: \"60s\"))";
const SLOW_OUTGOING_LINKS: &str = "(id: \"f\", at: \"2s\", fault: SlowLink(from: Node(\"n1\"), to: \
    Nodes([\"n2\", \"n3\", \"n4\", \"n5\"]), by: \"60s\"))";
const WITHHOLDING: &str = "(id: \"f\", at: \"2s\", fault: Withhold(nodes: Node(\"n1\"), from: \
    Nodes([\"n2\", \"n3\", \"n4\", \"n5\"])))";

/// All claimed relations between failure classes, from the bottom of the hierarchy upwards.
pub static ARROWS: &[Arrow] = &[
    Arrow {
        simulator_class: Model::Omission,
        of: Model::Crash,
        explanation: "A node that neither sends nor receives is indistinguishable from a crashed one.",
        source: DWORK_LYNCH_STOCKMEYER,
        proof: Proof::Indistinguishable {
            simulated_faults: CRASH_STOP,
            simulating_faults: SEND_AND_RECEIVE_OMISSION,
            has_clients: true,
        },
    },
    Arrow {
        simulator_class: Model::Timing,
        of: Model::Crash,
        explanation: "While a node is paused, it is indistinguishable from a crashed one.",
        source: CRISTIAN,
        proof: Proof::Indistinguishable {
            simulated_faults: CRASH_STOP,
            simulating_faults: PAUSE,
            has_clients: true,
        },
    },
    Arrow {
        simulator_class: Model::Omission,
        of: Model::Partition,
        explanation: "A partition is permanent omission on all links between two groups.",
        source: DWORK_LYNCH_STOCKMEYER,
        proof: Proof::Indistinguishable {
            simulated_faults: PARTITION,
            simulating_faults: LOSSY_LINKS,
            has_clients: true,
        },
    },
    Arrow {
        simulator_class: Model::Timing,
        of: Model::Omission,
        explanation: "A message that is delayed indefinitely is indistinguishable from a lost one.",
        source: CRISTIAN,
        proof: Proof::Indistinguishable {
            simulated_faults: LOSSY_LINKS,
            simulating_faults: SLOW_LINKS,
            has_clients: true,
        },
    },
    Arrow {
        simulator_class: Model::Byzantine,
        of: Model::Omission,
        explanation: "A node that can behave arbitrarily can also drop messages.",
        source: DWORK_LYNCH_STOCKMEYER,
        proof: Proof::Indistinguishable {
            simulated_faults: SEND_OMISSION,
            simulating_faults: WITHHOLDING,
            has_clients: false,
        },
    },
    Arrow {
        simulator_class: Model::Partition,
        of: Model::Crash,
        explanation: "To the other nodes, a partitioned node looks crashed.",
        source: DWORK_LYNCH_STOCKMEYER,
        proof: Proof::Indistinguishable {
            simulated_faults: CRASH_STOP,
            simulating_faults: PARTITION,
            has_clients: false,
        },
    },
    Arrow {
        simulator_class: Model::Byzantine,
        of: Model::Timing,
        explanation: "A Byzantine node can withhold its messages for as long as a slow link would.",
        source: CRISTIAN,
        proof: Proof::Indistinguishable {
            simulated_faults: SLOW_OUTGOING_LINKS,
            simulating_faults: WITHHOLDING,
            has_clients: false,
        },
    },
    Arrow {
        simulator_class: Model::Byzantine,
        of: Model::Amnesia,
        explanation: "A Byzantine node denies its vote and a wiped node forgets it: both vote twice.",
        source: "D. Ongaro and J. Ousterhout, USENIX ATC 2014, §5.2, for one vote per term",
        proof: Proof::SameViolation {
            of_scenario: "amnesia-double-vote",
            by_scenario: "raft-v1-double-vote",
            property: "election safety",
        },
    },
    Arrow {
        simulator_class: Model::Crash,
        of: Model::Omission,
        explanation: "A crashed node decides nothing, but a node that misses messages may decide \
            differently from the others.",
        source: "D. Skeen, SIGMOD 1981, for three-phase commit, which tolerates only crashes",
        proof: Proof::Separation {
            scenario: "three-phase-commit-v1-partition",
            property: "AC1 agreement",
            random_class: "crash-stop",
        },
    },
    Arrow {
        simulator_class: Model::Omission,
        of: Model::Timing,
        explanation: "A lost write has no later effect, but a delayed write can overwrite newer data.",
        source: CRISTIAN,
        proof: Proof::Separation {
            scenario: "primary-backup-v1-stale-write",
            property: "stale write",
            random_class: "omission",
        },
    },
    Arrow {
        simulator_class: Model::Omission,
        of: Model::Amnesia,
        explanation: "Lost messages do not make a node forget its vote, because its disk is intact.",
        source: CRISTIAN,
        proof: Proof::Separation {
            scenario: "amnesia-double-vote",
            property: "election safety",
            random_class: "omission",
        },
    },
    Arrow {
        simulator_class: Model::Timing,
        of: Model::Amnesia,
        explanation: "A slow or paused node remembers its vote, so it does not vote twice.",
        source: CRISTIAN,
        proof: Proof::Separation {
            scenario: "amnesia-double-vote",
            property: "election safety",
            random_class: "timing",
        },
    },
    Arrow {
        simulator_class: Model::Crash,
        of: Model::Byzantine,
        explanation: "A crashed node sends no incorrect messages.",
        source: DWORK_LYNCH_STOCKMEYER,
        proof: Proof::Separation {
            scenario: "raft-v1-double-vote",
            property: "election safety",
            random_class: "crash-stop",
        },
    },
    Arrow {
        simulator_class: Model::Omission,
        of: Model::Byzantine,
        explanation: "A node that loses messages still follows the protocol.",
        source: DWORK_LYNCH_STOCKMEYER,
        proof: Proof::Separation {
            scenario: "raft-v1-double-vote",
            property: "election safety",
            random_class: "omission",
        },
    },
];

/// The result of testing a claim.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Proved {
    /// The first failure class of the claim: omission in "omission can simulate crash".
    #[serde(rename = "by")]
    pub simulator_class: Model,
    /// The relation that is claimed between the two failure classes, such as "can simulate".
    pub claim: Claim,
    /// The second failure class of the claim: crash in "omission can simulate crash".
    pub of: Model,
    /// Whether the runs support the claim.
    pub holds: bool,
    /// A one-sentence explanation of the claim.
    #[serde(rename = "says")]
    pub explanation: &'static str,
    /// A description of the runs and their results.
    pub evidence: String,
    /// Number of runs compared.
    pub(crate) runs: u64,
    /// Replay token of an example run.
    pub token: String,
    /// Literature reference for the claim.
    pub(crate) source: &'static str,
}

impl Arrow {
    /// Returns the relation that is claimed between the two failure classes, such as "can
    /// simulate".
    pub const fn claim(&self) -> Claim {
        match self.proof {
            Proof::Indistinguishable { .. } => Claim::Imitates,
            Proof::SameViolation { .. } => Claim::Harms,
            Proof::Separation { .. } => Claim::CannotImitate,
        }
    }

    /// Runs the trials that test the claim.
    ///
    /// # Errors
    /// Fails if a built-in scenario cannot be parsed.
    pub fn prove(&self, trials: &Trials) -> Result<Proved, Report> {
        let evidence = match self.proof {
            Proof::Indistinguishable { simulated_faults, simulating_faults, has_clients } => {
                let simulated = cluster(simulated_faults, has_clients)?;
                let simulating = cluster(simulating_faults, has_clients)?;
                test_indistinguishable(&simulated, &simulating, trials)
            }
            Proof::SameViolation { of_scenario, by_scenario, property } => {
                let of_scenario = built_in_scenario(of_scenario)?;
                let by_scenario = built_in_scenario(by_scenario)?;
                self.test_same_violation(&by_scenario, &of_scenario, property, trials)
            }
            Proof::Separation { scenario, property, random_class } => {
                self.test_separation(&built_in_scenario(scenario)?, property, random_class, trials)
            }
        };
        Ok(Proved {
            simulator_class: self.simulator_class,
            claim: self.claim(),
            of: self.of,
            holds: evidence.holds,
            explanation: self.explanation,
            evidence: evidence.description,
            runs: evidence.runs,
            token: evidence.token,
            source: self.source,
        })
    }

    /// Tests that both scenarios violate `property` with at least one seed.
    fn test_same_violation(
        &self,
        by_scenario: &Scenario,
        of_scenario: &Scenario,
        property: &'static str,
        trials: &Trials,
    ) -> Evidence {
        let by_violations = count_violations(property, trials, |_| Cow::Borrowed(by_scenario));
        let of_violations = count_violations(property, trials, |_| Cow::Borrowed(of_scenario));

        let violation = display_names::for_property(property).violation;
        let runs = english::count(trials.count, "run");
        Evidence {
            holds: by_violations > 0 && of_violations > 0,
            description: format!(
                "{violation} in {by_violations} of {runs} with a scripted {} fault, and in \
                 {of_violations} of {runs} with a scripted {} fault",
                self.simulator_class.title(),
                self.of.title()
            ),
            runs: 2 * trials.count,
            token: token(by_scenario, trials.seed_of(0)),
        }
    }

    /// Tests that `scenario` violates `property`, but never does if its faults are replaced by
    /// random ones of `random_class`.
    fn test_separation(
        &self,
        scenario: &Scenario,
        property: &'static str,
        random_class: &str,
        trials: &Trials,
    ) -> Evidence {
        let violations = count_violations(property, trials, |_| Cow::Borrowed(scenario));
        let counterexamples = count_violations(property, trials, |seed| {
            Cow::Owned(with_random_faults(scenario, random_class, seed))
        });

        let violation = display_names::for_property(property).violation;
        let runs = english::count(trials.count, "run");
        let random_result = if counterexamples == 0 {
            "no counterexample in".to_owned()
        } else {
            format!("also in {counterexamples} of")
        };
        Evidence {
            holds: violations > 0 && counterexamples == 0,
            description: format!(
                "{violation} in {violations} of {runs} with a scripted {} fault; \
                 {random_result} {runs} with random {random_class} faults",
                self.of.title()
            ),
            runs: 2 * trials.count,
            token: token(scenario, trials.seed_of(0)),
        }
    }
}

/// Tests that, with every seed, the two scenarios look the same to all but the faulty node.
fn test_indistinguishable(
    simulated: &Scenario,
    simulating: &Scenario,
    trials: &Trials,
) -> Evidence {
    let identical = trials
        .count_true(|seed| seen_by_others(simulated, seed) == seen_by_others(simulating, seed));
    let runs = trials.count;
    Evidence {
        holds: identical == runs,
        description: format!(
            "pairs of runs that the other nodes could not tell apart: {identical} of {runs}"
        ),
        runs,
        token: token(simulating, trials.seed_of(0)),
    }
}

/// Builds a five-node Raft scenario with the given faults.
fn cluster(faults: &str, has_clients: bool) -> Result<Scenario, Report> {
    let workload = if has_clients { "Register(clients: 3)" } else { "Silent" };
    let text = format!(
        "Scenario(title: \"an arrow of the lattice\", protocol: Raft(), nodes: 5, workload: \
         {workload}, faults: [{faults}], until: \"6s\")"
    );
    read_scenario("lattice", &text)
}

fn built_in_scenario(name: &str) -> Result<Scenario, Report> {
    let text = builtin::find(name).expect("the lattice names built-in scenarios");
    read_scenario(name, text)
}

/// Counts the runs that violate `property`, ignoring other violations.
fn count_violations<'a>(
    property: &str,
    trials: &Trials,
    scenario_for_seed: impl Fn(u64) -> Cow<'a, Scenario> + Sync,
) -> u64 {
    trials.count_true(|seed| violates(&scenario_for_seed(seed), seed, property))
}

fn violates(scenario: &Scenario, seed: u64, property: &str) -> bool {
    let end = Instant(scenario.until.0);
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    trial.run(end, |_, _| ControlFlow::Continue(()));
    let verdicts = trial.oracles().verdicts(end);
    verdicts.iter().any(|verdict| verdict.property == property && verdict.state == State::Violated)
}

/// Returns `scenario` with its faults replaced by six random faults of one class, which all heal in
/// the first half of the run.
fn with_random_faults(scenario: &Scenario, class: &str, seed: u64) -> Scenario {
    let fault_mix = FaultMix {
        nodes: scenario.nodes,
        has_leader: scenario.protocol.has_leader(),
        fault_count: 6,
        from: Span::millis(300),
        until: Span(scenario.until.0 / 2),
        only: Some(class.to_owned()),
        byzantine_nodes: Vec::new(),
        amnesia: false,
    };
    Scenario { faults: random_faults(seed, &fault_mix), ..scenario.clone() }
}

/// An event, and where and when it happened.
#[derive(PartialEq)]
struct Observation {
    at: Instant,
    observer: Address,
    event: EventKind,
}

/// Collects the deliveries, timers, protocol events and client reports of every participant except
/// the faulty node.
fn seen_by_others(scenario: &Scenario, seed: u64) -> Vec<Observation> {
    let mut observed = Vec::new();
    let mut trial = Trial::new(scenario, seed, TraceLevel::Everything);
    trial.run(Instant(scenario.until.0), |record: &Record, _| {
        let is_observable = matches!(
            record.what,
            EventKind::Delivered { .. }
                | EventKind::Fired { .. }
                | EventKind::Noted(_)
                | EventKind::Client(_)
        );
        if is_observable
            && let Some(observer) = record.who
            && observer != FAULTY_NODE
        {
            observed.push(Observation { at: record.at, observer, event: record.what.clone() });
        }
        ControlFlow::Continue(())
    });
    observed
}

/// The minimum number of nodes that tolerates `t` faults of one kind, under each timing model.
///
/// Each minimum is a formula in `t`, or `none` if no number of nodes is enough.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Bound {
    /// Name of the failure model, such as `omission`.
    pub(crate) fault: &'static str,
    /// The minimum number of nodes if message delays and processing times have known bounds.
    pub synchronous: &'static str,
    /// The minimum number of nodes if message delays are unbounded.
    pub asynchronous: &'static str,
    /// The minimum number of nodes under partial synchrony, in which message delays are eventually
    /// bounded.
    pub partial: &'static str,
}

impl Bound {
    /// Returns the display name of the failure model. JSON output uses `fault`, the paper's name.
    pub fn title(&self) -> &'static str {
        if self.fault == "fail-stop" { "crash-stop" } else { self.fault }
    }
}

/// The minimum number of nodes needed for consensus under each failure model and timing model. From
/// Dwork, Lynch and Stockmeyer 1988, table I (partially synchronous communication).
pub static BOUNDS: [Bound; 4] = [
    Bound { fault: "fail-stop", synchronous: "t", asynchronous: "none", partial: "2t+1" },
    Bound { fault: "omission", synchronous: "t", asynchronous: "none", partial: "2t+1" },
    Bound {
        fault: "authenticated Byzantine",
        synchronous: "t",
        asynchronous: "none",
        partial: "3t+1",
    },
    Bound { fault: "Byzantine", synchronous: "3t+1", asynchronous: "none", partial: "3t+1" },
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "slow"]
    fn every_claim_is_supported_by_runs() {
        let trials = Trials { count: 12, seed: 1, threads: 2 };
        for arrow in ARROWS {
            let proved = arrow.prove(&trials).expect("the scenarios can be read");
            let (by, of, terms) =
                (arrow.simulator_class.id(), arrow.of.id(), arrow.claim().phrase());
            let claim = format!("{by} {terms} {of}: {}", proved.evidence);
            assert!(proved.holds, "{claim}");
        }
    }

    #[test]
    fn partial_omission_is_distinguishable_from_a_crash() {
        let trials = Trials { count: 6, seed: 1, threads: 1 };
        let partial_omission = SEND_AND_RECEIVE_OMISSION.replace("1.0", "0.5");
        let (stopped, partial_omission) =
            (cluster(CRASH_STOP, true), cluster(&partial_omission, true));
        let (stopped, partial_omission) =
            (stopped.expect("it reads"), partial_omission.expect("it reads"));
        let same =
            trials.run(|s| seen_by_others(&stopped, s) == seen_by_others(&partial_omission, s));
        assert!(same.iter().all(|same| !same), "half an omission isn't a crash");
    }
}
