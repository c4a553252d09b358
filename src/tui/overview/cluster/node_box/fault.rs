//! Chooses the fault that a node's box (`Card`) names in its bottom border, and how to word it.

use faultlab_lab::Fault;
use faultlab_lab::assessment::FaultEffect;
use faultlab_lab::text::fault_descriptions;
use faultlab_protocols::faults::{self, FaultSpec};
use faultlab_sim::NodeSnapshot;
use unicode_width::UnicodeWidthStr;

use super::super::unhealed_faults;
use super::{NodeCards, PADDING, first_fitting};
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

/// An unhealed fault that affects a node.
#[derive(Clone, Copy)]
pub(super) enum NodeFault<'a> {
    /// A fault of the node itself.
    Own(&'a FaultSpec),
    /// A fault that adds client requests, and damages no node.
    ExtraLoad(&'a FaultSpec),
}

impl<'a> NodeFault<'a> {
    pub(crate) const fn spec(self) -> &'a FaultSpec {
        match self {
            NodeFault::Own(spec) | NodeFault::ExtraLoad(spec) => spec,
        }
    }
}

impl<'a> NodeCards<'a> {
    /// Returns a node's newest unhealed fault. Extra load counts only if the node has no fault of
    /// its own, and is the leader, has several queued events or is the load's target.
    pub(super) fn fault(&self, node: &NodeSnapshot) -> Option<NodeFault<'a>> {
        let targets_node = |fault: &Fault| {
            self.run.session.targets_of(fault.id).unwrap_or_default().contains(&node.address)
        };
        let own = unhealed_faults(self.run)
            .rfind(|fault| targets_node(fault) && !is_extra_load(&fault.spec));
        let fault = if let Some(own) = own {
            NodeFault::Own(&own.spec)
        } else {
            let is_loaded = node.inbox > 1 || self.is_leader(node);
            let load = unhealed_faults(self.run)
                .rfind(|fault| is_extra_load(&fault.spec) && (is_loaded || targets_node(fault)))?;
            NodeFault::ExtraLoad(&load.spec)
        };

        // A line of a script, such as `drop Accept n1 -> n3`, is stored as a link fault, but does
        // not make the node faulty.
        let is_script_step = fault.spec().script_step().is_some();
        if is_script_step { None } else { Some(fault) }
    }

    /// Returns whether a node has a fault of its own.
    pub(super) fn is_faulty(&self, node: &NodeSnapshot) -> bool {
        matches!(self.fault(node), Some(NodeFault::Own(_)))
    }

    /// Returns the fault to name in the bottom border of a node's card in the ring of nodes.
    pub(super) fn fault_in_border(
        &self,
        node: &NodeSnapshot,
        is_ring_compact: bool,
    ) -> Option<NodeFault<'a>> {
        let fault = self.fault(node)?;
        let is_named_here = match fault {
            NodeFault::Own(_) => true,
            // Extra load is normally named in the border of the clients' card. In a compact ring
            // their card has no border, so the leader's card names the load instead.
            NodeFault::ExtraLoad(_) => is_ring_compact && self.is_leader(node),
        };
        is_named_here.then_some(fault)
    }
}

/// How a node's fault is named. A fault has a *class*, and a more specific *variant* of that class.
#[derive(Default)]
pub(super) struct FaultLabel {
    /// Alternative texts for the bottom border, in order of preference.
    pub wordings: Vec<String>,
    /// A line that names the fault's variant, if the border only has room for its class.
    pub variant_line: Option<Spans>,
}

impl FaultLabel {
    /// Names a fault for a card whose lines have `room` columns. Without a fault, the label is
    /// empty.
    pub(crate) fn new(fault: Option<NodeFault<'_>>, room: usize) -> FaultLabel {
        let Some(spec) = fault.map(NodeFault::spec) else { return FaultLabel::default() };
        let full_name = fault_descriptions::fault_name(spec);
        let class = faults::class(spec).title();
        let short_variant = fault_descriptions::short_name(spec);
        let class_and_variant = format!("{class}: {short_variant}");

        let border_room = room + PADDING;
        let only_class_fits = full_name.width().min(class_and_variant.width()) > border_room
            && class.width() <= border_room;
        let variant_line = if only_class_fits {
            let variant = faults::variant(spec).title();
            first_fitting(&[variant, short_variant], border_room, StyleRole::Active)
        } else {
            None
        };
        let wordings =
            vec![full_name, class_and_variant, class.to_owned(), short_variant.to_owned()];
        FaultLabel { wordings, variant_line }
    }
}

fn is_extra_load(spec: &FaultSpec) -> bool {
    FaultEffect::from_fault(spec) == FaultEffect::ExtraLoad
}
