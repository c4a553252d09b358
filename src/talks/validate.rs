//! Semantic validation of a talk. Each error includes the path to the offending field.
//!
//! Paths use the names of the Rust fields: `beats` for the steps, `does` for a step's commands,
//! `asks` for its question, `says` for its caption, `shows` for its verdict and `takes` for its
//! duration.
//!
//! A `Problem` has a path, a message and a description of what was expected. `require` returns one
//! unless its condition holds, and `Problem::under` prefixes its path with the parent field's path.

use std::collections::BTreeSet;

use unicode_width::UnicodeWidthStr;

use super::format::{Answer, Question, Run, Talk, TalkStep, Variant};
use super::validate_commands;
use crate::lab::Homework;
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::parse::translate_ron_errors::{did_you_mean, one_of};
use crate::lab::scenario::builtin;
use crate::lab::scenario::validate::{Checked, require};
use crate::lab::{Problem, RUN_MAX, Scenario, read_scenario};
use crate::sim::Span;

/// Maximum number of steps in a talk: more than fit in an hour.
pub const STEPS_MAX: usize = 60;
/// Maximum number of answers to a question, so that audience members can vote by holding up
/// fingers.
pub const ANSWERS_MAX: usize = 4;
/// Maximum speaking time for a step.
pub const SPEAKING_TIME_MAX: Span = Span::secs(3_600);
/// Maximum number of alternative runs that a talk step may show side by side. More would not fit on
/// an 80x24 screen.
const VARIANTS_MAX: usize = 4;
/// Maximum width in columns of a run's label when runs are shown side by side. It must fit in half
/// of an 80-column screen.
const LABEL_WIDTH_MAX: usize = 38;

