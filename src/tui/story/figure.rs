//! What a lesson and a slide share: a sentence, and the picture that it points at.

use crate::tui::widgets::stage;
use ratatui::layout::Rect;

use crate::lab::text::typography::is_unit;
use crate::lessons::story::format::Member;
use crate::lessons::story::markup::{Phrase, Piece};
use crate::lessons::story::picture::Picture;
use crate::oncall::investigation::Dashboard;
use crate::tui::boards::lesson_figures;
use crate::tui::cast::{self, Motion, motion};
use crate::tui::incident;
use crate::tui::oncall::excerpt;
use crate::tui::screen_context::Context;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_top, wrap_pieces};
use crate::tui::widgets::theme::StyleRole;

pub(crate) type Spans = Vec<(StyleRole, String)>;

/// What a page could not show.
#[derive(Debug, Default)]
pub(crate) struct Shortfall {
    pub picture: Rect,
    /// The number of rows that the picture takes.
    pub height: u16,
    pub overflows: bool,
    pub has_hidden_message: bool,
    pub missing: Vec<String>,
    /// The colour of each pointer.
    pub inks: Vec<StyleRole>,
}

/// Wraps pieces of a phrase. Words that point have their pointer's colour, if `inks` has one.
pub(crate) fn rows(pieces: &[Piece], lead: Spans, inks: &[StyleRole], width: u16) -> Vec<Spans> {
    let mut words = vec![lead];
    for piece in pieces {
        let plain = if piece.is_term { StyleRole::Title } else { StyleRole::Text };
        let style = piece.pointer.and_then(|it| inks.get(it).copied()).unwrap_or(plain);
        for (index, word) in piece.text.split([' ', '\n']).enumerate() {
            // A unit stays with its number.
            let is_unit = is_unit(word);
            words.extend((index > 0 && !is_unit).then(Vec::new));
            let word = if index > 0 && is_unit { format!(" {word}") } else { word.to_owned() };
            words.last_mut().expect("it starts with one").push((style, word));
        }
    }
    words.retain(|word| stage::width(word) > 0);
    let measure = |word: &Spans| (1, stage::width(word));
    let rows = wrap_pieces(words.into_iter(), measure, width.into(), (0, 0));
    rows.into_iter().map(|words| words.join(&(StyleRole::Text, " ".to_owned()))).collect()
}

#[derive(Clone, Copy)]
pub(crate) struct Figure<'a> {
    pub frames: &'a [Picture],
    pub cast: &'a [Member],
    pub dashboard: Option<&'a Dashboard>,
    /// For how long the motion has played, or `None` once it is over.
    pub played_us: Option<u64>,
    pub pointing: &'a Phrase,
    pub is_roomy: bool,
    pub is_centred: bool,
}

impl Figure<'_> {
    pub fn draw(&self, context: &Context<'_>, canvas: &mut Canvas<'_>) -> Shortfall {
        let ((picture, percent), area) = (motion::frame(self.frames, self.played_us), canvas.area);
        let (last, Figure { is_roomy, is_centred, .. }) =
            (&self.frames[self.frames.len() - 1], *self);
        let mut anchors =
            cast::draw(&picture, Motion { last, percent, is_roomy, is_centred }, canvas);
        let mut height =
            anchors.scenes.iter().map(|it| it.bottom().saturating_sub(area.y)).max().unwrap_or(0);
        for member in self.cast {
            height = match (member, self.dashboard, &picture.scenes[0].day) {
                (Member::Hierarchy, ..) => {
                    lesson_figures::draw_hierarchy(context.theme, area, canvas.buf);
                    lesson_figures::HIERARCHY_HEIGHT
                }
                (Member::Dashboard { shows, .. }, Some(seen), _) => {
                    excerpt::draw(context, seen, shows, area, canvas.buf)
                }
                (Member::Map, _, Some(day)) => {
                    // The request sets out once the clock has stopped.
                    let trip =
                        self.played_us.and_then(|it| it.checked_sub(motion::end_us(self.frames)));
                    let above = 1 + u16::from(is_roomy);
                    let claims = self.pointing.pointers.iter().flatten();
                    let subjects: Vec<&str> =
                        claims.map(|it| it.target.trim_matches('\'')).collect();
                    incident::draw_map(
                        &day.run,
                        (trip, Some(&subjects)),
                        context.theme,
                        split_top(area, above).1,
                        canvas.buf,
                    );
                    above + incident::map_height(&day.run, context.theme, area.width)
                }
                _ => continue,
            };
            anchors.overflows |= height > area.height;
            anchors.scenes = vec![area];
        }
        let pointers = if self.played_us.is_some() { &[][..] } else { &self.pointing.pointers };
        let pointed = anchors.point(&picture, pointers, canvas);
        Shortfall {
            picture: Rect { height: height.min(area.height), ..area },
            height,
            overflows: anchors.overflows,
            has_hidden_message: anchors.has_hidden_message,
            missing: pointed.missing,
            inks: pointed.inks,
        }
    }
}
