//! The settings that have been typed into the search, for recalling them as in a shell.

/// The most entries that are kept.
const ENTRIES_MAX: usize = 50;

#[derive(Debug, Default)]
pub(crate) struct SettingHistory {
    /// Oldest first.
    entries: Vec<String>,
    recalled: Option<Recalled>,
}

/// The entry that the text field is showing.
#[derive(Debug)]
struct Recalled {
    index: usize,
    /// The text that the user had typed before recalling any entry.
    typed: String,
}

impl SettingHistory {
    pub(crate) const fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Adds an entry as the newest. Removes an earlier copy of it, or the oldest entry if full.
    pub(crate) fn add(&mut self, text: &str) {
        let text = text.trim();
        self.entries.retain(|entry| entry != text);
        if self.entries.len() == ENTRIES_MAX {
            self.entries.remove(0);
        }
        self.entries.push(text.to_owned());
    }

    /// Stops recalling, so that `earlier` starts again from the newest entry. Call this when the
    /// user types something.
    pub(crate) fn leave(&mut self) {
        self.recalled = None;
    }

    /// Goes to the previous entry that begins with the typed text, and returns it.
    pub(crate) fn earlier(&mut self, text: &str) -> Option<String> {
        let (end, typed) = match &self.recalled {
            Some(recalled) => (recalled.index, recalled.typed.clone()),
            None => (self.entries.len(), text.to_owned()),
        };
        let index = self.entries[..end].iter().rposition(|entry| begins_with(entry, &typed))?;
        self.recalled = Some(Recalled { index, typed });
        Some(self.entries[index].clone())
    }

    /// Goes to the next such entry, or back to the typed text, and returns it.
    pub(crate) fn later(&mut self) -> Option<String> {
        let Recalled { index: current, typed } = self.recalled.take()?;
        let mut newer = self.entries.iter().enumerate().skip(current + 1);
        let Some((index, entry)) = newer.find(|(_, entry)| begins_with(entry, &typed)) else {
            return Some(typed);
        };
        self.recalled = Some(Recalled { index, typed });
        Some(entry.clone())
    }
}

/// Returns whether `entry` begins with `typed`, ignoring spaces.
fn begins_with(entry: &str, typed: &str) -> bool {
    entry.replace(' ', "").starts_with(&typed.replace(' ', ""))
}
