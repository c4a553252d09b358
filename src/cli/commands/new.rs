//! `faultlab new`: creates a file from a commented template.

use std::path::PathBuf;
use std::process::ExitCode;

use crate::cli::protect_files::{Output, require_new};
use crate::cli::{Result, files, print};

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Template {
    /// A service graph: a model of your own services
    Mesh,
    /// An interactive lesson
    Lesson,
    /// The replay of an outage
    Incident,
    /// A talk with questions and a handout
    Talk,
}

/// The arguments of `new`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// What to create
    what: Template,
    /// The file to create [default: the template's name with .ron]
    #[arg(value_name = "FILE")]
    file: Option<PathBuf>,
}

/// Creates a file from the chosen template, and prints the command that opens it.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let (default_file, text, next_step) = match args.what {
        Template::Mesh => {
            ("mesh.ron", faultlab_assets::SCENARIO_TEMPLATE, "Run it with: faultlab run")
        }
        Template::Lesson => {
            ("lesson.ron", faultlab_assets::LESSON_TEMPLATE, "Open it with: faultlab learn")
        }
        Template::Incident => {
            ("incident.ron", faultlab_assets::INCIDENT_TEMPLATE, "Watch it with: faultlab replay")
        }
        Template::Talk => {
            ("talk.ron", faultlab_assets::TALK_TEMPLATE, "Present it with: faultlab present")
        }
    };

    let file = args.file.clone().unwrap_or_else(|| default_file.into());
    let name = file.display();
    require_new(Output { option: "new", path: &file })?;
    files::write_out(&file, text)?;
    print(format_args!("Created {name}\n{next_step} {name}\n"))?;
    Ok(ExitCode::SUCCESS)
}
