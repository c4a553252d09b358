//! Finds the mistakes in a lesson that reading it shows. `lint` finds those that only playing it
//! does.
//!
//! `Lesson::prepare`, at the end of the file, is the entry point, and stops at the first
//! mistake. A lesson has *steps*. Each has a *cast* of *members* to draw, and *beats* (pages) that
//! play *moves* such as `crash n1`. An error carries the path of its field in the file: a check
//! gives the path within its own argument, and each caller puts its own part in front with `under`.

use std::collections::BTreeSet;

use faultlab_analysis::experiments::tolerance::{classes, protocols};
use faultlab_assets::MOMENTS;
use faultlab_lab::incidents::scenario_reference::{ScenarioRef, unknown_name_error};
use faultlab_lab::incidents::{self, Element};
use faultlab_lab::parse::source_map::Step as PathStep;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lab::scenario::validate::require;
use faultlab_lab::{Problem, Scenario};
use faultlab_lessons::{COURSE, LESSONS};
use faultlab_protocols::oracles::display_names;
use faultlab_sim::Address;
use faultlab_support::english;

use super::format::{Beat, Member, Part, Place, Step, path};
use super::moves::Move;
use super::picture::STAGES;
use super::{Lesson, runs, services};

type Checked = Result<(), Problem>;

const BEATS_MAX: usize = 100;
/// The most exercises and textbook moments on the last page, where each has a number key.
const OFFERS_MAX: usize = 9;
const RUNS_MAX: usize = 3;
/// The most rows, and the most columns, in a step's grid of boxes.
const SEATS_MAX: usize = 16;
/// The most `Mark` labels in a cast, since each needs a look of its own.
const MARKS_MAX: usize = 2;
const NODES_MAX: u16 = 16;

/// Replaces the name of a scenario with the scenario itself, and checks it. `outer` is the path of
/// the item that has the field `scenario`.
fn resolve(scenario: Option<&mut ScenarioRef>, outer: &[PathStep]) -> Checked {
    let Some(scenario) = scenario else { return Ok(()) };
    let path = [outer, &[Field("scenario"), Item(0)]].concat();
    scenario.resolve(&path)?;
    scenario.scenario().check().map_err(|problem| problem.under(&path))
}

/// Resolves the scenarios of a step, of its runs and of its tasks' actions.
fn resolve_step(step: &mut Step, step_index: usize) -> Checked {
    resolve(step.scenario.as_mut(), &[Field("steps"), Item(step_index)])?;

    for (run_index, run) in step.runs.iter_mut().enumerate() {
        let run_path = [Field("steps"), Item(step_index), Field("runs"), Item(run_index)];
        resolve(run.scenario.as_mut(), &run_path)?;
    }

    for (beat_index, beat) in step.beats.iter_mut().enumerate() {
        let Beat::Try { actions, .. } = beat else { continue };
        let place = Place { step: step_index, beat: beat_index };
        for (action_index, action) in actions.iter_mut().enumerate() {
            let action_path = path(place, &[Field("actions"), Item(action_index)]);
            resolve(action.scenario.as_mut(), &action_path)?;
        }
    }
    Ok(())
}

fn check_names<'a>(
    names: impl IntoIterator<Item = &'a String>,
    what: &str,
    known: Vec<&str>,
) -> Checked {
    match names.into_iter().find(|name| !known.contains(&name.as_str())) {
        Some(unknown) => Err(unknown_name_error(&[], unknown, what, known)),
        None => Ok(()),
    }
}

fn check_map(labels: &[String], scenario: &Scenario) -> Checked {
    let Some(incident) = incidents::of(scenario) else {
        return Err(Problem::at(&[], "this scenario has no map", "a built-in incident"));
    };
    let known = incident.map.iter().map(Element::label).filter(|label| !label.is_empty());
    check_names(labels, "a label of this map", known.collect())
}

fn check_services(names: &[String], scenario: &Scenario) -> Checked {
    let Some(graph) = scenario.service_graph() else {
        return Err(Problem::at(&[], "this scenario has no services", "the protocol `Mesh`"));
    };
    let known = services::names(&graph);
    check_names(names, "a service or an instance", known.iter().map(String::as_str).collect())
}

fn check_clients(name: &String, scenario: &Scenario) -> Checked {
    check_services(std::slice::from_ref(name), scenario)?;
    let graph = scenario.service_graph();
    let groups =
        graph.iter().flat_map(|graph| &graph.services).filter(|part| part.is_traffic_source());
    check_names([name], "a group of clients", groups.map(|group| group.name.as_str()).collect())
}

fn check_client_id(id: &str) -> Checked {
    let is_client = id.parse::<Address>().is_ok_and(|address| !address.is_node());
    require(is_client, &[], format!("`{id}` is not a name of that kind"), "a client such as `c1`")
}

