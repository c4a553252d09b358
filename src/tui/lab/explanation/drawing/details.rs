//! The details page of an explanation: the fault, error and failure with their times and counts,
//! how the cause was confirmed, and all the fixes that reruns have found.
//!
//! A `Chain` leads from the responsible faults to one *finding*, a report that a checked property
//! was violated. While `lab.causes.analysis` is set, reruns are still confirming the chain. Further
//! reruns, the *remedy search*, then look for a setting that fixes the failure.

use faultlab_analysis::causes::{Chain, explain_pending_request};

use super::GUTTER;
use super::causal_chain_sections::{Section, sections};
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::explanation::remedy_search::NO_FIX;
use crate::tui::screen::Context;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// Returns the page's rows, each with its style.
pub(super) fn rows(context: &Context<'_>, lab: &Lab, width: usize) -> Vec<(StyleRole, String)> {
    let chain = lab.causes.chains.first();
    let mut paragraphs: Vec<Paragraph> =
        sections(lab, chain).into_iter().flat_map(section_paragraphs).collect();
    if let Some(chain) = chain {
        paragraphs.extend(conclusion(lab, chain));
        paragraphs.extend(fixes(context, lab, chain));
    }

    let mut rows = Vec::new();
    for paragraph in &paragraphs {
        rows.extend(paragraph.wrap(context, width).into_iter().map(|row| (paragraph.style, row)));
    }
    rows
}

struct Paragraph {
    /// The label or time in the left column; `None` if the text takes the full width.
    gutter: Option<String>,
    style: StyleRole,
    text: String,
}

impl Paragraph {
    fn new(style: StyleRole, text: impl Into<String>) -> Paragraph {
        Paragraph { gutter: None, style, text: text.into() }
    }

    fn indented(gutter: String, style: StyleRole, text: String) -> Paragraph {
        Paragraph { gutter: Some(gutter), style, text }
    }

    fn wrap(&self, context: &Context<'_>, width: usize) -> Vec<String> {
        // Replace node ids with display names before wrapping, because a name can be wider.
        let text = context.theme.substitute_names(&self.text);
        let Some(gutter) = &self.gutter else { return wrapped(&text, width) };

        let indent = GUTTER.max(gutter.len() + 1);
        let mut rows = Vec::new();
        for row in wrapped(&text, width.saturating_sub(indent)) {
            let label = if rows.is_empty() { gutter.as_str() } else { "" };
            rows.push(format!("{label:<indent$}{row}"));
        }
        rows
    }
}

fn section_paragraphs(Section { label, style, content }: Section) -> Vec<Paragraph> {
    let mut paragraphs = vec![Paragraph::indented(label.to_owned(), style, content.heading)];
    for event in content.events {
        let time = event.at.map_or_default(|at| format!("  {at}"));
        paragraphs.push(Paragraph::indented(time, StyleRole::Text, event.text));
    }
    paragraphs
}

/// Builds the closing paragraphs of an explanation. They say what a request label such as `c2#4`
/// means, how the cause was confirmed, and which mechanisms contained the error.
fn conclusion(lab: &Lab, chain: &Chain) -> Vec<Paragraph> {
    let mut paragraphs = Vec::new();
    let is_about_pending_request = explain_pending_request::is_of_one(chain);
    if !is_about_pending_request
        && let Some((client, serial)) =
            lab.session().evidence(&chain.finding).requests().pop_first()
    {
        let text = format!("({client}#{serial} is a request from client {client}.)");
        paragraphs.push(Paragraph::indented(String::new(), StyleRole::Muted, text));
    }
    paragraphs.push(Paragraph::new(StyleRole::Text, ""));

    let is_analysis_done = lab.causes.analysis.is_none();
    // While reruns are in progress, say how the cause was found only if a fault is blamed already.
    if is_analysis_done || !chain.faults.is_empty() {
        let reruns =
            lab.causes.explained().and_then(|explanation| explanation.brief.reruns.as_ref());
        let text = chain.confirmation_sentence(lab.session(), reruns);
        paragraphs.push(Paragraph::new(StyleRole::Title, text));
    }
    // Admit any gap in the chain between the first fault and the failure.
    if is_analysis_done && let Some(text) = chain.gap_sentence(lab.session()) {
        paragraphs.push(Paragraph::new(StyleRole::Muted, text));
    }
    if let Some(text) = chain.containment_sentence() {
        paragraphs.push(Paragraph::new(StyleRole::Contained, text));
    }
    paragraphs
}

/// Lists the fixes found so far.
fn fixes(context: &Context<'_>, lab: &Lab, chain: &Chain) -> Vec<Paragraph> {
    if lab.causes.analysis.is_some() {
        return Vec::new();
    }
    if explain_pending_request::is_of_one(chain) {
        let text = "Fixes can be tested once the pending request has finished.";
        return vec![Paragraph::new(StyleRole::Muted, text)];
    }
    let Some(search) =
        lab.causes.search.as_ref().filter(|search| search.finding.same(&chain.finding))
    else {
        return Vec::new();
    };
    let has_tested_all_fixes = search.has_tested_all_fixes();
    if !has_tested_all_fixes {
        let text = "Looking for a fix: each rerun changes one setting.";
        return vec![Paragraph::new(StyleRole::Muted, text)];
    }

    let helpful_changes = &search.summary;
    let mut paragraphs = Vec::new();
    if helpful_changes.is_empty() {
        paragraphs.push(Paragraph::new(StyleRole::Muted, NO_FIX));
    }
    paragraphs.extend(helpful_changes.iter().map(|text| Paragraph::new(StyleRole::Leader, text)));
    if let Some(best) = &search.best
        && !lab.is_tutored()
    {
        let key = context.keymap.key(Command::Remedy);
        paragraphs
            .push(Paragraph::new(StyleRole::Title, format!("Press {key} to rerun with {best}.")));
    }
    // Add a paragraph on the failure's probability over time only if it rose sharply at some
    // moment, because the paragraph offers a key that jumps there.
    if let Some((text, Some(_steepest_rise))) = &search.failure_probability {
        let key = context.keymap.key(Command::NextMilestone);
        paragraphs
            .push(Paragraph::new(StyleRole::Text, format!("{text} Press {key} to go there.")));
    }
    paragraphs
}
