//! User commands on a run: injecting and healing faults, toggling switches and seeking.
//!
//! These commands also notify the current lesson, talk or comparison, so code outside `tui::lab`
//! must change the run only through methods of `Lab`. The field `Lab::session` is part of the
//! public API and cannot be made private, so Clippy's `disallowed_fields` lint enforces this rule.

use super::Lab;
use crate::english;
use crate::faults::{FaultSpec, Target};
use crate::lab::assessment::FaultEffect;
use crate::lab::{Fault, FaultStatus, Kind, Origin, RunCommand, Seek, Session};
use crate::sim::{Address, CrashDurability, EventId, FaultId, Instant, ProcessState, Span};
use crate::tui::views::view_inputs::Selection;
use crate::tui::widgets::event_glyphs;

/// Maximum number of steps simulated when searching for the next election, fault, error or failure:
/// a few milliseconds of work.
const SEARCH_STEPS_MAX: u64 = 5_000;
/// Maximum number of steps simulated when searching for the next notable event in a scenario with a
/// scheduled fault. It exceeds `SEARCH_STEPS_MAX` because that fault may be far in the future.
/// Simulating this many steps takes less than a second.
const SCHEDULED_STEPS_MAX: u64 = 200_000;

/// The time by which the default cluster has a leader and serves clients.
const CLUSTER_READY_AT: Instant = Instant(1_000_000);

impl Lab {
    /// Advances the run to `CLUSTER_READY_AT`, by which time the default cluster has a leader and
    /// serves clients.
    pub(in crate::tui) fn skip_first_second(&mut self) {
        self.session.advance_to(CLUSTER_READY_AT, u64::MAX);
        self.refresh();
    }

    /// Applies a user command to the run. Returns the name of the new branch, if the command
    /// created one.
    pub(in crate::tui) fn apply(&mut self, command: RunCommand) -> Option<String> {
        self.take_over_from_talk(&command);
        let is_free = self.user_controls_time() && self.incident.shown().is_none();
        if self.is_stopped() || command.sentence().is_some() {
            self.mark_action();
        } else if is_free && matches!(command, RunCommand::Inject { .. }) {
            self.pacing.last_injection = Some(self.session.clock());
        }
        let from = self.session.next_record();
        let in_past = self.session.in_past();
        let saved = in_past.then(|| self.saved_commands());
        // The other run has this branch's later commands in its schedule, and its own leader may be
        // in another failure domain.
        let last = self.session.commands().last();
        let outdates_other = last.is_some_and(|(at, _)| *at > self.session.clock())
            || matches!(command, RunCommand::Inject { fault: FaultSpec::Correlated { .. }, .. });
        if let Some(other) = self.other.as_deref_mut() {
            other.apply(&self.session, command.clone());
        }
        let is_preparation = matches!(command, RunCommand::Set { .. }) && self.faults.is_empty();
        match &mut self.guide {
            Some(lesson) => self.running = lesson.apply(&mut self.session, command),
            None => {
                self.session.apply(command);
            }
        }
        if outdates_other {
            self.restart_comparison();
        }
        if !is_preparation {
            self.play_command();
        }
        if let Some(saved) = saved {
            self.keep_only_shared(&saved);
            // A command issued after rewinding starts a new branch of the run. Resume logging from
            // this point, and discard the explanations of later events, which belong to the old
            // branch.
            self.first_unlogged = from;
            self.inquiry = None;
            self.chains.retain(|chain| chain.finding.event < from);
        }
        (in_past && !self.is_in_talk() && self.incident.shown().is_none())
            .then(|| self.session.branch().to_owned())
    }

    /// Lists the faults that [`Lab::heal`] would heal.
    pub(crate) fn selected_faults(&self) -> Vec<FaultId> {
        let active = self.faults.iter().filter(|(_, stage)| *stage != FaultStatus::Healed);
        let active: Vec<&Fault> = active.map(|(fault, _)| fault).collect();
        let selection =
            if self.has_own_selection() { self.selection() } else { Selection::Nothing };
        match selection {
            Selection::Member(node_address) => {
                let holds = |fault: &&&Fault| self.is_fault_on(fault, node_address);
                active.iter().filter(holds).map(|fault| fault.id).collect()
            }
            Selection::Link(from, to) => {
                let links = self.scene.links.iter();
                let mine = links.filter(|link| (link.from, link.to) == (from, to));
                let own: Vec<FaultId> = mine.map(|link| link.fault).collect();
                // If the selected link has no faults, heal the faults of its sending node instead.
                // Most faults that a user injects with a link selected are applied to that node.
                let senders = active.iter().filter(|fault| self.is_fault_on(fault, from));
                if own.is_empty() { senders.map(|fault| fault.id).collect() } else { own }
            }
            _ => active.last().map(|fault| fault.id).into_iter().collect(),
        }
    }

