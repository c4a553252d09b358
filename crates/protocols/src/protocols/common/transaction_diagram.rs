//! The diagram that two-phase and three-phase commit share: votes, decisions and locks.
//!
//! It is a table about one transaction, with a row for each node. The last two columns count all of
//! the node's transactions. If n1 is the coordinator, it is roughly:
//!
//! ```text
//!      state           locks  commits  aborts
//! n1   ■□ yes votes    –      6        0
//! n2   yes, in doubt   k1     6        0
//! n3   not voted       –      6        0
//! ```
//!
//! A transaction is *in doubt* at a participant that has voted yes and does not know the outcome.
//! If the screen follows one client request, the table shows that request's transaction.

use faultlab_sim::event_and_timer_text::short_serial;
use faultlab_sim::{CallId, EventKind, Op, ProcessState, ProtocolEvent, Record};

use super::defer_until_durable::DeferredEvents;
use super::diagram::{Cell, Column, Diagram, Fact, Tone, nodes_that};
use super::topic::Topic;
use super::transaction_participant::{KnownOutcome, Outcomes, Phase, Records};
use crate::protocols::common::moment::Moment;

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
    pub reported_outcomes: &'a Outcomes,
    /// Returns a participant's in-doubt transactions and known outcomes.
    pub records: &'a dyn Fn(u16) -> &'a Records,
    /// The events that a participant holds back until its disk has caught up.
    pub deferred_events: &'a dyn Fn(u16) -> &'a DeferredEvents,
    /// Says what the participants do about a transaction whose coordinator is silent.
    pub describe_recovery: &'a dyn Fn(CallId) -> Option<String>,
    /// The protocol's rule, in one sentence.
    pub rule: &'static str,
}

/// A trace record of a node that committed or aborted a transaction.
struct Decision {
    transaction: CallId,
    node: u16,
    is_commit: bool,
}

/// Two nodes that decided the same transaction differently.
struct Disagreement {
    committer: u16,
    aborter: u16,
}

/// Which of a node's locks a cell shows.
#[derive(Clone, Copy)]
enum ShownLocks {
    All,
    HeldBy(CallId),
}

impl ShownLocks {
    fn includes(self, transaction: CallId) -> bool {
        match self {
            ShownLocks::All => true,
            ShownLocks::HeldBy(holder) => holder == transaction,
        }
    }
}

