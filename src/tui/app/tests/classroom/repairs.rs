//! `0` repairs an outage at the moment on the screen, or says why it cannot.

use faultlab_lab::incidents::{self, IncidentRun};
use faultlab_lab::{Names, Replay};
use faultlab_support::share;

use super::Lecturer;
use crate::tui::incident::IncidentPlayer;
use crate::tui::screen::builtin_content;
use crate::tui::screen::startup_options::StartScreen;

fn at(incident: &str, time: &str) -> Lecturer {
    let mut lecturer = Lecturer::at(builtin_content::open_incident(incident).expect("built in"));
    lecturer.press(&format!("g{time}⏎"));
    lecturer
}

/// Simulates the rest of the day.
fn whole_day(lecturer: &mut Lecturer) -> IncidentRun {
    lecturer.wait();
    let player: &IncidentPlayer = lecturer.0.stack.get().expect("an incident");
    player.known_run(lecturer.session())
}

fn figure(day: &IncidentRun, name: &str) -> f64 {
    day.statistic(&day.incident.figures.get(name).expect("such a figure").is)
}

#[test]
#[ignore = "slow"]
fn a_repair_leaves_the_past_alone_and_an_earlier_one_does_more_good() {
    let cases = [
        ("facebook-2021", "served_after_min", ["15:33", "15:40", "16:02", "19:00"]),
        ("dynamodb-2015", "outage_min", ["09:19", "09:45", "10:30", "11:30"]),
        ("crowdstrike-2024", "crashed_hosts", ["04:05", "04:20", "04:45", "05:10"]),
    ];
    for (name, measure, times) in share(cases) {
        let incident = incidents::find(name).expect("it is built in");
        let real = incident.actual_run();
        let mut harms = Vec::new();
        for time in times {
            let mut lecturer = at(name, time);
            lecturer.sees("0 repair");
            lecturer.press("0");
            lecturer.sees(&format!("at {time}. The map does not show"));
            let day = whole_day(&mut lecturer);
            let moment = incident.clock.sample(time.parse().expect("a time"));
            for (gauge, _) in incident.gauges.iter() {
                let is_same =
                    |at| day.value(gauge, at).to_bits() == real.value(gauge, at).to_bits();
                assert!((0..=moment).all(is_same), "{name} at {time}: {gauge}");
            }
            harms.push(figure(&day, measure));
        }
        harms.push(figure(&real, measure));
        assert!(harms.is_sorted_by(|less, more| less < more), "{name}: {harms:?}");
    }
}

#[test]
#[ignore = "slow"]
fn facebooks_backbone_is_back_a_minute_later_and_the_summary_compares_the_days() {
    let mut lecturer = at("facebook-2021", "16:02");
    lecturer.press("00");
    lecturer.sees("under way already");
    let day = whole_day(&mut lecturer);
    assert_eq!([32, 33].map(|minute| day.value("planes", minute) as u8), [0, 2]);
    lecturer.press("g16:05⏎");
    lecturer.sees("out-of-band ✓");
    assert!(!lecturer.screen().contains("on site"), "nobody has got there yet");
    lecturer.press("⇥");
    lecturer.wait();
    lecturer.sees("against 7 h 5 min in the baseline, which models the real day");

    // The saved run names the repair too.
    let replay = Replay::from_token(&Replay::of(lecturer.session()).to_token()).expect("a token");
    let session = Box::new(replay.open().expect("it replays"));
    Lecturer::at(StartScreen::Replay { session, name: String::new() }).sees("backbone at 16:02");

    lecturer.press("r");
    assert_eq!(lecturer.session().scenario(), day.incident.scenario());

    // So does a run whose setting is typed and nudged afterwards.
    lecturer.press("g15:44⏎0:resolver.cache.ttl=60s⏎}");
    lecturer.wait();
    lecturer.sees("ttl = 2m");
    lecturer.sees("repaired at 15:44");
}

#[test]
#[ignore = "slow"]
fn the_lab_opens_on_the_failing_part_and_can_repair_it() {
    let cases = [
        ("facebook-2021", "16:02", "backbone"),
        ("dynamodb-2015", "09:45", "metadata"),
        ("crowdstrike-2024", "04:20", "hosts"),
        ("github-2018", "23:00", "east-db"),
    ];
    for (name, time, service) in share(cases) {
        let mut lecturer = at(name, time);
        lecturer.wait();
        lecturer.press("F");
        let target = lecturer.lab().target_node().expect("a target");
        let names = Names::of(lecturer.session().scenario());
        assert!(names.name(target).is_some_and(|own| own.starts_with(service)), "{name}");
        let before = lecturer.session().scenario().clone();
        lecturer.press("0");
        assert_eq!(*lecturer.session().scenario() == before, name == "github-2018", "{name}");
        assert!(lecturer.player().is_parked, "{name}");
        lecturer.press("⎋");
        assert!(!lecturer.player().is_parked, "{name}");
    }
}

#[test]
fn what_cannot_be_repaired_is_refused_with_a_reason() {
    let cases = [
        ("github-2018", "23:30", "no undo reverses the failover"),
        ("crowdstrike-2024", "05:40", "each crashed host has it on its disk"),
        ("facebook-2021", "21:10", "The backbone is connected again"),
    ];
    for (name, time, reason) in cases {
        let mut lecturer = at(name, time);
        assert!(!lecturer.screen().contains("0 repair"), "{name}");
        lecturer.press("00");
        lecturer.sees(reason);
        assert!(!lecturer.screen().contains("WHAT IF"), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn the_users_own_fault_is_healed_first_and_stays_in_the_repaired_run() {
    let mut lecturer = at("facebook-2021", "15:45");
    lecturer.wait();
    lecturer.press("1");
    lecturer.sees("0 heal");
    lecturer.press("0.");
    lecturer.wait();
    lecturer.press("0");
    assert_eq!(lecturer.session().commands().len(), 2);
    assert!(figure(&whole_day(&mut lecturer), "served_after_min") < 200.0);
}

#[test]
#[ignore = "slow"]
fn a_repair_in_time_prevents_the_outage_and_retells_no_step() {
    for (name, keys, measure) in [
        ("facebook-2021", "⏎⏎⏎⏎⏎⏎0", "served_after_min"),
        ("github-2018", "⏎⏎⏎0", "stranded_writes"),
    ] {
        let mut lecturer = Lecturer::at(builtin_content::open_incident(name).expect("built in"));
        lecturer.press(keys);
        assert!(figure(&whole_day(&mut lecturer), measure) < 1.0, "{name}");
        lecturer.press("⇥");
        lecturer.sees("models the real day");
    }
}
