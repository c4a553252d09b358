//! A tour of the nine failure classes, in which Enter leads from one class to the next.
//!
//! The tour is part of the *30-minute path*, a short route through the course. It reuses the
//! taxonomy screen, without its table.

use faultlab_course::lessons::course::player::StepCount;
use faultlab_course::lessons::short_path::{PROGRESS_NAME, Stop};
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::{Taxonomy, class_index};
use crate::tui::boards::Board;
use crate::tui::input::command::{Arrow, CLASSES, Command, Scope};
use crate::tui::page;
use crate::tui::screen::footer::Footer;
use crate::tui::screen::{Context, Host, Layer, Offer, Request, Screen, say};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;

const TITLE: &str = "The nine failure classes";
/// The digits of the nested classes from the inside out, and then those of the others.
const ORDER: [char; 9] = ['1', '2', '3', '4', '6', '5', '7', '8', '9'];
const INJECT: Command = Command::Run;
/// Maximum height of the classes and the panel. More rows would leave the panel half empty.
const ROWS_MAX: u16 = 27;

/// The screen of the tour. The taxonomy's selection is the current class.
#[derive(Debug)]
pub(in crate::tui) struct ClassTour {
    taxonomy: Taxonomy,
}

impl ClassTour {
    /// Begins at the class at this index in `ORDER`.
    pub(crate) fn at(position: usize) -> ClassTour {
        let mut taxonomy = Taxonomy::new(None);
        taxonomy.select(class_index(ORDER[position.min(ORDER.len() - 1)]).unwrap_or(0));
        ClassTour { taxonomy }
    }

    fn position(&self) -> usize {
        ORDER.iter().position(|digit| *digit == self.taxonomy.description().digit).unwrap_or(0)
    }

    /// Returns the parts of the class's description whose terms the glossary should explain.
    fn glossary_text(&self) -> String {
        let class = self.taxonomy.description();
        let definition = &class.term().definition;
        [definition, class.clients_see, class.detected_by, class.missed_by, class.remedies]
            .join(" ")
    }

    fn is_at_last(&self) -> bool {
        self.position() + 1 == ORDER.len()
    }

    /// Moves to the next class and saves the progress, or continues the path after the last class.
    fn advance(&mut self, context: &Context<'_>) -> Vec<Request> {
        if self.is_at_last() {
            return vec![Request::Close, Request::Path(Stop::LastLesson)];
        }
        *self = ClassTour::at(self.position() + 1);
        let save_progress = &context.options.save_progress;
        match save_progress(PROGRESS_NAME, &Stop::Class(self.position()).progress()) {
            Ok(()) => Vec::new(),
            Err(reason) => say(reason),
        }
    }
}

impl Screen for ClassTour {
    fn layer(&self) -> Layer {
        Layer::Page
    }

    fn name(&self) -> Option<&str> {
        Some(TITLE)
    }

    fn scope(&self) -> Scope {
        Scope::Taxonomy
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        // After the last class, the path continues with its last lesson, on the Facebook outage.
        let next = if self.is_at_last() { "next: Facebook 2021" } else { "next class" };
        let inject_help = "Injects this class into a live cluster. Esc returns.";
        let mut offers = vec![
            Offer::new(&[Command::Open], next, "Goes on along the 30-minute path."),
            Offer::new(&[INJECT], "inject", inject_help),
            Offer::new(&CLASSES, "choose", "Shows that class."),
            Offer::of(Command::ClassLesson, "lesson"),
            Offer::new(&[Command::OpenLab], "lab", inject_help),
            Offer::new(&[Command::StepBack], "back", "Goes back one class."),
            Offer::new(&[Command::Back], "leave", "Leaves the path. Your place is saved."),
        ];
        if self.taxonomy.description().incident.is_some() {
            offers.push(Offer::of(Command::OpenIncident, "outage"));
        }
        offers
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let context = &host.context();
        match command {
            Command::Open => return Some(self.advance(context)),
            Command::Glossary => return Some(vec![Request::Glossary(self.glossary_text())]),
            Command::Back => return Some(vec![Request::Close]),
            INJECT | Command::OpenLab => {
                let back =
                    format!("{} returns to the classes.", context.hints().name(Command::Back));
                return Some(vec![
                    Request::Inject(self.taxonomy.description().digit),
                    Request::Notify(back),
                ]);
            }
            Command::StepBack if self.position() == 0 => {
                return Some(say("This is the first class."));
            }
            Command::StepBack => *self = ClassTour::at(self.position() - 1),
            Command::UP => self.taxonomy.move_selection(Arrow::Up),
            Command::DOWN => self.taxonomy.move_selection(Arrow::Down),
            Command::Class(_) | Command::ClassLesson | Command::OpenIncident => {
                return self.taxonomy.handle(command);
            }
            _ => return None,
        }
        Some(Vec::new())
    }

    fn click(&mut self, row: Option<usize>, _: Position, _: &mut Host<'_>) -> Vec<Request> {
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
        let steps = StepCount { reached: self.position() + 1, total: ORDER.len() };
        page::draw_header(TITLE, steps, page, &mut canvas);
        let (_, below_header) = split_top(page, 1 + page::gap(page));

        // Always show the first key hint, and the others only if they fit. The panel already names
        // other keys, and a newcomer needs the space for the key of the glossary.
        let mut needed = context.key_hints(&context.screen_offers());
        let optional = needed.split_off(needed.len().min(1));
        let footer = Footer::new(context, needed, optional);
        let above_footer = footer.draw(context, below_header, canvas.buf, drawn);
        let notice = page::notice_rows(context.toast, page.width);
        let above_notice = page::draw_last_rows(&notice, above_footer, &mut canvas);

        let (body, _) = split_top(above_notice, ROWS_MAX);
        self.taxonomy.draw_classes_and_panel(context, INJECT, body, buf, drawn);
        // The tour does not scroll, so it reports no hidden rows.
        0
    }

    fn screen_reader_text(&self, _: &Context<'_>) -> String {
        let term = self.taxonomy.description().term();
        format!("{}: {}", term.name, term.definition)
    }
}
