//! The actions that keys, the palette and the mouse can trigger, with their names and descriptions.
//!
//! These types are released and cannot grow. Later commands are defined in `command`.

use crate::faults::classes::byzantine::BYZANTINE;
use crate::faults::classes::service_variants::FOR_SERVICES;
use crate::faults::{Class, FAULTS, Variant};
use crate::lab::Scenario;
use crate::tui::input::action::Group::{Faults, Looking, Program, Time};
use crate::tui::input::command::Command;

/// A direction on the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrow {
    Up,
    Down,
    Left,
    Right,
}

/// A user interface action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Runs or pauses the simulation.
    Run,
    /// Steps forward: to the next event that matters, or by one event if the view lists them all.
    Next,
    /// Steps back, as `Next` steps forward.
    Previous,
    /// Goes to the next milestone: an election, fault, error or failure.
    NextMilestone,
    /// Goes to the previous milestone: an election, fault, error or failure.
    PreviousMilestone,
    /// Goes to the start of the run.
    Beginning,
    /// Goes to the latest event simulated so far.
    Frontier,
    /// Increases the playback speed.
    Faster,
    /// Decreases the playback speed.
    Slower,
    /// Returns to automatic playback speed.
    Follow,
    /// Starts injecting a fault of the failure class bound to this digit key.
    Class(char),
    /// Injects a fault, identified by the digit key of its failure class and the letter key of its
    /// variant.
    Inject(char, char),
    /// Heals the faults of the selected node or link. Used twice in a row, it heals all faults.
    Heal,
    /// Heals all faults.
    HealAll,
    /// Moves the selection.
    Move(Arrow),
    /// Scrolls by a page.
    Page(Arrow),
    /// Moves the keyboard focus to the next pane.
    NextPane,
    /// Moves the keyboard focus to the previous pane.
    PreviousPane,
    /// Zooms the focused pane, or shows all panes again.
    Zoom,
    /// Switches between the overview and the detail panes.
    Details,
    /// Switches between the cluster view and the sequence diagram.
    Picture,
    /// Switches between what one node, client or monitor can observe and the true state of the
    /// system.
    Observe,
    /// Opens the selected item.
    Open,
    /// Opens the home screen entry with this index.
    Listed(usize),
    /// Explains the cause of the latest error or failure.
    Why,
    /// Reruns the scenario with the suggested fix.
    Remedy,
    /// Shows a comparison run side by side with this one.
    Compare,
    /// Lists the run's fault-tolerance mechanisms, so that they can be turned on or off.
    Switches,
    /// Shows the table of protocols and failure classes.
    Table,
    /// Shows which failure classes can simulate which others.
    Lattice,
    /// Shows which mechanisms mitigate which failure classes.
    Remedies,
    /// Switches to another branch of the run's history. A branch is created by issuing a command
    /// after rewinding.
    SwitchBranch,
    /// Prompts for a time and goes to it.
    GoTo,
    /// Saves the run to a file and shows its replay token.
    Share,
    /// Restarts the run.
    Again,
    /// Prompts for a seed and restarts the run with it.
    NewSeed,
    /// Goes to the home screen.
    Home,
    /// Changes to the next theme.
    Theme,
    /// Selects the theme with this index in `THEMES`.
    Themed(usize),
    /// Toggles mouse capture.
    Mouse,
    /// Toggles message animation.
    Motion,
    /// Opens the search palette for actions, glossary terms, lessons and scenarios.
    Palette,
    /// Opens help.
    Help,
    /// Goes back one level: closes an overlay, clears the selection or returns to the home screen.
    Back,
    /// Suspends the program.
    Suspend,
    /// Quits the program.
    Quit,
    /// Shows the taxonomy of failure classes.
    Taxonomy,
    /// Opens the lesson or scenario that demonstrates a glossary term. The value is the term's
    /// index.
    Term(usize),
    /// Controls the talk in progress.
    Talk(TalkAction),
    /// Switches between the service graph and its service levels (success rate, latency and SLO).
    ServiceLevels,
}

