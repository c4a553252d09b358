//! The chain pane: faults, errors and failures in three columns, called lanes. It claims that a
//! fault caused a failure only if causal analysis has linked them.

use std::collections::{BTreeMap, BTreeSet};

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::view_inputs::{Hit, Pane, RunView, Selection, View, ViewOptions};
use super::{draw_pane_border, is_selected, milestones_so_far};
use crate::causes::{Confirmed, Containment, Named};
use crate::lab::session::outage_or_gray_failure;
use crate::lab::text::fault_descriptions::{describe_with_status, mark};
use crate::lab::{Fault, FaultStatus, MilestoneEvent};
use crate::oracles::{Finding, Severity, Signal, Subject, display_names};
use crate::sim::{EventId, FaultId};
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::{Row, rows};
use crate::tui::widgets::theme::StyleRole;
use crate::tui::widgets::{event_glyphs, styled_row};
use crate::{causes, faults, mechanisms};

/// Minimum pane width for showing the fault, error and failure columns side by side.
const LANES_MIN_WIDTH: u16 = 60;
/// Maximum number of faults listed, newest first.
const FAULTS_MAX: usize = 32;
/// Maximum number of recent findings that `past_error` searches for the latest error that has
/// ended.
const FINDINGS_MAX: usize = 2_000;
/// Number of rows per fault: one for its failure class, and one for its subtype and target.
const FAULT_ROWS: usize = 2;

/// The pane that shows the fault → error → failure chain.
#[derive(Debug)]
pub struct Chain;

/// One fault, error or failure in the pane. `name` and `detail` each list alternative texts, from
/// longest to shortest.
#[derive(Debug)]
struct Entry {
    style: StyleRole,
    /// Alternative names for the fault, error or failure, longest first. If none fits, the last one
    /// is wrapped.
    name: Vec<String>,
    /// Alternative texts to show after the name, longest first. Omitted if none fits.
    detail: Vec<String>,
    /// The trace event that is selected when the user clicks this row, if any.
    target: Selection,
}

impl Entry {
    fn new(style: StyleRole, name: impl IntoIterator<Item = String>, target: Selection) -> Entry {
        Entry { style, name: name.into_iter().collect(), detail: Vec::new(), target }
    }

    /// Creates an empty row, used to keep the fault, error and failure columns aligned.
    fn blank() -> Entry {
        Entry::new(StyleRole::Text, [], Selection::Nothing)
    }

    fn is_blank(&self) -> bool {
        self.name.is_empty()
    }

    /// Formats the name and detail as rows of at most `width` columns, wrapping instead of
    /// truncating.
    fn rows<'a>(&self, options: &ViewOptions<'a>, width: u16) -> Vec<(Row<'a>, Selection)> {
        let width = usize::from(width);
        let row = |text: &str| Row::new(options.theme).say(self.style, text.to_owned());
        let fits = |row: &Row<'_>| row.width() <= width;
        if let Some(name) = self.name.iter().map(|name| row(name)).find(fits) {
            let mut full =
                self.detail.iter().map(|it| name.clone().say(StyleRole::Muted, it.clone()));
            return vec![(full.find(fits).unwrap_or(name), self.target)];
        }
        let lines = wrapped(self.name.last().map_or("", |it| it.trim()), width.saturating_sub(2));
        let indents = std::iter::once("").chain(std::iter::repeat("  "));
        let lines = indents.zip(lines).map(|(indent, line)| format!("{indent}{line}"));
        lines.map(|line| (row(&line), self.target)).collect()
    }
}

/// The contents of the pane's three columns (faults, errors and failures), each from top to bottom.
type ChainColumns = [Vec<Entry>; 3];

impl View for Chain {
    fn pane(&self) -> Pane {
        Pane::Chain
    }

