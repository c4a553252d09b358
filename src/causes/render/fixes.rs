//! Describes a fix: how good it is, and its measured effect.

use crate::causes::counterfactual::confirm_remedy::{Effect, Fix, Grade};
use crate::causes::counterfactual::remedy_search::{Outcome, Remedy, SENTENCES_MAX};
use crate::english;
use crate::lab::Scenario;
use crate::lab::scenario::overrides;
use crate::oracles::client_harm::Harm;
use crate::oracles::display_names;

/// Writes one setting as a command-line argument, quoted for a shell if necessary.
fn argument((name, value): (&str, &str)) -> String {
    let text = format!("{name}={value}");
    let is_plain = text.chars().all(|c| c.is_alphanumeric() || "=._-/%".contains(c));
    if is_plain { format!("--set {text}") } else { format!("--set '{text}'") }
}

impl Fix {
    /// Formats the fix as `--set` arguments for `faultlab run`, or returns `None` if it cannot be
    /// expressed that way.
    pub(crate) fn arguments(&self, scenario: &Scenario) -> Option<String> {
        let settings = self.change.settings(scenario)?;
        let parts = overrides::settings(&settings).filter_map(|one| overrides::parts(one).ok());
        Some(parts.map(argument).collect::<Vec<_>>().join(" "))
    }

    pub(crate) const fn label(&self) -> &'static str {
        match self.grade {
            Grade::Complete => "fix",
            Grade::Partial | Grade::Probabilistic => "partial fix",
            Grade::Unsafe => "unsafe fix",
        }
    }

    /// Describes the fix's measured effect, and any side effects or risks.
    pub(crate) fn describe_effect(&self) -> String {
        let (counted, others): (Vec<&Effect>, Vec<&Effect>) =
            self.effects.iter().partition(|effect| effect.harm.is_per_request());
        let seeds = self.seeds;
        let mut parts: Vec<String> = Vec::new();
        for Effect { harm, before, after } in others {
            let what = match harm {
                Harm::Stalled(property) => display_names::for_property(property).violation,
                _ => "unsafe",
            };
            parts.push(format!("{what} with {after} of {seeds} seeds instead of {before}"));
        }
        let mean = |total: u64| match total * 10 / seeds {
            0 if total > 0 => "under 0.1".to_owned(),
            tenths @ 1..10 => format!("0.{tenths}"),
            _ => english::thousands((total + seeds / 2) / seeds),
        };
        let means = counted.iter().map(|Effect { harm, before, after }| {
            let noun = match harm {
                Harm::Failed => "failed request",
                Harm::Partial => "partial response",
                _ => "slow request",
            };
            let plural = if mean(*after) == "1" { "" } else { "s" };
            if before == after {
                format!("still {} {noun}{plural}", mean(*after))
            } else {
                format!("{} {noun}{plural} instead of {}", mean(*after), mean(*before))
            }
        });
        if !counted.is_empty() {
            parts.push(format!("{} (mean of {seeds} seeds)", means.collect::<Vec<_>>().join(", ")));
        }
        parts.extend(self.risk.map(|risk| format!("but {risk}")));
        if self.grade == Grade::Probabilistic {
            parts.push("this makes the violation less likely, but does not rule it out".to_owned());
        }
        parts.join("; ")
    }
}

/// Summarises the confirmed remedies in at most three sentences.
pub fn tell(remedies: &[Remedy]) -> Vec<String> {
    let helping = remedies.iter().filter(|it| it.is_apt && it.outcome <= Outcome::Less);
    let (complete, partial): (Vec<&Remedy>, Vec<&Remedy>) =
        helping.partition(|it| it.outcome == Outcome::Prevented && it.left.0 == 0);
    let names: Vec<String> = complete.iter().take(2).map(|it| it.change.to_string()).collect();
    let prevented = format!("With {}, this would not have happened.", english::list(&names, "or"));
    let reduced = partial.into_iter().map(|Remedy { change, left: (left, of), .. }| match left {
        0 => format!("With {change}, this would have been less likely."),
        _ => format!("With {change}, {left} of the {of} failures would have remained."),
    });
    (!names.is_empty())
        .then_some(prevented)
        .into_iter()
        .chain(reduced)
        .take(SENTENCES_MAX)
        .collect()
}
