//! Plays the lab in real time, and holds each frame's labels and headline to the raw trace.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_analysis::narration::shots::TurningPointKind;
use faultlab_lab::Session;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath, travelling};
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, EventId, EventKind, Instant, Record, Span};
use faultlab_support::share;
use ratatui::layout::Rect;

use super::stage::Screen;
use super::{Run, SCENARIOS, Tally, default_variants};
use crate::tui::lab::drawing::with_run_view;
use crate::tui::overview::headline::{Headline, topic};
use crate::tui::overview::summary::RunSummary;
use crate::tui::views::view_inputs::{Pane, Selection};

const FRAME_US: u64 = 100_000;
const SECOND: usize = 10;
const USUAL: (u16, u16) = (120, 36);

impl Run<'_> {
    pub(super) fn play_frame(&mut self) {
        let lab = self.lab();
        (lab.run.running, lab.limits.attribution_events) = (true, 0);
        lab.pass_time(FRAME_US, &mut || false);
        self.state.toast = None;
    }

    pub(super) fn summary<T>(&self, read: impl FnOnce(&RunSummary<'_>) -> T) -> T {
        let lab = self.state.lab().expect("an open run");
        with_run_view(&self.state.context(), lab, |run, _| read(&lab.summary(&run)))
    }

    /// Presses each group of keys, and then simulates its milliseconds.
    fn perform(&mut self, script: &[(&str, u64)]) {
        for (keys, millis) in script {
            self.press(keys);
            self.advance(*millis);
        }
    }

    fn film(&mut self, seconds: usize, size: (u16, u16)) -> Vec<String> {
        let frame = |_| {
            self.play_frame();
            Screen::of(self, size).text()
        };
        (0..seconds * SECOND).map(frame).collect()
    }
}

/// Decides from a message's own fields and causes whether it can be about a topic.
fn is_about(session: &Session, path: &MessagePath, topic: Topic) -> bool {
    let MessagePath { from, to, detail, .. } = *path;
    let field = |name: &str| {
        detail.kind.fields.iter().position(|it| *it == name).map(|it| detail.values[it])
    };
    let cause = |it: &&Record| session.record(it.because.first()?.id());
    let causes = || std::iter::successors(session.record(path.sent), cause);
    let is_clients = !from.is_node() || !to.is_node();
    match topic {
        Topic::Request(client, serial) => match field("call")
            .filter(|_| is_clients || field("client").is_some())
        {
            Some(call) => {
                call == u64::from(serial)
                    && ([from, to].contains(&client)
                        || field("client") == Some(client.index() as u64 + 1))
            }
            None => {
                causes().find_map(|it| match it.what {
                    EventKind::Delivered { from, detail } => Some((from, detail.request_serial()?)),
                    _ => None,
                }) == Some((client, serial))
            }
        },
        Topic::Instance(word, number) => {
            let own = field(if word == "request" { "seq" } else { word });
            own.is_none_or(|own| own == number + u64::from(detail.kind.name == "NewView"))
        }
        Topic::Update { key, stamp } => (field("key"), field("stamp")) == (Some(key), Some(stamp)),
        Topic::Member(node) => {
            [from, to].contains(&Address::Node(node)) || field("target") == Some(node.into())
        }
        Topic::Election => !is_clients && field("seq").is_none(),
        Topic::Leadership | Topic::Background => !is_clients,
    }
}

fn words(text: &str) -> impl Iterator<Item = String> {
    text.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| it.len() > 1).map(str::to_owned)
}

/// Lists the words that are drawn between the cards.
fn labels(screen: &Screen) -> Vec<String> {
    let hits = screen.drawn.hits.iter().filter(|it| matches!(it.target, Selection::Member(_)));
    let (nodes, outsiders): (Vec<_>, Vec<_>) =
        hits.map(|it| (it.pane, it.area)).partition(|it| it.0 == Pane::Grid);
    let ring = nodes.iter().map(|it| it.1).reduce(Rect::union).expect("there are nodes");
    let ring = Rect { x: 0, width: USUAL.0.min(ring.right() + 3), ..ring };
    // In a grid, arrows also run above the first row.
    let ring = if nodes.len() > 9 {
        Rect { y: ring.y - 1, height: ring.height + 1, ..ring }
    } else {
        ring
    };
    let is_card = |at| nodes.iter().chain(&outsiders).any(|it| it.1.contains(at));
    let cell = |at| {
        if is_card(at) {
            " ".to_owned()
        } else {
            screen.text_in(Rect::new(at.x, at.y, 1, 1)).replace('\n', "")
        }
    };
    ring.rows()
        .flat_map(|row| words(&row.positions().map(cell).collect::<String>()).collect::<Vec<_>>())
        .collect()
}

