//! An incident's story as a lecturer presents it: its tree, its clicker, and what `s` shares.

use faultlab_lab::{Replay, incidents};

use super::Lecturer;
use crate::tui::app::tick;
use crate::tui::lab::dialogs::share::Share;
use crate::tui::screen::builtin_content;
use crate::tui::screen::startup_options::StartScreen;

const TEMPLATE: &str = include_str!("../../../../../assets/start/incident.ron");

fn open(name: &str) -> Lecturer {
    Lecturer::at(builtin_content::open_incident(name).expect("it is built in"))
}

/// Opens the template at its last page, with these steps added to its cascade.
fn template_with(steps: impl Iterator<Item = (String, String)>) -> Lecturer {
    let steps = steps.map(|(id, because)| {
        format!(
            r#"(id: "{id}", when: After("errors"), class: Gray, role: Error, because: [{because}],
                says: "Step {id} follows from what came before it", details: "d"),"#
        )
    });
    let end_of_cascade = "    ],\n    // Steps without";
    let text = TEMPLATE.replace(end_of_cascade, &(steps.collect::<String>() + end_of_cascade));
    let incident = incidents::read("mine.ron", &text).expect("it is valid");
    let run = Box::new(StartScreen::lab(incident.scenario().clone(), incident.seed, "mine"));
    let mut lecturer = Lecturer::at(StartScreen::Incident { incident, run });
    lecturer.press("⇥");
    lecturer.wait();
    lecturer
}

/// Clicks on until the screen shows `text`.
fn click_to(lecturer: &mut Lecturer, text: &str) {
    for _ in 0..40 {
        if lecturer.screen().contains(text) {
            return;
        }
        lecturer.press("⇟");
    }
    lecturer.sees(text);
}

#[test]
fn the_story_waits_for_a_key_and_a_clicker_steps_both_ways() {
    let mut lecturer = open("facebook-2021");
    let opening = lecturer.screen();
    tick(&mut lecturer.0, 20_000_000, &mut || false);
    assert_eq!(lecturer.screen(), opening);

    lecturer.press("⇟");
    lecturer.sees("An app knows only the name");
    lecturer.press("⇟⇞");
    lecturer.sees("An app knows only the name");
    lecturer.press("⇞");
    lecturer.sees("AT STAKE");
}

#[test]
fn the_tree_grows_into_two_chains_from_the_command() {
    let mut lecturer = open("facebook-2021");
    lecturer.press("g15:40⏎");
    lecturer.sees("► ╰ Users get no response omission failure");
    assert!(!lecturer.screen().contains("BGP routes correlated"));

    lecturer.press("g16:02⏎");
    let tree = [
        "Audit tool misses bad commands software bug latent fault",
        "╰ A command cuts the backbone configuration fault",
        "├ Edge sites reach no data centre partition error",
        "│ ├ Users get no response omission failure",
        "│ ╰ Edge sites drop BGP routes correlated error",
        "│ ╰ DNS caches expire: lookups fail omission failure",
        "│ ╰ Retries overload the resolvers overload fault",
        "► ╰ Engineers' tools are down too correlated error",
    ];
    lecturer.sees(&tree.join(" "));
    lecturer.sees("DNS GONE");

    lecturer.press("g21:30⏎");
    lecturer.sees("2 earlier steps not shown");
    lecturer.sees("► ╰ Users are let in gradually");
    lecturer.sees(tree[5].trim_start());
}

#[test]
fn two_first_causes_of_one_step_are_joined() {
    let mut lecturer = open("crowdstrike-2024");
    lecturer.press("g04:30⏎");
    lecturer.sees("latent fault & A bad");
    assert!(!lecturer.screen().contains("also causes"));
}

