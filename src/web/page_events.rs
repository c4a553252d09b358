//! The web build's event handling: applies user input and returns the changes to the screen.

use faultlab_course::lessons::read_lesson;
use faultlab_lab::decode;
use faultlab_lab::run_source::{is_lesson, is_talk};
use faultlab_lessons::LESSONS;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use serde::{Deserialize, Serialize};

use super::storage;
use crate::tui::State;
use crate::tui::app::{self, draw, open};
use crate::tui::export::html;
use crate::tui::export::svg::ExportPalette;
use crate::tui::home::user_lessons::in_a_line;
use crate::tui::input::{Code, Event, Key, Modifiers, Mouse};
use crate::tui::lab::dialogs::share::Share;
use crate::tui::lab::explanation::Explanation;
use crate::tui::screen::builtin_content;
use crate::tui::screen::buttons::{self, Button};
use crate::tui::screen::startup_options::StartScreen;
use crate::tui::search::Palette;

/// Compute budget per frame in milliseconds, small enough that a key takes effect in the next
/// frame.
const FRAME_BUDGET_MS: f64 = 8.0;
/// Compute budget per frame in milliseconds while the simulation is paused and only an analysis is
/// running.
const ANALYSIS_BUDGET_MS: f64 = 24.0;
/// Maximum real time in milliseconds that one frame catches up on, for example after the tab was
/// hidden.
const CATCH_UP_MAX_MS: f64 = 100.0;
/// Maximum screen size in columns and rows.
const SIZE_MAX: (u16, u16) = (400, 200);

/// A request from the page's JavaScript to the WebAssembly module.
#[derive(Deserialize)]
pub(crate) enum Request {
    Open(PageOptions),
    Key {
        name: String,
        shift: bool,
    },
    Button(String),
    Press(u16, u16),
    Wheel {
        up: bool,
        at: (u16, u16),
    },
    Paste(String),
    Resize(u16, u16),
    /// A new URL fragment to open: a replay token, or the name of a lesson or scenario.
    Word(String),
    File {
        name: String,
        text: String,
    },
    /// A request to decode the bytes of a dropped or imported file. The response is
    /// `{"Ok": text}` or `{"Err": message}`.
    Decode {
        name: String,
        bytes: Vec<u8>,
    },
    /// Lesson progress stored by another browser window.
    Kept(String),
    /// Progress to merge. The response is `{"Ok": progress}` with all that is known, or
    /// `{"Err": message}`.
    Merge(Option<String>),
    /// An animation frame, with the milliseconds since the previous one.
    Frame(f64),
}

/// Startup parameters from the browser: the URL fragment (`word`), stored progress (`kept`), the
/// date, size and theme, and the reduced-motion preference (`calm`).
#[derive(Deserialize)]
pub(crate) struct PageOptions {
    word: String,
    kept: Option<String>,
    today: u32,
    size: (u16, u16),
    theme: Option<String>,
    calm: bool,
}

/// The response to a request: what has changed since the last frame.
#[derive(Default, Serialize)]
#[expect(clippy::struct_excessive_bools, reason = "the page reads each on its own")]
struct Changes {
    /// Changed rows as (0-based index, HTML).
    rows: Vec<(usize, String)>,
    /// Total number of rows.
    height: usize,
    /// Default foreground and background colours.
    paper: (String, String),
    theme: String,
    /// Whether the page must keep requesting frames even without input.
    busy: bool,
    /// Cursor position, if a text field is active.
    cursor: Option<(u16, u16)>,
    /// Whether the lab needs the Tab key. Otherwise the browser moves the focus out of the lab.
    tab: bool,
    /// Whether a talk is being presented. If so, the page must not reload on F5, which presentation
    /// remotes send.
    talk: bool,
    /// Whether leaving the page would lose a run that has not been saved.
    unsaved: bool,
    says: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    buttons: Option<Vec<(String, String)>>,
    /// The run's replay token, while the share dialog is open.
    word: Option<String>,
    keep: Option<String>,
    /// An error message to show if a link or file could not be opened.
    wrong: Option<String>,
}

pub struct Page {
    state: State,
    rows: Vec<String>,
    buttons: Vec<Button>,
    error: Option<String>,
    /// Returns the milliseconds since the page was opened.
    now: fn() -> f64,
}

