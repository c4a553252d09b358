//! The overview of a run, which is the lab's initial screen.
//!
//! From top to bottom: a header, the `headline`, the `cluster` or the `service_graph`, the
//! `lane_chart`, and a `footer` with a suggestion, the class bar and the keys. All of them draw one
//! assessment of the run, which `RunSummary` holds.
//!
//! Like every view, it handles no input and never changes the run.

mod client_status;
pub mod cluster;
pub(crate) mod contrast;
pub(crate) mod details;

pub(crate) mod focus;
pub mod footer;
pub mod headline;
pub(crate) mod illustration;
pub(crate) mod lane_chart;
mod latency_chart;
pub(crate) mod lesson_figure;
pub mod observer_view;
pub(crate) mod rate_chart;
pub(crate) mod service_graph;
mod service_levels;
pub mod side_by_side;
pub mod summary;
pub mod talk_slides;
pub(crate) mod task;
#[cfg(test)]
mod tests;

use footer::next_step_hint::Next;
use headline::Headline;
use headline::layout::Aside;
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use summary::RunSummary;
use talk_slides::caption::Card;
use unicode_width::UnicodeWidthStr;

use super::input::action::Action;
use super::input::keymap::Keymap;
use super::views::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use super::views::{sequence_diagram, timeline};
use super::widgets::big_text::Size;
use super::widgets::canvas::Canvas;
use super::widgets::event_glyphs::instant;
use super::widgets::theme::StyleRole;
#[doc(hidden)]
pub use crate::compat::modules::tui_overview::*;
use crate::faults::Target;
use crate::incidents::builtin_summaries::Incident;
use crate::lab::{Fault, FaultStatus};
use crate::sim::{Address, EventId};
use crate::tui::overview::footer::failure_class_keys;
use crate::tui::views::cluster_title;
use crate::tui::widgets::key_row::KeySpot;
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::Theme;
use crate::tui::widgets::{cells, key_row};

/// Minimum size of the overview, as (columns, rows). Smaller terminals show the multi-pane layout
/// instead.
pub const LEAST: (u16, u16) = (78, 22);
/// Minimum screen size, as (columns, rows), for drawing the headline in block letters.
const LETTERS_MIN_SIZE: (u16, u16) = (100, 28);
/// The same for `Size::Tall` letters. On a lower screen, the cluster needs their extra row.
const TALL_MIN_SIZE: (u16, u16) = (100, 40);
/// Minimum screen size, as (columns, rows), for drawing the headline in the largest block letters.
/// A long headline still uses smaller letters, to leave room for its explanation.
const HUGE_MIN_SIZE: (u16, u16) = (150, 50);
/// Minimum number of free rows needed to show the footer bar that lists the failure classes. A
/// lesson's text may leave fewer, in which case the bar is omitted.
const CLASS_BAR_MIN_ROWS: u16 = 14;
/// Minimum screen height at which blank rows are inserted between the sections of the overview.
const SPACED_MIN_HEIGHT: u16 = 32;

/// The diagram that the overview shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Picture {
    /// The current state of the cluster.
    #[default]
    Cluster,
    /// The sequence diagram, with time running downwards. If the user has expanded a group of
    /// collapsed rows, holds the id of an event in that group.
    SpaceTime(Option<EventId>),
    /// The table of success rates, latencies and SLOs for a service graph.
    ServiceLevels,
}

/// The user interface state that the overview shows in addition to the run.
#[derive(Clone, Debug)]
pub struct Controls<'a> {
    /// The key bindings, used to show the right key in each on-screen hint.
    pub keymap: &'a Keymap,
    /// The target of the next fault that the user injects.
    pub aim: Target,
    /// The diagram to draw in the main area of the overview.
    pub picture: Picture,
    /// A status message for the user, shown in the footer in place of the suggested next action.
    pub said: Option<String>,
    /// Key hints for the footer, as (key, label), for the actions that are currently available.
    pub keys: Vec<(String, String)>,
    /// Playback status: `paused`, or the speed and the reason for it.
    pub time: String,
    /// The current slide's caption during a talk. If set, the footer omits the suggested next
    /// action.
    pub card: Option<Card>,
}

