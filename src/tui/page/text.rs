//! Wraps styled text.

use unicode_width::UnicodeWidthStr;

use crate::lab::text::typography::is_unit;
use crate::tui::widgets::paragraphs::wrap_pieces;
use crate::tui::widgets::split_long_words::fragments;
use crate::tui::widgets::stage::Spans;
use crate::tui::widgets::theme::StyleRole;

/// A word, or a part of one.
struct Piece<'a> {
    style: StyleRole,
    text: &'a str,
    follows_space: bool,
    may_start_row: bool,
}

/// Splits text at its spaces, and words that are wider than `room` wherever they can be.
fn pieces(spans: &[(StyleRole, String)], room: usize) -> Vec<Piece<'_>> {
    let (mut all, mut follows_space) = (Vec::new(), true);
    for (style, text) in spans {
        for (index, word) in text.split(char::is_whitespace).enumerate() {
            follows_space |= index > 0;
            let parts = fragments(word, room).into_iter().filter(|it| !it.is_empty());
            for (index, text) in parts.enumerate() {
                // A unit stays with its number, and punctuation with the word before it.
                let may_start_row = index > 0 || follows_space && !is_unit(word);
                let follows_space = std::mem::take(&mut follows_space);
                all.push(Piece { style: *style, text, follows_space, may_start_row });
            }
        }
    }
    all
}

/// Wraps `spans` into rows of `width` columns. Every row but the first is indented by `hang`.
pub(crate) fn wrap(spans: &[(StyleRole, String)], hang: usize, width: u16) -> Vec<Spans> {
    let room = usize::from(width).saturating_sub(hang);
    let all = pieces(spans, room);
    let measure = |group: &&[Piece<'_>]| {
        let space = |it: &Piece<'_>| usize::from(it.follows_space);
        let text: usize = group.iter().map(|it| it.text.width()).sum();
        (space(&group[0]), text + group[1..].iter().map(space).sum::<usize>())
    };
    let groups = all
        .chunk_by(|_, next| !next.may_start_row)
        .flat_map(|group| group.chunks(if measure(&group).1 > room { 1 } else { group.len() }));
    let row = |(index, groups): (usize, Vec<&[Piece<'_>]>)| {
        let mut row = vec![(StyleRole::Text, " ".repeat(if index > 0 { hang } else { 0 }))];
        for (index, piece) in groups.into_iter().flatten().enumerate() {
            if index > 0 && piece.follows_space {
                row.push((StyleRole::Text, " ".to_owned()));
            }
            row.push((piece.style, piece.text.to_owned()));
        }
        row
    };
    wrap_pieces(groups, measure, width.into(), (0, hang)).into_iter().enumerate().map(row).collect()
}
