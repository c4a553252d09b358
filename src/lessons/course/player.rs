//! Leads a learner through the beats of a lesson, and keeps their answers.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::CourseLesson;
use super::claim::Claim;
use super::format::{Beat, Choice, Place, Step, Variant, path};
use super::markup::Phrase;
use super::picture::Picture;
use super::runs::{Run, Runs};
use crate::lab::parse::source_map::Step::{Field, Item};
use crate::lab::{Problem, Session};
use crate::lessons::meter::Meter;
use crate::lessons::progress::{Answer, LessonProgress};
use crate::lessons::tutor::Score;
use crate::sim::Span;

/// One beat as the learner has played it.
#[derive(Clone, Debug)]
pub(crate) struct Turn {
    pub place: Place,
    before: Runs,
    after: Runs,
    /// The motion of the latest moves. Never empty.
    pub frames: Vec<Picture>,
    /// The picture that the beat's own text is about.
    pub subject: Picture,
    /// The options or actions that were chosen, oldest first, each with whether it was right.
    pub chosen: Vec<(usize, bool)>,
    /// A move that did not work, which is a mistake in the lesson.
    pub problem: Option<Problem>,
    /// Such a move in the step's setup, which no choice makes good.
    setup_problem: Option<Problem>,
}

#[derive(Clone, Debug)]
pub(crate) struct Player {
    pub lesson: Arc<CourseLesson>,
    /// The beats so far. Never empty. They are shared, so that a copy of the player is cheap.
    turns: Vec<Arc<Turn>>,
    /// The index of the first turn's beat. A resumed lesson plays earlier ones only if the learner goes back.
    first: usize,
    /// Once it has stopped, the player is incomplete and must be discarded.
    pub meter: Meter,
    pub progress: LessonProgress,
    attempt: u32,
    /// The first answer to each decision of this attempt, which is the one that counts.
    answers: BTreeMap<String, Answer>,
    pub is_over: bool,
    /// Whether only the missed questions are being asked again. That is saved only at its end.
    is_retrying: bool,
}

/// Tells the meter how much time `runs` runs will simulate for some moves, after a new `setup` if any.
fn announce(
    meter: &Meter,
    lesson: &CourseLesson,
    runs: usize,
    setup: Option<&Step>,
    moves: &[String],
) {
    let setup = setup.and_then(|step| step.setup.as_deref()).unwrap_or_default();
    let each = lesson.length(setup).0 + lesson.length(moves).0;
    meter.expect_time(Span(each * runs.max(1) as u64));
}

impl Turn {
    /// Plays the beat with this index, which must start a run.
    fn start(lesson: &CourseLesson, index: usize, meter: &Meter) -> Arc<Turn> {
        let place = lesson.beats().nth(index).map_or((0, 0), |(place, _)| place);
        Arc::new(Turn::new(lesson, place, None, meter))
    }

    fn new(lesson: &CourseLesson, place: Place, previous: Option<&Turn>, meter: &Meter) -> Turn {
        let (index, beat) = place;
        let step = &lesson.steps[index];
        let moves = if let Beat::Say { play, .. } = &step.beats[beat] { &play[..] } else { &[] };
        let (mut after, problem) = match previous {
            Some(previous) if beat > 0 || step.setup.is_none() => {
                announce(meter, lesson, previous.after.runs.len(), None, moves);
                (previous.after.clone(), None)
            }
            _ => {
                announce(meter, lesson, step.runs.len(), Some(step), moves);
                Runs::new(lesson, step, &step.runs, meter)
            }
        };
        after.report_to(meter);
        if beat == 0 && previous.is_some() && step.setup.is_none() {
            after.begin_step();
        }
        let (frames, wrong) = after.play(lesson, step, moves, &path(place, &[Field("play")]));
        let setup_problem = problem.map(|it| it.under(&[Field("steps"), Item(index)]));
        let problem = setup_problem.clone().or(wrong);
        let subject = frames[frames.len() - 1].clone();
        Turn {
            place,
            before: after.clone(),
            after,
            frames,
            subject,
            chosen: Vec::new(),
            problem,
            setup_problem,
        }
    }

