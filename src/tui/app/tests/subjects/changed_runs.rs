//! The other run of a comparison differs only in what its name says.

use faultlab_analysis::causes::counterfactual::remedy_search::Remedies;
use faultlab_analysis::causes::{CauseAnalysis, RunVariant};
use faultlab_lab::session::same_targets::for_rerun;
use faultlab_lab::{Change, ComparisonRun, RunCommand, Seek, Session};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::{Address, Domain, FaultId, Instant, ProcessState};
use faultlab_support::share;

use super::super::{Run, SCENARIOS, Tally};
use super::{LARGE, SMALL, one_line};
use crate::tui::app::should_exit;
use crate::tui::input::Code;
use crate::tui::lab::comparison::menu_rows::Group;
use crate::tui::lab::guidance::NoGuide;
use crate::tui::screen::startup_options::Shared;
use crate::tui::views::view_inputs::Selection;

fn in_two_zones(nodes: u16, kind: &str) -> String {
    format!(
        r#"Scenario(title: "Zones", protocol: Raft(), nodes: {nodes},
        topology: {kind}(zones: ["a", "b"]))"#
    )
}

fn down(session: &Session) -> Vec<usize> {
    let nodes = session.snapshot().nodes.into_iter();
    let down = nodes.filter(|node| node.process_state == ProcessState::Down);
    down.map(|node| node.address.index() + 1).collect()
}

impl Run<'_> {
    fn open_other(&mut self, change: Change) {
        self.lab().open_comparison(&RunVariant::With(change)).expect("it applies");
    }

    /// Returns the other run, at the time of this one.
    fn other(&mut self) -> Session {
        let clock = self.lab().session().clock();
        let mut other = self.lab().comparison.as_ref().expect("a comparison").run.session.clone();
        other.seek(Seek::Time(clock));
        other.advance_to(clock, u64::MAX);
        other
    }

    fn rows_under(&mut self, heading: Group) -> Vec<String> {
        let rows = self.lab().comparisons().into_iter().filter(|row| row.group == heading);
        rows.map(|row| row.to_string()).collect()
    }

    fn select(&mut self, node: u16) {
        self.lab().run.selection = Selection::Member(Address::Node(node));
    }

    fn go_back_to(&mut self, millis: u64) {
        self.lab().seek(Seek::Time(Instant(millis * 1_000)));
        self.lab().refresh();
    }
}

#[test]
#[ignore = "slow"]
fn the_scenario_of_a_rewound_run_repeats_the_whole_branch() {
    let mut tally = Tally::default();
    for name in share(SCENARIOS) {
        let mut run = Run::open(name, 2, &mut tally);
        for keys in ["33", "7z", "00", "44", "1", "00"] {
            run.press(keys);
            run.advance(300);
        }
        let whole = run.lab().session().clone();
        run.go_back_to(500);
        let again = Session::new(for_rerun(run.lab().session()), 2);
        let mut twin = ComparisonRun::new(again, Vec::new(), Instant::ZERO).beside(&whole);
        while !twin.follow(&whole, u64::MAX) {}
        assert_eq!(twin.session.faults().len(), whole.faults().len(), "{name}");
        assert_eq!(twin.shared.divergence, None, "{name}");
    }
}

#[test]
fn a_rewound_run_has_the_menu_and_the_faults_of_its_branch() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("6k");
    run.advance(100);
    let menu = |run: &mut Run<'_>| {
        [Group::Defences, Group::Numbers, Group::Faults].map(|heading| run.rows_under(heading))
    };
    let before = menu(&mut run);
    run.go_back_to(0);
    assert_eq!(menu(&mut run), before);
    run.open_other(Change::Setting("heartbeat=40ms".to_owned()));
    run.advance(2_100);
    assert_eq!(run.other().faults().len(), 1);
}

