//! The explanation panel, opened with the `w` (why) key. It traces a problem from fault to error to
//! failure, and lists possible fixes.

mod causal_chain_sections;

use causal_chain_sections::{Section, sections};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::causes::{CauseAnalysis, Chain, Progress, explain_pending_request};
use crate::sim::Instant;
use crate::tui::input::action::{Action, Arrow};
use crate::tui::lab::Lab;
use crate::tui::lab::remedy_search::NO_FIX;
use crate::tui::screen_context::Context;
use crate::tui::widgets::drawing::{draw_centred_box, put};
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// Maximum width of the panel, in columns.
const WIDTH_MAX: u16 = 100;
/// Width of the panel's left column, which holds section labels and event times.
const GUTTER: usize = 10;

/// Returns the panel's title, which shows the progress of the analysis.
fn progress_title(lab: &Lab) -> String {
    match lab.inquiry.as_ref().map(CauseAnalysis::progress) {
        Some(progress) if progress.of > 0 => {
            format!(" Why? Confirming the cause: rerun {} of {} ", progress.done, progress.of)
        }
        Some(_) => " Why? Searching the trace ".to_owned(),
        None => match lab.helps.as_ref().filter(|search| !search.is_done()) {
            Some(search) if !search.is_known() => {
                let Progress { done, of } = search.progress();
                format!(" Why? Testing fixes: rerun {done} of {of} ")
            }
            Some(search) => match search.futures() {
                Some(Progress { done, of }) => {
                    format!(" Why? Varying the timing: rerun {done} of {of} ")
                }
                None => " Why? ".to_owned(),
            },
            None => " Why? Esc closes ".to_owned(),
        },
    }
}

/// A paragraph of the explanation panel. When space is short, paragraphs with the largest
/// `drop_order` are dropped first.
struct Paragraph {
    drop_order: u8,
    /// The label or time in the left column; `None` if the text takes the full width.
    gutter: Option<String>,
    style: StyleRole,
    text: String,
    /// Whether the paragraph describes an event at a known time, so that the user can select it and
    /// jump there.
    is_selectable: bool,
}

impl Paragraph {
    fn new(drop_order: u8, style: StyleRole, text: impl Into<String>) -> Paragraph {
        Paragraph { drop_order, gutter: None, style, text: text.into(), is_selectable: false }
    }

    fn rows(&self, context: &Context<'_>, width: usize) -> Vec<String> {
        let text = context.theme.tell(&self.text);
        let Some(gutter) = &self.gutter else { return wrapped(&text, width) };
        let indent = GUTTER.max(gutter.len() + 1);
        let gutters = std::iter::once(gutter.as_str()).chain(std::iter::repeat(""));
        let rows = gutters.zip(wrapped(&text, width.saturating_sub(indent)));
        rows.map(|(gutter, row)| format!("{gutter:<indent$}{row}")).collect()
    }
}

/// Converts one section of the explanation panel (fault, error or failure) to paragraphs. If space
/// is short, the earlier events are dropped first, then the last event, then the heading.
fn paragraphs(Section { label, style, name, events }: Section) -> Vec<Paragraph> {
    let heading = Paragraph { gutter: Some(label.to_owned()), ..Paragraph::new(0, style, name) };
    let count = events.len();
    let events = (1..).zip(events).map(|(number, (at, text))| Paragraph {
        gutter: Some(at.map_or_else(String::new, |at| format!("  {at}"))),
        is_selectable: at.is_some(),
        ..Paragraph::new(if number == count { 1 } else { 2 }, StyleRole::Text, text)
    });
    std::iter::once(heading).chain(events).collect()
}

/// Returns the time of each selectable event in the explanation panel, from top to bottom.
pub(crate) fn step_times(lab: &Lab) -> Vec<Instant> {
    let events = sections(lab, lab.chains.first()).into_iter().flat_map(|section| section.events);
    events.filter_map(|(at, _)| at).collect()
}

/// Builds the closing paragraphs of an explanation. They say what a request label such as `c2#4`
/// means, how the cause was confirmed, and which mechanisms contained the error.
fn conclusion(lab: &Lab, chain: &Chain) -> Vec<Paragraph> {
    let mut lines = Vec::new();
    let evidence = lab.session().evidence(&chain.finding);
    let request = evidence.requests().pop_first();
    if let Some((client, serial)) = request.filter(|_| !explain_pending_request::is_of_one(chain)) {
        let text = format!("({client}#{serial} is a request from client {client}.)");
        lines.push(Paragraph {
            gutter: Some(String::new()),
            ..Paragraph::new(4, StyleRole::Muted, text)
        });
    }
    lines.push(Paragraph::new(5, StyleRole::Text, ""));
    if lab.inquiry.is_none() || !chain.faults.is_empty() {
        let reruns = lab.reruns.iter().find(|(finding, _)| *finding == chain.finding);
        let text = chain.confirmation_sentence(lab.session(), reruns.map(|(_, it)| it));
        lines.push(Paragraph::new(3, StyleRole::Title, text));
    }
    let gap = chain.gap_sentence(lab.session()).filter(|_| lab.inquiry.is_none());
    lines.extend(gap.map(|text| Paragraph::new(3, StyleRole::Muted, text)));
    lines.extend(
        chain.containment_sentence().map(|text| Paragraph::new(6, StyleRole::Contained, text)),
    );
    lines
}

