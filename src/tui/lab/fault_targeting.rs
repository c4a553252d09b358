//! Chooses the target of an injected fault, and explains why a fault has no effect yet.
//!
//! A fault goes to the first of these that applies:
//!
//! 1. The selected node, or the sender of the selected link.
//! 2. The node that got the user's last fault without a selection, unless it is down.
//! 3. A fallback node, if there is no leader, and none will be elected or the clock is stopped.
//! 4. The leader, or the next one to be elected.
//!
//! A gray fault, which harms requests but passes health checks, prefers a node that has clients.

use std::collections::BTreeSet;

use faultlab_lab::{Fault, FaultStatus, RUN_MAX, RunCommand};
use faultlab_protocols::faults::classes::gray::GRAY;
use faultlab_protocols::faults::classes::partition::SPLIT;
use faultlab_protocols::faults::{self, Class, FaultSpec, Target, TargetKind, Variant};
use faultlab_sim::model::work_queue::{CAPACITY_LIMIT, LIMITED_SERVICE_TIME, SHEDDING};
use faultlab_sim::{Address, Domain, EventKind, Span};

use super::guidance::Guide;
use super::{Lab, new_branch_message};
use crate::tui::views::RECORDS_READ_MAX;
use crate::tui::views::view_inputs::Selection;
use crate::tui::widgets::event_glyphs;

/// A node serves clients if one has sent it a request within this time.
const SERVING_PERIOD: Span = Span::secs(1);

impl Lab {
    /// Returns the target of the next fault.
    pub(crate) fn target(&self) -> Target {
        if let Selection::Member(selected) | Selection::Link(selected, _) = self.run.selection
            && selected.is_node()
        {
            return Target::Node(selected);
        }
        if let Some(node) = self.run.last_target
            && !self.run.is_down(node)
        {
            return Target::Node(node);
        }
        match self.fallback_target().or_else(|| self.manual_target()) {
            Some(node) => Target::Node(node),
            None => Target::Leader,
        }
    }

    /// Returns the target of a fault of this variant.
    fn target_for(&self, variant: &Variant) -> Target {
        let is_gray = GRAY.variants.iter().any(|gray| gray.name == variant.name);
        let target = if is_gray { self.gray_target() } else { self.target() };
        if target == Target::Leader
            && self.needs_address(variant)
            && let Some(leader) = self.run.leader()
        {
            return Target::Node(leader);
        }
        target
    }

    /// Returns whether a variant needs a concrete node in place of "the leader". A fault on a link
    /// does. So does a split, if the leader's followers include a lock service.
    fn needs_address(&self, variant: &Variant) -> bool {
        let is_on_link = variant.target_kinds.contains(&TargetKind::Link);
        let splits_lock_service = variant.name == SPLIT.name
            && self.run.session.scenario().characteristics(false).lock_service.is_some();
        is_on_link || splits_lock_service
    }

    /// Returns whether an exercise says which node to select. A task leaves that to the user.
    fn is_target_prescribed(&self) -> bool {
        self.is_tutored() && self.goal().is_none()
    }

    /// Returns the target of a gray fault. Such a fault acts only on client requests, so prefer a
    /// node that has clients to the node that was hit last, which may have lost them since.
    pub(super) fn gray_target(&self) -> Target {
        let is_service_graph = self.run.session.scenario().services().is_some();
        let is_chosen = self.run.selection != Selection::Nothing || self.is_target_prescribed();
        if is_chosen || is_service_graph || self.is_in_manual_mode() {
            return self.target();
        }
        // If there is a leader, or will be one, it is the node that serves the clients.
        let Some(fallback) = self.fallback_target() else { return Target::Leader };

        let mut serving = self.requested_nodes(SERVING_PERIOD);
        serving.retain(|node| !self.run.is_down(*node));
        match self.run.last_target {
            Some(node) if serving.contains(&node) => Target::Node(node),
            _ => Target::Node(serving.first().copied().unwrap_or(fallback)),
        }
    }

    /// Returns the target in manual mode while there is no leader. The timers are stopped, so a
    /// fault must not wait for an election. A node that the user has just crashed stays the target,
    /// so that they can restart it.
    fn manual_target(&self) -> Option<Address> {
        if !self.is_in_manual_mode() || self.run.leader().is_some() {
            return None;
        }
        let mut nodes = self.run.snapshot.nodes.iter().map(|node| node.address);
        let first_running = nodes.find(|node| !self.run.is_down(*node));
        self.run.last_target.or(first_running)
    }

