//! Reads the current value of each *part* that a lesson shows, such as a node's role or its disk.
//!
//! `Reader::lines` is the entry point. It turns each part into a `Line` with an ID, a label, a
//! value and the number of columns to reserve for the value. `[Role, Term, Log]` of a node might
//! give:
//!
//! ```text
//! ID     label   value
//! role           leader
//! term   term    2
//! log    log     A (B)
//! ```
//!
//! Written values are called `A`, `B` and so on. A part belongs to a node (`node_line`), to a
//! client (`result`), or to a *group*, which is the whole store or all clients (`group_line`).
//! Values come from the session, or from the `Tally` if only the trace has them.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use faultlab_lab::text::values::ValueNames;
use faultlab_lab::{FaultStatus, Session};
use faultlab_protocols::oracles::Signal;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_protocols::protocols::common::diagram::{
    Body, Cell, Column, LoggedWrite, Storage, Tone,
};
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_sim::kernel::director::Clock;
use faultlab_sim::{
    Address, FaultId, NodeSnapshot, Op, Outcome, ProcessState, WorldSnapshot, event_and_timer_text,
};

use super::format::{Part, Series};
use super::picture::Line;
use super::series;
use super::tally::{RequestState, Tally};
use super::values::Values;

/// The key whose value `Memory` and `Disk` show.
const KEY: u64 = 1;
/// What a part shows until it has a value.
pub(super) const EMPTY: &str = "empty";
/// The number of writes that `Log` shows, and of IDs that `Ids` shows.
const ENTRIES: usize = 3;

// The number of columns to reserve for each kind of value.
const BAR_WIDTH: usize = 10;
const ROLE_WIDTH: usize = "candidate".len();
const NUMBER_WIDTH: usize = 3;
const SMALL_NUMBER_WIDTH: usize = 2;
const WORD_WIDTH: usize = 5;
const NODE_NAME_WIDTH: usize = "nobody".len();
const DURATION_WIDTH: usize = 6;
const LEASE_WIDTH: usize = 11;
const ZONE_WIDTH: usize = 1;

// Patterns for the values that a lesson may claim a part has. `@` matches a letter, and `#` a whole
// number, so `n#, term #` matches `n2, term 3`.
const STORED_VALUES: Values = Values::OneOf(&["@", "other value", "empty"]);
const REQUEST_RESULTS: Values =
    Values::OneOf(&["waiting", "timed out", "ok", "rejected", "@", "other value", "empty"]);

/// Reads parts from a run at one moment.
pub(super) struct Reader<'a> {
    session: &'a Session,
    tally: &'a Tally,
    /// The faults that the lesson has injected, with their names, oldest first.
    faults: &'a [(String, FaultId)],
    pub world: WorldSnapshot,
    values: ValueNames,
    /// The body of the protocol's diagram, which is built when it is first needed.
    body: OnceCell<Option<Body>>,
}

impl Part {
    /// Returns the values that a lesson may claim this part has. Returns `None` for a count or a
    /// column, whose line already has them.
    const fn possible_values(&self) -> Option<Values> {
        Some(match self {
            Part::Role => Values::Role,
            Part::Zone => Values::Zone,
            Part::Version => Values::Version,
            Part::Fault => Values::Fault,
            Part::Memory => STORED_VALUES,
            Part::Disk => Values::OneOf(&["@", "other value", "empty", "commit"]),
            Part::Result => REQUEST_RESULTS,
            Part::Log => Values::ListOf(&["@", "(@)", "other value", "(other value)", "empty"]),
            Part::Vote => Values::OneOf(&["n#, term #", "none"]),
            Part::Voted => Values::OneOf(&["n#", "nobody"]),
            Part::Ids => Values::ListOf(&["#", "none"]),
            Part::Timer => Values::OneOf(&["#%"]),
            Part::Suspects => Values::ListOf(&["n#", "nobody"]),
            Part::Leader => Values::ListOf(&["n#", "none"]),
            Part::Health => Values::OneOf(&["ok", "ALARM"]),
            Part::Applied => Values::OneOf(&["once", "twice", "# times"]),
            Part::Slowest => Values::OneOf(&["# us", "# ms", "#.# s", "# s"]),
            _ => return None,
        })
    }

    /// Returns whether the part is a state, whose changes are shown as in `follower → leader`. A
    /// count or a timer changes too often for that.
    const fn shows_state(&self) -> bool {
        matches!(
            self,
            Part::Role
                | Part::Term
                | Part::Log
                | Part::Memory
                | Part::Disk
                | Part::Vote
                | Part::Voted
                | Part::Suspects
                | Part::Leader
                | Part::Version
                | Part::Column(_)
                | Part::Columns
                | Part::State
        )
    }

