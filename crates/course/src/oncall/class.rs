//! The diagnoses that a learner can give: the nine failure classes, or a false alarm.

use faultlab_protocols::faults;

/// A diagnosis. The discriminant is its digit key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    FalseAlarm,
    CrashStop,
    CrashRecovery,
    Omission,
    Timing,
    Gray,
    Byzantine,
    Correlated,
    Partition,
    Overload,
}

impl Class {
    /// All diagnoses, in the order of their keys on the keyboard.
    pub const ALL: [Class; 10] = [
        Class::CrashStop,
        Class::CrashRecovery,
        Class::Omission,
        Class::Timing,
        Class::Gray,
        Class::Byzantine,
        Class::Correlated,
        Class::Partition,
        Class::Overload,
        Class::FalseAlarm,
    ];

    pub const fn digit(self) -> char {
        (b'0' + self as u8) as char
    }

    pub fn from_digit(digit: char) -> Option<Class> {
        Class::ALL.into_iter().find(|class| class.digit() == digit)
    }

    pub(crate) fn from_id(id: &str) -> Option<Class> {
        Class::ALL.into_iter().find(|class| class.id() == id)
    }

    /// Returns the class's entry in the fault taxonomy. A false alarm has none.
    fn entry(self) -> Option<&'static faults::Class> {
        faults::FAULTS.into_iter().find(|entry| entry.digit == self.digit())
    }

    /// Returns the name used in JSON and in saved progress.
    pub fn id(self) -> &'static str {
        self.entry().map_or("false-alarm", |entry| entry.name)
    }

    /// Returns whether a diagnosis of this class must name a node.
    pub const fn has_node(self) -> bool {
        !matches!(self, Class::FalseAlarm | Class::Overload)
    }

    pub fn title(self) -> &'static str {
        self.entry().map_or("false alarm", faults::Class::title)
    }

    /// Returns the name of the lesson that teaches this class.
    pub const fn lesson(self) -> &'static str {
        match self {
            Class::FalseAlarm => "how-long",
            Class::CrashStop => "dead-or-silent",
            Class::CrashRecovery => "restarted",
            Class::Omission => "no-answer",
            Class::Timing => "only-paused",
            Class::Gray => "all-green",
            Class::Byzantine => "what-if-it-lies",
            Class::Correlated => "five-copies",
            Class::Partition => "split",
            Class::Overload => "still-down",
        }
    }
}
