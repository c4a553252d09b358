//! The on-call screen: a dashboard while the learner investigates, and then the debrief.
//!
//! Until the debrief, the views receive only a `Dashboard`, which cannot contain the fault.

mod charts;
mod controls;
mod dashboard;
mod debrief;
pub(crate) mod excerpt;
mod guide;
mod keys;
mod node_table;
mod pages;
#[cfg(test)]
mod tests;
pub(crate) mod text;

use faultlab_course::oncall::Node;
use faultlab_course::oncall::case::dealer::Dealer;
use faultlab_course::oncall::case::number::{CaseNumber, Level};
use faultlab_course::oncall::debrief::Debrief;
use faultlab_course::oncall::guide::Advice;
use faultlab_course::oncall::history::{History, PROGRESS_NAME};
use faultlab_course::oncall::investigation::Investigation;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use self::pages::Page;
use super::input::command::Command;
use super::screen::frame::Frame;
use super::screen::startup_options::StartupOptions;
use super::screen::{Context, Request, Screen};
use super::views::view_inputs::Drawn;
use crate::tui::input::command::Scope;
use crate::tui::screen::{Activity, Host, Layer, Offer, Wheel};

#[derive(Debug)]
enum Phase {
    /// The case is being generated, and checked to be solvable.
    Dealing(Box<Dealer>),
    Investigating(Box<Investigation>),
    /// The diagnosis is marked, and the reruns are in progress.
    Rerunning(Box<Debrief>),
    Debriefing(Box<Debrief>, Box<text::Report>),
}

/// Why the case is played. Only practice has repairs and a debrief.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    Practice,
    /// A rehearsal of the exam, with advice on every step.
    Guided,
    Exam,
}

#[derive(Debug)]
pub(crate) struct OnCall {
    pub number: CaseNumber,
    name: String,
    phase: Phase,
    history: History,
    /// The node under the cursor.
    selected: Node,
    /// The full-screen view that covers the dashboard or the debrief, if any.
    page: Option<Page>,
    /// The first visible row of that page, or of the debrief.
    scroll: usize,
    hints_shown: usize,
    purpose: Purpose,
}

/// Reads the saved results. Also returns a message for the user if they are damaged.
pub(crate) fn saved_history(options: &StartupOptions) -> (History, Option<String>) {
    let (progress, read_error) = options.progress(PROGRESS_NAME);
    (History::read(&progress), read_error)
}

impl OnCall {
    pub(crate) fn new(number: CaseNumber, history: History) -> OnCall {
        OnCall {
            number,
            name: format!("on-call case {number}"),
            phase: Phase::Dealing(Box::new(Dealer::new(number))),
            history,
            selected: Node(0),
            page: None,
            scroll: 0,
            hints_shown: 0,
            purpose: Purpose::Practice,
        }
    }

    pub(crate) fn for_exam(number: CaseNumber) -> OnCall {
        OnCall {
            purpose: Purpose::Exam,
            name: "the exam's on-call case".to_owned(),
            ..OnCall::new(number, History::default())
        }
    }

    pub(crate) fn guided(number: CaseNumber) -> OnCall {
        OnCall {
            purpose: Purpose::Guided,
            name: "the guided on-call case".to_owned(),
            ..OnCall::new(number, History::default())
        }
    }

    /// Returns the guide's next step, if this is the guided case.
    fn advice(&self) -> Option<Advice> {
        let Phase::Investigating(investigation) = &self.phase else { return None };
        (self.purpose == Purpose::Guided).then(|| investigation.advice(self.selected))
    }

    /// Begins the case `number`, or else a new one at `level` or at the learner's own. The results
    /// of an `earlier` case guide that choice even if saving them has failed. Also returns a
    /// message for the user if the saved results are damaged.
    pub(crate) fn deal(
        number: Option<CaseNumber>,
        level: Option<Level>,
        earlier: Option<&OnCall>,
        options: &StartupOptions,
    ) -> (OnCall, Option<String>) {
        let (mut history, read_error) = saved_history(options);
        if let Some(earlier) = earlier {
            history.merge(earlier.history.clone());
        }
        let level = level.unwrap_or(history.level());
        // The date varies the choice of the case.
        let today = (options.today)();
        let number = number.unwrap_or_else(|| history.next_case(level, today.into()));
        (OnCall::new(number, history), read_error)
    }

    /// Scrolls the open page or the debrief. On the dashboard, moves the cursor instead.
    fn scroll_by(&mut self, rows: isize, context: &Context<'_>) {
        if self.page.is_none() {
            self.move_cursor(rows.signum());
        }
        self.scroll = self.scrolled(self.scroll, rows, context);
    }
}