    fn title(&self) -> &'static str {
        "Chain"
    }

    fn render(
        &self,
        run: &RunView<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let inner = draw_pane_border(self, &Row::new(options.theme), options, area, buf);
        if inner.is_empty() {
            return;
        }
        let widths = [inner.width * 9 / 25, inner.width * 17 / 50];
        let lanes = chain_columns(run);
        if lanes.iter().all(Vec::is_empty) {
            let text = "No faults yet. Press 1-9 to inject one.";
            Row::new(options.theme)
                .say(StyleRole::Muted, " ")
                .say(StyleRole::Text, text)
                .draw(inner, buf);
            let planned = event_glyphs::next_planned(run.session);
            let row = planned
                .map(|text| Row::new(options.theme).say(StyleRole::Muted, format!(" {text}")));
            if let (Some(row), Some(place)) = (row, rows(inner).nth(1)) {
                row.draw(place, buf);
            }
            return;
        }
        if inner.height < 2 {
            summary(run, options).draw(inner, buf);
            return;
        }
        if inner.width < LANES_MIN_WIDTH {
            draw_single_column(&lanes, options, inner, buf, hits);
            return;
        }
        let widths = [widths[0], widths[1], inner.width - widths[0] - widths[1]];
        let mut x = inner.x;
        for (lane, (entries, name)) in lanes.iter().zip(["FAULT", "ERROR", "FAILURE"]).enumerate() {
            let place = Rect { x, width: widths[lane], ..inner };
            draw_column(name, lane, entries, options, place, buf, hits);
            x = place.right();
        }
    }
}

/// Returns the style role for a fault's status.
pub(super) const fn status_style(status: FaultStatus) -> StyleRole {
    match status {
        FaultStatus::Dormant => StyleRole::Dormant,
        FaultStatus::Active => StyleRole::Active,
        FaultStatus::Healed => StyleRole::Healed,
    }
}

/// Draws one column of the pane (faults, errors or failures), with its name on the pane's top
/// border.
fn draw_column(
    name: &str,
    lane: usize,
    entries: &[Entry],
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let style = [StyleRole::Active, StyleRole::Error, StyleRole::Failure][lane];
    let head = Rect { y: area.y - 1, height: 1, ..area };
    let indent = if lane == 0 { 11 } else { 0 };
    let inset = Rect { x: head.x + indent, width: head.width.saturating_sub(indent), ..head };
    let arrow = if lane == 0 { " " } else { "→ " };
    Row::new(options.theme)
        .say(StyleRole::Muted, arrow)
        .say(style, format!("{name} "))
        .draw(inset, buf);
    let area = Rect { width: area.width.saturating_sub(1), ..area };
    let mut lines: Vec<_> =
        entries.iter().flat_map(|entry| entry.rows(options, area.width)).collect();
    while lines.last().is_some_and(|(row, _)| row.is_empty()) {
        lines.pop();
    }
    if lines.len() > usize::from(area.height) {
        let hidden = lines.split_off(usize::from(area.height).saturating_sub(1));
        let hidden = hidden.iter().filter(|(row, _)| !row.is_empty()).count();
        let more = format!("  +{}", styled_row::count(hidden, "more line"));
        lines.push((Row::new(options.theme).say(StyleRole::Muted, more), Selection::Nothing));
    }
    for (line, place) in lines.iter().zip(rows(area)) {
        draw_line(line, options, place, buf, hits);
    }
}

