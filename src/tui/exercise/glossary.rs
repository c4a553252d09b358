//! The glossary overlay in a lesson: the terms of the current step, or a search over all terms.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use tui_input::Input;

use crate::lessons::glossary::Term;
use crate::lessons::{Page, glossary};
use crate::sim::collections::Sort;
use crate::tui::input::{Code, Key, type_into};
use crate::tui::widgets::drawing::draw_centred_box;
use crate::tui::widgets::paragraphs::{Prose, split_bottom, split_top};
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

const QUERY_MAX: usize = 40;
const SIZE_MAX: (u16, u16) = (100, 40);

/// The state of the glossary overlay in a lesson.
#[derive(Debug)]
pub struct GlossaryOverlay {
    query: Input,
    /// The glossary terms that occur in the text of the current lesson page.
    page_terms: Vec<&'static Term>,
    /// Scroll position: the index of the first term shown.
    scroll: usize,
}

impl GlossaryOverlay {
    /// Handles a key, and returns whether the glossary stays open.
    pub(in crate::tui) fn handle_key(&mut self, key: Key) -> bool {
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

    pub(in crate::tui) fn of(page: &Page) -> GlossaryOverlay {
        let text: Vec<String> =
            page.blocks.iter().map(crate::lessons::page_content::Block::plain).collect();
        GlossaryOverlay::of_text(&text.join(" "))
    }

    /// Opens the glossary at the terms that occur in `text`, or at all terms if none does.
    pub(in crate::tui) fn of_text(text: &str) -> GlossaryOverlay {
        let mut page_terms = glossary::terms_used_in(text);
        // Sort multi-word terms such as "gray failure" first, because learners rarely need to look
        // up a single common word.
        page_terms.order_by_key(|term| !term.name.contains([' ', '-']));
        GlossaryOverlay { query: Input::default(), page_terms, scroll: 0 }
    }

    fn terms(&self) -> Vec<&'static Term> {
        let query = self.query.value().trim();
        if query.is_empty() && !self.page_terms.is_empty() {
            return self.page_terms.clone();
        }
        let exact = glossary::find(query);
        let is_other = |term: &&Term| exact.is_none_or(|exact| exact.name != term.name);
        exact
            .into_iter()
            .chain(glossary::terms().filter(|it| it.matches(query)).filter(is_other))
            .collect()
    }

    pub(in crate::tui) fn draw(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let terms = self.terms();
        let title =
            format!(" Glossary: type to search, {} to scroll, Esc to close ", theme.up_down());
        let inner = draw_centred_box(theme, area, SIZE_MAX.0, SIZE_MAX.1, &title, buf)
            .inner(Margin::new(1, 0));
        let (top, rest) = split_top(inner, 1);
        let (list, last) = split_bottom(rest, 1);
        let note = match self.query.value() {
            "" if !self.page_terms.is_empty() => "  terms in this step",
            _ if terms.is_empty() => "  no such term",
            _ => "",
        };
        let query = Row::new(theme).say(StyleRole::Accent, format!("> {}", self.query.value()));
        query.say(StyleRole::Muted, note).draw(top, buf);
        let (mut prose, mut shown) = (Prose::new(theme, list.width), 0);
        for term in terms.iter().skip(self.scroll) {
            let mut entry = Prose::new(theme, list.width);
            entry.add_paragraph(0, StyleRole::Title, &term.names().collect::<Vec<_>>().join(" · "));
            entry.add_hanging(0, (StyleRole::Text, ""), 2, (StyleRole::Text, &term.definition));
            if shown > 0 && prose.height() + entry.height() > list.height {
                break;
            }
            prose.append(entry);
            shown += 1;
        }
        prose.draw(list, buf);
        let more = Viewport::at(self.scroll, terms.len(), shown).hint();
        Row::new(theme).say(StyleRole::Muted, more).draw(last, buf);
    }
}