impl Screen for OnCall {
    fn layer(&self) -> Layer {
        Layer::Page
    }

    fn name(&self) -> Option<&str> {
        Some(&self.name)
    }

    fn scope(&self) -> Scope {
        if matches!(self.phase, Phase::Debriefing(..)) { Scope::Debrief } else { Scope::OnCall }
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        self.key_offers()
    }

    fn common_offer(&self, offer: Offer, _: &Context<'_>) -> Option<Offer> {
        (offer.commands != [Command::OpenLab] || self.purpose == Purpose::Practice).then_some(offer)
    }

    fn terms(&self) -> Vec<(&'static str, String)> {
        text::terms(self.number.system())
    }

    fn unsaved_work(&self) -> Option<&'static str> {
        let Phase::Investigating(investigation) = &self.phase else { return None };
        let warning = "The on-call case isn't finished, and will be lost.";
        investigation.dashboard.is_begun().then_some(warning)
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let context = &host.context();
        self.perform(command, context)
    }

    fn click(&mut self, row: Option<usize>, _: Position, _: &mut Host<'_>) -> Vec<Request> {
        if let Some(row) = row {
            self.selected = Node(row);
        }
        Vec::new()
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        self.scroll_by(wheel.rows, &host.context());
        Vec::new()
    }

    fn activity(&self, _: &Context<'_>) -> Activity {
        Activity::computing_if(matches!(self.phase, Phase::Dealing(_) | Phase::Rerunning(_)))
    }

    /// Advances the dealing of the case or its reruns, until they are done or `out_of_time` says to
    /// stop. Moves to the next phase when they are done.
    fn tick(
        &mut self,
        _: u64,
        out_of_time: &mut dyn FnMut() -> bool,
        _: &mut Host<'_>,
    ) -> Vec<Request> {
        loop {
            match &mut self.phase {
                Phase::Dealing(dealer) => {
                    if let Some(case) = dealer.step() {
                        let mut investigation = Investigation::new(case);
                        investigation.dashboard.is_exam = self.purpose != Purpose::Practice;
                        self.phase = Phase::Investigating(Box::new(investigation));
                    }
                }
                Phase::Rerunning(debrief) if debrief.is_complete() => {
                    let report = Box::new(text::Report::of(debrief));
                    self.phase = Phase::Debriefing(debrief.clone(), report);
                }
                Phase::Rerunning(debrief) => debrief.step(),
                Phase::Investigating(_) | Phase::Debriefing(..) => return Vec::new(),
            }
            if out_of_time() {
                return Vec::new();
            }
        }
    }

    fn screen_reader_text(&self, _: &Context<'_>) -> String {
        match &self.phase {
            Phase::Dealing(_) | Phase::Rerunning(_) => "Please wait.".to_owned(),
            Phase::Investigating(investigation) => {
                let summary = dashboard::aloud(&investigation.dashboard, self.selected);
                match self.advice() {
                    Some(advice) => format!("{} {summary}", guide::sentence(advice, self.selected)),
                    None => summary,
                }
            }
            Phase::Debriefing(_, report) => {
                format!(
                    "{} Recommended: {} Still open: {}",
                    report.summary(),
                    report.recommendation_sentence(),
                    report.follow_up().join(" ")
                )
            }
        }
    }

    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let mut frame = Frame::new("On call", context, area, buf);
        let mut scroll_max = 0;
        match (&self.phase, self.page) {
            (Phase::Dealing(dealer), _) => {
                let is_exam = self.purpose != Purpose::Practice;
                frame.draw_dealing(&text::titles(self.number, is_exam), dealer.steps());
            }
            (Phase::Investigating(investigation), None) => {
                let dashboard = &investigation.dashboard;
                dashboard::draw(&mut frame, dashboard, self.selected, self.advice(), drawn);
            }
            (Phase::Investigating(investigation), Some(page)) => {
                let dashboard = &investigation.dashboard;
                scroll_max = frame.draw_page(page, dashboard, self.selected, self.scroll);
            }
            (Phase::Rerunning(debrief), _) => frame.draw_rerunning(self.number, debrief.progress()),
            (Phase::Debriefing(_, report), None) => {
                scroll_max = debrief::draw_marks(&mut frame, report, &self.history, self.scroll);
            }
            (Phase::Debriefing(_, report), Some(_)) => {
                scroll_max = debrief::draw_details(&mut frame, report, &self.history, self.scroll);
            }
        }
        context.add_buttons(frame.buttons, drawn);
        scroll_max
    }
}
