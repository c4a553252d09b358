//! The help overlay. It lists every key, from the same definitions as the palette and the keymap.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::tui::input::action::{Action, Group};
use crate::tui::input::command::{self, ARROWS, CLASSES, Command, Definition, Scope};
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::{Commands, Offer};
use crate::tui::widgets::drawing::{draw_centred_box, put};
use crate::tui::widgets::paragraphs::{scroll_hint, wrapped};
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

/// Maximum width of the help box, in columns.
const WIDTH_MAX: u16 = 100;
/// Width of the key column.
const KEYS_WIDTH: usize = 14;

/// Width of one column of the key map.
const KEY_MAP_COLUMN: usize = 32;

/// The paragraphs between the key map and the description of each key.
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

/// Returns the help text as styled lines of at most `width` columns.
pub(crate) fn text(context: &Context<'_>, width: usize) -> Vec<(StyleRole, String)> {
    if let Some(front) = context.front {
        return screen_text(context, front, width);
    }
    let mut lines: Vec<(StyleRole, String)> = Vec::new();
    if context.presenter.is_some() {
        lines.extend(section(context, "Talk", in_scope(Scope::Talk), width));
    }
    lines.extend(key_map(context, width));
    for line in INTRODUCTION {
        lines.extend(wrapped(line, width).into_iter().map(|row| (StyleRole::Text, row)));
    }
    lines.push((StyleRole::Text, String::new()));
    for group in Group::ALL {
        let entries = in_scope(Scope::Lab).filter(|entry| entry.group == group);
        lines.extend(section(context, group.title(), entries, width));
    }
    if context.lab.is_some_and(|lab| lab.guide.is_some()) {
        lines.extend(section(context, "Lesson", in_scope(Scope::Lesson), width));
    }
    lines.push((StyleRole::Title, "Keyboard".to_owned()));
    for text in [OTHER_KEYBOARDS.to_owned()].into_iter().chain(rebinding_help(context)) {
        lines.extend(wrapped(&text, width).into_iter().map(|row| (StyleRole::Text, row)));
    }
    lines
}

fn in_scope(scope: Scope) -> impl Iterator<Item = &'static Definition> {
    command::definitions().filter(move |it| it.scopes.contains(&scope))
}

/// Returns the help of a screen that has its own commands.
fn screen_text(
    context: &Context<'_>,
    front: &dyn Commands,
    width: usize,
) -> Vec<(StyleRole, String)> {
    let mut offers = front.offers(context);
    for Definition { command, .. } in in_scope(front.scope()).filter(|it| it.command.is_global()) {
        if offers.iter().all(|offer| !offer.commands.contains(command)) {
            offers.push(Offer::of(*command, ""));
        }
    }
    let mut lines = vec![(StyleRole::Title, "Keys on this screen".to_owned())];
    for Offer { commands, says, .. } in offers {
        let keys = match commands[..] {
            [command] => context.hints().names(command).collect::<Vec<_>>().join(" "),
            _ => context.hints().hint(&commands),
        };
        lines.extend(match commands[0].definition().filter(|_| keys.is_empty()) {
            Some(it) => {
                labelled("(search)", &format!("{}: {says}", it.name), StyleRole::Text, width)
            }
            None => labelled(&keys, says, StyleRole::Text, width),
        });
    }
    for (index, (term, meaning)) in front.terms().into_iter().enumerate() {
        if index == 0 {
            lines
                .extend([(StyleRole::Text, String::new()), (StyleRole::Title, "Terms".to_owned())]);
        }
        lines.extend(labelled(term, &meaning, StyleRole::Text, width));
    }
    lines
}

/// Wraps `text` beside `label`.
fn labelled(label: &str, text: &str, style: StyleRole, width: usize) -> Vec<(StyleRole, String)> {
    let room = KEYS_WIDTH.max(label.width() + 3);
    let rows = wrapped(text, width.saturating_sub(room).max(1)).into_iter();
    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    labels
        .zip(rows)
        .map(|(label, row)| (style, format!("  {}{row}", padded(label, room - 2))))
        .collect()
}

