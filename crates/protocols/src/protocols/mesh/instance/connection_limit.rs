//! A limit on the connections that an instance accepts, such as `max_connections` in a database.
//!
//! A caller's pool keeps a connection open after its call has ended, so idle connections use up the
//! limit too. The pool reuses the most recently used connection, and closes one that has been idle
//! for its `idle_timeout`. The called instance applies these rules to the calls that it receives,
//! and so works out which connections are open.

use std::collections::VecDeque;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::event_and_timer_text::AT_CONNECTION_LIMIT;
use faultlab_sim::{Address, Instant, Span};

use super::Step;
use super::state::WorkOrigin;
use crate::protocols::mesh::{DependencySpec, Message};

/// The default time after which a pool closes an idle connection, as in `HikariCP`.
const IDLE_TIMEOUT: Span = Span::secs(600);
/// An instance reports recovery once its open connections fall to this many tenths of the limit.
const RECOVERED_TENTHS: u32 = 9;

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
    pub(crate) fn idle_count(&self) -> u32 {
        self.idle.values().map(|idle| idle.len() as u32).sum()
    }

    pub(crate) fn close_all(&mut self) {
        self.in_use = 0;
        self.idle.clear();
    }

    fn open_count(&self) -> u32 {
        self.in_use + self.idle_count()
    }

    fn close_expired(&mut self, now: Instant) {
        for idle in self.idle.values_mut() {
            while idle.pop_front_if(|closes_at| *closes_at <= now).is_some() {}
        }
    }

    /// Takes the most recently used idle connection of a caller. Returns whether there was one.
    fn take_idle(&mut self, caller: Option<Address>) -> bool {
        let Some(caller) = caller else { return false };
        let Some(idle) = self.idle.get_mut(&caller) else { return false };
        idle.pop_back().is_some()
    }
}

impl<'a> Step<'a> {
    /// Assigns a connection to an incoming request, reusing an idle one from the same caller if
    /// possible. Returns `false` if a new one would exceed `max_connections`.
    pub(super) fn accept_connection(&mut self, origin: WorkOrigin) -> bool {
        let Some(limit) = self.service.spec.max_connections else { return true };
        if !self.state.uses_connection(origin, self.service) {
            return true;
        }

        let connections = &mut self.state.connections;
        connections.close_expired(self.out.monotonic());
        let is_reused = connections.take_idle(origin.instance());
        let is_accepted = is_reused || connections.open_count() < limit;
        if is_accepted {
            connections.in_use += 1;
        }

        // Report the first rejection. Report recovery only somewhat below the limit, so that the
        // reports do not alternate with every connection.
        if !is_accepted && !connections.is_exhausted {
            connections.is_exhausted = true;
            self.report_impaired(AT_CONNECTION_LIMIT);
        } else if connections.is_exhausted
            && connections.open_count() * 10 <= limit * RECOVERED_TENTHS
        {
            connections.is_exhausted = false;
            self.report_recovered(AT_CONNECTION_LIMIT);
        }
        is_accepted
    }

    /// Returns a finished request's connection to its caller's pool. External clients have no pool,
    /// so their connections are closed.
    pub(super) fn free_connection(&mut self, origin: WorkOrigin) {
        if !self.state.uses_connection(origin, self.service) {
            return;
        }
        self.state.connections.in_use -= 1;

        let Some(caller) = origin.instance() else { return };
        let Some(spec) = self.caller_settings(caller) else { return };
        let idle = self.state.connections.idle.entry(caller).or_default();
        // The caller keeps at most as many idle connections as its pool holds.
        if idle.len() < spec.pool as usize {
            idle.push_back(self.out.monotonic() + spec.idle_timeout.unwrap_or(IDLE_TIMEOUT));
        }
    }

    /// Returns the settings with which `caller` calls this service.
    fn caller_settings(&self, caller: Address) -> Option<&'a DependencySpec> {
        let dependencies = &self.graph.service_of(caller)?.spec.depends_on;
        dependencies.get(&self.service.name)
    }

    pub(super) fn close_idle_connections(&mut self, caller: Address) {
        self.state.connections.idle.remove(&caller);
    }

    /// Tells dependencies that this instance has closed its connections to them. Only dependencies
    /// that have a connection limit are told.
    pub(super) fn disconnect_from_dependencies(&mut self) {
        for dependency in 0..self.service.dependency_count() {
            let callee = self.callee(dependency);
            if callee.spec.max_connections.is_none() {
                continue;
            }
            for instance in callee.instances() {
                self.out.send(instance, Message::Leaving);
            }
        }
    }
}
