//! Holds each protocol's diagram to the raw trace, in healthy runs and under every default fault.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_protocols::faults::{FAULTS, Target};
use faultlab_protocols::protocols::common::diagram::{Body, Cell, Diagram, Table};
use faultlab_sim::{Address, EventKind, Instant, ProcessState, ProtocolEvent as E, Span};

use crate::scenario::builtin;
use crate::{RunCommand, Session, read_scenario};

/// A moment of a run, with what each node has reported since it last started.
struct Seen {
    diagram: Diagram,
    notes: BTreeMap<Address, Vec<E>>,
    running: Vec<Address>,
}

impl Seen {
    fn notes(&self, node: Address) -> impl DoubleEndedIterator<Item = &E> {
        self.notes.get(&node).into_iter().flatten()
    }

    /// Lists the rows of the running nodes.
    fn rows(&self) -> impl Iterator<Item = (Address, &[Cell])> {
        let Body::Table(Table { rows, .. }) = &self.diagram.body else { panic!("not a table") };
        rows.iter().filter(|row| self.running.contains(&row.0)).map(|row| (row.0, &row.1[..]))
    }

    /// Returns the first number in the title.
    fn subject(&self) -> u64 {
        let mut numbers = self.diagram.title.split(|c: char| !c.is_ascii_digit());
        numbers.find_map(|it| it.parse().ok()).expect("a number")
    }
}

fn text(cell: &Cell) -> &str {
    if let Cell::Text(_, text) = cell { text } else { "" }
}

fn is_quorum(cell: &Cell) -> bool {
    matches!(cell, Cell::Votes { have, needed, .. } if have >= needed)
}

/// Calls `check` at many moments of many runs. It returns how many telling cases it has seen.
fn sweep(name: &str, check: impl Fn(&Seen) -> usize) {
    let scenario = read_scenario(name, builtin::find(name).expect("built in")).expect("valid");
    let classes = ["crash-stop", "omission", "timing", "partition"];
    let variants = FAULTS.iter().filter(|it| classes.contains(&it.name)).map(|it| &it.variants[0]);
    let mut telling = 0;
    for (seed, variant) in (1..).zip(variants.flat_map(|it| [(it, 1), (it, 2)])) {
        let mut session = Session::new(scenario.clone(), seed);
        let (mut notes, mut read) = (BTreeMap::<Address, Vec<E>>::new(), 0);
        let subject = Address::Node(variant.1);
        for tick in 0..160 {
            session.advance_to(Instant(700_000) + Span::millis(tick * 37), u64::MAX);
            if tick == 30 {
                let fault = (variant.0.make)(&Target::Node(subject), scenario.nodes);
                session.apply(RunCommand::Inject { fault, heal_after: None });
            }
            let new: Vec<_> = session.newest_records().take_while(|it| it.id.0 >= read).collect();
            for record in new.into_iter().rev() {
                if let (Some(who), EventKind::Noted(note)) = (record.who, &record.what) {
                    notes.entry(who).or_default().push(note.clone());
                }
            }
            read = session.next_record().0;
            let scene = session.snapshot();
            let running = scene.nodes.iter().filter(|node| node.process_state == ProcessState::Up);
            let running = running.map(|node| node.address).collect();
            let diagram = session.diagram(&scene, Some(subject)).expect("it has a diagram");
            let seen = Seen { diagram, notes, running };
            telling += check(&seen);
            notes = seen.notes;
        }
    }
    assert!(telling >= 20, "{name} has only {telling} telling cases");
}

fn suspects(seen: &Seen, node: Address, subject: Address) -> bool {
    let about = [E::Suspects(subject), E::Trusts(subject), E::DeclaredDead(subject)];
    seen.notes(node).rfind(|note| about.contains(note)) == Some(&about[0])
}

#[test]
#[ignore = "slow"]
fn phi_is_over_the_threshold_exactly_when_its_observer_suspects() {
    sweep("phi-accrual-steady", |seen| {
        let Body::Curve(curve) = &seen.diagram.body else { panic!("not a curve") };
        let subject = Address::Node(seen.subject() as u16);
        let observer = *seen.running.iter().find(|node| **node != subject).expect("an observer");
        let threshold = curve.threshold.expect("a threshold");
        let is_suspected = suspects(seen, observer, subject);
        // The present lies between two points of the curve.
        let at = |point: usize| curve.values[point.min(curve.values.len() - 1)];
        assert!(at(curve.reached) >= threshold || !is_suspected);
        assert!(at(curve.reached.saturating_sub(1)) < threshold || is_suspected);
        let is_unanimous = !seen.running.iter().any(|node| suspects(seen, *node, subject));
        assert_eq!(seen.diagram.caption.contains("No running node"), is_unanimous);
        usize::from(is_suspected)
    });
}

