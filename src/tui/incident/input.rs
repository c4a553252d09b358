//! Handles user actions, such as seeking or opening a page, in the incident view.
//!
//! The view plays a real outage as a story, one sentence at a time. It also has pages of text, and
//! a menu of *what-ifs*, each of which reruns the outage with a change. An action goes to the first
//! of these that takes it: the story, the menu, the pages, and the playback controls.
//!
//! A handler returns `None` to leave the action to its definition. The view reuses the lab's actions.
//! `Open` is Enter, `Run` plays or pauses, and `Class` is a
//! digit key, which normally injects a fault. In the menu, `Run` and `Class` tick an entry.

use std::collections::BTreeSet;

use faultlab_lab::Names;
use faultlab_lab::session::service_samples::PERIOD;
use faultlab_sim::{Instant, Span};

use super::player::{Page, SeekTarget, WhatIfMenu};
use super::screen_layout::View;
use super::{IncidentPlayer, text_pages};
use crate::tui::input::command::{Arrow, Command};
use crate::tui::lab::Lab;
use crate::tui::lab::comparison::keys::direction_of;
use crate::tui::screen::{Host, Request, say};
use crate::tui::views::view_inputs::Selection;
use crate::tui::widgets::scroll::{self, PAGE_ROWS};
use crate::tui::widgets::theme::Theme;

/// The story can play from stored measurements, ahead of the live simulation. This message refuses
/// an action that needs the simulation while it lags behind.
pub(super) const BEHIND: &str =
    "The simulation has yet to reach this minute. Try again in a few seconds.";

/// Returns whether an action needs the run itself, and not only its stored measurements.
const fn needs_session(action: Command) -> bool {
    use Command::{Class, Heal, HealAll, Inject, Switches};
    matches!(action, Class(_) | Inject(..) | Heal | HealAll | Switches)
}

/// What the view shows at the moment of an action.
pub(super) struct Snapshot {
    page: Page,
    /// The indices of the listed steps (the outage's events), in chronological order.
    steps: Vec<usize>,
    selected_step: Option<usize>,
    /// How many rows of the open text page do not fit on the screen.
    hidden_rows: usize,
    is_over: bool,
}

impl Snapshot {
    pub(super) fn of(view: &View<'_>, theme: &Theme, (width, height): (u16, u16)) -> Snapshot {
        // The page has a margin of one column on each side, and three rows are not available to it.
        let rows = text_pages::rows(view, theme, width.saturating_sub(2)).len();
        // A page that just fits needs no hint about scrolling, which leaves it one more row.
        let fits = rows <= usize::from(height.saturating_sub(2));
        let visible_rows = if fits { rows } else { usize::from(height.saturating_sub(3)) };
        Snapshot {
            page: view.page,
            steps: view.visible_steps(),
            selected_step: view.selected(),
            hidden_rows: rows.saturating_sub(visible_rows),
            is_over: view.is_over(),
        }
    }
}

/// Gives a command to the incident that a talk or an exercise shows, if it shows one.
pub(crate) fn handle_beneath(command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
    let context = host.context();
    let view = View::of(super::shown(&context)?, context.lab()?);
    let snapshot = Snapshot::of(&view, context.theme, context.size);
    let (Some(player), Some(lab)) = host.get_both() else { return None };
    handle_action(player, lab, &snapshot, command)
}

/// Applies an action to the incident view.
pub(super) fn handle_action(
    player: &mut IncidentPlayer,
    lab: &mut Lab,
    snapshot: &Snapshot,
    action: Command,
) -> Option<Vec<Request>> {
    player.is_share_pending = false;

    // A clicker sends the paging keys. They work even if a step is selected, as Enter explains
    // that.
    let is_page_closed = matches!(player.page, Page::Cascade | Page::Chart);
    let has_story = lab.user_controls_time() && is_page_closed;
    match action {
        Command::Open if player.is_telling_story(lab) => {
            return Some(continue_story(player, lab, snapshot));
        }
        Command::Page(Arrow::Down) if has_story => {
            return Some(continue_story(player, lab, snapshot));
        }
        Command::Page(Arrow::Up) if has_story && player.scroll == 0 => {
            player.start_seek(lab, SeekTarget::PreviousStep);
            return Some(Vec::new());
        }
        _ if let (Some(dial), Some(direction)) = (&player.dial, direction_of(action)) => {
            return Some(player.nudge(lab, dial, direction));
        }
        _ => {}
    }
    if player.page == Page::WhatIfs && is_menu_action(action) {
        return Some(handle_menu_action(player, lab, action));
    }
    if let Some(reason) = refusal(lab, player, snapshot, action) {
        return Some(say(reason));
    }
    match handle_page_action(player, lab, snapshot, action) {
        None if !lab.is_tutored() => handle_playback_action(player, lab, snapshot, action),
        requests => requests,
    }
}

