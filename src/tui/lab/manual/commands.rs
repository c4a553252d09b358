//! Turns the keys and clicks of manual mode into sentences, which are the lines of a script.
//!
//! In manual mode the clock is stopped, and the user decides what happens to each message. A
//! `Sentence` is one such decision as text, such as `crash n1`. A *member* is a node or a client.
//! Most functions here return the reason to show if their change is not possible.

use faultlab_sim::Address;
use faultlab_sim::event_and_timer_text::timer_title;
use faultlab_sim::script::{Interception, Sentence};

use super::SelectedMessage;
use super::offers::NO_MESSAGE;
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::screen::State;
use crate::tui::views::view_inputs::Selection;

/// The key of the store that the user reads and writes.
const REQUEST_KEY: u64 = 1;

/// Carries out one of the commands that only manual mode gives this meaning. Returns `None` for any
/// other.
pub(super) fn perform(lab: &mut Lab, command: Command) -> Option<Result<(), String>> {
    let mut result = Ok(());
    match command {
        Command::UP | Command::DOWN => result = select_message(lab, command),
        Command::LEFT | Command::RIGHT => select_member(lab, command),
        Command::Picture => lab.manual.shows_stage.toggle(),
        Command::Open => result = advance(lab),
        Command::Run | Command::Next => result = play(lab, command),
        Command::Previous => result = undo(lab),
        _ => return None,
    }
    lab.refresh();
    Some(result)
}

/// Changes the run that is on the screen, and shows the reason if that fails.
pub(crate) fn change_run(state: &mut State, change: impl FnOnce(&mut Lab) -> Result<(), String>) {
    let Some(lab) = state.shown_lab() else { return };
    let result = change(lab);
    lab.refresh();
    if let Err(reason) = result {
        state.show_toast(reason);
    }
}

/// Enters manual mode by stopping the clock, or leaves it.
pub(crate) fn toggle(state: &mut State) {
    change_run(state, |lab| {
        if lab.is_in_manual_mode() {
            lab.resume()
        } else {
            lab.apply_sentence(&Sentence::StopClock.to_string())
        }
    });

    // If stopping the clock is all that the user has done, a restart loses nothing. Suggest one if
    // messages from before are still in flight.
    let Some(lab) = state.lab() else { return };
    let stop_is_only_command = lab.is_in_manual_mode() && lab.session().commands().len() == 1;
    if stop_is_only_command && !lab.is_quiet() {
        let key = state.keymap.key(Command::Again);
        state.show_toast(format!(
            "Earlier messages are still in flight. For a clean start, press {key}."
        ));
    }
}

/// Fires the timer of the selected member, or sends it a read or a write.
pub(crate) fn on_member(state: &mut State, command: Command) {
    if command == Command::TimeOut {
        change_run(state, fire_next_timer);
    } else {
        change_run(state, |lab| send_request(lab, command));
    }
}

/// Drops, holds or duplicates the selected message, or delivers it and crashes its receiver.
pub(crate) fn on_message(state: &mut State, command: Command) {
    change_run(state, |lab| act_on_message(lab, command));
}

/// Plays the script, delivers the selected message or finishes a service's work, whichever applies.
fn advance(lab: &mut Lab) -> Result<(), String> {
    if lab.follows_script() {
        play(lab, Command::Open)
    } else if lab.selected_message().is_some() {
        act_on_message(lab, Command::Open)
    } else {
        finish_work(lab)
    }
}

/// Delivers the next message, and plays on unless the command is `Next`. `Run` pauses a run that is
/// playing.
fn play(lab: &mut Lab, command: Command) -> Result<(), String> {
    let was_running = std::mem::take(&mut lab.run.running);
    if was_running && command == Command::Run {
        return Ok(());
    }

    lab.begin_action();
    let has_stepped = lab.step_message();
    if !has_stepped && !lab.follows_script() {
        return Err(NO_MESSAGE.to_owned());
    }

    let is_single_step = command == Command::Next;
    lab.run.running = !is_single_step;
    lab.manual.is_single_step = is_single_step;
    Ok(())
}

