//! Checks that cause analysis does not depend on the display text of findings.

use faultlab_analysis::causes::{CauseAnalysis, Chain, episodes};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Session, read_scenario};
use faultlab_protocols::oracles::Finding;
use faultlab_sim::Instant;

/// Returns a copy of the finding with its text replaced by a placeholder. The placeholder is
/// unique, but names no node or request.
fn reworded(finding: &Finding) -> Finding {
    Finding { text: format!("<{} {}>", finding.property, finding.event.0), ..finding.clone() }
}

#[test]
#[ignore = "slow"]
fn a_chain_shows_the_same_errors_and_faults_whatever_their_texts_say() {
    for (name, seconds) in [("leader-crash", 6), ("pbft-v1-two-liars", 3)] {
        let text = builtin::find(name).expect("it is built in");
        let mut session = Session::new(read_scenario(name, text).expect("it is valid"), 1);
        session.advance_to(Instant(seconds * 1_000_000), u64::MAX);
        let episodes = episodes(&session);
        assert!(!episodes.is_empty(), "{name}");
        for episode in episodes {
            let chain = CauseAnalysis::new(&session, &episode.finding).finish();
            let other = CauseAnalysis::new(&session, &reworded(&episode.finding)).finish();
            assert_eq!((&other.faults, &other.errors.len()), (&chain.faults, &chain.errors.len()));

            let errors = chain.errors.iter().map(reworded).collect();
            let other = Chain { errors, ..other };
            let shown = |chain: &Chain| -> Vec<bool> {
                let lines = chain.tell(&session);
                let is_shown =
                    |error: &Finding| lines.iter().any(|line| line.ends_with(&error.text));
                chain.errors.iter().map(is_shown).collect()
            };
            assert_eq!(shown(&other), shown(&chain), "{name}: {:#?}", chain.tell(&session));
        }
    }
}
