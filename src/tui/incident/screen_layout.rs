//! Gathers what the incident view shows, and divides the screen among its parts.

use std::collections::BTreeSet;

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};

#[cfg(feature = "terminal")]
use super::map::Map;
use super::user_faults::{self, UserFault};
use super::{banner, chart, failure_cascade, story_page, system_diagram, text_pages};
use crate::incidents::{Incident, IncidentRun, Tone};
use crate::lessons::tutor::incident_steps::Visibility;
use crate::tui::input::command::{PAGES, UP_DOWN};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::spans::draw_rows;

use crate::tui::input::action::Action;
use crate::tui::lab::Lab;
use crate::tui::lab::incident_player::{IncidentPlayer, Page};
use crate::tui::overview::Controls;
use crate::tui::overview::talk_slides::Page as TalkPage;
use crate::tui::overview::talk_slides::caption::ROWS_MAX as CARD_ROWS;
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::scroll;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum height of the incident view, in rows.
pub(in crate::tui) const ROWS_MIN: u16 = 8;
/// Maximum height of the chart when it shares the page with the list of the incident's events.
const CHART_ROWS_MAX: u16 = 18;

/// Height of the prompt for a talk's votes, if its text wraps.
const VOTE_PROMPT_ROWS: usize = 3;

/// The data needed to draw one frame of the incident view.
pub(super) struct View<'a> {
    pub incident: &'static Incident,
    pub player: &'a IncidentPlayer,
    pub lab: &'a Lab,
    /// The measurements of the run on screen, up to the playback position.
    pub measurements: IncidentRun,
    /// Set if the run on screen differs from the real incident. Holds a description of the
    /// difference, and the real incident's measurements up to the same time.
    pub baseline: Option<(String, IncidentRun)>,
    pub user_faults: Vec<UserFault>,
    /// The samples of all steps, including those to come. Empty until the whole run is known.
    pub stops: Vec<usize>,
    /// Whether a talk's question is open, whose answer the system's status could give away.
    pub hides_status: bool,
}

impl<'a> View<'a> {
    pub fn of(player: &'a IncidentPlayer, lab: &'a Lab) -> View<'a> {
        let (incident, session) = (player.incident, lab.session());
        let known = player.known(session);
        let now = lab.shown_sample().min(known.current_sample());
        let has_commands = player.compared_what_ifs.is_empty() && !session.commands().is_empty();
        let change = match player.settings() {
            Some(repair) if has_commands && player.repairs.is_some() => {
                Some(format!("your changes, {repair}"))
            }
            _ if has_commands => Some("your changes".to_owned()),
            settings => settings,
        };
        let baseline = change.map(|change| (change, incident.actual_run()));
        let whole = baseline.iter().map(|it| &it.1).chain([&known]).filter(|it| it.is_over());
        let stops: BTreeSet<usize> = whole.flat_map(IncidentRun::timeline).map(|it| it.1).collect();
        let stops = stops.into_iter().collect();
        let baseline = baseline.map(|(change, run)| (change, run.until(now)));
        let user_faults =
            if player.compared_what_ifs.is_empty() { user_faults::list(lab) } else { Vec::new() };
        let is_story = lab.user_controls_time() && user_faults.is_empty();
        let told = if is_story { player.playhead.told } else { usize::MAX };
        let measurements = known.told_up_to(told).until(now);
        View {
            incident,
            player,
            lab,
            measurements,
            baseline,
            user_faults,
            stops,
            hides_status: false,
        }
    }

    /// Returns how much may be shown about the incident's event at index `step`. A lesson that asks
    /// about an event hides it or its labels, so as not to give the answer away.
    pub fn visibility(&self, step: usize) -> Visibility {
        let id = &self.incident.step(step).id;
        self.lab.exercise().map_or(Visibility::Shown, |lesson| lesson.visibility(id))
    }

    /// Lists the incident's visible events in chronological order. Each is a pair of the event's
    /// index and the index of the measurement sample at which it occurred.
    pub fn visible_events(&self) -> Vec<(usize, usize)> {
        let mut steps = self.measurements.timeline();
        if self.lab.user_controls_time() && self.user_faults.is_empty() {
            steps.truncate(self.player.playhead.told);
        }
        steps.retain(|(step, _)| self.visibility(*step) != Visibility::Hidden);
        steps
    }

    /// Returns the index of the incident event to highlight: the one that a lesson is asking about,
    /// or else the one that the user selected, or else the latest.
    pub fn selected(&self) -> Option<usize> {
        let mut steps = self.visible_events().into_iter().map(|(step, _)| step);
        let asked = steps.clone().find(|step| self.visibility(*step) == Visibility::Unlabelled);
        let chosen = steps.clone().find(|step| Some(*step) == self.player.selected);
        asked.or(chosen).or(steps.next_back())
    }
}

