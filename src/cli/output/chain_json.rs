//! JSON output for one causal chain. `docs/json.md` describes the fields.
//!
//! A *causal chain* explains one *finding*, which is a property checker's report of a problem. It
//! leads from the injected faults through internal errors to the failures that clients saw. A
//! *containment* is a mechanism that limited the damage, and a *remedy* is a configuration change
//! that a rerun tried as a fix.

use faultlab_analysis::causes::render::fixes;
use faultlab_analysis::causes::{
    Chain, Confirmed, Containment, FailureProbability, Remedies, Remedy,
};
use faultlab_lab::session::scenario_variant::as_written;
use faultlab_lab::{Change, Replay, Session};
use faultlab_protocols::faults;
use faultlab_protocols::oracles::{Finding, Severity};
use serde::Serialize;

use crate::cli::explain_run::ExplainedChain;

#[derive(Debug, Serialize)]
pub(crate) struct ChainJson {
    finding: FindingJson,
    faults: Vec<CauseJson>,
    errors: Vec<ErrorJson>,
    failures: Vec<FindingJson>,
    containment: Vec<ContainmentJson>,
    /// Whether the chain blames a fault, and reruns confirmed every fault that it blames.
    confirmed: bool,
    /// The chain in English.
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
struct FindingJson {
    property: &'static str,
    grade: &'static str,
    subject: String,
    at_us: u64,
    text: String,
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

/// A fault that the chain blames.
#[derive(Debug, Serialize)]
struct CauseJson {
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
    /// Builds the JSON object for a causal chain and its remedies.
    pub(crate) fn of(
        explained: &ExplainedChain,
        session: &Session,
        remedies: Option<&Remedies>,
    ) -> ChainJson {
        let chain = &explained.chain;
        // A `Deviation` is a tolerated error, so no remedies are listed for it.
        let is_violation = chain.finding.grade != Severity::Deviation;
        let tried = match remedies {
            Some(remedies) if is_violation => remedies.of(chain),
            _ => Vec::new(),
        };
        // The latent condition is the weakness that the best preventive change would remove.
        let latent_conditions = Remedies::best_preventive_change(chain, &tried)
            .iter()
            .map(|change| change.weakness_id(&as_written(session)))
            .collect();
        let probability = explained.probability.as_ref();

        ChainJson {
            finding: FindingJson::of(&chain.finding),
            faults: causes(chain, session),
            errors: errors(explained),
            failures: chain.failures.iter().map(FindingJson::of).collect(),
            containment: chain.containment.iter().map(ContainmentJson::of).collect(),
            confirmed: is_confirmed(chain),
            told: chain.tell(session),
            dormant: latent_conditions,
            helps: fixes::summarise_fixes(&tried),
            decided: probability
                .map(|probability| FailureProbabilityJson::of(probability, session, chain)),
            remedies: tried.iter().map(|remedy| RemedyJson::of(remedy, remedies)).collect(),
        }
    }

    /// Iterates over the human-readable strings of the chain, skipping ID fields.
    pub(super) fn texts(&mut self) -> impl Iterator<Item = &mut String> {
        let errors = self.errors.iter_mut().map(|error| &mut error.finding);
        let findings = [&mut self.finding].into_iter().chain(errors).chain(&mut self.failures);
        findings
            .map(|finding| &mut finding.text)
            .chain(self.faults.iter_mut().map(|cause| &mut cause.label))
            .chain(self.containment.iter_mut().map(|containment| &mut containment.text))
            .chain(self.decided.iter_mut().map(|probability| &mut probability.text))
            .chain(&mut self.told)
            .chain(&mut self.helps)
    }
}

fn causes(chain: &Chain, session: &Session) -> Vec<CauseJson> {
    let injected = session.faults();
    let mut causes = Vec::new();
    for cause in &chain.faults {
        let fault = injected.iter().find(|(fault, _)| fault.id == cause.fault);
        causes.push(CauseJson {
            id: cause.fault.to_string(),
            label: fault.map_or_default(|(fault, _)| faults::label(&fault.spec)),
            confirmed: confirmation_id(cause.confirmed),
        });
    }
    causes
}

fn errors(explained: &ExplainedChain) -> Vec<ErrorJson> {
    let errors = explained.chain.errors.iter().zip(&explained.cleared_at);
    errors
        .map(|(error, cleared_at)| ErrorJson {
            finding: FindingJson::of(error),
            until_us: cleared_at.map(|at| at.0),
        })
        .collect()
}

fn is_confirmed(chain: &Chain) -> bool {
    let mut causes = chain.faults.iter();
    !chain.faults.is_empty()
        && causes.all(|cause| matches!(cause.confirmed, Confirmed::ButFor | Confirmed::Minimal))
}

impl FindingJson {
    fn of(finding: &Finding) -> FindingJson {
        FindingJson {
            property: finding.property,
            grade: finding.grade.name(),
            subject: finding.subject.to_string(),
            at_us: finding.at.0,
            text: finding.text.clone(),
        }
    }
}

impl ContainmentJson {
    fn of(containment: &Containment) -> ContainmentJson {
        ContainmentJson {
            by: containment.mechanism,
            text: containment.text.clone(),
            confirmed: containment.confirmed,
        }
    }
}

impl FailureProbabilityJson {
    fn of(
        probability: &FailureProbability,
        session: &Session,
        chain: &Chain,
    ) -> FailureProbabilityJson {
        let samples = probability.samples().into_iter().map(|sample| ProbabilitySampleJson {
            at_us: sample.at.0,
            failed: sample.failed,
            of: sample.of,
        });
        FailureProbabilityJson {
            at_us: probability.moment().map(|at| at.0),
            odds: samples.collect(),
            text: probability.describe(session, chain),
        }
    }
}

impl RemedyJson {
    fn of(remedy: &Remedy, remedies: Option<&Remedies>) -> RemedyJson {
        let (switch, on) = match remedy.change {
            Change::Switch { switch, on } => (Some(switch), Some(on)),
            _ => (None, None),
        };
        let (remaining_failures, original_failures) = remedy.failures;
        let rerun = remedies.and_then(|remedies| remedies.open(&remedy.change));
        RemedyJson {
            change: remedy.change.id(),
            switch,
            on,
            outcome: remedy.outcome.label(),
            left: remaining_failures,
            of: original_failures,
            breaks: remedy.violated_properties.clone(),
            price: remedy.failure_score,
            token: rerun.map_or_default(|session| Replay::of(&session).to_token()),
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
