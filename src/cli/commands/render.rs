//! `faultlab render`: writes a run or a talk as a still, an animation or a recording.
//!
//! The run or talk is played on the real screens without a terminal, and each frame goes to a
//! [`Recording`]. A *still* is a single frame, which `--at` selects. The output is deterministic.
//!
//! A position in a talk is a step number, as in `--at 3`. A position in a run is a simulated time,
//! as in `--at 5s`. Some arguments can be either a talk or a run, and `Args::is_talk` decides.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use faultlab_analysis::causes::Chain;
use faultlab_analysis::causes::attribution::Attribution;
use faultlab_assets::THEMES;
use faultlab_course::talks::{self, Talk, TalkPosition};
use faultlab_lab::incidents::Incident;
use faultlab_lab::run_source::{is_lesson, is_talk};
use faultlab_lab::{Names, RunSource, Seek, Session};
use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::Instant;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::present::NamedTalk;
use super::{present, run};
use crate::cli::protect_files::{Output, require_distinct};
use crate::cli::resolve_run_argument::{
    self, Position, Resolved, apply_settings, without_what_ifs,
};
use crate::cli::{CliError, Result, explain_run, files, idle_lines, print_error};
use crate::tui::State;
use crate::tui::app::recording::{Camera, Sink, trimmed};
use crate::tui::export::animation::Animation;
use crate::tui::export::asciicast::Asciicast;
use crate::tui::export::svg::{ExportPalette, svg};
use crate::tui::incident::IncidentPlayer;
use crate::tui::input::keymap::Keymap;
use crate::tui::lab::build_control_hints;
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::{self, Controls, Picture};
use crate::tui::screen::startup_options::{StartScreen, StartupOptions, TalkStart};
use crate::tui::views::pane_layout::{HEIGHT_MIN, WIDTH_MIN};
use crate::tui::views::view_inputs::{RunView, ViewOptions};
use crate::tui::widgets::theme::Theme;

/// Maximum size of the rendered frame in columns and rows, larger than any real screen.
const SIZE_MAX: (u16, u16) = (500, 300);
/// How long a recording shows a still, in microseconds.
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

/// Records the frames, and writes them to the files.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let theme = find_theme(&args.theme)?;
    if let Some(path) = &args.svg {
        require_extension(path, "svg")?;
    }
    if let Some(path) = &args.cast {
        require_extension(path, "cast")?;
    }
    let svg = Output::of("--svg", args.svg.as_deref());
    let cast = Output::of("--cast", args.cast.as_deref());
    require_distinct(Some(&args.what), svg.into_iter().chain(cast))?;

    let mut recording = Recording::new(args, &theme);
    let mut sink = |frame: &Buffer, micros: u64| recording.add(frame, micros);
    if args.is_talk() {
        record_talk(args, &mut sink)?;
    } else {
        record_run(args, &theme, &mut sink)?;
    }
    recording.write_files(&theme)?;
    Ok(ExitCode::SUCCESS)
}

fn find_theme(name: &str) -> Result<Theme> {
    Theme::named(name).ok_or_else(|| {
        let names: Vec<&str> = THEMES.iter().map(|(name, _)| *name).collect();
        CliError::from(format!("--theme: found `{name}`, expected one of {}", names.join(", ")))
    })
}

/// Refuses a file name with the extension of another image or video format. Any other name will do,
/// such as a temporary file's name.
fn require_extension(path: &Path, expected: &str) -> Result<()> {
    let found = path.extension().unwrap_or_default().to_string_lossy().to_lowercase();
    if found == expected {
        return Ok(());
    }
    let Some(advice) = conversion_advice(&found) else { return Ok(()) };
    let file = path.display();
    Err(format!("--{expected}: `{file}` ends in .{found}; expected .{expected}\nhelp: {advice}")
        .into())
}

