//! The keys of manual mode.

use crate::lab::assessment::Assessment;
use crate::tui::input::action::Action;
use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, MILESTONES, PAGES, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::Offer;

pub(crate) const NO_MESSAGE: &str =
    "No message is in flight. Send a request, fire a timeout, or let it run.";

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
        Offer::new(scroll_keys(context), "earlier messages", "Scrolls the sequence diagram."),
    ]);
    offers.extend(context.presenter.is_none().then(|| Offer::of(Action::Again, "restart")));
    offers.push(Offer::of(Command::ChangeProtocol, "protocol"));
    offers
}

/// Returns why one of the lab's commands has nothing to act on while the clock is stopped.
pub(crate) fn refusal(lab: &Lab, command: Command) -> Option<&'static str> {
    let is_still = !lab.running && lab.is_quiet() && !lab.has_next_line();
    match command {
        // Whether a fault is masked cannot be told before the timers have run.
        Command::Action(Action::Why) if !has_failed(lab) => {
            Some("Nothing has failed yet. Let it run to see whether a request does.")
        }
        Command::Action(Action::Run | Action::Next) if is_still => Some(NO_MESSAGE),
        _ => None,
    }
}

fn has_failed(lab: &Lab) -> bool {
    let run = Assessment::with_scene(lab.session(), &lab.scene);
    run.violation().is_some()
        || run.failure().is_some()
        || run.abort().is_some()
        || run.all_findings().any(crate::oracles::Finding::is_repeated_work)
}

/// Returns the commands that scroll the diagram. In a talk, the paging keys belong to the remote.
pub(crate) const fn scroll_keys(context: &Context<'_>) -> &'static [Command; 2] {
    if context.presenter.is_some() { &MILESTONES } else { &PAGES }
}
