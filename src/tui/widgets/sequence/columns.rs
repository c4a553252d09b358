//! Places the lifelines of a sequence diagram, and draws their headings.
//!
//! The *pitch* is the distance between two neighbouring lifelines. A heading has two rows, for a
//! node's name, its role and its *epoch*: its term, view or ballot.
//!
//! ```text
//!       n1              n2              n3
//! leader, term 2     follower        follower
//!       │               │               │
//! <left><---- pitch ---><---- pitch ---><right>
//! ```
//!
//! The left and right margins hold the notes beside the outer lifelines, and the *overhang*: the
//! part of a heading that sticks out beyond its lifeline.

use ratatui::layout::Rect;

use super::{HEADING_ROWS, Lifeline, NoteMargins, Options, Sequence, Shape, joined, width};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

const PITCH_MIN: u16 = 4;
/// The pitch at which most labels fit. The margins grow only with width that this pitch leaves
/// over.
const PITCH_USUAL: u16 = 19;
/// The pitch at which a short label, such as `heartbeat`, still fits.
const PITCH_TIGHT: u16 = 11;
pub(super) const PITCH_MAX: u16 = 32;
/// The largest pitch of a diagram that is the whole page.
const PITCH_WHOLE_PAGE: u16 = 52;
/// The distance between two lifelines that exchange no messages.
pub(crate) const PITCH_NEAR: u16 = 5;
/// The most that a heading sticks out on each side of its lifeline.
const OVERHANG_MAX: u16 = 9;
/// The same, if captions beside the diagram take much of the width.
const OVERHANG_NARROW: u16 = 3;
/// The most columns that are kept for a name.
const NAME_WIDTH_MAX: u16 = 40;

pub(super) struct Columns {
    /// The column of each lifeline.
    pub xs: Vec<u16>,
    pub pitch: u16,
}

/// How the headings are worded. All have the same form.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    /// `n1` above `leader, term 2`.
    Whole,
    /// `n1 leader` above `term 2`.
    RoleBesideName,
    /// `n1 t2` above `leader`.
    EpochBesideName,
    /// `n1` above either the role or the epoch.
    Short,
}

impl Columns {
    /// Chooses the margins, and divides the remaining width evenly between the lifelines. Returns
    /// `None` if they do not fit.
    pub(crate) fn new(
        sequence: &Sequence,
        options: Options,
        canvas: &Canvas<'_>,
    ) -> Option<Columns> {
        let lifelines = &sequence.lifelines;
        let area = canvas.area;

        let near_pitch = near_pitch(lifelines, canvas);
        let mut widths = Widths::for_headings(lifelines, near_pitch, options, canvas)?;
        widths.widen_margins(options.margins);
        if options.is_whole_page {
            widths.make_room_for_note(widest_note_of_last(sequence, canvas));
        }

        let pitch =
            widths.pitch().min(if options.is_whole_page { PITCH_WHOLE_PAGE } else { PITCH_MAX });
        if pitch < PITCH_MIN || area.height <= HEADING_ROWS {
            return None;
        }

        let mut x = area.x + widths.left;
        if options.is_whole_page {
            // Centre the diagram.
            x += (widths.between_margins() - pitch * widths.gaps) / 2;
        }
        let mut xs = Vec::new();
        for lifeline in lifelines {
            xs.push(x);
            x = x.saturating_add(if lifeline.is_near_next { near_pitch } else { pitch });
        }
        Some(Columns { xs, pitch })
    }

    /// Draws the headings, and returns the place of each name.
    pub(crate) fn draw_headings(
        &self,
        lifelines: &[Lifeline],
        canvas: &mut Canvas<'_>,
    ) -> Vec<Rect> {
        let form = self.choose_form(lifelines, canvas);
        let area = canvas.area;
        let mut names = Vec::new();
        let mut first_free_x = area.x;
        for (lifeline, &x) in lifelines.iter().zip(&self.xs) {
            names.push(draw_name(lifeline, x, form, canvas));

            // Write the first wording that fits. It may move right to clear the previous heading,
            // but must not begin to the right of its own lifeline.
            for text in second_row_wordings(lifeline, form) {
                let text_width = width(&text, canvas);
                let left = centred(x, text_width, area).max(first_free_x);
                let fits = text_width < self.second_row_limit(lifeline, form)
                    && left <= x
                    && left + text_width <= area.right();
                if text_width > 0 && fits {
                    first_free_x = canvas.put(left, area.y + 1, &text, lifeline.role_style) + 1;
                    break;
                }
            }
        }
        names
    }

