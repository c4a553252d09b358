//! Draws manual mode, in which the run's clock is stopped and the user or a script decides what
//! happens to each message.
//!
//! From the top, the screen has a header, a caption, a body, any violated guarantee, and the keys.
//! The body has three parts:
//!
//! - The messages, as a sequence diagram or on the *stage*, which draws the nodes as cards.
//! - The state table, with what each node stores and believes. Some protocols draw a chart instead.
//! - The script.

pub(crate) mod caption;
mod chart;
mod keys;
mod layout;
mod script;

use faultlab_lab::text::findings;
use faultlab_lab::text::values::ValueNames;
use faultlab_protocols::oracles::{Finding, display_names};
use faultlab_sim::kernel::director::Clock;
use faultlab_support::english;
use layout::Body;
use ratatui::buffer::Buffer;
use ratatui::layout::Constraint::{Fill, Length};
use ratatui::layout::{Layout, Margin, Rect};

use super::offers;
use crate::tui::lab::Lab;
use crate::tui::lab::drawing::with_run_view;
use crate::tui::overview::cluster::manual::{Choice, Cluster};
use crate::tui::overview::summary::RunSummary;
use crate::tui::screen::Context;
use crate::tui::views::view_inputs::{Drawn, Hit, Selection};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::sequence::ScrollKeys;
use crate::tui::widgets::theme::StyleRole;

pub(super) use self::caption::caption;

/// The height from which blank rows separate the caption and the body from their neighbours.
const SPACED_FROM: u16 = 30;
const CAPTION_ROWS_MIN: usize = 2;

pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    screen: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let area = screen.inner(Margin::new(1, 0));
    let mut canvas = Canvas { buf, theme: context.theme, area };
    let (caption_style, caption_text) = match context.toast {
        Some(toast) => (StyleRole::Accent, toast.to_owned()),
        None => (StyleRole::Text, caption(lab)),
    };
    let caption_rows =
        wrapped(&context.theme.substitute_names(&caption_text), area.width.into()).len();

    with_run_view(context, lab, |run, options| {
        let summary = RunSummary::read(&run);
        let violation = summary.assessment.violation();
        let [header, mut caption_area, mut body, violation_row, footer] = Layout::vertical([
            Length(1),
            Length(caption_rows.max(CAPTION_ROWS_MIN) as u16),
            Fill(1),
            Length(violation.is_some().into()),
            Length(keys::height(lab, area.width)),
        ])
        .areas(area);
        if area.height >= SPACED_FROM {
            caption_area.y += 1;
            body = body.inner(Margin::new(0, 1));
        }

        let selected = lab.selected_member();
        let target = selected.is_node().then_some(selected);
        let cluster = Cluster { summary: &summary, options, target };

        draw_header(lab, header, &mut canvas);
        canvas.paragraph(caption_area, caption_style, &caption_text);
        draw_body(context, lab, &cluster, body, &mut canvas, drawn);
        if let Some(finding) = violation {
            draw_violation(lab, finding, violation_row, &mut canvas);
        }
        keys::draw(context, lab, footer, &mut canvas, drawn);
    });
}

/// Draws the protocol's name and a script's title, as far as they fit, and the state of the clock.
fn draw_header(lab: &Lab, area: Rect, canvas: &mut Canvas<'_>) {
    let status = clock_status(lab);
    let [left, right] =
        Layout::horizontal([Fill(1), Length(status.len() as u16)]).spacing(2).areas(area);

    let scenario = lab.session().scenario();
    let protocol = if lab.session().custom_protocol().is_some() {
        english::capitalised(&lab.name)
    } else {
        english::capitalised(scenario.protocol.entry().display_name)
    };
    let titles = if scenario.is_scripted() {
        vec![format!("{protocol}   {}", scenario.title), scenario.title.clone(), protocol]
    } else {
        vec![protocol]
    };
    canvas.put_first_fit(left, &titles, StyleRole::Title);
    canvas.put(right.x, right.y, status, StyleRole::Accent);
}

/// Describes the clock for the header. It runs only during a line such as `wait 1s`.
fn clock_status(lab: &Lab) -> &'static str {
    // The director plays the script, and controls the timers.
    if let Some(director) = lab.session().director() {
        // A `wait` is in progress, although the user may have paused playback.
        if matches!(director.clock, Clock::RunningUntil(_)) {
            return if lab.run.running { "timers are running" } else { "paused during a wait" };
        }
        // The user is in control, so the clock stays stopped even after the script's last line.
        if director.is_manual {
            return "manual: timers are stopped";
        }
    }
    // A *quiet* run has finished its current action, and nothing happens until the next one.
    let is_script_over = lab.is_quiet() && !lab.has_next_line();
    if is_script_over { "end of the script" } else { "timers are stopped" }
}

fn draw_body(
    context: &Context<'_>,
    lab: &Lab,
    cluster: &Cluster<'_>,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let state_table = lab.session().own_state(&lab.run.snapshot, Some(caption::acting_member(lab)));
    let sequence_diagram = chart::Messages::read(lab);
    let diagram_width = |lifeline_spacing| sequence_diagram.width(lifeline_spacing);
    let body =
        Body::arrange(state_table.as_ref(), lab.run.snapshot.nodes.len(), diagram_width, area);

    if lab.manual.shows_stage {
        draw_stage(lab, cluster, body.picture, canvas.buf, drawn);
    } else {
        let [up, down] = offers::scroll_keys(context).map(|command| context.hints().name(command));
        sequence_diagram.draw(lab, ScrollKeys { up, down }, body.picture, canvas, drawn);
    }

    cluster.draw_state(state_table.as_ref(), body.state, canvas.buf, &mut drawn.hits);
    if let Some(table) = &state_table {
        canvas.paragraph(body.title, StyleRole::Title, &table.title);
        canvas.paragraph(body.caption, StyleRole::Text, &table.caption);
    }
    script::draw(lab, body.script, canvas);
}

/// Draws the stage, and makes its messages clickable like those in the sequence diagram.
fn draw_stage(lab: &Lab, cluster: &Cluster<'_>, area: Rect, buf: &mut Buffer, drawn: &mut Drawn) {
    let mut hits: Vec<Hit> = Vec::new();
    cluster.draw_stage(Choice { selected: selected_index(lab) }, area, buf, &mut hits);

    // Record a waiting message as a clickable row with its index, as the sequence diagram does.
    // Pass on the other click targets unchanged.
    let waiting = lab.session().waiting();
    for hit in hits {
        match waiting.iter().position(|message| hit.target == Selection::Record(message.sent)) {
            Some(index) => drawn.rows.push((hit.area, index)),
            None => drawn.hits.push(hit),
        }
    }
}

/// Names the violated guarantee, and says how it was violated if that fits.
fn draw_violation(lab: &Lab, finding: &Finding, row: Rect, canvas: &mut Canvas<'_>) {
    let session = lab.session();
    let guarantee = display_names::for_property(finding.property).guarantee;
    let reason = findings::failure_text(session, finding, &ValueNames::of_run(session)).statement;

    let short = format!("VIOLATED: {guarantee}");
    let long = format!("{short}. {}", english::sentence(&reason));
    canvas.put_first_fit(row, &[long, short], StyleRole::Failure);
}

/// Returns the index in `Session::waiting` of the message that the keys act on.
fn selected_index(lab: &Lab) -> Option<usize> {
    if lab.follows_script() {
        return None;
    }
    lab.selected_message().map(|selected| selected.index)
}
