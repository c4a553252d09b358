//! The page that lists a run's switches: fault-tolerance mechanisms that can be turned on or off
//! while it runs.

use faultlab_protocols::mechanisms;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use crate::tui::input::command::{ARROWS, Command, Scope};
use crate::tui::lab::Lab;
use crate::tui::screen::small_window::FOOTER_HEIGHT_MIN;
use crate::tui::screen::status_rows::StatusRows;
use crate::tui::screen::{Context, Host, Offer, Request, Screen, Wheel};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::drawing::{draw_centred_box, put};
use crate::tui::widgets::paragraphs::{Prose, split_top};
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::theme::StyleRole;

/// Maximum width of the dialog that lists the mechanisms, in columns.
const WIDTH_MAX: u16 = 100;
/// Number of rows reserved for the description of the selected mechanism.
const DETAIL_ROWS: u16 = 10;

#[derive(Debug, Default)]
pub(crate) struct Mechanisms {
    selected: usize,
}

impl Screen for Mechanisms {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let status = StatusRows::new(context, context.screen_offers(), area);
        draw_list(context, self.selected, status.above_footer(area), buf);
        status.draw(context, 0, area, buf, drawn);
        0
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        vec![
            Offer::new(&[Command::Open], "toggle", "Turns the selected mechanism on or off."),
            Offer::new(&[Command::Back], "leave", "Closes this page."),
            Offer::new(&ARROWS, "move", "Moves the selection."),
        ]
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let switches = &host.stack().get::<Lab>()?.run.snapshot.switches;
        match command {
            Command::UP | Command::LEFT => self.selected = self.selected.saturating_sub(1),
            Command::DOWN | Command::RIGHT => {
                self.selected = (self.selected + 1).min(switches.len().saturating_sub(1));
            }
            Command::Open | Command::Run => {
                let toggle =
                    |&(switch, was_on): &(&'static str, bool)| Request::Switch(switch, !was_on);
                return Some(switches.get(self.selected).map(toggle).into_iter().collect());
            }
            Command::OpenLab => return Some(vec![Request::Close]),
            _ => return None,
        }
        Some(Vec::new())
    }

    fn scope(&self) -> Scope {
        Scope::Table
    }

    fn click(&mut self, _: Option<usize>, _: Position, _: &mut Host<'_>) -> Vec<Request> {
        vec![Request::Close]
    }

    fn wheel(&mut self, wheel: Wheel, _: &mut Host<'_>) -> Vec<Request> {
        vec![Request::Perform(wheel.arrow())]
    }

    fn common_offer(&self, offer: Offer, _: &Context<'_>) -> Option<Offer> {
        (offer.commands != [Command::Quit]).then_some(offer)
    }

    fn needs_every_row(&self, window: Rect) -> bool {
        window.height <= FOOTER_HEIGHT_MIN
    }
}

/// Draws the list of mechanisms with their on/off states, and the description of the selected one.
fn draw_list(context: &Context<'_>, selected: usize, area: Rect, buf: &mut Buffer) {
    let Some(lab) = context.lab() else { return };
    let switches = &lab.run.snapshot.switches;
    // Three more rows are needed: two for the border, and one for the scroll hint below the list.
    let height = (switches.len() as u16 + DETAIL_ROWS + 3).min(area.height);
    let inner = draw_centred_box(context.theme, area, WIDTH_MAX, height, " Mechanisms ", buf);

    let list_height =
        usize::from(inner.height.saturating_sub(DETAIL_ROWS + 1)).max(1).min(switches.len());
    let viewport = Viewport::around(selected, switches.len(), list_height);
    for (row, index) in (0..).zip(viewport.range()) {
        let (switch, is_on) = switches[index];
        let (mark, style) =
            if is_on { ("● on ", StyleRole::Contained) } else { ("○ off", StyleRole::Muted) };
        let style = if index == selected { StyleRole::Selection } else { style };
        let text = format!("{mark}  {}", mechanisms::setting_title(switch));
        put(buf, inner, row, &text, context.theme.style(style));
    }
    put(buf, inner, list_height as u16, &viewport.hint(), context.theme.style(StyleRole::Muted));

    let mut prose = Prose::new(context.theme, inner.width);
    if let Some((switch, _)) = switches.get(selected) {
        describe(switch, &mut prose);
    } else {
        let text = "This scenario has no mechanisms to turn on or off.";
        prose.add_paragraph(0, StyleRole::Muted, text);
    }
    let (_, details_area) = split_top(inner, list_height as u16 + 1);
    prose.draw(details_area, buf);
}

/// Describes a switch, which controls a mechanism, a rule of the protocol or some other option.
fn describe(switch: &str, prose: &mut Prose<'_>) {
    // Each number is a rank. If space is short, the highest ranks are left out.
    if let Some(mechanism) = mechanisms::of_switch(switch) {
        let protection = format!("Protects against: {}", mechanism.contains);
        prose.add_paragraph(0, StyleRole::Contained, &protection);
        prose.add_paragraph(
            1,
            StyleRole::Error,
            &format!("Does not cover: {}", mechanism.does_not_contain),
        );
        prose.add_paragraph(2, StyleRole::Text, &format!("Cost: {}", mechanism.costs));
        prose.add_paragraph(3, StyleRole::Muted, mechanism.source);
    } else if let Some(rule) = mechanisms::rules::describe(switch) {
        prose.add_paragraph(0, StyleRole::Contained, rule.statement);
        prose.add_paragraph(1, StyleRole::Error, &format!("Without it, {}.", rule.without));
    } else {
        let effect =
            mechanisms::option_effect(switch).unwrap_or("This is a setting of the protocol.");
        prose.add_paragraph(0, StyleRole::Text, effect);
    }
}

#[cfg(test)]
mod tests {
    use faultlab_lab::scenario::builtin;
    use faultlab_lab::{Scenario, Session};
    use faultlab_protocols::mechanisms::{of_switch, option_effect, rules};

    use crate::tui::lab::Lab;

    #[test]
    fn every_switch_of_a_builtin_cluster_is_described() {
        let mut switches = Vec::new();
        for entry in builtin::clusters() {
            let session = Session::new(Scenario::plain("t", (entry.make)(), 4), 1);
            switches.extend(
                Lab::new(session, String::new()).run.snapshot.switches.iter().map(|it| it.0),
            );
        }
        assert!(switches.contains(&"cooperative"));
        switches.retain(|it| {
            of_switch(it).is_none() && rules::describe(it).is_none() && option_effect(it).is_none()
        });
        assert_eq!(switches, [""; 0]);
    }
}
