//! Drops, holds, duplicates and delivers the messages that a script or the user selects.
//!
//! A *rule* is an active script line, such as `drop Accept n1 -> n3` or `crash n1 after 1 Promise`.
//! It selects messages by a `Pattern`. A pattern with a *rank*, as in `#2 Accept n1 -> n3`, selects
//! only that match, counting from 1.
//!
//! Each rule appears in the trace as a fault, which is injected when the rule first acts. The fault
//! of a `drop`, `hold` or `duplicate` rule is healed once the rule has ended and holds no message.

use super::{DirectedRun, Director, HeldByRule, Miss, Rule};
use crate::kernel::Kernel;
use crate::kernel::schedule::pending_event::{Envelope, PendingEvent};
use crate::script::ScriptLine;
use crate::script::{Interception, Pattern, Sentence};
use crate::{
    Address, DropReason, EventId, FaultId, FaultPrimitive, LinkImpairment, MessageSummary,
    NodeSelector, ProcessState, Sim,
};

/// A message that is held or in flight while the clock is stopped.
#[derive(Clone, Copy, Debug)]
pub struct Waiting {
    pub from: Address,
    pub to: Address,
    pub detail: MessageSummary,
    pub sent: EventId,
    pub is_held: bool,
    /// Position in `Director::held` if the message is held, and otherwise in `Director::agenda`.
    index: usize,
}

impl Director {
    /// Lists the waiting messages in the order in which they were sent, which gives their ranks.
    pub fn waiting(&self, world: &dyn Sim) -> Vec<Waiting> {
        let Some(kernel) = Kernel::of(world) else { return Vec::new() };
        let describe = |envelope: &Envelope, index: usize, is_held: bool| {
            let MessageHeader { from, to, detail } = kernel.header(envelope);
            Waiting { from, to, detail, sent: envelope.sent, is_held, index }
        };
        let mut waiting = Vec::new();
        for (index, (_, event)) in self.agenda.iter().enumerate() {
            if let PendingEvent::Deliver(envelope) = event {
                waiting.push(describe(envelope, index, false));
            }
        }
        for (index, envelope) in self.held().enumerate() {
            waiting.push(describe(envelope, index, true));
        }
        waiting.sort_by_key(|message| message.sent);
        waiting
    }
}

impl Rule {
    fn is_crash_due(&self) -> bool {
        let Sentence::CrashAfter { count, .. } = self.script_line.sentence else { return false };
        self.match_count == count
    }
}

/// The sender, recipient and summary of a message, as the trace shows them.
struct MessageHeader {
    from: Address,
    to: Address,
    detail: MessageSummary,
}

impl Kernel {
    fn header(&self, envelope: &Envelope) -> MessageHeader {
        MessageHeader {
            from: self.public_address(envelope.from),
            to: self.public_address(envelope.to),
            detail: self.describe(envelope.payload),
        }
    }
}

