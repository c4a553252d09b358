//! Draws the script pane of manual mode: what has been done to the run, and the script's next
//! lines.
//!
//! The text of a `ScriptLine` is a `Sentence` such as `crash n1`. Faults and switches
//! that the user has changed by key have no sentence, so they are read from the session.
//!
//! A *switch* turns one of the protocol's mechanisms on or off. The `Director` plays the script:
//! `begun` has the lines that have started, and `cues` those that are still to come.

use faultlab_lab::text::fault_descriptions::{fault_name, names};
use faultlab_lab::{FaultStatus, Origin, RunCommand, Session};
use faultlab_sim::kernel::director::Director;
use faultlab_sim::script::{ScriptLine, Sentence};
use faultlab_sim::{EventId, EventKind, FaultId};
use ratatui::layout::Rect;

use crate::tui::lab::Lab;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::spans::{self, Spans, draw_rows};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The most nodes that a fault's line lists.
const TARGETS_MAX: usize = 3;
/// The most records that are searched for the user's changes of a switch.
const RECORDS_MAX: usize = 2_000;
/// The rows that are kept for the heading `NEXT` and the line that follows it.
const NEXT_ROWS_MIN: usize = 2;

/// Something that has been done to the run.
struct Line {
    /// The trace record at which it happened.
    record: EventId,
    style: StyleRole,
    text: String,
}

/// Draws the latest lines of the history under a title, and then the coming lines under `NEXT`.
pub(super) fn draw(lab: &Lab, area: Rect, canvas: &mut Canvas<'_>) {
    let Some(director) = lab.session().director() else { return };
    if area.is_empty() {
        return;
    }

    let title = if director.is_manual { "YOUR SCRIPT" } else { "SCRIPT" };
    let history = history(lab.session(), director);
    if area.height == 1 {
        return draw_in_one_row(title, &history, area, canvas);
    }

    let mut rows = Vec::new();
    for line in &history {
        rows.extend(wrap(line.style, &line.text, area.width, canvas.theme));
    }

    // Drop the oldest rows that do not fit.
    let has_next = !director.pending_lines.is_empty();
    let below_title = usize::from(area.height - 1);
    let room = if has_next { below_title.saturating_sub(NEXT_ROWS_MIN) } else { below_title };
    rows.drain(..rows.len().saturating_sub(room));
    if !rows.is_empty() {
        rows.insert(0, vec![(StyleRole::Title, title.to_owned())]);
    }

    if has_next {
        rows.push(vec![(StyleRole::Title, "NEXT".to_owned())]);
    }
    for cue in director.pending_lines.iter().filter(|cue| is_shown(cue)).take(below_title) {
        rows.extend(wrap(StyleRole::Muted, &cue.sentence.to_string(), area.width, canvas.theme));
    }
    draw_rows(&rows, area, canvas);
}

fn wrap(style: StyleRole, text: &str, width: u16, theme: &Theme) -> Vec<Spans> {
    spans::paragraph(style, &theme.substitute_names(text), width.into())
}

/// Draws as many of the latest lines as fit side by side.
fn draw_in_one_row(title: &str, lines: &[Line], area: Rect, canvas: &mut Canvas<'_>) {
    let mut room = usize::from(area.width).saturating_sub(title.len());
    let mut row = Vec::new();
    for line in lines.iter().rev() {
        let text = format!("   {}", line.text);
        if text.len() > room {
            break;
        }
        room -= text.len();
        row.insert(0, (line.style, text));
    }

    if !row.is_empty() {
        row.insert(0, (StyleRole::Title, title.to_owned()));
    }
    canvas.line(area, &row);
}

/// Lists what has been done to the run, oldest first.
fn history(session: &Session, director: &Director) -> Vec<Line> {
    let mut lines = Vec::new();
    for (cue, first_record) in director.begun.iter().filter(|(cue, _)| is_shown(cue)) {
        // A line that injects a fault has the colour of an active fault.
        let style = if cue.fault.is_none() { StyleRole::Text } else { StyleRole::Active };
        lines.push(Line { record: *first_record, style, text: cue.sentence.to_string() });
    }
    lines.extend(fault_lines(session));
    lines.extend(switch_lines(session));
    lines.sort_by_key(|line| line.record);
    lines
}

/// Returns whether a line is listed. Those that only set up the run or end a rule are not.
const fn is_shown(cue: &ScriptLine) -> bool {
    !matches!(cue.sentence, Sentence::Settle | Sentence::Start { .. } | Sentence::StopClock)
}

/// Lists the faults that the user has injected or healed by key.
fn fault_lines(session: &Session) -> Vec<Line> {
    let faults = session.faults();
    let mut lines = Vec::new();
    // `fates` lists each injection and heal so far.
    for (record, id, status) in session.fates() {
        let Some((fault, _)) = faults.iter().find(|(fault, _)| fault.id == id) else { continue };
        if status == FaultStatus::Healed {
            if was_healed_by_user(session, id, record) {
                let text = Sentence::Heal(id).to_string();
                lines.push(Line { record, style: StyleRole::Text, text });
            }
        } else if fault.origin == Origin::User && !session.is_scripted(id) {
            // The user injected this fault, and no line of the script already shows it.
            let text = format!("inject {id}: {}{}", fault_name(&fault.spec), targets(session, id));
            lines.push(Line { record, style: StyleRole::Active, text });
        }
    }
    lines.dedup_by(|line, previous| line.text == previous.text);
    lines
}

/// Returns whether the user gave the command to heal a fault at the time of `record`.
fn was_healed_by_user(session: &Session, fault: FaultId, record: EventId) -> bool {
    let Some(record) = session.record(record) else { return false };
    session.commands().iter().filter(|(at, _)| *at == record.at).any(|(_, command)| {
        let sentence = command.sentence().cloned();
        *command == RunCommand::Heal(fault) || sentence == Some(Sentence::Heal(fault))
    })
}

/// Names the nodes that a fault affected, after a comma. Returns an empty string if there are none.
fn targets(session: &Session, fault: FaultId) -> String {
    match session.targets_of(fault) {
        None | Some([]) => String::new(),
        Some(nodes) => format!(", {}", names(nodes, TARGETS_MAX)),
    }
}

/// Lists the recent changes of a switch, newest first.
fn switch_lines(session: &Session) -> impl Iterator<Item = Line> {
    session.newest_records().take(RECORDS_MAX).filter_map(|record| {
        let EventKind::Switched { switch, on } = record.what else { return None };
        let setting = if on { "on" } else { "off" };
        let text = format!("turn {setting} {switch}");
        Some(Line { record: record.id, style: StyleRole::Accent, text })
    })
}
