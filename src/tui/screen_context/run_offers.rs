//! The keys of the screens that show a run: the lab, an incident and the explanation.

use super::screen::Offer;
use crate::tui::incident;
use crate::tui::input::action::Action;
use crate::tui::input::command::{CLASSES, Command, MILESTONES, PAGES, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::lab::incident_player::Page;

/// Lists the keys of the detail panes, most useful first.
pub(crate) fn of_details(lab: &Lab) -> Vec<Offer> {
    vec![
        Offer::of(Action::Run, if lab.running { "pause" } else { "run" }),
        Offer::of(Action::NextPane, "pane"),
        Offer::of(Action::Zoom, "zoom"),
        Offer::of(Action::Open, "open"),
        Offer::of(Action::Next, "step"),
        Offer::of(Action::Heal, "heal"),
        Offer::of(Action::Why, "why"),
    ]
}

/// Lists the keys of an incident's open page, most useful first.
pub(crate) fn of_incident(lab: &Lab) -> Vec<Offer> {
    let Some(player) = lab.incident.shown() else { return Vec::new() };
    let arrows = |label, says| Offer::new(&UP_DOWN, label, says);
    let one = |action: Action, label, says| Offer::new(&[action.into()], label, says);
    match player.page {
        Page::WhatIfs => vec![
            arrows("choose", "Chooses a what-if."),
            one(Action::Run, "combine", "Ticks the what-if, to combine it with others."),
            one(Action::Open, "compare", "Runs it beside the baseline, the unchanged simulation."),
        ],
        Page::Explanation => vec![
            arrows("other step", "Explains another step."),
            Offer::new(&PAGES, "scroll", "Scrolls the page."),
        ],
        Page::ExternalAccount | Page::Sources => vec![arrows("scroll", "Scrolls the page.")],
        Page::Cascade | Page::Chart | Page::Summary => {
            let progress = incident::progress(player, lab);
            let compare = one(Action::Compare, "what if", "Compares the outage with a what-if.");
            let retold = one(
                Action::Observe,
                "compare classes",
                "Compares the classes with those of another account.",
            );
            let mut retold = player.incident.retold_by.as_ref().map(|_| retold);
            let goes_on = lab.is_telling_story() && player.page != Page::Summary;
            let heal = match lab.repair_offer() {
                _ if progress.is_over => None,
                Some(Ok(_)) => {
                    Some(one(Action::Heal, "repair", "Repairs the outage at this moment."))
                }
                None if lab.has_fault() => {
                    Some(one(Action::Heal, "heal", "Heals the latest fault."))
                }
                Some(Err(_)) | None => None,
            };
            let takes_faults = !progress.is_over && player.compared_what_ifs.is_empty();
            let offers = [
                goes_on.then(|| one(Action::Open, "next", "Goes on with the story.")),
                (!progress.is_over).then(|| {
                    one(Action::Run, if lab.running { "pause" } else { "run" }, "Runs or pauses.")
                }),
                retold.take_if(|_| progress.is_over && player.is_baseline(lab.session())),
                heal,
                takes_faults
                    .then(|| Offer::new(&CLASSES, "fault", "Injects a fault of that class.")),
                (!player.incident.what_ifs.is_empty()).then_some(compare),
                progress
                    .has_told_a_step
                    .then(|| one(Action::Why, "why", "Explains the selected step.")),
                Some(one(Action::Details, "sources", "Lists the sources, and what is assumed.")),
                Some(Offer::new(&MILESTONES, "step", "Goes to the previous or next step.")),
                progress
                    .has_told_a_step
                    .then(|| arrows("all steps", "Lists the steps so far, and selects one.")),
                retold,
                Some(one(Action::GoTo, "go to", "Goes to a time of the day.")),
                Some(one(Action::Picture, "chart", "Enlarges the chart.")),
                Some(one(
                    Action::NextPane,
                    "target",
                    "Chooses a service for the faults on 1 to 9.",
                )),
            ];
            offers.into_iter().flatten().collect()
        }
    }
}

/// The words that say where an incident's values come from.
pub(crate) const INCIDENT_TERMS: [(&str, &str); 4] = [
    ("documented", "The named source published it."),
    ("fitted", "An input that was tuned until the run matched a source."),
    ("assumed", "An input that no source gives."),
    ("simulated", "A result of the run: every value that has no other mark."),
];

pub(crate) fn of_explanation(lab: &Lab) -> Vec<Offer> {
    match (lab.selected_sentence(), lab.why.cursor.shows_details) {
        (None, _) => Vec::new(),
        (_, true) => vec![Offer::new(&UP_DOWN, "scroll", "Scrolls the page.")],
        (_, false) => {
            let open = Offer::new(&[Command::OPEN], "go there", "Shows the run at that moment.");
            let page = Offer::new(
                &[Action::NextPane.into()],
                "next page",
                "Goes from the steps to their causes, and to the run's other failures.",
            );
            let next = Offer::new(&[Command::OPEN], "next", "Finishes the task.");
            let offers = [
                lab.has_reached_goal().then_some(next),
                Some(Offer::new(&UP_DOWN, "select", "Selects a sentence, and shows its evidence.")),
                (lab.why.questions.count() > 1).then_some(page),
                (!lab.is_in_exercise()).then_some(open),
                Some(Offer::new(
                    &[Action::Details.into()],
                    "details",
                    "Shows the counts and times.",
                )),
            ];
            offers.into_iter().flatten().collect()
        }
    }
}
