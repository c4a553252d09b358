//! Tests of the model of Facebook's 2021 outage: one bug causes the cascade in the documented
//! order, and each mitigation has the expected effect.

use std::ops::ControlFlow;

use faultlab_analysis::experiments;
use faultlab_lab::scenario::{builtin, overrides};
use faultlab_lab::{FaultStatus, Names, Replay, Scenario, Session, Trial, read_scenario};
use faultlab_sim::{DropReason, EventKind, Instant, ProcessState, ProtocolEvent, TraceLevel};

const NAME: &str = "facebook-2021";

fn scenario() -> Scenario {
    read_scenario(NAME, builtin::find(NAME).expect("it comes along")).expect("it is good")
}

/// Runs a scenario with the seed stored for the Facebook incident. Returns each event in which a
/// service was impaired or repaired, as (time, service, description).
fn service_events(scenario: &Scenario) -> Vec<(u64, String, &'static str)> {
    let names = Names::of(scenario);
    let seed = 2;
    let mut events = Vec::new();
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    trial.run(Instant(scenario.until.0), |record, _| {
        let name = record.who.and_then(|who| names.name(who)).unwrap_or_default();
        let service = name.split('.').next().unwrap_or_default().to_owned();
        match record.what {
            EventKind::Noted(ProtocolEvent::Impaired { by }) => {
                events.push((record.at.0, service, by));
            }
            EventKind::Noted(ProtocolEvent::Repairs) => {
                events.push((record.at.0, service, "repairs"));
            }
            _ => {}
        }
        ControlFlow::Continue(())
    });
    events
}

fn first(events: &[(u64, String, &str)], service: &str) -> Option<u64> {
    events.iter().find(|(_, who, _)| who == service).map(|(at, ..)| at / 1_000_000)
}

#[test]
#[ignore = "slow"]
fn cascade_matches_the_documented_timeline() {
    let events = service_events(&scenario());
    let minute = |service| {
        first(&events, service).unwrap_or_else(|| panic!("nothing of {service}: {events:?}"))
    };
    // This test follows Facebook's 2021 outage, and `minute` counts minutes since 15:30. The real
    // backbone failed at 15:38, DNS between 15:40 and 15:52, and the engineers' tools by 16:10.
    assert_eq!(minute("backbone"), 8);
    let sites = events.iter().filter(|(_, who, _)| who == "dns").map(|(at, ..)| at / 1_000_000);
    let sites: Vec<u64> = sites.collect();
    assert_eq!(sites.len(), 12, "each site withdraws once: {sites:?}");
    assert!(sites[0] >= 9 && sites[11] <= 22 && sites[11] - sites[0] >= 2, "{sites:?}");
    assert!((28..=40).contains(&minute("engineers")), "{events:?}");
    let undone = events.iter().find(|(.., what)| *what == "repairs").expect("they undo it").0;
    assert!((300..=330).contains(&(undone / 1_000_000)), "about 20:45: {undone}");
}

#[test]
#[ignore = "slow"]
fn no_outage_without_the_bug() {
    let sound = overrides::set(&scenario(), "faults = []").expect("it may have none");
    assert_eq!(service_events(&sound), []);
}

#[test]
#[ignore = "slow"]
fn out_of_band_access_avoids_the_site_visit() {
    let tools = "engineers.resolver.times = 0, engineers.backbone.times = 0";
    for how in [tools, "out-of-band.check.asks = []"] {
        let events = service_events(&overrides::set(&scenario(), how).expect("the settings exist"));
        let undone = events.iter().find(|(.., what)| *what == "repairs").expect("they undo it").0;
        assert!(undone / 1_000_000 < 45, "{how}: {undone}");
    }
}

#[test]
#[ignore = "slow"]
fn the_bug_is_latent_until_the_command_and_the_repair_does_not_fix_it() {
    let mut session = Session::new(scenario(), 2);
    for (second, stage) in [
        (0, FaultStatus::Latent),
        (8, FaultStatus::Latent),
        (9, FaultStatus::Active),
        (330, FaultStatus::Active),
    ] {
        session.advance_to(Instant(second * 1_000_000), u64::MAX);
        let [(fault, found)] = &session.faults()[..] else { panic!("there is one fault") };
        assert_eq!(
            (faultlab_protocols::faults::class(&fault.spec).name, *found),
            ("software bug", stage)
        );
    }
}

#[test]
#[ignore = "slow"]
fn the_backbone_keeps_running_and_the_network_drops_its_messages() {
    let mut session = Session::new(scenario(), 2);
    let routers = Names::of(session.scenario()).find("backbone");
    session.advance_to(Instant(30_000_000), u64::MAX);
    assert!(session.snapshot().nodes.iter().all(|node| node.process_state == ProcessState::Up));
    let (mut sent, mut dropped) = (0, 0);
    for record in session.newest_records().take(20_000) {
        let is_router = record.who.is_some_and(|who| routers.contains(&who));
        match record.what {
            EventKind::Sent { .. } if is_router => sent += 1,
            EventKind::Dropped { why: DropReason::LinkDown, .. } => dropped += 1,
            EventKind::Delivered { from, .. } => assert!(!is_router && !routers.contains(&from)),
            _ => {}
        }
    }
    assert!(sent > 0 && dropped > sent, "{sent} sent by routers, {dropped} dropped");
}

#[test]
fn a_token_of_the_first_model_still_gives_its_digest() {
    let token = concat!(
        "FL3-AAB_eync6S3IPQ6DMAxA4btkAsmVEif0x3tPUXUwjlMQhUgx4vxl6Pbe1x3abK4bRTDRjdtc6bmO",
        "mrPmbuNVyRUWHWtdLugxOJjYJnKpiNyKek3XMGBA14OpZkJg2Y1eb2jKMp0S7j4-YK2H2r_lW2UhF705",
        "yPNHbT8HNYVUOMc4BByj638",
    );
    let replay = Replay::from_token(token).expect("it is a token");
    assert_eq!(replay.digest.0, 0x32e4_14fa_d335_12b3);
    replay.open().expect("the run has the stored digest");
}

#[test]
#[ignore = "slow"]
fn mitigations_rank_in_the_expected_order() {
    let outage = experiments::find(NAME).expect("it is in the catalogue");
    let rows = outage.run(&[], Some(1), 1, 2).expect("its changes can be made").rows;
    let number = |change: &str, column: &str| {
        let is = |row: &&experiments::Row| {
            row.get("change") == Some(&experiments::Cell::Text(change.to_owned()))
        };
        let row = rows.iter().find(is).unwrap_or_else(|| panic!("no row for {change}"));
        row.number(column).expect("a number")
    };
    let lost = |change| number(change, "lost_percent");
    let order =
        ["audit works", "out-of-band works", "dns fails static", "as it happened", "no ramp"];
    assert!(order.map(lost).is_sorted(), "{rows:?}");
    // The "dns fails static" variation keeps DNS working. It must still lose most requests, because
    // the backbone network is down.
    assert!(number("dns fails static", "names_gone_min") < 1.0 && lost("dns fails static") > 50.0);
    assert!((27.0..=36.0).contains(&number("as it happened", "resolver_load")), "{rows:?}");
    let dips = |change| number(change, "second_dip_percent");
    assert!(dips("as it happened") < 1.0 && dips("no ramp") > 99.0, "{rows:?}");
}
