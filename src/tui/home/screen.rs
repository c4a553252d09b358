//! The keys of the home screen. `app::open::home_entries` opens what is chosen.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::Home;
use super::entries::{Target, entries};
use super::showcase::Showcase;
use crate::tui::input::command::{Command, Scope};
use crate::tui::screen::buttons::{self, Button};
use crate::tui::screen::help_items::HelpSection;
use crate::tui::screen::startup_options::StartupOptions;
use crate::tui::screen::status_rows::StatusRows;
use crate::tui::screen::{
    Activity, Context, Host, Layer, Offer, Request, Screen, Stack, Wheel, say,
};
use crate::tui::views::pane_layout::HEIGHT_MIN;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::scroll::PAGE_ROWS;

impl Home {
    /// Returns whether the cluster is visible, and may move.
    fn shows_cluster(&self, stack: &Stack, options: &StartupOptions) -> bool {
        !self.is_in_list() && !stack.has_overlay() && !options.reduced_motion
    }
}

impl Screen for Home {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let status = StatusRows::whole(context, super::offers(self, context), area);
        super::draw(self, context, status.above_footer(area), buf, drawn);
        status.draw(context, 0, area, buf, drawn);
        0
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let entries = entries(&host.context_with(self));
        let selected = super::selected(self, &entries);
        let moved_by = |offset| super::neighbour(self, &entries, offset);
        self.selected = match command {
            Command::Open => return Some(vec![Request::Entry(selected)]),
            Command::UP => moved_by(-1),
            Command::DOWN => moved_by(1),
            Command::PAGE_UP => moved_by(-PAGE_ROWS),
            Command::PAGE_DOWN => moved_by(PAGE_ROWS),
            Command::Beginning => moved_by(isize::MIN),
            Command::Frontier => moved_by(isize::MAX),
            Command::StepBack if !self.is_in_list() => {
                return Some(say("This is the home screen."));
            }
            Command::Back => super::parent(self, &entries)?,
            Command::LEFT => super::parent(self, &entries).unwrap_or(self.selected),
            // Go into the selected entry's list or exercises, if it has any.
            Command::RIGHT => match entries[selected].target {
                Target::Page(page) => super::initial_selection(page, &entries),
                _ => super::exercises(self, &entries),
            }
            .unwrap_or(self.selected),
            _ => return None,
        };
        Some(Vec::new())
    }

    fn layer(&self) -> Layer {
        Layer::Home
    }

    fn scope(&self) -> Scope {
        Scope::Lab
    }

    fn click(&mut self, row: Option<usize>, _: Position, _: &mut Host<'_>) -> Vec<Request> {
        let Some(row) = row else { return Vec::new() };
        self.selected = row;
        vec![Request::Entry(row)]
    }

    fn wheel(&mut self, wheel: Wheel, _: &mut Host<'_>) -> Vec<Request> {
        vec![Request::Perform(wheel.arrow())]
    }

    fn activity(&self, context: &Context<'_>) -> Activity {
        let is_playing = self.showcase.as_ref().is_some_and(Showcase::is_playing);
        Activity::playing_if(is_playing && self.shows_cluster(context.stack, context.options))
    }

    fn tick(
        &mut self,
        real_us: u64,
        out_of_time: &mut dyn FnMut() -> bool,
        host: &mut Host<'_>,
    ) -> Vec<Request> {
        if self.shows_cluster(host.stack(), host.options())
            && let Some(showcase) = &mut self.showcase
        {
            showcase.play(real_us, out_of_time);
        }
        Vec::new()
    }

    fn common_offer(&self, offer: Offer, _: &Context<'_>) -> Option<Offer> {
        match offer.commands[0] {
            Command::StepBack | Command::Back if !self.is_in_list() => None,
            Command::Back => Some(offer.described("Closes this list.")),
            Command::OpenLab => Some(offer.described("Opens the lab.")),
            _ => Some(offer),
        }
    }

    fn help(&self, context: &Context<'_>) -> Vec<HelpSection> {
        vec![HelpSection::of_screen(context, &super::help_offers())]
    }

    fn buttons(&self, context: &Context<'_>) -> Vec<Button> {
        buttons::with_common(context, buttons::offered(context, &super::offers(self, context)))
    }

    fn screen_reader_text(&self, context: &Context<'_>) -> String {
        super::selected_description(self, context)
    }

    /// The first row offers to resume a run, so avoid covering it.
    fn needs_every_row(&self, window: Rect) -> bool {
        window.height < HEIGHT_MIN
    }
}
