//! Works through briefs with the keyboard, and reads the screen.

use faultlab_analysis::experiments::harness::trials::parallel_map;
use faultlab_course::design::attempt::Attempt;
use faultlab_course::design::evaluation::{Breach, Evaluation};
use faultlab_course::design::examination::Examination;
use faultlab_course::design::postmortem::Loss;
use faultlab_course::design::testing::{designs, solution};
use faultlab_course::design::{self, Brief, Design, records};
use faultlab_lab::Session;
use faultlab_lab::text::service_levels;
use faultlab_support::share;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

use super::text::Report;
use crate::tui::State;
use crate::tui::app::open::design as controller;
use crate::tui::app::tests::is_page_busy;
use crate::tui::app::{self, draw};
use crate::tui::input::{Code, Event};
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};

const SMALL: (u16, u16) = (80, 24);

fn opened(name: &str, size: (u16, u16)) -> State {
    let mut state = State::new(StartScreen::Home, StartupOptions::default());
    app::input(&mut state, Event::Resize(size.0, size.1));
    controller::open_link(&mut state, &format!("design-{name}")).expect("a link").expect("a brief");
    state
}

/// Presses the keys, and returns the screen once all work is done.
fn press(state: &mut State, keys: &str) -> String {
    for key in keys.chars() {
        let code = match key {
            '\n' => Code::Enter,
            '\x1b' => Code::Esc,
            '>' => Code::Right,
            key => Code::Char(key),
        };
        app::input(state, code);
        while is_page_busy(state) {
            app::tick(state, 33_000, &mut || true);
        }
    }
    let mut buf = Buffer::empty(Rect::new(0, 0, state.size.0, state.size.1));
    draw::draw(state, buf.area, &mut buf);
    let row = |cells: &[Cell]| cells.iter().map(Cell::symbol).collect();
    buf.content.chunks(state.size.0.into()).map(row).collect::<Vec<String>>().join("\n")
}

#[test]
#[ignore = "slow"]
fn the_tutorial_goes_from_the_question_through_a_defeat_to_par() {
    for size in [SMALL, (120, 36), (200, 60)] {
        let mut state = opened("first-cluster", size);
        let back = if size == SMALL { "\n" } else { "" };
        assert!(!press(&mut state, "\n").contains("YOUR DESIGN"), "the question comes first");
        let marked = press(&mut state, "6\n");
        assert!(marked.contains("✗ missed") && marked.contains("does not imply"), "{marked}");
        assert!(press(&mut state, "\n").contains("invented"));
        let defeat = press(&mut state, ">j>\n");
        assert!(
            ["replicas=2", "CRASHED", "✗ SLO"].iter().all(|it| defeat.contains(it)),
            "{defeat}"
        );
        press(&mut state, "l");
        assert_eq!(state.lab().map(|lab| lab.session().snapshot().nodes.len()), Some(2));
        assert_eq!(press(&mut state, "\x1b"), defeat);
        let passed = press(&mut state, &format!("{back}k>\n"));
        assert!(passed.contains("which is par") && passed.contains("attempt 2"), "{passed}");
        let designer: &super::Designer = state.stack.get().expect("it is open");
        assert_eq!(records::best_cost(&designer.progress, &design::all()[0]), Some(32));
        assert!(press(&mut state, "n").contains("brief 1 of 8"));
    }
}

#[test]
#[ignore = "slow"]
fn every_question_and_form_fits_the_smallest_screen() {
    for brief in design::all() {
        let mut state = opened(&brief.name, SMALL);
        for keys in ["123456789", "\n", "\n"] {
            let screen = press(&mut state, keys);
            assert!(!screen.contains("more below") && !screen.contains('…'), "{screen}");
        }
    }
}

/// The attacks run without the lab's records, so the lab's own run must show the same defeat.
#[test]
#[ignore = "slow"]
fn the_run_that_opens_shows_the_defeat() {
    for brief in design::all() {
        let attempt = Attempt::new(brief, brief.first_design()).finished();
        let (_, defeat) = attempt.evaluation.worst_defeat().expect("doing nothing fails");
        let mut session = attempt.defeating_run().expect("it was defeated").clone();
        assert!(Report::of(&attempt).defeat.is_some());
        let property = match &defeat.breach {
            Breach::Unsafe(finding) => finding.property,
            Breach::Unexpected(property) => property,
            Breach::Slo(missed) => {
                session.advance_to(faultlab_sim::Instant(session.scenario().until.0), u64::MAX);
                assert!(session.objectives().contains(missed), "{}", brief.name);
                continue;
            }
        };
        let is_seen =
            |it: &faultlab_protocols::oracles::Verdict| it.property == property && it.at.is_some();
        assert!(session.verdicts().iter().any(is_seen), "{}", brief.name);
    }
}

