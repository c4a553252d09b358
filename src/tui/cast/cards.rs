//! Draws each of a scene's nodes and clients (`Actor`s) as a *card*: a box with its name and role
//! in the top border, and one labelled value on each line. The newest messages are arrows between
//! the cards.
//!
//! This file decides the cards' contents and sizes, `seating` decides their places, and
//! `widgets::stage` draws them.

use faultlab_course::lessons::course::picture::{Actor, Line, Scene, state_word};
use faultlab_sim::ProcessState;
use ratatui::layout::{Rect, Size};

use super::seating::{self, Arrangement};
use super::{
    Painter, arrows, drawn_value, has_seats, is_graphic, is_seated_in_one_row, value_width, width,
    zones,
};
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::spans::{self, Spans};
use crate::tui::widgets::stage::{Card, CardPlaces, Drawing, Fence, FenceKind, Packet, Stage};
use crate::tui::widgets::theme::StyleRole;

/// The least width of the lines of a tall or large card.
const LARGE_INNER_WIDTH: u16 = 18;
/// The columns between two texts in a card's bottom border.
const FOOTER_GAP: u16 = 3;
/// A *mark* is a lesson's label on a group of nodes, such as a quorum. These are the borders of the
/// first mark and of the second. They differ without colour too.
const MARK_BORDERS: [(BorderStyle, StyleRole); 2] =
    [(BorderStyle::Round, StyleRole::Accent), (BorderStyle::Thick, StyleRole::Title)];
/// The most messages that are drawn side by side between two cards, if they are the only two.
const PAIR_LANES_MAX: u16 = 4;
/// The same, if there are more cards.
const LANES_MAX: u16 = 2;

/// How much room the cards take, from most to least. The first form that fits is used.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// For a single row of cards, with rows to spare.
    Tall,
    /// With blank rows around the lines.
    Large,
    Usual,
    /// Without room kept for longer values.
    Tight,
    /// Also without the previous value of a line that has just changed.
    Narrow,
}

/// The cards of a scene. They are as large as in the animation's last frame, so that none moves.
#[derive(Clone, Copy)]
pub(super) struct Cards<'a> {
    pub scene: &'a Scene,
    pub last_scene: &'a Scene,
    pub form: Form,
}

/// Draws the cards and their messages, and returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, area: Rect) -> u16 {
    let scene = painter.scene;
    let Arrangement { cards, mut stage, seating, rows_below } = seating::arrange(painter, area);
    // Each message between two cards takes a *lane*. A lone pair of cards has a lane for each row
    // between their top and bottom borders.
    let lanes = match &stage.cards[..] {
        [first, _] => (first.size.height - 2).min(PAIR_LANES_MAX),
        _ => LANES_MAX,
    };
    stage.packets = arrows::packets(scene, painter.percent, lanes.into());
    let drawing = stage.draw(&seating, painter.canvas);

    // A lesson may give each actor a *seat*: a column and a row. Report an overflow if the cards
    // did not fit, or did not fit on those seats.
    let ignores_seats = has_seats(scene) && !seating.is_grid;
    painter.anchors.overflows |= !seating.fits() || ignores_seats;
    for (index, places) in drawing.cards.iter().enumerate() {
        anchor_card(painter, cards, index, places);
    }
    record_messages(painter, &stage.packets, &drawing);

    zones::draw(painter, &drawing.cards);
    seating.height() + rows_below
}

/// Records where the parts of an actor's card are, so that the lesson's text can highlight them.
fn anchor_card(painter: &mut Painter<'_, '_>, cards: Cards<'_>, index: usize, places: &CardPlaces) {
    let actor = &cards.scene.actors[index];
    painter.add_anchor(actor.id.clone(), places.name);
    painter.add_anchor(format!("{}.state", actor.id), places.fault);

    if let Some(role) = title_role(actor) {
        // The previous role may come before the current one.
        let role_width = width(&role.value()).min(places.role.width);
        let place = Rect { x: places.role.right() - role_width, width: role_width, ..places.role };
        painter.add_anchor(format!("{}.role", actor.id), place);
    }

    let marks = cards.scene.marks.iter().filter(|mark| mark.nodes.contains(&index));
    for (mark, place) in marks.zip(&places.tags) {
        painter.add_anchor(mark.label.clone(), *place);
    }

    for (line_index, line) in body_lines(actor).enumerate() {
        let Some(&row) = places.lines.get(cards.row_of_line(line_index)) else { continue };
        // Anchor a graphic value, such as a bar, at its label: a highlight would invert its shapes.
        let place = if is_graphic(line) && !line.label.is_empty() {
            Rect { width: width(&line.label), ..row }
        } else {
            let x = row.x + value_indent(actor, line) + width(&cards.previous_value(line));
            Rect { x, width: spans::width(&drawn_value(line)) as u16, ..row }
        };
        painter.add_anchor(format!("{}.{}", actor.id, line.id), place);
    }
}

