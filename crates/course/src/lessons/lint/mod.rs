//! The exercise linter, which reports problems with their positions in the file.
//!
//! It parses the exercise, checks text lengths, and plays it to the end with each task
//! solution. Every event that feedback refers to must occur in the run.
//!
//! A problem's position is a path of field names and list indices (`Step`s), such as
//! `[Field("steps"), Item(2), Field("goal")]`.

pub mod autoplay;
mod cluster_claims;
mod hard_coded_values;
pub mod text_style;
pub mod visit_pages;

use autoplay::{Answers, Choices, PlaybackProblem, TroubleKind, play};
use faultlab_lab::parse::source_map::Step::{self, Field, Item};
use faultlab_lab::{Problem, Report};

use super::format::extract_text::{MainText, main_text};
use super::format::{Exercise, ExerciseStep, Tag};
use super::parse_lesson::read_with_problems;
use super::tutor::learner_experiment::missing_event_label;
use crate::lessons::LessonFile;

/// Maximum number of words that an exercise step may show before the learner acts (about half a
/// minute of reading).
pub(crate) const PAGE_WORDS_MAX: usize = 80;
/// Assumed reading speed. It is deliberately low, because not all learners read in their first
/// language.
pub(crate) const WORDS_PER_MINUTE: usize = 200;

/// Lints the source text of a lesson or an exercise. Returns no reports if it is valid.
pub fn lint(name: &str, text: &str) -> Vec<Report> {
    let (exercise, mut problems) = match read_with_problems(name, text) {
        Ok((LessonFile::Exercise(exercise), problems)) => (exercise, problems),
        Ok((LessonFile::Lesson(lesson), _)) => {
            return lesson.lint().into_iter().map(|problem| problem.report(name, text)).collect();
        }
        Err(report) => return vec![report],
    };
    // Play the exercise only if it passes static validation.
    if problems.is_empty() {
        check_word_counts(&exercise, &mut problems);
        check_playthroughs(&exercise, &mut problems);
    }
    // For an exercise that is not strict, `text_style` reports the same problems as warnings.
    if problems.is_empty() && exercise.is_strict() {
        problems = hard_coded_values::check(&exercise);
    }
    problems.into_iter().map(|problem| problem.report(name, text)).collect()
}

fn check_word_counts(exercise: &Exercise, problems: &mut Vec<Problem>) {
    let mut total_words = 0;
    for WordCount { path, words } in word_counts(exercise) {
        total_words += words;
        if words > PAGE_WORDS_MAX {
            let message = format!("{words} words are too many for one step");
            let expected = format!("at most {PAGE_WORDS_MAX} words");
            problems.push(Problem::at(&path, message, expected));
        }
    }

    let minutes = total_words.div_ceil(WORDS_PER_MINUTE);
    if minutes > exercise.minutes as usize {
        let message = format!("reading the text alone takes {minutes} minutes");
        let expected = format!("at least {minutes} minutes, or fewer words");
        problems.push(Problem::at(&[Field("minutes")], message, expected));
    }
}

/// The number of words that a step shows before the learner acts.
struct WordCount {
    /// The path of the step's main text in the exercise file.
    path: Vec<Step>,
    words: usize,
}

fn word_counts(exercise: &Exercise) -> Vec<WordCount> {
    let mut counts = Vec::new();
    for (index, step) in exercise.steps().iter().enumerate() {
        let MainText { field, text } = main_text(step);
        let mut words = count_words(text);
        if let ExerciseStep::Compare(compare) = step {
            words += compare.question.as_deref().map_or(0, count_words);
        }
        if let Some(question) = step.question() {
            words +=
                question.options.iter().map(|choice| count_words(choice.text())).sum::<usize>();
        }
        words += step.probes().iter().map(|probe| count_words(&probe.label)).sum::<usize>();
        counts.push(WordCount { path: path_in_step(index, &[Field(field)]), words });
    }
    counts
}

fn count_words(text: &str) -> usize {
    text.split_whitespace().count()
}

/// Lists the combinations of choices to test in an exercise. Each task solution is paired with the
/// correct answers and with each wrong answer. One more combination skips every question.
pub fn every_way(exercise: &Exercise) -> Vec<Choices> {
    let most_solutions = exercise.steps().iter().map(solution_count).max().unwrap_or(0).max(1);
    let most_wrong_answers = exercise.steps().iter().map(wrong_answer_count).max().unwrap_or(0);
    let mut strategies = vec![Answers::Right];
    strategies.extend((0..most_wrong_answers).map(Answers::Wrong));

    // Try each wrong answer with every task solution. Each solution produces a different run, and
    // the event that refutes the answer must occur in all of them.
    let mut combinations = Vec::new();
    for answers in strategies {
        combinations.extend((0..most_solutions).map(|solution| Choices { answers, solution }));
    }
    combinations.push(Choices { answers: Answers::Skipped, solution: 0 });
    combinations
}

fn solution_count(step: &ExerciseStep) -> usize {
    if let ExerciseStep::Do(task) = step { task.solutions.len() } else { 0 }
}

fn wrong_answer_count(step: &ExerciseStep) -> usize {
    match step {
        ExerciseStep::Label(_) => Tag::ALL.len() - 1,
        _ => step.question().map_or(0, |question| question.options.len() - 1),
    }
}

