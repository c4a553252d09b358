//! Load faults: a sustained surge or a single burst of client requests.
//!
//! The extra requests do not change the serial numbers, timing or random choices of the normal
//! ones. A run without the surge therefore has the same normal load.

use crate::address::Address;
use crate::injection::fault_primitive::FaultId;
use crate::kernel::Kernel;
use crate::rng::{Identity, mix};
use crate::trace::{EventId, TraceSink};

/// An active surge on one client. The extra load of several surges adds up.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ActiveSurge {
    pub fault: FaultId,
    pub applied: EventId,
    pub factor: u32,
}

impl Kernel {
    /// Multiplies the request rate of `clients` by the surge's factor.
    pub(super) fn apply_surge(
        &mut self,
        clients: &[Address],
        surge: ActiveSurge,
        sink: &mut TraceSink,
    ) {
        for who in clients.iter().copied().filter(|who| !who.is_node()) {
            let Some(host) = self.client_hosts.get_mut(who.index()) else { continue };
            host.surges.push(surge);
            self.update_surge_factor(who, surge.fault, surge.applied, sink);
        }
    }

    /// Removes the extra load of a healed fault.
    pub(super) fn heal_surge(&mut self, fault: FaultId, healed: EventId, sink: &mut TraceSink) {
        for index in 0..self.client_hosts.len() {
            let surges = &mut self.client_hosts[index].surges;
            let count_before = surges.len();
            surges.retain(|surge| surge.fault != fault);
            if surges.len() < count_before {
                self.update_surge_factor(Address::Client(index as u16 + 1), fault, healed, sink);
            }
        }
    }

    /// Tells a client the combined factor of its surges. Each adds its load above normal, so
    /// factors of 3 and 4 give 1 + 2 + 3 = 6.
    fn update_surge_factor(
        &mut self,
        who: Address,
        fault: FaultId,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        let host = &mut self.client_hosts[who.index()];
        let extra_loads = host.surges.iter().map(|surge| surge.factor.saturating_sub(1));
        let factor = extra_loads.fold(1_u32, u32::saturating_add);
        let identity = surge_identity(fault, who).child(u64::from(factor));
        self.client_outbox.reset(self.now, identity);
        host.client.surge(factor, &mut self.client_outbox);
        self.apply_client_effects(who, cause, identity, sink);
    }

    /// Sends `calls` requests at once, divided evenly among `clients`.
    pub(crate) fn send_burst(
        &mut self,
        clients: &[Address],
        calls: u32,
        fault: FaultId,
        applied: EventId,
        sink: &mut TraceSink,
    ) {
        let senders = clients.iter().copied().filter(|who| !who.is_node());
        let senders: Vec<Address> =
            senders.filter(|who| who.index() < self.client_hosts.len()).collect();
        let sender_count = senders.len() as u32;
        for (position, who) in (0..).zip(senders) {
            // The first clients each send one more, to use up the remainder.
            let share = calls / sender_count + u32::from(position < calls % sender_count);
            let identity = surge_identity(fault, who);
            self.client_outbox.reset(self.now, identity);
            self.client_hosts[who.index()].client.burst(share, &mut self.client_outbox);
            self.apply_client_effects(who, applied, identity, sink);
        }
    }
}

/// Returns the key that seeds the random values of a load surge's extra requests. Each combination
/// of surge (`fault`) and client (`who`) has its own key.
fn surge_identity(fault: FaultId, who: Address) -> Identity {
    /// Sets these keys apart from those that are derived from a bare fault ID.
    const SURGE_IDENTITIES: u64 = 2 << 32;
    Identity(mix(SURGE_IDENTITIES | u64::from(fault.0))).child(who.index() as u64)
}
