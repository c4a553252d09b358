//! The messages of a picture in motion that follows one topic.
//!
//! The topic's messages are arrows that grow to where the messages really are, with one label for
//! each kind. Others have no label, and appear only while the topic leaves the stage to them.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::super::{Frame, has_cards, steps};
use super::look::{Look, Trouble};
use super::motion::{self, Motion};
use super::{
    CardOf, PACKETS_MAX, RECENT, Shown, Traffic, ago, is_between_nodes, is_probe, lost_requests,
    moving,
};
use crate::lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath, between};
use crate::narration::shots::{Shot, Step};
use crate::sim::collections::Sort;
use crate::sim::{EventId, Instant, Outcome, Span};
use crate::tui::widgets::stage::{ARROW_MARK, Ink, LIE_MARK, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The most different labels at one time.
const LABELS_MAX: usize = 4;
/// The most messages without a label on a grid, and between cards.
const GRID_MAX: usize = 10;
const OTHERS_MAX: usize = 4;
/// Those are chosen anew in each period of this many real microseconds.
const PERIOD_US: i64 = 300_000;
/// For how many hops a message leaves a faint arrow behind.
const WAKE_HOPS: u64 = 3;
/// Behind so few messages, more idle links would look like dust.
const LINKS_MAX: usize = 6;
/// The most trace records that are read for a frame.
const RECORDS_MAX: u32 = 800;
const FAINT: Ink = Ink { line: StyleRole::Border, label: StyleRole::Muted };

fn arrow(frame: &Frame<'_>, card_of: CardOf<'_>, look: &Look, progress: f32) -> Option<Packet> {
    let cards = card_of(look.path.from).zip(card_of(look.path.to))?;
    let mut packet = look.packet(frame, cards, (progress, false));
    if packet.mark == LIE_MARK {
        packet.labels.iter_mut().for_each(|label| label.insert_str(0, &format!("{LIE_MARK} ")));
    }

    Some(Packet { mark: ARROW_MARK, names: Vec::new(), ..packet })
}

fn unlabelled(packet: Packet) -> Packet {
    Packet { labels: Vec::new(), ..packet }
}

/// Lists those of a step's messages that have been sent, each with the time at which it ends.
fn sent<'a>(
    step: &'a Step,
    paths: &'a [MessagePath],
) -> impl Iterator<Item = (MessagePath, Option<Instant>)> + 'a {
    step.messages.iter().filter_map(|it| {
        let path = paths[paths.binary_search_by_key(&it.sent, |path| path.sent).ok()?];
        Some((path, it.ends_at))
    })
}

/// Returns faint arrows for the latest step's messages that have ended, so that a broadcast is seen
/// whole, and the stage shows what led to the result.
fn wake(frame: &Frame<'_>, shot: &Shot, paths: &[MessagePath], card_of: CardOf<'_>) -> Vec<Packet> {
    let (now, hop) = (frame.summary.moment.scene.now, frame.summary.moment.session.hop());
    let ended = |step| -> Vec<MessagePath> {
        let all = sent(step, paths).map(|it| it.0);
        all.filter(|it| it.ended_at().is_some_and(|at| now.since(at).0 <= WAKE_HOPS * hop.0))
            .collect()
    };
    let steps = shot.steps.iter().map(ended).filter(|it| !it.is_empty());
    let latest = steps.max_by_key(|it| is_between_nodes(&it[0])).unwrap_or_default();
    let arrows = latest
        .iter()
        .take(PACKETS_MAX)
        .filter_map(|it| arrow(frame, card_of, &Look::of(frame, *it), 1.0));
    arrows.map(|it| Packet { ink: FAINT, is_whole: true, ..unlabelled(it) }).collect()
}

/// Reads only the messages from the start of the present period, when there are too many to read.
fn sample(frame: &Frame<'_>, motion: &Motion<'_>) -> Vec<MessagePath> {
    let (session, now) = (frame.summary.moment.session, frame.summary.moment.scene.now);
    let start = motion.ago(motion.real_us(now).rem_euclid(PERIOD_US));
    let mut paths = between(session, &(start..=now.min(start + Span(2 * session.hop().0))));
    paths.retain(|it| !is_probe(it) && it.from != it.to && it.sent_at >= start);
    paths
}

