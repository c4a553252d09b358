//! Repairs each built-in incident at every minute, and compares the runs with each other, with the
//! what-ifs, and with their own captions.

use std::iter::successors;

use faultlab_lab::Scenario;
use faultlab_lab::incidents::{self, Incident, IncidentRun, Line, Playhead, Rerun, Telling};
use faultlab_sim::Instant;
use faultlab_support::share;
use itertools::Itertools;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

use crate::tui::incident::Map;
use crate::tui::widgets::theme::Theme;

/// A step's id or some words of a caption, and what the map and headline must show with it. `|`
/// separates alternatives, and `!` marks what must not be shown.
type Claim = (&'static str, &'static [&'static str]);

const FACEBOOK: &[Claim] = &[
    ("bug", &["HEALTHY"]),
    ("command", &["all links cut|1 plane left"]),
    ("partition", &["0 of 4 reachable"]),
    ("timeouts", &["no response", "!SERVFAIL"]),
    ("withdrawal", &["incomplete|withdrawn"]),
    ("All routes to the DNS servers are gone", &["withdrawn", "from the cache"]),
    ("servfail", &["SERVFAIL"]),
    ("storm", &["usual load"]),
    ("lockout", &["remote access ╳", "out-of-band ╳", "getting in"]),
    ("many of which need DNS", &["no DNS", "getting in"]),
    ("That takes hours", &["getting in", "all links cut"]),
    ("cold", &["cold caches", "!getting in"]),
    ("ramp", &["RAMP UP", "some get in", "!SERVFAIL", "!withdrawn"]),
    ("second-outage", &["OVERLOAD", "overloaded"]),
    ("repair", &["!links cut", "!getting in"]),
    ("DNS is still down", &["SERVFAIL"]),
    ("routes-back", &["!withdrawn", "!links cut"]),
    ("Yet lookups fail", &["SERVFAIL", "!withdrawn"]),
    ("dns-back", &["answering", "!DNS GONE"]),
    ("recovered", &["RECOVERED", "✓", "!no service", "!some get in"]),
    ("This was a simulation", &["RECOVERED"]),
];

const GITHUB: &[Claim] = &[
    ("partition", &["PARTITION", "cut"]),
    ("failover", &["has promoted"]),
    ("slow", &["slow pages", "every write|◄ log"]),
    ("diverged", &["diverged", "stranded"]),
    ("stale", &["stale data"]),
    ("pause", &["paused"]),
    ("restore", &["restoring a backup"]),
    ("Terabytes of backups", &["restoring a backup"]),
    ("dropped", &["dropped"]),
    ("restored", &["!restoring a backup", "!diverged"]),
    ("failback", &["!has promoted"]),
    ("still hours behind", &["read replicas lag"]),
    ("in-sync", &["read replicas current"]),
    ("resume", &["!paused"]),
    ("green", &["!queued", "!paused"]),
];

const DYNAMODB: &[Claim] = &[
    ("growth", &["HEALTHY"]),
    ("disruption", &["disrupted"]),
    ("late", &["responses late"]),
    ("out", &["out of service"]),
    ("errors", &["served lately"]),
    ("plateau", &["network up", "overloaded", "retrying"]),
    ("metastable", &["network up", "retrying", "!paused"]),
    ("Engineers try to add capacity", &["!capacity added", "retrying"]),
    ("pause", &["renewals paused"]),
    ("add", &["capacity added"]),
    ("resume", &["!paused"]),
    ("recovered", &["all in service", "!served lately"]),
];

const CROWDSTRIKE: &[Claim] = &[
    ("bug", &["all running"]),
    ("release", &["bad update offered"]),
    ("read", &["bad memory read"]),
    ("crash", &["down", "bad file on disk"]),
    ("fleet", &["many cannot work|most cannot work"]),
    ("stuck", &["bad file on disk", "update withdrawn"]),
    ("withdrawn", &["update withdrawn"]),
    ("reboot", &["reboots and repairs"]),
    ("repair", &["reboots and repairs"]),
    ("one host at a time", &["reboots and repairs"]),
    ("recovered", &["NEARLY DONE|RECOVERED"]),
];

/// Each incident, its figures that measure the outage, and the claims of its captions.
const INCIDENTS: [(&str, &[&str], &[Claim]); 4] = [
    ("facebook-2021", &["served_after_min", "names_gone_min"], FACEBOOK),
    ("github-2018", &["degraded_min"], GITHUB),
    ("dynamodb-2015", &["outage_min"], DYNAMODB),
    ("crowdstrike-2024", &["outage_min", "crashed_hosts"], CROWDSTRIKE),
];

fn built_in(name: &str) -> &'static Incident {
    incidents::find(name).expect("it is built in")
}

/// Returns the scenario that the key for repairs makes at a sample of the baseline, if any.
fn repaired_scenario(baseline: &IncidentRun, sample: usize) -> Option<Scenario> {
    let at = Instant(sample as u64 * 1_000_000 + 1_000);
    let repair = baseline.clone().until(sample).next_repair(baseline.incident.scenario(), at);
    repair.ok().map(|(_, scenario)| scenario)
}

fn repaired(incident: &'static Incident, sample: usize) -> IncidentRun {
    let scenario = repaired_scenario(&incident.actual_run(), sample).expect("a possible repair");
    Rerun::new(incident, scenario, incident.seed).finish()
}

fn what_if(incident: &'static Incident, index: usize) -> IncidentRun {
    let scenario = incident.scenario_with(&[index]).expect("it is valid");
    incident.stored_run(&scenario, incident.seed).expect("it is stored")
}

fn figure(run: &IncidentRun, name: &str) -> f64 {
    run.statistic(&run.incident.figures.get(name).expect("such a figure").is)
}

/// Returns the figures as the last page shows them.
fn summary(run: &IncidentRun) -> Vec<String> {
    run.incident.figures.iter().map(|(_, figure)| run.statistic_text(&figure.is)).collect()
}

fn map_and_headline(run: &IncidentRun) -> String {
    let mut buf = Buffer::empty(Rect::new(0, 0, 160, 12));
    Map::of(run).draw(&Theme::default(), buf.area, &mut buf);
    let headline = run.case(&run.incident.headlines).expect("there is a default");
    buf.content.iter().map(Cell::symbol).chain([headline.says.as_str()]).collect()
}

/// Checks the caption at each of the story's stops, and at each minute in between.
fn assert_captions_hold(run: &IncidentRun, is_narrated: bool, claims: &[Claim], what: &str) {
    let telling = Telling { is_narrated, compares_account: false };
    let stops = successors(Some(Playhead::default()), |stop| stop.next(run, telling));
    let minutes = (0..=run.current_sample()).map(|at| Playhead::at(run, at));
    for playhead in stops.chain(minutes) {
        let line = playhead.line(run, telling);
        let now = run.clone().told_up_to(playhead.steps_told).until(playhead.at);
        let id = match line {
            // The screen marks such a caption as earlier.
            _ if now.is_outdated(line) => continue,
            Line::Step(step) => run.incident.step(step).id.as_str(),
            Line::Meanwhile(..) => "",
            Line::Opening | Line::Tour(_) => continue,
        };
        let caption = run.sentence(line, telling).expect("only the opening has none");
        let is_about_caption = |key: &str| key == id || key.contains(' ') && caption.contains(key);
        let made: Vec<_> = claims.iter().filter(|(key, _)| is_about_caption(key)).collect();
        assert!(!made.is_empty(), "nothing checks \"{caption}\"");

        let map = map_and_headline(&now);
        for claim in made.into_iter().flat_map(|(_, claims)| claims.iter()) {
            let holds = match claim.strip_prefix('!') {
                Some(forbidden) => !map.contains(forbidden),
                None => claim.split('|').any(|required| map.contains(required)),
            };
            let time = run.incident.clock.label_at(playhead.at);
            let map = map.split_whitespace().join(" ");
            assert!(holds, "{what}, at {time}: \"{caption}\" needs `{claim}`, but sees {map}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_later_repair_never_gives_a_shorter_outage_and_no_caption_contradicts_its_map() {
    for (name, measures, claims) in INCIDENTS {
        let incident = built_in(name);
        let baseline = incident.actual_run();
        let possible: Vec<usize> = (0..incident.last_sample())
            .filter(|&sample| repaired_scenario(&baseline, sample).is_some())
            .collect();
        assert!(possible.len() > 8, "{name}");

        // Each stretch begins where the one before it ends, so together they order the whole day.
        let stretches = (0..possible.len()).step_by(5);
        let stretches = stretches.map(|from| possible.iter().skip(from).take(6).collect_vec());
        let across_day = possible.iter().step_by(possible.len() / 6).collect_vec();
        for samples in share(stretches).chain([across_day]) {
            let mut runs = Vec::new();
            for &&sample in &samples {
                let run = repaired(incident, sample);
                let what = format!("{name}, repaired at {}", incident.clock.label_at(sample));
                assert_captions_hold(&run, false, claims, &what);
                runs.push(run);
            }
            runs.push(baseline.clone());
            for measure in measures {
                let values = runs.iter().map(|run| figure(run, measure)).collect_vec();
                assert!(values.is_sorted(), "{name}, {measure} at {samples:?}: {values:?}");
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn no_caption_of_the_real_day_or_of_a_what_if_contradicts_its_map() {
    for (name, _, claims) in INCIDENTS {
        let incident = built_in(name);
        assert_captions_hold(&incident.actual_run(), true, claims, name);
        for (index, change) in incident.what_ifs.iter().enumerate() {
            assert_captions_hold(&what_if(incident, index), false, claims, &change.name);
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_repair_agrees_with_the_what_if_that_does_the_same_at_that_time() {
    for (name, change, time) in [
        ("facebook-2021", "audit works", "15:33"),
        ("facebook-2021", "automatic rollback", "15:49"),
        ("facebook-2021", "out-of-band works", "16:01"),
        ("crowdstrike-2024", "error handling", "04:05"),
        ("crowdstrike-2024", "withdraw sooner", "04:29"),
    ] {
        let incident = built_in(name);
        let index = incident.what_ifs.iter().position(|what_if| what_if.title() == change);
        let supposed = what_if(incident, index.expect("such a what-if"));
        let run = repaired(incident, incident.clock.sample(time.parse().expect("a time")));
        assert_eq!(summary(&run), summary(&supposed), "{change}");
    }
}

#[test]
#[ignore = "slow"]
fn of_two_what_ifs_with_the_same_figures_one_names_the_other() {
    for incident in incidents::names().map(built_in) {
        let results = incident.what_ifs.iter().enumerate().map(|(index, change)| {
            let run = what_if(incident, index);
            (change.title(), summary(&run), run.what_if_result(&[index]))
        });
        for [earlier, later] in results.collect_vec().iter().array_combinations() {
            let is_explained = earlier.1 != later.1 || later.2.contains(earlier.0);
            assert!(is_explained, "`{}` agrees with `{}`", later.0, earlier.0);
        }
    }
}
