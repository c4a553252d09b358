//! Draws a *card*, the box that shows one node or client.
//!
//! ```text
//! ╭ n1 leader ─── term 2 ╮   name, role and epoch
//! │ x = 5                │   lines
//! ╰ +2 ─ quorum ─ paused ╯   footer, tags and fault
//! ```
//!
//! The *epoch* is a term, view or ballot. What does not fit is shortened or left out.

use ratatui::layout::{Rect, Size};
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::canvas::{BorderStyle, Canvas};
use crate::tui::widgets::spans::{Spans, draw_rows, width};
use crate::tui::widgets::theme::StyleRole;

/// The columns of a card's two side borders, and the blank inside each.
const FRAME_WIDTH: u16 = 4;

#[derive(Clone, Debug)]
pub(crate) struct Card {
    /// The size to reserve for it, with the border.
    pub size: Size,
    pub border: (BorderStyle, StyleRole),
    /// Whether it is only its lines, without a border or a name.
    pub is_bare: bool,
    pub name: (StyleRole, String),
    /// The wordings of its role, longest first.
    pub role: (StyleRole, Vec<String>),
    /// Its term, view or ballot.
    pub epoch: String,
    /// The most important first. Those that do not fit are counted in the bottom border.
    pub lines: Vec<Spans>,
    /// The wordings of its fault, longest first.
    pub fault: Vec<String>,
    /// Its zone, which is shown if nothing else needs the bottom border.
    pub zone: String,
    /// The groups that it belongs to, such as a quorum. They share the bottom border with its
    /// fault.
    pub tags: Spans,
}

/// Where the parts of a card were drawn.
#[derive(Clone, Debug, Default)]
pub(crate) struct CardPlaces {
    pub frame: Rect,
    pub name: Rect,
    pub role: Rect,
    pub fault: Rect,
    pub tags: Vec<Rect>,
    /// The lines that were drawn.
    pub lines: Vec<Rect>,
}

/// The border that shows a card's epoch.
#[derive(Clone, Copy, PartialEq, Eq)]
enum EpochBorder {
    Top,
    /// The top border has no room for it.
    Bottom,
    NoEpoch,
}

impl Card {
    pub(crate) fn new(name: impl Into<String>, size: Size) -> Card {
        Card {
            size,
            border: (BorderStyle::Round, StyleRole::Border),
            is_bare: false,
            name: (StyleRole::Title, name.into()),
            role: (StyleRole::Text, Vec::new()),
            epoch: String::new(),
            lines: Vec::new(),
            fault: Vec::new(),
            zone: String::new(),
            tags: Vec::new(),
        }
    }

    /// Returns the number of columns that a line has on a card of this width.
    pub(crate) const fn room(width: u16) -> usize {
        width.saturating_sub(FRAME_WIDTH) as usize
    }

    /// Returns the size of a card with this many lines of this width.
    pub(crate) const fn size_for(room: u16, lines: u16) -> Size {
        Size::new(room + FRAME_WIDTH, lines + 2)
    }

    /// Returns the height at which every line is shown. The last one can take the bottom border,
    /// unless a fault has it.
    pub(super) fn full_height(&self) -> u16 {
        if self.is_bare {
            return self.size.height;
        }
        let border_rows = if self.fault.is_empty() { 1 } else { 2 };
        self.lines.len() as u16 + border_rows
    }

    pub(super) fn title_width(&self) -> usize {
        let (_, roles) = &self.role;
        self.name_width() + 1 + roles.first().map_or(0, |role| role.width())
    }

    fn name_width(&self) -> usize {
        let (_, name) = &self.name;
        name.width()
    }

    /// Returns the name, with the longest wording of the role that fits in `room` columns.
    fn title(&self, room: usize) -> Spans {
        let (role_style, roles) = &self.role;
        let mut title = vec![self.name.clone()];
        if let Some(role) = roles.iter().find(|role| self.name_width() + 1 + role.width() <= room) {
            title.push((*role_style, format!(" {role}")));
        }
        title
    }

    /// Returns the longest wording of the fault that fits in `room` columns beside `taken` others.
    fn fitting_fault(&self, taken: usize, room: usize) -> Option<&String> {
        self.fault.iter().find(|fault| taken + fault.width() <= room)
    }

