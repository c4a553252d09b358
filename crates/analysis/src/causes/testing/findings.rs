//! The check for the sentence of each property that an oracle reports.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_protocols::oracles::{Finding, Subject};
use faultlab_sim::protocol::trace_events::LOCKED_OUT;
use faultlab_sim::{
    Address, CallId, ClientReport, EventId, EventKind, FaultPrimitive, Instant, Op, Outcome,
    ProcessState, ProtocolEvent as E, Role, Slot, Span,
};

use super::sentence::{nodes_in, number_after, requests_in, time_after};
use super::{RawRequest, Trace};

/// A finding, and what its sentence names.
struct Said<'a> {
    trace: &'a Trace,
    finding: &'a Finding,
    text: &'a str,
    /// The last record before the finding.
    at: EventId,
    nodes: Vec<Address>,
    requests: Vec<RawRequest>,
}

fn predicate(property: &str) -> Option<fn(&Said<'_>) -> bool> {
    Some(match property {
        "agreement" | "state machine safety" | "IC1" => |it| it.decisions_conflict(),
        "one certificate a number" => |it| it.certificates_conflict(),
        "IC2" => |it| it.order_is_disobeyed(),
        "validity" => |it| it.decides_unrequested(),
        "election safety" => |it| it.both_have_led(),
        "one vote a term" => |it| it.voted_twice(),
        "leader append-only" => |it| it.leader_truncates(),
        "leader completeness" => |it| it.leader_lacks_entry(),
        "lacks acknowledged data" => |it| it.lacks_named_entry(),
        "durable" => |it| it.acknowledged_entry_is_lost(),
        "diverged log" => |it| it.has_divergent_entry(),
        "log matching" => |it| it.logs_differ(),
        "AC1 agreement" | "AC2 no reversal" => |it| it.outcomes_differ(),
        "AC3 unanimity" => |it| it.has_ended(it.nodes[0], true),
        "AC4 no needless abort" => |it| it.aborts_without_fault(),
        "in doubt" | "AC5 termination" | "non-blocking" => |it| it.is_in_doubt(),
        "false suspicion" => |it| it.suspects_live_node(),
        "accuracy" => |it| it.buries_live_node(),
        "eventual accuracy" => |it| it.has_note(0, |note| *note == E::Suspects(it.nodes[1])),
        "completeness" => |it| it.crash_is_unknown_to_some(),
        "strong completeness" => |it| it.crash_is_noticed_late(),
        "service completeness" => |it| it.nobody_is_suspected(),
        "false alarm" => |it| it.running_node_is_unhealthy(),
        "gray failure" => |it| it.is_judged(true),
        "impaired" | "processed" => |it| it.reports_impairment(),
        "locked out" => |it| it.is_locked_out(),
        "overloaded" => |it| it.reports_overload(),
        "proven culprit" => |it| it.accuses(),
        "accountability" => |it| it.evidence_is_wrong(),
        "integrity" => |it| it.holds_unwritten_value(),
        "resurrection" => |it| it.value_returns(),
        "repeated work" => |it| it.was_sent_twice(),
        "no leader" => |it| it.nobody_leads(),
        "two leaders" => |it| it.both_lead(),
        "stale leader" => |it| it.leads_old_epoch(),
        "stale write" => |it| it.stores_both_epochs(),
        "available" => |it| it.request_fails(),
        "on time" => |it| it.request_is_slow(),
        "linearizable" | "regular" => |it| !it.has_valid_order(),
        "no lost write" => |it| it.successor_lacks_write(),
        "no lost update" => |it| it.no_replica_has_write(),
        "order delivery" => |it| it.order_is_missing(),
        "served" => |it| it.had_so_many(|request| request.is_unanswered() || request.is_rejected()),
        "whole" => |it| it.had_so_many(|request| request.outcome == Some(Outcome::IN_PART)),
        "fresh" => |it| it.had_so_many(|request| request.outcome == Some(Outcome::OLD)),
        "responsive" => |it| it.requests_are_slow(),
        "progress" => |it| it.makes_no_progress(),
        "converges" | "eventual delivery" => |it| it.update_is_missing(),
        "metastable" => |it| it.has_not_recovered(),
        _ => return None,
    })
}

