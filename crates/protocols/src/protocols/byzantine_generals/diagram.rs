//! The diagram of one order: a table of what each lieutenant received, and what it decided.
//!
//! The commander sends an order, and the lieutenants relay it to each other. With *oral* (unsigned)
//! orders there is a column for each sender. Here n1 is the commander:
//!
//! ```text
//!      from n1  via n2   via n3   via n4   decides
//! n2   attack            attack   retreat  attack
//! n3   attack   attack            retreat  attack
//! n4   traitor
//! ```
//!
//! With signed orders, the columns show the one or two different orders that the commander signed.
//!
//! An order's *slot* is its sequence number. The diagram shows the order that the screen is
//! following, or else the latest one that was decided.

use faultlab_sim::Address;
use faultlab_sim::kernel::node_states::NodeStates;

use super::facts::order_item;
use super::received_orders::DECIDED_ORDERS_KEPT;
use super::{Generals, Order, ReceivedOrders, State};
use crate::protocols::common::diagram::{
    CARD_KEY, Cell, Column, Diagram, Fact, Rename, Tone, differ, nodes_that,
};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;

/// The commander finishes an order a little before its lieutenants do, so the caption says that it
/// is ahead only if it leads by more than this many orders.
const USUAL_LEAD: u64 = 2;

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Generals>()?;
    let generals = states.protocol();
    let slot = shown_slot(moment, &states);
    let view =
        OrderView { moment: *moment, states, generals, slot, sources: sources(moment, generals) };

    let rule = if generals.spec.signatures {
        "A lieutenant obeys if it holds exactly one signed order, and otherwise retreats."
    } else {
        "Lieutenants relay the order and obey the majority. Silence is retreat."
    };
    Some(Diagram {
        frontier: None,
        topic: Some(Topic::Instance("order", slot)),
        title: format!("Order {slot}: who was told what"),
        body: moment.table(view.columns(), |node| view.row(node)),
        caption: view.caption(),
        cards: moment.cards(|node| view.card(node)),
        rule: rule.to_owned(),
    })
}

fn shown_slot(moment: &Moment<'_>, states: &NodeStates<'_, Generals>) -> u64 {
    let last_slots =
        moment.correct_nodes().filter_map(|node| states.state(node).decided_orders.last_slot());
    let last_decided = last_slots.max().unwrap_or(1);
    match moment.instance() {
        // A lieutenant forgets what it received once it has decided some later orders.
        Some(followed) if followed.saturating_add(DECIDED_ORDERS_KEPT) > last_decided => followed,
        _ => last_decided,
    }
}

/// Lists the generals from which an oral order can arrive: the commander, and then the lieutenants
/// if they relay it.
fn sources(moment: &Moment<'_>, generals: &Generals) -> Vec<u16> {
    let commander = generals.commander();
    let mut sources = vec![commander];
    if generals.depth() > 0 {
        sources.extend(moment.node_numbers().filter(|node| *node != commander));
    }
    sources
}

/// What a general received or decided. The protocol represents retreat by `None`. This type names
/// it, so that an `Option<Plan>` is `None` only if nothing has been received or decided.
#[derive(Clone, Copy, PartialEq)]
enum Plan {
    Attack(Order),
    Retreat,
}

impl Plan {
    fn of(order: Option<Order>) -> Plan {
        order.map_or(Plan::Retreat, Plan::Attack)
    }
}

/// The state of all generals, as far as it concerns the order in `slot`.
struct OrderView<'a> {
    moment: Moment<'a>,
    states: NodeStates<'a, Generals>,
    generals: &'a Generals,
    slot: u64,
    /// The generals that have a column if orders are oral.
    sources: Vec<u16>,
}

