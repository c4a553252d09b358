//! The hint for a latent fault: how to activate it.

use super::next_step_hint::Next;
use crate::faults::Target;
use crate::faults::classes::crash_recovery;
use crate::lab::what_if::trigger::Trigger;
use crate::sim::{Address, FaultId};
use crate::tui::input::action::Action;
use crate::tui::input::command::Command;
use crate::tui::input::keymap::Keymap;

/// What is known about how to activate a latent fault.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Advice {
    pub fault: FaultId,
    pub node: Address,
    /// What has activated it in a copy of the run.
    pub trigger: Option<Trigger>,
    /// Whether nothing is left to try.
    pub is_final: bool,
}

/// Returns the keys that activate a latent fault, and what they do.
pub(super) fn hint(advice: Advice, selected: &Target, keymap: &Keymap) -> Next {
    let Advice { fault, node, trigger, is_final } = advice;
    let next = |key, asks| Next { key, asks, hint: String::new() };
    let manual = |command| {
        let [toggle, own] = [Command::Manual, command].map(|own| keymap.in_lab().name(own));
        format!("{toggle} {own} {toggle}")
    };
    let (keys, action) = match trigger {
        None if is_final => {
            let text = "Reruns have found no way to activate it on this node.";
            return next(String::new(), format!("{fault} is latent. {text}"));
        }
        None => return next(String::new(), format!("{fault} is latent so far. Will it act?")),
        Some(Trigger::Wait) => {
            let text = format!("{fault} is latent, but will act by itself. Speed up to get there.");
            return next(keymap.key(Action::Faster), text);
        }
        Some(Trigger::Failover) => {
            let text =
                format!("{fault} is latent. To activate it, select the leader and crash it.");
            return next(keymap.key(Action::Class('1')), text);
        }
        Some(Trigger::Elect) => (manual(Command::TimeOut), "let # time out and lead"),
        Some(Trigger::Write) => (manual(Command::Write), "send # a write"),
        Some(Trigger::Read) => (manual(Command::Read), "send # a read"),
        Some(Trigger::Restart) => (
            format!("{} {}", keymap.key(Action::Class('2')), crash_recovery::DISK_KEPT.letter),
            "restart #",
        ),
    };
    let action = if *selected == Target::Node(node) {
        action.replace('#', &node.to_string())
    } else {
        format!("select {node} and {}", action.replace('#', "it"))
    };
    next(keys, format!("{fault} is latent. To activate it, {action}."))
}
