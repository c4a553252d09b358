//! Assigns the nodes of a call graph to columns and orders each column.
//!
//! `ascii-dag` breaks cycles, ranks the nodes and reduces crossings. Its router is not used,
//! because it merges the edges of different callers, which hides whose calls fail.

use ascii_dag::{Graph, LayoutConfig};

use crate::sim::collections::Sort;

/// A group of call edges that is drawn as one branching line (a "net", as in circuit routing). All
/// calls from one node to nodes on its right form one net. A call that closes a cycle forms a net
/// of its own.
#[derive(Clone, Debug)]
pub(super) struct Net {
    /// The graph node at the left end of this branching line. All branches start there.
    pub node: usize,
    /// The branches of the line, as (edge index, graph node at the edge's right end).
    pub branches: Vec<(usize, usize)>,
}

/// An item in a column of the graph layout: a node, or a line that passes through the column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ColumnItem {
    Node(usize),
    /// A row reserved for a line that passes through the column. Holds the line's index in
    /// `Layers::nets`.
    PassThrough(usize),
}

/// A graph in columns, with callers to the left of their dependencies.
#[derive(Clone, Debug)]
pub(super) struct Layers {
    /// The nodes and pass-through lines in each column, from top to bottom.
    pub columns: Vec<Vec<ColumnItem>>,
    /// The column index of each graph node.
    pub column_of: Vec<usize>,
    pub nets: Vec<Net>,
    /// The caller and the callee of each edge.
    pub edges: Vec<(usize, usize)>,
}

impl Layers {
    /// Assigns the graph nodes `0..count` to columns. Cycles are broken so that lower-numbered
    /// nodes stay on the left.
    pub fn new(count: usize, edges: Vec<(usize, usize)>) -> Layers {
        let mut graph = Graph::new();
        for node in 0..count {
            graph.add_node(node, "");
        }
        let ranked: Vec<usize> = (0..edges.len()).filter(|e| edges[*e].0 != edges[*e].1).collect();
        for edge in &ranked {
            graph.add_edge(edges[*edge].0, edges[*edge].1, None);
        }
        let mut config = LayoutConfig::quality();
        config.include_dummy_nodes = true;
        let layout = graph.compute_layout_with_config(&config);
        let mut column_of = vec![0; count];
        let mut nodes = layout.nodes().to_vec();
        nodes.order_by_key(|node| (node.level, node.x));
        for node in nodes.iter().filter(|node| node.edge_index.is_none()) {
            column_of[node.id] = node.level;
        }
        let nets = nets(&edges, &column_of);
        let mut columns = vec![Vec::new(); column_of.iter().max().map_or(0, |last| last + 1)];
        for node in nodes {
            let has = |net: &Net, edge: usize| net.branches.iter().any(|it| it.0 == ranked[edge]);
            let net = node.edge_index.and_then(|edge| nets.iter().position(|net| has(net, edge)));
            let slot = net.map_or(ColumnItem::Node(node.id), ColumnItem::PassThrough);
            if !columns[node.level].contains(&slot) {
                columns[node.level].push(slot);
            }
        }
        Layers { columns, column_of, nets, edges }
    }

    /// Returns whether the line with index `net` is a self-loop: a service that calls itself.
    pub fn is_loop(&self, net: usize) -> bool {
        self.nets[net].branches[0].1 == self.nets[net].node
    }

    /// Returns the indices in `nets` of the lines that enter `slot` from the left.
    pub fn entering(&self, slot: ColumnItem) -> Vec<usize> {
        let node = match slot {
            ColumnItem::PassThrough(net) => return vec![net],
            ColumnItem::Node(node) => node,
        };
        let ends_here = |net: &usize| self.nets[*net].branches.iter().any(|(_, end)| *end == node);
        (0..self.nets.len()).filter(ends_here).filter(|net| !self.is_loop(*net)).collect()
    }

    /// Returns the indices in `nets` of the lines that leave `slot` on its right side. A self-loop
    /// is listed twice, because both of its ends are on that side.
    pub fn leaving(&self, slot: ColumnItem) -> Vec<usize> {
        let node = match slot {
            ColumnItem::PassThrough(net) => return vec![net],
            ColumnItem::Node(node) => node,
        };
        let nets = (0..self.nets.len()).filter(|net| self.nets[*net].node == node);
        nets.flat_map(|net| vec![net; 1 + usize::from(self.is_loop(net))]).collect()
    }
}

fn nets(edges: &[(usize, usize)], column_of: &[usize]) -> Vec<Net> {
    let forward = |node| Net { node, branches: Vec::new() };
    let mut nets: Vec<Net> = (0..column_of.len()).map(forward).collect();
    for (edge, &(caller, callee)) in edges.iter().enumerate() {
        if column_of[caller] < column_of[callee] {
            nets[caller].branches.push((edge, callee));
        } else {
            nets.push(Net { node: callee, branches: vec![(edge, caller)] });
        }
    }
    nets.retain(|net| !net.branches.is_empty());
    nets
}
