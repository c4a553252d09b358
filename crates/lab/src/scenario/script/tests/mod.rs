//! Scripts against their expected outcomes, and random scripts against the oracles.

mod questions;

use faultlab_assets::MOMENTS;
use faultlab_protocols::faults::{self, FaultSpec, Target};
use faultlab_protocols::oracles::Severity;
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, EventKind, FaultId, Instant, Rate, Reaction, Span};

use super::moments;
use crate::scenario::builtin;
use crate::text::node_steps::narrate;
use crate::{Replay, RunCommand, Scenario, Seek, Session, read_scenario};

fn file(settings: &str, script: &str) -> String {
    let lines: Vec<&str> = script.split(';').map(str::trim).collect();
    format!("Scenario(title: \"t\", until: \"5s\", protocol: {settings},\nscript: {lines:?})")
}

fn read(text: &str) -> Scenario {
    read_scenario("t.ron", text).unwrap_or_else(|report| panic!("{report}"))
}

fn moment(name: &str) -> &'static str {
    MOMENTS.iter().find(|it| it.0 == name).expect("a moment").1
}

/// Runs to the end of the last line, before the timers start.
fn act(scenario: Scenario, seed: u64) -> Session {
    let mut session = Session::new(scenario, seed);
    session.advance_to(Instant::ZERO, u64::MAX);
    while session.director().is_some_and(|it| !it.pending_lines.is_empty() || !it.is_quiet()) {
        assert!(
            session.step() && session.position().steps < 100_000,
            "{}",
            session.scenario().to_ron()
        );
    }
    session
}

fn finish(mut session: Session) -> Session {
    assert!(session.advance_to(Instant(session.scenario().until.0), 1_000_000));
    session
}

fn is_safe(session: &Session) -> bool {
    let mut findings = session.signals().filter_map(|it| it.raised());
    findings.all(|it| {
        it.grade != Severity::Breach && !["linearizable", "durable"].contains(&it.property)
    })
}

fn say(session: &mut Session, text: &str) {
    let sentence = session.try_sentence(text).unwrap_or_else(|it| panic!("{text}: {it:?}"));
    session.apply(RunCommand::Script(sentence));
}

#[test]
fn each_moment_plays_alike_on_every_seed_and_meets_its_expectation() {
    assert!(builtin::clusters().all(|it| moments::of(it.name).count() > 0));
    for (name, text) in MOMENTS {
        let scenario = read(text);
        assert_eq!(read(&scenario.to_ron()), scenario);
        assert!(scenario.script_lines().all(|line| !line.caption.is_empty()), "{name}");
        let [one, other] = [1, 77].map(|seed| act(scenario.clone(), seed));
        assert!(one.newest_records().eq(other.newest_records()), "{name}");
        let end = finish(other);
        assert_eq!(end.idle_line(), None, "{name}");
        assert!(scenario.expect[0].is_met(&end.verdicts()), "{name}");
    }
}

#[test]
fn the_seed_matters_again_after_the_script() {
    let [one, other] = [1, 2].map(|seed| finish(act(read(moment("raft-split-vote")), seed)));

    let ends = [one, other].map(|mut session| {
        session.apply(RunCommand::Inject {
            fault: FaultSpec::CrashStop { node: Target::Leader },
            heal_after: None,
        });
        session.advance_to(session.clock() + Span::secs(1), u64::MAX);
        session.digest()
    });
    assert_ne!(ends[0], ends[1]);
}

#[test]
fn each_rule_has_a_script_that_is_unsafe_only_without_it() {
    let cases = [
        ("store_ballot", "paxos-forgotten-ballot"),
        ("compare_ballots", "paxos-forgotten-ballot"),
        ("adopt_highest", "paxos-adopts"),
        ("check_promise", "paxos-broken-promise"),
        ("leader_no_op", "raft-early-read"),
        ("commit_own_term", "raft-figure-8"),
        ("matching_replies", "pbft-one-reply"),
    ];
    for ((rule, name), on) in cases.into_iter().flat_map(|case| [(case, true), (case, false)]) {
        let mut scenario = read(moment(name));
        scenario.switches.retain(|it| it.switch != rule && it.switch != "store_ballot");
        scenario.switches.push(crate::scenario::PlannedSwitch {
            at: Span::ZERO,
            switch: rule.to_owned(),
            on,
        });
        assert_eq!(is_safe(&finish(act(scenario, 1))), on, "{rule}");
    }
}

#[test]
fn timers_count_only_while_waiting() {
    let has_leader = |script: &str| {
        let session = act(read(&file("Raft(), nodes: 3", script)), 1);
        assert!(session.clock() > Instant(300_000));
        session.snapshot().nodes.iter().any(|it| it.status.epoch > 0)
    };
    assert!(!has_leader(&format!("{} wait 140ms", "c1 reads k1 at n1;".repeat(40))));
    assert!(has_leader("wait 140ms; wait 140ms; wait 140ms"));
}