    /// Deselects a node that an injected fault has just crashed, so that the next fault has a
    /// running target. An exercise says which node to select, so there it stays.
    pub(crate) fn leave_crashed_target(&mut self) {
        self.refresh();
        let Selection::Member(selected) = self.run.selection else { return };
        let has_crashed = selected.is_node() && self.run.is_down(selected);
        if has_crashed && !self.is_target_prescribed() && !self.panes.are_shown {
            self.reset_target();
        }
    }

    /// Forgets the selection and the last target, so that the next fault goes to the default
    /// target.
    pub(in crate::tui) fn reset_target(&mut self) {
        self.run.selection = Selection::Nothing;
        self.run.last_target = None;
    }

    /// Returns the node that a fault would affect now.
    pub fn target_node(&self) -> Option<Address> {
        self.node_of(&self.target())
    }

    fn node_of(&self, target: &Target) -> Option<Address> {
        match *target {
            Target::Node(node) => Some(node),
            _ => self.run.leader(),
        }
    }

    /// Returns the label of what a fault of `class` would target: `n2`, `the leader`, or a link
    /// such as `n1→n3` if the class has link faults.
    pub(crate) fn target_label(&self, class: &Class) -> String {
        let has_link_faults =
            class.variants.iter().any(|variant| variant.target_kinds.contains(&TargetKind::Link));
        match self.run.selection {
            Selection::Link(from, to) if from.is_node() && has_link_faults => {
                format!("{from}→{to}")
            }
            _ if class.name == GRAY.name => self.gray_target().to_string(),
            _ => self.target().to_string(),
        }
    }

    /// Returns the node to target if there is no leader and none will be elected, because too many
    /// nodes are down or the protocol has no failover. A fault aimed at "the leader" would then
    /// never take effect.
    ///
    /// Prefers a running node that clients use, because many faults are visible only there. Falls
    /// back to any running node, and then to the first node.
    fn fallback_target(&self) -> Option<Address> {
        if self.expects_leader() || self.run.leader().is_some() {
            return None;
        }
        let requested = self.recently_requested_nodes();
        let node = self
            .run
            .live_nodes()
            .find(|node| requested.contains(&node.address))
            .or_else(|| self.run.live_nodes().next())
            .or(self.run.snapshot.nodes.first())?;
        Some(node.address)
    }

    /// Returns whether a node is waiting for a leader, and enough nodes are left to elect one.
    fn expects_leader(&self) -> bool {
        let down_count = self.run.snapshot.nodes.len() - self.run.live_nodes().count();
        let is_tolerated = down_count <= usize::from(self.run.session.scenario().bound().crashed);
        is_tolerated
            && self.run.live_nodes().any(|node| event_glyphs::awaits_leader(node.status.role))
    }

    /// Returns the nodes that clients have recently sent requests to.
    fn recently_requested_nodes(&self) -> BTreeSet<Address> {
        self.requested_nodes(RUN_MAX)
    }

    /// Like `recently_requested_nodes`, but looks back no further than `period`.
    fn requested_nodes(&self, period: Span) -> BTreeSet<Address> {
        let now = self.run.session.clock();
        self.run
            .session
            .newest_records()
            .take(RECORDS_READ_MAX)
            .take_while(|record| now.since(record.at) <= period)
            .filter_map(|record| match (record.who, &record.what) {
                (Some(Address::Client(_)), EventKind::Sent { to, .. }) => Some(*to),
                _ => None,
            })
            .collect()
    }

