//! Semantic validation of a talk. Each error includes the path to the offending field.
//!
//! A `Problem` has a path, a message and a description of what was expected. `require` returns one
//! unless its condition holds, and `Problem::under` prefixes its path with the parent field's path.

use std::collections::BTreeSet;

use faultlab_lab::parse::source_map::Step::{self, Field, Item};
use faultlab_lab::parse::translate_ron_errors::{did_you_mean, one_of};
use faultlab_lab::scenario::builtin;
use faultlab_lab::scenario::validate::{Checked, require};
use faultlab_lab::{Homework, Problem, Scenario, read_scenario};
use faultlab_sim::Span;

use super::{Answer, Question, Talk, validate_excerpts};

/// Maximum number of slides in a talk: more than fit in an hour.
pub(crate) const SLIDES_MAX: usize = 60;
/// Maximum number of answers to a question, so that audience members can vote by holding up
/// fingers.
pub(crate) const ANSWERS_MAX: usize = 4;
/// Maximum speaking time for a slide.
pub(crate) const SPEAKING_TIME_MAX: Span = Span::secs(3_600);

/// Fails with the first problem in a talk.
pub(super) fn check_talk(talk: &Talk) -> Checked {
    check_texts(talk)?;
    check_runs(talk)?;
    check_slides(talk)?;
    if let Some(homework) = &talk.homework {
        check_homework(homework).map_err(|problem| problem.under(&[Field("homework")]))?;
    }
    Ok(())
}

fn check_texts(talk: &Talk) -> Checked {
    require_text(&talk.title, &[Field("title")])?;
    require_text(&talk.goal, &[Field("goal")])?;
    for (index, (term, definition)) in talk.terms.iter().enumerate() {
        require_printable(term, &[Field("terms"), Item(index), Item(0)])?;
        require_printable(definition, &[Field("terms"), Item(index), Item(1)])?;
    }
    for (field, texts) in [("discussion", &talk.discussion), ("sources", &talk.sources)] {
        for (index, text) in texts.iter().enumerate() {
            require_text(text, &[Field(field), Item(index)])?;
        }
    }
    Ok(())
}

fn check_runs(talk: &Talk) -> Checked {
    let mut names = BTreeSet::new();
    for (index, run) in talk.runs.iter().enumerate() {
        let name_path = [Field("runs"), Item(index), Field("name")];
        require_text(&run.name, &name_path)?;
        let is_unique = names.insert(&run.name);
        let message = format!("two runs are called `{}`", run.name);
        require(is_unique, &name_path, message, "a unique name")?;
        require_printable(&run.title, &[Field("runs"), Item(index), Field("title")])?;
    }
    Ok(())
}

fn check_slides(talk: &Talk) -> Checked {
    let count = talk.slides.len();
    let message = format!("the number of steps, {count}, is out of range");
    let expected = format!("1 to {SLIDES_MAX} steps");
    require((1..=SLIDES_MAX).contains(&count), &[Field("slides")], message, expected)?;

    let mut names = BTreeSet::new();
    for (index, slide) in talk.slides.iter().enumerate() {
        let is_unique = names.insert(&slide.name);
        let message = format!("two steps are called `{}`", slide.name);
        require(
            is_unique,
            &[Field("slides"), Item(index), Field("name")],
            message,
            "a unique name",
        )?;
        check_slide(talk, index)
            .map_err(|problem| problem.under(&[Field("slides"), Item(index)]))?;
    }
    Ok(())
}

fn check_slide(talk: &Talk, index: usize) -> Checked {
    let slide = &talk.slides[index];
    require_text(&slide.name, &[Field("name")])?;
    require_text(&slide.caption, &[Field("caption")])?;
    require_printable(&slide.headline, &[Field("headline")])?;
    require_printable(&slide.notes, &[Field("notes")])?;
    validate_excerpts::check(talk, index)?;

    let is_in_range = slide.duration > Span::ZERO && slide.duration <= SPEAKING_TIME_MAX;
    let message = format!("`{}` is out of range", slide.duration);
    require(
        is_in_range,
        &[Field("duration")],
        message,
        "a duration such as `90s`, at most one hour",
    )?;

    if let Some(question) = &slide.poll {
        check_question(question).map_err(|problem| problem.under(&[Field("poll")]))?;
    }
    Ok(())
}

fn check_question(question: &Question) -> Checked {
    require_text(&question.question, &[Field("question")])?;

    let count = question.answers.len();
    let message = format!("the number of answers, {count}, is out of range");
    let expected = format!("2 to {ANSWERS_MAX} answers");
    require((2..=ANSWERS_MAX).contains(&count), &[Field("answers")], message, expected)?;

    let right_count = question.answers.iter().filter(|answer| answer.is_right()).count();
    let message = format!("{right_count} answers are marked `Right`");
    require(right_count == 1, &[Field("answers")], message, "exactly one `Right(…)`")?;

    for (index, answer) in question.answers.iter().enumerate() {
        require_text(answer.text(), &[Field("answers"), Item(index), Item(0)])?;
        let why_path = [Field("answers"), Item(index), Item(1)];
        match answer {
            Answer::Right(_, explanation) => require_printable(explanation, &why_path)?,
            Answer::Wrong(_, misconception) => require_text(misconception, &why_path)?,
        }
    }
    Ok(())
}

fn check_homework(homework: &Homework) -> Checked {
    require_text(&homework.task, &[Field("task")])?;

    let classes = faultlab_protocols::faults::FAULTS.map(|class| class.name);
    if let Some(name) = homework.forbids.iter().find(|name| !classes.contains(&name.as_str())) {
        let message = format!("`{name}` isn't a fault class");
        return Err(unknown_name("forbids", message, name, &classes));
    }

    let Some(text) = builtin::find(&homework.scenario) else {
        let known: Vec<&str> = faultlab_assets::SCENARIOS.iter().map(|(name, _)| *name).collect();
        let message = format!("`{}` isn't a built-in scenario", homework.scenario);
        return Err(unknown_name("scenario", message, &homework.scenario, &known));
    };
    let scenario =
        read_scenario(&homework.scenario, text).expect("a test reads every built-in scenario");
    // Validate the homework's expectations as if the scenario itself had them.
    Scenario { expect: homework.expect.clone(), ..scenario }.check()
}

/// Reports that the `name` in `field` is not `known`, and suggests a similar one.
pub(super) fn unknown_name(
    field: &'static str,
    message: String,
    name: &str,
    known: &[&str],
) -> Problem {
    let problem = Problem::at(&[Field(field)], message, one_of(known));
    Problem { help: did_you_mean(name, known), ..problem }
}

/// Requires one line of text that is not empty.
pub(super) fn require_text(text: &str, path: &[Step]) -> Checked {
    require(!text.trim().is_empty(), path, "this text is empty", "one line of text")?;
    if text.contains(['\n', '\r']) {
        let problem = Problem::at(path, "this text has a line break", "one line of text");
        let help = "join the lines; long text is wrapped on screen".to_owned();
        return Err(Problem { help: Some(help), ..problem });
    }
    require(!text.contains('\t'), path, "this text has a tab", "spaces")?;
    require_printable(text, path)
}

/// Rejects control characters, which a terminal would interpret. Line breaks and tabs are allowed.
pub(super) fn require_printable(text: &str, path: &[Step]) -> Checked {
    let control = text.chars().find(|c| c.is_control() && !matches!(c, '\n' | '\r' | '\t'));
    let Some(control) = control else { return Ok(()) };
    let message = format!("this text has the control character U+{:04X}", u32::from(control));
    Err(Problem::at(path, message, "printable text"))
}
