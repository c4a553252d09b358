//! The cells of the tolerance table, as both the table and the taxonomy screen show them.
//!
//! A `Cell` holds the stored `Verdict` of one protocol against one failure class. There is a table
//! for each `Strength`: with one fault, and with more faults than the protocol is designed for.

use faultlab_analysis::experiments::tolerance::{
    Cell, RARE_MARK, Strength, Verdict, classes, protocols, rare_meaning, row, stored,
};
use faultlab_lab::Session;
use faultlab_lab::parse::name_lookup;
use faultlab_lab::replay::REPLAY_STEPS_MAX;
use faultlab_protocols::faults::Class;
use faultlab_sim::Instant;
use itertools::Itertools;

use super::scrolling_table::{COLUMN_WIDTH_MIN, Grid, GridCell, GridRow};
use crate::tui::screen::Request;
use crate::tui::screen::startup_options::StartScreen;
use crate::tui::widgets::paragraphs::Prose;
use crate::tui::widgets::styled_row::first_fit;
use crate::tui::widgets::theme::StyleRole;

/// Maximum width of the name of a protocol, so that all nine classes fit beside it.
const LABEL_MAX: usize = 18;
/// Width of the labels in a cell's details, including the gap after them.
const INDENT: usize = 10;

/// Whether the table spells its words out.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Spelling {
    Full,
    /// For a screen that would otherwise hide some of the classes.
    Short,
}

impl Spelling {
    /// Chooses the full spelling if the table of all protocols then fits in `width`.
    fn for_width(strength: Strength, width: u16) -> Spelling {
        let all: Vec<&str> = protocols().map(|entry| entry.name).collect();
        let fits = Spelling::Full.grid(&all, strength).width() <= width.into();
        if fits { Spelling::Full } else { Spelling::Short }
    }

    const fn verdict(self, verdict: Verdict) -> &'static str {
        match (self, verdict) {
            (Spelling::Short, Verdict::Tolerated) => "ok",
            (Spelling::Short, Verdict::Degraded) => "degr.",
            (Spelling::Short, Verdict::ReadOnly) => "r/o",
            (Spelling::Short, Verdict::NoBound) => "none",
            _ => verdict.word(),
        }
    }

    /// Spells out the abbreviated verdicts that the table uses, such as `ok=tolerated`.
    fn abbreviations(self, strength: Strength) -> String {
        used_verdicts(strength)
            .filter(|verdict| self.verdict(*verdict) != verdict.word())
            .map(|verdict| format!("{}={}", self.verdict(verdict), verdict.word()))
            .join("  ")
    }

    /// Returns a column's heading. The short spelling breaks long titles over two lines. A class is
    /// identified by the digit key that injects it.
    fn heading(self, class: &Class) -> &'static str {
        match (self, class.digit) {
            (Spelling::Short, '1') => "crash-\nstop",
            (Spelling::Short, '2') => "crash-\nrecov.",
            (Spelling::Short, '3') => "omis-\nsion",
            (Spelling::Short, '6') => "Byzan-\ntine",
            (Spelling::Short, '7') => "corre-\nlated",
            (Spelling::Short, '8') => "parti-\ntion",
            (Spelling::Short, '9') => "over-\nload",
            _ => class.title(),
        }
    }

    fn label(self, protocol: &str) -> String {
        let name = display_name(protocol);
        match self {
            Spelling::Full => first_fit([name, protocol], LABEL_MAX),
            // Leave room for the mark of a rare verdict.
            Spelling::Short => {
                first_fit([name, &name.replace("three-", "3-"), protocol], LABEL_MAX - 1)
            }
        }
    }

    fn grid(self, protocols: &[&'static str], strength: Strength) -> Grid {
        let mut rows = Vec::new();
        for protocol in protocols {
            let label = self.label(protocol);
            let cells = row(protocol, strength).map(|cell| GridCell {
                style: style(cell.verdict),
                text: cell.marked(self.verdict(cell.verdict)),
            });
            rows.push(GridRow { label, cells: cells.collect() });
        }
        Grid {
            headings: classes().map(|class| self.heading(class)).collect(),
            rows,
            selected_row: None,
            selected_column: 0,
            column_width_min: if self == Spelling::Full { COLUMN_WIDTH_MIN } else { 0 },
            abbreviations: self.abbreviations(strength),
        }
    }
}

/// Builds a table with a row for each of `protocols`, and nothing selected.
pub(super) fn grid(protocols: &[&'static str], strength: Strength, width: u16) -> Grid {
    Spelling::for_width(strength, width).grid(protocols, strength)
}

const fn style(verdict: Verdict) -> StyleRole {
    match verdict {
        Verdict::Tolerated => StyleRole::Contained,
        Verdict::Degraded => StyleRole::Paused,
        Verdict::ReadOnly | Verdict::Blocks => StyleRole::Error,
        Verdict::Unsafe => StyleRole::Failure,
        Verdict::NotApplicable | Verdict::NoBound => StyleRole::Muted,
    }
}

fn used_verdicts(strength: Strength) -> impl Iterator<Item = Verdict> {
    Verdict::ALL.into_iter().filter(move |verdict| {
        stored().iter().any(|cell| cell.strength == strength && cell.verdict == *verdict)
    })
}

/// Defines the verdicts that appear in the table for `strength`.
pub(super) fn legend(strength: Strength) -> String {
    used_verdicts(strength)
        .map(|verdict| format!("{}: {}", verdict.word(), verdict.meaning()))
        .chain(rare_legend(stored().iter().filter(|cell| cell.strength == strength)))
        .join(" · ")
}

/// Explains the mark of a rare verdict, if one of `cells` has it.
pub(super) fn rare_legend<'a>(mut cells: impl Iterator<Item = &'a Cell>) -> Option<String> {
    cells.any(Cell::is_rare).then(|| format!("{RARE_MARK}: {}", rare_meaning()))
}

