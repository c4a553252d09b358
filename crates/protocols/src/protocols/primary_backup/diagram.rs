//! Shows which node holds the lease, and the fencing token that each replica has seen.
//!
//! The lock server grants the lease, and its holder is the primary. The *token* is the number of
//! the lease, also called its epoch. With fencing, a replica rejects a primary whose token is lower
//! than the highest that it has seen.

use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::kernel::node_states::NodeStates;
use faultlab_sim::{ProcessState, Role};

use super::{PrimaryBackup, PrimaryBackupSpec, State};
use crate::protocols::common::diagram::{Body, CARD_KEY, Cell, Column, Diagram, Fact, Tone};
use crate::protocols::common::moment::Moment;

/// The nodes' states, and the lock server among them.
struct Cluster<'a> {
    states: NodeStates<'a, PrimaryBackup>,
    spec: &'a PrimaryBackupSpec,
    lock_server: u16,
    /// The token of the latest lease that the lock server has granted.
    latest_token: u64,
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let cluster = Cluster::at(moment)?;
    let followed_key = moment.request().map(|(_, op)| op.key());
    let columns = vec![
        Column::new("lease left", 11).showing(&["#%", "expired", "given to n#"]),
        Column::new("token", 7).showing(&["#", "# (old)"]),
    ];
    let token_kind = if cluster.spec.fencing { "fencing" } else { "unchecked" };
    Some(Diagram {
        frontier: None,
        topic: None,
        title: format!("The lease and its {token_kind} token"),
        body: moment.table(columns, |node| cluster.row(moment, node)),
        caption: cluster.caption(moment),
        cards: moment.cards(|node| cluster.card(moment, node, followed_key)),
        rule: rule(cluster.spec),
    })
}

/// Adds a column with the value that each replica has stored. This is for manual mode, in which the
/// user chooses each next event.
pub(super) fn detailed_diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<PrimaryBackup>()?;
    let mut diagram = diagram(moment)?;
    let Body::Table(table) = &mut diagram.body else { return None };
    table.columns.push(Column::new(format!("k{CARD_KEY}"), 2));
    for (address, cells) in &mut table.rows {
        let value = states.state(address.node()?).store.read(CARD_KEY);
        cells.push(value.map_or_else(Cell::none, |value| Cell::plain(moment.names.value(value))));
    }
    diagram.caption.push_str(" A message carries the token as its epoch.");
    Some(diagram)
}

impl<'a> Cluster<'a> {
    fn at(moment: &Moment<'a>) -> Option<Cluster<'a>> {
        let states = moment.states::<PrimaryBackup>()?;
        let spec = &states.protocol().spec;
        let lock_server = spec.lock.node()?;
        let latest_token = states.state(lock_server).granted;
        Some(Cluster { states, spec, lock_server, latest_token })
    }

    /// Returns a node's lease and token cells. The lock server's row names the holder of the lease.
    fn row(&self, moment: &Moment<'_>, node: u16) -> Vec<Cell> {
        let state = self.states.state(node);
        if node == self.lock_server {
            let holder = state.holder.map(|holder| Cell::plain(format!("given to {holder}")));
            return vec![holder.unwrap_or_else(Cell::none), Cell::plain(self.latest_token)];
        }

        let token = token_of(state);
        let token_cell = if token < self.latest_token {
            Cell::of(Tone::Bad, format!("{token} (old)"))
        } else {
            Cell::plain(token)
        };
        vec![self.lease_cell(moment, node), token_cell]
    }

    /// Shows how much of a primary's lease remains, by its own clock.
    fn lease_cell(&self, moment: &Moment<'_>, node: u16) -> Cell {
        let Some(primary) = &self.states.state(node).primary_state else { return Cell::none() };
        let wall_clock = self.states.clocks(node, moment.now).wall;
        let remaining = primary.until.since(wall_clock);
        if remaining.0 == 0 {
            return Cell::of(Tone::Bad, "expired");
        }
        let percent = remaining.0 * 100 / self.spec.lease.0.max(1);
        Cell::Remaining(percent.min(100))
    }

    /// Lists the facts in a node's box on the screen. `followed_key` is the key of the request
    /// whose messages the screen is showing, if any.
    fn card(&self, moment: &Moment<'_>, node: u16, followed_key: Option<u64>) -> Vec<Fact> {
        let state = self.states.state(node);
        if node == self.lock_server {
            return vec![
                Fact::or_none("lease to", state.holder),
                Fact::new("token", Cell::plain(self.latest_token)),
            ];
        }

        // Highlight an old token only on a primary, because a backup does not write with its token.
        let acts_as_primary = state.primary_state.is_some();
        let is_stale_primary = acts_as_primary && token_of(state) < self.latest_token;
        let tone = if is_stale_primary { Tone::Bad } else { Tone::Plain };
        let token = Fact::new("token", Cell::of(tone, token_of(state)));
        // If the screen follows a request, show the value of its key first. If it follows something
        // else, such as a failover, show the number of writes. Otherwise, show the default key.
        let mut facts = if let Some(key) = followed_key {
            let value = state.store.read(key).map(|value| moment.names.value(value));
            vec![Fact::or_none(format!("k{key} ="), value), token]
        } else if moment.is_following() {
            vec![token, Fact::new("writes", Cell::plain(state.version.number))]
        } else {
            vec![token, moment.stored(state.store.read(CARD_KEY))]
        };

        let status = &moment.nodes[usize::from(node - 1)].status;
        if status.role == Role::Primary {
            facts.push(Fact::new("lease", self.lease_cell(moment, node)));
        }
        facts
    }

    /// Describes a stale primary if there is one, and otherwise the lock server.
    fn caption(&self, moment: &Moment<'_>) -> String {
        if let Some(warning) = moment.correct_nodes().find_map(|node| self.describe_if_stale(node))
        {
            return warning;
        }
        let server = format!("The lock service n{}", self.lock_server);
        if moment.process_state(self.lock_server) == ProcessState::Down {
            return format!("{server} is down, and cannot grant or renew a lease.");
        }
        let token = self.latest_token;
        match self.states.state(self.lock_server).holder {
            Some(holder) => {
                format!("{server} has granted the lease to {holder}, with token {token}.")
            }
            None => format!("{server} knows of no lease holder."),
        }
    }

    /// Describes a node that acts as primary although a later lease has been granted.
    fn describe_if_stale(&self, node: u16) -> Option<String> {
        let token = self.states.state(node).primary_state.as_ref()?.epoch;
        if token >= self.latest_token {
            return None;
        }
        let effect = if self.spec.fencing {
            format!("A replica that has seen token {} rejects it.", self.latest_token)
        } else {
            "Fencing is off.".to_owned()
        };
        Some(format!("n{node} still believes it is primary, with token {token}. {effect}"))
    }
}

/// Returns the token of a primary's lease, or the highest token that a backup has seen.
fn token_of(state: &State) -> u64 {
    let highest_seen = state.fence;
    state.primary_state.as_ref().map_or(highest_seen, |primary| primary.epoch)
}

fn rule(spec: &PrimaryBackupSpec) -> String {
    let fencing =
        if spec.fencing { " Replicas reject tokens older than they have seen." } else { "" };
    format!("A lease lasts {} unless it is renewed.{fencing}", format_duration(spec.lease))
}
