//! The places of the lifelines, and their headings.

use ratatui::layout::Rect;

use super::{HEADING_ROWS, Lifeline, Options, Sequence, Shape, joined, width};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

const PITCH_MIN: u16 = 4;
/// The distance between lifelines at which most labels fit. Margins get only what is left then.
const PITCH_USUAL: u16 = 19;
/// The distance at which a short label, such as `heartbeat`, still fits.
const PITCH_TIGHT: u16 = 11;
pub(super) const PITCH_MAX: u16 = 32;
const PITCH_FILLING: u16 = 52;
/// The distance between two lifelines that exchange no messages.
pub(crate) const PITCH_NEAR: u16 = 5;
/// The most that a heading sticks out on each side of its lifeline.
const OVERHANG_MAX: u16 = 9;
/// The same, where captions take much of the width.
const OVERHANG_NARROW: u16 = 3;

pub(super) struct Columns {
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
    /// `n1` above one of the two.
    Short,
}

fn epoch(lifeline: &Lifeline) -> String {
    lifeline.epoch.map(|(word, number)| format!("{word} {number}")).unwrap_or_default()
}

/// Abbreviates the epoch as narrow arrows do.
fn short_epoch(lifeline: &Lifeline) -> String {
    let short = |(word, number): (&str, u64)| format!("{word:.1}{number}");
    lifeline.epoch.map(short).unwrap_or_default()
}

/// Returns the column at which text starts that is centred on `x`, as far as `area` allows.
fn centred(x: u16, wide: u16, area: Rect) -> u16 {
    x.saturating_sub(wide / 2).min(area.right().saturating_sub(wide)).max(area.x)
}

impl Columns {
    /// Returns `None` if the lifelines do not fit.
    pub fn new(sequence: &Sequence, options: Options, canvas: &Canvas<'_>) -> Option<Columns> {
        let (lifelines, area) = (&sequence.lifelines, canvas.area);
        let close = lifelines.windows(2).filter(|it| it[0].is_near_next).flatten();
        let pitch_near =
            close.map(|it| width(&it.name, canvas).min(40) + 1).fold(PITCH_NEAR, u16::max);
        let near = lifelines.iter().filter(|it| it.is_near_next).count().min(100) as u16;
        let (first, count) =
            (lifelines.first()?, (lifelines.len().min(1_000) as u16).saturating_sub(near).max(1));
        let room = area.width.saturating_sub(near * pitch_near);
        let overhang = (room / (2 * count))
            .clamp(2, if options.has_captions { OVERHANG_NARROW } else { OVERHANG_MAX });
        let is_bare = first.role.is_empty() && first.epoch.is_none();
        let half_name = width(&first.name, canvas).min(40) / 2;
        let mut sides = [if is_bare { half_name.clamp(1, overhang) } else { overhang }, overhang];
        let gaps = (count - 1).max(1);
        let mut spare = room.saturating_sub(sides[0] + sides[1] + 1 + gaps * PITCH_USUAL);
        for side in [1, 0] {
            let more = options.margins[side].saturating_sub(sides[side]).min(spare);
            sides[side] += more;
            spare -= more;
        }
        // A note of the last lifeline that fits on neither side would cover its neighbour.
        let notes = sequence
            .rows
            .iter()
            .filter(|it| it.from + 1 == lifelines.len() && matches!(it.shape, Shape::Note(..)));
        let note = notes.map(|it| width(&it.text, canvas) + 1).max().unwrap_or(0);
        let pitch_with = |right: u16| room.saturating_sub(sides[0] + right + 1) / gaps;
        if options.fills
            && note > sides[1]
            && note + 2 > pitch_with(sides[1])
            && pitch_with(note) >= PITCH_TIGHT
        {
            sides[1] = note;
        }
        let between = room.saturating_sub(sides[0] + sides[1] + 1);
        let pitch = (between / gaps).min(if options.fills { PITCH_FILLING } else { PITCH_MAX });
        if options.fills {
            sides[0] += (between - pitch * gaps) / 2;
        }
        let step = |x: &mut u16, it: &Lifeline| {
            let gap = if it.is_near_next { pitch_near } else { pitch };
            Some(std::mem::replace(x, x.saturating_add(gap)))
        };
        let xs = lifelines.iter().scan(area.x + sides[0], step).collect();
        (pitch >= PITCH_MIN && area.height > HEADING_ROWS).then_some(Columns { xs, pitch })
    }

    fn form(&self, lifelines: &[Lifeline], canvas: &Canvas<'_>) -> Form {
        let all_fit = |gap: u16, text: fn(&Lifeline) -> String| {
            let span = |(it, x): (&Lifeline, &u16)| {
                let wide = width(&text(it), canvas);
                let left = centred(*x, wide, canvas.area);
                (wide > 0).then_some(left..left + wide)
            };
            let spans: Vec<_> = lifelines.iter().zip(&self.xs).filter_map(span).collect();
            spans.windows(2).all(|pair| pair[0].end + gap <= pair[1].start)
        };
        let has_epochs = lifelines.iter().any(|it| it.epoch.is_some());
        if all_fit(2, |it| joined(&it.role, ", ", &epoch(it))) {
            Form::Whole
        } else if has_epochs && all_fit(2, |it| joined(&it.name, " ", &it.role)) {
            Form::RoleBesideName
        } else if has_epochs && all_fit(1, |it| joined(&it.name, " ", &short_epoch(it))) {
            Form::EpochBesideName
        } else {
            Form::Short
        }
    }

    /// Returns the place of each name.
    pub fn draw_headings(&self, lifelines: &[Lifeline], canvas: &mut Canvas<'_>) -> Vec<Rect> {
        let (form, area) = (self.form(lifelines, canvas), canvas.area);
        let (mut names, mut free) = (Vec::new(), area.x);
        for (it, x) in lifelines.iter().zip(self.xs.iter().copied()) {
            let beside = match form {
                Form::RoleBesideName => it.role.clone(),
                Form::EpochBesideName => short_epoch(it),
                Form::Whole | Form::Short => String::new(),
            };
            let left = centred(x, width(&joined(&it.name, " ", &beside), canvas), area);
            let end = canvas.put(left, area.y, &it.name, it.ink);
            canvas.put(end + 1, area.y, &beside, it.role_ink);
            names.push(Rect::new(left, area.y, end - left, 1));

            let is_notable = it.role_ink != StyleRole::Muted;
            let wordings = match form {
                Form::Whole => [joined(&it.role, ", ", &epoch(it)), epoch(it)],
                Form::RoleBesideName => [epoch(it), String::new()],
                Form::EpochBesideName => [it.role.clone(), String::new()],
                Form::Short if is_notable => [it.role.clone(), epoch(it)],
                Form::Short => [epoch(it), it.role.clone()],
            };
            // A notable role is rare, so it may take some of its neighbours' room.
            let room = match form {
                Form::EpochBesideName | Form::Short => self.pitch + if is_notable { 2 } else { 0 },
                _ => u16::MAX,
            };
            let place = |text: &String| {
                let wide = width(text, canvas);
                let left = centred(x, wide, area).max(free);
                let fits = wide < room && left <= x && left + wide <= area.right();
                (fits && wide > 0).then(|| (left, text.clone()))
            };
            if let Some((left, text)) = wordings.iter().find_map(place) {
                free = canvas.put(left, area.y + 1, &text, it.role_ink) + 1;
            }
        }
        names
    }
}
