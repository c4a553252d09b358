//! The mistakes in a lesson that reading it shows, and those that only playing it does.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::claim::Claim;
use super::evidence::{all_untrue, meaningless};
use super::format::{Beat, Member, Step, Variant, path};
use super::markup::{self};
use super::moves::Move;
use super::player::Player;
use super::services;
use super::usage::Usage;
use super::{CourseLesson, runs};
use crate::english;
use crate::experiments::tolerance::{classes, protocols};
use crate::incidents;
use crate::incidents::Element;
use crate::incidents::scenario_reference::unknown_name_error;
use crate::lab::parse::source_map::Step::{self as PathStep, Field, Item};
use crate::lab::scenario::script::moments::MOMENTS;
use crate::lab::scenario::validate::require;
use crate::lab::{Problem, Scenario};
use crate::lessons::format::ScenarioRef;
use crate::lessons::{COURSE, LESSONS};
use crate::oracles::display_names;
use crate::sim::Address;

type Checked = Result<(), Problem>;

const WORDS_MAX: usize = 40;
const BEATS_WITHOUT_DECISION_MAX: usize = 4;
const BEATS_MAX: usize = 100;
/// Each has a number key.
const OFFERS_MAX: usize = 9;
const RUNS_MAX: usize = 3;
const SEATS_MAX: usize = 16;
/// Each has a look of its own.
const MARKS_MAX: usize = 2;
const NODES_MAX: u16 = 16;
const WORDS_PER_MINUTE: usize = 180;
/// The time that a decision takes, in words.
const DECISION_WORDS: usize = 30;

fn resolve(scenario: Option<&mut ScenarioRef>, outer: &[PathStep]) -> Checked {
    let (Some(scenario), path) = (scenario, [outer, &[Field("scenario"), Item(0)]].concat()) else {
        return Ok(());
    };
    scenario.put_in_place(&path)?;
    scenario.scenario().check().map_err(|it| it.under(&path))
}

fn words(text: &str) -> usize {
    markup::plain(text).split_whitespace().count()
}

fn check_names<'a>(
    names: impl IntoIterator<Item = &'a String>,
    what: &str,
    known: Vec<&str>,
) -> Checked {
    let unknown = names.into_iter().find(|it| !known.contains(&it.as_str()));
    unknown.map_or(Ok(()), |name| Err(unknown_name_error(&[], name, what, known)))
}

fn check_map(labels: &[String], scenario: &Scenario) -> Checked {
    let wrong = || Problem::at(&[], "this scenario has no map", "a built-in incident");
    let known = incidents::of(scenario).ok_or_else(wrong)?.map.iter().map(Element::label);
    check_names(labels, "a label of this map", known.filter(|it| !it.is_empty()).collect())
}

fn check_services(names: &[String], scenario: &Scenario) -> Checked {
    let wrong = || Problem::at(&[], "this scenario has no services", "the protocol `Mesh`");
    let known = services::names(&scenario.service_graph().ok_or_else(wrong)?);
    check_names(names, "a service or an instance", known.iter().map(String::as_str).collect())
}

fn check_clients(name: &String, scenario: &Scenario) -> Checked {
    check_services(std::slice::from_ref(name), scenario)?;
    let graph = scenario.service_graph();
    let clients = graph.iter().flat_map(|it| &it.parts).filter(|it| it.is_outside());
    check_names([name], "a group of clients", clients.map(|it| it.name.as_str()).collect())
}

