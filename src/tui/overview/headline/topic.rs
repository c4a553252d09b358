//! The headline's sentence about the topic that the picture follows, such as one request or an
//! election.
//!
//! At first the sentence only names the topic: "Following c1's write to k2." Then it gives each
//! `Report` of the topic's progress: "c1's write to k2 succeeded." The reports come from the
//! `Shot`, which is the lab's plan for showing the topic.

use faultlab_analysis::narration::shots::{Report, Shot, TurningPointKind};
use faultlab_lab::text::fault_descriptions::names;
use faultlab_lab::trace_queries::topics;
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::protocols::common::diagram::{Body, FalseValue, Tone};
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::event_and_timer_text::{short_serial, timer_title};
use faultlab_sim::{Address, Op, Outcome};
use faultlab_support::english;

use super::Headline;
use crate::tui::overview::focus::{Focus, Narration};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::theme::StyleRole;

/// Maximum number of nodes that a sentence lists by name.
const NAMES_MAX: usize = 4;

/// Returns the sentence about the followed topic. There is none while the lab explains a fault
/// step by step, or if the latest report is no longer true.
pub(in crate::tui) fn sentence(summary: &RunSummary<'_>) -> Option<String> {
    if summary.narration.is_some_and(Narration::controls_picture) {
        return None;
    }
    let shot = summary.shot()?;
    let focus = summary.focus?;
    if focus.is_withdrawn {
        return None;
    }
    // A playing run keeps "n2 became leader" until it has been read, even if n2 no longer leads. A
    // paused run shows only what is true now.
    if !summary.is_playing && is_deposed(summary) {
        return None;
    }

    match focus.report() {
        Some(report) if !contradicts_headline(summary, report.turn) => {
            describe_report(summary, shot, report).map(|clause| english::sentence(&clause))
        }
        _ => Some(introduction(summary, shot)),
    }
}

/// Returns the sentence for a topic that has nothing to report.
fn introduction(summary: &RunSummary<'_>, shot: &Shot) -> String {
    match shot.timeouts.first() {
        Some(timeout) if shot.topic() == Topic::Election => {
            format!("The {} is running out at {}.", timer_title(timeout.timer), timeout.node)
        }
        _ => format!("Following {}.", topic_name(summary, shot)),
    }
}

/// Describes a report as a clause. Returns `None` for a timeout that the protocol does not explain.
fn describe_report(summary: &RunSummary<'_>, shot: &Shot, report: &Report) -> Option<String> {
    let session = summary.session();
    let topic = shot.topic();
    let name = topic_name(summary, shot);
    let nodes = names(&report.nodes, NAMES_MAX);
    // The number of the node whose health is the topic. Only the reports about suspicion use it.
    let member = if let Topic::Member(node) = topic { node } else { 0 };

    Some(match report.turn {
        TurningPointKind::TimesOut(timer) if topic == Topic::Election => {
            format!("the {} expired at {nodes}, which started {name}", timer_title(timer))
        }
        TurningPointKind::TimesOut(timer) => {
            let awaited = session.facts().awaited(timer)?;
            format!("{name}: {nodes} timed out waiting for {awaited}")
        }
        TurningPointKind::Leads(role, epoch) => {
            let terminology = summary.view.terminology();
            let role_name = terminology.role(role);
            let epoch_name = terminology.epoch(epoch);
            if epoch_name.is_empty() {
                format!("{nodes} became {role_name}")
            } else {
                format!("{nodes} became {role_name} for {epoch_name}")
            }
        }
        TurningPointKind::Decides => format!("{name}: {nodes} decided"),
        // Name the node that sent the outcome, if there is one. Otherwise a timeout that was
        // reported just before would seem to have decided the outcome.
        TurningPointKind::Concludes { commits } => match report.outcome_sender {
            Some(sender) if commits => format!("{name}: {sender}'s Commit reached {nodes}"),
            Some(sender) => format!("{name}: {sender}'s Abort reached {nodes}"),
            None if commits => format!("{nodes} committed {name}"),
            None => format!("{nodes} aborted {name}"),
        },
        TurningPointKind::Returns(Outcome::Read(Some(value))) => {
            format!("{name} returned {}", session.names().value(value))
        }
        TurningPointKind::Returns(Outcome::Read(None)) => format!("{name} found no value"),
        TurningPointKind::Returns(Outcome::Written) => format!("{name} succeeded"),
        TurningPointKind::Returns(_) if session.facts().decides_once => {
            format!("{name} was declined, as a value is already chosen")
        }
        TurningPointKind::Returns(_) => format!("{name} was rejected"),
        TurningPointKind::GivesUp => format!("{nodes} gave up waiting for a response"),
        TurningPointKind::Stores => format!("{name} spread to {nodes}"),
        TurningPointKind::Suspects => format!("{nodes} began to suspect n{member}"),
        TurningPointKind::DeclaresDead => format!("{nodes} declared n{member} dead"),
        TurningPointKind::Trusts => format!("{nodes} learned that n{member} is alive"),
        TurningPointKind::Equivocates => {
            format!("{name}: {nodes} sent its peers conflicting messages")
        }
        TurningPointKind::Violates => format!("{name} violated a guarantee"),
    })
}

