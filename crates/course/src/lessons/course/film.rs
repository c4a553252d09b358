//! Records a part of any run, such as the user's own in the lab, as an animation in a lesson's
//! style.
//!
//! A lesson's step supplies the *cast*, which lists what to draw. The cast is read after each
//! event.

use faultlab_lab::{Seek, Session};
use faultlab_sim::{FaultId, Instant};

use super::Lesson;
use super::format::Step;
use super::picture::Picture;
use super::recorder::Recorder;
use super::runs::frames;
use super::values::Vocabulary;

/// Lists the run's faults so far that the lesson has a name for.
fn named_faults(lesson: &Lesson, session: &Session) -> Vec<(String, FaultId)> {
    let mut named = Vec::new();
    for (fault, _) in session.faults() {
        if let Some((name, _)) = lesson.faults.iter().find(|(_, spec)| **spec == fault.spec) {
            named.push((name.clone(), fault.id));
        }
    }
    named
}

/// Returns the frames from `start` to the run's present, with the cast of `step`.
pub fn record(lesson: &Lesson, step: &Step, run: &Session, start: Instant) -> Vec<Picture> {
    let mut session = run.clone();
    session.seek(Seek::Time(start));
    let vocabulary = Vocabulary::new(&session, lesson.faults.keys().cloned().collect());
    let mut recorder = Recorder::new(String::new(), vocabulary);
    recorder.faults = named_faults(lesson, &session);

    // Let the recorder take in everything before `start`, and then mark that as old, so that its
    // messages do not appear as new in the first frame.
    recorder.capture(&session, step, None);
    recorder.begin_moves();

    let mut scenes = vec![recorder.capture(&session, step, None)];
    while session.position().steps < run.position().steps {
        let has_stepped = session.step();
        if !has_stepped {
            break;
        }
        recorder.faults = named_faults(lesson, &session);
        scenes.push(recorder.capture(&session, step, None));
        scenes.dedup();
    }
    frames(step, &[scenes])
}
