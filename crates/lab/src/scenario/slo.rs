//! The `slo` field of a scenario: service level objectives for groups of requests.
//!
//! Requests come either from the *traffic sources* (external users) of a service graph, or from a
//! *register workload*: clients that read and write keys in a cluster.
//!
//! For example, `slo: {"checkout": (success: 99.9%, p99: "1s")}`. A key names a group of requests,
//! or a message queue. A request's `Kind` is its type: read or write in a register workload, and a
//! type that the file declares, such as `checkout`, in a service graph.

use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::config_value_types::Named;
use faultlab_protocols::protocols::mesh::{Kind, ServiceGraph};
use faultlab_sim::{Address, Rate, Span, SpanRange};
use serde::{Deserialize, Serialize};

use super::Scenario;
use super::validate::{Checked, RUN_MAX, check_span, require, unknown_name};
use crate::parse::Problem;
use crate::parse::source_map::Step::{Entry, Field};

/// Service level objectives, keyed by the requests that they cover: a request type, a traffic
/// source, `"default"` or `"all"`.
pub type Slo = Named<Objectives>;

/// The objectives that error messages suggest.
const COMMON_OBJECTIVES: &str = "`success`, `complete`, `p50`, `p99` or `recovery`";
/// The shortest latency or age that an objective may set: one clock tick.
const LATENCY_MIN: Span = Span(1);

/// The objectives for one group of requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Objectives {
    /// Minimum fraction of requests that get a response, complete or partial.
    #[serde(alias = "success_rate", alias = "availability", deserialize_with = "target")]
    pub success: Option<Rate>,
    /// Minimum fraction of requests that get a complete response.
    #[serde(deserialize_with = "target")]
    pub complete: Option<Rate>,
    /// Maximum median latency.
    pub p50: Option<Span>,
    /// Maximum 99th percentile of the latency.
    pub p99: Option<Span>,
    /// Maximum time to recover from a fault.
    #[serde(alias = "recovery_time")]
    pub recovery: Option<Span>,
    // The next four fields apply only to register workloads. All below are omitted while unset, so
    // that other scenarios keep the hash in their replay tokens.
    /// Minimum number of requests per second that succeed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub goodput: Option<u32>,
    /// The latency above which a request does not count for `success` or `goodput`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
    /// The period in which the judged requests start, such as `"5s..7s"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub window: Option<SpanRange>,
    /// The group of requests. If it is set, the key is only a label, so one group can have several
    /// entries.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub requests: Option<String>,
    /// For a message queue, the longest time from a message's arrival to its acknowledgement.
    #[serde(skip_serializing_if = "Option::is_none", alias = "max_age")]
    pub age: Option<Span>,
    /// For a message queue, the most messages that may be dead-lettered or expire.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dead_letters: Option<u32>,
}

impl Objectives {
    pub(crate) const fn is_for_queue(&self) -> bool {
        self.age.is_some() || self.dead_letters.is_some()
    }

    /// Returns the name of the group of requests, given the entry's key.
    pub(crate) fn group<'a>(&'a self, key: &'a str) -> &'a str {
        self.requests.as_deref().unwrap_or(key)
    }
}

/// Reads a target, and refuses one that would silently be rounded up to 100%.
fn target<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Rate>, D::Error> {
    let Some(share) = Option::<f64>::deserialize(deserializer)? else { return Ok(None) };
    let rate = Rate::from_share(share).map_err(serde::de::Error::custom)?;
    if rate == Rate::ALWAYS && share < 1.0 {
        let message = "this target has too many nines; expected at most 99.9999%, or 100%";
        return Err(serde::de::Error::custom(message));
    }
    Ok(Some(rate))
}

/// A set of requests that is measured together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RequestGroup {
    All,
    Kind(Kind),
    /// The requests sent by one traffic source, identified by its index in the service graph or
    /// among the clients of a register workload.
    Source(usize),
}

/// The request kinds of a register workload.
pub(crate) const READS: Kind = Kind(0);
pub(crate) const WRITES: Kind = Kind(1);

