//! The lattice page, which shows which failure classes can simulate which others.
//!
//! Each arrow in the lattice (an entry of `ARROWS`) is a claim about two classes, such as "omission
//! can simulate crash". The page checks the claims by simulation, one at a time, and can open a run
//! that demonstrates each.
//!
//! One class *can simulate* another if it can behave so that only the faulty node could tell the
//! two apart.

use faultlab_analysis::experiments::Trials;
use faultlab_analysis::experiments::failure_lattice::{ARROWS, BOUNDS, Claim, Proved};
use faultlab_lab::Replay;
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::Board;
use crate::tui::background::Background;
use crate::tui::input::command::Arrow;
use crate::tui::screen::startup_options::StartScreen;
use crate::tui::screen::{Context, Request};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::drawing::put;
use crate::tui::widgets::paragraphs::{Prose, split_top};
use crate::tui::widgets::styled_row::clip;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The trial count and seed for checking each claim that one failure class can simulate another.
/// The `faultlab lattice` command runs more trials.
const TRIALS: Trials = Trials { count: 3, seed: 1, threads: 1 };

/// A diagram of which failure classes can simulate which others. Each edge is one of the claims
/// listed next to it.
const DIAGRAM: [&str; 9] = [
    "           Byzantine",
    "          :      |",
    "crash-recovery timing",
    "with amnesia     |",
    "      ╳    omission",
    "      ╳    |   |",
    "      ╳    | partition",
    "      ╳    |   |",
    "      crash-stop",
];
const LEGEND: &str = "| can simulate the class below · : violates the same property · ╳ cannot";

/// Width of the diagram, including the gap after it.
const DIAGRAM_WIDTH: u16 = 24;
/// Minimum screen width for showing the diagram next to the list of claims that one failure class
/// can simulate another.
const DIAGRAM_SCREEN_WIDTH_MIN: u16 = 78;
/// A page that is taller than this has a blank row below its title.
const TOP_MARGIN_ABOVE_HEIGHT: u16 = 24;

/// The page that shows which failure classes can simulate which others, with the claims checked so
/// far.
#[derive(Debug, Default)]
pub(crate) struct Lattice {
    /// The results so far, in the order of `ARROWS`.
    claim_results: Vec<Proved>,
    /// The check of the next claim, which takes too long for one frame.
    check: Option<Background<Result<Proved, String>>>,
    /// The index in `ARROWS` of the selected claim.
    selected: usize,
    /// Why a check could not be run. No further claim is checked after that.
    error: Option<String>,
}

impl Lattice {
    /// Returns whether any claim about two failure classes remains to be checked.
    pub(crate) fn is_busy(&self) -> bool {
        self.error.is_none() && self.claim_results.len() < ARROWS.len()
    }

    /// Starts or continues the check of the next claim, and stores its result once it is known.
    pub(super) fn check_next_claim(&mut self) {
        let Some(arrow) = ARROWS.get(self.claim_results.len()) else { return };
        let prove = move || arrow.prove(&TRIALS).map_err(|report| report.to_string());
        let check = self.check.get_or_insert_with(|| Background::start(prove));
        let Some(result) = check.poll() else { return };
        self.check = None;
        match result {
            Ok(proved) => self.claim_results.push(proved),
            Err(error) => self.error = Some(error),
        }
    }

    /// Returns the run that demonstrates the selected claim about two failure classes, or `None` if
    /// the claim is not checked yet.
    pub(super) fn selected_run(&self) -> Option<Result<StartScreen, String>> {
        let proved = self.claim_results.get(self.selected)?;
        let name = format!("{}, {}", proved.simulator_class.title(), proved.of.title());
        // The result holds a replay token, a string from which its run can be recreated.
        let opened = Replay::from_token(&proved.token).and_then(|replay| replay.open());
        Some(match opened {
            Ok(session) => Ok(StartScreen::Replay { session: Box::new(session), name }),
            Err(error) => Err(error.to_string()),
        })
    }

