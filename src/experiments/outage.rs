//! What became of Facebook's users on 4 October 2021, and what would have become of them had one
//! thing been otherwise.
//!
//! Each trial plays the scenario `facebook-2021`, in which a second stands for a minute, and each
//! change plays the same seeds. What is counted are calls of users: no rule of the scenario reads
//! these figures.

use std::ops::ControlFlow;

use crate::lab::{Incident, Names, Scenario, Trial, embedded, read_scenario, setting};
use crate::sim::client::Sample as Attempt;
use crate::sim::{Address, ClientNote, Instant, Keep, Note, Outcome, Record, Span, What};

use super::parameter::Settings;
use super::table::{Cell, Row};
use super::trials::spread;
use super::{Experiment, Measured, Trials};

/// The experiment.
pub const EXPERIMENT: Experiment = Experiment {
    name: "facebook-2021",
    title: "the impact of Facebook's outage of 4 October 2021, and of possible mitigations",
    parameters: &[],
    trials: 10,
    measure,
};

/// The scenario that is played.
pub const SCENARIO: &str = "facebook-2021";

/// What the run is called in which nothing is otherwise.
const AS_IT_WAS: &str = "as it happened";

/// When the command is given; what was before is how things usually are.
const COMMAND: usize = 8;
/// In how many seconds of the run calls are counted together.
const WINDOW: usize = 5;
/// For how many seconds an answer is still worth something.
const PATIENCE: usize = 5;
/// From when to when the resolvers' load is taken: names are gone, and people still try.
const PLATEAU: std::ops::Range<usize> = 120..240;

/// What is counted in one second of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Second {
    /// Calls that began in it, and those of them that were answered before people gave up.
    calls: u64,
    served: u64,
    /// Attempts to get a name, and those that got one.
    asked: u64,
    named: u64,
}

/// What one run came to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Course {
    seconds: Vec<Second>,
    /// When everything was undone.
    undone: Option<usize>,
    /// Whether the data centres could not bear those who came back then.
    overrun: bool,
}

fn measure(_: &Settings, trials: &Trials) -> Result<Measured, String> {
    let text = embedded::find(SCENARIO).expect("it is built in");
    let scenario = read_scenario(SCENARIO, text).expect("a test reads it");
    let changes = &Incident::find(SCENARIO).expect("it is built in").changes;
    let mut changed = vec![scenario.clone()];
    for change in changes {
        changed.push(setting::set(&scenario, &change.set).map_err(|wrong| wrong.to_string())?);
    }
    let count = trials.count as usize;
    let courses = spread(count * changed.len(), trials.threads, |piece| {
        Course::of(&changed[piece / count], trials.seed_of((piece % count) as u64))
    });
    let names = std::iter::once(AS_IT_WAS).chain(changes.iter().map(|change| change.name.as_str()));
    let rows = names.zip(courses.chunks(count)).map(|(name, runs)| row(name, runs));
    Ok(Measured { rows: rows.collect(), published: None })
}

fn row(name: &str, runs: &[Course]) -> Row {
    let sorted = |of: &dyn Fn(&Course) -> f64| {
        let mut all: Vec<f64> = runs.iter().map(of).collect();
        all.sort_by(f64::total_cmp);
        all
    };
    let middle = |all: &[f64]| Cell::Number(all[all.len() / 2]);
    let lost = sorted(&Course::lost_percent);
    let dips = runs.iter().filter(|run| run.overrun).count();
    Row(vec![
        ("change", Cell::Text(name.to_owned())),
        ("lost_percent", middle(&lost)),
        ("lost_least", Cell::Number(lost[0])),
        ("lost_most", Cell::Number(lost[lost.len() - 1])),
        ("names_gone_min", middle(&sorted(&|run| run.names_gone() as f64))),
        ("served_after_min", middle(&sorted(&|run| run.served_after() as f64))),
        ("second_dip_percent", Cell::Number(100.0 * dips as f64 / runs.len() as f64)),
        ("resolver_load", middle(&sorted(&Course::load))),
    ])
}

impl Course {
    /// Plays a run and counts.
    pub fn of(scenario: &Scenario, seed: u64) -> Course {
        let names = Names::of(scenario);
        let resolvers = names.find("resolver");
        let mut course = Course::default();
        let mut begun: Vec<usize> = Vec::new();
        let mut trial = Trial::new(scenario, seed, Keep::Milestones);
        trial.run(Instant(scenario.until.0), |record, _| {
            let second = (record.at.0 / Span::secs(1).0) as usize;
            course.count(record, second, &resolvers, &mut begun);
            ControlFlow::Continue(())
        });
        course
    }

    fn count(
        &mut self,
        record: &Record,
        second: usize,
        resolvers: &[Address],
        begun: &mut Vec<usize>,
    ) {
        if self.seconds.len() <= second {
            self.seconds.resize(second + 1, Second::default());
        }
        match record.what {
            What::Client(ClientNote::Called { call, .. }) => {
                begun.resize(begun.len().max(call.serial as usize + 1), 0);
                begun[call.serial as usize] = second;
                self.seconds[second].calls += 1;
            }
            What::Client(ClientNote::Returned { call, outcome, .. })
                if !matches!(outcome, Outcome::Refused | Outcome::Busy) =>
            {
                let since = begun[call.serial as usize];
                self.seconds[since].served += u64::from(second - since <= PATIENCE);
            }
            What::Client(ClientNote::Saw(Attempt { node, answered, .. }))
                if resolvers.contains(&node) =>
            {
                self.seconds[second].asked += 1;
                self.seconds[second].named += u64::from(answered);
            }
            What::Noted(Note::Repairs) => self.undone = self.undone.or(Some(second)),
            What::Noted(Note::Overloaded { .. }) => self.overrun |= self.undone.is_some(),
            _ => {}
        }
    }

    /// Returns what share of the calls got no answer.
    fn lost_percent(&self) -> f64 {
        let sum = |of: fn(&Second) -> u64| self.seconds.iter().map(of).sum::<u64>() as f64;
        100.0 - 100.0 * sum(|second| second.served) / sum(|second| second.calls).max(1.0)
    }

    /// Returns for how long most who asked for a name got none.
    fn names_gone(&self) -> usize {
        self.seconds.iter().filter(|second| second.named * 2 < second.asked).count()
    }

    /// Lists the share of calls that were served, window after window.
    fn shares(&self) -> impl DoubleEndedIterator<Item = (usize, f64)> + ExactSizeIterator {
        self.seconds.chunks_exact(WINDOW).enumerate().map(|(window, seconds)| {
            let sum = |of: fn(&Second) -> u64| seconds.iter().map(of).sum::<u64>() as f64;
            let share = sum(|second| second.served) / sum(|second| second.calls).max(1.0);
            (window * WINDOW, share)
        })
    }

    /// Returns after what time nine of ten users are served for good; 0 where they always were.
    fn served_after(&self) -> usize {
        let last = self.shares().rev().find(|(_, share)| *share < 0.9);
        last.map_or(0, |(second, _)| (second + WINDOW).saturating_sub(COMMAND))
    }

    /// Returns how many times as often as usual resolvers are asked while names are gone.
    fn load(&self) -> f64 {
        let mean = |seconds: &[Second]| {
            seconds.iter().map(|second| second.asked).sum::<u64>() as f64 / seconds.len() as f64
        };
        if self.seconds.len() < PLATEAU.end {
            return 0.0;
        }
        mean(&self.seconds[PLATEAU]) / mean(&self.seconds[..COMMAND]).max(0.1)
    }
}
