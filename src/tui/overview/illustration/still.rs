//! A still picture of the cluster as it was at an earlier moment of the run.
//!
//! The picture is limited to one *topic*, such as a request or an election. It includes the
//! protocol's `Diagram` of that topic, such as a table of votes. The caller draws a caption that
//! describes the moment.

use faultlab_analysis::narration::walkthrough::{KeyEvent, Moment};
use faultlab_lab::trace_queries::topics;
use faultlab_lab::{Seek, Session};
use faultlab_protocols::protocols::common::diagram::Diagram;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, EventId};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::overview::draw_topology;
use crate::tui::overview::summary::RunSummary;
use crate::tui::views::view_inputs::{RunView, Selection, ViewOptions};

#[derive(Debug)]
pub(crate) struct Still {
    /// A copy of the run, rewound to the moment.
    session: Box<Session>,
    topic: Topic,
    /// The event that the picture's caption describes, if any.
    event: Option<EventId>,
}

impl Still {
    pub(crate) fn of(session: &Session, moment: &Moment) -> Still {
        let mut rewound = Box::new(session.clone());
        if moment.at < session.clock() {
            rewound.seek(Seek::Time(moment.at));
        }
        let event = moment.event.as_ref().map(KeyEvent::record);
        Still { session: rewound, topic: moment.topic, event }
    }

    /// Draws the cluster, and highlights what triggered the event.
    pub(crate) fn draw(&self, options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
        let session = &*self.session;
        let run = RunView {
            session,
            snapshot: &session.snapshot(),
            active_findings: &session.active_findings(),
            faults: &session.faults(),
            chains: &[],
        };
        let trigger = self.event.and_then(|event| topics::trigger(session, event));
        let highlighted = trigger.map(|record| record.id);
        let options =
            ViewOptions { target: Selection::Nothing, event: highlighted, ..options.clone() };
        draw_topology(&self.summarise(&run), &options, None, area, buf, &mut Vec::new());
    }

    /// Summarises the rewound run, limited to the picture's topic.
    fn summarise<'a>(&self, run: &'a RunView<'a>) -> RunSummary<'a> {
        let mut summary = RunSummary::without_diagram(run);
        summary.diagram =
            summary.diagram_for(self.topic).filter(|diagram| !self.contradicts_caption(diagram));
        summary.request = self.request();
        summary.topic = Some(self.topic);
        summary
    }

    /// Returns whether the nodes have moved on to another consensus instance, so that their diagram
    /// would not match the caption.
    fn contradicts_caption(&self, diagram: &Diagram) -> bool {
        self.event.is_some()
            && matches!(self.topic, Topic::Instance(..))
            && diagram.topic.is_some_and(|topic| topic != self.topic)
    }

    /// Returns the client and serial number of the request that the topic or the event is about.
    fn request(&self) -> Option<(Address, u32)> {
        if let Topic::Request(client, serial) = self.topic {
            return Some((client, serial));
        }
        match topics::of(&self.session, self.event?) {
            Topic::Request(client, serial) => Some((client, serial)),
            _ => None,
        }
    }
}
