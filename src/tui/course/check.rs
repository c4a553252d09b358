//! Draws every beat of a lesson, and reports what a learner could not see or would not know.

use std::collections::BTreeSet;
use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{LessonScreen, page};
use crate::incidents::scenario_reference::unknown_name_error;
use crate::lab::Problem;
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lessons::course::format::{Member, path};
use crate::lessons::course::picture::STAGES;
use crate::lessons::course::player::Player;
use crate::lessons::course::usage::Usage;
use crate::lessons::course::{self, CourseLesson, markup};
use crate::lessons::{COURSE, LESSONS, LessonProgress, glossary};
use crate::tui::cast::motion;
use crate::tui::oncall::excerpt;
use crate::tui::screen_context::Context;
use crate::tui::views::view_inputs::Drawn;

const SIZES: [(u16, u16); 2] = [(80, 24), (120, 36)];

type Terms = BTreeSet<&'static str>;

fn names(terms: Vec<String>) -> impl Iterator<Item = &'static str> {
    terms.into_iter().filter_map(|it| Some(&*glossary::find(&it)?.name))
}

/// Lists the terms that the course introduces before `own`. A lesson outside the course follows all of
/// it, but its learners do not yet know the terms that it introduces itself.
fn known_before(own: &CourseLesson) -> Terms {
    let course = LESSONS[..COURSE].iter().filter_map(|(name, text)| course::read(name, text).ok());
    let course: Vec<CourseLesson> = course.take_while(|it| it.title != own.title).collect();
    let mut known: Terms = course.iter().flat_map(|it| names(it.terms())).collect();
    if course.len() == COURSE {
        names(own.terms()).for_each(|it| _ = known.remove(it));
    }
    known
}

pub(super) fn text_in(buf: &Buffer, area: Rect) -> Vec<String> {
    area.rows().map(|row| row.positions().map(|at| buf[at].symbol()).collect()).collect()
}

fn look(
    screen: &LessonScreen,
    context: &Context<'_>,
    known: &Terms,
    (width, height): (u16, u16),
) -> Option<(String, &'static str)> {
    let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
    let shown = page::draw(screen, context, buf.area, &mut buf, &mut Drawn::default());
    let rows = text_in(&buf, shown.picture);

    // Words in different columns do not form a term.
    let mut terms = rows.iter().flat_map(|row| row.split("  ")).flat_map(glossary::terms_used_in);
    let (message, expected) = if shown.overflows || text_in(&buf, buf.area).concat().contains('…')
    {
        (
            "this does not fit on the screen".to_owned(),
            "a smaller cast, or shorter names and choices",
        )
    } else if let Some(target) = shown.missing.first() {
        (
            format!("this points at `{target}`, which is not on the screen"),
            "a smaller cast, another view, or the text that the picture has",
        )
    } else if shown.has_hidden_message {
        ("a message has no room for its label".to_owned(), "`view: Sequence`")
    } else {
        let term = terms.find(|it| !known.contains(&*it.name))?;
        (
            format!("the picture shows the term \"{}\" before it is introduced", term.name),
            "the term in bold, in this beat or before",
        )
    };
    Some((format!("at {width}x{height}, {message}"), expected))
}

/// Lists the dashboards whose case or probed node does not exist.
pub(crate) fn unknown_names(lesson: &CourseLesson) -> Vec<Problem> {
    let wrong = |member: &Member| {
        let Member::Dashboard { case, probed, .. } = member else { return None };
        let Some(dashboard) = excerpt::deal(member) else {
            let message = format!("there is no on-call case {case}");
            return Some(Problem::at(&[Field("case")], message, "a number that `oncall` accepts"));
        };
        let system = dashboard.telemetry.system;
        let nodes: Vec<&str> = system.nodes().map(|it| system.name(it)).collect();
        let name = probed.as_deref().filter(|it| !nodes.contains(it))?;
        Some(unknown_name_error(&[Field("probed")], name, "a node of this case", nodes))
    };
    let mut problems = Vec::new();
    for (k, step) in lesson.steps.iter().enumerate() {
        problems.extend(step.cast.iter().enumerate().filter_map(|(index, member)| {
            Some(wrong(member)?.under(&[Field("steps"), Item(k), Field("cast"), Item(index)]))
        }));
    }
    problems
}

/// Lists what depends on how we draw and label things, and so can only be a warning.
pub(crate) fn check(lesson: Arc<CourseLesson>, context: &Context<'_>) -> Vec<Problem> {
    let (mut known, mut problems) = (known_before(&lesson), Vec::new());
    // The chain names its stages from the start, also in the lesson that defines them.
    known.extend(STAGES);
    let mut screen =
        LessonScreen::new(String::new(), Player::resume(lesson.clone(), LessonProgress::default()));
    let mut usage = Usage::new(lesson.clone());
    Player::visit_all(lesson, &mut |open, outcomes| {
        usage.observe(open, outcomes);
        known.extend(names(markup::terms(&open.beat().text())));
        let insides = (0..).map(|index| open.beat().choice_path(index).to_vec());
        for (player, inside) in
            [(open, vec![Field("text")])].into_iter().chain(outcomes.iter().zip(insides))
        {
            // What the run does not have is an error, and needs no warning as well.
            let pointing = player.reply().map_or_else(|| player.text(), |it| it.0);
            if course::untrue(&pointing, player.turn().picture(), &[]).is_some() {
                continue;
            }
            screen.player = player.clone();
            screen.begin_motion(0);
            // The end of each frame, and then the page at rest.
            let mut found = None;
            for played_us in motion::frame_ends(&screen.player.turn().frames)
                .into_iter()
                .map(Some)
                .chain([None])
                .rev()
            {
                screen.played_us = played_us;
                let seen = SIZES.map(|size| look(&screen, context, &known, size));
                found = found.or(seen.into_iter().flatten().next());
            }
            let path = path(open.turn().place, &inside);
            let is_new = |(message, _): &(String, _)| {
                problems
                    .iter()
                    .all(|it: &Problem| it.message != *message || it.path[..2] != path[..2])
            };
            problems.extend(
                found
                    .filter(is_new)
                    .map(|(message, expected)| Problem::at(&path, message, expected)),
            );
        }
    });
    [usage.warnings(), usage.misplaced_pointers(), problems].concat()
}
