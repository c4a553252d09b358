//! Checks `docs/scenarios.md` against the parser: every example parses, every documented default is
//! correct, and every field is documented.

use std::path::Path;

use faultlab_lab::parse::read_ron;
use faultlab_lab::parse::source_map::has_field;
use faultlab_lab::{Scenario, read_scenario};

fn page() -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/scenarios.md");
    std::fs::read_to_string(path).expect("the page is there")
}

/// Parses a scenario with these fields, adding any required fields that are missing.
#[track_caller]
fn with(fields: &str) -> Scenario {
    let mut text = format!("(\n{fields},\n)");
    for (name, field) in [
        ("title", "title: \"An example\","),
        ("protocol", "protocol: Raft(),"),
        ("nodes", "nodes: 5,"),
        ("topology", "topology: Spread(zones: [\"a\", \"b\"]),"),
    ] {
        if !has_field(&text, name) {
            text = text.replacen('(', &format!("({field}"), 1);
        }
    }
    read_scenario("example", &text).unwrap_or_else(|report| panic!("{report}"))
}

fn with_fault(fault: &str) -> Scenario {
    let graph = r#"protocol: Mesh({"users": (rate: "1/s", depends_on: ["api"]),
        "api": (replicas: 5)}),"#;
    let protocol = if fault.contains("\"api") { graph } else { "" };
    with(&format!("{protocol} faults: [(id: \"x\", at: \"1s\", fault: {fault})]"))
}

/// Returns the inline code spans in a text.
fn code(text: &str) -> Vec<&str> {
    text.split('`').skip(1).step_by(2).collect()
}

/// Returns the table rows of a section, split into cells.
fn rows(section: &str) -> impl Iterator<Item = Vec<&str>> {
    let lines = section.lines().filter(|line| line.starts_with("| ") && line.contains('`'));
    lines.map(|line| line.trim_matches('|').split('|').map(str::trim).collect())
}

/// Finds the section with this heading.
fn section<'a>(page: &'a str, heading: &str) -> &'a str {
    let found = page.split("\n## ").find(|section| section.lines().next() == Some(heading));
    found.unwrap_or_else(|| panic!("no section `{heading}`"))
}

#[test]
fn every_example_parses() {
    let page = page();
    let blocks: Vec<&str> = page.split("```").skip(1).step_by(2).collect();
    assert!(blocks.len() > 8, "{}", blocks.len());
    for block in blocks {
        let text = block.strip_prefix("ron\n").expect("the page has no other code");
        if text.starts_with("Scenario(") {
            read_scenario("example", text).unwrap_or_else(|report| panic!("{report}"));
        } else {
            with(text.trim_end().trim_end_matches(','));
        }
    }
}

#[test]
fn alternative_spellings_are_equivalent() {
    let page = page();
    for cells in rows(section(&page, "Values")) {
        let first = with(code(cells[1])[0]);
        for other in &code(cells[2]) {
            assert_eq!(with(other), first, "{other}");
        }
    }
    let of = |target: &str| with_fault(&format!("CrashStop(node: {target})"));
    for cells in rows(section(&page, "Faults")).filter(|cells| !cells[0].contains(": ")) {
        let first = of(code(cells[0])[0]);
        for other in &code(cells[2]) {
            assert_eq!(of(other), first, "{other}");
        }
    }
}

/// Checks each default value in the tables of `docs/scenarios.md`. A section heading such as `disk:
/// (…)` says where in a scenario that table's fields belong.
#[test]
fn documented_defaults_are_correct() {
    let page = page();
    let mut count = 0;
    for section in page.split("\n## ").filter(|section| section.starts_with('`')) {
        let place = code(section)[0];
        let place = place.strip_prefix("Scenario(").map_or(place, |_| "…");
        let base = "topology: Together";
        let fill = |field: &str| match (place, field) {
            ("…", "") => with(base),
            ("…", field) if field.starts_with("topology") => with(field),
            _ => with(&format!("{base}, {}", place.replace('…', field))),
        };
        for cells in rows(section).filter(|cells| !cells[1].is_empty()) {
            let field = format!("{}: {}", code(cells[0])[0], code(cells[1])[0]);
            assert_eq!(fill(&field), fill(""), "{place}: {field}");
            count += 1;
        }
    }
    assert!(count > 40, "{count}");
    for cells in rows(section(&page, "Faults")).filter(|cells| cells[0].contains(": ")) {
        let fault = code(cells[0])[0];
        let plain = with_fault(fault);
        if let Some(defaults) = code(cells[1]).first() {
            let open = fault.strip_suffix(')').expect("a fault ends with a bracket");
            assert_eq!(with_fault(&format!("{open}, {defaults})")), plain, "{fault}");
        }
    }
}

/// Checks that `docs/scenarios.md` lists every field and variant. The valid names are taken from
/// the parser's error for an unknown name.
#[test]
fn every_field_and_variant_is_documented() {
    let page = page();
    let known = |text: &str| {
        let report = read_ron::<Scenario>("example", text).expect_err("it has no such name");
        code(&report.expected).iter().map(|name| (*name).to_owned()).collect::<Vec<_>>()
    };
    let fields = known("(nowhere: 1)");
    assert!(fields.len() > 15, "{fields:?}");
    let places = |place: &str| known(&format!("(title: \"\", {place})"));
    let tables = [
        (fields, "`Scenario(…)`"),
        (places("network: (nowhere: 1)"), "`network: (…)`"),
        (places("disk: (nowhere: 1)"), "`disk: (…)`"),
        (places("service: (nowhere: 1)"), "`service: (…)`"),
        (places("workload: Register(nowhere: 1)"), "`workload: Register(…)`"),
        (places("bounds: (nowhere: 1)"), "`bounds: (…)`"),
        (places("mechanisms: [Nothing]"), "Mechanisms and switches"),
        (places("faults: [(fault: Nothing)]"), "Faults"),
    ];
    for (names, heading) in tables {
        let listed: Vec<&str> =
            rows(section(&page, heading)).flat_map(|cells| code(cells[0])).collect();
        for name in names {
            let is_it = |found: &&str| found.split('(').next() == Some(&name);
            assert!(listed.iter().any(is_it), "{heading} lacks `{name}`");
        }
    }
}
