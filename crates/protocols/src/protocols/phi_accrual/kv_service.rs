//! A small key-value service on each node, whose health the heartbeats do not reflect.

use faultlab_sim::{Op, Outbox, Outcome, Reaction};
use imbl::OrdMap;

use super::{PhiAccrual, State};

/// Maximum number of keys per node. Writes that would add more are rejected.
pub(crate) const KEYS_MAX: usize = 10_000;

/// A node's keys and values, which it keeps on its disk too.
pub type Stable = OrdMap<u64, u64>;

/// A write of one value to the disk.
#[derive(Clone, Copy, Debug)]
pub struct Delta {
    pub(super) key: u64,
    pub(super) value: u64,
}

impl PhiAccrual {
    /// Serves a request from the node's local, unreplicated store.
    pub(super) fn serve(state: &mut State, op: Op, out: &mut Outbox<PhiAccrual>) -> Outcome {
        match op {
            Op::Read { key } => Outcome::Read(state.store.get(&key).copied()),
            Op::Write { key, value } => {
                if state.store.len() >= KEYS_MAX && !state.store.contains_key(&key) {
                    return Outcome::Refused;
                }
                state.store.insert(key, value);
                out.react(Reaction::Replicates);
                out.save(Delta { key, value });
                Outcome::Written
            }
        }
    }
}
