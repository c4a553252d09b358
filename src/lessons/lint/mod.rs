//! The lesson linter, which reports problems with their positions in the file.
//!
//! It parses the lesson, checks text lengths, and plays the lesson to the end with each task
//! solution. Every event that feedback refers to must occur in the run.

pub mod autoplay;
pub(crate) mod hard_coded_values;
pub mod text_style;
pub(crate) mod visit_pages;

use autoplay::{Answers, Choices, PlaybackProblem, TroubleKind, play};

use super::format::{Lesson, LessonStep};
use super::parse_lesson::read_with_problems;
use super::tutor::learner_experiment::missing_event_label;
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::{Problem, Report};

/// Maximum number of words that a lesson step may show before the learner acts (about half a minute
/// of reading).
pub const BEAT_WORDS_MAX: usize = 80;
/// Assumed reading speed. It is deliberately low, because not all learners read in their first
/// language.
pub const WORDS_PER_MINUTE: usize = 200;

/// Lints the source text of a lesson. Returns no reports if the lesson is valid.
pub fn lint(name: &str, text: &str) -> Vec<Report> {
    let (lesson, mut problems) = match read_with_problems(name, text) {
        Ok(read) => read,
        Err(report) => return vec![report],
    };
    if let Some(course_lesson) = lesson.course_lesson() {
        return course_lesson
            .lint()
            .into_iter()
            .map(|problem| problem.report(name, text))
            .collect();
    }
    // Play the lesson only if it passes static validation.
    if problems.is_empty() {
        check_word_counts(&lesson, &mut problems);
        check_playthroughs(&lesson, &mut problems);
    }
    if problems.is_empty() && lesson.is_strict() {
        problems = hard_coded_values::check(&lesson);
    }
    problems.into_iter().map(|problem| problem.report(name, text)).collect()
}

fn check_word_counts(lesson: &Lesson, problems: &mut Vec<Problem>) {
    let mut all = 0;
    for (k, field, words) in word_counts(lesson) {
        all += words;
        if words > BEAT_WORDS_MAX {
            let message = format!("{words} words are too many for one step");
            let expected = format!("at most {BEAT_WORDS_MAX} words");
            problems.push(Problem::at(&[Field("beats"), Item(k), Field(field)], message, expected));
        }
    }
    let minutes = all.div_ceil(WORDS_PER_MINUTE);
    if minutes > lesson.minutes as usize {
        let message = format!("reading the text alone takes {minutes} minutes");
        let expected = format!("at least {minutes} minutes, or fewer words");
        problems.push(Problem::at(&[Field("minutes")], message, expected));
    }
}

/// Counts the words that each step shows before the learner acts. Yields the step index, the name
/// of its main text field, and the word count.
pub(super) fn word_counts(lesson: &Lesson) -> impl Iterator<Item = (usize, &'static str, usize)> {
    lesson.beats.iter().enumerate().map(|(k, step)| {
        let (field, main_text) = match step {
            LessonStep::Say(say) => ("text", &say.text),
            LessonStep::Predict(question) | LessonStep::Quiz(question) => {
                ("question", &question.question)
            }
            LessonStep::Do(task) => ("task", &task.task),
            LessonStep::Watch(watch) => ("text", &watch.text),
            LessonStep::Label(label) => ("reason", &label.reason),
            LessonStep::Explain(explain) => ("text", &explain.text),
            LessonStep::Compare(compare) => ("text", &compare.text),
            LessonStep::End(end) => ("can", &end.can),
            LessonStep::Classify(asked) => ("text", &asked.text),
            LessonStep::Choose(task) => ("task", &task.task),
        };
        let options = step.asked().map_or(&[][..], |asked| asked.options).iter();
        let options = options.map(|choice| count_words(choice.text())).sum::<usize>();
        let options =
            options + step.probes().iter().map(|probe| count_words(&probe.tries)).sum::<usize>();
        let question = match step {
            LessonStep::Compare(compare) => compare.question.as_deref().map_or(0, count_words),
            _ => 0,
        };
        (k, field, count_words(main_text) + question + options)
    })
}

fn count_words(text: &str) -> usize {
    text.split_whitespace().count()
}

/// Lists the combinations of choices with which to test a lesson. Each task solution is paired with
/// the correct answers and with each wrong answer. One more combination skips every question.
pub fn every_way(lesson: &Lesson) -> Vec<Choices> {
    let solutions = lesson.beats.iter().map(|step| match step {
        LessonStep::Do(task) => task.solutions.len(),
        _ => 0,
    });
    let wrong = lesson.beats.iter().map(|step| match (step.asked(), step) {
        (Some(asked), _) => asked.options.len() - 1,
        (None, LessonStep::Label(_)) => 2,
        _ => 0,
    });
    let (solutions, wrong) = (solutions.max().unwrap_or(0).max(1), wrong.max().unwrap_or(0));
    let right = (0..solutions).map(|solution| Choices { answers: Answers::Right, solution });
    // Try each wrong answer with every task solution. Each solution produces a different run, and
    // the event that refutes the answer must occur in all of them.
    let wrong = (0..wrong).flat_map(|k| {
        (0..solutions).map(move |solution| Choices { answers: Answers::Wrong(k), solution })
    });
    let skipped = Choices { answers: Answers::Skipped, solution: 0 };
    right.chain(wrong).chain([skipped]).collect()
}

