//! Answers questions about the protocol that a session runs: its quorum, the faults that cannot be
//! injected into it, and its `Facts` (a static description, such as whether it has a leader).
//!
//! A *custom protocol* comes from another crate, and runs instead of the one that the scenario
//! names.

use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::protocols::facts::{Facts, Quorum};
use faultlab_sim::{Span, WorldSnapshot};

use super::Session;
use crate::{CustomProtocol, Scenario};

pub(super) fn of(scenario: &Scenario, custom: Option<&CustomProtocol>) -> &'static Facts {
    if custom.is_some() { &Facts::NEUTRAL } else { scenario.protocol.facts() }
}

impl Session {
    /// Returns the longest time that a message usually takes, limited to between 100 µs and 60 s.
    /// Slow motion is paced by this time.
    pub fn usual_message_delay(&self) -> Span {
        self.scenario.network.longest_latency().clamp(Span(100), Span::secs(60))
    }

    /// Returns the facts of the running protocol. A custom protocol gets neutral facts, and not
    /// those of the protocol that its scenario names.
    pub fn facts(&self) -> &'static Facts {
        of(&self.scenario, self.custom.as_ref())
    }

    /// Returns the quorum in `scene`, allowing for membership changes and switches. As documented
    /// for `CustomProtocol`, the scenario's protocol supplies the quorum of a custom protocol.
    pub fn quorum(&self, scene: &WorldSnapshot) -> Option<Quorum> {
        self.scenario.current_quorum(&scene.nodes, &scene.switches)
    }

    /// Returns why the lab refuses to inject `fault` now, as a sentence for the user, or `None` if
    /// the fault can act.
    pub fn refusal(&self, fault: &FaultSpec) -> Option<String> {
        self.scenario.refusal(fault, &self.snapshot(), self.custom.is_some())
    }
}

#[cfg(test)]
mod tests {
    use faultlab_protocols::faults::classes::{byzantine, crash_stop};
    use faultlab_protocols::faults::{Target, Variant};
    use faultlab_protocols::protocols::facts::{Leadership, Notice, Sign};
    use faultlab_protocols::protocols::raft::{Raft, RaftSpec};
    use faultlab_protocols::protocols::{self, PROTOCOLS};
    use faultlab_sim::{Address, Instant};

    use super::*;
    use crate::scenario::builtin;
    use crate::{CustomProtocol, RunCommand, read_scenario};

    fn healthy(protocol: &str, seed: u64) -> Session {
        let name = builtin::steady(protocols::find(protocol).expect("it is built in"));
        let text = builtin::find(&name).expect("it is built in");
        Session::new(read_scenario(&name, text).expect("it is valid"), seed)
    }

    fn notices(session: &Session) -> Vec<Notice> {
        session.newest_records().filter_map(session.facts().notices).collect()
    }

    #[test]
    #[ignore = "slow"]
    fn no_node_notices_anything_in_a_healthy_run() {
        for entry in PROTOCOLS {
            for seed in 1..=5 {
                let mut session = healthy(entry.name, seed);
                session.advance_to(Instant(5_000_000), u64::MAX);
                assert_eq!(notices(&session), [], "{}, seed {seed}", entry.name);
            }
        }
    }

    #[test]
    #[ignore = "slow"]
    fn each_protocol_notices_a_faulty_node_in_its_own_way() {
        let (crash, equivocation) = (&crash_stop::HALTING, &byzantine::BYZANTINE.variants[0]);
        let cases: [(&str, &Variant, Sign); 14] = [
            ("raft", crash, Sign::Suspects),
            ("multi-paxos", crash, Sign::Suspects),
            ("pbft", crash, Sign::Suspects),
            ("pbft", equivocation, Sign::SeesConflict),
            ("tendermint", crash, Sign::RoundTimedOut),
            ("tendermint", equivocation, Sign::HoldsEvidence),
            ("hotstuff", crash, Sign::ViewTimedOut),
            ("primary-backup", crash, Sign::LeaseExpired),
            ("two-phase-commit", equivocation, Sign::MissingReply),
            ("three-phase-commit", equivocation, Sign::MissingReply),
            ("quorum-store", crash, Sign::MissingReply),
            ("generals", equivocation, Sign::SeesConflict),
            ("swim", crash, Sign::DeclaresDead),
            ("phi-accrual", crash, Sign::Suspects),
        ];
        let mut missing = Vec::new();
        for (protocol, variant, sign) in cases {
            let mut session = healthy(protocol, 1);
            session.advance_to(Instant(1_000_000), u64::MAX);
            let scenario = session.scenario();
            let has_leader = scenario.protocol.has_leader();
            let target = if has_leader { Target::Leader } else { Target::Node(Address::Node(1)) };
            let fault = (variant.make)(&target, scenario.nodes);
            session.apply(RunCommand::Inject { fault, heal_after: None });
            session.advance_to(Instant(9_000_000), u64::MAX);
            if notices(&session).iter().all(|notice| notice.sign != sign) {
                missing.push((protocol, sign));
            }
        }
        assert_eq!(missing, []);
    }

    #[test]
    fn the_quorum_follows_a_switch() {
        let mut session = healthy("primary-backup", 1);
        let needed = |session: &Session| session.quorum(&session.snapshot()).map(|it| it.needed);
        assert_eq!(needed(&session), Some(2));
        session.apply(RunCommand::Set { switch: "copy_first".to_owned(), on: false });
        assert_eq!(needed(&session), Some(1));
    }

    #[test]
    fn a_custom_protocol_does_not_get_the_facts_of_its_scenario() {
        let built_in = healthy("raft", 1);
        let custom = CustomProtocol::new("own", "A protocol from another crate.", |scenario| {
            Raft { nodes: scenario.nodes, spec: RaftSpec::default() }
        });
        let session = Session::start(built_in.scenario().clone(), Some(custom), 1);
        assert_eq!(built_in.facts().leadership, Leadership::Stable);
        assert_eq!(session.facts().leadership, Leadership::None);
    }
}
