//! Why: the chain of one finding in plain words, while it is being found out and after.

use std::collections::BTreeSet;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::causes::{Chain, Inquiry, Progress, contained, episodes, open_call};
use crate::lab::{self, Incident, Seek};
use crate::oracles::{Finding, Grade};

use super::action::Action;
use super::frame::{boxed, put, wrapped};
use super::helps::Helps;
use super::lab::Lab;
use super::moment::Pane;
use super::state::{Over, State};
use super::theme::Ink;
use super::words::{plain, waits};

/// How wide the box is at most, in columns.
const WIDTH_MAX: u16 = 100;

/// Asks why the finding in question came about, and opens the box that says so.
pub(super) fn ask(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    // Where nothing went wrong, what a rule stopped is worth the question.
    let held = || contained(&lab.session, &BTreeSet::new()).pop().map(|episode| episode.finding);
    // What was said of a call that waited then may be answered by now.
    lab.chains.retain(|chain| !open_call::is_of_one(chain));
    let finding = lab.finding_in_question();
    if let Some(chain) = why_waits(lab, finding.as_ref()) {
        (lab.inquiry, lab.helps) = (None, None);
        lab.chains.insert(0, chain);
        state.over = Some(Over::Why);
        return;
    }
    let Some(finding) = finding.or_else(held) else {
        return state.say("nothing has gone wrong yet");
    };
    if lab.details {
        lab.focus = Pane::Chain;
    }
    lab.scroll = 0;
    // A call that failed is one of many: the chain is that of the whole episode.
    let found = episodes(&lab.session).into_iter().find(|episode| {
        episode.finding.same(&finding) || episode.also.iter().any(|also| also.same(&finding))
    });
    let asked = finding.clone();
    let (finding, also) = match found {
        Some(episode) => (episode.finding, episode.also),
        None => (finding, Vec::new()),
    };
    // Some failures of an episode have a chain of their own, which was found when they were asked
    // about.
    let tells = |chain: &Chain| chain.failures.iter().any(|failure| failure.same(&asked));
    let known = lab.chains.iter().position(tells);
    let known = known.or_else(|| lab.chains.iter().position(|c| c.finding.same(&finding)));
    match known {
        Some(place) if lab.inquiry.is_none() => {
            let chain = lab.chains.remove(place);
            let finding = chain.finding.clone();
            lab.chains.insert(0, chain);
            let is_known = |helps: &&mut Helps| helps.finding.same(&finding) && helps.is_known();
            match lab.helps.as_mut().filter(is_known) {
                Some(helps) => helps.pause(false),
                None => lab.seek_help(&finding),
            }
        }
        _ => lab.inquiry = Some(Inquiry::of_episode(&lab.session, &finding, &also)),
    }
    state.over = Some(Over::Why);
}

/// Explains the call that has waited longest, where nothing worse has happened: it waits for longer
/// than promised, or for a fault while nothing else went wrong.
fn why_waits(lab: &Lab, finding: Option<&Finding>) -> Option<Chain> {
    let (waited, promised) = open_call::longest_wait(&lab.session)?;
    let is_asked = match finding {
        None => true,
        Some(finding) => {
            let is_selected = Some(finding.event) == lab.event;
            finding.grade == Grade::Deviation && waited > promised && !is_selected
        }
    };
    let chain = is_asked.then(|| open_call::waiting(&lab.session))??;
    (waited > promised || !chain.faults.is_empty()).then_some(chain)
}

/// Goes to the moment that decided the failure in question, from the box that says so, and back;
/// returns whether that is what the key asks for.
pub(super) fn jump(state: &mut State, action: Action) -> bool {
    let is_asked = matches!(state.over, Some(Over::Why));
    let Some(lab) = state.shown_lab() else { return false };
    let here = lab.session.position().moves;
    let Some(helps) = &mut lab.helps else { return false };
    let moment = helps.odds.as_ref().and_then(|(_, moment)| *moment);
    let said = match (action, moment, helps.jumped) {
        (Action::NextMilestone, Some(at), _) if is_asked => {
            lab.seek(Seek::Time(at));
            let there = lab.session.position().moves;
            lab.helps.iter_mut().for_each(|helps| helps.jumped = Some((there, here)));
            let back = state.keymap.key(Action::PreviousMilestone);
            format!("This is when it was decided. {back} goes back to where you were.")
        }
        (Action::PreviousMilestone, _, Some((there, before))) if !is_asked && there == here => {
            helps.jumped = None;
            lab.seek(Seek::Moves(before));
            "back where you were".to_owned()
        }
        _ => return false,
    };
    if let Some(lab) = state.shown_lab() {
        lab.refresh();
    }
    state.over = None;
    state.say(said);
    true
}

/// Opens the run that is on the screen from its beginning, with what would have helped most.
pub(super) fn open_remedy(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    let Some((session, change)) = lab.helps.as_ref().and_then(Helps::open) else {
        return state.say("nothing is known that would have helped");
    };
    let (name, change) = (lab.name.clone(), change.to_string());
    state.enter(Lab::new(session, name));
    state.say(format!("the same run from its beginning, with {change}"));
}

