//! An exact, online linearizability checker for a single register.
//!
//! Every write in a run has a unique value, so each read identifies the write that it observed.
//! This makes the problem, which is NP-complete in general, tractable (Gibbons and Korach 1997,
//! "Testing shared memories", §4).
//!
//! Take all operations that wrote or read one value. The value's *zone* is the interval between
//! their earliest response and their latest invocation.
//!
//! - If the response comes first, the zone is *forward*: the register must have held the value
//!   throughout the zone.
//! - Otherwise it is *backward*: the register need only have held the value for an instant of it.
//!
//! ```text
//! operations   [write 1]   [write 2]   [read 1]
//! zone of 1            |-------------->|          forward
//! zone of 2                |<------|              backward
//! ```
//!
//! This read is stale: the register must hold 1 throughout its zone, which leaves no instant for 2.
//! In general, a history is linearizable if and only if no read precedes its write, no two forward
//! zones overlap, and no backward zone lies within a forward one.
//!
//! Responses are processed in time order. A zone's earliest response therefore never changes, zones
//! are created in that order, and the latest invocation only increases. So each response is checked
//! only against the neighbours of the one zone that it changes, in O(log n + clients).

use faultlab_sim::collections::ChunkedList;
use imbl::OrdMap;

/// One read or write of the register. Its times are logical: the trace record's number plus
/// `FIRST_TIME`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct RegisterOp {
    /// The request's `CallId::key`, or `INITIAL_WRITE_ID`.
    pub request_id: u64,
    /// Invocation time.
    pub invoked_at: u64,
    /// Response time, or `PENDING` if the operation is pending.
    pub responded_at: u64,
    /// Whether the operation is a read.
    pub is_read: bool,
}

/// The request ID of the implicit write of a register's initial state, which has no trace record.
pub(crate) const INITIAL_WRITE_ID: u64 = 0;
/// Logical time of the first trace record. Times 0 and 1 are the invocation and response of the
/// register's implicit initial write.
pub(crate) const FIRST_TIME: u64 = 2;
/// Placeholder for the response time of an operation that has no response yet. It is later than
/// every real time.
pub(crate) const PENDING: u64 = u64::MAX;

/// Index in `Register::zones` of the zone of the initial, empty state.
const INITIAL_ZONE: usize = 0;

/// The contents of a register. `None` is the initial, empty state.
type Value = Option<u64>;

/// The time interval of one value, between the earliest response and the latest invocation among
/// the operations that wrote or read it. The zone is *forward* if that response comes first, and
/// the register must then have held the value throughout. Otherwise it is *backward*.
#[derive(Clone, Copy, Debug)]
struct Zone {
    value: Value,
    /// Of the operations that wrote or read `value`, the one that completed first.
    first: RegisterOp,
    /// Of the operations that wrote or read `value`, the one that was invoked last.
    last: RegisterOp,
}

impl Zone {
    fn is_forward(&self) -> bool {
        self.first.responded_at < self.last.invoked_at
    }
}

/// Two operations, of which one completed before the other began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Precedence {
    pub earlier: RegisterOp,
    pub later: RegisterOp,
}

/// A contradiction in a register's history: value A must have been written before value B, and also
/// B before A.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cycle {
    pub first: Value,
    pub second: Value,
    /// Evidence that `first` precedes `second`: an operation on the former that completed
    /// before an operation on the latter began.
    pub first_before_second: Precedence,
    /// Evidence that `second` precedes `first`: an operation on the former that completed
    /// before an operation on the latter began.
    pub second_before_first: Precedence,
}

/// A linearizability violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Violation {
    /// A read returned a value whose write had not been invoked.
    Unwritten,
    /// A rejected write, and a read that returned its value.
    RejectedWriteRead(RegisterOp, RegisterOp),
    /// The history requires each of two values to have been written before the other.
    Cycle(Box<Cycle>),
}

/// The state of the linearizability check for one register.
#[derive(Clone, Debug)]
pub(crate) struct Register {
    /// Writes that have neither completed nor been observed by a completed read, by value. They may
    /// or may not have taken effect.
    pending: OrdMap<u64, RegisterOp>,
    /// Rejected writes, by value. They must never take effect.
    rejected: OrdMap<u64, RegisterOp>,
    /// One `Zone` per value that a completed operation wrote or read. A zone is the time interval
    /// in which the register held that value. Sorted by each zone's earliest response.
    zones: ChunkedList<Zone>,
    /// Index into `zones` for each value.
    zone_indexes: OrdMap<u64, usize>,
    /// Index into `zones` of each forward zone, an interval throughout which the register must have
    /// held one value. Keyed by the start of the interval.
    forward_zones: OrdMap<u64, usize>,
}

impl Register {
    /// Creates an empty register, modelled as an initial write of `None` before all other
    /// operations.
    pub(crate) fn new() -> Register {
        let initial_write = RegisterOp {
            request_id: INITIAL_WRITE_ID,
            invoked_at: 0,
            responded_at: 1,
            is_read: false,
        };
        let mut zones = ChunkedList::default();
        zones.push(Zone { value: None, first: initial_write, last: initial_write });
        Register {
            pending: OrdMap::new(),
            rejected: OrdMap::new(),
            zones,
            zone_indexes: OrdMap::new(),
            forward_zones: OrdMap::new(),
        }
    }