/// Returns whether the trace supports a finding, or `None` if its property has no check.
pub(super) fn check(trace: &Trace, finding: &Finding) -> Option<bool> {
    // A finding from the end of the run cites the record at which the wait began.
    let is_live = trace.get(finding.event).at == finding.at;
    let last = trace.records.partition_point(|record| record.at <= finding.at) as u32 - 1;
    check_at(trace, finding, if is_live { finding.event } else { EventId(last) })
}

/// Like `check`, at any record. Only the sentences about states can become false again.
pub(super) fn check_at(trace: &Trace, finding: &Finding, at: EventId) -> Option<bool> {
    let text = finding.text.as_str();
    let requests = requests_in(text).into_iter().filter_map(|id| trace.requests.get(&id).copied());
    let said =
        Said { trace, finding, text, at, nodes: nodes_in(text), requests: requests.collect() };
    Some(predicate(finding.property)?(&said))
}

impl Said<'_> {
    fn was_sent_twice(&self) -> bool {
        let mut arrivals =
            self.trace.until(self.at).iter().filter(|it| match (&it.what, self.requests.first()) {
                (EventKind::Delivered { from, detail }, Some(write)) => {
                    detail.requested_op() == Some(write.op) && *from == write.id.0
                }
                (EventKind::Delivered { from, .. }, None) => *from == self.nodes[1],
                _ => false,
            });
        arrivals.nth(1).is_some()
    }

    fn decisions_conflict(&self) -> bool {
        self.conflict(|note| match note {
            E::Decided { slot, entry } => Some((*slot, *entry)),
            _ => None,
        })
    }

    fn certificates_conflict(&self) -> bool {
        self.conflict(|note| match note {
            E::Prepared { slot, entry } => Some((*slot, *entry)),
            _ => None,
        })
    }

    fn order_is_disobeyed(&self) -> bool {
        self.conflict(|note| match note {
            E::Decided { slot, entry } | E::Appended { slot, entry } => Some((*slot, *entry)),
            _ => None,
        })
    }

    fn voted_twice(&self) -> bool {
        self.nodes[1..].iter().all(|candidate| {
            self.has_note(0, |note| {
                *note == E::Voted { epoch: self.number("term "), candidate: *candidate }
            })
        })
    }

    fn leader_truncates(&self) -> bool {
        self.has_note(0, |note| matches!(note, E::Truncated { .. }))
            && self.has_led(self.nodes[0], self.number("term "))
    }

    fn leader_lacks_entry(&self) -> bool {
        self.has_led(self.nodes[0], self.number("term ")) && self.lacks_decided_entry()
    }

    fn acknowledged_entry_is_lost(&self) -> bool {
        if self.text.contains("no node has its value") {
            return self.value_is_missing();
        }
        self.is_acknowledged() && (self.text.contains("in its place") || self.lacks_named_entry())
    }

    fn value_is_missing(&self) -> bool {
        let EventKind::Missing(missing) = &self.trace.get(self.at).what else { return false };
        let Op::Write { key, value } = self.requests[0].op else { return false };
        self.is_acknowledged()
            && missing.iter().any(|it| it.key == key && !it.remaining.contains(&value))
    }

    fn outcomes_differ(&self) -> bool {
        [true, false]
            .iter()
            .all(|commit| self.nodes.iter().any(|node| self.has_ended(*node, *commit)))
    }

    fn aborts_without_fault(&self) -> bool {
        self.has_ended(self.nodes[0], false) && self.trace.primitives(self.at).next().is_none()
    }

    fn suspects_live_node(&self) -> bool {
        self.suspects(self.nodes[0], self.nodes[1]) && !self.is_down(0) && self.is_alive_as_said()
    }

    fn buries_live_node(&self) -> bool {
        self.has_note(0, |note| *note == E::DeclaredDead(self.nodes[1])) && self.is_alive_as_said()
    }

    fn crash_is_unknown_to_some(&self) -> bool {
        self.is_down(0)
            && self.trace.nodes().any(|node| {
                !self
                    .trace
                    .notes(node, self.at)
                    .any(|note| *note.1 == E::DeclaredDead(self.nodes[0]))
                    && node != self.nodes[0]
            })
    }

    fn crash_is_noticed_late(&self) -> bool {
        self.is_down(1)
            && self.text.contains("only after") == self.suspects(self.nodes[0], self.nodes[1])
    }

    fn nobody_is_suspected(&self) -> bool {
        self.trace.nodes().all(|by| {
            self.trace.life(by, self.at) == ProcessState::Down
                || self.trace.nodes().all(|of| !self.suspects(by, of))
        })
    }

    fn running_node_is_unhealthy(&self) -> bool {
        self.is_judged(false) && self.trace.life(self.nodes[0], self.at) == ProcessState::Up
    }

    fn reports_impairment(&self) -> bool {
        self.has_note(0, |note| matches!(note, E::Impaired { .. }))
    }

    fn reports_overload(&self) -> bool {
        self.has_note(0, |note| matches!(note, E::Overloaded { .. } | E::PoolExhausted { .. }))
    }

    fn accuses(&self) -> bool {
        self.has_note(
            0,
            |note| matches!(note, E::Accuses { culprit, .. } if *culprit == self.nodes[1]),
        )
    }

    fn both_have_led(&self) -> bool {
        matches!(self.nodes[..], [one, other] if one != other)
            && self.nodes.iter().all(|node| self.has_led(*node, self.number("term ")))
    }

    fn is_locked_out(&self) -> bool {
        let ends = [E::Impaired { by: LOCKED_OUT }, E::Recovered { by: LOCKED_OUT }];
        let latest = self.trace.notes(self.nodes[0], self.at).rfind(|it| ends.contains(it.1));
        latest.is_some_and(|it| {
            *it.1 == ends[0] && !self.trace.has_crashed(self.nodes[0], it.0.id, self.at)
        })
    }

    /// Returns whether an honest node is accused, or else a fork has too few accused nodes.
    fn evidence_is_wrong(&self) -> bool {
        let (mut accused, mut entries) = (BTreeSet::new(), BTreeMap::<_, BTreeSet<_>>::new());
        for (_, note) in self.trace.all_notes(self.at) {
            match note {
                E::Accuses { culprit, .. } => accused.insert(*culprit),
                E::Decided { slot, entry } => {
                    entries.entry(slot).or_default().insert(entry.content)
                }
                _ => false,
            };
        }
        if let [node] = self.nodes[..] {
            return accused.contains(&node) && !self.has_lied(node);
        }
        let (count, has_fork) = (accused.len() as u64, entries.values().any(|it| it.len() > 1));
        has_fork && count == self.number("identifies ") && count < self.number("at least ")
    }

    fn value_returns(&self) -> bool {
        self.versions(self.nodes[0]).windows(2).any(|pair| pair[0] == 0 && pair[1] != 0)
    }

    fn nobody_leads(&self) -> bool {
        self.trace
            .nodes()
            .all(|node| !self.leads(node) || self.text.contains("correct") && self.has_lied(node))
    }

    fn both_lead(&self) -> bool {
        self.leads(self.nodes[0])
            && self.leads(self.nodes[1])
            && self
                .nodes
                .get(2)
                .is_none_or(|old| self.nodes.iter().any(|new| self.epoch(*new) > self.epoch(*old)))
    }

    fn leads_old_epoch(&self) -> bool {
        self.leads(self.nodes[0])
            && self
                .trace
                .roles(self.nodes[1], self.at)
                .any(|role| role.0.is_leader_or_primary() && role.1 > self.epoch(self.nodes[0]))
    }

    fn stores_both_epochs(&self) -> bool {
        [self.number("from epoch "), self.number("one from epoch ")]
            .iter()
            .all(|epoch| self.has_note(0, |note| *note == E::Stored { epoch: *epoch }))
    }

    fn request_fails(&self) -> bool {
        if self.text.contains("rejected") {
            self.requests[0].is_rejected()
        } else {
            self.requests[0].is_unanswered()
        }
    }

    fn request_is_slow(&self) -> bool {
        self.requests[0].latency(self.finding.at) > self.trace.scenario.bounds.on_time
            && self.text.contains("took")
                == self.requests[0].has_ended_in((Instant::ZERO, self.finding.at))
    }

    fn successor_lacks_write(&self) -> bool {
        if self.text.contains("no node has its value") {
            return self.value_is_missing();
        }
        let value = self.requests[0].value();
        let lacks = |note: &E| match note {
            E::Found(all) => all.iter().all(|held| Some(held.value) != value),
            _ => false,
        };
        self.is_acknowledged() && self.has_note(0, lacks)
    }

    fn no_replica_has_write(&self) -> bool {
        if self.text.contains("higher timestamp") {
            let version = |request: &RawRequest| {
                self.trace.all_notes(self.at).find_map(|(_, note)| match note {
                    E::ValueStored(it) if Some(it.value) == request.value() => Some(it.version),
                    _ => None,
                })
            };
            let [lost, older] = [&self.requests[0], &self.requests[1]];
            return self.is_acknowledged()
                && older.precedes(lost)
                && version(older) > version(lost);
        }
        self.is_acknowledged()
            && self
                .trace
                .nodes()
                .all(|node| self.held(node, self.requests[0].op.key()) != self.requests[0].value())
    }

    fn order_is_missing(&self) -> bool {
        let is_order = |note: &E| match note {
            E::Decided { entry, .. } => CallId::of_key(entry.value) == Some(self.requests[0].id),
            _ => false,
        };
        let has_order = |node| self.trace.notes(node, self.at).any(|(_, note)| is_order(note));
        let mut loyal = self.trace.nodes().skip(1).filter(|node| !self.has_lied(*node));
        self.is_acknowledged() && !loyal.any(has_order)
    }

    fn requests_are_slow(&self) -> bool {
        let first_fault = self.trace.applied().next().map(|it| it.0.id);
        let early = self
            .trace
            .client_requests()
            .filter(|it| it.outcome.is_some() && it.ended.map(|it| it.1) < first_fault);
        let latencies: Vec<u64> = early.map(|it| it.latency(self.finding.at).0).collect();
        let tenfold = Span(latencies.iter().sum::<u64>() / latencies.len().max(1) as u64 * 10);
        self.had_so_many(|it| {
            it.latency(self.finding.at) > self.trace.scenario.bounds.on_time.max(tenfold)
                && it.ended.map(|it| it.1) > first_fault
        })
    }

    fn number(&self, phrase: &str) -> u64 {
        number_after(self.text, phrase).unwrap_or_else(|| panic!("no {phrase}in {}", self.text))
    }

    /// Returns whether the node that the sentence names in place `index` has noted such an event.
    fn has_note(&self, index: usize, is_sought: impl Fn(&E) -> bool) -> bool {
        self.trace.notes(self.nodes[index], self.at).any(|(_, note)| is_sought(note))
    }

    fn is_down(&self, index: usize) -> bool {
        self.trace.life(self.nodes[index], self.at) == ProcessState::Down
    }

    fn is_alive_as_said(&self) -> bool {
        let state =
            if self.text.contains("paused") { ProcessState::Paused } else { ProcessState::Up };
        self.trace.life(self.nodes[1], self.at) == state
    }

    fn suspects(&self, by: Address, of: Address) -> bool {
        let mut notes = self.trace.notes(by, self.at).map(|(_, note)| note);
        notes.rfind(|it| [E::Suspects(of), E::Trusts(of)].contains(it)) == Some(&E::Suspects(of))
    }

    fn is_judged(&self, is_healthy: bool) -> bool {
        let Subject::Pair(of, by) = self.finding.subject else { return false };
        let latest = self.trace.until(self.at).iter().rev().find_map(|it| match it.what {
            EventKind::Client(ClientReport::HealthChanged { node, healthy, .. })
                if (node, it.who) == (of, Some(by)) =>
            {
                Some(healthy)
            }
            _ => None,
        });
        latest.unwrap_or(true) == is_healthy
    }

    fn has_lied(&self, node: Address) -> bool {
        self.trace.applied().any(|(.., primitive)| match primitive {
            FaultPrimitive::Lie { node: liars, .. } => liars.members().contains(&node),
            _ => false,
        })
    }

    fn leads(&self, node: Address) -> bool {
        self.trace.role(node, self.at).is_some_and(|(role, _)| role.is_leader_or_primary())
    }

    fn epoch(&self, node: Address) -> u64 {
        self.trace.role(node, self.at).map_or(0, |(_, epoch)| epoch)
    }

    fn has_led(&self, node: Address, epoch: u64) -> bool {
        self.trace
            .roles(node, self.at)
            .any(|it| matches!(it.0, Role::Leader | Role::Primary) && it.1 == epoch)
    }

    /// Returns whether the named nodes have different entries in the finding's slot.
    fn conflict(&self, entry_of: fn(&E) -> Option<(u64, Slot)>) -> bool {
        let notes = self.nodes.iter().flat_map(|node| self.trace.notes(*node, self.at));
        let entries = notes.filter_map(|(_, note)| entry_of(note));
        let entries = entries.filter(|(slot, _)| self.finding.subject == Subject::Slot(*slot));
        entries.map(|(_, it)| (it.value, it.content)).collect::<BTreeSet<_>>().len() > 1
    }

    fn decides_unrequested(&self) -> bool {
        let EventKind::Noted(E::Decided { entry, .. }) = self.trace.get(self.at).what else {
            return false;
        };
        let request = CallId::of_key(entry.value).and_then(|id| self.trace.requests.get(&id));
        request.is_none_or(|it| it.called.1 > self.at || Slot::content_of(it.op) != entry.content)
    }

    fn is_acknowledged(&self) -> bool {
        self.requests[0].outcome == Some(Outcome::Written)
            && self.requests[0].has_ended_in((Instant::ZERO, self.finding.at))
    }

    fn entry(&self, node: Address, slot: u64) -> Option<Slot> {
        self.trace.log(node, self.at).get(&slot).copied()
    }

    fn lacks_decided_entry(&self) -> bool {
        let index = self.number("entry ");
        let own = self.entry(self.nodes[0], index);
        self.trace.all_notes(self.at).any(|(_, note)| {
            matches!(note, E::Decided { slot, entry } if *slot == index && own != Some(*entry))
        })
    }

    fn lacks_named_entry(&self) -> bool {
        let own = self.entry(self.nodes[0], self.number("entry "));
        let named = self.requests.first().map(|request| request.id);
        own.is_none_or(|it| named.is_none() || CallId::of_key(it.value) != named)
            || self.lacks_decided_entry()
    }

    fn has_divergent_entry(&self) -> bool {
        let slot = self.number("index ");
        let own = self.entry(self.nodes[0], slot).filter(|it| it.epoch == self.number("term "));
        own.is_some() && self.trace.nodes().any(|other| self.entry(other, slot) != own)
    }

    fn logs_differ(&self) -> bool {
        let [one, other] = [0, 1].map(|index| self.trace.log(self.nodes[index], self.at));
        let slot = self.number("entry ");
        let appended = |node: Address| {
            let entries = self.trace.notes(node, self.at).filter_map(|(_, note)| match note {
                E::Appended { slot: index, entry } if *index <= slot => Some((*index, *entry)),
                _ => None,
            });
            entries.collect::<BTreeSet<_>>()
        };
        one.range(..=slot).ne(other.range(..=slot))
            || appended(self.nodes[0]) != appended(self.nodes[1])
    }

    fn has_ended(&self, node: Address, is_commit: bool) -> bool {
        self.trace.notes(node, self.at).any(|(_, note)| match note {
            E::TransactionEnded { transaction: it, commit } if *commit == is_commit => {
                self.requests.iter().all(|own| own.id == (it.client, it.serial))
            }
            _ => false,
        })
    }

    fn is_in_doubt(&self) -> bool {
        let mut open = BTreeSet::new();
        // The finding can be raised by the very record that ends the doubt.
        for (_, note) in self.trace.notes(self.nodes[0], EventId(self.at.0 - 1)) {
            match note {
                E::TransactionVoted { transaction, yes: true } => open.insert(*transaction),
                E::TransactionEnded { transaction, .. } => open.remove(transaction),
                _ => false,
            };
        }
        open.iter().any(|it| self.requests.iter().all(|own| own.id == (it.client, it.serial)))
    }

    fn holds_unwritten_value(&self) -> bool {
        let written = match self.trace.get(self.at).what {
            EventKind::Noted(E::ValueStored(it)) => Op::Write { key: it.key, value: it.value },
            EventKind::Client(ClientReport::Returned {
                op,
                outcome: Outcome::Read(Some(value)),
                ..
            }) => Op::Write { key: op.key(), value },
            _ => return false,
        };
        self.trace.requests.values().all(|it| it.op != written || it.called.1 > self.at)
    }

    /// Lists the values that a node has held for the finding's key.
    fn versions(&self, node: Address) -> Vec<u64> {
        let held = self.trace.notes(node, self.at).filter_map(|(_, note)| match note {
            E::ValueStored(it) if self.finding.subject == Subject::Key(it.key) => Some(it.value),
            _ => None,
        });
        held.collect()
    }

    fn held(&self, node: Address, key: u64) -> Option<u64> {
        let latest = self.trace.notes(node, self.at).rev().find_map(|(_, note)| match note {
            E::ValueStored(it) if it.key == key => Some(Some(it.value)),
            E::Found(all) => Some(all.iter().find(|it| it.key == key).map(|it| it.value)),
            _ => None,
        });
        latest.flatten()
    }

    fn update_is_missing(&self) -> bool {
        if let Some(key) = number_after(self.text, " k") {
            let values: BTreeSet<_> = self.trace.nodes().map(|node| self.held(node, key)).collect();
            return values.len() > 1;
        }
        let since = time_after(self.text, "since ").expect("a time") + Span::millis(1);
        !self.trace.all_notes(self.at).any(|(record, note)| match note {
            E::ValueStored(it) if record.at > since && record.who != Some(it.version.1) => {
                let named = if self.text.contains("has received") {
                    record.who
                } else {
                    Some(it.version.1)
                };
                named == Some(self.nodes[0])
                    && matches!(
                        self.trace.cause(record).map(|it| &it.what),
                        Some(EventKind::Delivered { .. })
                    )
            }
            _ => false,
        })
    }

    /// Tries every order of the named requests, and of the writes whose values they read.
    fn has_valid_order(&self) -> bool {
        let cited = |it: &&RawRequest| {
            let own = [Some(it.called.1), it.ended.map(|(_, id)| id)];
            own.into_iter().flatten().any(|id| self.finding.evidence.contains(&id))
        };
        let mut requests: BTreeMap<_, _> =
            self.trace.requests.values().filter(cited).map(|it| (it.id, *it)).collect();
        let read: Vec<Op> = requests
            .values()
            .filter_map(|it| Some(Op::Write { key: it.op.key(), value: it.value()? }))
            .collect();
        let writers = self
            .trace
            .requests
            .values()
            .filter(|it| read.contains(&it.op) && it.value() != Some(0));
        requests.extend(writers.map(|it| (it.id, *it)));
        requests.retain(|_, it| !it.is_rejected());
        can_order(&requests.into_values().collect::<Vec<_>>(), 0)
    }

    /// Recounts `N of the last M`: the window is the last M requests of all, or of one kind or
    /// source.
    fn had_so_many(&self, is_bad: impl Fn(&RawRequest) -> bool) -> bool {
        let counts = |it: &&RawRequest| it.outcome.is_some() || self.finding.property == "served";
        let ended = self.trace.client_requests().filter(counts);
        let ended: BTreeMap<EventId, &RawRequest> =
            ended.filter_map(|it| Some((it.ended?.1, it))).collect();
        let newest = || ended.range(..=self.at).rev().map(|(_, it)| *it);
        let fits = |like: &RawRequest| {
            let window = newest().filter(|it| match self.text.rsplit(' ').next() {
                Some("request") => it.op.key() == like.op.key(),
                Some("source") => it.id.0 == like.id.0,
                _ => true,
            });
            window.take(self.number("last ") as usize).filter(|it| is_bad(it)).count() as u64
                == self.number("")
        };
        newest().next().is_some_and(fits)
    }

    fn makes_no_progress(&self) -> bool {
        let period =
            (time_after(self.text, "since ").expect("a time") + Span::millis(1), self.finding.at);
        let succeeds =
            |it: &&RawRequest| it.outcome.is_some() && !it.is_rejected() && it.has_ended_in(period);
        let kind =
            |it: &RawRequest| if matches!(it.op, Op::Read { .. }) { "read" } else { "write" };
        let stopped =
            self.trace.nodes().filter(|node| self.trace.life(*node, self.at) != ProcessState::Up);
        let stopped: Vec<Address> = stopped.collect();
        let commits = self.trace.all_notes(self.at).any(|(record, note)| {
            record.at >= period.0 && matches!(note, E::TransactionEnded { commit: true, .. })
        });
        let mut successes = self.trace.client_requests().filter(succeeds);
        let progresses = successes.any(|it| self.text.starts_with(kind(it)))
            || commits && self.text.contains("commit");
        !progresses && self.nodes.iter().all(|node| stopped.contains(node))
    }

    fn has_not_recovered(&self) -> bool {
        let period = (Instant(self.finding.at.0.saturating_sub(500_000)), self.finding.at);
        let successes =
            self.trace.client_requests().filter(|it| it.outcome.is_some() && !it.is_rejected());
        successes.filter(|it| it.has_ended_in(period)).count() as u64
            <= number_after(self.text, "only ").unwrap_or(0)
            && !self.trace.primitives(self.at).any(|it| matches!(it, FaultPrimitive::Surge { .. }))
    }
}

/// Returns whether a register that holds `value` can serve the requests in some order that respects
/// real time.
fn can_order(requests: &[RawRequest], value: u64) -> bool {
    requests.is_empty()
        || (0..requests.len()).any(|index| {
            let mut rest = requests.to_vec();
            let next = rest.remove(index);
            let is_possible =
                matches!(next.op, Op::Write { .. }) || next.value().is_none_or(|it| it == value);
            is_possible
                && !rest.iter().any(|other| other.precedes(&next))
                && can_order(&rest, next.value().unwrap_or(value))
        })
}

#[test]
fn every_property_has_a_check() {
    let unchecked = faultlab_protocols::oracles::ORACLES
        .iter()
        .filter(|kind| predicate(kind.property).is_none());
    assert_eq!(unchecked.map(|kind| kind.property).collect::<Vec<_>>(), [""; 0]);
}
