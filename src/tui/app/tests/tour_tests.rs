//! Follows the hints by keys, as a user would, and holds what the headline tells to the raw trace.

use faultlab_analysis::narration::lab_experiments::ProtocolExperiments;
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Replay, RunCommand, Seek, Session, read_scenario};
use faultlab_protocols::oracles::Signal;
use faultlab_sim::{
    Address, ClientReport, DecisionKind as D, EventId, EventKind, Instant, Outcome,
    ProtocolEvent as P, Record, Role,
};
use faultlab_support::share;

use super::stage::Screen;
use super::witness::Witness;
use super::{Run, SCENARIOS, Tally};
use crate::tui::app::{input, tick};
use crate::tui::input::Code;
use crate::tui::lab::Lab;
use crate::tui::lab::guidance::NoGuide;
use crate::tui::views::view_inputs::Selection;

const FRAME_US: u64 = 100_000;
const SECOND: usize = 10;
const SMALL: (u16, u16) = (80, 24);

/// What decides an experiment: a record of some kind, or the violation of a property.
#[derive(Clone, Copy)]
enum Proof {
    Note(fn(&P) -> bool),
    Decision(fn(D) -> bool),
    Client(fn(&ClientReport) -> bool),
    ReadResponse,
    Violation(&'static str),
}

/// The deciding event, words of the sentence that tells it, and the start of the verdict.
type Expected = (Proof, &'static str, &'static str);

/// Returns the results of both experiments, and words of the verdict on the comparison.
#[rustfmt::skip]
fn expected(scenario: &str) -> (Expected, Expected, &'static str) {
    use Proof::{Client, Decision, Note, Violation};
    let gives_up = Client(|it| matches!(it, ClientReport::Abandoned { .. }));
    let stops = (gives_up, "gives up", "Stopped, but safe");
    let forks = (Violation("agreement"), "decides", "Unsafe: two honest nodes");
    let tolerates = |proof, words| (proof, words, "Tolerated");
    let decides = Note(|it| matches!(it, P::Decided { .. }));
    match scenario.trim_end_matches("-steady") {
        "steady" => (tolerates(Note(|it| matches!(it, P::Role { role: Role::Leader, .. })), "wins term"),
            (Violation("state machine safety"), "commits", "Unsafe: two honest nodes"), "no two honest nodes disagree"),
        "multi-paxos" => (tolerates(Decision(|it| matches!(it, D::RecoversLog { .. })), "promises report"),
            stops, "tolerated"),
        "paxos" => (tolerates(Decision(|it| matches!(it, D::Adopts { .. })), "must propose"),
            (Violation("agreement"), "have been chosen", "Unsafe: two nodes"), ""),
        "primary-backup" => (tolerates(Decision(|it| matches!(it, D::RejectsStaleLeader(_))), "rejects"),
            stops, "tolerated"),
        "quorum-store" => (
            tolerates(Proof::ReadResponse, "A read"),
            (Violation("no lost update"), "is lost", "Unsafe: a confirmed write"), "no confirmed write is lost"),
        "pbft" => (tolerates(Decision(|it| matches!(it, D::SeesConflictingVote(_))), "cannot count"),
            forks, "no two honest nodes disagree"),
        "tendermint" => (tolerates(Note(|it| matches!(it, P::Accuses { .. })), "proof against n1"),
            forks, "no two honest nodes disagree"),
        "hotstuff" => (tolerates(decides, "certified"), stops, "no two honest nodes disagree"),
        "generals" => (tolerates(decides, "2 for attack and 1 for retreat"),
            (Violation("IC1"), "retreats", "Unsafe: two loyal generals"), "no two loyal generals disagree"),
        "two-phase-commit" => (
            (Note(|it| matches!(it, P::TransactionEnded { commit: true, .. })), "commits too", "Recovered, and safe"),
            (Decision(|it| matches!(it, D::StaysInDoubt(_))), "remain in doubt", "Stopped, but safe"), "keys are unlocked"),
        "three-phase-commit" => (
            (Decision(|it| matches!(it, D::Terminates { .. })), "PreCommit", "Safe, and keys are unlocked"),
            (Violation("AC1 agreement"), "and commits", "Unsafe: a transaction"), "keys stay locked"),
        "gossip" => (tolerates(Note(|it| matches!(it, P::ValueStored(_))), "All 66 running"),
            (Violation("integrity"), "forged value", "Unsafe: a false value"), "no false value"),
        "swim" => (tolerates(Note(|it| *it == P::Trusts(Address::Node(1))), "no member suspects n1"),
            (Violation("accuracy"), "n1 dead", "Unsafe: a live node"), "no live node is declared dead"),
        _ => ((Decision(|it| it == D::PhiExceeded(Address::Node(2))), "passes the threshold", "Detected"),
            (gives_up, "gives up", "Undetected"), "detected by the monitor"),
    }
}

impl Proof {
    /// Looks for the event since the record `first`, at a node or client that `sentence` names.
    fn is_in(self, session: &Session, first: EventId, sentence: &str) -> bool {
        let is_it = |record: &Record| match (self, &record.what) {
            (Proof::Note(is), EventKind::Noted(it)) => is(it),
            (Proof::ReadResponse, EventKind::Sent { detail, .. }) => {
                matches!(detail.answers(), Some(Outcome::Read(Some(it))) if sentence.contains(&format!("finds {}.", session.names().value(it))))
            }
            (Proof::Client(is), EventKind::Client(it)) => is(it),
            (Proof::Decision(is), _) => record
                .decision()
                .is_some_and(|(who, it)| is(it.kind) && sentence.contains(&who.to_string())),
            _ => false,
        };
        match self {
            Proof::Violation(id) => session
                .signals()
                .filter_map(Signal::raised)
                .any(|it| it.property == id && it.event >= first),
            _ => session.newest_records().take_while(|it| it.id >= first).any(is_it),
        }
    }
}

impl<'a> Run<'a> {
    /// Opens a scenario at its start, as the command line does.
    pub(super) fn fresh(name: &str, seed: u64, tally: &'a mut Tally) -> Run<'a> {
        let mut run = Run::open("swim-steady", seed, tally);
        let scenario = read_scenario(name, builtin::find(name).expect("built in")).expect("valid");
        *run.lab() = Lab::new(Session::new(scenario, seed), name.to_owned());
        run.lab().skip_to_first_response();
        run.witness = Witness::new(run.lab().session());
        run.name = format!("{name} seed {seed}");
        run
    }

    pub(super) fn wait(&mut self, frames: usize) {
        self.lab().limits.attribution_events = 0;
        (0..frames).for_each(|_| tick(&mut self.state, FRAME_US, &mut || false));
        self.state.toast = None;
    }

    /// Returns the headline as one line, and the keys and the text of the hint.
    pub(super) fn read(&self) -> [String; 3] {
        let text = Screen::of(self, SMALL).text();
        let rows: Vec<&str> = text.lines().collect();
        let headline =
            rows[1..3].iter().flat_map(|it| it.split_whitespace()).collect::<Vec<_>>().join(" ");
        let (keys, hint) = rows[21].trim().split_once("  ").unwrap_or(("", rows[21].trim()));
        [headline, keys.replace(' ', ""), hint.to_owned()]
    }

    /// Waits for a hint with keys, hesitates, and presses them. Returns the hint.
    pub(super) fn obey(&mut self, hesitation: usize) -> String {
        for _ in 0..5 * SECOND {
            self.wait(usize::from(self.read()[1].is_empty()));
        }
        self.wait(hesitation);
        let [_, keys, hint] = self.read();
        assert!(!keys.is_empty(), "{}: {hint}", self.name);
        self.press(&keys);
        hint
    }

    /// Agrees to lose the run, if the lab asks.
    pub(super) fn confirm(&mut self) {
        if self.state.stack.has_overlay() {
            input(&mut self.state, Code::Enter);
        }
    }

    /// Plays until a hint offers keys. Returns the numbered sentences, and calls `check` as each
    /// appears.
    pub(super) fn listen(&mut self, mut check: impl FnMut(&Session, &str)) -> Vec<String> {
        let mut told = Vec::new();
        for _ in 0..15 * SECOND / 2 {
            self.wait(2);
            let [headline, keys, _] = self.read();
            if !keys.is_empty() {
                return told;
            }
            if let Some((_, sentence)) = headline.rsplit_once(&format!(" {}. ", told.len() + 1)) {
                check(self.lab().session(), sentence);
                told.push(sentence.to_owned());
            }
        }
        panic!("{}: no verdict within 15 s after {told:?}", self.name);
    }

    fn watch_lab_experiment(&mut self, (proof, words, verdict): Expected) {
        let (first, name) = (
            self.summary(|it| it.assessment.faults.last().expect("a fault").injected),
            self.name.clone(),
        );
        let told = self.listen(|session, sentence| {
            let is_due = sentence.contains(words) && !matches!(proof, Proof::Violation(_));
            assert!(!is_due || proof.is_in(session, first, sentence), "{name}: {sentence}");
        });
        let [headline, ..] = self.read();
        let context = format!("{name}: {told:?}, {headline}");
        assert!(
            (2..=4).contains(&told.len()) && told.iter().any(|it| it.contains(words)),
            "{context}"
        );
        assert!(proof.is_in(self.lab().session(), first, &told.concat()), "{context}");
        assert!(headline.contains(verdict), "{context}");
        let principle = self.summary(|it| {
            it.narration
                .expect("it is told")
                .walkthrough
                .lab_experiment
                .expect("its own")
                .principle
                .clone()
        });
        for size in [SMALL, (100, 30), (120, 36), (200, 60)] {
            let text = Screen::of(self, size).text();
            assert!(principle.split(' ').all(|word| text.contains(word)), "{text}");
        }
    }
}

/// Follows all hints of a protocol. A user hesitates before each key, and may choose a `speed`.
fn follow(name: &str, seed: u64, (hesitation, is_real_time): (usize, bool)) {
    let (mut tally, (within, beyond, compared)) = (Tally::default(), expected(name));
    let mut run = Run::fresh(name, seed, &mut tally);
    if is_real_time {
        run.press("-");
        while run.lab().run.speed.within(1_000_000).0 < 1_000_000 {
            run.press("+");
        }
    }
    run.obey(hesitation);
    run.watch_lab_experiment(within);
    if run.lab().run.has_fault() {
        assert!(
            run.obey(hesitation).starts_with("Heal") && !run.lab().run.has_fault(),
            "{}",
            run.name
        );
    }
    run.obey(hesitation);
    run.watch_lab_experiment(beyond);
    if !compared.is_empty() {
        assert!(run.obey(hesitation).starts_with("Compare"), "{}", run.name);
        input(&mut run.state, Code::Enter);
        run.wait(2);
        let text = Screen::of(&run, SMALL).text();
        let other = text.lines().find(|it| it.contains("The other →")).unwrap_or_default();
        assert!(other.contains(compared), "{}\n{text}", run.name);
        input(&mut run.state, Code::Esc);
    }
    let tried = run.lab().injected_classes();
    if run.obey(1).starts_with("Heal") {
        run.confirm();
        run.obey(1);
    }
    assert!(run.lab().injected_classes().len() > tried.len(), "{}: {:?}", run.name, run.read());
}

#[test]
#[ignore = "slow"]
fn the_hints_lead_through_both_lab_experiments_of_every_protocol() {
    let paces = [(23, false), (7, true), (91, false), (0, false)];

    let cases = (2..).zip(paces).flat_map(|pace| SCENARIOS.map(|name| (name, pace)));
    for (name, (seed, pace)) in share(cases.collect::<Vec<_>>()) {
        follow(name, seed, pace);
    }
}

#[test]
fn every_protocol_has_lab_experiments_that_its_cluster_accepts() {
    for entry in builtin::clusters() {
        let name = builtin::steady(entry);
        let session = Session::new(
            read_scenario(&name, builtin::find(&name).expect("built in")).expect("valid"),
            1,
        );
        let tour = ProtocolExperiments::offered(&session).expect(entry.name);
        assert!(entry.properties.contains(&&*tour.guarantee), "{name}");
        for it in tour.lab_experiments() {
            assert!(
                it.pattern.follows(&it.fault) && session.refusal(&it.fault).is_none(),
                "{name}"
            );
            assert!(it.action.len() + it.question.len() < 72 && it.principle.len() <= 64, "{name}");
        }
        assert!(
            tour.comparison
                .iter()
                .all(|it| it.hint.len() < 74 && it.change().apply(session.scenario()).is_some()),
            "{name}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn a_fault_by_hand_is_told_like_the_lab_experiment() {
    let mut tally = Tally::default();
    let cases: [(&str, &[u16], &str, bool); 9] = [
        ("steady", &[1], "6e", true),
        ("multi-paxos-steady", &[2, 4, 1], "1", true),
        ("paxos-steady", &[1, 2, 3, 4, 5], "2w", true),
        ("primary-backup-steady", &[1], "1", true),
        ("quorum-store-steady", &[5, 3], "1", false),
        ("hotstuff-steady", &[3], "6c", false),
        ("generals-steady", &[2], "6c", false),
        ("gossip-steady", &[40], "6v", true),
        ("phi-accrual-steady", &[2], "1", false),
    ];
    for (name, nodes, keys, is_beyond) in share(cases.to_vec()) {
        let mut run = Run::open(name, 1, &mut tally);
        for node in nodes {
            run.lab().run.selection = Selection::Member(Address::Node(*node));
            run.press(keys);
        }
        run.press(" ");
        run.watch_lab_experiment(if is_beyond { expected(name).1 } else { expected(name).0 });
        assert!(
            run.read()[2].starts_with(if is_beyond { "Compare" } else { "Heal" })
                || name == "paxos-steady",
            "{name}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn what_a_setting_prevents_is_not_told() {
    let mut tally = Tally::default();
    let cases = [
        ("primary-backup-steady", "fencing", false),
        ("quorum-store-steady", "ask_first", true),
        ("generals-steady", "signatures", true),
        ("gossip-steady", "update_signatures", true),
    ];
    for (name, switch, on) in share(cases.to_vec()) {
        let mut run = Run::open(name, 1, &mut tally);
        let tour = ProtocolExperiments::of(run.lab().session()).expect("a tour");
        run.lab().apply(RunCommand::Set { switch: switch.to_owned(), on }, &mut NoGuide);
        run.advance(500);
        let fault = if on { &tour.beyond } else { &tour.within }.fault.clone();
        run.lab().apply(RunCommand::Inject { fault, heal_after: None }, &mut NoGuide);
        run.press(" ");
        run.wait(1);
        let told =
            run.summary(|summary| summary.narration.expect("a verdict").walkthrough.lab_experiment);
        assert_eq!(told, None, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn a_rewound_or_replayed_lab_experiment_is_told_again() {
    let mut tally = Tally::default();
    let mut run = Run::open("three-phase-commit-steady", 2, &mut tally);
    run.press("n");
    let told = run.listen(|_, _| ());
    assert_eq!(told.len(), 4);
    let (token, digest) =
        (Replay::of(run.lab().session()).to_token(), run.lab().session().digest());
    let replayed = Replay::from_token(&token).and_then(|it| it.open()).expect("it verifies");
    assert_eq!(replayed.digest(), digest);
    for session in [None, Some(replayed)] {
        if let Some(session) = session {
            *run.lab() = Lab::new(session, String::new());
        }
        run.lab().seek(Seek::Time(Instant(1_999_000)));
        run.press(" ");
        while run.lab().run.faults.is_empty() {
            run.wait(1);
        }
        assert_eq!(run.listen(|_, _| ()), told);
    }
}

#[test]
fn an_armed_fault_says_what_it_waits_for_and_a_split_transaction_stays_in_the_table() {
    let mut tally = Tally::default();
    let mut run = Run::open("three-phase-commit-steady", 1, &mut tally);
    run.press("n ");
    let [headline, keys, _] = run.read();
    assert!(
        headline.starts_with("ARMED") && headline.contains("4 yes votes") && keys.is_empty(),
        "{headline}"
    );
    run.press("n");
    assert_eq!(run.lab().run.faults.len(), 1, "an active fault would spoil the second experiment");
    run.press("0n");
    run.advance(2_000);
    let text = Screen::of(&run, (120, 27)).text();
    assert!(
        text.contains("NOT ATOMIC")
            && text.contains("n1 committed this")
            && !text.contains("not voted"),
        "{text}"
    );
}

#[test]
fn a_detector_has_no_result_until_a_node_suspects() {
    let mut tally = Tally::default();
    let mut run = Run::open("phi-accrual-steady", 1, &mut tally);
    run.press("1");
    for (millis, word) in [(3_000, "CRASHED"), (3_000, "DETECTED")] {
        run.advance(millis);
        assert!(run.read()[0].starts_with(word), "{:?}", run.read());
    }
}

#[test]
fn the_first_hint_is_a_digit_and_esc_resets_only_a_chosen_target() {
    let mut tally = Tally::default();
    for (keys, goes_home) in [("1", true), ("1l", false)] {
        let mut run = Run::open("steady", 1, &mut tally);
        assert_eq!(run.read()[1], "1");
        run.press(keys);
        input(&mut run.state, Code::Esc);
        assert_eq!(run.state.stack.is_home(), goes_home);
    }
}

#[test]
fn the_menu_of_protocols_has_both_faults_of_each_in_its_row() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("P");
    let text = Screen::of(&run, SMALL).text().to_lowercase();
    for entry in builtin::clusters() {
        let [within, beyond] =
            ProtocolExperiments::find(entry.name).expect("a tour").lab_experiments();
        let cells = [
            format!("│{}  ", entry.display_name),
            format!(" {}  ", within.summary),
            beyond.summary.clone(),
        ];
        assert!(
            text.lines().any(|row| cells.iter().all(|it| row.contains(&it.to_lowercase()))),
            "{text}"
        );
    }
}
