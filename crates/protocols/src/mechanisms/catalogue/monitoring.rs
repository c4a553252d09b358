//! Monitoring mechanisms outside the cluster: health checks, anomaly detection and ejection.

use crate::mechanisms::Mechanism;

const GRAY_FAILURE_PAPER: &str =
    "P. Huang et al., Gray failure: the Achilles' heel of cloud-scale systems, HotOS 2017";

/// The monitoring mechanisms.
pub static OBSERVERS: [Mechanism; 4] = [
    Mechanism {
        name: "deep health check",
        contains: "Gray failures on the request path: the check is a request that takes the same \
                   path.",
        does_not_contain: "Intermittent failures, if only consecutive ones count; broken links between \
                 clients and the node; wrong values.",
        costs: "A periodic request to each node.",
        source: GRAY_FAILURE_PAPER,
        switch: Some("deep_check"),
    },
    Mechanism {
        name: "synthetic transaction",
        contains: "Gray failures, and lost or corrupt data: the monitor writes a value through the \
                   node and reads it back.",
        does_not_contain: "Problems that affect only other keys, or only the clients' links.",
        costs: "A periodic write and read on each node, in the same log and store as client data.",
        source: GRAY_FAILURE_PAPER,
        switch: Some("synthetic"),
    },
    Mechanism {
        name: "anomaly detection",
        contains: "Any failure that clients see: their success rate and latency are compared with \
                   a baseline.",
        does_not_contain: "Problems that were there from the start, that grow slowly, or that too few \
                 clients notice.",
        costs: "A report of each attempt, and false alarms when load or roles change.",
        source: GRAY_FAILURE_PAPER,
        switch: Some("anomaly"),
    },
    Mechanism {
        name: "ejection",
        contains: "An unhealthy node: clients stop sending requests to it.",
        does_not_contain: "A leader that all other nodes redirect clients to, and anything that the monitor \
                 doesn't detect.",
        costs: "Less capacity, and a false alarm removes a healthy node. If more than half look \
                unhealthy, none is ejected.",
        source: "B. Beyer et al. (eds.), Site Reliability Engineering, 2016, on load balancing",
        switch: Some("ejection"),
    },
];

/// Returns the name of the mechanism that corresponds to a monitor's kind of health probe, or
/// `None` for a plain ping.
pub fn of_probe(probe: &str) -> Option<&'static str> {
    let name = match probe {
        "deep" => OBSERVERS[0].name,
        "synthetic" => OBSERVERS[1].name,
        "anomaly" => OBSERVERS[2].name,
        _ => return None,
    };
    Some(name)
}
