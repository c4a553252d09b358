//! Two keys turn the number of a comparison, and the search recalls earlier settings.

use faultlab_lab::Session;
use faultlab_lab::what_if::settings::Settings;
use faultlab_sim::Instant;
use faultlab_support::share;

use super::super::SCENARIOS;
use super::Lecturer;
use crate::tui::screen::builtin_content;
use crate::tui::search::Palette;

fn other(lecturer: &Lecturer) -> &Session {
    let lab = lecturer.0.lab().expect("an open run");
    &lab.comparison.as_ref().expect("a comparison").run.session
}

fn value(session: &Session, name: &str) -> String {
    Settings::of(session).named(name).expect("such a setting").value.clone()
}

#[test]
#[ignore = "slow"]
fn five_presses_find_the_election_timeout_at_which_raft_stops() {
    let mut lecturer = Lecturer::in_lab("steady");
    lecturer.press("=");
    let mut served = Vec::new();
    for timeout in ["100ms..200ms", "50ms..100ms", "20ms..40ms", "10ms..20ms", "5ms..10ms"] {
        lecturer.press("{");
        lecturer.wait();
        let run = other(&lecturer);
        assert_eq!(value(run, "election_timeout"), timeout);
        let counts = run.requests().counts(Instant::ZERO, run.next_record());
        served.push(counts.total() > counts.failed());
        lecturer.sees(timeout);
    }
    assert_eq!(served, [true, true, true, true, false]);
    lecturer.sees("NO LEADER");
    lecturer.sees("also needs heartbeat = 2ms");
    // On the way back, the heartbeat returns to the run's own.
    lecturer.press("}}}}");
    assert_eq!(value(other(&lecturer), "heartbeat"), "50ms");
}

#[test]
#[ignore = "slow"]
fn every_number_of_the_menu_turns_one_way_at_least() {
    for name in share(SCENARIOS.into_iter().chain(["mesh-steady"])) {
        let mut lecturer = Lecturer::in_lab(name);
        lecturer.press("4s");
        lecturer.skip(100);
        let rows = lecturer.lab().comparisons();
        for (place, row) in rows.iter().enumerate() {
            let Some(path) = row.number() else {
                continue;
            };
            let mut values = vec![value(lecturer.session(), path)];
            for key in ["{", "}"] {
                lecturer.press("=");
                input_row(&mut lecturer, place);
                lecturer.press(key);
                if lecturer.0.stack.has_overlay() {
                    lecturer.0.stack.close_overlays();
                } else {
                    values.push(value(other(&lecturer), path));
                    lecturer.lab().close_comparison();
                }
            }
            let count = values.len();
            values.sort();
            values.dedup();
            assert!(count > 1 && values.len() == count, "{name} {path}: {values:?}");
        }
    }
}

fn input_row(lecturer: &mut Lecturer, place: usize) {
    lecturer.press(&"↑".repeat(60));
    lecturer.press(&"↓".repeat(place));
}

#[test]
fn a_count_goes_by_ones_past_the_runs_own_value_and_stops_at_its_limit() {
    let mut lecturer = Lecturer::at(builtin_content::named("steady").expect("it is built in"));
    lecturer.press(":nodes=6⏎");
    for nodes in [4, 3, 2, 1, 1] {
        lecturer.press("{");
        assert_eq!(other(&lecturer).scenario().nodes, nodes);
    }
    lecturer.sees("nothing smaller than nodes = 1");
}

#[test]
fn the_search_recalls_earlier_settings() {
    let mut lecturer = Lecturer::at(builtin_content::named("steady").expect("it is built in"));
    lecturer.press(":nodes=3⏎:heartbeat=20ms⏎:nodes=7⏎:");
    let steps = [
        ("↑", "nodes=7"),
        ("↑", "heartbeat=20ms"),
        ("↑↑", "nodes=3"),
        ("↓", "heartbeat=20ms"),
        ("↓↓", ""),
        ("hea↑", "heartbeat=20ms"),
    ];
    for (keys, expected) in steps {
        lecturer.press(keys);
        let palette: &Palette = lecturer.0.stack.get().expect("the search is open");
        assert_eq!(palette.input.value(), expected, "{keys}");
    }
    lecturer.press("⏎");
    assert_eq!(value(other(&lecturer), "heartbeat"), "20ms");
}