impl Traffic {
    pub(super) fn add_followed(
        &mut self,
        frame: &Frame<'_>,
        motion: &Motion<'_>,
        read: &dyn Fn(Instant) -> Vec<MessagePath>,
        card_of: CardOf<'_>,
    ) {
        let (session, now, shot) =
            (frame.summary.moment.session, frame.summary.moment.scene.now, frame.summary.shot());
        let oldest = session.record(EventId(session.next_record().0.saturating_sub(RECORDS_MAX)));
        let since =
            ago(now, RECENT).min(motion.since()).max(oldest.map_or(Instant::ZERO, |it| it.at));
        let paths = &read(since.min(ago(now, session.hop())));
        self.links = Some(moving::links(frame, paths, card_of))
            .filter(|it| it.len() <= LINKS_MAX)
            .unwrap_or_default();
        if let Some(shot) = shot {
            self.add_steps(frame, shot, motion, paths, card_of);
        }
        let mut wake = shot.map(|it| wake(frame, it, paths, card_of)).unwrap_or_default();
        let is_clear = self.packets.iter().all(|it| it.progress >= 1.0);
        let (is_empty, has_ended) =
            (is_clear && wake.is_empty(), shot.is_none_or(|it| now >= it.ends));
        let link = |it: &Packet| (it.from.min(it.to), it.from.max(it.to));
        wake.retain(|packet| self.packets.iter().all(|it| link(it) != link(packet)));
        if is_empty || is_clear && has_ended || session.facts().acts_over_seconds {
            let sample = (motion.ago(PERIOD_US) < since).then(|| sample(frame, motion));
            self.add_others(frame, motion, sample.as_ref().unwrap_or(paths), card_of);
        }
        self.packets.extend(wake);
        if is_empty && (has_ended || shot.is_some_and(|it| it.op.is_none())) {
            self.add_lost_requests(frame, paths, card_of);
        }
    }

    /// Adds one arrow for all the requests that get nowhere, until one is served.
    fn add_lost_requests(&mut self, frame: &Frame<'_>, paths: &[MessagePath], card_of: CardOf<'_>) {
        let is_served = |it: &MessagePath| {
            matches!(it.detail.answers(), Some(Outcome::Read(_) | Outcome::Written))
        };
        let unserved = &paths[paths.iter().rposition(is_served).unwrap_or(0)..];

        let lost = lost_requests(unserved).min_by_key(|it| it.from);
        let lost = lost.and_then(|it| arrow(frame, card_of, &Look::of(frame, *it), 1.0));
        self.packets.extend(lost.map(|it| Packet { is_whole: true, ..unlabelled(it) }));
    }

    /// Adds one standing arrow for the monitor's probes, of which `last` is the latest message.
    pub(super) fn add_health_checks(
        &mut self,
        frame: &Frame<'_>,
        last: Option<&Shown>,
        card_of: CardOf<'_>,
    ) {
        let packet = last.and_then(|it| arrow(frame, card_of, &it.look, 1.0));
        let labels = vec!["health checks".to_owned()];
        self.packets.extend(packet.map(|it| Packet { labels, ink: FAINT, is_whole: true, ..it }));
    }

