//! Adapters that let transcript scripts drive each protocol. To add one, implement `Scriptable` at
//! the end of this file, add a line to `folders!` in `transcripts.rs`, and write scripts in its
//! directory.

use std::error::Error;

use faultlab_protocols::oracles::{self, Severity};
use faultlab_protocols::protocols::Entry;
use faultlab_protocols::protocols::byzantine_generals::{self, Generals, GeneralsSpec};
use faultlab_protocols::protocols::gossip::{self, Gossip, GossipSpec};
use faultlab_protocols::protocols::hotstuff::{self, HotStuff, HotStuffSpec};
use faultlab_protocols::protocols::paxos::multi::{self, MultiPaxos, MultiPaxosSpec};
use faultlab_protocols::protocols::paxos::single::{self, Paxos, PaxosSpec};
use faultlab_protocols::protocols::pbft::{self, Pbft, PbftSpec};
use faultlab_protocols::protocols::phi_accrual::{self, PhiAccrual, PhiSpec};
use faultlab_protocols::protocols::primary_backup::{self, PrimaryBackup, PrimaryBackupSpec};
use faultlab_protocols::protocols::quorum_store::{self, QuorumSpec, QuorumStore};
use faultlab_protocols::protocols::raft::{self, Raft, RaftSpec, Stable};
use faultlab_protocols::protocols::swim::{self, Swim, SwimSpec};
use faultlab_protocols::protocols::tendermint::{self, Tendermint, TendermintSpec};
use faultlab_protocols::protocols::three_phase_commit::{
    self, ThreePhaseCommit, ThreePhaseCommitSpec,
};
use faultlab_protocols::protocols::two_phase_commit::{self, TwoPhaseCommit, TwoPhaseCommitSpec};
use faultlab_sim::Protocol;
use goldenscript::ArgumentConsumer;
use serde::de::DeserializeOwned;

pub type Fallible<T> = Result<T, Box<dyn Error>>;

/// A protocol that scripts can drive.
pub trait Scriptable: Protocol {
    /// The protocol's settings, as written in a scenario file.
    type Spec: Default + DeserializeOwned;
    /// The protocol's catalogue entry, which lists the properties to check.
    const ENTRY: &'static Entry;
    /// The protocol's own term for an epoch, such as "term" or "view".
    const EPOCH: &'static str;
    /// Whether the script command `status` prints each node's log, instead of its protocol-specific
    /// status fields.
    const LOG: bool;

    /// Creates the protocol for `nodes` nodes.
    fn from_spec(nodes: u16, spec: Self::Spec) -> Self;

    /// Parses the disk contents for the command `disk NODE …`. Unsupported by default.
    fn disk(_args: &mut ArgumentConsumer<'_>) -> Fallible<Self::Stable> {
        Err("this protocol's scripts write no disks".into())
    }
}

/// Properties that transcript scripts do not check:
/// - `available` and `on time` depend on time, which does not advance by itself here.
/// - `one vote a term` would count a harmless vote that a crash erased before it was sent.
/// - `AC4 no needless abort` needs to know about faults, and those that scripts cause are not
///   reported.
const UNCHECKED_PROPERTIES: &[&str] =
    &["available", "on time", "one vote a term", "AC4 no needless abort"];

/// Returns the properties whose violations must appear in a transcript: the protocol's invariants
/// and client-visible guarantees, except `UNCHECKED_PROPERTIES`.
pub fn safety_of(entry: &Entry) -> Vec<&'static str> {
    let grave = |property: &&str| {
        let grade = oracles::find(property).map(|kind| kind.grade);
        matches!(grade, Some(Severity::Breach | Severity::Failure))
            && !UNCHECKED_PROPERTIES.contains(property)
    };
    entry.properties.iter().copied().filter(grave).collect()
}

impl Scriptable for Raft {
    type Spec = RaftSpec;
    const ENTRY: &'static Entry = &raft::ENTRY;
    const EPOCH: &'static str = "term";
    const LOG: bool = true;

    fn from_spec(nodes: u16, spec: RaftSpec) -> Raft {
        Raft::new(nodes, spec)
    }

    /// Parses the script command `disk NODE TERM… [term=TERM]`, which gives a log of no-ops with
    /// these terms (`2x64` means 64 entries of term 2) and the node's current term.
    fn disk(args: &mut ArgumentConsumer<'_>) -> Fallible<Stable> {
        let term = args.take_key("term").map(str::parse).transpose()?.unwrap_or(0);
        let mut terms = Vec::new();
        while let Some(run) = args.next_pos() {
            let (of, times) = run.split_once('x').unwrap_or((run, "1"));
            terms.extend(std::iter::repeat_n(of.parse::<u64>()?, times.parse()?));
        }
        Ok(Stable::with_terms(term, terms))
    }
}

