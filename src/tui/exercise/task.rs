//! Draws a *task*: an exercise of the course in which the learner injects faults to reach a goal.
//!
//! The screen has the lab's overview of the run, and beneath it the goal, the hints or the result.
//! Each of those has a label in the left margin, such as `GOAL` or `HINT 1`.
//!
//! A task's text is a *premise*, which describes the situation, and then the goal. An `Attempt` is
//! one try at the task. Its `Phase` goes from `Choosing` the first fault to `Playing`, and ends as
//! `Reached`, `Missed`, or `Unfinished` if another fault is allowed.

use faultlab_course::lessons::Input;
use faultlab_course::lessons::format::diagrams_and_metrics::Picture;
use faultlab_course::lessons::page_content::{Block, Reply};
use faultlab_protocols::faults::FaultSpec;
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};

use super::attempt::{Attempt, Phase};
use super::drawing::StepHints;
use super::run_figure::{with_figure, with_run_view};
use super::state::command_for;
use super::{ExerciseScreen, markdown};
use crate::tui::input::command::{Command, LEFT_RIGHT};
use crate::tui::input::fault_keys;
use crate::tui::lab::{Lab, footer};
use crate::tui::overview::task::TaskView;
use crate::tui::screen::Context;
use crate::tui::screen::footer::Footer;
use crate::tui::views::view_inputs::{Drawn, RunView};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::key_row::{self, KeyHint};
use crate::tui::widgets::paragraphs::{split_bottom, split_top, wrap_pieces};
use crate::tui::widgets::spans::{Spans, draw_rows, reflow};
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::{StyleRole, Theme};
use crate::tui::{cast, overview, page};

/// The width of the labels in the left margin. It matches the margin of the overview above them.
const GUTTER: usize = 8;
/// The height from which blank rows set the text apart.
const SPACED_FROM: u16 = 32;
/// The rows for the premise of the course's first task, which has a layout of its own.
const PREMISE_ROWS: u16 = 3;
/// The most rows for that task's animated picture.
const FRAME_ROWS: u16 = 12;

/// Returns whether the task can have this screen. Another view of the run, or a smaller terminal,
/// gets the page of an ordinary exercise.
pub(super) fn fits(lab: &Lab, screen: Rect) -> bool {
    lab.shows_only_overview() && overview::fits(screen)
}

/// Draws the task, and returns the area of its picture.
pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseScreen,
    attempt: &Attempt,
    screen: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Rect {
    let area = screen.inner(Margin::new(1, 0));
    let StepHints { needed, optional } = key_hints(context, lab, exercise, attempt);
    let mut above_keys = Footer::new(context, needed, optional).draw(context, area, buf, drawn);
    let may_inject = exercise.locked().is_none();
    if may_inject {
        let rows = class_rows(context, exercise, area.width);
        above_keys = context.draw_keys(&rows, above_keys, buf, drawn);
    }

    let mut text = text_rows(context, exercise, page::text_width(area));
    if area.height >= SPACED_FROM {
        text.insert(0, Spans::new());
        text.push(Spans::new());
    }
    let (above_text, text_area) = split_bottom(above_keys, text.len() as u16);

    let mut canvas = Canvas { buf, theme: context.theme, area };
    // The course's first task shows an animation, as a lesson does, in place of the lab's overview.
    // Its text goes directly beneath that picture.
    if attempt.uses_frames() {
        let picture = draw_frames(exercise, attempt, above_text, &mut canvas);
        canvas.area = area;
        draw_rows(&text, Rect { y: picture.bottom(), ..text_area }, &mut canvas);
        return picture;
    }
    draw_rows(&text, text_area, &mut canvas);

    // Every other task shows the overview. That lays out the whole screen, so tell it how many rows
    // the text and the keys have taken. The task's `Picture` may add a load figure or the monitor.
    let controls = footer::controls(context, lab, Vec::new());
    with_run_view(context, lab, exercise, |run, options| {
        with_figure(lab, exercise, RunView { ..run }, |figure| {
            let view = TaskView {
                title: &exercise.page.title,
                premise: (attempt.phase == Phase::Choosing).then(|| TaskText::of(exercise).premise),
                has_result: attempt.has_result(),
                footer_rows: area.height - above_text.height,
                load: (exercise.picture() == Picture::Load).then_some(figure),
            };
            let mut summary = lab.playing_summary(&run);
            summary.shows_monitor = exercise.picture() == Picture::Alarms;
            overview::task::draw(&summary, options, &controls, &view, screen, buf, &mut drawn.hits)
        })
    })
}

