//! Lists the keys of the screen in front, for the help.

use crate::tui::input::action::{Action, TALK_ACTIONS, TalkAction};
use crate::tui::input::command::{ARROWS, CLASSES, Command};
use crate::tui::screen_context::Context;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Offer;
use crate::tui::widgets::styled_row::capitalised;
use crate::tui::{home, lesson};

pub(super) struct Item {
    pub keys: String,
    pub label: String,
    pub says: String,
}

pub(super) struct Section {
    pub title: &'static str,
    pub items: Vec<Item>,
}

const OWN: &str = "Keys on this screen";

fn item(context: &Context<'_>, offer: &Offer) -> Item {
    let keys = match &offer.commands[..] {
        all if all == ARROWS && context.keymap.spells_arrows => "arrows".to_owned(),
        commands => context.hints().hint(commands),
    };
    let (label, says) = (offer.label.to_owned(), offer.says.to_owned());
    if keys.is_empty() {
        let says = format!("{}: {says}", offer.commands[0].definition().name);
        return Item { keys: "(search)".to_owned(), label, says };
    }
    Item { keys, label, says }
}

/// Lists each key of a talk's commands, because remotes differ in what they send.
fn talk_items(context: &Context<'_>) -> Vec<Item> {
    let entries =
        TALK_ACTIONS.iter().filter(|it| it.action != Action::Talk(TalkAction::Experiment));
    let item = |entry: &crate::tui::input::action::Entry| {
        let keys: Vec<String> = context.hints().names(entry.action.into()).collect();
        let keys = if keys.is_empty() { "(no key)".to_owned() } else { keys.join(" ") };
        Item { keys, label: entry.name.to_owned(), says: entry.says.to_owned() }
    };
    entries.map(item).collect()
}

/// Lists the screen's own keys, and last those that every screen has.
pub(super) fn of(context: &Context<'_>) -> Vec<Section> {
    let section = |title, offers: &[Offer]| Section {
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
        Front::Slide(..) => vec![Section { title: OWN, items: talk_items(context) }],
        Front::Lab(_) => context.lab_offers().iter().map(|it| section(it.0, &it.1)).collect(),
        Front::Exercise(lab, lesson) => {
            let inject = Offer::new(&CLASSES, "inject", "Injects a fault of that failure class.");
            let mut own = section(OWN, lesson.locked().is_none().then_some(inject).as_slice());
            let (needed, optional) = lesson::screen::step_key_hints(context, lab, lesson);
            let item = |(keys, label): (String, String)| Item {
                says: format!("{}.", capitalised(&label)),
                keys,
                label,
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
