//! Holds the picture of a task to the sentence above it, and both to the raw trace.

use faultlab_analysis::narration::walkthrough::Fact;
use faultlab_lab::Session;
use faultlab_lab::text::message_label::value_read;
use faultlab_protocols::oracles::errors::stale_write;
use faultlab_protocols::oracles::failures::{durable, linearizable};
use faultlab_protocols::oracles::{Finding, Signal};
use faultlab_sim::{
    Address, CallId, ClientReport, EventId, EventKind, Op, Outcome, ProtocolEvent, Record,
};
use faultlab_support::share;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::tui::exercise::ExerciseScreen;
use crate::tui::exercise::attempt::Phase;
use crate::tui::input::Code;
use crate::tui::lab::Lab;
use crate::tui::overview::focus::Progress;
use crate::tui::screen::startup_options::{StartScreen, StartupOptions};
use crate::tui::views::view_inputs::RunView;
use crate::tui::{State, app};

const TICK_US: u64 = 100_000;
const SIZES: [(u16, u16); 3] = [(80, 24), (120, 36), (200, 60)];
/// Tasks, the keys that solve them, and the number of violations among their steps.
const CASES: [(&str, &str, usize); 5] = [
    ("write-from-the-past", "4p", 2),
    ("forgotten-write", "2w", 1),
    ("applied-twice", "3s", 1),
    ("old-value", "8c", 1),
    // This reaches the goal seconds after the steps.
    ("old-value", "→8d", 0),
];

fn begin(task: &str, keys: &str, size: (u16, u16)) -> State {
    let start = StartScreen::Lesson(task.to_owned());
    let mut state = State::new(start, StartupOptions::default());
    state.size = size;
    for key in keys.chars() {
        app::input(&mut state, if key == '→' { Code::Right } else { Code::Char(key) });
    }
    state
}

fn lab(state: &State) -> &Lab {
    state.lab().expect("a run is open")
}

fn phase(state: &State) -> Phase {
    state.stack.get().and_then(ExerciseScreen::attempt).expect("a task is open").phase
}

/// Returns the violation that the headline's latest step tells.
fn told_violation(lab: &Lab) -> Option<Finding> {
    let session = lab.session();
    let snapshot = &session.snapshot();
    let active_findings = &session.active_findings();
    let run =
        RunView { session, snapshot, active_findings, faults: &session.faults(), chains: &[] };
    let told = lab.summary(&run).narration?;
    let Progress::StepsShown(count @ 1..) = told.progress else { return None };
    match &told.walkthrough.events[count - 1].fact {
        Fact::Violates(finding) => Some((**finding).clone()),
        _ => None,
    }
}

struct Screen {
    rows: Vec<Vec<char>>,
    text: String,
}

impl Screen {
    fn of(state: &State) -> Screen {
        let mut buf = Buffer::empty(Rect::new(0, 0, state.size.0, state.size.1));
        app::draw::draw(state, buf.area, &mut buf);
        let mut rows = Vec::new();
        for row in buf.area.rows() {
            rows.push(row.positions().map(|at| buf[at].symbol()).collect::<String>());
        }
        let text = rows.join("\n");
        Screen { rows: rows.iter().map(|row| row.chars().collect()).collect(), text }
    }

    /// Returns the text within the border of a node's card, and in it.
    fn card(&self, node: Address) -> String {
        let title = format!("{node} ");
        for (top, row) in self.rows.iter().enumerate() {
            for left in (0..row.len()).filter(|left| "╭┏┌".contains(row[*left])) {
                let border: String =
                    row[left + 1..].iter().take_while(|cell| !"╮┓┐".contains(**cell)).collect();
                if !border.trim_start().starts_with(&title) {
                    continue;
                }
                let mut card = String::new();
                for row in &self.rows[top..] {
                    card.extend(&row[left..left + border.chars().count() + 2]);
                    if "╰┗└".contains(row[left]) {
                        return card;
                    }
                }
            }
        }
        panic!("{node} has no card\n{}", self.text);
    }

    #[track_caller]
    fn has(&self, text: &str) {
        assert!(self.text.contains(text), "{text}\n{}", self.text);
    }

    #[track_caller]
    fn has_on_card(&self, node: Address, text: &str) {
        assert!(self.card(node).contains(text), "{node}: {text}\n{}", self.text);
    }

