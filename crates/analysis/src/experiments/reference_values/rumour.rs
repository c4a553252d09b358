//! Published results for rumour mongering (epidemic dissemination).
//!
//! A *site* (node) that has a new update pushes it to a random site in each cycle, until it loses
//! interest. The paper varies two rules, with a parameter `k`:
//!
//! - With *feedback*, only contacts with sites that already have the update reduce interest. A
//!   *blind* site counts every contact.
//! - With a *counter*, a site stops after `k` such contacts. With a *coin*, it stops after each
//!   with probability `1/k`.

use crate::experiments::harness::table::{Cell, Row};

/// Citation for the published tables, shown next to the measured results.
pub(crate) const SOURCE: &str = "Demers, Greene, Hauser, Irish, Larson, Shenker, Sturgis, Swinehart and \
    Terry, Epidemic algorithms for replicated database maintenance, PODC 1987, tables 1 (feedback \
    and counter) and 2 (blind and coin): push, 1,000 sites.";

/// A table from the paper, with one row for each k from 1 to 5.
type PaperTable = [PaperRow; 5];

#[derive(Clone, Copy)]
struct PaperRow {
    /// The fraction of sites never reached.
    residue: f64,
    /// The messages per site.
    traffic: f64,
    /// The cycle in which the last site receives the update.
    t_last: f64,
}

const FEEDBACK_COUNTER: PaperTable = [
    PaperRow { residue: 0.18, traffic: 1.7, t_last: 16.8 },
    PaperRow { residue: 0.037, traffic: 3.3, t_last: 16.9 },
    PaperRow { residue: 0.011, traffic: 4.5, t_last: 17.4 },
    PaperRow { residue: 0.0036, traffic: 5.6, t_last: 17.5 },
    PaperRow { residue: 0.0012, traffic: 6.7, t_last: 17.7 },
];
const BLIND_COIN: PaperTable = [
    PaperRow { residue: 0.96, traffic: 0.04, t_last: 38.0 },
    PaperRow { residue: 0.20, traffic: 1.6, t_last: 33.0 },
    PaperRow { residue: 0.060, traffic: 2.8, t_last: 32.0 },
    PaperRow { residue: 0.021, traffic: 3.9, t_last: 32.0 },
    PaperRow { residue: 0.008, traffic: 4.9, t_last: 32.0 },
];

/// Returns the row of Demers et al.'s tables for push rumour mongering with these parameters, if
/// there is one.
pub(crate) fn line(feedback: bool, counter: bool, k: u64) -> Option<Row> {
    let table = match (feedback, counter) {
        (true, true) => FEEDBACK_COUNTER,
        (false, false) => BLIND_COIN,
        _ => return None,
    };
    let index = usize::try_from(k.checked_sub(1)?).ok()?;
    let PaperRow { residue, traffic, t_last } = *table.get(index)?;
    Some(Row(vec![
        ("sites", Cell::Whole(1_000)),
        ("k", Cell::Whole(k)),
        ("residue", Cell::Number(residue)),
        ("traffic", Cell::Number(traffic)),
        ("t_last", Cell::Number(t_last)),
    ]))
}

/// Returns the paper's estimate of the number of cycles that push needs to reach all `sites`
/// (section 1.3): log2 n + ln n, up to an additive constant.
pub(crate) fn push_cycles(sites: u64) -> f64 {
    libm::log2(sites as f64) + libm::log(sites as f64)
}

/// Returns the residue, the fraction of sites that never receive a rumour. Solves s =
/// e^-(k+1)(1-s), from the paper's differential equation (section 1.4).
pub(crate) fn residue(k: u64) -> f64 {
    let k = k as f64;
    (0..RESIDUE_STEPS).fold(0.0, |s, _| libm::exp(-(k + 1.0) * (1.0 - s)))
}

/// Number of fixed-point iterations used to solve the residue equation, enough to converge.
const RESIDUE_STEPS: u32 = 200;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn residue_matches_reference_values() {
        for (k, expected) in [(1, 0.203), (2, 0.0595), (3, 0.0198), (4, 0.0070), (5, 0.0025)] {
            assert!((residue(k) - expected).abs() < 0.000_6, "{k}: {}", residue(k));
        }
    }

    #[test]
    fn push_cycles_match_the_paper() {
        for (sites, expected) in [(100, 11.3), (1_000, 16.9), (10_000, 22.5)] {
            assert!((push_cycles(sites) - expected).abs() < 0.06, "{sites}");
        }
    }
}