fn draw_line(
    (row, target): &(Row<'_>, Selection),
    options: &ViewOptions<'_>,
    place: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    row.draw(place, buf);
    if is_selected(options, *target) {
        styled_row::select(place, options.theme, buf);
    }
    hits.push(Hit { area: place, pane: Pane::Chain, target: *target });
}

/// Summarises the chain in one row: `F1● crash-stop → ◆ no leader → ✖ slow request +3`.
fn summary<'a>(run: &RunView<'_>, options: &ViewOptions<'a>) -> Row<'a> {
    let mut row = Row::new(options.theme).say(StyleRole::Text, " ");
    let newest = run.faults.iter().rev().max_by_key(|(_, status)| *status != FaultStatus::Healed);
    match newest {
        Some((fault, status)) => {
            let text =
                format!("{}{} {}", fault.id, status.glyph(), faults::class(&fault.spec).title());
            row.add(status_style(*status), text);
        }
        None => row.add(StyleRole::Muted, "no fault"),
    }
    let active = active_findings(run);
    for (is_failure_lane, none) in [(false, "no error"), (true, "no failure")] {
        row.add(StyleRole::Muted, " → ");
        let of_lane = |finding: &&&Finding| is_failure(finding.grade) == is_failure_lane;
        let found: Vec<&Finding> = active.iter().filter(of_lane).copied().collect();
        match found.last() {
            Some(finding) => {
                let (glyph, style) = severity_glyph(finding.grade);
                let more =
                    if found.len() > 1 { format!(" +{}", found.len() - 1) } else { String::new() };
                row.add(
                    style,
                    format!("{glyph} {}{more}", display_names::error_name(finding.property)),
                );
            }
            None => row.add(StyleRole::Muted, none),
        }
    }
    row
}

/// Draws the narrow layout: a single list of failures, errors and faults, with each row labelled by
/// its kind.
fn draw_single_column(
    lanes: &ChainColumns,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let x = (area.x + 9).min(area.right());
    let width = area.right() - x;
    let lines = lanes.iter().zip(["fault", "error", "failure"]).rev().flat_map(|(lane, name)| {
        let entries = lane.iter().filter(|entry| !entry.is_blank());
        entries.flat_map(move |entry| entry.rows(options, width)).map(move |line| (name, line))
    });
    for ((name, line), place) in lines.zip(rows(area)) {
        Row::new(options.theme).say(StyleRole::Muted, format!(" {name}")).draw(place, buf);
        draw_line(&line, options, Rect { x, width, ..place }, buf, hits);
    }
}

/// Returns the active findings, except those that only reflect a node being crashed, paused or
/// partitioned.
fn active_findings<'a>(run: &RunView<'a>) -> Vec<&'a Finding> {
    let all = run.standing.iter().copied();
    all.filter(|finding| !outage_or_gray_failure::is_plain_outage(run.session, finding)).collect()
}

/// Builds the fault, error and failure columns: first the analysed causal chains, then the
/// remaining faults and active findings.
fn chain_columns(run: &RunView<'_>) -> ChainColumns {
    let names = FaultContext::read(run);
    let mut lanes = ChainColumns::default();
    for chain in run.chains {
        append_chain(&names, chain, &mut lanes);
    }
    let in_chain = |id| run.chains.iter().any(|c| c.faults.iter().any(|named| named.fault == id));
    let newest_first = run.faults.iter().rev().filter(|(fault, _)| !in_chain(fault.id));
    let (healed, present): (Vec<_>, Vec<_>) =
        newest_first.partition(|(_, status)| *status == FaultStatus::Healed);
    let faults: Vec<_> = present.into_iter().chain(healed).take(FAULTS_MAX).collect();
    let entries = faults.iter().flat_map(|(fault, status)| fault_now(&names, fault, *status));
    lanes[0].extend(entries);
    if lanes[0].is_empty() && !active_findings(run).is_empty() {
        lanes[0].push(note(" none injected"));
    }
    let in_chain = run.chains.iter().flat_map(|c| c.errors.iter().chain(&c.failures));
    let in_chain: BTreeSet<(&str, Subject)> = in_chain.map(|f| (f.property, f.subject)).collect();
    let explains = |finding: &Finding| in_chain.contains(&(finding.property, finding.subject));
    let open: Vec<&Finding> =
        active_findings(run).into_iter().filter(|finding| !explains(finding)).collect();
    for (lane, is_failure_lane) in [(1, false), (2, true)] {
        let of_lane = |finding: &&&Finding| is_failure(finding.grade) == is_failure_lane;
        let found: Vec<&Finding> = open.iter().filter(of_lane).copied().collect();
        append_unexplained(&found, &faults, &mut lanes[lane]);
    }
    let is_empty = |lane: &[Entry]| lane.iter().all(Entry::is_blank);
    if is_empty(&lanes[1]) && !is_empty(&lanes[2]) {
        let beside_failure = lanes[2].iter().take_while(|entry| entry.is_blank()).count();
        lanes[1] = (0..beside_failure).map(|_| Entry::blank()).collect();
        lanes[1].push(past_error(run));
    }
    let has_active_fault = run.faults.iter().any(|(_, status)| *status == FaultStatus::Active);
    if has_active_fault && lanes[2].is_empty() {
        lanes[2].push(note("  none so far"));
    }
    lanes
}

