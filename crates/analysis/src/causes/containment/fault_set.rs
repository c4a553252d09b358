//! A set of the faults that a containment search follows through the trace.
//!
//! The search keeps a set for many records, so a set is one integer. It identifies each fault by
//! its position in the search's list of suspects.

use std::ops::{BitAnd, BitOr, BitOrAssign};

/// Bit `i` is set if the set contains the suspect at position `i`.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FaultSet(u64);

impl FaultSet {
    pub(crate) const EMPTY: FaultSet = FaultSet(0);
    /// The number of suspects that a set can tell apart.
    pub(crate) const CAPACITY: usize = 64;

    /// Returns the set of just the suspect at `position`.
    pub(crate) const fn only(position: usize) -> FaultSet {
        FaultSet(1 << position)
    }

    pub(crate) const fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(crate) const fn contains(self, position: usize) -> bool {
        self.0 & (1 << position) != 0
    }
}

impl BitOr for FaultSet {
    type Output = FaultSet;

    fn bitor(self, other: FaultSet) -> FaultSet {
        FaultSet(self.0 | other.0)
    }
}

impl BitOrAssign for FaultSet {
    fn bitor_assign(&mut self, other: FaultSet) {
        self.0 |= other.0;
    }
}

impl BitAnd for FaultSet {
    type Output = FaultSet;

    fn bitand(self, other: FaultSet) -> FaultSet {
        FaultSet(self.0 & other.0)
    }
}
