//! Tests of names and card facts. `ledger` compares what is shown with the raw data.

mod ledger;
mod reactions;
mod reported;

use std::collections::BTreeMap;

use faultlab_assets::MOMENTS;
use faultlab_protocols::faults::{FAULTS, FaultSpec, Target};
use faultlab_protocols::protocols::common::diagram::{Body, Cell, Diagram, NONE, Tone};
use faultlab_sim::{Address, EventId, EventKind, Instant, Op, Record, Span};
use ledger::Ledger;

use crate::scenario::builtin;
use crate::{RunCommand, Seek, Session, read_scenario};

const PROTOCOLS: [&str; 14] = [
    "raft",
    "paxos",
    "multi-paxos",
    "pbft",
    "tendermint",
    "hotstuff",
    "generals",
    "quorum-store",
    "primary-backup",
    "two-phase-commit",
    "three-phase-commit",
    "gossip",
    "swim",
    "phi-accrual",
];
const ALTERING: [&str; 4] = ["contrary answers", "false values", "denial", "bit flip in transit"];

fn start(text: &str, seed: u64) -> Session {
    Session::new(read_scenario("test", text).unwrap_or_else(|it| panic!("{it}")), seed)
}

/// Starts a protocol's default run, with few enough nodes for each to have a card.
fn steady(protocol: &str, seed: u64) -> Session {
    let text =
        builtin::find(&format!("{protocol}-steady")).or(builtin::find("steady")).expect("built in");
    let mut scenario = read_scenario(protocol, text).expect("valid");
    assert_eq!(scenario.protocol.entry().name == "raft", protocol == "raft");
    scenario.nodes = scenario.nodes.min(7);
    Session::new(scenario, seed)
}

fn fault(name: &str, node: u16, session: &Session) -> FaultSpec {
    let mut variants = FAULTS.iter().flat_map(|class| class.variants);
    let variant = variants.find(|it| it.name == name).unwrap_or_else(|| panic!("no {name}"));
    (variant.make)(&Target::Node(Address::Node(node)), session.scenario().nodes)
}

fn inject(session: &mut Session, fault: FaultSpec) {
    session.apply(RunCommand::Inject { fault, heal_after: None });
}

fn leader(session: &Session) -> u16 {
    let leader =
        session.snapshot().nodes.into_iter().find(|it| it.status.role.is_leader_or_primary());
    leader.and_then(|it| it.address.node()).unwrap_or(1)
}

/// Runs until the first write, or for three seconds if there is none.
fn warm_up(session: &mut Session) {
    let is_write = |record: &Record| match &record.what {
        EventKind::Sent { detail, .. } => matches!(detail.requested_op(), Some(Op::Write { .. })),
        _ => false,
    };
    while !session.newest_records().take(4).any(is_write)
        && !session.advance_to(Instant(3_000_000), 1)
    {}
}

fn text(cell: &Cell) -> &str {
    if let Cell::Text(_, text) = cell { text } else { "" }
}

/// Checks the promises of `Diagram::facts` and the width of the table.
fn check_cards(session: &Session, has_fault: bool) {
    let (scene, title) = (session.snapshot(), &session.scenario().title);
    let Some(diagram) = session.diagram(&scene, None) else { return };
    let mut fields = BTreeMap::new();
    for node in &scene.nodes {
        let facts = diagram.facts(node.address);
        assert!((2..=3).contains(&facts.len()), "{title}: {facts:?}");
        for (fact, width) in facts.iter().zip([13, 16, 16]) {
            let line = format!("{} {}", fact.label, text(&fact.value));
            assert!(line.trim().chars().count() <= width, "{title}: {line}");
            assert!(line.replace(NONE, "").is_ascii(), "{title}: {line}");
            assert!(
                has_fault || !matches!(fact.value, Cell::Text(Tone::Bad, _)),
                "{title}: {line}"
            );
        }
        let labels: Vec<String> = facts.into_iter().map(|it| it.label).collect();
        let known = fields.entry(node.status.role as u8).or_insert_with(|| labels.clone());
        assert_eq!(known.len(), labels.len(), "{title}");
        assert!(has_fault || *known == labels, "{title}: {known:?}, {labels:?}");
    }
    let Body::Table(table) = &diagram.body else { return };
    let widths = table.columns.iter().enumerate().map(|(index, column)| {
        let cells = table.rows.iter().filter_map(|row| row.1.get(index)).map(|cell| match cell {
            Cell::Votes { needed, label, .. } => {
                needed + label.len() + usize::from(!label.is_empty())
            }
            other => text(other).chars().count(),
        });
        1 + cells.chain([column.width, column.heading.len()]).max().unwrap_or(0)
    });
    assert!(3 + widths.sum::<usize>() <= 44, "{title}: {table:?}");
}

