//! Tests of individual panes, drawn from hand-built snapshots so that they are independent of the
//! engine.

use faultlab::testing::{Pane, RunView, Selection, Theme, ViewOptions};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Session, read_scenario};
use faultlab_sim::protocol::MessageKind;
use faultlab_sim::{
    Address, CrashDurability, EventId, Flight, Instant, MessageClass, MessageSummary, NodeSnapshot,
    NodeStatus, ProcessState, Role, Span, WorldSnapshot,
};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

static APPEND: MessageKind = MessageKind {
    name: "AppendEntries",
    glyph: '▸',
    nature: MessageClass::Control,
    fields: &["term"],
};

/// Returns a follower of n1 in term 3.
fn follower(k: u16) -> NodeSnapshot {
    let leader = Some(Address::Node(1));
    let status = NodeStatus { role: Role::Follower, epoch: 3, leader, length: 7, decided: 6 };
    NodeSnapshot {
        address: Address::Node(k),
        status,
        process_state: ProcessState::Up,
        durability: CrashDurability::Durable,
        unsynced: 0,
        inbox: 0,
        clock_offset_us: 0,
        clock_drift_ppm: 0,
        service: Span::ZERO,
        faults: Vec::new(),
    }
}

/// Returns a cluster of `nodes` nodes in one zone, with n1 as the leader.
fn cluster(nodes: u16) -> WorldSnapshot {
    let mut nodes: Vec<NodeSnapshot> = (1..=nodes).map(follower).collect();
    nodes[0].status.role = Role::Leader;
    WorldSnapshot { now: Instant(1_000_000), nodes, clients: 1, ..WorldSnapshot::default() }
}

/// Draws one pane of a snapshot, backed by a session that has not started.
fn pane(which: Pane, snapshot: &WorldSnapshot, size: (u16, u16), target: Selection) -> String {
    let text = builtin::find("steady").expect("it comes with the program");
    let session = Session::new(read_scenario("steady", text).expect("it is good"), 1);
    let moment =
        RunView { session: &session, snapshot, active_findings: &[], faults: &[], chains: &[] };
    let theme = Theme::default();
    let mut options = ViewOptions::at_rest(&theme);
    options.target = target;
    let mut buf = Buffer::empty(Rect::new(0, 0, size.0, size.1));
    let view = faultlab::testing::overview::details::VIEWS
        .iter()
        .find(|view| view.pane() == which)
        .expect("each pane has one");
    view.render(&moment, &options, buf.area, &mut buf, &mut Vec::new());
    let rows = buf.content.chunks(usize::from(size.0));
    let rows = rows.map(|row| row.iter().map(Cell::symbol).collect::<String>());
    rows.map(|row| row.trim_end().to_owned() + "\n").collect()
}

fn grid(scene: &WorldSnapshot, size: (u16, u16)) -> String {
    pane(Pane::Grid, scene, size, Selection::Nothing)
}

#[test]
fn grid_shows_the_leader_and_followers() {
    let drawn = grid(&cluster(3), (80, 12));
    assert!(drawn.contains("n1 leader") && drawn.contains("n2 follower"), "{drawn}");
    assert!(drawn.contains("3 nodes") && drawn.contains("term 3 log 7"), "{drawn}");
    let drawn = grid(&cluster(3), (80, 18));
    assert!(drawn.lines().any(|row| row.contains("log ■") && row.contains(" 7 ")), "{drawn}");
}

#[test]
fn crashed_and_paused_nodes_are_labelled() {
    let mut scene = cluster(5);
    (scene.nodes[1].process_state, scene.nodes[2].process_state) =
        (ProcessState::Down, ProcessState::Paused);
    let drawn = grid(&scene, (120, 14));
    assert!(drawn.contains("n2 CRASHED") && drawn.contains("n3 PAUSED"), "{drawn}");
}

#[test]
fn larger_clusters_show_less_detail_per_node() {
    let drawn = grid(&cluster(200), (200, 40));
    assert!((2..=200).all(|k| drawn.contains(&format!("■n{k} "))), "each has its name: {drawn}");
    let drawn = grid(&cluster(1_000), (120, 24));
    let dots = drawn.matches(['■', '●']).count();
    assert!(dots >= 1_000, "{dots} of 1000: {drawn}");
}

#[test]
fn message_in_flight_is_drawn_between_its_endpoints() {
    let mut scene = cluster(3);
    let (from, to) = (Address::Node(1), Address::Node(3));
    let (sent_at, due) = (Instant(995_000), Instant(1_005_000));
    let summary = MessageSummary::new(&APPEND, [3, 0, 0, 0]);
    scene.flights.push(Flight { from, to, summary, sent_at, due, sent: EventId(0) });
    let drawn = grid(&scene, (120, 14));
    let row = drawn.lines().rfind(|row| row.contains("AppendEntries")).expect("it has a row");
    assert!(row.contains("n1") && row.contains("n3"), "{row}");
}
