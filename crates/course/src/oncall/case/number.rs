//! Case numbers. A number alone decides a case's level, system and main class, so a case of a
//! wanted class can be found without simulating any.

use std::fmt;
use std::str::FromStr;

use faultlab_sim::rng::mix;

use crate::oncall::{Class, System};

pub(crate) const NUMBER_MAX: u32 = 999_999;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// One clear fault.
    One = 1,
    /// One fault among unrelated events.
    Two,
    /// Two faults at once, among unrelated events.
    Three,
}

impl Level {
    pub(crate) const ALL: [Level; 3] = [Level::One, Level::Two, Level::Three];

    pub fn from_number(number: u32) -> Option<Level> {
        Level::ALL.into_iter().find(|level| *level as u32 == number)
    }

    pub(crate) const fn faults(self) -> usize {
        if matches!(self, Level::Three) { 2 } else { 1 }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CaseNumber(u32);

impl CaseNumber {
    pub fn new(number: u32) -> Option<CaseNumber> {
        (1..=NUMBER_MAX).contains(&number).then_some(CaseNumber(number))
    }

    pub const fn get(self) -> u32 {
        self.0
    }

    /// Returns the level. Consecutive numbers cycle through the levels, from case 1 at level 1.
    pub const fn level(self) -> Level {
        Level::ALL[(self.0 as usize - 1) % 3]
    }

    /// Returns the class of the main fault.
    pub const fn class(self) -> Class {
        Class::ALL[(self.hash(1) % Class::ALL.len() as u64) as usize]
    }

    pub fn system(self) -> System {
        // Requests in a service graph carry no data that a node could falsify.
        let is_store = self.class() == Class::Byzantine || self.hash(2).is_multiple_of(2);
        if is_store { System::Store } else { System::Services }
    }

    /// Returns a pseudo-random value for this number. Each `purpose` gives an independent one.
    pub(super) const fn hash(self, purpose: u64) -> u64 {
        mix(mix(self.0 as u64) ^ purpose)
    }
}

impl fmt::Display for CaseNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for CaseNumber {
    type Err = String;

    fn from_str(text: &str) -> Result<CaseNumber, String> {
        let number = text.trim().parse().ok().and_then(CaseNumber::new);
        number.ok_or_else(|| {
            format!("there is no case `{text}`; expected a whole number from 1 to {NUMBER_MAX}")
        })
    }
}
