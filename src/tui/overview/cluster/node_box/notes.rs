//! The lines of a node's card that appear only when something is unusual.

use super::{Nodes, append_right, first_fitting};
use crate::english;
use crate::lab::assessment::{BACKLOG_MIN, FaultEffect};
use crate::oracles::Subject;
use crate::sim::{EventKind, Instant, NodeSnapshot, ProcessState, Role};
use crate::tui::widgets::event_glyphs::span;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

/// The length from which the queue of a node with a fault is shown. Others show only a backlog.
const QUEUE_MIN: usize = 2;
/// The length at which an unbounded queue fills its bar.
const QUEUE_FULL: usize = 256;

impl Nodes<'_> {
    /// Returns a bar that grows with a node's queue. It grows quickly at first, so that a short
    /// queue can be seen growing too.
    fn queue(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let is_backlog = node.inbox >= BACKLOG_MIN;
        (is_backlog || node.inbox >= QUEUE_MIN && self.fault(node).is_some()).then_some(())?;
        let service = self.summary.moment.session.scenario().service.as_ref();
        let full = service.map_or(QUEUE_FULL, |it| it.queue as usize).max(node.inbox);
        let (length, style) =
            (node.inbox.to_string(), if is_backlog { StyleRole::Error } else { StyleRole::Text });
        let cells = room.saturating_sub("queue ".len() + length.len().max(2) + 1);
        let bar = (cells as f32 * (node.inbox as f32 / full as f32).sqrt()).ceil() as usize;
        let mut line = vec![(style, "queue ".to_owned()), (style, "■".repeat(bar.min(cells)))];
        let plain = vec![(style, format!("queue {length}"))];
        Some(if append_right(&mut line, &length, room, style) { line } else { plain })
    }

    fn lag(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let frontier = self.diagram?.frontier.as_ref().filter(|_| node.life == ProcessState::Up)?;
        let lag = *frontier.lags.get(node.address.index()).filter(|it| **it > 0)?;
        let wordings =
            [english::count(lag, frontier.unit), lag.to_string()].map(|it| format!("{it} behind"));
        // In a healthy cluster too, one node is the last to decide.
        let style = if lag > 1 { StyleRole::Error } else { StyleRole::Text };
        first_fitting(&[&wordings[0], &wordings[1]], room, style)
    }

    /// Returns a node's zone and version, if an open question may turn on what nodes share.
    pub(super) fn failure_domains(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let run = self.summary.moment;
        let place = run.scene.places.get(node.address.index()).filter(|it| !it.zone.is_empty())?;
        (self.is_question_open && run.session.scenario().versions.is_some()).then_some(())?;
        let wordings = [", version ", ", v", " v"]
            .map(|it| format!("zone {}{it}{}", place.zone, place.version));
        first_fitting(&wordings.each_ref().map(String::as_str), room, StyleRole::Text)
    }

    /// Says when a node crashed, or how often. That tells one cause from several, and from a crash loop.
    pub(super) fn crashes(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let records = self.summary.moment.session.newest_records();
        let mut crashes = records.filter(|it| {
            it.who == Some(node.address) && matches!(it.what, EventKind::Life(ProcessState::Down))
        });
        let at = span(crashes.next()?.at.since(Instant::ZERO));
        let wordings = match crashes.count() + 1 {
            1 => [format!("crashed at {at}"), format!("at {at}")],
            count => [format!("crashed {count} times"), format!("{count} crashes")],
        };
        first_fitting(&[&wordings[0], &wordings[1]], room + 2, StyleRole::Text)
    }

    /// Lists what is unusual about a node, most important first.
    pub(super) fn notes(&self, node: &NodeSnapshot, room: usize) -> Vec<Spans> {
        let mut notes = Vec::from_iter(self.queue(node, room));
        notes.extend(self.lag(node, room));
        let mut note = |wordings: &[&str], style: StyleRole| {
            notes.extend(first_fitting(wordings, room, style));
        };
        let (role, terms) = (node.glance.role, self.summary.moment.words());
        if let Some(conflict) = self.summary.equivocation().filter(|_| !self.has_facts())
            && let Some(value) = conflict.received.get(&node.address)
        {
            let entry = format!("entry {}: {value}", conflict.sequence_number);
            let long = if self.summary.is_forked() { entry } else { format!("was sent {value}") };
            let is_first = conflict.received.values().next() == Some(value);
            let style = if is_first { StyleRole::Leader } else { StyleRole::Error };
            note(&[&long, &format!("got {value}"), value], style);
        }
        let is_own = |subject| subject == Subject::Node(node.address);
        let mut findings = self.summary.moment.standing.iter();
        if node.life == ProcessState::Up
            && !self.has_facts()
            && findings.any(|it| it.property == "in doubt" && is_own(it.subject))
        {
            note(&["in doubt"], StyleRole::Error);
        }
        if self.fault(node).map(FaultEffect::from_fault) == Some(FaultEffect::PendingWrites)
            && node.unsynced > 0
        {
            let writes = english::count(node.unsynced, "write");
            note(
                &[&format!("{writes} pending"), &format!("{} pending", node.unsynced)],
                StyleRole::Error,
            );
        }
        let follows = node.glance.leader.filter(|leader| *leader != node.address);
        match (node.life, follows, self.leader) {
            (ProcessState::Down, ..) if role.leads() => {
                note(&[&format!("was {}", terms.role(role))], StyleRole::Muted);
            }
            (ProcessState::Paused, ..)
                if role.leads() && !self.is_question_open && !self.is_leader(node) =>
            {
                note(&[&format!("stale {}", terms.role(role))], StyleRole::Error);
            }
            (ProcessState::Paused, ..) if !self.is_question_open => {
                note(&[terms.role(role)], StyleRole::Muted);
            }
            (ProcessState::Up, Some(old), Some(leader))
                if old != leader.address && role == Role::Follower =>
            {
                note(
                    &[&format!("still follows {old}"), &format!("follows {old}")],
                    StyleRole::Error,
                );
            }
            _ => {}
        }
        if node.clock_offset_us.abs() >= 1_000 && self.fault(node).is_some() {
            let sign = if node.clock_offset_us < 0 { '-' } else { '+' };
            let offset = span(crate::sim::Span(node.clock_offset_us.unsigned_abs()));
            note(&[&format!("clock {sign}{offset}")], StyleRole::Error);
        }
        let run = self.summary.moment;
        let place = run.scene.places.get(node.address.index());
        if let Some(place) = place.filter(|_| run.session.scenario().versions.is_some()) {
            let wordings = ["version ", "v"].map(|label| format!("{label}{}", place.version));
            note(&[&wordings[0], &wordings[1]], StyleRole::Text);
        }
        notes
    }
}
