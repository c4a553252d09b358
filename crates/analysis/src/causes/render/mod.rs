//! Renders the results of cause analysis (causal chains, abnormal conditions and fixes) as English,
//! for the `faultlab run` report, the UI's explanation panel (key `w`) and JSON output.
//!
//! This file writes the full text of a chain. `brief` writes the short explanation.
//!
//! ```text
//! <the finding>, plus 2 more failures
//! Fault F1: <the fault>
//! Error at <time>, quorum lost: <the error>
//! Partly contained by <mechanisms>.
//! Without F1, most or all of this goes away (rerun with the same seed).
//! ```

pub(crate) mod brief;
mod candidates;
pub(crate) mod conditions;
mod confirmation;
pub(crate) mod exhibit;
pub mod fixes;
mod missing_defence;
mod outage;
mod sharing;

use std::collections::BTreeSet;

use conditions::{error_name, is_reaction, is_term};
use faultlab_lab::{Fault, Session};
use faultlab_protocols::mechanisms;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_sim::Instant;
use faultlab_support::english;

use super::chain::{Chain, Containment};
use super::containment::is_always_on;

/// Maximum number of lines in the text of a fault → error → failure chain.
pub const LINES_MAX: usize = 10;
/// Maximum number of faults that an explanation describes. Any others are shown as "and N more".
const FAULTS_MAX: usize = 4;
/// Fault-tolerance mechanisms that every client has. An explanation never says that they limited an
/// outage, since that would be true of almost any outage.
const BASIC_MECHANISMS: [&str; 2] = ["timeout", "retry"];
/// The IDs of the errors that can keep an overload going after its trigger has ended.
const FEEDBACK_ERRORS: [&str; 9] = [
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

/// An intermediate error in a causal chain, between the faults and the finding, ready for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    pub at: Instant,
    /// The error's display name, such as "quorum lost".
    pub name: &'static str,
    pub text: String,
    /// Whether the name says something that the text does not.
    pub is_term: bool,
    /// Whether the step is the protocol responding to an error as it is designed to.
    pub is_reaction: bool,
}

impl Step {
    /// Returns the text, after the name if that is a term to learn.
    pub fn line(&self) -> String {
        if self.is_term { format!("{}: {}", self.name, self.text) } else { self.text.clone() }
    }
}

impl Chain {
    /// Renders the chain: the finding, its faults, a timeline of the errors, and how the cause was
    /// confirmed.
    pub fn tell(&self, session: &Session) -> Vec<String> {
        let mut lines = vec![self.opening_sentence()];
        lines.extend(self.fault_line(session));
        for step in self.steps() {
            lines.push(format!("Error at {}, {}: {}", step.at, step.name, step.text));
        }
        lines.extend(self.containment_sentence());

        let confirmation = self.confirmation_sentence(session, None);
        lines.push(match self.gap_sentence(session) {
            Some(gap) => format!("{gap} {confirmation}"),
            None => confirmation,
        });
        lines
    }

    fn opening_sentence(&self) -> String {
        match self.failures.iter().filter(|failure| !failure.same(&self.finding)).count() {
            0 => self.finding.text.clone(),
            more => format!("{}, plus {}", self.finding.text, english::count(more, "more failure")),
        }
    }

    fn fault_line(&self, session: &Session) -> Option<String> {
        let faults = self.blamed_faults(session);
        if faults.is_empty() {
            return None;
        }
        let listed = faults.iter().take(FAULTS_MAX);
        let mut parts: Vec<String> =
            listed.map(|fault| format!("{}: {}", fault.id, fault.spec)).collect();
        if faults.len() > FAULTS_MAX {
            parts.push(format!("and {} more", faults.len() - FAULTS_MAX));
        }
        Some(format!("{} {}", english::noun(faults.len(), "Fault"), parts.join("; ")))
    }

    fn blamed_faults(&self, session: &Session) -> Vec<Fault> {
        let faults = session.faults().into_iter().map(|(fault, _)| fault);
        faults.filter(|fault| self.blames(fault.id)).collect()
    }

    /// Returns the errors between the faults and the finding, oldest first.
    pub fn steps(&self) -> Vec<Step> {
        self.errors
            .iter()
            .filter(|error| **error != self.finding)
            .map(|error| Step {
                at: error.at,
                name: error_name(error),
                text: error.text.clone(),
                is_term: is_term(error),
                is_reaction: is_reaction(error),
            })
            .collect()
    }

    /// Returns whether one of the errors can keep an overload going after its trigger has ended.
    pub fn has_feedback(&self) -> bool {
        self.errors.iter().any(|error| FEEDBACK_ERRORS.contains(&error.property))
    }

    /// Returns the harm that the finding reports, or `None` for an error or a pending request.
    fn harm_done(&self) -> Option<Harm> {
        if self.explains_pending_request() { None } else { Harm::of(&self.finding) }
    }

    /// Returns whether a fault is blamed for harm to clients, but none of the chain's errors
    /// explains how the fault led to that harm.
    pub(crate) fn has_gap(&self, session: &Session) -> bool {
        let Some(harm) = self.harm_done() else { return false };
        if self.faults.is_empty() {
            return false;
        }
        let scenario = session.scenario();
        let rule = scenario.characteristics(session.custom_protocol().is_some()).quorum_rule;
        let can_miss_writes = rule.can_miss_writes(scenario.nodes.into());
        !self.errors.iter().any(|error| {
            *error != self.finding && conditions::is_link(error, harm, can_miss_writes)
        })
    }

    /// Returns a sentence that says that no known error leads from the faults to the failure, if
    /// that is so.
    pub fn gap_sentence(&self, session: &Session) -> Option<String> {
        if !self.has_gap(session) {
            return None;
        }
        let fault_at = self.blamed_faults(session).iter().map(|fault| fault.at).min()?;
        let failure_at = self.finding.at;
        Some(format!(
            "The analysis cannot tell how the fault at {fault_at} led to this at {failure_at}."
        ))
    }

    /// Returns a sentence on which mechanism contained the error or limited the failure, if any
    /// did.
    pub fn containment_sentence(&self) -> Option<String> {
        let is_client_visible = Harm::of(&self.finding).is_some();
        if is_client_visible {
            let names = self.limiting_mechanisms();
            if names.is_empty() {
                return None;
            }
            return Some(format!("Partly contained by {}.", english::list(&names, "and")));
        }

        // Describe only one mechanism. Prefer the one that the finding itself is about, then one
        // whose effect a rerun confirmed.
        let best = self.containment.iter().max_by_key(|containment| {
            (containment.mechanism == self.finding.property, containment.confirmed)
        });
        let Containment { mechanism, text, confirmed, .. } = best?;
        let name = mechanisms::title(mechanism);
        Some(match confirmed {
            Some(true) => {
                format!("Contained: {text}; without {name}, there would be more failures.")
            }
            _ => format!("Contained: {text}."),
        })
    }

    /// Returns the display names of the mechanisms that limited the failure: those that cannot be
    /// disabled, and those without which a rerun was worse.
    pub fn limiting_mechanisms(&self) -> BTreeSet<&'static str> {
        let is_serious = Harm::of(&self.finding).is_some_and(|harm| harm != Harm::Slow);
        let mut names = BTreeSet::new();
        for Containment { mechanism, confirmed, .. } in &self.containment {
            let is_effective = *confirmed == Some(true) || is_always_on(mechanism);
            let is_obvious = is_serious && BASIC_MECHANISMS.contains(mechanism);
            if is_effective && !is_obvious {
                names.insert(mechanisms::title(mechanism));
            }
        }
        names
    }
}
