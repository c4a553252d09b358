//! The diagram that an exercise step shows, and the metrics that its text refers to.
//!
//! An exercise file specifies a diagram as a [`Picture`] and a metric as a [`Measure`]. This module
//! picks those of the current step, and computes each metric as a [`MetricReading`], such as "2
//! alarms". A *milestone* is a notable event that the session has indexed, such as an election.

use faultlab_lab::{MilestoneEvent, Session};
use faultlab_protocols::oracles::Signal;
use faultlab_sim::{EventId, Instant, Span};
use faultlab_support::english;

use super::Tutor;
use crate::lessons::conditions::PredicateContext;
use crate::lessons::conditions::predicate::{NodeRef, Predicate};
use crate::lessons::format::ExerciseStep;
use crate::lessons::format::diagrams_and_metrics::{Measure, Picture};
use crate::lessons::format::side_runs::ToleranceCell;

/// The label and value of an exercise metric, such as the number of elections, in one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetricReading {
    pub label: String,
    pub value: MetricValue,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricValue {
    Count(u64),
    Duration(Span),
    /// There is no value yet, for example because the event being timed has not happened.
    Pending,
}

impl MetricValue {
    /// Formats the value in the same way as a number or duration in the exercise's text.
    pub fn text(self) -> String {
        match self {
            MetricValue::Count(count) => english::thousands(count),
            MetricValue::Duration(span) => crate::lessons::format::text_placeholders::span(span),
            MetricValue::Pending => "–".to_owned(),
        }
    }
}

/// Computes a metric over the part of the run from the time `since`.
fn read_metric(
    measure: &Measure,
    session: &Session,
    context: PredicateContext<'_>,
    since: Instant,
) -> MetricReading {
    let next_record = session.next_record();
    let requests = session.requests().counts(since, next_record);
    let count = |count: u32| MetricValue::Count(count.into());
    let (label, value) = match measure {
        Measure::Elections => ("leader(s) elected", count_milestones(session, since, is_election)),
        Measure::Alarms => ("alarm(s)", count_milestones(session, since, is_alarm)),
        Measure::Slowest => ("slowest response", slowest_response(session, since)),
        Measure::Completed => ("request(s) completed", count(requests.served())),
        Measure::Slow => ("response(s) over the SLO", count(requests.slow)),
        Measure::TimedOut => ("request(s) timed out", count(requests.unanswered())),
        Measure::Rejected => ("request(s) rejected", count(requests.rejected)),
        Measure::Running => {
            let nodes = session.snapshot().nodes;
            let running = nodes.iter().filter(|node| !node.is_crashed());
            ("node(s) running", MetricValue::Count(running.count() as u64))
        }
        Measure::Queue(who) => return read_queue_metric(session, &context, who),
        Measure::Count(label, condition) => {
            (label.as_str(), count(condition.counted(&context).map_or(0, |found| found.count)))
        }
        Measure::Ongoing(label, property) => {
            let findings = session.active_findings();
            let violations = findings.iter().filter(|finding| finding.property == property);
            (label.as_str(), MetricValue::Count(violations.count() as u64))
        }
        Measure::Time(label, condition) => {
            let elapsed = condition.holds(&context).map(|found| found.at.since(since));
            (label.as_str(), elapsed.map_or(MetricValue::Pending, MetricValue::Duration))
        }
        Measure::After(name, measure) => {
            // Until the event happens, the period to measure is empty.
            let (record, at) = match Predicate::Event(name.clone()).holds(&context) {
                Some(event) => (event.record, event.at),
                None => (next_record, session.clock()),
            };
            return read_metric(measure, session, context.since(record, at), at);
        }
    };
    MetricReading { label: inflect(label, value), value }
}

fn count_milestones(
    session: &Session,
    since: Instant,
    is_counted: fn(&MilestoneEvent) -> bool,
) -> MetricValue {
    let next_record = session.next_record();
    let counted = session.milestones().filter(|milestone| {
        milestone.record < next_record && milestone.at >= since && is_counted(&milestone.event)
    });
    MetricValue::Count(counted.count() as u64)
}

const fn is_election(event: &MilestoneEvent) -> bool {
    matches!(event, MilestoneEvent::Elected { .. })
}

const fn is_alarm(event: &MilestoneEvent) -> bool {
    matches!(event, MilestoneEvent::HealthChanged { healthy: false, .. })
}