/// Records which messages were drawn, whether any lacks its label, and where the labels are.
fn record_messages(painter: &mut Painter<'_, '_>, packets: &[Packet], drawing: &Drawing) {
    let scene = painter.scene;
    for row in arrows::drawn_messages(scene, packets) {
        // Record the lesson's words that selected this message, to show that they had an effect.
        painter.anchors.drawn_words.extend_from_slice(&row.chosen_by);
    }

    for &index in &drawing.unlabelled {
        let Packet { from, to, .. } = packets[index];
        // A missing label does not count if either end is a client that shows its result, because
        // that card already says what the message is.
        if !has_result(&scene.actors[from]) && !has_result(&scene.actors[to]) {
            painter.anchors.has_hidden_message = true;
        }
    }

    // The text points at an arrow's label, and not at its head, which is one cell wide.
    for &(index, place) in drawing.packet_places.iter().filter(|(_, place)| place.width > 1) {
        let Packet { from, to, .. } = packets[index];
        let mut rows = scene.rows.iter().flatten();
        let message =
            rows.find(|row| row.from == from && row.to.iter().any(|(receiver, _)| *receiver == to));
        if let Some(id) = message.and_then(|row| row.part.clone()) {
            painter.add_anchor(id, place);
        }
    }
}

impl<'a> Cards<'a> {
    /// Returns a stage with these cards and the walls of any partition, but no messages.
    pub(crate) fn stage(self) -> Stage {
        let actors = &self.scene.actors;
        let cards = (0..actors.len()).map(|index| self.card(index)).collect();
        let mut stage = Stage { cards, fences: partition_walls(self.scene), ..Stage::default() };
        if actors.iter().any(is_node) {
            stage.outsiders = (0..actors.len()).filter(|index| !is_node(&actors[*index])).collect();
        }
        stage
    }

    fn card(self, index: usize) -> Card {
        let actor = &self.scene.actors[index];
        let mut card = Card::new(actor.name.clone(), self.size(actor));
        for (line_index, line) in body_lines(actor).enumerate() {
            card.lines.resize(self.row_of_line(line_index), Vec::new());
            card.lines.push(self.line_text(actor, line));
        }

        if let Some(role) = title_role(actor)
            && !role.value().is_empty()
        {
            let style = drawn_value(role).first().map_or(StyleRole::Text, |(style, _)| *style);
            card.role = (style, vec![self.previous_value(role) + &role.value(), role.value()]);
        }

        let mark_borders = MARK_BORDERS.into_iter().cycle();
        for (mark, (border, style)) in self.scene.marks.iter().zip(mark_borders) {
            if mark.nodes.contains(&index) {
                // With two marks, the border has the line of one and the colour of the other.
                let first_style = card.tags.first().map_or(style, |(first, _)| *first);
                card.border = (border, first_style);
                card.tags.push((style, mark.label.clone()));
            }
        }

        if let Some(note) = state_note(actor) {
            card.fault.push(note.to_owned());
        }
        if actor.state != ProcessState::Up {
            card.border = (BorderStyle::Dashed, StyleRole::Down);
        }
        card
    }

    /// Returns a line as it is drawn: `term  1 → 2`.
    fn line_text(self, actor: &Actor, line: &Line) -> Spans {
        // A value can be missing: a crashed node has none, and a follower may have no lease.
        let label = if line.value().is_empty() { "" } else { &line.label };
        let indent = usize::from(value_indent(actor, line));
        let prefix = format!("{label:indent$}{}", self.previous_value(line));

        let mut text = vec![(StyleRole::Muted, prefix)];
        text.extend(drawn_value(line));
        text
    }

