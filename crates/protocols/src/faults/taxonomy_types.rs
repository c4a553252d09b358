//! Types that describe the fault taxonomy: classes, variants and their documentation.

use std::fmt;

use super::spec::FaultSpec;
use crate::faults::target::Target;

/// The kind of target that a fault variant applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TargetKind {
    /// The fault targets a single node.
    Node,
    /// The fault targets one direction of the links between a node and its peers.
    Link,
    /// The fault targets several nodes at once.
    Group,
    /// The fault targets all clients, regardless of which node the user has selected.
    Clients,
}

/// A failure class, such as crash-stop or omission. Each is selected with a digit key and defined
/// in a file in `classes/`.
#[derive(Debug)]
pub struct Class {
    /// The standard name of the class.
    pub name: &'static str,
    /// The digit key that selects the class, which is also its position in the taxonomy.
    pub digit: char,
    /// A one-line description of the failure class.
    pub summary: &'static str,
    /// The kinds of fault in this class. The first is the default, which the user selects by
    /// pressing the class's keyboard shortcut twice.
    pub variants: &'static [Variant],
}

/// A specific kind of fault within a class.
#[derive(Debug)]
pub struct Variant {
    /// The keyboard shortcut that selects this fault variant once its class is selected.
    pub letter: char,
    /// The identifier of this fault variant, unique across all classes.
    pub name: &'static str,
    /// A short description of the fault.
    pub summary: &'static str,
    /// Text that describes the state or messages that the fault destroys.
    pub lost: &'static str,
    /// Text that describes the state or guarantees that the fault leaves intact.
    pub preserves: &'static str,
    /// Text that describes the symptoms that other nodes observe, and which faults look the same.
    pub observed: &'static str,
    /// Text that describes how the fault ends.
    pub heals: &'static str,
    /// The kinds of target that the fault can be injected into.
    pub target_kinds: &'static [TargetKind],
    /// Citation of the paper that describes this kind of fault.
    pub source: &'static str,
    /// Builds the default fault of this variant, given a target and the cluster size.
    pub make: fn(&Target, u16) -> FaultSpec,
}

impl fmt::Display for Class {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name)
    }
}

/// Citation of the paper from which most fault variants take their names.
pub(super) const CRISTIAN_CITATION: &str =
    "F. Cristian, Understanding fault-tolerant distributed systems, CACM 34(2), 1991";
