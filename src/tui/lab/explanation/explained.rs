//! A short explanation with the diagram for each of its sentences.
//!
//! A `Brief` explains a finding (an error or a violation) in a few sentences. Each has an
//! `Exhibit`, which names its evidence in the trace. This module collects those records in an
//! `Excerpt`, and makes a sequence diagram of it in which one record is *pointed* at, or
//! highlighted.

use faultlab_analysis::causes::{Brief, Exhibit};
use faultlab_lab::Session;
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::trace_queries::excerpt::{Excerpt, Extent, is_message};
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::{Address, EventId, Instant};

use crate::tui::overview::illustration::Diagram;

#[derive(Clone, Debug)]
pub(crate) struct Explained {
    pub finding: Finding,
    pub brief: Brief,
    /// One for each sentence. `None` if it has other evidence, or its records are gone.
    pub diagrams: Vec<Option<Diagram>>,
}

/// An excerpt, and the record in it that a sentence points at.
struct Example<'a> {
    excerpt: Excerpt<'a>,
    pointed: EventId,
}

/// Adds an exhibit's records. Returns the one to point at, or `None` if no message shows what the
/// sentence says.
fn add_exhibit(excerpt: &mut Excerpt<'_>, exhibit: &Exhibit, extent: Extent) -> Option<EventId> {
    match exhibit {
        Exhibit::Event(id, others) => {
            add_events(excerpt, others);
            excerpt.add_event(*id, extent)
        }
        Exhibit::Sample(id) => excerpt.add_event(*id, extent),
        Exhibit::Timestamps(id) => {
            excerpt.has_timestamps = true;
            excerpt.add_event(*id, extent)
        }
        Exhibit::AffectedRequest { requests, nodes, is_delay, together_since } => {
            let example = example_request(excerpt, requests, nodes, *is_delay, *together_since)?;
            *excerpt = example.excerpt;
            Some(example.pointed)
        }
        Exhibit::Losses(since, nodes) => excerpt.add_losses(*since, nodes),
        Exhibit::Onset(id, nodes) if excerpt.involves(*id, nodes) => excerpt.add_event(*id, extent),
        Exhibit::Onset(..) | Exhibit::FailureChart | Exhibit::Load | Exhibit::Throughput(..) => {
            None
        }
    }
}

/// Adds records without what followed them.
fn add_events(excerpt: &mut Excerpt<'_>, ids: &[EventId]) {
    for id in ids {
        excerpt.add_event(*id, Extent::Minimal);
    }
}

/// Extends a copy of `base` by the first of `requests` that was harmed at `nodes`.
///
/// With `together_since`, the example should show losses at all of `nodes`. If no request does, the
/// nodes' first losses since that record are tried, before settling for the first request.
fn example_request<'a>(
    base: &Excerpt<'a>,
    requests: &[(Request, Instant)],
    nodes: &[Address],
    is_delay: bool,
    together_since: Option<EventId>,
) -> Option<Example<'a>> {
    let mut first_partial = None;
    for &(request, began) in requests {
        let mut excerpt = base.clone();
        let Some(pointed) = excerpt.add_harmed_request(request, began, nodes, is_delay) else {
            continue;
        };
        if together_since.is_none() || excerpt.shows_losses_of(nodes) {
            return Some(Example { excerpt, pointed });
        }
        first_partial.get_or_insert(Example { excerpt, pointed });
    }

    if let Some(since) = together_since {
        let mut excerpt = base.clone();
        let pointed = excerpt.add_losses(since, nodes);
        if let Some(pointed) = pointed
            && excerpt.shows_losses_of(nodes)
        {
            return Some(Example { excerpt, pointed });
        }
    }
    first_partial
}

/// Returns whether an exhibit is drawn in the one diagram of a violation.
fn is_in_shared_diagram(session: &Session, brief: &Brief, exhibit: &Exhibit) -> bool {
    match exhibit {
        // The first message that a fault affects is seldom one of the violation's.
        Exhibit::Onset(id, _) if session.record(*id).is_some_and(is_message) => false,
        Exhibit::Sample(_) | Exhibit::Losses(..) => false,
        // Witnesses are the records that prove a violation. An outage has none.
        _ => !brief.witnesses.is_empty(),
    }
}