#[test]
#[ignore = "slow"]
fn a_member_that_has_declared_another_dead_is_marked() {
    sweep("swim-steady", |seen| {
        let Body::Marks(marks, _) = &seen.diagram.body else { panic!("no marks") };
        let subject = Address::Node(seen.subject() as u16);
        let about = [E::Suspects(subject), E::Trusts(subject), E::DeclaredDead(subject)];
        let others = seen.running.iter().filter(|node| **node != subject);
        let doubters = others.filter(|node| {
            let glyph = marks[node.index()].expect("a belief").glyph;
            let last = seen.notes(**node).rfind(|note| about.contains(note));
            assert!(last != Some(&about[2]) || glyph == '○', "{node}: {glyph}");
            assert!(last != Some(&about[0]) || glyph != '●', "{node}: {glyph}");
            glyph != '●'
        });
        doubters.count()
    });
}

#[test]
#[ignore = "slow"]
fn the_gossip_caption_counts_the_nodes_that_stored_the_update() {
    sweep("gossip-steady", |seen| {
        let newest = |node: &Address| {
            let held = seen.notes(*node).filter_map(|note| match note {
                E::ValueStored(it) => Some(it.version),
                _ => None,
            });
            held.max()
        };
        let Some(update) = seen.running.iter().filter_map(newest).max() else { return 0 };
        let informed = seen.running.iter().filter(|node| newest(node) == Some(update)).count();
        let (caption, all) = (&seen.diagram.caption, seen.running.len());
        let expected =
            if informed == all { "every".into() } else { format!(" {informed} of {all}") };
        assert!(caption.contains(&expected), "{caption} lacks {expected}");
        usize::from(informed < all)
    });
}

#[test]
#[ignore = "slow"]
fn majority_quorums_have_their_size_and_overlap() {
    sweep("quorum-store-steady", |seen| {
        let Body::Table(table) = &seen.diagram.body else { panic!("not a table") };
        let quorum = |column: usize, letter: &str| -> BTreeSet<Address> {
            table.rows.iter().filter(|row| text(&row.1[column]) == letter).map(|it| it.0).collect()
        };
        let (writers, readers) = (quorum(1, "W"), quorum(2, "R"));
        if writers.is_empty() {
            return 0;
        }
        assert_eq!((writers.len(), readers.len()), (3, 3), "{table:?}");
        // Two replicas show the same name exactly if they hold the same value.
        let key: u64 = table.columns[0].heading[1..2].parse().expect("a key");
        let held = seen.rows().filter_map(|(node, cells)| {
            let value = seen.notes(node).rev().find_map(|note| match note {
                E::ValueStored(it) if it.key == key => Some(it.value),
                _ => None,
            });
            Some((value?, text(&cells[0]).split(' ').next()?))
        });
        let held: BTreeSet<(u64, &str)> = held.collect();
        let names: BTreeSet<&str> = held.iter().map(|it| it.1).collect();
        // A replica reports a value only once it is on disk, so a frame can be ahead.
        let values: BTreeSet<u64> = held.iter().map(|it| it.0).collect();
        assert_eq!([names.len(), values.len()], [held.len(); 2], "one name each: {held:?}");
        usize::from(names.len() > 1)
    });
}

#[test]
fn a_paxos_value_is_shown_as_chosen_by_the_nodes_that_decided_it() {
    sweep("paxos-steady", |seen| {
        let learners = seen.rows().filter(|(node, cells)| {
            let has_decided = seen.notes(*node).any(|note| matches!(note, E::Decided { .. }));
            assert_eq!(!["", "–"].contains(&text(&cells[2])), has_decided, "{node}");
            has_decided
        });
        learners.count()
    });
}