pub(super) const fn tone_style(tone: Tone) -> StyleRole {
    match tone {
        Tone::Quiet => StyleRole::Muted,
        Tone::Normal => StyleRole::Text,
        Tone::Good => StyleRole::Contained,
        Tone::Fault => StyleRole::Active,
        Tone::Error => StyleRole::Error,
        Tone::Failure => StyleRole::Failure,
    }
}

/// Returns whether a run is shown in the incident view. It is not while a lesson step shows runs
/// side by side.
pub(in crate::tui) fn is_shown(lab: &Lab) -> bool {
    let compares = lab.exercise().is_some_and(|lesson| lesson.beside().is_some());
    let fits = |player: &IncidentPlayer| player.incident.can_measure(lab.session().scenario());
    !compares && lab.incident.shown().is_some_and(fits)
}

/// Returns the incident's current status headline, or `None` if the run is not shown in the
/// incident view.
pub(in crate::tui) fn headline(lab: &Lab) -> Option<String> {
    let day = View::of(lab.incident.shown().filter(|_| is_shown(lab))?, lab).measurements;
    Some(day.fill_template(&day.case(&day.incident.headlines)?.says))
}

/// Draws a run in the incident view as a still picture, without key hints.
#[cfg(feature = "terminal")]
pub(crate) fn draw_still(
    incident: &'static Incident,
    session: crate::lab::Session,
    theme: &Theme,
    buf: &mut Buffer,
) {
    let mut lab = Lab::new(session, String::new());
    lab.show_as_incident(incident);
    let keymap = crate::tui::input::keymap::Keymap::default();
    let controls =
        Controls { keys: Vec::new(), ..crate::tui::lab::build_control_hints::of_picture(&keymap) };
    buf.set_style(buf.area, theme.ink(StyleRole::Text));
    draw(&lab, &controls, theme, buf.area, buf);
}

/// Draws only the incident's system diagram, at the top of the buffer.
#[cfg(feature = "terminal")]
pub(crate) fn draw_system_diagram(lab: &Lab, theme: &Theme, buf: &mut Buffer) {
    let Some(player) = lab.incident.shown() else { return };
    let trip = player.trip_us.filter(|_| lab.user_controls_time());
    let day = View::of(player, lab).measurements;
    Map { trip_us: trip, ..Map::of(&day) }.draw(theme, buf.area, buf);
}

/// Draws the incident view. Returns `false` without drawing if the run has no incident or a talk
/// shows one of its own slides instead.
pub(in crate::tui) fn draw(
    lab: &Lab,
    controls: &Controls<'_>,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) -> bool {
    let talk_page = controls.card.as_ref().and_then(|card| card.page.as_ref());
    let has_own_page = talk_page.is_some_and(|page| *page != TalkPage::Asks);
    let Some(player) = lab.incident.shown().filter(|_| !has_own_page) else { return false };
    let view = View { hides_status: talk_page.is_some() && !lab.running, ..View::of(player, lab) };
    let area = area.inner(Margin::new(1, 0));
    let (header, rest) = split_top(area, 1);
    banner::draw_header(&view, &controls.time, theme, header, buf);
    let mut footer = footer(&view, controls, theme, area.width);
    let text = text_pages::rows(&view, theme, area.width);
    let card = controls.card.iter().flat_map(|card| card.rows(usize::from(area.width)));
    let card = card.filter(|_| text.is_empty()).map(|pieces| {
        pieces.into_iter().fold(Row::new(theme), |row, (style, text)| row.say(style, text))
    });
    let keys = footer.len() as u16;
    // The prompt for the votes covers the keys and the rows above them.
    let clearance = vec![Row::new(theme); if view.hides_status { VOTE_PROMPT_ROWS - 1 } else { 0 }];
    footer.splice(0..0, card.chain(clearance));
    let (body, bottom) = split_bottom(rest, footer.len() as u16);
    draw_rows(&footer, bottom, buf);
    if text.is_empty() && story_page::is_shown(&view, rest) {
        story_page::draw(&view, theme, rest.height.saturating_sub(keys.min(1)), body, buf);
    } else if text.is_empty() {
        // Size the banner as if the bottom of the screen always took `reserved` rows. The banner
        // then keeps its size when a talk's caption or a notice changes length.
        let reserved = if lab.is_in_talk() { CARD_ROWS as u16 + 1 } else { keys.min(1) };
        Layout { view: &view, theme }.draw(rest.height.saturating_sub(reserved), body, buf);
    } else {
        let wanted = if player.page == Page::WhatIfs {
            text_pages::menu_scroll(player, body)
        } else {
            player.scroll
        };
        let keys = controls.keymap.in_lab().hint(if player.page == Page::Explanation {
            &PAGES
        } else {
            &UP_DOWN
        });
        scroll::draw(&text, (wanted, &keys), body, &mut Canvas { buf, theme, area });
    }
    true
}

