//! Tests that every command runs a saved scenario with the seed in its comment.

use crate::scratch::Scratch;

const SCENARIO: &str = "(title: \"t\", protocol: Raft(), nodes: 3, until: \"1s\",
    faults: [(id: \"late\", at: \"999999us\", fault: FullDisk(node: Node(\"n1\")))])";

#[test]
#[ignore = "slow"]
fn the_saved_seed_is_the_default_of_every_command() {
    let scratch = Scratch::new();
    scratch
        .write("saved/it.ron", format!("// Ada\r\n// Run this\u{a0}with `–seed 7`.\r\n{SCENARIO}"));
    scratch.write("plain/it.ron", format!("// Ada\r\n//\r\n{SCENARIO}"));
    for command in [
        "run FILE --json",
        "run FILE --seeds 2 --json",
        "sweep FILE --set nodes=3,5 --seeds 1 --json",
        "link FILE --page https://example.org/",
        "render FILE --at 900ms --svg a.svg",
        "check FILE",
    ] {
        let run = |folder: &str, seed: &str| {
            let line = command.replace("FILE", &format!("{folder}/it.ron")) + seed;
            let output = scratch.run(&line.split(' ').collect::<Vec<_>>());
            let drawn = std::fs::read_to_string(scratch.path("a.svg")).unwrap_or_default();
            (output.out + &output.err + &drawn).replace(folder, "")
        };
        assert_eq!(run("saved", ""), run("plain", " --seed 7"), "{command}");
        assert_ne!(run("saved", ""), run("plain", ""), "{command}");
        assert_eq!(run("saved", " --seed 1"), run("plain", ""), "{command}");
    }
}
