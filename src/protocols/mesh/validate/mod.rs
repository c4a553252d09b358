//! Semantic validation of a service graph. Each error includes the path to the invalid value.

mod cycles;
mod leases_replicas_and_actions;
mod optional_features;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::config_value_types::Named;
use super::spec::{MeshSpec, NeedSpec, PartSpec, RepairsSpec};
#[doc(hidden)]
pub use crate::compat::types::protocols_mesh_validate::*;
use crate::english;
use crate::protocols::InvalidSetting;
use crate::sim::{Address, Span};

/// Maximum length of a name in a service graph file, in characters.
const NAME_CHARS_MAX: usize = 40;
/// Maximum value of any duration in a service graph file.
const DURATION_MAX: Span = Span::secs(3_600);
/// Minimum health check interval and cache TTL. With shorter ones, timers would fire so often that
/// simulated time would barely advance.
const INTERVAL_MIN: Span = Span::millis(10);
/// Maximum number of named request types (such as `checkout`) in a service graph.
const KINDS_MAX: usize = 16;
/// Maximum number of traffic sources.
const SOURCES_MAX: usize = 2_000;
/// Lower limit on a traffic source's mean interval between requests. It corresponds to 10,000
/// requests per second.
const ARRIVAL_INTERVAL_MIN: Span = Span::micros(100);

/// One segment of the path to a value in a service graph file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PathSegment {
    /// An entry of a map (`{ }`), by index.
    Entry(usize),
    /// An item of a list (`[ ]`), by index.
    Item(usize),
    /// A field, by name.
    Field(&'static str),
}

/// A validation error in a service graph.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidGraph {
    /// The path to the invalid value, starting at the map of services.
    pub path: Vec<PathSegment>,
    /// A description of the problem.
    pub message: String,
    /// A description of the valid values.
    pub expected: String,
    /// If the error is a reference to an undefined name: that name, and the names that are defined.
    pub unknown: Option<(String, Vec<String>)>,
}

impl InvalidGraph {
    /// Prepends `path`, the location of the enclosing value, to this error's path.
    fn with_path_prefix(mut self, path: &[PathSegment]) -> InvalidGraph {
        self.path.splice(0..0, path.iter().copied());
        self
    }
}

type Checked = Result<(), InvalidGraph>;

fn require(
    holds: bool,
    path: &[PathSegment],
    message: impl Into<String>,
    expected: impl Into<String>,
) -> Checked {
    let (path, message, expected) = (path.to_vec(), message.into(), expected.into());
    if holds { Ok(()) } else { Err(InvalidGraph { path, message, expected, unknown: None }) }
}

fn check_range(path: &[PathSegment], found: u32, range: RangeInclusive<u32>) -> Checked {
    let expected = format!("a whole number from {} to {}", range.start(), range.end());
    require(range.contains(&found), path, format!("`{found}` is out of range"), expected)
}

fn check_duration(path: &[PathSegment], found: Span, low: Span) -> Checked {
    let expected = format!("a duration from {low} to {DURATION_MAX}");
    let fits = (low..=DURATION_MAX).contains(&found);
    require(fits, path, format!("`{found}` is out of range"), expected)
}

