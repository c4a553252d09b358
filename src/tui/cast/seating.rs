//! Chooses the size and the places of a scene's *cards*, the boxes that show its nodes and clients.
//!
//! `arrange` uses the first of three layouts that fits, and tries larger cards before smaller ones:
//!
//! 1. A grid, if the lesson gives every card a *seat*: a column and a row.
//! 2. A ring, which leaves its middle free for the arrows of messages.
//! 3. Plain rows, which are used even if they overflow.
//!
//! A `Form` is a size of card. A `Stage` holds the cards to draw, and a `Seating` their places.

use faultlab_course::lessons::course::picture::Scene;
use ratatui::layout::{Constraint, Rect};

use super::cards::{Cards, Form, is_node};
use super::{Painter, is_seated_in_one_row};
use crate::tui::widgets::stage::{Card, Seat, Seating, Stage};

/// The columns that a message needs between two cards, and the most that it gets.
const ARROW_WIDTH_MIN: u16 = 12;
const ARROW_WIDTH_MAX: u16 = 40;
/// The height of the *band*: the rows between the top and the bottom cards of a ring.
const RING_BAND_MIN: u16 = 2;
const RING_BAND_MAX: u16 = 10;
/// The rows that large cards must leave for the arrows between the top and the bottom.
const LARGE_BAND: u16 = 6;
/// The columns that large cards must leave between neighbours.
const LARGE_GAP: u16 = 18;
/// The rows beneath a row of cards, in which a message passes the cards between its ends.
const PASSING_ROWS: u16 = 2;

/// A scene's cards, and their places.
pub(super) struct Arrangement<'a> {
    pub cards: Cards<'a>,
    pub stage: Stage,
    pub seating: Seating,
    /// The rows that messages need beneath the cards.
    pub rows_below: u16,
}

/// Chooses the form and the layout of the cards in `area`.
pub(super) fn arrange<'a>(painter: &Painter<'a, '_>, area: Rect) -> Arrangement<'a> {
    let usual = Cards { scene: painter.scene, last_scene: painter.last_scene, form: Form::Usual };

    for form in [Form::Tall, Form::Large, Form::Usual, Form::Tight, Form::Narrow] {
        let cards = Cards { form, ..usual };
        let stage = cards.stage();
        if let Some(seating) = on_grid(cards, &stage, area) {
            return Arrangement { cards, stage, seating, rows_below: 0 };
        }
    }

    // Scenes that are stacked share the height, which leaves none of them room for a ring.
    if !painter.is_stacked {
        for form in [Form::Usual, Form::Narrow] {
            let cards = Cards { form, ..usual };
            let stage = cards.stage();
            if is_pipeline(cards.scene, &stage, area) {
                continue;
            }
            if let Some(seating) = on_ring(cards.scene, &stage, area, painter.is_roomy) {
                return Arrangement { cards, stage, seating, rows_below: 0 };
            }
        }
    }

    if fits_in_one_row(usual.scene, &usual.stage(), area) {
        in_rows(usual, area)
    } else {
        in_rows(Cards { form: Form::Narrow, ..usual }, area)
    }
}

/// Returns whether a scene's smallest cards fit in an area: on their seats, in one row or on a
/// ring.
pub(super) fn fits(scene: &Scene, area: Rect) -> bool {
    let cards = Cards { scene, last_scene: scene, form: Form::Narrow };
    let stage = cards.stage();
    if scene.actors.iter().all(|actor| actor.seat.is_some()) {
        return on_grid(cards, &stage, area).is_some();
    }
    let is_roomy = false;
    fits_in_one_row(scene, &stage, area) || on_ring(scene, &stage, area, is_roomy).is_some()
}

/// Seats the cards where the lesson wants them, if each has a seat and they fit.
fn on_grid(cards: Cards<'_>, stage: &Stage, area: Rect) -> Option<Seating> {
    let scene = cards.scene;
    let mut seats = Vec::new();
    for actor in &scene.actors {
        let (column, row) = actor.seat?;
        let width = Card::size_for(cards.usual_inner_width(actor), 0).width;
        seats.push(Seat { column, row, width });
    }
    let seating = stage.grid(&seats, area)?;

    // The two largest forms are used only if they leave the messages plenty of room. Tall cards are
    // for a single row with messages. Large cards in several rows need the height for a top row, a
    // bottom row and the arrows between them.
    let tallest = stage.cards.iter().map(|card| card.size.height).max()?;
    let suits_height = match cards.form {
        Form::Tall => is_seated_in_one_row(scene) && has_messages(scene),
        Form::Large => is_seated_in_one_row(scene) || area.height >= 2 * tallest + LARGE_BAND,
        Form::Usual | Form::Tight | Form::Narrow => return Some(seating),
    };
    (suits_height && seating.least_gap() >= LARGE_GAP).then_some(seating)
}