/// Fails with the first problem in a talk.
pub(super) fn check_talk(talk: &Talk) -> Checked {
    check_texts(talk)?;
    check_runs(talk)?;
    check_steps(talk)?;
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

fn check_steps(talk: &Talk) -> Checked {
    let count = talk.steps().len();
    let message = format!("the number of steps, {count}, is out of range");
    let expected = format!("1 to {STEPS_MAX} steps");
    require((1..=STEPS_MAX).contains(&count), &[Field("steps")], message, expected)?;

    let mut names = BTreeSet::new();
    for (index, step) in talk.steps().iter().enumerate() {
        let is_unique = names.insert(&step.name);
        let message = format!("two steps are called `{}`", step.name);
        require(
            is_unique,
            &[Field("steps"), Item(index), Field("name")],
            message,
            "a unique name",
        )?;
        check_step(talk, index).map_err(|problem| problem.under(&[Field("steps"), Item(index)]))?;
    }
    Ok(())
}

fn check_step(talk: &Talk, index: usize) -> Checked {
    let step = &talk.steps()[index];
    let earlier_steps = &talk.steps()[..index];

    require_text(&step.name, &[Field("name")])?;
    require_text(&step.caption, &[Field("caption")])?;
    require_printable(&step.meanwhile, &[Field("meanwhile")])?;
    require_printable(&step.verdict, &[Field("verdict")])?;
    require_printable(&step.notes, &[Field("notes")])?;

    let Some(run) = talk.run(&step.run) else {
        let known: Vec<&str> = talk.runs.iter().map(|run| run.name.as_str()).collect();
        let message = format!("the talk has no run `{}`", step.run);
        return Err(unknown_name("run", message, &step.run, &known));
    };
    check_times(step, earlier_steps)?;
    check_compared_steps(step, earlier_steps)?;
    validate_commands::check_commands(talk, index)?;
    if !step.beside.is_empty() {
        check_variants(talk, index, run)?;
    }

    let is_in_range = step.duration > Span::ZERO && step.duration <= SPEAKING_TIME_MAX;
    let message = format!("`{}` is out of range", step.duration);
    require(
        is_in_range,
        &[Field("duration")],
        message,
        "a duration such as `90s`, at most one hour",
    )?;

    if let Some(question) = &step.poll {
        check_question(question).map_err(|problem| problem.under(&[Field("poll")]))?;
    }
    Ok(())
}

/// Checks the simulated times at which a step starts (`at`) and ends (`stands()`). The steps of one
/// run must not go back in time.
fn check_times(step: &TalkStep, earlier_steps: &[TalkStep]) -> Checked {
    if let Some(previous) = earlier_steps.iter().rfind(|earlier| earlier.run == step.run) {
        let previous_end = previous.end_time();
        let message = format!("`{}` is earlier than the step `{}`", step.at, previous.name);
        let expected = format!("{previous_end} or later, or a separate run");
        require(step.at >= previous_end, &[Field("at")], message, expected)?;
    }
    for (field, time) in [("at", step.at), ("until", step.end_time())] {
        let message = format!("`{time}` is too late");
        require(time <= RUN_MAX, &[Field(field)], message, format!("at most {RUN_MAX}"))?;
    }
    require_time_for_commands(step)
}

/// Requires that a step does not end before it starts, and that it lasts at least 1 ms if it has
/// commands, because they are applied just after its start.
fn require_time_for_commands(step: &TalkStep) -> Checked {
    let earliest_end = if step.actions.is_empty() { step.at } else { step.at + Span::millis(1) };
    let (field, message) = match step.until {
        Some(until) => ("until", format!("`{until}` is too early")),
        None => ("actions", "this step ends before its actions take effect".to_owned()),
    };
    let expected = format!("`until` at {earliest_end} or later");
    require(step.end_time() >= earliest_end, &[Field(field)], message, expected)
}

fn check_compared_steps(step: &TalkStep, earlier_steps: &[TalkStep]) -> Checked {
    let known: Vec<&str> = earlier_steps.iter().map(|earlier| earlier.name.as_str()).collect();
    for (index, (name, label)) in step.compares.iter().enumerate() {
        let message = format!("there is no earlier step `{name}`");
        let path = [Field("compares"), Item(index)];
        require(known.contains(&name.as_str()), &path, message, one_of(&known))?;
        require_printable(label, &[Field("compares"), Item(index), Item(1)])?;
    }
    Ok(())
}

/// Validates the alternative runs that a step shows side by side with its main `run`.
fn check_variants(talk: &Talk, step_index: usize, run: &Run) -> Checked {
    let step = &talk.steps()[step_index];
    let path = [Field("beside")];

    let is_incident = run.scenario.incident().is_some();
    let expected = "a `WhatIf(…)` run, which is always compared with the baseline";
    require(!is_incident, &path, "an incident cannot be shown side by side", expected)?;

    let message = "this step has both `beside` and `compares`";
    require(step.compares.is_empty(), &path, message, "a separate step for each")?;

    let message = format!("too many variants: {}", step.beside.len());
    require(step.beside.len() <= VARIANTS_MAX, &path, message, format!("at most {VARIANTS_MAX}"))?;

    require_label(&step.run, &[Field("run")])?;
    for (index, variant) in step.beside.iter().enumerate() {
        check_variant(talk, step_index, variant)
            .map_err(|problem| problem.under(&[Field("beside"), Item(index)]))?;
    }
    Ok(())
}

fn check_variant(talk: &Talk, step_index: usize, variant: &Variant) -> Checked {
    require_label(&variant.name, &[Field("name")])?;
    require_printable(&variant.verdict, &[Field("verdict")])?;
    let has_change = variant.with.is_some() || variant.actions.is_some();
    require(has_change, &[], "this variant changes nothing", "`with: \"…\"` or `actions: […]`")?;

    let varied_talk = talk.with_variant(step_index, variant)?;
    let varied_step = &varied_talk.steps()[step_index];
    require_time_for_commands(varied_step)?;

    // Validate the commands of every talk step that shows the variant's run. The variant's settings
    // may have removed a node or feature toggle that one of those commands refers to.
    let steps = varied_talk.steps().iter().enumerate();
    for (index, step) in steps.filter(|(_, step)| step.run == varied_step.run) {
        let Err(problem) = validate_commands::check_commands(&varied_talk, index) else { continue };
        // If the failing command is the variant's own, report it there. Otherwise the command is
        // valid in the main run, so blame the variant's settings.
        let is_in_variant = index == step_index && variant.actions.is_some();
        if is_in_variant {
            return Err(problem);
        }
        let message = format!("with these settings, `{}` fails: {}", step.name, problem.message);
        return Err(Problem { path: vec![Field("with")], message, ..problem });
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

    let classes = crate::faults::FAULTS.map(|class| class.name);
    if let Some(name) = homework.forbids.iter().find(|name| !classes.contains(&name.as_str())) {
        let message = format!("`{name}` isn't a fault class");
        return Err(unknown_name("forbids", message, name, &classes));
    }

    let Some(text) = builtin::find(&homework.scenario) else {
        let known: Vec<&str> = builtin::SCENARIOS.iter().map(|(name, _)| *name).collect();
        let message = format!("`{}` isn't a built-in scenario", homework.scenario);
        return Err(unknown_name("scenario", message, &homework.scenario, &known));
    };
    let scenario =
        read_scenario(&homework.scenario, text).expect("a test reads every built-in scenario");
    // Validate the homework's expectations as if the scenario itself had them.
    Scenario { expect: homework.expect.clone(), ..scenario }.check()
}

/// Reports that the `name` in `field` is not `known`, and suggests a similar one.
fn unknown_name(field: &'static str, message: String, name: &str, known: &[&str]) -> Problem {
    let problem = Problem::at(&[Field(field)], message, one_of(known));
    Problem { help: did_you_mean(name, known), ..problem }
}

/// Requires a name that fits above one of the runs that are shown side by side.
fn require_label(name: &str, path: &[Step]) -> Checked {
    require_text(name, path)?;
    let message = "this name is too long to label one side of the screen";
    let expected = format!("at most {LABEL_WIDTH_MAX} columns");
    require(name.width() <= LABEL_WIDTH_MAX, path, message, expected)
}

/// Requires one line of text that is not empty.
fn require_text(text: &str, path: &[Step]) -> Checked {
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
fn require_printable(text: &str, path: &[Step]) -> Checked {
    let control = text.chars().find(|c| c.is_control() && !matches!(c, '\n' | '\r' | '\t'));
    let Some(control) = control else { return Ok(()) };
    let message = format!("this text has the control character U+{:04X}", u32::from(control));
    Err(Problem::at(path, message, "printable text"))
}