#[test]
fn sentences_have_their_fault_classes() {
    let classes = |name| {
        let faults = act(read(moment(name)), 1).faults();
        faults.iter().map(|(it, _)| faults::class(&it.spec).name).collect::<Vec<_>>()
    };
    assert_eq!(classes("multi-paxos-gap"), ["omission", "crash-stop"]);
    assert_eq!(classes("primary-backup-fencing"), ["timing", "timing"]);
}

#[test]
fn a_wrong_line_is_located_and_gets_the_valid_names() {
    for (line, says) in [
        ("drop Acept n1 -> n2", "`Accept`"),
        ("n1 fires rond", "`round timeout`"),
        ("crash n4", "n1 to n3"),
        ("c1 writes 7", "c1 writes k1 at n1"),
        ("drop #2 Accept * -> n1", "both"),
        ("n1 starts in term 1 with log 1", "Raft"),
        ("wait 2h", "at most"),
    ] {
        let report =
            read_scenario("t.ron", &file("Paxos(), nodes: 3", &format!("crash n2; {line}")))
                .expect_err(line);
        assert_eq!((report.line, report.column), (2, 22), "{report}");
        assert!(report.to_string().contains(says), "{report}");
    }
    assert!(
        read_scenario("t.ron", &file("Paxos(), nodes: 3", &["wait 1s"; 1_001].join(";"))).is_err()
    );
    for idle in [
        "drop Learn n2 -> n3",
        "deliver Accept n1 -> n2",
        "n2 times out",
        "restart n1",
        "wait 1m; crash n1",
    ] {
        let scenario = read(&file("Paxos(), nodes: 3", &format!("c1 writes k1 at n1; {idle}")));
        assert!(finish(Session::new(scenario, 1)).idle_line().is_some(), "{idle}");
    }
}

#[test]
fn a_session_is_reproduced_by_its_token_and_by_its_script() {
    let mut session = Session::new(read(builtin::find("steady").expect("built in")), 5);
    session.advance_to(Instant(700_000), u64::MAX);
    assert!(Replay::of(&session).to_token().starts_with("FL3-"));
    for text in ["stop the clock", "c1 writes k1 at n2", "hold #1 call c1 -> n2", "crash n3"] {
        say(&mut session, text);
    }
    let fault =
        FaultSpec::SendOmission { node: Target::Node(Address::Node(2)), rate: Rate::ppm(500_000) };
    session.apply(RunCommand::Inject { fault, heal_after: None });
    say(&mut session, "start the clock");
    session.apply(RunCommand::Heal(FaultId(2)));
    session.advance_to(Instant(1_500_000), u64::MAX);
    let token = Replay::of(&session).to_token();
    assert!(token.starts_with("FL4-"));
    let mut saved = Session::new(read(&session.to_script_file()), 5);
    saved.advance_to(session.clock(), u64::MAX);
    let replayed = Replay::from_token(&token).and_then(|it| it.open()).expect("the same run");
    assert_eq!([saved.digest(), replayed.digest()], [session.digest(); 2]);
}

/// Draws a script. Only `wait` fires a timer on which safety depends.
fn random_script(scenario: &Scenario, seed: u64) -> Vec<String> {
    let mut state = seed;
    let mut draw = |count: usize| {
        state = mix(state.wrapping_add(1));
        (state % count as u64) as usize
    };
    let (kinds, facts) = (scenario.protocol.entry().messages, scenario.protocol.facts());
    let mut timers = facts.timer_names.to_vec();
    timers.retain(|it| !facts.trusted_timers.contains(it));
    let mut lines = vec!["wait 400ms".to_owned()];
    for _ in 0..40 {
        let (node, client, name) =
            (draw(4) + 1, draw(3) + 1, ["*", kinds[draw(kinds.len())].name][draw(2)]);
        let link = [
            format!("{name} n{node} -> *"),
            format!("{name} * -> n{node}"),
            format!("#1 * n{node} -> n{}", draw(4) + 1),
        ][draw(3)]
        .clone();
        lines.push(match draw(16) {
            0..=2 => format!("c{client} writes k1 at n{node}"),
            3 | 4 => format!("c{client} reads k1 at n{node}"),
            5 | 6 => format!("n{node} fires {}", timers[draw(timers.len())]),
            7 => format!("c{client} times out"),
            8 => format!("crash n{node} after {} {name}", draw(3) + 1),
            9 => format!("restart n{node}"),
            10 => format!("wait {}ms", draw(400)),
            _ => format!("{} {link}", ["drop", "hold", "duplicate", "deliver"][draw(4)]),
        });
    }
    lines
}

