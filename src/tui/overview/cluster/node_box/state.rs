//! The lines that a node's box (`Card`) always has: its log and its main timer, or else the facts
//! that the protocol's diagram gives about it, such as `executed 37`.
//!
//! A candidate shows its votes in place of a timer. Throughout, `room` is the number of columns for
//! a line.

use faultlab_protocols::protocols::common::diagram::{Cell, Diagram, Fact};
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_sim::event_and_timer_text::timer_title;
use faultlab_sim::{NodeSnapshot, ProcessState, RunningTimer, Span};
use unicode_width::UnicodeWidthStr;

use super::super::diagram::table;
use super::{NodeCards, PADDING, log, right_aligned};
use crate::tui::overview::summary::quorum_counts::{self, Votes};
use crate::tui::widgets::spans::{Spans, width};
use crate::tui::widgets::theme::StyleRole;

/// The columns that a timer's full name must leave for its bar, and those that its short name must.
const BAR_USUAL_WIDTH: usize = 9;
const BAR_MIN_WIDTH: usize = 4;

impl NodeCards<'_> {
    /// Returns whether the cards show the protocol's facts, and not the log.
    pub(crate) fn has_facts(&self) -> bool {
        self.diagram.is_some()
    }

    /// Returns the number of lines that a card has while nothing is wrong.
    pub(crate) fn usual_lines(&self) -> u16 {
        // Without facts, there is one line for the log and one for the timer.
        let Some(diagram) = self.diagram else { return 2 };
        let nodes = self.run.snapshot.nodes.iter();
        nodes.map(|node| diagram.facts(node.address).len() as u16).max().unwrap_or(0).max(1)
    }

    /// Returns the state for a card that has `rows` rows inside its border, and `note_count`
    /// notes about anything unusual. Facts give up their rows to notes, but a log and a timer do
    /// not.
    pub(super) fn state_beside_notes(
        &self,
        node: &NodeSnapshot,
        room: usize,
        rows: usize,
        note_count: usize,
    ) -> Vec<Spans> {
        if self.has_facts() {
            self.state(node, room, rows.saturating_sub(note_count).max(1))
        } else if rows == 0 {
            vec![self.one_line_state(node, room)]
        } else {
            self.state(node, room, rows)
        }
    }

    /// Returns the protocol's facts in at most `rows` lines, or else the log and the timer.
    pub(super) fn state(&self, node: &NodeSnapshot, room: usize, rows: usize) -> Vec<Spans> {
        match self.diagram {
            Some(diagram) => self.facts(diagram, node, room, rows),
            None => self.log_and_timer(node, room, rows),
        }
    }

    /// Returns the diagram's facts about a node, below its votes or the timeout that playback is
    /// waiting for, if it has either.
    fn facts(
        &self,
        diagram: &Diagram,
        node: &NodeSnapshot,
        room: usize,
        rows: usize,
    ) -> Vec<Spans> {
        let mut lines = Vec::new();
        lines.extend(self.votes(node, room).or_else(|| self.awaited_timer_bar(node, room)));
        let facts = diagram.facts(node.address);
        lines.extend(
            facts.iter().filter_map(|fact| fact_line(fact, room + PADDING, node.process_state)),
        );
        lines.truncate(rows);
        lines
    }

    fn log_and_timer(&self, node: &NodeSnapshot, room: usize, rows: usize) -> Vec<Spans> {
        let mut lines = Vec::new();
        if rows > 1
            && let Some(log_and_terms) = self.log_with_terms(node, room)
        {
            lines.extend(log_and_terms);
        } else {
            lines.extend(self.log_line(node, room));
        }
        if node.is_running() {
            lines.extend(self.votes(node, room).or_else(|| self.timer_bar(node, room)));
        }
        lines
    }

    /// Returns the state of a card that is only a border, which has room for one line.
    fn one_line_state(&self, node: &NodeSnapshot, room: usize) -> Spans {
        self.votes(node, room + PADDING)
            .or_else(|| self.awaited_timer_bar(node, room))
            .unwrap_or_else(|| {
                self.epoch_and_log_length(node).join(&(StyleRole::Text, " ".to_owned()))
            })
    }

    /// Returns a node's epoch and the length of its log, such as `term 3` and `log 41`. While no
    /// node is past the first epoch, the log comes first.
    pub(super) fn epoch_and_log_length(&self, node: &NodeSnapshot) -> Vec<Spans> {
        let mut parts = Vec::new();
        let epoch = self.run.terminology().epoch(node.status.epoch);
        if !epoch.is_empty() {
            parts.push(epoch);
        }
        if self.run.session.facts().replicates_log {
            parts.push(format!("log {}", log::effective_length(node, self.leader)));
        }

        let is_first_epoch = self.run.snapshot.nodes.iter().all(|other| other.status.epoch <= 1);
        if is_first_epoch {
            parts.reverse();
        }
        parts.into_iter().map(|part| vec![(StyleRole::Muted, part)]).collect()
    }

    /// Returns a candidate's votes: `votes ■■□□□ needs 3`.
    fn votes(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let Votes { have, need, all, .. } = quorum_counts::votes_for(self.summary, node)?;
        let mut line = vec![
            (StyleRole::Muted, "votes ".to_owned()),
            (StyleRole::Leader, "■".repeat(have)),
            (StyleRole::Muted, "□".repeat(all - have)),
        ];
        let quorum = [format!("needs {need}"), format!("{have}/{need}")]
            .iter()
            .find_map(|wording| right_aligned(&line, wording, room, StyleRole::Text));
        line.extend(quorum);
        (width(&line) <= room).then_some(line)
    }

    /// Returns a bar for a node's main timer, which drains as the timer nears expiry.
    fn timer_bar(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let awaited = self.summary.waiting_timer(node.address);
        // Prefer the timer that playback is waiting for, such as the election timeout after the
        // leader has crashed. Otherwise choose by `TimerKind`, and of two of one kind the one that
        // expires first.
        let timer = awaited.or_else(|| {
            self.run.session.timers(node.address).into_iter().min_by_key(TimerKind::of)
        })?;
        let kind = TimerKind::of(&timer);

        let full_name = timer_title(timer.name);
        let name = if full_name.width() + BAR_USUAL_WIDTH <= room {
            full_name
        } else if kind.label().width() + BAR_MIN_WIDTH <= room {
            kind.label()
        } else {
            return None;
        };

        let is_timeout = kind == TimerKind::Timeout || awaited.is_some();
        let style = if is_timeout { BarStyle::Timeout } else { BarStyle::Plain };
        let bar_width = (room - name.width() - 1) as u64;
        let elapsed = self.summary.ago(timer.started);
        let mut line = vec![(StyleRole::Muted, format!("{name} "))];
        line.extend(draining_bar(elapsed, timer.due.since(timer.started), bar_width, style));
        Some(line)
    }

    /// Returns the bar of the timeout that the lab is waiting to show, if this node has that timer.
    fn awaited_timer_bar(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        self.summary.waiting_timer(node.address)?;
        // If the bar does not fit, let it use the card's padding too.
        self.timer_bar(node, room).or_else(|| self.timer_bar(node, room + PADDING))
    }
}

