//! Turns a scenario's script into animated pictures, from which a talk makes its slides.
//!
//! - A *line* (or *cue*) is one sentence of the script, such as `crash n1`. The kernel's *director*
//!   carries out a line without a time once the messages before it have been delivered.
//! - A *demo* is a script of timed lines and inputs, as saved from what a user did by hand.
//! - A *rule* is a line that acts on the messages of the line before it, such as by dropping them.
//! - An *action* is one line with its rules, or one injected fault or changed switch.
//! - A *segment* is the content of one slide: an action, or the visible effect of one of its rules.
//!
//! Pictures cost far more than the run itself. So `ScriptRun::segments` first lists the segments
//! with few pictures, and `ScriptRun::frames` records a segment only when it is shown.

use std::collections::BTreeSet;

use super::background::Background;
use super::format::{Member, Part, Step, View};
use super::picture::{Picture, Row, Scene};
use super::recorder::Recorder;
use super::runs;
use crate::lab::text::fault_descriptions;
use crate::lab::trace_queries::exchanges::EntryKind;
use crate::lab::{Scenario, Session};
use crate::sim::kernel::director::{Clock, Director, Waiting};
use crate::sim::script::directive::ScriptLine;
use crate::sim::script::{Interception, Naming, Sentence};
use crate::sim::{Address, FaultId, Input, Instant, ProcessState, Span};

/// More lifelines than this leave no room for labels.
const MEMBERS_MAX: usize = 7;
/// While the timers run, the picture is read this many times.
const SLICES: u64 = 20;
/// A segment that has not come to rest after this many events is no longer recorded.
const EVENTS_MAX: usize = 2_000;
/// Recording ends this many events after the scenario's `until`. Only up to `until` is the run
/// known to be of a manageable size.
const OVERTIME_EVENTS: u64 = 200_000;
/// The number of actions between two saved states, from which an earlier segment is recorded again.
const CHECKPOINT_ACTIONS: usize = 16;

/// The script line, injected fault or changed switch that a segment shows.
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
    /// Set if the segment shows a single picture, and not an animation.
    still: Option<Still>,
}

/// A segment that only shows the last picture of its action.
#[derive(Clone, Debug)]
enum Still {
    /// The picture as it is.
    Whole,
    /// The picture with only the effect of this rule marked as new.
    EffectOf(Sentence),
}

impl Segment {
    /// Returns a segment that shows only the last picture of this one.
    pub fn end(&self) -> Segment {
        Segment { still: self.still.clone().or(Some(Still::Whole)), ..self.clone() }
    }
}

/// An action that has been played.
#[derive(Debug)]
struct Action {
    subject: Subject,
    caption: String,
    rules: Vec<ScriptLine>,
    /// Empty only if the action has no rules, and nothing else was recorded.
    frames: Vec<Picture>,
}

fn named_addresses(sentence: &Sentence) -> Vec<Address> {
    match sentence {
        Sentence::Request { client, node, .. } => vec![*client, *node],
        Sentence::Fire { owner: who, .. } | Sentence::Crash(who) | Sentence::Restart(who) => {
            vec![*who]
        }
        Sentence::CrashAfter { node, .. } | Sentence::Start { node, .. } => vec![*node],
        Sentence::Deliver(pattern) | Sentence::Intercept(_, pattern) => {
            [pattern.from, pattern.to].into_iter().flatten().collect()
        }
        _ => Vec::new(),
    }
}

/// Makes a lesson step that draws the nodes and clients that the script names, and as many other
/// nodes as fit.
fn step_with_cast(scenario: &Scenario) -> Step {
    let named = scenario.cues().flat_map(|line| named_addresses(&line.cue.sentence));
    let all_nodes = (1..=scenario.nodes).map(Address::Node);
    let mut addresses = BTreeSet::new();
    for address in named.chain(all_nodes) {
        if addresses.len() < MEMBERS_MAX {
            addresses.insert(address);
        }
    }

    let mut cast = Vec::new();
    for client in addresses.iter().filter(|address| !address.is_node()) {
        cast.push(Member::Client(client.to_string(), Vec::new()));
    }
    for node in addresses.iter().filter(|address| address.is_node()) {
        cast.push(Member::Node(node.to_string(), vec![Part::State]));
    }
    // Every label contains the empty word.
    cast.push(Member::Messages(vec![String::new()]));
    Step { cast, view: View::SequenceAndTable, ..Step::default() }
}

