//! The commands of the lab and of the whole program, in the order of the help and the search.
//!
//! An entry gives the command, its id in a keymap file, its display name, its default keys and its
//! description. The methods after it are optional:
//!
//! - `group`: its section in the reference.
//! - `on`: the screens on which its keys are bound. The default is `Scope::Lab`, which the home
//!   screen and every screen that shows a run share.
//! - `global`: it works even on a screen that does not handle it.
//! - `help`: its heading and label on the first page of the help.
//! - `offered_if`: the kinds of run that have it. In others, the help omits it.
//! - `requires`: what it needs at the moment. If that is missing, the user is told why.
//! - `does`, `does_with_command`, `changes_run` or `tries_on_run`: its effect, on the whole state
//!   or on the open run. The last may return a message for the user.

use faultlab_lab::Seek;
use faultlab_lab::what_if::dial::Direction;

use super::conditions::{
    answered, can_begin_lab_experiment, can_go_to_end, can_go_to_start, can_slow_down,
    can_speed_up, expects_no_start_key, has_begun, has_branches, has_dial, has_fault, has_findings,
    has_fix, has_lab_experiments, has_manual_speed, has_moments, has_one_run, has_selection,
    has_service_levels, has_target, in_lab, is_built_in, may_go_on_in_other_run, may_run,
    may_skip_ahead, may_step, may_stop_clock, outside_exercise, outside_home, unlocked,
};
use super::{Definition, Keys, Text, common_keys, define, effects, fix, prompts, restart};
use crate::tui::boards::{self, Tab};
use crate::tui::glossary::Glossary;
use crate::tui::help::Help;
use crate::tui::input::command::Group::{Faults, Looking, Time};
use crate::tui::input::command::Scope::{
    self, Course, Debrief, Design, Lab, Manual, OnCall, Table, Taxonomy,
};
use crate::tui::input::command::{Arrow, Command, EVERY_SCREEN};
use crate::tui::lab::dialogs::branch_menu::BranchMenu;
use crate::tui::lab::dialogs::mechanisms::Mechanisms;
use crate::tui::lab::dialogs::protocol_menu::ProtocolMenu;
use crate::tui::lab::{self, comparison, manual};
use crate::tui::overview::Picture;
use crate::tui::views::view_inputs::Pane;

const LAB_AND_MANUAL: &[Scope] = &[Lab, Manual];

// The headings on the first page of the lab's help.
const FAULTS: Text = "Faults";
const TIME: Text = "Time";
const VIEWS: Text = "Views";
const RUN: Text = "This run";
pub(super) const HEADINGS: [Text; 4] = [FAULTS, TIME, VIEWS, RUN];

/// Defines the command that injects a fault of one failure class.
const fn define_class(
    digit: char,
    id: Text,
    name: Text,
    keys: Keys,
    description: Text,
) -> Definition {
    define(Command::Class(digit), id, name, keys, description)
        .group(Faults)
        .on(&[Lab, Manual, Course, Taxonomy, OnCall, Design])
        .help(FAULTS, "inject a fault")
        .requires(&[unlocked, has_target])
        .does_with_command(effects::inject)
}

