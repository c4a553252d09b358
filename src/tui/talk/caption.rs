//! Writes the text that the audience of a talk sees, as a `Card`.
//!
//! Every talk follows the same rules: the first slide gives the topic and defines its terms, a
//! question appears above a diagram without a headline, and the start of a new run is announced.

use faultlab_course::talks::TalkPosition;
use faultlab_lab::incidents;
use itertools::Itertools;

use super::presenter::{Presenter, TalkMode, is_playing_to_stop};
use crate::tui::lab::Lab;
use crate::tui::overview::talk_slides::caption::{AnswerOption, Card};
use crate::tui::overview::talk_slides::{Page, vote_chart};
use crate::tui::widgets::theme::StyleRole;

/// Definitions of fault, error and failure for the title slide. These terms appear below each
/// diagram of a talk.
const CHAIN_DEFINITIONS: [(StyleRole, &str, &str); 3] = [
    (StyleRole::Active, "FAULT", "the cause: a defect or event, such as a crash or a partition"),
    (
        StyleRole::Error,
        "ERROR",
        "the incorrect internal state that results, which may go unnoticed",
    ),
    (StyleRole::Failure, "FAILURE", "the effect on clients: a late response, a wrong one, or none"),
];

impl Presenter {
    /// Returns the caption for the talk's current position, or `None` while the speaker has taken
    /// the run off the script.
    pub(crate) fn card(&self, lab: &Lab) -> Option<Card> {
        if !self.is_on_script(lab) {
            return None;
        }
        if self.is_at_title() {
            return Some(self.title_card());
        }
        let is_finished = self.is_at_slide_end() && !is_playing_to_stop(lab);
        Some(self.step_card(is_finished))
    }

    /// Builds the title slide. A cast introduces its own terms, so they are defined only before an
    /// excerpt.
    fn title_card(&self) -> Card {
        let mut rows = Vec::new();
        if !self.shows_cast() {
            let terms = self
                .talk
                .terms
                .iter()
                .map(|(term, meaning)| (StyleRole::Title, term.as_str(), meaning.as_str()));
            for (style, term, meaning) in terms.chain(CHAIN_DEFINITIONS) {
                rows.push(vec![(style, term.to_owned()), (StyleRole::Text, meaning.to_owned())]);
            }
        }
        let page = Page::Title(self.talk.title.clone(), rows);
        Card { statement: self.talk.goal.clone(), page: Some(page), ..Card::default() }
    }

    /// Builds the caption of the current slide. `is_finished` is set once the run has played to the
    /// end of the slide. The first case that applies wins: the vote results, the question or
    /// interim caption, the final caption, or the final caption with a comparison table.
    fn step_card(&self, is_finished: bool) -> Card {
        let slide = self.slide();
        let answers = self.answer_options(is_finished);
        if self.mode == TalkMode::Votes
            && let Some(question) = &slide.poll
            && let Some(votes) = self.votes()
        {
            let page = Some(Page::Votes(votes.clone()));
            return Card {
                run: String::new(),
                statement: question.question.clone(),
                answers,
                page,
            };
        }

        if !is_finished {
            // Until the answer is revealed, show the slide that asks the question
            // (`Page::Question`). It omits the run's status headline, which would give the answer
            // away.
            let (text, page) = match &slide.poll {
                Some(question) => (question.question.clone(), Some(Page::Question)),
                None => (
                    slide.figure.excerpt().map_or_default(|excerpt| excerpt.meanwhile.clone()),
                    None,
                ),
            };
            return Card { run: self.run_title(), statement: text, answers, page };
        }

        if slide.figure.table_rows().is_empty() {
            return Card {
                run: self.run_title(),
                statement: slide.caption.clone(),
                answers,
                page: None,
            };
        }
        let page = Some(Page::Table(self.comparison_rows.clone(), self.table_footnote()));
        Card { run: String::new(), statement: slide.caption.clone(), answers, page }
    }

    /// Lists the answers to the current question. Which one is right appears once `is_revealed`.
    fn answer_options(&self, is_revealed: bool) -> Vec<AnswerOption> {
        let Some(question) = &self.slide().poll else { return Vec::new() };
        let votes = if is_revealed || self.mode == TalkMode::Votes { self.votes() } else { None };
        let mut options = Vec::new();
        for (index, answer) in question.answers.iter().enumerate() {
            let vote_bar = votes.map(|votes| vote_chart::inline_bar(votes, index));
            let explanation = if is_revealed { answer.why().to_owned() } else { String::new() };
            options.push(AnswerOption {
                text: answer.text().to_owned(),
                votes: vote_bar.unwrap_or_default(),
                right: is_revealed.then_some(answer.is_right()),
                reason: explanation,
            });
        }
        options
    }

    /// Returns the text below a comparison table: an incident's sources or, on the last slide, the
    /// homework.
    fn table_footnote(&self) -> String {
        if let Some(incident) = self.run().and_then(|run| incidents::of(run.scenario())) {
            let authors = incident.sources.iter().map(|source| &source.by).join(", ");
            return format!("Sources: {authors}. Undocumented details are inferred.");
        }
        let is_last_stop = self.talk.after(self.stop).is_none();
        match &self.talk.homework {
            Some(homework) if is_last_stop => {
                format!("Homework: {} Start with `{}`.", homework.task, self.homework_command())
            }
            _ => String::new(),
        }
    }

    /// Returns the command with which a student opens the talk's homework.
    pub(crate) fn homework_command(&self) -> String {
        // Leave out the directory, because a student keeps the file somewhere else.
        let file_name = self.name.rsplit(['/', '\\']).next().unwrap_or_default();
        format!("faultlab lab --talk {file_name}")
    }

    /// Returns the title of the current run, with a note if the talk has just switched to it.
    fn run_title(&self) -> String {
        let title = self.run().map_or("", |run| &run.title);
        match self.run_change_note() {
            None => title.to_owned(),
            Some(note) if title.is_empty() => note.to_owned(),
            Some(note) => format!("{note}. {title}"),
        }
    }

    /// Returns a note for the audience if the talk's previous position showed a different run.
    fn run_change_note(&self) -> Option<&'static str> {
        // The incident view already says whether it shows the real events or an altered rerun.
        if self.talk.incident_of(self.slide()).is_some() {
            return None;
        }

        let run_name = &self.run()?.name;
        let previous = self.talk.before(self.stop)?;
        let previous_run = self.talk.run_of(&self.talk.slides[previous.slide])?;
        if previous == TalkPosition::TITLE || previous_run.name == *run_name {
            return None;
        }
        let is_new = self.talk.excerpts_of(run_name, self.stop.slide).next().is_none();
        Some(if is_new { "A new run, from the start" } else { "Back to an earlier run" })
    }
}
