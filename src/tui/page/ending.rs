//! The layout of a last page: labels on the left, and their text on the right.

use crate::lessons::Exercise;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

const LABEL: u16 = 13;

/// Returns the columns that the text gets on a page of this width.
pub(crate) fn text_width(page: u16) -> u16 {
    page.saturating_sub(LABEL).max(1)
}

/// Puts each label beside the first row of its text, with a blank row between two of them.
pub(crate) fn rows<'a>(sections: impl Iterator<Item = (&'a str, Vec<Spans>)>) -> Vec<Spans> {
    let mut rows = Vec::new();
    for (label, text) in sections {
        rows.extend((!rows.is_empty()).then(Spans::new));
        for (index, row) in text.into_iter().enumerate() {
            let label = format!("{:1$}", if index == 0 { label } else { "" }, usize::from(LABEL));
            rows.push([vec![(StyleRole::Title, label)], row].concat());
        }
    }
    rows
}

pub(crate) fn practice(exercise: Exercise) -> String {
    match exercise {
        Exercise::OnCall => "An on-call case of a class that you have met.".to_owned(),
        Exercise::Brief(name) => {
            format!("A design brief: {}.", crate::design::find(name).map_or("", |it| &it.title))
        }
    }
}
