//! Checks from the raw trace that no call is mistaken for another, or repeated too early.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::{Address, ClientReport, EventKind, Instant, MessageClass, Record};

/// The latest attempt of a user's request, while it has no response.
struct Unanswered {
    instance: Address,
    times_out_at: Instant,
}

#[derive(Default)]
pub struct Calls {
    /// The numbers that each instance has given its calls, in any of its processes.
    numbers: BTreeSet<(Address, u64)>,
    unanswered: BTreeMap<u64, Unanswered>,
}

impl Calls {
    /// Returns the rule that a record breaks.
    pub fn observe(&mut self, record: &Record, graph: &ServiceGraph) -> Option<&'static str> {
        let who = record.who?;
        match record.what {
            EventKind::Sent { to, detail } if detail.kind.nature == MessageClass::Request => {
                let id = detail.values[0];
                if who.is_node() {
                    let is_new = self.numbers.insert((who, id));
                    return (!is_new).then_some("no two calls of an instance have one number");
                }
                if let Address::Client(_) = who {
                    return self.observe_attempt(id, to, record.at, graph);
                }
            }
            EventKind::Delivered { from, detail }
                if matches!(who, Address::Client(_))
                    && detail.kind.nature == MessageClass::Reply =>
            {
                let request = detail.values[0];
                if self.unanswered.get(&request).is_some_and(|attempt| attempt.instance == from) {
                    self.unanswered.remove(&request);
                }
            }
            EventKind::Client(
                ClientReport::Returned { call, .. } | ClientReport::Abandoned { call, .. },
            ) => {
                self.unanswered.remove(&call.key());
            }
            _ => {}
        }
        None
    }

    fn observe_attempt(
        &mut self,
        request: u64,
        instance: Address,
        now: Instant,
        graph: &ServiceGraph,
    ) -> Option<&'static str> {
        let users = graph.services.iter().find(|part| part.is_traffic_source())?;
        let settings = users.spec.depends_on.get(&graph.service_of(instance)?.name)?;
        // A deadline can end an attempt at any time.
        let times_out_at = if settings.deadline.is_some() { now } else { now + settings.timeout };
        let before = self.unanswered.insert(request, Unanswered { instance, times_out_at })?;
        (now < before.times_out_at).then_some("users wait for an attempt before they send another")
    }
}