/// Returns the line for a fact. Shortens its label to the first word if it is wider than `room`.
fn fact_line(fact: &Fact, room: usize, process_state: ProcessState) -> Option<Spans> {
    let mut line = labelled(&fact.label, &fact.value);
    if width(&line) > room {
        let (first_word, _) = fact.label.split_once(' ')?;
        line = labelled(first_word, &fact.value);
    }
    if process_state == ProcessState::Down {
        for (style, _) in &mut line {
            *style = StyleRole::Border;
        }
    }
    (width(&line) <= room).then_some(line)
}

fn labelled(label: &str, value: &Cell) -> Spans {
    let mut line = table::line(value);
    if !label.is_empty() {
        line.insert(0, (StyleRole::Muted, format!("{label} ")));
    }
    line
}

/// The kinds of timer, in the order in which a card prefers them. Those that detect failures come
/// first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum TimerKind {
    Timeout,
    Lease,
    Heartbeat,
    Other,
}

impl TimerKind {
    fn of(timer: &RunningTimer) -> TimerKind {
        use faultlab_protocols::protocols::facts::TimerPurpose as P;
        match TimerPurpose::of(timer.name) {
            Some(P::Election | P::View | P::Silence | P::Step | P::Votes) => TimerKind::Timeout,
            Some(P::GrantedLease | P::Lease) => TimerKind::Lease,
            Some(P::Heartbeat) => TimerKind::Heartbeat,
            _ => TimerKind::Other,
        }
    }

    const fn label(self) -> &'static str {
        match self {
            TimerKind::Timeout => "timeout",
            TimerKind::Lease => "lease",
            TimerKind::Heartbeat => "heartbeat",
            TimerKind::Other => "timer",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum BarStyle {
    Plain,
    /// The bar has the colour of an error during its last third.
    Timeout,
}

/// Returns a bar of `width` columns that shows how much of `duration` is left.
pub(in super::super) fn draining_bar(
    elapsed: Span,
    duration: Span,
    width: u64,
    style: BarStyle,
) -> Spans {
    let drained = (elapsed.0 * width / duration.0.max(1)).min(width);
    let filled = width - drained;
    let is_urgent = style == BarStyle::Timeout && filled * 3 <= width;
    vec![
        (if is_urgent { StyleRole::Error } else { StyleRole::Text }, "━".repeat(filled as usize)),
        (StyleRole::Border, "─".repeat(drained as usize)),
    ]
}
