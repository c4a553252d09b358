//! The top row of the overview: the run's title on the left, and its playback status, clock and
//! seed on the right.

use faultlab_lab::text::durations::instant;
use faultlab_lab::{Session, incidents};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::summary::RunSummary;
use super::{Controls, Picture};
use crate::tui::views::cluster_title;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

/// Number of blank columns between two fields.
const GAP: u16 = 3;
/// Minimum number of blank columns between the title and the first field.
const TITLE_GAP_MIN: u16 = 2;
const DEFAULT_SEED: u64 = 1;
/// Minimum width at which the seed is shown even if it is the default.
const DEFAULT_SEED_MIN_WIDTH: u16 = 100;

/// Draws the header, with the protocol and cluster size as its title.
pub(super) fn draw(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut canvas = Canvas { buf, theme: options.theme, area };
    draw_with_title(&cluster_title(summary.view), summary, controls, &mut canvas);
}

pub(super) fn draw_with_title(
    title: &str,
    summary: &RunSummary<'_>,
    controls: &Controls<'_>,
    canvas: &mut Canvas<'_>,
) {
    let area = canvas.area;
    let mut title_end = canvas.put(area.x, area.y, title, StyleRole::Title);
    let fields = status_fields(summary.session(), controls, area.width);

    // Show the subtitle only if the clock and playback status leave room for it.
    let fields_width: usize = fields.iter().map(|(_, text)| text.width() + usize::from(GAP)).sum();
    let free_width = usize::from(area.right().saturating_sub(title_end + GAP));
    let subtitles = subtitles(summary, controls.picture);
    if let Some(subtitle) = subtitles.iter().find(|text| text.width() + fields_width <= free_width)
    {
        title_end = canvas.put(title_end + GAP, area.y, subtitle, StyleRole::Muted);
    }

    // Draw the status fields from right to left until space runs out.
    let mut field_end = area.right();
    for (style, text) in fields.iter().rev() {
        let x = field_end.saturating_sub(text.width() as u16);
        if x < title_end + TITLE_GAP_MIN {
            break;
        }
        canvas.put(x, area.y, text, *style);
        field_end = x.saturating_sub(GAP);
    }
}

/// Lists the fields on the right of the header, from left to right.
fn status_fields(session: &Session, controls: &Controls<'_>, width: u16) -> Spans {
    let mut fields = vec![(StyleRole::Accent, controls.time.clone())];
    if session.in_past() {
        fields.push((StyleRole::Past, " PAST ".to_owned()));
    }
    if session.branch() != "main" {
        fields.push((StyleRole::Muted, session.branch().to_owned()));
    }

    let now = session.clock();
    if let Some(incident) = incidents::of(session.scenario()) {
        fields.push((StyleRole::Muted, incident.date(now)));
        fields.push((StyleRole::Text, format!("{} UTC", incident.time_of_day(now))));
    } else {
        fields.push((StyleRole::Text, format!("t = {}", instant(now))));
    }

    if session.seed() != DEFAULT_SEED || width >= DEFAULT_SEED_MIN_WIDTH {
        fields.push((StyleRole::Muted, format!("seed {}", session.seed())));
    }
    fields.retain(|(_, text)| !text.is_empty());
    fields
}

/// Returns alternative subtitles, longest first. They describe the sequence diagram if it is shown,
/// and otherwise the cluster's quorum.
fn subtitles(summary: &RunSummary<'_>, picture: Picture) -> Vec<String> {
    if let Picture::SpaceTime(_) = picture {
        return vec![
            "sequence diagram: time runs downwards".to_owned(),
            "sequence diagram".to_owned(),
        ];
    }
    match &summary.assessment.cluster.voting {
        Some(voting) if voting.spare() > 0 => vec![format!("quorum {}", voting.needed)],
        _ => Vec::new(),
    }
}
