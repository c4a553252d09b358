//! Anomaly detection: compares recent client traffic to each node with a baseline.
//!
//! A request attempt counts as bad if it failed or took far longer than the baseline's 99th
//! percentile. A node is anomalous while its share of bad attempts is far above the baseline share.
//!
//! The baseline excludes a node's samples from the moment that they look anomalous until the node
//! looks normal again, so a lasting failure is not mistaken for normal behaviour. However, a
//! failure that is present from the start of the run enters the baseline and can go undetected.
//!
//! A *sample* is a client's report of one attempt. One baseline serves all nodes, and comes from
//! the older samples:
//!
//! ```text
//! 12 s ago                              2 s ago                   now
//!    |-------- baseline (all nodes) -------|-- recent (per node) --|
//! ```

use std::collections::VecDeque;

use faultlab_sim::{Instant, Sample, Span};

/// Length of the window of recent request samples that is compared with the baseline.
pub(crate) const RECENT_WINDOW: Span = Span::secs(2);
/// Request samples older than this are not used for the baseline.
pub(crate) const BASELINE_AGE_MAX: Span = Span::secs(12);
/// Minimum number of samples needed to compute a baseline, or to compare a node with it.
pub(crate) const SAMPLES_MIN: usize = 10;
/// Minimum number of responses for a baseline latency. The first few may all be to the quickest
/// kind of request, next to which every other kind would look slow for ever.
const LATENCY_SAMPLES_MIN: usize = 30;
/// A node is anomalous if its share of failed or slow attempts exceeds the baseline by more than
/// this many percentage points.
pub(crate) const ANOMALY_MARGIN_PERCENT: usize = 5;
/// A response counts as slow if its latency exceeds the baseline's 99th percentile by this factor.
pub(crate) const SLOW_LATENCY_FACTOR: u64 = 3;
/// The latency percentile used as the baseline.
const LATENCY_PERCENTILE: usize = 99;
/// Maximum number of samples. The oldest are dropped first.
const SAMPLES_MAX: usize = 8_192;
/// An unhealthy node is considered healthy again after this long without enough request samples.
/// Clients avoid an unhealthy node, so its recovery would otherwise never be observed.
pub(crate) const PROBATION: Span = Span::secs(5);

/// Detector state for one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct NodeHealth {
    /// Number of consecutive evaluations that found the node anomalous.
    anomalous_streak: u16,
    normal_streak: u16,
    is_unhealthy: bool,
    /// Time of the last evaluation that had enough samples.
    evaluated_at: Instant,
}

