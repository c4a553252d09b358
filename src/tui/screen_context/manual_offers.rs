//! The keys of manual mode.

use crate::lab::assessment::Assessment;
use crate::tui::input::action::Action;
use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, MILESTONES, PAGES, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::screen_context::Context;
use crate::tui::screen_context::screen::Offer;

pub(crate) const NO_MESSAGE: &str =
    "No message is in flight. Send a request, fire a timeout, or start the clock.";

/// Lists the offers of the footer's first row, which depend on what is waiting.
fn first_row(lab: &Lab) -> Vec<Offer> {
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
    if !has_message {
        let says = "Lets the next instance finish its own work on a request.";
        let finish = Offer::new(&[Command::OPEN], "finish the work on a request", says);
        return lab.session().next_work(&lab.scene).map(|_| finish).into_iter().collect();
    }
    vec![
        Offer::new(&[Command::OPEN], "deliver", "Delivers the selected message."),
        Offer::of(Command::Drop, "drop"),
        Offer::of(Command::Hold, "hold"),
        Offer::of(Command::Duplicate, "duplicate"),
        select,
        Offer::of(Command::CrashAfter, "deliver, then crash"),
    ]
}

fn requests(lab: &Lab) -> Vec<Offer> {
    if lab.session().scenario().services().is_some() {
        vec![Offer::new(&[Command::Read], "request", "Sends one of the users' usual requests.")]
    } else {
        vec![Offer::of(Command::Write, "write"), Offer::of(Command::Read, "read")]
    }
}

fn navigation() -> Vec<Offer> {
    vec![
        Offer::new(&[Command::StepBack], "back", "Takes back the last action."),
        Offer::of(Command::BACK, "leave"),
        Offer::new(&[Command::Manual], "run", "Starts the clock again."),
        Offer::of(Action::Help, "help"),
        Offer::of(Action::Compare, "what if"),
        Offer::of(Command::Glossary, "glossary"),
        Offer::new(
            &[Command::PALETTE],
            "search or sentence",
            "Searches, or takes a sentence such as `wait 1s`.",
        ),
    ]
}

/// Lists the offers that only a wide footer has room for.
fn others(context: &Context<'_>) -> Vec<Offer> {
    let mut offers = vec![
        Offer::new(&[Action::Share.into()], "save", "Saves the run as a replay and as a script."),
        Offer::of(Action::Why, "why"),
        Offer::of(Action::Heal, "heal"),
        Offer::of(Action::Details, "details"),
        Offer::new(scroll_keys(context), "earlier messages", "Scrolls the sequence diagram."),
    ];
    offers.extend(context.presenter.is_none().then(|| Offer::of(Action::Again, "restart")));
    offers.push(Offer::of(Command::ChangeProtocol, "protocol"));
    offers.push(Offer::new(
        &[Command::OpenLab],
        "lab",
        "Starts the clock again, and shows the lab.",
    ));
    offers
}

/// Lists the offers of each row of the footer. "Deliver all" ends its row, because it goes once it
/// is pressed, and a second click must not hit another key.
pub(crate) fn rows(context: &Context<'_>, lab: &Lab, is_wide: bool) -> Vec<Vec<Offer>> {
    let back = Offer::new(&[Action::Again.into()], "back to the talk", "Ends the experiment.");
    let back = Vec::from_iter(context.presenter.map(|_| back));
    let mut acts = vec![
        Offer::new(&LEFT_RIGHT, "node", "Selects a node, or a client that is waiting."),
        Offer::new(&CLASSES, "faults", "Injects a fault into the selected node."),
    ];
    acts.extend(requests(lab));
    acts.push(Offer::of(Command::TimeOut, "time out"));
    let run = vec![Offer::new(
        &[Action::Run.into()],
        if lab.follows_script() { "play or pause" } else { "deliver all" },
        "Delivers messages until none is in flight.",
    )];
    let view = vec![Offer::new(
        &[Action::Picture.into()],
        if lab.manual.shows_stage { "diagram" } else { "stage" },
        "Switches between the sequence diagram and the stage.",
    )];
    let steps = vec![
        Offer::new(&[Action::Next.into()], "step", "Delivers the next message."),
        Offer::of(Action::Switches, "mechanisms"),
    ];
    let (first, others) = (first_row(lab), others(context));
    if lab.follows_script() {
        // While a script plays, looking at it matters more than acting.
        vec![first, [back, steps, view, navigation(), acts, run, others].concat()]
    } else if is_wide {
        vec![[first, run].concat(), [back, acts, view, navigation(), steps, others].concat()]
    } else {
        vec![first, [acts, view, run].concat(), [back, navigation(), steps, others].concat()]
    }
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
