//! The screen of a task of the course: the lab's overview, and beneath it the goal, a hint or the result.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};

use super::markdown;
use crate::faults::FaultSpec;
use crate::lessons::Input;
use crate::lessons::format::diagrams_and_metrics::Picture;
use crate::lessons::page_content::{Block, Reply};
use crate::tui::input::action::{self, Action};
use crate::tui::input::command::{Command, LEFT_RIGHT};
use crate::tui::lab::attempt::{Attempt, Phase};
use crate::tui::lab::lesson_controller::{LessonController, command_for};
use crate::tui::lab::{Lab, choose_overview};
use crate::tui::overview::task::TaskView;
use crate::tui::screen_context::footer::Footer;
use crate::tui::screen_context::{Context, key_hints, with_run_view};
use crate::tui::views::view_inputs::{Drawn, RunView};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::key_row::{self, KeyHint};
use crate::tui::widgets::paragraphs::{split_bottom, split_top, wrap_pieces};
use crate::tui::widgets::spans::{Spans, draw_rows, reflow};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};
use crate::tui::{cast, overview, page};

/// The width of the labels, as in the lanes above them.
const GUTTER: usize = 8;
/// The height from which blank rows set the text apart.
const SPACED_FROM: u16 = 32;
/// The most rows that the first task's picture gets.
const FRAME_ROWS: u16 = 12;

/// Splits a task's text into its premise and its goal.
fn premise_and_goal(lesson: &LessonController) -> (&str, &str) {
    match lesson.page.blocks.first() {
        Some(Block::Task { text, .. }) => text.rsplit_once("\n\n").unwrap_or(("", text)),
        _ => ("", ""),
    }
}

/// Wraps Markdown beside a label.
fn labelled(
    theme: &Theme,
    label: (StyleRole, &str),
    text: (StyleRole, &str),
    width: u16,
) -> Vec<Spans> {
    let spans = markdown::inline(&theme.tell(text.1), text.0);
    let mut rows = reflow(&spans, 0, width.saturating_sub(GUTTER as u16));
    for (index, row) in rows.iter_mut().enumerate() {
        let lead = if index == 0 { label.1 } else { "" };
        row.insert(0, (label.0, format!("{lead:GUTTER$}")));
    }
    rows
}

/// Lays out the text beneath the picture. A result takes the place of the goal.
fn text_rows(context: &Context<'_>, lesson: &LessonController, width: u16) -> Vec<Spans> {
    use StyleRole::{Accent, Contained, Failure, Text, Title};
    let rows =
        |label: (StyleRole, &str), text: &str| labelled(context.theme, label, (Text, text), width);
    let goal = premise_and_goal(lesson).1;
    let mut all = labelled(context.theme, (Accent, "GOAL"), (Title, goal), width);
    for block in &lesson.page.blocks {
        match block {
            Block::Reply { to: Reply::Right, text, .. } => all = rows((Contained, "✓ DONE"), text),
            Block::Reply { to: Reply::Told, text, .. } => all = rows((Accent, "SHOWN"), text),
            Block::Reply { to: Reply::Wrong, text, .. } => {
                all = rows((Failure, "✗ MISS"), text);
            }
            Block::Text(text) => all.extend(rows((Accent, "NOT YET"), text)),
            Block::Hint { number, text, .. } => {
                all.extend(rows((Accent, &format!("HINT {number}")), text));
            }
            _ => {}
        }
    }
    let notice = context.toast.map(|toast| context.theme.tell(toast));
    all.extend(page::notice_rows(notice.as_deref(), width));
    all
}

/// Lays out the keys of the failure classes that the task offers.
fn class_rows<'a>(context: &Context<'a>, lesson: &LessonController, width: u16) -> Vec<Row<'a>> {
    let mut hints = Vec::new();
    for digit in lesson.offered_classes() {
        let label = match (lesson.direct_fault(digit), action::classes(digit).next()) {
            (Some(FaultSpec::ForgetfulDisk { .. }), _) => "bad disk",
            (Some(_), _) => "restart",
            (None, Some(class)) => class.title(),
            (None, None) => continue,
        };
        hints.push((context.keymap.key(Action::Class(digit)), label.to_owned()));
    }
    let size = |hint: &KeyHint| (key_row::GAP, key_row::columns(hint) - key_row::GAP);
    let mut rows = Vec::new();
    for line in wrap_pieces(hints.into_iter(), size, usize::from(width) - GUTTER, (0, 0)) {
        let label = if rows.is_empty() { "INJECT" } else { "" };
        let lead = Row::new(context.theme).say(StyleRole::Accent, format!("{label:GUTTER$}"));
        rows.extend(key_row::wrap(lead, &line, width.into()));
    }
    rows
}

