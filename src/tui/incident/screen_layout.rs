//! Gathers what the incident view shows, and divides the screen among its parts.
//!
//! The view replays a real outage. `draw` puts one of three bodies between the header and the
//! footer: a page of text, the story (one sentence at a time), or the `Layout` defined here. That
//! layout lists the outage's events (`Step`s) as a *cascade* from fault to failure:
//!
//! ```text
//! header     title and time
//! banner     overall status
//! diagram    boxes and links
//! text       the cascade and a caption, or the result and figures
//! chart
//! text       the cascade, if the run has changes
//! footer     a talk's caption, a notice and key hints
//! ```

use std::collections::BTreeSet;

use faultlab_course::lessons::tutor::incident_steps::Visibility;
use faultlab_lab::Session;
use faultlab_lab::incidents::{Incident, IncidentRun, Occurrence, Tone};
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};

use super::banner::{self, Banner};
use super::player::Page;
use super::system_diagram::SystemDiagram;
use super::user_faults::{self, UserFault};
use super::{IncidentPlayer, chart, failure_cascade, story_page, text_pages};
use crate::tui::input::command::{Command, PAGES, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::overview::Controls;
use crate::tui::overview::talk_slides::Page as TalkPage;
use crate::tui::overview::talk_slides::caption::ROWS_MAX as CARD_ROWS;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::scroll;
use crate::tui::widgets::spans::draw_rows;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};

#[cfg(feature = "terminal")]
use super::map::Map;

/// Minimum height of the incident view, in rows.
pub(in crate::tui) const ROWS_MIN: u16 = 8;
/// Maximum height of the chart when it shares the page with the list of the incident's events.
const CHART_ROWS_MAX: u16 = 18;
/// The rows that the banner leaves free for the caption of the selected event.
const CAPTION_ROWS: u16 = 5;
/// The sections of a page have blank rows between them if this many rows are spare.
const ROWS_FOR_GAPS: u16 = 9;

/// Height of the prompt for a talk's votes, if its text wraps.
const VOTE_PROMPT_ROWS: usize = 3;

/// The data needed to draw one frame of the incident view.
pub(super) struct View<'a> {
    pub incident: &'static Incident,
    pub player: &'a IncidentPlayer,
    pub lab: &'a Lab,
    pub page: Page,
    /// The measurements of the run on screen, up to the playback position.
    pub measurements: IncidentRun,
    /// Set if the run on screen differs from the real incident.
    pub baseline: Option<Baseline>,
    pub user_faults: Vec<UserFault>,
    /// The samples of all steps, including those to come, for the chart's time axis. A run's steps
    /// are added only once that whole run is known.
    pub step_times: Vec<usize>,
    /// Whether a talk's question is open, whose answer the system's status could give away.
    pub hides_status: bool,
}

/// The real incident, for comparison with the run on screen.
pub(super) struct Baseline {
    /// Describes how the run on screen differs.
    change: String,
    /// The real incident's measurements, up to the same time.
    pub run: IncidentRun,
}

impl Baseline {
    pub(crate) fn what_if_label(&self) -> String {
        format!("WHAT IF: {}", self.change)
    }
}

/// Describes how the run on screen differs from the real incident, if it does.
fn describe_change(player: &IncidentPlayer, session: &Session) -> Option<String> {
    match player.settings() {
        settings if session.commands().is_empty() => settings,
        Some(settings) => Some(format!("your changes, {settings}")),
        None => Some("your changes".to_owned()),
    }
}

/// Returns the samples at which the steps of a run occur.
pub(super) fn step_samples(run: &IncidentRun) -> BTreeSet<usize> {
    run.timeline().into_iter().map(|event| event.sample).collect()
}

impl<'a> View<'a> {
    pub(crate) fn of(player: &'a IncidentPlayer, lab: &'a Lab) -> View<'a> {
        let incident = player.incident;
        let known_run = player.known_run(lab.session());
        let now = player.shown_sample(lab).min(known_run.current_sample());

