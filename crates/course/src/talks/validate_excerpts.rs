//! Validates the figures that show an excerpt of a run. Only files of version 1 write those, so the
//! messages use their words: a slide is a *step*.

use faultlab_lab::parse::source_map::Step::{self, Field, Item};
use faultlab_lab::parse::translate_ron_errors::one_of;
use faultlab_lab::scenario::validate::{Checked, require};
use faultlab_lab::{Problem, RUN_MAX};
use faultlab_sim::Span;
use unicode_width::UnicodeWidthStr;

use super::validate::{require_printable, require_text, unknown_name};
use super::{Excerpt, Figure, Run, Slide, Talk, Variant, validate_commands};

/// Maximum number of alternative runs that a slide may show side by side. More would not fit on
/// an 80x24 screen.
const VARIANTS_MAX: usize = 4;

/// Maximum width in columns of a run's label when runs are shown side by side. It must fit in half
/// of an 80-column screen.
const LABEL_WIDTH_MAX: usize = 38;

/// Checks the figure of the slide at `index`. The earlier slides must be valid.
pub(super) fn check(talk: &Talk, index: usize) -> Checked {
    let slide = &talk.slides[index];
    let Some(excerpt) = slide.figure.excerpt() else { return Ok(()) };
    require_printable(&excerpt.meanwhile, &[Field("meanwhile")])?;

    let Some(run) = talk.run_of(slide) else {
        let known: Vec<&str> = talk.runs.iter().map(|run| run.name.as_str()).collect();
        let message = format!("the talk has no run `{}`", excerpt.run);
        return Err(unknown_name("run", message, &excerpt.run, &known));
    };
    check_times(excerpt, talk.excerpts_of(&run.name, index).next_back())?;
    check_table_rows(slide.figure.table_rows(), &talk.slides[..index])?;
    validate_commands::check_commands(talk, index)?;
    match &slide.figure {
        Figure::SideBySide(_, variants) => check_variants(talk, index, run, variants),
        _ => Ok(()),
    }
}

/// Checks the simulated times of an excerpt. Those of one run must not go back in time.
fn check_times(excerpt: &Excerpt, previous: Option<(&Slide, &Excerpt)>) -> Checked {
    if let Some((slide, previous)) = previous {
        let message = format!("`{}` is earlier than the step `{}`", excerpt.at, slide.name);
        let expected = format!("{} or later, or a separate run", previous.end());
        require(excerpt.at >= previous.end(), &[Field("at")], message, expected)?;
    }
    for (field, time) in [("at", excerpt.at), ("until", excerpt.end())] {
        let message = format!("`{time}` is too late");
        require(time <= RUN_MAX, &[Field(field)], message, format!("at most {RUN_MAX}"))?;
    }
    require_time_for_commands(excerpt)
}

/// Requires that an excerpt does not end before it starts, and that it lasts at least 1 ms if it
/// has commands, because they are applied just after its start.
fn require_time_for_commands(excerpt: &Excerpt) -> Checked {
    let earliest_end =
        if excerpt.actions.is_empty() { excerpt.at } else { excerpt.at + Span::millis(1) };
    let (field, message) = match excerpt.until {
        Some(until) => ("until", format!("`{until}` is too early")),
        None => ("actions", "this step ends before its actions take effect".to_owned()),
    };
    let expected = format!("`until` at {earliest_end} or later");
    require(excerpt.end() >= earliest_end, &[Field(field)], message, expected)
}

fn check_table_rows(rows: &[(String, String)], earlier_slides: &[Slide]) -> Checked {
    let known: Vec<&str> = earlier_slides.iter().map(|earlier| earlier.name.as_str()).collect();
    for (index, (name, label)) in rows.iter().enumerate() {
        let message = format!("there is no earlier step `{name}`");
        let path = [Field("compares"), Item(index)];
        require(known.contains(&name.as_str()), &path, message, one_of(&known))?;
        require_printable(label, &[Field("compares"), Item(index), Item(1)])?;
    }
    Ok(())
}

/// Validates the variants that the slide at `slide_index` shows beside its `run`.
fn check_variants(talk: &Talk, slide_index: usize, run: &Run, variants: &[Variant]) -> Checked {
    let path = [Field("beside")];

    let is_incident = run.scenario.incident().is_some();
    let expected = "a `WhatIf(…)` run, which is always compared with the baseline";
    require(!is_incident, &path, "an incident cannot be shown side by side", expected)?;

    let message = format!("too many variants: {}", variants.len());
    require(variants.len() <= VARIANTS_MAX, &path, message, format!("at most {VARIANTS_MAX}"))?;

    require_label(&run.name, &[Field("run")])?;
    for (index, variant) in variants.iter().enumerate() {
        check_variant(talk, slide_index, variant)
            .map_err(|problem| problem.under(&[Field("beside"), Item(index)]))?;
    }
    Ok(())
}

fn check_variant(talk: &Talk, slide_index: usize, variant: &Variant) -> Checked {
    require_label(&variant.name, &[Field("name")])?;
    require_printable(&variant.headline, &[Field("headline")])?;
    let has_change = variant.with.is_some() || variant.actions.is_some();
    require(has_change, &[], "this variant changes nothing", "`with: \"…\"` or `actions: […]`")?;

    let varied_talk = talk.with_variant(slide_index, variant)?;
    let Some(varied) = varied_talk.slides[slide_index].figure.excerpt() else { return Ok(()) };
    require_time_for_commands(varied)?;

    // Validate the commands of every slide that shows the variant's run. The variant's settings may
    // have removed a node or a switch that one of those commands refers to.
    for (index, slide) in varied_talk.slides.iter().enumerate() {
        if slide.figure.excerpt().is_none_or(|excerpt| excerpt.run != varied.run) {
            continue;
        }
        let Err(problem) = validate_commands::check_commands(&varied_talk, index) else { continue };
        // If the failing command is the variant's own, report it there. Otherwise the command is
        // valid in the main run, so blame the variant's settings.
        let is_in_variant = index == slide_index && variant.actions.is_some();
        if is_in_variant {
            return Err(problem);
        }
        let message = format!("with these settings, `{}` fails: {}", slide.name, problem.message);
        return Err(Problem { path: vec![Field("with")], message, ..problem });
    }
    Ok(())
}

/// Requires a name that fits above one of the runs that are shown side by side.
fn require_label(name: &str, path: &[Step]) -> Checked {
    require_text(name, path)?;
    let message = "this name is too long to label one side of the screen";
    let expected = format!("at most {LABEL_WIDTH_MAX} columns");
    require(name.width() <= LABEL_WIDTH_MAX, path, message, expected)
}