impl Controls<'_> {
    /// Lays out the key hints that fit into one row.
    pub(crate) fn key_row<'t>(&self, theme: &'t Theme, width: u16) -> Row<'t> {
        key_row::wrap(Row::new(theme), &self.keys, width.into()).swap_remove(0)
    }

    /// Returns the buttons of a screen that has the key hints in its last row.
    pub(crate) fn buttons(&self, theme: &Theme, screen: Rect) -> Vec<KeySpot> {
        let at = split_bottom(screen, 1).1.inner(Margin::new(1, 0));
        self.key_row(theme, at.width).buttons(at).collect()
    }

    /// Returns the node to highlight as the target of the next fault. Returns `None` during a talk,
    /// or if the target is not a specific node.
    fn target_node(&self) -> Option<Address> {
        match &self.aim {
            Target::Node(node) if self.card.is_none() => Some(*node),
            _ => None,
        }
    }
}

/// Returns whether an area is large enough for the overview.
pub const fn fits(area: Rect) -> bool {
    area.width >= LEAST.0 && area.height >= LEAST.1
}

/// Draws the overview over the whole area.
pub fn draw(
    run: &RunView<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    draw_summary(&RunSummary::read(run), options, controls, area, buf, hits);
}

/// Draws the overview of a run that is already summarised. Returns the keys that can be clicked.
pub(crate) fn draw_summary(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Vec<KeySpot> {
    let (run, area) = (summary.moment, area.intersection(buf.area));
    cells::paint(buf, area, options.ink(StyleRole::Text));
    let size = headline_size(area);
    let mut rows = draw_heading(&Heading::of(summary), summary, options, controls, area, buf);
    let area = area.inner(Margin::new(1, 0));
    let (gap, is_slide) = (u16::from(area.height >= SPACED_MIN_HEIGHT), controls.card.is_some());
    let buttons = draw_footer(summary, options, controls, &mut rows, buf);
    // A status message of two rows takes one from the lanes, so that the picture stays in place.
    let borrowed = u16::from(is_long(controls, options, area.width));
    let levels =
        summary.assessment.levels.as_ref().filter(|_| controls.picture == Picture::ServiceLevels);
    // The service levels have a time axis of their own.
    if !options.asks && levels.is_none() {
        let is_tight = is_slide
            || controls.picture != Picture::Cluster
            || summary.flow.is_some() && size != Size::Huge;
        let height = if is_tight { lane_chart::HEIGHT_MIN + gap } else { lane_chart::height(area) };
        let at = rows.bottom((height - borrowed).max(lane_chart::HEIGHT_MIN));
        lane_chart::draw(summary, run.session, options, at, buf, hits);
    }
    if let Picture::SpaceTime(opened) = controls.picture {
        hits.push(Hit { area: rows.remaining, pane: Pane::Grid, target: Selection::Nothing });
        sequence_diagram::draw(run, options, opened, rows.remaining, buf, hits);
    } else if let Some(levels) = levels {
        service_levels::draw(levels, run.session.scenario().until, options, rows.remaining, buf);
    } else if summary.flow.is_some() {
        draw_services_body(summary, options, controls, rows.remaining, buf, hits);
    } else {
        draw_topology(summary, options, controls.target_node(), rows.remaining, buf, hits);
    }
    options.theme.finish(buf.area, buf);
    buttons
}

/// The texts above the picture.
struct Heading {
    title: String,
    headline: Headline,
    aside: Aside,
}

impl Heading {
    fn of(summary: &RunSummary<'_>) -> Heading {
        let aside = Aside {
            topic: headline::topic::told(summary).unwrap_or_default(),
            earlier: headline::walkthrough::earlier(summary),
        };
        Heading { title: cluster_title(summary.moment), headline: Headline::shown(summary), aside }
    }
}

/// Draws the header, the headline and a slide's caption. Returns the rows beneath them.
fn draw_heading(
    Heading { title, headline, aside }: &Heading,
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    screen: Rect,
    buf: &mut Buffer,
) -> RowAllocator {
    let size = headline_size(screen);
    let has_letters = screen.width >= LETTERS_MIN_SIZE.0 && screen.height >= LETTERS_MIN_SIZE.1;
    // Leave a one-column margin on each side, so that text does not touch the screen edge.
    let area = Rect { x: screen.x + 1, width: screen.width.saturating_sub(2), ..screen };
    let mut rows = RowAllocator { remaining: area };
    draw_titled_header(title, summary, options, controls, rows.top(1), buf);
    match () {
        // The headline could give away the answer to a lesson's question.
        () if options.asks => {}
        () if !has_letters && controls.card.is_none() => {
            draw_plain_headline(headline, aside, options, rows.top(2), buf);
        }
        () => draw_headline(headline, aside, size, options, rows.top(size.rows()), buf),
    }
    if let Some(card) = &controls.card {
        talk_slides::caption::draw(card, options, &mut rows, buf);
    }
    rows.top(u16::from(has_letters));
    rows
}

/// Returns whether the status message needs two rows.
fn is_long(controls: &Controls<'_>, options: &ViewOptions<'_>, width: u16) -> bool {
    controls.said.as_ref().is_some_and(|said| options.theme.tell(said).width() > width.into())
}

/// Draws the footer: the keys, and above them a status message, the selected event or a suggestion.
fn draw_footer(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) -> Vec<KeySpot> {
    let mut buttons = draw_keys(summary.moment.faults, options, controls, rows, buf);
    if let Some(said) = &controls.said {
        let area = rows.bottom(1 + u16::from(is_long(controls, options, rows.remaining.width)));
        draw_notice(Some(said), options, &mut RowAllocator { remaining: area }, buf);
    } else if controls.card.is_none()
        && options.event.is_some()
        && controls.picture == Picture::Cluster
    {
        timeline::draw_sentence(summary.moment, options, rows.bottom(1), buf);
    } else if controls.card.is_none() {
        let Next { key, asks, .. } =
            footer::next_step_hint::with_tour(summary, &controls.aim, controls.keymap);
        let at = rows.bottom(1);
        let mut canvas = Canvas { buf, theme: options.theme, area: at };
        let x = if key.is_empty() {
            at.x
        } else {
            canvas.put(at.x, at.y, &format!(" {key} "), StyleRole::Selection) + 1
        };
        let area = Rect { width: canvas.put(x, at.y, &asks, StyleRole::Title) - at.x, ..at };
        buttons.extend(key.split_whitespace().map(|key| KeySpot { area, key: key.to_owned() }));
    }
    buttons
}

/// Draws the class bar and the key hints. If the bar wraps, the main hints share its second row.
fn draw_keys(
    faults: &[(Fault, FaultStatus)],
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) -> Vec<KeySpot> {
    let (keymap, area) = (controls.keymap, rows.remaining);
    let named = |actions: &[Action]| -> Vec<(String, String)> {
        let wanted: Vec<String> = actions.iter().map(|action| keymap.key(*action)).collect();
        controls.keys.iter().filter(|(key, _)| wanted.contains(key)).cloned().collect()
    };
    let mut keys = named(&[Action::Heal, Action::Run, Action::Why]);
    // Until there is a fault to heal or explain, the way out has their place.
    keys.extend(if faults.is_empty() { named(&[Action::Back]) } else { Vec::new() });
    keys.extend(named(&[Action::Help]));
    // Only the hint about the target may precede them. Any other is a way out of this screen.
    let is_plain = controls.keys.iter().take(2).any(|hint| keys.contains(hint));
    let bar = failure_class_keys::rows(keymap, faults, options.theme, area.width);
    let used = bar[1..].last().map(|row| row.width() as u16);
    let mut buttons = if let Some(used) = used.filter(|_| is_plain && controls.card.is_none()) {
        let x = area.x + used + 4;
        let at = Rect::new(x, area.bottom().saturating_sub(1), area.right().saturating_sub(x), 1);
        draw_key_hints(&Controls { keys, ..controls.clone() }, options, at, buf)
    } else {
        draw_key_hints(controls, options, rows.bottom(1), buf)
    };
    buttons.extend(draw_class_bar(faults, options, controls, rows, buf));
    buttons
}

/// Draws the bar of failure classes and their keys, unless a talk or a lesson question is handling
/// key presses.
fn draw_class_bar(
    faults: &[(Fault, FaultStatus)],
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) -> Vec<KeySpot> {
    let has_room = rows.remaining.height >= CLASS_BAR_MIN_ROWS;
    if controls.card.is_some() || controls.keys.is_empty() || !has_room {
        return Vec::new();
    }
    let bar =
        failure_class_keys::rows(controls.keymap, faults, options.theme, rows.remaining.width);
    key_row::draw(&bar, rows.bottom(bar.len() as u16), buf)
}

/// Draws the main area for a service graph: the graph, and one row of service levels.
fn draw_services_body(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut rows = RowAllocator { remaining: area };
    match summary.assessment.levels.as_ref().filter(|_| !options.asks) {
        Some(levels) => {
            let key = controls.card.is_none().then(|| controls.keymap.key(Action::ServiceLevels));
            service_levels::draw_summary(
                levels,
                &key.unwrap_or_default(),
                options,
                rows.bottom(1),
                buf,
            );
        }
        None => client_status::draw_row(summary, options, rows.bottom(1), buf, hits),
    }
    draw_topology(summary, options, controls.target_node(), rows.remaining, buf, hits);
}

/// Returns the largest block letter size for the headline that a screen of this size allows.
fn headline_size(area: Rect) -> Size {
    let has = |least: (u16, u16)| area.width >= least.0 && area.height >= least.1;
    match (has(HUGE_MIN_SIZE), has(TALL_MIN_SIZE)) {
        (true, _) => Size::Huge,
        (false, true) => Size::Tall,
        (false, false) => Size::Small,
    }
}

/// Returns whether the scenario is a service graph rather than a protocol.
fn is_service_graph(run: &RunView<'_>) -> bool {
    run.session.scenario().services().is_some()
}

/// Draws the service graph or the cluster.
fn draw_topology(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    target: Option<Address>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    hits.push(Hit { area, pane: Pane::Grid, target: Selection::Nothing });
    if let Some(flow) = &summary.flow {
        return service_graph::draw(summary, flow, options, target, area, buf, hits);
    }
    cluster::draw(summary, options, target, area, buf, hits);
}

/// Allocates rows from the top and bottom of an area.
pub(crate) struct RowAllocator {
    remaining: Rect,
}

impl RowAllocator {
    fn top(&mut self, height: u16) -> Rect {
        let (taken, rest) = split_top(self.remaining, height);
        self.remaining = rest;
        taken
    }

    fn bottom(&mut self, height: u16) -> Rect {
        let height = height.min(self.remaining.height);
        self.remaining.height -= height;
        Rect { y: self.remaining.bottom(), height, ..self.remaining }
    }
}

/// Returns alternative subtitles for the header, longest first. They describe the sequence diagram
/// if it is shown, and otherwise the cluster's quorum.
fn subtitle(summary: &RunSummary<'_>, picture: Picture) -> Vec<String> {
    if let Picture::SpaceTime(_) = picture {
        return ["sequence diagram: time runs downwards", "sequence diagram"]
            .map(String::from)
            .into();
    }
    let voting = summary.assessment.cluster.voting.iter().filter(|voting| voting.spare() > 0);
    voting.map(|voting| format!("quorum {}", voting.needed)).collect()
}

fn draw_header(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    draw_titled_header(&cluster_title(summary.moment), summary, options, controls, area, buf);
}

fn draw_titled_header(
    title: &str,
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let run = summary.moment;
    let session = run.session;
    let from = canvas.put(area.x, area.y, title, StyleRole::Title);
    let now = session.clock();
    let incident = Incident::of(session.scenario());
    let day = incident.map(|incident| incident.date(now)).unwrap_or_default();
    let time = incident.map_or_else(
        || format!("t = {}", instant(now)),
        |incident| format!("{} UTC", incident.clock(now)),
    );
    let is_implied = session.seed() == 1 && area.width < LETTERS_MIN_SIZE.0;
    let seed = if is_implied { String::new() } else { format!("seed {}", session.seed()) };
    let branch = if session.branch() == "main" { "" } else { session.branch() };
    let past = if session.in_past() { " PAST " } else { "" };
    let pieces = [
        (StyleRole::Accent, controls.time.as_str()),
        (StyleRole::Past, past),
        (StyleRole::Muted, branch),
        (StyleRole::Muted, &day),
        (StyleRole::Text, &time),
        (StyleRole::Muted, &seed),
    ];
    let pieces: Vec<(StyleRole, &str)> =
        pieces.into_iter().filter(|(_, text)| !text.is_empty()).collect();
    // Show the subtitle only if the clock and playback status leave room for it.
    let wide: usize = pieces.iter().map(|(_, text)| text.width() + 3).sum();
    let room = usize::from(area.right().saturating_sub(from + 3));
    let subtitle = subtitle(summary, controls.picture);
    let subtitle = subtitle.iter().find(|form| form.width() + wide <= room);
    let from = subtitle.map_or(from, |form| canvas.put(from + 3, area.y, form, StyleRole::Muted));
    let mut end = area.right();
    // Draw the header's status fields from right to left until space runs out.
    for (style, text) in pieces.into_iter().rev() {
        let begin = end.saturating_sub(text.width() as u16);
        if begin < from + 2 {
            break;
        }
        canvas.put(begin, area.y, text, style);
        end = begin.saturating_sub(3);
    }
}

/// Draws the headline as ordinary text with one sentence, which leaves a small screen to the picture.
fn draw_plain_headline(
    verdict: &Headline,
    aside: &Aside,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let x = canvas.put(area.x, area.y, &verdict.word, verdict.ink) + 2;
    let mut says = verdict.says.clone();
    if aside.earlier.is_none() {
        says[1].clear();
    }
    let lines =
        aside.wrap(&says, options.theme, area.right().saturating_sub(x).into(), area.height.into());
    for (y, (style, line)) in (area.y..).zip(lines) {
        canvas.put(
            x,
            y,
            &line,
            if style == StyleRole::Title && aside.earlier.is_none() {
                StyleRole::Text
            } else {
                style
            },
        );
    }
}

/// Draws the headline in block letters, with its explanation beside it.
fn draw_headline(
    verdict: &Headline,
    aside: &Aside,
    size: Size,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    // If the headline is too wide in `Size::Huge` letters, draw it in `Size::Tall` letters, centred
    // vertically.
    let is_long =
        |size| super::widgets::big_text::width(&verdict.word, size) > area.width * 13 / 20;
    let (size, area) = match size {
        Size::Huge if is_long(size) => {
            (Size::Tall, Rect { y: area.y + 2, height: area.height - 2, ..area })
        }
        size => (size, area),
    };
    // The explanation starts at a fixed fraction of the width, unless the headline is wider.
    let indent = area.width * if size == Size::Small { 8 } else { 11 } / 20;
    let used = indent.max(super::widgets::big_text::width(&verdict.word, size) + 2);
    if aside.is_cramped(&verdict.says, area.width.saturating_sub(used).into(), area.height.into()) {
        return draw_plain_headline(verdict, aside, options, area, buf);
    }
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let mut x = area.x;
    if options.theme.ascii {
        // An ASCII theme cannot draw block letters, so draw the headline as spaced capitals in a
        // frame.
        let word: Vec<String> = verdict.word.chars().map(String::from).collect();
        let word = format!("| {} |", word.join(" "));
        let rule = "=".repeat(word.width());
        for (row, text) in (0..).zip([&rule, &word, &rule]) {
            x = x.max(canvas.put(area.x, area.y + row, text, verdict.ink));
        }
    } else {
        for (row, text) in (0..).zip(super::widgets::big_text::big(&verdict.word, size)) {
            x = x.max(canvas.put(area.x, area.y + row, &text, verdict.ink));
        }
    }
    let x = (x + 2).max(area.x + indent);
    let room = usize::from(area.right().saturating_sub(x));
    let lines = aside.wrap(&verdict.says, options.theme, room, usize::from(area.height));
    // Beside a `Size::Huge` headline, centre the explanation vertically. Smaller letters begin half
    // a row down, so start the explanation in the second row if there is room.
    let free = area.height.saturating_sub(lines.len() as u16);
    let top = if size == Size::Huge { free.div_ceil(2) } else { free.min(1) };
    for (row, (style, line)) in (top..area.height).zip(lines) {
        canvas.put(x, area.y + row, &line, style);
    }
}

/// Draws a status message, if there is one, in the last two rows.
fn draw_notice(
    text: Option<&str>,
    options: &ViewOptions<'_>,
    rows: &mut RowAllocator,
    buf: &mut Buffer,
) {
    let Some(text) = text else { return };
    let mut canvas = Canvas { buf, theme: options.theme, area: rows.bottom(2) };
    text.lines().fold(canvas.area, |rest, line| canvas.paragraph(rest, StyleRole::Accent, line));
}

/// Draws a row of key hints, omitting those that do not fit.
fn draw_key_hints(
    controls: &Controls<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) -> Vec<KeySpot> {
    key_row::draw(&[controls.key_row(options.theme, area.width)], area, buf)
}
