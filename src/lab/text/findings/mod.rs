//! Words a finding: briefly, as a question, and as a statement. `table` has the words for each property.

mod bad_read;
mod special;
mod table;

pub(crate) use bad_read::{BadRead, Flaw};
use table::{TABLE, Wording};

use super::durations::instant;
use super::values::ValueNames;
use crate::lab::Session;
use crate::mechanisms;
use crate::oracles::errors::{generals_ic2, lagging_replica};
use crate::oracles::finding_facts::Evidence;
use crate::oracles::progress::consensus_progress;
use crate::oracles::{Finding, Kind, Severity, Subject, display_names};
use crate::sim::{Address, EventId, EventKind, ProtocolEvent};

pub(crate) struct Said {
    pub question: String,
    /// Without a capital or a full stop.
    pub statement: String,
    /// A further statement, and whether it is about something that clients saw.
    pub sequel: Option<(bool, String)>,
}

impl Said {
    pub(super) fn new(question: impl Into<String>, statement: impl Into<String>) -> Said {
        Said { question: question.into(), statement: statement.into(), sequel: None }
    }
}

/// A finding in its run.
struct Context<'a> {
    session: &'a Session,
    evidence: Evidence<'a>,
    values: &'a ValueNames,
}

impl Context<'_> {
    /// Returns the protocol event at which the finding was raised, and its node.
    fn last_note(&self) -> Option<(Address, &ProtocolEvent)> {
        let record = self.session.record(self.evidence.finding.event)?;
        let EventKind::Noted(note) = &record.what else { return None };
        Some((record.who?, note))
    }

    fn fill(&self, template: &str) -> String {
        let session = self.session;
        let at = session.record(self.evidence.finding.event).and_then(|it| it.who);
        let has_ended = session.end_of(self.evidence.finding).is_some();
        let text = template
            .replace("{is}", if has_ended { "was" } else { "is" })
            .replace("{are}", if has_ended { "were" } else { "are" })
            .replace("{does}", if has_ended { "did" } else { "does" })
            .replace("{do}", if has_ended { "did" } else { "do" })
            .replace("{leader}", leader_title(session))
            .replace("{epoch}", session.scenario().protocol.entry().words.epoch)
            .replace("{for a while}", if has_ended { " for a while" } else { "" });
        fill(&text, &self.evidence, at)
    }
}

/// Returns `None` only for the property of a user's oracle, or for a contained error.
fn wording(finding: &Finding) -> Option<&'static Wording> {
    if !finding.is_from_oracle() {
        return None;
    }
    TABLE.iter().find(|wording| wording.kind.property == finding.property)
}

fn fill_subject(template: &str, subject: Subject) -> String {
    let name = |who: Address| who.to_string();
    let (who, other) = match subject {
        Subject::Node(who) | Subject::Call(who, _) => (name(who), None),
        Subject::Pair(who, other) => (name(who), Some(name(other))),
        Subject::Key(key) => (format!("k{key}"), None),
        Subject::Slot(number) => return template.replace("{number}", &number.to_string()),
        _ => ("a node".to_owned(), None),
    };
    template.replace("{who}", &who).replace("{other}", other.as_deref().unwrap_or("another node"))
}

fn fill(template: &str, evidence: &Evidence<'_>, at: Option<Address>) -> String {
    let nodes = evidence.nodes();
    let both = match nodes.first().zip(nodes.iter().find(|it| Some(*it) != nodes.first())) {
        Some((one, other)) => format!("{one} and {other}"),
        None => "two nodes".to_owned(),
    };
    fill_subject(template, evidence.finding.subject)
        .replace("{at}", &at.map_or_else(|| "a node".to_owned(), |it| it.to_string()))
        .replace("{both}", &both)
        .replace("{text}", &evidence.finding.text)
}

pub(crate) fn leader_title(session: &Session) -> &'static str {
    let characteristics = session.scenario().characteristics(false);
    let is_primary = characteristics.lock_service.is_some() || characteristics.has_views;
    if is_primary { "primary" } else { "leader" }
}

/// Describes a finding by its symptom rather than by the violated property: `stale read of k3`.
pub fn found(finding: &Finding) -> String {
    headline(&Evidence::of(finding, |_| None))
}

