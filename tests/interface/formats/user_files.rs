//! Tests of files as users write and save them: encodings, RON notations and unusual text.

use std::fs;
use std::process::Command;

use faultlab::testing::input::keymap::Keymap;
use faultlab_course::lessons::format::text_placeholders::{Piece, pieces};
use faultlab_course::lessons::read_lesson;
use faultlab_lab::run_source::{is_lesson, is_talk};
use faultlab_lab::{Replay, RunSource, Session, read_scenario, read_scenario_file};
use unicode_width::UnicodeWidthStr;

const SCENARIO: &str = r#"Scenario(
    title: "T",
    protocol: Raft(),
    nodes: 3,
    network: (loss: 0.01),
    what_if: {"nodes = 5": Held("durable")},
    until: "1s",
)"#;
const LESSON: &str = include_str!("../../lessons/small.ron");
const HEADERS: [&str; 4] = [
    "#![enable(implicit_some)]\n",
    "// Mine.\n#![enable(implicit_some, unwrap_newtypes,)]\n#![enable(unwrap_variant_newtypes)]\n",
    "# ! [ enable ( /* ] */ implicit_some ) ] ",
    "#![schema = \"./a]b.ron\"]\n",
];

/// Runs the program in a temporary folder that contains only the given file, and returns its
/// standard output and error. The folder also serves as the configuration folder.
fn with_file(name: &str, content: &[u8], arguments: &[&str]) -> String {
    let folder = tempfile::tempdir().expect("a folder for the test");
    fs::write(folder.path().join(name), content).expect("written");
    let mut command = Command::new(env!("CARGO_BIN_EXE_faultlab"));
    command.args(arguments).current_dir(&folder).env("FAULTLAB_CONFIG", folder.path());
    let output = command.env_remove("FAULTLAB_PAGE").output().expect("the program starts");
    String::from_utf8([output.stdout, output.stderr].concat()).expect("it writes text")
}

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn page_txt_gives_its_first_url() {
    let link = |content: &[u8]| with_file("page.txt", content, &["link", "steady"]);
    for text in [
        "\u{feff}https://a.org/lab/",
        "\"https://a.org/lab/\" \r\n",
        "“https://a.org/lab/#old”",
        "# was https://b.org/\r\r<https://a.org/lab/>\rhttps://c.org/\r",
        "Our course:\nhttps://a.org/lab/  # since May\n",
        "[InternetShortcut]\r\nURL=https://a.org/lab/\r\n",
    ] {
        assert_eq!(link(text.as_bytes()), "https://a.org/lab/#steady\n", "{text:?}");
        assert_eq!(link(&utf16(text)), "https://a.org/lab/#steady\n", "{text:?}");
    }
    assert_eq!(link(b"// local\nlocalhost:8000\n"), "localhost:8000#steady\n");
    assert!(link(b"ask me later\n").contains("is not set"));
    assert!(link(b"\n# Z\xfcrich").contains("line 2, column 4"));
}

#[test]
fn a_keymap_is_read_in_any_encoding() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let path = folder.path().join("keys.ron");
    let text = "#![enable(implicit_some)]\r// mine\r{ \"help\": [\"ü\"] }\r";
    for bytes in [text.as_bytes().to_vec(), utf16(text), utf16("// nothing yet")] {
        fs::write(&path, bytes).expect("written");
        let read = faultlab::testing::files::read(&path, 1_000).expect("it is text");
        assert_eq!(Keymap::default().apply_file("keys.ron", &read), []);
    }
}

#[test]
#[ignore = "slow"]
fn a_header_changes_neither_the_value_nor_error_positions() {
    let plain = read_scenario_file("x.ron", SCENARIO).expect("valid");
    let replay = Replay::of(&Session::new(plain.scenario.clone(), 1));
    let replay = faultlab_lab::write_ron(&replay).expect("plain data");
    for header in HEADERS {
        let read = read_scenario_file("x.ron", &format!("{header}{SCENARIO}")).expect(header);
        assert_eq!((&read.scenario, read.what_if.len()), (&plain.scenario, 1));
        let lines = header.matches('\n').count() as u32;
        for wrong in ["2000", "true"] {
            let text = format!("{header}{}", SCENARIO.replace('3', wrong));
            let report = read_scenario_file("x.ron", &text).expect_err(wrong);
            assert_eq!((report.line, report.column), (lines + 4, 12), "{report}");
        }
        let lesson = format!("{header}{LESSON}");
        assert!(is_lesson(&lesson) && read_lesson("x.ron", &lesson).is_ok());
        assert!(is_talk(&format!("{header}Talk()")));
        let read = RunSource::read("x.ron", &format!("{header}{replay}"));
        assert!(matches!(read, Ok(RunSource::Replay(_))), "{read:?}");
    }
    for (header, column, says) in [
        ("#![enable(implicit_som)]", 11, "did you mean `implicit_some`?"),
        ("#![allow(implicit_some)]", 4, "header is malformed"),
        ("#![enable(implicit_some)", 1, "header is malformed"),
    ] {
        let report =
            read_scenario_file("x.ron", &format!("{header}\n{SCENARIO}")).expect_err(header);
        assert!(report.to_string().contains(says), "{report}");
        assert_eq!((report.line, report.column), (1, column), "{report}");
    }
}

