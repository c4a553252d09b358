//! What a run still lacks for the violation that an exercise asks for.
//!
//! Each sentence states the first condition of that violation which the run does not meet.

use crate::lab::Session;
use crate::oracles::errors::stale_leader;
use crate::oracles::failures::{durable, linearizable};
use crate::oracles::{State, Verdict};

use crate::sim::{EventId, ProcessState};

const READ_INDEX: &str = "read_index";

fn for_stale_read(session: &Session, verdicts: &[Verdict]) -> Option<&'static str> {
    let checks_reads = session.scene().switches.iter().find(|it| it.0 == READ_INDEX)?.1;
    let stale = verdicts.iter().find(|it| it.property == stale_leader::KIND.property)?;
    let members = session.panel().truth().members();
    let leaders = members.filter(|it| it.1.role.leads() && it.1.life != ProcessState::Down).count();
    Some(if stale.state == State::Held {
        "No node has gone on leading after it was replaced."
    } else if leaders < 2 {
        "There was a stale leader, but it served no stale read, and now there is none."
    } else if checks_reads {
        "There is a stale leader, but it checks with a quorum before it answers a read."
    } else {
        "No client has read an overwritten value from the stale leader yet."
    })
}

fn for_lost_write(session: &Session) -> &'static str {
    let truth = session.panel().truth();
    let has_leader = truth.members().any(|it| it.1.role.leads() && it.1.life != ProcessState::Down);
    if truth.logs().acknowledged() == 0 {
        "No write has been acknowledged yet."
    } else if truth.members().all(|it| it.1.changed == EventId::default()) {
        "No node has crashed, so none has had to rely on its disk."
    } else if !has_leader {
        "A loss would show only in the log of a new leader, and there is none yet."
    } else {
        "The leader has every acknowledged write, so some node still had a copy of each."
    }
}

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
