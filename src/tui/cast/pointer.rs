//! Highlights the items of a finished picture that a lesson's text refers to.
//!
//! While a picture is drawn, each item leaves an *anchor*: an id such as `n1.role`, and its place.
//! A *pointer* is a phrase of the text, with a list of claims that each name such an id as their
//! target. A target in single quotes is searched for on the screen instead.
//!
//! The highlight is reverse video. That needs no colour and no room, and looks nothing like a
//! message.

use faultlab_course::lessons::course::claim::Claim;
use faultlab_course::lessons::course::picture::{GAUGE, Picture, STAGES, Scene};
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};

use super::{CHAIN_STYLES, FAULT_STYLE};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// A value this short is easier to see with the blank on each side of it.
const PADDED_WIDTH_MAX: u16 = 2;

#[derive(Debug)]
struct Anchor {
    scene_index: usize,
    id: String,
    place: Rect,
}

impl Anchor {
    fn is(&self, scene_index: usize, id: &str) -> bool {
        self.scene_index == scene_index && self.id == id
    }
}

/// Where the items of a picture were drawn, and what did not fit.
#[derive(Debug, Default)]
pub(crate) struct Anchors {
    /// The area of each scene. A picture has one scene for each run that it compares.
    pub scenes: Vec<Rect>,
    items: Vec<Anchor>,
    /// Areas that are recoloured when the item with their id is highlighted, such as a chart's
    /// bars.
    tinted: Vec<Anchor>,
    pub overflows: bool,
    /// Whether there is a message that has no room for its label.
    pub has_hidden_message: bool,
    /// A lesson selects the messages to show by words. These are the words that selected a message
    /// that was drawn. The caller compares them with `Scene::wanted` to find omitted messages.
    pub drawn_words: Vec<String>,
}

/// The result of highlighting.
#[derive(Debug, Default)]
pub(crate) struct Pointed {
    /// The colour of each pointer, for its phrase in the text.
    pub styles: Vec<StyleRole>,
    /// The targets that are not on the screen.
    pub missing: Vec<String>,
}

impl Anchors {
    pub(super) fn add(&mut self, scene_index: usize, id: String, place: Rect) {
        self.items.push(Anchor { scene_index, id, place });
    }

    pub(super) fn add_tinted(&mut self, scene_index: usize, id: String, place: Rect) {
        self.tinted.push(Anchor { scene_index, id, place });
    }

    /// Highlights the targets of each pointer.
    pub(crate) fn point(
        &self,
        picture: &Picture,
        pointers: &[Vec<Claim>],
        canvas: &mut Canvas<'_>,
    ) -> Pointed {
        // A highlight changes the colours that are read here, so all are chosen before any is
        // drawn.
        let mut pointed = Pointed::default();
        let mut highlights = Vec::new();
        for (index, claims) in pointers.iter().enumerate() {
            let mut targets = Vec::new();
            for claim in claims {
                let is_shown = self.find_target(picture, &claim.target, canvas, &mut targets);
                if !is_shown {
                    pointed.missing.push(claim.target.clone());
                }
            }

            // A target that is drawn as a fault, an error or a failure (the three *stages*) keeps
            // that colour. The phrase in the text takes the colour of the first such target.
            let default_style = pointer_style(index, claims);
            let first_style =
                targets.iter().find_map(|target| stage_style_at(canvas, target.place));
            pointed.styles.push(first_style.unwrap_or(default_style));
            for target in targets {
                let style = stage_style_at(canvas, target.place).unwrap_or(default_style);
                highlights.push((target, style));
            }
        }

        for (target, style) in highlights {
            for tinted in self.tinted.iter().filter(|area| area.is(target.scene_index, &target.id))
            {
                canvas.buf.set_style(tinted.place, canvas.theme.style(style));
            }
            highlight(canvas, target.place, style);
        }
        pointed
    }

    /// Appends a target's places to `found`. Returns whether it is shown in each scene that it is
    /// about. A target is about all scenes, unless it starts with the name of one.
    fn find_target(
        &self,
        picture: &Picture,
        target: &str,
        canvas: &Canvas<'_>,
        found: &mut Vec<Anchor>,
    ) -> bool {
        // A gauge is a number of a replayed incident, and has no place of its own on the incident's
        // map. Count it as shown, and highlight nothing.
        if target.starts_with(GAUGE) {
            return true;
        }

        let mut has_scene = false;
        let mut is_shown = true;
        for (scene_index, scene) in picture.scenes.iter().enumerate().take(self.scenes.len()) {
            let Some(id) = scene.local_id(target) else { continue };
            let places = self.places(scene_index, scene, id, canvas);
            has_scene = true;
            is_shown &= !places.is_empty();
            for place in places {
                found.push(Anchor { scene_index, id: id.to_owned(), place });
            }
        }
        has_scene && is_shown
    }

