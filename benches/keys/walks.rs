//! The keys that a user presses in each part of the program.

use faultlab::testing::StartScreen;
use faultlab::testing::screen::builtin_content;
use faultlab_assets::TALKS;
use faultlab_course::lessons::LessonProgress;
use faultlab_lessons::{COURSE, LESSONS};

use crate::user::{self, User};

pub struct Walk {
    pub name: &'static str,
    pub run: fn(&mut User),
}

pub const WALKS: [Walk; 9] = [
    Walk { name: "lessons", run: lessons },
    Walk { name: "tasks", run: tasks },
    Walk { name: "talks", run: talks },
    Walk { name: "incidents", run: incidents },
    Walk { name: "oncall", run: on_call },
    Walk { name: "design", run: design },
    Walk { name: "search", run: search },
    Walk { name: "help", run: help },
    Walk { name: "lab", run: lab },
];

/// No lesson needs this many rounds of keys.
const ROUNDS_MAX: usize = 60;
/// The tutorial and the briefs.
const BRIEFS: usize = 9;
const INCIDENTS: [&str; 4] = ["facebook-2021", "github-2018", "dynamodb-2015", "crowdstrike-2024"];

fn open_lesson(user: &mut User, place: &str, name: &str) {
    user.go_home(place);
    user.open(|| StartScreen::Lesson(name.to_owned()));
}

fn open_named(user: &mut User, name: &str) {
    user.go_home(name);
    user.open(|| builtin_content::named(name).expect("it comes with the program"));
}

fn open_from_search(user: &mut User, place: &str, query: &str) {
    user.go_home(place);
    user.press(":");
    user.type_text(query);
    user.press("enter");
}

fn is_offered(user: &User, key: &str) -> bool {
    user.offered_keys().iter().any(|offered| offered.eq_ignore_ascii_case(key))
}

/// Plays a lesson to its end. Returns the progress from just before that.
fn finish_lesson(user: &mut User, name: &str, round: fn(&mut User)) -> LessonProgress {
    for _ in 0..ROUNDS_MAX {
        let before = user::progress(name);
        round(user);
        if user::progress(name).finished > 0 {
            return before;
        }
    }
    panic!("the walk does not reach the end of {name}");
}

/// Tries every choice of every beat. Then resumes each lesson near its end.
fn lessons(user: &mut User) {
    for (index, (name, _)) in LESSONS[..COURSE].iter().enumerate() {
        let place = format!("lesson {}", index + 1);
        open_lesson(user, &place, name);
        let nearly_done = finish_lesson(user, name, |user| {
            for digit in ["1", "2", "3", "4", "5"] {
                if is_offered(user, digit) {
                    user.press(digit);
                }
            }
            if user.state().is_busy() {
                user.press("enter");
            }
            user.press("enter");
        });
        user.press_all("enter x backspace backspace F esc");
        user::set_progress(name, &nearly_done);
        open_lesson(user, &format!("{place} resumed"), name);
    }
}

/// Probes the next node of an on-call case, and names classes until one is accepted.
fn diagnose(user: &mut User) {
    user.press_all("down p e");
    for class in 1..=9 {
        if user.state().lab().is_none() {
            user.press_all(&format!("{class} enter"));
        }
    }
}

/// Lets each task, exercise and exam show its solutions.
fn tasks(user: &mut User) {
    for (name, _) in &LESSONS[COURSE..] {
        open_lesson(user, name, name);
        let nearly_done = finish_lesson(user, name, |user| {
            if user.state().lab().is_none() {
                return diagnose(user);
            }
            if is_offered(user, "x") {
                user.press("x");
            } else if is_offered(user, "1") {
                user.press("1");
            }
            user.watch(4);
            user.press("enter");
        });
        user::set_progress(name, &nearly_done);
        open_lesson(user, &format!("{name} resumed"), name);
    }
}

fn talks(user: &mut User) {
    for (name, _) in TALKS {
        open_named(user, &format!("talk/{name}"));
        while user.state().presenter().is_some_and(|show| show.talk.after(show.stop).is_some()) {
            user.press("pagedown");
        }
        user.press_all("pageup pageup pageup r F f5");
    }
}

fn incidents(user: &mut User) {
    for name in INCIDENTS {
        open_named(user, name);
        for _ in 0..30 {
            user.press("enter");
        }
        user.press_all("d esc c esc tab tab [ [ w esc home ] ] end = enter esc esc F");
        user.watch(2);
    }
}

fn on_call(user: &mut User) {
    open_from_search(user, "on call", "On call");
    for level in ["1", "2", "3", "1", "2", "3"] {
        user.press_all("down p e r v l esc c esc i space R space x s b 1 enter");
        user.press_all("c esc F esc");
        user.press(level);
    }
}

fn design(user: &mut User) {
    for brief in 0..BRIEFS {
        user.go_home(&format!("design {brief}"));
        user.press_all("down down down enter down down");
        for _ in 0..brief {
            user.press("down");
        }
        user.press_all("enter 1 enter enter enter right down right i enter F esc");
    }
}

fn search(user: &mut User) {
    for (place, query) in [("lesson", "raft"), ("lab", "facebook"), ("home", "timeout")] {
        match place {
            "lesson" => open_lesson(user, "search in a lesson", LESSONS[0].0),
            "lab" => open_from_search(user, "search in the lab", "raft cluster"),
            _ => user.go_home("search at home"),
        }
        user.press(":");
        user.type_text(query);
        user.press_all("down down pagedown backspace backspace esc");
    }
}

fn help(user: &mut User) {
    let keys = "? down pagedown pagedown end esc";
    user.go_home("help at home");
    user.press_all(keys);
    user.go_home("help in the lab");
    user.press("enter");
    user.press_all(keys);
    open_lesson(user, "help in a lesson", LESSONS[0].0);
    user.press_all(keys);
    user.press_all("g t i m e down esc");
    open_named(user, INCIDENTS[0]);
    user.press_all(keys);
}

/// Follows a fault of several classes from its key to `w` and `=`.
fn lab(user: &mut User) {
    for fault in ["1", "3 3", "4 4", "8 8"] {
        user.go_home(&format!("lab after {fault}"));
        user.press("enter");
        user.press_all(fault);
        user.watch(10);
        user.press_all("w tab esc = enter");
        user.watch(3);
        user.press_all("esc d esc c c 0 , [ home end");
    }
    user.go_home("reference");
    user.press_all("T down down esc t down esc L esc R down esc");
}
