//! The words of the design screen and of `faultlab design`.

use super::defeat::{Defeat, blame};
use crate::design::attempt::Attempt;
use crate::design::credits::Credit;
use crate::design::evaluation::{Breach, Evaluation};
use crate::design::{self, Attack, Brief, Design};
use crate::english;
use crate::lessons::glossary;
use crate::oncall::Class;
use crate::tui::widgets::theme::StyleRole;

pub(super) const INTRODUCTION: &str = "Each brief describes an environment. Say which failure \
    classes it implies, choose a design within the budget, and the simulator attacks it. Par is \
    the cost of the cheapest design that passes.";

/// Returns the nine failure classes.
pub(super) fn classes() -> impl Iterator<Item = Class> {
    ('1'..='9').filter_map(Class::from_digit)
}

/// Returns a long and a short title.
pub(crate) fn titles(brief: &Brief) -> [String; 2] {
    let place = match brief.number() {
        0 => "tutorial".to_owned(),
        number => format!("brief {number} of {}", design::all().len() - 1),
    };
    [format!("{place}: {}", brief.title), place]
}

/// Marks the learner's answer for one class. Returns `None` if it was rightly left out.
pub(super) fn feedback(
    brief: &Brief,
    class: Class,
    is_chosen: bool,
) -> Option<(StyleRole, String)> {
    let why = brief.implied_classes().find(|(implied, _)| *implied == class).map(|(_, why)| why);
    let is_arguable = brief.arguable.iter().any(|id| id == class.id());
    Some(match (why, is_chosen) {
        (Some(why), true) => (StyleRole::Contained, format!("✓ {why}")),
        (Some(why), false) => (StyleRole::Failure, format!("✗ missed: {why}")),
        (None, true) if is_arguable => {
            (StyleRole::Text, "~ also a fair reading of the brief".to_owned())
        }
        (None, true) => (StyleRole::Failure, "✗ the brief does not imply this".to_owned()),
        (None, false) => return None,
    })
}

/// Says what an option does, and then what its values cost and which terms the glossary has.
pub(crate) fn option(brief: &Brief, design: &Design, option: usize) -> [String; 2] {
    let setting = &brief.options[option];
    let terms: Vec<&str> =
        glossary::terms_used_in(&setting.about).iter().map(|term| term.name.as_str()).collect();
    let glossary = format!("In the glossary: {}.", terms.join(", "));
    [setting.about.clone(), format!("{} {glossary}", costs(brief, design, option))]
}

/// Lists the cost of each value of an option that has one.
pub(crate) fn costs(brief: &Brief, design: &Design, option: usize) -> String {
    let values = brief.options[option].values.iter().enumerate();
    let costs = values.map(|(place, value)| {
        (brief.option_cost(&design.with(option, place), option), &value.name)
    });
    let costs: Vec<String> =
        costs.filter(|it| it.0 > 0).map(|(cost, name)| format!("{cost} for [{name}]")).collect();
    if costs.is_empty() {
        "Costs nothing.".to_owned()
    } else {
        format!("Costs {}.", costs.join(", "))
    }
}

pub(crate) fn class(attack: &Attack) -> &'static str {
    attack.class().map_or("no fault", Class::title)
}

/// Says how far an attack has got.
pub(crate) fn result(evaluation: &Evaluation, attack: usize) -> (StyleRole, String) {
    let (result, seeds) = (&evaluation.results[attack], evaluation.seeds);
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

/// A decided attempt.
#[derive(Debug)]
pub(crate) struct Report {
    pub verdict: Verdict,
    pub summary: Vec<String>,
    pub defeat: Option<Defeat>,
    /// Empty until all credits are known.
    pub credits: Vec<CreditLine>,
}

#[derive(Debug)]
pub(crate) struct CreditLine {
    pub choice: String,
    pub text: String,
    pub is_unneeded: bool,
}

impl Report {
    pub fn of(attempt: &Attempt) -> Report {
        let evaluation = &attempt.evaluation;
        let (brief, cost) = (evaluation.brief, evaluation.cost());

        let defeat = evaluation.worst_defeat().zip(attempt.postmortem());
        let first = match defeat {
            Some(((_, defeat), _)) => {
                format!(
                    "Broken requirement: {}.",
                    brief.requirement(defeat.breach.check()).unwrap_or("keep its data safe")
                )
            }
            None => "Your design survives every attack.".to_owned(),
        };
        let (verdict, second) = match defeat {
            Some(((index, _), postmortem)) => {
                (Verdict::Defeated, blame(evaluation, index, postmortem))
            }
            None if cost > brief.budget => (
                Verdict::OverBudget,
                format!("But it costs {cost}, and the budget is {}.", brief.budget),
            ),
            None if cost > brief.par => (
                Verdict::Passed,
                format!(
                    "It costs {cost}. Par, the cheapest design that passes, costs {}.",
                    brief.par
                ),
            ),
            None => (
                Verdict::Passed,
                format!("It costs {cost}, which is par: no cheaper design passes."),
            ),
        };
        let credits = attempt.credits().filter(|credits| credits.is_complete());
        let mut credits: Vec<CreditLine> =
            credits.iter().flat_map(|it| &it.found).map(|it| credit(evaluation, it)).collect();
        if credits.iter().filter(|it| it.is_unneeded).count() > 1 {
            let text = "Each saving was tested alone. Together they may fail.".to_owned();
            credits.push(CreditLine { choice: "but".to_owned(), text, is_unneeded: true });
        }
        Report {
            verdict,
            summary: vec![first, second],
            defeat: defeat.map(|((attack, defeat), postmortem)| {
                Defeat::of(postmortem, &brief.attacks[attack], &defeat.breach)
            }),
            credits,
        }
    }
}

fn credit(evaluation: &Evaluation, credit: &Credit) -> CreditLine {
    let (brief, design) = (evaluation.brief, &evaluation.design);
    let values = &brief.options[credit.option].values;
    let titles: Vec<String> =
        credit.stops.iter().map(|it| format!("\"{}\"", brief.attacks[*it].title)).collect();
    let first = &values[0].name;
    let effect = match titles.len() {
        0 => format!("With [{first}], the design survives too."),
        stopped if stopped == brief.attacks.len() && stopped > 1 => {
            format!("With [{first}], every attack wins.")
        }
        _ => format!("With [{first}], it fails {}.", english::list(titles, "and")),
    };
    let purpose = format!("It is there to {}.", brief.options[credit.option].purpose);
    let text = match credit.cheaper {
        Some(0) => format!("Not needed against these attacks. {purpose}"),
        Some(value) => {
            let saving = evaluation.cost() - brief.cost(&design.with(credit.option, value));
            format!(
                "{effect} Against these attacks [{}] is enough, and saves {saving}. {purpose}",
                values[value].name
            )
        }
        None => match credit.nearest {
            Some((value, attack)) => {
                let (name, title) = (&values[value].name, &brief.attacks[attack].title);
                format!("{effect} With [{name}], it fails \"{title}\".")
            }
            None => effect,
        },
    };
    let choice = brief.settings(design).swap_remove(credit.option);
    CreditLine { choice, text, is_unneeded: credit.cheaper.is_some() }
}
