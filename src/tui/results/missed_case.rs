//! An on-call case that was missed in the exam: its dashboard, the diagnosis and the real fault.

use ratatui::layout::Rect;

use crate::english;
use crate::lessons::course::format::Panel;
use crate::oncall::Class;
use crate::oncall::case::Case;
use crate::oncall::case::dealer::Dealer;
use crate::oncall::case::number::CaseNumber;
use crate::oncall::investigation::{Dashboard, Investigation};
use crate::tui::oncall::{excerpt, text};
use crate::tui::page;
use crate::tui::screen_context::Context;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans::{self, Spans, draw_rows};
use crate::tui::widgets::theme::StyleRole;

/// From this height, there is room for the logs too.
const LOGS_FROM: u16 = 30;

#[derive(Debug)]
pub(super) enum MissedCase {
    /// The case is being simulated again. The learner had named this class.
    Dealing(Box<Dealer>, Class),
    Ready {
        dashboard: Box<Dashboard>,
        mistake: String,
        truth: String,
    },
}

impl MissedCase {
    pub fn new(number: CaseNumber, given: Class) -> MissedCase {
        MissedCase::Dealing(Box::new(Dealer::new(number)), given)
    }

    pub const fn is_dealing(&self) -> bool {
        matches!(self, MissedCase::Dealing(..))
    }

    pub fn work(&mut self, out_of_time: &mut dyn FnMut() -> bool) {
        while let MissedCase::Dealing(dealer, given) = self {
            if let Some(case) = dealer.step() {
                *self = MissedCase::of(case, *given);
            } else if out_of_time() {
                return;
            }
        }
    }

    fn of(case: Case, given: Class) -> MissedCase {
        let answer = &case.answers[0];
        let said = given.title();
        let mistake = if given == answer.class || Some(given) == answer.overlap {
            format!("{} fits, but you named the wrong node.", english::capitalised(said))
        } else if answer.accepted().contains(&given) {
            // The saved answer has neither the node nor the probes.
            format!("You said {said}, but for the wrong node, or when it no longer fitted.")
        } else {
            format!("You said {said}.")
        };
        let truth = text::finding(case.situation.system, &case.situation.faults[0], answer);
        MissedCase::Ready {
            dashboard: Box::new(Investigation::new(case).dashboard),
            mistake,
            truth,
        }
    }

    pub fn draw(&self, context: &Context<'_>, area: Rect, canvas: &mut Canvas<'_>) {
        let width = page::text_width(area).into();
        let area =
            page::draw_last_rows(&page::notice_rows(context.toast, area.width), area, canvas);
        let MissedCase::Ready { dashboard, mistake, truth } = self else {
            let rows = spans::paragraph(StyleRole::Text, &self.aloud(), width);
            draw_rows(&rows, split_top(area, 1).1, canvas);
            return;
        };
        let marked = |style, mark: &str, text| {
            spans::hanging(vec![(style, mark.to_owned())], StyleRole::Text, text, width)
        };
        let again =
            format!("To play it again with a debrief, run: faultlab oncall {}", dashboard.number);
        let rows = [
            vec![Spans::new()],
            marked(StyleRole::Failure, "✗ ", mistake),
            marked(StyleRole::Title, "✓ ", truth),
            spans::paragraph(StyleRole::Muted, &again, width),
        ];
        let rows = rows.concat();
        let mut panels = vec![Panel::Page, Panel::Clients, Panel::Nodes];
        if area.height >= LOGS_FROM {
            panels.push(Panel::Logs);
        }
        let body = split_top(area, page::gap(canvas.area)).1;
        let picture = split_top(body, body.height.saturating_sub(rows.len() as u16)).0;
        // The table of nodes needs the page's margins too.
        let wide = Rect { x: picture.x.saturating_sub(1), width: picture.width + 2, ..picture };
        let wide = if area.width < 80 { wide.intersection(canvas.buf.area) } else { picture };
        let used = excerpt::draw(context, dashboard, &panels, wide, canvas.buf);
        draw_rows(&rows, split_top(body, used.min(picture.height)).1, canvas);
    }

    pub fn aloud(&self) -> String {
        match self {
            MissedCase::Dealing(..) => "Simulating the case again.".to_owned(),
            MissedCase::Ready { mistake, truth, .. } => format!("{mistake} {truth}"),
        }
    }
}
