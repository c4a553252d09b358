//! Tests of the audit on small service graphs whose expected results can be derived by hand.

use faultlab_lab::read_scenario;
use faultlab_lab::scenario::overrides;

use super::slo_fix_candidates::Candidates;
use super::*;

fn graph(services: &str, rest: &str) -> Scenario {
    let text = format!("Scenario(title: \"t\", protocol: Mesh({{{services}}}), {rest})");
    read_scenario("test", &text).unwrap_or_else(|report| panic!("{report}"))
}

fn audit(services: &str, rest: &str) -> Audit {
    Audit::new(&graph(services, rest), 1, None).expect("it is a service graph")
}

fn fault(audit: &Audit, service: &str, id: &str) -> Fault {
    let is_it =
        |it: &Fault| audit.service_graph.services[it.service].name == service && it.kind.id() == id;
    Fault::all(&audit.service_graph, Severity::default())
        .into_iter()
        .find(is_it)
        .expect("it is listed")
}

fn searched(audit: &Audit, service: &str, id: &str) -> FaultResult {
    let mut rows = audit.rank(&[fault(audit, service, id)], 1).expect("it is small");
    audit.find_fixes(&mut rows, 1);
    rows.remove(0)
}

fn text(audit: &Audit, fix: Option<&Fix>) -> String {
    let settings = fix.iter().flat_map(|fix| &fix.settings);
    settings.map(|setting| setting.text(&audit.scenario)).collect::<Vec<_>>().join(", ")
}

fn fix_of(audit: &Audit, row: &FaultResult) -> String {
    text(audit, row.search.as_ref().and_then(SearchResult::fix))
}

/// A shop's service graph. One request in ten is an order, and only orders call `billing` and
/// `mail`.
const SHOP: &str = r#"
    "users": (rate: "10/s", mix: {"order": 0.1}, depends_on: {"web": (timeout: "3s")}),
    "web": (
        replicas: 2,
        depends_on: {
            "db": (), "billing": (per_request: 0), "mail": (per_request: 0, optional: true),
        },
        kinds: {"order": (per_request: {"billing": 1, "mail": 1})},
    ),
    "db": (service_time: "5ms"),
    "billing": (service_time: "5ms"),
    "mail": (service_time: "5ms"),
"#;

#[test]
fn only_a_replicated_service_has_a_row_for_losing_a_replica() {
    let layout = graph(SHOP, "").service_graph().expect("it is one");
    let faults = Fault::all(&layout, Severity::default());
    let losses = faults.iter().filter(|it| it.kind == FaultKind::ReplicaLoss);
    assert_eq!(losses.map(|it| &*layout.services[it.service].name).collect::<Vec<_>>(), ["web"]);
    assert_eq!(faults.len(), 4 * 4 + 1);
}

#[test]
#[ignore = "slow"]
fn the_outage_of_a_rare_kind_outranks_a_larger_loss_that_is_spread_evenly() {
    let audit = audit(SHOP, "");
    let [partial, spread, outage] = [("mail", "crash"), ("db", "errors"), ("billing", "crash")]
        .map(|(service, id)| fault(&audit, service, id));
    let slow = fault(&audit, "db", "slowdown");
    let rows = audit.rank(&[slow, partial, spread, outage], 2).expect("it is small");
    assert_eq!(rows.iter().map(|it| it.fault).collect::<Vec<_>>(), [outage, spread, partial, slow]);
    assert!(rows[0].overall.during.failed() < rows[1].overall.during.failed());
    assert!(rows.iter().all(|row| row.failed_optional.is_empty()));
}

#[test]
#[ignore = "slow"]
fn a_hung_optional_dependency_is_pointed_out_and_needs_one_timeout() {
    let audit = audit(SHOP, "");
    let row = searched(&audit, "mail", "hang");
    assert_eq!(row.failed_optional, [Edge { caller: 1, dependency_index: 2 }].into());
    let fix = fix_of(&audit, &row);
    assert!(fix.starts_with("web.mail.timeout=") && !fix.contains(','), "{fix}");
    assert!(searched(&audit, "mail", "crash").search.is_none(), "a refusal is contained");
}

#[test]
#[ignore = "slow"]
fn retries_are_the_fewest_that_meet_the_objective() {
    // The injected fault fails 15% of the calls to `db`. With two attempts per call, 2.25% of the
    // requests fail; with three, 0.34%.
    let services = r#""users": (rate: "30/s", depends_on: ["api"]), "api": (depends_on: ["db"]),
        "db": ()"#;
    for (success, attempts) in [("0.95", 2), ("0.99", 3)] {
        let audit = audit(services, &format!("slo: {{\"all\": (success: {success})}}"));
        let fix = fix_of(&audit, &searched(&audit, "db", "errors"));
        assert_eq!(fix, format!("api.db.attempts={attempts}"));
    }
}

#[test]
#[ignore = "slow"]
fn a_required_only_instance_has_no_fix_but_can_be_replicated() {
    let services = r#""users": (rate: "5/s", depends_on: {"api": (timeout: "2s")}),
        "api": (depends_on: ["db"]), "db": (service_time: "5ms")"#;
    let audit = audit(services, "");
    let row = searched(&audit, "db", "hang");
    assert!(matches!(row.search, Some(SearchResult::Exhausted)), "{:?}", row.search);
    assert!(text(&audit, row.replica_fix.as_ref()).starts_with("db.replicas=2, api.db."));
    let unfinished = fix_search::search(&audit, row.fault, 1).result;
    assert!(matches!(unfinished, SearchResult::Unfinished));
}