fn check_node_id(id: &str) -> Checked {
    let is_node = id.parse::<Address>().is_ok_and(Address::is_node);
    require(is_node, &[], format!("`{id}` is not a name of that kind"), "a node such as `n1`")
}

fn check_gauge(name: &str, scenario: &Scenario) -> Checked {
    let exists =
        incidents::of(scenario).is_some_and(|incident| incident.gauges.get(name).is_some());
    require(exists, &[], format!("there is no gauge `{name}`"), "a gauge of the step's incident")
}

fn check_property(name: &String) -> Checked {
    check_names([name], "a property", display_names::all().map(|property| property.id).collect())
}

fn check_counted_properties(parts: &[Part]) -> Checked {
    for part in parts {
        if let Part::Count(_, property) = part {
            check_property(property)?;
        }
    }
    Ok(())
}

fn check_member(member: &Member, scenario: &Scenario) -> Checked {
    match member {
        Member::Client(id, _) => check_client_id(id),
        Member::Node(id, _) | Member::Unseen(id) | Member::Heartbeats { of: id, .. } => {
            check_node_id(id)
        }
        Member::Nodes(ids, _) => ids.iter().try_for_each(|id| check_node_id(id)),
        Member::All(_) => require(
            scenario.nodes <= NODES_MAX,
            &[],
            "there are too many nodes to draw",
            format!("at most {NODES_MAX}"),
        ),
        Member::Store(parts) | Member::Clients(parts) => check_counted_properties(parts),
        Member::Place(_, gauges) => {
            gauges.iter().try_for_each(|(_, gauge)| check_gauge(gauge, scenario))
        }
        Member::Link(_, gauge) => check_gauge(gauge, scenario),
        Member::Map | Member::History | Member::Cascade => check_map(&[], scenario),
        Member::MapOf(labels) => check_map(labels, scenario),
        Member::Services(names, _) => check_services(names, scenario),
        Member::OneRequest(name) => check_clients(name, scenario),
        Member::Tolerance { of, against, .. } => {
            let names = of.iter().map(|(protocol, _)| protocol);
            let known = protocols().map(|protocol| protocol.name).collect();
            check_names(names, "a protocol of the tolerance table", known)?;
            check_names(against, "a failure class", classes().map(|class| class.name).collect())
        }
        Member::Chain { error, failure } => {
            check_property(error)?;
            check_property(failure)
        }
        _ => Ok(()),
    }
}

/// Checks that each name in a field of the lesson refers to a built-in file.
fn check_built_in(
    field: &'static str,
    names: &[String],
    what: &str,
    files: &[(&str, &str)],
) -> Checked {
    let known: Vec<&str> = files.iter().map(|(name, _)| *name).collect();
    for (index, name) in names.iter().enumerate() {
        if !known.contains(&name.as_str()) {
            return Err(unknown_name_error(&[Field(field), Item(index)], name, what, known));
        }
    }
    Ok(())
}

/// Checks what the last page offers.
fn check_offers(lesson: &Lesson) -> Checked {
    check_built_in("exercises", &lesson.exercises, "a built-in exercise", &LESSONS[COURSE..])?;
    check_built_in("moments", &lesson.moments, "a textbook moment", MOMENTS)?;

    let count = lesson.exercises.len() + lesson.moments.len();
    let message = format!("there are {count} exercises and moments");
    require(count <= OFFERS_MAX, &[Field("exercises")], message, format!("at most {OFFERS_MAX}"))?;

    if let Some(name) = &lesson.incident
        && incidents::find(name).is_none()
    {
        let known = incidents::names();
        return Err(unknown_name_error(&[Field("incident")], name, "a built-in incident", known));
    }
    Ok(())
}

fn check_counts(step: &Step) -> Checked {
    require(!step.beats.is_empty(), &[], "this step has no beats", "`beats` with at least one")?;

    let expected = format!("at most {RUNS_MAX}");
    require(step.runs.len() <= RUNS_MAX, &[Field("runs")], "there are too many runs", expected)?;

    let columns = step.seats.iter().map(|row| row.split_whitespace().count()).max().unwrap_or(0);
    let seats_fit = columns <= SEATS_MAX && step.seats.len() <= SEATS_MAX;
    let expected = format!("at most {SEATS_MAX} of each");
    require(seats_fit, &[Field("seats")], "there are too many rows or columns", expected)?;

    let marks = step.cast.iter().filter(|member| matches!(member, Member::Mark(..))).count();
    let expected = format!("at most {MARKS_MAX}");
    require(marks <= MARKS_MAX, &[Field("cast")], "there are too many marks", expected)?;

    let message = format!("this chain has {}", english::count(step.chain.len(), "link"));
    let expected = "a fault, an error and a failure";
    let is_absent_or_complete = step.chain.is_empty() || step.chain.len() == STAGES.len();
    require(is_absent_or_complete, &[Field("chain")], message, expected)
}

