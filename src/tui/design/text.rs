//! The text of the design screen and of `faultlab design`.
//!
//! A *brief* is one design challenge, and its *attacks* are the sets of faults that test a design.
//! If the design survives them, each of the learner's choices gets a *credit*: a line that says
//! what it achieved.

use faultlab_course::design::attempt::Attempt;
use faultlab_course::design::credits::{Credit, Credits, FIRST_VALUE, FailingValue};
use faultlab_course::design::evaluation::{Breach, Evaluation};
use faultlab_course::design::{self, Attack, Brief, Design};
use faultlab_course::lessons::glossary;
use faultlab_course::oncall::Class;
use faultlab_support::english;
use itertools::Itertools;

use super::defeat::{Defeat, blame};
use crate::tui::widgets::theme::StyleRole;

pub(super) const INTRODUCTION: &str = "Each brief describes an environment. Say which failure \
    classes it implies, choose a design within the budget, and the simulator attacks it. Par is \
    the cost of the cheapest design that passes.";

/// Returns the nine failure classes.
pub(super) fn classes() -> impl Iterator<Item = Class> {
    ('1'..='9').filter_map(Class::from_digit)
}

/// Returns the wordings of the title, longest first, for the header to choose from.
pub(crate) fn titles(brief: &Brief) -> [String; 2] {
    let short = match brief.number() {
        0 => "tutorial".to_owned(),
        number => format!("brief {number} of {}", design::all().len() - 1),
    };
    [format!("{short}: {}", brief.title), short]
}

/// Marks the learner's answer for one class. Returns `None` if it was rightly left out.
pub(super) fn feedback(
    brief: &Brief,
    class: Class,
    is_chosen: bool,
) -> Option<(StyleRole, String)> {
    if let Some((_, reason)) = brief.implied_classes().find(|(implied, _)| *implied == class) {
        return Some(if is_chosen {
            (StyleRole::Contained, format!("✓ {reason}"))
        } else {
            (StyleRole::Failure, format!("✗ missed: {reason}"))
        });
    }
    if !is_chosen {
        return None;
    }
    let is_arguable = brief.arguable.iter().any(|id| id == class.id());
    Some(if is_arguable {
        (StyleRole::Text, "~ also a fair reading of the brief".to_owned())
    } else {
        (StyleRole::Failure, "✗ the brief does not imply this".to_owned())
    })
}

/// The description of a design option.
pub(crate) struct OptionText {
    /// What the option does.
    pub about: String,
    /// What its values cost, and which of its terms the glossary has.
    pub details: String,
}

/// Describes the option at index `option`, with its costs in `design`.
pub(crate) fn option(brief: &Brief, design: &Design, option: usize) -> OptionText {
    let about = &brief.options[option].about;
    let terms = glossary::terms_used_in(about).iter().map(|term| &term.name).join(", ");
    let details = format!("{} In the glossary: {terms}.", costs(brief, design, option));
    OptionText { about: about.clone(), details }
}

/// Lists what the values of an option cost, leaving out the free ones: `Costs 2 for [on].`
pub(crate) fn costs(brief: &Brief, design: &Design, option: usize) -> String {
    let mut costs = Vec::new();
    for (index, value) in brief.options[option].values.iter().enumerate() {
        let cost = brief.option_cost(&design.with(option, index), option);
        if cost > 0 {
            costs.push(format!("{cost} for [{}]", value.name));
        }
    }
    if costs.is_empty() {
        "Costs nothing.".to_owned()
    } else {
        format!("Costs {}.", costs.join(", "))
    }
}

/// Returns the title of an attack's failure class.
pub(crate) fn class(attack: &Attack) -> &'static str {
    attack.class().map_or("no fault", Class::title)
}

