//! Draws the stops of a talk that are not a cast: its title, its votes, and an excerpt of a run.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::Presenter;
use crate::tui::incident;
use crate::tui::input::command::Command;
use crate::tui::lab::choose_overview::{self, RunSnapshot};
use crate::tui::lab::drawing::with_run_view;
use crate::tui::lab::{self, Lab, comparison, footer};
use crate::tui::overview::Controls;
use crate::tui::overview::side_by_side::{self, Lane};
use crate::tui::overview::talk_slides::{self, Page};
use crate::tui::screen::footer::Footer;
use crate::tui::screen::{Context, Offer};
use crate::tui::views::view_inputs::{Drawn, Hit};
use crate::tui::widgets::key_row::KeySpot;

/// The columns between the keys and the number of the slide.
const COUNTER_GAP: usize = 3;

impl Presenter {
    pub(super) fn footer(&self, context: &Context<'_>, lab: &Lab) -> Footer {
        let what_if = context.key_hints(&[Offer::of(Command::Compare, "what if")]);
        Footer::new(context, self.hints(lab, context.keymap), what_if)
    }

    /// Draws the talk's caption with the run, which is shown as the screens beneath would show it.
    pub(super) fn draw_with_run(
        &self,
        context: &Context<'_>,
        lab: &Lab,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) {
        // The slide's number follows the keys, as a hint that has no label.
        let counter = self.counter();
        let width = footer::width(context).saturating_sub(counter.len() + COUNTER_GAP);
        let mut keys = self.footer(context, lab).row(width);
        keys.push((counter, String::new()));
        let controls = &Controls { card: self.card(lab), ..footer::controls(context, lab, keys) };

        if let Some(player) = incident::shown(context)
            && incident::draw(player, lab, controls, context.theme, area, buf)
        {
            return context.add_buttons(controls.buttons(context.theme, area), drawn);
        }
        lab::drawing::draw(context, lab, area, buf, drawn, |buf, hits| {
            self.draw_overview(context, lab, controls, area, buf, hits)
        });
    }

    /// Returns the keys that can be clicked.
    fn draw_overview(
        &self,
        context: &Context<'_>,
        lab: &Lab,
        controls: &Controls<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) -> Vec<KeySpot> {
        if lab.is_comparing() {
            return comparison::drawing::draw(context, lab, controls, area, buf, hits);
        }
        let page = controls.card.as_ref().and_then(|card| card.page.as_ref());
        let shows_other_runs =
            matches!(page, None | Some(Page::Question)) && !self.other_runs.is_empty();
        if lab.viewpoint.is_some() || (page.is_none() && !shows_other_runs) {
            return choose_overview::draw(context, lab, controls, area, buf, hits);
        }

        with_run_view(context, lab, |run, options| {
            if !shows_other_runs {
                return talk_slides::draw(&run, options, controls, area, buf, hits);
            }
            let others: Vec<RunSnapshot<'_>> = self
                .other_runs
                .iter()
                .map(|(name, session)| RunSnapshot::new(name, session))
                .collect();
            let name = self.slide().figure.excerpt().map_or("", |excerpt| &excerpt.run);
            let lanes: Vec<Lane<'_>> = std::iter::once(Lane { name, view: run })
                .chain(others.iter().map(RunSnapshot::lane))
                .collect();
            side_by_side::draw_with_caption(&lanes, options, controls, area, buf, hits);
        });
        controls.buttons(context.theme, area)
    }
}
