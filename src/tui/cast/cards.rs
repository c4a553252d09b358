//! Reads a cast into a `stage`: a card for each actor, and the latest messages as arrows.

use ratatui::layout::{Constraint, Rect, Size};

use super::{Painter, arrows, drawn_value, value_width, width, zones};
use crate::lessons::course::picture::{Actor, Line, Mark, Scene, state_word};
use crate::sim::ProcessState;
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::stage::{
    Card, CardPlaces, Fence, FenceKind, Packet, Seat, Seating, Stage,
};
use crate::tui::widgets::theme::StyleRole;

/// The columns that a message needs between two cards, and the most that it gets.
const ARROWS: (u16, u16) = (12, 40);
/// The rows between the top and the bottom of a ring, besides a card's: at least, and at most.
const RING_ROWS: (u16, u16) = (2, 10);
/// The least width of the lines of a large card.
const LARGE_ROOM: u16 = 18;
/// The rows that large cards must leave for the arrows between the top and the bottom.
const LARGE_BAND: u16 = 6;
/// The columns that they must leave between neighbours.
const LARGE_GAP: u16 = 18;
/// The look of the first mark, and of the second. It differs without colour too.
const MARKS: [(BorderStyle, StyleRole); 2] =
    [(BorderStyle::Round, StyleRole::Accent), (BorderStyle::Thick, StyleRole::Title)];

/// How much room the cards take. The first that fits is used.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Form {
    /// For a single row of cards, with rows to spare.
    Tall,
    /// With blank rows around the lines.
    Large,
    Usual,
    /// Without room kept for longer values.
    Tight,
    /// Also without the values from before the latest moves.
    Narrow,
}

/// The cards of a scene. They are as large as those at the end of the motion, so that none moves.
#[derive(Clone, Copy)]
struct Cards<'a> {
    scene: &'a Scene,
    last: &'a Scene,
    form: Form,
}

fn is_node(actor: &Actor) -> bool {
    actor.node().is_some()
}

/// Returns the role, if it goes beside the name. Alone, it would leave an empty card.
fn role(actor: &Actor) -> Option<&Line> {
    actor.lines.iter().find(|it| it.id == "role").filter(|_| actor.lines.len() > 1)
}

fn body(actor: &Actor) -> impl Iterator<Item = &Line> {
    actor.lines.iter().filter(|it| role(actor) != Some(it))
}

fn indent(actor: &Actor, line: &Line) -> u16 {
    let labels = actor.lines.iter().filter(|it| !it.label.is_empty());
    let widest =
        labels.map(|it| width(&it.label) + 1 + u16::from(actor.seat.is_some())).max().unwrap_or(0);
    if line.label.is_empty() { 0 } else { widest }
}

fn state_note(actor: &Actor) -> Option<&'static str> {
    match (actor.state, actor.was) {
        (ProcessState::Up, Some(ProcessState::Down)) => Some("restarted"),
        (ProcessState::Up, was) => was.map(|_| "resumed"),
        (state, _) => Some(state_word(state)),
    }
}

impl<'a> Cards<'a> {
    fn past(self, line: &Line) -> String {
        let before = line.before.as_ref().filter(|_| self.form != Form::Narrow);
        before.map(|it| format!("{it} → ")).unwrap_or_default()
    }

    /// Returns the width that a card needs inside its walls.
    fn room(self, actor: &Actor) -> u16 {
        let is_tight = self.form >= Form::Tight && actor.seat.is_some();
        let whole = |line: &Line| {
            let value = spans::width(&drawn_value(line)) as u16;

            (width(&self.past(line)) + value).max(if is_tight { 0 } else { value_width(line) })
        };
        let lines = body(actor).map(|line| indent(actor, line) + whole(line));
        let title = width(&actor.name) + role(actor).map_or(0, |it| 1 + whole(it));
        let has = |mark: &Mark| mark.nodes.iter().any(|it| self.last.actors[*it].id == actor.id);
        let tags = self
            .last
            .marks
            .iter()
            .filter(|it| is_node(actor) && (!is_tight || has(it)))
            .map(|it| width(&it.label) + 3);
        let state = state_note(actor).map_or(0, |it| width(it) + 3);
        let foot = (tags.sum::<u16>() + state).saturating_sub(3);
        let least = if self.form <= Form::Large { LARGE_ROOM } else { width("paused") };
        lines.chain([title, foot, least]).max().unwrap_or(0)
    }

