//! Lays out one beat: its sentence above the picture, and the reply and the choices below.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::LessonScreen;
use super::scene::{Scene, Shortfall, Spans, rows};
use crate::lessons::story::format::Beat;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::Commands;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::theme::StyleRole;

/// A larger screen centres a page of this size, so that the words stay close to their picture.
const PAGE: (u16, u16) = (104, 40);
/// The rows that are kept for the sentence, so that the picture does not move.
const TEXT_ROWS: u16 = 2;
/// The rows for the reply and the choices of a question that has no picture.
const BARE_ROWS: u16 = 6;

pub(super) fn page_area(screen: Rect) -> Rect {
    let (width, height) = (screen.width.saturating_sub(2).min(PAGE.0), screen.height.min(PAGE.1));
    Rect::new(
        screen.x + (screen.width - width) / 2,
        screen.y + (screen.height - height) / 2,
        width,
        height,
    )
}

/// Lists the choices that are shown, each with its index.
fn choices(screen: &LessonScreen) -> Vec<(usize, StyleRole, String)> {
    let (beat, is_moving) = (screen.player.beat(), screen.played_us.is_some());
    let chosen = &screen.player.turn().chosen;
    let one = |(index, (text, _)): (usize, (&str, &str))| {
        let is_latest = chosen.last().is_some_and(|it| it.0 == index);
        let result = chosen.iter().find(|it| it.0 == index).map(|it| it.1);
        let (style, mark) = match (beat, result) {
            _ if screen.selected == Some(index) || is_latest && is_moving => {
                (StyleRole::Selection, "")
            }
            (_, Some(true)) => (StyleRole::Title, " ✓"),
            (Beat::Try { .. }, Some(false)) => (StyleRole::Muted, " (tried)"),
            (_, Some(false)) => (StyleRole::Muted, " ✖"),
            (Beat::Ask { options, .. }, None) if !chosen.is_empty() => {
                (options[index].is_right() && !is_moving).then_some((StyleRole::Title, " ✓"))?
            }
            _ => (StyleRole::Text, ""),
        };
        Some((index, style, format!("{} {text}{mark}", index + 1)))
    };
    beat.choices().into_iter().enumerate().filter_map(one).collect()
}

/// Draws the choices at the bottom of `area`, side by side if they fit. Returns what is left above.
fn draw_choices(
    screen: &LessonScreen,
    area: Rect,
    canvas: &mut Canvas<'_>,
    drawn: &mut Drawn,
) -> Rect {
    let (all, shown) = (screen.player.beat().choices(), choices(screen));
    let mark = if matches!(screen.player.beat(), Beat::Try { .. }) { " (tried)".len() } else { 3 };
    let widths: Vec<u16> = all.iter().map(|it| (it.0.width() + mark + 4) as u16).collect();
    let is_one_row = widths.iter().sum::<u16>() <= area.width + 2;
    let columns = if is_one_row { all.len().max(1) } else { 1 };
    let is_packed = columns == 1 && !screen.player.is_open() && shown.len() < all.len();
    let height = if is_packed { 2 } else { all.len().div_ceil(columns) as u16 };
    let (rest, own) = split_top(area, area.height.saturating_sub(height));
    for (place, (index, style, text)) in shown.into_iter().enumerate() {
        let place = if is_packed { place } else { index };
        let (x, y) = (
            own.x + widths[..place % columns].iter().sum::<u16>(),
            own.y + (place / columns) as u16,
        );
        let end = canvas.put(x, y, &text, style);
        if style == StyleRole::Text {
            canvas.put(x, y, &(index + 1).to_string(), StyleRole::Accent);
        }
        drawn.rows.push((Rect::new(x, y, end.saturating_sub(x), 1), index));
    }
    rest
}

