//! Chooses the arrows of a still picture: some exchanges between nodes, and a client's message.

use super::super::Frame;
use super::look::{Look, Trouble};
use super::{
    PACKETS_MAX, RECENT, Room, Shown, Traffic, ago, exchange, is_between_nodes, lost_requests,
    sentence,
};
use crate::lab::trace_queries::pair_sends_and_deliveries::MessagePath;
use crate::sim::Outcome;

impl Traffic {
    /// Adds the arrows of a still picture to the monitor's probe, if `shown` has one.
    pub(super) fn add_arrows(
        &mut self,
        frame: &Frame<'_>,
        paths: &[MessagePath],
        room: Room,
        shown: &mut Vec<Shown>,
    ) {
        let (recent, now) = (exchange::recent(frame, paths), frame.summary.moment.scene.now);
        let whole = |look: &Look| Shown::whole(frame, *look);
        if let Room::Grid(pair) = room {
            let links = pair.into_iter().flat_map(|[one, other]| [(one, other), (other, one)]);
            let last = links.filter_map(|link| paths.iter().rfind(|it| (it.from, it.to) == link));
            let mut last: Vec<Look> = last.map(|it| Look::of(frame, *it)).collect();
            // What the second node sent earlier is no response.
            last.truncate(if last.is_sorted_by_key(|it| it.path.sent) { 2 } else { 1 });
            return shown
                .extend(last.iter().chain(recent.iter().rev()).take(PACKETS_MAX).map(whole));
        }
        // A gray failure is about the monitor and the clients, so in a small picture they come first.
        let is_full = !matches!(room, Room::Arrows(_)) && !shown.is_empty();
        let exchanges = if is_full { Vec::new() } else { exchange::choose(frame, &recent, room) };
        self.sentence = exchanges.first().and_then(|first| sentence::of(frame, first, &recent));
        self.shows_fault = exchanges.first().is_some_and(exchange::Exchange::is_hit);

        shown.extend(exchanges.iter().flat_map(|it| &it.messages).map(whole));

        let is_lately = |it: &&MessagePath| it.ended_at().is_none_or(|at| at >= ago(now, RECENT));
        let lost = lost_requests(paths).find(is_lately);
        let clients = || paths.iter().rev().filter(|it| !is_between_nodes(it)).filter(is_lately);
        let hit = || {
            clients().find(|it| match Look::of(frame, **it).trouble {
                Trouble::Forged => true,
                Trouble::Late | Trouble::Queued => it.ended().is_none(),
                Trouble::Lost | Trouble::None => false,
            })
        };
        let event = frame.options.event;
        let selected =
            clients().find(|it| event.is_some() && [Some(it.sent), it.ended()].contains(&event));
        let is_quiet = exchanges.is_empty() && !is_full || matches!(room, Room::Arrows(_));
        let has_room = !room.is_small() || exchanges.is_empty();
        // A response is what its client's line shows, but a refusal would look like an error.
        let usual = || {
            clients()
                .find(|it| is_quiet && it.detail.answers().is_some_and(|it| it != Outcome::Refused))
        };
        let request = selected.or(lost.or_else(hit).or_else(usual).filter(|_| has_room));
        shown.extend(request.map(|it| whole(&Look::of(frame, *it))));
    }
}
