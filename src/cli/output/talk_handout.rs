//! The question sheet and the answer sheet of a talk, as Markdown.
//!
//! Every text that comes from a file goes through `escape`.

use super::markdown::{escape, table};
use crate::english;
use crate::incidents::{Class, Incident};
use crate::lessons::glossary;
use crate::sim::collections::Sort;
use crate::talks::{Phase, Question, Talk, TalkStep};
use crate::tui::app::talk_rehearsal::RehearsedScreen;
use crate::tui::overview::talk_slides::Page;

/// Total number of blank answer lines, divided among the questions. They fill about half a page.
const ANSWER_LINES_TOTAL: usize = 14;
/// Height of an incident's timeline table, counted in answer lines. A question sheet with such a
/// table gets this many fewer blank answer lines.
const TIMELINE_TABLE_LINES: usize = 5;
/// Maximum number of blank answer lines per question.
const LINES_MAX: usize = 4;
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
    /// What the question of each step takes for granted. It may be empty.
    pub(crate) contexts: Vec<String>,
    /// How to solve the homework. It may be empty.
    pub(crate) solution: String,
    /// The diagram of the system, as Markdown.
    pub(crate) diagram: String,
    /// Whether the Markdown will be converted to HTML with the handout style sheet.
    pub(crate) is_html: bool,
    /// Whether the answer sheet links to SVG screenshots of the talk.
    pub(crate) links_screens: bool,
}

/// Returns the file name of the talk's screenshot with the given 0-based index.
pub(crate) fn screen_file(index: usize) -> String {
    format!("screen-{}.svg", index + 1)
}

