//! The help overlay. Its first page has the keys of the screen in front, and the rest explains them.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use unicode_width::UnicodeWidthStr;

use super::screen_keys::{self, HelpItem, HelpSection};
use crate::tui::input::action::Group;
use crate::tui::input::command::{Command, Scope};
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::{Context, run_offers};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::draw_centred_box;
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::{Spans, draw_rows};
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Maximum width of the help box, in columns.
const WIDTH_MAX: u16 = 100;
/// Width of the key column.
const KEYS_WIDTH: usize = 13;
/// The least width of a column of keys that have only a label.
const COLUMN_MIN: usize = 25;

/// The paragraphs between the lab's keys and their descriptions.
const INTRODUCTION: [&str; 4] = [
    "A fault is a defect. An error is the incorrect internal state that it causes. A failure is \
     what clients see. You inject faults, and the lab shows the errors and failures.",
    "Keys 1-9 inject a fault into the selected node, or into the leader if no node is selected. \
     Then choose a variant with the arrows or its letter, or press the same digit for the first \
     one.",
    "If you step back and inject a fault, the run branches. The original branch is kept.",
    "The mouse selects nodes, scrolls, and drags the timeline. Ctrl-c always quits.",
];

/// Advice for keyboard layouts whose number row does not produce digits.
const OTHER_KEYBOARDS: &str = "If your number row produces letters such as é or ě, you can press \
     those keys without Shift, unless the character is bound to an action, such as -. You can also \
     search for a class by name.";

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

/// Returns the help text as lines of at most `width` columns, each with its main style.
pub(crate) fn text(context: &Context<'_>, width: usize) -> Vec<(StyleRole, String)> {
    let line = |row: Spans| (row.last().map_or(StyleRole::Text, |it| it.0), spans::plain(&row));
    rows(context, &screen_keys::of(context), width).into_iter().map(line).collect()
}

fn rows(context: &Context<'_>, sections: &[HelpSection], width: usize) -> Vec<Spans> {
    let page = usize::from(context.size.1.saturating_sub(2));
    let described = with_headings(sections, page, |items| descriptions(items, width));
    let is_lab = matches!(context.front, Front::Lab(_));
    let mut rows = described.clone();
    if is_lab || described.len() > page {
        rows = with_headings(sections, page, |items| grid(items, width));
        rows.resize(page.max(rows.len() + 1), Spans::new());
        rows.extend(if is_lab { lab_reference(context, width) } else { described });
    }
    let terms = match context.front {
        Front::Screen(screen) => screen.terms(),
        Front::Incident(_) => run_offers::INCIDENT_TERMS.map(|it| (it.0, it.1.to_owned())).into(),
        _ => Vec::new(),
    };
    if !terms.is_empty() {
        rows.extend([Spans::new(), heading("Terms")]);
    }
    rows.extend(terms.iter().flat_map(|(term, says)| labelled(term, says, StyleRole::Text, width)));
    rows
}

fn heading(title: &str) -> Spans {
    vec![(StyleRole::Accent, title.to_owned())]
}

/// Lays out sections, with a blank row between them if they then still fit on the `page`.
fn with_headings(
    sections: &[HelpSection],
    page: usize,
    lay_out: impl Fn(&[HelpItem]) -> Vec<Spans>,
) -> Vec<Spans> {
    let part = |it: &HelpSection| [vec![heading(it.title)], lay_out(&it.items)].concat();
    let parts: Vec<Vec<Spans>> = sections.iter().map(part).collect();
    let spaced = parts.join(&Spans::new());
    if spaced.len() <= page { spaced } else { parts.concat() }
}

fn descriptions(items: &[HelpItem], width: usize) -> Vec<Spans> {
    items.iter().flat_map(|it| labelled(&it.keys, &it.says, StyleRole::Text, width)).collect()
}

/// Lists keys with their labels, in as many columns as fit.
fn grid(items: &[HelpItem], width: usize) -> Vec<Spans> {
    let keys_width = items.iter().map(|it| it.keys.width()).max().unwrap_or(0).max(5);
    let widest = items.iter().map(|it| it.label.width() + keys_width + 3).max().unwrap_or(0);
    let columns = (width / widest.max(COLUMN_MIN)).clamp(1, 3);
    let cell = |it: &HelpItem| {
        let label = padded(&it.label, (width / columns).saturating_sub(keys_width + 3));
        [
            (StyleRole::Title, format!("  {} ", padded(&it.keys, keys_width))),
            (if it.is_idle { StyleRole::Muted } else { StyleRole::Text }, label),
        ]
    };
    items.chunks(columns).map(|row| row.iter().flat_map(cell).collect()).collect()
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
    let describe = |command: Command| {
        let entry = command.definition();
        let keys = context.hints().names(entry.command).collect::<Vec<_>>().join(" ");
        let is_available = entry.command.unavailable_reason(context).is_none();
        let style = if is_available { StyleRole::Text } else { StyleRole::Muted };
        let keys = if keys.is_empty() { "(search)" } else { &keys };
        labelled(keys, &format!("{}: {}", entry.name, entry.says), style, width)
    };
    for group in Group::ALL {
        let entries = Command::advertised().filter(|it| it.scopes.contains(&Scope::Lab));
        rows.extend([Spans::new(), heading(group.title())]);
        rows.extend(entries.filter(|it| it.group == group).flat_map(|it| describe(it.command)));
    }
    rows.extend([Spans::new(), heading("Keyboard")]);
    for text in [OTHER_KEYBOARDS.to_owned()].into_iter().chain(rebinding_help(context)) {
        rows.extend(paragraph(&text));
    }
    rows
}

