//! A value means the same in a file, after `--set` and in the lab, however it is spelled.
//!
//! The reference is plain RON, which `ron` reads without any of our corrections. It also decides
//! which settings have which type.

use std::collections::BTreeSet;

use faultlab_lab::parse::read_ron;
use faultlab_lab::scenario::builtin;
use faultlab_lab::scenario::overrides::with_fault_id;
use faultlab_lab::scenario::setting_path::TokenizedScenario;
use faultlab_lab::scenario::switch_overrides::with_settings;
use faultlab_lab::session::same_targets::for_rerun;
use faultlab_lab::what_if::dial::Dial;
use faultlab_lab::what_if::settings::Settings;
use faultlab_lab::{RunCommand, Scenario, Session, read_scenario};
use faultlab_protocols::faults::Target;
use faultlab_sim::Address;
use faultlab_sim::rng::mix;
use faultlab_support::share;
use ron::extensions::Extensions;

use super::{SCENARIOS, all_variants};
use crate::tui::lab::comparison::setting_form::{Entry, SettingForm};

/// One value of a type. In each text, `A` is a random digit, and `B` is a larger one.
struct Type {
    /// The value in plain RON.
    plain: &'static str,
    /// Plain RON that a setting of this type refuses, to tell it from a wider type.
    excluded: &'static str,
    accepted: &'static [&'static str],
    /// Each with the words that name its cause.
    refused: &'static [(&'static str, &'static str)],
}

const RANGES: [&str; 13] = [
    "A0ms..B0ms",
    "A0..B0ms",
    "A0ms .. B0ms",
    "A0ms..=B0ms",
    "A0ms...B0ms",
    "A0ms-B0ms",
    "A0 - B0 ms",
    "A0–B0 ms",
    "A0—B0 MS",
    "A0 ms…B0 ms",
    "A0 to B0 milliseconds",
    "\"A0–B0 ms\"",
    ".0A..0.0Bs",
];
const WRONG_RANGES: [(&str, &str); 7] = [
    ("B0ms..A0ms", "is reversed"),
    ("B0–A0 ms", "is reversed"),
    ("A0..B0", "a unit"),
    ("A0", "a unit"),
    ("A0ms B0ms", "two durations"),
    ("A,5ms..B,5ms", "`A.5ms..B.5ms`"),
    ("A0ms, B0ms", "comma"),
];

