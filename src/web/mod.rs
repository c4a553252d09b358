//! The web build, which shows the same TUI in a browser. The crate in `web/` adds only the
//! WebAssembly entry points, so that the TUI's types need not be public.

mod page_events;
mod storage;

use std::cell::RefCell;

use page_events::{Page, Request};

thread_local! {
    static PAGE: RefCell<Option<Page>> = const { RefCell::new(None) };
}

/// Handles a request of the page's script, and returns the response. Both are JSON. `now` returns
/// the milliseconds since the page was opened.
pub fn respond(request: &[u8], now: fn() -> f64) -> String {
    let request = serde_json::from_slice::<Request>(request);
    PAGE.with_borrow_mut(|page| match (request, &mut *page) {
        (Ok(Request::Open(opened)), _) => page.insert(Page::open(opened, now)).draw(),
        (Ok(request), Some(page)) => page.handle(request),
        (Ok(_), None) => "\"the page is not open yet\"".to_owned(),
        (Err(error), _) => serde_json::to_string(&error.to_string()).unwrap_or_default(),
    })
}
