//! The page that lists a run's switches: fault-tolerance mechanisms that can be turned on or off
//! while it runs.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::mechanisms;
use crate::tui::screen_context::Context;
use crate::tui::widgets::drawing::{draw_centred_box, put};
use crate::tui::widgets::paragraphs::{Prose, split_top};
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::theme::StyleRole;

/// Maximum width of the dialog that lists the mechanisms, in columns.
const WIDTH_MAX: u16 = 100;
/// Number of rows reserved for the description of the selected mechanism.
const DETAIL_ROWS: u16 = 10;

/// Draws the list of mechanisms with their on/off states, and the description of the selected one.
pub(super) fn draw(context: &Context<'_>, selected: usize, area: Rect, buf: &mut Buffer) {
    let Some(lab) = context.lab else { return };
    let switches = &lab.scene.switches;
    let height = (switches.len() as u16 + DETAIL_ROWS + 3).min(area.height);
    let inner = draw_centred_box(context.theme, area, WIDTH_MAX, height, " Mechanisms ", buf);
    let room = usize::from(inner.height.saturating_sub(DETAIL_ROWS + 1)).max(1).min(switches.len());
    let window = Viewport::around(selected, switches.len(), room);
    for (row, place) in (0..).zip(window.range()) {
        let (switch, on) = &switches[place];
        let mark = if *on { "● on " } else { "○ off" };
        let style = match (place == selected, on) {
            (true, _) => StyleRole::Selection,
            (false, true) => StyleRole::Contained,
            (false, false) => StyleRole::Muted,
        };
        let text = format!("{mark}  {}", mechanisms::setting_title(switch));
        put(buf, inner, row, &text, context.theme.ink(style));
    }
    put(buf, inner, room as u16, &window.hint(), context.theme.ink(StyleRole::Muted));
    let mut prose = Prose::new(context.theme, inner.width);
    match switches.get(selected).map(|(switch, _)| mechanisms::of_switch(switch)) {
        Some(Some(known)) => {
            prose.add_paragraph(
                0,
                StyleRole::Contained,
                &format!("Protects against: {}", known.contains),
            );
            prose.add_paragraph(1, StyleRole::Error, &format!("Does not cover: {}", known.misses));
            prose.add_paragraph(2, StyleRole::Text, &format!("Cost: {}", known.costs));
            prose.add_paragraph(3, StyleRole::Muted, known.source);
        }
        Some(None) => {
            let switch = switches[selected].0;
            if let Some([rule, without]) = mechanisms::rules::describe(switch) {
                prose.add_paragraph(0, StyleRole::Contained, rule);
                prose.add_paragraph(1, StyleRole::Error, &format!("Without it, {without}."));
            } else {
                let text = mechanisms::option_effect(switch)
                    .unwrap_or("This is a setting of the protocol.");
                prose.add_paragraph(0, StyleRole::Text, text);
            }
        }
        None => {
            prose.add_paragraph(
                0,
                StyleRole::Muted,
                "This scenario has no mechanisms to turn on or off.",
            );
        }
    }
    prose.draw(split_top(inner, room as u16 + 1).1, buf);
}

#[cfg(test)]
mod tests {
    use crate::lab::scenario::builtin;
    use crate::lab::{Scenario, Session};
    use crate::mechanisms::{of_switch, option_effect, rules};
    use crate::tui::lab::Lab;

    #[test]
    fn every_switch_of_a_builtin_cluster_is_described() {
        let mut switches = Vec::new();
        for entry in builtin::clusters() {
            let session = Session::new(Scenario::plain("t", (entry.make)(), 4), 1);
            switches.extend(Lab::new(session, String::new()).scene.switches.iter().map(|it| it.0));
        }
        assert!(switches.contains(&"cooperative"));
        switches.retain(|it| {
            of_switch(it).is_none() && rules::describe(it).is_none() && option_effect(it).is_none()
        });
        assert_eq!(switches, [""; 0]);
    }
}