impl Page {
    pub(crate) fn open(opened: PageOptions, now: fn() -> f64) -> Page {
        storage::set_today(opened.today);
        // The page reports progress that cannot be read, when it sets it aside.
        _ = opened.kept.map(|kept| storage::merge_progress(&kept));
        let mut options = storage::options();
        options.reduced_motion = opened.calm;
        options.theme = opened.theme.unwrap_or(options.theme);
        let state = State::new(StartScreen::Home, options);
        let mut page = Page { state, rows: Vec::new(), buttons: Vec::new(), error: None, now };
        page.resize(opened.size.0, opened.size.1);
        page.open_fragment(&opened.word);
        page
    }

    /// Handles a request and returns the screen changes as JSON.
    pub(crate) fn handle(&mut self, request: Request) -> String {
        match request {
            Request::Open(_) => {}
            Request::Key { name, shift } => {
                // Shift is the only modifier passed to the TUI. Key presses with any other modifier
                // are left to the browser.
                let modifiers = Modifiers { shift, ..Modifiers::NONE };
                self.input(code(&name).map(|code| Key { code, modifiers }));
            }
            Request::Button(key) => self.input(Button::parse_key(&key)),
            Request::Press(x, y) => {
                self.input(Some(Event::Mouse(Mouse::Press, Position::new(x, y))));
            }
            Request::Wheel { up, at: (x, y) } => {
                let action = if up { Mouse::ScrollUp } else { Mouse::ScrollDown };
                self.input(Some(Event::Mouse(action, Position::new(x, y))));
            }
            Request::Paste(text) => self.input(Some(Event::Paste(text))),
            Request::Resize(columns, rows) => self.resize(columns, rows),
            Request::Word(fragment) => self.open_fragment(&fragment),
            Request::File { name, text } => self.open_file(&name, text),
            Request::Decode { name, bytes } => {
                let text = decode(&name, &bytes).map_err(|report| report.to_string());
                return serde_json::to_string(&text).unwrap_or_default();
            }
            Request::Kept(text) => {
                // Ignore invalid progress data, because the window that stored it has already
                // reported the error.
                let _ = storage::merge_progress(&text);
                self.state.home_mut().listed = None;
            }
            Request::Merge(text) => {
                let merged = text.map_or(Ok(()), |text| storage::merge_progress(&text));
                self.state.home_mut().listed = None;
                return serde_json::to_string(&merged.map(|()| storage::progress()))
                    .unwrap_or_default();
            }
            Request::Frame(passed) => self.tick(passed),
        }
        self.draw()
    }

    fn input(&mut self, event: Option<impl Into<Event>>) {
        let Some(event) = event else { return };
        app::input(&mut self.state, event);
        self.state.suspend = false;
        if self.state.is_presenting() {
            // During a talk, turn a quit request into a confirmation prompt.
            app::should_exit(&mut self.state);
        }
        if std::mem::take(&mut self.state.quit) {
            // A web page cannot quit, so go to the home screen instead. The run stays open and
            // nothing is lost, so the user is not asked to confirm.
            if self.state.stack.is_home() {
                self.state.show_toast("this is the home screen; close the tab to quit");
            }
            self.state.skips_confirmation = false;
            self.state.stack.go_home();
        }
    }

    fn resize(&mut self, columns: u16, rows: u16) {
        let size = (columns.clamp(1, SIZE_MAX.0), rows.clamp(1, SIZE_MAX.1));
        app::input(&mut self.state, Event::Resize(size.0, size.1));
    }

    /// Opens the replay token, lesson, scenario, on-call case or brief in the URL fragment.
    fn open_fragment(&mut self, fragment: &str) {
        let case = open::on_call::open_link(&mut self.state, fragment);
        if let Some(opened) = case.or_else(|| open::design::open_link(&mut self.state, fragment)) {
            self.error = opened.err().map(|why| format!("Cannot open this link: {why}"));
            return;
        }
        let start = match LESSONS.iter().find(|(name, _)| *name == fragment) {
            _ if fragment.is_empty() => return,
            Some((name, _)) => Ok(StartScreen::Lesson((*name).to_owned())),
            None => builtin_content::named(fragment),
        };
        self.start(start, "Cannot open this link");
    }

