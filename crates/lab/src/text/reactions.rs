//! Says what a node does with a message: "n2 appends entry 7 from n1".
//!
//! A protocol's handler reports this as a `Reaction`, and this module has the sentence for each. An
//! *epoch* is the protocol's term, ballot or view.

use std::cmp::Ordering;

use faultlab_sim::{AcceptedValue, Address, Counted, Reaction, Reason, Terminology, Until};
use faultlab_support::english;

use super::decisions;
use super::values::ValueNames;

/// A message at its receiver.
pub(crate) struct Arrival<'a> {
    pub receiver: Address,
    pub from: Address,
    /// The message's name: `Accept`, `vote granted`.
    pub name: &'a str,
    /// The value, request or block that the message carries.
    pub carried: Option<&'a str>,
    pub terms: &'a Terminology,
    pub values: &'a ValueNames,
}

impl Arrival<'_> {
    /// Says what the receiver does, without a capital or a full stop.
    #[expect(clippy::too_many_lines, reason = "one sentence for each reaction")]
    pub(crate) fn sentence(&self, reaction: Reaction) -> String {
        use Reaction as R;
        let Arrival { receiver, from, name, terms, values, .. } = *self;
        let carried_or = |default| self.carried.unwrap_or(default);

        let action = match reaction {
            R::Counts { counted: what, have, needed } => {
                return self.quorum_progress(what, have, needed);
            }
            R::Ignores(why) => format!("ignores the \"{name}\" of {from}: {}", self.reason(why)),
            R::Keeps(Until::CaughtUp) => {
                format!("is behind {from}, so it cannot use the \"{name}\" yet")
            }
            R::Keeps(Until::Ordered) => {
                format!("keeps the request of {from} until it can be ordered")
            }
            R::Keeps(Until::Proposed) => {
                format!("keeps the vote of {from}, but lacks the proposal that it is for")
            }
            R::HelpsCatchUp => format!("checks whether {from} lacks anything that it has"),
            R::CatchesUp => format!("takes what it lacks from what {from} has decided"),
            R::AsksToCatchUp => format!("finds that it is behind {from}"),
            R::HearsLeader => {
                format!("hears from the leader {from}, so it resets its election timer")
            }

            R::HasEntries => format!("has the entries from {from} already"),
            R::NotesAck => format!("notes the ack of {from}"),

            R::GrantsVote { epoch } => format!("votes for {from}{}", terms.within(epoch)),
            R::GrantsPreVote => {
                format!("would vote for {from}, and says so without changing its term")
            }
            R::NotesVote => format!("gets the vote of {from}"),
            R::NotesRefusal => format!("learns that {from} has refused to vote for it"),
            R::Appends { first, last } if first == last => {
                format!("appends entry {first} from {from}")
            }
            R::Appends { first, last } => format!("appends entries {first} to {last} from {from}"),
            R::LogDiffers { index, is_missing: true } => {
                format!(
                    "has no entry {index}, which {from} expects it to have, so it rejects the message"
                )
            }
            R::LogDiffers { index, is_missing: false } => {
                format!(
                    "has an entry {index} of another term than {from} has, so it rejects the message"
                )
            }
            R::NotesMatch { index: 0 } => format!("notes that {from} follows it"),
            R::NotesMatch { index } => format!("notes that {from} has its log up to entry {index}"),
            R::KeepsMatch { index } => {
                format!("already has a higher ack from {from}, for entry {index}, and keeps that")
            }
            R::BacksUp { next } => {
                format!("learns that the log of {from} differs, so it goes back to entry {next}")
            }
            R::Orders { index } => {
                format!("puts {} at position {index} of its log", carried_or("the request"))
            }
            R::OrdersAgain { index, earlier, is_applied_once } => format!(
                "has {} at position {earlier} already, and puts it at {index} too{}",
                carried_or("the request"),
                if is_applied_once { ", but will apply it once" } else { "" }
            ),
            R::Refuses { message_epoch: stale, node_epoch: current } => format!(
                "has seen epoch {current}, so it refuses the \"{name}\" of {from} from epoch {stale}"
            ),
            R::ComparesTimestamps { held, is_newer, is_tie } => {
                let stored = values.name(held);
                let new = carried_or("the new value");
                let action = if is_newer {
                    format!("replaces {stored} with {new}")
                } else {
                    format!("ignores {new} and keeps {stored}")
                };
                let why = if is_tie {
                    ": their timestamps tie, and the higher node number wins"
                } else {
                    ", which has the higher timestamp"
                };
                format!("{action}{why}")
            }
            R::ConfirmsLeadership => {
                "checks that it still leads before it answers the read".to_owned()
            }

            R::StartsBallot(ballot) => format!("starts ballot {ballot} for the request of {from}"),
            R::Promises { ballot, accepted: None } => {
                format!("promises to refuse ballots below {ballot}, and has accepted nothing yet")
            }
            R::Promises { ballot, accepted: Some(AcceptedValue { value, ballot: since }) } => {
                format!(
                    "promises to refuse ballots below {ballot}, and reports that it accepted {} in ballot {since}",
                    values.name(value)
                )
            }
            R::PromisesSlots { ballot, reported } => format!(
                "promises to refuse ballots below {ballot}, and reports {}",
                english::count(reported, "accepted slot")
            ),
            R::Accepts { ballot, slot } => {
                let slot = slot.map_or_default(|slot| format!(" for slot {slot}"));
                format!("accepts {}{slot} in ballot {ballot}", carried_or("the value"))
            }
            R::Learns { slot: None } => {
                format!("learns from {from} that {} is chosen", carried_or("a value"))
            }
            R::Learns { slot: Some(slot) } => {
                format!("learns from {from} that slot {slot} is chosen")
            }
            R::FillsGap { slot } => {
                format!("finds no value for slot {slot} in its promises, so it proposes a no-op")
            }

            R::BeginsTransaction => {
                format!("begins a transaction for {}", carried_or("the request"))
            }
            R::VotesYes => {
                "locks the key and votes yes, so it may no longer decide alone".to_owned()
            }
            R::VotesNo => "votes no, and aborts".to_owned(),
            R::RepeatsVote => {
                "has seen this transaction before, so it repeats its answer".to_owned()
            }
            R::AbortsOnNo => format!("aborts the transaction, because {from} votes no"),
            R::PreCommits => "learns that all have voted yes, and is now pre-committed".to_owned(),
            R::Applies { commit } => {
                format!(
                    "learns the outcome from {from}, and {}",
                    if commit { "commits" } else { "aborts" }
                )
            }
            R::NeedsNoOutcome => {
                "is not in doubt about this transaction, so nothing changes".to_owned()
            }
            R::TellsOutcome(Some(commit)) => {
                let outcome = if commit { "committed" } else { "aborted" };
                format!("tells {from} that the transaction is {outcome}")
            }
            R::TellsOutcome(None) => {
                format!("tells {from} that it does not know the outcome either")
            }
            R::AbortsUnvoted => format!("has not voted yet, so it aborts and tells {from}"),
            R::TellsState { is_pre_committed } => {
                format!(
                    "tells {from} that it is {}pre-committed",
                    if is_pre_committed { "" } else { "not " }
                )
            }
            R::YieldsToBackup => format!("leaves the decision to {from}, which has taken over"),
            R::NotesDoubt => format!("learns that {from} does not know the outcome either"),

            R::GrantsLease { epoch } => format!("grants {from} the lease, with epoch {epoch}"),
            R::RenewsLease => format!("renews the lease of {from}"),
            R::DeniesLease => format!("denies {from} the lease, which is not free"),
            R::TakesLease { epoch } => format!("gets the lease, with epoch {epoch}"),
            R::ExtendsLease => "has its lease extended".to_owned(),
            R::NotesDenial { steps_down: true } => {
                format!("learns from {from} that its lease is over, so it steps down")
            }
            R::NotesDenial { steps_down: false } => "does not get the lease".to_owned(),
            R::Fences { epoch } => format!("follows {from} in epoch {epoch}, and reports its data"),
            R::Stores { is_newer: true } => {
                format!("stores {} from {from}", carried_or("the data"))
            }
            R::Stores { is_newer: false } => {
                format!("keeps its own data, as that of {from} is no newer")
            }
            R::Replicates => format!("stores {}", carried_or("the write")),
            R::ConfirmsPrimary => format!("confirms that it takes {from} for the primary"),

            R::AsksReplicas => {
                format!("coordinates the request of {from}, and first asks what the replicas have")
            }
            R::Reports(Some(value)) => format!("tells {from} that it has {}", values.name(value)),
            R::Reports(None) => format!("tells {from} that it has no value"),
            R::NotesLateReply => format!("had enough replies before that of {from}"),
            R::Compares { differs: true } => {
                format!("compares its data with the digest of {from}, and finds a difference")
            }
            R::Compares { differs: false } => {
                format!("compares its data with the digest of {from}, and has nothing to exchange")
            }
            R::Sends(items) => format!("has {} for {from}", english::count(items, "update")),
            R::NotesFeedback { was_known: true } => {
                format!("learns that {from} knew its rumour already")
            }
            R::NotesFeedback { was_known: false } => {
                format!("learns that its rumour was news to {from}")
            }

            R::AcceptsProposal => match self.carried {
                Some(proposal) => format!("gets the proposal {proposal} from {from}"),
                None => format!("gets a proposal from {from}"),
            },
            R::AcceptsCertificate => {
                format!("gets proof that a quorum has voted for {}", carried_or("the block"))
            }
            R::ChecksEvidence => {
                format!("compares the votes that {from} has sent with those that it has")
            }
            R::IsPastHeight => format!(
                "has decided that height already, so the \"{name}\" of {from} does not count"
            ),
            R::JoinsView(view) => {
                format!("sees that a correct node must want view {view}, so it asks for it too")
            }
            R::EntersView(view) => format!("checks the proof from {from}, and enters view {view}"),

            R::GivesOrder => format!("turns the request of {from} into an order"),
            R::NotesOrder { relays: false, tally: Some(tally) } => format!(
                "hears \"{}\" from {from}, and now has {}",
                carried_or("the order"),
                decisions::orders(tally)
            ),
            R::NotesOrder { relays: true, .. } => {
                format!("notes \"{}\" from {from}, and passes it on", carried_or("the order"))
            }
            R::NotesOrder { relays: false, .. } => {
                format!("notes that {from} reports \"{}\"", carried_or("the order"))
            }

            R::AnswersPing => format!("answers the ping of {from}"),
            R::ProbesFor { target } => format!("pings n{target} for {from}"),
            R::ForwardsAck { to } => format!("passes the ack of {from} on to n{to}"),
            R::EndsProbe { target } if from == Address::Node(target) => {
                format!("gets the ack of {from}, so its probe succeeds")
            }
            R::EndsProbe { target } => {
                format!("gets the ack of n{target} through {from}, so its probe succeeds")
            }
            R::NotesHeartbeat => format!("notes when the heartbeat of {from} arrived"),
        };
        format!("{receiver} {action}")
    }

    /// Says why the receiver ignores the message.
    fn reason(&self, reason: Reason) -> String {
        let Arrival { receiver, from, terms, .. } = *self;
        let text = match reason {
            Reason::OldEpoch { message_epoch: stale, node_epoch: current } => {
                return format!(
                    "it belongs to {}, and {receiver} has reached {}",
                    terms.epoch(stale),
                    terms.epoch(current)
                );
            }
            Reason::NoLonger(role) => return format!("it is no longer the {}", terms.role(role)),
            Reason::Invalid => {
                return format!("{from} may not send that, or its proof is not valid");
            }
            Reason::Superseded => "it follows a later coordinator",
            Reason::ViewBegun => "that view has begun already",
            Reason::NotWaiting => "it is not waiting for one any more",
            Reason::HasQuorum => "it has had enough of them already",
            Reason::Known => "it tells it nothing new",
            Reason::TooLate => "its deadline has passed",
            Reason::OutOfRange => "it is outside the part of the log that it works on",
            Reason::Unknown => "it does not have what the message is about",
            Reason::Conflicts => "it has a different one from the same round",
            Reason::InProgress => "it is working on that request already",
            Reason::Full => "it has too many open requests",
            Reason::Undecided => "it does not know the outcome",
            Reason::Recovering => "it has restarted since this began",
        };
        text.to_owned()
    }

    /// Says how far the message brings the receiver towards a quorum.
    fn quorum_progress(&self, kind: Counted, have: u16, needed: u16) -> String {
        let Arrival { receiver, from, .. } = *self;
        // Name the value only for messages that vote for one: "acceptances for A". A promise or a
        // reply may carry a value without supporting it.
        let is_for_value = !matches!(
            kind,
            Counted::Promises
                | Counted::Replies
                | Counted::ViewChanges
                | Counted::NewViews
                | Counted::Timeouts
        );
        let counted = match self.carried {
            Some(value) if is_for_value => format!("{} for {value}", plural(kind)),
            _ => plural(kind).to_owned(),
        };

        match have.cmp(&needed) {
            Ordering::Less => {
                format!(
                    "with {from}, {receiver} has {have} of the {needed} {counted} that it needs"
                )
            }
            Ordering::Equal if needed > 1 => {
                format!("with {from}, {receiver} has the {needed} {counted} that it needs")
            }
            Ordering::Equal => {
                format!("{from} is the only node that {receiver} needs to hear from")
            }
            Ordering::Greater => {
                format!("with {from}, {receiver} has {have} {counted}, of which it needed {needed}")
            }
        }
    }
}

const fn plural(kind: Counted) -> &'static str {
    match kind {
        Counted::Votes => "votes",
        Counted::Promises => "promises",
        Counted::Acceptances => "acceptances",
        Counted::YesVotes => "yes votes",
        Counted::Acks => "acks",
        Counted::Replies => "replies",
        Counted::Prepares => "matching prepares",
        Counted::Commits => "matching commits",
        Counted::Prevotes => "prevotes",
        Counted::Precommits => "precommits",
        Counted::Checkpoints => "matching checkpoints",
        Counted::ViewChanges => "ViewChange messages",
        Counted::NewViews => "NewView messages",
        Counted::Timeouts => "Timeout messages",
    }
}
