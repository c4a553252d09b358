//! The options of a question, or the actions of a task.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::LessonScreen;
use crate::lessons::story::format::Beat;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The room that a choice takes besides its text: its number, its mark and a gap.
const EXTRA: u16 = 7;

/// Returns the column and the row of each choice. They are side by side if they all fit.
fn places(beat: &Beat, width: u16) -> Vec<(u16, u16)> {
    let widths: Vec<u16> =
        beat.choices().iter().map(|it| it.0.width().min(500) as u16 + EXTRA).collect();
    let is_one_row = widths.iter().sum::<u16>() <= width + 3;
    let place = |index: usize| {
        if is_one_row { (widths[..index].iter().sum(), 0) } else { (0, index as u16) }
    };
    (0..widths.len()).map(place).collect()
}

pub(super) fn height(beat: &Beat, width: u16) -> u16 {
    places(beat, width).last().map_or(0, |it| it.1 + 1)
}

fn look(screen: &LessonScreen, index: usize) -> (StyleRole, &'static str) {
    let (beat, is_moving) = (screen.player.beat(), screen.played_us.is_some());
    let chosen = &screen.player.turn().chosen;
    let is_latest = chosen.last().is_some_and(|it| it.0 == index);
    match (beat, chosen.iter().find(|it| it.0 == index).map(|it| it.1)) {
        _ if screen.selected == Some(index) || is_latest && is_moving => (StyleRole::Selection, ""),
        (_, Some(true)) => (StyleRole::Title, " ✓"),
        (_, Some(false)) => (StyleRole::Muted, " ✖"),
        (Beat::Ask { options, .. }, None) if !chosen.is_empty() => {
            if options[index].is_right() && !is_moving {
                (StyleRole::Title, " ✓")
            } else {
                (StyleRole::Muted, "")
            }
        }
        _ => (StyleRole::Text, ""),
    }
}

pub(super) fn draw(screen: &LessonScreen, area: Rect, canvas: &mut Canvas<'_>, drawn: &mut Drawn) {
    let beat = screen.player.beat();
    for (index, (choice, (x, y))) in
        beat.choices().into_iter().zip(places(beat, area.width)).enumerate()
    {
        let ((style, mark), x, y) = (look(screen, index), area.x + x, area.y + y);
        let end = canvas.put(x, y, &format!("{} {}{mark}", index + 1, choice.0), style);
        if style != StyleRole::Selection {
            canvas.put(x, y, &(index + 1).to_string(), StyleRole::Accent);
        }
        drawn.rows.push((Rect::new(x, y, end.saturating_sub(x), 1), index));
    }
}
