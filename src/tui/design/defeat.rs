//! A design's defeat in words: the mechanism of each losing choice, and the run that shows it.

use crate::causes::Stage;
use crate::design::Attack;
use crate::design::evaluation::{Breach, Evaluation};
use crate::design::postmortem::{Loss, Postmortem};
use crate::design::symptoms::Measurement;
use crate::english;
use crate::lab::Session;
use crate::lab::assessment::Assessment;
use crate::lab::service_levels::{Indicator, ObjectiveResult};
use crate::lab::text::durations::instant;
use crate::lab::text::service_levels;
use crate::oracles::display_names;
use crate::oracles::finding::format_exact;
use crate::sim::{Instant, ProcessState, Span};
use crate::tui::oncall::text::latency;

/// The number of bars per second in the chart of a defeat.
pub(super) const BINS_PER_SECOND: usize = 2;
const BIN: Span = Span::millis(1_000 / BINS_PER_SECOND as u64);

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

impl Defeat {
    pub(super) fn of(postmortem: &Postmortem, attack: &Attack, breach: &Breach) -> Defeat {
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
            Breach::Slo(result) => failures = vec![english::sentence(&missed(result))],
            // The error stays an error, as in the lab. The failure is the broken requirement.
            Breach::Unexpected(property) if failures.is_empty() => {
                let name = display_names::error_name(property);
                failures.push(format!("The brief rules out this error: {name}."));
            }
            _ if failures.is_empty() => failures.extend(errors.pop()),
            _ => {}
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

/// Gives the mechanism of each choice that lost, but not the values that would be right.
pub(super) fn blame(evaluation: &Evaluation, attack: usize, postmortem: &Postmortem) -> String {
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
    Some(match measurement {
        Measurement::Nodes { left: 0, needed, .. } => {
            format!("No sound node is left, and the protocol needs {needed}.")
        }
        Measurement::Nodes { left, of, needed } => {
            format!("The faults leave {left} of {of} nodes, and the protocol needs {needed}.")
        }
        Measurement::Latency(span) => {
            format!("Even before any fault, the median request takes {}.", latency(*span))
        }
        Measurement::LaterLatency(span) => {
            format!("Well after the fault, the median request takes {}.", latency(*span))
        }
        Measurement::Fsync(span) => {
            format!("The median write waits {} for the disk of each node.", latency(*span))
        }
        Measurement::Unsynced(writes) => {
            format!("The nodes lose {writes} writes that had never reached their disks.")
        }
        Measurement::EarlyAcks(writes) => format!(
            "The primary acknowledges {} before a majority has them.",
            english::count(*writes, "write")
        ),
        Measurement::Failed { requests, attempts } => format!(
            "Clients give up on {} after {}.",
            english::count(*requests, "request"),
            english::count(*attempts, "attempt")
        ),
        Measurement::RetryWait(span) => {
            format!("The median retry comes {} after the attempt before it.", latency(*span))
        }
        Measurement::Timeouts { percent } => format!("{percent}% of all attempts time out."),
        Measurement::Retries { retries, requests } => {
            format!("Clients add {retries} retries to their {requests} requests.")
        }
        Measurement::Failover(span) => format!("The failover takes {}.", latency(*span)),
        Measurement::Queue(length) => format!("{length} messages wait in one queue."),
        Measurement::DroppedPeerMessages(dropped) => {
            format!("Full queues drop {} between nodes.", english::count(*dropped, "message"))
        }
        Measurement::FailingClients(clients) => format!(
            "Most requests of {} fail or still wait.",
            english::list(clients.iter().map(ToString::to_string), "and")
        ),
        Measurement::StaleKeys(keys) => {
            format!("Some replicas stay stale for {}.", english::count(*keys, "key"))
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
