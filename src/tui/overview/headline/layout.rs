//! Fits the headline's sentences into the rows beside its word.

use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::spans;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The sentences around the headline's own, which are shown if there is room.
#[derive(Debug, Default)]
pub(in crate::tui::overview) struct Aside {
    /// The sentence about the followed topic.
    pub topic: String,
    /// The earlier events, if the headline is that of a walkthrough.
    pub earlier: Option<Vec<String>>,
}

impl Aside {
    /// Returns whether a walkthrough's verdict would lose its second sentence, which is its point.
    pub fn is_cramped(&self, says: &[String; 2], room: usize, rows: usize) -> bool {
        self.earlier.is_some()
            && says
                .iter()
                .filter(|it| !it.is_empty())
                .map(|it| wrapped(it, room).len())
                .sum::<usize>()
                > rows
    }

    pub fn wrap(
        &self,
        says: &[String; 2],
        theme: &Theme,
        room: usize,
        rows: usize,
    ) -> Vec<(StyleRole, String)> {
        let says = says.each_ref().map(|text| theme.tell(text).into_owned());
        let Some(earlier) = &self.earlier else {
            return wrap_with_topic(&says, &theme.tell(&self.topic), room, rows);
        };
        let styled = |style, text: &str| spans::paragraph(style, &theme.tell(text), room).concat();
        let mut lines = wrap_explanation(&says, room, rows);
        for event in earlier.iter().rev().map(|it| styled(StyleRole::Muted, it)) {
            if lines.len() + event.len() > rows {
                break;
            }
            lines.splice(..0, event);
        }
        let topic = styled(StyleRole::Accent, &self.topic);
        if lines.len() + topic.len() <= rows {
            lines.extend(topic);
        }
        lines
    }
}

/// Wraps the explanation and, beneath it, the sentence about the followed topic if there is room.
fn wrap_with_topic(
    says: &[String; 2],
    topic: &str,
    room: usize,
    rows: usize,
) -> Vec<(StyleRole, String)> {
    let topic = spans::paragraph(StyleRole::Accent, topic, room).concat();
    let mut lines = wrap_explanation(says, room, rows.saturating_sub(topic.len()));
    if lines.is_empty() && !says[0].is_empty() {
        return wrap_explanation(says, room, rows);
    }
    lines.extend(topic);
    lines
}

/// Wraps the two parts of the headline's explanation into at most `rows` rows. If they do not fit,
/// cuts `second` to its first sentence, or else omits it. Never truncates a sentence.
pub(in crate::tui::overview) fn wrap_explanation(
    [first, second]: &[String; 2],
    room: usize,
    rows: usize,
) -> Vec<(StyleRole, String)> {
    let shorter = second.split_once(". ").map(|(begin, _)| format!("{begin}."));
    let candidates = [Some(second.clone()), shorter, Some(String::new())];
    let broken = |second: String| {
        let first = spans::paragraph(StyleRole::Title, first, room);
        [first, spans::paragraph(StyleRole::Text, &second, room)].concat().concat()
    };
    let mut candidates = candidates.into_iter().flatten().map(broken);
    candidates.find(|lines| lines.len() <= rows).unwrap_or_default()
}
