//! The settings that have been typed into the search, for recalling them as in a shell.

/// The most entries that are kept.
const ENTRIES_MAX: usize = 50;

#[derive(Debug, Default)]
pub(crate) struct SettingHistory {
    /// Oldest first.
    entries: Vec<String>,
    /// The entry that has been recalled, and the text that it has replaced.
    recalled: Option<(usize, String)>,
}

impl SettingHistory {
    pub const EMPTY: SettingHistory = SettingHistory { entries: Vec::new(), recalled: None };

    pub const fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub fn add(&mut self, text: &str) {
        let text = text.trim();
        self.entries.retain(|entry| entry != text);
        if self.entries.len() == ENTRIES_MAX {
            self.entries.remove(0);
        }
        self.entries.push(text.to_owned());
    }

    /// Ends a walk through the entries, because the user has typed something.
    pub fn leave(&mut self) {
        self.recalled = None;
    }

    /// Goes to the previous entry that begins with the typed text, and returns it.
    pub fn earlier(&mut self, text: &str) -> Option<String> {
        let (end, typed) = self.recalled.clone().unwrap_or((self.entries.len(), text.to_owned()));
        let index = self.entries[..end].iter().rposition(|entry| begins_with(entry, &typed))?;
        self.recalled = Some((index, typed));
        Some(self.entries[index].clone())
    }

    /// Goes to the next such entry, or back to the typed text, and returns it.
    pub fn later(&mut self) -> Option<String> {
        let (here, typed) = self.recalled.take()?;
        let mut rest = self.entries.iter().enumerate().skip(here + 1);
        let Some((index, entry)) = rest.find(|(_, entry)| begins_with(entry, &typed)) else {
            return Some(typed);
        };
        self.recalled = Some((index, typed));
        Some(entry.clone())
    }
}

fn begins_with(entry: &str, typed: &str) -> bool {
    entry.replace(' ', "").starts_with(&typed.replace(' ', ""))
}