/// Plays the exercise with each solution, which also checks the feedback for wrong answers.
fn check_playthroughs(exercise: &Exercise, problems: &mut Vec<Problem>) {
    let mut playthroughs = every_way(exercise);
    playthroughs.retain(|choices| choices.answers == Answers::Right);
    for choices in playthroughs {
        for trouble in &play(exercise, choices).problems {
            let problem = to_problem(exercise, choices, trouble);
            // Several playthroughs may fail at the same place. Report only the first.
            if !problems.iter().any(|known| known.path == problem.path) {
                problems.push(problem);
            }
        }
    }
}

/// Turns a problem of a playthrough into an error at the responsible field of the exercise file.
fn to_problem(exercise: &Exercise, choices: Choices, problem: &PlaybackProblem) -> Problem {
    let step_index = problem.step;
    let field = |name| path_in_step(step_index, &[Field(name)]);
    let solution = choices.solution + 1;
    match (&problem.message, &exercise.steps()[step_index]) {
        (TroubleKind::DoneBefore, ExerciseStep::Do(task)) => {
            let message = format!("the goal is already met when the task begins: {}", task.goal);
            Problem::at(&field("goal"), message, "a goal that does not hold yet")
        }
        (TroubleKind::Unsolved(index), ExerciseStep::Do(task)) => {
            let message = format!("this solution does not complete the task: {}", task.goal);
            let path = path_in_step(step_index, &[Field("solutions"), Item(*index)]);
            Problem::at(&path, message, "moves that reach the goal")
        }
        (TroubleKind::Unsolved(_), ExerciseStep::Choose(_)) => {
            let message = "this solution does not meet the goal";
            Problem::at(&field("solution"), message, "changes that meet it")
        }
        (TroubleKind::NoEvent, ExerciseStep::Classify(_)) => {
            Problem::at(&field("step"), "this step never appears", "a step of this run")
        }
        (TroubleKind::Unseen, ExerciseStep::Watch(watch)) => {
            let message =
                format!("this does not happen within {} with solution {solution}", watch.limit);
            Problem::at(&field("until"), message, "an event that every run of the lesson has")
        }
        (TroubleKind::Unseen, ExerciseStep::Compare(compare)) => {
            let message =
                format!("this does not happen within {}: {}", compare.limit, compare.until);
            Problem::at(&field("until"), message, "an event in one of the runs")
        }
        (TroubleKind::NoEvent, ExerciseStep::Label(label)) => {
            let message = format!("no such event with solution {solution}: {}", label.event);
            Problem::at(&field("event"), message, "an event that every run has")
        }
        (
            TroubleKind::Missing(missing),
            ExerciseStep::Explain(_) | ExerciseStep::Quiz(_) | ExerciseStep::Compare(_),
        ) => {
            let path = path_of_missing_event(exercise, step_index, missing)
                .unwrap_or_else(|| field("text"));
            let message = format!("{missing} is not in the run with solution {solution}");
            Problem::at(&path, message, "an event that every run of the lesson has")
        }
        (kind, _) => {
            let message = format!("the lesson cannot continue: {kind:?}");
            Problem::at(&path_in_step(step_index, &[]), message, "a step that every run completes")
        }
    }
}

/// Locates the part of the exercise file that needs `missing`, an event or placeholder that the run
/// lacks. That part is an answer option, an experiment or the definition of a named event.
fn path_of_missing_event(
    exercise: &Exercise,
    step_index: usize,
    missing: &str,
) -> Option<Vec<Step>> {
    let ExerciseStep::Explain(explain) = &exercise.steps()[step_index] else {
        return path_in_question(exercise, step_index, missing);
    };

    // For a placeholder such as `crash.time`, point at the definition of the event `crash`.
    let event_name = missing.split_once('.').map_or(missing, |(name, _)| name);
    if let Some(index) = explain.events.iter().position(|event| event.name == event_name) {
        return Some(path_in_step(step_index, &[Field("events"), Item(index), Field("is")]));
    }

    let prediction = explain.compares.as_deref()?;
    let prediction_index = exercise.steps().iter().position(|step| step.name() == prediction)?;
    path_in_question(exercise, prediction_index, missing)
}

/// Locates the predicate of the experiment or answer option whose event is `missing`.
fn path_in_question(exercise: &Exercise, step_index: usize, missing: &str) -> Option<Vec<Step>> {
    let step = &exercise.steps()[step_index];
    let options = step.question()?.options;
    let is_missing = |description: &str| missing == missing_event_label(description);

    if let Some(index) = step.probes().iter().position(|probe| is_missing(&probe.label)) {
        return Some(path_in_step(step_index, &[Field("probes"), Item(index), Field("finds")]));
    }
    let index = options.iter().position(|choice| is_missing(choice.text()))?;
    let field = if options[index].is_right() { "shown_by" } else { "refuted_by" };
    Some(path_in_step(step_index, &[Field("options"), Item(index), Field(field)]))
}

/// Returns the path in the exercise file of a value inside a step.
fn path_in_step(step_index: usize, inner: &[Step]) -> Vec<Step> {
    [&[Field("steps"), Item(step_index)], inner].concat()
}
