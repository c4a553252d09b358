//! `World`: a typed wrapper around the kernel for one protocol and one client type.

use std::any::Any;
use std::marker::PhantomData;

use super::address::Address;
use super::client::Client;
use super::dyn_world::Sim;
use super::injection::fault_primitive::Input;
use super::kernel::host::protocol_host::ProtocolHost;
use super::kernel::host::type_erased_client::ClientHost;
use super::kernel::{Kernel, KernelSetup};
use super::model::disk::DiskSpec;
use super::model::failure_domains::Topology;
use super::model::network::Network;
use super::model::work_queue::Service;
use super::protocol::Protocol;
use super::rng::KeyedRng;
use super::state_views::{Inspection, RunningTimer, Utilisation, WorldSnapshot};
use super::time::Instant;
use super::trace::{EventId, TraceSink};

/// The initial configuration of a world.
#[derive(Clone, Debug)]
pub struct Setup<P: Protocol, C: Client> {
    /// The protocol, with its configuration.
    pub protocol: P,
    /// Each node's disk contents at first start. The length is the number of nodes.
    pub disks: Vec<Option<P::Stable>>,
    pub clients: Vec<C>,
    /// The health monitors. Like clients, they run outside the cluster, but they have their own
    /// kind of address.
    pub monitors: Vec<C>,
    /// The region, zone, rack and software version of each node.
    pub topology: Topology,
    /// Network behaviour without faults.
    pub network: Network,
    /// Disk behaviour without faults.
    pub disk: DiskSpec,
    /// Service times and queue limits.
    pub service: Service,
    /// The random seed.
    pub seed: u64,
}

/// A simulation of one protocol and its clients.
#[derive(Clone, Debug)]
pub struct World<P: Protocol, C: Client> {
    kernel: Kernel,
    types: PhantomData<(P, C)>,
}

impl<P: Protocol, C: Client> World<P, C> {
    /// Creates a world and starts its nodes at time zero, followed by its clients and monitors.
    pub fn new(setup: Setup<P, C>, sink: &mut TraceSink) -> Self {
        let Setup { protocol, disks, clients, monitors, topology, network, disk, service, seed } =
            setup;
        let node_count = disks.len();
        let program = ProtocolHost::new(protocol, disks, KeyedRng::new(seed));
        let kernel_setup = KernelSetup {
            node_count,
            program: Box::new(program),
            is_service_graph: P::SERVICES,
            client_count: clients.len() as u16,
            client_hosts: client_hosts(clients, monitors),
            topology,
            network,
            disk,
            queueing: service,
            seed,
        };
        World { kernel: Kernel::new(kernel_setup, sink), types: PhantomData }
    }

    /// Returns a node's protocol state, for tests and experiments that know the protocol's concrete
    /// type.
    pub fn state(&self, node: Address) -> &P::State {
        let program: &dyn Any = &*self.kernel.program;
        let host = program.downcast_ref::<ProtocolHost<P>>().expect("it runs this protocol");
        host.state(node.index())
    }

    /// Returns the state of a client, for tests and experiments that know its concrete type.
    pub fn client(&self, address: Address) -> &C {
        let client: &dyn Any = &*self.kernel.client_hosts[address.index()].client;
        client.downcast_ref().expect("its clients are of this type")
    }

    /// Turns a simulator-level safeguard, such as checksums or the watchdog, on or off. Returns
    /// whether a safeguard with this name exists.
    pub fn guard(&mut self, switch: &str, on: bool) -> bool {
        self.kernel.set_safeguard(switch, on)
    }
}

fn client_hosts<C: Client>(clients: Vec<C>, monitors: Vec<C>) -> Vec<ClientHost> {
    clients.into_iter().chain(monitors).map(ClientHost::new).collect()
}

impl<P: Protocol, C: Client> Sim for World<P, C> {
    fn kernel(&self) -> Option<&dyn Any> {
        Some(&self.kernel)
    }

    fn kernel_mut(&mut self) -> Option<&mut dyn Any> {
        Some(&mut self.kernel)
    }

    fn broken_invariant(&self) -> Option<(Address, &'static str)> {
        self.kernel.broken_invariant()
    }

    fn now(&self) -> Instant {
        self.kernel.now()
    }

    fn next_at(&self) -> Option<Instant> {
        self.kernel.next_at()
    }

    fn advance(&mut self, sink: &mut TraceSink) -> bool {
        self.kernel.advance(sink)
    }

    fn advance_to_record(&mut self, until: Instant, sink: &mut TraceSink) -> u64 {
        self.kernel.advance_to_record(until, sink)
    }

    fn apply(&mut self, at: Instant, input: &Input, sink: &mut TraceSink) {
        self.kernel.apply(at, input, sink);
    }

    fn pending_peak(&self) -> usize {
        self.kernel.pending_peak()
    }

    fn events(&self) -> u64 {
        self.kernel.events()
    }

    fn next_record(&self) -> EventId {
        self.kernel.next_record()
    }

    fn scene(&self) -> WorldSnapshot {
        self.kernel.scene()
    }

    fn inspect(&self, node: Address, rows: usize) -> Option<Inspection> {
        self.kernel.inspect(node, rows)
    }

    fn timers(&self, node: Address) -> Vec<RunningTimer> {
        self.kernel.timers(node)
    }

    fn utilisation(&self, node: Address) -> Option<Utilisation> {
        self.kernel.utilisation(node)
    }

    fn fork(&self) -> Box<dyn Sim> {
        self.kernel.fork()
    }

    fn reseed(&mut self, salt: u64) {
        self.kernel.reseed(salt);
    }

    fn digest(&self) -> u64 {
        self.kernel.digest()
    }

    fn event_digest(&self) -> u64 {
        self.kernel.event_digest()
    }
}
