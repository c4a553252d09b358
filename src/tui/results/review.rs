//! The page that ends a review, a quiz on earlier lessons: its score, and the date of the next one.

use faultlab_course::lessons;
use faultlab_support::english;
use jiff::Span;
use jiff::civil::{Date, date};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Section, draw_frame, draw_sections, read_aloud};
use crate::tui::exercise::state::ReviewAnswer;
use crate::tui::input::command::{Command, Scope};
use crate::tui::page;
use crate::tui::screen::{Context, Host, Layer, Offer, Request, Screen, Wheel};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;

const TITLE: &str = "Review complete";
const EPOCH: Date = date(1970, 1, 1);

#[derive(Debug)]
pub(crate) struct ReviewResult {
    results: Vec<ReviewAnswer>,
    /// Today and the day of the next review, in days since the Unix epoch.
    today: u32,
    next: Option<u32>,
    scroll: usize,
}

impl ReviewResult {
    pub(crate) fn new(results: Vec<ReviewAnswer>, today: u32, next: Option<u32>) -> ReviewResult {
        ReviewResult { results, today, next, scroll: 0 }
    }

    fn next_review(&self) -> Option<String> {
        let day = self.next?;
        if day == self.today {
            return Some("More questions are due today.".to_owned());
        }
        let date = EPOCH.checked_add(Span::new().try_days(day).ok()?).ok()?;
        let days = english::count(day - self.today, "day");
        Some(format!("In {days}, on {} (UTC).", date.strftime("%-d %B %Y")))
    }

    fn sections(&self) -> Vec<Section> {
        let mut missed = Vec::new();
        for answer in &self.results {
            if !answer.is_right {
                missed.push(english::capitalised(&lessons::label(answer.lesson)));
            }
        }
        let asked = self.results.len();
        let score = format!("{} of {asked} correct.", asked - missed.len());

        let mut sections = vec![Section::single("Score", score)];
        if let Some(text) = self.next_review() {
            sections.push(Section::single("Next review", text));
        }
        if !missed.is_empty() {
            sections.push(Section { label: "To revisit", paragraphs: missed });
        }
        sections
    }

    fn scroll_by(&mut self, rows: isize, context: &Context<'_>) {
        self.scroll = self.scrolled(self.scroll, rows, context);
    }
}

impl Screen for ReviewResult {
    fn layer(&self) -> Layer {
        Layer::Page
    }

    fn name(&self) -> Option<&str> {
        Some(TITLE)
    }

    fn scope(&self) -> Scope {
        Scope::Course
    }

    fn offers(&self, _: &Context<'_>) -> Vec<Offer> {
        vec![Offer::new(&[Command::Open], "done", "Goes to the home screen.")]
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        let context = &host.context();
        match command {
            Command::Open | Command::Back | Command::StepBack => return Some(vec![Request::Close]),
            Command::UP => self.scroll_by(-1, context),
            Command::DOWN => self.scroll_by(1, context),
            _ => return None,
        }
        Some(Vec::new())
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        self.scroll_by(wheel.rows, &host.context());
        Vec::new()
    }

    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        let mut canvas = Canvas { buf, theme: context.theme, area: page::area(area) };
        let body = draw_frame(TITLE, context, &mut canvas, drawn);
        draw_sections(&self.sections(), self.scroll, context, body, &mut canvas)
    }

    fn screen_reader_text(&self, _: &Context<'_>) -> String {
        read_aloud(&self.sections())
    }
}