impl Handout<'_> {
    /// Returns the question sheet, which can be handed out before the talk.
    pub(crate) fn question_sheet(&self) -> String {
        let talk = self.talk;
        let mut blocks =
            vec![format!("# {}", escape(&talk.title)), escape(&talk.goal), self.diagram.clone()];
        blocks.splice(2..2, self.simulation_notice());
        blocks.extend(self.terms());
        let asked = self.question_steps();
        // The steps of a cascade would give away the answers to questions about it.
        let incidents = if asked.is_empty() { self.incidents() } else { Vec::new() };
        // An incident's sources take room too.
        let room = ANSWER_LINES_TOTAL - self.incidents().len().min(1) * TIMELINE_TABLE_LINES;
        let lines = (room / (asked.len() + talk.discussion.len()).max(1)).clamp(1, LINES_MAX);
        blocks.extend((!asked.is_empty()).then(|| "## Questions".to_owned()));
        for (number, (index, step, question)) in (1..).zip(&asked) {
            let answers = ('A'..).zip(&question.answers);
            let answers =
                answers.map(|(letter, answer)| format!("[ ] {letter}. {}", escape(answer.text())));
            let run = talk.run(&step.run).filter(|run| !run.title.is_empty());
            let run = run.map(|run| format!(" ({})", escape(&run.title))).unwrap_or_default();
            let stem = self.stem(number, *index, question) + &run;
            blocks.push(self.keep_on_one_page(&[
                stem,
                bullets(answers),
                self.ruled_lines("Why?", lines),
            ]));
        }
        for incident in incidents {
            let task = format!(
                "Give each step its role (latent fault, fault, error or failure) and its class ({}).",
                Class::ALL.map(Class::title).join(", ")
            );
            let heading = "## The cascade".to_owned();
            blocks.push(self.keep_on_one_page(&[heading, task, timeline_table(incident, false)]));
        }
        blocks.extend((!talk.discussion.is_empty()).then(|| "## Discussion".to_owned()));
        for (number, question) in (asked.len() + 1..).zip(&talk.discussion) {
            let stem = format!("**{number}. {}**", escape(question));
            blocks.push(self.keep_on_one_page(&[stem, self.ruled_lines("Notes:", lines.max(2))]));
        }
        if asked.is_empty() && talk.discussion.is_empty() {
            blocks.push(self.ruled_lines("Notes:", room));
        }
        blocks.extend(self.homework("##"));
        blocks.extend(self.sources());
        blocks.join("\n\n") + "\n"
    }

    /// Returns the answer sheet, which is handed out after the talk.
    pub(crate) fn answer_sheet(&self) -> String {
        let mut blocks = vec![format!("## Answers: {}", escape(&self.talk.title))];
        blocks.extend(self.simulation_notice());
        for (number, (step_index, _, question)) in (1..).zip(self.question_steps()) {
            let mut answers: Vec<_> = ('A'..).zip(&question.answers).collect();
            answers.order_by_key(|(_, answer)| answer.misconception().is_some());
            let answers = answers.into_iter().map(|(letter, answer)| {
                let (text, why) = (escape(answer.text()), markdown_sentence(answer.why()));
                match answer.misconception() {
                    None => format!("**Correct: {letter}** ({text}). {why}"),
                    Some(_) => format!("Not {letter} ({text}). {why}"),
                }
            });
            let stem = self.stem(number, step_index, question);
            blocks.push(self.keep_on_one_page(&[
                stem,
                bullets(answers),
                self.step_outcome(step_index),
            ]));
        }
        for incident in self.incidents() {
            blocks.extend(["### The cascade".to_owned(), timeline_table(incident, true)]);
            let explained =
                incident.cascade.iter().filter(|it| !it.only_in_what_ifs && !it.why.is_empty());
            let why = explained.map(|it| format!("**{}.** {}", escape(&it.says), escape(&it.why)));
            blocks.extend(section("### Why", why));
            let results =
                incident.what_ifs.iter().take(self.talk.discussion.len()).filter_map(|it| {
                    Some(escape(&format!(
                        "{} Simulated result: {}",
                        it.description(),
                        it.result.as_ref()?.says
                    )))
                });
            blocks.extend(section("### What-ifs", results.filter(|_| self.is_generated())));
        }
        blocks.extend(self.steps());
        blocks.extend(self.homework("###"));
        blocks.extend(
            (!self.solution.is_empty())
                .then(|| format!("**Solution.** {}", escape(&self.solution))),
        );
        blocks.extend(self.terms());
        blocks.extend(self.modelling_notes());
        blocks.extend(self.sources());
        blocks.join("\n\n") + "\n"
    }

    /// Returns a question with its number, after what it takes for granted.
    fn stem(&self, number: usize, step: usize, question: &Question) -> String {
        let question = escape(&question.question);
        match self.contexts.get(step).filter(|it| !it.is_empty()) {
            Some(context) => format!("**{number}.** {} **{question}**", escape(context)),
            None => format!("**{number}. {question}**"),
        }
    }

    fn homework(&self, level: &str) -> Vec<String> {
        let Some(homework) = &self.talk.homework else { return Vec::new() };
        let task = format!(
            "{} Start with `faultlab lab --talk {}` and inject at most {}. Switching a mechanism \
             counts as a fault. Then press `s` and submit the replay token.",
            escape(&homework.task),
            self.name,
            english::count(homework.faults, "fault")
        );
        vec![format!("{level} Homework"), task]
    }

    /// Returns whether the talk was generated from an incident file. If so, its questions and
    /// captions are omitted, because they repeat the incident's timeline table.
    fn is_generated(&self) -> bool {
        self.talk.source_incident().is_some()
    }

    /// Lists the steps of the talk that ask the audience a question, each with its index.
    fn question_steps(&self) -> Vec<(usize, &TalkStep, &Question)> {
        let steps = self.talk.beats.iter().enumerate().filter(|_| !self.is_generated());
        steps
            .filter_map(|(step_index, step)| Some((step_index, step, step.asks.as_ref()?)))
            .collect()
    }

    /// Lists the incidents that the talk shows, each once.
    fn incidents(&self) -> Vec<&'static Incident> {
        let mut incidents = Vec::new();
        for incident in self
            .talk
            .runs
            .iter()
            .filter_map(|run| self.talk.source_incident().or_else(|| run.scenario.incident()))
        {
            if !incidents.contains(&incident) {
                incidents.push(incident);
            }
        }
        incidents
    }

    /// Describes the outcome of one step of the talk: its headline and caption, or its comparison
    /// table and caption.
    fn step_outcome(&self, step_index: usize) -> String {
        let step = &self.talk.beats[step_index];
        let ends = |shown: &RehearsedScreen| {
            shown.stop.beat == step_index && shown.stop.phase == Phase::Stands
        };
        let Some(index) = self.screens.iter().position(ends) else { return String::new() };
        let shown = &self.screens[index];
        let link = self.links_screens.then(|| format!(" [Screen]({})", screen_file(index)));
        let caption = escape(&step.says) + &link.unwrap_or_default();
        if let Some(Page::Table(rows, _)) = shown.card.as_ref().and_then(|card| card.page.as_ref())
        {
            let texts = rows.iter().map(|row| row.iter().map(|(_, text)| text.clone()).collect());
            return format!("{}\n\n{caption}", table(&texts.collect::<Vec<_>>()));
        }
        // `step.beside` lists other runs that are shown side by side for comparison. The verdict
        // describes a single run, so print it only if there are no others.
        if step.beside.is_empty() && !shown.verdict.is_empty() {
            format!("*{}*: {caption}", escape(&shown.verdict))
        } else {
            caption
        }
    }

    /// Lists the outcome of every step. A talk with questions has only its comparisons listed,
    /// because a caption says little without its picture.
    fn steps(&self) -> Vec<String> {
        let has_questions = !self.question_steps().is_empty();
        let is_listed =
            |it: &TalkStep| !has_questions || it.asks.is_none() && !it.compares.is_empty();
        let listed =
            self.talk.beats.iter().enumerate().filter(|it| !self.is_generated() && is_listed(it.1));
        let heading = if has_questions { "### Comparisons" } else { "### The steps" };
        let mut blocks: Vec<_> = listed.map(|it| self.step_outcome(it.0)).collect();
        blocks.splice(0..0, (!blocks.is_empty()).then(|| heading.to_owned()));
        blocks
    }

    /// Returns the "Terms" section: the talk's own definitions, or else the glossary entries for
    /// terms that it uses.
    fn terms(&self) -> Vec<String> {
        let mut terms = self.talk.words.clone();
        if terms.is_empty() {
            let questions =
                self.question_steps().into_iter().map(|(.., asked)| asked.question.as_str());
            let text = questions.chain([self.talk.goal.as_str()]).collect::<Vec<_>>().join(". ");
            let used = glossary::terms_used_in(&text).into_iter().take(GLOSSARY_TERMS_MAX);
            terms.extend(used.map(|term| (term.name.clone(), term.definition.clone())));
        }
        let define =
            |(term, means): &(String, String)| format!("**{}**: {}", escape(term), escape(means));
        section("### Terms", terms.iter().map(define))
    }

    fn sources(&self) -> Vec<String> {
        let of_incidents = self.incidents().into_iter().flat_map(|incident| {
            incident.sources.iter().map(move |source| incident.cite(&source.by))
        });
        let sources = self.talk.sources.iter().cloned().chain(of_incidents);
        section("### Sources", sources.map(|source| escape(&source)))
    }

    /// These notes name what happens, so they would give answers away on the question sheet.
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
    fn ruled_lines(&self, label: &str, lines: usize) -> String {
        let line = |k: usize| match (self.is_html, if k == 0 { label } else { "" }) {
            (true, label) => format!("<div class=\"line\">{label}</div>"),
            // Start with `&nbsp;`, because Markdown renders a line of only underscores as a
            // horizontal rule.
            (false, "") => format!("&nbsp;{}", "_".repeat(LINE_WIDTH)),
            (false, label) => format!("{label} {}", "_".repeat(LINE_WIDTH - label.len())),
        };
        (0..lines).map(line).collect::<Vec<_>>().join("\n\n")
    }

    /// Joins Markdown blocks that should stay on one printed page.
    fn keep_on_one_page(&self, blocks: &[String]) -> String {
        let blocks = blocks.join("\n\n");
        if self.is_html { format!("<section>\n\n{blocks}\n\n</section>") } else { blocks }
    }
}

