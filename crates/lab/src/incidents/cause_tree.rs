//! Arranges the steps of a cascade as a tree, by the causes that the incident file records.
//!
//! Each step hangs from its latest cause. Any other cause gets a reference to it, except that first
//! causes which only act together are joined: `a & b` causes `c`.

use std::collections::BTreeSet;

use super::Incident;

/// A step, and the steps that it causes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Branch {
    pub step: usize,
    pub kind: BranchKind,
    /// In chronological order.
    pub effects: Vec<Branch>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BranchKind {
    Step,
    /// A first cause that has its effect together with the first cause before it.
    JointCause,
    /// A step that appears in full beneath another of its causes.
    Reference,
}

impl Incident {
    fn direct_causes(&self, step: usize) -> impl Iterator<Item = usize> {
        self.step(step).because.iter().filter_map(|id| self.step_index(id))
    }

    /// Returns the indices of a step's direct and indirect causes.
    pub fn all_causes(&self, step: usize) -> BTreeSet<usize> {
        let mut causes = BTreeSet::new();
        let mut to_visit = vec![step];
        while let Some(effect) = to_visit.pop() {
            to_visit.extend(self.direct_causes(effect).filter(|cause| causes.insert(*cause)));
        }
        causes
    }

    /// Returns the first causes among `steps`, each with its effects. `steps` is in chronological
    /// order, and those of the recovery are left out.
    pub fn cause_tree(&self, steps: &[usize]) -> Vec<Branch> {
        let steps: Vec<usize> =
            steps.iter().copied().filter(|&step| step < self.cascade.len()).collect();
        let causes: Vec<(usize, Vec<usize>)> =
            steps.iter().map(|&step| (step, self.causes_among(step, &steps))).collect();

        let first_causes = causes.iter().filter(|(_, causes)| causes.is_empty());
        let mut roots: Vec<Branch> = first_causes.map(|(step, _)| branch(*step, &causes)).collect();
        for index in 1..roots.len() {
            if let ([reference], [effect]) =
                (&roots[index - 1].effects[..], &roots[index].effects[..])
                && reference.kind == BranchKind::Reference
                && reference.step == effect.step
            {
                roots[index - 1].effects.clear();
                roots[index].kind = BranchKind::JointCause;
            }
        }
        roots
    }

    /// Lists those of `steps` that directly cause `effect`. If there are none, as in a what-if that
    /// skips a step, the latest indirect cause takes their place.
    fn causes_among(&self, effect: usize, steps: &[usize]) -> Vec<usize> {
        let direct: BTreeSet<usize> = self.direct_causes(effect).collect();
        let causes: Vec<usize> =
            steps.iter().copied().filter(|step| direct.contains(step)).collect();
        if !causes.is_empty() {
            return causes;
        }
        let indirect = self.all_causes(effect);
        steps.iter().copied().rfind(|step| indirect.contains(step)).into_iter().collect()
    }
}

/// Builds the branch of `step`, given each step with its causes in chronological order.
fn branch(step: usize, causes: &[(usize, Vec<usize>)]) -> Branch {
    let mut effects = Vec::new();
    for (effect, its_causes) in causes {
        if its_causes.last() == Some(&step) {
            effects.push(branch(*effect, causes));
        } else if its_causes.contains(&step) {
            effects.push(Branch { step: *effect, kind: BranchKind::Reference, effects: vec![] });
        }
    }
    Branch { step, kind: BranchKind::Step, effects }
}
