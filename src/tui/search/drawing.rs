//! Draws the search palette: its text field, the results, and a description of the selected one.
//!
//! ```text
//! ┌ Search ──────────────────────────┐
//! │ : text field                     │
//! │ key or kind   name     summary   │  one row for each result
//! │ ──────────────────────────────── │
//! │ description of the selected one  │
//! └──────────────────────────────────┘
//! ```
//!
//! The text may instead be a setting (`nodes=4`), whose status then appears above the results, or a
//! *sentence*, a command for manual mode (`n2 times out`), whose status replaces them.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Margin, Position, Rect};

use super::Palette;
use super::items::{Choice, Item, NO_MATCH};
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::fault_keys;
use crate::tui::lab::comparison::setting_form::{self, Entry};
use crate::tui::screen::startup_options::HomeEntry;
use crate::tui::screen::{Context, builtin_content};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::{draw_centred_box, put};
use crate::tui::widgets::paragraphs::{Prose, split_top};
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::styled_row::{Row, clip};
use crate::tui::widgets::theme::StyleRole;

/// Maximum width of the palette, in columns.
const WIDTH_MAX: u16 = 120;
/// Maximum height of the palette, in rows.
const HEIGHT_MAX: u16 = 28;
/// Minimum number of rows for the description of the selected item.
const DESCRIPTION_ROWS: u16 = 6;
/// Minimum palette width at which each search result also shows a one-line summary.
const SUMMARY_WIDTH_MIN: u16 = 92;
/// The rows that the border and the text field take.
const FRAME_ROWS: u16 = 3;
/// The columns that the left and the right border take, each with a space inside it.
const BORDER_COLUMNS: u16 = 4;
/// The columns before the typed text: a colon and a space.
const PROMPT_WIDTH: u16 = 2;

pub(super) fn draw(
    context: &Context<'_>,
    palette: &Palette,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let theme = context.theme;
    let mut frame = area.centered(Constraint::Length(WIDTH_MAX), Constraint::Length(HEIGHT_MAX));
    let status = setting_status(context, palette, frame.width.saturating_sub(BORDER_COLUMNS));
    if let Some(status) = &status {
        // Shrink the box from the bottom to fit its contents, so that more of the run is visible.
        let rows = palette.found.len().min(HEIGHT_MAX.into()) as u16;
        frame.height = frame.height.min(FRAME_ROWS + status.height() + rows);
    }

    let title = if status.is_some() { " Change a setting " } else { " Search " };
    let inner =
        draw_centred_box(theme, frame, WIDTH_MAX, HEIGHT_MAX, title, buf).inner(Margin::new(1, 0));
    // Give up if there is no room for the text field and one row beneath it.
    if inner.height < 2 || inner.width < 4 {
        return;
    }

    draw_input(context, palette, inner, buf, drawn);
    let (_, body) = split_top(inner, 1);
    if let Some(status) = status {
        let (text, list) = split_top(body, status.height());
        status.draw(text, buf);
        draw_items(context, palette, list, buf, drawn);
    } else if palette.is_sentence(context) {
        let error = context.lab().and_then(|lab| lab.read_sentence(palette.input.value()).err());
        let text = error.as_deref().unwrap_or("Enter carries this out.");
        Canvas { buf, theme, area }.paragraph(body, StyleRole::Text, text);
    } else {
        draw_results(context, palette, body, buf, drawn);
    }
}

/// Lays out the text beneath a typed setting. Returns `None` for any other text.
fn setting_status<'a>(context: &Context<'a>, palette: &Palette, width: u16) -> Option<Prose<'a>> {
    let entry = Entry::read(palette.input.value())?;
    Some(setting_form::status(&palette.settings, &entry, context.theme, width))
}

fn draw_input(
    context: &Context<'_>,
    palette: &Palette,
    inner: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let theme = context.theme;
    put(buf, inner, 0, ":", theme.style(StyleRole::Accent));

    // Leave one column for the cursor after the text.
    let width = usize::from(inner.width) - usize::from(PROMPT_WIDTH) - 1;
    let scroll = palette.input.visual_scroll(width);
    let typed: String = palette.input.value().chars().skip(scroll).collect();
    let line = Rect { x: inner.x + PROMPT_WIDTH, width: inner.width - PROMPT_WIDTH, ..inner };
    put(buf, line, 0, &typed, theme.style(StyleRole::Text));
    if typed.is_empty() {
        put(
            buf,
            line,
            0,
            &clip(placeholder(context, palette), width),
            theme.style(StyleRole::Muted),
        );
    }

    let cursor = palette.input.visual_cursor().saturating_sub(scroll).min(width) as u16;
    drawn.cursor = Some(Position::new(line.x + cursor, line.y));
}

