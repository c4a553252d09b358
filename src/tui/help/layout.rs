//! Lays out and draws the help.
//!
//! If the keys fit on one page with their descriptions, the help is that page. Otherwise the first
//! page is a grid of keys with short labels, and the descriptions follow. The *lab*, the screen of
//! an ordinary run, always gets the grid, followed by a reference of all its commands.

use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use unicode_width::UnicodeWidthStr;

use crate::tui::input::command::{Command, Group, Scope};
use crate::tui::lab::screen::is_lab;
use crate::tui::screen::Context;
use crate::tui::screen::help_items::{self, HelpItem, HelpSection};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::draw_centred_box;
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::spans::{self, Spans, draw_rows};
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Maximum width of the help box, in columns.
const WIDTH_MAX: u16 = 100;
/// Width of the key column.
const KEYS_WIDTH: usize = 13;
/// The least width of a column of keys that have only a label.
const COLUMN_MIN: usize = 25;
/// The most columns in the grid of keys.
const COLUMNS_MAX: usize = 3;
/// The least width of the keys in the grid.
const GRID_KEYS_MIN: usize = 5;
/// The spaces in a cell of the grid: two before the keys, and one after them.
const CELL_PADDING: usize = 3;
/// If the box would leave fewer rows of the screen uncovered, it takes the full height, because a
/// thin strip of the screen around it looks broken.
const UNCOVERED_ROWS_MIN: u16 = 8;
/// The rows that the top and the bottom border take.
const BORDER_ROWS: u16 = 2;
/// The columns that the left and the right border take, each with a space inside it.
const BORDER_COLUMNS: u16 = 4;

/// The paragraphs between the lab's keys and their descriptions.
const INTRODUCTION: [&str; 4] = [
    "A fault is a defect. An error is the incorrect internal state that it causes. A failure is \
     what clients see. You inject faults, and the lab shows the errors and failures.",
    "Keys 1-9 inject a fault into the highlighted node, which is the leader at first. Then choose \
     a variant with the arrows or its letter, or press the same digit for the first one.",
    "If you step back and inject a fault, the run branches. The original branch is kept.",
    "The mouse selects nodes, scrolls, and drags the timeline. Ctrl-c always quits.",
];

/// Advice for keyboard layouts whose number row does not produce digits.
const OTHER_KEYBOARDS: &str = "If your number row produces letters such as é or ě, you can press \
     those keys without Shift, unless the character is bound to an action, such as -. You can also \
     search for a class by name.";

/// The help's text, wrapped for one size of the screen. It is cached, because wrapping takes longer
/// than drawing a whole frame of the lab.
#[derive(Debug)]
pub(crate) struct Layout {
    size: (u16, u16),
    /// The run's status line when the layout was made. The set of usable keys changes only when
    /// that line does, so a different line invalidates the cache.
    status_line: Option<String>,
    rows: Vec<Spans>,
    /// Whether any key is *idle*: it has nothing to act on now, and is shown in parentheses.
    has_idle_key: bool,
}

impl Layout {
    pub(crate) fn of(context: &Context<'_>) -> Layout {
        let sections = help_items::sections(context);
        let (screen_width, _) = context.size;
        let width = screen_width.min(WIDTH_MAX).saturating_sub(BORDER_COLUMNS);
        Layout {
            size: context.size,
            status_line: context.lab().map(|lab| lab.status_line.text.clone()),
            rows: rows(context, &sections, width.into()),
            has_idle_key: sections
                .iter()
                .flat_map(|section| &section.items)
                .any(|item| item.is_idle),
        }
    }

    pub(crate) fn is_current(&self, context: &Context<'_>) -> bool {
        self.size == context.size
            && self.status_line.as_ref() == context.lab().map(|lab| &lab.status_line.text)
    }

    /// Returns the maximum scroll offset, in rows.
    pub(crate) fn max_scroll(&self) -> usize {
        self.rows.len().saturating_sub(page_height(self.size))
    }
}

/// Draws the help overlay, scrolled down by `scroll` rows. Uses the `cached` layout if that is
/// current.
pub(crate) fn draw(
    context: &Context<'_>,
    cached: Option<&Layout>,
    scroll: usize,
    area: Rect,
    buf: &mut Buffer,
) {
    let context = &context.with_size((area.width, area.height));
    match cached {
        Some(layout) if layout.is_current(context) => {
            draw_layout(context.theme, layout, scroll, area, buf);
        }
        _ => draw_layout(context.theme, &Layout::of(context), scroll, area, buf),
    }
}

