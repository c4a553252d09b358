//! Reads each part of a client, a node or a whole cluster from the run.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use super::format::{Part, Series};
use super::picture::Line;
use super::series;
use super::tally::{Fate, Tally};
use super::values::Values;
use crate::lab::session::diagram::{Body, Cell, Column, Tone};
use crate::lab::text::durations;
use crate::lab::text::values::ValueNames;
use crate::lab::{FaultStatus, Session};
use crate::oracles::Signal;
use crate::oracles::finding_facts::Request;
use crate::protocols::facts::TimerPurpose;
use crate::sim::kernel::director::Clock;
use crate::sim::{Address, FaultId, Op, Outcome, ProcessState, WorldSnapshot};

/// The key whose value `Memory` and `Disk` show.
const KEY: u64 = 1;
/// What a part shows until it has a value.
pub(super) const EMPTY: &str = "empty";
/// The number of writes that `Log` shows.
const ENTRIES: usize = 3;
const BAR: usize = 10;
const ROLE: usize = "candidate".len();
const NUMBER: usize = 3;
const VALUE: Values = Values::OneOf(&["@", "other value", "empty"]);
const RESULT: Values =
    Values::OneOf(&["waiting", "timed out", "ok", "rejected", "@", "other value", "empty"]);

pub(super) struct Reader<'a> {
    session: &'a Session,
    tally: &'a Tally,
    faults: &'a [(String, FaultId)],
    pub scene: WorldSnapshot,
    values: ValueNames,
    body: OnceCell<Option<Body>>,
}

