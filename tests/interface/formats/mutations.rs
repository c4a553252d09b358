//! Changes the numbers, times and names in our own sample files, and checks that nothing panics.

use std::ops::Range;
use std::process::Command;

use faultlab::testing::input::keymap::Keymap;
use faultlab_course::lessons::Progress;
use faultlab_lab::Replay;
use faultlab_sim::rng::mix;
use faultlab_support::share;

const SAMPLES: [&str; 5] = [
    include_str!("../../../assets/scenarios/basics/gray-stale-answers.ron"),
    include_str!("../../../assets/start/mesh.ron"),
    include_str!("../../../assets/start/lesson.ron"),
    include_str!("../../../assets/start/talk.ron"),
    include_str!("../../../assets/start/incident.ron"),
];
const NUMBERS: [&str; 9] =
    ["0", "1", "2", "-1", "0.5", "NaN", "65535", "4294967295", "18446744073709551615"];
const DURATIONS: [&str; 6] = ["0s", "1us", "3s", "99999h", "18446744073709551615us", "2s..1s"];
const TIMES: [&str; 6] = ["00:00", "23:59:59", "09:00+2", "09:00+65535", "24:00", "09:00:01"];

/// Finds the numbers, and the strings of one word, in a text without comments.
fn values(text: &str) -> Vec<Range<usize>> {
    let (mut found, mut start) = (Vec::new(), 0);
    for (index, piece) in text.split('"').enumerate() {
        if index % 2 == 0 {
            let mut at = start;
            for word in piece.split([' ', ',', '(', ')']) {
                found.extend(word.parse::<f64>().is_ok().then(|| at..at + word.len()));
                at += word.len() + 1;
            }
        } else if !piece.contains(' ') {
            found.push(start..start + piece.len());
        }
        start += piece.len() + 1;
    }
    found
}

/// Replaces one value of `sample`.
fn mutant(sample: &str, seed: u64) -> String {
    let pick = |salt: u64, count: usize| (mix(seed * 4 + salt) % count as u64) as usize;
    let lines = sample.lines();
    let text = lines.filter(|it| !it.trim_start().starts_with("//")).collect::<Vec<_>>().join("\n");
    let values = values(&text);
    let [place, other] = [1, 2].map(|salt| values[pick(salt, values.len())].clone());
    let names = ["", "n0", "n999", "c1", "users", "名", &text[other]];
    let choices: &[&str] = match &text[place.clone()] {
        old if old.parse::<f64>().is_ok() => &NUMBERS,
        old if !old.starts_with(|c: char| c.is_ascii_digit()) => &names,
        old if old.contains(':') => &TIMES,
        _ => &DURATIONS,
    };
    [&text[..place.start], choices[pick(3, choices.len())], &text[place.end..]].concat()
}

fn check_mutants(seeds: impl Iterator<Item = u64>) {
    let folder = tempfile::tempdir().expect("a folder");
    let (path, mut accepted) = (folder.path().join("mutant.ron"), 0);
    for seed in seeds {
        let sample = SAMPLES[(mix(seed * 4) % SAMPLES.len() as u64) as usize];
        std::fs::write(&path, mutant(sample, seed)).expect("it is writable");
        let output = Command::new(env!("CARGO_BIN_EXE_faultlab")).arg("check").arg(&path).output();
        let output = output.expect("it starts");
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(matches!(output.status.code(), Some(0..=2)), "seed {seed}: {error}");
        accepted += u32::from(output.status.success());
    }
    assert!(accepted > 0, "some mutants must reach the simulator");
}

#[test]
#[ignore = "slow"]
fn no_changed_value_causes_a_panic() {
    check_mutants(share(0..600));
}

#[test]
#[ignore = "slow"]
fn no_changed_value_in_a_stored_file_causes_a_panic() {
    let check = |sample: &str, opens: fn(&str) -> bool| {
        let opened = (0..100).filter(|seed| opens(&mutant(sample, *seed))).count();
        assert!(opens(sample) && opened < 100, "the sample opens, and some mutants do not");
    };
    check(include_str!("../../stored/keys.ron"), |text| {
        Keymap::default().apply_file("keys", text).is_empty()
    });
    check(include_str!("../../stored/progress/middle.json"), |text| Progress::read(text).is_ok());
    check(include_str!("../../stored/replays/every-act.ron"), |text| {
        Replay::from_ron("replay", text).is_ok_and(|replay| replay.reopen().is_ok())
    });
}
