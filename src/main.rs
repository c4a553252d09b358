//! The entry point of the `faultlab` binary.

use std::panic;
use std::process::{self, ExitCode};

use color_eyre::eyre::Result;

/// The exit code of a Rust program that panics and unwinds.
const PANIC_EXIT_CODE: i32 = 101;

fn main() -> Result<ExitCode> {
    color_eyre::install()?;
    // The lab and release builds omit unwinding, so a panic would otherwise end in a core dump.
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        report(info);
        process::exit(PANIC_EXIT_CODE);
    }));
    faultlab::cli::main()
}
