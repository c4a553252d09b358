//! Automated rehearsal of a talk.
//!
//! The talk runs twice: once with only the keys of a presentation remote, and once with random key
//! presses wherever the talk pauses. Both passes must show the same screens, and these must match
//! the talk's text. No terminal is used, but the application state and key handling are the real
//! ones.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::state::State;
use super::{controllers, draw};
#[doc(hidden)]
pub use crate::compat::types::tui_app_talk_rehearsal::*;
use crate::lessons::course::usage::Usage;
use crate::sim::rng::mix;
use crate::talks::deck::Surprise;
use crate::talks::{Phase, Talk, TalkPosition, TalkStep};
use crate::tui::export::svg::glyphs;
use crate::tui::input::Code;
use crate::tui::lab::Lab;
use crate::tui::overview::headline::{Headline, legacy_headline_aliases};
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::talk_slides::caption;
use crate::tui::overview::talk_slides::caption::Card;
use crate::tui::screen_context::startup_options::{Options, Start};
use crate::tui::talk::presenter::Presenter;
use crate::tui::talk::variant_runs::VariantRuns;
use crate::tui::views::view_inputs::{Drawn, RunView};
use crate::tui::widgets::theme::StyleRole;
use crate::tui::{app, slide};

/// The screen size that a talk must fit, as (columns, rows). It is legible from the back of a
/// lecture hall.
pub const SCREEN: (u16, u16) = (100, 30);
/// The default theme for talks.
pub const THEME: &str = "projector";
/// Number of random keys to press each time the talk pauses.
const RANDOM_KEY_PRESSES: u64 = 12;
/// The keys from which random presses are drawn: most of the keys that control a run, but not the
/// two that quit.
const RANDOM_KEYS: &str = " .,][=+-0123456789wcdvtMfr:/?bjkhl\nxaeHn\t";
/// The most presses that lead to the next pause: to unblank, to leave a prompt, to go on, and to skip
/// the playback.
const PRESSES_PER_STOP_MAX: usize = 8;
/// Number of frames to run after each random key press.
const FRAMES_PER_KEY: usize = 3;
/// Duration of a frame, in microseconds.
const FRAME_US: u64 = 33_000;

/// What the screen showed at one of the positions where a talk pauses.
#[derive(Clone, Debug, PartialEq)]
pub struct RehearsedScreen {
    pub stop: TalkPosition,
    /// The run's status headline, such as `NO LEADER`.
    pub verdict: String,
    /// The caption that the talk displayed at this pause, if any.
    pub card: Option<Card>,
    /// The rendered screen.
    pub screen: Buffer,
}

impl RehearsedScreen {
    /// Returns the screen as text, without trailing spaces.
    pub fn text(&self) -> String {
        text_of(&self.screen)
    }
}

/// Returns the text in a buffer, without trailing spaces.
pub(crate) fn text_of(screen: &Buffer) -> String {
    let rows = screen.content.chunks(usize::from(screen.area.width));
    let rows = rows.map(|row| glyphs(row).iter().map(|it| it.0.symbol()).collect::<String>());
    rows.map(|row| row.trim_end().to_owned() + "\n").collect()
}

/// Returns the status headline shown for a run, such as `NO LEADER`.
pub fn verdict(lab: &Lab) -> String {
    crate::tui::incident::headline(lab).unwrap_or_else(|| overview_headline(lab))
}

fn overview_headline(lab: &Lab) -> String {
    let active = lab.session().active_findings();
    let (session, scene, faults) = (lab.session(), &lab.scene, &lab.faults);
    let run = RunView { session, scene, standing: &active, faults, chains: &lab.chains };
    Headline::read(&RunSummary::read(&run)).word
}

/// Returns whether the run's status headline matches the one that the talk expects, ignoring case
/// and accepting headline names from earlier releases.
fn headline_matches(headline: &str, expected: &str) -> bool {
    legacy_headline_aliases::satisfies(&headline.to_uppercase(), &expected.trim().to_uppercase())
}

