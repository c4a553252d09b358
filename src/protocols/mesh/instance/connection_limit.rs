//! A limit on the connections that an instance accepts, such as `max_connections` in a database.
//!
//! A caller's pool keeps a connection open after its call has ended, so idle connections use up the
//! limit too. The pool reuses the most recently used connection, and closes one that has been idle
//! for its `idle_timeout`. The called instance applies these rules to the calls that it receives,
//! and so works out which connections are open.

use std::collections::VecDeque;

use super::Step;
use super::state::WorkOrigin;
use crate::protocols::mesh::{Message, NeedSpec};
use crate::sim::collections::SmallMap;
use crate::sim::event_and_timer_text::AT_CONNECTION_LIMIT;
use crate::sim::{Address, Instant, ProtocolEvent, Span};

/// The default time after which a pool closes an idle connection, as in `HikariCP`.
const IDLE_TIMEOUT: Span = Span::secs(600);

/// The inbound connections that are open at an instance, in use or idle.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Connections {
    pub in_use: u32,
    /// The times at which each caller will close its idle connections, earliest first.
    idle: SmallMap<Address, VecDeque<Instant>>,
    /// Whether the instance has reported reaching its connection limit, and has not yet reported
    /// recovery.
    is_exhausted: bool,
}

impl Connections {
    pub fn idle_count(&self) -> u32 {
        self.idle.values().map(|idle| idle.len() as u32).sum()
    }

    pub fn close_all(&mut self) {
        self.in_use = 0;
        self.idle.clear();
    }
}

impl<'a> Step<'a> {
    /// Assigns a connection to an incoming request, reusing an idle one from the same caller if
    /// possible. Returns `false` if a new one would exceed `max_connections`.
    pub(super) fn accept_connection(&mut self, origin: WorkOrigin) -> bool {
        let Some(limit) = self.service.spec.max_connections else { return true };
        if !self.state.is_counted(origin, self.service) {
            return true;
        }
        let (open, now) = (&mut self.state.connections, self.out.monotonic());
        for idle in open.idle.values_mut() {
            while idle.pop_front_if(|closes| *closes <= now).is_some() {}
        }
        let own = origin.instance().and_then(|caller| open.idle.get_mut(&caller));
        let reuses = own.and_then(VecDeque::pop_back).is_some();
        let has_room = open.in_use + open.idle_count() + u32::from(reuses) < limit;
        let accepts = reuses || has_room;
        open.in_use += u32::from(accepts);
        if !accepts && !std::mem::replace(&mut open.is_exhausted, true) {
            self.out.note(ProtocolEvent::Impaired { by: AT_CONNECTION_LIMIT });
        } else if (open.in_use + open.idle_count()) * 10 <= limit * 9
            && std::mem::take(&mut open.is_exhausted)
        {
            self.out.note(ProtocolEvent::Mended { by: AT_CONNECTION_LIMIT });
        }
        accepts
    }

    /// Returns a finished request's connection to its caller's pool. External clients have no pool,
    /// so their connections are closed.
    pub(super) fn free_connection(&mut self, origin: WorkOrigin) {
        if !self.state.is_counted(origin, self.service) {
            return;
        }
        self.state.connections.in_use -= 1;
        let Some(caller) = origin.instance() else { return };
        let Some(pool) = self.caller_dependency(caller) else { return };
        let idle = self.state.connections.idle.entry(caller).or_default();
        if idle.len() < pool.pool as usize {
            idle.push_back(self.out.monotonic() + pool.idle_timeout.unwrap_or(IDLE_TIMEOUT));
        }
    }

    fn caller_dependency(&self, caller: Address) -> Option<&'a NeedSpec> {
        self.mesh.layout.of(caller)?.spec.needs.get(&self.service.name)
    }

    pub(super) fn close_idle_connections(&mut self, caller: Address) {
        self.state.connections.idle.remove(&caller);
    }

    /// Tells dependencies that this instance has closed its connections to them. Only dependencies
    /// that have a connection limit are told.
    pub(super) fn disconnect_from_dependencies(&mut self) {
        for need in 0..self.service.needs.len() {
            let callee = self.callee(need);
            if callee.spec.max_connections.is_some() {
                callee.copies().for_each(|copy| self.out.send(copy, Message::Leaving));
            }
        }
    }
}
