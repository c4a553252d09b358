//! Tests of the requests that the web build answers. `web/test.cjs` tests the page in a browser.

use serde_json::{Value, json};

fn ask(request: &Value) -> Value {
    let response = faultlab::web::respond(request.to_string().as_bytes(), || 0.0);
    serde_json::from_str(&response).expect("the response is JSON")
}

#[test]
fn a_page_answers_only_once_it_is_open() {
    let resize = json!({"Resize": [100, 30]});
    assert_eq!(ask(&resize), "the page is not open yet");
    let open = json!({"Open": {"word": "", "today": 0, "size": [80, 24], "calm": true}});
    assert_eq!(ask(&open)["height"], 24);
    assert_eq!(ask(&resize)["height"], 30);
}

/// Returns every row of the page, which a resize draws anew.
fn rows() -> String {
    ask(&json!({"Resize": [81, 24]}));
    ask(&json!({"Resize": [80, 24]}))["rows"].to_string()
}

#[test]
#[ignore = "slow"]
fn a_link_ends_the_talk_that_it_interrupts() {
    let rows_after = |first: &str, link: &str| {
        ask(&json!({"Open": {"word": first, "today": 0, "size": [80, 24], "calm": true}}));
        ask(&json!({"Word": link}));
        // In a talk, either key would return to the slide.
        for key in ["r", "pagedown"] {
            ask(&json!({"Button": key}));
        }
        rows()
    };
    for link in ["homework/silence", "steady", "facebook-2021", "dead-or-silent", "design"] {
        assert_eq!(rows_after("talk/silence/7", link), rows_after("", link), "{link}");
    }
}
