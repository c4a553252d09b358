//! A scratch folder in which to write files and run the program.

use std::process::Command;

pub struct Scratch(tempfile::TempDir);

#[derive(Debug)]
pub struct Output {
    pub code: Option<i32>,
    pub out: String,
    /// Standard error, as one line.
    pub err: String,
}

impl Scratch {
    pub fn new() -> Scratch {
        Scratch(tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a scratch folder"))
    }

    pub fn path(&self, name: &str) -> std::path::PathBuf {
        self.0.path().join(name)
    }

    pub fn write(&self, name: &str, bytes: impl AsRef<[u8]>) -> &Scratch {
        let path = self.path(name);
        std::fs::create_dir_all(path.parent().expect("it is in a folder")).expect("a new folder");
        std::fs::write(path, bytes).expect("a new file");
        self
    }

    pub fn run(&self, args: &[&str]) -> Output {
        let mut command = Command::new(env!("CARGO_BIN_EXE_faultlab"));
        command.env("FAULTLAB_DATA", self.path("data")).env("FAULTLAB_CONFIG", self.path("config"));
        // Standard error must not depend on how busy the machine is.
        command.env("FAULTLAB_NOTE_SECONDS", "3600");
        let output = command.current_dir(&self.0).args(args).output().expect("the program runs");
        let [out, err] =
            [output.stdout, output.stderr].map(|it| String::from_utf8(it).expect("it is text"));
        let err = err.split_whitespace().collect::<Vec<_>>().join(" ");
        Output { code: output.status.code(), out, err }
    }
}