/// Checks the alternative runs that a talk shows side by side. Returns a message for each whose
/// status headline differs from the one that the talk expects.
fn check_variant_headlines(talk: &Talk) -> Vec<Surprise> {
    let mut found = Vec::new();
    for (k, step) in talk.beats.iter().enumerate() {
        let sessions = VariantRuns::default().at(talk, TalkPosition::stands(k), false);
        for (variant, (name, session)) in step.beside.iter().zip(sessions) {
            let (headline, expected) = (verdict(&Lab::new(session, String::new())), &variant.shows);
            if !expected.is_empty() && !headline_matches(&headline, expected) {
                found.push(Surprise::Error(format!(
                    "{}: the headline of `{name}` is {headline}; the talk expects {expected}",
                    step.name
                )));
            }
        }
    }
    found
}

/// How long the simulated speaker waits before pressing the next key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyTiming {
    /// The speaker presses the next key immediately, while the run is still playing.
    Hurried,
    /// The speaker waits until playback has reached the talk's next pause. The value is the frame
    /// duration in microseconds.
    Patient(u64),
}

/// Opens a talk at its title slide.
pub(super) fn open(talk: &Talk) -> State {
    let options = Options { theme: THEME.to_owned(), ..Options::default() };
    let start = Start::Talk(Box::new(Presenter::new("rehearsal".to_owned(), talk.clone())));
    State::new(start, options).expect("no keymap is given that could be wrong")
}

/// Presents a talk to its end and returns the screen captured at each pause. Calls `between` after
/// each capture.
pub fn give(
    talk: &Talk,
    pace: KeyTiming,
    mut between: impl FnMut(&mut State, TalkPosition),
) -> Vec<RehearsedScreen> {
    let mut shown = Vec::new();
    visit_stops(talk, pace, &mut |state, stop| {
        shown.push(look(state, stop));
        between(state, stop);
    });
    shown
}

/// Presents a talk with Page Down, and calls `visit` at each pause.
fn visit_stops(talk: &Talk, pace: KeyTiming, visit: &mut dyn FnMut(&mut State, TalkPosition)) {
    let mut state = open(talk);
    for stop in talk.stops() {
        // If the key does not lead there, the screen that `visit` sees gives that away.
        for _ in 0..PRESSES_PER_STOP_MAX {
            if is_paused_at(&state, stop) {
                break;
            }
            press(&mut state, Code::PageDown);
            if let KeyTiming::Patient(frame_us) = pace {
                // Play until the talk's next scripted pause. Playback stops earlier if an
                // incident's replay ends first. The next Page Down then skips to the pause.
                let plays = |state: &State| state.lab.as_ref().is_some_and(|lab| lab.running);
                while controllers::navigate_talk::is_playing_to_stop(&state) && plays(&state) {
                    app::tick(&mut state, frame_us, &mut || false);
                }
            }
        }
        visit(&mut state, stop);
    }
}

/// Returns whether the talk is paused at `stop` with nothing covering the screen.
fn is_paused_at(state: &State, stop: TalkPosition) -> bool {
    let (Some(show), Some(lab)) = (state.presenter(), &state.lab) else { return false };
    let is_there = show.stop == stop && !show.is_blank && !lab.running && show.played_us.is_none();
    is_there && !state.has_overlay() && show.has_put(lab)
}

fn press(state: &mut State, key: Code) {
    app::input(state, key);
}

/// Captures the screen, status headline and caption while the talk is paused at `stop`.
pub fn look(state: &State, stop: TalkPosition) -> RehearsedScreen {
    let mut screen = Buffer::empty(Rect::new(0, 0, SCREEN.0, SCREEN.1));
    draw::draw(state, screen.area, &mut screen);
    // A run of an incident has two status headlines: the incident's own and the generic one, such
    // as `NO LEADER`. The talk may expect either, so use whichever matches.
    let expected = state.presenter().map_or("", |show| &show.talk.beats[stop.beat].shows);
    let headlines = state.lab.as_deref().map(|lab| [verdict(lab), overview_headline(lab)]);
    let [own, former] = headlines.unwrap_or_default();
    let is_met = |headline: &str| headline_matches(headline, expected);
    let slide = state.presenter().and_then(|show| show.slide.as_ref());
    let own = if !is_met(&own) && is_met(&former) { former } else { own };
    let verdict = slide.map_or(own, |it| it.headline.clone());
    let card = state.presenter().zip(state.lab.as_ref()).and_then(|(show, lab)| show.card(lab));
    RehearsedScreen { stop, verdict, card, screen }
}