    /// Returns the first of the runs, before or after the choice that was played.
    pub fn session(&self, is_before: bool) -> &Session {
        &if is_before { &self.before } else { &self.after }.runs[0].session
    }

    /// Lists the runs with their titles, before or after the choice that was played.
    pub fn sessions(&self, is_before: bool) -> Vec<(String, Session)> {
        let runs = if is_before { &self.before } else { &self.after };
        runs.runs.iter().map(|run| (run.recorder.title.clone(), run.session.clone())).collect()
    }

    /// Lists every run, before and after the choice that was played.
    pub(super) fn runs(&self) -> impl Iterator<Item = &Run> {
        self.before.runs.iter().chain(&self.after.runs)
    }

    pub fn picture(&self) -> &Picture {
        &self.frames[self.frames.len() - 1]
    }
}

impl Player {
    /// Starts a lesson after the last decision that `progress` has from the current attempt. After a
    /// failed attempt, it starts on the last page, which offers the retry.
    pub fn resume(lesson: Arc<CourseLesson>, progress: LessonProgress) -> Player {
        Player::resume_with(lesson, progress, Meter::default())
    }

    pub fn resume_with(
        lesson: Arc<CourseLesson>,
        progress: LessonProgress,
        meter: Meter,
    ) -> Player {
        let (attempt, answers) = (progress.attempt(), progress.current_answers());
        let keys = lesson.beats().filter_map(|(place, beat)| Some((place, beat.key()?)));
        let last = keys.take_while(|(_, key)| answers.contains_key(key)).last().map(|it| it.0);
        let answered = lesson.beats().take_while(|(place, _)| Some(*place) <= last).count();
        let target = answered.min(lesson.beats().count() - 1);
        let first = lesson.start_of_run(target);
        meter.count_beats(0, target + 1 - first);
        let mut player = Player {
            turns: vec![Turn::start(&lesson, first, &meter)],
            first,
            meter,
            lesson,
            progress,
            attempt,
            answers,
            is_over: false,
            is_retrying: false,
        };
        player.replay_to(target);
        player.return_to_failure();
        player
    }

    /// Goes to the beat with this index, as the earlier answers have left it. Plays only the beats that
    /// share its run.
    fn replay_to(&mut self, target: usize) {
        let start = self.lesson.start_of_run(target);
        if !(start..=target).contains(&self.index()) {
            self.meter.count_beats(0, target + 1 - start);
            self.begin_at(start);
        }
        while self.index() < target && !self.meter.has_stopped() {
            self.meter.count_beats(self.index() + 1 - start, target + 1 - start);
            self.replay_answer();
        }
    }

    /// Forgets all turns, and begins with a beat that starts a run.
    fn begin_at(&mut self, index: usize) {
        self.turns = vec![Turn::start(&self.lesson, index, &self.meter)];
        self.first = index;
        self.is_over = false;
    }

    /// Returns the index of the current beat among all.
    fn index(&self) -> usize {
        self.first + self.turns.len() - 1
    }

    fn return_to_failure(&mut self) {
        let attempt = self.progress.finished;
        if attempt == 0 || self.progress.is_passed() || !self.answers.is_empty() {
            return;
        }
        let mut failed =
            Player { attempt, answers: self.progress.answers_of(attempt), ..self.clone() };
        // The lesson may have had other questions then.
        let is_answered = |it: &Beat| it.key().is_some_and(|key| failed.answers.contains_key(&key));
        if !failed.passes() && failed.missed().iter().all(|it| is_answered(it.0)) {
            failed.replay_to(self.lesson.beats().count() - 1);
            failed.replay_answer();
            *self = failed;
        }
    }

    /// Answers as before, without recording anything.
    fn answer_again(&mut self) {
        let progress = self.progress.clone();
        let answers = self.answers.clone();
        let given = self.beat().key().and_then(|key| answers.get(&key)?.choice);
        if let Some(index) = given {
            self.choose(index);
        }
        self.skip();
        self.progress = progress;
        self.answers = answers;
    }

