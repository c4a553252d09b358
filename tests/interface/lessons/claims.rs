//! Tests that `check` passes no pointer, claim, move or name that does nothing, and refuses no
//! prose.

use faultlab_assets::LESSON_TEMPLATE;
use faultlab_course::lessons::lint;

use crate::scratch::Scratch;

const STEP: &str =
    r#"setup: ["n1 times out"], cast: [All([Role, Term, Log, Timer]), Store([Failed, Leader])]"#;

fn lesson(step: &str, beat: &str) -> String {
    format!(
        r#"Lesson(version: 3, title: "t", goal: "g", minutes: 2, sources: ["s"],
        scenario: Inline(title: "t", protocol: Raft(), nodes: 3),
        faults: {{"stop": CrashStop(node: Node("n3")), "far": CrashStop(node: Node("n9"))}},
        steps: [({step}, beats: [{beat}])])"#
    )
}

fn errors(text: &str) -> String {
    let all = lint("mine.ron", text).into_iter();
    all.map(|it| format!("{}; expected {}\n", it.message, it.expected)).collect::<Vec<_>>().concat()
}

#[track_caller]
fn only_warnings(text: &str) -> String {
    assert_eq!(errors(text), "");
    let all = faultlab::testing::app::layout_warnings("mine.ron", text).into_iter();
    all.map(|it| format!("{}; expected {}\n", it.message, it.expected)).collect::<Vec<_>>().concat()
}

fn say(text: &str) -> String {
    errors(&lesson(STEP, &format!("Say(text: {text:?})")))
}

#[track_caller]
fn assert_has(found: &str, parts: &str) {
    assert!(parts.split('|').all(|it| found.contains(it)), "{parts}: {found}");
}

#[test]
#[ignore = "slow"]
fn broken_pointers_and_impossible_values_are_errors() {
    for (text, error) in [
        ("n1 is [a follower] (n1.role = follower).", "is broken"),
        ("n1 is [a follower](n1.role = follower", "is broken"),
        ("n1 is a follower](n1.role = follower).", "is broken"),
        ("n1 is [a follower(n1.role = follower).", "is broken"),
        ("n1 is [a follower]n1.role = follower).", "is broken"),
        ("n1 is (a follower)[n1.role = follower].", "is broken"),
        ("n1 is [a follower]（n1.role = follower）.", "is broken"),
        ("n1 follows (n1.role = follower).", "is not true"),
        ("[It](n1.role != Leader)", "never be `Leader`|`candidate`, `follower`, `leader`"),
        ("[It] (n1.term = 2) and [it](n1.role = x)", "is broken|never be `x`"),
        ("[It](n1.role = primary)", "never be `primary`"),
        ("[It](n1.term = one)", "never be `one`"),
        ("[It](n1.state = down)", "never be `down`|`crashed`"),
        ("[It](n1.log = a)", "never be `a`"),
        ("[It](store.leader = n4)", "never be `n4`"),
        ("[It](store.failed > -1)", "cannot be compared"),
        ("[It](store.failed < 2 s)", "cannot be compared"),
        ("[It](n2.timer < 150)", "cannot be compared"),
        ("[It](n1.disk)", "no `n1.disk`|`n1.role`"),
        ("[It](n9)", "no `n9`|`n3`"),
        ("[It](left/n1)", "`left` isn't"),
        ("[It](n1.term>=2)", "`n1.term >= 2` is not true"),
    ] {
        assert_has(&say(text), error);
    }
    // These claim nothing false.
    for (text, warning) in [
        ("The log is [A] (n1).", "is broken"),
        ("n1 is [the leader(n1.role = leader).", "is broken"),
        ("n1 is the {n1.role.", "is broken"),
        ("[It](n1.role != primary)", "never be `primary`"),
        ("[It](n1.term != one)", "never be `one`"),
        ("[It](n1.state != down)", "never be `down`|`crashed`"),
        ("[It](n1.log != a)", "never be `a`"),
        ("[It](store.leader != n4)", "never be `n4`"),
    ] {
        assert_has(&only_warnings(&lesson(STEP, &format!("Say(text: {text:?})"))), warning);
    }
}

