//! The menu of comparisons, which `=` opens. `menu_rows` chooses its rows.

use faultlab_analysis::causes::RunVariant;
use faultlab_lab::what_if::dial::{Dial, Direction};
use faultlab_lab::what_if::settings::Settings;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::keys;
use super::keys::GONE;
use super::menu_rows::{Choice, MenuRow};
use crate::tui::dialogs::list;
use crate::tui::input::command::{Command, SMALLER_LARGER};
use crate::tui::lab::Lab;
use crate::tui::screen::buttons::{self, Button, LIST_BUTTONS};
use crate::tui::screen::{Context, Host, Layer, Request, Screen, Wheel, say};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::menu;

#[derive(Debug)]
pub struct ComparisonMenu {
    pub rows: Vec<MenuRow>,
    pub(crate) selected: usize,
}

impl ComparisonMenu {
    pub(crate) fn new(lab: &Lab, is_presenting: bool) -> ComparisonMenu {
        let rows = lab.comparisons();
        // Preselect the first row if it is a suggested comparison. Otherwise preselect the first row
        // that removes a fault, so that Enter shows what that fault has done.
        let selected = match rows.iter().position(|row| removes_fault(lab, row, is_presenting)) {
            Some(index) if !lab.has_suggested_comparison() => index,
            _ => 0,
        };
        ComparisonMenu { rows, selected }
    }

    /// Opens the comparison in the selected row, or asks for the value of its number.
    fn choose(&self, host: &mut Host<'_>) -> Vec<Request> {
        let is_presenting = host.context().is_presenting();
        let mut requests = vec![Request::Close];
        match (self.rows.get(self.selected).map(|row| &row.choice), host.get_mut::<Lab>()) {
            // The menu stays beneath the search, and returns if the user gives no value.
            (Some(Choice::Number { path, .. }), _) => {
                return vec![Request::Search(format!("{path}="))];
            }
            (Some(Choice::Run(variant)), Some(lab)) => match lab.open_comparison(variant) {
                // In a talk, play a run whose clock is stopped. Nothing is lost, since the slide can
                // be restored.
                Some(()) => lab.run.running |= is_presenting && lab.is_in_manual_mode(),
                None => requests.extend(say(GONE)),
            },
            _ => requests.extend(say(GONE)),
        }
        requests
    }

    /// Compares the run with the next value of the number in the selected row.
    fn nudge(&self, direction: Direction, lab: &mut Lab) -> Vec<Request> {
        let Some(dial) = self.rows.get(self.selected).and_then(|row| dial_of_row(lab, row)) else {
            return say("This row has no number to change.");
        };
        match lab.turned(&dial, direction) {
            Ok(turned) => {
                let note = keys::compare_with(lab, turned).map(Request::Notify);
                std::iter::once(Request::Close).chain(note).collect()
            }
            Err(reason) => say(reason),
        }
    }

    /// Names the keys that change a setting.
    fn note(&self, context: &Context<'_>) -> String {
        let needs_value = self.rows.get(self.selected).and_then(MenuRow::number).is_some();
        let nudge_keys = SMALLER_LARGER.map(|command| context.hints().name(command)).join(" ");
        let search_key = context.hints().name(Command::Palette);
        if needs_value && !nudge_keys.trim().is_empty() {
            format!(" {nudge_keys} make it smaller or larger, Enter asks for a value ")
        } else if search_key.is_empty() {
            String::new()
        } else {
            format!(" {search_key} changes any other setting ")
        }
    }
}

impl Screen for ComparisonMenu {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let title = " Compare with the same run … (Enter chooses) ";
        let lines = comparison_lines(&self.rows);
        let note = self.note(context);
        let rows = menu::draw(context.theme, title, &lines, self.selected, &note, area, buf);
        *drawn = Drawn { rows, ..Drawn::default() };
        0
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        match command {
            Command::Open => Some(self.choose(host)),
            _ if let Some(direction) = keys::direction_of(command) => {
                Some(self.nudge(direction, host.get_mut()?))
            }
            _ => list::handle(command, &mut self.selected, self.rows.len()),
        }
    }

    fn layer(&self) -> Layer {
        Layer::Dialog
    }

    fn is_prompt(&self) -> bool {
        true
    }

    fn click(&mut self, row: Option<usize>, _: Position, _: &mut Host<'_>) -> Vec<Request> {
        list::click(row, &mut self.selected)
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        list::wheel(wheel, host)
    }

    fn buttons(&self, _: &Context<'_>) -> Vec<Button> {
        buttons::of_dialog(buttons::fixed(&LIST_BUTTONS))
    }
}

/// Returns whether a row of the menu leaves out something that the user regards as a fault.
fn removes_fault(lab: &Lab, row: &MenuRow, is_presenting: bool) -> bool {
    let Choice::Run(RunVariant::Without(id, _)) = &row.choice else { return false };
    if !is_presenting {
        return true;
    }
    // A slide's script may drop or hold single messages. Those count as faults internally, but not
    // to the audience.
    let is_scripted = lab
        .run
        .faults
        .iter()
        .any(|(fault, _)| fault.id == *id && fault.spec.script_step().is_some());
    !is_scripted
}

/// Returns a dial at the run's present value of the row's number, if the row has one.
fn dial_of_row(lab: &Lab, row: &MenuRow) -> Option<Dial> {
    let name = row.number()?;
    let settings = Settings::of(lab.session());
    let setting = settings.named(name)?;
    Dial::of(&format!("{} = {}", setting.name, settings.number(setting)))
}

/// Lists comparisons, with a heading beside the first of each group.
fn comparison_lines(rows: &[MenuRow]) -> Vec<String> {
    let mut lines = Vec::new();
    let mut previous = None;
    for row in rows {
        let heading = if previous == Some(row.group) { "" } else { row.group.heading() };
        lines.push(format!("{heading:12}{row}"));
        previous = Some(row.group);
    }
    lines
}