    /// Opens a file supplied by the user.
    fn open_file(&mut self, name: &str, text: String) {
        let start = if is_talk(&text) {
            Err("talks need a terminal: run `faultlab present FILE`".to_owned())
        } else if is_lesson(&text) {
            let read = read_lesson(name, &text).map_err(|report| in_a_line(&report));
            read.map(|_| {
                storage::put_lesson(name, text);
                open::user_lessons::read(&mut self.state);
                StartScreen::Lesson(name.to_owned())
            })
        } else {
            StartScreen::of_file(name, &text).map_err(|error| error.to_string())
        };
        self.start(start, name);
    }

    fn start(&mut self, start: Result<StartScreen, String>, what: &str) {
        self.error = None;
        match start {
            Ok(start) => self.state.follow_link(|state| state.open(start)),
            Err(why) => self.error = Some(format!("{what}: {why}")),
        }
    }

    fn tick(&mut self, passed: f64) {
        if !self.state.is_busy() {
            return;
        }
        let began = (self.now)();
        let work = if self.state.is_computing_while_paused() {
            ANALYSIS_BUDGET_MS
        } else {
            FRAME_BUDGET_MS
        };
        let real = passed.clamp(0.0, CATCH_UP_MAX_MS) * 1_000.0;
        let now = self.now;
        app::tick(&mut self.state, real as u64, &mut || now() - began >= work);
    }

    /// Draws the screen and returns the changes since the previous frame as JSON.
    pub(crate) fn draw(&mut self) -> String {
        let state = &mut self.state;
        if state.home().listed.is_none() {
            open::home_entries::list(state);
        }
        let area = Rect::new(0, 0, state.size.0, state.size.1);
        let mut buffer = Buffer::empty(area);
        state.drawn = draw::draw(state, area, &mut buffer);
        let paper = ExportPalette::of(&state.theme);
        let rows = html::rows(&buffer, &paper);
        let is_new = |(k, row): &(usize, &String)| self.rows.get(*k) != Some(*row);
        let changed = rows.iter().enumerate().filter(is_new);
        let changed = changed.map(|(k, row)| (k, row.clone())).collect();
        let buttons = buttons::of(state);
        let are_new = buttons != self.buttons;
        let shared =
            state.stack.top().downcast::<Share>().map(|dialog| dialog.shared.token.clone());
        let changes = Changes {
            rows: changed,
            height: rows.len(),
            paper: colours(&paper),
            theme: state.theme.name.clone(),
            busy: state.is_busy(),
            cursor: state.drawn.cursor.map(|at| (at.x, at.y)),
            tab: needs_tab(state),
            talk: state.is_presenting(),
            unsaved: state.has_unsaved_run(),
            says: draw::aloud(state),
            buttons: are_new.then(|| {
                buttons.iter().map(|button| (button.key.clone(), button.label.clone())).collect()
            }),
            word: shared,
            keep: storage::take_unsaved_progress(),
            wrong: self.error.clone(),
        };
        (self.rows, self.buttons) = (rows, buttons);
        serde_json::to_string(&changes).unwrap_or_default()
    }
}

fn colours(paper: &ExportPalette) -> (String, String) {
    let colour = |colour| format!("#{colour:06x}");
    (colour(paper.foreground), colour(paper.background))
}

/// Converts a browser's `KeyboardEvent.key` name to a key code.
fn code(name: &str) -> Option<Code> {
    let mut letters = name.chars();
    if let (Some(letter), None) = (letters.next(), letters.next()) {
        return Some(Code::Char(letter));
    }
    Some(match name {
        "Enter" => Code::Enter,
        "Escape" => Code::Esc,
        "Tab" => Code::Tab,
        "Backspace" => Code::Backspace,
        "Delete" => Code::Delete,
        "ArrowLeft" => Code::Left,
        "ArrowRight" => Code::Right,
        "ArrowUp" => Code::Up,
        "ArrowDown" => Code::Down,
        "Home" => Code::Home,
        "End" => Code::End,
        "PageUp" => Code::PageUp,
        "PageDown" => Code::PageDown,
        "F1" => Code::F(1),
        "F5" => Code::F(5),
        _ => return None,
    })
}

/// Tab turns the page of an explanation, completes a name in the search, and selects a pane. Esc
/// leaves each of these, so the keyboard is never trapped in the lab.
fn needs_tab(state: &State) -> bool {
    if state.stack.top_is::<Explanation>() || state.stack.top_is::<Palette>() {
        return true;
    }
    !state.stack.is_home() && state.lab().is_some_and(|lab| lab.panes.are_shown)
}
