//! Tests that a window below 80x24 says so, without hiding or moving anything that the user needs.

use faultlab::tui::input::{Event, Mouse};
use faultlab::tui::{State, app};
use ratatui::layout::Position;

use super::common_keys::{SCREENS, open};
use super::home_and_taxonomy::press;
use crate::common::text;
use crate::share::share;

const NOTICE: &str = "Window too small. Enlarge it to 80x24.";

#[track_caller]
fn assert_notice_only_when_small(state: &mut State) {
    for (width, height) in [(130, 13), (40, 11), (79, 24), (80, 23), (44, 50)] {
        let screen = text(state, width, height);
        assert_eq!(screen.lines().last().map(str::trim), Some(NOTICE), "{screen}");
        let keys = state.drawn.rows.iter().map(|row| row.0);
        let mut clickable = keys.chain(state.drawn.hits.iter().map(|hit| hit.area));
        assert!(clickable.all(|area| area.bottom() < height), "{screen}");
    }
    for (width, height) in [(80, 24), (120, 36)] {
        let screen = text(state, width, height);
        assert!(!screen.contains("too small"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn every_screen_and_overlay_asks_for_80x24_only_in_a_smaller_window() {
    let overlays = ["?", ":", "G", "8", "g", "P", "1 q"];
    let overlays = overlays.map(|keys| ("steady", keys, ""));
    for (what, keys, _) in share([&SCREENS[..], &overlays].concat()) {
        let mut state = open(what, keys);
        assert_notice_only_when_small(&mut state);
        for height in [21, 22] {
            let screen = text(&mut state, 130, height);
            assert!(screen.contains(NOTICE), "{screen}");
        }
        let screen = text(&mut state, 40, 10);
        assert!(screen.contains(NOTICE), "{screen}");
    }
}

#[test]
fn the_keys_above_the_notice_can_be_clicked() {
    let mut state = open("steady", "space");
    state.theme.ascii = true;
    assert_notice_only_when_small(&mut state);
    let screen = text(&mut state, 130, 13);
    let keys = screen.lines().nth(11).expect("there are 13 rows");
    let column = keys.find("? help").expect("the keys are above the notice");
    app::input(&mut state, Event::Mouse(Mouse::Press, Position::new(column as u16, 11)));
    assert!(text(&mut state, 80, 24).contains("On every screen"));
}

#[test]
fn the_help_scrolls_to_its_last_row_above_the_notice() {
    let mut state = open("", "?");
    let middle = |row: &str| row.chars().skip(20).take(50).collect::<String>();
    let mut last_row = |height: u16, below: usize| {
        text(&mut state, 100, height);
        press(&mut state, "end");
        text(&mut state, 100, height).lines().nth_back(below).map(middle)
    };
    assert_eq!(last_row(13, 2), last_row(24, 1));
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
