//! The headline's sentence about the topic that the lab follows.

use super::Headline;
use crate::english;
use crate::lab::session::diagram::{Body, FalseValue, Tone};
use crate::lab::text::fault_descriptions::names;
use crate::lab::trace_queries::topics;
use crate::narration::shots::{Report, Topic, Turn};
use crate::oracles::Finding;
use crate::sim::event_and_timer_text::{short_serial, timer_title};
use crate::sim::{Op, Outcome, ProcessState};
use crate::tui::overview::focus::{Focus, Narration};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::theme::StyleRole;

const NAMES_MAX: usize = 4;

fn false_value(summary: &RunSummary<'_>) -> Option<FalseValue> {
    match &summary.diagram.as_ref()?.body {
        Body::Curve(curve) => curve.false_value,
        _ => None,
    }
}

fn name(summary: &RunSummary<'_>, topic: Topic, op: Option<Op>) -> String {
    let session = summary.moment.session;
    let [election, upkeep] = session.facts().topic_words;
    match (topic, op) {
        (Topic::Request(client, _), Some(Op::Read { key })) => format!("{client}'s read of k{key}"),
        (Topic::Request(client, serial), _) if session.facts().runs_transactions => {
            format!("transaction {} of {client}", short_serial(serial))
        }
        (Topic::Request(client, _), Some(op)) => format!("{client}'s write to k{}", op.key()),
        (Topic::Request(client, _), None) => format!("a request of {client}"),
        (Topic::Instance(word, number), _) => format!("{word} {number}"),
        (Topic::Election, _) => election.to_owned(),
        (Topic::Leadership, _) => upkeep.to_owned(),
        (Topic::Update { key, .. }, _) => match false_value(summary) {
            Some(FalseValue::Forged) => format!("the forged update of k{key}"),
            Some(FalseValue::Corrupt) => format!("the corrupt value of k{key}"),
            None => format!("the update of k{key}"),
        },
        (Topic::Member(node), _) => format!("{upkeep} of n{node}"),
        (Topic::Background, _) => "the nodes' periodic messages".to_owned(),
    }
}

/// Returns whether every running node has the followed update, if an update is followed.
pub(super) fn has_spread(summary: &RunSummary<'_>) -> Option<bool> {
    matches!(summary.shot()?.topic(), Topic::Update { .. }).then_some(())?;
    let Body::Curve(curve) = &summary.diagram.as_ref()?.body else { return None };
    let mut nodes = summary.moment.scene.nodes.iter().zip(&curve.marks);
    // A partitioned node may have a newer value of its own, which is no convergence.
    let is_split = summary.moment.scene.links.iter().any(|it| it.cut);
    let arrivals = &summary.shot()?.followed.arrivals;
    Some(nodes.all(|(node, mark)| {
        let is_reached =
            !is_split || arrivals.binary_search_by_key(&node.address, |it| it.0).is_ok();
        node.life != ProcessState::Up || mark.is_some_and(|it| it.tone != Tone::Muted) && is_reached
    }))
}

/// Returns whether a finding is a passing doubt about another member than the followed one.
pub(super) fn is_of_other_member(summary: &RunSummary<'_>, finding: &Finding) -> bool {
    let Some(Topic::Member(followed)) = summary.topic.filter(|_| summary.is_playing) else {
        return false;
    };
    let topic = topics::of(summary.moment.session, finding.event);
    !finding.is_safety() && matches!(topic, Topic::Member(other) if other != followed)
}

/// Returns whether the latest report is of a leader that has been deposed since.
pub(in crate::tui) fn is_deposed(summary: &RunSummary<'_>) -> bool {
    let Some(report) = summary.focus.and_then(Focus::report) else { return false };
    let leaders = &summary.assessment.cluster.leaders;
    matches!(report.turn, Turn::Leads(role, _) if role.is_alone())
        && !leaders.iter().any(|(leader, _)| report.who.contains(leader))
}

/// Returns whether a turn is a success, which would seem to deny the failure that is told above it.
fn belies_headline(summary: &RunSummary<'_>, turn: Turn) -> bool {
    let is_success = matches!(
        turn,
        Turn::Returns(Outcome::Read(_) | Outcome::Written) | Turn::Concludes { commits: true }
    );
    // The headline may lag behind the run.
    is_success
        && (summary.assessment.failure().is_some_and(|failure| !failure.is_over)
            || Headline::shown(summary).ink == StyleRole::Failure)
}

/// Names the topic, and then tells each of its turns.
pub(in crate::tui) fn told(summary: &RunSummary<'_>) -> Option<String> {
    if summary.narration.is_some_and(Narration::has_stage) {
        return None;
    }
    let (shot, run) = (summary.shot()?, summary.moment);
    let topic = shot.topic();
    let name = name(summary, topic, shot.op);
    let focus = summary.focus?;
    if focus.is_withdrawn || !summary.is_playing && is_deposed(summary) {
        return None;
    }
    let report = focus.report().filter(|report| !belies_headline(summary, report.turn));
    let Some(Report { turn, who, told_by, .. }) = report else {
        return Some(match shot.timeouts.first().filter(|_| topic == Topic::Election) {
            Some(it) => format!("The {} is running out at {}.", timer_title(it.timer), it.node),
            None => format!("Following {name}."),
        });
    };
    let nodes = names(who, NAMES_MAX);
    let member = if let Topic::Member(node) = topic { node } else { 0 };
    Some(english::sentence(&match turn {
        Turn::TimesOut(timer) if topic == Topic::Election => {
            format!("the {} expired at {nodes}, which started {name}", timer_title(timer))
        }
        Turn::TimesOut(timer) => {
            let awaited = run.session.facts().awaited(timer)?;
            format!("{name}: {nodes} timed out waiting for {awaited}")
        }
        Turn::Leads(role, epoch) => match (run.words().role(*role), run.words().epoch(*epoch)) {
            (role, epoch) if epoch.is_empty() => format!("{nodes} became {role}"),
            (role, epoch) => format!("{nodes} became {role} for {epoch}"),
        },
        Turn::Decides => format!("{name}: {nodes} decided"),
        // Without the sender, a timeout just before would seem to have decided the outcome.
        Turn::Concludes { commits } => match (told_by, commits) {
            (Some(sender), true) => format!("{name}: {sender}'s Commit reached {nodes}"),
            (Some(sender), false) => format!("{name}: {sender}'s Abort reached {nodes}"),
            (None, true) => format!("{nodes} committed {name}"),
            (None, false) => format!("{nodes} aborted {name}"),
        },
        Turn::Returns(Outcome::Read(Some(value))) => {
            format!("{name} returned {}", run.session.names().value(*value))
        }
        Turn::Returns(Outcome::Read(None)) => format!("{name} found no value"),
        Turn::Returns(Outcome::Written) => format!("{name} succeeded"),
        Turn::Returns(_) if run.session.facts().decides_once => {
            format!("{name} was declined, as a value is already chosen")
        }
        Turn::Returns(_) => format!("{name} was rejected"),
        Turn::GivesUp => format!("{nodes} gave up waiting for a response"),
        Turn::Stores => format!("{name} spread to {nodes}"),
        Turn::Suspects => format!("{nodes} began to suspect n{member}"),
        Turn::DeclaresDead => format!("{nodes} declared n{member} dead"),
        Turn::Trusts => format!("{nodes} learned that n{member} is alive"),
        Turn::Equivocates => format!("{name}: {nodes} sent its peers conflicting messages"),
        Turn::Violates => format!("{name} violated a guarantee"),
    }))
}
