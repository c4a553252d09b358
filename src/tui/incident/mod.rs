//! The incident view, which replays a real-world outage. It shows a diagram of the system, the
//! chain of events from fault to failure (the cascade) and a chart of successful requests. The
//! incident file defines how each is derived from the run.
//!
//! The replay, talks and lessons share this view. `IncidentPlayer` holds what the user has selected
//! and does the background work; `input` handles keys; the other files draw.

mod banner;
mod cascade_tree;
mod chart;
mod conclusions;
mod failure_cascade;
mod input;
mod map;
mod screen_layout;
mod story_page;
mod system_diagram;
mod text_pages;
mod user_faults;

pub(super) use chart::draw_history;
pub(super) use conclusions::draw_cascade;
pub(super) use input::{BEHIND, Handled, go_to, handle_action};
pub(super) use map::Map;
pub(super) use screen_layout::{ROWS_MIN, draw, headline, is_shown, progress};
#[cfg(feature = "terminal")]
pub(crate) use screen_layout::{draw_still, draw_system_diagram};
pub(super) use story_page::STORY_HEIGHT_MIN;
