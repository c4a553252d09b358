//! Checks that every name in an incident file refers to something, and that values are in range.
//!
//! `check_incident` is the entry point, and stops at the first problem. `format` defines the terms.
//!
//! A `path` locates a value in the file: `[Field("facts"), Item(2)]` is the third fact, and
//! `Item(0)` of an enum value is its first argument. A check reports a path relative to the value
//! that it was given, so `&[]` means that value itself. Its caller prepends the rest with
//! `Problem::under`. The type `Step` here is one segment of a path; an event of the timeline is
//! `super::Step`.

use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::MeshSpec;
use faultlab_sim::Span;

use super::format::{
    Case, Condition, Element, Gauge, Incident, Means, Measure, Repair, Statistic, Test, TourStop,
    WhatIf,
};
use super::format_values_and_sources::{TemplateSegment, split_template};
use super::scenario_reference::unknown_name_error;
use super::utc_conversion::{Clock, Time};
use crate::parse::source_map::Step::{self, Entry, Field, Item};
use crate::scenario::overrides::{self, OverrideError};
use crate::{Problem, Scenario};

/// Maximum number of steps in the failure cascade of an incident file.
const STEPS_MAX: usize = 40;
/// Maximum number of what-ifs (hypothetical changes) in an incident. The user selects each with a
/// digit key.
const WHAT_IFS_MAX: usize = 9;
/// Maximum number of text lines in one box of the incident's system diagram.
const LINES_MAX: usize = 3;
const INDICATORS_MAX: usize = 3;
/// Maximum number of places and links on the map.
const ELEMENTS_MAX: usize = 15;
/// Maximum number of simulated seconds that a gauge or a condition looks back over.
const WINDOW_MAX: usize = 3_600;
/// Maximum number of real items that one simulated item represents.
const SCALE_MAX: usize = 1_000_000_000;

type Checked = Result<(), Problem>;

/// Reports a problem at `path` unless `holds`. `expected` tells the author what to write instead.
fn require(holds: bool, path: &[Step], message: impl Into<String>, expected: &str) -> Checked {
    if holds { Ok(()) } else { Err(Problem::at(path, message, expected)) }
}

/// Requires `name` to be one of `names`. `what` is their kind, such as `a gauge`.
fn require_known<'a>(
    path: &[Step],
    name: &str,
    what: &str,
    names: impl IntoIterator<Item = &'a str>,
) -> Checked {
    let names: Vec<&str> = names.into_iter().collect();
    if names.contains(&name) { Ok(()) } else { Err(unknown_name_error(path, name, what, names)) }
}

/// Checks each item of a list, and reports a problem at the item's path.
fn check_each<T>(path: &[Step], items: &[T], check: impl Fn(&T) -> Checked) -> Checked {
    for (index, item) in items.iter().enumerate() {
        check(item).map_err(|problem| problem.under(&[Item(index)]).under(path))?;
    }
    Ok(())
}

/// Checks each entry of a map, and that no name is used twice.
fn check_entries<T>(
    field: &'static str,
    map: &[(String, T)],
    check: impl Fn(&T) -> Checked,
) -> Checked {
    for (index, (name, value)) in map.iter().enumerate() {
        let path = [Field(field), Entry(index)];
        let is_new = map[..index].iter().all(|(other, _)| other != name);
        require(is_new, &path, format!("`{name}` is defined twice"), "each name once")?;
        check(value).map_err(|problem| problem.under(&path))?;
    }
    Ok(())
}

/// Requires `found` to be from 1 to `most`.
fn check_count(path: &[Step], found: usize, most: usize, what: &str) -> Checked {
    let message = format!("the number of {what}, {found}, is out of range");
    require((1..=most).contains(&found), path, message, &format!("1 to {most}"))
}

