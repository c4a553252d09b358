//! Films a scenario's own script, with one take for each thing that it does.

use std::collections::BTreeSet;

use super::camera::Camera;
use super::format::{Member, Part, Step, View};
use super::picture::{Picture, Row, Scene};
use super::stage;
use crate::lab::{Scenario, Session};
use crate::sim::kernel::director::{Clock, Director};
use crate::sim::script::directive::Cue;
use crate::sim::script::{Fate, Sentence};
use crate::sim::{Address, FaultId, Input, Instant, ProcessState, Span};

/// More lifelines than this leave no room for labels.
const MEMBERS_MAX: usize = 7;
/// While the timers run, the picture is read this many times.
const SLICES: u64 = 20;
/// A take that has not come to rest after this many events is no longer filmed.
const EVENTS_MAX: usize = 2_000;

/// What a take is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    Line(Sentence),
    Fault(FaultId),
    Switch(&'static str, bool),
}

#[derive(Clone, Debug)]
pub(crate) struct Take {
    pub subject: Subject,
    /// The script's own words for it, if it has any.
    pub caption: String,
    /// Never empty.
    pub frames: Vec<Picture>,
    /// The run at its end.
    pub session: Session,
}

fn named(sentence: &Sentence) -> Vec<Address> {
    match sentence {
        Sentence::Request { client, node, .. } => vec![*client, *node],
        Sentence::Fire { who, .. } | Sentence::Crash(who) | Sentence::Restart(who) => vec![*who],
        Sentence::CrashAfter { node, .. } | Sentence::Start { node, .. } => vec![*node],
        Sentence::Deliver(it) | Sentence::Intercept(_, it) => {
            it.from.into_iter().chain(it.to).collect()
        }
        _ => Vec::new(),
    }
}

/// Casts the nodes and clients that the script names, and as many other nodes as fit.
fn cast(scenario: &Scenario) -> Step {
    let mut members = BTreeSet::new();
    let all = scenario.cues().flat_map(|it| named(&it.1.sentence));
    for who in all.chain((1..=scenario.nodes).map(Address::Node)) {
        if members.len() < MEMBERS_MAX {
            members.insert((who.is_node(), who));
        }
    }
    let member = |(is_node, who): (bool, Address)| {
        if is_node {
            Member::Node(who.to_string(), vec![Part::State])
        } else {
            Member::Client(who.to_string(), Vec::new())
        }
    };
    let cast = members.into_iter().map(member).chain([Member::Messages(vec![String::new()])]);
    Step { cast: cast.collect(), view: View::SequenceAndTable, ..Step::default() }
}

/// Returns whether a row shows what a rule did.
fn is_effect(rule: &Sentence, row: &Row, scene: &Scene) -> bool {
    let is = |actor: usize, who: Option<Address>| {
        who.is_none_or(|it| scene.actors[actor].id == it.to_string())
    };
    match rule {
        Sentence::Intercept(Fate::Drop, it) => {
            is(row.from, it.from) && row.to.iter().any(|(to, is_lost)| *is_lost && is(*to, it.to))
        }
        Sentence::CrashAfter { node, .. } => {
            row.life == Some(ProcessState::Down) && is(row.from, Some(*node))
        }
        _ => false,
    }
}

struct Crew {
    session: Session,
    camera: Camera,
    step: Step,
    film: Vec<Scene>,
    takes: Vec<Take>,
}

impl Crew {
    fn shoot(&mut self) {
        let scene = self.camera.shoot(&self.session, &self.step, None);
        self.film.extend((self.film.last() != Some(&scene)).then_some(scene));
    }

    /// Takes one step, or a slice of the time until `end` if the timers run.
    fn advance(&mut self, start: Instant, end: Instant) -> bool {
        let (now, clock) = (self.session.clock(), self.session.director().map(|it| it.clock));
        let end = match clock {
            Some(Clock::StoppedSince(_)) => now,
            Some(Clock::RunningUntil(until)) => until.min(end),
            _ => end,
        };
        if now >= end {
            return self.session.step();
        }
        let slice = Span(end.since(start).0.div_ceil(SLICES));
        self.session.advance_to(end.min(now + slice), u64::MAX)
    }

    /// Films one step, and then on until `is_over`.
    fn play(&mut self, is_over: impl Fn(&Session) -> bool) {
        let start = self.session.clock();
        self.session.step();
        for event in 0.. {
            if event < EVENTS_MAX {
                self.shoot();
            }
            // The clock must not pass the time of the next input, which is another take.
            let end =
                self.session.next_input().map_or(Instant(self.session.scenario().until.0), |it| {
                    Instant(it.at.0.saturating_sub(1))
                });
            if is_over(&self.session) || !self.advance(start, end) {
                return self.shoot();
            }
        }
    }

    fn caption(&self, cue: &Cue) -> String {
        self.session.scenario().script().nth(cue.line).map_or("", |it| it.caption).to_owned()
    }

    fn cut(&mut self, subject: Subject, caption: String) {
        let frames = stage::frames(&self.step, &[std::mem::take(&mut self.film)]);
        self.takes.push(Take { subject, caption, frames, session: self.session.clone() });
        self.camera.age_rows();
        self.shoot();
    }

