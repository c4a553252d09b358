//! Builds a service instance's status summary, utilisation figures and detailed report, for display
//! in the UI.

use super::state::{DependencyState, Phase, State};
use crate::protocols::mesh::{Mesh, ResolvedService};
use crate::sim::{NodeStatus, Pool, Report, Role, Utilisation};

pub(crate) fn node_status(s: &State) -> NodeStatus {
    NodeStatus { role: Role::Member, length: u64::from(s.busy), ..NodeStatus::default() }
}

pub(crate) fn utilisation(part: &ResolvedService, s: &State) -> Utilisation {
    let pool = |(line, index): (&DependencyState, usize)| Pool {
        taken: (u64::from(line.connections_in_use), u64::from(part.need(index).pool)),
        waiting: line.waiting.len() as u64,
        out: line.balancer.unhealthy().collect(),
    };
    Utilisation {
        workers: (u64::from(s.busy), u64::from(s.workers(part))),
        queue: (s.queue.len() as u64, u64::from(part.spec.queue)),
        pools: s.lines.iter().zip(0..).map(pool).collect(),
    }
}

pub(crate) fn node_report(mesh: &Mesh, part: &ResolvedService, s: &State) -> Report {
    let spec = &part.spec;
    let needed = || part.needs.iter().map(|index| &mesh.layout.parts[*index]);
    let each = |of: &dyn Fn(usize, &ResolvedService) -> Option<String>| {
        let descriptions: Vec<String> =
            needed().zip(0..).filter_map(|(part, at)| of(at, part)).collect();
        if descriptions.is_empty() { "0".to_owned() } else { descriptions.join(", ") }
    };
    let connections = each(&|at, part| {
        let (line, pool) = (&s.lines[at], spec.needs.0[at].1.pool);
        let waiting = match line.waiting.len() {
            0 => String::new(),
            waiting => format!(" ({waiting} waiting)"),
        };
        (line.connections_in_use > 0)
            .then(|| format!("{} of {pool} to {}{waiting}", line.connections_in_use, part.name))
    });
    let in_rotation = each(&|at, part| {
        Some(format!("{} of {} {}", s.lines[at].balancer.ready(), part.spec.copies, part.name))
    });
    let mut rows = vec![
        ("service", part.name.clone()),
        ("workers", format!("{} of {} busy", s.busy, s.workers(part))),
        ("queue", format!("{} of {}", s.queue.len(), spec.queue)),
    ];
    if !part.needs.is_empty() {
        rows.extend([("connections", connections), ("in rotation", in_rotation)]);
    }
    if let Some(keeps) = &spec.keeps {
        rows.push(("cache", format!("{} of {} keys", s.kept.entry_count, keeps.keys)));
    }
    if let Some(limit) = spec.max_connections {
        let (in_use, idle) = (s.connections.in_use, s.connections.idle_count());
        rows.push(("accepted", format!("{} of {limit} connections ({idle} idle)", in_use + idle)));
    }
    if spec.message_queue.is_some() {
        rows.push(("backlog", s.backlog.len().to_string()));
    }
    if s.liveness.restarts > 0 {
        rows.push(("restarts", s.liveness.restarts.to_string()));
    }
    match s.phase {
        Phase::Running => {}
        Phase::Starting => rows.push(("process", "starting".to_owned())),
        Phase::Standby => rows.push(("process", "on standby".to_owned())),
    }
    Report { glance: node_status(s), rows, ..Report::default() }
}