pub(super) fn check_incident(incident: &Incident) -> Checked {
    let scenario = incident.scenario();
    scenario.check().map_err(|problem| problem.under(&[Field("scenario"), Item(0)]))?;
    let ProtocolSpec::Mesh(graph) = &scenario.protocol else {
        let expected = "a scenario with `protocol: Mesh(…)`";
        return Err(Problem::at(
            &[Field("scenario")],
            "an incident needs a service graph",
            expected,
        ));
    };

    check_clock(&incident.clock).map_err(|problem| problem.under(&[Field("clock")]))?;
    require(!incident.sources.is_empty(), &[Field("sources")], "no source is cited", "a source")?;
    check_entries("terms", &incident.terms.0, |_| Ok(()))?;
    check_entries("gauges", &incident.gauges.0, |gauge| check_gauge_definition(gauge, graph))?;

    let checker = NameChecker { incident, graph, visible_steps: incident.steps().count() };
    checker.check_steps()?;
    checker.check_display()?;
    checker.check_story()?;
    check_entries("figures", &incident.figures.0, |figure| checker.check_statistic(&figure.is))?;
    check_columns(incident)?;
    checker.check_facts()?;
    checker.check_what_ifs()?;
    checker.check_repairs()
}

fn check_gauge_definition(gauge: &Gauge, graph: &MeshSpec) -> Checked {
    check_count(&[Field("over")], gauge.over, WINDOW_MAX, "seconds")?;
    if let Some(seconds) = gauge.requests_over {
        check_count(&[Field("requests_over")], seconds, WINDOW_MAX, "seconds")?;
    }
    check_count(&[Field("each")], gauge.each, SCALE_MAX, "real items")?;
    let is_ratio = gauge.is.is_fraction() || matches!(gauge.is, Measure::Load(..));
    if is_ratio {
        require(gauge.each == 1, &[Field("each")], "this is a ratio", "a count")?;
    }
    check_measure(&gauge.is, graph).map_err(|problem| problem.under(&[Field("is")]))
}

fn check_number(path: &[Step], value: f64) -> Checked {
    let message = format!("`{value}` cannot be measured");
    require(value.is_finite() && value >= 0.0, path, message, "a finite number, 0 or more")
}

/// Checks that each column of the table of what-ifs has a name of its own.
fn check_columns(incident: &Incident) -> Checked {
    // The table has these two columns besides those of the figures.
    let mut taken = vec!["change", "unfinished_percent"];
    for (index, (name, figure)) in incident.figures.iter().enumerate() {
        let path = [Field("figures"), Entry(index)];
        let columns = match &figure.range {
            Some((lowest, highest)) => vec![lowest.as_str(), highest.as_str(), name],
            None => vec![name],
        };
        for column in columns {
            let message = format!("the column `{column}` exists already");
            require(!taken.contains(&column), &path, message, "another name")?;
            taken.push(column);
        }
    }
    Ok(())
}

/// Returns whether a condition contains a `For`.
fn has_duration(condition: &Condition) -> bool {
    matches!(condition, Condition::For(..)) || condition.parts().iter().any(has_duration)
}

fn check_clock(clock: &Clock) -> Checked {
    if clock.starts != clock.starts.of_day() {
        let message = "the start has a `+`, which means days later and not a time zone";
        return Err(Problem::at(&[Field("starts")], message, "a time in UTC, such as \"09:00\""));
    }

    check_time_scale(clock.second_is)?;
    check_each(&[Field("then")], &clock.then, |stretch| check_time_scale(stretch.second_is))?;

    if let Some(index) = clock.first_misaligned_period() {
        let message = format!("no sample is taken at {}", clock.then[index].from);
        let expected =
            "a whole number of simulated seconds after the start of the previous stretch";
        return Err(Problem::at(&[Field("then"), Item(index), Field("from")], message, expected));
    }
    Ok(())
}

/// Checks how much real time one simulated second represents.
fn check_time_scale(real_time: Span) -> Checked {
    let path = [Field("second_is")];
    let is_within_a_day = real_time <= Span::secs(24 * 3_600);
    require(is_within_a_day, &path, format!("`{real_time}` is too long"), "at most \"24h\"")?;

    let is_whole = real_time > Span::ZERO && real_time.0.is_multiple_of(Span::secs(1).0);
    let expected = "a whole number of seconds, such as \"1m\"";
    require(is_whole, &path, format!("`{real_time}` is invalid"), expected)
}

