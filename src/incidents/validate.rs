//! Checks that every name in an incident file refers to something, and that values are in range.

use super::format::{Case, Condition, Element, Incident, Means, Measure, Statistic, Test};
use super::format_values_and_sources::{TemplateSegment, split_template};
use super::measure_gauges::actions;
use super::scenario_reference::unknown_name_error;
use super::utc_conversion::{Clock, Time};
use crate::lab::parse::source_map::Step;
use crate::lab::parse::source_map::Step::{Entry, Field, Item};
use crate::lab::scenario::overrides::{self, OverrideError};
use crate::lab::{Problem, Scenario};
use crate::protocols::ProtocolSpec;
use crate::protocols::mesh::MeshSpec;
use crate::sim::Span;

/// Maximum number of steps in the failure cascade of an incident file.
const STEPS_MAX: usize = 40;
/// Maximum number of what-ifs (hypothetical changes) in an incident. The user selects each with a
/// digit key.
const WHAT_IFS_MAX: usize = 9;
/// Maximum number of text lines in one box of the incident's system diagram.
const LINES_MAX: usize = 3;

type Checked = Result<(), Problem>;

fn require(holds: bool, path: &[Step], message: impl Into<String>, expected: &str) -> Checked {
    if holds { Ok(()) } else { Err(Problem::at(path, message, expected)) }
}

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
    let at = |(index, item)| check(item).map_err(|p| p.under(&[Item(index)]).under(path));
    items.iter().enumerate().try_for_each(at)
}

/// Checks each entry of a map, and that no name is used twice.
fn check_entries<T>(
    field: &'static str,
    map: &[(String, T)],
    check: impl Fn(&T) -> Checked,
) -> Checked {
    map.iter().enumerate().try_for_each(|(index, (name, value))| {
        let path = [Field(field), Entry(index)];
        let is_new = map[..index].iter().all(|(other, _)| other != name);
        require(is_new, &path, format!("`{name}` is defined twice"), "each name once")?;
        check(value).map_err(|problem| problem.under(&path))
    })
}

fn check_count(path: &[Step], found: usize, most: usize, what: &str) -> Checked {
    let message = format!("the number of {what}, {found}, is out of range");
    require((1..=most).contains(&found), path, message, &format!("1 to {most}"))
}

pub(super) fn check_incident(incident: &Incident) -> Checked {
    let (scenario, path) = (incident.scenario(), [Field("scenario"), Item(0)]);
    scenario.check().map_err(|problem| problem.under(&path))?;
    let ProtocolSpec::Mesh(graph) = &scenario.protocol else {
        let expected = "a scenario with `protocol: Mesh(…)`";
        return require(false, &path[..1], "an incident needs a service graph", expected);
    };
    check_clock(&incident.clock).map_err(|problem| problem.under(&[Field("clock")]))?;
    require(!incident.sources.is_empty(), &[Field("sources")], "no source is cited", "a source")?;
    check_entries("terms", &incident.terms.0, |_| Ok(()))?;
    check_entries("gauges", &incident.gauges.0, |gauge| {
        check_count(&[Field("over")], gauge.over, 3_600, "seconds")?;
        check_count(&[Field("requests_over")], gauge.requests_over.unwrap_or(1), 3_600, "seconds")?;
        check_count(&[Field("each")], gauge.each, 1_000_000_000, "real items")?;
        let is_count = !gauge.is.is_fraction() && !matches!(gauge.is, Measure::Load(..));
        require(is_count || gauge.each == 1, &[Field("each")], "this is a ratio", "a count")?;
        check_measure(&gauge.is, graph).map_err(|problem| problem.under(&[Field("is")]))
    })?;
    let names = NameChecker { incident, visible_steps: incident.steps().count() };
    names.cascade()?;
    names.display()?;
    incident
        .opening
        .iter()
        .try_for_each(|it| names.source(&[Field("opening"), Field("by")], &it.by))?;
    names.story()?;
    check_entries("figures", &incident.figures.0, |figure| names.statistic(&figure.is))?;
    check_columns(incident)?;
    check_each(&[Field("facts")], &incident.facts, |fact| {
        names.source(&[Field("by")], &fact.by)?;
        names.test(&fact.test).map_err(|problem| problem.under(&[Field("test")]))
    })?;
    names.what_ifs()?;
    names.repairs(graph)
}

