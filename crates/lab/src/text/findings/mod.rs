//! Puts findings into words. An *oracle* checks a property of the run, and a *finding* is its
//! report of a violation. The finding's *subject* is the node, key or request that it is about, and
//! its *evidence* is the trace records that it cites.
//!
//! | Form | Example |
//! |---|---|
//! | Headline, a short phrase for the symptom | `n1 is a stale leader` |
//! | Question, which opens an explanation | `Why does n1 still act as leader?` |
//! | Statement, which closes it | `n1 has been replaced, but still acts as leader` |
//!
//! `table` has a template of each form for each property, and this module fills in the
//! placeholders. `special` replaces a template if the evidence allows a more specific sentence.

mod bad_read;
mod special;
mod table;

pub use bad_read::{BadRead, Flaw};
use faultlab_protocols::mechanisms;
use faultlab_protocols::oracles::errors::atomic_commit::in_doubt;
use faultlab_protocols::oracles::errors::{generals_ic2, lagging_replica};
use faultlab_protocols::oracles::finding_facts::Evidence;
use faultlab_protocols::oracles::progress::consensus_progress;
use faultlab_protocols::oracles::{Finding, Severity, Subject, display_names};
use faultlab_sim::{Address, EventId, EventKind, ProtocolEvent};
use table::{TABLE, Wording};

use super::durations::instant;
use super::values::ValueNames;
use crate::Session;

/// The question that opens an explanation, and the statement that closes it.
pub struct FailureText {
    pub question: String,
    /// Without a capital or a full stop.
    pub statement: String,
    pub sequel: Option<Sequel>,
}

/// A further statement, which follows the one about the finding itself.
pub struct Sequel {
    /// Whether clients saw what the statement describes.
    pub is_seen_by_clients: bool,
    pub text: String,
}

impl FailureText {
    pub(super) fn new(question: impl Into<String>, statement: impl Into<String>) -> FailureText {
        FailureText { question: question.into(), statement: statement.into(), sequel: None }
    }

    /// Adds a further statement about something that clients saw.
    fn with_failure(self, text: String) -> FailureText {
        FailureText { sequel: Some(Sequel { is_seen_by_clients: true, text }), ..self }
    }

    /// Adds a further statement about the system's internal state.
    fn with_error(self, text: String) -> FailureText {
        FailureText { sequel: Some(Sequel { is_seen_by_clients: false, text }), ..self }
    }
}

/// Describes a finding by its symptom, and uses the trace records that it cites to be more
/// specific.
pub fn headline(evidence: &Evidence<'_>) -> String {
    let finding = evidence.finding;
    let Some(wording) = wording(finding) else { return finding.text.clone() };
    if let Some(special) = (wording.special_headline)(evidence) {
        return special;
    }
    let raised_in = evidence.records.iter().find(|record| record.id == finding.event);
    fill_evidence(wording.headline, evidence, raised_in.and_then(|record| record.who))
}

/// Describes a participant that is reported as in doubt, but only waits for its disk. Returns
/// `None` for any other finding.
///
/// The trace records an outcome only once it is durable. Until then the oracles count the
/// participant as in doubt, although it has applied the outcome and released its lock.
pub fn unsaved_outcome(session: &Session, finding: &Finding) -> Option<String> {
    let kinds = [&in_doubt::IN_DOUBT, &in_doubt::AC5, &in_doubt::NON_BLOCKING];
    if !kinds.iter().any(|kind| kind.property == finding.property) {
        return None;
    }
    let Subject::Node(node) = finding.subject else { return None };
    let transaction =
        session.evidence(finding).records.iter().find_map(|record| match record.what {
            EventKind::Noted(ProtocolEvent::TransactionVoted { transaction, .. }) => {
                Some(transaction)
            }
            _ => None,
        })?;
    let is_saving = session.is_saving_outcome(node.node()?, transaction);
    is_saving.then(|| format!("{node} knows an outcome, but has not saved it"))
}

/// Two labels for one violation.
pub struct ViolationLabels {
    /// The label that also names the node or key.
    pub long: String,
    pub short: String,
}

