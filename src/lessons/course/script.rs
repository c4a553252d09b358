//! Records a scenario's own script, with one segment for each thing that it does.
//!
//! Pictures cost far more than the run. So the segments are listed first, and each is recorded when it is
//! shown.

use std::collections::BTreeSet;

use super::background::Background;
use super::format::{Member, Part, Step, View};
use super::picture::{Picture, Row, Scene};
use super::recorder::Recorder;
use super::runs;
use crate::lab::text::fault_descriptions;
use crate::lab::trace_queries::exchanges::What;
use crate::lab::{Scenario, Session};
use crate::sim::kernel::director::{Clock, Director, Waiting};
use crate::sim::script::directive::Cue;
use crate::sim::script::{Fate, Sentence};
use crate::sim::{Address, FaultId, Input, Instant, ProcessState, Span};

/// More lifelines than this leave no room for labels.
const MEMBERS_MAX: usize = 7;
/// While the timers run, the picture is read this many times.
const SLICES: u64 = 20;
/// A segment that has not come to rest after this many events is no longer recorded.
const EVENTS_MAX: usize = 2_000;
/// Recording ends this many events after the scenario's `until`, up to which the run is known to fit.
const OVERTIME_EVENTS: u64 = 200_000;
/// The number of actions between two saved states, from which an earlier segment is recorded again.
const CHECKPOINT_ACTIONS: usize = 16;

/// What a segment is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    Line(Sentence),
    Fault(FaultId),
    Switch(&'static str, bool),
}

#[derive(Clone, Debug)]
pub(crate) struct Segment {
    pub subject: Subject,
    /// The script's own words for it, if it has any.
    pub caption: String,
    /// What the fault that it injects or heals has done by then.
    pub effect: String,
    /// The index of its action, which the segments of that action's rules share.
    action: usize,
    still: Option<Still>,
}

/// A segment that only shows the last picture of its action.
#[derive(Clone, Debug)]
enum Still {
    Whole,
    EffectOf(Sentence),
}

impl Segment {
    /// Returns a segment that stays on the end of this one.
    pub fn end(&self) -> Segment {
        Segment { still: self.still.clone().or(Some(Still::Whole)), ..self.clone() }
    }
}

/// An action that has been played.
#[derive(Debug)]
struct Action {
    subject: Subject,
    caption: String,
    rules: Vec<Cue>,
    /// Empty only if the action has no rules, and nothing else was recorded.
    frames: Vec<Picture>,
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

/// Chooses the nodes and clients that the script names, and as many other nodes as fit.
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
            is(row.from, it.from)
                && row.to.iter().any(|(to, loss)| loss.is_some() && is(*to, it.to))
        }
        Sentence::CrashAfter { node, .. } => {
            row.what == What::Life(ProcessState::Down) && is(row.from, Some(*node))
        }
        _ => false,
    }
}

/// Marks what a rule did as all that is new in a picture. Returns whether there is any.
fn mark_effect(rule: &Sentence, picture: &mut Picture) -> bool {
    let whole = picture.scenes[0].clone();
    let rows = picture.scenes[0].rows.get_or_insert_default();
    rows.iter_mut().for_each(|row| row.is_new &= is_effect(rule, row, &whole));
    rows.iter().any(|it| it.is_new)
}

const fn is_start(subject: &Subject) -> bool {
    matches!(subject, Subject::Line(Sentence::Start { .. }))
}

/// How much of an action is recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Detail {
    /// Only the effects of rules, which decide what segments there are.
    Rules,
    /// Its end, because later pictures still have its rows.
    End,
    Motion,
}

#[derive(Clone, Debug)]
struct Cursor {
    session: Session,
    recorder: Recorder,
    step: Step,
    scenes: Vec<Scene>,
    /// The number of actions so far.
    played: usize,
    detail: Detail,
    /// The times of the first and the last line that have one.
    timed: Option<(Instant, Instant)>,
    /// What is left of `OVERTIME_EVENTS`.
    overtime: u64,
}

impl Cursor {
    fn new(scenario: &Scenario, seed: u64) -> Cursor {
        let timed =
            scenario.cues().filter(|it| it.0 > Instant::ZERO && it.1.sentence != Sentence::Resume);
        let times: Vec<_> = timed.map(|it| it.0).collect();
        let mut cursor = Cursor {
            session: Session::new(scenario.clone(), seed),
            recorder: Recorder::default(),
            step: cast(scenario),
            scenes: Vec::new(),
            played: 0,
            detail: Detail::End,
            timed: times.iter().min().copied().zip(times.iter().max().copied()),
            overtime: OVERTIME_EVENTS,
        };
        if scenario.is_scripted() {
            cursor.session.advance_to(Instant::ZERO, u64::MAX);
            cursor.capture();
        } else {
            cursor.skip_to_first_input();
        }
        cursor
    }

    /// Leaves out what happened before the user first stopped the clock.
    fn skip_to_first_input(&mut self) {
        let start = self.timed.map(|(first, _)| Instant(first.0 - 1));
        if let Some(start) = start.filter(|it| *it >= self.session.clock()) {
            self.run_to(start);
            self.capture();
            self.recorder.begin_step(&self.session);
            self.scenes.clear();
        }
    }

