//! The inspector pane: details of the selected node, client, monitor, link or trace record. With no
//! selection, it shows the leader and whether each checked property holds.
//!
//! `contents` picks the function that describes the selection. Most rows are a name and a value,
//! and `render` wraps and scrolls them:
//!
//! ```text
//!  state         follower
//!  disk          durable, all synced
//!  clock         accurate
//! ```
//!
//! Oracles check properties while the run goes on. A *finding* is one violation, and a *verdict* is
//! the result for one property so far. `Session::rename` replaces raw ids in a text with the names
//! that the run uses for them.

use std::cmp::Reverse;

use faultlab_lab::session::outage_or_gray_failure;
use faultlab_lab::text::fault_descriptions::names;
use faultlab_lab::text::{durations, message_label, trace_record};
use faultlab_lab::trace_queries::received_messages;
use faultlab_lab::{FaultStatus, Session, assessment};
use faultlab_protocols::oracles::{Finding, Severity, Signal, State, Verdict, display_names};
use faultlab_protocols::{faults, mechanisms};
use faultlab_sim::event_and_timer_text::{self, timer_title};
use faultlab_sim::{
    Address, CausalParent, CrashDurability, EventId, EventKind, Inspection, NodeSnapshot,
    ProcessState, Span,
};
use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::{Rect, Size};

use super::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use super::{
    RECORDS_READ_MAX, VALUE_COLUMN, client_vs_monitor_health, clients, draw_pane_border,
    name_value_row, scroll_of,
};
use crate::tui::widgets::event_glyphs;
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::styled_row::{Row, first_fit, rows};
use crate::tui::widgets::theme::StyleRole;

/// Number of log entries requested from a node, which is more than fit on screen.
const LOG_ROWS: usize = 64;
/// Maximum number of peers whose last message is listed.
const PEERS_MAX: usize = 8;
/// Maximum number of a node's key-value pairs that are listed.
const STORE_ENTRIES_MAX: usize = 16;
/// Maximum number of messages in flight that are listed for a link.
const IN_FLIGHT_MAX: usize = 32;
/// Maximum number of dropped messages that are listed for a link.
const DROPPED_MAX: usize = 8;
/// The screen column at which a check's result, such as "held", starts in its row.
const VERDICT_COLUMN: usize = 27;

/// The pane that shows details of the selection.
#[derive(Debug)]
pub(crate) struct Inspector;

/// A row of the inspector.
struct Line<'a> {
    row: Row<'a>,
    /// The item that a click selects.
    target: Selection,
}

impl<'a> Line<'a> {
    /// Creates a line that is not clickable.
    const fn plain(row: Row<'a>) -> Line<'a> {
        Line { row, target: Selection::Nothing }
    }
}

/// What the inspector shows about one selection.
struct Contents<'a> {
    /// The name of the selection, for the pane's border.
    name: String,
    lines: Vec<Line<'a>>,
}

impl<'a> Contents<'a> {
    fn plain(name: String, rows: Vec<Row<'a>>) -> Contents<'a> {
        Contents { name, lines: rows.into_iter().map(Line::plain).collect() }
    }
}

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
        let Contents { name, lines } = contents(run, options, area.as_size());
        let note = Row::new(options.theme).say(StyleRole::Accent, format!(" {name} "));
        let inner = draw_pane_border(self, &note, options, area, buf);

        let mut wrapped = Vec::new();
        for Line { row, target } in lines {
            let rows = row.wrapped(inner.width.into(), VALUE_COLUMN);
            wrapped.extend(rows.into_iter().map(|row| Line { row, target }));
        }

        let viewport = Viewport::within(scroll_of(Pane::Inspector, options), wrapped.len(), inner);
        // If the lines overflow, the row after the last visible one holds the scroll hint.
        if let Some(hint_area) = rows(inner).nth(viewport.shown) {
            let hint = Row::new(options.theme).say(StyleRole::Muted, viewport.hint());
            hint.draw_right(hint_area, 0, buf);
        }
        for (line, row_area) in wrapped[viewport.range()].iter().zip(rows(inner)) {
            line.row.draw(row_area, buf);
            if line.target != Selection::Nothing {
                hits.push(Hit { area: row_area, pane: Pane::Inspector, target: line.target });
            }
        }
    }
}

