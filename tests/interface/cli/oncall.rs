//! Tests of `faultlab oncall`: its answers, its errors, and the results that it saves.

use serde_json::Value;

use super::commands::{ends, refused, unwrapped};

#[test]
#[ignore = "slow"]
fn the_answer_is_the_same_as_text_and_as_json_and_its_token_opens() {
    let answer: Value = serde_json::from_str(&ends(&["oncall", "9", "--json"], 0)).expect("JSON");
    let text = unwrapped(&ends(&["oncall", "9", "--answer"], 0));
    let faults = answer["faults"].as_array().expect("a list");
    assert_eq!((faults.len(), &answer["level"]), (2, &Value::from(3)));
    for fault in faults {
        assert!(text.contains(fault["text"].as_str().expect("text")), "{text}");
        assert_eq!(fault["accepted_classes"][0], fault["class"]);
    }
    let actions = answer["actions"].as_array().expect("a list");
    assert_eq!(actions.iter().filter(|action| action["best"] == true).count(), 1);
    let follow_up = answer["follow_up"].as_array().expect("a list");
    assert!(!follow_up.is_empty());
    assert!(follow_up.iter().all(|it| text.contains(it.as_str().expect("text"))), "{text}");
    for action in actions {
        let result = format!("{} + {} later", action["bad_during"], action["bad_later"]);
        assert!(text.contains(&result), "{result}: {text}");
    }
    let token = answer["token"].as_str().expect("text");
    let run: Value = serde_json::from_str(&ends(&["run", token, "--json"], 0)).expect("JSON");
    assert!(run["parted_by_us"].is_null() && run["faults"].as_array().expect("a list").len() >= 2);
}

#[test]
fn a_wrong_case_number_is_refused() {
    for number in ["0", "-3", "1000000", "99999999999999999999", "abc", "4.5", ""] {
        let error = refused(&["oncall", number, "--answer"]);
        let expected = format!("there is no case `{number}`; expected a whole number from 1 to");
        assert!(error.contains(&expected), "{error}");
    }
    assert!(refused(&["oncall", "--answer"]).contains("<CASE>"));
}

#[cfg(unix)]
#[test]
#[ignore = "slow"]
fn results_survive_a_kill_and_two_instances_and_leave_lessons_alone() {
    use crate::pty::Pty;
    let folder = tempfile::tempdir().expect("a folder for the test");
    let file = folder.path().join("progress.json");
    let read = || -> Value {
        serde_json::from_str(&std::fs::read_to_string(&file).expect("it exists")).expect("JSON")
    };
    let stored = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stored/progress/middle.json");
    std::fs::copy(stored, &file).expect("copied");
    let mut before = read();
    // Progress is always written in the latest version.
    before["version"] = 2.into();
    let data = [("FAULTLAB_DATA", folder.path().to_str().expect("a plain name"))];
    let start =
        |arguments: &[&str]| Pty::start(env!("CARGO_BIN_EXE_faultlab"), arguments, &data, (80, 24));
    let review = || {
        let home = start(&[]);
        home.wait_text("Real outages");
        home.text().lines().find(|line| line.contains("for review")).map(str::to_owned)
    };
    let due = review();
    // Both instances have read the file before either saves.
    let mut both = ["4", "7"].map(|case| start(&["oncall", case]));
    for pty in &both {
        pty.wait_text("What is wrong with");
    }
    for (pty, played) in both.iter_mut().zip(1..) {
        pty.send("0");
        pty.wait_text("You say: false alarm");
        pty.send("\r");
        pty.wait_text(&format!("of your last {played} right"));
        pty.signal("KILL");
    }
    let mut after = read();
    let results = after["lessons"].as_object_mut().and_then(|all| all.remove("on-call"));
    let results = results.expect("they are saved");
    let keys: Vec<&String> = results["answers"].as_object().expect("a map").keys().collect();
    assert_eq!(keys, ["000001/4/byzantine", "000002/7/byzantine"]);
    assert_eq!(after, before);
    assert_eq!(review(), due, "a missed case is not a question to review");
}
