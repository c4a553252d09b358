//! The cluster on the home screen: a real run of three Raft nodes.

use faultlab_lab::{Names, Session, read_scenario};
use faultlab_sim::Span;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::lab::Lab;
use crate::tui::lab::drawing::with_run_view;
use crate::tui::overview::cluster;
use crate::tui::overview::summary::RunSummary;
use crate::tui::screen::Context;

/// The scenario has no clients, so that the eye can follow each heartbeat.
const SCENARIO: &str = r#"Scenario(
    title: "Three Raft nodes",
    protocol: Raft(election_timeout: "150ms..300ms", heartbeat: "50ms"),
    nodes: 3,
    network: (latency: Uniform("16ms..24ms")),
    workload: Silent,
)"#;
/// The simulated time plays this many times slower than real time.
const SLOWDOWN: u64 = 50;
/// The cluster stops this long after the user's last input, so that an idle terminal uses no CPU.
const AWAKE_US: u64 = 120_000_000;

/// Each call of `play` counts as at least this much real time. Otherwise a caller that keeps
/// calling it with no elapsed time until the cluster stops would never finish.
const TICK_US_MIN: u64 = 10_000;

#[derive(Debug)]
pub(crate) struct Showcase {
    lab: Box<Lab>,
    /// The real time that is left until the cluster stops.
    awake_us: u64,
}

impl Showcase {
    /// Starts the cluster, and skips its first election.
    pub(crate) fn new() -> Showcase {
        let scenario = read_scenario("home", SCENARIO).expect("the scenario is valid");
        let mut lab = Box::new(Lab::new(Session::new(scenario, 1), String::new()));
        lab.skip_first_second();

        // Playback has a fixed set of speeds. Step down through them until `SLOWDOWN` ms of real
        // time simulate at most 1 ms. `within` converts real microseconds to simulated ones.
        while lab.run.speed.within(SLOWDOWN * 1_000) > Span(1_000) {
            let has_slowed = lab.run.speed.slower();
            if !has_slowed {
                break;
            }
        }
        Showcase { lab, awake_us: AWAKE_US }
    }

    pub(crate) fn is_playing(&self) -> bool {
        self.lab.run.running
    }

    /// Lets the cluster run for another `AWAKE_US`.
    pub(crate) fn wake(&mut self) {
        self.awake_us = AWAKE_US;
        self.lab.run.running = !self.lab.run.is_over();
    }

    /// Advances the run by `real_us` of real time, or until `out_of_time` says that a frame is due.
    pub(crate) fn play(&mut self, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
        self.lab.pass_time(real_us, out_of_time);
        self.awake_us = self.awake_us.saturating_sub(real_us.max(TICK_US_MIN));
        if self.awake_us == 0 {
            self.lab.run.running = false;
        }
    }

    pub(super) fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer) {
        // Reset the node names to `n1`, `n2` and so on. The theme holds those of the user's open
        // run, which may be service names such as `db`.
        let theme = &context.theme.clone().with_names(Names::default());
        with_run_view(&context.with_theme(theme), &self.lab, |run, options| {
            cluster::draw_roles(&RunSummary::read(&run), options, area, buf);
        });
    }
}
