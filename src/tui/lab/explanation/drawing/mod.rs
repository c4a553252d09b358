//! Draws the explanation.
//!
//! From top to bottom, it has a question, a few sentences that lead from the fault to the failure,
//! a picture of the evidence for the selected sentence, and a conclusion with the best fix. A key
//! replaces these with the page of `details`.
//!
//! The screen can have several pages. The first may be a *recap* of what the lab has narrated so
//! far. The others each explain one *finding*, a report that a checked property was violated.
//! Reruns in the background confirm its cause (`lab.causes.analysis`), and then search for a fix (the
//! *remedy search*).

mod causal_chain_sections;
mod details;
mod evidence;
mod no_failure;

use faultlab_analysis::causes::Progress;
use faultlab_analysis::narration::walkthrough::Link;
use faultlab_support::english;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::Explanation;
use super::questions::Sentence;
use super::remedy_search::{NO_FIX, RemedySearch};
use crate::tui::input::command::{Command, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::screen::Context;
use crate::tui::screen::footer::Footer;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::scroll;
use crate::tui::widgets::spans::{self, Spans, draw_rows};
use crate::tui::widgets::theme::StyleRole;

/// The widest that the screen's content gets, in columns.
const WIDTH_MAX: u16 = 140;
/// Width of the left column, which holds labels such as `FAULT`, and times.
const GUTTER: usize = 10;
/// The body has blank rows around the picture if it is taller than this.
const COMPACT_HEIGHT_MAX: u16 = 24;
/// The fewest rows that are reserved for the conclusion.
const CONCLUSION_ROWS_MIN: usize = 2;

/// Draws the explanation that the user requested most recently.
pub(super) fn draw(
    context: &Context<'_>,
    panel: &Explanation,
    lab: &Lab,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let width = area.width.saturating_sub(2).min(WIDTH_MAX);
    let page = Rect { x: area.x + (area.width - width) / 2, width, ..area };
    draw_title(panel, lab, &mut Canvas { buf, theme: context.theme, area: page });
    Footer::of(context).draw(context, page, buf, drawn);

    // The title and a blank row are above the body, and the footer's row is below it.
    let body = Rect { y: page.y + 2, height: page.height.saturating_sub(3), ..page };
    let mut canvas = Canvas { buf, theme: context.theme, area: body };
    if let Some(selected) = panel.selected_sentence(lab)
        && !panel.cursor.shows_details
    {
        draw_summary(context, panel, lab, selected, &mut canvas);
    } else if let Some(notice) = waiting_notice(panel, lab) {
        canvas.put(body.x, body.y, &notice, StyleRole::Muted);
    } else {
        draw_details(context, panel, lab, &mut canvas);
    }
}

/// Draws the question, and a subtitle at the right edge if there is room.
fn draw_title(panel: &Explanation, lab: &Lab, canvas: &mut Canvas<'_>) {
    let page = canvas.area;
    let question = match (panel.questions.open_recap(), lab.causes.explained()) {
        (Some(recap), _) => &recap.question,
        (None, Some(explanation)) => &explanation.brief.question,
        (None, None) => "What has the fault done?",
    };
    let first_free = canvas.put(page.x, page.y, question, StyleRole::Title) + 2;

    let subtitle = subtitle(panel, lab, page.width.saturating_sub(first_free).into());
    let x = page.right().saturating_sub(subtitle.chars().count() as u16);
    // Omit the subtitle if it would overlap the question. Also omit it if a custom protocol runs,
    // because the subtitle might name the scenario's protocol instead.
    if x >= first_free && lab.session().custom_protocol().is_none() {
        canvas.put(x, page.y, &subtitle, StyleRole::Muted);
    }
}

/// Says which of several runs or pages is shown, or else names the protocol.
fn subtitle(panel: &Explanation, lab: &Lab, max_width: usize) -> String {
    // If a lesson shows two or more runs side by side, say that this page is about the first.
    if let Some(first) = &panel.run_name {
        let with_name = format!("In the first run, {first}");
        return if with_name.len() < max_width { with_name } else { "In the first run".to_owned() };
    }

    let questions = &panel.questions;
    if questions.count() > 1 {
        return format!("page {} of {}", questions.page + 1, questions.count());
    }
    lab.session().scenario().protocol.entry().display_name.to_string()
}

/// Says what the explanation is waiting for, if it cannot be shown yet.
fn waiting_notice(panel: &Explanation, lab: &Lab) -> Option<String> {
    if panel.is_cause_withheld(lab)
        && let Some(progress) = progress(panel, lab)
    {
        return Some(progress);
    }
    // The run is still fast-forwarding to a later time.
    lab.run.jump.is_some().then(|| "Playing on, to see what it does.".to_owned())
}

/// Says which reruns are in progress.
fn progress(panel: &Explanation, lab: &Lab) -> Option<String> {
    let (task, Progress { done, of: total }) = if let Some(analysis) = &lab.causes.analysis {
        ("Confirming the cause", analysis.progress())
    } else {
        let search = lab.causes.search.as_ref().filter(|search| !search.has_tested_all_fixes())?;
        ("Testing fixes", search.progress())
    };
    let afterwards = if panel.wants_fix { ". The best fix will open." } else { "" };
    Some(format!("{task}: rerun {done} of {total}{afterwards}"))
}

fn draw_details(context: &Context<'_>, panel: &Explanation, lab: &Lab, canvas: &mut Canvas<'_>) {
    let body = canvas.area;
    let rows: Vec<Spans> =
        details::rows(context, lab, body.width.into()).into_iter().map(|span| vec![span]).collect();
    let first = panel.cursor.scroll.max(0) as usize;
    scroll::draw(&rows, (first, &context.hints().hint(&UP_DOWN)), body, canvas);
}

/// Draws the sentences at the top, the conclusion at the bottom, and the evidence between them.
fn draw_summary(
    context: &Context<'_>,
    panel: &Explanation,
    lab: &Lab,
    selected: usize,
    canvas: &mut Canvas<'_>,
) {
    let body = canvas.area;
    let sentences = panel.sentences(lab);
    let top = draw_sentences(panel, lab, &sentences, selected, canvas) + 1;

    let mut conclusion_rows = Vec::new();
    for (style, text) in conclusion(context, panel, lab) {
        conclusion_rows.extend(spans::paragraph(
            style,
            &context.theme.substitute_names(text),
            body.width.into(),
        ));
    }
    let gap = u16::from(body.height > COMPACT_HEIGHT_MAX);
    let conclusion_height = conclusion_rows.len().max(CONCLUSION_ROWS_MIN) as u16 + gap;
    let bottom = body.bottom().saturating_sub(conclusion_height).max(top);
    draw_rows(&conclusion_rows, Rect { y: bottom, ..body }, canvas);

    // The picture gets the rows in between, less one blank row above the conclusion.
    let picture = Rect { y: top + gap, height: (bottom - top).saturating_sub(1 + gap), ..body };
    evidence::draw(
        context,
        lab,
        panel.cursor.scroll,
        &sentences[selected],
        picture.intersection(body),
        canvas.buf,
    );
}

/// Draws the sentences, and returns the row after them. `►` marks the *deciding* sentence: the step
/// at which the system stopped tolerating the fault. A label such as `ERROR` appears only beside
/// the first of consecutive sentences that share it.
fn draw_sentences(
    panel: &Explanation,
    lab: &Lab,
    sentences: &[Sentence<'_>],
    selected: usize,
    canvas: &mut Canvas<'_>,
) -> u16 {
    let closing = closing_line(panel, lab, sentences);
    let closing = closing.as_deref().map(|text| (Link::Failure, text));
    let lines = sentences.iter().map(|sentence| (sentence.link, sentence.text)).chain(closing);

    let body = canvas.area;
    let x = body.x + GUTTER as u16;
    let mut y = body.y;
    let mut previous_link = None;
    for (index, (link, text)) in lines.enumerate() {
        let (label_style, label) = link_label(link);
        if previous_link != Some(link) {
            canvas.put(body.x, y, label, label_style);
        }
        previous_link = Some(link);

        let is_deciding = sentences.get(index).is_some_and(|sentence| sentence.is_deciding);
        if is_deciding {
            canvas.put(x - 2, y, "►", label_style);
        }

        let style = if index == selected {
            StyleRole::Selection
        } else if is_deciding {
            StyleRole::Title
        } else {
            StyleRole::Text
        };
        let area = Rect::new(x, y, body.right().saturating_sub(x), body.height);
        y = canvas.paragraph(area, style, text).y;
    }
    y
}

/// Labels a sentence by its place in the chain from fault to failure.
const fn link_label(link: Link) -> (StyleRole, &'static str) {
    match link {
        Link::Fault => (StyleRole::Active, "FAULT"),
        Link::Routine => (StyleRole::Muted, "AS USUAL"),
        Link::Limit => (StyleRole::Contained, "LIMITED"),
        Link::Error => (StyleRole::Error, "ERROR"),
        Link::Reaction => (StyleRole::Muted, "REACTION"),
        Link::Then => (StyleRole::Muted, "THEN"),
        Link::Containment => (StyleRole::Contained, "CONTAINED"),
        Link::Failure => (StyleRole::Failure, "FAILURE"),
    }
}

/// Returns the line that says that nothing has failed, if the sentences leave that open.
fn closing_line(panel: &Explanation, lab: &Lab, sentences: &[Sentence<'_>]) -> Option<String> {
    if sentences.iter().any(|sentence| sentence.link == Link::Failure) {
        return None;
    }
    let is_contained = sentences.iter().any(|sentence| sentence.link == Link::Containment);
    let text = no_failure::line(panel, lab, is_contained)?;
    Some(english::sentence(&text))
}

/// Returns the paragraphs beneath the picture: the guarantee at stake, whether reruns confirmed the
/// cause, and the best fix.
fn conclusion(context: &Context<'_>, panel: &Explanation, lab: &Lab) -> Vec<(StyleRole, String)> {
    let mut paragraphs = Vec::new();
    if let Some(recap) = panel.questions.open_recap() {
        // A learner who is attempting a task has yet to meet the guarantee's formal name.
        let guarantee = if lab.goal().is_some() { &recap.verdict } else { &recap.guarantee };
        if let Some(text) = guarantee {
            paragraphs.push((StyleRole::Muted, english::sentence(text)));
        }
    }

    let Some(explanation) = lab.causes.explained() else { return paragraphs };
    if lab.causes.analysis.is_none() {
        paragraphs.push((StyleRole::Text, explanation.brief.confirmation.clone()));
    }
    if let Some(progress) = progress(panel, lab) {
        paragraphs.push((StyleRole::Muted, progress));
    } else if let Some(search) = lab.causes.search.as_ref()
        && search.finding.same(&explanation.finding)
        && let Some(fix) = describe_fix(context, lab, search)
    {
        paragraphs.push(fix);
    }
    paragraphs
}

/// Describes the result of a finished search for a fix.
fn describe_fix(
    context: &Context<'_>,
    lab: &Lab,
    search: &RemedySearch,
) -> Option<(StyleRole, String)> {
    if let Some(best) = &search.best {
        let text = if lab.is_tutored() {
            let kind = if search.is_partial { "partial fix" } else { "fix" };
            format!("A {kind}: {best}.")
        } else {
            let key = context.keymap.key(Command::Remedy);
            let caveat = if search.is_partial { " (a partial fix)" } else { "" };
            format!("Press {key} to rerun with {best}{caveat}.")
        };
        return Some((StyleRole::Leader, text));
    }
    if let Some(helpful_change) = search.summary.first() {
        return Some((StyleRole::Leader, helpful_change.clone()));
    }
    // Do not say that no fix was found if the lab is about to suggest a defence, because the two
    // would seem to contradict each other.
    if lab.has_suggested_comparison() {
        return None;
    }
    Some((StyleRole::Muted, NO_FIX.to_owned()))
}

#[cfg(test)]
mod tests {
    use crate::tui::lab::guidance::NoGuide;
    use faultlab_lab::read_scenario;
    use faultlab_lab::scenario::builtin;
    use faultlab_sim::Span;

    use super::*;
    use crate::tui::app::{self, draw};
    use crate::tui::input::command::Arrow;
    use crate::tui::input::fault_keys::variant;
    use crate::tui::screen::State;
    use crate::tui::screen::startup_options::{StartScreen, StartupOptions};

    /// Opens a scenario and lets it run for some virtual seconds.
    fn opened(name: &str, seconds: u64) -> State {
        let text = builtin::find(name).expect("it comes with the program");
        let scenario = read_scenario(name, text).expect("it is good");
        let start = StartScreen::lab(scenario, 1, name);
        let mut state = State::new(start, StartupOptions::default());
        advance_secs(&mut state, seconds);
        state
    }

    fn advance_secs(state: &mut State, seconds: u64) {
        let lab = state.lab_mut().expect("a run is open");
        lab.run.running = false;
        lab.simulate_to(lab.session().clock() + Span::secs(seconds), u64::MAX);
        lab.refresh();
    }

    #[test]
    #[ignore = "slow"]
    fn violated_guarantee_is_explained_before_a_slow_request() {
        let mut state = opened("three-phase-commit-v1-partition", 20);
        let lab = state.lab_mut().expect("a run is open");
        assert!(
            lab.session().active_findings().iter().any(|finding| !finding.violates_guarantee())
        );
        assert!(lab.finding_in_question().is_some_and(|finding| finding.violates_guarantee()));
    }

    fn screen(state: &mut State) -> Vec<String> {
        while state.is_busy() {
            app::tick(state, 0, &mut || true);
        }
        let area = Rect::new(0, 0, 80, 24);
        let mut buf = Buffer::empty(area);
        draw::draw(state, area, &mut buf);
        buf.content
            .chunks(80)
            .map(|row| row.iter().map(ratatui::buffer::Cell::symbol).collect())
            .collect()
    }

    #[test]
    fn the_question_that_the_overview_asks_is_the_one_that_is_answered() {
        let mut state = opened(builtin::DEFAULT, 1);
        let leader = state.lab().and_then(|lab| lab.run.leader()).expect("it has one");
        state
            .lab_mut()
            .expect("a run is open")
            .inject(variant('8', 'c').expect("it is one of them"), &mut NoGuide);
        advance_secs(&mut state, 1);
        let question = format!("Why does {leader} still act as leader?");
        assert!(screen(&mut state).concat().contains(&question));
        app::perform(&mut state, Command::Why);
        let first = screen(&mut state);
        assert!(first[0].contains(&question), "{first:#?}");
        assert!(first.concat().contains(&format!("{leader} does not know that")), "{first:#?}");
        app::perform(&mut state, Command::NextPane);
        let first = screen(&mut state);
        // The pointer follows the selection through the diagram, and times are a key away.
        let pointer =
            |rows: &[String]| rows.iter().position(|row| row.trim_start().starts_with("──►"));
        app::perform(&mut state, Command::Move(Arrow::Down));
        let second = screen(&mut state);
        assert!(pointer(&first).is_some() && pointer(&first) < pointer(&second), "{second:#?}");
        app::perform(&mut state, Command::Details);
        assert!(
            !second.concat().contains("1.000s") && screen(&mut state).concat().contains("1.000s")
        );
    }

    #[test]
    fn routine_containment_is_not_blamed_on_a_fault() {
        let mut state = opened(builtin::DEFAULT, 2);
        let slow_link = variant('4', 'l').expect("it is one of them");
        state.lab_mut().expect("a run is open").inject(slow_link, &mut NoGuide);
        advance_secs(&mut state, 4);
        app::perform(&mut state, Command::Why);
        while state.is_busy() {
            app::tick(&mut state, 0, &mut || true);
        }
        let area = Rect::new(0, 0, 80, 24);
        let mut buf = Buffer::empty(area);
        draw::draw(&state, area, &mut buf);
        let drawn: String = buf.content.iter().map(ratatui::buffer::Cell::symbol).collect();
        assert!(drawn.contains("delayed message (from n1)"), "{drawn}");
        assert!(drawn.contains("none so far") && !drawn.contains("masked"), "{drawn}");
    }

    #[test]
    #[ignore = "slow"]
    fn fix_is_suggested_for_a_user_fault_and_can_be_rerun() {
        let mut state = opened(builtin::DEFAULT, 1);
        let deaf = variant('8', 'd').expect("it is one of them");
        state.lab_mut().expect("a run is open").inject(deaf, &mut NoGuide);
        advance_secs(&mut state, 3);
        app::perform(&mut state, Command::Why);
        while state.is_busy() {
            app::tick(&mut state, 0, &mut || true);
        }
        let lab = state.lab().expect("a run is open");
        let search = lab.causes.search.as_ref().expect("clients noticed");
        assert!(!search.summary.is_empty(), "{search:?}");
        assert!(search.best.is_some(), "{:?}", search.summary);
        app::perform(&mut state, Command::Remedy);
        let lab = state.lab().expect("another run is open");
        assert!(lab.run.running && lab.session().clock() == faultlab_sim::Instant::ZERO);
        assert_eq!(lab.session().scenario().faults.len(), 1, "the rerun has the same fault");
    }
}
