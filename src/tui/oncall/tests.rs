//! Plays cases through the keyboard, and reads the screen.

use std::collections::BTreeSet;

use faultlab_course::oncall::case::dealer::Dealer;
use faultlab_course::oncall::case::fault::Kind;
use faultlab_course::oncall::case::number::CaseNumber;
use faultlab_course::oncall::case::{Answer, Case};
use faultlab_course::oncall::debrief::Debrief;
use faultlab_course::oncall::investigation::Investigation;
use faultlab_course::oncall::testing::case_of;
use faultlab_course::oncall::testing::sweep::sweep;
use faultlab_course::oncall::{Class, Node, System};
use faultlab_support::share;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

use super::text::Report;
use super::{OnCall, Phase};
use crate::tui::State;
use crate::tui::app::open::on_call;
use crate::tui::app::tests::is_page_busy;
use crate::tui::app::{self, draw};
use crate::tui::input::{Code, Event};
use crate::tui::screen::buttons;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};

fn playing(case: Case) -> State {
    let mut state = State::new(StartScreen::Home, StartupOptions::default());
    on_call::open(&mut state, Some(case.number), None);
    let phase = Phase::Investigating(Box::new(Investigation::new(case)));
    state.stack.get_mut::<OnCall>().expect("it is open").phase = phase;
    state
}

fn press(state: &mut State, key: char) {
    let code = match key {
        '\n' => Code::Enter,
        '\x1b' => Code::Esc,
        key => Code::Char(key),
    };
    app::input(state, code);
    while is_page_busy(state) {
        app::tick(state, 33_000, &mut || true);
    }
}

fn frame(state: &mut State, (width, height): (u16, u16)) -> Buffer {
    app::input(state, Event::Resize(width, height));
    let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
    draw::draw(state, buf.area, &mut buf);
    buf
}

fn screen(state: &mut State, size: (u16, u16)) -> String {
    let buf = frame(state, size);
    let row = |cells: &[Cell]| cells.iter().map(Cell::symbol).collect();
    buf.content.chunks(size.0.into()).map(row).collect::<Vec<String>>().join("\n")
}

/// Returns the frames that a learner sees who uses all their time on the node in `row`.
fn frames(case: Case, row: usize) -> Vec<Buffer> {
    let mut state = playing(case);
    let keys = "j".repeat(row) + "pd\x1berl\x1bvi pe d";
    let mut after = |key| {
        press(&mut state, key);
        [frame(&mut state, (80, 24)), frame(&mut state, (200, 60))]
    };
    keys.chars().flat_map(&mut after).collect()
}

#[test]
#[ignore = "slow"]
fn faults_that_cannot_be_told_apart_give_identical_frames() {
    for (system, kind, other) in [
        (System::Store, Kind::MachineDied, Kind::Reboot),
        (System::Services, Kind::Hang, Kind::ProcessExited),
        (System::Store, Kind::ZonePowerLoss, Kind::ZoneUplink),
    ] {
        let case = case_of(system, kind);
        let row = case.situation.faults[0].nodes[0].0;
        let with = |twin: Kind| {
            let mut case = case.clone();
            let now = case.arrival.now;
            case.situation = case.situation.with_twin(0, twin);
            case.arrival = case.situation.branch(&case.prelude, &case.situation.faults);
            case.arrival.advance_to(now);
            frames(case, row)
        };
        let expected = frames(case.clone(), row);
        assert!(!case.answers[0].twins.is_empty());
        for twin in &case.answers[0].twins {
            assert!(with(*twin) == expected, "{kind:?} and {twin:?} look different");
        }
        assert!(with(other) != expected, "{kind:?} and {other:?} can be told apart");
    }
}