/// Returns whether a row shows what a rule did.
fn is_effect(rule: &Sentence, row: &Row, scene: &Scene) -> bool {
    let actor_matches = |actor: usize, wanted: Option<Address>| {
        wanted.is_none_or(|address| scene.actors[actor].id == address.to_string())
    };
    match rule {
        Sentence::Intercept(Interception::Drop, pattern) => {
            actor_matches(row.from, pattern.from)
                && row.to.iter().any(|(to, loss)| loss.is_some() && actor_matches(*to, pattern.to))
        }
        Sentence::CrashAfter { node, .. } => {
            row.what == EntryKind::ProcessState(ProcessState::Down)
                && actor_matches(row.from, Some(*node))
        }
        _ => false,
    }
}

/// Leaves only the rows that show what a rule did marked as new. Returns whether there are any.
fn mark_effect(rule: &Sentence, picture: &mut Picture) -> bool {
    let scene = picture.scenes[0].clone();
    let rows = picture.scenes[0].rows.get_or_insert_default();
    for row in rows.iter_mut() {
        row.is_new &= is_effect(rule, row, &scene);
    }
    rows.iter().any(|row| row.is_new)
}

const fn is_start(subject: &Subject) -> bool {
    matches!(subject, Subject::Line(Sentence::Start { .. }))
}

fn subject_of(input: &Input) -> Subject {
    if let Some(cue) = ScriptLine::from_input(input) {
        return Subject::Line(cue.sentence);
    }
    match *input {
        Input::Inject(fault, _) => Subject::Fault(fault),
        Input::Heal(fault) => Subject::Line(Sentence::Heal(fault)),
        Input::Set { switch, on } => Subject::Switch(switch, on),
    }
}

/// Returns whether a line with a time is due, which takes over from the lines without one. A line
/// that is 1 µs away counts, because playback stops `just_before` each input.
fn is_timed_line_due(session: &Session) -> bool {
    session.next_input().is_some_and(|next| {
        ScriptLine::from_input(&next.input).is_some() && next.at.0 <= session.clock().0 + 1
    })
}

fn is_untimed_line_over(session: &Session) -> bool {
    session.director().is_none_or(Director::is_quiet) || is_timed_line_due(session)
}

fn is_delivery_next(session: &Session) -> bool {
    let cue = session.next_input().and_then(|next| ScriptLine::from_input(&next.input));
    cue.is_some_and(|cue| matches!(cue.sentence, Sentence::Deliver(_)))
}

/// Returns whether a line acts on a waiting message.
fn acts_on(line: &Sentence, message: &Waiting, naming: Naming) -> bool {
    match line {
        Sentence::Deliver(pattern) | Sentence::Intercept(_, pattern) => {
            pattern.matches(message.from, message.to, &message.detail, naming)
        }
        Sentence::CrashAfter { node, name, .. } => {
            message.to == *node && naming.refers_to(name, &message.detail)
        }
        _ => false,
    }
}

const fn just_before(time: Instant) -> Instant {
    Instant(time.0.saturating_sub(1))
}

fn join_captions(first: &str, second: &str) -> String {
    format!("{first} {second}").trim().to_owned()
}

/// How much of an action is recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Detail {
    /// Only the effects of rules, which decide what segments there are.
    Rules,
    /// Only its last picture, because later pictures still show its messages.
    End,
    /// Every change, for the animation of the action that is shown.
    Motion,
}

/// A position in the playback of a script. A clone can resume from there.
#[derive(Clone, Debug)]
struct Cursor {
    session: Session,
    recorder: Recorder,
    /// What to draw.
    step: Step,
    /// The scenes of the action that is being played.
    scenes: Vec<Scene>,
    actions_played: usize,
    detail: Detail,
    /// The time of the first line that has one.
    first_timed_line: Option<Instant>,
    /// The time of the last line that has one.
    last_timed_line: Option<Instant>,
    /// What is left of `OVERTIME_EVENTS`.
    overtime: u64,
}