/// Says how an attack has defeated the design, or else how many of its seeds the design has
/// survived.
pub(crate) fn result(evaluation: &Evaluation, attack: usize) -> (StyleRole, String) {
    let result = &evaluation.results[attack];
    let seeds = evaluation.seeds;
    match &result.defeat {
        Some(defeat) => {
            let word = match defeat.breach {
                Breach::Unsafe(_) => "✗ unsafe",
                Breach::Unexpected(_) => "✗ failed",
                Breach::Slo(_) => "✗ SLO",
            };
            (StyleRole::Failure, word.to_owned())
        }
        None if result.runs == seeds => (StyleRole::Contained, format!("✓ {seeds} of {seeds}")),
        None => (StyleRole::Muted, format!("  {} of {seeds}", result.runs)),
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Passed,
    /// The design survives every attack, but costs too much.
    OverBudget,
    Defeated,
}

/// The outcome of an attempt, in words.
#[derive(Debug)]
pub(crate) struct Report {
    pub verdict: Verdict,
    /// Two texts: the outcome, and then the reason for a defeat or the cost of a surviving design.
    pub summary: Vec<String>,
    pub defeat: Option<Defeat>,
    /// Empty until all credits are known.
    pub credits: Vec<CreditLine>,
}

/// One row of the list that says what each of the learner's choices achieved.
#[derive(Debug)]
pub(crate) struct CreditLine {
    /// The label of the row: a setting such as `pre-vote=on`.
    pub choice: String,
    pub text: String,
    /// Whether a cheaper value would have survived too.
    pub is_unneeded: bool,
}

impl Report {
    pub(crate) fn of(attempt: &Attempt) -> Report {
        let evaluation = &attempt.evaluation;
        let brief = evaluation.brief;
        if let Some((attack, defeat)) = evaluation.worst_defeat()
            && let Some(postmortem) = attempt.postmortem()
        {
            let requirement =
                brief.requirement(defeat.breach.check()).unwrap_or("keep its data safe");
            return Report {
                verdict: Verdict::Defeated,
                summary: vec![
                    format!("Broken requirement: {requirement}."),
                    blame(evaluation, attack, postmortem),
                ],
                defeat: Some(Defeat::of(postmortem, &brief.attacks[attack], &defeat.breach)),
                credits: Vec::new(),
            };
        }

        let cost = evaluation.cost();
        Report {
            verdict: if cost > brief.budget { Verdict::OverBudget } else { Verdict::Passed },
            summary: vec![
                "Your design survives every attack.".to_owned(),
                describe_cost(brief, cost),
            ],
            defeat: None,
            credits: match attempt.credits() {
                Some(credits) if credits.is_complete() => credit_lines(evaluation, credits),
                _ => Vec::new(),
            },
        }
    }
}

fn describe_cost(brief: &Brief, cost: u32) -> String {
    let Brief { budget, par, .. } = *brief;
    if cost > budget {
        format!("But it costs {cost}, and the budget is {budget}.")
    } else if cost > par {
        format!("It costs {cost}. Par, the cheapest design that passes, costs {par}.")
    } else {
        format!("It costs {cost}, which is par: no cheaper design passes.")
    }
}

fn credit_lines(evaluation: &Evaluation, credits: &Credits) -> Vec<CreditLine> {
    let settings = evaluation.brief.settings(&evaluation.design);
    let mut lines = Vec::new();
    for credit in &credits.found {
        lines.push(CreditLine {
            choice: settings[credit.option].clone(),
            text: describe_credit(evaluation, credit),
            is_unneeded: credit.cheaper_value.is_some(),
        });
    }
    // If several choices could be cheaper, add a last row that warns against changing them all.
    if lines.iter().filter(|line| line.is_unneeded).count() > 1 {
        let text = "Each saving was tested alone. Together they may fail.".to_owned();
        lines.push(CreditLine { choice: "but".to_owned(), text, is_unneeded: true });
    }
    lines
}

/// Says what happens without a choice, and whether a cheaper value would have been enough.
fn describe_credit(evaluation: &Evaluation, credit: &Credit) -> String {
    let brief = evaluation.brief;
    let option = &brief.options[credit.option];
    let purpose = format!("It is there to {}.", option.purpose);
    if credit.cheaper_value == Some(FIRST_VALUE) {
        return format!("Not needed against these attacks. {purpose}");
    }

    let without = describe_without_choice(brief, credit);
    if let Some(value) = credit.cheaper_value {
        let name = &option.values[value].name;
        let saving = evaluation.cost() - brief.cost(&evaluation.design.with(credit.option, value));
        return format!(
            "{without} Against these attacks [{name}] is enough, and saves {saving}. {purpose}"
        );
    }
    if let Some(FailingValue { value, attack }) = credit.costliest_failing {
        let name = &option.values[value].name;
        let title = &brief.attacks[attack].title;
        return format!("{without} With [{name}], it fails \"{title}\".");
    }
    without
}

/// Says which attacks defeat the design if the option has its first value.
fn describe_without_choice(brief: &Brief, credit: &Credit) -> String {
    let value = &brief.options[credit.option].values[FIRST_VALUE].name;
    let defeats = credit.stopped_attacks.len();
    if defeats == 0 {
        return format!("With [{value}], the design survives too.");
    }
    if defeats > 1 && defeats == brief.attacks.len() {
        return format!("With [{value}], every attack wins.");
    }
    let titles =
        credit.stopped_attacks.iter().map(|&attack| format!("\"{}\"", brief.attacks[attack].title));
    format!("With [{value}], it fails {}.", english::list(titles, "and"))
}
