//! `faultlab render`: writes a run or a talk as a still, an animation or a recording.
//!
//! The output is deterministic.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{present, run};
use crate::causes::attribution::Attribution;
use crate::cli::files;
use crate::cli::resolve_run_argument::Position;
use crate::cli::{CliError, Result, explain_run, idle_lines, print_error, resolve_run_argument};
use crate::lab::run_source::{is_lesson, is_talk};
use crate::lab::{Names, RunSource, Seek, Session};
use crate::sim::Instant;
use crate::talks::{self, TalkPosition};
use crate::tui::State;
use crate::tui::app::recording::{Camera, Sink, trimmed};
use crate::tui::export::animation::Animation;
use crate::tui::export::asciicast::Asciicast;
use crate::tui::export::svg::{ExportPalette, svg};
use crate::tui::input::keymap::Keymap;
use crate::tui::lab::build_control_hints;
use crate::tui::overview;
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::{Controls, Picture};
use crate::tui::screen_context::startup_options::{Options, Start};
use crate::tui::talk::presenter::Presenter;
use crate::tui::views::pane_layout::{HEIGHT_MIN, WIDTH_MIN};
use crate::tui::views::view_inputs::{RunView, ViewOptions};
use crate::tui::widgets::theme::{THEMES, Theme};

/// Maximum size of the rendered frame in columns and rows, larger than any real screen.
const SIZE_MAX: (u16, u16) = (500, 300);
/// How long a recording shows a still.
const STILL_US: u64 = 3_000_000;
/// A still is drawn without cause analysis if that would simulate more events than this.
const EXPLANATION_EVENTS_MAX: u64 = 60_000_000;
const BACKWARDS: &str = "--to is before --from; expected the same position or a later one";

/// The arguments of `render`.
#[derive(Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command")]
pub struct Args {
    /// A scenario, incident, script or talk by name or file, or a replay token
    #[arg(value_name = "RUN|TALK")]
    what: String,
    /// Write a still at this time, such as 5.3s or 16:30, or of the slide with this number
    #[arg(long, value_name = "TIME|STEP", value_parser = Position::parse, conflicts_with_all = ["from", "to"])]
    at: Option<Position>,
    /// Where the animation begins [default: the start]
    #[arg(long, value_name = "TIME|STEP", value_parser = Position::parse)]
    from: Option<Position>,
    /// Where it ends [default: the end]
    #[arg(long, value_name = "TIME|STEP", value_parser = Position::parse)]
    to: Option<Position>,
    /// Leave out everything but the picture
    #[arg(long, conflicts_with = "panes")]
    picture_only: bool,
    /// Tell an incident with only the title of each step
    #[arg(long, conflicts_with_all = ["at", "panes", "space_time"])]
    brief: bool,
    /// The terminal size in columns and rows
    #[arg(long, default_value = "120x36", value_parser = parse_size)]
    size: (u16, u16),
    /// The random seed [default: 1, or a saved scenario's own]; not allowed with a replay token
    #[arg(long)]
    seed: Option<u64>,
    /// Override a setting, such as "api.db.pool=20"; see `faultlab run --help`
    #[arg(long, value_name = "SETTING=VALUE")]
    set: Vec<String>,
    /// The colour theme
    #[arg(long, default_value = THEMES[0].0)]
    theme: String,
    /// Render the details view instead of the overview
    #[arg(long, visible_alias = "details")]
    panes: bool,
    /// Render the sequence diagram instead of the cluster
    #[arg(long, visible_alias = "sequence-diagram", conflicts_with = "panes")]
    space_time: bool,
    /// The SVG file to write
    #[arg(long, value_name = "FILE", required_unless_present = "cast")]
    svg: Option<PathBuf>,
    /// The asciinema recording to write
    #[arg(long, value_name = "FILE")]
    cast: Option<PathBuf>,
}

/// Refuses a file name that promises another format. Any other name will do, such as that of a
/// temporary file.
fn require_extension(path: &Path, own: &str) -> Result<()> {
    let Some(found) =
        path.extension().map(|it| it.to_string_lossy().to_lowercase()).filter(|it| it != own)
    else {
        return Ok(());
    };
    let way = match &*found {
        "svg" | "cast" => format!("use --{found} for that"),
        "gif" => {
            "write a recording with --cast run.cast, and convert it with `agg run.cast run.gif`"
                .to_owned()
        }
        "mp4" | "webm" | "mov" => format!(
            "write a recording with --cast run.cast, and convert it with `agg run.cast run.gif` and `ffmpeg -i run.gif run.{found}`"
        ),
        "png" | "pdf" => format!(
            "write a still with --at and --svg run.svg, and convert it with `rsvg-convert -f {found} run.svg -o run.{found}`"
        ),
        "jpg" | "jpeg" | "webp" | "avif" | "heic" | "apng" | "bmp" | "tif" | "tiff" | "ico"
        | "eps" | "ps" | "mkv" | "avi" | "m4v" | "mpg" | "mpeg" => {
            "convert a still with `rsvg-convert`, or a recording with `agg`".to_owned()
        }
        _ => return Ok(()),
    };
    Err(format!("--{own}: `{}` ends in .{found}; expected .{own}\nhelp: {way}", path.display())
        .into())
}

