//! The result of a run as a JSON object.

use serde::Serialize;

use super::chain_json::ChainJson;
use crate::causes::Remedies;
use crate::cli::explain_run;
use crate::cli::explain_run::ExplainedChain;
use crate::lab::replay::Digest;
use crate::lab::service_levels::Recovery;
use crate::lab::{Names, Origin, Replay, ReplayDivergence, Session, WhatIf};
use crate::oracles::state::observed_health::Cell;
use crate::oracles::{Severity, Verdict};
use crate::sim::{Address, Input};
use crate::{causes, faults};

/// The result of a run, as printed by `--json`.
#[derive(Debug, Serialize)]
pub struct Outcome {
    scenario: String,
    title: String,
    seed: u64,
    digest: String,
    events: u64,
    virtual_us: u64,
    verdicts: Vec<VerdictJson>,
    faults: Vec<FaultJson>,
    /// Mechanism switches that the scenario or the user toggled during the run.
    switches: Vec<SwitchJson>,
    /// The health of each node as seen by each monitor. Empty if there are no monitors.
    views: Vec<MonitorViewJson>,
    chains: Vec<ChainJson>,
    /// Faults that caused no failure.
    harmless: Vec<Harmless>,
    expectations: Vec<ExpectationJson>,
    /// Results of the scenario's `what_if` reruns.
    what_if: Vec<WhatIfJson>,
    token: String,
    /// If a replay diverged from the recorded run, an upper bound on when it did; otherwise null.
    parted_by_us: Option<u64>,
}

#[derive(Debug, Serialize)]
struct VerdictJson {
    property: &'static str,
    grade: &'static str,
    verdict: &'static str,
    at_us: Option<u64>,
    count: u64,
    text: Option<String>,
}

#[derive(Debug, Serialize)]
struct FaultJson {
    id: String,
    label: String,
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
struct Harmless {
    id: String,
    text: String,
}

#[derive(Debug, Serialize)]
struct ExpectationJson {
    expect: String,
    judged: bool,
    met: bool,
}

#[derive(Debug, Serialize)]
struct WhatIfJson {
    change: String,
    expect: String,
    met: bool,
}

impl Outcome {
    /// Collects the results of a run up to the session's current time.
    pub fn of(
        name: &str,
        session: &Session,
        parted: Option<ReplayDivergence>,
        (chains, remedies): (&[ExplainedChain], Option<&Remedies>),
    ) -> Outcome {
        let verdicts = session.panel().verdicts(session.clock());
        let scenario = session.scenario();
        let expectations = scenario.expect.iter().map(|expectation| {
            let judgement = expectation.judge(session.panel(), session.clock());
            ExpectationJson {
                expect: expectation.to_string(),
                met: judgement.is_met(),
                judged: judgement.doubt().is_none(),
            }
        });
        let faults = session.faults().into_iter().map(|(fault, stage)| FaultJson {
            id: fault.id.to_string(),
            label: faults::label(&fault.spec),
            planned: match fault.origin {
                Origin::Scenario(id) => Some(id),
                Origin::Hand => None,
            },
            at_us: fault.at.0,
            stage: stage.word(),
        });
        let switches = session.journal().iter().filter_map(|placed| match placed.input {
            Input::Set { switch, on } if placed.at <= session.clock() => {
                Some(SwitchJson { switch, on, at_us: placed.at.0 })
            }
            _ => None,
        });
        let mut involved = explain_run::involved_faults(session, chains);
        if is_harm_unexplained(session) {
            let all = session.faults().into_iter().map(|(fault, _)| fault.id);
            involved.extend(all.filter(|fault| session.activation_of(*fault).is_some()));
        }
        let harmless = causes::harmless(session, &involved).into_iter();
        Outcome {
            scenario: name.to_owned(),
            title: scenario.title.clone(),
            seed: session.seed(),
            digest: Digest(session.digest()).to_string(),
            events: session.position().moves,
            virtual_us: session.clock().0,
            verdicts: verdicts.iter().map(VerdictJson::of).collect(),
            faults: faults.collect(),
            switches: switches.collect(),
            views: monitor_views(session),
            chains: chains.iter().map(|chain| ChainJson::of(chain, session, remedies)).collect(),
            harmless: harmless.map(|(id, text)| Harmless { id: id.to_string(), text }).collect(),
            expectations: expectations.collect(),
            what_if: Vec::new(),
            token: Replay::of(session).to_token(),
            parted_by_us: parted.map(|parted| parted.by.0),
        }
    }

    /// Replaces node ids with service names in the descriptive texts, but not in id fields.
    pub fn with_names(mut self, names: &Names) -> Outcome {
        let texts = self.verdicts.iter_mut().filter_map(|verdict| verdict.text.as_mut());
        texts
            .chain(self.faults.iter_mut().map(|fault| &mut fault.label))
            .chain(self.harmless.iter_mut().map(|fault| &mut fault.text))
            .chain(self.chains.iter_mut().flat_map(ChainJson::texts))
            .for_each(|text| *text = names.tell(text));
        self
    }

    /// Adds the `what_if` entries of the scenario, each with whether it was met.
    pub fn with_what_ifs(mut self, what_if: &[(WhatIf, bool)]) -> Outcome {
        let change = |(one, met): &(WhatIf, bool)| WhatIfJson {
            change: one.change.clone(),
            expect: one.expect().to_string(),
            met: *met,
        };
        self.what_if = what_if.iter().map(change).collect();
        self
    }
}

/// Returns whether the faults degraded a service graph without violating a guarantee. Cause
/// analysis then does not run, so it is unknown which faults were harmless.
fn is_harm_unexplained(session: &Session) -> bool {
    let is_violation = |it: &Verdict| it.grade != Severity::Deviation && it.count > 0;
    session.service_levels().is_some_and(|recorder| {
        recorder.levels(session.clock()).overall().recovery > Recovery::Unaffected
            && !session.verdicts().iter().any(is_violation)
    })
}

/// Lists, for each node and monitor, the time spent healthy, in a false alarm, in a gray failure
/// and in a detected failure.
fn monitor_views(session: &Session) -> Vec<MonitorViewJson> {
    let (truth, now) = (session.panel().truth(), session.clock());
    let of_node = |node: Address| {
        truth.observed_health().of(node).map(move |(view, active)| {
            let [well_us, alarm_us, gray_us, detected_us] =
                Cell::ALL.map(|cell| active.time_in(cell, now).0);
            let (monitor, probe, cell) = (view.monitor.to_string(), view.probe, active.cell.word());
            let node = node.to_string();
            MonitorViewJson { monitor, probe, node, cell, well_us, alarm_us, gray_us, detected_us }
        })
    };
    (1..=truth.nodes()).map(Address::Node).flat_map(of_node).collect()
}

impl VerdictJson {
    fn of(verdict: &Verdict) -> VerdictJson {
        VerdictJson {
            property: verdict.property,
            grade: verdict.grade.word(),
            verdict: verdict.word(),
            at_us: verdict.at.map(|at| at.0),
            count: verdict.count,
            text: verdict.first.as_ref().map(|finding| finding.text.clone()),
        }
    }
}
