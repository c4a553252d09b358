//! Tests of what a learner sees in a lesson, and of the checks on it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::check::text_in;
use super::{LEAD_US, LessonScreen};
use crate::lessons::{COURSE, LESSONS, START};
use crate::tui::input::Code;
use crate::tui::{Options, Start, State, app};

fn begin(name: &str) -> State {
    State::new(Start::Lesson(name.into()), Options::default()).expect("the standard keys")
}

fn lesson(state: &State) -> &LessonScreen {
    state.app().top_as().expect("a lesson is open")
}

fn draw(state: &mut State, size @ (width, height): (u16, u16)) -> Buffer {
    let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
    state.size = size;
    app::draw::draw(state, buf.area, &mut buf);
    buf
}

fn rows(state: &mut State, size: (u16, u16)) -> Vec<String> {
    let buf = draw(state, size);
    text_in(&buf, buf.area)
}

fn wait(state: &mut State) {
    while lesson(state).played_us.is_some() {
        app::tick(state, 100_000, &mut || false);
    }
}

#[test]
fn each_check_of_the_screen_can_fail() {
    let warnings = |text: &str| -> Vec<String> {
        let (errors, warnings) = app::lint_lesson("mine.ron", text);
        assert_eq!(errors, []);
        warnings.iter().map(|it| it.message.to_string()).collect()
    };
    assert_eq!(warnings(START), [""; 0]);
    for (old, new, error) in [
        ("(n1.role = leader)", "(n1.state)", "`n1.state`, which is not on the screen"),
        ("(n1.role = leader)", "('write Z')", "`'write Z'`, which is not on the screen"),
        ("\"c1\": \"client\"", "\"c1\": \"quorum\"", "the term \"quorum\" before"),
        ("\"client\"}", &format!("\"{}\"}}", "x".repeat(90)), "at 80x24, this does not fit"),
    ] {
        assert!(START.contains(old), "{old}");
        let found = warnings(&START.replacen(old, new, 1));
        assert!(found.iter().any(|it| it.contains(error)), "{error}: {found:?}");
    }
    let cast = "Node(\"n1\", [Role]), Messages([\"write\"])";
    let crowded = START.replacen("All([Role, Memory])", cast, 1);
    assert_eq!(warnings(&crowded), [""; 0]);
    let found = warnings(&crowded.replacen("\"client\"}", &format!("\"{}\"}}", "x".repeat(54)), 1));
    assert!(found.iter().any(|it| it.contains("no room for its label")), "{found:?}");
}

#[test]
fn the_sentence_comes_before_the_motion_and_space_replays_it() {
    let mut state = begin(LESSONS[0].0);
    let first = rows(&mut state, (80, 24)).concat();
    assert!(first.contains("A client saves") && first.contains("memory empty"), "{first}");
    app::tick(&mut state, LEAD_US / 4, &mut || false);
    assert_eq!(rows(&mut state, (80, 24)).concat(), first);
    wait(&mut state);
    let last = rows(&mut state, (80, 24)).concat();
    assert!(last.contains("memory A") && last.contains('◄'), "{last}");
    app::input(&mut state, Code::Char(' '));
    assert_eq!(rows(&mut state, (80, 24)).concat(), first);
    wait(&mut state);
    assert_eq!(rows(&mut state, (80, 24)).concat(), last);
}

#[test]
fn words_share_a_colour_with_what_they_name_and_with_nothing_else() {
    let mut state = begin(LESSONS[0].0);
    wait(&mut state);
    let buf = draw(&mut state, (80, 24));
    let ink = |before: &str| {
        let (rows, length) = (text_in(&buf, buf.area), before.chars().count());
        let place = |(y, row): (u16, &String)| {
            Some(((row[..row.find(before)?].chars().count() + length) as u16, y))
        };
        buf[(0..).zip(&rows).find_map(place).expect(before)].fg
    };
    assert_eq!(ink("the value "), ink("│ memory "));
    assert_ne!(ink("the value "), ink("A client "));
    assert_ne!(ink("the value "), ink("│ mem"));
}

#[test]
#[ignore = "slow"]
fn the_keys_finish_every_lesson_and_the_median_screen_has_at_most_70_words() {
    let (mut counts, mut incidents) = ([Vec::new(), Vec::new()], 0);
    for (name, _) in &LESSONS[..COURSE] {
        let mut state = begin(name);
        while !lesson(&state).player.is_over {
            wait(&mut state);
            for (counts, size) in counts.iter_mut().zip([(80, 24), (120, 36)]) {
                let text = rows(&mut state, size)[..usize::from(size.1) - 2].join(" ");
                let words =
                    text.split_whitespace().filter(|it| it.chars().any(char::is_alphanumeric));
                counts.push(words.count());
            }
            // No size may crash it.
            for size in [(60, 16), (200, 60)] {
                draw(&mut state, size);
            }
            let may_go_on = lesson(&state).player.may_go_on();
            app::input(&mut state, if may_go_on { Code::Enter } else { Code::Char('x') });
        }
        if lesson(&state).player.story.incident.is_some() {
            app::input(&mut state, Code::Char('i'));
            assert!(rows(&mut state, (120, 36)).concat().contains(" UTC"), "{name}");
            incidents += 1;
        }
    }
    assert_eq!(incidents, 3);
    for mut counts in counts {
        counts.sort_unstable();
        println!("median {} of {} screens", counts[counts.len() / 2], counts.len());
        assert!(counts[counts.len() / 2] <= 70);
    }
}
