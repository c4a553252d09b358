//! The question sheet and the answer sheet of a talk, as Markdown.
//!
//! A talk is a series of steps (`Talk::slides`), some of which ask the audience a question. It may
//! show an *incident*, which is a model of a real outage.
//!
//! A sheet is a list of Markdown blocks. Every text that comes from a file goes through `escape`.

use faultlab_course::lessons::glossary;
use faultlab_course::talks::{Phase, Question, Slide, Talk};
use faultlab_lab::incidents::{Class, Incident};
use faultlab_support::english;
use itertools::Itertools;

use super::markdown::{escape, table};
use crate::tui::app::talk_rehearsal::RehearsedScreen;
use crate::tui::overview::talk_slides::Page;

/// Total number of blank answer lines, divided among the questions. They fill about half a page.
const ANSWER_LINES_TOTAL: usize = 14;
/// Height of an incident's timeline table, counted in answer lines. A question sheet with such a
/// table gets this many fewer blank answer lines.
const TIMELINE_TABLE_LINES: usize = 5;
/// Maximum number of blank answer lines per question.
const ANSWER_LINES_MAX: usize = 4;
/// Minimum number of blank lines per discussion question.
const DISCUSSION_LINES_MIN: usize = 2;
/// Length of a blank answer line in Markdown, in characters.
const LINE_WIDTH: usize = 76;
/// Maximum number of terms taken from the glossary for a talk that defines none.
const GLOSSARY_TERMS_MAX: usize = 8;

/// The contents of a handout.
pub(crate) struct Handout<'a> {
    pub(crate) talk: &'a Talk,
    /// How a command names the talk.
    pub(crate) name: &'a str,
    /// The screens at which the talk pauses, without the title slide.
    pub(crate) screens: &'a [RehearsedScreen],
    /// For each step, the facts that its question assumes, which are printed before the question. A
    /// text may be empty.
    pub(crate) contexts: Vec<String>,
    /// The diagram of the system, as Markdown.
    pub(crate) diagram: String,
    /// Whether the Markdown will be converted to HTML with the handout style sheet.
    pub(crate) is_html: bool,
    /// Whether the answer sheet links to SVG screenshots of the talk.
    pub(crate) links_screens: bool,
}

/// A step of the talk that asks the audience a question.
struct QuestionStep<'a> {
    /// The question's number on the sheet, from 1.
    number: usize,
    /// The step's index in the talk.
    index: usize,
    step: &'a Slide,
    question: &'a Question,
}

#[derive(Clone, Copy, PartialEq)]
enum Sheet {
    Questions,
    Answers,
}

/// Returns the file name of the talk's screenshot with the given 0-based index.
pub(crate) fn screen_file(index: usize) -> String {
    format!("screen-{}.svg", index + 1)
}

