//! Runs in which one name once meant two things.

use std::collections::BTreeSet;

use faultlab_assets::MOMENTS;
use faultlab_protocols::protocols::common::diagram::{Body, Diagram, NONE};
use faultlab_sim::event_and_timer_text::format_value;
use faultlab_sim::{EventId, Instant, Span};

use super::{fault, inject, start, steady, text, warm_up};
use crate::Session;

/// Returns the session at the end of its script, and the diagram after each step.
fn play(text: &str) -> (Session, Vec<Diagram>) {
    let (mut session, mut diagrams) = (start(text, 1), Vec::new());
    let end = Instant(session.scenario().until.0);
    while !session.is_directed() && session.step() {}
    while session.is_directed() && !session.advance_to(end, 1) {
        diagrams.extend(session.diagram(&session.snapshot(), None));
    }
    (session, diagrams)
}

fn moment(name: &str) -> (Session, Vec<Diagram>) {
    play(MOMENTS.iter().find(|it| it.0 == name).expect("built in").1)
}

fn column(diagram: &Diagram, index: usize) -> Vec<&str> {
    let Body::Table(table) = &diagram.body else { panic!("not a table") };
    table.rows.iter().map(|row| row.1.get(index).map_or("", text)).collect()
}

fn ever_in(diagrams: &[Diagram], index: usize) -> BTreeSet<&str> {
    let cells = diagrams.iter().flat_map(|it| column(it, index));
    cells.filter(|it| !["", NONE, "done"].contains(it)).collect()
}

#[test]
fn a_null_request_does_not_take_the_letter_of_the_write_that_it_replaces() {
    let (_, diagrams) = play(
        r#"Scenario(
            title: "Only n4 prepares A, and the view changes without it",
            protocol: Pbft(),
            nodes: 4,
            script: [
                "c1 writes k1 at n1",
                "drop PrePrepare n1 -> n2",
                "drop Prepare * -> n1",
                "drop Prepare * -> n2",
                "drop Prepare * -> n3",
                "c2 writes k1 at n2",
                "n2 times out",
                "drop * * -> n4",
                "n3 times out",
                "drop * * -> n4",
            ],
            expect: [Held("agreement")],
            until: "3s",
        )"#,
    );
    assert!(
        diagrams.iter().any(|it| column(it, 1) == ["null", "null", "null", "A"]),
        "{:?}",
        ever_in(&diagrams, 1)
    );
}

#[test]
fn tendermint_names_the_locked_block_and_its_rival_differently() {
    let (session, diagrams) = moment("tendermint-lock");
    let carried: BTreeSet<_> =
        (0..session.next_record().0).filter_map(|id| session.carried_name(EventId(id))).collect();
    assert!(carried.contains("b1") && carried.contains("b1.2"), "{carried:?}");
    assert!(diagrams.iter().any(|it| column(it, 3)[3] == "b1"));
    assert!(diagrams.iter().any(|it| it.caption.contains("decided block b1.2")));
}

#[test]
fn hotstuff_locks_on_blocks_and_not_on_letters() {
    let (_, diagrams) = moment("hotstuff-new-leader");
    let locks = ever_in(&diagrams, 3);
    assert!(!locks.is_empty() && locks.iter().all(|it| it.starts_with('b')), "{locks:?}");
}

#[test]
fn pbft_does_not_name_a_read_like_a_value() {
    for name in ["pbft-view-change", "pbft-one-reply"] {
        let (_, diagrams) = moment(name);
        assert!(ever_in(&diagrams, 1).contains("read-1"), "{:?}", ever_in(&diagrams, 1));
    }
}

#[test]
fn the_quorum_caption_accounts_for_the_value_that_every_replica_holds() {
    let (mut session, mut overwritten) = (steady("quorum-store", 1), 0);
    for _ in 0..40 {
        session.advance_to(session.clock() + Span::millis(23), u64::MAX);
        let diagram = session.diagram(&session.snapshot(), None).expect("a diagram");
        let held = BTreeSet::from_iter(column(&diagram, 0));
        let Some(name) = held.first().filter(|_| held.len() == 1) else { continue };
        let Some(name) = name.strip_suffix(" (newer)") else { continue };
        assert!(diagram.caption.contains(&format!("now {name}.")), "{diagram:?}");
        overwritten += 1;
    }
    assert!(overwritten > 0);
}

#[test]
fn an_equivocating_primarys_requests_have_different_names() {
    let mut session = steady("pbft", 1);
    warm_up(&mut session);
    let fault = fault("equivocation", 1, &session);
    inject(&mut session, fault);
    for _ in 0..100 {
        session.advance_to(session.clock() + Span::millis(7), u64::MAX);
        let diagram = session.diagram(&session.snapshot(), None).expect("a diagram");
        if diagram.caption.contains("conflicting") {
            return assert!(ever_in(&[diagram], 1).len() > 1);
        }
    }
    panic!("the primary never equivocates");
}

#[test]
fn forged_and_corrupted_values_have_names_of_their_own() {
    let named = [2_000_005, 900_002_000_005, 1_800_002_000_005, 902_000_005, 10_001_000_005];
    assert_eq!(named.map(format_value), ["5b", "5b*", "5b**", "5b^", "test5"]);
    let flipped: BTreeSet<_> = (0..40).map(|bit| format_value(0x1e_8485 ^ 1 << bit)).collect();
    assert!(flipped.len() == 40 && !flipped.contains(&format_value(0x1e_8485)), "{flipped:?}");
}
