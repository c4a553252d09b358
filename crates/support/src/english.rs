//! Plurals, numbers, lists and sentences, formatted alike on every screen and in every report.

/// An unsigned integer that counts something.
pub trait Count: Copy {
    fn to_u64(self) -> u64;
}

impl Count for u8 {
    fn to_u64(self) -> u64 {
        self.into()
    }
}

impl Count for u16 {
    fn to_u64(self) -> u64 {
        self.into()
    }
}

impl Count for u32 {
    fn to_u64(self) -> u64 {
        self.into()
    }
}

impl Count for u64 {
    fn to_u64(self) -> u64 {
        self
    }
}

impl Count for usize {
    fn to_u64(self) -> u64 {
        self as u64
    }
}

/// Formats a number with thousands separators: `3,381`.
pub fn thousands(number: impl Count) -> String {
    let number = number.to_u64();
    if number < 1_000 {
        return number.to_string();
    }
    format!("{},{:03}", thousands(number / 1_000), number % 1_000)
}

/// Chooses the form that agrees with a number, such as `is` or `are`.
pub fn agree<'a>(number: impl Count, singular: &'a str, plural: &'a str) -> &'a str {
    if number.to_u64() == 1 { singular } else { plural }
}

/// Returns the form of a regular noun that agrees with a number: `write` or `writes`.
pub fn noun(number: impl Count, singular: &str) -> String {
    format!("{singular}{}", agree(number, "", "s"))
}

/// Formats a number with a regular noun: `1 write`, `1,598 writes`.
pub fn count(number: impl Count, singular: &str) -> String {
    format!("{} {}", thousands(number), noun(number, singular))
}

/// Joins items with commas and a conjunction: `a, b and c`.
pub fn list(items: impl IntoIterator<Item: ToString>, conjunction: &str) -> String {
    let mut words = Vec::new();
    for item in items {
        words.push(item.to_string());
    }
    let last = words.pop().unwrap_or_default();
    if words.is_empty() { last } else { format!("{} {conjunction} {last}", words.join(", ")) }
}

/// Capitalises a text, unless it begins with an identifier such as `n1`, `api.db` or `gRPC`.
pub fn capitalised(text: &str) -> String {
    let mut letters = text.chars();
    match letters.next() {
        Some(first) if !is_identifier(first_word(text)) => {
            first.to_uppercase().chain(letters).collect()
        }
        _ => text.to_owned(),
    }
}

/// Turns a clause into a sentence, with a capital and a full stop.
pub fn sentence(clause: &str) -> String {
    with_full_stop(&capitalised(clause))
}

/// Like `sentence`, but a first word that `is_name`, such as the service `api`, keeps its case.
pub fn sentence_with_names(clause: &str, is_name: impl Fn(&str) -> bool) -> String {
    if is_name(first_word(clause)) { with_full_stop(clause) } else { sentence(clause) }
}

fn with_full_stop(text: &str) -> String {
    if text.is_empty() || text.ends_with(['.', '?', '!', '。']) {
        return text.to_owned();
    }
    format!("{text}.")
}

fn first_word(text: &str) -> &str {
    let word = text.split([' ', ',', ':', '\'']).next().unwrap_or_default();
    word.trim_end_matches('.')
}

fn is_identifier(word: &str) -> bool {
    word.contains(['.', '_'])
        || word.contains(char::is_numeric)
        || word.contains(char::is_uppercase)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_count_agrees_with_its_noun() {
        assert_eq!(count(0_u8, "write"), "0 writes");
        assert_eq!(count(1_usize, "write"), "1 write");
        assert_eq!(count(257_u16, "write"), "257 writes");
        assert_eq!(count(1_001_u32, "write"), "1,001 writes");
        assert_eq!(count(12_000_345_u64, "write"), "12,000,345 writes");
    }

    #[test]
    fn a_list_has_its_conjunction_before_the_last_item() {
        let nodes = ["n1", "n2", "n3"];
        assert_eq!(list(&nodes[..0], "or"), "");
        assert_eq!(list(&nodes[..1], "or"), "n1");
        assert_eq!(list(&nodes[..2], "or"), "n1 or n2");
        assert_eq!(list(nodes, "and"), "n1, n2 and n3");
    }

    #[test]
    fn a_sentence_keeps_the_case_of_a_name_and_has_one_stop() {
        for (clause, expected) in [
            ("crash-stop is final", "Crash-stop is final."),
            ("it's down", "It's down."),
            ("done.", "Done."),
            ("is it down?", "Is it down?"),
            ("n1's log is empty", "n1's log is empty."),
            ("api.db: the pool is full", "api.db: the pool is full."),
            ("retry_budget is off", "retry_budget is off."),
            ("gRPC retries", "gRPC retries."),
            ("", ""),
        ] {
            assert_eq!(sentence(clause), expected);
        }
        let is_service = |word: &str| word == "api";
        assert_eq!(sentence_with_names("api's pool is full", is_service), "api's pool is full.");
        assert_eq!(sentence_with_names("users wait", is_service), "Users wait.");
    }
}