fn draw_header(screen: &LessonScreen, page: Rect, canvas: &mut Canvas<'_>) {
    let (number, count) = screen.player.position();
    let end = canvas.put(page.x, page.y, &screen.player.story.title, StyleRole::Title);
    let mut progress = vec![
        (StyleRole::Accent, "●".repeat(number)),
        (StyleRole::Border, "○".repeat(count - number)),
    ];
    if usize::from(end) + 2 + count > page.right().into() {
        progress = vec![(StyleRole::Muted, format!("{number}/{count}"))];
    }
    let width = progress.iter().map(|it| it.1.width() as u16).sum();
    canvas.line(Rect::new(page.right().saturating_sub(width), page.y, width, 1), &progress);
}

/// Draws the keys that fit into the last row, or a notice instead. Returns what is left above.
pub(super) fn draw_footer(
    screen: &LessonScreen,
    context: &Context<'_>,
    page: Rect,
    canvas: &mut Canvas<'_>,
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
    let (rest, last) = split_top(page, page.height.saturating_sub(1));
    let mut spans = Spans::new();
    for offer in screen.offers(context) {
        let key = context.hints().hint(&offer.commands);
        let used: usize = spans.iter().map(|it| it.1.width()).sum();
        if !key.is_empty() && used + key.width() + 1 + offer.label.len() <= last.width.into() {
            spans.extend([
                (StyleRole::Title, key),
                (StyleRole::Muted, format!(" {}  ", offer.label)),
            ]);
        }
    }
    spans.last_mut().into_iter().for_each(|it| it.1.truncate(it.1.trim_end().len()));
    canvas.line(last, &spans);
    let notice = context.toast.map(str::to_owned).or(error).or(problem);
    let lines = notice.map(|it| wrapped(&it, page.width.into())).unwrap_or_default();
    let (rest, own) = split_top(rest, rest.height.saturating_sub(lines.len().clamp(1, 3) as u16));
    own.rows()
        .zip(lines)
        .for_each(|(at, line)| _ = canvas.put(at.x, at.y, &line, StyleRole::Accent));
    rest
}

pub(super) fn draw(
    screen: &LessonScreen,
    context: &Context<'_>,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) -> Shortfall {
    let (page, player) = (page_area(area), &screen.player);
    let mut canvas = Canvas { buf, theme: context.theme, area: page };
    draw_header(screen, page, &mut canvas);
    let rest = draw_footer(screen, context, split_top(page, 2).1, &mut canvas);
    let (text, reply) = (player.text(), player.reply());
    let above = rows(&text, Vec::new(), reply.is_none(), page.width);
    let (own, rest) = split_top(rest, (above.len() as u16).max(TEXT_ROWS) + 1);
    own.rows().zip(&above).for_each(|(at, spans)| canvas.line(at, spans));
    // Without a picture, the choices stay close to their question.
    let has_cast = !player.step().cast.is_empty();
    let rest = if has_cast { rest } else { split_top(rest, BARE_ROWS).0 };
    let mut rest = draw_choices(screen, rest, &mut canvas, drawn);
    if let Some((reply, is_right)) = &reply {
        let verdict =
            if *is_right { (StyleRole::Title, "✓ ") } else { (StyleRole::Failure, "✖ ") };
        let below = rows(reply, vec![(verdict.0, verdict.1.to_owned())], true, page.width);
        let own;
        (rest, own) =
            split_top(rest, rest.height.saturating_sub((below.len() as u16).max(TEXT_ROWS)));
        own.rows()
            .zip(&below)
            .filter(|_| screen.played_us.is_none())
            .for_each(|(at, spans)| canvas.line(at, spans));
    }
    if !has_cast {
        return Shortfall::default();
    }
    canvas.area = Rect {
        height: rest.height.saturating_sub(u16::from(!player.beat().choices().is_empty())),
        ..rest
    };
    let scene = Scene {
        frames: &player.turn().frames,
        cast: &player.step().cast,
        dashboard: screen.dashboard.as_ref().map(|it| &it.1),
        played_us: screen.played_us,
        pointing: reply.as_ref().map_or(&text, |it| &it.0),
        is_roomy: area.height >= 34,
        is_centred: false,
    };
    scene.draw(context, &mut canvas)
}
