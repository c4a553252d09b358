//! Checks the rules for the source tree that Cargo cannot express: imports inside a crate, I/O and
//! the registration of modules. These tests read the sources, and report by file and line.

mod imports;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use faultlab_protocols::oracles::ORACLES;
use faultlab_protocols::protocols::PROTOCOLS;

/// What the engine must not use. Clippy bans hash maps and the date everywhere.
const NOT_IN_CRATES: &[&str] = &["async fn", "std::fs", "std::env", "std::net", "Instant::now"];

/// Only `main` and `cli` access files and the environment.
const NOT_IN_TUI: &[&str] = &["std::fs", "std::env"];

/// The folders in which every module must be registered in a list. Each entry is the folder, the
/// file that has the list, and the start of its declaration.
const CATALOGUES: &[(&str, &str, &str)] = &[
    ("crates/protocols/src/faults/classes", "crates/protocols/src/faults/mod.rs", "static FAULTS:"),
    (
        "crates/protocols/src/oracles/errors",
        "crates/protocols/src/oracles/mod.rs",
        "static CATALOGUE:",
    ),
    (
        "crates/protocols/src/oracles/failures",
        "crates/protocols/src/oracles/mod.rs",
        "static CATALOGUE:",
    ),
    (
        "crates/protocols/src/oracles/progress",
        "crates/protocols/src/oracles/mod.rs",
        "static CATALOGUE:",
    ),
    (
        "crates/analysis/src/experiments/studies",
        "crates/analysis/src/experiments/mod.rs",
        "const EXPERIMENTS:",
    ),
    (
        "crates/protocols/src/mechanisms/catalogue",
        "crates/protocols/src/mechanisms/mod.rs",
        "static MECHANISMS:",
    ),
    (
        "crates/protocols/src/protocols",
        "crates/protocols/src/protocols/mod.rs",
        "static PROTOCOLS:",
    ),
    ("src/cli/commands", "src/cli/mod.rs", "enum Command "),
];

/// Modules that are deliberately missing from their folder's registration list (see `CATALOGUES`).
const UNLISTED: &[&str] = &[
    // This experiment is registered separately, in `INCIDENTS`, because it takes much longer than
    // the others.
    "crates/analysis/src/experiments/studies/incident_what_ifs",
    // The `software_bug` fault class is left out of the public `FAULTS` array, because no key in
    // the lab injects it.
    "crates/protocols/src/faults/classes/software_bug",
    // `service_variants` is not a fault class of its own. It adds fault variants for service graphs
    // to the other classes.
    "crates/protocols/src/faults/classes/service_variants",
    // This entry and those below are helper modules. They define no oracle or protocol to register.
    "crates/protocols/src/oracles/errors/generals_loyalty",
    "crates/protocols/src/oracles/progress/one_way_isolation",
    "crates/protocols/src/oracles/progress/open_writes",
    "crates/protocols/src/oracles/progress/partitioned_store",
    "crates/protocols/src/protocols/common",
    "crates/protocols/src/protocols/descriptions",
    "crates/protocols/src/protocols/facts",
    "crates/protocols/src/protocols/message_facts",
];

struct Source {
    path: String,
    text: String,
}

