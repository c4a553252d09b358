//! Checks user-visible text for banned phrases: event descriptions and findings in the built-in
//! scenarios, the catalogues, and string literals in the source.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;

use faultlab::faults::FAULTS;
use faultlab::lab::scenario::builtin;
use faultlab::lab::text::fault_descriptions;
use faultlab::lab::{Session, read_scenario};
use faultlab::mechanisms;
use faultlab::oracles::ORACLES;
use faultlab::protocols::PROTOCOLS;
use faultlab::sim::{EventId, EventKind, Instant};
use faultlab::tui::widgets::event_glyphs::describe;

/// Maximum simulated time and number of steps for each scenario.
const RUN_LIMIT: (Instant, u64) = (Instant(5_000_000), 5_000);

/// Number of trace records of each kind whose descriptions are checked per scenario.
const RECORDS_PER_KIND: usize = 8;

/// Banned phrases, each with a suggested replacement.
const BANNED_PHRASES: &[(&str, &str)] = &[
    ("for want of", "because no … arrived"),
    ("no more:", "no longer"),
    ("gray no more", "no longer gray"),
    ("is ill ", "is unhealthy"),
    ("ill to its users", "fails its clients"),
    ("find it well", "find it healthy"),
    ("finds it well", "reports it healthy"),
    ("to be committed", "learns that … is committed"),
    ("to be decided", "learns that … is decided"),
    ("it bears", "it tolerates"),
    (" bears ", "tolerates"),
    ("can be borne", "can handle"),
    ("is borne", "is tolerated"),
    ("not within", "exceeded the SLO of"),
    ("promised within", "SLO, latency bound"),
    ("was given up", "timed out"),
    ("got no answer", "timed out"),
    ("thick and fast", "rapid"),
    ("hard to foretell", "less predictable"),
    ("keeps alike", "replicates"),
    ("hear nothing of each other", "are partitioned"),
    ("is unlike since", "have differed since"),
    ("holds it", "stores it"),
    ("in vain", "timed out, wasted"),
    ("dies of", "crashes on"),
    ("taken in", "received"),
    ("cannot be told from", "is indistinguishable from"),
    ("believes to lead", "is a stale leader"),
    ("Whoever", "name the thing"),
    ("Who ", "name the thing"),
    ("Nobody who", "no node that"),
    ("Somebody leads", "there is a leader"),
    (" ill by ", "unhealthy"),
    (" ill to ", "unhealthy"),
    ("judged ill", "reported unhealthy"),
    ("judged well", "reported healthy"),
    ("judgement", "reports that … is unhealthy"),
    ("answer of {", "response from"),
    ("nothing of {", "nothing from"),
    ("takes hold of", "affects"),
    ("takes in", "receives"),
    ("as it should be again", "recovers"),
    ("who will", "the next leader"),
    ("agrees to slot", "agrees on slot"),
    ("what came of", "what … sent"),
    ("goes otherwise", "diverges"),
    ("borne", "tolerated"),
    ("hold somebody", "suspect"),
    ("kept nowhere", "isn't saved"),
    ("for good", "permanently"),
    ("two stories", "equivocation, conflicting messages"),
    ("nobody leads", "no leader"),
    ("the lead ", "leadership"),
    ("cut apart for", "partitioned"),
    ("an old copy", "a stale replica, a stale read"),
    ("harmed nobody", "was masked"),
];

/// Returns an error message if the text contains a banned phrase.
fn banned_phrase_error(text: &str) -> Option<String> {
    let (phrase, better) = BANNED_PHRASES.iter().find(|(phrase, _)| text.contains(phrase))?;
    Some(format!("`{phrase}` (better: {better}) in: {text}"))
}

/// Returns whether fewer than `RECORDS_PER_KIND` trace records of this kind have been seen so far.
/// Later ones need no check, since their descriptions differ only in names and numbers.
fn is_new(what: &EventKind, kinds: &mut BTreeMap<String, usize>) -> bool {
    let kind = match what {
        EventKind::Sent { detail, .. } | EventKind::Delivered { detail, .. } => {
            detail.kind.name.to_owned()
        }
        EventKind::Synced { .. } | EventKind::Saved { .. } => "disk".to_owned(),
        EventKind::Fired { timer } => (*timer).to_owned(),
        other => {
            let all = format!("{other:?}");
            all.chars().filter(|letter| letter.is_alphabetic()).take(40).collect()
        }
    };
    let seen = kinds.entry(kind).or_default();
    *seen += 1;
    *seen <= RECORDS_PER_KIND
}

