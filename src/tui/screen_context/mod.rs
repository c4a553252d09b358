//! What all screens share: read-only access to the application state, and the built-in lessons and
//! scenarios that they can open.
//!
//! Each screen gets a `Context` when it draws or handles a key. `front` names the screen that the
//! user sees, and `screen` has the trait that stacked screens implement. `footer` lays out the keys
//! that `common_keys`, `key_hints` and the `*_offers` modules choose.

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

use faultlab_analysis::causes::Chain;
use startup_options::{HomeEntry, StartupOptions};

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
    let active_findings = lab.session().active_findings();
    // If the user has rewound the run, hide the explanations of errors and failures that now lie in
    // the future.
    let now = lab.session().next_record();
    let chains: Vec<Chain> =
        lab.explanations.iter().filter(|chain| chain.finding.event < now).cloned().collect();
    let run = RunView {
        session: lab.session(),
        snapshot: &lab.run.snapshot,
        active_findings: &active_findings,
        faults: &lab.run.faults,
        chains: &chains,
    };

    // Tell the views if a lesson's question is open, so that they do not give away its answer. The
    // exception is a probe: an experiment whose outcome the learner may see before answering.
    let is_asking_question = lab
        .exercise
        .as_deref()
        .is_some_and(|exercise| exercise.asks_question() && !exercise.tutor().shows_probe());
    let options = ViewOptions {
        theme: context.theme,
        focus: lab.panes.focus,
        target: lab.shown_target(),
        event: lab.run.event,
        scroll: lab.panes.scroll,
        reduced_motion: context.options.reduced_motion,
        min_visible_time: lab.run.glow(),
        playback: PlaybackState { running: lab.run.running, speed: lab.run.speed.describe() },
        has_open_question: is_asking_question,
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

/// The user's saved results in on-call cases and design briefs.
#[derive(Debug, Default)]
pub(crate) struct Practice {
    /// The number of cases that have been played.
    pub cases: usize,
    /// The names of the briefs that are passed.
    pub briefs: Vec<&'static str>,
}

/// An entry of the home screen, as the search shows it.
#[derive(Clone, Debug)]
pub(crate) struct SearchEntry {
    /// Its index among the home screen's entries.
    pub index: usize,
    /// What sort of entry it is, such as `outage` or `talk`.
    pub kind: &'static str,
    pub name: String,
    pub description: String,
}

/// The parts of the application that a screen may read.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub open_screen: OpenScreen,
    /// The open run. It stays open while the home screen is shown.
    pub lab: Option<&'a Lab>,
    /// The screen that the user sees.
    pub front: Front<'a>,
    /// The name of the screen behind the open run. If no run is open, the home screen offers to
    /// resume that screen.
    pub stacked_screen_name: Option<&'a str>,
    /// The home screen's entries as search results, once the search has listed them.
    pub search_entries: Option<&'a [SearchEntry]>,
    /// Whether the search can recall a setting.
    pub has_earlier_settings: bool,
    /// Whether the home screen shows one of its lists.
    pub is_in_home_list: bool,
    pub practice: &'a Practice,
    /// The user's progress in the 30-minute introduction to the course.
    pub short_path: startup_options::LessonStatus,
    /// The talk in progress.
    pub presenter: Option<&'a Presenter>,
    /// The lessons, scenarios and saved runs that can be opened.
    pub home_entries: &'a [HomeEntry],
    /// The settings that the open search can change, or why there are none.
    pub settings: Option<&'a Result<SettingForm, &'static str>>,
    /// The message currently shown to the user.
    pub toast: Option<&'a str>,
    pub options: &'a StartupOptions,
    pub keymap: &'a Keymap,
    pub theme: &'a Theme,
    /// The terminal size in columns and rows.
    pub size: (u16, u16),
}

impl<'a> Context<'a> {
    /// Returns whether the user's own actions in the open run can become slides. That needs at
    /// least one command that is a sentence of a script.
    pub(crate) fn can_present_run(&self) -> bool {
        let Some(lab) = self.lab else { return false };
        self.presenter.is_none()
            && lab.session().commands().iter().any(|(_, command)| command.sentence().is_some())
    }

    /// Returns the names of the keys on the screen in front.
    pub(crate) fn hints(&self) -> Hints<'a> {
        self.keymap.hints(self.front.scope())
    }
}
