//! Tests that no command gives a reassuring answer which the run does not support.

use faultlab_sim::rng::mix;
use serde_json::Value;

use super::commands::{ends, faultlab, file, refused, unwrapped};

const INCIDENT: &str = include_str!("../../../assets/start/incident.ron");
const SHOP: &str = r#""users": (rate: "10/s", mix: {"pay": 0.2}, depends_on: {"shop": (timeout: "5s")}),
    "shop": (workers: 10, queue: 10, depends_on: {"db": (), "bank": (per_request: 0, timeout: "30s")},
        kinds: {"pay": (per_request: {"bank": 1})}),
    "db": (service_time: "5ms"), "bank": (service_time: "20ms")"#;
const JOBS: &str = r#""users": (rate: "5/s", depends_on: ["jobs"]),
    "jobs": (message_queue: (max_age: "20s", visibility_timeout: "5s"), depends_on: ["worker"]),
    "worker": (workers: 4, service_time: "10ms")"#;

fn write(name: &str, text: &str) -> String {
    file(&format!("silent-{name}.ron"), text).display().to_string()
}

fn graph(name: &str, services: &str, rest: &str) -> String {
    write(name, &format!(r#"Scenario(title: "t", protocol: Mesh({{{services}}}), {rest})"#))
}

/// Returns the fields of a run whose fault lasts from 10 s to `end`.
fn fault(spec: &str, end: u32) -> String {
    format!(
        r#"faults: [(id: "f", at: "10s", until: "{end}s", fault: {spec})], until: "{}s""#,
        end + 20
    )
}

fn json(arguments: &[&str]) -> Value {
    let output = faultlab(&[arguments, &["--json"]].concat());
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}

fn row<'a>(audit: &'a Value, id: &str) -> &'a Value {
    list(&audit["rows"]).iter().find(|row| row["id"] == id).expect("it is audited")
}

