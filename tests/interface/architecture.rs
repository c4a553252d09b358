//! Checks the rules for the source tree: allowed imports, determinism and module registration.
//!
//! The compiler does not enforce layering between the modules of one crate, so these tests read the
//! sources and report violations by file and line.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// The other modules that each top-level module may import. Dependencies only point to lower
/// layers.
const MAY_IMPORT: &[(&str, &[&str])] = &[
    ("english", &[]),
    ("sim", &[]),
    ("mechanisms", &["sim"]),
    ("protocols", &["mechanisms", "sim"]),
    ("workloads", &["mechanisms", "sim"]),
    ("faults", &["sim"]),
    ("oracles", &["sim"]),
    ("lab", &["protocols", "faults", "mechanisms", "workloads", "oracles", "sim"]),
    ("incidents", &["lab", "protocols", "faults", "sim"]),
    ("narration", &["lab", "protocols", "faults", "mechanisms", "workloads", "oracles", "sim"]),
    ("causes", &["incidents", "lab", "faults", "mechanisms", "workloads", "oracles", "sim"]),
    (
        "experiments",
        &[
            "incidents",
            "lab",
            "causes",
            "protocols",
            "faults",
            "mechanisms",
            "workloads",
            "oracles",
            "sim",
        ],
    ),
    // A lesson can show rows of the measured tolerance table.
    (
        "lessons",
        &[
            "experiments",
            "narration",
            "incidents",
            "lab",
            "causes",
            "protocols",
            "faults",
            "mechanisms",
            "workloads",
            "oracles",
            "sim",
        ],
    ),
    ("talks", &["lessons", "incidents", "lab", "faults", "oracles", "sim"]),
    // In these two, only the long sweeps use `experiments`, for the thread pool.
    ("oncall", &["lessons", "experiments", "lab", "protocols", "faults", "workloads", "sim"]),
    ("design", &["oncall", "lessons", "experiments", "causes", "lab", "oracles", "sim"]),
    (
        "tui",
        &[
            "design",
            "oncall",
            "talks",
            "lessons",
            "experiments",
            "causes",
            "narration",
            "incidents",
            "lab",
            "faults",
            "mechanisms",
            "oracles",
            "sim",
        ],
    ),
];

/// The one file that imports a higher layer, and that layer. ARCHITECTURE.md gives the reason.
const UPWARD_IMPORT: (&str, &str) = ("src/lab/assessment/service_levels.rs", "incidents");

/// Identifiers banned in the layers below the TUI: clocks, I/O, the terminal and other sources of
/// nondeterminism.
const NOT_BELOW_TUI: &[&str] = &[
    "ratatui",
    "crossterm",
    "tokio",
    "async fn",
    "std::fs",
    "std::env",
    "std::net",
    "SystemTime",
    "Instant::now",
    "HashMap",
    "HashSet",
    "rand::rng(",
    "thread_rng",
    "DefaultHasher",
];

/// Identifiers banned in the TUI. Only `main` and `cli` access the operating system.
const NOT_IN_TUI: &[&str] = &["std::fs", "std::env", "SystemTime", "HashMap", "HashSet"];

/// The folders in which every module must be registered in a list. Each entry is the folder, the
/// file that has the list, and the start of its declaration.
const CATALOGUES: &[(&str, &str, &str)] = &[
    ("src/faults/classes", "src/faults/mod.rs", "static FAULTS:"),
    ("src/oracles/errors", "src/oracles/mod.rs", "static CATALOGUE:"),
    ("src/oracles/failures", "src/oracles/mod.rs", "static CATALOGUE:"),
    ("src/oracles/progress", "src/oracles/mod.rs", "static CATALOGUE:"),
    ("src/experiments/studies", "src/experiments/mod.rs", "const EXPERIMENTS:"),
    ("src/mechanisms/catalogue", "src/mechanisms/mod.rs", "static MECHANISMS:"),
    ("src/protocols", "src/protocols/mod.rs", "static PROTOCOLS:"),
    ("src/cli/commands", "src/cli/mod.rs", "enum Command "),
];

