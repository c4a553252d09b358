//! Handles user actions, such as seeking or opening a page, in the incident view.

use super::screen_layout::View;
use super::text_pages;
use crate::lab::Names;
use crate::lab::session::service_samples::PERIOD;
use crate::sim::{Instant, Span};
use crate::tui::input::action::{Action, Arrow};
use crate::tui::widgets::scroll;
use crate::tui::widgets::scroll::PAGE_ROWS;

use crate::tui::lab::Lab;
use crate::tui::lab::incident_player::{IncidentPlayer, Page, SeekTarget};
use crate::tui::views::view_inputs::Selection;
use crate::tui::widgets::theme::Theme;

/// Whether the incident view handled a user action.
pub(in crate::tui) enum Handled {
    /// The incident view ignored the action, so the caller should handle it as usual.
    No,
    /// The incident view handled the action, and may have a message for the user.
    Yes(Option<String>),
}

pub(in crate::tui) const BEHIND: &str =
    "The simulation has yet to reach this minute. Try again in a few seconds.";

/// Returns whether an action needs the run itself, and not only its stored measurements.
const fn needs_session(action: Action) -> bool {
    use Action::{Class, Heal, HealAll, Inject, Share, Switches};
    matches!(action, Class(_) | Inject(..) | Heal | HealAll | Share | Switches)
}

/// Applies an action to the incident view, if that view is shown.
pub(in crate::tui) fn handle_action(
    lab: &mut Lab,

    theme: &Theme,
    size: (u16, u16),
    action: Action,
) -> Handled {
    let Some(player) = lab.incident.shown().filter(|_| super::is_shown(lab)) else {
        return Handled::No;
    };
    let view = View::of(player, lab);
    let (steps, selected) = (view.visible_events(), view.selected());
    let rows = text_pages::rows(&view, theme, size.0.saturating_sub(2)).len();
    let (first, hidden) = (player.scroll, rows.saturating_sub(size.1.saturating_sub(3).into()));
    let scrolled =
        |way, by: isize| scroll::by(first, if way == Arrow::Up { -by } else { by }, hidden);
    let is_led = lab.leading_lesson().is_some();
    let (is_free, is_telling) = (lab.user_controls_time(), lab.is_telling_story());
    let is_over = view.measurements.is_over();
    let Some(player) = lab.incident.shown_mut() else { return Handled::No };
    let mut message = None;
    match action {
        Action::Open if is_telling => message = go_on(lab),
        _ if player.page == Page::WhatIfs && handle_menu_action(player, action, &mut message) => {
            if player.page == Page::Cascade && is_free {
                start_seek(lab, SeekTarget::Opening);
                lab.running = true;
            }
        }
        Action::Why | Action::Observe | Action::Details | Action::Compare if is_led => {
            message = Some("This would give the answers away. Press F for the lab.".to_owned());
        }
        Action::Why | Action::Open if selected.is_none() && !is_led => {
            message =
                Some("Nothing has gone wrong yet, so there is nothing to explain.".to_owned());
        }
        Action::Compare | Action::Remedy if player.incident.what_ifs.is_empty() => {
            message = Some("This outage has no what-ifs.".to_owned());
        }
        Action::Why | Action::Open if !is_led => toggle_page(lab, Page::Explanation),
        Action::Class(_) if !player.compared_what_ifs.is_empty() => {
            message = Some("Go back to the baseline to inject a fault.".to_owned());
        }

        // An outage's fixes are its what-ifs.
        Action::Compare | Action::Remedy if !is_led => toggle_page(lab, Page::WhatIfs),
        Action::Observe => toggle_page(lab, Page::ExternalAccount),
        Action::Details => toggle_page(lab, Page::Sources),
        Action::Picture | Action::Zoom => toggle_page(lab, Page::Chart),
        Action::Back if !matches!(player.page, Page::Cascade | Page::Summary) => {
            player.open(Page::Cascade);
        }
        Action::Back if !player.compared_what_ifs.is_empty() => {
            player.compare(Vec::new());
            start_seek(lab, SeekTarget::Sample(lab.shown_sample()));
        }
        Action::Back if is_free && player.selected.is_some() => player.selected = None,
        Action::Page(way @ (Arrow::Up | Arrow::Down)) => player.scroll = scrolled(way, PAGE_ROWS),
        Action::Move(way @ (Arrow::Up | Arrow::Down)) => match player.page {
            Page::ExternalAccount | Page::Sources => player.scroll = scrolled(way, 1),
            _ => select(player, &steps, selected, way),
        },
        Action::NextPane | Action::PreviousPane => {
            message = cycle_target(lab, action == Action::NextPane);
        }
        _ if lab.guide.is_some() => return Handled::No,
        Action::Run if is_over => message = Some("The day is over. Press r to restart.".to_owned()),
        Action::Run => {
            player.selected = None;
            return Handled::No;
        }
        _ if seek(lab, action) => {}
        Action::Heal | Action::HealAll if lab.heals_by_repair() => return Handled::No,
        _ if needs_session(action) && !lab.catch_up_with_story() => {
            message = Some(BEHIND.to_owned());
        }

        _ => return Handled::No,
    }
    Handled::Yes(message)
}

