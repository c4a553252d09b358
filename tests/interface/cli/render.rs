//! Tests of `faultlab render` over a range of time, and of links to slides.

#![allow(clippy::unwrap_used)]

use serde_json::Value;

use super::commands::{ends, file, refused, unwrapped};

fn render(name: &str, arguments: &[&str]) -> String {
    let path = file(name, "");
    let option = format!("--{}", path.extension().unwrap().display());
    ends(&[&["render"][..], arguments, &[&*option, path.to_str().unwrap()]].concat(), 0);
    std::fs::read_to_string(path).unwrap()
}

/// Plays a recording in a terminal emulator. Returns each screen with its time.
fn screens(cast: &str) -> Vec<(f64, String)> {
    let mut lines = cast.lines().map(|it| serde_json::from_str::<Value>(it).unwrap());
    let header = lines.next().unwrap();
    let [width, height] = ["width", "height"]
        .map(|it| header[it].as_u64().unwrap() as u16)
        .map(|it| it.try_into().unwrap());
    let mut terminal = vt100::Parser::new(height, width, 0);
    let play = |event: Value| {
        terminal.process(event[2].as_str().unwrap().as_bytes());
        (event[0].as_f64().unwrap(), unwrapped(&terminal.screen().contents()))
    };
    lines.map(play).collect()
}

#[track_caller]
fn shows_in_order(screens: &[(f64, String)], texts: &[&str]) {
    let mut rest = screens.iter();
    for text in texts {
        assert!(rest.any(|it| it.1.contains(text)), "no `{text}` in its turn");
    }
}

#[test]
#[ignore = "slow"]
fn facebook_is_a_story_of_under_four_minutes() {
    let screens = screens(&render("story.cast", &["facebook-2021", "--size", "80x23"]));
    shows_in_order(
        &screens,
        &[
            "Instagram and WhatsApp",
            "audit tool",
            "A command meant",
            "no response",
            "no route to DNS",
            "hard to enter",
            "reconnect the backbone",
            "lookup fails",
            "turned away",
            "CONCLUSIONS",
        ],
    );
    let time = |text: &str| screens.iter().find(|it| it.1.contains(text)).unwrap().0;
    assert!((150.0..=240.0).contains(&time("CONCLUSIONS")), "{}", time("CONCLUSIONS"));
    assert!(time("15:50 UTC") > 35.0 && time("20:50 UTC") - time("hard to enter") < 15.0);
}

#[test]
#[ignore = "slow"]
fn a_brief_recording_moves_at_once_and_reaches_the_loss_of_dns_in_thirty_seconds() {
    let range =
        ["facebook-2021", "--brief", "--from", "15:37", "--to", "15:55", "--size", "100x29"];
    let screens = screens(&render("brief.cast", &range));
    shows_in_order(&screens, &["links cut", "no response", "withdrawn", "no route to DNS"]);
    assert!(screens.iter().any(|it| it.0 < 0.5 && it.1 != screens[0].1));
    assert!(screens.iter().any(|it| it.0 < 5.0 && it.1.contains("links cut")));
    assert!(screens[screens.len() - 1].0 <= 27.0);
}

#[test]
fn a_range_of_a_run_is_recorded_and_animated() {
    let range = ["leader-crash", "--from", "4990ms", "--to", "5010ms"];
    let played = screens(&render("range.cast", &range));
    assert!(!played[0].1.contains("CRASHED") && played[played.len() - 1].1.contains("CRASHED"));
    assert!(played.is_sorted_by(|a, b| a.0 <= b.0));
    let svg = render("range.svg", &range);
    for animation in svg.split("<animate ").skip(1) {
        let list = |name: &str| {
            animation
                .split(&format!("{name}=\""))
                .nth(1)
                .unwrap()
                .split('"')
                .next()
                .unwrap()
                .split(';')
        };
        let times: Vec<f64> = list("keyTimes").map(|it| it.parse().unwrap()).collect();
        assert!(
            times.is_sorted()
                && times[times.len() - 1] < 1.0
                && times.len() == list("values").count()
        );
    }
    assert!(svg.contains("<animate "));

    // A viewer that cannot animate shows the outcome.
    let mut groups = svg.split("<g visibility=").skip(1);
    assert!(groups.any(|it| it.starts_with("\"visible") && it.contains("CRASHED")));
}

#[test]
fn slides_are_recorded_and_can_be_only_their_picture() {
    let moment = screens(&render("moment.cast", &["two-phase-commit-blocks"]));
    shows_in_order(
        &moment,
        &["one message at a time", "vote yes", "crashes before", "asks for the decision"],
    );
    let whole = render("slide.svg", &["blocking", "--at", "2"]);
    let bare = render("picture.svg", &["blocking", "--at", "2", "--picture-only"]);
    assert!(
        whole.contains("Both vote") && !bare.contains("Both vote") && bare.contains("vote yes")
    );
}

#[test]
fn another_extension_is_refused_with_the_way_to_convert() {
    for (option, name, way) in [
        ("--svg", "x.png", "rsvg-convert"),
        ("--cast", "x.GIF", "agg"),
        ("--svg", "x.cast", "--cast"),
    ] {
        let path = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        assert!(
            refused(&["render", "steady", "--at", "1s", option, path.to_str().unwrap()])
                .contains(way)
        );
        assert!(!path.exists());
    }
}

#[test]
fn a_link_opens_a_talk_at_a_step() {
    let link = |arguments: &[&str]| {
        ends(&[&["link", "--page", "https://example.org/"], arguments].concat(), 0)
    };
    for (arguments, fragment) in [
        (&["silence", "--at", "4"][..], "talk/silence/4"),
        (&["blocking"], "talk/blocking"),
        (&["facebook-2021"], "facebook-2021"),
        (&["facebook-2021", "--at", "2"], "talk/facebook-2021/2"),
        (&["paxos-adopts"], "paxos-adopts"),
        (&["paxos-adopts", "--at", "3"], "talk/paxos-adopts/3"),
        (&["--talk", "silence"], "homework/silence"),
    ] {
        assert_eq!(link(arguments), format!("https://example.org/#{fragment}\n"));
    }
    assert!(
        refused(&["link", "silence", "--at", "99", "--page", "https://example.org/"])
            .contains("no step 99")
    );
}

#[test]
#[ignore = "slow"]
fn a_small_recording_does_not_ask_for_a_larger_window() {
    for size in ["100x11", "100x21"] {
        let cast = render("small.cast", &["steady", "--to", "10ms", "--size", size]);
        assert!(cast.contains("Raft") && !cast.contains("Enlarge"), "{cast}");
    }
}
