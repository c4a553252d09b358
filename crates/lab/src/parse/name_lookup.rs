//! Name lookup that ignores case and separators: `Raft`, `leader_crash`, `two phase commit`.

use faultlab_protocols::protocols::{Entry, PROTOCOLS};

use super::translate_ron_errors::{did_you_mean, same_name};

/// Returns the first of `names` that equals `typed`, ignoring case and separators.
pub fn find<'a>(typed: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    names.into_iter().find(|name| same_name(name, typed))
}

/// Finds a protocol by its name or an alias.
///
/// # Errors
/// Fails if no protocol matches. The message lists the protocols and suggests the closest name.
pub fn protocol(typed: &str) -> Result<&'static Entry, String> {
    // Try an exact match first, because the home screen looks up hundreds of names per frame.
    if let Some(entry) = PROTOCOLS.iter().find(|entry| entry.name == typed) {
        return Ok(entry);
    }
    for entry in PROTOCOLS {
        let has_alias = entry.aliases.iter().any(|alias| same_name(alias, typed));
        if has_alias || same_name(entry.name, typed) {
            return Ok(entry);
        }
    }

    let names: Vec<&str> = PROTOCOLS.iter().map(|entry| entry.name).collect();
    let expected = format!("one of {}", names.join(", "));
    Err(unknown("protocol", typed, &expected, &names))
}

/// Formats an error for an unknown name, with what was expected and the closest of `names`.
pub fn unknown(noun: &str, typed: &str, expected: &str, names: &[&str]) -> String {
    let message = format!("there is no {noun} `{typed}`; expected {expected}");
    match did_you_mean(typed, names) {
        Some(suggestion) => format!("{message}\nhelp: {suggestion}"),
        None => message,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lookup_is_lenient_and_suggests_a_name_for_a_typo() {
        for (typed, name) in [
            ("Raft", "raft"),
            ("PBFT", "pbft"),
            ("two phase commit", "two-phase-commit"),
            ("TwoPhaseCommit", "two-phase-commit"),
            ("3PC", "three-phase-commit"),
        ] {
            assert_eq!(protocol(typed).map(|entry| entry.name), Ok(name));
        }
        let text = protocol("rafd").expect_err("there is none");
        assert!(text.ends_with("help: did you mean `raft`?"), "{text}");
    }
}
