//! Generates a talk from an incident, which is a model of a real outage.
//!
//! For each event in the incident's timeline, the audience is asked which failure class it belongs
//! to. The talk ends with a *what-if*: a rerun with a change that might have prevented the outage.

use std::cmp::Ordering;

use faultlab_lab::incidents::scenario_reference::ScenarioRef;
use faultlab_lab::incidents::{Class, Incident, IncidentRun, Occurrence, Rerun, Statistic, Step};
use faultlab_lab::session::service_samples::PERIOD;
use faultlab_sim::Span;

use super::{Answer, Excerpt, Figure, Question, Run, Slide, Talk};

/// Failure classes used as wrong answers, each with an explanation of what it means.
const DISTRACTORS: [(Class, &str); 5] = [
    (Class::CrashStop, "that is a node halting permanently"),
    (Class::Omission, "that is a message that never arrives"),
    (Class::Byzantine, "that is a node sending false messages"),
    (Class::Partition, "that is running nodes losing contact"),
    (Class::Timing, "that is a correct but late response"),
];

/// Maximum number of what-ifs that become discussion questions on the handout.
const DISCUSSED_WHAT_IFS_MAX: usize = 3;

/// The name of the closing slide, and of its run.
const WHAT_IF_NAME: &str = "the what-if";

/// The answers to the closing question, from the smallest improvement to the largest.
const IMPROVEMENTS: [&str; 3] = ["No better", "Somewhat better", "More than ten times better"];

pub fn build_talk(incident: &'static Incident) -> Talk {
    let baseline = incident.actual_run();
    let mut slides = timeline_slides(&baseline);
    let mut runs = vec![Run::new(ScenarioRef::Incident(incident), incident.seed)];
    if let Some((run, slide)) = what_if_slide(&baseline) {
        runs.push(run);
        slides.push(slide);
    }

    let discussion = incident
        .what_ifs
        .iter()
        .take(DISCUSSED_WHAT_IFS_MAX)
        .map(|what_if| format!("{} Predict the result, and say why.", what_if.description()))
        .collect();
    Talk {
        runs,
        discussion,
        slides,
        terms: incident.terms.0.clone(),
        ..Talk::new(incident.title.clone(), incident.summary.clone())
    }
}

/// Builds one slide for each event of the timeline, which plays from the previous event to that
/// one. `baseline` is the run of the outage as it happened.
fn timeline_slides(baseline: &IncidentRun) -> Vec<Slide> {
    let mut slides = Vec::new();
    let mut start = Span::ZERO;
    for (index, Occurrence { step, sample }) in baseline.timeline().into_iter().enumerate() {
        let event = baseline.incident.step(step);
        // An incident is sampled once per `PERIOD`, so convert the sample index to a time.
        let end = Span(sample as u64 * PERIOD.0);
        // Skip the question if the event happens at the same time as the previous one, because the
        // answer is then already on screen.
        let question = if end > start { class_question(event, index) } else { None };
        let caption = if event.why.is_empty() { &event.details } else { &event.why };
        slides.push(Slide {
            poll: question,
            notes: format!("{} {}", event.details, event.why),
            ..Slide::new(&event.id, caption, Figure::Overview(Excerpt::between(start, end)))
        });
        start = end;
    }
    slides
}

/// Asks for the failure class of an event, if it has one. The event's `index` in the timeline
/// varies the two wrong answers and the position of the right one.
fn class_question(event: &Step, index: usize) -> Option<Question> {
    let class = event.class?;
    let mut answers: Vec<Answer> = DISTRACTORS
        .iter()
        .cycle()
        .skip(index)
        .filter(|(other, _)| *other != class)
        .take(2)
        .map(|(other, meaning)| Answer::Wrong(other.title().into(), (*meaning).into()))
        .collect();
    let role = format!("and its role is {}", event.role_title());
    // Rotate the right answer through the three positions.
    answers.insert(index % 3, Answer::Right(class.title().to_owned(), role));

    let question = format!("\"{}.\" Which failure class is this next step?", event.says);
    Some(Question { question, answers })
}

/// Builds the closing slide, in which the audience predicts the suggested what-if, and its run.
fn what_if_slide(baseline: &IncidentRun) -> Option<(Run, Slide)> {
    let incident = baseline.incident;
    let index = incident.what_ifs.iter().position(|what_if| what_if.suggested).unwrap_or(0);
    let description = incident.what_ifs.get(index)?.description();
    let scenario = incident.scenario_with(&[index]).ok()?;
    let rerun = Rerun::new(incident, scenario.clone(), incident.seed).finish();

    // A figure is a labelled statistic of the incident's run. Ask about the first one.
    let first_figure = incident.figures.iter().next();
    let question = first_figure.map(|(_, figure)| {
        prediction_question(&description, &figure.label, &figure.is, baseline, &rerun)
    });
    let whole_day = Excerpt::between(Span::ZERO, Span(incident.end().0));
    let figure = Figure::Overview(Excerpt { run: WHAT_IF_NAME.to_owned(), ..whole_day });
    let slide = Slide {
        poll: question,
        notes: description,
        ..Slide::new(WHAT_IF_NAME, &rerun.what_if_result(&[index]), figure)
    };
    let run = Run::new(ScenarioRef::Inline(Box::new(scenario)), incident.seed);
    Some((Run { name: WHAT_IF_NAME.to_owned(), ..run }, slide))
}

/// Asks how much a what-if improves a figure, such as the share of lost requests. Lower is better.
fn prediction_question(
    what_if: &str,
    label: &str,
    statistic: &Statistic,
    baseline: &IncidentRun,
    rerun: &IncidentRun,
) -> Question {
    let before = baseline.statistic(statistic);
    let after = rerun.statistic(statistic);
    // Each threshold that the rerun beats moves the right answer one place along `IMPROVEMENTS`.
    let thresholds = [before, before / 10.0];
    let right_index = thresholds.iter().filter(|threshold| after < **threshold).count();

    let before_text = baseline.statistic_text(statistic);
    let after_text = rerun.statistic_text(statistic);
    let answers =
        IMPROVEMENTS.into_iter().enumerate().map(|(index, text)| match index.cmp(&right_index) {
            Ordering::Less => Answer::Wrong(text.into(), "it does better than that".into()),
            Ordering::Equal => {
                Answer::Right(text.into(), format!("{after_text} instead of {before_text}"))
            }
            Ordering::Greater => Answer::Wrong(text.into(), "it does worse than that".into()),
        });
    Question {
        question: format!("{what_if} Predict \"{label}\" (baseline: {before_text})."),
        answers: answers.collect(),
    }
}