#[test]
#[ignore = "slow"]
fn no_slot_is_shown_as_chosen_before_it_is_decided() {
    sweep("multi-paxos-steady", |seen| {
        for (node, cells) in seen.rows() {
            let chosen: u64 = text(&cells[2]).parse().expect("a slot");
            let is_last = |note: &E| matches!(note, E::Decided { slot, .. } if *slot == chosen);
            assert!(chosen == 0 || seen.notes(node).any(is_last), "{node}");
        }
        seen.rows().filter(|(_, cells)| matches!(cells[3], Cell::Votes { .. })).count()
    });
}

#[test]
#[ignore = "slow"]
fn a_pbft_replica_has_a_quorum_of_commits_for_what_it_executed() {
    sweep("pbft-steady", |seen| {
        let executors = seen.rows().filter(|(node, cells)| {
            let is_it =
                |note: &E| matches!(note, E::Decided { slot, .. } if *slot == seen.subject());
            let has_executed = seen.notes(*node).any(is_it);
            let is_collected = text(&cells[1]) == "–";
            assert!(!has_executed || is_collected || is_quorum(&cells[3]), "{:?}", seen.diagram);
            has_executed
        });
        executors.count()
    });
}

#[test]
#[ignore = "slow"]
fn a_validator_is_done_only_with_a_quorum_of_precommits() {
    sweep("tendermint-steady", |seen| {
        let done =
            seen.rows().filter(|(_, cells)| cells.get(3).is_some_and(|it| text(it) == "done"));
        done.inspect(|(_, cells)| assert!(is_quorum(&cells[2]), "{:?}", seen.diagram)).count()
    });
}

#[test]
#[ignore = "slow"]
fn a_hotstuff_replica_votes_in_a_later_phase_only_after_a_certificate() {
    sweep("hotstuff-steady", |seen| {
        let leader = seen.rows().find(|(_, cells)| matches!(cells[0], Cell::Votes { .. }));
        let Some((_, votes)) = leader else { return 0 };
        let later = (1..3).filter(|phase| seen.rows().any(|it| text(&it.1[*phase]) == "voted"));
        later.inspect(|phase| assert!(is_quorum(&votes[phase - 1]), "{:?}", seen.diagram)).count()
    });
}

#[test]
#[ignore = "slow"]
fn a_participant_that_reported_a_vote_and_no_outcome_holds_a_lock() {
    for name in ["two-phase-commit-steady", "three-phase-commit-steady"] {
        sweep(name, |seen| {
            let in_doubt = seen.rows().filter(|(node, cells)| {
                let mut open = BTreeSet::new();
                seen.notes(*node).for_each(|note| match note {
                    E::TransactionVoted { transaction, yes: true } => _ = open.insert(transaction),
                    E::TransactionEnded { transaction, .. } => _ = open.remove(transaction),
                    _ => {}
                });
                // A node reports an outcome only once that is on its disk, so it may be ahead.
                let shows_lock = text(&cells[1]).contains('k');
                assert!(shows_lock || text(&cells[0]) != "yes, in doubt", "{:?}", seen.diagram);
                let ended = seen.notes(*node).filter(|it| matches!(it, E::TransactionEnded { .. }));
                let shown: usize = cells[2..].iter().flat_map(|it| text(it).parse::<usize>()).sum();
                assert!(shows_lock || open.is_empty() || shown > ended.count(), "{node}");
                shows_lock && !open.is_empty()
            });
            in_doubt.count()
        });
    }
}

#[test]
#[ignore = "slow"]
fn only_a_primary_has_a_lease_and_its_token_is_its_epoch() {
    sweep("primary-backup-steady", |seen| {
        let holders = seen.rows().filter(|(_, cells)| matches!(cells[0], Cell::Remaining(_)));
        let checked = holders.inspect(|(node, cells)| {
            let role = seen.notes(*node).rfind(|note| matches!(note, E::Role { .. }));
            let token = text(&cells[1]).split(' ').next().and_then(|it| it.parse().ok());
            let primary = token.map(|epoch| E::Role { role: faultlab_sim::Role::Primary, epoch });
            assert_eq!(role, primary.as_ref(), "{node}");
        });
        checked.count()
    });
}

