//! Generates a talk from an incident. For each event in the incident's timeline, the audience is
//! asked which failure class it belongs to.

use super::format::{Answer, Question, Talk, TalkStep};
use super::from_replay_or_lesson::{caption_step, empty_talk, single_run};
use crate::lab::incidents::scenario_reference::ScenarioRef;
use crate::lab::incidents::{Class, Incident, IncidentRun};
use crate::lab::session::service_samples::PERIOD;
use crate::sim::Span;

/// Failure classes used as wrong answers, each with an explanation of what it means.
const DISTRACTORS: [(Class, &str); 5] = [
    (Class::CrashStop, "that is a node halting permanently"),
    (Class::Omission, "that is a message that never arrives"),
    (Class::Byzantine, "that is a node sending false messages"),
    (Class::Partition, "that is running nodes losing contact"),
    (Class::Timing, "that is a correct but late response"),
];

/// Maximum number of an incident's hypothetical changes (what-ifs) that become discussion questions
/// on the handout.
const DISCUSSED_WHAT_IFS_MAX: usize = 3;

pub(crate) fn build_talk(incident: &'static Incident) -> Talk {
    let day = incident.actual_run();
    let (mut steps, mut previous) = (Vec::new(), 0);
    for (number, (step, at)) in day.timeline().into_iter().enumerate() {
        // Ask the audience for the event's failure class. Skip the question if the event happens at
        // the same time as the previous one, because the answer is then already on screen.
        let asks = (at > previous).then(|| class_question(&day, step, number)).flatten();
        let step = incident.step(step);
        let notes = format!("{} {}", step.details, step.why);
        let until = Some(Span(at as u64 * PERIOD.0));
        let begins = Span(previous as u64 * PERIOD.0);
        steps.push(TalkStep {
            asks,
            until,
            notes,
            ..caption_step(&step.id, begins, &format!("{}.", step.says))
        });
        previous = at;
    }
    let what_ifs = incident.what_ifs.iter().take(DISCUSSED_WHAT_IFS_MAX);
    let discussion = what_ifs.map(|what_if| {
        format!("What if: {} Which steps of the cascade would still happen?", what_if.says)
    });
    let words = incident.terms.0.clone();
    Talk {
        runs: vec![single_run(ScenarioRef::Incident(incident), incident.seed)],
        discussion: discussion.collect(),
        beats: steps,
        words,
        ..empty_talk(incident.title.clone(), incident.summary.clone())
    }
}

fn class_question(day: &IncidentRun, step: usize, number: usize) -> Option<Question> {
    let step = day.incident.step(step);
    let class = step.class?;
    let others =
        DISTRACTORS.iter().cycle().skip(number).filter(|(other, _)| *other != class).take(2);
    let mut answers: Vec<Answer> =
        others.map(|(other, means)| Answer::Wrong(other.title().into(), (*means).into())).collect();
    let right = Answer::Right(class.title().to_owned(), format!("its role: {}", step.role_title()));
    answers.insert(number % 3, right);
    Some(Question { question: format!("Next: {}. Which class is that?", step.says), answers })
}