    /// Draws the lattice diagram and the list of claims that one failure class can simulate
    /// another. Below them, draws how many nodes consensus needs in each timing model.
    fn draw_page(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let progress = format!("{} of {} claims checked", self.claim_results.len(), ARROWS.len());
        let area = super::draw_title(theme, "Which class can simulate which", &progress, area, buf);
        let top_margin = u16::from(area.height > TOP_MARGIN_ABOVE_HEIGHT);
        let (_, body) = split_top(area, top_margin);
        let (top, below) = split_top(body, ARROWS.len().max(DIAGRAM.len()) as u16);

        let mut prose = Prose::new(theme, area.width);
        let mut list_area = top;
        if area.width >= DIAGRAM_SCREEN_WIDTH_MIN {
            for (row, line) in (0..).zip(DIAGRAM) {
                put(buf, top, row, line, theme.style(StyleRole::Text));
            }
            prose.add_paragraph(1, StyleRole::Muted, LEGEND);
            list_area = Rect { x: top.x + DIAGRAM_WIDTH, width: top.width - DIAGRAM_WIDTH, ..top };
        }
        self.draw_claims(theme, list_area, buf);

        self.describe_selected(&mut prose);
        let (_, bounds_area) = split_top(below, prose.height() + 1);
        prose.draw(below, buf);
        draw_bounds(theme, bounds_area, buf);
    }

    /// Lists the claims, each with a mark for its result.
    fn draw_claims(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        for (index, arrow) in ARROWS.iter().enumerate() {
            let claim = arrow.claim();
            let (mark, style) = match self.claim_results.get(index) {
                None => ('…', StyleRole::Muted),
                Some(result) if !result.holds => ('?', StyleRole::Error),
                Some(_) if claim == Claim::CannotImitate => ('╳', StyleRole::Failure),
                Some(_) => ('→', StyleRole::Contained),
            };
            let style = if index == self.selected { StyleRole::Selection } else { style };
            // The usual wording of this claim is too long for the row. Use a short one, and leave
            // the long one to the legend.
            let relation = if claim == Claim::Harms { "can harm like" } else { claim.phrase() };
            let line =
                format!("{mark} {} {relation} {}", arrow.simulator_class.title(), arrow.of.title());
            put(buf, area, index as u16, &clip(&line, usize::from(area.width)), theme.style(style));
        }
    }

    /// Appends the selected claim's explanation, evidence and source to `prose`.
    fn describe_selected(&self, prose: &mut Prose<'_>) {
        let arrow = &ARROWS[self.selected];
        let (style, evidence) = match (self.claim_results.get(self.selected), &self.error) {
            (Some(result), _) if result.holds => {
                (StyleRole::Accent, english::capitalised(&result.evidence))
            }
            (Some(result), _) => (StyleRole::Error, format!("Not confirmed: {}", result.evidence)),
            (None, Some(error)) => (StyleRole::Error, error.clone()),
            (None, None) => (StyleRole::Muted, "Not checked yet.".to_owned()),
        };
        // Each number is a rank. If space is short, the highest ranks are left out.
        prose.add_blank_row(2);
        prose.add_paragraph(0, StyleRole::Text, arrow.explanation);
        prose.add_paragraph(0, style, &evidence);
        prose.add_paragraph(3, StyleRole::Muted, arrow.source);
    }
}

/// Draws a table of how many nodes consensus needs to tolerate `t` faults in each timing model,
/// such as synchronous or asynchronous. Draws nothing if the table does not fit.
fn draw_bounds(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let heading = "Nodes needed for t faults  synchronous  asynchronous  partially synchronous";
    if usize::from(area.height) <= BOUNDS.len() || usize::from(area.width) < heading.len() {
        return;
    }
    put(buf, area, 0, heading, theme.style(StyleRole::Title));
    for (row, bound) in (1..).zip(BOUNDS) {
        let synchronous = bound.synchronous;
        let asynchronous =
            if bound.asynchronous == "none" { "impossible" } else { bound.asynchronous };
        let line =
            format!("{:<26} {synchronous:<12} {asynchronous:<13} {}", bound.title(), bound.partial);
        put(buf, area, row, &line, theme.style(StyleRole::Text));
    }
}

impl Board for Lattice {
    fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer, _: &mut Drawn) {
        self.draw_page(context.theme, area, buf);
    }

    fn move_selection(&mut self, direction: Arrow) {
        self.selected = match direction {
            Arrow::Up | Arrow::Left => self.selected.saturating_sub(1),
            Arrow::Down | Arrow::Right => (self.selected + 1).min(ARROWS.len() - 1),
        };
    }

    fn open(&self) -> Request {
        let run =
            self.selected_run().unwrap_or_else(|| Err("This run has not finished yet.".to_owned()));
        run.map_or_else(Request::Notify, Request::Open)
    }
}
