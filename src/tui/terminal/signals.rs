//! Handling of the signals that terminate, stop or continue the process.

use std::io;

/// A received signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Caught {
    /// The process was asked to terminate. The value is the signal number.
    End(u8),
    /// Restore the terminal and stop (`SIGTSTP`).
    Stop,
    /// The process was continued after being stopped externally (`SIGCONT`).
    Continue,
}

#[cfg(unix)]
mod unix {
    use nix::sys::signal::{Signal as Number, kill};
    use nix::unistd::{Pid, getpgrp, getppid, getsid, tcgetpgrp};
    use tokio::signal::unix::{Signal, SignalKind, signal};

    use super::{Caught, io};

    /// Returns whether a shell with job control could resume the process once it is stopped.
    ///
    /// Two conditions must hold. First, the parent process is in the same Unix session. Second,
    /// this process is not in the session leader's process group. It would be if a terminal or a
    /// script had started it directly. Inside a container, a session that began outside the
    /// container has ID 0.
    pub(crate) fn can_be_continued() -> bool {
        let Ok(session) = getsid(None) else { return false };
        getpgrp() != session && getsid(Some(getppid())) == Ok(session)
    }

    /// Returns whether another job has the terminal, as after the shell's `bg`.
    pub(crate) fn is_in_background() -> bool {
        tcgetpgrp(io::stdout()).is_ok_and(|foreground| foreground != getpgrp())
    }

    /// Sends `SIGSTOP` to the process group. A `SIGCONT` follows when it is continued.
    pub(crate) fn send_stop() -> io::Result<()> {
        Ok(kill(Pid::from_raw(0), Number::SIGSTOP)?)
    }

    /// The installed signal listeners.
    #[derive(Debug)]
    pub(crate) struct Signals {
        terminate: Signal,
        hang_up: Signal,
        interrupt: Signal,
        quit: Signal,
        stop: Signal,
        resume: Signal,
    }

    impl Signals {
        /// Installs the signal listeners.
        ///
        /// # Errors
        /// Fails if a signal handler cannot be registered.
        pub(crate) fn listen() -> io::Result<Signals> {
            Ok(Signals {
                terminate: signal(SignalKind::terminate())?,
                hang_up: signal(SignalKind::hangup())?,
                interrupt: signal(SignalKind::interrupt())?,
                quit: signal(SignalKind::quit())?,
                stop: signal(SignalKind::from_raw(Number::SIGTSTP as i32))?,
                resume: signal(SignalKind::from_raw(Number::SIGCONT as i32))?,
            })
        }

        /// Waits for the next signal. Terminating signals take priority, because a shell that kills
        /// a stopped job also sends `SIGCONT`.
        pub(crate) async fn next(&mut self) -> Caught {
            let number = |number: Number| Caught::End(number as u8);
            tokio::select! {
                biased;
                _ = self.terminate.recv() => number(Number::SIGTERM),
                _ = self.hang_up.recv() => number(Number::SIGHUP),
                _ = self.interrupt.recv() => number(Number::SIGINT),
                _ = self.quit.recv() => number(Number::SIGQUIT),
                _ = self.stop.recv() => Caught::Stop,
                _ = self.resume.recv() => Caught::Continue,
            }
        }

        /// Stops the process group, like Ctrl-Z in a shell, and returns when it is continued.
        ///
        /// Consumes the resulting `SIGCONT`, so that it is not handled a second time. Uses
        /// `SIGSTOP`, because `SIGTSTP` is not delivered to an orphaned process group.
        ///
        /// # Errors
        /// Fails if the signal cannot be sent.
        pub(crate) async fn stop_the_group(&mut self) -> io::Result<()> {
            send_stop()?;
            self.resume.recv().await;
            Ok(())
        }
    }
}

#[cfg(unix)]
pub(crate) use unix::{Signals, can_be_continued};
#[cfg(unix)]
pub(super) use unix::{is_in_background, send_stop};

#[cfg(not(unix))]
mod other {
    use tokio::signal::windows::{CtrlClose, ctrl_close};

    use super::{Caught, io};

    /// Closing the console is Windows' hang-up, and gets the number of `SIGHUP`.
    const HANG_UP: u8 = 1;

    /// Returns `false`: this platform has no job control.
    pub(crate) fn can_be_continued() -> bool {
        false
    }

    pub(crate) const fn is_in_background() -> bool {
        false
    }

    /// Fails: this platform has no job control.
    pub(crate) fn send_stop() -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// The listener for the closing of the console.
    #[derive(Debug)]
    pub(crate) struct Signals(CtrlClose);

    impl Signals {
        /// Installs the listener.
        ///
        /// # Errors
        /// Fails if the handler cannot be registered.
        pub(crate) fn listen() -> io::Result<Signals> {
            ctrl_close().map(Signals)
        }

        /// Waits until the console is closed. Windows then leaves the program a few seconds.
        pub(crate) async fn next(&mut self) -> Caught {
            self.0.recv().await;
            Caught::End(HANG_UP)
        }

        /// Does nothing: this platform has no job control.
        ///
        /// # Errors
        /// Never fails on this platform.
        pub(crate) async fn stop_the_group(&mut self) -> io::Result<()> {
            std::future::ready(Ok(())).await
        }
    }
}

#[cfg(not(unix))]
pub(crate) use other::{Signals, can_be_continued};
#[cfg(not(unix))]
pub(super) use other::{is_in_background, send_stop};