#[test]
fn every_notation_gives_the_same_scenario() {
    let read = |old: &str, new: &str| read_scenario("x.ron", &SCENARIO.replace(old, new));
    let plain = read_scenario("x.ron", SCENARIO);
    assert!(plain.is_ok());
    for three in ["0x3", "0o3", "0b1_1", "0_3", "+3", "3u16", "0x0_3u8"] {
        assert_eq!(read("3", three), plain, "{three}");
    }
    for fraction in ["1e-2", ".01", "0.0_1", "0.01f64"] {
        assert_eq!(read("0.01", fraction), plain, "{fraction}");
    }
    assert_eq!(read("what_if", "r#what_if"), plain);
    for title in [r#"'a \"b\" c'"#, r#"'a "b" c'"#, r"“a \u{22}b\u{22} c”"] {
        assert_eq!(read("\"T\"", title).expect(title).title, "a \"b\" c");
    }
}

#[test]
fn an_error_inside_some_points_at_the_value() {
    for service in ["Some((time: \"2ms\", queue: 0))", "Some(time: \"2ms\", queue: 0)"] {
        let text = SCENARIO.replace("until", &format!("service: {service}, until"));
        assert_eq!(&*read_scenario("x.ron", &text).expect_err("no queue").found, "0");
    }
}

#[test]
fn a_comma_in_a_number_is_named() {
    for (old, new, found, expected) in [
        ("0.01", "0,01", "0,01", "`0.01`"),
        ("0.01", "1,5%", "1,5%", "`1.5%`"),
        ("\"1s\"", "1,5s", "1,5s", "`1.5s`"),
        ("3", "1,000", "1,000", "`1000`"),
        ("Raft()", "Mesh({\"a\": (asks: {\"b\": 0,5})})", "0,5", "`0.5`"),
    ] {
        let report = read_scenario("x.ron", &SCENARIO.replace(old, new)).expect_err(new);
        assert_eq!(&*report.found, found, "{report}");
        assert!(report.expected.starts_with(expected), "{report}");
    }
}

#[test]
#[ignore = "slow"]
fn control_characters_never_reach_the_output_and_tables_align() {
    let mesh = r#"Scenario(title: "t", until: "2s",
        protocol: Mesh({
            "users": (calls: "20/s", needs: {"db": ()},
                asks: {"a\u{1b}[31m\u{7}\u{9b}\r\nb": 0.2, "报告": 0.2, "e\u{301}": 0.2}),
            "db": (takes: "2ms"),
        }),
        what_if: {"db.takes = 3ms /*\u{1b}]0;x\u{7}*/": Violated("served")})"#;
    let run = |arguments: &[&str]| {
        let output_text = with_file("m.ron", mesh.as_bytes(), arguments);
        assert!(!output_text.contains(|c: char| c.is_control() && c != '\n'), "{output_text:?}");
        output_text
    };
    let output_text = run(&["run", "m.ron"]);
    let table = output_text.lines().skip_while(|line| !line.starts_with("all ")).take(5);
    let widths: Vec<usize> = table.map(UnicodeWidthStr::width).collect();
    assert_eq!(widths, [widths[0]; 5], "{output_text}");
    assert!(run(&["run", "m.ron", "--json"]).contains(r"a\u001b[31m\u0007\u009b\r\nb"));
    run(&["check", "m.ron"]);
    run(&["run", "\u{1b}[2J.ron"]);
}

#[test]
fn a_doubled_brace_is_a_literal_brace() {
    let found = pieces("{{n1, n2}} {{{run.nodes}}}").expect("valid");
    let shown = found.iter().map(|piece| match piece {
        Piece::Words(words) => words,
        Piece::Slot(..) => "3",
    });
    assert_eq!(shown.collect::<String>(), "{n1, n2} {3}");
    let with = |text: &str| read_lesson("x.ron", &LESSON.replacen("{run.nodes}", text, 1));
    assert!(with("{{1, 2, 3}}").is_ok());
    assert!(with("{1, 2, 3}").expect_err("single braces").expected.contains("`{{` and `}}`"));
}
