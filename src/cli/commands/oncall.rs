//! `faultlab oncall`: plays a case with a hidden fault, or prints its answer.

use std::fmt::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use crate::cli::launch_tui::{self, DisplayOptions};
use crate::cli::output::oncall_json;
use crate::cli::output::text_layout::{definitions, paragraph};
use crate::cli::{Result, print, print_json_line};
use crate::english;
use crate::lab::Replay;
use crate::lessons;
use crate::oncall::case::dealer::Dealer;
use crate::oncall::case::number::{CaseNumber, Level};
use crate::oncall::debrief::Debrief;
use crate::oncall::investigation::Investigation;
use crate::tui::app::controllers::on_call;
use crate::tui::oncall::text::{self, Report};

/// The arguments of `oncall`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A case number from 1 to 999999. The same number gives everyone the same case [default: a
    /// new case that suits your results]
    #[arg(allow_negative_numbers = true)]
    case: Option<String>,
    /// Choose a new case at this level: 1 has one clear fault, 2 adds decoys, 3 has two faults
    #[arg(long, conflicts_with = "case", value_parser = clap::value_parser!(u32).range(1..=3))]
    level: Option<u32>,
    /// Print the debrief of the case instead of playing it
    #[arg(long, requires = "case")]
    answer: bool,
    /// Print the debrief of the case as JSON
    #[arg(long, requires = "case")]
    json: bool,
    #[command(flatten)]
    pub look: DisplayOptions,
}

pub fn run(args: &Args, own: Vec<PathBuf>, look: DisplayOptions) -> Result<ExitCode> {
    let number: Option<CaseNumber> = args.case.as_deref().map(str::parse).transpose()?;
    if number.is_none() && (args.answer || args.json) {
        return Err("an answer needs a case number, such as `faultlab oncall 4817 --answer`"
            .to_owned()
            .into());
    }
    let Some(number) = number.filter(|_| args.answer || args.json) else {
        let level = args.level.and_then(Level::from_number);
        return launch_tui::open_with(own, look, "`faultlab oncall CASE --answer`", &|state| {
            on_call::open(state, number, level);
        });
    };
    let debrief = Debrief::of(&Investigation::by_reference(Dealer::deal(number)));
    let (report, token) = (Report::of(&debrief), Replay::of(&debrief.session).to_token());
    if args.json {
        print_json_line(&oncall_json::answer(&debrief, &report, &token))?;
    } else {
        print(answer(&debrief, &report, &token))?;
    }
    Ok(ExitCode::SUCCESS)
}

fn answer(debrief: &Debrief, report: &Report, token: &str) -> String {
    let seen = &debrief.telemetry;
    let mut out = paragraph(&english::capitalised(&text::titles(report.number, false)[0]));
    out += &paragraph(&format!("The page: {}.", text::alerts(seen.system, &seen.page)));
    let _ = writeln!(out, "\n{}", paragraph(&report.summary()));
    let chain =
        [("fault", &report.faults), ("error", &report.errors), ("failure", &report.failures)];
    out += &definitions(2, &chain.map(|(name, texts)| (name, texts.join(" "))));
    out += "\nWhat the evidence showed, 4 s after the page\n";
    for lines in &report.evidence {
        let line = |it: &text::Evidence| format!("{}: {}", it.observation, it.conclusion);
        out += &definitions(2, &lines.iter().map(|it| ("-", line(it))).collect::<Vec<_>>());
    }
    out.extend(report.decoys.iter().map(|text| paragraph(text)));
    if !report.lookalikes.is_empty() {
        out += "\nWhat could not be told apart\n";
        out.extend(report.lookalikes.iter().map(|text| paragraph(text)));
    }
    out += "\nThe recommended response\n";
    let advice = report.recommendation.iter();
    let advice = advice
        .map(|it| (it.purpose, format!("{}. {}", english::capitalised(&it.action), it.reason)));
    out += &definitions(2, &advice.collect::<Vec<_>>());
    let _ = write!(out, "\n{}", paragraph(&format!("Reruns, {}", report.measure[0])));
    let actions = report
        .actions
        .iter()
        .map(|it| (&it.label, format!("{}, {}  {}", it.result(), it.ending, it.tag)));
    out += &definitions(2, &actions.collect::<Vec<_>>());
    out.extend(report.notes.iter().map(|text| paragraph(text)));
    let _ =
        write!(out, "\n{}", paragraph(&format!("Still open: {}", report.follow_up().join(" "))));
    let lesson = format!("faultlab learn {}  ({})", report.lesson, lessons::label(report.lesson));
    format!("{out}\nLesson: {lesson}\nThis run in the lab:\nfaultlab replay {token}\n")
}
