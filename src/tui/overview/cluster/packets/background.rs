//! The other messages while the lab follows one topic, such as the heartbeats during a write.
//!
//! They are drawn faintly and without labels, to show that the cluster is still busy. Real time is
//! divided into short periods, and only the first few messages of each are drawn.

use std::collections::BTreeSet;

use faultlab_lab::trace_queries::pair_sends_and_deliveries::{MessagePath, between};
use faultlab_sim::{EventId, Span};

use super::super::has_cards;
use super::followed::{Chooser, FAINT};
use super::look::Message;
use super::{ended_before, is_between_nodes, is_lost, is_probe};
use crate::tui::widgets::stage::{Colours, FORGED_MARK, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The length of a period, in microseconds of real time.
const PERIOD_US: i64 = 300_000;
/// The most background messages from one period, on the grid of a large cluster and between cards.
const GRID_BACKGROUND_MAX: usize = 10;
const CARDS_BACKGROUND_MAX: usize = 4;
const SUBDUED: Colours = Colours { line: StyleRole::Muted, label: StyleRole::Text };

impl Chooser<'_, '_> {
    /// Adds the arrows, until `packets` has as many as two periods allow.
    pub(crate) fn add_background(&self, packets: &mut Vec<Packet>) {
        let is_grid = !has_cards(self.frame.run());
        let per_period = if is_grid { GRID_BACKGROUND_MAX } else { CARDS_BACKGROUND_MAX };
        // While a failure detector has no suspicion to spread, its routine probes are all that the
        // grid shows, so draw them less faintly.
        let has_nothing_to_spread = self.shot.is_some_and(|shot| shot.carriers.is_empty());
        let is_whole_picture = is_grid && packets.is_empty() && has_nothing_to_spread;
        let colours = if is_whole_picture { SUBDUED } else { FAINT };

        // If `paths` covers less than one period, there are too many messages to read them all. Use
        // a sample instead.
        let has_too_many = self.motion.ago(PERIOD_US) < self.complete_since;
        let sample = if has_too_many { Some(self.sample()) } else { None };
        let candidates = self.background_candidates(sample.as_deref().unwrap_or(self.paths));
        for path in self.thin_out(candidates, per_period) {
            if packets.len() >= 2 * per_period {
                break;
            }
            let Some(progress) = self.motion.progress(path) else { continue };
            let message = Message::of(self.frame, *path);
            let Some(mut packet) = self.arrow(message, progress) else { continue };
            packet.labels.clear();
            if message.is_forged() {
                packet.mark = FORGED_MARK;
            } else if !message.is_impaired() && !self.spreads_topic(path) {
                packet.colours = colours;
            }
            packets.push(packet);
        }
    }

    /// Reads only the messages that were sent in the first two message delays of the current
    /// period.
    fn sample(&self) -> Vec<MessagePath> {
        let session = self.frame.session();
        let now = self.frame.now();
        let start = self.motion.ago(self.motion.real_us(now).rem_euclid(PERIOD_US));
        let end = now.min(start + Span(2 * session.usual_message_delay().0));
        let mut paths = between(session, &(start..=end));
        paths.retain(|path| !is_probe(path) && path.from != path.to && path.sent_at >= start);
        paths
    }

    /// Lists the visible messages that are not the topic's own, and keeps only the most informative
    /// sort that was sent in the last period. Messages that spread the topic rank highest, then
    /// those between nodes, and then the clients'.
    fn background_candidates<'p>(&self, paths: &'p [MessagePath]) -> Vec<&'p MessagePath> {
        let steps = self.shot.iter().flat_map(|shot| &shot.steps);
        let in_steps: BTreeSet<EventId> =
            steps.flat_map(|step| &step.messages).map(|message| message.sent).collect();
        let visible_since = self.motion.since();
        let mut candidates: Vec<&MessagePath> = paths
            .iter()
            .filter(|path| !ended_before(path, visible_since) && !in_steps.contains(&path.sent))
            .collect();

        let rank = |path: &MessagePath| (self.spreads_topic(path), is_between_nodes(path));
        let best_rank = candidates
            .iter()
            .rev()
            .take_while(|path| self.motion.elapsed_us(path.sent_at) <= PERIOD_US)
            .map(|path| rank(path))
            .max();
        if let Some(best_rank) = best_rank {
            candidates.retain(|path| rank(path) >= best_rank);
        }
        candidates
    }

    /// Keeps the first `per_period` messages of each period, at most one on each link. Skips lost
    /// requests, for which `followed` draws one arrow.
    fn thin_out<'p>(&self, paths: Vec<&'p MessagePath>, per_period: usize) -> Vec<&'p MessagePath> {
        let mut chosen = Vec::new();
        let mut current_period = 0;
        let mut used_links = BTreeSet::new();
        for path in paths {
            let period = self.motion.real_us(path.sent_at).div_euclid(PERIOD_US);
            if period != current_period {
                current_period = period;
                used_links.clear();
            }
            let is_lost_request = !path.from.is_node() && is_lost(path);
            if is_lost_request || used_links.len() >= per_period {
                continue;
            }
            if used_links.insert((path.from, path.to)) {
                chosen.push(path);
            }
        }
        chosen
    }

    /// Returns whether a background message brings news of the topic to a node, as gossip
    /// does.
    fn spreads_topic(&self, path: &MessagePath) -> bool {
        self.shot.is_some_and(|shot| shot.carriers.contains(&path.sent))
    }
}