const TYPES: [Type; 16] = [
    Type {
        plain: "\"A500ms\"",
        excluded: "\"1ms..2ms\"",
        accepted: &[
            "A500ms",
            "A500 ms",
            "A500\u{a0}MS",
            "A.5s",
            "A.5 Seconds",
            "As 500ms",
            "A500000µs",
            "“A500 ms”",
            "'A.5 s'",
        ],
        refused: &[
            ("A", "a unit"),
            ("A%", "`A%` isn't a duration"),
            ("A days", "(us, ms, s, m, h)"),
            ("A,5s", "`A.5s`"),
            ("\"A,5 s\"", "`A.5 s`"),
            ("A,000 ms", "`A000 ms`"),
            ("A..Bms", "is a range"),
            ("A–B ms", "is a range"),
            ("-Ams", "negative"),
            ("A0000h", "at most 1000h"),
        ],
    },
    Type { plain: "\"A0ms..B0ms\"", excluded: "\"x\"", accepted: &RANGES, refused: &WRONG_RANGES },
    Type {
        plain: "Uniform(\"A0ms..B0ms\")",
        excluded: "\"x\"",
        accepted: &RANGES,
        refused: &WRONG_RANGES,
    },
    Type {
        plain: "Uniform(\"Ams..Bms\")",
        excluded: "\"x\"",
        accepted: &["uniform(A-B ms)", "UNIFORM(A..Bms)", "Uniform(\"A to B ms\")"],
        refused: &[
            ("Uniform(A,5ms..9ms)", "comma"),
            ("Uniform(B-A ms)", "is reversed"),
            ("Uniform(Ams, Bms)", "two values"),
            ("Uniform(\"Ams\", \"Bms\")", "two values"),
        ],
    },
    Type {
        plain: "Fixed(\"A0ms\")",
        excluded: "\"x\"",
        accepted: &["A0ms", "A0 MS", "\"A0 ms\"", "fixed(A0 ms)"],
        refused: &[("A0", "a unit"), ("A,5ms", "`A.5ms`")],
    },
    Type {
        plain: "0.A",
        excluded: "\"x\"",
        accepted: &[".A", "A0%", "A0 %", "\"A0%\"", "\"0.A\"", "Ae-1"],
        refused: &[
            ("0,A", "`0.A`"),
            ("\"0,A\"", "`0.A`"),
            ("A,5%", "`A.5%`"),
            ("0.A..0.B", "is a range"),
            ("A0-B0%", "is a range"),
            ("Ams", "without a unit"),
        ],
    },
    Type {
        plain: "A",
        excluded: "0.5",
        accepted: &["\"A\"", "0xA", "+A", "“A”"],
        refused: &[
            ("A,000", "`A000`"),
            ("A,5", "comma"),
            ("A, B", "comma"),
            ("A..B", "is a range"),
            ("A–B", "is a range"),
            ("A ms", "without a unit"),
            ("A/s", "without a unit"),
            ("A 000", "without spaces"),
        ],
    },
    // This leaves out `nodes`, for which `1.0` is plain RON.
    Type {
        plain: "A",
        excluded: "1.0",
        accepted: &[],
        refused: &[("A.000", "without a decimal point")],
    },
    Type {
        plain: "true",
        excluded: "\"x\"",
        accepted: &["True", "TRUE", "\"true\""],
        refused: &[("A", "`true` or `false`"), ("yes", "`true` or `false`")],
    },
    Type { plain: "false", excluded: "\"x\"", accepted: &["False", "'FALSE'"], refused: &[] },
    Type { plain: "None", excluded: "\"x\"", accepted: &["none", "NONE"], refused: &[] },
    Type {
        plain: "\"A0/s\"",
        excluded: "\"x\"",
        accepted: &["A0/s", "A0 / S", "A0/sec", "A0/Second", "A0.0/s"],
        refused: &[
            ("A0", "per unit of time"),
            ("A0/ms", "(s, m, h)"),
            ("A,5/s", "`A.5/s`"),
            ("A,000/s", "`A000/s`"),
            ("A..B/s", "is a range"),
            ("0/s", "out of range"),
        ],
    },
    Type {
        plain: "\"-A00ms\"",
        excluded: "\"x\"",
        accepted: &["-A00ms", "-A00 MS", "−A00 ms", "–0.As", "- A00ms"],
        refused: &[("A00ms", "a sign"), ("-A00", "a unit"), ("-0,As", "`-0.As`")],
    },
    Type {
        plain: "Node(\"nA\")",
        excluded: "\"x\"",
        accepted: &["nA", "NA", "node A", "\"nA\"", "node(nA)"],
        refused: &[("nA..nB", "name each node")],
    },
    Type {
        plain: "Nodes([\"nA\", \"nB\"])",
        excluded: "\"x\"",
        accepted: &["nA nB", "NA NB", "nA,nB", "nA, nB", "[nA, nB]", "\"nA nB\""],
        refused: &[],
    },
    Type {
        plain: "NextLeader",
        excluded: "\"x\"",
        accepted: &["next leader", "next-leader", "NEXT_LEADER", "\"Next leader\""],
        refused: &[("NextLeeder", "did you mean `NextLeader`")],
    },
];

/// One setting of a run, and the three ways to change it.
struct Subject<'a> {
    session: &'a Session,
    scenario: Scenario,
    name: &'a str,
    /// The scenario's file before and after the setting's value.
    around: (String, String),
}

