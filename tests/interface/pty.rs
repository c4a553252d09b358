//! A test harness that runs the binary in a pseudo-terminal and reads its screen with a terminal
//! emulator.
//!
//! The harness never responds to terminal queries, so a program that blocks on such a response
//! makes the test time out.

use std::cell::RefCell;
use std::io::{Read, Write};
use std::num::NonZeroU16;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, native_pty_system};

/// Maximum time to wait for an expected condition. It is long, because the machine may be busy.
const WAIT_TIMEOUT: Duration = Duration::from_mins(1);

/// Maximum time to wait for remaining output after the program exits.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

struct Shared {
    emulator: vt100::Parser,
    output: Vec<u8>,
    last_output: Instant,
}

/// A program in a pseudo-terminal.
pub struct Pty {
    shared: Arc<Mutex<Shared>>,
    /// The master side of the pseudo-terminal and a writer to it, or `None` after `close`.
    window: Option<(Box<dyn MasterPty + Send>, Box<dyn Write + Send>)>,
    reader: Option<JoinHandle<()>>,
    closing: Arc<AtomicBool>,
    /// The texts that a test has waited for, and has not seen vanish.
    seen: RefCell<Vec<String>>,
    pub child: Box<dyn Child + Send + Sync>,
}

fn size(cols: u16, rows: u16) -> (NonZeroU16, NonZeroU16) {
    let at_least_two = |n: u16| NonZeroU16::new(n.max(2)).expect("two is not zero");
    (at_least_two(rows), at_least_two(cols))
}

fn pty_size(cols: u16, rows: u16) -> PtySize {
    PtySize { rows, cols, pixel_width: 0, pixel_height: 0 }
}

impl Pty {
    /// Starts a program with a minimal environment plus the variables in `more`.
    pub fn start(program: &str, arguments: &[&str], more: &[(&str, &str)], at: (u16, u16)) -> Pty {
        Pty::run(Pty::command(program, arguments, more), at)
    }

    /// Builds a command whose environment has only a few basic variables, plus those in `more`.
    pub fn command(program: &str, arguments: &[&str], more: &[(&str, &str)]) -> CommandBuilder {
        let mut command = CommandBuilder::new(program);
        command.args(arguments);
        command.env_clear();
        let home = env!("CARGO_TARGET_TMPDIR");
        let environment = [
            ("TERM", "xterm-256color"),
            ("LANG", "C.UTF-8"),
            ("HOME", home),
            ("PATH", "/usr/bin:/bin"),
            ("PS1", "PROMPT> "),
            ("RUST_BACKTRACE", "0"),
        ];
        for (name, value) in environment.iter().chain(more) {
            command.env(name, value);
        }
        command
    }

    /// Starts `command` in a terminal of size `at` (columns, rows).
    pub fn run(command: CommandBuilder, at: (u16, u16)) -> Pty {
        let pair = native_pty_system().openpty(pty_size(at.0, at.1)).expect("a pseudo-terminal");
        let child = pair.slave.spawn_command(command).expect("the program starts");
        drop(pair.slave);
        let mut reader = pair.master.try_clone_reader().expect("a reader");
        let writer = pair.master.take_writer().expect("a writer");
        let (rows, cols) = size(at.0, at.1);
        let emulator = vt100::Parser::new(rows, cols, 0);
        let shared = Shared { emulator, output: Vec::new(), last_output: Instant::now() };
        let shared = Arc::new(Mutex::new(shared));
        let reader_shared = shared.clone();
        let closing = Arc::new(AtomicBool::new(false));
        let is_closing = closing.clone();
        let reader = std::thread::spawn(move || {
            let mut bytes = vec![0; 65_536];
            while !is_closing.load(Ordering::Relaxed)
                && let Ok(count @ 1..) = reader.read(&mut bytes)
            {
                let mut shared = reader_shared.lock().expect("no test panics with the lock");
                shared.emulator.process(&bytes[..count]);
                shared.output.extend(&bytes[..count]);
                shared.last_output = Instant::now();
            }
        });
        let (window, reader) = (Some((pair.master, writer)), Some(reader));
        Pty { shared, window, reader, closing, seen: RefCell::default(), child }
    }

    /// Closes the terminal, as if the user closed its window. Call this only while the program is
    /// producing output, because the reader thread notices the request to stop only after a read.
    pub fn close(&mut self) {
        self.close_after("");
    }

    /// Sends `text`, which must make the program write something, and then closes the terminal.
    pub fn close_after(&mut self, text: &str) {
        self.closing.store(true, Ordering::Relaxed);
        self.send(text);
        // Wait for the reader thread to end before dropping the pseudo-terminal. That thread has
        // its own handle to the terminal, which keeps it open until the thread's next read returns.
        self.reader.take().expect("a window is closed once").join().expect("it panics nowhere");
        // Let the program finish its frame, or the failed write would tell it of the hang-up.
        std::thread::sleep(Duration::from_millis(200));
        self.window = None;
    }

    /// Sends `text` as keyboard input.
    pub fn send(&mut self, text: &str) {
        self.send_bytes(text.as_bytes());
    }

    /// Sends input that need not be UTF-8.
    pub fn send_bytes(&mut self, bytes: &[u8]) {
        // Ignore write errors: they mean that the program has exited, which the test's later
        // assertions detect.
        let (_, writer) = self.window.as_mut().expect("the window is open");
        let _ = writer.write_all(bytes);
        let _ = writer.flush();
    }

