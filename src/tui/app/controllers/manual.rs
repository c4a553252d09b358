//! Turns the keys and clicks of manual mode into sentences.

use crate::lab::assessment::Assessment;
use crate::lab::scenario::script::moments;
use crate::sim::event_and_timer_text::timer_title;
use crate::sim::script::{Fate, Sentence};
use crate::sim::{Address, ProcessState};
use crate::tui::app::state::State;
use crate::tui::input::action::Action;
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::manual;
use crate::tui::screen_context::builtin_content;
use crate::tui::views::view_inputs::Selection;

const NO_MESSAGE: &str = "No message is in flight. Send a request, or fire a timeout.";

fn change(state: &mut State, change: impl FnOnce(&mut Lab) -> Result<(), String>) {
    let Some(lab) = state.shown_lab() else { return };
    let result = change(lab);
    lab.refresh();
    if let Err(reason) = result {
        state.say(reason);
    }
}

pub(crate) fn say(state: &mut State, text: &str) {
    change(state, |lab| lab.say(text));
}

pub(crate) fn toggle(state: &mut State) {
    change(state, |lab| {
        if lab.is_stopped() { lab.resume() } else { lab.say(&Sentence::Stop.to_string()) }
    });
    let has_leftovers =
        |it: &Lab| it.is_stopped() && it.session().commands().len() == 1 && !it.is_quiet();
    if state.lab.as_deref().is_some_and(has_leftovers) {
        let key = state.keymap.key(Action::Again);
        state.say(format!("Earlier messages are still in flight. For a clean start, press {key}."));
    }
}

/// Opens the protocol's first textbook moment, or the one after that which is open.
pub(crate) fn open_moment(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    let names =
        || moments::of(lab.session().scenario().protocol.entry().name).map(|(name, _)| name);
    let Some(next) = names().skip_while(|name| *name != lab.name).nth(1).or_else(|| names().next())
    else {
        return state.say("A service graph has no textbook moment.");
    };
    match builtin_content::named(next) {
        Ok(start) => state.discard_run_for(Command::Moment, |state| state.open(start)),
        Err(reason) => state.say(reason),
    }
}

/// Returns whether manual mode has dealt with the command.
pub(crate) fn perform(state: &mut State, command: Command) -> bool {
    let act: fn(&mut Lab, Command) -> Result<(), String> = match command {
        Command::UP | Command::DOWN => select_message,
        // Whether a fault is masked cannot be told before the timers have run.
        Command::Action(Action::Why) if !state.lab.as_deref().is_some_and(has_failed) => |_, _| {
            Err("Nothing has failed yet. Let it run to see whether a request does.".to_owned())
        },
        Command::LEFT | Command::RIGHT => |lab, command| {
            select_member(lab, command == Command::RIGHT);
            Ok(())
        },
        Command::Action(Action::Picture | Action::Page(_)) => |lab, command| {
            change_view(lab, command);
            Ok(())
        },
        Command::Write | Command::Read | Command::TimeOut => act_on_member,
        Command::OPEN if state.lab.as_deref().is_some_and(Lab::follows_script) => play,
        Command::OPEN
        | Command::Drop
        | Command::Hold
        | Command::Duplicate
        | Command::CrashAfter => act_on_message,
        Command::Action(Action::Run | Action::Next) => play,
        Command::Action(Action::Previous) => {
            |lab, _| lab.undo().then_some(()).ok_or("This is the start of the run.".into())
        }
        _ => return false,
    };
    change(state, |lab| act(lab, command));
    true
}

fn play(lab: &mut Lab, command: Command) -> Result<(), String> {
    if std::mem::take(&mut lab.running) && command == Action::Run.into() {
        return Ok(());
    }
    lab.begin_action();
    (lab.step_message() || lab.follows_script()).then_some(()).ok_or(NO_MESSAGE)?;
    lab.running = command != Action::Next.into();
    lab.manual.is_single_step = !lab.running;
    Ok(())
}