/// Returns the hint that an empty text field shows.
fn placeholder(context: &Context<'_>, palette: &Palette) -> &'static str {
    let has_settings = palette.settings.is_ok();
    if context.screen.scope() == Scope::Manual {
        "type a sentence, such as: n2 times out, or a setting, such as: nodes=4"
    } else if has_settings && !palette.history.is_empty() {
        "type a search or a setting, or press Up for an earlier setting"
    } else if has_settings {
        "type a lesson, outage, scenario, term, action or setting (name=value)"
    } else {
        "type a lesson, outage, scenario, term or action"
    }
}

/// Draws the results that fit into `area`.
fn draw_items(
    context: &Context<'_>,
    palette: &Palette,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Viewport {
    let window = Viewport::around(palette.selected, palette.found.len(), area.height.into());
    for (row, index) in area.rows().zip(window.range()) {
        draw_item(context, &palette.found[index], index == palette.selected, row, buf);
        drawn.rows.push((row, index));
    }
    window
}

/// Draws the results of a search, and the description of the selected one.
fn draw_results(
    context: &Context<'_>,
    palette: &Palette,
    body: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let theme = context.theme;
    let Some(selected) = palette.found.get(palette.selected) else {
        put(buf, body, 0, NO_MATCH, theme.style(StyleRole::Muted));
        return;
    };

    let details = item_details(context, selected, body.width);
    let details_height = details.height().max(DESCRIPTION_ROWS);
    // The list gets what the details and the one-row rule leave, but at least one row.
    let (list, _) = split_top(body, body.height.saturating_sub(details_height + 1).max(1));
    let window = draw_items(context, palette, list, buf, drawn);

    let (_, below_list) = split_top(body, window.shown as u16);
    let (rule, below_rule) = split_top(below_list, 1);
    put(buf, rule, 0, &"─".repeat(usize::from(rule.width)), theme.style(StyleRole::Border));
    let scroll_hint = window.hint();
    if !scroll_hint.is_empty() {
        Row::new(theme).say(StyleRole::Muted, format!(" {scroll_hint}")).draw_right(rule, 0, buf);
    }
    details.draw(below_rule, buf);
}

fn draw_item(context: &Context<'_>, item: &Item, is_selected: bool, area: Rect, buf: &mut Buffer) {
    let style = if is_selected {
        StyleRole::Selection
    } else if item.reason.is_some() {
        StyleRole::Muted
    } else {
        StyleRole::Text
    };
    let text = item_line(context, item, area.width);
    let width = usize::from(area.width);
    put(buf, area, 0, &format!("{:<width$}", clip(&text, width)), context.theme.style(style));
}

/// Formats one row of the list: the item's key or kind, its name, and a summary if there is room.
fn item_line(context: &Context<'_>, item: &Item, width: u16) -> String {
    let kind = &item.key;
    if let Some(HomeEntry { protocol: Some(protocol), description, .. }) = item.scenario(context) {
        return format!("{kind:<9} {protocol}: {description}");
    }

    let text = format!("{kind:<9} {}", item.lesson_title(context).unwrap_or(&item.name));
    if let Some(setting) = item.setting(context) {
        format!("{text} = {}", setting.shown())
    } else if width >= SUMMARY_WIDTH_MIN {
        format!("{text:<48}  {}", summary(context, item))
    } else {
        text
    }
}

/// Lays out the text shown below the results for the selected item: its description and, if it is
/// unavailable, why.
fn item_details<'a>(context: &Context<'a>, item: &Item, width: u16) -> Prose<'a> {
    let mut prose = Prose::new(context.theme, width);
    prose.add_paragraph(0, StyleRole::Text, &summary(context, item));
    for name in item.former_names() {
        prose.add_paragraph(1, StyleRole::Muted, &format!("Formerly called \"{name}\"."));
    }
    if let Some(scenario) = item.scenario(context) {
        prose.add_paragraph(0, StyleRole::Muted, &format!("Name: {}", scenario.name));
    }
    if let Some(reason) = item.reason {
        prose.add_paragraph(0, StyleRole::Muted, &format!("Unavailable: {reason}"));
    }
    if let Some(term) = item.term() {
        if !term.aliases.is_empty() {
            prose.add_paragraph(2, StyleRole::Muted, &format!("Also: {}", term.aliases.join(", ")));
        }
        let example = builtin_content::example_label(&term.see);
        prose.add_paragraph(1, StyleRole::Accent, &format!("Enter opens {example}"));
    }
    prose
}

/// Returns a term's definition, or the description of any other item.
fn summary(context: &Context<'_>, item: &Item) -> String {
    let command = match item.choice {
        Choice::Command(command) => command,
        Choice::Place(_) => return item.place(context).map_or_default(|place| place.description),
        Choice::Setting => {
            return "Asks for a new value, and compares this run with the changed one.".to_owned();
        }
    };
    let summary = match command {
        Command::Term(_) => item.term().map_or("", |term| &term.definition),
        Command::Listed(_) => item.file(context).map_or("", |file| &file.description),
        Command::Inject(digit, letter) => {
            let scenario = context.scenario();
            fault_keys::offered_variant(digit, letter, scenario)
                .map_or("", |variant| variant.summary)
        }
        Command::Themed(_) => "Switches to this colour theme.",
        _ => command_summary(context, command),
    };
    summary.to_owned()
}

/// Describes a command. The current screen's description takes priority over the general one,
/// unless the command is global.
fn command_summary(context: &Context<'_>, command: Command) -> &'static str {
    let offers = context.offers();
    match offers.iter().find(|offer| offer.commands.contains(&command)) {
        Some(offer) if !command.is_global() => offer.description,
        _ => command.definition().description,
    }
}
