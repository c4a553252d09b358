//! Themes, text and drawing primitives that all screens use.
//!
//! Styled text is `Spans`. `spans` wraps and draws it, `scroll` scrolls it, and `key_row` lays out
//! keys.

pub(crate) mod assessment_text;
pub(crate) mod big_text;
pub(crate) mod canvas;
pub(crate) mod cells;
pub(crate) mod drawing;
pub(crate) mod event_glyphs;
pub(crate) mod key_row;
pub(crate) mod menu;
pub(crate) mod paragraphs;
pub(crate) mod scroll;
pub(crate) mod sequence;
pub(crate) mod spans;
pub(crate) mod split_long_words;
pub(crate) mod stage;
pub(crate) mod styled_row;
pub mod theme;
