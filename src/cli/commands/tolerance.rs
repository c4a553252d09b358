//! `faultlab tolerance`: prints which protocol tolerates which failure class, or measures it again.

use std::path::PathBuf;
use std::process::ExitCode;

use faultlab_lab::parse::name_lookup;
use serde_json::json;

use crate::cli::output::tolerance_table;
use crate::cli::{Result, core_count, print, print_json_line};

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Print only the row of this protocol
    #[arg(long, value_name = "NAME")]
    pub protocol: Option<String>,
    /// Rerun the experiments behind this table and that of `effects`, and update their files in
    /// this checkout of faultlab
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["protocol", "verbose", "json"])]
    pub store: Option<PathBuf>,
    /// Number of threads; it does not affect the result [default: the number of cores]
    #[arg(long, requires = "store", value_parser = clap::value_parser!(u16).range(1..=256))]
    pub threads: Option<u16>,
    /// Also list every cell with its result
    #[arg(long, short)]
    pub verbose: bool,
    /// Print the result as JSON
    #[arg(long)]
    pub json: bool,
}

pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let protocol = args.protocol.as_deref().map(name_lookup::protocol).transpose()?;
    let protocol = protocol.map(|entry| entry.name);
    if let Some(checkout) = &args.store {
        tolerance_table::store(checkout, args.threads.map_or_else(core_count, usize::from))?;
    } else if args.json {
        print_json_line(&json!({ "cells": tolerance_table::cells(protocol) }))?;
    } else {
        print(tolerance_table::text(protocol, args.verbose))?;
    }
    Ok(ExitCode::SUCCESS)
}