        let mut step_times = BTreeSet::new();
        if known_run.is_over() {
            step_times.extend(step_samples(&known_run));
        }
        let mut baseline = None;
        if let Some(change) = describe_change(player, lab.session()) {
            let actual_run = incident.actual_run();
            if actual_run.is_over() {
                step_times.extend(step_samples(&actual_run));
            }
            baseline = Some(Baseline { change, run: actual_run.until(now) });
        }

        let user_faults = user_faults::list(&lab.run);
        // The story reveals steps one at a time. Otherwise, every step that has occurred is shown.
        let is_story = lab.user_controls_time() && user_faults.is_empty();
        let steps_told = if is_story { player.playhead.steps_told } else { usize::MAX };
        View {
            incident,
            player,
            lab,
            page: player.shown_page(lab),
            measurements: known_run.told_up_to(steps_told).until(now),
            baseline,
            user_faults,
            step_times: step_times.into_iter().collect(),
            hides_status: false,
        }
    }

    /// Returns whether the run on screen is a *what-if*: a run with changes, which is compared with
    /// the real incident.
    pub(crate) const fn is_what_if(&self) -> bool {
        self.baseline.is_some()
    }

    /// Returns whether there is nothing left to play.
    pub(crate) fn is_over(&self) -> bool {
        self.measurements.is_over() && !self.player.playhead.is_at_comparison()
    }

    /// Returns how much may be shown about the incident's event at index `step`. A lesson that asks
    /// about an event hides it or its labels, so as not to give the answer away.
    pub(crate) fn visibility(&self, step: usize) -> Visibility {
        let id = &self.incident.step(step).id;
        self.player.withheld_steps.get(id.as_str()).copied().unwrap_or(Visibility::Shown)
    }

    /// Lists the incident's visible events in chronological order.
    pub(crate) fn visible_events(&self) -> Vec<Occurrence> {
        let mut steps = self.measurements.timeline();
        if self.lab.user_controls_time() && self.user_faults.is_empty() {
            steps.truncate(self.player.playhead.steps_told);
        }
        steps.retain(|event| self.visibility(event.step) != Visibility::Hidden);
        steps
    }

    /// Lists the indices of the visible events, in chronological order.
    pub(crate) fn visible_steps(&self) -> Vec<usize> {
        self.visible_events().into_iter().map(|event| event.step).collect()
    }

    /// Returns the index of the incident event to highlight: the one that a lesson is asking about,
    /// or else the one that the user selected, or else the latest.
    pub(crate) fn selected(&self) -> Option<usize> {
        let steps = self.visible_steps();
        let asked_about =
            steps.iter().find(|&&step| self.visibility(step) == Visibility::Unlabelled);
        let user_choice = steps.iter().find(|&&step| Some(step) == self.player.selected);
        asked_about.or(user_choice).or(steps.last()).copied()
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

/// Returns the incident's current status headline, if it has one.
pub(in crate::tui) fn headline(player: &IncidentPlayer, lab: &Lab) -> Option<String> {
    let run = View::of(player, lab).measurements;
    let headline = run.case(&run.incident.headlines)?;
    Some(run.fill_template(&headline.says))
}

/// Draws a run in the incident view as a still picture, without key hints.
#[cfg(feature = "terminal")]
pub(crate) fn draw_still(
    incident: &'static Incident,
    session: Session,
    theme: &Theme,
    buf: &mut Buffer,
) {
    let mut lab = Lab::new(session, String::new());
    lab.run.running = false;
    let player = IncidentPlayer::telling_as(incident, &mut lab);
    let keymap = crate::tui::input::keymap::Keymap::default();
    let controls =
        Controls { keys: Vec::new(), ..crate::tui::lab::build_control_hints::of_picture(&keymap) };
    buf.set_style(buf.area, theme.style(StyleRole::Text));
    draw(&player, &lab, &controls, theme, buf.area, buf);
}

/// Draws only the incident's system diagram, at the top of the buffer.
#[cfg(feature = "terminal")]
pub(crate) fn draw_system_diagram(
    player: &IncidentPlayer,
    lab: &Lab,
    theme: &Theme,
    buf: &mut Buffer,
) {
    let trip_us = if lab.user_controls_time() { player.trip_us } else { None };
    let run = View::of(player, lab).measurements;
    Map { trip_us, ..Map::of(&run) }.draw(theme, buf.area, buf);
}

/// Draws the incident view. Returns `false` without drawing if a talk shows one
/// of its own slides instead.
pub(in crate::tui) fn draw(
    player: &IncidentPlayer,
    lab: &Lab,
    controls: &Controls<'_>,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) -> bool {
    let talk_page = controls.card.as_ref().and_then(|card| card.page.as_ref());
    // Of a talk's own pages, only a question is drawn with this view.
    if talk_page.is_some_and(|page| *page != TalkPage::Question) {
        return false;
    }
    let view =
        View { hides_status: talk_page.is_some() && !lab.run.running, ..View::of(player, lab) };

    let area = area.inner(Margin::new(1, 0));
    let (header, below_header) = split_top(area, 1);
    let text_page = text_pages::rows(&view, theme, area.width);
    let shows_text_page = !text_page.is_empty();
    let footer = footer(&view, controls, theme, area.width);
    let key_rows = u16::from(!footer.is_empty());
    let mut bottom_rows =
        if shows_text_page { Vec::new() } else { talk_caption(controls, theme, area.width) };
    if view.hides_status {
        // The prompt for the votes covers the keys and the rows above them.
        bottom_rows.extend(vec![Row::new(theme); VOTE_PROMPT_ROWS - 1]);
    }
    bottom_rows.extend(footer);
    let (body, bottom) = split_bottom(below_header, bottom_rows.len() as u16);
    draw_rows(&bottom_rows, bottom, buf);

    let mut has_banner = true;
    if shows_text_page {
        draw_text_page(&text_page, player, controls, body, &mut Canvas { buf, theme, area });
    } else if story_page::is_shown(&view, below_header) {
        let height = below_header.height.saturating_sub(key_rows);
        has_banner = story_page::draw(&view, theme, height, body, buf);
    } else {
        // Size the banner as if the bottom of the screen always took `reserved` rows. The banner
        // then keeps its size when a talk's caption or a notice changes length.
        let reserved = if lab.is_excerpt() { CARD_ROWS as u16 + 1 } else { key_rows };
        let steady_height = below_header.height.saturating_sub(reserved);
        Layout { view: &view, theme, width: body.width }.draw(steady_height, body, buf);
    }
    let headline = (!has_banner).then(|| banner::plain_headline(&view, theme));
    banner::draw_header(&view, headline, &controls.time, theme, header, buf);
    true
}

/// Draws the part of a text page to which the user has scrolled.
fn draw_text_page(
    rows: &[Row<'_>],
    player: &IncidentPlayer,
    controls: &Controls<'_>,
    area: Rect,
    canvas: &mut Canvas<'_>,
) {
    let first_row = match player.page {
        Page::WhatIfs => text_pages::menu_scroll(player, area),
        _ => player.scroll,
    };
    let scroll_commands = if player.page == Page::Explanation { &PAGES } else { &UP_DOWN };
    let scroll_keys = controls.keymap.in_lab().hint(scroll_commands);
    scroll::draw(rows, (first_row, &scroll_keys), area, canvas);
}

/// Lays out the caption of a talk's current slide, if there is one.
fn talk_caption<'a>(controls: &Controls<'_>, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let Some(card) = &controls.card else { return Vec::new() };
    let mut rows = Vec::new();
    for spans in card.rows(usize::from(width)) {
        let mut row = Row::new(theme);
        for (style, text) in spans {
            row.add(style, text);
        }
        rows.push(row);
    }
    rows
}

/// Lays out the footer: the status message, if there is one, and as many key hints as fit.
fn footer<'a>(
    view: &View<'_>,
    controls: &Controls<'_>,
    theme: &'a Theme,
    width: u16,
) -> Vec<Row<'a>> {
    let message = match &controls.message {
        Some(notice) if !notice.is_empty() => Some(notice.clone()),
        _ if view.player.pending_seek.is_some() => Some("Simulating…".to_owned()),
        _ if view.player.is_share_pending => {
            Some("Simulating up to this minute, to share it…".to_owned())
        }
        _ => closing_offer(view, controls),
    };
    let mut rows = match message {
        Some(text) => Row::new(theme).hanging(StyleRole::Accent, &text, width.into()),
        None => Vec::new(),
    };

    let keys = controls.key_row(theme, width);
    if !keys.is_empty() {
        rows.push(keys);
    }
    rows
}

