//! Generates a talk from an incident. For each event in the incident's timeline, the audience is
//! asked which failure class it belongs to. The talk ends with a what-if.

use super::format::{Answer, Question, Run, Talk, TalkStep};
use super::from_replay_or_lesson::{caption_step, empty_talk, single_run};
use crate::incidents::scenario_reference::ScenarioRef;
use crate::incidents::{Class, Incident, IncidentRun, Occurrence, Rerun};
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
    for (number, Occurrence { step, sample: at }) in day.timeline().into_iter().enumerate() {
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
            ..caption_step(
                &step.id,
                begins,
                if step.why.is_empty() { &step.details } else { &step.why },
            )
        });
        previous = at;
    }
    let what_ifs = incident.what_ifs.iter().take(DISCUSSED_WHAT_IFS_MAX);
    let discussion = what_ifs
        .map(|what_if| format!("{} Predict the result, and say why.", what_if.description()));
    let mut runs = vec![single_run(ScenarioRef::Incident(incident), incident.seed)];
    if let Some((run, step)) = what_if_step(&day) {
        runs.push(run);
        steps.push(step);
    }
    let words = incident.terms.0.clone();
    Talk {
        runs,
        discussion: discussion.collect(),
        beats: steps,
        words,
        ..empty_talk(incident.title.clone(), incident.summary.clone())
    }
}

/// Builds the closing step, in which the audience predicts the suggested what-if, and its run.
fn what_if_step(baseline: &IncidentRun) -> Option<(Run, TalkStep)> {
    const NAME: &str = "the what-if";
    const CHANGES: [&str; 3] = ["No better", "Somewhat better", "More than ten times better"];
    let incident = baseline.incident;
    let index = incident.what_ifs.iter().position(|it| it.suggested).unwrap_or(0);
    let what_if = incident.what_ifs.get(index)?;
    let scenario = incident.scenario_with(&[index]).ok()?;
    let rerun = Rerun::new(incident, scenario.clone(), incident.seed).finish();
    let asks = incident.figures.iter().next().map(|(_, figure)| {
        let [before, after] = [baseline, &rerun].map(|run| run.statistic(&figure.is));
        let [from, to] = [baseline, &rerun].map(|run| run.statistic_text(&figure.is));
        let right = usize::from(after < before) + usize::from(after < before / 10.0);
        let answer = |(place, text): (usize, &str)| {
            if place == right {
                Answer::Right(text.into(), format!("{to} instead of {from}"))
            } else {
                Answer::Wrong(
                    text.into(),
                    format!("it does {} than that", if place < right { "better" } else { "worse" }),
                )
            }
        };
        let question =
            format!("{} Predict \"{}\" (baseline: {from}).", what_if.description(), figure.label);
        Question { question, answers: CHANGES.into_iter().enumerate().map(answer).collect() }
    });
    let step = TalkStep {
        run: NAME.to_owned(),
        asks,
        until: Some(Span(incident.end().0)),
        notes: what_if.description(),
        ..caption_step(NAME, Span::ZERO, &rerun.what_if_result(&[index]))
    };
    let run = single_run(ScenarioRef::Inline(Box::new(scenario)), incident.seed);
    Some((Run { name: NAME.to_owned(), ..run }, step))
}

fn class_question(day: &IncidentRun, step: usize, number: usize) -> Option<Question> {
    let step = day.incident.step(step);
    let class = step.class?;
    let others =
        DISTRACTORS.iter().cycle().skip(number).filter(|(other, _)| *other != class).take(2);
    let mut answers: Vec<Answer> =
        others.map(|(other, means)| Answer::Wrong(other.title().into(), (*means).into())).collect();
    let right =
        Answer::Right(class.title().to_owned(), format!("and its role is {}", step.role_title()));
    answers.insert(number % 3, right);
    Some(Question {
        question: format!("\"{}.\" Which failure class is this next step?", step.says),
        answers,
    })
}