/// Draws the first task's title, premise and animated picture. Returns the area of the picture.
fn draw_frames(
    exercise: &ExerciseScreen,
    attempt: &Attempt,
    area: Rect,
    canvas: &mut Canvas<'_>,
) -> Rect {
    let (_, below_title) = split_top(area, 2);
    let (premise_area, below_premise) = split_top(below_title, PREMISE_ROWS);
    let (picture_area, _) = split_top(below_premise, FRAME_ROWS);

    canvas.put(area.x, area.y, &exercise.page.title, StyleRole::Title);
    if attempt.phase == Phase::Choosing {
        let premise = TaskText::of(exercise).premise;
        let rows = markdown::rows(premise, StyleRole::Text, page::text_width(area));
        draw_rows(&rows, premise_area, canvas);
    }

    canvas.area = picture_area;
    let (picture, percent) = cast::motion::frame(&attempt.frames, attempt.frames_us());
    let last = &attempt.frames[attempt.frames.len() - 1];
    let motion = cast::Motion { last, percent, map_rows: 0, is_roomy: false, is_centred: false };
    cast::draw(&picture, motion, canvas);
    canvas.area
}

/// The two parts of a task's text.
struct TaskText<'a> {
    /// The paragraphs that describe the situation.
    premise: &'a str,
    /// The last paragraph.
    goal: &'a str,
}

impl TaskText<'_> {
    fn of(exercise: &ExerciseScreen) -> TaskText<'_> {
        let Some(Block::Task { text, .. }) = exercise.page.blocks.first() else {
            return TaskText { premise: "", goal: "" };
        };
        let (premise, goal) = text.rsplit_once("\n\n").unwrap_or(("", text));
        TaskText { premise, goal }
    }
}

/// Lays out the text beneath the picture. A result takes the place of the goal.
fn text_rows(context: &Context<'_>, exercise: &ExerciseScreen, width: u16) -> Vec<Spans> {
    use StyleRole::{Accent, Contained, Failure, Text, Title};
    let theme = context.theme;

    let mut rows = labelled(theme, (Accent, "GOAL"), (Title, TaskText::of(exercise).goal), width);
    for block in &exercise.page.blocks {
        match block {
            Block::Reply { to: Reply::Right, text, .. } => {
                rows = labelled(theme, (Contained, "✓ DONE"), (Text, text), width);
            }
            // The learner was shown the solution.
            Block::Reply { to: Reply::Revealed, text, .. } => {
                rows = labelled(theme, (Accent, "SHOWN"), (Text, text), width);
            }
            Block::Reply { to: Reply::Wrong, text, .. } => {
                rows = labelled(theme, (Failure, "✗ MISS"), (Text, text), width);
            }
            Block::Text(text) => {
                rows.extend(labelled(theme, (Accent, "NOT YET"), (Text, text), width));
            }
            Block::Hint { number, text, .. } => {
                let label = format!("HINT {number}");
                rows.extend(labelled(theme, (Accent, &label), (Text, text), width));
            }
            _ => {}
        }
    }

    let notice = context.toast.map(|toast| theme.substitute_names(toast));
    rows.extend(page::notice_rows(notice.as_deref(), width));
    rows
}

/// Wraps Markdown beside a label.
fn labelled(
    theme: &Theme,
    (label_style, label): (StyleRole, &str),
    (text_style, text): (StyleRole, &str),
    width: u16,
) -> Vec<Spans> {
    let spans = markdown::inline(&theme.substitute_names(text), text_style);
    let mut rows = reflow(&spans, 0, width.saturating_sub(GUTTER as u16));
    for (index, row) in rows.iter_mut().enumerate() {
        let margin = if index == 0 { label } else { "" };
        row.insert(0, (label_style, format!("{margin:GUTTER$}")));
    }
    rows
}

