//! A slide: a headline and one sentence, the picture, and below it the poll.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use unicode_width::UnicodeWidthStr;

use crate::lessons::course::format::View;
use crate::lessons::course::markup::Phrase;
use crate::talks::audience_votes::answer_letter;
use crate::talks::deck::Shown;
use crate::talks::{Answer, Phase};
use crate::tui::cast::{STAGE_INKS, motion};
use crate::tui::course::figure::{Figure, Shortfall, rows};
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::{Context, key_hints};
use crate::tui::talk::presenter::{Presenter, TalkMode};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_bottom, split_top, wrapped};
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::{Spans, draw_rows, reflow};
use crate::tui::widgets::theme::StyleRole;

/// A larger screen centres a slide of this size.
const PAGE: (u16, u16) = (140, 44);
/// The sentence goes beside the headline if it gets this many columns there.
const SENTENCE_COLUMNS_MIN: u16 = 34;
/// The rows that a slide keeps for the poll of the next, so that the question does not move the picture.
const POLL_ROWS: u16 = 3;
const GAP: u16 = 4;

/// Returns the slide that is on the screen, if one is.
pub(crate) fn shown<'a>(context: &Context<'a>) -> Option<(&'a Presenter, &'a Shown)> {
    let Front::Slide(_, show) = context.front else { return None };
    Some((
        show,
        show.slide
            .as_ref()
            .filter(|_| show.stop.phase != Phase::Opens && show.mode == TalkMode::Slide)?,
    ))
}

fn bold(phrase: &Phrase, inks: &[StyleRole], width: u16) -> Vec<Spans> {
    let mut rows = rows(&phrase.pieces, Vec::new(), inks, width);
    rows.iter_mut()
        .flatten()
        .filter(|it| it.0 == StyleRole::Text)
        .for_each(|it| it.0 = StyleRole::Title);
    rows
}

/// The headline, and the sentence beside it.
struct Head<'a> {
    slide: &'a Shown,
    letters: Vec<String>,
    /// The columns to the left of the sentence.
    left: u16,
    area: Rect,
}

