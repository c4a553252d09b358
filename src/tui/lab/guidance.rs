//! All that the lab knows of an incident, a talk or an exercise that lies over it.
//!
//! Such a screen keeps its own state, and tells the lab what to leave alone in a `Guidance`. One
//! that must see each command, or stop the clock at an exact event, also passes itself as a `Guide`.

use faultlab_lab::{RunCommand, Session};
use faultlab_sim::{Address, Instant};

use super::Lab;
use super::clock::Stride;
use super::playback_speed::EventProximity;
use crate::tui::views::view_inputs::Selection;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Guidance {
    pub control: Control,
    /// Set while another screen tells the run as a story.
    pub story: Option<Story>,
    /// The node that was selected for the user, and so does not count as their choice.
    pub preselected: Option<Address>,
}

/// The screen that starts and stops the clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Control {
    #[default]
    User,
    /// The run was prepared, and plays between two times.
    Excerpt(Bounds),
    /// A tutor, which leads through the run step by step.
    Steps,
    /// A tutor, which lets the lab narrate each fault on the way to a goal.
    Goal(Goal),
    /// The user, for as long as a tutor waits. It still hears of each command.
    FreePlay,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bounds {
    /// The time at which the excerpt starts. It is never rewound to before this time.
    pub from: Instant,
    /// The time at which playback pauses, or `None` if no pause is pending.
    pub until: Option<Instant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Goal {
    /// The time at which the run meets the goal, once it is known that it will.
    pub at: Option<Instant>,
    /// Whether the user has been told so.
    pub is_reached: bool,
}

/// How the clock plays a story that is an excerpt, or has a tutor. Any other story plays by itself.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Story {
    pub end: Instant,
    pub proximity: EventProximity,
}

/// Takes part in each change of a run. The default methods do what the lab does by itself.
pub trait Guide {
    /// Applies one of the user's commands to the session.
    fn apply(&mut self, lab: &mut Lab, command: RunCommand) {
        lab.run.session.apply(command);
    }

    /// Hears that the user has stepped forward by one event.
    fn stepped(&mut self, _: &Session) {}

    /// Returns how far this tick goes, to override the lab's narration.
    fn pace(&mut self, _: &mut Lab, _real_us: u64) -> Option<Stride> {
        None
    }

    /// Returns the time to which this tick plays, given the one that the lab wants.
    fn target(&mut self, _: &Lab, wanted: Instant, _real_us: u64) -> Instant {
        wanted
    }

    /// Simulates at most `steps_max` steps towards `target`. Returns `false` if it needs more.
    fn advance(&mut self, session: &mut Session, target: Instant, steps_max: u64) -> bool {
        session.advance_to(target, steps_max)
    }
}

/// The guide of a run that has none.
pub struct NoGuide;

impl Guide for NoGuide {}

impl Lab {
    pub(crate) const fn user_controls_time(&self) -> bool {
        matches!(self.guidance.control, Control::User)
    }

    /// Returns whether the lab chooses what to show, and how fast.
    pub(super) const fn sets_own_pace(&self) -> bool {
        matches!(self.guidance.control, Control::User | Control::Goal(_))
    }

    /// Returns whether a tutor records the run, even if it has left it to the user for now.
    pub(crate) const fn is_tutored(&self) -> bool {
        matches!(self.guidance.control, Control::Steps | Control::Goal(_) | Control::FreePlay)
    }

    /// Returns whether a tutor is in control of the run.
    pub(crate) const fn is_led(&self) -> bool {
        matches!(self.guidance.control, Control::Steps | Control::Goal(_))
    }

    pub(crate) const fn is_retold(&self) -> bool {
        self.guidance.story.is_some()
    }

    pub(crate) const fn is_excerpt(&self) -> bool {
        matches!(self.guidance.control, Control::Excerpt(_))
    }

    /// Returns the time at which an excerpt pauses, while it is playing towards it.
    pub(crate) const fn excerpt_end(&self) -> Option<Instant> {
        if let Control::Excerpt(bounds) = self.guidance.control { bounds.until } else { None }
    }

    pub(crate) const fn goal(&self) -> Option<Goal> {
        if let Control::Goal(goal) = self.guidance.control { Some(goal) } else { None }
    }

    pub(crate) fn has_reached_goal(&self) -> bool {
        self.goal().is_some_and(|goal| goal.is_reached)
    }

    /// Returns whether the user has selected something themselves.
    pub(crate) fn has_own_selection(&self) -> bool {
        match self.run.selection {
            Selection::Nothing => false,
            Selection::Member(member) => Some(member) != self.guidance.preselected,
            _ => true,
        }
    }
}
