//! The diagram that a lesson step shows, and the metrics that its text refers to.

use super::Tutor;
use crate::english;
use crate::lab::{MilestoneEvent, Session};
use crate::lessons::conditions::PredicateContext;
use crate::lessons::conditions::predicate::{Predicate, Who};
use crate::lessons::format::LessonStep;
use crate::lessons::format::diagrams_and_metrics::{Measure, Picture};
use crate::oracles::Signal;
use crate::sim::{Instant, ProcessState, Span};

/// The label and value of a lesson metric, such as the number of elections, in one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MetricReading {
    pub label: String,
    pub value: MetricValue,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MetricValue {
    Count(u64),
    Duration(Span),
    /// There is no value yet, for example because the event being timed has not happened.
    Pending,
}

impl MetricValue {
    /// Formats the value in the same way as a number or duration in the lesson's text.
    pub(crate) fn text(self) -> String {
        match self {
            MetricValue::Count(count) => english::thousands(count),
            MetricValue::Duration(span) => crate::lessons::format::text_placeholders::span(span),
            MetricValue::Pending => "–".to_owned(),
        }
    }
}

fn read_metric(
    measure: &Measure,
    session: &Session,
    look: PredicateContext<'_>,
    since: Instant,
) -> MetricReading {
    let next = session.next_record();
    let counts = session.requests().counts(since, next);
    let milestones = |is_counted: fn(&MilestoneEvent) -> bool| {
        let all = session.milestones().filter(|m| m.record < next && m.at >= since);
        MetricValue::Count(all.filter(|milestone| is_counted(&milestone.what)).count() as u64)
    };
    let count = |count: u32| MetricValue::Count(count.into());
    let (label, value) = match measure {
        Measure::Elections => {
            ("leader(s) elected", milestones(|what| matches!(what, MilestoneEvent::Leads { .. })))
        }
        Measure::Alarms => (
            "alarm(s)",
            milestones(|it| matches!(it, MilestoneEvent::Judged { healthy: false, .. })),
        ),
        Measure::Slowest => {
            let requests = session.requests().newest(next).take_while(|it| it.at >= since);
            let responses = requests.filter(|request| !request.status.is_unanswered());
            let slowest = responses.map(|request| request.latency).max();
            ("slowest response", slowest.map_or(MetricValue::Pending, MetricValue::Duration))
        }
        Measure::Completed => ("request(s) completed", count(counts.served())),
        Measure::Slow => ("response(s) over the SLO", count(counts.slow)),
        Measure::TimedOut => ("request(s) timed out", count(counts.unanswered())),
        Measure::Rejected => ("request(s) rejected", count(counts.rejected)),
        Measure::Running => {
            let nodes = session.scene().nodes;
            let running = nodes.iter().filter(|node| node.life != ProcessState::Down);
            ("node(s) running", MetricValue::Count(running.count() as u64))
        }
        Measure::Queue(who) => return read_queue_metric(session, &look, who),
        Measure::Count(label, condition) => {
            (label.as_str(), count(condition.counted(&look).map_or(0, |found| found.count)))
        }
        Measure::Ongoing(label, property) => {
            let active = session.active_findings();
            let same = active.iter().filter(|finding| finding.property == property);
            (label.as_str(), MetricValue::Count(same.count() as u64))
        }
        Measure::Time(label, condition) => {
            let took = condition.holds(&look).map(|found| found.at.since(since));
            (label.as_str(), took.map_or(MetricValue::Pending, MetricValue::Duration))
        }
        Measure::After(name, measure) => {
            let event = Predicate::Event(name.clone()).holds(&look);
            let (record, at) = event.map_or((next, session.clock()), |it| (it.record, it.at));
            return read_metric(measure, session, look.since(record, at), at);
        }
    };
    MetricReading { label: inflect(label, value), value }
}

