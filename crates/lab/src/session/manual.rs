//! The session's support for scripts and for manual mode, in which the user chooses each event.
//!
//! - A *sentence* is one command in the script language, such as `crash n1`. It comes from a line
//!   of the scenario's script, or from the user.
//! - The *director* is the part of the simulator that executes sentences. It can stop the clock, so
//!   that timers fire only when a sentence says so.
//! - An *input* is anything that is applied to the simulator from outside, such as a sentence or a
//!   fault. The *journal* lists a branch's inputs, both applied and pending.

use std::collections::BTreeMap;

use faultlab_sim::kernel::director::{self, Clock, Director, Waiting};
use faultlab_sim::script::{Naming, ScriptLine, Sentence};
use faultlab_sim::{
    Address, FaultId, Input, Instant, Span, TimedInput, TraceLevel, TraceSink, WorldSnapshot,
};

use super::command::RunCommand;
use super::scenario_variant::as_written;
use super::{CommandInput, NO_SWITCH, Session};
use crate::parse::Problem;
use crate::scenario::Scenario;
use crate::scenario::script::validate::{self, LINES_MAX};
use crate::scenario::script::{PlannedLine, SEED_COMMENT, idle, moments};
use crate::scenario::validate::{RUN_MAX, require};

impl Scenario {
    /// Returns a title that stays true whatever a user does to the run, unlike "…, no faults".
    pub fn neutral_title(&self) -> String {
        if self.is_service_graph() {
            return self.title.clone();
        }
        let protocol = self.protocol.entry().display_name;
        match self.nodes {
            1 => format!("{protocol} with one node"),
            nodes => format!("{protocol} with {nodes} nodes"),
        }
    }
}

impl Session {
    pub fn director(&self) -> Option<&Director> {
        Director::of(self.world())
    }

    /// Returns whether a script or the user controls the timers.
    pub fn is_directed(&self) -> bool {
        self.director().is_some_and(|director| director.clock != Clock::Running)
    }

    /// Returns the names by which a sentence may refer to messages.
    pub fn naming(&self) -> Naming {
        director::naming(self.world())
    }

    /// Returns whether the run is still the one that its script describes: the user has injected
    /// nothing, and each switch is as the scenario has it.
    pub fn is_as_scripted(&self, scene: &WorldSnapshot) -> bool {
        let mut toggle_counts = BTreeMap::new();
        for (_, command) in self.commands.iter().filter(|(at, _)| *at <= scene.now) {
            match command {
                RunCommand::Set { switch, .. } => {
                    *toggle_counts.entry(switch).or_insert(0) += 1;
                }
                _ => return false,
            }
        }

        // Each command flips its switch, so an even number of them restores the original value.
        // `is_altered` detects a built-in script that runs with other settings than its own.
        let are_switches_restored = toggle_counts.values().all(|count| count % 2 == 0);
        are_switches_restored && !moments::is_altered(&self.scenario)
    }

    /// Returns whether the scenario has a script, or the user has entered a sentence.
    pub fn has_sentences(&self) -> bool {
        self.next_line() > 0
    }

    /// Returns whether the run is of a built-in protocol other than a service graph, and no script
    /// holds its clock.
    pub fn is_free_running_cluster(&self) -> bool {
        !self.scenario.is_service_graph()
            && self.custom_protocol().is_none()
            && self.runs_by_itself()
    }

    /// Returns whether the run is an ordinary, unscripted one from here on.
    pub(crate) fn runs_by_itself(&self) -> bool {
        if !self.has_sentences() {
            return true;
        }
        if self.is_in_lesson() || self.is_directed() {
            return false;
        }
        // The step-by-step explanation of a fault covers only the fault classes. It cannot explain
        // a fault that only a sentence can express, such as a single lost message.
        let latest_fault = self.faults.values().next_back();
        if latest_fault.is_some_and(|fault| fault.spec.script_step().is_some()) {
            return false;
        }
        self.has_resumed()
    }

    /// Returns whether the branch's last sentence restarts the clock, and has been applied.
    fn has_resumed(&self) -> bool {
        for (index, timed) in self.journal().iter().enumerate().rev() {
            if let Some(script_line) = timed.input.script_line() {
                return script_line.sentence == Sentence::StartClock
                    && index < self.past_inputs().len();
            }
        }
        false
    }

    /// Lists the messages that are held or in flight while the clock is stopped.
    pub fn waiting(&self) -> Vec<Waiting> {
        let Some(director) = self.director() else { return Vec::new() };
        director.waiting(self.world())
    }

    /// Returns the next input of the current branch, such as a sentence that was rewound.
    pub fn next_input(&self) -> Option<&TimedInput> {
        self.journal().get(self.current_snapshot().driver.applied())
    }

    /// Returns the inputs that have been applied so far.
    pub fn past_inputs(&self) -> &[TimedInput] {
        self.journal().get(..self.current_snapshot().driver.applied()).unwrap_or_default()
    }