impl<'a> Subject<'a> {
    /// Returns `None` for a switch, which is not a field of the file.
    fn new(session: &'a Session, name: &'a str) -> Option<Subject<'a>> {
        let scenario = Scenario { cell: None, expect: Vec::new(), ..for_rerun(session) };
        let text = scenario.to_ron();
        let tokens = TokenizedScenario::new(&text);
        let range = tokens.range(tokens.find(&with_fault_id(&scenario, name))?);
        let around = (text[..range.start].to_owned(), text[range.end..].to_owned());
        Some(Subject { session, scenario, name, around })
    }

    fn file(&self, value: &str) -> String {
        let (before, after) = &self.around;
        format!("{before}{value}{after}")
    }

    fn read_plain(&self, value: &str) -> Option<Scenario> {
        let extensions = Extensions::IMPLICIT_SOME | Extensions::UNWRAP_VARIANT_NEWTYPES;
        ron::Options::default().with_default_extension(extensions).from_str(&self.file(value)).ok()
    }

    fn set(&self, value: &str) -> Result<Scenario, String> {
        let result = with_settings(&self.scenario, &format!("{}={value}", self.name));
        result.map_err(|error| format!("{:?}", error.wording))
    }

    /// Returns whether the lab would accept the value, after `:` or in a row of `=`.
    fn is_accepted_in_lab(&self, value: &str) -> bool {
        let text = format!("{}={value}", self.name);
        let entry = Entry::read(&text).expect("it is a setting");
        assert!(entry.has_value(), "{text} is taken to be unfinished");
        let mut form = SettingForm::of(self.session, false);
        form.update(&entry);
        form.is_valid()
    }

    fn check_accepted(&self, spelling: &str, plain: &str) {
        let context = format!("{} = {spelling}", self.name);
        let in_file = read_ron::<Scenario>("file", &self.file(spelling));
        let in_file = in_file.unwrap_or_else(|report| panic!("{context}: {report}"));
        assert!(Some(in_file) == self.read_plain(plain), "{context} is misread in a file");

        // A value can be well formed and still not suit this scenario. Then every spelling gets
        // the same reason.
        let expected = self.set(plain);
        let found = self.set(spelling);
        assert!(found == expected, "{context}: {:?}, not {:?}", found.err(), expected.err());
        let is_change = expected.is_ok_and(|changed| changed != self.scenario);
        assert_eq!(self.is_accepted_in_lab(spelling), is_change, "{context}");
    }

    fn check_refused(&self, spelling: &str, cause: &str) {
        let context = format!("{} = {spelling}", self.name);
        let Err(report) = read_ron::<Scenario>("file", &self.file(spelling)) else {
            panic!("{context} is accepted in a file")
        };
        assert!(report.to_string().contains(cause), "{context} lacks {cause}: {report}");
        let Err(error) = self.set(spelling) else { panic!("{context} is accepted by --set") };
        assert!(error.contains(cause), "{context} lacks {cause}: {error}");
        assert!(!self.is_accepted_in_lab(spelling), "{context}");
    }

    /// Tries every spelling of each type that the setting has. Returns the indices of those types.
    fn check(&self, seed: u64) -> Vec<usize> {
        let small = 1 + mix(2 * seed) % 4;
        let large = small + 1 + mix(2 * seed + 1) % 4;
        let mut types = Vec::new();
        for (index, value_type) in TYPES.iter().enumerate() {
            let fill = |text: &str| with_digits(text, small, large);
            let plain = fill(value_type.plain);
            // A name or a title takes any text.
            let is_wider = [value_type.excluded, "\"x\""].map(|other| self.read_plain(other));
            if self.read_plain(&plain).is_none() || is_wider.iter().any(Option::is_some) {
                continue;
            }
            for spelling in value_type.accepted {
                self.check_accepted(&fill(spelling), &plain);
            }
            for (spelling, cause) in value_type.refused {
                self.check_refused(&fill(spelling), &fill(cause));
            }
            types.push(index);
        }
        types
    }
}

fn with_digits(text: &str, small: u64, large: u64) -> String {
    // These words are spelled with the letters that otherwise stand for digits.
    if text.contains("FALSE") || text.contains("LEADER") {
        return text.to_owned();
    }
    text.replace('A', &small.to_string()).replace('B', &large.to_string())
}

fn session(name: &str) -> Session {
    let text = builtin::find(name).expect("it is built in");
    Session::new(read_scenario(name, text).expect("it is valid"), 1)
}

