//! The counts and times behind an explanation, and all its fixes.

use super::GUTTER;
use super::causal_chain_sections::{Section, sections};
use crate::causes::{Chain, explain_pending_request};
use crate::tui::input::action::Action;
use crate::tui::lab::Lab;
use crate::tui::lab::remedy_search::NO_FIX;
use crate::tui::screen_context::Context;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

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

    fn rows(&self, context: &Context<'_>, width: usize) -> Vec<String> {
        let text = context.theme.tell(&self.text);
        let Some(gutter) = &self.gutter else { return wrapped(&text, width) };
        let indent = GUTTER.max(gutter.len() + 1);
        let gutters = std::iter::once(gutter.as_str()).chain(std::iter::repeat(""));
        let rows = gutters.zip(wrapped(&text, width.saturating_sub(indent)));
        rows.map(|(gutter, row)| format!("{gutter:<indent$}{row}")).collect()
    }
}

fn paragraphs(Section { label, style, name, events }: Section) -> Vec<Paragraph> {
    let heading = Paragraph { gutter: Some(label.to_owned()), ..Paragraph::new(style, name) };

    let events = events.into_iter().map(|(at, text)| Paragraph {
        gutter: Some(at.map_or_else(String::new, |at| format!("  {at}"))),

        ..Paragraph::new(StyleRole::Text, text)
    });
    std::iter::once(heading).chain(events).collect()
}

/// Builds the closing paragraphs of an explanation. They say what a request label such as `c2#4`
/// means, how the cause was confirmed, and which mechanisms contained the error.
fn conclusion(lab: &Lab, chain: &Chain) -> Vec<Paragraph> {
    let mut lines = Vec::new();
    let evidence = lab.session().evidence(&chain.finding);
    let request = evidence.requests().pop_first();
    if let Some((client, serial)) = request.filter(|_| !explain_pending_request::is_of_one(chain)) {
        let text = format!("({client}#{serial} is a request from client {client}.)");
        lines.push(Paragraph {
            gutter: Some(String::new()),
            ..Paragraph::new(StyleRole::Muted, text)
        });
    }
    lines.push(Paragraph::new(StyleRole::Text, ""));
    if lab.inquiry.is_none() || !chain.faults.is_empty() {
        let reruns = lab.explanation().and_then(|it| it.brief.reruns.as_ref());
        let text = chain.confirmation_sentence(lab.session(), reruns);
        lines.push(Paragraph::new(StyleRole::Title, text));
    }
    let gap = chain.gap_sentence(lab.session()).filter(|_| lab.inquiry.is_none());
    lines.extend(gap.map(|text| Paragraph::new(StyleRole::Muted, text)));
    lines.extend(
        chain.containment_sentence().map(|text| Paragraph::new(StyleRole::Contained, text)),
    );
    lines
}

/// Lists the fixes found so far.
fn fixes(context: &Context<'_>, lab: &Lab, chain: &Chain) -> Vec<Paragraph> {
    if lab.inquiry.is_some() {
        return Vec::new();
    }
    if explain_pending_request::is_of_one(chain) {
        let text = "Fixes can be tested once the pending request has finished.";
        return vec![Paragraph::new(StyleRole::Muted, text)];
    }
    let Some(search) = lab.remedy_search().filter(|search| search.finding.same(&chain.finding))
    else {
        return Vec::new();
    };
    if !search.is_known() {
        let text = "Looking for a fix: each rerun changes one setting.";
        return vec![Paragraph::new(StyleRole::Muted, text)];
    }
    let mut lines = Vec::new();
    if search.said.is_empty() {
        lines.push(Paragraph::new(StyleRole::Muted, NO_FIX));
    }
    lines.extend(search.said.iter().map(|text| Paragraph::new(StyleRole::Leader, text)));
    if let Some(best) = search.best.as_ref().filter(|_| !lab.is_in_exercise()) {
        let key = context.keymap.key(Action::Remedy);
        lines.push(Paragraph::new(StyleRole::Title, format!("Press {key} to rerun with {best}.")));
    }
    // Add a paragraph on the failure's probability over time only if it rose sharply at some
    // moment, because the paragraph offers a key that jumps there.
    if let Some((text, Some(_))) = &search.odds {
        let key = context.keymap.key(Action::NextMilestone);
        lines.push(Paragraph::new(StyleRole::Text, format!("{text} Press {key} to go there.")));
    }
    lines
}

/// Returns the page's rows, each with its style.
pub(super) fn rows(context: &Context<'_>, lab: &Lab, width: usize) -> Vec<(StyleRole, String)> {
    let chain = lab.chains.first();
    let mut all: Vec<Paragraph> = sections(lab, chain).into_iter().flat_map(paragraphs).collect();
    if let Some(chain) = chain {
        all.extend(conclusion(lab, chain).into_iter().chain(fixes(context, lab, chain)));
    }
    all.iter()
        .flat_map(|it| it.rows(context, width).into_iter().map(|row| (it.style, row)))
        .collect()
}