impl MeshSpec {
    /// Validates the service graph and the node count.
    ///
    /// # Errors
    /// Fails if the graph is invalid or its total number of instances differs from `nodes`.
    pub fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        let wrong = |message, expected| InvalidSetting { field: "", message, expected };
        self.fits().map_err(|error| wrong(error.message, error.expected))?;
        let instances = self.parts.nodes();
        if instances == nodes {
            return Ok(());
        }
        let message =
            format!("the services have {instances} instances in total, but `nodes` is {nodes}");
        Err(InvalidSetting {
            field: "nodes",
            message,
            expected: format!("{instances}, or omit `nodes`"),
        })
    }

    /// Validates the service graph.
    ///
    /// # Errors
    /// Returns the first problem found, with its location.
    pub fn fits(&self) -> Checked {
        let sources = self.parts.iter().filter(|(_, part)| part.calls.is_some()).count();
        let expected = "a service such as `\"users\": (rate: \"100/s\", depends_on: [\"web\"])`";
        require(sources > 0, &[], "no service generates requests", expected)?;
        let message = format!("the graph has {} traffic sources", english::thousands(sources));
        let expected = format!(
            "at most {}; one source can stand for many users",
            english::thousands(SOURCES_MAX)
        );
        require(sources <= SOURCES_MAX, &[], message, expected)?;
        // `kinds` lists the request types (such as `checkout`) that have their own call counts in
        // some service. Each such type needs its own check for dependency cycles.
        let kinds = self.parts.iter().flat_map(|(_, part)| part.kinds.iter());
        let kinds: BTreeSet<&str> =
            kinds.filter(|it| !it.1.times.is_empty()).map(|it| it.0).collect();
        check_unique_names(&self.parts)?;
        for (index, (name, part)) in self.parts.iter().enumerate() {
            let under = |error: InvalidGraph| error.with_path_prefix(&[PathSegment::Entry(index)]);
            check_service_name(name).and_then(|()| self.check_service(part)).map_err(under)?;
            self.check_operational_settings(part).map_err(under)?;
            optional_features::check(part).map_err(under)?;
            leases_replicas_and_actions::check(self, part).map_err(under)?;
        }
        let mut kinds = std::iter::once(None).chain(kinds.into_iter().map(Some));
        kinds.try_for_each(|kind| cycles::check(self, kind))
    }

    fn check_service(&self, part: &PartSpec) -> Checked {
        use PathSegment::{Entry, Field};
        check_range(&[Field("copies")], u32::from(part.copies), 1..=1_000)?;
        check_range(&[Field("workers")], part.workers, 1..=100_000)?;
        check_range(&[Field("queue")], part.queue, 0..=1_000_000)?;
        check_duration(&[Field("takes")], part.takes, Span::ZERO)?;
        let is_rate_allowed = part.calls.is_none_or(|calls| calls.gap() >= ARRIVAL_INTERVAL_MIN);
        require(
            is_rate_allowed,
            &[Field("calls")],
            "the request rate is too high",
            "at most \"10000/s\"",
        )?;
        let idle = part.calls.is_some() && part.needs.0.is_empty();
        require(
            !idle,
            &[Field("calls")],
            "this service generates requests but has no dependencies",
            "a `depends_on` field",
        )?;
        check_unique_names(&part.needs)
            .map_err(|error| error.with_path_prefix(&[Field("needs")]))?;
        for (index, (name, need)) in part.needs.iter().enumerate() {
            let path = [Field("needs"), Entry(index)];
            let known = || {
                let inside = self.parts.iter().filter(|(_, part)| part.calls.is_none());
                inside.map(|(name, _)| name).collect::<Vec<_>>()
            };
            let outside = self.parts.place(name).map(|index| self.parts.0[index].1.calls.is_some());
            match outside {
                Some(false) => {}
                Some(true) => {
                    let message =
                        format!("`{name}` generates requests, so it cannot be a dependency");
                    return require(false, &path, message, format_choices(&known()));
                }
                None => return Err(unknown_name_error(&path, name, "service", &known())),
            }
            check_dependency(need).map_err(|error| error.with_path_prefix(&path))?;
        }
        self.check_kinds(part)?;
        check_cache(part)?;
        check_health_check(part)
    }

    /// Returns the names of the request types (such as `checkout`) that the traffic sources
    /// generate, in file order.
    pub fn kinds(&self) -> Vec<&str> {
        let mut kinds: Vec<&str> = Vec::new();
        for (name, _) in self.parts.iter().flat_map(|(_, part)| part.asks.iter()) {
            if !kinds.contains(&name) {
                kinds.push(name);
            }
        }
        kinds
    }

    /// Validates a service's request mix and its overrides for each request type.
    fn check_kinds(&self, part: &PartSpec) -> Checked {
        use PathSegment::{Entry, Field};
        let under = |field| move |error: InvalidGraph| error.with_path_prefix(&[Field(field)]);
        check_unique_names(&part.asks).map_err(under("asks"))?;
        check_unique_names(&part.kinds).map_err(under("kinds"))?;
        let (asks, known) = ([Field("asks")], self.kinds());
        let message = "`mix` applies only to a service that generates requests";
        require(part.asks.is_empty() || part.calls.is_some(), &asks, message, "a `rate` field")?;
        let share: u64 = part.asks.iter().map(|(_, share)| u64::from(share.as_ppm())).sum();
        require(
            share <= 1_000_000,
            &asks,
            "the fractions add up to more than 1.0",
            "fractions that add up to at most 1.0",
        )?;
        let message = format!("too many kinds of request: {}", known.len());
        require(known.len() <= KINDS_MAX, &asks, message, format!("at most {KINDS_MAX} kinds"))?;
        for (index, (name, kind)) in part.kinds.iter().enumerate() {
            let path = [Field("kinds"), Entry(index), Field("times")];
            if !known.contains(&name) {
                return Err(unknown_name_error(&path[..2], name, "kind of request", &known));
            }
            for (index, (need, _)) in kind.times.iter().enumerate() {
                if part.needs.place(need).is_none() {
                    let path = [&path[..], &[Entry(index)]].concat();
                    return Err(unknown_name_error(
                        &path,
                        need,
                        "dependency of this service",
                        &part.needs.names(),
                    ));
                }
            }
        }
        Ok(())
    }

    /// Validates the `guards`, `ramp`, `command` and `repairs` settings.
    fn check_operational_settings(&self, part: &PartSpec) -> Checked {
        use PathSegment::{Field, Item};
        let inside = self.parts.iter().filter(|(_, part)| part.calls.is_none());
        let known: Vec<&str> = inside.map(|(name, _)| name).collect();
        for (index, name) in part.guards.iter().enumerate() {
            if !known.contains(&name.as_str()) {
                return Err(unknown_name_error(
                    &[Field("guards"), Item(index)],
                    name,
                    "service",
                    &known,
                ));
            }
        }
        check_duration(&[Field("ramp")], part.ramp, Span::ZERO)?;
        if let Some(order) = &part.command {
            let path = |field| [Field("command"), Field(field)];
            if !known.contains(&order.stops.as_str()) {
                return Err(unknown_name_error(&path("stops"), &order.stops, "service", &known));
            }
            check_duration(&path("confirm"), order.confirm, Span::ZERO)?;
        }
        let Some(repairs) = &part.repairs else { return Ok(()) };
        let path = |field| [Field("repairs"), Field(field)];
        let message = "`repairs` needs a service to monitor, or no outage is ever noticed";
        require(!part.needs.0.is_empty(), &path("repairs")[..1], message, "a `depends_on` field")?;
        check_duration(&path("after"), repairs.after, Span::ZERO)?;
        // Check the range of the manual repair time (`by_hand`) only if it is not the default. The
        // default is deliberately longer than any run.
        if repairs.by_hand != RepairsSpec::default().by_hand {
            check_duration(&path("by_hand"), *repairs.by_hand.0.end(), Span::ZERO)?;
        }
        for (field, name) in [("watches", &repairs.watches), ("out_of_band", &repairs.out_of_band)]
        {
            if let Some(name) = name.as_ref().filter(|name| part.needs.place(name).is_none()) {
                let what = "dependency of these operators";
                return Err(unknown_name_error(&path(field), name, what, &part.needs.names()));
            }
        }
        Ok(())
    }
}

