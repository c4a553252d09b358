//! Lays out one beat: its sentence, the picture, and directly beneath that the question, the choices
//! and the reply.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::figure::{Figure, Shortfall, rows};
use super::{LessonScreen, choices};
use crate::lessons::course::format::Beat;
use crate::lessons::course::markup::{Phrase, Piece};
use crate::lessons::{COURSE, LESSONS};
use crate::tui::page::{self, draw_last_rows, notice_rows};
use crate::tui::screen_context::Context;
use crate::tui::screen_context::footer::Footer;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::{Spans, draw_rows};
use crate::tui::widgets::theme::StyleRole;

/// On a lower page, a question that has been answered moves up to the end of its introduction, and
/// leaves its rows to the reply.
const TALL_FROM: u16 = 34;
/// From this height of a picture, tables and charts have blank rows.
const ROOMY_FROM: u16 = 20;

pub(super) fn title(screen: &LessonScreen) -> String {
    let index = LESSONS[..COURSE].iter().position(|it| it.0 == screen.name);
    let number = index.map(|it| format!("{}  ", it + 1)).unwrap_or_default();
    number + &screen.player.lesson.title + if screen.failed.is_some() { ": retry" } else { "" }
}

/// Draws the keys that fit into the last row, or a notice instead. Returns what is left above.
pub(super) fn draw_footer(
    screen: &LessonScreen,
    context: &Context<'_>,
    page: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) -> Rect {
    let problem = screen
        .player
        .turn()
        .problem
        .as_ref()
        .map(|it| format!("This lesson has a mistake here: {}.", it.message));
    let error = screen
        .file_error
        .as_ref()
        .map(|it| format!("The file has an error, so this is its last valid version. {it}"));
    let rest = Footer::of(context).draw(context, page, canvas.buf, drawn);
    let notice = context.toast.map(str::to_owned).or(error).or(problem);
    let mut rows = notice_rows(notice.as_deref(), page.width);
    rows.resize(rows.len().max(1), Spans::new());
    draw_last_rows(&rows, rest, canvas)
}

fn bold(pieces: &[Piece]) -> Vec<Piece> {
    pieces.iter().map(|piece| Piece { is_term: true, ..piece.clone() }).collect()
}

/// Wraps the texts of a lesson for one page.
struct Layout<'a> {
    screen: &'a LessonScreen,
    page: Rect,
}

impl Layout<'_> {
    fn width(&self) -> u16 {
        page::text_width(self.page)
    }

    fn gap(&self) -> u16 {
        page::gap(self.page)
    }

    fn is_tall(&self) -> bool {
        self.page.height >= TALL_FROM || self.screen.failed.is_some()
    }

    /// Wraps the puzzle, which the lesson opens with.
    fn puzzle(&self) -> Vec<Spans> {
        let lesson = &self.screen.player.lesson;
        let text = lesson.puzzle.as_ref().or(lesson.question.as_ref());
        // Without its label, it would be read as the caption of the first picture.
        let text = text.map(|it| format!("Puzzle: {it}")).unwrap_or_default();
        let mut rows = spans::paragraph(StyleRole::Accent, &text, self.width().into());
        rows.extend((self.is_tall() && !rows.is_empty()).then(Vec::new));
        rows
    }

    fn question(&self, pieces: &[Piece], inks: &[StyleRole]) -> Vec<Spans> {
        rows(&bold(pieces), Vec::new(), inks, self.width())
    }

    /// Wraps an introduction and its question as one paragraph.
    fn answered(&self, intro: &[Piece], question: &[Piece]) -> Vec<Spans> {
        rows(&[intro, &bold(question)].concat(), Vec::new(), &[], self.width())
    }

    fn reply(&self, reply: &Phrase, is_right: bool, inks: &[StyleRole]) -> Vec<Spans> {
        let verdict =
            if is_right { (StyleRole::Title, "✓ ") } else { (StyleRole::Failure, "✗ ") };
        rows(&reply.pieces, vec![(verdict.0, verdict.1.to_owned())], inks, self.width())
    }

    /// Returns the rows that a beat needs above the picture and beneath it, whatever is chosen.
    fn needs(&self, beat: &Beat, is_first: bool) -> (u16, u16) {
        let picture = self.screen.player.turn().picture();
        let [above, beneath] = beat.texts().map(|it| Phrase::of(it, picture));
        let puzzle = if is_first { self.puzzle().len() } else { 0 };
        let intro = (puzzle + rows(&above.pieces, Vec::new(), &[], self.width()).len()) as u16;
        let question = self.question(&beneath.pieces, &[]).len() as u16;
        let reply =
            |it: &(&str, &str)| self.reply(&Phrase::of(it.1, picture), true, &[]).len() as u16;
        let Some(reply) = beat.choices().iter().map(reply).max() else { return (intro, 0) };
        let choices = 1 + choices::height(beat, self.page.width) + self.gap();
        if self.is_tall() {
            (intro, choices + question + 1 + reply)
        } else {
            let (text, split) = Phrase::of_two(beat.texts(), picture);
            let answered = self.answered(&text.pieces[..split], &text.pieces[split..]);
            // It may use the blank row above the picture, which then needs no less room.
            let answered = (puzzle + answered.len()).saturating_sub(1) as u16;
            (intro.max(question).max(answered), choices + question.max(reply))
        }
    }

    /// Returns the rows that any beat of the step needs, so that the picture stays where it is.
    fn kept(&self) -> (u16, u16) {
        let player = &self.screen.player;
        let beats = player.step().beats.iter().enumerate();
        let needs =
            beats.map(|(index, it)| self.needs(it, (player.turn().place.0, index) == (0, 0)));
        needs.fold((2, 0), |most, it| (most.0.max(it.0), most.1.max(it.1)))
    }
}

