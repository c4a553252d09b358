//! The inspector pane: details of the selected node, client, link or trace record. With no
//! selection, it shows whether each checked property holds.

use ratatui::buffer::Buffer;
use ratatui::layout::{Rect, Size};

use super::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use super::{client_vs_monitor_health, clients, draw_pane_border};
use crate::lab::assessment;
use crate::lab::session::outage_or_gray_failure;
use crate::lab::text::fault_descriptions::names;
use crate::lab::text::message_label;
use crate::lab::trace_queries::received_messages;
use crate::lab::{FaultStatus, Session};
use crate::oracles::{Severity, Signal, State, Verdict, display_names};
use crate::sim::collections::Sort;
use crate::sim::event_and_timer_text::timer_title;
use crate::sim::{Address, CausalParent, EventId, EventKind, Inspection, ProcessState, Span};
use crate::tui::widgets::event_glyphs;
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::styled_row::{Row, first_fit, rows};
use crate::tui::widgets::theme::StyleRole;
use crate::{faults, mechanisms};

/// Number of log entries requested from a node, which is more than fit on screen.
const LOG_ROWS: usize = 64;
/// Maximum number of peers whose last message is listed.
const PEERS_MAX: usize = 8;
/// The screen column at which the value starts in a "name value" row.
const VALUE_COLUMN: usize = 15;

/// The screen column at which a check's result, such as "held", starts in its row.
const VERDICT_COLUMN: usize = 27;

/// The pane that shows details of the selection.
#[derive(Debug)]
pub struct Inspector;

/// Rows of the inspector, each with the item that a click selects.
type Lines<'a> = Vec<(Row<'a>, Selection)>;

impl View for Inspector {
    fn pane(&self) -> Pane {
        Pane::Inspector
    }

    fn title(&self) -> &'static str {
        "Inspector"
    }

    fn render(
        &self,
        run: &RunView<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let (name, lines) = lines(run, options, area.as_size());
        let note = Row::new(options.theme).say(StyleRole::Accent, format!(" {name} "));
        let inner = draw_pane_border(self, &note, options, area, buf);
        let wrap = |(row, target)| {
            Row::wrapped(row, inner.width.into(), VALUE_COLUMN)
                .into_iter()
                .map(move |row| (row, target))
        };
        let lines: Lines<'_> = lines.into_iter().flat_map(wrap).collect();
        let scroll = if options.focus == Pane::Inspector { options.scroll } else { 0 };
        let window = Viewport::within(scroll, lines.len(), inner);
        if let Some(place) = rows(inner).nth(window.shown) {
            Row::new(options.theme).say(StyleRole::Muted, window.hint()).draw_right(place, 0, buf);
        }
        for ((row, target), place) in lines[window.range()].iter().zip(rows(inner)) {
            row.draw(place, buf);
            if *target != Selection::Nothing {
                hits.push(Hit { area: place, pane: Pane::Inspector, target: *target });
            }
        }
    }
}

/// Returns the name of the selection and the rows that describe it.
fn lines<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, size: Size) -> (String, Lines<'a>) {
    let chosen = match (options.target, options.event) {
        (Selection::Nothing, Some(event)) => Selection::Record(event),
        (target, _) => target,
    };
    let plain = |rows: Vec<Row<'a>>| -> Lines<'a> {
        rows.into_iter().map(|row| (row, Selection::Nothing)).collect()
    };
    match chosen {
        Selection::Member(who) if who.is_node() => {
            let node = run.session.inspect(who, LOG_ROWS);
            (
                who.to_string(),
                plain(node.map_or_else(Vec::new, |node| node_rows(run, options, &node, size))),
            )
        }
        Selection::Member(who @ Address::Monitor(_)) => (
            who.to_string(),
            plain(client_vs_monitor_health::monitor_rows(run, options, who, size)),
        ),
        Selection::Member(who) => (who.to_string(), plain(client_rows(run, options, who))),
        Selection::Link(from, to) => {
            (format!("{from} → {to}"), plain(link_rows(run, options, from, to)))
        }
        Selection::Record(id) => (format!("event {id}"), record_rows(run, options, id)),
        Selection::Nothing => {
            let leader = assessment::leaders(run.scene).first().map(|it| it.address);
            let who = leader.unwrap_or(Address::Node(1));
            let node = run.session.inspect(who, 0);
            let mut rows = node.map_or_else(Vec::new, |node| node_rows(run, options, &node, size));
            rows.push(heading(options, "checks and settings"));
            rows.extend(run_rows(run, options, size));
            (format!("{who} and the checks"), plain(rows))
        }
    }
}

