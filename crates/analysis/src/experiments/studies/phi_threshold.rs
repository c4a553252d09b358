//! Measures false suspicions and detection time against the suspicion threshold, for three φ
//! accrual failure detectors (the paper's, Akka's and Cassandra's) and a fixed timeout.
//!
//! The trend matches Hayashibara et al. (SRDS 2004), although their network is not reproduced: as Φ
//! rises, false suspicions become rarer and detection slower. The results also show that "φ = 8"
//! means something different in each detector, and that none has the nominal error rate of 1 in
//! 10^8, because heartbeat intervals do not follow the distribution that it assumes.
//!
//! A φ accrual detector turns the time since the last heartbeat into a suspicion level φ, and
//! suspects the node once φ reaches the threshold Φ. Nominally, such a suspicion is wrong with
//! probability 10^-Φ. In each trial, one node monitors another, which crashes after `watch_s`
//! seconds.

use std::ops::ControlFlow;

use faultlab_lab::Trial;
use faultlab_lab::scenario::{LatencySpec, NetworkSpec, PlannedFault, Scenario};
use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::faults::target::Target;
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::phi_accrual::{Detector, Level, PhiSpec};
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_sim::{
    Address, EventKind, Instant, ProcessState, ProtocolEvent, Rate, Record, Span, SpanRange,
    TraceLevel,
};

