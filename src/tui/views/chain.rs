//! The chain of faults, errors and failures, in three lanes from cause to effect.
//!
//! Where a chain was computed, its rows say what a run without each fault has shown; before that
//! the lanes say what is so now, side by side, and claim no cause.

use std::collections::{BTreeMap, BTreeSet};

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::causes::{self, Confirmed, Containment, Named};
use crate::faults;
use crate::lab::{Fault, Happening, Stage, outage};
use crate::mechanisms;
use crate::oracles::{Finding, Grade, Signal, Subject, names};
use crate::sim::{EventId, FaultId};

use super::super::moment::{Eyes, Hit, Moment, Pane, Selection, View};
use super::super::text::{self, Row, rows};
use super::super::theme::Ink;
use super::super::words;
use super::{is_selected, milestones_so_far, open};

/// From which width three lanes fit beside each other.
const LANES_FROM: u16 = 60;
/// From which width of a lane a finding is told in a sentence; below that it names its subject.
const WORDY_FROM: usize = 36;
/// How many faults are listed at most, the newest first.
const FAULTS_MAX: usize = 32;
/// How many of the newest findings are searched for an error that has ended.
const FINDINGS_MAX: usize = 2_000;
/// The rows of one fault: its class, then its variant and target.
const FAULT_ROWS: usize = 2;

/// The chain.
#[derive(Debug)]
pub struct Chain;

/// What stands in one lane of one row, and what a hit on it selects.
#[derive(Debug)]
struct Entry<'a> {
    row: Row<'a>,
    target: Selection,
}

impl<'a> Entry<'a> {
    /// Makes a row that says nothing, so that what comes next stands lower.
    fn blank(eyes: &Eyes<'a>) -> Entry<'a> {
        Entry { row: Row::new(eyes.theme), target: Selection::Nothing }
    }
}

/// Fault, error, failure: the entries of each lane, top first.
type Lanes<'a> = [Vec<Entry<'a>>; 3];

impl View for Chain {
    fn pane(&self) -> Pane {
        Pane::Chain
    }

    fn title(&self) -> &'static str {
        "Chain"
    }

    fn render(
        &self,
        moment: &Moment<'_>,
        eyes: &Eyes<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    ) {
        let inner = open(self, &Row::new(eyes.theme), eyes, area, buf);
        if inner.is_empty() {
            return;
        }
        let widths = [inner.width * 9 / 25, inner.width * 17 / 50];
        let lanes = lanes(moment, eyes, usize::from(widths[1]) >= WORDY_FROM);
        if lanes.iter().all(Vec::is_empty) {
            let text = "No faults yet. Press 1-9 to inject one.";
            Row::new(eyes.theme).say(Ink::Muted, " ").say(Ink::Text, text).draw(inner, buf);
            let planned = words::next_planned(moment.session);
            let row = planned.map(|text| Row::new(eyes.theme).say(Ink::Muted, format!(" {text}")));
            if let (Some(row), Some(place)) = (row, rows(inner).nth(1)) {
                row.draw(place, buf);
            }
            return;
        }
        if inner.height < 2 {
            summary(moment, eyes).draw(inner, buf);
            return;
        }
        if inner.width < LANES_FROM {
            one_lane(&lanes, eyes, inner, buf, hits);
            return;
        }
        let widths = [widths[0], widths[1], inner.width - widths[0] - widths[1]];
        let mut x = inner.x;
        for (lane, (entries, name)) in lanes.iter().zip(["FAULT", "ERROR", "FAILURE"]).enumerate() {
            let place = Rect { x, width: widths[lane], ..inner };
            draw_lane(name, lane, entries, eyes, place, buf, hits);
            x = place.right();
        }
    }
}

/// Returns the ink of a fault's stage.
pub(super) const fn stage_ink(stage: Stage) -> Ink {
    match stage {
        Stage::Dormant => Ink::Dormant,
        Stage::Active => Ink::Active,
        Stage::Healed => Ink::Healed,
    }
}

