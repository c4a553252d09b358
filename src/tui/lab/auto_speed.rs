//! Automatic playback speed: slow during important events and fast during idle periods.
//!
//! An election takes about 50 ms and follows an idle wait of about 150 ms, so no single speed suits
//! both. Unless the user has set the speed, playback slows down around faults, elections and safety
//! violations, and speeds up while a leaderless cluster sends no messages.

use faultlab_lab::{Kind, Milestone, MilestoneEvent};
use faultlab_protocols::oracles::Severity;
use faultlab_sim::{Instant, Role, Span, WorldSnapshot};

use super::Lab;
use crate::tui::widgets::event_glyphs;

/// The recommended playback speed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum RecommendedSpeed {
    /// Play at normal speed.
    #[default]
    Steady,
    /// Play slowly, for the given reason, such as `an election`.
    Slow(&'static str),
    /// Play fast, because nothing is happening.
    Hurry,
    /// Play fast, because the cluster is starting up.
    Opening,
    /// Play fast, because the current step of a talk has used up its time limit for slow motion.
    Seen,
}

/// The latest time at which a run counts as starting up.
const STARTUP_END: Instant = Instant(1_000_000);

/// How long playback stays slow after a fault.
const FAULT_PERIOD: Span = Span::millis(10);
/// How long playback stays slow after an election or a safety violation.
const SLOW_PERIOD: Span = Span::millis(30);
/// Maximum number of recent milestones (notable events such as faults and elections) examined when
/// choosing the playback speed.
const MILESTONES_MAX: usize = 64;

/// Returns the recommended speed for the current state of the run.
pub(crate) fn read(lab: &Lab) -> RecommendedSpeed {
    if is_starting_up(lab) {
        return RecommendedSpeed::Opening;
    }
    if let Some(reason) = recent_slow_reason(lab) {
        return RecommendedSpeed::Slow(reason);
    }
    if is_electing(&lab.run.snapshot) {
        return RecommendedSpeed::Slow("an election");
    }

    // A protocol whose nodes are all equals never has a leader, so it is not waiting for one.
    let lacks_leader =
        lab.run.leader().is_none() && !event_glyphs::are_equals(&lab.run.snapshot.nodes);
    if lacks_leader && are_nodes_silent(&lab.run.snapshot) {
        RecommendedSpeed::Hurry
    } else {
        RecommendedSpeed::Steady
    }
}

/// Returns the reason of the oldest recent milestone that slows playback down.
fn recent_slow_reason(lab: &Lab) -> Option<&'static str> {
    let now = lab.run.snapshot.now;
    lab.run
        .past_milestones()
        .take(MILESTONES_MAX)
        .take_while(|milestone| now.since(milestone.at) <= SLOW_PERIOD)
        .filter_map(|milestone| slow_reason(milestone, now))
        .last()
}

fn slow_reason(milestone: &Milestone, now: Instant) -> Option<&'static str> {
    match milestone.event {
        MilestoneEvent::Injected(_) if now.since(milestone.at) <= FAULT_PERIOD => Some("a fault"),
        MilestoneEvent::Found(_, Severity::Breach, _) => Some("a violation"),
        _ if milestone.kind() == Kind::Election => Some("an election"),
        _ => None,
    }
}

/// Returns whether any node is a candidate. That does not count if no message is in flight and no
/// disk write is pending: the vote was split, and the candidates are only waiting for a timeout.
fn is_electing(scene: &WorldSnapshot) -> bool {
    let running_nodes = || scene.nodes.iter().filter(|node| node.is_running());
    let has_candidate = running_nodes()
        .any(|node| matches!(node.status.role, Role::Candidate | Role::PreCandidate));
    if !has_candidate {
        return false;
    }
    let is_idle = are_nodes_silent(scene) && running_nodes().all(|node| node.unsynced == 0);
    !is_idle
}

/// Returns whether no message is in flight from one node to another.
fn are_nodes_silent(scene: &WorldSnapshot) -> bool {
    !scene.flights.iter().any(|message| message.from.is_node() && message.to.is_node())
}

/// Returns whether the cluster is starting up: it has clients, has served no request yet and has no
/// faults.
pub(super) fn is_starting_up(lab: &Lab) -> bool {
    let has_served = || lab.run.session.oracles().truth().history().recent().next().is_some();
    let is_early = lab.run.snapshot.now < STARTUP_END && lab.run.snapshot.clients > 0;
    is_early && lab.run.faults.is_empty() && !lab.is_tutored() && !has_served()
}

impl Lab {
    /// Runs until the cluster has started up, so that even a key pressed at once finds it working.
    pub(crate) fn skip_to_first_response(&mut self) {
        while is_starting_up(self) {
            let before = self.run.session.clock();
            self.run.session.advance_to(before + Span::millis(10), u64::MAX);
            self.refresh();
            if self.run.session.clock() == before {
                break;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::tui::lab::guidance::NoGuide;
    use faultlab_lab::Session;
    use faultlab_protocols::faults::classes::crash_stop;

    use super::*;
    use crate::tui::screen::startup_options::first_run;

    #[test]
    fn time_is_slow_around_a_fault_and_an_election_and_hurries_between_them() {
        let mut lab = Lab::new(Session::new(first_run(), 1), "run".to_owned());
        let go = |lab: &mut Lab, millis: u64| {
            lab.run.session.advance_to(lab.run.session.clock() + Span::millis(millis), u64::MAX);
            lab.refresh();
        };
        go(&mut lab, 1_000);
        assert_eq!(read(&lab), RecommendedSpeed::Steady);
        lab.inject(&crash_stop::HALTING, &mut NoGuide);
        lab.refresh();
        assert_eq!(read(&lab), RecommendedSpeed::Slow("a fault"));
        let (mut seen, mut slow) = (Vec::new(), 0);
        for _ in 0..1_000 {
            go(&mut lab, 1);
            let tempo = read(&lab);
            slow += u32::from(matches!(tempo, RecommendedSpeed::Slow(_)));
            if seen.last() != Some(&tempo) {
                seen.push(tempo);
            }
        }
        let election =
            seen.iter().position(|tempo| *tempo == RecommendedSpeed::Slow("an election"));
        assert!(
            seen[..election.expect("one is held")].contains(&RecommendedSpeed::Hurry),
            "{seen:?}"
        );
        assert_eq!(seen.last(), Some(&RecommendedSpeed::Steady), "{seen:?}");
        assert!(slow < 150, "this run has a split vote, whose wait must not be slowed: {slow} ms");
    }
}
