//! Runs the scenarios in `tests/regressions`, each of which once showed a bug.
//!
//! A file passes if its expectations are met and no node violates an internal invariant. A comment
//! such as `// Seeds: 7` or `// Seeds: 1..=20, 51` names its seeds. The default is 1.

use std::fs;
use std::path::Path;

use faultlab_lab::read_scenario;
use faultlab_sim::Instant;

use super::judge::Run;
use super::parse_seeds;
use super::requests::Requests;

fn problems(name: &str, text: &str) -> Vec<String> {
    let scenario = read_scenario(name, text).unwrap_or_else(|report| panic!("{report}"));
    let seeds = text.lines().find_map(|line| line.strip_prefix("// Seeds: ")).unwrap_or("1");
    let end = Instant::ZERO + scenario.until;
    let mut problems = Vec::new();
    for seed in parse_seeds(seeds) {
        let mut run = Run::new(&scenario, seed, Requests::new(end, false));
        if let Some(failure) = run.advance(end) {
            problems.push(format!("{name}, seed {seed}: {failure:?}"));
        }
        let verdicts = run.oracles.verdicts(end);
        for expectation in scenario.expect.iter().filter(|expected| !expected.is_met(&verdicts)) {
            problems.push(format!("{name}, seed {seed}: {expectation:?} is not met"));
        }
    }
    problems
}

#[test]
#[ignore = "slow"]
fn no_corrected_bug_returns() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/regressions");
    let only = std::env::var("FAULTLAB_CASES").unwrap_or_default();
    let (mut files, mut found) = (0, Vec::new());
    for entry in fs::read_dir(folder).expect("it can be listed") {
        let entry = entry.expect("it can be listed");
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with(&only) {
            files += 1;
            found.extend(problems(&name, &fs::read_to_string(entry.path()).expect("it is text")));
        }
    }
    assert!(files > 0, "no file's name starts with `{only}`");
    assert!(found.is_empty(), "{}", found.join("\n"));
}
