//! A picture in words.

use super::picture::{Actor, Line, Mark, Picture, Row, STAGES, Scene, state_word};
use crate::lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use crate::sim::ProcessState;

impl Scene {
    /// Puts the scene into words, for a screen reader or a handout.
    fn describe(&self) -> String {
        let actor = |it: &Actor| {
            let state = (it.state != ProcessState::Up).then(|| state_word(it.state).to_owned());
            let parts = it.lines.iter().filter(|it| !it.value().is_empty()).map(Line::text);
            let all: Vec<_> = state.into_iter().chain(parts).collect();
            (!all.is_empty()).then(|| format!("{}: {}.", it.name, all.join(", ")))
        };
        let row = |it: &Row| {
            let end = |(to, loss): &(usize, Option<DropPoint>)| {
                format!(
                    " to {}{}",
                    self.actors[*to].name,
                    if loss.is_some() { " (lost)" } else { "" }
                )
            };
            let ends: String = it.to.iter().map(end).collect();
            format!("{}: {}{ends}.", self.actors[it.from].name, it.label)
        };
        let rate =
            |(name, counts): &(&str, Vec<u64>)| Some(format!("{name} {}/s.", counts.last()?));
        let stages = self.chain.iter().flatten().zip(STAGES);
        let mark = |it: &Mark| {
            (!it.nodes.is_empty()).then(|| format!("{}: {}.", it.label, self.marked(it)))
        };
        // A changed part is told with its owner.
        let is_told = |it: &&Row| it.is_new && (it.part.is_none() || !it.to.is_empty());
        let title = (!self.title.is_empty()).then(|| format!("Run \"{}\".", self.title));
        let all = title
            .into_iter()
            .chain(self.models.iter().map(|(model, note)| format!("{}: {note}.", model.name())))
            .chain(self.rows.iter().flatten().filter(is_told).map(row))
            .chain(self.actors.iter().filter_map(actor))
            .chain(self.marks.iter().filter_map(mark))
            .chain(self.chart.iter().flat_map(|it| &it.series).filter_map(rate))
            .chain(
                stages.filter_map(|(name, stage)| Some(format!("{stage}: {}.", name.as_ref()?))),
            );
        all.collect::<Vec<_>>().join(" ")
    }
}

impl Picture {
    pub fn describe(&self) -> String {
        self.scenes.iter().map(Scene::describe).collect::<Vec<_>>().join(" ")
    }
}