impl Cursor {
    fn new(scenario: &Scenario, seed: u64) -> Cursor {
        let line_times: Vec<Instant> = scenario
            .cues()
            .filter(|line| line.at > Instant::ZERO && line.cue.sentence != Sentence::StartClock)
            .map(|line| line.at)
            .collect();
        let mut cursor = Cursor {
            session: Session::new(scenario.clone(), seed),
            recorder: Recorder::default(),
            step: step_with_cast(scenario),
            scenes: Vec::new(),
            actions_played: 0,
            detail: Detail::End,
            first_timed_line: line_times.iter().min().copied(),
            last_timed_line: line_times.iter().max().copied(),
            overtime: OVERTIME_EVENTS,
        };

        // A scripted scenario is shown from time zero. In any other, the demo begins in mid-run.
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
        if let Some(start) = self.first_timed_line.map(just_before)
            && start >= self.session.clock()
        {
            self.run_to(start);
            self.hide_past();
        }
    }

    /// Leaves everything up to now out of the pictures.
    fn hide_past(&mut self) {
        self.capture();
        self.recorder.begin_step(&self.session);
        self.scenes.clear();
    }

    fn capture(&mut self) {
        let scene = self.recorder.capture(&self.session, &self.step, None);
        if self.scenes.last() != Some(&scene) {
            self.scenes.push(scene);
        }
    }

    fn until(&self) -> Instant {
        Instant(self.session.scenario().until.0)
    }

    /// Simulates one event. Returns false if there is none, or if the overtime is used up.
    fn step(&mut self) -> bool {
        if self.session.clock() > self.until() {
            self.overtime = self.overtime.saturating_sub(1);
        }
        if self.overtime == 0 {
            return false;
        }
        self.session.step()
    }

    /// Runs until `target`. Returns false if the overtime ran out first.
    fn run_to(&mut self, target: Instant) -> bool {
        self.session.advance_to(target.min(self.until()), u64::MAX);

        // The events after the scenario's end use up the overtime.
        let moves_before = self.session.position().moves;
        let has_arrived = self.session.advance_to(target, self.overtime);
        let overtime_used = self.session.position().moves - moves_before;
        self.overtime = self.overtime.saturating_sub(overtime_used);
        has_arrived
    }

    /// Takes one step, or a slice of the time from `start` to `limit` if the timers run.
    fn advance(&mut self, start: Instant, limit: Instant) -> bool {
        let now = self.session.clock();
        let end = match self.session.director().map(|director| director.clock) {
            Some(Clock::StoppedSince(_)) => now,
            Some(Clock::RunningUntil(until)) => until.min(limit),
            _ => limit,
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
            if is_over(&self.session) {
                return;
            }

            // The clock must not pass the time of the next input, which is another segment.
            let limit = self.session.next_input().map_or(self.until(), |next| just_before(next.at));
            let has_advanced = self.advance(start, limit);
            if !has_advanced {
                return;
            }
        }
    }

    fn caption(&self, cue: &ScriptLine) -> String {
        self.session.scenario().script().nth(cue.line).map_or("", |line| line.caption).to_owned()
    }

    fn effect(&self, subject: &Subject) -> Option<String> {
        let (Subject::Fault(id) | Subject::Line(Sentence::Heal(id))) = subject else { return None };
        let (fault, _) = self.session.faults().into_iter().find(|(fault, _)| fault.id == *id)?;
        Some(fault_descriptions::broke(&self.session, &fault))
    }

    fn finish_action(
        &mut self,
        subject: Subject,
        caption: String,
        rules: Vec<ScriptLine>,
    ) -> Action {
        self.actions_played += 1;
        if self.detail == Detail::Rules && rules.is_empty() {
            self.recorder.skip(&self.session);
            return Action { subject, caption, rules, frames: Vec::new() };
        }

        self.capture();
        let frames = runs::frames(&self.step, &[std::mem::take(&mut self.scenes)]);

        // This is the first scene of the next action.
        self.recorder.begin_moves();
        self.capture();
        Action { subject, caption, rules, frames }
    }