fn check_number(path: &[Step], value: f64) -> Checked {
    let message = format!("`{value}` cannot be measured");
    require(value.is_finite() && value >= 0.0, path, message, "a finite number, 0 or more")
}

/// Checks that each column of the table of what-ifs has a name of its own.
fn check_columns(incident: &Incident) -> Checked {
    let mut taken = vec!["change", "unfinished_percent"];
    for (index, (name, figure)) in incident.figures.iter().enumerate() {
        let range = figure.range.iter().flat_map(|(low, high)| [low.as_str(), high]);
        for column in range.chain([name]) {
            let (path, message) =
                ([Field("figures"), Entry(index)], format!("the column `{column}` exists already"));
            require(!taken.contains(&column), &path, message, "another name")?;
            taken.push(column);
        }
    }
    Ok(())
}

fn has_duration(condition: &Condition) -> bool {
    matches!(condition, Condition::For(..)) || condition.parts().iter().any(has_duration)
}

fn check_clock(clock: &Clock) -> Checked {
    let message = "the start has a `+`, which means days later and not a time zone";
    require(
        clock.starts == clock.starts.of_day(),
        &[Field("starts")],
        message,
        "a time in UTC, such as \"09:00\"",
    )?;
    let scale = |second: Span| {
        let message = format!("`{second}` is too long");
        require(
            second <= Span::secs(24 * 3_600),
            &[Field("second_is")],
            message,
            "at most \"24h\"",
        )?;
        let is_whole = second > Span::ZERO && second.0.is_multiple_of(Span::secs(1).0);
        let expected = "a whole number of seconds, such as \"1m\"";
        require(is_whole, &[Field("second_is")], format!("`{second}` is invalid"), expected)
    };
    scale(clock.second_is)?;
    check_each(&[Field("then")], &clock.then, |stretch| scale(stretch.second_is))?;
    let Some(index) = clock.first_misaligned_period() else { return Ok(()) };
    let message = format!("no sample is taken at {}", clock.then[index].from);
    let expected = "a whole number of simulated seconds after the start of the previous stretch";
    require(false, &[Field("then"), Item(index), Field("from")], message, expected)
}

impl Incident {
    /// Returns whether a scenario has all the services that the gauges measure.
    pub fn can_measure(&self, scenario: &Scenario) -> bool {
        let ProtocolSpec::Mesh(graph) = &scenario.protocol else { return false };
        self.gauges.iter().all(|(_, gauge)| check_measure(&gauge.is, graph).is_ok())
    }
}

fn check_measure(measure: &Measure, graph: &MeshSpec) -> Checked {
    let service = |item, name| require_known(&[Item(item)], name, "a service", graph.parts.names());
    let client = |name| {
        let clients = graph.parts.iter().filter(|(_, part)| part.calls.is_some());
        require_known(&[Item(0)], name, "a client", clients.map(|(name, _)| name))
    };
    let dependency = |of: &str, name| {
        let needs = graph.parts.get(of).map(|part| part.needs.names()).unwrap_or_default();
        require_known(&[Item(1)], name, &format!("a dependency of `{of}`"), needs)
    };
    match measure {
        Measure::Served(name) | Measure::Timely(name) | Measure::Fresh(name) => client(name),
        Measure::Answered(from, to) | Measure::Load(from, to) => {
            client(from).and_then(|()| dependency(from, to))
        }
        Measure::Instances(name, _)
        | Measure::Share(name, _)
        | Measure::ServiceTime(name)
        | Measure::Stranded(name) => service(0, name),
        Measure::Backlog(name) | Measure::Dropped(name) => {
            service(0, name)?;
            let is_queue = graph.parts.get(name).is_some_and(|it| it.message_queue.is_some());
            let expected = "a service with a `message_queue`";
            require(is_queue, &[Item(0)], format!("`{name}` holds no messages"), expected)
        }
        Measure::InRotation(from, to) => service(0, from).and_then(|()| dependency(from, to)),
        Measure::Reachable(from, to) => service(0, from).and_then(|()| service(1, to)),
    }
}

