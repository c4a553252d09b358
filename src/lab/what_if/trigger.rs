//! Finds an action that activates a latent fault, by trying each in a copy of the run.

use crate::faults::classes::crash_recovery;
use crate::faults::{FaultSpec, Target};
use crate::lab::assessment::FaultEffect;
use crate::lab::{FaultStatus, RunCommand, Session};
use crate::sim::script::Sentence;
use crate::sim::{Address, FaultId, ProcessState, Span};

/// How long a copy runs, in simulated time and in steps.
const PERIOD: Span = Span::secs(5);
const STEPS_MAX: u64 = 20_000;
const STEPS_PER_SLICE: u64 = 250;
/// An election can be lost, and a fault can spare a request, so these are repeated at this interval.
const REPEAT_AFTER: Span = Span::millis(503);
const TRIES_MAX: u64 = 4;

/// What a user can do about the node that has a latent fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// Nothing: the fault acts by itself.
    Wait,
    /// Lets its timeout expire, so that it becomes the leader.
    Elect,
    Write,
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
        let (tries, period) = match self {
            Trigger::Elect | Trigger::Write | Trigger::Read => (TRIES_MAX, REPEAT_AFTER),
            Trigger::Wait | Trigger::Restart | Trigger::Failover => (1, PERIOD),
        };
        let mut run = session.clone();
        for _ in 0..tries {
            if self.apply(&mut run, node).is_none() {
                return false;
            }
            if run_until_active(&mut run, fault, period, STEPS_MAX / tries) {
                return self != Trigger::Elect || leads(&run, node);
            }
        }
        false
    }

    fn apply(self, run: &mut Session, node: Address) -> Option<()> {
        let request =
            |writes| Sentence::Request { client: Address::Client(1), writes, key: 1, node };
        match self {
            Trigger::Wait => Some(()),
            Trigger::Elect if leads(run, node) || run.scene().leader().is_none() => None,
            Trigger::Elect => by_hand(run, &Sentence::Fire { who: node, timer: None }),
            Trigger::Write => by_hand(run, &request(true)),
            Trigger::Read => by_hand(run, &request(false)),
            Trigger::Restart => restart(run, node),
            Trigger::Failover => {
                let leader = run.scene().leader().filter(|leader| *leader != node)?;
                inject(run, FaultSpec::CrashStop { node: Target::Node(leader) })
            }
        }
    }
}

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

fn leads(run: &Session, node: Address) -> bool {
    run.scene().leader() == Some(node)
}

fn inject(run: &mut Session, fault: FaultSpec) -> Option<()> {
    if run.refusal(&fault).is_some() {
        return None;
    }
    run.apply(RunCommand::Inject { fault, heal_after: None });
    Some(())
}

/// Stops the clock, carries out a sentence, and starts the clock again.
fn by_hand(run: &mut Session, sentence: &Sentence) -> Option<()> {
    if run.scenario().services().is_some() {
        return None;
    }
    run.apply(RunCommand::say(&Sentence::Stop));
    run.try_sentence(&sentence.to_string()).ok()?;
    run.apply(RunCommand::say(sentence));
    run.apply(RunCommand::say(&Sentence::Resume));
    Some(())
}

fn restart(run: &mut Session, node: Address) -> Option<()> {
    if run.scene().nodes.get(node.index())?.life != ProcessState::Down {
        let fault = (crash_recovery::DISK_KEPT.make)(&Target::Node(node), run.scenario().nodes);
        return inject(run, fault);
    }
    for (fault, status) in run.faults() {
        let is_crash = FaultEffect::from_fault(&fault.spec) == FaultEffect::NodesDown;
        if is_crash && status != FaultStatus::Healed && run.targets_of(fault.id) == Some(&[node]) {
            run.apply(RunCommand::Heal(fault.id));
        }
    }
    Some(())
}
