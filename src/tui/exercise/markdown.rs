//! The Markdown of lesson formats 1 and 2: paragraphs, lists, bold, italics and code.

use crate::tui::widgets::spans::{Spans, reflow};
use crate::tui::widgets::theme::StyleRole;

/// Returns the text up to the next change of style, that style if it is marked, and the rest.
fn next_span(text: &str) -> (&str, Option<StyleRole>, &str) {
    const MARKS: [(&str, StyleRole); 3] =
        [("**", StyleRole::Title), ("*", StyleRole::Accent), ("`", StyleRole::Message)];
    for (mark, style) in MARKS {
        if let Some((inside, after)) = text.strip_prefix(mark).and_then(|t| t.split_once(mark))
            && !inside.is_empty()
        {
            return (inside, Some(style), after);
        }
    }
    let first = text.chars().next().map_or(0, char::len_utf8);
    let end = text[first..].find(['*', '`']).map_or(text.len(), |at| first + at);
    (&text[..end], None, &text[end..])
}

pub(super) fn inline(mut text: &str, style: StyleRole) -> Spans {
    let mut spans = Spans::new();
    while !text.is_empty() {
        let (inside, marked, after) = next_span(text);
        spans.push((marked.unwrap_or(style), inside.to_owned()));
        text = after;
    }
    spans
}

pub(super) fn rows(text: &str, style: StyleRole, width: u16) -> Vec<Spans> {
    let item = |line: &'_ str| line.trim_start().starts_with("- ");
    let paragraph = |text: &str| -> Vec<Spans> {
        let lines: Vec<&str> = text.lines().collect();
        let part = |lines: &[&str]| match lines[0].trim_start().strip_prefix("- ") {
            Some(text) => reflow(
                &[vec![(StyleRole::Muted, "· ".to_owned())], inline(text, style)].concat(),
                2,
                width,
            ),
            None => reflow(&inline(&lines.join(" "), style), 0, width),
        };
        lines.chunk_by(|one, next| !item(one) && !item(next)).flat_map(part).collect()
    };
    text.split("\n\n").map(paragraph).collect::<Vec<_>>().join(&Spans::new())
}
