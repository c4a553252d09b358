//! Compares the moment at which a fault stops being latent with a run that lacks the fault.

use super::{Run, Tally, all_variants, in_every_protocol, share};

use crate::lab::Session;
use crate::sim::{Address, EventId, EventKind, Instant, Span};

/// Lists what has happened from the record `first` on, apart from the fault's own records.
fn events(session: &Session, first: EventId) -> Vec<(Instant, Option<Address>, &EventKind)> {
    let records = (first.0..session.next_record().0).filter_map(|id| session.record(EventId(id)));
    let others = records.filter(|it| {
        !matches!(
            it.what,
            EventKind::Injected(_)
                | EventKind::Pulled { .. }
                | EventKind::Healed(_)
                | EventKind::Switched { .. }
        )
    });
    others.map(|it| (it.at, it.who, &it.what)).collect()
}

#[test]
#[ignore = "slow"]
fn a_latent_fault_has_changed_nothing() {
    let (mut tally, mut wrong, mut latent) = (Tally::default(), Vec::new(), 0);
    for (name, variant) in share(in_every_protocol(&all_variants())) {
        let mut run = Run::open(name, 1, &mut tally);
        let mut without = run.lab().session().clone();
        let first = without.next_record();
        if !run.inject(variant, 0) {
            continue;
        }
        let mut with = run.lab().session().clone();
        // The keys for extra load also limit the nodes' capacity, which is no part of the fault.
        let is_same_system = with.scene().switches.iter().all(|it| it.0 != "bulkhead");

        for wait in [20, 40, 140, 800] {
            let until = with.clock() + Span::millis(wait);
            with.advance_to(until, u64::MAX);
            if !is_same_system
                || with.faults().iter().any(|it| with.activation_of(it.0.id).is_some())
            {
                break;
            }
            without.advance_to(until, u64::MAX);
            latent += 1;
            // An activation shows with the next record.
            if !events(&without, first).starts_with(&events(&with, first)) {
                wrong.push(format!("{} at {until}", run.name));
                break;
            }
        }
    }
    assert!(latent > 0 && wrong.is_empty(), "{latent}: {wrong:#?}");
}