impl Handout<'_> {
    /// Returns the question sheet, which can be handed out before the talk.
    pub(crate) fn question_sheet(&self) -> String {
        let mut blocks = vec![format!("# {}", escape(&self.talk.title)), escape(&self.talk.goal)];
        blocks.extend(self.simulation_notice());
        blocks.push(self.diagram.clone());
        blocks.extend(self.terms());
        blocks.extend(self.exercises());
        blocks.extend(self.homework("##"));
        blocks.extend(self.sources());
        blocks.join("\n\n") + "\n"
    }

    /// Returns the answer sheet, which is handed out after the talk.
    pub(crate) fn answer_sheet(&self) -> String {
        let mut blocks = vec![format!("## Answers: {}", escape(&self.talk.title))];
        blocks.extend(self.simulation_notice());
        for asked in self.question_steps() {
            blocks.push(self.answered_question(&asked));
        }
        for incident in self.incidents() {
            blocks.extend(self.solved_cascade(incident));
        }
        blocks.extend(self.step_outcomes());
        blocks.extend(self.homework("###"));
        if !self.talk.solution.is_empty() {
            blocks.push(format!("**Solution.** {}", escape(&self.talk.solution)));
        }
        blocks.extend(self.terms());
        blocks.extend(self.modelling_notes());
        blocks.extend(self.sources());
        blocks.join("\n\n") + "\n"
    }

    /// Returns the part of the question sheet that students write on.
    fn exercises(&self) -> Vec<String> {
        let questions = self.question_steps();
        let discussion = &self.talk.discussion;
        let incidents = self.incidents();

        // Share the page's blank lines among the questions. An incident reserves some even if its
        // table is left out, because its sources take space.
        let reserved_lines = if incidents.is_empty() { 0 } else { TIMELINE_TABLE_LINES };
        let free_lines = ANSWER_LINES_TOTAL - reserved_lines;
        let question_count = questions.len() + discussion.len();
        let lines_each = (free_lines / question_count.max(1)).clamp(1, ANSWER_LINES_MAX);

        let mut blocks = Vec::new();
        // Set the cascade as an exercise only if there are no questions, because its steps would
        // give away their answers.
        if questions.is_empty() {
            blocks.extend(incidents.into_iter().map(|incident| self.blank_cascade(incident)));
        } else {
            blocks.push("## Questions".to_owned());
            blocks.extend(questions.iter().map(|asked| self.blank_question(asked, lines_each)));
        }

        if !discussion.is_empty() {
            blocks.push("## Discussion".to_owned());
        }
        for (number, question) in (questions.len() + 1..).zip(discussion) {
            let prompt = format!("**{number}. {}**", escape(question));
            let notes = self.ruled_lines("Notes:", lines_each.max(DISCUSSION_LINES_MIN));
            blocks.push(self.keep_on_one_page(&[prompt, notes]));
        }

        if question_count == 0 {
            blocks.push(self.ruled_lines("Notes:", free_lines));
        }
        blocks
    }

    /// Formats a question with a box to tick for each answer, and `lines` lines for the reason.
    fn blank_question(&self, asked: &QuestionStep, lines: usize) -> String {
        let mut prompt = self.prompt(asked);
        if let Some(run) = self.talk.run_of(asked.step)
            && !run.title.is_empty()
        {
            prompt = format!("{prompt} ({})", escape(&run.title));
        }
        let choices = ('A'..)
            .zip(&asked.question.answers)
            .map(|(letter, answer)| format!("[ ] {letter}. {}", escape(answer.text())));
        self.keep_on_one_page(&[prompt, bullets(choices), self.ruled_lines("Why?", lines)])
    }

    /// Formats a question with the reason for each answer, the correct one first.
    fn answered_question(&self, asked: &QuestionStep) -> String {
        let mut correct = Vec::new();
        let mut wrong = Vec::new();
        for (letter, answer) in ('A'..).zip(&asked.question.answers) {
            let text = escape(answer.text());
            let why = markdown_sentence(answer.why());
            match answer.misconception() {
                None => correct.push(format!("**Correct: {letter}** ({text}). {why}")),
                Some(_) => wrong.push(format!("Not {letter} ({text}). {why}")),
            }
        }
        let answers = bullets(correct.into_iter().chain(wrong));
        self.keep_on_one_page(&[self.prompt(asked), answers, self.step_outcome(asked.index)])
    }

    /// Formats a question's number, the facts that it assumes, and the question itself.
    fn prompt(&self, asked: &QuestionStep) -> String {
        let number = asked.number;
        let question = escape(&asked.question.question);
        match self.contexts.get(asked.index) {
            Some(context) if !context.is_empty() => {
                format!("**{number}.** {} **{question}**", escape(context))
            }
            _ => format!("**{number}. {question}**"),
        }
    }

    /// Asks students to classify the steps of an incident's *cascade*, its timeline of events.
    fn blank_cascade(&self, incident: &'static Incident) -> String {
        let heading = "## The cascade".to_owned();
        let task = format!(
            "Give each step its role (latent fault, fault, error or failure) and its class ({}).",
            Class::ALL.map(Class::title).join(", ")
        );
        self.keep_on_one_page(&[heading, task, timeline_table(incident, Sheet::Questions)])
    }

    /// Classifies and explains the steps of an incident. If the talk was generated from the
    /// incident, each discussion question also gets the result of a *what-if*: a rerun with one
    /// change.
    fn solved_cascade(&self, incident: &'static Incident) -> Vec<String> {
        let mut blocks =
            vec!["### The cascade".to_owned(), timeline_table(incident, Sheet::Answers)];

        let reasons = incident
            .cascade
            .iter()
            .filter(|step| !step.only_in_what_ifs && !step.why.is_empty())
            .map(|step| format!("**{}.** {}", escape(&step.says), escape(&step.why)));
        blocks.extend(section("### Why", reasons));

        if self.is_generated() {
            let discussed = incident.what_ifs.iter().take(self.talk.discussion.len());
            let results = discussed.filter_map(|what_if| {
                let result = &what_if.result.as_ref()?.says;
                Some(escape(&format!("{} Simulated result: {result}", what_if.description())))
            });
            blocks.extend(section("### What-ifs", results));
        }
        blocks
    }

    fn homework(&self, heading_marker: &str) -> Vec<String> {
        let Some(homework) = &self.talk.homework else { return Vec::new() };
        let task = format!(
            "{} Start with `faultlab lab --talk {}` and inject at most {}. Switching a mechanism \
             counts as a fault. Then press `s` and submit the replay token.",
            escape(&homework.task),
            self.name,
            english::count(homework.faults, "fault")
        );
        vec![format!("{heading_marker} Homework"), task]
    }

    /// Returns whether the talk was generated from an incident file, and not written by an author.
    /// If so, its questions and captions are omitted, because they repeat the incident's timeline.
    fn is_generated(&self) -> bool {
        self.talk.source_incident().is_some()
    }

    fn question_steps(&self) -> Vec<QuestionStep<'_>> {
        if self.is_generated() {
            return Vec::new();
        }
        let mut questions = Vec::new();
        for (index, step) in self.talk.slides.iter().enumerate() {
            if let Some(question) = &step.poll {
                questions.push(QuestionStep { number: questions.len() + 1, index, step, question });
            }
        }
        questions
    }

    /// Lists the incidents that the talk shows, each once.
    fn incidents(&self) -> Vec<&'static Incident> {
        let mut incidents = Vec::new();
        for slide in &self.talk.slides {
            if let Some(incident) = self.talk.incident_of(slide)
                && !incidents.contains(&incident)
            {
                incidents.push(incident);
            }
        }
        incidents
    }

    /// Describes the outcome of one step of the talk: its headline and caption, or its comparison
    /// table and caption.
    fn step_outcome(&self, step_index: usize) -> String {
        let step = &self.talk.slides[step_index];
        let final_screen = self.screens.iter().position(|screen| {
            let is_end_of_step = screen.stop.phase == Phase::SlideEnd;
            let screen_step = screen.stop.slide;
            screen_step == step_index && is_end_of_step
        });
        let Some(screen_index) = final_screen else { return String::new() };
        let screen = &self.screens[screen_index];

        let mut caption = escape(&step.caption);
        if self.links_screens {
            caption = format!("{caption} [Screen]({})", screen_file(screen_index));
        }

        // A step that compares runs shows a table. Copy its text without the styles.
        if let Some(card) = &screen.card
            && let Some(Page::Table(styled_rows, _)) = &card.page
        {
            let rows: Vec<Vec<String>> = styled_rows
                .iter()
                .map(|row| row.iter().map(|(_, text)| text.clone()).collect())
                .collect();
            return format!("{}\n\n{caption}", table(&rows));
        }
        // The headline describes a single run, so print it only if there are no others.
        if step.figure.variants().is_empty() && !screen.verdict.is_empty() {
            format!("*{}*: {caption}", escape(&screen.verdict))
        } else {
            caption
        }
    }

    /// Lists the outcome of every step. A talk with questions has only its comparisons listed,
    /// because a caption says little without its picture.
    fn step_outcomes(&self) -> Vec<String> {
        if self.is_generated() {
            return Vec::new();
        }
        let has_questions = !self.question_steps().is_empty();
        let mut blocks = Vec::new();
        for (index, step) in self.talk.slides.iter().enumerate() {
            let is_plain_comparison = step.poll.is_none() && !step.figure.table_rows().is_empty();
            if !has_questions || is_plain_comparison {
                blocks.push(self.step_outcome(index));
            }
        }

        if !blocks.is_empty() {
            let heading = if has_questions { "### Comparisons" } else { "### The steps" };
            blocks.insert(0, heading.to_owned());
        }
        blocks
    }

    /// Returns the "Terms" section: the talk's own definitions, or else the glossary entries for
    /// terms that it uses.
    fn terms(&self) -> Vec<String> {
        let mut terms = self.talk.terms.clone();
        if terms.is_empty() {
            let questions =
                self.question_steps().into_iter().map(|asked| asked.question.question.as_str());
            let text = questions.chain([self.talk.goal.as_str()]).join(". ");
            let used = glossary::terms_used_in(&text).into_iter().take(GLOSSARY_TERMS_MAX);
            terms.extend(used.map(|term| (term.name.clone(), term.definition.clone())));
        }
        let definitions = terms
            .iter()
            .map(|(term, definition)| format!("**{}**: {}", escape(term), escape(definition)));
        section("### Terms", definitions)
    }

    fn sources(&self) -> Vec<String> {
        let of_incidents = self.incidents().into_iter().flat_map(|incident| {
            incident.sources.iter().map(move |source| incident.cite(&source.by))
        });
        let sources = self.talk.sources.iter().cloned().chain(of_incidents);
        section("### Sources", sources.map(|source| escape(&source)))
    }

    /// Returns the section on how the incidents were modelled. Only the answer sheet has it,
    /// because the notes say what happens and would give answers away.
    fn modelling_notes(&self) -> Vec<String> {
        let notes = self.incidents().into_iter().flat_map(Incident::modelling_notes);
        section("### How the model was made", notes.map(|note| escape(&note)))
    }

    fn simulation_notice(&self) -> Option<String> {
        let notice = "*This sheet describes a simulation. Its diagram, its results and the times \
                      marked as simulated come from a model, and not from the sources.*";
        (!self.incidents().is_empty()).then(|| notice.to_owned())
    }

    /// Returns ruled lines to write on. The first has a label.
    fn ruled_lines(&self, label: &str, count: usize) -> String {
        (0..count).map(|index| self.ruled_line(if index == 0 { label } else { "" })).join("\n\n")
    }

    fn ruled_line(&self, label: &str) -> String {
        if self.is_html {
            format!("<div class=\"line\">{label}</div>")
        } else if label.is_empty() {
            // Start with `&nbsp;`, because Markdown renders a line of only underscores as a
            // horizontal rule.
            format!("&nbsp;{}", "_".repeat(LINE_WIDTH))
        } else {
            format!("{label} {}", "_".repeat(LINE_WIDTH - label.len()))
        }
    }

    /// Joins Markdown blocks that should stay on one printed page.
    fn keep_on_one_page(&self, blocks: &[String]) -> String {
        let blocks = blocks.join("\n\n");
        if self.is_html { format!("<section>\n\n{blocks}\n\n</section>") } else { blocks }
    }
}