/// Describes the selected node, client or link, or else the selected event. If nothing is selected,
/// describes the leader and the checks.
fn contents<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, size: Size) -> Contents<'a> {
    let selection = match (options.target, options.event) {
        (Selection::Nothing, Some(event)) => Selection::Record(event),
        (target, _) => target,
    };
    match selection {
        Selection::Member(member) => {
            let rows = match member {
                node if node.is_node() => node_rows(run, options, node, LOG_ROWS, size),
                Address::Monitor(_) => {
                    client_vs_monitor_health::monitor_rows(run, options, member, size)
                }
                client => client_rows(run, options, client),
            };
            Contents::plain(member.to_string(), rows)
        }
        Selection::Link(from, to) => {
            Contents::plain(format!("{from} → {to}"), link_rows(run, options, from, to))
        }
        Selection::Record(id) => {
            Contents { name: format!("event {id}"), lines: record_lines(run, options, id) }
        }
        Selection::Nothing => {
            let node = assessment::leaders(run.snapshot)
                .first()
                .map_or(Address::Node(1), |leader| leader.address);
            // Ask for no log entries, so that the checks follow the state of the node directly.
            let mut rows = node_rows(run, options, node, 0, size);
            rows.push(heading(options, "checks and settings"));
            rows.extend(check_and_setting_rows(run, options, size));
            Contents::plain(format!("{node} and the checks"), rows)
        }
    }
}

/// Describes a node, with at most `log_entries` entries of its log.
fn node_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    address: Address,
    log_entries: usize,
    size: Size,
) -> Vec<Row<'a>> {
    let Some(inspection) = run.session.inspect(address, log_entries) else { return Vec::new() };
    let Inspection { node, report, .. } = &inspection;

    let mut rows = vec![state_row(run, options, node)];
    rows.extend(node_fault_rows(run, options, node));
    rows.extend(client_vs_monitor_health::node_rows(run, options, node.address, size));

    if node.is_crashed() {
        rows.push(heading(options, "last state before the crash"));
    }
    // Add a row for each field in the node's own state report, including its term.
    for (name, value) in &report.rows {
        rows.push(name_value_row(options, name, StyleRole::Text, value.clone()));
    }
    rows.extend(timer_rows(run, options, &inspection));

    if shows_disk(run, node) {
        rows.push(disk_row(options, node));
    }
    rows.push(clock_row(options, node));
    rows.extend(inbox_row(options, node));
    rows.extend(observation_rows(run, options, node.address));
    rows.extend(log_rows(run, options, &inspection));
    if !report.store.is_empty() {
        rows.push(store_row(run, options, &report.store));
    }
    rows
}

fn state_row<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, node: &NodeSnapshot) -> Row<'a> {
    let role = run.terminology().role(node.status.role);
    match node.process_state {
        ProcessState::Up => name_value_row(options, "state", StyleRole::Text, role),
        state => name_value_row(
            options,
            "state",
            StyleRole::Active,
            format!("{}, was {role}", state.name()),
        ),
    }
}

fn node_fault_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    node: &NodeSnapshot,
) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    for id in &node.faults {
        if let Some((fault, status)) = run.faults.iter().find(|(fault, _)| fault.id == *id) {
            let class = faults::class(&fault.spec).title();
            let variant = faults::variant(&fault.spec).title();
            let text = format!("{id} {}: {class}, {variant}", status.title());
            rows.push(name_value_row(options, "fault", status_style(*status), text));
        }
    }
    rows
}

fn timer_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    inspection: &Inspection,
) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    for (timer, due) in &inspection.timers {
        let title = timer_title(timer);
        let text = match inspection.node.process_state {
            ProcessState::Paused => format!("{title}, paused"),
            _ => {
                format!(
                    "{title} in {}",
                    event_and_timer_text::format_duration(due.since(run.snapshot.now))
                )
            }
        };
        rows.push(name_value_row(options, "timer", StyleRole::Text, text));
    }
    rows
}

/// Returns whether to show a node's disk status. For a service instance, it is shown only if the
/// disk is faulty.
fn shows_disk(run: &RunView<'_>, node: &NodeSnapshot) -> bool {
    let durability = node.durability;
    run.session.scenario().services().is_none() || durability != CrashDurability::Durable
}