    /// Returns what precedes a value that has just changed, such as `1 → `. It may be empty.
    fn previous_value(self, line: &Line) -> String {
        match &line.before {
            Some(before) if self.form != Form::Narrow => format!("{before} → "),
            _ => String::new(),
        }
    }

    /// Returns the row inside a card that shows the line with this index. The larger forms put
    /// blank rows (`.`) around the lines:
    ///
    /// ```text
    /// Tall                 . . 0 . . 1 . .
    /// Large, in one row    . 0 . 1 .
    /// Large                . 0 1 .
    /// the others           0 1
    /// ```
    fn row_of_line(self, index: usize) -> usize {
        match self.form {
            Form::Tall => 3 * index + 2,
            Form::Large if is_seated_in_one_row(self.scene) => 2 * index + 1,
            Form::Large => index + 1,
            Form::Usual | Form::Tight | Form::Narrow => index,
        }
    }

    /// Returns the size of an actor's card, with its border.
    fn size(self, actor: &'a Actor) -> Size {
        let is_pair_with_messages = self.scene.rows.is_some() && self.scene.actors.len() == 2;
        let line_count = if is_pair_with_messages {
            // Between two cards, each message has a row of its own.
            self.last_scene.actors.iter().map(body_line_count).fold(2, usize::max)
        } else {
            self.same_sized(actor).map(body_line_count).fold(1, usize::max)
        };
        let padding_below = self.row_of_line(0);
        let inner_height = self.row_of_line(line_count - 1) + 1 + padding_below;

        // On a ring, cards of different widths would not line up, so all nodes take the widest. A
        // card with a seat widens alone when its value changes or its node stops.
        let inner_width = self
            .same_sized(actor)
            .filter(|other| other.seat.is_none() || other.id == actor.id)
            .map(|other| self.inner_width(other))
            .fold(self.usual_inner_width(actor), u16::max);
        Card::size_for(inner_width, inner_height as u16)
    }