fn slowest_response(session: &Session, since: Instant) -> MetricValue {
    let requests = session.requests().newest(session.next_record());
    let highest_latency = requests
        .take_while(|request| request.at >= since)
        .filter(|request| !request.status.is_unanswered())
        .map(|request| request.latency)
        .max();
    highest_latency.map_or(MetricValue::Pending, MetricValue::Duration)
}

/// If the metric covers only the period since a named event, returns the name of that event.
fn start_event(measure: &Measure) -> Option<&str> {
    if let Measure::After(name, _) = measure { Some(name) } else { None }
}

/// Resolves the `(s)` in a label to the singular or the plural.
fn inflect(label: &str, value: MetricValue) -> String {
    label.replace("(s)", if value == MetricValue::Count(1) { "" } else { "s" })
}

fn read_queue_metric(
    session: &Session,
    context: &PredicateContext<'_>,
    who: &NodeRef,
) -> MetricReading {
    let nodes = session.snapshot().nodes;
    match nodes.iter().find(|node| context.matches_node(who, Some(node.address))) {
        Some(node) => MetricReading {
            label: format!("queued at {}", node.address),
            value: MetricValue::Count(node.inbox as u64),
        },
        None => MetricReading { label: format!("queued at {who}"), value: MetricValue::Pending },
    }
}

impl Tutor {
    /// Returns the `Compare` step that the current step explains, if any. The current step inherits
    /// its diagram and metrics, unless it sets its own.
    fn explained_step(&self) -> Option<&ExerciseStep> {
        let index = self.exercise.explained_comparison(self.step_index)?;
        Some(&self.exercise.steps()[index])
    }

    fn current_measures(&self) -> &[Measure] {
        let measures = self.current_step().measures();
        match self.explained_step() {
            Some(comparison) if measures.is_empty() => comparison.measures(),
            _ => measures,
        }
    }

    /// Returns the diagram to show during the current exercise step.
    pub fn current_diagram(&self) -> Picture {
        let step = self.current_step();
        // Answering undoes the experiments, so the run no longer shows what the feedback describes.
        let is_undone = self.is_closed() && step.has_open_probes() && !self.is_free_play();
        let is_past_last_step = self.is_finished && !matches!(step, ExerciseStep::End(_));
        if is_undone || is_past_last_step {
            return Picture::Off;
        }
        let inherited = self.explained_step().and_then(ExerciseStep::picture);
        step.picture().or(inherited).or(self.exercise.picture).unwrap_or_default()
    }

    /// Lists the cells of the tolerance table (protocols by failure classes) that later questions
    /// ask the learner to predict. The diagram hides them until then.
    pub fn cells_to_predict(&self) -> Vec<ToleranceCell> {
        let later = self.exercise.steps()[self.step_index + 1..].iter();
        later.filter_map(|step| step.scene()?.predicted_cell(&self.exercise)).collect()
    }

    /// Returns the index of the `Compare` step whose runs are on screen, if any.
    fn comparison_step_index(&self) -> Option<usize> {
        match self.current_step() {
            ExerciseStep::Compare(_) => Some(self.step_index),
            _ => self.exercise.explained_comparison(self.step_index),
        }
    }

    /// Returns the start of the period that the current step's diagram and metrics cover: the event
    /// that a metric is measured from, or else the start of the comparison, or else time zero.
    pub fn period_start(&self) -> Instant {
        let mut event_names = self.current_measures().iter().filter_map(start_event);
        if let Some(event) = event_names.find_map(|name| self.current_run_events.get(name)) {
            return event.at;
        }
        self.comparison_step_index().map_or(Instant::ZERO, |index| self.start_of_step(index))
    }

    /// Computes the current step's metrics for one of its runs.
    pub fn metric_readings(&self, session: &Session) -> Vec<MetricReading> {
        let measures = self.current_measures();
        if measures.is_empty() {
            return Vec::new();
        }
        let since = self.period_start();
        let context =
            self.predicate_context(session).since(first_record_since(session, since), since);
        measures.iter().map(|measure| read_metric(measure, session, context, since)).collect()
    }
}

/// Returns a run's first trace record from the time `since` on. It searches by time, because runs
/// with different settings give their records different IDs.
fn first_record_since(session: &Session, since: Instant) -> EventId {
    let records = session.newest_records().take_while(|record| record.at >= since);
    let findings =
        session.signals().filter_map(Signal::raised).filter(|finding| finding.at >= since);
    let ids = records.map(|record| record.id).chain(findings.map(|finding| finding.event));
    ids.min().unwrap_or(session.next_record())
}
