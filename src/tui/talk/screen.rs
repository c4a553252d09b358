//! A talk as a screen. It is shown for as long as the run is in the state that the talk prescribes.

use faultlab_course::talks::cast::RenderedCast;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::{Presenter, experiments, navigate, slide};
use crate::tui::cast::motion;
use crate::tui::incident;
use crate::tui::input::Key;
use crate::tui::input::command::{Command, Scope, TalkAction};
use crate::tui::lab::{self, mouse};
use crate::tui::screen::buttons::{self, Button};
use crate::tui::screen::help_items::HelpSection;
use crate::tui::screen::small_window::FOOTER_HEIGHT_MIN;
use crate::tui::screen::{
    Activity, Context, Host, Layer, Offer, Request, Screen, Stack, Wheel, then,
};
use crate::tui::views::view_inputs::Drawn;

impl Screen for Presenter {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        if slide::shown(context).is_some() {
            _ = slide::draw(context, area, buf, drawn);
        } else if let Some(lab) = context.lab() {
            self.draw_with_run(context, lab, area, buf, drawn);
        }
        0
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let context = host.context_with(self);
        let is_for_slide = command.is_global()
            || matches!(command, Command::Back | Command::Open | Command::Page(_));
        Some(match command {
            Command::Talk(_) => return None,
            Command::StepBack => vec![Request::Perform(Command::Talk(TalkAction::Previous))],
            Command::OpenLab => then(experiments::open_cluster),
            Command::Glossary => {
                let caption =
                    slide::shown(&context).map_or_default(|(_, slide)| slide.caption.plain());
                vec![Request::Glossary(caption)]
            }
            // A command of the lab first replaces the slide with its run, and then acts on that.
            _ if !is_for_slide && experiments::hides_run(&context) => {
                let mut requests = then(move |state| experiments::take_over_run(state, command));
                requests.push(Request::Perform(command));
                requests
            }
            _ => return incident::handle_beneath(command, host),
        })
    }

    fn layer(&self) -> Layer {
        Layer::Talk
    }

    fn is_shown(&self, stack: &Stack) -> bool {
        stack.get().is_some_and(|lab| self.is_on_script(lab))
    }

    fn scope(&self) -> Scope {
        Scope::Lab
    }

    fn hotkey(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        self.action_of(key, context).map(Command::Talk)
    }

    fn click(&mut self, _: Option<usize>, at: Position, host: &mut Host<'_>) -> Vec<Request> {
        mouse::click_beneath(at, host)
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        mouse::wheel_beneath(wheel, host)
    }

    fn activity(&self, _: &Context<'_>) -> Activity {
        Activity::playing_if(self.is_animating())
    }

    fn tick(
        &mut self,
        real_us: u64,
        _: &mut dyn FnMut() -> bool,
        _: &mut Host<'_>,
    ) -> Vec<Request> {
        // Advance the slide's animation by at most one frame, however long the last one took.
        if let Some(played_us) = self.played_us {
            self.play_slide(played_us + real_us.min(motion::FRAME_US));
        }
        // The lab has yet to play this tick.
        then(navigate::pause_if_reached)
    }

    fn follow(&mut self, host: &mut Host<'_>) -> Vec<Request> {
        if let Some(lab) = host.stack().get() {
            self.advance_other_runs(lab);
        }
        Vec::new()
    }

    fn common_offer(&self, offer: Offer, _: &Context<'_>) -> Option<Offer> {
        match offer.commands[0] {
            // Some presentation remotes send Esc, so it must not leave the talk.
            Command::Back => None,
            Command::StepBack => Some(offer.described("Goes back in the talk.")),
            Command::OpenLab => Some(offer.described("Opens this slide's run in the lab.")),
            _ => Some(offer),
        }
    }

    fn help(&self, context: &Context<'_>) -> Vec<HelpSection> {
        vec![HelpSection::of_screen(context, &slide_offers())]
    }

    fn buttons(&self, context: &Context<'_>) -> Vec<Button> {
        let own = context
            .lab()
            .map_or_default(|lab| lab::buttons::of_footer(context, &self.footer(context, lab)));
        buttons::with_common(context, own)
    }

    fn screen_reader_text(&self, context: &Context<'_>) -> String {
        match slide::shown(context) {
            Some((_, slide)) => describe_slide(slide),
            None => context.lab().map_or_default(|lab| lab.screen_reader_text(context)),
        }
    }

    fn needs_every_row(&self, window: Rect) -> bool {
        window.height <= FOOTER_HEIGHT_MIN
    }
}

fn slide_offers() -> Vec<Offer> {
    let mut offers: Vec<Offer> = Command::definitions()
        .filter(|definition| {
            matches!(definition.command, Command::Talk(action) if action != TalkAction::Experiment)
        })
        .map(|definition| Offer::of(definition.command, definition.name))
        .collect();
    offers.push(Offer::of(Command::Compare, "what if"));
    offers
}

fn describe_slide(slide: &RenderedCast) -> String {
    let mut parts = vec![slide.caption.plain()];
    if let Some(question) = &slide.question {
        parts.push(question.plain());
    }
    parts.push(slide.picture().describe());
    parts.join(" ")
}
