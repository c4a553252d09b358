//! Tests that the lab's overview screen names the injected fault, and that no frame of a run
//! contradicts itself.

use faultlab::faults::FAULTS;
use faultlab::lab::scenario::builtin;
use faultlab::lab::{Origin, read_scenario};
use faultlab::sim::{ProcessState, Span};
use faultlab::tui::app::{draw, talk_rehearsal};
use faultlab::tui::input::Code;
use faultlab::tui::input::action::Action;
use faultlab::tui::screen_context::startup_options::{Options, Start};
use faultlab::tui::{State, app};
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

const CLASSES: [&str; 9] = [
    "crash-stop",
    "crash-recovery",
    "omission",
    "timing",
    "gray",
    "Byzantine",
    "correlated",
    "partition",
    "overload",
];
const SIZES: [(u16, u16); 4] = [(80, 24), (100, 30), (120, 36), (200, 60)];

fn open(name: &str, seed: u64) -> State {
    let text = builtin::find(name).expect("a built-in scenario");
    let scenario = read_scenario(name, text).expect("a valid scenario");
    let mut state =
        State::new(Start::lab(scenario, seed, name), Options::default()).expect("default keys");
    advance(&mut state, 1_000);
    state
}

fn advance(state: &mut State, millis: u64) {
    let lab = state.lab.as_mut().expect("an open run");
    lab.session.advance_to(lab.session.clock() + Span::millis(millis), 20_000);
    lab.refresh();
    state.toast = None;
}

fn press(state: &mut State, keys: &str) {
    for key in keys.chars() {
        app::input(state, Code::Char(key));
    }
}

/// The text of one rendered screen, and the run's status headline at that moment.
struct Frame {
    rows: Vec<Vec<char>>,
    text: String,
    headline: String,
}

impl Frame {
    fn of(state: &mut State, (width, height): (u16, u16)) -> Frame {
        let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
        state.size = (width, height);
        state.drawn = draw::draw(state, buffer.area, &mut buffer);
        let rows = buffer.content.chunks(usize::from(width));
        let rows: Vec<String> = rows.map(|row| row.iter().map(Cell::symbol).collect()).collect();
        Frame {
            text: rows.join("\n"),
            rows: rows.iter().map(|row| row.chars().collect()).collect(),
            headline: talk_rehearsal::verdict(state.lab.as_ref().expect("an open run")),
        }
    }

    /// Returns the row of the FAULT, ERROR and FAILURE headings, and the column at which each
    /// begins.
    fn chain_position(&self) -> (usize, [usize; 3]) {
        let find = |row: &[char], title: &str| {
            let title: Vec<char> = title.chars().collect();
            row.windows(title.len()).position(|window| window == title)
        };
        let found = self.rows.iter().enumerate().find_map(|(y, row)| {
            Some((y, [find(row, "FAULT ")?, find(row, "ERROR ")?, find(row, "FAILURE ")?]))
        });
        found.unwrap_or_else(|| panic!("no chain in\n{}", self.text))
    }

    /// Returns the two lines (name and detail) under each of the FAULT, ERROR and FAILURE headings.
    fn chain(&self) -> [[String; 2]; 3] {
        let (y, [fault, error, failure]) = self.chain_position();
        [fault..error, error..failure, failure..self.rows[y].len()].map(|columns| {
            let cells = |row: usize| self.rows[y + row][columns.clone()].iter().collect::<String>();
            [1, 2].map(|row| cells(row).trim().to_owned())
        })
    }

    /// Returns the rows above the FAULT, ERROR and FAILURE headings, which contain the cluster
    /// diagram.
    fn picture(&self) -> String {
        let rows = self.rows[..self.chain_position().0].iter();
        rows.map(|row| row.iter().collect::<String>() + "\n").collect()
    }

    #[track_caller]
    fn check(&self, holds: bool, rule: &str) {
        assert!(holds, "{rule}; the headline is {}\n{}", self.headline, self.text);
    }
}

