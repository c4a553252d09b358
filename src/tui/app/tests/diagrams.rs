//! Checks that every protocol's diagram is on the screen, and that stepping explains it.

use faultlab_sim::{Address, Instant, ProcessState};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::frame::Frame;
use super::{Run, SCENARIOS, Tally};
use crate::tui::app::draw::draw;
use crate::tui::app::input;
use crate::tui::input::{Code, fault_keys};
use crate::tui::views::view_inputs::Selection;

impl Run<'_> {
    pub(super) fn press(&mut self, keys: &str) {
        keys.chars().for_each(|key| _ = input(&mut self.state, Code::Char(key)));
    }

    pub(super) fn screen(&self, size: (u16, u16)) -> String {
        Frame::of(&self.state, size).text()
    }
}

#[test]
#[ignore = "slow"]
fn every_diagram_is_shown_whole_at_every_size() {
    let mut tally = Tally::default();
    for (name, digit) in SCENARIOS.iter().flat_map(|name| ['0', '1', '6', '8'].map(|it| (name, it)))
    {
        let mut run = Run::open(name, 1, &mut tally);
        let is_hit =
            fault_keys::variants(digit).next().is_some_and(|variant| run.inject(variant, 0));
        run.advance(if name.starts_with(['p', 's']) && !name.starts_with("pb") {
            2_013
        } else {
            613
        });
        let diagram = run.summary(|it| it.diagram.clone());
        assert_eq!(diagram.is_some(), *name != "steady", "Raft's cards are its diagram");
        for size in [(80, 24), (120, 36), (200, 60)] {
            let screen = run.screen(size);
            // No check replaces looking at them. Run the test with `--nocapture` to do so.
            println!("== {name} {digit} {size:?} {is_hit}\n{screen}");
            let words =
                diagram.iter().flat_map(|it| it.title.split(' ').chain(it.caption.split(' ')));
            let missing: Vec<&str> = words.filter(|word| !screen.contains(word)).collect();
            let has_legend =
                *name == "gossip-steady" && size.0 == 80 && screen.contains("the update");
            assert!(missing.is_empty() || has_legend, "{name}, key {digit}: {missing:?}");
            assert!(diagram.is_some() || size.0 < 200 || screen.contains("each node's log"));
        }
    }
}

#[test]
#[ignore = "slow"]
fn an_election_takes_about_ten_steps_and_each_is_told() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("1");
    let (mut told, mut positions) = (String::new(), Vec::new());
    while run.lab().run.leader().is_none() {
        run.press(".");
        positions.push(run.lab().session().position().steps);
        told.extend(run.screen((80, 24)).lines().nth(21).map(|line| format!("{line}\n")));
        assert!(positions.len() <= 12, "{told}");
    }
    println!("{told}");
    for phrase in ["election timeout expires; it becomes candidate", "votes for", "becomes leader"]
    {
        assert!(told.contains(phrase), "{told}");
    }
    for position in positions.into_iter().rev().skip(1) {
        run.press(",");
        assert_eq!(run.lab().session().position().steps, position);
    }
    let before = run.lab().session().position().steps;
    run.press(">");
    assert_eq!(run.lab().session().position().steps, before + 1);
}

#[test]
#[ignore = "slow"]
fn going_to_a_time_works_in_both_directions() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    for (text, at) in [("g30s", 30_000_000), ("g1.5s", 1_500_000)] {
        run.press(text);
        input(&mut run.state, Code::Enter);
        while run.state.is_busy() {
            crate::tui::app::tick(&mut run.state, 0, &mut || true);
        }
        assert_eq!(run.lab().session().clock(), Instant(at));
    }
}

#[test]
fn the_first_minute_has_no_traps() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    let mut reached: Vec<Option<Address>> = Vec::new();
    for _ in 0..5 {
        input(&mut run.state, Code::Right);
        assert!(!reached.contains(&run.lab().target_node()));
        reached.push(run.lab().target_node());
    }
    for _ in 0..2 {
        run.press("1");
        run.advance(1_000);
    }
    let down = run
        .lab()
        .run
        .snapshot
        .nodes
        .iter()
        .filter(|it| it.process_state == ProcessState::Down)
        .count();
    assert_eq!(down, 2, "the second key press finds a running node");
    run.press(" w");
    assert!(!run.lab().run.running);
    input(&mut run.state, Code::Esc);
    run.press("6");
    let screen = run.screen((80, 24));
    assert!((1..=5).all(|node| screen.contains(&format!("n{node} "))), "{screen}");
    for key in [Code::Down, Code::Enter] {
        _ = input(&mut run.state, key);
    }
    let (fault, _) = run.lab().run.faults.last().expect("a fault");
    assert_eq!(
        faultlab_protocols::faults::variant(&fault.spec).name,
        fault_keys::variants('6').nth(1).expect("it exists").name
    );
}

#[test]
fn another_protocol_can_start_with_the_same_faults() {
    let mut tally = Tally::default();
    for (keys, faults) in [(vec![Code::Enter], 1), (vec![Code::Down, Code::Enter], 0)] {
        let mut run = Run::open("steady", 1, &mut tally);
        run.press("88P");
        for key in [Code::Down, Code::Enter].into_iter().chain(keys) {
            println!("{}", run.screen((80, 24)));
            input(&mut run.state, key);
        }
        assert_ne!(run.lab().session().scenario().protocol.entry().name, "raft");
        assert_eq!(run.lab().run.faults.len(), faults);
    }
}

#[test]
fn the_key_map_fits_on_the_first_page_of_help() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("1,?");
    let screen = run.screen((80, 24));
    println!("{screen}");
    assert!(screen.contains("inject a fault") && screen.contains("quit"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn three_faults_move_no_node_and_cut_no_text() {
    let mut tally = Tally::default();
    for name in SCENARIOS {
        let mut run = Run::open(name, 1, &mut tally);
        let places = |run: &Run<'_>| {
            [(80, 24), (120, 36)].map(|(width, height)| {
                let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
                let mut hits = draw(&run.state, buffer.area, &mut buffer).hits;
                hits.retain(|hit| matches!(hit.target, Selection::Member(Address::Node(_))));
                hits
            })
        };
        let before = places(&run);
        for (count, keys) in (1..).zip(["88", "l1", "l44"]) {
            run.press(keys);
            run.advance(3_013);
            while run.state.is_busy() {
                crate::tui::app::tick(&mut run.state, 0, &mut || false);
            }
            for size in [(80, 24), (120, 36)] {
                let screen = run.screen(size);
                println!("== {name} {count} {size:?}\n{screen}");
                assert!(!screen.contains('…'));
            }
            // A card may grow by a line about its fault.
            for (now, before) in places(&run).iter().flatten().zip(before.iter().flatten()) {
                assert_eq!((now.target, now.area.x), (before.target, before.area.x), "{name}");
                assert_eq!(now.area.intersection(before.area), before.area, "{name}");
            }
        }
    }
}
