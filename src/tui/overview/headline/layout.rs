//! Fits the headline's sentences into the rows beside its word. From top to bottom:
//!
//! - The earlier steps of a *walkthrough*, the numbered list of events that follow from a fault.
//!   The latest steps are kept if not all fit.
//! - The *explanation*: the headline's own two sentences.
//! - The *topic* sentence, about the request or election that the picture follows.
//!
//! A sentence is shown whole or not at all.

use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::spans::{self, Spans};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The sentences around the headline's explanation, which are shown if there is room.
#[derive(Debug, Default)]
pub(in crate::tui::overview) struct ExtraText {
    /// The sentence about the request, election or other topic that the picture follows.
    pub topic: String,
    /// If the headline is a step or the verdict of a walkthrough, the steps before it.
    pub earlier_steps: Option<Vec<String>>,
}

impl ExtraText {
    pub(crate) const fn is_walkthrough(&self) -> bool {
        self.earlier_steps.is_some()
    }

    /// Returns whether a walkthrough's two sentences need more than `height` rows. The second would
    /// then be dropped, although it makes the point of the verdict.
    pub(crate) fn is_cramped(
        &self,
        explanation: &[String; 2],
        width: usize,
        height: usize,
    ) -> bool {
        if !self.is_walkthrough() {
            return false;
        }
        let sentences = explanation.iter().filter(|sentence| !sentence.is_empty());
        let needed: usize = sentences.map(|sentence| wrapped(sentence, width).len()).sum();
        needed > height
    }

    /// Wraps the explanation, and as much of the extra text as fits. Returns one span for each row.
    pub(crate) fn wrap(
        &self,
        explanation: &[String; 2],
        theme: &Theme,
        width: usize,
        height: usize,
    ) -> Spans {
        // `substitute_names` replaces addresses with display names, which changes the width, so it
        // comes before wrapping.
        let explanation =
            explanation.each_ref().map(|text| theme.substitute_names(text).into_owned());
        let topic = wrap_text(StyleRole::Accent, &theme.substitute_names(&self.topic), width);
        let Some(earlier_steps) = &self.earlier_steps else {
            return wrap_above_topic(&explanation, topic, width, height);
        };

        let mut lines = wrap_explanation(&explanation, width, height);
        for step in earlier_steps.iter().rev() {
            let step_lines = wrap_text(StyleRole::Muted, &theme.substitute_names(step), width);
            if lines.len() + step_lines.len() > height {
                break;
            }
            lines.splice(..0, step_lines);
        }
        if lines.len() + topic.len() <= height {
            lines.extend(topic);
        }
        lines
    }
}

/// Wraps the explanation into the rows that the topic leaves, and appends the topic. If not even
/// the first sentence fits there, omits the topic instead.
fn wrap_above_topic(explanation: &[String; 2], topic: Spans, width: usize, height: usize) -> Spans {
    let mut lines = wrap_explanation(explanation, width, height.saturating_sub(topic.len()));
    if lines.is_empty() && !explanation[0].is_empty() {
        return wrap_explanation(explanation, width, height);
    }
    lines.extend(topic);
    lines
}

/// Wraps the two parts of the headline's explanation into at most `height` rows. If they do not
/// fit, cuts `second` to its first sentence, or else omits it. Never truncates a sentence.
pub(in crate::tui::overview) fn wrap_explanation(
    [first, second]: &[String; 2],
    width: usize,
    height: usize,
) -> Spans {
    let shortened = second.split_once(". ").map(|(sentence, _)| format!("{sentence}."));
    let endings = [Some(second.as_str()), shortened.as_deref(), Some("")];
    for ending in endings.into_iter().flatten() {
        let mut lines = wrap_text(StyleRole::Title, first, width);
        lines.extend(wrap_text(StyleRole::Text, ending, width));
        if lines.len() <= height {
            return lines;
        }
    }
    Vec::new()
}

fn wrap_text(style: StyleRole, text: &str, width: usize) -> Spans {
    spans::paragraph(style, text, width).concat()
}
