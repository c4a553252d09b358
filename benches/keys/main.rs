//! Presses keys all over the program, and prints those after which the screen stands still longest.
//!
//! `cargo bench --profile lab --bench keys` measures the build that users start with. Add the names
//! of walks, as in `-- talks search`, to take only those. All times are multiples of an ordinary
//! frame, which is the median frame of the default lab at 120x36.

mod user;
mod walks;

use std::cmp::Reverse;
use std::time::Duration;

use user::{User, Wait};
use walks::WALKS;

/// The number of frames for a median.
const FRAMES: usize = 150;
/// The number of keys in the list of the slowest.
const SLOWEST: usize = 10;
/// A key should have its frame within this many ordinary ones.
const LIMIT: u32 = 10;

/// Returns the median frame after these keys on the home screen.
fn median_frame(keys: &str) -> Duration {
    let mut user = User::new();
    user.press_all(keys);
    let mut frames: Vec<Duration> = (0..FRAMES).map(|_| user.frame()).collect();
    frames.sort();
    frames[FRAMES / 2]
}

fn main() {
    let wanted: Vec<String> = std::env::args().skip(1).filter(|arg| arg != "--bench").collect();
    let ordinary = median_frame("enter");
    let multiple = |time: Duration| time.as_secs_f64() / ordinary.as_secs_f64();
    println!("An ordinary frame takes {ordinary:.1?}.");
    for (name, keys) in [("the search", "enter : f a c"), ("the help", "enter ?")] {
        println!("A frame under {name} takes {:.1} times that.", multiple(median_frame(keys)));
    }

    println!("\n{:<10} {:>6} {:>8} {:>8}", "Walk", "Keys", "Too slow", "Slowest");
    let mut all: Vec<Wait> = Vec::new();
    for walk in WALKS {
        if !wanted.is_empty() && !wanted.iter().any(|name| name == walk.name) {
            continue;
        }
        let mut user = User::new();
        (walk.run)(&mut user);
        let times = user.waits.iter().map(|wait| wait.longest);
        let too_slow = times.clone().filter(|time| *time > ordinary * LIMIT).count();
        let slowest = multiple(times.max().unwrap_or_default());
        println!("{:<10} {:>6} {too_slow:>8} {slowest:>8.1}", walk.name, user.waits.len());
        all.append(&mut user.waits);
    }

    let mut print_slowest = |title: &str, time: fn(&Wait) -> Duration| {
        println!("\n{title}");
        all.sort_by_key(|wait| Reverse(time(wait)));
        for wait in all.iter().take(SLOWEST) {
            println!("{:>8.1}  {:<10} {}", multiple(time(wait)), wait.key, wait.place);
        }
    };
    print_slowest("The longest times without a frame:", |wait| wait.longest);
    print_slowest("The longest times until a result:", |wait| wait.result);
}
