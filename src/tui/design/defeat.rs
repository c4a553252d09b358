//! Describes the run in which an attack (a set of faults) defeated the learner's design, as plain
//! data for the screen.
//!
//! The description is a chain from fault to error to failure. It starts from the lab's explanation
//! of the run. Figures measured for the learner's own choices replace the errors, such as "The
//! faults leave 1 of 2 nodes, and the protocol needs 2."

use faultlab_analysis::causes::Stage;
use faultlab_course::design::Attack;
use faultlab_course::design::evaluation::{Breach, Evaluation};
use faultlab_course::design::postmortem::Postmortem;
use faultlab_course::design::symptoms::Measurement;
use faultlab_lab::Session;
use faultlab_lab::assessment::Assessment;
use faultlab_lab::service_levels::{Indicator, ObjectiveResult};
use faultlab_lab::text::durations::instant;
use faultlab_lab::text::service_levels;
use faultlab_protocols::oracles::display_names;
use faultlab_protocols::oracles::finding::format_exact;
use faultlab_sim::{Instant, ProcessState, Span};
use faultlab_support::english;
use itertools::Itertools;

use crate::tui::oncall::text::latency;

/// The number of bars per second in the chart of a defeat.
pub(super) const BINS_PER_SECOND: usize = 2;
const BIN: Span = Span::millis(1_000 / BINS_PER_SECOND as u64);

/// The run of the worst defeat, with the explanation of the requirement that it broke.
#[derive(Debug)]
pub(crate) struct Defeat {
    /// The seed and the time.
    pub moment: String,
    /// The sentences for the first stage of the chain. `errors` and `failures` are the other two.
    pub faults: Vec<String>,
    pub errors: Vec<String>,
    pub failures: Vec<String>,
    pub zones: Vec<Zone>,
    /// The requests that were served in time in each bin, which is one bar of the chart.
    pub served: Vec<u32>,
    /// The bin in which the fault began, if there was one.
    pub fault_bin: Option<usize>,
}

#[derive(Debug)]
pub(crate) struct Zone {
    /// Empty if all nodes are in one zone.
    pub label: String,
    pub nodes: Vec<NodeLabel>,
}

#[derive(Debug)]
pub(crate) struct NodeLabel {
    /// The node's name and its role or state, such as `n1 CRASHED`.
    pub text: String,
    pub is_up: bool,
}

impl Defeat {
    /// `breach` is the requirement that the run broke.
    pub(super) fn of(postmortem: &Postmortem, attack: &Attack, breach: &Breach) -> Defeat {
        let mut lab_errors = explanation_lines(postmortem, Stage::Error);
        let mut lab_failures = explanation_lines(postmortem, Stage::Failure);
        // If the explanation of a safety violation ends in an error, show that as the failure.
        if breach.is_unsafe() && lab_failures.is_empty() {
            lab_failures.extend(lab_errors.pop());
        }

        let session = &postmortem.session;
        let assessment = Assessment::of(session);
        Defeat {
            moment: format!("seed {}, at {}", session.seed(), instant(assessment.now)),
            faults: fault_sentences(postmortem, attack),
            errors: error_sentences(postmortem, lab_errors),
            failures: failure_sentences(postmortem, breach, lab_failures),
            zones: zones(session),
            served: served_per_bin(&assessment),
            fault_bin: assessment.fault().map(|assessed| (assessed.fault.at.0 / BIN.0) as usize),
        }
    }
}

fn fault_sentences(postmortem: &Postmortem, attack: &Attack) -> Vec<String> {
    let lab_faults = explanation_lines(postmortem, Stage::Fault);
    if lab_faults.is_empty() { vec![default_fault(postmortem, attack)] } else { lab_faults }
}

/// Prefers the figures that were measured for the *losses*, the learner's choices that allowed the
/// defeat. They are closer to those choices than `lab_errors` are.
fn error_sentences(postmortem: &Postmortem, lab_errors: Vec<String>) -> Vec<String> {
    let figures: Vec<String> = postmortem
        .losses()
        .filter_map(|loss| describe_measurement(&loss.measurement))
        .dedup()
        .collect();
    if !figures.is_empty() {
        return figures;
    }
    if !lab_errors.is_empty() {
        return lab_errors;
    }
    vec!["No step lies in between.".to_owned()]
}