    /// Heals the faults of the selected node or link, or the latest fault if nothing is selected.
    /// Returns a message for the user, if any.
    pub fn heal(&mut self) -> Option<String> {
        let ids = self.selected_faults();
        if ids.is_empty() {
            return Some("the selection has no fault; press 0 again to heal all faults".to_owned());
        }
        self.heal_faults(&ids)
    }

    fn is_fault_on(&self, fault: &Fault, node_address: Address) -> bool {
        let scene = &self.scene;
        let node = scene.nodes.iter().find(|node| node.address == node_address);
        let touches = |link: &crate::sim::state_views::LinkSnapshot| {
            link.from == node_address || link.to == node_address
        };
        node.is_some_and(|node| node.faults.contains(&fault.id))
            || scene.links.iter().any(|link| link.fault == fault.id && touches(link))
            || fault.spec.target() == Some(&Target::Node(node_address))
    }

    /// Heals every fault. Returns a message for the user.
    pub fn heal_all(&mut self) -> Option<String> {
        self.mark = None;
        let active = self.faults.iter().filter(|(_, stage)| *stage != FaultStatus::Healed);
        // The harm of an incident's own faults outlives them.
        let is_incident = self.repairable_incident().is_some();
        let healed = active.filter(|(fault, _)| !is_incident || fault.origin == Origin::Hand);
        let ids: Vec<FaultId> = healed.map(|(fault, _)| fault.id).collect();
        self.heal_faults(&ids).or_else(|| Some(self.all_healed().to_owned()))
    }

    /// Says that the last fault is healed, which does not end an incident.
    pub(crate) fn all_healed(&self) -> &'static str {
        match self.incident.player() {
            None => "All faults are healed.",
            Some(_) if self.repairable_incident().is_some() => "Your own faults are healed.",
            Some(_) => "No fault is left. Healing undoes neither a command nor the harm done.",
        }
    }

    /// Carries out the second half of a crash-recovery fault whose node has crashed already, and says
    /// so. Returns `None` for any other fault, or if something else, such as a zone outage, keeps it down.
    pub(super) fn restart_crashed(&mut self, fault: &FaultSpec) -> Option<String> {
        let FaultSpec::CrashRecovery { node: Target::Node(node), disk, .. } = *fault else {
            return None;
        };
        let crashes = |lab: &Lab| -> Vec<FaultId> {
            let active = lab.faults.iter().filter(|(it, status)| {
                *status != FaultStatus::Healed
                    && matches!(
                        it.spec.inner(),
                        FaultSpec::CrashStop { .. } | FaultSpec::CrashRecovery { .. }
                    )
            });
            active
                .map(|(it, _)| it.id)
                .filter(|it| lab.session.targets_of(*it) == Some(&[node]))
                .collect()
        };
        // That crash has already decided the fate of the unsynced writes.
        if self.is_in_exercise() || disk == CrashDurability::UnsyncedLost {
            return None;
        }
        let mut trial = self.session.clone();
        for crash in crashes(self) {
            trial.apply(RunCommand::Heal(crash));
        }
        if !self.is_down(node) || trial.scene().nodes[node.index()].life == ProcessState::Down {
            return None;
        }
        let (actions, is_wiped) = (self.manual.history.len(), disk == CrashDurability::Wiped);
        if is_wiped {
            let fault =
                FaultSpec::CrashRecovery { node: Target::Node(node), disk, down: Span::ZERO };
            self.apply(RunCommand::Inject { fault, heal_after: None });
            self.refresh();
        }
        self.heal_faults(&crashes(self));
        self.manual.history.truncate(actions + 1);
        Some(format!("{node} restarts with {} disk.", if is_wiped { "an empty" } else { "its" }))
    }

    /// Says how to restart a node that is kept down by more than its own crash.
    pub(super) fn restart_advice(&self, fault: &FaultSpec) -> Option<String> {
        let FaultSpec::CrashRecovery { node: Target::Node(node), .. } = *fault else { return None };
        let mut causes = Vec::new();
        for (cause, status) in &self.faults {
            let spec = cause.spec.inner();
            let crashes = FaultEffect::from_fault(spec) == FaultEffect::NodesDown
                || matches!(spec, FaultSpec::FullDisk { .. });
            if crashes && *status != FaultStatus::Healed && self.is_fault_on(cause, node) {
                causes.push(cause.id);
            }
        }
        if causes.is_empty() || !self.is_down(node) {
            return None;
        }
        let ids = english::list(&causes, "and");
        Some(format!("{node} is down because of {ids}. To restart it, heal {ids} with 0."))
    }

    fn heal_faults(&mut self, ids: &[FaultId]) -> Option<String> {
        let mut branched = None;
        for id in ids {
            branched = branched.or(self.apply(RunCommand::Heal(*id)));
        }
        branched.map(|branch| new_branch_message(&branch))
    }

    /// Pauses playback and steps forward by one event. Returns `false` if there are no more events.
    pub fn forwards(&mut self) -> bool {
        self.running = false;
        let went_on = self.session.step();
        if let Some(lesson) = self.guide.as_deref_mut() {
            lesson.judge(&self.session);
        }
        self.select_newest();
        went_on
    }

    /// Pauses playback and steps back by one event. Returns `false` at the start of the run.
    pub fn backwards(&mut self) -> bool {
        self.running = false;
        let went_back = self.session.back();
        self.select_newest();
        went_back
    }

    /// Seeks to a position in the run and pauses there.
    pub fn seek(&mut self, to: Seek) -> bool {
        self.running = false;
        // A user who rewinds wants to see the slow motion again.
        self.pacing.last_injection = None;
        let moved = self.session.seek(to);
        self.pacing.wait = super::Wait::from(self.session.next_record());
        self.select_newest();
        moved
    }

    /// Advances to the next milestone (an election, fault, error or failure), simulating further if
    /// none is known yet. Returns whether one was found.
    pub fn next_milestone(&mut self) -> bool {
        let (from, last) = (self.session.position().moves, self.session.frontier().moves);
        let ahead = |session: &Session| {
            let mut ahead = session.milestones().rev().take_while(|m| m.moves > from);
            ahead.any(|m| m.kind() != Kind::Commit)
        };
        if ahead(&self.session) {
            return self.seek(Seek::Next(None));
        }
        if from < last {
            self.seek(Seek::End);
        }
        self.running = false;
        let mut found = false;
        let planned = event_glyphs::planned(&self.session).is_some();
        for _ in 0..if planned { SCHEDULED_STEPS_MAX } else { SEARCH_STEPS_MAX } {
            let before = self.session.next_record();
            if found || !self.session.step() {
                break;
            }
            let mut new = self.session.milestones().rev().take_while(|m| m.record >= before);
            found = new.any(|m| m.kind() != Kind::Commit);
        }
        self.select_newest();
        found
    }

    /// Selects the last record before the current position, so that all panes highlight what just
    /// happened.
    fn select_newest(&mut self) {
        self.event = self.session.next_record().0.checked_sub(1).map(EventId);
        self.scroll = 0;
    }

    /// Switches to the branch of the run's history at index `place`, positioned at its latest
    /// simulated event. Returns the branch's name.
    pub fn go_over(&mut self, place: usize) -> &str {
        self.running = false;
        let saved = self.saved_commands();
        self.session.switch_branch(place);
        self.keep_only_shared(&saved);
        self.restart_comparison();
        self.event = None;
        self.chains.clear();
        (self.inquiry, self.helps) = (None, None);
        self.mark_all_logged();
        self.refresh();
        self.session.branch()
    }
}

