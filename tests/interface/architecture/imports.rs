//! Checks the imports between the modules of one crate. Cargo checks those between crates.

use std::collections::{BTreeMap, BTreeSet};

use super::{Source, assert_no_violations, libraries, tokens};

/// Each module, with the modules that it must not import.
const FORBIDDEN: &[(&str, &[&str])] = &[
    ("protocols::mechanisms", &["protocols", "workloads", "faults", "oracles"]),
    ("protocols::protocols", &["workloads", "faults", "oracles"]),
    ("protocols::workloads", &["protocols", "faults", "oracles"]),
    ("protocols::faults", &["mechanisms", "protocols", "workloads", "oracles"]),
    ("protocols::oracles", &["mechanisms", "protocols", "workloads", "faults"]),
    ("analysis::narration", &["causes", "experiments"]),
    ("analysis::causes", &["narration", "experiments"]),
    ("analysis::experiments", &["narration"]),
    ("course::lessons", &["talks", "oncall", "design"]),
    ("course::talks", &["oncall", "design"]),
    ("course::oncall", &["talks", "design"]),
    ("course::design", &["talks"]),
    ("faultlab::tui", &["cli", "web"]),
];

/// These work with any protocol, so they import only what describes all of them.
const PROTOCOL_NEUTRAL: [[&str; 2]; 2] = [["faultlab", "tui"], ["analysis", "causes"]];
const DESCRIPTIONS: [&str; 4] = ["common", "facts", "message_facts", "mesh"];

/// Modules whose subfolders must not import each other in a cycle.
const ACYCLIC: &[&[&str]] =
    &[&["faultlab", "tui"], &["lab"], &["analysis", "narration"], &["course", "lessons"]];

/// The one import that may close a cycle. The clock of a real outage is scaled, so an assessment
/// must know to ignore its latencies.
const UPWARD_IMPORT: (&[&str], &str) = (&["lab", "assessment", "service_levels"], "incidents");

/// A path as its segments, such as `["crate", "tui", "State"]`. A module's path starts with the
/// name of its crate's folder.
type Segments<'a> = Vec<&'a str>;

/// A Rust path, such as `crate::tui::State`, that occurs in a module's source.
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

/// For each module of the libraries, the Rust paths (such as `crate::tui::State`) that its non-test
/// code mentions.
struct Modules<'a>(BTreeMap<Segments<'a>, Vec<Mention<'a>>>);

impl<'a> Modules<'a> {
    fn read(sources: &'a [Source]) -> Modules<'a> {
        let read = |source: &'a Source| {
            let path = source.path.trim_prefix("crates/").trim_suffix(".rs").split('/');
            let mut path: Segments<'a> = path.collect();
            if path[0] == "src" {
                path[0] = "faultlab";
            }
            path.retain(|name| !matches!(*name, "src" | "mod" | "lib"));
            let is_test =
                path.iter().any(|name| matches!(*name, "tests" | "testing" | "test_support"));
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
                "crate" => module.truncate(1),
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
    fn cycles(&self, parent: &[&str]) -> Vec<String> {
        let is_folder = |name: &str| {
            let mut below = self.0.keys().filter_map(|path| path.strip_prefix(parent));
            below.any(|rest| rest.len() > 1 && rest[0] == name)
        };
        let folder = |module: &[&'a str]| {
            let name = *module.get(parent.len())?;
            (module.starts_with(parent) && is_folder(name)).then_some(name)
        };
        let mut edges = BTreeMap::new();
        for (module, mentions) in &self.0 {
            let Some(from) = folder(module) else { continue };
            for mention in mentions {
                let to = folder(&self.resolve(module, &mention.path, 8));
                if let Some(to) = to.filter(|to| *to != from && (&module[..], *to) != UPWARD_IMPORT)
                {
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
    let sources = libraries();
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
        Modules::read(&files).cycles(&["faultlab", "top"]).len()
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
#[ignore = "slow"]
fn modules_import_only_those_below_them() {
    let sources = libraries();
    let Modules(modules) = Modules::read(&sources);
    let mut wrong = Vec::new();
    for (name, forbidden) in FORBIDDEN {
        let top: Segments<'_> = name.split("::").collect();
        assert!(modules.contains_key(&top), "{name} exists");
        for (module, mentions) in modules.iter().filter(|(module, _)| module.starts_with(&top)) {
            for Mention { path, .. } in mentions {
                let is_wrong = match path[..] {
                    ["crate", sibling, ..] => forbidden.contains(&sibling),
                    ["faultlab_protocols", "protocols", item, ..] => {
                        PROTOCOL_NEUTRAL.iter().any(|neutral| module.starts_with(neutral))
                            && !DESCRIPTIONS.contains(&item)
                    }
                    ["faultlab_protocols", "workloads", ..] => *name == "faultlab::tui",
                    _ => false,
                };
                if is_wrong {
                    wrong.push(format!("{}: {}", module.join("::"), path.join("::")));
                }
            }
        }
    }
    assert_no_violations("imports that point up or across", &wrong);
}