    fn next_action(&mut self) -> Option<Action> {
        if let Some(action) = self.next_line() {
            return Some(action);
        }
        self.next_input()
    }

    /// Plays the next line that has no time, which waits for the messages before it.
    fn next_line(&mut self) -> Option<Action> {
        loop {
            let director = self.session.director()?;
            if director.cues.is_empty() || is_timed_line_due(&self.session) {
                return None;
            }
            let begun_before = director.begun.len();
            let position_before = self.session.position();
            self.play(is_untimed_line_over);

            if let [line, rules @ ..] = &self.cues_begun_since(begun_before)[..] {
                let subject = Subject::Line(line.sentence.clone());
                let caption = self.caption(line);
                return Some(self.finish_action(subject, caption, rules.to_vec()));
            }
            // No line has begun. Give up if the run has not advanced either.
            if self.session.position() == position_before {
                return None;
            }
            // What the nodes send as they start is no part of the first line.
            if self.actions_played == 0 {
                self.hide_past();
                self.capture();
            }
        }
    }

    /// Lists the lines that the director has begun after the first `count`.
    fn cues_begun_since(&self, count: usize) -> Vec<ScriptLine> {
        let Some(director) = self.session.director() else { return Vec::new() };
        director.begun[count..].iter().map(|(cue, _)| cue.clone()).collect()
    }

    /// Decides which of the traffic that is already under way the demo hides as *background*.
    ///
    /// A demo that begins with a request hides the other clients' requests, apart from the messages
    /// that the `next` line acts on. A demo that begins with a fault hides nothing, because it is
    /// about the fault's effect on those requests.
    fn set_apart_from_background(&mut self, next: &Subject) {
        let Subject::Line(line) = next else { return };
        if self.actions_played == 0 && matches!(line, Sentence::Request { .. }) {
            self.hide_past();
            let start = self.session.next_record();
            self.recorder.messages.background =
                Some(Background { start, adopted: BTreeSet::new() });
            self.capture();
        }

        let Some(background) = &mut self.recorder.messages.background else { return };
        let naming = self.session.naming();
        for message in self.session.waiting() {
            if acts_on(line, &message, naming) {
                background.adopted.insert(message.sent);
            }
        }
    }

    /// Plays the next thing that a user did at a set time.
    fn next_input(&mut self) -> Option<Action> {
        let last_timed_line = self.last_timed_line?;
        if self.actions_played == 0 && self.session.scenario().is_scripted() {
            self.skip_to_first_input();
        }

        while self.overtime > 0 {
            let next = self.session.next_input()?.clone();
            let subject = subject_of(&next.input);
            // The demo is over after its last timed line, once the clock runs freely or is about
            // to.
            let frees_clock = subject == Subject::Line(Sentence::StartClock);
            let is_demo_over =
                next.at > last_timed_line && (frees_clock || !self.session.is_directed());
            if is_demo_over {
                return None;
            }

            let has_arrived = self.run_to(just_before(next.at).max(self.session.clock()));
            if !has_arrived {
                return None;
            }
            self.play_input(&subject);

            // Stopping the clock and letting the messages settle get no slide of their own.
            let has_segment =
                !matches!(subject, Subject::Line(Sentence::StopClock | Sentence::Settle));
            if has_segment {
                let caption = ScriptLine::from_input(&next.input)
                    .map(|cue| self.caption(&cue))
                    .unwrap_or_default();
                return Some(self.finish_action(subject, caption, Vec::new()));
            }
        }
        None
    }

    /// Plays the input that is due, and what follows from it.
    fn play_input(&mut self, subject: &Subject) {
        self.set_apart_from_background(subject);
        self.play(Session::is_next_step_an_input);

        // A crash after a message is two lines: the rule, and then the delivery.
        let is_crash_rule = matches!(subject, Subject::Line(Sentence::CrashAfter { .. }));
        if is_crash_rule && is_delivery_next(&self.session) {
            self.play(Session::is_next_step_an_input);
        }
    }

