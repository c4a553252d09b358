//! Turns the keys and clicks of manual mode into sentences.

use crate::lab::scenario::script::moments;
use crate::sim::Address;
use crate::sim::event_and_timer_text::timer_title;
use crate::sim::script::{Fate, Sentence};
use crate::tui::app::scrolling::{DIAGRAM_ROWS, scroll_diagram};
use crate::tui::app::state::State;
use crate::tui::input::action::Action;
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::screen_context::manual_offers::NO_MESSAGE;
use crate::tui::screen_context::{builtin_content, manual_offers};
use crate::tui::views::view_inputs::Selection;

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
        return;
    };
    match builtin_content::named(next) {
        Ok(start) => state.discard_run_for(Command::Moment, |state| state.open(start)),
        Err(reason) => state.say(reason),
    }
}

/// Returns whether manual mode has dealt with the command.
pub(crate) fn perform(state: &mut State, command: Command) -> bool {
    if let Some(reason) = state.lab.as_ref().and_then(|lab| manual_offers::refusal(lab, command)) {
        let key = state.context().hints().name(Command::Manual);
        state.say(if command == Action::Run.into() && !key.is_empty() {
            format!("No message is in flight. Send a request, fire a timeout, or press {key} to let it run.")
        } else {
            reason.to_owned()
        });
        return true;
    }
    if let Some(place) =
        manual_offers::scroll_keys(&state.context()).iter().position(|it| *it == command)
    {
        scroll_diagram(state, [-DIAGRAM_ROWS, DIAGRAM_ROWS][place]);
        return true;
    }
    let act: fn(&mut Lab, Command) -> Result<(), String> = match command {
        Command::UP | Command::DOWN => select_message,
        Command::LEFT | Command::RIGHT => |lab, command| {
            select_member(lab, command == Command::RIGHT);
            Ok(())
        },
        Command::Action(Action::Picture) => |lab, _| {
            lab.manual.shows_stage = !lab.manual.shows_stage;
            Ok(())
        },
        Command::OPEN if state.lab.as_deref().is_some_and(Lab::follows_script) => play,
        Command::OPEN if state.lab.as_ref().is_some_and(|it| it.selected_message().is_none()) => {
            finish_work
        }
        Command::OPEN => act_on_message,
        Command::Action(Action::Run | Action::Next) => play,
        Command::Action(Action::Previous) => {
            |lab, _| lab.undo().then_some(()).ok_or("This is the start of the run.".into())
        }
        _ => return false,
    };
    change(state, |lab| act(lab, command));
    true
}

pub(crate) fn on_member(state: &mut State, command: Command) {
    change(state, |lab| act_on_member(lab, command));
}

pub(crate) fn on_message(state: &mut State, command: Command) {
    change(state, |lab| act_on_message(lab, command));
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

/// A service's work is a timer, so a request would otherwise stay at the first instance.
fn finish_work(lab: &mut Lab, _: Command) -> Result<(), String> {
    let (who, timer) = lab.session().next_work(&lab.scene).ok_or(NO_MESSAGE)?;
    lab.say(&Sentence::Fire { who, timer: Some(timer.name.to_owned()) }.to_string())
}

fn select_message(lab: &mut Lab, command: Command) -> Result<(), String> {
    let (index, ..) = lab.selected_message().ok_or(NO_MESSAGE)?;
    lab.manual.selected =
        Some(if command == Command::UP { index.saturating_sub(1) } else { index + 1 });
    (lab.running, lab.manual.scroll) = (false, 0);
    Ok(())
}

fn select_member(lab: &mut Lab, is_next: bool) {
    let clients =
        (1..=lab.scene.clients).map(Address::Client).filter(|it| lab.session().is_waiting(*it));
    let all: Vec<Address> = clients.chain(lab.scene.nodes.iter().map(|it| it.address)).collect();
    let here = all.iter().position(|it| *it == lab.selected_member()).unwrap_or(0);
    lab.aim = Selection::Member(all[(here + if is_next { 1 } else { all.len() - 1 }) % all.len()]);
}

fn act_on_member(lab: &mut Lab, command: Command) -> Result<(), String> {
    let who = lab.selected_member();
    if command == Command::TimeOut {
        let first = lab.session().timers(who).first().map(|it| timer_title(it.name).to_owned());
        let [plain, named] = [None, first].map(|timer| Sentence::Fire { who, timer }.to_string());
        return lab.say(&plain).or_else(|_| lab.say(&named));
    }
    let idle =
        (1..=lab.scene.clients).map(Address::Client).find(|it| !lab.session().is_waiting(*it));
    let client = idle.unwrap_or(Address::Client(1));
    lab.say(
        &Sentence::Request { client, writes: command == Command::Write, key: 1, node: who }
            .to_string(),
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
        Command::Hold => Sentence::Intercept(Fate::Hold, pattern),
        Command::Duplicate => Sentence::Intercept(Fate::Duplicate, pattern),
        Command::CrashAfter => {
            let rule =
                Sentence::CrashAfter { node: message.to, count: 1, name: pattern.name.clone() };
            return lab.say_both(&rule.to_string(), &Sentence::Deliver(pattern).to_string());
        }
        _ => Sentence::Deliver(pattern),
    };
    lab.say(&sentence.to_string())
}
