//! Cases and checks that the tests of this module share with those of its screens.

#![allow(clippy::disallowed_names, reason = "as in the tests")]

pub mod sweep;

use super::System;
use super::case::Case;
use super::case::dealer::Dealer;
use super::case::fault::Kind;
use super::case::number::CaseNumber;

pub(super) fn number(number: u32) -> CaseNumber {
    CaseNumber::new(number).expect("in range")
}

/// Deals the first level 1 case with this fault.
pub fn case_of(system: System, kind: Kind) -> Case {
    let fits = |it: &CaseNumber| (it.system(), it.class()) == (system, kind.class());
    let mut cases = (1..).step_by(3).map(number).filter(fits).map(Dealer::deal);
    cases.find(|case| case.situation.faults[0].kind == kind).expect("the numbers do not run out")
}