/// Says why an action is not possible at the moment, if it is not.
fn refusal(
    lab: &Lab,
    player: &IncidentPlayer,
    snapshot: &Snapshot,
    action: Command,
) -> Option<&'static str> {
    let is_led_by_lesson = lab.is_led();
    match action {
        Command::Why | Command::Observe | Command::Details | Command::Compare
            if is_led_by_lesson =>
        {
            Some("This would give the answers away. Press F for the lab.")
        }
        Command::Why | Command::Open if snapshot.selected_step.is_none() && !is_led_by_lesson => {
            Some("Nothing has gone wrong yet, so there is nothing to explain.")
        }
        Command::Compare | Command::Remedy if player.incident.what_ifs.is_empty() => {
            Some("This outage has no what-ifs.")
        }
        _ => None,
    }
}

/// Handles an action that opens, closes or scrolls a page, or changes what is selected.
fn handle_page_action(
    player: &mut IncidentPlayer,
    lab: &mut Lab,
    snapshot: &Snapshot,
    action: Command,
) -> Option<Vec<Request>> {
    let is_led_by_lesson = lab.is_led();
    let user_controls_time = lab.user_controls_time();
    match action {
        Command::Why | Command::Open if !is_led_by_lesson => {
            toggle_page(player, lab, Page::Explanation);
        }
        // An outage's fixes are its what-ifs.
        Command::Compare | Command::Remedy if !is_led_by_lesson => {
            toggle_page(player, lab, Page::WhatIfs);
        }
        Command::Observe => toggle_page(player, lab, Page::ExternalAccount),
        Command::Details => toggle_page(player, lab, Page::Sources),
        Command::Picture | Command::Zoom => toggle_page(player, lab, Page::Chart),

        // `Back` undoes one thing at a time: the open page, then the selection.
        Command::Back if player.page != Page::Cascade => player.open(Page::Cascade),
        Command::Back if user_controls_time && player.selected.is_some() => player.selected = None,

        Command::Page(direction @ (Arrow::Up | Arrow::Down)) => {
            scroll_page(player, snapshot, direction, PAGE_ROWS);
        }
        Command::Move(direction @ (Arrow::Up | Arrow::Down)) => match snapshot.page {
            Page::ExternalAccount | Page::Sources => scroll_page(player, snapshot, direction, 1),
            _ => move_selection(player, snapshot, direction),
        },
        Command::NextPane | Command::PreviousPane => {
            return Some(cycle_target(lab, action).map_or_default(say));
        }
        _ => return None,
    }
    Some(Vec::new())
}

/// Handles an action that moves through time, and prepares for one that the lab will handle.
fn handle_playback_action(
    player: &mut IncidentPlayer,
    lab: &mut Lab,
    snapshot: &Snapshot,
    action: Command,
) -> Option<Vec<Request>> {
    if let Some(target) = seek_target(player, lab, action) {
        player.start_seek(lab, target);
        return Some(Vec::new());
    }
    match action {
        Command::Run if snapshot.is_over => Some(say("The day is over. Press r to restart.")),
        Command::Run => {
            player.selected = None;
            None
        }
        // The lab will make one of the incident's repairs, so skip the catch-up below.
        Command::Heal | Command::HealAll if player.heals_by_repair(lab) => None,
        Command::Share => {
            lab.run.running = false;
            if player.catch_up_with_story(lab) {
                return None;
            }
            player.is_share_pending = true;
            Some(Vec::new())
        }
        _ if needs_session(action) => {
            let has_caught_up = player.catch_up_with_story(lab);
            if has_caught_up { None } else { Some(say(BEHIND)) }
        }
        _ => None,
    }
}

/// Goes to the story's next stop, or says that there is none. A stop that is too long for the
/// screen is scrolled to its end first.
fn continue_story(player: &mut IncidentPlayer, lab: &mut Lab, snapshot: &Snapshot) -> Vec<Request> {
    if player.scroll < snapshot.hidden_rows {
        scroll_page(player, snapshot, Arrow::Down, PAGE_ROWS);
    } else if snapshot.page == Page::Summary {
        let has_what_ifs = !player.incident.what_ifs.is_empty();
        let offer = if has_what_ifs { "= for a what-if" } else { "r to restart" };
        return say(format!("This is the end of the story. Press {offer}."));
    } else {
        player.start_seek(lab, SeekTarget::NextStep);
    }
    Vec::new()
}

/// Opens a page of the incident view, or closes it if it is already open. Outside lessons and
/// talks, any page but the chart pauses the replay.
fn toggle_page(player: &mut IncidentPlayer, lab: &mut Lab, page: Page) {
    player.open(if player.page == page { Page::Cascade } else { page });
    if lab.user_controls_time() && page != Page::Chart {
        lab.run.running = false;
    }
}

