//! Offers the home screen's entries to the search palette.

use super::Choice;
use super::entries::{Entry, Page, Target, entries};
use crate::tui::screen::Context;
use crate::tui::screen::startup_options::{EntryKind, HomeEntry};

/// An entry of the home screen, as the search shows it.
#[derive(Clone, Debug)]
pub(crate) struct SearchEntry {
    /// Its index among the home screen's entries.
    pub index: usize,
    /// What sort of entry it is, such as `outage` or `talk`.
    pub kind: &'static str,
    pub name: String,
    pub description: String,
}

/// Lists the entries that the search would not already find as a command, a term or a file.
pub(crate) fn all(context: &Context<'_>) -> Vec<SearchEntry> {
    let entries = entries(context).into_iter().enumerate();
    entries.filter_map(|(index, entry)| to_search_entry(index, entry)).collect()
}

/// Labels an entry with its kind, and gives it a name that makes sense outside its list. Returns
/// `None` if the search finds the entry in another way.
fn to_search_entry(index: usize, entry: Entry<'_>) -> Option<SearchEntry> {
    let Entry { target, name, description: about, .. } = entry;
    let (kind, name) = match target {
        Target::Page(Page::Glossary) | Target::Command(_) | Target::GuidedCase => return None,
        Target::ShortPath => ("course", name.trim().to_owned()),
        Target::Page(_) => ("list", name),
        Target::Incident(_) => ("outage", name),
        Target::Talk(_) | Target::EndTalk => ("talk", name),
        Target::Moment(_) => ("moment", format!("{name}: {about}")),
        Target::Protocol(_) => ("protocol", format!("{name} cluster")),
        Target::OnCall | Target::Design(None) => ("practice", name),
        Target::Design(Some(_)) => ("brief", about.clone()),
        Target::Choice(Choice::Listed(HomeEntry { kind: EntryKind::Replay, .. })) => {
            ("saved", name)
        }
        Target::Choice(_) => return None,
    };
    Some(SearchEntry { index, kind, name, description: about })
}
