//! Tests of exercises and talks that need no screen.

mod comparisons;
mod script_lines;
