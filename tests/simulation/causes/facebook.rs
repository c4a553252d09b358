//! Facebook's outage of 2021: that it follows from one flaw, in the order that was documented, and
//! that what would have helped does so by what it should.

use std::ops::ControlFlow;

use faultlab::experiments;
use faultlab::lab::{Incident, Names, Scenario, Trial, embedded, read_scenario, setting};
use faultlab::sim::{Instant, Keep, Note, What};

const NAME: &str = "facebook-2021";

fn scenario() -> Scenario {
    read_scenario(NAME, embedded::find(NAME).expect("it comes along")).expect("it is good")
}

/// Plays a run by the seed of the replay, and lists what parts said of themselves: when, who, what.
fn said(scenario: &Scenario) -> Vec<(u64, String, &'static str)> {
    let names = Names::of(scenario);
    let seed = Incident::find(NAME).expect("it comes along").seed;
    let mut said = Vec::new();
    let mut trial = Trial::new(scenario, seed, Keep::Milestones);
    trial.run(Instant(scenario.until.0), |record, _| {
        let name = record.who.and_then(|who| names.name(who)).unwrap_or_default();
        let part = name.split('.').next().unwrap_or_default().to_owned();
        match record.what {
            What::Noted(Note::Impaired { by }) => said.push((record.at.0, part, by)),
            What::Noted(Note::Repairs) => said.push((record.at.0, part, "repairs")),
            _ => {}
        }
        ControlFlow::Continue(())
    });
    said
}

fn first(said: &[(u64, String, &str)], part: &str) -> Option<u64> {
    said.iter().find(|(_, who, _)| who == part).map(|(at, ..)| at / 1_000_000)
}

#[test]
fn the_cascade_goes_as_it_was_documented() {
    let said = said(&scenario());
    let minute = |part| first(&said, part).unwrap_or_else(|| panic!("nothing of {part}: {said:?}"));
    // 15:38, 15:40 to 15:52, 16:10 at the latest; minutes after 15:30.
    assert_eq!(minute("backbone"), 8);
    let sites = said.iter().filter(|(_, who, _)| who == "dns").map(|(at, ..)| at / 1_000_000);
    let sites: Vec<u64> = sites.collect();
    assert_eq!(sites.len(), 12, "each site withdraws once: {sites:?}");
    assert!(sites[0] >= 9 && sites[11] <= 22 && sites[11] - sites[0] >= 3, "{sites:?}");
    assert!((28..=40).contains(&minute("engineers")), "{said:?}");
    let undone = said.iter().find(|(.., what)| *what == "repairs").expect("they undo it").0;
    assert!((300..=330).contains(&(undone / 1_000_000)), "about 20:45: {undone}");
}

#[test]
fn without_the_flaw_nothing_happens() {
    let sound = setting::set(&scenario(), "faults = []").expect("it may have none");
    assert_eq!(said(&sound), []);
}

#[test]
fn a_way_in_that_needs_nothing_spares_the_journey() {
    let how = "engineers.resolver.times = 0, engineers.backbone.times = 0";
    let said = said(&setting::set(&scenario(), how).expect("both are there"));
    let undone = said.iter().find(|(.., what)| *what == "repairs").expect("they undo it").0;
    assert!(undone / 1_000_000 < 45, "within the hour: {undone}");
}

#[test]
fn what_would_have_helped_is_ordered_as_it_should_be() {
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
    // Names that resolve all the time bring nobody back whose backbone is down.
    assert!(number("dns fails static", "names_gone_min") < 1.0 && lost("dns fails static") > 50.0);
    assert!((27.0..=36.0).contains(&number("as it happened", "resolver_load")), "{rows:?}");
    let dips = |change| number(change, "second_dip_percent");
    assert!(dips("as it happened") < 1.0 && dips("no ramp") > 99.0, "{rows:?}");
}
