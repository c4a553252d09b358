//! Manual mode and the textbook moments, by keys and clicks.

use faultlab_assets::MOMENTS;
use faultlab_lab::{Replay, Session, read_scenario};
use faultlab_sim::rng::mix;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::{Run, SCENARIOS, Tally};
use crate::tui::app::draw::draw;
use crate::tui::app::{input, tick};
use crate::tui::input::{Code, Event, Mouse};
use crate::tui::screen::builtin_content;

impl Run<'_> {
    pub(super) fn click(&mut self, text: &str) {
        let mut buffer = Buffer::empty(Rect::new(0, 0, 80, 24));
        self.state.drawn = draw(&self.state, buffer.area, &mut buffer);
        let screen = self.screen((80, 24));
        let found = (0..).zip(screen.lines()).find_map(|(y, line)| {
            Some(Position::new(line[..line.find(text)?].chars().count() as u16, y))
        });
        input(&mut self.state, Event::Mouse(Mouse::Press, found.expect(&screen)));
    }

    pub(super) fn think(&mut self) {
        (0..40).for_each(|_| tick(&mut self.state, 500_000, &mut || true));
    }
}

#[test]
fn a_write_is_sent_dropped_and_undone() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("m ");
    run.think();
    let start = run.lab().session().clock();
    run.click("W write");
    run.click("D drop");
    assert!(run.screen((80, 24)).contains("drop #1 write c1"));
    run.press(", ");
    run.think();
    let session = run.lab().session();
    assert!(session.faults().is_empty() && session.clock().since(start).0 < 100_000);
    assert!(run.screen((80, 24)).contains(" ok "));
    run.press(":crash n2");
    input(&mut run.state, Code::Enter);
    run.press("m");
    assert!(run.lab().run.running && run.screen((80, 24)).contains("F1 crash-stop, n2"));
}

#[test]
#[ignore = "slow"]
fn every_moment_plays_to_its_end_without_cut_text() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("b");
    assert_eq!(run.lab().name, MOMENTS[0].0);
    for (name, _) in MOMENTS {
        run.state.open_or_report(builtin_content::named(name));
        while run.lab().has_next_line() {
            input(&mut run.state, Code::Enter);
            run.think();
            for screen in [(80, 24), (120, 36), (200, 60)].map(|size| run.screen(size)) {
                assert!(!screen.contains('…'), "{screen}");
            }
        }
        assert!(run.screen((80, 24)).contains("end of the script"), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn random_keys_give_a_run_that_can_be_saved() {
    const KEYS: &[u8] = b"WWE!!Dzu.....jjkhl,,X10 m";
    let mut tally = Tally::default();
    let mut saved_runs = 0;
    for (seed, name) in (0..60).zip(SCENARIOS.iter().chain(&["mesh-steady"]).cycle()) {
        let mut run = Run::open(name, 1, &mut tally);
        run.press(if seed % 2 == 0 { "m" } else { "b" });
        for step in 0..60 {
            input(
                &mut run.state,
                Code::Char(KEYS[(mix(seed * 100 + step) % KEYS.len() as u64) as usize].into()),
            );
            tick(&mut run.state, 200_000, &mut || true);
            run.screen([(80, 24), (120, 36), (40, 12)][(step % 3) as usize]);
        }
        let session = run.lab().session();
        Replay::of(session).open().unwrap_or_else(|error| panic!("{name}, {seed}: {error}"));
        let text = session.to_script_file();
        if !text.contains("script:") {
            continue;
        }
        saved_runs += 1;
        let mut saved =
            Session::new(read_scenario(name, &text).unwrap_or_else(|it| panic!("{it}")), 1);
        saved.advance_to(session.clock(), session.position().steps);
        assert_eq!(saved.digest(), session.digest(), "{seed}: {text}");
    }
    assert!(saved_runs > 50, "{saved_runs}");
}

#[test]
#[ignore = "slow"]
fn a_saved_script_has_no_line_that_does_nothing() {
    const KEYS: [&str; 24] = [
        "W",
        "W",
        "E",
        "!",
        "D",
        "z",
        "u",
        ".",
        ".",
        "j",
        "l",
        ",",
        "X",
        "X",
        "1",
        "0",
        " ",
        "m",
        "\n",
        "22",
        "44",
        ":drop * n1 -> n2\n",
        ":crash n2 after 3 call\n",
        ":wait 200ms\n",
    ];
    let (mut tally, mut comments) = (Tally::default(), 0);
    for (seed, name) in (0..60).zip(SCENARIOS.iter().chain(&["mesh-steady"]).cycle()) {
        let mut run = Run::open(name, 1, &mut tally);
        run.press(if seed % 3 == 0 { "b" } else { "m" });
        for step in 0..5 + seed % 40 {
            for key in KEYS[(mix(seed * 100 + step) % KEYS.len() as u64) as usize].chars() {
                input(&mut run.state, if key == '\n' { Code::Enter } else { Code::Char(key) });
            }
            tick(&mut run.state, 200_000, &mut || true);
            run.state.stack.close_overlays();
        }
        let text = run.lab().session().to_script_file();
        comments += text.matches("This did nothing").count();
        let scenario = read_scenario(name, &text).unwrap_or_else(|it| panic!("{seed}: {it}"));
        let (end, mut saved) = (faultlab_sim::Instant(scenario.until.0), Session::new(scenario, 1));
        saved.advance_to(end, u64::MAX);
        assert_eq!(saved.idle_line(), None, "{seed}: {text}");
    }
    assert!(comments > 5, "{comments}");
}

#[test]
fn a_heal_follows_its_fault_when_an_idle_rule_is_not_saved() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("m");
    for text in ["crash n2 after 9 call", "crash n3", "crash n4", "heal F2"] {
        run.press(&format!(":{text}"));
        input(&mut run.state, Code::Enter);
    }
    let text = run.lab().session().to_script_file();
    assert!(text.contains("// This did nothing: crash n2") && text.contains("heal F1"), "{text}");
}
