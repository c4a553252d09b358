//! Simulates the alternative runs (variants) that a step of a talk shows side by side with its main
//! run.

use crate::lab::Session;
use crate::sim::collections::SmallMap;
use crate::talks::{Phase, Talk, TalkPosition};

/// A cache of the states of a talk's side-by-side runs, keyed by the position in the talk and the
/// index of the run.
#[derive(Debug, Default)]
pub(crate) struct VariantRuns(SmallMap<(TalkPosition, usize), Session>);

impl VariantRuns {
    /// Returns the labelled runs that the talk shows side by side at the position `stop`. If
    /// `plays` is set, each run is positioned at the start of the talk step, with that step's
    /// commands applied, ready for playback.
    pub(crate) fn at(
        &mut self,
        talk: &Talk,
        stop: TalkPosition,
        plays: bool,
    ) -> Vec<(String, Session)> {
        // Each of these runs has a trace of its own.
        self.0.retain(|(known, _), _| known.beat.abs_diff(stop.beat) <= 1);
        let variants = talk.beats[stop.beat].beside.iter().enumerate();
        let runs = variants.filter_map(|(k, variant)| {
            let varied = talk.with_variant(stop.beat, variant).ok()?;
            let mut reach = |stop: TalkPosition, from: Option<Session>| {
                self.0.entry((stop, k)).or_insert_with(|| varied.reach(stop, from)).clone()
            };
            let mut session = reach(TalkPosition::begins(stop.beat), None);
            if plays {
                let commands = varied.beats[stop.beat].does.iter();
                commands.for_each(|command| _ = session.apply(command.clone()));
            } else if stop.phase == Phase::Stands {
                session = reach(stop, Some(session));
            }
            Some((variant.name.clone(), session))
        });
        runs.collect()
    }
}
