//! Turns a scenario's script into animated pictures, from which a talk makes its slides.
//!
//! A `Cursor` plays the script one *action* at a time. Take a line that sends a client's write,
//! followed by a *rule* that drops one of the messages that it causes. Together they are one
//! action. The action becomes a `Segment`, which is the content of one slide. If the rule has a
//! caption, the dropped message gets a second segment.
//!
//! Pictures cost far more than the run itself. So `ScriptRun::segments` first lists the segments
//! with few pictures, and `ScriptRun::frames` records a segment only when it is shown.

use faultlab_lab::trace_queries::exchanges::EntryKind;
use faultlab_lab::{Scenario, Session};
use faultlab_sim::script::{Interception, Sentence};
use faultlab_sim::{Address, FaultId, ProcessState};

use super::picture::{Picture, Row, Scene};
use super::script_cursor::{Action, Cursor, Detail};

/// The number of actions between two saved states, from which an earlier segment is recorded again.
const CHECKPOINT_ACTIONS: usize = 16;

/// The script line, injected fault or changed switch that a segment shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    Line(Sentence),
    Fault(FaultId),
    Switch(&'static str, bool),
}

#[derive(Clone, Debug)]
pub struct Segment {
    pub(crate) subject: Subject,
    /// The script's own words for it, if it has any.
    pub(crate) caption: String,
    /// What the fault that it injects or heals has done by then.
    pub(crate) effect: String,
    /// The index of its action, which the segments of that action's rules share.
    action: usize,
    /// Set if the segment shows a single picture, and not an animation.
    still: Option<Still>,
}

/// A segment that only shows the last picture of its action.
#[derive(Clone, Debug)]
enum Still {
    /// The picture as it is.
    Whole,
    /// The picture with only the effect of this rule marked as new.
    EffectOf(Sentence),
}

impl Segment {
    /// Returns a segment that shows only the last picture of this one.
    pub(crate) fn end(&self) -> Segment {
        Segment { still: self.still.clone().or(Some(Still::Whole)), ..self.clone() }
    }
}

/// Returns whether a row shows what a rule did.
fn is_effect(rule: &Sentence, row: &Row, scene: &Scene) -> bool {
    let actor_matches = |actor: usize, wanted: Option<Address>| {
        wanted.is_none_or(|address| scene.actors[actor].id == address.to_string())
    };
    match rule {
        Sentence::Intercept(Interception::Drop, pattern) => {
            actor_matches(row.from, pattern.from)
                && row.to.iter().any(|(to, loss)| loss.is_some() && actor_matches(*to, pattern.to))
        }
        Sentence::CrashAfter { node, .. } => {
            row.what == EntryKind::ProcessState(ProcessState::Down)
                && actor_matches(row.from, Some(*node))
        }
        _ => false,
    }
}

/// Leaves only the rows that show what a rule did marked as new. Returns whether there are any.
fn mark_effect(rule: &Sentence, picture: &mut Picture) -> bool {
    let scene = picture.scenes[0].clone();
    let rows = picture.scenes[0].rows.get_or_insert_default();
    for row in rows.iter_mut() {
        row.is_new &= is_effect(rule, row, &scene);
    }
    rows.iter().any(|row| row.is_new)
}

const fn is_start(subject: &Subject) -> bool {
    matches!(subject, Subject::Line(Sentence::Start { .. }))
}

fn join_captions(first: &str, second: &str) -> String {
    format!("{first} {second}").trim().to_owned()
}

