//! The three phases of one request, or a view change, as each replica sees them.

use std::collections::BTreeSet;

use super::Pbft;
use super::facts::digest_item;
use super::message::{Digest, Phase};
use super::state::State;
use crate::protocols::common::diagram::{
    CARD_KEY, Cell, Column, Diagram, Fact, Moment, Tone, differ, nodes_that,
};
use crate::protocols::common::topic::Topic;
use crate::sim::ProcessState;

/// A replica that lacks fewer requests may only be waiting for messages in flight.
const LAG_MIN: u64 = 3;

/// Returns the view and the request that a replica has accepted for a sequence number.
fn accepted(state: &State, seq: u64) -> Option<(u64, Digest)> {
    let slot = state.slots.get(&seq)?;
    let orders = slot.phase(Phase::PrePrepare).map(|(_, it)| (it.value().view, it.value().digest));
    slot.decided.as_ref().map(|it| (it.view, it.digest())).or_else(|| orders.max())
}

/// Counts a replica's votes that match what it has accepted. The pre-prepare is the primary's
/// prepare.
fn votes(pbft: &Pbft, state: &State, seq: u64, phase: Phase) -> Option<usize> {
    let (slot, (view, digest)) = (state.slots.get(&seq)?, accepted(state, seq)?);
    let primary = (phase == Phase::Prepare).then(|| pbft.primary(view));
    let matching = slot.phase(phase).filter(|(by, vote)| {
        (vote.value().view, vote.value().digest) == (view, digest) && Some(*by) != primary
    });
    let certified = slot.decided.as_ref().filter(|_| phase == Phase::Commit);
    let count = matching.count() + usize::from(primary.is_some());
    Some(count.max(certified.map_or(0, |it| it.commits.len())))
}

/// Says how far a replica is with a request.
fn activity(pbft: &Pbft, state: &State, seq: u64) -> &'static str {
    match votes(pbft, state, seq, Phase::Prepare) {
        _ if !state.active => "changing view",
        _ if state.executed >= seq => "done",

        None => "awaits a request",
        Some(prepares) if prepares < pbft.quorum() => "awaits prepares",
        Some(_) => "awaits commits",
    }
}

/// Fills in a card, about the followed request or else the next that the replica must execute.
fn facts(moment: &Moment<'_>, pbft: &Pbft, state: &State, followed: Option<u64>) -> Vec<Fact> {
    let seq = followed.unwrap_or(state.executed + 1);

    vec![
        Fact::new("executed", Cell::plain(state.executed)),
        Fact::new("", Cell::plain(activity(pbft, state, seq))),
        moment.stored(state.store.read(CARD_KEY)),
    ]
}

/// Shows each replica's count of view-change messages. The columns are as wide as those of a
/// request, so that the cards beside them stay in place.
fn view_change(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Pbft>()?;
    let (pbft, quorum) = (states.protocol(), states.protocol().quorum());
    let (view, is_active) =
        moment.correct().map(|it| (states.state(it).view, states.state(it).active)).max()?;
    let cells = |node: u16| {
        let state = states.state(node);
        let asking = state.changes.values().filter(|it| it.value().view == view).count();
        let proven = state.new_view.as_ref().filter(|it| it.value().view == view);
        vec![
            Cell::plain(state.view),
            Cell::votes(proven.map_or(asking, |it| it.value().changes.len()), quorum),
            proven.map_or_else(Cell::none, |_| Cell::of(Tone::Good, "yes")),
            if state.active {
                Cell::plain(format!("n{}", pbft.primary(state.view)))
            } else {
                Cell::none()
            },
        ]
    };
    let columns = ["view", "ViewChanges", "NewView", "led by"].map(|it| Column::new(it, 3));
    let primary = pbft.primary(view);
    let members: Vec<u16> = moment.correct().filter(|it| states.state(*it).view == view).collect();
    let caption = if is_active && moment.life(primary) == ProcessState::Down {
        format!("The replicas are still in view {view}, whose primary n{primary} has crashed.")
    } else if is_active {
        format!("n{primary} is the primary of view {view}.")
    } else {
        format!(
            "{} for view {view} under n{primary}. A view change needs {quorum}.",
            nodes_that(&members, ["asks", "ask"])
        )
    };
    Some(Diagram {
        frontier: None,
        topic: Some(Topic::Election),
        title: "The view change".to_owned(),
        body: moment.table(columns.into(), cells),
        caption,
        cards: moment.cards(|node| facts(moment, pbft, states.state(node), None)),
        rule: format!(
            "A backup that times out asks for the next view. Its primary starts it once {quorum} have asked."
        ),
    })
}

