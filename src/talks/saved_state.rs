//! The presenter's saved position in a talk. A second window reads it to show the speaker notes,
//! and a restarted process resumes from it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Talk;
use super::audience_votes::Votes;
use super::navigation::{Phase, TalkPosition};

/// The saved state of a talk in progress.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Kept")]
pub struct SavedTalk {
    /// The talk's built-in name or file path.
    pub talk: String,
    /// Name of the current step.
    #[serde(rename = "beat")]
    pub step: String,
    /// Whether the run has played to the end of the step.
    pub is_at_step_end: bool,
    /// Whether the title slide is still showing.
    #[serde(default)]
    pub is_at_title: bool,
    /// Whether the speaker has left the talk.
    #[serde(default)]
    pub is_over: bool,
    /// Audience votes, keyed by the name of the step that asked the question.
    #[serde(default)]
    pub votes: BTreeMap<String, Votes>,
    /// When the talk started, in seconds since the Unix epoch. Set by the code that writes the
    /// file.
    #[serde(default)]
    pub began: u64,
    /// When the speaker reached the current step, in seconds since the Unix epoch.
    #[serde(default)]
    pub reached: u64,
}

impl SavedTalk {
    /// Finds the saved position in `talk`. The step is looked up by name, because the talk may have
    /// been edited since the state was saved.
    pub fn stop(&self, talk: &Talk) -> Option<TalkPosition> {
        let step = talk.slides.iter().position(|step| step.name == self.step)?;
        let phase = if self.is_at_title {
            Phase::Title
        } else if self.is_at_step_end {
            Phase::StepEnd
        } else {
            Phase::StepStart
        };
        let stop = TalkPosition { step_index: step, phase };
        // If the talk no longer pauses there, because a question was removed, take the next pause.
        talk.stops().find(|known| *known >= stop)
    }
}
