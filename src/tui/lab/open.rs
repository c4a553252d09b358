//! Puts a lab on the stack, and finds it there.

use faultlab_lab::{Names, Scenario};

use super::Lab;
use super::comparison::ComparisonScreen;
use super::manual::ManualScreen;
use crate::tui::input::command::Command;
use crate::tui::screen::{Context, Screens, Stack, State};
use crate::tui::views::view_inputs::Drawn;

impl Lab {
    /// Returns the lab, with the screens that show its run in other ways.
    pub(crate) fn into_screens(self) -> Screens {
        vec![Box::new(self), Box::new(ComparisonScreen), Box::new(ManualScreen)]
    }
}

impl<'a> Context<'a> {
    /// Returns the open run. It stays open while the home screen is shown.
    pub(crate) fn lab(&self) -> Option<&'a Lab> {
        self.get()
    }

    pub(crate) fn scenario(&self) -> Option<&'a Scenario> {
        self.lab().map(|lab| lab.session().scenario())
    }
}

impl State {
    /// Returns the open run. It stays open while the home screen is shown.
    pub fn lab(&self) -> Option<&Lab> {
        self.stack.get()
    }

    pub fn lab_mut(&mut self) -> Option<&mut Lab> {
        self.stack.get_mut()
    }

    /// Returns the open run, unless the home screen hides it.
    pub(crate) fn shown_lab(&mut self) -> Option<&mut Lab> {
        if self.stack.is_home() { None } else { self.lab_mut() }
    }

    /// Shows a lab and the screens over it, in place of the open runs.
    pub(crate) fn open_run(&mut self, screens: Screens) {
        self.place_run(|stack| stack.open(screens));
    }

    /// Like `open_run`, but closes the pages too.
    pub(crate) fn open_only_run(&mut self, screens: Screens) {
        self.place_run(|stack| {
            stack.close_all();
            stack.open_over(screens);
        });
    }

    /// Shows a changed copy of the open run. Returns whether Esc leads back to the earlier one. In a
    /// talk, it leads to the slide instead.
    pub(crate) fn open_changed_run(&mut self, screens: Screens) -> bool {
        if self.is_presenting() {
            self.open_run(screens);
            return false;
        }
        if let Some(earlier) = self.lab_mut() {
            earlier.close_comparison();
            earlier.run.running = false;
        }
        self.place_run(|stack| stack.open_over(screens));
        true
    }

    /// Like `open_changed_run`, and says so with `message`.
    pub(crate) fn announce_changed_run(&mut self, screens: Screens, message: &str) {
        if self.open_changed_run(screens) {
            let back = self.keymap.key(Command::Back);
            self.show_toast(format!("{message} {back} returns to the earlier one."));
        } else {
            self.show_toast(message);
        }
    }

    /// Shows another change in place of the open one, so that one key still leads back to the run
    /// from before all the changes.
    pub(crate) fn replace_changed_run(&mut self, screens: Screens) {
        self.place_run(|stack| {
            stack.close_run();
            stack.open_over(screens);
        });
    }

    /// Returns whether the open run is a changed copy of one that is still beneath it.
    pub(crate) fn has_earlier_run(&self) -> bool {
        self.stack.all::<Lab>().nth(1).is_some()
    }

    fn place_run(&mut self, place: impl FnOnce(&mut Stack)) {
        let tried_classes = self.lab().map_or_default(Lab::injected_classes);
        place(&mut self.stack);
        let Some(lab) = self.lab_mut() else { return };

        lab.tour_progress.earlier_classes = tried_classes;
        // Pause a scripted run before its first action.
        lab.skip_script_setup();
        if let Some(note) = lab.session().scenario().retired_switches_note() {
            self.show_toast(note);
        }
        self.after_run_changed();
    }

    /// Returns the names of the open run's nodes.
    pub(crate) fn node_names(&self) -> Names {
        self.lab().map_or_default(|lab| Names::of(lab.session().scenario()))
    }

    /// Gives the theme the node names of the run that is now open, and drops the layout of the
    /// previous one.
    pub(crate) fn after_run_changed(&mut self) {
        self.theme = self.theme.clone().with_names(self.node_names());
        self.drawn = Drawn::default();
    }
}
