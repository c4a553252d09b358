//! Plays a scenario's script one `Action` at a time, and records its pictures for `script`.
//!
//! A script has two kinds of line, which are played differently:
//!
//! - A line without a time, such as `crash n1`, waits until the messages before it are delivered.
//!   The kernel's `Director` keeps these lines. See `Cursor::next_line`.
//! - A line with a time is an input of the run, as an injected fault is. A *demo*, which is saved
//!   from what a user did by hand, consists of these. See `Cursor::next_input`.

use std::collections::BTreeSet;

use faultlab_lab::text::fault_descriptions;
use faultlab_lab::{Scenario, Session};
use faultlab_sim::kernel::director::{Clock, Director, Waiting};
use faultlab_sim::script::{Naming, ScriptLine, Sentence};
use faultlab_sim::{Address, Input, Instant, Span};

use super::background::Background;
use super::format::{Member, Part, Step, View};
use super::picture::{Picture, Scene};
use super::recorder::Recorder;
use super::runs;
use super::script::Subject;

/// More lifelines than this leave no room for labels.
const MEMBERS_MAX: usize = 7;
/// While the timers run, the picture is read this many times.
const SLICES: u64 = 20;
/// An action that has not come to rest after this many events is no longer recorded.
const EVENTS_MAX: usize = 2_000;
/// Recording ends this many events after the scenario's `until`. Only up to `until` is the run
/// known to be of a manageable size.
const OVERTIME_EVENTS: u64 = 200_000;

/// A script line, an injected fault or a changed switch that has been played.
#[derive(Debug)]
pub(super) struct Action {
    pub subject: Subject,
    pub caption: String,
    /// The lines after it that act on its messages, for example by dropping them.
    pub rules: Vec<ScriptLine>,
    /// Empty only if the action has no rules, and nothing else was recorded.
    pub frames: Vec<Picture>,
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
    let named = scenario.scheduled_lines().flat_map(|line| named_addresses(&line.line.sentence));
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

fn subject_of(input: &Input) -> Subject {
    match *input {
        Input::Script(ref cue) => Subject::Line(cue.sentence.clone()),
        Input::Inject(fault, _) => Subject::Fault(fault),
        Input::Heal(fault) => Subject::Line(Sentence::Heal(fault)),
        Input::Set { switch, on } => Subject::Switch(switch, on),
    }
}

/// Returns whether a line with a time is due, which takes over from the lines without one. A line
/// that is 1 µs away counts, because playback stops `just_before` each input.
fn is_timed_line_due(session: &Session) -> bool {
    session.next_input().is_some_and(|next| {
        next.input.script_line().is_some() && next.at.0 <= session.clock().0 + 1
    })
}

fn is_untimed_line_over(session: &Session) -> bool {
    session.director().is_none_or(Director::is_quiet) || is_timed_line_due(session)
}

fn is_delivery_next(session: &Session) -> bool {
    let cue = session.next_input().and_then(|next| next.input.script_line());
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

/// How much of an action is recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Detail {
    /// Only the effects of rules, which decide what slides there are.
    Rules,
    /// Only its last picture, because later pictures still show its messages.
    End,
    /// Every change, for the animation of the action that is shown.
    Motion,
}

/// A position in the playback of a script. A clone can resume from there.
#[derive(Clone, Debug)]
pub(super) struct Cursor {
    pub session: Session,
    recorder: Recorder,
    /// A lesson step that says what to draw.
    layout: Step,
    /// The scenes of the action that is being played.
    scenes: Vec<Scene>,
    pub actions_played: usize,
    pub detail: Detail,
    /// The time of the first line that has one.
    first_timed_line: Option<Instant>,
    /// The time of the last line that has one.
    last_timed_line: Option<Instant>,
    /// What is left of `OVERTIME_EVENTS`.
    overtime: u64,
}

impl Cursor {
    pub(crate) fn new(scenario: &Scenario, seed: u64) -> Cursor {
        let line_times: Vec<Instant> = scenario
            .scheduled_lines()
            .filter(|line| line.at > Instant::ZERO && line.line.sentence != Sentence::StartClock)
            .map(|line| line.at)
            .collect();
        let mut cursor = Cursor {
            session: Session::new(scenario.clone(), seed),
            recorder: Recorder::default(),
            layout: step_with_cast(scenario),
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
        let scene = self.recorder.capture(&self.session, &self.layout, None);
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
        let moves_before = self.session.position().steps;
        let has_arrived = self.session.advance_to(target, self.overtime);
        let overtime_used = self.session.position().steps - moves_before;
        self.overtime = self.overtime.saturating_sub(overtime_used);
        has_arrived
    }

    /// Simulates one event, or a slice of the time from `start` to `limit` if the timers run.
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

    /// Simulates one event, and then plays on until `is_over`.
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

            // The clock must not pass the time of the next input, which is another action.
            let limit = self.session.next_input().map_or(self.until(), |next| just_before(next.at));
            let has_advanced = self.advance(start, limit);
            if !has_advanced {
                return;
            }
        }
    }

    pub(crate) fn caption(&self, cue: &ScriptLine) -> String {
        self.session
            .scenario()
            .script_lines()
            .nth(cue.index)
            .map_or("", |line| line.caption)
            .to_owned()
    }

    /// Describes what the fault that an action injects or heals has done so far.
    pub(crate) fn effect(&self, subject: &Subject) -> Option<String> {
        let (Subject::Fault(id) | Subject::Line(Sentence::Heal(id))) = subject else { return None };
        let (fault, _) = self.session.faults().into_iter().find(|(fault, _)| fault.id == *id)?;
        Some(fault_descriptions::describe_effect(&self.session, &fault))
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
        let frames = runs::frames(&self.layout, &[std::mem::take(&mut self.scenes)]);

        // This is the first scene of the next action.
        self.recorder.begin_moves();
        self.capture();
        Action { subject, caption, rules, frames }
    }

    pub(crate) fn next_action(&mut self) -> Option<Action> {
        if let Some(action) = self.next_line() {
            return Some(action);
        }
        self.next_input()
    }

    /// Plays the next line that has no time, which waits for the messages before it.
    fn next_line(&mut self) -> Option<Action> {
        loop {
            let director = self.session.director()?;
            if director.pending_lines.is_empty() || is_timed_line_due(&self.session) {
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
            // What the nodes send as they start is not part of the first line.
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
            let has_slide =
                !matches!(subject, Subject::Line(Sentence::StopClock | Sentence::Settle));
            if has_slide {
                let caption = next.input.script_line().map_or_default(|cue| self.caption(cue));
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
}
