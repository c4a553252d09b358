//! The words of the design screen and of `faultlab design`.

use crate::causes::Stage;
use crate::design::attempt::Attempt;
use crate::design::credits::Credit;
use crate::design::evaluation::{Breach, Evaluation};
use crate::design::postmortem::{Loss, Postmortem};
use crate::design::symptoms::Measurement;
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

use crate::tui::oncall::text::{latency, list};
use crate::tui::widgets::styled_row::count;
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

/// The run of the worst defeat, with the explanation of the requirement that it broke.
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

/// Gives the mechanism of each choice that lost, but not the values that would be right.
fn blame(evaluation: &Evaluation, attack: usize, postmortem: &Postmortem) -> String {
    let (brief, settings) = (evaluation.brief, evaluation.brief.settings(&evaluation.design));
    let losses =
        postmortem.losses().map(|it| format!("With {}, {}.", settings[it.option], it.mechanism));
    format!(
        "It lost in \"{}\". {}",
        brief.attacks[attack].title,
        losses.collect::<Vec<_>>().join(" ")
    )
}

fn measured(measurement: &Measurement) -> Option<String> {
    let time = |span: &Span| latency(*span);
    Some(match measurement {
        Measurement::Nodes { left: 0, needed, .. } => {
            format!("No sound node is left, and the protocol needs {needed}.")
        }
        Measurement::Nodes { left, of, needed } => {
            format!("The faults leave {left} of {of} nodes, and the protocol needs {needed}.")
        }
        Measurement::Latency(span) => {
            format!("Even before any fault, the median request takes {}.", time(span))
        }
        Measurement::LaterLatency(span) => {
            format!("Well after the fault, the median request takes {}.", time(span))
        }
        Measurement::Fsync(span) => {
            format!("The median write waits {} for the disk of each node.", time(span))
        }
        Measurement::Unsynced(writes) => {
            format!("The nodes lose {writes} writes that had never reached their disks.")
        }
        Measurement::EarlyAcks(writes) => format!(
            "The primary acknowledges {} before a majority has them.",
            count(*writes, "write")
        ),
        Measurement::Failed { requests, attempts } => format!(
            "Clients give up on {} after {}.",
            count(*requests, "request"),
            count(*attempts, "attempt")
        ),
        Measurement::RetryWait(span) => {
            format!("The median retry comes {} after the attempt before it.", time(span))
        }
        Measurement::Timeouts { percent } => format!("{percent}% of all attempts time out."),
        Measurement::Retries { retries, requests } => {
            format!("Clients add {retries} retries to their {requests} requests.")
        }
        Measurement::Failover(span) => format!("The failover takes {}.", time(span)),
        Measurement::Queue(length) => format!("{length} messages wait in one queue."),
        Measurement::DroppedPeerMessages(dropped) => {
            format!("Full queues drop {} between nodes.", count(*dropped, "message"))
        }
        Measurement::FailingClients(clients) => format!(
            "Most requests of {} fail or still wait.",
            list(clients.iter().map(ToString::to_string), "and")
        ),
        Measurement::StaleKeys(keys) => {
            format!("Some replicas stay stale for {}.", count(*keys, "key"))
        }
        Measurement::Unnoticed { percent: 100 } => "The monitor never reports the node.".to_owned(),
        Measurement::Unnoticed { percent } => {
            format!("The monitor reports nothing for {percent}% of the time since the fault.")
        }
        Measurement::IgnoredAlarm(node) => {
            format!("The monitor reports {node}, but no client avoids it.")
        }
        Measurement::Election(_) | Measurement::Seen => return None,
    })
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
    fn of(postmortem: &Postmortem, attack: &Attack, breach: &Breach) -> Defeat {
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
        // The lab reports two leaders, but the brief is about the election, and the old one is paused.
        if let Some(Measurement::Election(after)) =
            postmortem.losses().next().map(|it| &it.measurement)
        {
            failures =
                vec![format!("A needless election: a new leader after {}.", latency(*after))];
        }
        // A figure that was measured for the losing value is closer to the cause than the lab's steps.
        let mut figures: Vec<String> =
            postmortem.losses().filter_map(|it| measured(&it.measurement)).collect();
        figures.dedup();
        if !figures.is_empty() {
            errors = figures;
        }
        let is_slow_anyway =
            |it: &Loss| matches!(it.measurement, Measurement::Latency(_) | Measurement::Fsync(_));
        let no_fault = &match attack.class() {
            None => "None was injected.".to_owned(),
            Some(_) if postmortem.losses().all(is_slow_anyway) => {
                "None is to blame: the design is too slow by itself.".to_owned()
            }
            Some(class) => format!("{} ({}).", attack.title, class.title()),
        };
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