#[test]
#[ignore = "slow"]
fn each_key_shows_its_class_on_the_node_and_in_the_chain_and_then_its_effect() {
    let effects = [
        ("No leader", "Timing failure"),
        ("No leader", "Timing failure"),
        ("Lost messages", "Timing failure"),
        ("Long queue", "Timing failure"),
        ("Dropped attempts", "Timing failure"),
        ("Conflicting commits", "Wrong value"),
        ("No leader", "Timing failure"),
        ("Stale leader", "Timing failure"),
        ("Long queue", "Timing failure"),
    ];
    for ((digit, class), (error, failure)) in ('1'..='9').zip(CLASSES).zip(effects) {
        let mut state = open("steady", 1);
        advance(&mut state, 2_000);
        press(&mut state, &digit.to_string().repeat(if digit == '1' { 1 } else { 2 }));
        for millis in [20, 1_700] {
            advance(&mut state, millis);
            for size in SIZES {
                let frame = Frame::of(&mut state, size);
                let named = frame.chain()[0][0].to_lowercase();
                frame.check(named.contains(&class.to_lowercase()), "FAULT names the class");
                // A lost zone keeps its name on the border, so that class is inside the box.
                let is_border = |row: &&str| row.contains(['┌', '┏']) || digit == '7';
                let picture = frame.picture();
                let mut borders = picture.lines().filter(is_border);
                frame.check(borders.any(|row| row.contains(class)), "a node names the class");
            }
        }
        let frame = Frame::of(&mut state, SIZES[0]);
        let [_, [shown_error, _], [shown_failure, _]] = frame.chain();
        frame.check(shown_error.starts_with(error), error);
        frame.check(shown_failure.starts_with(failure), failure);
    }
}

#[test]
fn a_late_rejection_is_not_listed_as_a_slow_request() {
    let mut state = open("two-phase-commit-steady", 1);
    advance(&mut state, 1_000);
    press(&mut state, "88");
    advance(&mut state, 2_000);
    let frame = Frame::of(&mut state, (120, 36));
    frame.check(frame.text.contains(" 0 slow") && frame.text.contains("rejected"), "the counts");
    frame.check(!frame.text.contains("slow request"), "the events agree with the counts");
}

#[test]
#[ignore = "slow"]
fn every_variant_is_named_beside_its_class() {
    let mut seen = std::collections::BTreeSet::new();
    let variants = FAULTS.iter().flat_map(|class| class.variants.iter().map(move |v| (class, v)));
    for (class, variant) in variants {
        let mut state = open("steady", 1);
        let lab = state.lab.as_mut().expect("an open run");
        lab.inject(variant);
        if lab.session.faults().is_empty() {
            assert_eq!(variant.name, "region", "only this needs a second region");
            continue;
        }
        advance(&mut state, 20);
        let frame = Frame::of(&mut state, SIZES[0]);
        let [name, detail] = &frame.chain()[0];
        frame.check(name.to_lowercase().contains(class.name), class.name);
        let variant = detail.split("n1").next().unwrap_or_default().to_owned();
        frame.check(seen.insert((name.clone(), variant)), "two variants look the same");
    }
}

#[test]
#[ignore = "slow"]
fn a_stale_read_stays_the_headline_while_its_fault_is_active() {
    let mut state = open("steady", 1);
    press(&mut state, "5s");
    advance(&mut state, 2_000);
    for _ in 0..10 {
        advance(&mut state, 700);
        let frame = Frame::of(&mut state, SIZES[0]);
        frame.check(frame.headline == "STALE READ", "clients still get stale data");
    }
    press(&mut state, "0");
    advance(&mut state, 3_000);
    let frame = Frame::of(&mut state, SIZES[0]);
    frame.check(frame.headline == "RECOVERED", "the fault is healed");
}

#[test]
fn bars_do_not_hide_the_slo_line_of_the_small_chart() {
    let mut state = open("steady", 1);
    press(&mut state, "44");
    for _ in 0..8 {
        advance(&mut state, 700);
        let frame = Frame::of(&mut state, SIZES[0]);
        frame.check(frame.text.contains("SLO╌"), "the SLO line");
    }
}

#[test]
fn a_latent_fault_is_not_described_as_acting() {
    let mut state = open("steady", 1);
    press(&mut state, "5s");
    advance(&mut state, 1);
    let frame = Frame::of(&mut state, SIZES[1]);
    frame.check(frame.chain()[0][1].contains("still latent"), "no read has arrived yet");
    for keys in ["", "w"] {
        press(&mut state, keys);
        let frame = Frame::of(&mut state, SIZES[1]);
        frame.check(frame.text.contains("is set to serve stale data"), "the fault is described");
        frame.check(!frame.text.contains("serves stale data"), "it has not acted");
    }
}

