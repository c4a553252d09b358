//! What a terminal shows while an answer takes seconds to simulate.

use std::process::Command;
use std::time::Duration;

use faultlab_assets::LESSON_TEMPLATE;

use crate::pty::Pty;
use crate::scratch::Scratch;

const PROGRAM: &str = env!("CARGO_BIN_EXE_faultlab");
const QUESTION: &str = "What happens to the next write?";

#[test]
#[ignore = "slow"]
fn a_long_answer_shows_a_wait_can_be_stopped_and_skips_no_beat() {
    let quick = r#"play: ["crash n3", "c1 writes k1 at n1"]"#;
    assert!(LESSON_TEMPLATE.contains(quick));
    let long = r#"play: ["crash n3", "c1 writes k1 at n1", "run 300s"]"#;
    let folder = Scratch::new();
    folder.write("long.ron", LESSON_TEMPLATE.replacen(quick, long, 1));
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

/// A lesson whose first question takes far longer to answer than any timeout.
fn endless_lesson() -> String {
    let quick = r#"play: ["crash n3", "c1 writes k1 at n1"]"#;
    assert!(LESSON_TEMPLATE.contains(quick));
    let moves = r#", "run 600s""#.repeat(5);
    let endless = format!(r#"play: ["crash n3", "c1 writes k1 at n1"{moves}]"#);
    LESSON_TEMPLATE.replacen(quick, &endless, 1)
}

/// Starts `faultlab learn lesson.ron` in a shell with job control, and goes to the question.
fn question_in_shell(folder: &Scratch, lesson: &str) -> Pty {
    folder.write("lesson.ron", lesson);
    let root = folder.path("");
    let environment = [
        ("FAULTLAB", PROGRAM),
        ("FOLDER", root.to_str().expect("UTF-8")),
        ("FAULTLAB_REDUCED_MOTION", "1"),
    ];
    let mut pty =
        Pty::start("/bin/bash", &["--norc", "--noprofile", "-i"], &environment, (100, 30));
    pty.wait_text("PROMPT>");
    pty.send("cd \"$FOLDER\"; export FAULTLAB_DATA=\"$FOLDER/data\"\n");
    pty.send("sh -c 'echo $$ >pid; exec \"$FAULTLAB\" learn lesson.ron'\n");
    pty.wait_text("Three nodes keep");
    pty.settle();
    pty.send("\r");
    pty.wait_text(QUESTION);
    // The last row is drawn last.
    pty.wait_text("Esc");
    pty.settle();
    pty
}

fn signal(folder: &Scratch, name: &str) {
    let id = std::fs::read_to_string(folder.path("pid")).expect("the shell has written it");
    let sent = Command::new("kill").args(["-s", name, id.trim()]).status();
    assert!(sent.expect("`kill` is there").success());
}

#[track_caller]
fn wait_for_prompt(pty: &Pty) {
    pty.wait("the shell's prompt", |screen| screen.contents().trim_end().ends_with("PROMPT>"));
}

/// Returns the words above the progress line.
fn page(screen: &str) -> Vec<String> {
    let rows = screen.lines().take_while(|row| !row.contains("Working"));
    rows.flat_map(str::split_whitespace).map(str::to_owned).collect()
}

/// Starts the endless answer, and returns the page that stays on the screen meanwhile.
fn begin_wait(pty: &mut Pty) -> Vec<String> {
    pty.send("2");
    pty.wait_text("Esc stops");
    page(&pty.text())
}

#[track_caller]
fn wait_for_page(pty: &Pty, expected: &[String]) {
    pty.wait("the same page and one progress line", |screen| {
        let text = screen.contents();
        let last_row = text.lines().last().unwrap_or_default();
        page(&text) == expected
            && last_row.contains("Esc stops")
            && text.matches("Working").count() == 1
    });
}

#[test]
#[ignore = "slow"]
fn a_resize_during_a_wait_leaves_a_whole_screen() {
    let folder = Scratch::new();
    let mut pty = question_in_shell(&folder, &endless_lesson());
    let question = begin_wait(&mut pty);

    pty.resize(80, 24);
    wait_for_page(&pty, &[]);
    pty.resize(120, 36);
    wait_for_page(&pty, &question);
    pty.resize(100, 30);
    wait_for_page(&pty, &question);
    // The program may never see the smaller size.
    pty.resize(20, 5);
    pty.resize(100, 30);
    wait_for_page(&pty, &question);
    pty.scribble("\x1b[2J\x1b[Hwall message");
    pty.send("\x0c");
    wait_for_page(&pty, &question);

    pty.send("\x1b");
    pty.wait_text("Nothing has changed");
    pty.settle();
    pty.scribble("\x1b[2J\x1b[Hwall message");
    pty.send("\x0c");
    pty.wait("the page again", |screen| {
        let text = screen.contents();
        text.contains(QUESTION) && text.contains("Nothing has changed") && !text.contains("wall")
    });
    pty.send("\x03");
}

#[test]
#[ignore = "slow"]
fn a_signal_or_ctrl_c_ends_a_wait_and_keeps_the_saved_progress() {
    for (name, code) in [("TERM", 143), ("HUP", 129), ("INT", 130), ("QUIT", 131), ("Ctrl-c", 0)] {
        let folder = Scratch::new();
        let mut pty = question_in_shell(&folder, &endless_lesson());
        let progress = || std::fs::read(folder.path("data/progress.json")).expect("it is saved");
        let saved = progress();
        begin_wait(&mut pty);
        if code == 0 {
            pty.send("\x03");
        } else {
            signal(&folder, name);
        }

        wait_for_prompt(&pty);
        pty.send("echo \"status $?.\"\n");
        pty.wait_text(&format!("status {code}."));
        pty.assert_screen_restored();
        assert_eq!(progress(), saved, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn a_wait_can_be_suspended_resumed_and_killed() {
    let folder = Scratch::new();
    let mut pty = question_in_shell(&folder, &endless_lesson());
    let question = begin_wait(&mut pty);
    for is_key in [true, false] {
        if is_key {
            pty.send("\x1a");
        } else {
            signal(&folder, "TSTP");
        }
        pty.wait_text("Stopped");
        pty.assert_screen_restored();
        pty.send("clear; fg\n");
        wait_for_page(&pty, &question);
    }

    pty.send("\x1a");
    pty.wait_text("Stopped");
    // In the background it has no terminal, so it must stop again, and still end when killed.
    pty.send(
        "clear; bg; until jobs %1 | grep -q Stopped; do sleep 0.1; done; echo \"again $?.\"\n",
    );
    pty.wait_text("again 0.");
    pty.send("clear; kill %1; while kill -0 $(cat pid); do sleep 0.1; done\n");
    pty.wait_text("Exit 143");
    pty.assert_screen_restored();
}

#[test]
#[ignore = "slow"]
fn reloading_an_edited_lesson_is_a_wait_like_any_other() {
    let folder = Scratch::new();
    let mut pty = question_in_shell(&folder, LESSON_TEMPLATE);
    let first_moves = r#"play: ["c1 writes k1 at n1"]"#;
    assert!(LESSON_TEMPLATE.contains(first_moves));
    let endless = format!(r#"play: ["c1 writes k1 at n1"{}]"#, r#", "run 600s""#.repeat(5));
    folder.write("lesson.ron", LESSON_TEMPLATE.replacen(first_moves, &endless, 1));

    pty.wait_text("Esc stops");
    pty.send("\x1b");
    pty.wait_text("Nothing has changed");
    assert!(pty.text().contains(QUESTION), "{}", pty.text());
    pty.send("\x03");
}

#[test]
#[ignore = "slow"]
fn a_save_cannot_be_stopped_and_is_finished_before_a_signal_ends_the_program() {
    let folder = Scratch::new();
    let lesson = LESSON_TEMPLATE.replacen(r#""crash n3", "#, r#""crash n3", "run 1s", "#, 1);
    let mut pty = question_in_shell(&folder, &lesson);
    let progress = || std::fs::read(folder.path("data/progress.json")).expect("it is saved");
    let unanswered = progress();
    // The save of the answer waits for this lock.
    let lock = std::fs::File::create(folder.path("data/progress.lock")).expect("a lock file");
    lock.lock().expect("the lock");
    pty.send("2");
    pty.wait("a wait without an offer", |screen| {
        let text = screen.contents();
        let last_row = text.lines().last().unwrap_or_default().trim_end();
        // The bar shows that the simulation, which comes before the save, has begun.
        last_row.contains("Working █") && last_row.ends_with(" s")
    });

    signal(&folder, "TERM");
    // Give a program that does not wait for its save the time to exit.
    std::thread::sleep(Duration::from_secs(1));
    drop(lock);
    wait_for_prompt(&pty);
    pty.send("echo \"status $?.\"\n");
    pty.wait_text("status 143.");
    assert_ne!(progress(), unanswered);
}