fn caption(moment: &Moment<'_>, seq: u64) -> Option<String> {
    let states = moment.states::<Pbft>()?;
    let (pbft, replicas) = (states.protocol(), moment.correct().map(|it| (it, states.state(it))));
    let (view, is_active) = replicas.clone().map(|(_, it)| (it.view, it.active)).max()?;
    let those = |holds: &dyn Fn(&State) -> bool| -> Vec<u16> {
        replicas.clone().filter(|(_, state)| holds(state)).map(|(node, _)| node).collect()
    };
    let orders = replicas.clone().filter_map(|(_, state)| accepted(state, seq));
    let has_conflict = differ(orders.filter(|it| it.0 == view));
    let (primary, executed) = (pbft.primary(view), those(&|state| state.executed >= seq));
    let results = executed.iter().filter_map(|node| accepted(states.state(*node), seq));
    let progress = match &executed[..] {
        nodes if differ(results.map(|(_, digest)| digest)) => {
            format!("{} executed different requests.", nodes_that(nodes, ["has", "have"]))
        }
        [] => format!("No correct replica has executed request {seq}."),
        nodes => format!("{} executed request {seq}.", nodes_that(nodes, ["has", "have"])),
    };
    Some(if has_conflict {
        format!("The primary n{primary} sent conflicting pre-prepares. {progress}")
    } else if is_active {
        progress
    } else {
        let asking = nodes_that(&those(&|state| state.view == view), ["asks", "ask"]);
        format!("{asking} for view {view} under n{primary}. A view change needs {}.", pbft.quorum())
    })
}

pub(super) fn diagram(moment: &Moment<'_>) -> Option<Diagram> {
    let states = moment.states::<Pbft>()?;
    let (pbft, replicas) = (states.protocol(), moment.correct().map(|node| states.state(node)));
    let (quorum, executed) = (pbft.quorum(), replicas.clone().map(|it| it.executed).max()?);
    let is_changing = replicas.clone().filter(|it| !it.active).count() >= pbft.weak();
    if moment
        .topic()
        .is_some_and(|it| it == Topic::Election || is_changing && moment.instance().is_none())
    {
        return view_change(moment);
    }
    let has_next = replicas.clone().any(|state| accepted(state, executed + 1).is_some());
    // A replica that was sent another request than the others is stuck on it, so show that one.
    let is_disputed =
        |seq: &u64| differ(replicas.clone().filter_map(|state| Some(accepted(state, *seq)?.1)));
    let awaited: BTreeSet<u64> = replicas.clone().map(|state| state.executed + 1).collect();
    let newest = (executed + u64::from(has_next)).max(1);
    // A checkpoint discards the votes.
    let followed = moment.instance().filter(|seq| replicas.clone().all(|it| it.low() < *seq));
    let seq = followed.or_else(|| awaited.into_iter().find(is_disputed)).unwrap_or(newest);
    let orders =
        moment.correct().chain(moment.all()).filter_map(|it| accepted(states.state(it), seq));
    let name = |digest: Digest| moment.names.of(digest_item(digest));
    // An order of an earlier view has been replaced, which is no conflict.
    let first_of = |view: u64| orders.clone().find(|it| it.0 == view);
    let cells = |node: u16| {
        let state = states.state(node);
        let order = accepted(state, seq).map(|order| {
            let tone = if first_of(order.0) == Some(order) { Tone::Plain } else { Tone::Bad };
            Cell::of(tone, name(order.1))
        });
        let tally = |phase| votes(pbft, state, seq, phase).map(|have| Cell::votes(have, quorum));
        let view = if state.active { "" } else { "wants " };
        let done = if state.executed >= seq { Tone::Good } else { Tone::Plain };
        [
            Some(Cell::plain(format!("{view}{}", state.view))),
            order,
            tally(Phase::Prepare),
            tally(Phase::Commit),
            Some(Cell::of(done, state.executed)),
        ]
        .map(|cell| cell.unwrap_or_else(Cell::none))
        .into()
    };

    let columns = vec![
        Column::optional("view", 2).showing(&["#", "wants #"]),
        Column::new("pre-prepare", 1)
            .showing(&["$", "read-#", "null"])
            .formerly_lettered("", orders.clone().map(|it| name(it.1))),
        Column::new("prepare", 3),
        Column::new("commit", 3),
        Column { is_on_card: true, ..Column::optional("executed", 4) },
    ];
    Some(Diagram {
        frontier: moment.frontier(None, "request", |node| {
            Some(executed.saturating_sub(states.state(node).executed))
                .filter(|it| *it >= LAG_MIN)
                .unwrap_or(0)
        }),
        topic: Some(Topic::Instance("request", seq)),
        title: format!("The three phases of request {seq}"),
        body: moment.table(columns, cells),
        caption: caption(moment, seq)?,
        cards: moment.cards(|node| facts(moment, pbft, states.state(node), followed)),
        rule: format!(
            "The primary proposes a request. A replica executes after {quorum} matching prepares and \
             {quorum} commits."
        ),
    })
}