/// An action that exists only during a talk. Its keys may also be bound to ordinary actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TalkAction {
    /// Reveals the answer to the talk's current question, or goes to its next step.
    Next,
    /// Goes back to the previous position at which the talk pauses.
    Previous,
    /// Blanks or restores the screen.
    Blank,
    /// Replays the talk's current step, or returns to it if the speaker has changed the run.
    Replay,
    /// Returns to the talk's current step without replaying it.
    Resume,
    /// Prompts for the number of audience votes for each answer.
    Vote,
    /// Shows or hides the results of the audience's vote.
    Results,
    /// Lets the speaker experiment: keys control the run as they do outside a talk.
    Experiment,
}

/// The help section that lists an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Group {
    /// The help section for actions that inject and heal faults.
    Faults,
    /// The help section for actions that move through simulated time.
    Time,
    /// The help section for actions that change the view or move around in it.
    Looking,
    /// The help section for general application commands.
    Program,
}

impl Group {
    /// All groups, in the order that help shows them.
    pub const ALL: [Group; 4] = [Group::Faults, Group::Time, Group::Looking, Group::Program];

    /// Returns the heading of this section of the help screen.
    pub const fn title(self) -> &'static str {
        match self {
            Group::Faults => "Inject and heal faults",
            Group::Time => "Simulated time",
            Group::Looking => "Views and navigation",
            Group::Program => "General",
        }
    }
}

/// Metadata for an action.
#[derive(Debug)]
pub struct Entry {
    pub action: Action,
    /// The action's name in a keymap file.
    pub id: &'static str,
    /// The action's display name.
    pub name: &'static str,
    /// A one-line description of the action, shown in the help screen and the palette.
    pub says: &'static str,
    /// The action's label in the footer. Adjacent actions with the same label are merged.
    pub hint: Option<&'static str>,
    /// The section of the help screen that lists the action.
    pub group: Group,
}

/// Constructs an `Entry` from positional arguments, to keep the `ACTIONS` table compact.
const fn entry(
    action: Action,
    id: &'static str,
    name: &'static str,
    hint: Option<&'static str>,
    group: Group,
    says: &'static str,
) -> Entry {
    Entry { action, id, name, says, hint, group }
}

const fn released(command: Command) -> Action {
    command.as_released().expect("`ACTIONS` lists only released commands")
}

#[doc(hidden)]
pub use crate::compat::types::tui_app_action::*;

