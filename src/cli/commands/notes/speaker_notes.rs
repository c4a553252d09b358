//! The speaker notes for the current position of the running talk.
//!
//! A talk pauses on its title slide (`Phase::Title`), and at the start and the end of each slide
//! (`Phase::SlideStart` and `Phase::SlideEnd`). The slides are in `Talk::slides`.
//!
//! The notes have these sections, from top to bottom:
//!
//! - the elapsed time, compared with the plan;
//! - the author's notes on the slide;
//! - `ASK`: the slide's question for the audience (`Slide::poll`), with its answers;
//! - `THEN` before the slide plays, or `SHOWN` after: its headline and caption;
//! - `NEXT`: what the next key press shows.

use faultlab_course::talks::audience_votes::answer_letter;
use faultlab_course::talks::{Phase, Question, SavedTalk, Slide, Talk, TalkPosition, Votes};
use faultlab_sim::Span;

use crate::cli::commands::present::{self, minutes};
use crate::cli::{Result, talk_state};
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
        let Some(state) = talk_state::load().filter(|state| !state.is_over) else {
            return Ok(None);
        };
        let talk = match previous.filter(|previous| previous.state.talk == state.talk) {
            Some(previous) => previous.talk,
            None => present::load_talk(&state.talk)?.talk,
        };
        Ok(Some(Notes { talk, state }))
    }

    /// Returns where the talk is paused, or the start of its first slide if the saved position is
    /// not in this talk.
    fn position(&self) -> TalkPosition {
        self.state.stop(&self.talk).unwrap_or(TalkPosition::slide_start(0))
    }

    /// Returns whether the talk is paused before the current slide plays, when votes can be taken.
    pub(super) fn is_at_step_start(&self) -> bool {
        self.position().phase == Phase::SlideStart
    }

    fn is_at_title(&self) -> bool {
        self.position().phase == Phase::Title
    }

    fn current_slide(&self) -> &Slide {
        &self.talk.slides[self.step_index()]
    }

    fn step_index(&self) -> usize {
        self.position().slide
    }

    /// Returns the audience question at the talk's current position, if any.
    pub(super) fn question(&self) -> Option<&Question> {
        if self.is_at_title() {
            return None;
        }
        self.current_slide().poll.as_ref()
    }

    /// Returns the audience's votes on the current question, if any were entered.
    pub(super) fn votes(&self) -> Option<&Votes> {
        self.state.votes.get(&self.current_slide().name)
    }

    /// Lays out the notes in rows of `width` columns, with a blank row between sections.
    pub(super) fn rows(&self, width: usize) -> Vec<String> {
        let slide = self.current_slide();
        let mut sections = vec![self.progress().map(|line| plain_rows(&line, width)).concat()];
        if self.is_at_title() {
            let text = format!("The title screen is shown. {}", self.talk.goal);
            sections.push(plain_rows(&text, width));
        } else {
            sections.push(slide.notes.lines().flat_map(|line| plain_rows(line, width)).collect());
            if let Some(question) = self.question() {
                sections.push(self.question_rows(question, width));
            }
            let label = if self.is_at_step_start() { "THEN" } else { "SHOWN" };
            sections.push(labelled_rows(
                label,
                &join_with_colon(&slide.headline, &slide.caption),
                width,
            ));
        }
        sections.push(labelled_rows("NEXT", &self.describe_next(), width));

        sections.retain(|rows| !rows.is_empty());
        sections.join(&String::new())
    }

    /// Lays out a question and its answers, with their votes. A right answer is marked.
    fn question_rows(&self, question: &Question, width: usize) -> Vec<String> {
        let mut rows = labelled_rows("ASK", &question.question, width);
        for (index, answer) in question.answers.iter().enumerate() {
            let mark = if answer.misconception().is_none() { '►' } else { ' ' };
            let label = format!("{mark} {}", answer_letter(index));
            let vote_count = self.votes().and_then(|votes| votes.of(index));
            let votes = vote_count.map_or_default(|count| format!("  [{count}]"));
            let text = join_with_colon(answer.text(), answer.why()) + &votes;
            rows.extend(labelled_rows(&label, &text, width));
        }
        rows
    }

    /// Returns two status lines that compare the elapsed time with the schedule: one for the whole
    /// talk, one for its current slide.
    fn progress(&self) -> [String; 2] {
        let talk = &self.talk;
        let index = self.step_index();
        let elapsed = Span::secs(talk_state::unix_seconds().saturating_sub(self.state.began));
        let time = format!("{} of {}", minutes(elapsed), minutes(talk.duration()));
        let talk_line =
            format!("{}   {time}   step {} of {}", talk.title, index + 1, talk.slides.len());

        let slide = self.current_slide();
        let planned_start = Span(talk.slides[..index].iter().map(|slide| slide.duration.0).sum());
        let planned_end = planned_start + slide.duration;
        let plan = format!("planned {} to {}", minutes(planned_start), minutes(planned_end));
        let delay = Span(elapsed.0.saturating_sub(planned_end.0));
        let lateness =
            if delay > Span::ZERO { format!("   {} late", minutes(delay)) } else { String::new() };
        [talk_line, format!("{}: {plan}{lateness}", slide.name)]
    }

    /// Describes what advancing the talk shows next.
    fn describe_next(&self) -> String {
        let Some(next) = self.talk.after(self.position()) else {
            return "end of the talk".to_owned();
        };
        let slide = &self.talk.slides[next.slide];
        match (&slide.poll, next.phase) {
            // The next pause either asks a slide's question, or ends a slide that has asked one.
            (Some(question), Phase::SlideStart) => join_with_colon(&slide.name, &question.question),
            (Some(_), _) => "the run continues and shows the answer".to_owned(),
            // A slide without a question is described by its caption, and its verdict if it has
            // one.
            _ if slide.headline.is_empty() => join_with_colon(&slide.name, &slide.caption),
            _ => join_with_colon(&format!("{} ({})", slide.name, slide.headline), &slide.caption),
        }
    }
}

fn plain_rows(text: &str, width: usize) -> Vec<String> {
    wrapped(text.trim(), width)
}

/// Wraps a text beside the margin, and puts `label` in the margin of its first row.
fn labelled_rows(label: &str, text: &str, width: usize) -> Vec<String> {
    let mut rows = Vec::new();
    for (index, row) in wrapped(text, width.saturating_sub(MARGIN)).into_iter().enumerate() {
        let margin = if index == 0 { label } else { "" };
        rows.push(format!("{margin:<MARGIN$}{row}"));
    }
    rows
}

/// Joins two texts with a colon, unless one is empty.
fn join_with_colon(first: &str, second: &str) -> String {
    let colon = if first.is_empty() || second.is_empty() { "" } else { ": " };
    format!("{first}{colon}{second}")
}