    /// Like `answer_again`, and then goes on.
    fn replay_answer(&mut self) {
        self.answer_again();
        let reached = self.progress.reached;
        self.advance();
        self.progress.reached = reached;
    }

    /// Goes on with an edited lesson, as near to the same beat as it allows.
    pub fn revise(&mut self, lesson: Arc<CourseLesson>) {
        let place = self.turn().place;
        let target = lesson.beats().take_while(|(next, _)| *next <= place).count() - 1;
        self.lesson = lesson;
        self.begin_at(self.lesson.start_of_run(target));
        self.replay_to(target);
    }

    pub fn turn(&self) -> &Turn {
        &self.turns[self.turns.len() - 1]
    }

    /// Plays on to a beat with the right answers, and returns it with its own answer played.
    pub fn solved_turn(&mut self, index: usize) -> &Turn {
        if index < self.first || self.lesson.start_of_run(index) > self.index() + 1 {
            self.begin_at(self.lesson.start_of_run(index));
        }
        let start = self.index();
        loop {
            if index > start + 1 {
                self.meter.count_beats(self.index() - start, index + 1 - start);
            }
            if let Beat::Ask { options, .. } = self.beat() {
                self.choose(options.iter().position(Choice::is_right).unwrap_or(0));
            }
            self.skip();
            if index <= self.index() || self.is_over || self.meter.has_stopped() {
                return &self.turns[index.min(self.index()) - self.first];
            }
            self.next();
        }
    }

    pub fn step(&self) -> &Step {
        &self.lesson.steps[self.turn().place.0]
    }

    pub fn beat(&self) -> &Beat {
        &self.step().beats[self.turn().place.1]
    }

    /// Returns the number of this beat, from 1, and of all.
    pub fn position(&self) -> (usize, usize) {
        (self.index() + 1, self.lesson.beats().count())
    }

    pub fn following(&self) -> Option<Place> {
        self.lesson.beats().nth(self.index() + 1).map(|(place, _)| place)
    }

    /// Returns the first of the runs.
    pub fn session(&self) -> &Session {
        self.turn().session(false)
    }

    pub fn text(&self) -> Phrase {
        Phrase::of_two(self.beat().texts(), &self.turn().subject).0
    }

    /// Returns the reply to the latest choice, and whether that was right.
    pub fn reply(&self) -> Option<(Phrase, bool)> {
        let (index, is_right) = *self.turn().chosen.last()?;
        Some((Phrase::of(self.beat().choices()[index].1, self.turn().picture()), is_right))
    }

    /// Returns whether the learner has yet to answer the question or solve the task.
    pub fn is_open(&self) -> bool {
        match (self.beat(), self.turn().chosen.last()) {
            (Beat::Say { .. }, _) | (Beat::Ask { .. }, Some(_)) => false,
            // A task without a solution must not trap the learner.
            (beat, Some((_, is_right))) => {
                !is_right
                    && (0..beat.choices().len())
                        .any(|it| !self.turn().chosen.contains(&(it, false)))
            }
            (_, None) => true,
        }
    }

    fn record(&mut self, answer: Answer) {
        let Some(key) = self.beat().key() else { return };
        if !self.is_retrying {
            self.progress.lesson = self.lesson.outline_hash();
            // A wrong action is an experiment, and no reason for a review.
            let right = answer.right || matches!(self.beat(), Beat::Try { .. });
            self.progress.record_answer(self.attempt, &key, &Answer { right, ..answer.clone() });
        }
        self.answers.entry(key).or_insert(answer);
    }