impl RequestGroup {
    /// Lists the request groups of any scenario, each with its name.
    pub(crate) fn of(scenario: &Scenario) -> Vec<(RequestGroup, String)> {
        if let Some(graph) = scenario.service_graph() {
            let groups = RequestGroup::list(&graph);
            return groups.into_iter().map(|(group, name)| (group, name.to_owned())).collect();
        }
        let mut groups = vec![
            (RequestGroup::All, "all".to_owned()),
            (RequestGroup::Kind(READS), "reads".to_owned()),
            (RequestGroup::Kind(WRITES), "writes".to_owned()),
        ];
        for client in (1..=scenario.clients()).map(Address::Client) {
            groups.push((RequestGroup::Source(client.index()), client.to_string()));
        }
        groups
    }

    /// Lists the request groups of a service graph, each with its key in the scenario's `slo` map.
    pub fn list(graph: &ServiceGraph) -> Vec<(RequestGroup, &str)> {
        let mut groups = vec![(RequestGroup::All, "all"), (RequestGroup::Kind(Kind(0)), "default")];
        // Named request types are numbered from 1, after the default type.
        for (index, name) in graph.kinds.iter().enumerate() {
            groups.push((RequestGroup::Kind(Kind((index + 1) as u8)), name.as_str()));
        }
        for (index, part) in graph.services.iter().enumerate() {
            if part.is_traffic_source() {
                groups.push((RequestGroup::Source(index), part.name.as_str()));
            }
        }
        groups
    }

    pub fn contains(self, source: usize, kind: Kind) -> bool {
        match self {
            RequestGroup::All => true,
            RequestGroup::Kind(group_kind) => group_kind == kind,
            RequestGroup::Source(group_source) => group_source == source,
        }
    }
}

/// Checks that each key of the scenario's `slo` map names exactly one group of requests, and that
/// its objectives are in range.
pub(super) fn validate(scenario: &Scenario) -> Checked {
    if scenario.slo.is_empty() {
        return Ok(());
    }
    let message = "`slo` needs requests to measure, and this scenario has no clients";
    require(scenario.clients() > 0, &[Field("slo")], message, "a `Register` workload")?;

    let groups = RequestGroup::of(scenario);
    let group_names: Vec<&str> = groups.iter().map(|(_, name)| name.as_str()).collect();
    for index in 0..scenario.slo.0.len() {
        validate_entry(scenario, index, &group_names)
            .map_err(|problem| problem.under(&[Field("slo"), Entry(index)]))?;
    }
    Ok(())
}

/// Checks one entry of the `slo` map. Here and in the helpers below, the path of a problem is
/// relative to the entry.
fn validate_entry(scenario: &Scenario, index: usize, group_names: &[&str]) -> Checked {
    let (key, objectives) = &scenario.slo.0[index];
    validate_register_fields(scenario, objectives)?;
    let first_index = scenario.slo.index_of(key);
    require(first_index == Some(index), &[], format!("`{key}` is given twice"), "each name once")?;

    let group = objectives.group(key);
    let matching_groups = group_names.iter().filter(|name| **name == group).count();
    // Treat the entry as a queue's if it has a queue's objectives, or if its key can only mean a
    // queue. `validate_queue` then reports a key and objectives that do not go together.
    if objectives.is_for_queue() || (matching_groups == 0 && is_queue(scenario, key)) {
        return validate_queue(scenario, key, objectives);
    }
    if matching_groups == 0 {
        let message = format!("`{group}` is neither a request kind nor a traffic source");
        return Err(unknown_name(&[], message, group, group_names));
    }
    let message = format!("`{key}` names more than one group of requests");
    require(matching_groups == 1, &[], message, "a name that no other kind or source has")?;

    validate_request_objectives(key, objectives)
}

