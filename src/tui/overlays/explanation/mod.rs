//! The explanation screen, which `w` opens: a few sentences from fault to failure, and the evidence
//! for the selected one.

mod causal_chain_sections;
mod details;
mod evidence;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::causes::{CauseAnalysis, Progress};
use crate::english;
use crate::narration::walkthrough::Link;
use crate::tui::input::action::Action;
use crate::tui::input::command::UP_DOWN;
use crate::tui::lab::Lab;
use crate::tui::lab::questions::Sentence;
use crate::tui::lab::remedy_search::NO_FIX;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::footer::Footer;
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::spans::{Spans, draw_rows};
use crate::tui::widgets::theme::StyleRole;
use crate::tui::widgets::{scroll, spans};

/// The widest that the screen's content gets, in columns.
const WIDTH_MAX: u16 = 140;
/// Width of the left column, which holds the stages and the times.
const GUTTER: usize = 10;

/// Says which reruns are in progress.
fn progress(lab: &Lab) -> Option<String> {
    let search = lab.remedy_search().filter(|search| !search.is_known());
    let (task, Progress { done, of }) = match lab.inquiry.as_ref().map(CauseAnalysis::progress) {
        Some(progress) => ("Confirming the cause", progress),
        None => ("Testing fixes", search?.progress()),
    };
    let then = if lab.why.wants_fix { ". The best fix will open." } else { "" };
    Some(format!("{task}: rerun {done} of {of}{then}"))
}

fn draw_details(context: &Context<'_>, lab: &Lab, body: Rect, canvas: &mut Canvas<'_>) {
    let rows: Vec<Spans> =
        details::rows(context, lab, body.width.into()).into_iter().map(|it| vec![it]).collect();
    let first = lab.why.cursor.scroll.max(0) as usize;
    scroll::draw(&rows, (first, &context.hints().hint(&UP_DOWN)), body, canvas);
}

