//! Checks a lesson for its author: draws every page off screen, and warns of anything that does not
//! fit, or that uses a glossary term before the course has introduced it.
//!
//! A *beat* is one page of a lesson, and a *step* is a group of beats that share a picture.
//!
//! `check` returns the warnings. `unknown_names` separately checks the pictures that show a
//! dashboard from the on-call game.

use std::collections::BTreeSet;
use std::sync::Arc;

use faultlab_course::lessons::course::format::{Member, path};
use faultlab_course::lessons::course::picture::STAGES;
use faultlab_course::lessons::course::player::Player;
use faultlab_course::lessons::course::usage::Usage;
use faultlab_course::lessons::course::{self, Lesson, markup};
use faultlab_course::lessons::{LessonProgress, glossary};
use faultlab_lab::Problem;
use faultlab_lab::incidents::scenario_reference::unknown_name_error;
use faultlab_lab::parse::source_map::Step as PathStep;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_lessons::{COURSE, LESSONS};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{LessonScreen, page};
use crate::tui::cast::motion;
use crate::tui::oncall::excerpt;
use crate::tui::screen::Context;
use crate::tui::views::view_inputs::Drawn;

/// The terminal sizes at which every page is checked, in columns and rows.
const SIZES: [(u16, u16); 2] = [(80, 24), (120, 36)];

type Terms = BTreeSet<&'static str>;

/// Returns the glossary's names for those of these words that it has.
fn glossary_names(words: &[String]) -> Terms {
    words.iter().filter_map(|word| glossary::find(word)).map(|term| &*term.name).collect()
}

/// Lists the terms that the course introduces before `lesson`. A lesson outside the course is
/// assumed to come after all of it, so it may use every term except those that it introduces
/// itself.
fn known_before(lesson: &Lesson) -> Terms {
    let earlier_lessons: Vec<Lesson> = LESSONS[..COURSE]
        .iter()
        .filter_map(|(name, text)| course::read(name, text).ok())
        .take_while(|earlier| earlier.title != lesson.title)
        .collect();
    let known: Terms =
        earlier_lessons.iter().flat_map(|earlier| glossary_names(&earlier.terms())).collect();

    let is_outside_course = earlier_lessons.len() == COURSE;
    if is_outside_course { &known - &glossary_names(&lesson.terms()) } else { known }
}

pub(super) fn text_in(buf: &Buffer, area: Rect) -> Vec<String> {
    area.rows().map(|row| row.positions().map(|at| buf[at].symbol()).collect()).collect()
}

/// Finds a term of the glossary in these rows that is not yet known.
fn unknown_term(rows: &[String], known: &Terms) -> Option<&'static str> {
    // Words in different columns do not form a term.
    let columns = rows.iter().flat_map(|row| row.split("  "));
    let mut terms = columns.flat_map(glossary::terms_used_in).map(|term| &*term.name);
    terms.find(|term| !known.contains(term))
}

/// Draws the page at one size, and returns the first thing that is wrong with it.
fn check_page(
    screen: &LessonScreen,
    context: &Context<'_>,
    known: &Terms,
    (width, height): (u16, u16),
) -> Option<Problem> {
    let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
    let report = page::draw(screen, context, buf.area, &mut buf, &mut Drawn::default());
    let warning = |message: &str, expected: &str| {
        Some(Problem::at(&[], format!("at {width}x{height}, {message}"), expected))
    };

    if report.overflows || text_in(&buf, buf.area).concat().contains('…') {
        return warning(
            "this does not fit on the screen",
            "a smaller cast, or shorter names and choices",
        );
    }
    // The text can point at an item by name, to highlight it in the picture.
    if let Some(target) = report.missing.first() {
        return warning(
            &format!("this points at `{target}`, which is not on the screen"),
            "a smaller cast, another view, or the text that the picture has",
        );
    }
    if report.has_hidden_message {
        return warning("a message has no room for its label", "`view: Sequence`");
    }
    if let Some(term) = unknown_term(&text_in(&buf, report.picture), known) {
        return warning(
            &format!("the picture shows the term \"{term}\" before it is introduced"),
            "the term in bold, in this beat or before",
        );
    }
    None
}