#[test]
#[ignore = "slow"]
fn the_why_panel_names_the_error_that_the_overview_shows() {
    let cases = ["33", "44", "5s", "66", "88"].map(|keys| ("steady", keys));
    for (name, keys) in cases.into_iter().chain([("two-phase-commit-steady", "1")]) {
        let mut state = open(name, 1);
        press(&mut state, keys);
        advance(&mut state, 1_000);
        state.lab.as_mut().expect("an open run").running = false;
        let shown = Frame::of(&mut state, SIZES[3]).chain()[1][0].to_lowercase();
        let shown = shown.split(':').next().unwrap_or_default();
        press(&mut state, "w");
        while state.lab.as_ref().is_some_and(|lab| lab.inquiry.is_some()) {
            app::tick(&mut state, 0, &mut || true);
        }
        let frame = Frame::of(&mut state, SIZES[3]);
        let heading = frame.text.lines().find(|row| row.contains("│ERROR "));
        frame.check(heading.is_some_and(|row| row.contains(shown)), shown);
    }
}

#[test]
#[ignore = "slow"]
fn a_member_reports_silence_only_for_the_period_that_was_searched() {
    let mut state = open("steady", 1);
    press(&mut state, "1");
    for _ in 0..12 {
        advance(&mut state, 10_000);
    }
    press(&mut state, "ooo");
    let frame = Frame::of(&mut state, SIZES[0]);
    frame.check(frame.text.contains("as monitor m1 sees it"), "the monitor is introduced");
    press(&mut state, "ooo");
    let frame = Frame::of(&mut state, SIZES[0]);
    frame.check(frame.text.contains("no message in the last"), "n1 has been down for long");
    frame.check(!frame.text.contains("no message received"), "n1 did respond once");
}

/// Asserts that the details view shows no outdated scenario title and does not clip the
/// fault-error-failure chain.
fn check_details(frame: &Frame, state: &State) {
    let lab = state.lab.as_ref().expect("an open run");
    if lab.faults.iter().any(|(fault, _)| fault.origin == Origin::Hand) {
        let title = &lab.session.scenario().title;
        frame.check(!frame.text.contains(title), "the title describes a different run");
    }
    let (y, _) = frame.chain_position();
    let is_rule = |row: &&Vec<char>| row[0] == '─';
    let width = frame.rows[y].len();
    let width = if width >= 110 { width * 3 / 5 } else { width };
    let mut rows = frame.rows[y + 1..].iter().take_while(|row| !is_rule(row)).take(3);
    frame.check(!rows.any(|row| row[..width].contains(&'…')), "the chain is clipped");
}

/// Asserts that the overview screen is consistent: its headline, its fault-error-failure chain and
/// its cluster diagram must agree.
fn check_overview(frame: &Frame, state: &State) {
    for (digit, class) in ('1'..='9').zip(CLASSES) {
        frame.check(frame.text.contains(&format!("{digit} {class}")), "all classes are listed");
    }
    let [[fault, _], [error, _], [failure, detail]] = frame.chain();
    let is_none = |name: &str| name.starts_with("None");
    frame.check([&fault, &error, &failure].iter().all(|name| !name.is_empty()), "empty column");
    frame.check(is_none(&failure) || !is_none(&error), "a failure needs an error");
    let classes = ["Timing failure", "Omission failure", "Wrong value", "Liveness failure"];
    frame.check(
        is_none(&failure) || classes.iter().any(|class| failure.starts_with(class)),
        "a failure has a class",
    );
    frame.check(is_none(&failure) || !detail.is_empty(), "a failure is described");
    match frame.headline.as_str() {
        "HEALTHY" | "TOLERATED" | "LATENT" | "FAILOVER" => {
            frame.check(is_none(&failure), "a good headline above a failure");
        }
        "DEGRADED" | "UNAVAILABLE" | "STALE READ" | "LOST WRITE" | "RECOVERED" | "OUTAGE" => {
            frame.check(!is_none(&failure), "a bad headline above no failure");
        }
        _ => {}
    }
    let is_over = failure.ends_with("over");
    frame.check(frame.headline != "RECOVERED" || is_over, "recovered above a lasting failure");
    let lab = state.lab.as_ref().expect("an open run");
    let is_queued =
        lab.scene.nodes.iter().any(|node| node.life == ProcessState::Up && node.inbox >= 8);
    frame.check(frame.headline != "RECOVERED" || !is_queued, "recovered above a long queue");
    if lab.session.scenario().services().is_none() {
        frame.check(!frame.text.contains('…'), "clipped text");
        if frame.picture().contains(['┌', '┏']) {
            let crashed =
                lab.scene.nodes.iter().filter(|node| node.life == ProcessState::Down).count();
            frame.check(frame.text.matches("CRASHED").count() == crashed, "crashed nodes");
        }
    }
}