/// Seats the cards on a ring that is no larger than they need, if one fits. Seats go clockwise from
/// the left:
///
/// ```text
/// 2 seats    3 seats    5 seats      6 seats
///                2         2  3         2  3         top row
/// 1     2    1          1            1        4      band, with the side seats
///                3         5  4         6  5         bottom row
/// ```
fn on_ring(scene: &Scene, stage: &Stage, area: Rect, is_roomy: bool) -> Option<Seating> {
    let widest = stage.cards.iter().map(|card| card.size.width).max()?;
    let tallest = stage.cards.iter().map(|card| card.size.height).max()?;

    // The outsiders (cards that are not nodes, such as clients) are stacked in the left seat. So
    // they count as one seat, and the ring must be at least as high as their stack.
    let cards_without_own_seat = stage.outsiders.len().saturating_sub(1);
    let seat_count = (stage.cards.len() - cards_without_own_seat) as u16;
    let outsiders_height: u16 =
        stage.outsiders.iter().map(|index| stage.cards[*index].size.height).sum();

    let band = if is_roomy || has_messages(scene) { RING_BAND_MAX } else { RING_BAND_MIN };
    let height = ring_height(seat_count, tallest, band).max(outsiders_height).min(area.height);

    let gap = if has_messages(scene) { ARROW_WIDTH_MAX } else { ARROW_WIDTH_MIN };
    let width = ring_width(seat_count, widest, gap).min(area.width);

    // Give up if the width cannot hold even two cards and an arrow between them.
    let first_two_width: u16 = stage.cards.iter().take(2).map(|card| card.size.width).sum();
    if has_messages(scene) && width < first_two_width + ARROW_WIDTH_MIN {
        return None;
    }

    stage.ring(Rect { height, ..area }.centered_horizontally(Constraint::Length(width)))
}

/// Returns the height of a ring that has at least `band` rows between its top and bottom cards.
fn ring_height(seat_count: u16, card_height: u16, band: u16) -> u16 {
    match seat_count {
        // The cards are side by side, so there is no band.
        ..=2 => card_height,
        // The left card has a column to itself, so it need not fit in the band.
        3 => 2 * card_height + band,
        // The band must hold a side card, with a blank row above it and another below it.
        _ => 2 * card_height + band.max(card_height + 2),
    }
}

/// Returns the width of a ring whose columns of cards are `gap` apart.
const fn ring_width(seat_count: u16, card_width: u16, gap: u16) -> u16 {
    let columns = match seat_count {
        ..=2 => seat_count,
        // The left seat takes one column. The other seats pair up, one above the other, and a seat
        // that is left over takes a column on the right.
        _ => 1 + (seat_count - 1).div_ceil(2),
    };
    columns * (card_width + gap) - gap
}

/// Seats the cards in rows from the top, whether or not they fit.
fn in_rows(cards: Cards<'_>, area: Rect) -> Arrangement<'_> {
    let scene = cards.scene;
    let stage = cards.stage();
    // With three or more cards, a message may have to pass beneath a card between its ends. A
    // pipeline gets no rows for that.
    let has_passing_messages =
        has_messages(scene) && scene.actors.len() > 2 && !is_pipeline(scene, &stage, area);
    let rows_below = if has_passing_messages { PASSING_ROWS } else { 0 };
    let height = (stage.rows(area).height() + rows_below).min(area.height);
    let seating = stage.rows(Rect { height, ..area });
    Arrangement { cards, stage, seating, rows_below }
}

/// Returns whether the cards are drawn as a *pipeline*: one row from left to right, in place of a
/// ring. They are if they fit, and none is a node (they are users or data centres, for example).
fn is_pipeline(scene: &Scene, stage: &Stage, area: Rect) -> bool {
    !scene.actors.iter().any(is_node) && fits_in_one_row(scene, stage, area)
}

/// Returns whether the cards fit in one row, with room for messages between neighbours.
fn fits_in_one_row(scene: &Scene, stage: &Stage, area: Rect) -> bool {
    let gap = if has_messages(scene) { ARROW_WIDTH_MIN } else { 1 };
    stage.cards.iter().map(|card| card.size.width + gap).sum::<u16>() <= area.width + gap
}

/// Returns whether the lesson shows messages in this scene, even if none has been sent yet.
/// `Scene::rows` lists the messages, and is `None` in a scene that shows none.
fn has_messages(scene: &Scene) -> bool {
    scene.rows.is_some()
}
