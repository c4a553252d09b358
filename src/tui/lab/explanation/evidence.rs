//! Chooses the picture that the explanation screen shows beside a sentence.
//!
//! Normally it is the sequence diagram of the sentence's own messages, or a chart if it has none.
//! `Substitutes` replaces that picture in the three cases in which it would not show the point.

use faultlab_analysis::causes::{Exhibit, Line, Stage};
use faultlab_analysis::narration::subject::Subject;
use faultlab_analysis::narration::walkthrough::Moment;
use faultlab_lab::assessment::{AssessedFault, Assessment};
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::protocols::common::topic::Topic;

use super::recap::{Entry, Recap};
use crate::tui::overview::illustration::{Diagram, Illustration, Still};

/// The picture for a sentence: a sequence diagram, the cluster at one moment, or a chart.
#[derive(Clone, Copy)]
pub(crate) enum Evidence<'a> {
    Messages(&'a Diagram),
    Stage(&'a Still),
    Chart(&'a Exhibit),
}

impl<'a> Evidence<'a> {
    pub(crate) fn of_entry(entry: &'a Entry) -> Evidence<'a> {
        match &entry.illustration {
            Some(Illustration::Messages(diagram)) => Evidence::Messages(diagram),
            Some(Illustration::Stage(still)) => Evidence::Stage(still),
            None => Evidence::Chart(&Exhibit::FailureChart),
        }
    }
}

/// The pictures that can replace a sentence's own.
#[derive(Debug, Default)]
pub(crate) struct Substitutes {
    headline: Option<HeadlineFinding>,
    /// The service graph as it is now, if its clients still suffer.
    service_graph: Option<Still>,
    /// Whether the fault last injected or repaired is Byzantine, and has led to a safety violation.
    is_byzantine_violation: bool,
}

/// The error or violation that the headline above the cluster names.
#[derive(Debug)]
struct HeadlineFinding {
    finding: Finding,
    /// A picture of the cluster at the finding's moment.
    cluster: Still,
}

impl Substitutes {
    pub(crate) fn of(run: &Assessment<'_>, subject: &Subject) -> Substitutes {
        let headline = subject.finding.as_ref().map(|finding| HeadlineFinding {
            finding: finding.clone(),
            cluster: Still::of(run.session, &Moment::of_finding(run.session, finding)),
        });

        let is_service_graph = run.flow.is_some();
        let mut service_graph = None;
        if is_service_graph && run.failure().is_some_and(|failure| !failure.is_over) {
            let now = Moment { at: run.now, topic: Topic::Background, event: None };
            service_graph = Some(Still::of(run.session, &now));
        }

        let is_unsafe =
            subject.walkthrough.as_ref().is_some_and(|walkthrough| walkthrough.is_unsafe);
        let is_byzantine_violation =
            is_unsafe && run.fault().is_some_and(AssessedFault::is_byzantine);
        Substitutes { headline, service_graph, is_byzantine_violation }
    }

    /// Chooses the picture for `line`, a sentence on the causes of `finding`. `diagram` has the
    /// sentence's own messages, and `recap` is the first page of the screen.
    pub(crate) fn choose<'a>(
        &'a self,
        finding: &Finding,
        line: &'a Line,
        diagram: Option<&'a Diagram>,
        recap: Option<&'a Recap>,
    ) -> Evidence<'a> {
        let own_picture = diagram.map_or(Evidence::Chart(&line.exhibit), Evidence::Messages);

        // The chart of failures does not show which service has failed, so show the service graph
        // for the deciding sentence. Charts of load and throughput stay.
        let is_load_chart = matches!(line.exhibit, Exhibit::Load | Exhibit::Throughput(..));
        let is_failure_chart = diagram.is_none() && !is_load_chart;
        if let Some(graph) = &self.service_graph
            && line.is_deciding
            && is_failure_chart
        {
            return Evidence::Stage(graph);
        }

        // The other two cases apply only to the headline's finding.
        let Some(headline) = self.headline.as_ref().filter(|headline| headline.finding == *finding)
        else {
            return own_picture;
        };

        // A Byzantine node's first message is usually an ordinary one. Show the recap's first
        // picture instead, which has the false message that mattered.
        let is_first_effect = matches!(line.exhibit, Exhibit::Onset(..));
        if let Some(recap) = recap
            && self.is_byzantine_violation
            && (is_first_effect || line.stage == Stage::Fault)
        {
            return Evidence::of_entry(&recap.entries[recap.start()]);
        }

        // An event without messages is a wait, as when a transaction is blocked. Show the cluster's
        // state instead.
        let is_event = is_first_effect || matches!(line.exhibit, Exhibit::Event(..));
        if diagram.is_none() && is_event && line.stage != Stage::Fault {
            return Evidence::Stage(&headline.cluster);
        }
        own_picture
    }
}
