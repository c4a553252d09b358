//! Warns the user if a script hides what the change in a comparison does.
//!
//! A script delivers messages and fires timers line by line, in both runs. So it may fire a timer
//! whose length the user has just changed, or have a line that finds nothing to act on in the
//! changed run. The `Director` calls such a line *idle*, or a *miss* once it can no longer act.

use faultlab_lab::Change;
use faultlab_lab::scenario::overrides;
use faultlab_lab::scenario::script::validate;
use faultlab_sim::kernel::director::{Clock, Director};
use faultlab_sim::script::Sentence;
use faultlab_sim::time::parse_range;
use faultlab_support::english;

use super::Lab;

impl Lab {
    /// Says how a script keeps the comparison from showing what the change does.
    pub(crate) fn script_warning(&self) -> Option<String> {
        self.failed_line().or_else(|| self.forced_timeout())
    }

    /// Names a timeout that a script fires after a fault, if the protocol's timers were changed.
    fn forced_timeout(&self) -> Option<String> {
        let Change::Setting(text) = self.compared()?.change.as_ref()? else { return None };
        let other_scenario = self.comparison.as_deref()?.session().scenario();
        let mut settings = overrides::settings(text).flat_map(overrides::parts);
        let sets_duration = settings.any(|(_, value)| parse_range(value.trim_matches('"')).is_ok());
        // A timer has changed only if a duration was set, and it is a setting of the protocol.
        if !sets_duration || other_scenario.protocol == self.run.session.scenario().protocol {
            return None;
        }

        let (first_fault, _) = self.run.faults.first()?;
        let injected = self.run.session.fault_history(first_fault.id).injected;
        let begun_lines = &self.run.session.director()?.begun;
        let (cue, _) = begun_lines.iter().find(|(cue, first_record)| {
            *first_record > injected && fires_node_timer(&cue.sentence)
        })?;
        Some(format!(
            "The script forces \"{}\" in both runs, however long the timer is. To test the timer, \
             start before that and inject the fault yourself.",
            cue.sentence
        ))
    }

    /// Names the first line of a script that acts in this run, but not in the changed one.
    fn failed_line(&self) -> Option<String> {
        self.compared()?.change.as_ref()?;
        let other_run = self.comparison.as_deref()?.session();
        let director = other_run.director()?;

        // While messages are in flight, a line that waits for one may yet act. Until then, count
        // only the lines that have missed for certain.
        let is_settled = director.is_quiet() || director.clock == Clock::Running;
        let misses: Vec<_> =
            if is_settled { director.idle_lines().collect() } else { director.misses.clone() };

        let idle_in_this_run = self.run.session.director().map_or_default(idle_sentences);
        let acts_in_this_run = |line: usize| {
            sentence_of_line(director, line)
                .is_some_and(|sentence| !idle_in_this_run.contains(&sentence))
        };
        let (line, miss) = misses
            .into_iter()
            .filter(|(line, _)| acts_in_this_run(*line))
            .min_by_key(|(line, _)| *line)?;

        let title =
            english::capitalised(&other_run.scenario().script_lines().nth(line)?.title(line));
        Some(format!("{title} fails in the other run: {}.", validate::describe(&miss).message))
    }
}

fn fires_node_timer(sentence: &Sentence) -> bool {
    matches!(sentence, Sentence::Fire { owner, .. } if owner.is_node())
}

fn sentence_of_line(director: &Director, line: usize) -> Option<&Sentence> {
    director.begun.iter().find(|(cue, _)| cue.index == line).map(|(cue, _)| &cue.sentence)
}

fn idle_sentences(director: &Director) -> Vec<&Sentence> {
    director.idle_lines().filter_map(|(line, _)| sentence_of_line(director, line)).collect()
}
