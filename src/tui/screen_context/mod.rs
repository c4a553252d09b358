//! What all screens share: read-only access to the application state, and the built-in lessons and
//! scenarios that they can open.

pub mod builtin_content;
pub(crate) mod common_keys;
pub(crate) mod footer;
pub(crate) mod frame;
pub(crate) mod front;
pub(crate) mod key_hints;
pub(crate) mod manual_offers;
pub(crate) mod run_offers;
pub(crate) mod screen;
pub mod startup_options;

use startup_options::{HomeEntry, Options};

use crate::causes::Chain;
#[doc(hidden)]
pub use crate::compat::modules::tui_screen::*;
use crate::tui::input::keymap::{Hints, Keymap};
use crate::tui::lab::Lab;
use crate::tui::lab::setting_form::SettingForm;
use crate::tui::screen_context::front::Front;
use crate::tui::talk::presenter::Presenter;
use crate::tui::views::view_inputs::{PlaybackState, RunView, ViewOptions};
use crate::tui::widgets::theme::Theme;

/// Calls `draw` with a read-only view of the run and the view options.
pub(crate) fn with_run_view<T>(
    context: &Context<'_>,
    lab: &Lab,
    draw: impl FnOnce(RunView<'_>, &ViewOptions<'_>) -> T,
) -> T {
    let active = lab.session().active_findings();
    // If the user has rewound the run, hide the explanations of errors and failures that now lie in
    // the future.
    let next = lab.session().next_record();
    let known = |chain: &&Chain| chain.finding.event < next;
    let chains: Vec<Chain> = lab.chains.iter().filter(known).cloned().collect();
    let run = RunView {
        session: lab.session(),
        scene: &lab.scene,
        standing: &active,
        faults: &lab.faults,
        chains: &chains,
    };
    let options = ViewOptions {
        theme: context.theme,
        focus: lab.focus,
        target: lab.shown_target(),
        event: lab.event,
        scroll: lab.scroll,
        reduced_motion: context.options.reduced_motion,
        glow: lab.glow(),
        pace: PlaybackState { running: lab.running, speed: lab.pace.words() },
        asks: lab.exercise().is_some_and(|it| it.asks_question() && !it.tutor().shows_probe()),
    };
    draw(run, &options)
}

/// Which screen is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenScreen {
    /// The home screen.
    Home,
    /// The screen of the open run, where the user injects faults and watches the cluster.
    Lab,
}

/// The user's saved results on call and in design.
#[derive(Debug, Default)]
pub(crate) struct Practice {
    pub cases: usize,
    /// The names of the briefs that are passed.
    pub briefs: Vec<&'static str>,
}

/// An entry of the home screen, as the search shows it.
#[derive(Clone, Debug)]
pub(crate) struct Place {
    /// The index of its entry.
    pub index: usize,
    pub kind: &'static str,
    pub name: String,
    pub about: String,
}

/// The parts of the application that a screen may read.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub open_screen: OpenScreen,
    /// The open run. It stays open while the home screen is shown.
    pub lab: Option<&'a Lab>,
    pub front: Front<'a>,
    /// The name of the screen behind the open run. Without a run, the home screen resumes that.
    pub stacked: Option<&'a str>,
    /// The home screen's entries for the search, once that has listed them.
    pub places: Option<&'a [Place]>,
    /// Whether the search can recall a setting.
    pub has_earlier_settings: bool,
    /// Whether the home screen shows one of its lists.
    pub is_in_home_list: bool,
    pub practice: &'a Practice,
    pub short_path: builtin_content::LessonStatus,
    /// The talk in progress.
    pub presenter: Option<&'a Presenter>,
    /// The lessons, scenarios and saved runs that can be opened.
    pub home_entries: &'a [HomeEntry],
    /// The settings that the open search can change, or why there are none.
    pub settings: Option<&'a Result<SettingForm, &'static str>>,
    /// The message currently shown to the user.
    pub toast: Option<&'a str>,
    pub options: &'a Options,
    pub keymap: &'a Keymap,
    pub theme: &'a Theme,
    /// The terminal size in columns and rows.
    pub size: (u16, u16),
}

impl<'a> Context<'a> {
    /// Returns whether the user's own actions in the open run can become slides.
    pub(crate) fn can_present_run(&self) -> bool {
        let has_lines =
            |lab: &Lab| lab.session().commands().iter().any(|it| it.1.sentence().is_some());
        self.presenter.is_none() && self.lab.is_some_and(has_lines)
    }

    pub fn hints(&self) -> Hints<'a> {
        self.keymap.hints(self.front.scope())
    }
}