/// Checks the report of one design, and returns the losing values that it explains.
fn check_defeat(brief: &'static Brief, design: &Design) -> Vec<&'static str> {
    let mut attempt = Attempt::new(brief, design.clone());
    while !attempt.is_decided() {
        attempt.step();
    }
    let Some(((attack, defeat), postmortem)) =
        attempt.evaluation.worst_defeat().zip(attempt.postmortem())
    else {
        return Vec::new();
    };
    let (report, name) = (Report::of(&attempt), brief.settings(design).join(" "));
    let requirement = brief.requirement(defeat.breach.check()).expect(&name);
    assert!(report.summary[0].contains(requirement), "{name}");
    let mut defeats = attempt.evaluation.results.iter().filter_map(|it| it.defeat.as_ref());
    assert_eq!(defeats.any(|it| it.breach.is_unsafe()), defeat.breach.is_unsafe(), "{name}");
    let explained = postmortem.explanation.as_ref().map(|(finding, _)| finding);
    let failure = report.defeat.expect("it was defeated").failures.concat();
    match &defeat.breach {
        Breach::Unsafe(finding) => {
            assert!(
                explained.is_some_and(|it| (it.property, it.at) == (finding.property, finding.at)),
                "{name}"
            );
        }
        Breach::Unexpected(property) => {
            assert!(explained.is_some_and(|it| it.property == *property), "{name}");
            assert!(!failure.contains("The cluster has no leader"), "the lab calls that an error");
        }
        Breach::Slo(missed) => {
            assert!(failure.contains(&service_levels::limit(missed)), "{name}: {failure}");
        }
    }
    assert!(!failure.is_empty() && postmortem.losses().count() > 0, "{name}: {:?}", report.summary);
    let rerun =
        Evaluation::against(brief, postmortem.repaired.clone(), attack, defeat.breach.check());
    assert!(rerun.finished().worst_defeat().is_none(), "{name}");
    let named = |it: &Loss| {
        assert!(report.summary[1].contains(it.mechanism), "{name}");
        it.mechanism
    };
    postmortem.losses().map(named).collect()
}

#[test]
#[ignore = "slow"]
fn every_defeat_gives_a_mechanism_that_its_run_shows() {
    let all = design::all()
        .iter()
        .flat_map(|brief| designs(brief).into_iter().map(move |it| (brief, it)));
    let (count, all): (_, Vec<_>) = (all.clone().count(), share(all).collect());
    let used =
        parallel_map(all.len(), 2, |index| check_defeat(all[index].0, &all[index].1)).concat();
    let values = design::all().iter().flat_map(|it| &it.options).flat_map(|it| &it.values);
    for (_, sentence) in values.flat_map(|it| &it.failure_modes).filter(|_| all.len() == count) {
        assert!(used.contains(&sentence.as_str()), "no defeat says: {sentence}");
    }
}

/// A symptom that a passing design shows too would confirm any sentence.
#[test]
#[ignore = "slow"]
fn no_solution_shows_the_symptom_of_a_losing_value() {
    for brief in design::all() {
        for (option, setting) in brief.options.iter().enumerate() {
            for (value, it) in
                setting.values.iter().enumerate().filter(|(_, it)| !it.failure_modes.is_empty())
            {
                let design = solution(brief).with(option, value);
                let attempt = Attempt::new(brief, design).finished();
                let Some((attack, defeat)) = attempt.evaluation.worst_defeat() else { continue };
                let mut session = Session::new(
                    brief.scenario(&solution(brief), &brief.attacks[attack]),
                    defeat.seed,
                );
                session.advance_to(defeat.at, u64::MAX);
                let mut examination = Examination::new(&session);
                while !examination.step() {}
                for (symptom, _) in &it.failure_modes {
                    assert_eq!(
                        examination.measure(*symptom, &session),
                        None,
                        "{}: {}={}",
                        brief.name,
                        setting.name,
                        it.name
                    );
                }
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn safety_comes_before_speed_and_no_tick_is_unearned() {
    let attempt = |name, settings: &str| {
        let brief = design::find(name).expect("it is built in");
        Attempt::new(brief, brief.design(settings.split(' ')).expect("it has these options"))
            .finished()
    };
    for (name, settings) in
        [("restarts", "replicas=5 fsync=on catch-up=on"), ("two-sites", "repair=on-read")]
    {
        let evaluation = attempt(name, settings).evaluation;
        assert!(evaluation.results[0].defeat.as_ref().is_some_and(|it| !it.breach.is_unsafe()));
        assert!(evaluation.worst_defeat().is_some_and(|(_, it)| it.breach.is_unsafe()), "{name}");
    }
    for nodes in [4, 5, 7] {
        let results =
            attempt("consortium", &format!("protocol=Raft nodes={nodes}")).evaluation.results;
        assert!(
            results[..2].iter().all(|it| it.defeat.is_some()),
            "Raft outlives a lie with {nodes} nodes"
        );
    }
    let passed = attempt("restarts", "wait-for=majority fsync=on disk=1ms fencing=on catch-up=on");
    assert_eq!(passed.evaluation.cost(), passed.evaluation.brief.par);
    assert!(
        passed.credits().expect("it survives").found.iter().all(|it| it.cheaper_value.is_none())
    );
}
