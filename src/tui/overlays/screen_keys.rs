//! Lists the keys of the screen in front, for the help.
//!
//! Each screen states its commands as *offers*: a few related commands, such as "up" and "down",
//! with one label and one description. This module looks up their keys.

use faultlab_support::english;
use itertools::Itertools;

use crate::tui::input::command::{ARROWS, CLASSES, Command, Scope, TalkAction};
use crate::tui::lab::Lab;
use crate::tui::lab::exercise_controller::ExerciseController;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Offer;
use crate::tui::{exercise, home};

const SCREEN_TITLE: &str = "Keys on this screen";

pub(super) struct HelpItem {
    pub keys: String,
    /// A word or two, for the grid of keys.
    pub label: String,
    pub description: String,
    /// Whether the keys have nothing to act on now.
    pub is_idle: bool,
}

pub(super) struct HelpSection {
    pub title: &'static str,
    pub items: Vec<HelpItem>,
}

/// Lists the screen's own keys, and last those that every screen has.
pub(super) fn of(context: &Context<'_>) -> Vec<HelpSection> {
    let mut sections = match context.front {
        Front::Home => vec![section(context, SCREEN_TITLE, &home::help_offers())],
        Front::Board(_)
        | Front::Screen(_)
        | Front::Manual(_)
        | Front::Explanation(_)
        | Front::Incident(_) => vec![section(context, SCREEN_TITLE, &context.screen_offers())],
        Front::Slide(..) => vec![section(context, SCREEN_TITLE, &slide_offers())],
        Front::Lab(_) => {
            let groups = context.lab_offers();
            groups.iter().map(|(title, offers)| section(context, title, offers)).collect()
        }
        Front::Exercise(lab, lesson) => vec![exercise_section(context, lab, lesson)],
    };
    sections.push(section(context, "On every screen", &common_offers(context)));
    sections.retain(|section| !section.items.is_empty());
    sections
}

fn slide_offers() -> Vec<Offer> {
    let mut offers: Vec<Offer> = Command::definitions()
        .filter(|definition| {
            matches!(definition.command, Command::Talk(action) if action != TalkAction::Experiment)
        })
        .map(|definition| Offer::of(definition.command, definition.name))
        .collect();
    offers.push(Offer::of(Command::Compare, "what if"));
    offers
}

fn exercise_section(context: &Context<'_>, lab: &Lab, lesson: &ExerciseController) -> HelpSection {
    let mut items = Vec::new();
    // Offer fault injection unless the lesson blocks the user's commands.
    if lesson.locked().is_none() {
        let inject = Offer::new(&CLASSES, "inject", "Injects a fault of that failure class.");
        items.push(item(context, &inject));
    }

    let hints = exercise::screen::step_key_hints(context, lab, lesson);
    for (keys, label) in hints.needed.into_iter().chain(hints.optional) {
        let description = english::sentence(&label);
        items.push(HelpItem { keys, label, description, is_idle: false });
    }
    HelpSection { title: SCREEN_TITLE, items }
}

/// Lists the commands that every screen has, with "quit" last.
fn common_offers(context: &Context<'_>) -> Vec<Offer> {
    let mut offers = context.common_offers();
    offers.retain(|offer| offer.commands != [Command::Quit]);
    // Leave "quit" out on a board (a reference screen, such as the list of failure classes), where
    // its key only closes that screen.
    if !matches!(context.front, Front::Board(_)) {
        offers.push(Offer::of(Command::Quit, "quit"));
    }
    offers
}

fn section(context: &Context<'_>, title: &'static str, offers: &[Offer]) -> HelpSection {
    HelpSection { title, items: offers.iter().map(|offer| item(context, offer)).collect() }
}

fn item(context: &Context<'_>, offer: &Offer) -> HelpItem {
    let command = offer.commands[0];
    let is_idle = !context.works(offer);
    let bound_keys = key_names(context, offer);
    let mut description = offer.description.to_owned();

    let keys = match bound_keys.as_str() {
        "" if command.applies_in(Scope::Talk) => "(no key)".to_owned(),
        "" => {
            // The command has no key, so give the name by which the search palette finds it.
            description = format!("{}: {description}", command.definition().name);
            "(search)".to_owned()
        }
        _ if is_idle => format!("({bound_keys})"),
        _ => bound_keys,
    };
    HelpItem { keys, label: offer.label.to_owned(), description, is_idle }
}

/// Names the keys of an offer. Returns an empty string if it has none.
fn key_names(context: &Context<'_>, offer: &Offer) -> String {
    let first = offer.commands[0];
    if offer.commands[..] == ARROWS && context.keymap.spells_arrows {
        "arrows".to_owned()
    } else if first.applies_in(Scope::Talk) {
        // Presentation remotes differ in the keys that they send, so list them all.
        context.hints().names(first).join(" ")
    } else {
        context.hints().hint(&offer.commands)
    }
}