#[test]
fn a_new_branch_takes_its_later_faults_from_the_other_run_too() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.select(2);
    run.press("1");
    run.advance(100);
    run.open_other(Change::Setting("heartbeat=40ms".to_owned()));
    run.go_back_to(1_500);
    let fault = FaultSpec::CrashStop { node: Target::Node(Address::Node(3)) };
    run.lab().apply(RunCommand::Inject { fault, heal_after: None }, &mut NoGuide);
    run.advance(700);
    assert_eq!(down(&run.other()), [3]);
    run.lab().switch_branch(0);
    assert_eq!(down(&run.other()), [2]);
}

#[test]
fn a_failed_zone_stays_the_same_zone() {
    let mut tally = Tally::default();
    for seed in 1..=4 {
        let mut run = Run::of_text("zones", &in_two_zones(5, "Spread"), seed, &mut tally);
        let is_live = seed % 2 == 0;
        if is_live {
            run.open_other(Change::Nodes(7));
            run.finish();
        }
        run.press("7z");
        run.advance(10);
        let is_larger = down(run.lab().session()) == [1, 3, 5];
        let expected: &[usize] = if is_larger { &[1, 3, 5, 7] } else { &[2, 4, 6] };
        if !is_live {
            run.open_other(Change::Nodes(7));
        }
        assert_eq!(down(&run.other()), expected, "seed {seed}");
        let mut fix = Remedies::new(run.lab().session()).open(&Change::Nodes(7)).expect("a run");
        fix.advance_to(run.lab().session().clock(), u64::MAX);
        assert_eq!(down(&fix), expected, "seed {seed}");
        let defences = run.rows_under(Group::Defences);
        let spread = Vec::from_iter(is_larger.then_some("with nodes spread over three zones"));
        assert_eq!(defences, spread, "seed {seed}");
    }
}

#[test]
fn a_rack_is_kept_when_the_node_that_named_it_moves() {
    let rack = |session: &Session, node: usize| {
        session.scenario().domain_of(Address::Node(node as u16), Domain::Rack)
    };
    let mut tally = Tally::default();
    let mut run = Run::of_text("zones", &in_two_zones(5, "Packed"), 1, &mut tally);
    run.select(4);
    run.press("7r");
    run.advance(10);
    let failed = rack(run.lab().session(), 4);
    run.open_other(Change::Nodes(7));
    let other = run.other();
    assert_ne!(rack(&other, 4), failed);
    let members: Vec<usize> = (1..=7).filter(|node| rack(&other, *node) == failed).collect();
    assert!(!members.is_empty());
    assert_eq!(down(&other), members);
}

#[test]
fn a_zone_is_kept_when_the_node_that_named_it_moves() {
    let mut tally = Tally::default();
    let mut run = Run::of_text("zones", &in_two_zones(5, "Packed"), 1, &mut tally);
    run.select(4);
    run.press("7z");
    run.advance(10);
    run.open_other(Change::Nodes(7));
    assert_eq!(down(&run.other()), [5, 6, 7]);
    run.finish();
    for size in [SMALL, LARGE] {
        assert!(one_line(&run.text(size)).contains("F1 hits n5, n6 and n7"), "{}", run.text(size));
    }
}

#[test]
#[ignore = "slow"]
fn more_nodes_in_two_zones_are_neither_a_defence_nor_a_fix() {
    let mut tally = Tally::default();
    // A fifth node would save the quorum, but only because it joins the other zone.
    let mut run = Run::of_text("zones", &in_two_zones(4, "Spread"), 1, &mut tally);
    run.select(2);
    run.press("7z");
    run.advance(3_000);
    assert_eq!(run.rows_under(Group::Defences), [""; 0]);
    let session = run.lab().session();
    let stall = session.active_findings().into_iter().find(|found| found.property == "progress");
    let chain = CauseAnalysis::of_episode(session, stall.expect("writes stop"), &[]).finish();
    let mut remedies = Remedies::new(session);
    while !remedies.work(u64::MAX).is_complete() {}
    let tried = remedies.of(&chain);
    assert!(!tried.is_empty());
    assert!(tried.iter().all(|remedy| !matches!(remedy.change, Change::Nodes(_))), "{tried:?}");
}

