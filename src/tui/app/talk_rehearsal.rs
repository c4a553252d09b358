//! Automated rehearsal of a talk.
//!
//! The talk runs twice: once with only the keys of a presentation remote, and once with random key
//! presses wherever the talk pauses. Both passes must show the same screens, and these must match
//! the talk's text. No terminal is used, but the application state and key handling are the real
//! ones.
//!
//! `rehearse` is the entry point. It calls `present` for the first pass, checks the talk, and calls
//! `press_random_keys` at each pause of the second pass.
//!
//! A talk consists of slides. A *stop* is a position at which it pauses: the title, the start of a
//! slide, or its end.

use std::collections::BTreeMap;

use faultlab_course::lessons::course::usage::Usage;
use faultlab_course::talks::audience_votes::Votes;
use faultlab_course::talks::cast::RehearsalProblem;
use faultlab_course::talks::file::former_headlines;
use faultlab_course::talks::{Slide, Talk, TalkPosition};
use faultlab_sim::rng::mix;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::draw;
use crate::tui::app;
use crate::tui::course::figure::FigureReport;
use crate::tui::export::svg::glyphs;
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::input::Code;
use crate::tui::lab::Lab;
use crate::tui::overview::headline::Headline;
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::talk_slides::caption::{self, Card};
use crate::tui::screen::State;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions, TalkStart};
use crate::tui::talk::presenter::Presenter;
use crate::tui::talk::variant_runs::VariantRuns;
use crate::tui::talk::{navigate, slide, votes};
use crate::tui::views::view_inputs::{Drawn, RunView};

/// The screen size that a talk must fit, as (columns, rows). It is legible from the back of a
/// lecture hall.
pub(crate) const SCREEN: (u16, u16) = (100, 30);
/// The default theme for talks.
pub(crate) const THEME: &str = "projector";
/// Number of random keys to press each time the talk pauses.
const RANDOM_KEY_PRESSES: u64 = 12;
/// The keys from which random presses are drawn: most of the keys that control a run, but not the
/// two that quit.
const RANDOM_KEYS: &str = " .,][=+-0123456789wcdvtMfr:/?bjkhl\nxaeHn\t";
/// Upper bound on the Page Down presses needed to reach the next stop. Separate presses may be
/// needed to unblank the screen, leave a prompt, advance, and skip the playback.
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
    pub(crate) card: Option<Card>,
    /// The rendered screen.
    pub(crate) screen: Buffer,
}

impl RehearsedScreen {
    /// Returns the screen as text, without trailing spaces.
    pub fn text(&self) -> String {
        text_of(&self.screen)
    }
}

/// Returns the text in a buffer, without trailing spaces.
pub(crate) fn text_of(screen: &Buffer) -> String {
    screen.content.chunks(usize::from(screen.area.width)).map(line_of).collect()
}

fn line_of(row: &[Cell]) -> String {
    let text: String = glyphs(row).iter().map(|glyph| glyph.cell.symbol()).collect();
    format!("{}\n", text.trim_end())
}

fn blank_screen() -> Buffer {
    let (width, height) = SCREEN;
    Buffer::empty(Rect::new(0, 0, width, height))
}

/// Returns the status headline shown for the open run, such as `NO LEADER`.
pub fn verdict(state: &State) -> String {
    state.lab().map_or_default(|lab| headline_of(lab, state.stack.get()))
}

fn headline_of(lab: &Lab, player: Option<&IncidentPlayer>) -> String {
    let player = player.filter(|player| player.can_show(lab));
    player
        .and_then(|player| incident::headline(player, lab))
        .unwrap_or_else(|| overview_headline(lab))
}

fn overview_headline(lab: &Lab) -> String {
    let active = lab.session().active_findings();
    let run = RunView {
        session: lab.session(),
        snapshot: &lab.run.snapshot,
        active_findings: &active,
        faults: &lab.run.faults,
        chains: &lab.causes.chains,
    };
    Headline::read(&RunSummary::read(&run)).status
}

