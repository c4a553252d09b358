//! An incident as a screen, over the lab that simulates it.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::input::{BEHIND, Snapshot};
use super::player::{IncidentPlayer, Page};
use super::screen_layout::View;
use super::story_page::STORY_HEIGHT_MIN;
use super::{input, offers, screen_layout};
use crate::tui::input::command::{Command, Scope};
use crate::tui::lab::manual::ManualScreen;
use crate::tui::lab::{self, Lab, footer, mouse};
use crate::tui::overview;
use crate::tui::overview::footer::next_step_hint::TourStep;
use crate::tui::screen::buttons::{self, Button};
use crate::tui::screen::{
    Activity, Context, Host, Layer, Offer, Request, Screen, Stack, Wheel, say,
};
use crate::tui::views::pane_layout::HEIGHT_MIN;
use crate::tui::views::view_inputs::Drawn;

impl IncidentPlayer {
    /// Shows the incident's run as the service graph that it is.
    fn leave_for_lab(&mut self, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let back = host.context().keymap.key(Command::Back);
        let lab = host.get_mut::<Lab>()?;
        // In a lesson, the key returns to that instead.
        if lab.is_tutored() {
            return None;
        }
        if !self.catch_up_with_story(lab) {
            return Some(say(BEHIND));
        }
        self.park(lab);
        Some(say(format!("Here, one second is one minute of the outage. {back} returns to it.")))
    }
}

impl Screen for IncidentPlayer {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        if let Some(lab) = context.lab() {
            let keys = offers::footer(context, self, lab).row(footer::width(context));
            let controls = footer::controls(context, lab, keys);
            screen_layout::draw(self, lab, &controls, context.theme, area, buf);
            context.add_buttons(controls.buttons(context.theme, area), drawn);
        }
        0
    }

    fn offers(&self, context: &Context<'_>) -> Vec<Offer> {
        context.lab().map_or_default(|lab| offers::of(self, lab))
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        match command {
            Command::OpenLab => self.leave_for_lab(host),
            Command::StepBack if matches!(self.page, Page::Cascade | Page::Chart) => {
                Some(vec![Request::Perform(Command::PreviousMilestone)])
            }
            Command::StepBack => Some(vec![Request::Perform(Command::Back)]),
            _ => {
                let context = host.context();
                let snapshot =
                    Snapshot::of(&View::of(self, context.lab()?), context.theme, context.size);
                input::handle_action(self, host.get_mut()?, &snapshot, command)
            }
        }
    }

    fn layer(&self) -> Layer {
        Layer::View
    }

    fn is_shown(&self, stack: &Stack) -> bool {
        stack.get().is_some_and(|lab| self.can_show(lab)) && !ManualScreen.is_shown(stack)
    }

    fn scope(&self) -> Scope {
        Scope::Lab
    }

    fn click(&mut self, _: Option<usize>, at: Position, host: &mut Host<'_>) -> Vec<Request> {
        mouse::click_beneath(at, host)
    }

    fn wheel(&mut self, wheel: Wheel, _: &mut Host<'_>) -> Vec<Request> {
        // On that page, the arrows go to another step.
        let command = match self.page {
            Page::Explanation if wheel.rows < 0 => Command::PAGE_UP,
            Page::Explanation => Command::PAGE_DOWN,
            _ => wheel.arrow(),
        };
        vec![Request::Perform(command)]
    }

    fn activity(&self, context: &Context<'_>) -> Activity {
        Activity::computing_if(context.lab().is_some_and(|lab| self.is_busy(lab)))
    }

    fn tick(
        &mut self,
        real_us: u64,
        out_of_time: &mut dyn FnMut() -> bool,
        host: &mut Host<'_>,
    ) -> Vec<Request> {
        let reduced_motion = host.options().reduced_motion;
        let is_covered = host.stack().has_overlay();
        let Some(lab) = host.get_mut::<Lab>().filter(|_| !self.is_parked) else {
            return Vec::new();
        };
        if lab.user_controls_time() && !lab.is_in_manual_mode() {
            self.play_story(lab, real_us);
        }
        self.work(lab, out_of_time);
        // With reduced motion, do not animate the request that travels across the map.
        self.trip_us.take_if(|_| reduced_motion);

        // The user asked to share the run before the session had caught up with the story.
        let is_share_due = self.is_share_pending && !self.is_out_of_sync(lab) && !is_covered;
        if is_share_due { vec![Request::Perform(Command::Share)] } else { Vec::new() }
    }

    fn follow(&mut self, host: &mut Host<'_>) -> Vec<Request> {
        if let Some(lab) = host.get_mut() {
            self.keep_up(lab);
        }
        Vec::new()
    }

    /// The screen lists a command only while it works, so a listed one needs no check.
    fn refusal(&self, command: Command, context: &Context<'_>) -> Option<&'static str> {
        if context.is_offered(command) { None } else { command.unavailable_reason(context) }
    }

    fn common_offer(&self, offer: Offer, context: &Context<'_>) -> Option<Offer> {
        if offer.commands != [Command::OpenLab] {
            return Some(offer);
        }
        let label = if context.lab()?.is_tutored() { "lesson" } else { offer.label };
        Some(Offer { label, ..offer.described("Opens this outage's services in the lab.") })
    }

    fn terms(&self) -> Vec<(&'static str, String)> {
        offers::TERMS.map(|(term, meaning)| (term, meaning.to_owned())).into()
    }

    /// The lab suggests the outage's own repairs.
    fn next_step(&self, context: &Context<'_>) -> Option<TourStep> {
        let offer = self.repair_offer(context.lab()?)?;
        Some(TourStep::Repair(offer.ok().map(|offer| offer.repair)))
    }

    fn buttons(&self, context: &Context<'_>) -> Vec<Button> {
        let own = match context.lab() {
            // The footer has the keys that lead back to the talk.
            Some(lab) if context.is_presenting() => {
                lab::buttons::of_run(context, &offers::footer(context, self, lab))
            }
            _ => buttons::offered(context, &self.offers(context)),
        };
        buttons::with_common(context, own)
    }

    fn screen_reader_text(&self, context: &Context<'_>) -> String {
        context.lab().and_then(|lab| screen_layout::headline(self, lab)).unwrap_or_default()
    }

    /// The title has the time of day, and a narrow one has no room for the notice as well.
    fn needs_every_row(&self, window: Rect) -> bool {
        let (width_min, _) = overview::LEAST;
        window.height < HEIGHT_MIN
            || (window.width >= width_min && window.height == STORY_HEIGHT_MIN)
    }
}