    /// Fills in which values a line of this part can have, and whether it shows a state. The values
    /// serve to reject the claim `n1.role = banana`, and to warn about `n1.role != banana`.
    fn annotate(&self, line: Line) -> Line {
        let is_state = self.shows_state() && matches!(line.cell, Cell::Text(..));
        Line { values: self.possible_values().unwrap_or(line.values), is_state, ..line }
    }
}

/// Makes a line whose id is its label.
fn labelled(label: &str, value: impl ToString, width: usize) -> Line {
    Line::new(label, label, Cell::plain(value), width)
}

/// Joins words with spaces. Returns `if_empty` if there are none.
fn join_or(words: impl Iterator<Item = String>, if_empty: &str) -> String {
    words.reduce(|joined, word| format!("{joined} {word}")).unwrap_or_else(|| if_empty.to_owned())
}

/// Makes a line for each wanted column of a node's row. `body` is the content of the protocol's own
/// diagram of its state. Returns no lines unless it is a table, with a row for each node.
fn column_lines(
    body: Option<&Body>,
    node: Address,
    is_wanted: impl Fn(&Column) -> bool,
) -> Vec<Line> {
    let Some(Body::Table(table)) = body else { return Vec::new() };
    let row = table.rows.iter().find(|(address, _)| *address == node);

    let mut lines = Vec::new();
    for (index, column) in table.columns.iter().enumerate() {
        if !is_wanted(column) {
            continue;
        }
        let cell = row.and_then(|(_, cells)| cells.get(index)).cloned().unwrap_or(Cell::BLANK);
        let former_value = column.former_text(&cell);
        let line = Line::new(&column.heading, &column.heading, cell, column.width);
        lines.push(Line { values: Values::OneOf(column.forms), former_value, ..line });
    }
    lines
}

/// Like `column_lines`, for the columns that are not optional.
fn required_column_lines(body: &Body, node: Address) -> Vec<Line> {
    column_lines(Some(body), node, |column| !column.is_optional)
}