    /// Returns the fullest form in which no two headings collide.
    fn choose_form(&self, lifelines: &[Lifeline], canvas: &Canvas<'_>) -> Form {
        let has_epochs = lifelines.iter().any(|lifeline| lifeline.epoch.is_some());
        if self.all_fit(lifelines, role_and_epoch, 2, canvas) {
            Form::Whole
        } else if has_epochs && self.all_fit(lifelines, name_and_role, 2, canvas) {
            Form::RoleBesideName
        } else if has_epochs && self.all_fit(lifelines, name_and_short_epoch, 1, canvas) {
            Form::EpochBesideName
        } else {
            Form::Short
        }
    }

    /// Returns whether a text can be centred on each lifeline, with `gap` columns between them.
    fn all_fit(
        &self,
        lifelines: &[Lifeline],
        text_of: fn(&Lifeline) -> String,
        gap: u16,
        canvas: &Canvas<'_>,
    ) -> bool {
        let mut first_free_x = 0;
        for (lifeline, &x) in lifelines.iter().zip(&self.xs) {
            let text_width = width(&text_of(lifeline), canvas);
            if text_width == 0 {
                continue;
            }
            let left = centred(x, text_width, canvas.area);
            if left < first_free_x {
                return false;
            }
            first_free_x = left + text_width + gap;
        }
        true
    }

    /// Returns the width that the second row of a heading must stay below.
    fn second_row_limit(&self, lifeline: &Lifeline, form: Form) -> u16 {
        match form {
            Form::Whole | Form::RoleBesideName => u16::MAX,
            // A notable role is rare, so it may take some of its neighbours' room.
            Form::EpochBesideName | Form::Short if has_notable_role(lifeline) => self.pitch + 2,
            Form::EpochBesideName | Form::Short => self.pitch,
        }
    }
}

/// How `room` columns are divided between two margins and the gaps between the lifelines.
#[derive(Clone, Copy)]
struct Widths {
    room: u16,
    /// The number of gaps.
    gaps: u16,
    left: u16,
    right: u16,
}

impl Widths {
    /// Starts each margin at half of one lifeline's share of the width, within limits. Returns
    /// `None` if there are no lifelines.
    fn for_headings(
        lifelines: &[Lifeline],
        near_pitch: u16,
        options: Options,
        canvas: &Canvas<'_>,
    ) -> Option<Widths> {
        let first = lifelines.first()?;

        // Lifelines that are near their neighbour take a fixed width. The others share the rest.
        let near_count =
            lifelines.iter().filter(|lifeline| lifeline.is_near_next).count().min(100) as u16;
        let spread_count = (lifelines.len().min(1_000) as u16).saturating_sub(near_count).max(1);
        let room = canvas.area.width.saturating_sub(near_count * near_pitch);

        // A heading is centred on its lifeline, so half of its share of the width sticks out.
        let overhang_max = if options.has_captions { OVERHANG_NARROW } else { OVERHANG_MAX };
        let overhang = (room / (2 * spread_count)).clamp(2, overhang_max);
        let first_has_only_name = first.role.is_empty() && first.epoch.is_none();
        let left = if first_has_only_name {
            (name_width(first, canvas) / 2).clamp(1, overhang)
        } else {
            overhang
        };
        Some(Widths { room, gaps: (spread_count - 1).max(1), left, right: overhang })
    }

    /// Returns the distance from the first lifeline to the last, whose own column is the `+ 1`.
    const fn between_margins(self) -> u16 {
        self.room.saturating_sub(self.left + self.right + 1)
    }

    const fn pitch(self) -> u16 {
        self.between_margins() / self.gaps
    }

    /// Widens the margins with what the usual pitch does not need, the right one first.
    fn widen_margins(&mut self, wanted: NoteMargins) {
        let spare = self.between_margins().saturating_sub(self.gaps * PITCH_USUAL);
        let more_right = wanted.right.saturating_sub(self.right).min(spare);
        let more_left = wanted.left.saturating_sub(self.left).min(spare - more_right);
        self.right += more_right;
        self.left += more_left;
    }

