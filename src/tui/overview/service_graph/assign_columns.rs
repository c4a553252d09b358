//! Assigns the nodes of a call graph to columns and orders each column.
//!
//! `ascii-dag` breaks cycles, ranks the nodes and reduces crossings. Its router is not used,
//! because it merges the edges of different callers, which hides whose calls fail.

use ascii_dag::{Graph, LayoutConfig};

/// A group of call edges that is drawn as one branching line (a "net", as in circuit routing). All
/// calls from one node to nodes on its right form one net. A call that closes a cycle forms a net
/// of its own.
#[derive(Clone, Debug)]
pub(super) struct Net {
    /// The graph node at the left end of this branching line. All branches start there.
    pub node: usize,
    pub branches: Vec<Branch>,
}

/// One edge of a net.
#[derive(Clone, Copy, Debug)]
pub(super) struct Branch {
    /// The index in `Layers::edges`.
    pub edge: usize,
    /// The graph node at the edge's right end.
    pub end: usize,
}

impl Net {
    fn has_edge(&self, edge: usize) -> bool {
        self.branches.iter().any(|branch| branch.edge == edge)
    }

    fn ends_at(&self, node: usize) -> bool {
        self.branches.iter().any(|branch| branch.end == node)
    }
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
    pub(crate) fn new(count: usize, edges: Vec<(usize, usize)>) -> Layers {
        let mut graph = Graph::new();
        for node in 0..count {
            graph.add_node(node, "");
        }
        // Self-loops are left out, so `graph` numbers the edges differently. This maps its numbers
        // to indices in `edges`.
        let mut edge_indices = Vec::new();
        for (index, &(caller, callee)) in edges.iter().enumerate() {
            if caller != callee {
                graph.add_edge(caller, callee, None);
                edge_indices.push(index);
            }
        }

        // An edge gets a dummy node, which has an `edge_index`, in each column that it passes
        // through.
        let mut config = LayoutConfig::quality();
        config.include_dummy_nodes = true;
        let layout = graph.compute_layout_with_config(&config);
        let mut nodes = layout.nodes().to_vec();
        // `ascii-dag` lays the graph out from top to bottom. Its `level` becomes our column, and
        // its `x` the order within that column.
        nodes.sort_by_key(|node| (node.level, node.x));

        let mut column_of = vec![0; count];
        for node in nodes.iter().filter(|node| node.edge_index.is_none()) {
            column_of[node.id] = node.level;
        }
        let nets = group_into_nets(&edges, &column_of);

        let column_count = column_of.iter().max().map_or(0, |last| last + 1);
        let mut columns = vec![Vec::new(); column_count];
        for node in nodes {
            let edge = node.edge_index.map(|number| edge_indices[number]);
            let net = edge.and_then(|edge| nets.iter().position(|net| net.has_edge(edge)));
            let item = net.map_or(ColumnItem::Node(node.id), ColumnItem::PassThrough);
            // The edges of one net share one row.
            if !columns[node.level].contains(&item) {
                columns[node.level].push(item);
            }
        }
        Layers { columns, column_of, nets, edges }
    }

    /// Returns whether the line with index `net` is a self-loop: a service that calls itself.
    pub(crate) fn is_loop(&self, net: usize) -> bool {
        self.nets[net].branches[0].end == self.nets[net].node
    }

    /// Returns the indices in `nets` of the lines that enter `item` from the left.
    pub(crate) fn entering(&self, item: ColumnItem) -> Vec<usize> {
        let node = match item {
            ColumnItem::PassThrough(net) => return vec![net],
            ColumnItem::Node(node) => node,
        };
        (0..self.nets.len())
            .filter(|&net| self.nets[net].ends_at(node) && !self.is_loop(net))
            .collect()
    }

    /// Returns the indices in `nets` of the lines that leave `item` on its right side. A self-loop
    /// is listed twice, because both of its ends are on that side.
    pub(crate) fn leaving(&self, item: ColumnItem) -> Vec<usize> {
        let node = match item {
            ColumnItem::PassThrough(net) => return vec![net],
            ColumnItem::Node(node) => node,
        };
        let nets = (0..self.nets.len()).filter(|&net| self.nets[net].node == node);
        nets.flat_map(|net| if self.is_loop(net) { vec![net, net] } else { vec![net] }).collect()
    }
}

fn group_into_nets(edges: &[(usize, usize)], column_of: &[usize]) -> Vec<Net> {
    // Start with one net for each node's calls to the right.
    let mut nets: Vec<Net> =
        (0..column_of.len()).map(|node| Net { node, branches: Vec::new() }).collect();
    for (edge, &(caller, callee)) in edges.iter().enumerate() {
        if column_of[caller] < column_of[callee] {
            nets[caller].branches.push(Branch { edge, end: callee });
        } else {
            // This call closes a cycle, so the callee is at its left end.
            nets.push(Net { node: callee, branches: vec![Branch { edge, end: caller }] });
        }
    }
    nets.retain(|net| !net.branches.is_empty());
    nets
}
