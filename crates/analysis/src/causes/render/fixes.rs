//! Describes a fix: how good it is, and its measured effect.
//!
//! A *fix* is a configuration change that reruns with several seeds have confirmed. Its effect
//! reads like `0 failed requests instead of 403, 16 slow requests instead of 88 (mean of 5 seeds)`.

use faultlab_lab::Scenario;
use faultlab_lab::scenario::overrides;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_protocols::oracles::display_names;
use faultlab_support::english;
use itertools::Itertools;

use crate::causes::counterfactual::confirm_remedy::{Effect, Fix, Grade};
use crate::causes::counterfactual::remedy_search::{Outcome, Remedy, SENTENCES_MAX};

impl Fix {
    /// Formats the fix as `--set` arguments for `faultlab run`, or returns `None` if it cannot be
    /// expressed that way.
    pub fn arguments(&self, scenario: &Scenario) -> Option<String> {
        let settings = self.change.settings(scenario)?;
        let parts =
            overrides::settings(&settings).filter_map(|setting| overrides::parts(setting).ok());
        Some(parts.map(|(name, value)| set_argument(name, value)).join(" "))
    }

    pub const fn label(&self) -> &'static str {
        match self.grade {
            Grade::Complete => "fix",
            Grade::Partial | Grade::Probabilistic => "partial fix",
            Grade::Unsafe => "unsafe fix",
        }
    }

    /// Describes the fix's measured effect, and any side effects or risks.
    pub fn describe_effect(&self) -> String {
        let seeds = self.seeds;
        let (on_requests, on_violations): (Vec<&Effect>, Vec<&Effect>) =
            self.effects.iter().partition(|effect| effect.harm.is_per_request());

        let mut parts: Vec<String> = Vec::new();
        for Effect { harm, before, after } in on_violations {
            let violation = match harm {
                Harm::Stalled(property) => display_names::for_property(property).violation,
                _ => "unsafe",
            };
            parts.push(format!("{violation} with {after} of {seeds} seeds instead of {before}"));
        }
        if !on_requests.is_empty() {
            let means = on_requests.iter().map(|effect| compare_means(effect, seeds)).join(", ");
            parts.push(format!("{means} (mean of {seeds} seeds)"));
        }
        if let Some(risk) = self.risk {
            parts.push(format!("but {risk}"));
        }
        if self.grade == Grade::Probabilistic {
            parts.push("this makes the violation less likely, but does not rule it out".to_owned());
        }
        parts.join("; ")
    }
}

/// Writes one setting as a command-line argument, quoted for a shell if necessary.
fn set_argument(name: &str, value: &str) -> String {
    let text = format!("{name}={value}");
    let is_plain = text.chars().all(|c| c.is_alphanumeric() || "=._-/%".contains(c));
    if is_plain { format!("--set {text}") } else { format!("--set '{text}'") }
}

/// Compares the harmed requests per seed, as in `2 failed requests instead of 40`.
fn compare_means(effect: &Effect, seeds: u64) -> String {
    let noun = match effect.harm {
        Harm::Failed => "failed request",
        Harm::Partial => "partial response",
        _ => "slow request",
    };
    let after = format_mean(effect.after, seeds);
    let plural = if after == "1" { "" } else { "s" };
    if effect.before == effect.after {
        format!("still {after} {noun}{plural}")
    } else {
        format!("{after} {noun}{plural} instead of {}", format_mean(effect.before, seeds))
    }
}

/// Formats `total / seeds`, with one decimal only if it is below 1.
fn format_mean(total: u64, seeds: u64) -> String {
    // Match on the mean in tenths. From 1 up, round it to a whole number.
    match total * 10 / seeds {
        0 if total > 0 => "under 0.1".to_owned(),
        tenths @ 1..10 => format!("0.{tenths}"),
        _ => english::thousands((total + seeds / 2) / seeds),
    }
}

/// Summarises the confirmed remedies in at most three sentences.
pub fn summarise_fixes(remedies: &[Remedy]) -> Vec<String> {
    let mut preventive = Vec::new();
    let mut sentences = Vec::new();
    for remedy in remedies.iter().filter(|remedy| remedy.is_apt) {
        let change = &remedy.change;
        let (remaining, total) = remedy.failures;
        match remedy.outcome {
            Outcome::Same | Outcome::Worse => {}
            Outcome::Prevented if remaining == 0 => preventive.push(change),
            // The failure is gone with the run's own seed, but the fix is not a complete one.
            Outcome::Less if remaining == 0 => {
                sentences.push(format!("With {change}, this would have been less likely."));
            }
            Outcome::Prevented | Outcome::Less => sentences.push(format!(
                "With {change}, {remaining} of the {total} failures would have remained."
            )),
        }
    }
    if !preventive.is_empty() {
        let best_two = english::list(preventive.iter().take(2), "or");
        sentences.insert(0, format!("With {best_two}, this would not have happened."));
    }
    sentences.truncate(SENTENCES_MAX);
    sentences
}
