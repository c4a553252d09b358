//! `faultlab mechanisms`: the catalogue of fault-tolerance mechanisms.

use std::fmt::Write;
use std::process::ExitCode;

use serde_json::{Value, json};

use crate::cli::output::text_layout::{definitions, wrap_hanging};
use crate::cli::{CliError, Result, print, print_json_line};
use crate::lab::parse::name_lookup;
use crate::lab::parse::translate_ron_errors::same_name;
use crate::lab::read_scenario;
use crate::lab::scenario::{build_simulation, builtin};
use crate::mechanisms as catalogue;
use crate::mechanisms::Mechanism;
use crate::protocols::PROTOCOLS;

/// The mechanisms, grouped under the headings that `faultlab mechanisms` prints.
static GROUPS: [(&str, &[Mechanism]); 16] = [
    ("Clients", &crate::mechanisms::catalogue::clients::CLIENTS),
    ("Overload protection", &crate::mechanisms::catalogue::overload::LOAD),
    ("Monitoring", &crate::mechanisms::catalogue::monitoring::OBSERVERS),
    ("Failure detection", &crate::mechanisms::catalogue::failure_detectors::DETECTORS),
    ("Placement and rollout", &crate::mechanisms::catalogue::correlated_failures::PLACEMENT),
    ("Data integrity", &crate::mechanisms::catalogue::data_integrity::INTEGRITY),
    ("Quorums and durability", &crate::mechanisms::catalogue::quorums::PROMISES),
    ("Leader election", &crate::mechanisms::catalogue::elections::ELECTIONS),
    ("Log replication", &crate::mechanisms::catalogue::log_replication::LOGS),
    ("Membership changes", &crate::mechanisms::catalogue::membership_changes::MEMBERS),
    ("Paxos ballots", &crate::mechanisms::catalogue::paxos_ballots::BALLOTS),
    ("Leases and failover", &crate::mechanisms::catalogue::primary_backup::LEASES),
    ("Leaderless replication", &crate::mechanisms::catalogue::quorum_stores::REPLICAS),
    ("Gossip and membership", &crate::mechanisms::catalogue::gossip::EPIDEMICS),
    ("Byzantine fault tolerance", &crate::mechanisms::catalogue::byzantine_detection::LIARS),
    ("Byzantine agreement", &crate::mechanisms::catalogue::bft_agreement::AGREEMENTS),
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
pub fn run(args: &Args) -> Result<ExitCode> {
    let chosen = match args.name.join(" ") {
        name if name.is_empty() => catalogue::all().collect(),
        name => vec![find(&name)?],
    };
    if args.json {
        print_json_line(
            &json!({ "mechanisms": chosen.into_iter().map(to_json).collect::<Vec<_>>() }),
        )?;
        return Ok(ExitCode::SUCCESS);
    }
    let switches = Switches::of_protocols()?;
    if args.verbose || !args.name.is_empty() {
        let pages: Vec<String> = chosen.into_iter().map(|one| page(one, &switches)).collect();
        print(pages.join("\n"))?;
    } else {
        print(list(&switches))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Finds a mechanism. The exact spelling wins, because `backoff` and `back-off` both exist.
fn find(typed: &str) -> Result<&'static Mechanism> {
    let names = |one: &'static Mechanism| [one.title(), one.name].into_iter().chain(one.switch);
    let exact = catalogue::all().find(|one| names(one).any(|name| name == typed));
    let similar = || catalogue::all().find(|one| names(one).any(|name| same_name(name, typed)));
    exact.or_else(similar).ok_or_else(|| {
        let titles: Vec<&str> = catalogue::all().map(Mechanism::title).collect();
        let expected = "a name from `faultlab mechanisms`";
        CliError::from(name_lookup::unknown("mechanism", typed, expected, &titles))
    })
}

fn to_json(mechanism: &Mechanism) -> Value {
    json!({
        "name": mechanism.name,
        "contains": mechanism.contains,
        "misses": mechanism.misses,
        "costs": mechanism.costs,
        "source": mechanism.source,
        "switch": mechanism.switch,
    })
}

/// Each protocol's name, with the mechanism switches that are available in its fault-free scenario.
struct Switches(Vec<(&'static str, Vec<&'static str>)>);

impl Switches {
    fn of_protocols() -> Result<Switches> {
        let mut all = Vec::new();
        for entry in PROTOCOLS {
            let name = builtin::steady(entry);
            let scenario = read_scenario(&name, builtin::find(&name).unwrap_or_default())?;
            all.push((entry.name, build_simulation::switches(&scenario)));
        }
        Ok(Switches(all))
    }

    /// Lists the protocols that have a mechanism's switch.
    fn protocols(&self, mechanism: &Mechanism) -> Vec<&'static str> {
        let is_in = |group: &[Mechanism]| group.iter().any(|one| one.name == mechanism.name);
        if is_in(&crate::mechanisms::catalogue::overload::LOAD) {
            return vec!["any, with `service`"];
        }
        if is_in(&crate::mechanisms::catalogue::monitoring::OBSERVERS) {
            return vec!["any, with `monitors`"];
        }
        let has = |switches: &[&str]| mechanism.switch.is_some_and(|one| switches.contains(&one));
        self.0.iter().filter(|(_, switches)| has(switches)).map(|(name, _)| *name).collect()
    }
}

fn list(switches: &Switches) -> String {
    let width = catalogue::all().map(|one| one.title().len()).max().unwrap_or(0);
    let switch_width =
        catalogue::all().filter_map(|one| one.switch).map(str::len).max().unwrap_or(0);
    let mut text = format!("  {:width$}  {:switch_width$}  protocols\n", "mechanism", "switch");
    for (group, mechanisms) in GROUPS {
        let _ = writeln!(text, "{group}");
        for mechanism in mechanisms {
            let (title, switch) = (mechanism.title(), mechanism.switch.unwrap_or("-"));
            let protocols = match &switches.protocols(mechanism)[..] {
                few @ ([] | [_] | [_, _]) => few.join(", "),
                many => format!("{} protocols", many.len()),
            };
            text +=
                &wrap_hanging(&format!("  {title:width$}  {switch:switch_width$}  "), &protocols);
        }
    }
    text + "\n`faultlab mechanisms NAME` describes one; `run --set SWITCH=false` disables it.\n"
}

fn page(mechanism: &Mechanism, switches: &Switches) -> String {
    let protocols = switches.protocols(mechanism).join(", ");
    let alias = Some(mechanism.name).filter(|name| *name != mechanism.title());
    let rows = [
        ("protects against", Some(mechanism.contains)),
        ("limitations", Some(mechanism.misses)),
        ("cost", Some(mechanism.costs)),
        ("switch", mechanism.switch),
        ("protocols", Some(protocols.as_str()).filter(|names| !names.is_empty())),
        ("name in JSON", alias),
        ("source", Some(mechanism.source)),
    ];
    let rows: Vec<_> = rows.into_iter().filter_map(|(label, text)| Some((label, text?))).collect();
    format!("{}\n{}", mechanism.title(), definitions(2, &rows))
}