const fn status_style(status: FaultStatus) -> StyleRole {
    match status {
        FaultStatus::Dormant => StyleRole::Dormant,
        FaultStatus::Active => StyleRole::Active,
        FaultStatus::Healed => StyleRole::Healed,
    }
}

const fn severity_glyph(grade: Severity) -> (char, StyleRole) {
    match grade {
        Severity::Deviation | Severity::Breach => ('◆', StyleRole::Error),
        Severity::Failure => ('✗', StyleRole::Failure),
        Severity::Stall => ('‖', StyleRole::Failure),
    }
}

/// Builds a row with a name and a value aligned to the value column.
fn name_value_row<'a>(
    options: &ViewOptions<'a>,
    name: &str,
    style: StyleRole,
    value: impl Into<String>,
) -> Row<'a> {
    let mut row = Row::new(options.theme).say(StyleRole::Muted, format!(" {name}"));
    row.tab(VALUE_COLUMN);
    row.say(style, value.into())
}

fn heading<'a>(options: &ViewOptions<'a>, text: &'static str) -> Row<'a> {
    Row::new(options.theme).say(StyleRole::Title, " ").say(StyleRole::Title, text)
}

fn node_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    node: &Inspection,
    size: Size,
) -> Vec<Row<'a>> {
    let scene = &node.node;
    let role = scene.glance.role;
    let (style, state) = match scene.life {
        ProcessState::Up => (StyleRole::Text, run.words().role(role).to_owned()),
        life => (StyleRole::Active, format!("{}, was {}", life.word(), run.words().role(role))),
    };
    let mut lines = vec![name_value_row(options, "state", style, state)];
    for id in &scene.faults {
        if let Some((fault, stage)) = run.faults.iter().find(|(fault, _)| fault.id == *id) {
            let (class, variant) = (faults::class(&fault.spec), faults::variant(&fault.spec));
            let text = format!("{id} {}: {}, {}", stage.title(), class.title(), variant.title());
            lines.push(name_value_row(options, "fault", status_style(*stage), text));
        }
    }
    lines.extend(client_vs_monitor_health::node_rows(run, options, scene.address, size));
    if scene.life == ProcessState::Down {
        lines.push(heading(options, "last state before the crash"));
    }
    // Add a row for each field in the node's own state report, including its term.
    for (name, value) in &node.report.rows {
        lines.push(name_value_row(options, name, StyleRole::Text, value.clone()));
    }
    for (name, due) in &node.timers {
        let (name, left) = (timer_title(name), due.since(run.scene.now));
        let text = match scene.life {
            ProcessState::Paused => format!("{name}, paused"),
            _ => format!("{name} in {}", event_glyphs::span(left)),
        };
        lines.push(name_value_row(options, "timer", StyleRole::Text, text));
    }
    lines.extend(super::has_disk(run, scene).then(|| disk_row(options, node)));
    lines.push(clock_row(options, node));
    lines.extend(work_row(options, node));
    lines.extend(observation_rows(run, options, scene.address));
    lines.extend(log_rows(run, options, node));
    if !node.report.store.is_empty() {
        let pairs = node
            .report
            .store
            .iter()
            .take(16)
            .map(|(key, value)| format!("k{key}={}", run.session.names().value(*value)));
        lines.push(name_value_row(
            options,
            "store",
            StyleRole::Text,
            pairs.collect::<Vec<_>>().join(" "),
        ));
    }
    lines
}