/// Lays out the keys of the failure classes that the task offers.
fn class_rows<'a>(context: &Context<'a>, exercise: &ExerciseScreen, width: u16) -> Vec<Row<'a>> {
    let mut hints = Vec::new();
    for digit in exercise.offered_classes() {
        // In the first task, a digit injects one particular fault without a menu, so name that
        // fault. In other tasks, name the digit's failure class.
        let label = match (exercise.direct_fault(digit), fault_keys::classes(digit).next()) {
            (Some(FaultSpec::ForgetfulDisk { .. }), _) => "bad disk",
            (Some(_), _) => "restart",
            (None, Some(class)) => class.title(),
            (None, None) => continue,
        };
        hints.push((context.keymap.key(Command::Class(digit)), label.to_owned()));
    }

    // Break the hints into lines that fit beside the label, and then turn each line into a row.
    let gap_and_width = |hint: &KeyHint| (key_row::GAP, key_row::columns(hint) - key_row::GAP);
    let indents = (0, 0);
    let lines = wrap_pieces(hints.into_iter(), gap_and_width, usize::from(width) - GUTTER, indents);

    let mut rows = Vec::new();
    for line in lines {
        let label = if rows.is_empty() { "INJECT" } else { "" };
        let margin = Row::new(context.theme).say(StyleRole::Accent, format!("{label:GUTTER$}"));
        rows.extend(key_row::wrap(margin, &line, width.into()));
    }
    rows
}

/// Lists the task's keys for the current phase. The footer always shows the `needed` ones, and
/// shows the `optional` ones if it has room.
pub(super) fn key_hints(
    context: &Context<'_>,
    lab: &Lab,
    exercise: &ExerciseScreen,
    attempt: &Attempt,
) -> StepHints {
    let hint = |command: Command, label: &str| (context.hints().name(command), label.to_owned());
    let mut needed = Vec::new();
    let mut optional = Vec::new();

    let may_inject = exercise.locked().is_none();
    if may_inject && lab.run.snapshot.nodes.len() > 1 {
        let target = lab.target_node().map_or_default(|node| format!(" ({node})"));
        let label = context.theme.substitute_names(format!("target{target}")).into_owned();
        needed.push((context.hints().hint(&LEFT_RIGHT), label));
    }

    for offer in &exercise.page.offers {
        let Some(command) = command_for(&offer.input) else { continue };
        match hint_priority(&offer.input, attempt.phase) {
            Priority::Needed => needed.push(hint(command, offer.label)),
            Priority::Optional => optional.push(hint(command, offer.label)),
            Priority::Omitted => {}
        }
    }

    let run = Command::Run;
    match attempt.phase {
        Phase::Choosing => {}
        Phase::Playing => needed.push(hint(run, if lab.run.running { "pause" } else { "run" })),
        Phase::Unfinished => optional.push(hint(run, "replay")),
        Phase::Missed | Phase::Reached => needed.push(hint(run, "replay")),
    }
    if attempt.phase == Phase::Missed {
        needed.push(hint(Command::Why, "why"));
    }
    if exercise.offers_command(Command::SkipTask) {
        let hints = if attempt.phase == Phase::Playing { &mut optional } else { &mut needed };
        hints.push(hint(Command::SkipTask, "skip task"));
    }

    needed.retain(|(key, _)| !key.is_empty());
    optional.retain(|(key, _)| !key.is_empty());
    StepHints { needed, optional }
}

/// Whether the footer shows a key hint always, only if it has room, or never.
enum Priority {
    Needed,
    Optional,
    Omitted,
}

fn hint_priority(input: &Input, phase: Phase) -> Priority {
    match input {
        // The footer lists these two among the keys that all screens share.
        Input::Back | Input::FreePlay => Priority::Omitted,
        Input::Restart => match phase {
            Phase::Choosing | Phase::Missed => Priority::Omitted,
            Phase::Playing | Phase::Reached => Priority::Optional,
            Phase::Unfinished => Priority::Needed,
        },
        Input::Skip if phase == Phase::Missed => Priority::Optional,
        _ => Priority::Needed,
    }
}