/// Says how to get a file with this extension, if it belongs to an image or video format.
fn conversion_advice(extension: &str) -> Option<String> {
    Some(match extension {
        "svg" | "cast" => format!("use --{extension} for that"),
        "gif" => {
            "write a recording with --cast run.cast, and convert it with `agg run.cast run.gif`"
                .to_owned()
        }
        "mp4" | "webm" | "mov" => format!(
            "write a recording with --cast run.cast, and convert it with `agg run.cast run.gif` \
             and `ffmpeg -i run.gif run.{extension}`"
        ),
        "png" | "pdf" => format!(
            "write a still with --at and --svg run.svg, and convert it with \
             `rsvg-convert -f {extension} run.svg -o run.{extension}`"
        ),
        "jpg" | "jpeg" | "webp" | "avif" | "heic" | "apng" | "bmp" | "tif" | "tiff" | "ico"
        | "eps" | "ps" | "mkv" | "avi" | "m4v" | "mpg" | "mpeg" => {
            "convert a still with `rsvg-convert`, or a recording with `agg`".to_owned()
        }
        _ => return None,
    })
}

/// The frames so far, in each format that the arguments request.
struct Recording<'a> {
    args: &'a Args,
    svg_palette: ExportPalette,
    /// The last frame, if the SVG file is a still.
    still: Option<Buffer>,
    animation: Animation,
    cast: Asciicast,
    /// The number of rows of the output. With `--picture-only`, it grows to fit the tallest frame.
    height: u16,
}

impl<'a> Recording<'a> {
    fn new(args: &'a Args, theme: &Theme) -> Recording<'a> {
        let (_, screen_height) = args.size;
        Recording {
            args,
            // A still uses the plain light or dark palette. An animation also takes the theme's own
            // text and background colours.
            svg_palette: if args.is_still() {
                ExportPalette::under(theme)
            } else {
                ExportPalette::of(theme)
            },
            still: None,
            animation: Animation::default(),
            cast: Asciicast::default(),
            height: if args.picture_only { 1 } else { screen_height },
        }
    }

    /// Adds a frame that is shown for `micros` microseconds.
    fn add(&mut self, frame: &Buffer, micros: u64) {
        let args = self.args;
        let (width, _) = args.size;
        // Grow the output to include the frame's last row that is not blank. Cells are in row
        // order.
        let last_used_cell =
            frame.content.iter().rposition(|cell| cell.symbol() != " ").unwrap_or(0);
        let used_rows = (last_used_cell / usize::from(width)) as u16 + 1;
        self.height = self.height.max(used_rows);

        if args.svg.is_some() {
            if args.is_still() {
                self.still = Some(if args.picture_only { trimmed(frame) } else { frame.clone() });
            } else {
                self.animation.add(frame, &self.svg_palette, micros);
            }
        }
        if args.cast.is_some() {
            self.cast.add(frame, micros);
        }
    }

    fn write_files(self, theme: &Theme) -> Result<()> {
        let (width, _) = self.args.size;
        let size = (width, self.height);
        if let Some(path) = &self.args.svg {
            let text = match &self.still {
                Some(still) => svg(still, &self.svg_palette),
                None => self.animation.finish(size, &self.svg_palette),
            };
            files::write_out(path, &text)?;
        }
        if let Some(path) = &self.args.cast {
            files::write_out(path, &self.cast.finish(size, &ExportPalette::of(theme)))?;
        }
        Ok(())
    }
}

impl Args {
    /// Returns whether to write a single frame instead of an animation.
    const fn is_still(&self) -> bool {
        self.at.is_some()
    }

    /// Returns whether to record the argument as the slides of a talk, rather than as a run.
    fn is_talk(&self) -> bool {
        let Ok(run) = resolve_run_argument::read_source(&self.what) else {
            return names_talk_or_lesson(&self.what);
        };
        // A still at a time, such as `--at 5s`, shows the run itself, even if it has a script.
        let has_time = self.positions().any(|position| matches!(position, Position::Time(_)));
        if has_time && self.is_still() {
            return false;
        }
        if has_script(&run) {
            return true;
        }
        // An incident, for example, is both a run and a talk. Step numbers select the talk.
        let has_only_steps = !has_time && self.positions().next().is_some();
        has_only_steps && present::load_talk(&self.what).is_ok()
    }

    fn positions(&self) -> impl Iterator<Item = &Position> {
        [&self.at, &self.from, &self.to].into_iter().flatten()
    }

    /// Selects the *picture*: the diagram on the screen, without the text and key hints around it.
    fn picture(&self) -> Picture {
        if self.space_time { Picture::SpaceTime(None) } else { Picture::Cluster }
    }

