//! Carries the source of a lesson or a talk in a string with a reserved prefix.

const PREFIX: &str = "script:";

/// Encodes text as a script directive.
pub(crate) fn encode(text: impl std::fmt::Display) -> String {
    format!("{PREFIX}{text}")
}

/// Returns the text of a script directive, or `None` if `name` is not one.
pub(crate) fn decode(name: &str) -> Option<&str> {
    name.strip_prefix(PREFIX)
}

/// Fails with a message if a user's text would be taken for a directive of any kind.
pub(crate) fn check_not_reserved(text: &str) -> Result<(), String> {
    let reserved = [Payload::Lesson.prefix(), Payload::Talk.prefix(), PREFIX];
    match reserved.into_iter().find(|prefix| text.starts_with(prefix)) {
        Some(prefix) => Err(format!("the prefix `{prefix}` is reserved for faultlab's own use")),
        None => Ok(()),
    }
}

/// The kinds of directive other than script lines. Each carries a whole text.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Payload {
    /// The source of a lesson of format version 3.
    Lesson,
    /// The source of a talk of format version 2.
    Talk,
}

impl Payload {
    const fn prefix(self) -> &'static str {
        match self {
            Payload::Lesson => "lesson:",
            Payload::Talk => "talk:",
        }
    }

    pub fn encode(self, text: &str) -> String {
        format!("{}{text}", self.prefix())
    }

    pub fn decode(self, carrier: &str) -> Option<&str> {
        carrier.strip_prefix(self.prefix())
    }
}
