//! Rumour mongering: a node sends a new update to random peers until too many of them already have
//! it (Demers et al., §1.4).
//!
//! A rumour is *hot* while the node spreads it. A send is *redundant* if the recipient already had
//! the update. Each rumour counts its redundant sends in `redundant_sends`, and its flags `useful`
//! and `useless` record whether the current period had a send that was new, or one that was
//! redundant.
//!
//! The rumour timer ends each period: the node drops the rumours that were redundant too often, and
//! then contacts one random peer. It *pushes* its own rumours, *pulls* the peer's, or both. The
//! recipient's `Feedback` sets the two flags.

use faultlab_sim::{Address, DecisionKind, Reaction};
use smallvec::SmallVec;

use super::Timer;
use super::event_handlers::{MergeResult, Step};
use super::message::{Batch, Message, RumourFeedback, Update};
use super::state::ActiveRumour;

impl Step<'_> {
    /// Arms the rumour timer if the node has rumours to spread or is configured to pull them from
    /// peers.
    pub(crate) fn arm_rumour(&mut self) {
        let spec = &self.gossip.spec;
        // A node keeps its rumours if the user turns the `rumours` setting off. Keep the timer
        // running then, so that sending resumes once the setting is on again.
        let may_push = !self.state.hot.is_empty();
        let may_pull = spec.rumours && spec.rumour.pulls();
        if (may_push || may_pull) && !self.state.armed {
            self.state.armed = true;
            self.arm_periodic(Timer::Rumour, spec.period);
        }
    }

    /// Handles the rumour timer: drops rumours that peers already know, then sends rumours to a
    /// random peer or requests them from it.
    pub(crate) fn on_rumour_timer(&mut self) {
        self.state.armed = false;
        self.lose_interest();

        let direction = self.gossip.spec.rumour;
        let should_push = direction.pushes() && !self.state.hot.is_empty();
        if self.gossip.spec.rumours
            && (should_push || direction.pulls())
            && let Some(to) = self.random_peer()
        {
            if direction.pushes() {
                let updates = self.updates_of(self.state.hot.iter().map(|hot| hot.key));
                self.count_sends(&updates);
                self.out.send(to, Message::Rumours { updates, wants_reply: direction.pulls() });
            } else {
                let pull_request = Message::Ask;
                self.out.send(to, pull_request);
            }
        }
        self.arm_rumour();
    }

    /// Adds the rumours of one message to the total sent (`State::rumours_sent`). A message may not
    /// have room for all hot rumours, so only those in `sent` count.
    ///
    /// If feedback is disabled, recipients never say whether a rumour was new, so every send is
    /// also marked as redundant.
    fn count_sends(&mut self, sent: &[Update]) {
        let rumours_sent = &mut self.state.rumours_sent;
        *rumours_sent += sent.len() as u64;
        if !self.gossip.spec.feedback {
            for hot in &mut self.state.hot {
                hot.useless |= sent.iter().any(|update| update.key == hot.key);
            }
        }
    }

    /// Stops spreading each rumour that has been sent redundantly too often.
    fn lose_interest(&mut self) {
        let count_before = self.state.hot.len();
        // Move the rumours that stay hot to the front of the list, and then cut off the remainder.
        let mut still_hot_count = 0;
        for index in 0..count_before {
            let rumour = self.state.hot[index];
            if let Some(still_hot) = self.end_period(rumour) {
                self.state.hot[still_hot_count] = still_hot;
                still_hot_count += 1;
            } else {
                self.out.decide(DecisionKind::DropsRumour(rumour.key));
            }
        }
        self.state.hot.truncate(still_hot_count);
        self.report_if_done_spreading(count_before);
    }

    /// Returns a rumour's state for the next gossip period, or `None` if the node loses interest.
    ///
    /// Redundant sends are counted per period. A period adds at most one to a rumour's count, and
    /// adds nothing if any recipient found the rumour new.
    fn end_period(&mut self, rumour: ActiveRumour) -> Option<ActiveRumour> {
        let spec = &self.gossip.spec;
        let ActiveRumour { key, mut redundant_sends, useful: was_new, useless: was_redundant } =
            rumour;
        let mut loses_interest = false;
        if was_new {
            if spec.reset {
                redundant_sends = 0;
            }
        } else if was_redundant {
            if spec.counter {
                redundant_sends += 1;
                loses_interest = redundant_sends >= spec.k;
            } else {
                // Toss a coin that has a probability of 1/k.
                loses_interest = self.out.draw(&(1..=u64::from(spec.k))) == 1;
            }
        }
        if loses_interest {
            None
        } else {
            Some(ActiveRumour { redundant_sends, ..ActiveRumour::new(key) })
        }
    }

    /// Handles received rumours: merges them and sends feedback. If the sender pulls, also replies
    /// with the rumours that this node was already spreading.
    pub(crate) fn on_rumours(&mut self, from: Address, updates: &[Update], sender_pulls: bool) {
        // Select the reply before merging, so that it does not return the sender's own rumours as
        // news.
        let reply = if sender_pulls { self.prepare_pull_reply() } else { Batch::new() };

        let mut feedback: SmallVec<RumourFeedback, 1> = SmallVec::new();
        for update in updates {
            let result = self.merge(from, update);
            // A rejected update counts as known. Its sender would otherwise spread it for ever.
            feedback.push(RumourFeedback {
                key: update.key,
                version: update.claim.version,
                already_known: result != MergeResult::New,
            });
        }

        // Tell the UI what the message caused. One without rumours is only a request for them.
        if updates.is_empty() {
            self.out.react(Reaction::Sends(reply.len()));
        } else {
            let is_newer = feedback.iter().any(|entry| !entry.already_known);
            self.out.react(Reaction::Stores { is_newer });
        }
        if self.gossip.spec.feedback && !feedback.is_empty() {
            self.out.send(from, Message::Feedback { heard: feedback });
        }
        self.send_pull_reply(from, reply);
    }

    /// Replies to a peer's request for rumours with the ones that this node is spreading.
    pub(crate) fn on_pull(&mut self, from: Address) {
        let reply = self.prepare_pull_reply();
        self.out.react(Reaction::Sends(reply.len()));
        self.send_pull_reply(from, reply);
    }

    /// Selects the rumours for a peer that asked for them, and counts them as sent.
    fn prepare_pull_reply(&mut self) -> Batch {
        let may_send =
            |key: &u64| self.state.items.get(key).is_some_and(|item| !self.withholds(item));
        let updates = self.updates_of(self.state.hot.iter().map(|hot| hot.key).filter(may_send));
        self.count_sends(&updates);
        updates
    }

    fn send_pull_reply(&mut self, to: Address, updates: Batch) {
        if !updates.is_empty() {
            self.out.send(to, Message::Rumours { updates, wants_reply: false });
        }
    }

    /// Handles feedback on rumours that this node sent.
    pub(crate) fn on_feedback(&mut self, feedback: &[RumourFeedback]) {
        let was_known = feedback.iter().all(|entry| entry.already_known);
        self.out.react(Reaction::NotesFeedback { was_known });

        for RumourFeedback { key, version, already_known } in feedback {
            // Ignore feedback on a version that this node has since replaced.
            let is_current =
                self.state.items.get(key).is_some_and(|item| item.claim.version == *version);
            if is_current
                && let Some(rumour) = self.state.hot.iter_mut().find(|hot| hot.key == *key)
            {
                rumour.useless |= already_known;
                rumour.useful |= !already_known;
            }
        }
    }
}
