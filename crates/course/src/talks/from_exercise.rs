//! Makes a talk of an exercise, with one slide for each question.

use faultlab_lab::Session;
use faultlab_lab::incidents::scenario_reference::ScenarioRef;
use faultlab_sim::Span;

use super::{Answer, Excerpt, Figure, Question, Run, Slide, Talk};
use crate::lessons::format::text_placeholders::PlaceholderValues;
use crate::lessons::{Exercise, ExerciseStep as Step, Input, LessonProgress, Tutor, format};

/// Shows the run before and after each question. Tasks between
/// the questions are completed with their first solution.
pub(super) fn of_exercise(exercise: &Exercise) -> Talk {
    let mut talk = Talk::new(exercise.title.clone(), exercise.goal.clone());
    talk.sources.clone_from(&exercise.sources);

    // Play the exercise from start to end. A question's slide lasts until the next question, so it
    // stays `pending` until then. `latest_session` is the run before the exercise last moved on,
    // because moving on may replace the run.
    let (mut tutor, mut session) = Tutor::begin(exercise.clone(), LessonProgress::default());
    let mut pending: Option<PendingQuestion> = None;
    let mut latest_session = session.clone();
    while !tutor.is_over() {
        let index = tutor.step_index();
        if let Step::Predict(question) | Step::Quiz(question) = &exercise.steps[index] {
            if let Some(previous) = pending {
                previous.add_to(&mut talk, &latest_session);
            }
            let poll = to_poll(question, &tutor, &session);
            pending = Some(PendingQuestion {
                name: question.name.clone(),
                poll,
                session: session.clone(),
            });
        }

        // Advance the exercise without a learner. `Input::Skip` applies the solution if the step is
        // a task, and fast-forwards if the run is playing.
        let _ = tutor.step(&mut session, Input::Skip);
        latest_session = session.clone();
        // If skipping did not end the exercise step, move on to the next one.
        if tutor.step_index() == index {
            let advanced = tutor.step(&mut session, Input::Next);
            if advanced.is_err() {
                break;
            }
        }
    }
    if let Some(last) = pending {
        last.add_to(&mut talk, &latest_session);
    }
    talk
}

/// A question whose slide ends only when the exercise asks the next one.
struct PendingQuestion {
    name: String,
    poll: Question,
    /// The run at the time of the question.
    session: Session,
}

impl PendingQuestion {
    /// Adds the slide and its run to the talk. It plays up to `latest`, unless the exercise has
    /// moved to another run since the question.
    fn add_to(self, talk: &mut Talk, latest: &Session) {
        let end = if is_continuation(latest, &self.session) { latest } else { &self.session };
        let name = format!("run-{}", talk.runs.len() + 1);
        let commands = end.commands().iter().map(|(at, command)| (at.0, command.clone())).collect();
        let scenario = ScenarioRef::Inline(Box::new(end.scenario().clone()));
        talk.runs.push(Run { name: name.clone(), commands, ..Run::new(scenario, end.seed()) });

        let played = Excerpt::between(Span(self.session.clock().0), Span(end.clock().0));
        let figure = Figure::Overview(Excerpt { run: name, ..played });
        let right_answer = self.poll.right().map_or("", |index| self.poll.answers[index].text());
        let slide = Slide::new(&self.name, right_answer, figure);
        talk.slides.push(Slide { poll: Some(self.poll), ..slide });
    }
}

/// Returns whether `later` is the same run as `earlier`, at the same or a later time.
fn is_continuation(later: &Session, earlier: &Session) -> bool {
    later.seed() == earlier.seed()
        && later.scenario().title == earlier.scenario().title
        && later.clock() >= earlier.clock()
        && later.commands().starts_with(earlier.commands())
}

/// Converts a question, filling the placeholders in its text with
/// values from the run.
fn to_poll(question: &format::Question, tutor: &Tutor, session: &Session) -> Question {
    let filling = PlaceholderValues {
        named_events: tutor.named_events(),
        seen: None,
        scenario: session.scenario(),
        seed: session.seed(),
    };
    let fill = |text: &str| filling.fill(text).0;

    let answers = question.options.iter().map(|option| match option.misconception() {
        Some(misconception) => Answer::Wrong(fill(option.text()), misconception.to_owned()),
        None => Answer::Right(fill(option.text()), String::new()),
    });
    Question { question: fill(&question.question), answers: answers.collect() }
}
