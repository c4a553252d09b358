//! Tests of the lab's screens at several sizes, drawn from real runs with fixed seeds.
//!
//! Five whole screens are stored as snapshots. `panes.rs` tests individual panes with hand-built
//! data, which engine changes do not affect.

use std::fmt::Write;

use faultlab::testing::overview::details::draw;
use faultlab::testing::{Pane, RunView, Selection, Theme, ViewOptions};
use faultlab_analysis::causes::Chain;
use faultlab_lab::scenario::{BoundsSpec, DiskSpec, Mechanism, NetworkSpec, TopologySpec};
use faultlab_lab::{RunCommand, Scenario, Seek, Session};
use faultlab_protocols::faults::{Cut, FaultSpec, Target};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::raft::RaftSpec;
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_sim::{Address, CrashDurability, EventId, Instant, Span};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

fn scenario(nodes: u16, title: &str) -> Scenario {
    let zones = ["a", "b", "c"].map(str::to_owned).to_vec();
    Scenario {
        cell: None,
        title: title.to_owned(),
        protocol: ProtocolSpec::Raft(RaftSpec::default()),
        nodes,
        topology: TopologySpec::Spread { zones },
        network: NetworkSpec::default(),
        disk: DiskSpec::default(),
        service: None,
        versions: None,
        workload: WorkloadSpec::default(),
        mechanisms: vec![Mechanism::Retry, Mechanism::Idempotency],
        monitors: Vec::new(),
        switches: Vec::new(),
        script: Vec::new(),
        retired_switches: Vec::new(),
        faults: Vec::new(),
        expect: Vec::new(),
        slo: faultlab_lab::scenario::slo::Slo::default(),
        bounds: BoundsSpec::default(),
        until: Span::secs(20),
    }
}

fn five() -> Session {
    Session::new(scenario(5, "Five Raft nodes, three clients"), 7)
}

fn advance_millis(session: &mut Session, millis: u64) {
    let target = session.clock() + Span::millis(millis);
    assert!(session.advance_to(target, 1_000_000), "the run got there");
}

fn inject(session: &mut Session, fault: FaultSpec) {
    session.apply(RunCommand::Inject { fault, heal_after: None }).expect("a fault was injected");
}

fn steady() -> Session {
    let mut session = five();
    advance_millis(&mut session, 2_000);
    session
}

fn leader_crashed() -> Session {
    let mut session = steady();
    let node = Target::Leader;
    let down = Span::secs(2);
    inject(&mut session, FaultSpec::CrashRecovery { node, disk: CrashDurability::Durable, down });
    advance_millis(&mut session, 330);
    session
}

fn leader_cut_off() -> Session {
    let mut session = steady();
    inject(&mut session, FaultSpec::Partition { kind: Cut::Complete, isolate: Target::Leader });
    advance_millis(&mut session, 1_200);
    session
}

fn leader(session: &Session) -> Address {
    let nodes = session.snapshot().nodes;
    let leads = nodes.iter().find(|node| node.status.leader == Some(node.address));
    leads.expect("somebody leads").address
}

