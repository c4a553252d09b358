//! User commands on a run: injecting and healing faults, toggling switches and seeking.
//!
//! A command also goes to the other run of a comparison, and through the run's `Guide`.

use faultlab_course::lessons::meter::Meter;
use faultlab_lab::assessment::FaultEffect;
use faultlab_lab::{Fault, Kind, RunCommand, Seek, Session};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::{Address, CrashDurability, EventId, FaultId, Instant, Span};
use faultlab_support::english;

use super::Lab;
use super::guidance::{Control, Guide, NoGuide};
use super::waiting::Wait;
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
        self.run.session.advance_to(CLUSTER_READY_AT, u64::MAX);
        self.refresh();
    }

    /// Applies a user command to the run. Returns the name of the new branch, if the command
    /// created one.
    pub fn apply(&mut self, command: RunCommand, guide: &mut dyn Guide) -> Option<String> {
        self.take_over_excerpt(&command);
        self.note_command(&command);

        // Read the state of the run before the command changes it.
        let first_new_record = self.run.session.next_record();
        let starts_branch = self.run.session.in_past();
        let saved_commands = if starts_branch { self.saved_commands() } else { Vec::new() };
        let outdates_comparison = self.outdates_comparison(&command);

        if let Some(comparison) = self.comparison.as_deref_mut() {
            comparison.apply(&self.run.session, command.clone());
        }
        guide.apply(self, command);
        if outdates_comparison {
            self.restart_comparison();
        }

        // A command issued after rewinding starts a new branch of the run.
        if !starts_branch {
            return None;
        }
        self.limit_saved_to_common_prefix(&saved_commands);
        self.first_unlogged = first_new_record;
        let announces_branch = !self.is_excerpt() && !self.is_retold();
        announces_branch.then(|| self.run.session.branch().to_owned())
    }

    /// Notes a command as an action of manual mode, or as the user's latest injection.
    fn note_command(&mut self, command: &RunCommand) {
        let is_plain_lab = self.user_controls_time() && !self.is_retold();
        if self.is_in_manual_mode() || command.sentence().is_some() {
            self.add_undo_point();
        } else if is_plain_lab && matches!(command, RunCommand::Inject { .. }) {
            self.pacing.last_injection = Some(self.run.session.clock());
        }
    }

    /// Returns whether the comparison run has to start again after `command`.
    fn outdates_comparison(&self, command: &RunCommand) -> bool {
        // The other run has this branch's later commands in its schedule.
        let has_later_commands = self
            .run
            .session
            .commands()
            .last()
            .is_some_and(|(at, _)| *at > self.run.session.clock());
        // A correlated fault hits a failure domain, and the other run's leader may be in another.
        let is_correlated =
            matches!(command, RunCommand::Inject { fault: FaultSpec::Correlated { .. }, .. });
        has_later_commands || is_correlated
    }

    /// Lists the faults that [`Lab::heal`] would heal.
    pub(crate) fn selected_faults(&self) -> Vec<FaultId> {
        let selection =
            if self.has_own_selection() { self.run.selection } else { Selection::Nothing };
        match selection {
            Selection::Member(node) => self.faults_on_node(node),
            Selection::Link(from, to) => {
                let link_faults = self.faults_on_link(from, to);
                // If the selected link has no faults, heal the faults of its sending node instead.
                // Most faults that a user injects with a link selected are applied to that node.
                if link_faults.is_empty() { self.faults_on_node(from) } else { link_faults }
            }
            Selection::Nothing | Selection::Record(_) => {
                match self.run.unhealed_faults().next_back() {
                    Some(latest) => vec![latest.id],
                    None => Vec::new(),
                }
            }
        }
    }

    fn faults_on_node(&self, node: Address) -> Vec<FaultId> {
        let faults = self.run.unhealed_faults().filter(|fault| self.is_fault_on(fault, node));
        faults.map(|fault| fault.id).collect()
    }

    fn faults_on_link(&self, from: Address, to: Address) -> Vec<FaultId> {
        let links =
            self.run.snapshot.links.iter().filter(|link| link.from == from && link.to == to);
        links.map(|link| link.fault).collect()
    }

    /// Heals the faults of the selected node or link, or the latest fault if nothing is selected.
    /// Returns a message for the user, if any.
    pub(crate) fn heal(&mut self, guide: &mut dyn Guide) -> Option<String> {
        let ids = self.selected_faults();
        if ids.is_empty() {
            return Some("the selection has no fault; press 0 again to heal all faults".to_owned());
        }
        self.heal_faults(&ids, guide)
    }

    /// Returns whether a fault acts on a node or on one of its links, or has the node as its
    /// target.
    fn is_fault_on(&self, fault: &Fault, address: Address) -> bool {
        let node = self.run.snapshot.nodes.iter().find(|node| node.address == address);
        let mut faulty_links = self.run.snapshot.links.iter().filter(|link| link.fault == fault.id);

        let acts_on_node = node.is_some_and(|node| node.faults.contains(&fault.id));
        let acts_on_link = faulty_links.any(|link| link.from == address || link.to == address);
        let targets_node = fault.spec.target() == Some(&Target::Node(address));
        acts_on_node || acts_on_link || targets_node
    }

    /// Heals every fault that `is_wanted`. Returns a message if that started a new branch.
    pub(crate) fn heal_all(
        &mut self,
        is_wanted: impl Fn(&Fault) -> bool,
        guide: &mut dyn Guide,
    ) -> Option<String> {
        self.run.last_target = None;
        let faults = self.run.unhealed_faults().filter(|fault| is_wanted(fault));
        let ids: Vec<FaultId> = faults.map(|fault| fault.id).collect();
        self.heal_faults(&ids, guide)
    }

    /// Carries out the second half of a crash-recovery fault whose node has crashed already, and
    /// says so. Returns `None` for any other fault, or if something else, such as a zone outage,
    /// keeps it down.
    pub(super) fn restart_crashed(&mut self, fault: &FaultSpec) -> Option<String> {
        let FaultSpec::CrashRecovery { node: Target::Node(node), disk, .. } = *fault else {
            return None;
        };
        // A restart cannot lose unsynced writes, because the earlier crash has already decided
        // which of them survive.
        if self.is_tutored() || disk == CrashDurability::UnsyncedLost {
            return None;
        }
        if !self.run.is_down(node) || self.stays_down_without_crashes(node) {
            return None;
        }

        let earlier_actions = self.manual.history.len();
        let wipes_disk = disk == CrashDurability::Wiped;
        if wipes_disk {
            let wipe =
                FaultSpec::CrashRecovery { node: Target::Node(node), disk, down: Span::ZERO };
            self.apply(RunCommand::Inject { fault: wipe, heal_after: None }, &mut NoGuide);
            self.refresh();
        }
        self.heal_faults(&self.crashes_of(node), &mut NoGuide);
        // In manual mode, all these commands count as one action.
        self.manual.history.truncate(earlier_actions + 1);

        let which_disk = if wipes_disk { "an empty" } else { "its" };
        Some(format!("{node} restarts with {which_disk} disk."))
    }

    /// Lists the unhealed crash faults whose only target is `node`.
    fn crashes_of(&self, node: Address) -> Vec<FaultId> {
        let mut crashes = Vec::new();
        for fault in self.run.unhealed_faults() {
            let is_crash = matches!(
                fault.spec.inner(),
                FaultSpec::CrashStop { .. } | FaultSpec::CrashRecovery { .. }
            );
            if is_crash && self.run.session.targets_of(fault.id) == Some(&[node]) {
                crashes.push(fault.id);
            }
        }
        crashes
    }

    /// Heals a node's crashes in a copy of the run, and returns whether it is still down there.
    fn stays_down_without_crashes(&self, node: Address) -> bool {
        let mut trial = self.run.session.clone();
        for crash in self.crashes_of(node) {
            trial.apply(RunCommand::Heal(crash));
        }
        trial.snapshot().nodes[node.index()].is_crashed()
    }

    /// Says how to restart a node that is kept down by more than its own crash.
    pub(super) fn restart_advice(&self, fault: &FaultSpec) -> Option<String> {
        let FaultSpec::CrashRecovery { node: Target::Node(node), .. } = *fault else { return None };
        let mut causes = Vec::new();
        for cause in self.run.unhealed_faults() {
            let spec = cause.spec.inner();
            let takes_nodes_down = FaultEffect::from_fault(spec) == FaultEffect::NodesDown
                || matches!(spec, FaultSpec::FullDisk { .. });
            if takes_nodes_down && self.is_fault_on(cause, node) {
                causes.push(cause.id);
            }
        }
        if causes.is_empty() || !self.run.is_down(node) {
            return None;
        }
        let ids = english::list(&causes, "and");
        Some(format!("{node} is down because of {ids}. To restart it, heal {ids} with 0."))
    }

    /// Heals each of the faults. Returns a message if that started a new branch.
    fn heal_faults(&mut self, ids: &[FaultId], guide: &mut dyn Guide) -> Option<String> {
        let mut first_new_branch = None;
        for id in ids {
            let new_branch = self.apply(RunCommand::Heal(*id), guide);
            first_new_branch = first_new_branch.or(new_branch);
        }
        first_new_branch.map(|branch| new_branch_message(&branch))
    }

    /// Pauses playback and steps forward by one event. Returns `false` if there are no more events.
    pub(crate) fn forwards(&mut self) -> bool {
        self.run.running = false;
        let moved = self.run.session.step();
        self.select_newest();
        moved
    }

    /// Pauses playback and steps back by one event. Returns `false` at the start of the run.
    pub(crate) fn backwards(&mut self) -> bool {
        self.run.running = false;
        let moved = self.run.session.back();
        self.select_newest();
        moved
    }

    /// Seeks to a position in the run and pauses there.
    pub(crate) fn seek(&mut self, to: Seek) -> bool {
        self.run.running = false;
        // A user who rewinds wants to see the slow motion again.
        self.pacing.last_injection = None;
        let moved = self.run.session.seek(to);
        self.pacing.wait = Wait::starting_at(self.run.session.next_record());
        self.select_newest();
        moved
    }

    /// Advances to the next milestone (an election, fault, error or failure), simulating further if
    /// none is known yet. Returns whether one was found.
    #[cfg(test)]
    pub(crate) fn next_milestone(&mut self) -> bool {
        self.next_milestone_unless_stopped(&Meter::default()) == Some(true)
    }

    /// Like `next_milestone`, but returns `None` and stays in place if `meter` stops the search.
    pub(crate) fn next_milestone_unless_stopped(&mut self, meter: &Meter) -> Option<bool> {
        let position = self.run.session.position().steps;
        let is_already_simulated = self
            .run
            .session
            .milestones()
            .rev()
            .take_while(|milestone| milestone.steps > position)
            .any(|milestone| milestone.kind() != Kind::Commit);
        if is_already_simulated {
            return Some(self.seek(Seek::Next(None)));
        }

        // Search in a copy, which a stop can discard.
        let is_in_past = position < self.run.session.frontier().steps;
        let mut ahead = self.run.session.clone();
        if is_in_past {
            ahead.seek(Seek::End);
        }
        let is_found = Lab::simulate_to_milestone(&mut ahead, meter);
        if !meter.commit() {
            return None;
        }

        // A seek also resets the pace of playback.
        if is_in_past {
            self.seek(Seek::End);
        }
        self.run.session = ahead;
        self.run.running = false;
        self.select_newest();
        Some(is_found)
    }

    /// Steps until a milestone other than a commit. Returns `false` if there is none within reach.
    fn simulate_to_milestone(session: &mut Session, meter: &Meter) -> bool {
        let has_scheduled_fault = event_glyphs::planned(session).is_some();
        let steps_max = if has_scheduled_fault { SCHEDULED_STEPS_MAX } else { SEARCH_STEPS_MAX };
        for _ in 0..steps_max {
            let first_new_record = session.next_record();
            if meter.must_stop() || !session.step() {
                return false;
            }
            let newest_first = session.milestones().rev();
            let mut new = newest_first.take_while(|milestone| milestone.record >= first_new_record);
            if new.any(|milestone| milestone.kind() != Kind::Commit) {
                return true;
            }
        }
        false
    }

    /// Selects the last record before the current position, so that all panes highlight what just
    /// happened.
    fn select_newest(&mut self) {
        self.run.event = self.run.session.next_record().0.checked_sub(1).map(EventId);
        self.panes.scroll = 0;
    }

    /// Switches to the branch of the run's history at `index`, positioned at its latest simulated
    /// event. Returns the branch's name.
    pub(crate) fn switch_branch(&mut self, index: usize) -> &str {
        self.run.running = false;
        let saved_commands = self.saved_commands();
        self.run.session.switch_branch(index);
        self.limit_saved_to_common_prefix(&saved_commands);
        self.restart_comparison();

        // The selected event belongs to the previous branch.
        self.run.event = None;

        self.mark_all_logged();
        self.refresh();
        self.run.session.branch()
    }
}

