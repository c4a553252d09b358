//! Holds a step to the records that the run has at the moment when the step appears.
//!
//! It shares no code with the readers. `tour_tests` checks the steps that only experiments have.

use std::collections::BTreeSet;

use faultlab_analysis::narration::walkthrough::fact::{Defeat, Harm, Missed, RecoveryKind};
use faultlab_analysis::narration::walkthrough::{Fact, KeyEvent, Walkthrough};
use faultlab_lab::Session;
use faultlab_protocols::oracles::Signal;
use faultlab_sim::{
    Address, ClientReport, DecisionKind as D, DropReason, EventId, EventKind as E, NodeSnapshot,
    Op, Outcome, ProcessState, ProtocolEvent as P, Record, Refusal, Span, WorldSnapshot,
};

struct Step<'a> {
    session: &'a Session,
    /// What the cards show.
    scene: WorldSnapshot,
    record: &'a Record,
    who: Address,
}

pub(crate) fn is_true(session: &Session, walkthrough: &Walkthrough, event: &KeyEvent) -> bool {
    let Some(record) = session.record(event.record()) else { return false };
    let step = Step { session, scene: session.snapshot(), record, who: event.node };
    let checked = step
        .of_requests(&event.fact)
        .or_else(|| step.of_leaders(&event.fact))
        .or_else(|| step.of_nodes(&event.fact));
    record.id < session.next_record()
        && checked.unwrap_or(true)
        && event.at > walkthrough.fault_change.at
}

