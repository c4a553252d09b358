//! Boxes that are drawn over a screen: help, search, prompts and explanations.

pub(crate) mod explanation;
pub(crate) mod fault_variant_menu;
pub(crate) mod help;
pub mod modal_prompts;
pub(crate) mod palette;
pub(crate) mod palette_drawing;
pub(crate) mod protocol_menu;
mod screen_keys;
pub(crate) mod setting_history;
pub(crate) mod share_token;
