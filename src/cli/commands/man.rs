//! `faultlab man`: prints the manual page of the program or of a subcommand.

use std::process::ExitCode;

use clap::CommandFactory;
use clap_mangen::Man;

use crate::cli::{Cli, CliError, Result, help_epilogue, print};

/// The arguments of `man`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Print the page of this command instead of the main page
    #[arg(value_name = "COMMAND")]
    command: Option<String>,
}

/// Prints the manual page.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let mut program = Cli::command();
    program.build();
    let mut page = Vec::new();
    match &args.command {
        None => {
            // Replace the long epilogue with the short one, because the next line adds the rest of
            // the long one as proper sections of the manual.
            Man::new(program.after_long_help(help_epilogue::AFTER_HELP)).render(&mut page)?;
            help_epilogue::man_page_sections().to_writer(&mut page)?;
        }
        Some(name) => {
            let found = program.find_subcommand(name).cloned();
            let command =
                found.ok_or_else(|| CliError::from(format!("there is no subcommand `{name}`")))?;
            Man::new(command).render(&mut page)?;
        }
    }
    print(String::from_utf8_lossy(&page))?;
    Ok(ExitCode::SUCCESS)
}
