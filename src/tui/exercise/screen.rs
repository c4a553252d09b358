//! An exercise as a screen, and its keys. It steps aside while the learner experiments in the lab.

use faultlab_course::lessons::Input;
use faultlab_course::lessons::page_content::{self, Block};
use faultlab_support::english;
use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use super::attempt::{Attempt, Phase};
use super::state::command_for;
use super::{ExerciseScreen, LAB_CLOSED, blocks, drawing};
use crate::tui::glossary::Glossary;
use crate::tui::incident;
use crate::tui::input::command::{CLASSES, Command, Scope, UP_DOWN};
use crate::tui::input::keymap::Keymap;
use crate::tui::input::{Code, Key};
use crate::tui::lab::{self, Lab, footer, mouse};
use crate::tui::screen::buttons::{self, Button, SCROLL_BUTTONS};
use crate::tui::screen::help_items::{HelpItem, HelpSection};
use crate::tui::screen::startup_options::StartScreen;
use crate::tui::screen::{
    Context, Host, Layer, Offer, Request, Screen, Stack, Wheel, builtin_content, say,
};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::scroll::{self, PAGE_ROWS};

impl ExerciseScreen {
    /// Looks a key up among the commands that only exercises have, and that work on this page.
    fn own_command(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        let mut commands = context.keymap.commands(Scope::Exercise, key).map(Command::current);
        commands.find(|command| self.offers_command(*command))
    }

    /// Carries out a command, if the current page has a use for it.
    fn perform(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        if command == Command::Open
            && let Some(index) = self.selected
        {
            return Some(choose(index));
        }
        if let Some(input) = self.input_for(command) {
            return Some(vec![Request::Exercise(input)]);
        }

        let has_missed_goal = self.has_missed_goal(host.stack().get::<Lab>()?.session());
        Some(match command {
            Command::Run if self.attempt().is_some_and(Attempt::has_result) => {
                self.replay_attempt(host.get_mut()?);
                Vec::new()
            }
            // The goal is missed and the run accepts no more commands, so start over with a hint.
            Command::Open if has_missed_goal && self.locked().is_some() => {
                let mut requests = self.take_input(Input::Restart, host);
                if self.offers_command(Command::Hint) {
                    requests.push(Request::Exercise(Input::Hint));
                }
                requests
            }
            Command::Open if self.offers_command(Command::Hint) => {
                vec![Request::Exercise(Input::Hint)]
            }
            Command::SkipTask if self.offers_command(command) => {
                vec![Request::Open(StartScreen::Lesson(self.after_skipping()?.to_owned()))]
            }
            Command::OpenIncident => {
                let start = builtin_content::open_incident(self.incident()?);
                vec![start.map_or_else(Request::Notify, Request::Open)]
            }
            Command::Practise if self.offers_command(command) => {
                vec![Request::Practise(self.name.clone())]
            }
            Command::Glossary => {
                vec![Request::Glossary(self.page.blocks.iter().map(Block::plain).join(" "))]
            }
            Command::StepBack => say("There is no way back from this step."),
            Command::OpenLab => say(LAB_CLOSED),
            // Until the result, a fault may look as if it were contained. So go there before the
            // command's definition explains the run.
            Command::Why
                if self.attempt().is_some_and(|attempt| attempt.phase == Phase::Playing) =>
            {
                self.skip_to_result(host.get_mut()?);
                return None;
            }
            Command::LEFT | Command::RIGHT | Command::Page(_)
                if self.select_or_scroll(command, host) =>
            {
                Vec::new()
            }
            _ => return None,
        })
    }

    /// Handles a key that `command` has passed on as it is.
    fn take_key(&mut self, key: Key, host: &Host<'_>) -> Option<Vec<Request>> {
        if let Some(input) = self.choice_for_key(key.code) {
            return Some(vec![Request::Exercise(input)]);
        }
        let arrow = host.context().keymap.lab_command(key)?;
        Some(if self.select_or_scroll(arrow, host) {
            Vec::new()
        } else {
            vec![Request::Perform(arrow)]
        })
    }

