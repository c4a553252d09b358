//! The message that the headline cites. It stays as an arrow for as long as the sentence does.

use super::super::Frame;
use super::look::{Look, Trouble};
use super::{CardOf, Traffic};
use crate::lab::Session;
use crate::lab::text::message_label::with_value;
use crate::lab::trace_queries::pair_sends_and_deliveries::MessagePath;
use crate::narration::walkthrough::Citation;
use crate::tui::widgets::stage::{Ink, Packet};
use crate::tui::widgets::theme::StyleRole;

fn message_name(session: &Session, citation: &Citation, path: &MessagePath) -> String {
    let name = path.word(session);
    let Citation::StaleWrite { epoch, .. } = citation else { return name };
    format!("{}, epoch {epoch}", with_value(&name, session.carried_name(path.sent).as_deref()))
}

fn arrow(frame: &Frame<'_>, card_of: CardOf<'_>) -> Option<Packet> {
    let session = frame.summary.moment.session;
    let citation = frame.summary.citations.last()?;
    let path = citation.message()?;
    let look = Look::of(frame, path);
    let mut packet = look.packet(frame, (card_of(path.from)?, card_of(path.to)?), (1.0, true));
    if look.trouble == Trouble::Forged {
        return Some(packet);
    }
    let mut style = StyleRole::Failure;
    if let Citation::StaleWrite { epoch, .. } = citation {
        packet.labels = vec![message_name(session, citation, &path), format!("epoch {epoch}")];
        style = StyleRole::Error;
    }
    Some(Packet { names: Vec::new(), ink: Ink { line: style, label: style }, ..packet })
}

impl Traffic {
    /// Returns a still picture that has only the cited message, if there is one.
    pub(super) fn of_cited(frame: &Frame<'_>, card_of: CardOf<'_>) -> Option<Traffic> {
        let packet = arrow(frame, card_of)?;
        let citation = frame.summary.citations.last()?;
        let path = citation.message()?;
        let name = message_name(frame.summary.moment.session, citation, &path);
        let sentence = format!("{} sent \"{name}\" to {}.", path.from, path.to);
        Some(Traffic { packets: vec![packet], sentence: Some(sentence), ..Traffic::default() })
    }

    /// Puts the cited message before those in motion, until the stage goes on to another topic.
    pub(super) fn add_cited(&mut self, frame: &Frame<'_>, card_of: CardOf<'_>) {
        let summary = frame.summary;
        let topic = summary.citations.last().and_then(|last| last.topic(summary.moment.session));
        if summary.shot().is_some_and(|shot| Some(shot.topic()) != topic) {
            return;
        }
        let Some(cited) = arrow(frame, card_of) else { return };
        let ends = [cited.from, cited.to];
        self.packets.retain(|other| !ends.contains(&other.from) || !ends.contains(&other.to));
        self.packets.insert(0, cited);
    }
}