/// Returns whether the run's status headline matches the one that the talk expects, ignoring case
/// and accepting former headlines.
fn headline_matches(headline: &str, expected: &str) -> bool {
    former_headlines::satisfies(&headline.to_uppercase(), &expected.trim().to_uppercase())
}

/// Checks the alternative runs that a talk shows side by side. Returns a message for each whose
/// status headline differs from the one that the talk expects.
fn check_variant_headlines(talk: &Talk) -> Vec<RehearsalProblem> {
    let mut problems = Vec::new();
    for (index, slide) in talk.slides.iter().enumerate() {
        let plays = false;
        let runs = VariantRuns::default().at(talk, TalkPosition::slide_end(index), plays);
        for (variant, (name, session)) in slide.figure.variants().iter().zip(runs) {
            let mut lab = Lab::new(session, String::new());
            let player = IncidentPlayer::over(&mut lab, None);
            let headline = headline_of(&lab, player.as_ref());
            let expected = &variant.headline;
            if !expected.is_empty() && !headline_matches(&headline, expected) {
                problems.push(RehearsalProblem::Error(format!(
                    "{}: the headline of `{name}` is {headline}; the talk expects {expected}",
                    slide.name
                )));
            }
        }
    }
    problems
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
    let options = StartupOptions { theme: THEME.to_owned(), ..StartupOptions::default() };
    let start = StartScreen::Talk(Box::new(TalkStart::new("rehearsal".to_owned(), talk.clone())));
    State::new(start, options)
}

/// Presents a talk to its end and returns the screen captured at each pause. Calls `between` after
/// each capture.
pub fn present(
    talk: &Talk,
    pace: KeyTiming,
    mut between: impl FnMut(&mut State, TalkPosition),
) -> Vec<RehearsedScreen> {
    let mut screens = Vec::new();
    visit_stops(talk, pace, &mut |state, stop| {
        screens.push(capture(state, stop));
        between(state, stop);
    });
    screens
}

/// Presents a talk with Page Down, and calls `visit` at each pause.
fn visit_stops(talk: &Talk, pace: KeyTiming, visit: &mut dyn FnMut(&mut State, TalkPosition)) {
    let mut state = open(talk);
    for stop in talk.stops() {
        // If the presses do not reach the stop, `visit` finds the wrong screen.
        for _ in 0..PRESSES_PER_STOP_MAX {
            if is_paused_at(&state, stop) {
                break;
            }
            press(&mut state, Code::PageDown);
            if let KeyTiming::Patient(frame_us) = pace {
                play_to_stop(&mut state, frame_us);
            }
        }
        visit(&mut state, stop);
    }
}

/// Plays until the talk's next scripted pause. Playback stops earlier if an incident's replay ends
/// first. The next Page Down then skips to the pause.
fn play_to_stop(state: &mut State, frame_us: u64) {
    while navigate::is_playing_to_stop(&state.stack)
        && state.lab().is_some_and(|lab| lab.run.running)
    {
        app::tick(state, frame_us, &mut || false);
    }
}

/// Returns whether the talk is paused at `stop` with nothing covering the screen.
fn is_paused_at(state: &State, stop: TalkPosition) -> bool {
    let (Some(presenter), Some(lab)) = (state.presenter(), state.lab()) else {
        return false;
    };
    let is_moving = lab.run.running || presenter.is_animating();
    let is_covered = presenter.is_blank || state.stack.has_overlay();
    presenter.stop == stop && !is_moving && !is_covered && presenter.is_on_script(lab)
}

fn press(state: &mut State, key: Code) {
    app::input(state, key);
}