/// Plays a case with every probe and a restart, and checks each screen on the way.
fn check_screens(number: u32) {
    let case = Dealer::deal(CaseNumber::new(number).expect("in range"));
    let (system, answers) = (case.situation.system, case.answers.clone());
    let mut state = playing(case);
    let check = |state: &mut State, words: &[&str]| {
        for size in [(80, 24), (120, 36), (200, 60)] {
            let text = screen(state, size);
            assert!(!text.contains('…'), "case {number} has cut text:\n{text}");
            assert!(words.iter().all(|word| text.contains(word)), "{words:?}:\n{text}");
        }
        for size in [(40, 10), (50, 40), (79, 23)] {
            frame(state, size);
        }
        let buttons = buttons::of(state);
        assert!(buttons.iter().all(|it| buttons::Button::parse_key(&it.key).is_some()));
    };
    let mut always: Vec<&str> = system.nodes().map(|node| system.name(node)).collect();
    always.extend(Class::ALL.map(Class::title));
    always.extend(["CLIENTS", "▲ page", "queue", "PROBE", "ACT"]);
    always.extend((system == System::Store).then_some("fsync"));
    check(&mut state, &[&always[..], &["LOGS", "restore service", "Time passes only"]].concat());
    for answer in &answers {
        let moves = "k".repeat(6) + &"j".repeat(answer.finding.nodes[0].0);
        for key in format!("{moves}per{}", answer.class.digit()).chars() {
            press(&mut state, key);
            if !"jk".contains(key) {
                check(&mut state, &[&always[..], &["YOUR STEPS"]].concat());
            }
        }
    }
    for key in "R?\x1bd\x1bl\x1b".chars() {
        press(&mut state, key);
        check(&mut state, &[]);
    }
    press(&mut state, '\n');
    check(&mut state, &["✓ RIGHT", "RESPONSE", "WHAT IT WAS", "yours", "1 of your last 1 right"]);
    check_fit(&mut state);
    press(&mut state, 'd');
    check(&mut state, &["FAULT", "ERROR", "FAILURE"]);
}

fn check_fit(state: &mut State) {
    let text = screen(state, (80, 24));
    assert!(!text.contains("more below") && text.contains("wait"), "{text}");
    assert!(["RECOMMENDED", " later", "STILL OPEN"].iter().all(|it| text.contains(it)), "{text}");
}

/// Wrong answers and a harmful response give the longest debriefs.
#[test]
#[ignore = "slow"]
fn the_marks_of_a_bad_game_fit_the_smallest_screen() {
    for number in share(1..=40) {
        let case = Dealer::deal(CaseNumber::new(3 * number).expect("in range"));
        let mut rows: Vec<usize> = case.answers.iter().map(|it| it.suspect.0).collect();
        rows[0] = (rows[0] + usize::from(rows[0] == rows[1])) % 5;
        let harm = ["xjx", "njnjnjnjn", "RnbsjRn"][(number % 3) as usize];
        let mut state = playing(case);
        let keys = format!(
            "{harm}{0}{1}5{0}{2}6\n",
            "k".repeat(6),
            "j".repeat(rows[0]),
            "j".repeat(rows[1])
        );
        keys.chars().for_each(|key| press(&mut state, key));
        check_fit(&mut state);
    }
}

#[test]
#[ignore = "slow"]
fn every_screen_fits() {
    (1..=6).for_each(check_screens);
}

#[test]
#[ignore = "slow"]
fn every_screen_of_many_cases_fits() {
    share(7..=90).for_each(check_screens);
}

#[test]
#[ignore = "slow"]
fn the_debrief_leads_to_the_lab_the_lesson_and_another_case() {
    let case = case_of(System::Store, Kind::StaleCache);
    let number = case.number;
    let mut state = playing(case);
    "w1\n".chars().for_each(|key| press(&mut state, key));
    let debrief = screen(&mut state, (80, 24));
    assert!(debrief.contains("WRONG") && debrief.contains("gray failure"), "{debrief}");
    press(&mut state, 'l');
    let lab = state.lab().expect("the run is open");
    assert_eq!(lab.run.faults.len(), 1);
    press(&mut state, '\x1b');
    assert_eq!(screen(&mut state, (80, 24)), debrief);
    press(&mut state, '2');
    let next = state.stack.get::<OnCall>().expect("another case").number;
    assert!(next != number && next.level() as u8 == 2);
    "9\n".chars().for_each(|key| press(&mut state, key));
    assert!(screen(&mut state, (80, 24)).contains("of your last 2 right"));
    press(&mut state, 'L');
    assert!(state.stack.get::<crate::tui::course::LessonScreen>().is_some());
    press(&mut state, '\x1b');
    assert!(screen(&mut state, (80, 24)).contains("debrief"));
}