#[test]
#[ignore = "slow"]
fn optional_is_a_product_decision_and_respects_a_completeness_objective() {
    let lenient = audit(SHOP, "");
    let row = searched(&lenient, "billing", "crash");
    assert_eq!(fix_of(&lenient, &row), "web.billing.optional=true");
    assert!(row.search.as_ref().and_then(SearchResult::fix).is_some_and(Fix::is_product_decision));
    let strict = audit(SHOP, r#"slo: {"order": (complete: 0.99)}"#);
    assert_eq!(fix_of(&strict, &searched(&strict, "billing", "crash")), "");
}

#[test]
#[ignore = "slow"]
fn a_change_that_hurts_the_healthy_system_is_rejected() {
    // The only fix for a slow `search` is a timeout below the SLO's 500 ms. That timeout would also
    // fail healthy `report` requests, which take 2 s.
    let services = r#"
        "users": (rate: "20/s", mix: {"report": 0.005}, depends_on: ["web"]),
        "web": (depends_on: {"search": (optional: true)}),
        "search": (service_time: "5ms", kinds: {"report": (service_time: (p50: "2s", p99: "3s"))}),
    "#;
    let scenario = graph(services, r#"slo: {"default": (success: 0.99, p99: "500ms")}"#);
    let audit = Audit::new(&scenario, 1, Some(Span::secs(20))).expect("it is a service graph");
    assert!(audit.baseline.levels[2].whole_run.requests > 0, "there are reports");
    assert_eq!(fix_of(&audit, &searched(&audit, "search", "slowdown")), "");
    let without_reports = overrides::set(&scenario, "users.mix.report=0.0").expect("it is valid");
    let audit = Audit::new(&without_reports, 1, Some(Span::secs(20))).expect("it is one");
    assert!(fix_of(&audit, &searched(&audit, "search", "slowdown")).contains("search.timeout"));
}

#[test]
#[ignore = "slow"]
fn a_fix_leaves_out_the_callers_that_do_not_need_it() {
    let services = r#"
        "users": (rate: "10/s", depends_on: ["web"]),
        "web": (depends_on: {"db": (), "stats": (optional: true)}),
        "stats": (depends_on: ["db"]),
        "db": (),
    "#;
    let audit = audit(services, r#"slo: {"all": (success: 0.95)}"#);
    assert_eq!(fix_of(&audit, &searched(&audit, "db", "errors")), "web.db.attempts=2");
}

#[test]
#[ignore = "slow"]
fn every_setting_reads_back_as_what_was_tried() {
    // A dependency is deliberately named `queue`, which is also a field of a service, to test
    // ambiguous setting paths.
    let services = r#"
        "users": (rate: "5/s", depends_on: ["web"]),
        "web": (
            depends_on: {"queue": (pool: 5, attempts: 2, timeout: "400ms"), "cache": ()},
            health_check: (depends_on: ["queue"]),
            liveness: (depends_on: ["queue"]),
        ),
        "queue": (replicas: 2, depends_on: {"cache": (retry_on: [Timeout])}),
        "cache": (),
    "#;
    let Audit { scenario, service_graph: layout, latencies, .. } = &audit(services, "");
    let mut settings: Vec<Setting> = Vec::new();
    for fault in Fault::all(layout, Severity::default()) {
        for setting in (Candidates { scenario, layout, latencies, fault }).list().concat() {
            if !settings.contains(&setting) {
                settings.push(setting);
            }
        }
    }
    assert!(settings.len() > 30, "{settings:?}");
    for setting in settings {
        let text = setting.text(scenario);
        let read = overrides::set(scenario, &text).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(Some(read), fix_settings::with_settings(scenario, &[setting]), "{text}");
    }
}

#[test]
fn the_schedule_suits_rare_kinds_slow_checks_and_heavy_graphs() {
    let schedule = |users: &str, api: &str, events_per_second| {
        let services = format!(
            r#""users": ({users}, depends_on: {{"api": (timeout: "4s")}}), "api": ({api})"#
        );
        let scenario = graph(&services, "");
        let layout = scenario.service_graph().expect("it is one");
        Schedule::new(&scenario, &layout, None, events_per_second)
    };
    // The fault must last long enough to cover 50 requests of type `rare`. They arrive at 0.25 per
    // second (1% of 25/s), so that takes 200 s.
    assert_eq!(schedule(r#"rate: "25/s", mix: {"rare": 0.01}"#, "", 100).duration, Span::secs(200));
    // The fault must outlast failure detection: three health checks 30 s apart, plus the check's
    // timeout and the user's timeout. Rounded up, that is 100 s.
    let slow_check = r#"health_check: (interval: "30s")"#;
    assert_eq!(schedule(r#"rate: "25/s""#, slow_check, 100).duration, Span::secs(100));
    let heavy = schedule(r#"rate: "25/s""#, slow_check, 40_000);
    assert_eq!(heavy.shortened_from, Some(Span::secs(100)));
    assert!(heavy.estimated_events(40_000) < 2_200_000, "{heavy:?}");
}
