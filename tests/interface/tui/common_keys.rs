//! Visits every screen, and tries the keys that all of them have.

use faultlab::testing::app::open::{design, on_call};
use faultlab::testing::screen::builtin_content;
use faultlab::testing::screen::startup_options::{StartScreen, TalkStart};
use faultlab::testing::{State, app};
use faultlab_course::lessons::LessonProgress;
use faultlab_course::lessons::progress::Answer;

use super::home_and_taxonomy::{at_home, press, screen, shows};
use crate::common::former_talk;

/// A screen: what to open, the keys that lead from there to it, and a text that only it has.
pub(super) type Visit = (&'static str, &'static str, &'static str);

/// The one screen without a lab, which would give the answers away.
pub(super) const EXAM: &str = "lesson exam";

pub(super) const SCREENS: [Visit; 32] = [
    ("", "down enter", "faultlab › Course"),
    ("", "end enter", "faultlab › Reference"),
    ("", "T", "The nine failure classes"),
    ("", "t", "Tolerance table"),
    ("", "R", "Effect of each mechanism"),
    ("", "L", "Which class can simulate which"),
    ("", "enter space", "Crash the leader"),
    ("", "enter space d", "Inspector"),
    ("", "enter space c", "c cluster"),
    ("", "enter space o", "next point of view"),
    ("", "enter space M", "Enter toggle"),
    ("", "enter m", "timers are stopped"),
    ("majority-crash", "space g 9 s enter = enter", "go to divergence"),
    ("majority-crash", "space g 9 s enter w", "Why did"),
    ("mesh-cold-cache", "space S", "S graph"),
    ("paxos-adopts", "", "play the next line"),
    ("facebook-2021", "", "AT STAKE"),
    ("facebook-2021", "d", "SOURCES"),
    ("facebook-2021", "=", "combine"),
    ("talk/silence", "pagedown pagedown", "1 of 11"),
    ("lesson dead-or-silent", "enter enter enter", "Crash-stop, or only silent?"),
    ("lesson silence-five", "x x enter", "Break it: too many crashes"),
    ("last page", "", "Remember"),
    ("review", "", "Review"),
    (EXAM, "enter", "Final exam"),
    ("oncall-8101", "", "What is wrong with"),
    ("oncall-8101", "l", "newest first"),
    ("oncall-8101", "1 enter", "debrief"),
    ("oncall-8101", "1 enter d", "STILL OPEN"),
    ("design", "", "choose a design"),
    ("design-zones", "", "WHICH FAILURE CLASSES"),
    ("design-zones", "1 enter enter", "YOUR DESIGN"),
];

/// Lets computations finish, without playing the run.
pub(super) fn settle(state: &mut State) {
    for _ in 0..20_000 {
        if !state.is_computing_while_paused() {
            break;
        }
        app::tick(state, 0, &mut || false);
    }
}

pub(super) fn play(state: &mut State, keys: &str) -> String {
    for key in keys.split_whitespace() {
        press(state, key);
        settle(state);
    }
    state.toast = None;
    screen(state)
}

pub(super) fn open(what: &str, keys: &str) -> State {
    let mut state = at_home((80, 24));
    let link = on_call::open_link(&mut state, what).or_else(|| design::open_link(&mut state, what));
    match (link, what.strip_prefix("lesson ")) {
        (Some(opened), _) => opened.expect("the link is valid"),
        (_, Some(name)) => state.open(StartScreen::Lesson(name.to_owned())),
        _ if what.is_empty() => {}
        _ if what == "older talk" => {
            state.open(StartScreen::Talk(Box::new(TalkStart::new(
                String::new(),
                former_talk("silence"),
            ))));
        }
        _ if what == "review" => open_review(&mut state),
        _ if what == "last page" => finish_lesson(&mut state),
        _ => state.open(builtin_content::named(what).expect("it is built in")),
    }
    settle(&mut state);
    play(&mut state, keys);
    state
}

/// Opens the review of a learner who has missed a question in the first lesson.
fn open_review(state: &mut State) {
    state.options.today = || 100;
    state.options.load_progress = |_| {
        let wrong = Answer { choice: Some(0), ..Answer::default() };
        let answers = [("when".to_owned(), wrong)].into();
        Ok(LessonProgress { answers, reached: 3, ..LessonProgress::default() })
    };
    state.open(StartScreen::Review);
}

/// Takes the first lesson, choosing the first answer to each question and skipping each task.
fn finish_lesson(state: &mut State) {
    state.open(StartScreen::Lesson("fault-error-failure".to_owned()));
    let mut keys = ["1", "x", "enter", "enter"].into_iter().cycle().take(200);
    let has_ended = keys.any(|key| play(state, key).contains("Remember"));
    assert!(has_ended, "{}", screen(state));
}

fn is_home(state: &mut State) -> bool {
    screen(state).contains("a live cluster to break")
}

#[test]
#[ignore = "slow"]
fn every_screen_shows_the_common_keys_and_comes_back_from_help_glossary_and_search() {
    for (what, keys, text) in SCREENS {
        let mut state = open(what, keys);
        state.size = (160, 48);
        // Some remotes send Esc, so it does not leave a slide.
        let leave = if state.presenter().is_some() { "q quit" } else { "Esc leave" };
        // A review's question has no step before it.
        let has_back = what != "review";
        assert_eq!(screen(&mut state).contains("Backspace back"), has_back, "{what} {keys}");
        let hints = [leave, "G glossary", ": search", "? help"];
        let is_overview =
            shows(&mut state, hints.into_iter().chain([text])).contains("Crash the leader");
        // In manual mode, the key that starts the clock leads to the lab too.
        let has_key =
            ["F lab", "F overview", "m run"].iter().any(|it| screen(&mut state).contains(it));
        assert_eq!(is_overview || has_key, what != EXAM, "{what} {keys}");
        state.size = (80, 24);
        let before = shows(&mut state, ["? help"]);
        for (key, title) in [("?", "On every screen"), ("G", "Glossary: type"), (":", " Search ")] {
            let opened = play(&mut state, key);
            assert!(opened.contains(title), "{what} {keys} {key}:\n{opened}");
            if key == "?" {
                // The common keys come after the screen's own, so all are on the first page.
                let last = opened.split_once(title).map_or("", |it| it.1);
                assert!(["G ", ": ", "? "].iter().all(|it| last.contains(it)), "{opened}");
                assert_eq!(last.contains("Backspace"), has_back, "{opened}");
            }
            assert_eq!(play(&mut state, "esc"), before, "{what} {keys} {key}");
        }
        super::small_window::assert_notice_only_when_small(&mut state);
    }
}

#[test]
#[ignore = "slow"]
fn f_opens_the_lab_from_every_screen_but_the_exam() {
    for (what, keys, _) in SCREENS {
        let mut state = open(what, keys);
        let shown = play(&mut state, "F");
        let takes_faults = shown.contains("1 crash-stop") || shown.contains("1-9 faults");
        let is_lab = state.lab().is_some() && !state.stack.is_home() && !state.stack.has_overlay();
        assert_eq!(is_lab && takes_faults, what != EXAM, "{what} {keys}:\n{shown}");
    }
}

#[test]
#[ignore = "slow"]
fn esc_leads_home_from_every_screen_but_a_slide() {
    for (what, keys, _) in SCREENS {
        let mut state = open(what, keys);
        for _ in 0..4 {
            let key = if state.presenter().is_some() { "H" } else { "esc" };
            if !is_home(&mut state) {
                play(&mut state, key);
            }
        }
        assert!(is_home(&mut state) && !state.quit, "{what} {keys}:\n{}", screen(&mut state));
    }
}

#[test]
#[ignore = "slow"]
fn backspace_takes_back_one_step_and_esc_returns_from_the_lab() {
    let mut wrong = Vec::new();
    for (what, keys, there, back) in [
        ("", "down", "enter", "backspace"),
        ("", "T", "t", "backspace"),
        ("", "enter space . . . ,", ".", "backspace"),
        ("", "enter space . . d . . , ,", ".", "backspace"),
        ("", "enter space", "P", "backspace"),
        ("", "enter space", "4", "backspace"),
        ("", "enter space", "?", "backspace"),
        ("majority-crash", "space g 9 s enter w", "d", "backspace"),
        ("paxos-adopts", ". backspace", ".", "backspace"),
        ("facebook-2021", "] ]", "]", "backspace"),
        ("facebook-2021", "] ]", "d", "backspace"),
        ("facebook-2021", "] ]", "F", "esc"),
        ("talk/silence", "pagedown pagedown", "pagedown", "backspace"),
        ("talk/silence", "pagedown pagedown", "F", "esc"),
        ("talk/silence", "pagedown pagedown", "x", "esc"),
        ("lesson dead-or-silent", "enter", "enter", "backspace"),
        ("lesson dead-or-silent", "enter", "F", "esc"),
        ("lesson dead-or-silent", "enter", "g", "esc"),
        ("oncall-8101", "p", "3", "backspace"),
        ("oncall-8101", "p 3", "l", "backspace"),
        ("oncall-8101", "p", "F", "esc"),
        ("oncall-8101", "1 enter", "d", "backspace"),
        ("oncall-8101", "1 enter", "l", "esc"),
        ("design-zones", "1", "enter", "backspace"),
        ("design-zones", "1 enter", "enter", "backspace"),
    ] {
        let mut state = open(what, keys);
        let before = play(&mut state, "");
        assert_ne!(play(&mut state, there), before, "{what} {keys} {there}");
        let after = play(&mut state, back);
        wrong.extend(
            (after != before).then(|| format!("{what} {keys}, {there}:\n{before}\n{after}")),
        );
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "slow"]
fn quitting_asks_exactly_when_work_would_be_lost() {
    for (what, keys, has_work) in [
        ("", "", false),
        ("", "enter", false),
        ("", "enter 1", true),
        ("", "enter 1 H", true),
        ("lesson dead-or-silent", "enter enter", false),
        ("lesson dead-or-silent", "enter F 1", true),
        ("talk/silence", "pagedown", true),
        ("oncall-8101", "down d", false),
        ("oncall-8101", "p", true),
        ("oncall-8101", "E", true),
        ("oncall-8101", "3 H", true),
        ("oncall-8101", "p F", true),
        ("oncall-8101", "1 enter", false),
        ("design-zones", "1 enter enter", false),
        ("design-zones", "1 enter enter right", true),
        ("design-zones", "1 enter enter right esc esc", true),
    ] {
        let mut state = open(what, keys);
        press(&mut state, "q");
        assert_eq!(app::should_exit(&mut state), !has_work, "{what} {keys}");
        press(&mut state, "q");
        assert!(app::should_exit(&mut state), "{what} {keys}");
    }
}

#[test]
#[ignore = "slow"]
fn nothing_replaces_a_begun_case_without_a_question() {
    for keys in ["H F", "H down enter", "H down down enter enter", "H end up up enter enter"] {
        let mut state = open("oncall-8101", "p");
        assert!(play(&mut state, keys).contains("will be lost"), "{keys}");
        play(&mut state, "esc left home");
        assert!(play(&mut state, "enter").contains("7 steps"), "{keys}");
    }
}