/// Captures the screen, status headline and caption while the talk is paused at `stop`.
pub fn capture(state: &State, stop: TalkPosition) -> RehearsedScreen {
    let mut screen = blank_screen();
    draw::draw(state, screen.area, &mut screen);
    let verdict = shown_headline(state, stop);
    let card = match (state.presenter(), state.lab()) {
        (Some(presenter), Some(lab)) => presenter.card(lab),
        _ => None,
    };
    RehearsedScreen { stop, verdict, card, screen }
}

/// Returns the slide's headline, or the run's headline if there is no slide.
fn shown_headline(state: &State, stop: TalkPosition) -> String {
    let presenter = state.presenter();
    let expected = presenter.map_or("", |presenter| &presenter.talk.slides[stop.slide].headline);
    if let Some(slide) = presenter.and_then(|presenter| presenter.cast.as_ref()) {
        return slide.headline.clone();
    }
    let Some(lab) = state.lab() else { return String::new() };

    // A run of an incident has two status headlines: the incident's own and the generic one, such
    // as `NO LEADER`. The talk may expect either, so use whichever matches.
    let headline = verdict(state);
    let generic = overview_headline(lab);
    if !headline_matches(&headline, expected) && headline_matches(&generic, expected) {
        generic
    } else {
        headline
    }
}

/// Presses random keys, to simulate audience questions. `salt` is the seed.
pub fn press_random_keys(state: &mut State, salt: u64) {
    let saved_talk = state.presenter().map(TalkSnapshot::of);
    let saved_options = state.options.clone();
    let saved_theme = state.theme.clone();

    for number in 0..RANDOM_KEY_PRESSES {
        press(state, random_key(salt, number));
        for _ in 0..FRAMES_PER_KEY {
            app::tick(state, FRAME_US, &mut || true);
        }
    }

    // The random keys may have opened the vote prompt or entered audience votes, and votes persist
    // for the rest of the talk. Close the prompt and restore the earlier votes.
    if votes::is_vote_prompt_open(&state.stack) {
        state.stack.close_overlays();
    }
    // Choosing a theme, ending the talk and starting another are meant to last, so undo them too.
    state.options = saved_options;
    state.theme = saved_theme;
    if let Some(saved_talk) = saved_talk {
        saved_talk.restore(state);
    }
}

/// Returns the key at position `number` in the random sequence for `salt`.
fn random_key(salt: u64, number: u64) -> Code {
    let index = (mix(mix(salt) ^ number) % RANDOM_KEYS.len() as u64) as usize;
    match RANDOM_KEYS.as_bytes()[index] {
        b'\n' => Code::Enter,
        b'\t' => Code::Tab,
        letter => Code::Char(letter.into()),
    }
}

/// The open talk, as it was before the random keys.
struct TalkSnapshot {
    name: String,
    talk: Talk,
    stop: TalkPosition,
    votes: BTreeMap<String, Votes>,
}

impl TalkSnapshot {
    fn of(presenter: &Presenter) -> TalkSnapshot {
        TalkSnapshot {
            name: presenter.name.clone(),
            talk: presenter.talk.clone(),
            stop: presenter.stop,
            votes: presenter.votes.clone(),
        }
    }

    /// Reopens the talk if it has been closed, restores its votes and unblanks the screen.
    fn restore(self, state: &mut State) {
        let is_open = state.presenter().is_some_and(|presenter| presenter.name == self.name);
        if !is_open {
            let start = TalkStart { stop: self.stop, ..TalkStart::new(self.name, self.talk) };
            state.open(StartScreen::Talk(Box::new(start)));
        }
        if let Some(presenter) = state.presenter_mut() {
            presenter.votes = self.votes;
            presenter.is_blank = false;
        }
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
    caption_lines: &[String],
) -> Vec<&'a str> {
    let mut screen = shown.text();
    for line in caption_lines {
        screen = screen.replacen(line.trim_end(), "", 1);
    }
    let on_screen = numbers(&screen);
    numbers(text).into_iter().filter(|number| !on_screen.contains(number)).collect()
}