    /// Explains why a fault has no effect yet, if it is waiting for a leader or for a client
    /// request.
    pub(super) fn latent_reason(&self, fault: &Fault, status: FaultStatus) -> Option<&'static str> {
        let is_gray = matches!(
            fault.spec,
            FaultSpec::Gray { .. } | FaultSpec::GrayContent { .. } | FaultSpec::GrayLink { .. }
        );
        match fault.spec.target()? {
            Target::Leader | Target::NextLeader | Target::Chosen(_) => {
                let awaits_leader = self.run.session.targets_of(fault.id).is_none();
                awaits_leader
                    .then_some("There is no leader yet. The fault applies to the next one.")
            }
            Target::Node(node) if is_gray && status == FaultStatus::Latent => {
                let is_idle = !self.recently_requested_nodes().contains(node);
                is_idle.then_some("The fault is latent until a client sends this node a request.")
            }
            _ => None,
        }
    }

    /// Injects a fault into the current target. Returns a message for the user if the fault was
    /// refused, is latent or had a side effect.
    pub fn inject(&mut self, variant: &Variant, guide: &mut dyn Guide) -> Option<String> {
        if self.run.session.scenario().nodes == 1
            && variant.target_kinds.contains(&TargetKind::Link)
        {
            let reason = "That fault needs a link between two nodes, and there is only one.";
            return Some(reason.to_owned());
        }

        let target = self.target_for(variant);
        let fault = self.make_fault(variant, &target);
        if let Some(reason) = self.run.session.refusal(&fault) {
            // A crash-recovery fault restarts a node that is already down.
            if let Some(message) = self.restart_crashed(&fault) {
                return Some(message);
            }
            return Some(self.restart_advice(&fault).unwrap_or(reason));
        }
        if let Some(reason) = self.refusal_in_other_run(&fault) {
            return Some(reason);
        }

        // Without a selection, later faults go to the same node as this one.
        if self.run.selection == Selection::Nothing && fault.target().is_some() {
            self.run.last_target = self.node_of(&target);
        }

        // The notice depends on the run before the commands, which may limit its capacity.
        let notice = self.injection_notice(&fault);
        let mut limit_branch = None;
        if self.needs_capacity_limit(&fault) {
            let switch = CAPACITY_LIMIT.to_owned();
            limit_branch = self.apply(RunCommand::Set { switch, on: true }, guide);
        }
        let fault_branch = self.apply(RunCommand::Inject { fault, heal_after: None }, guide);

        match fault_branch.or(limit_branch) {
            Some(branch) => Some(new_branch_message(&branch)),
            None => notice,
        }
    }

    /// Makes a fault of this variant for `target`. Without a selection, a correlated fault moves to
    /// a shared failure domain. With a link selected, a link fault goes to that link.
    fn make_fault(&self, variant: &Variant, target: &Target) -> FaultSpec {
        let mut fault = (variant.make)(target, self.run.session.scenario().nodes);
        match &mut fault {
            FaultSpec::Correlated { domain, of, .. } => {
                if self.run.selection == Selection::Nothing
                    && let Some(node) = self.node_in_shared_domain(*domain)
                {
                    *of = Some(Target::Node(node));
                }
            }
            FaultSpec::ChannelOmission { to, .. } | FaultSpec::SlowLink { to, .. } => {
                if let Selection::Link(sender, receiver) = self.run.selection
                    && sender.is_node()
                    && receiver.is_node()
                {
                    *to = Target::Node(receiver);
                }
            }
            _ => {}
        }
        fault
    }

    /// Says what the user may not expect of a fault that is about to be injected.
    fn injection_notice(&self, fault: &FaultSpec) -> Option<String> {
        if let Some(Target::Node(target)) = fault.target()
            && let Some(node) = self.run.snapshot.nodes.iter().find(|node| node.address == *target)
            && node.is_crashed()
        {
            return Some(format!(
                "{target} has crashed, so the fault is latent until it restarts."
            ));
        }
        if self.needs_capacity_limit(fault) {
            let capacity = Span::secs(1).0 / LIMITED_SERVICE_TIME.0;
            return Some(format!(
                "From now on, each node can serve {capacity} requests per second."
            ));
        }
        if let FaultSpec::Correlated { domain, .. } = *fault
            && self.run.session.scenario().is_one(domain)
        {
            return Some(match domain {
                Domain::Version => {
                    "All nodes run the same version, so all are affected.".to_owned()
                }
                _ => format!("All nodes are in one {}, so all are affected.", domain.name()),
            });
        }
        None
    }

    fn needs_capacity_limit(&self, fault: &FaultSpec) -> bool {
        let adds_load = matches!(fault, FaultSpec::Surge { .. } | FaultSpec::Burst { .. });
        adds_load && self.has_unlimited_capacity()
    }

    /// Returns why the other run cannot have a fault, such as one on a missing node.
    fn refusal_in_other_run(&self, fault: &FaultSpec) -> Option<String> {
        let other_scenario = self.comparison.as_deref()?.session().scenario();
        if other_scenario.services().is_some() {
            return None;
        }
        let problem = faults::check(fault, other_scenario.nodes).err()?;
        Some(format!("The other run cannot have this fault: {}.", problem.message))
    }

    /// Returns whether the nodes have unlimited capacity. A load spike has no effect on such nodes,
    /// so injecting one must also add a capacity limit. Always `false` in a lesson, whose scenario
    /// must not be changed.
    fn has_unlimited_capacity(&self) -> bool {
        let is_limited = self.run.snapshot.switches.iter().any(|(switch, _)| *switch == SHEDDING);
        self.run.session.scenario().has_unlimited_capacity() && !is_limited && !self.is_led()
    }

    /// Picks a target for a correlated fault: a running node that shares its failure domain with
    /// another running node. Returns `None` if the default target is already such a node, or if
    /// there is none. On a node that is alone in its domain, the fault would look like a single
    /// crash.
    fn node_in_shared_domain(&self, domain: Domain) -> Option<Address> {
        if self.shares_domain(self.target_node()?, domain) {
            return None;
        }
        self.run
            .live_nodes()
            .map(|node| node.address)
            .find(|node| self.shares_domain(*node, domain))
    }

    /// Returns whether the failure domain of `node` has more than one node that is not down.
    fn shares_domain(&self, node: Address, domain: Domain) -> bool {
        let domain_of = |node: Address| {
            self.run.snapshot.locations.get(node.index()).map(|place| place.name(domain))
        };
        self.run.live_nodes().filter(|member| domain_of(member.address) == domain_of(node)).count()
            > 1
    }
}