/// Validates that a section of an incident file refers only to gauges, timeline events and sources
/// that the file defines.
#[derive(Clone, Copy)]
struct NameChecker<'a> {
    incident: &'a Incident,
    /// How many of the incident's timeline events, counted from the first, may be referred to here.
    /// This ensures that an event refers only to earlier events.
    visible_steps: usize,
}

impl NameChecker<'_> {
    fn gauge(self, path: &[Step], name: &str) -> Checked {
        require_known(path, name, "a gauge", self.incident.gauges.names())
    }

    fn fraction_gauge(self, path: &[Step], name: &str) -> Checked {
        let gauges = self.incident.gauges.iter();
        let fractions = gauges.filter(|(_, g)| g.is.is_fraction());
        require_known(path, name, "a gauge of a fraction", fractions.map(|(name, _)| name))
    }

    /// Checks a bound, a value or a tolerance against the range of its gauge.
    fn value_of(self, gauge: &str, path: &[Step], value: f64) -> Checked {
        check_number(path, value)?;
        let is_fraction = self.incident.gauges.get(gauge).is_some_and(|it| it.is.is_fraction());
        let message = format!("`{gauge}` is a fraction, so `{value}` is out of range");
        require(!is_fraction || value <= 1.0, path, message, "0.0 to 1.0, such as 0.9 for 90%")
    }

    fn numeric_gauge(self, path: &[Step], name: &str) -> Checked {
        let expected = "a load or a count; use `Lost` for a fraction";
        let is_fraction = self.fraction_gauge(path, name).is_ok();
        require(!is_fraction, path, format!("`{name}` is a fraction"), expected)?;
        self.gauge(path, name)
    }

    fn step(self, path: &[Step], id: &str) -> Checked {
        let earlier = self.incident.steps().take(self.visible_steps);
        require_known(path, id, "an earlier step", earlier.map(|step| step.id.as_str()))
    }

    fn source(self, path: &[Step], by: &str) -> Checked {
        require_known(
            path,
            by,
            "a source",
            self.incident.sources.iter().map(|source| source.by.as_str()),
        )
    }

    fn time(self, path: &[Step], time: Time) -> Checked {
        let is_inside = self.incident.clock.sample(time) <= self.incident.last_sample();
        require(
            is_inside,
            path,
            format!("{time} is outside the incident"),
            &self.incident.describe_period(),
        )
    }

    fn condition(self, path: &[Step], condition: &Condition) -> Checked {
        let first = [path, &[Item(0)]].concat();
        match condition {
            Condition::Always => Ok(()),
            Condition::Above(name, bound) | Condition::Below(name, bound) => {
                self.gauge(&first, name)?;
                self.value_of(name, &[path, &[Item(1)]].concat(), *bound)
            }
            Condition::Fault(id) => {
                let faults = self.incident.scenario().faults.iter();
                require_known(
                    &first,
                    id,
                    "a fault of the scenario",
                    faults.map(|fault| fault.id.as_str()),
                )
            }
            Condition::Action(id) => {
                let ProtocolSpec::Mesh(graph) = &self.incident.scenario().protocol else {
                    return Ok(());
                };
                require_known(&first, id, "an action", actions(graph).map(|action| action.0))
            }
            Condition::After(id) | Condition::Told(id) => self.step(&first, id),
            Condition::All(parts) | Condition::Any(parts) => {
                check_each(&first, parts, |part| self.condition(&[], part))
            }
            Condition::Not(part) => self.condition(&first, part),
            Condition::For(seconds, part) => {
                check_count(&first, *seconds, 3_600, "seconds")?;
                require(!has_duration(part), path, "one `For` is inside another", "one `For`")?;
                self.condition(&[path, &[Item(1)]].concat(), part)
            }
        }
    }

    fn cases(self, path: &[Step], cases: &[Case]) -> Checked {
        check_each(path, cases, |case| {
            self.condition(&[Field("when")], &case.when)?;
            self.template(&[Field("says")], &case.says)?;
            self.template(&[Field("short")], case.short.as_deref().unwrap_or_default())
        })
    }

    /// Validates a list of conditional texts. The last one must be unconditional, so that there is
    /// always a text to show.
    fn cases_with_default(self, field: &'static str, cases: &[Case]) -> Checked {
        let has_default = cases.last().is_some_and(|case| matches!(case.when, Condition::Always));
        let expected = "a last case without `when`";
        require(has_default, &[Field(field)], "there is no default case", expected)?;
        self.cases(&[Field(field)], cases)
    }

    fn template(self, path: &[Step], text: &str) -> Checked {
        split_template(text).into_iter().try_for_each(|piece| {
            let TemplateSegment::Value(gauge, field) = piece else { return Ok(()) };
            self.gauge(path, gauge)?;
            if field.is_empty() {
                return Ok(());
            }
            let is_rate = self
                .incident
                .gauges
                .get(gauge)
                .is_some_and(|gauge| !gauge.is.counts_instances() || gauge.each > 1);
            let message = format!("`{gauge}` does not count instances, so it has no `{field}`");
            require(!is_rate, path, message, &format!("`{{{gauge}}}`"))?;
            require_known(path, field, "a field of a gauge", ["total", "squares"])
        })
    }

    fn cascade(self) -> Checked {
        let incident = self.incident;
        check_count(&[Field("cascade")], incident.cascade.len(), STEPS_MAX, "steps")?;
        incident.steps().enumerate().try_for_each(|(index, step)| {
            let later = index.checked_sub(incident.cascade.len());
            let path =
                later.map_or([Field("cascade"), Item(index)], |k| [Field("recovery"), Item(k)]);
            let has = [step.class.is_some(), step.role.is_some()];
            let (message, expected) = match later {
                None => ("this step is not classified", "a `class` and a `role`"),
                Some(_) => ("a recovery step is classified", "no `class` or `role`"),
            };
            require(has == [later.is_none(); 2], &path, message, expected)?;
            NameChecker { visible_steps: index, ..self }
                .step_fields(step)
                .map_err(|problem| problem.under(&path))
        })
    }

    fn step_fields(self, step: &super::Step) -> Checked {
        let is_new = self.incident.step_index(&step.id) == Some(self.visible_steps);
        require(is_new, &[Field("id")], format!("`{}` is used twice", step.id), "a unique id")?;
        self.condition(&[Field("when")], &step.when)?;
        require(
            !step.says.trim().is_empty(),
            &[Field("says")],
            "this step has no text",
            "what happens",
        )?;
        let short = step.short.as_deref().unwrap_or_default();
        let is_gauge = |piece: &TemplateSegment| matches!(piece, TemplateSegment::Value(name, _) if self.gauge(&[], name).is_ok());
        for (field, text) in [
            ("says", &*step.says),
            ("short", short),
            ("details", &step.details),
            ("why", &step.why),
        ] {
            let is_plain = !split_template(text).iter().any(is_gauge);
            require(
                is_plain,
                &[Field(field)],
                "a step cannot show the value of a gauge",
                "plain text",
            )?;
        }
        check_each(&[Field("shows")], &step.shows, |label| self.label(&[], label))?;
        check_each(&[Field("because")], &step.because, |id| self.step(&[], id))?;
        let terms = self.incident.terms.names();
        check_each(&[Field("terms")], &step.terms, |term| {
            require_known(&[], term, "a term", terms.clone())
        })?;
        step.source.iter().try_for_each(|by| self.source(&[Field("source")], by))?;
        step.time.iter().try_for_each(|time| {
            self.time(&[Field("time"), Field("at")], time.at)?;
            self.source(&[Field("time"), Field("by")], &time.by)
        })
    }

    /// Checks the parts of the incident file that define the display: status indicators, headlines
    /// and the system diagram.
    fn display(self) -> Checked {
        let incident = self.incident;
        check_count(&[Field("indicators")], incident.indicators.len(), 3, "indicators")?;
        check_each(&[Field("indicators")], &incident.indicators, |indicator| {
            self.fraction_gauge(&[Field("gauge")], &indicator.gauge)?;
            self.cases_with_default("states", &indicator.states)
        })?;
        self.cases_with_default("headlines", &incident.headlines)?;
        check_count(&[Field("map")], incident.map.len(), 15, "places and links")?;
        check_each(&[Field("map")], &incident.map, |element| match element {
            Element::Place { lines, services, .. } => {
                let ProtocolSpec::Mesh(graph) = &incident.scenario().protocol else {
                    return Ok(());
                };
                check_each(&[Field("services")], services, |name| {
                    require_known(&[], name, "a service", graph.parts.names())
                })?;
                check_count(&[Field("lines")], lines.len(), LINES_MAX, "lines")?;
                check_each(&[Field("lines")], lines, |line| self.cases(&[], line))
            }
            Element::Link { broken, two_way, status, .. } => {
                two_way.iter().try_for_each(|when| self.condition(&[Field("two_way")], when))?;
                broken.iter().try_for_each(|when| self.condition(&[Field("broken")], when))?;
                self.cases(&[Field("status")], status)
            }
        })?;
        check_entries("below_map", &incident.below_map.0, |row| {
            check_each(&[], row, |c| self.cases(&[], c))
        })
    }

    fn repairs(self, graph: &MeshSpec) -> Checked {
        let incident = self.incident;
        check_each(&[Field("repairs")], &incident.repairs, |repair| {
            self.condition(&[Field("when")], &repair.when)?;
            let has_text = !repair.does.trim().is_empty();
            require(has_text, &[Field("does")], "this repair has no text", "what the user does")?;
            require_known(
                &[Field("figure")],
                &repair.figure,
                "a figure",
                incident.figures.names(),
            )?;
            let path = [Field("by"), Item(0)];
            match &repair.by {
                Means::Undo(tool) => {
                    let tools = graph.parts.iter().filter(|(_, part)| part.command.is_some());
                    let what = "a service with a `command`";
                    require_known(&path, tool, what, tools.map(|(name, _)| name))
                }
                Means::Heal(id) => self.condition(&path[..1], &Condition::Fault(id.clone())),
                Means::Actions(ids) => {
                    require(!ids.is_empty(), &path, "the list is empty", "an action")?;
                    check_each(&path, ids, |id| {
                        require_known(&[], id, "an action", actions(graph).map(|action| action.0))
                    })
                }
            }
        })?;
        if incident.no_repair.is_empty() {
            let message = "nothing says why no repair is possible at other times";
            return require(
                incident.repairs.is_empty(),
                &[Field("repairs")],
                message,
                "a `no_repair` too",
            );
        }
        self.cases_with_default("no_repair", &incident.no_repair)
    }

    fn label(self, path: &[Step], label: &str) -> Checked {
        let labels = self.incident.map.iter().map(Element::label).filter(|it| !it.is_empty());
        require_known(path, label, "a label on the map", labels)
    }

    /// Checks the tour, and the ways of a lookup and of a request.
    fn story(self) -> Checked {
        let incident = self.incident;
        for (field, fates) in [("lookup", &incident.lookup), ("request", &incident.request)] {
            check_each(&[Field(field)], fates, |fate| {
                self.condition(&[Field("when")], &fate.when)?;
                self.label(&[Field("ends_at")], &fate.ends_at)
            })?;
        }
        check_count(&[Field("tour")], incident.tour.len().max(1), STEPS_MAX, "stops")?;
        check_each(&[Field("tour")], &incident.tour, |stop| {
            check_each(&[Field("shows")], &stop.shows, |label| self.label(&[], label))?;
            let Some(it) = &stop.suppose else { return Ok(()) };
            let at = |field| [Field("suppose"), Field(field)];
            self.time(&at("at"), it.at)?;
            self.changed(overrides::set(incident.scenario(), &it.set), &at("set"))
        })
    }

    /// Checks the result of changing the scenario's settings.
    fn changed(self, scenario: Result<Scenario, OverrideError>, path: &[Step]) -> Checked {
        let scenario = scenario.map_err(|wrong| {
            let problem = Problem::at(path, wrong.wording.message, wrong.wording.expected);
            Problem { help: wrong.wording.help, ..problem }
        })?;
        let message = "this removes a service that a gauge measures";
        require(self.incident.can_measure(&scenario), path, message, "a change of settings only")
    }

    fn statistic(self, statistic: &Statistic) -> Checked {
        let [first, second] = [0, 1].map(|item| [Field("is"), Item(item)]);
        match statistic {
            Statistic::Lost(gauge) => self.fraction_gauge(&first, gauge),
            Statistic::LostWhile(gauge, when) => {
                self.fraction_gauge(&first, gauge).and(self.condition(&second, when))
            }
            Statistic::Peak(gauge) => self.numeric_gauge(&first, gauge),
            Statistic::Minutes(when) => self.condition(&first, when),
            Statistic::Between(from, to) => self.step(&first, from).and(self.step(&second, to)),
            Statistic::Median(gauge, when) => {
                self.numeric_gauge(&first, gauge).and(self.condition(&second, when))
            }
            Statistic::Occurs(step) => self.step(&first, step),
        }
    }

    fn test(self, test: &Test) -> Checked {
        match test {
            Test::Point { gauge, at, is, within } => {
                self.value_of(gauge, &[Field("is")], *is)?;
                self.value_of(gauge, &[Field("within")], *within)?;
                self.gauge(&[Field("gauge")], gauge).and(self.time(&[Field("at")], *at))
            }
            Test::Holds { at, when } => {
                self.time(&[Field("at")], *at).and(self.condition(&[Field("when")], when))
            }
            Test::Figure { name, is, within } => {
                check_number(&[Field("is")], *is).and(check_number(&[Field("within")], *within))?;
                require_known(&[Field("name")], name, "a figure", self.incident.figures.names())
            }
        }
    }

    fn what_ifs(self) -> Checked {
        let (incident, path) = (self.incident, [Field("what_ifs")]);
        check_count(&path, incident.what_ifs.len().max(1), WHAT_IFS_MAX, "what-ifs")?;
        let applies =
            |indices: &[usize], path: &[Step]| self.changed(incident.scenario_with(indices), path);
        for (index, what_if) in incident.what_ifs.iter().enumerate() {
            let at = |field| [path[0], Item(index), Field(field)];
            let is_new = incident.what_ifs[..index].iter().all(|other| other.name != what_if.name);
            require(is_new, &at("name"), "this name is used twice", "a unique name")?;
            what_if.proposed_by.iter().try_for_each(|by| self.source(&at("proposed_by"), by))?;
            applies(&[index], &at("set"))?;
            if let Some(result) = &what_if.result {
                let path = [&at("result")[..], &[Field("tests")]].concat();
                require(!result.tests.is_empty(), &path, "this result is not tested", "a test")?;
                check_each(&path, &result.tests, |test| self.test(test))?;
            }
        }
        check_each(&[Field("combinations")], &incident.combinations, |names| {
            applies(&incident.what_ifs_named(names, &[])?, &[])
        })
    }
}
