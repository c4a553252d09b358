//! Tests that every scenario of `faultlab matrix` has the outcome that its cell claims.

use faultlab_analysis::experiments::matrix::{ExpectedOutcome, cells};
use faultlab_protocols::oracles::State;

/// A scenario's `expect` list is not enough: a cell that claims to survive must also keep the
/// properties that it does not list.
#[test]
#[ignore = "slow"]
fn every_cell_survives_or_breaks_as_it_claims() {
    let mut wrong = Vec::new();
    for cell in cells().expect("they can be read") {
        let found = cell.play();
        let must_survive = cell.demand() == ExpectedOutcome::Survive;
        if !found.as_expected || (found.state == State::Held) != must_survive {
            wrong.push(format!("{}: {found:?}", cell.name));
        }
    }
    assert!(wrong.is_empty(), "cells with another outcome:\n{}", wrong.join("\n"));
}