#[cfg(test)]
mod tests {
    use crate::tui::lab::guidance::NoGuide;
    use faultlab_lab::scenario::builtin;
    use faultlab_lab::{Seek, Session, read_scenario};
    use faultlab_protocols::faults::classes::{correlated, crash_stop, gray, overload};
    use faultlab_sim::client::PONG;
    use faultlab_sim::{Address, ClientReport, Instant, Span};

    use super::*;
    use crate::tui::input::fault_keys;

    fn opened(name: &str) -> Lab {
        let text = builtin::find(name).expect("it comes with the program");
        Lab::new(Session::new(read_scenario(name, text).expect("it is good"), 1), name.to_owned())
    }

    #[test]
    fn default_target_is_first_node_in_leaderless_protocols() {
        let (n1, leader) = (Target::Node(Address::Node(1)), Target::Leader);
        for (name, target) in
            [("gossip-steady", &n1), ("phi-accrual-steady", &n1), ("steady", &leader)]
        {
            assert_eq!(opened(name).target(), *target, "{name}");
        }
        assert_eq!(opened("two-phase-commit-steady").run.leader(), Some(Address::Node(1)));
    }

    fn crash(lab: &mut Lab) {
        assert_eq!(lab.inject(&crash_stop::HALTING, &mut NoGuide), None);
        lab.refresh();
    }

    #[test]
    fn default_target_moves_off_a_crashed_node() {
        for name in ["paxos-steady", "two-phase-commit-steady", "steady"] {
            let mut lab = opened(name);
            assert!(lab.run.session.advance_to(Instant(2_000_000), u64::MAX));
            lab.refresh();
            let aimed = lab.target_node();
            crash(&mut lab);
            assert!(lab.run.session.advance_to(lab.run.session.clock() + Span::secs(2), u64::MAX));
            lab.refresh();
            assert_ne!(lab.target_node(), aimed, "{name}");
            crash(&mut lab);
            let down = lab.run.snapshot.nodes.iter().filter(|node| node.is_crashed()).count();
            assert_eq!(down, 2, "{name}");
            lab.run.selection = aimed.map_or(Selection::Nothing, Selection::Member);
            let notice =
                lab.inject(&crash_stop::HALTING, &mut NoGuide).expect("the lab says why not");
            assert!(notice.contains("has already crashed"), "{notice}");
        }
    }

    #[test]
    fn request_fault_targets_a_busy_node_or_reports_that_it_is_latent() {
        let mut lab = opened("quorum-store-steady");
        assert!(lab.run.session.advance_to(Instant(2_000_000), u64::MAX));
        lab.refresh();
        let called = lab.recently_requested_nodes();
        let mut nodes = lab.run.snapshot.nodes.iter().map(|node| node.address);
        let idle = nodes.rfind(|node| !called.contains(node)).expect("an idle node");
        assert!(matches!(lab.target(), Target::Node(node) if called.contains(&node)));
        lab.run.selection = Selection::Member(idle);
        assert_eq!(lab.inject(&gray::NODE, &mut NoGuide), None);
        lab.refresh();
        assert!(
            lab.status_line.text.contains("latent until a client sends"),
            "{}",
            lab.status_line.text
        );
    }

