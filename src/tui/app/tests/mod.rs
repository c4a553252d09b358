//! Injects everything that one key can inject into every protocol, and looks for false statements.
//!
//! A `Witness` reads the raw trace. `claims` holds the assessment to it, and `frame` holds the
//! screens to both.

mod activation_tests;
mod claims;
mod classroom;
mod diagrams;
mod following_tests;
mod frame;
mod manual;
mod moments;
mod routes;
mod spellings;
mod stage;
mod stopping;
mod subjects;
mod task_pictures;
pub(super) mod tasks;
mod tour_tests;
mod waiting;
mod walkthroughs;
mod witness;

use std::collections::BTreeMap;

use faultlab_lab::assessment::Assessment;
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Seek, Session, read_scenario};
use faultlab_protocols::faults::{FAULTS, Variant};
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, Span};
use faultlab_support::share;
use frame::Frame;
use witness::Witness;

use crate::tui::input::command::Command;
use crate::tui::input::fault_keys;
use crate::tui::lab::Lab;
use crate::tui::lab::explanation::Explanation;
use crate::tui::lab::explanation::questions::Sentence;
use crate::tui::lab::guidance::NoGuide;
use crate::tui::overview::focus::Progress;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::screen::{Layer, State};
use crate::tui::views::view_inputs::Selection;

/// Returns whether a page, such as a lesson or a case, is on top and has work left.
pub(crate) fn is_page_busy(state: &State) -> bool {
    state.stack.top().layer() == Layer::Page && state.is_computing_while_paused()
}

/// The default scenario of each protocol.
pub(crate) const SCENARIOS: [&str; 14] = [
    "steady",
    "multi-paxos-steady",
    "paxos-steady",
    "primary-backup-steady",
    "quorum-store-steady",
    "pbft-steady",
    "tendermint-steady",
    "hotstuff-steady",
    "generals-steady",
    "two-phase-commit-steady",
    "three-phase-commit-steady",
    "gossip-steady",
    "swim-steady",
    "phi-accrual-steady",
];
/// The intervals between checks, in milliseconds, before and after healing.
const WAITS: [&[u64]; 2] = [&[1, 80, 320, 900, 2_700], &[1, 400, 2_600]];

/// The rules that one moment of a run breaks.
#[derive(Default)]
struct Contradictions(Vec<&'static str>);

impl Contradictions {
    fn unless(&mut self, holds: bool, rule: &'static str) {
        self.0.extend((!holds).then_some(rule));
    }
}

/// The results of a sweep.
#[derive(Default)]
struct Tally {
    runs: usize,
    refused: usize,
    moments: usize,
    with_failure: usize,
    /// For each broken rule, the moments that break it, and the screen at the first.
    broken: BTreeMap<&'static str, (Vec<String>, String)>,
}

impl Tally {
    fn assert_clean(&self) {
        let Tally { runs, refused, moments, with_failure, .. } = self;
        println!(
            "{runs} runs, {refused} refusals, {moments} moments, {with_failure} with a failure"
        );
        for (rule, (moments, screen)) in &self.broken {
            let some: Vec<&String> = moments.iter().step_by(moments.len().div_ceil(12)).collect();
            println!("BROKEN at {} moments: {rule}\n{some:#?}\n{screen}", moments.len());
        }
        assert!(self.broken.is_empty(), "broken: {:?}", self.broken.keys());
        assert!(with_failure * 10 > *moments, "the faults no longer do any harm");
    }
}

/// A run in the lab, as a user would drive it.
struct Run<'a> {
    name: String,
    state: State,
    witness: Witness,
    tally: &'a mut Tally,
}