    /// Widens the right margin for a note of the last lifeline. If the note fitted on neither side
    /// of its lifeline, it would cover the neighbour.
    const fn make_room_for_note(&mut self, note_width: u16) {
        let fits = note_width <= self.right || note_width + 2 <= self.pitch();
        let widened = Widths { right: note_width, ..*self };
        if !fits && widened.pitch() >= PITCH_TIGHT {
            *self = widened;
        }
    }
}

/// Returns the distance between lifelines that are near each other. Their names must not touch.
fn near_pitch(lifelines: &[Lifeline], canvas: &Canvas<'_>) -> u16 {
    let near_lifelines = lifelines.windows(2).filter(|pair| pair[0].is_near_next).flatten();
    near_lifelines.map(|lifeline| name_width(lifeline, canvas) + 1).fold(PITCH_NEAR, u16::max)
}

fn widest_note_of_last(sequence: &Sequence, canvas: &Canvas<'_>) -> u16 {
    let last = sequence.lifelines.len() - 1;
    let notes =
        sequence.rows.iter().filter(|row| row.from == last && matches!(row.shape, Shape::Note(..)));
    notes.map(|note| width(&note.text, canvas) + 1).max().unwrap_or(0)
}

fn name_width(lifeline: &Lifeline, canvas: &Canvas<'_>) -> u16 {
    width(&lifeline.name, canvas).min(NAME_WIDTH_MAX)
}

/// Draws the first row of a heading, and returns the place of the name.
fn draw_name(lifeline: &Lifeline, x: u16, form: Form, canvas: &mut Canvas<'_>) -> Rect {
    let area = canvas.area;
    let suffix = match form {
        Form::RoleBesideName => lifeline.role.clone(),
        Form::EpochBesideName => short_epoch(lifeline),
        Form::Whole | Form::Short => String::new(),
    };
    let left = centred(x, width(&joined(&lifeline.name, " ", &suffix), canvas), area);
    let name_end = canvas.put(left, area.y, &lifeline.name, lifeline.style);
    canvas.put(name_end + 1, area.y, &suffix, lifeline.role_style);
    Rect::new(left, area.y, name_end - left, 1)
}

/// Lists the first and second choice for the second row of a heading. Either may be empty.
fn second_row_wordings(lifeline: &Lifeline, form: Form) -> [String; 2] {
    match form {
        Form::Whole => [role_and_epoch(lifeline), epoch(lifeline)],
        Form::RoleBesideName => [epoch(lifeline), String::new()],
        Form::EpochBesideName => [lifeline.role.clone(), String::new()],
        Form::Short if has_notable_role(lifeline) => [lifeline.role.clone(), epoch(lifeline)],
        Form::Short => [epoch(lifeline), lifeline.role.clone()],
    }
}

/// Returns whether a role is highlighted rather than muted.
fn has_notable_role(lifeline: &Lifeline) -> bool {
    lifeline.role_style != StyleRole::Muted
}

fn role_and_epoch(lifeline: &Lifeline) -> String {
    joined(&lifeline.role, ", ", &epoch(lifeline))
}

fn name_and_role(lifeline: &Lifeline) -> String {
    joined(&lifeline.name, " ", &lifeline.role)
}

fn name_and_short_epoch(lifeline: &Lifeline) -> String {
    joined(&lifeline.name, " ", &short_epoch(lifeline))
}

fn epoch(lifeline: &Lifeline) -> String {
    lifeline.epoch.map_or_default(|(word, number)| format!("{word} {number}"))
}

/// Abbreviates the epoch as narrow arrows do: `t2`.
fn short_epoch(lifeline: &Lifeline) -> String {
    lifeline.epoch.map_or_default(|(word, number)| format!("{word:.1}{number}"))
}

/// Returns the first column of text that is centred on `x`, as far as `area` allows.
fn centred(x: u16, text_width: u16, area: Rect) -> u16 {
    x.saturating_sub(text_width / 2).min(area.right().saturating_sub(text_width)).max(area.x)
}
