//! The hostile sweep of service graphs.
//!
//! A seed draws a small graph (`shape`) with random features (`features`, `operations`) and faults
//! (`storm`). Its load is so light that no overload can sustain itself. After each step, every
//! worker, connection and trial must be accounted for, and after the faults every instance must
//! serve again (`recovery`).

mod calls;
mod case;
mod features;
mod operations;
mod recovery;
mod shape;
mod storm;

use calls::Calls;
use faultlab_lab::scenario::build_simulation;
use faultlab_lab::{Driver, read_scenario};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::{Instant, Span, TraceLevel, TraceSink};

use super::dice::Dice;
use super::judge::{Claim, Failure};
use super::shrink::Shrinkable;
pub use case::GraphCase;
use recovery::Recovery;

/// How often resources and timers are sampled. No periodic timer keeps step with it.
const LOOK_EVERY: Span = Span::millis(377);

impl Shrinkable for GraphCase {
    fn seed(&self) -> u64 {
        self.seed
    }

    fn file(&self, _property: Option<&str>) -> String {
        self.text(self.deadline())
    }

    fn judge(&self) -> Option<Failure> {
        let text = self.text(self.deadline());
        let scenario =
            read_scenario("hostile.ron", &text).unwrap_or_else(|report| panic!("{report}"));
        let ProtocolSpec::Mesh(spec) = &scenario.protocol else { panic!("{text}") };
        let graph = ServiceGraph::new(spec);
        let mut sink = TraceSink::new(TraceLevel::Everything);
        let world = build_simulation::world(&scenario, self.seed, &mut sink);
        let mut driver = Driver::new(world, build_simulation::journal(&scenario));
        let mut calls = Calls::default();
        let mut recovery = Recovery::default();
        let mut now = Instant::ZERO + Span::millis(self.calm);
        let mut is_calm = false;
        loop {
            while driver.step(now, &mut sink) {
                let mut broken = driver.world().broken_invariant().map(|(_, invariant)| invariant);
                for record in sink.records.drain(..) {
                    broken = broken.or(calls.observe(&record, &graph));
                    recovery.observe(&record, &graph);
                }
                if let Some(invariant) = broken {
                    let detail = format!("it is violated at {}", driver.position().at);
                    return Some(Failure { claim: Claim::Invariant(invariant), detail });
                }
            }
            if !is_calm {
                is_calm = true;
                recovery.restart_period("no request has ended since the faults".to_owned());
            }
            recovery.sample(driver.world(), &graph);
            let detail = recovery.complaint(&graph)?;
            if now >= Instant::ZERO + scenario.until {
                return Some(Failure { claim: Claim::Service, detail });
            }
            now += LOOK_EVERY;
        }
    }

    fn size(&self) -> usize {
        self.settings.len() + self.faults.len()
    }

    fn without(&self, index: usize) -> Option<GraphCase> {
        let mut smaller = self.clone();
        let is_needed = match index.checked_sub(self.settings.len()) {
            None => smaller.settings.remove(index).is_needed,
            Some(fault) => smaller.faults.remove(fault).is_needed,
        };
        (!is_needed).then_some(smaller)
    }
}
