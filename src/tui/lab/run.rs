//! What every screen that shows a run needs of it: the session, its clock and the selection.

use faultlab_lab::assessment::Assessment;
use faultlab_lab::{Fault, FaultStatus, Milestone, RUN_MAX, Session};
use faultlab_protocols::oracles::{Finding, Signal};
use faultlab_sim::{Address, EventId, Instant, NodeSnapshot, Span, WorldSnapshot};

use super::playback_speed::PlaybackSpeed;
use crate::tui::overview::cluster::playback::CROSSING_US;
use crate::tui::views::view_inputs::{GLOW, Selection};

/// Playback stops after this many trace records, because record IDs have 32 bits.
const RECORDS_MAX: u32 = 4_000_000_000;
/// Maximum virtual time for which a message is on screen. Without this limit, each frame at a high
/// speed would read much of the trace.
const MESSAGE_LINGER_MAX: Span = Span::millis(600);

/// A session, how its clock plays, and what the user has selected in it.
#[derive(Debug)]
pub struct Run {
    pub(in crate::tui) session: Session,
    /// The nodes, links and messages at the session's position.
    pub snapshot: WorldSnapshot,
    /// The faults up to that position, each with its status.
    pub faults: Vec<(Fault, FaultStatus)>,

    /// Whether the clock is playing.
    pub running: bool,
    pub speed: PlaybackSpeed,
    /// The time that a jump into the future has yet to reach.
    pub(in crate::tui) jump: Option<Instant>,

    /// The target of the next fault. Without one, faults go to the leader or else the first node.
    pub selection: Selection,
    /// The node hit by the last fault that the user injected without selecting a target. It remains
    /// the default target while it runs, even after a failover.
    pub(crate) last_target: Option<Address>,
    /// The selected trace record, if any.
    pub event: Option<EventId>,

    /// Counts the refreshes, so that a screen which follows the run can tell that it has changed.
    revision: u64,
}

impl Run {
    /// Starts to play a session at the speed that suits its protocol.
    pub(super) fn new(session: Session) -> Run {
        Run {
            snapshot: session.snapshot(),
            faults: session.faults(),
            running: true,
            speed: PlaybackSpeed::fitting(session.scenario()),
            jump: None,
            selection: Selection::Nothing,
            last_target: None,
            event: None,
            revision: 0,
            session,
        }
    }

    /// Reads the snapshot and the faults again, after the session has changed.
    pub(super) fn refresh(&mut self) {
        self.snapshot = self.session.snapshot();
        self.faults = self.session.faults();
        self.revision += 1;
    }

    /// Returns whether the run has been refreshed since the last call with the same `seen`.
    pub(crate) const fn has_changed_since(&self, seen: &mut u64) -> bool {
        std::mem::replace(seen, self.revision) != self.revision
    }

    pub(crate) fn assessment(&self) -> Assessment<'_> {
        Assessment::with_scene(&self.session, &self.snapshot)
    }

    /// Returns whether the run has reached its maximum length. The limit exists because the client
    /// history that the oracles need grows with the run.
    pub(crate) fn is_over(&self) -> bool {
        let is_long = self.session.clock() >= Instant(RUN_MAX.0);
        is_long || self.session.next_record() > EventId(RECORDS_MAX)
    }

    /// Returns the least simulated time for which a message is on screen, so that the eye can
    /// follow it.
    pub(crate) fn glow(&self) -> Span {
        if self.running { self.speed.within(CROSSING_US).min(MESSAGE_LINGER_MAX) } else { GLOW }
    }

    /// Returns the leader with the highest epoch among the nodes that are not down.
    pub fn leader(&self) -> Option<Address> {
        self.snapshot.leader()
    }

    /// Returns whether any fault has not been healed.
    pub(crate) fn has_fault(&self) -> bool {
        self.faults.iter().any(|(_, status)| *status != FaultStatus::Healed)
    }

    /// Iterates over the faults that have not been healed, oldest first.
    pub(super) fn unhealed_faults(&self) -> impl DoubleEndedIterator<Item = &Fault> {
        let unhealed = self.faults.iter().filter(|(_, status)| *status != FaultStatus::Healed);
        unhealed.map(|(fault, _)| fault)
    }

    /// Iterates over the milestones (notable events, such as a fault or an election) before the
    /// current position, newest first.
    pub(super) fn past_milestones(&self) -> impl Iterator<Item = &Milestone> {
        let next_record = self.session.next_record();
        self.session.milestones().rev().skip_while(move |milestone| milestone.record >= next_record)
    }

    pub(crate) fn selected_finding(&self) -> Option<&Finding> {
        let mut raised = self.session.signals().filter_map(Signal::raised);
        raised.find(|finding| Some(finding.event) == self.event)
    }

    pub(crate) fn is_down(&self, node: Address) -> bool {
        self.snapshot.nodes.get(node.index()).is_some_and(NodeSnapshot::is_crashed)
    }

    /// Iterates over the nodes that are not down, which includes paused ones.
    pub(super) fn live_nodes(&self) -> impl Iterator<Item = &NodeSnapshot> {
        self.snapshot.nodes.iter().filter(|node| !node.is_crashed())
    }
}
