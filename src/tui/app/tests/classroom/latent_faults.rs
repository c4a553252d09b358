//! A fault goes where it can act, and the hint says how to activate one that cannot.

use faultlab_lab::FaultStatus;
use faultlab_sim::Address;
use faultlab_support::share;

use super::super::SCENARIOS;
use super::Lecturer;
use crate::tui::input::fault_keys;
use crate::tui::lab::guidance::NoGuide;
use crate::tui::views::view_inputs::Selection;

fn is_latent(lecturer: &mut Lecturer) -> bool {
    lecturer.lab().run.faults.last().is_some_and(|(_, status)| *status == FaultStatus::Latent)
}

#[test]
#[ignore = "slow"]
fn a_gray_fault_follows_the_clients_to_another_node() {
    for name in share(SCENARIOS) {
        let mut lecturer = Lecturer::in_lab(name);
        if lecturer.session().scenario().clients() == 0 {
            continue;
        }
        lecturer.press("1");
        lecturer.skip(3_000);
        lecturer.press("0");
        lecturer.skip(3_000);
        lecturer.press("5⏎");
        lecturer.skip(3_000);
        assert_eq!(lecturer.lab().run.faults.len(), 2, "{name}");
        assert!(!is_latent(&mut lecturer), "{name}");
    }
}

#[test]
fn a_selected_follower_keeps_the_fault_and_the_hint_makes_it_the_leader() {
    let mut lecturer = Lecturer::in_lab("steady");
    let follower = if lecturer.lab().run.leader() == Some(Address::Node(3)) { 4 } else { 3 };
    lecturer.lab().run.selection = Selection::Member(Address::Node(follower));
    lecturer.press("5⏎");
    lecturer.skip(600);
    lecturer.wait();
    assert!(is_latent(&mut lecturer));
    lecturer.sees(&format!("m ! m F1 is latent. To activate it, let n{follower} time out"));
}

/// Returns the keys that the hint names for the newest fault, if it is about activating that.
fn advised_keys(screen: &str) -> Option<&'static str> {
    let keys = [
        ("m ! m F", "m!m"),
        ("m W m F", "mWm"),
        ("m E m F", "mEm"),
        ("2 k F", "2k"),
        ("+ F", ""),
        ("select the leader", "1"),
    ];
    keys.into_iter().find(|(hint, _)| screen.contains(hint)).map(|(_, keys)| keys)
}

#[test]
#[ignore = "slow"]
fn no_hint_heals_a_latent_fault_and_its_keys_activate_it() {
    let mut advised = 0;
    let mut unadvised = Vec::new();
    for name in share(SCENARIOS) {
        for variant in ('1'..='9').flat_map(fault_keys::variants) {
            let mut lecturer = Lecturer::in_lab(name);
            let last = lecturer.session().scenario().nodes;
            lecturer.lab().run.selection = Selection::Member(Address::Node(last));
            lecturer.lab().inject(variant, &mut NoGuide);
            lecturer.skip(3_500);
            if !is_latent(&mut lecturer) {
                continue;
            }
            lecturer.lab().run.running = false;
            lecturer.wait();
            let screen = lecturer.screen();
            let place = format!("{name}, {}", variant.name);
            assert!(!screen.contains("Heal "), "{place}: {screen}");
            let Some(keys) = advised_keys(&screen) else {
                unadvised.push(place);
                continue;
            };
            advised += 1;
            if keys == "1" {
                lecturer.lab().run.selection =
                    Selection::Member(lecturer.lab().run.leader().expect("a leader"));
            }
            let (tries, millis) = if keys.starts_with('m') { (4, 503) } else { (1, 5_000) };
            for _ in 0..tries {
                lecturer.press(keys);
                lecturer.skip(millis);
            }
            assert_ne!(lecturer.lab().run.faults[0].1, FaultStatus::Latent, "{place}: {screen}");
        }
    }
    println!("{advised} advised; no way found: {unadvised:#?}");
    let is_gray_in_raft = |place: &&String| place.starts_with("steady, gray");
    assert_eq!(unadvised.iter().find(is_gray_in_raft), None);
}
