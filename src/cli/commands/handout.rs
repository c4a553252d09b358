//! `faultlab handout`: writes the question sheet and the answer sheet of a talk.
//!
//! The question sheet shows a diagram of the system and the talk's questions. The answer sheet also
//! needs the talk's screens, which are captured by playing the talk without a terminal. `Handout`
//! writes the text of both; this module gathers its inputs and writes the files.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use faultlab_course::talks::{Phase, Talk};
use ratatui::buffer::Buffer;

use super::present::{self, NamedTalk};
use crate::cli::output::markdown;
use crate::cli::output::talk_handout::{Handout, screen_file};
use crate::cli::protect_files::{GeneratedFile, Output, require_distinct, require_unchanged};
use crate::cli::{Result, files, idle_lines, print, print_error};
use crate::tui::app::recording;
use crate::tui::app::talk_rehearsal::{self, KeyTiming, RehearsedScreen};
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
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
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
    /// Let --pictures replace existing files, such as those of an earlier version of the talk
    #[arg(long, requires = "pictures")]
    overwrite: bool,
}

/// A document to print or write.
struct Sheet<'a> {
    file_stem: &'static str,
    title: &'a str,
    markdown: String,
}

impl Sheet<'_> {
    fn render(&self, is_html: bool) -> String {
        if is_html { markdown::to_html(self.title, &self.markdown) } else { self.markdown.clone() }
    }
}

/// Prints the requested sheets, or writes them and their images to the `--pictures` directory.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let NamedTalk { name, talk } = present::load_talk(&args.talk)?;
    // Warn of lines that have no effect, on every slide of the talk.
    let last_slide = usize::MAX;
    idle_lines::warn_of_talk(&args.talk, &talk, last_slide);

    let needs_screens = !args.questions || args.pictures.is_some();
    let screens = if needs_screens { capture_screens(&talk) } else { Vec::new() };
    let diagram = recording::handout_diagram(&talk);
    let handout = Handout {
        contexts: question_contexts(&talk),
        talk: &talk,
        // The homework prints this name in a `faultlab lab --talk` command. If loading changed the
        // name, as it does by making a relative path absolute, print a placeholder instead.
        name: if name == args.talk { &name } else { "FILE" },
        screens: &screens,
        diagram: diagram_markdown(&diagram, args),
        is_html: args.html,
        links_screens: args.pictures.is_some(),
    };
    let sheets = requested_sheets(&handout, args);

    match &args.pictures {
        Some(folder) => {
            let pictures = picture_files(folder, &diagram, &screens);
            write_files(&pictures, &sheet_files(folder, &sheets, args.html), args)?;
        }
        None => print(sheets[0].render(args.html))?,
    }
    Ok(ExitCode::SUCCESS)
}

/// Plays the talk, and returns the screen at each pause.
fn capture_screens(talk: &Talk) -> Vec<RehearsedScreen> {
    let mut screens = talk_rehearsal::present(talk, KeyTiming::Hurried, |_, _| {});
    // Skip the title screen, since the handout has its own title.
    screens.retain(|screen| screen.stop.phase != Phase::Title);
    screens
}

/// Returns, for each slide, what a reader without the slides must know to answer its question. The
/// text is empty if the slide has no question or no cast.
fn question_contexts(talk: &Talk) -> Vec<String> {
    let mut contexts = vec![String::new(); talk.slides.len()];
    let Some(mut player) = talk.cast_player() else { return contexts };
    for (index, slide) in talk.slides.iter().enumerate() {
        if slide.poll.is_some() {
            contexts[index] = player.context(index);
        }
    }
    contexts
}

/// Returns the Markdown that shows the system diagram: inline SVG, a link to its file, or text.
fn diagram_markdown(diagram: &Buffer, args: &Args) -> String {
    if args.html {
        // Strip newlines from the SVG, because a blank line ends an HTML block in Markdown.
        format!("<div>{}</div>", svg(diagram, &ExportPalette::LIGHT).replace('\n', ""))
    } else if args.pictures.is_some() {
        format!("![The system at the start of the talk]({DIAGRAM_FILE})")
    } else {
        format!("````text\n{}````", talk_rehearsal::text_of(diagram))
    }
}

/// Returns the one sheet that the flags select, or else the whole handout followed by its two
/// halves.
fn requested_sheets<'a>(handout: &Handout<'a>, args: &Args) -> Vec<Sheet<'a>> {
    let sheet = |file_stem, markdown| Sheet { file_stem, title: &handout.talk.title, markdown };
    let questions = handout.question_sheet();
    let answers = handout.answer_sheet();
    if args.questions {
        vec![sheet("questions", questions)]
    } else if args.answers {
        vec![sheet("answers", answers)]
    } else {
        let both = format!("{questions}{PAGE_BREAK}{answers}");
        vec![sheet("handout", both), sheet("questions", questions), sheet("answers", answers)]
    }
}

fn picture_files(
    folder: &Path,
    diagram: &Buffer,
    screens: &[RehearsedScreen],
) -> Vec<GeneratedFile> {
    let picture = |name: &str, screen: &Buffer| GeneratedFile {
        path: folder.join(name),
        text: svg(screen, &ExportPalette::LIGHT),
    };
    let mut pictures = vec![picture(DIAGRAM_FILE, diagram)];
    for (index, captured) in screens.iter().enumerate() {
        pictures.push(picture(&screen_file(index), &captured.screen));
    }
    pictures
}

fn sheet_files(folder: &Path, sheets: &[Sheet<'_>], is_html: bool) -> Vec<GeneratedFile> {
    let extension = if is_html { "html" } else { "md" };
    let file = |sheet: &Sheet<'_>| GeneratedFile {
        path: folder.join(sheet.file_stem).with_extension(extension),
        text: sheet.render(is_html),
    };
    sheets.iter().map(file).collect()
}

/// Writes the files, unless one of them is refused, and prints the paths of the sheets. Only the
/// first path goes to standard output.
fn write_files(pictures: &[GeneratedFile], sheets: &[GeneratedFile], args: &Args) -> Result<()> {
    let generated = sheets.iter().chain(pictures);
    let outputs = generated.clone().map(|file| Output { option: "--pictures", path: &file.path });
    require_distinct(Some(&args.talk), outputs)?;
    if !args.overwrite {
        require_unchanged(generated.clone())?;
    }
    for file in generated {
        files::write_out(&file.path, &file.text)?;
    }

    print(format_args!("{}\n", sheets[0].path.display()))?;
    if let [_, questions, answers] = sheets {
        let questions = questions.path.display();
        let answers = answers.path.display();
        print_error(&format!("The separate sheets are {questions} and {answers}."));
    }
    Ok(())
}