    /// Lists the places of `id` in one scene, or none if any is off the canvas. A label on a group
    /// of nodes has a place on each. For anything else, only the latest place counts.
    fn places(
        &self,
        scene_index: usize,
        scene: &Scene,
        id: &str,
        canvas: &Canvas<'_>,
    ) -> Vec<Rect> {
        let latest_first = self.items.iter().rev().filter(|anchor| anchor.is(scene_index, id));
        let mut places: Vec<Rect> = latest_first.map(|anchor| anchor.place).collect();
        if let Some(text) = unquoted(id)
            && let Some(place) = find_word(canvas, self.scenes[scene_index], text)
        {
            places.push(place);
        }

        let is_group_label = scene.marks.iter().any(|mark| mark.label == id);
        if !is_group_label {
            places.truncate(1);
        }

        let are_all_visible = places
            .iter()
            .all(|place| !place.is_empty() && place.intersection(canvas.area) == *place);
        if are_all_visible { places } else { Vec::new() }
    }
}

fn unquoted(id: &str) -> Option<&str> {
    id.strip_circumfix('\'', '\'')
}

/// Finds `text` as a whole word, in the lowest row of `area` that has it.
fn find_word(canvas: &Canvas<'_>, area: Rect, text: &str) -> Option<Rect> {
    let symbol = |x: u16, y: u16| area.contains((x, y).into()).then(|| canvas.buf[(x, y)].symbol());
    let is_in_word =
        |x, y| symbol(x, y).is_some_and(|cell| cell.chars().all(char::is_alphanumeric));

    let length = text.chars().count() as u16;
    for y in (area.top()..area.bottom()).rev() {
        for left in area.left()..area.right() {
            let has_text = text
                .chars()
                .zip(left..)
                .all(|(letter, x)| symbol(x, y).is_some_and(|cell| cell.starts_with(letter)));
            if has_text && !is_in_word(left.wrapping_sub(1), y) && !is_in_word(left + length, y) {
                return Some(Rect::new(left, y, length, 1));
            }
        }
    }
    None
}

/// Returns the colour of a pointer. One that names a fault, error or failure takes its colour.
/// Other pointers alternate between two colours.
fn pointer_style(index: usize, claims: &[Claim]) -> StyleRole {
    let alternating = if index.is_multiple_of(2) { StyleRole::Accent } else { StyleRole::Title };
    claims.iter().find_map(stage_style_of).unwrap_or(alternating)
}

/// Returns the colour of a fault, an error or a failure, if a claim is about one.
fn stage_style_of(claim: &Claim) -> Option<StyleRole> {
    // A target has the form `[run/][actor.]item`. `'╳'` is the cross of a partition or a lost
    // message.
    let last_part = claim.target.rsplit(['.', '/']).next()?;
    if let Some(stage) = STAGES.iter().position(|stage| *stage == last_part) {
        return Some(CHAIN_STYLES[stage]);
    }
    let is_fault = claim.is_about_stopped_node() || last_part == "'╳'";
    is_fault.then_some(FAULT_STYLE)
}

/// Returns the colour of a fault, an error or a failure, if the last cell of `place` is drawn in
/// one.
fn stage_style_at(canvas: &Canvas<'_>, place: Rect) -> Option<StyleRole> {
    let cell = canvas.buf.cell((place.right() - 1, place.y))?;
    CHAIN_STYLES.into_iter().find(|style| canvas.theme.style(*style).fg == Some(cell.fg))
}

/// Shows `place` in reverse video.
fn highlight(canvas: &mut Canvas<'_>, place: Rect, style: StyleRole) {
    let is_free = |x: u16| canvas.area.contains((x, place.y).into()) && canvas.is_blank(x, place.y);
    let is_padded = place.width <= PADDED_WIDTH_MAX
        && place.x > 0
        && is_free(place.x - 1)
        && is_free(place.right());
    let area =
        if is_padded { Rect { x: place.x - 1, width: place.width + 2, ..place } } else { place };
    canvas.buf.set_style(area, canvas.theme.style(style));
    canvas.buf.set_style(area, Style::new().add_modifier(Modifier::REVERSED));
}