/// Returns the labels for a violation.
pub fn labels(finding: &Finding) -> ViolationLabels {
    let name = display_names::error_name(finding.property);
    let default = match finding.subject {
        Subject::Node(_) | Subject::Pair(..) => "{name}: {who}",
        Subject::Key(_) => "{name} of key {who}",
        _ => "{name}",
    };
    let template = wording(finding).and_then(|wording| wording.label).unwrap_or(default);
    let long = fill_subject(template, finding.subject).replace("{name}", name);
    ViolationLabels { long, short: name.to_owned() }
}

/// Returns the question and the statement for the explanation of a finding.
pub fn failure_text(session: &Session, finding: &Finding, values: &ValueNames) -> FailureText {
    let context = Context { session, evidence: session.evidence(finding), values };
    match wording(finding) {
        Some(wording) => {
            let default =
                FailureText::new(context.fill(wording.question), context.fill(wording.statement));
            (wording.special_statement)(&context, default)
        }
        // The finding is an error that a mechanism contained. Its `property` names the mechanism.
        None if !finding.is_from_oracle() && finding.grade == Severity::Deviation => {
            let mechanism = mechanisms::title(finding.property);
            FailureText::new(
                "Why did nothing fail?",
                format!("the error is contained by {mechanism}"),
            )
        }
        // Only the text of a user's oracle says what it found.
        None => FailureText::new("Why did this happen?", finding.text.clone()),
    }
}

/// Describes a finding in a sentence for a lesson.
pub fn for_lesson(session: &Session, finding: &Finding) -> String {
    let evidence = session.evidence(finding);
    lesson_wording(session, &evidence).unwrap_or_else(|| headline(&evidence))
}

/// Describes those findings that a lesson words differently from a headline.
fn lesson_wording(session: &Session, evidence: &Evidence<'_>) -> Option<String> {
    let property = evidence.finding.property;
    match evidence.records[..] {
        // The node lost acknowledged data in a restart. This is the only case in which the oracle
        // cites exactly two trace records as evidence.
        [acknowledged, _] if property == lagging_replica::KIND.property => {
            let Subject::Node(node) = evidence.finding.subject else { return None };
            let entry = log_index_of(session, acknowledged.id)?;
            Some(format!("{node} restarted without acknowledged writes, such as entry {entry}"))
        }
        // A loyal lieutenant has disobeyed its commander. The value 0 stands for "retreat".
        [order, decision] if property == generals_ic2::KIND.property => {
            let commander = order.who?;
            let lieutenant = decision.who?;
            let EventKind::Noted(ProtocolEvent::Decided { entry, .. }) = &decision.what else {
                return None;
            };
            let retreats = entry.value == 0;
            retreats.then(|| format!("{commander} ordered \"attack\", but {lieutenant} retreats"))
        }
        // Describe a stall (a period without commits) without naming its cause, because the lesson
        // has already named the fault.
        [start] if property == consensus_progress::KIND.property => {
            Some(format!("requests have made no progress since {}", instant(start.at)))
        }
        _ => None,
    }
}

/// Returns the index of the log entry whose commit or acknowledgement is the trace record `event`.
pub fn log_index_of(session: &Session, event: EventId) -> Option<u64> {
    let log_tracker = session.oracles().truth().logs();
    (1..=log_tracker.len()).find(|&index| {
        let entry = log_tracker.get(index);
        entry.is_some_and(|entry| entry.event == event || entry.acknowledged == Some(event))
    })
}

/// Returns what the run's protocol calls its leader.
pub fn leader_title(session: &Session) -> &'static str {
    let is_custom_protocol = false;
    let characteristics = session.scenario().characteristics(is_custom_protocol);
    let is_primary = characteristics.lock_service.is_some() || characteristics.has_views;
    if is_primary { "primary" } else { "leader" }
}

/// Looks up a finding's templates. Returns `None` only for the property of a user's oracle, or for
/// a contained error.
fn wording(finding: &Finding) -> Option<&'static Wording> {
    if !finding.is_from_oracle() {
        return None;
    }
    TABLE.iter().find(|wording| wording.kind.property == finding.property)
}

/// A finding in its run.
struct Context<'a> {
    session: &'a Session,
    evidence: Evidence<'a>,
    values: &'a ValueNames,
}

