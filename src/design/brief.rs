//! The private format of a brief, and the designs and scenarios that it describes.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use serde::Deserialize;

use super::symptoms::Symptom;
use crate::lab::parse::name_lookup;
use crate::lab::parse::translate_ron_errors::one_of;
use crate::lab::{Scenario, read_ron, read_scenario};
use crate::oncall::Class;

const FILES: [&str; 9] = [
    include_str!("../../assets/briefs/0-first-cluster.ron"),
    include_str!("../../assets/briefs/1-zones.ron"),
    include_str!("../../assets/briefs/2-restarts.ron"),
    include_str!("../../assets/briefs/3-lossy-network.ron"),
    include_str!("../../assets/briefs/4-gc-pauses.ron"),
    include_str!("../../assets/briefs/5-sick-node.ron"),
    include_str!("../../assets/briefs/6-consortium.ron"),
    include_str!("../../assets/briefs/7-ticket-sale.ron"),
    include_str!("../../assets/briefs/8-two-sites.ron"),
];

/// The name under which a brief lists all safety properties.
pub(crate) const SAFETY: &str = "safety";

/// Text for the placeholders of a template, such as `$nodes`. It may contain further placeholders.
type Variables = BTreeMap<String, String>;
/// Some of a design's options, each with the name of its value.
pub(super) type Choices = BTreeMap<String, String>;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Brief {
    pub name: String,
    pub title: String,
    /// The environment, in words that do not name its failure classes.
    pub description: String,
    /// Each requirement, and the checks that test it: [`SAFETY`], a property or the name of an SLO.
    pub requirements: Vec<(String, Vec<String>)>,
    /// The id of each class that the description implies, and the part of the description that does.
    pub classes: Vec<(String, String)>,
    /// Classes that are a fair reading of the description too, but that no attack uses.
    #[serde(default)]
    pub arguable: Vec<String>,
    pub budget: u32,
    /// The cost of the cheapest design that passes. A long sweep checks it.
    pub par: u32,
    /// A design that survives every attack. A defeat is explained by comparison with it.
    pub(super) solution: String,
    pub options: Vec<Setting>,
    /// The fields of a scenario, with placeholders.
    template: String,
    #[serde(default)]
    defaults: Variables,
    /// From simple to subtle.
    pub attacks: Vec<Attack>,
    pub hints: Vec<String>,
    /// The design that most people try first. It must fail.
    #[cfg_attr(not(test), expect(dead_code, reason = "the long sweep reads it"))]
    pub(super) obvious: Choices,
    /// Choices that are known to be unsafe. No design that contains one may pass.
    #[serde(default)]
    #[cfg_attr(not(test), expect(dead_code, reason = "the long sweep reads it"))]
    pub(super) known_unsafe: Vec<Choices>,
}

/// One line of the form. Its name is also a placeholder for the name of the chosen value.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Setting {
    pub name: String,
    /// One sentence on what the option does.
    pub about: String,
    /// What it is for, to follow "It is there to".
    pub purpose: String,
    /// The first value is the option's absence, and where the form starts.
    pub values: Vec<Value>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Value {
    pub name: String,
    #[serde(default)]
    cost: u32,
    /// Another option, and a further cost for each of its values.
    #[serde(default)]
    cost_by: Option<(String, Vec<u32>)>,
    /// How this value loses: what a defeat's run must show, and a sentence that gives the mechanism.
    #[serde(default)]
    pub loses: Vec<(Symptom, String)>,
    #[serde(default)]
    set: Variables,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Attack {
    /// The id of the failure class, or `None` for a run that measures normal operation.
    #[serde(default)]
    class: Option<String>,
    pub title: String,
    /// Whether the system promises less than linearizability, so that only `expect` and `slo` count.
    #[serde(default)]
    pub allows_stale_reads: bool,
    set: Variables,
}

impl Attack {
    pub fn class(&self) -> Option<Class> {
        Class::from_id(self.class.as_deref()?)
    }
}

/// The index of the chosen value of each option.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Design(pub Vec<usize>);

impl Design {
    pub fn with(&self, option: usize, value: usize) -> Design {
        let mut changed = self.clone();
        changed.0[option] = value;
        changed
    }
}

pub(crate) fn all() -> &'static [Brief] {
    static BRIEFS: OnceLock<Vec<Brief>> = OnceLock::new();
    let read = |text: &str| read_ron("brief", text).unwrap_or_else(|report| panic!("{report}"));
    BRIEFS.get_or_init(|| FILES.into_iter().map(read).collect())
}

