//! `faultlab render`: renders one frame of a run as SVG. The output is deterministic.

use std::path::PathBuf;
use std::process::ExitCode;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::run;
use crate::causes::attribution::Attribution;
use crate::cli::files;
use crate::cli::{CliError, Result, explain_run, resolve_run_argument};
use crate::lab::{Names, Session};
use crate::tui::export::svg::{ExportPalette, svg};
use crate::tui::input::keymap::Keymap;
use crate::tui::lab::build_control_hints;
use crate::tui::overview;
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::{Controls, Picture};
use crate::tui::views::pane_layout::{HEIGHT_MIN, WIDTH_MIN};
use crate::tui::views::view_inputs::{RunView, ViewOptions};
use crate::tui::widgets::theme::{THEMES, Theme};

/// Maximum size of the rendered frame in columns and rows, larger than any real screen.
const SIZE_MAX: (u16, u16) = (500, 300);

/// The arguments of `render`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A built-in scenario, a scenario file or a replay token
    #[arg(value_name = "SCENARIO.ron|TOKEN")]
    what: String,
    /// The simulated time to render, such as 5.3s
    #[arg(long, value_name = "TIME", value_parser = resolve_run_argument::Until::parse)]
    at: resolve_run_argument::Until,
    /// The terminal size in columns and rows
    #[arg(long, default_value = "120x36", value_parser = parse_size)]
    size: (u16, u16),
    /// The random seed [default: 1]; not allowed with a replay token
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
    #[arg(long, value_name = "FILE")]
    svg: PathBuf,
}

/// Renders the frame and writes the SVG file.
pub fn run(args: &Args) -> Result<ExitCode> {
    let theme = Theme::named(&args.theme).ok_or_else(|| {
        let names: Vec<&str> = THEMES.iter().map(|(name, _)| *name).collect();
        let names = names.join(", ");
        CliError::from(format!("--theme: found `{}`, expected one of {names}", args.theme))
    })?;
    let (source, incident) = resolve_run_argument::resolve_with_incident(&args.what)?;
    let (seed, at) = (source.seed(args.seed, incident), args.at.resolve(incident)?);
    let run::FinishedRun { session, limit_error, .. } =
        run::run_to_end(source.set(&args.set)?, seed, Some(at))?;
    if let Some(message) = limit_error {
        return Err(CliError::from(message));
    }
    let is_overview = !args.panes && !args.space_time;
    let screen = match incident.filter(|i| is_overview && i.can_measure(session.scenario())) {
        Some(incident) => {
            let mut buffer = Buffer::empty(Rect::new(0, 0, args.size.0, args.size.1));
            crate::tui::incident::draw_still(incident, session, &theme, &mut buffer);
            buffer
        }
        None => draw_screen(&session, &theme, args),
    };
    let picture = svg(&screen, &ExportPalette::under(&theme));
    files::write_out(&args.svg, &picture)?;
    Ok(ExitCode::SUCCESS)
}

/// Draws the lab at the session's current time.
fn draw_screen(session: &Session, theme: &Theme, args: &Args) -> Buffer {
    let (width, height) = args.size;
    let (scene, active, faults) = (session.scene(), session.active_findings(), session.faults());
    let chains: Vec<_> =
        explain_run::chains(session).into_iter().map(|explained| explained.chain).collect();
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
