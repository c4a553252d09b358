//! How far the lab has got in presenting a run.
//!
//! A run has too many messages to watch, so the lab shows one *topic* at a time, such as a request
//! or an election. For example, it plays an election while the headline above the picture reports
//! "n2 became leader", and then it moves on to a write. `Focus` is the position in the current
//! topic.
//!
//! After a fault, a *walkthrough* chooses what to show instead. For a crashed leader, its numbered
//! steps might be a follower's timeout and the election of a new leader. It ends with a verdict on
//! whether the cluster tolerated the fault. `Narration` is the position in the walkthrough.

use faultlab_analysis::narration::shots::{Report, Shot};
use faultlab_analysis::narration::walkthrough::{Fact, Walkthrough};
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::protocols::common::diagram::Diagram;
use faultlab_sim::Instant;

use super::headline::Headline;

/// The topic that the lab is showing, and how far the headline has got with it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Focus {
    /// The plan for showing the current topic. Between topics, this is still the previous topic's
    /// plan. It is `None` after a jump in time, and can be while fast-forwarding.
    pub shot: Option<Shot>,
    /// The number of the shot's progress reports, such as "n2 became leader", that the headline
    /// has reached.
    pub reports_shown: usize,
    /// Whether the headline has dropped the latest report, because the report has been shown for
    /// long enough and is no longer true.
    pub is_withdrawn: bool,
    /// The protocol's latest diagram of the topic, such as a table of votes, and its time. It is
    /// shown once the nodes have forgotten the topic.
    pub last_diagram: Option<(Instant, Diagram)>,
    /// The headline that is held on the screen until the user has had time to read it.
    pub headline: Option<Headline>,
    /// The finding that this headline names.
    pub headline_finding: Option<Finding>,
    /// Whether the clock is fast-forwarding to a verdict or a scheduled fault.
    pub is_fast_forwarding: bool,
}

/// A walkthrough, and how much of it has been shown.
#[derive(Debug)]
pub(crate) struct Narration {
    pub walkthrough: Walkthrough,
    pub progress: Progress,
}

/// The progress of a walkthrough.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// There are no steps to show, so the lab follows its usual topics until the verdict is due.
    Waiting,
    /// This many steps have been shown.
    StepsShown(usize),
    /// The verdict is shown, and the picture still belongs to the walkthrough.
    Verdict,
    /// The verdict stays, but the picture has gone on to other topics.
    Finished,
}

impl Narration {
    pub(crate) const fn has_verdict(&self) -> bool {
        matches!(self.progress, Progress::Verdict | Progress::Finished)
    }

    /// Returns whether the picture shows the walkthrough, and not one of the usual topics.
    pub(crate) const fn controls_picture(&self) -> bool {
        matches!(self.progress, Progress::StepsShown(_) | Progress::Verdict)
    }

    /// Lists the consecutive violations at the end of the steps shown so far. For the steps
    /// "violation A, election, violation B, violation C", these are B and C.
    pub(crate) fn trailing_violations(&self) -> Vec<&Finding> {
        let steps = match self.progress {
            Progress::StepsShown(count) => &self.walkthrough.events[..count],
            Progress::Verdict => &self.walkthrough.events[..],
            Progress::Waiting | Progress::Finished => &[],
        };
        let mut violations = Vec::new();
        for step in steps {
            match &step.fact {
                Fact::Violates(finding) => violations.push(&**finding),
                _ => violations.clear(),
            }
        }
        violations
    }
}

impl Focus {
    /// Returns the latest report that the headline has reached.
    pub(crate) fn report(&self) -> Option<&Report> {
        let index = self.reports_shown.checked_sub(1)?;
        self.shot.as_ref()?.reports.get(index)
    }
}
