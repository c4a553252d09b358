//! The cluster on the home screen: a real run of three Raft nodes.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::lab::{Names, Session, read_scenario};
use crate::tui::lab::Lab;
use crate::tui::overview::cluster;
use crate::tui::overview::summary::RunSummary;
use crate::tui::screen_context::{Context, with_run_view};

/// It has no clients, so that the eye can follow each heartbeat.
const SCENARIO: &str = r#"Scenario(
    title: "Three Raft nodes",
    protocol: Raft(election_timeout: "150ms..300ms", heartbeat: "50ms"),
    nodes: 3,
    network: (latency: Uniform("16ms..24ms")),
    workload: Silent,
)"#;
/// The simulated time plays this many times slower than real time.
const SLOWDOWN: u64 = 50;
/// It stops this long after the user last moved, so that an idle terminal uses no CPU.
const AWAKE_US: u64 = 120_000_000;

/// A tick counts as at least this long, so that a program which ticks until nothing is busy ends.
const TICK_US_MIN: u64 = 10_000;

#[derive(Debug)]
pub(crate) struct Showcase {
    lab: Box<Lab>,
    awake_us: u64,
}

impl Showcase {
    /// Starts the cluster, and skips its first election.
    pub fn new() -> Showcase {
        let scenario = read_scenario("home", SCENARIO).expect("the scenario is valid");
        let mut lab = Box::new(Lab::new(Session::new(scenario, 1), String::new()));
        lab.skip_first_second();
        while lab.pace.within(SLOWDOWN * 1_000).0 > 1_000 && lab.pace.slower() {}
        Showcase { lab, awake_us: AWAKE_US }
    }

    pub fn is_playing(&self) -> bool {
        self.lab.running
    }

    pub fn wake(&mut self) {
        (self.awake_us, self.lab.running) = (AWAKE_US, !self.lab.is_over());
    }

    pub fn play(&mut self, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
        self.lab.tick(real_us, out_of_time);
        self.awake_us = self.awake_us.saturating_sub(real_us.max(TICK_US_MIN));
        self.lab.running &= self.awake_us > 0;
    }

    pub(super) fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer) {
        // The theme has the names of the open run, which may be a service graph.
        let theme = &context.theme.clone().with_names(Names::default());
        with_run_view(&Context { theme, ..*context }, &self.lab, |run, options| {
            cluster::draw_roles(&RunSummary::read(&run), options, area, buf);
        });
    }
}