fn scroll_page(player: &mut IncidentPlayer, snapshot: &Snapshot, direction: Arrow, rows: isize) {
    let offset = if direction == Arrow::Up { -rows } else { rows };
    player.scroll = scroll::by(player.scroll, offset, snapshot.hidden_rows);
}

/// Selects the step above or below the selected one.
fn move_selection(player: &mut IncidentPlayer, snapshot: &Snapshot, direction: Arrow) {
    let Snapshot { steps, selected_step, .. } = snapshot;
    let Some(row) = steps.iter().position(|&step| Some(step) == *selected_step) else { return };
    let new_row =
        if direction == Arrow::Up { row.saturating_sub(1) } else { (row + 1).min(steps.len() - 1) };
    player.selected = Some(steps[new_row]);
    player.open(if player.page == Page::Explanation { Page::Explanation } else { Page::Cascade });
}

const fn is_menu_action(action: Command) -> bool {
    matches!(
        action,
        Command::Move(Arrow::Up | Arrow::Down) | Command::Run | Command::Class(_) | Command::Open
    )
}

/// Handles an action in the menu of what-ifs.
fn handle_menu_action(player: &mut IncidentPlayer, lab: &Lab, action: Command) -> Vec<Request> {
    let WhatIfMenu { cursor, ticked, .. } = &mut player.menu;
    let count = player.incident.what_ifs.len();
    match action {
        Command::Move(Arrow::Up) => *cursor = cursor.saturating_sub(1),
        Command::Move(Arrow::Down) => *cursor = (*cursor + 1).min(count - 1),
        Command::Run => toggle_tick(ticked, *cursor),
        Command::Class(digit) => {
            if let Some(index) = ('1'..='9').take(count).position(|key| key == digit) {
                *cursor = index;
                toggle_tick(ticked, index);
            }
        }
        Command::Open => return player.open_what_ifs(lab, &chosen_what_ifs(&player.menu)),
        _ => {}
    }
    Vec::new()
}

fn toggle_tick(ticked: &mut BTreeSet<usize>, index: usize) {
    if ticked.contains(&index) {
        ticked.remove(&index);
    } else {
        ticked.insert(index);
    }
}

/// Lists the ticked what-ifs. Adds the one under the cursor if the ticks alone would choose nothing
/// new: if there are none, or if they are those that the run was opened with.
fn chosen_what_ifs(WhatIfMenu { cursor, ticked, given, .. }: &WhatIfMenu) -> Vec<usize> {
    let mut chosen = ticked.clone();
    if ticked.is_empty() || ticked == given {
        chosen.insert(*cursor);
    }
    chosen.into_iter().collect()
}

/// Moves the target of injected faults to the next or the previous service.
fn cycle_target(lab: &mut Lab, action: Command) -> Option<String> {
    let scenario = lab.session().scenario();
    let names = Names::of(scenario);
    let targets = scenario.first_instances();

    let current = targets.iter().position(|node| Selection::Member(*node) == lab.run.selection);
    let index = match current {
        None => 0,
        Some(current) if action == Command::NextPane => (current + 1) % targets.len(),
        Some(current) => (current + targets.len() - 1) % targets.len(),
    };
    let node = *targets.get(index)?;
    lab.run.selection = Selection::Member(node);
    Some(format!("The keys 1 to 9 now inject faults into {}.", names.name(node)?))
}

/// Returns where an action goes on the incident's timeline, such as to its next event.
fn seek_target(player: &IncidentPlayer, lab: &Lab, action: Command) -> Option<SeekTarget> {
    let last = player.incident.last_sample();
    let now = player.shown_sample(lab);
    match action {
        Command::NextMilestone | Command::Move(Arrow::Right) => Some(SeekTarget::NextStep),
        Command::PreviousMilestone | Command::Move(Arrow::Left) => Some(SeekTarget::PreviousStep),
        Command::Next => Some(SeekTarget::Sample(last.min(now + 1))),
        Command::Previous => Some(SeekTarget::Sample(now.saturating_sub(1))),
        Command::Beginning => Some(SeekTarget::Opening),
        Command::Frontier => Some(SeekTarget::Sample(last)),
        _ => None,
    }
}

/// Jumps to a typed UTC time. A duration since the start, such as `320s`, works too.
pub(in crate::tui) fn go_to(
    player: &mut IncidentPlayer,
    lab: &mut Lab,
    typed: &str,
) -> Result<(), String> {
    let incident = player.incident;
    let at = match (incident.parse_instant(typed), Span::parse(typed)) {
        (Ok(at), _) => at,
        (Err(_), Ok(since_start)) => Instant(since_start.0).min(incident.end()),
        (Err(time_error), Err(_)) => return Err(time_error),
    };
    if lab.is_tutored() && at > lab.session().frontier().at {
        return Err("The lesson has not got there yet.".to_owned());
    }
    player.start_seek(lab, SeekTarget::Sample((at.0 / PERIOD.0) as usize));
    Ok(())
}
