//! Tests that the lab's overview screen names the injected fault, and that no frame of a run
//! contradicts itself.

use faultlab::testing::State;
use faultlab::testing::app::{self, draw, talk_rehearsal};
use faultlab::testing::input::command::Command;
use faultlab::testing::input::{Code, Event, Mouse};
use faultlab::testing::lab::guidance::NoGuide;
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Origin, read_scenario};
use faultlab_protocols::faults::FAULTS;
use faultlab_sim::{ProcessState, Span};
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
    let mut state = State::new(StartScreen::lab(scenario, seed, name), StartupOptions::default());
    advance(&mut state, 1_000);
    state
}

fn advance(state: &mut State, millis: u64) {
    let lab = state.lab_mut().expect("an open run");
    lab.simulate_to(lab.session().clock() + Span::millis(millis), 20_000);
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
            headline: talk_rehearsal::verdict(state),
        }
    }

    /// Returns the rows of the faults, the errors and the failures.
    fn lanes(&self) -> [String; 3] {
        [" FAULT ", " ERROR ", " FAILURE "].map(|title| {
            let (_, rest) = self
                .text
                .rsplit_once(&format!("\n{title}"))
                .unwrap_or_else(|| panic!("no lanes in\n{}", self.text));
            let rows =
                rest.lines().enumerate().take_while(|(y, row)| *y == 0 || row.starts_with("    "));
            rows.map(|(_, row)| row.trim()).collect::<Vec<_>>().join("\n")
        })
    }

    /// Returns the rows above the lanes.
    fn picture(&self) -> &str {
        self.text.split("\n FAULT ").next().unwrap_or_default()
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
        "No leader",
        "No leader",
        "Lost messages",
        "Long queue",
        "Dropped attempts",
        "Conflicting commits",
        "No leader",
        "Stale leader",
        "Long queue",
    ];
    for ((digit, class), error) in ('1'..='9').zip(CLASSES).zip(effects) {
        let mut state = open("steady", 1);
        advance(&mut state, 2_000);
        press(&mut state, &digit.to_string().repeat(if digit == '1' { 1 } else { 2 }));
        for millis in [20, 1_700] {
            advance(&mut state, millis);
            for size in SIZES {
                let frame = Frame::of(&mut state, size);
                let named = frame.lanes()[0].to_lowercase();
                frame.check(named.contains(&class.to_lowercase()), "FAULT names the class");
                let is_border = |row: &&str| row.contains(['└', '┗', '╰']);
                let picture = frame.picture();
                let mut borders = picture.lines().filter(is_border);
                frame.check(borders.any(|row| row.contains(class)), "a node names the class");
            }
        }
        // The two failures of a Byzantine leader leave a small screen one row for all its errors.
        let frame = Frame::of(&mut state, SIZES[usize::from(digit == '6') * 3]);
        let [_, errors, failures] = frame.lanes();
        frame.check(errors.contains(error), error);
        let class = if digit == '6' { "Value" } else { "Timing" };
        frame.check(failures.contains(class), class);
    }
}

#[test]
fn a_late_rejection_is_not_listed_as_a_slow_request() {
    let mut state = open("two-phase-commit-steady", 1);
    advance(&mut state, 1_000);
    press(&mut state, "88");
    advance(&mut state, 2_000);
    let frame = Frame::of(&mut state, (120, 36));
    let [.., failures] = frame.lanes();
    frame.check(failures.contains("rejected") && !failures.contains("slow"), "the lanes");
}