/// Lists the keys that work on the current screen, in as many columns as fit.
fn key_map(context: &Context<'_>, width: usize) -> Vec<(StyleRole, String)> {
    let keys_of = |entry: &Definition| match entry.command {
        Command::Action(Action::Class('1')) => {
            Some((context.hints().hint(&CLASSES), "inject a fault"))
        }
        Command::LEFT if context.keymap.spells_arrows => Some(("arrows".to_owned(), "select")),
        Command::LEFT => Some((context.hints().hint(&ARROWS), "select")),
        Command::Action(
            Action::Class(_) | Action::Move(_) | Action::Page(_) | Action::PreviousPane,
        ) => None,
        Command::Action(Action::Help | Action::Suspend) => None,
        command => Some((context.hints().name(command), entry.name)),
    };
    let grouped =
        Group::ALL.iter().flat_map(|group| in_scope(Scope::Lab).filter(|it| it.group == *group));
    let available = in_scope(Scope::Lesson).chain(grouped);
    let available = available.filter(|entry| entry.command.unavailable_reason(context).is_none());
    let mut items: Vec<(String, &str)> = Vec::new();
    for (key, name) in available.filter_map(keys_of) {
        // A lesson's keys come first, and hide those of the lab.
        if !key.is_empty() && items.iter().all(|(known, _)| *known != key) {
            items.push((key, name));
        }
    }
    let rows = items.len().div_ceil((width / KEY_MAP_COLUMN).max(1));
    let row = |row: usize| {
        let cells = items.iter().skip(row).step_by(rows);
        let cell =
            |(key, name): &(String, &str)| padded(&format!("  {key:<6} {name}"), KEY_MAP_COLUMN);
        (StyleRole::Text, cells.map(cell).collect::<String>().trim_end().to_owned())
    };
    let title = (StyleRole::Title, "Keys on this screen".to_owned());
    [title]
        .into_iter()
        .chain((0..rows).map(row))
        .chain([(StyleRole::Text, String::new())])
        .collect()
}

/// Lists actions with their keys, between a title and an empty line.
fn section(
    context: &Context<'_>,
    title: &str,
    entries: impl Iterator<Item = &'static Definition>,
    width: usize,
) -> Vec<(StyleRole, String)> {
    let mut lines = vec![(StyleRole::Title, title.to_owned())];
    for entry in entries {
        let keys = context.hints().names(entry.command).collect::<Vec<_>>().join(" ");
        let unbound = if entry.scopes == [Scope::Talk] { "(no key)" } else { "(search)" };
        let keys = if keys.is_empty() { unbound } else { &keys };
        let is_available = entry.command.unavailable_reason(context).is_none();
        let style = if is_available { StyleRole::Text } else { StyleRole::Muted };
        lines.extend(labelled(keys, &format!("{}: {}", entry.name, entry.says), style, width));
    }
    lines.push((StyleRole::Text, String::new()));
    lines
}

/// Returns the size of the help box for the current terminal.
fn size(context: &Context<'_>) -> (u16, u16) {
    (context.size.0.min(WIDTH_MAX), context.size.1)
}

/// Returns the maximum scroll offset, in rows.
pub(crate) fn max_scroll(context: &Context<'_>) -> usize {
    let (width, height) = size(context);
    let lines = text(context, usize::from(width.saturating_sub(2)));
    lines.len().saturating_sub(usize::from(height.saturating_sub(2)))
}

/// Draws the help overlay, scrolled down by `scroll` rows.
pub(crate) fn draw(context: &Context<'_>, scroll: usize, area: Rect, buf: &mut Buffer) {
    let inner =
        draw_centred_box(context.theme, area, WIDTH_MAX, area.height, " Help (Esc closes) ", buf);
    let lines = text(context, usize::from(inner.width));
    let scroll = scroll.min(lines.len().saturating_sub(usize::from(inner.height)));
    let hidden =
        scroll_hint(scroll, lines.len().saturating_sub(scroll + usize::from(inner.height)));
    if !hidden.is_empty() {
        let border = Rect { y: inner.bottom(), height: 1, ..inner };
        Row::new(context.theme)
            .say(StyleRole::Accent, format!(" {hidden} "))
            .draw_right(border, 0, buf);
    }
    for (row, (style, line)) in (0..inner.height).zip(lines.into_iter().skip(scroll)) {
        put(buf, inner, row, &line, context.theme.ink(style));
    }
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
        let state = State::new(Start::Home, Options::default()).expect("the standard keys");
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
