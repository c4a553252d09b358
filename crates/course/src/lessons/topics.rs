//! The topics by which a user can ask for a lesson of the course, such as `partitions`.
//!
//! A lesson's own name, such as `split`, is stored in progress and links, and so cannot change.

use faultlab_lab::parse::translate_ron_errors::letters;
use faultlab_lessons::COURSE;

use super::builtin::name_at;

/// The topics of each lesson, in course order. The first comes from the lesson's file name, and the
/// others from its title or its failure class.
const TOPICS: [&[&str]; COURSE] = [
    &["fault-error-failure"],
    &["crash-stop"],
    &["failure-detectors", "timeouts"],
    &["timing-and-fencing", "timing", "timing-failures", "fencing", "fencing-tokens"],
    &["crash-recovery"],
    &["omission", "omission-failures", "retries", "retry", "idempotency"],
    &["partitions", "network-partitions", "quorums", "cap"],
    &["failure-models", "hierarchy"],
    &["gray-failures", "gray"],
    &["byzantine-failures", "byzantine"],
    &["correlated-failures", "correlated"],
    &["overload", "metastable-failures", "metastable"],
    &["choosing-a-protocol"],
    &["facebook", "facebook-2021"],
];

pub fn all() -> Vec<&'static str> {
    TOPICS.concat()
}

/// Returns the name of the lesson on a topic. Case, separators and a plural `s` do not matter.
pub fn lesson_on(typed: &str) -> Option<&'static str> {
    let wanted = normalise(typed);
    let index =
        TOPICS.iter().position(|topics| topics.iter().any(|topic| normalise(topic) == wanted))?;
    Some(name_at(index))
}

/// Reduces a topic to its lower-case letters and digits, without a final `s`.
fn normalise(topic: &str) -> String {
    let mut word: String = letters(topic).collect();
    if word.ends_with('s') {
        word.pop();
    }
    word
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use faultlab_lessons::LESSONS;

    use super::*;

    #[test]
    fn the_name_of_a_lessons_file_is_one_of_its_topics() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../lessons");
        let mut checked = 0;
        for entry in fs::read_dir(folder).expect("the folder is there") {
            let path = entry.expect("it can be listed").path();
            let stem = path.file_stem().and_then(|stem| stem.to_str()).expect("it has a name");
            let Some((_, topic)) = stem.strip_prefix('l').and_then(|rest| rest.split_once('-'))
            else {
                continue;
            };
            let text = fs::read_to_string(&path).expect("it is text");
            let owner = LESSONS.iter().find(|(_, source)| *source == text).map(|(name, _)| *name);
            assert_eq!(lesson_on(topic), Some(owner.expect("it is built in")), "{stem}");
            checked += 1;
        }
        assert_eq!(checked, COURSE);
    }

    #[test]
    fn no_topic_belongs_to_two_lessons() {
        for (topics, (name, _)) in TOPICS.iter().zip(LESSONS) {
            for topic in *topics {
                assert_eq!(lesson_on(topic), Some(*name), "{topic}");
            }
        }
    }

    #[test]
    fn a_topic_may_be_spelt_loosely_but_not_abbreviated() {
        assert_eq!(lesson_on("Partition"), Some("split"));
        assert_eq!(lesson_on("gray failure"), Some("all-green"));
        assert_eq!(lesson_on("OMISSIONS"), Some("no-answer"));
        for typed in ["", "s", "part", "failures"] {
            assert_eq!(lesson_on(typed), None, "{typed}");
        }
    }
}
