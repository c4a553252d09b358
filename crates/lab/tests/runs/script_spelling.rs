//! Tests of the ways in which people type a script, and of the advice for a mistyped line.

use faultlab_lab::{Report, Scenario, Session, read_scenario};
use faultlab_sim::Instant;

fn read(lines: &[&str]) -> Result<Scenario, Report> {
    read_scenario("f", &format!("(title: \"t\", protocol: Raft(), nodes: 3, script: {lines:?})"))
}

fn digest(lines: &[&str]) -> u64 {
    let mut session = Session::new(read(lines).unwrap_or_else(|it| panic!("{it}")), 1);
    session.advance_to(Instant(600_000), u64::MAX);
    session.digest()
}

#[test]
fn case_full_stops_and_any_arrow_give_the_same_run() {
    let plain = [
        "n1 times out",
        "c1 writes k1 at n1",
        "drop AppendEntries n1 -> n3",
        "crash n2",
        "wait 0.1s",
        "at 500ms: restart n2",
    ];
    let expected = digest(&plain);
    assert_ne!(digest(&[&plain[..2], &plain[3..]].concat()), expected);
    for (index, typed) in [
        (0, "N1 Times Out."),
        (1, "C1 WRITES K1 AT N1!"),
        (2, "Drop appendentries n1 –> n3."),
        (2, "drop AppendEntries n1-->n3"),
        (2, "drop AppendEntries n1 —> n3"),
        (2, "drop AppendEntries n1 ⟶ n3"),
        (2, "drop AppendEntries n1 => n3"),
        (3, "Crash\u{a0}ｎ２。 // It stops."),
        (4, "Wait 0.1 s."),
        (5, "At 500ms: Restart n2."),
    ] {
        let mut lines = plain;
        lines[index] = typed;
        assert_eq!(digest(&lines), expected, "{typed}");
    }
}

#[test]
fn a_mistyped_line_gets_the_nearest_sentence() {
    for (typed, form, meant) in [
        ("crsh n2", "crash n1", Some("crash n2")),
        ("c2 write k3 at n2", "c1 writes k1 at n1", Some("c2 writes k3 at n2")),
        ("c1 reads k1 from n2", "c1 reads k1 at n1", None),
        ("n2 timeout", "n1 times out", Some("n2 times out")),
        ("drop Vote n1 to n2", "drop MESSAGE n1 -> n2", Some("drop Vote n1 -> n2")),
        ("hold Vote n1 <- n2", "hold MESSAGE n1 -> n2", None),
        ("n2 crashes", "crash n1", None),
        ("at 2s crash n1", "at 2s: SENTENCE", None),
        ("restart", "restart n1", None),
    ] {
        let report = read(&[typed]).expect_err("it is no sentence");
        assert_eq!(*report.expected, format!("the form `{form}`"), "{typed}");
        let text = report.to_string();
        let help = text.split_once("did you mean `").and_then(|it| it.1.split('`').next());
        assert_eq!(help, meant, "{typed}");
    }
}
