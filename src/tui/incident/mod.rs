//! The incident view, which replays a real-world outage. It shows a diagram of the system, the
//! chain of events from fault to failure (the cascade) and a chart of successful requests. The
//! incident file defines how each is derived from the run.
//!
//! The replay, talks and lessons share this view. `IncidentPlayer` is the `screen`, which lies over a
//! lab. `playback` moves the story and the lab's session, `input` handles the keys, and `repair` and
//! `what_ifs` open changed runs. `screen_layout` draws it, with the other files.

mod banner;
mod cascade_tree;
mod chart;
mod conclusions;
mod failure_cascade;
mod input;
mod map;
mod offers;
mod playback;
pub(crate) mod player;
mod repair;
mod screen;
mod screen_layout;
mod story_page;
mod system_diagram;
mod text_pages;
mod user_faults;
mod what_ifs;

use crate::tui::lab::Lab;
use crate::tui::screen::{Context, Screens};

pub(super) use chart::draw_history;
pub(super) use conclusions::draw_cascade;
pub(super) use input::{go_to, handle_beneath};
pub(super) use map::Map;
pub(crate) use player::IncidentPlayer;
pub(super) use repair::repair;
pub(super) use screen_layout::{ROWS_MIN, draw, headline};
#[cfg(feature = "terminal")]
pub(crate) use screen_layout::{draw_still, draw_system_diagram};
pub(super) use what_ifs::carry_revealed_back;

/// Returns a lab's screens, and above them that of its incident.
pub(crate) fn screens(lab: Lab, player: Option<IncidentPlayer>) -> Screens {
    let mut screens = lab.into_screens();
    if let Some(player) = player {
        screens.push(Box::new(player));
    }
    screens
}

/// Like `screens`, with the incident that the lab's scenario models, if any.
pub(crate) fn screens_of(mut lab: Lab) -> Screens {
    let player = IncidentPlayer::over(&mut lab, None);
    screens(lab, player)
}

/// Returns the open run's incident, if the run is shown as that.
pub(crate) fn shown<'a>(context: &Context<'a>) -> Option<&'a IncidentPlayer> {
    let lab = context.lab()?;
    context.get::<IncidentPlayer>().filter(|player| player.can_show(lab))
}
