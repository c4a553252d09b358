//! Reads a cast into a sequence diagram.

use std::collections::BTreeSet;

use ratatui::layout::Rect;

use super::{Painter, STAGE_INKS, arrows, width};
use crate::lab::text::durations;
use crate::lab::trace_queries::exchanges::{self, What};
use crate::lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use crate::lessons::course::picture::{self, Scene};
use crate::tui::views::{lifelines, message_chart};
use crate::tui::widgets::sequence::order::Entry;
use crate::tui::widgets::sequence::{
    Bar, Emphasis, End, Fate, Leg, Lifeline, Options, Row, Sequence, Shape, Spacing,
};
use crate::tui::widgets::theme::StyleRole;

/// The room for notes to the left of the first lifeline and to the right of the last.
const MARGINS: [u16; 2] = [11, 17];

fn rows(scene: &Scene) -> &[picture::Row] {
    scene.rows.as_deref().unwrap_or_default()
}

/// Returns whether the messages and their senders have more than one term, view or ballot between
/// them. A single one decides nothing, and a lesson shows only what matters.
fn has_several_epochs(scene: &Scene) -> bool {
    let mut epochs = BTreeSet::new();
    for row in rows(scene).iter().filter(|it| !it.details.is_empty()) {
        let sender = scene.actors[row.from].standing.as_ref().and_then(|it| it.epoch);
        epochs.insert(row.epoch.ok_or(&row.details));
        epochs.extend(row.epoch.and(sender).map(|(_, number)| Ok(number)));
    }
    epochs.len() > 1
}

/// Returns the diagram, and the scene's rows that each of its rows shows.
fn read(scene: &Scene) -> (Sequence, Vec<Vec<usize>>) {
    let (rows, has_details) = (rows(scene), scene.shows_epochs || has_several_epochs(scene));

    let entry = |(index, it): (usize, &picture::Row)| {
        let end = |&(to, lost): &(usize, Option<DropPoint>)| {
            let is_held =
                matches!(it.what, What::Message(passage) if passage.end == exchanges::End::Held);
            let usual = if is_held { Fate::InFlight } else { Fate::Arrives };
            let fate = lost.map_or(usual, |it| Fate::Dies(arrows::loss(it)));
            End { to, fate, leg: Leg::Whole }
        };
        let shape = match it.to[..] {
            [] if let Some(stage) = it.stage => Shape::Note(None, STAGE_INKS[stage]),
            [] => message_chart::note(it.what),
            _ => Shape::Arrow(it.to.iter().map(end).collect()),
        };
        let mut row = Row::new(it.at.0, it.from, shape, it.label.clone());
        row.emphasis = if it.is_new { Emphasis::New } else { Emphasis::Past };
        row.details.clone_from(if has_details && !it.details.is_empty() {
            &it.details
        } else {
            &it.remark
        });
        // What a message does to its receiver is written beside the arrowhead, if there is room.
        let arrives_from_left = |before: &picture::Row| {
            before.from < it.from
                && before.to.iter().max_by_key(|end| end.0) == Some(&(it.from, None))
        };
        // A disk takes its time.
        let is_prompt = it.part.as_ref().is_some_and(|it| it.rsplit('.').next() != Some("disk"));
        if is_prompt && index > 0 && arrives_from_left(&rows[index - 1]) {
            row.spacing = Spacing::SameLine;
        }
        Entry { row, timing: message_chart::timing(it.what) }
    };
    // A term means something only beside another one.
    let epochs: BTreeSet<_> =
        scene.actors.iter().filter_map(|it| it.standing.as_ref()?.epoch).collect();
    let has_epochs = has_details || epochs.len() > 1;
    let heading = |it: &picture::Actor| {
        let lifeline = lifelines::headed(it.name.clone(), it.standing.as_ref());
        Lifeline { epoch: lifeline.epoch.filter(|_| has_epochs), ..lifeline }
    };
    let mut sequence =
        Sequence { lifelines: scene.actors.iter().map(heading).collect(), ..Sequence::default() };
    let mut sources = sequence.arrange(&rows.iter().enumerate().map(entry).collect::<Vec<_>>());
    // Rows are evenly spaced, so a long silence needs some of its own.
    for index in (0..sources.len()).rev() {
        let Some(timeout) = sources[index].first().map(|it| &rows[*it]) else { continue };
        let Some(silence) = timeout.silence else { continue };
        let row = |shape, text| Row::new(timeout.at.0, timeout.from, shape, text);
        let note = row(
            Shape::Note(Some('┊'), StyleRole::Title),
            format!("{} silent", durations::span(silence)),
        );
        let fold = row(Shape::Fold, String::new());
        sequence.rows.splice(index..index, [fold.clone(), note, fold]);
        sources.splice(index..index, vec![Vec::new(); 3]);
    }
    (sequence, sources)
}

/// Returns the number of lines that a scene's rows take.
pub(super) fn height(scene: &Scene) -> usize {
    read(scene).0.rows.iter().filter(|it| it.spacing != Spacing::SameLine).count()
}

/// Draws over all of `area`, and keeps room for `rows_expected` lines.
pub(super) fn draw(painter: &mut Painter<'_, '_>, rows_expected: usize, area: Rect) {
    let (scene, (sequence, sources)) = (painter.scene, read(painter.scene));
    let parts = scene.actors.last().into_iter().flat_map(|it| &it.lines);
    let right = parts.map(|it| width(&it.label) + it.width as u16 + 8).fold(MARGINS[1], u16::max);
    let options = Options {
        // The latest rows are shown, unless that would hide all the new ones.
        focus: sequence.rows.iter().rposition(|it| it.emphasis == Emphasis::New),
        rows_expected,
        percent: painter.percent,
        margins: [MARGINS[0], right.min(MARGINS[1] + 9)],
        counts_hidden: false,
        fills: true,
        ..Options::default()
    };
    let bars = |actor: usize, at: u32| {
        let states = &scene.actors[actor].states;
        let state = states.iter().rfind(|it| it.0.0 <= at).or(states.first()).and_then(|it| it.1);
        // A wrong value lasts until the part changes again.
        let mut changes = rows(scene).iter().filter(|it| it.from == actor && it.at.0 < at);
        let wrong = changes.clone().rfind(|it| it.stage.is_some());
        let latest = wrong.and_then(|wrong| changes.rfind(|it| it.part == wrong.part)?.stage);
        let error =
            latest.map(|stage| Bar { glyph: '┃', ink: STAGE_INKS[stage], word: "", remark: "" });
        state.map(lifelines::bar).or(error)
    };
    let drawing = sequence.draw(&bars, options, area, painter.canvas);
    painter.anchors.overflows |= drawing.overflows;
    for (actor, name) in scene.actors.iter().zip(drawing.names) {
        painter.anchors.add(painter.index, actor.id.clone(), name);
    }
    for (index, at) in drawing.rows {
        let words = sources[index].iter().flat_map(|it| rows(scene)[*it].chosen_by.clone());
        painter.anchors.drawn_words.extend(words);
        let Some(row) = sources[index].first().map(|it| &rows(scene)[*it]) else { continue };
        let state = format!("{}.state", scene.actors[row.from].id);
        if let Some(id) = row.part.clone().or(matches!(row.what, What::Life(_)).then_some(state)) {
            painter.anchors.add(painter.index, id, at);
        }
    }
}