fn draw_layout(theme: &Theme, layout: &Layout, scroll: usize, area: Rect, buf: &mut Buffer) {
    let rows = &layout.rows;
    let needed = (rows.len() as u16).saturating_add(BORDER_ROWS);
    let height = if needed + UNCOVERED_ROWS_MIN > area.height { area.height } else { needed };
    let inner =
        draw_centred_box(theme, area, WIDTH_MAX, height, " Help and keys (Esc closes) ", buf);

    let bottom_border = Rect { y: inner.bottom(), height: 1, ..inner }.inner(Margin::new(1, 0));
    if scroll == 0 && layout.has_idle_key {
        Row::new(theme)
            .say(StyleRole::Muted, " A key in ( ) has nothing to act on now ")
            .draw(bottom_border, buf);
    }
    let window = Viewport::at(scroll, rows.len(), inner.height.into());
    let scroll_hint = window.hint();
    if !scroll_hint.is_empty() {
        Row::new(theme).say(StyleRole::Accent, format!(" {scroll_hint} ")).draw_right(
            bottom_border,
            0,
            buf,
        );
    }

    let area = Rect { x: inner.x + 1, width: inner.width.saturating_sub(1), ..inner };
    draw_rows(&rows[window.range()], area, &mut Canvas { buf, theme, area });
}

/// Lays out the whole help.
fn rows(context: &Context<'_>, sections: &[HelpSection], width: usize) -> Vec<Spans> {
    let page_height = page_height(context.size);

    let mut rows = Vec::new();
    if is_lab(context.screen) {
        rows.extend(grid_page(sections, page_height, width));
        rows.extend(lab_reference(context, width));
    } else {
        let described = with_headings(sections, page_height, |items| descriptions(items, width));
        if described.len() > page_height {
            rows.extend(grid_page(sections, page_height, width));
        }
        rows.extend(described);
    }
    rows.extend(glossary(context, width));
    rows
}

/// Lays out the grid of keys, padded with blank rows so that what follows starts on the next page.
fn grid_page(sections: &[HelpSection], page_height: usize, width: usize) -> Vec<Spans> {
    let mut page = with_headings(sections, page_height, |items| grid(items, width));
    // A grid that fills the page still gets one blank row below it.
    page.resize(page_height.max(page.len() + 1), Spans::new());
    page
}

/// Returns the number of rows that fit inside the box's border on a screen of this size.
fn page_height((_, height): (u16, u16)) -> usize {
    usize::from(height.saturating_sub(BORDER_ROWS))
}

/// Defines the terms that the screen in front uses, if it has any.
fn glossary(context: &Context<'_>, width: usize) -> Vec<Spans> {
    let terms = context.screen.terms();
    if terms.is_empty() {
        return Vec::new();
    }

    let mut rows = vec![Spans::new(), heading("Terms")];
    for (term, meaning) in &terms {
        rows.extend(labelled(term, meaning, StyleRole::Text, width));
    }
    rows
}

fn heading(title: &str) -> Spans {
    vec![(StyleRole::Accent, title.to_owned())]
}

/// Lays out sections, with a blank row between them if they then still fit on one page.
fn with_headings(
    sections: &[HelpSection],
    page_height: usize,
    lay_out: impl Fn(&[HelpItem]) -> Vec<Spans>,
) -> Vec<Spans> {
    let blocks: Vec<Vec<Spans>> = sections
        .iter()
        .map(|section| [vec![heading(section.title)], lay_out(&section.items)].concat())
        .collect();
    let spaced = blocks.join(&Spans::new());
    if spaced.len() <= page_height { spaced } else { blocks.concat() }
}

/// Lists keys with their descriptions.
fn descriptions(items: &[HelpItem], width: usize) -> Vec<Spans> {
    items
        .iter()
        .flat_map(|item| labelled(&item.keys, &item.description, StyleRole::Text, width))
        .collect()
}