/// Returns a message that announces a new branch and explains how to return to the previous one.
pub(in crate::tui) fn new_branch_message(branch: &str) -> String {
    format!("new branch: {branch}; search for `switch branch` to return to the previous one")
}

impl Lab {
    /// Hands an excerpt over to the speaker who has issued `command`. Playback will no longer stop
    /// at its end.
    ///
    /// If `command` injects a fault, the run is also rewound to the last election or command, so
    /// that the result does not depend on the speaker's reaction time. It is never rewound past the
    /// start of the excerpt, and not at all if the speaker has selected an event to
    /// inject at.
    fn take_over_excerpt(&mut self, command: &RunCommand) {
        let Control::Excerpt(bounds) = &mut self.guidance.control else { return };
        bounds.until = None;
        let step_start = bounds.from;

        if self.run.event.is_some() || !matches!(command, RunCommand::Inject { .. }) {
            return;
        }
        let rewind_to = self.last_election_or_input().max(step_start);
        if rewind_to < self.run.session.clock() {
            self.run.session.seek(Seek::Time(rewind_to));
        }
    }

    /// Returns the time of the most recent election or external input, such as an injected fault.
    fn last_election_or_input(&self) -> Instant {
        self.run
            .past_milestones()
            .find(|milestone| matches!(milestone.kind(), Kind::Election | Kind::Input))
            .map_or(Instant::ZERO, |milestone| milestone.at)
    }
}
