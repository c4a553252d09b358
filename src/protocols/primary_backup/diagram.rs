//! The holder of the lease, and the fencing token that each replica has seen.

use super::PrimaryBackup;
use crate::protocols::common::diagram::{
    Body, CARD_KEY, Cell, Column, Diagram, Fact, Moment, Tone,
};
use crate::sim::event_and_timer_text::format_duration;
use crate::sim::{ProcessState, Role};

fn caption(moment: &Moment<'_>, lock: u16) -> Option<String> {
    let states = moment.states::<PrimaryBackup>()?;
    let (server, is_fenced) = (states.state(lock), states.protocol().spec.fencing);
    let token = server.granted;
    let primaries = moment.correct().filter_map(|it| Some((it, states.state(it).lead.as_ref()?)));
    let mut stale = primaries.filter(|(_, lead)| lead.epoch < token);
    Some(match (stale.next(), server.holder) {
        (Some((node, lead)), _) => {
            let effect = if is_fenced {
                format!("A replica that has seen token {token} rejects it.")
            } else {
                "Fencing is off.".to_owned()
            };
            format!("n{node} still believes it is primary, with token {}. {effect}", lead.epoch)
        }
        _ if moment.life(lock) == ProcessState::Down => {
            format!("The lock service n{lock} is down, and cannot grant or renew a lease.")
        }
        (None, Some(holder)) => {
            format!(
                "The lock service n{lock} has granted the lease to {holder}, with token {token}."
            )
        }
        (None, None) => format!("The lock service n{lock} knows of no lease holder."),
    })
}

fn title(has_fencing: bool) -> String {
    format!("The lease and its {} token", if has_fencing { "fencing" } else { "unchecked" })
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<PrimaryBackup>()?;
    let spec = &states.protocol().spec;
    let lock = spec.lock.node()?;
    let granted = states.state(lock).granted;
    let key = moment.request().map(|(_, op)| op.key());
    let cells = |node: u16| {
        let state = states.state(node);
        if node == lock {
            let holder = state.holder.map(|it| Cell::plain(format!("given to {it}")));
            return vec![holder.unwrap_or_else(Cell::none), Cell::plain(granted)];
        }
        let lease = state.lead.as_ref().map(|lead| {
            match lead.until.since(states.clocks(node, moment.now).0).0 {
                0 => Cell::of(Tone::Bad, "expired"),
                left => Cell::Remaining((left * 100 / spec.lease.0.max(1)).min(100)),
            }
        });
        let token = state.lead.as_ref().map_or(state.fence, |lead| lead.epoch);
        let token = if token < granted {
            Cell::of(Tone::Bad, format!("{token} (old)"))
        } else {
            Cell::plain(token)
        };

        vec![lease.unwrap_or_else(Cell::none), token]
    };
    let facts = |node: u16| {
        let state = states.state(node);
        if node == lock {
            return vec![
                Fact::or_none("lease to", state.holder),
                Fact::new("token", Cell::plain(granted)),
            ];
        }
        // An old token is an error only in a node that acts on it.
        let token = match &state.lead {
            Some(lead) if lead.epoch < granted => Cell::of(Tone::Bad, lead.epoch),
            Some(lead) => Cell::plain(lead.epoch),
            None => Cell::plain(state.fence),
        };
        let is_primary = moment.nodes[usize::from(node - 1)].glance.role == Role::Primary;
        let lease = is_primary.then(|| Fact::new("lease", cells(node).swap_remove(0)));
        let facts = match key {
            Some(key) => {
                let value = state.store.read(key).map(|it| moment.names.value(it));
                [Fact::or_none(format!("k{key} ="), value), Fact::new("token", token)]
            }
            None if moment.followed.is_some() => {
                [Fact::new("token", token), Fact::new("writes", Cell::plain(state.version.number))]
            }
            None => [Fact::new("token", token), moment.stored(state.store.read(CARD_KEY))],
        };
        facts.into_iter().chain(lease).collect()
    };
    let columns = vec![
        Column::new("lease left", 11).showing(&["#%", "expired", "given to n#"]),
        Column::new("token", 7).showing(&["#", "# (old)"]),
    ];
    let fencing =
        if spec.fencing { " Replicas reject tokens older than they have seen." } else { "" };
    Some(Diagram {
        frontier: None,
        topic: None,
        title: title(spec.fencing),
        body: moment.table(columns, cells),
        caption: caption(moment, lock)?,
        cards: moment.cards(facts),
        rule: format!(
            "A lease lasts {} unless it is renewed.{fencing}",
            format_duration(spec.lease)
        ),
    })
}

/// Adds what each replica has stored.
pub(super) fn own_state(moment: &Moment<'_>) -> Option<Diagram> {
    let (states, mut diagram) = (moment.states::<PrimaryBackup>()?, diagram(moment)?);
    let Body::Table(table) = &mut diagram.body else { return None };
    table.columns.push(Column::new(format!("k{CARD_KEY}"), 2));
    for (node, cells) in &mut table.rows {
        let value = states.state(node.node()?).store.read(CARD_KEY);
        cells.push(value.map_or_else(Cell::none, |it| Cell::plain(moment.names.value(it))));
    }
    diagram.caption.push_str(" A message carries the token as its epoch.");
    Some(diagram)
}