impl<'a> Reader<'a> {
    pub(crate) fn new(
        session: &'a Session,
        tally: &'a Tally,
        faults: &'a [(String, FaultId)],
    ) -> Reader<'a> {
        Reader {
            session,
            tally,
            faults,
            world: session.snapshot(),
            values: ValueNames::of_run(session),
            body: OnceCell::new(),
        }
    }

    /// Returns whether the run has this node. Any client or monitor counts as present.
    pub(crate) fn has(&self, who: Address) -> bool {
        !who.is_node() || who.index() < self.world.nodes.len()
    }

    pub(crate) fn state(&self, who: Address) -> ProcessState {
        if who.is_node() { self.world.nodes[who.index()].process_state } else { ProcessState::Up }
    }

    /// Returns whether the links between two nodes are cut in both directions.
    pub(crate) fn is_cut(&self, one: Address, other: Address) -> bool {
        let is_cut = |from, to| {
            self.world.links.iter().any(|link| link.cut && link.from == from && link.to == to)
        };
        is_cut(one, other) && is_cut(other, one)
    }

    /// Returns the body of the protocol's diagram, or `None` if it has no diagram. The diagram's
    /// subject is the node that the latest fault hit.
    pub(crate) fn body(&self) -> Option<&Body> {
        let body = self.body.get_or_init(|| {
            let subject = self.latest_fault_target();
            let diagram = self.session.diagram_with_all_columns(&self.world, subject)?;
            Some(diagram.body)
        });
        body.as_ref()
    }

    fn latest_fault_target(&self) -> Option<Address> {
        let (_, fault) = self.faults.last()?;
        self.session.targets_of(*fault)?.first().copied()
    }

    /// Returns the letter by which the run knows a value, or else `other value` or `empty`.
    fn value_name(&self, value: Option<u64>) -> String {
        let Some(value) = value else { return EMPTY.to_owned() };
        self.values.letter(value).map_or_else(|| "other value".to_owned(), String::from)
    }

    fn memory(&self, node: Address) -> Option<String> {
        let store = self.session.inspect(node, ENTRIES)?.report.store;
        let value = store.iter().find(|(key, _)| *key == KEY).map(|(_, value)| *value);
        Some(self.value_name(value))
    }

    /// Reads the column with this heading from the protocol's diagram. If several match, takes the
    /// last.
    fn column(&self, node: Address, heading: &str) -> Option<Line> {
        column_lines(self.body(), node, |column| column.heading == heading).pop()
    }

    /// Reads `Part::State`: the required columns of the protocol's diagram, or a default set of
    /// lines if the protocol has no diagram.
    fn state_lines(&self, node: Address) -> Vec<Line> {
        match self.body() {
            Some(body) => required_column_lines(body, node),
            None => self.default_state_lines(node),
        }
    }

    /// Reads a node's role, its term and the end of its log. The log entries come from the *log
    /// diagram*, a generic table that the session builds from the logs that the nodes report.
    fn default_state_lines(&self, node: Address) -> Vec<Line> {
        let Some(log_diagram) = self.session.log_diagram(&self.world) else { return Vec::new() };
        let mut lines = self.lines(Some(node), &[Part::Role, Part::Term]);
        lines.extend(required_column_lines(&log_diagram.body, node));
        lines
    }

    /// Returns how much of the election timeout is left. It stands still while the clock is
    /// stopped.
    fn timer(&self, node: Address) -> Option<Cell> {
        let mut timers = self.session.timers(node).into_iter();
        let timer =
            timers.find(|timer| TimerPurpose::of(timer.name) == Some(TimerPurpose::Election))?;
        let now = match self.session.director().map(|director| director.clock) {
            Some(Clock::StoppedSince(since)) => since.max(timer.started),
            _ => self.world.now,
        };

        let remaining = timer.due.since(now);
        let timeout = timer.due.since(timer.started);
        let percent = remaining.0 * 100 / timeout.0.max(1);
        Some(Cell::Remaining(percent.min(100)))
    }

    /// Names the latest of the lesson's faults that hit a node and has not been healed.
    fn fault(&self, node: Address) -> Line {
        let statuses = self.session.faults();
        let is_unhealed = |id| {
            statuses.iter().any(|(fault, status)| fault.id == id && *status != FaultStatus::Healed)
        };
        let hits_node =
            |id| self.session.targets_of(id).is_some_and(|targets| targets.contains(&node));

        let latest = self.faults.iter().rfind(|(_, id)| is_unhealed(*id) && hits_node(*id));
        let name = latest.map_or("", |(name, _)| name);
        Line::new("fault", "", Cell::of(Tone::Bad, name), ROLE_WIDTH)
    }

    /// Reads what a node has on its disk: its commit record if the protocol keeps one, or else the
    /// value of `KEY`.
    fn disk(&self, node: Address) -> Option<Line> {
        let storage = self.session.storage(&self.world, node)?;
        let text = match storage.has_commit {
            Some(true) => "commit".to_owned(),
            Some(false) => EMPTY.to_owned(),
            None => self.value_name(storage.on_disk?.get(&KEY).copied()),
        };
        Some(labelled("disk", text, WORD_WIDTH))
    }

    /// Returns a node's storage, if its protocol reports what is on the disk.
    fn storage_with_disk(&self, node: Address) -> Option<Storage> {
        self.session.storage(&self.world, node).filter(|storage| storage.on_disk.is_some())
    }

    /// Reads the vote on a node's disk, of whatever term.
    fn vote(&self, node: Address) -> Option<Line> {
        let epoch_word = self.session.scenario().protocol.entry().terminology.epoch;
        let text = match self.storage_with_disk(node)?.vote {
            Some((candidate, term)) => format!("{candidate}, {epoch_word} {term}"),
            None => "none".to_owned(),
        };
        Some(labelled("vote", text, BAR_WIDTH))
    }

    /// Reads the vote on a node's disk, unless it is from an earlier term.
    fn current_vote(&self, node: Address) -> Option<Line> {
        let current_term = self.world.nodes[node.index()].status.epoch;
        let text = match self.storage_with_disk(node)?.vote {
            Some((candidate, term)) if term >= current_term => candidate.to_string(),
            _ => "nobody".to_owned(),
        };
        Some(Line::new("voted", "voted for", Cell::plain(text), NODE_NAME_WIDTH))
    }

    /// Reads the last writes in a node's log. Those not known to be committed are in brackets.
    fn log(&self, node: Address) -> Option<Line> {
        let log = self.session.storage(&self.world, node)?.log?;
        let newest = &log[log.len().saturating_sub(ENTRIES)..];
        let entries = newest.iter().map(|&LoggedWrite { value, is_committed }| {
            let name = self.value_name(Some(value));
            if is_committed { name } else { format!("({name})") }
        });
        Some(labelled("log", join_or(entries, EMPTY), WORD_WIDTH))
    }

    fn suspects(&self, node: Address) -> Line {
        let suspicions =
            self.tally.suspicions.iter().filter(|suspicion| suspicion.observer == node);
        let suspects = suspicions.map(|suspicion| suspicion.suspect.to_string());
        labelled("suspects", join_or(suspects, "nobody"), NODE_NAME_WIDTH)
    }

    fn node_line(&self, node: Address, part: &Part) -> Option<Line> {
        let location = &self.world.locations[node.index()];
        match part {
            Part::Disk => self.disk(node),
            Part::Vote => self.vote(node),
            Part::Voted => self.current_vote(node),
            Part::Zone => Some(labelled("zone", &location.zone, ZONE_WIDTH)),
            Part::Version => Some(labelled("version", &location.version, NUMBER_WIDTH)),
            Part::Fault => Some(self.fault(node)),
            Part::Sent => {
                let count = self.tally.counts.sent.get(&node).unwrap_or(&0);
                Some(labelled("sent", count, NUMBER_WIDTH))
            }
            Part::Health => Some(labelled("check", self.health(node), WORD_WIDTH)),
            _ => self.volatile_line(node, part),
        }
    }

    /// Reads one of the parts that are blank while their node is down.
    fn volatile_line(&self, node: Address, part: &Part) -> Option<Line> {
        let status = &self.world.nodes[node.index()];
        let words = &self.session.scenario().protocol.entry().terminology;
        let mut line = match part {
            Part::Role => {
                Line::new("role", "", Cell::plain(words.role(status.status.role)), ROLE_WIDTH)
            }
            Part::Term => {
                Line::new("term", words.epoch, Cell::plain(status.status.epoch), SMALL_NUMBER_WIDTH)
            }
            Part::Log => self.log(node)?,
            Part::Memory => labelled("memory", self.memory(node)?, WORD_WIDTH),
            Part::Queue => labelled("queue", status.inbox, NUMBER_WIDTH),
            Part::Timer => {
                Line::new("timer", "timer", self.timer(node).unwrap_or(Cell::BLANK), BAR_WIDTH)
            }
            Part::Lease => {
                let column = self.column(node, "lease left")?;
                Line {
                    values: column.values,
                    ..Line::new("lease", "lease", column.cell, LEASE_WIDTH)
                }
            }
            Part::Column(heading) => self.column(node, heading)?,
            Part::Suspects => self.suspects(node),
            _ => return None,
        };

        if status.is_crashed() {
            line.cell = Cell::BLANK;
        }
        Some(line)
    }

    /// Reads a client's latest request and its outcome, such as `write A ok`.
    fn result(&self, client: Address) -> Line {
        let Some(request) = self.tally.latest.get(&client) else {
            return Line::new("result", "", Cell::BLANK, "write A waiting".len());
        };
        let label = match request.op {
            Op::Write { value, .. } => format!("write {}", self.value_name(Some(value))),
            // The padding makes this as wide as `write A`, so that the outcome stays in place.
            Op::Read { .. } => "read   ".to_owned(),
        };
        let text = match request.state {
            RequestState::Waiting => "waiting".to_owned(),
            RequestState::TimedOut => "timed out".to_owned(),
            RequestState::Answered(Outcome::Written) => "ok".to_owned(),
            RequestState::Answered(Outcome::Read(value)) => self.value_name(value),
            RequestState::Answered(_) => "rejected".to_owned(),
        };
        Line::new("result", &label, Cell::plain(text), "waiting".len())
    }

    /// Shows how often the latest write has been applied.
    fn applied(&self) -> Option<Line> {
        let requests = self.tally.applied.iter().map(|applied| applied.request);
        let writes = requests.filter(|request| self.values.value_of(*request).is_some());
        let latest = writes.clone().next_back()?;

        let times = match writes.filter(|write| *write == latest).count() {
            1 => "once".to_owned(),
            2 => "twice".to_owned(),
            times => format!("{times} times"),
        };
        let label = format!("{} applied", self.value_name(self.values.value_of(latest)));
        Some(Line::new("applied", &label, Cell::plain(times), WORD_WIDTH))
    }

    /// Returns the number of a write among all writes, from 1, if the store has idempotency
    /// switched on.
    pub(crate) fn id(&self, request: Request) -> Option<usize> {
        if !self.world.switches.contains(&("idempotency", true)) {
            return None;
        }
        let index = self.tally.writes.iter().position(|write| *write == request)?;
        Some(index + 1)
    }

    fn ids(&self) -> Line {
        let ids: BTreeSet<usize> =
            self.tally.applied.iter().filter_map(|applied| self.id(applied.request)).collect();
        let newest = ids.iter().skip(ids.len().saturating_sub(ENTRIES)).map(usize::to_string);
        Line::new("ids", "IDs seen:", Cell::plain(join_or(newest, "none")), WORD_WIDTH)
    }

    /// Returns the latest write in a node's log.
    pub(crate) fn last_entry(&self, node: Address) -> Option<String> {
        let log = self.session.storage(&self.world, node)?.log?;
        Some(self.value_name(Some(log.last()?.value)))
    }

    /// Lists the nodes that act as leader and have not crashed.
    fn leaders(&self) -> impl Iterator<Item = &NodeSnapshot> {
        let nodes = self.world.nodes.iter();
        nodes.filter(|node| !node.is_crashed() && node.status.role.is_leader_or_primary())
    }

    fn newest_leader(&self) -> Option<&NodeSnapshot> {
        self.leaders().max_by_key(|leader| leader.status.epoch)
    }

    fn total(&self, series: Series) -> Line {
        labelled(series.name(), series.total(self.session, self.tally.counts.since), NUMBER_WIDTH)
    }

    /// Counts the violations of a property since counting began.
    fn violation_count(&self, property: &str) -> usize {
        let first_record = self.tally.counts.first_record;
        let findings = self.session.signals().filter_map(Signal::raised);
        findings
            .filter(|finding| finding.event >= first_record && finding.property == property)
            .count()
    }

    /// Reads a part of the whole store, or of all clients. The store's memory and queue are those
    /// of the leader with the highest term.
    fn group_line(&self, part: &Part) -> Option<Line> {
        let counts = &self.tally.counts;
        let line = match part {
            Part::Served => self.total(Series::Served),
            Part::Failed => self.total(Series::Failed),
            Part::Slow => self.total(Series::Slow),
            Part::Slowest => {
                let slowest = series::slowest(self.session, counts.since);
                labelled(
                    "slowest",
                    slowest.map_or_default(event_and_timer_text::format_duration),
                    DURATION_WIDTH,
                )
            }
            Part::Elections => Line::new(
                "elections",
                "new leaders",
                Cell::plain(counts.elections),
                SMALL_NUMBER_WIDTH,
            ),
            Part::Alarms => labelled("alarms", counts.alarms, SMALL_NUMBER_WIDTH),
            Part::Leader => {
                let names = self.leaders().map(|leader| leader.address.to_string());
                labelled("leader", join_or(names, "none"), WORD_WIDTH)
            }
            Part::Memory => {
                let value = self.newest_leader().and_then(|leader| self.memory(leader.address));
                Line::new("memory", "holds", Cell::plain(value.unwrap_or_default()), WORD_WIDTH)
            }
            Part::Queue => {
                let queued = self.newest_leader().map_or(0, |leader| leader.inbox);
                labelled("queue", queued, NUMBER_WIDTH)
            }
            Part::Applied => {
                self.applied().unwrap_or_else(|| Line::new("applied", "", Cell::BLANK, WORD_WIDTH))
            }
            Part::Ids => self.ids(),
            Part::Count(label, property) => {
                labelled(label, self.violation_count(property), NUMBER_WIDTH)
            }
            _ => return None,
        };
        Some(line)
    }

    /// Reads the parts of `who`, or else those of the whole system. Leaves out a part that it
    /// lacks.
    pub(crate) fn lines(&self, who: Option<Address>, parts: &[Part]) -> Vec<Line> {
        let mut lines = Vec::new();
        for part in parts {
            for line in self.part_lines(who, part) {
                lines.push(part.annotate(line));
            }
        }
        lines
    }

    fn part_lines(&self, who: Option<Address>, part: &Part) -> Vec<Line> {
        let Some(who) = who else { return Vec::from_iter(self.group_line(part)) };
        match (who, part) {
            (Address::Node(_), Part::Columns) => column_lines(self.body(), who, |_| true),
            (Address::Node(_), Part::State) => self.state_lines(who),
            (Address::Node(_), _) => Vec::from_iter(self.node_line(who, part)),
            (Address::Monitor(_), Part::Health) => self.health_lines(),
            (_, Part::Result) => vec![self.result(who)],
            _ => Vec::new(),
        }
    }

    /// Lists what the monitors think of each node.
    fn health_lines(&self) -> Vec<Line> {
        let nodes = self.world.nodes.iter().map(|node| node.address);
        nodes.map(|node| labelled(&node.to_string(), self.health(node), WORD_WIDTH)).collect()
    }

    fn health(&self, node: Address) -> &'static str {
        if self.tally.unhealthy.contains(&node) { "ALARM" } else { "ok" }
    }
}
