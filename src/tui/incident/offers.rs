//! Lists the keys of an incident's pages.
//!
//! Each `Offer` is a key's commands, its label in the footer, and its description in the help.
//!
//! An incident plays as a *story* in steps. Its *baseline* is the unchanged simulation, and a
//! *what-if* is a change to compare with that. Another *account* is a second source's
//! classification of the same outage.

use std::iter;

use super::player::Page;
use super::{IncidentPlayer, screen_layout};
use crate::tui::input::command::{CLASSES, Command, MILESTONES, PAGES, UP_DOWN};
use crate::tui::lab::build_control_hints::key_hint;
use crate::tui::lab::{self, Lab, comparison};
use crate::tui::screen::footer::Footer;
use crate::tui::screen::{Context, Offer};
use crate::tui::widgets::key_row::KeyHint;

/// Lists the keys of an incident's open page, most useful first.
pub(super) fn of(player: &IncidentPlayer, lab: &Lab) -> Vec<Offer> {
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
        Page::Cascade | Page::Chart | Page::Summary => of_playback(lab, player),
    }
}

/// Lists the keys of the pages that show the outage as it plays.
fn of_playback(lab: &Lab, player: &IncidentPlayer) -> Vec<Offer> {
    let progress = screen_layout::progress(player, lab);
    let mut offers = Vec::new();
    if player.is_telling_story(lab) && !player.playhead.is_over() {
        offers.push(offer(Command::Open, "next", "Goes on with the story."));
    }
    if !progress.is_over {
        let label = if lab.run.running { "pause" } else { "run" };
        offers.push(offer(Command::Run, label, "Runs or pauses."));
        offers.extend(repair_or_heal(player, lab));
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
fn repair_or_heal(player: &IncidentPlayer, lab: &Lab) -> Option<Offer> {
    match player.repair_offer(lab) {
        Some(Ok(_)) => Some(offer(Command::Heal, "repair", "Repairs the outage at this moment.")),
        None if lab.run.has_fault() => {
            Some(offer(Command::Heal, "heal", "Heals the latest fault."))
        }
        Some(Err(_)) | None => None,
    }
}

/// The words that say where an incident's values come from.
pub(super) const TERMS: [(&str, &str); 4] = [
    ("documented", "The named source published it."),
    ("fitted", "An input that was tuned until the run matched a source."),
    ("assumed", "An input that no source gives."),
    ("simulated", "A result of the run: every value that has no other mark."),
];

fn offer(action: Command, label: &'static str, description: &'static str) -> Offer {
    Offer::new(&[action], label, description)
}

/// Returns the footer, which has the most useful of the offers.
pub(super) fn footer(context: &Context<'_>, player: &IncidentPlayer, lab: &Lab) -> Footer {
    let offers = of(player, lab);
    let mut needed = lab::footer::ways_back(context, lab);
    if player.dial.is_some() {
        needed.extend(comparison::keys::dial_hint(context));
    }
    needed.extend(main_keys(context, &offers));
    let step = offers.iter().find(|offer| offer.commands == MILESTONES);
    Footer::new(context, needed, Vec::from_iter(step.and_then(|step| offer_hint(context, step))))
}

/// Lists an incident's keys up to the one for its sources. The help has those that follow.
fn main_keys(context: &Context<'_>, offers: &[Offer]) -> Vec<KeyHint> {
    let mut hints = Vec::new();
    for offer in offers {
        hints.extend(offer_hint(context, offer));
        let shows_sources = offer.commands == [Command::Details];
        if shows_sources {
            break;
        }
    }
    hints
}

/// Returns the hint for an offer. More than two keys are abbreviated, as in `1-9`.
fn offer_hint(context: &Context<'_>, offer: &Offer) -> Option<KeyHint> {
    if offer.commands.len() > 2 {
        return key_hint(iter::once(context.hints().hint(&offer.commands)), offer.label);
    }
    key_hint(offer.commands.iter().map(|command| context.hints().name(*command)), offer.label)
}
