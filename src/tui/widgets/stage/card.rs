//! One card: a name and a role in its top border, some lines, and a fault in its bottom border.

use ratatui::layout::{Rect, Size};
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::canvas::{BorderStyle, Canvas};
use crate::tui::widgets::spans::{Spans, width};
use crate::tui::widgets::theme::StyleRole;

/// The walls of a card, and the blank inside each.
const FRAME: u16 = 4;

#[derive(Clone, Debug)]
pub(crate) struct Card {
    /// The size of its seat, with the border.
    pub size: Size,
    pub border: (BorderStyle, StyleRole),
    /// Whether it is only its lines, without a border or a name.
    pub is_bare: bool,
    pub name: (StyleRole, String),
    /// The wordings of its role, longest first.
    pub role: (StyleRole, Vec<String>),
    /// Its term, view or ballot.
    pub epoch: String,
    /// The most telling first. Those that do not fit are counted in the bottom border.
    pub lines: Vec<Spans>,
    /// The wordings of its fault, longest first.
    pub fault: Vec<String>,
    /// Its zone, which is shown if nothing else needs the bottom border.
    pub place: String,
    /// The groups that it belongs to, such as a quorum. They share the bottom border with its fault.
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

impl Card {
    pub fn new(name: impl Into<String>, size: Size) -> Card {
        Card {
            size,
            border: (BorderStyle::Round, StyleRole::Border),
            is_bare: false,
            name: (StyleRole::Title, name.into()),
            role: (StyleRole::Text, Vec::new()),
            epoch: String::new(),
            lines: Vec::new(),
            fault: Vec::new(),
            place: String::new(),
            tags: Vec::new(),
        }
    }

    /// Returns the number of columns that a line has on a card of this width.
    pub const fn room(width: u16) -> usize {
        width.saturating_sub(FRAME) as usize
    }

    /// Returns the size of a card with this many lines of this width.
    pub const fn size_for(room: u16, lines: u16) -> Size {
        Size::new(room + FRAME, lines + 2)
    }

    /// Returns the height at which every line is shown. The last one can take the bottom border,
    /// unless a fault has it.
    pub(super) fn full_height(&self) -> u16 {
        if self.is_bare {
            return self.size.height;
        }
        self.lines.len() as u16 + 1 + u16::from(!self.fault.is_empty())
    }

    pub(super) fn title_width(&self) -> usize {
        self.name.1.width() + 1 + self.role.1.first().map_or(0, |role| role.width())
    }

    pub(super) fn draw(&self, at: Rect, canvas: &mut Canvas<'_>) -> CardPlaces {
        if self.is_bare {
            at.rows().zip(&self.lines).for_each(|(row, line)| canvas.line(row, line));
            return CardPlaces { frame: at, lines: at.rows().collect(), ..CardPlaces::default() };
        }
        canvas.draw_box(at, self.border.0, self.border.1);
        let edge = |y: u16| Rect::new(at.x + 1, y, at.width - 2, 1);
        let (title, has_epoch) = self.draw_top(edge(at.y), canvas);
        let name = Rect { width: self.name.1.width() as u16, ..title };
        let role = Rect {
            x: name.right() + 1,
            width: title.width.saturating_sub(name.width + 1),
            ..title
        };
        let mut places = CardPlaces { frame: at, name, role, ..CardPlaces::default() };
        for (line, y) in self.lines.iter().zip(at.y + 1..at.bottom() - 1) {
            // A line may take the blank before the right wall, and then the one after the left.
            let indent = u16::from(width(line) < edge(y).width.into());
            let row = Rect { x: at.x + 1 + indent, width: edge(y).width - indent, ..edge(y) };
            canvas.line(row, line);
            places.lines.push(row);
        }
        let mut bottom = edge(at.bottom() - 1);
        let fitting =
            |kept: usize| self.fault.iter().find(|it| it.width() + kept <= bottom.width.into());
        let kept = if has_epoch { 0 } else { self.epoch.width() + 5 };
        if let Some(fault) = fitting(kept).or_else(|| fitting(0)) {
            let fault = [(StyleRole::Active, fault.clone())];
            places.fault = put_in_border(&fault, bottom, Side::Right, canvas);
            bottom.width = places.fault.x.saturating_sub(bottom.x + 1);
        }
        for tag in self.tags.iter().rev() {
            let fits = tag.1.width() + 2 <= bottom.width.into();
            let at =
                fits.then(|| put_in_border(std::slice::from_ref(tag), bottom, Side::Right, canvas));
            bottom.width = at.map_or(bottom.width, |it| it.x.saturating_sub(bottom.x + 2));
            places.tags.insert(0, at.unwrap_or_default());
        }
        let muted = |text: &str| vec![(StyleRole::Muted, text.to_owned())];
        let foot = match &self.lines[places.lines.len()..] {
            [] if !has_epoch => muted(&self.epoch),
            [] => vec![(StyleRole::Border, self.place.clone())],
            [next, rest @ ..] if self.fault.is_empty() => {
                let more = muted(&if rest.is_empty() {
                    String::new()
                } else {
                    format!(" +{}", rest.len())
                });
                let line = [&next[..], &more].concat();
                let line = if width(&line) <= bottom.width.into() { &line } else { next };
                places.lines.push(put_in_border(line, bottom, Side::Left, canvas));
                return places;
            }
            hidden => muted(&format!("+{}", hidden.len())),
        };
        if width(&foot) > 0 && width(&foot) + 2 <= bottom.width.into() {
            put_in_border(&foot, bottom, Side::Left, canvas);
        }
        places
    }