    fn add_steps(
        &mut self,
        frame: &Frame<'_>,
        shot: &Shot,
        motion: &Motion<'_>,
        paths: &[MessagePath],
        card_of: CardOf<'_>,
    ) {
        let now = frame.summary.moment.scene.now;
        let mut shown = Vec::new();
        for (place, step) in shot.steps.iter().enumerate() {
            for (path, ends_at) in sent(step, paths) {
                let (end, progress) = match path.end {
                    End::Arrived { .. } => continue,
                    End::Open { due: None } => (now, 0.99),
                    End::Open { due: Some(due) } => {
                        (due, motion::share(path.sent_at, due, now).min(0.99))
                    }
                    End::Lost { at, .. } => {
                        match ends_at.filter(|_| at == path.sent_at).unwrap_or(at) {
                            end if end > now => (end, motion::share(path.sent_at, end, now)),
                            end if motion.has_cross(end) => (end, 1.0),
                            _ => continue,
                        }
                    }
                };
                shown.push((Look::of(frame, path), place, end, progress));
            }
        }
        // The label goes to the slowest message of the oldest broadcast, so that it seldom moves.
        shown.order_by_key(|(look, place, end, _)| {
            (look.trouble != Trouble::Forged, *end < now, *place, look.path.sent_at, Reverse(*end))
        });
        let mut labels = BTreeSet::new();
        for (look, place, _, progress) in shown.iter().take(PACKETS_MAX) {
            let Some(mut packet) = arrow(frame, card_of, look, *progress) else { continue };
            if look.trouble == Trouble::None {
                packet.ink = Ink { line: steps::style(*place), label: steps::style(*place) };
            }
            if labels.len() < LABELS_MAX {
                labels.insert(packet.labels.clone());
            }
            self.packets.push(if labels.contains(&packet.labels) {
                packet
            } else {
                unlabelled(packet)
            });
        }
    }

    fn add_others(
        &mut self,
        frame: &Frame<'_>,
        motion: &Motion<'_>,
        paths: &[MessagePath],
        card_of: CardOf<'_>,
    ) {
        let shot = frame.summary.shot();
        let steps = shot.iter().flat_map(|it| &it.steps);
        let own: BTreeSet<_> = steps.flat_map(|it| &it.messages).map(|it| it.sent).collect();
        let is_carrier =
            |it: &MessagePath| shot.is_some_and(|shot| shot.carriers.contains(&it.sent));
        let (since, is_grid) = (motion.since(), !has_cards(frame.summary.moment));
        let recent = paths.iter().filter(|it| it.ended_at().is_none_or(|at| at >= since));
        let recent: Vec<&MessagePath> = recent.filter(|it| !own.contains(&it.sent)).collect();
        // Only the most telling kind is shown: the topic's news, the nodes' messages, or the clients'.
        let rank = |it: &MessagePath| (is_carrier(it), is_between_nodes(it));
        let latest = recent.iter().rev().take_while(|it| {
            motion.real_us(frame.summary.moment.scene.now) - motion.real_us(it.sent_at) <= PERIOD_US
        });
        let best = latest.map(|it| rank(it)).max();
        // While a failure detector has no news, the probes of its other members are the picture.
        let is_routine =
            is_grid && self.packets.is_empty() && shot.is_some_and(|it| it.carriers.is_empty());
        let usual =
            if is_routine { Ink { line: StyleRole::Muted, label: StyleRole::Text } } else { FAINT };
        let (mut period, mut links) = (0, BTreeSet::new());
        for path in recent.into_iter().filter(|it| Some(rank(it)) >= best) {
            let own_period = motion.real_us(path.sent_at).div_euclid(PERIOD_US);
            if std::mem::replace(&mut period, own_period) != own_period {
                links.clear();
            }
            let most = if is_grid { GRID_MAX } else { OTHERS_MAX };
            let is_lost_request = !path.from.is_node() && matches!(path.end, End::Lost { .. });
            if is_lost_request || links.len() >= most || !links.insert((path.from, path.to)) {
                continue;
            }
            let Some(progress) = motion.progress(path) else { continue };
            let look = Look::of(frame, *path);
            let Some(packet) = arrow(frame, card_of, &look, progress) else { continue };
            let is_faint = look.trouble == Trouble::None && !is_carrier(path);
            let mark = if look.trouble == Trouble::Forged { LIE_MARK } else { ARROW_MARK };
            let ink = if is_faint { usual } else { packet.ink };
            if self.packets.len() < 2 * most {
                self.packets.push(Packet { mark, ink, ..unlabelled(packet) });
            }
        }
    }
}
