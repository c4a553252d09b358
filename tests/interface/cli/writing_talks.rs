//! Tests of authoring a talk file: the template, error reports, side-by-side runs and the handout.

#![allow(clippy::unwrap_used)]

use faultlab::testing::app::talk_rehearsal::{KeyTiming, present, surprises};
use faultlab_course::talks::{self, Talk, TalkPosition, read_talk};
use pulldown_cmark::{Event, Options, Parser};

use super::commands::{ends, file, refused, unwrapped};

const TEMPLATE: &str = include_str!("../../../assets/start/talk.ron");
const VERSION_1_DOCS: &str = include_str!("../../../docs/talks-version-1.md");
const DOCS: &str = include_str!("../../../docs/writing-talks.md");

/// Returns the text of a talk file with one step. `fields` is added to that step at line 4, column
/// 1, so that tests can check error positions.
fn talk_with_one_step(scenario: &str, fields: &str) -> String {
    format!(
        "Talk(title: \"T\", goal: \"G\",\n\
         runs: [(name: \"r\", scenario: Named({scenario:?}), seed: 1)],\n\
         beats: [(name: \"b\", run: \"r\", at: \"1s\", until: \"2s\", \
         says: \"S\", notes: \"N\", takes: \"1m\",\n\
         {fields}\n)])"
    )
}

/// Returns the screen at a position in a talk.
fn screen(talk: &Talk, stop: TalkPosition) -> String {
    let shown = present(talk, KeyTiming::Hurried, |_, _| {});
    shown.iter().find(|shown| shown.stop == stop).unwrap().text()
}

#[test]
#[ignore = "slow"]
fn a_new_talk_passes_its_rehearsal() {
    let path = file("new-talk.ron", "");
    std::fs::remove_file(&path).unwrap();
    let path = path.to_str().unwrap();
    ends(&["new", "talk", path], 0);
    assert!(ends(&["present", path, "--check"], 0).ends_with("no problems found\n"));
    let help = ends(&["new", "--help"], 0);
    assert!(
        ["mesh:", "lesson:", "incident:", "talk:"].iter().all(|it| help.contains(it)),
        "{help}"
    );
}