impl Cursor {
    /// Makes the segments of the action that has just been played: its own, and those of its rules.
    fn segments_of(&self, action: Action) -> Vec<Segment> {
        let action_index = self.actions_played - 1;
        let mut segments = vec![Segment {
            effect: self.effect(&action.subject).unwrap_or_default(),
            subject: action.subject,
            caption: action.caption,
            action: action_index,
            still: None,
        }];

        // A rule with a caption gets a segment of its own, which marks its effect. If the effect is
        // not visible, its caption joins the action's caption.
        for rule in action.rules {
            let caption = self.caption(&rule);
            let mut last_frame = action.frames[action.frames.len() - 1].clone();
            let has_visible_effect = mark_effect(&rule.sentence, &mut last_frame);
            if has_visible_effect && !caption.is_empty() {
                segments.push(Segment {
                    subject: Subject::Line(rule.sentence.clone()),
                    caption,
                    effect: String::new(),
                    action: action_index,
                    still: Some(Still::EffectOf(rule.sentence)),
                });
            } else {
                segments[0].caption = join_captions(&segments[0].caption, &caption);
            }
        }
        segments
    }
}

/// The frames of an action, and the state after it.
#[derive(Debug)]
struct RecordedAction {
    cursor: Cursor,
    frames: Vec<Picture>,
}

/// The run of a script, from which any segment can be recorded.
#[derive(Debug)]
pub(crate) struct ScriptRun {
    /// The state before every `CHECKPOINT_ACTIONS`th action, as far as it is known. Never empty.
    checkpoints: Vec<Cursor>,
    latest: Option<RecordedAction>,
}

impl ScriptRun {
    pub(crate) fn new(scenario: &Scenario, seed: u64) -> ScriptRun {
        ScriptRun { checkpoints: vec![Cursor::new(scenario, seed)], latest: None }
    }

    /// Lists the segments. Also returns the run at their end.
    pub(crate) fn segments(&self) -> (Vec<Segment>, Session) {
        let mut cursor = self.checkpoints[0].clone();
        cursor.detail = Detail::Rules;

        let mut segments: Vec<Segment> = Vec::new();
        while let Some(mut action) = cursor.next_action() {
            // The lines that set the nodes up make one slide.
            if let Some(previous) = segments.last()
                && is_start(&previous.subject)
                && is_start(&action.subject)
            {
                action.caption = join_captions(&previous.caption, &action.caption);
                segments.pop();
            }
            segments.extend(cursor.segments_of(action));
        }
        (segments, cursor.session)
    }

    /// Records the action with this index, starting from the nearest known state before it.
    fn record_action(&mut self, index: usize) -> RecordedAction {
        let nearest = (index / CHECKPOINT_ACTIONS).min(self.checkpoints.len() - 1);
        let checkpoint = &self.checkpoints[nearest];
        let on_the_way = checkpoint.actions_played..=index;
        // Reuse the latest recording if it is of this action, or continue from it if it lies
        // between the checkpoint and this action.
        let mut cursor = match self.latest.take() {
            Some(latest) if latest.cursor.actions_played == index + 1 => return latest,
            Some(latest) if on_the_way.contains(&latest.cursor.actions_played) => latest.cursor,
            _ => checkpoint.clone(),
        };

        loop {
            if cursor.actions_played == self.checkpoints.len() * CHECKPOINT_ACTIONS {
                self.checkpoints.push(cursor.clone());
            }
            let is_wanted = cursor.actions_played == index;
            cursor.detail = if is_wanted { Detail::Motion } else { Detail::End };
            let action = cursor.next_action().expect("the same run has listed this segment");
            if is_wanted {
                return RecordedAction { cursor, frames: action.frames };
            }
        }
    }

    /// Records one of the `segments`. Returns at least one frame, and the run at its end.
    pub(crate) fn frames(&mut self, segment: &Segment) -> (Vec<Picture>, Session) {
        let recorded = self.record_action(segment.action);
        let recorded = self.latest.insert(recorded);

        let first_frame = if segment.still.is_some() { recorded.frames.len() - 1 } else { 0 };
        let mut frames = recorded.frames[first_frame..].to_vec();
        if let Some(Still::EffectOf(rule)) = &segment.still {
            mark_effect(rule, &mut frames[0]);
        }
        (frames, recorded.cursor.session.clone())
    }
}
