//! The home screen's entries that the search would not find as a command, a term or a file.

use super::Choice;
use super::entries::{Entry, Page, Target, entries};
use crate::tui::screen_context::startup_options::EntryKind;
use crate::tui::screen_context::{Context, Place};

pub(crate) fn all(context: &Context<'_>) -> Vec<Place> {
    let place = |(index, entry): (usize, Entry<'_>)| {
        let Entry { target, name, about, .. } = entry;
        let (kind, name) = match target {
            Target::Page(Page::Glossary) | Target::Action(_) | Target::GuidedCase => return None,
            Target::ShortPath => ("course", name.trim().to_owned()),
            Target::Page(_) => ("list", name),
            Target::Incident(_) => ("outage", name),
            Target::Talk(_) | Target::EndTalk => ("talk", name),
            Target::Moment(_) => ("moment", format!("{name}: {about}")),
            Target::Protocol(_) => ("protocol", format!("{name} cluster")),
            Target::OnCall | Target::Design(None) => ("practice", name),
            Target::Design(Some(_)) => ("brief", about.clone()),
            Target::Choice(Choice::Listed(it)) if it.room == EntryKind::Replay => ("saved", name),
            Target::Choice(_) => return None,
        };
        Some(Place { index, kind, name, about })
    };
    entries(context).into_iter().enumerate().filter_map(place).collect()
}
