//! Describes predicates in English.

use std::fmt;

use faultlab_lab::text::fault_descriptions::names;
use faultlab_support::english;
use itertools::Itertools;

use super::predicate::{Calls, NodeRef, Predicate};

impl fmt::Display for NodeRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NodeRef::Anybody => f.write_str("a node"),
            NodeRef::Node(node) => write!(f, "{node}"),
            NodeRef::Nodes(nodes) => f.write_str(&names(nodes, nodes.len())),
            NodeRef::Same(name) => write!(f, "the node of `{name}`"),
            NodeRef::Leader => f.write_str("the leader"),
            NodeRef::Follower => f.write_str("a follower"),
        }
    }
}

impl fmt::Display for Predicate {
    /// Formats the predicate as an English clause.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Predicate::Found(name) => write!(f, "`{name}` does not hold"),
            Predicate::Cleared(name) => write!(f, "`{name}` holds again"),
            Predicate::Fails => f.write_str("a client sees a failure"),
            Predicate::Stage { fault, is } => write!(f, "F{fault} is {}", is.stage().name()),
            Predicate::Fault { is, stage, on } => {
                write!(f, "there is the fault `{is}` on {on}")?;
                if let Some(status) = stage {
                    write!(f, ", {}", status.stage().name())?;
                }
                Ok(())
            }
            Predicate::NodeState { who, is } => write!(f, "{who} is {}", is.process_state().name()),
            Predicate::Leads(who) => write!(f, "{who} is the leader"),
            Predicate::Returned(who) => write!(f, "{who} restarted"),
            Predicate::Forgot(who) => write!(f, "the disk of {who} lost writes"),
            Predicate::Appended(who) => write!(f, "{who} appended an entry to its log"),
            Predicate::Contained { by, at } => write!(f, "`{by}` contained an error at {at}"),
            Predicate::Decided(slots) => write!(f, "log entry {slots} is committed"),
            Predicate::Answered { what, times, slower } => {
                let noun = match what {
                    Calls::Any => "request",
                    Calls::Read => "read",
                    Calls::Write => "write",
                };
                write!(f, "{} completed", english::count(*times, noun))?;
                if let Some(latency) = slower {
                    write!(f, " after more than {latency}")?;
                }
                Ok(())
            }
            Predicate::Slowest => f.write_str("a request completed"),
            Predicate::Received { from, by } => write!(f, "{by} received a message from {from}"),
            Predicate::Abandoned => f.write_str("a request failed"),
            Predicate::HealthReported { node, healthy } => {
                let health = if *healthy { "healthy" } else { "unhealthy" };
                write!(f, "a monitor reports {node} as {health}")
            }
            Predicate::Passed(span) => write!(f, "{span} passed"),
            Predicate::All(parts) => f.write_str(&parts.iter().join(" and ")),
            Predicate::Any(parts) => f.write_str(&parts.iter().join(" or ")),
            Predicate::Not(part) => write!(f, "not: {part}"),
            Predicate::Event(name) => write!(f, "the event `{name}`"),
            Predicate::After(name, part) => write!(f, "after `{name}`, {part}"),
            Predicate::In(name, part) => write!(f, "in the run `{name}`, {part}"),
            Predicate::Diverged => f.write_str("the runs diverge"),
        }
    }
}