#[test]
fn another_protocol_keeps_the_capacity_limit_of_an_overload() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("99");
    run.advance(10);
    run.open_other(Change::Algorithm("multi-paxos"));
    assert!(run.other().snapshot().switches.iter().any(|(switch, _)| *switch == "load_shedding"));
}

#[test]
fn the_crash_of_a_single_instance_does_not_take_its_new_replicas() {
    let mut tally = Tally::default();
    let text = r#"Scenario(title: "Graph", protocol: Mesh({
        "users": (rate: "10/s", depends_on: {"db": ()}), "db": (service_time: "2ms")}))"#;
    let mut run = Run::of_text("graph", text, 1, &mut tally);
    run.select(1);
    run.press("1");
    run.advance(10);
    run.open_other(Change::Setting("db.replicas=3".to_owned()));
    assert_eq!(run.other().targets_of(FaultId(1)).map(<[_]>::len), Some(1));
}

#[test]
fn a_fault_on_a_node_that_the_other_run_lacks_is_refused() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.open_other(Change::Nodes(3));
    run.finish();
    run.select(5);
    run.press("1");
    assert!(run.lab().session().commands().is_empty());
    assert!(run.text(SMALL).contains("The other run cannot"), "{}", run.text(SMALL));
}

#[test]
#[ignore = "slow"]
fn only_what_could_help_is_a_defence() {
    let mut tally = Tally::default();
    let cases: [(&str, &[u16], &str, &[&str]); 11] = [
        ("steady", &[2], "1", &[]),
        ("steady", &[2, 3, 4], "1", &["7 nodes"]),
        ("steady", &[2, 3, 4, 5], "1", &[]),
        ("steady", &[2], "8c", &["PreVote on"]),
        ("steady", &[2], "8m", &[]),
        ("steady", &[1], "6m", &[]),
        ("steady", &[1], "6t", &["checksum on"]),
        ("steady", &[1], "5w", &[]),
        ("steady", &[1], "7v", &[]),
        ("two-phase-commit-steady", &[1], "1", &["three-phase commit"]),
        ("two-phase-commit-steady", &[2], "1", &[]),
    ];
    for (name, nodes, keys, expected) in share(cases) {
        let mut run = Run::open(name, 1, &mut tally);
        for node in nodes {
            run.select(*node);
            run.press(keys);
            run.advance(10);
        }
        let rows = run.rows_under(Group::Defences);
        let names: Vec<&str> = rows.iter().map(|row| row.trim_start_matches("with ")).collect();
        assert_eq!(names, expected, "{name} {keys} on {nodes:?}");
    }
}

#[test]
fn saving_a_changed_run_does_not_save_the_earlier_one() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.state.options.share = |_| Ok(Shared { token: String::new(), file: None });
    run.press("1");
    run.open_other(Change::Nodes(3));
    run.finish();
    run.press("Os");
    run.key(Code::Esc);
    run.press("q");
    assert!(!should_exit(&mut run.state));
    run.press("s");
    assert_eq!(run.lab().session().scenario().nodes, 5);
    assert!(!run.state.has_unsaved_run());
}

#[test]
fn a_node_of_a_failed_zone_says_how_it_restarts() {
    let mut tally = Tally::default();
    for (fault, restart) in [("7z", "2k"), ("7v", "2w")] {
        let mut run = Run::open("steady", 1, &mut tally);
        run.select(1);
        run.press(fault);
        run.advance(60);
        run.select(1);
        run.press(restart);
        assert!(run.text(SMALL).contains("heal F1 with 0"), "{}", run.text(SMALL));
        run.press("0");
        run.advance(2_000);
        assert_eq!(down(run.lab().session()), [0; 0]);
    }
}