fn check_member(member: &Member, scenario: &Scenario) -> Checked {
    let address = |id: &String, is_node: bool| {
        let is_valid = id.parse::<Address>().is_ok_and(|it| it.is_node() == is_node);
        require(
            is_valid,
            &[],
            format!("`{id}` is not a name of that kind"),
            if is_node { "a node such as `n1`" } else { "a client such as `c1`" },
        )
    };
    let gauge = |name: &String| {
        let is_known = incidents::of(scenario).is_some_and(|it| it.gauges.get(name).is_some());
        require(
            is_known,
            &[],
            format!("there is no gauge `{name}`"),
            "a gauge of the step's incident",
        )
    };
    let property = |name: &String| match display_names::all().find(|it| it.id == name) {
        Some(_) => Ok(()),
        None => {
            Err(unknown_name_error(&[], name, "a property", display_names::all().map(|it| it.id)))
        }
    };
    match member {
        Member::Client(id, _) => address(id, false),
        Member::Node(id, _) | Member::Unseen(id) | Member::Heartbeats { of: id, .. } => {
            address(id, true)
        }
        Member::Nodes(ids, _) => ids.iter().try_for_each(|id| address(id, true)),
        Member::All(_) => require(
            scenario.nodes <= NODES_MAX,
            &[],
            "there are too many nodes to draw",
            format!("at most {NODES_MAX}"),
        ),
        Member::Store(parts) | Member::Clients(parts) => {
            parts.iter().try_for_each(|part| match part {
                super::format::Part::Count(_, name) => property(name),
                _ => Ok(()),
            })
        }
        Member::Place(_, gauges) => gauges.iter().try_for_each(|it| gauge(&it.1)),
        Member::Link(_, name) => gauge(name),
        Member::Map | Member::History | Member::Cascade => check_map(&[], scenario),
        Member::MapOf(labels) => check_map(labels, scenario),
        Member::Services(names, _) => check_services(names, scenario),
        Member::OneRequest(name) => check_clients(name, scenario),
        Member::Tolerance { of, against, .. } => {
            let names = protocols().map(|it| it.name).collect();
            check_names(of.iter().map(|it| &it.0), "a protocol of the tolerance table", names)?;
            check_names(against, "a failure class", classes().map(|it| it.name).collect())
        }
        Member::Chain { error, failure } => property(error).and(property(failure)),
        _ => Ok(()),
    }
}

