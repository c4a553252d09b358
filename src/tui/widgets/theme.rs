//! Themes, shared glyphs and their ASCII fallbacks.
//!
//! Views request a colour by its role (`StyleRole`). Colour is always accompanied by a glyph or a
//! word, so no information is lost on a terminal without colours or Unicode.

use std::borrow::Cow;
use std::collections::BTreeMap;

use faultlab_assets::THEMES;
use faultlab_lab::Names;
use faultlab_sim::event_and_timer_text::shorten_surge_ids;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier, Style};
use ron::extensions::Extensions;
use serde::Deserialize;

/// The semantic role of a screen element. A theme maps each role to a style.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub enum StyleRole {
    /// Plain text.
    Text,
    /// Secondary text.
    Muted,
    /// Borders between panes.
    Border,
    /// Titles.
    Title,
    /// The focused pane, and anything else that needs attention.
    Accent,
    /// The selected item.
    Selection,
    /// A running follower, or a successful request.
    Healthy,
    /// A leader.
    Leader,
    /// A candidate in an election.
    Candidate,
    /// A node that is down.
    Down,
    /// A node that is paused.
    Paused,
    /// A fault that has had no effect yet.
    Dormant,
    /// An active fault.
    Active,
    /// A fault that has been healed.
    Healed,
    /// An internal error: a tolerated anomaly or an invariant violation.
    Error,
    /// A client-visible failure, or a lack of progress.
    Failure,
    /// An error that a protection mechanism stopped from spreading, or the name of that mechanism.
    Contained,
    /// A message in flight.
    Message,
    /// A message that was lost.
    Lost,
    /// The indicator that the user has rewound to an earlier time.
    Past,
    /// Events after the current position in the timeline.
    Future,
}

impl StyleRole {
    /// All roles. A theme must define a style for each.
    pub(crate) const ALL: [StyleRole; 21] = [
        StyleRole::Text,
        StyleRole::Muted,
        StyleRole::Border,
        StyleRole::Title,
        StyleRole::Accent,
        StyleRole::Selection,
        StyleRole::Healthy,
        StyleRole::Leader,
        StyleRole::Candidate,
        StyleRole::Down,
        StyleRole::Paused,
        StyleRole::Dormant,
        StyleRole::Active,
        StyleRole::Healed,
        StyleRole::Error,
        StyleRole::Failure,
        StyleRole::Contained,
        StyleRole::Message,
        StyleRole::Lost,
        StyleRole::Past,
        StyleRole::Future,
    ];
}

/// A text modifier in a theme file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
enum TextModifier {
    Bold,
    Dim,
    Italic,
    Underlined,
    Reversed,
}

impl TextModifier {
    const fn modifier(self) -> Modifier {
        match self {
            TextModifier::Bold => Modifier::BOLD,
            TextModifier::Dim => Modifier::DIM,
            TextModifier::Italic => Modifier::ITALIC,
            TextModifier::Underlined => Modifier::UNDERLINED,
            TextModifier::Reversed => Modifier::REVERSED,
        }
    }
}

/// A style in a theme file: `(fg: "light red", with: [Bold])`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct StyleSpec {
    fg: Option<Color>,
    bg: Option<Color>,
    with: Vec<TextModifier>,
}

impl StyleSpec {
    fn style(&self) -> Style {
        let mut style = Style { fg: self.fg, bg: self.bg, ..Style::new() };
        for text_modifier in &self.with {
            style = style.add_modifier(text_modifier.modifier());
        }
        style
    }
}

/// The contents of a theme file.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
struct ThemeFile {
    name: String,
    inks: BTreeMap<StyleRole, StyleSpec>,
}

/// Styles, character set and node names used for drawing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Theme {
    pub name: String,
    /// Whether every glyph must be ASCII.
    pub ascii: bool,
    styles: [Style; StyleRole::ALL.len()],
    /// Display names of nodes, such as `db` for n7.
    names: Names,
}

impl Default for Theme {
    fn default() -> Theme {
        Theme::named(THEMES[0].0).expect("a test reads every theme of the list")
    }
}

impl Theme {
    /// Returns the built-in theme with this name, if there is one.
    pub fn named(name: &str) -> Option<Theme> {
        let (_, text) = THEMES.iter().find(|(known, _)| *known == name)?;
        Theme::read(text).ok()
    }

    /// Parses a theme file.
    ///
    /// # Errors
    /// Fails if the text is not a valid theme or omits a role.
    pub(crate) fn read(text: &str) -> Result<Theme, String> {
        let options = ron::Options::default().with_default_extension(Extensions::IMPLICIT_SOME);
        let file: ThemeFile = options.from_str(text).map_err(|error| error.to_string())?;
        let mut styles = [Style::new(); StyleRole::ALL.len()];
        for (style, style_role) in styles.iter_mut().zip(StyleRole::ALL) {
            let Some(spec) = file.inks.get(&style_role) else {
                return Err(format!("`{}` leaves out the ink {style_role:?}", file.name));
            };
            *style = spec.style();
        }
        Ok(Theme { name: file.name, ascii: false, styles, names: Names::default() })
    }

