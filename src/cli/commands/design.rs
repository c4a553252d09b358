//! `faultlab design`: opens a design challenge, or tests one design without the screen.

use std::fmt::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use crate::cli::launch_tui::{self, DisplayOptions};
use crate::cli::output::text_layout::{definitions, paragraph};
use crate::cli::{Result, print};
use crate::design::attempt::Attempt;
use crate::design::{self, Brief};
use crate::english;
use crate::lab::Replay;
use crate::tui::app::controllers;
use crate::tui::design::text::{self, Report, Verdict};

/// The arguments of `design`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The name of a brief [default: choose one on the screen]
    name: Option<String>,
    /// List the briefs or, with a name, that brief's options
    #[arg(long, conflicts_with = "set")]
    list: bool,
    /// Test this design without the screen, and exit with 1 unless it passes. An option that is
    /// not set has its first value
    #[arg(long, value_name = "OPTION=VALUE", num_args = 1.., requires = "name")]
    set: Vec<String>,
    #[command(flatten)]
    pub look: DisplayOptions,
}

pub fn run(args: &Args, own: Vec<PathBuf>, look: DisplayOptions) -> Result<ExitCode> {
    match args.name.as_deref().map(design::find).transpose()? {
        None if args.list => {
            let row = |brief: &'static Brief| {
                (&brief.name, english::capitalised(&text::titles(brief)[0]))
            };
            print(definitions(0, &design::all().iter().map(row).collect::<Vec<_>>()))?;
        }
        Some(brief) if args.list => print(description(brief))?,
        Some(brief) if !args.set.is_empty() => {
            let design = brief.design(args.set.iter().map(String::as_str))?;
            let attempt = Attempt::new(brief, design).finished();
            print(result(&attempt))?;
            return Ok(if attempt.evaluation.passes() {
                ExitCode::SUCCESS
            } else {
                ExitCode::FAILURE
            });
        }
        brief => {
            return launch_tui::open_with(own, look, "--list and --set", &|state| {
                controllers::design::open(state, brief);
            });
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn description(brief: &Brief) -> String {
    let mut out = paragraph(&english::capitalised(&text::titles(brief)[0]))
        + "\n"
        + &paragraph(&brief.description);
    out +=
        &definitions(2, &brief.requirements.iter().map(|it| ("must", &it.0)).collect::<Vec<_>>());
    let _ = writeln!(out, "\nOptions, with a budget of {}. The costs are invented.", brief.budget);
    for (index, option) in brief.options.iter().enumerate() {
        let values: Vec<&str> = option.values.iter().map(|value| value.name.as_str()).collect();
        let _ = writeln!(out, "  {}={}", option.name, values.join("|"));
        let costs = text::costs(brief, &brief.first_design(), index);
        out += &definitions(2, &[("", format!("{} {costs}", option.about))]);
    }
    out
}

fn result(attempt: &Attempt) -> String {
    let (evaluation, report) = (&attempt.evaluation, Report::of(attempt));
    let brief = evaluation.brief;
    let mut out = paragraph(&english::capitalised(&text::titles(brief)[0]));
    out += &paragraph(&format!("Design: {}", brief.settings(&evaluation.design).join(" ")));
    let (cost, budget) = (evaluation.cost(), brief.budget);
    let _ = writeln!(out, "Cost: {cost} of a budget of {budget}. The costs are invented.\n");
    let attacks = brief.attacks.iter().enumerate().map(|(index, attack)| {
        (text::result(evaluation, index).1, format!("{} ({})", attack.title, text::class(attack)))
    });
    out += &definitions(2, &attacks.collect::<Vec<_>>());
    let word = match report.verdict {
        Verdict::Passed => "PASSED",
        Verdict::OverBudget => "OVER BUDGET",
        Verdict::Defeated => "DEFEATED",
    };
    let _ = write!(out, "\n{}", paragraph(&format!("{word}. {}", report.summary.join(" "))));
    if let Some((defeat, session)) = report.defeat.as_ref().zip(attempt.defeating_run()) {
        let chain =
            [("fault", &defeat.faults), ("error", &defeat.errors), ("failure", &defeat.failures)];
        out += &definitions(2, &chain.map(|(name, texts)| (name, texts.join(" "))));
        let token = Replay::of(session).to_token();
        let _ =
            writeln!(out, "\nThis run in the lab ({}):\nfaultlab replay {token}", defeat.moment);
    }
    let credits: Vec<_> = report.credits.iter().map(|it| (&it.choice, &it.text)).collect();
    out + &definitions(2, &credits)
}
