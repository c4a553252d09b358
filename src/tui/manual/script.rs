//! The list of what has been done to the run, and of the script's next lines.

use ratatui::layout::Rect;

use crate::lab::text::fault_descriptions::{fault_name, names};
use crate::lab::{FaultStatus, Origin, RunCommand, Session};
use crate::sim::collections::Sort;
use crate::sim::kernel::director::Director;
use crate::sim::script::Sentence;
use crate::sim::script::directive::{Cue, NO_FAULT};
use crate::sim::{EventId, EventKind};
use crate::tui::lab::Lab;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::spans;
use crate::tui::widgets::theme::StyleRole;

/// The most nodes that a fault's line lists.
const TARGETS_MAX: usize = 3;
/// The most records that are searched for the user's changes of a switch.
const RECORDS_MAX: usize = 2_000;

type Line = (EventId, StyleRole, String);

const fn is_shown(cue: &Cue) -> bool {
    !matches!(cue.sentence, Sentence::Settle | Sentence::Start { .. } | Sentence::Stop)
}

/// Lists the faults that the user has injected or healed by key, which have no sentence.
fn faults(session: &Session) -> Vec<Line> {
    let faults = session.faults();
    let line = |(record, id, stage): (EventId, _, FaultStatus)| {
        let (fault, _) = faults.iter().find(|(it, _)| it.id == id)?;
        if stage == FaultStatus::Healed {
            let at = session.record(record)?.at;
            let is_by_hand = session.commands().iter().any(|(when, command)| {
                let said = command.sentence().and_then(Sentence::parse);
                *when == at
                    && (*command == RunCommand::Heal(id) || said == Some(Sentence::Heal(id)))
            });
            return is_by_hand.then(|| (record, StyleRole::Text, Sentence::Heal(id).to_string()));
        }
        let targets = session.targets_of(id).filter(|it| !it.is_empty());
        let targets = targets.map(|it| format!(", {}", names(it, TARGETS_MAX))).unwrap_or_default();
        let text = format!("inject {id}: {}{targets}", fault_name(&fault.spec));
        (fault.origin == Origin::Hand && !session.is_scripted(id)).then_some((
            record,
            StyleRole::Active,
            text,
        ))
    };
    let mut lines: Vec<Line> = session.fates().filter_map(line).collect();
    lines.dedup_by(|a, b| a.2 == b.2);
    lines
}

fn switches(session: &Session) -> impl Iterator<Item = Line> {
    session.newest_records().take(RECORDS_MAX).filter_map(|record| {
        let EventKind::Switched { switch, on } = record.what else { return None };
        let word = if on { "on" } else { "off" };
        Some((record.id, StyleRole::Accent, format!("turn {word} {switch}")))
    })
}

fn done(session: &Session, director: &Director) -> Vec<Line> {
    let said = director.begun.iter().filter(|(cue, _)| is_shown(cue)).map(|(cue, first)| {
        let style = if cue.fault == NO_FAULT { StyleRole::Text } else { StyleRole::Active };
        (*first, style, cue.sentence.to_string())
    });
    let mut lines: Vec<Line> = said.chain(faults(session)).chain(switches(session)).collect();
    lines.order_by_key(|it| it.0);
    lines
}

/// Draws as many of the latest lines as fit side by side.
fn draw_in_one_row(title: &str, lines: &[Line], at: Rect, canvas: &mut Canvas<'_>) {
    let mut room = usize::from(at.width).saturating_sub(title.len());
    let mut row = Vec::new();
    for (_, style, text) in lines.iter().rev() {
        let text = format!("   {text}");
        let Some(left) = room.checked_sub(text.len()) else { break };
        room = left;
        row.insert(0, (*style, text));
    }
    if !row.is_empty() {
        row.insert(0, (StyleRole::Title, title.to_owned()));
    }
    canvas.line(at, &row);
}

pub(super) fn draw(lab: &Lab, area: Rect, canvas: &mut Canvas<'_>) {
    let Some(director) = lab.session().director().filter(|_| !area.is_empty()) else { return };
    let title = if director.is_manual { "YOUR SCRIPT" } else { "SCRIPT" };
    if area.height == 1 {
        return draw_in_one_row(title, &done(lab.session(), director), area, canvas);
    }
    let wrap = |style, text: String| {
        spans::paragraph(style, &canvas.theme.tell(text), area.width.into()).concat()
    };
    let past = done(lab.session(), director).into_iter();
    let mut rows: Vec<_> = past.flat_map(|(_, style, text)| wrap(style, text)).collect();
    let (room, next) = (usize::from(area.height - 1), !director.cues.is_empty());
    rows.drain(..(rows.len() + 2 * usize::from(next)).saturating_sub(room).min(rows.len()));
    if !rows.is_empty() {
        rows.insert(0, (StyleRole::Title, title.to_owned()));
    }
    rows.extend(next.then(|| (StyleRole::Title, "NEXT".to_owned())));
    let cues = director.cues.iter().filter(|cue| is_shown(cue)).take(room);
    rows.extend(cues.flat_map(|cue| wrap(StyleRole::Muted, cue.sentence.to_string())));
    area.rows().zip(rows).for_each(|(at, row)| canvas.line(at, &[row]));
}
