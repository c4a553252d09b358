//! A slide: a headline and one sentence, the picture, and below it the poll.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use unicode_width::UnicodeWidthStr;

use crate::lessons::story::format::View;
use crate::lessons::story::markup::Phrase;
use crate::talks::audience_votes::answer_letter;
use crate::talks::deck::Shown;
use crate::talks::{Answer, Phase};
use crate::tui::cast::{self, motion};
use crate::tui::screen_context::Context;
use crate::tui::story::figure::{Figure, Shortfall, Spans, rows};
use crate::tui::talk::presenter::Presenter;
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::theme::StyleRole;

/// A larger screen centres a slide of this size.
const PAGE: (u16, u16) = (140, 44);
/// The sentence goes beside the headline if it gets this many columns there.
const SENTENCE_COLUMNS_MIN: u16 = 34;
/// The rows that every slide keeps for a poll, so that one does not move the picture.
const POLL_ROWS: u16 = 3;
const GAP: u16 = 4;

/// Returns the slide that is on the screen, if one is.
pub(crate) fn shown<'a>(context: &Context<'a>) -> Option<(&'a Presenter, &'a Shown)> {
    let show = context.presenter.filter(|it| context.lab.is_some_and(|lab| it.has_put(lab)))?;
    Some((
        show,
        show.slide.as_ref().filter(|_| show.stop.phase != Phase::Opens && !show.shows_votes)?,
    ))
}

fn draw_rows(rows: &[Spans], area: Rect, canvas: &mut Canvas<'_>) {
    area.rows().zip(rows).for_each(|(at, spans)| canvas.line(at, spans));
}

fn bold(phrase: &Phrase, points: bool, width: u16) -> Vec<Spans> {
    let pointers = phrase.pointers.iter().enumerate().filter(|_| points);
    let inks: Vec<_> = pointers.map(|(index, claims)| cast::ink(index, claims)).collect();
    let mut rows = rows(&phrase.pieces, Vec::new(), &inks, width);
    rows.iter_mut()
        .flatten()
        .filter(|it| it.0 == StyleRole::Text)
        .for_each(|it| it.0 = StyleRole::Title);
    rows
}

/// Draws the headline and the sentence. Returns what is left below.
fn draw_head(show: &Presenter, slide: &Shown, area: Rect, canvas: &mut Canvas<'_>) -> Rect {
    let is_moving = show.played_us.is_some_and(|it| it < motion::end_us(&slide.frames));
    let word = &slide.headline;
    let is_big = !canvas.theme.ascii && word.chars().all(|c| c.is_ascii_alphanumeric() || c == ' ');
    let largest = if area.height >= 27 { Size::Tall } else { Size::Small };
    let fits = |size: &Size| {
        is_big && big_text::width(word, *size) + GAP + SENTENCE_COLUMNS_MIN <= area.width
    };
    let letters = [largest, Size::Small]
        .into_iter()
        .find(fits)
        .map_or_else(|| vec![word.clone()], |it| big_text::big(word, it));
    let left =
        if word.is_empty() { 0 } else { (letters[0].width() as u16 + GAP).min(area.width / 3 * 2) };
    let text = bold(&slide.sentence, show.played_us.is_none(), area.width - left);
    let (own, rest) = split_top(area, largest.rows().max(text.len() as u16));
    let centred =
        |rows: usize| split_top(own, (own.height.saturating_sub(rows as u16)).div_ceil(2)).1;
    // What has yet to happen is not announced, and an answer is not told before the run has shown it.
    if !is_moving {
        let ink = slide.sentence.pointers.first().map_or(StyleRole::Accent, |it| cast::ink(0, it));
        let letters: Vec<_> = letters.into_iter().map(|it| vec![(ink, it)]).collect();
        draw_rows(&letters, centred(letters.len()), canvas);
    }
    if !is_moving || slide.question.is_none() {
        draw_rows(
            &text,
            Rect { x: own.x + left, width: own.width - left, ..centred(text.len()) },
            canvas,
        );
    }
    split_top(rest, 1).1
}

