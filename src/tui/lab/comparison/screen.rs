//! The screen that is shown over the lab while it has a comparison.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::drawing;
use crate::tui::input::command::Scope;
use crate::tui::lab::{self, Lab, footer};
use crate::tui::screen::buttons::Button;
use crate::tui::screen::help_items::HelpSection;
use crate::tui::screen::{Context, Host, Layer, Offer, Request, Screen, Stack, Wheel};
use crate::tui::views::view_inputs::Drawn;

/// The comparison is a `ComparisonView`, which the lab holds because its clock and its commands
/// drive both runs. This screen draws it, and otherwise behaves as the lab does.
#[derive(Debug)]
pub(crate) struct ComparisonScreen;

impl Screen for ComparisonScreen {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        if let Some(lab) = context.lab() {
            lab::drawing::draw(context, lab, area, buf, drawn, |buf, hits| {
                drawing::draw(context, lab, &footer::lab_controls(context, lab), area, buf, hits)
            });
        }
        0
    }

    fn layer(&self) -> Layer {
        Layer::View
    }

    fn is_shown(&self, stack: &Stack) -> bool {
        stack.get().is_some_and(Lab::is_comparing)
    }

    fn scope(&self) -> Scope {
        Scope::Lab
    }

    fn click(&mut self, _: Option<usize>, at: Position, host: &mut Host<'_>) -> Vec<Request> {
        lab::mouse::click_beneath(at, host)
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        lab::mouse::wheel_beneath(wheel, host)
    }

    fn common_offer(&self, offer: Offer, context: &Context<'_>) -> Option<Offer> {
        context.lab()?.common_offer(offer, context)
    }

    fn help(&self, context: &Context<'_>) -> Vec<HelpSection> {
        context.lab().map_or_default(|lab| lab.help(context))
    }

    fn buttons(&self, context: &Context<'_>) -> Vec<Button> {
        context.lab().map_or_default(|lab| lab.buttons(context))
    }

    fn screen_reader_text(&self, context: &Context<'_>) -> String {
        context.lab().map_or_default(|lab| lab.screen_reader_text(context))
    }

    fn needs_every_row(&self, window: Rect) -> bool {
        lab::drawing::needs_every_row(window)
    }
}