/// A run of each protocol, of each kind of service, and with each fault.
fn sessions() -> Vec<Session> {
    let others = ["overload-no-bulkhead", "mesh-pool", "mesh-autoscale", "mesh-cold-cache"];
    let mut sessions: Vec<Session> = SCENARIOS.into_iter().chain(others).map(session).collect();
    for variant in all_variants() {
        let mut faulty = session("steady");
        let fault = (variant.make)(&Target::Node(Address::Node(2)), 5);
        faulty.apply(RunCommand::Inject { fault, heal_after: None });
        sessions.push(faulty);
    }
    sessions
}

#[test]
#[ignore = "slow"]
fn every_setting_takes_each_spelling_of_its_type() {
    let sessions = sessions();
    let mut seen = BTreeSet::new();
    let mut settings = Vec::new();
    for session in &sessions {
        for setting in Settings::of(session).all {
            if seen.insert((setting.name.clone(), setting.value)) {
                settings.push((session, setting.name));
            }
        }
    }

    let mut typed = 0;
    for (seed, (session, name)) in share((0..).zip(&settings)) {
        let types = Subject::new(session, name).map(|subject| subject.check(seed));
        typed += usize::from(types.is_some_and(|types| !types.is_empty()));
    }
    assert!(typed > 20, "only {typed} settings have a known type");
}

#[test]
#[ignore = "slow"]
fn each_type_has_a_setting() {
    let mut types = BTreeSet::new();
    let mut check = |session: &Session, name: &str| {
        types.extend(Subject::new(session, name).expect("it is a field").check(1));
    };
    let raft = session("leader-crash");
    for name in ["heartbeat", "election_timeout", "cross_zone", "loss", "clients", "pre_vote"] {
        check(&raft, name);
    }
    check(&raft, "F1.node");
    check(&session("mesh-pool"), "users.rate");
    for faulty in sessions() {
        if Settings::of(&faulty).named("F1.by").is_some_and(|by| by.value.starts_with(['+', '-'])) {
            check(&faulty, "F1.by");
        }
    }
    assert_eq!(types.len(), TYPES.len(), "{types:?}");
}

#[test]
fn a_latency_is_read_alike_everywhere() {
    let raft = session("steady");
    let latency = Subject::new(&raft, "network.latency").expect("it is a field");
    latency.check_accepted("5–20 ms", "Uniform(\"5ms..20ms\")");
    latency.check_refused("50", "a unit");
    latency.check_refused("1,5ms", "`1.5ms`");
    latency.check_refused("Uniform(1ms, 5ms)", "two values");
}

#[test]
fn a_rate_in_words_is_refused_alike_everywhere() {
    let mesh = session("mesh-pool");
    let rate = Subject::new(&mesh, "users.rate").expect("it is a field");
    rate.check_refused("50 per second", "per unit of time");
}

#[test]
fn a_node_count_is_refused_as_a_whole_number_everywhere() {
    let raft = session("steady");
    let nodes = Subject::new(&raft, "nodes").expect("it is a field");
    nodes.check_refused("5,7", "one whole number");
    nodes.check_refused("5..7", "one whole number");
    nodes.check_refused("5 nodes", "a whole number without a unit");
}

#[test]
fn a_switch_takes_any_letter_case() {
    let raft = session("steady");
    let off = with_settings(raft.scenario(), "checksum=false").expect("it is a switch");
    assert_eq!(with_settings(raft.scenario(), "Checksum=FALSE"), Ok(off));
}

#[test]
fn a_switch_that_a_file_can_add_is_a_setting_too() {
    let raft = session("steady");
    for (switch, on) in [("fsync", false), ("capacity_limit", true)] {
        let planned = format!(r#"switches = [(at: "0s", switch: "{switch}", on: {on})]"#);
        let expected = with_settings(raft.scenario(), &planned).expect("a file takes it");
        assert_eq!(with_settings(raft.scenario(), &format!("{switch}={on}")), Ok(expected));
    }
}

#[test]
fn a_number_can_be_nudged_in_any_spelling() {
    for spelling in RANGES.into_iter().chain(["A0 %", "A0 / s", "−A00 ms", "A_000"]) {
        let setting = format!("name = {}", with_digits(spelling, 1, 2));
        assert!(Dial::of(&setting).is_some(), "{setting}");
    }
}