    /// Selects one of the page's choices if the page fits on the screen, and otherwise scrolls it.
    /// Returns whether the command did either.
    fn select_or_scroll(&mut self, command: Command, host: &Host<'_>) -> bool {
        let choice_count = blocks::open_choices(&self.page.blocks).len();
        if matches!(command, Command::Move(_)) && choice_count > 0 && self.hidden_rows(host) == 0 {
            let offset = if matches!(command, Command::UP | Command::LEFT) { -1 } else { 1 };
            // Without a selection, select the first.
            let moved = self.selected.map(|index| scroll::by(index, offset, choice_count - 1));
            self.selected = Some(moved.unwrap_or(0));
            return true;
        }

        match command {
            Command::UP => self.scroll_by(-1, host),
            Command::DOWN => self.scroll_by(1, host),
            Command::PAGE_UP => self.scroll_by(-PAGE_ROWS, host),
            Command::PAGE_DOWN => self.scroll_by(PAGE_ROWS, host),
            _ => false,
        }
    }

    /// Scrolls the page by `rows`. Returns `false` if it fits on the screen.
    fn scroll_by(&mut self, rows: isize, host: &Host<'_>) -> bool {
        let max_scroll = self.hidden_rows(host);
        if max_scroll > 0 {
            self.scroll = scroll::by(self.scroll, rows, max_scroll);
        }
        max_scroll > 0
    }

    fn hidden_rows(&self, host: &Host<'_>) -> usize {
        let (_, hidden_rows) = host.context_with(self).draw_off_screen();
        hidden_rows
    }
}

/// Answers with the choice at `index`, as its digit does.
fn choose(index: usize) -> Vec<Request> {
    vec![Request::Exercise(Input::Digit(index as u8 + 1))]
}

impl Screen for ExerciseScreen {
    fn draw(
        &self,
        context: &Context<'_>,
        area: Rect,
        buf: &mut Buffer,
        drawn: &mut Drawn,
    ) -> usize {
        context
            .lab()
            .map_or(0, |lab| drawing::draw(context, lab, self, area, buf, drawn).hidden_rows)
    }

    fn handle(&mut self, command: Command, host: &mut Host<'_>) -> Option<Vec<Request>> {
        match command {
            Command::Typed(key) => self.take_key(key, host),
            _ => self.perform(command, host).or_else(|| incident::handle_beneath(command, host)),
        }
    }

    fn layer(&self) -> Layer {
        Layer::View
    }

    fn is_shown(&self, _: &Stack) -> bool {
        self.controls_run()
    }

    fn name(&self) -> Option<&str> {
        Some(&self.page.title)
    }

    fn scope(&self) -> Scope {
        Scope::Lab
    }

    /// The keys that the page shows beside its choices come first, then the exercise's own commands,
    /// and then the lab's.
    fn command(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        if !key.modifiers.control && self.choice_for_key(key.code).is_some() {
            return Some(Command::Typed(key));
        }
        let command = self
            .own_command(key, context)
            .or_else(|| context.keymap.dialog_command(Scope::Lab, key))?;
        // The page may need the arrow keys to scroll. Letters such as `j` always select a node.
        let is_arrow_key = UP_DOWN.contains(&command) && !matches!(key.code, Code::Char(_));
        Some(if is_arrow_key { Command::Typed(key) } else { command })
    }

    /// The key that leaves for the lab also returns from there.
    fn hotkey(&self, key: Key, context: &Context<'_>) -> Option<Command> {
        let is_in_lab = !self.controls_run() && context.stack.top().layer().shows_run();
        if is_in_lab { self.own_command(key, context) } else { None }
    }

    fn click(&mut self, row: Option<usize>, at: Position, host: &mut Host<'_>) -> Vec<Request> {
        row.map_or_else(|| mouse::click_beneath(at, host), choose)
    }

    fn wheel(&mut self, wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
        if self.scroll_by(wheel.rows, host) {
            Vec::new()
        } else {
            mouse::wheel_beneath(wheel, host)
        }
    }

