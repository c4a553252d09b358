//! The choices of a question or a task, as far as they have been tried.

use super::LessonScreen;
use crate::lessons::course::format::Beat;
use crate::tui::page::choices::{Choice, Choices, Look};

fn look(screen: &LessonScreen, index: usize) -> Look {
    let (beat, is_moving) = (screen.player.beat(), screen.played_us.is_some());
    let chosen = &screen.player.turn().chosen;
    let is_latest = chosen.last().is_some_and(|it| it.0 == index);
    match (beat, chosen.iter().find(|it| it.0 == index).map(|it| it.1)) {
        _ if screen.selected == Some(index) || is_latest && is_moving => Look::Selected,
        (_, Some(true)) => Look::Right,
        (_, Some(false)) => Look::Wrong,
        (Beat::Ask { options, .. }, None) if !chosen.is_empty() => {
            if options[index].is_right() && !is_moving { Look::Right } else { Look::Other }
        }
        _ => Look::Open,
    }
}

fn lay_out(beat: &Beat, look: impl Fn(usize) -> Look, width: u16) -> Choices {
    let choice = |(index, (text, _)): (usize, (&str, &str))| Choice {
        number: index + 1,
        text: text.to_owned(),
        look: look(index),
    };
    Choices::new(&beat.choices().into_iter().enumerate().map(choice).collect::<Vec<_>>(), width)
}

/// Returns the most rows that the choices of a beat can take.
pub(super) fn height(beat: &Beat, width: u16) -> u16 {
    lay_out(beat, |_| Look::Wrong, width).rows.len() as u16
}

pub(super) fn current(screen: &LessonScreen, width: u16) -> Choices {
    lay_out(screen.player.beat(), |index| look(screen, index), width)
}
