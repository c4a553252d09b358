//! The rows of random manual sessions, compared with their traces.

use faultlab_assets::MOMENTS;
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::{RunCommand, Session, read_scenario};
use faultlab_sim::rng::mix;
use faultlab_sim::script::Sentence;
use faultlab_sim::{EventKind, Instant, ProcessState};

use super::*;

fn start(text: &str) -> Session {
    Session::new(read_scenario("test", text).unwrap_or_else(|it| panic!("{it}")), 1)
}

/// Returns the number of late messages.
fn check(session: &Session, what: &str) -> usize {
    let exchanges = exchanges::read(session);
    let members = Chart::choose_members(
        exchanges.iter().flat_map(DiagramEntry::participants),
        200,
        &Theme::default(),
    );
    let look = |_| (Emphasis::Past, Spacing::Usual);
    let chart = Chart::new(members, &exchanges, |who| Lifeline::named(who.to_string()), look);
    let (mut crashed, mut tracks) = (BTreeSet::new(), BTreeSet::new());
    for (row, sources) in chart.sequence.rows.iter().zip(&chart.sources) {
        match sources.first().map(|it| exchanges[*it].kind) {
            Some(EntryKind::ProcessState(ProcessState::Down)) => _ = crashed.insert(row.from),
            Some(EntryKind::ProcessState(_)) => _ = crashed.remove(&row.from),
            _ => {}
        }
        for end in row.ends() {
            match end.leg {
                Leg::Lands(track) => {
                    assert!(tracks.contains(&track), "{what}: {row:?} lands before it leaves");
                }
                _ => assert!(!crashed.contains(&row.from), "{what}: a crashed node sends {row:?}"),
            }
            if let Leg::Leaves(track) = end.leg {
                tracks.insert(track);
                let sent = session.record(EventId(row.at)).map(|it| &it.what);
                assert!(
                    row.ends()[0] != *end || matches!(sent, Some(EventKind::Sent { .. })),
                    "{what}: {row:?}"
                );
            }
        }
    }
    let shown: usize = chart.sources.iter().map(Vec::len).sum();
    assert_eq!(shown, exchanges.len(), "{what}");
    tracks.len()
}

#[test]
fn in_every_moment_a_message_leaves_where_it_was_sent() {
    for (name, text) in MOMENTS.iter().filter(|it| !it.0.starts_with("phi")) {
        let mut session = start(text);
        session.advance_to(Instant::ZERO, u64::MAX);
        while session.director().is_some_and(|it| !it.pending_lines.is_empty() || !it.is_quiet()) {
            session.step();
        }
        let late = check(&session, name);
        assert!(
            late > 0 || !text.contains("\"hold "),
            "{name} holds a message, and shows none as late"
        );
    }
}

#[test]
fn no_crashed_node_sends_whatever_the_user_does() {
    let mut late = 0;
    for seed in 0..24 {
        let protocol = ["Raft", "Paxos", "TwoPhaseCommit", "Pbft"][(seed % 4) as usize];
        let mut session = start(&format!(
            "Scenario(title: \"t\", protocol: {protocol}(), nodes: 4, until: \"9s\")"
        ));
        session.apply(RunCommand::Script(Sentence::StopClock));
        for step in 0..40 {
            let number = mix(seed * 100 + step);
            let node = 1 + (number >> 8) % 4;
            let text = match number % 12 {
                0 | 1 => format!("c1 writes k1 at n{node}"),
                2 => format!("n{node} times out"),
                3 => format!("crash n{node}"),
                4 => format!("restart n{node}"),
                5 => format!("hold * * -> n{node}"),
                6 => format!("deliver * n{node} -> *"),
                _ => String::new(),
            };
            match session.try_sentence(&text) {
                Ok(sentence) => _ = session.apply(RunCommand::Script(sentence)),
                Err(_) if session.director().is_some_and(|it| !it.is_quiet()) => _ = session.step(),
                Err(_) => {}
            }
        }
        late += check(&session, &format!("{protocol} {seed}"));
    }
    assert!(late > 20, "{late}");
}

#[test]
fn a_refused_connection_is_not_drawn_as_a_success() {
    use faultlab_sim::kernel::take_snapshot::describe_response;
    use faultlab_sim::{CallId, Outcome};
    let graph =
        faultlab_assets::SCENARIOS.iter().find(|it| it.1.contains("Mesh(")).expect("a graph");
    let call = CallId { client: Address::Client(1), serial: 1, attempt: 1 };
    for session in [start(graph.1), start(MOMENTS[0].1)] {
        let text = |outcome| {
            let message = describe_response(call, outcome);
            session.arrow_label(EventId(0), &message, &ValueNames::of_run(&session)).text
        };
        for refusal in [
            Outcome::CONNECTION_REFUSED,
            Outcome::CONNECTION_LIMIT,
            Outcome::Refused,
            Outcome::Busy,
        ] {
            assert!(
                !["ok", "value"].iter().any(|it| text(refusal).starts_with(it)),
                "{}",
                text(refusal)
            );
        }
        assert_eq!(text(Outcome::Written), "ok");
    }
}
