//! The rows at the bottom of the overview.
//!
//! From top to bottom: a status message or a suggestion, the *class bar*, which lists the key that
//! injects each class of failure, and hints for the other keys. Drawing functions return the
//! places where a click presses a key.

pub(crate) mod activation_hint;
pub(crate) mod failure_class_keys;
pub(crate) mod next_step_hint;
mod untried_class;

use faultlab_lab::{Fault, FaultStatus};
use next_step_hint::Next;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::summary::RunSummary;
use super::{Controls, Picture, RowAllocator};
use crate::tui::input::command::Command;
use crate::tui::views::timeline;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::key_row::{self, KeyHint, KeySpot};
use crate::tui::widgets::theme::StyleRole;

/// Minimum number of free rows needed to show the class bar. A lesson's text may leave fewer, in
/// which case the bar is omitted.
const CLASS_BAR_MIN_ROWS: u16 = 14;
/// Number of blank columns between the class bar and key hints in the same row.
const HINTS_GAP: u16 = 4;

/// The digits of the keys that inject these failure classes.
const CRASH_STOP_DIGIT: char = '1';
const CRASH_RECOVERY_DIGIT: char = '2';
const CORRELATED_DIGIT: char = '7';

/// Draws the keys, and above them a status message, the selected event or a suggestion.
pub(super) fn draw(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) -> Vec<KeySpot> {
    let mut buttons = draw_keys(summary.view.faults, options, controls, rows, buf);

    if let Some(message) = controls.status_message() {
        let is_long = has_long_status_message(controls, options, rows.remaining.width);
        let area = rows.bottom(if is_long { 2 } else { 1 });
        draw_notice(Some(message), options, &mut RowAllocator { remaining: area }, buf);
        return buttons;
    }
    if controls.is_in_talk() {
        return buttons;
    }

    let area = rows.bottom(1);
    // If the user has stepped to an event, describe that event in place of the suggestion.
    if options.event.is_some() && controls.picture == Picture::Cluster {
        timeline::draw_sentence(summary.view, options, area, buf);
    } else {
        let suggestion = next_step_hint::with_tour(summary, &controls.target, controls.keymap);
        let mut canvas = Canvas { buf, theme: options.theme, area };
        buttons.extend(draw_suggestion(&suggestion, &mut canvas));
    }
    buttons
}

/// Returns whether the status message needs two rows.
pub(super) fn has_long_status_message(
    controls: &Controls<'_>,
    options: &ViewOptions<'_>,
    width: u16,
) -> bool {
    let message = controls.status_message();
    message.is_some_and(|message| options.theme.substitute_names(message).width() > width.into())
}

/// Draws a suggestion's keys and prompt. A click anywhere on them presses all the keys in order.
fn draw_suggestion(suggestion: &Next, canvas: &mut Canvas<'_>) -> Vec<KeySpot> {
    let Next { key: keys, prompt, .. } = suggestion;
    let row = canvas.area;
    let mut x = row.x;
    if !keys.is_empty() {
        x = canvas.put(x, row.y, &format!(" {keys} "), StyleRole::Selection) + 1;
    }
    let end = canvas.put(x, row.y, prompt, StyleRole::Title);

    let area = Rect { width: end - row.x, ..row };
    keys.split_whitespace().map(|key| KeySpot { area, key: key.to_owned() }).collect()
}

/// Draws the class bar and the key hints.
///
/// The hints usually have a row of their own below the bar. If the bar wraps on a narrow screen,
/// only the main hints (heal, run, why and help) are shown, in the free end of the bar's last row.
fn draw_keys(
    faults: &[(Fault, FaultStatus)],
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) -> Vec<KeySpot> {
    let area = rows.remaining;
    let main_hints = main_hints(faults, controls);
    // The hints may be cut down to the main ones only if one of those is first, or second after the
    // hint about the fault's target. Otherwise the list starts with a way out of this screen, which
    // must not be dropped.
    let starts_with_main_hints = controls.keys.iter().take(2).any(|hint| main_hints.contains(hint));
    let class_bar = failure_class_keys::rows(controls.keymap, faults, options.theme, area.width);

    let mut buttons = match &class_bar[..] {
        // The bar has at least two rows.
        [_, .., last_row] if starts_with_main_hints && !controls.is_in_talk() => {
            let x = area.x + last_row.width() as u16 + HINTS_GAP;
            let y = area.bottom().saturating_sub(1);
            let beside_bar = Rect::new(x, y, area.right().saturating_sub(x), 1);
            let main_controls = Controls { keys: main_hints, ..controls.clone() };
            draw_key_hints(&main_controls, options, beside_bar, buf)
        }
        _ => draw_key_hints(controls, options, rows.bottom(1), buf),
    };
    buttons.extend(draw_class_bar(faults, options, controls, rows, buf));
    buttons
}

/// Selects the few key hints that are shown beside a wrapped class bar.
fn main_hints(faults: &[(Fault, FaultStatus)], controls: &Controls<'_>) -> Vec<KeyHint> {
    let mut hints = hints_for(&[Command::Heal, Command::Run, Command::Why], controls);
    // Until there is a fault to heal or explain, the key for going back takes their place.
    if faults.is_empty() {
        hints.extend(hints_for(&[Command::Back], controls));
    }
    hints.extend(hints_for(&[Command::Help], controls));
    hints
}

fn hints_for(actions: &[Command], controls: &Controls<'_>) -> Vec<KeyHint> {
    let keys: Vec<String> = actions.iter().map(|action| controls.keymap.key(*action)).collect();
    controls.keys.iter().filter(|(key, _)| keys.contains(key)).cloned().collect()
}

/// Draws the class bar, unless a talk or a lesson question is handling key presses.
pub(super) fn draw_class_bar(
    faults: &[(Fault, FaultStatus)],
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) -> Vec<KeySpot> {
    let has_room = rows.remaining.height >= CLASS_BAR_MIN_ROWS;
    if controls.is_in_talk() || controls.keys.is_empty() || !has_room {
        return Vec::new();
    }
    let bar =
        failure_class_keys::rows(controls.keymap, faults, options.theme, rows.remaining.width);
    key_row::draw(&bar, rows.bottom(bar.len() as u16), buf)
}

/// Draws a row of key hints, omitting those that do not fit.
pub(super) fn draw_key_hints(
    controls: &Controls<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) -> Vec<KeySpot> {
    key_row::draw(&[controls.key_row(options.theme, area.width)], area, buf)
}

/// Draws a status message, if there is one, in the last two rows.
pub(super) fn draw_notice(
    text: Option<&str>,
    options: &ViewOptions<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) {
    let Some(text) = text else { return };
    let mut remaining = rows.bottom(2);
    let mut canvas = Canvas { buf, theme: options.theme, area: remaining };
    for line in text.lines() {
        remaining = canvas.paragraph(remaining, StyleRole::Accent, line);
    }
}