#[test]
#[ignore = "slow"]
fn a_mistake_is_reported_at_its_line_and_column() {
    let crash = "Inject(fault: CrashStop(node: Leader))";
    let (seven, twice) =
        (format!("does: [{crash}, Heal(7)]"), format!("does: [{crash}, Heal(1), Heal( 1)]"));
    let mistakes = [
        ("steady", r#"does: [Set(switch: "pre_vot", on: true)]"#, "\"pre_vot", "`pre_vote`?"),
        ("mesh-steady", r#"does: [Set(switch: "pre_vote", on: true)]"#, "\"pre_", "isn't a switch"),
        ("steady", &seven, "7", "there is no fault 7"),
        ("steady", &twice, "1)]", "already healed"),
        ("steady", "does: [Heal(0)]", "0", "no faults yet"),
        ("mesh-pool", "does: [Heal(1)]", "1", "has not begun"),
        ("steady", "does: [Inject(fault: Crash(node: Leader))]", "Crash", "`CrashStop`"),
        ("steady", r#"does: [Inject(fault: CrashStop(node: Node("n9")))]"#, "\"n9", "n9"),
        ("mesh-steady", r#"does: [Inject(fault: CrashStop(node: Node("dp")))]"#, "\"dp", "`db`?"),
        ("mesh-steady", "does: [Inject(fault: CrashStop(node: Leader))]", "Crash", "no leader"),
        ("mesh-steady", r#"beside: [(name: "x", with: "api.db.pol = 4")]"#, "\"api", "`pool`?"),
        ("steady", r#"beside: [(name: "x", does: [Heal(2)])]"#, "2", "there is no fault 2"),
        ("steady", r#"beside: [(name: "x")]"#, "(", "changes nothing"),
        ("steady", r#"meanwhile: "a\u{1b}[2J""#, "\"a", "U+001B"),
        (
            "steady",
            r#"does: [Inject(fault: CrashStop(node: "n5"))],beside:[(name:"x",with:"nodes=3")]"#,
            "\"nodes",
            "with these settings",
        ),
        (
            "steady",
            r#"asks: (question: "Q", answers: [Right("A", "\u{7}"), Wrong("B", "b")])"#,
            "\"\\u",
            "U+0007",
        ),
        ("steady", "asks: (question: \"One\n two\", answers: [])", "\"One", "has a line break"),
    ];
    for (scenario, fields, found, says) in mistakes {
        let report = read_talk("t.ron", &talk_with_one_step(scenario, fields)).unwrap_err();
        let column = fields.find(found).unwrap() as u32 + 1;
        assert_eq!((report.line, report.column), (4, column), "{report}");
        assert!(report.to_string().contains(says), "{report}");
    }
    let path = file("unknown-heal.ron", &talk_with_one_step("steady", "does: [Heal(3)]"));
    let path = path.to_str().unwrap();
    for arguments in [&["check", path][..], &["present", path, "--check"]] {
        assert!(refused(arguments).contains("unknown-heal.ron:4:13"));
    }
}

#[test]
fn a_switch_that_a_fault_reveals_is_accepted() {
    let set = r#"Set(switch: "inbox_first", on: false)"#;
    assert!(read_talk("t", &talk_with_one_step("steady", &format!("does: [{set}]"))).is_err());
    let pause = r#"Inject(fault: Pause(node: Node("n2"), lasts: "1s"))"#;
    read_talk("t", &talk_with_one_step("steady", &format!("does: [{pause}, {set}]"))).unwrap();
}

#[test]
fn with_changes_the_settings_of_a_run() {
    let text = talk_with_one_step("steady", "").replace("seed: 1", "with: \"nodes = 3\", seed: 1");
    assert_eq!(read_talk("t", &text).unwrap().runs[0].scenario().nodes, 3);
    let report = read_talk("t", &text.replace("nodes =", "nods =")).unwrap_err();
    assert_eq!((report.line, &*report.found), (2, "\"nods = 3\""));
}

#[test]
fn variants_play_side_by_side_and_hide_their_headlines_at_a_question() {
    let fields = r#"asks: (question: "Q", answers: [Right("A"), Wrong("B", "b")]),
        does: [Inject(fault: CrashStop(node: Node("db")))], shows: "outage",
        beside: [(name: "unharmed", does: [], shows: "OUTAGE")]"#;
    let talk = read_talk("t", &talk_with_one_step("mesh-steady", fields)).unwrap();
    let shown = present(&talk, KeyTiming::Hurried, |_, _| {});
    assert_eq!(present(&talk, KeyTiming::Patient(33_000), |_, _| {}), shown);
    let [asking, result] = [shown[1].text(), shown[2].text()];
    assert!(asking.contains("│unharmed") && !asking.contains("No request has failed"), "{asking}");
    assert!(result.contains("│unharmed") && result.contains("No request has failed"), "{result}");
    let found = surprises(&talk, &shown);
    let expected = "b: the headline of `unharmed` is HEALTHY; the talk expects OUTAGE";
    assert!(found.iter().any(|it| it == expected), "{found:?}");
}

#[test]
fn comparison_columns_suit_the_model() {
    for (scenario, header) in [
        ("steady", "LEADER OUTCOME"),
        ("mesh-steady", "STATUS FAILED REQUESTS SLOWEST SUCCESS"),
        ("gossip-steady", "STATUS OUTCOME"),
    ] {
        let table =
            r#"), (name: "c", run: "r", at: "2s", says: "S", takes: "1m", compares: [("b", "B")]"#;
        let talk = read_talk("t", &talk_with_one_step(scenario, table)).unwrap();
        let text = unwrapped(&screen(&talk, TalkPosition::slide_end(1)));
        assert!(text.contains(header) && !text.contains("no leader"), "{text}");
    }
}

#[test]
fn every_field_is_documented() {
    let example = DOCS.split("```ron\n").find(|block| block.starts_with("Talk(")).unwrap();
    read_talk("example", example.split("```").next().unwrap()).unwrap();
    let older = crate::common::former_talk_text("template");
    let first = ["title: \"A slow", "seed: 1", "at: \"3s\"", "with: \"api"]
        .map(|it| (&*older, VERSION_1_DOCS, it));
    let second = ["version:", "name: \"write", "question:", "task:"].map(|it| (TEMPLATE, DOCS, it));
    for (template, docs, before) in first.into_iter().chain(second) {
        let text = template.replacen(before, &format!("nowhere: 1, {before}"), 1);
        let report = read_talk("t", &text).unwrap_err();
        for field in report.expected.split('`').skip(1).step_by(2) {
            assert!(docs.contains(&format!("`{field}`")), "{field}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_question_sheet_has_room_terms_and_sources_but_no_answers() {
    for (name, _) in faultlab_assets::TALKS {
        let talk = talks::find(name).unwrap().unwrap();
        let sheet = ends(&["handout", name, "--questions"], 0);
        assert!(sheet.contains("# Terms") && sheet.contains("# Sources"), "{sheet}");
        assert!(talk.discussion.iter().all(|question| sheet.contains(question)), "{sheet}");
        for question in talk.slides.iter().filter_map(|beat| beat.poll.as_ref()) {
            assert_eq!(sheet.matches(&question.question).count(), 1, "{sheet}");
            assert!(question.answers.iter().all(|it| !sheet.contains(it.why())), "{sheet}");
        }
        assert!(!Parser::new(&sheet).any(|event| event == Event::Rule), "{sheet}");
        assert!(sheet.contains("Why? ____") && !sheet.contains("PgDn"), "{sheet}");
        assert!(sheet.lines().count() < 150, "{sheet}");
    }
}

#[test]
#[ignore = "slow"]
fn the_answer_sheet_is_separate() {
    let sheet = ends(&["handout", "silence", "--answers"], 0);
    assert!(sheet.contains("**Correct: B** (Neither)") && !sheet.contains("____"), "{sheet}");
    assert!(sheet.contains("# Terms") && sheet.contains("Ongaro"), "{sheet}");
    let path = file("sheet-incident.ron", include_str!("../../../assets/start/incident.ron"));
    let both = ends(&["handout", path.to_str().unwrap()], 0);
    let (questions, answers) = both.split_once("break-before: page").unwrap();
    assert!(!questions.contains("| timing |"), "{questions}");
    assert!(answers.contains("| 09:20 | Queries become slow | timing | fault |"), "{answers}");
}

#[test]
#[ignore = "slow"]
fn text_from_the_file_is_never_markup() {
    let texts = [
        "Vec<Entry> a*b*c __init__ <!-- x",
        "1. [a](b) ![c](d) `e` &amp; \\* | ~~f~~ $g$ #",
        "- <b>h</b> #",
        "> 2) i",
    ];
    for (k, text) in texts.into_iter().enumerate() {
        let fields = format!(
            "asks: (question: {text:?}, answers: [Right({text:?}, {text:?}), Wrong(\"B\", \"b\")])),
            (name: \"c\", run: \"r\", at: \"2s\", says: {text:?}, takes: \"1m\",
            compares: [(\"b\", {text:?})]"
        );
        let top =
            format!("{text:?}, goal: {text:?}, words: [({text:?}, {text:?})], sources: [{text:?}]");
        let talk = talk_with_one_step("steady", &fields).replace("\"T\", goal: \"G\"", &top);
        let path = file(&format!("markup-{k}.ron"), &talk);
        let page = ends(&["handout", path.to_str().unwrap()], 0);
        let options = Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH | Options::ENABLE_MATH;
        let mut rendered = String::new();
        for event in Parser::new_ext(&page, options) {
            if let Event::Text(part) = event {
                rendered += &part;
            }
        }
        // `text` must be unchanged after the handout's Markdown is rendered. It appears seven times
        // on the question sheet and nine times on the answer sheet.
        assert_eq!(rendered.matches(text).count(), 16, "{page}");
        let html = ends(&["handout", path.to_str().unwrap(), "--html"], 0);
        assert!(["<Entry>", "<!-- x", "<b>"].iter().all(|tag| !html.contains(tag)), "{html}");
    }
}