#[test]
#[ignore = "slow"]
fn a_screen_reader_gets_no_risk_in_the_exam() {
    let case = case_of(System::Services, Kind::ProcessExited);
    let mut dashboard = Investigation::new(case).dashboard;
    let (node, risk) = System::Services
        .nodes()
        .find_map(|node| Some((node, faultlab_course::oncall::risk::of(&dashboard, node)?)))
        .expect("the crashed instance's peer is the last of its service");
    let warning = super::text::risk(System::Services, node, risk);
    assert!(super::dashboard::aloud(&dashboard, node).contains(&warning));
    dashboard.is_exam = true;
    let spoken = super::dashboard::aloud(&dashboard, node);
    assert!(!spoken.contains(&warning), "{spoken}");
}

#[test]
#[ignore = "slow"]
fn a_risk_is_shown_before_the_action_and_the_lab_has_the_action() {
    let mut state = playing(Dealer::deal(CaseNumber::new(8101).expect("in range")));
    for (keys, warning) in
        [("", None), ("njnj", Some("may lose the quorum")), ("njnj", Some("last copy"))]
    {
        keys.chars().for_each(|key| press(&mut state, key));
        let text = screen(&mut state, (80, 24));
        assert!(warning.map_or(!text.contains("RISK"), |it| text.contains(it)), "{text}");
    }
    "n5\n".chars().for_each(|key| press(&mut state, key));
    let text = screen(&mut state, (80, 24));
    assert!(
        ["HARMFUL", "acknowledged writes", "data lost"].iter().all(|it| text.contains(it)),
        "{text}"
    );
    press(&mut state, 'l');
    let session = state.lab().expect("the run is open").session();
    assert_eq!(
        session.faults().iter().filter(|(it, _)| it.at > faultlab_sim::Instant(16_000_000)).count(),
        5
    );
    assert!(
        session
            .signals()
            .filter_map(|it| it.raised())
            .any(faultlab_protocols::oracles::finding::Finding::is_safety),
        "the lab finds the loss too"
    );
}

#[test]
#[ignore = "slow"]
fn lost_health_checks_are_not_blamed_on_the_clients() {
    let mut state = playing(case_of(System::Store, Kind::MonitorLink));
    "0\n".chars().for_each(|key| press(&mut state, key));
    let debrief = screen(&mut state, (200, 60));
    assert!(debrief.contains("sent by the monitor"), "{debrief}");
    press(&mut state, 'l');
    let lab = screen(&mut state, (120, 36));
    assert!(lab.contains("omission, m1") && !lab.contains("all clients"), "{lab}");
}

#[test]
fn a_link_opens_a_case_and_dealing_shows_progress() {
    let mut state = State::new(StartScreen::Home, StartupOptions::default());
    assert_eq!(on_call::open_link(&mut state, "leader-crash"), None);
    assert!(on_call::open_link(&mut state, "oncall-0").is_some_and(|it| it.is_err()));
    assert_eq!(on_call::open_link(&mut state, "oncall-4817"), Some(Ok(())));
    let before = screen(&mut state, (80, 24));
    assert!(before.contains("case 4817") && state.is_busy());
    app::tick(&mut state, 33_000, &mut || true);
    assert!(state.is_busy() && screen(&mut state, (80, 24)) != before);
}

/// Compares the error rates of each pair of instances, as a learner would on the first and last
/// dashboard.
fn has_unexplained_standout(debrief: &Debrief, report: &Report) -> bool {
    let system = debrief.telemetry.system;
    let faulty: Vec<_> =
        debrief.case.situation.faults.iter().flat_map(|it| it.nodes.clone()).collect();
    let stands_out = |node: &Node| {
        [&debrief.case.arrival.telemetry(), &debrief.telemetry].iter().any(|seen| {
            let calls = [*node, system.peers(*node)[0]].map(|it| seen.node(it).calls);
            let [own, peer] = calls.map(|it| it.missed() * 100 / it.total.max(1));
            own >= peer + 20
        })
    };
    let text = report.bystander.as_ref().map_or("", |it| &it.long);
    let is_cleared = |name| {
        text.contains(&format!("{name} was healthy")) || text.contains(&format!("Healthy {name}"))
    };
    system == faultlab_course::oncall::System::Services
        && system
            .nodes_except(&faulty)
            .into_iter()
            .filter(stands_out)
            .any(|it| !is_cleared(system.name(it)))
}

