//! Reaches one moment by different keys. What is shown there must not depend on the route.

use faultlab_analysis::causes::Confirmed;
use faultlab_analysis::causes::attribution::Blame;
use faultlab_lab::Seek;
use faultlab_lab::assessment::Assessment;
use faultlab_lab::scenario::builtin;
use faultlab_protocols::oracles::client_harm::Harm;
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, Instant};
use faultlab_support::share;

use super::frame::Frame;
use super::stage::Screen;
use super::{Run, SCENARIOS, Tally, default_variants};
use crate::tui::app;
use crate::tui::input::Code;
use crate::tui::input::command::Command;
use crate::tui::lab::drawing::with_run_view;
use crate::tui::lab::explanation::explained::Explained;
use crate::tui::overview::lane_chart::rows;
use crate::tui::overview::summary::RunSummary;
use crate::tui::screen::State;
use crate::tui::views::view_inputs::Selection;

impl Run<'_> {
    /// Lets the background work finish, except for the search for a fix.
    fn settle(&mut self) {
        while self.state.is_busy() && !self.lab().run.running {
            app::tick(&mut self.state, 0, &mut || true);
            self.lab().causes.search = None;
        }
    }

    fn go_to(&mut self, millis: u64) {
        self.lab().go_to(Instant(millis * 1_000));
        self.settle();
    }

    fn act(&mut self, action: Command) {
        app::perform(&mut self.state, action);
        self.settle();
    }

    /// Looks around without changing the run, and returns to the time `millis`.
    fn stray(&mut self, millis: u64, draw: u64) {
        self.go_to(millis - 100 - draw % 900);
        self.act(Command::Why);
        self.state.stack.close_overlays();
        self.act(Command::Details);
        self.go_to(millis + draw % 3 * 700);
        self.act(Command::Why);
        self.state.stack.close_overlays();
        self.act(Command::Details);
        self.go_to(millis);
    }

    /// Checks that the open explanation has the count of its lane, and needs no fault that is
    /// cleared.
    fn check_against_lanes(&mut self) {
        let (name, lab) = (self.name.clone(), &*self.lab());
        let Some(Explained { brief, .. }) = lab.causes.explained() else { return };
        let (run, blames) = (Assessment::of(lab.session()), lab.attribution.blames());
        let Some(reruns) = &brief.reruns else { return };
        for named in
            lab.causes.chains[0].faults.iter().filter(|it| it.confirmed == Confirmed::ButFor)
        {
            assert_ne!(blames.get(&named.fault), Some(&Blame::NotACause), "{name}: {brief:#?}");
        }
        let count = match reruns.harm {
            Harm::Slow => run.slow_requests(),
            Harm::Failed | Harm::Unanswered => run.counts_since(Instant::ZERO).failed(),
            _ => return,
        };
        let last = &brief.lines[brief.lines.len() - 1].text;
        let mut numbers = last.split([' ', '(']).filter_map(|it| it.replace(',', "").parse().ok());
        assert!(numbers.any(|it: u32| it == count), "{name}: {count} in the lanes, but: {last}");
    }

    /// Returns the lanes with their marks, the causes, the first page, and its counts and times.
    fn shown(&mut self) -> [String; 4] {
        let lanes = lanes(&self.state);
        self.act(Command::Why);
        self.check_against_lanes();
        let brief = self.lab().causes.explained().map(|it| {
            format!("{}\n{:#?}\n{}", it.brief.question, it.brief.lines, it.brief.confirmation)
        });
        let sentences = self.sentences();
        let page = sentences.iter().map(|sentence| sentence.text).collect::<Vec<_>>().join("\n");
        if !page.is_empty() {
            self.act(Command::Details);
        }
        let counts =
            self.state.stack.has_overlay().then(|| Frame::of(&self.state, (120, 60)).text());
        [lanes, brief.unwrap_or_default(), page, counts.unwrap_or_default()]
    }
}

fn scenario(seed: u64) -> &'static str {
    SCENARIOS[(seed % SCENARIOS.len() as u64) as usize]
}