/// Plays the lesson with each solution, which also checks the feedback for wrong answers.
fn check_playthroughs(lesson: &Lesson, problems: &mut Vec<Problem>) {
    let right = every_way(lesson).into_iter().filter(|way| way.answers == Answers::Right);
    for choices in right {
        for trouble in &play(lesson, choices).troubles {
            let problem = to_problem(lesson, choices, trouble);
            if !problems.iter().any(|known| known.path == problem.path) {
                problems.push(problem);
            }
        }
    }
}

fn to_problem(lesson: &Lesson, choices: Choices, problem: &PlaybackProblem) -> Problem {
    let step = [Field("beats"), Item(problem.beat)];
    let at = |inside: &[Step]| [&step[..], inside].concat();
    let solution = choices.solution + 1;
    match (&problem.what, &lesson.beats[problem.beat]) {
        (TroubleKind::DoneBefore, LessonStep::Do(task)) => {
            let message = format!("the goal is already met when the task begins: {}", task.goal);
            Problem::at(&at(&[Field("goal")]), message, "a goal that does not hold yet")
        }
        (TroubleKind::Unsolved(solution), LessonStep::Do(task)) => {
            let message = format!("this solution does not complete the task: {}", task.goal);
            let path = at(&[Field("solutions"), Item(*solution)]);
            Problem::at(&path, message, "moves that reach the goal")
        }
        (TroubleKind::Unsolved(_), LessonStep::Choose(_)) => {
            let message = "this solution does not meet the goal";
            Problem::at(&at(&[Field("solution")]), message, "changes that meet it")
        }
        (TroubleKind::NoEvent, LessonStep::Classify(_)) => {
            Problem::at(&at(&[Field("step")]), "this step never appears", "a step of this run")
        }
        (TroubleKind::Unseen, LessonStep::Watch(watch)) => {
            let message =
                format!("this does not happen within {} with solution {solution}", watch.limit);
            Problem::at(
                &at(&[Field("until")]),
                message,
                "an event that every run of the lesson has",
            )
        }
        (TroubleKind::Unseen, LessonStep::Compare(compare)) => {
            let message =
                format!("this does not happen within {}: {}", compare.limit, compare.until);
            Problem::at(&at(&[Field("until")]), message, "an event in one of the runs")
        }
        (TroubleKind::NoEvent, LessonStep::Label(label)) => {
            let message = format!("no such event with solution {solution}: {}", label.event);
            Problem::at(&at(&[Field("event")]), message, "an event that every run has")
        }
        (
            TroubleKind::Missing(what),
            LessonStep::Explain(_) | LessonStep::Quiz(_) | LessonStep::Compare(_),
        ) => {
            let path = path_of_missing_event(lesson, problem.beat, what)
                .unwrap_or_else(|| at(&[Field("text")]));
            let message = format!("{what} is not in the run with solution {solution}");
            Problem::at(&path, message, "an event that every run of the lesson has")
        }
        (what, _) => {
            let message = format!("the lesson cannot continue: {what:?}");
            Problem::at(&step, message, "a step that every run completes")
        }
    }
}

/// Locates the part of the lesson file that needs `what`, an event or placeholder that is missing
/// from the run. That part is an answer option, an experiment or the definition of a named event.
fn path_of_missing_event(lesson: &Lesson, step: usize, what: &str) -> Option<Vec<Step>> {
    let of = |k: usize| [Field("beats"), Item(k)];
    let place = match &lesson.beats[step] {
        LessonStep::Explain(explain) => {
            // `what` names the missing item. If it is a placeholder such as `crash.time`, return
            // the location at which the lesson file defines the event `crash`.
            let name = what.split_once('.').map_or(what, |(name, _)| name);
            let event = explain.events.iter().position(|event| event.name == name);
            if let Some(event) = event {
                let path = [Field("events"), Item(event), Field("is")];
                return Some([&of(step)[..], &path[..]].concat());
            }
            let name = explain.compares.as_deref()?;
            lesson.beats.iter().position(|step| step.name() == name)?
        }
        LessonStep::Quiz(_) | LessonStep::Compare(_) => step,
        _ => return None,
    };
    let question = lesson.beats[place].asked()?;
    let named = |text: &str| what == missing_event_label(text);
    if let Some(probe) = lesson.beats[place].probes().iter().position(|p| named(&p.tries)) {
        return Some([&of(place)[..], &[Field("probes"), Item(probe), Field("finds")]].concat());
    }
    let option = question.options.iter().position(|choice| named(choice.text()))?;
    let right = question.options[option].is_right();
    let field = Field(if right { "shown_by" } else { "refuted_by" });
    Some([&of(place)[..], &[Field("options"), Item(option), field]].concat())
}