/// Checks what the last page offers.
fn check_offers(lesson: &CourseLesson) -> Checked {
    let check = |field, names: &[String], what, known: Vec<&str>| {
        let Some(index) = names.iter().position(|it| !known.contains(&&**it)) else {
            return Ok(());
        };
        Err(unknown_name_error(&[Field(field), Item(index)], &names[index], what, known))
    };
    let names = |all: &[(&'static str, &str)]| all.iter().map(|it| it.0).collect();
    check("exercises", &lesson.exercises, "a built-in exercise", names(&LESSONS[COURSE..]))?;
    check("moments", &lesson.moments, "a textbook moment", names(MOMENTS))?;
    let count = lesson.exercises.len() + lesson.moments.len();
    let message = format!("there are {count} exercises and moments");
    require(count <= OFFERS_MAX, &[Field("exercises")], message, format!("at most {OFFERS_MAX}"))?;
    match lesson.incident.as_deref().filter(|it| incidents::find(it).is_none()) {
        Some(name) => {
            let known = incidents::names();
            Err(unknown_name_error(&[Field("incident")], name, "a built-in incident", known))
        }
        None => Ok(()),
    }
}

fn check_counts(step: &Step) -> Checked {
    require(!step.beats.is_empty(), &[], "this step has no beats", "`beats` with at least one")?;
    let expected = format!("at most {RUNS_MAX}");
    require(step.runs.len() <= RUNS_MAX, &[Field("runs")], "there are too many runs", expected)?;
    let columns = step.seats.iter().map(|it| it.split_whitespace().count()).max().unwrap_or(0);
    let (fits, expected) =
        (columns.max(step.seats.len()) <= SEATS_MAX, format!("at most {SEATS_MAX} of each"));
    require(fits, &[Field("seats")], "there are too many rows or columns", expected)?;
    let marks = step.cast.iter().filter(|it| matches!(it, Member::Mark(..))).count();
    require(
        marks <= MARKS_MAX,
        &[Field("cast")],
        "there are too many marks",
        format!("at most {MARKS_MAX}"),
    )?;
    let message = format!("this chain has {}", english::count(step.chain.len(), "link"));
    let expected = "a fault, an error and a failure";
    require(matches!(step.chain.len(), 0 | 3), &[Field("chain")], message, expected)
}

/// Checks a step. `scenarios` are those of the runs before it, and become those of its own.
fn check_step(lesson: &CourseLesson, step: &Step, scenarios: &mut Vec<Scenario>) -> Checked {
    check_counts(step)?;
    let is_new = step.setup.is_some() || scenarios.is_empty();
    let is_changed = step.scenario.is_some()
        || step.seed.is_some()
        || !step.with.is_empty()
        || !step.runs.is_empty();
    require(
        is_new || !is_changed,
        &[],
        "this step goes on with the run before it",
        "`setup`, to start a new run",
    )?;
    if is_new {
        let only = [Variant::default()];
        let runs = if step.runs.is_empty() { &only[..] } else { &step.runs };
        *scenarios =
            runs.iter().map(|run| runs::scenario(lesson, step, run)).collect::<Result<_, _>>()?;
    }
    let check_moves = |lines: &[String], outer: &[PathStep]| {
        lines.iter().enumerate().try_for_each(|(index, line)| {
            Move::read(line, lesson)
                .map(drop)
                .map_err(|it| it.under(&[outer, &[Item(index)]].concat()))
        })
    };
    check_moves(step.setup.as_deref().unwrap_or_default(), &[Field("setup")])?;
    for (index, beat) in step.beats.iter().enumerate() {
        let at = |inside: &[PathStep]| [&[Field("beats"), Item(index)], inside].concat();
        let is_few = matches!(beat, Beat::Say { .. }) || (2..=4).contains(&beat.choices().len());
        require(is_few, &at(&[]), "this has too few or too many choices", "two to four")?;
        match beat {
            Beat::Ask { options, .. } if options.iter().filter(|it| it.is_right()).count() != 1 => {
                return Err(Problem::at(
                    &at(&[Field("options")]),
                    "this has no single answer",
                    "exactly one `Right`",
                ));
            }
            Beat::Say { play, .. } | Beat::Ask { play, .. } => {
                check_moves(play, &at(&[Field("play")]))?;
            }
            Beat::Try { actions, .. } => {
                for (index, it) in actions.iter().enumerate() {
                    let here = at(&beat.choice_path(index));
                    check_moves(&it.play, &[&here[..], &[Field("play")]].concat())?;
                    let run = Variant {
                        with: it.with.clone(),
                        scenario: it.scenario.clone(),
                        ..Variant::default()
                    };
                    if run != Variant::default() {
                        scenarios.push(
                            runs::scenario(lesson, step, &run).map_err(|it| it.under(&here))?,
                        );
                    }
                }
            }
        }
    }
    for (index, member) in step.cast.iter().enumerate() {
        let checked = scenarios.iter().try_for_each(|scenario| check_member(member, scenario));
        checked.map_err(|it| it.under(&[Field("cast"), Item(index)]))?;
    }
    Ok(())
}

impl CourseLesson {
    /// Puts the named scenarios in place, and refuses a lesson that could not be played.
    pub fn prepare(&mut self) -> Checked {
        let beats = self.beats().count();
        require(
            beats <= BEATS_MAX,
            &[Field("steps")],
            format!("the lesson has {beats} beats"),
            format!("at most {BEATS_MAX}"),
        )?;
        resolve(Some(&mut self.scenario), &[])?;
        for (k, step) in self.steps.iter_mut().enumerate() {
            let outer = [Field("steps"), Item(k)];
            resolve(step.scenario.as_mut(), &outer)?;
            for (j, run) in step.runs.iter_mut().enumerate() {
                resolve(run.scenario.as_mut(), &[&outer[..], &[Field("runs"), Item(j)]].concat())?;
            }
            for (j, beat) in step.beats.iter_mut().enumerate() {
                let Beat::Try { actions, .. } = beat else { continue };
                for (i, action) in actions.iter_mut().enumerate() {
                    resolve(action.scenario.as_mut(), &path((k, j), &[Field("actions"), Item(i)]))?;
                }
            }
        }
        require(
            !self.steps.is_empty(),
            &[Field("steps")],
            "the lesson has no steps",
            "at least one",
        )?;

        check_offers(self)?;
        // A chain belongs to a run, so it stays for as long as that is drawn.
        for index in 1..self.steps.len() {
            let step = &self.steps[index];
            if step.setup.is_none() && step.chain.is_empty() && !step.cast.is_empty() {
                self.steps[index].chain = self.steps[index - 1].chain.clone();
            }
        }
        let (mut scenarios, mut keys) = (Vec::new(), BTreeSet::new());
        for (index, step) in self.steps.iter().enumerate() {
            check_step(self, step, &mut scenarios)
                .map_err(|it| it.under(&[Field("steps"), Item(index)]))?;
        }
        self.beats().try_for_each(|(place, beat)| {
            let is_new = beat.key().is_none_or(|key| keys.insert(key));
            require(
                is_new,
                &path(place, &[Field("name")]),
                "this name is used twice",
                "a name of its own",
            )
        })
    }

    fn check_pace(&self, problems: &mut Vec<Problem>) {
        let (mut told, mut all) = (0, 0);
        for (place, beat) in self.beats() {
            let choices = beat.choices();
            let replies = choices
                .iter()
                .enumerate()
                .map(|(index, it)| (beat.choice_path(index).to_vec(), it.1));
            let own = beat.text();
            for (inside, text) in replies.chain([(vec![Field("text")], &*own)]) {
                let (count, expected) = (words(text), format!("1 to {WORDS_MAX} words"));
                let is_short = (1..=WORDS_MAX).contains(&count);
                problems.extend(
                    require(
                        is_short,
                        &path(place, &inside),
                        format!("this has {count} words"),
                        expected,
                    )
                    .err(),
                );
            }
            told = if choices.is_empty() { told + 1 } else { 0 };
            if told == BEATS_WITHOUT_DECISION_MAX + 1 {
                problems.push(Problem::at(
                    &path(place, &[]),
                    format!("this is beat {told} without a decision"),
                    "an `Ask` or a `Try` before it",
                ));
            }
            let decision = choices.first().map_or(0, |it| words(it.1) + DECISION_WORDS);
            all += words(&own) + choices.iter().map(|it| words(it.0)).sum::<usize>() + decision;
        }
        let minutes = all.div_ceil(WORDS_PER_MINUTE);
        let message = format!("reading and deciding take {minutes} minutes");
        problems.extend(
            require(
                minutes <= self.minutes as usize,
                &[Field("minutes")],
                message,
                format!("at least {minutes}"),
            )
            .err(),
        );
    }

    /// Plays every beat with every choice, and lists all that is untrue or does not work.
    pub fn lint(self: &Arc<CourseLesson>) -> Vec<Problem> {
        let mut problems = Vec::new();
        self.check_pace(&mut problems);
        let mut usage = Usage::new(self.clone());
        Player::visit_all(self.clone(), &mut |open, outcomes| {
            usage.observe(open, outcomes);
            let (place, beat) = (open.turn().place, open.beat());
            problems.extend(
                [open].into_iter().chain(outcomes).find_map(|it| it.turn().problem.clone()),
            );
            problems.extend(all_untrue(
                &open.text(),
                open.turn().picture(),
                &path(place, &[Field("text")]),
            ));
            for (index, it) in outcomes.iter().enumerate() {
                let here = path(place, &beat.choice_path(index));
                problems.extend(
                    it.reply()
                        .iter()
                        .flat_map(|reply| all_untrue(&reply.0, it.turn().picture(), &here)),
                );
            }
            let Beat::Try { goal, .. } = beat else { return };
            if let Some(problem) = check_goal(goal, outcomes) {
                return problems.push(problem.under(&path(place, &[Field("goal")])));
            }
            let goes_on = open
                .following()
                .is_some_and(|(step, beat)| beat > 0 || self.steps[step].setup.is_none());
            let (message, expected) =
                match outcomes.iter().filter(|it| it.turn().chosen[0].1).count() {
                    0 => ("no action reaches this goal", "one that does"),
                    solutions if solutions == outcomes.len() => {
                        ("every action reaches this goal", "one that does not")
                    }
                    2.. if goes_on => {
                        ("several actions reach this goal", "one, or a new run after this beat")
                    }
                    _ => return,
                };
            problems.push(Problem::at(&path(place, &[Field("goal")]), message, expected));
        });
        [usage.errors(), problems].concat()
    }
}

/// Finds a claim of a task's goal that means nothing after any action.
fn check_goal(goal: &str, outcomes: &[Player]) -> Option<Problem> {
    Claim::all(goal).iter().find_map(|claim| {
        let each = outcomes.iter().map(|it| meaningless(claim, it.turn().picture()));
        each.reduce(Option::and)?
    })
}
