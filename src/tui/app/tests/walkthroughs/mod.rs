//! Plays faults and repairs in real time, and holds their steps, verdicts and lanes to the raw
//! trace.
//!
//! With `--nocapture`, the sweeps print each walkthrough, and how many runs have steps.

mod cases;
mod evidence;
mod steps;
mod verdicts;

use faultlab_analysis::narration::walkthrough::{Fact, wording};
use faultlab_lab::assessment::Assessment;
use faultlab_sim::rng::mix;
use faultlab_support::share;

use super::stage::Screen;
use super::{Run, Tally, all_variants, default_variants, in_every_protocol};
use crate::tui::overview::focus::Progress;
use crate::tui::overview::headline::{Headline, topic};

/// A frame takes a tenth of a second.
const FRAMES_MAX: usize = 150;
const READING_FRAMES_MAX: usize = 20;
const SMALL: (u16, u16) = (80, 24);

/// What the user has been told about a fault or a repair.
#[derive(Debug, Default)]
struct Telling {
    facts: Vec<Fact>,
    steps: Vec<String>,
    word: String,
    verdict: String,
    remark: String,
    /// For how many frames a leader has been announced while there is none.
    outdated_frames: usize,
    /// What is false or missing.
    flaws: Vec<String>,
}

impl Run<'_> {
    /// Returns whether the smallest screen has a whole sentence in its headline.
    fn shows(&self, sentence: &str) -> bool {
        let text = Screen::of(self, SMALL).text().to_lowercase();
        let words: Vec<&str> =
            text.lines().skip(1).take(2).flat_map(str::split_whitespace).collect();
        words.join(" ").contains(&sentence.to_lowercase())
    }

    /// Plays until the verdict is on the screen, and checks each step as it appears.
    fn hear_walkthrough(&mut self) -> Telling {
        let mut telling = Telling::default();
        for _ in 0..FRAMES_MAX {
            self.play_frame();
            self.witness.catch_up(self.state.lab().expect("an open run").session());
            self.read_frame(&mut telling);
            if !telling.verdict.is_empty() {
                break;
            }
        }
        if telling.verdict.is_empty() {
            telling.flaws.push("no verdict within 15 s".to_owned());
        }
        if !matches!(telling.steps.len(), 0 | 2..=4) {
            telling.flaws.push("not two to four steps".to_owned());
        }
        if !self.shows(&telling.verdict) || !self.shows(&telling.remark) {
            telling.flaws.push("the conclusion does not fit".to_owned());
        }
        if has_failure_before_error(&Assessment::of(self.lab().session())) {
            telling.flaws.push("a failure begins before any error".to_owned());
        }
        let Telling { steps, word, verdict, remark, .. } = &telling;
        println!("{}: {} => {word}: {verdict} {remark}", self.name, steps.join(" | "));
        for flaw in &mut telling.flaws {
            *flaw = format!("{}: {flaw}", self.name);
        }
        telling
    }

    fn read_frame(&self, telling: &mut Telling) {
        self.summary(|summary| {
            let session = summary.view.session;
            let shown = Headline::shown(summary);
            if shown.explanation[0].contains("failed")
                && topic::sentence(summary).is_some_and(|told| told.contains("succeeded"))
            {
                telling.flaws.push("a success beneath a failure".to_owned());
            }
            let is_outdated = summary.assessment.cluster.leaders.is_empty()
                && topic::sentence(summary).is_some_and(|told| told.contains("became leader"));
            telling.outdated_frames = if is_outdated { telling.outdated_frames + 1 } else { 0 };
            if telling.outdated_frames == READING_FRAMES_MAX {
                telling.flaws.push("a new leader in a cluster without one".to_owned());
            }
            let Some(narration) = summary.narration else { return };
            let walkthrough = &narration.walkthrough;
            if narration.progress == Progress::StepsShown(telling.steps.len() + 1) {
                let event = &walkthrough.events[telling.steps.len()];
                let sentence = wording::sentence(session, event);
                if !steps::is_true(session, walkthrough, event) {
                    telling.flaws.push(format!("false: {sentence}"));
                }
                if !self.shows(&sentence) {
                    telling.flaws.push(format!("not on the screen: {sentence}"));
                }
                telling.facts.push(event.fact.clone());
                telling.steps.push(sentence);
            }
            if narration.has_verdict() && shown == Headline::read(summary) {
                if !verdicts::is_true(session, &self.witness, &shown) {
                    telling.flaws.push(format!("false: {shown:?}"));
                }
                telling.word = shown.status;
                [telling.verdict, telling.remark] = shown.explanation;
            }
        });
    }
}

fn has_failure_before_error(run: &Assessment<'_>) -> bool {
    let error = run.error_lanes().iter().map(|lane| lane.bars[0].start).min();
    let failure = run.failure_lanes().iter().map(|lane| lane.bars[0].start).min();
    failure.is_some_and(|failure| error.is_none_or(|error| error > failure))
}

/// The walkthroughs of a sweep.
#[derive(Default)]
struct Heard {
    faults: Vec<Telling>,
    repairs: Vec<Telling>,
}

impl Heard {
    fn follow(&mut self, mut run: Run<'_>) {
        self.faults.push(run.hear_walkthrough());
        if run.lab().run.has_fault() {
            run.heal();
            run.lab().refresh();
            self.repairs.push(run.hear_walkthrough());
        }
    }

    fn assert_flawless(&self) {
        for (name, tellings) in [("faults", &self.faults), ("repairs", &self.repairs)] {
            let verdicts = tellings.iter().filter(|telling| !telling.verdict.is_empty()).count();
            let steps = tellings.iter().filter(|telling| !telling.steps.is_empty()).count();
            println!("{} {name}: {verdicts} with a verdict, {steps} with steps", tellings.len());
        }
        let tellings = self.faults.iter().chain(&self.repairs);
        let flaws: Vec<&String> = tellings.flat_map(|telling| &telling.flaws).collect();
        assert!(flaws.is_empty(), "{flaws:#?}");
        let told = self.faults.iter().filter(|telling| !telling.steps.is_empty()).count();
        assert!(3 * told > self.faults.len(), "too few steps are left to check");
    }
}

#[test]
#[ignore = "slow"]
fn each_key_reaches_a_true_verdict_in_each_protocol() {
    let mut tally = Tally::default();
    let mut heard = Heard::default();
    for (name, variant) in share(in_every_protocol(&default_variants())) {
        let mut run = Run::open(name, 1, &mut tally);
        if run.inject(variant, 0) {
            heard.follow(run);
        }
    }
    heard.assert_flawless();
}

#[test]
#[ignore = "slow"]
fn each_variant_is_told_truly_for_any_target_and_time() {
    let mut tally = Tally::default();
    let mut heard = Heard::default();
    let variants = all_variants();
    let cases: Vec<_> = (1..).zip(in_every_protocol(&variants)).collect();
    for (seed, (name, variant)) in share(cases) {
        let draw = |purpose: u64, below: u64| mix(mix(seed) ^ purpose) % below;
        let mut run = Run::open(name, seed, &mut tally);
        run.advance(draw(1, 1_000));
        // One run in four has had another fault before.
        if draw(2, 4) == 0 {
            run.inject(variants[draw(3, variants.len() as u64) as usize], draw(4, 3) as u16);
            run.advance(draw(5, 3_000));
        }
        if run.inject(variant, draw(6, 4).saturating_sub(1) as u16) {
            heard.follow(run);
        }
    }
    heard.assert_flawless();
}
