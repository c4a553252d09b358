//! Lists the keys of a screen, for the help.
//!
//! Each screen states its commands as *offers*: a few related commands, such as "up" and "down",
//! with one label and one description. This module looks up their keys.

use itertools::Itertools;

use super::{Context, Offer};
use crate::tui::input::command::{ARROWS, Command, Scope};

const SCREEN_TITLE: &str = "Keys on this screen";

pub(crate) struct HelpItem {
    pub keys: String,
    /// A word or two, for the grid of keys.
    pub label: String,
    pub description: String,
    /// Whether the keys have nothing to act on now.
    pub is_idle: bool,
}

pub(crate) struct HelpSection {
    pub title: &'static str,
    pub items: Vec<HelpItem>,
}

impl HelpSection {
    pub(crate) fn new(context: &Context<'_>, title: &'static str, offers: &[Offer]) -> HelpSection {
        HelpSection { title, items: offers.iter().map(|offer| item(context, offer)).collect() }
    }

    /// Lists a screen's own keys.
    pub(crate) fn of_screen(context: &Context<'_>, offers: &[Offer]) -> HelpSection {
        HelpSection::new(context, SCREEN_TITLE, offers)
    }
}

/// Lists the screen's own keys, and last those that every screen has.
pub(crate) fn sections(context: &Context<'_>) -> Vec<HelpSection> {
    let mut sections = context.screen.help(context);
    sections.push(HelpSection::new(context, "On every screen", &common_offers(context)));
    sections.retain(|section| !section.items.is_empty());
    sections
}

/// Lists the commands that every screen has, with "quit" last.
fn common_offers(context: &Context<'_>) -> Vec<Offer> {
    let mut offers = context.common_offers();
    offers.retain(|offer| offer.commands != [Command::Quit]);
    if context.has_common(Command::Quit) {
        offers.push(Offer::of(Command::Quit, "quit"));
    }
    offers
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
