//! Opens what release 0.7.0 wrote or came with, as users who kept or copied it would.

use faultlab_lab::scenario::Expectation;
use faultlab_lab::{Reopened, Replay};
use faultlab_support::share;

use super::stored;
use crate::scratch::Scratch;

fn assert_each_opens(file: &str, runs: usize, commands: usize) {
    let tokens = stored::read(file);
    assert_eq!(tokens.lines().count(), runs);
    for line in tokens.lines() {
        let (name, digest, replay) = stored::parse_token_line(line);
        let session = stored::reopen(name, digest, &replay);
        assert_eq!(session.commands().len(), commands, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn its_restarts_of_each_protocol_open_with_their_actions() {
    assert_each_opens("35383d54/restart-tokens.txt", 14, 2);
}

#[test]
#[ignore = "slow"]
fn its_runs_with_duplicated_messages_open_with_their_actions() {
    assert_each_opens("35383d54/duplicate-tokens.txt", 14, 0);
    stored::assert_run_opens("35383d54/duplicates-", "447f2cb80ea9b42c", 1);
}

#[test]
#[ignore = "slow"]
fn its_service_graphs_and_breakers_open_with_their_actions() {
    assert_each_opens("35383d54/graph-tokens.txt", 18, 0);
    assert_each_opens("35383d54/breaker-tokens.txt", 3, 0);
    assert_each_opens("35383d54/full-pool-tokens.txt", 1, 0);
}

#[test]
#[ignore = "slow"]
fn its_homework_submissions_still_pass() {
    stored::assert_run_opens("35383d54/homework-silence-", "ce644c1e08572f05", 2);
    stored::assert_run_opens("35383d54/homework-assumptions-", "934b2233a9c24431", 3);
    let scratch = Scratch::new();
    for talk in ["silence", "assumptions"] {
        let token = stored::read(&format!("35383d54/homework-{talk}-token.txt"));
        scratch.write("class.csv", format!("Ada,{token}"));
        let output = scratch.run(&["grade", "class.csv", "--talk", talk]);
        assert_eq!(output.code, Some(0), "{talk}: {output:?}");
    }
}

#[test]
#[ignore = "slow"]
fn its_run_that_met_a_bug_opens_with_its_actions_and_says_so() {
    let token = stored::read("35383d54/stale-round-token.txt");
    let reopened = Replay::from_token(&token).and_then(|replay| replay.reopen());
    let Reopened { session, divergence } = reopened.expect("it opens");
    assert!(divergence.is_some());
    assert_eq!(session.commands().len(), 3);
    assert!(Expectation::Held("linearizable".to_owned()).is_met(&session.verdicts()));

    let scratch = Scratch::new();
    scratch.write("run.ron", stored::read("35383d54/stale-round-replay.ron"));
    let report = format!("{:?}", scratch.run(&["run", "run.ron", "--no-explain"]));
    assert!(report.contains("corrected bug"), "{report}");
}

#[test]
#[ignore = "slow"]
fn its_lessons_and_tasks_pass_their_checks() {
    let files = stored::files_in(&["35383d54/lessons"]);
    assert_eq!(files.len(), 7);
    for file in share(files) {
        stored::assert_check_exits_with(0, &file);
    }
}
