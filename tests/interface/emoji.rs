//! Checks that nothing that the program draws can turn into an emoji.
//!
//! If a font lacks such a character, a terminal takes it from its emoji font, which ignores the
//! text's colour. Code that only reads one writes it as an escape.

use std::fs;
use std::path::Path;

use unicode_segmentation::UnicodeSegmentation;
use unicode_width::UnicodeWidthStr;

/// Returns whether a character has Unicode's `Emoji` property, apart from ASCII and the parts of
/// flags. It does if it is a pictograph, which a joiner attaches to another, and its emoji
/// presentation is two columns wide.
fn is_emoji(character: char) -> bool {
    let is_pictograph = format!("\u{1f600}\u{200d}{character}").graphemes(true).count() == 1;
    is_pictograph && format!("{character}\u{fe0f}").width() == 2
}

#[test]
fn emoji_are_told_from_their_look_alikes() {
    assert_eq!("✖✔⚠▶◀⏸↔↕↩▪▫◼☠⚡ℹ‼♥©😀".chars().find(|mark| !is_emoji(*mark)), None);
    assert_eq!("✗✓►◄▷↨▬♡★♛⚑■╳字。".chars().find(|mark| is_emoji(*mark)), None);
}

#[test]
fn no_source_asset_or_lesson_has_an_emoji() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let folders = ["src", "assets", "lessons", "examples", "web/src", "web/page"];
    let mut pending = folders.map(|folder| root.join(folder)).to_vec();
    let crates = fs::read_dir(root.join("crates")).expect("the folder can be listed");
    pending.extend(crates.map(|entry| entry.expect("it has a name").path().join("src")));
    let mut characters = std::collections::BTreeMap::new();
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            let entries = fs::read_dir(&path).expect("the folder can be listed");
            pending.extend(entries.map(|entry| entry.expect("it has a name").path()));
        } else if let Ok(text) = fs::read_to_string(&path) {
            for line in text.lines().filter(|line| !line.is_ascii()) {
                for character in line.chars().filter(|character| !character.is_ascii()) {
                    characters.entry(character).or_insert_with(|| path.clone());
                }
            }
        }
    }
    assert!(characters.contains_key(&'✗'), "the sources were read");
    characters.retain(|character, _| is_emoji(*character));
    assert!(characters.is_empty(), "{characters:?}");
}
