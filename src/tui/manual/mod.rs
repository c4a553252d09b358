//! The screen of a run whose clock is stopped: a sequence diagram or the stage, the nodes' own
//! state, and the script.

mod caption;
mod chart;
mod keys;
mod layout;
mod script;

use layout::Body;
use ratatui::buffer::Buffer;
use ratatui::layout::{
    Constraint::{Fill, Length},
    Layout, Margin, Rect,
};

pub(super) use self::caption::caption;
use crate::english;
use crate::lab::session::diagram::Diagram;
use crate::lab::text::statements;
use crate::lab::text::values::ValueNames;
use crate::oracles::display_names;
use crate::sim::kernel::director::Clock;
use crate::tui::lab::Lab;
use crate::tui::overview::cluster::manual::{Choice, Cluster};
use crate::tui::overview::summary::RunSummary;
use crate::tui::screen_context::{Context, manual_offers, with_run_view};
use crate::tui::views::view_inputs::{Drawn, Hit, Selection};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// Returns the index in `Session::waiting` of the message that the keys act on.
fn selected(lab: &Lab) -> Option<usize> {
    lab.selected_message().filter(|_| !lab.follows_script()).map(|selected| selected.index)
}

fn draw_header(lab: &Lab, area: Rect, canvas: &mut Canvas<'_>) {
    let (scenario, director) = (lab.session().scenario(), lab.session().director());
    let mode = match director {
        Some(it) if matches!(it.clock, Clock::RunningUntil(_)) => {
            if lab.running {
                "timers are running"
            } else {
                "paused during a wait"
            }
        }
        Some(it) if it.is_manual => "manual: timers are stopped",
        _ if lab.is_quiet() && !lab.has_next_line() => "end of the script",
        _ => "timers are stopped",
    };
    let [left, right] =
        Layout::horizontal([Fill(1), Length(mode.len() as u16)]).spacing(2).areas(area);
    let name = english::capitalised(
        lab.session()
            .custom_protocol()
            .map_or(scenario.protocol.entry().display_name(), |_| &lab.name),
    );
    let titles = [format!("{name}   {}", scenario.title), scenario.title.clone(), name];
    canvas.put_first_fit(
        left,
        &titles[if scenario.is_scripted() { 0 } else { 2 }..],
        StyleRole::Title,
    );
    canvas.put(right.x, right.y, mode, StyleRole::Accent);
}

/// Draws the stage, and makes its messages clickable like the diagram's.
fn draw_stage(lab: &Lab, cluster: &Cluster<'_>, area: Rect, buf: &mut Buffer, drawn: &mut Drawn) {
    let (waiting, mut hits) = (lab.session().waiting(), Vec::<Hit>::new());
    cluster.draw_stage(Choice { selected: selected(lab) }, area, buf, &mut hits);
    for hit in hits {
        match waiting.iter().position(|it| hit.target == Selection::Record(it.sent)) {
            Some(index) => drawn.rows.push((hit.area, index)),
            None => drawn.hits.push(hit),
        }
    }
}

fn draw_body(
    context: &Context<'_>,
    lab: &Lab,
    cluster: &Cluster<'_>,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) {
    let state: Option<Diagram> = lab.session().own_state(&lab.scene, Some(caption::subject(lab)));
    let chart = chart::Messages::read(lab);
    let body =
        Body::arrange(state.as_ref(), lab.scene.nodes.len(), |pitch| chart.width(pitch), area);
    if lab.manual.shows_stage {
        draw_stage(lab, cluster, body.picture, canvas.buf, drawn);
    } else {
        let keys = manual_offers::scroll_keys(context).map(|it| context.hints().name(it));
        chart.draw(lab, keys, body.picture, canvas, drawn);
    }
    cluster.draw_state(state.as_ref(), body.state, canvas.buf, &mut drawn.hits);
    if let Some(state) = &state {
        canvas.paragraph(body.title, StyleRole::Title, &state.title);
        canvas.paragraph(body.caption, StyleRole::Text, &state.caption);
    }
    script::draw(lab, body.script, canvas);
}

pub(super) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let area = area.inner(Margin::new(1, 0));
    let mut canvas = Canvas { buf, theme: context.theme, area };
    let (style, text) = context
        .toast
        .map_or_else(|| (StyleRole::Text, caption(lab)), |it| (StyleRole::Accent, it.to_owned()));
    let lines = wrapped(&context.theme.tell(&text), area.width.into()).len().max(2) as u16;
    with_run_view(context, lab, |run, options| {
        let summary = RunSummary::read(&run);
        let violation = summary.assessment.violation();
        let keys = keys::height(lab, area.width);
        let heights =
            [Length(1), Length(lines), Fill(1), Length(violation.is_some().into()), Length(keys)];
        let [header, mut top, body, verdict, footer] = Layout::vertical(heights).areas(area);
        let is_roomy = area.height >= 30;
        top.y += u16::from(is_roomy);
        let body = body.inner(Margin::new(0, is_roomy.into()));
        draw_header(lab, header, &mut canvas);
        canvas.paragraph(top, style, &text);
        let target = Some(lab.selected_member()).filter(|it| it.is_node());
        draw_body(
            context,
            lab,
            &Cluster { summary: &summary, options, target },
            body,
            &mut canvas,
            drawn,
        );
        if let Some(finding) = violation {
            let names = display_names::for_property(finding.property);
            let verdict_text = format!("VIOLATED: {}", names.guarantee);
            let reason = statements::of(lab.session(), finding, &ValueNames::of_run(lab.session()))
                .statement;
            let whole = format!("{verdict_text}. {}", english::sentence(&reason));
            canvas.put_first_fit(verdict, &[whole, verdict_text], StyleRole::Failure);
        }
        keys::draw(context, lab, footer, &mut canvas, drawn);
    });
}
