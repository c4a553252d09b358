//! Counts a run's requests from its raw trace, so that a sweep need not trust the oracles' bounds.

use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};

use faultlab_lab::{Scenario, Trial};
use faultlab_protocols::oracles::Verdict;
use faultlab_sim::{Address, ClientReport, EventKind, Instant, Outcome, Span, TraceLevel};

/// The requests that clients sent in one period of a run, and the run's verdicts.
#[derive(Debug)]
pub struct Traffic {
    pub sent: usize,
    /// How many of them received a response other than a refusal by the end of the run.
    pub served: usize,
    pub verdicts: Vec<Verdict>,
}

impl Traffic {
    pub fn of(scenario: &Scenario, seed: u64, period: Range<Span>) -> Traffic {
        let (mut sent, mut served) = (BTreeSet::new(), 0);
        let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
        let until = Instant(scenario.until.0);
        trial.run(until, |record, _| {
            let is_client = matches!(record.who, Some(Address::Client(_)));
            match record.what {
                EventKind::Client(ClientReport::Called { call, .. })
                    if is_client && period.contains(&Span(record.at.0)) =>
                {
                    sent.insert(call.key());
                }
                EventKind::Client(ClientReport::Returned { call, outcome, .. }) if is_client => {
                    served +=
                        usize::from(outcome != Outcome::Refused && sent.contains(&call.key()));
                }
                _ => {}
            }
            ControlFlow::Continue(())
        });
        Traffic { sent: sent.len(), served, verdicts: trial.oracles().verdicts(until) }
    }

    pub fn is_half_served(&self) -> bool {
        self.sent > 0 && self.served * 2 >= self.sent
    }
}