impl Transactions<'_> {
    pub(crate) fn diagram(&self, moment: &Moment<'_>) -> Diagram {
        let transaction =
            self.followed_transaction(moment).or_else(|| self.default_transaction(moment));
        let title = match transaction {
            Some(id) => format!("Transaction {} of {}", short_serial(id.serial), id.client),
            None => "No recent transaction".to_owned(),
        };
        Diagram {
            frontier: None,
            topic: transaction.map(Topic::from),
            title,
            body: moment.table(columns(moment), |node| self.row(moment, node, transaction)),
            caption: self.caption(moment, transaction),
            cards: moment.cards(|node| self.card(moment, node, transaction)),
            rule: self.rule.to_owned(),
        }
    }

    /// Returns the latest attempt of the followed transaction, even if it has not begun.
    fn followed_transaction(&self, moment: &Moment<'_>) -> Option<CallId> {
        let Topic::Request(client, serial) = moment.topic()? else { return None };
        let in_doubt = moment.node_numbers().flat_map(|node| self.prepared_at(node));
        let traced =
            moment.recent_records().filter_map(|record| begun_in(record).or(ended_in(record)));
        let recent = in_doubt.chain(traced).find(|id| id.client == client && id.serial == serial);
        if recent.is_some() {
            return recent;
        }

        // No attempt is in doubt or in the recent trace. A read never has a transaction.
        let is_write = matches!(moment.request(), Some((_, Op::Write { .. })));
        if !is_write {
            return None;
        }
        // The write has either not begun, or ended before the recent trace records. In the latter
        // case, the nodes still remember its last attempt.
        let first_attempt = CallId { client, serial, attempt: 1 };
        let decided = moment
            .node_numbers()
            .filter_map(|node| self.outcomes(node).last_attempt(first_attempt));
        Some(decided.max().unwrap_or(first_attempt))
    }

    /// Chooses the transaction to show if none is followed. In order of preference:
    ///
    /// 1. One that a node committed and another aborted.
    /// 2. The oldest one that is undecided or in doubt.
    /// 3. The one that began last.
    fn default_transaction(&self, moment: &Moment<'_>) -> Option<CallId> {
        if let Some(decision) = conflicting_decisions(moment).next() {
            return Some(decision.transaction);
        }
        let mut ended = moment.recent_records().filter_map(ended_in);
        if let Some(inconsistent) = ended.find(|id| self.disagreement(moment, *id).is_some()) {
            return Some(inconsistent);
        }

        let in_doubt = self.correct_participants(moment).flat_map(|node| self.prepared_at(node));
        let open = in_doubt.chain(self.undecided.iter().copied());
        let oldest_open = open.min_by_key(|id| (id.serial, *id));
        oldest_open.or_else(|| moment.recent_records().find_map(begun_in))
    }

    fn row(&self, moment: &Moment<'_>, node: u16, transaction: Option<CallId>) -> Vec<Cell> {
        let state = transaction.and_then(|id| self.state(moment, node, id));

        let shown_locks = match transaction {
            Some(followed) if moment.is_following() => ShownLocks::HeldBy(followed),
            _ => ShownLocks::All,
        };
        // Locks stay held while the coordinator is down. Highlight them only in a lesson, because
        // elsewhere a line of text on the screen already says so.
        let is_stuck = moment.is_in_lesson && self.is_coordinator_down(moment);
        let lock_tone = if is_stuck { Tone::Bad } else { Tone::Plain };
        let locks = self.locked_keys(node, shown_locks).map(|keys| Cell::of(lock_tone, keys));

        let (ended, commits) = self.outcomes(node).counts();
        vec![
            state.unwrap_or_else(Cell::none),
            locks.unwrap_or_else(Cell::none),
            Cell::plain(commits),
            Cell::plain(ended - commits),
        ]
    }

    /// Lists the facts in a node's box on the screen.
    fn card(&self, moment: &Moment<'_>, node: u16, transaction: Option<CallId>) -> Vec<Fact> {
        let state = match transaction.and_then(|id| self.state(moment, node, id)) {
            Some(state) => shorten_for_card(state),
            None => Cell::of(Tone::Muted, "idle"),
        };
        let (ended, commits) = self.outcomes(node).counts();
        let aborts_or_locks = if node == self.coordinator {
            Fact::new("aborts", Cell::plain(ended - commits))
        } else {
            // A lesson's card shows all of the node's locks, not only those of one transaction.
            let shown_locks = match transaction {
                Some(shown) if !moment.is_in_lesson => ShownLocks::HeldBy(shown),
                _ => ShownLocks::All,
            };
            Fact::or_none("locks", self.locked_keys(node, shown_locks))
        };
        vec![Fact::new("", state), aborts_or_locks, Fact::new("commits", Cell::plain(commits))]
    }

    /// Shows how far a node is with a transaction. Returns `None` if that is not known.
    fn state(&self, moment: &Moment<'_>, node: u16, transaction: CallId) -> Option<Cell> {
        let is_wanted =
            |decision: &Decision| decision.transaction == transaction && decision.node == node;
        // If atomicity is violated, show the decisions that prove it, whatever the node's state is
        // by now.
        if let Some(decision) = conflicting_decisions(moment).find(is_wanted) {
            return Some(decision.cell());
        }
        if node != self.coordinator {
            return self.participant_state(node, transaction);
        }
        if let Some(progress) = (self.progress)(transaction) {
            return Some(progress);
        }
        let decision = moment.recent_records().filter_map(Decision::of).find(is_wanted)?;
        Some(decision.cell())
    }

    fn participant_state(&self, node: u16, transaction: CallId) -> Option<Cell> {
        let records = (self.records)(node);
        if let Some(prepared) = records.prepared.get(&transaction) {
            if self.is_saving_vote(node, transaction) {
                return Some(Cell::plain(SAVING));
            }
            return Some(Cell::plain(match prepared.phase {
                Phase::Voted => IN_DOUBT,
                Phase::PreCommitted => "pre-committed",
            }));
        }
        match records.outcomes.of(transaction) {
            KnownOutcome::Committed => Some(committed_cell()),
            KnownOutcome::Aborted => Some(aborted_cell()),
            KnownOutcome::Nothing => Some(Cell::of(Tone::Muted, "not voted")),
            KnownOutcome::Forgotten => None,
        }
    }

    fn caption(&self, moment: &Moment<'_>, transaction: Option<CallId>) -> String {
        if let Some(transaction) = transaction
            && let Some(problem) = self.describe_problem(moment, transaction)
        {
            return problem;
        }
        if moment.is_following() && self.is_coordinator_down(moment) {
            return format!("New transactions wait for the coordinator n{}.", self.coordinator);
        }
        String::new()
    }

    /// Says which nodes disagree about a transaction, or else which are in doubt about it.
    fn describe_problem(&self, moment: &Moment<'_>, transaction: CallId) -> Option<String> {
        if let Some(Disagreement { committer, aborter }) = self.disagreement(moment, transaction) {
            return Some(format!(
                "n{committer} committed this transaction, but n{aborter} aborted it."
            ));
        }

        let in_doubt: Vec<u16> =
            moment.correct_nodes().filter(|node| self.is_in_doubt(*node, transaction)).collect();
        if in_doubt.is_empty() {
            return None;
        }
        let nodes_await = nodes_that(&in_doubt, ["awaits", "await"]);
        let remedy = (self.describe_recovery)(transaction).unwrap_or_default();
        Some(format!("{nodes_await} this decision. {remedy}").trim_end().to_owned())
    }

    /// Returns a node that committed the transaction and one that aborted it, if both exist.
    fn disagreement(&self, moment: &Moment<'_>, transaction: CallId) -> Option<Disagreement> {
        Some(Disagreement {
            committer: self.node_with_outcome(moment, transaction, KnownOutcome::Committed)?,
            aborter: self.node_with_outcome(moment, transaction, KnownOutcome::Aborted)?,
        })
    }

    /// Finds a node with the given outcome in the participants' state, or else in the trace.
    fn node_with_outcome(
        &self,
        moment: &Moment<'_>,
        transaction: CallId,
        outcome: KnownOutcome,
    ) -> Option<u16> {
        let mut participants = self.correct_participants(moment);
        if let Some(node) =
            participants.find(|node| self.outcomes(*node).of(transaction) == outcome)
        {
            return Some(node);
        }
        let is_commit = outcome == KnownOutcome::Committed;
        conflicting_decisions(moment)
            .find(|decision| decision.transaction == transaction && decision.is_commit == is_commit)
            .map(|decision| decision.node)
    }

    /// Names the key that a node has locked (`k1`), or counts the keys if there are several.
    fn locked_keys(&self, node: u16, shown: ShownLocks) -> Option<String> {
        let in_doubt = (self.records)(node).prepared.iter();
        let mut keys =
            in_doubt.filter(|(id, _)| shown.includes(**id)).map(|(_, prepared)| prepared.write.key);
        let first_key = keys.next()?;
        Some(match keys.count() {
            0 => format!("k{first_key}"),
            others => format!("{} keys", others + 1),
        })
    }

    fn correct_participants(&self, moment: &Moment<'_>) -> impl Iterator<Item = u16> {
        moment.correct_nodes().filter(|node| *node != self.coordinator)
    }

    fn is_coordinator_down(&self, moment: &Moment<'_>) -> bool {
        moment.process_state(self.coordinator) == ProcessState::Down
    }

    /// Lists the transactions on which a node has voted yes, and whose outcome it does not know.
    fn prepared_at(&self, node: u16) -> impl Iterator<Item = CallId> {
        (self.records)(node).prepared.keys().copied()
    }

    fn is_in_doubt(&self, node: u16, transaction: CallId) -> bool {
        (self.records)(node).prepared.contains_key(&transaction)
            && !self.is_saving_vote(node, transaction)
    }

    fn is_saving_vote(&self, node: u16, transaction: CallId) -> bool {
        (self.deferred_events)(node)
            .contains(&ProtocolEvent::TransactionVoted { transaction, yes: true })
    }

    fn outcomes(&self, node: u16) -> &Outcomes {
        if node == self.coordinator {
            self.reported_outcomes
        } else {
            &(self.records)(node).outcomes
        }
    }
}