/// Lays out the question and its answers, side by side if they fit.
fn poll(show: &Presenter, slide: &Shown, width: u16) -> Vec<Spans> {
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
    let is_one_row = joined.iter().map(|it| it.1.width()).sum::<usize>() <= width.into();
    [
        bold(question, show.stop.phase == Phase::Begins, width),
        if is_one_row { vec![joined] } else { answers },
    ]
    .concat()
}

/// Draws the picture in the middle of the canvas, or at its top, with blank rows if they fit.
pub(crate) fn draw_picture(
    context: &Context<'_>,
    (show, slide): (&Presenter, &Shown),
    is_at_top: bool,
    canvas: &mut Canvas<'_>,
) -> Shortfall {
    let area = canvas.area;
    let asked = slide
        .question
        .as_ref()
        .filter(|it| show.stop.phase == Phase::Begins && !it.pointers.is_empty());
    let pointing = asked.unwrap_or(&slide.sentence);
    let scene = |is_roomy| Figure {
        frames: &slide.frames,
        cast: &slide.cast,
        dashboard: None,
        played_us: None,
        pointing,
        is_roomy,
        is_centred: true,
    };
    let trial = scene(true)
        .draw(context, &mut Canvas { buf: &mut Buffer::empty(area), theme: canvas.theme, area });
    let is_roomy = !trial.overflows && trial.height <= area.height;
    let is_growing = matches!(slide.picture().view, View::Sequence | View::SequenceAndTable);
    if is_roomy && !is_growing && !is_at_top {
        canvas.area = split_top(area, (area.height - trial.height) / 2).1;
    }
    Figure { played_us: show.played_us, ..scene(is_roomy) }.draw(context, canvas)
}

/// Draws the slide. Returns what it could not show, with the rows above the poll as its picture.
pub(crate) fn draw(context: &Context<'_>, area: Rect, buf: &mut Buffer) -> Shortfall {
    let (Some((show, slide)), Some(lab)) = (shown(context), context.lab) else {
        return Shortfall::default();
    };
    let page = area.inner(Margin::new(
        (area.width.saturating_sub(PAGE.0) / 2).max(1),
        area.height.saturating_sub(PAGE.1) / 2,
    ));
    let mut canvas = Canvas { buf, theme: context.theme, area: page };
    let count = format!("{} of {}", show.stop.beat + 1, show.talk.beats.len());
    let x = page.right().saturating_sub(count.len() as u16);
    canvas.line(
        Rect { width: x.saturating_sub(page.x + 2), height: 1, ..page },
        &[(StyleRole::Muted, show.talk.title.clone())],
    );
    canvas.put(x, page.y, &count, StyleRole::Muted);
    let (rest, keys) = split_top(page, page.height.saturating_sub(1));
    let (mut hints, mut used) = (Spans::new(), 0);
    for (key, word) in show.hints(lab, context.keymap).into_iter().filter(|it| !it.1.is_empty()) {
        used += key.width() + word.width() + 3;
        hints.extend(
            [(StyleRole::Title, key), (StyleRole::Muted, format!(" {word}  "))]
                .into_iter()
                .filter(|_| used <= keys.width.into()),
        );
    }
    canvas.line(keys, &hints);
    let rest = draw_head(show, slide, split_top(rest, 1).1, &mut canvas);
    let poll = poll(show, slide, page.width);
    let has_polls = show.talk.beats.iter().any(|it| it.asks.is_some());
    let below = 1 + (poll.len() as u16 + 1).max(POLL_ROWS) * u16::from(has_polls);
    let (picture, bottom) = split_top(rest, rest.height.saturating_sub(below));
    draw_rows(&poll, split_top(bottom, 1).1, &mut canvas);
    let notice = context.toast.map(|it| wrapped(it, page.width.into())).unwrap_or_default();
    for (line, y) in notice.iter().rev().zip((page.y..page.bottom()).rev()) {
        canvas.put(page.x, y, &format!("{line:0$}", usize::from(page.width)), StyleRole::Accent);
    }
    let is_cut = poll
        .iter()
        .any(|row| row.iter().map(|it| it.1.trim_end().width()).sum::<usize>() > page.width.into());
    canvas.area = picture;
    let short = draw_picture(context, (show, slide), false, &mut canvas);
    Shortfall {
        picture: Rect { height: picture.bottom() - page.y - 1, y: page.y + 1, ..page },
        overflows: short.overflows || is_cut,
        ..short
    }
}
