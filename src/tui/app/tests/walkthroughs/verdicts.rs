//! Holds the words of a verdict to the witness and to the oracles' signals.

use faultlab_lab::{FaultStatus, Session};
use faultlab_protocols::faults;
use faultlab_protocols::oracles::Signal;
use faultlab_sim::{ClientReport, EventKind, Instant, Outcome, ProtocolEvent, Span};

use super::super::witness::{Fate, Witness};
use crate::tui::overview::headline::Headline;

const BYZANTINE_TOLERANT: [&str; 4] = ["pbft", "tendermint", "hotstuff", "generals"];

/// Returns whether the word fits the verdict, and neither calls a lie tolerated by chance.
fn has_right_word(session: &Session, headline: &Headline) -> bool {
    let [verdict, _] = &headline.explanation;
    let words: &[&str] = match headline.status.as_str() {
        "TOLERATED" => &["Tolerated"],
        "UNHARMED" => &["Unharmed"],
        "RECOVERED" => &["Recovered"],
        "DEGRADED" => &["Degraded", "Stalled", "Undetected", "Detected by", "A running node"],
        _ => &[""],
    };
    let has_liar = session.faults().iter().any(|(fault, status)| {
        *status == FaultStatus::Active && faults::class(&fault.spec).title() == "Byzantine"
    });
    let is_lucky =
        has_liar && !BYZANTINE_TOLERANT.contains(&session.scenario().protocol.entry().name);
    words.iter().any(|word| verdict.starts_with(word))
        && !(is_lucky && verdict.starts_with("Tolerated"))
}

/// Returns `false` for a sentence that is no verdict at all.
pub(crate) fn is_true(session: &Session, seen: &Witness, headline: &Headline) -> bool {
    let [verdict, _] = &headline.explanation;
    let newest = seen.latest_fault().expect("a fault");
    if verdict.starts_with("No effect so far") || !newest.has_acted {
        return verdict.starts_with("No effect so far") && !newest.has_acted;
    }
    let findings: Vec<_> = session.signals().filter_map(Signal::raised).collect();
    let is_unsafe =
        |since: Instant| findings.iter().any(|finding| finding.is_safety() && finding.at >= since);
    let stands = |property: &str| {
        session.active_findings().iter().any(|finding| finding.property == property)
    };
    if is_unsafe(newest.injected) && !verdict.starts_with("Unsafe") {
        return false;
    }
    if !has_right_word(session, headline) {
        return false;
    }
    let failed = seen.count(seen.since(), Fate::Failed);
    let slow = seen.count(seen.since(), Fate::Slow) + seen.overdue();
    let mut lately =
        session.newest_records().take_while(|record| record.at + Span::secs(1) > seen.now);
    let writes = lately.any(|record| {
        matches!(
            record.what,
            EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. })
        )
    });
    let mut since_fault =
        session.newest_records().take_while(|record| record.at >= newest.injected);
    match verdict.split([':', '.']).next().unwrap_or_default() {
        "Unsafe" => is_unsafe(newest.injected),
        "Unsafe earlier" => is_unsafe(Instant::ZERO),
        "Tolerated" | "Unharmed in this run" => failed + slow == 0,
        "Tolerated, with delays" => failed == 0 && slow > 0,
        "Delayed, but safe in this run" => failed == 0,
        "Recovered, and safe" | "Recovered" => seen.overdue() == 0,
        "Degraded, but safe" => failed + slow > 0,
        "Stopped, but safe" => {
            !writes && failed + slow > 0 && verdict.contains("locked") == stands("in doubt")
        }
        "Safe, and keys are unlocked" => !writes && !stands("in doubt"),
        "Stalled" => session
            .verdicts()
            .iter()
            .any(|checked| checked.state != faultlab_protocols::oracles::State::Held),
        "Detected" => session
            .newest_records()
            .any(|record| matches!(record.what, EventKind::Noted(ProtocolEvent::Suspects(_)))),
        "Undetected outage" | "Detected by the monitor, not by phi" => {
            failed > 0 && !stands("false suspicion")
        }
        "Not detected yet" => !since_fault
            .any(|record| matches!(record.what, EventKind::Noted(ProtocolEvent::DeclaredDead(_)))),
        other if other.starts_with("Serving, but the replicas differ") => {
            let checked = session.verdicts();
            let converges = checked.iter().find(|own| own.property == "converges");
            failed == 0
                && converges
                    .is_some_and(|own| own.state != faultlab_protocols::oracles::State::Held)
        }
        other if other.starts_with("Serving, but") => {
            failed == 0
                && (stands("lacks acknowledged data")
                    || session.snapshot().nodes.iter().any(|node| node.inbox > 1))
        }
        other if other.starts_with("Writes have stopped") => !writes,
        other if other.starts_with("A running node is suspected") => stands("false suspicion"),
        _ => false,
    }
}