    fn capture(&mut self) {
        let scene = self.recorder.capture(&self.session, &self.step, None);
        self.scenes.extend((self.scenes.last() != Some(&scene)).then_some(scene));
    }

    fn until(&self) -> Instant {
        Instant(self.session.scenario().until.0)
    }

    /// Takes one step. Returns whether there was one, and time for it.
    fn step(&mut self) -> bool {
        self.overtime = self.overtime.saturating_sub((self.session.clock() > self.until()).into());
        self.overtime > 0 && self.session.step()
    }

    /// Returns whether there was time to get to `target`.
    fn run_to(&mut self, target: Instant) -> bool {
        self.session.advance_to(target.min(self.until()), u64::MAX);
        let before = self.session.position().moves;
        let is_there = self.session.advance_to(target, self.overtime);
        self.overtime = self.overtime.saturating_sub(self.session.position().moves - before);
        is_there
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
            return self.step();
        }
        let slice = Span(end.since(start).0.div_ceil(SLICES));
        self.run_to(end.min(now + slice))
    }

    /// Plays one step, and then on until `is_over`.
    fn play(&mut self, is_over: impl Fn(&Session) -> bool) {
        let start = self.session.clock();
        self.step();
        for event in 0.. {
            if self.detail == Detail::Motion && event < EVENTS_MAX {
                self.capture();
            }
            // The clock must not pass the time of the next input, which is another segment.
            let next = self.session.next_input();
            let end = next.map_or(self.until(), |it| Instant(it.at.0.saturating_sub(1)));
            if is_over(&self.session) || !self.advance(start, end) {
                return;
            }
        }
    }

    fn caption(&self, cue: &Cue) -> String {
        self.session.scenario().script().nth(cue.line).map_or("", |it| it.caption).to_owned()
    }

    fn effect(&self, subject: &Subject) -> Option<String> {
        let (Subject::Fault(id) | Subject::Line(Sentence::Heal(id))) = subject else { return None };
        let (fault, _) = self.session.faults().into_iter().find(|it| it.0.id == *id)?;
        Some(fault_descriptions::broke(&self.session, &fault))
    }

    fn finish_action(&mut self, subject: Subject, caption: String, rules: Vec<Cue>) -> Action {
        self.played += 1;
        if self.detail == Detail::Rules && rules.is_empty() {
            self.recorder.skip(&self.session);
            return Action { subject, caption, rules, frames: Vec::new() };
        }
        self.capture();
        let frames = runs::frames(&self.step, &[std::mem::take(&mut self.scenes)]);
        self.recorder.begin_moves();
        self.capture();
        Action { subject, caption, rules, frames }
    }

    fn next_action(&mut self) -> Option<Action> {
        self.next_line().or_else(|| self.next_input())
    }

    /// Plays the next line that has no time, which waits for the messages before it.
    fn next_line(&mut self) -> Option<Action> {
        let is_quiet = |it: &Session| it.director().is_none_or(Director::is_quiet);
        let is_taken_over = |it: &Session| {
            it.next_input()
                .is_some_and(|next| Cue::of(&next.input).is_some() && next.at.0 <= it.clock().0 + 1)
        };
        loop {
            let director = self.session.director();
            let director =
                director.filter(|it| !it.cues.is_empty() && !is_taken_over(&self.session))?;
            let (first, position) = (director.begun.len(), self.session.position());
            self.play(|it| is_quiet(it) || is_taken_over(it));
            let begun = self.session.director().map_or(Vec::new(), |it| it.begun[first..].to_vec());
            let mut cues = begun.into_iter().map(|it| it.0);
            if let Some(action) = cues.next() {
                let caption = self.caption(&action);
                return Some(self.finish_action(
                    Subject::Line(action.sentence),
                    caption,
                    cues.collect(),
                ));
            }
            if self.session.position() == position {
                return None;
            }
            // What the nodes send as they start is no part of the first line.
            if self.played == 0 {
                self.capture();
                self.recorder.begin_step(&self.session);
                self.scenes.clear();
                self.capture();
            }
        }
    }

    /// A demo that begins with a request leaves out the other clients' requests, apart from the
    /// messages that the user acts on. One that begins with a fault is about those requests.
    fn set_apart_from_background(&mut self, next: &Subject) {
        let Subject::Line(next) = next else { return };
        if self.played == 0 && matches!(next, Sentence::Request { .. }) {
            self.capture();
            self.recorder.begin_step(&self.session);
            self.scenes.clear();
            let start = self.session.next_record();
            self.recorder.messages.background =
                Some(Background { start, adopted: BTreeSet::new() });
            self.capture();
        }
        let Some(background) = &mut self.recorder.messages.background else { return };
        let naming = self.session.naming();
        let is_named = |it: &Waiting| match next {
            Sentence::Deliver(named) | Sentence::Intercept(_, named) => {
                named.matches((it.from, it.to, &it.detail), naming)
            }
            Sentence::CrashAfter { node, name, .. } => {
                it.to == *node && naming.means(name, &it.detail)
            }
            _ => false,
        };
        background
            .adopted
            .extend(self.session.waiting().into_iter().filter(is_named).map(|it| it.sent));
    }

    /// Plays the next thing that a user did at a set time.
    fn next_input(&mut self) -> Option<Action> {
        let (_, last) = self.timed?;
        if self.played == 0 && self.session.scenario().is_scripted() {
            self.skip_to_first_input();
        }
        while self.overtime > 0 {
            let next = self.session.next_input()?.clone();
            let cue = Cue::of(&next.input);
            let subject = match (&cue, next.input) {
                (Some(cue), _) => Subject::Line(cue.sentence.clone()),
                (_, Input::Inject(fault, _)) => Subject::Fault(fault),
                (_, Input::Heal(fault)) => Subject::Line(Sentence::Heal(fault)),
                (_, Input::Set { switch, on }) => Subject::Switch(switch, on),
            };
            let is_over = next.at > last
                && (subject == Subject::Line(Sentence::Resume) || !self.session.is_directed());
            let eve = Instant(next.at.0.saturating_sub(1)).max(self.session.clock());
            if is_over || !self.run_to(eve) {
                break;
            }
            self.set_apart_from_background(&subject);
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
                let caption = cue.map(|it| self.caption(&it)).unwrap_or_default();
                return Some(self.finish_action(subject, caption, Vec::new()));
            }
        }
        None
    }
}