fn separate_diagram(session: &Session, exhibit: &Exhibit, names: &ValueNames) -> Option<Diagram> {
    let mut excerpt = Excerpt::new(session);
    let pointed = add_exhibit(&mut excerpt, exhibit, Extent::WithContext)?;
    Diagram::new(session, &excerpt.entries(names), pointed)
}

impl Explained {
    /// Builds the diagrams for `brief`. A violation has one shared diagram, into which its
    /// sentences point. In an outage, each sentence has an example of its own.
    pub(crate) fn new(session: &Session, finding: Finding, brief: Brief) -> Explained {
        let mut shared = Excerpt::new(session);
        add_events(&mut shared, &brief.witnesses);
        shared.add_rival_writes(&brief.witnesses);
        shared.add_repeated_write(finding.event);

        // The shared diagram can be drawn only once every sentence has added its records.
        let mut pointed_in_shared = vec![None; brief.lines.len()];
        for (index, line) in brief.lines.iter().enumerate() {
            if is_in_shared_diagram(session, &brief, &line.exhibit) {
                pointed_in_shared[index] = add_exhibit(&mut shared, &line.exhibit, Extent::Minimal);
            }
        }
        let shared_entries = shared.entries(&brief.values);

        let names = ValueNames::of_run(session);
        let mut diagrams = Vec::new();
        for (line, pointed) in brief.lines.iter().zip(pointed_in_shared) {
            let diagram = if is_in_shared_diagram(session, &brief, &line.exhibit) {
                pointed.and_then(|pointed| Diagram::new(session, &shared_entries, pointed))
            } else {
                separate_diagram(session, &line.exhibit, &names)
            };
            diagrams.push(diagram);
        }
        Explained { finding, brief, diagrams }
    }
}

#[cfg(test)]
mod tests {
    use faultlab_analysis::causes::Stage;
    use faultlab_analysis::causes::testing::{Case, cases, nodes_in};
    use faultlab_lab::trace_queries::exchanges::{DiagramEntry, End};

    use super::*;

    #[test]
    #[ignore = "slow"]
    fn the_diagram_of_an_error_points_at_a_node_of_its_sentence() {
        let mut checked = 0;
        for (session, analysis) in cases().map(|it| Case::explain(it, 1)) {
            let explained =
                Explained::new(&session, analysis.chain().finding, analysis.brief(&session));
            let errors = explained.brief.lines.iter().zip(&explained.diagrams);
            for (line, diagram) in errors.filter(|it| it.0.stage == Stage::Error) {
                if let Exhibit::Throughput(node, _) = line.exhibit {
                    let named = nodes_in(&line.text);
                    assert!(named.is_empty() || named.contains(&node), "{}: {node}", line.text);
                }
                let (named, Some(diagram)) = (nodes_in(&line.text), diagram) else { continue };
                let pointed = &diagram.entries[diagram.pointed_index];
                let is_about =
                    named.is_empty() || pointed.participants().any(|it| named.contains(&it));
                assert!(is_about, "{}: {pointed:?}", line.text);
                if let Exhibit::AffectedRequest { together_since: Some(_), nodes, .. } =
                    &line.exhibit
                {
                    let is_drawn = |node: &Address| {
                        diagram
                            .entries
                            .iter()
                            .flat_map(DiagramEntry::participants)
                            .any(|it| it == *node)
                    };
                    assert!(nodes.iter().all(is_drawn), "{}", line.text);
                }
                if let Exhibit::AffectedRequest { .. } | Exhibit::Losses(..) = line.exhibit {
                    let passage = pointed.route().expect("it is a message");
                    let is_lost = matches!(passage.end, End::Lost(_));
                    assert!(is_lost || passage.is_delayed, "{}: {pointed:?}", line.text);
                    checked += 1;
                }
            }
        }
        assert!(checked >= 3, "{checked}");
    }
}