/// Goes to the story's next sentence, or says that there is none.
fn go_on(lab: &mut Lab) -> Option<String> {
    let player = lab.incident.shown()?;
    if player.page == Page::Summary {
        let offer = match player.incident {
            incident if incident.retold_by.is_some() && player.is_baseline(lab.session()) => {
                "o to compare the classes"
            }
            incident if incident.what_ifs.is_empty() => "r to restart",
            _ => "= for a what-if",
        };
        return Some(format!("This is the end of the story. Press {offer}."));
    }
    start_seek(lab, SeekTarget::NextStep);
    None
}

/// Opens a page of the incident view, or closes it if it is already open. Outside lessons and
/// talks, any page but the chart pauses the replay.
fn toggle_page(lab: &mut Lab, page: Page) {
    let is_free = lab.user_controls_time();
    let Some(player) = lab.incident.shown_mut() else { return };
    player.open(if player.page == page { Page::Cascade } else { page });
    lab.running &= !is_free || page == Page::Chart;
}

fn select(
    player: &mut IncidentPlayer,
    steps: &[(usize, usize)],
    selected: Option<usize>,
    direction: Arrow,
) {
    let Some(row) = steps.iter().position(|(step, _)| Some(*step) == selected) else { return };
    let row =
        if direction == Arrow::Up { row.saturating_sub(1) } else { (row + 1).min(steps.len() - 1) };
    player.selected = Some(steps[row].0);
    player.open(if player.page == Page::Explanation { Page::Explanation } else { Page::Cascade });
}

/// Handles an action in the menu of alternative scenarios (what-ifs). Returns whether the action
/// was handled.
fn handle_menu_action(
    player: &mut IncidentPlayer,
    action: Action,
    message: &mut Option<String>,
) -> bool {
    let (cursor, ticked) = &mut player.menu;
    let count = player.incident.what_ifs.len();
    match action {
        Action::Move(Arrow::Up) => *cursor = cursor.saturating_sub(1),
        Action::Move(Arrow::Down) => *cursor = (*cursor + 1).min(count - 1),
        Action::Run | Action::Class(_) => {
            if let Action::Class(digit) = action {
                let Some(index) = ('1'..='9').take(count).position(|d| d == digit) else {
                    return true;
                };
                *cursor = index;
            }
            if !ticked.remove(cursor) {
                ticked.insert(*cursor);
            }
        }
        Action::Open => {
            let mut chosen = ticked.clone();
            if chosen.is_empty() || chosen.iter().eq(player.applied.1.iter().flatten()) {
                chosen.insert(*cursor);
            }
            let chosen: Vec<usize> = chosen.into_iter().collect();
            match player.incident.scenario_with(&chosen) {
                Ok(_) => {
                    player.revealed.extend(chosen.iter().filter(|_| chosen.len() == 1));
                    player.compare(chosen);
                }
                Err(wrong) => *message = Some(format!("These cannot be combined: {wrong}")),
            }
        }
        _ => return false,
    }
    true
}

/// Moves the target of injected faults to the next or the previous service.
fn cycle_target(lab: &mut Lab, forwards: bool) -> Option<String> {
    let names = Names::of(lab.session().scenario());
    let firsts = lab.session().scenario().first_instances();
    let here = firsts.iter().position(|node| Selection::Member(*node) == lab.selection());
    let step = if forwards { 1 } else { firsts.len().checked_sub(1)? };
    let node = *firsts.get(here.map_or(0, |here| (here + step) % firsts.len()))?;
    lab.aim = Selection::Member(node);
    Some(format!("The keys 1 to 9 now inject faults into {}.", names.name(node)?))
}

/// Handles an action that moves through the incident's timeline, such as jumping to its next event.
/// Returns whether the action was handled.
fn seek(lab: &mut Lab, action: Action) -> bool {
    let Some(player) = lab.incident.shown() else { return false };
    let (now, last) = (lab.shown_sample(), player.incident.last_sample());
    let goal = match action {
        Action::NextMilestone | Action::Move(Arrow::Right) => SeekTarget::NextStep,
        Action::PreviousMilestone | Action::Move(Arrow::Left) => SeekTarget::PreviousStep,
        Action::Next => SeekTarget::Sample(last.min(now + 1)),
        Action::Previous => SeekTarget::Sample(now.saturating_sub(1)),
        Action::Beginning => SeekTarget::Opening,
        Action::Frontier => SeekTarget::Sample(last),
        _ => return false,
    };
    start_seek(lab, goal);
    true
}

fn start_seek(lab: &mut Lab, goal: SeekTarget) {
    lab.running = false;
    if let Some(player) = lab.incident.shown_mut() {
        player.pending_seek = Some(goal);
    }
    lab.complete_seek();
}

/// Jumps to a typed UTC time. A duration since the start, such as `320s`, works too.
pub(in crate::tui) fn go_to(lab: &mut Lab, typed: &str) -> Result<(), String> {
    let Some(incident) = lab.incident.shown().map(|player| player.incident) else { return Ok(()) };
    let simulated = Span::parse(typed).map(|span| Instant(span.0).min(incident.end()));
    let at = incident.parse_instant(typed).or_else(|wrong| simulated.map_err(|_| wrong))?;
    if lab.is_in_exercise() && at > lab.session().frontier().at {
        return Err("The lesson has not got there yet.".to_owned());
    }
    start_seek(lab, SeekTarget::Sample((at.0 / PERIOD.0) as usize));
    Ok(())
}