#[test]
#[ignore = "slow"]
fn every_variant_is_named_beside_its_class() {
    let mut seen = std::collections::BTreeSet::new();
    let variants = FAULTS.iter().flat_map(|class| class.variants.iter().map(move |v| (class, v)));
    for (class, variant) in variants {
        let mut state = open("steady", 1);
        let lab = state.lab_mut().expect("an open run");
        lab.inject(variant, &mut NoGuide);
        if lab.session().faults().is_empty() {
            assert_eq!(variant.name, "region", "only this needs a second region");
            continue;
        }
        advance(&mut state, 20);
        let frame = Frame::of(&mut state, SIZES[3]);
        let [name, ..] = frame.lanes();
        frame.check(name.to_lowercase().contains(class.name), class.name);
        let variant = name.split("n1").next().unwrap_or_default().to_owned();
        frame.check(seen.insert(variant), "two variants look the same");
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
fn a_latent_fault_is_not_described_as_acting() {
    let mut state = open("steady", 1);
    press(&mut state, "5s");
    advance(&mut state, 1);
    let frame = Frame::of(&mut state, SIZES[1]);
    frame.check(frame.lanes()[0].ends_with("latent"), "no read has arrived yet");
    for keys in ["", " w"] {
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
        state.lab_mut().expect("an open run").run.running = false;
        let shown = Frame::of(&mut state, SIZES[3]).lanes()[1].to_lowercase();
        press(&mut state, "w");
        while state.lab().is_some_and(|lab| lab.causes.analysis.is_some()) {
            app::tick(&mut state, 0, &mut || true);
        }
        press(&mut state, "d");
        let frame = Frame::of(&mut state, SIZES[3]);
        let heading = frame.text.lines().find(|row| row.contains(" ERROR "));
        let mut names = shown.lines().filter_map(|row| row.split("  ").next());
        frame.check(heading.is_some_and(|row| names.any(|name| row.contains(name))), &shown);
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

/// Asserts that the details view shows no outdated scenario title and cuts off no line.
fn check_details(frame: &Frame, state: &State) {
    let lab = state.lab().expect("an open run");
    if lab.run.faults.iter().any(|(fault, _)| fault.origin == Origin::User) {
        let title = &lab.session().scenario().title;
        frame.check(!frame.text.contains(title), "the title describes a different run");
    }
    let is_cut = |row: &Vec<char>| row.windows(2).any(|it| it[1] == '…' && it[0] != ' ');
    frame.check(!frame.rows.iter().any(is_cut), "a line is cut off");
}

/// Asserts that the overview screen is consistent: its headline, its fault-error-failure chain and
/// its cluster diagram must agree.
fn check_overview(frame: &Frame, state: &State) {
    for (digit, class) in ('1'..='9').zip(CLASSES) {
        frame.check(frame.text.contains(&format!("{digit} {class}")), "all classes are listed");
    }
    let [_, error, failure] = frame.lanes();
    let is_none = |name: &str| name.starts_with("None");
    frame.check(is_none(&failure) || !is_none(&error), "a failure needs an error");
    let faults = state.lab().map_or(0, |lab| lab.run.faults.len());
    match frame.headline.as_str() {
        // The lanes also keep the failures that followed earlier faults.
        "HEALTHY" | "TOLERATED" | "LATENT" | "FAILOVER" if faults <= 1 => {
            frame.check(is_none(&failure), "a good headline above a failure");
        }
        "DEGRADED" | "UNAVAILABLE" | "STALE READ" | "LOST WRITE" | "RECOVERED" | "OUTAGE" => {
            frame.check(!is_none(&failure), "a bad headline above no failure");
        }
        _ => {}
    }
    let lab = state.lab().expect("an open run");
    let is_queued = lab
        .run
        .snapshot
        .nodes
        .iter()
        .any(|node| node.process_state == ProcessState::Up && node.inbox >= 8);
    frame.check(frame.headline != "RECOVERED" || !is_queued, "recovered above a long queue");
    if lab.session().scenario().services().is_none() {
        frame.check(!frame.text.contains('…'), "clipped text");
        if frame.picture().contains(['┌', '┏']) {
            let crashed = lab
                .run
                .snapshot
                .nodes
                .iter()
                .filter(|node| node.process_state == ProcessState::Down)
                .count();
            let drawn = frame.text.lines().skip(2).flat_map(|row| row.matches("CRASHED")).count();
            frame.check(drawn == crashed, "crashed nodes");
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
                    state.lab_mut().expect("an open run").inject(variant, &mut NoGuide);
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
            failures += usize::from(!frame.lanes()[2].starts_with("None"));
            let view = *[Command::Details, Command::Picture].choose(&mut random).expect("a view");
            app::perform(&mut state, view);
            let frame = Frame::of(&mut state, size);
            check_any(&frame, !is_clean);
            if view == Command::Details && !state.lab().is_some_and(|lab| lab.run.faults.is_empty())
            {
                check_details(&frame, &state);
            }
            app::perform(&mut state, view);
        }
    }
    assert!(failures > 200, "only {failures} frames showed a failure");
}

#[test]
#[ignore = "slow"]
fn the_chain_blames_the_lost_disk_for_a_double_vote_and_not_the_partition() {
    let mut state = open("amnesia-double-vote", 1);
    (0..8).for_each(|_| advance(&mut state, 1_000));
    press(&mut state, "88");
    advance(&mut state, 100);
    finish_reruns(&mut state);
    let frame = Frame::of(&mut state, SIZES[3]);
    let [faults, ..] = frame.lanes();
    let is_cause = |row: &str| row.contains("  caused ");
    frame.check(faults.lines().any(|row| row.contains("amnesia") && is_cause(row)), "the disk");
    frame.check(!faults.lines().last().is_some_and(is_cause), "the partition");
}

fn finish_reruns(state: &mut State) {
    state.lab_mut().expect("an open run").run.running = false;
    while state.is_busy() {
        app::tick(state, 0, &mut || false);
    }
}

fn clock(state: &State) -> u64 {
    state.lab().expect("an open run").session().clock().0
}

#[test]
fn a_cause_is_marked_only_after_its_rerun_and_a_click_on_its_bar_seeks() {
    let mut state = open("steady", 1);
    press(&mut state, "1");
    advance(&mut state, 1_000);
    let frame = Frame::of(&mut state, SIZES[0]);
    frame.check(!frame.text.contains("cause"), "nothing is blamed yet");
    finish_reruns(&mut state);
    let frame = Frame::of(&mut state, SIZES[0]);
    frame.check(frame.lanes()[0].contains("  caused "), "the crash is blamed");
    let y = frame.picture().lines().count();
    let x = frame.rows[y].iter().position(|cell| *cell == '━').expect("a bar");
    app::input(&mut state, Event::Mouse(Mouse::Press, (x as u16, y as u16).into()));
    assert!(clock(&state).abs_diff(1_000_000) < 200_000, "{}", clock(&state));
}

#[test]
#[ignore = "slow"]
fn the_first_three_keys_end_with_a_failure_and_its_cause() {
    for frames in [0, 3, 10, 20, 30, 60] {
        let mut state = State::new(StartScreen::Home, StartupOptions::default());
        for key in [Code::Enter, Code::Char('1'), Code::Char('w')] {
            app::input(&mut state, key);
            (0..frames).for_each(|_| app::tick(&mut state, 33_000, &mut || false));
        }
        finish_reruns(&mut state);
        let frame = Frame::of(&mut state, SIZES[0]);
        let chain = &state.lab().expect("an open run").causes.chains[0];
        frame.check(
            !chain.failures.is_empty() && chain.faults.len() == 1,
            &format!("{frames} frames"),
        );
        frame.check(frame.text.contains("FAILURE   Timing failure"), "the failure is shown");
        app::input(&mut state, Code::Tab);
        let causes = Frame::of(&mut state, SIZES[0]);
        causes.check(causes.text.contains("Why were requests slow?"), "its causes follow");
    }
}

#[test]
#[ignore = "slow"]
fn each_default_key_reaches_its_verdict_in_15_seconds_of_playback() {
    for keys in ["1", "22", "33", "44", "55", "66", "77", "88", "99"] {
        let mut state = open("steady", 1);
        press(&mut state, keys);
        (0..450).for_each(|_| app::tick(&mut state, 33_000, &mut || false));
        let frame = Frame::of(&mut state, SIZES[0]);
        if keys == "66" {
            frame.check(frame.text.contains("Unsafe: "), "a violation needs no deadline");
        } else {
            frame.check(clock(&state) >= 4_000_000, "a request's deadline has passed");
        }
        frame.check(frame.lanes()[0].contains("caused "), keys);
        frame.check(
            frame.text.contains(" monitor ") == (keys == "55"),
            "only a gray fault fools it",
        );
    }
}

#[test]
#[ignore = "slow"]
fn an_hour_long_run_keeps_every_lane() {
    let text = r#"Scenario(title: "An hour", protocol: Raft(election_timeout: "2s..4s", heartbeat: "1s"),
        nodes: 3, workload: Register(clients: 1, rate_per_second: 2), until: "1h",
        faults: [(id: "a", at: "30s", until: "60s", fault: Pause(node: Leader)),
                 (id: "b", at: "3000s", fault: CrashStop(node: Leader))])"#;
    let start = StartScreen::lab(read_scenario("hour", text).expect("valid"), 1, "hour");
    let mut state = State::new(start, StartupOptions::default());
    (0..59).for_each(|_| advance(&mut state, 60_000));
    finish_reruns(&mut state);
    let frame = Frame::of(&mut state, SIZES[2]);
    let [faults, ..] = frame.lanes();
    frame.check(faults.lines().all(|row| row.contains("caused ")), "both faults are blamed");
    frame.check(
        faults.matches('◄').count() == 1 && frame.text.contains("50 min"),
        "the axis scrolls",
    );
}

#[test]
fn the_generals_traitor_gives_different_orders() {
    let mut state = open("generals-steady", 1);
    press(&mut state, "66");
    advance(&mut state, 1_000);
    let frame = Frame::of(&mut state, SIZES[0]);
    // The first column of the table has what the commander told each lieutenant.
    let rows =
        ["n2  ", "n3  ", "n4  "].map(|name| frame.text.rsplit(name).next().unwrap_or_default());
    let told = rows.map(|row| row.split_whitespace().next().unwrap_or_default());
    frame.check(told.contains(&"attack") && told.contains(&"retreat"), "the orders differ");
}
