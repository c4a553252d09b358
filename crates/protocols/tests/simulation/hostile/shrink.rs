//! Removes the faults and settings that a failure does not need.

use super::case::Case;
use super::judge::{Failure, judge};

/// A hostile run that consists of removable parts.
pub trait Shrinkable: Clone + std::panic::RefUnwindSafe {
    fn seed(&self) -> u64;

    /// Formats the scenario file, which expects `property` to hold.
    fn file(&self, property: Option<&str>) -> String;

    /// Runs the case, and finds the first claim that it breaks.
    fn judge(&self) -> Option<Failure>;

    /// Counts its settings and faults.
    fn size(&self) -> usize;

    /// Removes one part, counting the settings first and then the faults. Returns `None` if the
    /// claims depend on that part.
    fn without(&self, index: usize) -> Option<Self>;
}

/// Returns a case that breaks the same claim, and from which nothing more can be removed.
pub fn shrink<C: Shrinkable>(mut case: C, mut failure: Failure) -> (C, Failure) {
    loop {
        let before = case.size();
        // From the end, so that a removal does not move the parts that are still to be tried.
        for index in (0..before).rev() {
            let Some(smaller) = case.without(index) else { continue };
            if let Some(found) = smaller.judge().filter(|found| found.claim == failure.claim) {
                (case, failure) = (smaller, found);
            }
        }
        if case.size() == before {
            return (case, failure);
        }
    }
}

impl Shrinkable for Case {
    fn seed(&self) -> u64 {
        self.seed
    }

    fn file(&self, property: Option<&str>) -> String {
        self.text(property)
    }

    fn judge(&self) -> Option<Failure> {
        judge(self)
    }

    fn size(&self) -> usize {
        self.cluster.settings.len() + self.faults.len()
    }

    fn without(&self, index: usize) -> Option<Case> {
        let mut smaller = self.clone();
        match self.cluster.settings.get(index) {
            Some(setting) if setting.is_needed => return None,
            Some(_) => drop(smaller.cluster.settings.remove(index)),
            None => drop(smaller.faults.remove(index - self.cluster.settings.len())),
        }
        Some(smaller)
    }
}
