//! The templates that describe a *finding*, which is a report that a checked property was violated.
//!
//! Each row has the property, a headline (a short phrase for the symptom), and the question and the
//! statement that open and close an explanation. The parent module fills in these placeholders:
//!
//! | Placeholder | Meaning |
//! |---|---|
//! | `{who}`, `{other}` | The node, client or key that it is about, and the second node of a pair |
//! | `{number}` | The slot or order that it is about |
//! | `{at}` | The node at which it was found |
//! | `{both}` | The first two nodes of its evidence |
//! | `{leader}`, `{epoch}` | The protocol's words for these |
//! | `{for a while}` | Those words, if the finding has ended since |
//! | `{is}`, `{are}`, `{does}`, `{do}` | Those verbs, in the past tense if it has ended |
//! | `{text}` | The oracle's own text, where that has measurements which the finding lacks |
//! | `{name}` | The name of the violation |

use faultlab_protocols::oracles::Kind;
use faultlab_protocols::oracles::errors::atomic_commit::{in_doubt, outcomes, votes};
use faultlab_protocols::oracles::errors::{
    accountability, agreement, deleted_item_reappears, diverged_log, election_safety, false_alarm,
    false_suspicion, generals_ic1, generals_ic2, gray_failure, impaired_service, integrity,
    lagging_replica, leader_append_only, leader_completeness, log_matching, membership_accuracy,
    no_leader, one_vote_per_term, operators_locked_out, overloaded, proven_misbehaviour,
    repeated_work, stale_leader, stale_write, state_machine_safety, two_leaders,
    unique_prepared_certificate, validity,
};
use faultlab_protocols::oracles::failures::{
    available, durable, latency_slo, linearizable, no_lost_update, no_lost_write, order_delivery,
    regular_register, windowed_slos,
};
use faultlab_protocols::oracles::finding_facts::Evidence;
use faultlab_protocols::oracles::progress::{
    consensus_progress, convergence, eventual_accuracy, eventual_delivery, membership_completeness,
    message_backlog, metastable, strong_completeness, suspects_failing_service,
};

use super::{Context, FailureText, special};