impl Context<'_> {
    /// Returns the protocol event at which the finding was raised, and its node.
    fn raising_event(&self) -> Option<(Address, &ProtocolEvent)> {
        let record = self.session.record(self.evidence.finding.event)?;
        let EventKind::Noted(event) = &record.what else { return None };
        Some((record.who?, event))
    }

    /// Fills in all placeholders of a question or a statement.
    fn fill(&self, template: &str) -> String {
        let session = self.session;
        let found_at = session.record(self.evidence.finding.event).and_then(|record| record.who);
        let has_ended = session.end_of(self.evidence.finding).is_some();
        let text = template
            .replace("{is}", if has_ended { "was" } else { "is" })
            .replace("{are}", if has_ended { "were" } else { "are" })
            .replace("{does}", if has_ended { "did" } else { "does" })
            .replace("{do}", if has_ended { "did" } else { "do" })
            .replace("{leader}", leader_title(session))
            .replace("{epoch}", session.scenario().protocol.entry().terminology.epoch)
            .replace("{for a while}", if has_ended { " for a while" } else { "" });
        fill_evidence(&text, &self.evidence, found_at)
    }
}

/// Fills in the placeholders that need no session. `found_at` is the node for `{at}`.
fn fill_evidence(template: &str, evidence: &Evidence<'_>, found_at: Option<Address>) -> String {
    let nodes = evidence.nodes();
    let both = if let Some(first) = nodes.first()
        && let Some(second) = nodes.iter().find(|&node| node != first)
    {
        format!("{first} and {second}")
    } else {
        "two nodes".to_owned()
    };
    let at = found_at.map_or_else(|| "a node".to_owned(), |node| node.to_string());

    fill_subject(template, evidence.finding.subject)
        .replace("{at}", &at)
        .replace("{both}", &both)
        .replace("{text}", &evidence.finding.text)
}

/// Fills in `{who}` and `{other}`, or `{number}` if the subject is a slot.
fn fill_subject(template: &str, subject: Subject) -> String {
    let name = match subject {
        Subject::Slot(number) => return template.replace("{number}", &number.to_string()),
        Subject::Node(address) | Subject::Call(address, _) | Subject::Pair(address, _) => {
            address.to_string()
        }
        Subject::Key(key) => format!("k{key}"),
        _ => "a node".to_owned(),
    };
    let other = match subject {
        Subject::Pair(_, other) => other.to_string(),
        _ => "another node".to_owned(),
    };
    template.replace("{who}", &name).replace("{other}", &other)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use faultlab_protocols::oracles::{CATALOGUE, Signal};

    use super::*;

    #[test]
    fn each_property_is_worded_exactly_once() {
        for property in CATALOGUE.iter().map(|it| it.kind.property) {
            let rows = TABLE.iter().filter(|it| it.kind.property == property);
            assert_eq!(rows.count(), 1, "{property}");
        }
        assert_eq!(TABLE.len(), CATALOGUE.len());
    }

    #[test]
    #[ignore = "slow"]
    fn every_placeholder_is_filled_from_the_findings_of_the_built_in_scenarios() {
        let mut worded = BTreeSet::new();
        for (name, text) in faultlab_assets::SCENARIOS {
            let scenario = crate::read_scenario(name, text).expect("valid");
            let end = faultlab_sim::Instant(scenario.until.0.min(30_000_000));
            let mut session = Session::new(scenario, 1);
            session.advance_to(end, 100_000);
            let values = ValueNames::of_run(&session);
            let mut seen = BTreeSet::new();
            for finding in session.signals().filter_map(Signal::raised) {
                if !seen.insert(finding.property) {
                    continue;
                }
                let FailureText { question, statement, .. } =
                    failure_text(&session, finding, &values);
                let label = labels(finding).long;
                for text in [question, statement, label, headline(&session.evidence(finding))] {
                    let has_gap =
                        text.contains('{') || text.contains("  ") || text.starts_with(' ');
                    assert!(!has_gap, "{name}, {}: {text}", finding.property);
                }
            }
            worded.append(&mut seen);
        }
        assert!(worded.len() >= 15, "{worded:?}");
    }
}
