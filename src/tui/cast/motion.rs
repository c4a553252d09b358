//! Times the animation of a lesson's picture.
//!
//! An animation is a list of frames that plays beside one sentence. Times are in microseconds since
//! that sentence appeared.
//!
//! ```text
//! 0         LEAD_US           + frame_us        + 2 * frame_us
//! | frame 0 | flight, frame 1 | flight, frame 2 | ...
//! ```
//!
//! During a *flight*, the previous frame is still shown, with the next frame's new message
//! travelling across it. A scene's `rows` are its messages and its other events, in order.

use faultlab_course::lessons::course::picture::Picture;

/// The time to read the start of a sentence before its animation begins.
pub(crate) const LEAD_US: u64 = 1_200_000;
pub(crate) const FRAME_US: u64 = 500_000;
/// An animation with many frames is sped up to take no longer than this.
const ANIMATION_US_MAX: u64 = 4_000_000;
/// A message travels for this part of a frame. Then its effect is shown.
const FLIGHT_PERCENT: u16 = 70;

/// Returns the picture to show after `played_us`, and how far its newest message has travelled, in
/// percent. Without a time, it returns the last frame.
pub(crate) fn frame(frames: &[Picture], played_us: Option<u64>) -> (Picture, u16) {
    let Some(played_us) = played_us.filter(|time| *time < end_us(frames)) else {
        return (frames[frames.len() - 1].clone(), 100);
    };
    let Some(moving_us) = played_us.checked_sub(LEAD_US) else { return (frames[0].clone(), 100) };

    let frame_us = frame_us(frames);
    let index = (moving_us / frame_us) as usize;
    let frame_percent = (moving_us % frame_us * 100 / frame_us) as u16;
    let next = &frames[index + 1];
    if frame_percent < FLIGHT_PERCENT
        && let Some(picture) = with_next_message(&frames[index], next)
    {
        return (picture, frame_percent * 100 / FLIGHT_PERCENT);
    }
    (next.clone(), 100)
}

/// Returns `current` with the message that `next` adds to it, but without that message's effect.
/// Returns `None` if `next` adds no message, or if the pictures show several runs.
fn with_next_message(current: &Picture, next: &Picture) -> Option<Picture> {
    let [current_scene] = &current.scenes[..] else { return None };
    let [next_scene] = &next.scenes[..] else { return None };
    let rows_so_far = current_scene.rows.as_ref()?.len();
    let added_row = next_scene.rows.as_ref()?.get(rows_so_far)?;
    let is_message = !added_row.to.is_empty();
    if !is_message {
        return None;
    }

    let mut picture = current.clone();
    picture.scenes[0].rows.as_mut()?.push(added_row.clone());
    Some(picture)
}

/// Lists the last microsecond at which each frame is shown. Frame 0 ends with the lead time.
pub(crate) fn frame_ends(frames: &[Picture]) -> Vec<u64> {
    (0..frames.len() as u64).map(|index| LEAD_US + index * frame_us(frames) - 1).collect()
}

/// Returns the time at which the last frame is in place.
pub(crate) fn end_us(frames: &[Picture]) -> u64 {
    LEAD_US + (frames.len() as u64 - 1) * frame_us(frames)
}

fn frame_us(frames: &[Picture]) -> u64 {
    FRAME_US.min(ANIMATION_US_MAX / frames.len() as u64)
}