/// Returns the line that says that nothing has failed, if the sentences leave that open.
fn closing_line(lab: &Lab, sentences: &[Sentence<'_>]) -> Option<String> {
    if sentences.iter().any(|sentence| sentence.link == Link::Failure) {
        return None;
    }
    let is_contained = sentences.iter().any(|sentence| sentence.link == Link::Containment);
    let text = causal_chain_sections::no_failure_line(lab, is_contained)?;
    Some(english::sentence(&text))
}

/// Draws the sentences, and returns the row after them. `►` marks the deciding one.
fn draw_sentences(lab: &Lab, selected: usize, body: Rect, canvas: &mut Canvas<'_>) -> u16 {
    let sentences = lab.sentences();
    let closing = closing_line(lab, &sentences);
    let own = sentences.iter().map(|sentence| (sentence.link, sentence.text));
    let lines = own.chain(closing.as_deref().map(|text| (Link::Failure, text)));
    let x = body.x + GUTTER as u16;
    let mut y = body.y;
    let mut previous = None;
    for (index, (link, text)) in lines.enumerate() {
        let (label, ink) = match link {
            Link::Fault => ("FAULT", StyleRole::Active),
            Link::Routine => ("AS USUAL", StyleRole::Muted),
            Link::Limit => ("LIMITED", StyleRole::Contained),
            Link::Error => ("ERROR", StyleRole::Error),
            Link::Reaction => ("REACTION", StyleRole::Muted),
            Link::Then => ("THEN", StyleRole::Muted),
            Link::Containment => ("CONTAINED", StyleRole::Contained),
            Link::Failure => ("FAILURE", StyleRole::Failure),
        };
        if previous.replace(link) != Some(link) {
            canvas.put(body.x, y, label, ink);
        }
        let is_deciding = sentences.get(index).is_some_and(|sentence| sentence.is_deciding);
        if is_deciding {
            canvas.put(x - 2, y, "►", ink);
        }
        let style = match is_deciding {
            _ if index == selected => StyleRole::Selection,
            true => StyleRole::Title,
            false => StyleRole::Text,
        };
        let at = Rect::new(x, y, body.right().saturating_sub(x), body.height);
        y = canvas.paragraph(at, style, text).y;
    }
    y
}

/// Says whether reruns confirmed the cause, and offers the best fix.
fn conclusion(context: &Context<'_>, lab: &Lab) -> Vec<(StyleRole, String)> {
    let Some(explained) = lab.explanation() else { return Vec::new() };
    let confirmed =
        lab.inquiry.is_none().then(|| (StyleRole::Text, explained.brief.confirmation.clone()));
    let search = lab.remedy_search().filter(|it| it.finding.same(&explained.finding));
    let is_partial = search.is_some_and(|search| search.is_partial);
    let fix = match (progress(lab), search.map(|it| &it.best)) {
        (Some(progress), _) => Some((StyleRole::Muted, progress)),
        (_, Some(Some(best))) if lab.is_in_exercise() => {
            let kind = if is_partial { "partial fix" } else { "fix" };
            Some((StyleRole::Leader, format!("A {kind}: {best}.")))
        }
        (_, Some(Some(best))) => {
            let key = context.keymap.key(Action::Remedy);
            let limit = if is_partial { " (a partial fix)" } else { "" };
            Some((StyleRole::Leader, format!("Press {key} to rerun with {best}{limit}.")))
        }
        (_, Some(None)) => match search.and_then(|search| search.said.first()) {
            Some(said) => Some((StyleRole::Leader, said.clone())),
            // The hint is about to offer a defence, which that sentence would seem to rule out.
            None if lab.has_suggested_comparison() => None,
            None => Some((StyleRole::Muted, NO_FIX.to_owned())),
        },
        (_, None) => None,
    };
    confirmed.into_iter().chain(fix).collect()
}

/// Draws the explanation that the user requested most recently.
pub(crate) fn draw(
    context: &Context<'_>,
    lab: &Lab,
    area: Rect,
    buf: &mut Buffer,
    drawn: &mut Drawn,
) {
    let width = area.width.saturating_sub(2).min(WIDTH_MAX);
    let page = Rect { x: area.x + (area.width - width) / 2, width, ..area };
    let body = Rect { y: page.y + 2, height: page.height.saturating_sub(3), ..page };
    let mut canvas = Canvas { buf, theme: context.theme, area: page };
    let questions = &lab.why.questions;
    let question = match (questions.open_recap(), lab.explanation()) {
        (Some(recap), _) => &recap.question,
        (None, Some(explained)) => &explained.brief.question,
        (None, None) => "What has the fault done?",
    };
    let end = canvas.put(page.x, page.y, question, StyleRole::Title) + 2;
    let compared = lab.exercise().and_then(|lesson| lesson.beside()).map(|(_, names)| names);
    let subject = match compared.as_deref() {
        Some([first, _, ..]) if usize::from(end) + first.len() + 18 < page.width.into() => {
            format!("In the first run, {first}")
        }
        Some([_, _, ..]) => "In the first run".to_owned(),
        _ if questions.count() > 1 => {
            format!("page {} of {}", questions.page + 1, questions.count())
        }
        _ => lab.session().scenario().protocol.entry().display_name().to_string(),
    };
    let x = page.right().saturating_sub(subject.chars().count() as u16);
    if x >= end && lab.session().custom_protocol().is_none() {
        canvas.put(x, page.y, &subject, StyleRole::Muted);
    }
    Footer::of(context).draw(context, page, canvas.buf, drawn);
    canvas.area = body;
    let (Some(selected), false) = (lab.selected_sentence(), lab.why.cursor.shows_details) else {
        if lab.is_cause_withheld()
            && let Some(progress) = progress(lab)
        {
            canvas.put(body.x, body.y, &progress, StyleRole::Muted);
            return;
        }
        if lab.jump.is_some() {
            canvas.put(body.x, body.y, "Playing on, to see what it does.", StyleRole::Muted);
            return;
        }
        return draw_details(context, lab, body, &mut canvas);
    };
    let top = draw_sentences(lab, selected, body, &mut canvas) + 1;
    let guarantee = questions.open_recap().and_then(|recap| {
        if lab.attempt().is_some() { recap.verdict.as_ref() } else { recap.guarantee.as_ref() }
    });
    let guarantee = guarantee.map(|text| (StyleRole::Muted, english::sentence(text)));
    let closing = guarantee.into_iter().chain(conclusion(context, lab));
    let wrap =
        |(style, text)| spans::paragraph(style, &context.theme.tell(text), body.width.into());
    let closing: Vec<_> = closing.flat_map(wrap).collect();
    let gap = u16::from(body.height > 24);
    let bottom = body.bottom().saturating_sub(closing.len().max(2) as u16 + gap).max(top);
    draw_rows(&closing, Rect { y: bottom, ..body }, &mut canvas);
    let room = Rect { y: top + gap, height: (bottom - top).saturating_sub(1 + gap), ..body };
    evidence::draw(context, lab, &lab.sentences()[selected], room.intersection(body), buf);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::read_scenario;
    use crate::lab::scenario::builtin;
    use crate::sim::Span;
    use crate::tui::app;
    use crate::tui::app::draw;
    use crate::tui::app::state::State;
    use crate::tui::input::action::Arrow;
    use crate::tui::input::action::variant;
    use crate::tui::screen_context::startup_options::{Options, Start};

    /// Opens a scenario and lets it run for some virtual seconds.
    fn opened(name: &str, seconds: u64) -> State {
        let text = builtin::find(name).expect("it comes with the program");
        let scenario = read_scenario(name, text).expect("it is good");
        let start = Start::lab(scenario, 1, name);
        let mut state = State::new(start, Options::default()).expect("the standard keys");
        advance_secs(&mut state, seconds);
        state
    }

    fn advance_secs(state: &mut State, seconds: u64) {
        let lab = state.lab.as_mut().expect("a run is open");
        lab.running = false;
        lab.session.advance_to(lab.session.clock() + Span::secs(seconds), u64::MAX);
        lab.refresh();
    }

    #[test]
    #[ignore = "slow"]
    fn violated_guarantee_is_explained_before_a_slow_request() {
        let mut state = opened("three-phase-commit-v1-partition", 20);
        let lab = state.lab.as_mut().expect("a run is open");
        assert!(lab.session.active_findings().iter().any(|finding| !finding.violates_guarantee()));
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
        let leader = state.lab.as_ref().and_then(|lab| lab.leader()).expect("it has one");
        state
            .lab
            .as_mut()
            .expect("a run is open")
            .inject(variant('8', 'c').expect("it is one of them"));
        advance_secs(&mut state, 1);
        let question = format!("Why does {leader} still act as leader?");
        assert!(screen(&mut state).concat().contains(&question));
        app::update(&mut state, Action::Why);
        let first = screen(&mut state);
        assert!(first[0].contains(&question), "{first:#?}");
        assert!(first.concat().contains(&format!("{leader} does not know that")), "{first:#?}");
        app::update(&mut state, Action::NextPane);
        let first = screen(&mut state);
        // The pointer follows the selection through the diagram, and times are a key away.
        let pointer =
            |rows: &[String]| rows.iter().position(|row| row.trim_start().starts_with("──►"));
        app::update(&mut state, Action::Move(Arrow::Down));
        let second = screen(&mut state);
        assert!(pointer(&first).is_some() && pointer(&first) < pointer(&second), "{second:#?}");
        app::update(&mut state, Action::Details);
        assert!(
            !second.concat().contains("1.000s") && screen(&mut state).concat().contains("1.000s")
        );
    }

    #[test]
    fn routine_containment_is_not_blamed_on_a_fault() {
        let mut state = opened(builtin::DEFAULT, 2);
        let slow_link = variant('4', 'l').expect("it is one of them");
        state.lab.as_mut().expect("a run is open").inject(slow_link);
        advance_secs(&mut state, 4);
        app::update(&mut state, Action::Why);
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
        state.lab.as_mut().expect("a run is open").inject(deaf);
        advance_secs(&mut state, 3);
        app::update(&mut state, Action::Why);
        while state.is_busy() {
            app::tick(&mut state, 0, &mut || true);
        }
        let lab = state.lab.as_ref().expect("a run is open");
        let search = lab.helps.as_ref().expect("clients noticed");
        assert!(!search.said.is_empty(), "{search:?}");
        assert!(search.best.is_some(), "{:?}", search.said);
        app::update(&mut state, Action::Remedy);
        let lab = state.lab.as_ref().expect("another run is open");
        assert!(lab.running && lab.session.clock() == crate::sim::Instant::ZERO);
        assert_eq!(lab.session.scenario().faults.len(), 1, "the rerun has the same fault");
    }
}
