//! JSON output for one causal chain: its faults, errors, failures and remedies, and when the
//! failure became likely.

use serde::Serialize;

use crate::causes::counterfactual::remedy_search;
use crate::causes::{Chain, Confirmed, Containment, FailureProbability, Remedies, Remedy};
use crate::cli::explain_run::ExplainedChain;
use crate::faults;
use crate::lab::session::scenario_variant::as_written;
use crate::lab::{Change, Replay, Session};
use crate::oracles::{Finding, Severity};

#[derive(Debug, Serialize)]
struct FindingJson {
    property: &'static str,
    grade: &'static str,
    subject: String,
    at_us: u64,
    text: String,
}

#[derive(Debug, Serialize)]
pub struct ChainJson {
    finding: FindingJson,
    faults: Vec<Cause>,
    errors: Vec<ErrorJson>,
    failures: Vec<FindingJson>,
    containment: Vec<ContainmentJson>,
    confirmed: bool,
    told: Vec<String>,
    /// Names of the latent conditions without which the failure would not have happened.
    dormant: Vec<String>,
    /// The result of rerunning with each candidate fix, best first.
    remedies: Vec<RemedyJson>,
    /// A summary of `remedies` in at most three sentences.
    helps: Vec<String>,
    /// The failure probability over time; null if it was not estimated.
    decided: Option<FailureProbabilityJson>,
}

#[derive(Debug, Serialize)]
struct RemedyJson {
    change: String,
    /// The name of the mechanism switch that the remedy toggles, if any. The field `on` holds the
    /// switch's new state.
    switch: Option<&'static str>,
    on: Option<bool>,
    outcome: &'static str,
    /// Number of the causal chain's failures that still occur in a rerun with this remedy. The next
    /// field, `of`, is the number of failures in the original run.
    left: u32,
    of: u32,
    /// Guarantees that held in the original run but are violated in the rerun with this change.
    breaks: Vec<&'static str>,
    /// A weighted count of the failures that remain in the rerun with this remedy; lower is better.
    /// A request without a response counts as four failures.
    price: u32,
    /// Replay token of the rerun with this remedy applied.
    token: String,
}

#[derive(Debug, Serialize)]
struct ErrorJson {
    #[serde(flatten)]
    finding: FindingJson,
    /// When the error cleared; null if it lasted until the end of the run.
    until_us: Option<u64>,
}

#[derive(Debug, Serialize)]
struct FailureProbabilityJson {
    /// When the failure became likely: the end of the sampling interval in which its probability
    /// rose most. Null if the probability never rose by at least one third in one interval.
    at_us: Option<u64>,
    /// The samples of the failure probability. For each, the run is continued from one point in
    /// time with several other seeds, and the reruns that fail are counted.
    odds: Vec<ProbabilitySampleJson>,
    text: String,
}

#[derive(Debug, Serialize)]
struct ProbabilitySampleJson {
    at_us: u64,
    failed: u32,
    of: u32,
}

#[derive(Debug, Serialize)]
struct Cause {
    id: String,
    label: String,
    confirmed: &'static str,
}

#[derive(Debug, Serialize)]
struct ContainmentJson {
    by: &'static str,
    text: String,
    confirmed: Option<bool>,
}

impl ChainJson {
    /// Iterates over the human-readable strings of the chain, skipping ID fields.
    pub(super) fn texts(&mut self) -> impl Iterator<Item = &mut String> {
        let errors = self.errors.iter_mut().map(|error| &mut error.finding);
        let findings = [&mut self.finding].into_iter().chain(errors).chain(&mut self.failures);
        findings
            .map(|finding| &mut finding.text)
            .chain(self.faults.iter_mut().map(|cause| &mut cause.label))
            .chain(self.containment.iter_mut().map(|container| &mut container.text))
            .chain(self.decided.iter_mut().map(|decided| &mut decided.text))
            .chain(&mut self.told)
            .chain(&mut self.helps)
    }
}

