//! How the result of a run appears in the tables of protocols and failure classes.

use crate::experiments::matrix::Judgement;
use crate::oracles::display_names::Category;
use crate::oracles::{State, display_names};
use crate::tui::widgets::theme::StyleRole;

/// The legend that explains the cell labels in the tables of protocols and failure classes.
pub(super) const LEGEND: &str = "✓ held · unsafe: safety violated · stalls: no progress · \
     ✓/x: varies by run · degraded: failed or slow requests, or false suspicions · – no scenario";

/// The result of running one protocol against one failure class. Variants are ordered from best to
/// worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    Held,
    /// A guarantee other than safety or progress was violated, such as a detector's accuracy.
    Degraded,
    Stalls,
    Unsafe,
}

impl Outcome {
    pub(super) fn from_judgement(judgement: &Judgement) -> Outcome {
        let category =
            judgement.property.map(|property| display_names::for_property(property).category());
        match judgement.state {
            State::Held => Outcome::Held,
            State::Stalled => Outcome::Stalls,
            State::Violated if category == Some(Category::Safety) => Outcome::Unsafe,
            State::Violated => Outcome::Degraded,
        }
    }

    pub(super) const fn label(self) -> (StyleRole, &'static str) {
        match self {
            Outcome::Held => (StyleRole::Contained, "✓"),
            Outcome::Degraded => (StyleRole::Paused, "degraded"),
            Outcome::Stalls => (StyleRole::Error, "stalls"),
            Outcome::Unsafe => (StyleRole::Failure, "unsafe"),
        }
    }
}

/// Returns the style and label of a table cell, given the outcomes of its runs. An entry of `runs`
/// is `None` if that run has not finished.
pub(super) fn cell_label(runs: &[Option<Outcome>]) -> (StyleRole, String) {
    if runs.contains(&None) {
        return (StyleRole::Muted, "…".to_owned());
    }
    let Some(worst) = runs.iter().flatten().max() else {
        return (StyleRole::Muted, "–".to_owned());
    };
    let (style, word) = worst.label();
    let is_mixed = *worst != Outcome::Held && runs.contains(&Some(Outcome::Held));
    (style, if is_mixed { format!("✓/{word}") } else { word.to_owned() })
}

/// Describes the result of one run in a sentence.
pub(super) fn describe(judgement: &Judgement) -> String {
    let result = judgement
        .property
        .map(display_names::for_property)
        .map_or("Guarantees held".to_owned(), |names| {
            format!("Violated: {} ({})", names.guarantee, names.violation)
        });
    let at = judgement.at.map(|at| format!(" at {at}")).unwrap_or_default();
    let expected = if judgement.as_expected { "as expected" } else { "NOT as expected" };
    format!("{result}{at}, {expected}.")
}
