//! Golden transcript tests. Each script in `tests/transcripts/PROTOCOL` lists commands, the nodes'
//! reactions, and any violations (`VIOLATED`) found by the protocol's safety oracles.
//!
//! `UPDATE_GOLDENFILES=1 cargo slow transcripts` regenerates the transcripts.
//! Review the diff before committing it. The commands are listed in `transcripts/script.rs`.
//!
//! To add a protocol, implement `Scriptable` in `transcripts/protocol_adapters.rs`, add a line to
//! `folders!` below, and write scripts.

mod paxos_sweep;
mod protocol_adapters;
mod raft_sweep;
mod script;
mod stepped_cluster;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use protocol_adapters::Scriptable;
use script::Script;

const FOLDER: &str = "tests/transcripts";

/// Runs every script in a directory and fails if any output differs from its transcript.
fn play<P: Scriptable>(folder: &str) {
    let rewrite = std::env::var_os("UPDATE_GOLDENFILES").is_some();
    let scripts = inside(&Path::new(FOLDER).join(folder));
    assert!(!scripts.is_empty(), "{folder} has no script");
    let mut wrong = Vec::new();
    for path in scripts {
        let before = fs::read_to_string(&path).expect("a script is text");
        match goldenscript::generate(&mut Script::<P>::default(), &before) {
            Ok(after) if rewrite => fs::write(&path, after).expect("it can be written"),
            Ok(after) if after == before => {}
            Ok(after) => wrong.push(format!("{}: {}", path.display(), differ(&before, &after))),
            Err(error) => wrong.push(format!("{}: {error}", path.display())),
        }
    }
    assert!(wrong.is_empty(), "scripts that tell another story:\n\n{}", wrong.join("\n\n"));
}

/// Describes the first difference between two texts.
fn differ(before: &str, after: &str) -> String {
    let (old, new): (Vec<&str>, Vec<&str>) = (before.lines().collect(), after.lines().collect());
    let same = old.iter().zip(&new).take_while(|(old, new)| old == new).count();
    let show =
        |lines: &[&str]| lines.iter().skip(same).take(5).copied().collect::<Vec<_>>().join("\n  ");
    format!("line {} was\n  {}\nand is\n  {}", same + 1, show(&old), show(&new))
}

fn inside(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).expect("the folder is there");
    let mut paths: Vec<PathBuf> =
        entries.map(|entry| entry.expect("a folder can be listed").path()).collect();
    paths.sort();
    paths
}

/// Defines a test for each protocol, which runs the scripts in that protocol's directory. Also
/// defines a test that fails if a script directory is missing from the list.
macro_rules! folders {
    ($($name:ident: $protocol:ty,)*) => {
        $(
            #[test]
            fn $name() {
                play::<$protocol>(stringify!($name));
            }
        )*

        #[test]
        fn every_directory_has_a_test() {
            let listed = BTreeSet::from([$(stringify!($name).to_owned()),*]);
            let folders = inside(Path::new(FOLDER)).into_iter().filter(|path| path.is_dir());
            let names = folders.filter_map(|path| Some(path.file_name()?.to_str()?.to_owned()));
            assert_eq!(names.collect::<BTreeSet<_>>(), listed);
        }
    };
}

folders! {
    pbft: faultlab_protocols::protocols::pbft::Pbft,
    generals: faultlab_protocols::protocols::byzantine_generals::Generals,
    phi_accrual: faultlab_protocols::protocols::phi_accrual::PhiAccrual,
    quorum_store: faultlab_protocols::protocols::quorum_store::QuorumStore,
    raft: faultlab_protocols::protocols::raft::Raft,
    gossip: faultlab_protocols::protocols::gossip::Gossip,
    swim: faultlab_protocols::protocols::swim::Swim,
    tendermint: faultlab_protocols::protocols::tendermint::Tendermint,
    hotstuff: faultlab_protocols::protocols::hotstuff::HotStuff,
    primary_backup: faultlab_protocols::protocols::primary_backup::PrimaryBackup,
    three_phase_commit: faultlab_protocols::protocols::three_phase_commit::ThreePhaseCommit,
    two_phase_commit: faultlab_protocols::protocols::two_phase_commit::TwoPhaseCommit,
    paxos: faultlab_protocols::protocols::paxos::single::Paxos,
    multi_paxos: faultlab_protocols::protocols::paxos::multi::MultiPaxos,
}