/// Lists keys with their labels, in as many columns as fit.
fn grid(items: &[HelpItem], width: usize) -> Vec<Spans> {
    let widest_keys = items.iter().map(|item| item.keys.width()).max().unwrap_or(0);
    let widest_label = items.iter().map(|item| item.label.width()).max().unwrap_or(0);
    let keys_width = widest_keys.max(GRID_KEYS_MIN);
    let cell_width = (keys_width + widest_label + CELL_PADDING).max(COLUMN_MIN);
    let columns = (width / cell_width).clamp(1, COLUMNS_MAX);
    let label_width = (width / columns).saturating_sub(keys_width + CELL_PADDING);

    let mut rows = Vec::new();
    for row_items in items.chunks(columns) {
        let mut row = Spans::new();
        for item in row_items {
            let style = if item.is_idle { StyleRole::Muted } else { StyleRole::Text };
            row.push((StyleRole::Title, format!("  {} ", padded(&item.keys, keys_width))));
            row.push((style, padded(&item.label, label_width)));
        }
        rows.push(row);
    }
    rows
}

/// Wraps `text` beside `label`.
fn labelled(label: &str, text: &str, style: StyleRole, width: usize) -> Vec<Spans> {
    let label = format!("  {}", padded(label, KEYS_WIDTH.max(label.width() + 1)));
    spans::hanging(vec![(StyleRole::Title, label)], style, text, width)
}

/// Describes every command of the lab, under the name that a keymap file may use.
fn lab_reference(context: &Context<'_>, width: usize) -> Vec<Spans> {
    let paragraph = |text: &str| spans::paragraph(StyleRole::Text, text, width);
    let mut rows: Vec<Spans> = INTRODUCTION.into_iter().flat_map(paragraph).collect();

    for group in Group::ALL {
        rows.extend([Spans::new(), heading(group.title())]);
        for definition in Command::advertised() {
            if definition.group == group && definition.scopes.contains(&Scope::Lab) {
                rows.extend(describe_command(context, definition.command, width));
            }
        }
    }

    rows.extend([Spans::new(), heading("Keyboard")]);
    rows.extend(paragraph(OTHER_KEYBOARDS));
    if let Some(text) = rebinding_help(context) {
        rows.extend(paragraph(&text));
    }
    rows
}

fn describe_command(context: &Context<'_>, command: Command, width: usize) -> Vec<Spans> {
    let definition = command.definition();
    let bound_keys = context.hints().names(definition.command).join(" ");
    // A command without a key can still be run from the search palette.
    let keys = if bound_keys.is_empty() { "(search)" } else { &bound_keys };
    let is_available = definition.command.unavailable_reason(context).is_none();
    let style = if is_available { StyleRole::Text } else { StyleRole::Muted };
    labelled(keys, &format!("{}: {}", definition.name, definition.description), style, width)
}

/// Returns the help paragraph on how to rebind keys, or `None` if there is no path for a keymap
/// file.
fn rebinding_help(context: &Context<'_>) -> Option<String> {
    let (file, _) = context.options.keys.as_ref()?;
    Some(format!(
        "To change keys, edit {file}. For example, {{ \"run\": [\"r\", \"ctrl-r\"], \"next \
         milestone\": [] }} binds two keys to one action and unbinds another. Use the action names \
         listed above."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tui::screen::State;
    use crate::tui::screen::startup_options::{StartScreen, StartupOptions};

    fn lines(state: &State, width: usize) -> Vec<String> {
        let context = state.context();
        rows(&context, &help_items::sections(&context), width)
            .iter()
            .map(|row| spans::plain(row))
            .collect()
    }

    #[test]
    fn help_names_every_action_with_its_keys() {
        let mut state = State::new(StartScreen::Home, StartupOptions::default());
        state.open_first_run();
        let text: Vec<String> = lines(&state, 200);
        for entry in crate::tui::app::commands::lab::LAB.iter().filter(|it| it.command.is_of_lab())
        {
            let key = state.keymap.key(entry.command);
            let named = |line: &&String| line.contains(entry.description) && line.contains(&key);
            assert!(text.iter().find(named).is_some(), "{}", entry.name);
        }
    }

    #[test]
    fn help_names_the_keymap_file_and_its_example_is_valid() {
        let options = StartupOptions {
            keys: Some(("/my/keys.ron".to_owned(), String::new())),
            ..StartupOptions::default()
        };
        let state = State::new(StartScreen::Home, options);
        let text = rebinding_help(&state.context()).expect("there is a file");
        assert!(text.starts_with("To change keys, edit /my/keys.ron."), "{text}");
        let example = &text[text.find('{').expect("it begins")..=text.find('}').expect("it ends")];
        assert_eq!(crate::tui::input::keymap::Keymap::default().apply_file("help", example), []);
    }
}
