//! The taxonomy screen: the nine failure classes, and which protocols tolerate each.
//!
//! From here the user can inject a class into a live cluster, or open its lesson or an incident
//! that shows it. The screen's table shows the same cells as the tolerance table.
//!
//! The focus is either on the classes or on the table of protocols. The selected class is also the
//! table's selected column, so only the row is stored separately. Each class is identified by the
//! digit key that injects it.

mod class_descriptions;
mod lesson_diagram;
mod tour;
mod view;

pub(in crate::tui) use lesson_diagram::{draw_overview, overview_height};
pub(in crate::tui) use tour::ClassTour;

use faultlab_analysis::experiments::tolerance::{self, Cell, Strength};
use faultlab_lab::Origin;
use faultlab_protocols::faults::describe;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use self::class_descriptions::{ClassDescription, DESCRIPTIONS, NESTED_CLASS_COUNT};
use super::{Board, tolerance_cells};
use crate::tui::input::command::{Arrow, Command};
use crate::tui::lab::Lab;
use crate::tui::screen::{Context, Offer, Request, builtin_content, say};
use crate::tui::views::view_inputs::Drawn;

/// The command that moves the focus between the classes and the table.
const SWITCH_FOCUS: Command = Command::NextPane;

/// The protocols listed first in the table of protocols and failure classes: one from each protocol
/// family.
const FEATURED_PROTOCOLS: [&str; 4] = ["raft", "pbft", "two-phase-commit", "gossip"];

/// The state of the taxonomy screen.
#[derive(Debug)]
pub(crate) struct Taxonomy {
    /// The selected failure class, as an index into `DESCRIPTIONS`.
    selected: usize,
    /// The selected row in the table of protocols, or `None` while the list of failure classes has
    /// the focus.
    selected_row: Option<usize>,
}

impl Taxonomy {
    /// Creates the taxonomy screen with the failure class that the user last injected selected, or
    /// crash-stop if there is none.
    pub(in crate::tui) fn new(lab: Option<&Lab>) -> Taxonomy {
        // Crash-stop is the innermost, and so the last, of the nested classes.
        let crash_stop = NESTED_CLASS_COUNT - 1;
        let selected = lab.and_then(last_injected_class).unwrap_or(crash_stop);
        Taxonomy { selected, selected_row: None }
    }