#[test]
#[ignore = "slow"]
fn a_users_incident_gets_a_tree_of_any_shape() {
    let diamond = [("a", r#""slow""#), ("b", r#""errors", "a""#)];
    let lecturer = template_with(diamond.into_iter().map(|(id, by)| (id.into(), by.into())));
    lecturer.sees("├ The connection pools run out");
    lecturer.sees("╰ also causes: Step b");
    lecturer.sees("╰ Step b follows");

    let cause = |link: usize| if link == 0 { "errors".to_owned() } else { (link - 1).to_string() };
    let lecturer =
        template_with((0..30).map(|link| (link.to_string(), format!("{:?}", cause(link)))));
    lecturer.sees("earlier steps not shown");
    lecturer.sees("▼ Step 29 follows");
    lecturer.sees("SUMMARY");
    assert!(!lecturer.screen().contains('…'), "{}", lecturer.screen());
}

#[test]
#[ignore = "slow"]
fn a_repair_does_not_change_the_map_of_its_own_minute() {
    let mut lecturer = open("facebook-2021");
    lecturer.press("g15:45⏎0");
    lecturer.wait();
    lecturer.sees("You are about to reconnect the backbone at 15:45");
    assert!(["apps retry", "ENGINEERS"].iter().all(|later| !lecturer.screen().contains(later)));
}

#[test]
fn a_caption_that_is_no_longer_true_is_marked() {
    let mut lecturer = open("facebook-2021");
    lecturer.press("=6⏎g15:41⏎");
    lecturer.sees("ERROR: correlated");
    lecturer.press("g15:55⏎");
    lecturer.sees("12 announced");
    lecturer.sees("EARLIER 15:41");
}

#[test]
#[ignore = "slow"]
fn the_comparison_with_the_article_is_a_step_and_fits_the_screen_also_after_a_repair() {
    for (keys, is_repaired) in [("g22:50⏎", false), ("g15:50⏎0", true)] {
        let mut lecturer = open("facebook-2021");
        lecturer.press(keys);
        lecturer.wait();
        click_to(&mut lecturer, "THAT ACCOUNT");
        lecturer.sees("A misconfigured BGP update");
        lecturer.sees("unnoticed responses.");
        assert_eq!(lecturer.screen().contains("prevented: Users are let in"), is_repaired);

        lecturer.press("⇟");
        lecturer.sees(if is_repaired { "Service outage: 1" } else { "CONCLUSIONS" });
        lecturer.press("⇞");
        lecturer.sees("THAT ACCOUNT");
    }
}

#[test]
#[ignore = "slow"]
fn a_shared_run_opens_on_the_same_screen() {
    for keys in ["=3⏎⇥", "=5⏎g16:10⏎", "=7⏎g15:45⏎0⇥"] {
        let mut lecturer = open("facebook-2021");
        lecturer.press(keys);
        // A repaired run is not stored, so its last page takes a while.
        if keys.ends_with("0⇥") {
            lecturer.wait();
        }
        lecturer.player().trip_us = None;
        let before = lecturer.screen();
        lecturer.press("s");
        lecturer.wait();
        let Some(Share { shared, .. }) = lecturer.0.stack.get() else { panic!("{keys}: no token") };

        let replay = Replay::from_token(&shared.token).expect("a token");
        let session = Box::new(replay.open().expect("it replays"));
        let mut reopened = Lecturer::at(StartScreen::Replay { session, name: String::new() });
        reopened.wait();
        // The keys differ, because there is no earlier run to return to.
        let page = |screen: &str| screen.split("= what if").next().map(str::to_owned);
        assert_eq!(page(&reopened.screen()), page(&before), "{keys}");
        assert!(before.contains("WHAT IF"), "{before}");
    }
}

#[test]
fn one_key_leads_back_from_any_number_of_what_ifs() {
    let mut lecturer = open("facebook-2021");
    lecturer.press("g15:32⏎=3⏎=4⏎");
    lecturer.sees("WHAT IF: out-of-band works");
    lecturer.sees("paused");
    lecturer.press("⎋");
    lecturer.sees("15:32 UTC");
    assert!(!lecturer.screen().contains("WHAT IF"));
    lecturer.press("=");
    lecturer.wait();
    lecturer.sees("automatic rollback user-minutes lost");
}
