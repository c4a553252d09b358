//! A comparison at rest: each run's deciding moment, above what has come of it since.

pub(crate) mod results;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::headline::Headline;
use super::headline::walkthrough::verdict_word;
use super::illustration::Illustration;
use super::side_by_side::{self, Lane, put_fitting};
use super::summary::RunSummary;
use super::{Controls, RowAllocator, draw_header, draw_key_hints, draw_notice, lane_chart};
use crate::english;
use crate::lab::Names;
use crate::lab::assessment::{Assessment, State};
use crate::lab::text::fault_descriptions::names;
use crate::narration::walkthrough::{Moment, Outcome, Verdict, wording};
use crate::sim::FaultId;
use crate::tui::views::view_inputs::{Hit, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::cells;
use crate::tui::widgets::key_row::KeySpot;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// On a lower screen, the pictures need the rows of the lanes.
const LANES_FROM: u16 = 30;
const CAPTION_ROWS: u16 = 3;

#[derive(Debug)]
pub(crate) struct Contrast {
    /// This run, and the other.
    pub sides: [Side; 2],
    /// `None` if the other run lacks the fault.
    pub results: Option<[String; 2]>,
}

#[derive(Debug)]
pub(crate) struct Side {
    moment: Moment,
    illustration: Illustration,
    /// The word for its verdict, if that says more than the usual one for its state.
    word: Option<(&'static str, StyleRole)>,
    pub shift: Option<Shift>,
}

/// How a fault differs from that of the first run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shift {
    OtherNodes(FaultId),
    /// It has been put off until the cluster has started.
    Later(FaultId),
}

fn word(run: &Assessment<'_>) -> Option<(&'static str, StyleRole)> {
    let fault = run.fault()?;
    let verdict = Verdict::of(run, None)?;
    let is_detected =
        fault.is_gray() && fault.healed.is_none() && fault.noticed_by_monitor().is_some();
    let achieved = match verdict.outcome {
        Outcome::Unsafe(_) => None,
        Outcome::Unblocked => Some("UNLOCKED"),
        outcome if is_detected && !outcome.is_calm() => Some("DETECTED"),
        // Evidence against a liar is beside the point, which is that its lies have done no harm.
        Outcome::Tolerated | Outcome::Delayed
            if run.state == State::Exposed && verdict.caveat.is_none() =>
        {
            Some("TOLERATED")
        }
        _ => None,
    };
    achieved.map(|word| (word, StyleRole::Leader)).or_else(|| verdict_word(run, verdict))
}

impl Side {
    pub fn of(run: &Assessment<'_>, moment: Moment) -> Side {
        let illustration = Illustration::of_moment(run.session, &moment);
        Side { moment, illustration, word: word(run), shift: None }
    }

    fn caption(&self, summary: &RunSummary<'_>) -> String {
        let session = summary.moment.session;
        let time = summary.when(self.moment.at);
        let Some(event) = &self.moment.event else { return format!("At {time}:") };
        let is_later = session
            .record(event.record())
            .is_some_and(|record| record.at + session.hop() < self.moment.at);
        let preposition = if is_later { "By" } else { "At" };
        format!("{preposition} {time}: {}", english::sentence(&wording::sentence(session, event)))
    }

    /// Returns the word for the present state, unless that is a violation from before the fault.
    fn state(&self, summary: &RunSummary<'_>) -> Option<(String, StyleRole)> {
        if matches!(summary.assessment.state, State::Unsafe(finding) if finding.at < summary.since)
        {
            return None;
        }
        if let Some((word, ink)) = self.word {
            return Some((word.to_owned(), ink));
        }
        let headline = Headline::read(summary);
        Some((headline.word, headline.ink))
    }

    fn draw(
        &self,
        name: &str,
        summary: &RunSummary<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
    ) {
        let mut rows = RowAllocator { remaining: area };
        let mut canvas = Canvas { buf, theme: options.theme, area };
        put_fitting(&mut canvas, (area.x, rows.top(1).y), [name], StyleRole::Title);
        let mut room = rows.top(CAPTION_ROWS);
        let caption = self.caption(summary);
        if let Some(shift @ (Shift::OtherNodes(id) | Shift::Later(id))) = self.shift
            && let Some(fault) = summary.assessment.faults.iter().find(|own| own.fault.id == id)
        {
            let hit = format!("{id} hits {}", names(&fault.targets, 4));
            let hit = Names::of(summary.moment.session.scenario()).tell(&hit);
            let time = summary.when(fault.onset);
            let forms = match shift {
                Shift::OtherNodes(_) => {
                    vec![format!("Here, {hit}."), format!("Here, {id} hits other nodes.")]
                }
                Shift::Later(_) => vec![
                    format!("Its first election is later, so {hit} at {time}."),
                    format!("Slower start: {hit} at {time}."),
                ],
            };
            put_fitting(&mut canvas, (room.x, room.y), forms, StyleRole::Active);
            let needs_all_rows =
                wrapped(&caption, area.width.into()).len() >= usize::from(CAPTION_ROWS);
            room.y += 1;
            if needs_all_rows {
                rows.top(1);
            } else {
                room.height -= 1;
            }
        }
        canvas.paragraph(room, StyleRole::Text, &caption);
        let (style, totals) = side_by_side::request_totals(summary);
        put_fitting(&mut canvas, (area.x, rows.bottom(1).y), totals, style);
        let y = rows.bottom(1).y;
        if let Some((word, ink)) = self.state(summary) {
            let x = canvas.put(area.x, y, "Now: ", StyleRole::Muted);
            canvas.put(x, y, &word, ink);
        }
        canvas.area = rows.remaining;
        match &self.illustration {
            Illustration::Messages(diagram) => diagram.draw(0, Default::default(), &mut canvas),
            Illustration::Stage(still) => still.draw(options, rows.remaining, buf),
        }
    }
}

/// The runs of a comparison, and the text beneath them.
pub(crate) struct Runs<'a> {
    pub lanes: &'a [Lane<'a>],
    pub summaries: &'a [RunSummary<'a>],
    pub caption: &'a str,
}

impl Contrast {
    pub fn caption(&self) -> Option<String> {
        let [own, other] = self.results.as_ref()?;
        Some(format!("This run  → {own}.\nThe other → {other}."))
    }

    /// Fills the screen. Returns the keys that can be clicked.
    pub fn draw(
        &self,
        runs: &Runs<'_>,
        options: &ViewOptions<'_>,
        controls: &Controls<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) -> Vec<KeySpot> {
        cells::paint(buf, area, options.ink(StyleRole::Text));
        let area = Rect { x: area.x + 1, width: area.width.saturating_sub(2), ..area };
        let mut rows = RowAllocator { remaining: area };
        draw_header(&runs.summaries[0], options, controls, rows.top(1), buf);
        let buttons = draw_key_hints(controls, options, rows.bottom(1), buf);
        let notice = controls.said.as_deref().filter(|notice| !notice.is_empty());
        draw_notice(notice.or(Some(runs.caption)), options, &mut rows, buf);
        if area.height >= LANES_FROM {
            let height = (lane_chart::height(area) - 3).max(lane_chart::HEIGHT_MIN);
            side_by_side::draw_lanes(runs.summaries, options, rows.bottom(height), buf, hits);
        }
        let columns = side_by_side::divide(rows.remaining, 2, options, buf);
        for (place, side) in self.sides.iter().enumerate() {
            side.draw(runs.lanes[place].name, &runs.summaries[place], options, columns[place], buf);
        }
        options.theme.finish(buf.area, buf);
        buttons
    }
}
