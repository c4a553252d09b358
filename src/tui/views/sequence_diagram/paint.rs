//! Draws the sequence diagram: lifelines, message arrows, event markers and captions.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::build_rows::{DiagramRow, Message, RowContent};
use super::captions;
use super::columns::{Column, Columns};
use super::node_states::StateHistory;
use super::quorum_counts::QuorumCount;
use super::select_rows::{Line, is_crash};
use super::trace_window::TraceWindow;
use crate::lab::text::service_events::is_service_graph;
use crate::lab::trace_queries::pair_sends_and_deliveries::{DropPoint, End, MessagePath};
use crate::sim::{
    Address, ClientReport, EventId, EventKind, Instant, ProcessState, ProtocolEvent, Record, Role,
};
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};

use crate::sim::collections::Sort;
use crate::tui::widgets::styled_row;
use crate::tui::widgets::theme::StyleRole;

/// Maximum number of votes or acknowledgements drawn as squares. Larger counts are shown as
/// numbers.
const SQUARES_MAX: usize = 7;
/// Two lines of legend that explain how message labels abbreviate a written value, such as `5b`.
const VALUE_LEGEND: [&str; 2] = ["e.g. 5b = written by", "request 5 of c2"];

/// The context for drawing one diagram.
pub(super) struct Painter<'a> {
    pub(super) window: &'a TraceWindow<'a>,
    pub(super) diagram_rows: &'a [DiagramRow<'a>],
    pub(super) history: &'a StateHistory,
    pub(super) columns: &'a Columns,
    pub(super) options: &'a ViewOptions<'a>,
    /// The id of the trace record in the selected row, if any.
    pub(super) selected: Option<EventId>,
    pub(super) area: Rect,
    pub(super) buf: &'a mut Buffer,
}

