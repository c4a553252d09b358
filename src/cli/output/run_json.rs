//! The result of a run as a JSON object. `docs/json.md` describes the fields.
//!
//! A *verdict* is a property checker's result for the whole run. A *chain* explains how faults led
//! to a failure. A *switch* turns a fault-tolerance mechanism on or off, and a *monitor* checks the
//! health of nodes.

use faultlab_analysis::causes::{self, Remedies};
use faultlab_lab::replay::Digest;
use faultlab_lab::service_levels::Recovery;
use faultlab_lab::{Names, Origin, Replay, ReplayDivergence, Session};
use faultlab_protocols::faults;
use faultlab_protocols::oracles::state::observed_health::Cell;
use faultlab_protocols::oracles::{Severity, Verdict};
use faultlab_sim::{Address, Input};
use serde::Serialize;

use super::chain_json::ChainJson;
use crate::cli::explain_run::{self, ExplainedChain};
use crate::cli::report::CheckedWhatIf;

/// The result of a run, as printed by `--json`.
#[derive(Debug, Serialize)]
pub(crate) struct Outcome {
    scenario: String,
    title: String,
    seed: u64,
    /// A hash of the run, by which a replay is compared with it.
    digest: String,
    events: u64,
    /// The simulated time at the end of the run.
    virtual_us: u64,
    verdicts: Vec<VerdictJson>,
    faults: Vec<FaultJson>,
    /// Mechanism switches that the scenario or the user toggled during the run.
    switches: Vec<SwitchJson>,
    /// The health of each node as seen by each monitor. Empty if there are no monitors.
    views: Vec<MonitorViewJson>,
    chains: Vec<ChainJson>,
    /// Faults that caused no failure.
    harmless: Vec<HarmlessFaultJson>,
    expectations: Vec<ExpectationJson>,
    /// Results of the scenario's `what_if` reruns.
    what_if: Vec<WhatIfJson>,
    /// The replay token, from which the run can be reproduced.
    token: String,
    /// If a replay diverged from the recorded run, an upper bound on when it did; otherwise null.
    parted_by_us: Option<u64>,
}

#[derive(Debug, Serialize)]
struct VerdictJson {
    property: &'static str,
    grade: &'static str,
    verdict: &'static str,
    /// Whether the run gave the property a chance to fail.
    tested: bool,
    at_us: Option<u64>,
    count: u64,
    text: Option<String>,
}

#[derive(Debug, Serialize)]
struct FaultJson {
    id: String,
    label: String,
    /// The fault's id in the scenario; null if the user injected it.
    planned: Option<String>,
    at_us: u64,
    stage: &'static str,
}

#[derive(Debug, Serialize)]
struct SwitchJson {
    switch: &'static str,
    on: bool,
    at_us: u64,
}

/// The time a node spent in each of the four differential-observability states, which combine the
/// clients' view of its health with a monitor's.
#[derive(Debug, Serialize)]
struct MonitorViewJson {
    monitor: String,
    probe: &'static str,
    node: String,
    /// The state at the end of the run.
    cell: &'static str,
    well_us: u64,
    /// Time for which the monitor saw the node as unhealthy but the clients did not (false alarm).
    alarm_us: u64,
    /// Time for which the clients saw the node as unhealthy but the monitor did not (gray failure).
    gray_us: u64,
    /// Time for which both the clients and the monitor saw the node as unhealthy.
    detected_us: u64,
}

#[derive(Debug, Serialize)]
struct HarmlessFaultJson {
    id: String,
    text: String,
}

#[derive(Debug, Serialize)]
struct ExpectationJson {
    expect: String,
    /// Whether the run has enough evidence to confirm or refute the expectation.
    judged: bool,
    met: bool,
}

#[derive(Debug, Serialize)]
struct WhatIfJson {
    change: String,
    expect: String,
    judged: bool,
    met: bool,
}

impl Outcome {
    /// Collects the results of a run up to the session's current time. `what_if` stays empty until
    /// `with_what_ifs` is called.
    pub(crate) fn of(
        name: &str,
        session: &Session,
        divergence: Option<ReplayDivergence>,
        chains: &[ExplainedChain],
        remedies: Option<&Remedies>,
    ) -> Outcome {
        let verdicts = session.oracles().verdicts(session.clock());
        Outcome {
            scenario: name.to_owned(),
            title: session.scenario().title.clone(),
            seed: session.seed(),
            digest: Digest(session.digest()).to_string(),
            events: session.position().steps,
            virtual_us: session.clock().0,
            verdicts: verdicts.iter().map(|verdict| VerdictJson::of(verdict, session)).collect(),
            faults: injected_faults(session),
            switches: toggled_switches(session),
            views: monitor_views(session),
            chains: chains.iter().map(|chain| ChainJson::of(chain, session, remedies)).collect(),
            harmless: harmless_faults(session, chains),
            expectations: expectations(session),
            what_if: Vec::new(),
            token: Replay::of(session).to_token(),
            parted_by_us: divergence.map(|divergence| divergence.by.0),
        }
    }