/// Presses random keys, to simulate audience questions. `salt` is the seed.
pub fn try_things(state: &mut State, salt: u64) {
    let before =
        state.presenter().map(|it| (it.name.clone(), it.talk.clone(), it.stop, it.votes.clone()));
    let (options, theme) = (state.options.clone(), state.theme.clone());
    for number in 0..RANDOM_KEY_PRESSES {
        let place = (mix(mix(salt) ^ number) % RANDOM_KEYS.len() as u64) as usize;
        let key = match RANDOM_KEYS.as_bytes()[place] {
            b'\n' => Code::Enter,
            b'\t' => Code::Tab,
            letter => Code::Char(letter.into()),
        };
        press(state, key);
        for _ in 0..FRAMES_PER_KEY {
            app::tick(state, FRAME_US, &mut || true);
        }
    }
    // The random keys may have opened the vote prompt or entered audience votes, and votes persist
    // for the rest of the talk. Close the prompt and restore the earlier votes.
    if controllers::navigate_talk::is_vote_prompt_open(state) {
        state.clear_overlay();
    }
    // Choosing a theme, ending the talk and starting another are meant to last, so undo them too.
    (state.options, state.theme) = (options, theme);
    let Some((name, talk, stop, votes)) = before else { return };
    if state.presenter().is_none_or(|show| show.name != name) {
        let mut show = Presenter::new(name, talk);
        show.stop = stop;
        state.open(Start::Talk(Box::new(show)));
    }
    if let Some(show) = state.presenter_mut() {
        (show.votes, show.is_blank) = (votes, false);
    }
}

/// Lists the numbers in a text.
fn numbers(text: &str) -> Vec<&str> {
    let parts = text.split(|c: char| !c.is_ascii_digit() && !".,:".contains(c));
    parts.map(|part| part.trim_matches(['.', ',', ':'])).filter(|part| !part.is_empty()).collect()
}

/// Lists the numbers in the caption `text` that appear nowhere on the screen outside the caption,
/// and so may not match the run.
fn numbers_not_on_screen<'a>(
    text: &'a str,
    shown: &RehearsedScreen,
    card: &[Vec<(StyleRole, String)>],
) -> Vec<&'a str> {
    let mut screen = shown.text();
    for row in card {
        let row: String = row.iter().map(|(_, text)| text.as_str()).collect();
        screen = screen.replacen(row.trim_end(), "", 1);
    }
    let seen = numbers(&screen);
    numbers(text).into_iter().filter(|number| !seen.contains(number)).collect()
}

/// Lists what the slide on the screen gets wrong or cannot show. Only an author can make it fit.
fn check_slide(state: &State, stop: TalkPosition) -> Option<Vec<Surprise>> {
    let (show, slide) = slide::shown(&state.context())?;
    let deck = show.deck.as_ref()?;
    let mut screen = Buffer::empty(Rect::new(0, 0, SCREEN.0, SCREEN.1));
    let drawn = slide::draw(&state.context(), screen.area, &mut screen, &mut Drawn::default());
    let text = text_of(&screen);
    let above: Vec<_> =
        text.lines().skip(drawn.picture.y.into()).take(drawn.picture.height.into()).collect();
    let mut found = deck.lint(stop, slide, &format!("{} {}", slide.headline, above.join(" ")));
    found.extend(drawn.missing.iter().map(|target| slide.unmarked(target)));
    if deck.is_authored {
        if drawn.overflows || text.contains('…') {
            found.push(Surprise::Warning(format!("it does not fit {}x{}", SCREEN.0, SCREEN.1)));
        }
        found.extend(drawn.omitted.iter().map(|word| Surprise::Warning(format!("the cast asks for `{word}`, but no such message is drawn; put both of its ends in the cast, ask for fewer messages, or use `view: Sequence`"))));
        if drawn.has_hidden_message {
            let text = "a message has no room for its label; use `view: Sequence`";
            found.push(Surprise::Warning(text.to_owned()));
        }
        if stop.phase == Phase::Stands && show.talk.beats[stop.beat].notes.trim().is_empty() {
            found.push(Surprise::Error("no speaker notes".to_owned()));
        }
    }
    Some(found)
}

