//! Times the frames of a motion. A time is in microseconds since the motion's sentence appeared.

use crate::lessons::course::picture::Picture;

/// The time to read the start of a sentence before its motion begins.
pub(crate) const LEAD_US: u64 = 1_200_000;
pub(crate) const FRAME_US: u64 = 500_000;
/// A motion of many frames is sped up to take no longer than this.
const MOTION_US_MAX: u64 = 4_000_000;
/// A message covers its way in this part of a frame, in percent. Then its effect is shown.
const FLIGHT: u16 = 70;

fn frame_us(frames: &[Picture]) -> u64 {
    FRAME_US.min(MOTION_US_MAX / frames.len() as u64)
}

/// Lists the last moment of each frame.
pub(crate) fn frame_ends(frames: &[Picture]) -> Vec<u64> {
    (0..frames.len() as u64).map(|it| LEAD_US + it * frame_us(frames) - 1).collect()
}

/// Returns the time at which the last frame is in place.
pub(crate) fn end_us(frames: &[Picture]) -> u64 {
    LEAD_US + (frames.len() as u64 - 1) * frame_us(frames)
}

/// Returns the picture at a time or at rest, and how far its newest message has got in percent.
pub(crate) fn frame(frames: &[Picture], played_us: Option<u64>) -> (Picture, u16) {
    let Some(time) = played_us.filter(|it| *it < end_us(frames)) else {
        return (frames[frames.len() - 1].clone(), 100);
    };
    let Some(time) = time.checked_sub(LEAD_US) else { return (frames[0].clone(), 100) };
    let (index, percent) = (
        (time / frame_us(frames)) as usize,
        (time % frame_us(frames) * 100 / frame_us(frames)) as u16,
    );
    let (mut before, next) = (frames[index].clone(), &frames[index + 1]);
    if let ([old], [new], ..FLIGHT) = (&mut before.scenes[..], &next.scenes[..], percent)
        && let (Some(old), Some(new)) = (&mut old.rows, &new.rows)
        && let Some(sent) = new.get(old.len()).filter(|it| !it.to.is_empty())
    {
        old.push(sent.clone());
        return (before, percent * 100 / FLIGHT);
    }
    (next.clone(), 100)
}