    /// Records the invocation of a write, which may take effect at any later time, or never.
    pub(crate) fn write_began(&mut self, value: u64, write: RegisterOp) {
        self.pending.insert(value, write);
    }

    /// Records the completion of a write. This never violates linearizability: unless a read has
    /// already returned its value, the write can be ordered after every operation that has
    /// completed so far.
    pub(crate) fn write_ended(&mut self, value: u64, responded_at: u64) {
        if let Some(write) = self.pending.remove(&value) {
            let write = RegisterOp { responded_at, ..write };
            self.open_zone(value, write, write);
        }
    }

    /// Records that a write was rejected and must have no effect.
    ///
    /// # Errors
    /// Fails if a read already returned the value. The register must not be used after an error.
    pub(crate) fn write_rejected(
        &mut self,
        value: u64,
        write: RegisterOp,
    ) -> Result<(), Violation> {
        self.pending.remove(&value);
        if let Some(&index) = self.zone_indexes.get(&value) {
            // The write never completed, so the first operation in its zone is a read.
            return Err(Violation::RejectedWriteRead(write, self.zones[index].first));
        }
        self.rejected.insert(value, write);
        Ok(())
    }

    /// Records the completion of a read.
    ///
    /// # Errors
    /// Fails if no ordering of the operations explains the value read. The history then stays
    /// non-linearizable, and the register must not be used again.
    pub(crate) fn read_ended(&mut self, value: Value, read: RegisterOp) -> Result<(), Violation> {
        let Some(value) = value else { return self.extend_zone(INITIAL_ZONE, read) };
        match self.zone_indexes.get(&value) {
            Some(&index) => self.extend_zone(index, read),
            None => self.read_pending_write(value, read),
        }
    }

    /// Records a read of a value on which no operation has completed before. Such a read cannot
    /// contradict the order of other values. It is valid as long as a pending write wrote the
    /// value.
    fn read_pending_write(&mut self, value: u64, read: RegisterOp) -> Result<(), Violation> {
        if let Some(write) = self.pending.remove(&value) {
            let last = if write.invoked_at < read.invoked_at { read } else { write };
            self.open_zone(value, read, last);
            return Ok(());
        }
        match self.rejected.get(&value) {
            Some(write) => Err(Violation::RejectedWriteRead(*write, read)),
            None => Err(Violation::Unwritten),
        }
    }

    fn open_zone(&mut self, value: u64, first: RegisterOp, last: RegisterOp) {
        self.zone_indexes.insert(value, self.zones.len());
        self.zones.push(Zone { value: Some(value), first, last });
    }

    /// Adds a read to the zone of its value, and checks the zone against its neighbours.
    fn extend_zone(&mut self, index: usize, read: RegisterOp) -> Result<(), Violation> {
        let zone = &mut self.zones[index];
        // A read changes the zone only if it is the latest operation to be invoked.
        if read.invoked_at <= zone.last.invoked_at {
            return Ok(());
        }
        let was_backward = !zone.is_forward();
        zone.last = read;
        let extended = *zone;

        // A zone that was already forward keeps its start, so it cannot newly conflict with an
        // earlier zone.
        if was_backward {
            self.check_earlier_zones(&extended)?;
        }
        // Later zones have their earliest response after a backward zone ends, so they cannot
        // conflict with it yet.
        if !extended.is_forward() {
            return Ok(());
        }
        // Index the zone if this read has made it forward.
        if was_backward {
            self.forward_zones.insert(extended.first.responded_at, index);
        }
        self.check_later_zones(index, &extended)
    }

    /// Fails if `zone`, the time interval of one value, conflicts with an earlier interval in which
    /// the register must have held a different value (a forward zone). Forward zones are disjoint,
    /// so only the latest needs checking.
    fn check_earlier_zones(&self, zone: &Zone) -> Result<(), Violation> {
        let start = zone.last.invoked_at.min(zone.first.responded_at);
        let Some((_, &index)) = self.forward_zones.get_prev(&start) else { return Ok(()) };
        let earlier = &self.zones[index];
        if earlier.last.invoked_at > zone.first.responded_at {
            return Err(cycle_violation(earlier, zone));
        }
        Ok(())
    }

    /// Checks `zone` against the zones created after it. `zone` must be a forward zone, an interval
    /// throughout which the register held one value.
    ///
    /// A later zone conflicts if its earliest response falls within `zone` and one of its
    /// operations was invoked after `zone` began. Every other zone that the scan visits had an
    /// operation pending when `zone` began, so there is at most one such zone per client.
    fn check_later_zones(&self, index: usize, zone: &Zone) -> Result<(), Violation> {
        for later_index in index + 1..self.zones.len() {
            let later = &self.zones[later_index];
            if later.first.responded_at >= zone.last.invoked_at {
                break;
            }
            if later.last.invoked_at > zone.first.responded_at {
                return Err(cycle_violation(zone, later));
            }
        }
        Ok(())
    }
}

