//! The result of one run as JSON.
//!
//! Unless `--no-explain` is set, it includes the *cause chains*, which lead from faults to
//! failures, and the *remedies*, which prevent those failures. Both are found by reruns.

use faultlab_lab::incidents::Incident;
use faultlab_lab::{Names, ReplayDivergence};
use faultlab_sim::collections::SmallMap;
use serde::Serialize;

use super::{Args, find_protective_defaults};
use crate::cli::output::incident_report;
use crate::cli::output::run_json::Outcome;
use crate::cli::output::service_metrics::Internals;
use crate::cli::output::service_metrics::service_levels_json::Levels;
use crate::cli::protective_defaults::ProtectiveDefault;
use crate::cli::report::Source;
use crate::cli::{Result, explain_run, print_json_line};

/// Explains the run, and prints it as a [`ClusterJson`] or a [`ServiceGraphJson`].
pub(super) fn print_json(
    args: &Args,
    source: &Source,
    divergence: Option<ReplayDivergence>,
    incident: Option<&'static Incident>,
) -> Result<()> {
    let session = source.session;
    let mut chains = if args.no_explain { Vec::new() } else { explain_run::chains(session) };
    let remedies = explain_run::remedies(session, &chains);
    explain_run::add_probabilities(session, &mut chains);
    let outcome = Outcome::of(source.name, session, divergence, &chains, remedies.as_ref())
        .with_what_ifs(source.what_if);

    let slo = &session.scenario().slo;
    // Only a service graph records its service levels as it runs.
    let Some(recorder) = session.service_levels() else {
        let levels = session.slo_levels().map(|levels| Levels::of(&levels, slo));
        return print_json_line(&ClusterJson { outcome: &outcome, levels });
    };
    let names = Names::of(session.scenario());
    print_json_line(&ServiceGraphJson {
        outcome: &outcome.with_names(&names),
        names: names.iter().map(|(node, name)| (node.to_string(), name.to_owned())).collect(),
        internals: Internals::of(session),
        protective_defaults: find_protective_defaults(args, source)
            .iter()
            .map(ProtectiveDefault::to_json)
            .collect(),
        levels: Levels::of(&recorder.levels(session.clock()), slo),
        incident: incident.map(|incident| incident_report::Json::of(incident, session)),
    })
}

/// JSON output for a run that is not a service graph. It has service levels only if its scenario
/// has an SLO.
#[derive(Serialize)]
struct ClusterJson<'a> {
    #[serde(flatten)]
    outcome: &'a Outcome,
    #[serde(flatten)]
    levels: Option<Levels>,
}

/// JSON output for a service graph: the outcome, the service names and the measurements.
#[derive(Serialize)]
struct ServiceGraphJson<'a> {
    #[serde(flatten)]
    outcome: &'a Outcome,
    names: SmallMap<String, String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    protective_defaults: Vec<serde_json::Value>,
    #[serde(flatten)]
    internals: Internals,
    #[serde(flatten)]
    levels: Levels,
    #[serde(skip_serializing_if = "Option::is_none")]
    incident: Option<incident_report::Json>,
}
