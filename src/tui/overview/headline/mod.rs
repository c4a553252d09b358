//! The headline: the state of the run in at most twelve characters, such as NO LEADER, with two
//! sentences that explain it. The run's `Assessment` decides the state, and this module only puts
//! it into words.
//!
//! This file chooses the word and its style, and `explanation` the sentences. After a fault,
//! `walkthrough` replaces them with the fault's key events and, in the end, a verdict.

pub(super) mod drawing;
mod explanation;
pub(super) mod layout;
mod sentences;
mod service_graph;
pub(in crate::tui) mod topic;
pub(super) mod verdict_words;
pub(super) mod walkthrough;

use faultlab_lab::assessment::{Assessment, State, properties};
use faultlab_lab::text::fault_descriptions;
use faultlab_protocols::oracles::{Finding, Severity};

use super::summary::RunSummary;
use crate::tui::widgets::theme::StyleRole;

/// A short status in large letters, such as "NO LEADER", and the two sentences that explain it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Headline {
    /// The short status text in capitals, such as "NO LEADER".
    pub status: String,
    /// The theme style in which to draw the headline, which conveys its severity.
    pub style: StyleRole,
    /// Two explanatory sentences: what happened, and its consequence.
    pub explanation: [String; 2],
}

/// A word for the headline, and the style that conveys its severity.
#[derive(Clone, Copy, Debug)]
pub(super) struct StyledWord {
    pub text: &'static str,
    pub style: StyleRole,
}

impl Headline {
    /// Describes the state of a run. A walkthrough's step or verdict, if there is one, takes the
    /// place of the usual description.
    pub(crate) fn read(summary: &RunSummary<'_>) -> Headline {
        let assessment = &summary.assessment;
        let usual = Headline::new(usual_word(summary), explanation::of(summary));
        // A compared run shows no steps, only the verdict once that is due.
        let replacement = if summary.shows_due_verdict {
            walkthrough::due_verdict(assessment, &usual)
        } else {
            walkthrough::headline(summary, &usual)
        };
        replacement.unwrap_or(usual)
    }

    /// Returns the headline for the overview. While the run plays, the lab holds each headline
    /// until the user has had time to read it.
    pub(in crate::tui) fn shown(summary: &RunSummary<'_>) -> Headline {
        match summary.focus.and_then(|focus| focus.headline.as_ref()) {
            Some(held) if summary.is_playing => held.clone(),
            _ => Headline::read(summary),
        }
    }

    fn new(word: StyledWord, sentences: [String; 2]) -> Headline {
        Headline { status: word.text.to_owned(), style: word.style, explanation: sentences }
    }

    fn set_word(&mut self, word: StyledWord) {
        word.text.clone_into(&mut self.status);
        self.style = word.style;
    }
}

/// Returns the word for the state of the run, adapted to the update or finding that is on screen.
fn usual_word(summary: &RunSummary<'_>) -> StyledWord {
    let assessment = &summary.assessment;
    let text = match assessment.state {
        // The fault is outside what the protocol promises to tolerate, so say only that this run
        // has come to no harm.
        State::Tolerated if verdict_words::breaks_assumption(assessment) => {
            return StyledWord { text: "UNHARMED", style: StyleRole::Active };
        }
        // The state is about the newest update, but the picture may follow an older one.
        State::Spreading | State::Converged => match topic::has_spread(summary) {
            Some(true) => "CONVERGED",
            Some(false) => "SPREADING",
            None => word(assessment),
        },
        State::Unsafe(finding) => {
            // Of several violations, name the one that the lab has chosen to explain.
            violation_word(assessment, summary.subject.finding.as_ref().unwrap_or(finding))
        }
        _ => word(assessment),
    };
    StyledWord { text, style: style(assessment) }
}

