//! Draws the attacks, and the run that defeats a design or what each choice achieved.

use unicode_width::UnicodeWidthStr;

use super::Challenge;
use super::defeat::{BINS_PER_SECOND, Defeat};
use super::text;
use crate::design::evaluation::SEEDS;
use crate::lab::text::typography::bar_cell;
use crate::tui::screen_context::frame::Frame;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

/// The width of an attack's result.
const RESULT: usize = 8;

pub(super) fn attacks<'a>(frame: &Frame<'a, '_>, it: &Challenge) -> Vec<Row<'a>> {
    let evaluation = it.attempt.as_ref().map(|attempt| &attempt.evaluation);
    let note = match evaluation {
        Some(_) if !it.is_tested() => format!("on attempt {}, before your changes", it.attempts),
        _ => format!("{SEEDS} seeds each"),
    };
    let mut rows = vec![frame.heading("THE ATTACKS", &[&note], frame.width())];
    let attacks = &it.brief.attacks;
    let left = attacks.iter().map(|attack| text::class(attack).width()).max().unwrap_or(0) + 2;
    let longest = attacks.iter().map(|attack| attack.title.width()).max().unwrap_or(0);
    let middle = longest.min(frame.width().saturating_sub(left + RESULT + 2)).max(1);
    for (index, attack) in attacks.iter().enumerate() {
        let mut result = evaluation.map(|evaluation| text::result(evaluation, index));
        let mut class = Some(text::class(attack));
        for line in wrapped(&attack.title, middle) {
            let row = frame.row().say(StyleRole::Active, padded(class.take().unwrap_or(""), left));
            let (style, result) = result.take().unwrap_or((StyleRole::Text, String::new()));
            rows.push(row.say(StyleRole::Text, padded(&line, middle + 2)).say(style, result));
        }
    }
    if let Some(evaluation) = evaluation.filter(|_| it.report.is_none()) {
        let (done, all) = evaluation.progress();
        rows.push(
            frame.progress((done, all)).say(StyleRole::Text, format!(" {done} of {all} runs")),
        );
    }
    rows
}

pub(super) fn chain<'a>(frame: &Frame<'a, '_>, it: &Challenge) -> Vec<Row<'a>> {
    let defeat = it.report.as_ref().and_then(|report| report.defeat.as_ref());
    defeat.map(|it| frame.chain([&it.faults, &it.errors, &it.failures])).unwrap_or_default()
}

pub(super) fn details<'a>(frame: &Frame<'a, '_>, it: &Challenge) -> Vec<Row<'a>> {
    let Some(report) = &it.report else { return Vec::new() };
    if let Some(defeat) = &report.defeat {
        return run(frame, defeat);
    }
    let mut rows =
        vec![frame.heading("WHAT EACH CHOICE DID", &["found by removing it"], frame.width())];
    let credits = it.attempt.as_ref().and_then(|attempt| attempt.credits());
    if let Some(credits) = credits.filter(|credits| !credits.is_complete()) {
        rows.push(frame.progress(credits.progress()));
    }
    let left = report.credits.iter().map(|it| it.choice.width()).max().unwrap_or(0) + 2;
    for credit in &report.credits {
        let label = frame.row().say(StyleRole::Title, padded(&credit.choice, left));
        let style = if credit.is_unneeded { StyleRole::Active } else { StyleRole::Text };
        rows.extend(frame.hanging(&label, style, &credit.text));
    }
    rows
}

fn run<'a>(frame: &Frame<'a, '_>, defeat: &Defeat) -> Vec<Row<'a>> {
    let mut rows = vec![frame.heading("THE RUN THAT DEFEATS IT", &[&defeat.moment], frame.width())];
    for (zone, nodes) in &defeat.zones {
        let mut row = frame.row().say(StyleRole::Title, zone.clone());
        for (state, is_up) in nodes {
            if row.width() + state.width() > frame.width() {
                rows.push(std::mem::replace(&mut row, frame.row()));
            }
            row.add(if *is_up { StyleRole::Text } else { StyleRole::Active }, format!("{state}  "));
        }
        rows.push(row);
    }
    let (served, columns) = (&defeat.served, frame.width());
    let most = served.iter().copied().max().unwrap_or(0).max(1) as usize;
    let label = format!("requests served in time; at most {} per second", most * BINS_PER_SECOND);
    rows.push(frame.row().say(StyleRole::Muted, label));
    let height = usize::from(frame.area.height / 16).max(1);
    for level in (0..height).rev() {
        let mut row = frame.row();
        for count in (0..columns).filter_map(|column| served.get(column * served.len() / columns)) {
            let eighths = (*count as usize * height * 8).div_ceil(most);
            let style = if eighths == 0 { StyleRole::Border } else { StyleRole::Contained };
            row.add(style, bar_cell(eighths, level).to_string());
        }
        rows.push(row);
    }
    if let Some(bin) = defeat.fault_bin {
        let column = (bin * columns).div_ceil(served.len().max(1)).min(columns - 1);
        let marker = if column + 7 <= columns {
            format!("{:column$}▲ fault", "")
        } else {
            format!("{:>1$}", "fault ▲", column + 1)
        };
        rows.push(frame.row().say(StyleRole::Active, marker));
    }
    rows
}
