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
    /// Name of the current slide.
    #[serde(rename = "beat")]
    pub slide: String,
    /// Whether the run has played to the end of the slide.
    #[serde(rename = "stands")]
    pub is_at_slide_end: bool,
    /// Whether the title slide is still showing.
    #[serde(default, rename = "opens")]
    pub is_at_title: bool,
    /// Whether the speaker has left the talk.
    #[serde(default)]
    pub is_over: bool,
    /// Audience votes, keyed by the name of the slide that asked the question.
    #[serde(default)]
    pub votes: BTreeMap<String, Votes>,
    /// When the talk started, in seconds since the Unix epoch. Set by the code that writes the
    /// file.
    #[serde(default)]
    pub began: u64,
    /// When the speaker reached the current slide, in seconds since the Unix epoch.
    #[serde(default)]
    pub reached: u64,
}

impl SavedTalk {
    /// Finds the saved position in `talk`. The slide is looked up by name, because the talk may
    /// have been edited since the state was saved.
    pub fn stop(&self, talk: &Talk) -> Option<TalkPosition> {
        let slide = talk.slides.iter().position(|slide| slide.name == self.slide)?;
        let phase = if self.is_at_title {
            Phase::Title
        } else if self.is_at_slide_end {
            Phase::SlideEnd
        } else {
            Phase::SlideStart
        };
        let stop = TalkPosition { slide, phase };
        // If the talk no longer pauses there, because a question was removed, take the next pause.
        talk.stops().find(|known| *known >= stop)
    }
}