impl Incident {
    /// Returns whether a scenario has all the services that the gauges measure.
    pub fn can_measure(&self, scenario: &Scenario) -> bool {
        let ProtocolSpec::Mesh(graph) = &scenario.protocol else { return false };
        self.gauges.iter().all(|(_, gauge)| check_measure(&gauge.is, graph).is_ok())
    }
}

fn check_measure(measure: &Measure, graph: &MeshSpec) -> Checked {
    let first = [Item(0)];
    let second = [Item(1)];
    match measure {
        Measure::Served(name) | Measure::Timely(name) | Measure::Fresh(name) => {
            check_client(&first, name, graph)
        }
        Measure::Answered(caller, callee) | Measure::Load(caller, callee) => {
            check_client(&first, caller, graph)?;
            check_dependency(&second, caller, callee, graph)
        }
        Measure::Instances(name, _)
        | Measure::Share(name, _)
        | Measure::ServiceTime(name)
        | Measure::Stranded(name) => check_service(&first, name, graph),
        Measure::Backlog(name) | Measure::Dropped(name) => check_queue(&first, name, graph),
        Measure::InRotation(caller, callee) => {
            check_service(&first, caller, graph)?;
            check_dependency(&second, caller, callee, graph)
        }
        Measure::Reachable(from, to) => {
            check_service(&first, from, graph)?;
            check_service(&second, to, graph)
        }
    }
}

fn check_service(path: &[Step], name: &str, graph: &MeshSpec) -> Checked {
    require_known(path, name, "a service", graph.services.names())
}

fn check_client(path: &[Step], name: &str, graph: &MeshSpec) -> Checked {
    let clients = graph.services.iter().filter(|(_, service)| service.rate.is_some());
    require_known(path, name, "a client", clients.map(|(name, _)| name))
}

fn check_dependency(path: &[Step], caller: &str, callee: &str, graph: &MeshSpec) -> Checked {
    let dependencies = graph.services.get(caller).map(|service| service.depends_on.names());
    let what = format!("a dependency of `{caller}`");
    require_known(path, callee, &what, dependencies.unwrap_or_default())
}

fn check_queue(path: &[Step], name: &str, graph: &MeshSpec) -> Checked {
    check_service(path, name, graph)?;
    let is_queue = graph.services.get(name).is_some_and(|service| service.message_queue.is_some());
    let expected = "a service with a `message_queue`";
    require(is_queue, path, format!("`{name}` holds no messages"), expected)
}

/// Checks that a step of the cascade has a class and a role.
fn check_classified(step: &super::Step) -> Checked {
    let is_classified = step.class.is_some() && step.role.is_some();
    require(is_classified, &[], "this step is not classified", "a `class` and a `role`")
}

/// Checks that a step of the recovery has neither a class nor a role.
fn check_unclassified(step: &super::Step) -> Checked {
    let is_unclassified = step.class.is_none() && step.role.is_none();
    require(is_unclassified, &[], "a recovery step is classified", "no `class` or `role`")
}

/// Validates that a section of an incident file refers only to gauges, timeline events and sources
/// that the file defines.
#[derive(Clone, Copy)]
struct NameChecker<'a> {
    incident: &'a Incident,
    graph: &'a MeshSpec,
    /// How many of the incident's timeline events, counted from the first, may be referred to here.
    /// This ensures that an event refers only to earlier events.
    visible_steps: usize,
}

