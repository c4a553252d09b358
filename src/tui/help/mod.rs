//! The help, which lists the keys of the screen beneath it.

mod layout;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use self::layout::Layout;
use crate::tui::input::command::Command;
use crate::tui::screen::buttons::{self, Button, SCROLL_BUTTONS};
use crate::tui::screen::{Context, Host, Layer, Request, Screen, Wheel};
use crate::tui::search::Palette;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::scroll::{self, PAGE_ROWS};

#[derive(Debug, Default)]
pub struct Help {
    /// The first row that is shown.
    scroll: usize,
    pub(crate) layout: Option<Layout>,
}

impl Help {
    /// Returns the layout, which is made again only if the screen beneath has changed.
    fn layout(&mut self, context: &Context<'_>) -> &Layout {
        self.layout.take_if(|layout| !layout.is_current(context));
        self.layout.get_or_insert_with(|| Layout::of(context))
    }

    fn scroll_by(&mut self, rows: isize, host: &Host<'_>) {
        let max_scroll = self.layout(&host.context()).max_scroll();
        self.scroll = scroll::by(self.scroll, rows, max_scroll);
    }
}

impl Screen for Help {
    fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer, _: &mut Drawn) -> usize {
        layout::draw(context, self.layout.as_ref(), self.scroll, area, buf);
        0
    }

    /// Most commands that do not scroll the help only close it.
    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let rows = match command {
            Command::UP => -1,
            Command::DOWN => 1,
            Command::PAGE_UP => -PAGE_ROWS,
            Command::PAGE_DOWN => PAGE_ROWS,
            Command::Beginning => isize::MIN,
            Command::Frontier => isize::MAX,
            Command::Suspend | Command::Quit | Command::Talk(_) => return None,
            // The search is open already, beneath the help.
            Command::Palette if host.stack().top_is::<Palette>() => {
                return Some(vec![Request::Close]);
            }
            Command::Palette | Command::OpenLab | Command::Glossary => {
                return Some(vec![Request::Close, Request::Perform(command)]);
            }
            _ => return Some(vec![Request::Close]),
        };
        self.scroll_by(rows, host);
        Some(Vec::new())
    }

    fn layer(&self) -> Layer {
        Layer::Dialog
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        self.scroll_by(wheel.rows, host);
        Vec::new()
    }

    fn follow(&mut self, host: &mut Host<'_>) -> Vec<Request> {
        self.layout(&host.context());
        Vec::new()
    }

    fn buttons(&self, _: &Context<'_>) -> Vec<Button> {
        buttons::of_dialog(buttons::fixed(&SCROLL_BUTTONS))
    }
}
