//! A run that is passed on, as one word and as a file.

use faultlab::faults::{FaultSpec, Target};
use faultlab::lab::replay::{Digest, Refusal, Source, VERSION};
use faultlab::lab::{Act, Replay, Seek, Session, embedded, read_scenario, token};
use faultlab::sim::Instant;

use super::runs::CUT_OFF;

fn left_in_the_past() -> Session {
    let text = embedded::find("steady").expect("it comes with the program");
    let mut session = Session::new(read_scenario("steady", text).expect("it is good"), 11);
    session.advance_to(Instant(2_000_000), 1_000_000);
    let fault = FaultSpec::CrashStop { node: Target::Leader };
    session.make(Act::Inject { fault, heal_after: None });
    session.advance_to(Instant(4_000_000), 1_000_000);
    session.seek(Seek::Time(Instant(3_000_000)));
    session
}

#[test]
fn a_word_opens_the_run_where_it_was_left() {
    let session = left_in_the_past();
    let word = Replay::of(&session).to_token();
    assert!(token::is_meant(&word) && word.starts_with("FL"));
    let replay = Replay::from_token(&word).expect("it was just written");
    assert_eq!((replay.name(), replay.seed, replay.version), (Some("steady"), 11, VERSION));
    let opened = replay.open().expect("it is the same run");
    assert_eq!(opened.digest(), session.digest());
    assert_eq!((opened.clock(), opened.in_past()), (Instant(3_000_000), true));
    assert_eq!(opened.acts(), session.acts());
    let later = replay.play_to(Instant(6_000_000)).expect("it goes on");
    assert_eq!(later.clock(), Instant(6_000_000));
}

#[test]
fn a_file_holds_a_scenario_of_ones_own() {
    let scenario = read_scenario("mine", CUT_OFF).expect("it is a scenario");
    let mut session = Session::new(scenario.clone(), 4);
    session.advance_to(Instant(6_000_000), 1_000_000);
    let text = Replay::of(&session).to_ron();
    let replay = Replay::from_ron("kept.ron", &text).expect("it was just written");
    assert_eq!(replay.name(), None);
    assert!(matches!(&replay.scenario, Source::Whole(kept) if **kept == scenario));
    assert_eq!(replay.open().expect("it is the same run").digest(), session.digest());
    assert_eq!(replay.digest, Digest(session.digest()));
    assert_eq!(replay.digest.to_string().len(), 16);
}

#[test]
fn what_is_no_replay_is_refused_in_words() {
    let word = Replay::of(&left_in_the_past()).to_token();
    let cut = Replay::from_token(&word[..word.len() - 5]).expect_err("it is cut");
    assert!(matches!(cut, Refusal::Token(token::BadToken::Cut)), "{cut}");
    let Err(Refusal::Unreadable(report)) = Replay::from_ron("kept.ron", "Replay()") else {
        panic!("it lacks everything");
    };
    assert_eq!((&*report.file, report.line), ("kept.ron", 1));
    let replay = Replay::from_token(&word).expect("the whole word");
    let name = "nowhere".to_owned();
    let replay = Replay { scenario: Source::Embedded { name, hash: Digest(1) }, ..replay };
    let refused = replay.open().expect_err("there is no such scenario");
    assert!(matches!(refused, Refusal::UnknownScenario(name) if name == "nowhere"));
}
