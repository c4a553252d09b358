//! Tests that a window below 80x24 says so, without hiding or moving anything that the user needs.

use faultlab::testing::input::{Event, Mouse};
use faultlab::testing::{State, app};
use ratatui::layout::Position;

use super::common_keys::open;
use super::home_and_taxonomy::press;
use crate::common::text;

const NOTICE: &str = "Window too small. Enlarge it to 80x24.";

/// `common_keys` calls this for every screen.
#[track_caller]
pub(super) fn assert_notice_only_when_small(state: &mut State) {
    for (width, height) in [(130, 13), (40, 14), (79, 24), (80, 23), (44, 50)] {
        let screen = text(state, width, height);
        assert_eq!(screen.lines().last().map(str::trim), Some(NOTICE), "{screen}");
        app::input(state, Event::Mouse(Mouse::Press, Position::new(5, height - 1)));
        assert_eq!(text(state, width, height), screen, "a click on the notice does nothing");
    }
    for (width, height) in [(40, 10), (40, 11), (130, 12), (130, 21), (130, 22)] {
        let screen = text(state, width, height);
        assert!(screen.contains(NOTICE), "{screen}");
    }
    for (width, height) in [(80, 24), (120, 36)] {
        let screen = text(state, width, height);
        assert!(!screen.contains("too small"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn every_overlay_asks_for_80x24_only_in_a_smaller_window() {
    for keys in ["?", ":", "G", "8", "g", "P", "1 q"] {
        assert_notice_only_when_small(&mut open("steady", keys));
    }
}

#[test]
fn the_keys_above_the_notice_can_be_clicked() {
    let mut state = open("steady", "space");
    state.theme.ascii = true;
    let screen = text(&mut state, 130, 13);
    assert!(screen.is_ascii() && screen.contains(NOTICE), "{screen}");
    let keys = screen.lines().nth(11).expect("there are 13 rows");
    let column = keys.find("? help").expect("the keys are above the notice");
    app::input(&mut state, Event::Mouse(Mouse::Press, Position::new(column as u16, 11)));
    assert!(text(&mut state, 80, 24).contains("On every screen"));
}

#[test]
fn the_help_scrolls_to_its_last_row_above_the_notice() {
    let mut state = open("", "?");
    assert!(text(&mut state, 100, 13).contains('▼'));
    press(&mut state, "end");
    let screen = text(&mut state, 100, 13);
    assert!(screen.contains('▲') && !screen.contains('▼'), "{screen}");
}

#[test]
#[ignore = "slow"]
fn the_notice_replaces_the_title_rather_than_the_picture_or_the_story() {
    for (what, height, kept) in [
        ("steady", 22, ["FAILURE", "seed 1"]),
        ("steady", 10, ["Cluster", "seed 1"]),
        ("facebook-2021", 21, ["Instagram and WhatsApp", "UTC"]),
    ] {
        let screen = text(&mut open(what, ""), 130, height);
        assert!(screen.trim_start().starts_with(NOTICE), "{screen}");
        assert!(kept.iter().all(|text| screen.contains(text)), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn the_notice_costs_no_screen_its_keys() {
    for (what, keys, height, kept) in [
        ("steady", "", 12, "? help"),
        ("steady", "T", 12, "? help"),
        ("steady", "H", 12, "? help"),
        ("steady", "H", 10, "Resume"),
        ("oncall-8101", "", 15, "? help"),
    ] {
        let screen = text(&mut open(what, keys), 130, height);
        assert!(screen.contains(NOTICE) && screen.contains(kept), "{screen}");
    }
}