fn disk_row<'a>(options: &ViewOptions<'a>, node: &NodeSnapshot) -> Row<'a> {
    let durability = node.durability.name();
    let text = match node.unsynced {
        0 => format!("{durability}, all synced"),
        writes => format!("{durability}, {writes} not synced yet"),
    };
    name_value_row(options, "disk", StyleRole::Text, text)
}

/// Describes how far a node's clock is from simulated time, and its drift in parts per million.
fn clock_row<'a>(options: &ViewOptions<'a>, node: &NodeSnapshot) -> Row<'a> {
    if node.clock_offset_us == 0 && node.clock_drift_ppm == 0 {
        return name_value_row(options, "clock", StyleRole::Text, "accurate");
    }
    let offset = event_and_timer_text::format_duration(Span(node.clock_offset_us.unsigned_abs()));
    let direction = if node.clock_offset_us < 0 { "behind" } else { "ahead" };
    let drift = match node.clock_drift_ppm {
        0 => String::new(),
        ppm => format!(", drifts {ppm:+} ppm"),
    };
    name_value_row(options, "clock", StyleRole::Active, format!("{offset} {direction}{drift}"))
}

/// Describes a node's queue, if events are waiting or a fault has slowed the node.
fn inbox_row<'a>(options: &ViewOptions<'a>, node: &NodeSnapshot) -> Option<Row<'a>> {
    // `service` is the time that the node takes to handle one event.
    let text = match (node.inbox, node.service) {
        (0, Span::ZERO) => return None,
        (queued, Span::ZERO) => format!("{queued} queued"),
        (queued, service_time) => {
            format!(
                "{queued} queued, each event takes {}",
                event_and_timer_text::format_duration(service_time)
            )
        }
    };
    Some(name_value_row(options, "inbox", StyleRole::Active, text))
}

/// Lists what a node can observe of the others: the last message from each, or silence.
fn observation_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    node: Address,
) -> Vec<Row<'a>> {
    let mut rows = vec![heading(options, "what it can observe: the last messages")];

    let last_messages = received_messages::latest_messages(run.session, &[node]);
    let mut newest_first: Vec<_> = last_messages.iter().collect();
    newest_first.sort_by_key(|(_, message)| Reverse(message.at));
    for (from, message) in newest_first.into_iter().take(PEERS_MAX) {
        let text = format!("{}, {}", message.label, durations::ago(run.snapshot.now, message.at));
        rows.push(name_value_row(options, &format!("from {from}"), StyleRole::Text, text));
    }
    let unlisted = last_messages.len().saturating_sub(PEERS_MAX);
    if unlisted > 0 {
        rows.push(name_value_row(options, "", StyleRole::Muted, format!("and {unlisted} more")));
    }

    let peers = run.snapshot.nodes.iter().map(|peer| peer.address).filter(|peer| *peer != node);
    let silent: Vec<Address> = peers.filter(|peer| !last_messages.contains_key(peer)).collect();
    if !silent.is_empty() {
        rows.push(name_value_row(
            options,
            "none lately",
            StyleRole::Error,
            names(&silent, PEERS_MAX),
        ));
    }
    rows
}

/// Lists a node's log, newest first. A glyph and a word mark whether each entry is committed.
fn log_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    inspection: &Inspection,
) -> Vec<Row<'a>> {
    // Label log entries with the first letter of the protocol's word for an entry, or else for an
    // epoch: `t4` for term 4.
    let terms = run.terminology();
    let epoch_word = if terms.entry.is_empty() { terms.epoch } else { terms.entry };
    let letter = epoch_word.get(..1);
    let committed = if terms.decided.is_empty() { "committed" } else { terms.decided };

    let mut rows = Vec::new();
    for entry in inspection.report.log.iter().rev() {
        let name = if rows.is_empty() { "log" } else { "" };
        let (glyph, style, status) = if entry.decided {
            ('✓', StyleRole::Text, committed.to_owned())
        } else {
            ('…', StyleRole::Candidate, format!("not {committed}"))
        };
        let epoch = letter.map_or_default(|letter| format!("{letter}{} ", entry.epoch));
        let text =
            format!("{glyph} {:>4} {epoch}{:<18}", entry.slot, run.session.rename(&entry.text));
        rows.push(name_value_row(options, name, style, text).say(StyleRole::Muted, status));
    }
    rows
}