/// The run of a script, from which any segment can be recorded.
#[derive(Debug)]
pub(crate) struct ScriptRun {
    /// The state before every `CHECKPOINT_ACTIONS`th action, as far as it is known. Never empty.
    checkpoints: Vec<Cursor>,
    /// The state after the action that was recorded last, and its frames.
    latest: Option<(Cursor, Vec<Picture>)>,
}

impl ScriptRun {
    pub fn new(scenario: &Scenario, seed: u64) -> ScriptRun {
        ScriptRun { checkpoints: vec![Cursor::new(scenario, seed)], latest: None }
    }

    /// Lists the segments. Also returns the run at their end.
    pub fn segments(&self) -> (Vec<Segment>, Session) {
        let (mut cursor, mut segments) = (self.checkpoints[0].clone(), Vec::<Segment>::new());
        cursor.detail = Detail::Rules;
        while let Some(Action { subject, mut caption, rules, frames }) = cursor.next_action() {
            // The lines that set the nodes up make one slide.
            if let Some(earlier) = segments.pop_if(|it| is_start(&it.subject) && is_start(&subject))
            {
                format!("{} {caption}", earlier.caption).trim().clone_into(&mut caption);
            }
            let (action, index) = (cursor.played - 1, segments.len());
            let effect = cursor.effect(&subject).unwrap_or_default();
            segments.push(Segment { subject, caption, effect, action, still: None });
            // A rule with a caption gets a segment of its own, which marks its effect. If none is to be
            // seen, its caption joins that of the action.
            for rule in rules {
                let (caption, mut picture) =
                    (cursor.caption(&rule), frames[frames.len() - 1].clone());
                if mark_effect(&rule.sentence, &mut picture) && !caption.is_empty() {
                    let still = Some(Still::EffectOf(rule.sentence.clone()));
                    segments.push(Segment {
                        subject: Subject::Line(rule.sentence),
                        caption,
                        effect: String::new(),
                        action,
                        still,
                    });
                } else {
                    let own = &mut segments[index].caption;
                    format!("{own} {caption}").trim().clone_into(own);
                }
            }
        }
        (segments, cursor.session)
    }

    fn record_action(&mut self, action: usize) -> (Cursor, Vec<Picture>) {
        let known = (action / CHECKPOINT_ACTIONS).min(self.checkpoints.len() - 1);
        let checkpoint = &self.checkpoints[known];
        let mut cursor = match self.latest.take() {
            Some(latest) if latest.0.played == action + 1 => return latest,
            Some((cursor, _)) if (checkpoint.played..=action).contains(&cursor.played) => cursor,
            _ => checkpoint.clone(),
        };
        loop {
            if cursor.played == self.checkpoints.len() * CHECKPOINT_ACTIONS {
                self.checkpoints.push(cursor.clone());
            }
            cursor.detail = if cursor.played == action { Detail::Motion } else { Detail::End };
            let played = cursor.next_action().expect("the same run has listed this segment");
            if cursor.detail == Detail::Motion {
                return (cursor, played.frames);
            }
        }
    }

    /// Records one of the `segments`. Returns at least one frame, and the run at its end.
    pub fn frames(&mut self, segment: &Segment) -> (Vec<Picture>, Session) {
        let recorded = self.record_action(segment.action);
        let (cursor, frames) = self.latest.insert(recorded);
        let mut frames = frames[segment.still.as_ref().map_or(0, |_| frames.len() - 1)..].to_vec();
        if let Some(Still::EffectOf(rule)) = &segment.still {
            mark_effect(rule, &mut frames[0]);
        }
        (frames, cursor.session.clone())
    }
}
