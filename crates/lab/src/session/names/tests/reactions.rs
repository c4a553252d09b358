//! What handlers say that they do with a message, compared with what the trace shows them doing.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{EventId, EventKind, ProtocolEvent, Reaction, Record, Span};

use super::{PROTOCOLS, fault, inject, leader, steady};
use crate::Session;
use crate::scenario::script::message_names;
use crate::text::{message_label, node_steps};

/// Returns what is wrong with the report about one arrival.
fn problem(session: &Session, arrival: &Record, effects: &[&Record]) -> Option<&'static str> {
    let has = |is_meant: fn(&EventKind) -> bool| effects.iter().any(|it| is_meant(&it.what));
    let is_progress: fn(&EventKind) -> bool = |it| {
        use ProtocolEvent as E;
        matches!(
            it,
            EventKind::Noted(
                E::Appended { .. }
                    | E::Decided { .. }
                    | E::Prepared { .. }
                    | E::ValueStored(_)
                    | E::Stored { .. }
            )
        )
    };
    let leads = |it: &EventKind| matches!(it, EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_leader_or_primary());
    match session.reaction(arrival.id) {
        Some(Reaction::Ignores(_) | Reaction::Stores { is_newer: false })
            if has(is_progress) || has(leads) =>
        {
            Some("is said to change nothing, but does")
        }
        Some(Reaction::Counts { have, needed, .. }) if have < needed && has(leads) => {
            Some("leads without its quorum")
        }
        Some(_) => None,
        None => {
            let is_explained = effects.iter().any(|it| it.decision().is_some())
                || has(|it| matches!(it, EventKind::Noted(ProtocolEvent::Contained { .. })))
                || has(
                    |it| matches!(it, EventKind::Sent { detail, .. } if detail.answers().is_some()),
                );
            (!is_explained).then_some("has no explanation")
        }
    }
}

fn check(session: &Session, found: &mut BTreeSet<String>) {
    let records = || (0..session.next_record().0).filter_map(|id| session.record(EventId(id)));
    let mut effects: BTreeMap<EventId, Vec<&Record>> = BTreeMap::new();
    for record in records().filter(|it| !matches!(it.what, EventKind::Fired { .. })) {
        record
            .because
            .first()
            .into_iter()
            .for_each(|it| effects.entry(it.id()).or_default().push(record));
    }
    let (protocol, mut seen) = (session.scenario().protocol.entry(), BTreeSet::new());
    let settled = records().filter(|it| session.clock().since(it.at) > Span::millis(60));
    for arrival in settled {
        let EventKind::Delivered { detail, .. } = &arrival.what else { continue };
        let name = message_label::name(detail);
        let is_own = protocol.messages.contains(&detail.kind) || detail.requested_op().is_some();
        let own = effects.get(&arrival.id).map_or(&[][..], Vec::as_slice);
        // A response that waited for the disk is lost in a crash.
        let is_cut_short = detail.requested_op().is_some()
            && own.iter().any(|it| matches!(it.what, EventKind::Saved { .. }));
        let problem = problem(session, arrival, own).filter(|_| is_own && !is_cut_short);
        found.extend(problem.map(|it| {
            format!("{}: {name} {it}: {:?}", protocol.name, session.reaction(arrival.id))
        }));
        if seen.insert(name) {
            assert!(session.naming().refers_to(name, detail), "a script cannot name {name}");
            assert!(message_names::is_known(session.scenario(), name), "{name} is refused");
            let caption = node_steps::narrate(session, arrival).remove(0);
            assert!(caption.ends_with('.') && !caption.contains("  "), "{caption}");
        }
    }
}

fn sweep(faults: &[&str], seeds: u64, span: Span) {
    let mut found = BTreeSet::new();
    for (protocol, seed) in PROTOCOLS.iter().flat_map(|it| (1..=seeds).map(move |seed| (it, seed)))
    {
        for name in faults {
            let mut session = steady(protocol, seed);
            session.advance_to(session.clock() + Span(span.0 / 3), u64::MAX);
            let node = if seed == 1 { leader(&session) } else { 2 };
            let fault = fault(name, node, &session);
            inject(&mut session, fault);
            session.advance_to(session.clock() + span, u64::MAX);
            session.apply(crate::RunCommand::Heal(faultlab_sim::FaultId(1)));
            session.advance_to(session.clock() + Span(span.0 / 2), u64::MAX);
            check(&session, &mut found);
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn each_protocol_says_what_it_does_with_every_message() {
    sweep(&[faultlab_protocols::faults::FAULTS[0].variants[0].name], 1, Span::millis(500));
}

#[test]
#[ignore = "slow"]
fn handlers_report_truthfully_under_every_fault() {
    let variants =
        faultlab_protocols::faults::FAULTS.iter().take(6).flat_map(|class| class.variants);
    sweep(&variants.map(|it| it.name).collect::<Vec<_>>(), 2, Span::millis(1_500));
}
