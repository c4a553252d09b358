//! The keys of manual mode.

use crate::tui::input::action::Action;
use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, PAGES, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::Offer;

/// Lists the offers of the footer's first row, which depend on what is waiting.
pub(crate) fn first_row(lab: &Lab) -> Vec<Offer> {
    let has_message = lab.selected_message().is_some();
    let select = Offer::new(&UP_DOWN, "message", "Selects a message that is in flight or held.");
    if lab.follows_script() {
        let next = if lab.has_next_line() || !lab.is_quiet() {
            Offer::new(&[Command::OPEN], "play the next line", "Plays one action of the script.")
        } else {
            Offer::of(Command::Moment, "next textbook moment")
        };
        return [next]
            .into_iter()
            .chain(has_message.then_some(Offer { label: "take over at a message", ..select }))
            .collect();
    }
    let offers = [
        Offer::new(&[Command::OPEN], "deliver", "Delivers the selected message."),
        Offer::of(Command::Drop, "drop"),
        Offer::of(Command::Hold, "hold"),
        Offer::of(Command::Duplicate, "duplicate"),
        select,
        Offer::of(Command::CrashAfter, "deliver, then crash"),
    ];
    offers.into_iter().filter(|_| has_message).collect()
}

pub(super) fn all(context: &Context<'_>, lab: &Lab) -> Vec<Offer> {
    let mut offers = first_row(lab);
    let back = Offer::new(&[Action::Again.into()], "back to the talk", "Ends the experiment.");
    offers.extend(context.presenter.map(|_| back));
    let (is_script, shows_stage) = (lab.follows_script(), lab.manual.shows_stage);
    let acts = [
        Offer::new(&LEFT_RIGHT, "node", "Selects a node, or a client that is waiting."),
        Offer::of(Command::Write, "write"),
        Offer::of(Command::Read, "read"),
        Offer::of(Command::TimeOut, "time out"),
        Offer::new(
            &[Action::Run.into()],
            if is_script { "play or pause" } else { "deliver all" },
            "Delivers messages until none is in flight.",
        ),
        Offer::new(&CLASSES, "faults", "Injects a fault into the selected node."),
    ];
    let looks = [
        Offer::new(
            &[Action::Picture.into()],
            if shows_stage { "diagram" } else { "stage" },
            "Switches between the sequence diagram and the stage.",
        ),
        Offer::new(&[Command::StepBack], "back", "Takes back the last action."),
        Offer::of(Command::BACK, "leave"),
        Offer::new(&[Command::OpenLab], "lab", "Starts the clock again, and shows the lab."),
        Offer::of(Action::Help, "help"),
        Offer::of(Command::Glossary, "glossary"),
        Offer::new(
            &[Command::PALETTE],
            "search or sentence",
            "Searches, or takes a sentence such as `wait 1s`.",
        ),
    ];
    // While a script plays, looking at it matters more than acting.
    let steps = [
        Offer::new(&[Action::Next.into()], "step", "Delivers the next message."),
        Offer::of(Action::Switches, "mechanisms"),
    ];
    let groups: [&[Offer]; 3] =
        if is_script { [&steps, &looks, &acts] } else { [&acts, &looks, &steps] };
    offers.extend(groups.concat());
    offers.extend([
        Offer::new(&[Action::Share.into()], "save", "Saves the run as a replay and as a script."),
        Offer::new(&[Command::Manual], "let it run", "Starts the clock again."),
        Offer::of(Action::Why, "why"),
        Offer::of(Action::Heal, "heal"),
        Offer::of(Action::Details, "details"),
        Offer::of(Action::Compare, "compare"),
        Offer::new(&PAGES, "earlier messages", "Scrolls the sequence diagram."),
    ]);
    let anew =
        [Offer::of(Action::Again, "restart"), Offer::of(Command::ChangeProtocol, "protocol")];
    offers.extend(anew.into_iter().filter(|_| context.presenter.is_none()));
    offers
}
