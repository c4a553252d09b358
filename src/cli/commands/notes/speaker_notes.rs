//! The speaker notes for the current position of the running talk.

use crate::cli::Result;
use crate::cli::commands::present;
use crate::cli::commands::present::minutes;
use crate::sim::Span;
use crate::talks::audience_votes::answer_letter;
use crate::talks::{Phase, Question, SavedTalk, Talk, TalkPosition, TalkStep, Votes};
use crate::tui::widgets::paragraphs::wrapped;

/// Width of the margin that holds labels such as `NEXT`.
const MARGIN: usize = 6;

/// A running talk and its saved state.
pub(super) struct Notes {
    talk: Talk,
    state: SavedTalk,
}

impl Notes {
    /// Reads the state of the running talk, if there is one. If `previous` holds the notes for the
    /// same talk, reuses its parsed talk instead of loading it again.
    pub(super) fn read(previous: Option<Notes>) -> Result<Option<Notes>> {
        let Some(state) = present::kept().filter(|state| !state.is_over) else { return Ok(None) };
        let talk = match previous.filter(|previous| previous.state.talk == state.talk) {
            Some(previous) => previous.talk,
            None => present::talk(&state.talk)?.1,
        };
        Ok(Some(Notes { talk, state }))
    }

    pub(super) fn position(&self) -> TalkPosition {
        self.state.stop(&self.talk).unwrap_or(TalkPosition::begins(0))
    }

    fn current_step(&self) -> &TalkStep {
        &self.talk.beats[self.position().beat]
    }

    /// Returns the audience question at the talk's current position, if any.
    pub(super) fn question(&self) -> Option<&Question> {
        self.current_step().asks.as_ref().filter(|_| self.position().phase != Phase::Opens)
    }

    /// Returns the audience's votes on the current question, if any were entered.
    pub(super) fn votes(&self) -> Option<&Votes> {
        self.state.votes.get(&self.current_step().name)
    }

    /// Lays out the notes in rows of `width` columns.
    pub(super) fn rows(&self, width: usize) -> Vec<String> {
        let plain = |text: &str| wrapped(text.trim(), width);
        let labelled = |mut label: &str, text: &str| -> Vec<String> {
            let rows = wrapped(text, width.saturating_sub(MARGIN)).into_iter();
            rows.map(|row| format!("{:<MARGIN$}{row}", std::mem::take(&mut label))).collect()
        };
        let step = self.current_step();
        let mut parts = vec![self.progress().map(|text| plain(&text)).concat()];
        if self.position().phase == Phase::Opens {
            parts.push(plain(&format!("The title screen is shown. {}", self.talk.goal)));
        } else {
            parts.push(step.notes.lines().flat_map(plain).collect());
            if let Some(question) = self.question() {
                let mut rows = labelled("ASK", &question.question);
                for (k, answer) in question.answers.iter().enumerate() {
                    let mark = if answer.misconception().is_none() { '►' } else { ' ' };
                    let votes = self.votes().and_then(|votes| votes.of(k));
                    let votes = votes.map_or_else(String::new, |votes| format!("  [{votes}]"));
                    let text = join_with_colon(answer.text(), answer.why()) + &votes;
                    rows.extend(labelled(&format!("{mark} {}", answer_letter(k)), &text));
                }
                parts.push(rows);
            }
            let label = if self.position().phase == Phase::Begins { "THEN" } else { "SHOWN" };
            parts.push(labelled(label, &join_with_colon(&step.shows, &step.says)));
        }
        parts.push(labelled("NEXT", &self.describe_next()));
        parts.retain(|rows| !rows.is_empty());
        parts.join(&String::new())
    }

    /// Returns two status lines that compare the elapsed time with the schedule: one for the whole
    /// talk, one for its current step.
    fn progress(&self) -> [String; 2] {
        let (talk, step, index) = (&self.talk, self.current_step(), self.position().beat);
        let elapsed = Span::secs(present::now().saturating_sub(self.state.began));
        let begins = Span(talk.beats[..index].iter().map(|step| step.takes.0).sum());
        let ends = begins + step.takes;
        let late = Span(elapsed.0.saturating_sub(ends.0));
        let late = if late.0 > 0 { format!("   {} late", minutes(late)) } else { String::new() };
        let time = format!("{} of {}", minutes(elapsed), minutes(talk.takes()));
        [
            format!("{}   {time}   step {} of {}", talk.title, index + 1, talk.beats.len()),
            format!("{}: planned {} to {}{late}", step.name, minutes(begins), minutes(ends)),
        ]
    }

    /// Describes what advancing the talk shows next.
    fn describe_next(&self) -> String {
        let Some(next) = self.talk.after(self.position()) else {
            return "end of the talk".to_owned();
        };
        let step = &self.talk.beats[next.beat];
        match (&step.asks, next.phase) {
            (Some(question), Phase::Begins) => join_with_colon(&step.name, &question.question),
            (Some(_), _) => "the run continues and shows the answer".to_owned(),
            _ if step.shows.is_empty() => join_with_colon(&step.name, &step.says),
            _ => join_with_colon(&format!("{} ({})", step.name, step.shows), &step.says),
        }
    }
}

/// Joins two texts with a colon, unless one is empty.
fn join_with_colon(first: &str, second: &str) -> String {
    let colon = if first.is_empty() || second.is_empty() { "" } else { ": " };
    format!("{first}{colon}{second}")
}
