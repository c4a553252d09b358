//! Tests of scenario files and scripts, and of repeating their runs.

mod aliases;
mod determinism;
mod duplicates;
mod scenario_files;
mod script_spelling;
