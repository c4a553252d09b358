//! A *fold* is a line of the sequence diagram that replaces a time gap and the rows hidden in it.
//! Its caption is, for example, "635 ms later" or "635 ms: 12 heartbeats".

use std::ops::Range;

use faultlab_protocols::protocols::message_facts::Purpose;
use faultlab_sim::client::{ANSWER, PING};
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{ClientReport, EventId, EventKind, Span};
use faultlab_support::english;

use super::build_rows::{DiagramRow, Part, RowContent};
use super::trace_window::TraceWindow;

/// A collapsed time gap between two shown rows, or after the last one.
#[derive(Clone, Debug)]
pub(super) struct Fold {
    /// The id of the last trace record shown before the gap, or the highest possible id if the gap
    /// ends the diagram. The lifelines are drawn in their state after this record.
    pub(super) after: EventId,
    pub(super) duration: Span,
    pub(super) hidden: Hidden,
}

/// What a fold hides.
#[derive(Clone, Debug)]
pub(super) enum Hidden {
    /// The diagram's rows with these indices.
    Rows(Range<usize>),
    /// The gap starts before the records that were read, so its contents are unknown. `next` is the
    /// first record after it.
    Unread { next: EventId },
}

impl Fold {
    /// Returns the caption: the gap's duration, and a count of the most important kind of hidden
    /// event.
    pub(super) fn text(&self, diagram_rows: &[DiagramRow<'_>]) -> String {
        let duration = format_duration(self.duration);
        let kinds = self.hidden_rows(diagram_rows).iter().filter_map(HiddenKind::of);
        // `HiddenKind` is ordered by importance, so the minimum is the most important kind.
        let Some(main_kind) = kinds.clone().min() else {
            return format!("{duration} later");
        };
        let count = kinds.filter(|kind| *kind == main_kind).count();
        format!("{duration}: {}", english::count(count, main_kind.noun()))
    }

    /// Returns the last record hidden in this gap, ignoring minor rows. Selecting that record
    /// scrolls the diagram to the hidden rows.
    pub(super) fn last_record(
        &self,
        diagram_rows: &[DiagramRow<'_>],
        window: &TraceWindow<'_>,
    ) -> Option<EventId> {
        if let Hidden::Unread { next } = self.hidden {
            return window.before(next);
        }
        self.hidden_rows(diagram_rows).iter().rfind(|row| !row.is_minor()).map(|row| row.record)
    }

    fn hidden_rows<'a>(&self, diagram_rows: &'a [DiagramRow<'a>]) -> &'a [DiagramRow<'a>] {
        match &self.hidden {
            Hidden::Rows(range) => &diagram_rows[range.clone()],
            Hidden::Unread { .. } => &[],
        }
    }
}

/// The kinds of hidden row that a fold's caption can count, most important first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum HiddenKind {
    ClientTimeout,
    Response,
    Heartbeat,
    Ping,
    OtherMessage,
}

impl HiddenKind {
    /// Classifies a row, or returns `None` if it is not counted. Minor rows, which have the lowest
    /// priority and are normally never shown, are not counted.
    fn of(row: &DiagramRow<'_>) -> Option<HiddenKind> {
        if row.is_minor() {
            return None;
        }
        match &row.content {
            RowContent::LocalEvent(record) => match record.what {
                EventKind::Client(ClientReport::Abandoned { .. }) => {
                    Some(HiddenKind::ClientTimeout)
                }
                _ => None,
            },
            RowContent::Annotation(_) => None,
            // A late message has a second row for its arrival. Count only the row of its send.
            RowContent::Message(message) if message.part == Part::Arrival => None,
            // A lost message counts as a plain "message", even if it is a response or a heartbeat.
            RowContent::Message(message) if message.is_lost() => Some(HiddenKind::OtherMessage),
            RowContent::Message(message) if *message.detail.kind == ANSWER => {
                Some(HiddenKind::Response)
            }
            RowContent::Message(message) if *message.detail.kind == PING => Some(HiddenKind::Ping),
            RowContent::Message(message) => match message.purpose {
                Purpose::Heartbeat => Some(HiddenKind::Heartbeat),
                Purpose::Ping => Some(HiddenKind::Ping),
                _ => Some(HiddenKind::OtherMessage),
            },
        }
    }

    const fn noun(self) -> &'static str {
        match self {
            HiddenKind::ClientTimeout => "timeout",
            HiddenKind::Response => "response",
            HiddenKind::Heartbeat => "heartbeat",
            HiddenKind::Ping => "ping",
            HiddenKind::OtherMessage => "message",
        }
    }
}
