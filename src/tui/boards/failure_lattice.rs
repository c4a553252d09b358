//! The lattice page, which shows which failure classes can simulate which others. Each arrow in the
//! lattice is a claim about two classes. It is checked by simulation and can be opened as a run.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::english;
use crate::experiments::Trials;
use crate::experiments::failure_lattice::{ARROWS, BOUNDS, Claim, Proved};
use crate::lab::Replay;
use crate::tui::background::Background;
use crate::tui::input::action::Arrow;
use crate::tui::screen_context::startup_options::Start;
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
const PICTURE_SCREEN_WIDTH_MIN: u16 = 78;

/// The page that shows which failure classes can simulate which others, with the claims checked so
/// far.
#[derive(Debug, Default)]
pub struct Lattice {
    claim_results: Vec<Proved>,
    /// The check of the next claim, which takes too long for one frame.
    check: Option<Background<Result<Proved, String>>>,
    selected: usize,
    error: Option<String>,
    /// The tab to which Esc returns.
    pub(in crate::tui) opener: Option<super::Board>,
}

impl Lattice {
    /// Returns whether any claim about two failure classes remains to be checked.
    pub fn is_busy(&self) -> bool {
        self.error.is_none() && self.claim_results.len() < ARROWS.len()
    }

    /// Works for a moment on the next unchecked claim about two failure classes.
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

    pub(super) fn move_selection(&mut self, direction: Arrow) {
        self.selected = match direction {
            Arrow::Up | Arrow::Left => self.selected.saturating_sub(1),
            Arrow::Down | Arrow::Right => (self.selected + 1).min(ARROWS.len() - 1),
        };
    }

    /// Returns the run that demonstrates the selected claim about two failure classes, or `None` if
    /// the claim is not checked yet.
    pub(super) fn selected_run(&self) -> Option<Result<Start, String>> {
        let proved = self.claim_results.get(self.selected)?;
        let name = format!("{}, {}", proved.by.title(), proved.of.title());
        let opened = Replay::from_token(&proved.token).and_then(|replay| replay.open());
        Some(match opened {
            Ok(session) => Ok(Start::Replay { session: Box::new(session), name }),
            Err(wrong) => Err(wrong.to_string()),
        })
    }

    /// Draws the lattice diagram and the list of claims that one failure class can simulate
    /// another. Below them, draws how many nodes consensus needs in each timing model.
    pub(super) fn draw(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let progress = format!("{} of {} claims checked", self.claim_results.len(), ARROWS.len());
        let area = super::draw_title(theme, "Which class can simulate which", &progress, area, buf);
        let rows = ARROWS.len().max(DIAGRAM.len()) as u16;
        let (top, below) = split_top(split_top(area, u16::from(area.height > 24)).1, rows);
        let mut prose = Prose::new(theme, area.width);
        let mut list = top;
        if area.width >= PICTURE_SCREEN_WIDTH_MIN {
            for (row, line) in (0..).zip(DIAGRAM) {
                put(buf, top, row, line, theme.ink(StyleRole::Text));
            }
            prose.add_paragraph(1, StyleRole::Muted, LEGEND);
            list = Rect { x: top.x + DIAGRAM_WIDTH, width: top.width - DIAGRAM_WIDTH, ..top };
        }
        for (row, (place, arrow)) in (0..).zip(ARROWS.iter().enumerate()) {
            let claim = arrow.claim();
            let (mark, style) = match self.claim_results.get(place).map(|proved| proved.holds) {
                None => ('…', StyleRole::Muted),
                Some(false) => ('?', StyleRole::Error),
                Some(true) if claim == Claim::CannotImitate => ('╳', StyleRole::Failure),
                Some(true) => ('→', StyleRole::Contained),
            };
            let style = if place == self.selected { StyleRole::Selection } else { style };
            // The legend has the long form, for which the row is too short.
            let words = if claim == Claim::Harms { "can harm like" } else { claim.words() };
            let line = format!("{mark} {} {words} {}", arrow.by.title(), arrow.of.title());
            put(buf, list, row, &clip(&line, usize::from(list.width)), theme.ink(style));
        }
        let arrow = &ARROWS[self.selected];
        prose.add_blank_row(2);
        prose.add_paragraph(0, StyleRole::Text, arrow.says);
        match (self.claim_results.get(self.selected), &self.error) {
            (Some(proved), _) if proved.holds => {
                prose.add_paragraph(0, StyleRole::Accent, &english::capitalised(&proved.evidence));
            }
            (Some(proved), _) => {
                prose.add_paragraph(
                    0,
                    StyleRole::Error,
                    &format!("Not confirmed: {}", proved.evidence),
                );
            }
            (None, Some(wrong)) => prose.add_paragraph(0, StyleRole::Error, wrong),
            (None, None) => prose.add_paragraph(0, StyleRole::Muted, "Not checked yet."),
        }
        prose.add_paragraph(3, StyleRole::Muted, arrow.source);
        let bounds = split_top(below, prose.height() + 1).1;
        prose.draw(below, buf);
        draw_bounds(theme, bounds, buf);
    }
}

/// Draws a table of how many nodes consensus needs to tolerate `t` faults in each timing model,
/// such as synchronous or asynchronous. Draws nothing if the table does not fit.
fn draw_bounds(theme: &Theme, area: Rect, buf: &mut Buffer) {
    let head = "Nodes needed for t faults  synchronous  asynchronous  partially synchronous";
    if usize::from(area.height) <= BOUNDS.len() || usize::from(area.width) < head.len() {
        return;
    }
    put(buf, area, 0, head, theme.ink(StyleRole::Title));
    for (row, bound) in (1..).zip(BOUNDS) {
        let sync = bound.synchronous;
        let none = if bound.asynchronous == "none" { "impossible" } else { bound.asynchronous };
        let line = format!("{:<26} {sync:<12} {none:<13} {}", bound.title(), bound.partial);
        put(buf, area, row, &line, theme.ink(StyleRole::Text));
    }
}