/// Draws one lane: its name on the rule above, its entries below it.
fn draw_lane(
    name: &str,
    lane: usize,
    entries: &[Entry<'_>],
    eyes: &Eyes<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let ink = [Ink::Active, Ink::Error, Ink::Failure][lane];
    let head = Rect { y: area.y - 1, height: 1, ..area };
    let indent = if lane == 0 { 11 } else { 0 };
    let inset = Rect { x: head.x + indent, width: head.width.saturating_sub(indent), ..head };
    let arrow = if lane == 0 { " " } else { "→ " };
    Row::new(eyes.theme).say(Ink::Muted, arrow).say(ink, format!("{name} ")).draw(inset, buf);
    let left = entries.len().saturating_sub(usize::from(area.height));
    for (k, (entry, place)) in entries.iter().zip(rows(area)).enumerate() {
        let place = Rect { width: place.width.saturating_sub(1), ..place };
        if left > 0 && k + 1 == usize::from(area.height) {
            let more = format!("  … {} more lines", left + 1);
            Row::new(eyes.theme).say(Ink::Muted, more).draw(place, buf);
            break;
        }
        draw_entry(entry, eyes, place, buf, hits);
    }
}

fn draw_entry(
    entry: &Entry<'_>,
    eyes: &Eyes<'_>,
    place: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    entry.row.draw(place, buf);
    if is_selected(eyes, entry.target) {
        text::select(place, eyes.theme, buf);
    }
    hits.push(Hit { area: place, pane: Pane::Chain, target: entry.target });
}

/// Says in one row how far it has come: `F1● crash-stop → ◆ no leader → ✖ slow request +3`.
fn summary<'a>(moment: &Moment<'_>, eyes: &Eyes<'a>) -> Row<'a> {
    let mut row = Row::new(eyes.theme).say(Ink::Text, " ");
    let newest = moment.faults.iter().rev().max_by_key(|(_, stage)| *stage != Stage::Healed);
    match newest {
        Some((fault, stage)) => {
            let text =
                format!("{}{} {}", fault.id, stage.glyph(), faults::class(&fault.spec).title());
            row.add(stage_ink(*stage), text);
        }
        None => row.add(Ink::Muted, "no fault"),
    }
    let standing = standing(moment);
    for (grave, none) in [(false, "no error"), (true, "no failure")] {
        row.add(Ink::Muted, " → ");
        let of_lane = |finding: &&&Finding| is_failure(finding.grade) == grave;
        let found: Vec<&Finding> = standing.iter().filter(of_lane).copied().collect();
        match found.last() {
            Some(finding) => {
                let (glyph, ink) = grade_mark(finding.grade);
                let more =
                    if found.len() > 1 { format!(" +{}", found.len() - 1) } else { String::new() };
                row.add(ink, format!("{glyph} {}{more}", names::of(finding.property).violation));
            }
            None => row.add(Ink::Muted, none),
        }
    }
    row
}

/// Draws the lanes one below the other, each entry with the name of its lane: the gravest first.
fn one_lane(lanes: &Lanes<'_>, eyes: &Eyes<'_>, area: Rect, buf: &mut Buffer, hits: &mut Vec<Hit>) {
    let width = 8;
    let first = lanes.iter().zip(["fault", "error", "failure"]).rev();
    let entries = first.flat_map(|(lane, name)| lane.iter().map(move |entry| (name, entry)));
    let entries = entries.filter(|(_, entry)| entry.row.width() > 0);
    for ((name, entry), place) in entries.zip(rows(area)) {
        Row::new(eyes.theme).say(Ink::Muted, format!(" {name}")).draw(place, buf);
        let x = (place.x + width + 1).min(place.right());
        draw_entry(entry, eyes, Rect { x, width: place.right() - x, ..place }, buf, hits);
    }
}

/// Returns the standing findings, without those that would mislabel a node during its outage.
fn standing<'a>(moment: &Moment<'a>) -> Vec<&'a Finding> {
    let all = moment.standing.iter().copied();
    all.filter(|finding| !outage::explains(moment.session, finding)).collect()
}

