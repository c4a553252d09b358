//! A client for experiments that need no workload.

use faultlab_sim::{Client, ClientEvent, ClientOutbox};

/// A client that sends no requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Silent;

impl Client for Silent {
    fn boot(&mut self, _out: &mut ClientOutbox) {}

    fn step(&mut self, _event: ClientEvent, _out: &mut ClientOutbox) {}
}
