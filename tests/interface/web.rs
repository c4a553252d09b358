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