/// Lists what a step of an older talk gets wrong or cannot show.
fn check_step(step: &TalkStep, shown: &RehearsedScreen) -> Vec<Surprise> {
    let mut found = Vec::new();
    let has_expectation = shown.stop.phase == Phase::Stands && !step.shows.is_empty();
    if has_expectation && !headline_matches(&shown.verdict, &step.shows) {
        let (headline, expected) = (&shown.verdict, &step.shows);
        found.push(Surprise::Error(format!(
            "the headline is {headline}; the talk expects {expected}"
        )));
    }
    let mut warn = |text| found.push(Surprise::Warning(text));
    // The talk's caption must fit between the one-column margins on each side of the screen.
    let width = usize::from(SCREEN.0) - 2;
    let rows = shown.card.as_ref().map(|card| card.rows(width)).unwrap_or_default();
    if shown.stop.phase == Phase::Stands {
        for number in numbers_not_on_screen(&step.says, shown, &rows) {
            warn(format!("the text mentions {number}, which is not on the screen"));
        }
    }
    let most = caption::ROWS_MAX;
    if rows.len() > most {
        warn(format!("the text takes {} lines; at most {most} fit", rows.len()));
    }
    for row in rows {
        let text: String = row.into_iter().map(|(_, text)| text).collect();
        let wide = unicode_width::UnicodeWidthStr::width(text.trim_end());
        if wide > width {
            warn(format!("a line takes {wide} columns; at most {width} fit: {}", text.trim()));
        }
    }
    found
}

fn check(talk: &Talk, shown: &[RehearsedScreen]) -> Vec<Surprise> {
    let mut found: Vec<_> = talk.idle_lines(usize::MAX).into_iter().map(Surprise::Idle).collect();
    if let Some(mut deck) = talk.deck() {
        found.extend(deck.usage_problems(Usage::errors).into_iter().map(Surprise::Error));
        found.extend(deck.unfounded_answers().into_iter().map(Surprise::Warning));
        found.extend(deck.usage_problems(Usage::warnings).into_iter().map(Surprise::Warning));
    }
    let mut add = |stop: TalkPosition, surprises: Vec<Surprise>| {
        found.extend(surprises.into_iter().map(|it| it.at(&talk.beats[stop.beat].name)));
    };
    let mut state = open(talk);
    if state.presenter().is_some_and(|show| show.deck.is_some()) {
        for stop in talk.stops() {
            controllers::navigate_talk::stand(&mut state, stop);
            add(stop, check_slide(&state, stop).unwrap_or_default());
        }
        found.dedup();
        return found;
    }
    for shown in shown {
        add(shown.stop, check_step(&talk.beats[shown.stop.beat], shown));
    }
    found.extend(check_variant_headlines(talk));
    for step in talk.beats.iter().filter(|step| step.notes.trim().is_empty()) {
        found.push(Surprise::Error("no speaker notes".to_owned()).at(&step.name));
    }
    found
}

/// Lists the errors and warnings in a talk: unexpected status headlines, lines that do nothing,
/// caption numbers that are not on screen, text that does not fit, and missing speaker notes.
pub fn surprises(talk: &Talk, shown: &[RehearsedScreen]) -> Vec<String> {
    check(talk, shown).iter().map(ToString::to_string).collect()
}

/// Rehearses a talk twice, with `salt` as the seed for the random keys. Returns the screens shown
/// and the errors and warnings found.
pub fn rehearse(talk: &Talk, salt: u64) -> (Vec<RehearsedScreen>, Vec<String>) {
    let (shown, surprises) = rehearsal(talk, salt);
    (shown, surprises.iter().map(ToString::to_string).collect())
}

/// Like `rehearse`, but tells errors from warnings.
pub(crate) fn rehearsal(talk: &Talk, salt: u64) -> (Vec<RehearsedScreen>, Vec<Surprise>) {
    let shown = give(talk, KeyTiming::Patient(FRAME_US), |_, _| {});
    let (mut surprises, mut first) = (check(talk, &shown), shown.iter());
    visit_stops(talk, KeyTiming::Hurried, &mut |state, stop| {
        let second = look(state, stop);
        if first.next() != Some(&second) {
            let text =
                format!("the screen differs after random key presses; it shows {}", second.verdict);
            surprises.push(Surprise::Warning(text).at(&talk.beats[stop.beat].name));
        }
        try_things(state, mix(salt ^ stop.beat as u64));
    });
    (shown, surprises)
}
