//! Checks that each `pub` item is used by another crate, because the compiler reports dead code
//! only among the others. `--fix` makes the unused ones `pub(crate)`. Run it in the checkout:
//!
//! ```sh
//! cargo run --manifest-path scripts/visibility/Cargo.toml -- --fix
//! ```
//!
//! The compiler finds the uses. In a copy of the workspace, each `pub` item is deprecated with its
//! number as the note, so each use in another crate, or in a test program, prints that number.

mod items;

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fs;
use std::path::Path;
use std::process::{Command, ExitCode};

use items::{Declarations, Item, Kind, find_struct_updates};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const COPY: &str = "target/visibility";
/// The start of each deprecation's note.
const MARK: &str = "pub item ";

/// A source file of a library.
struct Source {
    path: String,
    library: String,
    text: String,
    declarations: Declarations,
}

/// An item, as the index of its source and its index there.
type Id = (usize, usize);

/// Returns the folder of the library that a file belongs to.
fn library_of(path: &str) -> Option<String> {
    match path.split('/').collect::<Vec<_>>()[..] {
        ["src", "main.rs"] => None,
        [folder @ ("src" | "assets" | "lessons"), ..] => Some(folder.to_owned()),
        ["crates", name, "src", ..] => Some(format!("crates/{name}/src")),
        _ => None,
    }
}

fn deprecate_items(index: usize, source: &Source) -> String {
    let items = source.declarations.items.iter().enumerate();
    let keywords: BTreeMap<usize, usize> =
        items.filter_map(|(number, item)| Some((item.keyword?, number))).collect();
    let mut text = source.text.clone();
    for (at, number) in keywords.into_iter().rev() {
        let note = format!("{MARK}{index} {number}");
        text.insert_str(at, &format!("#[cfg_attr(not(test), deprecated = {note:?})] "));
    }
    // A library is compiled twice. Its own items are deprecated only in the build that other crates
    // see, and only the build with its unit tests reports what it uses.
    if source.path == format!("{}/lib.rs", source.library) {
        text.insert_str(0, "#![cfg_attr(not(test), allow(deprecated))]");
    }
    text
}

/// Leaves an unchanged file alone, so that Cargo need not check it again.
fn write_copy(path: &str, bytes: &[u8]) -> Result<()> {
    let path = Path::new(COPY).join(path);
    if fs::read(&path).is_ok_and(|before| before == bytes) {
        return Ok(());
    }
    fs::create_dir_all(path.parent().ok_or("the copy is in a folder")?)?;
    Ok(fs::write(path, bytes)?)
}

/// Checks the copy, and returns the items that another crate names.
fn named_items() -> Result<BTreeSet<Id>> {
    let output = Command::new("cargo")
        .args(["check", "--workspace", "--all-targets", "--locked", "--profile", "test"])
        .args(["--message-format", "short", "--color", "never", "--target-dir", ".."])
        // The checkout's dependencies are reused. This setting reaches only our own crates, and
        // keeps their results apart from the checkout's.
        .args(["--config", "profile.test.codegen-units=2"])
        .current_dir(COPY)
        .output()?;
    let messages = String::from_utf8(output.stderr)?;
    if !output.status.success() {
        let others: Vec<&str> = messages.lines().filter(|line| !line.contains(MARK)).collect();
        return Err(others.join("\n").into());
    }
    let id = |line: &str| {
        let mut numbers = line.split_once(MARK)?.1.split([' ', ':']);
        Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
    };
    Ok(messages.lines().filter_map(id).collect())
}

/// Finds the types that a name may stand for in a file: its own, or else all in its library.
fn types_named(
    sources: &[Source],
    all: &BTreeMap<&str, Vec<Id>>,
    from: usize,
    name: &str,
) -> Vec<Id> {
    let name = sources[from].declarations.renamed.get(name).map_or(name, String::as_str);
    let mut types = all.get(name).cloned().unwrap_or_default();
    if types.iter().any(|(source, _)| *source == from) {
        types.retain(|(source, _)| *source == from);
    }
    types.retain(|(source, _)| sources[*source].library == sources[from].library);
    types
}