impl Step<'_> {
    /// Lists the records before the step's own, newest first.
    fn past(&self) -> impl Iterator<Item = &Record> {
        self.session.newest_records().filter(|record| record.id < self.record.id)
    }

    fn card(&self, node: Address) -> &NodeSnapshot {
        &self.scene.nodes[node.index()]
    }

    fn is_up(&self, node: Address) -> bool {
        self.card(node).process_state == ProcessState::Up
    }

    fn decision(&self) -> Option<D> {
        self.record.decision().map(|(_, decision)| decision.kind)
    }

    fn has_decided(&self, is_wanted: impl Fn(D) -> bool) -> bool {
        self.past().any(|record| record.decision().is_some_and(|(_, made)| is_wanted(made.kind)))
    }

    /// Returns the highest commit that a node, or else any node, has learned of.
    fn committed(&self, node: Option<Address>) -> u64 {
        let slots = self.past().chain([self.record]).filter_map(|record| match record.what {
            E::Noted(P::Decided { slot, .. }) if node.is_none() || record.who == node => Some(slot),
            _ => None,
        });
        slots.max().unwrap_or(0)
    }

    fn has_waited(&self, serial: u32, waited: Span) -> bool {
        self.past().any(|record| {
            matches!(record.what, E::Client(ClientReport::Called { call, .. }) if call.serial == serial)
                && record.who == Some(self.who)
                && record.at + waited == self.record.at
        })
    }

    fn is_silent(&self, nodes: &[Address], period: Span) -> bool {
        let mut lately = self.past().take_while(|record| record.at + period > self.record.at);
        !lately.any(|record| {
            matches!(record.what, E::Delivered { from, .. } if nodes.contains(&from))
                && record.who.is_some_and(|who| !nodes.contains(&who))
        })
    }

    /// Returns the number of running peers whose last word on a member is a doubt.
    fn doubters(&self, member: Address) -> usize {
        let mut seen = BTreeSet::new();
        let mut count = 0;
        for record in std::iter::once(self.record).chain(self.past()) {
            if let E::Noted(note @ (P::Suspects(node) | P::DeclaredDead(node) | P::Trusts(node))) =
                &record.what
                && *node == member
                && record.who.is_some_and(|peer| self.is_up(peer) && seen.insert(peer))
            {
                count += usize::from(*note != P::Trusts(member));
            }
        }
        count
    }

    fn of_requests(&self, fact: &Fact) -> Option<bool> {
        let what = &self.record.what;
        Some(match fact {
            Fact::GivesUp { after } => {
                matches!(what, E::Client(ClientReport::Abandoned { call, .. }) if self.has_waited(call.serial, *after))
            }
            Fact::Served { is_write, after, without, .. } => {
                let E::Client(ClientReport::Returned { call, outcome, .. }) = what else {
                    return Some(false);
                };
                let is_served = if *is_write {
                    *outcome == Outcome::Written
                } else {
                    matches!(outcome, Outcome::Read(_))
                };
                is_served && self.has_waited(call.serial, *after) && self.is_silent(without, *after)
            }
            Fact::Rejected => matches!(
                what,
                E::Client(ClientReport::Returned { outcome: Outcome::Refused | Outcome::Busy, .. })
            ),
            Fact::Retries => {
                let E::Sent { detail, .. } = what else { return Some(false) };
                let last = self.past().find(|record| {
                    record.who == Some(self.who)
                        && matches!(record.what, E::Sent { detail: own, .. } | E::Delivered { detail: own, .. } if own.values[0] == detail.values[0])
                });
                last.is_some_and(|last| {
                    matches!(last.what, E::Sent { .. }) && last.at < self.record.at
                })
            }
            Fact::LosesResponse { client } => {
                self.record.who == Some(*client)
                    && matches!(what, E::Dropped { from, detail, .. } if *from == self.who && detail.answers() == Some(Outcome::Written))
            }
            Fact::RecognisesDuplicate => self.decision() == Some(D::IgnoresDuplicate),
            Fact::DropsRequest { client } => {
                self.record.who == Some(self.who)
                    && matches!(what, E::Dropped { from, why: DropReason::Fault(_), .. } if from == client)
            }
            Fact::Responds { client } => {
                matches!(what, E::Sent { to, detail } if to == client && detail.answers() == Some(Outcome::Written))
            }
            Fact::CannotCommit { client } => {
                let has_write = self.past().take(200).any(|record| {
                    matches!(record.what, E::Delivered { from, detail } if from == *client && matches!(detail.requested_op(), Some(Op::Write { .. })))
                });
                has_write && matches!(what, E::Dropped { from, .. } if *from == self.who)
            }
            Fact::VotesWithoutLog { candidate } => {
                matches!(what, E::Noted(P::Voted { candidate: own, .. }) if own == candidate)
                    && self.card(*candidate).status.length < self.committed(None)
            }
            Fact::FillsQueue => matches!(what, E::Dropped { .. }) && self.card(self.who).inbox > 8,
            Fact::AffectsMessage { sent, from, to, harm } => {
                self.is_hit(*sent, [*from, *to], *harm)
            }
            _ => return None,
        })
    }

    fn is_hit(&self, sent: EventId, [from, to]: [Address; 2], harm: Harm) -> bool {
        let sending = self.session.record(sent).expect("a recent message");
        let E::Sent { to: receiver, detail } = sending.what else { return false };
        let what = &self.record.what;
        let is_harmed = match harm {
            Harm::Dropped => matches!(what, E::Dropped { why: DropReason::Fault(_), .. }),
            Harm::Partitioned => {
                self.scene.links.iter().any(|link| link.cut && (link.from, link.to) == (from, to))
            }
            Harm::ReceiverDown => self.card(to).process_state == ProcessState::Down,
            Harm::ReceiverPaused => self.card(to).process_state == ProcessState::Paused,
            Harm::Late(took) => {
                matches!(what, E::Delivered { .. })
                    && sending.at + took == self.record.at
                    && took > self.session.usual_message_delay()
            }
            Harm::Altered => sending.because.iter().any(|cause| {
                self.session
                    .record(cause.id())
                    .is_some_and(|record| matches!(record.what, E::PrimitiveApplied { .. }))
            }),
            Harm::Contradicts { other, .. } => self.past().any(|record| {
                let E::Sent { to, detail: own } = record.what else { return false };
                (record.who, to, own.kind, own.values[0])
                    == (Some(from), other, detail.kind, detail.values[0])
                    && own.values != detail.values
            }),
        };
        is_harmed && sending.who == Some(from) && receiver == to
    }

    fn has_lost(&self, loser: Option<(Address, Defeat)>, won: u64) -> bool {
        let Some((loser, reason)) = loser else { return true };
        let stood = self.past().find_map(|record| match record.what {
            E::Noted(P::Role { role: faultlab_sim::Role::Candidate, epoch })
                if record.who == Some(loser) =>
            {
                Some(epoch)
            }
            _ => None,
        });
        loser != self.who && match reason {
            Defeat::LogBehind => self.has_decided(|kind| kind == D::RefusesVote(loser, Refusal::LogBehind)),
            Defeat::SplitVote => self.has_decided(|kind| {
                matches!(kind, D::SplitsVote(node) | D::RefusesVote(node, Refusal::VotedFor(_)) if node == loser)
            }),
            Defeat::Outbid => stood.is_some_and(|epoch| epoch < won),
            Defeat::TooFewVotes => stood.is_some(),
        }
    }

    fn of_leaders(&self, fact: &Fact) -> Option<bool> {
        let what = &self.record.what;
        let leads =
            |node: Address| self.is_up(node) && self.card(node).status.role.is_leader_or_primary();
        let wins = |won: &u64| matches!(what, E::Noted(P::Role { role, epoch }) if role.is_leader_or_primary() && epoch == won);
        let needed = self.session.quorum(&self.scene).map(|quorum| quorum.needed);
        Some(match fact {
            Fact::MissesLeader { leader } | Fact::FreesLease { holder: leader } => {
                matches!(self.decision(), Some(kind @ D::TimesOut(..)) if kind.peer() == Some(*leader))
            }
            Fact::Elected { loser, epoch, voters, .. } => {
                wins(epoch) && Some(voters.len()) >= needed && self.has_lost(*loser, *epoch)
            }
            Fact::RecoversLog { loser, epoch, promises, .. } => {
                wins(epoch) && Some(*promises) >= needed && self.has_lost(*loser, *epoch)
            }
            Fact::GetsLease { epoch } | Fact::StartsView { epoch } => wins(epoch),
            Fact::TakesTurn => {
                matches!(what, E::Sent { .. }) && self.card(self.who).status.role.is_leading()
            }
            Fact::Commits { slot } => {
                matches!(what, E::Noted(P::Decided { slot: own, .. }) if own == slot)
            }
            Fact::DecidesAnyway { without } => {
                matches!(what, E::Noted(P::Decided { .. }))
                    && self.is_silent(without, Span::millis(2))
            }
            Fact::HasStaleLeader { old } => leads(*old) && leads(self.who),
            Fact::KeepsLeader { leader } => {
                leads(*leader) && matches!(what, E::Delivered { from, .. } if from == leader)
            }
            Fact::DelaysHeartbeat { gap } => {
                let previous = self
                    .past()
                    .find(|record| record.who == self.record.who && record.what == *what);
                previous.is_some_and(|previous| previous.at + *gap == self.record.at)
            }
            Fact::KeepQuorum { running } => {
                running.iter().all(|node| self.is_up(*node)) && Some(running.len()) >= needed
            }
            Fact::NoSideHasQuorum { needed: own } => {
                Some(*own) == needed && self.scene.links.iter().any(|link| link.cut)
            }
            Fact::LacksQuorum { running, .. } => {
                running.iter().all(|node| self.is_up(*node)) && Some(running.len()) < needed
            }
            _ => return None,
        })
    }

    fn of_nodes(&self, fact: &Fact) -> Option<bool> {
        let what = &self.record.what;
        Some(match fact {
            Fact::Decision(kind) => self.decision() == Some(*kind),
            Fact::Violates(finding) => {
                self.session.signals().filter_map(Signal::raised).any(|raised| raised == &**finding)
            }
            Fact::WaitsForDisk => {
                matches!(what, E::Saved { .. }) && self.card(self.who).unsynced > 0
            }
            Fact::Suspects { member, is_running } => {
                let blames = *what == E::Noted(P::Suspects(*member))
                    || self.decision().and_then(D::peer) == Some(*member);
                blames && self.is_up(*member) == *is_running
            }
            Fact::TrustsAgain { member } => {
                *what == E::Noted(P::Trusts(*member)) && self.doubters(*member) == 0
            }
            Fact::AnswersPing => {
                let health = self.past().find_map(|record| match record.what {
                    E::Client(ClientReport::HealthChanged { node, healthy, .. })
                        if node == self.who =>
                    {
                        Some(healthy)
                    }
                    _ => None,
                });
                matches!(self.record.who, Some(Address::Monitor(_))) && health != Some(false)
            }
            Fact::RaisesAlarm { member } => {
                matches!(what, E::Client(ClientReport::HealthChanged { node, healthy: false, .. }) if node == member)
            }
            Fact::LosePower { nodes, .. } => {
                nodes.iter().all(|node| self.card(*node).process_state == ProcessState::Down)
            }
            Fact::SharesBug { .. } => {
                *what == E::StateChanged(ProcessState::Down) && !self.is_up(self.who)
            }
            Fact::RejectsFalseMessage { sender } => {
                matches!(what, E::Noted(P::Contained { from, .. } | P::Accuses { culprit: from, .. }) if from == sender)
            }
            Fact::IsReachable { by } => {
                self.record.who == Some(*by)
                    && matches!(what, E::Delivered { from, .. } if *from == self.who)
            }
            Fact::Returns { how, missed } => self.is_up(self.who) && self.has_missed(*how, *missed),
            Fact::HasCaughtUp { missed: Missed::Commits { last, .. }, .. } => {
                self.card(self.who).status.decided >= *last
            }
            Fact::HasCaughtUp { .. } => {
                matches!(what, E::Noted(P::ValueStored(_) | P::Stored { .. }))
            }
            Fact::EndsDoubt { commits, source } => {
                let mut causes = std::iter::successors(Some(self.record), |record| {
                    self.session.record(record.because.first()?.id())
                });
                let sender = causes.find_map(|record| match record.what {
                    E::Delivered { from, .. } if record.who == Some(self.who) => Some(from),
                    _ => None,
                });
                sender == Some(*source)
                    && matches!(what, E::Noted(P::TransactionEnded { commit, .. }) if commit == commits)
            }
            _ => return None,
        })
    }

    fn has_missed(&self, how: RecoveryKind, missed: Missed) -> bool {
        match missed {
            Missed::Commits { first, last } => {
                let own =
                    if how == RecoveryKind::EmptyDisk { 0 } else { self.committed(Some(self.who)) };
                first == own + 1 && (first..=self.committed(None)).contains(&last)
            }
            Missed::SuspectedBy(peers) => self.doubters(self.who) == peers,
            Missed::Outcome(node) => {
                let mut ended = BTreeSet::new();
                self.past().filter(|record| record.who == Some(node)).any(|record| {
                    match record.what {
                        E::Noted(P::TransactionEnded { transaction, .. }) => {
                            ended.insert(transaction.key());
                            false
                        }
                        E::Noted(P::TransactionVoted { transaction, yes: true }) => {
                            !ended.contains(&transaction.key())
                        }
                        _ => false,
                    }
                })
            }
            Missed::Keys | Missed::Data => {
                let last = self.past().find(|record| {
                    matches!(record.what, E::Noted(P::ValueStored(_) | P::Stored { .. }))
                });
                last.is_some_and(|record| record.who != Some(self.who))
            }
            Missed::Unknown => true,
        }
    }
}