    /// Plays a choice out. Returns whether it is right.
    fn play(&mut self, index: usize) -> bool {
        let (lesson, last) = (self.lesson.clone(), self.turns.len() - 1);
        let turn = Arc::make_mut(&mut self.turns[last]);
        let step = &lesson.steps[turn.place.0];
        let (beat, mut problem) = (&step.beats[turn.place.1], None);
        turn.after.clone_from(&turn.before);
        turn.after.report_to(&self.meter);
        let (moves, inside) = match beat {
            Beat::Try { actions, .. } => {
                let it = &actions[index];
                if !it.with.is_empty() || it.scenario.is_some() {
                    let run = Variant {
                        with: it.with.clone(),
                        scenario: it.scenario.clone(),
                        ..Variant::default()
                    };
                    announce(&self.meter, &lesson, 1, Some(step), &it.play);
                    (turn.after, problem) = Runs::new(&lesson, step, &[run], &self.meter);
                } else {
                    announce(&self.meter, &lesson, turn.after.runs.len(), None, &it.play);
                }
                (&it.play, [&beat.choice_path(index)[..], &[Field("play")]].concat())
            }
            Beat::Ask { play, .. } | Beat::Say { play, .. } => {
                announce(&self.meter, &lesson, turn.after.runs.len(), None, play);
                (play, vec![Field("play")])
            }
        };
        (turn.frames, turn.problem) =
            turn.after.play(&lesson, step, moves, &path(turn.place, &inside));
        turn.problem = problem
            .map(|it| it.under(&[Field("steps"), Item(turn.place.0)]))
            .or(turn.setup_problem.clone())
            .or(turn.problem.take());
        let is_right = match beat {
            Beat::Try { goal, .. } => Claim::all(goal).iter().all(|it| it.holds(turn.picture())),
            Beat::Ask { options, .. } => options[index].is_right(),
            Beat::Say { .. } => true,
        };
        turn.chosen.push((index, is_right));
        is_right
    }

    pub fn choose(&mut self, index: usize) {
        // A solved task stays open to the other actions, since each has something to show.
        let is_allowed = self.is_open() || matches!(self.beat(), Beat::Try { .. });
        if is_allowed && !self.is_over && index < self.beat().choices().len() {
            let right = self.play(index);
            self.record(Answer { choice: Some(index), right, ..Answer::default() });
        }
    }

    /// Plays the right answer for the learner, which counts as skipped.
    pub fn skip(&mut self) {
        if !self.is_open() {
            return;
        }
        self.record(Answer::default());
        let count = self.beat().choices().len();
        for index in 0..count {
            if matches!(self.beat(), Beat::Ask { options, .. } if !options[index].is_right()) {
                continue;
            }
            let mut trial = self.clone();
            if trial.play(index) {
                *self = trial;
                return;
            }
        }
        for index in 0..count {
            self.play(index);
        }
    }

    /// Goes to the next beat or to the end, unless the learner has yet to decide.
    pub fn next(&mut self) {
        self.progress.lesson = self.lesson.outline_hash();
        self.advance();
        if self.is_retrying {
            self.go_to_open_question();
        }
        // Going back from the last page does not begin another attempt.
        if self.is_over && self.progress.finished < self.attempt {
            for (key, answer) in self.answers.iter().filter(|_| self.is_retrying) {
                self.progress.record_answer(self.attempt, key, answer);
            }
            self.progress.record_result(self.passes());
        }
    }

    fn go_to_open_question(&mut self) {
        let is_open = |it: &Player| {
            it.beat().is_scored()
                && it.beat().key().is_some_and(|key| !it.answers.contains_key(&key))
        };
        while !self.is_over && !is_open(self) && !self.meter.has_stopped() {
            self.replay_answer();
        }
    }

    /// Lists the questions that count and were not answered correctly, each with the option chosen.
    pub fn missed(&self) -> Vec<(&Beat, Option<usize>)> {
        let scored = self.lesson.beats().map(|it| it.1).filter(|it| it.is_scored());
        let answered = scored.map(|beat| (beat, beat.key().and_then(|it| self.answers.get(&it))));
        let wrong = answered.filter(|(_, answer)| answer.is_none_or(|it| !it.right));
        wrong.map(|(beat, answer)| (beat, answer.and_then(|it| it.choice))).collect()
    }