impl Args {
    fn positions(&self) -> impl Iterator<Item = &Position> {
        [&self.at, &self.from, &self.to].into_iter().flatten()
    }

    /// Returns whether to present the argument as slides. A name that is both a talk and a run is the
    /// talk only with a step number.
    fn is_talk(&self) -> bool {
        let has_time = self.positions().any(|it| matches!(it, Position::Time(_)));
        match resolve_run_argument::given(&self.what) {
            Ok(_) if has_time && self.at.is_some() => false,
            Ok(RunSource::Scenario(_, file)) if file.scenario.script().next().is_some() => true,
            Ok(RunSource::Replay(replay))
                if replay.acts.iter().any(|it| it.1.sentence().is_some()) =>
            {
                true
            }
            Ok(_) => {
                !has_time && self.positions().next().is_some() && present::talk(&self.what).is_ok()
            }
            Err(_) => {
                talks::presentable().any(|it| it == self.what)
                    || resolve_run_argument::scenario_text(&self.what)
                        .is_some_and(|it| is_talk(&it) || is_lesson(&it))
            }
        }
    }

    fn open(&self, start: Start) -> State {
        let options = Options { theme: self.theme.clone(), ..Options::default() };
        let mut state = State::new(start, options).expect("no keymap is given that could be wrong");
        state.size = self.size;
        state
    }

    const fn camera(&self) -> Camera {
        Camera { size: self.size, is_picture_only: self.picture_only }
    }
}

fn record_talk(args: &Args, sink: Sink<'_>) -> Result<()> {
    if args.seed.is_some() || !args.set.is_empty() || args.brief || args.panes || args.space_time {
        return Err("--seed, --set, --brief, --panes and --space-time cannot be used with slides"
            .to_owned()
            .into());
    }
    let (name, talk) = present::talk(&args.what)?;
    let step = |it: &Option<Position>| it.as_ref().map(|it| it.step(&talk)).transpose();
    let end = |it: TalkPosition| TalkPosition::stands(it.beat);
    let first = if args.picture_only { talk.numbered(1)? } else { TalkPosition::OPENS };
    let from = step(&args.at)?.map(end).or(step(&args.from)?).unwrap_or(first);
    let to =
        step(&args.at)?.or(step(&args.to)?).map_or(TalkPosition::stands(talk.beats.len() - 1), end);
    if to < from {
        return Err(BACKWARDS.to_owned().into());
    }
    idle_lines::warn_of_talk(&args.what, &talk, to.beat);
    args.camera().record_talk(
        &mut args.open(Start::Talk(Box::new(Presenter::new(name, talk)))),
        (from, to),
        sink,
    );
    Ok(())
}

fn record_run(args: &Args, theme: &Theme, sink: Sink<'_>) -> Result<()> {
    let resolve_run_argument::Resolved { source, incident, seed } =
        resolve_run_argument::resolve(&args.what, args.seed)?;
    let time = |it: &Option<Position>| it.as_ref().map(|it| it.time(incident)).transpose();
    let (source, at) = (source.set(&args.set)?, time(&args.at)?);
    let end = match &source {
        RunSource::Scenario(_, file) => Instant(file.scenario.until.0),
        RunSource::Replay(replay) => replay.clock,
    };
    let (from, to) =
        (at.or(time(&args.from)?).unwrap_or(Instant::ZERO), at.or(time(&args.to)?).unwrap_or(end));
    if to < from {
        return Err(BACKWARDS.to_owned().into());
    }
    idle_lines::warn_of_source(&args.what, &source, seed);
    // Running to the end first refuses a run that is too long, and gives a replay its later actions.
    let run::FinishedRun { mut session, limit_error, .. } =
        run::run_to_end(source, seed, Some(to))?;
    if let Some(message) = limit_error {
        return Err(CliError::from(message));
    }
    let is_overview = !args.panes && !args.space_time;
    let incident = incident.filter(|it| is_overview && it.can_measure(session.scenario()));
    if args.brief && incident.is_none() {
        return Err(format!(
            "--brief: `{}` is not an incident; expected one, such as facebook-2021",
            args.what
        )
        .into());
    }
    if at.is_some() && !args.picture_only {
        let mut screen = Buffer::empty(Rect::new(0, 0, args.size.0, args.size.1));
        match incident {
            Some(incident) => {
                crate::tui::incident::draw_still(incident, session, theme, &mut screen);
            }
            None => screen = draw_screen(&session, theme, args),
        }
        sink(&screen, STILL_US);
        return Ok(());
    }
    if session.commands().is_empty() {
        // A run that was rewound would be labelled as the past.
        session = Session::new(session.scenario().clone(), session.seed());
        session.advance_to(from, u64::MAX);
    } else {
        session.seek(Seek::Time(from));
    }
    let start = Start::Replay { session: Box::new(session), name: args.what.clone() };
    let mut state = args.open(match incident {
        Some(incident) => Start::Incident { incident, run: Box::new(start) },
        None => start,
    });
    if let Some(lab) = &mut state.lab {
        lab.tell_briefly(args.brief);
        (lab.details, lab.picture) =
            (args.panes, if args.space_time { Picture::SpaceTime(None) } else { Picture::Cluster });
    }
    args.camera().record_run(&mut state, (from, to), sink);
    Ok(())
}

