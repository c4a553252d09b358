//! Lists the keys of manual mode, in which the clock is stopped and the user or a script decides
//! what happens to each message.
//!
//! Each `Offer` is a key's commands, its label in the footer, and its description in the help.

use faultlab_protocols::oracles::Finding;

use crate::tui::input::command::{CLASSES, Command, LEFT_RIGHT, MILESTONES, PAGES, UP_DOWN};
use crate::tui::lab::Lab;
use crate::tui::screen::{Context, Offer};

pub(crate) const NO_MESSAGE: &str =
    "No message is in flight. Send a request, fire a timeout, or start the clock.";

/// Lists the offers of each row of the footer. There are two rows while a script plays or if
/// `is_wide`, and otherwise three. A row that is too long loses its last offers.
pub(crate) fn rows(context: &Context<'_>, lab: &Lab, is_wide: bool) -> Vec<Vec<Offer>> {
    let main = main_offers(lab);
    let actions = node_offers(lab);
    let extras = wide_footer_offers(context);

    let mut talk = Vec::new();
    if context.is_presenting() {
        talk.push(Offer::new(&[Command::Again], "back to the talk", "Ends the experiment."));
    }
    // "Deliver all" disappears once it is pressed. Put it last in its row, so that no other key
    // moves into its place and receives a second click.
    let run = vec![Offer::new(
        &[Command::Run],
        if lab.follows_script() { "play or pause" } else { "deliver all" },
        "Delivers messages until none is in flight.",
    )];
    let view = vec![Offer::new(
        &[Command::Picture],
        if lab.manual.shows_stage { "diagram" } else { "stage" },
        "Switches between the sequence diagram and the stage.",
    )];
    let steps = vec![
        Offer::new(&[Command::Next], "step", "Delivers the next message."),
        Offer::of(Command::Switches, "mechanisms"),
    ];

    if lab.follows_script() {
        // While a script plays, looking at it matters more than acting.
        vec![main, [talk, steps, view, navigation(), actions, run, extras].concat()]
    } else if is_wide {
        vec![[main, run].concat(), [talk, actions, view, navigation(), steps, extras].concat()]
    } else {
        vec![main, [actions, view, run].concat(), [talk, navigation(), steps, extras].concat()]
    }
}

/// Lists the offers of the footer's first row, which depend on what is waiting.
fn main_offers(lab: &Lab) -> Vec<Offer> {
    if lab.follows_script() {
        return script_offers(lab);
    }
    if lab.selected_message().is_some() {
        return vec![
            Offer::new(&[Command::Open], "deliver", "Delivers the selected message."),
            Offer::of(Command::Drop, "drop"),
            Offer::of(Command::Hold, "hold"),
            Offer::of(Command::Duplicate, "duplicate"),
            select_message("message"),
            Offer::of(Command::CrashAfter, "deliver, then crash"),
        ];
    }
    // No message is selected, but a service is still processing a request.
    if lab.session().next_work(&lab.run.snapshot).is_some() {
        let description = "Lets the next instance finish its own work on a request.";
        return vec![Offer::new(&[Command::Open], "finish the work on a request", description)];
    }
    Vec::new()
}

/// Lists the offers while a script plays. At its end, the first one opens the next *textbook
/// moment*, which is a famous run from a paper.
fn script_offers(lab: &Lab) -> Vec<Offer> {
    let is_script_over = !lab.has_next_line() && lab.is_quiet();
    let next = if is_script_over {
        Offer::of(Command::Moment, "next textbook moment")
    } else {
        Offer::new(&[Command::Open], "play the next line", "Plays one action of the script.")
    };

    let mut offers = vec![next];
    if lab.selected_message().is_some() {
        offers.push(select_message("take over at a message"));
    }
    offers
}

fn select_message(label: &'static str) -> Offer {
    Offer::new(&UP_DOWN, label, "Selects a message that is in flight or held.")
}

/// Lists the offers that select a node and act on it.
fn node_offers(lab: &Lab) -> Vec<Offer> {
    let mut offers = vec![
        Offer::new(&LEFT_RIGHT, "node", "Selects a node, or a client that is waiting."),
        Offer::new(&CLASSES, "faults", "Injects a fault into the selected node."),
    ];
    if lab.session().scenario().services().is_some() {
        let description = "Sends one of the users' usual requests.";
        offers.push(Offer::new(&[Command::Read], "request", description));
    } else {
        offers.push(Offer::of(Command::Write, "write"));
        offers.push(Offer::of(Command::Read, "read"));
    }
    offers.push(Offer::of(Command::TimeOut, "time out"));
    offers
}

fn navigation() -> Vec<Offer> {
    vec![
        Offer::new(&[Command::StepBack], "back", "Takes back the last action."),
        Offer::of(Command::Back, "leave"),
        Offer::new(&[Command::Manual], "run", "Starts the clock again."),
        Offer::of(Command::Help, "help"),
        Offer::of(Command::Compare, "what if"),
        Offer::of(Command::Glossary, "glossary"),
        Offer::new(
            &[Command::Palette],
            "search or sentence",
            "Searches, or takes a sentence such as `wait 1s`.",
        ),
    ]
}

/// Lists the offers that only a wide footer has room for.
fn wide_footer_offers(context: &Context<'_>) -> Vec<Offer> {
    let mut offers = vec![
        Offer::new(&[Command::Share], "save", "Saves the run as a replay and as a script."),
        Offer::of(Command::Why, "why"),
        Offer::of(Command::Heal, "heal"),
        Offer::of(Command::Details, "details"),
        Offer::new(scroll_keys(context), "earlier messages", "Scrolls the sequence diagram."),
    ];
    if !context.is_presenting() {
        offers.push(Offer::of(Command::Again, "restart"));
    }
    offers.extend([
        Offer::of(Command::ChangeProtocol, "protocol"),
        Offer::new(&[Command::OpenLab], "lab", "Starts the clock again, and shows the lab."),
    ]);
    offers
}

/// Returns why one of the lab's commands has nothing to act on while the clock is stopped.
pub(crate) fn refusal(lab: &Lab, command: Command) -> Option<&'static str> {
    let is_idle = !lab.run.running && lab.is_quiet() && !lab.has_next_line();
    match command {
        // Until the timers have run, it is not known whether a fault is masked.
        Command::Why if !has_failed(lab) => {
            Some("Nothing has failed yet. Let it run to see whether a request does.")
        }
        Command::Run | Command::Next if is_idle => Some(NO_MESSAGE),
        _ => None,
    }
}

/// Returns whether the run has anything for `Command::Why` to explain.
fn has_failed(lab: &Lab) -> bool {
    let assessment = lab.run.assessment();
    assessment.violation().is_some()
        || assessment.failure().is_some()
        || assessment.abort().is_some()
        || assessment.all_findings().any(Finding::is_repeated_work)
}

/// Returns the commands that scroll the diagram. In a talk, the paging keys belong to the remote.
pub(crate) fn scroll_keys(context: &Context<'_>) -> &'static [Command; 2] {
    if context.is_presenting() { &MILESTONES } else { &PAGES }
}
