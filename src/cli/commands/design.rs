//! `faultlab design`: opens a design challenge, or tests one design without the screen.
//!
//! A *brief* states a challenge: its requirements, options and budget. A *design* chooses a value
//! for each option, and is tested with the brief's *attacks*, each of which injects faults.

use std::fmt::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use faultlab_course::design::attempt::Attempt;
use faultlab_course::design::{self, Brief};
use faultlab_lab::Replay;
use faultlab_support::english;
use itertools::Itertools;

use crate::cli::launch_tui::{self, DisplayOptions};
use crate::cli::output::text_layout::{definitions, paragraph};
use crate::cli::{Result, exit_code, print};
use crate::tui::app::open;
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
    pub(crate) display: DisplayOptions,
}

/// Lists the briefs (`--list`), tests one design (`--set`), or else opens the challenge on screen.
pub(crate) fn run(
    args: &Args,
    lesson_paths: Vec<PathBuf>,
    display: DisplayOptions,
) -> Result<ExitCode> {
    let brief = args.name.as_deref().map(design::find).transpose()?;
    if args.list {
        print(brief.map_or_else(list_briefs, describe_brief))?;
        return Ok(ExitCode::SUCCESS);
    }

    if let Some(brief) = brief
        && !args.set.is_empty()
    {
        let design = brief.design(args.set.iter().map(String::as_str))?;
        let attempt = Attempt::new(brief, design).finished();
        print(describe_attempt(&attempt))?;
        return Ok(exit_code(attempt.evaluation.passes()));
    }

    launch_tui::open_with(lesson_paths, display, "--list and --set", &|state| {
        open::design::open(state, brief);
    })
}

fn title(brief: &Brief) -> String {
    let [long_title, _] = text::titles(brief);
    english::capitalised(&long_title)
}

fn list_briefs() -> String {
    let rows = design::all().iter().map(|brief| (&brief.name, title(brief))).collect_vec();
    definitions(0, &rows)
}

fn describe_brief(brief: &Brief) -> String {
    let mut out = format!("{}\n{}", paragraph(&title(brief)), paragraph(&brief.description));
    let requirements = brief.requirements.iter().map(|(requirement, _)| ("must", requirement));
    out += &definitions(2, &requirements.collect_vec());

    let _ = writeln!(out, "\nOptions, with a budget of {}. The costs are invented.", brief.budget);
    for (index, option) in brief.options.iter().enumerate() {
        let values = option.values.iter().map(|value| &value.name).join("|");
        let _ = writeln!(out, "  {}={values}", option.name);
        let costs = text::costs(brief, &brief.first_design(), index);
        out += &definitions(2, &[("", format!("{} {costs}", option.about))]);
    }
    out
}

/// Describes a tested design: its cost, the result of each attack, and the verdict.
fn describe_attempt(attempt: &Attempt) -> String {
    let evaluation = &attempt.evaluation;
    let brief = evaluation.brief;
    let report = Report::of(attempt);

    let mut out = paragraph(&title(brief));
    out += &paragraph(&format!("Design: {}", brief.settings(&evaluation.design).join(" ")));
    let cost = evaluation.cost();
    let budget = brief.budget;
    let _ = writeln!(out, "Cost: {cost} of a budget of {budget}. The costs are invented.\n");

    let attacks = brief.attacks.iter().enumerate().map(|(index, attack)| {
        let (_style, result) = text::result(evaluation, index);
        (result, format!("{} ({})", attack.title, text::class(attack)))
    });
    out += &definitions(2, &attacks.collect_vec());

    let verdict = match report.verdict {
        Verdict::Passed => "PASSED",
        Verdict::OverBudget => "OVER BUDGET",
        Verdict::Defeated => "DEFEATED",
    };
    let _ = write!(out, "\n{}", paragraph(&format!("{verdict}. {}", report.summary.join(" "))));

    // If an attack defeated the design, show its cause chain and a token that replays the attack.
    if let Some(defeat) = &report.defeat
        && let Some(session) = attempt.defeating_run()
    {
        let cause_chain = [
            ("fault", defeat.faults.join(" ")),
            ("error", defeat.errors.join(" ")),
            ("failure", defeat.failures.join(" ")),
        ];
        out += &definitions(2, &cause_chain);
        let token = Replay::of(session).to_token();
        let _ =
            writeln!(out, "\nThis run in the lab ({}):\nfaultlab replay {token}", defeat.moment);
    }

    // If the design survived, say what each of its choices achieved (its *credit*).
    let credits = report.credits.iter().map(|credit| (&credit.choice, &credit.text));
    out + &definitions(2, &credits.collect_vec())
}
