//! Benchmarks building and drawing a 200×60 frame with 5, 200 and 1,000 Raft nodes, and with the
//! diagrams of 1,000 gossip and SWIM nodes.
//!
//! `cargo bench --bench screen` prints the median and worst frame times of a running simulation,
//! with the cost of clearing a buffer of that size as a baseline.

use std::time::{Duration, Instant as Wall};

use faultlab::testing::input::keymap::Keymap;
use faultlab::testing::lab::build_control_hints;
use faultlab::testing::overview::{self, Controls};
use faultlab::testing::{RunView, Theme, ViewOptions};
use faultlab_lab::scenario::{TopologySpec, builtin};
use faultlab_lab::{RunCommand, Scenario, Session, read_scenario};
use faultlab_protocols::faults::{Cut, FaultSpec, Target};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::raft::RaftSpec;
use faultlab_sim::Span;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

/// Number of frames drawn for each combination of view and cluster size.
const FRAMES: usize = 300;
/// Virtual time between two frames.
const STEP: Span = Span::millis(3);

fn session(nodes: u16) -> Session {
    let zones = ["a", "b", "c", "d"].map(str::to_owned).to_vec();
    let plain = Scenario::plain("frames", ProtocolSpec::Raft(RaftSpec::default()), nodes);
    let scenario = Scenario { topology: TopologySpec::Spread { zones }, ..plain };
    let mut session = Session::new(scenario, 7);
    session.advance_to(session.clock() + Span::secs(1), u64::MAX);
    let fault = FaultSpec::Partition { kind: Cut::Complete, isolate: Target::Leader };
    session.apply(RunCommand::Inject { fault, heal_after: None });
    session
}

/// Builds and draws one frame of the overview, or of the details view if `controls` is `None`.
fn frame(session: &Session, theme: &Theme, controls: Option<&Controls<'_>>, buffer: &mut Buffer) {
    let (scene, active, faults) = (session.snapshot(), session.active_findings(), session.faults());
    let chains = &[];
    let run_view =
        RunView { session, snapshot: &scene, active_findings: &active, faults: &faults, chains };
    let (mut options, hits) = (ViewOptions::at_rest(theme), &mut Vec::new());
    (options.playback.running, options.min_visible_time) = (true, Span(STEP.0 * 9));
    match controls {
        Some(controls) => overview::draw(&run_view, &options, controls, buffer.area, buffer, hits),
        None => {
            faultlab::testing::overview::details::draw(
                &run_view,
                &options,
                buffer.area,
                buffer,
                hits,
            );
        }
    }
}

fn measured(name: &str, mut work: impl FnMut() -> Duration) {
    let mut times: Vec<Duration> = (0..FRAMES).map(|_| work()).collect();
    times.sort();
    println!("{name:<28} median {:>9.2?}  worst {:>9.2?}", times[FRAMES / 2], times[FRAMES - 1]);
}

fn main() {
    let theme = Theme::named("default").expect("it comes with the program");
    let mut buffer = Buffer::empty(Rect::new(0, 0, 200, 60));
    measured("an empty buffer", || {
        let start = Wall::now();
        buffer.reset();
        start.elapsed()
    });
    let keymap = Keymap::default();
    let overview = build_control_hints::of_picture(&keymap);
    let thousand = |name: &str| {
        let text = builtin::find(name).expect("it comes with the program");
        let mut session = Session::new(read_scenario(name, text).expect("it is valid"), 7);
        session.advance_to(session.clock() + Span::secs(3), u64::MAX);
        (name.to_owned(), session)
    };
    let raft = [5, 200, 1_000].map(|nodes| (format!("{nodes} nodes"), session(nodes)));
    let others = ["gossip-thousand", "swim-thousand"].map(thousand);
    for (name, mut session) in raft.into_iter().chain(others) {
        for (view, controls) in [("overview", Some(&overview)), ("details", None)] {
            measured(&format!("{view} of {name}"), || {
                session.advance_to(session.clock() + STEP, 100_000);
                buffer.reset();
                let start = Wall::now();
                frame(&session, &theme, controls, &mut buffer);
                start.elapsed()
            });
        }
    }
}
