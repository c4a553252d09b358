//! Holds the moment at which a fault stops being latent to a separate run that lacks the fault.

use faultlab_lab::{FaultStatus, Session};
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, EventId, EventKind, FaultId, Input, Instant, Span};
use faultlab_support::share;

use super::{Run, Tally, all_variants, in_every_protocol};

type Event<'a> = (Instant, Option<Address>, &'a EventKind);

/// Lists what has happened since a time, apart from timers and the faults' own records.
fn events(session: &Session, since: Instant) -> Vec<Event<'_>> {
    let mut events = Vec::new();
    for id in session.memory_begins().0..session.next_record().0 {
        let record = session.record(EventId(id)).expect("it is in memory");
        let is_own = matches!(
            record.what,
            EventKind::Injected(_)
                | EventKind::PrimitiveApplied { .. }
                | EventKind::Healed(_)
                | EventKind::Corrupted { .. }
                | EventKind::Fired { .. }
                | EventKind::Missing(_)
        );
        if record.at >= since && !is_own {
            events.push((record.at, record.who, &record.what));
        }
    }
    events
}

/// Returns whether a run differs from the same run without a fault, up to its latest record.
fn differs(with: &Session, fault: FaultId, since: Instant) -> bool {
    let mut plan = with.journal().to_vec();
    plan.retain(|timed| !matches!(timed.input, Input::Inject(id, _) if id == fault));
    let now = with.newest_records().next().expect("a record").at;
    let mut without = with.replanned(plan);
    without.advance_to(now, u64::MAX);
    let own = events(with, since);
    let others = events(&without, since);
    // The run may have stopped among the events of one instant.
    !others.starts_with(&own) || others.get(own.len()).is_some_and(|(at, ..)| *at < now)
}

/// Runs for up to a second, or until the newest fault is active. Returns whether it is, and whether
/// it has made a difference.
fn observe(mut session: Session) -> (bool, bool) {
    let (fault, _) = session.faults().pop().expect("a fault");
    let end = session.clock() + Span::secs(1);
    while session.activation_of(fault.id).is_none() && !session.advance_to(end, 1) {}
    (session.activation_of(fault.id).is_some(), differs(&session, fault.id, fault.at))
}

#[test]
#[ignore = "slow"]
fn a_fault_is_active_exactly_when_the_run_differs_without_it() {
    let mut tally = Tally::default();
    let mut wrong = Vec::new();
    let mut counts = [0, 0];
    let variants = all_variants();
    let cases: Vec<_> = (1..).zip(in_every_protocol(&variants)).collect();
    for (seed, (name, variant)) in share(cases) {
        let draw = |purpose: u64, below: u64| mix(mix(seed) ^ purpose) % below;
        let mut run = Run::open(name, seed, &mut tally);
        if draw(1, 3) == 0 {
            run.inject(variants[draw(2, variants.len() as u64) as usize], draw(3, 3) as u16);
            run.advance(draw(4, 300));
        }
        if !run.inject(variant, draw(5, 3) as u16) {
            continue;
        }
        let (is_active, has_changed) = observe(run.lab().session().clone());
        counts[usize::from(is_active)] += 1;
        if is_active != has_changed {
            wrong.push(format!("{}: active is {is_active}", run.name));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert!(counts.iter().all(|count| *count > 0), "{counts:?}");
}

#[test]
fn a_fault_that_the_trace_only_mentions_stays_latent() {
    let mut tally = Tally::default();
    // A general that never writes, a participant with one peer, and a bit that nothing reads.
    for (name, keys) in
        [("generals-steady", "2r"), ("two-phase-commit-steady", "6e"), ("steady", "6k")]
    {
        let mut run = Run::open(name, 1, &mut tally);
        run.advance(500);
        run.aim_at(3);
        run.press(keys);
        run.advance(1_500);
        assert_eq!(run.lab().run.faults[0].1, FaultStatus::Latent, "{name}");
        assert_eq!(observe(run.lab().session().clone()), (false, false), "{name}");
    }
}