/// Returns an entry for the most recent error that has ended. The pane shows it if no error is
/// active, so that every failure has an error beside it.
fn past_error(run: &RunView<'_>) -> Entry {
    let session = run.session;
    let raised = session.signals_before(session.next_record()).filter_map(Signal::raised);
    let error = raised.take(FINDINGS_MAX).find(|found| {
        !is_failure(found.grade)
            && !outage_or_gray_failure::was_plain_outage(
                session,
                found.property,
                found.subject,
                found.at,
            )
    });
    let Some(error) = error else { return note("  press w to trace it") };
    let name = format!("◇ {} (ended)", display_names::error_name(error.property));
    Entry::new(StyleRole::Muted, [name], Selection::Record(error.event))
}

fn note(text: &str) -> Entry {
    Entry::new(StyleRole::Muted, [text.to_owned()], Selection::Nothing)
}

/// Appends the findings that are not part of any causal chain to `lane`, the error or failure
/// column. Each is placed low enough that it is not beside a fault that was injected after it.
fn append_unexplained(
    findings: &[&Finding],
    faults: &[&(Fault, FaultStatus)],
    lane: &mut Vec<Entry>,
) {
    let is_later = |fault: &Fault, finding: &Finding| fault.at > finding.at;
    // Group together the findings that occurred between the same two fault injections. The key is
    // the number of later faults, so the newest group comes first.
    let mut by_interval: BTreeMap<usize, Vec<&Finding>> = BTreeMap::new();
    for finding in findings {
        let later = faults.iter().filter(|(fault, _)| is_later(fault, finding)).count();
        by_interval.entry(later).or_default().push(finding);
    }
    let top = lane.len();
    for found in by_interval.values() {
        for entry in by_property(found) {
            let beside = |row: usize| faults.get((row - top) / FAULT_ROWS);
            while beside(lane.len()).is_some_and(|(fault, _)| is_later(fault, found[0])) {
                lane.push(Entry::blank());
            }
            lane.push(entry);
        }
    }
}

const fn is_failure(grade: Severity) -> bool {
    matches!(grade, Severity::Failure | Severity::Stall)
}

/// Appends one causal chain to the fault, error and failure columns, then pads them to equal length
/// so that the next chain starts below it.
fn append_chain(names: &FaultContext<'_>, chain: &causes::Chain, lanes: &mut ChainColumns) {
    lanes[0].extend(chain.faults.iter().flat_map(|named| cause_entries(names, *named)));
    let is_mislabel = |error: &&Finding| {
        outage_or_gray_failure::was_plain_outage(
            names.run.session,
            error.property,
            error.subject,
            error.at,
        )
    };
    let errors: Vec<&Finding> = chain.errors.iter().filter(|error| !is_mislabel(error)).collect();
    lanes[1].extend(by_property(&errors));
    let failures: Vec<&Finding> = chain.failures.iter().collect();
    lanes[2].extend(by_property(&failures));
    lanes[2].extend(chain.containment.iter().flat_map(contained));
    let deepest = lanes.iter().map(Vec::len).max().unwrap_or(0);
    for lane in lanes {
        while lane.len() < deepest {
            lane.push(Entry::blank());
        }
    }
}