/// States the broken requirement.
fn failure_sentences(
    postmortem: &Postmortem,
    breach: &Breach,
    lab_failures: Vec<String>,
) -> Vec<String> {
    // If the design lost through a needless election, say so. The lab would report two leaders, but
    // the old leader is only paused, and the requirement is about the election.
    if let Some(loss) = postmortem.losses().next()
        && let Measurement::Election(delay) = loss.measurement
    {
        return vec![format!("A needless election: a new leader after {}.", latency(delay))];
    }
    match breach {
        Breach::Slo(result) => vec![english::sentence(&describe_missed_slo(result))],
        // The challenge forbids an error that caused no failure.
        Breach::Unexpected(property) if lab_failures.is_empty() => {
            let name = display_names::error_name(property);
            vec![format!("The brief rules out this error: {name}.")]
        }
        Breach::Unexpected(_) | Breach::Unsafe(_) => lab_failures,
    }
}

/// Returns the sentences of the lab's explanation that are about one stage.
fn explanation_lines(postmortem: &Postmortem, stage: Stage) -> Vec<String> {
    let Some((_, explanation)) = &postmortem.explanation else { return Vec::new() };
    explanation
        .lines
        .iter()
        .filter(|line| line.stage == stage)
        .map(|line| line.text.clone())
        .collect()
}

/// Describes the fault if the lab's explanation names none.
fn default_fault(postmortem: &Postmortem, attack: &Attack) -> String {
    let Some(class) = attack.class() else { return "None was injected.".to_owned() };
    // Do not blame the attack if every loss is a slowness that needs no fault.
    let is_slow_anyway = postmortem
        .losses()
        .all(|loss| matches!(loss.measurement, Measurement::Latency(_) | Measurement::Fsync(_)));
    if is_slow_anyway {
        return "None is to blame: the design is too slow by itself.".to_owned();
    }
    format!("{} ({}).", attack.title, class.title())
}

/// Counts the requests served in each bin, as the difference of the counts since its start and end.
fn served_per_bin(assessment: &Assessment<'_>) -> Vec<u32> {
    let served_since = |bin: u64| assessment.counts_since(Instant(bin * BIN.0)).ok;
    let bins = assessment.now.0.div_ceil(BIN.0);
    (0..bins).map(|bin| served_since(bin) - served_since(bin + 1)).collect()
}

/// Groups the nodes by zone, in the order in which the zones first appear.
fn zones(session: &Session) -> Vec<Zone> {
    let scene = session.snapshot();
    let terminology = &session.scenario().protocol.entry().terminology;
    let has_zones = !scene.locations.iter().map(|place| &place.zone).all_equal();

    let mut zones: Vec<Zone> = Vec::new();
    for (node, place) in scene.nodes.iter().zip(scene.locations.iter()) {
        let state = match node.process_state {
            ProcessState::Up => terminology.role(node.status.role).to_string(),
            ProcessState::Paused => "PAUSED".to_owned(),
            ProcessState::Down => "CRASHED".to_owned(),
        };
        let node_label =
            NodeLabel { text: format!("{} {state}", node.address), is_up: node.is_running() };

        let label = if has_zones { format!("zone {}  ", place.zone) } else { String::new() };
        match zones.iter_mut().find(|zone| zone.label == label) {
            Some(zone) => zone.nodes.push(node_label),
            None => zones.push(Zone { label, nodes: vec![node_label] }),
        }
    }
    zones
}

/// Names the attack, and says how each of the learner's choices allowed the defeat. It does not
/// reveal the values that would pass.
pub(super) fn blame(evaluation: &Evaluation, attack: usize, postmortem: &Postmortem) -> String {
    let brief = evaluation.brief;
    let settings = brief.settings(&evaluation.design);
    let mechanisms = postmortem
        .losses()
        .map(|loss| format!("With {}, {}.", settings[loss.option], loss.mechanism))
        .join(" ");
    format!("It lost in \"{}\". {mechanisms}", brief.attacks[attack].title)
}

/// Returns a sentence for the error stage, or `None` if the measurement adds nothing to it.
fn describe_measurement(measurement: &Measurement) -> Option<String> {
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

/// Says what was measured for a missed SLO, and what was required.
fn describe_missed_slo(result: &ObjectiveResult) -> String {
    let within = result.within.map_or_default(|bound| format!(" within {}", format_exact(bound)));
    let window =
        result.window.as_ref().map_or_default(|window| service_levels::window(window) + ", ");
    let measured = service_levels::measured(result);
    let limit = service_levels::limit(result);
    let whose =
        if result.group == "all" { "the".to_owned() } else { format!("{}'s", result.group) };

    let is_measured = result.measured.is_some();
    match result.indicator {
        Indicator::Success if is_measured => {
            format!("{window}{measured} of {whose} requests succeeded{within} (required: {limit})")
        }
        Indicator::Goodput if is_measured => {
            format!("{window}{measured} succeeded{within} (required: {limit})")
        }
        _ => service_levels::describe_objective(result),
    }
}
