//! Follows the conditions that a step sets for its chain and its marks.

use std::collections::{BTreeMap, BTreeSet};

use super::claim::Claim;
use super::format::{Member, Step};
use super::picture::{Actor, Mark, Scene};
use crate::lab::Session;
use crate::oracles::{Signal, display_names};
use crate::sim::FaultId;

#[derive(Clone, Debug, Default)]
pub(super) struct Conditions {
    /// The links of a chain that have occurred.
    occurred: BTreeSet<(String, String)>,
    /// The nodes that each mark has been put on.
    marked: BTreeMap<String, BTreeSet<String>>,
}

fn violated(session: &Session, property: &str) -> Option<&'static str> {
    session.signals().filter_map(Signal::raised).map(|it| it.property).find(|it| *it == property)
}

/// Returns the words in a condition such as `'vote granted'`.
pub(super) fn message_words(condition: &Claim) -> Option<&str> {
    condition.target.strip_prefix('\'')?.strip_suffix('\'')
}

fn meets(scene: &Scene, index: usize, condition: &Claim) -> bool {
    let Some(words) = message_words(condition) else {
        let value = scene.value(&format!("{}.{}", scene.actors[index].id, condition.target));
        return condition.accepts(value.as_deref());
    };
    let mut rows = scene.rows.iter().flatten().filter(|it| it.label.contains(words));
    rows.any(|row| row.to.iter().any(|it| it.1.is_none() && [row.from, it.0].contains(&index)))
}

/// Gives the part that a claim is about the colour of a stage.
fn colour(actors: &mut [Actor], claim: &Claim, stage: usize) {
    let Some((owner, part)) = claim.target.rsplit_once('.') else { return };
    let lines = actors.iter_mut().filter(|it| it.id == owner).flat_map(|it| &mut it.lines);
    for line in lines.filter(|it| it.id == part) {
        line.stage = Some(stage);
    }
}

impl Conditions {
    /// Adds the step's chain to a scene.
    pub fn add_chain(
        &mut self,
        session: &Session,
        step: &Step,
        faults: &[(String, FaultId)],
        scene: &mut Scene,
    ) {
        for member in &step.cast {
            let Member::Chain { error, failure } = member else { continue };
            let found = |property: &String| {
                let name = display_names::error_name(violated(session, property)?);
                Some(step.names.get(property).map_or(name, String::as_str).to_owned())
            };
            scene.chain =
                Some([faults.first().map(|it| it.0.clone()), found(error), found(failure)]);
        }
        for (stage, link) in step.chain.iter().enumerate() {
            let (claims, chain) = (Claim::all(&link.1), scene.chain.get_or_insert_default());
            // A stage needs the one before it.
            if stage > 0 && chain[stage - 1].is_none() {
                break;
            }
            let holds = |it: &Claim| match &it.target {
                _ if it.has_test() => it.holds_in(scene),
                name => faults.iter().any(|it| it.0 == *name) || violated(session, name).is_some(),
            };
            if claims.iter().all(holds) {
                self.occurred.insert(link.clone());
                if let Some(last) = claims.last() {
                    colour(&mut scene.actors, last, stage);
                }
            }
            scene.chain.get_or_insert_default()[stage] =
                self.occurred.contains(link).then(|| link.0.clone());
        }
    }

    /// Adds the step's marks to a scene.
    pub fn add_marks(&mut self, step: &Step, scene: &mut Scene) {
        for member in &step.cast {
            let Member::Mark(label, conditions) = member else { continue };
            let (conditions, marked) =
                (Claim::all(conditions), self.marked.entry(label.clone()).or_default());
            let mut nodes = Vec::new();
            for (index, actor) in scene.actors.iter().enumerate() {
                if actor.node().is_some() && conditions.iter().any(|it| meets(scene, index, it)) {
                    marked.insert(actor.id.clone());
                }
                nodes.extend(marked.contains(&actor.id).then_some(index));
            }
            scene.marks.push(Mark { label: label.clone(), nodes });
        }
    }
}