fn lanes(state: &State) -> String {
    let lab = state.lab().expect("an open run");
    with_run_view(&state.context(), lab, |run, _| {
        let summary = RunSummary::read(&run).with_blames(lab.attribution.blames());
        format!("{:?}\n{:#?}", summary.assessment.state, rows::read(&summary, 40))
    })
}

fn first_difference(one: &str, other: &str) -> String {
    let mut pairs = one.lines().chain([""]).zip(other.lines().chain([""]));
    format!("{:?}", pairs.find(|(one, other)| one != other))
}

fn compare_routes(seeds: impl Iterator<Item = u64>, faults: u64) {
    let (variants, mut explained, mut wrong) = (default_variants(), 0, Vec::new());
    for seed in seeds {
        let draw = |purpose: u64| mix(mix(seed) ^ purpose);
        let [direct, strayed] = [false, true].map(|strays| {
            let mut tally = Tally::default();
            let mut run = Run::open(scenario(seed), seed, &mut tally);
            let mut now = 2_000;
            for step in 0..faults {
                run.lab().run.selection =
                    Selection::Member(Address::Node(1 + (draw(step) % 3) as u16));
                // The first is a crash. Overloads take too long to rerun this often.
                run.inject(variants[(step.min(1) * draw(10 + step) % 8) as usize], 0);
                if step == 1 && draw(20) % 2 == 0 {
                    run.heal();
                }
                now += 1_100 + draw(30 + step) % 1_500;
                if strays {
                    run.stray(now, draw(40 + step));
                } else {
                    run.go_to(now);
                }
            }
            run.shown()
        });
        explained += usize::from(!direct[1].is_empty());
        let different = direct.iter().zip(&strayed).filter(|(one, other)| one != other);
        wrong.extend(different.map(|(a, b)| format!("seed {seed}: {}", first_difference(a, b))));
    }
    assert!(wrong.is_empty() && explained > 0, "{wrong:#?}");
}

#[test]
#[ignore = "slow"]
fn a_moment_looks_the_same_by_every_route() {
    compare_routes(share(0..56), 3);
}

#[test]
#[ignore = "slow"]
fn an_earlier_explanation_does_not_change_a_later_one() {
    compare_routes([9].into_iter(), 1);
}

#[test]
#[ignore = "slow"]
fn no_failure_leaves_the_lanes() {
    let (variants, mut kept) = (default_variants(), 0);
    for seed in share(0..112) {
        let (mut tally, mut seen) = (Tally::default(), Vec::new());
        let mut run = Run::open(scenario(seed), seed, &mut tally);
        for step in 0..12 {
            match step {
                0 | 2 | 4 => {
                    _ = run.inject(variants[(mix(seed * 8 + step) % 8) as usize], step as u16);
                }
                8 => run.heal(),
                _ => {}
            }
            run.advance(1_500);
            let name = run.name.clone();
            let assessment = Assessment::of(run.lab().session());
            let lanes = assessment.failure_lanes();
            let found: Vec<_> =
                lanes.iter().filter_map(|it| Some(it.subject.finding()?.property)).collect();
            assert!(seen.iter().all(|it| found.contains(it)), "{name}: {seen:?}, then {found:?}");
            kept += seen.len();
            seen = found;
        }
    }
    assert!(kept > 0);
}

#[test]
fn leaving_an_explanation_resumes_only_a_run_that_was_playing() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.inject(default_variants()[0], 0);
    for was_playing in [true, false] {
        run.lab().run.running = was_playing;
        app::perform(&mut run.state, Command::Why);
        assert!(!run.lab().run.running && run.state.stack.has_overlay());
        app::input(&mut run.state, Code::Esc);
        assert!(!run.state.stack.has_overlay());
        assert_eq!(run.lab().run.running, was_playing);
    }
}