#[test]
#[ignore = "slow"]
fn a_lieutenant_decides_what_most_of_its_row_says() {
    sweep("generals-steady", |seen| {
        let decided = seen.rows().skip(1).filter(|(node, cells)| {
            let Some((decision, told)) = cells.split_last().filter(|it| text(it.0) != "–") else {
                return false;
            };
            let attacks = told.iter().filter(|cell| text(cell) == "attack").count();
            assert_eq!(text(decision) == "attack", attacks >= 2, "{:?}", seen.diagram);
            let entry = seen.notes(*node).find_map(|note| match note {
                E::Decided { slot, entry } if *slot == seen.subject() => Some(entry),
                _ => None,
            });
            assert_eq!(entry.map(|it| it.value != 0), Some(attacks >= 2), "{node}");
            true
        });
        decided.count()
    });
}

#[test]
fn a_paxos_value_is_chosen_with_its_quorum_and_learned_later() {
    let text_of = builtin::find("paxos-steady").expect("built in");
    let mut session = Session::new(read_scenario("paxos", text_of).expect("valid"), 1);
    while session.step() {
        let diagram = session.diagram(&session.snapshot(), None).expect("a diagram");
        let Body::Table(Table { rows, .. }) = &diagram.body else { panic!("not a table") };
        let accepted = || rows.iter().map(|row| text(&row.1[1])).filter(|it| *it != "–");
        let has_quorum =
            accepted().any(|one| accepted().filter(|it| *it == one).count() * 2 > rows.len());
        assert_eq!(diagram.caption.contains("is chosen"), has_quorum, "{diagram:?}");
        assert!(rows.iter().all(|row| ["", "–"].contains(&text(&row.1[2]))), "learned too early");
        if has_quorum {
            return;
        }
    }
    panic!("no value was chosen");
}

/// Starts a run of five nodes with one fault at 1 s.
fn with_fault(protocol: &str, fault: &str) -> Session {
    let text = format!(
        r#"Scenario(title: "t", protocol: {protocol}(), nodes: 5, until: "20s",
            faults: [(id: "f", at: "1s", fault: {fault})])"#
    );
    Session::new(read_scenario("t", &text).expect("valid"), 1)
}

fn caption_at(session: &mut Session, millis: u64) -> String {
    session.advance_to(Instant::ZERO + Span::millis(millis), u64::MAX);
    session.diagram(&session.snapshot(), None).expect("a diagram").caption
}

#[test]
fn an_old_value_that_wins_by_its_timestamp_is_not_called_newer() {
    let mut session = with_fault("QuorumStore", r#"ClockStep(node: All, by: "-10s")"#);
    for millis in [2_000, 9_000] {
        let caption = caption_at(&mut session, millis);
        assert!(caption.contains("the older") && caption.contains("higher timestamp"), "{caption}");
    }
}

#[test]
fn a_wrong_clock_is_active_once_it_has_stamped_a_write() {
    use crate::assessment::{Assessment, ErrorKind, FaultEffect};
    for fault in [
        r#"ClockStep(node: All, by: "-10s")"#,
        r#"ClockStep(node: All, by: "+10s")"#,
        "ClockDrift(node: All, ppm: -400000)",
    ] {
        let mut session = with_fault("QuorumStore", fault);
        session.advance_to(Instant(1_400_000), u64::MAX);
        assert_eq!(session.faults()[0].1, crate::FaultStatus::Active, "{fault}");
        let run = Assessment::of(&session);
        let error = &run.current.errors[0].kind;
        assert!(matches!(error, ErrorKind::Direct(FaultEffect::WrongClock, ..)), "{error:?}");
    }
}

#[test]
fn a_second_paxos_value_is_shown_with_the_first() {
    use faultlab_protocols::oracles::Signal;
    use faultlab_protocols::oracles::errors::agreement;
    let mut session =
        with_fault("Paxos", r#"CrashRecovery(node: All, disk: Wiped, down: "300ms")"#);
    let before = caption_at(&mut session, 900);
    let first = before.strip_suffix(" is chosen.").expect(&before);
    let after = caption_at(&mut session, 3_000);
    let although = format!("although {first} had been chosen before");
    let second = after.strip_suffix(&format!(" is chosen, {although}.")).expect(&after);
    let mut findings = session.signals().filter_map(Signal::raised);
    let finding = findings.find(|it| it.property == agreement::KIND.property).expect("a violation");
    let headline = crate::text::findings::headline(&session.evidence(finding));
    assert_eq!(headline, format!("{second} was chosen, {although}"));
}
