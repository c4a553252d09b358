//! The lab as a screen.
//!
//! Its commands also work beneath a comparison, an incident, a talk and an exercise. So the lab
//! takes none itself, and their definitions in `app::commands::lab` call its methods.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::comparison::ComparisonScreen;
use super::{Lab, choose_overview, drawing, footer};
use crate::tui::input::command::{Command, Scope};
use crate::tui::overview::Picture;
use crate::tui::screen::buttons::{self, Button};
use crate::tui::screen::help_items::HelpSection;
use crate::tui::screen::{Activity, Context, Host, Layer, Offer, Request, Screen, Wheel};
use crate::tui::views::view_inputs::{Drawn, Pane};

/// Returns whether a screen has the lab's own keys.
pub(crate) fn is_lab(screen: &dyn Screen) -> bool {
    screen.is::<Lab>() || screen.is::<ComparisonScreen>()
}

impl Screen for Lab {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        drawing::draw(context, self, area, buf, drawn, |buf, hits| {
            let controls = footer::lab_controls(context, self);
            choose_overview::draw(context, self, &controls, area, buf, hits)
        });
        0
    }

    fn layer(&self) -> Layer {
        Layer::Run
    }

    fn name(&self) -> Option<&str> {
        Some(&self.name)
    }

    fn scope(&self) -> Scope {
        Scope::Lab
    }

    fn click(&mut self, _: Option<usize>, at: Position, host: &mut Host<'_>) -> Vec<Request> {
        self.click_at(at, &host.hits());
        Vec::new()
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        self.turn_wheel(wheel, &host.hits());
        Vec::new()
    }

    fn activity(&self, _: &Context<'_>) -> Activity {
        if self.run.running { Activity::Playing } else { Activity::computing_if(self.has_work()) }
    }

    fn tick(
        &mut self,
        real_us: u64,
        out_of_time: &mut dyn FnMut() -> bool,
        _: &mut Host<'_>,
    ) -> Vec<Request> {
        self.pass_time(real_us, out_of_time);
        Vec::new()
    }

    fn common_offer(&self, offer: Offer, _: &Context<'_>) -> Option<Offer> {
        match offer.commands[0] {
            Command::StepBack => {
                Some(offer.described("Steps back to the previous event that matters."))
            }
            // In the lab itself, this key leads back to the lesson or the overview. The overview's
            // footer begins with the former already.
            Command::OpenLab => {
                let (label, is_listed) = if self.is_tutored() {
                    ("lesson", self.panes.are_shown)
                } else {
                    ("overview", !self.shows_only_overview())
                };
                let description = "Returns to the lab's overview.";
                is_listed.then_some(Offer { label, description, ..offer })
            }
            _ => Some(offer),
        }
    }

    fn help(&self, context: &Context<'_>) -> Vec<HelpSection> {
        let groups = context.lab_offers();
        groups.iter().map(|(title, offers)| HelpSection::new(context, title, offers)).collect()
    }

    fn buttons(&self, context: &Context<'_>) -> Vec<Button> {
        let own = if self.panes.are_shown {
            let pane_buttons = buttons::offered(context, &footer::of_details(self));
            [super::buttons::injectable_classes(context), pane_buttons].concat()
        } else {
            super::buttons::of_run(context, &footer::of_lab(context, self))
        };
        buttons::with_common(context, own)
    }

    fn screen_reader_text(&self, _: &Context<'_>) -> String {
        self.status_line.text.clone()
    }

    fn needs_every_row(&self, window: Rect) -> bool {
        drawing::needs_every_row(window)
    }
}

impl Lab {
    /// Closes the innermost view or selection, for Esc. Returns whether there was one.
    pub(crate) fn close_innermost(&mut self) -> bool {
        if self.close_comparison() || self.viewpoint.take().is_some() {
            return true;
        }

        // The inspector, if it was opened from the overview, returns straight there. `Pane::Grid` is
        // the diagram, which has the focus by default.
        let panes = &mut self.panes;
        let was_inspecting = std::mem::take(&mut panes.is_inspecting);
        if was_inspecting && panes.is_zoomed {
            panes.are_shown = false;
            panes.is_zoomed = false;
            panes.focus = Pane::Grid;
        } else if panes.is_zoomed {
            panes.is_zoomed = false;
        } else if panes.are_shown && self.run.event.is_none() && panes.focus == Pane::Grid {
            panes.are_shown = false;
        } else if self.picture == Picture::ServiceLevels {
            self.picture = Picture::Cluster;
        } else if self.run.event.is_some() {
            self.run.event = None;
        } else if panes.focus != Pane::Grid {
            panes.focus = Pane::Grid;
        } else {
            return false;
        }
        true
    }
}