impl Source {
    /// Returns the numbered lines of code, without comments or anything after `mod tests`.
    fn code(&self) -> impl Iterator<Item = (usize, &str)> {
        let tests = self.text.lines().position(|line| line.trim() == "mod tests {");
        let lines = self.text.lines().take(tests.unwrap_or(usize::MAX)).enumerate();
        lines.map(|(k, line)| (k + 1, line)).filter(|(_, line)| !line.trim().starts_with("//"))
    }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn sources(folder: &str) -> Vec<Source> {
    let mut found = Vec::new();
    let mut folders = vec![root().join(folder)];
    while let Some(folder) = folders.pop() {
        let entries = fs::read_dir(&folder).expect("the folder is there");
        let mut paths: Vec<PathBuf> =
            entries.map(|entry| entry.expect("a folder can be listed").path()).collect();
        paths.sort();
        for path in paths {
            if path.is_dir() && !path.ends_with("target") {
                folders.push(path);
            } else if path.extension().is_some_and(|ending| ending == "rs") {
                let text = fs::read_to_string(&path).expect("a source is text");
                let path = path.strip_prefix(root()).expect("it lies in the tree");
                found.push(Source { path: path.display().to_string().replace('\\', "/"), text });
            }
        }
    }
    found
}

#[track_caller]
fn assert_no_violations(what: &str, wrong: &[String]) {
    assert!(wrong.is_empty(), "{what}:\n  {}", wrong.join("\n  "));
}

/// Returns the sources of every library: those in `crates`, and the one in `src`.
fn libraries() -> Vec<Source> {
    let mut all = sources("crates");
    all.retain(|source| source.path.split('/').nth(2) == Some("src"));
    all.extend(sources("src"));
    all
}

#[test]
#[ignore = "slow"]
fn the_engine_and_the_screens_do_no_io() {
    let mut wrong = Vec::new();
    for source in libraries() {
        let is_in = |folder: &str| source.path.starts_with(folder);
        let mut banned = Vec::new();
        if is_in("src/tui/") || is_in("src/web/") {
            banned.extend(NOT_IN_TUI);
        } else if is_in("crates/") && source.path != "crates/support/src/share.rs" {
            banned.extend(NOT_IN_CRATES);
            if !is_in("crates/analysis/src/experiments/") {
                banned.push("std::thread");
            }
        }
        for (line, code) in source.code() {
            for word in banned.iter().filter(|word| code.contains(**word)) {
                wrong.push(format!("{}:{line}: `{word}`", source.path));
            }
        }
    }
    assert_no_violations("words that do not belong here", &wrong);
}

/// A profile setting turns them on, and nothing else would fail if it were lost.
#[test]
#[ignore = "needs a test profile, so `--release` must skip it"]
#[should_panic = "the invariant was checked"]
fn invariants_are_checked_outside_their_own_crate() {
    faultlab_support::invariant!(std::hint::black_box(false), "the invariant was checked");
}

/// Telemetry, the reference procedure and the dashboard must not be able to learn the hidden fault.
#[test]
fn on_call_observers_cannot_see_the_fault() {
    const OBSERVERS: &[&str] = &[
        "crates/course/src/oncall/observe/",
        "crates/course/src/oncall/diagnosis.rs",
        "crates/course/src/oncall/evidence.rs",
        "crates/course/src/oncall/risk.rs",
        "src/tui/oncall/charts.rs",
        "src/tui/oncall/controls.rs",
        "src/tui/oncall/dashboard.rs",
        "src/tui/oncall/node_table.rs",
        "src/tui/oncall/pages.rs",
        "src/tui/oncall/text/symptoms.rs",
    ];
    const TRUTH: &[&str] = &[
        "Case",
        "Situation",
        "Fault",
        "FaultId",
        "FaultSpec",
        "Investigation",
        "Debrief",
        "Withheld",
        "Injected",
        "Pulled",
        "Healed",
        "Life",
        "Forgot",
        "Corrupted",
        "life",
        "because",
    ];
    let (mut wrong, all) = (Vec::new(), libraries());
    for prefix in OBSERVERS {
        let mut observers = all.iter().filter(|it| it.path.starts_with(prefix)).peekable();
        assert!(observers.peek().is_some(), "{prefix} exists");
        for source in observers {
            let words = tokens(&source.text).into_iter().filter(|word| TRUTH.contains(word));
            wrong.extend(words.map(|word| format!("{}: `{word}`", source.path)));
        }
    }
    assert_no_violations("names that reveal the fault", &wrong);
}

#[test]
fn runs_do_not_depend_on_pointer_width() {
    let mut wrong = Vec::new();
    for source in libraries() {
        for (line, code) in source.code().filter(|(_, code)| code.contains("as usize %")) {
            wrong.push(format!("{}:{line}: {}", source.path, code.trim()));
        }
    }
    assert_no_violations(
        "cut before the remainder is taken; write `(x % len as u64) as usize`",
        &wrong,
    );
}

/// Lists what ARCHITECTURE.md has in backticks, by line.
fn names_in_the_map() -> Vec<Vec<String>> {
    let map = fs::read_to_string(root().join("ARCHITECTURE.md")).expect("the map is there");
    let quoted = |line: &str| line.split('`').skip(1).step_by(2).map(str::to_owned).collect();
    map.lines().map(quoted).collect()
}

#[test]
fn the_map_has_a_line_for_each_folder() {
    let lines = names_in_the_map();
    let mut missing = Vec::new();
    for parent in ["crates", "src", "tests"] {
        for entry in fs::read_dir(root().join(parent)).expect("the folder is there") {
            let entry = entry.expect("a folder can be listed");
            let name = format!("{parent}/{}", entry.file_name().display());
            if entry.path().is_dir() && !lines.iter().any(|line| line.first() == Some(&name)) {
                missing.push(name);
            }
        }
    }
    assert_no_violations("folders without a line in ARCHITECTURE.md", &missing);
}

#[test]
fn every_path_in_the_map_exists() {
    let mut paths = names_in_the_map().concat();
    paths.retain(|name| name.contains('/'));
    assert!(!paths.is_empty());
    paths.retain(|path| {
        let in_crate = format!("crates/{}", path.replacen('/', "/src/", 1));
        let places = [path.clone(), format!("src/{path}"), in_crate];
        !places.iter().any(|place| root().join(place).exists())
    });
    assert_no_violations("paths in ARCHITECTURE.md that do not exist", &paths);
}

/// Checks the versions in `docs/library.md`, and that a crate which needs `terminal` is optional.
#[test]
fn the_documented_public_dependencies_match_the_manifest() {
    let page = include_str!("../../docs/library.md");
    let manifest = include_str!("../../Cargo.toml");
    let rows: Vec<&str> = page.lines().filter(|line| line.starts_with("| `")).collect();
    assert!(!rows.is_empty(), "the page lists its public dependencies");
    for row in rows {
        let cells: Vec<&str> = row.split('|').map(|cell| cell.trim_matches([' ', '`'])).collect();
        let [_, name, version, _, needs_terminal, _] = cells[..] else { panic!("{row}") };
        let dependency = manifest.lines().find(|line| line.starts_with(&format!("{name} = ")));
        let dependency = dependency.unwrap_or_else(|| panic!("{name} is not a dependency"));
        assert!(dependency.contains(&format!("\"{version}.")), "{row}\n{dependency}");
        assert_eq!(dependency.contains("optional = true"), needs_terminal == "Yes", "{row}");
    }
}

/// Lists the modules directly inside `folder`, as paths without `.rs`.
fn modules_in(folder: &str) -> BTreeSet<String> {
    let name = |source: &Source| {
        let inside = source.path.strip_prefix(folder)?.split('/').nth(1)?;
        Some(format!("{folder}/{}", inside.trim_end_matches(".rs")))
    };
    sources(folder).iter().filter_map(name).collect()
}

#[test]
fn every_file_of_a_catalogue_is_in_its_list() {
    let mut wrong = Vec::new();
    for (folder, file, declaration) in CATALOGUES {
        let text = fs::read_to_string(root().join(file)).expect("the catalogue exists");
        let (_, list) = text.split_once(declaration).expect("the list is declared");
        let list = list.lines().take_while(|line| !line.starts_with([']', '}']));
        let list = list.collect::<Vec<_>>().join("\n");
        let listed = tokens(&list);
        for module in modules_in(folder) {
            let name = &module[folder.len() + 1..];
            let is_exempt = matches!(name, "mod" | "tests") || UNLISTED.contains(&module.as_str());
            if !is_exempt && !listed.windows(2).any(|pair| pair == [name, "::"]) {
                wrong.push(format!("{module} is not in `{declaration}` in {file}"));
            }
        }
    }
    assert_no_violations("files missing from their catalogue", &wrong);
}

/// Splits Rust code into words, `::` and single punctuation marks. Skips comments and literals.
fn tokens(code: &str) -> Vec<&str> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let mut found = Vec::new();
    let mut rest = code.trim_start();
    while let Some(first) = rest.chars().next() {
        let end_of = |from: usize, mark: &str| {
            rest[from..].find(mark).map_or(rest.len(), |at| from + at + mark.len())
        };
        let (length, keep) = match first {
            '/' if rest.starts_with("//") => (end_of(0, "\n"), false),
            'r' if rest.starts_with("r#\"") => (end_of(3, "\"#"), false),
            '\'' if rest.starts_with("'\"'") => (3, false),
            '\'' if rest.starts_with("'\\\"'") => (4, false),
            '"' => {
                let mut escaped = false;
                let end = rest[1..].find(|c| {
                    let closes = c == '"' && !escaped;
                    escaped = c == '\\' && !escaped;
                    closes
                });
                (end.map_or(rest.len(), |at| at + 2), false)
            }
            ':' if rest.starts_with("::") => (2, true),
            _ if is_word(first) => (rest.find(|c| !is_word(c)).unwrap_or(rest.len()), true),
            _ => (first.len_utf8(), true),
        };
        found.extend(keep.then_some(&rest[..length]));
        rest = rest[length..].trim_start();
    }
    found
}