/// If the metric covers only the period since a named event, returns the name of that event.
fn start_event(measure: &Measure) -> Option<&str> {
    if let Measure::After(name, _) = measure { Some(name) } else { None }
}

/// Resolves the `(s)` in a label to the singular or the plural.
fn inflect(label: &str, value: MetricValue) -> String {
    label.replace("(s)", if value == MetricValue::Count(1) { "" } else { "s" })
}

fn read_queue_metric(session: &Session, look: &PredicateContext<'_>, who: &Who) -> MetricReading {
    let nodes = session.scene().nodes;
    match nodes.iter().find(|node| look.matches_node(who, Some(node.address))) {
        Some(node) => MetricReading {
            label: format!("queued at {}", node.address),
            value: MetricValue::Count(node.inbox as u64),
        },
        None => MetricReading { label: format!("queued at {who}"), value: MetricValue::Pending },
    }
}

impl Tutor {
    /// Returns the current step's diagram and metrics. An `Explain` step that follows a `Compare`
    /// step inherits them from it, unless it sets its own.
    fn picture_and_measures(&self) -> (Picture, &[Measure]) {
        let (picture, measures) = self.current_step().picture_and_measures();
        let compared = self
            .lesson
            .explained_comparison(self.step_index)
            .map(|at| self.lesson.beats[at].picture_and_measures());
        let (inherited, inherited_measures) = compared.unwrap_or_default();
        let picture = picture.or(inherited).or(self.lesson.picture).unwrap_or_default();
        (picture, if measures.is_empty() { inherited_measures } else { measures })
    }

    /// Returns the diagram to show during the current lesson step.
    pub(crate) fn current_diagram(&self) -> Picture {
        // Answering undoes the experiments, so the run no longer shows what the feedback describes.
        let is_undone =
            self.is_closed() && self.current_step().has_open_probes() && self.saved_run.is_none();
        if is_undone || self.is_finished && !matches!(self.current_step(), LessonStep::End(_)) {
            Picture::Off
        } else {
            self.picture_and_measures().0
        }
    }

    /// Lists the cells of the tolerance table that later questions run, as (protocol, class).
    pub(crate) fn cells_to_predict(&self) -> Vec<(&'static str, &'static str)> {
        let later = self.lesson.beats[self.step_index + 1..].iter();
        later.filter_map(|step| step.scene()?.predicted_cell(&self.lesson)).collect()
    }

    /// Returns the index of the `Compare` step whose runs are on screen, if any.
    fn comparison_step_index(&self) -> Option<usize> {
        let own = matches!(self.current_step(), LessonStep::Compare(_)).then_some(self.step_index);
        own.or_else(|| self.lesson.explained_comparison(self.step_index))
    }

    /// Returns the start of the period that the current step's diagram and metrics cover.
    pub(crate) fn period_start(&self) -> Instant {
        let named = self
            .picture_and_measures()
            .1
            .iter()
            .find_map(|measure| self.current_run_marks.get(start_event(measure)?));
        let compared = self.comparison_step_index().map(|at| self.step_start_snapshots[at].clock());
        named.map(|event| event.at).or(compared).unwrap_or(Instant::ZERO)
    }

    /// Computes the current step's metrics for one of its runs.
    pub(crate) fn metric_readings(&self, session: &Session) -> Vec<MetricReading> {
        let measures = self.picture_and_measures().1;
        if measures.is_empty() {
            return Vec::new();
        }
        let since = self.period_start();
        // The metrics start at the time `since`, so find this run's first trace record from then
        // on. Search by time because runs with different settings give their records different IDs.
        let records = session.newest_records().take_while(|record| record.at >= since);
        let signals = session.signals().filter_map(Signal::raised).filter(|it| it.at >= since);
        let first = records.map(|record| record.id).chain(signals.map(|it| it.event)).min();
        let look =
            self.predicate_context(session).since(first.unwrap_or(session.next_record()), since);
        measures.iter().map(|measure| read_metric(measure, session, look, since)).collect()
    }
}