    /// Lists an actor as it is now and at the end, with the nodes whose cards have the same size.
    fn alike(self, actor: &'a Actor) -> impl Iterator<Item = &'a Actor> {
        let is_peer = |it: &Actor| is_node(it) && !it.lines.is_empty();
        let all = self.last.actors.iter().chain(&self.scene.actors);
        all.filter(move |it| it.id == actor.id || is_peer(it) && is_peer(actor))
    }

    /// Returns the width of a card's lines while nothing about it has changed.
    fn usual_room(self, actor: &'a Actor) -> u16 {
        let plain = |it: &Actor| {
            let lines = it.lines.iter().map(|line| Line { before: None, ..line.clone() });
            self.room(&Actor {
                name: it.name.clone(),
                seat: it.seat,
                ..Actor::new(&it.id, lines.collect())
            })
        };
        self.alike(actor).map(plain).max().unwrap_or(0)
    }

    fn size(self, actor: &'a Actor) -> Size {
        let count = |it: &Actor| body(it).count();
        // Between two cards, each message has a row of its own.
        let lines = if self.scene.rows.is_some() && self.scene.actors.len() == 2 {
            self.last.actors.iter().map(count).fold(2, usize::max)
        } else {
            self.alike(actor).map(count).fold(1, usize::max)
        };
        let rows = self.row_of(lines - 1) + 1 + self.row_of(0);
        // On a ring, cards of different widths would not line up.
        let grown = self.alike(actor).filter(|it| it.seat.is_none() || it.id == actor.id);
        let room = grown.map(|it| self.room(it)).fold(self.usual_room(actor), u16::max);
        Card::size_for(room, rows as u16)
    }

    fn is_one_row(self) -> bool {
        self.scene.actors.iter().all(|it| it.seat.is_some_and(|(_, row)| row == 0))
    }

    /// Returns the row of a card that has the line with this index.
    fn row_of(self, index: usize) -> usize {
        match self.form {
            Form::Tall => 3 * index + 2,
            Form::Large if self.is_one_row() => 2 * index + 1,
            Form::Large => index + 1,
            _ => index,
        }
    }

    fn line(self, actor: &Actor, line: &Line) -> Spans {
        // A crashed node has no such part, and a follower may have no lease.
        let label = if line.value().is_empty() { "" } else { &line.label };
        let label = format!("{label:0$}", usize::from(indent(actor, line)));
        [vec![(StyleRole::Muted, label + &self.past(line))], drawn_value(line)].concat()
    }

    fn card(self, index: usize, actor: &'a Actor) -> Card {
        let mut card = Card::new(actor.name.clone(), self.size(actor));
        for (index, line) in body(actor).enumerate() {
            card.lines.resize(self.row_of(index), Vec::new());
            card.lines.push(self.line(actor, line));
        }
        if let Some(role) = role(actor).filter(|it| !it.value().is_empty()) {
            let ink = drawn_value(role).first().map_or(StyleRole::Text, |it| it.0);
            card.role = (ink, vec![self.past(role) + &role.value(), role.value()]);
        }
        for (mark, look) in self.scene.marks.iter().zip(MARKS.into_iter().cycle()) {
            if mark.nodes.contains(&index) {
                // With both marks, it has the line of one and the colour of the other.
                card.border = (look.0, card.tags.first().map_or(look.1, |it| it.0));
                card.tags.push((look.1, mark.label.clone()));
            }
        }
        card.fault.extend(state_note(actor).map(str::to_owned));
        if actor.state != ProcessState::Up {
            card.border = (BorderStyle::Dashed, StyleRole::Down);
        }
        card
    }

    fn stage(self) -> Stage {
        let actors = &self.scene.actors;
        let has_nodes = actors.iter().any(is_node);
        let outsiders = (0..actors.len()).filter(|it| has_nodes && !is_node(&actors[*it]));
        let cards = actors.iter().enumerate().map(|(index, it)| self.card(index, it)).collect();
        Stage {
            cards,
            outsiders: outsiders.collect(),
            fences: walls(self.scene),
            ..Stage::default()
        }
    }

    /// Seats the cards where the lesson wants them.
    fn grid(self, stage: &Stage, area: Rect) -> Option<Seating> {
        let seat = |actor: &'a Actor| {
            let ((column, row), size) = (actor.seat?, Card::size_for(self.usual_room(actor), 0));
            Some(Seat { column, row, width: size.width })
        };
        let seats: Vec<Seat> = self.scene.actors.iter().map(seat).collect::<Option<_>>()?;
        let tallest = stage.cards.iter().map(|it| it.size.height).max()?;
        let is_high = match self.form {
            Form::Tall => self.is_one_row() && self.scene.rows.is_some(),
            _ => self.is_one_row() || area.height >= 2 * tallest + LARGE_BAND,
        };
        let has_room = |it: &Seating| is_high && it.least_gap() >= LARGE_GAP;
        stage.grid(&seats, area).filter(|it| self.form > Form::Large || has_room(it))
    }

