//! One step of an exercise, a review or the exam: its introduction, the picture, and directly beneath
//! that the question, the choices and the reply.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::blocks::{Sheet, Style};
use super::task;
use crate::lessons::Input;
use crate::lessons::format::diagrams_and_metrics::Picture;
use crate::lessons::page_content::{Block, OptionState};
use crate::tui::input::action::Action;
use crate::tui::input::command::{Command, LEFT_RIGHT, PAGES};
use crate::tui::lab::lesson_controller::{LessonController, command_for};
use crate::tui::lab::{Lab, choose_overview};
use crate::tui::overview::footer::failure_class_keys;
use crate::tui::page::{self, ending};
use crate::tui::screen_context::footer::Footer;
use crate::tui::screen_context::{Context, with_run_view};
use crate::tui::views::view_inputs::{Drawn, Hit};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::drawing::clear_area;
use crate::tui::widgets::key_row::KeyHint;
use crate::tui::widgets::paragraphs::{split_bottom, split_top};
use crate::tui::widgets::scroll;
use crate::tui::widgets::spans::{Spans, draw_rows, reflow};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;
use crate::tui::{boards, incident};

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

/// Splits a page into the blocks above its picture and those beneath it. If `is_airy`, the sentences
/// that lead up to a question go above, as the paragraphs before a task always do.
fn split(blocks: &[Block], is_airy: bool) -> [Vec<Block>; 2] {
    let is_request = |it: &Block| matches!(it, Block::Question(_) | Block::Task { .. });
    let (above, beneath) =
        blocks.split_at(blocks.iter().position(is_request).unwrap_or(blocks.len()));
    let (mut above, mut beneath) = (above.to_vec(), beneath.to_vec());
    if let Some(Block::Question(text)) = beneath.first_mut().filter(|_| is_airy)
        && let Some((intro, question)) = text.clone().rsplit_once(". ")
        && question.starts_with(char::is_uppercase)
        && !intro.contains(['*', '`'])
    {
        above.push(Block::Text(format!("{intro}.")));
        question.clone_into(text);
    }
    if let Some(Block::Task { text, done }) = beneath.first_mut()
        && let Some((intro, task)) = text.clone().rsplit_once("\n\n")
    {
        above.extend((!*done).then(|| Block::Text(intro.to_owned())));
        task.clone_into(text);
    }
    [above, beneath]
}

/// Leaves out the choices that were neither chosen nor right. A short page needs their rows for the
/// picture.
fn essential(blocks: &[Block]) -> Vec<Block> {
    let is_other = |it: &Block| matches!(it, Block::Choice { mark: OptionState::Other, .. });
    blocks.iter().filter(|it| !is_other(it)).cloned().collect()
}

/// Lays out the text above the picture and the text beneath it.
fn lay_out(lesson: &LessonController, blocks: &[Block], style: Style<'_>) -> [Sheet; 2] {
    let [mut above, beneath] = split(blocks, style.is_spaced).map(|it| style.lay_out(&it));
    if let Some(puzzle) = lesson.subtitle().filter(|_| lesson.page.beat == 1 && style.is_spaced) {
        let puzzle = reflow(&[(StyleRole::Accent, puzzle.to_owned())], 0, style.width);
        above.rows.splice(0..0, puzzle);
    }
    [above, beneath]
}

/// Returns the number of rows of `area` down to the last one that has anything in it.
fn used_rows(area: Rect, canvas: &Canvas<'_>) -> u16 {
    let is_used = |row: &Rect| row.positions().any(|at| !canvas.is_blank(at.x, at.y));
    area.rows().rfind(is_used).map_or(0, |row| row.bottom() - area.y)
}

/// Draws a lesson's current step over the whole screen.
pub(in crate::tui) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    lesson: &LessonController,
    screen: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Fit {
    if let Some(attempt) = lesson.attempt()
        && task::fits(lab, screen)
    {
        let figure = task::draw(context, lab, lesson, attempt, screen, buf, drawn);
        return Fit { hidden_rows: 0, figure };
    }
    let (theme, area) = (context.theme, page::area(screen));
    let mut canvas = Canvas { buf, theme, area };
    page::draw_header(&lesson.page.title, (lesson.page.beat, lesson.page.of), area, &mut canvas);
    let rest = draw_keys(context, lab, lesson, split_top(area, 1).1, canvas.buf, drawn);
    draw_step(context, lab, lesson, rest, &mut canvas, drawn)
}

