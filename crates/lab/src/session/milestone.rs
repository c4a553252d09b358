//! Milestones: notable events in a run that the user can jump to.
//!
//! Milestones are the markers on the timeline. They have three sources:
//!
//! - `Milestone::of_record`: a trace record, such as an election, a crash or an injection.
//! - `Milestone::of_gray_failures`: the start or end of a disagreement between clients and
//!   monitors.
//! - `Milestone::of_signal`: a *finding*, which is a violation reported by an *oracle* (a checker
//!   of one property).
//!
//! `Display` gives the text of a marker, such as `entry 7 is committed` or `n2 suspects n1`.

use std::fmt;

use faultlab_protocols::mechanisms;
use faultlab_protocols::oracles::failures::latency_slo;
use faultlab_protocols::oracles::state::observed_health::{Cell, Users};
use faultlab_protocols::oracles::{GroundTruth, Severity, Signal, Subject, display_names};
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, FaultId, Instant, Outcome, ProcessState,
    ProtocolEvent, Record, Role, Span,
};
use faultlab_support::english;
use imbl::OrdMap;

use super::command::describe_membership_change;
use super::outage_or_gray_failure;
use crate::Session;

/// The kind of notable event that a milestone marks, such as an election or a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// A node became leader.
    Election,
    /// A log entry was committed for the first time.
    Commit,
    /// A node began to suspect another, or a monitor changed its report on a node.
    Suspicion,
    /// A gray failure began or ended: clients see failures at a node that a monitor reports as
    /// healthy.
    Gray,
    /// A fault was injected or healed, or a switch was set.
    Input,
    /// A node's process state changed.
    ProcessState,
    /// An oracle found an error: a transient anomaly or an invariant violation.
    Error,
    /// An oracle found a failure or a stall.
    Failure,
}

impl Kind {
    /// Returns the symbol that marks this kind of event on the timeline.
    pub const fn glyph(self) -> char {
        match self {
            Kind::Election => '♛',
            Kind::Commit => '·',
            Kind::Suspicion => '?',
            Kind::Gray => '◐',
            Kind::Input => '▲',
            Kind::ProcessState => '↨',
            Kind::Error => '◆',
            Kind::Failure => '✗',
        }
    }
}