/// Lists the fixes found so far.
fn fixes(context: &Context<'_>, lab: &Lab, chain: &Chain) -> Vec<Paragraph> {
    if lab.inquiry.is_some() {
        return Vec::new();
    }
    if explain_pending_request::is_of_one(chain) {
        let text = "Fixes can be tested once the pending request has finished.";
        return vec![Paragraph::new(4, StyleRole::Muted, text)];
    }
    let Some(search) = lab.helps.as_ref().filter(|search| search.finding.same(&chain.finding))
    else {
        return Vec::new();
    };
    if !search.is_known() {
        let text = "Looking for a fix: each rerun changes one setting.";
        return vec![Paragraph::new(4, StyleRole::Muted, text)];
    }
    let mut lines = Vec::new();
    if search.said.is_empty() {
        lines.push(Paragraph::new(4, StyleRole::Muted, NO_FIX));
    }
    let ranks = std::iter::once(4).chain(std::iter::repeat(8));
    lines.extend(
        ranks.zip(&search.said).map(|(rank, text)| Paragraph::new(rank, StyleRole::Leader, text)),
    );
    if let Some(best) = search.best.as_ref().filter(|_| lab.guide.is_none()) {
        let key = context.keymap.key(Action::Remedy);
        lines.push(Paragraph::new(
            4,
            StyleRole::Title,
            format!("Press {key} to rerun with {best}."),
        ));
    }
    // Add a paragraph on the failure's probability over time only if it rose sharply at some
    // moment, because the paragraph offers a key that jumps there.
    if let Some((text, Some(_))) = &search.odds {
        let key = context.keymap.key(Action::NextMilestone);
        lines.push(Paragraph::new(6, StyleRole::Text, format!("{text} Press {key} to go there.")));
    }
    lines
}

/// Draws the panel with the explanation that the user requested most recently.
pub(crate) fn draw(context: &Context<'_>, area: Rect, buf: &mut Buffer) {
    let Some(lab) = context.lab else { return };
    let chain = lab.chains.first();
    let mut all: Vec<Paragraph> = if chain.is_none() && lab.inquiry.is_some() {
        vec![Paragraph::new(0, StyleRole::Muted, "Searching the trace for the cause.")]
    } else {
        sections(lab, chain).into_iter().flat_map(paragraphs).collect()
    };
    let compared = lab.guide.as_ref().and_then(|lesson| lesson.beside()).map(|(_, names)| names);
    if let Some([first, _, ..]) = compared.as_deref() {
        all.insert(0, Paragraph::new(0, StyleRole::Title, format!("In the first run, {first}:")));
    }
    let mut steps = all.iter_mut().filter(|it| it.is_selectable);
    if let Some(selected) = lab.selected_chain_event.and_then(|index| steps.nth(index)) {
        selected.gutter = selected.gutter.take().map(|gutter| gutter.replacen(' ', ">", 1));
        (selected.drop_order, selected.style) = (0, StyleRole::Title);
    }
    if let Some(chain) = chain {
        all.extend(conclusion(lab, chain).into_iter().chain(fixes(context, lab, chain)));
    }
    let has_steps = lab.guide.is_none() && all.iter().any(|it| it.is_selectable);
    let [up, down, open] = [Action::Move(Arrow::Up), Action::Move(Arrow::Down), Action::Open]
        .map(|action| context.keymap.key(action));
    let hint = format!("{up} {down} select a step, and {open} goes to its moment.");
    all.extend(has_steps.then(|| Paragraph::new(4, StyleRole::Muted, hint)));
    let width = WIDTH_MAX.min(area.width);
    let wrap =
        |paragraph: &Paragraph| paragraph.rows(context, usize::from(width.saturating_sub(2)));
    let mut shown: Vec<(&Paragraph, Vec<String>)> = all.iter().map(|it| (it, wrap(it))).collect();
    let height = |shown: &[(&Paragraph, Vec<String>)]| {
        shown.iter().map(|(_, rows)| rows.len()).sum::<usize>() + 2
    };
    while height(&shown) > usize::from(area.height)
        && let Some(least) = (0..shown.len()).max_by_key(|k| shown[*k].0.drop_order)
    {
        shown.remove(least);
    }
    let inner = draw_centred_box(
        context.theme,
        area,
        width,
        height(&shown) as u16,
        &progress_title(lab),
        buf,
    );
    let rows = shown.iter().flat_map(|(it, rows)| rows.iter().map(|text| (it.style, text)));
    for (row, (style, text)) in (0..).zip(rows) {
        put(buf, inner, row, text, context.theme.ink(style));
    }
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
        assert!(drawn.contains("FAILURE   none so far: the fault is masked"), "{drawn}");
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
        // Rerunning with the fix would discard the current unsaved run, so a prompt asks for
        // confirmation. Press Enter to confirm.
        app::input(&mut state, crate::tui::input::Code::Enter);
        let lab = state.lab.as_ref().expect("another run is open");
        assert!(lab.running && lab.session.clock() == crate::sim::Instant::ZERO);
        assert_eq!(lab.session.scenario().faults.len(), 1, "the rerun has the same fault");
    }
}
