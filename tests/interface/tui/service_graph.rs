//! Tests that the service graph diagram shows every dependency and attributes failures to the right
//! service.

use faultlab::testing::State;
use faultlab::testing::app::{self, draw, talk_rehearsal};
use faultlab::testing::input::Code;
use faultlab::testing::input::command::{Arrow, Command};
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions};
use faultlab_lab::read_scenario;
use faultlab_sim::Instant;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

const SMALL: (u16, u16) = (80, 24);
const MEDIUM: (u16, u16) = (120, 36);
const LARGE: (u16, u16) = (200, 60);

/// A service graph with twelve nodes and 16 edges. Several edges span more than one column of the
/// diagram.
const SHOP: &str = r#"
    "visitors": (rate: "20/s", mix: {"order": 0.05}, depends_on: ["storefront"]),
    "storefront": (
        depends_on: {"inventorysearchapi": (), "pricingservice": (), "basketservice": (),
            "suggestionsservice": (), "bannerservice": (), "deliveryservice": (),
            "orderservice": (per_request: 0)},
        kinds: {"order": (per_request: {"orderservice": 1})},
    ),
    "orderservice": (depends_on: ["basketservice", "inventorysearchapi", "pricingservice",
        "deliveryservice", "billingservice", "mailservice"]),
    "suggestionsservice": (depends_on: ["inventorysearchapi"]),
    "basketservice": (depends_on: ["basket-db"]),
    "inventorysearchapi": (), "pricingservice": (), "deliveryservice": (), "billingservice": (),
    "mailservice": (), "bannerservice": (), "basket-db": (),"#;

/// Opens a service graph, with a fault from 5 s on unless `fault` is empty.
fn open(services: &str, fault: &str, rest: &str) -> State {
    let fault = if fault.is_empty() {
        String::new()
    } else {
        format!(r#"(id: "f", at: "5s", fault: {fault})"#)
    };
    let text = format!(
        r#"Scenario(title: "t", until: "30s", protocol: Mesh({{{services}}}), faults: [{fault}],
            {rest})"#
    );
    let scenario = read_scenario("t", &text).expect("a valid scenario");
    State::new(StartScreen::lab(scenario, 1, "t"), StartupOptions::default())
}

/// Advances the simulation to `second` and returns the screen's text.
fn screen(state: &mut State, second: u64, size: (u16, u16)) -> String {
    let lab = state.lab_mut().expect("an open run");
    lab.simulate_to(Instant(second * 1_000_000), u64::MAX);
    lab.refresh();
    let mut buffer = Buffer::empty(Rect::new(0, 0, size.0, size.1));
    (state.size, state.toast) = (size, None);
    state.drawn = draw::draw(state, buffer.area, &mut buffer);
    let rows = buffer.content.chunks(size.0.into());
    rows.map(|row| row.iter().map(Cell::symbol).collect::<String>() + "\n").collect()
}

/// Finds a service's box on the screen. Returns its top left corner character, which shows the
/// border style, and its first line of text.
fn service(screen: &str, name: &str) -> (char, String) {
    let rows: Vec<Vec<char>> = screen.lines().map(|row| row.chars().collect()).collect();
    let is_box = |row: &[char], x: usize| {
        let title: String = row[x + 1..].iter().collect();
        "┌┏╭".contains(row[x]) && title.trim_start_matches('▸').starts_with(name)
    };
    let find = |y: usize| (0..rows[y].len()).find(|x| is_box(&rows[y], *x)).map(|x| (x, y));
    let (x, y) = (0..rows.len()).find_map(find).unwrap_or_else(|| panic!("no {name}\n{screen}"));
    let line = rows[y + 1][x + 1..].iter().take_while(|glyph| !"│┃┊".contains(**glyph));
    (rows[y][x], line.collect::<String>().trim().to_owned())
}

fn arrowheads(screen: &str) -> usize {
    screen.split(" FAULT").next().unwrap_or_default().matches(['►', '◄']).count()
}

fn headline(state: &State) -> String {
    talk_rehearsal::verdict(state)
}

#[track_caller]
fn assert_shows(screen: &str, texts: &[&str]) {
    for text in texts {
        assert!(screen.contains(text), "no `{text}` in\n{screen}");
    }
}