impl Part {
    /// Returns the values of a part that is neither a count nor a column.
    const fn values(&self) -> Option<Values> {
        Some(match self {
            Part::Role => Values::Role,
            Part::Zone => Values::Zone,
            Part::Version => Values::Version,
            Part::Fault => Values::Fault,
            Part::Memory => VALUE,
            Part::Disk => Values::OneOf(&["@", "other value", "empty", "commit"]),
            Part::Result => RESULT,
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

    fn typed(&self, line: Line) -> Line {
        use Part as P;
        let is_state = matches!(
            self,
            P::Role
                | P::Term
                | P::Log
                | P::Memory
                | P::Disk
                | P::Vote
                | P::Voted
                | P::Suspects
                | P::Leader
                | P::Version
                | P::Column(_)
                | P::Columns
                | P::State
        ) && matches!(line.cell, Cell::Text(..));
        Line { values: self.values().unwrap_or(line.values), is_state, ..line }
    }
}

fn labelled(label: &str, value: impl ToString, width: usize) -> Line {
    Line::new(label, label, Cell::plain(value), width)
}

fn or(words: impl Iterator<Item = String>, otherwise: &str) -> String {
    words.reduce(|all, next| format!("{all} {next}")).unwrap_or_else(|| otherwise.to_owned())
}

fn columns(body: Option<&Body>, node: Address, is_wanted: impl Fn(&Column) -> bool) -> Vec<Line> {
    let Some(Body::Table(table)) = body else { return Vec::new() };
    let cells = table.rows.iter().find(|it| it.0 == node).map_or(&[][..], |it| &it.1);
    let cell = |index: usize| cells.get(index).cloned().unwrap_or(Cell::BLANK);
    let wanted = table.columns.iter().enumerate().filter(|it| is_wanted(it.1));
    let one = |(index, it): (usize, &Column)| Line {
        values: Values::OneOf(it.forms),
        former_value: it.former_text(&cell(index)),
        ..Line::new(&it.heading, &it.heading, cell(index), it.width)
    };
    wanted.map(one).collect()
}

impl<'a> Reader<'a> {
    pub fn new(
        session: &'a Session,
        tally: &'a Tally,
        faults: &'a [(String, FaultId)],
    ) -> Reader<'a> {
        Reader {
            session,
            tally,
            faults,
            scene: session.scene(),
            values: ValueNames::of_run(session),
            body: OnceCell::new(),
        }
    }

    pub fn has(&self, who: Address) -> bool {
        !who.is_node() || who.index() < self.scene.nodes.len()
    }

    pub fn state(&self, who: Address) -> ProcessState {
        if who.is_node() { self.scene.nodes[who.index()].life } else { ProcessState::Up }
    }

    pub fn is_cut(&self, one: Address, other: Address) -> bool {
        let is_cut = |ends| self.scene.links.iter().any(|it| it.cut && (it.from, it.to) == ends);
        is_cut((one, other)) && is_cut((other, one))
    }

    /// Returns the protocol's own diagram, which is about the node that the latest fault hit.
    pub fn body(&self) -> Option<&Body> {
        let subject = || self.session.targets_of(self.faults.last()?.1)?.first().copied();
        self.body
            .get_or_init(|| {
                Some(self.session.diagram_with_all_columns(&self.scene, subject())?.body)
            })
            .as_ref()
    }

    fn value(&self, value: Option<u64>) -> String {
        let letter =
            |it| self.values.letter(it).map_or_else(|| "other value".to_owned(), String::from);
        value.map_or_else(|| EMPTY.to_owned(), letter)
    }

    fn memory(&self, node: Address) -> Option<String> {
        let store = self.session.inspect(node, ENTRIES)?.report.store;
        Some(self.value(store.iter().find(|it| it.0 == KEY).map(|it| it.1)))
    }

    fn columns(&self, node: Address, heading: Option<&str>) -> Vec<Line> {
        columns(self.body(), node, |it| heading.is_none_or(|name| it.heading == name))
    }

    fn main_columns(&self, node: Address) -> Vec<Line> {
        let (mut lines, log) =
            (Vec::new(), self.session.log_diagram(&self.scene).map(|it| it.body));
        if self.body().is_none() && log.is_some() {
            lines = self.lines(Some(node), &[Part::Role, Part::Term]);
        }
        lines.extend(columns(self.body().or(log.as_ref()), node, |it| !it.is_optional));
        lines
    }

    /// Returns how much of the election timeout is left. It stands still while the clock is stopped.
    fn timer(&self, node: Address) -> Option<Cell> {
        let mut timers = self.session.timers(node).into_iter();
        let timer = timers.find(|it| TimerPurpose::of(it.name) == Some(TimerPurpose::Election))?;
        let now = match self.session.director().map(|it| it.clock) {
            Some(Clock::StoppedSince(since)) => since.max(timer.started),
            _ => self.scene.now,
        };
        Some(Cell::Remaining(
            (timer.due.since(now).0 * 100 / timer.due.since(timer.started).0.max(1)).min(100),
        ))
    }

    fn fault(&self, who: Address) -> Line {
        let all = self.session.faults();
        let is_here = |id: FaultId| {
            all.iter().any(|(it, status)| it.id == id && *status != FaultStatus::Healed)
                && self.session.targets_of(id).is_some_and(|it| it.contains(&who))
        };
        let name = self.faults.iter().rfind(|it| is_here(it.1)).map_or("", |it| &it.0);
        Line::new("fault", "", Cell::of(Tone::Bad, name), ROLE)
    }

    fn of_node(&self, node: Address, part: &Part) -> Option<Line> {
        let (status, place) = (&self.scene.nodes[node.index()], &self.scene.places[node.index()]);
        let (words, storage) = (&self.session.scenario().protocol.entry().words, || {
            self.session.storage(&self.scene, node)
        });
        let letters = |values: &[(u64, bool)]| {
            let entry = |(value, is_committed): &(u64, bool)| {
                let letter = self.value(Some(*value));
                if *is_committed { letter } else { format!("({letter})") }
            };
            or(values[values.len().saturating_sub(ENTRIES)..].iter().map(entry), EMPTY)
        };
        let volatile = match part {
            Part::Disk => {
                let stored = storage()?;
                let text = match stored.has_commit {
                    Some(has_commit) => if has_commit { "commit" } else { EMPTY }.to_owned(),
                    None => self.value(stored.on_disk?.get(&KEY).copied()),
                };
                return Some(labelled("disk", text, 5));
            }
            Part::Vote | Part::Voted if storage()?.on_disk.is_none() => return None,
            Part::Vote => {
                let vote =
                    storage()?.vote.map(|(node, term)| format!("{node}, {} {term}", words.epoch));
                return Some(Line::new(
                    "vote",
                    "vote",
                    Cell::plain(vote.as_deref().unwrap_or("none")),
                    BAR,
                ));
            }
            Part::Voted => {
                let vote = storage()?.vote.filter(|it| it.1 >= status.glance.epoch);
                let name = vote.map_or_else(|| "nobody".to_owned(), |it| it.0.to_string());
                return Some(Line::new("voted", "voted for", Cell::plain(name), 6));
            }
            Part::Zone => return Some(labelled("zone", &place.zone, 1)),
            Part::Version => return Some(labelled("version", &place.version, NUMBER)),
            Part::Fault => return Some(self.fault(node)),
            Part::Sent => {
                let count = self.tally.counts.sent.get(&node).unwrap_or(&0);
                return Some(labelled("sent", count, NUMBER));
            }
            Part::Health => return Some(labelled("check", self.verdict(node), 5)),
            Part::Role => Line::new("role", "", Cell::plain(words.role(status.glance.role)), ROLE),
            Part::Term => Line::new("term", words.epoch, Cell::plain(status.glance.epoch), 2),
            Part::Log => labelled("log", letters(&storage()?.log?), 5),
            Part::Memory => labelled("memory", self.memory(node)?, 5),
            Part::Queue => labelled("queue", status.inbox, NUMBER),
            Part::Timer => {
                Line::new("timer", "timer", self.timer(node).unwrap_or(Cell::BLANK), BAR)
            }
            Part::Lease => {
                let column = self.columns(node, Some("lease left")).pop()?;
                Line { values: column.values, ..Line::new("lease", "lease", column.cell, 11) }
            }
            Part::Column(heading) => self.columns(node, Some(heading)).pop()?,
            Part::Suspects => {
                let own = self.tally.suspicions.iter().filter(|it| it.0 == node);
                labelled("suspects", or(own.map(|it| it.1.to_string()), "nobody"), 6)
            }
            _ => return None,
        };
        let is_down = status.life == ProcessState::Down;
        Some(if is_down { Line { cell: Cell::BLANK, ..volatile } } else { volatile })
    }

    fn result(&self, client: Address) -> Line {
        let Some((_, op, fate)) = self.tally.latest.get(&client) else {
            return Line::new("result", "", Cell::BLANK, "write A waiting".len());
        };
        let label = match op {
            Op::Write { value, .. } => format!("write {}", self.value(Some(*value))),
            Op::Read { .. } => "read   ".to_owned(),
        };
        let text = match fate {
            Fate::Waiting => "waiting".to_owned(),
            Fate::TimedOut => "timed out".to_owned(),
            Fate::Answered(Outcome::Written) => "ok".to_owned(),
            Fate::Answered(Outcome::Read(value)) => self.value(*value),
            Fate::Answered(_) => "rejected".to_owned(),
        };
        Line::new("result", &label, Cell::plain(text), "waiting".len())
    }

    fn applied(&self) -> Option<Line> {
        let writes = self.tally.applied.iter().filter(|it| self.values.value_of(it.0).is_some());
        let (request, _) = writes.clone().next_back()?;
        let times = match writes.filter(|it| it.0 == *request).count() {
            1 => "once".to_owned(),
            2 => "twice".to_owned(),
            times => format!("{times} times"),
        };
        let label = format!("{} applied", self.value(self.values.value_of(*request)));
        Some(Line::new("applied", &label, Cell::plain(times), 5))
    }

    /// Returns the ID of a write, if the store looks at IDs.
    pub fn id(&self, request: Request) -> Option<usize> {
        let has_ids = self.scene.switches.iter().any(|it| (it.0, it.1) == ("idempotency", true));
        Some(self.tally.writes.iter().position(|it| *it == request).filter(|_| has_ids)? + 1)
    }

    fn ids(&self) -> Line {
        let ids: BTreeSet<usize> =
            self.tally.applied.iter().filter_map(|it| self.id(it.0)).collect();
        let newest = ids.iter().skip(ids.len().saturating_sub(ENTRIES)).map(usize::to_string);
        Line::new("ids", "IDs seen:", Cell::plain(or(newest, "none")), 5)
    }

    /// Returns the latest write in a node's log.
    pub fn last_entry(&self, node: Address) -> Option<String> {
        Some(self.value(Some(self.session.storage(&self.scene, node)?.log?.last()?.0)))
    }

    fn of_all(&self, part: &Part) -> Option<Line> {
        let counts = &self.tally.counts;
        let total =
            |it: Series| labelled(it.name(), it.total(self.session, counts.since.0), NUMBER);
        let leaders = self
            .scene
            .nodes
            .iter()
            .filter(|it| it.life != ProcessState::Down && it.glance.role.is_alone());
        let leader = leaders.clone().max_by_key(|it| it.glance.epoch).map(|it| it.address);
        Some(match part {
            Part::Served => total(Series::Served),
            Part::Failed => total(Series::Failed),
            Part::Slow => total(Series::Slow),
            Part::Slowest => {
                let slowest = series::slowest(self.session, counts.since.0);
                labelled("slowest", slowest.map_or_else(String::new, durations::span), 6)
            }
            Part::Elections => {
                Line::new("elections", "new leaders", Cell::plain(counts.elections), 2)
            }
            Part::Alarms => labelled("alarms", counts.alarms, 2),
            Part::Leader => {
                labelled("leader", or(leaders.map(|it| it.address.to_string()), "none"), 5)
            }
            Part::Memory => Line::new(
                "memory",
                "holds",
                Cell::plain(leader.and_then(|it| self.memory(it)).unwrap_or_default()),
                5,
            ),
            Part::Queue => {
                labelled("queue", leader.map_or(0, |it| self.scene.nodes[it.index()].inbox), NUMBER)
            }
            Part::Applied => {
                self.applied().unwrap_or_else(|| Line::new("applied", "", Cell::BLANK, 5))
            }
            Part::Ids => self.ids(),
            Part::Count(label, property) => {
                let found = self.session.signals().filter_map(Signal::raised);
                labelled(
                    label,
                    found
                        .filter(|it| it.event >= counts.since.1 && it.property == property)
                        .count(),
                    NUMBER,
                )
            }
            _ => return None,
        })
    }

    /// Reads the parts of `who`, or else those of the whole system. Leaves out a part that it lacks.
    pub fn lines(&self, who: Option<Address>, parts: &[Part]) -> Vec<Line> {
        let lines = |part: &Part| match (who, part) {
            (Some(node), Part::Columns) if node.is_node() => self.columns(node, None),
            (Some(node), Part::State) if node.is_node() => self.main_columns(node),
            (Some(node), _) if node.is_node() => Vec::from_iter(self.of_node(node, part)),
            (Some(Address::Monitor(_)), Part::Health) => self.verdicts(),
            (Some(client), Part::Result) => vec![self.result(client)],
            (Some(_), _) => Vec::new(),
            (None, _) => Vec::from_iter(self.of_all(part)),
        };
        parts.iter().flat_map(|part| lines(part).into_iter().map(|it| part.typed(it))).collect()
    }

    /// Lists what the monitors think of each node.
    fn verdicts(&self) -> Vec<Line> {
        let verdict = |node: Address| labelled(&node.to_string(), self.verdict(node), 5);
        self.scene.nodes.iter().map(|it| verdict(it.address)).collect()
    }

    fn verdict(&self, node: Address) -> &'static str {
        if self.tally.unhealthy.contains(&node) { "ALARM" } else { "ok" }
    }
}