    fn description(&self) -> &'static ClassDescription {
        &DESCRIPTIONS[self.selected]
    }

    const fn table_has_focus(&self) -> bool {
        self.selected_row.is_some()
    }

    /// Returns the index of the table column of the selected failure class.
    pub(super) fn column(&self) -> usize {
        tolerance::classes().position(|class| class.digit == self.description().digit).unwrap_or(0)
    }

    /// Returns the selected cell, if the table has the focus.
    pub(super) fn selected_cell(&self) -> Option<&'static Cell> {
        tolerance::row(protocols().get(self.selected_row?)?, Strength::OneFault).nth(self.column())
    }

    /// Selects a failure class by its index in screen order.
    pub(in crate::tui) fn select(&mut self, index: usize) {
        self.selected = index.min(DESCRIPTIONS.len() - 1);
        self.focus_classes();
    }

    fn move_in_classes(&mut self, direction: Arrow) {
        match direction {
            Arrow::Up => self.select(self.selected.saturating_sub(1)),
            Arrow::Down => self.select(self.selected + 1),
            Arrow::Right => self.focus_table(),
            Arrow::Left => {}
        }
    }

    fn move_in_table(&mut self, row: usize, direction: Arrow) {
        let last_row = protocols().len().saturating_sub(1);
        match direction {
            Arrow::Up => self.selected_row = Some(row.saturating_sub(1)),
            Arrow::Down => self.selected_row = Some((row + 1).min(last_row)),
            // The table's columns are ordered by each class's digit key, so the neighbouring column
            // is the class with the next or previous digit.
            Arrow::Left | Arrow::Right => {
                let digit = self.description().digit as u8;
                let neighbour = if direction == Arrow::Left { digit - 1 } else { digit + 1 };
                self.selected = class_index(char::from(neighbour)).unwrap_or(self.selected);
            }
        }
    }

    const fn focus_table(&mut self) {
        self.selected_row = Some(0);
    }

    const fn focus_classes(&mut self) {
        self.selected_row = None;
    }

    /// Returns the footer label for the Enter key.
    pub(super) const fn enter_label(&self) -> &'static str {
        if self.table_has_focus() { "open the run" } else { "inject" }
    }

    /// Lists the commands that only the taxonomy screen has.
    pub(super) fn offers(&self) -> Vec<Offer> {
        let other = if self.table_has_focus() { "classes" } else { "tolerance" };
        let mut offers = vec![
            Offer::new(&[SWITCH_FOCUS], other, "Switches between the classes and the table."),
            Offer::of(Command::ClassLesson, "lesson"),
        ];
        if self.description().incident.is_some() {
            offers.push(Offer::of(Command::OpenIncident, "outage"));
        }
        offers
    }

    /// Handles a command, or returns `None` if it has no special meaning on the taxonomy screen.
    pub(super) fn handle(&mut self, command: Command) -> Option<Vec<Request>> {
        let description = self.description();
        match command {
            Command::Class(digit) => {
                self.selected = class_index(digit).unwrap_or(0);
            }
            SWITCH_FOCUS | Command::Back if self.table_has_focus() => self.focus_classes(),
            SWITCH_FOCUS => self.focus_table(),
            Command::ClassLesson => {
                let lesson = builtin_content::open_example(&description.term().see);
                return Some(vec![lesson.map_or_else(Request::Notify, Request::Open)]);
            }
            Command::OpenIncident => {
                return Some(match description.incident {
                    Some(name) => vec![
                        builtin_content::open_incident(name)
                            .map_or_else(Request::Notify, Request::Open),
                    ],
                    None => say("No built-in outage shows this class."),
                });
            }
            _ => return None,
        }
        Some(Vec::new())
    }
}

/// Returns the index in `DESCRIPTIONS` of the class of the last fault that the user injected.
fn last_injected_class(lab: &Lab) -> Option<usize> {
    let (fault, _) = lab.run.faults.iter().rfind(|(fault, _)| fault.origin == Origin::User)?;
    let class = describe::class(&fault.spec);
    DESCRIPTIONS.iter().position(|description| description.class().name == class.name)
}

/// Lists the protocols in the order of the table's rows.
fn protocols() -> Vec<&'static str> {
    let mut protocols: Vec<&str> = tolerance::protocols().map(|entry| entry.name).collect();
    protocols.sort_by_key(|protocol| protocol_rank(protocol));
    protocols
}

/// Returns the index in `DESCRIPTIONS` of the failure class bound to this digit key.
fn class_index(digit: char) -> Option<usize> {
    DESCRIPTIONS.iter().position(|description| description.digit == digit)
}

/// Returns a protocol's sort rank in the table. Those in `FEATURED_PROTOCOLS` come first, in that
/// order, and all others rank last.
fn protocol_rank(protocol: &str) -> usize {
    FEATURED_PROTOCOLS.iter().position(|name| *name == protocol).unwrap_or(FEATURED_PROTOCOLS.len())
}

impl Board for Taxonomy {
    fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer, drawn: &mut Drawn) {
        self.draw_page(context, area, buf, drawn);
    }

    fn move_selection(&mut self, direction: Arrow) {
        match self.selected_row {
            Some(row) => self.move_in_table(row, direction),
            None => self.move_in_classes(direction),
        }
    }

    /// Handles Enter: opens the run with the worst outcome in the selected table cell or, if no
    /// cell is selected, injects a fault of the selected failure class.
    fn open(&self) -> Request {
        if self.table_has_focus() {
            tolerance_cells::open(self.selected_cell())
        } else {
            Request::Inject(self.description().digit)
        }
    }
}
