//! The screen for a paused comparison of two runs.
//!
//! Each run has a column that shows its *deciding moment*, the event that best explains why the
//! runs turn out differently: a sentence and a picture of that moment, and below them the run's
//! present state and request totals.

pub(crate) mod results;

use faultlab_analysis::narration::walkthrough::{Moment, Outcome, Verdict, wording};
use faultlab_lab::Names;
use faultlab_lab::assessment::{AssessedFault, Assessment, State};
use faultlab_lab::text::fault_descriptions::names;
use faultlab_sim::FaultId;
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::headline::verdict_words::verdict_word;
use super::headline::{Headline, StyledWord};
use super::illustration::Illustration;
use super::side_by_side::{self, Lane};
use super::summary::RunSummary;
use super::wordings::put_fitting;
use super::{Controls, RowAllocator, footer, header, inside_margins, lane_chart, request_totals};
use crate::tui::views::view_inputs::{Hit, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::cells;
use crate::tui::widgets::key_row::KeySpot;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::sequence::ScrollKeys;
use crate::tui::widgets::theme::StyleRole;

/// Minimum screen height for the lane charts, the timelines of faults, errors and failures. On a
/// lower screen, the pictures need their rows.
const LANE_CHARTS_MIN_HEIGHT: u16 = 30;
/// How much lower the lane charts are here than in the overview.
const LANE_CHARTS_ROWS_SAVED: u16 = 3;
/// The rows for the sentence about a deciding moment.
const CAPTION_ROWS: u16 = 3;

/// The deciding moments and results of two runs.
#[derive(Debug)]
pub(crate) struct Contrast {
    /// This run, and the other.
    pub sides: [Side; 2],
    /// A sentence on how each run turned out. `None` if the other run lacks the fault.
    pub results: Option<[String; 2]>,
}

/// The column of one run.
#[derive(Debug)]
pub(crate) struct Side {
    deciding_moment: Moment,
    /// The picture of the deciding moment.
    illustration: Illustration,
    /// The word for the run's verdict, if that says more than the headline's word for its state.
    verdict_word: Option<StyledWord>,
    /// How the fault differs from the first run's, if it does. Set only on the second run's side.
    pub fault_difference: Option<FaultDifference>,
}

/// How a fault differs from the same fault in the first run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FaultDifference {
    /// It hits other nodes.
    OtherNodes(FaultId),
    /// It has been put off until the cluster has started.
    Later(FaultId),
}

/// The runs of a comparison, and the text beneath them.
pub(crate) struct Runs<'a> {
    /// The name and view of each run.
    pub lanes: &'a [Lane<'a>],
    pub summaries: &'a [RunSummary<'a>],
    pub caption: &'a str,
}

impl Contrast {
    pub(crate) fn caption(&self) -> Option<String> {
        let [this, other] = self.results.as_ref()?;
        Some(format!("This run  → {this}.\nThe other → {other}."))
    }

    /// Fills the screen. Returns the keys that can be clicked.
    pub(crate) fn draw(
        &self,
        runs: &Runs<'_>,
        options: &ViewOptions<'_>,
        controls: &Controls<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) -> Vec<KeySpot> {
        cells::paint(buf, area, options.style(StyleRole::Text));
        let area = inside_margins(area);
        let mut rows = RowAllocator { remaining: area };
        header::draw(&runs.summaries[0], options, controls, rows.top(1), buf);
        let buttons = footer::draw_key_hints(controls, options, rows.bottom(1), buf);
        let notice = controls.status_message_or(runs.caption);
        footer::draw_notice(Some(notice), options, &mut rows, buf);

        if area.height >= LANE_CHARTS_MIN_HEIGHT {
            let height =
                (lane_chart::height(area) - LANE_CHARTS_ROWS_SAVED).max(lane_chart::HEIGHT_MIN);
            side_by_side::draw_lane_charts(runs.summaries, options, rows.bottom(height), buf, hits);
        }
        let columns = side_by_side::draw_dividers(rows.remaining, 2, options, buf);
        for (index, side) in self.sides.iter().enumerate() {
            side.draw(runs.lanes[index].name, &runs.summaries[index], options, columns[index], buf);
        }
        options.theme.finish(buf.area, buf);
        buttons
    }
}

impl Side {
    pub(crate) fn of(assessment: &Assessment<'_>, deciding_moment: Moment) -> Side {
        let illustration = Illustration::of_moment(assessment.session, &deciding_moment);
        let verdict_word = comparison_word(assessment);
        Side { deciding_moment, illustration, verdict_word, fault_difference: None }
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
        self.draw_caption(summary, &mut rows, &mut canvas);

        request_totals::describe(summary).draw(&mut canvas, (area.x, rows.bottom(1).y));
        self.draw_present_state(summary, rows.bottom(1), &mut canvas);

        canvas.area = rows.remaining;
        match &self.illustration {
            Illustration::Messages(diagram) => {
                let no_scroll_keys = ScrollKeys::default();
                diagram.draw(0, no_scroll_keys, &mut canvas);
            }
            Illustration::Stage(still) => still.draw(options, rows.remaining, buf),
        }
    }

