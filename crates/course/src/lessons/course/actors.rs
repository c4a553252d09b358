//! Makes the *actors* of a lesson's picture: the box of each node, client or service that a step
//! lists in its `cast`.
//!
//! In a lesson on an incident, a box may also be a *place* on the incident's map. Its values are
//! *gauges*, which are read from the `Day`: the incident's run so far.

use faultlab_lab::Session;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use faultlab_protocols::protocols::common::diagram::Cell;
use faultlab_sim::Address;

use super::format::{Member, Part, Step};
use super::parts::Reader;
use super::picture::{Actor, Day, Line, Row, Scene};
use super::services::Graph;
use super::tolerance;
use super::values::Values;

const GAUGE_WIDTH: usize = 4;

fn gauge_line(day: &Day, label: &str, gauge: &str) -> Line {
    let text = day.gauge(gauge).unwrap_or_default();
    // Reserve room for the widest reading, such as `12 of 12`.
    let width = match text.split_once(" of ") {
        Some((_, total)) => 2 * total.len() + " of ".len(),
        None => GAUGE_WIDTH,
    };
    Line { values: Values::Measure, ..Line::new(label, label, Cell::plain(text), width) }
}

/// Makes the actor for a place of an incident. Without an incident, it has no gauges.
fn place_actor(day: Option<&Day>, name: &str, gauges: &[(String, String)]) -> Actor {
    let lines = match day {
        Some(day) => gauges.iter().map(|(label, gauge)| gauge_line(day, label, gauge)).collect(),
        None => Vec::new(),
    };
    Actor::new(name, lines)
}

/// Makes the actor for a node or a client, unless the run has no such node.
fn process_actor(reader: &Reader<'_>, id: &str, parts: &[Part]) -> Option<Actor> {
    let address = id.parse().ok().filter(|address| reader.has(*address))?;
    let lines = reader.lines(Some(address), parts);
    Some(Actor { state: reader.state(address), ..Actor::new(id, lines) })
}

/// Makes the actors of a step's cast.
pub(super) fn read_actors(
    session: &Session,
    step: &Step,
    reader: &Reader<'_>,
    day: Option<&Day>,
    graph: Option<&Graph<'_>>,
) -> Vec<Actor> {
    let mut actors = Vec::new();
    for member in &step.cast {
        match member {
            Member::Client(id, parts) | Member::Node(id, parts) => {
                actors.extend(process_actor(reader, id, parts));
            }
            Member::Nodes(ids, parts) => {
                actors.extend(ids.iter().filter_map(|id| process_actor(reader, id, parts)));
            }
            Member::All(parts) => {
                for node in (1..=session.scenario().nodes).map(Address::Node) {
                    actors.extend(process_actor(reader, &node.to_string(), parts));
                }
            }
            Member::Services(names, parts) => {
                if let Some(graph) = graph {
                    actors.extend(names.iter().map(|name| graph.actor(name, parts)));
                }
            }
            Member::Tolerance { of, against, beyond } => {
                for (protocol, assumes) in of {
                    actors.extend(tolerance::actor(
                        protocol,
                        assumes,
                        against,
                        *beyond,
                        &step.names,
                    ));
                }
            }
            Member::Unseen(id) => actors.push(Actor::new(id, Vec::new())),
            Member::Store(parts) => actors.push(Actor::new("store", reader.lines(None, parts))),
            Member::Clients(parts) => actors.push(Actor::new("clients", reader.lines(None, parts))),
            Member::Place(name, gauges) => actors.push(place_actor(day, name, gauges)),
            _ => {}
        }
    }

    add_partitions(reader, &mut actors);
    add_layout(step, reader, &mut actors);
    actors
}

/// Notes each node's side of a partition, and whether one separates it from the actor before it.
fn add_partitions(reader: &Reader<'_>, actors: &mut [Actor]) {
    let nodes: Vec<Option<Address>> = actors.iter().map(Actor::node).collect();
    for (index, actor) in actors.iter_mut().enumerate() {
        let Some(node) = nodes[index] else { continue };
        // A side is identified by the first actor that the node is not partitioned from.
        actor.side =
            nodes.iter().position(|other| other.is_some_and(|other| !reader.is_cut(node, other)));
        if let Some(Some(previous)) = nodes[..index].last() {
            actor.is_walled = reader.is_cut(*previous, node);
        }
    }
}

/// Gives each actor the position, the zone and the name that the step asks for.
fn add_layout(step: &Step, reader: &Reader<'_>, actors: &mut [Actor]) {
    let has_zones = step.cast.contains(&Member::Zones);
    for actor in actors {
        actor.seat = step.seat(&actor.id);
        if has_zones && let Some(node) = actor.node() {
            actor.zone = Some(reader.world.locations[node.index()].zone.clone());
        }
        if let Some(name) = step.names.get(&actor.id) {
            actor.name.clone_from(name);
        }
    }
}

/// Adds a row for each link between two places of an incident.
pub(super) fn add_links(step: &Step, scene: &mut Scene) {
    let Some(Day { run }) = &scene.day else { return };
    let mut places_before = 0;
    for member in &step.cast {
        match member {
            Member::Place(..) => places_before += 1,
            // A link joins the place before it in the cast to the place after it, so it needs an
            // actor on each side.
            Member::Link(label, gauge) if (1..scene.actors.len()).contains(&places_before) => {
                let is_broken = run.value(gauge, run.current_sample()) <= 0.0;
                let to = vec![(places_before, is_broken.then_some(DropPoint::Link))];
                scene.rows.get_or_insert_default().push(Row::new(
                    places_before - 1,
                    to,
                    label.clone(),
                ));
            }
            _ => {}
        }
    }
}