#[test]
#[ignore = "slow"]
fn random_scripts_end_and_are_safe_within_the_fault_model() {
    let mut wrong = Vec::new();
    for entry in builtin::clusters() {
        let mut faults = 0;
        for seed in 0..100 {
            let mut scenario =
                Scenario { until: Span::secs(4), ..Scenario::plain("t", (entry.make)(), 4) };
            let mut lines = random_script(&scenario, seed);
            // These assume that messages arrive in time, so every other script only crashes one
            // node.
            let is_synchronous = ["generals", "three-phase-commit", "swim"].contains(&entry.name);
            if is_synchronous && seed % 2 == 0 {
                lines.retain(|it| {
                    it.starts_with("crash n2")
                        || ["->", "fires", "crash", "restart"].iter().all(|word| !it.contains(word))
                });
            }
            scenario.script = lines.iter().map(|it| it.clone().into()).collect();
            assert_eq!(scenario.check(), Ok(()));
            let mut session = finish(act(scenario, seed));
            if !is_safe(&session) && (!is_synchronous || seed % 2 == 0) {
                wrong.push((entry.name, seed, lines));
            }
            faults += session.faults().len();
            // A rewind forks the kernel, which checks that no message or timer has leaked.
            session.seek(Seek::Steps(session.position().steps / 4));
            drop(session.clone());
        }
        assert!(faults > 20, "{}", entry.name);
    }
    assert!(wrong.is_empty(), "{wrong:?}");
}

#[test]
fn each_name_that_a_message_has_had_selects_it() {
    let cases = [
        ("paxos-duel", "\"n1 fires backoff", ["stale ballot", "nack", "old!"]),
        ("two-phase-commit-blocks", "],\n    expect", ["in doubt", "IN DOUBT", "unsure"]),
        ("two-phase-commit-blocks", "],\n    expect", ["DecReq", "inquiry", "outcome?"]),
        ("raft-split-vote", "],\n    expect", ["ReqVote", "vote req", "vote?"]),
    ];
    for (name, before, names) in cases {
        // Returns the run's digest, and the kind of message that the added rule has dropped.
        let drop = |written: &str| {
            let text =
                moment(name).replacen(before, &format!("\"drop {written} * -> *\", {before}"), 1);
            let end = finish(Session::new(read(&text), 1));
            let kind = end.newest_records().find_map(|it| match it.what {
                faultlab_sim::EventKind::Dropped {
                    detail,
                    why: faultlab_sim::DropReason::Fault(_),
                    ..
                } => Some(detail.kind.name),
                _ => None,
            });
            (end.digest(), kind.expect(written))
        };
        let expected = drop(drop(names[0]).1);
        for written in names {
            assert_eq!(drop(written), expected, "{written}");
        }
    }
}

#[test]
fn the_name_of_a_kind_still_means_only_that_kind() {
    // A client's request has been shown as `request`, but PBFT has a `Request` of its own.
    let text = file("Pbft(), nodes: 4", "c1 writes k1 at n1; drop Request * -> *");
    assert!(finish(Session::new(read(&text), 1)).idle_line().is_some());
    let text = file("Paxos(), nodes: 3", "c1 writes k1 at n1; drop request * -> *");
    assert!(finish(Session::new(read(&text), 1)).idle_line().is_none());
}

#[test]
fn a_node_can_start_in_a_term_without_a_log() {
    let [short, long] = ["", " with log"].map(|log| {
        let script = format!("n2 starts in term 4{log}; n2 times out");
        act(read(&file("Raft(), nodes: 3", &script)), 1).digest()
    });
    assert_eq!(short, long);
}

#[test]
fn a_late_ack_is_captioned_with_the_highest_entry_acknowledged() {
    let script = "n1 times out; c1 writes k1 at n1; hold AppendEntries n1 -> n3; \
                  c2 writes k2 at n1; c3 writes k3 at n1; deliver AppendEntries n1 -> n3";
    let session = act(read(&file("Raft(), nodes: 3", script)), 1);
    let late = session
        .newest_records()
        .find(|record| matches!(record.what, EventKind::Delivered { from: Address::Node(3), .. }));
    let caption = narrate(&session, late.expect("n3 replies")).remove(0);
    assert!(caption.contains("entry 4") && !caption.contains("entry 2"), "{caption}");
}

#[test]
fn a_denied_vote_is_captioned_as_a_refusal() {
    let script = "n2 starts in term 1 with log 1; n1 starts in term 1; n1 times out";
    let session = act(read(&file("Raft(), nodes: 3", script)), 1);
    let denial = session
        .newest_records()
        .find(|record| session.reaction(record.id) == Some(Reaction::NotesRefusal));
    let caption = narrate(&session, denial.expect("n2 has a newer log")).remove(0);
    assert!(caption.contains("n2 has refused"), "{caption}");
}