/// Checks that no name appears twice.
fn check_unique_names<T>(named: &Named<T>) -> Checked {
    for (index, (name, _)) in named.iter().enumerate() {
        let fresh = named.place(name) == Some(index);
        let message = format!("`{name}` is defined twice");
        require(fresh, &[PathSegment::Entry(index)], message, "each name once")?;
    }
    Ok(())
}

fn check_service_name(name: &str) -> Checked {
    let plain = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_');
    let fits = name.starts_with(char::is_alphabetic)
        && name.chars().all(plain)
        && name.chars().count() <= NAME_CHARS_MAX;
    let expected = "a letter followed by letters, digits, `-` or `_`, such as \"web\"";
    require(fits, &[], format!("`{name}` isn't a valid service name"), expected)?;
    let taken = name.parse::<Address>().is_ok();
    let message = format!("`{name}` is reserved as a node address");
    require(!taken, &[], message, "another name, such as \"web\"")
}

fn check_dependency(need: &NeedSpec) -> Checked {
    use PathSegment::Field;
    check_duration(&[Field("timeout")], need.timeout, Span::millis(1))?;
    check_range(&[Field("tries")], u32::from(need.tries), 1..=100)?;
    check_duration(&[Field("wait")], need.wait, Span::ZERO)?;
    check_range(&[Field("pool")], need.pool, 1..=1_000_000)?;
    let Some(breaker) = need.breaker else { return Ok(()) };
    check_range(&[Field("breaker"), Field("failures")], u32::from(breaker.failures), 1..=1_000)?;
    check_duration(&[Field("breaker"), Field("open")], breaker.open, Span::millis(1))
}