// Checks of a single name or value.
impl NameChecker<'_> {
    fn check_gauge(self, path: &[Step], name: &str) -> Checked {
        require_known(path, name, "a gauge", self.incident.gauges.names())
    }

    fn check_fraction_gauge(self, path: &[Step], name: &str) -> Checked {
        let fractions = self.incident.gauges.iter().filter(|(_, gauge)| gauge.is.is_fraction());
        require_known(path, name, "a gauge of a fraction", fractions.map(|(name, _)| name))
    }

    fn check_numeric_gauge(self, path: &[Step], name: &str) -> Checked {
        let expected = "a load or a count; use `Lost` for a fraction";
        require(!self.is_fraction(name), path, format!("`{name}` is a fraction"), expected)?;
        self.check_gauge(path, name)
    }

    fn is_fraction(self, gauge: &str) -> bool {
        self.incident.measure_of(gauge).is_some_and(Measure::is_fraction)
    }

    /// Checks a bound, a value or a tolerance against the range of its gauge.
    fn check_gauge_value(self, path: &[Step], gauge: &str, value: f64) -> Checked {
        check_number(path, value)?;
        if self.is_fraction(gauge) && value > 1.0 {
            let message = format!("`{gauge}` is a fraction, so `{value}` is out of range");
            return Err(Problem::at(path, message, "0.0 to 1.0, such as 0.9 for 90%"));
        }
        Ok(())
    }

    fn check_step_id(self, path: &[Step], id: &str) -> Checked {
        let earlier = self.incident.steps().take(self.visible_steps);
        require_known(path, id, "an earlier step", earlier.map(|step| step.id.as_str()))
    }

    fn check_fault_id(self, path: &[Step], id: &str) -> Checked {
        let ids = self.incident.scenario().faults.iter().map(|fault| fault.id.as_str());
        require_known(path, id, "a fault of the scenario", ids)
    }

    fn check_action_id(self, path: &[Step], id: &str) -> Checked {
        let teams = self.graph.services.iter().filter_map(|(_, service)| service.repairs.as_ref());
        let ids = teams.flat_map(|team| &team.actions).map(|action| action.id.as_str());
        require_known(path, id, "an action", ids)
    }

    fn check_source(self, path: &[Step], author: &str) -> Checked {
        let authors = self.incident.sources.iter().map(|source| source.by.as_str());
        require_known(path, author, "a source", authors)
    }

    fn check_label(self, path: &[Step], label: &str) -> Checked {
        let labels = self.incident.map.iter().map(Element::label).filter(|label| !label.is_empty());
        require_known(path, label, "a label on the map", labels)
    }

    fn check_time(self, path: &[Step], time: Time) -> Checked {
        let is_inside = self.incident.clock.sample(time) <= self.incident.last_sample();
        let message = format!("{time} is outside the incident");
        require(is_inside, path, message, &self.incident.describe_period())
    }

    fn check_condition(self, path: &[Step], condition: &Condition) -> Checked {
        let first = [path, &[Item(0)]].concat();
        let second = [path, &[Item(1)]].concat();
        match condition {
            Condition::Always => Ok(()),
            Condition::Above(gauge, bound) | Condition::Below(gauge, bound) => {
                self.check_gauge(&first, gauge)?;
                self.check_gauge_value(&second, gauge, *bound)
            }
            Condition::Fault(id) => self.check_fault_id(&first, id),
            Condition::Action(id) => self.check_action_id(&first, id),
            Condition::After(id) | Condition::Told(id) => self.check_step_id(&first, id),
            Condition::All(parts) | Condition::Any(parts) => {
                check_each(&first, parts, |part| self.check_condition(&[], part))
            }
            Condition::Not(part) => self.check_condition(&first, part),
            Condition::For(seconds, part) => {
                check_count(&first, *seconds, WINDOW_MAX, "seconds")?;
                require(!has_duration(part), path, "one `For` is inside another", "one `For`")?;
                self.check_condition(&second, part)
            }
        }
    }

    fn check_cases(self, path: &[Step], cases: &[Case]) -> Checked {
        check_each(path, cases, |case| {
            self.check_condition(&[Field("when")], &case.when)?;
            self.check_template(&[Field("says")], &case.says)?;
            self.check_template(&[Field("short")], case.short.as_deref().unwrap_or_default())
        })
    }

    /// Validates a list of conditional texts. The last one must be unconditional, so that there is
    /// always a text to show.
    fn check_cases_with_default(self, path: &[Step], cases: &[Case]) -> Checked {
        let has_default = cases.last().is_some_and(|case| matches!(case.when, Condition::Always));
        require(has_default, path, "there is no default case", "a last case without `when`")?;
        self.check_cases(path, cases)
    }

    fn check_template(self, path: &[Step], text: &str) -> Checked {
        for segment in split_template(text) {
            let TemplateSegment::Placeholder { gauge, field } = segment else { continue };
            self.check_gauge(path, gauge)?;
            if !field.is_empty() {
                self.check_gauge_field(path, gauge, field)?;
            }
        }
        Ok(())
    }

    /// Checks the part of a placeholder after the dot, which only a count of instances may have.
    fn check_gauge_field(self, path: &[Step], name: &str, field: &str) -> Checked {
        if let Some(gauge) = self.incident.gauges.get(name)
            && (!gauge.is.counts_instances() || gauge.each > 1)
        {
            let message = format!("`{name}` does not count instances, so it has no `{field}`");
            return Err(Problem::at(path, message, format!("`{{{name}}}`")));
        }
        require_known(path, field, "a field of a gauge", ["total", "squares"])
    }

    /// Checks that a step's text has no placeholder for a gauge.
    fn check_plain_text(self, path: &[Step], text: &str) -> Checked {
        let shows_gauge = split_template(text).iter().any(|segment| match segment {
            TemplateSegment::Placeholder { gauge, .. } => self.incident.gauges.get(gauge).is_some(),
            TemplateSegment::Text(_) => false,
        });
        require(!shows_gauge, path, "a step cannot show the value of a gauge", "plain text")
    }

    /// Checks the result of changing the scenario's settings.
    fn check_changed_scenario(
        self,
        path: &[Step],
        changed: Result<Scenario, OverrideError>,
    ) -> Checked {
        let scenario = changed.map_err(|error| {
            let problem = Problem::at(path, error.wording.message, error.wording.expected);
            Problem { help: error.wording.help, ..problem }
        })?;
        let message = "this removes a service that a gauge measures";
        require(self.incident.can_measure(&scenario), path, message, "a change of settings only")
    }
}