/// Reads the debrief as a learner would, for statements that cannot both be true.
fn contradictions(debrief: &Debrief) -> Vec<&'static str> {
    let report = Report::of(debrief);
    let evidence: String =
        report.evidence.iter().flatten().map(|it| it.observation.as_str()).collect();
    let (errors, failure) = (report.errors.concat(), report.failures.concat().to_lowercase());
    let undetected = |node: Node| {
        let name = debrief.telemetry.system.name(node);
        errors.contains(&format!("Undetected errors: {name}"))
            && debrief.telemetry.node(node).checks.missed() >= 3
    };
    let labels: BTreeSet<&String> = report.reruns.iter().map(|it| &it.label).collect();
    let rules_out_right = |it: &Answer| {
        it.exclusions.iter().flat_map(|it| &it.classes).any(|class| it.accepted().contains(class))
    };
    let checks = [
        (
            has_unexplained_standout(debrief, &report),
            "a healthy instance looks faulty, and no reason is given",
        ),
        (
            debrief.telemetry.system.nodes().any(undetected),
            "monitoring noticed an undetected error",
        ),
        (
            errors.contains("Divergent") && evidence.contains("agree on every"),
            "divergent logs agree",
        ),
        (
            ["omission", "timing"].iter().any(|it| failure.contains(it)),
            "the clients' failure has a node's class",
        ),
        (labels.len() < report.reruns.len(), "an action is listed twice"),
        (
            errors.contains("redundancy (now over")
                && debrief
                    .case
                    .situation
                    .faults
                    .iter()
                    .any(|it| it.disables(debrief.telemetry.system)),
            "an error is over while its fault goes on",
        ),
        (
            report
                .reruns
                .iter()
                .any(|it| it.index == debrief.comparison.best && it.ending != "healthy"),
            "the recommended response falls short",
        ),
        (debrief.case.answers.iter().any(rules_out_right), "a right class is ruled out"),
    ];
    checks.into_iter().filter(|it| it.0).map(|it| it.1).collect()
}

#[test]
#[ignore = "slow"]
fn three_hundred_cases_are_fair_and_need_a_real_decision() {
    sweep(contradictions);
}

#[test]
#[ignore = "slow"]
fn the_debrief_says_why_a_healthy_instance_looked_faulty() {
    let deal = |number| Dealer::deal(CaseNumber::new(number).expect("in range"));
    let report = |case| Report::of(&Debrief::of(&Investigation::by_reference(case)));
    let case = deal(9910);
    let (mut state, gray_db) = (playing(case.clone()), report(case));
    "jjjj5\n".chars().for_each(|key| press(&mut state, key));
    check_fit(&mut state);
    for text in [screen(&mut state, (80, 24)), gray_db.summary()] {
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(
            text.contains("web.1 was healthy") && text.contains("92% of its traffic to db.1"),
            "{text}"
        );
    }
    assert!(gray_db.decoys.is_some_and(|it| it.contains("p99 of api.2")));
    for (number, reason) in [
        (47, "both were overloaded"),
        (48, "were lost"),
        (108, "143 calls/s"),
        (120, "no instance"),
    ] {
        let case = deal(number);
        let mut state = playing(case.clone());
        let keys = if case.answers.len() == 1 { "9\n" } else { "1jjjjj8\n" };
        keys.chars().for_each(|key| press(&mut state, key));
        check_fit(&mut state);
        assert!(report(case).summary().contains(reason), "{number}");
    }
    for (number, node) in [(334, "web.1"), (449, "web.2"), (740, "db.1")] {
        let decoys = report(deal(number)).decoys.unwrap_or_default();
        assert!(
            decoys.split_once("p99 of").is_some_and(|it| it.1.contains(node)),
            "{number}: {decoys}"
        );
    }
    // Both web instances call a faulty api instance equally often.
    assert_eq!(report(deal(16)).bystander, None);
}
