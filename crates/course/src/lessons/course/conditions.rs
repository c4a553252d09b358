//! Works out how much of a step's chain has occurred, and which nodes have its marks.
//!
//! - The *chain* has three *stages*: the fault, the error and the failure. The step gives each
//!   stage a *link*, which is a label and its conditions, such as `("stale read", "linearizable")`.
//! - A *mark* is a label on each node that has met a condition, such as `Mark("has A", "log = A")`.
//!
//! Both stay in the picture after their conditions have stopped holding, so `Conditions` remembers
//! them from one scene (the picture of a run at one moment) to the next.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Session;
use faultlab_protocols::oracles::{Signal, display_names};
use faultlab_sim::FaultId;

use super::claim::Claim;
use super::format::{Member, Step};
use super::picture::{Actor, Mark, Row, Scene};

#[derive(Clone, Debug, Default)]
pub(super) struct Conditions {
    /// The links of `Step::chain` that have occurred, each as its label and its conditions.
    occurred: BTreeSet<(String, String)>,
    /// The nodes that each mark has been put on.
    marked: BTreeMap<String, BTreeSet<String>>,
}

/// Returns the name of a property, if the run has violated it.
fn violated(session: &Session, property: &str) -> Option<&'static str> {
    let findings = session.signals().filter_map(Signal::raised);
    findings.map(|finding| finding.property).find(|name| *name == property)
}

/// Returns what the step calls the violation of a property, if there has been one.
fn violation_name(session: &Session, step: &Step, property: &str) -> Option<String> {
    let usual_name = display_names::error_name(violated(session, property)?);
    Some(step.names.get(property).map_or(usual_name, String::as_str).to_owned())
}

/// Returns the words in a condition such as `'vote granted'`.
pub(super) fn message_words(condition: &Claim) -> Option<&str> {
    condition.target.strip_circumfix('\'', '\'')
}

/// Returns whether the actor with this index meets a condition of a mark.
fn meets(scene: &Scene, actor: usize, condition: &Claim) -> bool {
    if let Some(words) = message_words(condition) {
        let mut rows = scene.rows.iter().flatten();
        return rows.any(|row| row.label.contains(words) && is_delivered_from_or_to(row, actor));
    }
    let value = scene.value(&format!("{}.{}", scene.actors[actor].id, condition.target));
    condition.accepts(value.as_deref())
}

fn is_delivered_from_or_to(row: &Row, actor: usize) -> bool {
    row.to.iter().any(|&(to, loss)| loss.is_none() && (row.from == actor || to == actor))
}

/// Returns whether a condition of a chain holds. One without a test names a fault or a property.
fn holds(
    condition: &Claim,
    session: &Session,
    faults: &[(String, FaultId)],
    scene: &Scene,
) -> bool {
    if condition.has_test() {
        return condition.holds_in(scene);
    }
    let is_injected = faults.iter().any(|(name, _)| *name == condition.target);
    is_injected || violated(session, &condition.target).is_some()
}

/// Gives the value that a claim is about, such as `n1.disk`, the colour of a stage.
fn colour(actors: &mut [Actor], claim: &Claim, stage: usize) {
    let Some((owner, part)) = claim.target.rsplit_once('.') else { return };
    for actor in actors.iter_mut().filter(|actor| actor.id == owner) {
        for line in actor.lines.iter_mut().filter(|line| line.id == part) {
            line.stage = Some(stage);
        }
    }
}

impl Conditions {
    /// Adds the step's chain to a scene. It comes from the cast's `Chain` or from the field
    /// `chain`.
    pub(crate) fn add_chain(
        &mut self,
        session: &Session,
        step: &Step,
        faults: &[(String, FaultId)],
        scene: &mut Scene,
    ) {
        for member in &step.cast {
            if let Member::Chain { error, failure } = member {
                scene.chain = Some([
                    faults.first().map(|(name, _)| name.clone()),
                    violation_name(session, step, error),
                    violation_name(session, step, failure),
                ]);
            }
        }

        for (stage, link) in step.chain.iter().enumerate() {
            let chain = scene.chain.get_or_insert_default();
            // A stage needs the one before it.
            if stage > 0 && chain[stage - 1].is_none() {
                break;
            }

            let (name, conditions) = link;
            let claims = Claim::all(conditions);
            if claims.iter().all(|claim| holds(claim, session, faults, scene)) {
                self.occurred.insert(link.clone());
                // Only the value in the link's last claim gets the colour of the stage.
                if let Some(last) = claims.last() {
                    colour(&mut scene.actors, last, stage);
                }
            }

            let has_occurred = self.occurred.contains(link);
            scene.chain.get_or_insert_default()[stage] = has_occurred.then(|| name.clone());
        }
    }

    /// Adds the step's marks to a scene. A node keeps a mark once it has met one of the conditions.
    pub(crate) fn add_marks(&mut self, step: &Step, scene: &mut Scene) {
        for member in &step.cast {
            let Member::Mark(label, conditions) = member else { continue };
            let claims = Claim::all(conditions);
            let marked = self.marked.entry(label.clone()).or_default();

            let mut nodes = Vec::new();
            for (index, actor) in scene.actors.iter().enumerate() {
                if actor.node().is_some() && claims.iter().any(|claim| meets(scene, index, claim)) {
                    marked.insert(actor.id.clone());
                }
                if marked.contains(&actor.id) {
                    nodes.push(index);
                }
            }
            scene.marks.push(Mark { label: label.clone(), nodes });
        }
    }
}
