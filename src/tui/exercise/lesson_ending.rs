//! What a lesson's last page offers beyond the lesson itself: practice, review and the next lesson.

use faultlab_course::lessons::page_content::Offer;
use faultlab_course::lessons::tutor::Section;
use faultlab_course::lessons::{self, Input, Page, Tutor};
use faultlab_lab::Session;

use crate::tui::page::ending::practice;

/// Adds keys to the last page of a lesson. `next` announces the next lesson.
pub(super) fn add_offers(page: &mut Page, tutor: &Tutor, next: &str) {
    if !next.is_empty() {
        page.offers.insert(0, Offer { input: Input::Next, key: "enter".into(), label: "next" });
    }
    if !tutor.passes() {
        page.offers.insert(0, Offer { input: Input::Restart, key: "r".into(), label: "try again" });
    }
}

/// Returns the sections of the last page of the lesson `name`.
pub(super) fn sections(name: &str, tutor: &Tutor, session: &Session, next: &str) -> Vec<Section> {
    let mut sections = tutor.ending(session);
    // The sources stay last.
    let sources = sections.pop();

    if let Some(exercise) = lessons::practice_after(name) {
        sections.push(Section::with_text("Practice", practice(exercise)));
    }

    let score = tutor.score();
    let is_builtin =
        faultlab_lessons::LESSONS.iter().any(|(builtin_name, _)| *builtin_name == name);
    if is_builtin && score.right < score.asked {
        let text = "Review, on the home screen, has another question on this subject.";
        sections.push(Section::with_text("Later", text.to_owned()));
    }

    if !next.is_empty() {
        sections.push(Section::with_text("Next", next.to_owned()));
    }
    if let Some(sources) = sources
        && !sources.blocks.is_empty()
    {
        sections.push(sources);
    }
    sections
}
