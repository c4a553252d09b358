//! The note at the end of a fault's row, such as "caused 3 timeouts" or "not a cause".
//!
//! To find out what a fault caused, the run is repeated without that fault. The result is a
//! `Blame`, which this module puts into words. For example, if 3 timeouts disappear in the rerun,
//! they are the fault's `Share` of the harm, and the note is "caused 3 timeouts".
//!
//! Each function returns alternative wordings, longest first. The chart draws the first that fits.

use faultlab_analysis::causes::attribution::{Blame, Blames, Effect, RequestHarm, Share};
use faultlab_lab::assessment::properties;
use faultlab_lab::session::request_log::Counts;
use faultlab_protocols::oracles::display_names;
use faultlab_sim::FaultId;
use faultlab_support::english;
use itertools::Itertools;

use crate::tui::widgets::assessment_text::class_title;

/// Returns the wordings for one fault. `counts` are the request counts that the chart shows.
pub(super) fn of_one(blame: &Blame, counts: Counts) -> Vec<String> {
    match blame {
        Blame::Caused(shares) => of_cause(shares, counts),
        Blame::Worsened(share) => {
            let Harm { long, short } = Harm::of(*share, counts);
            vec![format!("added {long}"), format!("added {short}"), "made it worse".to_owned()]
        }
        Blame::ChangedLeader => {
            vec!["only changed the leader".to_owned(), "changed leader".to_owned()]
        }
        Blame::Mixed => vec!["caused some, prevented some".to_owned(), "mixed effect".to_owned()],
        Blame::Unclear => vec!["effect unclear".to_owned()],
        Blame::CausedError(property) => {
            let error = display_names::error_name(property);
            vec![format!("caused {error}"), "caused an error".to_owned()]
        }
        Blame::NotNeeded => vec!["fails without it too".to_owned(), "fails anyway".to_owned()],
        Blame::Pending => vec!["rerunning".to_owned()],
        Blame::NotACause => vec!["not a cause".to_owned()],
    }
}

/// Returns the wordings for a fault that has caused harm. They list fewer and fewer of its effects:
/// "caused A, B", "caused A etc.", "caused A". The most serious is first in `shares`.
fn of_cause(shares: &[Share], counts: Counts) -> Vec<String> {
    let harms: Vec<Harm> = shares.iter().map(|share| Harm::of(*share, counts)).collect();
    let mut wordings = Vec::new();
    for listed_count in (1..=harms.len()).rev() {
        let listed = harms[..listed_count].iter().map(|harm| &harm.long).join(", ");
        let suffix = if listed_count < harms.len() { " etc." } else { "" };
        wordings.push(format!("caused {listed}{suffix}"));
    }

    let worst = &harms[0];
    wordings.push(format!("caused {}", worst.long));
    wordings.push(format!("caused {}", worst.short));
    // "caused at least 3 failed" is too long for a narrow screen, so offer it without the verb.
    if is_lower_bound(shares[0]) {
        wordings.push(worst.short.clone());
    }
    wordings.push("caused a failure".to_owned());
    wordings
}

/// A fault that has caused harm, and the worst of that harm.
struct Cause {
    fault: FaultId,
    harm: Harm,
}

/// Returns the wordings for a row that several faults share.
pub(super) fn of_several(faults: &[FaultId], blames: &Blames, counts: Counts) -> Vec<String> {
    if faults.iter().all(|fault| blames.get(fault) == Some(&Blame::NotACause)) {
        return vec!["not causes".to_owned()];
    }
    let mut causes = Vec::new();
    for &fault in faults {
        if let Some(Blame::Caused(shares)) = blames.get(&fault) {
            causes.push(Cause { fault, harm: Harm::of(shares[0], counts) });
        }
    }

    let long_list =
        causes.iter().map(|cause| format!("{}: {}", cause.fault, cause.harm.long)).join(", ");
    let short_list =
        causes.iter().map(|cause| format!("{}: {}", cause.fault, cause.harm.short)).join(", ");
    match &causes[..] {
        [] => Vec::new(),
        [Cause { fault, harm }] => vec![
            format!("{fault} caused {}", harm.long),
            format!("{fault} caused {}", harm.short),
            long_list,
            short_list,
            format!("{fault} is a cause"),
        ],
        [first, ..] => {
            let ids = causes.iter().map(|cause| cause.fault).join(", ");
            let mut wordings = Vec::new();
            if causes.iter().all(|cause| cause.harm.short == first.harm.short) {
                wordings.push(format!("{ids}: {}", first.harm.short));
            }
            wordings.extend([
                long_list,
                short_list,
                format!("{ids} are causes"),
                format!("{} causes", causes.len()),
            ]);
            wordings
        }
    }
}

/// Two wordings of the harm that is due to a fault, such as "3 timeouts" and "3 failed".
struct Harm {
    long: String,
    short: String,
}

impl Harm {
    fn of(share: Share, counts: Counts) -> Harm {
        let harm = match share.effect {
            Effect::Unsafe(property) => {
                let headline = properties::headline_of(property);
                let short = headline.map_or("a violation", |headline| headline.text);
                Harm::of_property(property, short)
            }
            Effect::Violation(property) => {
                let class = display_names::for_property(property).class;
                Harm::of_property(property, class_title(class))
            }
            Effect::Requests(outcome) => {
                Harm::of_requests(outcome, share.confirmed_reduction, counts)
            }
        };
        if !is_lower_bound(share) {
            return harm;
        }
        Harm { long: format!("at least {}", harm.long), short: format!("at least {}", harm.short) }
    }

    fn of_property(property: &'static str, short: &str) -> Harm {
        Harm { long: display_names::error_name(property).to_owned(), short: short.to_owned() }
    }

    /// Describes `blamed` requests that had a bad outcome. `counts` are those that the chart shows.
    fn of_requests(outcome: RequestHarm, blamed: u64, counts: Counts) -> Harm {
        // Never blame more requests than the chart shows. If the user steps through the events of
        // one instant, the reruns may have counted a request that ends only in the next step.
        let capped_at = |shown: u32| blamed.min(shown.into());
        let (long, short) = match outcome {
            RequestHarm::Corrupt => {
                let count = capped_at(counts.wrong_reads);
                (english::count(count, "corrupt read"), format!("{count} corrupt"))
            }
            RequestHarm::Stale => {
                let count = capped_at(counts.stale_reads);
                (english::count(count, "stale read"), format!("{count} stale"))
            }
            RequestHarm::Failed => {
                let count = capped_at(counts.failed());
                let long = if counts.timed_out == counts.failed() {
                    english::count(count, "timeout")
                } else if counts.rejected == counts.failed() {
                    english::count(count, "rejection")
                } else {
                    format!("{count} failed")
                };
                (long, format!("{count} failed"))
            }
            RequestHarm::Partial => (format!("{blamed} partial"), format!("{blamed} partial")),
            RequestHarm::Slow | RequestHarm::Waiting => {
                (format!("{blamed} slow"), format!("{blamed} slow"))
            }
        };
        Harm { long, short }
    }
}

/// Returns whether the count needs "at least". For example, 10 timeouts disappear in the rerun, but
/// only 7 are confirmed as the fault's: the other 3 may depend on the seed or on which node is the
/// leader. The note then says "at least 7 timeouts".
const fn is_lower_bound(share: Share) -> bool {
    share.confirmed_reduction < share.reduction
}