/// Modules that are deliberately missing from their folder's registration list (see `CATALOGUES`).
const UNLISTED: &[&str] = &[
    // This experiment is registered separately, in `INCIDENTS`, because it takes much longer than
    // the others.
    "src/experiments/studies/incident_what_ifs",
    // The `software_bug` fault class is left out of the public `FAULTS` array, because no key in
    // the lab injects it.
    "src/faults/classes/software_bug",
    // `service_variants` is not a fault class of its own. It adds fault variants for service graphs
    // to the other classes.
    "src/faults/classes/service_variants",
    // This entry and those below are helper modules. They define no oracle or protocol to register.
    "src/oracles/errors/generals_loyalty",
    "src/oracles/progress/one_way_isolation",
    "src/oracles/progress/open_writes",
    "src/oracles/progress/partitioned_store",
    "src/protocols/common",
    "src/protocols/descriptions",
    "src/protocols/facts",
    "src/protocols/message_facts",
];

/// Modules whose subfolders must not import each other in a cycle.
const ACYCLIC: &[&str] = &["tui", "lab", "narration", "lessons"];

struct Source {
    path: String,
    text: String,
}

impl Source {
    /// Returns the file's top-level module: its directory or file name under `src`.
    fn top_module(&self) -> &str {
        let inside = self.path.strip_prefix("src/").unwrap_or(&self.path);
        inside.split('/').next().unwrap_or(inside).trim_end_matches(".rs")
    }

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
            if path.is_dir() {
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

#[test]
#[ignore = "slow"]
fn modules_import_only_lower_layers() {
    let allowed: BTreeMap<&str, &[&str]> = MAY_IMPORT.iter().copied().collect();
    let mut wrong = Vec::new();
    let mut seen = 0;
    for source in sources("src") {
        let Some(below) = allowed.get(source.top_module()) else { continue };
        let code = source.text.split("\nmod tests {").next().unwrap_or_default();
        for mention in mentions(code) {
            let ["crate", module_name, ..] = mention.path[..] else { continue };
            seen += 1;
            // Allow glob imports from `compat`, which is how a module re-exports its deprecated
            // names.
            let is_old_name = module_name == "compat" && mention.binds == Some("*");
            let is_own = module_name == source.top_module();
            // `share` exists only in tests.
            let is_common = matches!(module_name, "english" | "share");
            let is_exception = (source.path.as_str(), module_name) == UPWARD_IMPORT;
            if !(is_own || is_common || is_old_name || is_exception || below.contains(&module_name))
            {
                wrong.push(format!("{}: {}", source.path, mention.path.join("::")));
            }
        }
    }
    assert!(seen > 100, "the reader of imports reads them");
    assert_no_violations("imports that point up or across", &wrong);
}

#[test]
#[ignore = "slow"]
fn core_modules_avoid_io_and_nondeterminism() {
    let mut wrong = Vec::new();
    for source in sources("src") {
        let banned = match source.top_module() {
            "main" | "cli" | "lib" => continue,
            "tui" => NOT_IN_TUI,
            _ => NOT_BELOW_TUI,
        };
        for (line, code) in source.code() {
            for word in banned.iter().filter(|word| code.contains(**word)) {
                wrong.push(format!("{}:{line}: `{word}`", source.path));
            }
            let threads = code.contains("std::thread") && source.top_module() != "experiments";
            if threads && source.top_module() != "tui" {
                wrong.push(format!("{}:{line}: threads", source.path));
            }
        }
    }
    assert_no_violations("words that do not belong here", &wrong);
}

/// Telemetry, the reference procedure and the dashboard must not be able to learn the hidden fault.
#[test]
fn on_call_observers_cannot_see_the_fault() {
    const OBSERVERS: &[&str] = &[
        "src/oncall/observe/",
        "src/oncall/diagnosis.rs",
        "src/oncall/evidence.rs",
        "src/oncall/risk.rs",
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
    let (mut wrong, all) = (Vec::new(), sources("src"));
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
    for source in sources("src") {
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
    for parent in ["src/tui", "src/lab", "src/narration", "src/lessons", "tests"] {
        let prefix = parent.trim_start_matches("src/");
        for entry in fs::read_dir(root().join(parent)).expect("the folder is there") {
            let entry = entry.expect("a folder can be listed");
            let name = format!("{prefix}/{}", entry.file_name().display());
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
    paths.retain(|path| !root().join(path).exists() && !root().join("src").join(path).exists());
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

/// A path as its segments, such as `["tui", "lab", "Lab"]`.
type Segments<'a> = Vec<&'a str>;

/// A Rust path, such as `crate::sim::Span`, that occurs in a module's source.
struct Mention<'a> {
    path: Segments<'a>,
    /// The name that this path brings into scope, if it is in a `use` declaration. A glob has the
    /// name `*`.
    binds: Option<&'a str>,
}

/// Lists the paths in `code`, with nested `use` groups expanded.
fn mentions(code: &str) -> Vec<Mention<'_>> {
    let tokens = tokens(code);
    let mut found = Vec::new();
    let mut at = 0;
    while at < tokens.len() {
        let is_use = tokens[at] == "use";
        // The path in `pub(in path)` is not a dependency.
        if tokens[at..].starts_with(&["pub", "(", "in"]) {
            at += tokens[at..].iter().take_while(|token| **token != ")").count();
        } else if is_use || tokens.get(at + 1) == Some(&"::") {
            at += usize::from(is_use);
            read_tree(&tokens, &mut at, Vec::new(), is_use, &mut found);
        } else {
            at += 1;
        }
    }
    found
}

/// Reads the path or `use` tree that starts at `tokens[*at]`, and moves `at` past it.
fn read_tree<'a>(
    tokens: &[&'a str],
    at: &mut usize,
    mut path: Segments<'a>,
    is_use: bool,
    found: &mut Vec<Mention<'a>>,
) {
    loop {
        let token = tokens[*at];
        *at += 1;
        if token == "{" {
            while tokens[*at] != "}" {
                read_tree(tokens, at, path.clone(), is_use, found);
                *at += usize::from(tokens[*at] == ",");
            }
            *at += 1;
            return;
        }
        if token != "self" || path.is_empty() {
            path.push(token);
        }
        if tokens.get(*at) != Some(&"::") {
            break;
        }
        *at += 1;
    }
    let mut binds = path.last().copied().filter(|_| is_use);
    if is_use && tokens[*at] == "as" {
        binds = Some(tokens[*at + 1]);
        *at += 2;
    }
    found.push(Mention { path, binds });
}

/// For each module of the library, the Rust paths (such as `crate::sim::Span`) that its non-test
/// code mentions.
struct Modules<'a>(BTreeMap<Segments<'a>, Vec<Mention<'a>>>);

impl<'a> Modules<'a> {
    fn read(sources: &'a [Source]) -> Modules<'a> {
        let read = |source: &'a Source| {
            let path = source.path.trim_end_matches(".rs").split('/').skip(1);
            let path: Segments<'a> = path.filter(|name| !matches!(*name, "mod" | "lib")).collect();
            let is_test = path.iter().any(|name| matches!(*name, "tests" | "test_support"));
            let code = source.text.split("\nmod tests {").next().filter(|_| !is_test);
            (path, mentions(code.unwrap_or_default()))
        };
        Modules(sources.iter().map(read).collect())
    }

    /// Returns the module that defines the item to which `path` refers from within the module
    /// `from`. Follows at most `hops` imports or re-exports, and ignores globs.
    fn resolve(&self, from: &[&'a str], path: &[&'a str], hops: u8) -> Segments<'a> {
        let mut module = from.to_vec();
        for (index, name) in path.iter().copied().enumerate() {
            let child = [&module[..], &[name]].concat();
            match name {
                "crate" => module.clear(),
                "self" => {}
                "super" => _ = module.pop(),
                _ if self.0.contains_key(&child) => module = child,
                _ => {
                    let imports_name = |import: &&Mention<'a>| {
                        name != "*" && import.binds == Some(name) && import.path[0] != name
                    };
                    let import = self.0[&module].iter().find(imports_name);
                    // Follow the import, unless the limit `hops` is used up. The limit prevents
                    // endless recursion when a function and a module have the same name.
                    let Some(import) = import.filter(|_| hops > 0) else { break };
                    return self.resolve(
                        &module,
                        &[&import.path, &path[index + 1..]].concat(),
                        hops - 1,
                    );
                }
            }
        }
        module
    }

    /// Lists the imports between subfolders of `parent` that are part of a cycle.
    fn cycles(&self, parent: &str) -> Vec<String> {
        let is_folder =
            |name: &str| self.0.keys().any(|path| path.len() > 2 && path[..2] == [parent, name]);
        let folder = |module: &[&'a str]| match *module {
            [top, name, ..] if top == parent && is_folder(name) => Some(name),
            _ => None,
        };
        let mut edges = BTreeMap::new();
        for (module, mentions) in &self.0 {
            let Some(from) = folder(module) else { continue };
            for mention in mentions {
                let to = folder(&self.resolve(module, &mention.path, 8));
                if let Some(to) = to.filter(|to| *to != from) {
                    edges.entry((from, to)).or_insert((module, &mention.path));
                }
            }
        }
        let reaches = |start: &'a str, goal: &str| {
            let (mut seen, mut open) = (BTreeSet::from([start]), vec![start]);
            while let Some(here) = open.pop() {
                let next = edges.keys().filter(|(from, _)| *from == here).map(|(_, to)| *to);
                open.extend(next.filter(|to| seen.insert(*to)));
            }
            seen.contains(goal)
        };
        let cyclic = edges.iter().filter(|((from, to), _)| reaches(to, from));
        let describe = cyclic.map(|((from, to), (module, path))| {
            format!("{from} → {to}: {} uses {}", module.join("::"), path.join("::"))
        });
        describe.collect()
    }
}

#[test]
#[ignore = "slow"]
fn subfolders_form_no_import_cycle() {
    let sources = sources("src");
    let modules = Modules::read(&sources);
    let wrong: Vec<String> = ACYCLIC.iter().flat_map(|parent| modules.cycles(parent)).collect();
    assert_no_violations("imports that are part of a cycle", &wrong);
}

#[test]
fn a_cycle_is_found_however_its_import_is_written() {
    let cycles = |code: &str| {
        let files = [
            ("src/lib.rs", ""),
            ("src/top/mod.rs", "pub use a::inner::{Item as Renamed};"),
            ("src/top/a/mod.rs", ""),
            ("src/top/a/inner.rs", "use crate::top::b::inner::Other;"),
            ("src/top/b/mod.rs", ""),
            ("src/top/b/inner.rs", code),
        ];
        let files = files.map(|(path, text)| Source { path: path.into(), text: text.into() });
        Modules::read(&files).cycles("top").len()
    };
    for code in [
        "use super::super::a::inner::Item;",
        "use crate::{top::{b, a::{self, inner}}};",
        "use crate::top::Renamed;",
        "use crate::top; fn f() { top::a::inner::g(); }",
    ] {
        assert_eq!(cycles(code), 2, "{code}");
    }
    assert_eq!(cycles("// crate::top::a\nconst A: &str = \"crate::top::a\";"), 0);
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
    let properties = faultlab::oracles::ORACLES.iter().map(|kind| kind.property);
    let names: Vec<&str> =
        properties.chain(faultlab::protocols::PROTOCOLS.iter().map(|it| it.name)).collect();
    let mut wrong = Vec::new();
    for source in sources("src/causes") {
        if core.iter().any(|part| source.path.starts_with(&format!("src/causes/{part}"))) {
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
        ("src/mechanisms/display_names.rs", "PreVote"),
        ("src/talks/saved_state.rs", "Kept"),
        ("src/tui/lab/status_line.rs", "Error"),
        ("src/tui/views/diagnostic_log.rs", "Log"),
    ];
    let kinds = faultlab::protocols::PROTOCOLS.iter().flat_map(|entry| entry.messages);
    let names: BTreeSet<&str> = kinds.map(|kind| kind.name).collect();
    let mut wrong = Vec::new();
    for source in sources("src") {
        if source.top_module() == "protocols" || source.path.ends_with("tests.rs") {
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