#[track_caller]
fn assert_says(arguments: &[&str], phrase: &str) {
    let output = faultlab(arguments);
    let text = unwrapped(&String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
    assert!(text.contains(phrase), "{arguments:?} lacks `{phrase}`: {text}");
}

#[test]
#[ignore = "slow"]
fn a_default_health_check_that_ends_an_outage_is_named_and_can_be_removed() {
    let path = graph("check", SHOP, &fault(r#"Pause(node: Node("bank"))"#, 200));
    let removal = "bank.health_check=None";
    assert_eq!(json(&["run", &path])["protective_defaults"][0]["set"], removal);
    let without = json(&["run", &path, "--set", removal, "--set", "slo.default.success=0.5"]);
    assert_eq!(without["slo"][0]["status"], "missed");
    assert!(without["protective_defaults"].is_null());
}

#[test]
#[ignore = "slow"]
fn a_hot_key_stampedes_without_the_refresh_unless_it_is_served_stale() {
    let services = r#""users": (rate: "20/s", depends_on: {"memo": (timeout: "4s")}),
        "memo": (cache: (hit_rate: 1.0, keys: 1, ttl: "30s"), depends_on: ["db"]),
        "db": (workers: 2, service_time: (p50: "2s", p99: "2s"))"#;
    let path = graph("cache", services, r#"slo: {"all": (success: 0.99)}, until: "50s""#);
    assert!(ends(&["run", &path], 0).contains("--set cache_refresh=false"));
    ends(&["run", &path, "--set", "cache_refresh=false"], 1);
    ends(&["run", &path, "--set", "cache_refresh=false, memo.cache.stale=Serve"], 0);
}

#[test]
#[ignore = "slow"]
fn harm_behind_a_queue_counts() {
    let path = graph("queue", JOBS, &fault(r#"Kill(node: Node("worker"))"#, 18));
    assert!(ends(&["run", &path], 0).starts_with("DEGRADED"));
    let age = &json(&["run", &path, "--set", "slo.jobs.age=5s"])["slo"][0];
    assert!(age["status"] == "missed" && age["measured"].as_u64() > Some(7_000_000), "{age}");
    ends(&["run", &path, "--set", "slo.jobs.dead_letters=0"], 0);
    ends(&["run", &path, "--set", "slo.jobs.dead_letters=0, jobs.message_queue.ttl=2s"], 1);
    let audit = json(&["audit", &path, "--no-fixes"]);
    assert_eq!(row(&audit, "worker:crash")["missed"][0]["objective"], "age");
}

#[test]
#[ignore = "slow"]
fn failing_messages_are_told_from_slow_consumers() {
    let failing = graph("failing", JOBS, &fault(r#"Errors(node: Node("worker"), rate: 0.8)"#, 70));
    assert_says(&["run", &failing], "keep failing");
    let slow = graph("slow", JOBS, &fault(r#"Slow(node: Node("worker"), by: "3s")"#, 70));
    assert_says(&["run", &slow], "fall behind");
}

#[test]
#[ignore = "slow"]
fn an_autoscaler_settles_before_an_audit_and_its_scaling_down_is_explained() {
    let services = r#""users": (rate: "20/s", depends_on: {"web": (timeout: "3s")}),
        "web": (depends_on: ["api"]),
        "api": (workers: 4, queue: 10, service_time: "400ms",
            autoscale: (max_replicas: 6, interval: "5s", delay: "10s", scale_down_delay: "20s"))"#;
    let rest = r#"faults: [(id: "f", at: "90s", until: "150s", fault: Kill(node: Node("web")))],
        slo: {"all": (success: 0.95)}, until: "220s""#;
    let path = graph("scaling", services, rest);
    assert_eq!(json(&["audit", &path, "--no-fixes", "--service", "web"])["baseline"]["met"], true);
    assert_says(&["run", &path], "scales it down");
}

#[test]
#[ignore = "slow"]
fn a_fault_that_the_model_lacks_is_not_called_masked() {
    let path = graph("disk", SHOP, &fault(r#"FullDisk(node: Node("db"))"#, 20));
    let report = ends(&["run", &path], 0);
    assert!(report.contains("no effect") && !report.to_lowercase().contains("masked"), "{report}");
}

#[test]
#[ignore = "slow"]
fn check_run_seeds_and_audit_agree() {
    let mut seen = std::collections::BTreeSet::new();
    for seed in 0..12 {
        let pick = |salt: u64| (mix(seed * 2 + salt) % 3) as usize;
        let rate = ["1/min", "2/s", "10/s"][pick(0)];
        let slo =
            [r#""pay": (success: 0.9)"#, r#""default": (p99: "2s")"#, r#""all": (success: 0.5)"#]
                [pick(1)];
        let rest = format!("slo: {{{slo}}}, {}", fault(r#"Kill(node: Node("bank"))"#, 30));
        let path = graph("agree", &SHOP.replace("10/s", rate), &rest);
        let passes = |arguments: &[&str]| faultlab(arguments).status.success();
        let audit = json(&["audit", &path, "--service", "bank", "--duration", "20s", "--no-fixes"]);
        let others = [
            passes(&["check", &path]),
            passes(&["run", &path, "--seeds", "1"]),
            row(&audit, "bank:crash")["met"] == true,
        ];
        assert_eq!(others, [passes(&["run", &path, "--no-explain"]); 3], "seed {seed}");
        for row in list(&audit["rows"]) {
            let token = row["token"].as_str().expect("a token");
            assert_eq!(row["met"], passes(&["run", token, "--no-explain"]), "seed {seed}");
            assert!(row["met"] == true || audit["met"] == false);
            seen.insert(row["verdict"].to_string());
        }
    }
    assert_eq!(seen.len(), 3, "{seen:?}");
    let quiet = graph("quiet", &SHOP.replace("10/s", "1/s"), r#"slo: {"all": (success: 0.1)}"#);
    assert_eq!(json(&["audit", &quiet, "--duration", "1s", "--no-fixes"])["verdict"], "not_judged");
    let strict = INCIDENT.replacen("faults: [", r#"slo: {"all": (success: 0.99)}, faults: ["#, 1);
    let path = write("incident", &strict);
    for command in [&["check"][..], &["run"], &["run", "--seeds", "1"]] {
        ends(&[command, &[&path]].concat(), 1);
    }
}

#[test]
#[ignore = "slow"]
fn an_audit_puts_spreading_faults_first_and_warns_of_side_effects() {
    let path = graph("audit", SHOP, "");
    let audit = json(&["audit", &path, "--service", "bank", "--service", "db"]);
    let first = &audit["rows"][0];
    assert!(first["id"] == "bank:hang" && first["spreads_to"][0] == "default", "{first}");
    assert!(first["containment"]["set"].to_string().contains("shop.bank.timeout"), "{first}");
    assert_eq!(first["containment"]["worsens"][0]["id"], "bank:slowdown");
    assert_eq!(row(&audit, "db:errors")["fix"]["needs_idempotency"], true);
}

#[test]
#[ignore = "slow"]
fn every_command_refuses_an_oversized_run_early() {
    let services = r#""users": (rate: "10000/s", depends_on: ["api"]), "api": ()"#;
    let path = graph(
        "heavy",
        services,
        &fault(r#"Kill(node: Node("api"))"#, 3_000).replace("10s", "100s"),
    );
    for command in [&["check"][..], &["run", "--seeds", "2"], &["sweep", "--set", "api.queue=1,2"]]
    {
        assert!(refused(&[command, &[&path]].concat()).contains("would reach the limit"));
    }
}

#[test]
fn impossible_values_in_an_incident_are_refused_with_their_line() {
    for (old, new, cause) in [
        (r#"starts: "09:00"#, r#"starts: "09:00+2"#, "time zone"),
        (r#"Below("served", 0"#, r#"Below("served", 9"#, "0.9 for 90%"),
        (r#"Below("served", 0"#, r#"Below("served", -1"#, "finite number"),
        ("Queries become slow", "", "no text"),
        ("Queries become slow", "{served}", "value of a gauge"),
        ("gauges: {", r#"gauges: {"q": (label: "q", is: Backlog("db")),"#, "no messages"),
        (
            "figures: {",
            r#"figures: {"change": (label: "c", is: Lost("served")),"#,
            "exists already",
        ),
    ] {
        let error = refused(&["check", &write("impossible", &INCIDENT.replace(old, new))]);
        assert!(error.contains(cause) && error.contains("impossible.ron:"), "{error}");
    }
}

#[test]
#[ignore = "slow"]
fn mistakes_are_named_by_their_cause() {
    for (services, rest, cause) in [
        ("", &*fault(r#"Kill(node: Node("users"))"#, 20), "`users` is a traffic source"),
        (r#""spare": ()"#, "", "nothing calls it"),
        (r#""a": (autoscale: true)"#, "", "write `()`"),
        (r#""a": (updates: (from: "db", interval: "1s"))"#, "", "publishes nothing"),
        (r#""a": (replica_of: (primary: "db", interval: "1m"))"#, "", "shorter than `interval`"),
        ("", r#"slo: {"all": (success: 99.9)}"#, "0.999 for 99.9%"),
        ("", r#"slo: {"all": (success: 0.9999999)}"#, "too many nines"),
    ] {
        assert_says(&["check", &graph("mistake", &format!("{SHOP}, {services}"), rest)], cause);
    }
    assert_says(&["check", &write("empty", "// nothing\n")], "the file is empty");
    assert_says(&["handout", &graph("mistake", SHOP, "")], "open it with `faultlab lab`");
}

#[test]
fn standard_and_former_names_give_the_same_replay() {
    let run = |settings| ends(&["run", "steady", "--until", "1s", "--set", settings], 0);
    assert_eq!(run("disk.durability=Wiped, routing=RoundRobin"), run("mood=Wiped, pick=InTurn"));
}

/// A cluster or a service graph, in which requests may be missing, stuck or served.
fn uncertain_run(seed: u64) -> (String, &'static str) {
    let pick = |purpose: u64, all: &[&'static str]| {
        all[(mix(seed * 16 + purpose) % all.len() as u64) as usize]
    };
    let at = pick(0, &["1s", "4s"]);
    let (system, fault, property) = if seed.is_multiple_of(2) {
        let (rate, call) =
            (pick(1, &["1/h", "20/min", "10/s", "10/s"]), pick(2, &["()", r#"(timeout: "1s")"#]));
        let system = format!(
            r#"Mesh({{"users": (rate: "{rate}", depends_on: {{"api": {call}}}), "api": (replicas: 2)}})"#
        );
        let faults = [
            r#"Pause(node: Node("api"))"#,
            r#"Kill(node: Node("api"))"#,
            r#"Kill(node: Node("api.1"))"#,
            r#"Slow(node: Node("api"), by: "1ms")"#,
        ];
        (system, pick(3, &faults), "served")
    } else {
        let (protocol, start) =
            (pick(1, &["Raft()", "Paxos()", "QuorumStore()"]), pick(2, &["1s", "1s", "20s"]));
        let deadline = pick(4, &["2s", "60s"]);
        let system = format!(
            r#"{protocol}, nodes: 3, workload: Register(start: "{start}", deadline: "{deadline}", rate_per_second: 10)"#
        );
        (
            system,
            pick(
                3,
                &[
                    "CrashStop(node: All)",
                    r#"CrashStop(node: Node("n3"))"#,
                    r#"SendOmission(node: Node("n3"), rate: 0.000001)"#,
                ],
            ),
            "available",
        )
    };
    let text = format!(
        r#"Scenario(title: "A run", protocol: {system}, faults: [(id: "f", at: "{at}", fault: {fault})],
            expect: [Held("{property}")], until: "9s")"#
    );
    (write(&format!("uncertain-{seed}"), &text), property)
}

#[test]
#[ignore = "slow"]
fn no_two_commands_disagree_about_one_run() {
    let mut kinds = std::collections::BTreeSet::new();
    for seed in 0..60 {
        let (path, property) = uncertain_run(seed);
        let run = |arguments: &[&str]| {
            let output = faultlab(&[&[arguments[0], &path], &arguments[1..]].concat());
            let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
            (output.status.code(), text(&output.stdout), text(&output.stderr))
        };
        let parse = |text: &str| serde_json::from_str::<Value>(text).expect(&path);
        let (code, report, _) = run(&["run", "--full"]);
        let json = parse(&run(&["run", "--json", "--no-explain"]).1);
        let [is_met, is_judged] = ["met", "judged"].map(|it| json["expectations"][0][it] == true);
        let (has_requests, is_down) =
            (!report.contains("requests  none"), report.starts_with("UNAVAILABLE"));
        kinds.insert((property, is_met, is_judged));
        assert_eq!(code, Some(i32::from(!is_met)), "{report}");
        assert_eq!(report.contains("NOT JUDGED"), !is_judged, "{report}");
        assert!(!is_met || has_requests && !is_down, "{report}");
        assert!(is_met || !is_judged || is_down, "{report}");
        assert!(has_requests || !report.to_lowercase().contains("masked"), "{report}");
        assert_eq!(run(&["run", "--seeds", "1"]).0, code, "{report}");
        let (checked, _, warnings) = run(&["check"]);
        assert_eq!(checked, code, "{report}");
        assert!(
            !report.contains("not activated") || warnings.contains("`f`"),
            "{report}{warnings}"
        );

        let sweep = parse(&run(&["sweep", "--set", "until=9s,9s", "--seeds", "1", "--json"]).1);
        let point = &sweep["points"][0];
        assert_eq!(point["fails"][property] == 1, is_judged && !is_met, "{report}{sweep}");
        assert!(has_requests || point["good_percent"].is_null(), "{report}{sweep}");
        let good = point["good_percent"].as_f64();
        assert!(!report.starts_with("OK") || good.is_none_or(|it| it > 99.9), "{report}{sweep}");
        assert!(!is_down || good.is_none_or(|it| it < 99.9), "{report}{sweep}");
        if property == "served" {
            let audit = parse(&run(&["audit", "--duration", "4s", "--no-fixes", "--json"]).1);
            let rows = audit["rows"].as_array().expect("a list");
            assert!(has_requests || rows.iter().all(|row| row["met"] == false), "{audit}");
        }
    }
    assert_eq!(kinds.len(), 6, "{kinds:?}");
}

#[test]
#[ignore = "slow"]
fn an_outage_is_unavailable_exactly_if_it_violates_the_success_rate() {
    let services = r#""users": (rate: "10/s", depends_on: ["api"]), "api": ()"#;
    let mut seen = std::collections::BTreeSet::new();
    for tenths in 3..18 {
        let rest = format!(
            r#"faults: [(id: "f", at: "12s", until: "{}ms", fault: Kill(node: Node("api")))],
            expect: [Held("served")], until: "20s""#,
            12_000 + tenths * 100
        );
        let path = graph("brief", services, &rest);
        let output = faultlab(&["run", &path, "--no-explain", "--seed", &tenths.to_string()]);
        let report = String::from_utf8_lossy(&output.stdout);
        assert_eq!(report.starts_with("UNAVAILABLE"), !output.status.success(), "{report}");
        seen.extend(report.split_whitespace().next().map(str::to_owned));
    }
    assert!(seen.contains("DEGRADED") && seen.contains("UNAVAILABLE"), "{seen:?}");
}

#[test]
fn a_file_in_another_format_is_refused_at_its_first_line() {
    let ron = "Scenario(title: \"A\", protocol: Raft())";
    for (format, text) in [
        ("YAML", "# A store\ntitle: A store\nnodes: 3\n".to_owned()),
        ("TOML", "title = \"A store\"\nnodes = 3\n".to_owned()),
        ("JSON", r#"{"title": "A", "protocol": {"Raft": {}}}"#.to_owned()),
        ("Markdown", format!("Here it is:\n\n```ron\n{ron}\n```\n")),
        ("rich text", format!("{{\\rtf1\\ansi {ron}}}")),
        ("text with terminal colour codes", format!("\x1b[32m{ron}\x1b[0m\n")),
    ] {
        let error = refused(&["check", &write(&format!("format-{}", &format[..4]), &text)]);
        assert!(error.contains(".ron:1:"), "{format}: {error}");
    }
}

#[test]
#[ignore = "slow"]
fn a_heavy_what_if_is_refused_like_a_heavy_run() {
    let text = format!(
        r#"Scenario(title: "A", protocol: Mesh({{{SHOP}}}), what_if: {{"users.rate = 10000/s, until = 1h": Held("served")}})"#
    );
    let path = write("heavy-what-if", &text);
    for command in ["check", "run"] {
        assert!(refused(&[command, &path]).contains("would reach the limit"));
    }
}
