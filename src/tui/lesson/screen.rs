//! The lesson screen: the text above the diagram, or beside it on a wide terminal.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};

use super::{PageBuilder, body, draw_header};
use crate::lessons::format::diagrams_and_metrics::Picture;
use crate::tui::input::action::Action;
use crate::tui::input::command::{Command, LEFT_RIGHT};
use crate::tui::lab::lesson_controller::LessonController;
use crate::tui::lab::lesson_controller::command_for;
use crate::tui::lab::{Lab, choose_overview};
use crate::tui::overview::footer::failure_class_keys;
use crate::tui::screen_context::{Context, with_run_view};
use crate::tui::views::view_inputs::Hit;
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::styled_row::{Row, rows};
use crate::tui::widgets::theme::StyleRole;
use crate::tui::{boards, incident};

/// Widths for drawing the lesson text beside its diagram, in columns: (minimum screen width, width
/// of the text).
const SIDE_BY_SIDE_WIDTHS: (u16, u16) = (150, 62);
/// Maximum width of a line of text. Longer lines are hard to read.
const TEXT_MAX: u16 = 100;
/// Minimum height of the lesson text on a tall screen, as (screen rows required, text rows). It
/// keeps the diagram below the text from jumping up and down between lesson steps.
const TEXT_ROWS_MIN: (u16, u16) = (30, 9);
/// Preferred minimum height of the lesson's diagram, in rows. If the diagram would be shorter, the
/// blank lines between the text's paragraphs are dropped.
const FIGURE_ROWS_PREFERRED: u16 = 11;

/// How well a lesson step's text and diagram fitted on the screen.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::tui) struct Fit {
    /// Number of rows of lesson text that can only be reached by scrolling.
    pub hidden_rows: usize,
    /// The area of the lesson's diagram, which is empty if there was no room for it.
    pub figure: Rect,
}

