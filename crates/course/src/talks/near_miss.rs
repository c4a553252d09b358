//! Hints for a student whose Raft run does not yet have the violation that the homework asks for.
//!
//! A stale read or a lost write needs several conditions. The hint names the first that is not met.

use faultlab_lab::Session;
use faultlab_protocols::oracles::errors::stale_leader;
use faultlab_protocols::oracles::failures::{durable, linearizable};
use faultlab_protocols::oracles::{State, Verdict};
use faultlab_sim::{EventId, ProcessState};

/// The switch that makes a leader check with a quorum before it serves a read.
const READ_INDEX: &str = "read_index";

/// Says what is missing for a violation of `property`, if that is known.
pub(super) fn of(property: &str, session: &Session, verdicts: &[Verdict]) -> Option<&'static str> {
    // Other protocols lose writes and serve stale reads in other ways.
    if session.scenario().protocol.entry().name != "raft" {
        None
    } else if property == linearizable::KIND.property {
        for_stale_read(session, verdicts)
    } else if property == durable::KIND.property {
        Some(for_lost_write(session))
    } else {
        None
    }
}

/// A stale read needs a replaced leader that still acts as leader, and that serves a read without
/// checking with a quorum. Returns `None` if the run lacks that switch or the stale-leader check.
fn for_stale_read(session: &Session, verdicts: &[Verdict]) -> Option<&'static str> {
    let switches = session.snapshot().switches;
    let (_, has_read_index) = *switches.iter().find(|(name, _)| *name == READ_INDEX)?;
    let verdict =
        verdicts.iter().find(|verdict| verdict.property == stale_leader::KIND.property)?;
    let had_stale_leader = verdict.state != State::Held;
    Some(if !had_stale_leader {
        "No node has gone on leading after it was replaced."
    } else if count_leaders(session) < 2 {
        // A stale leader and its successor would make two.
        "There was a stale leader, but it served no stale read, and now there is none."
    } else if has_read_index {
        "There is a stale leader, but it checks with a quorum before it answers a read."
    } else {
        "No client has read an overwritten value from the stale leader yet."
    })
}

/// A lost write needs an acknowledged write, and a crash that destroys every copy of it.
fn for_lost_write(session: &Session) -> &'static str {
    let cluster = session.oracles().truth();
    // `changed` is the event of a node's last change of process state, or the default if it had
    // none.
    let has_always_been_up = cluster.members().all(|(_, node)| node.changed == EventId::default());
    if cluster.logs().acknowledged() == 0 {
        "No write has been acknowledged yet."
    } else if has_always_been_up {
        "No node has crashed, so none has had to rely on its disk."
    } else {
        "No write is lost, because some node still had a copy of each."
    }
}

/// Counts the nodes that consider themselves leader and are not down.
fn count_leaders(session: &Session) -> usize {
    let members = session.oracles().truth().members();
    members
        .filter(|(_, node)| node.role.is_leading() && node.process_state != ProcessState::Down)
        .count()
}
