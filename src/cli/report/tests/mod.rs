//! Explains thousands of runs, and searches each run's raw trace for a counterexample to every
//! sentence. `causes::tests` checks the explanations, and `failure_lines` what the report adds.

mod briefs;
mod decisions;
mod failure_lines;
mod schedules;

use faultlab_analysis::causes::testing::{Trace, Verdicts};
use faultlab_analysis::causes::{CauseAnalysis, episodes};
use faultlab_lab::Session;
use faultlab_protocols::oracles::Severity;
use faultlab_support::share;

use crate::cli::explain_run::ExplainedChain;
use crate::tui::app::tests::{all_variants, play_keys};

/// Maximum number of failures of one run that are explained.
const EPISODES_MAX: usize = 2;

fn check(verdicts: &mut Verdicts, name: &str, session: &Session) {
    name.clone_into(&mut verdicts.run);
    let trace = Trace::of(session);
    verdicts.check_log(session, &trace);
    decisions::check(verdicts, &trace);
    let mut failures = episodes(session);
    failures.retain(|episode| episode.finding.grade != Severity::Deviation);
    let explain = |episode: &faultlab_analysis::causes::Episode| {
        let mut analysis = CauseAnalysis::of_episode(session, &episode.finding, &episode.also);
        let (chain, reruns) = (analysis.finish(), analysis.reruns());
        verdicts.check_lines(&trace, &analysis);
        if let Some(reruns) = &reruns {
            verdicts.check_confirmation(session, &chain, reruns);
        }
        let brief = analysis.brief(session);
        briefs::check(verdicts, &trace, &chain, &brief);
        ExplainedChain { chain, cleared_at: analysis.ends(), probability: None, brief }
    };
    let chains: Vec<ExplainedChain> = failures.iter().take(EPISODES_MAX).map(explain).collect();
    failure_lines::check(verdicts, session, &trace, &chains);
}

fn sweep_schedules(seeds: impl Iterator<Item = u64>) {
    let mut verdicts = Verdicts::default();
    for seed in seeds {
        let (name, session) = schedules::run(seed);
        check(&mut verdicts, &name, &session);
    }
    verdicts.assert_clean();
}

fn sweep_keys(other: u16) {
    let mut verdicts = Verdicts::default();
    play_keys(&all_variants(), other, &mut |name, session| check(&mut verdicts, name, session));
    verdicts.assert_clean();
}

#[test]
#[ignore = "slow"]
fn no_claim_about_the_first_thousand_random_schedules_is_refuted() {
    sweep_schedules(share(0..1_000));
}

#[test]
#[ignore = "slow"]
fn no_claim_about_the_second_thousand_random_schedules_is_refuted() {
    sweep_schedules(share(1_000..2_000));
}

#[test]
#[ignore = "slow"]
fn no_claim_about_a_fault_on_the_leader_is_refuted() {
    sweep_keys(0);
}

#[test]
#[ignore = "slow"]
fn no_claim_about_a_fault_on_a_follower_is_refuted() {
    sweep_keys(1);
}
