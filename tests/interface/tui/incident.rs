//! Tests of the incident screen, driven by keys: the Facebook outage replay, its what-if variants,
//! its talk and its exam.

use faultlab::testing::State;
use faultlab::testing::app::talk_rehearsal::{self, KeyTiming};
use faultlab::testing::app::{self, draw};
use faultlab::testing::input::Code;
use faultlab::testing::screen::builtin_content;
use faultlab::testing::screen::buttons::Button;
use faultlab::testing::screen::startup_options::{StartScreen, StartupOptions};
use faultlab_course::talks;
use faultlab_support::share;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

const SIZES: [(u16, u16); 5] = [(80, 24), (100, 30), (120, 36), (140, 45), (200, 60)];

fn open(start: StartScreen) -> State {
    State::new(start, StartupOptions { reduced_motion: true, ..StartupOptions::default() })
}

fn replay() -> State {
    open(builtin_content::named("facebook-2021").expect("it is built in"))
}

/// Presses keys that are named as in a keymap, and lets the background work finish after each.
fn press(state: &mut State, keys: &str) {
    for key in keys.split(' ') {
        app::input(state, Button::parse_key(key).expect("a key"));
        app::tick(state, 0, &mut || false);
    }
}

fn go_to(state: &mut State, time: &str) {
    format!("g{time}").chars().for_each(|key| _ = app::input(state, Code::Char(key)));
    press(state, "enter");
}

fn screen(state: &State, (width, height): (u16, u16)) -> String {
    let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
    draw::draw(state, buffer.area, &mut buffer);
    let rows = buffer.content.chunks(usize::from(width));
    rows.map(|row| row.iter().map(Cell::symbol).collect::<String>() + "\n").collect()
}