fn undo(lab: &mut Lab) -> Result<(), String> {
    let is_undone = lab.undo();
    if is_undone { Ok(()) } else { Err("This is the start of the run.".to_owned()) }
}

/// Fires the timer that ends the next piece of a service's work. Without this, a request would stay
/// at the first instance.
fn finish_work(lab: &mut Lab) -> Result<(), String> {
    let (instance, timer) = lab.session().next_work(&lab.run.snapshot).ok_or(NO_MESSAGE)?;
    let fire = Sentence::Fire { owner: instance, timer: Some(timer.name.to_owned()) };
    lab.apply_sentence(&fire.to_string())
}

fn select_message(lab: &mut Lab, command: Command) -> Result<(), String> {
    let index = lab.selected_message().ok_or(NO_MESSAGE)?.index;
    let new_index = if command == Command::UP { index.saturating_sub(1) } else { index + 1 };
    lab.manual.selected = Some(new_index);
    lab.manual.scroll = 0;
    lab.run.running = false;
    Ok(())
}

/// Selects the next or the previous of the waiting clients and the nodes, and wraps around.
fn select_member(lab: &mut Lab, command: Command) {
    let waiting_clients = clients(lab).filter(|client| lab.session().is_waiting(*client));
    let nodes = lab.run.snapshot.nodes.iter().map(|node| node.address);
    let members: Vec<Address> = waiting_clients.chain(nodes).collect();

    let index = members.iter().position(|member| *member == lab.selected_member()).unwrap_or(0);
    let offset = if command == Command::RIGHT { 1 } else { members.len() - 1 };
    lab.run.selection = Selection::Member(members[(index + offset) % members.len()]);
}

fn clients(lab: &Lab) -> impl Iterator<Item = Address> {
    (1..=lab.run.snapshot.clients).map(Address::Client)
}

/// Fires the selected member's next timer. Tries the shorter sentence, without the timer's name,
/// first.
fn fire_next_timer(lab: &mut Lab) -> Result<(), String> {
    let member = lab.selected_member();
    let timers = lab.session().timers(member);
    let timer_name = timers.first().map(|timer| timer_title(timer.name).to_owned());

    let unnamed = Sentence::Fire { owner: member, timer: None };
    let result = lab.apply_sentence(&unnamed.to_string());
    if result.is_ok() {
        return result;
    }
    let named = Sentence::Fire { owner: member, timer: timer_name };
    lab.apply_sentence(&named.to_string())
}

/// Sends a write or a read to the selected node, and selects its message.
fn send_request(lab: &mut Lab, command: Command) -> Result<(), String> {
    let idle_client = clients(lab).find(|client| !lab.session().is_waiting(*client));
    let request = Sentence::Request {
        client: idle_client.unwrap_or(Address::Client(1)),
        writes: command == Command::Write,
        key: REQUEST_KEY,
        node: lab.selected_member(),
    };
    lab.apply_sentence(&request.to_string())?;

    lab.manual.selected = lab.session().waiting().len().checked_sub(1);
    Ok(())
}

fn act_on_message(lab: &mut Lab, command: Command) -> Result<(), String> {
    let SelectedMessage { message, pattern, .. } = lab.selected_message().ok_or(NO_MESSAGE)?;
    let arrives_next = !message.is_held
        && lab
            .session()
            .director()
            .is_some_and(|director| director.next_arrival() == Some(message.sent));

    let sentence = match command {
        // A message that would arrive next anyway needs no line in the script.
        Command::Open if arrives_next => return play(lab, Command::Next),
        Command::Drop => Sentence::Intercept(Interception::Drop, pattern),
        Command::Hold => Sentence::Intercept(Interception::Hold, pattern),
        Command::Duplicate => Sentence::Intercept(Interception::Duplicate, pattern),
        // Add the rule "crash after the next such message", and then trigger it by delivering.
        Command::CrashAfter => {
            let crash =
                Sentence::CrashAfter { node: message.to, count: 1, name: pattern.name.clone() };
            let deliver = Sentence::Deliver(pattern);
            return lab.apply_rule_and_action(&crash.to_string(), &deliver.to_string());
        }
        _ => Sentence::Deliver(pattern),
    };
    lab.apply_sentence(&sentence.to_string())
}
