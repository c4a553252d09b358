//! Lays out the last page of a lesson, a review or the exam: labels on the left, and their text on
//! the right.

use faultlab_course::lessons::Practice;

use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

const LABEL_WIDTH: u16 = 13;

/// Returns the columns that the text gets on a page of this width.
pub(crate) fn text_width(page_width: u16) -> u16 {
    page_width.saturating_sub(LABEL_WIDTH).max(1)
}

/// Puts each section's label beside the first row of its text, with a blank row between sections.
pub(crate) fn rows<'a>(sections: impl Iterator<Item = (&'a str, Vec<Spans>)>) -> Vec<Spans> {
    let label_width = usize::from(LABEL_WIDTH);
    let mut rows = Vec::new();
    for (label, text_rows) in sections {
        if !rows.is_empty() {
            rows.push(Spans::new());
        }
        for (index, mut row) in text_rows.into_iter().enumerate() {
            let margin = if index == 0 { label } else { "" };
            row.insert(0, (StyleRole::Title, format!("{margin:label_width$}")));
            rows.push(row);
        }
    }
    rows
}

/// Describes the practice that is suggested after a lesson.
pub(crate) fn practice(exercise: Practice) -> String {
    match exercise {
        Practice::OnCall => "An on-call case of a class that you have met.".to_owned(),
        Practice::Brief(name) => {
            let title = faultlab_course::design::find(name).map_or("", |brief| &brief.title);
            format!("A design brief: {title}.")
        }
    }
}