#[test]
fn a_dozen_services_are_drawn_with_every_edge() {
    let mut state = open(SHOP, "", "");
    for size in [MEDIUM, LARGE] {
        let screen = screen(&mut state, 2, size);
        assert_eq!(arrowheads(&screen), 16, "{screen}");
        assert_eq!(service(&screen, "basket-db").1, "0% errors", "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn a_small_screen_shows_a_neighbourhood_and_the_arrows_reach_every_service() {
    let mut state = open(SHOP, "", "");
    let first = screen(&mut state, 2, SMALL);
    assert_eq!(arrowheads(&first), 8, "{first}");
    assert_shows(&first, &["3 more out of view", "orderservice +6"]);
    let mut seen = std::collections::BTreeSet::new();
    for _ in 0..12 {
        app::perform(&mut state, Command::Move(Arrow::Down));
        let screen = screen(&mut state, 2, SMALL);
        assert!(arrowheads(&screen) > 0 && screen.contains('▸'), "{screen}");
        seen.insert(state.lab().expect("an open run").run.selection);
    }
    assert_eq!(seen.len(), 12);
}

#[test]
#[ignore = "slow"]
fn a_failure_is_attributed_to_the_dependency_that_fails() {
    let services = r#""users": (rate: "20/s", depends_on: ["api"]),
        "api": (depends_on: {"left": (timeout: "1s"), "right": (timeout: "1s")}),
        "left": (), "right": ()"#;
    for (fault, reason) in [
        (r#"Slow(node: Node("right"), by: "3s")"#, "100% timeout"),
        (r#"Kill(node: Node("right"))"#, "100% connection refused"),
        (r#"Errors(node: Node("right"), rate: 1.0)"#, "100% error"),
    ] {
        let screen = screen(&mut open(services, fault, ""), 12, SMALL);
        assert_eq!(service(&screen, "left"), ('┌', "0% errors".to_owned()), "{screen}");
        assert_eq!(service(&screen, "api").0, '┌', "a victim has a plain border\n{screen}");
        assert!(service(&screen, "right").1.starts_with('✗'), "{screen}");
        assert_shows(&screen, &[&format!("api → right: {reason}")]);
        assert!(!screen.contains("api → left") && !screen.contains("timed out"), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn rejections_by_a_breaker_or_a_pool_are_not_timeouts_of_the_callee() {
    let services = r#""users": (rate: "50/s", depends_on: ["api"]), "db": (),
        "api": (depends_on: {"db": (timeout: "1s", breaker: (failures: 5, open: "20s"))})"#;
    let shown = screen(&mut open(services, r#"CrashStop(node: Node("db"))"#, ""), 12, MEDIUM);
    assert_shows(&shown, &["api → db: 100% breaker open"]);
    for (pool, reason) in
        [(r#"timeout: "1s""#, "% timeout"), (r#"pool_timeout: "1s""#, "pool timeout")]
    {
        let services = format!(
            r#""users": (rate: "50/s", depends_on: ["api"]), "db": (service_time: "100ms"),
            "api": (depends_on: {{"db": (pool: 2, {pool})}})"#
        );
        let shown = screen(&mut open(&services, "", ""), 12, MEDIUM);
        assert_shows(&shown, &[reason, "pool 2/2"]);
        assert_eq!(service(&shown, "db"), ('┌', "0% errors".to_owned()), "{shown}");
    }
}

#[test]
fn a_slow_but_healthy_system_is_not_blamed() {
    let services =
        r#""users": (rate: "20/s", depends_on: ["api"]), "api": (service_time: "800ms")"#;
    let mut state = open(services, "", "");
    let screen = screen(&mut state, 10, MEDIUM);
    assert_eq!(service(&screen, "users").1, "0% errors");
    assert!(headline(&state) == "HEALTHY" && !screen.contains('✗'), "{screen}");
}

#[test]
#[ignore = "slow"]
fn the_outage_of_a_rare_kind_is_reported_for_as_long_as_it_lasts() {
    let slo = r#"slo: {"order": (success: 99%)}"#;
    let mut state = open(SHOP, r#"CrashStop(node: Node("billingservice"))"#, slo);
    for second in 10..30 {
        let screen = screen(&mut state, second, SMALL);
        assert!(["DEGRADED", "OUTAGE"].contains(&&*headline(&state)), "{screen}");
        assert_shows(&screen, &["order requests: success 100% → 0%", "SLO missed"]);
    }
    app::input(&mut state, Code::Char('S'));
    let screen = screen(&mut state, 30, SMALL);
    assert_shows(&screen, &["before fault", "during fault", "p50", "p99 max", "errors max"]);
    let row = |name: &str| screen.lines().find(|row| row.starts_with(name)).unwrap_or_default();
    assert_shows(row(" order "), &["100%", " 0%", "not recovered"]);
    assert_shows(row(" default "), &["not affected"]);
}

#[test]
fn standby_instances_and_a_backlog_are_not_failures() {
    let services = r#""users": (rate: "20/s", depends_on: ["api"]),
        "api": (autoscale: (max_replicas: 4), depends_on: ["jobs"]),
        "jobs": (message_queue: (), depends_on: ["worker"]),
        "worker": (workers: 1, service_time: "200ms")"#;
    let screen = screen(&mut open(services, "", ""), 5, LARGE);
    assert_eq!(service(&screen, "api"), ('┌', "0% errors".to_owned()));
    assert!(service(&screen, "jobs").1.starts_with("backlog "), "{screen}");
    assert_shows(&screen, &["3 services, 3 instances", "4 on standby"]);
}

#[test]
fn the_details_name_request_kinds_and_no_keys() {
    let services = r#""api": (),
        "users": (rate: "20/s", mix: {"order": 1.0}, depends_on: {"api": (deadline: "1s")})"#;
    for view in [Command::Details, Command::Picture] {
        let mut state = open(services, r#"Errors(node: Node("api"), rate: 0.5)"#, "");
        app::perform(&mut state, view);
        let screen = screen(&mut state, 8, LARGE);
        assert_shows(&screen, &["order request"]);
        for wrong in ["read k", "test read", "zone api", "disk durable", "timed out"] {
            assert!(!screen.contains(wrong), "{wrong} in\n{screen}");
        }
    }
}

#[test]
fn the_menus_offer_the_faults_that_only_services_have() {
    for (digit, name) in [('2', "then restarted"), ('5', "error responses")] {
        let mut state = open(SHOP, "", "");
        app::input(&mut state, Code::Char(digit));
        assert_shows(&screen(&mut state, 1, SMALL), &[name]);
        app::input(&mut state, Code::Char('x'));
        assert_shows(&screen(&mut state, 2, LARGE), &["FAULT     F1"]);
    }
}

#[test]
fn a_service_without_a_health_check_does_not_pass_one() {
    let services = r#""users": (rate: "5/s", depends_on: ["api"]), "api": (health_check: None)"#;
    let screen = screen(&mut open(services, "", ""), 2, MEDIUM);
    assert!(screen.contains("no health check") && !screen.contains("check passes"), "{screen}");
}