/// Formats an incident's timeline as a table. On the question sheet, the class and the role are
/// blank, and the source is left out to give them more space.
fn timeline_table(incident: &'static Incident, sheet: Sheet) -> String {
    let run = incident.actual_run();
    let mut headings = ["UTC", "Step", "Class", "Role"].map(str::to_owned).to_vec();
    if sheet == Sheet::Answers {
        headings.push("Source of the event".to_owned());
    }

    let mut rows = vec![headings];
    let steps = run.timeline().into_iter().map(|occurrence| occurrence.step);
    // Higher indices are the steps of the recovery, which are not classified.
    for index in steps.filter(|index| *index < incident.cascade.len()) {
        let step = incident.step(index);
        // A step that precedes the run is recorded at sample 0, and has no simulated time.
        let precedes_run = run.occurred_at(index) == Some(0);
        let is_documented_time = run.is_on_time(index);
        let suffix = if precedes_run || is_documented_time { "" } else { " (simulated)" };
        let time = run.plain_time(index) + suffix;
        let description = step.says.clone();
        rows.push(match sheet {
            Sheet::Questions => vec![time, description, String::new(), String::new()],
            Sheet::Answers => {
                let class = step.class_title().to_owned();
                let role = step.role_title().to_owned();
                vec![time, description, class, role, run.source_label(index)]
            }
        });
    }
    table(&rows)
}

/// Returns a heading and a list, or nothing if the list is empty.
fn section(heading: &str, items: impl Iterator<Item = String>) -> Vec<String> {
    let list = bullets(items);
    if list.is_empty() { Vec::new() } else { vec![heading.to_owned(), list] }
}

fn bullets(items: impl Iterator<Item = String>) -> String {
    items.map(|item| format!("- {}", item.trim_end())).join("\n")
}

fn markdown_sentence(clause: &str) -> String {
    escape(&english::sentence(clause.trim()))
}