    /// Returns the word that follows a text, wherever the line is wrapped.
    fn word_after(&self, text: &str) -> Option<String> {
        let words: Vec<&str> =
            self.text.split_whitespace().filter(|word| word.is_ascii()).collect();
        let line = words.join(" ");
        let (_, rest) = line.split_once(text)?;
        Some(rest.split([' ', ',', '.']).next()?.to_owned())
    }
}

fn records(session: &Session) -> impl DoubleEndedIterator<Item = &Record> {
    (0..session.next_record().0).filter_map(|id| session.record(EventId(id)))
}

/// A request that has succeeded, with the name of its value.
struct Success {
    client: Address,
    server: Address,
    is_write: bool,
    name: String,
}

fn success(session: &Session, end: &Record) -> Option<Success> {
    let EventKind::Client(ClientReport::Returned { call, op, outcome, .. }) = end.what else {
        return None;
    };
    let value = match op {
        Op::Write { value, .. } if outcome == Outcome::Written => value,
        _ => value_read(outcome)?,
    };
    let mut earlier = records(session).rev().skip_while(|record| record.id > end.id);
    let server = earlier.find_map(|record| match record.what {
        EventKind::Delivered { from, .. } if record.who == end.who => Some(from),
        _ => None,
    })?;
    let name = session.names().value(value);
    Some(Success { client: call.client, server, is_write: outcome == Outcome::Written, name })
}

fn check_stale_write(session: &Session, finding: &Finding, screen: &Screen) {
    let mut earlier = records(session).rev().skip_while(|record| record.id > finding.event);
    let receiver = earlier.next().and_then(|stored| stored.who).expect("a node has stored it");
    let arrival = earlier.find_map(|record| match record.what {
        EventKind::Delivered { from, detail } => Some((from, detail.values[0])),
        _ => None,
    });
    let (sender, epoch) = arrival.expect("the write has arrived");
    screen.has(&format!("{receiver} accepted a write from epoch {epoch} after"));
    screen.has_on_card(receiver, &format!("from epoch {epoch}"));
    screen.has_on_card(sender, &format!("with token {epoch}"));
    // The old primary has held back the last write that it handled.
    let held = records(session).rev().find_map(|record| match record.what {
        EventKind::Delivered { detail, .. } if record.who == Some(sender) => {
            let Op::Write { value, .. } = detail.requested_op()? else { return None };
            let next = session.record(EventId(record.id.0 + 1))?;
            (next.what == EventKind::Noted(ProtocolEvent::Stored { epoch })).then_some(value)
        }
        _ => None,
    });
    let name = session.names().value(held.expect("it has handled a write"));
    screen.has_on_card(sender, &format!("sent {name} "));
    screen.has_on_card(receiver, &format!("accepted {name} "));
}

fn check_bad_read(session: &Session, finding: &Finding, screen: &Screen) {
    let ended = |id: &EventId| success(session, session.record(*id)?);
    let read = ended(&finding.event).expect("a read raises it");
    screen.has(&format!("{} read {}", read.client, read.name));
    screen.has_on_card(read.server, &format!("returned {} ", read.name));
    let mut evidence = finding.evidence.iter().rev().filter_map(ended);
    let write = evidence.find(|own| own.is_write && own.name != read.name).expect("it missed one");
    screen.has(&format!("{} wrote {}", write.client, write.name));
    screen.has_on_card(write.server, &format!("confirmed {}", write.name));
    if let Some(told) = screen.word_after("had been told that ") {
        assert_eq!(told, write.name, "{}", screen.text);
        screen.has(&format!("{} reads {},", read.client, read.name));
    }
    for other in (1..=session.snapshot().clients).map(Address::Client) {
        let has_arrow = screen.text.contains(&format!("{other}: "));
        assert!(other == read.client || !has_arrow, "{}", screen.text);
    }
}

/// Returns the index at which a node's log has a request, by replaying what it has appended.
fn index_in_log(session: &Session, node: Address, call: CallId) -> Option<u64> {
    let mut index = None;
    for record in records(session).filter(|record| record.who == Some(node)) {
        let EventKind::Noted(ProtocolEvent::Appended { slot, entry }) = record.what else {
            continue;
        };
        if entry.value == call.key() {
            index = Some(slot);
        } else if Some(slot) <= index {
            index = None;
        }
    }
    let length = session.snapshot().nodes[node.index()].status.length;
    index.filter(|index| *index <= length)
}

