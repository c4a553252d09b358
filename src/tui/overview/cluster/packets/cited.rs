//! The message that is cited as evidence for a violation, such as the response to a stale read. It
//! stays in the picture as an arrow for as long as the overview describes that violation.
//!
//! `traffic` is for a paused picture, and `add_to` for a moving one.

use faultlab_analysis::narration::walkthrough::Citation;
use faultlab_lab::Session;
use faultlab_lab::text::message_label::with_value;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::MessagePath;

use super::look::{Impairment, Message, Visible};
use super::{CardOf, Frame, Traffic};
use crate::tui::widgets::stage::{Colours, Packet};
use crate::tui::widgets::theme::StyleRole;

/// Returns a still picture that has only the cited message, if there is one.
pub(super) fn traffic(frame: &Frame<'_>, card_of: CardOf<'_>) -> Option<Traffic> {
    let citation = frame.summary.citations.last()?;
    let packet = arrow(frame, card_of, citation)?;
    let path = citation.message()?;
    let name = message_name(frame.session(), citation, &path);
    let sentence = format!("{} sent \"{name}\" to {}.", path.from, path.to);
    Some(Traffic { packets: vec![packet], sentence: Some(sentence), ..Traffic::default() })
}

/// Adds the cited message to those in motion, in place of any others between the same two boxes.
/// Does nothing once playback has gone on to another topic, such as a later request.
pub(super) fn add_to(packets: &mut Vec<Packet>, frame: &Frame<'_>, card_of: CardOf<'_>) {
    let Some(citation) = frame.summary.citations.last() else { return };
    let cited_topic = citation.topic(frame.session());
    if frame.summary.shot().is_some_and(|shot| Some(shot.topic()) != cited_topic) {
        return;
    }
    let Some(cited) = arrow(frame, card_of, citation) else { return };
    let ends = [cited.from, cited.to];
    packets.retain(|other| !ends.contains(&other.from) || !ends.contains(&other.to));
    packets.insert(0, cited);
}

fn arrow(frame: &Frame<'_>, card_of: CardOf<'_>, citation: &Citation) -> Option<Packet> {
    let path = citation.message()?;
    let message = Message::of(frame, path);
    let mut packet = Visible { message, progress: 1.0, is_whole: true }.packet(frame, card_of)?;
    // A forged message already has its own colours and labels.
    if message.impairment == Impairment::Forged {
        return Some(packet);
    }

    let mut style = StyleRole::Failure;
    if let Citation::StaleWrite { epoch, .. } = citation {
        let name = message_name(frame.session(), citation, &path);
        packet.labels = vec![name, format!("epoch {epoch}")];
        style = StyleRole::Error;
    }
    // Without `names`, the legend does not list the message.
    Some(Packet { names: Vec::new(), colours: Colours { line: style, label: style }, ..packet })
}

/// Names the cited message. The name of a stale write includes its value and its epoch.
fn message_name(session: &Session, citation: &Citation, path: &MessagePath) -> String {
    let name = path.label(session);
    let Citation::StaleWrite { epoch, .. } = citation else { return name };
    let value = session.carried_name(path.sent);
    format!("{}, epoch {epoch}", with_value(&name, value.as_deref()))
}
