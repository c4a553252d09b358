//! Boxes that are drawn over a screen: help, search, prompts and explanations.

pub mod explanation;
pub(crate) mod fault_variant_menu;
pub mod help;
pub mod modal_prompts;
pub mod palette;
mod palette_drawing;
pub(crate) mod protocol_menu;
mod screen_keys;
pub(crate) mod setting_history;
pub mod share_token;