impl<'a> Run<'a> {
    fn open(name: &str, seed: u64, tally: &'a mut Tally) -> Run<'a> {
        Run::of_text(name, builtin::find(name).expect("a built-in scenario"), seed, tally)
    }

    fn of_text(name: &str, text: &str, seed: u64, tally: &'a mut Tally) -> Run<'a> {
        let scenario = read_scenario(name, text).expect("a valid scenario");
        let state = State::new(StartScreen::lab(scenario, seed, name), StartupOptions::default());
        let witness = Witness::new(state.lab().expect("an open run").session());
        let mut run = Run { name: format!("{name} seed {seed}"), state, witness, tally };
        run.tally.runs += 1;
        run.advance(2_000);
        run
    }

    fn lab(&mut self) -> &mut Lab {
        self.state.lab_mut().expect("an open run")
    }

    fn advance(&mut self, millis: u64) {
        let lab = self.state.lab_mut().expect("an open run");
        let end = lab.session().clock() + Span::millis(millis);
        // Advance in slices, so that the witness reads each record before it is evicted.
        while !lab.simulate_to(end, 5_000) {
            self.witness.catch_up(lab.session());
        }
        self.witness.catch_up(lab.session());
        lab.run.running = false;
        lab.refresh();
        self.state.toast = None;
    }

    /// Injects a fault into the default target, or into the `other`th node after it. Returns
    /// whether the lab accepted it.
    fn inject(&mut self, variant: &Variant, other: u16) -> bool {
        let lab = self.lab();
        let (before, nodes) = (lab.run.faults.len(), lab.session().scenario().nodes);
        if other > 0 {
            let default = lab.target_node().map_or(0, Address::index) as u16;
            lab.run.selection = Selection::Member(Address::Node((default + other) % nodes + 1));
        }
        let message = lab.inject(variant, &mut NoGuide);
        lab.refresh();
        let is_accepted = lab.run.faults.len() > before;
        assert!(is_accepted || message.is_some(), "{} is ignored without a reason", variant.name);
        self.tally.refused += usize::from(!is_accepted);
        self.name = format!("{}, {} +{other}", self.name, variant.name);
        is_accepted
    }

    fn aim_at(&mut self, node: u16) {
        self.lab().run.selection = Selection::Member(Address::Node(node));
    }

    fn heal(&mut self) {
        self.lab().heal_all(|_| true, &mut NoGuide);
        self.name.push_str(", healed");
    }

    fn watch(&mut self, waits: &[u64]) {
        for millis in waits {
            self.advance(*millis);
            self.check();
        }
    }

    fn check(&mut self) {
        let size = [(80, 24), (120, 36)][self.tally.moments % 2];
        let overview = Frame::of(&self.state, size);
        super::perform(&mut self.state, Command::Details);
        let details =
            Frame::of(&self.state, [(160, 48), (120, 36), (80, 30)][self.tally.moments % 3]);
        super::perform(&mut self.state, Command::Details);
        let stage = self.summary(|summary| summary.narration.map(|told| told.progress));
        let run = Assessment::of(self.state.lab().expect("an open run").session());
        let [mut on_overview, mut on_details] = [(); 2].map(|()| Contradictions::default());
        claims::check(&run, &self.witness, &mut on_overview);
        overview.check_overview(&run, &self.witness, &mut on_overview);
        // A walkthrough has words of its own, which `walkthroughs` holds to its verdict.
        if matches!(stage, None | Some(Progress::Waiting)) {
            overview.check_headline(&run, &mut on_overview);
        }
        details.check_details(&run, &mut on_details);
        self.tally.moments += 1;
        self.tally.with_failure += usize::from(run.failure().is_some());
        self.report(on_overview, &overview);
        self.report(on_details, &details);
    }

    fn explanation(&self) -> Option<(&Explanation, &Lab)> {
        self.state.stack.get().zip(self.state.lab())
    }

    fn is_analysing(&self) -> bool {
        self.explanation().is_some_and(|(why, lab)| why.is_waiting || lab.causes.analysis.is_some())
    }

    fn sentences(&self) -> Vec<Sentence<'_>> {
        self.explanation().map_or_default(|(why, lab)| why.sentences(lab))
    }

    fn selected_sentence(&self) -> Option<usize> {
        self.explanation().and_then(|(why, lab)| why.selected_sentence(lab))
    }

    fn check_why(&mut self) {
        super::perform(&mut self.state, Command::Why);
        while self.is_analysing() {
            super::tick(&mut self.state, 0, &mut || true);
        }
        if self.selected_sentence().is_some() {
            super::perform(&mut self.state, Command::Details);
        }
        let (frame, mut found) = (Frame::of(&self.state, (120, 36)), Contradictions::default());
        // No check replaces reading them. Run the test with `--nocapture` to do so.
        println!("== {}\n{}", self.name, frame.text());
        frame.check_why(&Assessment::of(self.lab().session()), &mut found);
        self.report(found, &frame);
        self.state.stack.close_overlays();
        self.lab().causes.search = None;
    }

    fn report(&mut self, found: Contradictions, frame: &Frame) {
        for rule in found.0 {
            let entry = self.tally.broken.entry(rule).or_insert_with(|| (Vec::new(), frame.text()));
            entry.0.push(format!("{} at {}", self.name, self.witness.now));
        }
    }

    /// Returns everything that the assessment says.
    fn verdict(&mut self) -> String {
        let run = Assessment::of(self.lab().session());
        format!("{:?} {:?} {:?} {:?}", run.state, run.faults, run.current, run.error_lanes())
    }

    /// Checks the run while its faults are active and after they are healed. Then rewinds, and
    /// checks that the past is assessed as it was at the time.
    fn follow(mut self, asks_why: bool) {
        self.watch(WAITS[0]);
        if asks_why {
            self.check_why();
        }
        let (then, verdict) = (self.witness.now, self.verdict());
        self.heal();
        self.watch(WAITS[1]);
        self.lab().seek(Seek::Time(then));
        let mut found = Contradictions::default();
        let later = self.verdict();
        if later != verdict {
            println!("{}\n  at the time: {verdict}\n  in hindsight: {later}", self.name);
        }
        found.unless(later == verdict, "the past does not depend on the future");
        self.lab().refresh();
        self.report(found, &Frame::of(&self.state, (80, 24)));
    }
}

/// Injects each variant into each protocol, heals it after a while, and passes the run to `visit`.
pub(crate) fn play_keys(
    variants: &[&'static Variant],
    other: u16,
    visit: &mut dyn FnMut(&str, &Session),
) {
    let mut tally = Tally::default();
    for (name, variant) in share(in_every_protocol(variants)) {
        let mut run = Run::open(name, 1, &mut tally);
        if run.inject(variant, other) {
            run.advance(WAITS[0].iter().sum());
            run.heal();
            run.advance(1_500);
            visit(&run.name.clone(), run.lab().session());
        }
    }
}

fn in_every_protocol(
    variants: &[&'static Variant],
) -> impl Iterator<Item = (&'static str, &'static Variant)> {
    SCENARIOS.into_iter().flat_map(|name| variants.iter().map(move |variant| (name, *variant)))
}

fn sweep(runs: impl Iterator<Item = (&'static str, &'static Variant)>, other: u16, asks_why: bool) {
    let mut tally = Tally::default();
    for (name, variant) in runs {
        let mut run = Run::open(name, 1, &mut tally);
        if run.inject(variant, other) {
            run.follow(asks_why);
        }
    }
    tally.assert_clean();
}

fn default_variants() -> Vec<&'static Variant> {
    ('1'..='9').filter_map(|digit| fault_keys::variants(digit).next()).collect()
}

pub(crate) fn all_variants() -> Vec<&'static Variant> {
    FAULTS.iter().flat_map(|class| class.variants).collect()
}

#[test]
#[ignore = "slow"]
fn a_healthy_run_is_assessed_as_healthy() {
    let mut tally = Tally::default();
    for name in SCENARIOS {
        Run::open(name, 1, &mut tally).watch(&[1, 1_500, 3_000, 5_000]);
    }
    assert_eq!(tally.with_failure, 0);
    assert!(tally.broken.is_empty(), "{:#?}", tally.broken);
}

#[test]
#[ignore = "slow"]
fn default_keys_are_assessed_truthfully() {
    sweep(in_every_protocol(&default_variants()), 0, false);
}

#[test]
#[ignore = "slow"]
fn explanations_of_default_keys_agree_with_the_assessment() {
    sweep(share(in_every_protocol(&default_variants())), 0, true);
}

/// The sweep above has this case in only one of its shares.
#[test]
#[ignore = "slow"]
fn repeated_work_is_explained_as_an_error_without_a_failure() {
    let mut tally = Tally::default();
    let mut run = Run::open("quorum-store-steady", 1, &mut tally);
    assert!(run.inject(fault_keys::variants('3').next().expect("an omission"), 0));
    run.watch(WAITS[0]);
    let page = run.ask_why();
    assert!(page.contains("has happened twice") && !page.contains("masked"), "{page}");
    run.press("w");
    run.check_why();
    assert!(tally.broken.is_empty(), "{:#?}", tally.broken);
}

#[test]
#[ignore = "slow"]
fn every_fault_on_the_leader_is_assessed_truthfully() {
    sweep(share(in_every_protocol(&all_variants())), 0, false);
}

#[test]
#[ignore = "slow"]
fn every_fault_on_a_follower_is_assessed_truthfully() {
    sweep(share(in_every_protocol(&all_variants())), 1, false);
}

#[test]
#[ignore = "slow"]
fn random_pairs_of_faults_are_assessed_truthfully() {
    let (variants, mut tally) = (all_variants(), Tally::default());
    for seed in share(0..700) {
        let draw = |purpose: u64, below: usize| (mix(mix(seed) ^ purpose) % below as u64) as usize;
        let mut run =
            Run::open(SCENARIOS[(seed % SCENARIOS.len() as u64) as usize], seed, &mut tally);
        run.inject(variants[draw(1, variants.len())], draw(2, 3) as u16);
        run.watch(&[[1, 150, 700, 2_500][draw(3, 4)]]);
        if draw(4, 4) == 0 {
            run.heal();
        }
        run.inject(variants[draw(5, variants.len())], draw(6, 3) as u16);
        run.follow(false);
    }
    tally.assert_clean();
}