fn check_cache(part: &PartSpec) -> Checked {
    let Some(keeps) = &part.keeps else { return Ok(()) };
    let path = |field| [PathSegment::Field("keeps"), PathSegment::Field(field)];
    let message = "this service has a cache but no dependency to fill it from";
    require(!part.needs.0.is_empty(), &path("keeps")[..1], message, "a `depends_on` field")?;
    check_range(&path("keys"), keeps.keys, 1..=1_000_000_000)?;
    check_duration(&path("fresh"), keeps.fresh, INTERVAL_MIN)
}

fn check_health_check(part: &PartSpec) -> Checked {
    use PathSegment::{Field, Item};
    if part.check.is_absent() {
        let message = "operators notice an outage only through their health check";
        return require(part.repairs.is_none(), &[Field("check")], message, "`health_check: ()`");
    }
    let path = |field| [Field("check"), Field(field)];
    for (index, asked) in part.check.dependencies().iter().enumerate() {
        if part.needs.place(asked).is_none() {
            let path = [Field("check"), Field("asks"), Item(index)];
            return Err(unknown_name_error(
                &path,
                asked,
                "dependency of this service",
                &part.needs.names(),
            ));
        }
    }
    let has_process = part.calls.is_none() && part.repairs.is_none();
    let message = "only a service can be sent a request";
    let expected = "`sends_request` on a service that others depend on";
    require(has_process || !part.check.sends_request(), &path("sends_request"), message, expected)?;
    check_duration(&path("every"), part.check.every, INTERVAL_MIN)?;
    check_duration(&path("timeout"), part.check.timeout, Span::millis(1))?;
    check_range(&path("misses"), u32::from(part.check.misses), 1..=100)
}

fn unknown_name_error(
    path: &[PathSegment],
    name: &str,
    what: &str,
    known: &[&str],
) -> InvalidGraph {
    let message = format!("there is no {what} called `{name}`");
    let expected = if known.is_empty() {
        "a name that the scenario defines".into()
    } else {
        format_choices(known)
    };
    let known = known.iter().map(|name| (*name).to_owned()).collect();
    InvalidGraph { path: path.to_vec(), message, expected, unknown: Some((name.to_owned(), known)) }
}

fn format_choices(names: &[&str]) -> String {
    let quoted: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    if quoted.is_empty() { "another service".to_owned() } else { english::list(&quoted, "or") }
}

impl Named<PartSpec> {
    /// Returns the number of nodes: the total instances of all services except traffic sources.
    pub fn nodes(&self) -> u16 {
        let inside = self.iter().filter(|(_, part)| part.calls.is_none());
        inside.fold(0, |sum, (_, part)| sum.saturating_add(part.max_instances()))
    }
}