/// Draws a lesson's current step over the whole screen.
pub(in crate::tui) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    lesson: &LessonController,
    screen: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) -> Fit {
    let (theme, area) = (context.theme, screen.inner(Margin::new(1, 0)));
    let (top, rest) = split_top(area, 1);
    let has_subtitle = draw_header(&lesson.page, lesson.subtitle(), theme, top, buf);
    let rest = draw_keys(context, lab, lesson, rest, buf);
    let is_beside = screen.width >= SIDE_BY_SIDE_WIDTHS.0;
    let width = if is_beside { SIDE_BY_SIDE_WIDTHS.1 } else { area.width.min(TEXT_MAX) };
    let beside =
        Rect { x: rest.x + width + 3, width: rest.width.saturating_sub(width + 3), ..rest };
    let least =
        min_figure_height(context, lab, lesson, if is_beside { beside.width } else { rest.width });
    let subtitle = lesson.subtitle().filter(|_| !has_subtitle && lesson.page.beat == 1);
    let text = |is_spaced| body(&lesson.page, subtitle, is_spaced, theme, width.into());
    let leaves = |text: &[Row<'_>], rows: u16| text.len() + usize::from(rows) <= rest.height.into();
    let below = if is_beside || least == 0 { 0 } else { least.max(FIGURE_ROWS_PREFERRED) };
    let text = Some(text(true)).filter(|text| leaves(text, below)).unwrap_or_else(|| text(false));
    let (page, figure) = if is_beside {
        (Rect { width, ..rest }, split_top(beside, 1).1)
    } else if least > 0 && leaves(&text, least) {
        let steady = if screen.height >= TEXT_ROWS_MIN.0 { TEXT_ROWS_MIN.1 } else { 0 };
        let gap = u16::from(leaves(&text, below + 1));
        split_top(rest, (text.len() as u16 + gap).max(steady).min(rest.height - least))
    } else {
        (rest, Rect::default())
    };
    let figure = if least > 0 && figure.height >= least { figure } else { Rect::default() };
    let hidden_rows = draw_page(context, &text, lesson.scroll, page, buf);
    let notice = context.toast.map(|toast| wrapped(&theme.tell(toast), area.width.into()));
    if !figure.is_empty() {
        // Shrink the figure if it can be, so that a notice does not cover its last rows.
        let covered = notice.as_ref().map_or(0, |lines| lines.len() as u16);
        let height = figure.height.saturating_sub(covered).max(least);
        draw_figure(context, lab, lesson, Rect { height, ..figure }, buf, hits);
    }
    if let Some(lines) = notice {
        // The notice goes above the keys, which say how to go on.
        let at = split_top(rest, rest.height.saturating_sub(lines.len() as u16)).1;
        clear_area(context.theme, at, buf);
        let lines = lines.into_iter().map(|line| Row::new(theme).say(StyleRole::Accent, line));
        lines.zip(rows(at)).for_each(|(row, at)| row.draw(at, buf));
    }
    Fit { hidden_rows, figure }
}

/// Draws the lesson page's text, scrolled if it is too long. Returns how many rows do not fit.
fn draw_page(
    context: &Context<'_>,
    text: &[Row<'_>],
    scroll: usize,
    area: Rect,
    buf: &mut Buffer,
) -> usize {
    let fits = text.len() <= usize::from(area.height);
    let (area, last) = split_top(area, area.height.saturating_sub(u16::from(!fits)));
    let hidden = text.len().saturating_sub(area.height.into());
    let first = scroll.min(hidden);
    text[first..].iter().zip(rows(area)).for_each(|(row, at)| row.draw(at, buf));
    if !fits {
        let more = crate::tui::widgets::paragraphs::scroll_hint(first, hidden - first);
        Row::new(context.theme)
            .say(StyleRole::Accent, format!("{more}  (PgUp, PgDn)"))
            .draw(last, buf);
    }
    hidden
}

/// Returns the minimum height of the current lesson step's diagram, or 0 if it has none.
fn min_figure_height(
    context: &Context<'_>,
    lab: &Lab,
    lesson: &LessonController,
    width: u16,
) -> u16 {
    match lesson.picture() {
        Picture::Off => 0,
        Picture::Taxonomy => boards::taxonomy::overview_height(width),
        Picture::Hierarchy => boards::lesson_figures::HIERARCHY_HEIGHT,
        Picture::Tolerance => boards::lesson_figures::TOLERANCE_HEIGHT,
        _ if incident::is_shown(lab) || lab.details => incident::ROWS_MIN,
        _ => with_run_view(context, lab, |moment, options| {
            choose_overview::with_figure(lab, lesson, moment, |figure| {
                figure.min_height(options, width)
            })
        }),
    }
}

fn draw_figure(
    context: &Context<'_>,
    lab: &Lab,
    lesson: &LessonController,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    match lesson.picture() {
        Picture::Taxonomy => return boards::taxonomy::draw_overview(context.theme, area, buf),
        Picture::Hierarchy => {
            return boards::lesson_figures::draw_hierarchy(context.theme, area, buf);
        }
        Picture::Tolerance => {
            let hidden = lesson.tutor().cells_to_predict();
            return boards::lesson_figures::draw_tolerance(context.theme, &hidden, area, buf);
        }
        _ => {}
    }
    if incident::is_shown(lab) {
        // The incident view adds its own margin, so widen the area by a column on each side. Clear
        // its key hints, because the lesson page lists the keys.
        let area = Rect { x: area.x - 1, width: area.width + 2, ..area };
        let controls = crate::tui::overview::Controls {
            keys: Vec::new(),
            said: None,
            ..crate::tui::screen_context::key_hints::run_controls(context, lab)
        };
        incident::draw(lab, &controls, context.theme, area, buf);
        return;
    }
    with_run_view(context, lab, |moment, options| {
        if lab.details {
            crate::tui::overview::details::draw(&moment, options, area, buf, hits);
        } else {
            choose_overview::with_figure(lab, lesson, moment, |figure| {
                figure.draw(options, area, buf, hits);
            });
        }
    });
}

/// Draws the key hints at the bottom, with the bar of failure classes above them if the learner may
/// inject faults. Returns the rest of the area.
fn draw_keys(
    context: &Context<'_>,
    lab: &Lab,
    lesson: &LessonController,
    area: Rect,
    buf: &mut Buffer,
) -> Rect {
    let mut sheet = PageBuilder::new(context.theme, area.width.into());
    let (needed, optional) = step_key_hints(context, lab, lesson);
    sheet.key_hints(&needed, &optional);
    let is_task = lesson.locked().is_none();
    let bar = if is_task { failure_class_keys::height(context.keymap, area.width) } else { 0 };
    let (rest, bottom) = split_top(area, area.height.saturating_sub(bar + sheet.rows.len() as u16));
    let (bar, bottom) = split_top(bottom, bar);
    failure_class_keys::draw(context.keymap, &lab.faults, context.theme, bar, buf);
    sheet.rows.iter().zip(rows(bottom)).for_each(|(row, at)| row.draw(at, buf));
    rest
}

/// Key names with their labels.
type Keys = Vec<(String, String)>;

/// Returns the key hints for the current lesson step: those that are always shown, and those that
/// are shown only if there is room.
pub(in crate::tui) fn step_key_hints(
    context: &Context<'_>,
    lab: &Lab,
    lesson: &LessonController,
) -> (Keys, Keys) {
    let named = |(action, does): (Action, &str)| {
        let key = Some(context.keymap.key(action)).filter(|key| !key.is_empty());
        Some((key.filter(|_| action.unavailable_reason(context).is_none())?, does.to_owned()))
    };
    let mut needed = Keys::new();
    if lesson.locked().is_none() {
        let target = lab.aimed().map_or_else(String::new, |node| format!(" ({node})"));
        needed.push((context.hints().hint(&LEFT_RIGHT), format!("select a node{target}")));
        needed.extend(
            [(Action::Heal, "heal"), (Action::Switches, "mechanisms")]
                .map(named)
                .into_iter()
                .flatten(),
        );
    }
    if lab.other.is_some() || lab.watcher.is_some() {
        needed.extend(named((Action::Back, "close")));
    }
    let offers = lesson.page.offers.iter().map(|offer| match command_for(&offer.input) {
        Some(command) => (context.hints().name(command), offer.does),
        None => (offer.key.clone(), offer.does),
    });
    let others = [(Command::Practise, "practise"), (Command::Glossary, "glossary")].into_iter();
    let others = others.filter(|(command, _)| lesson.offers(*command));
    let keys = offers.chain(others.map(|(command, does)| (context.hints().name(command), does)));
    needed
        .extend(keys.filter(|(key, _)| !key.is_empty()).map(|(key, does)| (key, does.to_owned())));
    let tools: &[(Action, &str)] = match lesson.picture() {
        picture if !picture.shows_run() => &[(Action::Taxonomy, "taxonomy")],
        _ if incident::is_shown(lab) => &[(Action::Why, "why")],
        _ => &[(Action::Why, "why"), (Action::Observe, "observe"), (Action::Compare, "compare")],
    };
    let optional = tools.iter().copied().chain([(Action::Help, "help"), (Action::Back, "home")]);
    let is_new = |(key, _): &(String, String)| needed.iter().all(|(known, _)| known != key);
    let optional = optional.filter_map(named).filter(is_new).collect();
    (needed, optional)
}