/// Looks at `frames` frames after a fault, and then at some of them again after rewinding.
fn watch(protocol: &str, seed: u64, name: Option<&str>, frames: u64) -> usize {
    let (mut session, mut ledger) = (steady(protocol, seed), Ledger::default());
    warm_up(&mut session);
    let node = if seed % 2 == 1 { leader(&session) } else { 2 };
    if let Some(fault) = name.map(|it| fault(it, node, &session)) {
        inject(&mut session, fault);
    }
    let shown = |session: &Session| {
        let Diagram { body, caption, cards, .. } = session.diagram(&session.snapshot(), None)?;
        let rows = if let Body::Table(table) = body { table.rows } else { Vec::new() };
        Some((rows, caption, cards))
    };
    let mut seen = Vec::new();
    for _ in 0..frames {
        session.advance_to(session.clock() + Span::millis(17), u64::MAX);
        ledger.read(&session, &format!("{protocol}, seed {seed}, {name:?}"));
        check_cards(&session, name.is_some());
        seen.push((session.clock(), shown(&session)));
    }
    let (at, diagram) = seen.swap_remove(seen.len() / 4);
    session.seek(Seek::Time(at));
    assert_eq!(shown(&session), diagram, "{protocol} after rewinding");
    ledger.read_again(&session);
    ledger.len()
}

#[test]
fn a_name_means_one_thing_under_equivocation() {
    for protocol in ["pbft", "quorum-store"] {
        assert!(watch(protocol, 1, Some("equivocation"), 16) >= 3, "{protocol}");
    }
}

#[test]
#[ignore = "slow"]
fn a_name_means_one_thing_in_every_protocol() {
    let others = ["equivocation", "replay", "bit flip in memory", "complete partition"];
    for protocol in PROTOCOLS {
        let faults = ALTERING.into_iter().chain(others).map(Some).chain([None]);
        let runs = faults.flat_map(|name| [name; 2]).zip(1..);
        let names: usize = runs.map(|(name, seed)| watch(protocol, seed, name, 36)).sum();
        assert!(names >= 30 || protocol == "swim", "{protocol} has shown only {names} names");
    }
}

#[test]
#[ignore = "slow"]
fn a_name_means_one_thing_in_every_textbook_moment() {
    for (name, text) in MOMENTS {
        let (mut session, mut ledger) = (start(text, 1), Ledger::default());
        let end = Instant(session.scenario().until.0);
        for _ in 0..400 {
            session.advance_to(end, 1);
            ledger.read(&session, name);
        }
    }
}

fn sends(session: &Session, first: EventId) -> impl Iterator<Item = &Record> {
    let records = (first.0..session.next_record().0).filter_map(|id| session.record(EventId(id)));
    records.filter(|it| matches!(it.what, EventKind::Sent { .. }))
}

/// Returns how the first message that a fault alters is shown, and how it is shown without the
/// fault.
fn first_lie(base: &Session, fault: FaultSpec) -> Option<[(String, Option<String>); 2]> {
    let (mut lying, mut honest, first) = (base.clone(), base.clone(), base.next_record());
    let is_slow = base.quorum(&base.snapshot()).is_none();
    let end = base.clock() + Span::millis(if is_slow { 400 } else { 40 });
    inject(&mut lying, fault);
    lying.advance_to(end, u64::MAX);
    let is_fault = |id| {
        matches!(lying.record(id).map(|it| &it.what), Some(EventKind::PrimitiveApplied { .. }))
    };
    let (place, lie) = sends(&lying, first)
        .enumerate()
        .find(|(_, it)| it.because.iter().any(|cause| is_fault(cause.id())))?;
    honest.advance_to(lie.at, u64::MAX);
    let truth = sends(&honest, first).nth(place).expect("the runs are equal up to the lie");
    let shown =
        |run: &Session, id| (run.message_name(id).expect("sent").full, run.carried_name(id));
    Some([shown(&lying, lie.id), shown(&honest, truth.id)])
}

#[test]
#[ignore = "slow"]
fn an_altered_message_names_what_is_false() {
    let mut wrong = Vec::new();
    for protocol in PROTOCOLS {
        let (mut base, mut lies) = (steady(protocol, 1), 0);
        warm_up(&mut base);
        for round in 0..12 {
            let node = if round % 2 == 0 { leader(&base) } else { 2 + round / 2 % 2 };
            for name in ALTERING {
                let Some([lie, truth]) = first_lie(&base, fault(name, node, &base)) else {
                    continue;
                };
                lies += 1;
                println!("{protocol}, {name}: {lie:?} for {truth:?}");
                let is_short = lie.1.as_ref().is_some_and(|it| it.is_ascii() && it.len() <= 12);
                // A denial changes nothing if the message had nothing to deny.
                if !(is_short && lie != truth || name == "denial" && lie == truth) {
                    wrong.push(format!("{protocol}, {name}: {lie:?} for {truth:?}"));
                }
            }
            base.advance_to(
                base.clock() + Span::millis(if protocol == "paxos" { 2 } else { 31 }),
                u64::MAX,
            );
        }
        assert!(lies > 0, "{protocol}");
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_branch_forgets_what_the_old_branchs_messages_carried() {
    let mut session = steady("quorum-store", 1);
    warm_up(&mut session);
    let fork = session.clock();
    session.advance_to(fork + Span::millis(150), u64::MAX);
    session.seek(Seek::Time(fork));
    let fault = fault("false values", 2, &session);
    inject(&mut session, fault);
    session.advance_to(fork + Span::millis(150), u64::MAX);
    Ledger::default().read(&session, "a branch");
}