    /// Resizes the terminal.
    pub fn resize(&self, cols: u16, rows: u16) {
        let (high, wide) = size(cols, rows);
        self.with_shared(|shared| shared.emulator.screen_mut().set_size(high, wide));
        let (master, _) = self.window.as_ref().expect("the window is open");
        master.resize(pty_size(cols, rows)).expect("resized");
    }

    /// Writes to the screen without the program's knowledge, as another process might.
    pub fn scribble(&self, text: &str) {
        self.with_shared(|shared| shared.emulator.process(text.as_bytes()));
    }

    fn with_shared<T>(&self, at: impl FnOnce(&mut Shared) -> T) -> T {
        at(&mut self.shared.lock().unwrap_or_else(std::sync::PoisonError::into_inner))
    }

    /// Returns the text on the screen.
    pub fn text(&self) -> String {
        self.with_shared(|shared| shared.emulator.screen().contents())
    }

    /// Returns all that the program has written, including its escape sequences.
    pub fn output(&self) -> String {
        self.with_shared(|shared| String::from_utf8_lossy(&shared.output).into_owned())
    }

    /// Waits until the screen satisfies `condition`. `what` describes the condition in the timeout
    /// message.
    #[track_caller]
    pub fn wait(&self, what: &str, condition: impl Fn(&vt100::Screen) -> bool) {
        let begun = Instant::now();
        while !self.with_shared(|shared| condition(shared.emulator.screen())) {
            assert!(
                begun.elapsed() < WAIT_TIMEOUT,
                "waited for {what}; the screen:\n{}",
                self.text()
            );
            std::thread::sleep(Duration::from_millis(2));
        }
    }

    /// Waits for a text on the screen.
    #[track_caller]
    pub fn wait_text(&self, text: &str) {
        self.wait(text, |screen| screen.contents().contains(text));
        self.seen.borrow_mut().push(text.to_owned());
    }

    /// Waits until a text is gone from the screen. The test must have waited for it first, or this
    /// could return before the program has even drawn it.
    #[track_caller]
    pub fn wait_gone(&self, text: &str) {
        let was_seen = self.seen.borrow_mut().extract_if(.., |seen| seen == text).count() > 0;
        assert!(was_seen, "wait for `{text}` to appear before waiting for it to go");
        self.wait(&format!("`{text}` to go"), |screen| !screen.contents().contains(text));
    }

    /// Waits for a text, since a frame may arrive in pieces, and returns its first position as
    /// 1-based mouse coordinates (column, row).
    #[track_caller]
    pub fn find(&self, text: &str) -> (usize, usize) {
        self.wait_text(text);
        let screen = self.text();
        let mut rows = (1..).zip(screen.lines());
        let found = rows.find_map(|(row, line)| line.find(text).map(|at| (row, line, at)));
        let (row, line, at) = found.unwrap_or_else(|| panic!("no `{text}` in:\n{screen}"));
        (line[..at].chars().count() + 1, row)
    }

    /// Waits until the program has written nothing for a while.
    pub fn settle(&self) {
        // A running simulation may redraw for as long as it lasts.
        let (quiet, longest, begun) =
            (Duration::from_millis(60), Duration::from_secs(2), Instant::now());
        while self.with_shared(|shared| shared.last_output.elapsed()) < quiet
            && begun.elapsed() < longest
        {
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Waits for the program to exit and returns its exit code.
    #[track_caller]
    pub fn exit_code(&mut self) -> u32 {
        let begun = Instant::now();
        loop {
            if let Some(status) = self.child.try_wait().expect("a child to wait for") {
                // Drain the remaining output, with a timeout: there is no EOF if another process
                // still has the terminal open.
                let ended = Instant::now();
                let is_reading = |reader: &JoinHandle<()>| !reader.is_finished();
                while self.reader.as_ref().is_some_and(is_reading)
                    && ended.elapsed() < DRAIN_TIMEOUT
                {
                    std::thread::sleep(Duration::from_millis(2));
                }
                self.settle();
                return status.exit_code();
            }
            assert!(
                begun.elapsed() < WAIT_TIMEOUT,
                "it does not end; the screen:\n{}",
                self.text()
            );
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Asserts that all terminal modes have been restored, including bracketed paste.
    #[track_caller]
    pub fn assert_restored(&self) {
        self.assert_screen_restored();
        assert!(
            !self.with_shared(|shared| shared.emulator.screen().bracketed_paste()),
            "paste is given back"
        );
    }

    /// Asserts that the screen, cursor and mouse modes have been restored.
    #[track_caller]
    pub fn assert_screen_restored(&self) {
        let (alternate, hidden, mouse) = self.with_shared(|shared| {
            let screen = shared.emulator.screen();
            (screen.alternate_screen(), screen.hide_cursor(), screen.mouse_protocol_mode())
        });
        assert!(!alternate, "the alternate screen is left");
        assert!(!hidden, "the cursor is seen");
        assert_eq!(mouse, vt100::MouseProtocolMode::None, "the mouse is given back");
    }

    /// Returns whether the alternate screen is active.
    pub fn is_on_alternate_screen(&self) -> bool {
        self.with_shared(|shared| shared.emulator.screen().alternate_screen())
    }

    /// Sends the program a signal.
    pub fn signal(&self, name: &str) {
        let id = self.child.process_id().expect("a running child").to_string();
        let sent = std::process::Command::new("kill").args(["-s", name, &id]).status();
        assert!(sent.expect("`kill` is there").success());
    }
}

impl Drop for Pty {
    fn drop(&mut self) {
        let _ = self.child.kill();
    }
}
