//! Describes a lesson's picture in words, for a screen reader, a handout or an error message.
//!
//! A picture has a *scene* for each run. A scene's *actors* are its nodes and clients, and its
//! *rows* are the messages and events. The new rows come before the values that each actor shows:
//!
//! ```text
//! n1: heartbeat to n2 to n3 (lost). n1: leader, term 2. n3: crashed.
//! ```

use faultlab_sim::ProcessState;
use itertools::Itertools;

use super::picture::{Actor, Picture, Row, STAGES, Scene, state_word};

/// Describes an actor's state and parts, unless it is running and shows no value.
fn describe_actor(actor: &Actor) -> Option<String> {
    let mut facts = Vec::new();
    if actor.state != ProcessState::Up {
        facts.push(state_word(actor.state).to_owned());
    }
    for line in &actor.lines {
        if !line.value().is_empty() {
            facts.push(line.text());
        }
    }

    if facts.is_empty() {
        return None;
    }
    Some(format!("{}: {}.", actor.name, facts.join(", ")))
}

impl Scene {
    /// Puts the scene into words. Leaves out the rows that earlier moves have added.
    fn describe(&self) -> String {
        let mut sentences = Vec::new();
        if !self.title.is_empty() {
            sentences.push(format!("Run \"{}\".", self.title));
        }
        for (model, note) in &self.models {
            sentences.push(format!("{}: {note}.", model.name()));
        }
        for row in self.rows.iter().flatten() {
            // Skip a row that only reports a changed value, because `describe_actor` gives that
            // value below.
            let is_changed_part = row.part.is_some() && row.to.is_empty();
            if row.is_new && !is_changed_part {
                sentences.push(self.describe_row(row));
            }
        }
        sentences.extend(self.actors.iter().filter_map(describe_actor));
        for mark in &self.marks {
            if !mark.nodes.is_empty() {
                sentences.push(format!("{}: {}.", mark.label, self.marked(mark)));
            }
        }
        if let Some(chart) = &self.chart {
            for (name, counts) in &chart.series {
                if let Some(rate) = counts.last() {
                    sentences.push(format!("{name} {rate}/s."));
                }
            }
        }
        if let Some(chain) = &self.chain {
            for (stage, name) in STAGES.iter().zip(chain) {
                if let Some(name) = name {
                    sentences.push(format!("{stage}: {name}."));
                }
            }
        }
        sentences.join(" ")
    }

    /// Describes a message or an event: `n1: heartbeat to n2 to n3 (lost).`
    fn describe_row(&self, row: &Row) -> String {
        let mut receivers = String::new();
        for (to, loss) in &row.to {
            receivers.push_str(" to ");
            receivers.push_str(&self.actors[*to].name);
            if loss.is_some() {
                receivers.push_str(" (lost)");
            }
        }
        format!("{}: {}{receivers}.", self.actors[row.from].name, row.label)
    }
}

impl Picture {
    pub fn describe(&self) -> String {
        self.scenes.iter().map(Scene::describe).join(" ")
    }
}
