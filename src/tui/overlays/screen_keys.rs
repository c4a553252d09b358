//! Lists the keys of the screen in front, for the help.

use crate::english;
use crate::tui::input::action::{Action, TALK_ACTIONS, TalkAction};
use crate::tui::input::command::{ARROWS, CLASSES, Command, Scope};
use crate::tui::screen_context::Context;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Offer;
use crate::tui::{exercise, home};

pub(super) struct HelpItem {
    pub keys: String,
    pub label: String,
    pub says: String,
    pub is_idle: bool,
}

pub(super) struct HelpSection {
    pub title: &'static str,
    pub items: Vec<HelpItem>,
}

const OWN: &str = "Keys on this screen";

fn item(context: &Context<'_>, offer: &Offer) -> HelpItem {
    let (hints, first) = (context.hints(), offer.commands[0]);
    let keys = match &offer.commands[..] {
        all if all == ARROWS && context.keymap.spells_arrows => "arrows".to_owned(),
        // Remotes differ in what they send.
        _ if first.applies_in(Scope::Talk) => hints.names(first).collect::<Vec<_>>().join(" "),
        commands => hints.hint(commands),
    };
    let (is_idle, says) = (!context.works(offer), offer.says.to_owned());
    let (keys, says) = match keys.as_str() {
        "" if first.applies_in(Scope::Talk) => ("(no key)".to_owned(), says),
        "" => ("(search)".to_owned(), format!("{}: {says}", first.definition().name)),
        _ if is_idle => (format!("({keys})"), says),
        _ => (keys, says),
    };
    HelpItem { keys, label: offer.label.to_owned(), says, is_idle }
}

/// Lists the screen's own keys, and last those that every screen has.
pub(super) fn of(context: &Context<'_>) -> Vec<HelpSection> {
    let section = |title, offers: &[Offer]| HelpSection {
        title,
        items: offers.iter().map(|it| item(context, it)).collect(),
    };
    let mut sections = match context.front {
        Front::Home => vec![section(OWN, &home::help_offers())],
        Front::Board(_)
        | Front::Screen(_)
        | Front::Manual(_)
        | Front::Explanation(_)
        | Front::Incident(_) => vec![section(OWN, &context.own_offers())],
        Front::Slide(..) => {
            let all =
                TALK_ACTIONS.iter().filter(|it| it.action != Action::Talk(TalkAction::Experiment));
            let mut offers: Vec<Offer> = all.map(|key| Offer::of(key.action, key.name)).collect();
            offers.push(Offer::of(Action::Compare, "what if"));
            vec![section(OWN, &offers)]
        }
        Front::Lab(_) => context.lab_offers().iter().map(|it| section(it.0, &it.1)).collect(),
        Front::Exercise(lab, lesson) => {
            let inject = Offer::new(&CLASSES, "inject", "Injects a fault of that failure class.");
            let mut own = section(OWN, lesson.locked().is_none().then_some(inject).as_slice());
            let (needed, optional) = exercise::screen::step_key_hints(context, lab, lesson);
            let item = |(keys, label): (String, String)| HelpItem {
                says: english::sentence(&label),
                keys,
                label,
                is_idle: false,
            };
            own.items.extend(needed.into_iter().chain(optional).map(item));
            vec![own]
        }
    };
    let mut common = context.common_offers();
    common.retain(|it| it.commands != [Command::QUIT]);
    // On these pages, the key only closes the page, as it always has.
    if !matches!(context.front, Front::Board(_)) {
        common.push(Offer::of(Command::QUIT, "quit"));
    }
    sections.push(section("On every screen", &common));
    sections.retain(|it| !it.items.is_empty());
    sections
}