    /// Lists the actors that determine a card's size: the actor itself and, if it is a node with
    /// values, all other such nodes. Each is listed as it is in the last frame and as it is now.
    fn same_sized(self, actor: &'a Actor) -> impl Iterator<Item = &'a Actor> {
        let actors = self.last_scene.actors.iter().chain(&self.scene.actors);
        actors.filter(move |other| {
            other.id == actor.id || (is_node_with_values(other) && is_node_with_values(actor))
        })
    }

    /// Returns the width of a card's lines while the actor is running and no value has changed.
    pub(crate) fn usual_inner_width(self, actor: &'a Actor) -> u16 {
        self.same_sized(actor).map(|other| self.inner_width(&unchanged(other))).max().unwrap_or(0)
    }

    /// Returns the width that a card needs inside its border.
    fn inner_width(self, actor: &Actor) -> u16 {
        let mut title_width = width(&actor.name);
        if let Some(role) = title_role(actor) {
            title_width += 1 + self.value_columns(actor, role);
        }
        let is_large = matches!(self.form, Form::Tall | Form::Large);
        let least = if is_large { LARGE_INNER_WIDTH } else { width("paused") };

        body_lines(actor)
            .map(|line| value_indent(actor, line) + self.value_columns(actor, line))
            .chain([title_width, self.footer_width(actor)])
            .fold(least, u16::max)
    }

    /// Returns the columns for a line's value, with its previous value if that is shown.
    fn value_columns(self, actor: &Actor, line: &Line) -> u16 {
        let needed = width(&self.previous_value(line)) + spans::width(&drawn_value(line)) as u16;
        if self.is_tight(actor) { needed } else { needed.max(value_width(line)) }
    }

    /// Returns the columns for the marks and the state in a card's bottom border. A node keeps room
    /// for marks that it does not have, unless its card is tight.
    fn footer_width(self, actor: &Actor) -> u16 {
        let last_actors = &self.last_scene.actors;
        let mut total = state_note(actor).map_or(0, |note| width(note) + FOOTER_GAP);
        for mark in &self.last_scene.marks {
            let has_mark = mark.nodes.iter().any(|node| last_actors[*node].id == actor.id);
            if is_node(actor) && (has_mark || !self.is_tight(actor)) {
                total += width(&mark.label) + FOOTER_GAP;
            }
        }
        total.saturating_sub(FOOTER_GAP)
    }

    /// Returns whether a card gives up the room kept for longer values. Only a card with a seat
    /// does.
    fn is_tight(self, actor: &Actor) -> bool {
        matches!(self.form, Form::Tight | Form::Narrow) && actor.seat.is_some()
    }
}

pub(super) fn is_node(actor: &Actor) -> bool {
    actor.node().is_some()
}

fn is_node_with_values(actor: &Actor) -> bool {
    is_node(actor) && !actor.lines.is_empty()
}

fn has_result(actor: &Actor) -> bool {
    actor.lines.iter().any(|line| line.id == "result")
}

/// Returns a copy of an actor that is running, and has no previous values.
fn unchanged(actor: &Actor) -> Actor {
    let lines = actor.lines.iter().map(|line| Line { before: None, ..line.clone() }).collect();
    Actor { name: actor.name.clone(), seat: actor.seat, ..Actor::new(&actor.id, lines) }
}

/// Returns the role, if it goes beside the name. If it is the only line, it stays in the body,
/// which would otherwise be empty.
fn title_role(actor: &Actor) -> Option<&Line> {
    if actor.lines.len() <= 1 {
        return None;
    }
    actor.lines.iter().find(|line| line.id == "role")
}

fn body_lines(actor: &Actor) -> impl Iterator<Item = &Line> {
    actor.lines.iter().filter(|line| title_role(actor) != Some(line))
}

fn body_line_count(actor: &Actor) -> usize {
    body_lines(actor).count()
}

/// Returns the column at which a line's value begins. All labelled values of a card line up.
fn value_indent(actor: &Actor, line: &Line) -> u16 {
    if line.label.is_empty() {
        return 0;
    }
    let widest_label = actor.lines.iter().map(|other| width(&other.label)).max().unwrap_or(0);
    let gap = if actor.seat.is_some() { 2 } else { 1 };
    widest_label + gap
}

/// Returns the word for an actor that is not running, or has just started to run again.
fn state_note(actor: &Actor) -> Option<&'static str> {
    if actor.state != ProcessState::Up {
        return Some(state_word(actor.state));
    }
    let previous_state = actor.recent_stop?;
    match previous_state {
        ProcessState::Down => Some("restarted"),
        _ => Some("resumed"),
    }
}

/// Returns a wall around each side of a partition but the largest.
fn partition_walls(scene: &Scene) -> Vec<Fence> {
    // A side is identified by the index of its first actor.
    let mut sides: Vec<Vec<usize>> = vec![Vec::new(); scene.actors.len()];
    for (index, actor) in scene.actors.iter().enumerate() {
        if let Some(side) = partition_side(scene, actor)
            && let Some(members) = sides.get_mut(side)
        {
            members.push(index);
        }
    }
    sides.retain(|members| !members.is_empty());
    if let Some(largest) = (0..sides.len()).max_by_key(|side| sides[*side].len()) {
        sides.remove(largest);
    }

    sides.into_iter().map(|members| partition_wall(scene, members)).collect()
}

fn partition_wall(scene: &Scene, members: Vec<usize>) -> Fence {
    let labels = match &scene.wall {
        Some(name) => vec![name.clone(), "╳".to_owned()],
        None => vec!["╳".to_owned()],
    };
    Fence { kind: FenceKind::Wall, members, labels, gates: Vec::new() }
}

/// Returns the side of a partition that an actor is drawn on. A client with a seat is on the same
/// side as the nearest node, although no partition separates it from the others.
fn partition_side(scene: &Scene, actor: &Actor) -> Option<usize> {
    if actor.side.is_some() {
        return actor.side;
    }
    let (column, row) = actor.seat?;
    let seated_nodes = scene.actors.iter().filter_map(|node| node.side.zip(node.seat));
    // Count the steps on the grid. Of equally near nodes, prefer the one in the nearest row.
    let (side, _) = seated_nodes.min_by_key(|(_, (node_column, node_row))| {
        let rows_apart = node_row.abs_diff(row);
        (node_column.abs_diff(column) + rows_apart, rows_apart)
    })?;
    Some(side)
}