/// Lists what a node can observe of the others: the last message from each, or silence.
fn observation_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    who: Address,
) -> Vec<Row<'a>> {
    let heard = received_messages::last_words(run.session, &[who]);
    let mut newest: Vec<_> = heard.iter().collect();
    newest.order_by_key(|(_, message)| std::cmp::Reverse(message.at));
    let peers = run.scene.nodes.iter().map(|node| node.address).filter(|node| *node != who);
    let silent: Vec<Address> = peers.filter(|node| !heard.contains_key(node)).collect();
    let rows = newest.into_iter().take(PEERS_MAX).map(|(from, message)| {
        let text = format!("{}, {}", message.says, event_glyphs::ago(run.scene.now, message.at));
        name_value_row(options, &format!("from {from}"), StyleRole::Text, text)
    });
    let others = heard.len().saturating_sub(PEERS_MAX);
    let others = (others > 0)
        .then(|| name_value_row(options, "", StyleRole::Muted, format!("and {others} more")));
    let silent = (!silent.is_empty()).then(|| {
        name_value_row(options, "none lately", StyleRole::Error, names(&silent, PEERS_MAX))
    });
    let title = heading(options, "what it can observe: the last messages");
    std::iter::once(title).chain(rows).chain(others).chain(silent).collect()
}

fn disk_row<'a>(options: &ViewOptions<'a>, node: &Inspection) -> Row<'a> {
    let unsynced = match node.node.unsynced {
        0 => "all synced".to_owned(),
        writes => format!("{writes} not synced yet"),
    };
    name_value_row(
        options,
        "disk",
        StyleRole::Text,
        format!("{}, {unsynced}", node.node.mood.word()),
    )
}

fn clock_row<'a>(options: &ViewOptions<'a>, node: &Inspection) -> Row<'a> {
    let (offset, drift) = (node.node.clock_offset_us, node.node.clock_drift_ppm);
    if (offset, drift) == (0, 0) {
        return name_value_row(options, "clock", StyleRole::Text, "accurate");
    }
    let sign = if offset < 0 { "behind" } else { "ahead" };
    let off = event_glyphs::span(Span(offset.unsigned_abs()));
    let drift = if drift == 0 { String::new() } else { format!(", drifts {drift:+} ppm") };
    name_value_row(options, "clock", StyleRole::Active, format!("{off} {sign}{drift}"))
}

fn work_row<'a>(options: &ViewOptions<'a>, node: &Inspection) -> Option<Row<'a>> {
    let (inbox, service) = (node.node.inbox, node.node.service);
    if inbox == 0 && service == Span::ZERO {
        return None;
    }
    let slow = match service {
        Span::ZERO => String::new(),
        time => format!(", each event takes {}", event_glyphs::span(time)),
    };
    Some(name_value_row(options, "inbox", StyleRole::Active, format!("{inbox} queued{slow}")))
}

/// Lists a node's log, newest first. A glyph and a word mark whether each entry is committed.
fn log_rows<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, node: &Inspection) -> Vec<Row<'a>> {
    let mut lines = Vec::new();
    // Label log entries with the first letter of the protocol's word for an entry, or else for an
    // epoch: `t4` for term 4.
    let terms = run.words();
    let letter = if terms.entry.is_empty() { terms.epoch } else { terms.entry }.get(..1);
    let settled = if terms.decided.is_empty() { "committed" } else { terms.decided };
    for (k, entry) in node.report.log.iter().rev().enumerate() {
        let name = if k == 0 { "log" } else { "" };
        let (glyph, style, word) = if entry.decided {
            ('✓', StyleRole::Text, settled.to_owned())
        } else {
            ('…', StyleRole::Candidate, format!("not {settled}"))
        };
        let epoch = letter.map_or_else(String::new, |letter| format!("{letter}{} ", entry.epoch));
        let text =
            format!("{glyph} {:>4} {epoch}{:<18}", entry.slot, run.session.rename(&entry.text));
        lines.push(name_value_row(options, name, style, text).say(StyleRole::Muted, word));
    }
    lines
}