    /// Creates the state of the UI, with the requested theme and size.
    fn open(&self, start: StartScreen) -> State {
        let options = StartupOptions { theme: self.theme.clone(), ..StartupOptions::default() };
        let mut state = State::new(start, options);
        state.size = self.size;
        state
    }

    const fn camera(&self) -> Camera {
        Camera { size: self.size, is_picture_only: self.picture_only }
    }
}

fn names_talk_or_lesson(argument: &str) -> bool {
    talks::presentable().any(|name| name == argument)
        || resolve_run_argument::scenario_text(argument)
            .is_some_and(|text| is_talk(&text) || is_lesson(&text))
}

/// Returns whether a scenario has a script, or the user entered script lines in a replay.
fn has_script(source: &RunSource) -> bool {
    match source {
        RunSource::Scenario(_, file) => !file.scenario.script.is_empty(),
        RunSource::Replay(replay) => {
            replay.commands.iter().any(|(_, command)| command.sentence().is_some())
        }
    }
}

fn record_talk(args: &Args, sink: Sink<'_>) -> Result<()> {
    if args.seed.is_some() || !args.set.is_empty() || args.brief || args.panes || args.space_time {
        let message = "--seed, --set, --brief, --panes and --space-time cannot be used with slides";
        return Err(message.to_owned().into());
    }
    let NamedTalk { name, talk } = present::load_talk(&args.what)?;
    let (from, to) = talk_range(args, &talk)?.into_inner();
    let last_step = to.slide;
    idle_lines::warn_of_talk(&args.what, &talk, last_step);

    let mut state = args.open(StartScreen::Talk(Box::new(TalkStart::new(name, talk))));
    args.camera().record_talk(&mut state, (from, to), sink);
    Ok(())
}

/// Returns the first and the last position of a talk to record.
fn talk_range(args: &Args, talk: &Talk) -> Result<RangeInclusive<TalkPosition>> {
    let end_of_step = TalkPosition::slide_end;
    // With `--picture-only`, skip the title slide and start at the first step.
    let start = if args.picture_only { talk.numbered(1)? } else { TalkPosition::TITLE };
    if let Some(position) = &args.at {
        let step_index = position.step(talk)?.slide;
        let still = end_of_step(step_index);
        return Ok(still..=still);
    }

    let from = match &args.from {
        Some(position) => position.step(talk)?,
        None => start,
    };
    let to = match &args.to {
        Some(position) => {
            let step_index = position.step(talk)?.slide;
            end_of_step(step_index)
        }
        None => end_of_step(talk.slides.len() - 1),
    };
    if to < from {
        return Err(BACKWARDS.to_owned().into());
    }
    Ok(from..=to)
}

fn record_run(args: &Args, theme: &Theme, sink: Sink<'_>) -> Result<()> {
    let Resolved { source, incident, seed } = resolve_run_argument::resolve(&args.what, args.seed)?;
    let source = apply_settings(source, &args.set)?;
    let Period { start: from, end: to } = time_range(args, &source, incident)?;
    idle_lines::warn_of_source(&args.what, &source, seed);

    // Simulate up to `to` first, and rewind afterwards. This refuses a run that is too long, and
    // loads the user actions that a replay has after `from`.
    let session = run::run_to_end(without_what_ifs(source), seed, Some(to))?.session;

    // Use the incident's own screen only if no other view was requested, and the scenario still has
    // every service that the screen measures.
    let is_overview = !args.panes && !args.space_time;
    let incident =
        incident.filter(|incident| is_overview && incident.can_measure(session.scenario()));
    if args.brief && incident.is_none() {
        let name = &args.what;
        let message =
            format!("--brief: `{name}` is not an incident; expected one, such as facebook-2021");
        return Err(message.into());
    }

    // A still of the whole screen is drawn directly. Anything else is recorded from the running UI.
    if args.is_still() && !args.picture_only {
        sink(&draw_still(session, incident, theme, args), STILL_US);
    } else {
        let mut state = open_lab(args, rewind(session, from), incident);
        args.camera().record_run(&mut state, (from, to), sink);
    }
    Ok(())
}

/// Returns the first and the last time of a run to record.
fn time_range(args: &Args, source: &RunSource, incident: Option<&Incident>) -> Result<Period> {
    if let Some(position) = &args.at {
        let still = position.time(incident)?;
        return Ok(Period { start: still, end: still });
    }

    let from = match &args.from {
        Some(position) => position.time(incident)?,
        None => Instant::ZERO,
    };
    let to = match (&args.to, source) {
        (Some(position), _) => position.time(incident)?,
        (None, RunSource::Scenario(_, file)) => Instant(file.scenario.until.0),
        (None, RunSource::Replay(replay)) => replay.clock,
    };
    if to < from {
        return Err(BACKWARDS.to_owned().into());
    }
    Ok(Period { start: from, end: to })
}

/// Moves a finished run back to `time`.
fn rewind(mut session: Session, time: Instant) -> Session {
    if session.commands().is_empty() {
        // Start again instead, because the screen labels a run that was rewound as the past.
        session = Session::new(session.scenario().clone(), session.seed());
        session.advance_to(time, u64::MAX);
    } else {
        session.seek(Seek::Time(time));
    }
    session
}

/// Opens a run in the lab, with the view that the flags select.
fn open_lab(args: &Args, session: Session, incident: Option<&'static Incident>) -> State {
    let run = StartScreen::Replay { session: Box::new(session), name: args.what.clone() };
    let mut state = args.open(match incident {
        Some(incident) => StartScreen::Incident { incident, run: Box::new(run) },
        None => run,
    });
    if let Some(lab) = state.lab_mut() {
        lab.panes.are_shown = args.panes;
        lab.picture = args.picture();
    }
    if let Some(player) = state.stack.get_mut::<IncidentPlayer>() {
        player.is_brief = args.brief;
    }
    state
}

/// Draws the incident's screen, or else the lab's, at the session's current time.
fn draw_still(
    session: Session,
    incident: Option<&'static Incident>,
    theme: &Theme,
    args: &Args,
) -> Buffer {
    let (width, height) = args.size;
    let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
    match incident {
        Some(incident) => crate::tui::incident::draw_still(incident, session, theme, &mut buffer),
        None => draw_lab(&session, theme, args, &mut buffer),
    }
    buffer
}

/// Draws the lab's overview. Draws the details view instead with `--panes`, or if the overview does
/// not fit.
fn draw_lab(session: &Session, theme: &Theme, args: &Args, buffer: &mut Buffer) {
    let run = RunView {
        session,
        snapshot: &session.snapshot(),
        active_findings: &session.active_findings(),
        faults: &session.faults(),
        chains: &cause_chains(session),
    };
    let area = buffer.area;
    let theme = theme.clone().with_names(Names::of(session.scenario()));
    let options = ViewOptions::at_rest(&theme);
    let mut click_targets = Vec::new();

    if overview::fits(area) && !args.panes {
        let keymap = Keymap::default();
        let controls =
            Controls { picture: args.picture(), ..build_control_hints::of_picture(&keymap) };
        let summary = RunSummary::read(&run).with_blames(Attribution::complete(session).blames());
        overview::draw_summary(&summary, &options, &controls, area, buffer, &mut click_targets);
    } else {
        overview::details::draw(&run, &options, area, buffer, &mut click_targets);
    }
}

/// Runs cause analysis, unless that would take too long.
fn cause_chains(session: &Session) -> Vec<Chain> {
    if run::explanation_events(session) > EXPLANATION_EVENTS_MAX {
        print_error(&"note: the run is too long to explain, so the picture may lack its causes\n");
        return Vec::new();
    }
    explain_run::chains(session).into_iter().map(|explained| explained.chain).collect()
}

/// Parses a size such as `120x36`.
fn parse_size(text: &str) -> std::result::Result<(u16, u16), String> {
    let (width_max, height_max) = SIZE_MAX;
    if let Some((width, height)) = text.split_once('x')
        && let Ok(width) = width.parse::<u16>()
        && let Ok(height) = height.parse::<u16>()
        && (WIDTH_MIN..=width_max).contains(&width)
        && (HEIGHT_MIN..=height_max).contains(&height)
    {
        return Ok((width, height));
    }
    Err(format!(
        "`{text}` isn't a size; expected columns and rows such as 120x36, from \
         {WIDTH_MIN}x{HEIGHT_MIN} to {width_max}x{height_max}"
    ))
}
