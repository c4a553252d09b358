//! Sentences as commands, and stepping while the clock is stopped.

use std::collections::BTreeMap;

use super::Session;
use super::command::{Fault, Origin, RunCommand};
use crate::lab::parse::Problem;
use crate::lab::scenario::script::validate::{self, LINES_MAX};
use crate::lab::scenario::script::{SEED_COMMENT, idle, moments};
use crate::lab::scenario::validate::{RUN_MAX, require};
use crate::lab::scenario::{PlannedSwitch, Scenario};
use crate::protocols::ProtocolSpec;
use crate::sim::Address;
use crate::sim::kernel::director::{self, Clock, Director, Waiting};
use crate::sim::script::directive::{self, Cue, NO_FAULT};
use crate::sim::script::{Naming, Sentence};
use crate::sim::{FaultId, Input, Instant, Span, TraceLevel, TraceSink, WorldSnapshot};

impl RunCommand {
    pub(crate) fn say(sentence: &Sentence) -> RunCommand {
        RunCommand::Set { switch: directive::wrap(sentence), on: true }
    }

    pub(crate) fn sentence(&self) -> Option<&str> {
        let RunCommand::Set { switch, .. } = self else { return None };
        directive::unwrap(switch)
    }
}

impl Scenario {
    /// Returns a title that stays true whatever a user does to the run, unlike "…, no faults".
    pub(crate) fn neutral_title(&self) -> String {
        match (self.services(), self.nodes) {
            (Some(_), _) => self.title.clone(),
            (None, 1) => format!("{} with one node", self.protocol.entry().display_name()),
            (None, nodes) => format!("{} with {nodes} nodes", self.protocol.entry().display_name()),
        }
    }
}

impl Session {
    pub(crate) fn director(&self) -> Option<&Director> {
        Director::of(self.current_snapshot().driver.world())
    }

    /// Returns whether a script or the user controls the timers.
    pub(crate) fn is_directed(&self) -> bool {
        self.director().is_some_and(|it| it.clock != Clock::Running)
    }

    pub(crate) fn naming(&self) -> Naming {
        director::naming(self.current_snapshot().driver.world())
    }

    /// Returns whether the run is still the one that its script describes: the user has injected
    /// nothing, and each switch is as the scenario has it.
    pub(crate) fn is_as_scripted(&self, scene: &WorldSnapshot) -> bool {
        let mut given = self.commands.iter().filter(|(at, _)| *at <= scene.now);
        let mut turns = BTreeMap::new();
        let is_untouched = given.all(|(_, command)| match command {
            // A switch is always turned to the value that it did not have.
            RunCommand::Set { switch, .. } if command.sentence().is_none() => {
                *turns.entry(switch).or_insert(0) += 1;
                true
            }
            _ => false,
        });
        is_untouched
            && turns.values().all(|count| count % 2 == 0)
            && !moments::is_altered(&self.scenario)
    }

    pub(crate) fn has_sentences(&self) -> bool {
        self.next_line() > 0
    }

    /// Returns whether the run is of a built-in protocol other than a service graph, and no script
    /// holds its clock.
    pub(crate) fn is_free_running_cluster(&self) -> bool {
        let is_service_graph = matches!(self.scenario().protocol, ProtocolSpec::Mesh(_));
        !is_service_graph && self.custom_protocol().is_none() && self.runs_by_itself()
    }

    /// Returns whether the run has no sentences, or the last of them has started the clock.
    pub(crate) fn runs_by_itself(&self) -> bool {
        if !self.has_sentences() {
            return true;
        }
        let mut inputs = self.journal().iter().enumerate().rev();
        let last = inputs.find_map(|(index, timed)| Some((index, Cue::of(&timed.input)?)));
        let has_resumed = last.is_some_and(|(index, cue)| {
            cue.sentence == Sentence::Resume && index < self.past_inputs().len()
        });
        // The steps and the verdict know nothing of a single lost message or an early timeout.
        let is_of_class =
            self.faults.values().next_back().is_none_or(|fault| fault.spec.sentence().is_none());
        has_resumed && is_of_class && !self.is_directed() && !self.is_in_lesson()
    }

    pub(crate) fn waiting(&self) -> Vec<Waiting> {
        self.director()
            .map(|it| it.waiting(self.current_snapshot().driver.world()))
            .unwrap_or_default()
    }

    /// Returns the next input of the current branch, such as a sentence that was rewound.
    pub(crate) fn next_input(&self) -> Option<&crate::sim::TimedInput> {
        self.journal().get(self.current_snapshot().driver.applied())
    }