/// All named actions, in footer order.
#[rustfmt::skip]
pub static ACTIONS: &[Entry] = &[
    entry(Action::Class('1'), "crash-stop", "crash-stop", Some("inject"), Faults,
        "Crashes the node. It does not restart."),
    entry(Action::Class('2'), "crash-recovery", "crash-recovery", Some("inject"), Faults,
        "Crashes the node and restarts it with all, some or none of its disk."),
    entry(Action::Class('3'), "omission", "omission", Some("inject"), Faults,
        "Makes the node or link drop messages."),
    entry(Action::Class('4'), "timing", "timing", Some("inject"), Faults,
        "Slows or pauses the node, or makes its clock wrong."),
    entry(Action::Class('5'), "gray", "gray", Some("inject"), Faults,
        "Makes the node fail client requests while it passes health checks."),
    entry(Action::Class('6'), "byzantine", "Byzantine or silent corruption", Some("inject"), Faults,
        "Makes the node send false messages, or corrupts its data."),
    entry(Action::Class('7'), "correlated", "correlated", Some("inject"), Faults,
        "Takes down every node in a rack, zone or region, or with one software version."),
    entry(Action::Class('8'), "partition", "partition", Some("inject"), Faults,
        "Partitions the node from the others."),
    entry(Action::Class('9'), "overload", "overload and configuration", Some("inject"), Faults,
        "Overloads the cluster, or applies a bad configuration change."),
    entry(Action::Heal, "heal", "heal", Some("heal"), Faults,
        "Removes the selected node's faults. Press it twice to remove all faults."),
    entry(Action::HealAll, "heal-all", "heal all", None, Faults, "Removes all faults."),
    entry(Action::Run, "run", "run or pause", Some("run"), Time, "Runs or pauses the simulation."),
    entry(Action::Why, "why", "why", Some("why"), Looking,
        "Traces the latest failure or error back to the fault that caused it."),
    entry(Action::Remedy, "remedy", "try the suggested fix", None, Looking,
        "Reruns the scenario with the change that `why` found most effective."),
    entry(Action::Compare, "compare", "compare", Some("compare"), Looking,
        "Shows a second run side by side, without a fault or with one setting changed."),
    entry(Action::Previous, "previous", "previous event", Some("step"), Time,
        "Steps back to the previous event that matters."),
    entry(Action::Next, "next", "next event", Some("step"), Time,
        "Steps to the next event that matters, such as a timeout, a vote or a commit."),
    entry(released(Command::SingleBack), "previous-single", "single step back", None, Time,
        "Steps back by one event, even a routine one."),
    entry(released(Command::SingleStep), "next-single", "single step", None, Time,
        "Steps forward by one event, even a routine one."),
    entry(released(Command::ChangeProtocol), "protocol", "change protocol", None, Program,
        "Starts a run of another protocol, with the same faults if you want."),
    entry(Action::Help, "help", "help", Some("help"), Program, "Lists the keys of this screen."),
    entry(Action::PreviousMilestone, "previous-milestone", "previous milestone",
        Some("milestone"), Time, "Jumps to the previous election, fault, error or failure."),
    entry(Action::NextMilestone, "next-milestone", "next milestone", Some("milestone"), Time,
        "Jumps to the next election, fault, error or failure."),
    entry(Action::Slower, "slower", "slower", Some("speed"), Time,
        "Lowers the speed, down to 1/100 of real time."),
    entry(Action::Faster, "faster", "faster", Some("speed"), Time,
        "Raises the speed, up to the limit of your computer."),
    entry(Action::Follow, "follow", "automatic speed", None, Time,
        "Slows down for important events and speeds up between them."),
    entry(Action::Beginning, "beginning", "beginning", None, Time,
        "Jumps to the start of the run."),
    entry(Action::Frontier, "frontier", "latest event", None, Time,
        "Jumps to the latest event simulated so far."),
    entry(Action::GoTo, "go-to", "go to time", None, Time,
        "Jumps back or forward to a simulated time that you enter."),
    entry(Action::Open, "open", "open", Some("open"), Looking,
        "Opens the selected node, event or list entry."),
    entry(Action::NextPane, "next-pane", "next pane", Some("pane"), Looking,
        "Focuses the next pane."),
    entry(Action::PreviousPane, "previous-pane", "previous pane", None, Looking,
        "Focuses the previous pane."),
    entry(Action::Zoom, "view", "zoom", Some("zoom"), Looking,
        "Maximises the focused pane, or shows all panes again."),
    entry(Action::Details, "details", "details", Some("overview"), Looking,
        "Switches between the overview and the details: events, clients, inspector and log."),
    entry(Action::Picture, "space-time", "sequence diagram", None, Looking,
        "Switches between the cluster and a sequence diagram of its messages."),
    entry(Action::ServiceLevels, "service-levels", "service levels", None, Looking,
        "Shows a service graph's success rate, latency, time to recover and SLO."),
    entry(Action::Observe, "observe", "point of view", None, Looking,
        "Shows only what one node, client or monitor can observe. Press it again for the next."),
    entry(Action::Move(Arrow::Left), "left", "left", None, Looking, "Moves the selection left."),
    entry(Action::Move(Arrow::Down), "down", "down", None, Looking, "Moves the selection down."),
    entry(Action::Move(Arrow::Up), "up", "up", None, Looking, "Moves the selection up."),
    entry(Action::Move(Arrow::Right), "right", "right", None, Looking,
        "Moves the selection right."),
    entry(Action::Page(Arrow::Up), "page-up", "page up", None, Looking, "Scrolls up one page."),
    entry(Action::Page(Arrow::Down), "page-down", "page down", None, Looking,
        "Scrolls down one page."),
    entry(Action::SwitchBranch, "switch-branch", "switch branch", None, Time,
        "Switches to another branch of this run."),
    entry(Action::Share, "share", "share", None, Program,
        "Saves this run to a file and shows its replay token."),
    entry(Action::Again, "again", "run again", None, Program,
        "Restarts the run with the same seed."),
    entry(Action::NewSeed, "new-seed", "another seed", None, Program,
        "Restarts the run with a seed that you enter."),
    entry(Action::Switches, "mechanisms", "mechanisms", None, Looking,
        "Lists the fault-tolerance mechanisms of this run and turns them on or off."),
    entry(Action::Taxonomy, "taxonomy", "failure classes", Some("failure classes"), Looking,
        "Shows the nine failure classes, how they relate, and which protocols tolerate them."),
    entry(Action::Table, "table", "tolerance", Some("tolerance"), Looking,
        "Shows which protocols tolerate which failure classes, as measured."),
    entry(Action::Lattice, "lattice", "lattice", None, Looking,
        "Shows which failure classes can simulate which others, with a run as evidence for each."),
    entry(Action::Remedies, "remedies", "mechanism effects", None, Looking,
        "Measures each mechanism against each failure class, with the mechanism on and off."),
    entry(Action::Palette, "palette", "search", Some("search"), Program,
        "Finds any lesson, outage, scenario, term or action."),
    entry(Action::Home, "home", "home screen", None, Program,
        "Goes to the home screen. The run stays open."),
    entry(Action::Theme, "theme", "next theme", None, Program, "Switches to the next theme."),
    entry(Action::Mouse, "mouse", "mouse", None, Program,
        "Turns mouse capture off, so that you can select text, or on again."),
    entry(Action::Motion, "motion", "motion", None, Program,
        "Turns the animation of messages on or off."),
    entry(Action::Back, "back", "leave", None, Program, "Leaves this view or screen. It never quits."),
    entry(Action::Suspend, "suspend", "suspend", None, Program,
        "Suspends the program. Run `fg` to resume it."),
    entry(Action::Quit, "quit", "quit", Some("quit"), Program, "Quits. It asks first if work would be lost."),
];