impl Scriptable for Gossip {
    type Spec = GossipSpec;
    const ENTRY: &'static Entry = &gossip::ENTRY;
    const EPOCH: &'static str = "epoch";
    const LOG: bool = false;

    fn from_spec(nodes: u16, spec: GossipSpec) -> Gossip {
        Gossip::new(nodes, spec)
    }
}

impl Scriptable for Swim {
    type Spec = SwimSpec;
    const ENTRY: &'static Entry = &swim::ENTRY;
    const EPOCH: &'static str = "incarnation";
    const LOG: bool = false;

    fn from_spec(nodes: u16, spec: SwimSpec) -> Swim {
        Swim::new(nodes, spec)
    }
}

impl Scriptable for TwoPhaseCommit {
    type Spec = TwoPhaseCommitSpec;
    const ENTRY: &'static Entry = &two_phase_commit::ENTRY;
    const EPOCH: &'static str = "epoch";
    const LOG: bool = false;

    fn from_spec(nodes: u16, spec: TwoPhaseCommitSpec) -> TwoPhaseCommit {
        TwoPhaseCommit::new(nodes, spec)
    }
}

impl Scriptable for ThreePhaseCommit {
    type Spec = ThreePhaseCommitSpec;
    const ENTRY: &'static Entry = &three_phase_commit::ENTRY;
    const EPOCH: &'static str = "epoch";
    const LOG: bool = false;

    fn from_spec(nodes: u16, spec: ThreePhaseCommitSpec) -> ThreePhaseCommit {
        ThreePhaseCommit::new(nodes, spec)
    }
}

impl Scriptable for PrimaryBackup {
    type Spec = PrimaryBackupSpec;
    const ENTRY: &'static Entry = &primary_backup::ENTRY;
    const EPOCH: &'static str = "epoch";
    const LOG: bool = false;

    fn from_spec(nodes: u16, spec: PrimaryBackupSpec) -> PrimaryBackup {
        PrimaryBackup::new(nodes, spec)
    }
}

impl Scriptable for Pbft {
    type Spec = PbftSpec;
    const ENTRY: &'static Entry = &pbft::ENTRY;
    const EPOCH: &'static str = "view";
    const LOG: bool = true;

    fn from_spec(nodes: u16, spec: PbftSpec) -> Pbft {
        Pbft::new(nodes, spec)
    }
}

impl Scriptable for Paxos {
    type Spec = PaxosSpec;
    const ENTRY: &'static Entry = &single::ENTRY;
    const EPOCH: &'static str = "ballot";
    const LOG: bool = true;

    fn from_spec(nodes: u16, spec: PaxosSpec) -> Paxos {
        Paxos::new(nodes, spec)
    }
}

impl Scriptable for MultiPaxos {
    type Spec = MultiPaxosSpec;
    const ENTRY: &'static Entry = &multi::ENTRY;
    const EPOCH: &'static str = "ballot";
    const LOG: bool = true;

    fn from_spec(nodes: u16, spec: MultiPaxosSpec) -> MultiPaxos {
        MultiPaxos::new(nodes, spec)
    }
}

impl Scriptable for Generals {
    type Spec = GeneralsSpec;
    const ENTRY: &'static Entry = &byzantine_generals::ENTRY;
    const EPOCH: &'static str = "order";
    const LOG: bool = true;

    fn from_spec(nodes: u16, spec: GeneralsSpec) -> Generals {
        Generals::new(nodes, spec)
    }
}

impl Scriptable for PhiAccrual {
    type Spec = PhiSpec;
    const ENTRY: &'static Entry = &phi_accrual::ENTRY;
    const EPOCH: &'static str = "epoch";
    const LOG: bool = false;

    fn from_spec(nodes: u16, spec: PhiSpec) -> PhiAccrual {
        PhiAccrual::new(nodes, spec)
    }
}

impl Scriptable for QuorumStore {
    type Spec = QuorumSpec;
    const ENTRY: &'static Entry = &quorum_store::ENTRY;
    const EPOCH: &'static str = "epoch";
    const LOG: bool = false;

    fn from_spec(nodes: u16, spec: QuorumSpec) -> QuorumStore {
        QuorumStore::new(nodes, spec)
    }
}

impl Scriptable for Tendermint {
    type Spec = TendermintSpec;
    const ENTRY: &'static Entry = &tendermint::ENTRY;
    const EPOCH: &'static str = "height";
    const LOG: bool = true;

    fn from_spec(nodes: u16, spec: TendermintSpec) -> Tendermint {
        Tendermint::new(nodes, spec)
    }
}

impl Scriptable for HotStuff {
    type Spec = HotStuffSpec;
    const ENTRY: &'static Entry = &hotstuff::ENTRY;
    const EPOCH: &'static str = "view";
    const LOG: bool = true;

    fn from_spec(nodes: u16, spec: HotStuffSpec) -> HotStuff {
        HotStuff::new(nodes, spec)
    }
}
