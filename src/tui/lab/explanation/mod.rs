//! The explanation of why an error or a failure happened, which `w` opens.
//!
//! The screen has `pages`, which `questions` lists. Most are about one `Finding`, which is an error
//! or a failure that a checker has reported. Opening a page starts a cause analysis, which reruns the
//! simulation. The search for a fix follows. The lab keeps the results of both in its `Causes`,
//! because its panes and `f` use them after this screen has closed.

pub mod causes;
mod drawing;
pub(crate) mod evidence;
pub(crate) mod explained;
mod jumps;
mod keys;
mod pages;
mod pending_request;
pub(crate) mod questions;
mod recap;
mod recap_title;
pub(crate) mod remedy_search;

use faultlab_sim::Instant;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use self::causes::ANALYSIS_SLICE;
use self::questions::Questions;
use super::Lab;
use crate::tui::input::Key;
use crate::tui::input::command::{Command, Scope};
use crate::tui::screen::buttons::{self, Button};
use crate::tui::screen::{Activity, Context, Host, Offer, Request, Screen, Wheel, say};
use crate::tui::views::view_inputs::Drawn;

pub(crate) const NOTHING_WRONG: &str = "nothing has gone wrong yet";

#[derive(Debug, Default)]
pub(crate) struct Explanation {
    pub(crate) questions: Questions,
    pub(crate) cursor: WhyCursor,
    /// Whether the pages are to be chosen again, once the run or its walkthrough has got far enough.
    pub(crate) is_waiting: bool,
    /// Whether the run was playing when the screen opened.
    resumes: bool,
    /// Whether the user has asked for the fix before it was found.
    pub(crate) wants_fix: bool,
    /// The name of the run, if it is the first of several that a lesson shows side by side.
    pub(crate) run_name: Option<String>,
}

/// The user's place on the explanation screen.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WhyCursor {
    /// `None` selects the first step, or else the deciding sentence.
    pub sentence: Option<usize>,
    /// Whether the counts and times are shown instead.
    pub shows_details: bool,
    /// The rows by which those or the diagram are scrolled.
    pub scroll: isize,
}

impl Explanation {
    /// Explains the selected error or failure, or else what the lab is showing. Returns `None` if
    /// nothing has gone wrong.
    pub(crate) fn of(lab: &mut Lab) -> Option<Explanation> {
        let mut explanation = Explanation { resumes: lab.run.running, ..Explanation::default() };
        explanation.load(lab).then_some(explanation)
    }

    /// Selects the last error or failure up to `at` that has a picture, if the recap is open.
    pub(crate) fn select_picture_until(&mut self, at: Instant) {
        self.cursor.sentence = self.questions.open_recap().and_then(|recap| recap.last_picture(at));
    }

    /// Returns whether the causes, or the fixes, are still being tested.
    pub(crate) fn awaits_fix(&self, lab: &Lab) -> bool {
        self.is_waiting
            || lab.causes.analysis.is_some()
            || lab.causes.search.as_ref().is_some_and(|search| !search.has_tested_all_fixes())
    }

    /// Plays the run on if it was playing before, for when the screen closes.
    pub(crate) fn resume(&self, lab: &mut Lab) {
        lab.run.running |= self.resumes && !lab.is_tutored();
    }
}

/// Returns whether the search for a fix has reruns left.
fn is_searching(lab: &Lab) -> bool {
    lab.causes.analysis.is_none()
        && lab.causes.search.as_ref().is_some_and(|search| !search.is_done())
}

impl Screen for Explanation {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        if let Some(lab) = context.lab() {
            drawing::draw(context, self, lab, area, buf, drawn);
        }
        0
    }

    fn offers(&self, context: &Context<'_>) -> Vec<Offer> {
        context.lab().map_or_default(|lab| keys::offers(self, lab))
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        self.perform(command, host)
    }

    fn scope(&self) -> Scope {
        Scope::Lab
    }

    fn command(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        context.keymap.dialog_command(Scope::Lab, key)
    }

    fn click(&mut self, _: Option<usize>, _: Position, host: &mut Host<'_>) -> Vec<Request> {
        self.close(host)
    }

    /// Scrolls the selected sentence's evidence. At its end, selects the adjacent sentence.
    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        let has_sentence =
            host.context().lab().and_then(|lab| self.selected_sentence(lab)).is_some();
        if !self.scroll_by(wheel.rows, host) && has_sentence {
            return vec![Request::Perform(wheel.arrow())];
        }
        Vec::new()
    }

    fn activity(&self, context: &Context<'_>) -> Activity {
        Activity::computing_if(self.is_waiting || context.lab().is_some_and(is_searching))
    }

    fn tick(
        &mut self,
        _: u64,
        out_of_time: &mut dyn FnMut() -> bool,
        host: &mut Host<'_>,
    ) -> Vec<Request> {
        let is_covered = host.stack().has_overlay();
        let Some(lab) = host.get_mut::<Lab>() else { return Vec::new() };
        if !is_covered && self.is_outdated(lab) && !self.load(lab) {
            return say(NOTHING_WRONG);
        }
        if is_searching(lab)
            && let Some(search) = &mut lab.causes.search
        {
            while !search.work(&lab.run.session, &lab.causes.chains, ANALYSIS_SLICE)
                && !out_of_time()
            {}
        }
        Vec::new()
    }

    /// Opens the fix that the user has asked for, once the search is over.
    fn follow(&mut self, host: &mut Host<'_>) -> Vec<Request> {
        // The user has gone on to the help or the search.
        self.wants_fix &= !host.stack().has_overlay();
        if !self.wants_fix || host.stack().get().is_some_and(|lab| self.awaits_fix(lab)) {
            return Vec::new();
        }
        self.wants_fix = false;
        vec![Request::ShowFix]
    }

    /// The screen lists a command only while it works, so a listed one needs no check.
    fn refusal(&self, command: Command, context: &Context<'_>) -> Option<&'static str> {
        if context.is_offered(command) { None } else { command.unavailable_reason(context) }
    }

    fn common_offer(&self, offer: Offer, _: &Context<'_>) -> Option<Offer> {
        Some(match offer.commands[0] {
            Command::Back => offer.described("Closes the explanation."),
            _ => offer,
        })
    }

    fn buttons(&self, context: &Context<'_>) -> Vec<Button> {
        let keys =
            keys::BUTTONS.map(|(command, label)| Button::new(context.keymap.key(command), label));
        buttons::of_dialog(keys.into())
    }

    fn screen_reader_text(&self, context: &Context<'_>) -> String {
        context.lab().map_or_default(|lab| match self.selected_sentence(lab) {
            Some(index) => self.sentences(lab)[index].text.to_owned(),
            None => lab.status_line.text.clone(),
        })
    }
}
