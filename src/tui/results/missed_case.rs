//! An on-call case that was missed in the exam: its dashboard, the diagnosis and the real fault.
//!
//! The exam saves only the case's number and the learner's answer. A `Dealer` therefore simulates
//! the case again, in short steps between frames.
//!
//! In an *on-call case*, the learner sees the dashboard of a faulty system, and must name the
//! failure class (the *diagnosis*) and the node. *Probes* are extra checks that the learner can run
//! first.

use faultlab_course::lessons::course::format::Panel;
use faultlab_course::oncall::Class;
use faultlab_course::oncall::case::Case;
use faultlab_course::oncall::case::dealer::Dealer;
use faultlab_course::oncall::case::number::CaseNumber;
use faultlab_course::oncall::investigation::{Dashboard, Investigation};
use faultlab_support::english;
use ratatui::layout::Rect;

use crate::tui::oncall::{excerpt, text};
use crate::tui::page;
use crate::tui::screen::Context;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::{self, Spans, draw_rows};
use crate::tui::widgets::theme::StyleRole;

/// Minimum height at which the dashboard includes the logs.
const LOGS_MIN_HEIGHT: u16 = 30;
/// Below this width, the dashboard extends into the page's margins.
const MARGINS_MIN_WIDTH: u16 = 80;

#[derive(Debug)]
pub(super) enum MissedCase {
    /// The case is being simulated again.
    Simulating {
        dealer: Box<Dealer>,
        /// The class that the learner named.
        diagnosis: Class,
    },
    Ready {
        dashboard: Box<Dashboard>,
        /// A sentence about the learner's answer.
        mistake: String,
        /// A sentence about the real fault.
        truth: String,
    },
}

impl MissedCase {
    pub(crate) fn new(number: CaseNumber, diagnosis: Class) -> MissedCase {
        MissedCase::Simulating { dealer: Box::new(Dealer::new(number)), diagnosis }
    }

    pub(crate) const fn is_simulating(&self) -> bool {
        matches!(self, MissedCase::Simulating { .. })
    }

    /// Simulates the case until it is ready or the next frame is due.
    pub(crate) fn work(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        while let MissedCase::Simulating { dealer, diagnosis } = self {
            if let Some(case) = dealer.step() {
                *self = MissedCase::ready(case, *diagnosis);
            } else if out_of_time() {
                return;
            }
        }
    }

    fn ready(case: Case, diagnosis: Class) -> MissedCase {
        // The correct answer for the case's first fault.
        let solution = &case.answers[0];
        let title = diagnosis.title();
        // The case was missed, so if the class is right, the node must have been wrong. `overlap`
        // is another class whose definition the fault also meets.
        let mistake = if diagnosis == solution.class || Some(diagnosis) == solution.overlap {
            format!("{} fits, but you named the wrong node.", english::capitalised(title))
        } else if solution.accepted().contains(&diagnosis) {
            // This class fits the dashboard at first, but a probe may have ruled it out. The saved
            // answer has neither the node nor the probes, so the exact reason is unknown.
            format!("You said {title}, but for the wrong node, or when it no longer fitted.")
        } else {
            format!("You said {title}.")
        };
        let truth = text::finding(case.situation.system, &case.situation.faults[0], solution);
        MissedCase::Ready {
            dashboard: Box::new(Investigation::new(case).dashboard),
            mistake,
            truth,
        }
    }

    /// Draws the dashboard, and the explanation below it.
    pub(crate) fn draw(&self, context: &Context<'_>, area: Rect, canvas: &mut Canvas<'_>) {
        let width = page::text_width(area).into();
        let notice = page::notice_rows(context.toast, area.width);
        let area = page::draw_last_rows(&notice, area, canvas);
        let MissedCase::Ready { dashboard, mistake, truth } = self else {
            let (_, body) = split_top(area, 1);
            draw_rows(&spans::paragraph(StyleRole::Text, &self.aloud(), width), body, canvas);
            return;
        };

        let explanation = explanation_rows(mistake, truth, dashboard, width);
        let (_, body) = split_top(area, page::gap(canvas.area));
        let (mut dashboard_area, _) =
            split_top(body, body.height.saturating_sub(explanation.len() as u16));
        let height_max = dashboard_area.height;
        if area.width < MARGINS_MIN_WIDTH {
            // The table of nodes needs the page's margins too.
            dashboard_area.x = dashboard_area.x.saturating_sub(1);
            dashboard_area.width += 2;
            dashboard_area = dashboard_area.intersection(canvas.buf.area);
        }

        // `Panel::Page` is the alert that paged the on-call engineer.
        let mut panels = vec![Panel::Page, Panel::Clients, Panel::Nodes];
        if area.height >= LOGS_MIN_HEIGHT {
            panels.push(Panel::Logs);
        }
        // The dashboard may not fill its area. Start the explanation right below what it drew.
        let height = excerpt::draw(context, dashboard, &panels, dashboard_area, canvas.buf);
        let (_, below) = split_top(body, height.min(height_max));
        draw_rows(&explanation, below, canvas);
    }

    /// Returns the page as plain text, for a screen reader.
    pub(crate) fn aloud(&self) -> String {
        match self {
            MissedCase::Simulating { .. } => "Simulating the case again.".to_owned(),
            MissedCase::Ready { mistake, truth, .. } => format!("{mistake} {truth}"),
        }
    }
}

/// Wraps the learner's mistake, the real fault and the command that replays the case.
fn explanation_rows(mistake: &str, truth: &str, dashboard: &Dashboard, width: usize) -> Vec<Spans> {
    let mut rows = vec![Spans::new()];
    for (style, mark, text) in
        [(StyleRole::Failure, "✗ ", mistake), (StyleRole::Title, "✓ ", truth)]
    {
        rows.extend(spans::hanging(vec![(style, mark.to_owned())], StyleRole::Text, text, width));
    }
    let replay =
        format!("To play it again with a debrief, run: faultlab oncall {}", dashboard.number);
    rows.extend(spans::paragraph(StyleRole::Muted, &replay, width));
    rows
}