/// Says what there is to do on the last page of a story that the user plays.
fn closing_offer(view: &View<'_>, controls: &Controls<'_>) -> Option<String> {
    let what_if_key = controls.keymap.key(Command::Compare);
    let has_keys = !controls.keys.is_empty() && !what_if_key.is_empty();
    if view.page != Page::Summary || !has_keys || view.incident.what_ifs.is_empty() {
        return None;
    }

    Some(if view.is_what_if() {
        format!("Press {what_if_key} for another what-if.")
    } else {
        format!("What would have helped? Press {what_if_key} for the what-ifs.")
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
    let mut row = Row::new(theme).say(StyleRole::Title, format!("{title} "));
    let room = usize::from(width).saturating_sub(row.width());
    let note = notes
        .iter()
        .map(|note| Row::new(theme).say(StyleRole::Muted, format!(" {note}")))
        .find(|note| note.width() + 2 <= room)
        .unwrap_or_else(|| Row::new(theme));
    row.add(StyleRole::Border, "─".repeat(room - note.width()));
    row.join(note);
    row
}

/// Returns an area without its first `rows` rows.
pub(super) fn skip_rows(area: Rect, rows: u16) -> Rect {
    let (_, below) = split_top(area, rows);
    below
}

/// Removes the first `rows` rows from an area, and returns them.
pub(super) fn take_rows(area: &mut Rect, rows: u16) -> Rect {
    let (top, below) = split_top(*area, rows);
    *area = below;
    top
}

/// Lays out the pages of the incident view that have the system diagram at the top.
struct Layout<'a> {
    view: &'a View<'a>,
    theme: &'a Theme,
    width: u16,
}

/// The text of such a page.
#[derive(Default)]
struct PageText<'a> {
    above_chart: Vec<Row<'a>>,
    below_chart: Vec<Row<'a>>,
}