/// Returns the word for a violated property. A read of a value that no client wrote gets a word of
/// its own, because it is not merely stale.
fn violation_word(assessment: &Assessment<'_>, finding: &Finding) -> &'static str {
    if properties::is_bad_read(finding) && assessment.session.evidence(finding).is_invented_value()
    {
        return "WRONG VALUE";
    }
    properties::headline(finding).map_or("VIOLATION", |headline| headline.text)
}

/// Returns the word for the state of a run.
pub(in crate::tui) fn word(assessment: &Assessment<'_>) -> &'static str {
    match assessment.state {
        State::Unsafe(finding) => violation_word(assessment, finding),
        State::Ongoing(_) | State::Stalled(_) => {
            let headline = assessment.state_finding().and_then(properties::headline);
            headline.map_or("VIOLATION", |headline| headline.text)
        }
        State::Down => "NODES DOWN",
        State::NoQuorum => "NO QUORUM",
        State::Overloaded => "OVERLOAD",
        State::Starting => "STARTING",
        State::NoLeader => "NO LEADER",
        State::StaleLeader { .. } => "STALE LEADER",
        State::SplitBrain(..) => "SPLIT BRAIN",
        State::Unavailable(_) => "UNAVAILABLE",
        State::Degraded(_) => "DEGRADED",
        State::Recovering(_) => "RECOVERING",
        State::SloMissed => "SLO MISSED",
        State::Backlogged => "BACKLOG",
        State::Exposed => "EXPOSED",
        State::Armed => "ARMED",
        State::Unnoticed => "CRASHED",
        State::Detected => "DETECTED",
        // `headline_word` gives the fault's own word in capitals, such as CRASHED.
        State::Injected => assessment
            .fault()
            .map_or("", |assessed| fault_descriptions::headline_word(&assessed.fault.spec)),
        State::Spreading => "SPREADING",
        State::Converged => "CONVERGED",
        State::Recovered => "RECOVERED",
        State::Failover => "FAILOVER",
        State::Latent => "LATENT",
        State::Tolerated => "TOLERATED",
        State::Lagging(_) => "LAGGING",
        State::Healthy => "HEALTHY",
    }
}

/// Returns the style for the severity of the state: `Failure` for harm to clients, `Error` for
/// internal trouble, `Active` for a fault whose outcome is open, and `Leader` for good news.
fn style(assessment: &Assessment<'_>) -> StyleRole {
    match assessment.state {
        State::Unsafe(finding) | State::Ongoing(finding) => match finding.grade {
            Severity::Failure => StyleRole::Failure,
            _ => StyleRole::Error,
        },
        State::Stalled(_) => StyleRole::Failure,
        State::Overloaded if assessment.failure().is_some_and(|failure| !failure.is_over) => {
            StyleRole::Failure
        }
        State::Unavailable(_) | State::Degraded(_) | State::Recovering(_) | State::SloMissed => {
            StyleRole::Failure
        }
        State::Down
        | State::NoQuorum
        | State::Overloaded
        | State::NoLeader
        | State::StaleLeader { .. }
        | State::SplitBrain(..)
        | State::Backlogged
        | State::Exposed
        | State::Lagging(_) => StyleRole::Error,
        State::Starting => StyleRole::Title,
        State::Armed | State::Unnoticed | State::Injected => StyleRole::Active,
        State::Detected
        | State::Spreading
        | State::Converged
        | State::Recovered
        | State::Failover
        | State::Latent
        | State::Tolerated
        | State::Healthy => StyleRole::Leader,
    }
}

#[cfg(test)]
mod tests {

    use faultlab_protocols::oracles::CATALOGUE;
    use faultlab_support::english;

    use crate::tui::widgets::big_text::{Size, width};

    #[test]
    fn every_headline_fits() {
        for headline in CATALOGUE.iter().filter_map(|property| property.headline) {
            let text = headline.text;
            assert!(text.len() <= 12 && headline.explanation.ends_with('.'), "{text}");
            assert!(width(text, Size::Small) <= 56, "{text}");
        }
    }

    #[test]
    fn node_names_stay_lowercase() {
        assert_eq!(english::sentence("n1 crashed"), "n1 crashed.");
        assert_eq!(english::sentence("zone a lost power"), "Zone a lost power.");
    }
}