fn client_rows<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, who: Address) -> Vec<Row<'a>> {
    let calls = &clients::recent_requests(run, who);
    let mut lines = vec![heading(options, "requests, newest first")];
    for call in calls {
        let mut row =
            Row::new(options.theme).say(StyleRole::Muted, format!(" #{:<6}", call.call.1));
        if call.ended.is_none() {
            clients::append_pending(&mut row, call, run.scene.now);
            row.add(StyleRole::Text, run.session.rename(&format!(": {}", call.op)));
        } else {
            clients::append_outcome(&mut row, call, run);
        }
        lines.push(row);
    }
    lines
}

fn link_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    from: Address,
    to: Address,
) -> Vec<Row<'a>> {
    let mut lines = Vec::new();
    let held = run.scene.links.iter().filter(|link| (link.from, link.to) == (from, to));
    for link in held {
        let (glyph, what) = if link.cut { ('⊘', "blocked") } else { ('≈', "degraded") };
        let known = run.faults.iter().find(|(fault, _)| fault.id == link.fault);
        let spec = known.map_or_else(String::new, |(fault, _)| format!(", {}", fault.spec));
        lines.push(name_value_row(
            options,
            "fault",
            StyleRole::Active,
            format!("{} {glyph} {what}{spec}", link.fault),
        ));
    }
    if lines.is_empty() {
        lines.push(name_value_row(options, "fault", StyleRole::Text, "none"));
    }
    let flights = run.scene.flights.iter();
    for flight in flights.filter(|flight| (flight.from, flight.to) == (from, to)).take(32) {
        let left = event_glyphs::span(flight.due.since(run.scene.now));
        let text = format!("{} {}, arrives in {left}", flight.detail.kind.glyph, flight.detail);
        lines.push(name_value_row(options, "in flight", StyleRole::Message, text));
    }
    let newest = run.session.newest_records().take(super::RECORDS_READ_MAX);
    let lost = newest.filter_map(|record| match record.what {
        EventKind::Withheld { from: sender, detail, why }
            if sender == from && record.who == Some(to) =>
        {
            Some((record.at, detail, why))
        }
        _ => None,
    });
    for (at, detail, why) in lost.take(8) {
        let ago = event_glyphs::ago(run.scene.now, at);
        let text = format!(
            "✗ {} {ago}: {}",
            message_label::name_without_value(&detail, None),
            event_glyphs::withheld(why)
        );
        lines.push(name_value_row(options, "dropped", StyleRole::Lost, text));
    }
    lines
}