    /// Removes all colours but keeps modifiers such as bold and dim. Used for `NO_COLOR`.
    #[must_use]
    pub fn without_colour(mut self) -> Theme {
        let background = self.style(StyleRole::Text).bg;
        for style in &mut self.styles {
            // If a style had its own background colour, use reverse video so that it still stands
            // out.
            if style.bg.is_some() && style.bg != background {
                *style = style.add_modifier(Modifier::REVERSED);
            }
            style.fg = None;
            style.bg = None;
        }
        "no-colour".clone_into(&mut self.name);
        self
    }

    /// Maps each colour to the nearest in the 256-colour palette, for terminals without true
    /// colour.
    #[must_use]
    pub(crate) fn with_few_colours(mut self) -> Theme {
        for style in &mut self.styles {
            style.fg = style.fg.map(nearest_xterm_colour);
            style.bg = style.bg.map(nearest_xterm_colour);
        }
        self
    }

    /// Sets whether output is restricted to ASCII.
    #[must_use]
    pub fn with_ascii(mut self, ascii: bool) -> Theme {
        self.ascii = ascii;
        self
    }

    /// Sets the display names of nodes.
    #[must_use]
    pub(crate) fn with_names(mut self, names: Names) -> Theme {
        self.names = names;
        self
    }

    /// A plainer name for [`Theme::substitute_names`].
    pub(crate) fn substitute_names<'a>(&self, text: impl Into<Cow<'a, str>>) -> Cow<'a, str> {
        let text = shorten_surge_ids(text.into());
        if self.names.is_empty() {
            return text;
        }
        self.names.substitute_names(&self.names.name_requests(&text)).into()
    }

    /// Names the up and down arrow keys. Their ASCII fallback, `^d`, would read as Ctrl-d.
    pub(crate) const fn up_down(&self) -> &'static str {
        if self.ascii { "Up/Down" } else { "↑↓" }
    }

    /// Returns the style for a role.
    pub fn style(&self, style: StyleRole) -> Style {
        self.styles[style as usize]
    }

    /// Converts every glyph in `area` to ASCII if the theme is ASCII-only. This is the last step in
    /// drawing a frame.
    pub(crate) fn finish(&self, area: Rect, buf: &mut Buffer) {
        if !self.ascii {
            return;
        }
        for position in area.intersection(buf.area).positions() {
            let cell = &mut buf[position];
            if !cell.symbol().is_ascii() {
                let glyph = cell.symbol().chars().next().unwrap_or(' ');
                cell.set_char(ascii(glyph));
            }
        }
    }
}

/// The first index of xterm's 6 × 6 × 6 colour cube, and of the greyscale ramp that follows it.
const CUBE_START: u8 = 16;
const RAMP_START: u8 = 232;
/// The distance between two levels of a channel in xterm's colour cube.
const CUBE_STEP: u8 = 40;

/// Returns the nearest colour in xterm's colour cube and greyscale ramp. A grey whose tint is too
/// faint for the cube stays grey, because the cube would turn a bluish grey into violet.
fn nearest_xterm_colour(colour: Color) -> Color {
    let Color::Rgb(red, green, blue) = colour else { return colour };
    let is_grey = red.max(green).max(blue) - red.min(green).min(blue) < CUBE_STEP;

    // An index in the cube is 36 × red + 6 × green + blue. Its greys have three equal levels, so
    // this stride visits only them.
    let stride = if is_grey { 36 + 6 + 1 } else { 1 };
    let candidates = (CUBE_START..RAMP_START).step_by(stride).chain(RAMP_START..=u8::MAX);
    let nearest =
        candidates.min_by_key(|index| squared_distance(xterm_rgb(*index), [red, green, blue]));
    Color::Indexed(nearest.unwrap_or(0))
}

/// Returns the red, green and blue of a colour in xterm's cube or greyscale ramp. The ramp's levels
/// are 8, 18, …, 238, and the cube's are 0, 95, 135, …, 255.
fn xterm_rgb(index: u8) -> [u8; 3] {
    if index >= RAMP_START {
        return [8 + 10 * (index - RAMP_START); 3];
    }
    let offset = index - CUBE_START;
    let levels = [offset / 36, offset / 6 % 6, offset % 6];
    levels.map(|level| if level == 0 { 0 } else { 55 + CUBE_STEP * level })
}

fn squared_distance(one: [u8; 3], other: [u8; 3]) -> u32 {
    one.into_iter().zip(other).map(|(a, b)| u32::from(a.abs_diff(b)).pow(2)).sum()
}