/// Draws the current state of a session.
fn screen(
    session: &Session,
    chains: &[Chain],
    size: (u16, u16),
    look: impl FnOnce(&mut ViewOptions<'_>),
    theme: &Theme,
) -> Buffer {
    let scene = session.snapshot();
    let active = session.active_findings();
    let faults = session.faults();
    let moment =
        RunView { session, snapshot: &scene, active_findings: &active, faults: &faults, chains };
    let mut options = ViewOptions::at_rest(theme);
    look(&mut options);
    let mut buf = Buffer::empty(Rect::new(0, 0, size.0, size.1));
    let mut hits = Vec::new();
    draw(&moment, &options, buf.area, &mut buf, &mut hits);
    for hit in hits {
        assert_eq!(hit.area.intersection(buf.area), hit.area, "{hit:?} lies on the screen");
    }
    buf
}

/// Draws a session with nothing selected and returns the text.
fn plain(session: &Session, size: (u16, u16)) -> String {
    text(&screen(session, &[], size, |_| (), &Theme::default()))
}

/// Converts a buffer to text, without trailing spaces.
fn text(buf: &Buffer) -> String {
    let mut out = String::new();
    for cells in buf.content.chunks(usize::from(buf.area.width)) {
        let line: String = cells.iter().map(ratatui::buffer::Cell::symbol).collect();
        writeln!(out, "{}", line.trim_end()).expect("a string takes it");
    }
    out
}

#[test]
fn a_steady_cluster() {
    let session = steady();

    for size in [(120, 36), (200, 60)] {
        let drawn = plain(&session, size);
        for pane in ["Cluster", "Inspector", "Events", "Lanes"] {
            assert!(drawn.contains(pane), "{pane}: {drawn}");
        }
        assert!(!drawn.contains("diagnostics"), "{drawn}");
    }
}

#[test]
fn after_the_leader_has_crashed() {
    let session = leader_crashed();
    for size in [(80, 24), (120, 36)] {
        let drawn = plain(&session, size);
        assert!(drawn.contains("n3 CRASHED") && drawn.contains("n2 leader"), "{drawn}");
    }
}

#[test]
fn partitioned_leader_shows_two_leaders() {
    let session = leader_cut_off();
    for size in [(80, 24), (120, 36), (200, 60)] {
        assert!(plain(&session, size).contains("n3 stale leader"));
    }
}

#[test]
fn rewound_run_is_labelled_as_past() {
    let mut session = leader_cut_off();
    assert!(session.seek(Seek::Time(Instant(2_050_000))));
    let drawn = plain(&session, (80, 24));
    assert!(drawn.contains(" PAST"), "{drawn}");
}

#[test]
#[ignore = "slow"]
fn two_hundred_nodes_fit_as_chips_and_a_thousand_as_dots() {
    let mut session = Session::new(scenario(200, "Two hundred nodes"), 1);
    advance_millis(&mut session, 600);
    inject(&mut session, FaultSpec::CrashStop { node: Target::Node(Address::Node(17)) });
    advance_millis(&mut session, 100);
    for (size, crashed) in [((200, 60), "╳n17"), ((80, 24), "■╳■")] {
        let drawn = plain(&session, size);
        assert!(drawn.contains("200 nodes") && drawn.contains(crashed), "{drawn}");
    }
    let mut session = Session::new(scenario(1_000, "A thousand nodes"), 1);
    advance_millis(&mut session, 120);
    assert!(plain(&session, (120, 36)).contains("1,000 nodes"));
}

#[test]
fn selection_applies_to_every_view() {
    let mut session = leader_crashed();
    let leader = leader(&session);
    let theme = Theme::default();
    let node = |options: &mut ViewOptions<'_>| {
        (options.target, options.focus) = (Selection::Member(leader), Pane::Inspector);
    };
    let screen_of_node = screen(&session, &[], (120, 36), node, &theme);
    let drawn = text(&screen_of_node);
    assert!(drawn.contains(&format!("─ {leader} ")) && drawn.contains("last entry"), "{drawn}");
    assert!(session.seek(Seek::End));
    let suspicion = session.newest_records().find(|record| {
        matches!(
            record.what,
            faultlab_sim::EventKind::Noted(faultlab_sim::ProtocolEvent::Suspects(_))
        )
    });
    let event: EventId = suspicion.expect("somebody suspected the crashed leader").id;
    let record = |options: &mut ViewOptions<'_>| {
        (options.event, options.focus) = (Some(event), Pane::Events);
    };
    let screen_of_event = screen(&session, &[], (120, 36), record, &theme);
    let drawn = text(&screen_of_event);
    assert!(drawn.contains(&format!("event {event}")) && drawn.contains("caused by"), "{drawn}");
    let link = |options: &mut ViewOptions<'_>| {
        options.target = Selection::Link(Address::Node(5), Address::Node(3));
        options.focus = Pane::Inspector;
    };
    let drawn = text(&screen(&session, &[], (80, 24), link, &theme));
    assert!(drawn.contains("n5 → n3"), "{drawn}");
}

fn embedded(name: &str, until: Span) -> Session {
    let file = faultlab_lab::scenario::builtin::find(name).expect("it comes with the program");
    let scenario = faultlab_lab::read_scenario(name, file).expect("it is good");
    let mut session = Session::new(scenario, 1);
    advance_millis(&mut session, until.0 / 1_000);
    session
}

