//! Renders the results of cause analysis (causal chains, abnormal conditions and fixes) as English,
//! for the `faultlab run` report, the UI's explanation panel (key `w`) and JSON output.

pub(crate) mod brief;
pub(crate) mod conditions;
pub(crate) mod confirmation;
pub(crate) mod exhibit;
pub(crate) mod fixes;
mod missing_defence;
mod outage;
mod sharing;

use std::collections::BTreeSet;

use conditions::{error_name, is_reaction, is_term};

use super::chain::{Chain, Containment};
use super::explain_pending_request;
use crate::english;
use crate::lab::Session;
use crate::mechanisms;
use crate::oracles::Finding;
use crate::oracles::client_harm::Harm;
use crate::sim::Instant;

/// Maximum number of lines in the text of a fault → error → failure chain.
pub const LINES_MAX: usize = 10;
/// Maximum number of faults that an explanation describes. Any others are shown as "and N more".
const FAULTS_MAX: usize = 4;
/// Fault-tolerance mechanisms that every client has. An explanation never says that they limited an
/// outage, since that would be true of almost any outage.
const BASIC_MECHANISMS: [&str; 2] = ["timeout", "retry"];

/// An intermediate error in a causal chain, between the faults and the finding, ready for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) at: Instant,
    /// The error's display name, such as "quorum lost".
    pub(crate) name: &'static str,
    pub(crate) text: String,
    /// Whether the name says something that the text does not.
    pub(crate) is_term: bool,
    pub(crate) is_reaction: bool,
}

impl Step {
    /// Returns the text, after the name if that is a term to learn.
    pub(crate) fn line(&self) -> String {
        if self.is_term { format!("{}: {}", self.name, self.text) } else { self.text.clone() }
    }
}

impl Chain {
    /// Renders the chain: the finding, its faults, a timeline of the errors, and how the cause was
    /// confirmed.
    pub fn tell(&self, session: &Session) -> Vec<String> {
        let errors = self.steps().into_iter();
        let errors =
            errors.map(|step| format!("Error at {}, {}: {}", step.at, step.name, step.text));
        let closing = self.gap_sentence(session).into_iter();
        let closing: Vec<String> =
            closing.chain([self.confirmation_sentence(session, None)]).collect();
        let lines =
            std::iter::once(self.opening_sentence()).chain(self.fault_line(session)).chain(errors);
        lines.chain(self.containment_sentence()).chain([closing.join(" ")]).collect()
    }

    /// Returns the errors between the faults and the finding, oldest first.
    pub(crate) fn steps(&self) -> Vec<Step> {
        let errors = self.errors.iter().filter(|error| **error != self.finding);
        let step = |it: &Finding| Step {
            at: it.at,
            name: error_name(it),
            text: it.text.clone(),
            is_term: is_term(it),
            is_reaction: is_reaction(it),
        };
        errors.map(step).collect()
    }

    /// Returns whether one of the errors can keep an overload going after its trigger has ended.
    pub(crate) fn has_feedback(&self) -> bool {
        const LOOPS: [&str; 9] = [
            "over capacity",
            "retries",
            "load rise",
            "overloaded",
            "queueing",
            "wasted work",
            "workers wait",
            "pool wait",
            "crash loop",
        ];
        self.errors.iter().any(|error| LOOPS.contains(&error.property))
    }

    /// Returns whether the finding is harm that has happened, and not an error or a pending request.
    fn is_harmful(&self) -> bool {
        Harm::of(&self.finding).is_some() && !explain_pending_request::is_of_one(self)
    }

    /// Returns whether a fault is blamed for harm, but no error leads from the one to the other.
    pub(crate) fn has_gap(&self, session: &Session) -> bool {
        let harm = Harm::of(&self.finding).filter(|_| self.is_harmful());
        let Some(harm) = harm.filter(|_| !self.faults.is_empty()) else { return false };
        let scenario = session.scenario();
        let rule = scenario.characteristics(session.custom_protocol().is_some()).quorum_rule;
        let can_miss_writes = rule.can_miss_writes(scenario.nodes.into());
        !self.errors.iter().any(|error| {
            *error != self.finding && conditions::is_link(error, harm, can_miss_writes)
        })
    }

    /// Admits a gap between the first fault and the failure, if there is one.
    pub(crate) fn gap_sentence(&self, session: &Session) -> Option<String> {
        let starts = session.faults().into_iter().map(|(fault, _)| fault);
        let starts = starts.filter(|fault| self.faults.iter().any(|named| named.fault == fault.id));
        let (from, to) = (starts.map(|fault| fault.at).min()?, self.finding.at);
        self.has_gap(session).then(|| {
            format!("The analysis cannot tell how the fault at {from} led to this at {to}.")
        })
    }

    fn fault_line(&self, session: &Session) -> Option<String> {
        let all = session.faults().into_iter().map(|(fault, _)| fault);
        let ours = all.filter(|fault| self.faults.iter().any(|named| named.fault == fault.id));
        let mut faults: Vec<String> = ours.map(|it| format!("{}: {}", it.id, it.spec)).collect();
        let label = english::noun(faults.len(), "Fault");
        if faults.len() > FAULTS_MAX {
            let more = faults.split_off(FAULTS_MAX).len();
            faults.push(format!("and {more} more"));
        }
        (!faults.is_empty()).then(|| format!("{label} {}", faults.join("; ")))
    }

    fn opening_sentence(&self) -> String {
        match self.failures.iter().filter(|failure| !failure.same(&self.finding)).count() {
            0 => self.finding.text.clone(),
            more => format!("{}, plus {}", self.finding.text, english::count(more, "more failure")),
        }
    }

    /// Returns the display names of the mechanisms that limited the failure: those that cannot be
    /// disabled, and those without which a rerun was worse.
    pub(crate) fn limiting_mechanisms(&self) -> BTreeSet<&'static str> {
        let harm = Harm::of(&self.finding);
        let is_notable =
            |by| harm.is_none_or(|it| it == Harm::Slow) || !BASIC_MECHANISMS.contains(&by);
        let effective = self.containment.iter().filter(|held| {
            let is_built_in = mechanisms::find(held.by).is_some_and(|it| it.switch.is_none());
            (held.confirmed == Some(true) || is_built_in) && is_notable(held.by)
        });
        effective.map(|held| mechanisms::title(held.by)).collect()
    }

    /// Returns a sentence on which mechanism contained the error or limited the failure, if any
    /// did.
    pub(crate) fn containment_sentence(&self) -> Option<String> {
        if Harm::of(&self.finding).is_some() {
            let by = Vec::from_iter(self.limiting_mechanisms());
            return (!by.is_empty())
                .then(|| format!("Partly contained by {}.", english::list(&by, "and")));
        }
        // Describe only one mechanism. Prefer the one that the finding itself is about, then one
        // whose effect a rerun confirmed.
        let weight = |held: &&Containment| (held.by == self.finding.property, held.confirmed);
        let Containment { by, text, confirmed, .. } = self.containment.iter().max_by_key(weight)?;
        let by = mechanisms::title(by);
        Some(match confirmed {
            Some(true) => format!("Contained: {text}; without {by}, there would be more failures."),
            _ => format!("Contained: {text}."),
        })
    }
}