    /// Replaces node ids with service names in the descriptive texts, but not in id fields.
    pub(crate) fn with_names(mut self, names: &Names) -> Outcome {
        let verdict_texts = self.verdicts.iter_mut().filter_map(|verdict| verdict.text.as_mut());
        let texts = verdict_texts
            .chain(self.faults.iter_mut().map(|fault| &mut fault.label))
            .chain(self.harmless.iter_mut().map(|fault| &mut fault.text))
            .chain(self.chains.iter_mut().flat_map(ChainJson::texts));
        for text in texts {
            *text = names.substitute_names(text);
        }
        self
    }

    /// Adds the `what_if` entries of the scenario, each with whether it was met.
    pub(crate) fn with_what_ifs(mut self, what_ifs: &[CheckedWhatIf]) -> Outcome {
        self.what_if = what_ifs
            .iter()
            .map(|CheckedWhatIf { what_if, is_met, not_judged }| WhatIfJson {
                change: what_if.change.clone(),
                expect: what_if.expect().to_string(),
                judged: not_judged.is_none(),
                met: *is_met,
            })
            .collect();
        self
    }
}

fn injected_faults(session: &Session) -> Vec<FaultJson> {
    let faults = session.faults().into_iter().map(|(fault, status)| FaultJson {
        id: fault.id.to_string(),
        label: faults::label(&fault.spec),
        planned: match fault.origin {
            Origin::Scenario(id) => Some(id),
            Origin::User => None,
        },
        at_us: fault.at.0,
        stage: status.name(),
    });
    faults.collect()
}

fn toggled_switches(session: &Session) -> Vec<SwitchJson> {
    let mut switches = Vec::new();
    for timed in session.journal() {
        if let Input::Set { switch, on } = timed.input
            && timed.at <= session.clock()
        {
            switches.push(SwitchJson { switch, on, at_us: timed.at.0 });
        }
    }
    switches
}

fn expectations(session: &Session) -> Vec<ExpectationJson> {
    let mut results = Vec::new();
    for expectation in &session.scenario().expect {
        let judgement = expectation.judge(session.oracles(), session.clock());
        results.push(ExpectationJson {
            expect: expectation.to_string(),
            met: judgement.is_met(),
            judged: judgement.missing_evidence().is_none(),
        });
    }
    results
}

/// Lists the faults that are not suspected of any harm. A fault is a suspect if it is involved in a
/// chain or, when the harm is unexplained, if it affected any event.
fn harmless_faults(session: &Session, chains: &[ExplainedChain]) -> Vec<HarmlessFaultJson> {
    let mut suspects = explain_run::involved_faults(session, chains);
    if is_harm_unexplained(session) {
        let injected = session.faults().into_iter().map(|(fault, _)| fault.id);
        suspects.extend(injected.filter(|fault| session.activation_of(*fault).is_some()));
    }
    causes::harmless(session, &suspects)
        .into_iter()
        .map(|(id, text)| HarmlessFaultJson { id: id.to_string(), text })
        .collect()
}

/// Returns whether the faults degraded a service graph without violating a guarantee. Cause
/// analysis then does not run, so it is unknown which faults were harmless.
fn is_harm_unexplained(session: &Session) -> bool {
    let Some(recorder) = session.service_levels() else { return false };
    let is_degraded = recorder.levels(session.clock()).overall().recovery > Recovery::Unaffected;
    let is_violated =
        |verdict: &Verdict| verdict.severity != Severity::Deviation && verdict.count > 0;
    is_degraded && !session.verdicts().iter().any(is_violated)
}

/// Lists, for each node and monitor, the time spent healthy, in a false alarm, in a gray failure
/// and in a detected failure.
fn monitor_views(session: &Session) -> Vec<MonitorViewJson> {
    let cluster = session.oracles().truth();
    let mut views = Vec::new();
    for node in (1..=cluster.nodes()).map(Address::Node) {
        for (config, health) in cluster.observed_health().of(node) {
            let micros_in = |state| health.time_in(state, session.clock()).0;
            views.push(MonitorViewJson {
                monitor: config.monitor.to_string(),
                probe: config.probe,
                node: node.to_string(),
                cell: health.cell.label(),
                well_us: micros_in(Cell::Healthy),
                alarm_us: micros_in(Cell::Alarm),
                gray_us: micros_in(Cell::Gray),
                detected_us: micros_in(Cell::Detected),
            });
        }
    }
    views
}

impl VerdictJson {
    fn of(verdict: &Verdict, session: &Session) -> VerdictJson {
        let truth = session.oracles().truth();
        VerdictJson {
            property: verdict.property,
            grade: verdict.severity.name(),
            verdict: verdict.name(),
            tested: verdict.first.is_some()
                || faultlab_protocols::oracles::evidence::is_tested(
                    verdict.property,
                    truth,
                    session.clock(),
                ),
            at_us: verdict.at.map(|at| at.0),
            count: verdict.count,
            text: verdict.first.as_ref().map(|finding| finding.text.clone()),
        }
    }
}