/// Lists the table's columns. The numbers are widths, and `showing` lists the texts that a column
/// can contain, with `#` for a number.
fn columns(moment: &Moment<'_>) -> Vec<Column> {
    const STATE_WIDTH_MIN: usize = IN_DOUBT.len();
    const STATE_WIDTH_MAX: usize = 16;

    // The coordinator's row has a square for each participant's vote.
    let votes_width = moment.nodes.len() - 1 + " yes votes".len();
    let state = Column::new("state", votes_width.clamp(STATE_WIDTH_MIN, STATE_WIDTH_MAX));
    let locks =
        if moment.is_following() { Column::new("locks", 9) } else { Column::new("all locks", 6) };
    vec![
        state.showing(&[
            "not voted",
            SAVING,
            IN_DOUBT,
            "pre-committed",
            "committed",
            "aborted",
            "#",
        ]),
        locks.showing(&["k#", "# keys"]),
        Column::optional("commits", 3),
        Column::optional("aborts", 3),
    ]
}

/// Shortens a cell of the state column to fit a card: `1/2 votes`, `in doubt`.
fn shorten_for_card(state: Cell) -> Cell {
    match state {
        Cell::Votes { have, needed, label } => {
            Cell::plain(format!("{have}/{needed} {}", label.trim_start_matches("yes ")))
        }
        Cell::Text(_, text) if text == IN_DOUBT => Cell::plain("in doubt"),
        // Do not show `aborted` as an error on the card, because an abort is a correct outcome.
        Cell::Text(Tone::Bad, text) => Cell::plain(text),
        other => other,
    }
}