use crate::experiments::harness::parameter::{Kind, Parameter, Settings, from_millis};
use crate::experiments::harness::scenarios::validate;
use crate::experiments::harness::statistics::Sample;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment phi`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
    name: "phi",
    title: "false suspicions and detection time of three phi accrual detectors and a fixed \
        timeout",
    parameters: PARAMETERS,
    trials: 50,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "threshold",
        about: "suspicion threshold Φ; one row per value and detector",
        default: "0.5;1;1.5;2;3;5;8;10;12",
        kind: Kind::Numbers(0.001, 1_000.0),
    },
    Parameter {
        name: "timeout_ms",
        about: "timeout of the fixed detector; one row per value",
        default: "110;120;150;200;250;350;500",
        kind: Kind::Numbers(1.0, 60_000.0),
    },
    Parameter {
        name: "heartbeat_ms",
        about: "time between heartbeats",
        default: "100",
        kind: Kind::Number(1.0, 60_000.0),
    },
    Parameter {
        name: "latency_ms",
        about: "minimum one-way latency",
        default: "140",
        kind: Kind::Number(0.1, 10_000.0),
    },
    Parameter {
        name: "jitter_ms",
        about: "mean additional latency, exponentially distributed",
        default: "10",
        kind: Kind::Number(0.0, 10_000.0),
    },
    Parameter {
        name: "loss",
        about: "fraction of heartbeats lost",
        default: "0.004",
        kind: Kind::Number(0.0, 1.0),
    },
    Parameter {
        name: "window",
        about: "number of heartbeat intervals in the sampling window",
        default: "1000",
        kind: Kind::Whole(1, 10_000),
    },
    Parameter {
        name: "min_deviation_ms",
        about: "lower bound on the standard deviation (normal and Akka)",
        default: "1",
        kind: Kind::Number(0.0, 60_000.0),
    },
    Parameter {
        name: "pause_ms",
        about: "acceptable heartbeat pause, added to the mean (normal and Akka)",
        default: "0",
        kind: Kind::Number(0.0, 60_000.0),
    },
    Parameter {
        name: "watch_s",
        about: "simulated seconds before the monitored node crashes",
        default: "60",
        kind: Kind::Number(1.0, 3_000.0),
    },
];

/// The φ accrual detector implementations to compare, each with its label in the results.
const DETECTORS: [(&str, Detector); 3] =
    [("normal", Detector::Normal), ("akka", Detector::Akka), ("cassandra", Detector::Cassandra)];
/// Warm-up time in which the sampling window fills and false suspicions are not counted.
const WARM_UP: Span = Span::secs(5);
/// Number of heartbeat intervals for which a trial continues after the crash, so that the detector
/// has time to notice it. Twice the detector's acceptable heartbeat pause is added on top.
const INTERVALS_MAX: u64 = 1_000;

/// The monitoring node. `MONITORED` is the node that it monitors.
const MONITOR: Address = Address::Node(1);
const MONITORED: Address = Address::Node(2);

/// The result of one trial: the number of false suspicions, and the time taken to detect the crash.
#[derive(Clone, Copy, Debug, Default)]
struct Detection {
    false_suspicions: u64,
    detection_time: Option<Span>,
}

/// The detector that one row of results describes. It has either a threshold or a fixed timeout.
#[derive(Clone, Copy)]
struct RowLabel {
    detector: &'static str,
    threshold: Option<f64>,
    timeout_ms: Option<f64>,
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let mut rows = Vec::new();
    for (name, detector) in DETECTORS {
        for &threshold in settings.numbers("threshold") {
            let level = Level::thousandths(libm::round(threshold * 1e3) as u32);
            let scenario = scenario(settings, detector, level)?;
            let detections = trials.run(|seed| run_trial(&scenario, seed));
            let label = RowLabel { detector: name, threshold: Some(threshold), timeout_ms: None };
            rows.push(row(label, settings, &detections));
        }
    }
    for &timeout_ms in settings.numbers("timeout_ms") {
        // A fixed timeout does not use the threshold, so pass the default.
        let detector = Detector::Fixed(from_millis(timeout_ms));
        let scenario = scenario(settings, detector, PhiSpec::default().threshold)?;
        let detections = trials.run(|seed| run_trial(&scenario, seed));
        let label = RowLabel { detector: "fixed", threshold: None, timeout_ms: Some(timeout_ms) };
        rows.push(row(label, settings, &detections));
    }
    Ok(Measured { rows, published: None })
}

fn scenario(settings: &Settings, detector: Detector, threshold: Level) -> Result<Scenario, String> {
    let heartbeat = settings.millis("heartbeat_ms");
    let pause = settings.millis("pause_ms");
    let spec = PhiSpec {
        heartbeat: SpanRange(heartbeat..=heartbeat),
        detector,
        threshold,
        window: settings.whole("window") as u16,
        min_deviation: settings.millis("min_deviation_ms"),
        acceptable_pause: pause,
        monitors: vec![MONITOR],
        ..PhiSpec::default()
    };
    let latency = LatencySpec::Exponential {
        min: settings.millis("latency_ms"),
        tail: settings.millis("jitter_ms"),
    };
    let loss = Rate::from_share(settings.float("loss"))?;

    let crash_at = WARM_UP + settings.seconds("watch_s");
    let time_to_detect = Span(heartbeat.0 * INTERVALS_MAX + pause.0 * 2);
    let fault = FaultSpec::CrashStop { node: Target::Node(MONITORED) };
    let scenario = Scenario {
        network: NetworkSpec { latency, loss, ..NetworkSpec::default() },
        workload: WorkloadSpec::Silent,
        faults: vec![PlannedFault { id: "crash".to_owned(), at: crash_at, until: None, fault }],
        until: crash_at + time_to_detect,
        ..Scenario::plain("one watches another", ProtocolSpec::PhiAccrual(spec), 2)
    };
    validate(&scenario)?;
    Ok(scenario)
}

/// Runs one trial: counts false suspicions before the crash and measures the detection time after
/// it.
fn run_trial(scenario: &Scenario, seed: u64) -> Detection {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let mut observer = SuspicionObserver::default();
    trial.run(Instant(scenario.until.0), |record, _| {
        observer.observe(record);
        ControlFlow::Continue(())
    });
    observer.detection
}

/// Follows the monitor's suspicions through a trace.
#[derive(Default)]
struct SuspicionObserver {
    detection: Detection,
    crashed_at: Option<Instant>,
    is_suspected: bool,
}

impl SuspicionObserver {
    fn observe(&mut self, record: &Record) {
        match (&record.what, record.who) {
            (EventKind::Noted(ProtocolEvent::Suspects(MONITORED)), Some(MONITOR)) => {
                self.is_suspected = true;
                if self.crashed_at.is_none() && record.at.0 >= WARM_UP.0 {
                    self.detection.false_suspicions += 1;
                }
            }
            (EventKind::Noted(ProtocolEvent::Trusts(MONITORED)), Some(MONITOR)) => {
                self.is_suspected = false;
            }
            (EventKind::StateChanged(ProcessState::Down), Some(MONITORED)) => {
                self.crashed_at = Some(record.at);
            }
            _ => {}
        }

        // The detection time runs from the crash to the suspicion that is never withdrawn. Reset it
        // if a suspicion is cleared, as when a heartbeat sent before the crash arrives late.
        let Some(crashed_at) = self.crashed_at else { return };
        if !self.is_suspected {
            self.detection.detection_time = None;
        } else if self.detection.detection_time.is_none() {
            self.detection.detection_time = Some(record.at.since(crashed_at));
        }
    }
}

fn row(label: RowLabel, settings: &Settings, detections: &[Detection]) -> Row {
    let false_suspicions: u64 = detections.iter().map(|trial| trial.false_suspicions).sum();
    let monitored_seconds = settings.float("watch_s") * detections.len() as f64;
    let per_hour = false_suspicions as f64 / monitored_seconds * 3_600.0;
    let detection_times = Sample::new(detections.iter().map(|trial| trial.detection_time));
    Row(vec![
        ("form", Cell::Text(label.detector.to_owned())),
        ("threshold", Cell::from(label.threshold)),
        ("timeout_ms", Cell::from(label.timeout_ms)),
        ("trials", Cell::Whole(detections.len() as u64)),
        ("mistakes", Cell::Whole(false_suspicions)),
        ("mistakes_per_hour", Cell::Number(per_hour)),
        ("undetected", Cell::Whole(detection_times.unfinished())),
        ("detection_median_ms", Cell::millis(detection_times.percentile(50))),
        ("detection_p99_ms", Cell::millis(detection_times.percentile(99))),
    ])
}