    #[test]
    #[ignore = "slow"]
    fn a_load_spike_overloads_the_nodes_and_its_replay_does_too() {
        for (name, had_no_limit) in [("steady", true), ("overload-no-bulkhead", false)] {
            let mut lab = opened(name);
            lab.run.session.advance_to(Instant(1_000_000), u64::MAX);
            lab.refresh();
            let notice = lab.inject(&overload::SURGE, &mut NoGuide);
            assert_eq!(notice.is_some(), had_no_limit, "{name}: {notice:?}");
            lab.run.session.advance_to(Instant(2_000_000), u64::MAX);
            let counts =
                lab.run.session.requests().counts(Instant::ZERO, lab.run.session.next_record());
            assert!(counts.slow + counts.failed() > 10, "{name}: {counts:?}");
            let token = faultlab_lab::Replay::of(&lab.run.session).to_token();
            let replay = faultlab_lab::Replay::from_token(&token).expect("a valid token");
            assert_eq!(replay.open().expect("it replays").digest(), lab.run.session.digest());
        }
    }

    #[test]
    fn the_default_correlated_fault_crashes_several_nodes_whichever_node_leads() {
        let scenario = opened("steady").run.session.scenario().clone();
        let mut leaders = BTreeSet::new();
        for seed in 1..=20 {
            let mut lab = Lab::new(Session::new(scenario.clone(), seed), String::new());
            lab.run.session.advance_to(Instant(1_000_000), u64::MAX);
            lab.refresh();
            leaders.extend(lab.run.leader());
            lab.inject(fault_keys::variants('7').next().expect("a default variant"), &mut NoGuide);
            lab.refresh();
            let down = lab.run.snapshot.nodes.iter().filter(|node| node.is_crashed());
            assert_eq!(down.count(), 2, "seed {seed}");
        }
        assert!(leaders.contains(&Address::Node(3)), "n3 is alone in its zone");
    }

    /// Lists the default lab of each protocol but the service graph, two seconds into its run.
    fn default_labs() -> impl Iterator<Item = (&'static str, Session)> {
        let mut scenarios = builtin::by_protocol();
        scenarios.retain(|(name, _, entry)| *name == builtin::steady(entry));
        scenarios.into_iter().filter_map(|(name, _, entry)| {
            let mut session = opened(name).run.session;
            session.advance_to(Instant(2_000_000), u64::MAX);
            session.scenario().services().is_none().then_some((entry.name, session))
        })
    }

    /// Injects a fault as a key does, and runs until 6 s. Returns the reason if it is refused.
    fn pressed(session: &Session, variant: &Variant) -> Result<Lab, String> {
        let mut lab = Lab::new(session.clone(), String::new());
        lab.refresh();
        let notice = lab.inject(variant, &mut NoGuide);
        if lab.run.session.commands().is_empty() {
            return Err(notice.expect("a refusal has a reason"));
        }
        lab.run.session.advance_to(Instant(6_000_000), u64::MAX);
        lab.refresh();
        Ok(lab)
    }

    #[test]
    #[ignore = "slow"]
    fn every_class_key_acts_in_every_default_lab_or_is_refused() {
        let (mut refused, mut latent) = (Vec::new(), Vec::new());
        for (protocol, session) in default_labs() {
            for digit in '1'..='9' {
                let variant = fault_keys::variants(digit).next().expect("a default variant");
                match pressed(&session, variant) {
                    Ok(lab) if lab.run.session.activation_of(lab.run.faults[0].0.id).is_some() => {}
                    Ok(_) => latent.push((protocol, digit)),
                    Err(_) => refused.push((protocol, digit)),
                }
            }
        }
        // Once the value is chosen, both copies of an equivocating node say the same.
        assert_eq!(latent, [("paxos", '6')]);
        assert_eq!(refused, [("swim", '5'), ("swim", '9'), ("paxos", '8')]);
    }