impl OrderView<'_> {
    fn columns(&self) -> Vec<Column> {
        const WIDTH: usize = 7;
        /// The texts that a cell can contain, with `#` for a number and `@` for a letter.
        const FORMS: &[&str] = &["attack", "retreat", "plan-#", "plan @", "nothing", "traitor"];

        let mut columns = Vec::new();
        if self.generals.spec.signatures {
            columns.push(Column::new("signed", WIDTH));
            columns.push(Column::new("also signed", WIDTH));
        } else {
            columns.push(Column::new(format!("from n{}", self.generals.commander()), WIDTH));
            for lieutenant in &self.sources[1..] {
                columns.push(Column::optional(format!("via n{lieutenant}"), WIDTH));
            }
        }
        columns.push(Column::new("decides", WIDTH));

        // Stored lesson files may have other names for the orders to attack, so each column must
        // know which of those orders the table shows.
        let plans = self.moment.node_numbers().flat_map(|node| self.row_plans(node)).flatten();
        let attacks: Vec<String> =
            plans.filter(|plan| *plan != Plan::Retreat).map(|plan| self.name(plan)).collect();
        columns
            .into_iter()
            .map(|column| with_former_names(column.showing(FORMS), &attacks))
            .collect()
    }

    fn row(&self, node: u16) -> Vec<Cell> {
        if self.is_traitor(node) {
            return vec![Cell::of(Tone::Bad, "traitor")];
        }

        let decision = self.decision(node);
        let mut cells = Vec::new();
        for (column, plan) in self.row_plans(node).into_iter().enumerate() {
            cells.push(match plan {
                Some(plan) => self.plan_cell(plan, decision),
                None => self.empty_cell(node, column, decision),
            });
        }
        cells
    }

    /// Names a plan, and highlights it if the general decided on another.
    fn plan_cell(&self, plan: Plan, decision: Option<Plan>) -> Cell {
        let is_overruled = decision.is_some_and(|decided| decided != plan);
        Cell::of(if is_overruled { Tone::Bad } else { Tone::Plain }, self.name(plan))
    }

    /// Returns the cell for a column in which a general has no value.
    fn empty_cell(&self, node: u16, column: usize, decision: Option<Plan>) -> Cell {
        // The commander receives nothing, and no lieutenant relays to itself.
        let is_own_column =
            !self.generals.spec.signatures && self.sources.get(column) == Some(&node);
        if node == self.generals.commander() || is_own_column {
            return Cell::BLANK;
        }
        match decision {
            // The general decided without this message.
            Some(_) => Cell::of(Tone::Muted, "nothing"),
            // The message may still arrive.
            None => Cell::none(),
        }
    }

    /// Returns a general's value for each column: what it received, and then its decision.
    fn row_plans(&self, node: u16) -> Vec<Option<Plan>> {
        let mut plans = if self.generals.spec.signatures {
            vec![self.signed_plan(node, 0), self.signed_plan(node, 1)]
        } else {
            self.sources.iter().map(|source| self.oral_plan(node, *source)).collect()
        };
        plans.push(self.decision(node));
        plans
    }

    /// Says what the loyal lieutenants decided, or names two that disagree.
    fn caption(&self) -> String {
        let commander = self.generals.commander();
        let lieutenants = self.moment.correct_nodes().filter(|node| *node != commander);
        let decisions = lieutenants.filter_map(|node| Some((node, self.decision(node)?)));
        let Some((first_node, plan)) = decisions.clone().next() else {
            return "No loyal lieutenant holds a decision.".to_owned();
        };
        let name = self.name(plan);
        if let Some((other_node, other_plan)) = decisions.clone().find(|(_, other)| *other != plan)
        {
            let other_name = self.name(other_plan);
            return format!("n{first_node} decides {name}, but n{other_node} {other_name}.");
        }

        let deciders: Vec<u16> = decisions.map(|(node, _)| node).collect();
        let agreement = format!("{} {name}.", nodes_that(&deciders, ["decides", "decide"]));
        let commander_slot = self.state(commander).recent_orders.back().map_or(0, |line| line.slot);
        let is_commander_ahead = commander_slot > self.slot + USUAL_LEAD;
        if is_commander_ahead && self.moment.correct_nodes().any(|node| node == commander) {
            return format!("{agreement} The commander has gone on to order {commander_slot}.");
        }
        agreement
    }

    /// Lists the facts in a general's box on the screen.
    fn card(&self, node: u16) -> Vec<Fact> {
        let commander = self.generals.commander();
        if node == commander {
            let state = self.state(node);
            // If the screen follows an earlier order, show that order's number.
            let issued = state.last_issued.min(self.moment.instance().unwrap_or(u64::MAX));
            let stored = self.moment.stored(state.store.get(&CARD_KEY).copied());
            return vec![Fact::new("order no.", Cell::plain(issued)), stored];
        }

        let received = if self.generals.spec.signatures {
            self.signed_plan(node, 0)
        } else {
            self.oral_plan(node, commander)
        };
        vec![
            Fact::new("chose", self.card_cell(node, self.decision(node))),
            Fact::new("was told", self.card_cell(node, received)),
        ]
    }

    fn card_cell(&self, node: u16, plan: Option<Plan>) -> Cell {
        match plan {
            // A traitor's state says nothing about what it sends.
            Some(plan) if !self.is_traitor(node) => Cell::plain(self.name(plan)),
            _ => Cell::none(),
        }
    }

    /// Returns the value that enters a lieutenant's vote for `source`, or `None` if nothing has
    /// arrived from it.
    ///
    /// With more than one relay round, the lieutenants also relay each other's reports. Once n2 has
    /// decided, its value for n3 is then the majority of what n3 said, and of what the other
    /// lieutenants say that n3 said.
    fn oral_plan(&self, node: u16, source: u16) -> Option<Plan> {
        let received = self.received(node)?;
        let path = self.generals.shortest_path(source);
        let is_relayed = source != self.generals.commander();
        if is_relayed && self.generals.depth() > 1 && self.decision(node).is_some() {
            return Some(Plan::of(received.majority_order(&path, self.generals.viewpoint(node))));
        }
        received.has_path(&path).then(|| Plan::of(received.oral_order(&path)))
    }

    /// Returns one of the different signed orders that a lieutenant received, counting from 0.
    fn signed_plan(&self, node: u16, index: usize) -> Option<Plan> {
        self.received(node)?.signed().nth(index).map(Plan::of)
    }

    fn decision(&self, node: u16) -> Option<Plan> {
        let line = self.state(node).recent_orders.iter().rfind(|line| line.slot == self.slot)?;
        Some(Plan::of(line.order))
    }

    fn received(&self, node: u16) -> Option<&ReceivedOrders> {
        let state = self.state(node);
        state.decided_orders.get(self.slot).or_else(|| state.received_orders.get(&self.slot))
    }

    fn state(&self, node: u16) -> &State {
        self.states.state(node)
    }

    /// Returns whether a general is Byzantine now. One whose fault was healed is loyal again,
    /// because a general carries nothing over from one order to the next.
    fn is_traitor(&self, node: u16) -> bool {
        let address = Address::Node(node);
        (self.moment.is_byzantine)(address) && !(self.moment.is_healed)(address)
    }

    /// Returns a plan's display name, such as `attack`, `plan-2` or `retreat`.
    fn name(&self, plan: Plan) -> String {
        let order = match plan {
            Plan::Attack(order) => Some(order),
            Plan::Retreat => None,
        };
        self.moment.names.name_of(order_item(self.slot, order))
    }
}

/// Adds the names that lesson files for releases up to 0.4.0 expect. Orders to attack were `plan A`
/// and `plan B` while the table showed several, and otherwise `attack`.
fn with_former_names(mut column: Column, attacks: &[String]) -> Column {
    if differ(attacks) {
        return column.formerly_lettered("plan ", attacks.iter().cloned());
    }
    if let Some(only_attack) = attacks.first() {
        column
            .former_names
            .push(Rename { current: only_attack.clone(), former: "attack".to_owned() });
    }
    column
}
