//! Draws the results of testing a design: the outcome of each attack (a set of faults), and then
//! either the run that defeats the design or what each of its choices achieved.

use faultlab_course::design::evaluation::{Progress, SEEDS};
use faultlab_lab::text::typography::bar_cell;
use unicode_width::UnicodeWidthStr;

use super::Challenge;
use super::defeat::{BINS_PER_SECOND, Defeat, Zone};
use super::text::{self, Report};
use crate::tui::screen::frame::Frame;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::{Row, padded};
use crate::tui::widgets::theme::StyleRole;

/// The width of an attack's result, such as `✓ 3 of 3`.
const RESULT_WIDTH: usize = 8;
/// The space between two columns.
const GAP: usize = 2;
/// The chart gets one row for this many rows of the screen.
const SCREEN_ROWS_PER_CHART_ROW: u16 = 16;

/// Draws the table of attacks, with a progress bar while they are running.
pub(super) fn attacks<'a>(frame: &Frame<'a, '_>, challenge: &Challenge) -> Vec<Row<'a>> {
    let note = if challenge.is_changed_since_test() {
        format!("on attempt {}, before your changes", challenge.attempts)
    } else {
        format!("{SEEDS} seeds each")
    };
    let mut rows = vec![frame.heading("THE ATTACKS", &[&note], frame.width())];
    rows.extend(attack_table(frame, challenge));

    if let Some(attempt) = challenge.undecided_attempt() {
        let Progress { done, total } = attempt.evaluation.progress();
        let label = format!(" {done} of {total} runs");
        rows.push(frame.progress((done, total)).say(StyleRole::Text, label));
    }
    rows
}

/// Draws each attack's failure class, title and result. A long title wraps onto further rows.
fn attack_table<'a>(frame: &Frame<'a, '_>, challenge: &Challenge) -> Vec<Row<'a>> {
    let attacks = &challenge.brief.attacks;
    let class_width =
        attacks.iter().map(|attack| text::class(attack).width()).max().unwrap_or(0) + GAP;
    let longest_title = attacks.iter().map(|attack| attack.title.width()).max().unwrap_or(0);
    let available = frame.width().saturating_sub(class_width + RESULT_WIDTH + GAP);
    let title_width = longest_title.min(available).max(1);

    let mut rows = Vec::new();
    for (index, attack) in attacks.iter().enumerate() {
        for (line_index, title) in wrapped(&attack.title, title_width).iter().enumerate() {
            let is_first_line = line_index == 0;
            let class = if is_first_line { text::class(attack) } else { "" };
            let (result_style, result) = match &challenge.attempt {
                Some(attempt) if is_first_line => text::result(&attempt.evaluation, index),
                _ => (StyleRole::Text, String::new()),
            };
            let row = frame
                .row()
                .say(StyleRole::Active, padded(class, class_width))
                .say(StyleRole::Text, padded(title, title_width + GAP))
                .say(result_style, result);
            rows.push(row);
        }
    }
    rows
}

/// Draws the chain from fault to error to failure, if the design was defeated.
pub(super) fn chain<'a>(frame: &Frame<'a, '_>, challenge: &Challenge) -> Vec<Row<'a>> {
    let Some(Report { defeat: Some(defeat), .. }) = &challenge.report else { return Vec::new() };
    frame.chain([&defeat.faults, &defeat.errors, &defeat.failures])
}

/// Draws the run that defeated the design, or else what each choice achieved.
pub(super) fn details<'a>(frame: &Frame<'a, '_>, challenge: &Challenge) -> Vec<Row<'a>> {
    let Some(report) = &challenge.report else { return Vec::new() };
    if let Some(defeat) = &report.defeat {
        return defeating_run(frame, defeat);
    }

    // The design survived. A credit says what one choice achieved, and finding the credits takes
    // further runs, so show their progress until they are complete.
    let mut rows =
        vec![frame.heading("WHAT EACH CHOICE DID", &["found by removing it"], frame.width())];
    if let Some(attempt) = &challenge.attempt
        && let Some(credits) = attempt.credits()
        && !credits.is_complete()
    {
        let Progress { done, total } = credits.progress();
        rows.push(frame.progress((done, total)));
    }

    let label_width =
        report.credits.iter().map(|credit| credit.choice.width()).max().unwrap_or(0) + GAP;
    for credit in &report.credits {
        let label = frame.row().say(StyleRole::Title, padded(&credit.choice, label_width));
        let style = if credit.is_unneeded { StyleRole::Active } else { StyleRole::Text };
        rows.extend(frame.hanging(&label, style, &credit.text));
    }
    rows
}

/// Draws the nodes by zone, a chart of the requests served over time, and a marker under the chart
/// at the time of the fault.
fn defeating_run<'a>(frame: &Frame<'a, '_>, defeat: &Defeat) -> Vec<Row<'a>> {
    let mut rows = vec![frame.heading("THE RUN THAT DEFEATS IT", &[&defeat.moment], frame.width())];
    for zone in &defeat.zones {
        rows.extend(zone_rows(frame, zone));
    }
    rows.extend(served_chart(frame, &defeat.served));
    if let Some(bin) = defeat.fault_bin {
        let marker = fault_marker(bin, defeat.served.len(), frame.width());
        rows.push(frame.row().say(StyleRole::Active, marker));
    }
    rows
}

/// Draws a zone's label and its nodes, on as many rows as they need.
fn zone_rows<'a>(frame: &Frame<'a, '_>, zone: &Zone) -> Vec<Row<'a>> {
    let mut rows = Vec::new();
    let mut row = frame.row().say(StyleRole::Title, zone.label.clone());
    for node in &zone.nodes {
        if row.width() + node.text.width() > frame.width() {
            rows.push(row);
            row = frame.row();
        }
        let style = if node.is_up { StyleRole::Text } else { StyleRole::Active };
        row.add(style, format!("{}  ", node.text));
    }
    rows.push(row);
    rows
}

/// Draws a bar chart of the requests served in each bin of time, stretched to the frame's width.
fn served_chart<'a>(frame: &Frame<'a, '_>, served: &[u32]) -> Vec<Row<'a>> {
    let peak = served.iter().copied().max().unwrap_or(0).max(1) as usize;
    let label = format!("requests served in time; at most {} per second", peak * BINS_PER_SECOND);
    let mut rows = vec![frame.row().say(StyleRole::Muted, label)];

    let width = frame.width();
    let height = usize::from(frame.area.height / SCREEN_ROWS_PER_CHART_ROW).max(1);
    // Draw from the top row down. Each column shows the bin at the same fraction of the run.
    for level in (0..height).rev() {
        let mut row = frame.row();
        for column in 0..width {
            let Some(&count) = served.get(column * served.len() / width) else { continue };
            // A bar's height is measured in eighths of a row.
            let eighths = (count as usize * height * 8).div_ceil(peak);
            let style = if eighths == 0 { StyleRole::Border } else { StyleRole::Contained };
            row.add(style, bar_cell(eighths, level).to_string());
        }
        rows.push(row);
    }
    rows
}

/// Returns a line that points at one of the chart's bins, with its label on the side that has room.
fn fault_marker(bin: usize, bins: usize, width: usize) -> String {
    const MARKER: &str = "▲ fault";
    // Find the first column in which `served_chart` draws this bin.
    let column = (bin * width).div_ceil(bins.max(1)).min(width - 1);
    if column + MARKER.width() <= width {
        return format!("{}{MARKER}", " ".repeat(column));
    }
    format!("{:>end$}", "fault ▲", end = column + 1)
}