#[test]
fn the_core_of_cause_analysis_names_no_property_or_protocol() {
    let core = [
        "analysis",
        "episodes.rs",
        "conditions/condition_log.rs",
        "conditions/connection.rs",
        "conditions/exclusions.rs",
        "conditions/failure.rs",
        "conditions/fault_origin.rs",
        "conditions/grouping.rs",
        "conditions/select_relevant.rs",
    ];
    let properties = ORACLES.iter().map(|kind| kind.property);
    let names: Vec<&str> = properties.chain(PROTOCOLS.iter().map(|it| it.name)).collect();
    let mut wrong = Vec::new();
    for source in sources("crates/analysis/src/causes") {
        if core
            .iter()
            .any(|part| source.path.starts_with(&format!("crates/analysis/src/causes/{part}")))
        {
            let is_named = |code: &str| names.iter().any(|it| code.contains(&format!("{it:?}")));
            let lines = source.code().filter(|(_, code)| is_named(code));
            wrong.extend(lines.map(|(line, _)| format!("{}:{line}", source.path)));
        }
    }
    assert_no_violations("a special case in the core; write a rule instead", &wrong);
}

#[test]
fn only_protocols_name_their_messages() {
    // These files use the word for something that is not a message.
    const HOMONYMS: [(&str, &str); 6] = [
        ("src/tui/home/entries.rs", "Teach"),
        ("src/tui/oncall/text/report.rs", "Response"),
        ("crates/protocols/src/mechanisms/display_names.rs", "PreVote"),
        ("crates/course/src/talks/saved_state.rs", "Kept"),
        ("src/tui/lab/status_line.rs", "Error"),
        ("src/tui/views/diagnostic_log.rs", "Log"),
    ];
    let kinds = PROTOCOLS.iter().flat_map(|entry| entry.messages);
    let names: BTreeSet<&str> = kinds.map(|kind| kind.name).collect();
    let mut wrong = Vec::new();
    for source in libraries() {
        if source.path.starts_with("crates/protocols/src/protocols/")
            || source.path.ends_with("tests.rs")
        {
            continue;
        }
        for (line, code) in source.code() {
            for name in code.split('"').skip(1).step_by(2).filter(|text| names.contains(text)) {
                if !HOMONYMS.contains(&(&source.path, name)) {
                    wrong.push(format!("{}:{line}: \"{name}\"", source.path));
                }
            }
        }
    }
    assert_no_violations("message names to replace with `MessageFacts`", &wrong);
}