    /// Makes the segments of the action that has just been played: its own, and those of its rules.
    fn segments_of(&self, action: Action) -> Vec<Segment> {
        let action_index = self.actions_played - 1;
        let mut segments = vec![Segment {
            effect: self.effect(&action.subject).unwrap_or_default(),
            subject: action.subject,
            caption: action.caption,
            action: action_index,
            still: None,
        }];

        // A rule with a caption gets a segment of its own, which marks its effect. If none is to be
        // seen, its caption joins that of the action.
        for rule in action.rules {
            let caption = self.caption(&rule);
            let mut last_frame = action.frames[action.frames.len() - 1].clone();
            let has_visible_effect = mark_effect(&rule.sentence, &mut last_frame);
            if has_visible_effect && !caption.is_empty() {
                segments.push(Segment {
                    subject: Subject::Line(rule.sentence.clone()),
                    caption,
                    effect: String::new(),
                    action: action_index,
                    still: Some(Still::EffectOf(rule.sentence)),
                });
            } else {
                segments[0].caption = join_captions(&segments[0].caption, &caption);
            }
        }
        segments
    }
}

/// The frames of an action, and the state after it.
#[derive(Debug)]
struct RecordedAction {
    cursor: Cursor,
    frames: Vec<Picture>,
}

/// The run of a script, from which any segment can be recorded.
#[derive(Debug)]
pub(crate) struct ScriptRun {
    /// The state before every `CHECKPOINT_ACTIONS`th action, as far as it is known. Never empty.
    checkpoints: Vec<Cursor>,
    latest: Option<RecordedAction>,
}

impl ScriptRun {
    pub fn new(scenario: &Scenario, seed: u64) -> ScriptRun {
        ScriptRun { checkpoints: vec![Cursor::new(scenario, seed)], latest: None }
    }

    /// Lists the segments. Also returns the run at their end.
    pub fn segments(&self) -> (Vec<Segment>, Session) {
        let mut cursor = self.checkpoints[0].clone();
        cursor.detail = Detail::Rules;

        let mut segments: Vec<Segment> = Vec::new();
        while let Some(mut action) = cursor.next_action() {
            // The lines that set the nodes up make one slide.
            if let Some(previous) = segments.last()
                && is_start(&previous.subject)
                && is_start(&action.subject)
            {
                action.caption = join_captions(&previous.caption, &action.caption);
                segments.pop();
            }
            segments.extend(cursor.segments_of(action));
        }
        (segments, cursor.session)
    }

    /// Records the action with this index, starting from the nearest known state before it.
    fn record_action(&mut self, index: usize) -> RecordedAction {
        let nearest = (index / CHECKPOINT_ACTIONS).min(self.checkpoints.len() - 1);
        let checkpoint = &self.checkpoints[nearest];
        let on_the_way = checkpoint.actions_played..=index;
        // Reuse the latest recording if it is of this action, or continue from it if it lies
        // between the checkpoint and this action.
        let mut cursor = match self.latest.take() {
            Some(latest) if latest.cursor.actions_played == index + 1 => return latest,
            Some(latest) if on_the_way.contains(&latest.cursor.actions_played) => latest.cursor,
            _ => checkpoint.clone(),
        };

        loop {
            if cursor.actions_played == self.checkpoints.len() * CHECKPOINT_ACTIONS {
                self.checkpoints.push(cursor.clone());
            }
            let is_wanted = cursor.actions_played == index;
            cursor.detail = if is_wanted { Detail::Motion } else { Detail::End };
            let action = cursor.next_action().expect("the same run has listed this segment");
            if is_wanted {
                return RecordedAction { cursor, frames: action.frames };
            }
        }
    }

    /// Records one of the `segments`. Returns at least one frame, and the run at its end.
    pub fn frames(&mut self, segment: &Segment) -> (Vec<Picture>, Session) {
        let recorded = self.record_action(segment.action);
        let recorded = self.latest.insert(recorded);

        let first_frame = if segment.still.is_some() { recorded.frames.len() - 1 } else { 0 };
        let mut frames = recorded.frames[first_frame..].to_vec();
        if let Some(Still::EffectOf(rule)) = &segment.still {
            mark_effect(rule, &mut frames[0]);
        }
        (frames, recorded.cursor.session.clone())
    }
}
