//! Lays out the numbered choices of a lesson's question or task, and marks those already tried.
//!
//! A *beat* is one page of a lesson, and the *turn* records the learner's choices on it.

use faultlab_course::lessons::course::format::{Beat, ChoiceTexts};

use super::LessonScreen;
use crate::tui::page::choices::{Choice, Choices, Look};

/// Decides how to draw the choice at `index`.
fn look(screen: &LessonScreen, index: usize) -> Look {
    let turn = screen.player.turn();
    let is_animating = screen.is_animating();
    let is_being_played = is_animating && turn.latest_choice() == Some(index);
    if screen.selected == Some(index) || is_being_played {
        return Look::Selected;
    }

    if let Some(is_right) = turn.result_of(index) {
        return if is_right { Look::Right } else { Look::Wrong };
    }

    // An answered question reveals its right option once the animation is over.
    if let Beat::Ask { options, .. } = screen.player.beat()
        && !turn.chosen.is_empty()
    {
        return if options[index].is_right() && !is_animating { Look::Right } else { Look::Other };
    }
    Look::Open
}

fn lay_out(beat: &Beat, look: impl Fn(usize) -> Look, width: u16) -> Choices {
    let mut choices = Vec::new();
    for (index, ChoiceTexts { label, .. }) in beat.choices().into_iter().enumerate() {
        choices.push(Choice { number: index + 1, text: label.to_owned(), look: look(index) });
    }
    Choices::new(&choices, width)
}

/// Returns the most rows that the choices of a beat can take.
pub(super) fn height(beat: &Beat, width: u16) -> u16 {
    // Measure every choice with a mark after it, since the mark can make it wrap.
    lay_out(beat, |_| Look::Wrong, width).rows.len() as u16
}

pub(super) fn current(screen: &LessonScreen, width: u16) -> Choices {
    lay_out(screen.player.beat(), |index| look(screen, index), width)
}