#[test]
fn the_keys_of_a_hint_to_heal_do_heal() {
    for selected in [1, 2] {
        let mut tally = Tally::default();
        let mut run = Run::open("steady", 1, &mut tally);
        run.lab().run.selection = Selection::Member(Address::Node(2));
        run.inject(default_variants()[0], 0);
        run.lab().run.selection = Selection::Member(Address::Node(selected));
        run.advance(100);
        let text = Frame::of(&run.state, (120, 36)).text();
        let hint = text.lines().find_map(|row| row.split_once("Heal")).expect("a hint").0;
        for key in hint.chars().filter(|it| !it.is_whitespace()) {
            app::input(&mut run.state, Code::Char(key));
        }
        assert!(!run.lab().run.has_fault(), "{text}");
    }
}

#[test]
fn rewinding_forgets_a_failover_that_lies_ahead() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.inject(default_variants()[0], 0);
    run.advance(10);
    let (then, verdict) = (run.lab().session().clock(), run.verdict());
    run.advance(1_000);
    assert!(Assessment::of(run.lab().session()).faults[0].has_hit_leader);
    run.lab().seek(Seek::Time(then));
    assert_eq!(run.verdict(), verdict);
}

#[test]
fn a_participant_whose_vote_is_not_on_disk_is_not_in_doubt() {
    // The disk freezes before the first vote, because a vote on disk would leave n3 in doubt.
    let frozen_disk = r#"faults: [(id: "disk", at: "0s", fault: FrozenDisk(node: n3))], expect:"#;
    for name in ["two-phase-commit-steady", "three-phase-commit-steady"] {
        let scenario = builtin::find(name).expect("a scenario").replace("expect:", frozen_disk);
        let mut tally = Tally::default();
        let mut run = Run::of_text(name, &scenario, 1, &mut tally);

        let mut has_shown_both_states = false;
        for _ in 0..6 {
            run.advance(50);
            let screen = Screen::of(&run, (120, 36));
            let text = screen.text();
            let healthy_card = screen.text_in(screen.card(Address::Node(2)));
            let frozen_card = screen.text_in(screen.card(Address::Node(3)));

            assert!(!frozen_card.contains("in doubt"), "{text}");
            assert!(!text.contains("n3 is in doubt"), "{text}");
            if let Some(caption) = text.lines().find(|line| line.contains("this decision")) {
                assert!(!caption.contains("n3,") && !caption.contains("n3 a"), "{text}");
                has_shown_both_states |=
                    healthy_card.contains("in doubt") && frozen_card.contains("saving vote");
            }
        }
        assert!(has_shown_both_states, "{name}");
    }
}

#[test]
fn a_participant_that_cannot_save_an_outcome_is_not_said_to_await_it() {
    // The disk stalls between n3's first vote and the outcome.
    let frozen_disk =
        r#"faults: [(id: "disk", at: "513ms", fault: FrozenDisk(node: n3))], expect:"#;
    for name in ["two-phase-commit-steady", "three-phase-commit-steady"] {
        let scenario = builtin::find(name).expect("a scenario").replace("expect:", frozen_disk);
        let mut tally = Tally::default();
        let mut run = Run::of_text(name, &scenario, 1, &mut tally);

        // Visit the finding of a long wait, and then that of a blocked transaction.
        for millis in [1_500, 2_000] {
            run.advance(millis);
            let text = Screen::of(&run, (120, 36)).text();
            assert!(text.contains("n3 knows an outcome, but has not saved it."), "{text}");
            assert!(!text.contains("n3 is in doubt"), "{text}");
            assert!(!text.contains("keeps its lock"), "{text}");
        }
    }
}

#[test]
fn a_repair_is_not_called_a_recovery_while_its_steps_are_sought() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.inject(default_variants()[0], 0);
    run.advance(2_000);
    app::input(&mut run.state, Code::Char('0'));
    // On a slow machine, the search for the steps takes several frames.
    app::tick(&mut run.state, 1_000, &mut || true);
    let text = Frame::of(&run.state, (80, 24)).text();
    assert!(text.contains("behind") && text.contains("RECOVERING"), "{text}");
}

#[test]
fn the_sequence_diagram_explains_the_names_that_it_uses() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    app::input(&mut run.state, Code::Char('c'));
    let text = Frame::of(&run.state, (120, 36)).text();
    assert!(text.contains("w7 = the value") && !text.contains("5b ="), "{text}");
}