    /// Seats the cards on a ring that is no larger than they need, if one fits.
    fn ring(self, stage: &Stage, area: Rect, is_roomy: bool) -> Option<Seating> {
        let sizes = || stage.cards.iter().map(|card| card.size);
        let (widest, tallest) =
            sizes().map(|it| it.width).max().zip(sizes().map(|it| it.height).max())?;
        let has_messages = self.scene.rows.is_some();
        // The outsiders share one seat.
        let seats = (stage.cards.len() - stage.outsiders.len().saturating_sub(1)) as u16;
        let on_left: u16 = stage.outsiders.iter().map(|it| stage.cards[*it].size.height).sum();
        let between = if is_roomy || has_messages { RING_ROWS.1 } else { RING_ROWS.0 };
        let height = match seats {
            ..=2 => tallest,
            3 => 2 * tallest + between,
            _ => 2 * tallest + (tallest + 2).max(between),
        };
        let gap = if has_messages { ARROWS.1 } else { ARROWS.0 };
        let columns = if seats > 4 { seats / 2 + 1 } else { seats.min(2) + u16::from(seats == 4) };
        let width = (columns * (widest + gap) - gap).min(area.width);
        let has_room =
            !has_messages || width >= sizes().take(2).map(|it| it.width).sum::<u16>() + ARROWS.0;
        let area = Rect { height: height.max(on_left).min(area.height), ..area };
        stage.ring(area.centered_horizontally(Constraint::Length(width))).filter(|_| has_room)
    }

    /// Returns whether the cards fit in one row, with room for messages between neighbours.
    fn fit_in_row(self, stage: &Stage, area: Rect) -> bool {
        let gap = if self.scene.rows.is_some() { ARROWS.0 } else { 1 };
        stage.cards.iter().map(|card| card.size.width + gap).sum::<u16>() <= area.width + gap
    }
}

/// Returns the side of a partition that an actor is drawn on. A client with a seat is on that of the
/// nearest node, although no partition separates it from the others.
fn side(scene: &Scene, actor: &Actor) -> Option<usize> {
    actor.side.or_else(|| {
        let (column, row) = actor.seat?;
        let nodes = scene.actors.iter().filter_map(|it| it.side.zip(it.seat));
        let distance = |(x, y): (u16, u16)| (x.abs_diff(column) + y.abs_diff(row), y.abs_diff(row));
        Some(nodes.min_by_key(|it| distance(it.1))?.0)
    })
}

/// Returns a wall around each side of a partition but the largest.
fn walls(scene: &Scene) -> Vec<Fence> {
    let members = |own: usize| -> Vec<usize> {
        (0..scene.actors.len()).filter(|it| side(scene, &scene.actors[*it]) == Some(own)).collect()
    };
    let mut sides: Vec<_> =
        (0..scene.actors.len()).map(members).filter(|it| !it.is_empty()).collect();
    if let Some(largest) = (0..sides.len()).max_by_key(|side| sides[*side].len()) {
        sides.remove(largest);
    }
    let wall = |members| Fence {
        kind: FenceKind::Wall,
        members,
        labels: scene.wall.iter().cloned().chain(["╳".to_owned()]).collect(),
        gates: Vec::new(),
    };
    sides.into_iter().map(wall).collect()
}

/// Returns whether a scene fits in an area: on its seats, as a ring or as one row.
pub(super) fn fits(scene: &Scene, area: Rect) -> bool {
    let cards = Cards { scene, last: scene, form: Form::Narrow };
    let stage = cards.stage();
    if scene.actors.iter().all(|it| it.seat.is_some()) {
        return cards.grid(&stage, area).is_some();
    }
    cards.fit_in_row(&stage, area) || cards.ring(&stage, area, false).is_some()
}