/// Lists what the slide on the screen gets wrong or cannot show.
fn check_slide(state: &State, stop: TalkPosition) -> Option<Vec<RehearsalProblem>> {
    let (presenter, slide) = slide::shown(&state.context())?;
    let player = presenter.player.as_ref()?;
    let mut screen = blank_screen();
    let report = slide::draw(&state.context(), screen.area, &mut screen, &mut Drawn::default());

    // Lint the slide, given the text that its headline and picture show.
    let text = text_of(&screen);
    let picture = report.picture;
    let picture_lines: Vec<_> =
        text.lines().skip(picture.y.into()).take(picture.height.into()).collect();
    let headline_and_picture = format!("{} {}", slide.headline, picture_lines.join(" "));
    let mut problems = player.lint(stop, slide, &headline_and_picture);
    problems.extend(report.missing.iter().map(|target| slide.unmarked(target)));

    // Skip these checks for generated slides, which have no author to shorten them or to write
    // notes.
    if player.is_authored {
        problems.extend(layout_warnings(&report, &text).into_iter().map(RehearsalProblem::Warning));
        if stop.is_slide_end() && presenter.talk.slides[stop.slide].notes.trim().is_empty() {
            problems.push(RehearsalProblem::Error("no speaker notes".to_owned()));
        }
    }
    Some(problems)
}

/// Lists what a slide had no room for. Its *cast* is the nodes and messages that it asks to show.
fn layout_warnings(report: &FigureReport, screen_text: &str) -> Vec<String> {
    let mut warnings = Vec::new();
    if report.overflows || screen_text.contains('…') {
        let (width, height) = SCREEN;
        warnings.push(format!("it does not fit {width}x{height}"));
    }
    for word in &report.omitted {
        warnings.push(format!(
            "the cast asks for `{word}`, but no such message is drawn; put both of its ends in the \
             cast, ask for fewer messages, or use `view: Sequence`"
        ));
    }
    if report.has_hidden_message {
        warnings.push("a message has no room for its label; use `view: Sequence`".to_owned());
    }
    warnings
}

/// Lists what a slide with an excerpt gets wrong or cannot show.
fn check_excerpt(slide: &Slide, shown: &RehearsedScreen) -> Vec<RehearsalProblem> {
    let mut problems = Vec::new();
    let headline = &shown.verdict;
    let expected = &slide.headline;
    let has_expectation = shown.stop.is_slide_end() && !expected.is_empty();
    if has_expectation && !headline_matches(headline, expected) {
        let message = format!("the headline is {headline}; the talk expects {expected}");
        problems.push(RehearsalProblem::Error(message));
    }
    problems.extend(caption_warnings(slide, shown).into_iter().map(RehearsalProblem::Warning));
    problems
}

/// Lists a caption's numbers that are not on the screen, and its lines that do not fit.
fn caption_warnings(slide: &Slide, shown: &RehearsedScreen) -> Vec<String> {
    // The talk's caption must fit between the one-column margins on each side of the screen.
    let (screen_width, _) = SCREEN;
    let width = usize::from(screen_width) - 2;
    let rows = shown.card.as_ref().map_or_default(|card| card.rows(width));
    let lines: Vec<String> =
        rows.into_iter().map(|spans| spans.into_iter().map(|(_, text)| text).collect()).collect();

    let mut warnings = Vec::new();
    if shown.stop.is_slide_end() {
        for number in numbers_not_on_screen(&slide.caption, shown, &lines) {
            warnings.push(format!("the text mentions {number}, which is not on the screen"));
        }
    }
    let lines_max = caption::ROWS_MAX;
    if lines.len() > lines_max {
        warnings.push(format!("the text takes {} lines; at most {lines_max} fit", lines.len()));
    }
    for line in &lines {
        let columns = line.trim_end().width();
        if columns > width {
            let text = line.trim();
            warnings.push(format!("a line takes {columns} columns; at most {width} fit: {text}"));
        }
    }
    warnings
}

