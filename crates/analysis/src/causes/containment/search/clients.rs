//! Credits the mechanisms of clients and monitors: retries, timeouts, circuit breakers and health
//! checks.
//!
//! To *credit* a mechanism is to record that it contained an effect of some faults. These
//! mechanisms often act long after the fault. For example, timeouts open a circuit breaker, which
//! then blocks later attempts. So the search remembers which faults led to each such state.

use std::collections::BTreeMap;

use faultlab_protocols::mechanisms::catalogue::monitoring;
use faultlab_protocols::mechanisms::title;
use faultlab_sim::client::breaker_state::Circuit;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, CallId, ClientReport, EventId, Record};

use super::ContainmentSearch;
use crate::causes::containment::fault_set::FaultSet;

/// The lasting effects of faults on clients and monitors.
#[derive(Default)]
pub(super) struct ClientEffects {
    /// The faults that made an attempt fail, keyed by (client, serial number of the request).
    failed_attempts: BTreeMap<(Address, u32), FaultSet>,
    /// For each node, the faults that made a monitor report it as unhealthy.
    marked_unhealthy: SmallMap<Address, FaultSet>,
    /// For each client, the faults that opened its circuit breaker.
    opened_breakers: SmallMap<Address, FaultSet>,
    /// For each client, the faults that made it time out.
    pub timed_out: SmallMap<Address, FaultSet>,
    /// The faults that caused clients to report a node to a monitor, keyed by (monitor, node).
    pub reported: BTreeMap<(Address, u64), FaultSet>,
}

impl ContainmentSearch<'_> {
    /// Records the errors that a client contained, by retrying successfully or by blocking or
    /// rerouting an attempt.
    pub(super) fn on_client_report(
        &mut self,
        record: &Record,
        report: &ClientReport,
        faults: FaultSet,
    ) {
        match report {
            ClientReport::HealthChanged { node, healthy: false, by: probe } => {
                self.on_marked_unhealthy(record, *node, probe, faults);
            }
            ClientReport::Avoided { call, node, by: mechanism } => {
                // The client avoids the node because it was marked unhealthy, or because a circuit
                // breaker is open. Credit the mechanism for the faults that led to that state.
                let earlier_faults = match *mechanism {
                    "ejection" => self.clients.marked_unhealthy.get(node),
                    _ => self.clients.opened_breakers.get(&call.client),
                };
                if let Some(&earlier_faults) = earlier_faults {
                    let text =
                        format!("{} routed request {call} away from {node}", title(mechanism));
                    self.credit(mechanism, record.id, earlier_faults, text);
                }
            }
            ClientReport::Circuit { call, state: Circuit::Open, .. } if !faults.is_empty() => {
                self.clients.opened_breakers.insert(call.client, faults);
            }
            ClientReport::Suppressed { call, by: mechanism } => {
                self.on_attempt_blocked(record.id, *call, mechanism, faults);
            }
            ClientReport::Retried { call, .. } if !faults.is_empty() => {
                self.on_retry(record.id, *call, faults);
            }
            ClientReport::Returned { call, .. } => self.on_response(record.id, *call),
            _ => {}
        }
    }

    /// Handles a monitor marking a node as unhealthy, based on its own probes or on client reports.
    fn on_marked_unhealthy(
        &mut self,
        record: &Record,
        node: Address,
        probe: &str,
        mut faults: FaultSet,
    ) {
        let Some(monitor) = record.who else { return };
        if let Some(number) = node.node()
            && let Some(reported_faults) = self.clients.reported.get(&(monitor, u64::from(number)))
        {
            faults |= *reported_faults;
        }
        if faults.is_empty() {
            return;
        }
        *self.clients.marked_unhealthy.entry(node).or_default() |= faults;
        if let Some(mechanism) = monitoring::of_probe(probe) {
            let text = format!("{monitor} reported {node} as unhealthy ({})", title(mechanism));
            self.credit(mechanism, record.id, faults, text);
        }
    }

    fn on_attempt_blocked(
        &mut self,
        at: EventId,
        call: CallId,
        mechanism: &'static str,
        mut faults: FaultSet,
    ) {
        if mechanism == "circuit breaker" {
            faults |= self.clients.opened_breakers.get(&call.client).copied().unwrap_or_default();
        }
        if !faults.is_empty() {
            let text = format!("the {} blocked an attempt at request {call}", title(mechanism));
            self.credit(mechanism, at, faults, text);
        }
    }

    /// Remembers the faults that made an attempt fail, for `on_response`. Under overload, also
    /// credits backoff and jitter, which leave no record. A rerun later checks whether they helped.
    fn on_retry(&mut self, at: EventId, call: CallId, faults: FaultSet) {
        *self.clients.failed_attempts.entry((call.client, call.serial)).or_default() |= faults;
        if self.has_overload {
            let text = format!("the client backed off before retrying request {call}");
            self.credit("backoff", at, faults, text);
            let text = format!("request {call} was retried after a random delay");
            self.credit("jitter", at, faults, text);
        }
    }

    /// Credits the retry, and any timeout that led to it, if a fault made an earlier attempt fail.
    fn on_response(&mut self, at: EventId, call: CallId) {
        let Some(faults) = self.clients.failed_attempts.remove(&(call.client, call.serial)) else {
            return;
        };
        // Report that a retry contained the error only if the response is to a second or later
        // attempt. A late response to the first attempt would have arrived anyway.
        if call.attempt <= 1 {
            return;
        }
        let text = format!("request {call} was retried and succeeded on attempt {}", call.attempt);
        self.credit("retry", at, faults, text);

        let timeout_faults =
            faults & self.clients.timed_out.get(&call.client).copied().unwrap_or_default();
        if !timeout_faults.is_empty() {
            let text = format!("{} timed out on an unresponsive node", call.client);
            self.credit("timeout", at, timeout_faults, text);
        }
    }
}
