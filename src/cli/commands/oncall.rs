//! `faultlab oncall`: plays a case with a hidden fault, or prints its answer.
//!
//! A case begins with a *page*: the alerts that call the on-call engineer. Its answer is the
//! *debrief*, which explains the fault, the evidence for it and the best response.
//!
//! A *decoy* is an event on the dashboard that has nothing to do with the fault. A *lookalike* is
//! another failure class that is also accepted as the diagnosis.

use std::path::PathBuf;
use std::process::ExitCode;

use faultlab_course::lessons;
use faultlab_course::oncall::case::dealer::Dealer;
use faultlab_course::oncall::case::number::{CaseNumber, Level};
use faultlab_course::oncall::debrief::Debrief;
use faultlab_course::oncall::investigation::Investigation;
use faultlab_lab::Replay;
use faultlab_support::english;
use itertools::Itertools;

use crate::cli::launch_tui::{self, DisplayOptions};
use crate::cli::output::oncall_json;
use crate::cli::output::text_layout::{definitions, paragraph};
use crate::cli::{Result, print, print_json_line};
use crate::tui::app::open::on_call;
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
    pub(crate) display: DisplayOptions,
}

/// Opens a case on the screen, or prints its debrief with `--answer` or `--json`.
pub(crate) fn run(
    args: &Args,
    lesson_paths: Vec<PathBuf>,
    display: DisplayOptions,
) -> Result<ExitCode> {
    let number: Option<CaseNumber> = args.case.as_deref().map(str::parse).transpose()?;
    let wants_answer = args.answer || args.json;
    if !wants_answer {
        let level = args.level.and_then(Level::from_number);
        let headless_alternative = "`faultlab oncall CASE --answer`";
        return launch_tui::open_with(lesson_paths, display, headless_alternative, &|state| {
            on_call::open(state, number, level);
        });
    }

    let Some(number) = number else {
        let message = "an answer needs a case number, such as `faultlab oncall 4817 --answer`";
        return Err(message.to_owned().into());
    };
    // Nobody plays the case, so generate it from its number and let as much time pass as the
    // reference procedure needs to diagnose it.
    let case = Dealer::deal(number);
    let debrief = Debrief::of(&Investigation::by_reference(case));
    let report = Report::of(&debrief);
    let token = Replay::of(&debrief.session).to_token();
    if args.json {
        print_json_line(&oncall_json::answer(&debrief, &report, &token))?;
    } else {
        print(answer(&debrief, &report, &token))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Formats the debrief as text, with a blank line between its sections. `report` holds the wording
/// of `debrief`, and `token` replays the run.
fn answer(debrief: &Debrief, report: &Report, token: &str) -> String {
    let sections = [
        introduction(debrief, report),
        diagnosis(report),
        evidence(report),
        recommendation(report),
        reruns(report),
        paragraph(&format!("Still open: {}", report.follow_up().join(" "))),
        further_study(report, token),
    ];
    sections.join("\n")
}

fn introduction(debrief: &Debrief, report: &Report) -> String {
    let is_exam = false;
    let [longest_title, ..] = text::titles(report.number, is_exam);
    let alerts = text::alerts(debrief.telemetry.system, &debrief.telemetry.page);
    paragraph(&english::capitalised(&longest_title)) + &paragraph(&format!("The page: {alerts}."))
}

fn diagnosis(report: &Report) -> String {
    let cause_chain = [
        ("fault", report.faults.join(" ")),
        ("error", report.errors.join(" ")),
        ("failure", report.failures.join(" ")),
    ];
    format!("{}\n{}", paragraph(&report.summary()), definitions(2, &cause_chain))
}

fn evidence(report: &Report) -> String {
    let mut out = "What the evidence showed, 4 s after the page\n".to_owned();
    for clues in &report.evidence {
        let bullets = clues.iter().map(|clue| ("-", describe_clue(clue)));
        out += &definitions(2, &bullets.collect_vec());
    }
    if let Some(decoys) = &report.decoys {
        out += &paragraph(decoys);
    }
    if !report.lookalikes.is_empty() {
        out += "\nWhat could not be told apart\n";
        out += &paragraphs(&report.lookalikes);
    }
    out
}

fn describe_clue(clue: &text::Evidence) -> String {
    format!("{}: {}", clue.observation, clue.conclusion)
}

fn recommendation(report: &Report) -> String {
    let steps = report.recommendation.iter().map(|step| {
        (step.purpose, format!("{}. {}", english::capitalised(&step.action), step.reason))
    });
    format!("The recommended response\n{}", definitions(2, &steps.collect_vec()))
}

/// Lists how the case ends with each action that the engineer could take.
fn reruns(report: &Report) -> String {
    let actions = report.reruns.iter().map(|action| {
        (&action.label, format!("{}, {}  {}", action.result(), action.ending, action.tag))
    });
    paragraph(&format!("Reruns, {}", report.measure.long))
        + &definitions(2, &actions.collect_vec())
        + &paragraphs(&report.notes)
}

fn further_study(report: &Report, token: &str) -> String {
    let lesson = format!("faultlab learn {}  ({})", report.lesson, lessons::label(report.lesson));
    format!("Lesson: {lesson}\nThis run in the lab:\nfaultlab replay {token}\n")
}

fn paragraphs(texts: &[String]) -> String {
    texts.iter().map(|text| paragraph(text)).collect()
}