// Checks of the file's sections.
impl NameChecker<'_> {
    fn check_steps(self) -> Checked {
        let incident = self.incident;
        check_count(&[Field("cascade")], incident.cascade.len(), STEPS_MAX, "steps")?;
        for (index, step) in incident.steps().enumerate() {
            let checker = NameChecker { visible_steps: index, ..self };
            checker
                .check_step(index, step)
                .map_err(|problem| problem.under(&incident.step_path(index)))?;
        }
        Ok(())
    }

    fn check_step(self, index: usize, step: &super::Step) -> Checked {
        let incident = self.incident;
        if index < incident.cascade.len() {
            check_classified(step)?;
        } else {
            check_unclassified(step)?;
        }
        let is_new = incident.step_index(&step.id) == Some(index);
        require(is_new, &[Field("id")], format!("`{}` is used twice", step.id), "a unique id")?;
        self.check_condition(&[Field("when")], &step.when)?;

        let has_text = !step.says.trim().is_empty();
        require(has_text, &[Field("says")], "this step has no text", "what happens")?;
        self.check_plain_text(&[Field("says")], &step.says)?;
        self.check_plain_text(&[Field("short")], step.short.as_deref().unwrap_or_default())?;
        self.check_plain_text(&[Field("details")], &step.details)?;
        self.check_plain_text(&[Field("why")], &step.why)?;

        check_each(&[Field("shows")], &step.shows, |label| self.check_label(&[], label))?;
        check_each(&[Field("because")], &step.because, |id| self.check_step_id(&[], id))?;
        check_each(&[Field("terms")], &step.terms, |term| {
            require_known(&[], term, "a term", incident.terms.names())
        })?;
        if let Some(author) = &step.source {
            self.check_source(&[Field("source")], author)?;
        }
        if let Some(time) = &step.time {
            self.check_time(&[Field("time"), Field("at")], time.at)?;
            self.check_source(&[Field("time"), Field("by")], &time.by)?;
        }
        Ok(())
    }

    /// Checks the parts of the incident file that define the display: status indicators, headlines
    /// and the system diagram.
    fn check_display(self) -> Checked {
        let Incident { indicators, headlines, map, below_map, .. } = self.incident;
        check_count(&[Field("indicators")], indicators.len(), INDICATORS_MAX, "indicators")?;
        check_each(&[Field("indicators")], indicators, |indicator| {
            self.check_fraction_gauge(&[Field("gauge")], &indicator.gauge)?;
            self.check_cases_with_default(&[Field("states")], &indicator.states)
        })?;

        self.check_cases_with_default(&[Field("headlines")], headlines)?;

        check_count(&[Field("map")], map.len(), ELEMENTS_MAX, "places and links")?;
        check_each(&[Field("map")], map, |element| self.check_element(element))?;
        check_entries("below_map", &below_map.0, |row| {
            check_each(&[], row, |cell| self.check_cases(&[], cell))
        })
    }

    fn check_element(self, element: &Element) -> Checked {
        match element {
            Element::Place { lines, services, .. } => {
                check_each(&[Field("services")], services, |name| {
                    check_service(&[], name, self.graph)
                })?;
                check_count(&[Field("lines")], lines.len(), LINES_MAX, "lines")?;
                check_each(&[Field("lines")], lines, |line| self.check_cases(&[], line))
            }
            Element::Link { broken, two_way, status, .. } => {
                if let Some(condition) = two_way {
                    self.check_condition(&[Field("two_way")], condition)?;
                }
                if let Some(condition) = broken {
                    self.check_condition(&[Field("broken")], condition)?;
                }
                self.check_cases(&[Field("status")], status)
            }
        }
    }

    /// Checks the opening, where a lookup and a request end, and the tour.
    fn check_story(self) -> Checked {
        let incident = self.incident;
        if let Some(opening) = &incident.opening {
            self.check_source(&[Field("opening"), Field("by")], &opening.by)?;
        }
        for (field, fates) in [("lookup", &incident.lookup), ("request", &incident.request)] {
            check_each(&[Field(field)], fates, |fate| {
                self.check_condition(&[Field("when")], &fate.when)?;
                self.check_label(&[Field("ends_at")], &fate.ends_at)
            })?;
        }
        if !incident.tour.is_empty() {
            check_count(&[Field("tour")], incident.tour.len(), STEPS_MAX, "stops")?;
        }
        check_each(&[Field("tour")], &incident.tour, |stop| self.check_tour_stop(stop))
    }

    fn check_tour_stop(self, stop: &TourStop) -> Checked {
        check_each(&[Field("shows")], &stop.shows, |label| self.check_label(&[], label))?;
        if let Some(supposition) = &stop.suppose {
            self.check_time(&[Field("suppose"), Field("at")], supposition.at)?;
            let changed = overrides::set(self.incident.scenario(), &supposition.set);
            self.check_changed_scenario(&[Field("suppose"), Field("set")], changed)?;
        }
        Ok(())
    }

    fn check_statistic(self, statistic: &Statistic) -> Checked {
        let first = [Field("is"), Item(0)];
        let second = [Field("is"), Item(1)];
        match statistic {
            Statistic::Lost(gauge) => self.check_fraction_gauge(&first, gauge),
            Statistic::LostWhile(gauge, when) => {
                self.check_fraction_gauge(&first, gauge)?;
                self.check_condition(&second, when)
            }
            Statistic::Peak(gauge) => self.check_numeric_gauge(&first, gauge),
            Statistic::Minutes(when) => self.check_condition(&first, when),
            Statistic::Between(from, to) => {
                self.check_step_id(&first, from)?;
                self.check_step_id(&second, to)
            }
            Statistic::Median(gauge, when) => {
                self.check_numeric_gauge(&first, gauge)?;
                self.check_condition(&second, when)
            }
            Statistic::Occurs(step) => self.check_step_id(&first, step),
        }
    }

    fn check_facts(self) -> Checked {
        check_each(&[Field("facts")], &self.incident.facts, |fact| {
            self.check_source(&[Field("by")], &fact.by)?;
            self.check_test(&fact.test).map_err(|problem| problem.under(&[Field("test")]))
        })
    }

    fn check_test(self, test: &Test) -> Checked {
        match test {
            Test::Point { gauge, at, is, within } => {
                self.check_gauge_value(&[Field("is")], gauge, *is)?;
                self.check_gauge_value(&[Field("within")], gauge, *within)?;
                self.check_gauge(&[Field("gauge")], gauge)?;
                self.check_time(&[Field("at")], *at)
            }
            Test::Holds { at, when } => {
                self.check_time(&[Field("at")], *at)?;
                self.check_condition(&[Field("when")], when)
            }
            Test::Figure { name, is, within } => {
                check_number(&[Field("is")], *is)?;
                check_number(&[Field("within")], *within)?;
                require_known(&[Field("name")], name, "a figure", self.incident.figures.names())
            }
        }
    }

    fn check_what_ifs(self) -> Checked {
        let incident = self.incident;
        if !incident.what_ifs.is_empty() {
            check_count(&[Field("what_ifs")], incident.what_ifs.len(), WHAT_IFS_MAX, "what-ifs")?;
        }
        for (index, what_if) in incident.what_ifs.iter().enumerate() {
            self.check_what_if(index, what_if)
                .map_err(|problem| problem.under(&[Field("what_ifs"), Item(index)]))?;
        }
        check_each(&[Field("combinations")], &incident.combinations, |names| {
            let indices = incident.what_ifs_named(names, &[])?;
            self.check_changed_scenario(&[], incident.scenario_with(&indices))
        })
    }

    fn check_what_if(self, index: usize, what_if: &WhatIf) -> Checked {
        let incident = self.incident;
        let is_new = incident.what_ifs[..index].iter().all(|other| other.name != what_if.name);
        require(is_new, &[Field("name")], "this name is used twice", "a unique name")?;
        if let Some(author) = &what_if.proposed_by {
            self.check_source(&[Field("proposed_by")], author)?;
        }
        self.check_changed_scenario(&[Field("set")], incident.scenario_with(&[index]))?;
        if let Some(result) = &what_if.result {
            let path = [Field("result"), Field("tests")];
            require(!result.tests.is_empty(), &path, "this result is not tested", "a test")?;
            check_each(&path, &result.tests, |test| self.check_test(test))?;
        }
        Ok(())
    }

    fn check_repairs(self) -> Checked {
        let Incident { repairs, no_repair, .. } = self.incident;
        check_each(&[Field("repairs")], repairs, |repair| self.check_repair(repair))?;
        // Only a file without repairs may omit `no_repair`.
        if no_repair.is_empty() {
            let message = "nothing says why no repair is possible at other times";
            return require(repairs.is_empty(), &[Field("repairs")], message, "a `no_repair` too");
        }
        self.check_cases_with_default(&[Field("no_repair")], no_repair)
    }

    fn check_repair(self, repair: &Repair) -> Checked {
        self.check_condition(&[Field("when")], &repair.when)?;
        let has_text = !repair.does.trim().is_empty();
        require(has_text, &[Field("does")], "this repair has no text", "what the user does")?;
        let figures = self.incident.figures.names();
        require_known(&[Field("figure")], &repair.figure, "a figure", figures)?;

        let path = [Field("by"), Item(0)];
        match &repair.by {
            Means::Undo(tool) => {
                let tools =
                    self.graph.services.iter().filter(|(_, service)| service.command.is_some());
                let what = "a service with a `command`";
                require_known(&path, tool, what, tools.map(|(name, _)| name))
            }
            Means::Heal(id) => self.check_fault_id(&path, id),
            Means::Actions(ids) => {
                require(!ids.is_empty(), &path, "the list is empty", "an action")?;
                check_each(&path, ids, |id| self.check_action_id(&[], id))
            }
        }
    }
}