/// Lays out the footer: the status message, if there is one, and as many key hints as fit.
fn footer<'a>(
    view: &View<'_>,
    controls: &Controls<'_>,
    theme: &'a Theme,
    width: u16,
) -> Vec<Row<'a>> {
    let waiting = view.player.pending_seek.is_some().then_some("Simulating…");
    let offer = closing_offer(view, controls);
    let said = controls.said.as_deref().filter(|message| !message.is_empty());
    let message = said.or(waiting).or(offer.as_deref());
    let lines = |text| Row::new(theme).hanging(StyleRole::Accent, text, width.into());
    let (mut rows, keys) = (message.map_or(Vec::new(), lines), controls.key_row(theme, width));
    rows.extend((!keys.is_empty()).then_some(keys));
    rows
}

/// Says what there is to do on the last page of a story that the user plays.
fn closing_offer(view: &View<'_>, controls: &Controls<'_>) -> Option<String> {
    let key = controls.keymap.key(Action::Compare);
    let other = controls.keymap.key(Action::Observe);
    let is_end = view.player.page == Page::Summary && view.lab.user_controls_time();
    if !is_end || view.incident.what_ifs.is_empty() || controls.keys.is_empty() || key.is_empty() {
        return None;
    }
    Some(match view.baseline {
        None if view.incident.retold_by.is_some() && !other.is_empty() => {
            format!(
                "Next: {other} compares these classes with another account, and {key} tries what-ifs."
            )
        }
        None => format!("What would have helped? Press {key} for the what-ifs."),
        Some(_) => format!("What else would have helped? Press {key} for another what-if."),
    })
}

/// Builds a section heading: the title, a horizontal line and, at the right, the first of `notes`
/// that fits.
pub(super) fn section_heading<'a>(
    title: &str,
    notes: &[&str],
    theme: &'a Theme,
    width: u16,
) -> Row<'a> {
    let row = Row::new(theme).say(StyleRole::Title, format!("{title} "));
    let room = usize::from(width).saturating_sub(row.width());
    let notes = notes.iter().map(|note| Row::new(theme).say(StyleRole::Muted, format!(" {note}")));
    let note = notes.into_iter().find(|note| note.width() + 2 <= room);
    let mut row =
        row.say(StyleRole::Border, "─".repeat(room - note.as_ref().map_or(0, Row::width)));
    note.into_iter().for_each(|note| row.join(note));
    row
}

/// Lays out the pages of the incident view that have the system diagram at the top.
struct Layout<'a> {
    view: &'a View<'a>,
    theme: &'a Theme,
}