fn store_row<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, store: &[(u64, u64)]) -> Row<'a> {
    let text = store
        .iter()
        .take(STORE_ENTRIES_MAX)
        .map(|(key, value)| format!("k{key}={}", run.session.names().value(*value)))
        .join(" ");
    name_value_row(options, "store", StyleRole::Text, text)
}

fn client_rows<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, client: Address) -> Vec<Row<'a>> {
    let mut rows = vec![heading(options, "requests, newest first")];
    for request in &clients::recent_requests(run, client) {
        let (_, serial) = request.call;
        let mut row = Row::new(options.theme).say(StyleRole::Muted, format!(" #{serial:<6}"));
        if request.ended.is_none() {
            clients::append_pending(&mut row, request, run.snapshot.now);
            row.add(StyleRole::Text, run.session.rename(&format!(": {}", request.op)));
        } else {
            clients::append_outcome(&mut row, request, run);
        }
        rows.push(row);
    }
    rows
}

/// Describes a link: its faults, its messages in flight, and those that it dropped recently.
fn link_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    from: Address,
    to: Address,
) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    for link in run.snapshot.links.iter().filter(|link| link.from == from && link.to == to) {
        let effect = if link.cut { "⊘ blocked" } else { "≈ degraded" };
        let fault = run.faults.iter().find(|(fault, _)| fault.id == link.fault);
        let spec = fault.map_or_default(|(fault, _)| format!(", {}", fault.spec));
        let text = format!("{} {effect}{spec}", link.fault);
        rows.push(name_value_row(options, "fault", StyleRole::Active, text));
    }
    if rows.is_empty() {
        rows.push(name_value_row(options, "fault", StyleRole::Text, "none"));
    }

    let flights =
        run.snapshot.flights.iter().filter(|flight| flight.from == from && flight.to == to);
    for flight in flights.take(IN_FLIGHT_MAX) {
        let remaining = event_and_timer_text::format_duration(flight.due.since(run.snapshot.now));
        let text =
            format!("{} {}, arrives in {remaining}", flight.summary.kind.glyph, flight.summary);
        rows.push(name_value_row(options, "in flight", StyleRole::Message, text));
    }

    rows.extend(dropped_rows(run, options, from, to));
    rows
}

fn dropped_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    from: Address,
    to: Address,
) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    for record in run.session.newest_records().take(RECORDS_READ_MAX) {
        let EventKind::Dropped { from: sender, detail, why } = record.what else { continue };
        if sender != from || record.who != Some(to) {
            continue;
        }

        let name = message_label::name_without_value(&detail, None);
        let ago = durations::ago(run.snapshot.now, record.at);
        let text = format!("✗ {name} {ago}: {}", trace_record::withheld(why));
        rows.push(name_value_row(options, "dropped", StyleRole::Lost, text));
        if rows.len() == DROPPED_MAX {
            break;
        }
    }
    rows
}

/// Describes a record and its causes, including missing messages. Clicking a cause selects it.
fn record_lines<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, id: EventId) -> Vec<Line<'a>> {
    let Some(record) = run.session.record(id) else {
        let row =
            Row::new(options.theme).say(StyleRole::Muted, " in the future, or no longer recorded");
        return vec![Line::plain(row)];
    };

    let (glyph, style) = event_glyphs::mark(record);
    let description = run.session.rename(&trace_record::describe(record, run.terminology()));
    let time = format!("{}, {}", record.at, durations::ago(run.snapshot.now, record.at));
    let mut lines = vec![
        Line::plain(name_value_row(options, "event", style, format!("{glyph} {description}"))),
        Line::plain(name_value_row(options, "time", StyleRole::Text, time)),
    ];

    for cause in &record.because {
        lines.push(cause_line(run, options, *cause));
    }
    if record.because.is_empty() {
        let row = name_value_row(options, "caused by", StyleRole::Muted, "no earlier event");
        lines.push(Line::plain(row));
    }

    // List the violations that this record raised and that have not cleared since.
    for finding in run.active_findings {
        // Skip a gray failure or false alarm whose node is in fact crashed, paused or partitioned.
        if finding.event == id && !outage_or_gray_failure::is_plain_outage(run.session, finding) {
            lines.push(Line::plain(violation_row(run, options, finding)));
        }
    }
    lines
}

