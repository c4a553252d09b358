//! The menu that opens when the user presses a failure class's digit: the fault variants of that
//! class, each with the letter that injects it.

mod drawing;

use faultlab_protocols::faults::Variant;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use crate::tui::dialogs::{list, passes_prompt};
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key, fault_keys};
use crate::tui::screen::buttons::{self, Button};
use crate::tui::screen::{Context, Host, Layer, Request, Screen, Wheel, say};
use crate::tui::views::view_inputs::Drawn;

#[derive(Debug)]
pub(crate) struct FaultMenu {
    digit: char,
    selected: usize,
}

impl FaultMenu {
    pub(crate) const fn new(digit: char) -> FaultMenu {
        FaultMenu { digit, selected: 0 }
    }

    fn variants(&self, context: &Context<'_>) -> impl Iterator<Item = &'static Variant> + use<> {
        fault_keys::menu_variants(self.digit, context.scenario()).map(|(_, variant)| variant)
    }
}

impl Screen for FaultMenu {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        drawing::draw(context, self.digit, self.selected, area, buf, drawn);
        0
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let variants: Vec<&Variant> = self.variants(&host.context()).collect();
        let count = variants.len();
        let inject =
            |letter| vec![Request::Close, Request::Perform(Command::Inject(self.digit, letter))];
        match command {
            Command::Inject(_, letter) => return Some(inject(letter)),
            // Pressing the key of the class again chooses its first variant.
            Command::Class(digit) if digit == self.digit => {
                return Some(inject(variants[0].letter));
            }
            Command::Open => return Some(inject(variants.get(self.selected)?.letter)),
            Command::UP | Command::LEFT => self.selected = (self.selected + count - 1) % count,
            Command::DOWN | Command::RIGHT => self.selected = (self.selected + 1) % count,
            Command::Back | Command::StepBack => return Some(vec![Request::Close]),
            _ if passes_prompt(command) => return None,
            _ => return Some(say("No variant has that letter. Esc cancels.")),
        }
        Some(Vec::new())
    }

    fn layer(&self) -> Layer {
        Layer::Dialog
    }

    fn is_prompt(&self) -> bool {
        true
    }

    /// The letters and the digit that the menu shows hide the keymap's.
    fn command(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        match key.code {
            Code::Char(letter)
                if self.variants(context).any(|variant| variant.letter == letter) =>
            {
                Some(Command::Inject(self.digit, letter))
            }
            Code::Char(digit) if digit == self.digit => Some(Command::Class(digit)),
            _ => context.keymap.dialog_command(Scope::Lab, key).or(Some(Command::Typed(key))),
        }
    }

    fn click(&mut self, row: Option<usize>, _: Position, _: &mut Host<'_>) -> Vec<Request> {
        list::click(row, &mut self.selected)
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        list::wheel(wheel, host)
    }

    fn buttons(&self, context: &Context<'_>) -> Vec<Button> {
        let variants = self.variants(context);
        buttons::of_dialog(
            variants.map(|variant| Button::new(variant.letter, variant.title())).collect(),
        )
    }
}