pub(super) fn draw(
    screen: &LessonScreen,
    context: &Context<'_>,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Shortfall {
    let (page, player) = (page::area(area), &screen.player);
    let (layout, mut canvas) =
        (Layout { screen, page }, Canvas { buf, theme: context.theme, area: page });
    page::draw_header(&title(screen), screen.dots(), page, &mut canvas);
    let body =
        draw_footer(screen, context, split_top(page, 1 + layout.gap()).1, &mut canvas, drawn);
    let (text, split) = Phrase::of_two(player.beat().texts(), &player.turn().subject);
    let (reply, (above, beneath)) = (player.reply(), layout.kept());
    let (mut top, rest) = split_top(body, above + 1);

    canvas.area = Rect { height: rest.height.saturating_sub(beneath), ..rest };
    let figure = Figure {
        frames: &player.turn().frames,
        cast: &player.step().cast,
        dashboard: screen.dashboard.as_ref().map(|it| &it.1),
        played_us: screen.played_us,
        pointing: reply.as_ref().map_or(&text, |it| &it.0),
        is_roomy: canvas.area.height >= ROOMY_FROM,
        is_centred: false,
    };
    let has_cast = !player.step().cast.is_empty();
    let shown = if has_cast { figure.draw(context, &mut canvas) } else { Shortfall::default() };
    let used = shown.height.min(canvas.area.height) + u16::from(has_cast);
    canvas.area = body;

    let (intro, question) = text.pieces.split_at(split);
    let inks = if reply.is_none() { &shown.inks[..] } else { &[] };
    let mut bottom = split_top(rest, used).1;
    if player.turn().place == (0, 0) {
        top = draw_rows(&layout.puzzle(), top, &mut canvas);
    }
    if reply.is_some() && !layout.is_tall() {
        draw_rows(&layout.answered(intro, question), top, &mut canvas);
    } else {
        draw_rows(&rows(intro, Vec::new(), inks, layout.width()), top, &mut canvas);
        bottom = draw_rows(&layout.question(question, inks), bottom, &mut canvas);
        bottom = split_top(bottom, layout.gap()).1;
    }
    let choices = choices::current(screen, page.width);
    drawn.rows.extend(choices.places(bottom));
    bottom = draw_rows(&choices.rows, bottom, &mut canvas);
    if let Some((reply, is_right)) = reply.filter(|_| screen.played_us.is_none()) {
        let below = split_top(bottom, layout.gap()).1;
        draw_rows(&layout.reply(&reply, is_right, &shown.inks), below, &mut canvas);
    }
    shown
}