impl FindingJson {
    fn of(finding: &Finding) -> FindingJson {
        FindingJson {
            property: finding.property,
            grade: finding.grade.word(),
            subject: finding.subject.to_string(),
            at_us: finding.at.0,
            text: finding.text.clone(),
        }
    }
}

impl FailureProbabilityJson {
    fn of(
        decided: &FailureProbability,
        session: &Session,
        chain: &Chain,
    ) -> FailureProbabilityJson {
        let odds = decided.odds().into_iter();
        FailureProbabilityJson {
            at_us: decided.moment().map(|at| at.0),
            odds: odds
                .map(|o| ProbabilitySampleJson { at_us: o.at.0, failed: o.failed, of: o.of })
                .collect(),
            text: decided.tell(session, chain),
        }
    }
}

impl ChainJson {
    /// Builds the JSON object for a causal chain and its remedies.
    pub fn of(
        explained: &ExplainedChain,
        session: &Session,
        remedies: Option<&Remedies>,
    ) -> ChainJson {
        let (chain, known) = (&explained.chain, session.faults());
        let causes = chain.faults.iter().map(|named| {
            let fault = known.iter().find(|(fault, _)| fault.id == named.fault);
            Cause {
                id: named.fault.to_string(),
                label: fault.map_or_else(String::new, |(fault, _)| faults::label(&fault.spec)),
                confirmed: confirmation_id(named.confirmed),
            }
        });
        let container = |stopped: &Containment| ContainmentJson {
            by: stopped.by,
            text: stopped.text.clone(),
            confirmed: stopped.confirmed,
        };
        let errors = chain.errors.iter().zip(&explained.cleared_at).map(|(error, end)| ErrorJson {
            finding: FindingJson::of(error),
            until_us: end.map(|end| end.0),
        });
        let fails = chain.finding.grade != Severity::Deviation;
        let remedies = remedies.filter(|_| fails);
        let tried = remedies.map_or_else(Vec::new, |remedies| remedies.of(chain));
        let latent = Remedies::best_preventive_change(chain, &tried);
        let sure = |c: Confirmed| matches!(c, Confirmed::ButFor | Confirmed::Minimal);
        ChainJson {
            finding: FindingJson::of(&chain.finding),
            faults: causes.collect(),
            errors: errors.collect(),
            failures: chain.failures.iter().map(FindingJson::of).collect(),
            containment: chain.containment.iter().map(container).collect(),
            confirmed: !chain.faults.is_empty() && chain.faults.iter().all(|f| sure(f.confirmed)),
            told: chain.tell(session),
            dormant: latent.iter().map(|change| change.weakness_id(&as_written(session))).collect(),
            helps: remedy_search::tell(&tried),
            decided: explained
                .probability
                .as_ref()
                .map(|d| FailureProbabilityJson::of(d, session, chain)),
            remedies: tried.iter().map(|remedy| RemedyJson::of(remedy, remedies)).collect(),
        }
    }
}

impl RemedyJson {
    fn of(remedy: &Remedy, remedies: Option<&Remedies>) -> RemedyJson {
        let (switch, on) = match remedy.change {
            Change::Switch { switch, on } => (Some(switch), Some(on)),
            _ => (None, None),
        };
        let opened = remedies.and_then(|remedies| remedies.open(&remedy.change));
        RemedyJson {
            change: remedy.change.id(),
            switch,
            on,
            outcome: remedy.outcome.word(),
            left: remedy.left.0,
            of: remedy.left.1,
            breaks: remedy.breaks.clone(),
            price: remedy.price,
            token: opened.map_or_else(String::new, |session| Replay::of(&session).to_token()),
        }
    }
}

/// Returns the JSON value that describes how a cause was confirmed.
const fn confirmation_id(confirmed: Confirmed) -> &'static str {
    match confirmed {
        Confirmed::Proposed => "proposed",
        Confirmed::ButFor => "but-for",
        Confirmed::Minimal => "minimal",
        Confirmed::Unconfirmed => "unconfirmed",
    }
}
