//! The moving messages while the lab follows one *topic*, such as a write or an election.
//!
//! A `Shot` lists the topic's messages in *steps*, one for each kind of message. They are drawn as
//! arrows that grow to where the messages really are, with one label for each kind. A message that
//! has ended leaves a faint *trail* for a moment. All other messages are *background*: they have no
//! label, and mostly appear only while the topic has nothing to show.
//!
//! `traffic` returns, most important first: the message that is cited as evidence for a violation,
//! the steps' arrows, the background, the trails, a client's lost request, and the monitor's health
//! checks. A `Packet` is a message as it is drawn, between two *cards*, the boxes of nodes or
//! clients. Names that end in `_us` or `_US` are microseconds of real time. Other times are
//! simulated.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::super::{has_cards, steps};
use super::look::{Message, Visible, mark_as_forged};
use super::motion::{self, ALMOST_THERE, Motion};
use super::{
    CardOf, Frame, PACKETS_MAX, RECENT, Traffic, ago, cited, drawable, ended_before,
    is_between_nodes, is_lost, is_probe, lost_requests, moving,
};
use crate::lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath, between};
use crate::narration::shots::{Shot, Step};
use crate::sim::{EventId, Instant, Outcome, Span};
use crate::tui::widgets::stage::{ARROW_MARK, Colours, FORGED_MARK, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The most different labels at one time.
const LABELS_MAX: usize = 4;
/// The background messages are chosen anew in each period of this many real microseconds.
const PERIOD_US: i64 = 300_000;
/// The most background messages from one period, on the grid of a large cluster and between cards.
const GRID_BACKGROUND_MAX: usize = 10;
const CARDS_BACKGROUND_MAX: usize = 4;
/// For how long a trail stays, as a multiple of `Session::usual_message_delay`.
const TRAIL_DELAYS: u64 = 3;
/// The most links that are drawn. Behind so few messages, more would be clutter.
const LINKS_MAX: usize = 6;
/// The most trace records that are read for a frame.
const RECORDS_MAX: u32 = 800;
const FAINT: Colours = Colours { line: StyleRole::Border, label: StyleRole::Muted };
const SUBDUED: Colours = Colours { line: StyleRole::Muted, label: StyleRole::Text };

/// Chooses the messages. `probe` is the monitor's last health check and its response, if it is
/// shown.
pub(super) fn traffic(
    frame: &Frame<'_>,
    card_of: CardOf<'_>,
    motion: &Motion<'_>,
    probe: &[Visible],
) -> Traffic {
    let since = window_start(frame, motion);
    // Read back at least one message delay, even if that takes more than `RECORDS_MAX` records.
    let paths = drawable(
        frame,
        card_of,
        since.min(ago(frame.now(), frame.session().usual_message_delay())),
    );
    let chooser = Chooser {
        frame,
        card_of,
        motion,
        shot: frame.summary.shot(),
        paths: &paths,
        complete_since: since,
    };

    let mut packets = chooser.packets();
    cited::add_to(&mut packets, frame, card_of);
    // One permanent arrow represents all the monitor's probes.
    if let Some(latest) = probe.last()
        && let Some(arrow) = chooser.arrow(latest.message, 1.0)
    {
        let labels = vec!["health checks".to_owned()];
        packets.push(Packet { labels, colours: FAINT, is_whole: true, ..arrow });
    }

    let mut links = moving::links(frame, &paths, card_of);
    if links.len() > LINKS_MAX {
        links.clear();
    }
    Traffic { packets, links, ..Traffic::default() }
}

/// Returns the time from which messages are read: all that may be visible, within `RECORDS_MAX`.
fn window_start(frame: &Frame<'_>, motion: &Motion<'_>) -> Instant {
    let session = frame.session();
    let oldest_record =
        session.record(EventId(session.next_record().0.saturating_sub(RECORDS_MAX)));
    let limit = oldest_record.map_or(Instant::ZERO, |record| record.at);
    ago(frame.now(), RECENT).min(motion.since()).max(limit)
}

/// The inputs from which the messages are chosen.
struct Chooser<'a, 'frame> {
    frame: &'a Frame<'frame>,
    card_of: CardOf<'a>,
    motion: &'a Motion<'a>,
    shot: Option<&'a Shot>,
    /// The recent messages, in the order in which they were sent.
    paths: &'a [MessagePath],
    /// The time from which `paths` is complete.
    complete_since: Instant,
}

/// A message of one of the topic's steps.
struct StepMessage {
    message: Message,
    step_index: usize,
    /// When its arrow is complete.
    ends_at: Instant,
    progress: f32,
}

impl Chooser<'_, '_> {
    fn packets(&self) -> Vec<Packet> {
        let mut packets = self.step_arrows();
        let mut trails = self.trails();

        let is_at_rest = packets.iter().all(|packet| packet.progress >= 1.0);
        let has_nothing_to_show = is_at_rest && trails.is_empty();
        let has_ended = self.shot.is_none_or(|shot| self.frame.now() >= shot.ends);
        // In protocols such as gossip, a round takes far longer than its messages, so the
        // background is always shown.
        let has_slow_rounds = self.frame.session().facts().acts_over_seconds;

        // Drop a trail if one of the steps' arrows joins the same two cards.
        let link_of = |packet: &Packet| (packet.from.min(packet.to), packet.from.max(packet.to));
        trails.retain(|trail| packets.iter().all(|packet| link_of(packet) != link_of(trail)));

        let is_topic_over = is_at_rest && has_ended;
        if has_nothing_to_show || is_topic_over || has_slow_rounds {
            self.add_background(&mut packets);
        }
        packets.extend(trails);

        // Show a lost request in an idle picture, unless the topic is itself an unfinished request.
        let follows_request = !has_ended && self.shot.is_some_and(|shot| shot.op.is_some());
        if has_nothing_to_show && !follows_request {
            packets.extend(self.lost_request());
        }
        packets
    }

    /// Returns the arrows of the topic's messages that are in flight, or have just been dropped.
    fn step_arrows(&self) -> Vec<Packet> {
        let Some(shot) = self.shot else { return Vec::new() };
        let mut messages = Vec::new();
        for (step_index, step) in shot.steps.iter().enumerate() {
            for (path, planned_end) in self.sent_messages(step) {
                messages.extend(self.step_message(path, step_index, planned_end));
            }
        }
        // Earlier messages get the labels. Forged messages come first, and dropped ones last.
        // Otherwise the slowest message of the oldest broadcast comes first, so that its label
        // seldom moves.
        messages.sort_by_key(|&StepMessage { message, step_index, ends_at, .. }| {
            let has_ended = ends_at < self.frame.now();
            (!message.is_forged(), has_ended, step_index, message.path.sent_at, Reverse(ends_at))
        });

        let mut packets = Vec::new();
        let mut used_labels = BTreeSet::new();
        for &StepMessage { message, step_index, progress, .. } in messages.iter().take(PACKETS_MAX)
        {
            let Some(mut packet) = self.arrow(message, progress) else { continue };
            if !message.is_impaired() {
                let style = steps::style(step_index);
                packet.colours = Colours { line: style, label: style };
            }
            if used_labels.len() < LABELS_MAX {
                used_labels.insert(packet.labels.clone());
            } else if !used_labels.contains(&packet.labels) {
                packet.labels.clear();
            }
            packets.push(packet);
        }
        packets
    }

    /// Lists those of a step's messages that have been sent, each with the end time that the shot
    /// plans.
    fn sent_messages(&self, step: &Step) -> impl Iterator<Item = (MessagePath, Option<Instant>)> {
        step.messages.iter().filter_map(|planned| {
            let index = self.paths.binary_search_by_key(&planned.sent, |path| path.sent).ok()?;
            Some((self.paths[index], planned.ends_at))
        })
    }

    /// Works out how far a message has got. Returns `None` if it is no longer on the screen.
    fn step_message(
        &self,
        path: MessagePath,
        step_index: usize,
        planned_end: Option<Instant>,
    ) -> Option<StepMessage> {
        let now = self.frame.now();
        let (ends_at, progress) = match path.end {
            End::Arrived { .. } => return None,
            // The message is queued at a paused or busy node.
            End::Open { due: None } => (now, ALMOST_THERE),
            End::Open { due: Some(due) } => {
                (due, motion::fraction_elapsed(path.sent_at, due, now).min(ALMOST_THERE))
            }
            End::Lost { at, .. } => {
                // The network drops a message as it is sent, but the shot gives it time to be seen.
                let end = if at == path.sent_at { planned_end.unwrap_or(at) } else { at };
                if end > now {
                    (end, motion::fraction_elapsed(path.sent_at, end, now))
                } else if self.motion.is_drop_visible(end) {
                    (end, 1.0)
                } else {
                    return None;
                }
            }
        };
        Some(StepMessage { message: Message::of(self.frame, path), step_index, ends_at, progress })
    }

    /// Returns faint arrows for the latest step's messages that have just ended, so that a
    /// broadcast is seen whole, and the picture shows what led to the result. A step between nodes
    /// takes priority.
    fn trails(&self) -> Vec<Packet> {
        let Some(shot) = self.shot else { return Vec::new() };
        let lifetime = Span(TRAIL_DELAYS * self.frame.session().usual_message_delay().0);
        let has_just_ended = |path: &MessagePath| {
            path.ended_at().is_some_and(|end| self.frame.now().since(end) <= lifetime)
        };
        let ended_by_step = shot.steps.iter().map(|step| -> Vec<MessagePath> {
            self.sent_messages(step).map(|(path, _)| path).filter(has_just_ended).collect()
        });
        // Of equal keys, `max_by_key` takes the last, which is the latest step.
        let latest = ended_by_step
            .filter(|paths| !paths.is_empty())
            .max_by_key(|paths| is_between_nodes(&paths[0]))
            .unwrap_or_default();

        latest
            .iter()
            .take(PACKETS_MAX)
            .filter_map(|path| self.finished_arrow(path))
            .map(|arrow| Packet { colours: FAINT, ..arrow })
            .collect()
    }

    /// Returns one arrow for all the requests that have been lost since one was last served.
    fn lost_request(&self) -> Option<Packet> {
        let last_served = self.paths.iter().rposition(|path| {
            matches!(path.detail.answers(), Some(Outcome::Read(_) | Outcome::Written))
        });
        let lost = lost_requests(&self.paths[last_served.unwrap_or(0)..]);
        self.finished_arrow(lost.into_iter().min_by_key(|path| path.from)?)
    }

    /// Adds unlabelled arrows for messages outside the steps, until `packets` has two periods'
    /// worth.
    fn add_background(&self, packets: &mut Vec<Packet>) {
        let is_grid = !has_cards(self.frame.run());
        let per_period = if is_grid { GRID_BACKGROUND_MAX } else { CARDS_BACKGROUND_MAX };
        // While a failure detector has no suspicion to spread, its routine probes are all that the
        // grid shows, so draw them less faintly.
        let is_whole_picture =
            is_grid && packets.is_empty() && self.shot.is_some_and(|shot| shot.carriers.is_empty());
        let colours = if is_whole_picture { SUBDUED } else { FAINT };

        // If `paths` covers less than one period, there are too many messages to read them all. Use
        // a sample instead.
        let sample = (self.motion.ago(PERIOD_US) < self.complete_since).then(|| self.sample());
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

    /// Lists the visible messages that belong to no step. Only the most informative kind that was
    /// sent in the last period is kept: those that spread the topic, those between nodes, or the
    /// clients'.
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

    /// Keeps the first `per_period` messages of each period, at most one on each link. Lost
    /// requests are left to `lost_request`.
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

    /// Returns whether a message outside the steps brings news of the topic to a node, as gossip
    /// does.
    fn spreads_topic(&self, path: &MessagePath) -> bool {
        self.shot.is_some_and(|shot| shot.carriers.contains(&path.sent))
    }

    /// Returns an arrow that has grown to `progress`. The legend does not list it.
    fn arrow(&self, message: Message, progress: f32) -> Option<Packet> {
        let visible = Visible { message, progress, is_whole: false };
        let mut packet = visible.packet(self.frame, self.card_of)?;
        if message.is_forged() {
            mark_as_forged(&mut packet.labels);
        }
        Some(Packet { mark: ARROW_MARK, names: Vec::new(), ..packet })
    }

    /// Returns a complete arrow without a label.
    fn finished_arrow(&self, path: &MessagePath) -> Option<Packet> {
        let arrow = self.arrow(Message::of(self.frame, *path), 1.0)?;
        Some(Packet { labels: Vec::new(), is_whole: true, ..arrow })
    }
}
