//! Tests of what a learner sees in a lesson, and of the checks on it.

use faultlab_assets::LESSON_TEMPLATE;
use faultlab_course::lessons::course::markup::{BeatText, Phrase, Piece};
use faultlab_course::lessons::course::player::Player;
use faultlab_lessons::{COURSE, LESSONS};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::{Position, Rect};
use ratatui::style::Modifier;

use super::check::text_in;
use super::figure::{Figure, FigureReport};
use super::{LEAD_US, LessonScreen, page};
use crate::tui::exercise::ExerciseScreen;
use crate::tui::input::{Code, Event, Mouse};
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::Theme;
use crate::tui::{State, app};

fn begin(name: &str) -> State {
    State::new(StartScreen::Lesson(name.into()), StartupOptions::default())
}

fn lesson(state: &State) -> &LessonScreen {
    state.stack.get().expect("a lesson is open")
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
#[ignore = "slow"]
fn each_check_of_the_screen_can_fail() {
    let warnings = |text: &str| -> Vec<String> {
        let warnings = app::layout_warnings("mine.ron", text);
        warnings.iter().map(|it| it.message.to_string()).collect()
    };
    assert_eq!(warnings(LESSON_TEMPLATE), [""; 0]);
    for (old, new, error) in [
        ("(n1.role = leader)", "(n1.state)", "`n1.state`, which is not on the screen"),
        ("(n1.role = leader)", "('write Z')", "`'write Z'`, which is not on the screen"),
        ("\"c1\": \"client\"", "\"c1\": \"quorum\"", "the term \"quorum\" before"),
        ("\"client\"}", &format!("\"{}\"}}", "x".repeat(90)), "at 80x24, this does not fit"),
    ] {
        assert!(LESSON_TEMPLATE.contains(old), "{old}");
        let found = warnings(&LESSON_TEMPLATE.replacen(old, new, 1));
        assert!(found.iter().any(|it| it.contains(error)), "{error}: {found:?}");
    }
    let cast = "Node(\"n1\", [Role]), Messages([\"write\"])";
    // A client with a result would name its messages itself.
    let crowded =
        LESSON_TEMPLATE.replacen("All([Role, Memory])", cast, 1).replacen("[Result]", "[]", 1);
    assert_eq!(warnings(&crowded), [""; 0]);
    let found = warnings(&crowded.replacen("\"client\"}", &format!("\"{}\"}}", "x".repeat(57)), 1));
    assert!(found.iter().any(|it| it.contains("no room for its label")), "{found:?}");
}

#[test]
fn the_sentence_comes_before_the_motion_and_space_replays_it() {
    let mut state = begin(LESSONS[0].0);
    let first = rows(&mut state, (80, 24)).concat();
    assert!(first.contains("A client saves") && first.contains("memory  empty"), "{first}");
    app::tick(&mut state, LEAD_US / 4, &mut || false);
    assert_eq!(rows(&mut state, (80, 24)).concat(), first);
    wait(&mut state);
    let last = rows(&mut state, (80, 24)).concat();
    assert!(last.contains("empty → A") && last.contains("write A"), "{last}");
    app::input(&mut state, Code::Char(' '));
    assert_eq!(rows(&mut state, (80, 24)).concat(), first);
    wait(&mut state);
    assert_eq!(rows(&mut state, (80, 24)).concat(), last);
}

/// Returns the cell after the first place that has this text.
fn cell_after<'a>(buf: &'a Buffer, before: &str) -> &'a Cell {
    let (rows, length) = (text_in(buf, buf.area), before.chars().count());
    let place = |(y, row): (u16, &String)| {
        Some(((row[..row.find(before)?].chars().count() + length) as u16, y))
    };
    &buf[(0..).zip(&rows).find_map(place).expect(before)]
}

#[test]
fn words_share_a_colour_with_what_they_name_and_with_nothing_else() {
    let mut state = begin(LESSONS[0].0);
    wait(&mut state);
    let buf = draw(&mut state, (80, 24));
    let ink = |before| cell_after(&buf, before).fg;
    assert_eq!(ink("the value "), ink("memory  empty → "));
    assert_ne!(ink("the value "), ink("A client "));
    assert_ne!(ink("the value "), ink("│ mem"));
}

#[test]
fn pointing_needs_no_colour_and_changes_no_other_cell() {
    for theme in [Theme::default(), Theme::default().without_colour()] {
        let mut state = begin(LESSONS[1].0);
        // On to the crash, whose colour has a meaning.
        wait(&mut state);
        app::input(&mut state, Code::Enter);
        wait(&mut state);
        let (screen, area) = (lesson(&state), Rect::new(0, 0, 80, 16));
        let picture = |pointing: &Phrase| {
            let (mut buf, context) = (Buffer::empty(area), state.context());
            let figure = Figure {
                frames: &screen.player.turn().frames,
                cast: &[],
                dashboard: None,
                played_us: None,
                pointing,
                is_roomy: false,
                is_centred: false,
            };
            figure.draw(&context, &mut Canvas { buf: &mut buf, theme: &theme, area });
            buf
        };
        let [plain, pointed] = [Phrase::default(), screen.player.text()].map(|it| picture(&it));
        let changed: Vec<_> = area.positions().filter(|at| plain[*at] != pointed[*at]).collect();
        let text: String = changed.iter().map(|at| pointed[*at].symbol()).collect();
        assert_eq!(text, "timertimercrashed");
        assert!(changed.iter().all(|at| pointed[*at].modifier.contains(Modifier::REVERSED)));
        assert_eq!(cell_after(&pointed, "crash").fg, cell_after(&plain, "crash").fg);
    }
}

