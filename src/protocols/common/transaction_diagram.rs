//! The diagram that two-phase and three-phase commit share: votes, decisions and locks.

use super::defer_until_durable::DeferredEvents;
use super::diagram::{Cell, Column, Diagram, Fact, Moment, Tone, nodes_that};
use super::topic::Topic;
use super::transaction_participant::{KnownOutcome, Outcomes, Phase, Records};
use crate::sim::event_and_timer_text::short_serial;
use crate::sim::{Address, CallId, EventKind, Op, ProcessState, ProtocolEvent};

const IN_DOUBT: &str = "yes, in doubt";
/// A vote counts only once it is on disk. Until then the participant has promised nothing.
const SAVING: &str = "saving vote";

/// What a commit protocol supplies for its diagram.
pub(crate) struct Transactions<'a> {
    pub coordinator: u16,
    /// The coordinator's undecided transactions.
    pub undecided: Vec<CallId>,
    /// Shows how far the coordinator is with a transaction, if it is still working on it.
    pub progress: &'a dyn Fn(CallId) -> Option<Cell>,
    /// The outcomes that the coordinator has reported to clients.
    pub told: &'a Outcomes,
    pub records: &'a dyn Fn(u16) -> &'a Records,
    /// The events that a participant holds back until its disk has caught up.
    pub unsaid: &'a dyn Fn(u16) -> &'a DeferredEvents,
    /// What the participants do about a transaction whose coordinator is silent.
    pub remedy: &'a dyn Fn(CallId) -> Option<String>,
    pub rule: &'static str,
}

fn outcome(is_commit: bool) -> Cell {
    if is_commit { Cell::of(Tone::Good, "committed") } else { Cell::of(Tone::Bad, "aborted") }
}

/// Lists the proven outcomes of a transaction that is not atomic, each with its node.
fn split(moment: &Moment<'_>) -> impl Iterator<Item = (CallId, u16, bool)> {
    moment.split.iter().filter_map(|id| (moment.record)(*id)).filter_map(|record| {
        match record.what {
            EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, commit }) => {
                Some((transaction, record.who?.node()?, commit))
            }
            _ => None,
        }
    })
}