    pub(super) fn draw(&self, frame: Rect, canvas: &mut Canvas<'_>) -> CardPlaces {
        let mut places = CardPlaces { frame, ..CardPlaces::default() };
        if self.is_bare {
            draw_rows(&self.lines, frame, canvas);
            places.lines = frame.rows().collect();
            return places;
        }

        let (border, border_style) = self.border;
        canvas.draw_box(frame, border, border_style);
        let top_edge = between_sides(frame, frame.y);
        let epoch_border = self.draw_top_border(top_edge, &mut places, canvas);
        places.lines = self.draw_lines(frame, canvas);

        // The bottom border is filled from the right: the fault, the tags, and then the footer.
        let mut free = between_sides(frame, frame.bottom() - 1);
        places.fault = self.draw_fault(&mut free, epoch_border, canvas);
        places.tags = self.draw_tags(&mut free, canvas);
        self.draw_footer(free, epoch_border, &mut places, canvas);
        places
    }

    /// Draws the lines that fit between the top and the bottom border, and returns their places.
    fn draw_lines(&self, frame: Rect, canvas: &mut Canvas<'_>) -> Vec<Rect> {
        let mut places = Vec::new();
        for (line, y) in self.lines.iter().zip(frame.y + 1..frame.bottom() - 1) {
            // Leave a blank after the left border, unless the line needs the whole width.
            let mut row = between_sides(frame, y);
            if width(line) < row.width.into() {
                row.x += 1;
                row.width -= 1;
            }
            canvas.line(row, line);
            places.push(row);
        }
        places
    }

    /// Draws the fault at the right of `free`, which it narrows. Returns its place, which is empty
    /// if no wording fits.
    fn draw_fault(&self, free: &mut Rect, epoch: EpochBorder, canvas: &mut Canvas<'_>) -> Rect {
        // Prefer a wording that leaves room for the epoch, if that shares this border: a blank on
        // each side of both texts, and one cell of border between them.
        let epoch_room = match epoch {
            EpochBorder::Bottom => self.epoch.width() + 5,
            EpochBorder::Top | EpochBorder::NoEpoch => 0,
        };
        let room = usize::from(free.width);
        let Some(fault) = self.fitting_fault(epoch_room, room).or(self.fitting_fault(0, room))
        else {
            return Rect::default();
        };

        let text = [(StyleRole::Active, fault.clone())];
        let place = put_in_border(&text, *free, Side::Right, canvas);
        free.width = place.x.saturating_sub(free.x + 1);
        place
    }

    /// Draws the name, the role and, if it fits, the epoch. Returns where the epoch goes.
    fn draw_top_border(
        &self,
        edge: Rect,
        places: &mut CardPlaces,
        canvas: &mut Canvas<'_>,
    ) -> EpochBorder {
        let room = usize::from(edge.width);
        let title = self.title(room);
        let title_place = put_in_border(&title, edge, Side::Left, canvas);
        places.name = Rect { width: self.name_width() as u16, ..title_place };
        places.role = Rect {
            x: places.name.right() + 1,
            width: title_place.width.saturating_sub(places.name.width + 1),
            ..title_place
        };

        if self.epoch.is_empty() {
            return EpochBorder::NoEpoch;
        }
        // The two texts need a blank before, between and after them.
        if width(&title) + self.epoch.width() + 3 > room {
            return EpochBorder::Bottom;
        }
        put_in_border(&[(StyleRole::Muted, self.epoch.clone())], edge, Side::Right, canvas);
        EpochBorder::Top
    }

    /// Draws the tags at the right of `free`, which it narrows. Returns the place of each tag,
    /// which is empty if it did not fit.
    fn draw_tags(&self, free: &mut Rect, canvas: &mut Canvas<'_>) -> Vec<Rect> {
        let mut places = vec![Rect::default(); self.tags.len()];
        for (tag, place) in self.tags.iter().zip(&mut places).rev() {
            let text = std::slice::from_ref(tag);
            if width(text) + 2 <= free.width.into() {
                *place = put_in_border(text, *free, Side::Right, canvas);
                free.width = place.x.saturating_sub(free.x + 2);
            }
        }
        places
    }