/// Checks the labels of one frame, and returns how many words they have.
fn check_labels(run: &Run<'_>) -> usize {
    let (screen, topic) = (Screen::of(run, USUAL), run.summary(|it| it.topic));
    let lab = run.state.lab().expect("an open run");
    let (session, since) =
        (lab.session(), Instant(lab.run.snapshot.now.0.saturating_sub(Span::secs(1).0)));
    // For each word, the different labels that it may be part of.
    let mut allowed: BTreeMap<String, BTreeSet<_>> = BTreeMap::new();
    for path in travelling(session, &lab.run.snapshot, since) {
        let is_open = !matches!(path.end, End::Arrived { .. })
            && topic.is_some_and(|it| is_about(session, &path, it));
        let names = session
            .message_name(path.sent)
            .map_or_default(|label| [label.full, label.short])
            .join(" ");
        for word in words(&names) {
            let label = (
                names.clone(),
                session.carried_name(path.sent).filter(|_| is_open),
                path.from,
                path.sent_at,
            );
            allowed.entry(word).or_default().extend(is_open.then_some(label));
        }
    }
    // Values and the words of fences are no names of messages.
    let is_name = |it: &String| {
        allowed.contains_key(it) && it.chars().all(char::is_alphabetic) && it != "not"
    };
    let drawn: Vec<String> = labels(&screen).into_iter().filter(is_name).collect();
    for word in &drawn {
        // Of one broadcast, a late or forged message has a label of its own.
        let most = allowed[word].len() * if lab.run.faults.is_empty() { 1 } else { 2 };
        let count = drawn.iter().filter(|it| *it == word).count();
        assert!(count <= most, "{}: `{word}` in {topic:?}\n{}", run.name, screen.text());
    }
    drawn.len()
}

/// Plays for some seconds, and checks every frame. Returns the share of them that has a label.
fn watch(run: &mut Run<'_>, seconds: usize) -> f64 {
    let (mut sentences, mut labelled) = (Vec::new(), Vec::new());
    for frame in 0..seconds * SECOND {
        run.play_frame();
        sentences.push(run.summary(|it| {
            if let (Some(followed @ Topic::Instance(..)), Some(shown)) =
                (it.topic, it.diagram.as_ref().and_then(|it| it.topic))
            {
                assert_eq!(followed, shown, "{}\n{}", run.name, Screen::of(run, USUAL).text());
            }
            [Headline::shown(it).explanation.concat(), topic::sentence(it).unwrap_or_default()]
        }));
        labelled.extend((frame % 3 == 0).then(|| check_labels(run) > 0));
    }
    for part in 0..2 {
        let stays: Vec<_> = sentences.chunk_by(|one, next| one[part] == next[part]).collect();
        for stay in stays[..stays.len() - 1].iter().skip(1).filter(|it| !it[0][part].is_empty()) {
            assert!(
                stay.len() >= SECOND * 3 / 2,
                "{}: {:?} for {} frames",
                run.name,
                stay[0][part],
                stay.len()
            );
        }
    }
    labelled.iter().filter(|it| **it).count() as f64 / labelled.len() as f64
}