fn fault_now(names: &FaultContext<'_>, fault: &Fault, status: FaultStatus) -> [Entry; FAULT_ROWS] {
    let target = names.injection_events.get(&fault.id).map(|id| Selection::Record(*id));
    let target = target.unwrap_or_default();
    let name = format!(" {} {} {}", fault.id, status.glyph(), faults::class(&fault.spec).title());
    let detail = vec![format!(" ({})", status.title())];
    let head = Entry { detail, ..Entry::new(status_style(status), [name], target) };
    [head, subtype_entry(names, fault, status, target)]
}

/// Returns a row with a fault's subtype, followed by its description or, if that does not fit, its
/// target.
fn subtype_entry(
    names: &FaultContext<'_>,
    fault: &Fault,
    status: FaultStatus,
    target: Selection,
) -> Entry {
    let session = names.run.session;
    let targets = session.targets_of(fault.id).filter(|nodes| !nodes.is_empty());
    let nodes = targets.map(|nodes| event_glyphs::group(nodes.iter().copied(), 2));
    let detail = std::iter::once(describe_with_status(session, fault, status)).chain(nodes);
    let wordings = [faults::variant(&fault.spec).title(), mark(&fault.spec)];
    Entry {
        detail: detail.map(|detail| format!(": {detail}")).collect(),
        ..Entry::new(StyleRole::Text, wordings.map(|form| format!("   {form}")), target)
    }
}

/// The data needed to describe each fault and link it to its injection event.
#[derive(Debug)]
struct FaultContext<'a> {
    run: &'a RunView<'a>,
    /// The id of the trace event at which each fault was injected.
    injection_events: BTreeMap<FaultId, EventId>,
}

impl<'a> FaultContext<'a> {
    fn read(run: &'a RunView<'a>) -> FaultContext<'a> {
        let injections = milestones_so_far(run.session).filter_map(|milestone| {
            let MilestoneEvent::Injected(fault) = milestone.what else { return None };
            Some((fault, milestone.record))
        });
        let injection_events = injections.take(FAULTS_MAX).collect();
        FaultContext { run, injection_events }
    }
}

fn cause_entries(names: &FaultContext<'_>, cause: Named) -> Vec<Entry> {
    let known = names.run.faults.iter().find(|(fault, _)| fault.id == cause.fault);
    let class = known.map_or("", |(fault, _)| faults::class(&fault.spec).title());
    let (glyph, style, word) = match cause.confirmed {
        Confirmed::ButFor | Confirmed::Minimal => ('✓', StyleRole::Active, "confirmed"),
        Confirmed::Proposed => ('?', StyleRole::Dormant, "suspected"),
        Confirmed::Unconfirmed => ('✗', StyleRole::Muted, "not confirmed"),
    };
    let proof = match cause.confirmed {
        Confirmed::ButFor => ["a rerun without it passes", "passes without it"],
        Confirmed::Minimal => ["part of a minimal set of faults", "a joint cause"],
        Confirmed::Proposed => ["no rerun without it yet", "no rerun yet"],
        Confirmed::Unconfirmed => ["a rerun without it fails too", "fails without it too"],
    };
    let (id, target) = (cause.fault, Selection::Record(cause.via));
    let wordings = [format!(" {glyph} {id} {word}: {class}"), format!(" {glyph} {id} {class}")];
    let variant = known.map(|(fault, status)| subtype_entry(names, fault, *status, target));
    let entries = [Entry::new(style, wordings, target)].into_iter().chain(variant);
    entries.chain([rerun_entry(proof, target)]).collect()
}