/// Returns the 80x24 screen with runs of blanks collapsed.
fn text(state: &State) -> String {
    screen(state, SIZES[0]).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn shows(state: &State, phrases: &[&str]) {
    let text = text(state);
    for phrase in phrases {
        assert!(text.contains(phrase), "no `{phrase}` in\n{}", screen(state, SIZES[0]));
    }
}

#[test]
#[ignore = "slow"]
fn the_map_never_moves_and_no_minute_contradicts_itself() {
    let mut state = replay();
    press(&mut state, "home");
    let places = |screen: &str| screen.lines().find(|row| row.contains("USERS")).map(str::to_owned);
    let first = SIZES.map(|size| places(&screen(&state, size)).expect("the map is shown"));
    for minute in 0..450 {
        let at = text(&state);
        let has = |phrase: &str| at.contains(phrase);
        assert_eq!(has("SERVFAIL"), has("no route to DNS") || has("lookup fails"), "{at}");
        assert_eq!(has("withdrawn") && has("SERVFAIL"), has("no route to DNS"), "{at}");
        // In the minute of the command, the story has yet to tell that requests fail.
        let is_unserved = has("no service") || has("15:39 UTC") && has("waiting");
        assert!(!has("links cut") || has("0 reachable") && is_unserved, "{at}");
        assert!(!has("no service") || !has("✓ page"), "{at}");
        assert_eq!(has("withdrawn"), has("│0 announced") || has(" 0 announced"), "{at}");
        assert!(
            has("12 running") && has("4 running") && (!has("assumed") || has("was a simulation")),
            "{at}"
        );
        for (size, first) in SIZES.iter().zip(&first).filter(|_| minute % 10 == 0) {
            let screen = screen(&state, *size);
            assert_eq!(places(&screen).as_ref(), Some(first));
            assert!(!screen.contains('…') && !screen.contains(" ms"), "{screen}");
        }
        press(&mut state, ".");
    }
    shows(&state, &["23:00 UTC", "A command cuts", "CONCLUSIONS", "3 The repair took hours"]);
    press(&mut state, "d");
    assert!(
        ["was chosen", "Fitted", "5 h 30 min"]
            .iter()
            .all(|it| screen(&state, SIZES[4]).contains(it))
    );
}

#[test]
#[ignore = "slow"]
fn the_other_incidents_fit_every_size_and_say_who_proposed_each_what_if() {
    let incidents = [
        ("github-2018", "GitHub", "FAULT: partition source: GitHub"),
        ("dynamodb-2015", "AWS", "LATENT FAULT"),
        ("crowdstrike-2024", "CrowdStrike", "ERROR: software bug"),
    ];
    for (name, proposer, step) in incidents {
        let mut state = open(builtin_content::named(name).expect("it is built in"));
        let mut seen = String::new();
        for _ in 0..13 {
            press(&mut state, "]");
            seen += &text(&state);
            for size in SIZES {
                assert!(!screen(&state, size).contains('…'), "{}", screen(&state, size));
            }
        }
        assert!(seen.contains(step), "{seen}");
        press(&mut state, "=");
        shows(&state, &[&format!("Proposed by {proposer}"), "Assumed:"]);
    }
}

/// Returns the screen at each stop that `]` reaches, up to the last page.
fn stops(state: &mut State) -> Vec<String> {
    let mut stops = vec![text(state)];
    while !stops[stops.len() - 1].contains("THE CASCADE BY CLASS") {
        assert!(stops.len() < 60, "the story does not end");
        press(state, "]");
        stops.push(text(state));
    }
    stops
}

/// Lists the sentences of an incident's story, as its file has them.
fn sentences(name: &str) -> Vec<String> {
    let path = format!("{}/assets/incidents/{name}.ron", env!("CARGO_MANIFEST_DIR"));
    let file = std::fs::read_to_string(path).expect("it is built in");
    let (mut sentences, mut list) = (Vec::new(), "");
    for line in file.lines().map(str::trim) {
        if line.ends_with(": [") || line == "]," {
            list = line;
        }
        let is_told = match list {
            "tour: [" => line.starts_with("says:"),
            "meanwhile: [" => line.starts_with('"'),
            _ => line.starts_with("tells:"),
        };
        if is_told {
            let quoted = line.split_once('"').map_or("", |it| it.1).trim_end_matches(['"', ',']);
            sentences.push(quoted.replace('\\', ""));
        }
    }
    sentences
}

#[test]
#[ignore = "slow"]
fn stepping_skips_no_sentence_in_either_direction() {
    for name in ["facebook-2021", "github-2018", "dynamodb-2015", "crowdstrike-2024"] {
        let mut state = open(builtin_content::named(name).expect("it is built in"));
        press(&mut state, "] [");
        let (stops, sentences) = (stops(&mut state), sentences(name));
        assert!(sentences.len() > 12, "{name}");
        for sentence in sentences {
            assert!(stops.iter().any(|it| it.contains(&sentence)), "{name}: {sentence}");
        }
        for stop in stops.iter().rev().skip(1) {
            press(&mut state, "[");
            assert_eq!(&text(&state), stop, "{name}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_map_changes_at_the_stop_that_tells_of_the_change() {
    for (name, changes) in [
        (
            "facebook-2021",
            &[
                ("11 announced", "If one site"),
                ("links cut", "A command meant"),
                ("0 reachable", "ERROR: partition"),
                ("no service", "no page arrives"),
                ("no response", "no page arrives"),
                ("withdrawn", "All routes to the DNS servers are gone"),
                ("SERVFAIL", "The cached answers expire"),
                ("× load", "keep retrying"),
                ("remote access ╳", "spare network"),
                ("cold caches", "as after a restart"),
                ("turned away", "let back in"),
            ][..],
        ),
        (
            "github-2018",
            &[
                ("no service", "separates the East"),
                ("diverged", "never reached the West"),
                ("slow pages", "so pages are slow"),
                ("dropped", "past their time limit"),
            ],
        ),
        (
            "dynamodb-2015",
            &[("disrupted", "network disruption drops"), ("out of service", "take themselves out")],
        ),
        (
            "crowdstrike-2024",
            &[
                ("bad update offered", "publishes"),
                ("00 down", "Windows crashes"),
                ("update withdrawn", "withdraws the update"),
            ],
        ),
    ] {
        let stops = stops(&mut open(builtin_content::named(name).expect("it is built in")));
        for (drawn, told) in changes {
            let first = stops.iter().find(|it| it.contains(drawn)).expect(drawn);
            assert!(first.contains(told), "`{drawn}` is first drawn in {first}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_story_keeps_its_classes_in_view_and_ends_with_them() {
    let mut state = replay();
    let stops = stops(&mut state);
    let supposed = stops.iter().find(|it| it.contains("SUPPOSE")).expect("the tour has one");
    assert!(supposed.contains("✓ page") && !supposed.contains("CASCADE"), "{supposed}");
    let waiting = stops.iter().find(|it| it.contains("hard to enter")).expect("it is told");
    for class in ["ERROR: correlated", "software bug latent fault", "omission failure"] {
        assert!(waiting.contains(class), "{waiting}");
    }
    shows(
        &state,
        &[
            "15:39 ╰ A command cuts the backbone configuration fault",
            "15:39 ├ Edge sites reach no data centre partition error",
            "15:50 │ ╰ DNS caches expire: lookups fail omission failure",
            "go cold (inferred)",
            "3 The repair took hours",
        ],
    );
    go_to(&mut state, "15:50");
    press(&mut state, "w");
    shows(&state, &["15:50 UTC", "Caused by", "Prevented by", "DNS stays up", "Cloudflare"]);
    assert!(!text(&state).contains("circuit breakers"), "breakers do not keep DNS up");
}

#[test]
#[ignore = "slow"]
fn a_step_follows_from_the_run_and_not_from_the_clock() {
    let mut state = replay();
    go_to(&mut state, "15:36");
    press(&mut state, "0");
    go_to(&mut state, "16:30");
    press(&mut state, "up");
    shows(&state, &["BASELINE", "resolves NO since 15:50 YES", "4 reachable", "In the baseline:"]);
    assert!(!text(&state).contains("partition"));
}

#[test]
#[ignore = "slow"]
fn playback_stops_at_the_end_of_the_day() {
    let mut state = replay();
    go_to(&mut state, "22:55");
    press(&mut state, "space");
    (0..1_500).for_each(|_| app::tick(&mut state, 33_000, &mut || false));
    shows(&state, &["paused 23:00 UTC", "CONCLUSIONS"]);
    go_to(&mut state, "23:30");
    shows(&state, &["outside the incident", "15:30 to 23:00 UTC"]);
}

#[test]
#[ignore = "slow"]
fn keeping_dns_up_gives_dns_without_a_service_and_what_ifs_combine() {
    let mut state = replay();
    go_to(&mut state, "16:30");
    press(&mut state, "= enter");
    shows(
        &state,
        &["WHAT IF: DNS stays up", "paused 15:40 UTC", "keep their routes", "DNS, what if"],
    );
    go_to(&mut state, "16:30");
    shows(&state, &["12 announced", "links cut", "no response"]);
    press(&mut state, "= 9 enter");
    shows(&state, &["WHAT IF: no ramp", "paused 21:"]);
    press(&mut state, "= 4 9 enter end");
    shows(&state, &["out-of-band works + no ramp", "because its cause does not"]);
    press(&mut state, "= 3 5 9 enter end");
    shows(&state, &["automatic rollback + DNS stays up + no ramp", "Result:"]);
    press(&mut state, "esc o");
    shows(&state, &["Failure Taxonomy", "misconfigured BGP", "Meta describes"]);
}

#[test]
#[ignore = "slow"]
fn every_page_can_be_drawn_at_any_size() {
    let mut state = replay();
    go_to(&mut state, "21:40");
    for keys in ["c", "w", "o", "d", "=", "enter", "up", "end"] {
        press(&mut state, keys);
        for size in [(40, 10), (41, 60), (60, 14), (79, 23), (500, 12), (300, 100)] {
            assert!(screen(&state, size).contains("UTC"), "{keys} at {size:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_talk_runs_its_two_what_ifs() {
    let talk = crate::common::former_talk("facebook-2021");
    let shown = talk_rehearsal::present(&talk, KeyTiming::Hurried, |_, _| {});
    assert_eq!(talk_rehearsal::surprises(&talk, &shown), [""; 0]);
    let has = |words: [&str; 2]| shown.iter().any(|s| words.iter().all(|w| s.text().contains(w)));
    assert!(has(["WHAT IF: DNS stays up", "links cut"]));
    assert!(has(["WHAT IF: no ramp", "│ overloaded"]));
}

#[test]
#[ignore = "slow"]
fn the_exam_hides_each_label_until_it_is_answered_and_reruns_the_chosen_changes() {
    let mut state = crate::common::open_former("facebook");
    press(&mut state, "enter 1 1");
    press(&mut state, "enter w");
    shows(&state, &["? ? ", "give the answers away"]);
    press(&mut state, "8 3");
    shows(&state, &["You had the class, but not the role.", "partition error"]);
    while !text(&state).contains("Make three changes") {
        press(&mut state, "x x enter");
    }
    press(&mut state, "3 4 5 1");
    shows(&state, &["0 of 3 left"]);
    press(&mut state, "enter");
    shows(&state, &["The goal is not met."]);
    press(&mut state, "r 1 6 enter");
    shows(&state, &["These changes meet the goal."]);
}

#[test]
#[ignore = "slow"]
fn a_result_is_hidden_until_its_what_if_has_run_and_an_endless_outage_says_so() {
    let mut state = replay();
    let results = |state: &State| screen(state, SIZES[4]).matches("user-minutes lost:").count();
    press(&mut state, "end w =");
    assert_eq!(results(&state), 1, "only the baseline's");
    press(&mut state, "3 enter esc = 9 enter end");
    shows(&state, &["WHAT IF: no ramp", "Result:", "not over by 23:00"]);
    press(&mut state, "=");
    assert_eq!(results(&state), 3);
}

#[test]
#[ignore = "slow"]
fn a_users_fault_is_shown_and_is_not_told_as_the_documented_cascade() {
    for tabs in share(1..=7) {
        let mut state = replay();
        press(&mut state, "home .");
        press(&mut state, &format!("{}1", "tab ".repeat(tabs)));
        go_to(&mut state, "15:38");
        shows(&state, &["YOUR FAULT", "crash-stop fault Yours:"]);
        for cause in ["TTL expired", "A command", "BGP routes no", "records expire", "Cache misses"]
        {
            assert!(!text(&state).contains(cause), "{}", screen(&state, SIZES[0]));
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_vote_keeps_its_answers_visible_and_the_last_slide_has_the_repair() {
    let talk = crate::common::former_talk("facebook-2021");
    let shown = talk_rehearsal::present(&talk, KeyTiming::Hurried, |_, _| {});
    let asking = shown.iter().filter(|it| it.stop.phase == talks::Phase::SlideStart);
    let asking: Vec<String> = asking.map(talk_rehearsal::RehearsedScreen::text).collect();
    assert_eq!(asking.len(), 5);
    for slide in asking {
        assert!(
            ["cached", "out-of-band", "resolves YES"].iter().all(|it| !slide.contains(it)),
            "{slide}"
        );
        // The prompt for the votes takes up to three rows.
        assert!(slide.lines().take(27).any(|row| row.trim_start().starts_with("C  ")), "{slide}");
    }
    assert!(shown.last().is_some_and(|it| it.text().contains("The backbone is reconnected")));
}

#[test]
fn any_minute_is_shown_before_it_is_simulated() {
    let mut state = replay();
    let mut hurry = |keys: &str, wanted: &str| {
        keys.split(' ')
            .for_each(|key| _ = app::input(&mut state, Button::parse_key(key).expect("a key")));
        shows(&state, &[wanted]);
    };
    hurry("end", "CONCLUSIONS");
    hurry("g 1 5 : 5 5 enter", "0× load");
    hurry("g 2 1 : 1 7 enter", "12 announced");
    hurry("1", "has yet to reach this minute");
    hurry("= 9 enter end", "not over by 23:00");
    let session = state.lab().expect("it is open").session();
    assert!(session.clock().0 < 1_000_000 && session.commands().is_empty());
}

#[test]
#[ignore = "slow"]
fn enter_tells_the_whole_story_and_the_article_is_among_the_sources() {
    let (mut state, mut stepped) = (replay(), replay());
    let shown = |state: &mut State| crate::common::text(state, 80, 24);
    while !shown(&mut stepped).contains("CONCLUSIONS") {
        press(&mut state, "enter");
        press(&mut stepped, "]");
        assert_eq!(shown(&mut state), shown(&mut stepped));
    }
    assert!(!shown(&mut state).contains("DIFFER"));
    press(&mut state, "d");
    assert!(shown(&mut state).contains("Failure Taxonomy"));
}
