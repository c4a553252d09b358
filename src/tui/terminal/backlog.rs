//! The queue of input that has not been handled yet.
//!
//! Raw terminal events collect in `events`. Paste detection turns them into `items`, which the
//! event loop pops one at a time. While a slow key is being handled, more events arrive. Those may
//! cancel the work, and may be discarded after it.

use std::collections::VecDeque;

use crate::tui::input::paste_detection::InputItem;
use crate::tui::input::{Code, Event, Key, Mouse, TimedEvent};

/// What to do with queued Esc presses when typed-ahead input is discarded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum EscapeKeys {
    DiscardAll,
    KeepFirst,
}

#[derive(Default)]
pub(super) struct Backlog {
    /// Input that has been split into keys and pasted text.
    pub items: VecDeque<InputItem>,
    /// Raw events that have not been split yet. They are newer than all `items`.
    pub events: Vec<TimedEvent>,
}

impl Backlog {
    /// Takes the next item, keeping only the last of consecutive resizes or drags.
    pub(crate) fn pop(&mut self) -> Option<InputItem> {
        let mut item = self.items.pop_front()?;
        while let Some(next) = self.items.pop_front_if(|next| supersedes(next, &item)) {
            item = next;
        }
        Some(item)
    }

    pub(crate) fn has_key(&self) -> bool {
        self.events.iter().any(|(_, event)| matches!(event, Event::Key(_)))
    }

    /// Counts the presses of Esc among the `events`.
    pub(crate) fn count_escapes(&self) -> usize {
        self.events.iter().filter(|(_, event)| is_escape(event)).count()
    }

    /// Returns whether Ctrl-c is queued.
    pub(crate) fn has_interrupt(&self) -> bool {
        self.items.iter().any(|item| is_control_item(item, 'c'))
            || self.events.iter().any(|(_, event)| is_control(event, 'c'))
    }

    /// Removes each queued Ctrl-z. Returns whether there was one.
    pub(crate) fn take_suspend_key(&mut self) -> bool {
        let count_before = self.items.len() + self.events.len();
        self.items.retain(|item| !is_control_item(item, 'z'));
        self.events.retain(|(_, event)| !is_control(event, 'z'));
        self.items.len() + self.events.len() < count_before
    }

    /// Discards the queued input, which was meant for a screen that the user had not seen yet.
    /// Keeps resizes, Ctrl-c and Ctrl-z, which do not depend on the screen.
    pub(crate) fn discard_typed_ahead(&mut self, escape_keys: EscapeKeys) {
        let mut keeps_next_escape = escape_keys == EscapeKeys::KeepFirst;
        let mut should_keep = |event: &Event| match event {
            Event::Key(Key { code: Code::Esc, .. }) => std::mem::take(&mut keeps_next_escape),
            Event::Resize(..) => true,
            _ => is_control(event, 'c') || is_control(event, 'z'),
        };
        self.items.retain(|item| matches!(item, InputItem::Event(event) if should_keep(event)));
        self.events.retain(|(_, event)| should_keep(event));
    }
}

const fn is_escape(event: &Event) -> bool {
    matches!(event, Event::Key(Key { code: Code::Esc, .. }))
}

/// Returns whether the event is Ctrl with `letter`.
pub(super) fn is_control(event: &Event, letter: char) -> bool {
    matches!(event, Event::Key(key) if key.modifiers.control && key.code == Code::Char(letter))
}

fn is_control_item(item: &InputItem, letter: char) -> bool {
    matches!(item, InputItem::Event(event) if is_control(event, letter))
}

/// Returns whether `next` makes the item before it pointless.
const fn supersedes(next: &InputItem, previous: &InputItem) -> bool {
    let (InputItem::Event(previous), InputItem::Event(next)) = (previous, next) else {
        return false;
    };
    matches!(
        (previous, next),
        (Event::Resize(..), Event::Resize(..))
            | (Event::Mouse(Mouse::Drag, _), Event::Mouse(Mouse::Drag, _))
    )
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;
    use crate::tui::input::Modifiers;

    #[test]
    fn a_long_wait_forgets_all_but_the_ways_out_and_the_size() {
        let interrupt = Event::Key(Key { code: Code::Char('c'), modifiers: Modifiers::CONTROL });
        let resize = Event::Resize(90, 30);
        let escape = Event::from(Code::Esc);
        for (escape_keys, first_kept) in [(EscapeKeys::DiscardAll, 1), (EscapeKeys::KeepFirst, 0)] {
            let mut backlog = Backlog::default();
            backlog.items.push_back(InputItem::Event(Code::Enter.into()));
            let late = [&Code::Char('c').into(), &escape, &resize, &escape, &interrupt];
            backlog.events = late.map(|event| (Instant::now(), event.clone())).into();
            backlog.discard_typed_ahead(escape_keys);

            assert_eq!(backlog.pop(), None);
            let kept: Vec<_> = backlog.events.iter().map(|(_, event)| event).collect();
            assert_eq!(kept, [&escape, &resize, &interrupt][first_kept..]);
        }
    }
}