impl DirectedRun<'_> {
    /// Removes the waiting message that a pattern selects, or the first if it has no rank.
    fn take(&mut self, pattern: &Pattern) -> Option<Envelope> {
        let waiting = self.director.waiting(self.kernel);
        let mut matching = waiting.iter().filter(|message| {
            pattern.matches(message.from, message.to, &message.detail, self.kernel.naming)
        });
        let found = matching.nth(pattern.rank.unwrap_or(1) as usize - 1)?;
        if found.is_held {
            let HeldByRule { fault, envelope } = self.director.held.remove(found.index);
            self.heal_if_over(fault);
            return Some(envelope);
        }
        let (_, PendingEvent::Deliver(envelope)) = self.director.agenda.remove(found.index)? else {
            return None;
        };
        Some(envelope)
    }

    /// Delivers the waiting message of the pattern's rank, or all matching ones if it has no rank.
    pub(super) fn deliver(&mut self, pattern: &Pattern) -> Result<(), Miss> {
        let mut next = Some(self.take(pattern).ok_or(Miss::NoMessage)?);
        while let Some(envelope) = next {
            self.arrive(envelope);
            next = if pattern.rank.is_none() { self.take(pattern) } else { None };
        }
        Ok(())
    }

    /// Arms a rule. In manual mode, one that names a waiting message acts on it at once.
    pub(super) fn arm(&mut self, script_line: ScriptLine) {
        let named_message = match &script_line.sentence {
            Sentence::Intercept(_, pattern)
                if self.director.is_manual && pattern.rank.is_some() =>
            {
                self.take(pattern)
            }
            _ => None,
        };
        let rule = self.director.rules.len();
        self.director.rules.push(Rule { script_line, match_count: 0, applied: None });

        let Some(envelope) = named_message else { return };
        if let Some(passed) = self.intercept(rule, envelope) {
            self.kernel.queue.push(self.kernel.now, PendingEvent::Deliver(passed));
        }
    }

    /// Processes an event. A message must first pass the rules.
    pub(super) fn process(&mut self, event: PendingEvent) {
        let PendingEvent::Deliver(envelope) = event else {
            return self.kernel.process_pending(event, self.sink);
        };
        let passed = match self.count_against_rules(&envelope) {
            Some(rule) => self.intercept(rule, envelope),
            None => Some(envelope),
        };
        if let Some(envelope) = passed {
            self.arrive(envelope);
        }
    }

    /// Counts a message in every rule whose pattern it matches. Returns the first rule that acts on
    /// it.
    fn count_against_rules(&mut self, envelope: &Envelope) -> Option<usize> {
        let MessageHeader { from, to, detail } = self.kernel.header(envelope);
        let mut first = None;
        for (index, rule) in self.director.rules.iter_mut().enumerate() {
            if let Sentence::Intercept(_, pattern) = &rule.script_line.sentence
                && pattern.matches(from, to, &detail, self.kernel.naming)
            {
                rule.match_count += 1;
                if first.is_none() && pattern.rank.is_none_or(|rank| rank == rule.match_count) {
                    first = Some(index);
                }
            }
        }
        first
    }

    /// Applies the rule at `index` to a message. Returns the message if it should still be
    /// delivered, as the original of a duplicate is.
    fn intercept(&mut self, index: usize, envelope: Envelope) -> Option<Envelope> {
        let Rule { script_line, applied, .. } = self.director.rules[index].clone();
        let fault = script_line.fault_id();
        let Sentence::Intercept(interception, pattern) = script_line.sentence else {
            return Some(envelope);
        };
        let MessageHeader { from, to, .. } = self.kernel.header(&envelope);
        let applied = match applied {
            Some(applied) => applied,
            None => self.announce_on_link(fault, from, to),
        };
        self.director.rules[index].applied = Some(applied);
        self.kernel.count_event(envelope.identity);

        let delayed = Envelope { delayed_by: Some(applied), ..envelope };
        match interception {
            Interception::Drop => {
                let why = DropReason::Fault(fault);
                self.kernel.drop_message(&envelope, why, Some(applied), self.sink);
            }
            Interception::Hold => {
                // Like a lost message, a held one can explain a timeout at either end.
                self.kernel.record_missed_message(to, applied, from);
                self.kernel.record_missed_message(from, applied, to);
                self.director.held.push(HeldByRule { fault, envelope: delayed });
            }
            Interception::Duplicate => {
                let payload = self.kernel.copy_payload(envelope.payload);
                let copy = Envelope { payload, identity: delayed.identity.twin(), ..delayed };
                self.director.held.push(HeldByRule { fault, envelope: copy });
            }
        }
        // A rule with a rank acts only once.
        if pattern.rank.is_some() {
            self.director.rules.remove(index);
            self.heal_if_over(fault);
        }
        (interception == Interception::Duplicate).then_some(envelope)
    }

    /// Records the start of a rule's fault in the trace, without impairing the link.
    fn announce_on_link(&mut self, fault: FaultId, from: Address, to: Address) -> EventId {
        let from = NodeSelector::Only(vec![from]);
        let to = NodeSelector::Only(vec![to]);
        self.announce(
            fault,
            FaultPrimitive::Link { from, to, impairment: LinkImpairment::default() },
        )
    }

    /// Delivers a message, then crashes the receiver if that completes a `crash ... after` rule.
    fn arrive(&mut self, envelope: Envelope) {
        let MessageHeader { to, detail, .. } = self.kernel.header(&envelope);
        self.kernel.process_pending(PendingEvent::Deliver(envelope), self.sink);
        if !to.is_node() || self.process_state(to) == ProcessState::Down {
            return;
        }

        for rule in &mut self.director.rules {
            if let Sentence::CrashAfter { node, name, .. } = &rule.script_line.sentence
                && *node == to
                && self.kernel.naming.refers_to(name, &detail)
            {
                rule.match_count += 1;
            }
        }

        let due: Vec<Rule> =
            self.director.rules.extract_if(.., |rule| rule.is_crash_due()).collect();
        for rule in due {
            self.crash(to, rule.script_line.fault_id());
        }
    }

    /// Ends all rules, and records those that never acted as having matched no message.
    pub(super) fn end_rules(&mut self) {
        self.end_applied_rules();
        for rule in self.director.rules.drain(..) {
            self.director.misses.push((rule.script_line.index, Miss::NoMessage));
        }
    }

    /// Ends the rules that have acted. The others stay, because in manual mode the user enters a
    /// rule before the action that it is meant for.
    pub(super) fn end_applied_rules(&mut self) {
        let applied: Vec<Rule> =
            self.director.rules.extract_if(.., |rule| rule.applied.is_some()).collect();
        for rule in applied {
            self.heal_if_over(rule.script_line.fault_id());
        }
    }

    /// Heals a rule's fault once neither the rule nor any message that it held remains.
    fn heal_if_over(&mut self, fault: FaultId) {
        let has_rule = self.director.rules.iter().any(|rule| rule.script_line.fault_id() == fault);
        if !has_rule && !self.director.holds(fault) {
            self.kernel.heal(fault, self.sink);
        }
    }

    /// Ends the rules of the faults that have been healed, and sends their messages on.
    pub(super) fn release_healed(&mut self) {
        let Kernel { faults, queue, now, .. } = &mut *self.kernel;
        self.director.rules.retain(|rule| {
            rule.applied.is_none() || faults.contains_key(&rule.script_line.fault_id())
        });
        for held in self.director.held.extract_if(.., |held| !faults.contains_key(&held.fault)) {
            queue.push(*now, PendingEvent::Deliver(held.envelope));
        }
    }
}