#[rustfmt::skip]
pub(crate) static LAB: &[Definition] = &[
    define_class('1', "crash-stop", "crash-stop", &["1"],
        "Crashes the node. It does not restart."),

    define_class('2', "crash-recovery", "crash-recovery", &["2"],
        "Crashes the node and restarts it with all, some or none of its disk."),

    define_class('3', "omission", "omission", &["3"],
        "Makes the node or link drop messages."),

    define_class('4', "timing", "timing", &["4"],
        "Slows or pauses the node, or makes its clock wrong."),

    define_class('5', "gray", "gray", &["5"],
        "Makes the node fail client requests while it passes health checks."),

    define_class('6', "byzantine", "Byzantine or silent corruption", &["6"],
        "Makes the node send false messages, or corrupts its data."),

    define_class('7', "correlated", "correlated", &["7"],
        "Takes down every node in a rack, zone or region, or with one software version."),

    define_class('8', "partition", "partition", &["8"],
        "Partitions the node from the others."),

    define_class('9', "overload", "overload and configuration", &["9"],
        "Overloads the cluster, or applies a bad configuration change."),

    define(Command::LabExperiment, "experiment", "next experiment", &["n"],
        "Injects the fault that this protocol is built for, and next time one that defeats it.")
        .help(FAULTS, "next experiment")
        .offered_if(&[outside_exercise, has_lab_experiments])
        .requires(&[can_begin_lab_experiment])
        .tries_on_run(lab::Lab::begin_lab_experiment),

    define(Command::Heal, "heal", "heal", &["0"],
        "Removes the selected node's faults, or all if pressed twice. It also repairs an outage.")
        .group(Faults)
        .on(LAB_AND_MANUAL)
        .help(FAULTS, "heal")
        .requires(&[unlocked, has_fault])
        .does_with_command(effects::heal),

    define(Command::HealAll, "heal-all", "heal all", &[],
        "Removes all faults.")
        .group(Faults)
        .requires(&[unlocked, has_fault])
        .does_with_command(effects::heal),

    define(Command::Run, "run", "run or pause", &["space", "p"],
        "Runs or pauses the simulation.")
        .group(Time)
        .on(&[Lab, Manual, Course, Taxonomy, Table])
        .help(TIME, "run or pause")
        .requires(&[may_run])
        .changes_run(lab::Lab::toggle_running),

    define(Command::Why, "why", "why", &["w"],
        "Traces the latest failure or error back to the fault that caused it.")
        .group(Looking)
        .on(LAB_AND_MANUAL)
        .help(FAULTS, "why")
        .requires(&[answered, has_findings])
        .does(fix::explain),

    define(Command::Remedy, "remedy", "try the suggested fix", &["f"],
        "Plays the same run with the change that `why` finds most effective.")
        .group(Looking)
        .on(LAB_AND_MANUAL)
        .help(FAULTS, "try the fix")
        .offered_if(&[outside_exercise])
        .requires(&[has_fix])
        .does(fix::try_fix),

    define(Command::Compare, "compare", "compare", &["="],
        "Shows a second run side by side, without a fault or with one setting changed.")
        .group(Looking)
        .on(LAB_AND_MANUAL)
        .help(FAULTS, "compare")
        .requires(&[answered, has_one_run])
        .does(effects::open_comparison_menu),

    define(Command::Smaller, "smaller", "smaller number", &["{"],
        "In a comparison of a number, makes it smaller and redraws the other run.")
        .help(RUN, "smaller, larger")
        .requires(&[has_dial])
        .tries_on_run(|lab| comparison::keys::nudge(lab, Direction::Smaller)),

    define(Command::Larger, "larger", "larger number", &["}"],
        "In a comparison of a number, makes it larger and redraws the other run.")
        .help(RUN, "smaller, larger")
        .requires(&[has_dial])
        .tries_on_run(|lab| comparison::keys::nudge(lab, Direction::Larger)),

    define(Command::OtherRun, "other-run", "go on in the other run", &["O"],
        "Leaves a comparison for its changed run, which can then be played, saved and compared.")
        .help(RUN, "go on in the other run")
        .requires(&[may_go_on_in_other_run])
        .does(effects::continue_in_other_run),

    define(Command::Previous, "previous", "previous event", &[","],
        "Steps back to the previous event that matters.")
        .group(Time)
        .on(LAB_AND_MANUAL)
        .help(TIME, "step")
        .requires(&[has_begun])
        .tries_on_run(|lab| lab.step_back(lab.skips_routine())),

    define(Command::Next, "next", "next event", &["."],
        "Steps to the next event that matters, such as a timeout, a vote or a commit.")
        .group(Time)
        .on(LAB_AND_MANUAL)
        .help(TIME, "step")
        .requires(&[may_step])
        .does_with_command(effects::step_on),

    define(Command::SingleBack, "previous-single", "single step back", &["<"],
        "Steps back by one event, even a routine one.")
        .group(Time)
        .help(TIME, "single step")
        .requires(&[has_begun])
        .tries_on_run(effects::single_step_back),

    define(Command::SingleStep, "next-single", "single step", &[">"],
        "Steps forward by one event, even a routine one.")
        .group(Time)
        .help(TIME, "single step")
        .requires(&[may_step])
        .does_with_command(effects::step_on),

    define(Command::Manual, "manual", "manual mode", &["m"],
        "Stops the clock, so that you send each request and message, or starts it again.")
        .on(LAB_AND_MANUAL)
        .help(RUN, "manual mode")
        .offered_if(&[outside_exercise, may_stop_clock])
        .requires(&[expects_no_start_key])
        .does(manual::commands::toggle),

    define(Command::Moment, "textbook", "textbook moment", &["b"],
        "Opens this protocol's next textbook moment.")
        .on(LAB_AND_MANUAL)
        .help(RUN, "textbook moment")
        .offered_if(&[outside_exercise, has_moments])
        .does(restart::open_moment),

    define(Command::ChangeProtocol, "protocol", "change protocol", &["P"],
        "Starts a run of another protocol, with the same faults if you want.")
        .on(LAB_AND_MANUAL)
        .help(RUN, "change protocol")
        .offered_if(&[outside_exercise])
        .does(|state| effects::show(state, ProtocolMenu::new)),

    define(Command::Help, "help", "help", &["?", "f1"],
        "Lists the keys of this screen.")
        .on(EVERY_SCREEN)
        .global()
        .does(|state| state.stack.push(Box::new(Help::default()))),

    define(Command::PreviousMilestone, "previous-milestone", "previous milestone", &["["],
        "Jumps to the previous election, fault, error or failure.")
        .group(Time)
        .help(TIME, "milestone")
        .requires(&[has_begun])
        .tries_on_run(effects::go_to_previous_milestone),

    define(Command::NextMilestone, "next-milestone", "next milestone", &["]"],
        "Jumps to the next election, fault, error or failure.")
        .group(Time)
        .help(TIME, "milestone")
        .requires(&[may_skip_ahead])
        .does(effects::go_to_next_milestone),

    define(Command::Slower, "slower", "slower", &["-"],
        "Lowers the speed, down to 1/100 of real time.")
        .group(Time)
        .help(TIME, "speed")
        .requires(&[can_slow_down])
        .changes_run(|lab| _ = lab.run.speed.slower()),

    define(Command::Faster, "faster", "faster", &["+"],
        "Raises the speed, up to the limit of your computer.")
        .group(Time)
        .help(TIME, "speed")
        .requires(&[can_speed_up])
        .changes_run(|lab| _ = lab.run.speed.faster()),

    define(Command::Follow, "follow", "automatic speed", &["a"],
        "Slows down for important events and speeds up between them.")
        .group(Time)
        .help(TIME, "automatic speed")
        .requires(&[has_manual_speed])
        .changes_run(effects::use_automatic_speed),

    define(Command::GoTo, "go-to", "go to time", &["g"],
        "Jumps back or forward to a simulated time that you enter.")
        .group(Time)
        .help(TIME, "go to time")
        .requires(&[in_lab])
        .does(prompts::ask_for_time),

    define(Command::Beginning, "beginning", "beginning", &["home"],
        "Jumps to the start of the run.")
        .group(Time)
        .help(TIME, "beginning")
        .requires(&[can_go_to_start])
        .changes_run(|lab| _ = lab.seek(Seek::Start)),

    define(Command::Frontier, "frontier", "latest event", &["end"],
        "Jumps to the latest event simulated so far.")
        .group(Time)
        .help(TIME, "latest event")
        .requires(&[can_go_to_end])
        .changes_run(|lab| _ = lab.seek(Seek::End)),

    define(Command::Picture, "space-time", "sequence diagram", &["c"],
        "Switches between the cluster and a sequence diagram of its messages.")
        .group(Looking)
        .on(LAB_AND_MANUAL)
        .help(VIEWS, "sequence diagram")
        .requires(&[answered])
        .changes_run(|lab| lab.toggle_diagram(Picture::SpaceTime(None))),

    define(Command::ServiceLevels, "service-levels", "service levels", &["S"],
        "Shows a service graph's success rate, latency, time to recover and SLO.")
        .group(Looking)
        .help(VIEWS, "service levels")
        .offered_if(&[has_service_levels])
        .changes_run(|lab| lab.toggle_diagram(Picture::ServiceLevels)),

    define(Command::Observe, "observe", "point of view", &["o"],
        "Shows only what one node, client or monitor can observe. Press it again for the next.")
        .group(Looking)
        .help(VIEWS, "point of view")
        .requires(&[answered])
        .changes_run(lab::Lab::cycle_viewpoint),

    define(Command::Open, "open", "open", &["enter"],
        "Opens the selected node, event or list entry.")
        .group(Looking)
        .on(EVERY_SCREEN)
        .help(VIEWS, "inspect")
        .requires(&[has_selection])
        .changes_run(lab::Lab::open_selection),

    define(Command::NextPane, "next-pane", "next pane", &["tab"],
        "Focuses the next pane.")
        .group(Looking)
        .on(&[Lab, Taxonomy, Design])
        .help(VIEWS, "next pane")
        .requires(&[in_lab])
        .changes_run(|lab| lab.focus_pane(1)),

    define(Command::PreviousPane, "previous-pane", "previous pane", &["shift-tab"],
        "Focuses the previous pane.")
        .group(Looking)
        .requires(&[in_lab])
        .changes_run(|lab| lab.focus_pane(Pane::ALL.len() - 1)),

    define(Command::Zoom, "view", "zoom", &["v"],
        "Maximises the focused pane, or shows all panes again.")
        .group(Looking)
        .help(VIEWS, "zoom")
        .requires(&[in_lab])
        .changes_run(effects::toggle_zoom),

    define(Command::Details, "details", "details", &["d"],
        "Switches between the overview and the details: events, clients, inspector and log.")
        .group(Looking)
        .on(&[Lab, Manual, OnCall, Debrief])
        .help(VIEWS, "details")
        .requires(&[answered])
        .changes_run(lab::Lab::toggle_details),

    define(Command::Move(Arrow::Up), "up", "up", &["up", "k"],
        "Moves the selection up.")
        .group(Looking)
        .on(EVERY_SCREEN)
        .help(FAULTS, "choose a target")
        .does_with_command(effects::move_selection),

    define(Command::Move(Arrow::Down), "down", "down", &["down", "j"],
        "Moves the selection down.")
        .group(Looking)
        .on(EVERY_SCREEN)
        .help(FAULTS, "choose a target")
        .does_with_command(effects::move_selection),

    define(Command::Move(Arrow::Left), "left", "left", &["left", "h"],
        "Moves the selection left.")
        .group(Looking)
        .on(EVERY_SCREEN)
        .help(FAULTS, "choose a target")
        .does_with_command(effects::move_selection),

    define(Command::Move(Arrow::Right), "right", "right", &["right", "l"],
        "Moves the selection right.")
        .group(Looking)
        .on(EVERY_SCREEN)
        .help(FAULTS, "choose a target")
        .does_with_command(effects::move_selection),

    define(Command::Page(Arrow::Up), "page-up", "page up", &["pageup"],
        "Scrolls up one page.")
        .group(Looking)
        .on(EVERY_SCREEN)
        .does_with_command(effects::scroll_page),

    define(Command::Page(Arrow::Down), "page-down", "page down", &["pagedown"],
        "Scrolls down one page.")
        .group(Looking)
        .on(EVERY_SCREEN)
        .does_with_command(effects::scroll_page),

    define(Command::SwitchBranch, "switch-branch", "switch branch", &[],
        "Switches to another branch of this run.")
        .group(Time)
        .offered_if(&[outside_exercise])
        .requires(&[has_branches])
        .does(|state| effects::show(state, |lab| BranchMenu::new(lab.session()))),

    define(Command::Switches, "mechanisms", "mechanisms", &["M"],
        "Lists the fault-tolerance mechanisms of this run and turns them on or off.")
        .group(Looking)
        .on(LAB_AND_MANUAL)
        .help(RUN, "mechanisms")
        .requires(&[in_lab])
        .does(|state| state.stack.push(Box::new(Mechanisms::default()))),

    define(Command::Again, "again", "run again", &["r"],
        "Restarts the run with the same seed.")
        .on(LAB_AND_MANUAL)
        .help(RUN, "restart")
        .offered_if(&[outside_exercise])
        .does(restart::again),

    define(Command::NewSeed, "new-seed", "another seed", &[],
        "Restarts the run with a seed that you enter.")
        .offered_if(&[outside_exercise])
        .does(prompts::ask_for_seed),

    define(Command::Share, "share", "share", &["s"],
        "Saves this run to a file and shows its replay token.")
        .on(&[Lab, Manual, Debrief])
        .help(RUN, "save and share")
        .offered_if(&[is_built_in])
        .does(effects::share),

    define(Command::Taxonomy, "taxonomy", "failure classes", &["T"],
        "Shows the nine failure classes, how they relate, and which protocols tolerate them.")
        .group(Looking)
        .on(&[Lab, Manual, Course, Taxonomy, Table, OnCall, Debrief, Design])
        .global()
        .help(VIEWS, "failure classes")
        .does(|state| boards::open(state, Tab::Taxonomy)),

    define(Command::Table, "table", "tolerance", &["t"],
        "Shows which protocols tolerate which failure classes, as measured.")
        .group(Looking)
        .on(&[Lab, Taxonomy, Table])
        .global()
        .help(VIEWS, "tolerance")
        .does(|state| boards::open(state, Tab::Table)),

    define(Command::Lattice, "lattice", "lattice", &["L"],
        "Shows which failure classes can simulate which others, with a run as evidence for each.")
        .group(Looking)
        .on(&[Lab, Taxonomy, Table])
        .global()
        .does(|state| boards::open(state, Tab::Lattice)),

    define(Command::Remedies, "remedies", "mechanism effects", &["R"],
        "Measures each mechanism against each failure class, with the mechanism on and off.")
        .group(Looking)
        .on(&[Lab, Taxonomy, Table])
        .global()
        .does(|state| boards::open(state, Tab::Remedies)),

    define(Command::Palette, "palette", "search", &[":", "/", "ctrl-p"],
        "Finds any lesson, outage, scenario, term or action, or changes a setting: nodes=4.")
        .on(EVERY_SCREEN)
        .global()
        .does_with_command(effects::search_or_open),

    define(Command::Home, "home", "home screen", &["H"],
        "Goes to the home screen. The run stays open.")
        .on(EVERY_SCREEN)
        .global()
        .requires(&[outside_home])
        .does(effects::go_home),

    define(Command::Theme, "theme", "next theme", &[],
        "Switches to the next theme.")
        .on(EVERY_SCREEN)
        .global()
        .does(effects::next_theme),

    define(Command::Mouse, "mouse", "mouse", &[],
        "Turns mouse capture off, so that you can select text, or on again.")
        .on(EVERY_SCREEN)
        .global()
        .does(effects::toggle_mouse),

    define(Command::Motion, "motion", "motion", &[],
        "Turns the animation of messages on or off.")
        .does(effects::toggle_motion),

    define(Command::Back, "back", "leave", &["esc"],
        "Leaves this view or screen. It never quits.")
        .on(EVERY_SCREEN)
        .does(common_keys::leave),

    define(Command::Suspend, "suspend", "suspend", &["ctrl-z"],
        "Suspends the program. Run `fg` to resume it.")
        .on(EVERY_SCREEN)
        .global()
        .does(|state| state.suspend = true),

    define(Command::Quit, "quit", "quit", &["q"],
        "Quits. It asks first if work would be lost.")
        .on(EVERY_SCREEN)
        .global()
        .does(effects::quit),

    define(Command::StepBack, "step-back", "back one step", &["backspace"],
        "Goes back one step.")
        .on(EVERY_SCREEN)
        .does(common_keys::step_back),

    define(Command::OpenLab, "lab", "open the lab", &["F"],
        "Opens the lab, with this screen's run if it has one.")
        .on(EVERY_SCREEN)
        .does(common_keys::open_lab),

    define(Command::Glossary, "terms", "open the glossary", &["G"],
        "Defines the terms on this screen, or any other.")
        .on(EVERY_SCREEN)
        .does(|state| state.stack.push(Box::new(Glossary::of_text("")))),
];
