//! What a terminal shows while an answer takes seconds to simulate.

use faultlab::lessons::START;

use crate::pty::Pty;
use crate::scratch::Scratch;

const PROGRAM: &str = env!("CARGO_BIN_EXE_faultlab");
const QUESTION: &str = "What happens to the next write?";

#[test]
#[ignore = "slow"]
fn a_long_answer_shows_a_wait_can_be_stopped_and_skips_no_beat() {
    let quick = r#"play: ["crash n3", "c1 writes k1 at n1"]"#;
    assert!(START.contains(quick));
    let long = r#"play: ["crash n3", "c1 writes k1 at n1", "run 300s"]"#;
    let folder = Scratch::new();
    folder.write("long.ron", START.replacen(quick, long, 1));
    let lesson = folder.path("long.ron");
    let data = folder.path("data");
    let environment = [
        ("FAULTLAB_DATA", data.to_str().expect("UTF-8")),
        ("FAULTLAB_REDUCED_MOTION", "1"),
        // Without a background, a blank cell is not repainted unless it is known to have changed.
        ("NO_COLOR", "1"),
    ];
    let arguments = ["learn", lesson.to_str().expect("UTF-8")];
    let mut pty = Pty::start(PROGRAM, &arguments, &environment, (80, 24));
    pty.wait_text("Three nodes keep");
    pty.settle();
    pty.send("\r");
    pty.wait_text(QUESTION);

    pty.send("2");
    pty.wait_text("Esc stops");
    pty.send("\x1b");
    pty.wait_text("Nothing has changed");
    assert!(pty.text().contains(QUESTION) && !pty.text().contains("without n3"), "{}", pty.text());

    pty.send("2");
    pty.wait_text("Esc stops");
    pty.send("\r\r\r");
    pty.wait_text("The client gets its ok, without n3.");
    pty.settle();
    let answered = pty.text();
    assert!(answered.contains("without n3"), "{answered}");
    pty.resize(90, 24);
    pty.wait("a wider screen", |screen| screen.contents() != answered);
    pty.settle();
    pty.resize(80, 24);
    let trimmed = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    pty.wait("the same screen", |screen| trimmed(&screen.contents()) == trimmed(&answered));
    pty.send("\r");
    pty.wait_text("A write needs only");
}