/// The event that a milestone marks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MilestoneEvent {
    /// A node became leader.
    Elected {
        /// The new leader.
        leader: Address,
        /// The new leader's role in its protocol, such as leader or primary.
        role: Role,
        /// The protocol's name for an epoch, such as `term`.
        epoch_name: &'static str,
        /// The number of the epoch (such as a Raft term) in which the node became leader.
        epoch: u64,
    },
    /// The log entry with this index was committed.
    Decided(u64),
    /// The first node suspects the second.
    Suspects(Address, Address),
    /// A monitor reported a node as unhealthy, or as healthy again.
    HealthChanged {
        /// The reporting monitor.
        monitor: Address,
        /// The node that the monitor's report is about.
        node: Address,
        /// Whether the monitor now reports the node as healthy.
        healthy: bool,
        /// The kind of health probe that the monitor used, such as `ping`.
        by: &'static str,
    },
    /// A node entered or left the gray state, in which clients see failures that monitors do not.
    Gray {
        /// The affected node.
        node: Address,
        /// The monitors whose health reports began or ceased to disagree with what clients see at
        /// the node. Each is paired with its kind of health probe, such as `ping`.
        monitors: Vec<(Address, &'static str)>,
        /// The node's new state as seen from outside: whether its clients see failures, and whether
        /// the monitors report it as unhealthy.
        is: Cell,
        /// How many client requests were made to the node, and how many of them failed.
        users: Users,
    },
    /// A fault was injected.
    Injected(FaultId),
    /// A fault was healed.
    Healed(FaultId),
    /// The named feature toggle was turned on (`true`) or off.
    Switched(&'static str, bool),
    /// A node's process state changed.
    StateChanged(Address, ProcessState),
    /// An oracle raised a finding with this property, severity and subject.
    Found(&'static str, Severity, Subject),
}

/// A notable event and its position in the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Milestone {
    /// Number of simulation steps from the start of the run to the event.
    pub steps: u64,
    /// Simulated time of the event.
    pub at: Instant,
    /// Id of the trace record of the event that this milestone marks.
    pub record: EventId,
    /// What happened, such as an election or a fault injection.
    pub event: MilestoneEvent,
}

/// A repeated suspicion or anomaly about a node gets no new timeline marker if it comes within this
/// time of the previous one.
const DEDUP_WINDOW: Span = Span::secs(1);
/// Takes the place of a property name when the report is a suspicion that a node has failed.
const SUSPICION: &str = "";

/// Deduplication state, so that many nodes reporting the same event produce one milestone.
#[derive(Clone, Debug, Default)]
pub(crate) struct MilestoneDedup {
    /// The highest log index that has been reported as committed.
    decided: u64,
    /// The latest epoch that had a leader.
    leader_epoch: u64,
    /// The time of the latest report about each node, keyed by (property name, node). The property
    /// name is the violated property's name, or `SUSPICION`.
    last_reports: OrdMap<(&'static str, Address), Instant>,
}

impl MilestoneDedup {
    /// Records that `property` was reported about `node`. Returns `false` if the same report was
    /// already made within the last `DEDUP_WINDOW`.
    fn insert_report(&mut self, property: &'static str, node: Address, now: Instant) -> bool {
        let previous = self.last_reports.insert((property, node), now);
        previous.is_none_or(|previous| now.since(previous) > DEDUP_WINDOW)
    }
}

impl Milestone {
    pub fn kind(&self) -> Kind {
        match &self.event {
            MilestoneEvent::Elected { .. } => Kind::Election,
            MilestoneEvent::Decided(_) => Kind::Commit,
            MilestoneEvent::Suspects(..) | MilestoneEvent::HealthChanged { .. } => Kind::Suspicion,
            MilestoneEvent::Gray { .. } => Kind::Gray,
            MilestoneEvent::Injected(_)
            | MilestoneEvent::Healed(_)
            | MilestoneEvent::Switched(..) => Kind::Input,
            MilestoneEvent::StateChanged(..) => Kind::ProcessState,
            MilestoneEvent::Found(_, Severity::Deviation | Severity::Breach, _) => Kind::Error,
            MilestoneEvent::Found(..) => Kind::Failure,
        }
    }

    /// Returns whether this milestone is a gray-failure or false-alarm finding about a node that
    /// was in fact crashed, paused, partitioned or just recovering, or reports a request as
    /// slow although it counts as rejected.
    pub fn is_mislabelled(&self, session: &Session) -> bool {
        let MilestoneEvent::Found(property, _, subject) = self.event else { return false };
        // A rejection that arrives late violates the latency SLO, but the UI counts it as rejected.
        if property == latency_slo::KIND.property {
            return matches!(
                session.record(self.record).map(|record| &record.what),
                Some(EventKind::Client(ClientReport::Returned {
                    outcome: Outcome::Busy | Outcome::Refused,
                    ..
                }))
            );
        }
        outage_or_gray_failure::was_plain_outage(session, property, subject, self.at)
    }

    /// Returns the milestone for a trace record, or `None` if the event is not notable or has
    /// already been reported.
    pub(super) fn of_record(
        record: &Record,
        steps: u64,
        truth: &GroundTruth,
        reported: &mut MilestoneDedup,
    ) -> Option<Milestone> {
        let who = record.who;
        let event = match &record.what {
            // Create an election milestone only if the leader's epoch is at least the newest one
            // reported. A restarted node may claim to be the leader of an older epoch, which is not
            // an election.
            EventKind::Noted(ProtocolEvent::Role { role, epoch })
                if role.is_leader_or_primary() && *epoch >= reported.leader_epoch =>
            {
                reported.leader_epoch = *epoch;
                MilestoneEvent::Elected {
                    leader: who?,
                    role: *role,
                    epoch_name: truth.epoch_name(),
                    epoch: *epoch,
                }
            }
            EventKind::Noted(ProtocolEvent::Decided { slot, .. }) if *slot > reported.decided => {
                reported.decided = *slot;
                MilestoneEvent::Decided(*slot)
            }
            EventKind::Noted(ProtocolEvent::Suspects(suspect)) => {
                let is_new = reported.insert_report(SUSPICION, *suspect, record.at);
                if !is_new {
                    return None;
                }
                MilestoneEvent::Suspects(who?, *suspect)
            }
            EventKind::Client(ClientReport::HealthChanged { node, healthy, by }) => {
                MilestoneEvent::HealthChanged { monitor: who?, node: *node, healthy: *healthy, by }
            }
            EventKind::Injected(fault) => MilestoneEvent::Injected(*fault),
            EventKind::Healed(fault) => MilestoneEvent::Healed(*fault),
            EventKind::Switched { switch, on } => MilestoneEvent::Switched(switch, *on),
            EventKind::StateChanged(process_state) => {
                MilestoneEvent::StateChanged(who?, *process_state)
            }
            _ => return None,
        };
        Some(Milestone { steps, at: record.at, record: record.id, event })
    }

    /// Returns a milestone for each node whose gray failure (clients see errors that monitors miss)
    /// began or ended with this record.
    pub(super) fn of_gray_failures(
        record: &Record,
        steps: u64,
        truth: &GroundTruth,
    ) -> Vec<Milestone> {
        // Only the reports of clients and monitors update `truth.observed_health()`. After any
        // other record, its list of changes is stale and would produce a duplicate milestone.
        let EventKind::Client(ClientReport::Saw(_) | ClientReport::HealthChanged { .. }) =
            record.what
        else {
            return Vec::new();
        };

        let health = truth.observed_health();
        let mut milestones: Vec<Milestone> = Vec::new();
        for change in health.changes() {
            // A `Cell` combines the views of the clients and of one monitor on a node's health.
            if change.was != Cell::Gray && change.is != Cell::Gray {
                continue;
            }
            let config = health.monitors().iter().find(|config| config.monitor == change.monitor);
            let Some(config) = config else { continue };
            let monitor = (config.monitor, config.probe);

            // If the previous milestone is for the same node and the same new state, add this
            // monitor to it instead of creating a second milestone.
            if let Some(previous) = milestones.last_mut()
                && let MilestoneEvent::Gray { node, monitors, is, .. } = &mut previous.event
                && *node == change.node
                && *is == change.is
            {
                monitors.push(monitor);
                continue;
            }

            let event = MilestoneEvent::Gray {
                node: change.node,
                monitors: vec![monitor],
                is: change.is,
                users: health.users(change.node),
            };
            milestones.push(Milestone { steps, at: record.at, record: record.id, event });
        }
        milestones
    }

    /// Creates a timeline marker if an oracle's `signal` reports a new finding. Returns `None` if
    /// it repeats a tolerated error, such as a false suspicion, that was just marked for that node.
    pub(super) fn of_signal(
        signal: &Signal,
        steps: u64,
        reported: &mut MilestoneDedup,
    ) -> Option<Milestone> {
        let Signal::Raised(finding) = signal else { return None };
        // Many peers may make the same mistake about one node. Mark only the first of them.
        if let Subject::Pair(_, node) = finding.subject
            && finding.grade == Severity::Deviation
        {
            let is_new = reported.insert_report(finding.property, node, finding.at);
            if !is_new {
                return None;
            }
        }

        let event = MilestoneEvent::Found(finding.property, finding.grade, finding.subject);
        Some(Milestone { steps, at: finding.at, record: finding.event, event })
    }
}

impl fmt::Display for Milestone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.event {
            MilestoneEvent::Elected { leader, role, epoch_name, epoch } => {
                write!(f, "{leader} is {} in {epoch_name} {epoch}", role.name())
            }
            MilestoneEvent::Decided(slot) => write!(f, "entry {slot} is committed"),
            MilestoneEvent::Suspects(node, suspect) => write!(f, "{node} suspects {suspect}"),
            MilestoneEvent::HealthChanged { monitor, node, healthy: true, by } => {
                write!(f, "{monitor} reports {node} healthy again ({by})")
            }
            MilestoneEvent::HealthChanged { monitor, node, healthy: false, by } => {
                write!(f, "{monitor} reports {node} unhealthy ({by})")
            }
            MilestoneEvent::Gray { node, monitors, is, users } => {
                write_gray_transition(f, *node, monitors, *is, *users)
            }
            MilestoneEvent::Injected(fault) => write!(f, "{fault} injected"),
            MilestoneEvent::Healed(fault) => write!(f, "{fault} healed"),
            MilestoneEvent::Switched(name, on) => write_switch(f, name, *on),
            MilestoneEvent::StateChanged(node, process_state) => {
                write!(f, "{node} is {}", process_state.name())
            }
            MilestoneEvent::Found(property, _, subject) => write_finding(f, property, *subject),
        }
    }
}

