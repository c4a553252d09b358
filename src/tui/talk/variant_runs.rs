//! Simulates the alternative runs (variants) that a slide of a talk shows side by side with its
//! main run.

use faultlab_course::talks::{Talk, TalkPosition};
use faultlab_lab::Session;
use faultlab_sim::collections::SmallMap;

/// A cache of the states of a talk's side-by-side runs, keyed by the position in the talk and the
/// index of the run.
#[derive(Debug, Default)]
pub(crate) struct VariantRuns(SmallMap<(TalkPosition, usize), Session>);

impl VariantRuns {
    /// Returns the labelled runs that the talk shows side by side at the position `stop`. If
    /// `is_playing` is set, each run is positioned at the start of the talk slide, with that
    /// slide's commands applied, ready for playback.
    pub(crate) fn at(
        &mut self,
        talk: &Talk,
        stop: TalkPosition,
        is_playing: bool,
    ) -> Vec<(String, Session)> {
        // Keep only the neighbouring slides, because each cached run has a trace of its own.
        self.0.retain(|(cached, _), _| cached.slide.abs_diff(stop.slide) <= 1);

        let mut runs = Vec::new();
        for (index, variant) in talk.slides[stop.slide].figure.variants().iter().enumerate() {
            let Ok(varied_talk) = talk.with_variant(stop.slide, variant) else { continue };
            let mut session =
                self.reach(&varied_talk, index, TalkPosition::slide_start(stop.slide), None);
            // `session` is now at the start of the slide. Prepare it for playback, or advance it to
            // the end of the slide if the talk is paused there.
            if is_playing {
                let excerpt = varied_talk.slides[stop.slide].figure.excerpt();
                for command in excerpt.iter().flat_map(|excerpt| &excerpt.actions) {
                    _ = session.apply(command.clone());
                }
            } else if stop.is_slide_end() {
                session = self.reach(&varied_talk, index, stop, Some(session));
            }
            runs.push((variant.name.clone(), session));
        }
        runs
    }

    /// Like `Talk::simulate_to`, but caches the result.
    fn reach(
        &mut self,
        varied_talk: &Talk,
        variant_index: usize,
        stop: TalkPosition,
        earlier: Option<Session>,
    ) -> Session {
        let entry = self.0.entry((stop, variant_index));
        entry.or_insert_with(|| varied_talk.simulate_to(stop, earlier)).clone()
    }
}
