//! Benchmarks the replay of a real outage: simulating all of it, seeking in it and drawing it.
//!
//! `cargo bench --bench incident` prints the time that each operation takes, and its ratio to the
//! time taken to simulate the whole outage.

use std::time::{Duration, Instant};

use faultlab::testing::State;
use faultlab::testing::app::{self, draw};
use faultlab::testing::input::Code;
use faultlab::testing::screen::builtin_content;
use faultlab::testing::screen::startup_options::StartupOptions;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

fn timed(work: impl FnOnce()) -> Duration {
    let start = Instant::now();
    work();
    start.elapsed()
}

fn main() {
    let start = builtin_content::named("facebook-2021").expect("it is built in");
    let mut state = State::new(start, StartupOptions::default());
    // Simulate the whole incident in one tick. A tick runs until its closure reports that the
    // frame's time is up, and this closure never does.
    let day = timed(|| app::tick(&mut state, 0, &mut || false));
    println!("{:<16} {day:>9.2?}", "the whole day");
    let mut buffer = Buffer::empty(Rect::new(0, 0, 200, 60));
    let (mut seeks, mut frames) = (Vec::new(), Vec::new());
    // Seek to every minute from 15:30 to 23:00, in an order that jumps far in both directions.
    for minute in (0..450).map(|k| 15 * 60 + 30 + k * 193 % 450) {
        for key in format!("g{}:{:02}", minute / 60, minute % 60).chars() {
            app::input(&mut state, Code::Char(key));
        }
        seeks.push(timed(|| _ = app::input(&mut state, Code::Enter)));
        buffer.reset();
        frames.push(timed(|| _ = draw::draw(&state, buffer.area, &mut buffer)));
    }
    for (name, mut times) in [("a seek", seeks), ("a frame", frames)] {
        times.sort();
        let (median, worst) = (times[times.len() / 2], times[times.len() - 1]);
        let ratio = day.as_secs_f64() / median.as_secs_f64();
        println!("{name:<16} {median:>9.2?} median, 1/{ratio:.0} of the day; worst {worst:.2?}");
    }
}