impl NodeHealth {
    /// Counts one evaluation, and changes the status after `streak_threshold` equal ones in a row.
    fn record_evaluation(&mut self, is_anomalous: bool, streak_threshold: u16) {
        let streak = if is_anomalous {
            self.normal_streak = 0;
            self.anomalous_streak = self.anomalous_streak.saturating_add(1);
            self.anomalous_streak
        } else {
            self.anomalous_streak = 0;
            self.normal_streak = self.normal_streak.saturating_add(1);
            self.normal_streak
        };
        if streak >= streak_threshold {
            self.is_unhealthy = is_anomalous;
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct ReceivedSample {
    at: Instant,
    sample: Sample,
    /// Whether the sample may enter the baseline.
    is_normal: bool,
}

/// The number of recent attempts at one node, and how many of them failed or were slow.
#[derive(Clone, Copy, Default)]
struct AttemptCounts {
    total: usize,
    bad: usize,
}

/// Detects unhealthy nodes from the outcomes and latencies that clients report for their requests.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Anomaly {
    /// The request samples that clients reported, oldest first.
    samples: VecDeque<ReceivedSample>,
    nodes: Vec<NodeHealth>,
    /// Consecutive evaluations needed to change a node's status.
    streak_threshold: u16,
}

/// Baseline error rate and latency.
struct Baseline {
    bad_percent: usize,
    /// Latency above which a response counts as slow, or `None` if there are too few samples.
    slow_threshold: Option<Span>,
}

impl Anomaly {
    /// Creates a detector for `nodes` nodes. A status changes after `streak_threshold` consecutive
    /// evaluations that contradict it.
    pub(crate) fn new(nodes: u16, streak_threshold: u16) -> Anomaly {
        Anomaly {
            samples: VecDeque::new(),
            nodes: vec![NodeHealth::default(); usize::from(nodes)],
            streak_threshold,
        }
    }

    /// Records the outcome and latency of one request attempt, as reported by a client.
    pub(crate) fn record_sample(&mut self, now: Instant, sample: Sample) {
        let Some(health) = node_index(sample).and_then(|index| self.nodes.get(index)) else {
            return;
        };
        if self.samples.len() >= SAMPLES_MAX {
            self.samples.pop_front();
        }
        // Keep a suspect node's samples out of the baseline. The streak matters as well as the
        // status: `PROBATION` resets only the status, without evidence that the node has recovered.
        let is_normal = !health.is_unhealthy && health.anomalous_streak == 0;
        self.samples.push_back(ReceivedSample { at: now, sample, is_normal });
    }

    /// Compares each node's recent samples with the baseline and updates its status.
    pub(crate) fn evaluate(&mut self, now: Instant) {
        while self.samples.pop_front_if(|oldest| now.since(oldest.at) > BASELINE_AGE_MAX).is_some()
        {
        }
        let first_recent =
            self.samples.partition_point(|received| now.since(received.at) > RECENT_WINDOW);
        let baseline = self.baseline(first_recent);
        let counts = self.count_recent_attempts(first_recent, &baseline);

        let max_bad_percent = baseline.bad_percent + ANOMALY_MARGIN_PERCENT;
        for (health, attempts) in self.nodes.iter_mut().zip(counts) {
            if attempts.total >= SAMPLES_MIN {
                health.evaluated_at = now;
                // This is `bad / total > max_bad_percent / 100`, without the divisions.
                let is_anomalous = attempts.bad * 100 > attempts.total * max_bad_percent;
                health.record_evaluation(is_anomalous, self.streak_threshold);
            } else if now.since(health.evaluated_at) > PROBATION {
                health.is_unhealthy = false;
            }
        }

        // Exclude an anomalous node's recent samples from future baselines. They were recorded as
        // normal before the anomaly was known, and even a few of them would raise the 99th
        // percentile enough to hide it.
        for received in self.samples.range_mut(first_recent..) {
            let health = node_index(received.sample).and_then(|index| self.nodes.get(index));
            received.is_normal &= health.is_some_and(|health| health.anomalous_streak == 0);
        }
    }

    /// Computes the baseline from the normal samples before index `first_recent`.
    fn baseline(&self, first_recent: usize) -> Baseline {
        let mut total = 0;
        let mut latencies = Vec::new();
        for received in self.samples.range(..first_recent).filter(|received| received.is_normal) {
            total += 1;
            if received.sample.answered {
                latencies.push(received.sample.took);
            }
        }
        if total < SAMPLES_MIN || latencies.is_empty() {
            return Baseline { bad_percent: 0, slow_threshold: None };
        }

        latencies.sort_unstable();
        // The nearest-rank percentile: round the rank up, and subtract 1 for the index.
        let percentile_latency =
            latencies[(latencies.len() * LATENCY_PERCENTILE).div_ceil(100) - 1];
        let failed = total - latencies.len();
        Baseline {
            bad_percent: failed * 100 / total,
            slow_threshold: (latencies.len() >= LATENCY_SAMPLES_MIN)
                .then_some(Span(percentile_latency.0 * SLOW_LATENCY_FACTOR)),
        }
    }

    /// Counts each node's attempts in the samples from index `first_recent` on.
    fn count_recent_attempts(
        &self,
        first_recent: usize,
        baseline: &Baseline,
    ) -> Vec<AttemptCounts> {
        let mut counts = vec![AttemptCounts::default(); self.nodes.len()];
        for &ReceivedSample { sample, .. } in self.samples.range(first_recent..) {
            let Some(index) = node_index(sample) else { continue };
            let Some(attempts) = counts.get_mut(index) else { continue };
            attempts.total += 1;
            let is_slow = baseline.slow_threshold.is_some_and(|threshold| sample.took > threshold);
            if !sample.answered || is_slow {
                attempts.bad += 1;
            }
        }
        counts
    }

    /// Returns whether the node at `index` is considered unhealthy.
    pub(crate) fn is_unhealthy(&self, index: usize) -> bool {
        self.nodes.get(index).is_some_and(|health| health.is_unhealthy)
    }
}

fn node_index(sample: Sample) -> Option<usize> {
    usize::from(sample.node.node()?).checked_sub(1)
}

#[cfg(test)]
mod tests {
    use faultlab_sim::Address;

    use super::*;

    /// Gives the detector one request sample per node every 50 ms. For node n1, the closure
    /// `of_first` supplies each sample's latency in ms, and whether n1 responded.
    fn feed(
        anomaly: &mut Anomaly,
        ms: std::ops::Range<u64>,
        of_first: impl Fn(u64) -> (u64, bool),
    ) {
        for at in ms.step_by(50) {
            let now = Instant(at * 1_000);
            let (took, answered) = of_first(at / 50);
            let took = Span::millis(took);
            anomaly.record_sample(now, Sample { node: Address::Node(1), took, answered });
            let took = Span::millis(20);
            anomaly.record_sample(now, Sample { node: Address::Node(2), took, answered: true });
            if at.is_multiple_of(500) {
                anomaly.evaluate(now);
            }
        }
    }

    #[test]
    fn ten_percent_errors_are_detected_and_excluded_from_the_baseline() {
        let mut anomaly = Anomaly::new(2, 3);
        feed(&mut anomaly, 0..5_000, |_| (20, true));
        assert!(!anomaly.is_unhealthy(0));
        feed(&mut anomaly, 5_000..9_000, |k| (20, !k.is_multiple_of(10)));
        assert!(anomaly.is_unhealthy(0) && !anomaly.is_unhealthy(1));
        feed(&mut anomaly, 9_000..40_000, |k| (20, !k.is_multiple_of(10)));
        assert!(anomaly.is_unhealthy(0), "unhealthy samples leave the baseline alone");
        feed(&mut anomaly, 40_000..45_000, |_| (20, true));
        assert!(!anomaly.is_unhealthy(0));
    }

    #[test]
    fn slow_node_is_detected_without_errors() {
        let mut anomaly = Anomaly::new(2, 3);
        feed(&mut anomaly, 0..5_000, |_| (20, true));
        feed(&mut anomaly, 5_000..7_000, |_| (70, true));
        assert!(anomaly.is_unhealthy(0) && !anomaly.is_unhealthy(1));
    }

    #[test]
    fn single_outlier_is_ignored_and_unhealthy_status_expires() {
        let mut anomaly = Anomaly::new(2, 3);
        feed(&mut anomaly, 0..5_000, |k| (if k == 60 { 500 } else { 20 }, true));
        assert!(!anomaly.is_unhealthy(0));
        feed(&mut anomaly, 5_000..9_000, |_| (20, false));
        assert!(anomaly.is_unhealthy(0));
        for at in (9..20).map(|s| Instant(s * 1_000_000)) {
            anomaly.evaluate(at);
        }
        assert!(!anomaly.is_unhealthy(0), "nobody asked it for long");
    }
}
