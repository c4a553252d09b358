//! The footer's suggestion for a latent fault, which is one that has had no effect yet: the keys
//! that would activate it.

use faultlab_lab::what_if::trigger::Trigger;
use faultlab_protocols::faults::Target;
use faultlab_protocols::faults::classes::crash_recovery;
use faultlab_sim::{Address, FaultId};

use super::next_step_hint::Next;
use super::{CRASH_RECOVERY_DIGIT, CRASH_STOP_DIGIT};
use crate::tui::input::command::Command;
use crate::tui::input::keymap::Keymap;

/// What is known about how to activate a latent fault.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Advice {
    pub fault: FaultId,
    /// The node that has the fault.
    pub node: Address,
    /// The action that activated the fault in a copy of the run.
    pub trigger: Option<Trigger>,
    /// Whether the search for a trigger has finished.
    pub is_final: bool,
}

/// Returns the keys that activate a latent fault, and what they do.
pub(super) fn hint(advice: Advice, selected: &Target, keymap: &Keymap) -> Next {
    let Advice { fault, node, trigger, is_final } = advice;
    let Some(trigger) = trigger else {
        return Next::without_keys(if is_final {
            format!("{fault} is latent. Reruns have found no way to activate it on this node.")
        } else {
            format!("{fault} is latent so far. Will it act?")
        });
    };

    // In an instruction, `#` is a placeholder for the faulty node.
    let (keys, instruction) = match trigger {
        Trigger::Wait => {
            let text = format!("{fault} is latent, but will act by itself. Speed up to get there.");
            return Next::new(keymap.key(Command::Faster), text);
        }
        Trigger::Failover => {
            let text =
                format!("{fault} is latent. To activate it, select the leader and crash it.");
            return Next::new(keymap.key(Command::Class(CRASH_STOP_DIGIT)), text);
        }
        Trigger::Elect => (manual_mode_keys(Command::TimeOut, keymap), "let # time out and lead"),
        Trigger::Write => (manual_mode_keys(Command::Write, keymap), "send # a write"),
        Trigger::Read => (manual_mode_keys(Command::Read, keymap), "send # a read"),
        Trigger::Restart => {
            let class_key = keymap.key(Command::Class(CRASH_RECOVERY_DIGIT));
            (format!("{class_key} {}", crash_recovery::DISK_KEPT.letter), "restart #")
        }
    };
    let instruction = if *selected == Target::Node(node) {
        instruction.replace('#', &node.to_string())
    } else {
        format!("select {node} and {}", instruction.replace('#', "it"))
    };
    Next::new(keys, format!("{fault} is latent. To activate it, {instruction}."))
}

/// Returns the keys that enter manual mode, run a command and leave manual mode again. In manual
/// mode, the user can make a node time out or send it a request.
fn manual_mode_keys(command: Command, keymap: &Keymap) -> String {
    let toggle_key = keymap.in_lab().name(Command::Manual);
    let command_key = keymap.in_lab().name(command);
    format!("{toggle_key} {command_key} {toggle_key}")
}