    /// Plays the lab's clock, so that the tutor can stop it at an exact event.
    fn tick(
        &mut self,
        real_us: u64,
        out_of_time: &mut dyn FnMut() -> bool,
        host: &mut Host<'_>,
    ) -> Vec<Request> {
        // Hold the run still while a prompt or the glossary is open: the learner needs time to read
        // it, and some tasks depend on timing.
        let stack = host.stack();
        let is_reading = stack.top_is::<Glossary>() || stack.has_prompt();
        let Some(lab) = host.get_mut::<Lab>().filter(|_| !is_reading) else { return Vec::new() };

        let was_running = self.lets_time_run();
        if lab.play(self, real_us, out_of_time) {
            lab.run.running &= self.lets_time_run();
            self.follow_attempt(lab, real_us);
        }
        self.look_ahead_to_goal(lab, out_of_time);
        // A toast that asks the learner to wait must not stay beneath the result.
        if was_running && !self.lets_time_run() && self.controls_run() {
            host.clear_toast();
        }
        Vec::new()
    }

    fn follow(&mut self, host: &mut Host<'_>) -> Vec<Request> {
        let (Some(lab), player) = host.get_both() else { return Vec::new() };
        self.keep_up(lab);
        if let Some(player) = player {
            self.withhold_answers(player);
        }

        // Save a task as soon as it is solved, because the learner may leave without its explanation.
        if !self.tutor.pass_if_solved() {
            return Vec::new();
        }
        let mut requests = self.save_progress(host);
        requests.push(Request::Saved);
        requests
    }

    fn common_offer(&self, offer: Offer, _: &Context<'_>) -> Option<Offer> {
        match offer.commands[0] {
            command @ (Command::StepBack | Command::OpenLab) => {
                self.offers_command(command).then_some(offer)
            }
            _ => Some(offer),
        }
    }

    fn help(&self, context: &Context<'_>) -> Vec<HelpSection> {
        // Offer fault injection unless the lesson blocks the user's commands.
        let inject = Offer::new(&CLASSES, "inject", "Injects a fault of that failure class.");
        let offers = if self.locked().is_none() { vec![inject] } else { Vec::new() };
        let mut section = HelpSection::of_screen(context, &offers);

        if let Some(lab) = context.lab() {
            let hints = drawing::step_key_hints(context, lab, self);
            for (keys, label) in hints.needed.into_iter().chain(hints.optional) {
                let description = english::sentence(&label);
                section.items.push(HelpItem { keys, label, description, is_idle: false });
            }
        }
        vec![section]
    }

    /// Returns buttons for the page, and for its run unless it waits for an answer.
    fn buttons(&self, context: &Context<'_>) -> Vec<Button> {
        let offers = self.page.offers.iter();
        let mut own: Vec<Button> =
            offers.flat_map(|offer| buttons_for_offer(context.keymap, offer)).collect();
        let (_, hidden_rows) = context.draw_off_screen();
        if hidden_rows > 0 {
            own.extend(buttons::fixed(&SCROLL_BUTTONS));
        }
        if !self.awaits_answer()
            && let Some(lab) = context.lab()
        {
            own.extend(lab::buttons::of_run(context, &footer::of_lab(context, lab)));
        }
        buttons::with_common(context, own)
    }

    fn screen_reader_text(&self, _: &Context<'_>) -> String {
        self.page.plain()
    }
}

/// Creates the touch buttons for one action that a lesson page offers. Choosing an answer or an
/// experiment gets one button per option. Any other action gets a single button.
fn buttons_for_offer(keymap: &Keymap, offer: &page_content::Offer) -> Vec<Button> {
    let keys: Vec<String> = match offer.input {
        Input::Digit(last) => (1..=last).map(|digit| digit.to_string()).collect(),
        Input::Probe(last) => ('a'..='z').take(last + 1).map(String::from).collect(),
        _ => match command_for(&offer.input) {
            Some(command) => vec![keymap.in_lab().notation(command)],
            None => Vec::new(),
        },
    };
    keys.into_iter().map(|key| Button::new(key, offer.label)).collect()
}