/// Records the frames, and writes them to the files.
pub fn run(args: &Args) -> Result<ExitCode> {
    let theme = Theme::named(&args.theme).ok_or_else(|| {
        let names: Vec<&str> = THEMES.iter().map(|(name, _)| *name).collect();
        let names = names.join(", ");
        CliError::from(format!("--theme: found `{}`, expected one of {names}", args.theme))
    })?;
    args.svg.iter().try_for_each(|it| require_extension(it, "svg"))?;
    args.cast.iter().try_for_each(|it| require_extension(it, "cast"))?;
    let palette =
        if args.at.is_some() { ExportPalette::under(&theme) } else { ExportPalette::of(&theme) };
    let (mut animation, mut cast, mut still) = (Animation::default(), Asciicast::default(), None);
    let mut size = (args.size.0, if args.picture_only { 1 } else { args.size.1 });
    let mut sink = |frame: &Buffer, micros: u64| {
        let used = frame.content.iter().rposition(|it| it.symbol() != " ").unwrap_or(0);
        size.1 = size.1.max((used / usize::from(size.0)) as u16 + 1);
        match (&args.svg, &args.at) {
            (Some(_), Some(_)) => {
                still = Some(if args.picture_only { trimmed(frame) } else { frame.clone() });
            }
            (Some(_), None) => animation.add(frame, &palette, micros),
            (None, _) => {}
        }
        args.cast.iter().for_each(|_| cast.add(frame, micros));
    };
    if args.is_talk() {
        record_talk(args, &mut sink)
    } else {
        record_run(args, &theme, &mut sink)
    }?;
    if let Some(path) = &args.svg {
        files::write_out(
            path,
            &still.map_or_else(|| animation.finish(size, &palette), |it| svg(&it, &palette)),
        )?;
    }
    if let Some(path) = &args.cast {
        files::write_out(path, &cast.finish(size, &ExportPalette::of(&theme)))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Draws the lab at the session's current time.
fn draw_screen(session: &Session, theme: &Theme, args: &Args) -> Buffer {
    let (width, height) = args.size;
    let (scene, active, faults) = (session.scene(), session.active_findings(), session.faults());
    let chains = if run::explanation_events(session) <= EXPLANATION_EVENTS_MAX {
        explain_run::chains(session).into_iter().map(|explained| explained.chain).collect()
    } else {
        print_error(&"note: the run is too long to explain, so the picture may lack its causes\n");
        Vec::new()
    };
    let run =
        RunView { session, scene: &scene, standing: &active, faults: &faults, chains: &chains };
    let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
    let area = buffer.area;
    let theme = theme.clone().with_names(Names::of(session.scenario()));
    let (options, mut hits) = (ViewOptions::at_rest(&theme), Vec::new());
    if overview::fits(area) && !args.panes {
        let keymap = Keymap::default();
        let picture = if args.space_time { Picture::SpaceTime(None) } else { Picture::Cluster };
        let controls = Controls { picture, ..build_control_hints::of_picture(&keymap) };
        let summary = RunSummary::read(&run).with_blames(Attribution::complete(session).blames());
        overview::draw_summary(&summary, &options, &controls, area, &mut buffer, &mut hits);
    } else {
        crate::tui::overview::details::draw(&run, &options, area, &mut buffer, &mut hits);
    }
    buffer
}

/// Parses a size such as `120x36`.
fn parse_size(text: &str) -> std::result::Result<(u16, u16), String> {
    let (most_wide, most_high) = SIZE_MAX;
    let invalid = || {
        format!(
            "`{text}` isn't a size; expected columns and rows such as 120x36, from \
             {WIDTH_MIN}x{HEIGHT_MIN} to {most_wide}x{most_high}"
        )
    };
    let (width, height) = text.split_once('x').ok_or_else(invalid)?;
    let width = width.parse().ok().filter(|width| (WIDTH_MIN..=most_wide).contains(width));
    let height = height.parse().ok().filter(|height| (HEIGHT_MIN..=most_high).contains(height));
    width.zip(height).ok_or_else(invalid)
}
