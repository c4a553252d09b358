//! The `slo` field of a scenario: service level objectives for groups of requests.

use serde::{Deserialize, Serialize};

use super::validate::{Checked, RUN_MAX, check_span, require};
use super::{Scenario, ServiceGraph};
use crate::lab::parse::Problem;
use crate::lab::parse::source_map::Step::{Entry, Field};
use crate::lab::parse::translate_ron_errors::{did_you_mean, one_of};
use crate::protocols::mesh::Kind;
use crate::protocols::mesh::config_value_types::Named;
use crate::sim::{Rate, Span};

/// Service level objectives, keyed by the requests that they cover: a request type, a traffic
/// source, `"default"` or `"all"`.
pub type Slo = Named<Objectives>;

/// The objectives for one group of requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct Objectives {
    /// Minimum fraction of requests that get a response, complete or partial.
    #[serde(alias = "success_rate", alias = "availability")]
    pub success: Option<Rate>,
    /// Minimum fraction of requests that get a complete response.
    pub complete: Option<Rate>,
    /// Maximum median latency.
    pub p50: Option<Span>,
    /// Maximum 99th percentile of the latency.
    pub p99: Option<Span>,
    /// Maximum time to recover from a fault.
    #[serde(alias = "recovery_time")]
    pub recovery: Option<Span>,
}

/// A set of requests that is measured together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RequestGroup {
    All,
    Kind(Kind),
    /// The requests sent by one traffic source, identified by its index in the service graph.
    Source(usize),
}

impl RequestGroup {
    /// Lists the request groups of a service graph, each with its key in the scenario's `slo` map.
    pub(crate) fn list(layout: &ServiceGraph) -> Vec<(RequestGroup, &str)> {
        let kinds = std::iter::once("default").chain(layout.kinds.iter().map(String::as_str));
        let kinds =
            kinds.enumerate().map(|(kind, name)| (RequestGroup::Kind(Kind(kind as u8)), name));
        let sources = layout.parts.iter().enumerate().filter(|(_, part)| part.is_outside());
        let sources =
            sources.map(|(index, part)| (RequestGroup::Source(index), part.name.as_str()));
        [(RequestGroup::All, "all")].into_iter().chain(kinds).chain(sources).collect()
    }

    pub(crate) fn contains(self, source: usize, kind: Kind) -> bool {
        match self {
            RequestGroup::All => true,
            RequestGroup::Kind(own) => own == kind,
            RequestGroup::Source(own) => own == source,
        }
    }
}

/// Checks that each key of the scenario's `slo` map names exactly one group of requests, and that
/// its objectives are in range.
pub(super) fn validate(scenario: &Scenario) -> Checked {
    if scenario.slo.is_empty() {
        return Ok(());
    }
    let Some(layout) = scenario.service_graph() else {
        let message = "`slo` applies only to a service graph (`Mesh`)";
        return Err(Problem::at(&[Field("slo")], message, "`bounds.on_time` and `expect`"));
    };
    let known: Vec<&str> = RequestGroup::list(&layout).into_iter().map(|(_, name)| name).collect();
    for (index, (name, objectives)) in scenario.slo.iter().enumerate() {
        let path = [Field("slo"), Entry(index)];
        let meanings = known.iter().filter(|known| **known == name).count();
        if meanings == 0 {
            let message = format!("`{name}` is neither a request kind nor a traffic source");
            let mut problem = Problem::at(&path, message, one_of(&known));
            problem.help = did_you_mean(name, &known);
            return Err(problem);
        }
        let message = format!("`{name}` names more than one group of requests");
        require(meanings == 1, &path, message, "a name that no other kind or source has")?;
        let is_first = scenario.slo.place(name) == Some(index);
        require(is_first, &path, format!("`{name}` is given twice"), "each name once")?;
        let expected = "`success`, `complete`, `p50`, `p99` or `recovery`";
        let is_set = *objectives != Objectives::default();
        require(is_set, &path, format!("`{name}` has no objective"), expected)?;
        let Objectives { p50, p99, recovery, .. } = *objectives;
        let limits =
            [("p50", p50, Span(1)), ("p99", p99, Span(1)), ("recovery", recovery, Span(0))];
        for (field, limit, least) in limits {
            let path = [path[0], path[1], Field(field)];
            limit.map_or(Ok(()), |limit| check_span(&path, limit, least, RUN_MAX))?;
        }
    }
    Ok(())
}

/// Returns a copy of the scenario with an entry in its `slo` map for the request group that
/// `setting` names, such as `checkout` in `slo.checkout.p99`. This lets an override add a new
/// objective.
pub(super) fn with_entry_for(scenario: &Scenario, setting: &str) -> Scenario {
    let mut scenario = scenario.clone();
    let mut path = setting.split('.').map(str::trim);
    let is_service = |layout: ServiceGraph| layout.parts.iter().any(|part| part.name == "slo");
    if let (Some("slo"), Some(name)) = (path.next(), path.next())
        && scenario.slo.get(name).is_none()
        && !scenario.service_graph().is_some_and(is_service)
    {
        scenario.slo.0.push((name.to_owned(), Objectives::default()));
    }
    scenario
}
