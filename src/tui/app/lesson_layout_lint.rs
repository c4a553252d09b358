//! Draws every page of a lesson at three sizes, and reports what a learner could not see.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::{Problem, Report};
use crate::lessons::format::diagrams_and_metrics::Picture;
use crate::lessons::lint::visit_pages::visit_all_pages;
use crate::lessons::{Tutor, read_lesson};
use crate::tui::app::state::State;
use crate::tui::course;
use crate::tui::exercise::screen;
use crate::tui::exercise::screen::Fit;
use crate::tui::lab::Lab;
use crate::tui::lab::lesson_controller::LessonController;
use crate::tui::screen_context::startup_options::{Options, Start};
use crate::tui::views::view_inputs::Drawn;

const SCREEN_SIZES: [(u16, u16); 3] = [(80, 24), (120, 36), (200, 60)];

/// Draws every page of a valid lesson, and returns (errors, warnings). Whatever depends on how we
/// draw is a warning, since that changes between releases. So there are no errors.
pub fn lint(name: &str, text: &str) -> (Vec<Report>, Vec<Report>) {
    let (Ok(lesson), Ok(mut state)) =
        (read_lesson(name, text), State::new(Start::Home, Options::default()))
    else {
        return (Vec::new(), Vec::new());
    };
    if let Some(course_lesson) = lesson.course_lesson() {
        let warnings = course::unknown_names(&course_lesson)
            .into_iter()
            .chain(course::check(course_lesson, &state.context()));
        return (Vec::new(), warnings.map(|it| it.warning(name, text)).collect());
    }
    let mut problems: Vec<Problem> = Vec::new();
    visit_all_pages(&lesson, &mut |tutor, session| {
        let mut lab = Lab::new(session.clone(), name.to_owned());
        lab.guide = Some(Box::new(LessonController::new(name.to_owned(), tutor.clone())));
        lab.reset_view();
        state.open_run(lab);
        let path = [Field("beats"), Item(tutor.step_index())];
        if let Some((message, expected)) =
            SCREEN_SIZES.iter().find_map(|size| check_layout(&state, tutor, *size))
            && problems.iter().all(|known| known.path != path)
        {
            problems.push(Problem::at(&path, message, expected));
        }
    });
    (Vec::new(), problems.into_iter().map(|problem| problem.warning(name, text)).collect())
}

fn check_layout(
    state: &State,
    tutor: &Tutor,
    (width, height): (u16, u16),
) -> Option<(String, &'static str)> {
    let lab = state.lab.as_deref()?;
    let lesson = lab.exercise()?;
    let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
    let Fit { hidden_rows, figure } =
        screen::draw(&state.context(), lab, lesson, buf.area, &mut buf, &mut Drawn::default());
    let size = format!("at {width}x{height}");
    // Text that runs off the screen is allowed only on the lesson's last page, which lists the
    // sources and may scroll.
    if hidden_rows > 0 && !tutor.is_over() {
        let message = format!("{size}, {hidden_rows} rows of this step are off the screen");
        return Some((message, "less text, or two steps"));
    }
    if figure.is_empty() && lesson.picture() != Picture::Off && !tutor.is_over() {
        let message = format!("{size}, the text leaves no room for this step's picture");
        return Some((message, "less text, fewer measures, two steps, or `picture: Off`"));
    }
    let row = |y: u16| (0..width).map(|x| buf[(x, y)].symbol()).collect::<String>();
    let is_clipped = |y: &u16| (0..width).any(|x| buf[(x, *y)].symbol() == "…");
    let y = std::iter::once(0).chain(figure.top()..figure.bottom()).find(is_clipped)?;
    let line = row(y).split_whitespace().collect::<Vec<_>>().join(" ");
    Some((format!("{size}, this line is clipped: {line}"), "shorter names, or fewer runs"))
}