pub(crate) fn find(name: &str) -> Result<&'static Brief, String> {
    all().iter().find(|brief| brief.name == name || brief.number().to_string() == name).ok_or_else(
        || {
            let names: Vec<&str> = all().iter().map(|brief| brief.name.as_str()).collect();
            name_lookup::unknown("brief", name, &one_of(&names), &names)
        },
    )
}

impl Brief {
    /// Returns the brief's place in the list. The tutorial is 0.
    pub fn number(&self) -> usize {
        all().iter().position(|brief| brief.name == self.name).unwrap_or(0)
    }

    pub fn implied_classes(&self) -> impl Iterator<Item = (Class, &str)> {
        self.classes.iter().filter_map(|(id, why)| Some((Class::from_id(id)?, why.as_str())))
    }

    /// Returns the requirement that a check tests.
    pub fn requirement(&self, check: &str) -> Option<&str> {
        let found =
            self.requirements.iter().find(|(_, checks)| checks.iter().any(|it| it == check));
        found.map(|(text, _)| text.as_str())
    }

    pub fn first_design(&self) -> Design {
        Design(vec![0; self.options.len()])
    }

    pub fn value(&self, design: &Design, option: usize) -> &Value {
        &self.options[option].values[design.0[option]]
    }

    /// Returns what one option costs in a design.
    pub fn option_cost(&self, design: &Design, option: usize) -> u32 {
        let value = self.value(design, option);
        let further = value.cost_by.as_ref().and_then(|(name, costs)| {
            costs.get(design.0[self.options.iter().position(|it| it.name == *name)?])
        });
        value.cost + further.unwrap_or(&0)
    }

    pub fn cost(&self, design: &Design) -> u32 {
        (0..self.options.len()).map(|option| self.option_cost(design, option)).sum()
    }

    /// Returns the first design, changed by settings such as `nodes=5`.
    pub fn design<'a>(&self, settings: impl Iterator<Item = &'a str>) -> Result<Design, String> {
        let mut design = self.first_design();
        let options: Vec<&str> = self.options.iter().map(|it| it.name.as_str()).collect();
        for setting in
            settings.flat_map(|it| it.split([',', ';'])).filter(|it| !it.trim().is_empty())
        {
            let (name, value) = setting.split_once('=').unwrap_or((setting, ""));
            let (name, value) = (name.trim(), value.trim());
            let Some(option) = options.iter().position(|it| it.eq_ignore_ascii_case(name)) else {
                let (brief, expected) = (&self.name, quoted(&options));
                return Err(format!("`{brief}` has no option `{name}`; expected {expected}"));
            };
            let values: Vec<&str> =
                self.options[option].values.iter().map(|it| &*it.name).collect();
            let found = values.iter().position(|it| it.eq_ignore_ascii_case(value));
            design.0[option] = found.ok_or_else(|| {
                format!("`{name}` has no value `{value}`; expected {}", quoted(&values))
            })?;
        }
        Ok(design)
    }

    /// Lists a design's settings in the form that [`Brief::design`] reads.
    pub fn settings(&self, design: &Design) -> Vec<String> {
        let setting = |(index, it): (usize, &Setting)| {
            format!("{}={}", it.name, self.value(design, index).name)
        };
        self.options.iter().enumerate().map(setting).collect()
    }

    /// Returns the scenario in which `attack` meets `design`.
    pub fn scenario(&self, design: &Design, attack: &Attack) -> Scenario {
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

/// Lists all of `names`, however many there are.
fn quoted(names: &[&str]) -> String {
    format!("one of `{}`", names.join("`, `"))
}

/// Replaces each placeholder. One without a value becomes empty.
fn fill(template: &str, variables: &Variables) -> String {
    let mut parts = template.split('$');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.find(|c: char| !c.is_ascii_lowercase() && c != '_').unwrap_or(part.len());
        text += &variables.get(&part[..end]).map_or_else(String::new, |it| fill(it, variables));
        text += &part[end..];
    }
    text
}