/// Formats an incident's timeline as a table. The failure class and role columns are left blank for
/// students unless `is_solved` is set.
fn timeline_table(incident: &'static Incident, is_solved: bool) -> String {
    let day = incident.actual_run();
    let headers = ["UTC", "Step", "Class", "Role", "Source of the event"];
    let steps = day.timeline().into_iter().map(|event| event.step);
    let rows = steps.filter(|index| *index < incident.cascade.len()).map(|index| {
        let step = incident.step(index);
        let is_exact = day.occurred_at(index) == Some(0) || day.is_on_time(index);
        let time = day.plain_time(index) + if is_exact { "" } else { " (simulated)" };
        let labels = [step.class_title(), step.role_title()];
        let [class, role] = if is_solved { labels } else { [""; 2] }.map(str::to_owned);
        vec![time, step.says.clone(), class, role, day.source_label(index)]
    });
    let mut rows: Vec<Vec<String>> =
        std::iter::once(headers.map(str::to_owned).to_vec()).chain(rows).collect();
    if !is_solved {
        // Drop the `Source` column to leave more room for the columns that students fill in.
        rows.iter_mut().for_each(|row| _ = row.pop());
    }
    table(&rows)
}

/// Returns a heading and a list, or nothing if the list is empty.
fn section(heading: &str, items: impl Iterator<Item = String>) -> Vec<String> {
    let list = bullets(items);
    if list.is_empty() { Vec::new() } else { vec![heading.to_owned(), list] }
}

fn bullets(items: impl Iterator<Item = String>) -> String {
    items.map(|item| format!("- {}", item.trim_end())).collect::<Vec<_>>().join("\n")
}

fn markdown_sentence(clause: &str) -> String {
    escape(&english::sentence(clause.trim()))
}