/// Describes a finding by its symptom, like [`found`], but uses the trace records that it cites to
/// be more specific.
pub(crate) fn headline(evidence: &Evidence<'_>) -> String {
    let finding = evidence.finding;
    let Some(wording) = wording(finding) else { return finding.text.clone() };
    let at = evidence.records.iter().find(|it| it.id == finding.event).and_then(|it| it.who);
    (wording.special_brief)(evidence).unwrap_or_else(|| fill(wording.brief, evidence, at))
}

/// Returns a long and a short label for a violation. The long one names the node or key.
pub(crate) fn labels(finding: &Finding) -> [String; 2] {
    let name = display_names::error_name(finding.property);
    let template = wording(finding).and_then(|row| row.label).unwrap_or(match finding.subject {
        Subject::Node(_) | Subject::Pair(..) => "{name}: {who}",
        Subject::Key(_) => "{name} of key {who}",
        _ => "{name}",
    });
    [fill_subject(template, finding.subject).replace("{name}", name), name.to_owned()]
}

/// Words a finding for an explanation.
pub(crate) fn said(session: &Session, finding: &Finding, values: &ValueNames) -> Said {
    let context = Context { session, evidence: session.evidence(finding), values };
    match wording(finding) {
        Some(wording) => {
            let usual = Said::new(context.fill(wording.question), context.fill(wording.statement));
            (wording.special_statement)(&context, usual)
        }
        None if !finding.is_from_oracle() && finding.grade == Severity::Deviation => {
            let by = mechanisms::title(finding.property);
            Said::new("Why did nothing fail?", format!("the error is contained by {by}"))
        }
        // Only the text of a user's oracle says what it found.
        None => Said::new("Why did this happen?", finding.text.clone()),
    }
}

/// Describes a finding in a sentence for a lesson.
pub(crate) fn for_lesson(session: &Session, finding: &Finding) -> String {
    let evidence = session.evidence(finding);
    let is = |kind: &Kind| kind.property == finding.property;
    let special = match (finding.subject, &evidence.records[..]) {
        // The node lost acknowledged data in a restart. This is the only case in which the oracle
        // cites exactly two trace records as evidence.
        (Subject::Node(who), [acknowledged, _]) if is(&lagging_replica::KIND) => {
            let entry = log_index_of(session, acknowledged.id);
            entry.map(|entry| {
                format!("{who} restarted without acknowledged writes, such as entry {entry}")
            })
        }
        (_, [ordered, obeyed]) if is(&generals_ic2::KIND) => {
            match (ordered.who, obeyed.who, &obeyed.what) {
                (
                    Some(who),
                    Some(other),
                    EventKind::Noted(ProtocolEvent::Decided { entry, .. }),
                ) if entry.value == 0 => {
                    Some(format!("{who} ordered \"attack\", but {other} retreats"))
                }
                _ => None,
            }
        }
        // Describe a stall (a period without commits) without naming its cause, because the lesson
        // has already named the fault.
        (_, [since]) if is(&consensus_progress::KIND) => {
            Some(format!("requests have made no progress since {}", instant(since.at)))
        }
        _ => None,
    };
    special.unwrap_or_else(|| headline(&evidence))
}

/// Returns the index of the log entry whose commit or acknowledgement is the trace record `event`.
pub(crate) fn log_index_of(session: &Session, event: EventId) -> Option<u64> {
    let log_tracker = session.panel().truth().logs();
    (1..=log_tracker.len()).find(|slot| {
        log_tracker.get(*slot).is_some_and(|it| it.event == event || it.acknowledged == Some(event))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::scenario::builtin;
    use crate::oracles::CATALOGUE;
    use crate::oracles::Signal;
    use std::collections::BTreeSet;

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
        for (name, text) in builtin::SCENARIOS {
            let scenario = crate::lab::read_scenario(name, text).expect("valid");
            let end = crate::sim::Instant(scenario.until.0.min(30_000_000));
            let mut session = Session::new(scenario, 1);
            session.advance_to(end, 100_000);
            let values = ValueNames::of_run(&session);
            let mut seen = BTreeSet::new();
            for finding in session.signals().filter_map(Signal::raised) {
                if !seen.insert(finding.property) {
                    continue;
                }
                let Said { question, statement, .. } = said(&session, finding, &values);
                let [label, _] = labels(finding);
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