    /// Begins another attempt, which keeps the right answers and asks only the missed questions.
    pub fn retry_missed(&mut self) {
        let missed: Vec<String> = self.missed().iter().filter_map(|it| it.0.key()).collect();
        self.answers.retain(|key, _| !missed.contains(key));
        (self.attempt, self.is_retrying) = (self.progress.attempt(), true);
        self.rewind();
        self.go_to_open_question();
    }

    /// Goes back to the first beat. The first answers still count.
    pub fn rewind(&mut self) {
        self.begin_at(0);
    }

    /// Begins another attempt from the first beat.
    pub fn start_over(&mut self) {
        (self.attempt, self.is_retrying) = (self.progress.attempt(), false);
        self.answers.clear();
        self.rewind();
    }

    /// Returns the number of right answers by which the attempt falls short of the pass mark.
    pub fn shortfall(&self) -> usize {
        self.lesson.pass_mark().saturating_sub(self.score().right)
    }

    /// Returns the number of right answers in a row with which the attempt's `retry` ends so far.
    pub fn streak(&self) -> usize {
        self.progress.retry_results(self.attempt).into_iter().rev().take_while(|it| *it).count()
    }

    /// Returns the number of questions that have been answered in the attempt's retry.
    pub fn retry_answers(&self) -> usize {
        self.progress.retry_results(self.attempt).len()
    }

    pub fn record_retry(&mut self, is_right: bool) {
        self.progress.record_retry(self.attempt, is_right);
        if self.passes() {
            self.progress.keep_pass();
        }
    }

    fn advance(&mut self) {
        // What follows a task starts from its solution, even if another action was tried after it.
        if let Some(&(solution, _)) = self.turn().chosen.iter().rfind(|it| it.1)
            && self.turn().chosen.last().is_some_and(|it| !it.1)
        {
            self.play(solution);
        }
        if self.is_open() || self.is_over {
            return;
        }
        match self.following() {
            Some(place) => {
                let turn = Turn::new(&self.lesson, place, Some(self.turn()), &self.meter);
                self.turns.push(Arc::new(turn));
            }
            None => self.is_over = true,
        }
        self.progress.reached = self.progress.reached.max(self.index());
    }

    /// Returns whether the learner may go on.
    pub fn may_go_on(&self) -> bool {
        !self.is_open() || self.turn().chosen.iter().any(|it| it.1)
    }

    /// Returns whether there was a beat to go back to.
    pub fn back(&mut self) -> bool {
        if self.is_over {
            self.is_over = false;
        } else if self.turns.len() > 1 {
            self.turns.pop();
        } else if self.first > 0 {
            self.replay_to(self.first - 1);
            self.answer_again();
        } else {
            return false;
        }
        true
    }

    pub fn score(&self) -> Score {
        let keys = self.lesson.beats().filter(|it| it.1.is_scored()).filter_map(|it| it.1.key());
        let results: Vec<_> =
            keys.map(|key| self.answers.get(&key).is_some_and(|it| it.right)).collect();
        Score { right: results.iter().filter(|it| **it).count(), asked: results.len() }
    }

    pub fn passes(&self) -> bool {
        self.streak() >= self.shortfall()
    }

    /// Calls `visit` with each beat, before and after each of its choices. Goes on from the right one.
    pub fn visit_all(lesson: Arc<CourseLesson>, visit: &mut dyn FnMut(&Player, &[Player])) {
        let mut player = Player::resume(lesson, LessonProgress::default());
        while !player.is_over {
            let choose = |index| {
                let mut player = player.clone();
                player.choose(index);
                player
            };
            let mut outcomes: Vec<_> = (0..player.beat().choices().len()).map(choose).collect();
            visit(&player, &outcomes);
            match outcomes.iter().position(|it| it.turn().chosen[0].1) {
                Some(right) => player = outcomes.swap_remove(right),
                None => player.skip(),
            }
            player.next();
        }
    }
}
