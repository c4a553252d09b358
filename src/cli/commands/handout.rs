//! `faultlab handout`: writes the question sheet and the answer sheet of a talk.

use std::path::PathBuf;
use std::process::ExitCode;

use super::present;
use crate::cli::output::markdown;
use crate::cli::output::talk_handout::{Handout, screen_file};
use crate::cli::{Result, files, idle_lines, print, print_error};
use crate::talks::{Phase, TalkStep};
use crate::tui::app::talk_rehearsal::KeyTiming;
use crate::tui::app::{recording, talk_rehearsal};
use crate::tui::export::svg::{ExportPalette, svg};

/// HTML that starts a new printed page, since Markdown has no page break syntax.
const PAGE_BREAK: &str =
    "\n<div style=\"break-before: page; page-break-before: always\"></div>\n\n";
/// File name of the system diagram that appears on the question sheet.
const DIAGRAM_FILE: &str = "system.svg";

/// The arguments of `handout`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Without --questions or --answers, both sheets are written, with a page \
                        break between them.")]
pub struct Args {
    /// Anything that `faultlab present` takes, such as a talk, a lesson or a script
    #[arg(value_name = "TALK|FILE")]
    talk: String,
    /// Write only the question sheet, which has room to write and no answers
    #[arg(long, conflicts_with = "answers")]
    questions: bool,
    /// Write only the answer sheet
    #[arg(long)]
    answers: bool,
    /// Write a self-contained web page to print from a browser, instead of Markdown
    #[arg(long)]
    html: bool,
    /// Write handout.md, questions.md and answers.md to this directory, with the screens as SVG
    /// files
    #[arg(long, value_name = "FOLDER")]
    pictures: Option<PathBuf>,
}

/// Prints the requested sheets, or writes them and their images to the `--pictures` directory.
pub fn run(args: &Args) -> Result<ExitCode> {
    let (name, talk) = present::talk(&args.talk)?;
    idle_lines::warn_of_talk(&args.talk, &talk, usize::MAX);
    let name = if name == args.talk { &name } else { "FILE" };
    let needs_screens = !args.questions || args.pictures.is_some();
    let screens = needs_screens.then(|| talk_rehearsal::give(&talk, KeyTiming::Hurried, |_, _| {}));
    let mut screens = screens.unwrap_or_default();
    // Skip the title screen, since the handout has its own title.
    screens.retain(|shown| shown.stop.phase != Phase::Opens);
    let system = recording::handout_diagram(&talk);
    let picture = svg(&system, &ExportPalette::LIGHT);
    let links_screens = args.pictures.is_some();
    let diagram = match (args.html, links_screens) {
        // Strip newlines from the SVG, because a blank line ends an HTML block in Markdown.
        (true, _) => format!("<div>{}</div>", picture.replace('\n', "")),
        (false, true) => format!("![The system at the start of the talk]({DIAGRAM_FILE})"),
        (false, false) => format!("````text\n{}````", talk_rehearsal::text_of(&system)),
    };
    let mut deck = talk.lesson_deck();
    let context = |(index, step): (usize, &TalkStep)| {
        deck.as_mut()
            .filter(|_| step.asks.is_some())
            .map(|it| it.context(index))
            .unwrap_or_default()
    };
    let contexts = talk.beats.iter().enumerate().map(context).collect();
    let handout = Handout {
        contexts,
        solution: deck.map(|it| it.solution).unwrap_or_default(),
        talk: &talk,
        name,
        screens: &screens,
        diagram,
        is_html: args.html,
        links_screens,
    };
    let (questions, answers) = (handout.question_sheet(), handout.answer_sheet());
    let sheets = match (args.questions, args.answers) {
        (true, _) => vec![("questions", questions)],
        (_, true) => vec![("answers", answers)],
        _ => {
            let both = format!("{questions}{PAGE_BREAK}{answers}");
            vec![("handout", both), ("questions", questions), ("answers", answers)]
        }
    };
    let render = |sheet: &str| {
        if args.html { markdown::to_html(&talk.title, sheet) } else { sheet.to_owned() }
    };
    let Some(folder) = &args.pictures else {
        print(render(&sheets[0].1))?;
        return Ok(ExitCode::SUCCESS);
    };
    files::write_out(&folder.join(DIAGRAM_FILE), &picture)?;
    for (index, shown) in screens.iter().enumerate() {
        files::write_out(
            &folder.join(screen_file(index)),
            &svg(&shown.screen, &ExportPalette::LIGHT),
        )?;
    }
    let path = |name: &str| folder.join(name).with_extension(if args.html { "html" } else { "md" });
    for (name, sheet) in &sheets {
        files::write_out(&path(name), &render(sheet))?;
    }
    print(format_args!("{}\n", path(sheets[0].0).display()))?;
    if let [_, (questions, _), (answers, _)] = sheets[..] {
        let [questions, answers] = [questions, answers].map(path);
        let (questions, answers) = (questions.display(), answers.display());
        print_error(&format!("The separate sheets are {questions} and {answers}."));
    }
    Ok(ExitCode::SUCCESS)
}