/// Names and descriptions of the actions that control a talk.
#[rustfmt::skip]
pub(crate) static TALK_ACTIONS: &[Entry] = &[
    entry(Action::Talk(TalkAction::Next), "talk-next", "talk-next", None, Program,
        "Reveals the answer or goes to the next step."),
    entry(Action::Talk(TalkAction::Previous), "talk-previous", "talk-previous", None, Program,
        "Goes back in the talk."),
    entry(Action::Talk(TalkAction::Blank), "talk-blank", "talk-blank", None, Program,
        "Blanks the screen. Any key restores it."),
    entry(Action::Talk(TalkAction::Replay), "talk-replay", "talk-replay", None, Program,
        "Replays the current step, or returns to it after an experiment."),
    entry(Action::Talk(TalkAction::Resume), "talk-resume", "talk-resume", None, Program,
        "Returns to the current step without replaying it."),
    entry(Action::Talk(TalkAction::Vote), "talk-vote", "talk-vote", None, Program,
        "At a question, asks for the number of votes for each answer."),
    entry(Action::Talk(TalkAction::Results), "talk-results", "talk-results", None, Program,
        "Shows or hides the votes as bars."),
    entry(Action::Talk(TalkAction::Experiment), "talk-experiment", "talk-experiment", None, Program,
        "Starts an experiment, in which you can select nodes, step and inject faults."),
];

fn entries() -> impl Iterator<Item = &'static Entry> {
    ACTIONS.iter().chain(TALK_ACTIONS)
}

/// Names that actions had in earlier releases, with their ids. Keymaps may still use them.
pub(crate) const FORMER_NAMES: [(&str, &str); 11] = [
    ("taxonomy", "taxonomy"),
    ("table of protocols", "table"),
    ("lattice of failures", "lattice"),
    ("table of remedies", "remedies"),
    ("what if", "compare"),
    ("switches", "mechanisms"),
    ("heal the selected", "heal"),
    ("try what would have helped", "remedy"),
    ("newest moment", "frontier"),
    ("go to an instant", "go-to"),
    ("another's view", "observe"),
];