fn write_switch(f: &mut fmt::Formatter<'_>, switch: &str, on: bool) -> fmt::Result {
    if let Some(membership_change) = describe_membership_change(switch, on) {
        return f.write_str(membership_change);
    }
    let state = if on { "on" } else { "off" };
    write!(f, "{} switched {state}", mechanisms::setting_title(switch))
}

/// Writes the name of a violation and its subject, such as a node. If clients can observe the
/// violation, its failure class is written first.
fn write_finding(
    f: &mut fmt::Formatter<'_>,
    property: &'static str,
    subject: Subject,
) -> fmt::Result {
    let names = display_names::for_property(property);
    if let Some(class) = names.class {
        write!(f, "{}: ", class.title())?;
    }
    f.write_str(names.violation)?;
    match subject {
        Subject::World => Ok(()),
        Subject::Call(client, _) => write!(f, " ({client})"),
        subject => write!(f, " ({subject})"),
    }
}

/// Describes the start or end of a period in which clients see failures at a node but monitors
/// report it as healthy. The text avoids the word "gray", because an undetected crash looks the
/// same.
fn write_gray_transition(
    f: &mut fmt::Formatter<'_>,
    node: Address,
    monitors: &[(Address, &'static str)],
    is: Cell,
    users: Users,
) -> fmt::Result {
    let mut probes: Vec<&str> = monitors.iter().map(|(_, probe)| *probe).collect();
    probes.dedup();
    let verb = english::agree(probes.len(), "reports", "report");
    let probes = english::list(probes, "and");
    match is {
        Cell::Gray => {
            let Users { bad, all } = users;
            write!(f, "{bad} of {all} requests to {node} failed, but {probes} {verb} it healthy")
        }
        Cell::Detected => write!(f, "failure detected: {probes} {verb} {node} unhealthy"),
        Cell::Healthy | Cell::Alarm => write!(f, "clients no longer report failures at {node}"),
    }
}

#[cfg(test)]
mod tests {
    use faultlab_protocols::oracles::Bounds;
    use faultlab_sim::trace::Causes;
    use faultlab_sim::{CallId, Sample};

    use super::*;

    /// Applies client and monitor reports, one per millisecond, and returns the resulting
    /// gray-state milestones as text.
    fn gray_milestones(notes: &[(Address, ClientReport)]) -> Vec<String> {
        let mut truth = GroundTruth::new(3, &Bounds::default());
        let mut texts = Vec::new();
        for (k, (who, note)) in (1..).zip(notes) {
            let (at, id) = (Instant(k * 1_000), EventId(k as u32));
            let what = EventKind::Client(*note);
            let record = Record { at, id, who: Some(*who), because: Causes::new(), what };
            truth.observe(&record);
            let milestones = Milestone::of_gray_failures(&record, k, &truth);
            texts.extend(milestones.iter().map(ToString::to_string));
        }
        texts
    }

    #[test]
    fn a_stale_leader_is_not_an_election_milestone() {
        let truth = GroundTruth::new(3, &Bounds::default());
        let mut reported = MilestoneDedup::default();
        let mut leads = |number, epoch| {
            let what = EventKind::Noted(ProtocolEvent::Role { role: Role::Primary, epoch });
            let (who, because) = (Some(Address::Node(number)), Causes::new());
            let record = Record { at: Instant(1), id: EventId(1), who, because, what };
            Milestone::of_record(&record, 1, &truth, &mut reported).is_some()
        };
        assert_eq!([leads(1, 0), leads(2, 1), leads(1, 0), leads(3, 2)], [true, true, false, true]);
    }

    #[test]
    fn gray_transitions_are_reported_once_for_all_monitors() {
        let (n1, within) = (Address::Node(1), Span::millis(700));
        let [m1, m2, c1] = [Address::Monitor(1), Address::Monitor(2), Address::Client(1)];
        let saw =
            |answered| ClientReport::Saw(Sample { node: n1, took: Span::millis(9), answered });
        let judged = |healthy, by| ClientReport::HealthChanged { node: n1, healthy, by };
        let call = CallId { client: c1, serial: 1, attempt: 1 };
        let notes = [
            (m1, ClientReport::Watches { probe: "ping", within }),
            (m2, ClientReport::Watches { probe: "deep", within }),
            (c1, saw(true)),
            (c1, saw(false)),
            (c1, saw(false)),
            (m2, judged(false, "deep")),
            (m2, judged(true, "deep")),
            (c1, ClientReport::Avoided { call, node: n1, by: "ejection" }),
        ];
        assert_eq!(
            gray_milestones(&notes),
            [
                "2 of 3 requests to n1 failed, but ping and deep report it healthy",
                "failure detected: deep reports n1 unhealthy",
                "2 of 3 requests to n1 failed, but deep reports it healthy",
            ]
        );
    }
}
