//! Compiles and runs the examples of the last release, unedited, against today's library.
//!
//! These are doctests, which `src/lib.rs` includes. A test program could not call an example's
//! private `main`, and `include!` rejects a file that starts with a module comment. Doctests also
//! keep the copies out of reach of rustfmt and Clippy.

#[doc = include_str!("5ce52f9c/crate_example.md")]
mod crate_example {}

/// The examples read their arguments and print their results, so the test starts itself again as
/// each of them. `standalone_crate` gives it an executable of its own.
///
/// ```standalone_crate
/// use std::process::{Command, ExitCode, Termination};
///
/// mod run_scenario {
#[doc = include_str!("5ce52f9c/run_scenario.rs")]
///     pub fn call_main() -> impl std::process::Termination {
///         main()
///     }
/// }
///
/// mod custom_protocol {
#[doc = include_str!("5ce52f9c/custom_protocol.rs")]
///     pub fn call_main() -> impl std::process::Termination {
///         main()
///     }
/// }
///
/// /// The environment variable that tells a child process which example to run.
/// const EXAMPLE: &str = "FAULTLAB_RELEASED_EXAMPLE";
///
/// const QUORUM_LOST: &str = r#"Scenario(
///     title: "Two of three nodes crash",
///     protocol: Raft(),
///     nodes: 3,
///     faults: [
///         (id: "first", at: "1s", fault: CrashStop(node: Node("n1"))),
///         (id: "second", at: "1s", fault: CrashStop(node: Node("n2"))),
///     ],
///     until: "5s",
/// )"#;
///
/// fn output_of(example: &str, arguments: &[&str]) -> String {
///     let mut command = Command::new(std::env::current_exe().expect("the test has a path"));
///     let output = command.env(EXAMPLE, example).args(arguments).output().expect("it starts");
///     assert!(output.status.success(), "{example}: {output:?}");
///     String::from_utf8(output.stdout).expect("it is text")
/// }
///
/// fn check_examples() {
///     let default = output_of("run_scenario", &[]);
///     assert!(default.starts_with("The Raft leader crashes\n"), "{default}");
///     assert!(default.contains("held      election safety\n"), "{default}");
///
///     let folder = tempfile::tempdir().expect("a scratch folder");
///     let file = folder.path().join("quorum-lost.ron");
///     std::fs::write(&file, QUORUM_LOST).expect("a new file");
///     let output = output_of("run_scenario", &[&file.display().to_string()]);
///     let (verdicts, explanation) = output.split_once("\n\n").expect("a failure is explained");
///     assert!(verdicts.starts_with("Two of three nodes crash\n"), "{output}");
///     assert!(verdicts.contains("violated"), "{output}");
///     assert!(explanation.contains("F1") || explanation.contains("F2"), "{output}");
///
///     // This example itself asserts that reruns blame only the restart.
///     let custom = output_of("custom_protocol", &[]);
///     assert!(custom.starts_with("n1 assigned sequence number 1 twice"), "{custom}");
///     assert!(custom.contains("F2"), "{custom}");
/// }
///
/// fn main() -> ExitCode {
///     match std::env::var(EXAMPLE).as_deref() {
///         Ok("run_scenario") => run_scenario::call_main().report(),
///         Ok("custom_protocol") => custom_protocol::call_main().report(),
///         Ok(other) => panic!("there is no example `{other}`"),
///         Err(_) => {
///             check_examples();
///             ExitCode::SUCCESS
///         }
///     }
/// }
/// ```
mod programs {}
