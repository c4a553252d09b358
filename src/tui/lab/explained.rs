//! A short explanation with the diagram for each of its sentences, and the user's place in it.

use super::questions::Questions;
use crate::causes::{Brief, Exhibit};
use crate::lab::Session;
use crate::lab::text::values::ValueNames;
use crate::lab::trace_queries::excerpt::{Excerpt, is_message};
use crate::oracles::Finding;
use crate::sim::{EventId, Instant};
use crate::tui::overview::illustration::Diagram;

#[derive(Clone, Debug)]
pub(crate) struct Explained {
    pub finding: Finding,
    pub brief: Brief,
    /// One for each sentence. `None` if it has other evidence, or its records are gone.
    pub diagrams: Vec<Option<Diagram>>,
}

/// The state of the explanation screen, apart from the released `Lab::chains`.
#[derive(Debug, Default)]
pub(crate) struct Explanations {
    pub cursor: WhyCursor,
    pub questions: Questions,
    /// Whether the screen is to be opened again, once the run or its walkthrough has got far enough.
    pub is_waiting: bool,
    /// The short explanation of each of `chains`.
    pub briefs: Vec<Explained>,
    /// Whether the run was playing when the explanation was opened.
    pub resumes: bool,
    /// Whether the user has asked for the fix before it was found.
    pub wants_fix: bool,
    /// The moment that `chains` are about: its time, and the digest of the run up to it.
    pub moment: Option<(Instant, u64)>,
    /// Set when the user jumps to an event from the explanation panel, so that they can jump back.
    /// Holds (destination, origin), both as simulation step counts.
    pub jump_origin: Option<(u64, u64)>,
}

/// The user's place on the explanation screen.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WhyCursor {
    /// `None` selects the first step, or else the deciding sentence.
    pub sentence: Option<usize>,
    /// Whether the counts and times are shown instead.
    pub shows_details: bool,
    /// The rows by which those or the diagram are scrolled.
    pub scroll: isize,
}

/// Adds an exhibit's records. Returns the one to point at, or `None` if no message shows what the
/// sentence says.
fn add(excerpt: &mut Excerpt<'_>, exhibit: &Exhibit, is_alone: bool) -> Option<EventId> {
    match exhibit {
        Exhibit::Event(id, others) => {
            others.iter().for_each(|id| _ = excerpt.add_event(*id, false));
            excerpt.add_event(*id, is_alone)
        }
        Exhibit::Sample(id) => excerpt.add_event(*id, is_alone),
        Exhibit::Timestamps(id) => {
            excerpt.has_timestamps = true;
            excerpt.add_event(*id, is_alone)
        }
        Exhibit::Trouble { requests, nodes, is_delay, together_since } => {
            let mut examples = requests.iter().filter_map(|(request, began)| {
                let mut example = excerpt.clone();
                Some((example.add_trouble(*request, *began, nodes, *is_delay)?, example))
            });
            let whole =
                examples.clone().find(|it| together_since.is_none() || it.1.shows_losses_of(nodes));
            let losses = || {
                let mut example = excerpt.clone();
                let pointed = example.add_losses((*together_since)?, nodes)?;
                example.shows_losses_of(nodes).then_some((pointed, example))
            };
            let (pointed, example) = whole.or_else(losses).or_else(|| examples.next())?;
            *excerpt = example;
            Some(pointed)
        }
        Exhibit::Losses(since, nodes) => excerpt.add_losses(*since, nodes),
        Exhibit::Onset(id, nodes) if excerpt.involves(*id, nodes) => {
            excerpt.add_event(*id, is_alone)
        }
        Exhibit::Onset(..) | Exhibit::Lanes | Exhibit::Load | Exhibit::Throughput(..) => None,
    }
}

impl Explained {
    /// A violation has one diagram, into which every sentence points. In an outage, each sentence
    /// has an example of its own.
    pub fn new(session: &Session, finding: Finding, brief: Brief) -> Explained {
        let exhibits = brief.lines.iter().map(|line| &line.exhibit);
        let is_shared = |exhibit: &Exhibit| match exhibit {
            // The first message that a fault affects is seldom one of the violation's.
            Exhibit::Onset(id, _) if session.record(*id).is_some_and(is_message) => false,
            Exhibit::Sample(_) | Exhibit::Losses(..) => false,
            _ => !brief.witnesses.is_empty(),
        };
        let mut shared = Excerpt::new(session);
        brief.witnesses.iter().for_each(|id| _ = shared.add_event(*id, false));
        shared.add_rival_writes(&brief.witnesses);
        shared.add_repeated_write(finding.event);
        let events: Vec<_> = exhibits
            .clone()
            .map(|it| is_shared(it).then(|| add(&mut shared, it, false)).flatten())
            .collect();
        let (entries, names) = (shared.entries(&brief.values), ValueNames::of_run(session));
        let draw = |(exhibit, event): (&Exhibit, Option<EventId>)| {
            if is_shared(exhibit) {
                return Diagram::new(session, &entries, event?);
            }
            let mut excerpt = Excerpt::new(session);
            let event = add(&mut excerpt, exhibit, true)?;
            Diagram::new(session, &excerpt.entries(&names), event)
        };
        let diagrams = exhibits.zip(events).map(draw).collect();
        Explained { finding, brief, diagrams }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::causes::Stage;
    use crate::causes::tests::{Case, cases, nodes_in};
    use crate::lab::trace_queries::exchanges::{End, Exchange};
    use crate::sim::Address;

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
                let pointed = &diagram.entries[diagram.pointed];
                let is_about = named.is_empty() || pointed.members().any(|it| named.contains(&it));
                assert!(is_about, "{}: {pointed:?}", line.text);
                if let Exhibit::Trouble { together_since: Some(_), nodes, .. } = &line.exhibit {
                    let is_drawn = |node: &Address| {
                        diagram.entries.iter().flat_map(Exchange::members).any(|it| it == *node)
                    };
                    assert!(nodes.iter().all(is_drawn), "{}", line.text);
                }
                if let Exhibit::Trouble { .. } | Exhibit::Losses(..) = line.exhibit {
                    let passage = pointed.passage().expect("it is a message");
                    let is_lost = matches!(passage.end, End::Lost(_));
                    assert!(is_lost || passage.is_delayed, "{}: {pointed:?}", line.text);
                    checked += 1;
                }
            }
        }
        assert!(checked >= 3, "{checked}");
    }
}
