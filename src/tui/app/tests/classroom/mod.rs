//! What a lecturer improvises: a fault on a slide, a nudged number, and the repair of an outage.

mod latent_faults;
mod numbers;
mod repair_times;
mod repairs;
mod slides;
mod story;

use faultlab_lab::Session;
use faultlab_sim::Span;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::app::draw::draw;
use crate::tui::app::{input, tick};
use crate::tui::incident::IncidentPlayer;
use crate::tui::input::Code;
use crate::tui::lab::Lab;
use crate::tui::lab::drawing::with_run_view;
use crate::tui::overview::focus::Narration;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::screen::{State, builtin_content};

const FRAME_US: u64 = 200_000;

struct Lecturer(State);

impl Lecturer {
    fn at(start: StartScreen) -> Lecturer {
        Lecturer(State::new(start, StartupOptions::default()))
    }

    /// Opens a built-in scenario, and lets it run for two seconds.
    fn in_lab(name: &str) -> Lecturer {
        let mut lecturer = Lecturer::at(builtin_content::named(name).expect("it is built in"));
        lecturer.skip(2_000);
        lecturer
    }

    fn lab(&mut self) -> &mut Lab {
        self.0.lab_mut().expect("an open run")
    }

    fn player(&mut self) -> &mut IncidentPlayer {
        self.0.stack.get_mut().expect("an incident")
    }

    fn session(&self) -> &Session {
        self.0.lab().expect("an open run").session()
    }

    fn press(&mut self, keys: &str) {
        for key in keys.chars() {
            let code = match key {
                '⏎' => Code::Enter,
                '⎋' => Code::Esc,
                '↑' => Code::Up,
                '↓' => Code::Down,
                '⇥' => Code::End,
                '⇞' => Code::PageUp,
                '⇟' => Code::PageDown,
                _ => Code::Char(key),
            };
            input(&mut self.0, code);
        }
    }

    fn skip(&mut self, millis: u64) {
        let lab = self.lab();
        let end = lab.session().clock() + Span::millis(millis);
        lab.simulate_to(end, u64::MAX);
        lab.refresh();
    }

    /// Lets the work in the background finish, while no time passes.
    fn wait(&mut self) {
        self.lab().limits.attribution_events = 0;
        for _ in 0..20 {
            tick(&mut self.0, 0, &mut || false);
        }
    }

    /// Plays until the headline gives a verdict. Returns every screen on the way.
    fn watch(&mut self) -> String {
        let mut screens = String::new();
        for _ in 0..200 {
            self.lab().limits.attribution_events = 0;
            tick(&mut self.0, FRAME_US, &mut || false);
            screens.push_str(&self.screen());
            let context = self.0.context();
            let lab = context.lab().expect("an open run");
            let is_over = with_run_view(&context, lab, |run, _| {
                lab.summary(&run).narration.is_some_and(Narration::has_verdict)
            });
            if is_over {
                return screens;
            }
        }
        panic!("no verdict:\n{}", self.screen());
    }

    /// Returns the words on the screen at 80x24.
    fn screen(&self) -> String {
        let mut buf = Buffer::empty(Rect::new(0, 0, 80, 24));
        draw(&self.0, buf.area, &mut buf);
        let row = |row: Rect| row.positions().map(|at| buf[at].symbol()).collect::<String>();
        let text = buf.area.rows().map(row).collect::<Vec<_>>().join(" ");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    #[track_caller]
    fn sees(&self, text: &str) {
        let screen = self.screen();
        assert!(screen.contains(text), "no `{text}` in: {screen}");
    }
}