/// Checks the moves that are written at `path`.
fn check_moves(lesson: &Lesson, lines: &[String], path: &[PathStep]) -> Checked {
    for (index, line) in lines.iter().enumerate() {
        if let Err(problem) = Move::read(line, lesson) {
            return Err(problem.under(&[Item(index)]).under(path));
        }
    }
    Ok(())
}

fn check_choices(beat: &Beat) -> Checked {
    if matches!(beat, Beat::Say { .. }) {
        return Ok(());
    }
    if !(2..=4).contains(&beat.choices().len()) {
        return Err(Problem::at(&[], "this has too few or too many choices", "two to four"));
    }
    if let Beat::Ask { options, .. } = beat
        && options.iter().filter(|option| option.is_right()).count() != 1
    {
        let message = "this has no single answer";
        return Err(Problem::at(&[Field("options")], message, "exactly one `Right`"));
    }
    Ok(())
}

/// Checks a beat. Adds the scenario of each run that one of its actions starts to `scenarios`.
fn check_beat(lesson: &Lesson, step: &Step, beat: &Beat, scenarios: &mut Vec<Scenario>) -> Checked {
    check_choices(beat)?;
    if let Beat::Say { play, .. } | Beat::Ask { play, .. } = beat {
        return check_moves(lesson, play, &[Field("play")]);
    }

    for (index, action) in beat.actions().iter().enumerate() {
        check_moves(lesson, &action.play, &beat.moves_path(index))?;
        if let Some(variant) = action.restarts_as() {
            let scenario = runs::scenario(lesson, step, &variant)
                .map_err(|problem| problem.under(&beat.choice_path(index)))?;
            scenarios.push(scenario);
        }
    }
    Ok(())
}

/// Checks a step. `scenarios` are those of the runs before it, and become those of its own.
fn check_step(lesson: &Lesson, step: &Step, scenarios: &mut Vec<Scenario>) -> Checked {
    check_counts(step)?;

    // The first step, which has no scenarios before it, starts runs even without a `setup`.
    let starts_runs = step.setup.is_some() || scenarios.is_empty();
    let configures_runs = step.scenario.is_some()
        || step.seed.is_some()
        || !step.with.is_empty()
        || !step.runs.is_empty();
    if starts_runs {
        scenarios.clear();
        for variant in &step.variants() {
            scenarios.push(runs::scenario(lesson, step, variant)?);
        }
    } else if configures_runs {
        let message = "this step goes on with the run before it";
        return Err(Problem::at(&[], message, "`setup`, to start a new run"));
    }

    check_moves(lesson, step.setup_moves(), &[Field("setup")])?;
    for (index, beat) in step.beats.iter().enumerate() {
        check_beat(lesson, step, beat, scenarios)
            .map_err(|problem| problem.under(&[Field("beats"), Item(index)]))?;
    }

    for (index, member) in step.cast.iter().enumerate() {
        for scenario in scenarios.iter() {
            check_member(member, scenario)
                .map_err(|problem| problem.under(&[Field("cast"), Item(index)]))?;
        }
    }
    Ok(())
}

fn check_unique_names(lesson: &Lesson) -> Checked {
    let mut keys = BTreeSet::new();
    for (place, beat) in lesson.beats() {
        let Some(key) = beat.key() else { continue };
        let is_unique = keys.insert(key);
        let name_path = path(place, &[Field("name")]);
        require(is_unique, &name_path, "this name is used twice", "a name of its own")?;
    }
    Ok(())
}

impl Lesson {
    /// Puts the named scenarios in place, and refuses a lesson that could not be played.
    pub(crate) fn prepare(&mut self) -> Checked {
        let beats = self.beats().count();
        let message = format!("the lesson has {beats} beats");
        require(beats <= BEATS_MAX, &[Field("steps")], message, format!("at most {BEATS_MAX}"))?;

        resolve(Some(&mut self.scenario), &[])?;
        for (index, step) in self.steps.iter_mut().enumerate() {
            resolve_step(step, index)?;
        }

        let has_steps = !self.steps.is_empty();
        require(has_steps, &[Field("steps")], "the lesson has no steps", "at least one")?;
        check_offers(self)?;

        self.inherit_chains();
        let mut scenarios = Vec::new();
        for (index, step) in self.steps.iter().enumerate() {
            check_step(self, step, &mut scenarios)
                .map_err(|problem| problem.under(&[Field("steps"), Item(index)]))?;
        }
        check_unique_names(self)
    }

    /// Copies a step's chain to the next, if that continues and draws the same run.
    fn inherit_chains(&mut self) {
        for index in 1..self.steps.len() {
            let step = &self.steps[index];
            if step.setup.is_none() && step.chain.is_empty() && !step.cast.is_empty() {
                self.steps[index].chain = self.steps[index - 1].chain.clone();
            }
        }
    }
}
