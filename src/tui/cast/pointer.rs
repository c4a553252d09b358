//! Points at things in a finished picture, by showing them in reverse video. That needs no colour
//! and no room, and looks nothing like a message.

use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};

use super::STAGE_INKS;
use crate::lessons::course::claim::Claim;
use crate::lessons::course::picture::{GAUGE, Picture, STAGES, Scene};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// A value this short is easier to see with the blank on each side of it.
const PADDED_MAX: u16 = 2;

#[derive(Debug)]
struct Anchor {
    scene: usize,
    id: String,
    at: Rect,
}

/// Where the things in a picture were drawn.
#[derive(Debug, Default)]
pub(crate) struct Anchors {
    pub scenes: Vec<Rect>,
    all: Vec<Anchor>,
    /// What takes the colour of the anchor with the same scene and id.
    pub(super) tinted: Vec<(usize, String, Rect)>,
    pub overflows: bool,
    /// Whether there is a message that has no room for its label.
    pub has_hidden_message: bool,
    /// The words of the cast for which a message is drawn.
    pub drawn_words: Vec<String>,
}

/// What has been pointed at.
#[derive(Debug, Default)]
pub(crate) struct Pointed {
    /// The colour of each pointer, which its words share.
    pub inks: Vec<StyleRole>,
    /// The targets that are not on the screen.
    pub missing: Vec<String>,
}

/// Returns the colour of a pointer, unless what it names has one with a meaning.
fn ink(index: usize, claims: &[Claim]) -> StyleRole {
    let stage = |it: &Claim| {
        let part = it.target.rsplit(['.', '/']).next();
        let is_fault = it.is_about_stopped_node() || part == Some("'╳'");
        STAGES.iter().position(|stage| part == Some(stage)).or(is_fault.then_some(0))
    };
    let other = if index.is_multiple_of(2) { StyleRole::Accent } else { StyleRole::Title };
    claims.iter().find_map(stage).map_or(other, |stage| STAGE_INKS[stage])
}

/// Finds the last place where `text` is a whole word.
fn search(canvas: &Canvas<'_>, area: Rect, text: &str) -> Option<Rect> {
    let symbol = |x: u16, y: u16| area.contains((x, y).into()).then(|| canvas.buf[(x, y)].symbol());
    let is_blank = |x, y| symbol(x, y).is_none_or(|it| !it.chars().all(char::is_alphanumeric));
    let length = text.chars().count() as u16;
    let is_here = |&(x, y): &(u16, u16)| {
        text.chars().zip(x..).all(|(c, x)| symbol(x, y).is_some_and(|it| it.starts_with(c)))
            && is_blank(x.wrapping_sub(1), y)
            && is_blank(x + length, y)
    };
    let (x, y) = (area.top()..area.bottom())
        .rev()
        .flat_map(|y| (area.left()..area.right()).map(move |x| (x, y)))
        .find(is_here)?;
    Some(Rect::new(x, y, length, 1))
}

/// Returns the colour of a fault, an error or a failure, if the end of `at` is drawn in one.
fn meaningful_ink(canvas: &Canvas<'_>, at: Rect) -> Option<StyleRole> {
    let cell = canvas.buf.cell((at.right() - 1, at.y))?;
    STAGE_INKS.into_iter().find(|it| canvas.theme.ink(*it).fg == Some(cell.fg))
}

/// Shows `at` in reverse video.
fn highlight(canvas: &mut Canvas<'_>, at: Rect, ink: StyleRole) {
    let is_free = |x: u16| canvas.area.contains((x, at.y).into()) && canvas.is_blank(x, at.y);
    let is_padded = at.width <= PADDED_MAX && at.x > 0 && is_free(at.x - 1) && is_free(at.right());
    let at = if is_padded { Rect { x: at.x - 1, width: at.width + 2, ..at } } else { at };
    canvas.buf.set_style(at, canvas.theme.ink(ink));
    canvas.buf.set_style(at, Style::new().add_modifier(Modifier::REVERSED));
}

impl Anchors {
    pub(super) fn add(&mut self, scene: usize, id: String, at: Rect) {
        self.all.push(Anchor { scene, id, at });
    }

    /// Lists the places of `id` in one run. A mark has several, and anything else its latest.
    fn places(&self, (index, scene): (usize, &Scene), id: &str, canvas: &Canvas<'_>) -> Vec<Rect> {
        let all = self.all.iter().rev().filter(|it| it.scene == index && it.id == id);
        let mut places: Vec<Rect> = all.map(|it| it.at).collect();
        if let Some(text) = id.strip_prefix('\'').and_then(|it| it.strip_suffix('\'')) {
            places.extend(self.scenes.get(index).and_then(|area| search(canvas, *area, text)));
        }
        if scene.marks.iter().all(|it| it.label != id) {
            places.truncate(1);
        }
        let is_shown = |at: &Rect| !at.is_empty() && at.intersection(canvas.area) == *at;
        if places.iter().all(is_shown) { places } else { Vec::new() }
    }

    pub fn point(
        &self,
        picture: &Picture,
        pointers: &[Vec<Claim>],
        canvas: &mut Canvas<'_>,
    ) -> Pointed {
        let (mut pointed, mut marks) = (Pointed::default(), Vec::new());
        for (index, claims) in pointers.iter().enumerate() {
            let mut found: Vec<(usize, &str, Rect)> = Vec::new();
            for claim in claims {
                let runs = picture.scenes.iter().enumerate().take(self.scenes.len());
                let runs: Vec<_> =
                    runs.filter_map(|it| Some((it, it.1.own(&claim.target)?))).collect();
                // A gauge has no place of its own on the map, so it only backs the other targets.
                if claim.target.starts_with(GAUGE) {
                    continue;
                }
                let mut is_shown = !runs.is_empty();
                for (run, id) in runs {
                    let places = self.places(run, id, canvas);
                    is_shown &= !places.is_empty();
                    found.extend(places.into_iter().map(|at| (run.0, id, at)));
                }
                pointed.missing.extend((!is_shown).then(|| claim.target.clone()));
            }
            let own = found.iter().find_map(|it| meaningful_ink(canvas, it.2));
            let usual = ink(index, claims);
            pointed.inks.push(own.unwrap_or(usual));
            marks.extend(
                found.into_iter().map(|it| (it, meaningful_ink(canvas, it.2).unwrap_or(usual))),
            );
        }
        for ((scene, id, at), ink) in marks {
            for (.., area) in self.tinted.iter().filter(|it| (it.0, &*it.1) == (scene, id)) {
                canvas.buf.set_style(*area, canvas.theme.ink(ink));
            }
            highlight(canvas, at, ink);
        }
        pointed
    }
}