/// Finds an action's entry by its keymap name or display name. Spaces and hyphens are
/// interchangeable.
pub fn find(name: &str) -> Option<&'static Entry> {
    let wanted = current_name(name);
    entries().find(|entry| entry.id == wanted || plain(entry.name) == wanted)
}

/// Returns a name in lower case, with hyphens between its words.
pub(super) fn plain(name: &str) -> String {
    name.trim().to_lowercase().replace([' ', '_'], "-")
}

/// Returns the plain form of a name, or the action's id if the name is a former one.
pub(super) fn current_name(name: &str) -> String {
    let name = plain(name);
    let former = FORMER_NAMES.iter().find(|(former, _)| plain(former) == name);
    former.map_or(name, |(_, id)| (*id).to_owned())
}

/// Returns the fault classes bound to a digit. Most digits have one class, but two related classes
/// may share a digit.
pub fn classes(digit: char) -> impl Iterator<Item = &'static Class> {
    FAULTS.iter().copied().filter(move |class| class.digit == digit)
}

/// Returns the fault variants of the failure classes bound to a digit key. Pressing the digit twice
/// injects the first variant.
pub fn variants(digit: char) -> impl Iterator<Item = &'static Variant> {
    classes(digit).flat_map(|class| class.variants)
}

/// Lists the fault variants in the menu that a digit key opens, each with its failure class. A
/// service graph scenario adds variants that are specific to services.
pub(crate) fn menu_variants(
    digit: char,
    scenario: Option<&Scenario>,
) -> impl Iterator<Item = (&'static Class, &'static Variant)> + use<> {
    let usual = classes(digit).flat_map(|class| class.variants.iter().map(move |it| (class, it)));
    let has_services = scenario.is_some_and(|scenario| scenario.services().is_some());
    // Offer the extra fault variants for services only if `digit` already opens a menu. A digit
    // with one variant injects it at once, and adding a second would make it open a menu instead.
    let has_menu = has_services && classes(digit).any(|class| class.variants.len() > 1);
    let more = FOR_SERVICES.iter().filter(move |(class, _)| has_menu && class.digit == digit);
    let mut all: Vec<_> = usual.chain(more.map(|(class, variant)| (*class, variant))).collect();
    // The twins of an equivocating commander do not share its clients, so one is merely silent. The
    // traitor of the paper, who tells half of the lieutenants the opposite, is the next variant.
    if digit == BYZANTINE.digit && scenario.is_some_and(Scenario::relays_orders) {
        all.swap(0, 1);
    }
    all.into_iter()
}

/// Finds a fault variant that is available in `scenario`, by the digit key of its failure class and
/// its letter key.
pub(crate) fn offered_variant(
    digit: char,
    letter: char,
    scenario: Option<&Scenario>,
) -> Option<&'static Variant> {
    menu_variants(digit, scenario)
        .map(|(_, variant)| variant)
        .find(|variant| variant.letter == letter)
}

/// Finds a fault variant by the digit key of its failure class and its letter key.
pub fn variant(digit: char, letter: char) -> Option<&'static Variant> {
    variants(digit).find(|variant| variant.letter == letter)
}

impl Action {
    /// Returns the action's name, description and other metadata, if it has any.
    pub fn entry(self) -> Option<&'static Entry> {
        entries().find(|entry| entry.action == self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_action_has_a_unique_name_and_a_description() {
        for entry in ACTIONS {
            for name in [entry.id, entry.name] {
                assert_eq!(find(name).map(|found| found.id), Some(entry.id), "{name}");
            }
            let listed = ACTIONS.iter().filter(|other| other.action == entry.action).count();
            assert_eq!(listed, 1, "{}", entry.id);
            assert!(entry.says.ends_with('.'), "{}", entry.says);
        }
        for (former, id) in FORMER_NAMES {
            assert_eq!(find(former).map(|found| found.id), Some(id), "{former}");
        }
    }

    #[test]
    fn every_fault_class_has_an_action_named_after_it() {
        for class in FAULTS {
            let entry = Action::Class(class.digit).entry().expect("a digit for each class");
            assert!(entry.name.contains(class.title()), "{}", class.name);
        }
    }
}
