//! The lines of a node's card that appear only when something is unusual, such as a long queue, a
//! transaction in doubt or a skewed clock.
//!
//! Each function returns `None` if its line does not apply. All but `queue` also do if the line
//! does not fit in `room` columns.
//!
//! A *card* is a node's box in the picture of a cluster. It shows either the node's log or, if
//! `has_facts`, lines from the protocol's own diagram.

use faultlab_lab::assessment::FaultEffect;
use faultlab_lab::session::backlogs::BACKLOG_MIN;
use faultlab_protocols::oracles::Subject;
use faultlab_sim::event_and_timer_text::format_duration as format_span;
use faultlab_sim::{EventKind, Instant, NodeSnapshot, ProcessState, Role, Span};
use faultlab_support::english;

use super::{NodeCards, PADDING, first_fitting, right_aligned};
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

/// The least length at which the queue of a node with a fault is shown. Others need `BACKLOG_MIN`.
const QUEUE_MIN: usize = 2;
/// The length at which an unbounded queue fills its bar.
const QUEUE_FULL: usize = 256;
/// The smallest clock offset that is shown.
const CLOCK_OFFSET_MIN: Span = Span::millis(1);

impl NodeCards<'_> {
    /// Lists what is unusual about a node, most important first.
    pub(super) fn notes(&self, node: &NodeSnapshot, room: usize) -> Vec<Spans> {
        let notes = [
            self.queue(node, room),
            self.lag(node, room),
            self.conflicting_value(node, room),
            self.in_doubt(node, room),
            self.pending_writes(node, room),
            self.outdated_role(node, room),
            self.clock_offset(node, room),
            self.version(node, room),
        ];
        notes.into_iter().flatten().collect()
    }

    /// Returns a bar that grows with a node's queue. It grows quickly at first, so that a short
    /// queue can be seen growing too.
    fn queue(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let length = node.inbox;
        let is_backlog = length >= BACKLOG_MIN;
        let is_notable = is_backlog || (length >= QUEUE_MIN && self.fault(node).is_some());
        if !is_notable {
            return None;
        }

        let service = self.run.session.scenario().service.as_ref();
        let capacity = service.map_or(QUEUE_FULL, |service| service.queue as usize).max(length);
        let number = length.to_string();
        // Reserve at least two digits and a gap, so that the bar keeps its scale from 9 to 10.
        let bar_width = room.saturating_sub("queue ".len() + number.len().max(2) + 1);
        let filled = (bar_width as f32 * (length as f32 / capacity as f32).sqrt()).ceil() as usize;

        let style = if is_backlog { StyleRole::Error } else { StyleRole::Text };
        let mut line =
            vec![(style, "queue ".to_owned()), (style, "■".repeat(filled.min(bar_width)))];
        match right_aligned(&line, &number, room, style) {
            Some(end) => line.push(end),
            // There is no room for a bar.
            None => line = vec![(style, format!("queue {number}"))],
        }
        Some(line)
    }

    /// Says how far a node is behind the most advanced ones: `2 blocks behind`.
    fn lag(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let frontier = self.diagram?.frontier.as_ref()?;
        let lag = *frontier.lags.get(node.address.index())?;
        if lag == 0 || !node.is_running() {
            return None;
        }
        let long = format!("{} behind", english::count(lag, frontier.unit));
        // A lag of one is not an error, because even in a healthy cluster some node is the last to
        // decide.
        let style = if lag > 1 { StyleRole::Error } else { StyleRole::Text };
        first_fitting(&[&long, &format!("{lag} behind")], room, style)
    }

    /// Names the value that a node got from a Byzantine node that equivocates. Applies only to
    /// cards that show a log.
    fn conflicting_value(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        if self.has_facts() {
            return None;
        }
        let conflict = self.summary.equivocation()?;
        let value = conflict.received.get(&node.address)?;
        // Once the logs have diverged, name the entry at which the node got the value.
        let long = if self.summary.is_forked() {
            format!("entry {}: {value}", conflict.sequence_number)
        } else {
            format!("was sent {value}")
        };
        // The two colours only tell the values apart. The first node's value need not be the
        // correct one.
        let matches_first_node = conflict.received.values().next() == Some(value);
        let style = if matches_first_node { StyleRole::Leader } else { StyleRole::Error };
        first_fitting(&[&long, &format!("got {value}"), value], room, style)
    }

    /// Marks a participant that has voted in a transaction and does not know its outcome.
    fn in_doubt(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        if !node.is_running() || self.has_facts() {
            return None;
        }
        let is_in_doubt = self.run.active_findings.iter().any(|finding| {
            finding.property == "in doubt" && finding.subject == Subject::Node(node.address)
        });
        if is_in_doubt { first_fitting(&["in doubt"], room, StyleRole::Error) } else { None }
    }

    /// Counts the disk writes that a fault keeps from being synced.
    fn pending_writes(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let effect = FaultEffect::from_fault(self.fault(node)?.spec());
        if effect != FaultEffect::PendingWrites || node.unsynced == 0 {
            return None;
        }
        let long = format!("{} pending", english::count(node.unsynced, "write"));
        first_fitting(&[&long, &format!("{} pending", node.unsynced)], room, StyleRole::Error)
    }

    /// Gives the last role of a crashed or paused node, or the old leader that a follower still
    /// follows.
    fn outdated_role(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let role = node.status.role;
        let name = self.run.terminology().role(role);
        match node.process_state {
            ProcessState::Down if role.is_leading() => {
                first_fitting(&[&format!("was {name}")], room, StyleRole::Muted)
            }
            ProcessState::Down => None,
            // A paused node's role could reveal the answer to a lesson's question.
            ProcessState::Paused if self.is_question_open => None,
            ProcessState::Paused if role.is_leading() && !self.is_leader(node) => {
                first_fitting(&[&format!("stale {name}")], room, StyleRole::Error)
            }
            ProcessState::Paused => first_fitting(&[name], room, StyleRole::Muted),
            ProcessState::Up => self.followed_old_leader(node, room),
        }
    }

    fn followed_old_leader(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let followed = node.status.leader?;
        let current = self.leader?.address;
        if node.status.role != Role::Follower || followed == current || followed == node.address {
            return None;
        }
        let short = format!("follows {followed}");
        first_fitting(&[&format!("still {short}"), &short], room, StyleRole::Error)
    }

    /// Shows by how much a node's clock is ahead or behind, if the node has a fault.
    fn clock_offset(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let offset = Span(node.clock_offset_us.unsigned_abs());
        if offset < CLOCK_OFFSET_MIN || self.fault(node).is_none() {
            return None;
        }
        let sign = if node.clock_offset_us < 0 { '-' } else { '+' };
        first_fitting(&[&format!("clock {sign}{}", format_span(offset))], room, StyleRole::Error)
    }

    /// Names a node's software version, if the scenario assigns versions.
    fn version(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        if !self.has_versions() {
            return None;
        }
        let version = &self.run.snapshot.locations.get(node.address.index())?.version;
        first_fitting(
            &[&format!("version {version}"), &format!("v{version}")],
            room,
            StyleRole::Text,
        )
    }

    fn has_versions(&self) -> bool {
        self.run.session.scenario().versions.is_some()
    }

    /// Returns a node's zone, version and crashes, from which the learner can work out what the
    /// failed nodes have in common. Applies only while a lesson's question is open, in a scenario
    /// with both zones and versions.
    pub(super) fn correlation_clues(&self, node: &NodeSnapshot, room: usize) -> Option<Vec<Spans>> {
        let location = self.run.snapshot.locations.get(node.address.index())?;
        if !self.is_question_open || !self.has_versions() || location.zone.is_empty() {
            return None;
        }
        let wordings = [", version ", ", v", " v"]
            .map(|separator| format!("zone {}{separator}{}", location.zone, location.version));
        let domains =
            first_fitting(&wordings.each_ref().map(String::as_str), room, StyleRole::Text)?;

        let mut lines = vec![domains];
        lines.extend(self.crashes(node, room + PADDING));
        Some(lines)
    }

    /// Says when a node crashed, or how often. That distinguishes one common cause from several
    /// independent ones, and from a crash loop.
    fn crashes(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let mut crashes = self.run.session.newest_records().filter(|record| {
            record.who == Some(node.address)
                && matches!(record.what, EventKind::StateChanged(ProcessState::Down))
        });
        let latest = format_span(crashes.next()?.at.since(Instant::ZERO));
        let [long, short] = match crashes.count() + 1 {
            1 => [format!("crashed at {latest}"), format!("at {latest}")],
            count => [format!("crashed {count} times"), format!("{count} crashes")],
        };
        first_fitting(&[&long, &short], room, StyleRole::Text)
    }
}