impl<'a> Layout<'a> {
    /// Draws the page. The banner is sized from `steady`, the height that is available when no
    /// temporary message is shown, so that the banner does not shrink when one appears.
    fn draw(&self, steady: u16, area: Rect, buf: &mut Buffer) {
        let (view, theme, width) = (self.view, self.theme, area.width);
        let map = system_diagram::SystemDiagram::new(
            &view.measurements,
            (&view.user_faults, view.hides_status),
            theme,
            width,
        );
        let steps = view.incident.cascade.iter().filter(|step| !step.only_in_what_ifs).count();
        let captions = if view.lab.is_in_talk() { 0 } else { 5 };
        let spare = steady.saturating_sub(map.height() + steps as u16 + 2 + captions);
        let (banner, gap) = (banner::Banner::new(view, theme, width, spare), u16::from(spare >= 9));
        let (top, rest) = split_top(area, banner.height());
        banner.draw(top, buf);
        // Leave out the system diagram unless at least three rows remain below it, because the list
        // of the incident's events matters more.
        let has_map = rest.height >= map.height() + 3;
        let (top, rest) = split_top(split_top(rest, gap).1, if has_map { map.height() } else { 0 });
        map.draw(top, buf);
        let (above, below) = self.texts(rest.height, gap, width);
        let (top, rest) = split_top(rest, above.len() as u16);
        draw_rows(&above, top, buf);
        let room = rest.height.saturating_sub(below.len() as u16 + gap);
        let most = if view.player.page == Page::Chart { room } else { CHART_ROWS_MAX };
        let rest = split_top(rest, gap).1;
        let height = if view.hides_status { 0 } else { room.min(most) };
        let used = chart::draw(&view.curves(), theme, split_top(rest, height).0, buf);
        draw_rows(&below, split_top(rest, used).1, buf);
    }

    /// Returns the text rows to draw above and below the chart. Sections are added in order of
    /// importance while they fit in `height`.
    fn texts(&self, height: u16, gap: u16, width: u16) -> (Vec<Row<'a>>, Vec<Row<'a>>) {
        let (view, theme, page) = (self.view, self.theme, self.view.player.page);
        let mut budget = RowBudget { theme, left: height.into(), gap: gap.into() };
        let chart = vec![Row::new(theme); usize::from(chart::min_height(&view.curves()))];
        let cascade = |room| failure_cascade::rows(view, theme, width, room);
        let figures = || text_pages::metrics_table(view, theme, width);
        if page == Page::Chart {
            return (Vec::new(), Vec::new());
        }
        if view.hides_status {
            return (budget.take(cascade(budget.room())), Vec::new());
        }
        if page == Page::Summary {
            let result = text_pages::what_if_result(view, theme, width);
            return ([result, figures()].map(|rows| budget.take(rows)).concat(), Vec::new());
        }
        if view.baseline.is_some() && view.player.selected.is_none() && view.user_faults.is_empty()
        {
            // The cascade's heading always fits, so that it can say what is left out.
            let heading = budget.take(cascade(1)).len();
            let result = budget.take(text_pages::what_if_result(view, theme, width));
            budget.take(chart);
            let figures = budget.take(figures());
            budget.left += heading;
            return ([result, figures].concat(), budget.take(cascade(budget.room())));
        }
        let has_caption = view.lab.user_controls_time() && budget.room() > usize::from(ROWS_MIN);
        let caption =
            if has_caption { failure_cascade::caption(view, theme, width) } else { vec![] };
        // The closing cascade matters more than the caption of its last step.
        let is_closing = view.measurements.is_over() && view.player.selected.is_none();
        let reserved =
            if is_closing || caption.is_empty() { 0 } else { caption.len() + budget.gap };
        let steps = budget.take(cascade(budget.room().saturating_sub(reserved)));
        let caption = budget.take(caption);
        budget.take(chart);
        ([steps, caption].concat(), Vec::new())
    }
}

/// Hands out the rows of a page to its sections, each with a gap above it.
struct RowBudget<'a> {
    theme: &'a Theme,
    left: usize,
    gap: usize,
}

impl<'a> RowBudget<'a> {
    const fn room(&self) -> usize {
        self.left.saturating_sub(self.gap)
    }

    /// Returns the section with its gap, or nothing if it does not fit.
    fn take(&mut self, rows: Vec<Row<'a>>) -> Vec<Row<'a>> {
        if rows.is_empty() || rows.len() > self.room() {
            return Vec::new();
        }
        self.left -= rows.len() + self.gap;
        [vec![Row::new(self.theme); self.gap], rows].concat()
    }
}

/// Returns whether the story has told a step yet, and whether it is over.
pub(in crate::tui) fn progress(player: &IncidentPlayer, lab: &Lab) -> (bool, bool) {
    let view = View::of(player, lab);
    (view.selected().is_some(), view.measurements.is_over())
}