/// Adds what other crates need without naming it: the types in signatures, and the fields of the
/// structs that they build from a base. `updates` lists those structs by the library that does so.
fn needed_items(
    sources: &[Source],
    named: BTreeSet<Id>,
    updates: &BTreeMap<Option<String>, BTreeSet<String>>,
) -> BTreeSet<Id> {
    let mut types: BTreeMap<&str, Vec<Id>> = BTreeMap::new();
    for (id, item) in all_items(sources).filter(|(_, item)| item.kind == Kind::Type) {
        types.entry(&item.name).or_default().push(id);
    }
    let mut needed = BTreeSet::new();
    let mut pending = Vec::from_iter(named);
    while let Some((index, number)) = pending.pop() {
        if !needed.insert((index, number)) {
            continue;
        }
        let source = &sources[index];
        let item = &source.declarations.items[number];
        for name in &item.shows {
            pending.extend(types_named(sources, &types, index, name));
        }
        if item.kind != Kind::Type {
            continue;
        }
        for (other, sibling) in sources.iter().enumerate() {
            let associated = sibling.declarations.associated.get(&item.name);
            for name in associated.into_iter().flatten() {
                pending.extend(types_named(sources, &types, other, name));
            }
        }
        let mut elsewhere = updates.iter().filter(|(by, _)| by.as_ref() != Some(&source.library));
        if elsewhere.any(|(_, structs)| structs.contains(&item.name)) {
            let field = Kind::Field(item.name.clone());
            let items = source.declarations.items.iter().enumerate();
            let fields = items.filter(|(_, item)| item.kind == field && item.keyword.is_some());
            pending.extend(fields.map(|(number, _)| (index, number)));
        }
    }
    needed
}

fn all_items(sources: &[Source]) -> impl Iterator<Item = (Id, &Item)> {
    sources.iter().enumerate().flat_map(|(index, source)| {
        let items = source.declarations.items.iter().enumerate();
        items.map(move |(number, item)| ((index, number), item))
    })
}

/// Lists a file's `pub` items that are not needed. The fields of a private struct do not count,
/// because they are hidden with it.
fn needless<'a>(index: usize, source: &'a Source, needed: &BTreeSet<Id>) -> Vec<&'a Item> {
    let (kept, mut others): (Vec<_>, Vec<_>) = (source.declarations.items.iter().enumerate())
        .filter(|(_, item)| item.keyword.is_some())
        .partition(|(number, _)| needed.contains(&(index, *number)));
    others.retain(|(_, item)| match &item.kind {
        Kind::Field(owner) => kept.iter().any(|(_, item)| item.name == *owner),
        _ => true,
    });
    others.into_iter().map(|(_, item)| item).collect()
}

fn check(fixes: bool) -> Result<usize> {
    let arguments = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    let listed = String::from_utf8(Command::new("git").args(arguments).output()?.stdout)?;
    let mut sources = Vec::new();
    let mut updates = BTreeMap::new();
    for path in listed.split('\0').filter(|path| Path::new(path).is_file()) {
        let mut bytes = fs::read(path)?;
        if Path::new(path).extension().is_some_and(|ending| ending == "rs") {
            let text = String::from_utf8(bytes.clone())?;
            find_struct_updates(text.parse()?, updates.entry(library_of(path)).or_default());
            if let Some(library) = library_of(path) {
                let declarations =
                    Declarations::read(&text).map_err(|error| format!("{path}: {error}"))?;
                let source = Source { path: path.to_owned(), library, text, declarations };
                bytes = deprecate_items(sources.len(), &source).into_bytes();
                sources.push(source);
            }
        }
        write_copy(path, &bytes)?;
    }

    let needed = needed_items(&sources, named_items()?, &updates);
    let mut count = 0;
    for (index, source) in sources.iter().enumerate() {
        let items = needless(index, source, &needed);
        for item in &items {
            println!("{}:{}: no other crate uses `{}`", source.path, item.line, item.name);
        }
        count += items.len();
        if fixes && !items.is_empty() {
            let keywords: BTreeSet<usize> = items.iter().filter_map(|item| item.keyword).collect();
            let mut text = source.text.clone();
            for at in keywords.into_iter().rev() {
                text.insert_str(at + "pub".len(), "(crate)");
            }
            fs::write(&source.path, text)?;
        }
    }
    Ok(count)
}

fn main() -> ExitCode {
    let fixes = std::env::args().any(|argument| argument == "--fix");
    match check(fixes) {
        Ok(count) if count == 0 || fixes => return ExitCode::SUCCESS,
        Ok(_) => eprintln!("Make these items `pub(crate)`, or run this again with `-- --fix`."),
        Err(error) => eprintln!("{error}"),
    }
    ExitCode::FAILURE
}