impl<'a> Head<'a> {
    /// Lays it out at the top of `area`.
    fn new(slide: &'a Shown, is_ascii: bool, area: Rect) -> Head<'a> {
        let word = &slide.headline;
        let is_big = !is_ascii && word.chars().all(|c| c.is_ascii_alphanumeric() || c == ' ');
        let largest = if area.height >= 27 { Size::Tall } else { Size::Small };
        let fits = |size: &Size| {
            is_big && big_text::width(word, *size) + GAP + SENTENCE_COLUMNS_MIN <= area.width
        };
        let size = [largest, Size::Small].into_iter().find(fits);
        let letters = size.map_or_else(|| vec![word.clone()], |it| big_text::big(word, it));
        let left = if word.is_empty() {
            0
        } else {
            (letters[0].width() as u16 + GAP).min(area.width / 3 * 2)
        };
        let lines = bold(&slide.sentence, &[], area.width - left).len() as u16;
        Head { slide, letters, left, area: split_top(area, largest.rows().max(lines)).0 }
    }

    /// `inks` are those of what the sentence points at, so that the headline, the words and the
    /// picture share a colour.
    fn draw(&self, show: &Presenter, inks: &[StyleRole], canvas: &mut Canvas<'_>) {
        let (slide, area) = (self.slide, self.area);
        let is_moving = show.played_us.is_some_and(|it| it < motion::end_us(&slide.frames));
        let centred =
            |rows: usize| split_top(area, area.height.saturating_sub(rows as u16).div_ceil(2)).1;
        // What has yet to happen is not announced, and an answer is not told before the run has shown it.
        if !is_moving {
            let ink = inks
                .first()
                .copied()
                .or(slide.stage.map(|it| STAGE_INKS[it]))
                .unwrap_or(StyleRole::Accent);
            let letters: Vec<_> = self.letters.iter().map(|it| vec![(ink, it.clone())]).collect();
            draw_rows(&letters, centred(letters.len()), canvas);
        }
        if !is_moving || slide.question.is_none() {
            let (x, width) = (area.x + self.left, area.width - self.left);
            let text = bold(&slide.sentence, if is_moving { &[] } else { inks }, width);
            draw_rows(&text, Rect { x, width, ..centred(text.len()) }, canvas);
        }
    }
}

/// Announces a new run at the right of a row, with its title if that fits. Returns the columns used.
fn draw_new_run(title: &str, at: Rect, canvas: &mut Canvas<'_>) -> u16 {
    let mut spans = vec![(StyleRole::Selection, " NEW RUN ".to_owned())];
    if !title.is_empty() && spans::width(&spans) + 1 + title.width() <= (at.width / 2).into() {
        spans.push((StyleRole::Text, format!(" {title}")));
    }
    let width = (spans::width(&spans) as u16).min(at.width);
    canvas.line(Rect { x: at.right() - width, width, ..at }, &spans);
    width + 2
}

/// Lays out the homework, if this is the last stop of a talk that has one.
fn homework(show: &Presenter, width: u16) -> Vec<Spans> {
    let Some(homework) =
        show.talk.homework.as_ref().filter(|_| show.talk.after(show.stop).is_none())
    else {
        return Vec::new();
    };
    // A student has the file under a path of their own.
    let name = show.name.rsplit(['/', '\\']).next().unwrap_or_default();
    let spans = [
        (StyleRole::Accent, "Homework: ".to_owned()),
        (StyleRole::Text, format!("{} Start with ", homework.task)),
        (StyleRole::Title, format!("faultlab lab --talk {name}")),
    ];
    reflow(&spans, 0, width)
}

/// Lays out the question and its answers, side by side if they fit.
fn poll(show: &Presenter, slide: &Shown, inks: &[StyleRole], width: u16) -> Vec<Spans> {
    let (Some(question), Some(asks)) = (&slide.question, &show.talk.beats[show.stop.beat].asks)
    else {
        return Vec::new();
    };
    let is_told = show.stop.phase == Phase::Stands
        && show.played_us.is_none_or(|it| it >= motion::end_us(&slide.frames));
    let answer = |(index, answer): (usize, &Answer)| {
        let (letter, text, mark) = match (is_told, answer.misconception()) {
            (false, _) => (StyleRole::Selection, StyleRole::Text, "  "),
            (_, None) => (StyleRole::Selection, StyleRole::Leader, " ✓"),
            _ => (StyleRole::Muted, StyleRole::Muted, "  "),
        };
        let votes =
            show.votes().map(|it| format!(" {}", it.format_percentages(index))).unwrap_or_default();
        let votes = if is_told { votes } else { " ".repeat(votes.width()) };
        vec![
            (letter, format!(" {} ", answer_letter(index))),
            (text, format!(" {}{mark}{votes}", answer.text())),
        ]
    };
    let answers: Vec<Spans> = asks.answers.iter().enumerate().map(answer).collect();
    let joined = answers.join(&(StyleRole::Text, "  ".to_owned()));
    let is_one_row = spans::width(&joined) <= width.into();
    [bold(question, inks, width), if is_one_row { vec![joined] } else { answers }].concat()
}

/// Returns the question while it is open, if it points at the picture in place of the sentence.
fn pointing_question<'a>(show: &Presenter, slide: &'a Shown) -> Option<&'a Phrase> {
    slide.question.as_ref().filter(|it| show.stop.phase == Phase::Begins && !it.pointers.is_empty())
}

