//! `faultlab mechanisms`: the catalogue of fault-tolerance mechanisms.
//!
//! A mechanism's *switch* is the setting that turns it on or off, such as `retry_budget`.

use std::fmt::Write;
use std::process::ExitCode;

use faultlab_lab::parse::name_lookup;
use faultlab_lab::parse::translate_ron_errors::same_name;
use faultlab_lab::read_scenario;
use faultlab_lab::scenario::{build_simulation, builtin};
use faultlab_protocols::mechanisms::{self, Mechanism, catalogue};
use faultlab_protocols::protocols::PROTOCOLS;
use itertools::Itertools;
use serde_json::{Value, json};

use crate::cli::output::table::{Align, Table};
use crate::cli::output::text_layout::definitions;
use crate::cli::{CliError, Result, print, print_json_line};

/// The mechanisms, grouped under the headings that `faultlab mechanisms` prints.
static GROUPS: [(&str, &[Mechanism]); 16] = [
    ("Clients", &catalogue::clients::CLIENTS),
    ("Overload protection", &catalogue::overload::LOAD),
    ("Monitoring", &catalogue::monitoring::OBSERVERS),
    ("Failure detection", &catalogue::failure_detectors::DETECTORS),
    ("Placement and rollout", &catalogue::correlated_failures::PLACEMENT),
    ("Data integrity", &catalogue::data_integrity::INTEGRITY),
    ("Quorums and durability", &catalogue::quorums::PROMISES),
    ("Leader election", &catalogue::elections::ELECTIONS),
    ("Log replication", &catalogue::log_replication::LOGS),
    ("Membership changes", &catalogue::membership_changes::MEMBERS),
    ("Paxos ballots", &catalogue::paxos_ballots::BALLOTS),
    ("Leases and failover", &catalogue::primary_backup::LEASES),
    ("Leaderless replication", &catalogue::quorum_stores::REPLICAS),
    ("Gossip and membership", &catalogue::gossip::EPIDEMICS),
    ("Byzantine fault tolerance", &catalogue::byzantine_detection::LIARS),
    ("Byzantine agreement", &catalogue::bft_agreement::AGREEMENTS),
];

/// The arguments of `mechanisms`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Describe this mechanism, given by its name or its switch
    name: Vec<String>,
    /// Describe every mechanism
    #[arg(long, short)]
    verbose: bool,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Lists the mechanisms, or describes one.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let name = args.name.join(" ");
    let chosen = if name.is_empty() { mechanisms::all().collect() } else { vec![find(&name)?] };
    if args.json {
        let descriptions: Vec<Value> = chosen.into_iter().map(to_json).collect();
        print_json_line(&json!({ "mechanisms": descriptions }))?;
        return Ok(ExitCode::SUCCESS);
    }

    let protocols = protocol_switches()?;
    if args.verbose || !args.name.is_empty() {
        print(chosen.into_iter().map(|mechanism| describe(mechanism, &protocols)).join("\n"))?;
    } else {
        print(table(&protocols))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Finds a mechanism. The exact spelling wins, because `backoff` and `back-off` both exist.
fn find(typed: &str) -> Result<&'static Mechanism> {
    let exact = mechanisms::all().find(|mechanism| names_of(mechanism).contains(&typed));
    let found = exact.or_else(|| {
        mechanisms::all()
            .find(|mechanism| names_of(mechanism).iter().any(|name| same_name(name, typed)))
    });
    found.ok_or_else(|| {
        let titles: Vec<&str> = mechanisms::all().map(Mechanism::title).collect();
        let expected = "a name from `faultlab mechanisms`";
        CliError::from(name_lookup::unknown("mechanism", typed, expected, &titles))
    })
}

fn names_of(mechanism: &Mechanism) -> Vec<&str> {
    let mut names = vec![mechanism.title(), mechanism.name];
    if let Some(switch) = mechanism.switch {
        names.push(switch);
    }
    names
}

fn to_json(mechanism: &Mechanism) -> Value {
    json!({
        "name": mechanism.name,
        "contains": mechanism.contains,
        "misses": mechanism.does_not_contain,
        "costs": mechanism.costs,
        "source": mechanism.source,
        "switch": mechanism.switch,
    })
}

/// A protocol, with the mechanism switches that are available in its fault-free scenario.
struct ProtocolSwitches {
    name: &'static str,
    switches: Vec<&'static str>,
}

fn protocol_switches() -> Result<Vec<ProtocolSwitches>> {
    let mut protocols = Vec::new();
    for entry in PROTOCOLS {
        let scenario_name = builtin::steady(entry);
        let text = builtin::find(&scenario_name).unwrap_or_default();
        let switches = build_simulation::switches(&read_scenario(&scenario_name, text)?);
        protocols.push(ProtocolSwitches { name: entry.name, switches });
    }
    Ok(protocols)
}

/// Lists the protocols that have a mechanism's switch. Overload protection and monitoring belong to
/// no protocol, so for those it names the scenario field that enables them instead.
fn protocols_with(mechanism: &Mechanism, protocols: &[ProtocolSwitches]) -> Vec<&'static str> {
    let is_in = |group: &[Mechanism]| group.iter().any(|member| member.name == mechanism.name);
    if is_in(&catalogue::overload::LOAD) {
        return vec!["any, with `service`"];
    }
    if is_in(&catalogue::monitoring::OBSERVERS) {
        return vec!["any, with `monitors`"];
    }

    let Some(switch) = mechanism.switch else { return Vec::new() };
    protocols
        .iter()
        .filter(|protocol| protocol.switches.contains(&switch))
        .map(|protocol| protocol.name)
        .collect()
}

/// Lists every mechanism on one line, under the heading of its group.
fn table(protocols: &[ProtocolSwitches]) -> String {
    let mut rows = vec![["mechanism", "switch", "protocols"].map(str::to_owned)];
    for mechanism in GROUPS.iter().flat_map(|(_, group)| group.iter()) {
        let names = protocols_with(mechanism, protocols);
        // Name up to two protocols, and only count any more.
        let availability =
            if names.len() <= 2 { names.join(", ") } else { format!("{} protocols", names.len()) };
        let switch = mechanism.switch.unwrap_or("-");
        rows.push([mechanism.title().to_owned(), switch.to_owned(), availability]);
    }

    let layout = Table { indent: 2, ..Table::new(&[Align::Left, Align::Left, Align::Wrapped]) };
    let mut lines = layout.lines(&rows).into_iter();
    let mut text = lines.next().unwrap_or_default();
    for (heading, group) in GROUPS {
        let _ = writeln!(text, "{heading}");
        text.extend(lines.by_ref().take(group.len()));
    }
    text + "\n`faultlab mechanisms NAME` describes one; `run --set SWITCH=false` disables it.\n"
}

fn describe(mechanism: &Mechanism, protocols: &[ProtocolSwitches]) -> String {
    let protocol_names = protocols_with(mechanism, protocols).join(", ");
    let mut rows = vec![
        ("protects against", mechanism.contains),
        ("limitations", mechanism.does_not_contain),
        ("cost", mechanism.costs),
    ];
    if let Some(switch) = mechanism.switch {
        rows.push(("switch", switch));
    }
    if !protocol_names.is_empty() {
        rows.push(("protocols", &protocol_names));
    }
    if mechanism.name != mechanism.title() {
        rows.push(("name in JSON", mechanism.name));
    }
    rows.push(("source", mechanism.source));
    format!("{}\n{}", mechanism.title(), definitions(2, &rows))
}
