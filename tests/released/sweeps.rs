//! Many runs without a screen: trials, experiments, the table, the lattice.

use std::ops::ControlFlow;

use faultlab::experiments::lattice::{ARROWS, Claim};
use faultlab::experiments::matrix::{Demand, cells, judge, sweep};
use faultlab::experiments::{self, Cell, EXPERIMENTS, Trials};
use faultlab::lab::{Trial, read_scenario};
use faultlab::oracles::{ORACLES, Signal, State};
use faultlab::sim::{Instant, Keep, Note, What};

use super::runs::CUT_OFF;

#[test]
fn a_run_is_watched_record_by_record_and_broken_off() {
    let scenario = read_scenario("mine", CUT_OFF).expect("it is a scenario");
    let mut trial = Trial::new(&scenario, 1, Keep::Milestones);
    let (mut leaders, mut found) = (0, None);
    let reached = trial.run(Instant(12_000_000), |record, signals| {
        let leads = matches!(&record.what, What::Noted(Note::Role { role, .. }) if role.leads());
        leaders += u32::from(leads);
        found = signals
            .iter()
            .filter_map(Signal::raised)
            .find(|f| f.property == "two leaders")
            .cloned();
        if found.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    let found = found.expect("the old leader goes on believing");
    assert!(!reached && leaders >= 2);
    assert!(found.at > Instant(5_000_000) && found.at <= trial.world().now());
    let verdicts = trial.panel().verdicts(trial.world().now());
    assert!(verdicts.iter().any(|verdict| verdict.state == State::Violated));
}

#[test]
fn the_same_seed_is_the_same_run_whatever_is_kept_of_it() {
    let scenario = read_scenario("mine", CUT_OFF).expect("it is a scenario");
    let digest = |seed, keep| {
        let mut trial = Trial::new(&scenario, seed, keep);
        assert!(trial.run(Instant(2_000_000), |_, _| ControlFlow::Continue(())));
        trial.world().digest()
    };
    assert_eq!(digest(1, Keep::Everything), digest(1, Keep::Nothing));
    assert_ne!(digest(1, Keep::Nothing), digest(2, Keep::Nothing));
}

#[test]
fn an_experiment_is_found_by_its_name_and_set_by_text() {
    let experiment = experiments::find("raft-election").expect("it is listed");
    let settings = ["servers=5".to_owned(), "timeout_ms=150..300".to_owned()];
    let outcome = experiment.run(&settings, Some(40), 1, 2).expect("the settings are good");
    assert_eq!((outcome.experiment, outcome.trials, outcome.seed), ("raft-election", 40, 1));
    let row = &outcome.rows[0];
    assert!(row.number("median_ms").is_some_and(|median| median > 75.0 && median < 1_000.0));
    assert!(row.get("nothing").is_none());
    assert!(outcome.published.is_some_and(|published| !published.source.is_empty()));
    let refused = experiment.run(&["servers=two".to_owned()], None, 1, 1);
    assert!(refused.is_err_and(|said| said.contains("two")));
    for name in ["messages", "raft-election", "split-vote", "swim"] {
        assert!(EXPERIMENTS.iter().any(|known| known.name == name), "{name}");
    }
    let split = experiments::find("split-vote").expect("it is listed");
    let measured = split.run(&[], Some(100), 1, 2).expect("the defaults are good");
    assert!(matches!(measured.rows[0].get("p_split"), Some(Cell::Number(_) | Cell::Whole(_))));
}

#[test]
fn a_cell_of_the_table_is_played_and_varied() {
    let cells = cells().expect("they come with the program");
    let named = |name: &str| cells.iter().find(|cell| cell.name == name).expect("it is a cell");
    let survives = named("paxos-s1-acceptor-restarts");
    assert_eq!((survives.protocol, survives.demand()), ("paxos", Demand::Survive));
    let found = survives.play();
    assert!(found.state == State::Held && found.as_expected);
    assert_eq!(judge(&survives.scenario, 1), found);
    let swept = sweep(survives, &Trials { count: 6, seed: 1, threads: 2 });
    assert_eq!((swept.seeds, swept.held), (6, 6));
    assert!(swept.is_as_demanded(survives));
    let stalls = named("paxos-v3-majority-down").play();
    assert_eq!((stalls.state, stalls.property), (State::Stalled, Some("progress")));
}

#[test]
fn an_arrow_of_the_lattice_is_proved_by_runs() {
    let imitates = ARROWS.iter().find(|arrow| arrow.claim() == Claim::Imitates);
    let proved = imitates.expect("there are some").prove(&Trials { count: 2, seed: 1, threads: 2 });
    assert!(proved.expect("its scenario can be read").holds);
}

/// Scenarios name these in what they expect.
#[test]
fn properties_keep_their_names() {
    let names = "AC1 agreement, AC2 no reversal, AC3 unanimity, AC4 no needless abort, AC5 \
        termination, IC1, IC2, accountability, accuracy, agreement, available, completeness, \
        converges, diverged log, durable, election safety, eventual accuracy, eventual delivery, \
        false alarm, false suspicion, gray failure, in doubt, integrity, lacks acknowledged data, \
        leader append-only, leader completeness, linearizable, log matching, metastable, no \
        leader, no lost update, non-blocking, on time, one certificate a number, one vote a term, \
        overloaded, progress, proven culprit, regular, resurrection, service completeness, stale \
        leader, stale write, state machine safety, strong completeness, two leaders, validity";
    for name in names.split(", ") {
        assert!(ORACLES.iter().any(|kind| kind.property == name), "{name}");
    }
}