fn change_view(lab: &mut Lab, command: Command) {
    let manual = &mut lab.manual;
    match command {
        Command::PAGE_UP => manual.pages_back += 1,
        Command::PAGE_DOWN => manual.pages_back = manual.pages_back.saturating_sub(1),
        _ => manual.shows_stage = !manual.shows_stage,
    }
}

fn select_message(lab: &mut Lab, command: Command) -> Result<(), String> {
    let (index, ..) = lab.selected_message().ok_or(NO_MESSAGE)?;
    lab.manual.selected =
        Some(if command == Command::UP { index.saturating_sub(1) } else { index + 1 });
    (lab.running, lab.manual.pages_back) = (false, 0);
    Ok(())
}

fn select_member(lab: &mut Lab, is_next: bool) {
    let clients =
        (1..=lab.scene.clients).map(Address::Client).filter(|it| lab.session().is_waiting(*it));
    let all: Vec<Address> = clients.chain(lab.scene.nodes.iter().map(|it| it.address)).collect();
    let here = all.iter().position(|it| *it == manual::member(lab)).unwrap_or(0);
    lab.aim = Selection::Member(all[(here + if is_next { 1 } else { all.len() - 1 }) % all.len()]);
}

fn act_on_member(lab: &mut Lab, command: Command) -> Result<(), String> {
    let who = manual::member(lab);
    if command == Command::TimeOut {
        let first = lab.session().timers(who).first().map(|it| timer_title(it.name).to_owned());
        let [plain, named] = [None, first].map(|timer| Sentence::Fire { who, timer }.to_string());
        return lab.say(&plain).or_else(|_| lab.say(&named));
    }
    let node =
        Some(who).filter(|it| it.is_node()).ok_or("Select the node that gets the request.")?;
    let idle =
        (1..=lab.scene.clients).map(Address::Client).find(|it| !lab.session().is_waiting(*it));
    let client = idle.unwrap_or(Address::Client(1));
    lab.say(
        &Sentence::Request { client, writes: command == Command::Write, key: 1, node }.to_string(),
    )?;
    lab.manual.selected = lab.session().waiting().len().checked_sub(1);
    Ok(())
}

fn act_on_message(lab: &mut Lab, command: Command) -> Result<(), String> {
    let (_, message, pattern) = lab.selected_message().ok_or(NO_MESSAGE)?;
    let is_next = !message.is_held
        && lab.session().director().is_some_and(|it| it.next_arrival() == Some(message.sent));
    let sentence = match command {
        // What arrives in its turn needs no line.
        Command::OPEN if is_next => return play(lab, Action::Next.into()),
        Command::Drop => Sentence::Intercept(Fate::Drop, pattern),
        Command::Hold | Command::Duplicate if message.is_held => {
            return Err("This message is held already.".to_owned());
        }
        Command::Hold => Sentence::Intercept(Fate::Hold, pattern),
        Command::Duplicate => Sentence::Intercept(Fate::Duplicate, pattern),
        Command::CrashAfter if !message.to.is_node() => {
            return Err("Only a node can crash.".to_owned());
        }
        Command::CrashAfter if is_down(lab, message.to) => {
            return Err(format!("{} has crashed already.", message.to));
        }
        Command::CrashAfter => {
            let rule =
                Sentence::CrashAfter { node: message.to, count: 1, name: pattern.name.clone() };
            return lab.say_both(&rule.to_string(), &Sentence::Deliver(pattern).to_string());
        }
        _ => Sentence::Deliver(pattern),
    };
    lab.say(&sentence.to_string())
}

fn is_down(lab: &Lab, node: Address) -> bool {
    lab.scene.nodes.iter().any(|it| it.address == node && it.life == ProcessState::Down)
}

fn has_failed(lab: &Lab) -> bool {
    let run = Assessment::with_scene(lab.session(), &lab.scene);
    run.violation().is_some()
        || run.failure().is_some()
        || run.abort().is_some()
        || run.all_findings().any(crate::oracles::Finding::is_repeated_work)
}
