use super::{Defence, Saviour, Worse, find};
use crate::lab::{Session, read_scenario};
use crate::sim::{Address, EventKind, Instant};

/// Pauses the primary n2 for longer than its lease.
fn paused(settings: &str, load: &str) -> Session {
    let text = format!(
        r#"Scenario(title: "t", protocol: PrimaryBackup({settings}), nodes: 4, {load} until: "2500ms",
            faults: [(id: "gc", at: "1s", fault: Pause(node: Leader, lasts: "1s"))])"#
    );
    let mut session = Session::new(read_scenario("t", &text).expect("it is valid"), 1);
    session.advance_to(Instant(2_500_000), u64::MAX);
    session
}

const BUSY: &str = r#"disk: (sync: Fixed("50ms")), workload: Register(rate_per_second: 100),"#;

#[test]
fn fencing_reports_the_writes_that_it_refused() {
    let session = paused("fencing: true", BUSY);
    let found = find(&session, false);
    let Some(Defence::On { switch: "fencing", acts: Some(acts), without }) = found.first() else {
        panic!("{found:?}")
    };
    let resumed = session.newest_records().take_while(|it| it.at.0 >= 2_000_000);
    let late = resumed.filter(|it| matches!(it.what, EventKind::Delivered { from: Address::Node(2), detail } if detail.kind.name == "Update" && detail.values[0] == 1));
    assert!(acts.writes > 0 && matches!(without, Some(Worse::Violates(_))), "{found:?}");
    assert_eq!(acts.writes, late.count() as u64);
}

#[test]
fn a_run_without_fencing_is_told_what_saved_it_only_if_it_was_saved() {
    let found = find(&paused("fencing: false", ""), false);
    assert!(
        matches!(
            found[..],
            [Defence::Off("fencing", Saviour::Mechanism("check_lease", Some(_), _)), ..]
        ),
        "{found:?}"
    );
    let found = find(&paused("fencing: false", BUSY), true);
    assert!(found.iter().all(|it| matches!(it, Defence::On { .. })), "{found:?}");
}
