//! Links each scored question of the course to other questions that test the same point.
//!
//! Those come from the *bank* of questions that `faultlab review` uses. A learner who has failed a
//! lesson is asked the ones that are linked to the questions they missed.

use super::format::Beat;

pub(super) struct Link {
    pub lesson: &'static str,
    /// The name of the lesson's question.
    pub beat: &'static str,
    /// The names of the bank's questions, nearest first. They may belong to an earlier lesson.
    pub questions: &'static [&'static str],
}

const fn link(
    lesson: &'static str,
    beat: &'static str,
    questions: &'static [&'static str],
) -> Link {
    Link { lesson, beat, questions }
}

pub(super) const LINKS: &[Link] = &[
    link("fault-error-failure", "disk", &["01-checksum"]),
    link("fault-error-failure", "which", &["01-battery"]),
    link("fault-error-failure", "defence", &["01-testing"]),
    link("fault-error-failure", "stage", &["01-repaired", "fault-error-failure"]),
    link("dead-or-silent", "which", &["02-silence"]),
    link("dead-or-silent", "obey", &["02-old-term"]),
    link("dead-or-silent", "yield", &["02-old-term"]),
    link("dead-or-silent", "design", &["02-one-vote", "02-old-term"]),
    link("how-long", "surprise", &["03-phi"]),
    link("how-long", "clock-jump", &["03-clock"]),
    link("how-long", "every-delay", &["03-flp"]),
    link("only-paused", "who", &["04-storage"]),
    link("only-paused", "whose", &["04-storage"]),
    link("only-paused", "aws", &["04-storage"]),
    link("restarted", "keep", &["05-relearn"]),
    link("restarted", "rejoin", &["05-new-disk", "02-gap"]),
    link("restarted", "window", &["05-order"]),
    link("no-answer", "report", &["06-count", "06-tcp"]),
    link("no-answer", "tcp", &["06-tcp", "06-count"]),
    link("no-answer", "where", &["06-between", "06-name-the-class"]),
    link("split", "even", &["07-small-side", "mechanism-partition"]),
    link("split", "seat", &["07-both", "mechanism-partition"]),
    link("split", "deaf", &["07-choose-the-mechanism"]),
    link("worse-than", "forgot", &["08-choose-the-mechanism"]),
    link("worse-than", "covered", &["08-which-lost"]),
    link("worse-than", "narrowest", &["08-imitate", "08-narrower"]),
    link("all-green", "traffic", &["09-traffic"]),
    link("all-green", "suspect", &["09-source"]),
    link("all-green", "class", &["09-name-leak", "09-name-pause"]),
    link("what-if-it-lies", "tell", &["10-relay", "10-checksum"]),
    link("what-if-it-lies", "size", &["10-crashes"]),
    link("what-if-it-lies", "seven", &["mechanism-byzantine", "10-seven"]),
    link("what-if-it-lies", "worth-it", &["mechanism-byzantine"]),
    link("five-copies", "tenth", &["11-chance"]),
    link("five-copies", "weak-spot", &["11-placement", "class-correlated"]),
    link("five-copies", "leap-day", &["class-correlated"]),
    link("still-down", "busy", &["12-queue"]),
    link("still-down", "attempts", &["12-attempts"]),
    link("still-down", "dynamo", &["mechanism-overload"]),
    link("which-protocol", "lock", &["13-choose"]),
    link("which-protocol", "both-sides", &["13-offline"]),
    link("which-protocol", "mechanism", &["mechanism-timing"]),
    link("facebook", "audit", &["01-battery"]),
    link("facebook", "class", &["14-exit-class"]),
    link("facebook", "cached", &["14-ttl"]),
    link("facebook", "lockout", &["14-runbook", "14-rollback"]),
    link("facebook", "prevent", &["14-stages", "14-rollback"]),
];

/// Returns the names of the bank's questions on the point of a beat, nearest first.
pub(super) fn same_point(lesson: &str, beat: &Beat) -> &'static [&'static str] {
    let Beat::Ask { name, .. } = beat else { return &[] };
    let found = LINKS.iter().find(|link| link.lesson == lesson && link.beat == name);
    found.map_or(&[], |link| link.questions)
}