/// Checks that a dashboard's on-call case exists, and has the node that the lesson probes.
fn check_dashboard(member: &Member) -> Option<Problem> {
    let Member::Dashboard { case, probed, .. } = member else { return None };
    let Some(dashboard) = excerpt::deal(member) else {
        let message = format!("there is no on-call case {case}");
        return Some(Problem::at(&[Field("case")], message, "a number that `oncall` accepts"));
    };

    let probed = probed.as_deref()?;
    let system = dashboard.telemetry.system;
    let nodes: Vec<&str> = system.nodes().map(|node| system.name(node)).collect();
    if nodes.contains(&probed) {
        return None;
    }
    Some(unknown_name_error(&[Field("probed")], probed, "a node of this case", nodes))
}

/// Lists the dashboards whose case or probed node does not exist. A dashboard is one `Member` of a
/// step's `cast`, the list of what its picture shows.
pub(crate) fn unknown_names(lesson: &Lesson) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (step_index, step) in lesson.steps.iter().enumerate() {
        for (member_index, member) in step.cast.iter().enumerate() {
            if let Some(problem) = check_dashboard(member) {
                let path = [Field("steps"), Item(step_index), Field("cast"), Item(member_index)];
                problems.push(problem.under(&path));
            }
        }
    }
    problems
}

/// Draws beats on one screen, and collects the warnings.
struct Checker<'a> {
    screen: LessonScreen,
    context: &'a Context<'a>,
    /// The terms that have been introduced so far.
    known: Terms,
    warnings: Vec<Problem>,
}

impl Checker<'_> {
    /// Checks a beat before a choice is made, and then `outcomes`, the state after each choice.
    fn check_beat(&mut self, player: &Player, outcomes: &[Player]) {
        let place = player.turn().place;
        let beat = player.beat();
        self.known.extend(glossary_names(&markup::terms(&beat.text())));

        self.check_state(player, &path(place, &[Field("text")]));
        for (index, outcome) in outcomes.iter().enumerate() {
            self.check_state(outcome, &path(place, &beat.choice_path(index)));
        }
    }

    /// Adds at most one warning for what `player` shows now, and none that its step already has.
    fn check_state(&mut self, player: &Player, path: &[PathStep]) {
        // Skip a text that refers to something that the run lacks. That is already an error.
        let phrase = player.reply().map_or_else(|| player.text(), |reply| reply.phrase);
        if course::untrue(&phrase, player.turn().picture(), &[]).is_some() {
            return;
        }

        let Some(warning) = self.check_frames(player) else { return };
        // A path begins with `steps` and the step's index.
        let step_path = &path[..2];
        let is_repeated = self.warnings.iter().any(|earlier| {
            earlier.message == warning.message && earlier.path.starts_with(step_path)
        });
        if !is_repeated {
            self.warnings.push(warning.under(path));
        }
    }

    /// Returns the first warning for the page after its animation, or else for the latest frame of
    /// the animation that has one.
    fn check_frames(&mut self, player: &Player) -> Option<Problem> {
        self.screen.player = player.clone();
        self.screen.start_animation(0);

        let frame_ends = motion::frame_ends(&player.turn().frames);
        // As a value of `played_us`, `None` shows the page after the animation.
        let mut moments = vec![None];
        moments.extend(frame_ends.into_iter().rev().map(Some));
        for played_us in moments {
            self.screen.played_us = played_us;
            for size in SIZES {
                if let Some(warning) = check_page(&self.screen, self.context, &self.known, size) {
                    return Some(warning);
                }
            }
        }
        None
    }
}

/// Lists a lesson's warnings. They are not errors, because they depend on how this version of
/// faultlab draws and labels things.
pub(crate) fn check(lesson: Arc<Lesson>, context: &Context<'_>) -> Vec<Problem> {
    let mut known = known_before(&lesson);
    // The picture's fault → error → failure chain shows these three words from the start, even in
    // the lesson that defines them.
    known.extend(STAGES);
    let first_beat = Player::resume(lesson.clone(), LessonProgress::default());
    let screen = LessonScreen::new(String::new(), first_beat);
    let mut checker = Checker { screen, context, known, warnings: Vec::new() };

    let mut usage = Usage::new(lesson.clone());
    Player::visit_all(lesson, &mut |player, outcomes| {
        usage.observe(player, outcomes);
        checker.check_beat(player, outcomes);
    });
    [usage.warnings(), usage.misplaced_pointers(), checker.warnings].concat()
}