    /// Fills the left of the bottom border with the first of these that the card has: lines that
    /// did not fit inside it, an epoch that did not fit at the top, or its zone.
    fn draw_footer(
        &self,
        free: Rect,
        epoch: EpochBorder,
        places: &mut CardPlaces,
        canvas: &mut Canvas<'_>,
    ) {
        // Without a fault, the border shows the first hidden line and counts the others (`x = 5
        // +2`). With a fault, it only counts them.
        let hidden_lines = &self.lines[places.lines.len()..];
        if let [next, others @ ..] = hidden_lines
            && self.fault.is_empty()
        {
            let count =
                if others.is_empty() { String::new() } else { format!(" +{}", others.len()) };
            let mut line = next.clone();
            if width(next) + count.width() <= free.width.into() {
                line.push((StyleRole::Muted, count));
            }
            places.lines.push(put_in_border(&line, free, Side::Left, canvas));
            return;
        }

        let footer = if !hidden_lines.is_empty() {
            [(StyleRole::Muted, format!("+{}", hidden_lines.len()))]
        } else if epoch == EpochBorder::Bottom {
            [(StyleRole::Muted, self.epoch.clone())]
        } else {
            [(StyleRole::Border, self.zone.clone())]
        };
        if width(&footer) > 0 && width(&footer) + 2 <= free.width.into() {
            put_in_border(&footer, free, Side::Left, canvas);
        }
    }

    /// Draws the card as one row of a list, whose column of titles is `title_width` wide.
    pub(super) fn draw_row(
        &self,
        area: Rect,
        title_width: usize,
        canvas: &mut Canvas<'_>,
    ) -> CardPlaces {
        let room = usize::from(area.width);
        let mut row = self.title(room);
        // Line up what follows the titles, but pad no further than half of the row.
        let padding = title_width.min(room / 2).saturating_sub(width(&row));
        row.push((StyleRole::Text, " ".repeat(padding)));

        if let Some(fault) = self.fitting_fault(width(&row) + 2, room) {
            append_if_fits(&mut row, &[(StyleRole::Active, fault.clone())], room);
        }
        for line in &self.lines {
            append_if_fits(&mut row, line, room);
        }
        for text in [&self.epoch, &self.zone] {
            append_if_fits(&mut row, &[(StyleRole::Muted, text.clone())], room);
        }

        canvas.line(area, &row);
        CardPlaces { frame: area, ..CardPlaces::default() }
    }
}

/// Returns the part of the screen row `y` that is between a frame's left and right borders.
const fn between_sides(frame: Rect, y: u16) -> Rect {
    Rect::new(frame.x + 1, y, frame.width - 2, 1)
}

/// Appends text after two spaces, unless it is empty or would make the row wider than `room`.
fn append_if_fits(row: &mut Spans, text: &[(StyleRole, String)], room: usize) {
    if width(text) > 0 && width(row) + 2 + width(text) <= room {
        row.push((StyleRole::Text, "  ".to_owned()));
        row.extend_from_slice(text);
    }
}

#[derive(Clone, Copy)]
enum Side {
    Left,
    Right,
}

/// Writes text into a border, with a blank on each side if there is room. Returns its place.
fn put_in_border(
    text: &[(StyleRole, String)],
    edge: Rect,
    side: Side,
    canvas: &mut Canvas<'_>,
) -> Rect {
    let length = (width(text) as u16).min(edge.width);
    let spare = edge.width - length;
    let has_blank_before = spare >= 1;
    let has_blank_after = spare >= 2;
    let x = match side {
        Side::Left if has_blank_before => edge.x + 1,
        Side::Left => edge.x,
        Side::Right if has_blank_after => edge.right() - length - 1,
        Side::Right => edge.right() - length,
    };

    let place = Rect { x, width: length, ..edge };
    if has_blank_before {
        canvas.glyph(place.x - 1, place.y, ' ', StyleRole::Text);
    }
    if has_blank_after {
        canvas.glyph(place.right(), place.y, ' ', StyleRole::Text);
    }
    canvas.line(place, text);
    place
}
