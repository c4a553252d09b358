//! One hostile run, and its scenario file.

use std::fmt::Write;

use faultlab_lab::{Scenario, read_scenario};
use faultlab_sim::Span;

use super::cluster::{Cluster, Section, Service};
use super::dice::Dice;
use super::schedule::{self, Planned, START};
use super::{environment, takeover};

/// How long requests are sent and judged once the cluster must have recovered, in milliseconds.
/// This is longer than the clients' deadline.
const JUDGED_FOR: u64 = 7_000;

#[derive(Clone, Debug)]
pub struct Case {
    /// It chooses the case, and is also the simulator's seed.
    pub seed: u64,
    pub cluster: Cluster,
    pub faults: Vec<Planned>,
}

impl Case {
    pub fn draw(draw_cluster: fn(&mut Dice) -> Cluster, seed: u64) -> Case {
        let mut dice = Dice::new(seed);
        let mut cluster = draw_cluster(&mut dice);
        let faults = schedule::draw(&cluster, &mut dice);
        environment::vary(&mut cluster, &mut dice);
        let mut case = Case { seed, cluster, faults };
        if case.cluster.has_default_bound {
            case.cluster.recovery = case.scenario().bounds.progress_within.0 / Span::millis(1).0;
        }
        if case.cluster.triggers.contains(&"Leads") && dice.percent(30) {
            takeover::add_fault(&mut case, &mut dice);
        }
        case
    }

    /// Returns when the liveness phase starts, in milliseconds. From then on, only the permanent
    /// faults have any effect.
    pub fn calm(&self) -> u64 {
        let settled = self.faults.iter().map(|fault| self.settled(fault));
        settled.fold(START + self.cluster.window, u64::max)
    }

    /// Returns when the last message or write that a fault has delayed is through. The delays of
    /// overlapping faults add up.
    fn settled(&self, fault: &Planned) -> u64 {
        let mut delay = 0;
        if fault.outlives > 0 {
            let active =
                self.faults.iter().filter(|other| other.at <= fault.at && fault.at <= other.end());
            delay = active.map(|other| other.outlives).sum();
        }
        fault.end() + delay
    }

    /// Returns the time from which new requests must succeed.
    pub fn recovered_by(&self) -> u64 {
        self.calm() + self.cluster.recovery
    }

    /// Formats the scenario file, which expects `property` to hold.
    pub fn text(&self, property: Option<&str>) -> String {
        let Cluster { protocol, nodes, service, .. } = self.cluster;
        let mut text = format!("// Seeds: {}\nScenario(\n", self.seed);
        let mut field = |line: String| writeln!(text, "    {line},").expect("a string can grow");
        field(format!("title: \"Hostile run {}\"", self.seed));
        field(format!("protocol: {protocol}({})", self.fields(Section::Protocol)));
        field(format!("nodes: {nodes}"));
        field(match service {
            Service::Silent => "workload: Silent".to_owned(),
            _ => format!("workload: Register({})", self.fields(Section::Workload)),
        });
        field(format!("network: ({})", self.fields(Section::Network)));
        field(format!("disk: ({})", self.fields(Section::Disk)));
        let others = self.fields(Section::Scenario);
        if !others.is_empty() {
            field(others);
        }
        field(format!("faults: [\n{}    ]", self.fault_lines()));
        if let Some(property) = property {
            field(format!("expect: [Held(\"{property}\")]"));
        }
        // The oracles also demand progress between two faults, which no protocol promises of these
        // storms. So their bound is longer than the storm.
        let bound = self.recovered_by();
        if !self.cluster.has_default_bound {
            field(format!("bounds: (progress_within: \"{bound}ms\")"));
        }
        field(format!("until: \"{}ms\"", self.calm() + bound + JUDGED_FOR));
        text + ")\n"
    }

    pub fn scenario(&self) -> Scenario {
        read_scenario("hostile.ron", &self.text(None)).unwrap_or_else(|report| panic!("{report}"))
    }

    fn fields(&self, section: Section) -> String {
        let settings = self.cluster.settings.iter().filter(|setting| setting.section == section);
        settings.map(|setting| setting.text.as_str()).collect::<Vec<_>>().join(", ")
    }

    fn fault_lines(&self) -> String {
        let mut lines = String::new();
        for (number, Planned { at, until, text, .. }) in (1..).zip(&self.faults) {
            let until = until.map_or_default(|until| format!("until: \"{until}ms\", "));
            writeln!(lines, "        (id: \"f{number}\", at: \"{at}ms\", {until}fault: {text}),")
                .expect("a string can grow");
        }
        lines
    }
}