    /// Gives a rule with a caption a take of its own, which marks its effect. If none is to be seen, its
    /// caption joins that of the action.
    fn add_rule(&mut self, action: usize, rule: &Cue) {
        let (caption, take) = (self.caption(rule), &mut self.takes[action]);
        let mut picture = take.frames[take.frames.len() - 1].clone();
        let whole = picture.scenes[0].clone();
        let rows = picture.scenes[0].rows.get_or_insert_default();
        rows.iter_mut().for_each(|row| row.is_new &= is_effect(&rule.sentence, row, &whole));
        if rows.iter().any(|it| it.is_new) && !caption.is_empty() {
            let take = Take {
                subject: Subject::Line(rule.sentence.clone()),
                caption,
                frames: vec![picture],
                session: take.session.clone(),
            };
            self.takes.push(take);
        } else {
            format!("{} {caption}", take.caption).trim().clone_into(&mut take.caption);
        }
    }

    /// Films the lines that have no time, each of which waits for the messages before it.
    fn film_actions(&mut self) {
        let is_quiet = |it: &Session| it.director().is_none_or(Director::is_quiet);
        let is_taken_over = |it: &Session| {
            it.next_input()
                .is_some_and(|next| Cue::of(&next.input).is_some() && next.at.0 <= it.clock().0 + 1)
        };
        while let Some(director) = self
            .session
            .director()
            .filter(|it| !it.cues.is_empty() && !is_taken_over(&self.session))
        {
            let (first, position) = (director.begun.len(), self.session.position());
            self.play(|it| is_quiet(it) || is_taken_over(it));
            let begun = self.session.director().map_or(Vec::new(), |it| it.begun[first..].to_vec());
            let mut cues =
                begun.iter().map(|it| &it.0).filter(|it| it.sentence != Sentence::Settle);
            let Some(action) = cues.next() else {
                if self.session.position() == position {
                    return;
                }
                // What the nodes send as they start is no part of the first line.
                if self.takes.is_empty() {
                    self.camera.recast(&self.session);
                    self.film.clear();
                    self.shoot();
                }
                continue;
            };
            let is_start = |it: &Subject| matches!(it, Subject::Line(Sentence::Start { .. }));
            let (subject, mut caption) =
                (Subject::Line(action.sentence.clone()), self.caption(action));
            // The lines that set the nodes up make one slide.
            if let Some(earlier) =
                self.takes.pop_if(|it| is_start(&it.subject) && is_start(&subject))
            {
                format!("{} {caption}", earlier.caption).trim().clone_into(&mut caption);
            }
            self.cut(subject, caption);
            let index = self.takes.len() - 1;
            cues.for_each(|rule| self.add_rule(index, rule));
        }
    }

    /// Films what a user did at set times, from the moment at which they first stopped the clock.
    fn film_inputs(&mut self) {
        let scenario = self.session.scenario().clone();
        let times = || {
            scenario
                .cues()
                .filter(|it| it.0 > Instant::ZERO && it.1.sentence != Sentence::Resume)
                .map(|it| it.0)
        };
        let (Some(first), Some(last)) = (times().min(), times().max()) else { return };
        if self.takes.is_empty() {
            self.session.advance_to(Instant(first.0 - 1), u64::MAX);
            self.shoot();
            self.camera.recast(&self.session);
            self.film.clear();
        }
        while let Some(next) = self.session.next_input().cloned() {
            let cue = Cue::of(&next.input);
            let subject = match (&cue, next.input) {
                (Some(cue), _) => Subject::Line(cue.sentence.clone()),
                (_, Input::Inject(fault, _)) => Subject::Fault(fault),
                (_, Input::Heal(fault)) => Subject::Line(Sentence::Heal(fault)),
                (_, Input::Set { switch, on }) => Subject::Switch(switch, on),
            };
            if next.at > last
                && (subject == Subject::Line(Sentence::Resume) || !self.session.is_directed())
            {
                return;
            }
            self.session.advance_to(Instant(next.at.0 - 1).max(self.session.clock()), u64::MAX);
            // A crash after a message is two lines: the rule, and then the delivery.
            let is_due = |it: &Session| it.is_next_step_an_input();
            self.play(is_due);
            if matches!(subject, Subject::Line(Sentence::CrashAfter { .. }))
                && self
                    .session
                    .next_input()
                    .and_then(|it| Cue::of(&it.input))
                    .is_some_and(|it| matches!(it.sentence, Sentence::Deliver(_)))
            {
                self.play(is_due);
            }
            if !matches!(subject, Subject::Line(Sentence::Stop | Sentence::Settle)) {
                self.cut(subject, cue.map(|it| self.caption(&it)).unwrap_or_default());
            }
        }
    }
}

pub(crate) fn film(scenario: &Scenario, seed: u64) -> Vec<Take> {
    let (session, step) = (Session::new(scenario.clone(), seed), cast(scenario));
    let mut crew =
        Crew { session, camera: Camera::default(), step, film: Vec::new(), takes: Vec::new() };
    if scenario.is_scripted() {
        crew.session.advance_to(Instant::ZERO, u64::MAX);
        crew.shoot();
        crew.film_actions();
    }
    crew.film_inputs();
    crew.takes
}
