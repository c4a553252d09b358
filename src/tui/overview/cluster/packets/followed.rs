//! The moving messages while the lab follows one *topic*, such as a write or an election.
//!
//! The `Shot`, the lab's plan for showing the topic, lists its messages in *steps*: one for each
//! kind of message, such as the vote requests and then the votes. They are drawn as arrows that
//! grow to where the messages really are, with one label for each step. When a message has ended,
//! its arrow stays for a moment as a faint *trail*. `background` adds some of the other messages.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use faultlab_analysis::narration::shots::{Shot, Step};
use faultlab_lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath};
use faultlab_sim::{EventId, Instant, Outcome, Span};

use super::super::steps;
use super::look::{Message, Visible, mark_as_forged};
use super::motion::{self, ALMOST_THERE, Motion};
use super::{
    CardOf, Frame, PACKETS_MAX, RECENT, Traffic, ago, cited, drawable, is_between_nodes,
    lost_requests, moving,
};
use crate::tui::widgets::stage::{ARROW_MARK, Colours, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The most different labels at one time.
const LABELS_MAX: usize = 4;
/// For how long a trail stays, as a multiple of `Session::usual_message_delay`.
const TRAIL_DELAYS: u64 = 3;
/// The most faint lines between nodes that exchange messages. With more, none is drawn.
const LINKS_MAX: usize = 6;
/// The most trace records that are read for a frame.
const RECORDS_MAX: u32 = 800;
pub(super) const FAINT: Colours = Colours { line: StyleRole::Border, label: StyleRole::Muted };

/// Chooses the messages, most important first. `probe` is the monitor's last health check and its
/// response, if it is shown.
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
pub(super) struct Chooser<'a, 'frame> {
    pub frame: &'a Frame<'frame>,
    pub card_of: CardOf<'a>,
    pub motion: &'a Motion<'a>,
    pub shot: Option<&'a Shot>,
    /// The recent messages, in the order in which they were sent.
    pub paths: &'a [MessagePath],
    /// The time from which `paths` is complete.
    pub complete_since: Instant,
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
        let is_idle = is_at_rest && trails.is_empty();

        // Drop a trail if one of the steps' arrows joins the same two cards.
        let link_of = |packet: &Packet| (packet.from.min(packet.to), packet.from.max(packet.to));
        trails.retain(|trail| packets.iter().all(|packet| link_of(packet) != link_of(trail)));

        let is_over = is_at_rest && self.has_topic_ended();
        // In protocols such as gossip, a round takes far longer than its messages, so the
        // background is always shown.
        let has_slow_rounds = self.frame.session().facts().acts_over_seconds;
        if is_idle || is_over || has_slow_rounds {
            self.add_background(&mut packets);
        }
        packets.extend(trails);

        if is_idle && !self.follows_unfinished_request() {
            packets.extend(self.lost_request());
        }
        packets
    }

    fn has_topic_ended(&self) -> bool {
        self.shot.is_none_or(|shot| self.frame.now() >= shot.ends)
    }

    fn follows_unfinished_request(&self) -> bool {
        let is_request = self.shot.is_some_and(|shot| shot.op.is_some());
        is_request && !self.has_topic_ended()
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
        // Labels go to the messages at the front, so put forged messages first and dropped ones
        // last. Among the rest, the slowest message of the oldest broadcast comes first. It stays
        // on the screen longest, so its label seldom has to jump to another arrow.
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

    /// Returns an arrow that has grown to `progress`. The legend does not list it.
    pub(crate) fn arrow(&self, message: Message, progress: f32) -> Option<Packet> {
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
