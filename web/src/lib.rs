//! The WebAssembly entry points of the web build, which shows the same TUI in a browser.
//!
//! The JavaScript side (`page/lab.js`) and this module share a single buffer. JavaScript writes
//! user input to it and reads back the screen changes, both as JSON. No generated bindings are
//! needed, and the only unsafe code is the declarations of the few exported and imported functions.

use std::cell::{Cell, RefCell};
use std::sync::Once;

thread_local! {
    /// The shared buffer. It holds the latest request, and then the response to it.
    static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    /// Length of the panic message in the buffer, or 0 if there has been no panic.
    static PANIC_MESSAGE_LEN: Cell<usize> = const { Cell::new(0) };
}

mod browser {
    #[link(wasm_import_module = "env")]
    unsafe extern "C" {
        /// Returns the milliseconds since the page was opened.
        pub safe fn now() -> f64;
    }
}

/// Resizes the buffer for a request of `bytes` bytes and returns its address.
#[unsafe(no_mangle)]
pub extern "C" fn room(bytes: usize) -> *const u8 {
    BUFFER.with_borrow_mut(|text| {
        text.clear();
        text.resize(bytes, 0);
        text.as_ptr()
    })
}

/// Returns the address of the buffer that holds the response, for JavaScript to read.
#[unsafe(no_mangle)]
pub extern "C" fn answer() -> *const u8 {
    BUFFER.with_borrow(Vec::as_ptr)
}

/// Returns the length of the panic message in the buffer, or 0 if there has been no panic.
#[unsafe(no_mangle)]
pub extern "C" fn broke() -> usize {
    PANIC_MESSAGE_LEN.get()
}

/// Handles the request in the buffer, replaces it with the response, and returns the response's
/// length.
#[unsafe(no_mangle)]
pub extern "C" fn ask() -> usize {
    static REPORT_PANICS: Once = Once::new();
    REPORT_PANICS.call_once(|| {
        std::panic::set_hook(Box::new(|info| PANIC_MESSAGE_LEN.set(put(&info.to_string()))));
    });
    // The request is taken out, because a panic must be able to write to the buffer.
    let request = BUFFER.take();
    put(&faultlab::web::respond(&request, || browser::now()))
}

fn put(answer: &str) -> usize {
    BUFFER.with_borrow_mut(|text| {
        text.clear();
        text.extend_from_slice(answer.as_bytes());
        text.len()
    })
}