/// Returns the ASCII fallback for a glyph. Some glyphs share a fallback and are distinguished by
/// the label next to them.
pub(crate) const fn ascii(glyph: char) -> char {
    match glyph {
        ' '..='~' => glyph,
        '─' | '╌' | '–' => '-',
        '━' => '=',
        '·' | '┄' => '.',
        '◦' | '○' => 'o',
        '│' | '┃' | '┊' | '▏' => '|',
        '┏' | '┓' | '┗' | '┛' | '▀' | '▄' | '█' => '#',
        '░' => ':',
        '┣' | '┫' | '┳' | '┻' | '╋' => '#',
        '▁' | '▂' | '▃' => '_',
        '▅' | '▆' | '▇' => '#',
        '╭' | '╮' | '╰' | '╯' => '+',
        '╳' => 'X',
        '┇' => 'x',
        '║' => '"',
        '★' => '*',
        '\u{2800}'..='\u{28ff}' => '.',
        '┬' | '┴' | '┼' | '├' | '┤' | '┌' | '┐' | '└' | '┘' | '▣' => '+',
        '♛' => 'L',
        '◇' => 'c',
        '△' | '▲' | '↑' => '^',
        '◆' => '!',
        '✗' | '×' => 'x',
        '✓' => 'v',
        '●' => '*',
        '◐' => '(',
        '◑' => ')',
        '◌' => '_',
        '•' => ',',
        '■' => '#',
        '□' => '=',
        '↓' => 'd',
        '▼' => 'V',
        '‖' => 'p',
        '↨' => ':',
        '▬' => '-',
        '♡' => 'h',
        '⊘' => '%',
        '→' | '▷' | '►' | '▸' | '›' => '>',
        '←' | '◄' | '‹' => '<',
        '≈' | '…' => '~',
        'µ' => 'u',
        // Marks of earlier releases, which users' own text may have. They can turn into emoji.
        '\u{2716}' => 'x',
        '\u{2195}' => ':',
        '\u{25b6}' => '>',
        _ => '?',
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn builtin_themes_parse_and_match_their_names() {
        for (name, text) in THEMES {
            let theme = Theme::read(text);
            assert_eq!(theme.as_ref().map(|theme| theme.name.as_str()), Ok(name), "{theme:?}");
        }
        assert_eq!(Theme::named("plaid"), None);
        assert!(StyleRole::ALL.iter().enumerate().all(|(place, ink)| place == *ink as usize));
    }

    #[test]
    fn all_that_a_fault_does_has_the_faults_colour() {
        use StyleRole::{Active, Dormant, Down, Error, Failure, Leader, Lost, Paused};
        for (name, _) in THEMES {
            let theme = Theme::named(name).expect("it is in the list");
            let [fault, error, failure, good] =
                [Active, Error, Failure, Leader].map(|it| theme.style(it).fg);
            assert_eq!(
                [Dormant, Down, Paused, Lost].map(|it| theme.style(it).fg),
                [fault; 4],
                "{name}"
            );
            let colours = [fault, error, failure, good];
            assert!((1..4).all(|index| !colours[..index].contains(&colours[index])), "{name}");
        }
    }

    #[test]
    fn with_256_colours_grey_stays_grey_and_the_stages_keep_a_hue() {
        use StyleRole::{Active, Border, Error, Failure, Future, Healed, Muted, Text};
        for (name, _) in THEMES {
            let theme = Theme::named(name).expect("it is in the list").with_few_colours();
            for role in [Text, Muted, Border, Healed, Future, Active, Error, Failure] {
                let Some(Color::Indexed(index)) = theme.style(role).fg else { continue };
                let is_grey = matches!(index, 16 | 59 | 102 | 145 | 188 | 231..);
                assert_ne!(is_grey, matches!(role, Active | Error | Failure), "{name} {role:?}");
            }
        }
    }

    #[test]
    fn missing_role_is_named_in_the_error() {
        let wrong = Theme::read("(name: \"x\", inks: {Text: ()})");
        assert_eq!(wrong, Err("`x` leaves out the ink Muted".to_owned()));
        assert!(Theme::read("(name: \"x\", inks: {Plaid: ()})").is_err());
    }

    #[test]
    fn important_roles_differ_from_plain_text_without_colour() {
        for (name, _) in THEMES {
            let theme = Theme::named(name).expect("it is in the list").without_colour();
            let plain = theme.style(StyleRole::Text);
            for style in [
                StyleRole::Selection,
                StyleRole::Accent,
                StyleRole::Error,
                StyleRole::Failure,
                StyleRole::Past,
            ] {
                assert_ne!(theme.style(style), plain, "{name} {style:?}");
            }
            assert!(StyleRole::ALL.iter().all(|style| theme.style(*style).fg.is_none()), "{name}");
        }
    }
}