impl Transactions<'_> {
    fn is_saving_vote(&self, node: u16, transaction: CallId) -> bool {
        (self.unsaid)(node).holds(&ProtocolEvent::TransactionVoted { transaction, yes: true })
    }

    /// Returns a node that committed the transaction and one that aborted it, if both exist.
    fn disagreement(&self, moment: &Moment<'_>, transaction: CallId) -> Option<(u16, u16)> {
        let with = |outcome: KnownOutcome| {
            let mut participants = moment.correct().filter(|node| *node != self.coordinator);
            participants
                .find(|node| (self.records)(*node).outcomes.of(transaction) == outcome)
                .or_else(|| {
                    let commits = outcome == KnownOutcome::Committed;
                    split(moment).find(|it| (it.0, it.2) == (transaction, commits)).map(|it| it.1)
                })
        };
        Some((with(KnownOutcome::Committed)?, with(KnownOutcome::Aborted)?))
    }

    /// Returns the latest attempt of the followed transaction, even if it has not begun.
    fn followed(&self, moment: &Moment<'_>) -> Option<CallId> {
        let topic @ Topic::Request(client, serial) = moment.topic()? else { return None };
        let prepared = moment.all().flat_map(|node| (self.records)(node).prepared.keys().copied());
        let noted = moment.recent().filter_map(|record| match record.what {
            EventKind::Noted(
                ProtocolEvent::TransactionBegan { transaction, .. }
                | ProtocolEvent::TransactionEnded { transaction, .. },
            ) => Some(transaction),
            _ => None,
        });
        if let Some(recent) = prepared.chain(noted).find(|call| topic == (*call).into()) {
            return Some(recent);
        }
        // The nodes remember an outcome for longer than the trace counts as recent.
        let first = CallId { client, serial, attempt: 1 };
        let ended = moment.all().filter_map(|node| self.outcomes(node).last_attempt(first)).max();
        let is_write = matches!(moment.request(), Some((_, Op::Write { .. })));
        is_write.then_some(ended.unwrap_or(first))
    }

    /// Chooses the transaction to show: a recent one with two outcomes, one that is in doubt, or
    /// else the latest.
    fn choose(&self, moment: &Moment<'_>) -> Option<CallId> {
        if let Some((transaction, ..)) = split(moment).next() {
            return Some(transaction);
        }
        let mut ended = moment.recent().filter_map(|record| match record.what {
            EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, .. }) => {
                Some(transaction)
            }
            _ => None,
        });
        if let Some(split) = ended.find(|it| self.disagreement(moment, *it).is_some()) {
            return Some(split);
        }
        let participants = moment.correct().filter(|node| *node != self.coordinator);
        let in_doubt = participants.flat_map(|node| (self.records)(node).prepared.keys().copied());
        let open = in_doubt.chain(self.undecided.iter().copied());
        open.min_by_key(|it| (it.serial, *it)).or_else(|| {
            moment.recent().find_map(|record| match record.what {
                EventKind::Noted(ProtocolEvent::TransactionBegan { transaction, .. }) => {
                    Some(transaction)
                }
                _ => None,
            })
        })
    }

    fn state(&self, moment: &Moment<'_>, node: u16, transaction: CallId) -> Option<Cell> {
        if let Some((.., commits)) = split(moment).find(|it| (it.0, it.1) == (transaction, node)) {
            return Some(outcome(commits));
        }
        if node == self.coordinator {
            let mut own = moment.recent().filter(|it| it.who == Some(Address::Node(node)));
            return (self.progress)(transaction).or_else(|| {
                own.find_map(|record| match record.what {
                    EventKind::Noted(ProtocolEvent::TransactionEnded {
                        transaction: it,
                        commit,
                    }) => (it == transaction).then(|| outcome(commit)),
                    _ => None,
                })
            });
        }
        let records = (self.records)(node);
        match (records.prepared.get(&transaction), records.outcomes.of(transaction)) {
            (Some(_), _) if self.is_saving_vote(node, transaction) => Some(Cell::plain(SAVING)),
            (Some(it), _) if it.phase == Phase::Voted => Some(Cell::plain(IN_DOUBT)),
            (Some(_), _) => Some(Cell::plain("pre-committed")),
            (None, KnownOutcome::Committed) => Some(outcome(true)),
            (None, KnownOutcome::Aborted) => Some(outcome(false)),
            (None, KnownOutcome::Nothing) => Some(Cell::of(Tone::Muted, "not voted")),
            (None, KnownOutcome::Forgotten) => None,
        }
    }

    fn caption(&self, moment: &Moment<'_>, transaction: Option<CallId>) -> String {
        if let Some((committed, aborted)) = transaction.and_then(|it| self.disagreement(moment, it))
        {
            return format!("n{committed} committed this transaction, but n{aborted} aborted it.");
        }
        let waits = |node: &u16| {
            transaction.is_some_and(|it| {
                (self.records)(*node).prepared.contains_key(&it) && !self.is_saving_vote(*node, it)
            })
        };
        let in_doubt: Vec<u16> = moment.correct().filter(waits).collect();
        if in_doubt.is_empty() {
            let is_stalled =
                moment.followed.is_some() && moment.life(self.coordinator) == ProcessState::Down;
            let stall = is_stalled.then(|| {
                format!("New transactions wait for the coordinator n{}.", self.coordinator)
            });
            return stall.unwrap_or_default();
        }
        let nodes = nodes_that(&in_doubt, ["awaits", "await"]);
        let remedy = transaction.and_then(self.remedy).unwrap_or_default();
        format!("{nodes} this decision. {remedy}").trim_end().to_owned()
    }

    fn facts(&self, moment: &Moment<'_>, node: u16, transaction: Option<CallId>) -> Vec<Fact> {
        let state = match transaction.and_then(|it| self.state(moment, node, it)) {
            Some(Cell::Votes { have, needed, label }) => {
                Cell::plain(format!("{have}/{needed} {}", label.trim_start_matches("yes ")))
            }
            Some(Cell::Text(_, text)) if text == IN_DOUBT => Cell::plain("in doubt"),
            // An abort is a correct outcome.
            Some(Cell::Text(Tone::Bad, text)) => Cell::plain(text),
            Some(state) => state,
            None => Cell::of(Tone::Muted, "idle"),
        };
        let (ended, commits) = self.outcomes(node).counts();
        let second = if node == self.coordinator {
            Fact::new("aborts", Cell::plain(ended - commits))
        } else {
            Fact::or_none("locks", self.locks(node, transaction.filter(|_| !moment.is_in_lesson)))
        };
        vec![Fact::new("", state), second, Fact::new("commits", Cell::plain(commits))]
    }

    /// Names the keys that a node has locked for one transaction, or else for all.
    fn locks(&self, node: u16, transaction: Option<CallId>) -> Option<String> {
        let prepared = (self.records)(node).prepared.iter();
        let mut keys = prepared
            .filter(|it| transaction.is_none_or(|own| own == *it.0))
            .map(|it| it.1.write.key);
        keys.next().map(|key| match keys.count() {
            0 => format!("k{key}"),
            more => format!("{} keys", more + 1),
        })
    }

    fn outcomes(&self, node: u16) -> &Outcomes {
        if node == self.coordinator { self.told } else { &(self.records)(node).outcomes }
    }

    pub fn diagram(&self, moment: &Moment<'_>) -> Diagram {
        let transaction = self.followed(moment).or_else(|| self.choose(moment));
        let is_followed = moment.followed.is_some();
        // A lesson has no headline to say that nobody will release these locks.
        let is_stuck = moment.is_in_lesson && moment.life(self.coordinator) == ProcessState::Down;
        let tone = if is_stuck { Tone::Bad } else { Tone::Plain };
        let cells = |node: u16| {
            let locks =
                self.locks(node, transaction.filter(|_| is_followed)).map(|it| Cell::of(tone, it));
            let (ended, commits) = self.outcomes(node).counts();
            let state = transaction.and_then(|it| self.state(moment, node, it));
            let cells = [state, locks].map(|cell| cell.unwrap_or_else(Cell::none));
            cells.into_iter().chain([commits, ended - commits].map(Cell::plain)).collect()
        };
        // The coordinator's row has a square for each participant's vote.
        let votes = moment.nodes.len() - 1 + " yes votes".len();
        let columns = vec![
            Column::new("state", votes.clamp(13, 16)).showing(&[
                "not voted",
                SAVING,
                IN_DOUBT,
                "pre-committed",
                "committed",
                "aborted",
                "#",
            ]),
            if is_followed { Column::new("locks", 9) } else { Column::new("all locks", 6) }
                .showing(&["k#", "# keys"]),
            Column::optional("commits", 3),
            Column::optional("aborts", 3),
        ];
        let name = transaction
            .map(|call| format!("Transaction {} of {}", short_serial(call.serial), call.client));
        Diagram {
            frontier: None,
            topic: transaction.map(Topic::from),
            title: name.unwrap_or_else(|| "No recent transaction".to_owned()),
            body: moment.table(columns, cells),
            caption: self.caption(moment, transaction),
            cards: moment.cards(|node| self.facts(moment, node, transaction)),
            rule: self.rule.to_owned(),
        }
    }
}
