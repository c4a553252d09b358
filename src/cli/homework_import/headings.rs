//! The column headings that are understood without an option: plain English ones, and those of
//! Moodle, Canvas, Blackboard, Google Forms and Microsoft Forms.

use itertools::Itertools;

/// What a column contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Heading {
    Name,
    FirstName,
    LastName,
    /// An email address, a login or a number.
    Id,
    Token,
    /// The number of a student's attempt.
    Attempt,
    /// When the student submitted.
    Time,
    /// When the student began. In Microsoft Forms, it comes with an `ID` of the response.
    StartTime,
}

/// The headings of each kind, as `essence` spells them.
const HEADINGS: [(Heading, &str); 8] = [
    (Heading::Name, "name, names, student, students, participant, first and last name"),
    (Heading::FirstName, "first name, firstname, given name"),
    (Heading::LastName, "last name, lastname, surname, family name"),
    (
        Heading::Id,
        "email, e mail, email address, e mail address, id, identifier, id number, number, \
         username, user name, login, sis id, sis user id, sis login id",
    ),
    (Heading::Token, "token, tokens, replay token, submission, answer, response, online text"),
    (Heading::Attempt, "attempt, attempt number"),
    (
        Heading::Time,
        "timestamp, time, date, submitted, submitted at, submitted on, submission time, \
         submission date, date submitted, completion time, completed, last modified",
    ),
    (Heading::StartTime, "start time, started, started on"),
];
/// Words that make a question of a heading, as in `What is your full name?`.
const FILLERS: [&str; 8] = ["please", "enter", "paste", "what", "is", "s", "your", "full"];

impl Heading {
    pub(crate) fn of(cell: &str) -> Option<Heading> {
        let essence = essence(cell);
        let is_listed = |list: &str| list.split(", ").any(|known| known == essence);
        HEADINGS.iter().find(|(_, list)| is_listed(list)).map(|(heading, _)| *heading)
    }

    pub(crate) const fn identifies_student(self) -> bool {
        matches!(self, Heading::Name | Heading::FirstName | Heading::LastName | Heading::Id)
    }
}

/// Reduces a heading to its words in lower case, without fillers, a remark in brackets, or the
/// number that a form adds to a repeated heading.
fn essence(cell: &str) -> String {
    let before_remark = cell.split('(').next().unwrap_or_default().to_lowercase();
    let text = before_remark.trim().trim_end_matches(|c: char| c.is_ascii_digit());
    let words = text.split(|c: char| c.is_whitespace() || "?:*.-_'’".contains(c));
    let essence = words.filter(|word| !word.is_empty() && !FILLERS.contains(word)).join(" ");
    // `Student 7` is a student, but `Name1` and `Response 1` are headings.
    if text.len() < before_remark.trim().len() && essence != "name" && essence != "response" {
        return String::new();
    }
    essence.trim_prefix("student ").to_owned()
}