/// Describes a record and its causes, including missing messages. Clicking a cause selects it.
fn record_rows<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, id: EventId) -> Lines<'a> {
    let Some(record) = run.session.record(id) else {
        let row =
            Row::new(options.theme).say(StyleRole::Muted, " in the future, or no longer recorded");
        return vec![(row, Selection::Nothing)];
    };
    let (glyph, style) = event_glyphs::mark(record);
    let named = run.words();
    let when = format!("{}, {}", record.at, event_glyphs::ago(run.scene.now, record.at));
    let mut lines = vec![
        (
            name_value_row(
                options,
                "event",
                style,
                format!("{glyph} {}", run.session.rename(&event_glyphs::describe(record, named))),
            ),
            Selection::Nothing,
        ),
        (name_value_row(options, "time", StyleRole::Text, when), Selection::Nothing),
    ];
    for cause in &record.because {
        let name = match cause {
            CausalParent::Of(_) => "caused by",
            CausalParent::LackOf(_) => "missing",
        };
        let known = run.session.record(cause.id());
        let text = known.map_or_else(
            || "no longer recorded".to_owned(),
            |cause| run.session.rename(&event_glyphs::describe(cause, named)),
        );
        let row = name_value_row(options, name, StyleRole::Text, format!("{} ", cause.id()))
            .say(StyleRole::Text, text);
        lines.push((row, Selection::Record(cause.id())));
    }
    if record.because.is_empty() {
        lines.push((
            name_value_row(options, "caused by", StyleRole::Muted, "no earlier event"),
            Selection::Nothing,
        ));
    }
    let found = run.standing.iter().filter(|finding| finding.event == id);
    for finding in
        found.filter(|finding| !outage_or_gray_failure::is_plain_outage(run.session, finding))
    {
        let (glyph, style) = severity_glyph(finding.grade);
        let text = format!(
            "{glyph} {}: {}",
            display_names::for_property(finding.property).violation,
            run.session.rename(&finding.text)
        );
        lines.push((name_value_row(options, "violation", style, text), Selection::Nothing));
    }
    lines
}

/// Builds the rows shown when nothing is selected: the result of each property check so far, and
/// each on/off setting.
fn run_rows<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, size: Size) -> Vec<Row<'a>> {
    let mut verdicts = run.session.verdicts();
    verdicts.retain(|verdict| !is_only_outages(run.session, verdict));
    verdicts.order_by_key(|verdict| verdict.state == State::Held);
    let mut lines = Vec::new();
    for verdict in &verdicts {
        let (glyph, style) = severity_glyph(verdict.grade);
        let times = if verdict.count > 1 { format!(" ×{}", verdict.count) } else { String::new() };
        let first = verdict.at.map_or_else(String::new, |at| format!(" at {at}"));
        let room = usize::from(size.width).saturating_sub(VERDICT_COLUMN);
        let fit = |head: String| first_fit([format!("{head}{times}{first}"), head + &times], room);
        // A check of severity `Deviation` looks for an anomaly instead of checking a guarantee.
        // Report it as "seen" or "not seen", since "held" would make no sense.
        let (style, text) = match (verdict.state, verdict.grade) {
            (State::Held, Severity::Deviation) => (StyleRole::Muted, "– not seen".to_owned()),
            (State::Held, _) => (StyleRole::Healthy, "✓ held".to_owned()),
            (_, Severity::Deviation) => (style, fit(format!("{glyph} seen"))),
            (state, _) => (style, fit(format!("{glyph} {}", state.word()))),
        };
        let names = display_names::for_property(verdict.property);
        let is_error = verdict.grade == Severity::Deviation;
        let name = if is_error { names.violation } else { names.guarantee };
        lines.push(verdict_row(options, name, style, text));
    }
    for (switch, on) in &run.scene.switches {
        let text = if *on { "on" } else { "off" };
        lines.push(verdict_row(
            options,
            &mechanisms::setting_title(switch),
            StyleRole::Muted,
            text.to_owned(),
        ));
    }
    lines
}

/// Returns whether a check was violated only by nodes that were crashed, paused or partitioned.
fn is_only_outages(session: &Session, verdict: &Verdict) -> bool {
    let raised = session.signals().filter_map(Signal::raised);
    let mut raised = raised.filter(|found| found.property == verdict.property);
    verdict.state == State::Violated
        && raised.all(|found| {
            outage_or_gray_failure::was_plain_outage(
                session,
                found.property,
                found.subject,
                found.at,
            )
        })
}

fn verdict_row<'a>(
    options: &ViewOptions<'a>,
    name: &str,
    style: StyleRole,
    text: String,
) -> Row<'a> {
    let mut row = Row::new(options.theme).say(StyleRole::Text, format!(" {name}"));
    row.tab(VERDICT_COLUMN);
    row.say(style, text)
}
