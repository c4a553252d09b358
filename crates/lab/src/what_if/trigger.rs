//! Finds an action that activates a latent fault, by trying each in a copy of the run.
//!
//! A fault is *latent* until it changes the run. For example, a flipped bit does nothing until it
//! is read.
//!
//! The actions that act on a node directly use *manual mode*, in which the clock is stopped and
//! each command is a [`Sentence`].

use faultlab_protocols::faults::classes::crash_recovery;
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::script::Sentence;
use faultlab_sim::{Address, FaultId, ProcessState, Span};

use crate::assessment::FaultEffect;
use crate::{FaultStatus, RunCommand, Session};

/// How long a copy runs, in simulated time and in steps.
const PERIOD: Span = Span::secs(5);
const STEPS_MAX: u64 = 20_000;
/// The number of steps between two checks for the activation.
const STEPS_PER_SLICE: u64 = 250;
/// The node may lose its election, and a fault may spare a single request. So those actions are
/// tried up to `ATTEMPTS_MAX` times, at this interval.
const REPEAT_AFTER: Span = Span::millis(503);
const ATTEMPTS_MAX: u64 = 4;

/// What a user can do about the node that has a latent fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// Nothing: the fault acts by itself.
    Wait,
    /// Expires the node's timer, so that it starts an election.
    Elect,
    /// Sends a write to the node.
    Write,
    /// Sends a read to the node.
    Read,
    Restart,
    /// Crashes the leader, which is another node.
    Failover,
}

impl Trigger {
    /// In the order in which they are tried.
    pub const ALL: [Trigger; 6] = [
        Trigger::Wait,
        Trigger::Elect,
        Trigger::Write,
        Trigger::Read,
        Trigger::Restart,
        Trigger::Failover,
    ];

    /// Returns whether the fault on `node` is activated if this is done now.
    pub fn activates(self, session: &Session, fault: FaultId, node: Address) -> bool {
        let (attempts, period) = match self {
            Trigger::Elect | Trigger::Write | Trigger::Read => (ATTEMPTS_MAX, REPEAT_AFTER),
            Trigger::Wait | Trigger::Restart | Trigger::Failover => (1, PERIOD),
        };
        let mut run = session.clone();
        for _ in 0..attempts {
            if !self.try_apply(&mut run, node) {
                return false;
            }
            if run_until_active(&mut run, fault, period, STEPS_MAX / attempts) {
                // An election counts only if the node has won it.
                return self != Trigger::Elect || is_leader(&run, node);
            }
        }
        false
    }

    /// Carries out the action for `node`. Returns whether that was possible.
    fn try_apply(self, run: &mut Session, node: Address) -> bool {
        let client = Address::Client(1);
        match self {
            Trigger::Wait => true,
            // An election applies only if another node is the leader now.
            Trigger::Elect if is_leader(run, node) || run.snapshot().leader().is_none() => false,
            Trigger::Elect => try_manually(run, &Sentence::Fire { owner: node, timer: None }),
            Trigger::Write | Trigger::Read => {
                let writes = self == Trigger::Write;
                try_manually(run, &Sentence::Request { client, writes, key: 1, node })
            }
            Trigger::Restart => try_restart(run, node),
            Trigger::Failover => match run.snapshot().leader() {
                Some(leader) if leader != node => {
                    try_inject(run, FaultSpec::CrashStop { node: Target::Node(leader) })
                }
                _ => false,
            },
        }
    }
}

/// Runs for at most `period` and `steps_max`. Returns whether the fault has been activated.
fn run_until_active(run: &mut Session, fault: FaultId, period: Span, steps_max: u64) -> bool {
    let end = run.clock() + period;
    for _ in 0..steps_max / STEPS_PER_SLICE {
        let is_over = run.advance_to(end, STEPS_PER_SLICE);
        if is_over || run.activation_of(fault).is_some() {
            break;
        }
    }
    run.activation_of(fault).is_some()
}

fn is_leader(run: &Session, node: Address) -> bool {
    run.snapshot().leader() == Some(node)
}

fn try_inject(run: &mut Session, fault: FaultSpec) -> bool {
    if run.refusal(&fault).is_some() {
        return false;
    }
    run.apply(RunCommand::Inject { fault, heal_after: None });
    true
}

/// Stops the clock, carries out a command of manual mode, and starts the clock again. Returns false
/// for a service graph, and for a command that is invalid or would do nothing.
fn try_manually(run: &mut Session, command: &Sentence) -> bool {
    if run.scenario().is_service_graph() {
        return false;
    }
    run.apply(RunCommand::Script(Sentence::StopClock));
    if run.try_sentence(&command.to_string()).is_err() {
        return false;
    }
    run.apply(RunCommand::Script(command.clone()));
    run.apply(RunCommand::Script(Sentence::StartClock));
    true
}

/// Crashes and restarts a node or, if it is already down, heals the faults that crashed it.
fn try_restart(run: &mut Session, node: Address) -> bool {
    let Some(state) = run.snapshot().nodes.get(node.index()).map(|node| node.process_state) else {
        return false;
    };
    if state != ProcessState::Down {
        let fault = (crash_recovery::DISK_KEPT.make)(&Target::Node(node), run.scenario().nodes);
        return try_inject(run, fault);
    }

    for (fault, status) in run.faults() {
        let is_crash = FaultEffect::from_fault(&fault.spec) == FaultEffect::NodesDown;
        if is_crash && status != FaultStatus::Healed && run.targets_of(fault.id) == Some(&[node]) {
            run.apply(RunCommand::Heal(fault.id));
        }
    }
    true
}
