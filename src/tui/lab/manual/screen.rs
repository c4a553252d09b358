//! The screen that is shown over the lab while its clock is stopped.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::{commands, drawing, offers};
use crate::tui::input::Key;
use crate::tui::input::command::{Command, Scope};
use crate::tui::lab::{Lab, mouse};
use crate::tui::screen::{
    Context, Host, Layer, NOT_HERE, Offer, Request, Screen, Stack, Wheel, say,
};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::scroll::DIAGRAM_ROWS;

/// The lab holds the `ManualState`, because each of its commands adds a point to undo to.
#[derive(Debug)]
pub(crate) struct ManualScreen;

impl ManualScreen {
    /// Scrolls the diagram. Its length is known only when it is drawn, so this undoes a step that
    /// has not changed the frame.
    fn scroll_by(&self, rows: isize, host: &mut Host<'_>) {
        let shift = |host: &mut Host<'_>, rows| {
            if let Some(lab) = host.get_mut::<Lab>() {
                lab.manual.scroll += rows;
            }
        };
        let before = host.context_with(self).draw_off_screen();
        shift(host, rows);
        if host.context_with(self).draw_off_screen() == before {
            shift(host, -rows);
        }
    }
}

impl Screen for ManualScreen {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        if let Some(lab) = context.lab() {
            drawing::draw(context, lab, area, buf, drawn);
        }
        0
    }

    fn offers(&self, context: &Context<'_>) -> Vec<Offer> {
        let is_wide = true;
        context.lab().map_or_default(|lab| offers::rows(context, lab, is_wide).concat())
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let context = host.context_with(self);
        if let Some(reason) = offers::refusal(context.lab()?, command) {
            let key = context.hints().name(Command::Manual);
            if command != Command::Run || key.is_empty() {
                return Some(say(reason));
            }
            return Some(say(format!(
                "No message is in flight. Send a request, fire a timeout, or press {key} to let it run."
            )));
        }

        let [scroll_up, scroll_down] = *offers::scroll_keys(&context);
        match command {
            _ if command == scroll_up => self.scroll_by(-DIAGRAM_ROWS, host),
            _ if command == scroll_down => self.scroll_by(DIAGRAM_ROWS, host),
            Command::OpenLab => return Some(vec![Request::Perform(Command::Manual)]),
            // Stepping back selects an event, which this screen does not show. Deselect it first, so
            // that the key has a visible effect.
            Command::Back => {
                host.get_mut::<Lab>()?.run.event = None;
                return None;
            }
            _ => {
                return Some(
                    commands::perform(host.get_mut()?, command)?.err().map_or_default(say),
                );
            }
        }
        Some(Vec::new())
    }

    fn layer(&self) -> Layer {
        Layer::View
    }

    /// The detail panes and a comparison keep their own screens while the clock is stopped.
    fn is_shown(&self, stack: &Stack) -> bool {
        stack.get().is_some_and(|lab: &Lab| {
            lab.is_in_manual_mode() && !lab.panes.are_shown && !lab.is_comparing()
        })
    }

    fn scope(&self) -> Scope {
        Scope::Manual
    }

    /// Falls back on the lab's keys. Binding more of them in this scope would conflict with keymaps
    /// that use them already.
    fn command(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        context.keymap.command(Scope::Manual, key).or_else(|| {
            let command = context.keymap.command(Scope::Lab, key)?;
            self.refusal(command, context).is_none().then_some(command)
        })
    }

    fn click(&mut self, row: Option<usize>, at: Position, host: &mut Host<'_>) -> Vec<Request> {
        if row.is_none() {
            return mouse::click_beneath(at, host);
        }
        if let Some(lab) = host.get_mut::<Lab>() {
            lab.manual.selected = row;
        }
        Vec::new()
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        self.scroll_by(wheel.rows, host);
        Vec::new()
    }

    fn refusal(&self, command: Command, context: &Context<'_>) -> Option<&'static str> {
        if !command.is_global() && !context.is_offered(command) {
            return Some(NOT_HERE);
        }
        let own_refusal = offers::refusal(context.lab()?, command);
        // This screen has its own use for Enter, so the lab's conditions do not apply.
        if command == Command::Open {
            return own_refusal;
        }
        own_refusal.or_else(|| command.unavailable_reason(context))
    }

    fn screen_reader_text(&self, context: &Context<'_>) -> String {
        context.lab().map_or_default(drawing::caption)
    }
}
