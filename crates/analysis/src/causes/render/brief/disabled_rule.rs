//! The lines of the short explanation about a protocol rule that the scenario has switched off,
//! such as a Paxos acceptor's check of its promise.

use faultlab_lab::text::decisions;
use faultlab_protocols::mechanisms::rules;
use faultlab_protocols::oracles::Finding;
use faultlab_sim::Record;

use super::{BriefWriter, Line, Stage};
use crate::causes::counterfactual::broken_rule;
use crate::causes::render::exhibit::Exhibit;

/// The lines about a protocol rule that is off, and has let a violation happen.
pub(super) struct BrokenRule {
    /// Says that the rule is off.
    pub setting: Line,
    /// The step that broke the rule, if the trace shows one.
    pub breach: Option<Line>,
}

impl BriefWriter<'_> {
    /// Describes the rule that is off and has let the violation happen, if there is one. The later
    /// of its lines is the deciding one.
    pub(super) fn broken_rule(&self, finding: &Finding) -> Option<BrokenRule> {
        let rule = broken_rule::disabled_rule_behind(self.session, finding)?;
        let breach_record = broken_rule::violating_record(self.session, finding, rule);
        let at = breach_record.map_or(finding.at, |record| record.at);
        let exhibit = Exhibit::event(breach_record.map_or(finding.event, |record| record.id));

        let text = match rules::describe(rule) {
            Some(description) => format!("the rule {rule} is off, so {}", description.without),
            None => format!("the rule {rule} is off"),
        };
        let mut setting = Line::new(Stage::Fault, text, at, exhibit.clone());
        let Some((node, decision)) = breach_record.and_then(Record::decision) else {
            setting.is_deciding = true;
            return Some(BrokenRule { setting, breach: None });
        };

        let terms = &self.session.scenario().protocol.entry().terminology;
        let text = decisions::sentence(node, decision.kind, terms, &self.values);
        let breach = Line { is_deciding: true, ..Line::new(Stage::Error, text, at, exhibit) };
        Some(BrokenRule { setting, breach: Some(breach) })
    }
}