    #[test]
    #[ignore = "slow"]
    fn a_refused_fault_would_not_have_been_activated() {
        let mut refused = 0;
        for (protocol, session) in default_labs() {
            let nodes = session.scenario().nodes;
            for variant in ('1'..='9').flat_map(fault_keys::variants) {
                let fault = (variant.make)(&Target::Node(Address::Node(1)), nodes);
                // Every change of role cites configuration drift, even if no setting differs.
                let is_always_cited = matches!(fault, FaultSpec::DivergentSetting { .. });
                if is_always_cited || session.refusal(&fault).is_none() {
                    continue;
                }
                refused += 1;
                let mut forced = session.clone();
                forced.apply(RunCommand::Inject { fault, heal_after: None });
                forced.advance_to(Instant(4_000_000), u64::MAX);
                let activation = forced.activation_of(forced.faults()[0].0.id);
                assert_eq!(activation, None, "{protocol}: {}", variant.name);
            }
        }
        assert!(refused > 30, "{refused}");
    }

    #[test]
    fn paxos_can_be_partitioned_before_it_has_chosen_a_value() {
        let start = opened("paxos-steady").run.session;
        let lab = pressed(&start, fault_keys::variants('8').next().expect("a default variant"));
        assert!(
            lab.is_ok_and(|lab| lab.run.session.activation_of(lab.run.faults[0].0.id).is_some())
        );
    }

    #[test]
    #[ignore = "slow"]
    fn a_default_cluster_tolerates_the_loss_of_a_zone() {
        for (protocol, session) in default_labs() {
            let lab = pressed(&session, &correlated::ZONE).expect("it has zones");
            let nodes = &lab.run.snapshot.nodes;
            let down = nodes.iter().filter(|node| node.is_crashed()).count();
            // Two-phase commit tolerates no crash, so it only has to keep some nodes.
            let tolerated = usize::from(session.scenario().bound().crashed);
            let most = if tolerated == 0 { nodes.len() / 2 } else { tolerated };
            assert!((1..=most).contains(&down), "{protocol}: {down} of {}", nodes.len());
        }
    }

    #[test]
    #[ignore = "slow"]
    fn a_gray_node_passes_the_health_check_of_a_default_cluster() {
        for (protocol, session) in default_labs().filter(|(_, it)| it.scenario().clients() > 0) {
            let lab = pressed(&session, &gray::NODE).expect("it has clients");
            let gray =
                lab.run.session.targets_of(lab.run.faults[0].0.id).expect("it has a target")[0];
            let (mut passes, mut drops) = (false, false);
            for record in lab.run.session.newest_records().take_while(|it| it.at > session.clock())
            {
                match record.what {
                    EventKind::Delivered { from, detail } => {
                        passes |= from == gray && *detail.kind == PONG;
                    }
                    EventKind::Dropped { detail, .. } => drops |= detail.requested_op().is_some(),
                    EventKind::Client(ClientReport::HealthChanged { .. }) => panic!("{protocol}"),
                    _ => {}
                }
            }
            assert!(passes && drops, "{protocol}: passes {passes}, drops {drops}");
        }
    }

    #[test]
    fn a_correlated_fault_says_so_if_its_domain_is_the_whole_cluster() {
        let notice = opened("pbft-s7-lossy").inject(&correlated::ZONE, &mut NoGuide);
        assert_eq!(notice.as_deref(), Some("All nodes are in one zone, so all are affected."));
    }

    #[test]
    fn new_branch_message_explains_how_to_return() {
        let mut lab = opened("steady");
        assert!(lab.run.session.advance_to(Instant(2_000_000), u64::MAX));
        lab.seek(Seek::Time(Instant(1_000_000)));
        let notice = lab.inject(&crash_stop::HALTING, &mut NoGuide).expect("a future has begun");
        assert!(notice.contains("search for `switch branch`"), "{notice}");
    }

    #[test]
    fn deferred_fault_names_its_resolved_target() {
        let mut lab = opened("steady");
        crash(&mut lab);
        assert!(
            lab.status_line.text.contains("crash the leader permanently. There is no leader yet"),
            "{}",
            lab.status_line.text
        );
        assert!(lab.run.session.advance_to(Instant(1_000_000), u64::MAX));
        lab.heal_all(|_| true, &mut NoGuide);
        lab.refresh();
        let healed = lab.status_line.text.split("F1 healed: crash n").nth(1);
        assert!(healed.is_some(), "{}", lab.status_line.text);
    }

    #[test]
    fn the_next_milestone_is_found_as_far_as_the_next_planned_fault() {
        let mut lab = opened("leader-crash");
        while lab.run.faults.is_empty() {
            assert!(
                lab.status_line.text.is_empty() || lab.run.session.clock() < Instant(5_000_000)
            );
            assert!(lab.next_milestone());
            lab.refresh();
        }
        assert_eq!(lab.run.session.clock(), Instant(5_000_000));
    }
}