#[test]
#[ignore = "slow"]
fn a_label_is_on_a_travelling_message_of_the_topic_and_a_sentence_can_be_read() {
    let (mut tally, variants) = (Tally::default(), default_variants());
    let cases = SCENARIOS.into_iter().flat_map(|name| variants.iter().map(move |it| (name, *it)));
    for (seed, (name, variant)) in share((1..).zip(cases).collect::<Vec<_>>()) {
        let mut run = Run::open(name, seed, &mut tally);
        watch(&mut run, 1 + (seed % 3) as usize);
        if run.inject(variant, (seed % 2) as u16) {
            watch(&mut run, 18);
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_healthy_protocol_has_something_to_watch_and_is_not_changed_by_that() {
    let mut tally = Tally::default();
    for name in SCENARIOS {
        let mut run = Run::open(name, 3, &mut tally);
        let (mut unwatched, labelled) = (run.lab().session().clone(), watch(&mut run, 15));
        // Of an update, only the first rumours have labels.
        assert!(
            labelled > if name.starts_with("gossip") { 0.0 } else { 0.3 },
            "{name}: {labelled}"
        );
        unwatched.advance_to(run.lab().run.snapshot.now, u64::MAX);
        assert_eq!(unwatched.digest(), run.lab().session().digest(), "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn a_timeout_is_seen_to_run_out_and_the_election_takes_four_seconds() {
    let mut tally = Tally::default();
    let names = ["steady", "multi-paxos-steady", "primary-backup-steady", "pbft-steady"];
    for (name, seed) in share(
        names.into_iter().flat_map(|it| (1..=5).map(move |seed| (it, seed))).collect::<Vec<_>>(),
    ) {
        let mut run = Run::open(name, seed, &mut tally);
        run.press("1");
        let film = run.film(14, (80, 24));
        let first = |text: &str| film.iter().position(|it| it.contains(text)).expect(text);
        let (expired, hurried) = (first("slowed for"), first("fast-forward"));
        let elected = film.iter().position(|it| !it.contains("NO LEADER")).expect("a leader");
        let rows = film[..expired].iter().filter_map(|it| {
            it.lines()
                .find(|row| row.contains(" wait") && row.contains(" for ") && row.contains('━'))
        });
        let bars: Vec<usize> = rows.map(|it| it.matches('━').count()).collect();
        let context = format!("{}: {expired}, {elected}, {hurried}, {bars:?}", run.name);
        assert!(bars.len() > SECOND && bars.is_sorted_by(|one, next| one >= next), "{context}");
        assert!(bars[0] >= bars[bars.len() - 1] + 4, "{context}");
        assert!((elected - expired).abs_diff(4 * SECOND) <= 3, "{context}");
        // A walkthrough goes on to the first commit, whose sentence stays for longer.
        let commit = film.iter().position(|frame| {
            frame.contains("commits a request") || frame.contains("completes a write")
        });
        let (last, seconds) = commit.map_or((elected, 1), |frame| (frame, 2));
        assert!(
            (seconds * SECOND..=(seconds + 1) * SECOND).contains(&(hurried - last)),
            "{context}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn an_update_is_followed_until_every_running_node_has_it() {
    let mut tally = Tally::default();
    for keys in ["", "7z"] {
        let mut run = Run::open("gossip-steady", 2, &mut tally);
        run.press(keys);
        let frame = |_| {
            run.play_frame();
            run.summary(|it| Some((it.shot()?.topic(), it.diagram.clone()?.caption)))
        };
        let frames: Vec<_> = (0..30 * SECOND).filter_map(frame).collect();
        let updates: Vec<_> = frames.chunk_by(|one, next| one.0 == next.0).collect();
        assert!(updates.len() > 2);
        for update in &updates[..updates.len() - 1] {
            let complete = update.iter().filter(|it| it.1.contains("every running node")).count();
            assert!((SECOND..update.len() - SECOND).contains(&complete), "{update:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_stalled_protocol_says_who_waits_for_what() {
    let mut tally = Tally::default();
    for name in SCENARIOS[..11].iter().filter(|it| **it != "paxos-steady") {
        let mut run = Run::open(name, 1, &mut tally);
        for node in 1..=3 {
            run.lab().run.selection = Selection::Member(Address::Node(node));
            run.press("1");
        }
        let film = run.film(20, USUAL);
        let tells = |it: &&String| it.contains("wait for ") || it.contains("waits for ");
        assert!(film.iter().filter(tells).count() > 3 * SECOND, "{}", film[50]);
    }
}

#[test]
#[ignore = "slow"]
fn a_paused_transaction_has_no_commit_before_its_votes() {
    let mut tally = Tally::default();
    let (mut run, mut commits) = (Run::open("two-phase-commit-steady", 1, &mut tally), 0);
    for _ in 0..300 {
        run.advance(3);
        let text = Screen::of(&run, USUAL).text();
        commits += usize::from(text.contains("Commit"));
        assert!(!(text.contains("Commit") && text.contains("not voted")), "{text}");
    }
    assert!(commits > 20);
}

#[test]
#[ignore = "slow"]
fn a_violation_is_told_and_later_dated() {
    let mut tally = Tally::default();
    let mut run = Run::open("multi-paxos-steady", 1, &mut tally);
    run.press("6e");
    let film = run.film(15, (80, 24));
    assert!(
        film[..9 * SECOND].iter().any(|frame| frame.contains("have conflicting entries")),
        "{}",
        film[60]
    );
    let at = run.summary(|it| {
        let first = it.assessment.all_findings().find(|found| found.property == "agreement");
        it.when(first.expect("a violation").at)
    });
    assert!(film[film.len() - 1].contains(&format!("(at {at})")), "{}", film[film.len() - 1]);
}

#[test]
#[ignore = "slow"]
fn swim_shows_the_member_that_is_wrongly_dead() {
    let mut tally = Tally::default();
    let mut run = Run::open("swim-steady", 1, &mut tally);
    run.perform(&[("", 1_000), ("4p", 5_000), ("l8m", 5_000)]);
    run.press("l1");
    let playing = run.film(2, USUAL).pop().expect("a frame");
    run.advance(12_000);
    for text in [playing, Screen::of(&run, USUAL).text()] {
        assert!(
            text.contains("believes about n2") && text.contains("n2 was declared dead"),
            "{text}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn three_faults_keep_their_cards_and_their_lanes_under_a_load_spike() {
    let mut tally = Tally::default();
    let mut run = Run::open("pbft-steady", 1, &mut tally);
    run.perform(&[("6v", 2_000), ("l8m", 2_000), ("l9s", 1_000)]);
    let screen = Screen::of(&run, (80, 24));
    let text = screen.text();
    assert!(screen.text_in(screen.card(Address::Node(1))).contains("Byzantine"), "{text}");
    assert!(text.contains("n1!") && !text.contains("n4!"), "{text}");
    assert!(["F1 Byz", "F2 ", "F3 "].iter().all(|it| text.contains(it)), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_lagging_validator_says_so_and_is_no_second_proposer() {
    let mut tally = Tally::default();
    let mut run = Run::open("tendermint-steady", 1, &mut tally);
    let node = run.lab().target_node().expect("a target");
    run.perform(&[("8c", 1_000)]);
    for _ in 0..20 {
        run.advance(37);
        let screen = Screen::of(&run, USUAL);
        assert!(screen.text_in(screen.card(node)).contains("behind"), "{}", screen.text());
        let cards = (1..=4).map(|it| screen.text_in(screen.card(Address::Node(it))));
        assert_eq!(cards.filter(|it| it.contains("proposer")).count(), 1, "{}", screen.text());
    }
}

/// Plays for some seconds, and checks against the trace each node that the headline names as the
/// sender of an outcome. Returns those nodes.
fn outcome_senders(run: &mut Run<'_>, seconds: usize) -> BTreeSet<Address> {
    let mut senders = BTreeSet::new();
    for _ in 0..seconds * SECOND {
        run.play_frame();
        senders.extend(run.summary(|it| {
            let (report, session) = (it.focus?.report()?, it.view.session);
            let (TurningPointKind::Concludes { commits }, Topic::Request(client, serial)) =
                (report.turn, it.shot()?.topic())
            else {
                return None;
            };
            let (sender, text) = (report.outcome_sender?, topic::sentence(it)?);
            let mut informed = BTreeSet::from([sender]);
            for record in (0..session.next_record().0).filter_map(|id| session.record(EventId(id)))
            {
                if let EventKind::Delivered { from, detail } = record.what
                    && informed.contains(&from)
                    && detail.kind.name == if commits { "Commit" } else { "Abort" }
                    && detail.values[..2] == [client.index() as u64 + 1, serial.into()]
                {
                    informed.extend(record.who);
                }
            }
            assert!(report.nodes.iter().all(|it| informed.contains(it)), "{}: {text}", run.name);
            assert!(text.contains(&sender.to_string()), "{}: {text}", run.name);
            Some(sender)
        }));
    }
    senders
}

#[test]
#[ignore = "slow"]
fn the_headline_names_a_peer_that_aborts_because_it_never_got_the_prepare() {
    let text = r#"Scenario(title: "t", protocol: TwoPhaseCommit(), nodes: 9, until: "60s", faults: [
        (id: "a", at: "20ms", fault: ChannelOmission(from: Node("n1"), to: All, rate: 0.2))])"#;
    let mut tally = Tally::default();
    let mut run = Run::of_text("lossy coordinator", text, 1, &mut tally);
    let senders = outcome_senders(&mut run, 60);
    assert!(senders.iter().any(|it| *it != Address::Node(1)), "{senders:?}");
}