/// Fills the lanes: from the chains that were computed, then from what is so now.
fn lanes<'a>(moment: &Moment<'_>, eyes: &Eyes<'a>, wordy: bool) -> Lanes<'a> {
    let names = Names::read(moment);
    let mut lanes: Lanes<'a> = Default::default();
    for chain in moment.chains {
        explained(&names, eyes, chain, wordy, &mut lanes);
    }
    let told = |id| moment.chains.iter().any(|c| c.faults.iter().any(|named| named.fault == id));
    let newest_first = moment.faults.iter().rev().filter(|(fault, _)| !told(fault.id));
    let (healed, present): (Vec<_>, Vec<_>) =
        newest_first.partition(|(_, stage)| *stage == Stage::Healed);
    let faults: Vec<_> = present.into_iter().chain(healed).take(FAULTS_MAX).collect();
    let entries =
        faults.iter().flat_map(|(fault, stage)| fault_now(eyes, &names, fault, *stage, wordy));
    lanes[0].extend(entries);
    if lanes[0].is_empty() && !standing(moment).is_empty() {
        let row = Row::new(eyes.theme).say(Ink::Muted, " none injected: press 1-9");
        lanes[0].push(Entry { row, target: Selection::Nothing });
    }
    let told = moment.chains.iter().flat_map(|c| c.errors.iter().chain(&c.failures));
    let told: BTreeSet<(&str, Subject)> = told.map(|f| (f.property, f.subject)).collect();
    let explains = |finding: &Finding| told.contains(&(finding.property, finding.subject));
    let open: Vec<&Finding> =
        standing(moment).into_iter().filter(|finding| !explains(finding)).collect();
    for (lane, grave) in [(1, false), (2, true)] {
        let of_lane = |finding: &&&Finding| is_failure(finding.grade) == grave;
        let found: Vec<&Finding> = open.iter().filter(of_lane).copied().collect();
        unexplained(eyes, &found, &faults, wordy, &mut lanes[lane]);
    }
    let is_empty = |lane: &[Entry<'_>]| lane.iter().all(|entry| entry.row.is_empty());
    if is_empty(&lanes[1]) && !is_empty(&lanes[2]) {
        let beside_failure = lanes[2].iter().take_while(|entry| entry.row.is_empty()).count();
        lanes[1] = (0..beside_failure).map(|_| Entry::blank(eyes)).collect();
        lanes[1].push(past_error(moment, eyes));
    }
    let acts = moment.faults.iter().any(|(_, stage)| *stage == Stage::Active);
    if acts && lanes[2].is_empty() {
        let row = Row::new(eyes.theme).say(Ink::Muted, "  none so far");
        lanes[2].push(Entry { row, target: Selection::Nothing });
    }
    lanes
}

/// Names the newest error, which has ended, so that no failure appears without one.
fn past_error<'a>(moment: &Moment<'_>, eyes: &Eyes<'a>) -> Entry<'a> {
    let session = moment.session;
    let raised = session.signals_before(session.next_record()).filter_map(Signal::raised);
    let error = raised.take(FINDINGS_MAX).find(|found| {
        !is_failure(found.grade)
            && !outage::explains_at(session, found.property, found.subject, found.at)
    });
    let (text, target) =
        error.map_or(("  press w to trace it".to_owned(), Selection::Nothing), |error| {
            (
                format!("◇ {} (ended)", names::of(error.property).violation),
                Selection::Record(error.event),
            )
        });
    Entry { row: Row::new(eyes.theme).say(Ink::Muted, text), target }
}

/// Adds findings that no chain explains to their lane, beside the faults that are listed from here
/// on; none stands beside a fault that came after it.
fn unexplained<'a>(
    eyes: &Eyes<'a>,
    findings: &[&Finding],
    faults: &[&(Fault, Stage)],
    wordy: bool,
    lane: &mut Vec<Entry<'a>>,
) {
    let is_later = |fault: &Fault, finding: &Finding| fault.at > finding.at;
    // What was found between the same two faults stands together, the newest first.
    let mut spells: BTreeMap<usize, Vec<&Finding>> = BTreeMap::new();
    for finding in findings {
        let later = faults.iter().filter(|(fault, _)| is_later(fault, finding)).count();
        spells.entry(later).or_default().push(finding);
    }
    let top = lane.len();
    for found in spells.values() {
        for entry in by_property(eyes, found, wordy) {
            let beside = |row: usize| faults.get((row - top) / FAULT_ROWS);
            while beside(lane.len()).is_some_and(|(fault, _)| is_later(fault, found[0])) {
                lane.push(Entry::blank(eyes));
            }
            lane.push(entry);
        }
    }
}