fn committed_cell() -> Cell {
    Cell::of(Tone::Good, "committed")
}

fn aborted_cell() -> Cell {
    Cell::of(Tone::Bad, "aborted")
}

/// Lists the decisions that prove a violation of atomicity, if there is one.
fn conflicting_decisions(moment: &Moment<'_>) -> impl Iterator<Item = Decision> {
    moment.atomicity_evidence.iter().filter_map(|id| (moment.record)(*id)).filter_map(Decision::of)
}

impl Decision {
    fn of(record: &Record) -> Option<Decision> {
        let EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, commit }) = record.what
        else {
            return None;
        };
        Some(Decision { transaction, node: record.who?.node()?, is_commit: commit })
    }

    fn cell(&self) -> Cell {
        if self.is_commit { committed_cell() } else { aborted_cell() }
    }
}

/// Returns the transaction that begins in a trace record.
fn begun_in(record: &Record) -> Option<CallId> {
    match record.what {
        EventKind::Noted(ProtocolEvent::TransactionBegan { transaction, .. }) => Some(transaction),
        _ => None,
    }
}

/// Returns the transaction that commits or aborts in a trace record.
fn ended_in(record: &Record) -> Option<CallId> {
    match record.what {
        EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, .. }) => Some(transaction),
        _ => None,
    }
}
