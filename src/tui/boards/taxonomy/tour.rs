//! The nine failure classes as a part of the 30-minute path, in which Enter leads from one to the next.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Taxonomy, class_index};
use crate::lessons::short_path::{PROGRESS_NAME, Stop};
use crate::tui::boards::BoardRequest;
use crate::tui::input::action::{Action, Arrow};
use crate::tui::input::command::{CLASSES, Command, Scope};
use crate::tui::page;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::footer::Footer;
use crate::tui::screen_context::screen::{Commands, Offer, Request, Screen, say};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;

const TITLE: &str = "The nine failure classes";
/// The digits of the nested classes from the inside out, and then those of the others.
const ORDER: [char; 9] = ['1', '2', '3', '4', '6', '5', '7', '8', '9'];
const INJECT: Command = Command::Action(Action::Run);
/// More rows would leave the panel half empty.
const ROWS_MAX: u16 = 27;

#[derive(Debug)]
pub(in crate::tui) struct ClassTour {
    taxonomy: Taxonomy,
}

impl ClassTour {
    /// Begins at the class with this place in the tour's order.
    pub fn at(place: usize) -> ClassTour {
        let mut taxonomy = Taxonomy::new(None);
        taxonomy.select(class_index(ORDER[place.min(ORDER.len() - 1)]).unwrap_or(0));
        ClassTour { taxonomy }
    }

    fn place(&self) -> usize {
        ORDER.iter().position(|digit| *digit == self.taxonomy.profile().digit).unwrap_or(0)
    }

    /// Returns the parts of the class's description that use other terms.
    fn text(&self) -> String {
        let class = self.taxonomy.profile();
        let definition = &class.term().definition;
        [definition, class.clients_see, class.detected_by, class.missed_by, class.remedies]
            .join(" ")
    }

    fn is_at_last(&self) -> bool {
        self.place() + 1 == ORDER.len()
    }

    fn go_on(&mut self, context: &Context<'_>) -> Vec<Request> {
        if self.is_at_last() {
            return vec![Request::Close, Request::Path(Stop::LastLesson)];
        }
        *self = ClassTour::at(self.place() + 1);
        match (context.options.keep)(PROGRESS_NAME, &Stop::Class(self.place()).progress()) {
            Ok(()) => Vec::new(),
            Err(reason) => say(reason),
        }
    }

    /// Carries out a command that means the same as on the taxonomy screen.
    fn pass_on(&mut self, command: Command) -> Option<Vec<Request>> {
        Some(match self.taxonomy.handle(command)? {
            BoardRequest::OpenRun(Ok(start)) => vec![Request::Open(start)],
            BoardRequest::OpenRun(Err(reason)) => say(reason),
            BoardRequest::Notify(message) => say(message),
            _ => Vec::new(),
        })
    }
}

impl Screen for ClassTour {
    fn name(&self) -> &str {
        TITLE
    }

    fn handle(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        match command {
            Command::OPEN => return Some(self.go_on(context)),
            Command::Glossary => return Some(vec![Request::Glossary(self.text())]),
            Command::BACK => return Some(vec![Request::Close]),
            INJECT | Command::OpenLab => {
                let back =
                    format!("{} returns to the classes.", context.hints().name(Command::BACK));
                return Some(vec![
                    Request::Inject(self.taxonomy.profile().digit),
                    Request::Say(back),
                ]);
            }
            Command::StepBack if self.place() == 0 => return Some(say("This is the first class.")),
            Command::StepBack => *self = ClassTour::at(self.place() - 1),
            Command::UP => self.taxonomy.move_selection(Arrow::Up),
            Command::DOWN => self.taxonomy.move_selection(Arrow::Down),
            Command::Action(Action::Class(_)) | Command::ClassLesson | Command::OpenIncident => {
                return self.pass_on(command);
            }
            _ => return None,
        }
        Some(Vec::new())
    }

    fn click(&mut self, row: Option<usize>, _: &Context<'_>) -> Vec<Request> {
        if let Some(row) = row {
            self.taxonomy.select(row);
        }
        Vec::new()
    }

    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let page = page::area(area);
        let mut canvas = Canvas { buf, theme: context.theme, area: page };
        page::draw_header(TITLE, (self.place() + 1, ORDER.len()), page, &mut canvas);
        let below = split_top(page, 1 + page::gap(page)).1;
        // The panel names the other keys, and a newcomer needs the glossary's.
        let mut needed = context.key_hints(&context.own_offers());
        let optional = needed.split_off(needed.len().min(1));
        let rest = Footer::new(context, needed, optional).draw(context, below, canvas.buf, drawn);
        let notice = page::notice_rows(context.toast, page.width);
        let body = split_top(page::draw_last_rows(&notice, rest, &mut canvas), ROWS_MAX).0;
        self.taxonomy.draw_classes_and_panel(context, INJECT, body, buf, drawn);
        0
    }

    fn aloud(&self) -> String {
        let term = self.taxonomy.profile().term();
        format!("{}: {}", term.name, term.definition)
    }
}

impl Commands for ClassTour {
    fn scope(&self) -> Scope {
        Scope::Taxonomy
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        let next = if self.is_at_last() { "next: Facebook 2021" } else { "next class" };
        let injects = "Injects this class into a live cluster. Esc returns.";
        let mut offers = vec![
            Offer::new(&[Command::OPEN], next, "Goes on along the 30-minute path."),
            Offer::new(&[INJECT], "inject", injects),
            Offer::new(&CLASSES, "choose", "Shows that class."),
            Offer::of(Command::ClassLesson, "lesson"),
            Offer::new(&[Command::OpenLab], "lab", injects),
            Offer::new(&[Command::StepBack], "back", "Goes back one class."),
            Offer::new(&[Command::BACK], "leave", "Leaves the path. Your place is saved."),
        ];
        if self.taxonomy.profile().incident.is_some() {
            offers.push(Offer::of(Command::OpenIncident, "outage"));
        }
        offers
    }
}
