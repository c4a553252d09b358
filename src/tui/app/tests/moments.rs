//! What manual mode shows: the nodes' own state, the captions and the user's script.

use faultlab_assets::MOMENTS;
use faultlab_lab::{Session, read_scenario};

use super::{Run, Tally};
use crate::tui::app::commands::restart::restart;
use crate::tui::app::input;
use crate::tui::input::Code;
use crate::tui::lab::guidance::NoGuide;
use crate::tui::lab::manual::drawing::caption::caption;
use crate::tui::screen::builtin_content;
use crate::tui::screen::startup_options::StartScreen;

const SIZES: [(u16, u16); 2] = [(80, 24), (120, 36)];

impl Run<'_> {
    fn open_script(&mut self, settings: &str, lines: &[&str]) {
        let text = format!("Scenario(title: \"t\", {settings}, script: {lines:?}, until: \"5s\")");
        let scenario = read_scenario("t", &text).unwrap_or_else(|it| panic!("{it}"));
        self.state.open(StartScreen::lab(scenario, 1, "t".to_owned()));
    }

    fn play_line(&mut self) -> String {
        input(&mut self.state, Code::Enter);
        self.think();
        caption(self.lab())
    }

    fn play_all(&mut self) -> Vec<String> {
        let mut captions = Vec::new();
        while self.lab().has_next_line() {
            captions.push(self.play_line());
        }
        captions
    }
}

fn is_empty(session: &Session) -> bool {
    session.is_directed() && session.waiting().is_empty() && session.clock().0 < 10
}

#[test]
fn the_first_key_of_every_moment_plays_its_first_action() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    for (name, _) in MOMENTS {
        run.state.open_or_report(builtin_content::named(name));
        let begun = |run: &mut Run<'_>| run.lab().session().director().map(|it| it.begun.len());
        let before = begun(&mut run);
        input(&mut run.state, Code::Enter);
        assert!(begun(&mut run) > before, "{name}");
    }
}

#[test]
fn two_leaders_are_both_shown_with_their_terms_and_votes() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    let script = [
        "n1 times out",
        "drop RequestVote n1 -> n3",
        "drop AppendEntries n1 -> *",
        "crash n2",
        "restart n2",
        "n3 times out",
        "drop * n3 -> n1",
    ];
    run.open_script("protocol: Raft(), nodes: 3, disk: (durability: Wiped)", &script);
    let captions = run.play_all();
    assert!(captions[0].contains("leader") && captions[2].contains("restarts"), "{captions:#?}");
    for size in SIZES {
        let screen = run.screen(size);
        let headings: String = screen.lines().skip(3).take(4).collect();
        assert!(
            headings.matches("leader").count() >= 2 && headings.matches("term 1").count() == 3,
            "{screen}"
        );
        let row =
            screen.lines().filter_map(|it| it.rsplit_once("n2  ")).find(|it| it.1.contains(" n3 "));
        assert!(row.is_some(), "n2 shows its vote: {screen}");
    }
}

#[test]
fn a_step_says_what_the_receiver_did_or_why_it_did_not() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.open_script("protocol: Paxos(), nodes: 3", &["c1 writes k1 at n1"]);
    let mut captions = Vec::new();
    while run.lab().has_next_line() || !run.lab().is_quiet() {
        run.press(".");
        captions.push(caption(run.lab()));
    }
    for deed in
        ["n2 promises", "n3 accepts A in ballot 1", "n1 ignores the \"Promise\" of n3", "n2 learns"]
    {
        assert!(captions.iter().any(|it| it.contains(deed)), "{deed}: {captions:#?}");
    }
    assert!(!captions.iter().any(|it| it.contains(" receives ")), "{captions:#?}");
}

#[test]
fn written_captions_give_way_once_a_switch_differs() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    let text = MOMENTS.iter().find(|it| it.0 == "raft-figure-8").expect("a moment").1;
    let scenario = read_scenario("t", text).expect("valid");
    let is_written =
        |caption: &String| caption.split(". ").all(|it| text.contains(it.trim_end_matches('.')));
    run.state.open(StartScreen::lab(scenario.clone(), 1, "t".to_owned()));
    assert!(is_written(&run.play_line()));

    run.state.open(StartScreen::lab(scenario.clone(), 1, "t".to_owned()));
    run.lab().apply(
        faultlab_lab::RunCommand::Set { switch: "commit_own_term".to_owned(), on: true },
        &mut NoGuide,
    );
    let captions = run.play_all();
    assert!(
        captions.len() == 4 && !is_written(&captions[0]) && !is_written(&captions[3]),
        "{captions:#?}"
    );

    let changed =
        faultlab_lab::Change::Switch { switch: "commit_own_term", on: true }.apply(&scenario);
    run.state.open(StartScreen::lab(changed.expect("a switch"), 1, "t".to_owned()));
    assert!(!is_written(&run.play_line()));
}

#[test]
fn a_message_has_one_name_and_can_be_chosen_on_the_stage() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.state.open_or_report(builtin_content::named("raft-split-vote"));
    run.press("!.");
    let name = run.lab().selected_message().expect("a message").pattern.name;
    for size in SIZES {
        assert!(run.screen(size).matches(&name).count() >= 2, "{}", run.screen(size));
    }
    run.press("c");
    assert!(run.screen((80, 24)).contains("► "), "{}", run.screen((80, 24)));
    let selected = |run: &mut Run<'_>| {
        run.lab().selected_message().map(|selected| selected.pattern.to_string())
    };
    let before = selected(&mut run);
    run.click("RequestVote, term 1");
    let after = selected(&mut run).expect("a message is waiting");
    assert!(after.contains("n1 -> n4") && Some(&after) != before.as_ref(), "{after}");
    run.press("D");
    assert!(run.screen((120, 36)).contains(&format!("drop {after}")), "{}", run.screen((120, 36)));
}

#[test]
fn a_restart_stays_in_manual_mode_and_faults_by_key_are_listed() {
    let mut tally = Tally::default();
    let mut run = Run::open("paxos-steady", 1, &mut tally);
    run.think();
    run.press("m");
    restart(&mut run.state, None);
    run.think();
    assert!(is_empty(run.lab().session()));
    run.press("1");
    run.think();
    run.press("0");
    run.think();
    let screen = run.screen((120, 36));
    assert!(screen.contains("inject F1: crash-stop") && screen.contains("heal F1"), "{screen}");
}
