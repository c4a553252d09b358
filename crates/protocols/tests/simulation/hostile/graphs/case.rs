//! One hostile run of a service graph, and its scenario file.

use std::fmt::Write;

use super::Dice;
use super::features;
use super::shape::Shape;
use super::storm::{self, Planned};

/// How long a graph may take to recover, in milliseconds. A liveness probe backs off for up to five
/// minutes, and may then wait for a dependency that does the same.
const RECOVERY_MAX: u64 = 900_000;

/// The part of a scenario file that a setting belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    Scenario,
    Service(&'static str),
    /// The dependency of the first service on the second.
    Call(&'static str, &'static str),
}

#[derive(Clone, Debug)]
pub struct Setting {
    pub place: Place,
    /// One or more fields, as in a scenario file.
    pub text: String,
    /// Whether recovery or another setting depends on it, so that shrinking must keep it.
    pub is_needed: bool,
}

#[derive(Clone, Debug)]
pub struct GraphCase {
    /// It chooses the case, and is also the simulator's seed.
    pub seed: u64,
    /// A service or a dependency exists if it has a setting.
    pub settings: Vec<Setting>,
    pub faults: Vec<Planned>,
    /// When the last fault, command or action has had its effect, in milliseconds.
    pub calm: u64,
}

impl GraphCase {
    pub fn draw(seed: u64) -> GraphCase {
        let mut dice = Dice::new(seed);
        let shape = Shape::draw(&mut dice);
        let mut case = GraphCase { seed, settings: Vec::new(), faults: Vec::new(), calm: 0 };
        storm::add(&mut case, &shape, &mut dice);
        features::add(&mut case, &shape, &mut dice);
        case
    }

    pub fn require(&mut self, place: Place, text: impl Into<String>) {
        self.settings.push(Setting { place, text: text.into(), is_needed: true });
    }

    pub fn vary(&mut self, place: Place, text: impl Into<String>) {
        self.settings.push(Setting { place, text: text.into(), is_needed: false });
    }

    /// Returns the time by which the graph must have recovered, in milliseconds.
    pub const fn deadline(&self) -> u64 {
        self.calm + RECOVERY_MAX
    }

    /// Formats the scenario file of a run that ends at `until` milliseconds.
    pub fn text(&self, until: u64) -> String {
        let mut lines = vec![
            format!("// Seeds: {}", self.seed),
            "Scenario(".to_owned(),
            format!("    title: \"Hostile graph {}\",", self.seed),
            "    protocol: Mesh({".to_owned(),
        ];
        for setting in self.first_of_each_place() {
            if let Place::Service(name) = setting.place {
                lines.push(format!("        \"{name}\": ({}),", self.service_fields(name)));
            }
        }
        lines.push("    }),".to_owned());
        let others = self.fields(Place::Scenario);
        if !others.is_empty() {
            lines.push(format!("    {others},"));
        }
        lines.push("    faults: [".to_owned());
        for (number, Planned { at, until, text, .. }) in (1..).zip(&self.faults) {
            let times = format!("at: \"{at}ms\", until: \"{until}ms\"");
            lines.push(format!("        (id: \"f{number}\", {times}, fault: {text}),"));
        }
        lines.push(format!("    ],\n    until: \"{until}ms\",\n)\n"));
        lines.join("\n")
    }

    fn first_of_each_place(&self) -> Vec<&Setting> {
        let mut firsts: Vec<&Setting> = Vec::new();
        for setting in &self.settings {
            if firsts.iter().all(|first| first.place != setting.place) {
                firsts.push(setting);
            }
        }
        firsts
    }

    fn service_fields(&self, name: &'static str) -> String {
        let mut calls = String::new();
        for setting in self.first_of_each_place() {
            if let Place::Call(caller, callee) = setting.place
                && caller == name
            {
                write!(calls, "\n            \"{callee}\": ({}),", self.fields(setting.place))
                    .expect("a string can grow");
            }
        }
        let own = self.fields(Place::Service(name));
        if calls.is_empty() { own } else { format!("{own}, depends_on: {{{calls}\n        }}") }
    }

    fn fields(&self, place: Place) -> String {
        let settings = self.settings.iter().filter(|setting| setting.place == place);
        settings.map(|setting| setting.text.as_str()).collect::<Vec<_>>().join(", ")
    }
}