impl<'a> PageText<'a> {
    const fn above_chart(rows: Vec<Row<'a>>) -> PageText<'a> {
        PageText { above_chart: rows, below_chart: Vec::new() }
    }
}

impl<'a> Layout<'a> {
    /// Draws the page. The banner is sized from `steady_height`, the height that is available when
    /// no temporary message is shown, so that the banner does not shrink when one appears.
    fn draw(&self, steady_height: u16, area: Rect, buf: &mut Buffer) {
        let Layout { view, theme, width } = *self;
        let diagram = SystemDiagram::of_view(view, theme, width);
        let steps = view.incident.cascade.iter().filter(|step| !step.only_in_what_ifs).count();
        let caption_rows = if view.lab.is_excerpt() { 0 } else { CAPTION_ROWS };
        // The banner may grow into the rows that the diagram, the full cascade and the caption
        // leave free, less a margin of two.
        let spare =
            steady_height.saturating_sub(diagram.height() + steps as u16 + 2 + caption_rows);
        let gap = u16::from(spare >= ROWS_FOR_GAPS);

        let mut free = area;
        let banner = Banner::new(view, theme, width, spare);
        banner.draw(take_rows(&mut free, banner.height()), buf);

        // Leave out the system diagram unless at least three rows remain below it, because the list
        // of the incident's events matters more.
        let diagram_rows = if free.height >= diagram.height() + 3 { diagram.height() } else { 0 };
        free = skip_rows(free, gap);
        diagram.draw(take_rows(&mut free, diagram_rows), buf);

        let text = self.text(RowBudget { theme, left: free.height.into(), gap: gap.into() });
        free = draw_rows(&text.above_chart, free, buf);

        free = skip_rows(free, gap);
        let room = free.height.saturating_sub(text.below_chart.len() as u16);
        let (chart_area, _) = split_top(free, self.chart_height(room));
        let chart_rows = chart::draw(&view.curves(), theme, chart_area, buf);
        draw_rows(&text.below_chart, skip_rows(free, chart_rows), buf);
    }

    fn chart_height(&self, room: u16) -> u16 {
        if self.view.hides_status {
            0
        } else if self.view.player.page == Page::Chart {
            room
        } else {
            room.min(CHART_ROWS_MAX)
        }
    }