const fn is_failure(grade: Grade) -> bool {
    matches!(grade, Grade::Failure | Grade::Stall)
}

/// Adds the rows of one chain; each lane is filled up, so that the next chain begins below it.
fn explained<'a>(
    names: &Names<'_>,
    eyes: &Eyes<'a>,
    chain: &causes::Chain,
    wordy: bool,
    lanes: &mut Lanes<'a>,
) {
    lanes[0].extend(chain.faults.iter().flat_map(|named| accused(names, eyes, *named, wordy)));
    let is_mislabel = |error: &&Finding| {
        outage::explains_at(names.moment.session, error.property, error.subject, error.at)
    };
    let errors: Vec<&Finding> = chain.errors.iter().filter(|error| !is_mislabel(error)).collect();
    lanes[1].extend(by_property(eyes, &errors, wordy));
    let failures: Vec<&Finding> = chain.failures.iter().collect();
    lanes[2].extend(by_property(eyes, &failures, wordy));
    lanes[2].extend(chain.containment.iter().flat_map(|stop| contained(eyes, stop)));
    let deepest = lanes.iter().map(Vec::len).max().unwrap_or(0);
    for lane in lanes {
        while lane.len() < deepest {
            lane.push(Entry::blank(eyes));
        }
    }
}

fn fault_now<'a>(
    eyes: &Eyes<'a>,
    names: &Names<'_>,
    fault: &Fault,
    stage: Stage,
    wordy: bool,
) -> [Entry<'a>; FAULT_ROWS] {
    let class = faults::class(&fault.spec).title();
    let head = Row::new(eyes.theme)
        .say(stage_ink(stage), format!(" {} {} {class}", fault.id, stage.glyph()))
        .say(Ink::Muted, if wordy { format!(" ({})", stage.word()) } else { String::new() });
    let target = names.injected.get(&fault.id).map(|id| Selection::Record(*id));
    let rows = [head, variant_row(eyes, names, fault, wordy)];
    rows.map(|row| Entry { row, target: target.unwrap_or_default() })
}

/// Names the variant of a fault, followed by its target or, given room, its full description.
fn variant_row<'a>(eyes: &Eyes<'a>, names: &Names<'_>, fault: &Fault, wordy: bool) -> Row<'a> {
    let session = names.moment.session;
    let detail = match session.struck(fault.id) {
        _ if wordy => format!(": {}", words::fault(session, fault)),
        Some(nodes @ [_, ..]) => format!(": {}", words::group(nodes.iter().copied(), 2)),
        _ => String::new(),
    };
    let variant = faults::variant(&fault.spec).title();
    Row::new(eyes.theme).say(Ink::Text, format!("   {variant}")).say(Ink::Muted, detail)
}

/// What is needed to say in words what each fault did.
#[derive(Debug)]
struct Names<'a> {
    moment: &'a Moment<'a>,
    /// The record of each injection.
    injected: BTreeMap<FaultId, EventId>,
}

impl<'a> Names<'a> {
    fn read(moment: &'a Moment<'a>) -> Names<'a> {
        let injections = milestones_so_far(moment.session).filter_map(|milestone| {
            let Happening::Injected(fault) = milestone.what else { return None };
            Some((fault, milestone.record))
        });
        let injected = injections.take(FAULTS_MAX).collect();
        Names { moment, injected }
    }
}

fn accused<'a>(names: &Names<'_>, eyes: &Eyes<'a>, cause: Named, wordy: bool) -> Vec<Entry<'a>> {
    let known = names.moment.faults.iter().find(|(fault, _)| fault.id == cause.fault);
    let class = known.map_or("", |(fault, _)| faults::class(&fault.spec).title());
    let (glyph, ink, word, proof) = match cause.confirmed {
        Confirmed::ButFor => ('✓', Ink::Active, "confirmed", "a rerun without it passes"),
        Confirmed::Minimal => ('✓', Ink::Active, "confirmed", "part of a minimal set of faults"),
        Confirmed::Proposed => ('?', Ink::Dormant, "suspected", "no rerun without it yet"),
        Confirmed::Unconfirmed => {
            ('✗', Ink::Muted, "not confirmed", "a rerun without it fails too")
        }
    };
    let head = Row::new(eyes.theme)
        .say(ink, format!(" {glyph} {} {word}: ", cause.fault))
        .say(Ink::Text, class);
    let target = Selection::Record(cause.via);
    let variant = known.map(|(fault, _)| variant_row(eyes, names, fault, wordy));
    let entries = [head].into_iter().chain(variant).map(|row| Entry { row, target });
    entries.chain([proof_row(eyes, proof, target)]).collect()
}