/// Returns the keys that are always shown, and those that are shown if there is room.
pub(super) fn key_hints(
    context: &Context<'_>,
    lab: &Lab,
    lesson: &LessonController,
    attempt: &Attempt,
) -> (Vec<KeyHint>, Vec<KeyHint>) {
    let hint = |command: Command, label: &str| (context.hints().name(command), label.to_owned());
    let mut needed = Vec::new();
    let mut optional = Vec::new();
    if lesson.locked().is_none() && lab.scene.nodes.len() > 1 {
        let target = lab.aimed().map_or_else(String::new, |node| format!(" ({node})"));
        let label = context.theme.tell(format!("target{target}")).into_owned();
        needed.push((context.hints().hint(&LEFT_RIGHT), label));
    }
    for offer in &lesson.page.offers {
        match (&offer.input, command_for(&offer.input)) {
            (Input::Back | Input::FreePlay, _) | (_, None) => {}
            (Input::Restart, _) if matches!(attempt.phase, Phase::Choosing | Phase::Missed) => {}
            (Input::Restart, Some(command)) if attempt.phase == Phase::Unfinished => {
                needed.push(hint(command, offer.does));
            }
            (Input::Skip, Some(command)) if attempt.phase == Phase::Missed => {
                optional.push(hint(command, offer.does));
            }
            (Input::Restart, Some(command)) => optional.push(hint(command, offer.does)),
            (_, Some(command)) => needed.push(hint(command, offer.does)),
        }
    }
    let run = Command::from(Action::Run);
    match attempt.phase {
        Phase::Choosing => {}
        Phase::Playing => needed.push(hint(run, if lab.running { "pause" } else { "run" })),
        Phase::Unfinished => optional.push(hint(run, "replay")),
        Phase::Missed | Phase::Reached => needed.push(hint(run, "replay")),
    }
    if attempt.phase == Phase::Missed {
        needed.push(hint(Action::Why.into(), "why"));
    }
    if lesson.offers(Command::SkipTask) {
        let keys = if attempt.phase == Phase::Playing { &mut optional } else { &mut needed };
        keys.push(hint(Command::SkipTask, "skip task"));
    }
    needed.retain(|(key, _)| !key.is_empty());
    optional.retain(|(key, _)| !key.is_empty());
    (needed, optional)
}

/// Returns whether the task can be drawn like this. Another view of the run, or a smaller screen,
/// gets the page of an ordinary exercise.
pub(super) fn fits(lab: &Lab, screen: Rect) -> bool {
    lab.shows_only_overview() && overview::fits(screen)
}

/// Returns the area of the picture.
pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    lesson: &LessonController,
    attempt: &Attempt,
    screen: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Rect {
    let area = screen.inner(Margin::new(1, 0));
    let (needed, optional) = key_hints(context, lab, lesson, attempt);
    let mut rest = Footer::new(context, needed, optional).draw(context, area, buf, drawn);
    if lesson.locked().is_none() {
        rest = context.draw_keys(&class_rows(context, lesson, area.width), rest, buf, drawn);
    }
    let mut text = text_rows(context, lesson, page::text_width(area));
    if area.height >= SPACED_FROM {
        text.insert(0, Spans::new());
        text.push(Spans::new());
    }
    let (above, text_area) = split_bottom(rest, text.len() as u16);
    let mut canvas = Canvas { buf, theme: context.theme, area };
    if !attempt.frames.is_empty() {
        let picture = draw_frames(lesson, attempt, above, &mut canvas);
        canvas.area = area;
        draw_rows(&text, Rect { y: picture.bottom(), ..text_area }, &mut canvas);
        return picture;
    }
    draw_rows(&text, text_area, &mut canvas);
    let controls = key_hints::run_controls(context, lab);
    with_run_view(context, lab, |run, options| {
        choose_overview::with_figure(lab, lesson, RunView { ..run }, |figure| {
            let view = TaskView {
                title: &lesson.page.title,
                premise: (attempt.phase == Phase::Choosing).then(|| premise_and_goal(lesson).0),
                has_result: attempt.has_result(),
                footer_rows: area.height - above.height,
                load: (lesson.picture() == Picture::Load).then_some(figure),
            };
            let mut summary = lab.playing_summary(&run);
            summary.shows_monitor = lesson.picture() == Picture::Alarms;
            overview::task::draw(&summary, options, &controls, &view, screen, buf, &mut drawn.hits)
        })
    })
}

/// Draws the first task as its lesson would. Returns the area of the picture.
fn draw_frames(
    lesson: &LessonController,
    attempt: &Attempt,
    area: Rect,
    canvas: &mut Canvas<'_>,
) -> Rect {
    canvas.put(area.x, area.y, &lesson.page.title, StyleRole::Title);
    let (top, rest) = split_top(split_top(area, 2).1, 3);
    if attempt.phase == Phase::Choosing {
        let premise =
            markdown::rows(premise_and_goal(lesson).0, StyleRole::Text, page::text_width(area));
        draw_rows(&premise, top, canvas);
    }
    canvas.area = split_top(rest, FRAME_ROWS).0;
    let played_us = attempt.frames_us();
    let (picture, percent) = cast::motion::frame(&attempt.frames, played_us);
    let last = &attempt.frames[attempt.frames.len() - 1];
    let motion = cast::Motion { last, percent, map_rows: 0, is_roomy: false, is_centred: false };
    cast::draw(&picture, motion, canvas);
    canvas.area
}