    /// Draws the sentence about the deciding moment, below a note if the runs' faults differ.
    fn draw_caption(
        &self,
        summary: &RunSummary<'_>,
        rows: &mut RowAllocator,
        canvas: &mut Canvas<'_>,
    ) {
        let mut area = rows.top(CAPTION_ROWS);
        let caption = self.caption(summary);
        if let Some(note) =
            self.fault_difference.and_then(|difference| difference.wordings(summary))
        {
            put_fitting(canvas, (area.x, area.y), note, StyleRole::Active);

            // Move the caption down below the note. If the caption needs all its rows, the picture
            // gives up one.
            area.y += 1;
            if wrapped(&caption, area.width.into()).len() < usize::from(CAPTION_ROWS) {
                area.height -= 1;
            } else {
                rows.skip_top_row();
            }
        }
        canvas.paragraph(area, StyleRole::Text, &caption);
    }

    fn caption(&self, summary: &RunSummary<'_>) -> String {
        let session = summary.session();
        let moment = &self.deciding_moment;
        let time = summary.when(moment.at);
        let Some(event) = &moment.event else { return format!("At {time}:") };

        // Write "By" if the event is more than one message delay before the picture.
        let is_event_earlier = session
            .record(event.record())
            .is_some_and(|record| record.at + session.usual_message_delay() < moment.at);
        let preposition = if is_event_earlier { "By" } else { "At" };
        format!("{preposition} {time}: {}", english::sentence(&wording::sentence(session, event)))
    }

    /// Draws the word for the run's present state. Draws nothing if the run was already unsafe
    /// before the fault.
    fn draw_present_state(&self, summary: &RunSummary<'_>, row: Rect, canvas: &mut Canvas<'_>) {
        if let State::Unsafe(finding) = summary.assessment.state
            && finding.at < summary.since
        {
            return;
        }
        let x = canvas.put(row.x, row.y, "Now: ", StyleRole::Muted);
        if let Some(word) = self.verdict_word {
            canvas.put(x, row.y, word.text, word.style);
        } else {
            let headline = Headline::read(summary);
            canvas.put(x, row.y, &headline.status, headline.style);
        }
    }
}

impl FaultDifference {
    /// Describes the difference, longest wording first. Returns `None` if the run lacks the fault.
    fn wordings(self, summary: &RunSummary<'_>) -> Option<Vec<String>> {
        let (FaultDifference::OtherNodes(id) | FaultDifference::Later(id)) = self;
        let fault = summary.assessment.faults.iter().find(|assessed| assessed.fault.id == id)?;
        let with_addresses = format!("{id} hits {}", names(&fault.targets, 4));
        let clause = Names::of(summary.session().scenario()).substitute_names(&with_addresses);
        let time = summary.when(fault.onset);
        Some(match self {
            FaultDifference::OtherNodes(_) => {
                vec![format!("Here, {clause}."), format!("Here, {id} hits other nodes.")]
            }
            FaultDifference::Later(_) => vec![
                format!("Its first election is later, so {clause} at {time}."),
                format!("Slower start: {clause} at {time}."),
            ],
        })
    }
}

/// Returns the word for a run's verdict. A comparison prefers a word for what the run has achieved,
/// such as DETECTED, to the headline's usual one.
fn comparison_word(assessment: &Assessment<'_>) -> Option<StyledWord> {
    let fault = assessment.fault()?;
    let verdict = Verdict::of(assessment, None)?;
    match achievement(assessment, fault, verdict) {
        // Headlines use the `Leader` style for good news.
        Some(text) => Some(StyledWord { text, style: StyleRole::Leader }),
        None => verdict_word(assessment, verdict),
    }
}

/// Returns the word for what a run has achieved against `fault`, if the usual word would hide it.
fn achievement(
    assessment: &Assessment<'_>,
    fault: &AssessedFault,
    verdict: Verdict<'_>,
) -> Option<&'static str> {
    // Nothing outweighs a safety violation.
    if matches!(verdict.outcome, Outcome::Unsafe(_)) {
        return None;
    }
    // The coordinator has crashed, but no participant is left holding locks.
    if matches!(verdict.outcome, Outcome::Unblocked) {
        return Some("UNLOCKED");
    }

    // A gray failure usually passes health checks, so a monitor that notices one is an achievement
    // even while the harm goes on.
    let is_harm_ongoing = !verdict.outcome.is_calm();
    let is_active_gray_failure = fault.is_gray() && fault.healed.is_none();
    if is_harm_ongoing && is_active_gray_failure && fault.noticed_by_monitor().is_some() {
        return Some("DETECTED");
    }

    // `Exposed` means that a correct node has proof against a Byzantine node. It matters less
    // than the news that no request has failed.
    let has_no_failures = matches!(verdict.outcome, Outcome::Tolerated | Outcome::Delayed);
    if has_no_failures && assessment.state == State::Exposed && verdict.caveat.is_none() {
        return Some("TOLERATED");
    }
    None
}