/// Asserts the rules that hold for every view: no number is clipped, no latency is ambiguous, and
/// nothing is labelled as a gray failure unless `may_be_gray` is set.
fn check_any(frame: &Frame, may_be_gray: bool) {
    let text = &frame.text;
    let is_number = |word: &str| word.trim_end_matches('.').parse::<f64>().is_ok();
    let mut clipped = text.split_whitespace().filter_map(|word| word.strip_suffix('…'));
    let cut = clipped.any(is_number);
    frame.check(!cut, "a number without its unit");
    for wrong in ["slow, 250 ms", "250 ms (SLO 250 ms)", "250 ms, over", "max 25 ", ": on time"] {
        frame.check(!text.contains(wrong), wrong);
    }
    frame.check(!text.contains("nothing happens"), "a folded period may hide an outage");
    let labels = ["◐ gray", " gray:", "◑ false alarm", "alse alarm: n", "ndetected errors"];
    let is_labelled = frame.headline == "GRAY" || labels.iter().any(|label| text.contains(label));
    frame.check(may_be_gray || !is_labelled, "a crashed or partitioned node is not gray");
}

#[test]
#[ignore = "slow"]
fn no_frame_of_a_random_run_contradicts_itself() {
    let scenarios = [
        "steady",
        "steady",
        "gray-stale-answers",
        "pbft-steady",
        "two-phase-commit-steady",
        "primary-backup-steady",
        "quorum-store-steady",
        "multi-paxos-steady",
        "swim-steady",
        "gossip-steady",
        "mesh-pool",
    ];
    let all = FAULTS.iter().flat_map(|class| class.variants.iter().map(move |v| (class.name, v)));
    let all: Vec<_> = all.collect();
    let is_outage = |name: &str| ["crash-stop", "complete partition", "disk kept"].contains(&name);
    let outages: Vec<_> = all.iter().copied().filter(|(_, v)| is_outage(v.name)).collect();
    let mut failures = 0;
    for seed in 0..66_u64 {
        let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
        let name = scenarios[(seed % scenarios.len() as u64) as usize];
        // If `is_clean` is set, inject only crashes and partitions. Neither is a gray failure, so a
        // "gray" label on screen would then be a bug.
        let is_clean = name == "steady" && seed % 3 != 2;
        let mut state = open(name, seed);
        for _ in 0..16 {
            match random.random_range(0..8) {
                0 | 1 => {
                    let variants = if is_clean { &outages } else { &all };
                    let (_, variant) = variants.choose(&mut random).expect("a variant");
                    state.lab.as_mut().expect("an open run").inject(variant);
                }
                2 => press(&mut state, "0"),
                3 if !is_clean => press(&mut state, "l"),
                _ => {}
            }
            advance(&mut state, *[3, 60, 260, 700].choose(&mut random).expect("a step"));
            let size = *SIZES.choose(&mut random).expect("a size");
            let frame = Frame::of(&mut state, size);
            check_overview(&frame, &state);
            check_any(&frame, !is_clean);
            failures += usize::from(!frame.chain()[2][0].starts_with("None"));
            let view = *[Action::Details, Action::Picture].choose(&mut random).expect("a view");
            app::update(&mut state, view);
            let frame = Frame::of(&mut state, size);
            check_any(&frame, !is_clean);
            if view == Action::Details
                && !state.lab.as_ref().is_some_and(|lab| lab.faults.is_empty())
            {
                check_details(&frame, &state);
            }
            app::update(&mut state, view);
        }
    }
    assert!(failures > 200, "only {failures} frames showed a failure");
}

#[test]
fn the_chain_blames_the_lost_disk_for_a_double_vote_and_not_the_partition() {
    let mut state = open("amnesia-double-vote", 1);
    (0..8).for_each(|_| advance(&mut state, 1_000));
    press(&mut state, "88");
    advance(&mut state, 100);
    let mut buffer = Buffer::empty(Rect::new(0, 0, 120, 36));
    draw::draw(&state, buffer.area, &mut buffer);
    let rows: Vec<String> =
        buffer.content.chunks(120).map(|row| row.iter().map(Cell::symbol).collect()).collect();
    let title = rows.iter().position(|row| row.starts_with(" FAULT")).expect("the chain is drawn");
    assert!(rows[title + 1].to_lowercase().starts_with(" crash-recovery"), "{}", rows.join("\n"));
}