    /// Returns the text rows to draw above and below the chart. Sections are added in order of
    /// importance while they fit in the budget.
    fn text(&self, mut budget: RowBudget<'a>) -> PageText<'a> {
        let Layout { view, theme, width } = *self;
        if view.player.page == Page::Chart {
            return PageText::default();
        }
        if view.hides_status {
            return PageText::above_chart(budget.take(self.cascade(budget.room())));
        }
        if view.page == Page::Summary {
            let result = budget.take(text_pages::what_if_result(view, theme, width));
            let figures = budget.take(text_pages::metrics_table(view, theme, width));
            return PageText::above_chart([result, figures].concat());
        }

        let is_about_what_if =
            view.is_what_if() && view.player.selected.is_none() && view.user_faults.is_empty();
        if is_about_what_if { self.what_if_text(budget) } else { self.cascade_text(budget) }
    }

    /// Lays out a what-if's result and figures above the chart, and its cascade below.
    fn what_if_text(&self, mut budget: RowBudget<'a>) -> PageText<'a> {
        let Layout { view, theme, width } = *self;
        // Set aside the cascade's heading first, so that it can always say how many steps are
        // hidden. Its rows return to the budget below, when the cascade is laid out.
        let heading_rows = budget.take(self.cascade(1)).len();
        let result = budget.take(text_pages::what_if_result(view, theme, width));
        budget.reserve(chart::min_height(&view.curves()).into());
        let figures = budget.take(text_pages::metrics_table(view, theme, width));

        budget.left += heading_rows;
        let cascade = budget.take(self.cascade(budget.room()));
        PageText { above_chart: [result, figures].concat(), below_chart: cascade }
    }

    /// Lays out the cascade and the caption of its selected step. The chart gets what is left.
    fn cascade_text(&self, mut budget: RowBudget<'a>) -> PageText<'a> {
        let Layout { view, theme, width } = *self;
        let has_caption = view.lab.user_controls_time() && budget.room() > usize::from(ROWS_MIN);
        let caption =
            if has_caption { failure_cascade::caption(view, theme, width) } else { Vec::new() };

        // Reserve rows for the caption, except at the end of the run with nothing selected. The
        // complete cascade then matters more than the caption of its last step.
        let shows_final_cascade = view.measurements.is_over() && view.player.selected.is_none();
        let reserved =
            if shows_final_cascade || caption.is_empty() { 0 } else { caption.len() + budget.gap };
        let cascade = budget.take(self.cascade(budget.room().saturating_sub(reserved)));
        let caption = budget.take(caption);
        PageText::above_chart([cascade, caption].concat())
    }

    fn cascade(&self, room: usize) -> Vec<Row<'a>> {
        failure_cascade::rows(self.view, self.theme, self.width, room)
    }
}

/// Hands out the rows of a page to its sections, each with a gap above it.
struct RowBudget<'a> {
    theme: &'a Theme,
    left: usize,
    gap: usize,
}

impl<'a> RowBudget<'a> {
    /// Returns the height of the tallest section that still fits.
    const fn room(&self) -> usize {
        self.left.saturating_sub(self.gap)
    }

    /// Sets rows aside for a section and its gap, if the section fits.
    const fn reserve(&mut self, rows: usize) {
        if rows <= self.room() {
            self.left -= rows + self.gap;
        }
    }

    /// Returns the section with its gap, or nothing if it does not fit.
    fn take(&mut self, rows: Vec<Row<'a>>) -> Vec<Row<'a>> {
        if rows.is_empty() || rows.len() > self.room() {
            return Vec::new();
        }
        self.reserve(rows.len());
        [vec![Row::new(self.theme); self.gap], rows].concat()
    }
}

pub(in crate::tui) struct StoryProgress {
    pub has_told_a_step: bool,
    pub is_over: bool,
}

pub(in crate::tui) fn progress(player: &IncidentPlayer, lab: &Lab) -> StoryProgress {
    let view = View::of(player, lab);
    StoryProgress { has_told_a_step: view.selected().is_some(), is_over: view.is_over() }
}