    /// Returns the inputs that have been applied so far.
    pub(crate) fn past_inputs(&self) -> &[crate::sim::TimedInput] {
        self.journal().get(..self.current_snapshot().driver.applied()).unwrap_or_default()
    }

    /// Returns whether nothing happens before the next input. Without one, whether nothing happens.
    pub(crate) fn is_next_step_an_input(&self) -> bool {
        let Some(input) = self.next_input() else {
            return self.director().is_none_or(Director::is_quiet);
        };
        let event = self.current_snapshot().driver.world().next_at();
        self.director().is_some_and(Director::is_quiet) || event.is_none_or(|at| at >= input.at)
    }

    /// Returns the first line of the script that has done nothing so far.
    pub(crate) fn idle_line(&self) -> Option<Problem> {
        validate::idle_line(&self.scenario, self.current_snapshot().driver.world())
    }

    /// Starts a branch without the commands that have been rewound, if there are any.
    pub(crate) fn forget_undone(&mut self) {
        if self.commands.last().is_some_and(|(at, _)| *at > self.position().at) {
            self.branch_here();
        }
    }

    /// Writes the run so far as a scenario file, to be run with the same seed.
    pub(crate) fn to_script_file(&self) -> String {
        format!("{SEED_COMMENT}{}`.\n{}\n", self.seed, self.to_script().to_ron())
    }

    pub(crate) fn to_script(&self) -> Scenario {
        let mut here = self.clone();
        here.forget_undone();
        let mut scenario = super::scenario_variant::as_written(&here);
        (scenario.cell, scenario.expect) = (None, Vec::new());
        if !here.commands.is_empty() {
            scenario.title = scenario.neutral_title();
        }
        if here.director().is_some_and(|it| it.is_manual) {
            let at = Span(self.clock.0 + 1);
            scenario.switches.push(PlannedSwitch {
                at,
                switch: directive::wrap(Sentence::Resume),
                on: true,
            });
        }
        scenario.until =
            scenario.until.max(Span(self.clock.0) + scenario.bounds.progress_within).min(RUN_MAX);
        idle::comment_out(&mut scenario, self.seed);
        scenario
    }

    /// Returns whether a client has an open request.
    pub(crate) fn is_waiting(&self, client: Address) -> bool {
        self.panel().truth().history().open().any(|it| it.call.0 == client)
    }

    fn next_line(&self) -> usize {
        self.scenario.script().count()
            + self.commands.iter().filter_map(|(_, it)| it.sentence()).count()
    }

    /// Reads a sentence of the user's, and tries it in a fork to learn whether it does anything.
    pub(crate) fn try_sentence(&self, text: &str) -> Result<Sentence, Problem> {
        let (sentence, line) =
            (validate::read(&self.scenario, text, self.custom.is_some())?, self.next_line());
        require(
            !matches!(sentence, Sentence::Start { .. }),
            &[],
            "the nodes have already started",
            "this line in a scenario file",
        )?;
        require(
            line + 1 < LINES_MAX || sentence == Sentence::Resume,
            &[],
            "the script is full",
            format!("at most {LINES_MAX} lines"),
        )?;
        let (mut fork, cue) = (
            self.current_snapshot().driver.world().fork(),
            Cue { line, fault: NO_FAULT, sentence },
        );
        fork.apply(
            fork.now() + Span(1),
            &cue.to_input(Instant::ZERO),
            &mut TraceSink::new(TraceLevel::Nothing),
        );
        let miss = Director::of(&*fork).and_then(|it| it.misses.last()).filter(|it| it.0 == line);
        miss.map_or(Ok(cue.sentence), |(_, miss)| Err(validate::describe(miss)))
    }

    /// Returns the input of a command that is a valid sentence, and registers its fault.
    pub(super) fn sentence_input(
        &mut self,
        command: &RunCommand,
        at: Instant,
    ) -> Option<(Input, Option<FaultId>)> {
        let sentence =
            validate::read(&self.scenario, command.sentence()?, self.custom.is_some()).ok()?;
        let fault = self.scenario.fault_of(&sentence, true).map(|spec| {
            let id = FaultId(self.faults.len() as u32 + 1);
            self.faults.insert(id, Fault { id, spec, origin: Origin::Hand, at });
            id
        });
        Some((
            Cue { line: self.next_line(), fault: fault.unwrap_or(NO_FAULT), sentence }.to_input(at),
            fault,
        ))
    }

    /// Returns whether a sentence injects this fault.
    pub(crate) fn is_scripted(&self, fault: FaultId) -> bool {
        self.director().is_some_and(|it| it.begun.iter().any(|(cue, _)| cue.fault == fault))
    }
}