/// Runs a scenario for a few seconds and returns the wording problems in all text generated for it.
fn wording_problems(name: &str, text: &str) -> BTreeSet<String> {
    let scenario = read_scenario(name, text).expect("it comes with the program");
    let mut session = Session::new(scenario, 1);
    session.advance_to(RUN_LIMIT.0, RUN_LIMIT.1);
    let terms = &session.scenario().protocol.entry().words;
    let first = session.memory_begins().0;
    let records = (first..session.next_record().0).filter_map(|id| session.record(EventId(id)));
    let mut kinds: BTreeMap<String, usize> = BTreeMap::new();
    let events = records.filter(|record| is_new(&record.what, &mut kinds));
    let events = events.map(|record| describe(record, terms));
    let milestones = session.milestones().map(ToString::to_string);
    let found = session.signals().filter_map(|signal| signal.raised());
    let found =
        found.flat_map(|finding| [finding.text.clone(), fault_descriptions::found(finding)]);
    let broke = session.faults();
    let broke = broke.iter().map(|(fault, _)| fault_descriptions::broke(&session, fault));
    let texts = events.chain(milestones).chain(found).chain(broke);
    texts.filter_map(|text| banned_phrase_error(&text)).collect()
}

#[test]
fn event_descriptions_have_no_banned_phrases() {
    let workers = thread::available_parallelism().map_or(1, usize::from);
    let share = builtin::SCENARIOS.len().div_ceil(workers);
    let wrong: BTreeSet<String> = thread::scope(|scope| {
        let played = builtin::SCENARIOS.chunks(share).map(|some| {
            scope.spawn(|| {
                some.iter().flat_map(|(name, text)| wording_problems(name, text)).collect()
            })
        });
        let played: Vec<thread::ScopedJoinHandle<'_, BTreeSet<String>>> = played.collect();
        played.into_iter().flat_map(|one| one.join().expect("it plays to its end")).collect()
    });
    assert!(wrong.is_empty(), "{}", wrong.into_iter().take(40).collect::<Vec<_>>().join("\n"));
}

#[test]
fn catalogues_have_no_banned_phrases() {
    let faults = FAULTS.iter().flat_map(|class| {
        let variants = class.variants.iter().flat_map(|variant| {
            [variant.summary, variant.lost, variant.kept, variant.observed, variant.heals]
        });
        variants.chain([class.summary])
    });
    let mechanisms = mechanisms::all().flat_map(|one| [one.contains, one.misses, one.costs]);
    let protocols = PROTOCOLS.iter().flat_map(|entry| {
        [entry.title, entry.bears, entry.breaks, entry.ordinary].into_iter().chain(entry.lies)
    });
    let oracles = ORACLES.iter().map(|kind| kind.says);
    let texts = faults.chain(mechanisms).chain(protocols).chain(oracles);
    let wrong: Vec<String> = texts.filter_map(banned_phrase_error).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Returns the string literals of a source file, excluding its tests. Literals of up to three words
/// are skipped, because they may be stable names in file formats or JSON.
fn string_literals(source: &str) -> Vec<String> {
    let code = source.split("#[cfg(test)]\nmod ").next().unwrap_or_default();
    let lines = code.lines().map(str::trim).filter(|line| !line.starts_with("//"));
    let code = lines.fold(String::new(), |code, line| match code.strip_suffix('\\') {
        Some(begun) => format!("{begun}{line}"),
        None => format!("{code}\n{line}"),
    });
    let code = code.replace("'\"'", "").replace("\\\"", "'");
    let quotes = code.split('"').skip(1).step_by(2);
    quotes.filter(|text| text.matches(' ').count() > 2).map(str::to_owned).collect()
}

#[test]
fn string_literals_have_no_banned_phrases() {
    let mut folders = vec![std::path::PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/src"))];
    let (mut wrongs, mut read) = (Vec::new(), 0);
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).expect("a folder of the program") {
            let path = entry.expect("it can be read").path();
            if path.is_dir() {
                folders.push(path);
            } else if !path.ends_with("tests.rs") && !path.ends_with("lint/text_style.rs") {
                // Check every file except unit tests and `lint/text_style.rs`, which has its own
                // list of banned phrases.
                let texts = string_literals(&std::fs::read_to_string(&path).expect("it is text"));
                read += texts.len();
                // Exempt questions, because they may legitimately begin with the banned word `Who`.
                let texts = texts.iter().filter(|text| !text.ends_with('?'));
                let wrong = texts.filter_map(|text| banned_phrase_error(text));
                wrongs.extend(wrong.map(|wrong| format!("{}: {wrong}", path.display())));
            }
        }
    }
    assert!(read > 1_000, "{read} sentences");
    assert!(wrongs.is_empty(), "{}", wrongs.join("\n"));
}
