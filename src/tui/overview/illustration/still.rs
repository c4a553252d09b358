//! The stage as it was at an earlier moment.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::lab::trace_queries::topics;
use crate::lab::{Seek, Session};
use crate::narration::shots::Topic;
use crate::narration::walkthrough::{KeyEvent, Moment};
use crate::sim::EventId;
use crate::tui::overview::draw_topology;
use crate::tui::overview::summary::RunSummary;
use crate::tui::views::view_inputs::{RunView, Selection, ViewOptions};

#[derive(Debug)]
pub(crate) struct Still {
    /// A copy of the run, rewound to the moment.
    session: Box<Session>,
    topic: Topic,
    /// The record that a sentence is about.
    told: Option<EventId>,
}

impl Still {
    pub fn of(session: &Session, moment: &Moment) -> Still {
        let mut then = Box::new(session.clone());
        if moment.at < session.clock() {
            then.seek(Seek::Time(moment.at));
        }
        Still {
            session: then,
            topic: moment.topic,
            told: moment.event.as_ref().map(KeyEvent::record),
        }
    }

    fn with_summary<T>(&self, read: impl FnOnce(&RunSummary<'_>) -> T) -> T {
        let session = &*self.session;
        let scene = &session.scene();
        let standing = &session.active_findings();
        let run = RunView { session, scene, standing, faults: &session.faults(), chains: &[] };
        let mut summary = RunSummary::without_diagram(&run);
        summary.diagram = session.diagram_of(scene, summary.hit_node(), &self.topic.into());
        // The nodes may have gone on to another instance, whose table would belie the sentence.
        if self.told.is_some() && matches!(self.topic, Topic::Instance(..)) {
            summary.diagram.take_if(|diagram| diagram.topic.is_some_and(|own| own != self.topic));
        }
        summary.request = match (self.topic, self.told.map(|record| topics::of(session, record))) {
            (Topic::Request(client, serial), _) | (_, Some(Topic::Request(client, serial))) => {
                Some((client, serial))
            }
            _ => None,
        };
        summary.topic = Some(self.topic);
        read(&summary)
    }

    pub fn draw(&self, options: &ViewOptions<'_>, area: Rect, buf: &mut Buffer) {
        let prompt = self.told.and_then(|record| topics::trigger(&self.session, record));
        let event = prompt.map(|record| record.id);
        let options = ViewOptions { target: Selection::Nothing, event, ..options.clone() };
        self.with_summary(|summary| {
            draw_topology(summary, &options, None, area, buf, &mut Vec::new());
        });
    }
}
