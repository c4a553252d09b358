//! A user at a terminal, whose every wait for a frame is timed.

use std::collections::BTreeMap;
use std::hint::black_box;
use std::io::{self, Sink};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use faultlab::testing::app::open::home_entries;
use faultlab::testing::input::Code;
use faultlab::testing::screen::builtin_content;
use faultlab::testing::screen::buttons::{self, Button};
use faultlab::testing::search::Palette;
use faultlab::testing::terminal::worker;
use faultlab::testing::{StartScreen, StartupOptions, State, app};
use faultlab_course::lessons::LessonProgress;
use ratatui::backend::CrosstermBackend;
use ratatui::layout::Rect;
use ratatui::{Terminal, TerminalOptions, Viewport};

const AREA: Rect = Rect::new(0, 0, 120, 36);
const FRAME: Duration = Duration::from_millis(40);
/// A run takes keys while it computes, and an incident's reruns go on for minutes.
const BACKGROUND_FRAMES_MAX: usize = 12;

type Meanwhile<'a> = dyn FnMut(&mut worker::Wait) + 'a;

/// Replaces the progress file.
static PROGRESS: Mutex<BTreeMap<String, LessonProgress>> = Mutex::new(BTreeMap::new());

fn all_progress() -> BTreeMap<String, LessonProgress> {
    PROGRESS.lock().expect("no key has panicked").clone()
}

pub fn progress(lesson: &str) -> LessonProgress {
    let all = PROGRESS.lock().expect("no key has panicked");
    all.get(lesson).cloned().unwrap_or_default()
}

pub fn set_progress(lesson: &str, progress: &LessonProgress) {
    let mut all = PROGRESS.lock().expect("no key has panicked");
    all.insert(lesson.to_owned(), progress.clone());
}

fn options() -> StartupOptions {
    StartupOptions {
        list_home_entries: || {
            [builtin_content::course(&all_progress(), 0), builtin_content::scenarios()].concat()
        },
        open: |kind, name| match builtin_content::lesson(kind, name) {
            Some(lesson) => Ok(lesson),
            None => builtin_content::named(name),
        },
        load_progress: |lesson| Ok(progress(lesson)),
        save_progress: |lesson, progress| {
            set_progress(lesson, progress);
            Ok(())
        },
        ..StartupOptions::default()
    }
}

fn list_home_entries(state: &mut State) {
    let is_searching = state.stack.top_is::<Palette>();
    if state.home().listed.is_none() && (state.stack.is_home() || is_searching) {
        home_entries::list(state);
    }
}

/// What one key has cost.
pub struct Wait {
    pub place: String,
    pub key: String,
    /// The longest time for which the screen stood still, until the next key.
    pub longest: Duration,
    /// The time until the next screen, during which a wait may have been shown.
    pub result: Duration,
}

pub struct User {
    state: State,
    terminal: Terminal<CrosstermBackend<Sink>>,
    /// Where the user is, for the report.
    place: String,
    /// The number of keys that were pressed there.
    presses: usize,
    pub waits: Vec<Wait>,
}

impl User {
    pub fn new() -> User {
        let viewport = Viewport::Fixed(AREA);
        let backend = CrosstermBackend::new(io::sink());
        let terminal = Terminal::with_options(backend, TerminalOptions { viewport });
        let mut user = User {
            state: State::new(StartScreen::Home, options()),
            terminal: terminal.expect("a sink takes anything"),
            place: String::new(),
            presses: 0,
            waits: Vec::new(),
        };
        user.go_home("home");
        user
    }

    /// Starts the program again, with the progress so far. The next keys belong to `place`.
    pub fn go_home(&mut self, place: &str) {
        self.state = State::new(StartScreen::Home, options());
        self.state.size = (AREA.width, AREA.height);
        place.clone_into(&mut self.place);
        self.presses = 0;
        self.draw();
    }

    fn draw(&mut self) {
        let state = &mut self.state;
        list_home_entries(state);
        let drawn = self.terminal.draw(|frame| {
            state.drawn = app::draw::draw(state, AREA, frame.buffer_mut());
        });
        drawn.expect("a sink takes anything");
    }

    /// Advances and draws one frame, and returns how long that has taken.
    pub fn frame(&mut self) -> Duration {
        self.frame_after(FRAME)
    }

    fn frame_after(&mut self, real: Duration) -> Duration {
        let start = Instant::now();
        let longest = self.longest_gap(|state, meanwhile| worker::tick(state, real, meanwhile));
        let taken = start.elapsed();
        // A key that is pressed now waits for this frame.
        if let Some(wait) = self.waits.last_mut() {
            wait.longest = wait.longest.max(longest);
            wait.result = wait.result.max(taken);
        }
        taken
    }

    /// Works and draws as the terminal does. Returns the longest time without a frame.
    fn longest_gap(&mut self, work: impl FnOnce(&mut State, &mut Meanwhile<'_>)) -> Duration {
        let mut last_frame = Instant::now();
        let mut longest = Duration::ZERO;
        work(&mut self.state, &mut |wait| {
            black_box(wait.line(AREA));
            longest = longest.max(last_frame.elapsed());
            last_frame = Instant::now();
        });
        self.draw();
        longest.max(last_frame.elapsed())
    }

    fn act(&mut self, key: &str, action: impl Fn(&mut State) + Sync) {
        let start = Instant::now();
        let mut work = |state: &mut State| {
            action(state);
            list_home_entries(state);
        };
        let longest =
            self.longest_gap(|state, meanwhile| _ = worker::run(state, &mut work, meanwhile));
        let result = start.elapsed();
        self.presses += 1;
        let place = format!("{}, key {}", self.place, self.presses);
        self.waits.push(Wait { place, key: key.to_owned(), longest, result });
    }

    /// Presses a key, and waits for what it computes. Does not wait for what it plays.
    pub fn press(&mut self, key: &str) {
        let pressed = Button::parse_key(key).expect("it is a key");
        self.act(key, |state| _ = app::input(state, pressed));
        self.wait_for_result();
        if self.state.is_busy() {
            self.frame();
        }
    }

    pub fn press_all(&mut self, keys: &str) {
        for key in keys.split(' ') {
            self.press(key);
        }
    }

    pub fn type_text(&mut self, text: &str) {
        for letter in text.chars() {
            self.act(&letter.to_string(), |state| _ = app::input(state, Code::Char(letter)));
            self.wait_for_result();
        }
    }

    /// Does what Enter does on the home screen's entry for `start`.
    pub fn open(&mut self, start: impl Fn() -> StartScreen + Sync) {
        self.act("open", |state| state.open(start()));
        self.wait_for_result();
    }

    fn wait_for_result(&mut self) {
        for _ in 0..BACKGROUND_FRAMES_MAX {
            if self.state.is_computing_while_paused() {
                self.frame();
            }
        }
        while self.state.is_computing_while_paused()
            && self.state.lab().is_none()
            && !self.state.stack.has_overlay()
        {
            self.frame();
        }
    }

    /// Watches for at most so many seconds, at four frames a second.
    pub fn watch(&mut self, seconds: u32) {
        for _ in 0..seconds * 4 {
            if self.state.is_busy() {
                self.frame_after(Duration::from_millis(250));
            }
        }
    }

    /// Lists the keys that the screen offers.
    pub fn offered_keys(&self) -> Vec<String> {
        buttons::of(&self.state).into_iter().map(|button| button.key).collect()
    }

    pub fn state(&self) -> &State {
        &self.state
    }
}