fn contained<'a>(eyes: &Eyes<'a>, stop: &Containment) -> [Entry<'a>; 2] {
    let (glyph, proof) = match stop.confirmed {
        Some(true) => (" ✓", "a rerun without it fails"),
        Some(false) => (" ✗", "a rerun without it passes too"),
        None => ("", "always on, so not tested"),
    };
    let row = Row::new(eyes.theme)
        .say(Ink::Contained, format!("▣ contained by {}{glyph}", mechanisms::title(stop.by)));
    let target = Selection::Record(stop.at);
    [Entry { row, target }, proof_row(eyes, proof, target)]
}

/// Says below an entry what a run without it has shown.
fn proof_row<'a>(eyes: &Eyes<'a>, proof: &'static str, target: Selection) -> Entry<'a> {
    Entry { row: Row::new(eyes.theme).say(Ink::Muted, "   ").say(Ink::Muted, proof), target }
}

/// Makes a row for each property, with its newest finding and a count, and for a failure a second
/// row with its class.
fn by_property<'a>(eyes: &Eyes<'a>, findings: &[&Finding], wordy: bool) -> Vec<Entry<'a>> {
    let mut properties: Vec<(&Finding, usize)> = Vec::new();
    for finding in findings {
        match properties.iter_mut().find(|(other, _)| other.property == finding.property) {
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
        let (glyph, ink) = grade_mark(finding.grade);
        let times = if number > 1 { format!(" ×{number}") } else { String::new() };
        let names = names::of(finding.property);
        let head = Row::new(eyes.theme).say(ink, format!("{glyph} {}{times} ", names.violation));
        let detail = match finding.subject {
            _ if wordy => finding.text.clone(),
            Subject::World => String::new(),
            Subject::Call(client, _) => format!("({client})"),
            subject => format!("({subject})"),
        };
        let class = names.class.map(|class| format!("  {}", class.title()));
        let class = class.map(|class| Row::new(eyes.theme).say(ink, class));
        let rows = [head.say(Ink::Text, detail)].into_iter().chain(class);
        rows.map(|row| Entry { row, target: Selection::Record(finding.event) }).collect::<Vec<_>>()
    };
    properties.into_iter().flat_map(entry).collect()
}

/// Returns the glyph and the ink of a grade.
pub(super) const fn grade_mark(grade: Grade) -> (char, Ink) {
    match grade {
        Grade::Deviation | Grade::Breach => ('◆', Ink::Error),
        Grade::Failure => ('✖', Ink::Failure),
        Grade::Stall => ('‖', Ink::Failure),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::{Act, Session};
    use crate::sim::{Address, Span};
    use crate::tui::{Theme, start};

    #[test]
    fn no_failure_stands_beside_a_fault_that_came_after_it() {
        use crate::faults::{Cut, FaultSpec, Target};
        let mut session = Session::new(start::first_run(), 1);
        let mut strike = |fault| {
            session.advance_to(session.clock() + Span::secs(2), u64::MAX);
            session.make(Act::Inject { fault, heal_after: None });
        };
        strike(FaultSpec::Partition { kind: Cut::Complete, isolate: Target::Leader });
        strike(FaultSpec::CrashStop { node: Target::Node(Address::Node(4)) });
        let (scene, standing, faults) = (session.scene(), session.standing(), session.faults());
        assert!(standing.iter().any(|finding| finding.grade == Grade::Failure));
        let moment = Moment {
            session: &session,
            scene: &scene,
            standing: &standing,
            faults: &faults,
            chains: &[],
        };
        let theme = Theme::default();
        let [causes, _, failures] = lanes(&moment, &Eyes::at_rest(&theme), false);
        assert_eq!(causes.len(), 2 * FAULT_ROWS);
        assert_eq!(failures[0].row.width(), 0, "F2 has just begun");
        assert!(failures[FAULT_ROWS].row.width() > 0, "what failed came after F1");
    }
}