fn check_lost_write(session: &Session, finding: &Finding, screen: &Screen) {
    let ack = session.record(finding.evidence[0]).expect("it is recent");
    let EventKind::Client(ClientReport::Returned { call, .. }) = ack.what else {
        panic!("{ack:?}")
    };
    let Success { client, name, .. } = success(session, ack).expect("it was confirmed");
    screen.has(&format!("{client} was told that {name} was written"));
    screen.has(&format!("{client} wrote {name}"));
    for node in &session.snapshot().nodes {
        let mark = match index_in_log(session, node.address, call) {
            Some(index) => format!("entry {index}: {name} "),
            None => format!("lacks {name} "),
        };
        screen.has_on_card(node.address, &mark);
    }
}

fn check(state: &State, finding: &Finding) {
    let check = if finding.property == stale_write::KIND.property {
        check_stale_write
    } else if finding.property == durable::KIND.property {
        check_lost_write
    } else {
        check_bad_read
    };
    check(lab(state).session(), finding, &Screen::of(state));
}

fn check_result(state: &State) {
    assert_eq!(phase(state), Phase::Reached);
    let goals = [durable::KIND.property, linearizable::KIND.property];
    let mut raised = lab(state).session().signals().filter_map(Signal::raised);
    let goal = raised.find(|finding| goals.contains(&finding.property)).expect("it is reached");
    check(state, goal);
    let screen = Screen::of(state);
    if goal.property == durable::KIND.property {
        screen.has("Unsafe: a confirmed write was lost");
    } else {
        let record = lab(state).session().record(goal.event).expect("it is recent");
        let read = success(lab(state).session(), record).expect("a read raises it");
        let label = format!("{}: value {}", read.client, read.name);
        let sentence = format!("{} sent \"value {}\" to {}.", read.server, read.name, read.client);
        assert!(screen.text.contains(&label) || screen.text.contains(&sentence), "{}", screen.text);
    }
}

#[test]
#[ignore = "slow"]
fn every_frame_of_a_violation_draws_the_token_write_and_read_that_its_sentence_names() {
    for (task, keys, violations) in share(CASES) {
        let mut state = begin(task, keys, SIZES[0]);
        let mut seen = Vec::new();
        while phase(&state) == Phase::Playing {
            if let Some(finding) = told_violation(lab(&state)) {
                for size in SIZES {
                    state.size = size;
                    check(&state, &finding);
                }
                seen.push(finding.event);
            }
            app::tick(&mut state, TICK_US, &mut || false);
        }
        seen.dedup();
        assert_eq!(seen.len(), violations, "{task} {keys}");
        for size in SIZES {
            state.size = size;
            check_result(&state);
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_result_that_was_skipped_to_draws_them_too() {
    for (task, keys, _) in share(CASES) {
        check_result(&begin(task, &format!("{keys}x"), SIZES[0]));
    }
}

#[test]
#[ignore = "slow"]
fn the_task_on_leases_reads_the_very_value_that_the_old_primary_sent() {
    let state = begin("write-from-the-past", "4px", SIZES[0]);
    let screen = Screen::of(&state);
    let read = screen.word_after(" reads ").expect("the last step is a read");
    screen.has(&format!("│ sent {read} "));
    screen.has("with token 1");
}

#[test]
#[ignore = "slow"]
fn the_explanation_of_a_task_gives_its_verdict_without_a_formal_name() {
    let cases = [
        ("write-from-the-past", "4p", "Unsafe: a read was stale or wrong."),
        ("forgotten-write", "2w", "Unsafe: a confirmed write was lost."),
        ("break-false-suspicion", "1", "Detected: the crashed node is suspected"),
    ];
    for (task, keys, verdict) in share(cases) {
        let mut state = begin(task, &format!("{keys}xw"), SIZES[0]);
        app::tick(&mut state, 0, &mut || false);
        let screen = Screen::of(&state);
        screen.has("d details");
        screen.has(verdict);
        assert!(!screen.text.contains("formal terms"), "{}", screen.text);
    }
}
