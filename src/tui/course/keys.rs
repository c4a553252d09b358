//! What the keys do in a lesson. `end_keys` has those of the last page.
//!
//! `perform` carries out a command, and returns `Request`s for the application. `offers` lists the
//! keys to show as hints. A *beat* is one page of the lesson.

use super::{LEAD_US, LessonScreen};
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::input::command::{CLASSES, Command};
use crate::tui::lab::Lab;
use crate::tui::screen::{Context, Offer, Request, say};

const REPLAY: Command = Command::Run;

/// Returns 0 for the key `1`, 1 for the key `2`, and so on. The keymap reports the number keys as
/// `CLASSES`, because in the lab they select a failure class.
pub(super) fn number_key_index(command: Command) -> Option<usize> {
    CLASSES.iter().position(|&key| key == command)
}

impl LessonScreen {
    fn save(&self, context: &Context<'_>) -> Vec<Request> {
        // The user interrupted a simulation, so the player is incomplete and will be discarded.
        if !self.lesson().meter.commit() {
            return Vec::new();
        }
        match context.options.save_progress(&self.name, &self.lesson().progress) {
            Ok(()) => vec![Request::Saved],
            Err(error) => vec![Request::Notify(error), Request::Saved],
        }
    }

    pub(super) fn choose(&mut self, index: usize, context: &Context<'_>) -> Vec<Request> {
        let count_before = self.player.turn().chosen.len();
        self.player.choose(index);
        // The player ignores a choice that is not available.
        if self.player.turn().chosen.len() == count_before {
            return say("There is no such choice here.");
        }
        self.show_and_save_answer(context)
    }

    fn show_and_save_answer(&mut self, context: &Context<'_>) -> Vec<Request> {
        self.note_retry_answer();
        // An animation begins with a pause of `LEAD_US` for reading the text. Skip that pause.
        self.start_animation(LEAD_US);
        self.save(context)
    }

    /// Finishes the animation, confirms the selected choice, or goes to the next beat.
    fn advance(&mut self, context: &Context<'_>) -> Vec<Request> {
        if self.is_animating() {
            self.played_us = None;
            return Vec::new();
        }
        if let Some(index) = self.selected {
            return self.choose(index, context);
        }
        if !self.player.may_go_on() {
            let skip_key = context.hints().name(Command::Skip);
            let cost = if self.player.beat().is_scored() { ", and counts as wrong" } else { "" };
            return say(format!(
                "Press the number of a choice. {skip_key} shows the answer{cost}."
            ));
        }
        if self.is_in_retry() {
            self.continue_retry();
            return Vec::new();
        }

        self.player.next();
        self.start_animation(0);
        self.save(context)
    }

    fn go_back(&mut self) -> Vec<Request> {
        if self.is_in_retry() {
            self.leave_retry();
            return Vec::new();
        }

        let has_gone_back = self.player.back();
        if !has_gone_back {
            return say("This is the start of the lesson.");
        }
        self.show_last_frame();
        Vec::new()
    }

    fn open_lab(&self, context: &Context<'_>) -> Vec<Request> {
        let mut lab = Lab::new(self.lesson().session().clone(), self.player.lesson.title.clone());
        lab.run.running = false;
        let mut player = IncidentPlayer::over(&mut lab, None);
        if let (Some(player), Some(sample)) = (&mut player, self.lesson().turn().picture().sample())
        {
            player.show_sample(&lab, sample);
        }
        let hint = format!("{} returns to the lesson.", context.hints().name(Command::Back));
        vec![Request::Run(incident::screens(lab, player)), Request::Notify(hint)]
    }

    fn skip_offer(&self) -> Offer {
        if self.player.beat().is_scored() {
            return Offer::new(
                &[Command::Skip],
                "give up",
                "Shows the answer, and counts as wrong.",
            );
        }
        Offer::of(Command::Skip, "show me")
    }

    /// Carries out a command. Returns `None` if it means nothing here.
    pub(super) fn perform(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        match command {
            Command::Back => Some(vec![Request::Close]),
            Command::Glossary => Some(vec![Request::Glossary(self.player.text().plain())]),
            Command::StepBack => Some(self.go_back()),
            Command::OpenLab => Some(self.open_lab(context)),
            _ if self.player.is_over => self.perform_at_end(command, context),
            _ => self.perform_on_beat(command, context),
        }
    }

    fn perform_on_beat(&mut self, command: Command, context: &Context<'_>) -> Option<Vec<Request>> {
        match command {
            Command::Open => Some(self.advance(context)),
            REPLAY => {
                // Skip two thirds of the pause that begins the animation.
                self.start_animation(LEAD_US * 2 / 3);
                Some(Vec::new())
            }
            Command::Skip if self.player.is_open() => {
                self.player.skip();
                Some(self.show_and_save_answer(context))
            }
            _ if self.player.accepts_choice() => self.perform_on_choices(command, context),
            _ => None,
        }
    }

    /// Moves the selection, or makes the choice whose number was pressed.
    fn perform_on_choices(
        &mut self,
        command: Command,
        context: &Context<'_>,
    ) -> Option<Vec<Request>> {
        let selected = match command {
            Command::UP | Command::LEFT => self.selected.map_or(0, |index| index.saturating_sub(1)),
            Command::DOWN | Command::RIGHT => {
                let count = self.player.beat().choices().len();
                self.selected.map_or(0, |index| (index + 1).min(count - 1))
            }
            _ => return Some(self.choose(number_key_index(command)?, context)),
        };
        self.selected = Some(selected);
        Some(Vec::new())
    }

    fn beat_offers(&self) -> Vec<Offer> {
        let player = &self.player;
        let mut offers = Vec::new();
        if player.may_go_on() {
            let label = if self.selected.is_some() { "try it" } else { "next" };
            offers.push(Offer::new(&[Command::Open], label, "Finishes the motion, or goes on."));
        }
        if player.accepts_choice() {
            let number_keys = &CLASSES[..player.beat().choices().len()];
            offers.push(Offer::new(number_keys, "choose", "Answers, or plays an action out."));
        }
        offers.push(back_offer());
        if self.has_animation() {
            offers.push(Offer::new(&[REPLAY], "replay", "Plays this step's motion again."));
        }
        offers.push(Offer::new(&[Command::OpenLab], "lab", "Opens this run in the lab."));
        if !player.may_go_on() {
            offers.push(self.skip_offer());
        }
        offers
    }
}

pub(super) fn back_offer() -> Offer {
    Offer::new(&[Command::StepBack], "back", "Goes back one step.")
}

impl LessonScreen {
    pub(super) fn key_offers(&self) -> Vec<Offer> {
        let mut offers =
            if self.player.is_over { self.end_page_offers() } else { self.beat_offers() };
        let description = "Leaves the lesson. Your place is saved.";
        offers.push(Offer::new(&[Command::Back], "leave", description));
        offers
    }
}