    /// Returns whether no event comes before the next input. If no input is left, returns whether
    /// the director, if any, has nothing more to process.
    pub fn is_next_step_an_input(&self) -> bool {
        let Some(input) = self.next_input() else {
            return self.director().is_none_or(Director::is_quiet);
        };
        let next_event_at = self.world().next_at();
        self.director().is_some_and(Director::is_quiet)
            || next_event_at.is_none_or(|at| at >= input.at)
    }

    /// Returns the first line of the script that has done nothing so far.
    pub fn idle_line(&self) -> Option<Problem> {
        validate::idle_line(&self.scenario, self.world())
    }

    /// Starts a branch without the commands that have been rewound, if there are any.
    pub fn forget_undone(&mut self) {
        if self.commands.last().is_some_and(|(at, _)| *at > self.position().at) {
            self.branch_here();
        }
    }

    /// Writes the run so far as a scenario file, to be run with the same seed.
    pub fn to_script_file(&self) -> String {
        format!("{SEED_COMMENT}{}`.\n{}\n", self.seed, self.to_script().to_ron())
    }

    /// Converts the run so far to a scenario that repeats the user's commands. Script lines that
    /// would do nothing become comments.
    pub fn to_script(&self) -> Scenario {
        let mut run = self.clone();
        run.forget_undone();

        let mut scenario = as_written(&run);
        // The scenario's place in the `faultlab matrix` table and its expected results describe the
        // original run.
        scenario.cell = None;
        scenario.expect = Vec::new();
        if !run.commands.is_empty() {
            scenario.title = scenario.neutral_title();
        }

        // Restart a clock that the user has stopped, and leave the run time to make progress.
        let now = Span(self.clock.0);
        if run.director().is_some_and(|director| director.is_manual) {
            scenario.script.push(PlannedLine::new(Span(now.0 + 1), &Sentence::StartClock));
        }
        scenario.until = scenario.until.max(now + scenario.bounds.progress_within).min(RUN_MAX);

        idle::comment_out(&mut scenario, self.seed);
        scenario
    }

    /// Returns whether a client has an open request.
    pub fn is_waiting(&self, client: Address) -> bool {
        let mut open_calls = self.oracles().truth().history().open().map(|request| request.call);
        open_calls.any(|(caller, _)| caller == client)
    }

    /// Returns the index of the next sentence's line. The user's sentences follow the script's.
    fn next_line(&self) -> usize {
        let user_sentences = self.commands.iter().filter_map(|(_, command)| command.sentence());
        self.scenario.script.len() + user_sentences.count()
    }

    /// Parses a sentence that the user has typed, and tries it on a copy of the world. Fails if it
    /// is invalid, or if it would do nothing (a *miss*).
    pub fn try_sentence(&self, text: &str) -> Result<Sentence, Problem> {
        let sentence = validate::read(&self.scenario, text, self.custom.is_some())?;
        let index = self.next_line();

        let is_start = matches!(sentence, Sentence::Start { .. });
        require(!is_start, &[], "the nodes have already started", "this line in a scenario file")?;
        // Reserve the last line for restarting the clock.
        let has_room = index + 1 < LINES_MAX || sentence == Sentence::StartClock;
        require(has_room, &[], "the script is full", format!("at most {LINES_MAX} lines"))?;

        let script_line = ScriptLine { index, fault: None, sentence: sentence.clone() };
        let mut fork = self.world().fork();
        let mut sink = TraceSink::new(TraceLevel::Nothing);
        fork.apply(fork.now() + Span(1), &Input::Script(script_line), &mut sink);

        if let Some(director) = Director::of(&*fork)
            && let Some((missed_line, miss)) = director.misses.last()
            && *missed_line == index
        {
            return Err(validate::describe(miss));
        }
        Ok(sentence)
    }

    /// Translates a sentence for the simulator, and registers the fault that it injects, if any.
    pub(super) fn sentence_to_input(&mut self, sentence: &Sentence, at: Instant) -> CommandInput {
        // A comparison repeats the user's commands in a run that may lack the sentence's node.
        if validate::read(&self.scenario, &sentence.to_string(), self.custom.is_some()).is_err() {
            return CommandInput { input: Input::Set { switch: NO_SWITCH, on: true }, fault: None };
        }

        // The user's sentence acts at a given time. Unlike a script line without a time, it does
        // not wait for the messages in flight, so firing a timer can be a timing fault.
        let is_timed = true;
        let mut fault = None;
        if let Some(spec) = self.scenario.fault_of(sentence, is_timed) {
            fault = Some(self.register_user_fault(spec, at));
        }
        let script_line = ScriptLine { index: self.next_line(), fault, sentence: sentence.clone() };
        CommandInput { input: script_line.into_input(at), fault }
    }

    /// Returns whether a sentence injects this fault.
    pub fn is_scripted(&self, fault: FaultId) -> bool {
        let Some(director) = self.director() else { return false };
        director.begun.iter().any(|(script_line, _)| script_line.fault == Some(fault))
    }
}