/// Draws the picture in the middle of the canvas, or at its top, with blank rows if they fit.
pub(crate) fn draw_picture(
    context: &Context<'_>,
    (show, slide): (&Presenter, &Shown),
    is_at_top: bool,
    canvas: &mut Canvas<'_>,
) -> Shortfall {
    let area = canvas.area;
    let pointing = pointing_question(show, slide).unwrap_or(&slide.sentence);
    let scene = |is_roomy| Figure {
        frames: &slide.frames,
        cast: &slide.cast,
        dashboard: None,
        played_us: None,
        pointing,
        is_roomy,
        is_centred: true,
    };
    let theme = canvas.theme;
    let at_rest = |is_roomy| {
        scene(is_roomy).draw(context, &mut Canvas { buf: &mut Buffer::empty(area), theme, area })
    };
    let trial = at_rest(true);
    let is_roomy = !trial.overflows && trial.height <= area.height;
    let is_growing = matches!(slide.picture().view, View::Sequence | View::SequenceAndTable);
    if is_roomy && !is_growing && !is_at_top {
        canvas.area = split_top(area, (area.height - trial.height) / 2).1;
    }
    let drawn = Figure { played_us: show.played_us, ..scene(is_roomy) }.draw(context, canvas);
    // Nothing is pointed at while a request crosses the map, but the headline is already there.
    Shortfall { inks: if is_roomy { trial.inks } else { at_rest(false).inks }, ..drawn }
}

/// Draws the talk's title and the slide's number in the first row.
fn draw_title(show: &Presenter, canvas: &mut Canvas<'_>) {
    let page = canvas.area;
    let count = format!("{} of {}", show.stop.beat + 1, show.talk.beats.len());
    let x = page.right().saturating_sub(count.len() as u16);
    let mut row = Rect { width: x.saturating_sub(page.x + 2), height: 1, ..page };
    if let Some(title) = show.slide.as_ref().and_then(|it| it.new_run.as_ref()) {
        row.width = row.width.saturating_sub(draw_new_run(title, row, canvas));
    }
    canvas.line(row, &[(StyleRole::Muted, show.talk.title.clone())]);
    canvas.put(x, page.y, &count, StyleRole::Muted);
}

/// Draws the slide. Returns what it could not show, with the rows above the poll as its picture.
pub(crate) fn draw(
    context: &Context<'_>,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Shortfall {
    let (Some((show, slide)), Some(lab)) = (shown(context), context.lab) else {
        return Shortfall::default();
    };
    let page = area.inner(Margin::new(
        (area.width.saturating_sub(PAGE.0) / 2).max(1),
        area.height.saturating_sub(PAGE.1) / 2,
    ));
    let mut canvas = Canvas { buf, theme: context.theme, area: page };
    draw_title(show, &mut canvas);
    if context.toast.is_none() {
        key_hints::footer(context, lab).draw(context, page, canvas.buf, drawn);
    }
    let body = split_top(split_bottom(page, 1).0, 1).1;
    let head = Head::new(slide, context.theme.ascii, body);
    let rest = split_top(body, head.area.height + 1).1;
    let foot = |inks| [poll(show, slide, inks, page.width), homework(show, page.width)].concat();
    let below = match foot(&[]).len() as u16 {
        0 if !slide.stays_for_question => u16::from(page.height >= 30),
        rows => 1 + (rows + 1).max(POLL_ROWS),
    };
    let (picture, bottom) = split_bottom(rest, below);
    let short = draw_picture(
        context,
        (show, slide),
        false,
        &mut Canvas { buf: canvas.buf, theme: context.theme, area: picture },
    );
    let (of_sentence, of_question): (&[_], &[_]) = if pointing_question(show, slide).is_some() {
        (&[], &short.inks)
    } else {
        (&short.inks, &[])
    };
    head.draw(show, of_sentence, &mut canvas);
    let foot = foot(of_question);
    draw_rows(&foot, split_top(bottom, 1).1, &mut canvas);
    let notice = context.toast.map(|it| wrapped(it, page.width.into())).unwrap_or_default();
    for (line, y) in notice.iter().rev().zip((page.y..page.bottom()).rev()) {
        canvas.put(page.x, y, &format!("{line:0$}", usize::from(page.width)), StyleRole::Accent);
    }
    let is_cut = foot
        .iter()
        .any(|row| row.iter().map(|it| it.1.trim_end().width()).sum::<usize>() > page.width.into());
    Shortfall {
        picture: Rect { height: picture.bottom() - page.y - 1, y: page.y + 1, ..page },
        overflows: short.overflows || is_cut,
        ..short
    }
}
