//! Checks the shape of partitions and the timing of messages. `app::tests::stage` checks screens.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::trace_queries::pair_sends_and_deliveries::{End, travelling};
use faultlab_lab::{RunCommand, Scenario, Session};
use faultlab_protocols::faults::Target;
use faultlab_protocols::faults::classes::partition::SPLIT;
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, EventId, Instant, Span};

use super::packets::motion::Motion;
use super::partition::{OneWay, Partition, Passes};
use super::playback::Playback;
use crate::tui::screen::startup_options::first_run;
use crate::tui::views::view_inputs::RunView;

#[test]
fn the_walls_and_cuts_stop_exactly_the_links_that_are_cut() {
    let (mut walls, mut one_ways) = (0, 0);
    for seed in 0..400 {
        let draw = |purpose: u64| mix(mix(seed) ^ purpose);
        let nodes: Vec<Address> = (1..=3 + (draw(0) % 5) as u16).map(Address::Node).collect();
        let links = || nodes.iter().flat_map(|a| nodes.iter().map(move |b| (*a, *b)));
        let mut cuts = BTreeSet::new();
        for fault in 1..=1 + draw(1) % 2 {
            let is_in = |node: Address| draw(fault * 10) >> node.index() & 1 == 1;
            cuts.extend(links().filter(|&(from, to)| match draw(fault * 10 + 1) % 3 {
                0 => is_in(from) != is_in(to),
                1 => is_in(from) && !is_in(to),
                _ => {
                    from != to
                        && draw(fault * 100 + (from.index() * 8 + to.index()) as u64) % 5 == 0
                }
            }));
        }
        let partition = Partition::new(nodes.clone(), cuts.clone());
        let is_stopped = |&(from, to): &(Address, Address)| {
            let by_one_way = partition.one_way.as_ref().is_some_and(|OneWay { group, passes }| {
                let ends = (group.contains(&from), group.contains(&to));
                ends == if *passes == Passes::Inwards { (true, false) } else { (false, true) }
            });
            let by_wall = partition.walled.iter().any(|it| it.contains(&from) != it.contains(&to));
            by_wall || by_one_way || partition.cuts.contains(&(from, to))
        };
        assert_eq!(links().filter(is_stopped).collect::<BTreeSet<_>>(), cuts, "seed {seed}");
        walls += partition.walled.len();
        one_ways += usize::from(partition.one_way.is_some());
    }
    assert!(walls > 50 && one_ways > 20, "{walls} walls, {one_ways} one-way walls");
}

#[test]
fn a_split_has_one_wall_which_is_around_the_targets_side() {
    for nodes in [4, 5] {
        for target in (1..=nodes).map(Address::Node) {
            let mut session = Session::new(Scenario { nodes, ..first_run() }, 1);
            let fault = (SPLIT.make)(&Target::Node(target), nodes);
            session.apply(RunCommand::Inject { fault, heal_after: None });
            let snapshot = &session.snapshot();
            let run = RunView {
                session: &session,
                snapshot,
                active_findings: &[],
                faults: &[],
                chains: &[],
            };
            let walled = Partition::of(&run).walled;
            assert!(matches!(&walled[..], [side] if side.len() == 2 && side.contains(&target)));
        }
    }
}

/// Plays Raft with these simulated microseconds per frame, in turn. Returns where each message was
/// in each frame that showed it.
fn play(strides: &[u64]) -> BTreeMap<EventId, Vec<f32>> {
    const FRAME_US: u64 = 33_333;
    let (mut session, mut playback) = (Session::new(first_run(), 1), Playback::default());
    session.advance_to(Instant(600_000), u64::MAX);
    let (mut seen, mut late) = (BTreeMap::<EventId, Vec<f32>>::new(), EventId(0));
    let first = session.next_record();
    for frame in 0..240 {
        let (from, stride) = (session.clock(), strides[frame / 20 % strides.len()]);
        session.advance_to(from + Span(stride), u64::MAX);
        playback.record((from, session.clock()), FRAME_US);
        let scene = session.snapshot();
        let motion = Motion::new(&session, playback.clock(scene.now, Span(stride * 9)), scene.now);
        for path in travelling(&session, &scene, motion.since()) {
            assert!(!matches!(path.end, End::Lost { .. }));
            seen.entry(path.sent).or_default().extend(motion.progress(&path));
        }
        if frame == 180 {
            late = session.next_record();
        }
    }
    seen.retain(|sent, _| (first..late).contains(sent));
    seen
}

#[test]
fn every_message_takes_a_quarter_of_a_second_and_never_turns_back() {
    for strides in [&[667][..], &[667, 6_667, 333, 3_333]] {
        let seen = play(strides);
        assert!(seen.len() > 40, "{}", seen.len());
        for (sent, places) in seen {
            assert!(places.len() >= 8, "{sent:?} at {strides:?}: {places:?}");
            assert!(places.is_sorted(), "{sent:?} at {strides:?}: {places:?}");
        }
    }
}
