//! The glossary: the terms on the screen beneath it, or a search over all terms.

use faultlab_course::lessons::glossary::{self, Term};
use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use tui_input::Input;

use crate::tui::input::command::Command;
use crate::tui::input::{Code, Key, type_into};
use crate::tui::screen::buttons::{self, Button, SCROLL_BUTTONS};
use crate::tui::screen::{Context, Host, Layer, Request, Screen, Wheel};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::drawing::draw_centred_box;
use crate::tui::widgets::paragraphs::{Prose, split_bottom, split_top};
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The most characters that can be typed into the search field.
const QUERY_MAX: usize = 40;
const WIDTH_MAX: u16 = 100;
const HEIGHT_MAX: u16 = 40;

#[derive(Debug)]
pub(crate) struct Glossary {
    query: Input,
    /// The glossary terms that occur in the text of the screen beneath.
    page_terms: Vec<&'static Term>,
    /// Scroll position: the index of the first term shown.
    scroll: usize,
}

impl Glossary {
    /// Handles a key, and returns whether the glossary stays open.
    fn handle_key(&mut self, key: Key) -> bool {
        let last = self.terms().len().saturating_sub(1);
        match key.code {
            Code::Esc | Code::Enter => return false,
            Code::Up | Code::PageUp => self.scroll = self.scroll.saturating_sub(1),
            Code::Down | Code::PageDown => self.scroll = (self.scroll + 1).min(last),
            Code::Char(_) if self.query.value().chars().count() >= QUERY_MAX => {}
            _ => {
                type_into(&mut self.query, key);
                self.scroll = 0;
            }
        }
        true
    }

    /// Opens the glossary at the terms that occur in `text`, or at all terms if none does.
    pub(in crate::tui) fn of_text(text: &str) -> Glossary {
        let mut page_terms = glossary::terms_used_in(text);
        // Sort multi-word terms such as "gray failure" first, because learners rarely need to look
        // up a single common word.
        page_terms.sort_by_key(|term| !term.name.contains([' ', '-']));
        Glossary { query: Input::default(), page_terms, scroll: 0 }
    }

    /// Lists the terms that match the query, an exact match first. Without a query, it lists those
    /// of the page.
    fn terms(&self) -> Vec<&'static Term> {
        let query = self.query.value().trim();
        if query.is_empty() && !self.page_terms.is_empty() {
            return self.page_terms.clone();
        }

        let exact_match = glossary::find(query);
        let mut terms = Vec::from_iter(exact_match);
        for term in glossary::terms() {
            let is_listed = exact_match.is_some_and(|exact| exact.name == term.name);
            if term.matches(query) && !is_listed {
                terms.push(term);
            }
        }
        terms
    }

    fn draw_box(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let title =
            format!(" Glossary: type to search, {} to scroll, Esc to close ", theme.up_down());
        let inner = draw_centred_box(theme, area, WIDTH_MAX, HEIGHT_MAX, &title, buf)
            .inner(Margin::new(1, 0));
        let (query_row, below_query) = split_top(inner, 1);
        let (list, hint_row) = split_bottom(below_query, 1);

        let terms = self.terms();
        let query = self.query.value();
        let note = if query.is_empty() && !self.page_terms.is_empty() {
            "  terms in this step"
        } else if terms.is_empty() {
            "  no such term"
        } else {
            ""
        };
        Row::new(theme)
            .say(StyleRole::Accent, format!("> {query}"))
            .say(StyleRole::Muted, note)
            .draw(query_row, buf);

        let shown_count = self.draw_terms(&terms, theme, list, buf);
        let scroll_hint = Viewport::at(self.scroll, terms.len(), shown_count).hint();
        Row::new(theme).say(StyleRole::Muted, scroll_hint).draw(hint_row, buf);
    }

    /// Draws as many terms as fit from the scroll position on, but at least one. Returns how many.
    fn draw_terms(&self, terms: &[&Term], theme: &Theme, area: Rect, buf: &mut Buffer) -> usize {
        let mut prose = Prose::new(theme, area.width);
        let mut shown_count = 0;
        for term in terms.iter().skip(self.scroll) {
            let mut entry = Prose::new(theme, area.width);
            entry.add_paragraph(0, StyleRole::Title, &term.names().join(" · "));
            entry.add_hanging(0, (StyleRole::Text, ""), 2, (StyleRole::Text, &term.definition));
            if shown_count > 0 && prose.height() + entry.height() > area.height {
                break;
            }
            prose.append(entry);
            shown_count += 1;
        }
        prose.draw(area, buf);
        shown_count
    }
}

impl Screen for Glossary {
    fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer, _: &mut Drawn) -> usize {
        self.draw_box(context.theme, area, buf);
        0
    }

    fn handle(&mut self, command: Command, _: &mut Host<'_>) -> Option<Vec<Request>> {
        let Command::Typed(key) = command else { return None };
        Some(if self.handle_key(key) { Vec::new() } else { vec![Request::Close] })
    }

    fn layer(&self) -> Layer {
        Layer::Dialog
    }

    fn takes_text(&self) -> bool {
        true
    }

    fn wheel(&mut self, wheel: Wheel, _: &mut Host<'_>) -> Vec<Request> {
        self.handle_key(wheel.arrow_key());
        Vec::new()
    }

    fn buttons(&self, _: &Context<'_>) -> Vec<Button> {
        buttons::of_dialog(buttons::fixed(&SCROLL_BUTTONS))
    }
}
