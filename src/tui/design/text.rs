//! The words of the design screen and of `faultlab design`.

use crate::causes::Stage;
use crate::design::attempt::Attempt;
use crate::design::credits::Credit;
use crate::design::evaluation::{Breach, Evaluation};
use crate::design::postmortem::Postmortem;
use crate::design::{self, Attack, Brief, Design};
use crate::lab::Session;
use crate::lab::assessment::Assessment;
use crate::lab::service_levels::{Indicator, ObjectiveResult};
use crate::lab::text::durations::instant;
use crate::lab::text::service_levels;
use crate::lessons::glossary;
use crate::oncall::Class;
use crate::oracles::display_names;
use crate::oracles::finding::format_exact;
use crate::sim::{Instant, ProcessState, Span};

pub(super) use crate::tui::widgets::styled_row::capitalised;

use crate::tui::oncall::text::list;
use crate::tui::widgets::theme::StyleRole;

pub(super) const INTRODUCTION: &str = "Each brief describes an environment. Say which failure \
    classes it implies, choose a design within the budget, and the simulator attacks it. Par is \
    the cost of the cheapest design that passes.";
/// The number of bars per second in the chart of a defeat.
pub(super) const BINS_PER_SECOND: usize = 2;
const BIN: Span = Span::millis(1_000 / BINS_PER_SECOND as u64);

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
    let glossary = format!("Glossary (g): {}.", terms.join(", "));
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
        Some(defeat) => (StyleRole::Failure, format!("✗ seed {}", defeat.seed)),
        None if result.survived == seeds => (StyleRole::Contained, format!("✓ {seeds} of {seeds}")),
        None => (StyleRole::Muted, format!("  {} of {seeds}", result.survived)),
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

/// The run of the first defeat, with the explanation of the requirement that it broke.
#[derive(Debug)]
pub(crate) struct Defeat {
    pub moment: String,
    pub faults: Vec<String>,
    pub errors: Vec<String>,
    pub failures: Vec<String>,
    /// Each zone's label, and the state of each of its nodes with whether it is running.
    pub zones: Vec<(String, Vec<(String, bool)>)>,
    /// The requests that were served in time in each bin.
    pub served: Vec<u32>,
    pub fault_bin: Option<usize>,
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

        let defeat = evaluation.first_defeat().zip(attempt.postmortem());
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
        let credits =
            credits.iter().flat_map(|it| &it.found).map(|it| credit(evaluation, it)).collect();
        Report {
            verdict,
            summary: vec![first, second],
            defeat: defeat.map(|((_, defeat), postmortem)| Defeat::of(postmortem, &defeat.breach)),
            credits,
        }
    }
}

/// Names the choices that allowed a defeat, but not the values that would be right.
fn blame(evaluation: &Evaluation, attack: usize, postmortem: &Postmortem) -> String {
    let (brief, settings) = (evaluation.brief, evaluation.brief.settings(&evaluation.design));
    let choices: Vec<&str> = postmortem.blamed().map(|option| settings[option].as_str()).collect();
    let noun = if choices.len() == 1 { "choice" } else { "choices" };
    format!(
        "Your {noun} {} allowed that in \"{}\". A rerun with other values meets it.",
        list(choices, "and"),
        brief.attacks[attack].title
    )
}

fn missed(result: &ObjectiveResult) -> String {
    let within =
        result.within.map(|limit| format!(" within {}", format_exact(limit))).unwrap_or_default();
    let window =
        result.window.as_ref().map(|it| service_levels::window(it) + ", ").unwrap_or_default();
    let (measured, limit) = (service_levels::measured(result), service_levels::limit(result));
    let whose =
        if result.group == "all" { "the".to_owned() } else { format!("{}'s", result.group) };
    match (result.indicator, result.measured) {
        (Indicator::Success, Some(_)) => {
            format!("{window}{measured} of {whose} requests succeeded{within} (required: {limit})")
        }
        (Indicator::Goodput, Some(_)) => {
            format!("{window}{measured} succeeded{within} (required: {limit})")
        }
        _ => service_levels::describe_objective(result),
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
        _ => format!("With [{first}], it fails {}.", titles.join(" and ")),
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

impl Defeat {
    fn of(postmortem: &Postmortem, breach: &Breach) -> Defeat {
        let (session, run) = (&postmortem.session, Assessment::of(&postmortem.session));
        let lines = postmortem.explanation.iter().flat_map(|(_, it)| &it.lines);
        let [faults, mut errors, mut failures] =
            [Stage::Fault, Stage::Error, Stage::Failure].map(|stage| {
                lines
                    .clone()
                    .filter(|it| it.stage == stage)
                    .map(|it| it.text.clone())
                    .collect::<Vec<_>>()
            });
        match breach {
            Breach::Slo(result) => failures = vec![capitalised(&missed(result)) + "."],
            // The brief rules this error out, so here it is the failure.
            _ if failures.is_empty() => failures.extend(errors.pop()),
            _ => {}
        }
        if let (Breach::Unexpected(property), true) = (breach, failures.is_empty()) {
            failures.push(capitalised(display_names::error_name(property)) + ".");
        }
        let no_fault = if run.faults.is_empty() {
            "None was injected."
        } else {
            "The attack's faults are not to blame."
        };
        let no_fault =
            if postmortem.explanation.is_none() { &session.scenario().title } else { no_fault };
        let or = |texts: Vec<String>, none: &str| {
            if texts.is_empty() { vec![none.to_owned()] } else { texts }
        };
        let since = |bin: u64| run.counts_since(Instant(bin * BIN.0)).ok;
        Defeat {
            moment: format!("seed {}, at {}", session.seed(), instant(run.now)),
            faults: or(faults, no_fault),
            errors: or(errors, "No step lies in between."),
            failures,
            zones: zones(session),
            served: (0..run.now.0.div_ceil(BIN.0)).map(|bin| since(bin) - since(bin + 1)).collect(),
            fault_bin: run.fault().map(|it| (it.fault.at.0 / BIN.0) as usize),
        }
    }
}

fn zones(session: &Session) -> Vec<(String, Vec<(String, bool)>)> {
    let (scene, words) = (session.scene(), &session.scenario().protocol.entry().words);
    let has_zones = scene.places.iter().any(|place| place.zone != scene.places[0].zone);
    let mut zones: Vec<(String, Vec<(String, bool)>)> = Vec::new();
    for (node, place) in scene.nodes.iter().zip(scene.places.iter()) {
        let state = match node.life {
            ProcessState::Up => words.role(node.glance.role).to_string(),
            ProcessState::Paused => "PAUSED".to_owned(),
            ProcessState::Down => "CRASHED".to_owned(),
        };
        let label = if has_zones { format!("zone {}  ", place.zone) } else { String::new() };
        let entry = (format!("{} {state}", node.address), node.life == ProcessState::Up);
        match zones.iter_mut().find(|(other, _)| *other == label) {
            Some((_, nodes)) => nodes.push(entry),
            None => zones.push((label, vec![entry])),
        }
    }
    zones
}