/// The help's text, wrapped for one size of the screen. That takes longer than a whole frame of the lab.
#[derive(Debug)]
pub(crate) struct Layout {
    size: (u16, u16),
    /// The run's status line. The keys that have something to act on change only with that.
    news: Option<String>,
    rows: Vec<Spans>,
    has_idle_key: bool,
}

impl Layout {
    pub fn of(context: &Context<'_>) -> Layout {
        let sections = screen_keys::of(context);
        let width = context.size.0.min(WIDTH_MAX).saturating_sub(4);
        Layout {
            size: context.size,
            news: context.lab.map(|lab| lab.status_line().text.clone()),
            rows: rows(context, &sections, width.into()),
            has_idle_key: sections.iter().flat_map(|part| &part.items).any(|item| item.is_idle),
        }
    }

    pub fn is_current(&self, context: &Context<'_>) -> bool {
        self.size == context.size
            && self.news.as_ref() == context.lab.map(|lab| &lab.status_line().text)
    }

    /// Returns the maximum scroll offset, in rows.
    pub fn max_scroll(&self) -> usize {
        self.rows.len().saturating_sub(usize::from(self.size.1.saturating_sub(2)))
    }
}

/// Draws the help overlay, scrolled down by `scroll` rows. Uses the `kept` layout if that is current.
pub(crate) fn draw(
    context: &Context<'_>,
    kept: Option<&Layout>,
    scroll: usize,
    area: Rect,
    buf: &mut Buffer,
) {
    let context = &Context { size: (area.width, area.height), ..*context };
    match kept {
        Some(layout) if layout.is_current(context) => {
            draw_layout(context.theme, layout, scroll, area, buf);
        }
        _ => draw_layout(context.theme, &Layout::of(context), scroll, area, buf),
    }
}

fn draw_layout(theme: &Theme, layout: &Layout, scroll: usize, area: Rect, buf: &mut Buffer) {
    let rows = &layout.rows;
    let height = (rows.len() as u16).saturating_add(2);
    // A box that leaves a few rows of the screen above and beneath it looks broken.
    let height = if height + 8 > area.height { area.height } else { height };
    let inner =
        draw_centred_box(theme, area, WIDTH_MAX, height, " Help and keys (Esc closes) ", buf);
    let border = Rect { y: inner.bottom(), height: 1, ..inner }.inner(Margin::new(1, 0));
    if scroll == 0 && layout.has_idle_key {
        Row::new(theme)
            .say(StyleRole::Muted, " A key in ( ) has nothing to act on now ")
            .draw(border, buf);
    }
    let window = Viewport::at(scroll, rows.len(), inner.height.into());
    let hidden = window.hint();
    if !hidden.is_empty() {
        Row::new(theme).say(StyleRole::Accent, format!(" {hidden} ")).draw_right(border, 0, buf);
    }
    let area = Rect { x: inner.x + 1, width: inner.width.saturating_sub(1), ..inner };
    draw_rows(&rows[window.range()], area, &mut Canvas { buf, theme, area });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tui::app::controllers::help_text::lines;
    use crate::tui::app::state::State;
    use crate::tui::input::action::ACTIONS;
    use crate::tui::screen_context::startup_options::{Options, Start};

    #[test]
    fn help_names_every_action_with_its_keys() {
        let mut state = State::new(Start::Home, Options::default()).expect("the standard keys");
        state.open_first_run();
        let text: Vec<String> = lines(&state, 200).into_iter().map(|(_, line)| line).collect();
        for entry in ACTIONS {
            let key = state.keymap.key(entry.action);
            let named = |line: &&String| line.contains(entry.says) && line.contains(&key);
            assert!(text.iter().find(named).is_some(), "{}", entry.name);
        }
    }

    #[test]
    fn help_names_the_keymap_file_and_its_example_is_valid() {
        let options = Options {
            keys: Some(("/my/keys.ron".to_owned(), String::new())),
            ..Options::default()
        };
        let state = State::new(Start::Home, options).expect("an empty keymap");
        let text = rebinding_help(&state.context()).expect("there is a file");
        assert!(text.starts_with("To change keys, edit /my/keys.ron."), "{text}");
        let example = &text[text.find('{').expect("it begins")..=text.find('}').expect("it ends")];
        assert_eq!(crate::tui::input::keymap::Keymap::default().take("help", example), []);
    }
}