fn contained(stop: &Containment) -> [Entry; 2] {
    let (glyph, proof) = match stop.confirmed {
        Some(true) => (" ✓", ["a rerun without it fails", "fails without it"]),
        Some(false) => (" ✗", ["a rerun without it passes too", "passes without it"]),
        None => ("", ["always on, so not tested", "always on"]),
    };
    let name = format!("▣ contained by {}{glyph}", mechanisms::title(stop.by));
    let target = Selection::Record(stop.at);
    [Entry::new(StyleRole::Contained, [name], target), rerun_entry(proof, target)]
}

/// Returns an indented row with the result of rerunning the scenario with one thing changed, such
/// as "passes without it".
fn rerun_entry(wordings: [&str; 2], target: Selection) -> Entry {
    Entry::new(StyleRole::Muted, wordings.map(|form| format!("   {form}")), target)
}

/// Groups findings by display name and returns one row per group, showing its newest finding and a
/// count. A failure gets a second row with its failure class.
fn by_property(findings: &[&Finding]) -> Vec<Entry> {
    let name = causes::error_name;
    let mut properties: Vec<(&Finding, usize)> = Vec::new();
    for finding in findings {
        match properties.iter_mut().find(|(other, _)| name(other) == name(finding)) {
            Some((newest, number)) => {
                *number += 1;
                if newest.at <= finding.at {
                    *newest = finding;
                }
            }
            None => properties.push((finding, 1)),
        }
    }
    properties.sort_by_key(|(finding, _)| std::cmp::Reverse((finding.grade, finding.at)));
    let entry = |(finding, number): (&Finding, usize)| {
        let (glyph, style) = severity_glyph(finding.grade);
        let times = if number > 1 { format!(" ×{number}") } else { String::new() };
        let target = Selection::Record(finding.event);
        let subject = match finding.subject {
            Subject::World => None,
            Subject::Call(client, _) => Some(format!(" ({client})")),
            subject => Some(format!(" ({subject})")),
        };
        let name = format!("{glyph} {}", name(finding));
        let head = Entry {
            detail: std::iter::once(format!(": {}", finding.text)).chain(subject).collect(),
            ..Entry::new(style, [format!("{name}{times}"), name], target)
        };
        let class = display_names::for_property(finding.property).class;
        let class = class.map(|class| Entry::new(style, [format!("  {}", class.title())], target));
        std::iter::once(head).chain(class)
    };
    properties.into_iter().flat_map(entry).collect()
}

/// Returns the glyph and style role for a severity.
pub(super) const fn severity_glyph(grade: Severity) -> (char, StyleRole) {
    match grade {
        Severity::Deviation | Severity::Breach => ('◆', StyleRole::Error),
        Severity::Failure => ('✖', StyleRole::Failure),
        Severity::Stall => ('‖', StyleRole::Failure),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::{RunCommand, Session};
    use crate::sim::{Address, Span};
    use crate::tui::screen_context::startup_options;

    #[test]
    fn failure_is_never_shown_beside_a_later_fault() {
        use crate::faults::{Cut, FaultSpec, Target};
        let mut session = Session::new(startup_options::first_run(), 1);
        let mut inject = |fault| {
            session.advance_to(session.clock() + Span::secs(2), u64::MAX);
            session.apply(RunCommand::Inject { fault, heal_after: None });
        };
        inject(FaultSpec::Partition { kind: Cut::Complete, isolate: Target::Leader });
        inject(FaultSpec::CrashStop { node: Target::Node(Address::Node(4)) });
        let (scene, active, faults) =
            (session.scene(), session.active_findings(), session.faults());
        assert!(active.iter().any(|finding| finding.grade == Severity::Failure));
        let run = RunView {
            session: &session,
            scene: &scene,
            standing: &active,
            faults: &faults,
            chains: &[],
        };
        let [causes, _, failures] = chain_columns(&run);
        assert_eq!(causes.len(), 2 * FAULT_ROWS);
        assert!(failures[0].is_blank(), "F2 has just begun");
        assert!(!failures[FAULT_ROWS].is_blank(), "what failed came after F1");
    }
}