/// Lists the errors and warnings in a talk, given the screens of its first pass.
fn check(talk: &Talk, screens: &[RehearsedScreen]) -> Vec<RehearsalProblem> {
    let mut problems: Vec<_> =
        talk.idle_lines(usize::MAX).into_iter().map(RehearsalProblem::Idle).collect();
    if let Some(mut player) = talk.cast_player() {
        problems
            .extend(player.usage_problems(Usage::errors).into_iter().map(RehearsalProblem::Error));
        problems.extend(player.unfounded_answers().into_iter().map(RehearsalProblem::Warning));
        problems.extend(
            player.usage_problems(Usage::warnings).into_iter().map(RehearsalProblem::Warning),
        );
        problems.extend(check_casts(&mut open(talk), talk));
        problems.dedup();
    }
    problems.extend(check_excerpts(talk, screens));
    problems
}

/// Shows each slide of the open talk, and checks its cast.
fn check_casts(state: &mut State, talk: &Talk) -> Vec<RehearsalProblem> {
    let mut problems = Vec::new();
    for stop in talk.stops() {
        navigate::jump_to(state, stop);
        for problem in check_slide(state, stop).unwrap_or_default() {
            problems.push(problem.at(&talk.slides[stop.slide].name));
        }
    }
    problems
}

/// Checks the screens, the side-by-side runs and the speaker notes of the slides with excerpts.
fn check_excerpts(talk: &Talk, screens: &[RehearsedScreen]) -> Vec<RehearsalProblem> {
    let mut problems = Vec::new();
    for screen in screens {
        let slide = &talk.slides[screen.stop.slide];
        if slide.figure.is_cast() {
            continue;
        }
        for problem in check_excerpt(slide, screen) {
            problems.push(problem.at(&slide.name));
        }
    }
    problems.extend(check_variant_headlines(talk));
    for slide in
        talk.slides.iter().filter(|slide| !slide.figure.is_cast() && slide.notes.trim().is_empty())
    {
        problems.push(RehearsalProblem::Error("no speaker notes".to_owned()).at(&slide.name));
    }
    problems
}

/// Lists the errors and warnings in a talk: unexpected status headlines, lines that do nothing,
/// caption numbers that are not on screen, text that does not fit, and missing speaker notes.
#[cfg(feature = "testing")]
pub fn surprises(talk: &Talk, shown: &[RehearsedScreen]) -> Vec<String> {
    check(talk, shown).iter().map(ToString::to_string).collect()
}

/// Rehearses a talk twice, with `salt` as the seed for the random keys. Returns the screens shown
/// and the errors and warnings found.
#[cfg(feature = "testing")]
pub fn rehearse(talk: &Talk, salt: u64) -> (Vec<RehearsedScreen>, Vec<String>) {
    let (shown, problems) = rehearsal(talk, salt);
    (shown, problems.iter().map(ToString::to_string).collect())
}

/// Like `rehearse`, but tells errors from warnings.
pub(crate) fn rehearsal(talk: &Talk, salt: u64) -> (Vec<RehearsedScreen>, Vec<RehearsalProblem>) {
    let screens = present(talk, KeyTiming::Patient(FRAME_US), |_, _| {});
    let mut problems = check(talk, &screens);

    // The second pass presses random keys at each stop, and must show the same screens.
    let mut first_pass = screens.iter();
    visit_stops(talk, KeyTiming::Hurried, &mut |state, stop| {
        let expected = first_pass.next();
        let screen = capture(state, stop);
        if expected != Some(&screen) {
            let text =
                format!("the screen differs after random key presses; it shows {}", screen.verdict);
            problems.push(RehearsalProblem::Warning(text).at(&talk.slides[stop.slide].name));
        }
        press_random_keys(state, mix(salt ^ stop.slide as u64));
    });
    (screens, problems)
}