impl Painter<'_> {
    /// Draws a glyph if it lies inside the area.
    fn glyph(&mut self, x: u16, y: u16, glyph: char, style: StyleRole) {
        if self.area.contains((x, y).into()) {
            let glyph = if self.options.theme.ascii { ascii(glyph) } else { glyph };
            styled_row::glyph((x, y), glyph, style, self.options.theme, self.buf);
        }
    }

    /// Writes text at a position, clipped to the area. Returns the x coordinate after it.
    fn put(&mut self, x: u16, y: u16, text: &str, style: StyleRole) -> u16 {
        let mut x = x;
        for letter in text.chars() {
            self.glyph(x, y, letter, style);
            x += 1;
        }
        x
    }

    /// Draws the column headers, each with the node's state below it.
    pub(super) fn draw_headers(&mut self, hits: &mut Vec<Hit>) {
        let (y, distance) = (self.area.y, self.columns.spacing);
        for (column, x) in &self.columns.lifelines {
            let (name, who) = match column {
                Column::Clients(1) => ("client".to_owned(), Some(Address::Client(1))),
                Column::Clients(_) => ("clients".to_owned(), None),
                Column::Monitors => ("monitor".to_owned(), None),
                Column::Node(node) => {
                    (self.options.theme.tell(node.to_string()).into_owned(), Some(*node))
                }
                Column::Others(left) => (styled_row::count(*left, "other"), None),
            };
            let (state, style) = match column {
                Column::Node(node) => self.state_label(*node),
                _ => (String::new(), StyleRole::Muted),
            };
            let is_healthy = matches!(style, StyleRole::Muted | StyleRole::Leader);
            let named = if is_healthy { StyleRole::Title } else { style };
            match column {
                // `Others` stands for the nodes that do not fit. It is the rightmost lifeline, so
                // let its name extend to the right instead of centring it.
                Column::Others(_) => _ = self.put(x - 1, y, &name, named),
                _ => self.centred(*x, y, &name, named),
            }
            self.centred(*x, y + 1, label_if_fits(&state, style, distance), style);
            if let Some(who) = who {
                let target = Selection::Member(who);
                let left = x.saturating_sub(distance / 2);
                let place = Rect { x: left, y, width: distance, height: 2 };
                if self.options.target == target {
                    let name = Rect { x: x.saturating_sub(1), y, width: 3, height: 1 };
                    styled_row::select(name, self.options.theme, self.buf);
                }
                hits.push(Hit { area: place.intersection(self.area), pane: Pane::Grid, target });
            }
        }
        self.draw_legend();
    }

    /// Draws the legend for abbreviated values such as `5b` to the right of the column headers, if
    /// there is room.
    fn draw_legend(&mut self) {
        let is_clients = |(column, _): &(Column, u16)| matches!(column, Column::Clients(_));
        let width = VALUE_LEGEND.iter().map(|line| line.width() as u16).max().unwrap_or(0);
        let x = self.columns.caption_x.max(self.area.right().saturating_sub(width));
        let place = Rect::new(x.saturating_sub(1), self.area.y, width + 1, 2);
        let is_blank = |at| self.buf.cell(at).is_some_and(|cell| cell.symbol() == " ");
        let is_free = place.right() <= self.area.right() && place.positions().all(is_blank);
        let has_values = self.window.shows_values && !is_service_graph(self.window.terminology);
        if is_free && has_values && self.columns.lifelines.iter().any(is_clients) {
            for (y, line) in (place.y..).zip(VALUE_LEGEND) {
                self.put(x, y, line, StyleRole::Muted);
            }
        }
    }

    fn centred(&mut self, x: u16, y: u16, text: &str, style: StyleRole) {
        let left = x.saturating_sub((text.width() as u16).saturating_sub(1) / 2);
        let left = left.min(self.area.right().saturating_sub(text.width() as u16));
        self.put(left, y, text, style);
    }

    /// Returns a one-word label for a node's state at the end of the diagram.
    fn state_label(&self, node: Address) -> (String, StyleRole) {
        let node_state = self.history.before(node, self.window.until);
        let scene = self.window.snapshot.nodes.iter().find(|other| other.address == node);
        let status = scene.map(|node| node.glance).unwrap_or_default();
        match node_state.process_state {
            ProcessState::Down => return ("DOWN".to_owned(), StyleRole::Active),
            ProcessState::Paused => return ("PAUSED".to_owned(), StyleRole::Active),
            ProcessState::Up => {}
        }
        if node_state.leader_since.is_some() {
            if self.history.is_stale(node, self.window.until) {
                return ("STALE".to_owned(), StyleRole::Error);
            }
            let role = if status.role.is_alone() { status.role } else { Role::Leader };
            return (self.window.terminology.role(role).to_uppercase(), StyleRole::Leader);
        }
        let own = self.window.terminology.roles.iter().find(|(role, _)| *role == status.role);
        match status.role {
            _ if !self.window.ends_at_present => (String::new(), StyleRole::Muted),
            _ if own.is_some() => {
                (self.window.terminology.role(status.role).to_owned(), StyleRole::Muted)
            }
            Role::Candidate | Role::PreCandidate => ("CANDIDATE".to_owned(), StyleRole::Title),
            Role::Member | Role::Listener => (String::new(), StyleRole::Muted),
            role => (role.word().to_owned(), StyleRole::Muted),
        }
    }

    /// Draws one row of every lifeline, showing each node's state just after the trace record
    /// `after`.
    pub(super) fn lifelines(&mut self, after: EventId, row: u16, folded: bool) {
        for (column, x) in &self.columns.lifelines {
            let (glyph, style) = self.lifeline_glyph(column, after, folded);
            self.glyph(*x, row, glyph, style);
        }
    }

    /// Returns the glyph and style for a lifeline, which show whether its node is running, paused,
    /// crashed or the leader.
    fn lifeline_glyph(&self, column: &Column, after: EventId, folded: bool) -> (char, StyleRole) {
        let (node_state, style) = match column {
            Column::Node(node) if self.history.is_stale(*node, after) => {
                (self.history.after(*node, after), StyleRole::Error)
            }
            Column::Node(node) => (self.history.after(*node, after), StyleRole::Leader),
            _ => (super::node_states::NodeState::default(), StyleRole::Border),
        };
        match (node_state.process_state, node_state.leader_since) {
            (ProcessState::Down, _) => (' ', StyleRole::Border),
            (_, Some(_)) if folded => ('┊', style),
            _ if folded => ('┊', StyleRole::Border),
            (ProcessState::Paused, _) => ('‖', StyleRole::Active),
            (ProcessState::Up, Some(_)) => ('┃', style),
            (ProcessState::Up, None) => ('│', StyleRole::Border),
        }
    }

    /// Draws a row and makes it clickable.
    pub(super) fn draw_clickable_line(&mut self, line: &Line<'_>, row: u16, hits: &mut Vec<Hit>) {
        match line {
            Line::Blank(after) => self.lifelines(*after, row, false),
            Line::Fold(fold) => {
                self.lifelines(fold.after, row, true);
                let room = usize::from(self.area.right().saturating_sub(self.columns.caption_x));
                let caption = fold.text(self.diagram_rows);
                self.put(
                    self.columns.caption_x,
                    row,
                    &styled_row::clip(&caption, room),
                    StyleRole::Muted,
                );
            }
            Line::DiagramRow(diagram_row) => {
                self.lifelines(diagram_row.record, row, false);
                self.draw_row(diagram_row, row);
            }
        }
        let Some(id) = line.record(self.diagram_rows, self.window) else { return };
        let place = Rect { y: row, height: 1, ..self.area };
        let is_selected = matches!(line, Line::DiagramRow(_)) && self.selected == Some(id);
        if is_selected {
            let caption_area = self.columns.caption_x.min(place.right());
            let caption_area =
                Rect { x: caption_area, width: place.right() - caption_area, ..place };
            styled_row::select(caption_area, self.options.theme, self.buf);
        }
        // One row can represent several trace records, such as a message's send and its delivery. A
        // click on a row that is already selected must not switch to another of its records.
        let id = self.options.event.filter(|_| is_selected).unwrap_or(id);
        hits.push(Hit { area: place, pane: Pane::Grid, target: Selection::Record(id) });
    }

    fn draw_row(&mut self, diagram_row: &DiagramRow<'_>, row: u16) {
        let caption_area = self.window.terminology;
        let ((style, alternatives), count) = match &diagram_row.content {
            RowContent::Message(message) => {
                self.message(message, diagram_row.record, row);
                (captions::message_captions(message, self.window), message.count)
            }
            RowContent::LocalEvent(record) => {
                self.local_event(record, row);
                let (style, caption) = captions::local_event_caption(record, caption_area);
                ((style, vec![self.window.values.rename(&caption)]), None)
            }
            RowContent::Annotation(remark) => {
                for who in &remark.marked_lifelines {
                    let x = self.columns.x(*who);
                    x.into_iter().for_each(|x| self.glyph(x, row, '▲', remark.style));
                }
                ((remark.style, remark.captions.clone()), None)
            }
        };
        if matches!(&diagram_row.content, RowContent::Message(message) if message.is_in_flight()) {
            self.put(self.area.x + 1, row, "now", StyleRole::Title);
        } else {
            let at = format_time(diagram_row.at);
            let x = self.area.x + 7_u16.saturating_sub(at.len() as u16);
            self.put(x, row, &at, StyleRole::Muted);
        }
        let x = match count {
            Some(count) => self.draw_vote_squares(count, row) + 2,
            None => self.columns.caption_x,
        };
        let room = usize::from(self.area.right().saturating_sub(x));
        let alternatives = alternatives.iter().map(|caption| self.options.theme.tell(caption));
        self.put(x, row, &styled_row::first_fit(alternatives, room), style);
    }

    /// Draws votes or acknowledgements as squares, or as a number if there are many.
    fn draw_vote_squares(&mut self, count: QuorumCount, row: u16) -> u16 {
        let (x, QuorumCount { received, total, .. }) = (self.columns.caption_x, count);
        if total > SQUARES_MAX {
            return self.put(x, row, &format!("{received} of {total}"), StyleRole::Leader);
        }
        let x = self.put(x, row, &"■".repeat(received), StyleRole::Leader);
        self.put(x, row, &"□".repeat(total.saturating_sub(received)), StyleRole::Border)
    }

    /// Draws the marker of a local event on its lifeline.
    fn local_event(&mut self, record: &Record, row: u16) {
        let Some(x) = record.who.and_then(|who| self.columns.x(who)) else { return };
        let (glyph, style) = match &record.what {
            EventKind::Life(ProcessState::Down) => {
                return self.centred(x, row, "╳╳╳", StyleRole::Active);
            }
            EventKind::Fired { .. } => ('◆', StyleRole::Title),
            EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_alone() => {
                ('★', StyleRole::Leader)
            }
            EventKind::Noted(ProtocolEvent::Decided { .. }) => ('✓', StyleRole::Leader),
            EventKind::Noted(ProtocolEvent::Suspects(_) | ProtocolEvent::Buries(_)) => {
                ('?', StyleRole::Title)
            }
            EventKind::Client(ClientReport::GaveUp { .. }) => ('╳', StyleRole::Failure),
            _ => return,
        };
        self.glyph(x, row, glyph, style);
    }

    /// Draws a large X at each crash, if the adjacent rows are blank.
    pub(super) fn draw_crash_marks(&mut self, lines: &[Line<'_>], top: u16) {
        for (row, line) in (top..).zip(lines) {
            let Line::DiagramRow(diagram_row) = line else { continue };
            let place = usize::from(row - top);
            let free = |place: Option<usize>| {
                place
                    .and_then(|place| lines.get(place))
                    .is_some_and(|line| matches!(line, Line::Blank(_)))
            };
            if !is_crash(diagram_row) || !free(place.checked_sub(1)) || !free(Some(place + 1)) {
                continue;
            }
            let RowContent::LocalEvent(Record { who: Some(who), .. }) = &diagram_row.content else {
                continue;
            };
            let Some(x) = self.columns.x(*who) else { continue };
            let rows = if self.options.theme.ascii {
                ["\\   /", "  X  ", "/   \\"]
            } else {
                ["▀▄ ▄▀", "  █  ", "▄▀ ▀▄"]
            };
            for (row, text) in (row - 1..).zip(rows) {
                self.put(x.saturating_sub(2), row, text, StyleRole::Active);
            }
        }
    }

    /// Draws a message from its sender to all its receivers.
    fn message(&mut self, message: &Message<'_>, record: EventId, row: u16) {
        let Some(from) = self.columns.x(message.from) else { return };
        let (names, payload) = captions::names_and_payload(message, self.window);
        let with_payload = payload
            .iter()
            .flat_map(|payload| names.iter().map(move |name| format!("{name} {payload}")));
        let labels: Vec<String> = with_payload.chain(names.clone()).collect();
        for right in [false, true] {
            let reached = message.receivers.iter().filter_map(|one| {
                let x = self.columns.x(one.to)?;
                (x != from && (x > from) == right).then_some((x, *one))
            });
            let mut reached: Vec<(u16, MessagePath)> = reached.collect();
            reached.order_by_key(|(x, _)| x.abs_diff(from));
            if !reached.is_empty() {
                self.arrows(from, right, &reached, &labels, (record, row));
            }
        }
        self.glyph(from, row, '●', StyleRole::Text);
    }

    /// Draws the arrows to all receivers on one side of the sender.
    fn arrows(
        &mut self,
        from: u16,
        right: bool,
        reached: &[(u16, MessagePath)],
        labels: &[String],
        (record, row): (EventId, u16),
    ) {
        let near = |x: u16, cells: u16| if right { x - cells } else { x + cells };
        let ends: Vec<(u16, char, bool)> = reached
            .iter()
            .map(|(x, one)| {
                let is_down = self.is_down(one.to, record);
                match one.end {
                    End::Lost { .. } if is_down => (*x, '╳', true),
                    End::Lost { place: DropPoint::Sender, .. } => (near(from, 0), '╳', true),
                    End::Lost { .. } if reached.len() == 1 => (near(*x, 3), '╳', true),
                    End::Lost { .. } => (near(*x, 1), '╳', true),
                    End::Open { .. } => {
                        let whole = x.abs_diff(from).saturating_sub(2);
                        let gone =
                            one.gone(self.window.snapshot.now, u64::from(whole)).unwrap_or(0);
                        let gone = gone as u16 + 1;
                        (if right { from + gone } else { from - gone }, arrowhead(right), false)
                    }
                    End::Arrived { .. } => (near(*x, 1), arrowhead(right), false),
                }
            })
            .collect();
        // If several copies of a broadcast are still in flight, draw an arrowhead only for the one
        // furthest from the sender.
        let ahead = ends.iter().map(|(x, ..)| x.abs_diff(from)).max();
        let ends = ends
            .into_iter()
            .zip(reached)
            .filter(|((x, ..), (_, one))| one.ended().is_some() || Some(x.abs_diff(from)) == ahead);
        let ends: Vec<(u16, char, bool)> = ends.map(|(end, _)| end).collect();
        let far = ends.iter().map(|(x, ..)| *x).max_by_key(|x| x.abs_diff(from)).unwrap_or(from);
        let receiver_xs: Vec<u16> = reached.iter().map(|(x, _)| *x).collect();
        self.draw_shaft(from, far, &receiver_xs, record, row);
        for (x, glyph, lost) in ends {
            let x = if x == from { if right { from + 1 } else { from - 1 } } else { x };
            self.glyph(x, row, glyph, if lost { StyleRole::Active } else { StyleRole::Muted });
        }
        self.label(from, far, &receiver_xs, labels, row);
    }

    fn is_down(&self, who: Address, record: EventId) -> bool {
        who.is_node() && self.history.after(who, record).process_state == ProcessState::Down
    }

    /// Draws a message's line, crossing the lifelines that it passes.
    fn draw_shaft(&mut self, from: u16, to: u16, receiver_xs: &[u16], record: EventId, row: u16) {
        for x in from.min(to)..=from.max(to) {
            let column = self.columns.lifelines.iter().find(|(_, other)| *other == x);
            let glyph = match column.map(|(column, _)| self.lifeline_glyph(column, record, false).0)
            {
                Some(_) if receiver_xs.contains(&x) && x != to => continue,
                Some('│') => '┼',
                Some('┃') => '╂',
                _ => '─',
            };
            self.glyph(x, row, glyph, StyleRole::Border);
        }
    }

    /// Writes the first of `labels` that fits on a message's arrow, as near to the sender as
    /// possible. If none fits between two adjacent lifelines, a label may cover the lifeline of a
    /// node that the arrow only passes.
    fn label(&mut self, from: u16, to: u16, receiver_xs: &[u16], labels: &[String], row: u16) {
        let all: Vec<u16> = self.columns.lifelines.iter().map(|(_, x)| *x).collect();
        for stops in [&all[..], receiver_xs] {
            if labels.iter().any(|label| self.try_label((from, to), stops, receiver_xs, label, row))
            {
                return;
            }
        }
    }

    /// Writes a label on a message's arrow, between two neighbouring lifelines whose x coordinates
    /// are in `stops`. Returns `false` if no such gap is wide enough.
    fn try_label(
        &mut self,
        (from, to): (u16, u16),
        stops: &[u16],
        receiver_xs: &[u16],
        word: &str,
        row: u16,
    ) -> bool {
        let (low, high) = (from.min(to), from.max(to));
        let mut stops = stops.to_vec();
        stops.retain(|x| *x > low && *x < high);
        stops.extend([low, high]);
        stops.sort_unstable();
        let width = word.width() as u16;
        let mut gaps: Vec<(u16, u16)> = stops.windows(2).map(|pair| (pair[0], pair[1])).collect();
        if to < from {
            gaps.reverse();
        }
        // `free` takes the x coordinates of two lifelines and returns the (start, width) of the
        // space between them. It leaves one cell for the arrowhead if the message ends at one of
        // them.
        let free = |(left, right): (u16, u16)| {
            let left = left + 1 + u16::from(receiver_xs.contains(&left) && to < from);
            let right = right - u16::from(receiver_xs.contains(&right) && to > from);
            (left, right.saturating_sub(left))
        };
        let gap = gaps.into_iter().map(free).find(|(_, room)| *room >= width);
        if let Some((left, room)) = gap {
            self.put(left + (room - width).div_ceil(2), row, word, StyleRole::Text);
        }
        gap.is_some()
    }
}