fn topic_name(summary: &RunSummary<'_>, shot: &Shot) -> String {
    let facts = summary.session().facts();
    // The protocol's names for choosing a leader, and for its routine liveness messages.
    let election = facts.topic_words.election;
    let heartbeats = facts.topic_words.heartbeats;
    match shot.topic() {
        Topic::Request(client, serial) => match shot.op {
            Some(Op::Read { key }) => format!("{client}'s read of k{key}"),
            _ if facts.runs_transactions => {
                format!("transaction {} of {client}", short_serial(serial))
            }
            Some(write) => format!("{client}'s write to k{}", write.key()),
            None => format!("a request of {client}"),
        },
        Topic::Instance(noun, number) => format!("{noun} {number}"),
        Topic::Election => election.to_owned(),
        Topic::Leadership => heartbeats.to_owned(),
        Topic::Update { key, .. } => match false_value(summary) {
            Some(FalseValue::Forged) => format!("the forged update of k{key}"),
            Some(FalseValue::Corrupt) => format!("the corrupt value of k{key}"),
            None => format!("the update of k{key}"),
        },
        Topic::Member(node) => format!("{heartbeats} of n{node}"),
        Topic::Background => "the nodes' periodic messages".to_owned(),
    }
}

/// Returns whether the update in the diagram is forged or corrupt, if it is either.
fn false_value(summary: &RunSummary<'_>) -> Option<FalseValue> {
    match &summary.diagram.as_ref()?.body {
        Body::Curve(curve) => curve.false_value,
        _ => None,
    }
}

/// Returns whether the latest report is of a leader that has been deposed since.
pub(in crate::tui) fn is_deposed(summary: &RunSummary<'_>) -> bool {
    let Some(report) = summary.focus.and_then(Focus::report) else { return false };
    let leaders = &summary.assessment.cluster.leaders;
    let became_sole_leader =
        matches!(report.turn, TurningPointKind::Leads(role, _) if role.is_leader_or_primary());
    became_sole_leader && !leaders.iter().any(|(leader, _)| report.nodes.contains(leader))
}

/// Returns whether a report is of a success while the headline reports a failure. The success
/// would then seem to deny that failure.
fn contradicts_headline(summary: &RunSummary<'_>, turn: TurningPointKind) -> bool {
    let is_success = matches!(
        turn,
        TurningPointKind::Returns(Outcome::Read(_) | Outcome::Written)
            | TurningPointKind::Concludes { commits: true }
    );
    if !is_success {
        return false;
    }
    let is_failing = summary.assessment.failure().is_some_and(|failure| !failure.is_over);
    // The headline is held until it has been read, so it may show a failure that is already over.
    is_failing || Headline::shown(summary).style == StyleRole::Failure
}

/// Returns whether every running node has the followed update, or `None` if the topic is not an
/// update.
pub(super) fn has_spread(summary: &RunSummary<'_>) -> Option<bool> {
    let shot = summary.shot()?;
    let Topic::Update { .. } = shot.topic() else { return None };
    let Body::Curve(curve) = &summary.diagram.as_ref()?.body else { return None };
    let scene = summary.snapshot();
    let is_partitioned = scene.links.iter().any(|link| link.cut);

    let mut running = scene.nodes.iter().zip(&curve.marks).filter(|(node, _)| node.is_running());
    Some(running.all(|(node, mark)| {
        // The diagram mutes the mark of a node that has an older value.
        let is_up_to_date = mark.is_some_and(|mark| mark.tone != Tone::Muted);
        // During a partition, a node may look up to date because it has a newer value of its own.
        // So the node counts only if this very update reaches it.
        is_up_to_date && (!is_partitioned || receives_update(shot, node.address))
    }))
}

fn receives_update(shot: &Shot, node: Address) -> bool {
    shot.followed.arrivals.binary_search_by_key(&node, |(receiver, _)| *receiver).is_ok()
}

/// Returns whether the playing picture follows the health of one node, while a finding is about the
/// health of another. Always returns `false` for a safety violation.
pub(super) fn is_about_other_member(summary: &RunSummary<'_>, finding: &Finding) -> bool {
    let Some(Topic::Member(followed)) = summary.topic else { return false };
    if !summary.is_playing || finding.is_safety() {
        return false;
    }
    let finding_topic = topics::of(summary.session(), finding.event);
    matches!(finding_topic, Topic::Member(other) if other != followed)
}
