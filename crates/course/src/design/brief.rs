//! The file format of a *brief*, which describes one design challenge.
//!
//! A brief has requirements, a budget, and options such as the number of replicas. A `Design`
//! chooses one value for each option, and an `Attack` is a set of faults to test it with. Both set
//! variables in the brief's template, such as `$replicas`, and the result is an ordinary scenario.
//!
//! A design *passes* if it is within the budget and no attack *defeats* it, that is, breaks a
//! requirement.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use faultlab_lab::parse::name_lookup;
use faultlab_lab::parse::translate_ron_errors::one_of;
use faultlab_lab::{Scenario, read_ron, read_scenario};
use serde::Deserialize;

use super::symptoms::Symptom;
use crate::oncall::Class;

/// The name under which a brief lists all safety properties.
pub(crate) const SAFETY: &str = "safety";

/// Text for the placeholders of a template, such as `$nodes`. It may contain further placeholders.
type Variables = BTreeMap<String, String>;
/// Some of a design's options, each with the name of its value.
pub(super) type Choices = BTreeMap<String, String>;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Brief {
    pub name: String,
    pub title: String,
    /// The environment, in words that do not name its failure classes.
    pub description: String,
    /// Each requirement, and the checks that test it: [`SAFETY`], a property or the name of an SLO.
    pub requirements: Vec<(String, Vec<String>)>,
    /// The id of each failure class that the description implies, and the words that imply it.
    pub(crate) classes: Vec<(String, String)>,
    /// Classes that are a fair reading of the description too, but that no attack uses.
    #[serde(default)]
    pub arguable: Vec<String>,
    pub budget: u32,
    /// The cost of the cheapest design that passes, like par in golf. A slow test checks it.
    pub par: u32,
    /// A design that survives every attack, as settings such as `timeout=600ms pre-vote=on`. A
    /// defeat is explained by comparison with it.
    pub(super) solution: String,
    pub options: Vec<DesignOption>,
    /// The fields of a scenario, with placeholders.
    template: String,
    /// The template variables that apply unless a chosen value or the attack sets them.
    #[serde(default)]
    defaults: Variables,
    /// The attacks, ordered from simple to subtle.
    pub attacks: Vec<Attack>,
    pub hints: Vec<String>,
    /// The design that most people try first. It must fail.
    #[cfg_attr(not(test), expect(dead_code, reason = "only the tests read it"))]
    pub(super) obvious: Choices,
    /// Choices that are known to be unsafe. No design that contains one may pass.
    #[serde(default)]
    #[cfg_attr(not(test), expect(dead_code, reason = "only the tests read it"))]
    pub(super) known_unsafe: Vec<Choices>,
}

/// One option of a design. In the template, `$` and its name give the name of the chosen value.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DesignOption {
    pub name: String,
    /// One sentence on what the option does.
    pub about: String,
    /// What the option is for, as a phrase that completes "It is there to".
    pub purpose: String,
    /// The values to choose from. The first is the default, and means going without the option.
    pub values: Vec<Value>,
}

/// One of the values that an option can have.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Value {
    pub name: String,
    #[serde(default)]
    cost: u32,
    /// A further cost that depends on another option. `("nodes", [2, 2, 3])` adds 3 if the option
    /// `nodes` has its third value, and 2 otherwise.
    #[serde(default)]
    cost_by: Option<(String, Vec<u32>)>,
    /// The ways in which a design with this value can fail: each has the symptom, and a sentence
    /// that explains the mechanism.
    #[serde(default, rename = "loses")]
    pub failure_modes: Vec<(Symptom, String)>,
    /// The template variables that this value sets.
    #[serde(default)]
    set: Variables,
}

impl Value {}

/// A set of faults that a design must survive.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Attack {
    /// The id of the failure class, or `None` for a run that measures normal operation.
    #[serde(default)]
    class: Option<String>,
    pub title: String,
    /// Whether the system guarantees less than linearizability, so that only `expect` and `slo`
    /// count.
    #[serde(default)]
    pub(crate) allows_stale_reads: bool,
    /// The template variables that this attack sets.
    set: Variables,
}

impl Attack {
    pub fn class(&self) -> Option<Class> {
        Class::from_id(self.class.as_deref()?)
    }
}

/// The index of the chosen value of each option.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Design(pub Vec<usize>);

impl Design {
    /// Returns a copy in which one option has another value.
    pub fn with(&self, option: usize, value: usize) -> Design {
        let mut changed = self.clone();
        changed.0[option] = value;
        changed
    }
}

/// Returns the built-in briefs, which are parsed on first use.
pub fn all() -> &'static [Brief] {
    static BRIEFS: OnceLock<Vec<Brief>> = OnceLock::new();
    let read = |text: &str| read_ron("brief", text).unwrap_or_else(|report| panic!("{report}"));
    BRIEFS.get_or_init(|| faultlab_assets::BRIEFS.into_iter().map(read).collect())
}