/// Says how far the inquiry has come, if one is under way.
fn progress(lab: &Lab) -> String {
    match lab.inquiry.as_ref().map(Inquiry::progress) {
        Some(progress) if progress.of > 0 => format!(
            " Why? Playing the same seed again without a fault: {} of {} runs ",
            progress.done, progress.of
        ),
        Some(_) => " Why? Reading back through the records ".to_owned(),
        None => match lab.helps.as_ref().filter(|helps| !helps.is_done()) {
            Some(helps) if !helps.is_known() => {
                let Progress { done, of } = helps.progress();
                format!(" Why? Trying what would have helped: {done} of {of} runs ")
            }
            Some(helps) => match helps.futures() {
                Some(Progress { done, of }) => {
                    format!(" Why? Playing other futures: {done} of {of} ")
                }
                None => " Why? ".to_owned(),
            },
            None => " Why? Esc closes ".to_owned(),
        },
    }
}

/// Tells a chain as the stage speaks: the fault by what it did, and calls by whose they are.
fn tell(lab: &Lab, chain: &Chain) -> Vec<String> {
    let lines = chain.tell_with(&lab.session, |named| {
        let known = lab.faults.iter().find(|(fault, _)| fault.id == named.fault);
        let did = known.map(|(fault, _)| lab::words::broke(&lab.session, fault));
        format!("{}: {}", named.fault, did.unwrap_or_default())
    });
    lines.iter().map(|line| plain(line)).collect()
}

/// Says what would have helped against what the newest chain tells of, as far as that is known.
fn helped(state: &State, lab: &Lab) -> Vec<(Ink, String)> {
    if lab.inquiry.is_none() && lab.chains.first().is_some_and(open_call::is_of_one) {
        let text = "This call still waits. Once it has ended, the same question also tells what \
                    would have helped.";
        return vec![(Ink::Text, String::new()), (Ink::Muted, text.to_owned())];
    }
    let asked = lab.chains.first().map(|chain| &chain.finding);
    let of_this = |helps: &&Helps| asked.is_some_and(|asked| asked.same(&helps.finding));
    let Some(helps) = lab.helps.as_ref().filter(of_this).filter(|_| lab.inquiry.is_none()) else {
        return Vec::new();
    };
    let mut lines = vec![(Ink::Text, String::new())];
    if !helps.is_known() {
        let text =
            "What would have helped? The same run is tried with one thing changed at a time.";
        lines.push((Ink::Muted, text.to_owned()));
        return lines;
    }
    let dormant = helps.dormant.join(", ");
    if !dormant.is_empty() {
        lines.push((Ink::Active, format!("Dormant before the fault: {dormant}.")));
    }
    if helps.said.is_empty() {
        let text = "Nothing that can be turned on or off here would have helped.";
        lines.push((Ink::Muted, text.to_owned()));
    }
    lines.extend(helps.said.iter().map(|text| (Ink::Leader, text.clone())));
    if let Some(best) = helps.best.as_ref().filter(|_| lab.guide.is_none()) {
        let key = state.keymap.key(Action::Remedy);
        lines.push((Ink::Title, format!("{key} plays the run again with {best}.")));
    }
    lines.extend(decided(state, helps));
    lines
}

/// Says how likely the failure was at moments before it, and which key goes to the one that decided
/// it.
fn decided(state: &State, helps: &Helps) -> Vec<(Ink, String)> {
    let Some((told, moment)) = &helps.odds else {
        let text = "When was it decided? Other futures of this run are played.";
        return vec![(Ink::Muted, text.to_owned())];
    };
    let mut lines = vec![(Ink::Text, told.clone())];
    if moment.is_some() {
        let key = state.keymap.key(Action::NextMilestone);
        lines.push((Ink::Title, format!("{key} goes to the moment that decided it.")));
    }
    lines
}

/// Says where it was documented, where the run plays an outage that happened.
fn documented(lab: &Lab) -> Option<(Ink, String)> {
    let incident = Incident::of(lab.session.scenario())?;
    Some((Ink::Accent, incident.known(lab.session.clock())?.source(incident)))
}

/// Draws the chain that was asked for last, above the rows at the bottom.
pub(super) fn draw(state: &State, area: Rect, buf: &mut Buffer) {
    let Some(lab) = &state.lab else { return };
    let told = lab.chains.first().map_or_else(Vec::new, |chain| tell(lab, chain));
    let width = WIDTH_MAX.min(area.width);
    let last = told.len().saturating_sub(1);
    let ink = |link: usize| match link {
        0 => Ink::Failure,
        link if link == last => Ink::Title,
        _ => Ink::Text,
    };
    let chain = told.iter().enumerate().map(|(link, text)| (ink(link), text.clone()));
    let lines: Vec<(Ink, String)> = chain
        .chain(helped(state, lab))
        .chain(documented(lab))
        .flat_map(|(ink, text)| {
            let rows = wrapped(&state.theme.tell(text), usize::from(width.saturating_sub(2)));
            rows.into_iter().map(move |row| (ink, row))
        })
        .collect();
    let without = state.theme.tell(without_chain(lab));
    let rows = wrapped(&without, usize::from(width.saturating_sub(2))).len();
    let height = (if told.is_empty() { rows } else { lines.len() } + 2) as u16;
    let inner = boxed(state, area, width, height, &progress(lab), buf);
    for (row, (ink, text)) in (0..).zip(lines) {
        put(buf, inner, row, &text, state.theme.ink(ink));
    }
    if told.is_empty() {
        for (row, text) in (0..).zip(wrapped(&without, usize::from(inner.width))) {
            put(buf, inner, row, &text, state.theme.ink(Ink::Text));
        }
    }
}

