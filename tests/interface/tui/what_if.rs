//! Asks "what if?" as a lecturer would: with a typed setting, the menu of comparisons, or a split.

use std::process::Command;

use faultlab::testing::input::Event;
use faultlab::testing::views::view_inputs::{Pane, Selection};
use faultlab::testing::{State, app};
use faultlab_lab::{Replay, Session};
use faultlab_sim::{Address, Instant, Span};
use faultlab_support::share;

use super::common_keys::{open, play};
use super::home_and_taxonomy::{press, screen, shows};
use faultlab::testing::lab::Lab;
use faultlab::testing::lab::comparison::menu::ComparisonMenu;

const CLUSTERS: [&str; 14] = [
    "steady",
    "multi-paxos-steady",
    "paxos-steady",
    "primary-backup-steady",
    "quorum-store-steady",
    "pbft-steady",
    "tendermint-steady",
    "hotstuff-steady",
    "generals-steady",
    "two-phase-commit-steady",
    "three-phase-commit-steady",
    "gossip-steady",
    "swim-steady",
    "phi-accrual-steady",
];

/// Runs the program, and returns all that it prints.
fn faultlab(words: &[&str]) -> String {
    let output =
        Command::new(env!("CARGO_BIN_EXE_faultlab")).args(words).output().expect("it runs");
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

fn own(state: &State) -> &Session {
    state.lab().expect("a run is open").session()
}

fn other(state: &State) -> &Session {
    let lab = state.lab().expect("a run is open");
    &lab.comparison.as_ref().expect("a comparison is open").run.session
}

fn type_text(state: &mut State, text: &str) {
    app::input(state, Event::Paste(text.to_owned()));
}

fn set(state: &mut State, text: &str) -> String {
    press(state, ":");
    type_text(state, text);
    play(state, "enter")
}

/// Opens a scenario, and pauses it at one second.
fn paused(name: &str) -> State {
    open(name, "g 1 enter")
}

fn advance(state: &mut State, millis: u64) {
    let end = own(state).clock() + Span::millis(millis);
    press(state, "g");
    type_text(state, &format!("{}us", end.0));
    play(state, "enter");
}

/// Returns the words of the screen, whatever its borders and line breaks.
fn words(state: &mut State) -> String {
    screen(state).replace('│', " ").split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Lists the rows of the open menu of comparisons.
fn rows(state: &mut State) -> Vec<String> {
    let Some(ComparisonMenu { rows: items, .. }) = state.stack.get() else {
        panic!("{}", screen(state))
    };
    items.iter().map(ToString::to_string).collect()
}

/// Chooses the first row of that menu which has this text.
pub(super) fn choose_row(state: &mut State, text: &str) {
    let rows = rows(state);
    let place = rows.iter().position(|name| name.contains(text));
    play(
        state,
        &format!("home {} enter", "down ".repeat(place.unwrap_or_else(|| panic!("{rows:?}")))),
    );
}

#[track_caller]
fn assert_replays(session: &Session) {
    let replay = Replay::from_token(&Replay::of(session).to_token()).expect("a valid token");
    let reopened = replay.open().expect("it replays");
    assert_eq!((reopened.digest(), reopened.scenario()), (session.digest(), session.scenario()));
}

#[test]
#[ignore = "slow"]
fn a_typed_setting_gives_the_run_that_the_command_line_gives() {
    for (name, setting) in [
        ("leader-crash", "nodes=4"),
        ("leader-crash", "election_timeout=55ms..60ms, latency=2ms"),
        ("leader-crash", "checksum=true, F1.at=1s, F1.node=n2 n3"),
        ("quorum-store-steady", "read=1,write=1"),
        ("phi-accrual-steady", "threshold=1.5"),
        ("mesh-pool", "api.db.pool = 3"),
    ] {
        let mut state = open(name, "g 2 enter");
        let before = own(&state).digest();
        set(&mut state, setting);
        let printed = faultlab(&["run", name, "--set", setting, "--until", "2s", "--no-explain"]);
        let digest = format!("{:016x}", other(&state).digest());
        assert!(printed.contains(&digest), "{setting}: {digest}\n{printed}");
        assert_eq!(own(&state).digest(), before);
    }
}

#[test]
fn the_search_completes_a_name_and_shows_its_value() {
    let mut state = open("steady", "space :");
    type_text(&mut state, "election_t");
    shows(&mut state, ["election_timeout = 150ms..300ms"]);
    press(&mut state, "tab");
    shows(&mut state, [": election_timeout=", "election_timeout is now 150ms..300ms."]);
    type_text(&mut state, "1s, nod");
    press(&mut state, "tab 4");
    shows(&mut state, [": election_timeout=1s, nodes=4", "nodes is now 5."]);
    play(&mut state, "enter");
    assert_eq!(other(&state).scenario().nodes, 4);
}

#[test]
#[ignore = "slow"]
fn a_wrong_value_gets_its_reason_at_once_and_loses_nothing() {
    let long = format!("title={}", "x".repeat(500));
    for (setting, reason) in [
        ("nodes=1000000", "from 1 to 1000"),
        ("nodes=-1", "whole number"),
        ("nodes=5", "changes nothing"),
        ("nodse=4", "Did you mean `nodes`?"),
        ("set election_timeout=20ms", "heartbeat interval"),
        ("checksum=on", "`true` or `false`"),
        ("bulkhead=true", "service.time=2ms"),
        ("F1.rate=150%", "isn't"),
        (&long, "at most 400 characters"),
    ] {
        let mut state = paused("steady");
        play(&mut state, "3 3");
        let before = (own(&state).digest(), own(&state).commands().len());
        press(&mut state, ":");
        type_text(&mut state, setting);
        assert!(words(&mut state).contains(reason), "{setting}:\n{}", screen(&mut state));
        let shown = screen(&mut state);
        assert_eq!(play(&mut state, "enter"), shown);
        play(&mut state, "esc");
        assert_eq!((own(&state).digest(), own(&state).commands().len()), before);
        assert!(state.lab().is_some_and(|lab| lab.comparison.is_none()));
    }
}

#[test]
#[ignore = "slow"]
fn the_changed_run_goes_on_replays_and_leads_back() {
    for (what, keys) in [
        ("steady", "g 1 enter 1"),
        ("talk/silence", "pagedown pagedown"),
        ("talk/blocking", "pagedown pagedown F"),
        ("lesson dead-or-silent", "enter enter F"),
        ("lesson silence-five", "x x enter F"),
    ] {
        let mut state = open(what, keys);
        let nodes = own(&state).scenario().nodes;
        let earlier = own(&state).digest();
        set(&mut state, &format!("nodes={}", nodes + 1));
        app::tick(&mut state, 0, &mut || false);
        let digest = other(&state).digest();
        shows(&mut state, ["O keep the other"]);
        play(&mut state, "O");
        assert_eq!((own(&state).digest(), own(&state).scenario().nodes), (digest, nodes + 1));
        assert_replays(own(&state));
        let faults = own(&state).faults().len();
        play(&mut state, "3 3");
        assert_eq!(own(&state).faults().len(), faults + 1, "{what}:\n{}", screen(&mut state));
        assert_replays(own(&state));
        play(&mut state, "esc");
        if state.presenter().is_none() {
            shows(&mut state, ["isn't saved"]);
            play(&mut state, "enter");
            assert_eq!(own(&state).digest(), earlier, "{what}");
        }
        assert_eq!(own(&state).scenario().nodes, nodes, "{what}");
    }
}

#[test]
fn a_changed_run_restarts_without_the_faults_and_asks_before_they_are_lost() {
    let mut state = open("steady", "space 1");
    set(&mut state, "nodes=3");
    play(&mut state, "O r");
    shows(&mut state, ["isn't saved"]);
    play(&mut state, "r");
    let scenario = own(&state).scenario();
    assert!(scenario.nodes == 3 && scenario.faults.is_empty() && !scenario.title.contains("Five"));
}

#[test]
#[ignore = "slow"]
fn a_line_that_no_longer_fits_is_named() {
    let mut state = slide("talk/blocking", "Blocked");
    set(&mut state, "nodes=2");
    assert!(words(&mut state).contains("(\"n3 times out\") fails: this run has no n3"));
    for (setting, fails) in [("latency=100ms", true), ("nodes=4", false)] {
        let mut state = slide("talk/blocking", "Blocked");
        set(&mut state, setting);
        for _ in 0..30 {
            app::tick(&mut state, 100_000, &mut || false);
        }
        let shown = words(&mut state);
        let line = "(\"crash n1 after 2 VoteYes\") fails in the other run";
        assert_eq!((shown.contains(line), shown.contains(" fails in ")), (fails, fails), "{shown}");
    }
}

#[test]
#[ignore = "slow"]
fn an_incident_shows_a_typed_setting_beside_its_baseline() {
    let mut state = open("facebook-2021", "] ]");
    let before = screen(&mut state);
    set(&mut state, "resolver.cache.ttl=60s");
    for _ in 0..3 {
        app::tick(&mut state, 0, &mut || false);
    }
    state.toast = None;
    shows(&mut state, ["WHAT IF: resolver.cache.ttl = 60s (1h of the outage)"]);
    assert!(own(&state).scenario().to_ron().contains("ttl: \"1m\""));
    assert_eq!(play(&mut state, "esc"), before);
}

#[test]
#[ignore = "slow"]
fn enter_alone_still_compares_with_the_run_without_the_fault() {
    let mut state = open("pbft-steady", "g 1 enter 5 5 =");
    shows(&mut state, ["DEFENCES    with a deep health check"]);
    play(&mut state, "enter");
    assert!(other(&state).faults().is_empty(), "{}", screen(&mut state));
}

#[test]
fn a_setting_without_a_run_says_where_it_works() {
    let mut state = open("", "");
    assert!(set(&mut state, "nodes=4").contains("Open the lab first."));
}

#[test]
#[ignore = "slow"]
fn the_menu_begins_with_the_defences_and_numbers_and_ends_with_what_is_unused() {
    for (name, keys, first) in [
        ("steady", "5 5", &["deep health check", "loss rate for F1", "election timeout"][..]),
        ("steady", "right right 5 5", &["deep health check"]),
        ("pbft-steady", "5 5", &["deep health check", "view timeout", "number of nodes"]),
        ("steady", "6 k", &["checksum on", "disk scrubbing on"]),
        ("quorum-store-steady", "8 s", &["sloppy quorum on", "read quorum (now a majority)"]),
        ("two-phase-commit-steady", "1", &["three-phase commit", "vote timeout"]),
        ("phi-accrual-steady", "4 4", &["delay for F1 (now", "phi threshold (now 8"]),
        ("mesh-steady", "4 4", &["timeout from users to web"]),
    ] {
        let mut state = paused(name);
        play(&mut state, keys);
        advance(&mut state, 300);
        press(&mut state, "=");
        let rows = rows(&mut state);
        let without = rows.iter().position(|row| row.starts_with("without F1")).expect("a fault");
        let places: Vec<_> = first
            .iter()
            .map(|text| rows[..without].iter().position(|row| row.contains(text)))
            .collect();
        assert!(places.is_sorted() && places[0].is_some(), "{name} {keys}: {rows:#?}");
        shows(&mut state, first.iter().copied());
        if name != "mesh-steady" && keys != "6 k" {
            assert!(rows.last().is_some_and(|row| row.contains("(needs ")), "{rows:#?}");
            assert!(play(&mut state, "end").contains("UNUSED"));
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_number_asks_for_its_value_and_the_menu_returns_without_one() {
    let mut state = paused("steady");
    play(&mut state, "3 3 =");
    choose_row(&mut state, "loss rate");
    shows(&mut state, [": F1.rate=", "F1.rate is now 0.5."]);
    assert!(play(&mut state, "esc").contains("Compare with the same run"));
    play(&mut state, "enter 9 0 % enter");
    assert!(other(&state).faults()[0].0.spec.to_string().contains("90%"));
    shows(&mut state, ["this run, with F1.rate = 0.5", "with F1.rate = 90%"]);
}

#[test]
#[ignore = "slow"]
fn a_split_puts_the_target_with_half_of_the_nodes() {
    let cases =
        CLUSTERS.into_iter().flat_map(|name| ["", "left", "right right"].map(|keys| (name, keys)));
    for (name, keys) in share(cases) {
        // Paxos has nothing left to partition once it has chosen.
        let mut state = if name == "paxos-steady" { open(name, "space") } else { paused(name) };
        play(&mut state, keys);
        let target = state.lab().and_then(Lab::target_node).expect("a target");
        play(&mut state, "8 s");
        let nodes = own(&state).scenario().nodes;
        let links = own(&state).snapshot().links;
        let is_near =
            |node: &Address| !links.iter().any(|link| (link.from, link.to) == (target, *node));
        let side = (1..=nodes).map(Address::Node).filter(is_near).count();
        assert_eq!(side, usize::from(nodes / 2), "{name} {keys}");
        assert_eq!(links.len(), 2 * side * usize::from(nodes.div_ceil(2)), "{name} {keys}");
        advance(&mut state, 200);
        let shown = shows(&mut state, ["F1 partition"]);
        assert!(nodes > 5 || shown.contains("F1 partition, 2 nodes"), "{shown}");
        assert_eq!(shown.contains("minority"), nodes == 5, "{shown}");
        assert_replays(own(&state));
    }
}

#[test]
#[ignore = "slow"]
fn a_slide_can_be_changed_after_its_scenario_has_ended() {
    let mut state = slide("talk/blocking", "Commit");
    play(&mut state, "F m");
    advance(&mut state, 21_000);
    play(&mut state, "1");
    set(&mut state, "nodes=4");
    assert_eq!((other(&state).scenario().nodes, other(&state).faults().len()), (4, 1));
}

#[test]
#[ignore = "slow"]
fn the_menu_of_variants_covers_no_node() {
    let labs = CLUSTERS.into_iter().chain(["mesh-steady"]).map(|name| (name, "g 1 enter"));
    let others = [
        ("steady", "g 1 enter d"),
        ("steady", "g 1 enter c"),
        ("steady", "g 1 enter m"),
        ("steady", "g 1 enter 8 s"),
        ("talk/silence", "pagedown pagedown F"),
        ("lesson silence-five", "x x enter"),
    ];
    for (what, keys) in labs.chain(others) {
        let mut state = open(what, keys);
        for size in [(80, 24), (100, 30), (120, 36), (200, 60)] {
            state.size = size;
            let before: Vec<String> = screen(&mut state).lines().map(str::to_owned).collect();
            let mut rows = Vec::new();
            for node in (1..=own(&state).scenario().nodes).map(Address::Node) {
                let hits =
                    state.drawn.hits.iter().filter(|hit| hit.target == Selection::Member(node));
                let card = hits.filter(|hit| hit.pane == Pane::Grid).min_by_key(|hit| hit.area.y);
                rows.extend(card.into_iter().flat_map(|hit| hit.area.top()..hit.area.bottom()));
            }
            assert!(!rows.is_empty(), "{what} {keys}");
            for digit in ["2", "3", "4", "5", "6", "7", "8", "9"] {
                press(&mut state, digit);
                let shown = shows(&mut state, ["fault", "Target: ", "Esc cancels"]);
                let after: Vec<&str> = shown.lines().collect();
                let is_kept = |row: &u16| after[usize::from(*row)] == before[usize::from(*row)];
                assert!(rows.iter().all(is_kept), "{what} {keys} {digit}:\n{shown}");
                press(&mut state, "esc");
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_stopped_clock_names_the_key_that_starts_it() {
    for size in [(80, 24), (100, 30), (120, 36)] {
        let mut state = open("talk/blocking", "pagedown pagedown");
        state.size = size;
        press(&mut state, "x");
        shows(&mut state, ["Press m to start it.", "m run", "= what if"]);
        press(&mut state, "space");
        assert!(words(&mut state).contains("or press m to let it run"));
        press(&mut state, "m");
        assert!(state.lab().is_some_and(|lab| lab.run.running));
    }
}

#[test]
#[ignore = "slow"]
fn an_incident_ends_by_offering_its_what_ifs() {
    let mut state = open("facebook-2021", "end");
    shows(&mut state, ["Press = for the what-ifs", "= what if", "3  The repair"]);
    assert!(play(&mut state, "d").contains("unnoticed wrong responses"));
    assert!(play(&mut state, "esc =").contains("DNS stays up"));
}

/// Opens a talk at the slide with this headline, after its motion and its poll.
fn slide(talk: &str, headline: &str) -> State {
    let mut state = open(talk, "");
    state.options.reduced_motion = true;
    for _ in 0..40 {
        play(&mut state, "pagedown");
        let stop = state.presenter().expect("a talk").stop;
        if app::talk_rehearsal::capture(&state, stop).verdict.eq_ignore_ascii_case(headline) {
            return state;
        }
    }
    panic!("{talk} has no slide {headline}");
}

#[test]
#[ignore = "slow"]
fn a_timeout_that_the_script_forces_is_not_passed_off_as_the_timers() {
    for (headline, setting, is_forced) in [
        ("Replaced", "election_timeout=2s", true),
        ("Replaced", "nodes=5", false),
        ("Crash", "election_timeout=2s", false),
    ] {
        let mut state = slide("talk/silence", headline);
        set(&mut state, setting);
        let shown = words(&mut state);
        assert_eq!(shown.contains("forces \"n3 times out\" in both runs"), is_forced, "{shown}");
    }
}

#[test]
#[ignore = "slow"]
fn a_slides_lines_are_taken_back_one_at_a_time() {
    let mut state = slide("talk/blocking", "Blocked");
    play(&mut state, "x backspace backspace");
    assert_eq!(own(&state).faults().len(), 1);
    // Without the rule that crashes the coordinator, the write commits.
    play(&mut state, "backspace space");
    for _ in 0..100 {
        app::tick(&mut state, 100_000, &mut || false);
    }
    assert_eq!(own(&state).faults().len(), 0);
    shows(&mut state, ["committed"]);
}

#[test]
#[ignore = "slow"]
fn a_third_liar_can_join_the_two_that_seven_nodes_tolerate() {
    let mut state = slide("talk/assumptions", "Unsafe");
    while own(&state).scenario().nodes < 7 || own(&state).faults().is_empty() {
        play(&mut state, "pagedown");
    }
    press(&mut state, "=");
    choose_row(&mut state, "set of nodes for F1");
    type_text(&mut state, "n1 n2 n3");
    play(&mut state, "enter");
    app::tick(&mut state, 0, &mut || false);
    let fault = other(&state).faults()[0].0.id;
    assert_eq!(other(&state).targets_of(fault), Some(&[1, 2, 3].map(Address::Node)[..]));
}

#[test]
#[ignore = "slow"]
fn a_paused_slide_and_a_slide_of_a_what_if_keep_their_context() {
    let mut state = slide("talk/silence", "Gray");
    press(&mut state, "x");
    shows(&mut state, ["Press Space to start it."]);
    assert!(play(&mut state, "1").contains("Space run"));
    let mut state = slide("talk/facebook-2021", "What if");
    state.size = (80, 24);
    assert!(play(&mut state, "=").contains("WHAT IF: no ramp ─"));
    state.size = (100, 30);
    shows(&mut state, ["[x] no ramp"]);
    assert!(play(&mut state, "7 enter").contains("apps back off + no ramp"));
}

#[test]
fn a_time_without_a_unit_is_in_seconds() {
    let state = open("steady", "g 0 . 2 9 enter");
    assert_eq!(own(&state).clock(), Instant(290_000));
}

#[test]
#[ignore = "slow"]
fn faults_that_wait_for_the_next_leader_say_so() {
    let mut state = paused("steady");
    assert!(play(&mut state, "1 1 1").contains("F2 and F3 wait for the next leader."));
    advance(&mut state, 3_000);
    assert!(!screen(&mut state).contains("for the next leader"));
}

#[test]
fn a_setting_that_is_written_as_a_flag_is_pointed_to_set() {
    assert!(faultlab(&["lab", "raft", "--nodes", "7"]).contains("'--set nodes=7'"));
    assert!(faultlab(&["run", "raft", "--pre-vote=true"]).contains("'--set pre_vote=true'"));
    assert!(!faultlab(&["run", "raft", "--colour"]).contains("--set"));
    assert!(!faultlab(&["glossary", "--nodes", "7"]).contains("--set"));
}