/// Chooses the form and the seats. Also returns the rows that messages need beneath the cards.
fn arrange<'a>(painter: &Painter<'a, '_>, area: Rect) -> (Cards<'a>, Stage, Seating, u16) {
    let cards = |form| Cards { scene: painter.scene, last: painter.last, form };
    let on_grid = [Form::Tall, Form::Large, Form::Usual, Form::Tight, Form::Narrow]
        .into_iter()
        .find_map(|form| {
            let stage = cards(form).stage();
            let seating = cards(form).grid(&stage, area)?;
            Some((cards(form), stage, seating, 0))
        });
    // Places that are not nodes, such as users and data centres, form a chain.
    let is_chain = |cards: Cards<'_>, stage: &Stage| {
        !cards.scene.actors.iter().any(is_node) && cards.fit_in_row(stage, area)
    };
    let on_ring = || {
        [Form::Usual, Form::Narrow].into_iter().find_map(|form| {
            let stage = cards(form).stage();
            let seating = cards(form).ring(&stage, area, painter.is_roomy)?;
            let is_wanted = !painter.is_stacked && !is_chain(cards(form), &stage);
            is_wanted.then_some((cards(form), stage, seating, 0))
        })
    };
    on_grid.or_else(on_ring).unwrap_or_else(|| {
        let usual = cards(Form::Usual);
        let cards =
            if usual.fit_in_row(&usual.stage(), area) { usual } else { cards(Form::Narrow) };
        let (stage, scene) = (cards.stage(), cards.scene);
        // In a row, a message passes beneath the cards between its ends.
        let has_passing =
            scene.rows.is_some() && scene.actors.len() > 2 && !is_chain(cards, &stage);
        let passes = if has_passing { 2 } else { 0 };
        let height = (stage.rows(area).height() + passes).min(area.height);
        let seating = stage.rows(Rect { height, ..area });
        (cards, stage, seating, passes)
    })
}

fn add_anchors(painter: &mut Painter<'_, '_>, cards: Cards<'_>, index: usize, places: &CardPlaces) {
    let actor = &cards.scene.actors[index];
    let mut add = |id: String, at: Rect| painter.anchors.add(painter.index, id, at);
    add(actor.id.clone(), places.name);
    add(format!("{}.state", actor.id), places.fault);
    if let Some(role) = role(actor) {
        let own = width(&role.value()).min(places.role.width);
        add(
            format!("{}.role", actor.id),
            Rect { x: places.role.right() - own, width: own, ..places.role },
        );
    }
    let marks = cards.scene.marks.iter().filter(|it| it.nodes.contains(&index));
    marks.zip(&places.tags).for_each(|(mark, at)| add(mark.label.clone(), *at));
    for (index, line) in body(actor).enumerate() {
        let Some(row) = places.lines.get(cards.row_of(index)) else { continue };
        let at = if super::is_picture(line) && !line.label.is_empty() {
            Rect { width: width(&line.label), ..*row }
        } else {
            let x = row.x + indent(actor, line) + width(&cards.past(line));
            Rect { x, width: spans::width(&drawn_value(line)) as u16, ..*row }
        };
        add(format!("{}.{}", actor.id, line.id), at);
    }
}

/// Returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, area: Rect) -> u16 {
    let (cards, mut stage, seating, passes) = arrange(painter, area);
    let lanes = if let [one, _] = &stage.cards[..] { (one.size.height - 2).min(4) } else { 2 };
    stage.packets = arrows::packets(cards.scene, painter.percent, lanes.into());
    let drawing = stage.draw(&seating, painter.canvas);
    let drawn = arrows::drawn(cards.scene, &stage.packets);
    painter.anchors.drawn_words.extend(drawn.flat_map(|it| it.chosen_by.clone()));
    let has_seats = cards.scene.actors.iter().any(|it| it.seat.is_some());
    painter.anchors.overflows |= !seating.fits() || has_seats && !seating.is_grid;
    // The card of a client with a result says what its messages are.
    let has_result = |end: usize| cards.scene.actors[end].lines.iter().any(|it| it.id == "result");
    let mut unlabelled = drawing.unlabelled.iter().map(|it| &stage.packets[*it]);
    painter.anchors.has_hidden_message |=
        unlabelled.any(|it| !has_result(it.from) && !has_result(it.to));
    for (index, places) in drawing.cards.iter().enumerate() {
        add_anchors(painter, cards, index, places);
    }
    // The text points at traffic by its label, which is the only wide handle of an arrow.
    for &(packet, at) in &drawing.handles {
        let Packet { from, to, .. } = stage.packets[packet];
        let mut rows = cards.scene.rows.iter().flatten();
        let row = rows.find(|it| it.from == from && it.to.iter().any(|end| end.0 == to));
        if let Some(id) = row.and_then(|it| it.part.clone()).filter(|_| at.width > 1) {
            painter.anchors.add(painter.index, id, at);
        }
    }
    zones::draw(painter, &drawing.cards);
    seating.height() + passes
}