const fn arrowhead(right: bool) -> char {
    if right { '►' } else { '◄' }
}

/// Returns the label `state` if it fits between lifelines that are `distance` cells apart, or else
/// an empty string. A highlighted label such as "DOWN" may overflow by two cells, since two such
/// labels are rarely adjacent.
fn label_if_fits(state: &str, style: StyleRole, distance: u16) -> &str {
    let is_rare = style != StyleRole::Muted;
    if state.width() < usize::from(distance) + 2 * usize::from(is_rare) { state } else { "" }
}

/// Formats an instant in seconds, in at most six columns.
fn format_time(at: Instant) -> String {
    let (seconds, millis) = (at.0 / 1_000_000, at.0 / 1_000 % 1_000);
    match seconds {
        ..100 => format!("{seconds}.{millis:03}"),
        100..10_000 => format!("{seconds}.{}", millis / 100),
        _ => seconds.to_string(),
    }
}

/// Returns the ASCII replacement for a glyph.
const fn ascii(glyph: char) -> char {
    match glyph {
        '─' => '-',
        '│' => '|',
        '┃' | '■' => '#',
        '┼' | '╂' => '+',
        '┊' => ':',
        '●' | '★' => '*',
        '◆' => 'o',
        '▲' => '^',
        '…' => '~',
        '►' => '>',
        '◄' => '<',
        '╳' => 'X',
        '□' => '.',
        '✓' => 'v',
        '‖' => '"',
        other => other,
    }
}