#[test]
#[ignore = "slow"]
fn gray_node_shows_client_and_monitor_observations() {
    let session = embedded("raft-v12-gray-ping", Span::millis(5_100));
    assert!(plain(&session, (80, 24)).contains("gray: flaky node"));
    insta::assert_snapshot!("gray_120x36", plain(&session, (120, 36)));
    let inspect = |who, size| {
        let look = |options: &mut ViewOptions<'_>| {
            (options.target, options.focus) = (Selection::Member(who), Pane::Inspector);
        };
        text(&screen(&session, &[], size, look, &Theme::default()))
    };
    let (node, monitor) = (leader(&session), Address::Monitor(1));
    for size in [(80, 24), (120, 36)] {
        let drawn = inspect(node, size);
        assert!(drawn.contains("122 of 252 attempts") && drawn.contains("m1 ping"), "{drawn}");
    }
    let widest = inspect(node, (200, 60));
    let table = widest.lines().find(|line| line.contains("m1 ping")).expect("there is its row");
    assert!(table.ends_with('–'), "all four times are seen: {table}");
    for size in [(80, 24), (120, 36)] {
        let drawn = inspect(monitor, size);
        assert!(drawn.contains("n1   122/252 pass  ◐ gray"), "{drawn}");
    }
    let clients = |options: &mut ViewOptions<'_>| options.focus = Pane::Clients;
    let drawn = screen(&session, &[], (80, 24), clients, &Theme::default());
    assert!(
        text(&drawn).contains("n1 gray: ping passes, client requests fail"),
        "{}",
        text(&drawn)
    );
}

#[test]
fn gray_node_is_detected_by_a_synthetic_transaction() {
    let session = embedded("raft-s11-gray-synthetic", Span::secs(4));
    let views = session.milestones().filter(|milestone| {
        matches!(milestone.kind(), faultlab_lab::Kind::Gray | faultlab_lab::Kind::Suspicion)
    });
    let told: Vec<String> = views.map(ToString::to_string).collect();
    assert!(
        told[0].starts_with("2 of ") && told[0].contains("requests to n1 failed, but"),
        "{told:?}"
    );
    let found =
        ["m1 reports n1 unhealthy (synthetic)", "failure detected: synthetic reports n1 unhealthy"];
    assert_eq!(told[1..3], found, "{told:?}");
    let clients = |options: &mut ViewOptions<'_>| options.focus = Pane::Clients;
    let drawn = text(&screen(&session, &[], (120, 36), clients, &Theme::default()));
    assert!(drawn.contains("● n1 detected"), "{drawn}");
}

#[test]
fn without_unicode_every_glyph_is_ascii() {
    let theme = Theme::default().with_ascii(true);
    let buf = screen(&leader_cut_off(), &[], (120, 36), |_| (), &theme);
    let drawn = text(&buf);
    assert!(drawn.is_ascii() && drawn.contains("n3 stale leader"));
    assert!(text(&screen(&steady(), &[], (200, 60), |_| (), &theme)).is_ascii());
}

#[test]
fn too_small_screen_shows_the_required_size() {
    assert!(plain(&steady(), (39, 10)).contains("too small: 39x10, needs 80x24"));
    let narrow = plain(&steady(), (12, 5));
    assert!(narrow.contains("too small") && narrow.contains("needs 80x24"), "{narrow}");
    assert!(plain(&leader_crashed(), (40, 10)).contains("Cluster"));
}

/// Returns a grid with one letter for the style of each cell, followed by a legend.
fn style_map(buf: &Buffer) -> String {
    let mut styles = Vec::new();
    let mut out = String::new();
    for cells in buf.content.chunks(usize::from(buf.area.width)) {
        for cell in cells {
            let style = (cell.fg, cell.bg, cell.modifier);
            let known = styles.iter().position(|other| *other == style);
            let place = known.unwrap_or_else(|| {
                styles.push(style);
                styles.len() - 1
            });
            out.push(char::from(b"_abcdefghijklmnopqrstuvwxyz"[place]));
        }
        out.push('\n');
    }
    for (place, (fg, bg, modifier)) in styles.iter().enumerate() {
        let letter = char::from(b"_abcdefghijklmnopqrstuvwxyz"[place]);
        writeln!(out, "{letter}: {fg:?} on {bg:?} {modifier:?}").expect("a string takes it");
    }
    out
}

#[test]
fn the_colours_of_a_screen() {
    let session = leader_cut_off();
    let target = Selection::Member(leader(&session));
    let buf = screen(&session, &[], (80, 24), |options| options.target = target, &Theme::default());
    insta::assert_snapshot!("colours_80x24", style_map(&buf));
}

