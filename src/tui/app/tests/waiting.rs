//! Checks that the clock is slow at rest, and that the user never waits for more than 15 seconds.

use faultlab_lab::assessment::{Assessment, State};
use faultlab_sim::{ProcessState, Span};
use faultlab_support::share;

use super::{Run, Tally, default_variants, in_every_protocol};

const FRAME_US: u64 = 50_000;

impl Run<'_> {
    /// Plays for some real seconds, and returns the simulated time that has passed.
    fn play(&mut self, seconds: u64) -> Span {
        let lab = self.lab();
        let from = lab.session().clock();
        // The reruns that mark causes take most of the time, and have no part in the speed.
        (lab.run.running, lab.limits.attribution_events) = (true, 0);
        (0..seconds * 1_000_000 / FRAME_US).for_each(|_| lab.pass_time(FRAME_US, &mut || false));
        lab.session().clock().since(from)
    }

    /// Returns whether the clock is slow, except while it skips to the next topic.
    fn rests(&mut self) -> bool {
        (0..4).filter(|_| self.play(1) < Span::millis(50)).count() >= 2
    }

    fn is_undecided(&mut self) -> bool {
        let state = Assessment::of(self.lab().session()).state;
        matches!(
            state,
            State::Injected | State::Unnoticed | State::Recovering(_) | State::Lagging(_)
        )
    }

    /// Returns whether the run is undecided now, but would be decided without the user's help.
    fn keeps_waiting(&mut self) -> bool {
        self.is_undecided() && {
            self.advance(5_000);
            !self.is_undecided()
        }
    }
}

#[test]
fn the_clock_rests_until_a_fault_and_a_timed_restart_comes_within_15_seconds() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    assert!(run.rests());
    run.press("2k");
    assert!(run.play(1) < Span::millis(120), "the fault itself can be watched");
    assert_eq!(run.lab().run.snapshot.nodes[0].process_state, ProcessState::Down);
    run.play(14);
    assert_eq!(run.lab().run.snapshot.nodes[0].process_state, ProcessState::Up);
    assert!(!run.is_undecided());
    assert!(run.rests(), "the clock rests again");
}

#[test]
fn a_scheduled_fault_comes_within_ten_seconds_and_is_not_skipped() {
    let mut tally = Tally::default();
    let mut run = Run::open("leader-crash", 1, &mut tally);
    run.play(10);
    let (now, (fault, _)) =
        (run.lab().run.snapshot.now, run.lab().run.faults.first().expect("it came").clone());
    assert!(now.since(fault.at) < Span::millis(500), "{now}");
}

#[test]
#[ignore = "slow"]
fn each_verdict_and_each_recovery_comes_within_15_seconds() {
    let (mut tally, mut waits, variants) = (Tally::default(), Vec::new(), default_variants());
    for (name, variant) in share(in_every_protocol(&variants)) {
        let mut run = Run::open(name, 1, &mut tally);
        if run.inject(variant, 0) {
            let (mut played, mut was_told) = (Span::ZERO, false);
            for _ in 0..15 {
                played = played + run.play(1);
                // Suspicions come and go, and without clients nothing else is ever a verdict.
                was_told |= run.lab().run.snapshot.clients == 0 && !run.is_undecided();
            }
            // A violation is final, so it needs no time to show.
            let is_final = run.screen((80, 24)).contains("Unsafe: ");
            waits.extend(
                (played < Span::secs(3) && !is_final || !was_told && run.keeps_waiting())
                    .then(|| run.name.clone()),
            );
            run.heal();
            run.play(15);
            waits.extend(run.keeps_waiting().then(|| run.name.clone()));
        }
    }
    assert_eq!(waits, Vec::<String>::new());
}
