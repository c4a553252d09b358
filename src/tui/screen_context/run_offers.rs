//! Lists the keys of three screens that show a run: the lab's detail panes, an incident (the replay
//! of a real outage), and the explanation of a failure.
//!
//! Each `Offer` is a key's commands, its label in the footer, and its description in the help.
//!
//! An incident plays as a *story* in steps. Its *baseline* is the unchanged simulation, and a
//! *what-if* is a change to compare with that. Another *account* is a second source's
//! classification of the same outage.

use super::screen::Offer;
use crate::tui::incident;
use crate::tui::input::command::Command;
use crate::tui::input::command::{CLASSES, MILESTONES, PAGES, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::lab::incident_player::{IncidentPlayer, Page};

/// Lists the keys of the detail panes, most useful first.
pub(crate) fn of_details(lab: &Lab) -> Vec<Offer> {
    vec![
        Offer::of(Command::Run, if lab.run.running { "pause" } else { "run" }),
        Offer::of(Command::NextPane, "pane"),
        Offer::of(Command::Zoom, "zoom"),
        Offer::of(Command::Open, "open"),
        Offer::of(Command::Next, "step"),
        Offer::of(Command::Heal, "heal"),
        Offer::of(Command::Why, "why"),
    ]
}

/// Lists the keys of an incident's open page, most useful first.
pub(crate) fn of_incident(lab: &Lab) -> Vec<Offer> {
    let Some(player) = lab.incident.shown() else { return Vec::new() };
    match player.page {
        Page::WhatIfs => vec![
            Offer::new(&UP_DOWN, "choose", "Chooses a what-if."),
            offer(Command::Run, "combine", "Ticks the what-if, to combine it with others."),
            offer(
                Command::Open,
                "compare",
                "Runs it beside the baseline, the unchanged simulation.",
            ),
        ],
        Page::Explanation => vec![
            Offer::new(&UP_DOWN, "other step", "Explains another step."),
            Offer::new(&PAGES, "scroll", "Scrolls the page."),
        ],
        Page::ExternalAccount | Page::Sources => {
            vec![Offer::new(&UP_DOWN, "scroll", "Scrolls the page.")]
        }
        Page::Cascade | Page::Chart | Page::Summary => of_incident_playback(lab, player),
    }
}

/// Lists the keys of the pages that show the outage as it plays.
fn of_incident_playback(lab: &Lab, player: &IncidentPlayer) -> Vec<Offer> {
    let progress = incident::progress(player, lab);
    let mut offers = Vec::new();
    if lab.is_telling_story() && !player.playhead.is_over() {
        offers.push(offer(Command::Open, "next", "Goes on with the story."));
    }
    if !progress.is_over {
        let label = if lab.run.running { "pause" } else { "run" };
        offers.push(offer(Command::Run, label, "Runs or pauses."));
        offers.extend(repair_or_heal(lab));
        if !player.playhead.is_at_comparison() {
            offers.push(Offer::new(&CLASSES, "fault", "Injects a fault of that class."));
        }
    }
    if !player.incident.what_ifs.is_empty() {
        offers.push(offer(Command::Compare, "what if", "Compares the outage with a what-if."));
    }
    if progress.has_told_a_step {
        offers.push(offer(Command::Why, "why", "Explains the selected step."));
    }
    offers.push(offer(Command::Details, "sources", "Lists the sources, and what is assumed."));

    // Of the keys from here on, the footer shows at most the first.
    offers.push(Offer::new(&MILESTONES, "step", "Goes to the previous or next step."));
    if lab.user_controls_time() {
        offers.push(Offer::new(&PAGES, "step", "Does the same, for a clicker."));
    }
    if progress.has_told_a_step {
        offers.push(Offer::new(&UP_DOWN, "all steps", "Lists the steps so far, and selects one."));
    }
    if player.incident.retold_by.is_some() {
        let description = "Compares the classes with those of another account.";
        offers.push(offer(Command::Observe, "compare classes", description));
    }
    offers.extend([
        offer(Command::GoTo, "go to", "Goes to a time of the day."),
        offer(Command::Share, "share", "Saves the run on the screen, and shows its replay token."),
        offer(Command::Picture, "chart", "Enlarges the chart."),
        offer(Command::NextPane, "target", "Chooses a service for the faults on 1 to 9."),
    ]);
    offers
}

/// Offers the key that repairs the outage or heals a fault, if either is possible now.
fn repair_or_heal(lab: &Lab) -> Option<Offer> {
    match lab.repair_offer() {
        Some(Ok(_)) => Some(offer(Command::Heal, "repair", "Repairs the outage at this moment.")),
        None if lab.run.has_fault() => {
            Some(offer(Command::Heal, "heal", "Heals the latest fault."))
        }
        Some(Err(_)) | None => None,
    }
}

/// The words that say where an incident's values come from.
pub(crate) const INCIDENT_TERMS: [(&str, &str); 4] = [
    ("documented", "The named source published it."),
    ("fitted", "An input that was tuned until the run matched a source."),
    ("assumed", "An input that no source gives."),
    ("simulated", "A result of the run: every value that has no other mark."),
];

/// Lists the keys of the explanation, most useful first.
pub(crate) fn of_explanation(lab: &Lab) -> Vec<Offer> {
    if lab.selected_sentence().is_none() {
        return Vec::new();
    }
    if lab.why.cursor.shows_details {
        return vec![Offer::new(&UP_DOWN, "scroll", "Scrolls the page.")];
    }

    let mut offers = Vec::new();
    if lab.has_reached_goal() {
        offers.push(offer(Command::Open, "next", "Finishes the task."));
    }
    offers.push(Offer::new(&UP_DOWN, "select", "Selects a sentence, and shows its evidence."));
    if lab.why.questions.count() > 1 {
        let description = "Goes from the steps to their causes, and to the run's other failures.";
        offers.push(offer(Command::NextPane, "next page", description));
    }
    if !lab.is_in_exercise() {
        offers.push(offer(Command::Open, "go there", "Shows the run at that moment."));
    }
    offers.push(offer(Command::Details, "details", "Shows the counts and times."));
    offers
}

fn offer(action: Command, label: &'static str, description: &'static str) -> Offer {
    Offer::new(&[action], label, description)
}