/// Draws the step into `rest`, which is what the header and the keys leave of the canvas.
pub(in crate::tui) fn draw_step(
    context: &Context<'_>,
    lab: &Lab,
    lesson: &LessonController,
    rest: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) -> Fit {
    let theme = context.theme;
    let area = canvas.area;
    let notice = page::notice_rows(context.toast.map(|it| theme.tell(it)).as_deref(), area.width);
    if !lesson.ending.is_empty() {
        let hidden_rows = draw_ending(context, lesson, &notice, rest, canvas);
        return Fit { hidden_rows, ..Fit::default() };
    }
    let least = min_figure_height(context, lab, lesson, area.width);
    let style = |is_spaced| Style {
        theme,
        width: page::text_width(area),
        is_spaced,
        selected: lesson.selected,
    };
    let room = |[above, beneath]: &[Sheet; 2]| {
        usize::from(rest.height).checked_sub(above.rows.len() + beneath.rows.len())
    };
    // Besides the picture, an airy page has a blank row around each part.
    let wanted = if least == 0 { 2 } else { least.max(FIGURE_ROWS_PREFERRED) + 4 };
    let blocks = &if page::gap(area) > 0 {
        lesson.page.blocks.clone()
    } else {
        essential(&lesson.page.blocks)
    };
    let airy =
        Some(lay_out(lesson, blocks, style(true))).filter(|it| room(it) >= Some(wanted.into()));
    let gap = u16::from(airy.is_some());
    let sheets = airy.unwrap_or_else(|| lay_out(lesson, blocks, style(false)));
    let has_figure = least > 0 && room(&sheets) >= Some(least.into());
    let ([above, beneath], mut body, mut fit) = (sheets, split_top(rest, gap).1, Fit::default());
    let mut rows = above.rows;
    rows.extend((gap > 0 && !rows.is_empty()).then(Spans::new));
    if has_figure {
        body = draw_rows(&std::mem::take(&mut rows), body, canvas);
        let gap = if beneath.rows.is_empty() { 0 } else { gap };
        let kept = beneath.rows.len() as u16 + gap + gap.max(notice.len() as u16);
        fit.figure = split_top(body, body.height.saturating_sub(kept).max(least)).0;
        draw_figure(context, lab, lesson, fit.figure, canvas.buf, &mut drawn.hits);
        // A moving picture changes its height, and the text must not jump with it.
        let used = if lab.running { fit.figure.height } else { used_rows(fit.figure, canvas) };
        body = split_top(body, used + gap).1;
    }
    let first = rows.len();
    rows.extend(beneath.rows);
    let keys = context.hints().hint(&PAGES);
    fit.hidden_rows = scroll::draw(&rows, (lesson.scroll, &keys), body, canvas);
    if let Some((row, choices)) = beneath.choices.filter(|_| fit.hidden_rows == 0) {
        drawn.rows.extend(choices.places(split_top(body, (first + row) as u16).1));
    }
    clear_area(theme, split_bottom(rest, notice.len() as u16).1, canvas.buf);
    page::draw_last_rows(&notice, rest, canvas);
    fit
}

/// Draws the last page. Returns the number of rows that do not fit.
fn draw_ending(
    context: &Context<'_>,
    lesson: &LessonController,
    notice: &[Spans],
    area: Rect,
    canvas: &mut Canvas<'_>,
) -> usize {
    let width = ending::text_width(area.width);
    let style = Style { theme: context.theme, width, is_spaced: true, selected: None };
    let rows = ending::rows(lesson.ending.iter().map(|it| (it.label, style.section(&it.blocks))));
    let body = page::draw_last_rows(notice, split_top(area, 1).1, canvas);
    let keys = context.hints().hint(&PAGES);
    scroll::draw(&rows, (lesson.scroll, &keys), body, canvas)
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
    drawn: &mut Drawn,
) -> Rect {
    let (needed, optional) = step_key_hints(context, lab, lesson);
    let rows = Footer::new(context, needed, optional).rows(
        Row::new(context.theme),
        area.width.into(),
        false,
    );
    let rest = context.draw_keys(&rows, area, buf, drawn);
    if lesson.locked().is_some() {
        return rest;
    }
    let rows = failure_class_keys::rows(context.keymap, &lab.faults, context.theme, area.width);
    context.draw_keys(&rows, rest, buf, drawn)
}

type Keys = Vec<KeyHint>;

/// Returns the step's own key hints: those that are always shown, and those that
/// are shown only if there is room.
pub(in crate::tui) fn step_key_hints(
    context: &Context<'_>,
    lab: &Lab,
    lesson: &LessonController,
) -> (Keys, Keys) {
    if let Some(attempt) = lesson.attempt() {
        return task::key_hints(context, lab, lesson, attempt);
    }
    let named = |(action, does): (Action, &str)| {
        let key = Some(context.keymap.key(action)).filter(|key| !key.is_empty());
        Some((key.filter(|_| context.refusal(action.into()).is_none())?, does.to_owned()))
    };
    let (mut needed, is_task) = (Keys::new(), lesson.locked().is_none());
    if is_task {
        let target = lab.aimed().map_or_else(String::new, |node| format!(" ({node})"));
        needed.push((context.hints().hint(&LEFT_RIGHT), format!("select{target}")));
        needed.extend(named((Action::Heal, "heal")));
    }
    for offer in &lesson.page.offers {
        let key =
            command_for(&offer.input).map_or(offer.key.clone(), |it| context.hints().name(it));
        if !matches!(offer.input, Input::Back | Input::FreePlay) {
            needed.push((key, offer.does.to_owned()));
        }
    }
    let offered = |(command, does): (Command, &str)| {
        lesson.offers(command).then(|| (context.hints().name(command), does.to_owned()))
    };
    let others = [
        (Command::SkipTask, "skip task"),
        (Command::Practise, "practise"),
        (Command::OpenIncident, "real outage"),
    ];
    needed.extend(others.into_iter().filter_map(offered));
    let tools: &[(Action, &str)] = match lesson.picture() {
        _ if lesson.is_over() => &[],
        _ if is_task => &[(Action::Switches, "mechanisms")],
        picture if picture.shows_run() => &[(Action::Why, "why")],
        _ => &[(Action::Taxonomy, "failure classes")],
    };
    let optional = tools.iter().copied().filter_map(named).collect();
    needed.retain(|(key, _)| !key.is_empty());
    (needed, optional)
}
