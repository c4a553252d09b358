//! The actions that keys, the palette and the mouse can trigger, with their names and descriptions.
//!
//! These types are public, so a new variant would break other crates. The private `Command` extends
//! them.
//!
//! Each *failure class*, such as a crash or a partition, has a digit key. Its *variants* are the
//! particular faults, each with a letter key in the menu that the digit opens.

use crate::faults::classes::byzantine::BYZANTINE;
use crate::faults::classes::partition::{PARTITION, SPLIT};
use crate::faults::classes::service_variants::FOR_SERVICES;
use crate::faults::{Class, FAULTS, Variant};
use crate::lab::Scenario;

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
    pub description: &'static str,
    /// The action's label in the footer. Adjacent actions with the same label are merged.
    pub hint: Option<&'static str>,
    /// The section of the help screen that lists the action.
    pub group: Group,
}

pub use crate::compat::commands::*;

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
    entries().find(|entry| entry.id == wanted || normalise_name(entry.name) == wanted)
}

/// Returns a name in lower case, with hyphens between its words.
pub(crate) fn normalise_name(name: &str) -> String {
    name.trim().to_lowercase().replace([' ', '_'], "-")
}

/// Normalises a name. If it is one of `FORMER_NAMES`, returns that action's current id instead.
pub(crate) fn current_name(name: &str) -> String {
    let name = normalise_name(name);
    let former = FORMER_NAMES.iter().find(|(former, _)| normalise_name(former) == name);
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
/// service graph adds variants that are specific to services, and a cluster can be split in two.
pub(crate) fn menu_variants(
    digit: char,
    scenario: Option<&Scenario>,
) -> impl Iterator<Item = (&'static Class, &'static Variant)> + use<> {
    let mut menu = Vec::new();
    for class in classes(digit) {
        menu.extend(class.variants.iter().map(|variant| (class, variant)));
    }

    // Offer the extra fault variants for services only if `digit` already opens a menu. A digit
    // with one variant injects it at once, and adding a second would make it open a menu instead.
    let has_services = scenario.is_some_and(|scenario| scenario.services().is_some());
    let has_menu = classes(digit).any(|class| class.variants.len() > 1);
    if has_services && has_menu {
        let extras = FOR_SERVICES.iter().filter(|(class, _)| class.digit == digit);
        menu.extend(extras.map(|(class, variant)| (*class, variant)));
    }
    if digit == PARTITION.digit && !has_services {
        menu.push((&PARTITION, &SPLIT));
    }

    // The first Byzantine variant runs two copies of a node. In the Byzantine generals' protocol,
    // the copies of a commander do not share its clients, so one is merely silent. Put the second
    // variant first: it is the paper's traitor, which sends half of the lieutenants the opposite
    // order.
    if digit == BYZANTINE.digit && scenario.is_some_and(Scenario::is_byzantine_generals) {
        menu.swap(0, 1);
    }
    menu.into_iter()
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
            assert!(entry.description.ends_with('.'), "{}", entry.description);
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