/// Returns a message that announces a new branch and explains how to return to the previous one.
pub(in crate::tui) fn new_branch_message(branch: &str) -> String {
    format!("new branch: {branch}; search for `switch branch` to return to the previous one")
}

/// The playback bounds that a talk sets for the run on screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlaybackBounds {
    /// The time at which the talk's current step starts. When the speaker injects a fault, the run
    /// is first rewound to the last election or command, but never to before this time.
    pub from: Instant,
    /// The time at which the talk pauses playback, or `None` if no pause is pending.
    pub until: Option<Instant>,
}

impl Lab {
    /// Hands control of the run to the speaker, who has issued `command` during a talk. Playback
    /// will no longer stop at the talk's next scripted pause.
    ///
    /// If `command` injects a fault, the run is also rewound to the last election or command, so
    /// that the result does not depend on the speaker's reaction time. It is never rewound past the
    /// start of the talk's current step, and not at all if the speaker has selected an event to
    /// inject at.
    fn take_over_from_talk(&mut self, command: &RunCommand) {
        let Some(cue) = &mut self.cue else { return };
        cue.until = None;
        let from = cue.from;
        if self.event.is_some() || !matches!(command, RunCommand::Inject { .. }) {
            return;
        }
        let at = last_election_or_input(&self.session).max(from);
        if at < self.session.clock() {
            self.session.seek(Seek::Time(at));
        }
    }
}

/// Returns the time of the most recent election or external input, such as an injected fault.
fn last_election_or_input(session: &Session) -> Instant {
    let next = session.next_record();
    let so_far = session.milestones().rev().skip_while(|milestone| milestone.record >= next);
    let mut turns = so_far.filter(|m| matches!(m.kind(), Kind::Election | Kind::Input));
    turns.next().map_or(Instant::ZERO, |turn| turn.at)
}