#[test]
fn the_picture_grows_with_the_screen_and_the_question_is_directly_beneath_it() {
    let mut state = begin(LESSONS[1].0);
    while !lesson(&state).player.is_open() {
        app::input(&mut state, Code::Enter);
    }
    let heights = [(80, 24), (100, 30), (200, 60)].map(|size| {
        let rows = rows(&mut state, size);
        let row = |text: &str| rows.iter().position(|it| it.contains(text)).expect(text);
        let bottom = rows.iter().rposition(|it| it.contains('└')).expect("n1 has crashed");
        assert_eq!(row("first candidate?"), bottom + 2, "{size:?}");
        assert!(row("1 n2") <= bottom + 4, "{size:?}");
        bottom - row("╭")
    });
    assert!(heights[0] < heights[1] && heights[1] < heights[2], "{heights:?}");
}

/// Draws a beat at rest, and returns its text without spaces, and what became of its picture.
fn at_rest(state: &State, player: &Player, (width, height): (u16, u16)) -> (String, FigureReport) {
    let mut screen = LessonScreen::new(lesson(state).name.clone(), player.clone());
    screen.played_us = None;
    let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
    let shown = page::draw(&screen, &state.context(), buf.area, &mut buf, &mut Drawn::default());
    (text_in(&buf, buf.area).concat().replace(' ', ""), shown)
}

#[test]
#[ignore = "slow"]
fn an_answered_question_keeps_its_premise_and_its_picture() {
    let unspaced = |pieces: &[Piece]| -> String {
        pieces.iter().map(|piece| piece.text.replace(' ', "")).collect()
    };
    for (name, _) in &LESSONS[..COURSE] {
        let state = begin(name);
        Player::visit_all(lesson(&state).player.lesson.clone(), &mut |open, outcomes| {
            if outcomes.is_empty() {
                return;
            }
            let text = BeatText::of(open.beat(), &open.turn().subject);
            for size in [(80, 24), (80, 28), (100, 30), (120, 36)] {
                let (_, before) = at_rest(&state, open, size);
                for answered in outcomes {
                    let place = format!("{name}, beat {}, at {size:?}", open.position().reached);
                    let (page, after) = at_rest(&state, answered, size);
                    let reply = answered.reply().expect("it is answered").phrase;
                    for part in [text.intro(), text.question(), &reply.pieces] {
                        assert!(page.contains(&unspaced(part)), "{place}: {}", unspaced(part));
                    }
                    assert_eq!(after.picture.y, before.picture.y, "{place}");
                    assert!(!after.overflows && after.height == after.picture.height, "{place}");
                }
            }
        });
    }
}

#[test]
#[ignore = "slow"]
fn the_last_page_offers_the_missed_questions_the_exercises_and_the_moments() {
    let finished = || {
        let mut state = begin("split");
        while !lesson(&state).player.is_over {
            let may_go_on = lesson(&state).player.may_go_on();
            app::input(&mut state, if may_go_on { Code::Enter } else { Code::Char('x') });
        }
        state
    };
    let mut state = finished();
    let course_lesson = lesson(&state).player.lesson.clone();
    let page = rows(&mut state, (160, 50)).concat();
    assert!(page.contains("Not passed") && page.contains("You skipped it"), "{page}");
    app::input(&mut state, Code::Enter);
    assert!(lesson(&state).player.beat().is_scored() && lesson(&state).player.is_open());

    for (key, title) in [('1', "stale read"), ('3', "Textbook moment")] {
        let mut state = finished();
        assert!(course_lesson.exercises.len() == 2 && page.contains(title), "{page}");
        app::input(&mut state, Code::Char(key));
        assert!(state.shown_lab().is_some());
        assert_eq!(state.stack.get::<ExerciseScreen>().is_some(), key == '1');
    }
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
        if lesson(&state).player.lesson.incident.is_some() {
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

#[test]
fn an_exercise_has_its_question_beneath_the_picture_and_the_keys_of_a_lesson() {
    let answered = |answer: &dyn Fn(&mut State, Position)| {
        let mut state = begin("name-silence");
        let mut buf = Buffer::empty(Rect::new(0, 0, 100, 30));
        state.size = (100, 30);
        state.drawn = app::draw::draw(&state, buf.area, &mut buf);
        let rows = text_in(&buf, buf.area);
        let row = |text: &str| rows.iter().position(|it| it.contains(text)).expect(text);
        let order =
            ["has sent nothing", "n1 hidden", "Which failure class", "1 Crash-stop", "choose"];
        assert!(order.map(row).is_sorted(), "{rows:#?}");
        answer(&mut state, Position::new(5, row("2 Timing failure") as u16));
        self::rows(&mut state, (100, 30))
    };
    let press =
        |state: &mut State, keys: &[Code]| keys.iter().for_each(|it| _ = app::input(state, *it));
    let by_digit = answered(&|state, _| press(state, &[Code::Char('2')]));
    assert_ne!(by_digit, answered(&|state, _| press(state, &[Code::Char('1')])));
    assert_eq!(
        by_digit,
        answered(&|state, _| press(state, &[Code::Down, Code::Down, Code::Enter]))
    );
    assert_eq!(
        by_digit,
        answered(&|state, at| _ = app::input(state, Event::Mouse(Mouse::Press, at)))
    );
}