/// Returns a title such as `Raft against crash-stop`.
pub(super) fn title(cell: &Cell) -> String {
    let class = classes().find(|class| class.name == cell.class);
    let class_title = class.map_or(cell.class.as_str(), |class| class.title());
    format!("{} against {class_title}", display_name(&cell.protocol))
}

/// Appends what was injected and measured to `prose` and, as space allows, the protocol's design.
pub(super) fn describe(cell: &Cell, prose: &mut Prose<'_>) {
    for detail in cell.result() {
        add_detail(prose, 0, detail.label, &detail.text);
    }
    // `method` describes the runs and then the cluster. The cluster gets the higher rank, so it is
    // left out sooner if space is short.
    for (detail, rank) in cell.method().into_iter().zip([1, 3]) {
        add_detail(prose, rank, detail.label, &detail.text);
    }
    if let Ok(entry) = name_lookup::protocol(&cell.protocol) {
        add_detail(prose, 4, "Built for", entry.tolerates);
        add_detail(prose, 4, "Broken by", entry.fails_under);
    }
}

/// Appends a labelled paragraph. If space is short, those with the highest `rank` are left out.
fn add_detail(prose: &mut Prose<'_>, rank: u8, label: &str, text: &str) {
    prose.add_hanging(rank, (StyleRole::Muted, label), INDENT, (StyleRole::Text, text));
}

/// Opens the cell's worst run, paused where its verdict first shows.
pub(super) fn open(cell: Option<&Cell>) -> Request {
    match cell.and_then(worst_run) {
        Some(start) => Request::Open(start),
        None => {
            Request::Notify("This cell has no run, because there is nothing to inject.".to_owned())
        }
    }
}

/// Simulates the run with the cell's worst outcome again, from its stored seed up to its stored
/// time.
fn worst_run(cell: &Cell) -> Option<StartScreen> {
    let scenario = cell.scenario()?;
    let worst = cell.worst.as_ref()?;
    let name = scenario.title.clone();
    let mut session = Session::new(scenario, worst.seed);
    session.advance_to(Instant(worst.at.0), REPLAY_STEPS_MAX);
    Some(StartScreen::Replay { session: Box::new(session), name })
}

/// Returns a protocol's display name, such as `PBFT` for `pbft`.
pub(super) fn display_name(protocol: &str) -> &str {
    name_lookup::protocol(protocol).map_or(protocol, |entry| entry.display_name)
}

#[cfg(test)]
mod tests {
    use faultlab_lab::assessment::{Assessment, State};
    use faultlab_sim::Span;
    use faultlab_support::share;

    use super::*;
    use crate::tui::overview::headline::word;

    /// Returns whether the lab's verdict is the table's.
    fn agrees(verdict: Verdict, run: &Assessment<'_>) -> bool {
        // SWIM and the generals do not promise these, so the table does not call them unsafe.
        let is_unpromised = ["FALSE DEATH", "LOST ORDER"].contains(&word(run));
        let is_unsafe = matches!(run.state, State::Unsafe(_)) && !is_unpromised;
        let is_failing = run.failure().is_some_and(|failure| !failure.is_over);
        let is_harmed = is_failing
            || is_unpromised
            || run.cluster.is_failure_detector && word(run) == "SUSPECTED";
        let is_blocked = ["BLOCKED", "IN DOUBT"].contains(&word(run));
        let has_no_writes = run.current.requests.are_writes_failing;
        match verdict {
            Verdict::Tolerated => !is_unsafe && !is_harmed && run.state != State::Latent,
            Verdict::Degraded => !is_unsafe && is_harmed,
            Verdict::ReadOnly => !is_unsafe && has_no_writes && !is_blocked,
            Verdict::Blocks => !is_unsafe && is_failing && (has_no_writes || is_blocked),
            Verdict::Unsafe => is_unsafe,
            Verdict::NotApplicable | Verdict::NoBound => true,
        }
    }

    #[test]
    #[ignore = "slow"]
    fn each_cell_agrees_with_the_run_that_it_opens() {
        let mut wrong = Vec::new();
        for cell in share(stored().iter().filter(|cell| cell.strength == Strength::OneFault)) {
            let Request::Open(StartScreen::Replay { mut session, .. }) = open(Some(cell)) else {
                assert_eq!(cell.verdict, Verdict::NotApplicable);
                continue;
            };
            // Harm shows when the run opens. A lasting verdict holds from after the failover to the
            // end.
            let times: Vec<Instant> = match cell.verdict {
                Verdict::Degraded | Verdict::Unsafe => vec![session.clock()],
                _ => (18..=36).map(|half| Instant::ZERO + Span::millis(half * 500)).collect(),
            };
            wrong.extend(times.into_iter().find_map(|at| {
                session.advance_to(at, u64::MAX);
                let run = Assessment::of(&session);
                (!agrees(cell.verdict, &run)).then(|| {
                    format!("{}: {:?}, but {} at {at}", title(cell), cell.verdict, word(&run))
                })
            }));
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
    }
}