/// Finds a brief by its name or its number.
pub fn find(name: &str) -> Result<&'static Brief, String> {
    let found = all().iter().find(|brief| brief.name == name || brief.number().to_string() == name);
    found.ok_or_else(|| {
        let names: Vec<&str> = all().iter().map(|brief| brief.name.as_str()).collect();
        name_lookup::unknown("brief", name, &one_of(&names), &names)
    })
}

impl Brief {
    /// Returns the brief's place in the list. The tutorial is 0.
    pub fn number(&self) -> usize {
        all().iter().position(|brief| brief.name == self.name).unwrap_or(0)
    }

    /// Lists the failure classes that the description implies, each with the words that imply it.
    pub fn implied_classes(&self) -> impl Iterator<Item = (Class, &str)> {
        self.classes.iter().filter_map(|(id, why)| Some((Class::from_id(id)?, why.as_str())))
    }

    /// Returns the requirement that a check tests.
    pub fn requirement(&self, check: &str) -> Option<&str> {
        let (text, _) =
            self.requirements.iter().find(|(_, checks)| checks.iter().any(|name| name == check))?;
        Some(text)
    }

    /// Returns the design in which every option has its first value.
    pub fn first_design(&self) -> Design {
        Design(vec![0; self.options.len()])
    }

    pub(crate) fn value(&self, design: &Design, option: usize) -> &Value {
        &self.options[option].values[design.0[option]]
    }

    /// Returns what one option costs in a design.
    pub fn option_cost(&self, design: &Design, option: usize) -> u32 {
        let value = self.value(design, option);
        value.cost + self.dependent_cost(design, value).unwrap_or(0)
    }

    /// Returns the part of a value's cost that depends on another option.
    fn dependent_cost(&self, design: &Design, value: &Value) -> Option<u32> {
        let (other_name, costs) = value.cost_by.as_ref()?;
        let other_option = self.options.iter().position(|option| option.name == *other_name)?;
        costs.get(design.0[other_option]).copied()
    }

    pub fn cost(&self, design: &Design) -> u32 {
        (0..self.options.len()).map(|option| self.option_cost(design, option)).sum()
    }

    /// Returns the first design, changed by `settings`. A setting is text that chooses a value for
    /// an option, such as `nodes=5`.
    pub fn design<'a>(&self, settings: impl Iterator<Item = &'a str>) -> Result<Design, String> {
        let mut design = self.first_design();
        for setting in settings.flat_map(|list| list.split([',', ';'])) {
            if setting.trim().is_empty() {
                continue;
            }
            let (name, value) = setting.split_once('=').unwrap_or((setting, ""));
            self.choose(&mut design, name.trim(), value.trim())?;
        }
        Ok(design)
    }

    /// Sets the option called `name` to the value called `value`, ignoring case.
    fn choose(&self, design: &mut Design, name: &str, value: &str) -> Result<(), String> {
        let options: Vec<&str> = self.options.iter().map(|option| option.name.as_str()).collect();
        let Some(option) = options.iter().position(|known| known.eq_ignore_ascii_case(name)) else {
            let expected = one_of_all(&options);
            return Err(format!("`{}` has no option `{name}`; expected {expected}", self.name));
        };

        let values: Vec<&str> =
            self.options[option].values.iter().map(|known| known.name.as_str()).collect();
        let Some(index) = values.iter().position(|known| known.eq_ignore_ascii_case(value)) else {
            return Err(format!(
                "`{name}` has no value `{value}`; expected {}",
                one_of_all(&values)
            ));
        };
        design.0[option] = index;
        Ok(())
    }

    /// Lists a design's settings in the form that [`Brief::design`] reads.
    pub fn settings(&self, design: &Design) -> Vec<String> {
        let options = self.options.iter().enumerate();
        options
            .map(|(index, option)| format!("{}={}", option.name, self.value(design, index).name))
            .collect()
    }

    /// Returns the scenario that tests `design` with `attack`.
    pub fn scenario(&self, design: &Design, attack: &Attack) -> Scenario {
        // Later variables override earlier ones: the defaults, then the design, then the attack.
        let mut variables = self.defaults.clone();
        for (index, option) in self.options.iter().enumerate() {
            let value = self.value(design, index);
            variables.insert(option.name.clone(), value.name.clone());
            variables.extend(value.set.clone());
        }
        variables.extend(attack.set.clone());
        let text =
            format!("Scenario(title: {:?}, {})", attack.title, fill(&self.template, &variables));
        // A test reads the scenario of every design and attack.
        read_scenario(&self.name, &text).unwrap_or_else(|report| panic!("{report}"))
    }
}

/// Like `one_of`, but lists all of `names`, however many there are.
fn one_of_all(names: &[&str]) -> String {
    format!("one of `{}`", names.join("`, `"))
}

/// Replaces each `$name` with its value, recursively. A placeholder without a value becomes empty.
fn fill(template: &str, variables: &Variables) -> String {
    let mut parts = template.split('$');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.find(|c: char| !c.is_ascii_lowercase() && c != '_').unwrap_or(part.len());
        let (name, after) = part.split_at(end);
        if let Some(value) = variables.get(name) {
            text += &fill(value, variables);
        }
        text += after;
    }
    text
}