/// Says who has waited for longer than promised, where nothing else went wrong: the records tell
/// why only once that call has ended.
fn still_waits(lab: &Lab) -> Option<String> {
    let (history, now) = (lab.session.panel().truth().history(), lab.scene.now);
    let promised = lab.session.scenario().bounds.on_time;
    let longest = history.open().max_by_key(|call| now.since(call.called_at))?;
    let waited = now.since(longest.called_at);
    (waited > promised).then(|| {
        let (client, waited) = (longest.call.0, waits(waited, promised));
        format!("{client} still waits: {waited}. Let time run: once its call ends, w can say why.")
    })
}

/// Says why there is no chain: it is still being found out, or nothing came of any fault.
fn without_chain(lab: &Lab) -> String {
    if let Some(waits) = still_waits(lab).filter(|_| lab.inquiry.is_none()) {
        return waits;
    }
    match lab.faults.last() {
        Some((fault, _)) if lab.inquiry.is_none() => {
            format!("{} has harmed nobody so far.", fault.id)
        }
        _ => "one moment".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::{embedded, read_scenario};
    use crate::sim::Span;
    use crate::tui::action::variant;
    use crate::tui::{Options, Start, app, frame};

    /// Opens a scenario and lets it run for some virtual seconds.
    fn opened(name: &str, seconds: u64) -> State {
        let text = embedded::find(name).expect("it comes with the program");
        let scenario = read_scenario(name, text).expect("it is good");
        let start = Start::lab(scenario, 1, name);
        let mut state = State::new(start, Options::default()).expect("the standard keys");
        goes_on(&mut state, seconds);
        state
    }

    fn goes_on(state: &mut State, seconds: u64) {
        let lab = state.lab.as_mut().expect("a run is open");
        lab.running = false;
        lab.session.advance_to(lab.session.clock() + Span::secs(seconds), u64::MAX);
        lab.refresh();
    }

    #[test]
    fn a_broken_promise_is_asked_about_before_a_late_call() {
        let mut state = opened("three-phase-commit-v1-partition", 20);
        let lab = state.lab.as_mut().expect("a run is open");
        assert!(lab.session.standing().iter().any(|finding| !finding.breaks_promise()));
        assert!(lab.finding_in_question().is_some_and(|finding| finding.breaks_promise()));
    }

    #[test]
    fn what_is_stopped_without_a_fault_too_is_no_harm_of_one() {
        let mut state = opened(embedded::DEFAULT, 2);
        let slow_link = variant('4', 'l').expect("it is one of them");
        state.lab.as_mut().expect("a run is open").inject(slow_link);
        goes_on(&mut state, 4);
        app::update(&mut state, Action::Why);
        while state.is_busy() {
            app::tick(&mut state, 0, &mut || true);
        }
        let area = Rect::new(0, 0, 80, 24);
        let mut buf = Buffer::empty(area);
        frame::draw(&state, area, &mut buf);
        let drawn: String = buf.content.iter().map(ratatui::buffer::Cell::symbol).collect();
        assert!(drawn.contains("F1 has harmed nobody so far."), "{drawn}");
    }

    #[test]
    fn what_would_have_helped_is_said_of_a_fault_by_hand_and_one_key_plays_it() {
        let mut state = opened(embedded::DEFAULT, 1);
        let deaf = variant('8', 'd').expect("it is one of them");
        state.lab.as_mut().expect("a run is open").inject(deaf);
        goes_on(&mut state, 3);
        app::update(&mut state, Action::Why);
        while state.is_busy() {
            app::tick(&mut state, 0, &mut || true);
        }
        let lab = state.lab.as_ref().expect("a run is open");
        let helps = lab.helps.as_ref().expect("clients noticed");
        assert!(!helps.said.is_empty(), "{helps:?}");
        assert!(helps.best.is_some(), "{:?}", helps.said);
        app::update(&mut state, Action::Remedy);
        // What was done by hand is kept nowhere: it asks first.
        app::input(&mut state, crate::tui::input::Code::Enter);
        let lab = state.lab.as_ref().expect("another run is open");
        assert!(lab.running && lab.session.clock() == crate::sim::Instant::ZERO);
        assert_eq!(lab.session.scenario().faults.len(), 1, "the same fault strikes it");
    }
}
