//! The commands that ask for a time or a seed.

use faultlab_sim::{Instant, Span};

use super::restart::restart;
use crate::tui::dialogs::TextPrompt;
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::lab::Lab;
use crate::tui::screen::{Host, Request, State, then};

pub(super) fn ask_for_time(state: &mut State) {
    let question = match state.stack.get::<IncidentPlayer>().filter(|player| !player.is_parked) {
        Some(player) => format!("Go to which time? From {}.", player.incident.describe_period()),
        None => "Go to which simulated time? For example: 12.5s".to_owned(),
    };
    state.stack.push(Box::new(TextPrompt::new(question, go_to_time)));
}

fn go_to_time(typed: &str, host: &mut Host<'_>) -> Result<Vec<Request>, String> {
    match host.get_both::<Lab, IncidentPlayer>() {
        (Some(lab), Some(player)) if !player.is_parked => incident::go_to(player, lab, typed)?,
        (Some(lab), _) => lab.go_to(Instant(parse_time(typed)?.0)),
        (None, _) => {}
    }
    Ok(Vec::new())
}

/// Reads a time. One without a unit is in seconds, as the clock shows it.
fn parse_time(typed: &str) -> Result<Span, String> {
    let has_no_unit = typed.ends_with(|last: char| last.is_ascii_digit());
    match Span::parse(&format!("{typed}s")) {
        Ok(time) if has_no_unit => Ok(time),
        _ => Span::parse(typed),
    }
}

pub(super) fn ask_for_seed(state: &mut State) {
    let prompt = TextPrompt::new("Restart with which seed? Enter a whole number.", |answer, _| {
        let Ok(seed) = answer.parse::<u64>() else {
            return Err(format!("`{answer}` is not a seed. Enter a whole number, such as 7."));
        };
        Ok(then(move |state| state.discard_run(move |state| restart(state, Some(seed)))))
    });
    state.stack.push(Box::new(prompt));
}
