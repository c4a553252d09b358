//! The built-in lessons and exercises, as text. `faultlab-course` reads and plays them.
//!
//! [`LESSONS`] lists them, and its first [`COURSE`] entries are the course. Start with
//! `l01-fault-error-failure.ron`.
//!
//! This folder is a crate so that its files are part of a package.

/// The built-in lessons in course order, as pairs of name and source text.
pub static LESSONS: &[(&str, &str)] = &[
    ("fault-error-failure", include_str!("l01-fault-error-failure.ron")),
    ("dead-or-silent", include_str!("l02-crash-stop.ron")),
    ("how-long", include_str!("l03-failure-detectors.ron")),
    ("only-paused", include_str!("l04-timing-and-fencing.ron")),
    ("restarted", include_str!("l05-crash-recovery.ron")),
    ("no-answer", include_str!("l06-omission.ron")),
    ("split", include_str!("l07-partitions.ron")),
    ("worse-than", include_str!("l08-failure-models.ron")),
    ("all-green", include_str!("l09-gray-failures.ron")),
    ("what-if-it-lies", include_str!("l10-byzantine-failures.ron")),
    ("five-copies", include_str!("l11-correlated-failures.ron")),
    ("still-down", include_str!("l12-overload.ron")),
    ("which-protocol", include_str!("l13-choosing-a-protocol.ron")),
    ("facebook", include_str!("l14-facebook.ron")),
    ("silence-five", include_str!("b01-silence-five.ron")),
    ("one-deaf-leader", include_str!("b02-one-deaf-leader.ron")),
    ("old-value", include_str!("b03-old-value.ron")),
    ("forgotten-write", include_str!("b04-forgotten-write.ron")),
    ("one-traitor", include_str!("b05-one-traitor.ron")),
    ("silence-the-strong", include_str!("b06-silence-the-strong.ron")),
    ("leave-them-waiting", include_str!("b07-leave-them-waiting.ron")),
    ("write-from-the-past", include_str!("b08-write-from-the-past.ron")),
    ("spread-a-mistake", include_str!("b09-spread-a-mistake.ron")),
    ("one-blink", include_str!("b10-one-blink.ron")),
    ("name-silence", include_str!("n01-silence.ron")),
    ("name-old-leader", include_str!("n02-old-leader.ron")),
    ("name-deaf", include_str!("n03-deaf.ron")),
    ("name-half-green", include_str!("n04-half-green.ron")),
    ("name-two-stories", include_str!("n05-two-stories.ron")),
    ("name-lost-writes", include_str!("n06-lost-writes.ron")),
    ("name-wrong-values", include_str!("n07-wrong-values.ron")),
    ("name-no-successor", include_str!("n08-no-successor.ron")),
    ("name-two-at-once", include_str!("n09-two-at-once.ron")),
    ("name-busy-database", include_str!("n10-busy-database.ron")),
    ("bad-disk", include_str!("b11-bad-disk.ron")),
    ("break-false-suspicion", include_str!("b12-false-suspicion.ron")),
    ("applied-twice", include_str!("b13-applied-twice.ron")),
    ("imitate-a-crash", include_str!("b14-imitate-a-crash.ron")),
    ("no-alarm", include_str!("b15-no-alarm.ron")),
    ("one-zone", include_str!("b16-one-zone.ron")),
    ("break-retry-storm", include_str!("b17-retry-storm.ron")),
    ("break-backbone", include_str!("b18-backbone.ron")),
    (GUIDED_CASE, include_str!("guided-case.ron")),
    (EXAM, include_str!("exam.ron")),
];

/// Number of leading entries of [`LESSONS`] that form the course. They are followed by exercises:
/// break a cluster within a fault budget, or identify a fault from what the other nodes observe.
pub const COURSE: usize = 14;

/// Name of the course's final exam. The exam is the last entry of [`LESSONS`].
pub const EXAM: &str = "exam";

/// Name of the on-call case that prepares for the exam.
pub const GUIDED_CASE: &str = "guided-case";
