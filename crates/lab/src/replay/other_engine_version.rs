//! Opens replays recorded by another version of the simulator, even if the same seed produces a
//! different run in this version.

use std::fmt;

use faultlab_sim::Instant;

use super::{REPLAY_STEPS_MAX, Replay, ReplayError};
use crate::{Seek, Session};

/// The result of reopening a replay.
#[derive(Debug)]
pub struct Reopened {
    /// The run, at its saved position.
    pub session: Session,
    /// The divergence from the recorded run, if any.
    pub divergence: Option<ReplayDivergence>,
}

impl Reopened {
    /// Lists what the user must be told about this run: that it has lost a switch, and that it
    /// differs from the recording.
    pub fn notes(&self) -> Vec<String> {
        let retired = self.session.scenario().retired_switches_note();
        retired.into_iter().chain(self.divergence.map(|parted| parted.to_string())).collect()
    }
}

/// Reports that a replayed run differs from the recorded one. The exact time of the divergence is
/// unknown, because a replay stores only one digest, taken at its saved position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplayDivergence {
    /// The replayed run diverged from the recorded one at or before this simulated time.
    pub by: Instant,
}

impl fmt::Display for ReplayDivergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let by = self.by;
        write!(
            f,
            "a corrected bug has changed this run, unless its replay was edited: it diverges from \
             the recording by {by} at the latest"
        )
    }
}

impl Replay {
    /// Replays the run for its saved number of simulation steps. If the result differs from the
    /// recorded run, starts again and replays up to the saved simulated time instead. The user's
    /// commands are applied at their original times.
    ///
    /// # Errors
    /// Fails if the scenario is unknown or has changed.
    pub fn reopen(&self) -> Result<Reopened, ReplayError> {
        match self.open() {
            Ok(session) => Ok(Reopened { session, divergence: None }),
            Err(ReplayError::NotDeterministic { .. } | ReplayError::Ended { .. }) => {
                let divergence = ReplayDivergence { by: self.clock };
                Ok(Reopened { session: self.replay_by_time()?, divergence: Some(divergence) })
            }
            Err(error) => Err(error),
        }
    }

    /// Replays the run up to its saved simulated time instead of its saved step count, because step
    /// counts depend on the engine version.
    fn replay_by_time(&self) -> Result<Session, ReplayError> {
        let mut session = self.apply_commands(Instant(u64::MAX))?;
        session.advance_to(self.clock, REPLAY_STEPS_MAX);

        let viewed_step = self.position_steps;
        let furthest_step = self.frontier_steps;
        let was_rewound = viewed_step < furthest_step;
        if was_rewound {
            // Simulate up to the furthest point that the user reached, which is saved only as a
            // step count, and then rewind to the saved time.
            while session.frontier().steps < furthest_step {
                if !session.step() {
                    break;
                }
            }
            session.seek(Seek::Time(self.clock));
        }
        Ok(session)
    }
}

#[cfg(test)]
mod tests {
    use faultlab_protocols::faults::{FaultSpec, Target};

    use super::*;
    use crate::scenario::builtin;
    use crate::{RunCommand, read_scenario};

    #[test]
    fn a_diverging_replay_opens_by_simulated_time() {
        let text = builtin::find("steady").expect("it is there");
        let mut session = Session::new(read_scenario("steady", text).expect("it is good"), 7);
        session.advance_to(Instant(1_000_000), REPLAY_STEPS_MAX);
        let fault = FaultSpec::CrashStop { node: Target::Leader };
        session.apply(RunCommand::Inject { fault, heal_after: None });
        session.advance_to(Instant(2_000_000), REPLAY_STEPS_MAX);
        session.apply(RunCommand::Set { switch: "pre_vote".to_owned(), on: true });
        session.advance_to(Instant(3_000_000), REPLAY_STEPS_MAX);
        for in_past in [false, true] {
            if in_past {
                session.seek(Seek::Time(Instant(1_500_000)));
            }
            let saved = Replay::of(&session);
            let same = saved.reopen().expect("it opens");
            assert_eq!((same.divergence, same.session.digest()), (None, session.digest()));
            // Scale the recorded step counts, to imitate a replay from a simulator version that
            // takes fewer or more steps for the same run.
            for share in [50, 130] {
                let (position_steps, frontier_steps) =
                    (saved.position_steps * share / 100, saved.frontier_steps * share / 100);
                let Reopened { session: opened, divergence } =
                    Replay { frontier_steps, position_steps, ..saved.clone() }
                        .reopen()
                        .expect("it opens");
                assert_eq!(divergence, Some(ReplayDivergence { by: session.clock() }));
                assert_eq!((opened.clock(), opened.in_past()), (session.clock(), in_past));
                assert_eq!(
                    (opened.commands(), opened.digest()),
                    (session.commands(), session.digest())
                );
            }
        }
    }
}