    /// Draws the name, the role and the epoch. Returns the place of the first two, and whether the epoch fit.
    fn draw_top(&self, edge: Rect, canvas: &mut Canvas<'_>) -> (Rect, bool) {
        let (room, name) = (usize::from(edge.width), self.name.1.width());
        let role = self.role.1.iter().find(|role| name + 1 + role.width() <= room);
        let mut title = vec![self.name.clone()];
        title.extend(role.map(|role| (self.role.0, format!(" {role}"))));
        let at = put_in_border(&title, edge, Side::Left, canvas);
        let has_epoch = width(&title) + self.epoch.width() + 3 <= room;
        if has_epoch && !self.epoch.is_empty() {
            put_in_border(&[(StyleRole::Muted, self.epoch.clone())], edge, Side::Right, canvas);
        }
        (at, has_epoch || self.epoch.is_empty())
    }

    /// Draws the card as one row. Its lines start after a column for titles of this width.
    pub(super) fn draw_row(&self, at: Rect, titles: usize, canvas: &mut Canvas<'_>) -> CardPlaces {
        let room = usize::from(at.width);
        let mut row = vec![self.name.clone()];
        let role = self.role.1.iter().find(|role| width(&row) + 1 + role.width() <= room);
        row.extend(role.map(|role| (self.role.0, format!(" {role}"))));
        row.push((StyleRole::Text, " ".repeat(titles.min(room / 2).saturating_sub(width(&row)))));
        let fault = self.fault.iter().find(|fault| width(&row) + 2 + fault.width() <= room);
        let parts = fault.map(|fault| vec![(StyleRole::Active, fault.clone())]).into_iter();
        let muted = [&self.epoch, &self.place].map(|text| vec![(StyleRole::Muted, text.clone())]);
        for part in parts.chain(self.lines.iter().cloned()).chain(muted) {
            if width(&part) > 0 && width(&row) + 2 + width(&part) <= room {
                row.push((StyleRole::Text, "  ".to_owned()));
                row.extend(part);
            }
        }
        canvas.line(at, &row);
        CardPlaces { frame: at, ..CardPlaces::default() }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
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
    let (before, after) = (u16::from(length < edge.width), u16::from(length + 2 <= edge.width));
    let x = if side == Side::Left { edge.x + before } else { edge.right() - after - length };
    let at = Rect { x, width: length, ..edge };
    for (x, is_blank) in [(at.x - 1, before > 0), (at.right(), after > 0)] {
        if is_blank {
            canvas.glyph(x, at.y, ' ', StyleRole::Text);
        }
    }
    canvas.line(at, text);
    at
}