fn cause_line<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, cause: CausalParent) -> Line<'a> {
    let name = match cause {
        CausalParent::Of(_) => "caused by",
        CausalParent::LackOf(_) => "missing",
    };
    let description = match run.session.record(cause.id()) {
        Some(record) => run.session.rename(&trace_record::describe(record, run.terminology())),
        None => "no longer recorded".to_owned(),
    };
    let row = name_value_row(options, name, StyleRole::Text, format!("{} ", cause.id()))
        .say(StyleRole::Text, description);
    Line { row, target: Selection::Record(cause.id()) }
}

fn violation_row<'a>(run: &RunView<'_>, options: &ViewOptions<'a>, finding: &Finding) -> Row<'a> {
    let (glyph, style) = severity_glyph(finding.grade);
    let violation = display_names::for_property(finding.property).violation;
    let text = format!("{glyph} {violation}: {}", run.session.rename(&finding.text));
    name_value_row(options, "violation", style, text)
}

/// Builds the rows shown when nothing is selected: the result of each property check so far, and
/// each on/off setting.
fn check_and_setting_rows<'a>(
    run: &RunView<'_>,
    options: &ViewOptions<'a>,
    size: Size,
) -> Vec<Row<'a>> {
    let mut verdicts = run.session.verdicts();
    verdicts.retain(|verdict| !is_only_outages(run.session, verdict));
    // Sort the properties that hold to the end, so that violations come first.
    verdicts.sort_by_key(|verdict| verdict.state == State::Held);

    let mut rows: Vec<Row<'a>> =
        verdicts.iter().map(|verdict| check_row(options, verdict, size)).collect();
    for (switch, is_on) in &run.snapshot.switches {
        let text = if *is_on { "on" } else { "off" };
        let name = mechanisms::setting_title(switch);
        rows.push(verdict_row(options, &name, StyleRole::Muted, text.to_owned()));
    }
    rows
}

fn check_row<'a>(options: &ViewOptions<'a>, verdict: &Verdict, size: Size) -> Row<'a> {
    // A check of severity `Deviation` looks for an anomaly instead of checking a guarantee. Report
    // it as "seen" or "not seen", since "held" would make no sense.
    let is_anomaly = verdict.severity == Severity::Deviation;
    let names = display_names::for_property(verdict.property);
    let name = if is_anomaly { names.violation } else { names.guarantee };

    if verdict.state == State::Held {
        return if is_anomaly {
            verdict_row(options, name, StyleRole::Muted, "– not seen".to_owned())
        } else {
            verdict_row(options, name, StyleRole::Healthy, "✓ held".to_owned())
        };
    }

    let (glyph, style) = severity_glyph(verdict.severity);
    let state = if is_anomaly { "seen" } else { verdict.state.word() };
    let count = if verdict.count > 1 { format!(" ×{}", verdict.count) } else { String::new() };
    let time = verdict.at.map_or_default(|at| format!(" at {at}"));
    let wordings = [format!("{glyph} {state}{count}{time}"), format!("{glyph} {state}{count}")];
    let width = usize::from(size.width).saturating_sub(VERDICT_COLUMN);
    verdict_row(options, name, style, first_fit(wordings, width))
}

/// Returns whether all of a check's violations are gray failures or false alarms that
/// `was_plain_outage` discounts, as at a crashed, paused or partitioned node. Reporting such a
/// check as violated would mislead.
fn is_only_outages(session: &Session, verdict: &Verdict) -> bool {
    if verdict.state != State::Violated {
        return false;
    }
    session
        .signals()
        .filter_map(Signal::raised)
        .filter(|finding| finding.property == verdict.property)
        .all(|finding| {
            let Finding { property, subject, at, .. } = *finding;
            outage_or_gray_failure::was_plain_outage(session, property, subject, at)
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

fn heading<'a>(options: &ViewOptions<'a>, text: &'static str) -> Row<'a> {
    Row::new(options.theme).say(StyleRole::Title, " ").say(StyleRole::Title, text)
}

const fn status_style(status: FaultStatus) -> StyleRole {
    match status {
        FaultStatus::Latent => StyleRole::Dormant,
        FaultStatus::Active => StyleRole::Active,
        FaultStatus::Healed => StyleRole::Healed,
    }
}

const fn severity_glyph(severity: Severity) -> (char, StyleRole) {
    match severity {
        Severity::Deviation | Severity::Breach => ('◆', StyleRole::Error),
        Severity::Failure => ('✗', StyleRole::Failure),
        Severity::Stall => ('‖', StyleRole::Failure),
    }
}
