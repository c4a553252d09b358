//! The keys of the screens that show a run: the lab, an incident and the explanation.

use super::screen::Offer;
use crate::tui::input::action::Action;
use crate::tui::input::command::{ARROWS, CLASSES, Command, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::lab::incident_player::Page;

const MILESTONES: [Command; 2] =
    [Command::Action(Action::PreviousMilestone), Command::Action(Action::NextMilestone)];

fn pair(actions: [Action; 2], label: &'static str, says: &'static str) -> Offer {
    Offer::new(&actions.map(Command::from), label, says)
}

/// Lists all keys of the lab, under their headings.
pub(crate) fn of_lab(lab: &Lab) -> Vec<(&'static str, Vec<Offer>)> {
    let faults = vec![
        Offer::new(&CLASSES, "inject a fault", "Injects a fault of that failure class."),
        Offer::new(&ARROWS, "choose a target", "Selects a node or a link."),
        Offer::of(Command::Experiment, "next experiment"),
        Offer::of(Action::Heal, "heal"),
        Offer::of(Action::Why, "why"),
        Offer::of(Action::Remedy, "try the fix"),
        Offer::of(Action::Compare, "compare"),
    ];
    let time = vec![
        Offer::of(Action::Run, "run or pause"),
        pair([Action::Previous, Action::Next], "step", "Steps to an event that matters."),
        Offer::new(
            &[Command::SingleBack, Command::SingleStep],
            "single step",
            "Steps by one event.",
        ),
        Offer::new(&MILESTONES, "milestone", "Jumps to an election, fault, error or failure."),
        pair([Action::Slower, Action::Faster], "speed", "Changes the speed."),
        Offer::of(Action::Follow, "automatic speed"),
        Offer::of(Action::GoTo, "go to time"),
        Offer::of(Action::Beginning, "beginning"),
        Offer::of(Action::Frontier, "latest event"),
    ];
    let mut views = vec![
        Offer::of(Action::Picture, "sequence diagram"),
        Offer::of(Action::Observe, "point of view"),
        Offer::of(Action::Details, "details"),
        Offer::new(&[Command::OPEN], "inspect", "Opens the selected node or event."),
        Offer::of(Action::NextPane, "next pane"),
        Offer::of(Action::Zoom, "zoom"),
        Offer::of(Action::Taxonomy, "failure classes"),
        Offer::of(Action::Table, "tolerance"),
    ];
    let has_services = lab.session().scenario().services().is_some();
    views.extend(has_services.then(|| Offer::of(Action::ServiceLevels, "service levels")));
    let run = vec![
        Offer::of(Command::Manual, "manual mode"),
        Offer::of(Command::Moment, "textbook moment"),
        Offer::of(Command::ChangeProtocol, "change protocol"),
        Offer::of(Action::Switches, "mechanisms"),
        Offer::of(Action::Again, "restart"),
        Offer::of(Action::Share, "save and share"),
    ];
    vec![("Faults", faults), ("Time", time), ("Views", views), ("This run", run)]
}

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

/// The number of an incident's offers that its footer shows.
pub(crate) const INCIDENT_MAIN: usize = 5;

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
            Offer::new(&[Command::PAGE_UP, Command::PAGE_DOWN], "scroll", "Scrolls the page."),
        ],
        Page::ExternalAccount | Page::Sources => vec![arrows("scroll", "Scrolls the page.")],
        Page::Cascade | Page::Chart | Page::Summary => {
            let compare = one(Action::Compare, "compare", "Compares the outage with a what-if.");
            let retold = one(Action::Observe, "other account", "Shows a second account of it.");
            let offers = [
                Some(one(
                    Action::Run,
                    if lab.running { "pause" } else { "run" },
                    "Runs or pauses.",
                )),
                Some(Offer::new(&MILESTONES, "step", "Goes to the previous or next step.")),
                Some(one(Action::Why, "why", "Explains the selected step.")),
                (!player.incident.what_ifs.is_empty()).then_some(compare),
                Some(one(Action::Details, "sources", "Lists the sources, and what is assumed.")),
                Some(arrows("all steps", "Lists the steps so far, and selects one.")),
                player.incident.retold_by.as_ref().map(|_| retold),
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
    match (lab.explanation(), lab.why.cursor.details) {
        (None, _) => Vec::new(),
        (_, Some(_)) => vec![Offer::new(&UP_DOWN, "scroll", "Scrolls the page.")],
        (_, None) => {
            let open = Offer::new(&[Command::OPEN], "go there", "Shows the run at that moment.");
            let offers = [
                Some(Offer::new(&UP_DOWN, "select", "Selects a sentence, and shows its evidence.")),
                lab.guide.is_none().then_some(open),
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