fn validate_request_objectives(key: &str, objectives: &Objectives) -> Checked {
    let Objectives { p50, p99, recovery, .. } = *objectives;
    let has_time_objective = p50.is_some() || p99.is_some() || recovery.is_some();
    let has_objective = counts_successes(objectives) || has_time_objective;
    require(has_objective, &[], format!("`{key}` has no objective"), COMMON_OBJECTIVES)?;

    check_duration("p50", p50, LATENCY_MIN)?;
    check_duration("p99", p99, LATENCY_MIN)?;
    check_duration("recovery", recovery, Span::ZERO)
}

/// Returns whether any objective is about the fraction or the rate of successful requests.
fn counts_successes(objectives: &Objectives) -> bool {
    objectives.success.is_some() || objectives.complete.is_some() || objectives.goodput.is_some()
}

fn check_duration(field: &'static str, duration: Option<Span>, min: Span) -> Checked {
    match duration {
        Some(duration) => check_span(&[Field(field)], duration, min, RUN_MAX),
        None => Ok(()),
    }
}

fn is_queue(scenario: &Scenario, name: &str) -> bool {
    let ProtocolSpec::Mesh(graph) = &scenario.protocol else { return false };
    graph.services.get(name).is_some_and(|service| service.message_queue.is_some())
}

fn validate_queue(scenario: &Scenario, name: &str, objectives: &Objectives) -> Checked {
    let message = format!("`{name}` is not a message queue, so it has no `age` or `dead_letters`");
    require(is_queue(scenario, name), &[], message, "a service with a `message_queue`")?;

    let other_objectives = Objectives { age: None, dead_letters: None, ..objectives.clone() };
    let is_only_for_queue = objectives.is_for_queue() && other_objectives == Objectives::default();
    let message = format!("`{name}` is a message queue");
    require(is_only_for_queue, &[], message, "only `age` or `dead_letters`")?;

    check_duration("age", objectives.age, LATENCY_MIN)
}

/// Checks the fields that apply only to a register workload.
fn validate_register_fields(scenario: &Scenario, objectives: &Objectives) -> Checked {
    let Objectives { goodput, within, window, requests, .. } = objectives;
    let is_service_graph = scenario.is_service_graph();
    for (field, is_set) in [
        ("goodput", goodput.is_some()),
        ("within", within.is_some()),
        ("window", window.is_some()),
        ("requests", requests.is_some()),
    ] {
        if is_set && is_service_graph {
            let message = format!("`{field}` applies only to a register workload");
            return Err(Problem::at(&[Field(field)], message, COMMON_OBJECTIVES));
        }
    }

    check_duration("within", *within, LATENCY_MIN)?;
    if within.is_some() && !counts_successes(objectives) {
        let message = "`within` limits nothing here";
        return Err(Problem::at(&[Field("within")], message, "`success` or `goodput` too"));
    }

    if let Some(window) = window {
        return validate_window(window, scenario.until);
    }
    require(goodput.is_none(), &[Field("goodput")], "`goodput` needs a period", "a `window` too")
}

fn validate_window(window: &SpanRange, run_end: Span) -> Checked {
    let path = [Field("window")];
    let start = *window.0.start();
    let end = *window.0.end();
    require(start < end, &path, "this window is empty", "a start before its end")?;
    let expected = format!("a window that ends by `until`, which is {run_end}");
    require(end <= run_end, &path, "the run ends before this window does", expected)
}

/// Returns a copy of the scenario with an entry in its `slo` map for the request group that
/// `setting` names, such as `checkout` in `slo.checkout.p99`. This lets an override add a new
/// objective.
pub(super) fn with_entry_for(scenario: &Scenario, setting: &str) -> Scenario {
    let mut scenario = scenario.clone();
    let mut path = setting.split('.').map(str::trim);
    let has_service_called_slo =
        |graph: ServiceGraph| graph.services.iter().any(|part| part.name == "slo");
    // If a service is called `slo`, the path refers to that service, so add no entry.
    if path.next() == Some("slo")
        && let Some(name) = path.next()
        && scenario.slo.get(name).is_none()
        && !scenario.service_graph().is_some_and(has_service_called_slo)
    {
        scenario.slo.0.push((name.to_owned(), Objectives::default()));
    }
    scenario
}
