//! The `View` trait, with its read-only inputs (the state of the run and the display options) and
//! the clickable regions that it reports.

use faultlab_analysis::causes::Chain;
use faultlab_lab::{Fault, FaultStatus, Session};
use faultlab_protocols::oracles::Finding;
use faultlab_sim::{Address, EventId, Span, Terminology, WorldSnapshot};
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;

use crate::tui::widgets::theme::{StyleRole, Theme};

/// How long a message stays visible after it arrived or was lost, while playback is paused.
pub(crate) const GLOW: Span = Span::millis(4);

/// A read-only view of the run at one instant, built once per frame.
#[derive(Debug)]
pub struct RunView<'a> {
    /// The session being viewed.
    pub session: &'a Session,
    /// A snapshot of the current world state.
    pub snapshot: &'a WorldSnapshot,
    /// The oracles' findings that have been raised and not yet cleared.
    pub active_findings: &'a [&'a Finding],
    /// The faults injected so far, each with its status.
    pub faults: &'a [(Fault, FaultStatus)],
    /// The causal chains (fault → error → failure) that have been analysed so far, newest first.
    pub chains: &'a [Chain],
}

impl RunView<'_> {
    /// A plainer name for [`RunView::terminology`].
    pub(crate) fn terminology(&self) -> &'static Terminology {
        &self.session.scenario().protocol.entry().terminology
    }

    /// Returns whether the user may know of any fault. An exam hides the faults, because the
    /// learner has to identify them.
    pub(crate) const fn has_known_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    /// Returns whether the causes of any finding have been analysed.
    pub(crate) const fn has_explanation(&self) -> bool {
        !self.chains.is_empty()
    }
}

/// The node, client, link or trace event that the user has selected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Selection {
    /// Nothing is selected.
    #[default]
    Nothing,
    /// A node or a client.
    Member(Address),
    /// A directed link.
    Link(Address, Address),
    /// A trace record.
    Record(EventId),
}

/// A pane of the lab.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Pane {
    /// The cluster's nodes, grouped by zone and rack.
    #[default]
    Grid,
    /// The fault → error → failure chain.
    Chain,
    /// Details of the selected node, client, link or event.
    Inspector,
    /// Clients and their last results.
    Clients,
    /// The event list.
    Events,
    /// Log messages from the engine and the program.
    Log,
    /// A time axis with markers for faults, elections and failures.
    Timeline,
}

impl Pane {
    /// All panes, in the order in which the Tab key cycles through them.
    pub(crate) const ALL: [Pane; 7] = [
        Pane::Grid,
        Pane::Chain,
        Pane::Inspector,
        Pane::Clients,
        Pane::Events,
        Pane::Log,
        Pane::Timeline,
    ];
}

/// The current playback state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlaybackState {
    /// Whether simulated time is advancing.
    pub running: bool,
    /// The playback speed as text, such as `1/10 of real time`. Empty if no speed should be shown.
    pub(crate) speed: String,
}

/// Display options for a view.
#[derive(Clone, Debug)]
pub struct ViewOptions<'a> {
    /// Colours and glyphs.
    pub(crate) theme: &'a Theme,
    /// The pane with keyboard focus.
    pub focus: Pane,
    /// The selected node, client or link.
    pub target: Selection,
    /// The selected event, if any. Every view highlights it.
    pub event: Option<EventId>,
    /// How far the focused pane is scrolled, in rows.
    pub scroll: usize,
    /// Whether to draw messages as whole arrows instead of animating them.
    pub(crate) reduced_motion: bool,
    /// The least simulated time for which a message is visible. A faster one is drawn more slowly.
    pub min_visible_time: Span,
    /// The current playback state.
    pub playback: PlaybackState,
    /// Whether a lesson or talk question is awaiting an answer. If so, the overview hides anything
    /// that would reveal the answer.
    pub(crate) has_open_question: bool,
}

impl<'a> ViewOptions<'a> {
    /// Returns the options for a paused run with nothing selected, as used for exported images.
    pub fn at_rest(theme: &'a Theme) -> ViewOptions<'a> {
        ViewOptions {
            theme,
            focus: Pane::Grid,
            target: Selection::Nothing,
            event: None,
            scroll: 0,
            reduced_motion: false,
            min_visible_time: GLOW,
            playback: PlaybackState::default(),
            has_open_question: false,
        }
    }

    /// Returns the theme's style for a style role.
    pub(crate) fn style(&self, style: StyleRole) -> Style {
        self.theme.style(style)
    }
}

/// A clickable region of the screen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hit {
    /// The region's bounds.
    pub area: Rect,
    /// The pane that contains the region.
    pub pane: Pane,
    /// The item that a click selects. `Nothing` only focuses the pane.
    pub target: Selection,
}

/// The title and drawing code of one pane, which shows one aspect of a run.
pub trait View: Sync {
    /// Returns the pane that this view fills.
    fn pane(&self) -> Pane;
    /// Returns the title shown on the pane's top border.
    fn title(&self) -> &'static str;
    /// Draws the view, including its title, and adds its clickable regions to `hits`.
    fn render(
        &self,
        run: &RunView<'_>,
        options: &ViewOptions<'_>,
        area: Rect,
        buf: &mut Buffer,
        hits: &mut Vec<Hit>,
    );
}

/// The layout of the last frame, used for mouse and arrow-key navigation.
#[derive(Clone, Debug, Default)]
pub struct Drawn {
    /// Clickable regions of the lab, topmost last.
    pub hits: Vec<Hit>,
    /// The screen area and list index of each visible row in a menu or list, for mouse clicks. The
    /// keys in the footer follow.
    pub rows: Vec<(Rect, usize)>,
    /// The position of the text cursor.
    pub(crate) cursor: Option<Position>,
}