fn cycle_violation(one: &Zone, other: &Zone) -> Violation {
    Violation::Cycle(Box::new(Cycle {
        first: one.value,
        second: other.value,
        first_before_second: Precedence { earlier: one.first, later: other.last },
        second_before_first: Precedence { earlier: other.first, later: one.last },
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(key: u64, invoked_at: u64, responded_at: u64) -> RegisterOp {
        RegisterOp { request_id: key, invoked_at, responded_at, is_read: true }
    }

    fn write(key: u64, invoked_at: u64) -> RegisterOp {
        RegisterOp { request_id: key, invoked_at, responded_at: PENDING, is_read: false }
    }

    fn cycle_violation(result: Result<(), Violation>) -> (Value, Value) {
        match result {
            Err(Violation::Cycle(clash)) => {
                assert!(
                    clash.first_before_second.earlier.responded_at
                        < clash.first_before_second.later.invoked_at,
                    "{clash:?}"
                );
                assert!(
                    clash.second_before_first.earlier.responded_at
                        < clash.second_before_first.later.invoked_at,
                    "{clash:?}"
                );
                (clash.first, clash.second)
            }
            other => panic!("no clash: {other:?}"),
        }
    }

    #[test]
    fn reading_an_overwritten_value_is_a_violation() {
        let mut register = Register::new();
        register.write_began(7, write(1, 2));
        register.write_ended(7, 3);
        register.write_began(9, write(2, 4));
        assert_eq!(register.read_ended(Some(7), read(3, 5, 6)), Ok(()));
        register.write_ended(9, 7);
        assert_eq!(
            cycle_violation(register.read_ended(Some(7), read(4, 8, 9))),
            (Some(7), Some(9))
        );
    }

    #[test]
    fn empty_read_is_valid_only_before_the_first_write_takes_effect() {
        let mut register = Register::new();
        register.write_began(7, write(1, 2));
        assert_eq!(register.read_ended(None, read(2, 3, 4)), Ok(()));
        assert_eq!(register.read_ended(Some(7), read(3, 5, 6)), Ok(()));
        assert_eq!(cycle_violation(register.read_ended(None, read(4, 7, 8))), (None, Some(7)));
    }

    #[test]
    fn reading_an_unwritten_value_is_a_violation() {
        let mut register = Register::new();
        assert_eq!(register.read_ended(Some(7), read(1, 2, 3)), Err(Violation::Unwritten));
    }

    #[test]
    fn reading_a_rejected_write_is_a_violation() {
        let refused = RegisterOp { responded_at: 6, ..write(1, 2) };
        let (early, late) = (read(2, 3, 5), read(2, 3, 8));
        let mut register = Register::new();
        register.write_began(7, write(1, 2));
        let mut other = register.clone();
        assert_eq!(register.read_ended(Some(7), early), Ok(()), "it may have taken effect");
        assert_eq!(
            register.write_rejected(7, refused),
            Err(Violation::RejectedWriteRead(refused, early))
        );
        assert_eq!(other.write_rejected(7, refused), Ok(()));
        assert_eq!(
            other.read_ended(Some(7), late),
            Err(Violation::RejectedWriteRead(refused, late))
        );
    }

    #[test]
    fn reads_cannot_alternate_between_two_values() {
        let mut register = Register::new();
        register.write_began(7, write(1, 2));
        register.write_began(9, write(2, 3));
        assert_eq!(register.read_ended(Some(7), read(3, 4, 5)), Ok(()));
        assert_eq!(register.read_ended(Some(9), read(4, 6, 7)), Ok(()));
        assert_eq!(
            cycle_violation(register.read_ended(Some(7), read(5, 8, 9))),
            (Some(7), Some(9))
        );
    }

    #[test]
    fn a_backward_zone_that_shrinks_into_a_forward_one_is_found() {
        let mut register = Register::new();
        register.write_began(9, write(1, 2));
        register.write_began(7, write(2, 3));
        // The first read of 9 starts at time 4, before the write of 7 completes at time 5. The
        // register may therefore have held 9 first and 7 afterwards.
        register.write_ended(7, 5);
        assert_eq!(register.read_ended(Some(9), read(3, 4, 7)), Ok(()));
        assert_eq!(register.read_ended(Some(7), read(4, 8, 9)), Ok(()));
        // The register must hold 7 from time 5 (write completed) to time 8 (read started). A read
        // that starts at time 6 and returns 9 therefore violates linearizability.
        assert_eq!(
            cycle_violation(register.read_ended(Some(9), read(5, 6, 10))),
            (Some(7), Some(9))
        );
    }

    #[test]
    fn a_forward_zone_that_grows_over_another_is_found() {
        let mut register = Register::new();
        register.write_began(7, write(1, 2));
        register.write_began(9, write(2, 3));
        register.write_ended(7, 4);
        assert_eq!(register.read_ended(Some(9), read(3, 5, 6)), Ok(()));
        assert_eq!(register.read_ended(Some(9), read(4, 7, 8)), Ok(()));
        assert_eq!(
            cycle_violation(register.read_ended(Some(7), read(5, 9, 10))),
            (Some(7), Some(9))
        );
    }
}