#[test]
fn without_colours_no_cell_has_one() {
    let theme = Theme::default().without_colour();
    let buf = screen(&leader_cut_off(), &[], (120, 36), |_| (), &theme);
    let reset = ratatui::style::Color::Reset;
    assert!(buf.content.iter().all(|cell| (cell.fg, cell.bg) == (reset, reset)));
}

#[test]
#[ignore = "slow"]
fn no_view_panics_at_any_size() {
    let mut past = leader_cut_off();
    assert!(past.seek(Seek::Previous(None)));
    let crashed = leader_crashed();
    let theme = Theme::default();
    for session in [&past, &crashed, &Session::new(scenario(60, "Sixty"), 3)] {
        let scene = session.snapshot();
        let active = session.active_findings();
        let faults = session.faults();
        let moment = RunView {
            session,
            snapshot: &scene,
            active_findings: &active,
            faults: &faults,
            chains: &[],
        };
        let last = EventId(session.next_record().0.saturating_sub(1));
        let targets = [
            Selection::Nothing,
            Selection::Member(Address::Node(1)),
            Selection::Member(Address::Client(9)),
            Selection::Link(Address::Node(1), Address::Node(2)),
            Selection::Record(last),
        ];
        for (width, height) in (0..=60).flat_map(|width| (0..=20).map(move |h| (width, h))) {
            let mut options = ViewOptions::at_rest(&theme);
            options.target = targets[usize::from(width + height) % targets.len()];
            options.event = (width % 2 == 0).then_some(last);
            options.scroll = usize::from(height) * 7;
            for view in faultlab::testing::overview::details::VIEWS {
                options.focus = view.pane();
                let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
                let mut hits = Vec::new();
                view.render(&moment, &options, buf.area, &mut buf, &mut hits);
                assert!(hits.iter().all(|hit| hit.area.intersection(buf.area) == hit.area));
            }
            let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
            draw(&moment, &options, buf.area, &mut buf, &mut Vec::new());
        }
    }
}

#[test]
fn svg_export_is_deterministic() {
    let session = leader_cut_off();
    let draw = || screen(&session, &[], (80, 24), |_| (), &Theme::default());
    let paper = faultlab::testing::export::svg::ExportPalette::DARK;
    let picture = faultlab::testing::export::svg::svg(&draw(), &paper);
    assert_eq!(picture, faultlab::testing::export::svg::svg(&draw(), &paper));
    assert!(picture.contains("stale leader"));
}

/// Builds a causal chain by hand from the findings of a real run.
fn explained(session: &Session) -> Vec<Chain> {
    use faultlab_analysis::causes::{Confirmed, Containment, Named};
    use faultlab_protocols::oracles::Severity;
    let active = session.active_findings();
    let of = |failure: bool| -> Vec<faultlab_protocols::oracles::Finding> {
        let found = active.iter().filter(|finding| (finding.grade == Severity::Failure) == failure);
        found.map(|finding| (*finding).clone()).collect()
    };
    let (errors, failures) = (of(false), of(true));
    let first_effect = errors[0].event;
    let named = |id, confirmed| Named { fault: faultlab_sim::FaultId(id), first_effect, confirmed };
    let contained = Containment {
        mechanism: "quorum",
        at: first_effect,
        text: "a majority went on".to_owned(),
        confirmed: Some(true),
    };
    vec![Chain {
        finding: errors[0].clone(),
        faults: vec![named(1, Confirmed::ButFor)],
        errors,
        failures,
        containment: vec![contained],
        path: Vec::new(),
    }]
}

#[test]
fn an_explanation_does_not_change_the_details() {
    let session = leader_cut_off();
    let chains = explained(&session);
    let theme = Theme::default();
    let drawn = text(&screen(&session, &chains, (200, 60), |_| (), &theme));
    assert!(drawn.contains("F1 complete partition"), "{drawn}");
    assert_eq!(drawn, plain(&session, (200, 60)));
}

#[test]
fn empty_lanes_say_when_the_first_fault_is_due() {
    let session = Session::new(scenario(5, "At the beginning"), 7);
    assert!(plain(&session, (80, 24)).contains("None injected"));
    let planned = "first at 5.000 s";
    assert!(plain(&embedded("leader-crash", Span::secs(1)), (80, 24)).contains(planned));
}
