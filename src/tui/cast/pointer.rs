//! Points at things in a finished picture: colours them, adds an arrow, and dims the rest.

use ratatui::layout::Rect;

use super::STAGE_INKS;
use crate::lessons::story::picture::{Claim, Picture, STAGES};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

const ARROW_PARTS: [&str; 4] = ["─", "►", "◄", "╳"];

#[derive(Debug)]
struct Anchor {
    scene: usize,
    id: String,
    at: Rect,
    /// The column after the box that it is in.
    edge: u16,
}

/// Where the things in a picture were drawn.
#[derive(Debug, Default)]
pub(crate) struct Anchors {
    pub scenes: Vec<Rect>,
    all: Vec<Anchor>,
    /// What takes the colour of the anchor with the same scene and id.
    pub(super) tinted: Vec<(usize, String, Rect)>,
    /// What is never dimmed, because it says what the rest is.
    pub(super) kept: Vec<Rect>,
    pub overflows: bool,
    /// Whether there is a message that has no room for its label.
    pub has_hidden_message: bool,
}

/// Returns the colour that a pointer's words share with what they name.
pub(crate) fn ink(index: usize, claims: &[Claim]) -> StyleRole {
    let stage = |it: &Claim| {
        let part = it.target.rsplit(['.', '/']).next();
        let is_fault = it.is_about_stopped_node() || part == Some("'╳'");
        STAGES.iter().position(|stage| part == Some(stage)).or(is_fault.then_some(0))
    };
    let other = if index.is_multiple_of(2) { StyleRole::Accent } else { StyleRole::Title };
    claims.iter().find_map(stage).map_or(other, |stage| STAGE_INKS[stage])
}

/// Finds the last place where `text` is a whole word, together with the arrow that it labels.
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
    let is_line = |x: &u16| symbol(*x, y).is_some_and(|it| ARROW_PARTS.contains(&it));
    let left = (area.x..x.saturating_sub(1)).rev().take_while(is_line).last().unwrap_or(x);
    let right =
        (x + length + 1..area.right()).take_while(is_line).last().map_or(x + length, |it| it + 1);
    let is_message = (left..x)
        .chain(x + length..right)
        .any(|x| symbol(x, y).is_some_and(|it| ARROW_PARTS[1..].contains(&it)));
    Some(if is_message { Rect::new(left, y, right - left, 1) } else { Rect::new(x, y, length, 1) })
}

/// Draws an arrow at the first free place around `at`. Returns whether there was one.
fn draw_arrow(canvas: &mut Canvas<'_>, (at, edge): (Rect, u16), style: StyleRole) -> bool {
    let (middle, before) = (at.x + at.width / 2, |by| at.x.saturating_sub(by));
    let is_beside_box = at.right() < edge && (edge..edge + 7).all(|x| canvas.is_blank(x, at.y));
    let places = [
        (if is_beside_box { edge } else { at.right() }, at.y, " ◄── "),
        (at.right(), at.y, " ◄"),
        (middle, at.y + 1, "▲"),
        (at.right() + 1, at.y, " ◄── "),
        (before(2), at.y, "► "),
        (middle, at.y.saturating_sub(1), "▼"),
        (at.right(), at.y, "◄"),
        (before(1), at.y, "►"),
    ];
    let is_free = |(x, y, arrow): &(u16, u16, &str)| {
        (*x..x + arrow.chars().count() as u16)
            .all(|x| canvas.area.contains((x, *y).into()) && canvas.is_blank(x, *y))
    };
    // A name in a box's wall has only the wall around it.
    let in_wall = (at.right(), at.y, "◄");
    let next = canvas.buf.cell((in_wall.0, at.y)).map_or("", |it| it.symbol());
    let wall = |parts: &str| (!next.is_empty() && parts.contains(next)).then_some(in_wall);
    let found = wall("─╌").or(places.into_iter().find(is_free)).or(wall("╮┐╯┘╰└│┊"));
    found.inspect(|(x, y, arrow)| _ = canvas.put(*x, *y, arrow, style)).is_some()
}

impl Anchors {
    pub(super) fn add(&mut self, scene: usize, id: String, at: Rect, edge: u16) {
        self.all.push(Anchor { scene, id, at, edge });
    }

    fn dim(&self, canvas: &mut Canvas<'_>) {
        let [muted, border] = [StyleRole::Muted, StyleRole::Border].map(|it| canvas.theme.ink(it));
        // A fault, an error and a failure keep their colours.
        let kept = [border.fg].into_iter().chain(STAGE_INKS.map(|it| canvas.theme.ink(it).fg));
        let kept: Vec<_> = kept.flatten().collect();
        for position in
            canvas.area.positions().filter(|at| !self.kept.iter().any(|it| it.contains(*at)))
        {
            if let Some(cell) = canvas.buf.cell_mut(position).filter(|it| !kept.contains(&it.fg)) {
                cell.modifier = ratatui::style::Modifier::empty();
                cell.set_style(muted);
            }
        }
    }

    /// Lists the places of `target` in each run that it is about. `None` is a run that lacks it.
    fn find(
        &self,
        picture: &Picture,
        target: &str,
        canvas: &Canvas<'_>,
    ) -> Vec<Option<(usize, Rect, u16)>> {
        let place =
            |(index, (scene, area)): (usize, (&crate::lessons::story::picture::Scene, &Rect))| {
                let id = scene.own(target)?;
                let found = match id.strip_prefix('\'').and_then(|it| it.strip_suffix('\'')) {
                    Some(text) => search(canvas, *area, text).map(|at| (at, at.right())),
                    None => self
                        .all
                        .iter()
                        .rfind(|it| it.scene == index && it.id == id)
                        .map(|it| (it.at, it.edge)),
                };
                let is_shown =
                    |(at, _): &(Rect, u16)| !at.is_empty() && at.intersection(canvas.area) == *at;
                Some(found.filter(is_shown).map(|(at, edge)| (index, at, edge)))
            };
        picture.scenes.iter().zip(&self.scenes).enumerate().filter_map(place).collect()
    }

    /// Points at every target. Returns those that are not on the screen, or have no room for an arrow.
    pub fn point(
        &self,
        picture: &Picture,
        pointers: &[Vec<Claim>],
        canvas: &mut Canvas<'_>,
    ) -> Vec<String> {
        let all = pointers.iter().enumerate().flat_map(|(index, claims)| {
            claims.iter().map(move |it| (&it.target, ink(index, claims)))
        });
        let all: Vec<_> = all
            .map(|(target, style)| (target, style, self.find(picture, target, canvas)))
            .collect();
        if !all.is_empty() {
            self.dim(canvas);
        }
        let (mut missing, mut marked) = (Vec::new(), Vec::new());
        for (target, style, places) in all {
            let mut is_shown = !places.is_empty() && places.iter().all(Option::is_some);
            for (scene, at, edge) in places.into_iter().flatten() {
                let id = picture.scenes[scene].own(target);
                let tinted = self.tinted.iter().filter(|it| it.0 == scene && Some(&*it.1) == id);
                for at in tinted.map(|it| it.2).chain([at]) {
                    canvas.buf.set_style(at, canvas.theme.ink(style));
                }
                is_shown &= marked.contains(&at) || draw_arrow(canvas, (at, edge), style);
                marked.push(at);
            }
            missing.extend((!is_shown).then(|| target.clone()));
        }
        missing
    }
}
