//! The taxonomy screen: the nine failure classes, and which protocols tolerate each.
//!
//! From here the user can inject a class into a live cluster, or open its lesson or an incident
//! that shows it. The screen's table shows the same cells as the tolerance table.

mod class_descriptions;
mod lesson_diagram;
mod tour;
mod view;

pub(in crate::tui) use lesson_diagram::{draw_overview, overview_height};
pub(in crate::tui) use tour::ClassTour;

use self::class_descriptions::{ClassDescription, NESTED_CLASS_COUNT, PROFILES};
use super::{BoardRequest, tolerance_cells};
use crate::experiments::tolerance;
use crate::experiments::tolerance::{Cell, Strength};
use crate::faults::describe;
use crate::lab::Origin;
use crate::sim::collections::Sort;
use crate::tui::input::action::{Action, Arrow};
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::screen_context::builtin_content;
use crate::tui::screen_context::screen::Offer;

/// The command that moves the focus between the classes and the table.
const SWITCH: Command = Command::Action(Action::NextPane);

/// The protocols listed first in the table of protocols and failure classes: one from each protocol
/// family.
const FEATURED_PROTOCOLS: [&str; 4] = ["raft", "pbft", "two-phase-commit", "gossip"];

/// The state of the taxonomy screen.
#[derive(Debug)]
pub struct Taxonomy {
    /// The selected failure class, as an index into `PROFILES`.
    selected: usize,
    /// The selected row in the table of protocols, or `None` while the list of failure classes has
    /// the focus.
    selected_row: Option<usize>,
}

impl Taxonomy {
    /// Creates the taxonomy screen with the failure class that the user last injected selected, or
    /// crash-stop if there is none.
    pub(in crate::tui) fn new(lab: Option<&Lab>) -> Taxonomy {
        let faults = lab.into_iter().flat_map(|lab| &lab.faults);
        let last = faults.rev().find(|(fault, _)| fault.origin == Origin::Hand);
        let class = last.map(|(fault, _)| describe::class(&fault.spec).name);
        let selected = PROFILES.iter().position(|it| Some(it.class().name) == class);
        Taxonomy { selected: selected.unwrap_or(NESTED_CLASS_COUNT - 1), selected_row: None }
    }

    fn profile(&self) -> &'static ClassDescription {
        &PROFILES[self.selected]
    }

    /// Returns the index of the table column of the selected failure class.
    pub(super) fn column(&self) -> usize {
        tolerance::classes().position(|class| class.digit == self.profile().digit).unwrap_or(0)
    }

    /// Returns the selected cell, if the table has the focus.
    pub(super) fn selected_cell(&self) -> Option<&'static Cell> {
        tolerance::row(protocols().get(self.selected_row?)?, Strength::OneFault).nth(self.column())
    }

    /// Selects a failure class by its index in screen order.
    pub(in crate::tui) fn select(&mut self, index: usize) {
        (self.selected, self.selected_row) = (index.min(PROFILES.len() - 1), None);
    }

    pub(super) fn move_selection(&mut self, direction: Arrow) {
        let last_row = protocols().len().saturating_sub(1);
        match (self.selected_row, direction) {
            (None, Arrow::Up) => self.select(self.selected.saturating_sub(1)),
            (None, Arrow::Down) => self.select(self.selected + 1),
            (None, Arrow::Right) => self.selected_row = Some(0),
            (None, Arrow::Left) => {}
            (Some(row), Arrow::Up) => self.selected_row = Some(row.saturating_sub(1)),
            (Some(row), Arrow::Down) => self.selected_row = Some((row + 1).min(last_row)),
            // The table's columns are ordered by each class's digit key, so the neighbouring column
            // is the class with the next or previous digit.
            (Some(_), Arrow::Left | Arrow::Right) => {
                let digit = self.profile().digit as u8;
                let digit = if direction == Arrow::Left { digit - 1 } else { digit + 1 };
                self.selected = class_index(char::from(digit)).unwrap_or(self.selected);
            }
        }
    }

    /// Returns the footer label for the Enter key.
    pub(super) const fn enter_label(&self) -> &'static str {
        if self.selected_row.is_some() { "open the run" } else { "inject" }
    }

    /// Lists the commands that only the taxonomy screen has.
    pub(super) fn offers(&self) -> Vec<Offer> {
        let other = if self.selected_row.is_some() { "classes" } else { "tolerance" };
        let mut offers = vec![
            Offer::new(&[SWITCH], other, "Switches between the classes and the table."),
            Offer::of(Command::ClassLesson, "lesson"),
        ];
        offers.extend(self.profile().incident.map(|_| Offer::of(Command::OpenIncident, "outage")));
        offers
    }

    /// Handles a command, or returns `None` if it has no special meaning on the taxonomy screen.
    pub(super) fn handle(&mut self, command: Command) -> Option<BoardRequest> {
        let profile = self.profile();
        match command {
            Command::Action(Action::Class(digit)) => {
                self.selected = class_index(digit).unwrap_or(0);
            }
            SWITCH | Command::BACK if self.selected_row.is_some() => self.selected_row = None,
            SWITCH => self.selected_row = Some(0),
            Command::ClassLesson => {
                return Some(BoardRequest::OpenRun(builtin_content::open_example(
                    &profile.term().see,
                )));
            }
            Command::OpenIncident => {
                return Some(match profile.incident {
                    Some(name) => BoardRequest::OpenRun(builtin_content::open_incident(name)),
                    None => BoardRequest::Notify("No built-in outage shows this class."),
                });
            }

            _ => return None,
        }
        Some(BoardRequest::Nothing)
    }

    /// Handles Enter: opens the run with the worst outcome in the selected table cell or, if no
    /// cell is selected, injects a fault of the selected failure class.
    pub(super) fn open(&self) -> BoardRequest {
        match self.selected_row {
            Some(_) => tolerance_cells::open(self.selected_cell()),
            None => BoardRequest::Inject(self.profile().digit),
        }
    }
}

/// Lists the protocols in the order of the table's rows.
fn protocols() -> Vec<&'static str> {
    let mut protocols: Vec<&str> = tolerance::protocols().map(|entry| entry.name).collect();
    protocols.order_by_key(|protocol| protocol_rank(protocol));
    protocols
}

/// Returns the index in `PROFILES` of the failure class bound to this digit key.
fn class_index(digit: char) -> Option<usize> {
    PROFILES.iter().position(|profile| profile.digit == digit)
}

/// Returns a protocol's sort rank in the table. Those in `FEATURED_PROTOCOLS` come first, in that
/// order, and all others rank last.
fn protocol_rank(protocol: &str) -> usize {
    FEATURED_PROTOCOLS.iter().position(|name| *name == protocol).unwrap_or(FEATURED_PROTOCOLS.len())
}