#[test]
#[ignore = "slow"]
fn prose_and_every_spelling_of_a_true_claim_pass() {
    for text in [
        "Raft [1] (2014) and Paxos [2] (see above) elect a leader (n1).",
        "The log [A, B] (n1's copy) has entries in [0, 5) (e.g. 3).",
        "It leads (n1.role = leader), in a term (n1.term = 1, as you see).",
        "With three nodes [sic] (f = 1), [one](n1) (the first) leads.",
        "[It](n1.role=leader; n1.role == leader; n2.role!=leader; n2.role ≠ candidate)",
        "[It](n1.term>=1; n1.term <= 1; n1.term>0; n1.log != A (B); store.leader != n1 n2)",
    ] {
        assert_eq!(say(text), "", "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn names_and_moves_that_refer_to_nothing_are_reported() {
    let two = r#"runs: [(name: "left"), (name: "right", with: "nodes = 5")]"#;
    let commit = r#"scenario: Inline(title: "t", protocol: TwoPhaseCommit(), nodes: 3)"#;
    let check = |step: &str| errors(&lesson(step, r#"Say(text: "Look.")"#));
    for (step, error) in [
        (&*format!(r#"{two}, setup: ["Left: crash n3"]"#), "`Left` isn't|`left` or `right`"),
        (r#"setup: ["left: crash n3"]"#, "`left` isn't"),
        (r#"setup: ["inject far"]"#, "no node `n9`"),
        (r#"setup: ["inject stop", "heal stop", "heal stop"]"#, "changes nothing"),
        (r#"setup: ["switch read_index on"]"#, "changes nothing"),
        (r#"setup: ["run 1s", "until n1.role != Leader"], cast: [All([Role])]"#, "never be"),
        (r#"setup: ["run 1s", "until n1.role"], cast: [All([Role])]"#, "claims nothing"),
    ] {
        assert_has(&check(step), error);
    }
    // Release 0.4.0 let these pass, and they claim nothing.
    for (step, warning) in [
        (r#"cast: [Node("n9", [Role])]"#, "no n9|n1 to n3"),
        (r#"cast: [Nodes(["n1", "n4"], [])]"#, "no n4"),
        (r#"cast: [Unseen("n4")]"#, "no n4"),
        (r#"cast: [Client("c9", [])]"#, "no c9"),
        (r#"cast: [Client("c1", [Role])]"#, "no part `Role`|`Result`"),
        ("cast: [All([Served])]", "no part `Served`"),
        ("cast: [Store([Term])]", "no part `Term`"),
        (r#"cast: [Store([Count("x", "in doubt")])]"#, "this run checks|`durable`"),
        ("cast: [Curve]", "no curve"),
        ("cast: [Messages([])]", "is empty"),
        (&format!(r#"{commit}, cast: [All([Column("nope")])]"#), "`nope` isn't|`state`"),
        (r#"cast: [All([])], names: {"c1": "client"}"#, "`c1` isn't|`n1`, `n2` or `n3`"),
    ] {
        assert_has(&only_warnings(&lesson(step, r#"Say(text: "Look.")"#)), warning);
    }
    for step in [
        &*format!(r#"{two}, setup: ["right: Crash n5."], cast: [Node("n5", [Role])]"#),
        r#"setup: ["Inject stop.", "Run 1s.", "Heal stop", "Switch read_index OFF.", "Count."]"#,
    ] {
        assert_eq!(check(step), "", "{step}");
    }
}

#[test]
#[ignore = "slow"]
fn goals_and_texts_that_cannot_point_are_checked() {
    for (old, new, error) in [
        (
            "goal: \"c1.result = waiting",
            "goal: \"c1.result = waiting; n1.role != x",
            "never be `x`",
        ),
        ("\"It succeeds\",", "\"It [succeeds](c1.result = ok)\",", "cannot point"),
        ("\"Three nodes tolerate", "\"[Three](n1.role = x) nodes tolerate", "cannot point"),
    ] {
        let find = if error == "cannot point" { only_warnings } else { errors };
        assert_has(&find(&LESSON_TEMPLATE.replacen(old, new, 1)), error);
    }
}

#[test]
fn a_version_that_does_not_match_the_steps_is_named() {
    let older = include_str!("../../lessons/small.ron");
    for (text, error) in [
        (LESSON_TEMPLATE.replace("version: 3,", ""), "no `version`|`version: 3`"),
        (LESSON_TEMPLATE.replace("version: 3,", "version: 2,"), "version 3, not 2"),
        (LESSON_TEMPLATE.replace("version: 3,", "version: 4,"), "version 4|1, 2 or 3"),
        (older.replacen("Lesson(", "Lesson(version: 3,", 1), "version 2, not 3"),
    ] {
        assert_has(&errors(&text), error);
    }
}

#[test]
#[ignore = "slow"]
fn check_fails_on_what_the_run_lacks_and_only_warns_of_what_the_screen_does() {
    let scratch = Scratch::new();
    let dashboard = r#"Dashboard(case: 16, shows: [Nodes], probed: "nope"), All([Role])"#;
    for (old, new, code, said) in [
        ("minutes: 3,", "minutes: 3, next: \"nope\",", 0, "warning: `nope` isn't|`exam`"),
        ("All([Role])", dashboard, 0, "warning: `nope` isn't a node"),
        ("(n1.role = leader)", "(n1.disk)", 2, "error: the picture has no `n1.disk`"),
        ("(n1.role = leader)", "('╳')", 0, "warning: |not on the screen"),
        ("\"client\"}", &format!("\"{}\"}}", "x".repeat(90)), 0, "warning: |does not fit"),
        ("All([Role])", "All([Role]), Messages([\"nope\"])", 0, "warning: `nope` isn't"),
        ("All([Role])", "All([Role, Lease])", 0, "warning: |no `Lease`"),
    ] {
        let checked =
            scratch.write("a.ron", LESSON_TEMPLATE.replacen(old, new, 1)).run(&["check", "a.ron"]);
        assert_eq!(checked.code, Some(code), "{checked:?}");
        assert_has(&checked.err, said);
    }
}

#[test]
#[ignore = "slow"]
fn slides_are_checked_in_the_same_way() {
    let talk = r#"Talk(version: 2, title: "t", goal: "g",
        scenario: Inline(title: "t", protocol: Raft(), nodes: 3),
        slides: [(name: "one", setup: ["n1 times out"], cast: [All([Role])], notes: "n",
            poll: (question: "Who leads?", answers: [
                Right("[The first](n1.role = leader)", "Yes."),
                Wrong("[The second](n2.role = leader)", "No."),
            ]),
            caption: "[n1](n1.role != follower) leads.", duration: "9s")])"#;
    let scratch = Scratch::new();
    let rehearse = |text: &str| scratch.write("a.ron", text).run(&["present", "a.ron", "--check"]);
    assert_eq!(rehearse(talk).code, Some(0), "{:?}", rehearse(talk));
    for (old, new, error) in [
        ("!= follower", "!= Leader", "never be `Leader`"),
        ("n1.role = leader", "n1.role = boss", "is marked right"),
        ("[n1](n1.role !=", "[n1] (n1.role =", "is broken"),
        ("times out\"", "times out\", \"left: crash n3\"", "`left` isn't"),
    ] {
        let rehearsed = rehearse(&talk.replacen(old, new, 1));
        assert_eq!(rehearsed.code, Some(1), "{rehearsed:?}");
        assert_has(&rehearsed.out.split_whitespace().collect::<Vec<_>>().join(" "), error);
    }
    for (old, new, warning) in [
        ("[n1](", "[n1] (", "is broken"),
        ("!= follower", "!= Follower", "never be `Follower`"),
        ("n2.role = leader", "n2.role = boss", "never be `boss`"),
        ("All([Role])", "All([Role]), Node(\"n9\", [])", "no n9"),
        ("notes:", "names: {\"c2\": \"reader\"}, notes:", "`c2` isn't"),
    ] {
        let rehearsed = rehearse(&talk.replacen(old, new, 1));
        assert_eq!(rehearsed.code, Some(0), "{rehearsed:?}");
        assert_has(&rehearsed.err, warning);
    }
}
