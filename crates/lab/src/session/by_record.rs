//! A map from trace records to extra details, such as what a message carried. Only some records
//! have an entry. The trace evicts its oldest records, and the map gradually drops their entries.

use faultlab_sim::EventId;
use imbl::Vector;

#[derive(Clone, Debug)]
pub(super) struct ByRecord<T: Copy> {
    /// Sorted by record.
    entries: Vector<Entry<T>>,
}

#[derive(Clone, Debug)]
struct Entry<T> {
    record: EventId,
    fact: T,
}

impl<T: Copy> Default for ByRecord<T> {
    fn default() -> ByRecord<T> {
        ByRecord { entries: Vector::new() }
    }
}

impl<T: Copy> ByRecord<T> {
    /// Adds facts about new records. `oldest` is the oldest record that the trace still has. Each
    /// new entry displaces one entry from before `oldest`, if there is any, which bounds the memory
    /// use.
    pub(crate) fn extend(&mut self, facts: Vec<(EventId, T)>, oldest: EventId) {
        for (record, fact) in facts {
            if self.entries.front().is_some_and(|entry| entry.record < oldest) {
                self.entries.pop_front();
            }
            self.entries.push_back(Entry { record, fact });
        }
    }

    pub(crate) fn get(&self, id: EventId) -> Option<T> {
        let index = self.entries.binary_search_by_key(&id, |entry| entry.record).ok()?;
        Some(self.entries[index].fact)
    }

    /// Forgets the record `from` and all later ones.
    pub(crate) fn truncate(&mut self, from: EventId) {
        let (Ok(index) | Err(index)) =
            self.entries.binary_search_by_key(&from, |entry| entry.record);
        self.entries.truncate(index);
    }
}