/// The templates for one property.
pub(super) struct Wording {
    pub kind: &'static Kind,
    /// A short phrase for the symptom, which lessons and diagrams also use.
    pub headline: &'static str,
    /// Opens an explanation. Like `statement`, it has no counts, times or request ids.
    pub question: &'static str,
    /// Closes an explanation.
    pub statement: &'static str,
    /// The violation's name with its subject, if the default form does not suit it.
    pub label: Option<&'static str>,
    /// Returns a more specific `headline`, if the evidence allows one.
    pub special_headline: fn(&Evidence<'_>) -> Option<String>,
    /// Improves the question and the statement, if the evidence allows it.
    pub special_statement: fn(&Context<'_>, FailureText) -> FailureText,
}

const fn row(
    kind: &'static Kind,
    headline: &'static str,
    question: &'static str,
    statement: &'static str,
) -> Wording {
    Wording {
        kind,
        headline,
        question,
        statement,
        label: None,
        special_headline: |_| None,
        special_statement: |_, default| default,
    }
}

impl Wording {
    const fn with_label(self, label: &'static str) -> Wording {
        Wording { label: Some(label), ..self }
    }

    const fn with_special_headline(
        self,
        special_headline: fn(&Evidence<'_>) -> Option<String>,
    ) -> Wording {
        Wording { special_headline, ..self }
    }

    const fn with_special_statement(
        self,
        special_statement: fn(&Context<'_>, FailureText) -> FailureText,
    ) -> Wording {
        Wording { special_statement, ..self }
    }
}

pub(super) static TABLE: &[Wording] = &[
    // Reads and writes
    row(
        &linearizable::KIND,
        "stale read of {who}",
        "Why do the reads contradict each other?",
        "no single order of the requests explains what clients read",
    )
    .with_special_headline(special::invented_value)
    .with_special_statement(special::bad_read),
    row(
        &regular_register::KIND,
        "stale read for {who}",
        "Why do the reads contradict each other?",
        "no single order of the requests explains what clients read",
    )
    .with_special_headline(special::invented_value)
    .with_special_statement(special::bad_read),
    row(
        &durable::KIND,
        "an acknowledged write is lost",
        "Why was a write lost?",
        "an acknowledged write is lost",
    )
    .with_special_statement(special::lost_entry),
    row(
        &no_lost_write::KIND,
        "1 acknowledged write is lost",
        "Why was a write lost?",
        "an acknowledged write is lost",
    )
    .with_special_headline(special::lost_writes)
    .with_special_statement(special::lost_in_failover),
    row(
        &no_lost_update::KIND,
        "an acknowledged write is lost",
        "Why was a write lost?",
        "an acknowledged write is lost",
    )
    .with_special_statement(special::lost_write),
    row(
        &order_delivery::KIND,
        "an acknowledged order is lost",
        "Why was an order lost?",
        "an acknowledged order reaches no loyal lieutenant",
    )
    .with_special_statement(special::lost_write),
    row(
        &integrity::KIND,
        "{at} got a corrupt value of {who}",
        "Where does the corrupt value come from?",
        "{at} gets a value of {who} that no client wrote",
    )
    .with_special_statement(special::corrupt_reads),
    row(
        &deleted_item_reappears::KIND,
        "deleted key {who} reappeared",
        "Why did {who} come back?",
        "{who} was deleted, but reappears on {at}",
    ),
    row(
        &stale_write::KIND,
        "{text}",
        "Why was a stale write accepted?",
        "{at} stores data of an old primary over that of a newer one",
    ),
    row(
        &repeated_work::KIND,
        "{text}",
        "Why was a message processed twice?",
        "{at} processes a message of {who} that has been processed before",
    )
    .with_label("{name}")
    .with_special_statement(special::repeated_write),
    // Agreement
    row(
        &agreement::KIND,
        "{both} have conflicting entries",
        "Why do the nodes disagree?",
        "{both} decide different values",
    )
    .with_special_headline(special::second_value)
    .with_special_statement(special::conflicting_successes),
    row(
        &state_machine_safety::KIND,
        "{both} have conflicting entries",
        "Why do the nodes disagree?",
        "{both} decide different values",
    )
    .with_special_headline(special::changed_decision)
    .with_special_statement(special::conflicting_successes),
    row(
        &unique_prepared_certificate::KIND,
        "{both} have conflicting entries",
        "Why do the nodes disagree?",
        "{both} have certificates for different requests in the same slot",
    ),
    row(
        &log_matching::KIND,
        "{both} have conflicting entries",
        "Why do the logs differ?",
        "{both} have different entries up to an entry that they share",
    ),
    row(
        &validity::KIND,
        "{text}",
        "Why was an invalid value decided?",
        "{at} decides a value that no client requested",
    ),
    row(
        &generals_ic1::KIND,
        "{both} decided differently on order {number}",
        "Why did the lieutenants disagree?",
        "{both} decide differently on one order",
    ),
    row(
        &generals_ic2::KIND,
        "a loyal lieutenant departed from order {number}",
        "Why did {at} not obey?",
        "{at} is loyal, but does not obey an order of the loyal commander",
    ),
    row(
        &proven_misbehaviour::KIND,
        "{at} can prove that {who} misbehaved",
        "Why is {who} accused?",
        "{at} can prove that {who} misbehaved",
    ),
    row(
        &accountability::KIND,
        "{text}",
        "Why is the evidence wrong?",
        "the evidence does not identify the nodes that broke the rules",
    ),
    // Leaders and logs
    row(
        &no_leader::KIND,
        "no leader",
        "Why {is} there no {leader}?",
        "the cluster has no {leader}",
    ),
    row(
        &stale_leader::KIND,
        "{who} is a stale leader",
        "Why {does} {who} still act as {leader}?",
        "{who} has been replaced, but still acts as {leader}",
    )
    .with_special_statement(special::stale_leader),
    row(
        &two_leaders::KIND,
        "{who} and {other} both claim to be leader",
        "Why {are} there two leaders?",
        "{who} and {other} both act as {leader}",
    )
    .with_label("{name}: {who}, {other}"),
    row(
        &election_safety::KIND,
        "{text}",
        "Why {are} there two leaders?",
        "{both} both win the same {epoch}",
    ),
    row(
        &one_vote_per_term::KIND,
        "{text}",
        "Why did {at} vote twice?",
        "{at} votes for two candidates in the same {epoch}",
    ),
    row(
        &leader_completeness::KIND,
        "{at} became leader without a committed entry",
        "Why was a committed entry lost?",
        "{at} becomes leader without a committed entry",
    ),
    row(
        &leader_append_only::KIND,
        "{text}",
        "Why did {at} overwrite its log?",
        "{at} removes entries while it is the leader",
    ),
    row(
        &lagging_replica::KIND,
        "{who} lacks acknowledged writes",
        "Why {does} {who} lack data?",
        "{who} lacks acknowledged writes{for a while}",
    ),
    row(
        &diverged_log::KIND,
        "{who} has a divergent log",
        "Why {does} the log of {who} differ?",
        "{who} has entries that conflict with another log",
    ),
    // Transactions
    row(
        &outcomes::AC1,
        "one node committed and another aborted",
        "Why is the transaction not atomic?",
        "{both} end the same transaction differently: one commits and one aborts",
    )
    .with_special_headline(special::split_transaction),
    row(
        &outcomes::AC2,
        "{text}",
        "Why did {at} change its decision?",
        "{at} reverses its decision on a transaction",
    ),
    row(
        &votes::AC3,
        "{text}",
        "Why did {at} commit?",
        "{at} commits without a YES from every participant",
    ),
    row(
        &votes::AC4,
        "{text}",
        "Why did {at} abort?",
        "{at} aborts, although every participant voted YES",
    ),
    row(
        &in_doubt::IN_DOUBT,
        "{who} is in doubt",
        "Why did {who} wait?",
        "{who} is in doubt{for a while}, and keeps its lock meanwhile",
    )
    .with_special_statement(special::unsaved_outcome),
    row(
        &in_doubt::AC5,
        "{who} is in doubt",
        "Why {is} {who} blocked?",
        "{who} can neither commit nor abort its transaction{for a while}",
    )
    .with_special_statement(special::unsaved_outcome),
    row(
        &in_doubt::NON_BLOCKING,
        "{who} is in doubt",
        "Why {is} {who} blocked?",
        "{who} can neither commit nor abort its transaction{for a while}",
    )
    .with_special_statement(special::unsaved_outcome),
    // Failure detection
    row(
        &false_suspicion::KIND,
        "{who} falsely suspects {other}",
        "Why {does} {who} suspect {other}?",
        "{who} suspects {other}, which is alive",
    )
    .with_label("{name} of {other}"),
    row(
        &eventual_accuracy::KIND,
        "{text}",
        "Why {does} {who} suspect {other}?",
        "{who} suspects {other}, which is alive",
    ),
    row(
        &membership_accuracy::KIND,
        "{who} was declared dead while it was running",
        "Why was a live node declared dead?",
        "{who} is declared dead, but is alive",
    ),
    row(
        &membership_completeness::KIND,
        "{text}",
        "Why {is} the crash of {who} not detected?",
        "not every member declares {who} dead in time",
    ),
    row(
        &strong_completeness::KIND,
        "{who} did not detect the crash of {other} in time",
        "Why {is} the crash of {other} not detected?",
        "{who} does not suspect {other} in time",
    ),
    row(
        &suspects_failing_service::KIND,
        "{text}",
        "Why {is} the outage not detected?",
        "requests fail, but no node is suspected",
    ),
    row(
        &gray_failure::KIND,
        "{who} fails requests but passes health checks",
        "Why {does} {who} look healthy?",
        "{who} serves clients badly, but passes the health check of {other}",
    ),
    row(
        &false_alarm::KIND,
        "{text}",
        "Why {does} {who} look unhealthy?",
        "{who} serves its clients, but fails the health check of {other}",
    ),
    // Service
    row(
        &available::KIND,
        "a request from {who} failed",
        "Why did requests fail?",
        "a request fails",
    )
    .with_special_statement(special::aborted_write),
    row(
        &latency_slo::KIND,
        "slow response to {who}",
        "Why was a request slow?",
        "a request of {who} misses the latency SLO",
    ),
    row(&windowed_slos::SERVED, "{text}", "Why did requests fail?", "too many requests fail"),
    row(
        &windowed_slos::WHOLE,
        "{text}",
        "Why were responses incomplete?",
        "clients get incomplete responses",
    ),
    row(
        &windowed_slos::FRESH,
        "{text}",
        "Why were responses stale?",
        "clients get data that is out of date",
    ),
    row(
        &windowed_slos::SLOWDOWN_KIND,
        "{text}",
        "Why were requests slow?",
        "responses take far longer than usual",
    ),
    row(
        &overloaded::KIND,
        "{who}'s queue has filled up",
        "Why {is} {who} overloaded?",
        "{who}'s queue has filled up",
    )
    .with_special_headline(special::exhausted_pool)
    .with_special_statement(special::exhausted_pool_statement),
    row(
        &impaired_service::KIND,
        "{text}",
        "Why {is} {who} impaired?",
        "{who} is running, but not doing its job",
    )
    .with_special_statement(special::impairment),
    row(
        &message_backlog::KIND,
        "{text}",
        "Why {are} messages not processed?",
        "messages in {who} are processed late or not at all",
    )
    .with_special_statement(special::backlog),
    row(
        &operators_locked_out::KIND,
        "{who} cannot reach the system to repair it",
        "Why can the operators not repair it?",
        "{who} cannot start the repair, because its tools depend on a failed service",
    ),
    // Progress
    row(
        &consensus_progress::KIND,
        "{text}",
        "Why {is} there no progress?",
        "requests make no progress{for a while}",
    ),
    row(
        &metastable::KIND,
        "{text}",
        "Why does the system not recover?",
        "requests keep failing after the fault has ended",
    ),
    row(
        &convergence::KIND,
        "{text}",
        "Why {do} the replicas differ?",
        "the replicas do not converge in time",
    ),
    row(
        &eventual_delivery::KIND,
        "{text}",
        "Why did an update not arrive?",
        "an update of {who} does not reach every node in time",
    ),
];
